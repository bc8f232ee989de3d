//! The first steps for a cluster in which no node runs, or only masters that must stop.
//!
//! A script checks each step with a node that runs. So the operator starts the nodes with the best copies first. That
//! overwrites nothing while all others are held, and the next answer has the rest.

use redrill_reports::diagnostics::NextStep;

use super::chosen::Chosen;
use crate::advice::change::chore::{Chore, Kind};
use crate::advice::rules::restore::{Appendonly, Fate};
use crate::import::facts::imported::Imported;

const ASK_AGAIN: &str = "Ask redrill again, with the address of one of these nodes and the same look at the files. It then \
                         says what to promote, and when the other nodes may start";

/// `None` if some node can go on running.
pub(super) fn steps(imported: &Imported<'_>, chosen: &Chosen<'_>) -> Option<Vec<NextStep>> {
    let must_stop = |node: usize| chosen.to_stop().any(|shard| shard.master == node);
    let all = 0..imported.nodes.len();
    let is_cold = all
        .clone()
        .all(|node| imported.nodes[node].is_lost || must_stop(node));
    if !is_cold || chosen.heirs().next().is_none() {
        return None;
    }
    let held = all.filter(|node| {
        let named = &imported.nodes[*node];
        let is_heir = chosen.heirs().any(|copy| copy.node == *node);
        named.is_lost && !is_heir && !imported.known.told.is_gone(named.node.id)
    });
    let mut chores = Vec::from_iter(Chore::of(Kind::Hold, imported.names(held)));
    for shard in chosen.to_stop() {
        let saves = matches!(
            chosen.fate(shard),
            Fate::Restarted {
                needs_save: true,
                ..
            }
        );
        chores.extend(Chore::of(
            Kind::StopMaster { saves },
            imported.names([shard.master]),
        ));
    }
    for appendonly in [None, Some(false), Some(true)] {
        let heirs = chosen
            .heirs()
            .filter(|copy| copy.needs_appendonly() == appendonly);
        chores.extend(Chore::of(
            Kind::Start { appendonly },
            imported.names(heirs.map(|copy| copy.node)),
        ));
    }
    for value in [false, true] {
        let heirs = chosen.heirs().filter(|copy| match chosen.appendonly(copy) {
            Some(Appendonly::MustBeOn) => !value,
            Some(Appendonly::Check(own)) => own == value,
            None => false,
        });
        chores.extend(Chore::of(
            Kind::MatchAppendonly(value),
            imported.names(heirs.map(|copy| copy.node)),
        ));
    }
    let steps = chores
        .iter()
        .map(|chore| NextStep::new(chore.sentence(&|name| imported.is_master(name))));
    Some(steps.chain([NextStep::new(ASK_AGAIN)]).collect())
}
