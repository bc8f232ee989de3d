//! A lock that a fault has left behind stops a program, although each of its commands is served.

use redrill_sim::judge::programs::exceeds;
use redrill_sim::log::attempt::End;
use rustc_hash::FxHashMap;

use super::Program;
use crate::history::{History, NOTABLE_US, Span};
use crate::text::rough_time;

impl Program<'_> {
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
