//! What a cluster survives: who takes over if a node, a host or a zone fails.
//!
//! This follows from the rules of the protocol, without a run.

use std::collections::{BTreeMap, BTreeSet};

use redrill_reports::table::{Side, Table};
use redrill_reports::text::TERMINAL_WIDTH;
use redrill_sim::dead_ends::shortage;
use redrill_sim::scenario::{Measure, Scenario};
use redrill_sim::state::Shortage;

use super::simulated::takeovers;
use crate::drill::feasibility::expected_range;
use crate::drill::node_patterns::{NodeNames, ZoneRule};
use crate::drill::units::duration_text;

/// Of more masters, those that a replica can replace share a row.
const MAX_ROWS: usize = 12;

/// How long the masters may need to agree on the FAIL, if gossip is slow.
const AGREEMENT_MS: f64 = 2000.0;

/// Longest cell of the first column.
const LOST_COLUMNS: usize = 30;

/// What happens if some nodes fail together.
struct Row {
    lost: String,
    /// Whether all slots are served again.
    is_survived: bool,
    then: String,
}

/// A host, and its nodes by their index.
pub(crate) type Host = (String, BTreeSet<usize>);

/// The table for `redrill check`. `given` are the hosts that the addresses do not tell.
pub(crate) fn survival(scenario: &Scenario, given: &[Host]) -> String {
    let nodes = &scenario.cluster.nodes;
    let hosts = hosts(scenario, given);
    let of_node = |node: usize| row(scenario, nodes[node].name.clone(), &BTreeSet::from([node]));
    let masters = (0..nodes.len()).filter(|node| !nodes[*node].slots.is_empty());
    let mut rows: Vec<Row> = masters.map(of_node).collect();
    summarize(&mut rows);
    rows.extend(replica_rows(scenario));
    for (host, on_it) in hosts.iter().filter(|(_, nodes)| nodes.len() > 1) {
        rows.push(row(
            scenario,
            format!("host {host}: {}", names(scenario, on_it)),
            on_it,
        ));
    }
    let zones = scenario.cluster.zones.iter().enumerate();
    for (zone, name) in zones.filter(|_| scenario.cluster.zones.len() > 1) {
        let inside: BTreeSet<usize> = (0..nodes.len())
            .filter(|node| nodes[*node].zone == zone)
            .collect();
        rows.push(row(
            scenario,
            format!("zone {name}: {}", names(scenario, &inside)),
            &inside,
        ));
    }
    let title = "What the cluster survives (by the rules of the protocol, without a run)";
    format!(
        "{title}\n{}{}",
        table(&rows, &takeover_time(scenario)),
        weak_points(scenario, &hosts)
    )
}

/// Replicas share two rows: those that their master needs for writes, and the others.
fn replica_rows(scenario: &Scenario) -> Vec<Row> {
    let nodes = &scenario.cluster.nodes;
    let replicas = (0..nodes.len()).filter(|node| nodes[*node].replica_of.is_some());
    let lacks = |replica: usize| {
        lacks_replicas(
            scenario,
            nodes[replica].replica_of?,
            &BTreeSet::from([replica]),
        )
    };
    let (needed, others): (BTreeSet<usize>, BTreeSet<usize>) =
        replicas.partition(|it| lacks(*it).is_some());
    let of_needed = needed.first().and_then(|it| lacks(*it)).map(|lacks| Row {
        lost: format!("any of {}", names(scenario, &needed)),
        is_survived: false,
        then: shortage("its master", lacks).problem,
    });
    let of_others = (!others.is_empty()).then(|| Row {
        lost: if needed.is_empty() {
            "any replica"
        } else {
            "any other replica"
        }
        .to_owned(),
        is_survived: true,
        then: "no slots are affected".to_owned(),
    });
    of_needed.into_iter().chain(of_others).collect()
}

/// Whether the node that leads its shard has fewer replicas than `min-replicas-to-write` without the lost nodes.
fn lacks_replicas(scenario: &Scenario, leader: usize, lost: &BTreeSet<usize>) -> Option<Shortage> {
    let (nodes, config) = (&scenario.cluster.nodes, scenario.config_of(leader));
    let needed = config.min_replicas_to_write;
    let shard = Some(nodes[leader].replica_of.unwrap_or(leader));
    let left = (0..nodes.len())
        .filter(|it| nodes[*it].replica_of == shard && *it != leader && !lost.contains(it));
    let lacks = needed > 0 && config.min_replicas_max_lag_s > 0 && left.count() < needed.into();
    lacks.then_some(Shortage::Replicas(needed))
}

