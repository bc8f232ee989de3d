//! Finds the record behind a moment of the history, and makes an event of it.

use std::collections::BTreeSet;

use litemap::LiteMap;
use redrill_node::Fact;
use redrill_sim::log::supervised::Happening;
use redrill_sim::trace::{Event, FaultEvent, FaultSource, NodeNumber, Phase, Record, Trace};
use redrill_sim::weather::WeatherKind;

use super::{Because, StoryEvent, StoryEventKind, list};
use crate::history::{Span, since_ms};

pub(super) struct Log<'t> {
    pub(super) trace: &'t Trace,
    formed_us: u64,
    /// For each node, the indexes of the records about its process, its role and its replication link.
    landmarks: LiteMap<NodeNumber, Vec<usize>>,
    /// The indexes of the records among which [`Self::twist`] looks.
    twists: Vec<usize>,
}

impl<'t> Log<'t> {
    pub(super) fn new(trace: &'t Trace) -> Self {
        let mut log = Self {
            trace,
            formed_us: 0,
            landmarks: LiteMap::new(),
            twists: Vec::new(),
        };
        for (index, record) in trace.records.iter().enumerate() {
            if let Some(node) = node_of(&record.event).filter(|_| is_landmark(&record.event)) {
                log.landmarks.entry(node).or_default().push(index);
            } else if record.event.begins(Phase::Disturb) {
                log.formed_us = record.at_us;
            } else if matches!(
                record.event,
                Event::DiskErased { .. }
                    | Event::Node {
                        fact: Fact::Fatal { .. },
                        ..
                    }
            ) || record.event.supervised().is_some()
            {
                log.twists.push(index);
            }
        }
        log
    }

