//! Bus connections, and sending by them.
//!
//! Each pair of nodes has two connections, one opened by each side. A node sends by the one that it
//! opened, and answers pings by the one that they came by.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use bytes::Bytes;

use crate::bug::Bug;
use crate::data_plane::DataPlane;
use crate::fact::{Fact, Packet};
use crate::gossip::PingKind;
use crate::identity::NodeFlags;
use crate::ids::{LinkId, MYSELF, PeerIndex};
use crate::message::{Body, Header, Message, MessageFlags};
use crate::protocol::Cluster;
use crate::quirk::Quirk;
use crate::table::Link;
use crate::wire::bus::encoded_len;

impl Cluster {
    // -- Opening and closing -------------------------------------------------------------------

    /// Opens a connection to a peer, unless its address is unknown.
    pub(crate) fn connect(&mut self, data: &mut impl DataPlane, index: PeerIndex) {
        let address = self.nodes[index].address;
        let Some(ip) = address.ip else { return };
        let link = self.next_link();
        self.nodes.add_link(Link {
            id: link,
            peer: Some(index),
            inbound: false,
            up: false,
            created: self.now,
            remote_ip: Some(ip),
            local_ip: None,
        });
        self.nodes.set_link(index, Some(link));
        self.nodes.reschedule(index);
        data.connect_link(link, SocketAddr::new(ip, address.bus_port));
    }

    /// The id of the next link that this node opens. Even numbers: accepted links have odd ones.
    const fn next_link(&mut self) -> LinkId {
        self.links_opened += 2;
        LinkId(self.links_opened)
    }

    /// A peer opened a connection. `local` is the address that it reached this node at.
    pub fn on_link_accepted(&mut self, link: LinkId, peer: IpAddr, local: IpAddr) {
        self.nodes.add_link(Link {
            id: link,
            peer: None,
            inbound: true,
            up: true,
            created: self.now,
            remote_ip: Some(peer),
            local_ip: Some(local),
        });
    }

    /// A connection that this node opened is up: it sends a PING, or a MEET to a node that may not know it
    /// (`clusterLinkConnectHandler`).
    pub fn on_link_up(&mut self, data: &mut impl DataPlane, link: LinkId) {
        let Some(entry) = self.nodes.link_mut(link) else {
            return;
        };
        entry.up = true;
        let Some(index) = entry.peer else { return };
        let waiting_since = self.nodes[index].ping_sent();
        let flags = self.nodes[index].flags;
        // At the address of a lost node, there may be a server of another cluster (valkey#4286).
        let is_lost = flags.intersects(NodeFlags::DOWN) && !self.has_bug(Bug::MeetsUnheardNodes);
        let is_meet = flags.contains(NodeFlags::MEET) && !is_lost;
        let kind = if is_meet {
            PingKind::Meet
        } else {
            PingKind::Ping
        };
        self.send_ping(data, link, kind);
        // A ping that was not answered on the old connection still counts from when it was sent: a
        // new connection must not delay the suspicion.
        if waiting_since.is_some() {
            self.nodes.set_ping_sent(index, waiting_since);
            self.nodes.reschedule(index);
        }
        if !self.has_quirk(Quirk::RepeatsMeet) {
            self.nodes.remove_flags(index, NodeFlags::MEET);
        }
    }

    /// A connection broke, was closed by the peer or could not be made. The reason does not matter:
    /// upstream does not take a refused connection as a quicker proof of failure than silence.
    pub fn on_link_down(&mut self, link: LinkId) {
        self.forget_link(link);
    }

    /// Closes a connection (`freeClusterLink`).
    pub(crate) fn close_link(&mut self, data: &mut impl DataPlane, link: LinkId) {
        if self.forget_link(link) {
            data.close_link(link);
        }
    }

    /// Closes the connection that this node opened to a peer, the one that the peer opened, or both.
    pub fn close_links_of(
        &mut self,
        data: &mut impl DataPlane,
        index: PeerIndex,
        to: bool,
        from: bool,
    ) {
        let outgoing = self.nodes[index].link().filter(|_| to);
        let incoming = self.nodes[index].inbound_link.filter(|_| from);
        for link in outgoing.into_iter().chain(incoming) {
            self.close_link(data, link);
        }
    }

