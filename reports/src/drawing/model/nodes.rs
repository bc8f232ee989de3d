//! What each node was (master or replica) and what was wrong with it, over time.

use std::collections::BTreeSet;

use redrill_node::{Fact, SlotSet};
use redrill_sim::contact::{BusContact, Pair};
use redrill_sim::judge::cluster_state::Quorum;
use redrill_sim::scenario::CrashKind;
use redrill_sim::trace::{Event, NodeInfo, NodeNumber, PauseKind, ProcessChange};

use super::{NodeLookup, Span};
use crate::history::{Changes, History};

/// The history of one node.
#[derive(Clone, PartialEq, Debug)]
pub struct NodeTimeline {
    pub number: NodeNumber,
    pub name: String,
    pub address: String,
    /// The node's roles, without gaps between the spans.
    pub roles: Vec<RoleSpan>,
    /// When the node was paused, crashed or isolated. These spans may overlap.
    pub problems: Vec<ProblemSpan>,
    /// When the process ran and reported `cluster_state:fail`.
    pub state_fail: Vec<Span>,
}

/// The role of a node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Role {
    /// A master that owns slots.
    Master,
    /// A master without slots. It does not serve clients and does not vote.
    EmptyMaster,
    Replica {
        /// Its master; `None` if that node is not part of the drill.
        of: Option<NodeNumber>,
    },
}

/// A role and the time for which the node had it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RoleSpan {
    pub role: Role,
    pub span: Span,
    /// The master's config epoch; a new one begins a new span. 0 for replicas, and if the log does not
    /// contain it.
    pub config_epoch: u64,
}

/// What is wrong with a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Problem {
    /// The process is paused.
    Stalled(PauseKind),
    /// The process is not running.
    Crashed(CrashKind),
    /// The node cannot exchange messages with a majority of the masters.
    Isolated,
    /// The node cannot exchange messages with some other host.
    PartlyIsolated,
}

/// A problem and the time for which it lasted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ProblemSpan {
    pub problem: Problem,
    pub span: Span,
}

impl NodeTimeline {
    /// The role at an instant.
    #[must_use]
    pub fn role_at(&self, at_us: u64) -> Role {
        self.roles
            .iter()
            .rev()
            .find(|role| role.span.from_us <= at_us)
            .or(self.roles.first())
            .map_or(Role::EmptyMaster, |role| role.role)
    }

    /// The problem at an instant; the most severe one if there are several.
    #[must_use]
    pub fn problem_at(&self, at_us: u64) -> Option<Problem> {
        self.problems
            .iter()
            .filter(|problem| problem.span.from_us <= at_us && at_us < problem.span.to_us)
            .map(|problem| problem.problem)
            .min_by_key(|problem| match problem {
                Problem::Crashed(_) => 0,
                Problem::Stalled(_) => 1,
                Problem::Isolated => 2,
                Problem::PartlyIsolated => 3,
            })
    }
}

/// Builds the history of every node, in the order of the header.
pub(super) fn nodes(history: &History<'_>, names: &NodeLookup<'_>, run: Span) -> Vec<NodeTimeline> {
    let trace = history.trace;
    let infos = &trace.header.nodes;
    let mut builders: Vec<Builder> = infos
        .iter()
        .zip(0..)
        .map(|(info, node)| Builder::new(info, node))
        .collect();
    for (_, record) in trace.ordered_records() {
        if let Event::Node { node, fact } = &record.event {
            if let Some(builder) = builders.get_mut(usize::from(*node)) {
                builder.fact(names, record.at_us, fact);
            }
        } else if let Event::Process { node, change } = &record.event
            && let Some(builder) = builders.get_mut(usize::from(*node))
        {
            builder.process(record.at_us, *change);
        }
    }
    add_cuts(history, &mut builders);
    builders
        .iter()
        .zip(infos)
        .map(|(builder, info)| builder.finish(info, run))
        .collect()
}

/// Collects the history of a node while the log is read.
struct Builder {
    node: NodeNumber,
    owned: SlotSet,
    role: Changes<Role>,
    config_epoch: Changes<u64>,
    process: Changes<Option<Problem>>,
    isolation: Changes<Option<Problem>>,
    state_fail: Changes<bool>,
}

impl Builder {
    fn new(info: &NodeInfo, node: NodeNumber) -> Self {
        let slots = info.slots.iter().flat_map(|range| range.first..=range.last);
        let owned: SlotSet = slots.collect();
        let role = match info.replica_of {
            Some(master) => Role::Replica { of: Some(master) },
            None => master_of(&owned),
        };
        Self {
            node,
            owned,
            role: Changes::new(role),
            config_epoch: Changes::new(0),
            process: Changes::new(None),
            isolation: Changes::new(None),
            state_fail: Changes::new(false),
        }
    }