    pub(super) fn record(&self, index: usize) -> &'t Record {
        &self.trace.records[index]
    }

    pub(super) fn landmarks(
        &self,
        node: NodeNumber,
    ) -> impl DoubleEndedIterator<Item = (usize, &'t Record)> {
        let indexes = self.landmarks.get(&node).into_iter().flatten();
        indexes.map(|index| (*index, self.record(*index)))
    }

    /// The last such record of one instant.
    pub(super) fn find(&self, at_us: u64, is_wanted: impl Fn(&Event) -> bool) -> Option<usize> {
        let records = &self.trace.records;
        let end = records.partition_point(|record| record.at_us <= at_us);
        (0..end)
            .rev()
            .take_while(|index| records[*index].at_us == at_us)
            .find(|index| is_wanted(&records[*index].event))
    }

    /// The record with which something changed for a node. A change of the network has none of that node.
    pub(super) fn change(&self, node: NodeNumber, at_us: u64) -> Option<usize> {
        self.find(at_us, |event| {
            event.data().is_none() && node_of(event) == Some(node)
        })
        .or_else(|| self.find(at_us, |event| event.data().is_none()))
    }

    pub(super) fn promotion(&self, winner: NodeNumber, at_us: u64) -> Option<usize> {
        self.find(at_us, |event| matches!(event, Event::Node { node, fact: Fact::ElectionWon { .. } } if *node == winner))
    }

    pub(super) fn name(&self, node: NodeNumber) -> &'t str {
        self.trace
            .header
            .nodes
            .get(usize::from(node))
            .map_or("an unknown node", |info| &info.name)
    }

    pub(super) fn names(&self, nodes: &[NodeNumber]) -> String {
        list(
            &nodes
                .iter()
                .map(|node| self.name(*node))
                .collect::<Vec<_>>(),
        )
    }

    pub(super) fn event(
        &self,
        index: usize,
        kind: StoryEventKind,
        nodes: &[NodeNumber],
        text: String,
    ) -> StoryEvent {
        StoryEvent {
            at_ms: since_ms(self.record(index).at_us, self.formed_us),
            line: index + 2,
            kind,
            text,
            step: None,
            because: BTreeSet::new(),
            nodes: nodes
                .iter()
                .map(|node| self.name(*node).to_owned())
                .collect(),
        }
    }

    /// `None` if no fault begins with this record.
    pub(super) fn fault(&self, index: usize) -> Option<StoryEvent> {
        let FaultEvent::Began {
            source,
            weather,
            targets,
            ..
        } = self.record(index).event.fault()?
        else {
            return None;
        };
        let (step, source) = match source {
            // The states of nodes are steps too, which the user has not written.
            FaultSource::Step(step) if self.record(index).at_us < self.formed_us => {
                (Some(step), "Before the drill".to_owned())
            }
            FaultSource::Step(step) => (Some(step), format!("Step {}", u32::from(step) + 1)),
            FaultSource::Weather(_) if weather == Some(WeatherKind::Probe) => {
                (None, "Probe".to_owned())
            }
            FaultSource::Weather(_) => (None, "Weather".to_owned()),
        };
        let text = format!("{source}: {}.", self.short(&targets.words, &targets.nodes));
        let event = self.event(index, StoryEventKind::Fault, &targets.nodes, text);
        Some(StoryEvent { step, ..event }.because([Because::Fault]))
    }

    /// The log has a fault only in words. We drop their addresses, and the list of all hosts that follows a partition.
    fn short(&self, words: &str, nodes: &[NodeNumber]) -> String {
        let infos = nodes
            .iter()
            .filter_map(|node| self.trace.header.nodes.get(usize::from(*node)));
        let list = infos
            .clone()
            .next()
            .and_then(|first| words.rfind(&format!(" [{} (", first.name)));
        let words = words[..list.unwrap_or(words.len())].to_owned();
        infos.fold(words, |words, info| {
            words.replace(&format!(" ({})", info.address), "")
        })
    }

    /// The first time in a span that a probe stopped a node, or that it ended itself or lost its files. No step says that.
    pub(super) fn twist(&self, master: NodeNumber, span: Span) -> Option<StoryEvent> {
        let before = self
            .twists
            .partition_point(|index| self.record(*index).at_us < span.from_us);
        let twists = self.twists[before..]
            .iter()
            .map(|index| (*index, self.record(*index)));
        let mut during = twists.take_while(|(_, record)| record.at_us < span.to_us);
        during.find_map(|(index, record)| {
            let predicate = if matches!(record.event, Event::DiskErased { node } if node == master)
            {
                "lost its files, and with them its node id"
            } else if let Event::Node {
                node,
                fact: Fact::Fatal { error },
            } = &record.event
                && *node == master
            {
                &format!("ended itself: {}", error.trim_end_matches('.'))
            } else {
                &record
                    .event
                    .supervised()
                    .filter(|seen| seen.node == master && seen.what == Happening::ProbeFailed)?
                    .words
            };
            Some(self.event(
                index,
                StoryEventKind::Change,
                &[master],
                format!("{} {predicate}.", self.name(master)),
            ))
        })
    }

    /// `m1 acknowledged a write of c2`
    pub(super) fn acknowledgement(&self, index: usize) -> Option<String> {
        let event = &self.record(index).event;
        if let Event::Operator { node, command, .. } = event {
            return Some(format!(
                "{} acknowledged `{}`",
                self.name(*node),
                console::truncate_str(command, 40, "...")
            ));
        }
        let Event::Operation(operation) = event else {
            return None;
        };
        let client = self
            .trace
            .header
            .clients
            .get(usize::from(operation.client))?;
        Some(format!(
            "{} acknowledged a write of {}",
            self.name(operation.node?),
            client.name
        ))
    }
}

pub(super) const fn node_of(event: &Event) -> Option<NodeNumber> {
    let (Event::Node { node, .. } | Event::Process { node, .. }) = event else {
        return None;
    };
    Some(*node)
}

const fn is_landmark(event: &Event) -> bool {
    let Event::Node { fact, .. } = event else {
        return matches!(event, Event::Process { .. });
    };
    matches!(
        fact,
        Fact::Role { .. }
            | Fact::ElectionWon { .. }
            | Fact::FullResyncDone { .. }
            | Fact::PartialResyncDone { .. }
    )
}
