//! What happens when a message arrives (`clusterProcessPacket`).

use std::sync::Arc;

use crate::bug::Bug;
use crate::data_plane::DataPlane;
use crate::fact::{Fact, Packet};
use crate::gossip::PingKind;
use crate::identity::{Address, NodeFlags};
use crate::ids::{LinkId, MYSELF, PeerIndex};
use crate::message::{Body, Header, Message, MessageFlags, Ping};
use crate::protocol::Cluster;
use crate::quirk::Quirk;
use crate::state::Todo;
use crate::table::Held;

impl Cluster {
    /// Processes a message from the cluster bus.
    pub fn on_message(&mut self, data: &mut impl DataPlane, link: LinkId, message: &Message) {
        self.received[message.kind() as usize] += 1;
        let Some(known) = self.nodes.held_link(link).map(|held| held.peer) else {
            return;
        };
        let header = &message.header;
        let sender = self.identify_sender(data, link, known, header);
        if self.is_news(sender, message) {
            let packet = Packet::of(message);
            data.note(Fact::PacketRead { packet });
        }
        if let Some(sender) = sender {
            let earlier = std::mem::replace(&mut self.nodes[sender].data_received, self.now);
            // After the clock has jumped back, that brings its next check forward.
            if self.now < earlier {
                self.nodes.reschedule(sender);
            }
            // A ping compares the slots of the sender's master much later; load the master now.
            if let Some(master) = self.nodes[sender].replica_of {
                self.nodes.prefetch_peer(master);
            }
            if !self.nodes[sender].in_handshake() {
                self.process_header(data, sender, header);
            }
        }
        // A ping may come from a node that is not a member yet. Everything else may not.
        let sender = match (&message.body, sender) {
            (Body::Ping(ping) | Body::Pong(ping) | Body::Meet(ping), sender) => {
                self.process_ping(data, link, sender, message, ping);
                return;
            }
            (_, Some(sender)) => sender,
            (Body::Fail(_), None) => {
                let node = header.sender;
                data.note(Fact::UnknownSender { node });
                return;
            }
            (_, None) => return,
        };
        match &message.body {
            Body::Fail(about) => {
                let has_missed_failover = header.current_epoch < self.current_epoch;
                if !has_missed_failover || self.has_bug(Bug::BelievesStaleFail) {
                    self.process_fail(data, sender, *about);
                }
            }
            Body::FailoverAuthRequest => self.process_vote_request(data, sender, header),
            Body::FailoverAuthAck => self.count_vote(data, sender, header.current_epoch),
            Body::Update {
                node,
                config_epoch,
                slots,
            } => self.process_update(data, *node, *config_epoch, slots),
            Body::ManualFailoverStart => self.process_manual_failover_start(data, sender, link),
            Body::Publish {
                channel,
                message,
                sharded,
            } => data.publish(channel, message, *sharded),
            // There are no modules; pings were processed above.
            Body::Module { .. } | Body::Ping(_) | Body::Pong(_) | Body::Meet(_) => {}
        }
    }

    /// Whether a message belongs in the event log, see [`Fact::PacketRead`]. No rule depends on this.
    fn is_news(&self, sender: Option<PeerIndex>, Message { header, body }: &Message) -> bool {
        let Some(sender) = sender.map(|sender| &self.nodes[sender]) else {
            return matches!(body, Body::Meet(_));
        };
        let is_down = |index: PeerIndex| self.nodes[index].flags.intersects(NodeFlags::DOWN);
        let is_rival = sender.replica_of == self.nodes.myself().replica_of
            && sender.replica_of.is_some_and(is_down);
        let has_new_epoch = header.current_epoch > self.current_epoch
            || header.replica_of.is_none() && header.config_epoch > sender.config_epoch;
        let has_new_slots =
            || !Arc::ptr_eq(&sender.slots, &header.slots) && sender.slots != header.slots;
        let has_failed = |id| {
            self.nodes
                .find(id)
                .is_some_and(|it| self.nodes[it].is_failed())
        };
        match body {
            Body::Ping(_) | Body::Pong(_) => {
                is_rival || has_new_epoch || header.replica_of.is_none() && has_new_slots()
            }
            Body::Fail(about) => is_rival || has_new_epoch || !has_failed(*about),
            Body::Publish { .. } | Body::Module { .. } => has_new_epoch,
            Body::Meet(_)
            | Body::FailoverAuthRequest
            | Body::FailoverAuthAck
            | Body::Update { .. }
            | Body::ManualFailoverStart => true,
        }
    }

