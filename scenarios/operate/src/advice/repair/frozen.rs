//! Keeps a frozen replica from taking over with older data when its process continues.
//!
//! It would win its election within a second. The kernel takes a command meanwhile, and that comes first.

use redrill_node::NodeFlags;
use redrill_reports::diagnostics::{NextStep, Sentence, sentence};
use redrill_reports::summary::command_line;

use crate::advice::script::shell::{Variable, required};
use crate::import::facts::imported::Imported;
use crate::import::read::node_line;
use redrill::advice::change::act::NO_FAILOVER;
use redrill::drill::operations::ConfigCommand;

/// The step that bars them, and the one that ends that.
#[derive(Default)]
pub(super) struct Bar {
    pub(super) set: Option<NextStep>,
    pub(super) lift: Option<NextStep>,
}

/// It has no steps if none of these nodes is a replica that may stand.
pub(super) fn bar(imported: &Imported<'_>, silent: &[usize]) -> Bar {
    let may_stand = |node: &usize| {
        let named = imported.nodes.get(*node);
        named.is_some_and(|named| named.master.is_some() && !named.has(NodeFlags::NOFAILOVER))
    };
    let replicas: Vec<usize> = silent.iter().copied().filter(may_stand).collect();
    if replicas.is_empty() {
        return Bar::default();
    }
    let names = Sentence::nodes(imported.names(replicas.iter().copied()));
    let mut needed = Vec::new();
    let config = match imported.known.config_command() {
        ConfigCommand::Available => "CONFIG".to_owned(),
        ConfigCommand::Renamed => {
            let Variable { name, meaning } = Variable::config_command();
            needed.push(sentence!("{name} to {}", meaning));
            required(&name)
        }
        ConfigCommand::Disabled => {
            return Bar {
                set: Some(without_config(names)),
                lift: None,
            };
        }
    };
    if imported.known.has_needed_password() {
        needed.push("REDISCLI_AUTH to the password".into());
    }
    let first = (!needed.is_empty()).then(|| {
        let needed = Sentence::list(needed);
        sentence!("First set and export {}.", needed)
    });
    let commands = |value: &str| {
        let clients = replicas.iter().map(|node| client(imported, *node));
        let lines = clients.map(|client| format!("{client} {config} SET {NO_FAILOVER} {value}"));
        lines.collect()
    };
    let set = NextStep {
        commands: commands("yes &"),
        cautions: first.into_iter().collect(),
        ..NextStep::new(sentence!(
            "Bar {} from taking over with older data. This command waits until the process continues",
            names
        ))
    };
    let lift = NextStep {
        commands: commands("no"),
        ..NextStep::new(sentence!(
            "When all shards serve again, let {} stand for election again",
            names
        ))
    };
    Bar {
        set: Some(set),
        lift: Some(lift),
    }
}

fn without_config(names: Sentence) -> NextStep {
    NextStep::new(sentence!(
        "If the table shows a newer copy than that of {}, ask again with --keep NODE instead of going on. Without \
         CONFIG, a replica takes over when it continues, whatever its data are",
        names
    ))
}

/// The start of a command for the address at which the node was silent.
fn client(imported: &Imported<'_>, node: usize) -> String {
    let address = node_line::reachable(&imported.nodes[node].node);
    let parts = address
        .as_deref()
        .and_then(|address| address.rsplit_once(':'));
    let (host, port) = parts.unwrap_or(("HOST", "PORT"));
    let options = imported.known.cli_options.iter().map(String::as_str);
    let contact = ["-h", host.trim_matches(['[', ']']), "-p", port];
    let words = ["redis-cli"].into_iter().chain(options).chain(contact);
    command_line(&words.map(str::to_owned).collect::<Vec<_>>())
}
