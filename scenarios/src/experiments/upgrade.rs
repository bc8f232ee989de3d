//! What an upgrade to another server version changes, and whether a cluster survives the way there and back.

use crate::run::runner::Runner;
use std::collections::BTreeSet;

use redrill_node::{Bug, Engine, Fact, Quirk};
use redrill_reports::expectations::{ExpectationOutcome, evaluate};
use redrill_reports::measures::Measures;
use redrill_reports::summary::DrillOutcome;
use redrill_sim::checkers::{LossLedger, check};
use redrill_sim::scenario::{
    CrashKind, Expected, Measure, NodeChange, Scenario, Selector, Step, StepAction, Trigger,
};
use redrill_sim::trace::{Event, Trace};
use redrill_sim::weather::Weather;
use redrill_sim::{RunError, WorldKind, run};
use serde::Serialize;

/// At most this many shards are upgraded, so that a large cluster does not take longer.
pub const SHARDS: usize = 3;

/// The cluster is left alone before the first restart, µs.
const CALM_US: u64 = 10_000_000;

/// A restarted node copies its data within this time, and the time that its data takes, µs. A master waits five seconds
/// before it sends them (`repl-diskless-sync-delay`).
const SYNC_US: u64 = 12_000_000;

/// A manual failover takes less than this, µs.
const FAILOVER_US: u64 = 8_000_000;

/// In which order the nodes of a cluster get another version. After it, a master is killed, to see whether its replica
/// has the data.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Order {
    /// Restart each replica. Then fail over to it, and restart the old master.
    ReplicasFirst,
    /// Restart each master, while its replica still has the old version.
    MastersFirst,
}

impl Order {
    pub const ALL: [Self; 2] = [Self::ReplicasFirst, Self::MastersFirst];
}

/// What happened while a cluster got another version.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Rollout {
    pub from: &'static str,
    pub to: &'static str,
    pub order: Order,
    /// Acknowledged writes that were lost, in the worst run.
    pub lost_acked_writes: u64,
    /// Whether a run has lost more than a normal failover does, or than a limit of the user allows.
    pub loses_too_much: bool,
    /// Whether more may be lost, because some writes could not be checked.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lost_is_lower_bound: bool,
    /// Why most of them were lost, in the words of `redrill run`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why_lost: Option<String>,
    /// The longest time in which a slot had no serving master, ms, in the worst run.
    pub coverage_gap_ms: f64,
    /// Nodes that did not start, because they cannot read their own files.
    pub not_started: Vec<String>,
    /// Replicas that could not load the snapshot of their master.
    pub not_synced: Vec<String>,
}

impl Rollout {
    /// Whether all nodes started, all replicas were in sync, and no more was lost than in a normal failover.
    #[must_use]
    pub fn is_safe(&self) -> bool {
        self.outcome() == DrillOutcome::Pass
    }

    #[must_use]
    pub fn outcome(&self) -> DrillOutcome {
        let has_failed =
            self.loses_too_much || !self.not_started.is_empty() || !self.not_synced.is_empty();
        DrillOutcome::of_comparison(has_failed, !self.lost_is_lower_bound)
    }
}

/// Rules and known bugs that differ between two engines.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Differences {
    /// Names of rules that only the new engine has.
    pub new_rules: Vec<&'static str>,
    /// Names of rules that only the old engine has.
    pub old_rules: Vec<&'static str>,
    /// Names of known bugs that only the new engine has.
    pub new_bugs: Vec<&'static str>,
    /// Names of known bugs that only the old engine has.
    pub fixed_bugs: Vec<&'static str>,
}

impl Differences {
    #[must_use]
    pub fn between(from: Engine, to: Engine) -> Self {
        let rules = |of: Engine, other: Engine| {
            let all = Quirk::ALL.iter();
            let own = all.filter(|quirk| of.has(**quirk) && !other.has(**quirk));
            own.map(|quirk| quirk.name()).collect()
        };
        let bugs = |of: Engine, other: Engine| {
            let all = Bug::ALL.iter();
            let own = all.filter(|bug| bug.is_in(of) && !bug.is_in(other));
            own.map(|bug| bug.name()).collect()
        };
        Self {
            new_rules: rules(to, from),
            old_rules: rules(from, to),
            new_bugs: bugs(to, from),
            fixed_bugs: bugs(from, to),
        }
    }
}

