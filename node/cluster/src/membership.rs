//! Who is in the cluster, in which role, and where: MEET, FORGET, RESET, addresses, masters and
//! replicas.
//!
//! A node joins by a handshake: it is known by its address only, under a made-up id, until it
//! answers with its own. Everybody else learns of it by gossip.

use crate::bug::Bug;
use crate::data_plane::DataPlane;
use crate::protocol::Cluster;
use std::net::{IpAddr, SocketAddr};

use crate::fact::{ElectionReset, EpochChange, Fact, RoleChange, SlotChange};
use crate::freshness::Freshness;
use crate::identity::{Address, NodeFlags};
use crate::ids::{LinkId, MYSELF, NodeId, PeerIndex};
use crate::message::{Header, Ping};
use crate::quirk::Quirk;
use crate::slot::SlotSet;
use crate::table::Gossip;
use crate::table::Peer;

/// For this long after `CLUSTER FORGET`, gossip does not bring the node back, s
/// (`CLUSTER_BLACKLIST_TTL`).
const BLACKLIST_S: i64 = 60;

/// A handshake has at least this long, ms, however short the node-timeout is.
const MINIMUM_HANDSHAKE_MS: i64 = 1000;

/// The address of a `CLUSTER MEET` has no port.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct InvalidAddress;

impl Cluster {
    /// `CLUSTER MEET`: starts a handshake, unless there is one with this address already
    /// (`clusterStartHandshake`).
    pub fn meet(
        &mut self,
        data: &mut impl DataPlane,
        ip: IpAddr,
        port: u16,
        bus_port: u16,
    ) -> Result<(), InvalidAddress> {
        if port == 0 || bus_port == 0 {
            return Err(InvalidAddress);
        }
        let address = Address {
            ip: Some(ip),
            port,
            bus_port,
        };
        if !self
            .nodes
            .peers()
            .any(|(_, peer)| peer.in_handshake() && peer.address == address)
        {
            self.start_handshake(data, address, NodeFlags::HANDSHAKE | NodeFlags::MEET);
        }
        Ok(())
    }

    /// A node that is not a member sent a MEET: starts a handshake with it.
    pub(crate) fn process_meet(
        &mut self,
        data: &mut impl DataPlane,
        link: LinkId,
        header: &Header,
        ping: &Ping,
    ) {
        let Some(link) = self.nodes.link(link) else {
            return;
        };
        let address = Address {
            ip: header.ip.or(link.remote_ip),
            port: header.port,
            bus_port: header.bus_port,
        };
        let made_up = self.start_handshake(data, address, NodeFlags::HANDSHAKE);
        self.invited_by.insert(made_up, header.sender);
        self.save_config(false);
        self.process_gossip(data, None, &ping.gossip);
    }

    /// A member sent a MEET, because it has no connection from this node. A connection that this node still considers
    /// open is replaced: the host of the member may have restarted without closing it.
    pub(crate) fn reconnect_after_meet(&mut self, data: &mut impl DataPlane, sender: PeerIndex) {
        let known_ms = self.now.since_ms(self.nodes[sender].created);
        if self.has_quirk(Quirk::MeetsStrangers) && known_ms > self.handshake_timeout_ms() {
            self.close_links_of(data, sender, true, false);
        }
    }

    /// `getHandshakeTimeout`.
    pub(crate) fn handshake_timeout_ms(&self) -> i64 {
        self.settings.node_timeout_ms.max(MINIMUM_HANDSHAKE_MS)
    }

    /// Returns the placeholder id.
    fn start_handshake(
        &mut self,
        data: &mut impl DataPlane,
        address: Address,
        flags: NodeFlags,
    ) -> NodeId {
        let made_up = data.new_node_id();
        self.nodes.add(Peer::new(made_up, flags, address, self.now));
        data.note(Fact::HandshakeStarted { node: made_up });
        made_up
    }

