//! Which failures a cluster is rehearsed with, and their drills.

use std::collections::BTreeSet;
use std::path::Path;

use redrill_reports::summary::ON_CLUSTER;
use redrill_sim::scenario::Scenario;
use toml::Value;

use super::Failure;
use crate::drill::outlook::{Host, takeovers};
use crate::drill::slowest_failover_us;
use crate::{NewDrill, NewStep};

/// Writes per second to each shard.
pub(super) const RATE: u32 = 20;

/// With more hosts or zones than this, we try only one of those with the same kinds of nodes and the same result.
const MOST_PLACES: usize = 6;

/// A host or a zone.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Place {
    /// `host` or `zone`.
    pub(super) kind: &'static str,
    pub(super) name: String,
    pub(super) nodes: BTreeSet<usize>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    Kill(usize),
    Outage(Place),
    Stall(usize),
    Partition(usize),
    RestartInPlace(usize),
    RollingRestart,
}

impl Kind {
    /// The nodes that are away for long enough to be replaced.
    pub(super) fn nodes(&self) -> Option<BTreeSet<usize>> {
        match self {
            Self::Kill(node) | Self::Stall(node) | Self::Partition(node) => Some([*node].into()),
            Self::Outage(place) => Some(place.nodes.clone()),
            Self::RestartInPlace(_) | Self::RollingRestart => None,
        }
    }
}

pub(super) fn places(scenario: &Scenario, hosts: Vec<Host>) -> Vec<Place> {
    let (nodes, zones) = (&scenario.cluster.nodes, &scenario.cluster.zones);
    let hosts = hosts.into_iter().map(|(name, nodes)| Place {
        kind: "host",
        name,
        nodes,
    });
    let zones = zones
        .iter()
        .enumerate()
        .filter(|_| zones.len() > 1)
        .map(|(zone, name)| Place {
            kind: "zone",
            name: name.clone(),
            nodes: (0..nodes.len())
                .filter(|it| nodes[*it].zone == zone)
                .collect(),
        });
    hosts
        .chain(zones)
        .filter(|it| !it.nodes.is_empty())
        .collect()
}

pub(super) fn usual(scenario: &Scenario, places: &[Place]) -> Vec<Failure> {
    let nodes = &scenario.cluster.nodes;
    let name = |node: usize| nodes[node].name.as_str();
    let replicas_of = |master: usize| {
        nodes
            .iter()
            .filter(|it| it.replica_of == Some(master))
            .count()
    };
    // Nodes are alike if they have the same role and their shards the same size and the same fate.
    let likeness = |lost: &BTreeSet<usize>| {
        let fates = takeovers(scenario, lost).into_iter();
        let mut fates = Vec::from_iter(fates.map(|(it, fate)| (replicas_of(it), fate.is_ok())));
        fates.sort_unstable();
        (lost.len(), fates)
    };
    let mut failures = Vec::new();
    let mut add = |name: String, kind: Kind| failures.push(Failure { name, kind });
    let mut seen = BTreeSet::new();
    let masters = (0..nodes.len()).filter(|it| !nodes[*it].slots.is_empty());
    for node in masters.clone().filter(|it| seen.insert(replicas_of(*it))) {
        add(format!("master {} is killed", name(node)), Kind::Kill(node));
    }
    if let Some(node) = nodes.iter().position(|it| it.replica_of.is_some()) {
        add(
            format!("replica {} is killed", name(node)),
            Kind::Kill(node),
        );
    }
    let mut seen = BTreeSet::new();
    for place in places {
        let is_one_of_few = places.iter().filter(|it| it.kind == place.kind).count() <= MOST_PLACES;
        let is_only_a_replica = place.nodes.len() == 1 && likeness(&place.nodes).1.is_empty();
        let is_new = seen.insert((place.kind, likeness(&place.nodes)));
        if !is_only_a_replica && (is_new || is_one_of_few && place.nodes.len() > 1) {
            add(
                format!("{} {} fails", place.kind, place.name),
                Kind::Outage(place.clone()),
            );
        }
    }
    if let Some(node) = masters.min_by_key(|it| replicas_of(*it) == 0) {
        add(format!("{} stalls", name(node)), Kind::Stall(node));
        add(
            format!("{} is cut off with a client", name(node)),
            Kind::Partition(node),
        );
        add(
            format!("{} crashes and restarts at once", name(node)),
            Kind::RestartInPlace(node),
        );
    }
    add("all nodes restart in turn".to_owned(), Kind::RollingRestart);
    failures
}

/// In ms.
pub(super) struct Times {
    timeout_ms: u64,
    pub(super) slowest_failover_ms: u64,
    /// For a replica to get all data again.
    copy_ms: u64,
}

