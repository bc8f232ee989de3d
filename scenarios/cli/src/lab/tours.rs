//! The three stories that a first visitor can play with one click. Each is a drill on the present cluster.

use redrill::Drill;
use redrill::internal::slowest_failover_us;
use redrill_node::key_slot;
use redrill_sim::scenario::{Cluster, NodeSpec, Scenario};
use serde::{Deserialize, Serialize};

use super::edit::{Edit, Fault, parse, section, set, time};

/// These keys say what happens to a cluster, and not what it is.
pub(super) const STORY_KEYS: [&str; 7] = [
    "name", "question", "step", "weather", "expect", "sweep", "exam",
];

const FAULT_AT_MS: u32 = 2000;

/// The write that is lost comes so long after the cut.
const WRITE_AFTER_MS: u32 = 500;

const AFTER_FAULT_MS: u32 = 14_000;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Tour {
    KillMaster,
    CutZone,
    LoseWrite,
}

impl Tour {
    /// Those that are possible on this cluster.
    pub(super) fn fitting(cluster: &Cluster) -> Vec<Self> {
        let mut all = vec![Self::KillMaster, Self::CutZone, Self::LoseWrite];
        let has_zones = cluster
            .nodes
            .iter()
            .any(|node| node.zone != cluster.nodes[0].zone);
        all.retain(|tour| victim(cluster).is_some() && (has_zones || *tour != Self::CutZone));
        all
    }

    /// The text of the drill, with this story in place of its own.
    pub(super) fn text(self, drill: &Drill) -> Result<String, String> {
        let scenario = drill.scenario();
        let cluster = &scenario.cluster;
        let master = victim(cluster).ok_or("this story needs a master that has a replica")?;
        let lasts_ms = slowest_failover_ms(scenario);
        let fault = |fault, target: String| Edit::Fault {
            fault,
            targets: vec![target],
            at_ms: FAULT_AT_MS,
            lasts_ms: Some(lasts_ms),
        };
        let edits = match self {
            Self::KillMaster => vec![fault(Fault::Kill, master.name.clone())],
            Self::CutZone => vec![fault(
                Fault::Cut,
                format!("zone:{}", cluster.zones[master.zone]),
            )],
            Self::LoseWrite => vec![fault(Fault::Cut, master.name.clone()), write_on(master)?],
        };
        let mut keys = parse(drill.text())?;
        if !scenario.steps.is_empty() || scenario.question.is_some() {
            keys.retain(|key, _| !STORY_KEYS.contains(&key));
        }
        let duration_ms = u64::from(lasts_ms) + u64::from(FAULT_AT_MS + AFTER_FAULT_MS);
        set(keys.as_table_mut(), "duration", time(duration_ms));
        if self == Self::CutZone {
            set(section(&mut keys, "expect")?, "loss", "any".into());
        }
        edits
            .iter()
            .try_fold(keys.to_string(), |text, edit| edit.apply(&text, cluster))
    }
}

pub(super) fn slowest_failover_ms(scenario: &Scenario) -> u32 {
    let us = slowest_failover_us(scenario.config.node_timeout_us());
    u32::try_from(us / 1000).unwrap_or(u32::MAX)
}

fn victim(cluster: &Cluster) -> Option<&NodeSpec> {
    let mut masters = cluster.masters();
    Some(&cluster.nodes[masters.find(|master| has_replica(cluster, *master))?])
}

pub(super) fn has_replica(cluster: &Cluster, master: usize) -> bool {
    cluster
        .nodes
        .iter()
        .any(|node| node.replica_of == Some(master))
}

fn write_on(master: &NodeSpec) -> Result<Edit, String> {
    let is_own = |key: &String| {
        master
            .slots
            .iter()
            .any(|range| range.contains(key_slot(key.as_bytes())))
    };
    let key = (1..1_000_000)
        .map(|number| format!("order:{number}"))
        .find(is_own);
    Ok(Edit::Command {
        node: master.name.clone(),
        command: format!("SET {} paid", key.ok_or("this master has too few slots")?),
        at_ms: FAULT_AT_MS + WRITE_AFTER_MS,
        is_optional: false,
    })
}
