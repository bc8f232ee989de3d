//! Automatic failover: when a replica asks for votes, and which master votes for it.
//!
//! A replica whose master is FAIL waits for a short random time, longer if a sibling has newer
//! data. Then it starts an epoch and asks all masters for their vote. Each master votes at most
//! once in an epoch. With the votes of a majority of all masters, the replica takes over.

use crate::bug::Bug;
use crate::data_plane::DataPlane;
use crate::fact::{
    ElectionReset, EpochChange, Fact, FailoverKind, FailoverObstacle, RoleChange, VoteRefusal,
};
use crate::gossip::Audience;
use crate::identity::NodeFlags;
use crate::ids::{MYSELF, PeerIndex};
use crate::message::{Body, Header, MessageFlags};
use crate::protocol::Cluster;
use crate::quirk::Quirk;
use crate::state::Todo;
use crate::time::WallMillis;

/// Fixed part of the delay before a replica asks for votes, ms. The FAIL message needs time to
/// reach the voters, which refuse a vote as long as they consider the master up.
const DELAY_FIXED_MS: i64 = 500;

/// Bound of the random part of the delay, ms. Two replicas that ask at once split the votes.
const DELAY_RANDOM_MS: u32 = 500;

/// Delay for each sibling that has newer data, ms.
const DELAY_PER_RANK_MS: i64 = 1000;

/// Delay for each failed master whose replicas ask first, ms (from Valkey 8.1).
const DELAY_PER_MASTER_MS: i64 = 500;

/// Delay of a replica with offset 0, ms (from Valkey 9.0).
const DELAY_WITHOUT_OFFSET_MS: i64 = 500;

/// From Valkey 9.0 on, the fixed delay is the node-timeout divided by this, if that is less.
const TIMEOUT_PER_DELAY: i64 = 30;

/// An election expires after two node-timeouts, but not before this, ms.
const TIMEOUT_MIN_MS: i64 = 2000;

/// The same reason for not failing over is logged once in this time, s
/// (`CLUSTER_CANT_FAILOVER_RELOG_PERIOD`).
const RELOG_S: i64 = 10;

/// A replica logs no such reason until its master is FAIL for the node-timeout plus this, ms.
const QUIET_MS: i64 = 5000;

/// A master votes for the replicas of one master at most once in this many node-timeouts.
const VOTE_AGAIN_TIMEOUTS: i64 = 2;

/// The delays of an election, ms.
#[derive(Clone, Copy)]
struct Delays {
    fixed_ms: i64,
    random_below_ms: u32,
    per_rank_ms: i64,
    per_master_ms: i64,
    /// For a replica with offset 0: it may be new, and not know the others yet.
    without_offset_ms: i64,
}

impl Delays {
    fn of(cluster: &Cluster) -> Self {
        if !cluster.has_quirk(Quirk::DelayScalesWithTimeout) {
            return Self {
                fixed_ms: DELAY_FIXED_MS,
                random_below_ms: DELAY_RANDOM_MS,
                per_rank_ms: DELAY_PER_RANK_MS,
                per_master_ms: DELAY_PER_MASTER_MS,
                without_offset_ms: 0,
            };
        }
        let share_ms = cluster.settings.node_timeout_ms / TIMEOUT_PER_DELAY;
        let fixed_ms = share_ms.min(DELAY_FIXED_MS);
        Self {
            fixed_ms,
            random_below_ms: u32::try_from(fixed_ms).unwrap_or(0),
            per_rank_ms: 2 * fixed_ms,
            per_master_ms: fixed_ms,
            without_offset_ms: DELAY_WITHOUT_OFFSET_MS,
        }
    }
}

impl Cluster {
    /// Gives up an election, so that the next one can start without waiting for the retry time.
    pub(crate) fn reset_election(&mut self, data: &mut impl DataPlane, why: ElectionReset) {
        if self.election.at == WallMillis(0) {
            return;
        }
        self.election.at = WallMillis(0);
        let epoch = self.election.epoch;
        data.note(Fact::ElectionReset { epoch, why });
    }

    /// Another master announced a config epoch. If it is not lower than the epoch of this node's
    /// election, the election is lost, and Valkey 8.1 starts the next one at once
    /// (`clusterProcessPacket`).
    pub(crate) fn reset_election_on_claim(
        &mut self,
        data: &mut impl DataPlane,
        by: PeerIndex,
        epoch: u64,
    ) {
        let asked = self.election.sent && self.election.at != WallMillis(0);
        if self.has_quirk(Quirk::ClaimResetsElection) && asked && epoch >= self.election.epoch {
            let by = self.nodes[by].id;
            self.reset_election(data, ElectionReset::Claim { by, epoch });
            self.todo |= Todo::HANDLE_FAILOVER;
        }
    }

