//! The events that a node reports about itself, in the words of Redis's log.
//!
//! The event log consists of facts: reports and checkers read them and nothing else. The node emits
//! a fact where Redis logs a line, and also where a protocol rule made a decision that a checker
//! must be able to verify.

mod log_lines;
mod migration_job;
mod packet;
mod refusals;

use serde::{Deserialize, Serialize};

use crate::ids::{NodeId, ReplicationId};
use crate::slot::SlotRange;

pub use log_lines::LogLevel;
pub use migration_job::{JobState, MigrationJob};
pub use packet::{Packet, SlotClaim};
pub use refusals::WriteRefusals;

/// One event on a node: something it did, observed or decided.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(tag = "fact", rename_all = "kebab-case")]
pub enum Fact {
    // -- life ------------------------------------------------------------------------------
    /// The node started.
    Started {
        id: NodeId,
        /// Whether a state file was found.
        restored: bool,
        /// `currentEpoch` from the state file.
        current_epoch: u64,
        /// `lastVoteEpoch` from the state file.
        last_vote_epoch: u64,
    },
    /// The table of a node that starts with a state file.
    KnownNodes {
        /// All except itself.
        nodes: Box<[KnownNode]>,
    },
    /// The node's role at start, and each change of it.
    Role {
        /// The master it replicates; `None` if it is a master.
        replica_of: Option<NodeId>,
        why: RoleChange,
    },
    /// `cluster_state` in `CLUSTER INFO` changed.
    ClusterState {
        /// True for `ok`, false for `fail`.
        ok: bool,
        why: StateReason,
    },

    // -- membership ------------------------------------------------------------------------
    /// A handshake with an address began.
    HandshakeStarted {
        /// Its placeholder id during the handshake.
        node: NodeId,
    },
    /// The node at that address sent its real id.
    HandshakeCompleted {
        node: NodeId,
    },
    /// The handshake got no answer in time.
    HandshakeTimedOut {
        /// Its placeholder id during the handshake.
        node: NodeId,
    },
    /// This node learned of another node by gossip. It adopts the flags that the sender has for it,
    /// also PFAIL and FAIL (`clusterProcessGossipSection`).
    NodeAdded {
        node: NodeId,
        /// The peer is PFAIL from the beginning.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        suspected: bool,
        /// The peer is FAIL from the beginning.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        failed: bool,
    },
    /// A node was removed from the table (`CLUSTER FORGET`, `CLUSTER RESET`).
    NodeRemoved {
        node: NodeId,
    },
    /// A node's address changed.
    AddressUpdated {
        node: NodeId,
    },
    /// A peer's role changed in this node's view.
    PeerRole {
        node: NodeId,
        /// The master it replicates; `None` if it is a master.
        replica_of: Option<NodeId>,
    },

    // -- packets ---------------------------------------------------------------------------
    /// The node read a packet. A ping, a pong or a FAIL message is left out if its table has all of that already, unless
    /// it comes from another replica of its master while that one is suspected or FAIL.
    PacketRead {
        packet: Box<Packet>,
    },
    /// The node sent a FAIL message or a request for votes to its peers.
    PacketSent {
        packet: Box<Packet>,
    },

