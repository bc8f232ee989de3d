//! Pings: who is pinged when, what a ping says about other nodes, and what is done with it.
//!
//! A node pings one random peer a second, and every peer that it did not hear of for half of the
//! node-timeout. Each ping, pong and meet describes about a tenth of the other nodes. So failure
//! reports and new members reach everybody within a few pings, without any node pinging all others
//! all the time.

use std::sync::Arc;

use crate::bug::Bug;
use crate::data_plane::DataPlane;
use crate::identity::NodeFlags;
use crate::ids::{LinkId, MYSELF, PeerIndex};
use crate::message::{Body, Message, MessageFlags, Ping};
use crate::protocol::Cluster;
use crate::quirk::Quirk;
use crate::table::{Heard, Peer, Section};
use crate::time::WallMillis;

/// How far a pong time in gossip may lie ahead of this node's clock, ms.
const PONG_TOLERANCE_MS: i64 = 500;

/// Each second, this many random peers are looked at, and the one with the oldest pong is pinged.
const RANDOM_PINGS: usize = 5;

/// `clusterCron` runs this often, ms (`CLUSTER_CRON_PERIOD_MS`).
const CRON_PERIOD_MS: i64 = 100;

/// How often a node tries to connect to a peer in half a node-timeout, from Valkey 9.0 on
/// (`NODE_CONNECTION_RETRIES_PER_TIMEOUT`).
const ATTEMPTS_PER_INTERVAL: i64 = 10;

/// `clusterCron` runs between two pings of a random peer.
const CRONS_PER_RANDOM_PING: u64 = 10;

/// The three messages that carry gossip.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum PingKind {
    Ping,
    Pong,
    Meet,
}

/// Who gets a broadcast PONG.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Audience {
    Everyone,
    /// The other replicas of this node's master, or this master's replicas.
    LocalReplicas,
}

/// Who sent a gossip section.
#[derive(Clone, Copy)]
struct Reporter {
    /// The sender, if it may end its failure reports in any role.
    sender: Option<PeerIndex>,
    /// The sender, if its failure reports count.
    voter: Option<PeerIndex>,
}

impl Cluster {
    /// The part of `clusterCron` about links and pings. Returns whether a peer became PFAIL.
    pub(crate) fn ping_and_suspect(&mut self, data: &mut impl DataPlane) -> bool {
        self.update_my_flags();
        self.meet_strangers(data);
        self.reconnect_links(data);
        self.cron_runs += 1;
        if self.cron_runs.is_multiple_of(CRONS_PER_RANDOM_PING) {
            self.ping_random_peer(data);
        }
        let mut due = std::mem::take(&mut self.due);
        self.nodes
            .take_due(self.now, self.settings.node_timeout_ms, &mut due);
        debug_assert!(
            self.nodes.has_all_due(&due, self.now),
            "a peer has to be checked that is not scheduled"
        );
        // A master that paused writes for a replica pings it at every cron.
        let replica = self.manual_failover.replica;
        if let Some(replica) = replica.filter(|replica| !due.contains(replica)) {
            due.push(replica);
        }
        let mut suspected = false;
        for &index in &due {
            suspected |= self.check_peer(data, index);
            if self.nodes.get(index).is_some() {
                self.nodes.reschedule(index);
            }
        }
        self.due = due;
        suspected
    }

    /// Counts the suspects, drops handshakes that nobody answered, and opens missing links
    /// (`clusterNodeCronHandleReconnect`).
    fn reconnect_links(&mut self, data: &mut impl DataPlane) {
        let handshake_timeout_ms = self.handshake_timeout_ms();
        let suspects = self.nodes.suspects.iter();
        let reachable = suspects.filter(|&&index| has_address(&self.nodes[index]));
        self.pfail_count = reachable.count() as u16;
        let mut attempts = self.allowed_attempts();
        for index in std::mem::take(&mut self.nodes.unconnected) {
            let Some(peer) = self.nodes.get(index).filter(|peer| has_address(peer)) else {
                continue;
            };
            let in_handshake = peer.in_handshake();
            if in_handshake && self.now.since_ms(peer.created) > handshake_timeout_ms {
                self.time_out_handshake(data, index);
                continue;
            }
            if !self.nodes[index].is_linked() && self.may_connect(index, &mut attempts) {
                self.connect(data, index);
            }
            if in_handshake || !self.nodes[index].is_linked() {
                self.nodes.unconnected.insert(index);
            }
        }
    }

    /// How many peers may be connected to in this cron, however lately it was tried before
    /// (`maxConnectionAttemptsPerCron`). Upstream wants to round up, but rounds down, so this is 0 in all but large
    /// clusters.
    fn allowed_attempts(&self) -> i64 {
        let interval_ms = self.settings.node_timeout_ms / 2;
        let nodes = self.nodes.node_count() as i64;
        match interval_ms {
            0 => 0,
            _ => nodes * CRON_PERIOD_MS / interval_ms * ATTEMPTS_PER_INTERVAL,
        }
    }

