//! What an operator would try without redrill. The best of these is the measure for its repair.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use redrill_sim::scenario::CrashKind;

use crate::case::Case;
use crate::cluster::{Cluster, appendonly_of_next_start};
use crate::keys::{self, Keys};
use crate::writes::{Kept, Writes};

/// Enough to write the first append-only file of the largest shard that we draw.
const REWRITE_MS: u64 = 15_000;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Way {
    Wait,
    StartMastersFirst,
    StartReplicasFirst,
    /// Masters first, with the `appendonly` that the cluster runs with, and that its `redis.conf` lacks.
    StartAsTheyRan,
    /// The replica with this number, of each master that does not answer.
    Promote(usize),
    /// Stops each master that has restarted, and promotes a replica that has been stopped since.
    ReplaceRestarted,
    /// The same for the successor of this node, which a failover has replaced.
    GoBackTo(usize),
}

pub(crate) struct Outcome {
    pub(crate) is_up: bool,
    pub(crate) kept: Kept,
    pub(crate) keys: Keys,
}

impl fmt::Display for Outcome {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let state = if self.is_up { "up" } else { "down" };
        write!(formatter, "{state}, writes by shard: {:?}", self.kept)
    }
}

impl Outcome {
    /// In the end, all nodes run again that can. A way that only seems to keep the writes loses them then.
    pub(crate) fn of(cluster: &mut Cluster<'_>, case: &Case, writes: &Writes) -> Self {
        let mut is_up = cluster.comes_up(case.at.patience_ms);
        if is_up {
            start(cluster, case, cluster.nodes().collect());
            cluster.sleep(7000);
            is_up = cluster.comes_up(case.at.patience_ms);
        }
        Self::now(cluster, is_up, writes)
    }

    /// After one ordinary restart of each node. `None` if one is meant to have no files, and so to lose its keys.
    pub(crate) fn after_restarts(
        cluster: &mut Cluster<'_>,
        case: &Case,
        writes: &Writes,
    ) -> Option<Self> {
        let config = &case.scenario.config;
        let members = cluster.members();
        let lacks_files = |node: usize| {
            !cluster.declares_appendonly(node) && cluster.appends(node) == Some(false)
        };
        if config.save.is_empty() && (!config.appendonly || members.into_iter().any(lacks_files)) {
            return None;
        }
        for node in cluster.members() {
            wait_for_replicas(cluster, node, case.at.patience_ms);
            cluster.restart(node);
            cluster.sleep(2000);
            keys::when_loaded(cluster, node);
            if !cluster.comes_up(case.at.patience_ms) {
                return None;
            }
        }
        Some(Self::now(cluster, true, writes))
    }

    fn now(cluster: &mut Cluster<'_>, is_up: bool, writes: &Writes) -> Self {
        let mut keys = keys::copies(cluster).with_owner;
        keys.retain(|key| writes.counts(key));
        Self {
            is_up,
            kept: writes.among(&keys),
            keys,
        }
    }
}

/// Ends the difference between running nodes and their files. A repair answers only for the nodes that it has `started`.
pub(crate) fn align_settings(cluster: &mut Cluster<'_>, started: &BTreeSet<usize>) {
    let Some(declared) = appendonly_of_next_start(&cluster.scenario) else {
        return;
    };
    let value = if declared { "no" } else { "yes" };
    for node in cluster.members() {
        if !started.contains(&node) {
            let _ = cluster.ask(node, &format!("CONFIG SET appendonly {value}"));
            cluster.declare_appendonly(node, !declared);
        }
    }
    cluster.sleep(REWRITE_MS);
}

/// As in any rolling restart. A replica that is still copying would take over without the keys.
fn wait_for_replicas(cluster: &mut Cluster<'_>, master: usize, patience_ms: u64) {
    let Some(id) = cluster.state_of(master).map(|state| state.id) else {
        return;
    };
    for _ in 0..patience_ms / 1000 {
        let mut states = cluster.nodes().filter_map(|node| cluster.state_of(node));
        if states.all(|state| state.replica_of != Some(id) || state.in_sync) {
            return;
        }
        cluster.sleep(1000);
    }
}

fn start(cluster: &mut Cluster<'_>, case: &Case, nodes: Vec<usize>) {
    for node in nodes.into_iter().filter(|node| case.at.can_start[*node]) {
        cluster.start(node);
    }
}

