//! Tries the repairs of a cluster that is down now. A list of nodes can fit several causes, and each gets its own.

use indexmap::IndexSet;
use redrill_node::SlotSet;
use redrill_reports::advice::Advice;
use redrill_reports::diagnostics::NextStep;
use redrill_sim::words::list;

use super::as_it_is::{self, AsItIs, Remedy};
use super::of_run::MOST_NODES;
use crate::advice::change::step::Fact;
use crate::advice::change::{Act, Change, meet};
use crate::advice::rules::promotions::Hints;
use crate::advice::rules::unowned_slots;
use crate::builder::Drill;
use crate::diagnosis::problems::Cause;
use crate::drill::written::NewDrill;
use crate::import::facts::disagreements::{self, Mistake};
use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::facts::lost_nodes;
use crate::layout::Layout;

const NONE_FITS: &str = "If no condition fits, bring back the masters that you can, and ask again";

const SLOTS_ARE_LEFT: &str = "Afterwards, ask redrill again: some slots may still have no owner";

/// Commands that have ended the outage in the simulation.
#[derive(Clone, Debug)]
pub struct Repair {
    /// Completes "if". Repairs with a condition are alternatives.
    pub when: Option<String>,
    pub advice: Advice,
}

#[derive(Default)]
pub(crate) struct Tried {
    pub(crate) repairs: Vec<Repair>,
    /// What to do if there are no repairs, or if they are not enough.
    pub(crate) further: Vec<NextStep>,
    /// A repair as steps for the drill.
    pub(crate) steps: Option<String>,
}

pub(crate) fn tried(imported: &Imported<'_>, layout: Option<&Layout>) -> Tried {
    if imported.problems.is_empty() {
        return Tried::default();
    }
    let layout = layout.filter(|_| imported.nodes.len() <= MOST_NODES);
    let remedies = layout.map(|layout| remedies(imported, layout));
    let remedies = remedies.unwrap_or_default();
    let after = remedies.first().map(|remedy| &remedy.applied.after);
    let of_slots = after.or(layout).map(|after| of_slots(imported, after));
    // These come first, because a node that starts waits for all slots to have an owner.
    let mut repairs = of_slots.unwrap_or_default();
    let further = further_steps(imported, &remedies, !repairs.is_empty());
    repairs.extend(remedies.iter().map(|remedy| Repair {
        when: remedy.when.clone(),
        advice: remedy.advice(),
    }));
    Tried {
        repairs,
        further,
        steps: steps(imported, &remedies),
    }
}

fn further_steps(
    imported: &Imported<'_>,
    remedies: &[Remedy],
    repairs_slots: bool,
) -> Vec<NextStep> {
    let known = imported.known;
    let ask_all = |when: &str| {
        let step = known.ask_all(&format!("{when}, let redrill ask all nodes"));
        known.asked.is_none().then_some(step)
    };
    if remedies.is_empty() && !repairs_slots {
        let way = lost_nodes::of_hanging(&imported.nodes, known)
            .or_else(|| unowned_slots::obstacle(imported));
        let way = NextStep::new(
            way.as_deref()
                .unwrap_or("redrill has found no commands that repair this"),
        );
        return [way].into_iter().chain(ask_all("To learn more")).collect();
    }
    let are_slots_left = !repairs_slots && !imported.unowned_slots().is_empty();
    let may_not_fit =
        imported.lost_masters().count() > 1 && remedies.iter().all(|remedy| remedy.when.is_some());
    let steps = [
        may_not_fit.then(|| NextStep::new(NONE_FITS)),
        are_slots_left.then(|| NextStep::new(SLOTS_ARE_LEFT)),
        ask_all("If you are unsure, or it stays down"),
    ];
    steps.into_iter().flatten().collect()
}

/// The other remedies are for another cause than the one that the drill has.
fn steps(imported: &Imported<'_>, remedies: &[Remedy]) -> Option<String> {
    let mut fitting = remedies.iter().filter(|_| imported.has_lost_master());
    let remedy = fitting.find(|remedy| !remedy.change.has_guess())?;
    let layout = &remedy.application.layout;
    let (first, steps) = remedy.change.steps(layout.name(*layout.running().first()?));
    let drill = NewDrill::new().step(first.at("2s"));
    Some(format!(
        "\n{}",
        steps.into_iter().fold(drill, NewDrill::step).text()
    ))
}

pub(crate) fn layout(imported: &Imported<'_>, drill: &str) -> Option<Layout> {
    // With slots that have no owner, no drill could begin otherwise.
    let has_gaps = !imported.unowned_slots().is_empty();
    let overrides =
        Vec::from_iter(has_gaps.then(|| "config.cluster-require-full-coverage=no".to_owned()));
    Drill::parse_with(drill, &overrides).ok()?.layout(&[]).ok()
}

