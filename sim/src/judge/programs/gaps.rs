//! The times in which a kind of command had no success, although it has them regularly without faults.

use super::habit::{Habit, Pauses};
use super::recovery::Times;
use super::rhythm::{JITTER_US, exceeds};
use super::work::{Kind, Sent, Series};
use crate::log::attempt::{Gap, Purpose, Silence};
use crate::log::trace::{Event, ProcessChange};

/// One kind of command in a run with faults.
pub(super) struct Gaps<'g, 'a> {
    pub(super) kind: &'g Kind,
    pub(super) series: &'g Series<'a>,
    pub(super) habit: Habit,
    /// Whether the program still owes it at the end.
    pub(super) is_due: bool,
    pub(super) times: Times,
    /// What steps have done to the program, with the times.
    pub(super) changes: &'g [(u64, ProcessChange)],
    pub(super) failed_connects: &'g [Sent<'a>],
}

impl Gaps<'_, '_> {
    pub(super) fn events(&self) -> Vec<Event> {
        let (Some(pauses), Some(fault_us), Some(last)) = (
            self.habit.pauses,
            self.times.first_fault_us,
            self.series.sent.last(),
        ) else {
            return Vec::new();
        };
        // With another seed, a program can begin with another shard.
        let start_us =
            (!self.kind.is_of_shard()).then_some(self.times.began_us + self.habit.starts_after_us);
        let successes_us = self.series.successes_us.iter().copied();
        let end_us = self.is_due.then_some(self.times.now_us);
        let all_us: Vec<u64> = start_us
            .into_iter()
            .chain(successes_us)
            .chain(end_us)
            .collect();
        let mut events = Vec::new();
        for pair in all_us.windows(2) {
            for (from_us, to_us) in self.while_running(pair[0], pair[1]) {
                // A pause that was unusual before the first fault has another reason.
                if to_us > fault_us
                    && pauses.is_unusual(from_us, to_us)
                    && !pauses.is_unusual(from_us, fault_us)
                {
                    events.push(Event::Gap(Box::new(self.gap(last, pauses, from_us, to_us))));
                    events.extend(
                        self.silence(last, pauses, from_us, to_us)
                            .map(Event::Silence),
                    );
                }
            }
        }
        events
    }

    /// The parts of a time in which no step held the program.
    fn while_running(&self, from_us: u64, to_us: u64) -> Vec<(u64, u64)> {
        let (mut parts, mut since_us) = (Vec::new(), Some(from_us));
        for &(at_us, change) in self
            .changes
            .iter()
            .filter(|(at_us, _)| (from_us..to_us).contains(at_us))
        {
            parts.extend(since_us.map(|since_us| (since_us, at_us)));
            since_us = match change {
                ProcessChange::Started => Some(at_us + self.habit.starts_after_us),
                ProcessChange::Resumed => Some(at_us),
                ProcessChange::Crashed(_) | ProcessChange::Stalled(_) => None,
            };
        }
        parts.extend(since_us.map(|since_us| (since_us, to_us)));
        parts
    }

    /// A kind with long pauses of its own had nothing to send at both ends, perhaps for all of such a pause.
    fn gap(&self, like: &Sent<'_>, pauses: Pauses, from_us: u64, to_us: u64) -> Gap {
        let idle_us = if pauses.longest_us > JITTER_US {
            pauses.longest_us
        } else {
            0
        };
        Gap {
            client: like.attempt.client,
            kind: self.kind.name().into(),
            slot: like.attempt.slot,
            is_write: like.attempt.write.is_some(),
            from_us: from_us + idle_us,
            to_us: (to_us - idle_us).max(from_us + idle_us),
        }
    }

    /// The beginning of a gap, if the program did not even try. A library can hold commands back while it reconnects.
    fn silence(
        &self,
        like: &Sent<'_>,
        pauses: Pauses,
        from_us: u64,
        to_us: u64,
    ) -> Option<Silence> {
        if !self.kind.is_of_shard() || like.attempt.purpose == Purpose::Message {
            return None;
        }
        let sent = &self.series.sent;
        let (before, after) = sent.split_at(sent.partition_point(|sent| sent.at_us < from_us));
        let node = before.last()?.attempt.node;
        let mut connects = self.failed_connects.iter();
        let connect =
            connects.find(|connect| connect.at_us >= from_us && connect.attempt.node == node);
        // A library follows a redirect by itself, so the silence goes on if no other attempt comes.
        let command = after.iter().find(|sent| !sent.attempt.is_redirected());
        let tried_us = command
            .into_iter()
            .chain(connect)
            .map(|sent| sent.at_us)
            .fold(to_us, u64::min);
        pauses.is_unusual(from_us, tried_us).then_some(Silence {
            client: like.attempt.client,
            slot: like.attempt.slot?,
            is_write: like.attempt.write.is_some(),
            from_us,
            to_us: tried_us,
        })
    }
}

impl Pauses {
    const fn is_unusual(self, from_us: u64, to_us: u64) -> bool {
        let length_us = to_us.saturating_sub(from_us);
        length_us >= JITTER_US && exceeds(length_us, self.possible_us)
    }
}
