//! C: two clusters do not become one by themselves, for example because a server got an old address of the other
//! cluster (redis#7287).
//!
//! When the load stops, it compares the clusters that became one (`membership.rs`) with the operators' `CLUSTER MEET`s.

use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Phase, Record};

#[derive(Default)]
pub(super) struct Invitations;

impl Checker for Invitations {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        findings: &mut Findings,
    ) {
        if record.event.begins(Phase::Audit)
            && let Some(nodes) = cluster.membership.uninvited()
        {
            let words = format!(
                "{} joined the cluster, although no operator sent a CLUSTER MEET for it",
                cluster.names(nodes)
            );
            findings.violation(Check::Invitation, record.at_us, nodes, &[index], words);
        }
    }
}
