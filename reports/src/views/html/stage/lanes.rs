//! The strip below the picture: the faults, and for each row when its shards took writes.

use std::collections::BTreeSet;

use redrill_sim::trace::{ClientNumber, FaultKind, FaultSource, NodeNumber, Trace};
use rustc_hash::FxHashSet;
use serde::Serialize;

use super::flows::{EARLY_US, Flows};
use super::seats::Seats;
use crate::drawing::model::Model;
use crate::history::{Cause, History, Outage, Span, State};
use crate::results::measures::{Measures, Story, StoryEventKind};
use crate::results::words::list;
use crate::text::counted;
use crate::views::html::stories::key;

/// A lane with more leaves out those that are shorter than this part of the run, which is less than a pixel.
const MOST_OUTAGES: usize = 2000;

const MOST_NAMED: usize = 3;

#[derive(Serialize)]
pub(super) struct Bar {
    from: u64,
    to: u64,
    words: String,
    step: Option<u16>,
    nodes: Vec<NodeNumber>,
    clients: Vec<u16>,
}

#[derive(Serialize)]
pub(super) struct Lane {
    title: String,
    parts: Vec<Part>,
    losses: Vec<Part>,
}

#[derive(Serialize)]
struct Part {
    from: u64,
    to: u64,
    look: Look,
    words: String,
    story: Option<String>,
}

/// The worst last.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
enum Look {
    Served,
    /// Served, but not for all clients.
    Partly,
    /// Only because of another shard.
    Stopped,
    Losing,
    Down,
    Loss,
}

/// Writes that were lost together.
pub(super) struct Loss<'a> {
    /// The index of the record with which they were gone.
    pub(super) record: usize,
    /// It had acknowledged them.
    pub(super) node: NodeNumber,
    pub(super) story: &'a Story,
}

pub(super) fn losses<'a>(
    trace: &'a Trace,
    measures: &'a Measures,
) -> impl Iterator<Item = Loss<'a>> {
    measures.stories.iter().filter_map(|story| {
        let end = story
            .events
            .iter()
            .find(|event| event.kind == StoryEventKind::Loss)?;
        let node = trace
            .header
            .nodes
            .iter()
            .position(|node| end.nodes.contains(&node.name))? as NodeNumber;
        Some(Loss {
            record: end.record().filter(|index| *index < trace.records.len())?,
            node,
            story,
        })
    })
}

/// A crash without an end lasts while its nodes are down.
pub(super) fn bars(history: &History<'_>, model: &Model) -> Vec<Bar> {
    let bars = model.faults.iter().map(|fault| {
        let dead = fault
            .nodes
            .iter()
            .filter(|_| matches!(fault.kind, FaultKind::Crash(_)) && !fault.lasts);
        let back_us = dead.filter_map(|node| {
            Some(
                history
                    .nodes
                    .absence_at(*node, fault.span.from_us)?
                    .span
                    .to_us,
            )
        });
        Bar {
            from: fault.span.from_us,
            to: back_us
                .fold(fault.span.to_us, u64::max)
                .min(model.run.to_us),
            words: fault.label(),
            step: if let FaultSource::Step(step) = fault.source {
                Some(step)
            } else {
                None
            },
            nodes: fault.nodes.clone(),
            clients: fault.clients.clone(),
        }
    });
    bars.collect()
}

/// By row. Nodes without a shard have a lane only if they got slots, and these had an outage.
pub(super) fn all(
    history: &History<'_>,
    seats: &Seats<'_>,
    flows: &Flows,
    measures: &Measures,
) -> Vec<Lane> {
    let lanes = seats
        .grid
        .rows
        .iter()
        .enumerate()
        .filter_map(|(index, row)| {
            let is_own = |node: NodeNumber| seats.row_of.get(usize::from(node)) == Some(&index);
            let mut outages: Vec<_> = history
                .outages
                .iter()
                .filter(|outage| is_own(outage.shard))
                .collect();
            if outages.len() > MOST_OUTAGES {
                outages.retain(|outage| {
                    outage.span.length_us() >= history.times.load_end_us() / MOST_OUTAGES as u64
                });
            }
            let end_us = seats
                .shown
                .get(index)
                .map_or(history.times.load_end_us(), |shard| {
                    last_with_slots_us(history, *shard)
                });
            let losses = losses(history.trace, measures)
                .filter(|loss| is_own(loss.node))
                .map(|loss| {
                    let at_us = history.trace.records[loss.record].at_us;
                    let words = format!("{} lost", counted(loss.story.lost_writes, "write"));
                    Part {
                        from: at_us,
                        to: at_us,
                        look: Look::Loss,
                        words,
                        story: Some(key(loss.story)),
                    }
                });
            let has_slots = index < seats.shown.len() || row.is_folded || !outages.is_empty();
            has_slots.then(|| Lane {
                title: row.title.clone(),
                parts: parts(
                    history,
                    measures,
                    &outages,
                    &flows.failures(index, end_us),
                    end_us,
                    row.is_folded,
                ),
                losses: losses.collect(),
            })
        });
    lanes.collect()
}

