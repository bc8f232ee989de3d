//! `redrill rehearse`: the usual failures of a cluster, each as a drill of its own.
//!
//! How long writes stop and what is lost is measured. What to fix and what risk remains follows from the rules of the
//! protocol, as in `redrill check`, but is only said where the runs show the problem.

mod afterwards;
mod failures;

use std::path::Path;

use redrill_reports::rehearsal::{Loss, Rehearsed, Stop};
use redrill_reports::summary::{Summary, explanations};
use redrill_reports::text::counted;
use redrill_sim::scenario::Scenario;

use crate::Drill;
use crate::drill::node_patterns::ZoneRule;
use crate::drill::outlook::{Obstacle, find_hosts, hosts, takeovers};
use crate::drill::units::duration_text;
pub(crate) use afterwards::{cli, roles_after};
use failures::{Kind, RATE, Times};

/// The failures of one cluster.
#[derive(Clone, Debug)]
pub struct Plan {
    scenario: Scenario,
    /// The zones, and the hosts with several nodes.
    places: Vec<failures::Place>,
    pub failures: Vec<Failure>,
}

/// One failure that is rehearsed.
#[derive(Clone, Debug)]
pub struct Failure {
    /// A sentence such as `zone a fails`.
    pub name: String,
    kind: Kind,
}

impl Plan {
    /// `given` are the hosts that the addresses do not tell.
    ///
    /// # Errors
    /// A host without a node.
    pub fn new(cluster: &Drill, given: &[ZoneRule]) -> Result<Self, String> {
        let scenario = cluster.scenario().clone();
        let hosts = hosts(&scenario, &find_hosts(&scenario, given)?);
        let places = failures::places(&scenario, hosts);
        let failures = failures::usual(&scenario, &places);
        Ok(Self {
            scenario,
            places,
            failures,
        })
    }

    /// The drill of a failure. It takes its cluster from this file.
    #[must_use]
    pub fn drill(&self, failure: &Failure, cluster: &Path) -> String {
        failures::drill(failure, &self.scenario, cluster)
    }

    /// The number of seeds with which a rehearsal takes about as long for any size.
    #[must_use]
    pub fn seeds(&self, failure: &Failure, has_real_servers: bool) -> u64 {
        let nodes = self.scenario.cluster.nodes.len().max(1) as u64;
        let seeds = if has_real_servers {
            18 / nodes
        } else {
            180 / nodes
        }
        .min(20);
        // Each run of it has a failover of each master.
        if failure.kind == Kind::RollingRestart {
            seeds / 4
        } else {
            seeds
        }
        .max(1)
    }

    /// Such as `6 nodes in 3 zones, redis-7.0, node-timeout 15s`.
    #[must_use]
    pub fn cluster(&self) -> String {
        let (cluster, config) = (&self.scenario.cluster, &self.scenario.config);
        format!(
            "{} in {}, {}, node-timeout {}",
            counted(cluster.nodes.len() as u64, "node"),
            counted(cluster.zones.len() as u64, "zone"),
            self.scenario.nodes_in_words(),
            duration_text(config.cluster_node_timeout_ms as f64 * 1000.0),
        )
    }

    /// What the runs of a failure show. `report` is the page of its worst seed.
    #[must_use]
    pub fn result(
        &self,
        failure: &Failure,
        summary: &Summary,
        command: String,
        report: Option<String>,
    ) -> Rehearsed {
        let runs = summary.measures();
        let config = &self.scenario.config;
        let stop = Stop::of(&runs, Times::of(&self.scenario).slowest_failover_ms as f64);
        let loss = Loss::of(
            &runs,
            RATE.into(),
            config.appendonly || !config.save.is_empty(),
        );
        let mut left = runs
            .iter()
            .flat_map(|it| &it.aftermath)
            .flat_map(|it| &it.problems);
        let remedy = left
            .next()
            .map(|it| format!("{}. {}", it.problem, it.remedy));
        Rehearsed {
            name: failure.name.clone(),
            command,
            report,
            runs: summary.runs.len(),
            stop,
            loss,
            broken: summary.broken().map(str::to_owned),
            explanation: worst_explanation(summary),
            fix: self.fix(&failure.kind, stop, loss).or(remedy),
            afterwards: (runs.first())
                .filter(|_| failure.kind != Kind::RollingRestart)
                .and_then(|it| afterwards::risk(&self.scenario, &self.places, it)),
        }
    }

    fn fix(&self, kind: &Kind, stop: Stop, loss: Loss) -> Option<String> {
        let fates = kind.nodes().map(|nodes| takeovers(&self.scenario, &nodes));
        let obstacle = fates.into_iter().flatten().find_map(|(_, fate)| fate.err());
        if let Some(obstacle) = obstacle.filter(|_| stop >= Stop::UntilItReturns) {
            return Some(format!(
                "{}. {}",
                obstacle.sentence(),
                way_out(&obstacle, kind)
            ));
        }
        let fix = match (kind, loss) {
            (Kind::RestartInPlace(_), Loss::Shard | Loss::Unsaved)
                if !self.scenario.config.appendonly =>
            {
                "it is still the master, and its replicas copy what it has lost. Set appendonly yes, or let the supervisor \
                 wait for two node-timeouts before it restarts a node"
            }
            (Kind::Partition(_), Loss::Writes { ms })
                if ms > 1000.0 && self.scenario.config.min_replicas_to_write == 0 =>
            {
                "it acknowledges writes until the node-timeout has passed. A shorter node-timeout limits the loss, and so \
                 does min-replicas-to-write if each master has two replicas"
            }
            _ if stop == Stop::UntilItReturns && self.scenario.config.min_replicas_to_write > 0 => {
                "min-replicas-to-write needs more replicas than are left. Give each master one more, or lower it"
            }
            _ => return None,
        };
        Some(fix.to_owned())
    }
}

fn worst_explanation(summary: &Summary) -> Option<String> {
    let seed = summary.worst_seed()?;
    let run = summary.runs.iter().find(|it| it.seed == seed)?;
    let sentences = explanations(std::slice::from_ref(run));
    Some(format!("Seed {seed}: {}", sentences.first()?))
}

fn way_out(obstacle: &Obstacle, kind: &Kind) -> String {
    let text = match (obstacle, kind) {
        (Obstacle::NoMajority { voters: 3.., .. }, Kind::Outage(place)) => {
            format!(
                "spread the masters so that no {} has half of them",
                place.kind
            )
        }
        (Obstacle::ReplicasLost { master, .. }, Kind::Outage(place)) => {
            format!("move a replica of {master} to another {}", place.kind)
        }
        _ => obstacle.way_out(),
    };
    text[..1].to_uppercase() + &text[1..]
}
