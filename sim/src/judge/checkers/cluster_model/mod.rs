//! The state of the cluster as an event log describes it: processes, roles, links, and what each
//! node knows about the others. All checkers share it.
//!
//! The model is built from records only, never from a running node, so it works for any saved log.
//! When a node starts, it logs `Started`, its `Role`, and one `SlotsOwned` (`restored`) for each
//! slot owner in its state file. After that it logs every change. What a node of an already formed
//! cluster knows about its peers at the start is in the header.

mod certainty;
mod moves;
mod view;
mod vote_requests;

use std::collections::BTreeMap;

use indexmap::IndexMap;
use redrill_node::{
    Config, EpochChange, Fact, FailoverKind, KnownNode, NodeId, RoleChange, SlotChange, SlotRange,
    StateReason, WriteRefusals,
};
use rustc_hash::FxBuildHasher;

use self::moves::Moves;
use self::view::UNKNOWN_PEER;
pub use self::view::{ClusterView, PeerView};
use self::vote_requests::VoteRequests;
use super::connectivity::Connectivity;
use super::followers::Followers;
use super::membership::Membership;
use super::operator_commands::OperatorCommands;
use crate::client::operator::{self, Placeholder};
use crate::judge::succession::Settings;
use crate::log::contact::BusContact;
use crate::log::evidence::Evidence;
use crate::log::trace::{
    Event, FaultEvent, Header, NodeNumber, PauseKind, Phase, ProcessChange, Record,
};
use crate::scenario::hosts::Port;
use crate::scenario::words::list;

/// The cluster as described by the records so far.
#[derive(Debug)]
pub struct ClusterModel<'t> {
    header: &'t Header,
    /// The settings that most nodes have.
    settings: Settings,
    ids: IndexMap<NodeId, NodeNumber, FxBuildHasher>,
    nodes: Vec<NodeModel>,
    phase: Option<Phase>,
    now_us: u64,
    contact: BusContact,
    /// Which nodes can reach each other.
    pub connectivity: Connectivity,
    pub operator_commands: OperatorCommands,
    pub(super) membership: Membership,
    pub(super) followers: Followers,
    vote_requests: VoteRequests,
    pub(super) moves: Moves,
}

