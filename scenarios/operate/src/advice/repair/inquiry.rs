//! What to do while no copy of a shard is known to be the best one: look, or decide by hand.

use std::path::Path;

use redrill_reports::diagnostics::{NextStep, Sentence, sentence};
use redrill_reports::summary::command_line;

use super::chosen::{self, Chosen};
use super::{frozen, guard};
use crate::advice::rules::unowned_slots;
use crate::diagnosis::phrases::{ask_with, some_of};
use crate::import::facts::copies::choice::{Choice, Kept};
use crate::import::facts::copies::{Content, Shard, ShardCopy};
use crate::import::facts::imported::Imported;
use crate::import::facts::replicas::lacks_replicas;
use crate::import::read::look;
use redrill::advice::change::chore::{Chore, Kind};

const BY_HAND: &str = "Choose the copy to keep, and ask `redrill incident` again with --keep NODE. Its repair saves the others";

/// It takes the place of a repair.
#[derive(Clone, Debug, Default)]
pub struct Inquiry {
    /// The nodes on whose hosts [`Self::script`] is to run.
    pub files_of: Vec<String>,
    /// Whether the running nodes are to be asked first.
    pub asks_nodes: bool,
    /// What must not happen meanwhile.
    pub(super) first: Vec<NextStep>,
    /// The first of these is the look, if there is one.
    steps: Vec<NextStep>,
    /// For a node that may be in no list.
    pub of_unlisted: Option<NextStep>,
    /// Whether some copy is still to be seen.
    lacks_evidence: bool,
}

/// The evidence to get next.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Missing {
    /// We have only lists.
    Questions,
    EndOfSync,
    Look,
    /// Of nodes that run, although we have asked them.
    Answers,
}

#[derive(Default)]
struct Open {
    not_to_start: Vec<usize>,
    loading_masters: Vec<usize>,
    silent: Vec<usize>,
    syncing: Vec<usize>,
    files: Vec<usize>,
    by_hand: Vec<NextStep>,
}

impl Open {
    fn of(imported: &Imported<'_>) -> Self {
        let mut open = Self::default();
        for shard in imported.shards_at_stake() {
            let choice = shard.choice();
            let heir = choice
                .kept()
                .and_then(|kept| Some(kept.copy.as_ref()?.node));
            let stopped = shard
                .copies
                .iter()
                .filter(|copy| imported.may_start(copy) && Some(copy.node) != heir);
            open.not_to_start.extend(stopped.map(|copy| copy.node));
            if choice.kept().is_none() {
                let loading = shard.of_listed_master().filter(|master| master.is_loading);
                open.loading_masters
                    .extend(loading.map(|master| master.node));
            }
            open.silent
                .extend(may_be_frozen(imported, shard).then_some(shard.master));
            open.add_choice(imported, shard, choice);
        }
        open.not_to_start.extend(guard::outdated(imported));
        open.files.extend(imported.may_have_last_copy());
        // These are worth another round only if nothing else tells which file they must load.
        let mut heirs = imported.unseen_heirs();
        if !open.files.is_empty() || heirs.any(|heir| imported.needs_look_before_start(heir)) {
            open.files.extend(imported.unseen_heirs());
        }
        open
    }

    fn add_choice(&mut self, imported: &Imported<'_>, shard: &Shard, choice: Choice) {
        let names = |nodes: [usize; 2]| Sentence::nodes(imported.names(nodes));
        let unordered = sentence!(
            "Nothing shows which copy of the shard of {} is the newest",
            Sentence::node(imported.any_name(shard.master))
        );
        let why = match choice {
            Choice::Keep(kept) => {
                let start = start_of_forgotten(imported, &kept);
                return self.by_hand.extend(start.into_iter().flatten());
            }
            Choice::Look(mut copies) => {
                // No folder has the id of a displaced master. The repair looks for it, unless lone nodes have keys.
                let has_lone = shard
                    .copies
                    .iter()
                    .any(|copy| imported.lone(copy.node).is_some());
                let is_sought = |copy: &ShardCopy| imported.is_displaced(copy.node);
                let are_all_asked = copies
                    .iter()
                    .all(|copy| !copy.runs() || copy.content != Content::NotSeen);
                if !has_lone && are_all_asked && copies.iter().any(is_sought) {
                    return;
                }
                copies.retain(|copy| !is_sought(copy));
                if !copies.is_empty() {
                    return copies.iter().for_each(|copy| self.add(copy));
                }
                unordered
            }
            Choice::Diverged(nodes) => sentence!(
                "The copies on {} seem to have diverged: each may have writes that the other lacks",
                names(nodes)
            ),
            Choice::Disputed(nodes) => sentence!(
                "The times, sizes and offsets of the copies on {} disagree about which is newer",
                names(nodes)
            ),
            Choice::Unordered => unordered,
        };
        self.by_hand
            .push(NextStep::new(sentence!("{}. {BY_HAND}", why)));
    }

