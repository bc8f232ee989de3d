//! Ends the drill of a tuning as soon as its figure is known. It is long enough for a second election, which few runs need.

use redrill_node::Fact;
use redrill_sim::live::{Conductor, Moment, Order};
use redrill_sim::scenario::Scenario;
use redrill_sim::trace::{Event, Outcome, Phase};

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
}

impl Conductor for EarlyEnd {
    fn tick(&mut self, now: Moment<'_>) -> Vec<Order> {
        let records = &now.records[self.records_seen..];
        self.records_seen = now.records.len();
        if now.phase != Phase::Disturb {
            return Vec::new();
        }
        for record in records {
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
        Vec::from_iter(self.is_due(now.now_us).then_some(Order::End))
    }
}