    /// Whether the node that answers a handshake is not the one whose MEET started it: a new server has the address
    /// now. Upstream does not check this.
    pub(crate) fn is_new_owner(&self, index: PeerIndex, id: NodeId) -> bool {
        let inviter = self.invited_by.get(&self.nodes[index].id);
        !self.has_bug(Bug::GreetsNewOwner) && inviter.is_some_and(|inviter| *inviter != id)
    }

    /// A node in handshake answered with its own id: it is a member now.
    pub(crate) fn complete_handshake(
        &mut self,
        data: &mut impl DataPlane,
        index: PeerIndex,
        id: NodeId,
        flags: NodeFlags,
    ) {
        self.invited_by.remove(&self.nodes[index].id);
        self.nodes.rename(index, id);
        // Until a ping carries the shard id, we use the node id.
        self.nodes[index].shard_id = id;
        let role = flags & (NodeFlags::MASTER | NodeFlags::REPLICA);
        self.nodes.replace_flags(index, NodeFlags::HANDSHAKE, role);
        self.nodes.topology += 1;
        self.nodes.track(index);
        data.note(Fact::HandshakeCompleted { node: id });
        self.save_config(false);
    }

    /// Removes a node that did not answer its handshake in time.
    pub(crate) fn time_out_handshake(&mut self, data: &mut impl DataPlane, index: PeerIndex) {
        let id = self.nodes[index].id;
        data.note(Fact::HandshakeTimedOut { node: id });
        self.remove_node(data, index);
    }

    /// Adds a node that a member's gossip describes, unless it was forgotten lately.
    pub(crate) fn add_node_from_gossip(&mut self, data: &mut impl DataPlane, entry: &Gossip) {
        let now = self.now;
        self.blacklist.retain(|_, until| *until >= now);
        if self.blacklist.contains_key(&entry.node) {
            return;
        }
        if self.has_bug(Bug::InvitesGossipedNodes) {
            let is_there = |(_, peer): (_, &Peer)| peer.address == entry.address;
            if entry.address.ip.is_some() && !self.nodes.peers().any(is_there) {
                let flags = NodeFlags::HANDSHAKE | NodeFlags::MEET;
                self.start_handshake(data, entry.address, flags);
            }
            return;
        }
        // As upstream, we adopt the sender's flags as they are, even PFAIL and FAIL.
        let flags = entry.flags.difference(NodeFlags::MYSELF);
        self.nodes
            .add(Peer::new(entry.node, flags, entry.address, now));
        data.note(Fact::NodeAdded {
            node: entry.node,
            suspected: flags.contains(NodeFlags::PFAIL),
            failed: flags.contains(NodeFlags::FAIL),
        });
    }

    /// Announces `cluster-replica-no-failover` after it changed (`clusterUpdateMyselfFlags`).
    pub(crate) fn update_my_flags(&mut self) {
        let no_failover = self.settings.replica_no_failover;
        let mut flags = self.nodes.myself().flags;
        if flags.contains(NodeFlags::NOFAILOVER) != no_failover {
            flags.set(NodeFlags::NOFAILOVER, no_failover);
            self.nodes.set_flags(MYSELF, flags);
            self.save_config(false);
            self.update_state_later();
        }
    }

    /// Adopts the address that a member sends from, if it moved (`nodeUpdateAddressIfNeeded`). In
    /// Kubernetes a restarted node comes back with another address.
    pub(crate) fn update_address_if_needed(
        &mut self,
        data: &mut impl DataPlane,
        index: PeerIndex,
        link: LinkId,
        header: &Header,
    ) {
        if self.nodes[index].link() == Some(link) {
            return;
        }
        let reached = || self.nodes.link(link)?.remote_ip;
        let Some(ip) = header.ip.or_else(reached) else {
            return;
        };
        let address = Address {
            ip: Some(ip),
            port: header.port,
            bus_port: header.bus_port,
        };
        if self.nodes[index].address == address {
            return;
        }
        self.change_address(data, index, address);
        let id = self.nodes[index].id;
        data.note(Fact::AddressUpdated { node: id });
        self.follow_if_master(data, index);
        self.save_config(false);
        self.update_state_later();
    }