    fn add(&mut self, copy: &ShardCopy) {
        if copy.runs() && copy.is_loading {
            self.syncing.push(copy.node);
        } else if copy.runs() && copy.content == Content::NotSeen {
            self.silent.push(copy.node);
        } else {
            self.files.push(copy.node);
        }
    }

    fn precautions(&self, imported: &Imported<'_>, bar: Option<NextStep>) -> Vec<NextStep> {
        let mut held = guard::hold(imported, &self.not_to_start);
        if self.missing(imported) == Some(Missing::Answers) {
            held.extend(guard::save(imported, &self.not_to_start));
        }
        held.extend(bar);
        let loading = imported.names(self.loading_masters.iter().copied());
        let kill = (!loading.is_empty()).then(|| {
            sentence!(
                "When the data are loaded on {}, they overwrite the other copies. Kill that process if you need more time",
                some_of(&loading)
            )
        });
        let kill = kill.into_iter().map(NextStep::new);
        kill.chain(stop_of_wiped(imported)).chain(held).collect()
    }

    /// What the running nodes say often makes a look at files needless.
    fn missing(&self, imported: &Imported<'_>) -> Option<Missing> {
        let has_silent = !self.silent.is_empty();
        if has_silent && imported.known.asked.is_none() {
            Some(Missing::Questions)
        } else if !self.syncing.is_empty() {
            Some(Missing::EndOfSync)
        } else if !self.files.is_empty() {
            Some(Missing::Look)
        } else {
            has_silent.then_some(Missing::Answers)
        }
    }

    fn step_for(&self, missing: Missing, imported: &Imported<'_>) -> NextStep {
        let names = |nodes: &[usize]| Sentence::nodes(imported.names(nodes.iter().copied()));
        match missing {
            Missing::Questions => imported
                .known
                .ask_all("Let redrill ask all nodes, to see which copy is the newest"),
            Missing::EndOfSync => NextStep::new(sentence!(
                "Wait until the data of the last full sync are loaded on {}, and ask again",
                names(&self.syncing)
            )),
            Missing::Look => look_at(&names(&self.files)),
            Missing::Answers => NextStep::new(sentence!(
                "Get an answer to INFO from {}, and ask again. A stopped process needs kill -CONT",
                names(&self.silent)
            )),
        }
    }
}

/// A running replica tries the address of its master every second, so this cannot wait for the next answer.
fn stop_of_wiped(imported: &Imported<'_>) -> Option<NextStep> {
    let exposed = imported.lost_shards().iter().filter(|shard| {
        let mut replicas = shard
            .copies
            .iter()
            .filter(|copy| imported.lone(copy.node).is_none());
        imported.is_displaced(shard.master) && replicas.any(|copy| copy.runs() && !copy.is_empty())
    });
    let masters = imported.names(exposed.map(|shard| shard.master));
    Some(NextStep {
        when: Some(sentence!("{} came back empty", Sentence::nodes(&masters))),
        ..imported.chore_step(&Chore::of(Kind::StopStranger, masters)?)
    })
}

/// A list shows a master that is frozen as failed, and its link as connected. Its files then lack what its memory has.
fn may_be_frozen(imported: &Imported<'_>, shard: &Shard) -> bool {
    let known = imported.known;
    let is_open = known.asked.is_none() && !known.has_only_files() && shard.named.is_none();
    let is_looked_at = shard
        .of_listed_master()
        .is_some_and(|master| !master.runs() && master.seen().is_some());
    is_open && is_looked_at && imported.nodes[shard.master].node.link_up
}

fn look_at(nodes: &Sentence) -> NextStep {
    NextStep::new(sentence!(
        "Look at the files of {}, on the host that has them. Then give files.txt to `redrill incident` too",
        nodes
    ))
}