/// The current state of one node of [`Header::nodes`].
#[derive(Debug)]
pub struct NodeModel {
    pub process: Process,
    pub started_us: u64,
    /// Its settings now.
    pub settings: Settings,
    /// Those of its next start.
    saved_settings: Settings,
    /// Whether it has caught up with its paused master since the last `CLUSTER FAILOVER`.
    has_caught_up: bool,
    /// How often the process has started.
    pub starts: u32,
    /// Whether the node still has the role with which it started.
    pub role_unchanged_since_start: bool,
    /// Its master according to the node itself; `None` for a master.
    pub replica_of: Option<NodeNumber>,
    /// Whether it took an id for its master that no process has any more. Without an address for that one, it stays
    /// connected to the master before.
    pub(super) follows_old_id: bool,
    /// Its id now.
    id: NodeId,
    /// Whether the node reports `cluster_state:ok`.
    pub state_ok: bool,
    /// When `state_ok` last changed.
    pub state_since_us: u64,
    /// Why the node last changed its cluster state.
    pub state_why: Option<StateReason>,
    /// `currentEpoch` of the node itself.
    pub current_epoch: u64,
    /// Config epoch of the node itself.
    pub config_epoch: u64,
    /// Whether the node is a replica that is connected to its master and in sync.
    pub master_link_up: bool,
    /// When a replica lost the connection to its master; `None` if it was never in sync since it started.
    pub master_link_lost_us: Option<u64>,
    pub refusals: WriteRefusals,
    /// Why its process is paused, if it is.
    pub pause: Option<PauseKind>,
    /// Whether it ever got another IP address.
    pub has_moved: bool,
    /// Whether `CLUSTER RESET HARD` just removed its node id. The next id that it logs is its new
    /// one.
    awaits_new_id: bool,
    /// What the node knows about the cluster.
    pub view: ClusterView,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Process {
    /// The log has not mentioned the process yet.
    Unknown,
    Running,
    /// Paused, see [`crate::trace::PauseKind`].
    Stalled,
    Down,
}

impl<'t> ClusterModel<'t> {
    /// The cluster before the first record.
    #[must_use]
    pub fn new(header: &'t Header) -> Self {
        let count = header.nodes.len();
        let ids = header.nodes.iter().map(|node| node.id).zip(0..).collect();
        let mut model = Self {
            header,
            settings: common_settings(header),
            ids,
            nodes: Vec::with_capacity(count),
            phase: None,
            now_us: 0,
            contact: BusContact::new(header),
            connectivity: Connectivity::new(count),
            operator_commands: OperatorCommands::default(),
            membership: Membership::new(&header.nodes),
            followers: Followers::default(),
            vote_requests: VoteRequests::default(),
            moves: Moves::default(),
        };
        for (node, info) in (0..).zip(&header.nodes) {
            model.nodes.push(NodeModel {
                process: Process::Unknown,
                started_us: 0,
                settings: model.settings.with(pairs(&info.config)),
                saved_settings: model.settings.with(pairs(&info.config)),
                has_caught_up: false,
                starts: 0,
                role_unchanged_since_start: true,
                replica_of: info.replica_of,
                follows_old_id: false,
                id: info.id,
                state_ok: false,
                state_since_us: 0,
                state_why: None,
                current_epoch: 0,
                config_epoch: 0,
                master_link_up: false,
                master_link_lost_us: None,
                refusals: WriteRefusals::default(),
                pause: None,
                has_moved: false,
                awaits_new_id: false,
                view: ClusterView::of_peers(peers_at_start(header, node)),
            });
        }
        model
    }

    #[must_use]
    pub const fn header(&self) -> &'t Header {
        self.header
    }

    /// Time of the last record that was applied.
    #[must_use]
    pub const fn now_us(&self) -> u64 {
        self.now_us
    }

    /// `cluster-node-timeout` in microseconds, as most nodes have it. See [`NodeModel::settings`].
    #[must_use]
    pub const fn node_timeout_us(&self) -> u64 {
        self.settings.node_timeout_us
    }

    /// `cluster-node-timeout` of one node, in microseconds.
    pub(super) fn own_timeout_us(&self, node: NodeNumber) -> u64 {
        self.node(node)
            .map_or(self.settings, |node| node.settings)
            .node_timeout_us
    }

    /// The settings that most nodes have.
    #[must_use]
    pub const fn settings(&self) -> Settings {
        self.settings
    }

    #[must_use]
    pub const fn phase(&self) -> Option<Phase> {
        self.phase
    }

    /// `None` if the header does not list such a node.
    #[must_use]
    pub fn node(&self, node: NodeNumber) -> Option<&NodeModel> {
        self.nodes.get(usize::from(node))
    }

    /// All nodes that the header lists.
    pub fn nodes(&self) -> impl Iterator<Item = (NodeNumber, &NodeModel)> {
        (0..).zip(&self.nodes)
    }

    /// All nodes that the header lists and whose process is running.
    pub fn running(&self) -> impl Iterator<Item = (NodeNumber, &NodeModel)> {
        self.nodes()
            .filter(|(_, node)| node.process == Process::Running)
    }

    /// Whether a node would execute a client's write to its slots, and keep it. A master without
    /// contact to a quorum will be replaced, and its writes will be lost.
    #[must_use]
    pub fn accepts_writes(&self, node: NodeNumber) -> bool {
        self.node(node).is_some_and(|now| {
            now.process == Process::Running
                && now.state_ok
                && now.replica_of.is_none()
                && !now.refusals.any()
        }) && !self.is_cut_off(node)
            && !self.is_outside(node)
    }

    /// See [`crate::state::NodeState::is_outside`].
    #[must_use]
    pub fn is_outside(&self, node: NodeNumber) -> bool {
        self.membership.outside.contains(&node)
    }