    /// Removes a connection from the table. Returns whether it was there.
    fn forget_link(&mut self, link: LinkId) -> bool {
        let Some(entry) = self.nodes.remove_link(link) else {
            return false;
        };
        if let Some(index) = entry.peer
            && self.nodes.get(index).is_some()
        {
            let peer = &mut self.nodes[index];
            if peer.link() == Some(link) {
                self.nodes.set_link(index, None);
                self.nodes.unconnected.insert(index);
            } else if peer.inbound_link == Some(link) {
                peer.inbound_link = None;
                self.nodes.strangers.insert(index, self.now);
            }
        }
        true
    }

    /// Assigns an accepted connection to the member that sends on it. An older one is closed.
    pub(crate) fn bind_inbound_link(
        &mut self,
        data: &mut impl DataPlane,
        link: LinkId,
        index: PeerIndex,
    ) {
        if let Some(old) = self.nodes[index].inbound_link {
            self.close_link(data, old);
        }
        self.nodes[index].inbound_link = Some(link);
        self.nodes.strangers.remove(&index);
        if let Some(entry) = self.nodes.link_mut(link) {
            entry.peer = Some(index);
        }
    }

    // -- Sending -------------------------------------------------------------------------------

    /// What every message starts with (`clusterBuildMessageHdr`). A replica announces the slots and
    /// the config epoch of its master.
    pub(crate) fn build_header(
        &self,
        data: &impl DataPlane,
        mut message_flags: MessageFlags,
    ) -> Header {
        let myself = self.nodes.myself();
        let master = self.nodes.announced_by(myself);
        if myself.is_master() && self.manual_failover.is_running() {
            message_flags |= MessageFlags::PAUSED;
        }
        let mut flags = myself.flags;
        if self.my_master_failed() && self.has_quirk(Quirk::BestReplicaDoesNotWait) {
            flags |= NodeFlags::MY_MASTER_FAILED;
        }
        Header {
            sender: myself.id,
            current_epoch: self.current_epoch,
            config_epoch: master.config_epoch,
            offset: self.replication_offset(data),
            slots: Arc::clone(&master.slots),
            replica_of: myself.replica_of.map(|master| self.nodes[master].id),
            ip: self.settings.announce_ip,
            port: self.settings.port,
            plain_port: 0,
            bus_port: self.settings.bus_port,
            flags,
            state_ok: self.state_ok,
            message_flags,
        }
    }

    pub(crate) fn send(&mut self, data: &mut impl DataPlane, link: LinkId, message: Arc<Message>) {
        self.sent[message.kind() as usize] += 1;
        self.sent_bytes += encoded_len(&message) as u64;
        data.send(link, message);
    }

    /// Sends a message to one peer. Returns whether there is a link to it.
    pub(crate) fn send_to(
        &mut self,
        data: &mut impl DataPlane,
        index: PeerIndex,
        body: Body,
    ) -> bool {
        let Some(link) = self.nodes[index].link() else {
            return false;
        };
        let header = self.build_header(data, MessageFlags::empty());
        self.send(data, link, Arc::new(Message { header, body }));
        true
    }

    /// Sends one message to every member with a link (`clusterBroadcastMessage`).
    pub(crate) fn broadcast(&mut self, data: &mut impl DataPlane, flags: MessageFlags, body: Body) {
        let header = self.build_header(data, flags);
        let message = Arc::new(Message { header, body });
        if matches!(message.body, Body::Fail(_) | Body::FailoverAuthRequest) {
            let packet = Packet::of(&message);
            data.note(Fact::PacketSent { packet });
        }
        let skipped = NodeFlags::MYSELF | NodeFlags::HANDSHAKE;
        for index in self.nodes.indices() {
            let Some(peer) = self.nodes.get(index) else {
                continue;
            };
            if let Some(link) = peer.link().filter(|_| !peer.flags.intersects(skipped)) {
                self.send(data, link, Arc::clone(&message));
            }
        }
    }

    /// Publishes a client's message to the subscribers on other nodes: of the whole cluster, or of
    /// this shard (`clusterPropagatePublish`).
    pub fn publish(
        &mut self,
        data: &mut impl DataPlane,
        channel: Bytes,
        message: Bytes,
        is_sharded: bool,
    ) {
        let body = Body::Publish {
            channel,
            message,
            sharded: is_sharded,
        };
        if !is_sharded {
            self.broadcast(data, MessageFlags::empty(), body);
            return;
        }
        let master = self.nodes.my_shard();
        for index in self.nodes.indices().filter(|&index| index != MYSELF) {
            let Some(peer) = self.nodes.get(index) else {
                continue;
            };
            let is_in_my_shard = index == master || peer.replica_of == Some(master);
            if is_in_my_shard && !peer.in_handshake() {
                self.send_to(data, index, body.clone());
            }
        }
    }
}