    // -- failure detection -----------------------------------------------------------------
    /// The node suspects a peer (PFAIL).
    PossiblyFailing {
        node: NodeId,
        /// Time since anything arrived from the peer, ms; 0 in logs that do not say it: those of real servers and of
        /// redrill 0.1.
        #[serde(default, skip_serializing_if = "is_zero")]
        silent_ms: i64,
    },
    /// The peer is reachable again, and PFAIL was removed.
    NoLongerPossiblyFailing {
        node: NodeId,
    },
    /// A master reported a peer as failing in its gossip. Only the first report is a fact; the age
    /// of the last one is in [`Fact::MarkedFailing`].
    FailureReported {
        /// The peer that is considered failing.
        node: NodeId,
        by: NodeId,
    },
    /// A master that had reported a peer considers it reachable again.
    FailureReportWithdrawn {
        node: NodeId,
        /// The master that had reported it.
        by: NodeId,
    },
    /// The node marked a peer FAIL because a quorum of masters suspects it.
    MarkedFailing {
        node: NodeId,
        /// The reports that were counted, without the node's own opinion.
        reports: Box<[FailureReport]>,
        /// Whether the node counted its own opinion.
        counted_self: bool,
        /// Number of votes needed.
        needed: u16,
    },
    /// The node marked a peer FAIL because another node's FAIL message said so.
    FailReceived {
        node: NodeId,
        /// The sender of the message.
        from: NodeId,
    },
    /// A FAIL mark was removed.
    FailCleared {
        node: NodeId,
        why: FailCleared,
    },

    // -- election --------------------------------------------------------------------------
    /// A replica will ask for votes after a delay.
    ElectionScheduled {
        /// The failed master.
        master: NodeId,
        /// Delay, ms.
        delay_ms: i64,
        /// Rank among the replicas of the same master, by offset; 0 is the best.
        rank: u16,
        /// The replica's replication offset.
        offset: u64,
        manual: bool,
    },
    /// Another replica of the same master has newer data, so this replica's election starts later.
    RankUpdated {
        rank: u16,
        /// Delay added, ms.
        added_ms: i64,
    },
    /// The rank of the replica's master among the failed masters changed, because other masters
    /// failed or came back while the replica waited.
    MasterRankUpdated {
        rank: u16,
        /// Delay added, ms; negative if it became shorter.
        added_ms: i64,
    },
    /// The replica gave up an election, so that the next one can begin at once.
    ElectionReset {
        /// The epoch of that election.
        epoch: u64,
        why: ElectionReset,
    },
    /// A replica asked for votes.
    ElectionStarted {
        /// The epoch of the election.
        epoch: u64,
        /// The failed master.
        master: NodeId,
        /// Votes needed, as this node counts the cluster.
        needed: u16,
    },
    /// A master voted.
    VoteGranted {
        /// The candidate.
        to: NodeId,
        /// The master that the candidate wants to replace.
        master: Box<NodeId>,
        /// The epoch of the election.
        epoch: u64,
    },
    /// A master refused to vote.
    VoteRefused {
        /// The candidate.
        to: NodeId,
        /// The epoch of the election.
        epoch: u64,
        why: Box<VoteRefusal>,
    },
    /// A candidate counted a vote.
    VoteReceived {
        /// The voter.
        from: NodeId,
        /// The voter's `currentEpoch`.
        voter_epoch: u64,
        /// The epoch of the election, according to the candidate.
        election_epoch: u64,
        /// Votes so far, with this one.
        votes: u16,
    },
    /// A replica becomes master in place of its old one.
    ElectionWon {
        /// The epoch of the election.
        epoch: u64,
        /// Votes counted.
        votes: u16,
        /// Number of votes needed.
        needed: u16,
        /// The replaced master.
        master: NodeId,
        how: FailoverKind,
        /// The replica's replication offset at that moment.
        offset: u64,
    },
    /// A failover cannot start or finish yet (`clusterLogCantFailover`).
    FailoverUnable {
        why: FailoverObstacle,
    },

    // -- manual failover -------------------------------------------------------------------
    /// A replica accepted `CLUSTER FAILOVER`.
    ManualFailoverAccepted {
        how: FailoverKind,
    },
    /// A master paused its clients because a replica asked for a manual failover.
    ManualFailoverRequested {
        /// The replica.
        by: NodeId,
    },
    /// The replica learned the offset that it must reach before it takes over.
    ManualFailoverOffset {
        /// The paused master's offset.
        offset: u64,
    },
    /// The replica reached that offset.
    ManualFailoverReady,
    /// The manual failover did not finish in time.
    ManualFailoverTimedOut,

