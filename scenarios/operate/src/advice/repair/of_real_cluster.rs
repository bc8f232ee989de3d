//! Finds the one way out for a cluster that is down now, and tries it.

use crate::advice::script::shell::Shell;
use redrill_reports::diagnostics::{NextStep, Sentence, sentence};

use super::as_it_is::{self, AsItIs, Remedy};
use super::chosen::Chosen;
use super::guard::{self, Guard};
use super::inquiry::Inquiry;
use super::of_run::{MOST_NODES, WORKED};
use super::outsiders::{layout_of, layout_with_gaps};
use super::script_steps::Repair;
use super::{cold_start, moved, of_lone_nodes};
use crate::advice::rules::disagreements::{end_of_imports, return_of_forgotten};
use crate::advice::rules::{returns, unowned_slots};
use crate::diagnosis::of_real_cluster::Diagnosis;
use crate::diagnosis::rules::{
    all_stopped, master_hangs, min_replicas, nodes_disagree, open_slots,
};
use crate::import::facts::imported::{Imported, NamedNode};
use redrill::advice::change::act::MIGRATION;
use redrill::advice::change::chore::{Chore, Kind};
use redrill::drill::written::NewDrill;
use redrill::layout::Layout;

const LONE_ARE_LEFT: &str = "Ask redrill again with the same addresses";

const SLOTS_ARE_LEFT: &str = "Ask redrill again: some slots may still have no owner";

#[derive(Default)]
pub(crate) struct Tried {
    pub(crate) inquiry: Inquiry,
    /// In the order in which they are run.
    pub(crate) repairs: Vec<Repair>,
    /// What to do if there are no repairs, or if they are not enough. Those with a condition come last.
    pub(crate) further: Vec<NextStep>,
    /// A repair as steps for the drill.
    pub(super) steps: Option<String>,
    /// The cluster, while the choice of a copy is open.
    pub(super) undecided: Option<Layout>,
    /// [`tried`] turns it into steps.
    pub(super) guard: Guard,
}

impl Tried {
    /// A `nodes.conf` has the damage of its last save. All nodes may have stopped since.
    pub(super) fn of_state_file(imported: &Imported<'_>) -> Self {
        Self {
            inquiry: Inquiry::of_all_files(imported),
            further: vec![all_stopped::if_one_runs()],
            ..Self::default()
        }
    }

    /// No lost node returns in the drill, so its repair needs no choice of a copy. That takes further runs.
    pub(super) fn drill_steps(&self, imported: &Imported<'_>) -> Option<String> {
        let Some(layout) = &self.undecided else {
            return self.steps.clone();
        };
        let remedy = AsItIs::run(layout).ok()?.without_lost(None)?;
        steps(imported, &[remedy])
    }
}

/// What gives each shard a master.
#[derive(Default)]
struct Way {
    remedies: Vec<Remedy>,
    /// Why there is no remedy.
    failure: Option<NextStep>,
    /// What to do if it does not fit.
    otherwise: Vec<NextStep>,
    /// Whether its own steps save the nodes of [`Imported::outdated`].
    saves_outdated: bool,
}

impl Way {
    fn guard(&self, imported: &Imported<'_>) -> Guard {
        if self.failure.is_some() {
            Guard::SaveFirst
        } else if self.saves_outdated {
            Guard::OwnSteps
        } else {
            Guard::SaveAfterScripts(guard::outdated(imported))
        }
    }
}

/// Its run has the keys where we assume them, so we quote no loss from it.
fn repair(remedy: &Remedy) -> Repair {
    let shell = Shell::for_layout(&remedy.application.layout);
    Repair::new(&shell, &remedy.change, remedy.when.clone(), WORKED)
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
    let known = imported.known;
    if known.has_only_files() && !known.are_all_stopped() {
        return Tried {
            undecided: layout(imported, diagnosis, drill),
            ..Tried::of_state_file(imported)
        };
    }
    let has_hanging_master = master_hangs::way_out(imported).is_some();
    // Its memory has the newest copy, so there is nothing to compare yet.
    let inquiry = if has_hanging_master {
        Inquiry::default()
    } else {
        Inquiry::of(imported)
    };
    let mut tried = match of_lone_nodes::repair(imported, diagnosis, drill) {
        None => of_listed_nodes(imported, diagnosis, drill, inquiry, progress),
        Some(Ok(repair)) => Tried {
            inquiry,
            repairs: vec![repair],
            further: vec![NextStep::new(LONE_ARE_LEFT)],
            guard: Guard::SaveAfterScripts(imported.outdated_elsewhere().collect()),
            ..Tried::default()
        },
        Some(Err(reasons)) => Tried {
            inquiry,
            further: reasons.into_iter().map(NextStep::new).collect(),
            ..Tried::default()
        },
    };
    if has_hanging_master {
        tried.guard = Guard::HoldAndSave;
    }
    // Otherwise the inquiry holds the nodes.
    if tried.inquiry.is_empty() {
        let [first, later] = tried.guard.steps(imported);
        tried.inquiry.first.splice(..0, first);
        tried.further.splice(..0, later);
    }
    tried.further.extend(tried.inquiry.of_unlisted.clone());
    tried
        .further
        .extend(known.are_all_stopped().then(all_stopped::if_one_runs));
    tried
}

