//! The real names of the nodes in a drill that an import has written.

use std::net::SocketAddr;
use std::sync::Arc;

use redrill_reports::diagnostics::RealNames;
use redrill_reports::diagnostics::naming::{Identity, is_name_of_role};
use redrill_sim::client::operator::Placeholder;
use redrill_sim::scenario::{Scenario, StepAction};
use serde_json::Value;

use super::Layout;

impl Layout {
    /// Its scripts and tables then name real nodes as people know them. Layouts that are made from it keep these names,
    /// also if a change gives a node another id.
    pub fn with_real_names(mut self) -> Self {
        if self.is_imported() {
            let nodes: Vec<_> = (0..self.nodes().len())
                .map(|node| self.identity(node))
                .collect();
            self.real_names = RealNames::new(&nodes);
        }
        self
    }

    /// No key says so, and the files of older releases count too. But an import gives each node an address, an epoch and
    /// its id. If the list had shortened ids, we go by two keys that only describe real clusters.
    fn is_imported(&self) -> bool {
        let of_cluster = |key: &str| self.keys.get("cluster")?.get(key);
        let listed = of_cluster("node").and_then(toml::Value::as_array);
        let all_have = |key: &str| {
            listed.is_some_and(|nodes| nodes.iter().all(|node| node.get(key).is_some()))
        };
        let is_real = self.nodes().iter().any(|spec| spec.id.is_some())
            || of_cluster("replicas-have-data").is_some()
            || self.keys.contains_key("operations");
        is_real && all_have("address") && all_have("config-epoch")
    }

    fn identity(&self, node: usize) -> Identity {
        let spec = &self.nodes()[node];
        let pod = if is_name_of_role(&spec.name) {
            let set = self.scenario.deployment.stateful_set_of(node);
            set.map(|set| set.pod_name(node, &spec.name))
        } else {
            Some(spec.name.clone())
        };
        let has_address = !self.troubles[node].lacks_address;
        Identity {
            name: spec.name.clone(),
            pod,
            host: self
                .scenario
                .config_of(node)
                .announce_hostname
                .as_deref()
                .map(str::to_owned),
            address: has_address
                .then_some(spec.ip)
                .flatten()
                .map(|ip| SocketAddr::new(ip, spec.port)),
            id: spec.id,
        }
    }
}

/// The same scenario with other names for its nodes, so that its runs say the real ones. It must have no weather.
pub fn with_real_names(scenario: &Scenario, names: &RealNames) -> Option<Scenario> {
    let mut renamed = scenario.clone();
    for node in &mut renamed.cluster.nodes {
        node.name = names.of(&node.name).to_owned();
    }
    let lines = renamed
        .servers
        .iter_mut()
        .flat_map(|servers| &mut Arc::make_mut(servers).lines);
    for node in lines.filter_map(|line| line.node.as_mut()) {
        *node = names.of(node).to_owned();
    }
    for step in &mut renamed.steps {
        let mut action = serde_json::to_value(&step.action).ok()?;
        rename_in_action(&mut action, names);
        step.action = serde_json::from_value::<StepAction>(action).ok()?;
    }
    Some(renamed)
}

/// An action names a node by `Selector::Name`, or by a placeholder in a command. In JSON, one walk finds these for all
/// kinds of actions.
fn rename_in_action(value: &mut Value, names: &RealNames) {
    match value {
        Value::Object(fields) => {
            for (key, field) in fields {
                match field.as_str() {
                    Some(name) if key == "Name" => *field = names.of(name).into(),
                    Some(_) | None => rename_in_action(field, names),
                }
            }
        }
        Value::Array(items) => items
            .iter_mut()
            .for_each(|item| rename_in_action(item, names)),
        Value::String(command) => {
            for prefix in Placeholder::ALL.map(Placeholder::prefix) {
                let mut pieces: Vec<String> = command.split(prefix).map(str::to_owned).collect();
                for piece in &mut pieces[1..] {
                    if let Some((name, rest)) = piece.split_once('}') {
                        *piece = format!("{}}}{rest}", names.of(name));
                    }
                }
                *command = pieces.join(prefix);
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}
