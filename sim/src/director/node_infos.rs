//! What the header of an event log says about the nodes.

use std::collections::BTreeMap;

use redrill_node::Config;

use super::plan::Plan;
use crate::log::trace::{NodeInfo, NodeNumber};
use crate::scenario::Scenario;
use crate::scenario::passwords::shown_value;

/// The directives in which a node differs from the others.
fn own_directives(common: &Config, own: &Config) -> BTreeMap<String, String> {
    let all = Config::directives().iter().map(|directive| directive.name);
    let differs = all.filter(|name| common.get(name) != own.get(name));
    differs
        .filter_map(|name| Some((name.to_owned(), shown_value(name, own.get(name)?))))
        .collect()
}

/// The nodes at the start of a run.
pub(crate) fn node_infos(scenario: &Scenario, plan: &Plan) -> Vec<NodeInfo> {
    let specs = scenario.cluster.nodes.iter().zip(&plan.nodes);
    let nodes = specs.map(|(spec, node)| NodeInfo {
        name: spec.name.clone(),
        id: node.id,
        zone: spec.zone,
        address: node.shown_address(),
        replica_of: spec.replica_of.map(|master| master as NodeNumber),
        slots: spec.slots.clone(),
        persistent: node.config.appendonly,
        engine: spec.engine,
        config: (spec.config.as_ref())
            .map_or_else(BTreeMap::new, |own| own_directives(&scenario.config, own)),
        is_spare: spec.is_spare,
    });
    nodes.collect()
}
