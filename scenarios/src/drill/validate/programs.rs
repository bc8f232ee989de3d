//! `[[program]]`: the names and zones of the user's programs. Their code never comes from a drill file.

use redrill_sim::fault::{NodeChange, StallKind, StepAction};
use redrill_sim::program::RETURNS_WITHIN_US;
use redrill_sim::scenario::{ClientSpec, Cluster};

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
        clients.push(spec(
            &name,
            zone.and_then(|it| super::network::zone_named(&it.value, it.span, cluster, checker))
                .unwrap_or(0),
        ));
    }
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
