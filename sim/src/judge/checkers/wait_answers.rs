//! D: `WAIT` counts only replicas that have the write.
//!
//! A replica cannot have a write if it has been stopped or cut off from its master since before the write. A count that
//! is too high in other cases shows when the write is lost (`loss_ledger/promotions.rs`).

use litemap::LiteMap;
use redrill_node::Fact;

use super::duties::TURN_US;
use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, NodeNumber, Record};

#[derive(Default)]
pub(super) struct WaitAnswers {
    /// For the masters that have answered a `WAIT`: the offset and time of each write since then, ascending.
    writes: LiteMap<NodeNumber, Vec<(u64, u64)>>,
    reported: Vec<NodeNumber>,
}

impl Checker for WaitAnswers {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        findings: &mut Findings,
    ) {
        let Event::Node { node, fact } = &record.event else {
            return;
        };
        if let Fact::Wrote { offset, .. } = fact
            && let Some(writes) = self.writes.get_mut(node)
        {
            // A master that never had a replica does not count its writes.
            if writes.last().is_none_or(|last| last.0 < *offset) {
                writes.push((*offset, record.at_us));
            }
        } else if let Fact::Role { .. } = fact {
            self.writes.remove(node);
        } else if let Fact::WaitAnswered { offset, replicas } = fact {
            let writes = self.writes.entry(*node).or_default();
            let awaited = writes[..writes.partition_point(|it| it.0 <= *offset)].last();
            let Some((_, written_us)) = awaited.filter(|it| it.0 > 0) else {
                return;
            };
            let holders = cluster.replicas_in_touch(*node, written_us.saturating_sub(TURN_US));
            if holders.len() < usize::from(*replicas) && !self.reported.contains(node) {
                self.reported.push(*node);
                let words = format!(
                    "{} answered WAIT with {replicas}, but only {} of its replicas can have received the write",
                    cluster.name(*node),
                    holders.len(),
                );
                findings.violation(Check::WaitCount, record.at_us, &[*node], &[index], words);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use redrill_node::RoleChange;

    use super::super::test_log::Log;
    use super::*;

    /// `m1` counts one replica for a write, which it executes this long after `r1` was cut off.
    fn counted(after_ms: i64) -> String {
        let mut log = Log::with_packets(&[]);
        let wait = |offset| Fact::WaitAnswered {
            offset,
            replicas: 1,
        };
        log.executes("m1", 11, 200).fact("m1", wait(200));
        match u64::try_from(after_ms) {
            Ok(ms) => log
                .loses_stream("r1", "m1")
                .later(ms)
                .executes("m1", 12, 300),
            Err(_) => log
                .executes("m1", 12, 300)
                .later(1)
                .loses_stream("r1", "m1"),
        };
        log.later(900).fact("m1", wait(300)).said(Check::WaitCount)
    }

    #[test]
    fn a_replica_that_only_calls_itself_a_master_still_counts() {
        let said = |why| {
            let wait = |offset| Fact::WaitAnswered {
                offset,
                replicas: 1,
            };
            let mut log = Log::with_packets(&[]);
            log.executes("m1", 11, 200).fact("m1", wait(200));
            log.fact(
                "r1",
                Fact::Role {
                    replica_of: None,
                    why,
                },
            );
            log.later(300).executes("m1", 12, 300);
            log.later(900).fact("m1", wait(300)).said(Check::WaitCount)
        };
        assert_eq!(said(RoleChange::Reported), "");
        assert_ne!(said(RoleChange::Promoted), "");
    }

    #[test]
    fn wait_counts_no_replica_that_was_cut_off_before_the_write() {
        assert_eq!(
            counted(300),
            "m1 answered WAIT with 1, but only 0 of its replicas can have received the write"
        );
        assert_eq!(counted(-1), "");
    }
}
