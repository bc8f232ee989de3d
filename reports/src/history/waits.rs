//! How long an operation has held its program up. That can begin before it is sent, and `BLPOP` is meant to wait.

use std::collections::BTreeMap;

use redrill_sim::log::attempt::{Attempt, End, Purpose};
use rustc_hash::FxHashMap;

use super::Span;

/// A connect or a `PING` that takes longer is slow. A command that follows it sooner has waited for it.
pub(super) const MOMENT_US: u64 = 100_000;

/// When some attempts began, by their ends.
#[derive(Debug, Default)]
pub(super) struct Waits {
    /// With their slots.
    blocking: FxHashMap<(u64, u16), u64>,
    slow_upkeep: BTreeMap<u64, u64>,
}

impl Waits {
    pub(super) fn observe(&mut self, attempt: &Attempt, sent_us: u64) {
        let Some(ended_us) = attempt.ended_us else {
            return;
        };
        if let Some(slot) = attempt.slot.filter(|_| attempt.may_block) {
            self.blocking.insert((ended_us, slot), sent_us);
        } else if attempt.purpose != Purpose::Work
            && attempt.end == End::Succeeded
            && ended_us > sent_us + MOMENT_US
        {
            self.slow_upkeep.entry(ended_us).or_insert(sent_us);
        }
    }

    /// `operation` lasts from its first attempt to its end.
    pub(super) fn during(&self, operation: Span, slot: u16, is_ok: bool) -> Span {
        let Span { from_us, to_us } = operation;
        if let Some(&sent_us) = self.blocking.get(&(to_us, slot)) {
            let at_us = if is_ok { sent_us } else { to_us };
            return Span::new(at_us, at_us);
        }
        let before = self
            .slow_upkeep
            .range(from_us.saturating_sub(MOMENT_US)..=from_us);
        Span::new(
            before
                .map(|(_, began_us)| *began_us)
                .fold(from_us, u64::min),
            to_us,
        )
    }
}