/// Simulates how the cluster of a drill gets another version, with its load, but without its faults.
///
/// # Errors
/// [`RunError`] if the scenario cannot be run.
pub fn roll_out(
    drill: &Scenario,
    [from, to]: [Engine; 2],
    order: Order,
    seeds: std::ops::Range<u64>,
    jobs: usize,
) -> Result<Rollout, RunError> {
    let scenario = scenario(drill, from, to, order);
    let seeds: Vec<u64> = seeds.collect();
    let runs = Runner::new(jobs).finished("", &seeds, |&seed| {
        let run = run(&scenario, seed, WorldKind::Event)?;
        let findings = check(&run.trace);
        Ok::<_, RunError>(RolloutRun {
            measures: Measures::of(&run.trace, &findings),
            refused: refusals(&run.trace),
            why_lost: main_loss(&run.trace, &findings.ledger),
        })
    })?;
    let worst = runs.iter().max_by_key(|run| run.measures.lost_acked_writes);
    let refused = runs.iter().map(|run| &run.refused);
    let refused = refused.max_by_key(|[files, snapshots]| files.len() + snapshots.len());
    let [not_started, not_synced] = refused.cloned().unwrap_or_default();
    let measures = || runs.iter().map(|run| &run.measures);
    let limits = evaluate(&scenario.limits(), &measures().collect::<Vec<_>>());
    let misses_limit = limits
        .iter()
        .any(|limit| limit.outcome == ExpectationOutcome::Missed);
    Ok(Rollout {
        from: from.name(),
        to: to.name(),
        order,
        lost_acked_writes: worst.map_or(0, |run| run.measures.lost_acked_writes),
        loses_too_much: misses_limit
            || measures().any(|run| run.unexpected_loss(&Expected::default()).is_some()),
        lost_is_lower_bound: measures()
            .any(|run| run.lower_bounds.contains_key(&Measure::LostAckedWrites)),
        why_lost: worst.and_then(|run| run.why_lost.clone()),
        coverage_gap_ms: measures()
            .map(|run| run.coverage_gap_ms)
            .fold(0.0, f64::max),
        not_started,
        not_synced,
    })
}

struct RolloutRun {
    measures: Measures,
    /// See [`refusals`].
    refused: [Vec<String>; 2],
    why_lost: Option<String>,
}

/// The reason for a loss by the promotion of a replica that could not read a snapshot, or else the most frequent one.
fn main_loss(trace: &Trace, ledger: &LossLedger) -> Option<String> {
    let mut without_data = BTreeSet::new();
    let mut promotions = BTreeSet::new();
    for (index, record) in trace.records.iter().enumerate() {
        let Event::Node { node, fact } = &record.event else {
            continue;
        };
        if matches!(fact, Fact::SnapshotRefused { .. }) {
            without_data.insert(node);
        } else if matches!(fact, Fact::FullResyncDone { .. }) {
            without_data.remove(node);
        } else if matches!(fact, Fact::ElectionWon { .. }) && without_data.contains(node) {
            promotions.insert(index);
        }
    }
    let mut lost = ledger.lost.iter();
    match lost.find(|write| {
        write
            .evidence
            .iter()
            .any(|index| promotions.contains(index))
    }) {
        Some(write) => Some(write.why.clone()),
        None => ledger.groups().into_iter().next().map(|group| group.why),
    }
}

/// The nodes that could not read their own files, and those that could not read the snapshot of their master.
fn refusals(trace: &Trace) -> [Vec<String>; 2] {
    let (mut files, mut snapshots) = (Vec::new(), Vec::new());
    for record in &trace.records {
        let Event::Node { node, fact } = &record.event else {
            continue;
        };
        let is_fatal = matches!(fact, Fact::Fatal { error } if error.contains("loading the DB"));
        let refused = if is_fatal {
            &mut files
        } else if matches!(fact, Fact::SnapshotRefused { .. }) {
            &mut snapshots
        } else {
            continue;
        };
        let name = &trace.header.nodes[usize::from(*node)].name;
        if !refused.contains(name) {
            refused.push(name.clone());
        }
    }
    [files, snapshots]
}

