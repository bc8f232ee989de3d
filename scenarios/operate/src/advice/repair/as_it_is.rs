//! Whether a cluster is down before any failure, and the changes that repair it.

use crate::advice::script::shell::Shell;
use redrill_node::Bug;
use redrill_reports::advice::Advice;
use redrill_reports::diagnostics::{Sentence, sentence};
use redrill_reports::rehearsal::Loss;
use redrill_sim::dead_ends::unwritable;

use super::of_run::Patient;
use crate::advice::rules::restore::{self, Restores};
use crate::advice::rules::returns::start_and_meet;
use redrill::advice::change::durations::gossip_s;
use redrill::advice::change::open_slots::{self, Import};
use redrill::advice::change::{Act, Change, Work};
use redrill::advice::trial::Trial;
use redrill::advice::trial::apply::{Application, Applied, prepared};
use redrill::drill::Condition;
use redrill::layout::Layout;

/// How often we try to join nodes at new addresses.
const MEET_SEEDS: u64 = 3;

/// The cluster as it is, until it has settled.
pub(crate) struct AsItIs {
    idle: Application,
    trial: Trial,
}

/// A change that has worked.
pub(crate) struct Remedy {
    /// When it is the right one, if another cause would look the same.
    pub(crate) when: Option<Sentence>,
    pub(crate) change: Change,
    pub(crate) application: Application,
    pub(crate) applied: Applied,
}

impl AsItIs {
    /// # Errors
    /// Why the cluster cannot be simulated.
    pub(crate) fn run(layout: &Layout) -> Result<Self, String> {
        let idle = Application::new(layout, &Change::default())?;
        let trial = Trial::run(&idle.scenario, 0).map_err(|error| error.to_string())?;
        Ok(Self { idle, trial })
    }

    pub(crate) fn is_down(&self) -> bool {
        self.trial
            .seen
            .as_ref()
            .is_some_and(|it| !unwritable(&it.at_end, &it.nodes).is_empty())
    }

    /// Whether another node answers at the address of one, which has either moved or lost its files.
    fn has_stranger(&self) -> bool {
        let mut troubles = self.idle.layout.troubles.iter();
        troubles.any(|trouble| trouble.condition == Some(Condition::Replaced))
    }

    /// Why it is down. It names no cause that the simulation has only assumed.
    pub(crate) fn cause(&self) -> Option<Sentence> {
        if self.has_stranger() {
            return None;
        }
        self.trial.dead_end()
    }

    /// That it is down, as a sentence.
    pub(crate) fn outage(&self) -> Option<String> {
        let why = self.cause().map(|cause| format!(": {}", cause.in_drill()));
        self.is_down()
            .then(|| format!("The cluster is down now{}.", why.unwrap_or_default()))
    }

    /// A master that is down, and has several replicas that can replace it by themselves.
    pub(crate) fn open_election(&self) -> Option<&str> {
        let layout = &self.idle.layout;
        let state = layout.state();
        let master = state
            .lost_owners()
            .find(|master| state.candidates(*master).len() > 1)
            .filter(|_| !self.is_down());
        master.map(|it| layout.name(it))
    }

    /// The cluster after it has settled, for example after a running failover has finished.
    ///
    /// # Errors
    /// Why it has not come to a state in which it works.
    pub(crate) fn settled(&self) -> Result<Layout, Sentence> {
        Ok(self.idle.result(std::slice::from_ref(&self.trial))?.after)
    }

    /// Whether a shard stays without a master. Its repair is the choice of a copy, and a drill does not show the copies.
    pub(crate) fn needs_copies(&self) -> bool {
        self.is_down() && self.idle.layout.state().lost_owners().next().is_some()
    }

    fn patient(&self) -> Patient<'_> {
        Patient {
            layout: &self.idle.layout,
            scenario: &self.idle.scenario,
            seed: 0,
            after_healing: self.has_stranger(),
        }
    }

    /// The repair that keeps these copies.
    ///
    /// # Errors
    /// Why it does not work.
    pub(super) fn restore(
        &self,
        restores: &Restores,
        when: Option<Sentence>,
    ) -> Result<Remedy, Sentence> {
        let layout = &self.idle.layout;
        let beginning = restore::beginning(layout, &restores.shards);
        // Our run has a master that has moved as one that has lost its files.
        let with_moved = beginning
            .has_guess()
            .then(|| Self::run(&prepared(layout, &beginning)?))
            .transpose()?;
        let sick = with_moved.as_ref().unwrap_or(self);
        // A wiped node gets its remedy later. Here, it could keep the script from ending the outage.
        let patient = Patient {
            after_healing: false,
            ..sick.patient()
        };
        let repair = patient.repair_with(&sick.trial, Some(restores));
        let repair = repair.ok_or("no commands let all slots take writes")?;
        let change = restore::finish(layout, restores, repair.change);
        tried(&without_false_marks(layout)?, change, when)
    }

    /// For a cluster that does not [need copies](Self::needs_copies): first with the nodes that are down, then without.
    pub(crate) fn remedies(&self, bring_back: fn(&Layout) -> Option<Change>) -> Vec<Remedy> {
        let layout = &self.idle.layout;
        let down = layout.names(&layout.all(|node| !layout.runs(node)));
        let (nodes, all) = (
            Sentence::nodes(&down),
            if down.len() > 1 { " all" } else { "" },
        );
        let start = bring_back(layout).and_then(|start| {
            tried(layout, start, Some(sentence!("{} can be started", nodes))).ok()
        });
        let when = start
            .is_some()
            .then(|| sentence!("{} cannot{all} be started", nodes));
        start.into_iter().chain(self.without_lost(when)).collect()
    }

    /// The remedy if no node that is down returns.
    pub(super) fn without_lost(&self, when: Option<Sentence>) -> Option<Remedy> {
        let repair = self
            .is_down()
            .then(|| self.patient().repair(&self.trial))??;
        tried(&self.idle.layout, repair.change.with_precautions(), when).ok()
    }
}

