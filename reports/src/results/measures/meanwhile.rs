//! What a late program did after its shard was back.

use litemap::LiteMap;
use redrill_sim::log::attempt::{Attempt, End, Purpose};

use crate::history::{History, Span};
use crate::results::facts::Meanwhile;

/// `attempts` are those of the program that were not for other shards, each with its start.
pub(super) fn of(history: &History<'_>, attempts: &[(u64, &Attempt)], late: Span) -> Meanwhile {
    let lasted =
        |sent_us, attempt: &Attempt| Span::new(sent_us, attempt.ended_us.unwrap_or(u64::MAX));
    let awaited = attempts.iter().find(|(sent_us, attempt)| {
        let waited = lasted(*sent_us, attempt);
        // The program may close such a connection long after it has seen its end.
        attempt.end != End::Disconnected
            && !attempt.may_block
            && waited.overlaps(late)
            && 2 * waited.within(late).length_us() > late.length_us()
    });
    if let Some(node) = awaited.and_then(|(_, attempt)| attempt.node) {
        return Meanwhile::Waits(node);
    }
    let mut counts = LiteMap::<Meanwhile, usize>::new();
    for &(sent_us, attempt) in attempts {
        let is_in_vain = attempt.has_failed() || attempt.end == End::Redirected;
        let is_meant = is_in_vain && (late.from_us..late.to_us).contains(&sent_us);
        let (true, Some(node)) = (is_meant, attempt.node) else {
            continue;
        };
        let kind = if attempt.purpose == Purpose::Connect && history.nodes.is_dead(node, sent_us) {
            Meanwhile::ConnectsToDead(node)
        } else {
            Meanwhile::Retries(node)
        };
        *counts.entry(kind).or_default() += 1;
    }
    // One redirect is how a program finds the new master.
    let repeated = counts.into_iter().filter(|(_, count)| *count > 1);
    let most = repeated.max_by_key(|(_, count)| *count);
    most.map_or_else(
        || Meanwhile::Pauses(longest_pause_us(attempts, late)),
        |(kind, _)| kind,
    )
}

fn longest_pause_us(attempts: &[(u64, &Attempt)], late: Span) -> u64 {
    // A library that only reads the slots again has not tried the shard.
    let tries = attempts
        .iter()
        .filter(|(_, attempt)| attempt.purpose == Purpose::Work || attempt.has_failed());
    let starts_us = tries.map(|(sent_us, _)| *sent_us);
    let within = starts_us.filter(|sent_us| (late.from_us..late.to_us).contains(sent_us));
    let all_us = Vec::from_iter([late.from_us].into_iter().chain(within).chain([late.to_us]));
    all_us
        .windows(2)
        .map(|pair| pair[1].saturating_sub(pair[0]))
        .fold(0, u64::max)
}