/// The ways besides waiting that make sense for this cluster.
pub(crate) fn ways(cluster: &mut Cluster<'_>, case: &Case) -> Vec<Way> {
    let is_startable = |node: usize| cluster.address(node).is_none() && case.at.can_start[node];
    let as_they_ran = appendonly_of_next_start(&case.scenario).map(|_| Way::StartAsTheyRan);
    let starts = [Way::StartMastersFirst, Way::StartReplicasFirst]
        .into_iter()
        .chain(as_they_ran)
        .filter(|_| cluster.nodes().any(is_startable));
    let starts: Vec<Way> = starts.collect();
    let most = replicas_of_silent_masters(cluster, case)
        .iter()
        .map(Vec::len)
        .max();
    let promotions = (0..most.unwrap_or(0)).map(Way::Promote);
    let has_restarted = !restarted_with_heirs(cluster, case).is_empty();
    let replacement = has_restarted.then_some(Way::ReplaceRestarted);
    starts
        .into_iter()
        .chain(promotions)
        .chain(replacement)
        .chain(case.at.keeps.map(Way::GoBackTo))
        .collect()
}

/// By master, one of its stopped replicas.
fn restarted_with_heirs(cluster: &Cluster<'_>, case: &Case) -> BTreeMap<usize, usize> {
    let pairs = cluster.restarted_beside_stopped().into_iter();
    pairs
        .filter(|(_, replica)| case.at.can_start[*replica])
        .collect()
}

/// By master, those that run or can start.
fn replicas_of_silent_masters(cluster: &mut Cluster<'_>, case: &Case) -> Vec<Vec<usize>> {
    let mut shards = Vec::new();
    for (id, master) in cluster.last_masters() {
        let is_same = cluster.state_of(master).is_some_and(|state| state.id == id);
        if !is_same || cluster.ask(master, "PING").is_err() {
            let replicas = cluster.nodes().filter(|node| {
                cluster
                    .last_state(*node)
                    .is_some_and(|last| last.replica_of == Some(id))
                    && (cluster.address(*node).is_some() || case.at.can_start[*node])
            });
            shards.push(replicas.collect());
        }
    }
    shards
}

impl Way {
    pub(crate) fn take(self, cluster: &mut Cluster<'_>, case: &Case) {
        let is_replica = |node: &usize| {
            let last = cluster.last_state(*node);
            last.is_some_and(|last| last.replica_of.is_some())
        };
        let (replicas, masters): (Vec<usize>, Vec<usize>) = cluster.nodes().partition(is_replica);
        let (first, second) = match self {
            Self::Wait => return,
            Self::Promote(number) => return promote(cluster, case, number),
            Self::ReplaceRestarted => return replace_restarted(cluster, case),
            Self::GoBackTo(node) => return go_back_to(cluster, case, node),
            Self::StartMastersFirst => (masters, replicas),
            Self::StartReplicasFirst => (replicas, masters),
            Self::StartAsTheyRan => {
                for node in cluster.nodes() {
                    cluster.declare_appendonly(node, case.scenario.config.appendonly);
                }
                (masters, replicas)
            }
        };
        start(cluster, case, first);
        cluster.sleep(3 * cluster.timeout_ms());
        start(cluster, case, second);
    }
}

fn promote(cluster: &mut Cluster<'_>, case: &Case, number: usize) {
    let shards = replicas_of_silent_masters(cluster, case);
    let heirs = shards
        .iter()
        .filter_map(|replicas| replicas.get(number).or(replicas.first()));
    take_over(cluster, case, heirs.copied().collect());
}

fn replace_restarted(cluster: &mut Cluster<'_>, case: &Case) {
    let heirs = restarted_with_heirs(cluster, case);
    for master in heirs.keys() {
        cluster.end(*master, CrashKind::Kill);
    }
    take_over(cluster, case, heirs.into_values().collect());
}

fn go_back_to(cluster: &mut Cluster<'_>, case: &Case, old_master: usize) {
    let slot = cluster.scenario.cluster.nodes[old_master].slots[0].first;
    cluster.end(keys::owner(cluster, slot).unwrap(), CrashKind::Kill);
    cluster.start(old_master);
    // It must first hear that it is a replica.
    cluster.sleep(2000);
    take_over(cluster, case, vec![old_master]);
}

fn take_over(cluster: &mut Cluster<'_>, case: &Case, heirs: Vec<usize>) {
    start(cluster, case, heirs.clone());
    for heir in heirs {
        // It may still load its files.
        for _ in 0..60 {
            let reply = cluster.ask(heir, "CLUSTER FAILOVER TAKEOVER");
            if reply.is_ok()
                || cluster
                    .state_of(heir)
                    .is_some_and(|own| own.replica_of.is_none())
            {
                break;
            }
            cluster.sleep(1000);
        }
    }
}
