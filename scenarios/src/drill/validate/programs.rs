//! `[[program]]`: the names and zones of the user's programs. Their code never comes from a drill file.

use redrill_sim::fault::{NodeChange, StallKind, StepAction};
use redrill_sim::program::RETURNS_WITHIN_US;
use redrill_sim::scenario::{ClientSpec, Cluster, Origin, ProgramOptions, Scenario};
use toml::{Table, Value};

use super::Checker;
use super::workload::report_invalid_name;
use crate::drill::diagnostic::Draft;
use crate::drill::schema;
use crate::drill::source::{Span, Spanned};

/// The client of a scenario for which the world starts the user's code.
pub(crate) fn spec(name: &str, zone: usize) -> ClientSpec {
    ClientSpec {
        name: name.to_owned(),
        zone,
        rate_per_s: 0.0,
        timeout_us: RETURNS_WITHIN_US,
        hedge_us: None,
        only_slots_of: None,
        sticky: false,
        is_program: true,
        must_work: true,
        program: Default::default(),
    }
}

/// Adds the programs of the drill to its clients, and further ones until there is one for each of the user's `commands`.
pub(super) fn add(
    written: &[Spanned<schema::Program>],
    commands: usize,
    cluster: &Cluster,
    clients: &mut Vec<ClientSpec>,
    checker: &mut Checker<'_, '_>,
) {
    let count = written.len().max(commands);
    for index in 0..count {
        let entry = written.get(index).map(|it| &it.value);
        let own_name = entry.and_then(|it| it.name.as_ref());
        let name = match own_name {
            Some(name) => name.value.clone(),
            None if count == 1 => "program".to_owned(),
            None => format!("program-{}", index + 1),
        };
        let nodes = cluster.nodes.iter().map(|it| &it.name);
        let is_taken = nodes
            .chain(clients.iter().map(|it| &it.name))
            .any(|it| *it == name);
        own_name.inspect(|it| checker.check_name(it));
        report_invalid_name(&name, own_name, is_taken, checker);
        let zone = entry.and_then(|it| it.zone.as_ref());
        let origin = if index < commands {
            Origin::Command
        } else {
            Origin::Task
        };
        clients.push(ClientSpec {
            program: options(entry, origin),
            ..spec(
                &name,
                zone.and_then(|it| {
                    super::network::zone_named(&it.value, it.span, cluster, checker)
                })
                .unwrap_or(0),
            )
        });
    }
}

fn options(entry: Option<&schema::Program>, origin: Origin) -> ProgramOptions {
    let Some(entry) = entry else {
        return ProgramOptions {
            origin,
            ..ProgramOptions::default()
        };
    };
    let kinds = entry.may_stop.iter().flat_map(|list| &list.value.0);
    ProgramOptions {
        origin,
        is_endless: entry.endless.as_ref().is_some_and(|flag| flag.value),
        is_optional: entry.optional.as_ref().is_some_and(|flag| flag.value),
        may_stop: kinds.map(|kind| kind.value.clone()).collect(),
    }
}

/// The `[[program]]` of each program, for a drill that redrill writes.
pub(crate) fn tables(scenario: &Scenario) -> Value {
    let programs = scenario
        .workload
        .clients
        .iter()
        .filter(|client| client.is_program);
    let tables = programs.map(|client| {
        let options = &client.program;
        let keys = [
            ("name", Some(Value::from(client.name.as_str()))),
            (
                "zone",
                (client.zone > 0).then(|| scenario.cluster.zones[client.zone].as_str().into()),
            ),
            ("endless", options.is_endless.then_some(true.into())),
            ("optional", options.is_optional.then_some(true.into())),
            (
                "may-stop",
                (!options.may_stop.is_empty()).then(|| options.may_stop.clone().into()),
            ),
        ];
        let set = keys
            .into_iter()
            .filter_map(|(key, value)| Some((key.to_owned(), value?)));
        Value::from(set.collect::<Table>())
    });
    Value::Array(tables.collect())
}

/// Some keys of a fault are only for servers.
pub(super) fn fit(
    action: &mut StepAction,
    span: Span,
    clients: &[ClientSpec],
    checker: &mut Checker<'_, '_>,
) {
    let (StepAction::Stall { target, .. }
    | StepAction::Crash { target, .. }
    | StepAction::Restart { target, .. }) = &*action
    else {
        return;
    };
    if !clients
        .iter()
        .any(|it| it.is_program && target.names(&it.name))
    {
        return;
    }
    let is_of_server = |change: NodeChange| {
        NodeChange {
            is_gone: false,
            ..change
        } != NodeChange::default()
    };
    if let StepAction::Stall { how, .. } = action {
        *how = StallKind::Sigstop;
    } else if action.change().is_some_and(is_of_server) {
        let draft = Draft::error(
            "a program has no engine, address or disk to change",
            span,
            "names a program",
        );
        checker.add(draft.help("write a step of its own for the program"));
    }
}
