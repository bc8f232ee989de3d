//! L: a master that has paused writes for a manual failover resumes them when that has ended or timed out.

use std::collections::BTreeSet;

use litemap::LiteMap;
use redrill_node::{Fact, Quirk};

use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, FaultEvent, FaultKind, NodeNumber, ProcessChange, Record};
use crate::scenario::CrashKind;

/// Some runs of the cron, and the time until we see the end in a real server, µs.
const SLACK_US: u64 = 1_500_000;

#[derive(Default)]
pub(super) struct WritePauses {
    /// By master: the index and time of the request, and when the pause must be over.
    requests: LiteMap<NodeNumber, (usize, u64, u64)>,
    /// The nodes that were told to shut down, and have not started since. They pause writes while they wait for their replicas.
    stopping: BTreeSet<NodeNumber>,
}

impl WritePauses {
    fn note_shutdown(&mut self, event: &Event) {
        if let Some(FaultEvent::Began {
            fault: FaultKind::Crash(CrashKind::Shutdown),
            targets,
            ..
        }) = event.fault()
        {
            self.stopping.extend(&targets.nodes);
        } else if let Event::Process {
            node,
            change: ProcessChange::Started,
        } = event
        {
            self.stopping.remove(node);
        }
    }
}

impl Checker for WritePauses {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        findings: &mut Findings,
    ) {
        while let Some((&node, &(index, since_us, until_us))) =
            self.requests.iter().find(|it| it.1.2 < record.at_us)
        {
            self.requests.remove(&node);
            let mut faults = cluster.connectivity.active().iter();
            if cluster.node(node).is_some_and(|now| now.refusals.paused)
                && cluster.keeps_time_since(node, since_us)
                && !cluster.may_be_paused(node, since_us)
                && !self.stopping.contains(&node)
                && faults.all(|it| it.fault.affects_links() || !it.nodes.contains(&node))
            {
                let words = format!(
                    "{} still paused writes {:.1} s after a manual failover had begun",
                    cluster.name(node),
                    (until_us - since_us) as f64 / 1e6,
                );
                findings.violation(Check::PauseEnds, until_us, &[node], &[index], words);
            }
        }
        self.note_shutdown(&record.event);
        let Event::Node { node, fact } = &record.event else {
            return;
        };
        if let Fact::ManualFailoverRequested { .. } = fact
            && let Some(config) = cluster.config_of(*node)
        {
            let resumes =
                (cluster.header().engines()).all(|it| it.has(Quirk::UnpausesAfterFailover));
            let timeout_ms = config.cluster_manual_failover_timeout_ms.unsigned_abs();
            let lasts_us = timeout_ms.saturating_mul(if resumes { 1000 } else { 2000 });
            let until_us = (record.at_us + SLACK_US).saturating_add(lasts_us);
            self.requests.insert(*node, (index, record.at_us, until_us));
        } else if matches!(fact, Fact::Service { refusals } if !refusals.paused)
            && cluster.node(*node).is_some_and(|now| now.refusals.paused)
        {
            self.requests.remove(node);
        }
    }
}

#[cfg(test)]
mod tests {
    use redrill_node::WriteRefusals;

    use super::super::test_log::{Log, id};
    use super::*;

    #[test]
    fn a_pause_ends_with_the_timeout_of_the_manual_failover() {
        let paused_for = |ms| {
            let service = |paused| Fact::Service {
                refusals: WriteRefusals {
                    paused,
                    ..WriteRefusals::default()
                },
            };
            let mut log = Log::with_packets(&[]);
            log.fact("m1", Fact::ManualFailoverRequested { by: id("r1") });
            log.fact("m1", service(true))
                .later(ms)
                .fact("m1", service(false));
            log.said(Check::PauseEnds)
        };
        assert_eq!(paused_for(5100), "");
        assert!(paused_for(10_000).starts_with("m1 still paused writes 6.5 s after"));
    }
}
