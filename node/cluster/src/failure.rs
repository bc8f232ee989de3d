//! Failure detection: from silence to PFAIL, from PFAIL to FAIL, and back.
//!
//! A node that gets no answer for longer than the node-timeout suspects the peer (PFAIL) and says
//! so in its pings. When a majority of the masters suspects the same peer, the first node that notices
//! marks it FAIL and tells everybody at once. Only then may a replica ask for votes.

use crate::bug::Bug;
use crate::data_plane::DataPlane;
use crate::fact::{Fact, FailCleared, FailureReport};
use crate::identity::NodeFlags;
use crate::ids::{MYSELF, NodeId, PeerIndex};
use crate::message::{Body, MessageFlags};
use crate::protocol::Cluster;
use crate::quirk::Quirk;
use crate::state::Todo;
use crate::table::Report;
use crate::time::WallMillis;

/// A failure report expires after this many node-timeouts (`CLUSTER_FAIL_REPORT_VALIDITY_MULT`).
const REPORT_VALIDITY_TIMEOUTS: i64 = 2;

/// A reachable master that still owns its slots loses its FAIL after this many node-timeouts: by
/// then, a replica would have replaced it (`CLUSTER_FAIL_UNDO_TIME_MULT`).
const UNDO_TIMEOUTS: i64 = 2;

impl Cluster {
    /// Marks a peer PFAIL if it owes a pong, and sent nothing else either, for longer than the
    /// node-timeout. Returns whether it became PFAIL by this.
    pub(crate) fn suspect_if_silent(
        &mut self,
        data: &mut impl DataPlane,
        index: PeerIndex,
        ping_delay_ms: i64,
        data_delay_ms: i64,
    ) -> bool {
        let silent_ms = match self.has_bug(Bug::IgnoresReceivedData) {
            true => ping_delay_ms,
            false => ping_delay_ms.min(data_delay_ms),
        };
        if silent_ms <= self.settings.node_timeout_ms {
            return false;
        }
        let peer = &self.nodes[index];
        if peer.flags.intersects(NodeFlags::DOWN) {
            return false;
        }
        let id = peer.id;
        let has_sent_data = peer.data_received != WallMillis(0);
        self.nodes.add_flags(index, NodeFlags::PFAIL);
        self.nodes.suspects.insert(index);
        self.nodes.topology += 1;
        data.note(Fact::PossiblyFailing {
            node: id,
            silent_ms: if has_sent_data {
                data_delay_ms
            } else {
                ping_delay_ms
            },
        });
        let is_alone = self.size == 1 && self.has_quirk(Quirk::SoleMasterMarksFail);
        let marks = is_alone || self.has_quirk(Quirk::SuspicionMarksFail);
        if marks && self.nodes.myself().votes() {
            self.mark_as_failing_if_needed(data, index);
        }
        true
    }

    /// Whether a node's opinion about others counts. From Valkey 8.0 on, only that of masters with
    /// slots does (valkey#634).
    pub(crate) fn may_report_failures(&self, index: PeerIndex) -> bool {
        let peer = &self.nodes[index];
        peer.is_master() && (peer.votes() || !self.has_quirk(Quirk::OnlyVotersMarkFail))
    }

    /// Adds the report of a master that considers a peer PFAIL or FAIL, or renews it
    /// (`clusterNodeAddFailureReport`).
    pub(crate) fn add_failure_report(
        &mut self,
        data: &mut impl DataPlane,
        index: PeerIndex,
        by: PeerIndex,
    ) {
        if self.nodes[index].is_failed() && self.has_quirk(Quirk::FailedNeedNoReports) {
            return;
        }
        let now = match self.has_quirk(Quirk::ReportsRoundUp) {
            true => WallMillis((self.unix_s() + 1) * 1000),
            false => self.now,
        };
        let reports = self.nodes.reports.entry(index).or_default();
        if let Some(report) = reports.iter_mut().find(|report| report.by == by) {
            report.at = now;
            return;
        }
        reports.push(Report { by, at: now });
        let (id, by) = (self.nodes[index].id, self.nodes[by].id);
        data.note(Fact::FailureReported { node: id, by });
    }

    /// Removes the report of a master that considers a peer healthy again
    /// (`clusterNodeDelFailureReport`).
    pub(crate) fn remove_failure_report(
        &mut self,
        data: &mut impl DataPlane,
        index: PeerIndex,
        by: PeerIndex,
    ) {
        let Some(reports) = self.nodes.reports.get_mut(&index) else {
            return;
        };
        let Some(at) = reports.iter().position(|report| report.by == by) else {
            return;
        };
        reports.remove(at);
        self.expire_failure_reports(index);
        let (id, by) = (self.nodes[index].id, self.nodes[by].id);
        data.note(Fact::FailureReportWithdrawn { node: id, by });
    }

    /// Number of failure reports about a peer that have not expired
    /// (`clusterNodeFailureReportsCount`).
    pub fn count_failure_reports(&mut self, index: PeerIndex) -> usize {
        self.expire_failure_reports(index);
        self.nodes.reports.get(&index).map_or(0, Vec::len)
    }

