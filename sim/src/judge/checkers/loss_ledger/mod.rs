//! Lists every acknowledged write that was lost, and explains why.
//!
//! `lost_writes` finds them, and `causes` asks of each one: which later data of its slot lacked it first, and by what right
//! did the cluster continue with those?

mod ancestry;
mod causes;
mod evictions;
mod executions;
mod final_read;
mod key_index;
mod lost_writes;
mod merges;
mod migrations;
mod moved_keys;
mod old_versions;
mod promotions;
mod search;
mod step_writes;
mod turning_points;

use std::collections::BTreeMap;

use litemap::LiteMap;
use serde::{Deserialize, Serialize};

pub(super) use self::lost_writes::LedgerBuilder;
pub(super) use self::old_versions::OldVersions;
pub use self::step_writes::StepWrites;
pub(super) use self::turning_points::TurningPoints;
use crate::log::trace::{ClientNumber, NodeNumber};

/// The acknowledged writes of a run, and those that were lost.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct LossLedger {
    /// Ordered by the time of the acknowledgement.
    pub lost: Vec<LostWrite>,
    /// Number of acknowledged writes.
    pub acknowledged: usize,
    /// Number of keys that the audit read.
    pub audited: usize,
    /// Number of written keys that the audit could not read.
    pub unread: usize,
    /// Number of acknowledged writes that could not be checked. If there are any, more writes may be
    /// lost than `lost` has.
    #[serde(default)]
    pub unchecked: usize,
    /// Number of keys that are gone because of `maxmemory`. Their writes are not lost.
    #[serde(default)]
    pub evicted: usize,
    /// The part of `unchecked` whose keys are gone, although the log does not show whether they were evicted or lost.
    #[serde(default)]
    pub evicted_or_lost: usize,
}

/// An acknowledged write from which the final data do not descend.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct LostWrite {
    /// [`Self::OPERATOR`] if no client has sent it.
    pub client: ClientNumber,
    /// Digest of the key.
    pub key: u64,
    pub slot: u16,
    /// Digest of key and value.
    pub write: u64,
    /// The node that acknowledged it.
    pub node: Option<NodeNumber>,
    /// When the client received the acknowledgement, in microseconds since the run began.
    pub acknowledged_us: u64,
    /// When the node executed it; `None` for real servers, which do not log it.
    pub executed_us: Option<u64>,
    pub cause: LossCause,
    /// The reason, with the names of the nodes. It is the same for all writes that were lost by the
    /// same event.
    pub why: String,
    /// Indexes of the records that prove it. The client's operation is the first.
    pub evidence: Vec<usize>,
}

impl LostWrite {
    /// The `client` of a write by a step, a script or the console.
    pub const OPERATOR: ClientNumber = ClientNumber::MAX;
}

/// Lost writes that have the same cause.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct LossGroup {
    /// [`LossCause::code`]
    pub cause: String,
    /// [`LostWrite::why`]
    pub why: String,
    /// Number of lost writes.
    pub writes: u64,
}

/// Why an acknowledged write was lost. Redis Cluster allows A1 to A5.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LossCause {
    /// A1: the master failed before it had replicated the write.
    NotReplicated,
    /// A2: the master was cut off or already replaced, and had not noticed yet.
    Superseded,
    /// A3: the replica was promoted by `CLUSTER FAILOVER FORCE` or `TAKEOVER`.
    Forced,
    /// A4: a node restarted without its data. It was the master, or it was promoted later.
    NotPersisted,
    /// A5: `WAIT` was satisfied by a replica that was not the one promoted.
    WaitedElsewhere,
    /// An operator deleted all keys, for example with `FLUSHALL`.
    Deleted,
    /// The log does not prove a reason.
    Open,
    /// Redis Cluster does not allow this loss: invariant D is broken.
    Unexplained,
}

impl LossCause {
    pub const ALL: &'static [Self] = &[
        Self::NotReplicated,
        Self::Superseded,
        Self::Forced,
        Self::NotPersisted,
        Self::WaitedElsewhere,
        Self::Deleted,
        Self::Open,
        Self::Unexplained,
    ];

    /// As in JSON and CSV: `A2`.
    #[must_use]
    pub const fn code(self) -> &'static str {
        match self {
            Self::NotReplicated => "A1",
            Self::Superseded => "A2",
            Self::Forced => "A3",
            Self::NotPersisted => "A4",
            Self::WaitedElsewhere => "A5",
            Self::Deleted => "deleted",
            Self::Open => "open",
            Self::Unexplained => "D",
        }
    }

    /// As in text for people: `split-brain`.
    #[must_use]
    pub const fn label(self) -> &'static str {
        match self {
            Self::NotReplicated => "not-replicated",
            Self::Superseded => "split-brain",
            Self::Forced => "forced-failover",
            Self::NotPersisted => "not-persisted",
            Self::WaitedElsewhere => "partial-wait",
            Self::Deleted => "deleted",
            Self::Open => "open",
            Self::Unexplained => "unexplained",
        }
    }

    /// The label for a code, which saved results have as text. One that is unknown stays as it is.
    #[must_use]
    pub fn label_of(code: &str) -> &str {
        let mut all = Self::ALL.iter();
        let known = all.find(|it| it.code().eq_ignore_ascii_case(code));
        known.map_or(code, |it| it.label())
    }

    #[must_use]
    pub const fn words(self) -> &'static str {
        match self {
            Self::NotReplicated => "not replicated when the master crashed",
            Self::Superseded => "written to a master that was cut off or already replaced",
            Self::Forced => "CLUSTER FAILOVER FORCE or TAKEOVER",
            Self::NotPersisted => "a node restarted without its data",
            Self::WaitedElsewhere => "WAIT was satisfied by a replica that was not promoted",
            Self::Deleted => "a command deleted all keys",
            Self::Open => "the log does not prove a reason",
            Self::Unexplained => "no cause that Redis Cluster allows",
        }
    }
}

impl LossLedger {
    /// Number of lost writes by cause. Causes without losses are not included.
    #[must_use]
    pub fn by_cause(&self) -> BTreeMap<LossCause, usize> {
        let mut counts = BTreeMap::new();
        for lost in &self.lost {
            *counts.entry(lost.cause).or_insert(0) += 1;
        }
        counts
    }

    /// The lost writes by cause and reason, the most frequent first.
    #[must_use]
    pub fn groups(&self) -> Vec<LossGroup> {
        let mut counts: LiteMap<(LossCause, &str), u64> = LiteMap::new();
        for lost in &self.lost {
            *counts.entry((lost.cause, &lost.why)).or_insert(0) += 1;
        }
        let mut groups: Vec<LossGroup> = (counts.into_iter())
            .map(|((cause, why), writes)| LossGroup {
                cause: cause.code().to_owned(),
                why: why.to_owned(),
                writes,
            })
            .collect();
        groups.sort_by_key(|group| std::cmp::Reverse(group.writes));
        groups
    }
}

#[cfg(test)]
mod tests;