    /// Whether the network keeps a running node from a quorum of the masters that it knows. That does
    /// not end when one of them stops. In an even split, both halves are cut off.
    #[must_use]
    pub fn is_cut_off(&self, node: NodeNumber) -> bool {
        let Some(now) = self.node(node).filter(|_| self.connectivity.has_cuts()) else {
            return false;
        };
        let voters = now.view.voting_masters();
        let links = &self.connectivity;
        let left = voters.iter().filter(|voter| !links.is_cut(node, **voter));
        links.is_running(node)
            && !voters.is_empty()
            && left.count() < crate::judge::succession::quorum(voters.len())
    }

    /// The number of the node with this id. Nodes that are not in the header have higher numbers
    /// than those that are.
    #[must_use]
    pub fn number(&self, id: NodeId) -> Option<NodeNumber> {
        self.ids.get(&id).copied()
    }

    /// The name of a node; if the drill does not name it, the first 8 digits of its id.
    #[must_use]
    pub fn name(&self, node: NodeNumber) -> String {
        if let Some(info) = self.header.nodes.get(usize::from(node)) {
            return info.name.clone();
        }
        let id = self.ids.iter().find(|(_, number)| **number == node);
        id.map_or_else(|| "an unknown node".into(), |(id, _)| short(*id))
    }

    /// The name of the node with this id; if the drill does not name it, the first 8 digits of the
    /// id.
    #[must_use]
    pub fn name_of(&self, id: NodeId) -> String {
        self.number(id)
            .map_or_else(|| short(id), |node| self.name(node))
    }

    /// The names of several nodes as a phrase: `m1, m2 and m3`.
    #[must_use]
    pub fn names(&self, nodes: &[NodeNumber]) -> String {
        let names: Vec<String> = nodes.iter().map(|node| self.name(*node)).collect();
        match names.is_empty() {
            true => "nobody".into(),
            false => list(&names),
        }
    }

    /// The value of a directive; `None` if the drill does not set it.
    #[must_use]
    pub fn config(&self, directive: &str) -> Option<&str> {
        self.header.config.get(directive).map(String::as_str)
    }

    /// A replica whose data is older than this, plus the node-timeout, may not ask for votes, µs. `None`: there is
    /// no limit (`cluster-replica-validity-factor`).
    #[must_use]
    pub fn oldest_data_us(&self) -> Option<u64> {
        self.settings.oldest_data_us()
    }

    fn intern(&mut self, id: NodeId) -> NodeNumber {
        let next = self.ids.len() as NodeNumber;
        *self.ids.entry(id).or_insert(next)
    }

    /// Updates the model with the next record.
    pub fn apply(&mut self, record: &Record) {
        self.now_us = record.at_us;
        if record.event.data().is_some() {
            // Nearly all records are about data, and these do not change the cluster.
            return;
        }
        if let Event::Node { node, fact } = &record.event {
            self.note_vote_requests(*node, fact, record.at_us);
        }
        self.followers.apply(record);
        if let Some(change) = self.contact.change(record) {
            self.connectivity.contact_changed(&change, record.at_us);
        }
        if let Event::Contact(change) = &record.event
            && change.port == Port::Client
        {
            self.connectivity
                .client_contact_lost(&change.lost, record.at_us);
        }
        match record.event.fault() {
            Some(FaultEvent::Began {
                source,
                fault,
                targets,
                ..
            }) => self
                .connectivity
                .fault_began(source, fault, targets, record.at_us),
            Some(FaultEvent::Ended(source)) => self.connectivity.fault_ended(source, record.at_us),
            None => {}
        }
        if let Event::Node { node, fact } = &record.event {
            self.apply_fact(*node, fact, record.at_us);
        } else if let Event::Process { node, change } = &record.event {
            self.apply_process(*node, *change, record.at_us);
        } else if let Event::Phase { phase } = &record.event {
            self.phase = Some(*phase);
        } else if let Event::DiskErased { node } = &record.event {
            self.membership.leave(*node);
        } else if let Event::AddressChanged { node, address } = &record.event {
            self.note_move(*node, address);
            if let Some(model) = self.nodes.get_mut(usize::from(*node)) {
                model.has_moved = true;
            }
        } else if let Event::Operator {
            node,
            command,
            failed,
            reply,
            ..
        } = &record.event
        {
            let worked = operator::may_have_worked(*failed, reply);
            if worked {
                self.operator_commands.note(*node, command, record.at_us);
                self.apply_setting(*node, command);
                let Self {
                    header,
                    ids,
                    membership,
                    ..
                } = self;
                let find = |written: &str| find_node(header, ids, written);
                membership.command_accepted(header, *node, command, find, record.at_us);
            }
        }
    }