    fn expire_failure_reports(&mut self, index: PeerIndex) {
        let Some(mut reports) = self.nodes.reports.remove(&index) else {
            return;
        };
        let expire = !self.has_bug(Bug::ReportsNeverExpire);
        let only_voters = self.has_quirk(Quirk::DemotedReportsEnd);
        let validity_ms = self.settings.node_timeout_ms * REPORT_VALIDITY_TIMEOUTS;
        reports.retain(|report| {
            let is_recent = !expire || self.now.since_ms(report.at) <= validity_ms;
            is_recent && (!only_voters || self.nodes[report.by].votes())
        });
        if !reports.is_empty() {
            self.nodes.reports.insert(index, reports);
        }
    }

    /// Marks a suspected peer FAIL and broadcasts that, if a quorum of masters suspects it
    /// (`markNodeAsFailingIfNeeded`).
    pub(crate) fn mark_as_failing_if_needed(
        &mut self,
        data: &mut impl DataPlane,
        index: PeerIndex,
    ) {
        let peer = &self.nodes[index];
        if !peer.is_timed_out() || peer.is_failed() {
            return;
        }
        let counted_self = self.may_report_failures(MYSELF);
        let agreeing = self.count_failure_reports(index) as u16 + u16::from(counted_self);
        let needed = self.quorum();
        let enough = if self.has_bug(Bug::FailsShortOfQuorum) {
            needed - 1
        } else {
            needed
        };
        if agreeing < enough {
            return;
        }
        let now = self.now;
        let known = self.nodes.reports.get(&index);
        let reports = known
            .into_iter()
            .flatten()
            .map(|report| FailureReport {
                by: self.nodes[report.by].id,
                age_ms: now.since_ms(report.at).max(0),
            })
            .collect();
        self.mark_as_failing(data, index, reports, counted_self, needed);
    }

    /// Marks a peer FAIL without a quorum: another node has its address, so no node can reach it.
    pub(crate) fn mark_as_gone(&mut self, data: &mut impl DataPlane, index: PeerIndex) {
        if !self.nodes[index].is_failed() {
            self.mark_as_failing(data, index, Box::default(), true, 0);
        }
    }

    /// Marks a peer FAIL and tells everybody.
    fn mark_as_failing(
        &mut self,
        data: &mut impl DataPlane,
        index: PeerIndex,
        reports: Box<[FailureReport]>,
        counted_self: bool,
        needed: u16,
    ) {
        self.set_failed(index);
        let id = self.nodes[index].id;
        data.note(Fact::MarkedFailing {
            node: id,
            reports,
            counted_self,
            needed,
        });
        self.broadcast(data, MessageFlags::empty(), Body::Fail(id));
    }

    /// A FAIL message arrived. The sender had a quorum, so this node marks the peer FAIL without
    /// one.
    pub(crate) fn process_fail(
        &mut self,
        data: &mut impl DataPlane,
        from: PeerIndex,
        about: NodeId,
    ) {
        let Some(index) = self.nodes.find(about) else {
            return;
        };
        if self.nodes[index]
            .flags
            .intersects(NodeFlags::FAIL | NodeFlags::MYSELF)
        {
            return;
        }
        self.set_failed(index);
        let from = self.nodes[from].id;
        data.note(Fact::FailReceived { node: about, from });
    }

    fn set_failed(&mut self, index: PeerIndex) {
        let now = self.now;
        self.nodes
            .replace_flags(index, NodeFlags::PFAIL, NodeFlags::FAIL);
        self.nodes[index].fail_time = now;
        self.nodes.suspects.remove(&index);
        self.nodes.topology += 1;
        let is_my_master = self.nodes.myself().replica_of == Some(index);
        self.saw_master_fail |= is_my_master;
        if is_my_master && self.has_quirk(Quirk::FailStartsElection) {
            self.todo |= Todo::HANDLE_FAILOVER;
        }
        self.update_state_later();
        self.save_config(false);
    }

    /// A peer is reachable again. PFAIL ends at once. FAIL ends for replicas, for masters without
    /// slots, and for masters that nobody replaced in time (`clearNodeFailureIfNeeded`).
    pub(crate) fn clear_failure_if_needed(&mut self, data: &mut impl DataPlane, index: PeerIndex) {
        let peer = &self.nodes[index];
        let id = peer.id;
        if peer.is_timed_out() {
            self.nodes.remove_flags(index, NodeFlags::PFAIL);
            self.nodes.suspects.remove(&index);
            self.nodes.topology += 1;
            data.note(Fact::NoLongerPossiblyFailing { node: id });
            self.update_state_later();
            self.save_config(false);
            return;
        }
        if !peer.is_failed() {
            return;
        }
        let failed_for_ms = self.now.since_ms(peer.fail_time);
        let why = if peer.is_replica() {
            FailCleared::ReplicaReachable
        } else if peer.slots.is_empty() {
            FailCleared::MasterWithoutSlots
        } else if failed_for_ms > self.settings.node_timeout_ms * UNDO_TIMEOUTS {
            FailCleared::NobodyServesItsSlots
        } else {
            return;
        };
        self.nodes.remove_flags(index, NodeFlags::FAIL);
        self.nodes.topology += 1;
        data.note(Fact::FailCleared { node: id, why });
        self.update_state_later();
        self.save_config(false);
    }
}