    /// Copies from the new address of a peer that moved, if it is this node's master.
    pub(crate) fn follow_if_master(&mut self, data: &mut impl DataPlane, moved: PeerIndex) {
        let myself = self.nodes.myself();
        if myself.is_replica() && myself.replica_of == Some(moved) {
            // The old connection may have been dead for long, but the age of the data counts from now.
            if data.is_in_sync() {
                data.note(Fact::MasterLinkLost);
            }
            self.replicate_from(data, moved);
        }
    }

    /// Connects to a peer at another address from now on.
    pub(crate) fn change_address(
        &mut self,
        data: &mut impl DataPlane,
        index: PeerIndex,
        address: Address,
    ) {
        if let Some(link) = self.nodes[index].link() {
            self.close_link(data, link);
        }
        self.nodes.set_address(index, address);
        self.nodes.remove_flags(index, NodeFlags::NOADDR);
        self.nodes.track(index);
    }

    /// Another node answers at a peer's address: forgets the address.
    pub(crate) fn lose_address(
        &mut self,
        data: &mut impl DataPlane,
        index: PeerIndex,
        link: LinkId,
    ) {
        self.nodes.add_flags(index, NodeFlags::NOADDR);
        self.nodes.set_address(index, Address::UNKNOWN);
        self.close_link(data, link);
        self.save_config(false);
        if self.has_quirk(Quirk::LostAddressMeansFail) {
            self.mark_as_gone(data, index);
        }
    }

    /// Records that a node is a master (`clusterSetNodeAsMaster`).
    pub(crate) fn set_node_as_master(&mut self, data: &mut impl DataPlane, index: PeerIndex) {
        if self.nodes[index].is_master() {
            return;
        }
        if let Some(master) = self.nodes[index].replica_of {
            self.remove_replica(master, index);
            if index != MYSELF {
                self.nodes.add_flags(index, NodeFlags::MIGRATE_TO);
            }
        }
        self.nodes
            .replace_flags(index, NodeFlags::REPLICA, NodeFlags::MASTER);
        let peer = &mut self.nodes[index];
        peer.replica_of = None;
        let id = peer.id;
        self.nodes.topology += 1;
        if index != MYSELF {
            data.note(Fact::PeerRole {
                node: id,
                replica_of: None,
            });
            // It kept its slots as a replica, so no claim will record its config epoch.
            if !self.nodes[index].slots.is_empty() {
                let epoch = self.nodes[index].config_epoch;
                data.note(Fact::PeerConfigEpoch { node: id, epoch });
            }
        }
        self.save_config(false);
        self.update_state_later();
    }

    /// Records that a peer is a replica. `master` is none if this node does not know it.
    pub(crate) fn set_node_as_replica(
        &mut self,
        data: &mut impl DataPlane,
        index: PeerIndex,
        master: Option<PeerIndex>,
    ) {
        if self.nodes[index].is_master() {
            let was = NodeFlags::MASTER | NodeFlags::MIGRATE_TO;
            self.nodes.replace_flags(index, was, NodeFlags::REPLICA);
            self.nodes.topology += 1;
            self.save_config(false);
            self.update_state_later();
        }
        let Some(master) = master.filter(|&master| self.nodes[index].replica_of != Some(master))
        else {
            return;
        };
        if let Some(old) = self.nodes[index].replica_of {
            self.remove_replica(old, index);
        }
        self.add_replica(master, index);
        self.nodes[index].replica_of = Some(master);
        self.join_shard(index, master);
        let (id, master) = (self.nodes[index].id, self.nodes[master].id);
        data.note(Fact::PeerRole {
            node: id,
            replica_of: Some(master),
        });
        self.save_config(false);
    }

