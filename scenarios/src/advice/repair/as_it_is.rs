//! Whether a cluster is down before any failure, and the changes that repair it.

use redrill_reports::advice::Advice;
use redrill_reports::rehearsal::Loss;
use redrill_sim::dead_ends::unwritable;
use redrill_sim::words::list;

use super::of_run::Patient;
use super::unknown_facts::{self, Doubts, gravity};
use crate::advice::change::durations::gossip_s;
use crate::advice::change::{Act, Change, Work};
use crate::advice::rules::returns::{bring_back, start_and_meet};
use crate::advice::trial::Trial;
use crate::advice::trial::apply::{Application, Applied};
use crate::advice::trial::unknown_cases::other_cases;
use crate::drill::Condition;
use crate::layout::Layout;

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
    pub(crate) when: Option<String>,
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
    pub(crate) fn cause(&self) -> Option<&str> {
        let first = self.trial.aftermath()?.at_end.first()?;
        (!self.has_stranger()).then_some(&first.problem)
    }

    /// That it is down, as a sentence.
    pub(crate) fn outage(&self) -> Option<String> {
        let why = self.cause().map(|cause| format!(": {cause}"));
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
    pub(crate) fn settled(&self) -> Result<Layout, String> {
        Ok(self.idle.result(std::slice::from_ref(&self.trial))?.after)
    }

    /// The ways to bring back the nodes that are down. First the one that touches nothing else. If that destroys data
    /// which the other one keeps, it is only a warning.
    pub(crate) fn remedies(&self, progress: &dyn Fn(&str)) -> Vec<Remedy> {
        let layout = &self.idle.layout;
        let patient = |after_healing| Patient {
            layout,
            scenario: &self.idle.scenario,
            seed: 0,
            after_healing,
        };
        let has_stranger = self.has_stranger();
        progress("repairs without the nodes that are down");
        let mut without = self
            .is_down()
            .then(|| patient(has_stranger).repair(&self.trial))
            .flatten();
        if let Some(repair) = without.as_mut().filter(|_| has_stranger) {
            let caution = "Check first that the replica has its keys (INFO keyspace): it may have copied the empty node.";
            repair.change.cautions.insert(0, caution.to_owned());
        }
        let is_master = |node: usize| !layout.nodes()[node].slots.is_empty();
        let nodes = list(&layout.names(&layout.all(|it| {
            !layout.runs(it)
                && (is_master(it) || !layout.masters().iter().any(|it| !layout.runs(*it)))
        })));
        let [with, otherwise] = conditions(layout, &nodes);
        let mut start = bring_back(layout);
        let has_failed_over =
            !self.is_down() && layout.masters().iter().any(|it| !layout.runs(*it));
        if let Some(start) = start.as_mut().filter(|_| has_failed_over) {
            start.cautions.push(format!("Check first that a replica has taken over for {nodes} (CLUSTER NODES), as it had in the simulation."));
        }
        let changes = [
            (Some(with), start),
            (Some(otherwise), without.map(|it| it.change)),
        ];
        progress("each repair under load");
        let mut remedies = Vec::from_iter(
            changes
                .into_iter()
                .filter_map(|(when, change)| tried(layout, change?, when).ok()),
        );
        // Without a choice, a condition would only keep the reader from a harmless repair.
        if let [only] = &mut remedies[..]
            && !only
                .change
                .acts()
                .any(|(_, act)| matches!(act, Act::ByHand(_)))
            && !has_stranger
            && (nodes.is_empty() || !only.applied.cost.loss.is_grave())
        {
            only.when = None;
        }
        let cases = self
            .is_down()
            .then(|| other_cases(layout).ok())
            .flatten()
            .unwrap_or_default();
        let doubts = remedies
            .iter_mut()
            .map(|remedy| unknown_facts::add_to(remedy, &cases, progress));
        let doubts: Vec<Doubts> = doubts.collect();
        prefer_what_keeps_data(&mut remedies, &doubts, &nodes);
        // After a failover, the old master copies its replica instead.
        if let Some(first) = remedies.first_mut()
            && (self.is_down() || first.applied.cost.loss.is_grave())
        {
            warn_of_last_copies(layout, first);
        }
        if self.is_down() && !has_stranger {
            offer_new_addresses(layout, &mut remedies, &nodes);
        }
        remedies
    }
}

/// For a start of masters, if we know no better way. Their running replicas may have what the files lack.
fn warn_of_last_copies(layout: &Layout, remedy: &mut Remedy) {
    let is_started = |master: usize| {
        let mut acts = remedy.change.acts();
        acts.any(|(name, act)| name == layout.name(master) && *act == Act::ByHand(Work::Start))
    };
    let replicas = layout.all(|node| {
        layout.runs(node)
            && !layout.lacks_data(node)
            && layout.nodes()[node].replica_of.is_some_and(is_started)
    });
    if replicas.is_empty() {
        return;
    }
    let replicas = list(&layout.names(&replicas));
    let caution = if remedy.applied.cost.loss.is_grave() {
        format!(
            "This gives up the keys that are only on {replicas}, because a replica copies its master. Send SAVE there first, \
             and copy the file."
        )
    } else {
        format!(
            "Send SAVE to {replicas} first, and copy the file. redrill cannot see the disk or the redis.conf of a dead master, \
             and if it starts empty, its replicas delete their keys."
        )
    };
    remedy.change.cautions.insert(0, caution);
}