/// Nodes with the same address share a host.
pub(crate) fn hosts(scenario: &Scenario, given: &[Host]) -> Vec<Host> {
    let mut hosts: BTreeMap<String, BTreeSet<usize>> = BTreeMap::new();
    for (index, node) in scenario.cluster.nodes.iter().enumerate() {
        let is_given = given.iter().any(|(_, nodes)| nodes.contains(&index));
        if let Some(ip) = node.ip.filter(|_| !is_given) {
            hosts.entry(ip.to_string()).or_default().insert(index);
        }
    }
    given.iter().cloned().chain(hosts).collect()
}

/// Finds the nodes of each `--host`.
///
/// # Errors
/// A pattern that matches no node.
pub(crate) fn find_hosts(scenario: &Scenario, rules: &[ZoneRule]) -> Result<Vec<Host>, String> {
    let nodes = &scenario.cluster.nodes;
    let identities: Vec<NodeNames<'_>> = (0..nodes.len())
        .map(|node| NodeNames {
            name: &nodes[node].name,
            ip: nodes[node].ip,
            port: nodes[node].port,
            hostname: scenario.config_of(node).announce_hostname.as_deref(),
        })
        .collect();
    let host = |rule: &ZoneRule| {
        let found = rule
            .find(&identities)
            .map_err(|pattern| format!("--host {}: no node matches `{pattern}`", rule.name()))?;
        Ok((rule.name().to_owned(), found))
    };
    rules.iter().map(host).collect()
}

fn row(scenario: &Scenario, lost: String, nodes: &BTreeSet<usize>) -> Row {
    let name = |node: usize| scenario.cluster.nodes[node].name.as_str();
    let mut successors = Vec::new();
    let mut missing: Vec<String> = Vec::new();
    let masters = nodes
        .iter()
        .filter_map(|it| scenario.cluster.nodes[*it].replica_of);
    let mut leaders: BTreeSet<usize> = masters.filter(|it| !nodes.contains(it)).collect();
    for (_, fate) in takeovers(scenario, nodes) {
        match fate {
            Ok(successor) => {
                successors.push(name(successor));
                leaders.insert(successor);
            }
            Err(obstacle) => {
                let sentence = obstacle.sentence();
                if !missing.contains(&sentence) {
                    missing.push(sentence);
                }
            }
        }
    }
    let takes_over = match successors.len() {
        0 => None,
        1 => Some(format!("{} takes over", successors[0])),
        _ => Some(format!("{} take over", successors.join(", "))),
    };
    let refuses = leaders.into_iter().find_map(|leader| {
        Some(shortage(name(leader), lacks_replicas(scenario, leader, nodes)?).problem)
    });
    let is_survived = missing.is_empty() && refuses.is_none();
    let parts: Vec<String> = missing
        .into_iter()
        .chain(takes_over)
        .chain(refuses)
        .collect();
    Row {
        lost,
        is_survived,
        then: match parts.is_empty() {
            true => "no slots are affected".to_owned(),
            false => parts.join("; "),
        },
    }
}

/// In a large cluster, masters with a replica share a row.
fn summarize(rows: &mut Vec<Row>) {
    if rows.len() <= MAX_ROWS {
        return;
    }
    let all = rows.len();
    rows.retain(|row| !row.is_survived);
    let lost = match rows.is_empty() {
        true => "any master".to_owned(),
        false => format!("any of {} other masters", all - rows.len()),
    };
    if all > rows.len() {
        rows.push(Row {
            lost,
            is_survived: true,
            then: "its replica takes over".to_owned(),
        });
    }
}

