//! Groups what repeats: equal messages of several nodes, and similar faults. Reports show each group
//! as one line.

use std::collections::{BTreeMap, BTreeSet};

use redrill_sim::trace::NodeNumber;
use rustc_hash::FxHashSet;

use super::{EventKind, EventLine, FaultBand, Importance, Model};
use crate::text::length;

/// Equal messages of several nodes within this time are combined.
const WITHIN_US: u64 = 10_000;
/// The same for clusters with more than [`FEW`] nodes, in which the messages arrive over a longer
/// time.
const WITHIN_US_IF_MANY: u64 = 500_000;
/// With up to this many nodes, readers can follow when each of them noticed a failure.
const FEW: usize = 8;

/// Equal messages of several nodes. The numbers are indexes of [`Model::events`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EventGroup {
    /// At least one event.
    pub events: Vec<usize>,
    /// Processes that crashed or paused because of this fault, at the same time.
    pub effects: Vec<usize>,
}

/// Stands for the names in a label.
const NAME: char = '\u{fffc}';

/// Up to this many faults of a kind are listed one by one.
const SINGLE: usize = 5;

/// A fault, or several similar ones.
#[derive(Clone, PartialEq, Debug)]
pub struct FaultGroup<'a> {
    pub label: String,
    /// At least one fault, by start time.
    pub faults: Vec<&'a FaultBand>,
}

/// The latest group of a message.
struct Open {
    group: usize,
    since_us: u64,
    /// The nodes of its events, and the nodes that these are about.
    nodes: FxHashSet<(Option<NodeNumber>, Option<NodeNumber>)>,
}

impl Open {
    /// Adds an event and returns the number of the group, if the event belongs to it.
    fn add(&mut self, event: &EventLine, within_us: u64) -> Option<usize> {
        let fits = event.node.is_some()
            && event.at_us <= self.since_us.saturating_add(within_us)
            && self.nodes.insert((event.node, event.about));
        fits.then_some(self.group)
    }
}

impl Model {
    /// Groups all events. Messages are also equal if they differ only in the node that they are
    /// about. The groups are in the order of their first event.
    #[must_use]
    pub fn event_groups(&self) -> Vec<EventGroup> {
        let mut groups: Vec<EventGroup> = Vec::new();
        let mut messages: BTreeMap<(EventKind, Importance, String), Open> = BTreeMap::new();
        let mut fault: Option<Open> = None;
        for (index, event) in self.events.iter().enumerate() {
            let within_us = match self.header.nodes.len() > FEW && spreads(event.kind) {
                true => WITHIN_US_IF_MANY,
                false => WITHIN_US,
            };
            let is_effect = matches!(event.kind, EventKind::Crash | EventKind::Stall);
            let open = fault.as_mut().filter(|_| is_effect);
            if let Some(group) = open.and_then(|open| open.add(event, within_us)) {
                groups[group].effects.push(index);
                continue;
            }
            let (text, _) = Self::without_name(event, &event.text, &self.full_name(event.about));
            let message = (event.kind, event.importance, text);
            let open = messages.get_mut(&message);
            if let Some(group) = open.and_then(|open| open.add(event, within_us)) {
                groups[group].events.push(index);
                continue;
            }
            let open = |nodes| Open {
                group: groups.len(),
                since_us: event.at_us,
                nodes,
            };
            if event.kind == EventKind::Fault {
                fault = Some(open(FxHashSet::default()));
            } else {
                messages.insert(
                    message,
                    open(FxHashSet::from_iter([(event.node, event.about)])),
                );
            }
            groups.push(EventGroup {
                events: vec![index],
                effects: Vec::new(),
            });
        }
        groups
    }

    /// The text of a group of events. It lists all nodes that the events are about.
    #[must_use]
    pub fn combined_text(&self, events: &[&EventLine]) -> String {
        let texts = events
            .iter()
            .map(|event| Self::without_name(event, &event.text, &self.full_name(event.about)));
        let count = |of: fn(&&EventLine) -> Option<NodeNumber>| {
            events.iter().map(of).collect::<FxHashSet<_>>().len()
        };
        let has_all_pairs = events.len() >= count(|event| event.node) * count(|event| event.about);
        self.combined(texts).join(" · ")
            + if has_all_pairs {
                ""
            } else {
                " (each about some of these)"
            }
    }

    /// The labels of events that share a marker. Labels that differ only in the node that they are
    /// about are combined: `FAIL m2, m5`. `report.js` does the same for any part of the run.
    #[must_use]
    pub fn combined_labels(&self, events: &[&EventLine]) -> Vec<String> {
        self.combined(events.iter().map(|event| {
            let name = event.about.map_or("", |about| self.short_name(about));
            Self::without_name(event, &event.short, name)
        }))
    }

    fn full_name(&self, node: Option<NodeNumber>) -> String {
        let node = node.and_then(|node| self.header.nodes.get(usize::from(node)));
        node.map_or_else(String::new, |node| node.name.clone())
    }

    /// Replaces the name of the node that an event is about by [`NAME`].
    fn without_name(event: &EventLine, text: &str, name: &str) -> (String, Option<NodeNumber>) {
        let found = text.rsplit_once(name).filter(|_| !name.is_empty());
        match found {
            Some((before, after)) => (format!("{before}{NAME}{after}"), event.about),
            None => (text.to_owned(), None),
        }
    }

