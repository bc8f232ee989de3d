//! Describes a drill as text, for `redrill check`.

mod deployment;
mod weather;

use std::fmt::Write;

use redrill_node::formats::rdb::Version;
use redrill_reports::text::counted;
use redrill_reports::text::{TERMINAL_WIDTH, at_spaces};
use redrill_sim::log::attempt::VERBS;
use redrill_sim::scenario::{Formation, Keys, Measure, Scenario, Step, StepExpectation, Trigger};
use redrill_sim::words::latency_text;

use super::obstacles::allows_failovers;
use super::units::{duration_text, number_text};
use super::{assumed, feasibility};
pub(crate) use weather::assumed_weather;

pub(crate) fn describe(scenario: &Scenario) -> String {
    let mut text = String::new();
    let _ = writeln!(text, "{}", scenario.name);
    if let Some(question) = &scenario.question {
        let _ = writeln!(text, "  {question}");
    }
    let _ = writeln!(text, "\nCluster\n{}", cluster(scenario));
    let deployment = deployment::deployment(scenario);
    if !deployment.is_empty() {
        let _ = writeln!(text, "What runs the nodes\n{deployment}");
    }
    let _ = writeln!(text, "Workload\n{}", load(scenario));
    let programs = scenario.workload.clients.iter().filter(|it| it.is_program);
    let programs = String::from_iter(programs.map(|it| {
        format!(
            "  {} in zone {}.\n",
            it.name, scenario.cluster.zones[it.zone]
        )
    }));
    if !programs.is_empty() {
        let _ = writeln!(text, "Programs\n{programs}");
    }
    if !scenario.weather.is_calm() {
        let _ = writeln!(text, "Weather\n{}", weather::weather(scenario));
    }
    let _ = writeln!(text, "Steps, over {}", time_text(scenario.duration_us));
    if scenario.steps.is_empty() {
        let _ = writeln!(text, "  None.");
    }
    for (index, step) in scenario.steps.iter().enumerate() {
        let _ = writeln!(
            text,
            "  {}. {}",
            index + 1,
            step_text(step, &scenario.cluster.zones)
        );
    }
    let _ = writeln!(
        text,
        "  At the end all faults are healed. All nodes must agree on the cluster within {}, then \
         every key is read back.",
        time_text(scenario.converge_within_us)
    );
    let _ = writeln!(text, "\nExpectations\n{}", expected(scenario));
    wrapped(&text)
}

/// Wraps long lines at 80 columns. Continuation lines are indented.
fn wrapped(text: &str) -> String {
    let mut result = String::new();
    for line in text.lines() {
        let number = line.trim_start().split_once(". ").map(|(number, _)| number);
        let is_step = number.is_some_and(|number| number.parse::<u32>().is_ok());
        let indent = if is_step { "     " } else { "    " };
        let options = at_spaces(TERMINAL_WIDTH).subsequent_indent(indent);
        result.push_str(&textwrap::fill(line, options));
        result.push('\n');
    }
    result
}

fn cluster(scenario: &Scenario) -> String {
    let mut text = String::new();
    let cluster = &scenario.cluster;
    let formed = match cluster.formation {
        Formation::Formed => "already formed",
        Formation::Meet => "joined by CLUSTER MEET",
    };
    let spares = cluster.nodes.iter().filter(|node| node.is_spare).count();
    let masters = cluster
        .nodes
        .iter()
        .filter(|node| node.replica_of.is_none() && !node.is_spare)
        .count();
    let timeout_ms = scenario.config.cluster_node_timeout_ms;
    let _ = writeln!(
        text,
        "  {}, {}, {formed}; {}, cluster-node-timeout {timeout_ms}",
        counted(masters as u64, "master"),
        counted((cluster.nodes.len() - masters - spares) as u64, "replica"),
        scenario.engine.name(),
    );
    if spares > 0 {
        let _ = writeln!(
            text,
            "  {}, which CLUSTER MEET can join",
            counted(spares as u64, "spare node")
        );
    }
    if let Some(assumed) = assumed::listed(scenario) {
        let _ = writeln!(text, "  {assumed}");
    }
    for unknown in &scenario.unknown_servers {
        let _ = writeln!(text, "  {unknown}");
    }
    text.push_str(&engines(scenario));
    for (index, zone) in cluster.zones.iter().enumerate() {
        let nodes = cluster.nodes.iter().filter(|node| node.zone == index);
        let nodes: Vec<String> = nodes
            .map(
                |node| match node.replica_of.and_then(|index| cluster.nodes.get(index)) {
                    Some(master) => format!("{} (of {})", node.name, master.name),
                    None => node.name.clone(),
                },
            )
            .collect();
        let _ = writeln!(text, "  zone {zone}: {}", name_list(&nodes));
    }
    let within = latency_text(scenario.network.within_zone);
    let _ = match cluster.zones.len() {
        1 => writeln!(text, "  latency {within} one way"),
        _ => writeln!(
            text,
            "  latency {within} one way within a zone, {} between zones",
            latency_text(scenario.network.between_zones)
        ),
    };
    text
}