/// In all released servers, a master that starts can mark a node as failed without a quorum. Any start can break an
/// invariant in this way, so that is no reason against a repair.
fn without_false_marks(layout: &Layout) -> Result<Layout, String> {
    layout.with_keys(|keys| {
        keys.insert("fixes".to_owned(), vec![Bug::QuorumOfOne.name()].into());
    })
}

/// For nodes that seem to be down, but run elsewhere. The node that printed the list shows its old address too.
pub(crate) fn meet_at_new_addresses(layout: &Layout, moved: &[usize]) -> Option<Remedy> {
    let layout = layout.with_nodes(|all| {
        for (node, (_, trouble)) in all.iter_mut().enumerate() {
            trouble.lacks_address = true;
            if moved.contains(&node) {
                trouble.condition = Some(Condition::Down);
            }
        }
    });
    let layout = without_false_marks(&layout.ok()?).ok()?;
    let when = sentence!(
        "{} can be found at a new address",
        Sentence::nodes(layout.names(moved))
    );
    let mut change = start_and_meet(&layout, &[], moved)?.with_precautions();
    change
        .remarks
        .push("A replica may take over while the nodes find each other.".into());
    let application = Application::new(&layout, &change).ok()?;
    // A run starts the nodes that really run already, which can bring an election.
    let applied = (0..MEET_SEEDS).find_map(|seed| {
        let trial = Trial::run(&application.scenario, seed).ok()?;
        application.result(&[trial]).ok()
    })?;
    Some(Remedy {
        when: Some(when),
        change,
        applied,
        application,
    })
}

impl Remedy {
    pub(crate) fn advice(&self) -> Advice {
        let mut advice = Shell::for_layout(&self.application.layout).advice(&self.change, []);
        let cost = &self.applied.cost;
        if cost.loss == Loss::Nothing {
            advice.notes.push(cost.sentences().into());
        } else {
            advice.warn(cost.sentences().into());
        }
        advice
    }
}

/// # Errors
/// Why the change does not work.
pub(crate) fn tried(
    layout: &Layout,
    change: Change,
    when: Option<Sentence>,
) -> Result<Remedy, Sentence> {
    let application = Application::new(layout, &change)?;
    let trial = Trial::run(&application.scenario, 0).map_err(|error| error.to_string())?;
    let applied = application.result(&[trial])?;
    Ok(Remedy {
        when,
        change,
        application,
        applied,
    })
}

pub(crate) fn reconnect(layout: &Layout) -> Option<Change> {
    let names = layout.names(&layout.all(|it| {
        layout.troubles[it]
            .condition
            .is_some_and(Condition::lacks_link)
    }));
    let mut change = Change::new(sentence!("Let {} sync again", Sentence::nodes(&names)));
    change
        .cautions
        .push("redrill does not know the cause, so it has only tried the sync.".into());
    change.on_each(
        names.iter().copied(),
        [Act::ByHand(Work::Reconnect), Act::until_in_sync()],
    );
    (!names.is_empty()).then_some(change)
}

pub(crate) fn close_slots(layout: &Layout) -> Option<Change> {
    let mut imports = Vec::new();
    let troubles = layout.troubles.iter().enumerate();
    for (target, trouble) in troubles.filter(|it| !it.1.importing.is_empty()) {
        let nodes = layout.scenario.cluster.nodes.iter();
        let owners = nodes.map(|it| (it.name.as_str(), &it.slots[..]));
        imports.extend(Import::all(
            (layout.name(target), false),
            &trouble.importing,
            owners,
        ));
    }
    let mut change = open_slots::finish(&imports)?;
    // Until a replica has heard of the new owner, it claims the slot for its master, and gets no votes for a failover.
    let (last, seconds) = (
        change.tasks.last()?.nodes[0].clone(),
        gossip_s(&layout.scenario),
    );
    change.on(&last, [Act::Sleep { seconds }]);
    Some(change)
}
