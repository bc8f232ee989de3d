//! Ends the drill of a tuning as soon as its figure is known. It is long enough for a second election, which few runs need.

use redrill_node::Fact;
use redrill_sim::live::{Controls, Finished};
use redrill_sim::scenario::Scenario;
use redrill_sim::trace::{Event, Outcome, Record};

/// A client has stopped or begun to write if that has lasted for so long.
const STEADY_US: u64 = 1_000_000;

/// What must follow the promotion of a replica.
#[derive(Clone, Copy)]
pub(super) enum Awaited {
    AllClientsWrite,
    NoClientWrites,
}

pub(super) struct EarlyEnd {
    awaited: Awaited,
    records_seen: usize,
    promoted_us: Option<u64>,
    /// For each client, its last operation that succeeded.
    succeeded_us: Vec<u64>,
}

impl EarlyEnd {
    pub(super) fn new(awaited: Awaited, scenario: &Scenario) -> Self {
        Self {
            awaited,
            records_seen: 0,
            promoted_us: None,
            succeeded_us: vec![0; scenario.workload.clients.len()],
        }
    }

    fn is_due(&self, now_us: u64) -> bool {
        let Some(steady_us) = self.promoted_us.map(|us| us + STEADY_US) else {
            return false;
        };
        let mut succeeded_us = self.succeeded_us.iter();
        match self.awaited {
            Awaited::AllClientsWrite => succeeded_us.all(|us| *us >= steady_us),
            Awaited::NoClientWrites => {
                now_us >= steady_us && succeeded_us.all(|us| us + STEADY_US <= now_us)
            }
        }
    }

    pub(super) fn steer(&mut self, mut controls: Controls<'_>) -> Finished {
        controls.form();
        self.records_seen = controls.records().len();
        while controls.is_in_drill() && !self.is_due(controls.now_us()) {
            controls.tick();
            self.read(&controls.records());
        }
        controls.end_drill_at(controls.now_us());
        controls.finish()
    }

    fn read(&mut self, records: &[Record]) {
        for record in &records[self.records_seen..] {
            if let Event::Operation(operation) = &record.event
                && operation.outcome == Outcome::Ok
            {
                self.succeeded_us[usize::from(operation.client)] = record.at_us;
            } else if let Event::Node { fact, .. } = &record.event
                && matches!(fact, Fact::ElectionWon { .. })
            {
                self.promoted_us = Some(record.at_us);
            }
        }
        self.records_seen = records.len();
    }
}