/// Those for nodes that are down, or seem to be.
fn remedies(imported: &Imported<'_>, layout: &Layout) -> Vec<Remedy> {
    if let Some(remedy) = meet_all(imported, layout) {
        return vec![remedy];
    }
    let has_dead_nodes = imported
        .problems
        .iter()
        .any(|problem| problem.cause == Cause::NodesAreDown);
    let Some(Ok(as_it_is)) = has_dead_nodes.then(|| AsItIs::run(layout)) else {
        return Vec::new();
    };
    as_it_is.remedies_with(&Hints {
        lacks_votes: lost_nodes::lacks_votes(&imported.nodes, imported.known),
        unowned: unowned_somewhere(imported),
    })
}

/// The slots of lost masters that some node does not list as theirs.
fn unowned_somewhere(imported: &Imported<'_>) -> SlotSet {
    let mut unowned = imported.presumed.clone();
    for master in imported.lost_masters() {
        let lines = imported.known.views.iter().flat_map(|view| &view.nodes);
        for line in lines.filter(|line| line.id == master.node.id) {
            let mut missing = (*master.node.slots).clone();
            missing.remove_all(&line.slots);
            unowned.insert_all(&missing);
        }
    }
    unowned
}

/// If each list shows all other nodes as failing, their addresses may be old. Those at which we were answered are not.
fn meet_all(imported: &Imported<'_>, layout: &Layout) -> Option<Remedy> {
    let found = disagreements::find(&imported.nodes, imported.known);
    let isolated = found
        .iter()
        .find(|found| found.isolates_all() && imported.known.asked.is_none())?;
    let others = isolated.subjects.iter().skip(1);
    let moved: Option<Vec<usize>> = others.map(|other| layout.find(&other.named.name)).collect();
    as_it_is::meet_at_new_addresses(layout, &moved?)
}

/// The repairs of slots, tried in a cluster in which all masters run. Their runs do not have the keys, so we quote no cost.
fn of_slots(imported: &Imported<'_>, layout: &Layout) -> Vec<Repair> {
    // A master that lacks replicas has a repair of its own, and must not fail these runs.
    let writable = layout.with_setting(None, "min-replicas-to-write", "0");
    let layout = writable.as_ref().unwrap_or(layout);
    let assignments = unowned_slots::find(imported).into_iter();
    let assignments =
        assignments.map(|assignment| (assignment.change(layout), assignment.condition()));
    let others = return_of_forgotten(imported)
        .into_iter()
        .chain(end_of_imports(imported));
    let changes = assignments.chain(others.map(|change| (change, None)));
    let remedies = changes.filter_map(|(change, when)| as_it_is::tried(layout, change, when).ok());
    let repairs = remedies.map(|remedy| Repair {
        advice: remedy.application.layout.shell().advice(&remedy.change, []),
        when: remedy.when,
    });
    repairs.collect()
}

/// Masters, present or future, that others have forgotten. If two nodes claim a slot, one would lose its keys when they meet.
fn return_of_forgotten(imported: &Imported<'_>) -> Option<Change> {
    if imported.known.has_two_masters() {
        return None;
    }
    let mut change = Change::default();
    let mut names = IndexSet::new();
    let found = disagreements::find(&imported.nodes, imported.known);
    for found in found
        .iter()
        .filter(|found| found.mistake == Mistake::Unknown)
    {
        let is_needed = |named: &&NamedNode| {
            let master = named.node.replica_of.and_then(|id| imported.find(id));
            named.owns_slots() || master.is_some_and(|master| master.is_lost)
        };
        let subjects = found
            .subjects
            .iter()
            .map(|subject| subject.named)
            .filter(is_needed);
        // A node that was reset is a master without slots, and a later block may make it a replica.
        let observers = found.observers.iter().map(|observer| observer.named);
        let observers: Vec<_> = observers
            .filter(|named| is_needed(named) || named.master.is_none())
            .collect();
        for forgotten in subjects {
            for observer in observers
                .iter()
                .filter(|observer| observer.name != forgotten.name)
            {
                let knows = Act::Wait(Fact::Knows(forgotten.name.clone()));
                change.on(&observer.name, [meet(&forgotten.name), knows]);
                names.insert(&forgotten.name);
            }
        }
    }
    change.title = format!(
        "Let the other nodes meet {} again",
        list(&Vec::from_iter(names))
    );
    (!change.tasks.is_empty()).then_some(change)
}

/// A master that imports a slot does not learn that the slot has a new owner.
fn end_of_imports(imported: &Imported<'_>) -> Option<Change> {
    let mut change = Change::new("Finish the migration of the open slots");
    let found = disagreements::find(&imported.nodes, imported.known);
    for found in found.iter().filter(|found| found.mistake == Mistake::Slots) {
        let slots = found.slots.ranges();
        for target in found.observers.iter().map(|observer| observer.named) {
            let owners = found
                .subjects
                .iter()
                .map(|owner| (owner.named.name.as_str(), &slots[..]));
            change.import((&target.name, true), &target.importing.ranges(), owners);
        }
    }
    (!change.tasks.is_empty()).then_some(change)
}
