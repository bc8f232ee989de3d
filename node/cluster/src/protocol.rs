//! The entry points of the protocol, and the map of this crate.
//!
//! A node gives its [`Cluster`] what happens: a message ([`Cluster::on_message`]), a timer
//! ([`Cluster::on_cron`]), the end of an event loop turn ([`Cluster::before_sleep`]), an operator's
//! command ([`Cluster::meet`] and others). Each rule is a method in the file named after it:
//!
//! | file | rules | in Redis's `cluster.c` |
//! | --- | --- | --- |
//! | `bus.rs` | links, sending, and what each message type leads to | `clusterProcessPacket`, `clusterReadHandler` |
//! | `gossip.rs` | who is pinged when, what a ping says about others | `clusterSendPing`, `clusterProcessGossipSection`, `clusterCron` |
//! | `failure.rs` | PFAIL, failure reports, FAIL, recovery | `markNodeAsFailingIfNeeded`, `clearNodeFailureIfNeeded` |
//! | `election.rs` | when a replica stands, who gets a vote | `clusterHandleSlaveFailover`, `clusterSendFailoverAuthIfNeeded` |
//! | `freshness.rs` | how old the data of a replica is | |
//! | `epoch.rs` | current epoch and config epochs | `clusterBumpConfigEpochWithoutConsensus`, `clusterHandleConfigEpochCollision` |
//! | `slots.rs` | who owns a slot, which claim wins | `clusterUpdateSlotsConfigWith` |
//! | `slot_migration.rs` | slots that move between two masters | `CLUSTER SETSLOT` |
//! | `replica_migration.rs` | when a replica moves to an orphaned master | `clusterHandleSlaveMigration` |
//! | `manual_failover.rs` | `CLUSTER FAILOVER` | `clusterHandleManualFailover` |
//! | `membership.rs` | MEET, FORGET, RESET, addresses, roles | `clusterStartHandshake`, `clusterSetMaster`, `clusterReset` |
//! | `health.rs` | whether this node serves | `clusterUpdateState` |
//! | `restore.rs` | `nodes.conf` at start, and what is saved | `clusterLoadConfig`, `clusterSaveConfig` |
//!
//! What they remember is in `state.rs`; every known node is in the [`NodeTable`].

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;

use crate::bug::Bug;
use crate::data_plane::DataPlane;
use crate::freshness::Freshness;
use crate::gossip::Audience;
use crate::ids::{LinkId, MYSELF, NodeId, PeerIndex};
use crate::message::MessageKind;
use crate::quirk::Quirk;
use crate::random::{Seed, Stream};
use crate::rules::Rules;
use crate::settings::Settings;
use crate::slot::Slot;
use crate::state::{Election, Health, ManualFailover, ReplicaCounts, Todo};
use crate::table::{NodeTable, Peer, StateFile};
use crate::time::WallMillis;

/// The cluster as one node knows it (`clusterState`), and the protocol's rules as methods.
#[derive(Debug)]
pub struct Cluster {
    pub(crate) settings: Settings,
    pub(crate) rules: Rules,
    /// `mstime()`: every deadline of the protocol uses the wall clock, as upstream.
    pub(crate) now: WallMillis,
    pub(crate) random: Randomness,
    pub(crate) nodes: NodeTable,
    /// `currentEpoch`
    pub(crate) current_epoch: u64,
    /// `lastVoteEpoch`
    pub(crate) last_vote_epoch: u64,
    /// Whether the cluster state is ok.
    pub(crate) state_ok: bool,
    /// Number of masters with slots as of the last state update (`size`).
    pub(crate) size: u16,
    /// Ids removed by `CLUSTER FORGET`, and until when gossip about them is ignored.
    pub(crate) blacklist: BTreeMap<NodeId, WallMillis>,
    /// When this node last tried to connect to a peer, if that was shortly before (`outbound_link_attempt_time`).
    pub(crate) connection_attempts: FxHashMap<PeerIndex, WallMillis>,
    /// The nodes whose MEET led to a handshake, by its placeholder id.
    pub(crate) invited_by: FxHashMap<NodeId, NodeId>,
    pub(crate) election: Election,
    pub(crate) manual_failover: ManualFailover,
    /// Whether this node has marked its own master FAIL since it started.
    pub(crate) saw_master_fail: bool,
    pub(crate) health: Health,
    pub(crate) replica_counts: ReplicaCounts,
    pub(crate) todo: Todo,
    /// The shard whose data this node has. It differs from the node's shard id while a replica follows its master
    /// to another shard.
    pub(crate) data_shard: NodeId,
    /// On a replica: how old its data is.
    pub(crate) freshness: Freshness,
    /// `clusterCron` runs so far.
    pub(crate) cron_runs: u64,
    /// Peers in PFAIL as of the last cron (`stats_pfail_nodes`).
    pub(crate) pfail_count: u16,
    /// Bus connections that this node opened so far, times two.
    pub(crate) links_opened: u64,
    /// Messages sent, by type.
    pub(crate) sent: [u64; MessageKind::COUNT],
    /// Bytes of the messages sent.
    pub(crate) sent_bytes: u64,
    /// Messages received, by type.
    pub(crate) received: [u64; MessageKind::COUNT],
    /// `currentEpoch` as it was last recorded as a fact.
    pub(crate) noted_epoch: u64,
    /// A buffer that keeps its memory between two crons: the peers to check.
    pub(crate) due: Vec<PeerIndex>,
}

