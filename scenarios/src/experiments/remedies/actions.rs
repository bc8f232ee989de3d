//! What an operator would do first: a failover before a planned stop, and one or free space for a full disk.

use redrill_node::Config;
use redrill_sim::fault::Effect;
use redrill_sim::scenario::Scenario;
use toml::{Table, Value};

use super::hits::Hits;
use super::other_lengths::time_us;
use super::proposals::{Mechanism, Proposal};
use crate::advice::change::durations::seconds;

/// A failover on request takes much less.
const HEAD_START_US: u64 = 1_000_000;

/// We assume that an alarm is answered in this time.
const REACTION_US: u64 = 10_000_000;

const HANDOVER: &str =
    "The replica takes over while its master still runs, so nobody waits for a timeout.";

/// `steps` are those of the file.
pub(super) fn all(
    scenario: &Scenario,
    keys: &Table,
    steps: &[Value],
    hits: &Hits,
) -> Vec<Proposal> {
    let all = [
        before_stops(steps, scenario, hits),
        keys.get("supervisor")
            .and_then(Value::as_table)
            .map(|_| pre_stop()),
        after_full_disk(steps),
        free_space(scenario, steps),
    ];
    all.into_iter().flatten().collect()
}

fn before_stops(steps: &[Value], scenario: &Scenario, hits: &Hits) -> Option<Proposal> {
    // With a loop, the steps of a run are not those of the file.
    let has_loop = steps.iter().any(|step| step.get("each").is_some());
    let set = if has_loop {
        within_last_loop(steps)
    } else {
        before_single_stops(steps, scenario, hits)
    };
    Some(Proposal::new(
        "handover",
        "CLUSTER FAILOVER before the stop".to_owned(),
        HANDOVER,
        set?,
        "It needs a replica that is in sync. Wait until that has taken over.",
    ))
}

/// The key that has the nodes, if the step is a planned stop.
fn stopped(step: &Value) -> Option<&'static str> {
    let is_shutdown = step.get("how").and_then(Value::as_str) == Some("shutdown");
    let key = if is_shutdown { "crash" } else { "restart" };
    step.get(key).map(|_| key)
}

fn before_single_stops(steps: &[Value], scenario: &Scenario, hits: &Hits) -> Option<Vec<String>> {
    let cluster = &scenario.cluster;
    let (mut failovers, mut pinned) = (Vec::new(), Vec::new());
    for (index, step) in steps.iter().enumerate() {
        let at_us = time_us(step, "at").and_then(|us| us.checked_sub(HEAD_START_US));
        let (Some(key), Some(at_us)) = (stopped(step), at_us) else {
            continue;
        };
        let effect = scenario.steps.get(index)?.action.effect();
        let (Effect::Ends(selector) | Effect::Starts(selector)) = effect else {
            continue;
        };
        // Each seed draws other nodes for it.
        if selector.is_random(false) {
            return None;
        }
        let name = |node: usize| cluster.nodes[node].name.as_str();
        let victims: Vec<usize> = hits.victims_of(index).collect();
        // A later fault would then hit a replica, which is no merit of the failover.
        let mut later = (index + 1..steps.len()).filter(|later| stopped(&steps[*later]).is_none());
        if later.any(|later| hits.victims_of(later).any(|node| victims.contains(&node))) {
            return None;
        }
        let masters = cluster.masters().filter(|node| victims.contains(node));
        failovers.extend(masters.map(|master| (at_us, name(master))));
        // A selector by role would hit the new master.
        if selector.depends_on_roles() {
            let names: Vec<&str> = victims.into_iter().map(name).collect();
            pinned.push(format!("step.{}.{key}={}", index + 1, Value::from(names)));
        }
    }
    Some([with_failovers(steps, failovers.into_iter())?, pinned].concat())
}

