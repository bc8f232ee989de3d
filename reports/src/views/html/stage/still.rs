//! The picture of a real cluster, which needs no script.

use std::collections::BTreeSet;

use maud::{Html, html};

use super::grid::{Grid, Place, Row};
use crate::diagnostics::{Answer, RealNames};
use crate::experiments::rehearsal::PlacedNode;

/// With more, those without a mark are folded.
const MOST_SHARDS: usize = 6;

struct Card<'a> {
    node: &'a PlacedNode,
    names: &'a RealNames,
    is_marked: bool,
    change: Option<&'static str>,
}

/// The cluster as it is. The nodes of the problem in the headline are marked.
pub(crate) fn with_problem(nodes: &[PlacedNode], answer: &Answer) -> Html {
    let marked = answer
        .problems()
        .next()
        .map_or(&[][..], |worst| &worst.nodes);
    let names = &answer.names;
    let marked: Vec<_> = marked.iter().map(|node| node.shown(names)).collect();
    let cards: Vec<_> = nodes
        .iter()
        .map(|node| Card {
            node,
            names,
            is_marked: marked.iter().any(|name| name == names.of(&node.name)),
            change: None,
        })
        .collect();
    let title = if cards.iter().any(|card| card.is_marked) {
        "The cluster now. ✗ marks the nodes with this problem."
    } else {
        "The cluster now"
    };
    figure(title, &cards)
}

pub(crate) fn with_changes(nodes: &[PlacedNode], before: &[PlacedNode], names: &RealNames) -> Html {
    let cards = nodes.iter().map(|node| {
        let change = match before.iter().find(|old| old.name == node.name) {
            None => Some("new"),
            Some(old) if (old.shard, old.is_master) != (node.shard, node.is_master) => {
                Some("changed")
            }
            Some(old) => (old.state != node.state).then_some("repaired"),
        };
        Card {
            node,
            names,
            is_marked: false,
            change,
        }
    });
    figure("The cluster with the plan", &cards.collect::<Vec<_>>())
}

fn figure(title: &str, cards: &[Card<'_>]) -> Html {
    let all: BTreeSet<_> = cards.iter().filter_map(|card| card.node.shard).collect();
    let notable = cards
        .iter()
        .filter(|card| card.is_marked || card.change.is_some() || card.node.state.is_some());
    let mut shown: BTreeSet<_> = notable
        .filter_map(|card| card.node.shard)
        .chain(all.first().copied())
        .collect();
    if all.len() <= MOST_SHARDS.max(shown.len() + 1) {
        shown.clone_from(&all);
    }
    let mut rows: Vec<_> = shown
        .iter()
        .map(|shard| Row::of_shard(&shard.to_string()))
        .collect();
    rows.extend((shown != all).then(|| Row::folded(all.len() - shown.len())));
    let row_of: Vec<usize> = cards
        .iter()
        .map(|card| match card.node.shard {
            Some(shard) => shown
                .iter()
                .position(|own| *own == shard)
                .unwrap_or(shown.len()),
            None => rows.len(),
        })
        .collect();
    rows.extend(row_of.contains(&rows.len()).then(Row::of_spares));
    let places = cards.iter().map(|card| Place {
        zone: card.node.zone.clone(),
        host: card.host(),
    });
    let grid = Grid::new(rows, places.collect());
    let head = |column: usize| {
        html! {
            span.group { "zone " (grid.columns[column].zone) }
            @if let Some(host) = &grid.columns[column].host { " " span.group { "host " (host) } }
        }
    };
    let cell = |row, column| {
        html! {
            @for (index, card) in cards.iter().enumerate() {
                @if (row_of[index], grid.column_of[index]) == (row, column) { (card.markup(&grid.columns[column])) }
            }
        }
    };
    html! { figure.still { figcaption { (title) } div.grid { (grid.markup(&head, &cell)) } } }
}

impl Card<'_> {
    fn host(&self) -> Option<String> {
        Some(self.node.host.as_ref()?.shown(self.names))
    }

    fn markup(&self, column: &Place) -> Html {
        let node = self.node;
        let name = self.names.of(&node.name);
        let (class, role) = match (node.shard, node.is_master) {
            (None, true) => ("master", "master, no slots"),
            (None, false) => ("empty", "no shard"),
            (Some(_), true) => ("master", "master"),
            (Some(_), false) => ("replica", "replica"),
        };
        html! {
            div.node.(class).is-failed[self.is_marked] {
                span.head { @if self.is_marked { b.invalid { "✗ " } } b { (name) } " " span.role { (role) } }
                @if let Some(address) = node.address.as_ref().filter(|address| *address != name) { span.detail { (address) } }
                @if let (None, Some(host)) = (&column.host, self.host()) { span.detail { "host " (host) } }
                @if let Some(state) = &node.state { span.sign { (state) } }
                @if let Some(change) = self.change { span.sign.of-change { (change) } }
            }
        }
    }
}
