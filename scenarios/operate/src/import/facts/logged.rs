//! What the logs prove about a node at their end. A log can be older than the other evidence, so what a node says
//! itself comes first.

use redrill_node::NodeId;

use super::real_cluster::RealCluster;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Logged {
    /// It does not stand for election because of the age of its data.
    DataTooOld,
    PasswordRefused,
    StartedEmpty,
    SaveFails,
    Ended,
    /// It has written a snapshot during its shutdown.
    SavedAtEnd,
    /// Its last start has failed at its data files.
    CannotLoad,
    ReplacedBy(NodeId),
    /// It drops replicas again and again at the limit of their output buffer.
    DropsReplicas,
}

impl RealCluster {
    pub fn add_logged(&mut self, facts: impl IntoIterator<Item = (NodeId, Logged)>) {
        self.logged.extend(facts);
    }

    pub(crate) fn has_logged(&self, node: NodeId, fact: Logged) -> bool {
        self.logged.contains(&(node, fact))
    }
}
