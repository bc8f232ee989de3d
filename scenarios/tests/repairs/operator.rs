//! Follows redrill: runs the scripts whose conditions are true, looks where it asks for that, and asks again.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::fmt::Write;

use crate::answer::{Answer, Repair};
use crate::broken::Broken;
use crate::case::Case;
use crate::cluster::Cluster;
use crate::evidence::{Added, Collected, Evidence, collect};
use crate::files::{self, Files};
use crate::keys::{self, Keys};
use crate::shell::paste;

const MOST_ROUNDS: usize = 3;
const MOST_CAUTIONS: usize = 2;

pub(crate) struct Operator<'a, 'c> {
    case: &'a Case,
    cluster: &'a mut Cluster<'c>,
    broken: &'a Broken,
    story: &'a mut String,
    files: OnceCell<BTreeMap<usize, Files>>,
    added: Added,
    /// The ids for `--gone`.
    gone: Vec<String>,
    pub(crate) did: Deeds,
}

#[derive(Default, Debug)]
pub(crate) struct Deeds {
    pub(crate) scripts: usize,
    pub(crate) has_stopped: bool,
    /// Whether a script has stopped, and the drill has crashed or started a node since the first look.
    pub(crate) is_overtaken: bool,
    /// Whether the last answer calls the cluster down.
    pub(crate) is_called_down: bool,
    pub(crate) blames_network: bool,
    /// A promise that a script or its description has broken.
    pub(crate) breach: Option<&'static str>,
}

impl<'a, 'c> Operator<'a, 'c> {
    pub(crate) fn new(
        case: &'a Case,
        cluster: &'a mut Cluster<'c>,
        broken: &'a Broken,
        story: &'a mut String,
    ) -> Self {
        Self {
            case,
            cluster,
            broken,
            story,
            files: OnceCell::new(),
            added: Added::default(),
            gone: Vec::new(),
            did: Deeds::default(),
        }
    }

    pub(crate) fn read(&mut self, collected: &Collected) -> Answer {
        let answer = Answer::to(collected, &self.gone);
        let _ = writeln!(
            self.story,
            "\n---- at {} ms, --gone {:?}\n{}\n{}{:?}\n{:#?}\n{}",
            self.cluster.now_ms(),
            self.gone,
            collected.text,
            self.added.looks.concat(),
            answer.refusal,
            answer.warnings,
            answer.shown
        );
        answer
    }

    pub(crate) fn follow(&mut self, first: &Answer) {
        let mut is_done = self.round(first);
        for _ in 1..MOST_ROUNDS {
            if is_done {
                return;
            }
            let Some(collected) = collect(self.cluster, Evidence::Live, self.case, &self.added)
            else {
                return;
            };
            let answer = self.read(&collected);
            is_done = self.round(&answer);
        }
    }

    /// Returns whether the cluster is up.
    fn round(&mut self, answer: &Answer) -> bool {
        self.did.is_called_down = !answer.problems.is_empty();
        self.did.blames_network = answer.blames_network();
        let chosen = answer.chosen(self.cluster, &self.case.can_start);
        if answer
            .repairs
            .iter()
            .any(|repair| repair.cautions > MOST_CAUTIONS)
        {
            self.did.breach = Some("a repair has too many cautions");
        }
        let unlisted = self.unlisted_replicas(answer);
        if answer.asks_for_unlisted && !unlisted.is_empty() {
            self.added.addresses = unlisted;
            self.look(answer);
            return false;
        }
        if !chosen.is_empty() {
            self.run(answer, &chosen);
        } else if answer.asks_for_look() {
            self.look(answer);
            return false;
        }
        self.look(answer);
        self.cluster.comes_up(self.case.patience_ms)
    }

    /// Their addresses.
    fn unlisted_replicas(&self, answer: &Answer) -> Vec<String> {
        let cluster = &*self.cluster;
        let unlisted = cluster.members().into_iter().filter(|node| {
            cluster.state_of(*node).unwrap().replica_of.is_some() && !answer.lists(*node, cluster)
        });
        unlisted
            .filter_map(|node| Some(cluster.address(node)?.to_string()))
            .collect()
    }

    fn files(&self) -> &BTreeMap<usize, Files> {
        self.files
            .get_or_init(|| files::read(self.case, &self.broken.past))
    }