    /// The member that sent a message (`getNodeFromLinkAndMsg`). An accepted link is assigned to it.
    fn identify_sender(
        &mut self,
        data: &mut impl DataPlane,
        link: LinkId,
        known: Option<PeerIndex>,
        header: &Header,
    ) -> Option<PeerIndex> {
        let is_member = |&index: &PeerIndex| {
            let peer = self.nodes.get(index);
            peer.is_some_and(|peer| !peer.in_handshake())
        };
        if let Some(index) = known.filter(is_member) {
            return Some(index);
        }
        let sender = self.nodes.find(header.sender)?;
        if known.is_none() {
            self.bind_inbound_link(data, link, sender);
        }
        Some(sender)
    }

    /// Processes what every message of a member carries: epochs and the replication offset.
    fn process_header(&mut self, data: &mut impl DataPlane, sender: PeerIndex, header: &Header) {
        self.adopt_epochs(data, sender, header);
        let peer = &mut self.nodes[sender];
        peer.offset = header.offset;
        peer.offset_time = self.now;
        if header.message_flags.contains(MessageFlags::PAUSED) {
            self.note_paused_master_offset(data, sender, header.offset);
        }
    }

    /// Processes a PING, PONG or MEET. `sender` is none if it is not a member.
    fn process_ping(
        &mut self,
        data: &mut impl DataPlane,
        link: LinkId,
        sender: Option<PeerIndex>,
        message: &Message,
        ping: &Ping,
    ) {
        let header = &message.header;
        let is_meet = matches!(message.body, Body::Meet(_));
        let is_pong = matches!(message.body, Body::Pong(_));
        if !is_pong {
            self.learn_own_address(link, is_meet);
            if is_meet {
                match sender {
                    Some(sender) => self.reconnect_after_meet(data, sender),
                    None => self.process_meet(data, link, header, ping),
                }
            }
            self.send_ping(data, link, PingKind::Pong);
        }
        let Some(&Held { inbound, peer, .. }) = self.nodes.held_link(link) else {
            return;
        };
        if let Some(sender) = sender
            && self.nodes[sender].flags.contains(NodeFlags::MEET)
        {
            // It knows this node now.
            self.nodes.remove_flags(sender, NodeFlags::MEET);
        }
        let connected_to = peer.filter(|_| !inbound);
        if let Some(index) = connected_to
            && !self.check_identity(data, link, index, sender, header)
        {
            return;
        }
        if let Some(sender) = sender {
            self.process_sender_flags(sender, header);
            let is_ping = matches!(message.body, Body::Ping(_));
            if is_ping && !self.nodes[sender].in_handshake() {
                self.update_address_if_needed(data, sender, link, header);
            }
        }
        if let (true, Some(index)) = (is_pong, connected_to) {
            self.process_pong(data, index);
        }
        // A handshake that this message completed does not count here: upstream still treats the
        // message as that of a stranger.
        if let Some(sender) = sender {
            self.process_member_ping(data, link, sender, header, ping);
        } else if !is_meet && self.nodes.find(header.sender).is_none() {
            let node = header.sender;
            data.note(Fact::UnknownSender { node });
        }
    }

    /// Checks who answers on a connection that this node opened to `index`: completes a handshake,
    /// or notices that somebody else has the address now. Returns whether to go on with the message.
    fn check_identity(
        &mut self,
        data: &mut impl DataPlane,
        link: LinkId,
        index: PeerIndex,
        sender: Option<PeerIndex>,
        header: &Header,
    ) -> bool {
        if !self.nodes[index].in_handshake() {
            let is_same = self.nodes[index].id == header.sender;
            if !is_same {
                self.lose_address(data, index, link);
            }
            return is_same;
        }
        match sender {
            Some(known) => {
                // The handshake led to a member that is known already.
                self.update_address_if_needed(data, known, link, header);
                self.remove_node(data, index);
                false
            }
            None if self.is_new_owner(index, header.sender) => {
                self.remove_node(data, index);
                false
            }
            None => {
                self.complete_handshake(data, index, header.sender, header.flags);
                true
            }
        }
    }

