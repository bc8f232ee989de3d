//! Follows redrill: takes the steps of its answer, looks where it asks for that, and asks again.

use std::collections::BTreeSet;
use std::fmt::Write;

use redrill_sim::scenario::CrashKind;

use crate::answer::{Answer, IF_WIPED, Repair, Step, one_line};
use crate::broken::{Broken, REACTION_MS};
use crate::case::Case;
use crate::cluster::Cluster;
use crate::evidence::{Added, Collected, Evidence, collect, of_state_file};
use crate::files::Files;
use crate::hands::Hands;
use crate::keys::{self, Keys};
use crate::shell::{Pasted, Terminal};

/// A list, the nodes, their files, the first starts after a power loss, and the repair.
const MOST_ROUNDS: usize = 6 + MOST_LOOKS_AGAIN;
const MOST_LOOKS_AGAIN: usize = 2;
const MOST_SCRIPT_ROUNDS: usize = 3;
const MOST_CAUTIONS: usize = 2;

const IF_FORGOTTEN: &str = "If a stopped master that the cluster has forgotten";

pub(crate) struct Operator<'a, 'c> {
    case: &'a Case,
    cluster: &'a mut Cluster<'c>,
    broken: &'a Broken,
    story: &'a mut String,
    hands: Hands<'a>,
    added: Added,
    /// The ids for `--gone`.
    gone: Vec<String>,
    script_rounds: usize,
    looks_again: usize,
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
    /// Whether it shows copies, and leaves the choice to the operator.
    pub(crate) is_undecided: bool,
    pub(crate) blames_network: bool,
    /// Before the outage ends.
    pub(crate) has_saved_memory: bool,
    pub(crate) has_saved_files: bool,
    pub(crate) started: BTreeSet<usize>,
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
            hands: Hands::new(case, &broken.past),
            added: Added::default(),
            gone: Vec::new(),
            script_rounds: 0,
            looks_again: 0,
            did: Deeds::default(),
        }
    }

    /// Returns the first answer. `None` if there is nothing to show to redrill.
    pub(crate) fn follow(&mut self) -> Option<Answer> {
        let first = match &self.broken.collected {
            Some(collected) => self.read(collected),
            None => self.ask_again()?,
        };
        let hidden = self.hidden_by_restarts();
        let mut is_done = self.round(&first);
        for _ in 1..MOST_ROUNDS {
            if is_done || self.script_rounds == MOST_SCRIPT_ROUNDS {
                break;
            }
            let Some(answer) = self.ask_again() else {
                break;
            };
            is_done = self.round(&answer);
        }
        if is_done && !self.did.is_undecided {
            self.check_kept(
                &hidden,
                "the start of a replica overwrites its copy without a warning",
            );
        }
        self.did.has_saved_memory = self.hands.has_saved_memory;
        self.did.has_saved_files = self.hands.has_saved_files;
        self.did.started = self.hands.started.clone();
        Some(first)
    }

    fn ask_again(&mut self) -> Option<Answer> {
        let collected = if self.cluster.members().is_empty() {
            let mut all = self.hands.files().iter();
            let (_, files) = all.find(|(_, files)| files.state_file.lines().count() > 2)?;
            of_state_file(&files.state_file, self.case, &self.added)
        } else {
            collect(self.cluster, Evidence::Live, self.case, &self.added)?
        };
        Some(self.read(&collected))
    }

    fn read(&mut self, collected: &Collected) -> Answer {
        let kept = self
            .case
            .at
            .keeps
            .and_then(|node| self.cluster.last_state(node));
        let answer = Answer::to(collected, kept.map(|last| last.id.to_string()), &self.gone);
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

    /// Returns whether the cluster is up, and the answer wants nothing more.
    fn round(&mut self, answer: &Answer) -> bool {
        self.did.is_called_down = !answer.problems.is_empty();
        self.did.is_undecided = answer.is_undecided;
        self.did.blames_network = answer.blames_network();
        if answer
            .repairs()
            .any(|repair| repair.cautions > MOST_CAUTIONS)
        {
            self.did.breach = Some("a repair has too many cautions");
        }
        for node in answer.wiped_to_stop(self.cluster) {
            self.cluster.end(node, CrashKind::Kill);
        }
        if self.gathers_evidence(answer) {
            return false;
        }
        let forgotten = answer.forgotten_masters(self.cluster, &self.case.at.can_start);
        if !self.take_steps(answer) {
            return false;
        }
        self.look(answer);
        if answer
            .step_with("Ask redrill again, with the address of")
            .is_some()
        {
            self.add_addresses(&forgotten);
        }
        let is_up = !answer.asks_again && self.cluster.comes_up(self.case.at.patience_ms);
        if answer.step_with(", and ask again").is_some() {
            return false;
        }
        // Each script ends with the request to check the result. That can show more only if a replica waits.
        is_up
            && (answer.repairs().next().is_none()
                || self.hidden_by_restarts().is_subset(&self.hands.saved))
    }

    /// Returns whether the answer needs more evidence than it had.
    fn gathers_evidence(&mut self, answer: &Answer) -> bool {
        if answer.looks_again && self.looks_again < MOST_LOOKS_AGAIN {
            for step in answer.steps.iter().filter(|step| step.holds()) {
                if let Step::ByHand(text) = step {
                    self.hands.obey(self.cluster, answer, text);
                }
            }
            // After the first time, the nodes get the time to notice a failure.
            self.cluster
                .sleep(self.looks_again as u64 * 2 * self.cluster.timeout_ms());
            self.looks_again += 1;
            return true;
        }
        let unlisted = self.unlisted_nodes(answer);
        if answer.asks_for_unlisted && !unlisted.is_empty() {
            self.add_addresses(&unlisted);
            self.look(answer);
            return true;
        }
        let can_start = &self.case.at.can_start;
        let has_moved = answer.step_with("run at new addresses").is_some()
            && answer.takes_running_for_stopped(self.cluster, can_start);
        if has_moved && self.added.addresses.is_empty() {
            self.add_addresses(&self.cluster.members());
            return true;
        }
        let forgotten = answer.forgotten_masters(self.cluster, can_start);
        if let Some(step) = answer.step_with(IF_FORGOTTEN)
            && !forgotten.is_empty()
        {
            self.hands
                .start_forgotten(self.cluster, answer, &forgotten, step);
            self.add_addresses(&forgotten);
            return true;
        }
        let mut repairs = answer.repairs();
        let is_wiped = answer
            .step_with("came back without its nodes.conf")
            .is_some()
            && !repairs.any(|repair| answer.fits(repair, self.cluster, can_start));
        if is_wiped || !answer.is_possible(self.cluster, can_start) || answer.asks_for_look() {
            self.look(answer);
            return true;
        }
        false
    }

    fn add_addresses(&mut self, nodes: &[usize]) {
        let addresses = nodes.iter().filter_map(|node| self.cluster.address(*node));
        self.added
            .addresses
            .extend(addresses.map(|address| address.to_string()));
    }

    fn unlisted_nodes(&self, answer: &Answer) -> Vec<usize> {
        let cluster = &*self.cluster;
        let running = cluster.members().into_iter();
        running
            .filter(|node| !answer.lists(*node, cluster))
            .collect()
    }

    /// Also finds out which nodes of the table cannot start as themselves.
    fn look(&mut self, answer: &Answer) {
        let names = answer.in_files.iter().chain(&answer.files_of);
        for name in names {
            let mut all = self.hands.files().iter();
            let own =
                all.find(|(node, files)| answer.is_about(name, **node, files.id, self.cluster));
            match own.map(|(_, files)| Files::line(files)) {
                Some(line) if answer.files_of.contains(name) => self.added.looks.push(line),
                None => self.gone.push(answer.word_for(name)),
                Some(_) => {}
            }
        }
    }

    /// Returns false if the operator sees that the answer is out of date.
    fn take_steps(&mut self, answer: &Answer) -> bool {
        let has_scripts = answer.repairs().next().is_some();
        // Our count takes time, in which a replica could copy a node at the address of its master.
        let mut steps = answer.steps.iter().peekable();
        if let Some(Step::ByHand(text)) = steps.next_if(|step| step.stops_stranger()) {
            self.hands.obey(self.cluster, answer, text);
        }
        let needed = if has_scripts {
            self.at_stake()
        } else {
            Keys::new()
        };
        let mut has_acted = answer.step_with("Start ").is_some();
        for step in steps {
            match step {
                Step::ByHand(text) if answer.holds_running_node(text, self.cluster) => {
                    return false;
                }
                // `round` has done that, if its condition is true.
                Step::ByHand(text) if text.contains(IF_WIPED) => {}
                Step::ByHand(text) => self.hands.obey(self.cluster, answer, text),
                Step::Script(repair)
                    if !answer.fits(repair, self.cluster, &self.case.at.can_start) => {}
                Step::Script(repair) => {
                    self.did.scripts += 1;
                    let pasted = self.paste(answer, repair, &needed);
                    has_acted |= !pasted.has_stopped || !pasted.changes.is_empty();
                    self.did.has_stopped = pasted.has_stopped;
                    if self.did.has_stopped {
                        let looked_ms = self.broken.past.looked_ms;
                        if self.cluster.has_lost_or_gained_node_since(looked_ms) {
                            self.did.is_overtaken = true;
                            return true;
                        }
                        break;
                    }
                }
            }
        }
        self.script_rounds += usize::from(has_scripts);
        if has_acted {
            self.check_kept(&needed, "a script overwrites a copy without a confirmation");
        }
        true
    }

    /// Once the cluster is up, the start of a node overwrites its files.
    fn check_kept(&mut self, needed: &Keys, breach: &'static str) {
        if needed.is_empty() {
            return;
        }
        let mut safe = self.hands.saved.clone();
        if self.cluster.comes_up(self.case.at.patience_ms) && !self.did.has_stopped {
            safe.extend(keys::copies(self.cluster).anywhere);
        } else {
            safe.extend(self.hands.copies(self.cluster));
        }
        if !needed.is_subset(&safe) {
            safe.extend(self.lost_at_once());
        }
        let lost: Vec<&String> = needed.difference(&safe).collect();
        if !lost.is_empty() {
            let _ = writeln!(self.story, "lost without a confirmation: {lost:?}");
            self.did.breach = Some(breach);
        }
    }

    /// The keys whose last copy the cluster overwrites by itself, before a person could act.
    fn lost_at_once(&self) -> Keys {
        let [before, after] = [0, REACTION_MS].map(|ms| {
            self.broken.past.repeat(self.case, |cluster| {
                cluster.sleep(ms);
                self.hands.copies(cluster)
            })
        });
        &before - &after
    }

    /// The writes that have a copy. Those whose slot has been served without them are stale.
    fn at_stake(&mut self) -> Keys {
        let served = keys::copies(self.cluster).with_owner;
        let mut all = self.hands.copies(self.cluster);
        all.retain(|key| {
            let has_owner = keys::owner(self.cluster, keys::slot(key)).is_some();
            self.broken.past.writes.counts(key) && (!has_owner || served.contains(key))
        });
        all
    }

    /// The writes of its own slots that a master has lost at a restart, and that a stopped replica still has.
    fn hidden_by_restarts(&mut self) -> Keys {
        let mut hidden = Keys::new();
        for (master, replica) in self.cluster.restarted_beside_stopped() {
            let Some(served) = keys::on(self.cluster, master) else {
                continue;
            };
            let mut own = self.hands.copy(self.cluster, replica);
            own.retain(|key| {
                let is_of_master = keys::owner(self.cluster, keys::slot(key)) == Some(master);
                is_of_master && self.broken.past.writes.counts(key) && !served.contains(key)
            });
            hidden.extend(own);
        }
        hidden
    }

    /// If the script asks whether a shard is empty, the operator knows the truth.
    fn is_really_empty(&mut self, stopped: &Pasted, needed: &Keys) -> bool {
        if one_line(&stopped.output).contains("It is empty.") {
            return needed.is_subset(&keys::copies(self.cluster).anywhere);
        }
        !needed
            .iter()
            .any(|key| stopped.counted.contains(&keys::slot(key)))
    }

    /// `start` is a line before the script.
    fn run(&mut self, answer: &Answer, repair: &Repair, start: &str) -> Pasted {
        Terminal::new(
            self.cluster,
            &mut self.hands,
            answer,
            self.case.at.is_memory_full,
        )
        .paste(&format!("{start}\n{}", repair.script))
    }

    fn paste(&mut self, answer: &Answer, repair: &Repair, needed: &Keys) -> Pasted {
        let checked = self.run(answer, repair, "set -- --check");
        let mut pasted = self.run(answer, repair, "");
        let is_only_check = checked.has_stopped && !pasted.has_stopped && !pasted.has_waited_first;
        if pasted.has_stopped
            && pasted.output.contains("ACCEPT_EMPTY")
            && self.is_really_empty(&pasted, needed)
        {
            let earlier = pasted.changes;
            pasted = self.run(answer, repair, "ACCEPT_EMPTY=yes");
            pasted.changes.extend(earlier);
        }
        if !checked.changes.is_empty() {
            self.did.breach = Some("--check changes the cluster");
        }
        // The script waits for a condition, and the check does not.
        if is_only_check {
            *self.story += &checked.output;
            self.did.breach = Some("only --check stops");
        }
        let _ = writeln!(self.story, "---- {}\n{}", repair.words, pasted.output);
        pasted
    }
}
