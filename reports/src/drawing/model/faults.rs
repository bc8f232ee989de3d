//! When each fault was active: the steps of the drill, and the simulated weather.
//!
//! Most weather events have no consequences. Only those that are long enough to make the cluster
//! react are listed one by one; the others are grouped by kind.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use litemap::LiteMap;
use redrill_sim::trace::{
    ClientNumber, Event, FaultEvent, FaultKind, FaultSource, NodeNumber, Phase, ProcessChange,
    Trace,
};
use redrill_sim::weather::WeatherKind;

use super::Span;
use crate::text::length;

/// Maximum number of weather events that are listed one by one.
const MAX_NOTABLE: usize = 24;

/// A fault and the time for which it was active.
#[derive(Clone, PartialEq, Debug)]
pub struct FaultBand {
    /// The step of the drill, or the weather event, that caused it.
    pub source: FaultSource,
    pub kind: FaultKind,
    /// A description.
    pub words: String,
    /// When it was active. A fault without a duration (a crash, a command) has a span of length 0.
    pub span: Span,
    /// Whether the fault has a duration.
    pub lasts: bool,
    /// The affected nodes.
    pub nodes: Vec<NodeNumber>,
    /// The affected clients.
    pub clients: Vec<ClientNumber>,
    /// The kind of weather, if the fault is not a step of the drill.
    pub weather: Option<WeatherKind>,
}

impl FaultBand {
    /// The description for labels.
    #[must_use]
    pub fn label(&self) -> String {
        let label = short_words(&self.words);
        match self.touched_nothing() {
            true => format!("{label} (no effect)"),
            false => label,
        }
    }

    /// Whether the fault affected nothing. Such a run proves nothing.
    #[must_use]
    pub fn touched_nothing(&self) -> bool {
        self.nodes.is_empty() && self.clients.is_empty() && self.kind != FaultKind::Load
    }
}

/// Removes addresses, and the list of affected nodes at the end: `m1 (10.0.0.1:7000) is killed`
/// becomes `m1 is killed`.
pub(super) fn short_words(words: &str) -> String {
    let words = words.split(" [").next().unwrap_or_default();
    let mut short = String::new();
    for (index, part) in words.split(" (").enumerate() {
        let address = part
            .split_once(')')
            .filter(|(inside, _)| inside.contains(':') && !inside.contains(' '));
        match address {
            Some((_, rest)) if index > 0 => short.push_str(rest),
            _ if index > 0 => short.extend([" (", part]),
            _ => short.push_str(part),
        }
    }
    short
}

/// All weather events of one kind, except those that are listed one by one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WeatherGroup {
    pub kind: WeatherKind,
    /// By start time. Spans may overlap.
    pub spans: Vec<Span>,
}

impl WeatherGroup {
    /// For example `12 fork pauses`.
    #[must_use]
    pub fn count(&self) -> String {
        match self.spans.len() {
            1 => format!("1 {}", self.kind.words()),
            count => format!("{count} {}", self.kind.plural()),
        }
    }

    /// For example `longest 340 ms`.
    #[must_use]
    pub fn longest(&self) -> String {
        let longest_us = self.spans.iter().map(|span| span.length_us()).max();
        let longest = length(longest_us.unwrap_or(0));
        match self.spans.len() {
            1 => longest,
            _ => format!("longest {longest}"),
        }
    }

    /// For example `12 fork pauses, longest 340 ms`.
    #[must_use]
    pub fn words(&self) -> String {
        format!("{}, {}", self.count(), self.longest())
    }
}

/// Returns the faults that are listed one by one, and the remaining weather events by kind.
pub(super) fn faults(trace: &Trace, run: Span) -> (Vec<FaultBand>, Vec<WeatherGroup>) {
    let mut bands = all(trace, run);
    let notable = notable(trace, &bands);
    let mut groups: LiteMap<WeatherKind, Vec<Span>> = LiteMap::new();
    bands.retain(|band| match band.weather {
        Some(kind) if !notable.contains(&band.source) => {
            groups.entry(kind).or_default().push(band.span);
            false
        }
        Some(_) | None => true,
    });
    let groups = groups
        .into_iter()
        .map(|(kind, spans)| WeatherGroup { kind, spans });
    (bands, groups.collect())
}

