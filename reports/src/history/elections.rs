//! What the nodes reported on the way to a promotion, and which masters could vote.

use std::collections::BTreeMap;

use litemap::LiteMap;
use redrill_node::{
    Fact, FailoverKind, FailoverObstacle, NodeId, RoleChange, SlotRange, VoteRefusal,
};
use redrill_sim::checkers::ClusterModel;
use redrill_sim::judge::cluster_state::Quorum;
use redrill_sim::scenario::CrashKind;
use redrill_sim::trace::{ClientNumber, Event, FaultKind, NodeNumber, Record};
use serde::{Deserialize, Serialize};

use super::time::Changes;
use super::{Fault, Nodes, Span};

/// All lists are in chronological order.
#[derive(Debug, Default)]
pub(crate) struct Elections {
    pub(super) promotions: Vec<Promotion>,
    pub(super) suspicions: ByNode<()>,
    /// Whether no other node had this mark.
    pub(crate) fail_marks: ByNode<bool>,
    /// By candidate.
    pub(super) requests: ByNode<Election>,
    /// The same requests, by the master to replace.
    pub(super) challenges: ByNode<()>,
    pub(super) votes: ByNode<()>,
    /// When replicas found their data too old.
    pub(super) old_data: ByNode<()>,
    /// Who removed a node from its table.
    pub(super) forgotten: ByNode<NodeNumber>,
    /// Whether the cluster state became ok.
    pub(super) states: ByNode<bool>,
    pub(crate) links: ByNode<MasterLink>,
    /// The master that a node began to follow, if any.
    pub(super) followed: ByNode<Option<NodeNumber>>,
    /// Replicas that moved to an orphaned master.
    pub(crate) migrations: Vec<Migration>,
    /// When replicas accepted a manual failover, and the step that asked for it.
    pub(crate) manual: ByNode<Option<Fault>>,
    pub(super) masters: Changes<Masters>,
    /// The version of the model's connectivity in `quorums`; `None` if they need an update.
    version: Option<u64>,
}

/// Events with their times, by the node that they concern.
#[derive(Debug)]
pub(crate) struct ByNode<T>(LiteMap<NodeNumber, Vec<(u64, T)>>);

impl<T> Default for ByNode<T> {
    fn default() -> Self {
        Self(LiteMap::new())
    }
}

impl<T> ByNode<T> {
    fn add(&mut self, node: impl Into<Option<NodeNumber>>, at_us: u64, event: T) {
        if let Some(node) = node.into() {
            self.0.entry(node).or_default().push((at_us, event));
        }
    }

    fn last_mut(&mut self, node: Option<NodeNumber>) -> Option<&mut T> {
        Some(&mut self.0.get_mut(&node?)?.last_mut()?.1)
    }

    pub(crate) fn until(&self, node: NodeNumber, to_us: u64) -> &[(u64, T)] {
        let all = self.0.get(&node).map_or(&[][..], Vec::as_slice);
        &all[..all.partition_point(|(at_us, _)| *at_us <= to_us)]
    }

    pub(crate) fn during(&self, node: NodeNumber, span: Span) -> &[(u64, T)] {
        let events = self.until(node, span.to_us);
        &events[events.partition_point(|(at_us, _)| *at_us < span.from_us)..]
    }

    pub(crate) fn first_us(&self, node: NodeNumber, span: Span) -> Option<u64> {
        self.during(node, span).first().map(|(at_us, _)| *at_us)
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Promotion {
    pub(crate) at_us: u64,
    pub(crate) node: NodeNumber,
    /// `None` if no other record names the old master.
    pub(crate) master: Option<NodeNumber>,
    pub(crate) master_id: NodeId,
    pub(crate) how: FailoverKind,
    pub(crate) epoch: u64,
    pub(crate) slots: Vec<SlotRange>,
    /// The clients that could not reach the winner.
    pub(crate) out_of_reach: Vec<ClientNumber>,
}

impl Promotion {
    pub(crate) fn replaces(&self, master: NodeNumber, span: Span) -> bool {
        self.master == Some(master) && span.contains(self.at_us)
    }
}

/// A request for votes, and its answers.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Election {
    pub(crate) needed: u16,
    pub(crate) votes: u16,
    /// The other masters that have neither refused, nor has their vote arrived.
    pub(crate) silent: Vec<NodeNumber>,
    pub(crate) refusals: BTreeMap<NodeNumber, VoteRefusal>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Migration {
    pub(crate) at_us: u64,
    pub(crate) replica: NodeNumber,
    /// Its master before.
    pub(crate) from: Option<NodeNumber>,
    pub(crate) to: Option<NodeNumber>,
}

/// What happened to a replica's connection to its master.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum MasterLink {
    /// The replica's process started.
    Started,
    /// As a master, it forgets when it last had a link.
    Promoted,
    SyncStarted,
    /// It has received the data of its master, and loads them.
    Loading,
    Synced,
    Lost,
    /// It cannot read the snapshot of its master.
    Refused,
}

/// The masters of one moment.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Masters {
    /// That of the largest side.
    pub(crate) quorum: Quorum,
    /// Running masters without slots. They have no vote.
    pub(crate) without_slots: usize,
}

