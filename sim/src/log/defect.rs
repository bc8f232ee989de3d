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
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum DefectKind {
    /// `CLUSTER NODES`, `SLOTS` and `SHARDS` disagree about slots.
    Views,
    /// `CLUSTER NODES` and `SHARDS` disagree about who belongs together.
    Shards,
    /// It has keys in a slot that it gives to another master.
    ForeignKeys,
    /// It has subscribers to a shard channel in a slot of another shard.
    ForeignChannels,
    /// It does not send a client to the master that it names as the owner.
    Redirect,
    /// It does not start from its own files, or starts as another node.
    Start,
    /// It starts with other data than it has saved.
    SavedData,
}
