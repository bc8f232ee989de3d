//! The first steps for a cluster in which no node runs, or only masters that must stop.
//!
//! A script checks each step with a node that runs. So the operator starts the nodes with the best copies first. That
//! overwrites nothing while all others are held, and the next answer has the rest.

use indexmap::IndexSet;
use redrill_reports::diagnostics::NextStep;

use super::chosen::{self, Chosen};
use crate::advice::rules::restore::Appendonly;
use crate::import::facts::copies::{Place, Shard};
use crate::import::facts::imported::Imported;
use redrill::advice::change::chore::{Chore, Kind};

const ASK_AGAIN: &str = "Ask redrill again, with the address of one of these nodes and the same look at the files. It then \
                         says what to promote, and when the other nodes may start";

/// `None` if some node can go on running.
pub(super) fn steps(imported: &Imported<'_>, chosen: &Chosen<'_>) -> Option<Vec<NextStep>> {
    let must_stop = |node: usize| chosen.to_stop().any(|shard| shard.master == node);
    let is_cold =
        (0..imported.nodes.len()).all(|node| imported.nodes[node].is_lost || must_stop(node));
    if !is_cold || chosen.heirs().next().is_none() {
        return None;
    }
    let is_heir = |node: usize| chosen.heirs().any(|copy| copy.node == node);
    let copies = chosen.shards.iter().flat_map(|(shard, _)| &shard.copies);
    let held = copies
        .filter(|copy| imported.may_start(copy))
        .map(|copy| copy.node);
    let mut held: Vec<usize> = held
        .chain(imported.unplaced())
        .filter(|node| !is_heir(*node))
        .collect();
    held.sort_unstable();
    held.dedup();
    let shards = chosen.shards.iter();
    let stopped_heirs = shards.filter_map(|(shard, kept)| {
        Some((*shard, kept.copy.as_ref().filter(|copy| !copy.runs())?))
    });
    let displaced = stopped_heirs
        .clone()
        .filter(|(shard, heir)| heir.node != shard.master && imported.is_displaced(shard.master));
    let displaced = imported.names(displaced.map(|(shard, _)| shard.master));
    let mut chores = Vec::from_iter(Chore::of(Kind::StopStranger, displaced));
    chores.extend(Chore::of(Kind::Hold, imported.names(held)));
    for shard in chosen.to_stop() {
        chores.extend(stop(imported, shard));
    }
    let exposed = stopped_heirs.filter(|(shard, heir)| chosen.is_exposed(shard, heir));
    let names = imported.names(exposed.map(|(_, heir)| heir.node));
    chores.extend(Chore::of(Kind::SaveFiles, names));
    let file_of = |copy| imported.file_to_load(copy);
    let mut in_turn: Vec<_> = chosen.heirs().collect();
    in_turn.sort_by_key(|copy| Appendonly::turn(chosen::appendonly(imported, copy), file_of(copy)));
    let files: IndexSet<_> = in_turn.into_iter().map(file_of).collect();
    for file in files {
        let heirs = chosen.heirs().filter(|copy| file_of(copy) == file);
        chores.extend(Chore::of(
            Kind::Start(file),
            imported.names(heirs.map(|copy| copy.node)),
        ));
    }
    let heirs = chosen.heirs();
    let unsettled = heirs.filter(|copy| chosen::appendonly(imported, copy).is_some());
    let names = imported.names(unsettled.map(|copy| copy.node));
    chores.extend(Chore::of(Kind::MatchAppendonly, names));
    let steps = chores.iter().map(|chore| imported.chore_step(chore));
    Some(steps.chain([NextStep::new(ASK_AGAIN)]).collect())
}

/// A save gives its snapshot a new replication id, which the next answer could not compare. So only a master that may have
/// taken writes saves. The look does not have those, so its files are copied at once.
fn stop(imported: &Imported<'_>, shard: &Shard) -> impl Iterator<Item = Chore> {
    let has_changed = shard
        .of_listed_master()
        .is_some_and(|master| master.place == Place::Memory);
    let may_have_writes = shard.is_served || has_changed;
    let saves = may_have_writes && !imported.appends(shard.master);
    let kinds = [
        Some(Kind::StopMaster { saves }),
        may_have_writes.then_some(Kind::SaveFiles),
    ];
    let name = imported.any_name(shard.master);
    kinds
        .into_iter()
        .flatten()
        .filter_map(move |kind| Chore::of(kind, [name]))
}
