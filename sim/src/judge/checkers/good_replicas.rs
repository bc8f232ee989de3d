//! W: a master executes no writes while fewer replicas than `min-replicas-to-write` are in touch with it.
//!
//! A replica counts until its last acknowledgement is older than `min-replicas-max-lag` (`refreshGoodSlavesCount`).

use litemap::LiteMap;
use redrill_node::{Config, Fact};

use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, FaultKind, NodeNumber, Record};

/// The lag is in whole seconds, and the master counts once a second. If only one direction is cut, one more
/// acknowledgement arrives.
const SLACK_US: u64 = 3_500_000;

/// We look at one write of a master in this time, µs.
const EVERY_US: u64 = 100_000;

pub(super) struct GoodReplicas(LiteMap<NodeNumber, Limit>);

struct Limit {
    wanted: usize,
    lag_us: u64,
    next_look_us: u64,
}

impl GoodReplicas {
    pub(super) fn new(cluster: &ClusterModel<'_>) -> Self {
        let limit = |config: Config| Limit {
            wanted: config.min_replicas_to_write.into(),
            lag_us: (config.min_replicas_max_lag_s.unsigned_abs()).saturating_mul(1_000_000),
            next_look_us: 0,
        };
        let all =
            (cluster.nodes()).filter_map(|(node, _)| Some((node, limit(cluster.config_of(node)?))));
        Self(
            all.filter(|(_, it)| it.wanted > 0 && it.lag_us > 0)
                .collect(),
        )
    }
}

impl Checker for GoodReplicas {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        Record { at_us, event }: &Record,
        findings: &mut Findings,
    ) {
        // A master also deletes keys by itself. These have no digest.
        let Event::Node {
            node,
            fact: Fact::Wrote { write: 1.., .. },
        } = event
        else {
            return;
        };
        let Some(limit) = self.0.get_mut(node).filter(|it| it.next_look_us <= *at_us) else {
            return;
        };
        limit.next_look_us = at_us + EVERY_US;
        let since_us = at_us.saturating_sub(limit.lag_us.saturating_add(SLACK_US));
        let good = cluster.replicas_in_touch(*node, since_us).len();
        if good < limit.wanted && hears_in_time(cluster, *node, since_us) {
            limit.next_look_us = u64::MAX;
            let words = format!(
                "{} executed a write with min-replicas-to-write {}, although only {good} of its replicas had been in touch in the last {:.1} s",
                cluster.name(*node),
                limit.wanted,
                (at_us - since_us) as f64 / 1e6,
            );
            findings.violation(Check::GoodReplicas, *at_us, &[*node], &[index], words);
        }
    }
}

/// Whether a master has read no old acknowledgements since this time, and has only executed writes of clients.
fn hears_in_time(cluster: &ClusterModel<'_>, master: NodeNumber, since_us: u64) -> bool {
    let links = &cluster.connectivity;
    cluster.keeps_time_since(master, since_us)
        && links.resumes_by_us(master) <= since_us
        && links.last_recovered_us(master) <= since_us
        && links
            .active()
            .iter()
            .all(|it| it.fault != FaultKind::Degrade)
        && !cluster.may_be_paused(master, since_us)
}

#[cfg(test)]
mod tests {
    use super::super::test_log::Log;
    use super::*;

    #[test]
    fn a_master_stops_writing_when_the_lag_of_its_replica_is_over() {
        let writes_after = |ms| {
            let mut log =
                Log::with_packets(&[("min-slaves-to-write", "1"), ("min-replicas-max-lag", "2")]);
            log.loses_stream("r1", "m1")
                .later(ms)
                .executes("m1", 11, 200);
            log.said(Check::GoodReplicas)
        };
        assert_eq!(writes_after(5000), "");
        assert!(writes_after(6000).contains("only 0 of its replicas had been in touch"));
    }
}