/// Selects weather that took a node away for at least the node-timeout, as well as crashes and zone
/// outages. If there are too many, the longest ones are kept.
fn notable(trace: &Trace, bands: &[FaultBand]) -> BTreeSet<FaultSource> {
    let timeout_us = u64::try_from(trace.header.node_timeout_ms).unwrap_or(0) * 1000;
    let is_grave = |band: &FaultBand| {
        matches!(
            band.weather,
            Some(WeatherKind::ZoneOutage | WeatherKind::Crash | WeatherKind::Probe)
        )
    };
    let mut found: Vec<&FaultBand> = bands.iter().filter(|band| band.weather.is_some()).collect();
    found.retain(|band| is_grave(band) || band.span.length_us() >= timeout_us);
    found.sort_by_key(|band| (!is_grave(band), Reverse(band.span.length_us()), band.source));
    found.truncate(MAX_NOTABLE);
    found.iter().map(|band| band.source).collect()
}

/// All faults of a run. A fault that is never undone lasts until the `Converge` phase or the end.
fn all(trace: &Trace, run: Span) -> Vec<FaultBand> {
    let mut bands: Vec<FaultBand> = Vec::new();
    let mut open: LiteMap<FaultSource, Vec<usize>> = LiteMap::new();
    for (_, record) in trace.ordered_records() {
        match record.event.fault() {
            Some(FaultEvent::Began {
                source,
                fault,
                weather,
                targets,
            }) => {
                open.entry(source).or_default().push(bands.len());
                let words = match weather {
                    None | Some(WeatherKind::Probe) => targets.words.in_drill(),
                    Some(_) => format!("{} (weather)", targets.words.in_drill()),
                };
                bands.push(FaultBand {
                    source,
                    kind: fault,
                    words,
                    span: Span::new(record.at_us, run.to_us),
                    lasts: weather.is_some() || !fault.is_instant(),
                    nodes: targets.nodes.to_vec(),
                    clients: targets.clients.to_vec(),
                    weather,
                });
            }
            Some(FaultEvent::Ended(source)) => {
                for index in open.remove(&source).unwrap_or_default() {
                    bands[index].span.to_us = record.at_us;
                    bands[index].lasts = true;
                }
            }
            None if record.event.begins(Phase::Converge) => {
                for index in open.values().flatten() {
                    bands[*index].span.to_us = record.at_us;
                }
                open.clear();
            }
            None => {}
        }
    }
    let starts = starts(trace);
    for band in &mut bands {
        if !band.lasts {
            band.span.to_us = band.span.from_us;
        } else if let Some(back_us) = all_back_us(band, &starts) {
            band.span.to_us = band.span.to_us.min(back_us);
        }
    }
    bands
}

fn starts(trace: &Trace) -> BTreeSet<(NodeNumber, u64)> {
    let starts = trace.records.iter().filter_map(|record| {
        let Event::Process { node, change } = record.event else {
            return None;
        };
        (change == ProcessChange::Started).then_some((node, record.at_us))
    });
    starts.collect()
}

/// When the nodes of a crash all ran again. A supervisor or another step can start them before its step ends.
fn all_back_us(band: &FaultBand, starts: &BTreeSet<(NodeNumber, u64)>) -> Option<u64> {
    if !matches!(band.kind, FaultKind::Crash(_)) || !band.clients.is_empty() {
        return None;
    }
    let back_us = |node: &NodeNumber| {
        let mut later = starts.range((*node, band.span.from_us + 1)..=(*node, u64::MAX));
        later.next().map_or(u64::MAX, |(_, at_us)| *at_us)
    };
    band.nodes.iter().map(back_us).max()
}