    /// Takes the next step of a failover, if it is time: schedule the election, request votes, or
    /// win (`clusterHandleSlaveFailover`). Called by every cron, and at the end of a turn that
    /// changed something about it.
    pub(crate) fn handle_replica_failover(&mut self, data: &mut impl DataPlane) {
        self.todo.remove(Todo::HANDLE_FAILOVER);
        let manual = self.manual_failover.can_start();
        let Some(master) = self.master_to_replace(manual) else {
            self.election.obstacle = None;
            return;
        };
        if !manual && !self.data_is_recent_enough(data) {
            self.log_cannot_failover(data, FailoverObstacle::DataAge);
            return;
        }
        let now = self.now;
        let timeout_ms = (self.settings.node_timeout_ms * 2).max(TIMEOUT_MIN_MS);
        if now.since_ms(self.election.at) > timeout_ms * 2 {
            self.schedule_election(data, master);
            if !self.election.is_certain {
                return;
            }
        }
        let age_ms = now.since_ms(self.election.at);
        if !self.election.sent && !self.manual_failover.is_running() {
            self.update_ranks(data, master);
            if now < self.election.at {
                self.skip_delay_if_best(data, master);
            }
        }
        if now < self.election.at {
            self.log_cannot_failover(data, FailoverObstacle::WaitingDelay);
        } else if age_ms > timeout_ms {
            self.log_cannot_failover(data, FailoverObstacle::Expired);
        } else if !self.election.sent {
            self.request_votes(data, master);
        } else if self.election.votes >= self.votes_needed() {
            self.win_election(data, master);
        } else {
            self.log_cannot_failover(data, FailoverObstacle::WaitingVotes);
        }
    }

    /// Counts a vote, if it comes from a master with slots and belongs to this election.
    pub(crate) fn count_vote(
        &mut self,
        data: &mut impl DataPlane,
        voter: PeerIndex,
        voter_epoch: u64,
    ) {
        let is_asking = self.election.sent && self.election.at != WallMillis(0);
        let is_late = !is_asking && !self.has_bug(Bug::CountsLateVotes);
        let is_other = voter_epoch != self.election.epoch && self.has_bug(Bug::VoteNeedsSameEpoch);
        if !self.nodes[voter].votes() || voter_epoch < self.election.epoch || is_late || is_other {
            return;
        }
        self.election.votes += 1;
        let from = self.nodes[voter].id;
        let (election_epoch, votes) = (self.election.epoch, self.election.votes);
        data.note(Fact::VoteReceived {
            from,
            voter_epoch,
            election_epoch,
            votes,
        });
        self.todo |= Todo::HANDLE_FAILOVER;
    }

    /// A replica asks for this master's vote (`clusterSendFailoverAuthIfNeeded`). The vote is in
    /// the state file before it leaves: after a restart, this node must not vote again in the same
    /// epoch.
    pub(crate) fn process_vote_request(
        &mut self,
        data: &mut impl DataPlane,
        candidate: PeerIndex,
        request: &Header,
    ) {
        if !self.nodes.myself().votes() {
            return;
        }
        let to = self.nodes[candidate].id;
        match self.check_vote_request(candidate, request) {
            Err(mut why) => {
                if let VoteRefusal::StaleSlotEpoch {
                    slot, explained, ..
                } = &mut why
                    && self.has_quirk(Quirk::RefusalSendsUpdate)
                    && let Some(owner) = self.nodes.owner(*slot)
                {
                    *explained = true;
                    self.send_update(data, candidate, owner);
                }
                data.note(Fact::VoteRefused {
                    to,
                    epoch: request.current_epoch,
                    why: Box::new(why),
                });
            }
            Ok(master) => {
                self.last_vote_epoch = self.current_epoch;
                let now = self.now;
                self.nodes[master].voted_time = now;
                self.save_config(true);
                self.send_to(data, candidate, Body::FailoverAuthAck);
                let (master, epoch) = (self.nodes[master].id, self.current_epoch);
                data.note(Fact::VoteGranted {
                    to,
                    master: Box::new(master),
                    epoch,
                });
            }
        }
    }

