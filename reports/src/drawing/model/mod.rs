//! The data behind every report about a run: what each node did, which faults were active, who
//! served the slots, and what the clients saw.
//!
//! The terminal output, the SVG and PNG timelines and the HTML report are all drawn from one
//! [`Model`], so they always agree. Times are microseconds since the start of the run, as in the
//! event log.

mod clients;
mod events;
mod failovers;
mod faults;
mod groups;
mod nodes;
mod programs;
mod short_names;
mod slots;
mod window;

use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use redrill_node::NodeId;
use redrill_sim::checkers::{self, Findings};
use redrill_sim::trace::{Event, Header, NodeNumber, Phase, Trace};

use crate::history::History;
pub use crate::history::Span;
use crate::results::measures::Measures;

pub(crate) use clients::FAILURES;
pub use clients::{Bucket, ClientActivity};
pub use events::{EventKind, EventLine, Importance};
pub use failovers::{Failover, FailoverPhase};
pub use faults::{FaultBand, WeatherGroup};
pub use groups::{EventGroup, FaultGroup};
pub use nodes::{NodeTimeline, Problem, ProblemSpan, Role, RoleSpan};
pub(crate) use programs::SLOW_US;
pub use programs::{Doing, ProgramLane};
pub(crate) use short_names::of as short_names;
pub use slots::{SlotCoverage, SlotGroup, SlotSpan};

/// Everything that reports show of a run.
#[derive(Clone, PartialEq, Debug)]
pub struct Model {
    pub header: Header,
    pub run: Span,
    /// The start of the first fault, or of the load if there is no fault. The timelines of the terminal
    /// and of picture files count from here.
    pub origin_us: u64,
    /// The part that reports show first: from 2 s before the first fault to 2 s after recovery.
    pub window: Span,
    pub phases: Vec<(Phase, Span)>,
    /// The nodes, grouped by zone.
    pub zones: Vec<Zone>,
    /// The drill's faults, and those weather events that were long enough to matter. By start time.
    pub faults: Vec<FaultBand>,
    /// All other weather events, grouped by kind.
    pub weather: Vec<WeatherGroup>,
    /// The promotions in chronological order.
    pub failovers: Vec<Failover>,
    /// The events in chronological order, without frequent ones that explain nothing (each write).
    pub events: Vec<EventLine>,
    /// Which slots were served, and by which nodes.
    pub slots: SlotCoverage,
    /// What the clients saw.
    pub clients: ClientActivity,
    pub programs: Vec<ProgramLane>,
    /// The names of the nodes in labels.
    short_names: Vec<String>,
}

#[derive(Clone, PartialEq, Debug)]
pub struct Zone {
    pub name: String,
    /// The nodes of this zone. Nodes that started as masters come first.
    pub nodes: Vec<NodeTimeline>,
}

impl Model {
    /// Checks and measures the run, then builds the model.
    #[must_use]
    pub fn of(trace: &Trace) -> Self {
        let findings = checkers::check(trace);
        let measures = Measures::of(trace, &findings);
        Self::new(trace, &findings, &measures)
    }

    /// Builds the model of a run that has already been checked and measured.
    #[must_use]
    pub fn new(trace: &Trace, findings: &Findings, measures: &Measures) -> Self {
        let end_us = trace.records.last().map_or(0, |record| record.at_us).max(1);
        let run = Span::new(0, end_us);
        let phases = phases(trace, run);
        let (faults, weather) = faults::faults(trace, run);
        let origin_us = origin(&faults, &phases);
        let names = NodeLookup::new(&trace.header);
        let history = History::new(trace, findings);
        let nodes = nodes::nodes(&history, &names, run);
        let slots = slots::coverage(&history);
        let failovers = failovers::failovers(&history, &names, measures);
        let events = events::lines(trace, &names, &faults);
        let window = window::around_incident(&failovers, run, origin_us, &slots, &faults);
        Self {
            header: trace.header.clone(),
            run,
            origin_us,
            window,
            phases,
            zones: by_zone(&trace.header, nodes),
            faults,
            weather,
            failovers,
            events,
            slots,
            clients: clients::activity(trace, run, &findings.ledger),
            programs: programs::lanes(trace, run),
            short_names: names.short.clone(),
        }
    }

