//! Fills the state from a drill: the healthy cluster before its first step.

use redrill_node::SLOT_COUNT;

use super::{Files, Link, Member, Process, Role, Settings, State, Storage};
use crate::scenario::Scenario;

impl State {
    #[must_use]
    pub fn at_start(scenario: &Scenario) -> Self {
        let nodes = &scenario.cluster.nodes;
        let ranges = nodes.iter().flat_map(|spec| &spec.slots);
        let owned: usize = ranges.map(|range| range.count()).sum();
        let members = (0..nodes.len()).map(|node| Member::at_start(scenario, node));
        Self {
            members: members.collect(),
            has_unowned_slots: Ok(owned < SLOT_COUNT),
        }
    }
}

impl Member {
    /// Steps can edit the settings of the next start, so these stay unknown.
    #[must_use]
    pub fn at_start(scenario: &Scenario, node: usize) -> Self {
        let spec = &scenario.cluster.nodes[node];
        let role = match spec.replica_of {
            Some(master) => Role::ReplicaOf(master),
            None if spec.slots.is_empty() => Role::Idle,
            None => Role::Owner,
        };
        let running = |name| scenario.config_of(node).get(name);
        let supervisor = scenario.deployment.supervisor_of(node);
        let template = supervisor.map(|supervisor| &supervisor.template);
        let files = Files::of(&scenario.deployment, template);
        Self {
            process: Ok(Process::Runs),
            link: Ok(Link::Up),
            settings: Settings::read(running),
            storage: Storage::read(Ok(files), running, None),
            refusals: Ok(Vec::new()),
            ..Self::new(role)
        }
    }
}