/// An override can add a step only at the end. So the failover takes the place of the stop, which follows it.
fn within_last_loop(steps: &[Value]) -> Option<Vec<String>> {
    let last = steps.last()?;
    if last.get(stopped(last)?)?.as_str()? != "each" || last.get("each")?.as_str()? != "masters" {
        return None;
    }
    let mut stop = last.as_table()?.clone();
    let then = stop.insert("then".to_owned(), seconds(HEAD_START_US).into())?;
    let number = steps.len();
    Some(vec![
        format!(
            "step.{number}={{ each = \"masters\", then = {then}, run = \"CLUSTER FAILOVER\", on = \"one:replica-of:each\" }}"
        ),
        format!("step.{}={}", number + 1, Value::from(stop)),
    ])
}

fn pre_stop() -> Proposal {
    Proposal::new(
        "handover",
        "CLUSTER FAILOVER in a preStop hook".to_owned(),
        HANDOVER,
        vec!["supervisor.pre-stop=failover".to_owned()],
        "It needs a replica that is in sync, and does not help if a host fails.",
    )
}

fn after_full_disk(steps: &[Value]) -> Option<Proposal> {
    let failovers = steps.iter().filter_map(|step| {
        Some((
            time_us(step, "at")? + REACTION_US,
            step.get("fill-disk")?.as_str()?,
        ))
    });
    Some(Proposal::new(
        "way out",
        format!("CLUSTER FAILOVER after {}", seconds(REACTION_US)),
        "The replica has room on its disk, and takes over with all writes.",
        with_failovers(steps, failovers)?,
        "The old master exits when it cannot save its new role.",
    ))
}

fn free_space(scenario: &Scenario, steps: &[Value]) -> Option<Proposal> {
    let numbered = (1..).zip(steps);
    let full = numbered.filter(|(_, step)| step.get("fill-disk").is_some());
    let set =
        full.map(|(number, _): (u32, _)| format!("step.{number}.for={}", seconds(REACTION_US)));
    let set = set.chain(saves(scenario, steps));
    let proposal = Proposal::new(
        "space",
        format!("free disk space after {}", seconds(REACTION_US)),
        "The master takes writes again once it can save them.",
        Some(Vec::from_iter(set)).filter(|set| !set.is_empty())?,
        "It needs an alarm. After a failed snapshot, writes resume only with the next one, so send BGSAVE too.",
    );
    Some(proposal.by(Mechanism::EndsTheFault))
}

/// A `BGSAVE` for each disk that has room again, if a failed snapshot can stop writes.
fn saves(scenario: &Scenario, steps: &[Value]) -> Vec<String> {
    let stops = |config: &Config| {
        config.get("save").is_some_and(|points| !points.is_empty())
            && config
                .get("stop-writes-on-bgsave-error")
                .is_some_and(|value| value == "yes")
    };
    if !(0..scenario.cluster.nodes.len()).any(|node| stops(scenario.config_of(node))) {
        return Vec::new();
    }
    let each = steps.iter().filter_map(|step| {
        let begins_us = time_us(step, "at")? + time_us(step, "jitter").unwrap_or(0);
        let at = seconds(begins_us + REACTION_US + HEAD_START_US);
        let on = step.get("fill-disk")?;
        Some(format!(
            "{{ at = \"{at}\", run = \"BGSAVE\", on = {on}, optional = true }}"
        ))
    });
    let numbered = (steps.len() + 1..).zip(each);
    numbered
        .map(|(number, step)| format!("step.{number}={step}"))
        .collect()
}

/// Each with its time and its master. The steps keep their numbers.
fn with_failovers<'s>(
    steps: &[Value],
    failovers: impl Iterator<Item = (u64, &'s str)>,
) -> Option<Vec<String>> {
    let set = (steps.len() + 1..).zip(failovers).map(|(number, (at_us, master))| {
        let (at, on) = (seconds(at_us), Value::from(format!("one:replica-of:{master}")));
        format!("step.{number}={{ at = \"{at}\", run = \"CLUSTER FAILOVER\", on = {on}, optional = true }}")
    });
    Some(Vec::from_iter(set)).filter(|set| !set.is_empty())
}
