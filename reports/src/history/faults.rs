//! The faults of a run, and which of them explains what a node suffers.

use std::collections::BTreeMap;

use litemap::LiteMap;
use redrill_sim::checkers::ClusterModel;
use redrill_sim::trace::{
    Event, FaultEvent, FaultKind, FaultSource, FaultTargets, NodeNumber, PauseKind, Record, Trace,
};
use redrill_sim::weather::WeatherKind;

use super::{History, Span};

/// Something that a step or the weather did. A rolling update does several things.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Fault {
    source: FaultSource,
    pub(crate) weather: Option<WeatherKind>,
    pub(crate) kind: FaultKind,
    pub(crate) began_us: u64,
    /// Its index in the log.
    pub(crate) record: usize,
}

impl Fault {
    pub(crate) fn targets(self, trace: &Trace) -> Option<&FaultTargets> {
        match trace.records[self.record].event.fault()? {
            FaultEvent::Began { targets, .. } => Some(targets),
            FaultEvent::Ended(_) => None,
        }
    }

    pub(crate) const fn step(self) -> Option<u16> {
        match self.source {
            FaultSource::Step(step) => Some(step),
            FaultSource::Weather(_) => None,
        }
    }

    /// Whether it is a pause or a spell, which is no failure however long it lasts. The action of a step is judged by its
    /// length, also if the weather repeats it.
    pub(crate) fn spares_the_host(self) -> bool {
        self.is_passing_weather() && self.weather != Some(WeatherKind::Disturbance)
    }

    /// Whether it is weather that ends no process, and takes no zone away.
    pub(crate) fn is_passing_weather(self) -> bool {
        self.weather.is_some_and(WeatherKind::host_survives)
    }
}

#[derive(Debug, Default)]
pub(crate) struct Faults {
    /// The first fault of each source, and until when the source was active.
    pub(crate) sources: LiteMap<FaultSource, (Fault, Span)>,
    /// The faults that still act on each node, the oldest first.
    hits: BTreeMap<NodeNumber, Vec<Fault>>,
    /// When each node last answered the operator.
    replied_us: LiteMap<NodeNumber, u64>,
    /// The command that each node has not answered yet. The step of a `preStop` hook ends before that.
    pub(super) unanswered: LiteMap<NodeNumber, Fault>,
}

impl Faults {
    pub(super) fn observe(&mut self, index: usize, record: &Record) {
        if let Event::Operator { node, .. } = record.event {
            self.replied_us.insert(node, record.at_us);
            self.unanswered.remove(&node);
        }
        match record.event.fault() {
            Some(FaultEvent::Began {
                source,
                fault,
                weather,
                targets,
            }) if !targets.is_empty() => {
                let fault = Fault {
                    source,
                    weather,
                    kind: fault,
                    began_us: record.at_us,
                    record: index,
                };
                let span = Span::since(record.at_us);
                self.sources.entry(source).or_insert((fault, span));
                for node in &targets.nodes {
                    self.hits.entry(*node).or_default().push(fault);
                    if fault.kind == FaultKind::Run {
                        self.unanswered.insert(*node, fault);
                    }
                }
            }
            Some(FaultEvent::Ended(source)) => {
                if let Some((_, span)) = self.sources.get_mut(&source) {
                    span.to_us = record.at_us;
                }
                for hits in self.hits.values_mut() {
                    hits.retain(|fault| fault.source != source);
                }
            }
            Some(FaultEvent::Began { .. }) | None => {}
        }
    }

    /// A crash explains nothing that happens after the node has returned from it.
    pub(super) fn has_returned(&mut self, node: NodeNumber) {
        let hits = self.hits.entry(node).or_default();
        hits.retain(|fault| !matches!(fault.kind, FaultKind::Crash(_) | FaultKind::Restart));
    }

    /// The passing weather that was active for most of a time.
    pub(crate) fn passing_weather(&self, span: Span) -> Option<WeatherKind> {
        let passing = self
            .sources
            .values()
            .filter(|(fault, _)| fault.is_passing_weather());
        let shares =
            passing.map(|(fault, active)| (active.within(span).length_us(), fault.weather));
        let total_us: u64 = shares.clone().map(|(us, _)| us).sum();
        let (_, longest) = shares.max()?;
        longest.filter(|_| 2 * total_us > span.length_us())
    }

