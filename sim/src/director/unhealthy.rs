//! Why a cluster is not healthy.

use redrill_node::NodeId;

use crate::log::trace::NodeNumber;

/// Names of nodes, for messages.
pub(super) trait NodeNames {
    fn node(&self, node: NodeNumber) -> String;
    /// The name of the node with this id, or the id if it is unknown.
    fn id(&self, id: NodeId) -> String;
}

#[derive(Clone, Debug)]
pub(crate) enum Unhealthy {
    Node(NodeNumber, Symptom),
    ChainedReplica(NodeId),
    UnownedSlot(u16),
}

/// What is wrong with one node, or with its view of a peer.
#[derive(Clone, Debug)]
pub(crate) enum Symptom {
    Down,
    Handshake { address: String },
    Suspects(NodeId),
    StalePeer(NodeId),
    PeerCount { known: usize, members: usize },
    StateFail,
    OutOfSync,
    PasswordRefused,
    ExtraPeer(NodeId),
    DisputedRole(NodeId),
    DisputedSlots(NodeId),
}

impl Unhealthy {
    pub(super) fn words(self, names: &dyn NodeNames) -> String {
        match self {
            Self::Node(node, symptom) => symptom.words(&names.node(node), names),
            Self::ChainedReplica(id) => {
                format!("{} replicates a node that is no master", names.id(id))
            }
            Self::UnownedSlot(slot) => format!("slot {slot} has no owner"),
        }
    }
}

impl Symptom {
    fn words(self, name: &str, names: &dyn NodeNames) -> String {
        match self {
            Self::Down => format!("{name} does not run"),
            Self::Handshake { address } => format!("{name} is in handshake with {address}"),
            Self::Suspects(peer) => {
                format!("{name} has marked {} as PFAIL or FAIL", names.id(peer))
            }
            Self::StalePeer(peer) => format!(
                "{name} knows {}, which has left the cluster",
                names.id(peer)
            ),
            Self::PeerCount { known, members } => {
                format!("{name} knows {known} nodes of {members}")
            }
            Self::StateFail => format!("the cluster state of {name} is fail"),
            Self::OutOfSync => format!("{name} is not in sync with its master"),
            Self::PasswordRefused => format!(
                "{name} is not in sync with its master, which refuses its password (masterauth)"
            ),
            Self::ExtraPeer(peer) => format!("{name} knows {}, others do not", names.id(peer)),
            Self::DisputedRole(peer) => {
                format!("{name} and others differ on the role of {}", names.id(peer))
            }
            Self::DisputedSlots(peer) => format!(
                "{name} and others differ on the slots of {}",
                names.id(peer)
            ),
        }
    }
}
