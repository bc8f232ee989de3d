//! A cluster that breaks, and the operator who finds it.

use redrill::{Drill, RealServers};
use redrill_sim::scenario::{ClientSpec, Keys, Scenario, StepAction, Workload};
use serde::{Deserialize, Serialize};

use crate::evidence::Evidence;

/// Longer than any wait of the referee.
pub(crate) const DURATION: &str = "3h";

/// To each shard.
const WRITES_PER_S: f64 = 5.0;

#[derive(Clone)]
pub(crate) struct Case {
    pub(crate) drill: String,
    pub(crate) scenario: Scenario,
    pub(crate) at: Circumstances,
}

/// What a drill does not say.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) struct Circumstances {
    pub(crate) seed: u64,
    /// When the operator collects the evidence.
    pub(crate) looks_at_ms: u64,
    pub(crate) evidence: Evidence,
    /// The `redis.conf` of the nodes, if the operator adds it to the evidence.
    pub(crate) config: Option<String>,
    /// The operator asks the first node that answers, from this one on.
    pub(crate) witness: usize,
    /// By node, whether it can be started if it is down.
    pub(crate) can_start: Vec<bool>,
    /// Whether the operator first waits for a recovery, and then follows an answer that is old.
    pub(crate) hesitates: bool,
    /// A cluster that is down for so long stays down.
    pub(crate) patience_ms: u64,
    /// By node, the host that starts it together with its others. If this is empty, each node starts alone.
    #[serde(default)]
    pub(crate) hosts: Vec<usize>,
    /// Whether the nodes are just below their `maxmemory`.
    #[serde(default)]
    pub(crate) is_memory_full: bool,
    /// A stopped node whose copy the operator wants, although its shard has a master again.
    pub(crate) keeps: Option<usize>,
}

impl Case {
    /// Whether a fault of the network never ends.
    pub(crate) fn has_lasting_cut(&self) -> bool {
        let steps = self.scenario.steps.iter();
        steps.filter(|step| step.lasts_us.is_none()).any(|step| {
            matches!(
                step.action,
                StepAction::Isolate { .. }
                    | StepAction::Partition { .. }
                    | StepAction::Block { .. }
            )
        })
    }
}

/// Its clients only write, each key once, so each key is one write.
pub(crate) fn scenario(text: &str, servers: Option<&RealServers>) -> Scenario {
    let drill = Drill::parse(text).and_then(|drill| match servers {
        Some(servers) => drill.servers(servers.clone()),
        None => Ok(drill),
    });
    let drill = drill.unwrap_or_else(|bad| panic!("{bad}\n{text}"));
    let mut scenario = drill.scenario().clone();
    let clients = scenario.cluster.masters().map(|master| ClientSpec {
        name: format!("writer{master}"),
        zone: scenario.cluster.nodes[master].zone,
        rate_per_s: WRITES_PER_S,
        timeout_us: 200_000,
        hedge_us: None,
        only_slots_of: Some(master),
        sticky: false,
        is_program: false,
        must_work: false,
        program: Default::default(),
    });
    scenario.workload = Workload {
        clients: clients.collect(),
        keys: Keys::Unique,
        writes: 1.0,
        read_from_replicas: false,
        value_bytes: 32,
        wait_for_replicas: 0,
        refresh_interval_us: None,
        ttl_ms: None,
    };
    scenario
}
