//! `nodes.conf` to a running node and back (`clusterLoadConfig`, `clusterSaveConfig`).

use std::collections::BTreeMap;
use std::sync::Arc;

use rustc_hash::FxHashMap;

use crate::bug::Bug;
use crate::data_plane::DataPlane;
use crate::fact::{EpochChange, Fact, KnownNode, RoleChange, SlotChange, SlotMigration};
use crate::identity::{Address, NodeFlags};
use crate::ids::{MYSELF, NodeId, PeerIndex};
use crate::message::MessageKind;
use crate::protocol::{Cluster, Randomness};
use crate::quirk::Quirk;
use crate::random::{Seed, Stream};
use crate::rules::Rules;
use crate::settings::Settings;
use crate::slot::{SLOT_COUNT, Slot, SlotSet};
use crate::state::{Election, Health, ManualFailover, ReplicaCounts, Todo};
use crate::table::{Directory, NodeTable, Peer, StateFile};
use crate::time::WallMillis;
use crate::wire::nodes_conf::{SavedNode, SavedState};

/// A state file that names no node as `myself`, or more than one.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("the state file must name exactly one node as myself, it names {0}")]
pub struct BadState(pub usize);

/// What a node does with a slot whose keys it found at start.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Adopted {
    /// Nobody had the slot: the node owns it now.
    Owned,
    /// Another node has it: the slot is importing.
    Importing,
}

impl Cluster {
    /// The cluster as a node knows it when it starts: itself alone, or what it saved.
    ///
    /// `names` is the random stream that node ids come from. Nodes of one process may share a
    /// `directory`: they behave the same and need less memory and time.
    ///
    /// # Errors
    /// [`BadState`] if `saved` does not say which node this is.
    pub fn new(
        settings: Settings,
        seed: Seed,
        names: &mut Stream,
        saved: Option<SavedState>,
        directory: &Arc<Directory>,
        now: WallMillis,
    ) -> Result<Self, BadState> {
        let mut epochs = (0, 0);
        let nodes = match saved {
            Some(saved) => {
                let nodes = known_nodes(&settings, &saved, names.number(), directory, now)?;
                epochs = restored_epochs(&settings, &saved, &nodes);
                nodes
            }
            None => only_myself(&settings, names, directory, now),
        };
        // Since redis#12824 nobody is the only master before the masters are counted.
        let size = u16::from(!settings.has_quirk(Quirk::SoleMasterMarksFail));
        let data_shard = nodes.myself().shard_id;
        let mut cluster = Self {
            rules: Rules::of(&settings),
            settings,
            now,
            random: Randomness::new(seed),
            nodes,
            current_epoch: epochs.0,
            last_vote_epoch: epochs.1,
            state_ok: false,
            size,
            blacklist: BTreeMap::new(),
            connection_attempts: FxHashMap::default(),
            invited_by: FxHashMap::default(),
            election: Election::default(),
            manual_failover: ManualFailover::default(),
            saw_master_fail: false,
            health: Health::default(),
            replica_counts: ReplicaCounts::default(),
            todo: Todo::empty(),
            data_shard,
            freshness: crate::freshness::Freshness::default(),
            cron_runs: 0,
            pfail_count: 0,
            links_opened: 0,
            sent: [0; MessageKind::COUNT],
            sent_bytes: 0,
            received: [0; MessageKind::COUNT],
            noted_epoch: 0,
            due: Vec::new(),
        };
        let hostname = cluster.settings.announce_hostname.clone();
        cluster.nodes.myself_mut().hostname = hostname;
        Ok(cluster)
    }
}

/// The node table of a node that never ran before.
fn only_myself(
    settings: &Settings,
    names: &mut Stream,
    directory: &Arc<Directory>,
    now: WallMillis,
) -> NodeTable {
    let flags = NodeFlags::MYSELF | NodeFlags::MASTER;
    let myself = Peer::new(names.node_id(), flags, settings.address(None), now);
    let mut nodes = NodeTable::new(myself, names.number(), directory, now);
    if settings.has_quirk(Quirk::ShardIds) {
        nodes.myself_mut().shard_id = names.node_id();
    }
    nodes
}

/// `currentEpoch` and `lastVoteEpoch` after a restart.
fn restored_epochs(settings: &Settings, saved: &SavedState, nodes: &NodeTable) -> (u64, u64) {
    let last_vote_epoch = if settings.has_bug(Bug::ForgetsVotes) {
        0
    } else {
        saved.last_vote_epoch
    };
    if settings.has_bug(Bug::ForgetsEpoch) {
        return (0, last_vote_epoch);
    }
    let config_epochs = nodes.peers().map(|(_, peer)| peer.config_epoch);
    let current_epoch = config_epochs.max().unwrap_or(0).max(saved.current_epoch);
    (current_epoch, last_vote_epoch)
}

