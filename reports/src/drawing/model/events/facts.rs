//! Turns what a node logged into events.

use redrill_node::{
    EpochChange, Fact, FailoverKind, FailureReport, JobState, MigrationJob, NodeId, ReplicationId,
    SlotChange, StateReason,
};
use redrill_sim::trace::NodeNumber;

use super::{EventKind, EventLine, Importance, NodeLookup};
use crate::text::counted;

/// The event of a fact; `None` if it is omitted from reports.
pub(super) fn fact_line(
    names: &NodeLookup<'_>,
    at_us: u64,
    node: NodeNumber,
    fact: &Fact,
) -> Option<EventLine> {
    let (kind, importance) = kind_of(fact)?;
    let name = |id: NodeId| names.name(id);
    let text = fact.log_line(&name);
    Some(EventLine {
        at_us,
        node: Some(node),
        about: subject(fact).and_then(|id| names.number(id)),
        kind,
        importance,
        level: Some(fact.level()),
        short: short(fact, &|id| names.short_name(id)).unwrap_or_else(|| text.clone()),
        text,
        note: note(fact, &name),
    })
}

/// Classifies a fact; `None` if it is omitted from reports.
fn kind_of(fact: &Fact) -> Option<(EventKind, Importance)> {
    use EventKind as Kind;
    use Importance::{High, Low};
    Some(match fact {
        Fact::Started { .. } => (Kind::Start, Low),
        Fact::Role { why, .. } => match why {
            redrill_node::RoleChange::Start => (Kind::Role, Low),
            redrill_node::RoleChange::Promoted => (Kind::Role, Low),
            redrill_node::RoleChange::SlotsTaken
            | redrill_node::RoleChange::SubReplica
            | redrill_node::RoleChange::ReplicaMigration
            | redrill_node::RoleChange::Operator
            | redrill_node::RoleChange::Reported
            | redrill_node::RoleChange::Reset => (Kind::Role, High),
        },
        Fact::ClusterState { ok: true, .. } => (Kind::StateOk, High),
        Fact::ClusterState { ok: false, .. } => (Kind::StateFail, High),
        Fact::HandshakeStarted { .. }
        | Fact::HandshakeCompleted { .. }
        | Fact::HandshakeTimedOut { .. }
        | Fact::NodeAdded { .. }
        | Fact::NodeRemoved { .. }
        | Fact::AddressUpdated { .. }
        | Fact::PeerRole { .. } => (Kind::Membership, Low),
        Fact::PossiblyFailing { .. } => (Kind::Pfail, High),
        Fact::NoLongerPossiblyFailing { .. } => (Kind::Recovered, High),
        Fact::FailureReported { .. } => (Kind::Report, Low),
        Fact::FailureReportWithdrawn { .. } => (Kind::Recovered, Low),
        Fact::MarkedFailing { .. } | Fact::FailReceived { .. } => (Kind::Fail, High),
        Fact::FailCleared { .. } => (Kind::Recovered, High),
        Fact::ElectionScheduled { .. }
        | Fact::RankUpdated { .. }
        | Fact::MasterRankUpdated { .. } => (Kind::ElectionScheduled, High),
        Fact::ElectionReset { .. } => (Kind::FailoverBlocked, High),
        Fact::ElectionStarted { .. } => (Kind::Election, High),
        Fact::VoteGranted { .. } => (Kind::Vote, High),
        Fact::VoteRefused { .. } => (Kind::VoteRefused, High),
        Fact::VoteReceived { .. } => (Kind::VoteReceived, Low),
        Fact::ElectionWon { .. } => (Kind::Won, High),
        Fact::FailoverUnable { .. } => (Kind::FailoverBlocked, High),
        Fact::ManualFailoverAccepted { .. }
        | Fact::ManualFailoverRequested { .. }
        | Fact::ManualFailoverReady
        | Fact::ManualFailoverTimedOut => (Kind::ManualFailover, High),
        Fact::ManualFailoverOffset { .. } => (Kind::ManualFailover, Low),
        Fact::ConfigEpoch {
            why: EpochChange::Restored,
            ..
        } => return None,
        Fact::CurrentEpoch { .. } | Fact::ConfigEpoch { .. } | Fact::PeerConfigEpoch { .. } => {
            (Kind::Epoch, Low)
        }
        Fact::SlotsOwned {
            why: SlotChange::Restored,
            ..
        } => return None,
        Fact::MigrationJob { job, state } => {
            use JobState::{Cancelled, Connecting, Failed, Paused, Succeeded};
            let is_turn = [Connecting, Paused, Succeeded, Cancelled, Failed].contains(state);
            // A replica only repeats what its master did.
            let matters = is_turn && job.other.is_some();
            (Kind::Slots, if matters { High } else { Low })
        }
        Fact::SlotsOwned { .. }
        | Fact::SlotMigration { .. }
        | Fact::UpdateSent { .. }
        | Fact::DirtySlotsDeleted { .. } => (Kind::Slots, Low),
        Fact::MigratingToOrphan { .. } => (Kind::Role, High),
        Fact::ReplicaTooFarBehind { .. } | Fact::SnapshotRefused { .. } => {
            (Kind::Replication, High)
        }
        Fact::MasterLinkLost
        | Fact::SyncStarted { .. }
        | Fact::DeletingOldData { .. }
        | Fact::LoadingStarted { .. }
        | Fact::LoadingDone { .. }
        | Fact::FullResyncDone { .. }
        | Fact::PartialResyncDone { .. }
        | Fact::ReplicaAttached { .. }
        | Fact::ReplicationIdChanged { .. }
        | Fact::GoodReplicas { .. } => (Kind::Replication, Low),
        Fact::WritesPaused | Fact::WritesResumed | Fact::Flushed { .. } => (Kind::Clients, Low),
        Fact::DiskFailed { .. } | Fact::DiskRecovered | Fact::Fatal { .. } => {
            (Kind::StateFile, High)
        }
        Fact::BadPacket { .. } | Fact::BadCommand { .. } | Fact::UnknownSender { .. } => {
            (Kind::InvalidMessage, Low)
        }
        Fact::KnownNodes { .. }
        | Fact::Stream { .. }
        | Fact::ScriptBlocks
        | Fact::ScriptEnded
        | Fact::Wrote { .. }
        | Fact::Keyspace { .. }
        | Fact::Service { .. }
        | Fact::PacketRead { .. }
        | Fact::PacketSent { .. }
        | Fact::WaitAnswered { .. } => return None,
    })
}