    /// When the drill began. Pages count from here, as steps and stories do.
    pub(crate) fn began_us(&self) -> u64 {
        origin(&[], &self.phases)
    }

    /// All nodes, zone by zone.
    pub fn nodes(&self) -> impl Iterator<Item = &NodeTimeline> {
        self.zones.iter().flat_map(|zone| &zone.nodes)
    }

    /// The name of a node for labels: without the start that all names of the cluster share.
    #[must_use]
    pub fn short_name(&self, node: NodeNumber) -> &str {
        let name = self.short_names.get(usize::from(node));
        name.map_or("?", String::as_str)
    }

    /// Selects the nodes to draw in a part of the run. If there are more than `all` nodes, only
    /// `some` are selected: the old and the new master of each failover, then nodes that were hit by
    /// a fault, then those with the most events.
    #[must_use]
    pub fn nodes_to_draw(&self, part: Span, all: usize, some: usize) -> BTreeSet<NodeNumber> {
        if self.nodes().count() <= all {
            return self.nodes().map(|node| node.number).collect();
        }
        let mut scores: BTreeMap<NodeNumber, usize> = self
            .nodes()
            .map(|node| {
                let problems = node.problems.iter();
                let hit = problems
                    .filter(|problem| problem.span.overlaps(part))
                    .count();
                (node.number, hit * 1000)
            })
            .collect();
        let story = self
            .important_events()
            .filter(|event| part.contains(event.at_us));
        for event in story {
            let leads = matches!(event.kind, EventKind::Won | EventKind::Election);
            if let Some(importance) = event.node.and_then(|node| scores.get_mut(&node)) {
                *importance += if leads { 100 } else { 1 };
            }
        }
        scores.retain(|_, importance| *importance > 0);
        let mut order: Vec<(NodeNumber, usize)> = scores.into_iter().collect();
        order.sort_by_key(|(node, importance)| (std::cmp::Reverse(*importance), *node));
        let failovers = self.failovers.iter();
        let failovers = failovers.filter(|failover| failover.span().overlaps(part));
        let masters =
            failovers.flat_map(|failover| failover.master.into_iter().chain([failover.winner]));
        let mut selected = BTreeSet::new();
        for node in masters.chain(order.into_iter().map(|(node, _)| node)) {
            if selected.len() < some {
                selected.insert(node);
            }
        }
        selected
    }

    /// For example `master, epoch 7` or `replica of m1`.
    pub(crate) fn role_words(&self, span: &RoleSpan) -> String {
        match span.role {
            Role::Master if span.config_epoch > 0 => format!("master, epoch {}", span.config_epoch),
            Role::Master => "master".to_owned(),
            Role::EmptyMaster => "master without slots".to_owned(),
            Role::Replica { of: Some(master) } => format!("replica of {}", self.short_name(master)),
            Role::Replica { of: None } => "replica".to_owned(),
        }
    }

    /// The zones that have some of these nodes, each with its name and those nodes.
    pub(crate) fn zones_of(&self, drawn: &BTreeSet<NodeNumber>) -> Vec<(&str, Vec<&NodeTimeline>)> {
        let is_drawn = |node: &&NodeTimeline| drawn.contains(&node.number);
        let zones = self.zones.iter().filter_map(|zone| {
            let nodes: Vec<_> = zone.nodes.iter().filter(is_drawn).collect();
            (!nodes.is_empty()).then_some((zone.name.as_str(), nodes))
        });
        zones.collect()
    }

    /// The events that are always shown.
    pub(crate) fn important_events(&self) -> impl Iterator<Item = &EventLine> {
        self.events
            .iter()
            .filter(|event| event.importance == Importance::High)
    }

    pub(crate) fn has_problem(&self, problem: Problem) -> bool {
        let mut spans = self.nodes().flat_map(|node| &node.problems);
        spans.any(|span| span.problem == problem)
    }

