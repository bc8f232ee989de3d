//! The times in which a program wanted to send a command, although the wire shows none.
//!
//! Its own clock counts them, so we add them to its operations.

use redrill_sim::judge::programs::{begins_fault, exceeds};
use redrill_sim::log::attempt::Purpose;
use redrill_sim::log::attempt::{Gap, Silence};
use redrill_sim::trace::{Event, NodeNumber, Trace};
use rustc_hash::FxHashMap;

use super::{ClientError, Clients, Finished, IDLE_US};
use crate::history::{History, Length, NOTABLE_US, Part, Span};

/// A connect or a `PING` that takes longer is slow.
const MOMENT_US: u64 = 100_000;

fn silences(trace: &Trace) -> impl Iterator<Item = Silence> {
    trace.records.iter().filter_map(|record| {
        let Event::Silence(silence) = &record.event else {
            return None;
        };
        Some(*silence)
    })
}

impl Clients {
    /// Adds a failed operation for each silence that only the faults have caused.
    pub(in crate::history) fn add_holds(&mut self, trace: &Trace, part: Part<'_>) {
        if !trace.header.clients.iter().any(|client| client.must_work) {
            return;
        }
        self.count_from_last_successes(trace);
        for record in &trace.records {
            if let Event::Gap(gap) = &record.event
                && part.has(gap.client, gap.slot)
            {
                self.gaps_of_kinds.push(Gap::clone(gap));
            }
        }
        let own = silences(trace).filter(|silence| part.has(silence.client, Some(silence.slot)));
        self.holds = own.collect();
        self.holds.sort_by_key(|hold| hold.from_us);
        for (list, is_write) in [(&mut self.writes, true), (&mut self.reads, false)] {
            let holds = self.holds.iter().filter(|hold| hold.is_write == is_write);
            list.extend(holds.map(|hold| Finished {
                issued_us: hold.from_us,
                at_us: hold.to_us,
                slot: hold.slot,
                client: hold.client,
                error: Some(ClientError::NoConnection),
                is_connect: true,
            }));
            list.sort_by_key(|operation| operation.at_us);
        }
    }

    /// The gap of a program that keeps a rhythm begins with its last success, however slow that rhythm is.
    fn count_from_last_successes(&mut self, trace: &Trace) {
        for list in [&mut self.writes, &mut self.reads] {
            // The last success, and the pause before it.
            let mut last = FxHashMap::<_, (u64, Option<u64>)>::default();
            for operation in list {
                let info = trace.header.clients.get(usize::from(operation.client));
                if !info.is_some_and(|info| info.must_work) {
                    continue;
                }
                let usage = (operation.client, self.routes.shard(operation.slot));
                let before = last.remove(&usage);
                let pause_us = before.map(|(at_us, _)| operation.issued_us.saturating_sub(at_us));
                if operation.is_ok() {
                    last.insert(usage, (operation.at_us, pause_us));
                } else if let Some(((at_us, usual_us), pause_us)) = before.zip(pause_us)
                    && (pause_us <= IDLE_US
                        || usual_us.is_some_and(|usual_us| !exceeds(pause_us, usual_us)))
                {
                    operation.issued_us = operation.issued_us.min(at_us);
                }
            }
        }
    }
}

impl History<'_> {
    pub(crate) fn first_fault_us(&self) -> Option<u64> {
        let records = &self.trace.records;
        let formed = records.partition_point(|record| record.at_us < self.times.formed_us);
        let first = (formed..records.len()).find(|index| begins_fault(&records[*index..]))?;
        Some(records[first].at_us)
    }

    /// Whether all writes, or all reads, were over before the first fault.
    pub(crate) fn has_ceased_early(&self, is_write: bool) -> bool {
        let all = self.clients.all(is_write).iter();
        let mut of_load = all.filter(|operation| operation.issued_us < self.times.load_end_us());
        let last_us = of_load.next_back().map(|operation| operation.at_us);
        last_us
            .zip(self.first_fault_us())
            .is_some_and(|(last_us, fault_us)| last_us < fault_us)
    }

    pub(super) fn gaps_of_kinds(&self, is_write: bool) -> impl Iterator<Item = (&Gap, Span)> {
        let own = self
            .clients
            .gaps_of_kinds
            .iter()
            .filter(move |gap| gap.is_write == is_write);
        own.map(|gap| (gap, Span::new(gap.from_us, gap.to_us)))
    }

    /// The kind of command with the longest gap, if the other work of the program hides that.
    pub(crate) fn hidden_gap(&self, is_write: bool) -> Option<(&str, Length)> {
        let all = self
            .gaps_of_kinds(is_write)
            .map(|(gap, span)| (&*gap.kind, self.times.length(span)));
        // A name with a pattern says more than that of a shard.
        let (kind, length) = all.max_by_key(|(kind, length)| (length.us, kind.len()))?;
        let mut waits = self.waits_in_shards(is_write);
        waits
            .all(|wait| wait.length_us() + NOTABLE_US < length.us)
            .then_some((kind, length))
    }

    /// The node of the first connect or ping during a hold that failed or was slow.
    pub(crate) fn awaited_node(&self, hold: &Silence) -> Option<NodeNumber> {
        let records = &self.trace.records;
        let first = records.partition_point(|record| record.at_us < hold.from_us);
        let during = records[first..].iter();
        let mut during = during.take_while(|record| record.at_us < hold.to_us);
        during.find_map(|record| {
            let Event::Attempt(attempt) = &record.event else {
                return None;
            };
            let lasted = Span::new(record.at_us, attempt.ended_us.unwrap_or(u64::MAX));
            let is_upkeep = attempt.purpose != Purpose::Work && !attempt.is_subscription();
            let has_trouble = attempt.has_failed() || lasted.length_us() > MOMENT_US;
            (attempt.client == hold.client && is_upkeep && has_trouble).then_some(attempt.node?)
        })
    }
}