/// The node table of a node that finds its state file.
fn known_nodes(
    settings: &Settings,
    saved: &SavedState,
    hash_seed: u64,
    directory: &Arc<Directory>,
    now: WallMillis,
) -> Result<NodeTable, BadState> {
    let is_myself = |node: &&SavedNode| node.flags.contains(NodeFlags::MYSELF);
    let mut selves = saved.nodes.iter().filter(is_myself);
    let (Some(myself), None) = (selves.next(), selves.next()) else {
        return Err(BadState(saved.nodes.iter().filter(is_myself).count()));
    };
    let address = settings.address(myself.address.ip);
    let mut nodes = NodeTable::new(peer(myself, address, now), hash_seed, directory, now);
    restore_times(&mut nodes, MYSELF, myself, now);
    for node in saved.nodes.iter().filter(|node| !is_myself(node)) {
        if nodes.find(node.id).is_none() {
            let index = nodes.add(peer(node, node.address, now));
            restore_times(&mut nodes, index, node, now);
        }
    }
    for node in &saved.nodes {
        restore_relations(&mut nodes, node, now);
    }
    for node in &saved.nodes {
        let Some(index) = nodes.find(node.id) else {
            continue;
        };
        // The file of an older engine has no shard ids. A replica then gets that of its master, and
        // a master its own id.
        let of_master = nodes[index].replica_of.map(|master| nodes[master].id);
        let of_master = of_master.and_then(|master| saved.nodes.iter().find(|it| it.id == master));
        let inherited = of_master.map(|master| master.shard_id.unwrap_or(master.id));
        nodes[index].shard_id = node.shard_id.or(inherited).unwrap_or(node.id);
    }
    mark_migration_targets(&mut nodes, &saved.nodes);
    for index in nodes.indices() {
        nodes.track(index);
    }
    Ok(nodes)
}

/// Restores a node's master, its slots, and the slots that it was moving.
fn restore_relations(nodes: &mut NodeTable, node: &SavedNode, now: WallMillis) {
    let Some(index) = nodes.find(node.id) else {
        return;
    };
    if let Some(master) = node.replica_of {
        let master = find_or_add(nodes, master, now);
        nodes[index].replica_of = Some(master);
        nodes[master].replicas.push(index);
    }
    nodes.set_owner_of_all(&node.slots, index);
    for &(slot, target) in &node.migrating {
        let target = find_or_add(nodes, target, now);
        nodes.migrating.insert(slot, target);
    }
    for &(slot, source) in &node.importing {
        let source = find_or_add(nodes, source, now);
        nodes.importing.insert(slot, source);
    }
}

impl Cluster {
    /// The content of the state file. Nodes in handshake are left out.
    pub(crate) fn state_to_save(&self) -> StateFile {
        let tells_shard = self.has_quirk(Quirk::ShardIds);
        let in_names = if tells_shard {
            None
        } else {
            StateFile::in_names(&self.nodes, self.current_epoch, self.last_vote_epoch)
        };
        debug_assert!(
            (in_names.iter()).all(|file| *file.state() == self.saved_state()),
            "what is saved depends on how it is kept"
        );
        in_names.unwrap_or_else(|| self.saved_state().into())
    }

    /// After a start, there are keys of a slot that this node does not own: it takes the slot if
    /// nobody has it, and imports it otherwise (`verifyClusterConfigWithData`).
    pub fn adopt_slot_with_keys(&mut self, data: &mut impl DataPlane, slot: Slot) -> Adopted {
        self.save_config(true);
        let Some(owner) = self.nodes.owner(slot) else {
            let taken: SlotSet = std::iter::once(slot).collect();
            let epoch = self.nodes.myself().config_epoch;
            self.set_slot_owner(data, &taken, Some(MYSELF), epoch, SlotChange::FoundKeys);
            return Adopted::Owned;
        };
        let from = self.nodes[owner].id;
        self.nodes.importing.insert(slot, owner);
        data.note(Fact::SlotMigration {
            slot,
            state: SlotMigration::Importing(from),
        });
        Adopted::Importing
    }

    /// Deletes the keys of slots that belong to another node, unless this one imports them.
    pub fn delete_foreign_keys(&self, data: &mut impl DataPlane) {
        let is_foreign = |slot: &Slot| {
            data.keys_in_slot(*slot) > 0
                && self.nodes.owner(*slot).is_some_and(|owner| owner != MYSELF)
                && self.nodes.importing_from(*slot).is_none()
        };
        let foreign: SlotSet = (0..SLOT_COUNT as Slot).filter(is_foreign).collect();
        if !foreign.is_empty() {
            let keys = data.delete_keys_in(&foreign);
            data.note(Fact::DirtySlotsDeleted { keys });
        }
    }

    fn saved_state(&self) -> SavedState {
        let cluster = &self.nodes;
        let members = cluster.peers().filter(|(_, peer)| !peer.in_handshake());
        let tells_shard = self.has_quirk(Quirk::ShardIds);
        SavedState {
            nodes: members
                .map(|(index, peer)| SavedNode {
                    shard_id: tells_shard.then_some(peer.shard_id),
                    ..saved_node(cluster, index)
                })
                .collect(),
            current_epoch: self.current_epoch,
            last_vote_epoch: self.last_vote_epoch,
        }
    }
}

