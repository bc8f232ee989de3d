//! Tries the repairs of a cluster that is down now. A list of nodes can fit several causes, and each gets its own.

use redrill_reports::advice::Instructions;
use redrill_reports::diagnostics::{NextStep, Sentence, sentence};

use super::alternatives::{self, Alternative};
use super::as_it_is::{self, AsItIs, Moved, Remedy};
use super::inquiry::Inquiry;
use super::of_lone_nodes;
use super::of_run::{MOST_NODES, WORKED};
use crate::advice::rules::disagreements::{end_of_imports, return_of_forgotten};
use crate::advice::rules::unowned_slots;
use crate::diagnosis::of_real_cluster::Diagnosis;
use crate::diagnosis::rules::{master_hangs, min_replicas};
use crate::drill::written::NewDrill;
use crate::import::facts::imported::Imported;
use crate::layout::Layout;
use crate::run::servers::RealServers;

const NONE_FITS: &str =
    "If no condition fits, give `redrill incident` each node that cannot start with --gone NODE";

const LONE_ARE_LEFT: &str = "Afterwards, ask redrill again with the same addresses";

const SLOTS_ARE_LEFT: &str = "Afterwards, ask redrill again: some slots may still have no owner";

/// Commands that have ended the outage in the simulation.
#[derive(Clone, Debug)]
pub struct Repair {
    /// Completes "if". Repairs with a condition are alternatives.
    pub when: Option<Sentence>,
    pub advice: Instructions,
}

impl Repair {
    /// Its run has the keys where we assume them, so we quote no loss from it.
    fn of(remedy: Remedy) -> Self {
        let shell = remedy.application.layout.shell();
        Self {
            advice: shell.advice(&remedy.change, [WORKED.into()]),
            when: remedy.when,
        }
    }
}

/// An alternative that has not worked in the simulation.
struct Failure {
    when: Option<Sentence>,
    why: Sentence,
}

#[derive(Default)]
pub(crate) struct Tried {
    pub(crate) inquiry: Inquiry,
    pub(crate) repairs: Vec<Repair>,
    /// What to do if there are no repairs, or if they are not enough.
    pub(crate) further: Vec<NextStep>,
    /// A repair as steps for the drill.
    pub(crate) steps: Option<String>,
}

pub(crate) fn tried(
    imported: &Imported<'_>,
    diagnosis: &Diagnosis,
    drill: &str,
    progress: &dyn Fn(&str),
) -> Tried {
    if diagnosis.outage.is_none() {
        return Tried::default();
    }
    let inquiry = if master_hangs::way_out(imported).is_none() {
        Inquiry::of(imported)
    } else {
        Inquiry::default()
    };
    let (repairs, further) = match of_lone_nodes::repair(imported, diagnosis, drill) {
        None => return of_listed_nodes(imported, diagnosis, drill, inquiry, progress),
        Some(Ok(repair)) => (vec![repair], vec![NextStep::new(LONE_ARE_LEFT)]),
        Some(Err(reasons)) => (Vec::new(), reasons.into_iter().map(NextStep::new).collect()),
    };
    Tried {
        inquiry,
        repairs,
        further,
        steps: None,
    }
}

fn of_listed_nodes(
    imported: &Imported<'_>,
    diagnosis: &Diagnosis,
    drill: &str,
    inquiry: Inquiry,
    progress: &dyn Fn(&str),
) -> Tried {
    let layout = (imported.nodes.len() <= MOST_NODES && !diagnosis.is_partial)
        .then(|| layout(imported, diagnosis, drill))
        .flatten();
    let layout = layout.as_ref();
    let trials = layout.map(|layout| remedies(imported, diagnosis, layout, progress));
    let (mut remedies, mut failures) = (Vec::new(), Vec::new());
    for trial in trials.into_iter().flatten() {
        match trial {
            Ok(remedy) => remedies.push(remedy),
            Err(Failure { when, why }) => failures.push(NextStep {
                when,
                ..NextStep::new(sentence!(
                    "redrill has no safe way. In the simulation of this repair, {}",
                    why
                ))
            }),
        }
    }
    let after = remedies.first().map(|remedy| &remedy.applied.after);
    let of_slots = after.or(layout).map(|after| of_slots(imported, after));
    // These come first, because a node that starts waits for all slots to have an owner.
    let mut repairs = of_slots.unwrap_or_default();
    let steps = steps(imported, &remedies);
    let further = if inquiry.is_empty() {
        let has_answer = !repairs.is_empty() || !failures.is_empty();
        further_steps(imported, &remedies, !repairs.is_empty(), has_answer)
    } else {
        Vec::from_iter(inquiry.shortcut())
    };
    let further = [failures, further].concat();
    repairs.extend(remedies.into_iter().map(Repair::of));
    Tried {
        inquiry,
        repairs,
        further,
        steps,
    }
}

