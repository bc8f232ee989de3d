//! Steps with `after`: they wait for a line in the log of a node, or for a command of a program.

use std::rc::Rc;

use super::unhealthy::NodeNames;
use super::{Director, Due};
use crate::log::attempt;
use crate::log::trace::Event;

#[derive(Clone, Debug)]
pub(super) struct PendingTrigger {
    pub(super) step: u16,
    pub(super) text: String,
    /// How often the text must still occur in facts, and in the logs of real servers. Many lines are both, so we count
    /// them apart.
    pub(super) left: [u32; 2],
    pub(super) delay_us: u64,
}

/// A record as triggers see it.
pub(super) struct Line<'a> {
    /// Index into [`PendingTrigger::left`].
    pub(super) source: usize,
    /// In lower case, and with names in place of ids.
    text: String,
    /// The name of the program whose command it is.
    program: Option<&'a str>,
}

impl Line<'_> {
    pub(super) fn has(&self, wanted: &str) -> bool {
        match self.program {
            Some(program) => attempt::is_about(wanted, program) && self.text.starts_with(wanted),
            None => self.text.contains(wanted),
        }
    }
}

impl<'a> Director<'a> {
    /// Whether it waits for a record, so that the world must call [`Self::is_interrupted`] after each event.
    #[must_use]
    pub fn is_listening(&self) -> bool {
        !self.triggers.is_empty() || !self.sent.is_empty()
    }

    /// Whether a command was answered, or a new record has triggered a step. Other records do not wake the director, so a step
    /// changes nothing while it waits.
    pub fn is_interrupted(&mut self, now_us: u64) -> bool {
        let waiting = self.triggers.len();
        self.watch_triggers(now_us);
        self.triggers.len() < waiting || self.recorder.borrow().has_answers()
    }

    pub(super) fn watch_triggers(&mut self, now_us: u64) {
        if self.triggers.is_empty() {
            return;
        }
        let recorder = Rc::clone(&self.recorder);
        let recorder = recorder.borrow();
        for record in recorder.records_from(self.records_seen) {
            let Some(line) = self.log_line(&record.event) else {
                continue;
            };
            self.triggers.retain_mut(|waiting| {
                let left = &mut waiting.left[line.source];
                *left -= u32::from(line.has(&waiting.text));
                if *left == 0 {
                    let at_us = (record.at_us + waiting.delay_us).max(now_us);
                    self.due.insert((at_us, Due::Fire(waiting.step)));
                }
                *left > 0
            });
        }
        self.records_seen = recorder.len();
    }

    pub(super) fn log_line(&self, event: &Event) -> Option<Line<'a>> {
        let program = self.program_of(event);
        let (source, text) = if let Event::Node { fact, .. } = event {
            (0, fact.log_line(&|id| self.id(id)))
        } else if let Event::Attempt(attempt) = event {
            (0, attempt.line(program?)?)
        } else if let Event::Logged { line, .. } = event {
            (1, self.with_names(line))
        } else {
            return None;
        };
        Some(Line {
            source,
            text: text.to_lowercase(),
            program,
        })
    }

    fn with_names(&self, line: &str) -> String {
        let words = line.split_inclusive(|letter: char| !letter.is_ascii_hexdigit());
        let named = words.map(|word| {
            let id = word.get(..40).and_then(|hex| hex.parse().ok());
            id.map_or_else(|| word.to_owned(), |id| self.id(id) + &word[40..])
        });
        named.collect()
    }
}
