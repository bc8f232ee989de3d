//! The numbers of nodes, clients and hosts, and the two ports of a node.

use serde::{Deserialize, Serialize};

/// Index into the nodes of a drill, and of the header of its event log.
pub type NodeNumber = u16;

/// Index into the clients of a drill, and of the header of its event log.
pub type ClientNumber = u16;

/// Index of a host: nodes in the order of the drill, then clients, then the operator, and last a host
/// that never answers.
pub type HostNumber = u16;

/// The port of a node that a connection leads to.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Port {
    /// For clients, replicas and `MIGRATE`.
    Client,
    /// For the cluster bus.
    Bus,
}