    /// Makes this node a replica of `master` (`clusterSetMaster`).
    pub(crate) fn set_my_master(
        &mut self,
        data: &mut impl DataPlane,
        master: PeerIndex,
        why: RoleChange,
    ) {
        // `CLUSTER ADDSLOTS` gives slots to a replica too, which then crashes here (redis#12268).
        if !self.nodes.myself().slots.is_empty() {
            data.assertion_failed("myself->numslots == 0");
            return;
        }
        // A failover within the shard keeps the slots that are moving; a new shard has its own.
        let mends = self.has_quirk(Quirk::MendsOpenSlots);
        let follows_failover = why == RoleChange::SlotsTaken
            || why == RoleChange::SubReplica && !self.has_bug(Bug::SiblingClosesSlots);
        let keeps_open_slots = follows_failover && self.share_shard(master, MYSELF);
        if mends && !keeps_open_slots {
            self.nodes.migrating.clear();
            self.nodes.importing.clear();
        }
        let myself = self.nodes.myself();
        let was_master = myself.is_master();
        if was_master {
            let was = NodeFlags::MASTER | NodeFlags::MIGRATE_TO;
            self.nodes.replace_flags(MYSELF, was, NodeFlags::REPLICA);
            self.nodes.topology += 1;
            if !mends {
                self.nodes.migrating.clear();
                self.nodes.importing.clear();
            }
        } else if let Some(old) = myself.replica_of {
            self.remove_replica(old, MYSELF);
        }
        self.nodes.myself_mut().replica_of = Some(master);
        let is_new_shard = self.nodes[master].shard_id != self.data_shard;
        self.join_shard(MYSELF, master);
        self.data_shard = self.nodes.myself().shard_id;
        self.add_replica(master, MYSELF);
        let id = self.nodes[master].id;
        data.note(Fact::Role {
            replica_of: Some(id),
            why,
        });
        if is_new_shard || matches!(why, RoleChange::ReplicaMigration | RoleChange::Operator) {
            self.election.moved_s = Some(self.unix_s());
        }
        if is_new_shard && self.has_quirk(Quirk::ForgetsOldOffset) {
            data.forget_offset();
        }
        // The data of a replica get no newer because its shard has another master.
        if was_master || is_new_shard {
            self.freshness = Freshness::default();
        }
        self.replicate_from(data, master);
        self.reset_manual_failover(data);
        if self.has_quirk(Quirk::NewMasterResetsElection) {
            self.reset_election(data, ElectionReset::NewMaster);
        }
        let is_called_for = matches!(why, RoleChange::SlotsTaken | RoleChange::Operator);
        if is_called_for || self.has_quirk(Quirk::AnnouncesMigration) {
            self.announce_change();
        }
    }

    /// Follows the replication stream of `master`, if its address is known.
    fn replicate_from(&mut self, data: &mut impl DataPlane, master: PeerIndex) {
        let address = self.nodes[master].address;
        if let Some(ip) = address.ip {
            data.replicate_from(SocketAddr::new(ip, address.port));
        }
    }

    /// Follows the master as soon as its address is known: after a start, or after the address was
    /// lost.
    pub(crate) fn adopt_master_address(&mut self, data: &mut impl DataPlane) {
        let myself = self.nodes.myself();
        if let Some(master) = myself.replica_of.filter(|_| myself.is_replica())
            && !data.is_replicating()
            && !self.nodes[master].flags.contains(NodeFlags::NOADDR)
        {
            self.replicate_from(data, master);
        }
    }

    /// `CLUSTER REPLICATE`, after the checks.
    pub fn replicate(&mut self, data: &mut impl DataPlane, master: PeerIndex) {
        let is_same = self.nodes.myself().replica_of == Some(master);
        if is_same && self.has_quirk(Quirk::KeepsSameMaster) {
            return;
        }
        self.set_my_master(data, master, RoleChange::Operator);
        self.update_state_later();
        self.save_config(!self.has_bug(Bug::ForgetsUnsyncedSlots));
    }

    /// A node joins its master's shard (`updateShardId`).
    pub(crate) fn join_shard(&mut self, index: PeerIndex, master: PeerIndex) {
        let shard_id = self.nodes[master].shard_id;
        self.set_shard(index, shard_id);
    }

