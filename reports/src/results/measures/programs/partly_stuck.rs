//! The wait of one worker among many, which lowers no rate clearly. It may as well be a command that a library has given up.

use redrill_sim::judge::programs::Fate;
use redrill_sim::log::attempt::{End, Purpose};

use super::{Program, STUCK_US};
use crate::history::{History, Span};
use crate::text::rough_time;

impl Program<'_> {
    /// A command that still waits for a replaced master, while others succeed with its successor. A pool pings before it
    /// hands out a connection.
    pub(super) fn partly_stuck(&self, history: &History<'_>) -> Option<String> {
        let end_us = self.times.load_end_us();
        let waited =
            |fate: &Fate<'_>| Span::new(fate.sent_us, fate.attempt.ended_us.unwrap_or(end_us));
        let stuck = history.failovers.iter().filter_map(|failover| {
            let promotion = &failover.promotion;
            let back = self.fates.iter().find(|fate| {
                let attempt = fate.attempt;
                attempt.purpose == Purpose::Work
                    && attempt.end == End::Succeeded
                    && attempt.node == Some(promotion.node)
                    && fate.sent_us >= promotion.at_us
            })?;
            self.fates.iter().find(|fate| {
                let attempt = fate.attempt;
                (attempt.purpose == Purpose::Work || &*attempt.command == "PING")
                    && !attempt.may_block
                    && attempt.node == promotion.master
                    && fate.sent_us < back.sent_us
                    && waited(fate).to_us >= back.sent_us + STUCK_US
            })
        });
        let longest = stuck.max_by_key(|fate| waited(fate).length_us())?;
        Some(format!(
            "Not checked: whether a part of {} was stuck. Its `{}` waited {} for the old master {}, while other commands worked.",
            self.info.name,
            longest.attempt.words(),
            rough_time(waited(longest).length_us() as f64 / 1000.0),
            history.model.name(longest.attempt.node?)
        ))
    }
}