    /// Decides about a vote, with the checks in upstream's order. Returns the master that the
    /// candidate wants to replace.
    fn check_vote_request(
        &self,
        candidate: PeerIndex,
        request: &Header,
    ) -> Result<PeerIndex, VoteRefusal> {
        if !self.health.is_settled && self.has_quirk(Quirk::StartedMasterDoesNotVote) {
            return Err(VoteRefusal::JustStarted);
        }
        let current_epoch = self.current_epoch;
        if request.current_epoch < current_epoch {
            return Err(VoteRefusal::StaleEpoch { current_epoch });
        }
        if self.last_vote_epoch == current_epoch && !self.has_bug(Bug::VotesTwice) {
            return Err(VoteRefusal::AlreadyVoted);
        }
        if self.nodes[candidate].is_master() {
            return Err(VoteRefusal::IsMaster);
        }
        let master = self.nodes[candidate]
            .replica_of
            .ok_or(VoteRefusal::MasterUnknown)?;
        if !self.nodes[master].is_failed()
            && !request.message_flags.contains(MessageFlags::FORCEACK)
        {
            return Err(VoteRefusal::MasterIsUp);
        }
        let guard_ms = self.settings.node_timeout_ms * VOTE_AGAIN_TIMEOUTS;
        let since_ms = self.now.since_ms(self.nodes[master].voted_time);
        let guarded = !self.has_quirk(Quirk::NoVoteGuard);
        if guarded && since_ms < guard_ms && !self.has_bug(Bug::VotesTwice) {
            return Err(VoteRefusal::VotedForThatMaster {
                wait_ms: guard_ms - since_ms,
            });
        }
        if self.has_bug(Bug::NoSlotEpochCheck) {
            return Ok(master);
        }
        for slot in request.slots.iter() {
            let Some(owner) = self
                .nodes
                .owner(slot)
                .filter(|_| !self.nodes.is_unclaimed(slot))
            else {
                continue;
            };
            let slot_epoch = self.nodes[owner].config_epoch;
            if slot_epoch > request.config_epoch {
                return Err(VoteRefusal::StaleSlotEpoch {
                    slot,
                    slot_epoch,
                    request_epoch: request.config_epoch,
                    explained: false,
                });
            }
        }
        Ok(master)
    }

    /// The master that this replica may replace now, if any.
    fn master_to_replace(&self, manual: bool) -> Option<PeerIndex> {
        let myself = self.nodes.myself();
        let master = myself.replica_of.filter(|_| !myself.is_master())?;
        let called_for = self.nodes[master].is_failed() || manual;
        let allowed = !self.settings.replica_no_failover || manual;
        let serves = !self.nodes[master].slots.is_empty();
        let possible = (serves || self.has_quirk(Quirk::EmptyShardFailsOver))
            && !self.has_bug(Bug::NeverElects);
        (called_for && allowed && possible).then_some(master)
    }

    /// Whether this replica heard from its master recently enough
    /// (`cluster-replica-validity-factor`). In whole seconds, as upstream.
    fn data_is_recent_enough(&self, data: &impl DataPlane) -> bool {
        let config = &self.settings;
        let timeout_ms = config.node_timeout_ms;
        let age_s = data.data_age_s();
        let heard_s = self.unix_s().saturating_sub(age_s);
        let has_none = self
            .election
            .moved_s
            .is_some_and(|moved_s| heard_s <= moved_s);
        if has_none && !self.has_bug(Bug::StandsWithoutData) {
            return false;
        }
        let mut age_ms = age_s.saturating_mul(1000);
        if !self.has_bug(Bug::TrustsLateData) {
            let own = data.applied_offset();
            age_ms = age_ms.max(self.freshness.age_ms(own, self.now));
        }
        if age_ms > timeout_ms {
            age_ms -= timeout_ms;
        }
        let factor = config.replica_validity_factor;
        factor == 0 || age_ms <= config.repl_ping_replica_period_s * 1000 + timeout_ms * factor
    }

