//! The commands of programs that got `MOVED` or `ASK`, and were never sent to another node. The program saw them fail.

use std::collections::VecDeque;

use redrill_sim::log::attempt::{Attempt, End, Purpose};
use redrill_sim::trace::{ClientNumber, NodeNumber};
use rustc_hash::FxHashMap;

/// A library may first read the slots again, or wait. A later command with the same key is a new one.
const FOLLOWS_WITHIN_US: u64 = 5_000_000;

/// One that still waits when the load ends has had only this much time.
const AT_END_US: u64 = 1_000_000;

/// What a redirected command has in common with the one that follows the redirect.
#[derive(PartialEq, Eq, Hash)]
struct Command {
    client: ClientNumber,
    slot: u16,
    key: Option<Box<str>>,
    write: Option<u64>,
}

#[derive(Default)]
pub(super) struct Redirects {
    /// When each was sent, and to which node.
    waiting: FxHashMap<Command, VecDeque<(u64, NodeNumber)>>,
    given_up: usize,
}

impl Redirects {
    pub(super) fn observe(&mut self, attempt: &Attempt, at_us: u64) {
        let (Purpose::Work, Some(slot), Some(node)) = (attempt.purpose, attempt.slot, attempt.node)
        else {
            return;
        };
        let key = Command {
            client: attempt.client,
            slot,
            key: attempt.key.clone(),
            write: attempt.write,
        };
        if let Some(waiting) = self.waiting.get_mut(&key) {
            let late = waiting.partition_point(|(sent_us, _)| is_late(*sent_us, at_us));
            self.given_up += waiting.drain(..late).count();
            if waiting.front().is_some_and(|(_, asked)| *asked != node) {
                waiting.pop_front();
            }
        }
        if attempt.end == End::Redirected {
            self.waiting
                .entry(key)
                .or_default()
                .push_back((at_us, node));
        }
    }

    pub(super) fn never_followed(&self, end_us: u64) -> usize {
        let waiting = self.waiting.values().flatten();
        self.given_up
            + waiting
                .filter(|(sent_us, _)| end_us.saturating_sub(*sent_us) > AT_END_US)
                .count()
    }
}

const fn is_late(sent_us: u64, now_us: u64) -> bool {
    now_us.saturating_sub(sent_us) > FOLLOWS_WITHIN_US
}