    /// Combines equal texts, and lists the nodes that they are about.
    fn combined(&self, texts: impl Iterator<Item = (String, Option<NodeNumber>)>) -> Vec<String> {
        let mut combined: Vec<(String, Vec<NodeNumber>)> = Vec::new();
        for (text, about) in texts {
            let known = combined.iter().position(|it| it.0 == text);
            let index = known.unwrap_or_else(|| {
                combined.push((text, Vec::new()));
                combined.len() - 1
            });
            combined[index].1.extend(about);
        }
        let combined = combined.into_iter();
        combined
            .map(|(text, about)| text.replacen(NAME, &self.listed(about), 1))
            .collect()
    }

    /// Groups the faults. Up to [`SINGLE`] faults of a kind have a group of their own.
    #[must_use]
    pub fn fault_groups(&self) -> Vec<FaultGroup<'_>> {
        let is_similar = |one: &FaultBand, other: &FaultBand| {
            (one.kind, one.weather) == (other.kind, other.weather)
        };
        let mut groups: Vec<FaultGroup<'_>> = Vec::new();
        for fault in &self.faults {
            let similar = self.faults.iter().filter(|other| is_similar(fault, other));
            let is_single = similar.count() <= SINGLE;
            let mut group = groups.iter_mut();
            match group.find(|group| !is_single && is_similar(group.faults[0], fault)) {
                Some(group) => group.faults.push(fault),
                None => groups.push(FaultGroup {
                    label: fault.label(),
                    faults: vec![fault],
                }),
            }
        }
        for group in groups.iter_mut().filter(|group| group.faults.len() > 1) {
            group.label = self.label_of(&group.faults);
        }
        groups
    }

    /// For example `12 pauses of 1.00 to 2.70 s: m1, m2, m3`.
    fn label_of(&self, faults: &[&FaultBand]) -> String {
        let what = match faults[0].weather {
            Some(weather) => weather.plural(),
            None => faults[0].kind.plural(),
        };
        let mut label = format!("{} {what}", faults.len());
        let lengths = || faults.iter().map(|fault| fault.span.length_us());
        if faults.iter().any(|fault| fault.lasts) {
            let shortest = length(lengths().min().unwrap_or(0));
            let longest = length(lengths().max().unwrap_or(0));
            label.push_str(&match shortest.split_once(' ') {
                _ if shortest == longest => format!(" of {longest}"),
                Some((number, unit)) if longest.ends_with(unit) => {
                    format!(" of {number} to {longest}")
                }
                _ => format!(" of {shortest} to {longest}"),
            });
        }
        let nodes: BTreeSet<NodeNumber> = faults.iter().flat_map(|it| &it.nodes).copied().collect();
        if !nodes.is_empty() {
            label.push_str(&format!(": {}", self.listed(nodes)));
        }
        label
    }

    /// Lists nodes, each one once: up to six names, otherwise `m1, m2, m3, m4 and 296 more`.
    #[must_use]
    pub fn listed(&self, nodes: impl IntoIterator<Item = NodeNumber>) -> String {
        let mut listed = BTreeSet::new();
        let nodes = nodes.into_iter().filter(|node| listed.insert(*node));
        let names: Vec<&str> = nodes.map(|node| self.short_name(node)).collect();
        match names.len() > 6 {
            true => format!("{} and {} more", names[..4].join(", "), names.len() - 4),
            false => names.join(", "),
        }
    }
}

/// Whether many nodes log such an event after the same fault, each at its own time.
const fn spreads(kind: EventKind) -> bool {
    matches!(
        kind,
        EventKind::Pfail
            | EventKind::Fail
            | EventKind::Recovered
            | EventKind::Vote
            | EventKind::VoteRefused
            | EventKind::StateOk
            | EventKind::StateFail
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample::large::Incident;

    #[test]
    fn equal_messages_of_many_nodes_are_one_group() {
        let model = Model::of(&Incident::of(24).trace());
        let groups = model.event_groups();
        let events: Vec<usize> = groups.iter().flat_map(|it| &it.events).copied().collect();
        let effects = groups.iter().map(|it| it.effects.len()).sum::<usize>();
        assert_eq!(events.len() + effects, model.events.len());
        let texts: Vec<String> = groups
            .iter()
            .map(|group| group.events.iter().map(|it| &model.events[*it]).collect())
            .filter(|events: &Vec<&EventLine>| events[0].kind == EventKind::Fail)
            .map(|events| format!("{} nodes: {}", events.len(), model.combined_text(&events)))
            .collect();
        assert_eq!(texts[0], "23 nodes: FAIL message received from m2 about m1");
    }

    #[test]
    fn many_similar_faults_share_a_label() {
        let model = Model::of(&Incident::of(24).trace());
        let groups = model.fault_groups();
        let labels: Vec<&str> = groups.iter().map(|it| it.label.as_str()).collect();
        assert_eq!(
            labels,
            [
                "m1 is killed",
                "m2 is killed",
                "m3 is killed",
                "m4 is killed",
                "12 pauses of 1.00 s: m1, m2, m3, m4 and 8 more",
            ]
        );
    }
}