fn of_listed_nodes(
    imported: &Imported<'_>,
    diagnosis: &Diagnosis,
    drill: &str,
    inquiry: Inquiry,
    progress: &dyn Fn(&str),
) -> Tried {
    let layout = layout(imported, diagnosis, drill);
    let layout = layout.as_ref();
    progress("the cluster as it is");
    if let Some((remedy, moved)) = layout.and_then(|layout| moved::meet_all(imported, layout)) {
        let mut stopped = guard::outdated(imported);
        stopped.retain(|node| !moved.contains(&imported.any_name(*node)));
        // Only the IP addresses have changed.
        let mut shell = Shell::for_layout(&remedy.application.layout);
        shell.lack_port = layout
            .map(|layout| Shell::for_layout(layout).lack_port)
            .unwrap_or_default();
        return Tried {
            repairs: vec![Repair::new(
                &shell,
                &remedy.change,
                remedy.when.clone(),
                WORKED,
            )],
            further: Vec::from_iter(moved::if_not(imported)),
            guard: Guard::SaveAfterScripts(stopped),
            ..Tried::default()
        };
    }
    if !inquiry.is_empty() {
        let further = inquiry.shortcut().into_iter().chain(moved::if_so(imported));
        return Tried {
            further: further.collect(),
            inquiry,
            undecided: layout.cloned(),
            ..Tried::default()
        };
    }
    let chosen = Chosen::of(imported);
    let cold = chosen
        .as_ref()
        .and_then(|chosen| Some([cold_start::steps(imported, chosen)?, chosen.otherwise()]));
    if let Some(steps) = cold {
        return Tried {
            inquiry,
            further: steps.concat(),
            guard: Guard::OwnSteps,
            ..Tried::default()
        };
    }
    progress("the repair");
    let way = layout.map(|layout| way(imported, diagnosis, layout, chosen.as_ref()));
    let way = way.unwrap_or_default();
    let after = way.remedies.first().map(|remedy| &remedy.applied.after);
    let of_slots = after.or(layout).map(|after| of_slots(imported, after));
    // These come first, because a node that starts waits for all slots to have an owner.
    let mut repairs = of_slots.unwrap_or_default();
    let repairs_slots = !repairs.is_empty();
    repairs.extend(way.remedies.iter().map(repair));
    repairs.extend(super::open_slots::repair(imported, diagnosis, drill));
    let (further, guard) = if repairs.is_empty() && way.failure.is_none() {
        by_hand(imported)
    } else {
        (
            further_steps(imported, &way, repairs_slots),
            way.guard(imported),
        )
    };
    Tried {
        inquiry,
        repairs,
        further,
        steps: steps(imported, &way.remedies),
        undecided: None,
        guard,
    }
}

/// `None` if we have asked them.
fn ask_all(imported: &Imported<'_>) -> Option<NextStep> {
    let known = imported.known;
    known
        .asked
        .is_none()
        .then(|| known.ask_all("Let redrill ask all nodes"))
}

fn if_unsure(step: NextStep) -> NextStep {
    NextStep {
        when: Some("you are unsure, or it stays down".into()),
        ..step
    }
}

/// The answer if no script was found.
fn by_hand(imported: &Imported<'_>) -> (Vec<NextStep>, Guard) {
    match (without_script(imported), ask_all(imported)) {
        (Some(mut steps), ask_all) => {
            steps.extend(ask_all.map(if_unsure));
            (steps, Guard::SaveFirst)
        }
        (None, Some(ask_all)) => (vec![ask_all], Guard::Hold),
        (None, None) => {
            let step = NextStep::new("redrill has found no commands that repair this");
            (vec![step], Guard::SaveFirst)
        }
    }
}