    /// Adopts whether a member refuses to fail over (`cluster-replica-no-failover`), and whether its
    /// master failed.
    fn process_sender_flags(&mut self, sender: PeerIndex, header: &Header) {
        const ADOPTED: NodeFlags = NodeFlags::NOFAILOVER.union(NodeFlags::MY_MASTER_FAILED);
        let known = self.nodes[sender].flags;
        let changed = ADOPTED & (known ^ header.flags);
        if !changed.is_empty() {
            self.nodes.set_flags(sender, known ^ changed);
        }
        if changed.contains(NodeFlags::MY_MASTER_FAILED) {
            // This node may know now that it has the best data of all replicas.
            self.todo |= Todo::HANDLE_FAILOVER;
        }
    }

    /// Processes what only members may say: their role, slots and gossip.
    fn process_member_ping(
        &mut self,
        data: &mut impl DataPlane,
        link: LinkId,
        sender: PeerIndex,
        header: &Header,
        ping: &Ping,
    ) {
        let was_replica = self.nodes[sender].is_replica();
        match header.replica_of {
            None => {
                self.set_node_as_master(data, sender);
                let peer = &self.nodes[sender];
                // A later message, from its time as a replica, has overtaken this one. So its claim has another epoch
                // than the table.
                if was_replica && peer.config_epoch > header.config_epoch {
                    data.note(Fact::PeerConfigEpoch {
                        node: peer.id,
                        epoch: peer.config_epoch,
                    });
                }
            }
            Some(master) => {
                let known = self.nodes[sender].replica_of;
                let master = known
                    .filter(|&known| self.nodes.is(known, master))
                    .or_else(|| self.nodes.find(master));
                if master.is_some_and(|master| self.is_late_demotion(sender, master, header)) {
                    return;
                }
                let is_news = master.is_some() && master != known;
                if self.nodes[sender].is_master() {
                    self.process_demotion(data, sender, master, header.config_epoch);
                }
                self.set_node_as_replica(data, sender, master);
                if is_news && self.has_quirk(Quirk::FollowsNewMasterOfMaster) {
                    self.leave_replicated_replica(data);
                }
            }
        }
        self.process_header_slots(data, sender, was_replica, header);
        self.resolve_epoch_collision(data, sender, header);
        // The link may have been closed meanwhile. Upstream then reads freed memory; we look again.
        let reporter = (self.nodes.held_link(link))
            .and_then(|held| held.peer)
            .or_else(|| self.nodes.find(header.sender));
        self.process_gossip(data, reporter, &ping.gossip);
        let known = self.nodes.get(sender);
        if known.is_some_and(|peer| peer.hostname != ping.hostname) {
            self.nodes[sender].hostname.clone_from(&ping.hostname);
        }
        self.process_ping_extensions(data, sender, ping);
    }

    /// Whether a message says that a master is a replica of a node in its shard, but is older than its promotion. After a
    /// partition, TCP still delivers such messages.
    fn is_late_demotion(&self, sender: PeerIndex, master: PeerIndex, header: &Header) -> bool {
        let is_newer = |node: PeerIndex| {
            let master = self.nodes.shard_of(node);
            master.is_some_and(|master| self.nodes[master].config_epoch > header.config_epoch)
        };
        // A master without slots may become a replica at any time (`CLUSTER REPLICATE`).
        let was_promoted = self.nodes[sender].is_master() && !self.nodes[sender].slots.is_empty();
        was_promoted
            && self.share_shard(sender, master)
            && (self.has_quirk(Quirk::IgnoresStaleDemotion) && is_newer(master)
                || self.has_quirk(Quirk::IgnoresLateDemotion) && is_newer(sender))
    }

    /// A node learns its own address from the socket by which a MEET came, or any ping as long as it
    /// has none.
    fn learn_own_address(&mut self, link: LinkId, is_meet: bool) {
        let known = self.nodes.myself().address;
        if !(is_meet || known.ip.is_none()) || self.settings.announce_ip.is_some() {
            return;
        }
        let reached_at = self.nodes.link(link).and_then(|entry| entry.local_ip);
        if reached_at.is_some() && known.ip != reached_at {
            let ip = reached_at;
            self.nodes.set_address(MYSELF, Address { ip, ..known });
            self.save_config(false);
        }
    }
}
