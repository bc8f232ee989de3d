//! Groups operations that break the same rule for the same reason, so that a report has one violation for them.

use crate::log::trace::NodeNumber;

/// A violation needs no more records than this as evidence.
const EVIDENCE: usize = 8;

/// Operations that broke a rule, by node and reason.
pub(super) struct OperationGroups<R> {
    groups: Vec<OperationGroup<R>>,
}

/// All operations that a node answered against a rule for the same reason.
pub(super) struct OperationGroup<R> {
    pub(super) node: NodeNumber,
    pub(super) reason: R,
    pub(super) first_us: u64,
    pub(super) count: usize,
    /// Indexes of the first records.
    pub(super) evidence: Vec<usize>,
}

impl<R: PartialEq> OperationGroups<R> {
    pub(super) const fn new() -> Self {
        Self { groups: Vec::new() }
    }

    /// Adds an operation, with the indexes of the records that prove it.
    pub(super) fn add(&mut self, node: NodeNumber, reason: R, at_us: u64, proof: &[usize]) {
        let mut latest = self.groups.iter_mut().rev();
        let known = latest.find(|group| group.node == node && group.reason == reason);
        if let Some(group) = known {
            group.count += 1;
            if group.evidence.len() < EVIDENCE {
                group.evidence.extend(proof);
            }
            return;
        }
        self.groups.push(OperationGroup {
            node,
            reason,
            first_us: at_us,
            count: 1,
            evidence: proof.to_vec(),
        });
    }

    pub(super) fn into_groups(self) -> Vec<OperationGroup<R>> {
        self.groups
    }
}
