//! Translates lines into the facts of an event log.

use redrill_node::{Fact, FailoverKind, NodeId, ReplicationId, RoleChange, StateReason};

use super::cluster::Cluster;
use super::members::{Members, Who};
use super::topology::Topology;
use super::words::{Id, Said};

/// What the translation remembers about a node.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Election {
    pub(super) epoch: u64,
    pub(super) votes: u16,
    pub(super) offset: u64,
    /// The last request of an operator for a failover, and when, ms.
    pub(super) asked: Option<(FailoverKind, i64)>,
}

/// A manual failover begins at most this long before the promotion, ms.
const MANUAL_MS: i64 = 10_000;

impl Election {
    pub(super) fn observe(&mut self, said: Said, at_ms: i64) {
        if let Said::WillAsk { offset, .. } = said {
            self.offset = offset;
        } else if let Said::AsksForVotes { epoch } = said {
            (self.epoch, self.votes) = (epoch.into(), 0);
        } else if let Said::Manual(kind) = said {
            self.asked = Some((kind, at_ms));
        }
    }

    /// What started the failover that ends now.
    pub(super) fn how(self, at_ms: i64) -> FailoverKind {
        let asked = self
            .asked
            .filter(|(_, asked_ms)| at_ms - asked_ms < MANUAL_MS);
        asked.map_or(FailoverKind::Automatic, |(kind, _)| kind)
    }
}

pub(super) struct Translator<'a> {
    pub(super) members: &'a Members,
    pub(super) topology: &'a Topology,
    /// The number of votes that a candidate needs.
    pub(super) needed: u16,
}

impl Translator<'_> {
    fn id(&self, id: Id) -> Option<NodeId> {
        self.topology.id(self.members.of(id)?)
    }

    /// The fact that a line reports; `None` if it is reported in another way, or not at all. `cluster` does not include the
    /// line yet.
    pub(super) fn fact(&self, said: Said, cluster: &Cluster, master: Option<Who>) -> Option<Fact> {
        let master = || master.and_then(|master| self.topology.id(master));
        Some(match said {
            Said::State { ok } => Fact::ClusterState {
                ok,
                why: self.reason(ok, cluster),
            },
            Said::Suspects(id) => Fact::PossiblyFailing {
                node: self.id(id)?,
                silent_ms: 0,
            },
            Said::Reports { id, by } => Fact::FailureReported {
                node: self.id(id)?,
                by: self.id(by)?,
            },
            Said::Withdraws { id, by } => Fact::FailureReportWithdrawn {
                node: self.id(id)?,
                by: self.id(by)?,
            },
            Said::MarksFailed(id) => Fact::MarkedFailing {
                node: self.id(id)?,
                reports: Box::default(),
                counted_self: false,
                needed: self.needed,
            },
            Said::HearsFailed { id, from } => Fact::FailReceived {
                node: self.id(id)?,
                from: self.id(from)?,
            },
            Said::Clears { id, why } => Fact::FailCleared {
                node: self.id(id)?,
                why,
            },
            Said::WillAsk {
                delay_ms,
                rank,
                offset,
            } => Fact::ElectionScheduled {
                master: master()?,
                delay_ms: delay_ms.into(),
                rank,
                offset,
                manual: false,
            },
            Said::AsksForVotes { epoch } => Fact::ElectionStarted {
                epoch: epoch.into(),
                master: master()?,
                needed: self.needed,
            },
            Said::Refuses { to, epoch, why } => Fact::VoteRefused {
                to: self.id(to)?,
                epoch: epoch.into(),
                why: Box::new(why.into()),
            },
            Said::Cannot(why) => Fact::FailoverUnable { why },
            Said::Manual(how) => Fact::ManualFailoverAccepted { how },
            Said::ManualAskedBy(by) => Fact::ManualFailoverRequested { by: self.id(by)? },
            Said::ManualTimedOut => Fact::ManualFailoverTimedOut,
            Said::Follows(master) => Fact::Role {
                replica_of: Some(self.id(master)?),
                why: RoleChange::SlotsTaken,
            },
            Said::LinkLost => Fact::MasterLinkLost,
            Said::Continues(_) | Said::Copies(_) => Fact::SyncStarted { from: None },
            Said::InSync { full: true } => Fact::FullResyncDone {
                id: ReplicationId::ZERO,
                offset: 0,
                keys: 0,
            },
            Said::InSync { full: false } => Fact::PartialResyncDone {
                id: ReplicationId::ZERO,
                offset: 0,
            },
            _ => return None,
        })
    }

    /// Why the state of the cluster changed.
    fn reason(&self, ok: bool, cluster: &Cluster) -> StateReason {
        let is_failed = |who: &Who| cluster.node(*who).failed && cluster.is_master(*who);
        match (ok, self.topology.who.iter().any(is_failed)) {
            (true, _) => StateReason::AllGood,
            (false, true) => StateReason::SlotOwnerFailed,
            (false, false) => StateReason::Minority,
        }
    }
}
