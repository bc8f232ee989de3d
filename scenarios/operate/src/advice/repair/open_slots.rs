//! Closes the open slots of a real cluster whose masters all run.

use redrill_node::{SlotRange, SlotSet};
use redrill_reports::diagnostics::{Sentence, codes, sentence};
use redrill_sim::checkers::describe_slots;

use super::outsiders::{Extended, Simulated, layout_with_gaps};
use super::script_steps::Repair;
use crate::diagnosis::of_real_cluster::Diagnosis;
use crate::import::facts::imported::Imported;
use crate::import::facts::migrations::{Handover, Migration, Stage};
use redrill::advice::change::open_slots::{self, Import, NO_RESHARDING};
use redrill::advice::change::step::{Action, Fact, Step, Word, words_with};
use redrill::advice::change::{Act, Change};

const NO_MARK: &str = "A simulation of this cluster does not have a mark that is only left over.";
const ONE_IMPORTER: &str = "A simulation of this cluster has only one importer for each slot.";
const NO_HANDOVER: &str =
    "A simulation of this cluster does not have a slot that only its source has given away.";

/// `None` while the cluster is down for another reason, which is the first one then. No key moves in that state.
pub(super) fn repair(
    imported: &Imported<'_>,
    diagnosis: &Diagnosis,
    drill: &str,
) -> Option<Repair> {
    if diagnosis.is_partial || imported.has_lost_master() {
        return None;
    }
    if let Some(change) = take_slots(imported) {
        let cluster = Extended::around(layout_with_gaps(drill, &diagnosis.real_names)?);
        return Some(cluster.repair(change, None, Simulated::No(NO_HANDOVER)));
    }
    let mut outage = diagnosis.outage.iter();
    if outage.any(|outage| outage.code != codes::OPEN_SLOTS) {
        return None;
    }
    let lost = imported.names_if(|named| named.is_lost).unwrap_or_default();
    let mut migrations = imported.migrations();
    migrations.retain(|migration, _| !lost.contains(&migration.target));
    let change = change(imported, migrations.iter())?;
    let cluster = Extended::of(drill, &diagnosis.real_names)?;
    let not_simulated = migrations
        .keys()
        .find_map(|migration| match migration.stage {
            Stage::Moved => Some(NO_MARK),
            Stage::Abandoned => Some(ONE_IMPORTER),
            Stage::Open | Stage::Inherited => None,
        });
    if let Some(reason) = not_simulated {
        return Some(cluster.repair(change, None, Simulated::No(reason)));
    }
    cluster.tried(change, None)
}

/// With its mark, the target takes a higher epoch for the slot, so all nodes follow.
fn take_slots(imported: &Imported<'_>) -> Option<Change> {
    let mut change = Change::default();
    for Handover {
        slot,
        source,
        target,
    } in imported.handed_over()
    {
        let mut next = Change::new(sentence!(
            "Let {} take slot {slot}, which {} has given to it",
            Sentence::node(target),
            Sentence::node(source)
        ));
        let slots = vec![SlotRange {
            first: slot,
            last: slot,
        }];
        let command = format!("CLUSTER SETSLOT {slot} NODE");
        let take = Action::Send(words_with(&command, Word::Id(target.to_owned())));
        let mut take = Step::new(target, take)
            .only_if([Fact::IsMaster])
            .until([Fact::Owns(slots)]);
        let owner = target.to_owned();
        take.before.push(Fact::SeesOwner { slot, owner }.on(source));
        next.on(target, [Act::Repair(take)]);
        change = change.then(&next);
    }
    (!change.tasks.is_empty()).then_some(change)
}

fn change<'a>(
    imported: &Imported<'_>,
    migrations: impl Iterator<Item = (&'a Migration<'a>, &'a SlotSet)>,
) -> Option<Change> {
    let mut change = Change::default();
    let mut imports = Vec::new();
    let mut in_place = Vec::new();
    for (migration, slots) in migrations {
        if migration.stage == Stage::Inherited {
            check_other_masters(imported, migration, slots, &mut change);
        }
        if migration.moves_keys() {
            imports.push(Import::new(migration.source, migration.target, slots));
        } else {
            in_place.push(remove_marks(migration, slots));
        }
    }
    for next in open_slots::finish(&imports).iter().chain(&in_place) {
        change = change.then(next);
    }
    if imports.is_empty() {
        change.cautions.push(NO_RESHARDING.into());
    }
    (!change.tasks.is_empty()).then_some(change)
}

/// The old target may have gone to another shard than the one that has the keys. These would stay hidden for good.
fn check_other_masters(
    imported: &Imported<'_>,
    migration: &Migration<'_>,
    slots: &SlotSet,
    change: &mut Change,
) {
    let mut others = imported.names(imported.state.owners());
    others.retain(|name| ![migration.source, migration.target].contains(name));
    change.on_each(others, [Act::Wait(Fact::HasNoKeys(slots.ranges()))]);
    change.remarks.push(sentence!(
        "redrill takes {} for the successor of the old target. The script stops if another master has keys in {}.",
        Sentence::node(migration.target),
        describe_slots(&slots.ranges())
    ));
}

/// For slots that stay with their owner.
fn remove_marks(migration: &Migration<'_>, slots: &SlotSet) -> Change {
    let Migration { source, target, .. } = *migration;
    let ranges = slots.ranges();
    let mut change = Change::new(sentence!(
        "Leave {} with {}, and remove the mark on {}",
        describe_slots(&ranges),
        Sentence::node(target),
        Sentence::node(source)
    ));
    change.on(target, [Act::Wait(Fact::Owns(ranges.clone()))]);
    if source != target {
        change.on(source, [Act::Wait(Fact::HasNoKeys(ranges))]);
    }
    let close = |slot| Act::run(&format!("CLUSTER SETSLOT {slot} STABLE"));
    change.on(source, slots.iter().map(close));
    change
}