    fn schedule_election(&mut self, data: &mut impl DataPlane, master: PeerIndex) {
        let now = self.now;
        let rank = self.replica_rank(data, master);
        let master_rank = self.failed_master_rank();
        let delays = Delays::of(self);
        let random_ms = i64::from(self.random.elections.below(delays.random_below_ms));
        let manual = self.manual_failover.is_running();
        let offset = self.replication_offset(data);
        let election = &mut self.election;
        election.votes = 0;
        election.sent = false;
        election.is_certain = false;
        if manual {
            election.at = now;
            election.rank = 0;
            election.master_rank = 0;
            self.todo |= Todo::HANDLE_FAILOVER;
        } else {
            let for_ranks_ms = i64::from(rank) * delays.per_rank_ms
                + i64::from(master_rank) * delays.per_master_ms;
            let for_offset_ms = if offset == 0 {
                delays.without_offset_ms
            } else {
                0
            };
            election.at = now.plus_ms(delays.fixed_ms + random_ms + for_ranks_ms + for_offset_ms);
            election.rank = rank;
            election.master_rank = master_rank;
            self.skip_delay_if_best(data, master);
        }
        let (delay_ms, rank) = (self.election.at.since_ms(now), self.election.rank);
        let master = self.nodes[master].id;
        data.note(Fact::ElectionScheduled {
            master,
            delay_ms,
            rank,
            offset,
            manual,
        });
        // The siblings need this replica's offset to compute their own rank.
        self.broadcast_pong(data, Audience::LocalReplicas);
    }

    /// Adjusts the delay while it runs: a sibling may announce a newer offset, and other masters
    /// may fail or recover.
    fn update_ranks(&mut self, data: &mut impl DataPlane, master: PeerIndex) {
        let delays = Delays::of(self);
        let (rank, before) = (self.replica_rank(data, master), self.election.rank);
        if rank > before || rank < before && self.has_quirk(Quirk::RankMayImprove) {
            let added_ms = (i64::from(rank) - i64::from(before)) * delays.per_rank_ms;
            self.election.at = self.election.at.plus_ms(added_ms);
            self.election.rank = rank;
            data.note(Fact::RankUpdated { rank, added_ms });
        }
        let (rank, before) = (self.failed_master_rank(), self.election.master_rank);
        if rank != before {
            let added_ms = (i64::from(rank) - i64::from(before)) * delays.per_master_ms;
            self.election.at = self.election.at.plus_ms(added_ms);
            self.election.master_rank = rank;
            data.note(Fact::MasterRankUpdated { rank, added_ms });
        }
    }

    fn skip_delay_if_best(&mut self, data: &impl DataPlane, master: PeerIndex) {
        if self.is_certainly_best(data, master) {
            self.election.at = self.now;
            self.election.is_certain = true;
        }
    }

    /// Whether no other replica can have newer data, so that a delay would be useless (from Valkey 9.1).
    /// The replicas exchange their offsets when they learn that their master failed.
    fn is_certainly_best(&self, data: &impl DataPlane, master: PeerIndex) -> bool {
        let siblings = self.nodes[master].replicas.iter();
        let mut siblings = siblings.filter(|&&index| index != MYSELF);
        self.has_quirk(Quirk::BestReplicaDoesNotWait)
            && !self.manual_failover.is_running()
            && self.election.rank == 0
            && self.election.master_rank == 0
            && self.replication_offset(data) != 0
            && self.my_master_failed()
            && siblings.all(|&index| {
                let flags = self.nodes[index].flags;
                flags.contains(NodeFlags::MY_MASTER_FAILED)
            })
    }

    /// The flag that tells the siblings that this node knows of the failure. Valkey 9.1 never clears it (valkey#4533), so
    /// in the next failover of the shard they do not wait for its offset.
    pub(crate) const fn my_master_failed(&self) -> bool {
        self.saw_master_fail
    }

    /// Number of failed masters whose replicas ask first: those with a smaller shard id. Masters
    /// that failed too long ago do not count, because their replicas may not ask any more
    /// (`clusterGetFailedPrimaryRank`).
    fn failed_master_rank(&self) -> u16 {
        if !self.has_quirk(Quirk::FailedMasterRank) {
            return 0;
        }
        let config = &self.settings;
        let (factor, mine) = (config.replica_validity_factor, self.nodes.myself().shard_id);
        let limit_ms = config.node_timeout_ms * factor;
        let now = self.now;
        let first = self.nodes.peers().filter(|(_, peer)| {
            let too_long = factor != 0 && now.since_ms(peer.fail_time) > limit_ms;
            peer.is_failed()
                && peer.votes()
                && !peer.replicas.is_empty()
                && !too_long
                && peer.shard_id < mine
        });
        first.count() as u16
    }