    fn apply_process(&mut self, node: NodeNumber, change: ProcessChange, at_us: u64) {
        let Some(model) = self.nodes.get_mut(usize::from(node)) else {
            return;
        };
        model.pause = None;
        model.process = match change {
            ProcessChange::Started => {
                model.started_us = at_us;
                model.starts += 1;
                model.settings = model.saved_settings;
                model.role_unchanged_since_start = true;
                model.state_ok = false;
                model.state_since_us = at_us;
                model.state_why = None;
                model.master_link_up = false;
                model.master_link_lost_us = None;
                model.refusals = WriteRefusals::default();
                Process::Running
            }
            ProcessChange::Crashed(_) => Process::Down,
            ProcessChange::Stalled(kind) => {
                model.pause = Some(kind);
                Process::Stalled
            }
            ProcessChange::Resumed => Process::Running,
        };
        let process = model.process;
        self.connectivity
            .process_changed(node, process == Process::Running, at_us);
    }

    /// The node starts with these peers, or with none.
    fn apply_table(&mut self, node: NodeNumber, known: &[KnownNode], at_us: u64) {
        let known: Vec<(NodeNumber, Option<NodeNumber>, KnownNode)> = known
            .iter()
            .map(|it| {
                (
                    self.intern(it.id),
                    it.replica_of.map(|id| self.intern(id)),
                    *it,
                )
            })
            .collect();
        let view = &mut self.nodes[usize::from(node)].view;
        for peer in &mut view.peers {
            *peer = PeerView {
                // Its failure reports still count for a while.
                ever_suspected: peer.ever_suspected,
                marked_us: peer.marked_us,
                ..UNKNOWN_PEER
            };
        }
        for (peer, replica_of, it) in known {
            let peer = view.peer_mut(peer);
            peer.known = true;
            peer.replica_of = replica_of;
            (peer.suspected, peer.failed) = (it.suspected, it.failed);
            if it.suspected || it.failed {
                peer.ever_suspected = true;
                peer.marked_us = at_us;
            }
        }
        view.peer_mut(node).known = true;
    }

    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "most facts change nothing that checkers ask about"
    )]
    fn apply_fact(&mut self, node: NodeNumber, fact: &Fact, at_us: u64) {
        let index = usize::from(node);
        if index >= self.nodes.len() {
            return;
        }
        if self.nodes[index].process == Process::Unknown {
            self.nodes[index].process = Process::Running;
        }
        if !self.header.has(Evidence::Service) {
            infer_refusals(&mut self.nodes[index].refusals, fact);
        }
        match fact {
            Fact::Service { refusals } => self.nodes[index].refusals = *refusals,
            Fact::Started {
                id,
                current_epoch,
                restored,
                ..
            } => {
                self.ids.insert(*id, node);
                let model = &mut self.nodes[index];
                model.id = *id;
                model.current_epoch = *current_epoch;
                model.config_epoch = 0;
                model.view.forget_slots(at_us);
                for peer in &mut model.view.peers {
                    peer.config_epoch = 0;
                }
                model.view.peer_mut(node).known = true;
                if !restored {
                    self.apply_table(node, &[], at_us);
                }
            }
            Fact::ManualFailoverReady => self.nodes[index].has_caught_up = true,
            Fact::ManualFailoverAccepted { .. } | Fact::ManualFailoverTimedOut => {
                self.nodes[index].has_caught_up = false;
            }
            Fact::KnownNodes { nodes } => self.apply_table(node, nodes, at_us),
            Fact::Role { replica_of, why } => self.apply_role(node, *replica_of, *why, at_us),
            Fact::ClusterState { ok, why } => {
                let model = &mut self.nodes[index];
                model.state_ok = *ok;
                model.state_since_us = at_us;
                model.state_why = Some(*why);
            }
            Fact::CurrentEpoch { epoch } => self.nodes[index].current_epoch = *epoch,
            Fact::ElectionStarted { epoch, .. } => {
                let model = &mut self.nodes[index];
                model.current_epoch = model.current_epoch.max(*epoch);
            }
            Fact::ConfigEpoch { epoch, why } => {
                let model = &mut self.nodes[index];
                if *why == EpochChange::Reset {
                    model.awaits_new_id = true;
                    model.current_epoch = 0;
                    // Others notice it before the operator gets the reply.
                    self.membership.leave(node);
                }
                model.config_epoch = *epoch;
                model.view.peer_mut(node).config_epoch = *epoch;
            }
            Fact::PeerConfigEpoch { node: peer, epoch } => {
                let peer = self.intern(*peer);
                self.nodes[index].view.peer_mut(peer).config_epoch = *epoch;
            }
            Fact::SlotsOwned {
                owner,
                epoch,
                slots,
                why,
            } => {
                let owner = owner.map(|id| self.intern(id));
                self.apply_slots(node, owner, *epoch, slots, *why, at_us);
            }
            Fact::HandshakeCompleted { node: own } if self.nodes[index].awaits_new_id => {
                self.nodes[index].awaits_new_id = false;
                self.nodes[index].id = *own;
                self.ids.insert(*own, node);
            }
            Fact::HandshakeCompleted { node: peer } => {
                let peer = self.intern(*peer);
                self.nodes[index].view.peer_mut(peer).known = true;
                self.join_if_mutual(node, peer);
            }
            Fact::NodeAdded {
                node: peer,
                suspected,
                failed,
            } => {
                let peer = self.intern(*peer);
                let seen = self.nodes[index].view.peer_mut(peer);
                seen.known = true;
                seen.suspected = *suspected;
                seen.failed = *failed;
                seen.ever_suspected |= *suspected || *failed;
                seen.marked_us = at_us;
                self.join_if_mutual(node, peer);
            }
            Fact::NodeRemoved { node: peer } => {
                let peer = self.intern(*peer);
                self.drop_slots(node, peer, at_us);
                let seen = self.nodes[index].view.peer_mut(peer);
                // Other nodes may still have this node's failure report about the peer.
                *seen = PeerView {
                    ever_suspected: seen.ever_suspected,
                    ..UNKNOWN_PEER
                };
                // Its replicas have no master for this node, until it hears of one again (`freeClusterNode`).
                for seen in &mut self.nodes[index].view.peers {
                    seen.master_is_unknown |= seen.replica_of == Some(peer);
                }
            }
            Fact::PeerRole {
                node: peer,
                replica_of,
            } => {
                let peer = self.intern(*peer);
                let replica_of = replica_of.map(|id| self.intern(id));
                self.nodes[index].view.set_role(peer, replica_of, at_us);
                let seen = self.nodes[index].view.peer_mut(peer);
                seen.known = true;
                seen.master_is_unknown = false;
            }
            Fact::PossiblyFailing { node: peer, .. }
            | Fact::NoLongerPossiblyFailing { node: peer }
            | Fact::MarkedFailing { node: peer, .. }
            | Fact::FailReceived { node: peer, .. }
            | Fact::FailCleared { node: peer, .. } => {
                let peer = self.intern(*peer);
                mark(self.nodes[index].view.peer_mut(peer), fact, at_us);
            }
            Fact::MasterLinkLost | Fact::SyncStarted { .. } => {
                self.nodes[index].lose_master_link(at_us);
            }
            Fact::FullResyncDone { .. } | Fact::PartialResyncDone { .. } => {
                self.nodes[index].master_link_up = true;
            }
            _ => {}
        }
    }

    /// `CONFIG SET DIRECTIVE VALUE ...`, and the changes of `redis.conf`.
    fn apply_setting(&mut self, node: NodeNumber, command: &str) {
        let Some(node) = self.nodes.get_mut(usize::from(node)) else {
            return;
        };
        let set = crate::scenario::commands::settings(command);
        node.settings = node
            .settings
            .with(set.iter().map(|(name, value)| (&**name, &**value)));
        let command = command.to_ascii_lowercase().replace(['"', '\''], "");
        match command.split_whitespace().collect::<Vec<_>>()[..] {
            ["config", "rewrite"] => node.saved_settings = node.settings,
            ["edit", "redis.conf:", name, value] => {
                node.saved_settings = node.saved_settings.with([(name, value)]);
            }
            _ => {}
        }
    }

    /// What has really led to a promotion that the node reports as `how`. If its master never answers a `CLUSTER FAILOVER`,
    /// the replica wins an ordinary election while the request is still open.
    #[must_use]
    pub fn cause_of_promotion(&self, node: NodeNumber, how: FailoverKind) -> FailoverKind {
        let has_caught_up = self.node(node).is_some_and(|now| now.has_caught_up);
        if how == FailoverKind::Manual && !has_caught_up {
            FailoverKind::Automatic
        } else {
            how
        }
    }

    /// A node knows another one now. If that is mutual, both are in the same cluster.
    fn join_if_mutual(&mut self, node: NodeNumber, peer: NodeNumber) {
        let is_known = self
            .node(peer)
            .is_some_and(|peer| peer.view.peer(node).known);
        if is_known && !self.membership.are_together(node, peer) {
            self.membership.join(node, peer);
        }
    }

    fn apply_role(
        &mut self,
        node: NodeNumber,
        replica_of: Option<NodeId>,
        why: RoleChange,
        at_us: u64,
    ) {
        let is_old = |id| self.nodes.iter().all(|it| it.id != id);
        let follows_old_id = why != RoleChange::Start && replica_of.is_some_and(is_old);
        let replica_of = replica_of.map(|id| self.intern(id));
        // A message of a peer changes only the flags of a node, and its replication goes on.
        if why != RoleChange::Reported {
            self.followers.follow(node, replica_of, at_us);
        }
        let model = &mut self.nodes[usize::from(node)];
        model.follows_old_id = follows_old_id;
        if why != RoleChange::Start {
            model.role_unchanged_since_start = false;
        }
        model.replica_of = replica_of;
        model.master_link_up = false;
        model.master_link_lost_us = None;
        model.view.set_role(node, replica_of, at_us);
    }

    fn apply_slots(
        &mut self,
        node: NodeNumber,
        owner: Option<NodeNumber>,
        epoch: u64,
        slots: &[SlotRange],
        why: SlotChange,
        at_us: u64,
    ) {
        let model = &mut self.nodes[usize::from(node)];
        for range in slots {
            model.view.assign(*range, owner, at_us);
        }
        let Some(owner) = owner else { return };
        let peer = model.view.peer_mut(owner);
        match why {
            SlotChange::Restored => peer.config_epoch = epoch,
            SlotChange::Claimed
            | SlotChange::ClaimedFree
            | SlotChange::Promoted
            | SlotChange::Operator
            | SlotChange::SetSlot
            | SlotChange::Migrated
            | SlotChange::OwnerGone
            | SlotChange::FoundKeys => peer.config_epoch = peer.config_epoch.max(epoch),
        }
        if owner == node {
            model.config_epoch = model.view.peer(node).config_epoch;
        }
    }

    fn drop_slots(&mut self, node: NodeNumber, owner: NodeNumber, at_us: u64) {
        let view = &mut self.nodes[usize::from(node)].view;
        let ranges: Vec<_> = view.slots.ranges_of(owner).collect();
        for range in ranges {
            view.assign(range, None, at_us);
        }
    }
}