fn table(rows: &[Row], time: &str) -> String {
    let mut table = Table::new(&[
        ("if this fails", Side::Left),
        ("", Side::Left),
        ("slots are back", Side::Left),
        ("because", Side::Left),
    ]);
    let wrap = |text: &str, columns: usize| -> Vec<String> {
        let lines = textwrap::wrap(text, columns);
        lines
            .into_iter()
            .map(std::borrow::Cow::into_owned)
            .collect()
    };
    let lost_columns = rows
        .iter()
        .map(|row| row.lost.chars().count())
        .max()
        .unwrap_or(0)
        .min(LOST_COLUMNS);
    // The indentation, the mark, the time, and the gaps between them.
    let used = 2 + lost_columns + 2 + 2 + 2 + time.chars().count().max(14) + 2;
    let rest = TERMINAL_WIDTH.saturating_sub(used).max(16);
    for row in rows {
        let is_idle = row.then == "no slots are affected";
        let (mark, back) = match (row.is_survived, is_idle) {
            (true, true) => ("ok", "at once"),
            (true, false) => ("ok", time),
            (false, _) => ("NO", "not by itself"),
        };
        let (lost, then) = (wrap(&row.lost, LOST_COLUMNS), wrap(&row.then, rest));
        for line in 0..lost.len().max(then.len()) {
            let cell = |lines: &[String]| lines.get(line).cloned().unwrap_or_default();
            let once = |text: &str| {
                if line == 0 {
                    text.to_owned()
                } else {
                    String::new()
                }
            };
            table.row(vec![cell(&lost), once(mark), once(back), cell(&then)]);
        }
    }
    table.render("  ")
}

/// From the failure to the promotion: the fastest and the slowest one that the node-timeouts allow.
fn takeover_time(scenario: &Scenario) -> String {
    let timeouts = (0..scenario.cluster.nodes.len())
        .map(|node| scenario.config_of(node).cluster_node_timeout_ms.max(0) as f64);
    let (least, most) = timeouts.fold((f64::INFINITY, 0.0_f64), |(least, most), timeout| {
        (least.min(timeout), most.max(timeout))
    });
    let range = |timeout: f64| expected_range(Measure::FailoverTime, timeout);
    let (Some(fast), Some(slow)) = (range(least), range(most)) else {
        return String::new();
    };
    let seconds = |ms: f64| duration_text((ms / 100.0).round() * 100_000.0);
    format!(
        "in {} to {}",
        seconds(fast.min_ms),
        seconds(slow.typical_max_ms + AGREEMENT_MS)
    )
}

/// Shards without a replica, and those whose nodes share a host.
fn weak_points(scenario: &Scenario, hosts: &[Host]) -> String {
    let nodes = &scenario.cluster.nodes;
    let replicas = |master: usize| {
        (0..nodes.len()).filter(move |node| nodes[*node].replica_of == Some(master))
    };
    let masters = || (0..nodes.len()).filter(|node| !nodes[*node].slots.is_empty());
    let alone: BTreeSet<usize> = masters()
        .filter(|master| replicas(*master).next().is_none())
        .collect();
    let mut text = String::new();
    let mut line = |line: String| {
        for part in textwrap::wrap(&line, TERMINAL_WIDTH - 2) {
            text.push_str(&format!("  {part}\n"));
        }
    };
    if !alone.is_empty() {
        line(format!("Without a replica: {}.", names(scenario, &alone)));
    }
    for (host, on_it) in hosts {
        let together = masters().filter(|master| {
            on_it.contains(master)
                && replicas(*master).next().is_some()
                && replicas(*master).all(|replica| on_it.contains(&replica))
        });
        let together: BTreeSet<usize> = together.collect();
        if !together.is_empty() {
            line(format!(
                "On one host ({host}) with all its replicas: {}. Move a replica to another host.",
                names(scenario, &together)
            ));
        }
    }
    text
}

fn names(scenario: &Scenario, nodes: &BTreeSet<usize>) -> String {
    const SHOWN: usize = 8;
    let mut names: Vec<&str> = nodes
        .iter()
        .map(|node| scenario.cluster.nodes[*node].name.as_str())
        .collect();
    let more = names.len().saturating_sub(SHOWN);
    if more > 1 {
        names.truncate(SHOWN);
        return format!("{} and {more} more", names.join(", "));
    }
    names.join(", ")
}

#[cfg(test)]
mod tests {
    fn rows_not_survived(replicas: u8) -> usize {
        let text = format!(
            "[cluster]\nreplicas-per-master = {replicas}\n[config]\nmin-replicas-to-write = 1"
        );
        let drill = crate::drill::parse("drill.toml", "drill", &text, &[]).unwrap();
        super::survival(&drill.scenario, &[])
            .matches("not by itself")
            .count()
    }

    #[test]
    fn a_shard_that_needs_its_only_replica_for_writes_survives_no_failure() {
        assert_eq!(rows_not_survived(1), 4);
        assert_eq!(rows_not_survived(2), 0);
    }
}
