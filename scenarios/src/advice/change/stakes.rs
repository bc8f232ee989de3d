//! What a repair puts at risk, and the precautions that follow. Rules only name the nodes.
//!
//! A copy that is not proved to be needless is saved before it is overwritten, and no earlier, because a save prolongs the
//! outage. A promotion overwrites the running replicas at once. The files of a stopped node are overwritten only when it
//! starts. So it is held until the repair is done, and its files are copied then.

use indexmap::IndexSet;
use redrill_reports::diagnostics::{Sentence, sentence};

use super::chore::{Chore, Kind};
use super::step::{Fact, Step};
use super::{Act, Change, Task, Work};

/// People skip a longer list.
pub const MOST_CAUTIONS: usize = 2;

/// The place before all tasks.
const BEGINNING: usize = 0;

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Stakes {
    /// They are stopped. A start could overwrite the copy to keep, or give slots two masters.
    pub must_not_run: IndexSet<String>,
    /// Their slots get a master without their keys.
    pub given_up: IndexSet<String>,
    /// The other nodes will not know them.
    pub forgotten: IndexSet<String>,
    /// These nodes load their files, and would then overwrite a copy.
    pub to_kill: IndexSet<String>,
    /// Another node answers at the old address of these masters, and a replica that starts would copy it.
    pub displaced: IndexSet<String>,
    /// These nodes are down, and overwrite their files when they start.
    pub files: IndexSet<String>,
    /// These run, and will copy another node.
    pub memory: IndexSet<String>,
}

impl Stakes {
    pub fn with(&self, other: &Self) -> Self {
        Self {
            must_not_run: &self.must_not_run | &other.must_not_run,
            given_up: &self.given_up | &other.given_up,
            forgotten: &self.forgotten | &other.forgotten,
            to_kill: &self.to_kill | &other.to_kill,
            displaced: &self.displaced | &other.displaced,
            files: &self.files | &other.files,
            memory: &self.memory | &other.memory,
        }
    }

    pub fn overwrite(&mut self, node: &str, runs: bool) {
        let place = if runs {
            &mut self.memory
        } else {
            &mut self.files
        };
        place.insert(node.to_owned());
    }
}

impl Task {
    fn of_chores(chores: Vec<Chore>, needs_confirmation: bool) -> Option<Self> {
        Some(Self {
            nodes: vec![chores.first()?.nodes[0].clone()],
            acts: vec![Act::ByHand(Work::Chores {
                chores,
                needs_confirmation,
            })],
        })
    }

    fn has(&self, node: &str, is_meant: impl Fn(&Act) -> bool) -> bool {
        self.nodes.iter().any(|own| own == node) && self.acts.iter().any(is_meant)
    }

    fn may_overwrite(&self) -> bool {
        let mut nodes = self.nodes.iter();
        nodes.any(|node| self.acts.iter().any(|act| act.may_overwrite(node)))
    }

    fn only_checks(&self) -> bool {
        self.acts
            .iter()
            .all(|act| matches!(act, Act::Wait(_)) && !act.awaits_master())
    }
}

impl Act {
    const fn is_start(&self) -> bool {
        matches!(self, Self::ByHand(Work::Start | Work::StartFrom(_)))
    }

    /// A node overwrites its replicas as soon as it has loaded its files, or has won an election.
    const fn awaits_master(&self) -> bool {
        matches!(self, Self::Wait(Fact::HasLoaded | Fact::IsMaster))
    }

    /// Each change counts that can bring the quorum back.
    fn may_overwrite(&self, node: &str) -> bool {
        let changes = |step: &Step| step.action.changes_cluster();
        !matches!(self, Self::Set { .. }) && self.steps(node).iter().any(changes)
    }
}

impl Change {
    fn starts(&self, node: &str) -> bool {
        self.tasks.iter().any(|task| task.has(node, Act::is_start))
    }

    fn started_from_files(&self) -> impl Iterator<Item = &str> {
        let starts = self
            .acts()
            .filter(|(_, act)| matches!(act, Act::ByHand(Work::StartFrom(_))));
        starts.map(|(node, _)| node)
    }

    /// One start can bring up a whole host, so it counts as the start of all nodes.
    fn first_start(&self) -> Option<usize> {
        let mut tasks = self.tasks.iter();
        tasks.position(|task| task.acts.iter().any(Act::is_start))
    }

    /// Puts the save of running nodes before the first start, if the change starts `heir`. An heir that runs may be elected
    /// or found after the act of any node, so the save then comes before the first act.
    pub fn save_before(&mut self, heir: Option<&str>, save: Option<Chore>) {
        let tasks = || self.tasks.iter();
        let is_started = heir.is_some_and(|heir| self.starts(heir));
        let start = if is_started { self.first_start() } else { None };
        let awaits_heir = |task: &Task| heir.is_some_and(|heir| task.has(heir, Act::awaits_master));
        let first = || tasks().position(|task| task.may_overwrite() || awaits_heir(task));
        let place = start.or_else(first).unwrap_or(BEGINNING);
        self.insert_chores(place, Vec::from_iter(save), true);
    }

