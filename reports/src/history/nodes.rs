//! Each node over time: its settings, its status, and when it was absent.

use std::collections::BTreeSet;

use litemap::LiteMap;
use redrill_node::{Fact, SlotRange};
use redrill_sim::checkers::ClusterModel;
use redrill_sim::contact::Pair;
use redrill_sim::judge::cluster_state::Quorum;
use redrill_sim::succession::Settings;
use redrill_sim::trace::{Event, FaultKind, NodeNumber, Record};

use super::Announcements;
use super::faults::{Fault, Faults};
use super::status::{Cause, Status};
use super::time::{Changes, Span};

/// A time in which a node was dead, stalled, or cut off from a quorum of the masters.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Absence {
    pub(crate) node: NodeNumber,
    pub(crate) span: Span,
    /// The fault that made it a failure.
    pub(crate) fault: Option<Fault>,
    /// Another node answers at its address, or it has lost its files. So it never really returns.
    pub(crate) is_displaced: bool,
    /// Whether it ran at the start, but reached no quorum of the masters.
    pub(crate) is_cut_off: bool,
    /// Whether enough masters lost contact with it to mark it FAIL. After a partial cut, it can lack a quorum, and they too.
    pub(crate) is_missed: bool,
    /// Whether its process was only stalled, and never ended.
    pub(crate) is_paused: bool,
    /// Its slots at the start, if it was a master.
    pub(crate) slots: Vec<SlotRange>,
    /// The nodes that were its replicas at some time of it.
    pub(crate) replicas: Vec<NodeNumber>,
}

#[derive(Debug)]
pub(super) struct Node {
    pub(super) status: Changes<Status>,
    /// Its master while it cannot reach that one, with the fault behind that.
    pub(super) detached: Changes<Option<(NodeNumber, Option<Fault>)>>,
    pub(super) settings: Changes<Settings>,
    /// The step that last set each directive.
    pub(super) set_by: LiteMap<String, Fault>,
    absences: Vec<Absence>,
}

#[derive(Debug)]
pub(crate) struct Nodes {
    pub(super) all: Vec<Node>,
    pub(crate) faults: Faults,
    pub(crate) announcements: Announcements,
    timeout_us: Changes<u64>,
    /// The pairs without contact on the client port.
    pub(super) unreachable: BTreeSet<Pair>,
    /// The nodes whose status or slots may have changed in this instant.
    changed: BTreeSet<NodeNumber>,
    /// The version of the model's connectivity at the last update; `None` if all nodes need one.
    version: Option<u64>,
}

impl Nodes {
    pub(super) fn new(model: &ClusterModel<'_>) -> Self {
        let all = model.nodes().map(|(_, node)| Node {
            status: Changes::new(Status {
                cause: Some(Cause::Rejoining),
                fault: None,
            }),
            detached: Changes::default(),
            settings: Changes::new(node.settings),
            set_by: LiteMap::new(),
            absences: Vec::new(),
        });
        Self {
            all: all.collect(),
            faults: Faults::default(),
            announcements: Announcements::default(),
            timeout_us: Changes::new(model.node_timeout_us()),
            unreachable: BTreeSet::new(),
            changed: BTreeSet::new(),
            version: None,
        }
    }

    /// The node-timeout in force: the median of the masters.
    pub(crate) fn timeout_us(&self, at_us: u64) -> u64 {
        self.timeout_us.at(at_us)
    }

    /// In chronological order.
    pub(crate) fn absences(&self, node: NodeNumber) -> &[Absence] {
        self.get(node).map_or(&[], |node| &node.absences)
    }

    pub(crate) fn absences_during(&self, node: NodeNumber, span: Span) -> &[Absence] {
        let all = self.absences(node);
        let rest = &all[all.partition_point(|absence| absence.span.to_us <= span.from_us)..];
        &rest[..rest.partition_point(|absence| absence.span.from_us <= span.to_us)]
    }

    /// Since when a replica has not reached its master, with the fault behind it.
    pub(crate) fn detachment(
        &self,
        replica: NodeNumber,
        at_us: u64,
    ) -> Option<(u64, Option<Fault>)> {
        let (span, detached) = self
            .get(replica)?
            .detached
            .during(Span::new(0, at_us))
            .last()?;
        detached.map(|(_, fault)| (span.from_us, fault))
    }