    /// Number of siblings that have newer data and may fail over too (`clusterGetSlaveRank`).
    fn replica_rank(&self, data: &impl DataPlane, master: PeerIndex) -> u16 {
        let mine = self.replication_offset(data);
        let my_id = self.nodes.myself().id;
        let by_id = self.has_quirk(Quirk::RankTieByNodeId);
        let siblings = self.nodes[master]
            .replicas
            .iter()
            .filter(|&&index| index != MYSELF);
        siblings
            .filter(|&&index| {
                let sibling = &self.nodes[index];
                let better =
                    sibling.offset > mine || by_id && sibling.offset == mine && sibling.id < my_id;
                !sibling.flags.contains(NodeFlags::NOFAILOVER) && better
            })
            .count() as u16
    }

    fn request_votes(&mut self, data: &mut impl DataPlane, master: PeerIndex) {
        self.current_epoch += 1;
        let epoch = self.current_epoch;
        self.election.epoch = epoch;
        self.election.sent = true;
        let master = self.nodes[master].id;
        data.note(Fact::ElectionStarted {
            epoch,
            master,
            needed: self.quorum(),
        });
        // A request without a delay can arrive before the FAIL message, so it has the flag too.
        let forced = self.manual_failover.is_running() || self.election.is_certain;
        let flags = if forced {
            MessageFlags::FORCEACK
        } else {
            MessageFlags::empty()
        };
        self.broadcast(data, flags, Body::FailoverAuthRequest);
        self.update_state_later();
        self.save_config(true);
    }

    fn votes_needed(&self) -> u16 {
        let quorum = self.quorum();
        if self.has_bug(Bug::WinsShortOfQuorum) {
            quorum.saturating_sub(1)
        } else {
            quorum
        }
    }

    fn win_election(&mut self, data: &mut impl DataPlane, master: PeerIndex) {
        let epoch = self.election.epoch;
        if self.nodes.myself().config_epoch < epoch {
            self.set_own_epoch(data, epoch, EpochChange::Election);
        }
        let how = self.manual_failover.kind.unwrap_or(FailoverKind::Automatic);
        let votes = self.election.votes;
        self.replace_my_master(data, master, how, epoch, votes);
    }

    /// Makes this replica the master of its master's slots (`clusterFailoverReplaceYourMaster`).
    pub(crate) fn replace_my_master(
        &mut self,
        data: &mut impl DataPlane,
        master: PeerIndex,
        how: FailoverKind,
        epoch: u64,
        votes: u16,
    ) {
        let offset = self.replication_offset(data);
        let (id, needed) = (self.nodes[master].id, self.quorum());
        data.note(Fact::ElectionWon {
            epoch,
            votes,
            needed,
            master: id,
            how,
            offset,
        });
        self.set_node_as_master(data, MYSELF);
        data.stop_replicating();
        if self.has_bug(Bug::PromotedEmpty) {
            data.delete_all_keys();
        }
        data.note(Fact::Role {
            replica_of: None,
            why: RoleChange::Promoted,
        });
        self.take_over_slots(data, master);
        if self.has_quirk(Quirk::PromotedDeletesForeignKeys) {
            self.delete_foreign_keys(data);
        }
        self.update_state(data);
        self.save_config(true);
        if self.has_quirk(Quirk::AnnouncesChanges) {
            self.announce_change();
        } else {
            if !self.has_bug(Bug::PausedAfterPromotion) {
                self.reset_manual_failover(data);
            }
            self.broadcast_pong(data, Audience::Everyone);
        }
        self.reset_manual_failover(data);
    }

    /// Records why a failover does not happen, but not at every cron (`clusterLogCantFailover`).
    fn log_cannot_failover(&mut self, data: &mut impl DataPlane, why: FailoverObstacle) {
        let now_s = self.unix_s();
        let election = &mut self.election;
        if election.obstacle == Some(why) && now_s - election.obstacle_logged_s < RELOG_S {
            return;
        }
        election.obstacle = Some(why);
        let quiet_ms = self.settings.node_timeout_ms + QUIET_MS;
        let master = self
            .nodes
            .myself()
            .replica_of
            .map(|master| &self.nodes[master]);
        if master.is_some_and(|master| {
            master.is_failed() && self.now.since_ms(master.fail_time) < quiet_ms
        }) {
            return;
        }
        self.election.obstacle_logged_s = now_s;
        data.note(Fact::FailoverUnable { why });
    }
}