impl Times {
    pub(super) fn of(scenario: &Scenario) -> Self {
        let timeout_ms = scenario.config.cluster_node_timeout_ms.max(1) as u64;
        let (speed, bytes) = (scenario.config.data_speed, scenario.cold_bytes);
        Self {
            timeout_ms,
            slowest_failover_ms: slowest_failover_us(timeout_ms * 1000) / 1000,
            copy_ms: speed.copy_time_us(bytes) / 1000,
        }
    }
}

fn time(ms: u64) -> String {
    format!("{}s", ms as f64 / 1000.0)
}

pub(super) fn drill(failure: &Failure, scenario: &Scenario, cluster: &Path) -> String {
    let name = |node: &usize| scenario.cluster.nodes[*node].name.as_str();
    let times = Times::of(scenario);
    // After a split vote, a replica retries only four node-timeouts later. The fault must last until it has won.
    let masters = |nodes: &BTreeSet<usize>| takeovers(scenario, nodes).len();
    let elections = failure
        .kind
        .nodes()
        .map_or(0, |it| masters(&it))
        .clamp(1, 3) as u64;
    let away_ms = times.slowest_failover_ms + 3000 + (elections - 1) * 4 * times.timeout_ms;
    let client = |keys: &[(&str, Value)]| {
        let common = [
            ("rate", format!("{RATE}/s").into()),
            ("timeout", "200ms".into()),
        ];
        let keys = keys
            .iter()
            .chain(&common)
            .map(|(key, value)| ((*key).to_owned(), value.clone()));
        Value::Table(keys.collect())
    };
    let mut clients = vec![client(&[
        ("per-master", 1.into()),
        ("hedge", "50ms".into()),
    ])];
    let (step, lasts, away_ms) = match &failure.kind {
        Kind::Kill(node) => (NewStep::new("crash", name(node)), "restart-after", away_ms),
        Kind::Outage(place) => {
            let step = NewStep::new("crash", Vec::from_iter(place.nodes.iter().map(name)));
            (step.set("how", "power-off"), "restart-after", away_ms)
        }
        Kind::Stall(node) => (NewStep::new("stall", name(node)), "for", away_ms),
        Kind::Partition(node) => {
            clients.push(client(&[
                ("name", "nearby".into()),
                ("count", 1.into()),
                ("sticky", true.into()),
                ("slots-of", name(node).into()),
            ]));
            let groups: Vec<Value> = vec![vec![name(node), "nearby"].into(), "rest".into()];
            (NewStep::new("partition", groups), "for", away_ms)
        }
        Kind::RestartInPlace(node) => (
            NewStep::new("crash", name(node)),
            "restart-after",
            (times.timeout_ms / 2).min(1000),
        ),
        Kind::RollingRestart => {
            return rolling_restart(common(failure, cluster, clients), scenario, &times);
        }
    };
    // The jitter covers all phases of the pings.
    let jitter_ms = times.timeout_ms / 2;
    let step = step
        .at("2s")
        .set("jitter", time(jitter_ms))
        .set(lasts, time(away_ms));
    let duration = time(2000 + jitter_ms + away_ms + 10_000 + times.copy_ms);
    common(failure, cluster, clients)
        .set("duration", duration)
        .step(step)
        .text()
}

fn common(failure: &Failure, cluster: &Path, clients: Vec<Value>) -> NewDrill {
    NewDrill::new()
        .set("question", format!("What happens if {}?", failure.name))
        .set(ON_CLUSTER, cluster.display().to_string())
        .set("workload.clients", clients)
        .set("workload.keys", "unique")
        .set("workload.writes", 1.0)
}

/// As an operator does it: the replicas first, and each master after a replica has taken over.
fn rolling_restart(mut drill: NewDrill, scenario: &Scenario, times: &Times) -> String {
    // A master waits 5 s for more replicas before it sends a snapshot.
    let in_sync = time(10_000 + 2 * times.copy_ms);
    let restart = |each: &str, then: &str| {
        NewStep::new("restart", "each")
            .set("each", each)
            .set("then", then)
    };
    if scenario
        .cluster
        .nodes
        .iter()
        .any(|it| it.replica_of.is_some())
    {
        let failover = NewStep::new("run", "CLUSTER FAILOVER").set("on", "one:replica-of:each");
        let failover = failover
            .set("each", "masters")
            .set("then", in_sync.as_str())
            .set("optional", true);
        drill = drill.step(restart("replicas", &in_sync)).step(failover);
    }
    drill.step(restart("masters", "3s")).text()
}
