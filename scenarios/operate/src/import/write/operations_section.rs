//! Writes `[operations]`: what the commands of plans, repairs and runbooks must fit.

use std::collections::BTreeSet;
use std::fmt::Write;

use redrill_node::Address;
use rustc_hash::FxHashSet;
use toml::{Table, Value};

use super::toml_text::comment;
use crate::import::facts::imported::Imported;
use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::source::SourceKind;
use redrill::drill::operations::ConfigCommand;

impl RealCluster {
    /// The options of `redis-cli` with which people reach the nodes, without a password.
    #[must_use]
    pub fn with_cli_options(mut self, options: Vec<String>) -> Self {
        self.cli_options = options;
        self
    }
}

pub(crate) fn write(imported: &Imported<'_>, is_down: bool, text: &mut String) {
    let known = imported.known;
    let config_command = match known.config_command() {
        ConfigCommand::Available => None,
        ConfigCommand::Renamed => Some("renamed"),
        ConfigCommand::Disabled => Some("disabled"),
    };
    let keys = [
        (
            "cli-options",
            (!known.cli_options.is_empty()).then(|| known.cli_options.clone().into()),
        ),
        ("config-command", config_command.map(Value::from)),
        (
            "runs-in",
            known.sign_of_containers().map(|_| "container".into()),
        ),
        ("arguments", arguments(known)),
        ("is-down", is_down.then_some(true.into())),
        ("bus-ports", bus_ports(imported)),
        ("settings-from", known.unconfirmed_source().map(Value::from)),
    ];
    let config_file = known.obstacle_to_rewrite();
    if config_file.is_some() || keys.iter().any(|(_, value)| value.is_some()) {
        text.push_str("\n[operations]\n");
        comment(text, "Only for the commands and notes that redrill prints.");
    }
    if let Some((file, why)) = config_file {
        let _ = writeln!(text, "config-file = \"{}\"   # {why}", file.word());
    }
    for (key, value) in keys {
        if let Some(value) = value {
            let _ = writeln!(text, "{key} = {value}");
        }
    }
}

impl RealCluster {
    pub(crate) fn config_command(&self) -> ConfigCommand {
        let mut all = self.sources.iter().map(|source| &source.settings);
        match all.find(|settings| settings.renamed.contains("CONFIG")) {
            None => ConfigCommand::Available,
            Some(settings) if settings.disabled.contains("CONFIG") => ConfigCommand::Disabled,
            Some(_) => ConfigCommand::Renamed,
        }
    }
}

fn arguments(known: &RealCluster) -> Option<Value> {
    let sources = known.sources_of(SourceKind::Arguments);
    let names: BTreeSet<_> = sources
        .flat_map(|source| {
            let passwords = ["requirepass", "masterauth"]
                .into_iter()
                .filter(|name| source.settings.stated(name).is_some());
            source.settings.values.keys().copied().chain(passwords)
        })
        .collect();
    (!names.is_empty()).then(|| names.into_iter().collect::<Vec<_>>().into())
}

/// Some lists of nodes have no bus ports, so `cluster-port` counts too.
fn bus_ports(imported: &Imported<'_>) -> Option<Value> {
    let common = imported
        .known
        .running("cluster-port")
        .value()
        .and_then(|port| port.parse::<u16>().ok());
    let usual = |port: u16| port.checked_add(Address::BUS_PORT_OFFSET);
    let addresses = || {
        imported
            .nodes
            .iter()
            .map(|named| (&named.name, &named.node.address))
            .filter(|(_, address)| address.port > 0)
    };
    // Nodes with different ports may share a host, and then no `cluster-port`.
    let have_one_port = addresses()
        .map(|(_, address)| address.port)
        .collect::<FxHashSet<_>>()
        .len()
        == 1;
    let ports = addresses().filter_map(|(name, address)| {
        let mut candidates = [address.bus_port]
            .into_iter()
            .chain(common.filter(|_| have_one_port));
        let port = candidates.find(|port| *port > 0 && Some(*port) != usual(address.port))?;
        Some((name.clone(), Value::from(i64::from(port))))
    });
    let ports: Table = ports.collect();
    (!ports.is_empty()).then(|| ports.into())
}