    fn fact(&mut self, names: &NodeLookup<'_>, at_us: u64, fact: &Fact) {
        // Only these facts change a node's history. A new fact that does so must be added here.
        if let Fact::Role { replica_of, .. } = fact {
            let role = match replica_of.map(|master| names.number(master)) {
                Some(of) => Role::Replica { of },
                None => master_of(&self.owned),
            };
            self.role.set(at_us, role);
        } else if let Fact::SlotsOwned { owner, slots, .. } = fact {
            let mine = owner.and_then(|owner| names.number(owner)) == Some(self.node);
            for slot in slots.iter().flat_map(|range| range.first..=range.last) {
                if mine {
                    self.owned.insert(slot);
                } else {
                    self.owned.remove(slot);
                }
            }
            if !matches!(self.role.at(at_us), Role::Replica { .. }) {
                self.role.set(at_us, master_of(&self.owned));
            }
        } else if let Fact::ConfigEpoch { epoch, .. } = fact {
            self.config_epoch.set(at_us, *epoch);
        } else if let Fact::ClusterState { ok, .. } = fact {
            self.state_fail.set(at_us, !ok);
        } else if let Fact::Started { .. } = fact {
            self.state_fail.set(at_us, true);
        }
    }

    fn process(&mut self, at_us: u64, change: ProcessChange) {
        self.process.set(at_us, None);
        match change {
            // A node starts with `cluster_state:fail` and logs when that changes.
            ProcessChange::Started => self.state_fail.set(at_us, true),
            ProcessChange::Resumed => {}
            ProcessChange::Crashed(kind) => {
                self.process.set(at_us, Some(Problem::Crashed(kind)));
                self.state_fail.set(at_us, false);
            }
            ProcessChange::Stalled(kind) => self.process.set(at_us, Some(Problem::Stalled(kind))),
        }
    }

    /// A time before the first known epoch belongs to that one.
    fn by_epoch(&self, role: Role, span: Span) -> Vec<RoleSpan> {
        let mut parts = vec![RoleSpan {
            role,
            span,
            config_epoch: 0,
        }];
        if matches!(role, Role::Replica { .. }) {
            return parts;
        }
        for (span, config_epoch) in self
            .config_epoch
            .during(span)
            .filter(|(span, _)| span.length_us() > 0)
        {
            let before = parts.pop_if(|last| [0, config_epoch].contains(&last.config_epoch));
            let from_us = before.map_or(span.from_us, |before| before.span.from_us);
            parts.push(RoleSpan {
                role,
                span: Span::new(from_us, span.to_us),
                config_epoch,
            });
        }
        parts
    }

    fn finish(&self, info: &NodeInfo, run: Span) -> NodeTimeline {
        let roles = self
            .role
            .during(run)
            .filter(|(span, _)| span.length_us() > 0)
            .flat_map(|(span, role)| self.by_epoch(role, span));
        let mut problems = Vec::new();
        for (span, problem) in self.process.during(run).chain(self.isolation.during(run)) {
            problems.extend(problem.map(|problem| ProblemSpan { problem, span }));
        }
        problems.sort_by_key(|problem| problem.span.from_us);
        let state_fail = self.state_fail.during(run).filter(|(_, fails)| *fails);
        NodeTimeline {
            number: self.node,
            name: info.name.clone(),
            address: info.address.clone(),
            roles: roles.collect(),
            problems,
            state_fail: state_fail.map(|(span, _)| span).collect(),
        }
    }
}

fn master_of(slots: &SlotSet) -> Role {
    if slots.is_empty() {
        Role::EmptyMaster
    } else {
        Role::Master
    }
}

/// Adds the times in which nodes were isolated.
fn add_cuts(history: &History<'_>, nodes: &mut [Builder]) {
    let trace = history.trace;
    let mut contact = BusContact::new(&trace.header);
    let mut cuts = BTreeSet::new();
    for record in &trace.records {
        let Some(change) = contact.change(record) else {
            continue;
        };
        cuts.extend(&change.lost);
        for pair in &change.regained {
            cuts.remove(pair);
        }
        let problems = isolated_nodes(&cuts, nodes.len(), &history.slots.owners(record.at_us));
        for (node, problem) in nodes.iter_mut().zip(problems) {
            node.isolation.set(record.at_us, problem);
        }
    }
}

/// A node is isolated if it can exchange messages in both directions with at most half of the
/// masters, itself included. A node that has lost only some hosts is partly isolated, but not if
/// all lost hosts are themselves isolated: then it belongs to the majority, which continues to
/// work.
fn isolated_nodes(
    cuts: &BTreeSet<Pair>,
    count: usize,
    masters: &BTreeSet<NodeNumber>,
) -> Vec<Option<Problem>> {
    let mut severed: Vec<BTreeSet<usize>> = vec![BTreeSet::new(); count];
    for &(from, to) in cuts {
        let (from, to) = (usize::from(from), usize::from(to));
        if from < count && to < count {
            severed[from].insert(to);
            severed[to].insert(from);
        }
    }
    let isolated: Vec<bool> = severed
        .iter()
        .map(|lost| {
            let is_reachable = |master: &NodeNumber| !lost.contains(&usize::from(*master));
            !lost.is_empty() && !Quorum::among(masters, is_reachable).is_met()
        })
        .collect();
    severed
        .iter()
        .enumerate()
        .map(|(index, lost)| {
            if isolated[index] {
                Some(Problem::Isolated)
            } else if lost.iter().any(|&other| !isolated[other]) {
                Some(Problem::PartlyIsolated)
            } else {
                None
            }
        })
        .collect()
}
