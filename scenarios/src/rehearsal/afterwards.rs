//! The risk that remains after a failure: a cluster does not move its masters back.

use redrill_reports::measures::Measures;
use redrill_reports::rehearsal::Afterwards;
use redrill_reports::summary::command_line;
use redrill_sim::scenario::Scenario;

use super::failures::Place;
use crate::drill::outlook::takeovers;

/// A place whose loss the cluster survived before this run, and no longer does.
pub(super) fn risk(before: &Scenario, places: &[Place], run: &Measures) -> Option<Afterwards> {
    let (after, deposed) = roles_after(before, run);
    let obstacle = |scenario: &Scenario, place: &Place| {
        let mut fates = takeovers(scenario, &place.nodes).into_iter();
        fates.find_map(|(_, fate)| fate.err())
    };
    let mut risky = places
        .iter()
        .filter(|it| !deposed.is_empty() && it.nodes.len() > 1 && obstacle(before, it).is_none());
    let (place, obstacle) = risky.find_map(|it| Some((it, obstacle(&after, it)?)))?;
    let is_master = |node: &usize| !after.cluster.nodes[*node].slots.is_empty();
    let here = place.nodes.iter().filter(|it| is_master(it)).count();
    let all = (0..after.cluster.nodes.len()).filter(is_master).count();
    let Place { kind, name, .. } = place;
    Some(Afterwards {
        risk: format!(
            "{kind} {name} has {here} of {all} masters. If it fails next, the cluster stops: {}",
            obstacle.sentence()
        ),
        restore: deposed
            .iter()
            .map(|it| format!("{} CLUSTER FAILOVER", cli(before, *it)))
            .collect(),
    })
}

/// The cluster with the roles after the failovers of a run, and the masters that are replicas then.
pub(crate) fn roles_after(before: &Scenario, run: &Measures) -> (Scenario, Vec<usize>) {
    let mut after = before.clone();
    let nodes = &mut after.cluster.nodes;
    for failover in &run.failovers {
        let find = |name: &str| nodes.iter().position(|it| it.name == name);
        let (Some(old), Some(new)) = (find(&failover.node), find(&failover.promoted)) else {
            continue;
        };
        for node in nodes.iter_mut().filter(|it| it.replica_of == Some(old)) {
            node.replica_of = Some(new);
        }
        (nodes[old].replica_of, nodes[new].replica_of) = (Some(new), None);
        nodes[new].slots = std::mem::take(&mut nodes[old].slots);
    }
    let is_deposed =
        |it: &usize| !before.cluster.nodes[*it].slots.is_empty() && nodes[*it].replica_of.is_some();
    let deposed = (0..nodes.len()).filter(is_deposed).collect();
    (after, deposed)
}

/// The start of a command for the real node.
pub(crate) fn cli(scenario: &Scenario, node: usize) -> String {
    let spec = &scenario.cluster.nodes[node];
    let is_valkey = scenario.engine.name().starts_with("valkey");
    let host = (scenario
        .config_of(node)
        .announce_hostname
        .as_deref()
        .map(str::to_owned))
    .or_else(|| spec.ip.map(|ip| ip.to_string()));
    let program = if is_valkey { "valkey-cli" } else { "redis-cli" };
    let words = [
        program,
        "-h",
        host.as_deref().unwrap_or("127.0.0.1"),
        "-p",
        &spec.port.to_string(),
    ];
    command_line(&words.map(str::to_owned))
}