    // -- epochs and slots ------------------------------------------------------------------
    /// `currentEpoch` changed.
    CurrentEpoch {
        epoch: u64,
    },
    /// The node's own config epoch changed.
    ConfigEpoch {
        epoch: u64,
        why: EpochChange,
    },
    /// A peer's config epoch changed in this node's view.
    PeerConfigEpoch {
        node: NodeId,
        epoch: u64,
    },
    /// Slots changed owner in this node's view.
    SlotsOwned {
        /// The new owner; `None` if the slots have no owner now.
        owner: Option<NodeId>,
        epoch: u64,
        slots: Box<[SlotRange]>,
        why: SlotChange,
    },
    /// A slot's migration state changed (`CLUSTER SETSLOT`).
    SlotMigration {
        slot: u16,
        state: SlotMigration,
    },
    /// An atomic slot migration made progress or ended (`CLUSTER MIGRATESLOTS`).
    MigrationJob {
        job: Box<MigrationJob>,
        state: JobState,
    },
    /// A peer claimed a slot with a stale epoch, so this node sent it an UPDATE message.
    UpdateSent {
        to: NodeId,
        /// The current owner of the slots.
        about: NodeId,
    },
    /// Deleted the keys in slots that another master took over.
    DirtySlotsDeleted {
        keys: u64,
    },
    /// A replica moved to an orphaned master, which has no other working replica.
    MigratingToOrphan {
        master: NodeId,
    },

    // -- replication -----------------------------------------------------------------------
    /// The replica lost the connection to its master.
    MasterLinkLost,
    /// The replica asked its master for a partial or full resync.
    SyncStarted {
        /// The replication id and the next byte for a partial resync; `None` for a full one.
        from: Option<(ReplicationId, u64)>,
    },
    /// A replica deletes its old data, because it has received all data of its master. Until that is done, it answers
    /// neither clients nor peers.
    DeletingOldData {
        /// Duration, µs.
        takes_us: u64,
    },
    /// A script takes long enough to be noticed. Until it ends, no client is served and no cron runs.
    ScriptBlocks,
    /// The script of [`Fact::ScriptBlocks`] has ended, or was killed.
    ScriptEnded,
    /// The node loads its keyspace, and that takes long enough to be noticed.
    LoadingStarted {
        /// Whether it loads the snapshot of its master, instead of its own files.
        from_master: bool,
        /// Duration, µs.
        takes_us: u64,
    },
    /// The node has loaded its keyspace.
    LoadingDone {
        /// Number of keys.
        keys: u64,
    },
    /// The master disconnected a replica, because it had more output for it than
    /// `client-output-buffer-limit` allows.
    ReplicaTooFarBehind {
        /// The replica's client port, as it announced it.
        port: u16,
    },
    /// The replica cannot read the snapshot of its master, which has a newer version.
    SnapshotRefused {
        error: Box<str>,
        /// Number of keys that the replica has now.
        keys: u64,
    },
    /// The replica loaded its master's snapshot and continues with the stream.
    FullResyncDone {
        /// Replication id.
        id: ReplicationId,
        /// Replication offset.
        offset: u64,
        /// Number of keys loaded.
        keys: u64,
    },
    /// The replica continues the stream where it had stopped.
    PartialResyncDone {
        /// Replication id.
        id: ReplicationId,
        /// Replication offset.
        offset: u64,
    },
    /// A replica is attached to this master.
    ReplicaAttached {
        /// The replica's client port, as it announced it.
        port: u16,
        /// Whether it needed a full resync.
        full: bool,
    },
    /// A promoted replica continues the replication history under a new id.
    ReplicationIdChanged {
        /// The new id.
        id: ReplicationId,
        /// The old id, which is valid up to `offset`.
        previous: Box<ReplicationId>,
        /// The offset at which the histories separate.
        offset: u64,
    },
    /// The node's replication offset at the end of an event loop turn in which it changed. Only older logs have it; newer
    /// ones have [`Fact::Keyspace`].
    Stream {
        /// Replication id.
        id: ReplicationId,
        /// Bytes produced (by a master) or applied (by a replica).
        offset: u64,
        /// A digest of the stream up to `offset`. It is equal on all nodes with the same history.
        digest: u64,
    },
    /// A master executed a client's write.
    Wrote {
        /// [`write_digest`] if it set a key to a string, otherwise [`command_digest`]. The client computes the
        /// same. 0: the node did it by itself, such as the deletion of an expired key.
        write: u64,
        /// The replication offset right after the write.
        offset: u64,
        /// The version of the node's data right after the write, as in [`Fact::Keyspace`]; 0 in logs that do not say it.
        #[serde(default, skip_serializing_if = "is_zero")]
        version: u64,
    },
    /// The keyspace of the node changed in another way than by one more command, or it may do so from now on.
    Keyspace {
        /// A digest of all commands that led to these data, in their order; 0 for an empty keyspace. It belongs to the
        /// keys: it travels with snapshots and files, whatever the node says about its replication offset.
        version: u64,
        why: KeyspaceChange,
    },
    /// A `WAIT` was answered.
    WaitAnswered {
        /// The replication offset that the client waited for.
        offset: u64,
        /// Number of replicas that had acknowledged it.
        replicas: u16,
    },
    /// The number of good replicas crossed the limit below which the master refuses writes
    /// (`min-replicas-to-write`).
    GoodReplicas {
        /// Replicas that are attached and acknowledge in time.
        count: u16,
        /// Whether the master accepts writes.
        enough: bool,
    },