/// One random stream for each purpose, so that a draw more for one does not change another.
#[derive(Clone, Debug)]
pub(crate) struct Randomness {
    pub(crate) gossip: Stream,
    pub(crate) pings: Stream,
    pub(crate) elections: Stream,
}

impl Randomness {
    pub(crate) fn new(seed: Seed) -> Self {
        Self {
            gossip: Stream::new(seed, 2),
            pings: Stream::new(seed, 3),
            elections: Stream::new(seed, 4),
        }
    }
}

impl Cluster {
    /// Sets the time for everything that follows.
    pub const fn set_time(&mut self, now: WallMillis) {
        self.now = now;
    }

    /// The timer that fires ten times a second (`clusterCron`).
    pub fn on_cron(&mut self, data: &mut impl DataPlane) {
        self.note_pause();
        let suspected = self.ping_and_suspect(data);
        self.adopt_master_address(data);
        self.check_manual_failover_timeout(data);
        if self.nodes.myself().is_replica() {
            self.handle_manual_failover(data);
            self.handle_replica_failover(data);
            self.consider_replica_migration(data);
        }
        if suspected || !self.state_ok {
            self.update_state(data);
        }
    }

    /// Does the work that rules left to the end of the turn, except for saving
    /// (`clusterBeforeSleep`).
    pub fn before_sleep(&mut self, data: &mut impl DataPlane) {
        let todo = self.todo;
        self.todo = todo.intersection(Todo::SAVE_CONFIG | Todo::SYNC_CONFIG);
        let updates_first = self.has_quirk(Quirk::FailStartsElection);
        if todo.contains(Todo::UPDATE_STATE) && updates_first {
            self.update_state(data);
        }
        if todo.contains(Todo::HANDLE_MANUAL_FAILOVER) {
            if self.nodes.myself().is_replica() {
                self.handle_manual_failover(data);
                self.handle_replica_failover(data);
            }
        } else if todo.contains(Todo::HANDLE_FAILOVER) {
            self.handle_replica_failover(data);
        }
        if todo.contains(Todo::UPDATE_STATE) && !updates_first {
            self.update_state(data);
        }
        if todo.contains(Todo::ANNOUNCE) {
            self.broadcast_pong(data, Audience::Everyone);
        }
    }

    /// The state file if it has to be written before anything leaves the node, and whether it has
    /// to be durable first.
    #[inline]
    pub fn take_state_to_save(&mut self) -> Option<(StateFile, bool)> {
        let saves = Todo::SAVE_CONFIG | Todo::SYNC_CONFIG;
        let todo = self.todo.intersection(saves);
        self.todo.remove(saves);
        todo.contains(Todo::SAVE_CONFIG)
            .then(|| (self.state_to_save(), todo.contains(Todo::SYNC_CONFIG)))
    }

    /// Writes the state file at the end of the turn, before anything queued leaves. With `sync`,
    /// nothing leaves before it is durable.
    pub fn save_config(&mut self, sync: bool) {
        self.todo |= Todo::SAVE_CONFIG;
        if sync {
            self.todo |= Todo::SYNC_CONFIG;
        }
    }