    /// Whether to try to connect to a peer. From Valkey 9.0 on, not if the last attempt was shortly before and the peer
    /// has no connection to this node either. Upstream counts below 0, which is not the limit, so one attempt permits
    /// all others of the same cron.
    fn may_connect(&mut self, index: PeerIndex, attempts: &mut i64) -> bool {
        if !self.has_quirk(Quirk::ReconnectsRarely) {
            return true;
        }
        let now = self.now;
        let pause_ms = self.settings.node_timeout_ms / 2 / ATTEMPTS_PER_INTERVAL;
        self.connection_attempts
            .retain(|_, at| now.since_ms(*at) < pause_ms);
        let tried_lately = self.connection_attempts.contains_key(&index);
        if self.nodes[index].inbound_link.is_none() && tried_lately && *attempts == 0 {
            return false;
        }
        *attempts -= 1;
        self.connection_attempts.insert(index, now);
        true
    }

    /// Sends a MEET to peers that have no connection to this node: they may have forgotten it, or never finished the
    /// handshake (valkey#1307).
    fn meet_strangers(&mut self, data: &mut impl DataPlane) {
        if !self.has_quirk(Quirk::MeetsStrangers) {
            return;
        }
        let now = self.now;
        let timeout_ms = self.handshake_timeout_ms();
        let is_hasty = self.has_bug(Bug::MeetsUnheardNodes);
        let nodes = &self.nodes;
        let is_due = |(index, since): (&PeerIndex, &WallMillis)| {
            let link = nodes.get(*index).filter(|peer| is_normal(peer))?.link()?;
            // Each new connection begins with a ping.
            let has_answered = nodes.link(link)?.up && !nodes[*index].awaits_pong();
            let may_send = has_answered || is_hasty;
            (now.since_ms(*since) > timeout_ms && may_send).then_some((*index, link))
        };
        let due: Vec<_> = nodes.strangers.iter().filter_map(is_due).collect();
        for (index, link) in due {
            self.nodes.strangers.insert(index, now);
            self.nodes.add_flags(index, NodeFlags::MEET);
            self.send_ping(data, link, PingKind::Meet);
        }
    }

    fn ping_random_peer(&mut self, data: &mut impl DataPlane) {
        let mut oldest: Option<(WallMillis, LinkId)> = None;
        let random = &mut self.random.pings;
        let picked: [PeerIndex; RANDOM_PINGS] = self.nodes.pick_at_random(|| random.word());
        for index in picked {
            let peer = &self.nodes[index];
            let skipped = NodeFlags::MYSELF | NodeFlags::HANDSHAKE;
            let Some(link) = peer.link().filter(|_| peer.ping_sent().is_none()) else {
                continue;
            };
            if peer.flags.intersects(skipped) {
                continue;
            }
            let received = self.nodes.pong_received(index);
            if oldest.is_none_or(|(pong, _)| pong > received) {
                oldest = Some((received, link));
            }
        }
        if let Some((_, link)) = oldest {
            self.send_ping(data, link, PingKind::Ping);
        }
    }

    /// What `clusterCron` does with each peer: replace a link that may be dead, ping, suspect.
    /// Returns whether the peer became PFAIL.
    fn check_peer(&mut self, data: &mut impl DataPlane, index: PeerIndex) -> bool {
        let (now, timeout_ms) = (self.now, self.settings.node_timeout_ms);
        let Some(peer) = self.nodes.get(index) else {
            return false;
        };
        let skipped = NodeFlags::MYSELF | NodeFlags::NOADDR | NodeFlags::HANDSHAKE;
        if peer.flags.intersects(skipped) {
            return false;
        }
        let ping_delay_ms = peer.ping_sent().map(|sent| now.since_ms(sent));
        let data_delay_ms = now.since_ms(peer.data_received);
        if let (Some(link), Some(ping_delay_ms)) = (peer.link(), ping_delay_ms)
            && (self.nodes.link(link)).is_some_and(|link| now.since_ms(link.created) > timeout_ms)
            && ping_delay_ms > timeout_ms / 2
            && data_delay_ms > timeout_ms / 2
        {
            // Half of the timeout is over. Perhaps only the connection is dead: try a new one.
            self.close_link(data, link);
        }
        let peer = &self.nodes[index];
        if let Some(link) = peer.link() {
            let pong_age_ms = now.since_ms(self.nodes.pong_received(index));
            let needs_ping = !peer.awaits_pong() && pong_age_ms > timeout_ms / 2;
            let paused_for_it =
                self.nodes.myself().is_master() && self.manual_failover.is_for(index);
            if needs_ping || paused_for_it {
                self.send_ping(data, link, PingKind::Ping);
                return false;
            }
        }
        let Some(ping_delay_ms) = ping_delay_ms else {
            return false;
        };
        self.suspect_if_silent(data, index, ping_delay_ms, data_delay_ms)
    }