    // -- clients ---------------------------------------------------------------------------
    /// The reasons why the node would not execute a write to its own slots have changed. It starts without any.
    Service {
        refusals: WriteRefusals,
    },
    /// The node paused its clients' writes.
    WritesPaused,
    /// The node resumed its clients' writes.
    WritesResumed,
    Flushed {
        keys: u64,
    },

    // -- disk ------------------------------------------------------------------------------
    /// The node refuses writes, because it could not write its append-only file or an RDB file
    /// (`MISCONF`).
    DiskFailed {
        /// The reply to write commands.
        error: Box<str>,
    },
    /// The node accepts writes again after [`Fact::DiskFailed`].
    DiskRecovered,
    /// The process ended itself.
    Fatal {
        error: Box<str>,
    },

    // -- trouble ---------------------------------------------------------------------------
    /// A packet from the cluster bus could not be parsed.
    BadPacket {
        error: Box<str>,
    },
    /// A client's command could not be parsed.
    BadCommand {
        error: Box<str>,
    },
    /// The node dropped a message whose sender is not a member of the cluster.
    UnknownSender {
        /// The sender's id.
        node: NodeId,
    },
}

/// Why a node has other data than before, or begins to change them itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum KeyspaceChange {
    /// It started with what its files contain.
    Loaded,
    /// It copied the data of its master.
    Copied,
    /// It continues the stream of its master where it had stopped.
    Continued,
    /// It stopped replicating, because it is a master now.
    Released,
    /// It deleted everything.
    Emptied,
    /// These were its last data before its process ended, or before it deleted them.
    Ended,
}

/// What a node that starts knows about another one.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct KnownNode {
    pub id: NodeId,
    /// The id of its master; `None` for a master.
    pub replica_of: Option<NodeId>,
    /// PFAIL.
    pub suspected: bool,
    /// FAIL.
    pub failed: bool,
}

fn is_zero<T: Default + PartialEq>(number: &T) -> bool {
    *number == T::default()
}

/// One failure report that counted for a FAIL.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct FailureReport {
    pub by: NodeId,
    pub age_ms: i64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RoleChange {
    /// The node started with this role.
    Start,
    /// It won an election, or took over by `CLUSTER FAILOVER TAKEOVER`.
    Promoted,
    /// Another master took over the last slot of the node's shard.
    SlotsTaken,
    /// Its master became a replica, so it now replicates that replica's master.
    SubReplica,
    /// It moved to an orphaned master.
    ReplicaMigration,
    /// `CLUSTER REPLICATE`.
    Operator,
    /// `CLUSTER RESET`.
    Reset,
    /// A message of a peer said that it is a master.
    Reported,
}