    /// Also finds out which nodes of the table cannot start as themselves.
    fn look(&mut self, answer: &Answer) {
        let names = answer.in_files.iter().chain(&answer.files_of);
        for (name, id) in names.filter_map(|name| Some((name, answer.id(name)?))) {
            let node = answer.node(name, self.cluster);
            let files = node.and_then(|node| self.files().get(&node));
            match files.filter(|files| files.id == id).map(Files::line) {
                Some(line) if answer.files_of.contains(name) => self.added.looks.push(line),
                None if answer.in_files.contains(name) => self.gone.push(id.to_string()),
                Some(_) | None => {}
            }
        }
    }

    fn run(&mut self, answer: &Answer, chosen: &[&Repair]) {
        let mut copies = self.copies();
        let needed = self.at_stake(&copies);
        let mut is_overtaken = false;
        let mut safe = Keys::new();
        for repair in chosen {
            self.did.scripts += 1;
            let pasted = self.paste(answer, repair, &needed);
            for work in &pasted.confirmed {
                let saved = answer.named_in(&work.sentence, self.cluster);
                safe.extend(
                    saved
                        .iter()
                        .filter_map(|node| copies.remove(node))
                        .flatten(),
                );
            }
            self.did.has_stopped = pasted.has_stopped;
            if pasted.has_stopped {
                is_overtaken = self
                    .cluster
                    .has_lost_or_gained_node_since(self.broken.past.looked_ms);
                break;
            }
        }
        self.did.is_overtaken |= is_overtaken;
        // Once the cluster is up, the start of a node overwrites its files.
        if self.cluster.comes_up(self.case.patience_ms) {
            safe.extend(keys::copies(self.cluster).anywhere);
        } else {
            safe.extend(self.copies().into_values().flatten());
        }
        let lost: Vec<&String> = needed.difference(&safe).collect();
        if !lost.is_empty() && !is_overtaken {
            let _ = writeln!(self.story, "lost without a confirmation: {lost:?}");
            self.did.breach = Some("a script overwrites a copy without a confirmation");
        }
    }

    /// By node, the keys in its memory, or else in its files.
    fn copies(&mut self) -> BTreeMap<usize, Keys> {
        let each = self.cluster.nodes().filter_map(|node| {
            let has_files = self.cluster.address(node).is_some() || self.case.can_start[node];
            match keys::on(self.cluster, node) {
                Some(keys) => Some((node, keys)),
                None if has_files => Some((node, self.files().get(&node)?.keys.clone())),
                None => None,
            }
        });
        each.collect()
    }

    /// The writes that have a copy. Those whose slot has been served without them are stale.
    fn at_stake(&mut self, copies: &BTreeMap<usize, Keys>) -> Keys {
        let served = keys::copies(self.cluster).with_owner;
        let all = copies.values().flatten().filter(|key| {
            let has_owner = keys::owner(self.cluster, keys::slot(key)).is_some();
            self.broken.past.writes.counts(key) && (!has_owner || served.contains(*key))
        });
        all.cloned().collect()
    }

    /// If the script asks whether a shard is empty, the operator knows the truth.
    fn paste(&mut self, answer: &Answer, repair: &Repair, needed: &Keys) -> crate::shell::Pasted {
        let check = format!("set -- --check\n{}", repair.script);
        let checked = paste(self.cluster, answer, &check);
        if !checked.changes.is_empty() {
            self.did.breach = Some("--check changes the cluster");
        }
        let mut pasted = paste(self.cluster, answer, &repair.script);
        // The script waits for a condition, and the check does not.
        if checked.has_stopped && !pasted.has_stopped && !pasted.has_waited_first {
            *self.story += &checked.output;
            self.did.breach = Some("only --check stops");
        }
        let is_counted = |key: &String| pasted.counted.contains(&keys::slot(key));
        if pasted.has_stopped
            && pasted.output.contains("ACCEPT_EMPTY")
            && !needed.iter().any(is_counted)
        {
            let accepting = format!("ACCEPT_EMPTY=yes\n{}", repair.script);
            pasted = paste(self.cluster, answer, &accepting);
        }
        let _ = writeln!(self.story, "---- {}\n{}", repair.words, pasted.output);
        pasted
    }
}