    /// Sends a PING, PONG or MEET (`clusterSendPing`).
    pub(crate) fn send_ping(&mut self, data: &mut impl DataPlane, link: LinkId, kind: PingKind) {
        let Some(known) = self.nodes.held_link(link) else {
            return;
        };
        let receiver = known.peer;
        if let (false, PingKind::Ping, Some(peer)) = (known.inbound, kind, receiver) {
            self.nodes.set_ping_sent(peer, Some(self.now));
            self.nodes.reschedule(peer);
        }
        // Only a peer that this node knows is told the shard, so not the old peers of a node that was reset.
        let tells_shard = receiver.is_some() && self.has_quirk(Quirk::ShardIds);
        let ping = Ping {
            gossip: self.build_gossip_section(receiver),
            hostname: self.settings.announce_hostname.clone(),
            shard_id: tells_shard.then(|| self.nodes.myself().shard_id),
            forgotten: self.forgotten_nodes(),
        };
        let flags = if ping.has_extensions() {
            MessageFlags::EXT_DATA
        } else {
            MessageFlags::empty()
        };
        let body = match kind {
            PingKind::Ping => Body::Ping(ping),
            PingKind::Pong => Body::Pong(ping),
            PingKind::Meet => Body::Meet(ping),
        };
        let header = self.build_header(data, flags);
        self.send(data, link, Arc::new(Message { header, body }));
    }

    /// Sends a PONG that nobody asked for, to spread news (`clusterBroadcastPong`).
    pub(crate) fn broadcast_pong(&mut self, data: &mut impl DataPlane, audience: Audience) {
        for index in self.nodes.indices().filter(|&index| index != MYSELF) {
            let Some(peer) = self.nodes.get(index) else {
                continue;
            };
            let Some(link) = peer.link().filter(|_| !peer.in_handshake()) else {
                continue;
            };
            if audience == Audience::Everyone || self.is_local_replica(peer) {
                self.send_ping(data, link, PingKind::Pong);
            }
        }
    }

    fn is_local_replica(&self, peer: &Peer) -> bool {
        let Some(master) = peer.replica_of.filter(|_| peer.is_replica()) else {
            return false;
        };
        master == MYSELF || Some(master) == self.nodes.myself().replica_of
    }

    /// Describes a random tenth of the nodes, but at least three, and every node that this one
    /// suspects: failure reports must not depend on chance.
    fn build_gossip_section(&mut self, receiver: Option<PeerIndex>) -> Section {
        let count = self.nodes.node_count() as i64;
        let wanted = (count / 10).max(3).min(count - 2).max(0) as usize;
        // As of the last cron, as upstream: a peer that became PFAIL since then is in the next ping.
        let suspects = match self.has_bug(Bug::HidesSuspects) {
            true => 0,
            false => usize::from(self.pfail_count),
        };
        let omitted = receiver.filter(|_| self.has_quirk(Quirk::GossipOmitsReceiver));
        self.nodes
            .sample_for_gossip(wanted, suspects, omitted, &mut self.random.gossip)
    }

    /// Processes what a ping, pong or meet says about other nodes (`clusterProcessGossipSection`).
    /// `sender` is none if it is not a member.
    pub(crate) fn process_gossip(
        &mut self,
        data: &mut impl DataPlane,
        sender: Option<PeerIndex>,
        gossip: &Section,
    ) {
        let reporter = Reporter {
            sender: sender.filter(|_| self.has_quirk(Quirk::AnybodyEndsReports)),
            voter: sender.filter(|&sender| self.may_report_failures(sender)),
        };
        let mut entries = self.nodes.begin_gossip(gossip);
        while let Some(heard) = entries.next(&self.nodes) {
            match heard {
                Heard::Known {
                    index,
                    flags,
                    pong_received_s,
                    address,
                } => {
                    self.process_gossip_about(data, reporter, index, flags, pong_received_s);
                    let peer = &self.nodes[index];
                    if let Some(address) = address
                        && peer.flags.intersects(NodeFlags::DOWN)
                        && !flags.intersects(NodeFlags::DOWN | NodeFlags::NOADDR)
                        && peer.address != address
                    {
                        // The sender reaches a peer that this node does not: it moved.
                        self.change_address(data, index, address);
                        if self.has_quirk(Quirk::FollowsGossipedAddress) {
                            self.follow_if_master(data, index);
                        }
                    }
                }
                Heard::Unknown(entry) => {
                    if sender.is_some() && !entry.flags.contains(NodeFlags::NOADDR) {
                        self.add_node_from_gossip(data, &entry);
                    }
                }
            }
        }
        self.nodes.end_gossip(entries);
    }