/// The cluster of a drill with one version, whose nodes get another one.
fn scenario(drill: &Scenario, from: Engine, to: Engine, order: Order) -> Scenario {
    let mut scenario = drill.clone();
    scenario.engine = from;
    scenario.config.set_engine(from);
    for node in &mut scenario.cluster.nodes {
        node.engine = None;
        if let Some(config) = &mut node.config {
            config.set_engine(from);
        }
    }
    scenario.weather = Weather::default();
    // The others are about the faults of the drill.
    scenario.expectations.retain(|limit| {
        limit.is_of_user() && limit.is_upper() && limit.measure.is_of_lost_writes()
    });
    let data_us = scenario.config.data_speed.copy_time_us(scenario.cold_bytes);
    let timeout_us = scenario.config.node_timeout_us();
    let mut plan = Plan {
        steps: Vec::new(),
        at_us: CALM_US,
        sync_us: SYNC_US + 2 * data_us,
        to,
    };
    let shards = shards(&scenario);
    match order {
        Order::ReplicasFirst => shards.iter().for_each(|shard| plan.replicas_first(shard)),
        Order::MastersFirst => shards.iter().for_each(|(master, _)| plan.restart(master)),
    }
    if let Some((master, replicas)) = shards.first() {
        // The one that serves now.
        let serving = match order {
            Order::ReplicasFirst => replicas.first().unwrap_or(master),
            Order::MastersFirst => master,
        };
        plan.kill(serving, 3 * timeout_us);
    }
    scenario.steps = plan.steps;
    scenario.duration_us = plan.at_us + 4 * timeout_us + plan.sync_us;
    scenario
}

/// The names of some masters and of their replicas. Shards with replicas come first.
fn shards(scenario: &Scenario) -> Vec<(String, Vec<String>)> {
    let nodes = &scenario.cluster.nodes;
    let masters = nodes
        .iter()
        .enumerate()
        .filter(|(_, node)| !node.slots.is_empty());
    let shard = |(index, master): (usize, &redrill_sim::scenario::NodeSpec)| {
        let replicas = nodes.iter().filter(|node| node.replica_of == Some(index));
        (
            master.name.clone(),
            replicas.map(|node| node.name.clone()).collect(),
        )
    };
    let mut shards: Vec<(String, Vec<String>)> = masters.map(shard).collect();
    shards.sort_by_key(|(_, replicas)| replicas.is_empty());
    // One without replicas behaves in another way, so it must be among them.
    if shards.len() > SHARDS
        && let Some(lone) = shards.pop_if(|(_, replicas)| replicas.is_empty())
    {
        shards[SHARDS - 1] = lone;
    }
    shards.truncate(SHARDS);
    shards
}

/// What an operator does, one step after the other.
struct Plan {
    steps: Vec<Step>,
    at_us: u64,
    /// How long a restarted node needs to copy its data.
    sync_us: u64,
    to: Engine,
}

impl Plan {
    fn replicas_first(&mut self, (master, replicas): &(String, Vec<String>)) {
        for replica in replicas {
            self.restart(replica);
        }
        if let Some(replica) = replicas.first() {
            let command = "CLUSTER FAILOVER".to_owned();
            let on = Selector::Name(replica.clone());
            self.step(StepAction::Run { command, on }, FAILOVER_US);
        }
        self.restart(master);
    }

    fn restart(&mut self, node: &str) {
        let change = NodeChange {
            engine: Some(self.to),
            ..NodeChange::default()
        };
        let target = Selector::Name(node.to_owned());
        self.step(StepAction::Restart { target, change }, self.sync_us);
    }

    fn kill(&mut self, node: &str, for_us: u64) {
        let action = StepAction::Crash {
            target: Selector::Name(node.to_owned()),
            how: CrashKind::Kill,
            restart_after_us: Some(for_us),
            change: NodeChange::default(),
        };
        self.step(action, for_us);
    }

    fn step(&mut self, action: StepAction, takes_us: u64) {
        self.steps.push(Step {
            trigger: Trigger::At {
                at_us: self.at_us,
                jitter_us: 0,
            },
            action,
            lasts_us: None,
            expectation: None,
            optional: true,
            while_forming: false,
            line: 0,
            number: None,
        });
        self.at_us += takes_us;
    }
}