    /// Seconds since the first fault, with a sign unless they are 0: `+2.108`.
    pub(crate) fn relative_seconds(&self, at_us: u64, minus: &str) -> String {
        let ms = self.relative_ms(at_us).round() as i64;
        let sign = match ms {
            0 => "",
            1.. => "+",
            _ => minus,
        };
        let ms = ms.unsigned_abs();
        format!("{sign}{}.{:03}", ms / 1000, ms % 1000)
    }

    /// Milliseconds between the first fault and this instant; negative before the fault.
    #[must_use]
    pub fn relative_ms(&self, at_us: u64) -> f64 {
        (at_us as f64 - self.origin_us as f64) / 1000.0
    }
}

/// Finds the number and the name of a node by its id.
#[derive(Clone, Debug)]
pub(crate) struct NodeLookup<'a> {
    header: &'a Header,
    numbers: LiteMap<NodeId, NodeNumber>,
    /// For labels, by node number.
    short: Vec<String>,
}

impl<'a> NodeLookup<'a> {
    pub(crate) fn new(header: &'a Header) -> Self {
        let numbers = header
            .nodes
            .iter()
            .zip(0..)
            .map(|(node, number)| (node.id, number));
        let names: Vec<&str> = header.nodes.iter().map(|node| node.name.as_str()).collect();
        Self {
            header,
            numbers: numbers.collect(),
            short: short_names::of(&names, 12),
        }
    }

    /// The number of the node with this id; `None` if it is not part of the drill.
    pub(crate) fn number(&self, id: NodeId) -> Option<NodeNumber> {
        self.numbers.get(&id).copied()
    }

    /// Whether a node with this number exists. Logs that are read from a file may contain any
    /// number.
    pub(crate) fn has(&self, number: NodeNumber) -> bool {
        usize::from(number) < self.header.nodes.len()
    }

    /// The node's name in the drill, or the first 8 characters of its id if it has none.
    pub(crate) fn name(&self, id: NodeId) -> String {
        let name = |number| self.header.nodes[usize::from(number)].name.clone();
        self.number(id).map_or_else(|| unknown(id), name)
    }

    /// Like [`Self::name`], for labels.
    pub(crate) fn short_name(&self, id: NodeId) -> String {
        let name = |number| self.short[usize::from(number)].clone();
        self.number(id).map_or_else(|| unknown(id), name)
    }
}

fn unknown(id: NodeId) -> String {
    id.to_string().chars().take(8).collect()
}

fn by_zone(header: &Header, nodes: Vec<NodeTimeline>) -> Vec<Zone> {
    let mut zones: Vec<Zone> = header
        .zones
        .iter()
        .map(|name| Zone {
            name: name.clone(),
            nodes: Vec::new(),
        })
        .collect();
    // Nodes whose zone does not exist in the drill are listed in an extra zone.
    zones.push(Zone {
        name: "?".to_owned(),
        nodes: Vec::new(),
    });
    for node in nodes {
        let zone = header.nodes[usize::from(node.number)].zone;
        let index = zone.min(header.zones.len());
        zones[index].nodes.push(node);
    }
    zones.retain(|zone| !zone.nodes.is_empty());
    zones
}

fn phases(trace: &Trace, run: Span) -> Vec<(Phase, Span)> {
    let mut phases: Vec<(Phase, Span)> = Vec::new();
    for (_, record) in trace.ordered_records() {
        let Event::Phase { phase } = record.event else {
            continue;
        };
        if let Some((_, span)) = phases.last_mut() {
            span.to_us = record.at_us;
        }
        phases.push((phase, Span::new(record.at_us, run.to_us)));
    }
    phases
}

fn origin(faults: &[FaultBand], phases: &[(Phase, Span)]) -> u64 {
    let disturbed = phases
        .iter()
        .find(|(phase, _)| *phase == Phase::Disturb)
        .map_or(0, |(_, span)| span.from_us);
    faults.first().map_or(disturbed, |fault| fault.span.from_us)
}

#[cfg(test)]
mod tests;