fn common_settings(header: &Header) -> Settings {
    Settings {
        node_timeout_us: header.node_timeout_ms.max(0).unsigned_abs() * 1000,
        ..Settings::of(&Config::default()).with(pairs(&header.config))
    }
}

fn pairs(directives: &BTreeMap<String, String>) -> impl Iterator<Item = (&str, &str)> {
    let directives = directives.iter();
    directives.map(|(name, value)| (name.as_str(), value.as_str()))
}

/// The node that an operator's command means by an id, or by `{id:NAME}` as a drill writes it.
fn find_node(
    header: &Header,
    ids: &IndexMap<NodeId, NodeNumber, FxBuildHasher>,
    written: &str,
) -> Option<NodeNumber> {
    let placeholder = Placeholder::ALL
        .iter()
        .find_map(|it| written.strip_prefix(it.prefix())?.strip_suffix('}'));
    if let Some(name) = placeholder {
        let node = header.nodes.iter().position(|node| node.name == name);
        return node.map(|node| node as NodeNumber);
    }
    ids.get(&written.parse::<NodeId>().ok()?).copied()
}

impl NodeModel {
    fn lose_master_link(&mut self, at_us: u64) {
        if self.master_link_up {
            self.master_link_lost_us = Some(at_us);
        }
        self.master_link_up = false;
    }
}