    /// Announces a change of this node's role, config epoch or slots to all peers at the end of the turn.
    pub(crate) fn announce_change(&mut self) {
        if self.has_quirk(Quirk::AnnouncesChanges) {
            self.todo |= Todo::ANNOUNCE;
        }
    }

    pub(crate) fn update_state_later(&mut self) {
        self.todo |= Todo::UPDATE_STATE;
    }

    #[inline]
    pub(crate) fn has_bug(&self, bug: Bug) -> bool {
        self.rules.has_bug(bug)
    }

    #[inline]
    pub(crate) fn has_quirk(&self, quirk: Quirk) -> bool {
        self.rules.has_quirk(quirk)
    }

    /// `time(NULL)`
    pub(crate) const fn unix_s(&self) -> i64 {
        self.now.0.div_euclid(1000)
    }

    /// Votes needed for a majority of the masters with slots.
    #[must_use]
    pub const fn quorum(&self) -> u16 {
        self.size / 2 + 1
    }

    /// The replication offset that this node announces.
    pub fn replication_offset(&self, data: &impl DataPlane) -> u64 {
        if self.nodes.myself().is_master() {
            data.produced_offset()
        } else {
            data.applied_offset()
        }
    }

    /// Takes over a changed configuration (`CONFIG SET`). Peers learn a new address or host name
    /// with the next ping.
    pub fn configure(&mut self, settings: Settings) {
        let is_news = settings.address(None) != self.settings.address(None)
            || settings.announce_hostname != self.settings.announce_hostname;
        self.rules = Rules::of(&settings);
        self.settings = settings;
        if is_news {
            let address = self.settings.address(self.nodes.myself().address.ip);
            self.nodes.set_address(MYSELF, address);
            self.nodes.myself_mut().hostname = self.settings.announce_hostname.clone();
            self.save_config(false);
        }
    }

    /// Every node that this one knows, itself included.
    #[must_use]
    pub const fn nodes(&self) -> &NodeTable {
        &self.nodes
    }

    /// The node itself.
    #[must_use]
    pub fn myself(&self) -> &Peer {
        self.nodes.myself()
    }

    /// The owner of a slot.
    #[must_use]
    pub fn owner(&self, slot: Slot) -> Option<PeerIndex> {
        self.nodes.owner(slot)
    }

    /// Whether the cluster state is ok (`cluster_state`).
    #[must_use]
    pub const fn is_ok(&self) -> bool {
        self.state_ok
    }

    /// `currentEpoch`
    #[must_use]
    pub const fn current_epoch(&self) -> u64 {
        self.current_epoch
    }

    /// Number of masters with slots as of the last state update (`cluster_size`).
    #[must_use]
    pub const fn size(&self) -> u16 {
        self.size
    }

    /// Whether a manual failover is in progress here, on either side.
    #[must_use]
    pub const fn is_in_manual_failover(&self) -> bool {
        self.manual_failover.is_running()
    }

    /// Messages sent since the start, by [`MessageKind`].
    #[must_use]
    pub const fn messages_sent(&self) -> &[u64; MessageKind::COUNT] {
        &self.sent
    }

    /// Messages received since the start, by [`MessageKind`].
    #[must_use]
    pub const fn messages_received(&self) -> &[u64; MessageKind::COUNT] {
        &self.received
    }

    /// Bytes sent on the cluster bus since the start.
    #[must_use]
    pub const fn bytes_sent(&self) -> u64 {
        self.sent_bytes
    }

    /// A hint that [`Cluster::on_cron`] comes soon. Hints change nothing but the time that the next
    /// call takes in a large cluster.
    pub fn expect_cron(&self) {
        self.nodes.prefetch_tables();
    }

    /// A hint that a message will arrive on a link soon.
    pub fn expect_message(&self, link: LinkId) {
        self.nodes.prefetch_link(link);
        self.nodes.prefetch_tables();
    }

    /// A hint that the message of [`Cluster::expect_message`] is the next one.
    pub fn expect_message_next(&self, link: LinkId) {
        if let Some(peer) = self.nodes.held_link(link).and_then(|link| link.peer) {
            self.nodes.prefetch_peer(peer);
        }
    }
}