fn further_steps(imported: &Imported<'_>, way: &Way, repairs_slots: bool) -> Vec<NextStep> {
    let are_slots_left = !repairs_slots && !imported.unowned_slots().is_empty();
    let of_replicas = if way.remedies.is_empty() {
        min_replicas::way_out(&imported.state)
    } else {
        None
    };
    let own = [
        way.failure.clone(),
        are_slots_left.then(|| NextStep::new(SLOTS_ARE_LEFT)),
        of_replicas.map(NextStep::new),
    ];
    let otherwise = way.otherwise.iter().cloned().chain(moved::if_so(imported));
    own.into_iter()
        .flatten()
        .chain(otherwise)
        .chain(ask_all(imported).map(if_unsure))
        .collect()
}

fn without_script(imported: &Imported<'_>) -> Option<Vec<NextStep>> {
    let words = master_hangs::way_out(imported)
        .or_else(|| unowned_slots::obstacle(imported))
        .or_else(|| min_replicas::way_out(&imported.state))
        .or_else(|| nodes_disagree::way_out(imported));
    if let Some(step) = words
        .map(NextStep::new)
        .or_else(|| open_slots::way_out(imported))
    {
        return Some(vec![step]);
    }
    if imported.nodes.len() > MOST_NODES {
        let why = sentence!("redrill tries no repairs for more than {MOST_NODES} nodes");
        return Some(vec![NextStep::new(why)]);
    }
    start_of_idle_masters(imported)
}

/// Their `nodes.conf` may have slots that no running node knows of, and no running node has a key that they could overwrite.
fn start_of_idle_masters(imported: &Imported<'_>) -> Option<Vec<NextStep>> {
    let counts = imported.known.unowned_keys.as_ref()?;
    let has_keys = !counts.hiding.is_empty() || counts.by_node.values().any(|own| !own.is_empty());
    if has_keys {
        return None;
    }
    let is_alone = |named: &NamedNode| {
        imported
            .nodes
            .iter()
            .all(|other| other.node.replica_of != Some(named.node.id))
    };
    let idle = imported.names_if(|named| {
        named.is_lost
            && named.master.is_none()
            && !named.owns_slots()
            && !named.is_added
            && is_alone(named)
    })?;
    let start = Chore::of(Kind::Start(Some(imported.known.usual_file())), idle)?;
    Some(vec![
        imported.chore_step(&start),
        NextStep::new(SLOTS_ARE_LEFT),
    ])
}

/// A remedy with a guess is for another cause than the one that the drill has.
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
    if imported.nodes.len() > MOST_NODES || diagnosis.is_partial {
        return None;
    }
    let mut layout = if imported.unowned_slots().is_empty() {
        layout_of(drill, &diagnosis.real_names, &[])?
    } else {
        layout_with_gaps(drill, &diagnosis.real_names)?
    };
    layout.reached = imported.reached();
    Some(layout)
}

fn way(
    imported: &Imported<'_>,
    diagnosis: &Diagnosis,
    layout: &Layout,
    chosen: Option<&Chosen<'_>>,
) -> Way {
    let has_stops = chosen.is_some_and(|chosen| chosen.to_stop().next().is_some());
    // A repair would make a hanging master delete its keys.
    let may_repair =
        (diagnosis.is_drill_down || has_stops) && master_hangs::way_out(imported).is_none();
    if !may_repair {
        return Way::default();
    }
    let layout = chosen.and_then(|chosen| chosen.after_stops(layout));
    let (Some(chosen), Some(layout)) = (chosen, layout) else {
        return Way::default();
    };
    // The search lets the cluster settle after each start, so a replica could leave before its promotion. A script does not wait.
    let starts_replica = chosen.heirs().any(|copy| !copy.runs() && !copy.is_master());
    let pinned = starts_replica.then(|| layout.with_setting(None, MIGRATION, "no").ok());
    let Ok(as_it_is) = AsItIs::run(pinned.flatten().as_ref().unwrap_or(&layout)) else {
        return Way::default();
    };
    if !as_it_is.needs_copies() {
        let remedies = as_it_is.remedies(returns::bring_back);
        // Only the start of all stopped nodes gives the remedies a condition.
        let starts_all = remedies.iter().any(|remedy| remedy.when.is_some());
        return Way {
            remedies,
            saves_outdated: starts_all,
            ..Way::default()
        };
    }
    let Some(restores) = chosen.restores(&layout) else {
        return Way::default();
    };
    let result = as_it_is.restore(&restores, chosen.condition());
    Way {
        failure: result.as_ref().err().map(no_safe_way),
        remedies: Vec::from_iter(result),
        otherwise: chosen.otherwise(),
        saves_outdated: true,
    }
}

fn no_safe_way(why: &Sentence) -> NextStep {
    NextStep::new(sentence!(
        "redrill has no safe way. In the simulation of this repair, {}",
        why
    ))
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
    remedies.map(|remedy| repair(&remedy)).collect()
}