    /// Processes the shard id and the forgotten nodes in a member's ping
    /// (`clusterProcessPingExtensions`).
    pub(crate) fn process_ping_extensions(
        &mut self,
        data: &mut impl DataPlane,
        sender: PeerIndex,
        ping: &Ping,
    ) {
        if !self.has_quirk(Quirk::ShardIds) || self.nodes.get(sender).is_none() {
            return;
        }
        if self.has_quirk(Quirk::GossipsForget) {
            for &(id, ttl_s) in &ping.forgotten {
                let known = self.nodes.find(id).filter(|&index| index != MYSELF);
                let myself = self.nodes.myself();
                if let Some(index) = known.filter(|&index| myself.replica_of != Some(index)) {
                    self.blacklist(id, i64::try_from(ttl_s).unwrap_or(BLACKLIST_S));
                    self.remove_node(data, index);
                    self.update_state_later();
                    self.save_config(false);
                }
            }
        }
        let Some(peer) = self.nodes.get(sender) else {
            return;
        };
        let inherited = peer.replica_of.filter(|_| peer.is_replica());
        let shard_id = ping
            .shard_id
            .or_else(|| Some(self.nodes[inherited?].shard_id));
        if let Some(shard_id) = shard_id {
            self.set_shard(sender, shard_id);
        }
    }

    /// The forgotten nodes that pings announce, and for how many more seconds (from Redis 7.2).
    pub(crate) fn forgotten_nodes(&self) -> Vec<(NodeId, u64)> {
        if !self.has_quirk(Quirk::GossipsForget) || self.blacklist.is_empty() {
            return Vec::new();
        }
        let now = self.now;
        let left = self.blacklist.iter().map(|(id, until)| {
            let left_s = until.since_ms(now).div_euclid(1000);
            (*id, u64::try_from(left_s).unwrap_or(0))
        });
        left.filter(|(_, left_s)| *left_s > 0).collect()
    }

    fn set_shard(&mut self, index: PeerIndex, shard_id: NodeId) {
        if !self.has_quirk(Quirk::ShardIds) {
            return;
        }
        if self.nodes[index].shard_id != shard_id {
            self.nodes[index].shard_id = shard_id;
            self.save_config(false);
        }
        // A replica is in the shard of its master.
        let myself = self.nodes.myself();
        if index != MYSELF && myself.replica_of == Some(index) && myself.shard_id != shard_id {
            self.nodes.myself_mut().shard_id = shard_id;
            self.save_config(true);
        }
        // If the master has become a replica in another shard, this node still has the data of the old one.
        let myself = self.nodes.myself();
        let is_chained = myself
            .replica_of
            .is_some_and(|master| self.nodes[master].is_replica());
        if !is_chained || self.has_bug(Bug::KeepsOffsetInChain) {
            self.data_shard = myself.shard_id;
        }
    }

    fn blacklist(&mut self, id: NodeId, for_s: i64) {
        let until = self.now.plus_ms(for_s.saturating_mul(1000));
        self.blacklist.insert(id, until);
    }

    /// `clusterNodeAddSlave`.
    pub(crate) fn add_replica(&mut self, master: PeerIndex, replica: PeerIndex) {
        self.nodes.topology += 1;
        let replicas = &mut self.nodes[master].replicas;
        if !replicas.contains(&replica) {
            replicas.push(replica);
            self.nodes.add_flags(master, NodeFlags::MIGRATE_TO);
        }
    }

    /// `clusterNodeRemoveSlave`.
    pub(crate) fn remove_replica(&mut self, master: PeerIndex, replica: PeerIndex) {
        self.nodes.topology += 1;
        let replicas = &mut self.nodes[master].replicas;
        if let Some(at) = replicas.iter().position(|&known| known == replica) {
            replicas.remove(at);
            if replicas.is_empty() {
                self.nodes.remove_flags(master, NodeFlags::MIGRATE_TO);
            }
        }
    }

    /// `CLUSTER FORGET`, after the checks.
    pub fn forget_node(&mut self, data: &mut impl DataPlane, index: PeerIndex) {
        let id = self.nodes[index].id;
        self.blacklist(id, BLACKLIST_S);
        self.remove_node(data, index);
        self.update_state_later();
        self.save_config(false);
    }