/// No list has the address of this master, so no script can wait for it.
fn start_of_forgotten(imported: &Imported<'_>, kept: &Kept) -> Option<Vec<NextStep>> {
    let copy = kept.copy.as_ref()?;
    let named = imported
        .nodes
        .get(copy.node)
        .filter(|named| named.is_added)?;
    let is_stopped = |node: &usize| imported.nodes.get(*node).is_some_and(|named| named.is_lost);
    let (stopped, running): (Vec<usize>, Vec<usize>) =
        kept.at_risk.iter().copied().partition(is_stopped);
    let chores = [
        Chore::of(Kind::SaveFiles, imported.names(stopped)),
        Chore::of(Kind::SaveMemory, imported.names(running)),
        Chore::of(Kind::Start(imported.file_to_load(copy)), [&named.name]),
        chosen::appendonly(imported, copy)
            .and_then(|_| Chore::of(Kind::MatchAppendonly, [&named.name])),
    ];
    let mut steps: Vec<NextStep> = chores
        .iter()
        .flatten()
        .map(|chore| imported.chore_step(chore))
        .collect();
    let name = Sentence::node(&named.name);
    steps.push(NextStep::new(sentence!(
        "Ask redrill again, with the address of {} too",
        name
    )));
    steps.push(ask_with(
        "--gone",
        &[&named.name],
        sentence!("{} cannot start", name),
    ));
    Some(steps)
}

/// A master that has lost only its `nodes.conf` is in no list either.
fn of_unlisted(imported: &Imported<'_>) -> Option<NextStep> {
    let lost = imported.state.lost_owners();
    let masters = imported.names(lost.filter(|master| {
        lacks_replicas(&imported.state, *master) || imported.is_displaced(*master)
    }));
    (!masters.is_empty() && imported.known.given.is_empty()).then(|| NextStep {
        when: Some(sentence!(
            "a node with keys of {} runs that is not in the table",
            some_of(&masters)
        )),
        ..NextStep::new("First give `redrill incident` its address too. It may have the best copy")
    })
}

/// Such a replica overwrites its files when it starts, also after the keys of its shard were given up.
fn save_unlisted(imported: &Imported<'_>) -> Option<NextStep> {
    let mut shards = imported.lost_shards().iter();
    let is_suspect = shards.any(|shard| {
        shard.has_no_key()
            && shard.master < imported.nodes.len()
            && lacks_replicas(&imported.state, shard.master)
    });
    is_suspect.then(|| NextStep::new(
        "Other shards have more replicas, so the cluster may have forgotten one. Copy the files of each stopped node that is not in the table to a safe place",
    ))
}

impl Inquiry {
    pub(super) fn of(imported: &Imported<'_>) -> Self {
        let mut open = Open::of(imported);
        let missing = open.missing(imported);
        let mut steps = Vec::new();
        steps.extend(missing.map(|missing| open.step_for(missing, imported)));
        steps.extend(open.by_hand.clone());
        // Before we have asked them, all nodes are silent.
        let bar = if imported.known.asked.is_some() {
            frozen::bar(imported, &open.silent)
        } else {
            frozen::Bar::default()
        };
        steps.extend(bar.lift);
        let first = if steps.is_empty() {
            // Otherwise the repair has this step.
            let seeks_master =
                Chosen::of(imported).is_some_and(|chosen| chosen.condition().is_some());
            let stop = if seeks_master {
                stop_of_wiped(imported)
            } else {
                None
            };
            stop.into_iter()
                .chain(save_unlisted(imported))
                .chain(unowned_slots::if_forgotten(imported))
                .collect()
        } else {
            open.precautions(imported, bar.set)
        };
        if missing != Some(Missing::Look) {
            open.files.clear();
        }
        Self {
            files_of: imported
                .names(open.files)
                .into_iter()
                .map(str::to_owned)
                .collect(),
            asks_nodes: missing == Some(Missing::Questions),
            first,
            steps,
            of_unlisted: of_unlisted(imported),
            lacks_evidence: missing.is_some(),
        }
    }

    /// For a `nodes.conf` alone, which does not show whether any node runs.
    pub(super) fn of_all_files(imported: &Imported<'_>) -> Self {
        let all = imported.names(0..imported.nodes.len());
        Self {
            files_of: all.into_iter().map(str::to_owned).collect(),
            steps: vec![NextStep {
                when: Some("all are stopped".into()),
                cautions: vec!["Start none yet: a master overwrites the copies of its replicas, also newer ones.".into()],
                ..look_at(&"all nodes".into())
            }],
            ..Self::default()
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
        if let Some((look, file)) = steps.first_mut().zip(file) {
            let path = command_line(&[file.display().to_string()]);
            look.commands
                .push(format!("sh {path} DATA_FOLDER >>files.txt"));
        }
        [self.first.clone(), steps].concat()
    }

    /// For those who cannot look.
    pub(super) fn shortcut(&self) -> Option<NextStep> {
        self.lacks_evidence.then(|| NextStep {
            when: Some("a node cannot start, or you cannot wait".into()),
            ..NextStep::new("Ask `redrill incident` again with --gone NODE, or with --keep NODE")
        })
    }
}