    /// Processes the flags and the pong time that somebody sent about a peer.
    #[inline]
    fn process_gossip_about(
        &mut self,
        data: &mut impl DataPlane,
        reporter: Reporter,
        index: PeerIndex,
        flags: NodeFlags,
        pong_received_s: u32,
    ) {
        // In a healthy cluster there are no reports, and this is all there is to check.
        let in_doubt = flags.intersects(NodeFlags::DOWN) || !self.nodes.reports.is_empty();
        if in_doubt
            && self.process_failure_report(data, reporter, index, flags)
            && !self.has_bug(Bug::TrustsGossipedPongs)
        {
            return;
        }
        if self.has_quirk(Quirk::GossipedPongNeedsHealth) && !is_normal(&self.nodes[index]) {
            return;
        }
        let pong = WallMillis(i64::from(pong_received_s) * 1000);
        let is_future = pong > self.now.plus_ms(PONG_TOLERANCE_MS);
        if !is_future || self.has_bug(Bug::TrustsGossipedPongs) {
            self.nodes.merge_pong(index, pong);
        }
    }

    /// Adds or removes the sender's failure report. Returns whether the peer is in doubt: then its
    /// pong time from gossip is not trusted.
    fn process_failure_report(
        &mut self,
        data: &mut impl DataPlane,
        reporter: Reporter,
        index: PeerIndex,
        flags: NodeFlags,
    ) -> bool {
        let is_reported = flags.intersects(NodeFlags::DOWN);
        let counts_reports = !self.nodes.reports.is_empty() && !self.nodes[index].awaits_pong();
        if index == MYSELF {
        } else if !is_reported {
            if let Some(by) = reporter.voter.or(reporter.sender) {
                self.remove_failure_report(data, index, by);
            }
        } else if let Some(by) = reporter.voter {
            self.add_failure_report(data, index, by);
            self.mark_as_failing_if_needed(data, index);
        }
        is_reported || (counts_reports && self.count_failure_reports(index) > 0)
    }
}

/// Whether a peer is a member without problems (`nodeInNormalState`).
fn is_normal(peer: &Peer) -> bool {
    has_address(peer) && !peer.in_handshake() && !peer.flags.intersects(NodeFlags::DOWN)
}

fn has_address(peer: &Peer) -> bool {
    !peer.flags.intersects(NodeFlags::MYSELF | NodeFlags::NOADDR)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::identity::Address;
    use crate::ids::NodeId;
    use crate::table::{Directory, full_directory};
    use crate::testing::{NOW, Recorder, cluster_in};

    fn cluster_that_knows(others: u8, directory: Directory) -> Cluster {
        let mut cluster = cluster_in(&Arc::new(directory));
        for number in 0..others {
            let address = Address {
                ip: Some([10, 0, 0, number].into()),
                port: 0,
                bus_port: 17000,
            };
            let id = NodeId([number; 20]);
            let index = cluster.arrange().add(id, NodeFlags::MASTER, address);
            cluster
                .arrange()
                .link(index, LinkId(u64::from(number) * 2 + 1000));
            cluster.nodes.set_pong_received(index, NOW);
        }
        cluster
    }

    #[test]
    fn a_full_directory_does_not_change_what_gossip_says() {
        let [named, spelled] = [Directory::default(), full_directory()].map(|directory| {
            let mut cluster = cluster_that_knows(40, directory);
            let section = cluster.build_gossip_section(None);
            let is_named = section.in_names_of(cluster.nodes.directory()).is_some();
            (section, is_named)
        });
        assert_eq!(named.0.len(), 4);
        assert_eq!(named.0, spelled.0);
        assert_eq!([named.1, spelled.1], [true, false]);
    }

    #[test]
    fn a_peer_that_does_not_answer_is_suspected_after_the_node_timeout() {
        let mut cluster = cluster_that_knows(3, Directory::default());
        let mut data = Recorder::default();
        let timeout_ms = cluster.settings.node_timeout_ms;
        let mut suspected_after_ms = None;
        for ms in (0..3 * timeout_ms).step_by(100) {
            cluster.set_time(NOW.plus_ms(ms));
            cluster.on_cron(&mut data);
            if cluster.nodes.peers().any(|(_, peer)| peer.is_timed_out()) {
                suspected_after_ms = Some(ms);
                break;
            }
        }
        // A ping leaves after half of the timeout at the latest, and has the whole timeout.
        let after_ms = suspected_after_ms.expect("nobody was suspected");
        assert!(
            (timeout_ms..=timeout_ms * 3 / 2 + 200).contains(&after_ms),
            "{after_ms}"
        );
    }
}