impl Elections {
    /// Takes a record that the model does not include yet.
    pub(super) fn observe(&mut self, model: &ClusterModel<'_>, nodes: &Nodes, record: &Record) {
        if let Event::Node { node, fact } = &record.event {
            if matches!(fact, Fact::Started { .. } | Fact::Role { .. })
                || matches!(fact, Fact::SlotsOwned { owner: Some(id), .. } if model.number(*id) == Some(*node))
            {
                self.version = None;
            }
            self.observe_cluster(model, *node, fact, record.at_us);
            self.observe_failover(model, nodes, *node, fact, record.at_us);
        }
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "few facts matter here")]
    fn observe_cluster(
        &mut self,
        model: &ClusterModel<'_>,
        node: NodeNumber,
        fact: &Fact,
        at_us: u64,
    ) {
        let mut link = |link| self.links.add(node, at_us, link);
        match fact {
            Fact::Started { .. } => link(MasterLink::Started),
            Fact::ElectionWon { .. } => link(MasterLink::Promoted),
            Fact::SyncStarted { .. } => link(MasterLink::SyncStarted),
            Fact::FullResyncDone { .. } | Fact::PartialResyncDone { .. } => {
                link(MasterLink::Synced)
            }
            Fact::LoadingStarted { from_master, .. } if *from_master => link(MasterLink::Loading),
            Fact::MasterLinkLost => link(MasterLink::Lost),
            Fact::SnapshotRefused { .. } => link(MasterLink::Refused),
            Fact::ClusterState { ok, .. } => self.states.add(node, at_us, *ok),
            Fact::PossiblyFailing { node: peer, .. } => {
                self.suspicions.add(model.number(*peer), at_us, ())
            }
            Fact::NodeRemoved { node: peer } => {
                self.forgotten.add(model.number(*peer), at_us, node)
            }
            Fact::FailoverUnable { why } if *why == FailoverObstacle::DataAge => {
                self.old_data.add(node, at_us, ())
            }
            Fact::Role { replica_of, why } => {
                let to = replica_of.and_then(|master| model.number(master));
                self.followed.add(node, at_us, to);
                if *why == RoleChange::ReplicaMigration {
                    let from = model.node(node).and_then(|now| now.replica_of);
                    self.migrations.push(Migration {
                        at_us,
                        replica: node,
                        from,
                        to,
                    });
                }
            }
            _ => {}
        }
    }

    fn observe_failover(
        &mut self,
        model: &ClusterModel<'_>,
        nodes: &Nodes,
        node: NodeNumber,
        fact: &Fact,
        at_us: u64,
    ) {
        if let Fact::MarkedFailing { node: peer, .. } = fact
            && let Some(peer) = model.number(*peer)
        {
            let is_first = !model.running().any(|(_, now)| now.view.peer(peer).failed);
            self.fail_marks.add(peer, at_us, is_first);
        } else if let Fact::ElectionStarted { master, needed, .. } = *fact {
            self.challenges.add(model.number(master), at_us, ());
            let mut silent = model
                .node(node)
                .map_or_else(Vec::new, |now| now.view.voting_masters());
            silent.retain(|voter| Some(*voter) != model.number(master));
            self.requests.add(
                node,
                at_us,
                Election {
                    needed,
                    silent,
                    ..Election::default()
                },
            );
        } else if let Fact::VoteGranted { to, .. } = fact {
            self.votes.add(model.number(*to), at_us, ());
        } else if let Fact::VoteReceived { votes, from, .. } = fact
            && let Some(election) = self.requests.last_mut(Some(node))
        {
            election.votes = *votes;
            election
                .silent
                .retain(|voter| Some(*voter) != model.number(*from));
        } else if let Fact::VoteRefused { to, why, .. } = fact
            && let Some(election) = self.requests.last_mut(model.number(*to))
            // The failed master refuses in any case.
            && election.silent.contains(&node)
        {
            election.refusals.insert(node, **why);
            election.silent.retain(|voter| *voter != node);
        } else if let Fact::ManualFailoverAccepted { .. } = fact {
            // A master that shuts down may ask one of its replicas to take over.
            let asks =
                |kind| matches!(kind, FaultKind::Run | FaultKind::Crash(CrashKind::Shutdown));
            let master = model.node(node).and_then(|now| now.replica_of);
            let faults = master
                .into_iter()
                .chain([node])
                .filter_map(|node| nodes.faults.on(node, asks))
                .chain(nodes.faults.unanswered.get(&node).copied());
            self.manual
                .add(node, at_us, faults.max_by_key(|fault| fault.began_us));
        } else if let Fact::ElectionWon {
            epoch,
            master: master_id,
            how,
            ..
        } = *fact
        {
            let master = model.number(master_id);
            let known = master.zip(model.node(node)).into_iter();
            let slots = known.flat_map(|(master, now)| now.view.slots.ranges_of(master));
            self.promotions.push(Promotion {
                at_us,
                node,
                master,
                master_id,
                how: model.cause_of_promotion(node, how),
                epoch,
                slots: slots.collect(),
                out_of_reach: nodes.clients_cut_from(model, node),
            });
            self.version = None;
        }
    }

    pub(crate) fn cause_of_promotion(
        &self,
        winner: NodeNumber,
        at_us: u64,
    ) -> Option<FailoverKind> {
        let first = self
            .promotions
            .partition_point(|promotion| promotion.at_us < at_us);
        let mut then = self.promotions[first..]
            .iter()
            .take_while(|promotion| promotion.at_us == at_us);
        then.find(|promotion| promotion.node == winner)
            .map(|promotion| promotion.how)
    }

    pub(super) fn update_quorum(&mut self, model: &ClusterModel<'_>) {
        let version = model.connectivity.version();
        if self.version.replace(version) != Some(version) {
            self.masters.set(model.now_us(), masters_now(model));
        }
    }

    fn without_quorum(&self, span: Span) -> impl Iterator<Item = (Span, Masters)> {
        self.masters
            .during(span)
            .filter(|(_, masters)| !masters.quorum.is_met())
    }

    /// The longest part of a span in which the same masters were left, and were no quorum.
    pub(crate) fn longest_without_quorum(&self, span: Span) -> Option<(Span, Masters)> {
        self.without_quorum(span)
            .max_by_key(|(part, _)| part.length_us())
    }

    /// The masters that were left, if they were no quorum for most of a span.
    pub(crate) fn missing_quorum(&self, span: Span) -> Option<Masters> {
        let total_us: u64 = self
            .without_quorum(span)
            .map(|(part, _)| part.length_us())
            .sum();
        let (_, longest) = self.longest_without_quorum(span)?;
        (2 * total_us > span.length_us()).then_some(longest)
    }
}