/// For logs without [`Fact::Service`]. They do not show a lack of memory, or of replicas after a promotion.
const fn infer_refusals(refusals: &mut WriteRefusals, fact: &Fact) {
    if let Fact::GoodReplicas { enough, .. } = fact {
        refusals.too_few_replicas = !*enough;
    } else if let Fact::DiskFailed { .. } | Fact::DiskRecovered = fact {
        refusals.disk_failed = matches!(fact, Fact::DiskFailed { .. });
    } else if let Fact::WritesPaused | Fact::WritesResumed = fact {
        refusals.paused = matches!(fact, Fact::WritesPaused);
    }
}

fn mark(peer: &mut PeerView, fact: &Fact, at_us: u64) {
    let suspected = matches!(fact, Fact::PossiblyFailing { .. });
    let failed = matches!(fact, Fact::MarkedFailing { .. } | Fact::FailReceived { .. });
    peer.suspected = suspected;
    peer.failed = failed;
    peer.ever_suspected |= suspected | failed;
    peer.marked_us = at_us;
}

/// What a node knows about the others at the start. A spare node knows only itself.
fn peers_at_start(header: &Header, viewer: NodeNumber) -> Vec<PeerView> {
    let is_member = |node: NodeNumber| !header.nodes[usize::from(node)].is_spare;
    let peers = (0..).zip(&header.nodes);
    let peers = peers.map(|(node, info)| {
        if node != viewer && !(is_member(node) && is_member(viewer)) {
            return UNKNOWN_PEER;
        }
        PeerView {
            known: true,
            replica_of: info.replica_of,
            ..UNKNOWN_PEER
        }
    });
    peers.collect()
}

fn short(id: NodeId) -> String {
    let mut text = id.to_string();
    text.truncate(8);
    text
}

#[cfg(test)]
mod tests {
    use super::super::test_log::{Log, number};
    use super::*;

    /// Otherwise it would remember the roles of that time when it joins.
    #[test]
    fn a_node_that_has_not_joined_yet_knows_nobody() {
        let log = Log::before_joins("r3");
        let cluster = ClusterModel::new(&log.header);
        let knows = |viewer: &str, peer: &str| {
            let viewer = cluster.node(number(viewer));
            viewer.is_some_and(|it| it.view.peer(number(peer)).known)
        };
        assert!(knows("r3", "r3") && knows("r1", "m1"));
        assert!(!knows("r3", "r1") && !knows("r1", "r3"));
    }
}
