//! The network as one can draw it: sides without any contact, and a mark on a node for all that is less than that.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use redrill_sim::checkers::ClusterModel;
use redrill_sim::contact::{BusContact, Pair};
use redrill_sim::trace::{Evidence, Header, NodeNumber, Record};
use rustc_hash::FxHashMap;
use serde::Serialize;

use super::notes::{Note, Notes, Topic};
use crate::results::words::list;

/// The side with the most masters comes first.
#[derive(PartialEq, Serialize)]
pub(super) struct Split {
    label: &'static str,
    sides: Vec<Side>,
}

#[derive(Default, PartialEq, Serialize)]
struct Side {
    nodes: Vec<NodeNumber>,
    clients: Vec<u16>,
}

pub(super) struct Network {
    contact: BusContact,
    has_ports: bool,
    /// The pairs without contact on each port.
    bus: BTreeSet<Pair>,
    client: BTreeSet<Pair>,
    pub(super) splits: Vec<(u64, Option<Split>)>,
}

impl Network {
    pub(super) fn new(header: &Header) -> Self {
        Self {
            contact: BusContact::new(header),
            has_ports: header.has(Evidence::Contact),
            bus: BTreeSet::new(),
            client: BTreeSet::new(),
            splits: Vec::new(),
        }
    }

    /// Whether a host reaches the client port of a node. Old logs show only the cluster bus.
    pub(super) fn reaches(&self, from: u16, to: NodeNumber) -> bool {
        let lost = if self.has_ports {
            &self.client
        } else {
            &self.bus
        };
        !lost.contains(&(from, to))
    }

    pub(super) fn observe(&mut self, model: &ClusterModel<'_>, record: &Record, notes: &mut Notes) {
        if let Some(change) = self.contact.change(record) {
            self.bus.extend(&change.lost);
            for pair in &change.regained {
                self.bus.remove(pair);
            }
        } else if !record.event.update_unreachable(&mut self.client) {
            return;
        }
        let sides = self.sides(model);
        for side in &sides {
            self.mark_links(model, side, notes);
        }
        let split = (sides.len() > 1).then(|| self.split(sides));
        if self.splits.last().and_then(|(_, last)| last.as_ref()) != split.as_ref() {
            self.splits.push((record.at_us, split));
        }
    }

    fn is_cut(&self, one: NodeNumber, other: NodeNumber) -> bool {
        self.bus.contains(&(one, other)) && self.bus.contains(&(other, one))
    }

    /// A client that reaches several sides is on none.
    fn sides(&self, model: &ClusterModel<'_>) -> Vec<Side> {
        let mut left: Vec<_> = model.nodes().map(|(node, _)| node).collect();
        let mut sides = Vec::new();
        while let Some(first) = left.pop() {
            let mut side = Side::default();
            let mut found = vec![first];
            while let Some(node) = found.pop() {
                found.extend(left.extract_if(.., |other| !self.is_cut(node, *other)));
                side.nodes.push(node);
            }
            side.nodes.sort_unstable();
            sides.push(side);
        }
        let votes =
            |node: &&NodeNumber| model.node(**node).is_some_and(|now| now.view.votes(**node));
        sides.sort_by_key(|side| {
            Reverse((side.nodes.iter().filter(votes).count(), side.nodes.len()))
        });
        let mut alone = Side::default();
        for client in 0..model.header().clients.len() as u16 {
            let host = model.header().nodes.len() as u16 + client;
            let mut reached = sides
                .iter_mut()
                .filter(|side| side.nodes.iter().any(|node| self.reaches(host, *node)));
            match (reached.next(), reached.next()) {
                (None, _) => alone.clients.push(client),
                (Some(side), None) => side.clients.push(client),
                (Some(_), Some(_)) => {}
            }
        }
        sides.extend((!alone.clients.is_empty()).then_some(alone));
        sides
    }

    fn split(&self, sides: Vec<Side>) -> Split {
        let is_only_bus = sides[0]
            .nodes
            .iter()
            .zip(&sides[1].nodes)
            .any(|(one, other)| self.reaches(*one, *other));
        let label = if is_only_bus { "bus cut" } else { "cut" };
        Split { label, sides }
    }

    /// Of the two ends of a link, the one that has lost more links gets the mark.
    fn mark_links(&self, model: &ClusterModel<'_>, side: &Side, notes: &mut Notes) {
        let first_client = model.header().nodes.len() as u16;
        let is_own = |host: u16| {
            side.nodes.binary_search(&host).is_ok()
                || host
                    .checked_sub(first_client)
                    .is_some_and(|client| side.clients.contains(&client))
        };
        let lost: Vec<_> = self
            .bus
            .union(&self.client)
            .filter(|(from, to)| is_own(*from) && is_own(*to))
            .collect();
        let mut degrees: FxHashMap<u16, usize> = FxHashMap::default();
        for host in lost.iter().flat_map(|(from, to)| [*from, *to]) {
            *degrees.entry(host).or_default() += 1;
        }
        let mut marks: LiteMap<NodeNumber, BTreeMap<&str, Vec<String>>> = LiteMap::new();
        for &(from, to) in lost {
            let is_of_sender = from < first_client && degrees[&from] >= degrees[&to];
            let words = match (
                [(from, to), (to, from)].map(|pair| self.bus.contains(&pair)),
                is_of_sender,
            ) {
                ([true, true], true) => "no link to",
                ([true, false], true) => "one-way cut: cannot send to",
                ([true, false], false) => "one-way cut: does not hear",
                ([false, false], true) => "cannot reach the client port of",
                ([false, false], false) => "client port blocked for",
                // The pair in the other direction has its mark.
                ([_, true], _) => continue,
            };
            let (node, other) = if is_of_sender { (from, to) } else { (to, from) };
            let name = other.checked_sub(first_client).map_or_else(
                || model.name(other),
                |client| model.header().clients[usize::from(client)].name.clone(),
            );
            marks
                .entry(node)
                .or_default()
                .entry(words)
                .or_default()
                .push(name);
        }
        for node in &side.nodes {
            let worst = marks
                .get(node)
                .and_then(|own| own.iter().max_by_key(|(_, others)| others.len()));
            notes.set(
                *node,
                Topic::Links,
                worst.map(|(words, others)| Note::plain(format!("{words} {}", list(others)))),
            );
        }
    }
}
