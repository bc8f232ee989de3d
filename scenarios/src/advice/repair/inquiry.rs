//! What to do while no copy of a shard is known to be the best one: look, or decide by hand.

use std::path::Path;

use redrill_reports::diagnostics::{NextStep, Sentence, sentence};
use redrill_reports::summary::command_line;

use crate::diagnosis::phrases::some_of;
use crate::import::facts::copies::choice::Choice;
use crate::import::facts::copies::{Content, Place, Shard, ShardCopy};
use crate::import::facts::imported::Imported;
use crate::import::read::look;

const IN_A_HURRY: &str = "If you cannot wait for that, give `redrill incident` the copy to keep with --keep NODE, or a \
                          node that cannot start with --gone NODE";

const BY_HAND: &str = "Save the files of all these nodes. Then give `redrill incident` the copy to keep with --keep NODE";

/// It comes before all repairs, which then have conditions.
#[derive(Clone, Debug, Default)]
pub struct Inquiry {
    /// The nodes on whose hosts [`Self::script`] is to run.
    pub files_of: Vec<String>,
    /// Whether the running nodes are to be asked first.
    pub asks_nodes: bool,
    steps: Vec<NextStep>,
    /// For a node that may be in no list.
    pub of_unlisted: Option<NextStep>,
}

#[derive(Default)]
struct Open {
    not_to_start: Vec<usize>,
    loading_masters: Vec<usize>,
    silent: Vec<usize>,
    files: Vec<usize>,
    by_hand: Vec<NextStep>,
}

impl Open {
    fn of(imported: &Imported<'_>) -> Self {
        let mut open = Self::default();
        for shard in imported.lost_shards() {
            let choice = shard.choice();
            let is_open = !matches!(choice, Choice::Keep(_));
            open.add_choice(imported, shard, choice);
            if imported.is_displaced(shard.master) {
                let replicas = shard
                    .copies
                    .iter()
                    .filter(|copy| !copy.is_master() && !copy.runs());
                open.not_to_start.extend(replicas.map(|copy| copy.node));
            } else if let Some(master) = shard.of_listed_master().filter(|_| is_open) {
                if master.is_loading {
                    open.loading_masters.push(master.node);
                } else if !master.runs() && master.can_serve() {
                    open.not_to_start.push(master.node);
                }
            }
        }
        open
    }

    fn add_choice(&mut self, imported: &Imported<'_>, shard: &Shard, choice: Choice) {
        let name = |node: usize| imported.any_name(node);
        let unordered = sentence!(
            "Nothing shows which copy of the shard of {} is the newest, so redrill has no safe way",
            Sentence::node(name(shard.master))
        );
        let why = match choice {
            Choice::Keep(kept) => {
                let start = kept
                    .copy
                    .and_then(|copy| start_of_forgotten(imported, &copy));
                return self.by_hand.extend(start);
            }
            Choice::Look(mut copies) => {
                // No folder has the id of a displaced master. Alternatives cover its cases, but not those of lone nodes.
                copies.retain(|copy| !imported.is_displaced(copy.node));
                let has_lone = shard
                    .copies
                    .iter()
                    .any(|copy| imported.lone(copy.node).is_some());
                if !copies.is_empty() || !has_lone {
                    return copies.iter().for_each(|copy| self.add(copy));
                }
                unordered
            }
            Choice::Diverged(nodes) => sentence!(
                "The copies on {} seem to have diverged: each may have writes that the other lacks, so redrill chooses none",
                Sentence::nodes(nodes.map(name))
            ),
            Choice::Unordered => unordered,
        };
        self.by_hand
            .push(NextStep::new(sentence!("{}. {BY_HAND}", why)));
    }

    fn add(&mut self, copy: &ShardCopy) {
        if copy.runs() && copy.content == Content::NotSeen {
            self.silent.push(copy.node);
        } else {
            self.files.push(copy.node);
        }
    }

    fn cautions(&self, imported: &Imported<'_>) -> impl Iterator<Item = Sentence> {
        let names = |nodes: &[usize]| {
            (!nodes.is_empty()).then(|| some_of(&imported.names(nodes.iter().copied())))
        };
        let down = names(&self.not_to_start).map(|names| {
            sentence!(
                "Do not start {} yet: a replica copies its master, whatever that has.",
                names
            )
        });
        let loading = names(&self.loading_masters).map(|names| {
            sentence!("When the data are loaded on {}, they overwrite the other copies. Kill that process if you need more time.", names)
        });
        down.into_iter().chain(loading)
    }

