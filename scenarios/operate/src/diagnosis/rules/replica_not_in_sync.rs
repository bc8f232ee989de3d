//! ## replica-not-in-sync
//!
//! A replica has no connection to its master, or has not finished its copy. It then lacks writes, and may not take over.
//! Its log has the reason, such as a refused password or a copy that fails again and again.
//!
//! In a resync loop, the writes during a full sync exceed `client-output-buffer-limit`, and the master drops the replica. If
//! `INFO` or the log of the master shows that, there is a [remedy](remedies.md#end-a-resync-loop). With Redis 7.0, only the log does.

use redrill_reports::diagnostics::{Diagnostic, NextStep, Sentence, Severity, codes, sentence};
use redrill_sim::judge::cluster_state::Link;

use crate::diagnosis::cluster::Cluster;
use crate::diagnosis::damaged_nodes::{Damage, DamageRule, with_condition};
use crate::diagnosis::phrases::{some_of, warning};
use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::facts::logged::Logged;
use crate::import::facts::resync_loops::{self, Counters};
use crate::import::read::answers::NodeAnswers;
use redrill::drill::Condition;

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

/// What the evidence shows beyond the `state` in the drill.
pub(crate) fn without_link(imported: &Imported<'_>) -> Option<Diagnostic> {
    let known = imported.known;
    let link_is_up = |named: &NamedNode| known.answers.get(&named.node.id)?.link_is_up();
    let is_refused = |named: &NamedNode| {
        named.condition.is_some_and(Condition::lacks_link)
            && known.has_logged(named.node.id, Logged::PasswordRefused)
    };
    let names = imported.names_if(|named| link_is_up(named) == Some(false) || is_refused(named))?;
    let title = sentence!("No connection to the master: {}", some_of(&names));
    let mut found = warning(codes::REPLICA_NOT_IN_SYNC, title)
        .nodes(names)
        .cautions(early_takeover(imported));
    found.consequence = imported.names_if(is_refused).map(|refused| {
        sentence!(
            "The log of {} shows that the master refuses its masterauth.",
            some_of(&refused)
        )
    });
    Some(found)
}

pub(crate) fn loops(imported: &Imported<'_>) -> impl Iterator<Item = Diagnostic> {
    resync_loops::find(imported).into_iter().map(|found| {
        let master = &imported.nodes[found.master].name;
        let evidence = match found.counters {
            Some(Counters { drops, full_syncs }) => sentence!("Since its start, {} has begun {full_syncs} full syncs, and dropped {drops} clients", Sentence::node(master)),
            None => sentence!("The log of {} shows that it drops a replica again and again", Sentence::node(master)),
        };
        let replicas = imported.names(found.replicas);
        let title = sentence!("The full sync from {} begins again and again", Sentence::node(master));
        warning(codes::REPLICA_NOT_IN_SYNC, title)
            .nodes(replicas)
            .consequence(sentence!("{} at client-output-buffer-limit.", evidence))
    })
}

/// A drill has the lasting state, in which the data of such a replica are too old for an election.
fn early_takeover(imported: &Imported<'_>) -> Option<Sentence> {
    let state = &imported.state;
    let running = state
        .owners()
        .filter(|master| !state.members[*master].is_lost());
    let stale = running
        .flat_map(|master| state.candidates(master))
        .filter(|replica| matches!(state.members[*replica].link, Ok(Link::Down { .. })));
    let names = imported.names(stale);
    (!names.is_empty()).then(|| sentence!("While cluster-replica-validity-factor allows it, {} may still take over, and lose all writes since the link broke. Runs show only the time after that.", some_of(&names)))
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