    pub(crate) fn absence_at(&self, node: NodeNumber, at_us: u64) -> Option<&Absence> {
        self.absences_during(node, Span::new(at_us, at_us)).first()
    }

    pub(crate) fn absences_of_masters(&self) -> impl Iterator<Item = &Absence> {
        let all = self.all.iter().flat_map(|node| &node.absences);
        all.filter(|absence| !absence.slots.is_empty())
    }

    /// Whether the node had really failed by this time, so that a failover was right.
    pub(crate) fn is_failure(&self, absence: &Absence, at_us: u64) -> bool {
        let is_long = self.reaches_timeout(absence.span.until(at_us));
        absence.is_displaced || is_long && !absence.fault.is_some_and(Fault::spares_the_host)
    }

    /// Whether the node-timeout in force ran out during a span.
    pub(crate) fn reaches_timeout(&self, span: Span) -> bool {
        let mut timeouts = self.timeout_us.during(span);
        timeouts.any(|(part, timeout_us)| part.to_us >= span.from_us.saturating_add(timeout_us))
    }

    pub(super) fn get(&self, node: NodeNumber) -> Option<&Node> {
        self.all.get(usize::from(node))
    }

    /// Takes a record that the model does not include yet.
    pub(super) fn observe(&mut self, model: &ClusterModel<'_>, index: usize, record: &Record) {
        self.faults.observe(index, record);
        self.announcements.observe(model, record);
        let event = &record.event;
        if let Event::Node { node, fact } = event {
            let may_lose_quorum = matches!(fact, Fact::PossiblyFailing { .. })
                && model.node(*node).is_some_and(|now| !now.state_ok);
            if (changes_service(fact) || may_lose_quorum) && self.get(*node).is_some() {
                self.changed.insert(*node);
            }
        } else if event.update_unreachable(&mut self.unreachable) {
            self.version = None;
        } else if let Event::Operator {
            node,
            command,
            failed: false,
            ..
        } = event
        {
            self.configure(*node, command);
        } else if let Event::DiskErased { node } = event {
            self.displace(*node);
        } else if let Event::AddressChanged { node, address } = event {
            for other in model.displaced_by(*node, address) {
                self.displace(other);
            }
        }
    }

    fn configure(&mut self, number: NodeNumber, command: &str) {
        let step = self.faults.on(number, |kind| kind == FaultKind::Run);
        let Some(node) = self.all.get_mut(usize::from(number)) else {
            return;
        };
        let settings = redrill_sim::scenario::commands::settings(command);
        if !settings.is_empty() {
            let pairs = settings.iter().map(|(name, value)| (&**name, &**value));
            self.announcements.configure(number, pairs.clone());
            node.set_by
                .extend(pairs.filter_map(|(name, _)| Some((name.to_owned(), step?))));
            self.version = None;
        }
    }

    fn displace(&mut self, node: NodeNumber) {
        let node = self.all.get_mut(usize::from(node));
        if let Some(absence) = node.and_then(Node::open_absence) {
            absence.is_displaced = true;
        }
    }

    /// Records the present state of the model, and returns the nodes that may have changed.
    pub(super) fn update(&mut self, model: &ClusterModel<'_>) -> BTreeSet<NodeNumber> {
        let version = model.connectivity.version();
        if self.version.replace(version) != Some(version) {
            self.changed.extend(model.nodes().map(|(node, _)| node));
            self.update_settings(model);
        }
        let changed = std::mem::take(&mut self.changed);
        for &node in &changed {
            self.update_absence(model, node);
            let master = model.node(node).and_then(|now| now.replica_of);
            let of_master =
                master.and_then(|master| self.all.get_mut(usize::from(master))?.open_absence());
            if let Some(absence) = of_master.filter(|absence| !absence.replicas.contains(&node)) {
                absence.replicas.push(node);
            }
            let lost = master.filter(|master| !self.reaches(model, node, *master));
            let detached = &mut self.all[usize::from(node)].detached;
            if detached.at(model.now_us()).map(|(master, _)| master) != lost {
                let with_fault = |master| (master, self.faults.separating(model, node, master));
                detached.set(model.now_us(), lost.map(with_fault));
            }
        }
        for &node in &changed {
            self.update_status(model, node);
        }
        changed
    }