/// One node as a line of the state file and of `CLUSTER NODES`.
pub fn saved_node(cluster: &NodeTable, index: PeerIndex) -> SavedNode {
    let id = |index: PeerIndex| cluster[index].id;
    let peer = &cluster[index];
    // A node knows of its own moving slots only.
    let moving = |slots: &BTreeMap<Slot, PeerIndex>| match index {
        MYSELF => (slots.iter())
            .map(|(&slot, &end)| (slot, id(end)))
            .collect(),
        _ => Vec::new(),
    };
    SavedNode {
        id: peer.id,
        address: peer.address,
        hostname: peer.hostname.clone(),
        shard_id: None,
        flags: peer
            .flags
            .difference(NodeFlags::MEET | NodeFlags::MIGRATE_TO),
        replica_of: peer.replica_of.map(id),
        ping_sent_ms: peer.ping_sent().map_or(0, |sent| sent.0),
        pong_received_ms: cluster.pong_received(index).0,
        // As `clusterGenNodeDescription`: a replica shows the config epoch of its master.
        config_epoch: cluster.announced_by(peer).config_epoch,
        link_up: index == MYSELF || peer.is_linked(),
        slots: Arc::clone(&peer.slots),
        migrating: moving(&cluster.migrating),
        importing: moving(&cluster.importing),
    }
}

impl Cluster {
    fn known_nodes(&self) -> Box<[KnownNode]> {
        let others = self.nodes.peers().filter(|(index, _)| *index != MYSELF);
        let known = others.map(|(_, peer)| KnownNode {
            id: peer.id,
            replica_of: peer.replica_of.map(|master| self.nodes[master].id),
            suspected: peer.is_timed_out(),
            failed: peer.is_failed(),
        });
        known.collect()
    }

    /// Records the state in which the node starts.
    pub fn record_start(&mut self, data: &mut impl DataPlane, restored: bool) {
        let myself = self.nodes.myself();
        let (id, config_epoch) = (myself.id, myself.config_epoch);
        let replica_of = myself.replica_of.map(|master| self.nodes[master].id);
        let (current_epoch, last_vote_epoch) = (self.current_epoch, self.last_vote_epoch);
        data.note(Fact::Started {
            id,
            restored,
            current_epoch,
            last_vote_epoch,
        });
        if restored {
            let nodes = self.known_nodes();
            data.note(Fact::KnownNodes { nodes });
        }
        data.note(Fact::Role {
            replica_of,
            why: RoleChange::Start,
        });
        data.note(Fact::ConfigEpoch {
            epoch: config_epoch,
            why: EpochChange::Restored,
        });
        let owned: Vec<_> = self
            .nodes
            .peers()
            .filter(|(_, peer)| !peer.slots.is_empty())
            .map(|(_, peer)| (peer.id, peer.config_epoch, peer.slots.ranges()))
            .collect();
        for (owner, epoch, slots) in owned {
            data.note(Fact::SlotsOwned {
                owner: Some(owner),
                epoch,
                slots: slots.into(),
                why: SlotChange::Restored,
            });
        }
        if !restored {
            self.save_config(true);
        }
        self.noted_epoch = current_epoch;
        if !self.has_bug(Bug::QuorumOfOne) {
            self.count_voting_masters();
        }
    }
}

fn peer(saved: &SavedNode, address: Address, now: WallMillis) -> Peer {
    let mut peer = Peer::new(saved.id, saved.flags, address, now);
    peer.hostname.clone_from(&saved.hostname);
    peer.config_epoch = if saved.replica_of.is_some() {
        0
    } else {
        saved.config_epoch
    };
    if peer.is_failed() {
        peer.fail_time = now;
    }
    peer
}

/// Saved times only say whether there was a ping or a pong. When it was does not matter after a
/// restart.
fn restore_times(cluster: &mut NodeTable, index: PeerIndex, saved: &SavedNode, now: WallMillis) {
    cluster.set_ping_sent(index, (saved.ping_sent_ms != 0).then_some(now));
    if saved.pong_received_ms != 0 {
        cluster.set_pong_received(index, now);
    }
}

fn find_or_add(cluster: &mut NodeTable, id: NodeId, now: WallMillis) -> PeerIndex {
    match cluster.find(id) {
        Some(index) => index,
        None => cluster.add(Peer::new(id, NodeFlags::empty(), Address::UNKNOWN, now)),
    }
}

/// A server reads its file line by line. A master without a replica becomes a target only if its slots come after the
/// line of some replica (`clusterNodeSetSlotBit`).
fn mark_migration_targets(nodes: &mut NodeTable, lines: &[SavedNode]) {
    let later = lines.iter().skip_while(|line| line.replica_of.is_none());
    for line in later {
        let owner = (!line.slots.is_empty()).then_some(line.id);
        if let Some(index) = line.replica_of.or(owner).and_then(|id| nodes.find(id)) {
            nodes.add_flags(index, NodeFlags::MIGRATE_TO);
        }
    }
}
