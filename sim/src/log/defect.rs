//! What the answers of one real server show by themselves, without a model of the protocol.

use serde::{Deserialize, Serialize};

use super::trace::NodeNumber;

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Defect {
    pub node: NodeNumber,
    pub kind: DefectKind,
    /// What follows the name of the node in a sentence.
    pub words: String,
    /// It counts only if roles and slots in the node's table have not changed since this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since_us: Option<u64>,
    /// For [`DefectKind::ForeignKeys`], the slots of these keys.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub slots: Vec<u16>,
    /// For [`DefectKind::SecondMaster`], both masters.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub masters: Vec<NodeNumber>,
}

impl Defect {
    pub(crate) const fn new(node: NodeNumber, kind: DefectKind, words: String) -> Self {
        Self {
            node,
            kind,
            words,
            since_us: None,
            slots: Vec::new(),
            masters: Vec::new(),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum DefectKind {
    /// `CLUSTER NODES` and `SLOTS` disagree about slots or replicas. Logs of version 4 have it for the next three, too.
    Views,
    /// `CLUSTER NODES` and `SHARDS` disagree about slots.
    ShardSlots,
    /// `CLUSTER SHARDS` gives no slots at all to a shard that has some.
    EmptyShard,
    /// `CLUSTER SLOTS` and `SHARDS` disagree about an address.
    Address,
    /// `CLUSTER SHARDS` has a replica in another shard than its master. Logs of version 4 have it for the next one, too.
    Shards,
    /// `CLUSTER SHARDS` has two masters in one shard.
    SecondMaster,
    /// It has keys in a slot that it gives to another master.
    ForeignKeys,
    /// It has subscribers to a shard channel in a slot of another shard.
    ForeignChannels,
    /// It keeps a client blocked on a key in a slot of another shard.
    ForeignWaiter,
    /// It does not send a client to the master that it names as the owner.
    Redirect,
    /// It does not start from its own files, or starts as another node.
    Start,
    /// It starts with other data than it has saved.
    SavedData,
    /// It answers one command twice, so that its client takes each later reply for that of another command.
    ExtraReply,
    /// It redirects a transaction, but none of its commands.
    Transaction,
    /// It is a replica in sync, but a client can read something else there than on its master.
    ReplicaData,
}
