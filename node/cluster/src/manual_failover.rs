//! `CLUSTER FAILOVER`: an operator makes a replica the master, without losing a write.
//!
//! The replica tells its master, which pauses writes and announces its replication offset. Once the
//! replica has applied everything up to there, it asks for votes. FORCE skips the master, for one
//! that is down. TAKEOVER also skips the vote, for a cluster without a majority.

use crate::bug::Bug;
use crate::data_plane::DataPlane;
use crate::fact::{ElectionReset, EpochChange, Fact, FailoverKind};
use crate::gossip::PingKind;
use crate::ids::{LinkId, MYSELF, PeerIndex};
use crate::message::Body;
use crate::protocol::Cluster;
use crate::quirk::Quirk;
use crate::state::{ManualFailover, Todo};

/// The master pauses writes for this many times the timeout at most (`CLUSTER_MF_PAUSE_MULT`).
const PAUSE_TIMEOUTS: i64 = 2;

impl Cluster {
    /// `CLUSTER FAILOVER`, on a replica, after the checks.
    pub fn start_manual_failover(&mut self, data: &mut impl DataPlane, kind: FailoverKind) {
        let Some(master) = self.nodes.myself().replica_of else {
            return;
        };
        self.reset_manual_failover(data);
        let ends = self.now.plus_ms(self.settings.manual_failover_timeout_ms);
        self.manual_failover.ends = Some(ends);
        self.manual_failover.kind = Some(kind);
        data.note(Fact::ManualFailoverAccepted { how: kind });
        match kind {
            FailoverKind::Takeover => {
                self.bump_epoch(data, EpochChange::Takeover);
                let epoch = self.nodes.myself().config_epoch;
                self.replace_my_master(data, master, kind, epoch, 0);
            }
            FailoverKind::Force => self.allow_manual_failover(data),
            FailoverKind::Manual | FailoverKind::Automatic => {
                self.send_to(data, master, Body::ManualFailoverStart);
            }
        }
    }

    /// A replica wants to replace this master: pauses writes until the replica has caught up.
    pub(crate) fn process_manual_failover_start(
        &mut self,
        data: &mut impl DataPlane,
        replica: PeerIndex,
        link: LinkId,
    ) {
        if self.nodes[replica].replica_of != Some(MYSELF) {
            return;
        }
        self.reset_manual_failover(data);
        let (now, timeout_ms) = (self.now, self.settings.manual_failover_timeout_ms);
        self.manual_failover.ends = Some(now.plus_ms(timeout_ms));
        self.manual_failover.replica = Some(replica);
        self.manual_failover.has_paused = true;
        data.pause_writes(now.plus_ms(timeout_ms * PAUSE_TIMEOUTS));
        let by = self.nodes[replica].id;
        data.note(Fact::ManualFailoverRequested { by });
        // The ping carries the offset that the replica has to reach.
        self.send_ping(data, link, PingKind::Ping);
    }

    /// A master that paused writes announced its offset.
    pub(crate) fn note_paused_master_offset(
        &mut self,
        data: &mut impl DataPlane,
        sender: PeerIndex,
        offset: u64,
    ) {
        let myself = self.nodes.myself();
        let waits =
            self.manual_failover.is_running() && self.manual_failover.master_offset.is_none();
        if !(waits && myself.is_replica() && myself.replica_of == Some(sender)) {
            return;
        }
        self.manual_failover.master_offset = Some(offset);
        data.note(Fact::ManualFailoverOffset { offset });
        self.compare_offsets_soon();
    }

    /// Lets the election start once this replica has caught up with its paused master
    /// (`clusterHandleManualFailover`).
    pub(crate) fn handle_manual_failover(&mut self, data: &mut impl DataPlane) {
        if !self.manual_failover.is_running() || self.manual_failover.can_start {
            return;
        }
        let Some(master_offset) = self.manual_failover.master_offset else {
            return;
        };
        // Before a replica has copied any data, its offset is 0. That of a master without writes is 0 too.
        let has_data = self.has_bug(Bug::TakesOverBeforeSync) || data.is_in_sync();
        if has_data && master_offset == self.replication_offset(data) {
            self.allow_manual_failover(data);
            data.note(Fact::ManualFailoverReady);
            self.todo |= Todo::HANDLE_FAILOVER;
        } else {
            self.compare_offsets_soon();
        }
    }

    /// Compares the offsets at the end of this turn. With the bug, only the next cron does (before redis#7948).
    fn compare_offsets_soon(&mut self) {
        if !self.has_bug(Bug::PingsWhilePaused) {
            self.todo |= Todo::HANDLE_MANUAL_FAILOVER;
        }
    }

    /// Allows this replica to ask for votes although its master is up (`manualFailoverCanStart`).
    fn allow_manual_failover(&mut self, data: &mut impl DataPlane) {
        self.manual_failover.can_start = true;
        if self.has_quirk(Quirk::ManualFailoverResetsElection) {
            self.reset_election(data, ElectionReset::ManualFailover);
        }
    }

    /// Gives up a manual failover that took too long (`manualFailoverCheckTimeout`).
    pub(crate) fn check_manual_failover_timeout(&mut self, data: &mut impl DataPlane) {
        if self
            .manual_failover
            .ends
            .is_some_and(|ends| ends < self.now)
        {
            data.note(Fact::ManualFailoverTimedOut);
            self.reset_manual_failover(data);
        }
    }

    /// Ends a manual failover, on either side. A paused master accepts writes again
    /// (`resetManualFailover`).
    pub(crate) fn reset_manual_failover(&mut self, data: &mut impl DataPlane) {
        if self.manual_failover.has_paused && self.has_quirk(Quirk::UnpausesAfterFailover) {
            data.resume_writes();
        }
        self.manual_failover = ManualFailover::default();
    }
}