/// The end of the load, unless the shard has given all its slots away before.
fn last_with_slots_us(history: &History<'_>, shard: NodeNumber) -> u64 {
    let end_us = history.times.load_end_us();
    if history.slots.count_of_shard(shard, end_us) > 0 {
        return end_us;
    }
    let intervals = history
        .slots
        .ranges()
        .flat_map(|range| history.intervals(range));
    let own = intervals.filter(|interval| interval.shard == shard);
    own.map(|interval| interval.span.to_us)
        .fold(history.times.formed_us, u64::max)
        .min(end_us)
}

/// Without gaps or overlaps. The outages are in the order of their starts.
fn parts(
    history: &History<'_>,
    measures: &Measures,
    outages: &[&Outage],
    failures: &[(Span, ClientNumber)],
    end_us: u64,
    is_folded: bool,
) -> Vec<Part> {
    let spans = outages.iter().flat_map(|outage| {
        outage
            .stretches
            .iter()
            .map(|stretch| stretch.span)
            .chain([outage.span])
    });
    let all = spans
        .chain(failures.iter().map(|(span, _)| *span))
        .chain([Span::new(history.times.formed_us, end_us)]);
    let borders: BTreeSet<u64> = all.flat_map(|span| [span.from_us, span.to_us]).collect();
    let mut parts: Vec<Part> = Vec::new();
    let mut later = outages.iter().peekable();
    let mut open: Vec<&Outage> = Vec::new();
    for (&from, &to) in borders.iter().zip(borders.iter().skip(1)) {
        let span = Span::new(from, to);
        open.extend(std::iter::from_fn(|| {
            later.next_if(|outage| outage.span.from_us <= from)
        }));
        open.retain(|outage| outage.span.to_us > from);
        let present = open.iter().map(|outage| (look(outage, span), *outage));
        let mut part = served(history, span, failures);
        if let Some(((look, words), outage)) = present.clone().max_by_key(|((look, _), _)| *look) {
            let alike = present
                .filter(|((other, _), _)| *other == look)
                .map(|(_, outage)| outage);
            let slots: usize = alike
                .clone()
                .flat_map(|outage| &outage.slots)
                .map(|range| range.count())
                .sum();
            part.look = look;
            part.story = story_of(history, measures, outage).map(key);
            part.words = if is_folded {
                format!(
                    "{} of them: {words}",
                    alike
                        .map(|outage| outage.shard)
                        .collect::<FxHashSet<_>>()
                        .len()
                )
            } else if slots < history.slots.count_of_shard(outage.shard, from) {
                format!("{}: {words}", counted(slots as u64, "slot"))
            } else {
                words.to_owned()
            };
        }
        match parts.last_mut() {
            Some(last) if (&last.words, &last.story) == (&part.words, &part.story) => last.to = to,
            Some(_) | None => parts.push(part),
        }
    }
    parts
}

fn served(history: &History<'_>, span: Span, failures: &[(Span, ClientNumber)]) -> Part {
    let failing = failures.iter().filter(|(own, _)| {
        own.from_us <= span.from_us && span.to_us <= own.to_us && span.length_us() > EARLY_US
    });
    let clients = &history.trace.header.clients;
    let names: Vec<&str> = failing
        .filter_map(|(_, client)| Some(clients.get(usize::from(*client))?.name.as_str()))
        .collect();
    let (look, words) = match names.len() {
        0 => (Look::Served, "takes writes".to_owned()),
        1..=MOST_NAMED => (Look::Partly, format!("{} cannot write", list(&names))),
        count => (Look::Partly, format!("{count} clients cannot write")),
    };
    Part {
        from: span.from_us,
        to: span.to_us,
        look,
        words,
        story: None,
    }
}

fn story_of<'m>(
    history: &History<'_>,
    measures: &'m Measures,
    outage: &Outage,
) -> Option<&'m Story> {
    let (shard, from_ms) = (
        history.model.name(outage.shard),
        history.times.drill_ms(outage.span.from_us),
    );
    let index = measures
        .outages
        .iter()
        .position(|measured| measured.from_ms == from_ms && measured.shard == shard)?;
    measures
        .stories
        .iter()
        .find(|story| story.outages.contains(&index))
}

/// After the drill, an outage has no causes, so it keeps its last one.
fn look(outage: &Outage, span: Span) -> (Look, &'static str) {
    let state = outage
        .stretches
        .iter()
        .rfind(|stretch| stretch.span.from_us < span.to_us)
        .map(|stretch| stretch.state);
    let cause = match state {
        Some(State::Down(cause)) => cause,
        Some(State::Losing) => return (Look::Losing, "writes will be lost"),
        Some(State::Serving) | None => return (Look::Down, "down"),
    };
    match cause {
        Cause::NoQuorum => (Look::Stopped, "CLUSTERDOWN: no majority"),
        Cause::NoCoverage => (Look::Stopped, "CLUSTERDOWN: slots are down"),
        Cause::Dead => (Look::Down, "master is down"),
        Cause::Stalled(_) => (Look::Down, "master is paused"),
        Cause::Unreachable | Cause::CutOff => (Look::Down, "master is cut off"),
        Cause::Rejoining => (Look::Down, "master is not ready"),
        Cause::OutOfMemory => (Look::Down, "out of memory"),
        Cause::DiskFailed => (Look::Down, "cannot save"),
        Cause::TooFewReplicas => (Look::Down, "too few replicas"),
        Cause::WritesPaused => (Look::Down, "writes are paused"),
        Cause::NoOwner => (Look::Down, "no master"),
    }
}