    /// Each confirmation ends the script. So chores share one, if only checks are between them.
    fn insert_chores(&mut self, place: usize, mut new: Vec<Chore>, confirms: bool) {
        let next = self.tasks[place..]
            .iter()
            .position(|task| !task.only_checks());
        let earlier = self.tasks[..place]
            .iter()
            .rposition(|task| !task.only_checks());
        for (index, is_later) in [(earlier, false), (next.map(|next| place + next), true)] {
            let acts = index.map(|index| &mut self.tasks[index].acts[..]);
            if let Some(
                [
                    Act::ByHand(Work::Chores {
                        chores,
                        needs_confirmation,
                    }),
                ],
            ) = acts
            {
                let at = if is_later { 0 } else { chores.len() };
                *needs_confirmation |= confirms && !new.is_empty();
                chores.splice(at..at, new.drain(..));
            }
        }
        self.tasks
            .splice(place..place, Task::of_chores(new, confirms));
    }

    /// Saves the files of all nodes that it starts. Returns the others.
    fn save_before_starts(&mut self, nodes: IndexSet<String>) -> IndexSet<String> {
        let (started, others): (IndexSet<_>, IndexSet<_>) =
            nodes.into_iter().partition(|node| self.starts(node));
        if let Some(first) = self.first_start() {
            let save = Chore::of(Kind::SaveFiles, started);
            self.insert_chores(first, save.into_iter().collect(), true);
        }
        others
    }

    /// Turns its stakes into steps, and into the work that follows it. The cautions of rules become remarks if there is no
    /// room.
    pub fn with_precautions(mut self) -> Self {
        let stakes = std::mem::take(&mut self.stakes);
        self.save_before(None, Chore::of(Kind::SaveMemory, stakes.memory));
        let unsaved = self.save_before_starts(stakes.files);
        let stopped = &(&stakes.must_not_run | &unsaved) | &stakes.to_kill;
        let stops = |node: &&String| {
            self.tasks
                .iter()
                .any(|task| task.has(node, |act| matches!(act, Act::ByHand(Work::Stop { .. }))))
        };
        let held = stopped
            .difference(&stakes.to_kill)
            .filter(|node| !stops(node));
        let first = [
            Chore::of(Kind::Kill, &stakes.to_kill),
            Chore::of(Kind::StopStranger, &stakes.displaced),
            Chore::of(Kind::Hold, held),
        ];
        let confirms =
            !(unsaved.is_empty() && stakes.to_kill.is_empty() && stakes.displaced.is_empty());
        self.insert_chores(BEGINNING, first.into_iter().flatten().collect(), confirms);
        let last = [
            Chore::of(Kind::SaveFiles, &unsaved),
            Chore::of(Kind::Release, stopped.difference(&stakes.forgotten))
                .or_else(|| Chore::of(Kind::EnableRestarts, self.started_from_files())),
            Chore::of(Kind::NeverStart, stopped.intersection(&stakes.forgotten)),
        ];
        self.afterwards.splice(..0, last.into_iter().flatten());
        if !stakes.given_up.is_empty() {
            let masters = Sentence::nodes(&stakes.given_up);
            self.cautions
                .insert(0, sentence!("This gives up all keys of {}.", masters));
        }
        let others = self
            .cautions
            .split_off(MOST_CAUTIONS.min(self.cautions.len()));
        self.remarks.splice(..0, others);
        self
    }

    /// Its chores in one or two sentences, for the results that have no room for each step.
    pub fn precautions(&self) -> Vec<Sentence> {
        let during = self.acts().flat_map(|(_, act)| act.chores());
        let all: Vec<&Chore> = during.chain(&self.afterwards).collect();
        let names = |kinds: &[Kind]| {
            let meant = all.iter().filter(|chore| kinds.contains(&chore.kind));
            let nodes: IndexSet<&String> = meant.flat_map(|chore| &chore.nodes).collect();
            (!nodes.is_empty()).then(|| Sentence::nodes(nodes))
        };
        let held = names(&[Kind::Hold, Kind::Kill]).map(|nodes| {
            sentence!(
                "Make sure first that {} cannot run, also at another address.",
                nodes
            )
        });
        let saved = names(&[Kind::SaveMemory, Kind::SaveFiles]).map(|nodes| {
            sentence!(
                "This overwrites what {} may have, so the script tells you when to save that.",
                nodes
            )
        });
        held.into_iter().chain(saved).collect()
    }
}