/// When the nodes that do not run can come back, and when they cannot. Each completes "If ...".
fn conditions(layout: &Layout, nodes: &str) -> [String; 2] {
    let names = |is_meant: &dyn Fn(usize) -> bool| list(&layout.names(&layout.all(is_meant)));
    let is_replaced = |node: usize| layout.troubles[node].condition == Some(Condition::Replaced);
    let replaced = names(&is_replaced);
    if replaced.is_empty() {
        return [
            format!("{nodes} can be started"),
            format!("{nodes} cannot be started"),
        ];
    }
    let [mut with, mut otherwise] = match layout.all(is_replaced)[..] {
        [_] => [
            "runs at another address, with its files",
            "came back without its nodes.conf",
        ],
        [..] => [
            "run at other addresses, with their files",
            "came back without their nodes.conf",
        ],
    }
    .map(|ending| format!("{replaced} {ending}"));
    let dead = names(&|node| {
        !layout.runs(node) && !is_replaced(node) && !layout.nodes()[node].slots.is_empty()
    });
    if !dead.is_empty() {
        with += &format!(", and {dead} can be started");
        otherwise += &format!(", and {dead} cannot be started");
    }
    [with, otherwise]
}

/// Nodes that have all got new addresses look dead to each other. We suspect that if only one node answers, and expect
/// it if the others have the addresses of no pod.
fn offer_new_addresses(layout: &Layout, remedies: &mut Vec<Remedy>, nodes: &str) {
    let down = layout.all(|node| layout.troubles[node].condition == Some(Condition::Down));
    let is_likely =
        layout.scenario.deployment.has_pods() && down.iter().all(|node| !layout.is_pod(*node));
    if down.is_empty() {
        return;
    }
    let is_suspected = is_likely || layout.running().len() == 1;
    for other in remedies.iter_mut() {
        let starts = other
            .change
            .acts()
            .any(|(_, act)| *act == Act::ByHand(Work::Start));
        if other.applied.cost.loss.is_grave() && !nodes.is_empty() && (is_suspected || !starts) {
            let caution = format!("Make sure first that {nodes} cannot be found at a new address.");
            other.change.cautions.insert(0, caution);
        }
    }
    if is_suspected && let Some(remedy) = meet_at_new_addresses(layout, &down) {
        remedies.insert(usize::from(!is_likely).min(remedies.len()), remedy);
    }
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
    let layout = layout.ok()?;
    let when = format!(
        "{} can be found at a new address",
        list(&layout.names(moved))
    );
    let mut change = start_and_meet(&layout, &[], moved)?;
    change
        .remarks
        .push("A replica may take over while the nodes find each other.".to_owned());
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

/// If starting the `nodes` destroys data that the other remedy keeps, it stays only for the cases in which that one does harm.
fn prefer_what_keeps_data(remedies: &mut Vec<Remedy>, doubts: &[Doubts], nodes: &str) {
    let ([start, other], [of_start, of_other]) = (&mut remedies[..], doubts) else {
        return;
    };
    let lost = start.applied.cost.loss;
    if gravity(lost) <= gravity(other.applied.cost.loss) {
        return;
    }
    let unless = match &of_start.safe[..] {
        [] => String::new(),
        safe => format!(", unless {}", safe.join(" or ")),
    };
    let warning = format!(
        "Do not start {nodes} before this{unless}: in the simulation, that lost {}.",
        lost.words()
    );
    other.change.cautions.insert(0, warning);
    other.when = None;
    let mut start = remedies.remove(0);
    if !of_other.harmful.is_empty() {
        start.when = Some(of_other.harmful.join(" or "));
        start.change.title += " instead";
        remedies.push(start);
    }
}

impl Remedy {
    pub(crate) fn advice(&self) -> Advice {
        let mut advice = self.application.layout.shell().advice(&self.change, []);
        let cost = &self.applied.cost;
        if cost.loss == Loss::Nothing {
            advice.notes.push(cost.sentences());
        } else {
            advice.warn(cost.sentences());
        }
        advice
    }
}

/// # Errors
/// Why the change does not work.
pub(crate) fn tried(
    layout: &Layout,
    change: Change,
    when: Option<String>,
) -> Result<Remedy, String> {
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
    let mut change = Change::new(format!("Let {} sync again", list(&names)));
    change
        .cautions
        .push("redrill does not know the cause, so it has only tried the sync.".to_owned());
    change.on_each(
        names.iter().copied(),
        [Act::ByHand(Work::Reconnect), Act::until_in_sync()],
    );
    (!names.is_empty()).then_some(change)
}

pub(crate) fn close_slots(layout: &Layout) -> Option<Change> {
    let mut change = Change::finishing_migration();
    change.cautions.insert(
        0,
        "redis-cli --cluster fix may move the keys back to their old master instead.".to_owned(),
    );
    let troubles = layout.troubles.iter().enumerate();
    for (target, trouble) in troubles.filter(|it| !it.1.importing.is_empty()) {
        let nodes = layout.scenario.cluster.nodes.iter();
        let owners = nodes.map(|it| (it.name.as_str(), &it.slots[..]));
        change.import((layout.name(target), false), &trouble.importing, owners);
    }
    // Until a replica has heard of the new owner, it claims the slot for its master, and gets no votes for a failover.
    let (last, seconds) = (
        change.tasks.last()?.nodes[0].clone(),
        gossip_s(&layout.scenario),
    );
    change.on(&last, [Act::Sleep { seconds }]);
    Some(change)
}
