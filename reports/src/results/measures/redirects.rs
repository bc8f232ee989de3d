//! The commands of programs that got `MOVED` or `ASK`, and were never sent to another node. The program saw them fail.

use std::collections::VecDeque;

use redrill_sim::log::attempt::{Attempt, End, Purpose};
use redrill_sim::trace::{ClientNumber, NodeNumber};
use rustc_hash::FxHashMap;

/// A library may first read the slots again, or wait. A later command with the same key is a new one.
const FOLLOWS_WITHIN_US: u64 = 5_000_000;

#[derive(Default)]
pub(super) struct Redirects {
    /// When each was sent, and to which node, by its program, its slot and the digest of a write.
    waiting: FxHashMap<(ClientNumber, u16, Option<u64>), VecDeque<(u64, NodeNumber)>>,
    given_up: usize,
}

impl Redirects {
    pub(super) fn observe(&mut self, attempt: &Attempt, at_us: u64) {
        let (Purpose::Work, Some(slot), Some(node)) = (attempt.purpose, attempt.slot, attempt.node)
        else {
            return;
        };
        let key = (attempt.client, slot, attempt.write);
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
                .filter(|(sent_us, _)| is_late(*sent_us, end_us))
                .count()
    }
}

const fn is_late(sent_us: u64, now_us: u64) -> bool {
    now_us.saturating_sub(sent_us) > FOLLOWS_WITHIN_US
}
