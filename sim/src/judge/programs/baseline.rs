//! What the programs of a drill do without faults.

use std::collections::BTreeMap;

use super::habit::Habit;
use super::work::{Destination, Kind, Sorting, Waits, attempts};
use super::{Life, OwnEnds, Patterns, Routes};
use crate::log::trace::{ClientNumber, Event, Phase, Trace};
use crate::scenario::Scenario;

#[derive(Debug)]
pub struct Baseline {
    /// All runs use them, so that they have the same kinds.
    pub(super) patterns: Patterns,
    pub(super) length_us: u64,
    /// Empty if a program has failed, for example because it needs what a script does.
    pub(super) programs: BTreeMap<ClientNumber, Usual>,
    pub(crate) own_ends: OwnEnds,
}

/// One program in the baseline.
#[derive(Debug)]
pub(super) struct Usual {
    pub(super) habits: BTreeMap<Kind, Habit>,
    pub(super) waits: BTreeMap<Destination, Waits>,
    pub(super) has_ended: bool,
}

impl Baseline {
    /// `trace` is a run of `calm`, up to the end of its duration or further.
    pub(crate) fn of(calm: &Scenario, trace: &Trace) -> Self {
        let began = trace
            .records
            .iter()
            .find(|record| record.event.begins(Phase::Disturb));
        let from_us = began.map_or(0, |record| record.at_us);
        let to_us = from_us + calm.duration_us;
        let records =
            &trace.records[..trace.records.partition_point(|record| record.at_us < to_us)];
        let patterns = Patterns::learn(records);
        let routes = Routes::new(calm.cluster.nodes.iter().map(|node| &node.slots));
        let has_error = records
            .iter()
            .any(|record| matches!(record.event, Event::ProgramEnded { error: Some(_), .. }));
        let mut programs = BTreeMap::new();
        for (client, spec) in (0..).zip(&calm.workload.clients) {
            if has_error || !spec.must_work {
                continue;
            }
            let sorting = Sorting {
                routes: &routes,
                patterns: &patterns,
                may_stop: &spec.program.may_stop,
            };
            let work = sorting.work(attempts(records, client), to_us).into_iter();
            let usual = Usual {
                habits: work
                    .map(|(kind, series)| (kind, Habit::of(&series, from_us, to_us)))
                    .collect(),
                waits: sorting.waits(attempts(records, client)),
                has_ended: Life::of(records, client) != Life::Runs,
            };
            programs.insert(client, usual);
        }
        Self {
            patterns,
            length_us: calm.duration_us,
            programs,
            own_ends: OwnEnds::default(),
        }
    }
}

impl Usual {
    /// By what factor slower replies can have stretched its work, such as those of a master that is farther away.
    ///
    /// We do not see its threads. So we assume the case in which waits cost most: as few as can explain the baseline.
    pub(super) fn stretch(&self, now: &BTreeMap<Destination, Waits>, length_us: u64) -> f64 {
        let added = self.waits.iter().filter_map(|(destination, usual)| {
            let now = now.get(destination)?;
            let as_now_us = now.total_us as f64 / now.replies as f64 * usual.replies as f64;
            let added_us = (as_now_us - usual.total_us as f64).max(0.0);
            Some(added_us / usual.total_us.max(length_us) as f64)
        });
        1.0 + added.sum::<f64>()
    }
}
