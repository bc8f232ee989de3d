//! ## no-quorum
//!
//! Too few masters are reachable for a failover. A replica needs the votes of more than half of all masters with slots, and
//! the dead ones count too. Waiting does not help.
//!
//! Either start the masters with their data, or promote their replicas with `CLUSTER FAILOVER TAKEOVER`. The order matters:
//! a master that starts without its data makes its replicas delete theirs. Use the script of the [repair](repairs.md),
//! which counts the keys first.

use redrill_reports::diagnostics::{Diagnostic, Sentence, codes, sentence};
use redrill_sim::dead_ends::no_takeover;
use redrill_sim::judge::cluster_state::{Obstacle, Quorum};

use super::master_down;
use crate::diagnosis::outage::Reason;
use crate::diagnosis::phrases::down;
use crate::import::facts::imported::Imported;
use crate::import::facts::lost_nodes::is_loading;

pub(crate) fn reason(imported: &Imported<'_>) -> Option<Reason> {
    let master = imported.state.lost_owners().next()?;
    let Ok(Err(obstacle @ Obstacle::NoQuorum(quorum))) = imported.state.takeover(master) else {
        return None;
    };
    let lost = imported.names(imported.state.lost_owners());
    let verb = if lost.len() == 1 { "does" } else { "do" };
    let are_dead = imported.state.lost_owners().all(|master| {
        master_down::seems_dead(imported, master)
            && !is_loading(&imported.nodes[master], imported.known)
    });
    let act = if are_dead { "run" } else { "vote" };
    let why = no_takeover(&obstacle, |node| Sentence::node(&imported.nodes[node].name));
    Some(Reason {
        head: head(imported, quorum),
        sentence: sentence!("{} {verb} not {act}, and {}", Sentence::nodes(&lost), why),
        unless: master_down::exceptions(imported, master),
        is_in_drill: true,
    })
}

/// A list shows which nodes its writer does not reach. That these nodes do not run is only the usual reason.
fn head(imported: &Imported<'_>, quorum: Quorum) -> Diagnostic {
    if let Some([only]) = imported.names_if(|named| !named.is_lost).as_deref()
        && imported.nodes.len() > 2
    {
        return down(
            codes::NO_QUORUM,
            sentence!("{} reaches no other node", Sentence::node(only)),
        )
        .evidence(["They are down or have new addresses, or this node is cut off."]);
    }
    let voters = quorum.voters;
    let votes = if quorum.allows_failovers() {
        format!(
            "A replica needs the votes of {} of the {voters} masters.",
            quorum.needed()
        )
    } else {
        format!("A failover needs three masters with slots, and this cluster has {voters}.")
    };
    let subject = master_down::lost_masters_are(imported);
    down(
        codes::NO_QUORUM,
        sentence!("{} unreachable, so a failover has no quorum", subject),
    )
    .evidence([votes])
}