    fn update_settings(&mut self, model: &ClusterModel<'_>) {
        for (own, (_, now)) in self.all.iter_mut().zip(model.nodes()) {
            own.settings.set(model.now_us(), now.settings);
        }
        let masters = model.nodes().filter(|(node, now)| now.view.votes(*node));
        let mut timeouts: Vec<u64> = masters
            .map(|(_, now)| now.settings.node_timeout_us)
            .collect();
        timeouts.sort_unstable();
        if let Some(median_us) = timeouts.get(timeouts.len().saturating_sub(1) / 2) {
            self.timeout_us.set(model.now_us(), *median_us);
        }
    }

    fn update_absence(&mut self, model: &ClusterModel<'_>, node: NodeNumber) {
        let now_us = model.now_us();
        let is_absent = !model.connectivity.is_running(node) || model.is_cut_off(node);
        let is_paused = model.node(node).is_some_and(|now| now.pause.is_some());
        let own = &mut self.all[usize::from(node)];
        match (own.open_absence(), is_absent) {
            (None, false) => {}
            (Some(absence), false) => {
                absence.span.to_us = now_us;
                self.faults.has_returned(node);
            }
            (None, true) => own.absences.push(Absence {
                node,
                span: Span::since(now_us),
                fault: self.faults.silencing(model, node),
                is_displaced: false,
                is_paused,
                is_missed: is_missed(model, node),
                is_cut_off: model.connectivity.is_running(node),
                slots: own_slots(model, node),
                replicas: replicas(model, node).collect(),
            }),
            (Some(absence), true) => {
                absence.is_paused &= is_paused;
                absence.is_missed = is_missed(model, node);
                // A fault that was no failure by itself passes the blame on to the next one, until a replica takes over.
                let is_short = now_us - absence.span.from_us < self.timeout_us.at(now_us);
                let is_harmless =
                    |old: Fault| old.spares_the_host() || is_short && self.faults.has_ended(old);
                let is_worse =
                    |new: &Fault| !new.spares_the_host() && new.kind != FaultKind::Restart;
                let is_master =
                    |node: &NodeNumber| model.node(*node).is_some_and(|now| now.view.votes(*node));
                if absence.fault.is_none_or(is_harmless) && !absence.replicas.iter().any(is_master)
                {
                    let next = self.faults.silencing(model, node).filter(is_worse);
                    absence.fault = next.or(absence.fault);
                }
            }
        }
    }
}

impl Node {
    fn open_absence(&mut self) -> Option<&mut Absence> {
        self.absences
            .last_mut()
            .filter(|last| !last.span.has_ended())
    }
}

fn is_missed(model: &ClusterModel<'_>, node: NodeNumber) -> bool {
    let links = &model.connectivity;
    !links.is_running(node)
        || model.node(node).is_some_and(|now| {
            Quorum::among(now.view.voting_masters(), |voter| links.is_cut(node, voter)).is_met()
        })
}

/// The slots that a master owns in its own view.
pub(super) fn own_slots(model: &ClusterModel<'_>, node: NodeNumber) -> Vec<SlotRange> {
    let master = model
        .node(node)
        .filter(|now| now.replica_of.is_none() && !model.is_outside(node));
    master.map_or_else(Vec::new, |now| now.view.slots.ranges_of(node).collect())
}

pub(super) fn replicas(
    model: &ClusterModel<'_>,
    master: NodeNumber,
) -> impl Iterator<Item = NodeNumber> {
    let nodes = model.nodes();
    nodes.filter_map(move |(node, now)| (now.replica_of == Some(master)).then_some(node))
}

const fn changes_service(fact: &Fact) -> bool {
    matches!(
        fact,
        Fact::ClusterState { .. }
            | Fact::SlotsOwned { .. }
            | Fact::Role { .. }
            | Fact::Started { .. }
            | Fact::HandshakeCompleted { .. }
            | Fact::Service { .. }
            | Fact::GoodReplicas { .. }
            | Fact::WritesPaused
            | Fact::WritesResumed
            | Fact::DiskFailed { .. }
            | Fact::DiskRecovered
    )
}
