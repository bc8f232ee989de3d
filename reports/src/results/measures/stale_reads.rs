//! Counts the reads that returned an older value than a write that was acknowledged before they began.
//!
//! We use only what clients saw, so the rule is the same for real servers. One write is older than another if it was
//! acknowledged before the other began. Writes that overlap have no order, and a write without an acknowledgement can take
//! effect at any later time. So each counted read is certainly stale, although the servers may have ordered more writes.

use redrill_sim::scenario::effects::Effect;
use redrill_sim::trace::{Access, Returned};
use redrill_sim::trace::{Event, Operation, Outcome, Trace};
use rustc_hash::FxHashMap;

use crate::text::counted;

pub(super) struct StaleReads {
    certain: u64,
    /// Why there may be more.
    pub(super) doubt: Option<String>,
}

impl StaleReads {
    pub(super) fn of(trace: &Trace, has_evicted: bool) -> Self {
        let tally = Tally::of(trace);
        let has_programs = trace.header.clients.iter().any(|client| client.is_program);
        let removal = (tally.missing > 0)
            .then(|| Removal::find(trace, has_evicted))
            .flatten();
        let doubt = if has_programs {
            Some("redrill cannot see what your own clients read".to_owned())
        } else if tally.unseen > 0 {
            Some("the log does not show what reads returned".to_owned())
        } else if tally.reads == 0 {
            Some("no client read".to_owned())
        } else {
            removal.map(|removal| {
                format!(
                    "{} found no key, but {}",
                    counted(tally.missing, "read"),
                    removal.words()
                )
            })
        };
        Self {
            certain: tally.older + if removal.is_none() { tally.missing } else { 0 },
            doubt,
        }
    }

    /// `None` if nothing is known, so that a program does not read that as 0.
    pub(super) fn count(&self, is_complete: bool) -> Option<u64> {
        (is_complete || self.certain > 0).then_some(self.certain)
    }
}

/// Why a key can be missing although no write was lost or late.
#[derive(Clone, Copy)]
enum Removal {
    Expiry,
    Eviction,
    Command,
}

impl Removal {
    fn find(trace: &Trace, has_evicted: bool) -> Option<Self> {
        let clients = &trace.header.clients;
        let writes = |event: &Event| matches!(event, Event::Operator { command, .. } if matches!(Effect::of(command), Effect::Writes(_)));
        if clients.iter().any(|client| client.keys_expire) {
            Some(Self::Expiry)
        } else if has_evicted {
            Some(Self::Eviction)
        } else {
            let has_programs = clients.iter().any(|client| client.is_program);
            let mut events = trace.records.iter().map(|record| &record.event);
            (has_programs || events.any(writes)).then_some(Self::Command)
        }
    }

    const fn words(self) -> &'static str {
        match self {
            Self::Expiry => "it may have expired",
            Self::Eviction => "a server may have evicted it",
            Self::Command => "a command may have deleted it",
        }
    }
}

#[derive(Default)]
struct Tally {
    reads: u64,
    /// Successful reads whose reply the log does not have.
    unseen: u64,
    /// Reads of an older value.
    older: u64,
    /// Reads that found no key after an acknowledged write.
    missing: u64,
}

impl Tally {
    fn of(trace: &Trace) -> Self {
        let mut tally = Self::default();
        let operations = || {
            trace.records.iter().filter_map(|record| {
                let Event::Operation(operation) = &record.event else {
                    return None;
                };
                Some((record.at_us, operation))
            })
        };
        // Keeping the writes is most of the work, and most drills only write.
        let has_replies = operations().any(|(_, operation)| {
            matches!(
                operation.access,
                Access::Read(Returned::NoKey | Returned::Value(_))
            )
        });
        let mut writes = Writes::default();
        for (at_us, operation) in operations() {
            tally.reads += u64::from(operation.write().is_none());
            if operation.outcome != Outcome::Ok {
                continue;
            }
            match operation.access {
                Access::Write(value) if has_replies => writes.acknowledge(operation, value, at_us),
                Access::Write(_) => {}
                Access::Read(Returned::Unknown) => tally.unseen += 1,
                Access::Read(Returned::NoKey) => tally.add(writes.judge(operation, None)),
                Access::Read(Returned::Value(value)) => {
                    tally.add(writes.judge(operation, Some(value)))
                }
            }
        }
        tally
    }

