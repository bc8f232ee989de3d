//! Proposes more nodes, and the placements of a rehearsal's plan.

use toml::Value;

use super::hits::Hits;
use super::proposals::{Mechanism, Proposal};
use crate::advice::rules::placement;
use crate::advice::trial::Trial;
use crate::advice::trial::apply::{Application, with_spare};
use crate::layout::{Layout, Nodes};

const NEEDS_HOSTS: &str = "Each new node needs a host, and memory for its shard.";

const SPREADS: &str = "One failure no longer takes all that an election needs.";

/// The short forms come first. They are invalid if the drill lists its nodes, or names a replica that would be renamed.
pub(super) fn all(layout: &Layout, hits: &Hits) -> Vec<Proposal> {
    let masters = layout.masters().len();
    let replicas = layout
        .all(|node| layout.nodes()[node].replica_of.is_some())
        .len();
    let counted = format!(
        "cluster.replicas-per-master={}",
        replicas / masters.max(1) + 1
    );
    let listed = with_more_replicas(layout).map(|after| difference(layout, &after));
    let more = [vec![counted]].into_iter().chain(listed);
    let mut all: Vec<_> = more
        .map(|set| {
            Proposal::new(
                "replicas",
                "one more replica for each master".to_owned(),
                "Another replica is left to take over, or to hold the writes.",
                set,
                NEEDS_HOSTS,
            )
            .by(Mechanism::AddsReplicas)
        })
        .collect();
    if masters < 3 {
        all.push(Proposal::new(
            "masters",
            "three masters".to_owned(),
            "Two masters are left to elect a replica.",
            vec!["cluster.masters=3".to_owned()],
            NEEDS_HOSTS,
        ));
    }
    if hits.are_of_places(layout) {
        all.extend(with_third_zone(layout));
        all.extend(placements(layout));
    }
    all
}

/// Each goes to the zone with the fewest nodes of its shard.
fn with_more_replicas(before: &Layout) -> Option<Layout> {
    let zones = &before.scenario.cluster.zones;
    let mut layout = before.clone();
    for master in before.masters() {
        let shard = before.all(|node| before.nodes()[node].replica_of.unwrap_or(node) == master);
        let zone = (0..zones.len()).min_by_key(|zone| {
            shard
                .iter()
                .filter(|node| before.nodes()[**node].zone == *zone)
                .count()
        })?;
        let name = format!("{}-replica", before.name(master));
        layout = with_spare(&layout, &name, &zones[zone]).ok()?;
        let (new, master) = layout.find(&name).zip(layout.find(before.name(master)))?;
        let attach = |nodes: &mut Nodes| {
            nodes[new].0.replica_of = Some(master);
            nodes[new].0.is_spare = false;
        };
        layout = layout.with_nodes(attach).ok()?;
    }
    Some(layout)
}

fn with_third_zone(layout: &Layout) -> Option<Proposal> {
    let [one, other] = &layout.scenario.cluster.zones[..] else {
        return None;
    };
    let third = ["c", "b", "a"]
        .into_iter()
        .find(|name| name != one && name != other)?;
    let set = format!("cluster.zones={}", Value::from(vec![one, other, third]));
    Some(Proposal::new(
        "placement",
        "a placement in three zones".to_owned(),
        SPREADS,
        vec![set],
        "More traffic then crosses zones.",
    ))
}

fn placements(layout: &Layout) -> impl Iterator<Item = Proposal> {
    let changes = [
        placement::of_existing(layout),
        placement::with_new_nodes(layout),
    ];
    changes.into_iter().flatten().filter_map(|change| {
        let application = Application::new(layout, &change).ok()?;
        let applied = application
            .result(&[Trial::run(&application.scenario, 0).ok()?])
            .ok()?;
        Some(Proposal {
            family: "placement",
            mechanism: Mechanism::Other,
            title: format!("another placement: {}", change.title.in_drill()),
            how: SPREADS,
            set: difference(layout, &applied.after),
            cautions: vec![format!("The move {}.", applied.cost.in_words())],
        })
    })
}

fn difference(before: &Layout, after: &Layout) -> Vec<String> {
    let changed = ["cluster", "supervisor", "budget"]
        .into_iter()
        .filter_map(|key| {
            let value = after
                .keys()
                .get(key)
                .filter(|value| before.keys().get(key) != Some(value))?;
            Some(format!("{key}={}", with_line_for_each_node(value)))
        });
    changed.collect()
}

fn with_line_for_each_node(value: &Value) -> String {
    let Some((mut rest, Value::Array(nodes))) = value.as_table().cloned().zip(value.get("node"))
    else {
        return value.to_string();
    };
    rest.remove("node");
    let rest: String = rest
        .iter()
        .map(|(key, value)| format!("{key} = {value}, "))
        .collect();
    let nodes: String = nodes.iter().map(|node| format!("\n  {node},")).collect();
    format!("{{ {rest}node = [{nodes}] }}")
}