    /// The time in which a step or the weather was active. `None` if it hit nothing.
    pub(crate) fn span(&self, source: FaultSource) -> Option<Span> {
        self.sources.get(&source).map(|(_, span)| *span)
    }

    pub(super) fn has_ended(&self, fault: Fault) -> bool {
        self.sources[&fault.source].1.has_ended()
    }

    /// The newest fault of these kinds that acts on a node.
    pub(super) fn on(&self, node: NodeNumber, kinds: impl Fn(FaultKind) -> bool) -> Option<Fault> {
        let mut hits = self.hits.get(&node)?.iter().copied();
        hits.rfind(|fault| kinds(fault.kind))
    }

    /// The operator's command that a node is executing.
    pub(super) fn command(&self, node: NodeNumber, now_us: u64) -> Option<Fault> {
        let command = self.on(node, |kind| kind == FaultKind::Run)?;
        let is_its_reply = |at_us| (command.began_us + 1..now_us).contains(at_us);
        (!self.replied_us.get(&node).is_some_and(is_its_reply)).then_some(command)
    }

    /// The fault that cuts the links of a node. One that has just begun explains a change best.
    pub(super) fn cutting(&self, model: &ClusterModel<'_>, node: NodeNumber) -> Option<Fault> {
        let new = self
            .on(node, FaultKind::affects_links)
            .filter(|fault| fault.began_us == model.now_us());
        let source = model.connectivity.cut_by(node);
        let worst = source.and_then(|source| self.first_of(source));
        new.into_iter()
            .chain(worst)
            .max_by_key(|fault| fault.began_us)
    }

    /// The fault that keeps a replica from its master.
    pub(super) fn separating(
        &self,
        model: &ClusterModel<'_>,
        replica: NodeNumber,
        master: NodeNumber,
    ) -> Option<Fault> {
        self.first_of(model.connectivity.cut_between(replica, master)?)
    }

    fn first_of(&self, source: FaultSource) -> Option<Fault> {
        self.sources.get(&source).map(|(first, _)| *first)
    }

    /// The fault because of which a node does not answer.
    pub(super) fn silencing(&self, model: &ClusterModel<'_>, node: NodeNumber) -> Option<Fault> {
        if model.connectivity.is_running(node) {
            return self.cutting(model, node);
        }
        let pause = model.node(node)?.pause;
        // A process saves its data before it ends, and loads them after its start.
        let restarts = |kind| matches!(kind, FaultKind::Crash(_) | FaultKind::Restart);
        let fault = self.on(node, |kind| match pause {
            None => restarts(kind) || kind == FaultKind::FullDisk,
            Some(PauseKind::Migrate) => kind == FaultKind::Run,
            Some(_) => restarts(kind) || kind.stops_processes() || kind.may_block_event_loop(),
        });
        fault.or_else(|| self.command(node, model.now_us()))
    }
}

impl History<'_> {
    /// The last fault of the links of a node during a span. The weather is background, so a step comes first.
    pub(crate) fn link_fault(&self, node: NodeNumber, span: Span) -> Option<Fault> {
        self.last_on(node, |fault, active| {
            fault.kind.affects_links() && active.overlaps(span)
        })
    }

    /// The last fault of this kind that has hit a node up to a time.
    pub(crate) fn last_fault(
        &self,
        node: NodeNumber,
        kind: FaultKind,
        at_us: u64,
    ) -> Option<Fault> {
        self.last_on(node, |fault, _| {
            fault.kind == kind && fault.began_us <= at_us
        })
    }

    fn last_on(&self, node: NodeNumber, is_wanted: impl Fn(Fault, Span) -> bool) -> Option<Fault> {
        self.nodes
            .faults
            .sources
            .values()
            .filter(|(fault, active)| is_wanted(*fault, *active))
            .map(|(fault, _)| *fault)
            .filter(|fault| {
                fault
                    .targets(self.trace)
                    .is_some_and(|hit| hit.nodes.contains(&node))
            })
            .max_by_key(|fault| {
                (
                    fault.kind.affects_links() && fault.step().is_some(),
                    fault.record,
                )
            })
    }
}