    /// What the running nodes say often makes a look at files needless.
    fn asks_nodes(&self, imported: &Imported<'_>) -> bool {
        !self.silent.is_empty() && imported.known.asked.is_none()
    }

    fn first_step(&self, imported: &Imported<'_>) -> Option<NextStep> {
        let names = |nodes: &[usize]| Sentence::nodes(imported.names(nodes.iter().copied()));
        Some(if self.asks_nodes(imported) {
            let action = "Let redrill ask all nodes, to see which copy is the newest";
            imported.known.ask_all(action)
        } else if !self.files.is_empty() {
            NextStep::new(sentence!(
                "Look at the files of {}, on the host of each. Then give files.txt to `redrill incident` too",
                names(&self.files)
            ))
        } else if !self.silent.is_empty() {
            NextStep::new(sentence!(
                "Find out why INFO gets no answer from {}, and ask again",
                names(&self.silent)
            ))
        } else {
            return None;
        })
    }
}

/// No list has the address of this master, so no script can wait for it.
fn start_of_forgotten(imported: &Imported<'_>, kept: &ShardCopy) -> Option<NextStep> {
    let name = &imported
        .nodes
        .get(kept.node)
        .filter(|named| named.is_added)?
        .name;
    let how = match kept.place {
        Place::Snapshot => " with appendonly no",
        Place::AppendOnlyFile => " with appendonly yes",
        Place::Files | Place::Memory | Place::LoadedFiles => "",
    };
    Some(NextStep {
        when: kept
            .seen()
            .is_none()
            .then(|| sentence!("{} can be started", Sentence::node(name))),
        ..NextStep::new(sentence!(
            "Save the data of the replicas of {}. Then start it{how}, and give `redrill incident` its address too",
            Sentence::node(name)
        ))
    })
}

/// A replica that all nodes have forgotten still follows its master. Its only sign is that other shards have more replicas.
/// A master that has lost only its `nodes.conf` is in no list either.
fn of_unlisted(imported: &Imported<'_>) -> Option<NextStep> {
    let state = &imported.state;
    let replicas = |master: usize| state.replicas_of(master).count();
    let counts: Vec<usize> = state.owners().map(replicas).collect();
    let has_few = |master: &usize| {
        let own = replicas(*master);
        let richer = counts.iter().filter(|count| **count > own).count();
        richer > 0 && richer >= counts.len() / 2
    };
    let masters = imported.names(
        state
            .lost_owners()
            .filter(|master| has_few(master) || imported.is_displaced(*master)),
    );
    (!masters.is_empty() && imported.known.given.is_empty()).then(|| NextStep {
        when: Some(sentence!(
            "a node with keys of {} runs that is not in the table",
            some_of(&masters)
        )),
        ..NextStep::new("First give `redrill incident` its address too. It may have the best copy")
    })
}

impl Inquiry {
    pub(super) fn of(imported: &Imported<'_>) -> Self {
        let open = Open::of(imported);
        let asks_nodes = open.asks_nodes(imported);
        let mut steps: Vec<NextStep> = open.first_step(imported).into_iter().collect();
        steps.extend(open.by_hand.clone());
        if let Some(first) = steps.first_mut() {
            first.cautions.extend(open.cautions(imported));
        }
        let files = imported.names(open.files).into_iter();
        Self {
            files_of: files.filter(|_| !asks_nodes).map(str::to_owned).collect(),
            asks_nodes,
            steps,
            of_unlisted: of_unlisted(imported),
        }
    }

    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.steps.is_empty()
    }

    /// It only reads.
    #[must_use]
    pub fn script(&self) -> Option<&'static str> {
        (!self.files_of.is_empty()).then_some(look::SCRIPT)
    }

    /// `file` is where its script is, if that was written.
    pub(super) fn steps(&self, file: Option<&Path>) -> Vec<NextStep> {
        let mut steps = self.steps.clone();
        if let Some((first, file)) = steps.first_mut().zip(file) {
            let path = command_line(&[file.display().to_string()]);
            first
                .commands
                .push(format!("sh {path} DATA_FOLDER >>files.txt"));
        }
        steps.extend(self.of_unlisted.clone());
        steps
    }

    /// It comes after the repairs.
    pub(super) fn shortcut(&self) -> Option<NextStep> {
        (self.asks_nodes || !self.files_of.is_empty()).then(|| NextStep::new(IN_A_HURRY))
    }
}
