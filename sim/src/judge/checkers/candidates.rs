//! V2: a replica asks for votes only if it may (`clusterHandleSlaveFailover`).
//!
//! Either an operator has just asked for a failover. Or its master is FAIL, it does not have
//! `cluster-replica-no-failover`, and its data are not too old. The last one bounds how much A1 and A2 can lose.

use std::collections::BTreeMap;

use litemap::LiteMap;
use redrill_node::{Fact, MessageKind, Packet, Quirk};

use super::duties::TURN_US;
use super::{Check, Checker, ClusterModel, Findings};
use crate::judge::succession::{Link, Refusal};
use crate::log::trace::{Event, NodeNumber, Record};

/// Servers count the age of data in whole seconds, µs.
const ROUNDING_US: u64 = 2_000_000;

#[derive(Default)]
pub(super) struct Candidates(LiteMap<NodeNumber, Replica>);

struct Replica {
    /// To any master: data get no older because their shard has another one.
    link: Link,
    /// When its last manual failover began.
    asked_us: Option<u64>,
    /// When it reached each current epoch.
    epochs_us: BTreeMap<u64, u64>,
}

const NEW: Replica = Replica {
    link: Link::Never,
    asked_us: None,
    epochs_us: BTreeMap::new(),
};

impl Checker for Candidates {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        Record { at_us, event }: &Record,
        findings: &mut Findings,
    ) {
        let Event::Node { node, fact } = event else {
            return;
        };
        let replica = self.0.entry(*node).or_insert(NEW);
        if let Fact::Started { .. } = fact {
            *replica = NEW;
        } else if let Fact::Role {
            replica_of: None, ..
        } = fact
        {
            replica.link = Link::Never;
        } else if let Fact::FullResyncDone { .. } | Fact::PartialResyncDone { .. } = fact {
            replica.link = Link::Up;
        } else if matches!(fact, Fact::MasterLinkLost) && replica.link == Link::Up {
            replica.link = Link::LostAt(*at_us);
        } else if let Fact::ManualFailoverAccepted { .. } = fact {
            replica.asked_us = Some(*at_us);
        } else if let Fact::ManualFailoverRequested { .. } = fact
            && cluster
                .node(*node)
                .is_some_and(|now| now.replica_of.is_some())
        {
            // A late request can reach a former master. Servers keep one timer for both roles in a manual failover.
            replica.asked_us = Some(*at_us);
        } else if let Fact::CurrentEpoch { epoch } = fact {
            // A reset lowers the epoch.
            replica.epochs_us.split_off(epoch);
            replica.epochs_us.insert(*epoch, *at_us);
        } else if let Fact::PacketSent { packet } = fact
            && packet.kind == MessageKind::FailoverAuthRequest
            && let Some(why) = replica.obstacle(cluster, *node, packet, *at_us)
        {
            let words = format!("{} asked for votes, although {why}", cluster.name(*node));
            findings.violation(Check::Candidate, *at_us, &[*node], &[index], words);
        }
    }
}

impl Replica {
    /// Why it may not send this request.
    fn obstacle(
        &self,
        cluster: &ClusterModel<'_>,
        node: NodeNumber,
        request: &Packet,
        sent_us: u64,
    ) -> Option<String> {
        // We see the request of a real server only when a link has connected. It was made together with its epoch.
        let now_us = *self
            .epochs_us
            .get(&request.current_epoch)
            .unwrap_or(&sent_us);
        let (model, config) = (cluster.node(node)?, cluster.config_of(node)?);
        let lasts_us = config
            .cluster_manual_failover_timeout_ms
            .unsigned_abs()
            .saturating_mul(1000);
        let is_manual = self.asked_us.is_some_and(|at_us| {
            now_us.saturating_sub(at_us) <= lasts_us.saturating_add(TURN_US)
                || !cluster.keeps_time_since(node, at_us)
        });
        if is_manual || !cluster.keeps_time_since(node, now_us.saturating_sub(TURN_US)) {
            return None;
        }
        let master = cluster.member(node, request.replica_of?)?;
        let (seen, name) = (model.view.peer(master), cluster.name(master));
        if !seen.failed && seen.marked_us + TURN_US < now_us {
            return Some(format!(
                "it had not marked {name} FAIL, and no manual failover was running"
            ));
        }
        if request.is_forced && !cluster.may_have(node, Quirk::FailsOverOnShutdown) {
            return Some("no manual failover was running, and it forced the voters".to_owned());
        }
        Some(
            match model
                .settings
                .refusal(self.link, now_us.saturating_sub(ROUNDING_US))?
            {
                Refusal::NotAllowed => "it has cluster-replica-no-failover".to_owned(),
                Refusal::NeverConnected => format!("it had not been in sync with {name} yet"),
                Refusal::DataTooOld { limit_us, .. } => {
                    format!("its data were more than {} s old", limit_us / 1_000_000)
                }
            },
        )
    }
}

#[cfg(test)]
mod tests {
    use redrill_node::FailoverKind;

    use super::super::test_log::Log;
    use super::super::test_packets::packet;
    use super::*;

    fn asks(log: &mut Log) -> String {
        let request = packet(MessageKind::FailoverAuthRequest, "r1");
        log.sends("r1", request).said(Check::Candidate)
    }

    fn orphan(directives: &[(&str, &str)]) -> Log {
        let mut log = Log::with_packets(directives);
        log.fact("r1", Fact::MasterLinkLost)
            .believes_failure("r1", "m1");
        log
    }

    #[test]
    fn a_replica_of_a_working_master_asks_only_while_a_manual_failover_runs() {
        let mut log = Log::with_packets(&[]);
        log.fact(
            "r1",
            Fact::ManualFailoverAccepted {
                how: FailoverKind::Force,
            },
        );
        assert_eq!(asks(log.clone().later(4000)), "");
        assert!(asks(log.later(6000)).contains("it had not marked m1 FAIL"));
    }

    #[test]
    fn a_replica_with_old_data_does_not_ask() {
        assert_eq!(asks(orphan(&[]).later(21_000)), "");
        assert!(asks(orphan(&[]).later(24_000)).ends_with("its data were more than 20 s old"));
    }

    #[test]
    fn a_replica_that_may_not_fail_over_does_not_ask() {
        let mut log = orphan(&[("cluster-replica-no-failover", "yes")]);
        assert!(asks(&mut log).ends_with("it has cluster-replica-no-failover"));
    }

    #[test]
    fn a_request_that_leaves_late_is_judged_by_the_time_of_its_epoch() {
        let epoch = packet(MessageKind::FailoverAuthRequest, "r1").current_epoch;
        let made_after = |ms| {
            let mut log = orphan(&[]);
            asks(
                log.later(ms)
                    .fact("r1", Fact::CurrentEpoch { epoch })
                    .later(3_000),
            )
        };
        assert_eq!(made_after(21_000), "");
        assert!(made_after(24_000).ends_with("its data were more than 20 s old"));
    }
}