fn masters_now(model: &ClusterModel<'_>) -> Masters {
    let newest = model
        .running()
        .max_by_key(|(_, now)| (now.view.voters(), now.config_epoch));
    let voters = newest.map_or_else(Vec::new, |(_, now)| now.view.voting_masters());
    // One that has lost its `nodes.conf` runs, but as another node.
    let votes = |node: NodeNumber| model.node(node).is_some_and(|now| now.view.votes(node));
    let running = voters
        .iter()
        .filter(|node| model.connectivity.is_running(**node) && votes(**node));
    let running: Vec<NodeNumber> = running.copied().collect();
    // The largest group whose members can agree.
    let reached_by = |one: &NodeNumber| {
        let meets =
            |other: &&NodeNumber| *other == one || model.connectivity.are_connected(*one, **other);
        running.iter().filter(meets).count()
    };
    let reachable = match model.connectivity.has_cuts() {
        true => running.iter().map(reached_by).max().unwrap_or(0),
        false => running.len(),
    };
    let without_slots = model.running().filter(|(node, now)| {
        now.replica_of.is_none() && !now.view.slots.owns_any(*node) && !voters.contains(node)
    });
    Masters {
        quorum: Quorum {
            voters: voters.len(),
            reachable,
        },
        without_slots: without_slots.count(),
    }
}