    const fn add(&mut self, read: Freshness) {
        match read {
            Freshness::Allowed => {}
            Freshness::Older => self.older += 1,
            Freshness::Missing => self.missing += 1,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Freshness {
    Allowed,
    Older,
    Missing,
}

/// The acknowledged writes so far. A value that is acknowledged only after a read has ended cannot make it stale.
#[derive(Default)]
struct Writes {
    /// In the order of the acknowledgements.
    all: Vec<Write>,
    /// By key, the index of its last write in `all`.
    last: FxHashMap<u64, usize>,
    /// By value. No two writes of the built-in clients have the same.
    acknowledged_us: FxHashMap<u64, u64>,
}

struct Write {
    acknowledged_us: u64,
    /// The latest start of this and all earlier writes to its key.
    latest_start_us: u64,
    /// The index of the write to its key before it.
    earlier: Option<usize>,
}

impl Writes {
    fn acknowledge(&mut self, write: &Operation, value: u64, at_us: u64) {
        let earlier = self.last.insert(write.key, self.all.len());
        let earlier_start_us = earlier.map(|index| self.all[index].latest_start_us);
        self.all.push(Write {
            acknowledged_us: at_us,
            latest_start_us: earlier_start_us.map_or(write.issued_us, |us| us.max(write.issued_us)),
            earlier,
        });
        self.acknowledged_us.insert(value, at_us);
    }

    fn judge(&self, read: &Operation, returned: Option<u64>) -> Freshness {
        let last = self.last.get(&read.key).map(|index| &self.all[*index]);
        let mut writes = std::iter::successors(last, |write| Some(&self.all[write.earlier?]));
        let Some(before) = writes.find(|write| write.acknowledged_us < read.issued_us) else {
            return Freshness::Allowed;
        };
        let Some(value) = returned else {
            return Freshness::Missing;
        };
        match self.acknowledged_us.get(&value) {
            Some(at_us) if *at_us < before.latest_start_us => Freshness::Older,
            Some(_) | None => Freshness::Allowed,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::Freshness::{Allowed, Missing, Older};
    use super::*;

    const fn operation(issued_us: u64) -> Operation {
        Operation {
            client: 0,
            number: 0,
            issued_us,
            access: Access::Read(Returned::Unknown),
            key: 7,
            slot: 0,
            node: None,
            requests: 1,
            outcome: Outcome::Ok,
            refusal: None,
        }
    }

    /// The value of each write is its index.
    fn read_after(times_us: &[Range<u64>], issued_us: u64, returned: Option<u64>) -> Freshness {
        let mut writes = Writes::default();
        for (value, time) in (0..).zip(times_us) {
            writes.acknowledge(&operation(time.start), value, time.end);
        }
        writes.judge(&operation(issued_us), returned)
    }

    #[test]
    fn a_read_is_stale_only_if_it_began_after_the_acknowledgement() {
        let writes = [0..10, 20..30];
        assert_eq!(read_after(&writes, 31, Some(0)), Older);
        assert_eq!(read_after(&writes, 31, Some(1)), Allowed);
        assert_eq!(read_after(&writes, 29, Some(0)), Allowed);
        assert_eq!(read_after(&writes, 11, None), Missing);
        assert_eq!(read_after(&writes, 9, None), Allowed);
    }

    #[test]
    fn either_of_two_overlapping_writes_may_win() {
        for value in [0, 1] {
            assert_eq!(read_after(&[0..20, 10..30], 40, Some(value)), Allowed);
        }
    }

    #[test]
    fn a_slow_write_does_not_hide_the_order_of_two_others() {
        assert_eq!(read_after(&[5..10, 20..30, 0..40], 50, Some(0)), Older);
    }

    #[test]
    fn a_write_without_an_acknowledgement_may_take_effect_late() {
        assert_eq!(read_after(&[0..10, 20..30], 40, Some(99)), Allowed);
    }
}
