//! Waits of a program that no gap shows: for a lock that a fault has left behind, and of one worker among several.

use redrill_sim::judge::programs::{Fate, exceeds};
use redrill_sim::log::attempt::{End, Purpose};
use rustc_hash::FxHashMap;

use super::{Program, STUCK_US};
use crate::history::{History, NOTABLE_US, Span};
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

    /// If it was refused a key for longer than ever before the first fault.
    pub(super) fn locked_out(&self, history: &History<'_>) -> Option<String> {
        let fault_us = history.first_fault_us()?;
        let all = self.refusals();
        let (key, span) = all.iter().max_by_key(|(_, span)| span.length_us())?;
        let mut before = all.iter().map(|(_, span)| span.until(fault_us));
        let is_usual = before.any(|usual| !exceeds(span.length_us(), usual.length_us()));
        if span.length_us() < NOTABLE_US || is_usual {
            return None;
        }
        let name = &self.info.name;
        Some(format!(
            "Not checked: whether {name} waited for a lock. From {} on, each `SET {key}` got nil for {}, and that counts as a success.",
            rough_time(self.times.drill_ms(span.from_us)),
            rough_time(span.length_us() as f64 / 1000.0)
        ))
    }

    /// The times in which each `SET` of a key got nil, as `SET NX` does while the key exists.
    fn refusals(&self) -> Vec<(&str, Span)> {
        let (mut ended, mut open) = (Vec::new(), FxHashMap::<&str, Span>::default());
        for fate in &self.fates {
            let attempt = fate.attempt;
            let is_set = &*attempt.command == "SET" && attempt.end == End::Succeeded;
            let (true, Some(key)) = (is_set, attempt.key.as_deref()) else {
                continue;
            };
            if attempt.reply.is_some() {
                let begun = Span::new(fate.sent_us, fate.sent_us);
                open.entry(key).or_insert(begun).to_us = fate.sent_us;
            } else {
                ended.extend(open.remove_entry(key));
            }
        }
        ended.extend(open);
        ended.sort_unstable_by_key(|(key, span)| (span.from_us, *key));
        ended
    }
}