/// The other node that a fact is about.
#[expect(clippy::wildcard_enum_match_arm, reason = "`kind_of` lists all facts")]
const fn subject(fact: &Fact) -> Option<NodeId> {
    Some(match fact {
        Fact::PossiblyFailing { node, .. }
        | Fact::NoLongerPossiblyFailing { node }
        | Fact::FailureReported { node, .. }
        | Fact::FailureReportWithdrawn { node, .. }
        | Fact::MarkedFailing { node, .. }
        | Fact::FailReceived { node, .. }
        | Fact::FailCleared { node, .. }
        | Fact::HandshakeStarted { node }
        | Fact::HandshakeCompleted { node }
        | Fact::HandshakeTimedOut { node }
        | Fact::NodeAdded { node, .. }
        | Fact::NodeRemoved { node }
        | Fact::AddressUpdated { node }
        | Fact::PeerRole { node, .. }
        | Fact::PeerConfigEpoch { node, .. }
        | Fact::UnknownSender { node } => *node,
        Fact::VoteGranted { to, .. } | Fact::VoteRefused { to, .. } => *to,
        Fact::VoteReceived { from, .. } => *from,
        Fact::ElectionScheduled { master, .. }
        | Fact::ElectionStarted { master, .. }
        | Fact::ElectionWon { master, .. }
        | Fact::MigratingToOrphan { master } => *master,
        Fact::ManualFailoverRequested { by } => *by,
        Fact::Role {
            replica_of: Some(master),
            ..
        } => *master,
        Fact::UpdateSent { to, .. } => *to,
        Fact::MigrationJob { job, .. } => return job.other,
        _ => return None,
    })
}

/// A short label for facts that are drawn with one.
#[expect(clippy::wildcard_enum_match_arm, reason = "`kind_of` lists all facts")]
fn short(fact: &Fact, name: &dyn Fn(NodeId) -> String) -> Option<String> {
    Some(match fact {
        Fact::PossiblyFailing { node, .. } => format!("PFAIL {}", name(*node)),
        Fact::MarkedFailing { node, .. } | Fact::FailReceived { node, .. } => {
            format!("FAIL {}", name(*node))
        }
        Fact::NoLongerPossiblyFailing { node } | Fact::FailCleared { node, .. } => {
            format!("{} reachable again", name(*node))
        }
        Fact::ElectionScheduled { delay_ms, rank, .. } => {
            format!("election in {delay_ms} ms, rank {rank}")
        }
        Fact::RankUpdated { rank, added_ms } => format!("rank {rank}, {added_ms} ms later"),
        Fact::MasterRankUpdated { rank, added_ms } => {
            format!("failed master rank {rank}, {added_ms:+} ms")
        }
        Fact::ElectionReset { .. } => "election restarted".to_owned(),
        Fact::ElectionStarted { epoch, .. } => format!("asks for votes, epoch {epoch}"),
        Fact::VoteGranted { to, epoch, .. } => format!("votes for {}, epoch {epoch}", name(*to)),
        Fact::VoteRefused { to, .. } => format!("refuses vote for {}", name(*to)),
        Fact::ElectionWon { epoch, .. } => format!("promoted, epoch {epoch}"),
        Fact::ClusterState { ok, .. } => if *ok { "state ok" } else { "state fail" }.to_owned(),
        Fact::Role {
            replica_of: Some(master),
            ..
        } => format!("replica of {}", name(*master)),
        Fact::FailoverUnable { .. } => "cannot fail over".to_owned(),
        Fact::ManualFailoverAccepted { .. } => "failover requested".to_owned(),
        Fact::ManualFailoverRequested { by } => format!("pauses writes for {}", name(*by)),
        Fact::MigrationJob { job, state } => return migration(job, *state, name),
        Fact::ManualFailoverReady => "offset reached".to_owned(),
        _ => return None,
    })
}