/// Which nodes have their own engine, and how the engines differ.
fn engines(scenario: &Scenario) -> String {
    let mut text = String::new();
    let engines = scenario.engines();
    let pairs = engines
        .iter()
        .flat_map(|master| engines.iter().map(move |replica| (master, replica)));
    for (master, replica) in pairs.filter(|(master, replica)| !Version::fits(**master, **replica)) {
        let _ = writeln!(
            text,
            "  A replica with {} cannot load the snapshots of {}: it follows such a master only as long as it \
             needs no full resync.",
            replica.name(),
            master.name()
        );
    }
    for &engine in &engines {
        let nodes = scenario.cluster.nodes.iter();
        let own = nodes.filter(|node| node.engine == Some(engine));
        let own: Vec<String> = own.map(|node| node.name.clone()).collect();
        if !own.is_empty() {
            let _ = writeln!(text, "  {}: {}", engine.name(), name_list(&own));
        }
    }
    text
}

fn load(scenario: &Scenario) -> String {
    let workload = &scenario.workload;
    let rate: f64 = workload
        .clients
        .iter()
        .map(|client| client.rate_per_s)
        .sum();
    let clients = workload.clients.iter().filter(|it| !it.is_program).count();
    if clients == 0 {
        return "  No clients.\n".to_owned();
    }
    let mut keys = match workload.keys {
        Keys::Unique => "a new key for each operation".to_owned(),
        Keys::Uniform { count } => format!("{} (uniform)", counted(u64::from(count), "key")),
        Keys::Zipf { count, exponent } => {
            let keys = counted(u64::from(count), "key");
            format!("{keys} (Zipf, exponent {exponent})")
        }
    };
    if let Some(ttl_ms) = workload.ttl_ms {
        let _ = write!(keys, ". Keys expire after {}", time_text(ttl_ms * 1000));
    }
    if let Some(interval) = workload.refresh_interval_us.map(time_text) {
        let _ = write!(keys, ". Clients refresh their slot map every {interval}");
    }
    format!(
        "  {} with {} operations per second in total, {} % writes; {keys}.\n",
        counted(clients as u64, "client"),
        number_text(rate),
        number_text(workload.writes * 100.0),
    )
}

/// Describes a step in one sentence.
pub(crate) fn step_text(step: &Step, zones: &[String]) -> String {
    let formation = if step.while_forming {
        " while the cluster forms"
    } else {
        ""
    };
    let mut text = match &step.trigger {
        Trigger::At { at_us, jitter_us } => {
            let mut text = format!("At {}", time_text(*at_us));
            if *jitter_us > 0 {
                let _ = write!(text, " to {}", time_text(at_us + jitter_us));
            }
            text
        }
        Trigger::After {
            text,
            nth,
            delay_us,
        } => {
            let event = match text.split(' ').nth(1).is_some_and(|it| VERBS.contains(&it)) {
                // The command need not succeed.
                true => text.replacen(" writes ", " sends a write to ", 1).replacen(
                    " reads ",
                    " sends a read of ",
                    1,
                ),
                false => format!("a node logs \"{text}\""),
            };
            let mut when = match delay_us {
                0 => format!("Right after {event}"),
                delay => format!("{} after {event}", time_text(*delay)),
            };
            if *nth > 1 {
                let _ = write!(when, " (occurrence {nth})");
            }
            when
        }
        Trigger::Then { delay_us: 0 } | Trigger::Repair { .. } => "Then".to_owned(),
        Trigger::Then { delay_us } => format!("{} later", time_text(*delay_us)),
        Trigger::Before => "Before the drill".to_owned(),
    };
    text.push_str(formation);
    if let Some(lasts_us) = step.length_us() {
        let _ = write!(text, ", for {}", time_text(lasts_us));
    }
    let _ = write!(text, ": {}.", step.action.words(zones));
    if step.optional {
        text.push_str(" It may have no effect.");
    }
    match step.expectation {
        Some(StepExpectation::Failover) => text.push_str(" Expects a failover."),
        Some(StepExpectation::NoFailover) => text.push_str(" Expects no failover."),
        Some(StepExpectation::Any) => text.push_str(" Accepts a failover or none."),
        None => {}
    }
    text
}

fn expected(scenario: &Scenario) -> String {
    let mut text = String::new();
    let limits = &scenario.expectations;
    for expectation in limits {
        let _ = writeln!(text, "  {}", expectation.text);
    }
    if scenario.allowed.any_loss {
        text.push_str("  any loss\n");
    } else if limits.is_empty() {
        let _ = writeln!(
            text,
            "  No limits in [expect]. The invariants are always checked."
        );
    }
    if !allows_failovers(scenario) {
        text.push_str("  (No automatic failover is possible in this cluster.)\n");
        return text;
    }
    let timeout_ms = scenario.config.cluster_node_timeout_ms as f64;
    if let Some(range) =
        feasibility::expected_range(Measure::FailoverTime, scenario.engine, timeout_ms)
    {
        let _ = writeln!(
            text,
            "  (The protocol needs {} to {} for a failover, and up to 2 s more until the masters \
             agree on FAIL.)",
            time_text((range.min_ms * 1000.0) as u64),
            time_text((range.typical_max_ms * 1000.0) as u64),
        );
    }
    text
}

fn time_text(us: u64) -> String {
    duration_text(us as f64)
}

/// Longer lists of names are shortened.
const MAX_NAMES: usize = 30;

fn name_list(names: &[String]) -> String {
    match names {
        [] => "no nodes".to_owned(),
        [first, second, third, .., last] if names.len() > MAX_NAMES => {
            let count = names.len();
            format!("{count} nodes: {first}, {second}, {third} … {last}")
        }
        names => names.join(", "),
    }
}
