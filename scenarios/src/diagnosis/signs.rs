//! Signs of trouble that have no flag in a list of nodes.

use redrill_reports::diagnostics::{Diagnostic, NextStep, Severity, codes};

use super::damage::warning;
use super::troubles::some_of;
use crate::drill::Condition;
use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::read::node_line;

fn names<'a>(
    imported: &'a Imported<'_>,
    is_meant: impl Fn(&NamedNode) -> bool,
) -> Option<Vec<&'a str>> {
    let meant = imported.nodes.iter().filter(|named| is_meant(named));
    let names: Vec<_> = meant.map(|named| named.name.as_str()).collect();
    (!names.is_empty()).then_some(names)
}

/// If no master has a replica, that is a design and no damage.
pub(crate) fn without_replica(imported: &Imported<'_>) -> Option<Diagnostic> {
    let followed: std::collections::BTreeSet<_> = imported
        .nodes
        .iter()
        .filter_map(|named| named.master.as_ref())
        .collect();
    if followed.is_empty() || imported.known.is_partial() {
        return None;
    }
    let alone = names(imported, |named| {
        named.owns_slots() && !named.is_lost && !followed.contains(&named.name)
    })?;
    let title = format!("There is no replica for {}", some_of(&alone));
    let step = NextStep::new("Add one. `redrill rehearse` looks for a safe way");
    Some(
        Diagnostic::new(Severity::Problem, codes::NO_REPLICA, title)
            .nodes(alone)
            .next(step),
    )
}

/// The nodes that the cluster reaches, and we do not. Clients may not reach them either.
pub(crate) fn unanswered(imported: &Imported<'_>) -> Option<Diagnostic> {
    let known = imported.known;
    let reason = |named: &NamedNode| {
        let answers = known.answers.get(&named.node.id)?;
        let seems_well =
            !named.is_lost && !named.node.flags.intersects(node_line::SILENT) && named.node.link_up;
        answers
            .problems
            .last()
            .filter(|_| seems_well && !answers.runs() && !answers.is_busy && !answers.hangs)
    };
    let silent = names(imported, |named| reason(named).is_some())?;
    let first = imported
        .nodes
        .iter()
        .find_map(|named| Some(format!("{}: {}.", named.with_address(), reason(named)?)));
    let diagnostic = warning(
        codes::UNREAD_INPUT,
        format!("redrill could not ask {}", some_of(&silent)),
    )
    .nodes(silent)
    .evidence(first)
    .next(NextStep::new("Check that your clients can use these nodes"));
    Some(diagnostic)
}

/// redrill never asks a server for its passwords, so it can only suspect this.
pub(crate) fn suspected_login(imported: &Imported<'_>) -> Option<Diagnostic> {
    let lacking = names(imported, |named| named.condition == Some(Condition::Empty))?;
    let title = format!(
        "Suspect: the right masterauth is missing on {}",
        some_of(&lacking)
    );
    let diagnostic = warning(codes::MISSING_MASTERAUTH, title)
        .nodes(lacking)
        .next(NextStep::new(
            "Compare CONFIG GET masterauth there with the password of the masters",
        ));
    (!imported.known.possible_login_failures().is_empty()).then_some(diagnostic)
}

/// Those that are no outage yet, or no longer.
pub(crate) fn hanging(imported: &Imported<'_>) -> Option<Diagnostic> {
    let hanging = names(imported, |named| {
        let answers = imported.known.answers.get(&named.node.id);
        answers.is_some_and(|answers| answers.hangs) && !(named.is_lost && named.owns_slots())
    })?;
    let title = format!(
        "Connections to {} open, but no answer comes",
        some_of(&hanging)
    );
    let step = "Look at the process: it may be stopped (kill -CONT), swap, or wait for its disk";
    Some(
        warning(codes::MASTER_HANGS, title)
            .nodes(hanging)
            .next(NextStep::new(step)),
    )
}