/// The condition that decided the cluster state.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StateReason {
    /// Every condition for `ok` is met.
    AllGood,
    /// A slot has no owner, and full coverage is required.
    SlotUnowned,
    /// A slot's owner is marked FAIL, and full coverage is required.
    SlotOwnerFailed,
    /// This node reaches fewer masters with slots than a quorum.
    Minority,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FailCleared {
    /// A replica is reachable again.
    ReplicaReachable,
    /// A master without slots is reachable again.
    MasterWithoutSlots,
    /// A master is reachable again, and no replica took over its slots within 2 x node-timeout.
    NobodyServesItsSlots,
}

/// What started a failover.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FailoverKind {
    /// Its master failed.
    Automatic,
    /// `CLUSTER FAILOVER`.
    Manual,
    /// `CLUSTER FAILOVER FORCE`.
    Force,
    /// `CLUSTER FAILOVER TAKEOVER`.
    Takeover,
}

/// Why a replica gave up an election before it expired.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "reset-by")]
pub enum ElectionReset {
    /// Another master claims an epoch that is equal or higher, so the election can no longer be
    /// won.
    Claim {
        by: NodeId,
        #[serde(rename = "claimed")]
        epoch: u64,
    },
    /// The replica now replicates another master.
    NewMaster,
    /// A manual failover begins.
    ManualFailover,
}

/// Why a master refused to vote, in the order of the checks.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "reason")]
pub enum VoteRefusal {
    /// The voter started less than 2 s ago, and may not know yet that it was replaced.
    JustStarted,
    /// The epoch of the request is older than the voter's.
    StaleEpoch {
        /// The voter's `currentEpoch`.
        current_epoch: u64,
    },
    /// The voter has already voted in this epoch.
    AlreadyVoted,
    /// The candidate is a master.
    IsMaster,
    /// The voter does not know the candidate's master.
    MasterUnknown,
    /// The candidate's master is not marked FAIL.
    MasterIsUp,
    /// The voter voted for a replica of that master less than 2 x node-timeout ago.
    VotedForThatMaster {
        /// How much longer it refuses, ms.
        wait_ms: i64,
    },
    /// The owner of a claimed slot has a higher config epoch than the request.
    StaleSlotEpoch {
        slot: u16,
        /// The config epoch of its owner.
        slot_epoch: u64,
        /// The config epoch of the request.
        request_epoch: u64,
        /// Whether the voter tells the candidate about the owner.
        #[serde(default = "yes", skip_serializing_if = "Clone::clone")]
        explained: bool,
    },
}

/// Older event logs do not say it.
const fn yes() -> bool {
    true
}

/// What a failover waits for or failed on (`CLUSTER_CANT_FAILOVER_*`).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FailoverObstacle {
    /// The replica has been disconnected from its master for too long, so its data is too old.
    DataAge,
    /// The delay before the election has not passed yet.
    WaitingDelay,
    /// The replica did not get enough votes in time.
    Expired,
    /// The replica has not got enough votes yet.
    WaitingVotes,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum EpochChange {
    /// The node started with this epoch.
    Restored,
    /// It won an election.
    Election,
    /// `CLUSTER FAILOVER TAKEOVER`.
    Takeover,
    /// Another master had the same config epoch.
    Collision,
    /// `CLUSTER BUMPEPOCH`.
    Bump,
    /// `CLUSTER SET-CONFIG-EPOCH`.
    Operator,
    /// A slot was imported.
    Import,
    /// `CLUSTER RESET HARD`.
    Reset,
    /// A message of a peer said that it has this epoch.
    Reported,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SlotChange {
    /// Read from the state file.
    Restored,
    /// A header or an UPDATE claimed them under a higher config epoch.
    Claimed,
    /// A header or an UPDATE claimed slots that had no owner, or that their owner had given up. Such a claim wins
    /// under any config epoch (`isSlotUnclaimed`).
    ClaimedFree,
    /// The node was promoted and took over its master's slots.
    Promoted,
    /// `ADDSLOTS`, `DELSLOTS`, `FLUSHSLOTS`.
    Operator,
    /// `SETSLOT NODE`.
    SetSlot,
    /// An atomic slot migration has ended.
    Migrated,
    /// The owner became a replica or was removed.
    OwnerGone,
    /// Keys were found for an unassigned slot at start.
    FoundKeys,
}

/// The migration state of a slot.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SlotMigration {
    /// The slot moves to this node.
    Migrating(NodeId),
    /// The slot is imported from this node.
    Importing(NodeId),
    /// Neither.
    Stable,
}

