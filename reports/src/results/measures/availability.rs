//! Measures for how long clients could not write or read.

use redrill_sim::judge::programs::{HeldUp, Routes};
use redrill_sim::log::attempt::Attempt;
use redrill_sim::log::attempt::Silence;
use redrill_sim::trace::{ClientNumber, Header, NodeNumber, Operation, Outcome};
use rustc_hash::FxHashMap;

use super::{ms, rounded_to_us};

/// Follows, for each client and shard, whether operations succeed.
#[derive(Debug)]
pub(super) struct Availability {
    routes: Routes,
    served: FxHashMap<Pair, Service>,
    has_failed_connects: bool,
    healed_us: u64,
}

/// The average over all pairs of a client and a shard, ms.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Unavailable {
    pub(super) writes_ms: f64,
    pub(super) reads_ms: f64,
}

/// The operations of one client on one shard; reads and writes are separate.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Pair {
    is_write: bool,
    client: ClientNumber,
    shard: Option<NodeNumber>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Service {
    /// The due time of the first failed operation that no later operation has followed
    /// successfully.
    failing_since_us: Option<u64>,
    /// When the last operation or connect failed.
    failed_us: u64,
    /// The due time of the last successful operation.
    served_us: Option<u64>,
    unserved_us: u64,
    /// Whether only a connect has failed. We do not know whether it was for a read or a write, so either ends the failure.
    is_of_connect: bool,
    /// Whether it was failing when the drill ended.
    was_cut_short: bool,
}

impl Availability {
    pub(super) fn new(header: &Header, healed_us: u64) -> Self {
        Self {
            routes: Routes::new(header.nodes.iter().map(|node| &node.slots)),
            served: FxHashMap::default(),
            has_failed_connects: false,
            healed_us,
        }
    }

    fn pair(&self, client: ClientNumber, slot: u16, is_write: bool) -> Pair {
        let shard = self.routes.shard(slot);
        Pair {
            is_write,
            client,
            shard,
        }
    }

    /// Counts a failed connect of a program against the commands that it has held up. Returns whether there are any.
    pub(super) fn add_attempt(&mut self, attempt: &Attempt, at_us: u64) -> bool {
        let held_up = self.routes.observe(attempt, at_us);
        for &HeldUp { slot, is_write } in &held_up {
            let Some(service) = self
                .served
                .get_mut(&self.pair(attempt.client, slot, is_write))
            else {
                continue;
            };
            service.failed_us = at_us;
            if service.failing_since_us.is_none() {
                (service.failing_since_us, service.is_of_connect) = (Some(at_us), true);
                self.has_failed_connects = true;
            }
        }
        !held_up.is_empty()
    }

    /// Takes a hold when it begins.
    pub(super) fn add_hold(&mut self, hold: &Silence) {
        let pair = self.pair(hold.client, hold.slot, hold.is_write);
        let service = self.served.entry(pair).or_default();
        service.failing_since_us.get_or_insert(hold.from_us);
    }

    /// Takes a finished operation.
    pub(super) fn add(&mut self, operation: &Operation, at_us: u64) {
        let pair = self.pair(
            operation.client,
            operation.slot,
            operation.write().is_some(),
        );
        for is_write in [true, false] {
            if self.has_failed_connects
                && operation.outcome == Outcome::Ok
                && let Some(service) = self.served.get_mut(&Pair { is_write, ..pair })
                && std::mem::take(&mut service.is_of_connect)
                && let Some(since_us) = service.failing_since_us.take()
            {
                service.unserved_us += at_us.saturating_sub(since_us);
            }
        }
        let service = self.served.entry(pair).or_default();
        let due_us = operation.issued_us;
        if operation.outcome == Outcome::Ok {
            service.served_us = service.served_us.max(Some(due_us));
            // An operation that was due earlier does not show that the outage has ended.
            if let Some(since_us) = service
                .failing_since_us
                .filter(|since_us| due_us >= *since_us)
            {
                service.unserved_us += at_us - since_us;
                service.was_cut_short |= (since_us..=at_us).contains(&self.healed_us);
                service.failing_since_us = None;
            }
        } else if service.served_us.is_none_or(|served_us| due_us > served_us) {
            let since_us = service.failing_since_us.unwrap_or(due_us);
            service.failing_since_us = Some(since_us.min(due_us));
            service.failed_us = at_us;
            service.is_of_connect = false;
        }
    }

    /// Whether writes, or reads, of some client were still failing when the drill ended.
    pub(super) fn was_cut_short(&self, is_write: bool) -> bool {
        self.served.iter().any(|(pair, service)| {
            pair.is_write == is_write
                && (service.was_cut_short || service.failing_since_us.is_some())
        })
    }

    /// The result. Outages that are still open end with the load.
    pub(super) fn end(&self, load_end_us: u64) -> Unavailable {
        let mean_ms = |is_write: bool| {
            let pairs = self
                .served
                .iter()
                .filter(|(pair, _)| pair.is_write == is_write);
            let (mut sum_us, mut count) = (0, 0_u32);
            for (pair, service) in pairs {
                let is_finished = self.routes.is_finished(pair.client, pair.shard, is_write);
                let until_us = if is_finished {
                    service.failed_us
                } else {
                    load_end_us
                };
                let open_us = service
                    .failing_since_us
                    .map_or(0, |since_us| until_us.saturating_sub(since_us));
                sum_us += service.unserved_us + open_us;
                count += 1;
            }
            rounded_to_us(ms(sum_us) / f64::from(count.max(1)))
        };
        Unavailable {
            writes_ms: mean_ms(true),
            reads_ms: mean_ms(false),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    fn operation(client: u16, due_ms: u64, outcome: Outcome) -> Operation {
        Operation {
            client,
            number: 0,
            issued_us: due_ms * 1000,
            access: redrill_sim::trace::Access::Write(1),
            key: 1,
            slot: 7,
            node: None,
            requests: 1,
            outcome,
            refusal: None,
        }
    }

    fn unavailable(operations: &[(u16, u64, Outcome, u64)], end_ms: u64) -> f64 {
        let mut availability = Availability::new(&sample::kill_master().header, u64::MAX);
        for (client, due_ms, outcome, at_ms) in operations {
            availability.add(&operation(*client, *due_ms, *outcome), at_ms * 1000);
        }
        availability.end(end_ms * 1000).writes_ms
    }

    #[test]
    fn an_outage_lasts_from_the_first_failure_to_the_next_success() {
        use Outcome::{Ok, Timeout};
        let seen = [
            (0, 100, Ok, 101),
            (0, 200, Timeout, 700),
            (0, 300, Timeout, 800),
            (0, 900, Ok, 950),
            (0, 1000, Ok, 1001),
        ];
        assert_eq!(unavailable(&seen, 2000), 750.0);
        assert_eq!(unavailable(&seen[..3], 2000), 1800.0, "until the load ends");
        let late = [(0, 200, Ok, 201), (0, 100, Timeout, 600)];
        assert_eq!(unavailable(&late, 2000), 0.0, "a later operation succeeded");
    }

    #[test]
    fn all_clients_have_the_same_weight() {
        use Outcome::{Ok, Timeout};
        let seen = [
            (0, 200, Timeout, 700),
            (1, 300, Ok, 301),
            (0, 900, Ok, 1000),
        ];
        assert_eq!(unavailable(&seen, 2000), 400.0);
        assert_eq!(unavailable(&[], 2000), 0.0);
    }
}
