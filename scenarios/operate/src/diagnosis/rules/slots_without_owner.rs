//! ## slots-without-owner
//!
//! No master owns some slots. Usual causes are `CLUSTER FORGET` of a master, `CLUSTER DELSLOTS`, `CLUSTER RESET`, and a
//! creation that did not finish. A list with missing lines looks the same.
//!
//! Do not give the slots to just any master: that hides their keys, and can delete them. The
//! [repair](repairs.md#slots-without-an-owner) looks for the keys first.

use redrill_reports::diagnostics::{Diagnostic, codes};
use redrill_sim::dead_ends::unowned;

use crate::diagnosis::outage::{Reason, Unless};
use crate::diagnosis::phrases::{down, warning};
use crate::import::facts::imported::Imported;
use crate::import::facts::real_cluster::RealCluster;
use crate::import::facts::unowned_slots::KeyCounts;
use crate::import::read::list_doubts::Doubt;

pub(crate) fn reason(imported: &Imported<'_>) -> Option<Reason> {
    let known = imported.known;
    let mut missing = imported.unowned_slots();
    let are_of_forgotten =
        missing.is_empty() || known.unowned_keys.as_ref().is_some_and(KeyCounts::is_empty);
    missing.insert_all(&imported.presumed);
    let has_one_view = known.views.len() <= 1 && known.asked.is_none();
    let unless = [
        has_one_view.then_some(Unless::OneView),
        are_of_forgotten.then_some(Unless::Gossip),
    ];
    let sentence = unowned(&missing.ranges())?.problem;
    Some(Reason::new(
        codes::SLOTS_WITHOUT_OWNER,
        sentence,
        unless.into_iter().flatten(),
    ))
}

/// A reply that we read from a running node is complete.
pub(crate) fn in_list(known: &RealCluster) -> Option<Diagnostic> {
    (known.asked.is_none() && known.doubts.contains(&Doubt::MissingSlots)).then(|| {
        warning(
            codes::SLOTS_WITHOUT_OWNER,
            "Some slots have no owner in the list",
        )
        .cautions([
            "If CLUSTER INFO says cluster_slots_assigned:16384, lines are cut or missing: \
                 give redrill the whole list, and repair nothing.",
        ])
    })
}

/// `redis-cli` leaves out the nodes that it does not reach, so its list cannot show the cause. `CLUSTER NODES` would.
pub(crate) fn in_check(known: &RealCluster) -> Option<Diagnostic> {
    let title = "redis-cli --cluster check has reached no master for some slots";
    let found = if known.views.is_empty() {
        down(codes::SLOTS_WITHOUT_OWNER, title)
    } else {
        warning(codes::SOURCES_DISAGREE, title)
    };
    let caution = "Do not run --cluster fix: a replica or a dead master may have their keys.";
    known
        .check
        .lacks_coverage
        .then(|| found.cautions([caution]))
}