fn further_steps(
    imported: &Imported<'_>,
    remedies: &[Remedy],
    repairs_slots: bool,
    has_answer: bool,
) -> Vec<NextStep> {
    let known = imported.known;
    let ask_all = |when: &str| {
        let step = known.ask_all(&format!("{when}, let redrill ask all nodes"));
        known.asked.is_none().then_some(step)
    };
    if remedies.is_empty() && !has_answer {
        let way = master_hangs::way_out(imported)
            .or_else(|| unowned_slots::obstacle(imported))
            .or_else(|| min_replicas::way_out(&imported.state))
            .or_else(|| {
                (imported.nodes.len() > MOST_NODES)
                    .then(|| sentence!("redrill tries no repairs for more than {MOST_NODES} nodes"))
            });
        let way = NextStep::new(
            way.unwrap_or_else(|| "redrill has found no commands that repair this".into()),
        );
        return [way].into_iter().chain(ask_all("To learn more")).collect();
    }
    let are_slots_left = !repairs_slots && !imported.unowned_slots().is_empty();
    let may_not_fit =
        imported.lost_masters().count() > 1 && remedies.iter().all(|remedy| remedy.when.is_some());
    let steps = [
        may_not_fit.then(|| NextStep::new(NONE_FITS)),
        are_slots_left.then(|| NextStep::new(SLOTS_ARE_LEFT)),
        min_replicas::way_out(&imported.state)
            .filter(|_| remedies.is_empty())
            .map(NextStep::new),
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

/// The runs need the cluster as a drill.
fn layout(imported: &Imported<'_>, diagnosis: &Diagnosis, drill: &str) -> Option<Layout> {
    // With slots that have no owner, no drill could begin otherwise.
    let has_gaps = !imported.unowned_slots().is_empty();
    let overrides =
        Vec::from_iter(has_gaps.then(|| "config.cluster-require-full-coverage=no".to_owned()));
    let keys = crate::drill::resolved("the imported drill", drill, &overrides);
    let mut layout = Layout::of(keys, &RealServers::default(), &[]).ok()?;
    layout.real_names.clone_from(&diagnosis.real_names);
    Some(layout)
}

/// Those for nodes that are down, or seem to be.
fn remedies(
    imported: &Imported<'_>,
    diagnosis: &Diagnosis,
    layout: &Layout,
    progress: &dyn Fn(&str),
) -> Vec<Result<Remedy, Failure>> {
    progress("the cluster as it is");
    if let Some(remedy) = meet_all(imported, layout) {
        return vec![Ok(remedy)];
    }
    // A repair would make a hanging master delete its keys.
    let may_repair = diagnosis.is_drill_down && master_hangs::way_out(imported).is_none();
    let Some(Ok(as_it_is)) = may_repair.then(|| AsItIs::run(layout)) else {
        return Vec::new();
    };
    progress("each repair");
    if !as_it_is.needs_copies() {
        return as_it_is.remedies().into_iter().map(Ok).collect();
    }
    let restore = |way: Alternative| {
        let remedy = as_it_is.restore(&way.restores, way.when.clone());
        remedy.map_err(|why| Failure {
            when: way.when,
            why,
        })
    };
    let mut all: Vec<_> = alternatives::find(imported, layout)
        .into_iter()
        .map(restore)
        .collect();
    if let Some(Moved { remedy, is_likely }) = as_it_is.moved() {
        all.insert(usize::from(!is_likely).min(all.len()), Ok(remedy));
    }
    all
}

/// If each list shows all other nodes as failing, their addresses may be old. They are not if we have found the nodes there.
fn meet_all(imported: &Imported<'_>, layout: &Layout) -> Option<Remedy> {
    let found = &imported.disagreements;
    let isolated = found.iter().find(|found| {
        found.isolates_all() && (imported.known.asked.is_none() || !imported.known.given.is_empty())
    })?;
    let others = isolated.subjects.iter().skip(1);
    let moved: Option<Vec<usize>> = others
        .map(|other| layout.find(&imported.nodes[*other].name))
        .collect();
    as_it_is::meet_at_new_addresses(layout, &moved?)
}

/// The repairs of slots, tried in a cluster in which all masters run.
fn of_slots(imported: &Imported<'_>, layout: &Layout) -> Vec<Repair> {
    // A master that lacks replicas has a repair of its own, and must not fail these runs.
    let writable = layout.with_setting(None, "min-replicas-to-write", "0");
    let layout = writable.as_ref().unwrap_or(layout);
    let assignments = unowned_slots::find(imported).into_iter();
    let assignments =
        assignments.map(|assignment| (assignment.change(layout), assignment.condition()));
    let others = return_of_forgotten(imported, layout)
        .into_iter()
        .chain(end_of_imports(imported));
    let changes = assignments.chain(others.map(|change| (change, None)));
    let remedies = changes.filter_map(|(change, when)| as_it_is::tried(layout, change, when).ok());
    remedies.map(Repair::of).collect()
}