/// How [`Fact::Fatal`] begins if an assertion failed.
const ASSERTION_FAILED: &str = "ASSERTION FAILED: ";

/// How [`Fact::Fatal`] begins if the process got a signal because of a bug.
const SIGNAL: &str = "crashed by signal: ";

/// How [`Fact::Fatal`] begins if the process ended itself although nothing was wrong with it.
const NEEDLESS_EXIT: &str = "exited needlessly: ";

impl Fact {
    /// The process ended itself, because a condition is false that must always be true.
    #[must_use]
    pub fn assertion_failed(condition: &str) -> Self {
        let error = format!("{ASSERTION_FAILED}'{condition}' is not true").into();
        Self::Fatal { error }
    }

    /// The process got a signal such as SIGSEGV in this function.
    #[must_use]
    pub fn crashed_in(function: &str) -> Self {
        let error = format!("{SIGNAL}{function}").into();
        Self::Fatal { error }
    }

    /// The process ended itself in this function, although it could have continued.
    #[must_use]
    pub fn exited_in(function: &str) -> Self {
        let error = format!("{NEEDLESS_EXIT}{function}").into();
        Self::Fatal { error }
    }

    /// The bug in the server that ended the process, if this fact says so.
    #[must_use]
    pub fn crash(&self) -> Option<String> {
        let Self::Fatal { error } = self else {
            return None;
        };
        let assertion = error.strip_prefix(ASSERTION_FAILED);
        let assertion = assertion.map(|it| format!("assertion {it}"));
        let exit = error.strip_prefix(NEEDLESS_EXIT);
        let known = assertion.or_else(|| exit.map(|function| format!("exit in {function}")));
        known.or_else(|| Some(format!("signal in {}", error.strip_prefix(SIGNAL)?)))
    }
}

/// The digest that identifies a client's write in the event log, computed from key and value.
#[must_use]
#[inline]
pub fn write_digest(key: &[u8], value: &[u8]) -> u64 {
    write_digest_of(key_digest(key), value)
}

/// [`write_digest`] of a key whose [`key_digest`] is known.
#[must_use]
#[inline]
pub fn write_digest_of(key_digest: u64, value: &[u8]) -> u64 {
    xxhash_rust::xxh3::xxh3_64_with_seed(value, key_digest)
}

/// The digest that identifies a client's write in the event log if it did not just set a key to a string.
#[must_use]
pub fn command_digest<W: AsRef<[u8]>>(words: &[W]) -> u64 {
    let add = |digest, word: &W| xxhash_rust::xxh3::xxh3_64_with_seed(word.as_ref(), digest);
    words.iter().fold(words.len() as u64, add)
}

/// The digest that identifies a key in the event log.
#[must_use]
pub fn key_digest(key: &[u8]) -> u64 {
    xxhash_rust::xxh3::xxh3_64(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fact_with_its_node_and_time_fits_into_a_cache_line() {
        assert!(size_of::<Fact>() <= 48, "{}", size_of::<Fact>());
    }
}
