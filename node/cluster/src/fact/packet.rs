//! What a packet on the cluster bus says, for judges that compare it with what its reader does.

use serde::{Deserialize, Serialize};

use crate::identity::NodeFlags;
use crate::ids::NodeId;
use crate::message::{Body, Message, MessageFlags, MessageKind};
use crate::slot::SlotRange;

/// A packet without its gossip.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Packet {
    pub kind: MessageKind,
    pub sender: NodeId,
    /// The sender's master; `None` for a master.
    pub replica_of: Option<NodeId>,
    pub current_epoch: u64,
    /// That of the sender, or of its master.
    pub config_epoch: u64,
    /// The sender's replication offset.
    pub offset: u64,
    /// `FORCEACK`: a voter shall ignore that the sender's master is up.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_forced: bool,
    /// The sender has `cluster-replica-no-failover`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub no_failover: bool,
    /// The node that a FAIL message is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed: Option<NodeId>,
    /// The slots in an UPDATE, or in the ping, pong or meet of a master.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub claim: Option<SlotClaim>,
}

/// A master owns these slots under this config epoch.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SlotClaim {
    pub owner: NodeId,
    pub epoch: u64,
    pub slots: Vec<SlotRange>,
}

impl Packet {
    #[must_use]
    pub fn of(message: &Message) -> Box<Self> {
        let header = &message.header;
        let is_ping = matches!(message.body, Body::Ping(_) | Body::Pong(_) | Body::Meet(_));
        let mut claim = (is_ping && header.replica_of.is_none()).then_some((
            header.sender,
            header.config_epoch,
            &header.slots,
        ));
        let mut failed = None;
        if let Body::Update {
            node,
            config_epoch,
            slots,
        } = &message.body
        {
            claim = Some((*node, *config_epoch, slots));
        } else if let Body::Fail(node) = message.body {
            failed = Some(node);
        }
        Box::new(Self {
            kind: message.kind(),
            sender: header.sender,
            replica_of: header.replica_of,
            current_epoch: header.current_epoch,
            config_epoch: header.config_epoch,
            offset: header.offset,
            is_forced: header.message_flags.contains(MessageFlags::FORCEACK),
            no_failover: header.flags.contains(NodeFlags::NOFAILOVER),
            failed,
            claim: claim.map(|(owner, epoch, slots)| SlotClaim {
                owner,
                epoch,
                slots: slots.ranges(),
            }),
        })
    }
}