    /// Removes a peer from the table and from everything that refers to it (`clusterDelNode`).
    pub(crate) fn remove_node(&mut self, data: &mut impl DataPlane, index: PeerIndex) {
        self.nodes.importing.retain(|_, source| *source != index);
        self.nodes.migrating.retain(|_, target| *target != index);
        self.release_all_slots(data, index, SlotChange::OwnerGone);
        self.nodes.reports.retain(|_, reports| {
            reports.retain(|report| report.by != index);
            !reports.is_empty()
        });
        let peer = &self.nodes[index];
        let (link, inbound, master) = (peer.link(), peer.inbound_link, peer.replica_of);
        let handshake = peer.in_handshake();
        for replica in peer.replicas.clone() {
            self.nodes[replica].replica_of = None;
        }
        if let Some(master) = master {
            self.remove_replica(master, index);
        }
        for link in [link, inbound].into_iter().flatten() {
            self.close_link(data, link);
        }
        if let Some(peer) = self.nodes.remove(index) {
            if handshake {
                self.invited_by.remove(&peer.id);
            } else {
                data.note(Fact::NodeRemoved { node: peer.id });
            }
        }
        self.manual_failover.peer_removed(index);
    }

    /// `CLUSTER RESET`, after the checks (`clusterReset`).
    pub fn reset(&mut self, data: &mut impl DataPlane, hard: bool) {
        let was_replica = self.nodes.myself().is_replica();
        if was_replica {
            self.set_node_as_master(data, MYSELF);
            data.stop_replicating();
            let keys = data.delete_all_keys();
            data.note(Fact::Flushed { keys });
            if !self.has_bug(Bug::HistoryOutlivesReset) {
                data.forget_history();
            }
            data.note(Fact::Role {
                replica_of: None,
                why: RoleChange::Reset,
            });
        }
        self.nodes.migrating.clear();
        self.nodes.importing.clear();
        self.reset_manual_failover(data);
        let all: SlotSet = (0..crate::slot::SLOT_COUNT as u16).collect();
        self.release_slots(data, &all, SlotChange::Operator);
        for index in self.nodes.indices().filter(|&index| index != MYSELF) {
            if self.nodes.get(index).is_some() {
                self.remove_node(data, index);
            }
        }
        if hard {
            self.current_epoch = 0;
            self.last_vote_epoch = 0;
            self.nodes.myself_mut().config_epoch = 0;
            let id = data.new_node_id();
            self.nodes.rename(MYSELF, id);
            self.nodes.myself_mut().shard_id = id;
            self.data_shard = id;
            data.note(Fact::ConfigEpoch {
                epoch: 0,
                why: EpochChange::Reset,
            });
            data.note(Fact::HandshakeCompleted { node: id });
        } else if was_replica && self.has_quirk(Quirk::ResetLeavesShard) {
            let shard = data.new_node_id();
            self.nodes.myself_mut().shard_id = shard;
            self.data_shard = shard;
        }
        data.disconnect_blocked_clients();
        self.update_state_later();
        self.save_config(true);
    }

    /// This replica has copied all data of its master. How old the data before were does not matter any more.
    pub fn copied_data(&mut self) {
        self.election.moved_s = None;
        self.freshness = Freshness::default();
    }

    /// A peer answered a ping: it is reachable.
    pub(crate) fn process_pong(&mut self, data: &mut impl DataPlane, index: PeerIndex) {
        let asked_at = self.nodes[index].ping_sent();
        if let Some(asked_at) = asked_at
            && self.nodes.myself().replica_of == Some(index)
        {
            // A ping that was never answered still counts for the failure detection after a reconnection.
            let link = self.nodes[index]
                .link()
                .and_then(|link| self.nodes.link(link));
            let asked_at = link.map_or(asked_at, |link| asked_at.max(link.created));
            let (offset, own) = (self.nodes[index].offset, data.applied_offset());
            self.freshness.on_announced(offset, own, asked_at);
        }
        self.nodes.set_pong_received(index, self.now);
        self.nodes.set_ping_sent(index, None);
        self.clear_failure_if_needed(data, index);
        self.nodes.reschedule(index);
    }
}