fn migration(
    job: &MigrationJob,
    state: JobState,
    name: &dyn Fn(NodeId) -> String,
) -> Option<String> {
    let other = name(job.other?);
    let slots: usize = job.slots.iter().map(|range| range.count()).sum();
    let slots = counted(slots as u64, "slot");
    match (state, job.exports) {
        (JobState::Connecting, _) => Some(format!("moves {slots} to {other}")),
        (JobState::Paused, _) => Some(format!("pauses writes for {other}")),
        (JobState::Succeeded, true) => Some(format!("gave {slots} to {other}")),
        (JobState::Succeeded, false) => Some(format!("took {slots} from {other}")),
        (JobState::Failed | JobState::Cancelled, true) => Some(format!("does not move {slots}")),
        (JobState::Failed | JobState::Cancelled, false) => Some(format!("does not get {slots}")),
        _ => None,
    }
}

/// Additional information that the log line does not contain.
fn note(fact: &Fact, name: &dyn Fn(NodeId) -> String) -> Option<String> {
    if let Fact::ClusterState { why, .. } = fact {
        return Some(
            match why {
                StateReason::AllGood => return None,
                StateReason::SlotUnowned => "a slot has no owner",
                StateReason::SlotOwnerFailed => "the owner of a slot is marked FAIL",
                StateReason::Minority => "this node reaches only a minority of the masters",
            }
            .to_owned(),
        );
    }
    if let Fact::MarkedFailing {
        reports,
        counted_self,
        needed,
        ..
    } = fact
    {
        // The logs of real servers do not say who reported it.
        let is_known = *counted_self || !reports.is_empty();
        return is_known.then(|| quorum_words(reports, *counted_self, *needed, name));
    }
    if let Fact::ElectionStarted { needed, .. } = fact {
        return Some(format!("needs {}", counted(u64::from(*needed), "vote")));
    }
    if let Fact::ElectionWon {
        votes,
        needed,
        how,
        offset,
        ..
    } = fact
    {
        let how = match how {
            FailoverKind::Automatic => "its master failed",
            FailoverKind::Manual => "during CLUSTER FAILOVER",
            FailoverKind::Force => "CLUSTER FAILOVER FORCE",
            FailoverKind::Takeover => "CLUSTER FAILOVER TAKEOVER",
        };
        return Some(format!(
            "{}, {needed} needed, replication offset {offset}, {how}",
            counted(u64::from(*votes), "vote")
        ));
    }
    if let Fact::FullResyncDone { id, .. } | Fact::PartialResyncDone { id, .. } = fact
        && *id == ReplicationId::ZERO
    {
        // The logs of real servers do not say what was copied.
        return None;
    }
    if let Fact::FullResyncDone { offset, keys, .. } = fact {
        return Some(format!("{}, offset {offset}", counted(*keys, "key")));
    }
    if let Fact::SnapshotRefused { keys, .. } = fact {
        return Some(format!("it has {} now", counted(*keys, "key")));
    }
    if let Fact::PartialResyncDone { offset, .. } = fact {
        return Some(format!("from offset {offset}"));
    }
    None
}

fn quorum_words(
    reports: &[FailureReport],
    counted_self: bool,
    needed: u16,
    name: &dyn Fn(NodeId) -> String,
) -> String {
    /// If there are more reports, the others are only counted.
    const MAX: usize = 6;
    let shown = if reports.len() > MAX { MAX - 1 } else { MAX };
    let mut witnesses: Vec<String> = reports
        .iter()
        .take(shown)
        .map(|report| format!("{} ({} ms ago)", name(report.by), report.age_ms))
        .collect();
    if reports.len() > MAX {
        witnesses.push(format!("{} others", reports.len() - shown));
    }
    if counted_self {
        witnesses.push("itself".to_owned());
    }
    format!(
        "reported by {}; {needed} reports needed",
        witnesses.join(", ")
    )
}
