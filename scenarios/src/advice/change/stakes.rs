//! What a repair puts at risk. Rules only name the nodes, so that several of them together still give two cautions.
//!
//! A copy that we have not seen, or that may be newer, is never overwritten on our word alone. The script first waits until
//! the operator confirms that it is saved or gone.

use indexmap::IndexSet;
use redrill_reports::diagnostics::{Sentence, sentence};

use super::{Act, Change, Task, Work};

/// People skip a longer list.
const MOST_CAUTIONS: usize = 2;

#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct Stakes {
    /// Their slots get another master without an election, or the copy to keep would be overwritten.
    pub(crate) must_not_run: IndexSet<String>,
    /// Their slots get a master without their keys.
    pub(crate) given_up: IndexSet<String>,
    /// These masters load their files, and would then overwrite the copy to keep.
    pub(crate) to_kill: IndexSet<String>,
    /// Another node answers at the old address of these masters, and a replica that starts would copy it.
    pub(crate) displaced: IndexSet<String>,
    /// These nodes are down, and overwrite their files when they start.
    pub(crate) files: IndexSet<String>,
    /// These run, and will copy another node.
    pub(crate) memory: IndexSet<String>,
}

fn names<'a>(nodes: impl IntoIterator<Item = &'a String>) -> Option<Sentence> {
    let nodes: Vec<&String> = nodes.into_iter().collect();
    (!nodes.is_empty()).then(|| Sentence::nodes(nodes))
}

impl Stakes {
    pub(crate) fn with(&self, other: &Self) -> Self {
        Self {
            must_not_run: &self.must_not_run | &other.must_not_run,
            given_up: &self.given_up | &other.given_up,
            to_kill: &self.to_kill | &other.to_kill,
            displaced: &self.displaced | &other.displaced,
            files: &self.files | &other.files,
            memory: &self.memory | &other.memory,
        }
    }

    pub(crate) fn overwrite(&mut self, node: &str, runs: bool) {
        let place = if runs {
            &mut self.memory
        } else {
            &mut self.files
        };
        place.insert(node.to_owned());
    }

    fn at_risk(&self) -> impl Iterator<Item = &String> {
        self.memory.iter().chain(&self.files)
    }

    fn cautions(&self) -> impl Iterator<Item = Sentence> {
        let running = names(&self.must_not_run).map(|masters| {
            sentence!(
                "Make sure first that {} cannot run, also at another address.",
                masters
            )
        });
        let given_up = names(&self.given_up)
            .map(|masters| sentence!("This gives up all keys of {}.", masters));
        let at_risk = names(self.at_risk()).map(|nodes| {
            sentence!(
                "This overwrites what {} may have, so the script first asks you to save that.",
                nodes
            )
        });
        let displaced = names(&self.displaced)
            .map(|masters| sentence!("Start no replica of {} before the script says so.", masters));
        let data = [displaced, given_up, at_risk].into_iter().flatten();
        running
            .into_iter()
            .chain(data.reduce(|first, second| sentence!("{} {}", first, second)))
    }

    fn confirmation(&self) -> Option<Task> {
        let kill = names(&self.to_kill).map(|nodes| {
            sentence!(
                "Kill {} (kill -9), before the data are loaded there.",
                nodes
            )
        });
        let stop = names(&self.displaced).map(|masters| {
            sentence!("Stop the node at the old address of {} until this script ends, with SHUTDOWN SAVE if it has keys: a \
                 replica copies whatever answers there. Copy the data files of the replicas to a safe place.", masters)
        });
        let memory = names(&self.memory).map(|nodes| {
            sentence!(
                "Send SAVE to {}, and copy the data files to a safe place.",
                nodes
            )
        });
        let files = names(&self.files).map(|nodes| {
            sentence!(
                "Copy the data files of {} to a safe place, unless they are gone.",
                nodes
            )
        });
        let sentences: Vec<Sentence> = [kill, stop, memory, files].into_iter().flatten().collect();
        Some(Task {
            nodes: vec![
                self.to_kill
                    .iter()
                    .chain(&self.displaced)
                    .chain(self.at_risk())
                    .next()?
                    .clone(),
            ],
            acts: vec![Act::ByHand(Work::Save {
                sentence: Sentence::join(sentences, " "),
            })],
        })
    }
}

impl Change {
    /// Turns its stakes into cautions and a first step. The cautions of other rules become remarks if there is no room.
    pub(crate) fn with_confirmation(mut self) -> Self {
        let stakes = std::mem::take(&mut self.stakes);
        self.tasks.splice(..0, stakes.confirmation());
        self.cautions.splice(..0, stakes.cautions());
        let others = self
            .cautions
            .split_off(MOST_CAUTIONS.min(self.cautions.len()));
        self.remarks.splice(..0, others);
        self
    }
}
