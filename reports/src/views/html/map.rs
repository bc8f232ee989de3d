//! The cluster by zone and host. Each shard has a colour and a number, so the picture also works without colours.

use maud::{Markup, html};

use crate::diagnostics::Answer;
use crate::experiments::rehearsal::PlacedNode;

pub(super) const STYLE: &str = include_str!("map.css");

/// The number of classes `s0` and so on in the style sheet.
const COLOURS: usize = 6;

/// The items by a key, in the order in which the keys first appear.
fn grouped<'a, K: PartialEq>(
    nodes: impl Iterator<Item = &'a PlacedNode>,
    key: impl Fn(&'a PlacedNode) -> K,
) -> Vec<(K, Vec<&'a PlacedNode>)> {
    let mut groups: Vec<(K, Vec<&PlacedNode>)> = Vec::new();
    for node in nodes {
        match groups.iter_mut().find(|it| it.0 == key(node)) {
            Some(group) => group.1.push(node),
            None => groups.push((key(node), vec![node])),
        }
    }
    groups
}

/// The cluster as it is. The nodes of the problem in the headline are marked.
pub(super) fn with_problem(nodes: &[PlacedNode], answer: &Answer) -> Markup {
    let marked = answer
        .problems()
        .next()
        .map_or(&[][..], |worst| &worst.nodes);
    let title = if nodes.iter().any(|node| marked.contains(&node.name)) {
        "The cluster now. ✗ marks the nodes with this problem."
    } else {
        "The cluster now"
    };
    map(title, nodes, None, marked)
}

pub(super) fn with_changes(nodes: &[PlacedNode], before: &[PlacedNode]) -> Markup {
    map("The cluster with the plan", nodes, Some(before), &[])
}

/// With `before`, the nodes are in its order, and those that differ from it are marked.
fn map(
    title: &str,
    nodes: &[PlacedNode],
    before: Option<&[PlacedNode]>,
    marked: &[String],
) -> Markup {
    let mut nodes = Vec::from_iter(nodes);
    let is_new =
        |node: &PlacedNode| before.is_some_and(|all| all.iter().all(|it| it.name != node.name));
    nodes.sort_by_key(|it| {
        (
            &it.zone,
            is_new(it),
            it.host.as_ref().map(|it| (it.len(), it)),
            &it.address,
        )
    });
    html! {
        figure.map {
            figcaption { (title) }
            div.zones { @for (zone, nodes) in grouped(nodes.into_iter(), |it| &it.zone) {
                div.zone {
                    div.label { "zone " (zone) }
                    div.hosts { @for (host, nodes) in grouped(nodes.into_iter(), |it| &it.host) {
                        div.host.none[host.is_none()] {
                            @if let Some(host) = host { div.label { "host " (host) } }
                            @for it in nodes { (node(it, before, marked.contains(&it.name))) }
                        }
                    } }
                }
            } }
        }
    }
}

fn node(node: &PlacedNode, before: Option<&[PlacedNode]>, is_marked: bool) -> Markup {
    let old = before.map(|all| all.iter().find(|it| it.name == node.name));
    let change = old.and_then(|old| match old {
        None => Some("new"),
        Some(old) if (old.shard, old.is_master) != (node.shard, node.is_master) => Some("changed"),
        Some(old) => (old.state != node.state).then_some("repaired"),
    });
    let role = match (node.shard, node.is_master) {
        (None, _) => "no shard".to_owned(),
        (Some(shard), true) => format!("master of shard {shard}"),
        (Some(shard), false) => format!("replica of shard {shard}"),
    };
    let address = node
        .address
        .as_ref()
        .filter(|address| **address != node.name);
    let colour = node
        .shard
        .map_or_else(String::new, |it| format!("s{}", (it - 1) % COLOURS));
    html! {
        div.node.(colour).master[node.is_master].marked[is_marked] {
            @if is_marked { b.invalid { "✗ " } }
            b { (node.name) } " " span.role { (role) }
            @if let Some(state) = &node.state { " " span.tag.invalid { (state) } }
            @if let Some(change) = change { " " span.tag { (change) } }
            @if let Some(address) = address { div.address { (address) } }
        }
    }
}
