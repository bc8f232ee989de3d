//! L: a replica whose master is FAIL asks for votes, and again after the retry time as long as it has not won.
//!
//! Whether it wins depends on the network. Whether it asks depends only on its own timers, so this holds during faults too.

use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use redrill_node::{Fact, NodeId};

use super::election_delays::longest_delay_us;
use super::fail_messages::has_connections;
use super::{Check, Checker, ClusterModel, Findings};
use crate::judge::succession::Link;
use crate::log::evidence::Evidence;
use crate::log::trace::{Event, NodeNumber, ProcessChange, Record};

/// Some runs of the cron, and the rounding of the age of data, µs.
const SLACK_US: u64 = 1_000_000;

#[derive(Default)]
pub(super) struct IdleReplicas {
    waiting: BTreeMap<NodeNumber, Waiting>,
    /// The id that each replica follows. A master that has lost its files runs with another one.
    masters: LiteMap<NodeNumber, NodeId>,
    /// A node that loads data reads packets, but does not run its cron.
    loading: BTreeSet<NodeNumber>,
    /// Until the first fault or command, all replicas have fresh data.
    disturbed_us: Option<u64>,
}

/// From the FAIL mark or the last request on.
struct Waiting {
    master: NodeNumber,
    index: usize,
    since_us: u64,
    /// Not before this time do we compute its limit.
    look_us: u64,
}

impl Checker for IdleReplicas {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        Record { at_us, event }: &Record,
        findings: &mut Findings,
    ) {
        let disturbed_us = self.disturbed_us.unwrap_or(*at_us);
        self.waiting.retain(|node, it| {
            *at_us <= it.look_us || it.goes_on(cluster, *node, (disturbed_us, *at_us), findings)
        });
        let is_stopped =
            matches!(event, Event::Process { change, .. } if *change != ProcessChange::Started);
        if is_stopped || event.fault().is_some() {
            self.disturbed_us = Some(disturbed_us);
        }
        let Event::Node { node, fact } = event else {
            return;
        };
        if let Fact::LoadingStarted { .. } = fact {
            self.loading.insert(*node);
            self.waiting.remove(node);
        } else if let Fact::LoadingDone { .. } | Fact::Started { .. } = fact {
            self.loading.remove(node);
        } else if let Fact::Role {
            replica_of: Some(master),
            ..
        } = fact
        {
            self.masters.insert(*node, *master);
        }
        let Some((model, master)) = (cluster.node(*node)).and_then(|it| Some((it, it.replica_of?)))
        else {
            return;
        };
        let is_master = |id: &NodeId| self.masters.get(node) == Some(id);
        if matches!(fact, Fact::MarkedFailing { node: id, .. } | Fact::FailReceived { node: id, .. } | Fact::ElectionStarted { master: id, .. } if is_master(id))
            && !self.loading.contains(node)
        {
            let (since_us, look_us) = (*at_us, at_us + model.settings.retry_us());
            self.waiting.insert(
                *node,
                Waiting {
                    master,
                    index,
                    since_us,
                    look_us,
                },
            );
        } else if let Fact::Role { .. } | Fact::ManualFailoverAccepted { .. } = fact {
            self.waiting.remove(node);
        }
    }
}

impl Waiting {
    /// Whether it may wait any longer. Otherwise, it is reported if it should have asked.
    fn goes_on(
        &mut self,
        cluster: &ClusterModel<'_>,
        node: NodeNumber,
        (disturbed_us, now_us): (u64, u64),
        findings: &mut Findings,
    ) -> bool {
        let Some(model) = cluster.node(node) else {
            return false;
        };
        let (settings, view, master) = (model.settings, &model.view, self.master);
        self.look_us =
            self.since_us + settings.retry_us() + longest_delay_us(view, master) + SLACK_US;
        if now_us <= self.look_us {
            return true;
        }
        // An idle master is silent between two pings.
        let silent_us = if model.master_link_up {
            settings.ping_period_us
        } else {
            0
        };
        let heard_us = disturbed_us.saturating_sub(silent_us + settings.node_timeout_us + SLACK_US);
        let should_ask = view.peer(master).failed
            && view.peer(master).marked_us <= self.since_us
            && view.votes(master)
            && (model.master_link_up || model.master_link_lost_us.is_some())
            && settings
                .refusal(Link::LostAt(heard_us), self.look_us)
                .is_none()
            && !cluster.operator_commands.has_redirected(node)
            && cluster.keeps_time_since(node, self.since_us)
            // Seen from outside, a request exists only if it has left.
            && (cluster.header().has(Evidence::Reasons)
                || has_connections(cluster, node, self.since_us));
        if should_ask {
            let words = format!(
                "{} did not ask for votes for {:.1} s, although its master {} was FAIL",
                cluster.name(node),
                (self.look_us - self.since_us) as f64 / 1e6,
                cluster.name(master),
            );
            findings.violation(
                Check::AsksAgain,
                self.look_us,
                &[node, master],
                &[self.index],
                words,
            );
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::super::test_log::Log;
    use super::*;
    use crate::scenario::CrashKind;

    fn idle_for(ms: u64, directives: &[(&str, &str)]) -> String {
        let mut log = Log::with_packets(directives);
        log.crash("m1", CrashKind::Kill)
            .fact("r1", Fact::MasterLinkLost);
        log.later(1500).believes_failure("r1", "m1");
        log.later(700).asks("r1", "m1", 4);
        log.later(ms - 1000).said(Check::AsksAgain)
    }

    #[test]
    fn a_replica_that_has_lost_asks_again() {
        assert_eq!(idle_for(6000, &[]), "");
        assert_eq!(
            idle_for(7000, &[]),
            "r1 did not ask for votes for 6.5 s, although its master m1 was FAIL"
        );
    }

    #[test]
    fn it_gives_up_when_its_data_may_be_too_old() {
        let strict = [
            ("cluster-replica-validity-factor", "1"),
            ("repl-ping-replica-period", "1"),
        ];
        assert_eq!(idle_for(7000, &strict), "");
    }
}
