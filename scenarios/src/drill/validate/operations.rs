//! Reads `[operations]`.

use std::collections::BTreeMap;

use redrill_node::Config;
use redrill_sim::scenario::Cluster;

use super::Checker;
use crate::drill::diagnostic::Draft;
use crate::drill::operations::{ConfigCommand, ConfigFile, Operations, RunsIn};
use crate::drill::schema;
use crate::drill::source::Spanned;
use crate::drill::suggest::did_you_mean;
use crate::drill::tree::Table;

const COMMANDS: [(&str, ConfigCommand); 3] = [
    ("available", ConfigCommand::Available),
    ("renamed", ConfigCommand::Renamed),
    ("disabled", ConfigCommand::Disabled),
];

const FILES: [(&str, ConfigFile); 5] = [
    ("writable", ConfigFile::Writable),
    ("read-only", ConfigFile::ReadOnly),
    ("shared", ConfigFile::Shared),
    ("none", ConfigFile::None),
    ("unknown", ConfigFile::Unknown),
];

const PLACES: [(&str, RunsIn); 2] = [("host", RunsIn::Host), ("container", RunsIn::Container)];

/// Any other word could be a password, another server or a command.
const FLAGS: [&str; 2] = ["--tls", "--insecure"];
const OPTIONS: [&str; 6] = [
    "--user",
    "--cacert",
    "--cacertdir",
    "--cert",
    "--key",
    "--sni",
];

pub(super) fn read(
    written: Option<&Spanned<schema::Operations>>,
    cluster: &Cluster,
    checker: &mut Checker<'_, '_>,
) -> Operations {
    let mut operations = Operations::default();
    let Some(Spanned { value: written, .. }) = written else {
        return operations;
    };
    if let Some(words) = &written.cli_options {
        operations.cli_options = cli_options(&words.value, checker);
    }
    if let Some(word) = &written.config_command {
        operations.config_command = checker.choice(word, "config-command", &COMMANDS);
    }
    if let Some(word) = &written.config_file {
        operations.config_file = checker.choice(word, "config-file", &FILES);
    }
    if let Some(word) = &written.runs_in {
        operations.runs_in = checker.choice(word, "runs-in", &PLACES);
    }
    for name in written.arguments.iter().flat_map(|names| &names.value) {
        match Config::directive(&name.value) {
            Some(directive) => operations.arguments.push(directive.name.to_owned()),
            None => checker.add(Draft::error(
                "unknown directive in `arguments`",
                name.span,
                "expected a name such as appendonly",
            )),
        }
    }
    let source = written.settings_from.as_ref();
    operations.settings_from = source.map(|text| text.value.replace(char::is_control, " "));
    operations.is_down = written.is_down.as_ref().is_some_and(|key| key.value);
    if let Some(ports) = &written.bus_ports {
        operations.bus_ports = bus_ports(&ports.value, cluster, checker);
    }
    operations
}

fn cli_options(words: &[Spanned<String>], checker: &mut Checker<'_, '_>) -> Vec<String> {
    let mut rest = words.iter();
    while let Some(word) = rest.next() {
        let is_valid = FLAGS.contains(&word.value.as_str())
            || OPTIONS.contains(&word.value.as_str())
                && rest
                    .next()
                    .is_some_and(|next| !next.value.contains(char::is_control));
        if !is_valid {
            let help = format!(
                "write {}, or one of {} and then its value. A password belongs in REDISCLI_AUTH",
                FLAGS.join(", "),
                OPTIONS.join(", ")
            );
            checker.add(
                Draft::error("`cli-options` cannot have this word", word.span, "here").help(help),
            );
            break;
        }
    }
    words.iter().map(|word| word.value.clone()).collect()
}

fn bus_ports(
    table: &Table,
    cluster: &Cluster,
    checker: &mut Checker<'_, '_>,
) -> BTreeMap<String, u16> {
    let names = || cluster.nodes.iter().map(|node| node.name.as_str());
    let mut ports = BTreeMap::new();
    for entry in &table.entries {
        let name = &entry.key.value;
        if !checker.cluster_is_invalid && !names().any(|known| known == name) {
            let error = Draft::error(
                format!("unknown node `{name}` in `bus-ports`"),
                entry.key.span,
                "no node has this name",
            );
            checker.add(error.help_if(did_you_mean(name, names())));
        }
        let Some(port) = checker.read::<u64>(&entry.value) else {
            continue;
        };
        match u16::try_from(port.value) {
            Ok(port @ 1..) => ports.extend([(name.clone(), port)]),
            Ok(0) | Err(_) => checker.add(Draft::error(
                "invalid bus port",
                port.span,
                "expected 1 to 65535",
            )),
        }
    }
    ports
}
