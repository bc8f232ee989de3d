//! ## replica-not-in-sync
//!
//! A replica has no connection to its master, or has not finished its copy. It then lacks writes, and may not take over.
//! Its log has the reason, such as a refused password or a copy that fails again and again.

use redrill_reports::diagnostics::{Diagnostic, NextStep, Severity, codes};

use crate::diagnosis::cluster::Cluster;
use crate::diagnosis::damaged_nodes::{Damage, DamageRule, with_condition};
use crate::diagnosis::phrases::{some_of, warning};
use crate::drill::Condition;
use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::read::answers::NodeAnswers;

pub(crate) const RULE: DamageRule = DamageRule {
    code: codes::REPLICA_NOT_IN_SYNC,
    find: damage,
    of_several: "are not in sync with their masters",
    remedy: "Find in the log of the replica why it does not sync",
};

fn damage<'a>(cluster: &Cluster<'a>) -> Vec<Damage<'a>> {
    with_condition(
        cluster,
        &[
            (Condition::OutOfSync, "is not in sync with its master"),
            (Condition::Empty, "has never synced, so it has no data"),
        ],
    )
}

pub(crate) fn without_link(imported: &Imported<'_>) -> Option<Diagnostic> {
    let is_cut = |named: &&NamedNode| {
        let answers = imported.known.answers.get(&named.node.id);
        answers.and_then(NodeAnswers::link_is_up) == Some(false)
    };
    let cut = imported.nodes.iter().filter(is_cut);
    let names: Vec<&str> = cut.map(|named| named.name.as_str()).collect();
    let title = format!("No connection to the master: {}", some_of(&names));
    (!names.is_empty()).then(|| warning(codes::REPLICA_NOT_IN_SYNC, title).nodes(names))
}

/// A replica that the list names gets its state in the drill instead.
pub(crate) fn unnamed_without_link<'a>(
    mut all: impl Iterator<Item = &'a NodeAnswers>,
) -> Option<Diagnostic> {
    all.find(|answers| answers.link_is_up() == Some(false))?;
    let diagnostic = Diagnostic::new(
        Severity::Problem,
        codes::REPLICA_NOT_IN_SYNC,
        "A replica is not in sync with its master",
    )
    .evidence(["INFO has master_link_status:down."])
    .next(NextStep::new(
        "Give `redrill incident` the log of that replica, which has the reason",
    ));
    Some(diagnostic)
}
