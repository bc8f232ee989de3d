//! The real names of the nodes in a drill that an import has written.

use std::net::SocketAddr;

use redrill_reports::diagnostics::RealNames;
use redrill_reports::diagnostics::naming::{Identity, is_name_of_role};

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
