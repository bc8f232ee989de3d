//! Reads the answer of redrill as the person on call would.

use std::collections::BTreeMap;
use std::slice;

use redrill_node::NodeId;
use redrill_operate::{Diagnosis, Examined, Scripts};
use redrill_reports::diagnostics::{self, CopyRow, Diagnostic};
use redrill_reports::document::{Screen, View};
use toml::Table;

use crate::cluster::Cluster;
use crate::evidence::Collected;

pub(crate) const IF_WIPED: &str = " came back empty: Stop";

#[derive(Default)]
pub(crate) struct Answer {
    /// Why redrill has not read the evidence.
    pub(crate) refusal: Option<String>,
    pub(crate) warnings: Vec<String>,
    /// The diagnosis and the repairs, as printed.
    pub(crate) problems: String,
    pub(crate) steps: Vec<Step>,
    /// The short result, for the story.
    pub(crate) shown: String,
    /// The nodes whose files it asks for.
    pub(crate) files_of: Vec<String>,
    asks_nodes: bool,
    /// It has no repair, and its next step is to let redrill ask the nodes.
    pub(crate) looks_again: bool,
    pub(crate) asks_for_unlisted: bool,
    /// Whether its last step is to come back.
    pub(crate) asks_again: bool,
    /// Whether its table has a shard in which no copy is marked, although there is one.
    pub(crate) is_undecided: bool,
    /// The nodes that its table of copies has as down, and those of them that it keeps.
    pub(crate) in_files: Vec<String>,
    to_start: Vec<String>,
    /// By the names that the answer uses.
    ids: BTreeMap<String, NodeId>,
    placeholders: Vec<String>,
}

pub(crate) enum Step {
    ByHand(String),
    Script(Repair),
}

impl Step {
    pub(crate) fn holds(&self) -> bool {
        matches!(self, Self::ByHand(text) if text.starts_with("Keep ") || text.starts_with("Kill "))
    }

    pub(crate) fn stops_stranger(&self) -> bool {
        matches!(self, Self::ByHand(text) if text.starts_with("Stop the node at the old address"))
    }
}

pub(crate) struct Repair {
    when: Option<String>,
    /// Its condition and title.
    pub(crate) words: String,
    pub(crate) cautions: usize,
    pub(crate) script: String,
}

pub(crate) fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The operator reads only what the short result shows.
fn steps(shown: &[Diagnostic], scripts: &[String]) -> Vec<Step> {
    let all = shown.iter().flat_map(|diagnostic| &diagnostic.next_steps);
    let each = all.map(|step| {
        let script = step.commands.iter().find_map(|line| {
            let (number, _) = line.strip_prefix("sh ")?.split_once(".sh --check")?;
            scripts.get(number.parse::<usize>().ok()?)
        });
        let words = step.sentence().in_drill();
        let Some(script) = script else {
            return Step::ByHand(words);
        };
        Step::Script(Repair {
            when: step.when.as_ref().map(|when| when.in_drill()),
            words,
            cautions: step.cautions.len(),
            script: script.clone(),
        })
    });
    each.collect()
}

/// If the cluster is up, the operator takes no step but these.
fn saves_of_troubles(diagnosis: &Diagnosis) -> impl Iterator<Item = Step> {
    let mut all = steps(&diagnosis.troubles, &[]);
    all.retain(|step| matches!(step, Step::ByHand(text) if text.starts_with("Copy the files")));
    all.into_iter()
}

fn is_undecided(copies: &[&CopyRow]) -> bool {
    copies
        .chunk_by(|one, next| one.shard == next.shard)
        .any(|shard| {
            let is_there = |copy: &&CopyRow| !copy.recent.starts_with("gone");
            shard.iter().any(is_there) && shard.iter().all(|copy| !copy.is_kept)
        })
}

/// The operator reads what was not checked only if the answer has no problem.
fn sends_to_nodes(diagnosis: &Diagnosis) -> bool {
    let problems = if diagnosis.troubles.is_empty() {
        diagnosis.checked.gap.as_slice()
    } else {
        &diagnosis.troubles
    };
    let steps = problems
        .iter()
        .chain(&diagnosis.warnings)
        .flat_map(|found| &found.next_steps);
    steps
        .flat_map(|step| &step.commands)
        .any(|line| line.starts_with("redrill incident"))
}

impl Answer {
    /// `keep` and `gone` are for these options. The operator leaves out the nodes that redrill refuses, because their
    /// shard is up again.
    pub(crate) fn to(collected: &Collected, keep: Option<String>, gone: &[String]) -> Self {
        let known = collected.known.clone().map(|mut known| {
            let is_taken = |id: &&String| known.clone().tell(&[], slice::from_ref(id)).is_ok();
            let gone: Vec<String> = gone.iter().filter(is_taken).cloned().collect();
            let keep = keep.filter(|id| known.clone().tell(slice::from_ref(id), &[]).is_ok());
            known.tell(keep.as_slice(), &gone).unwrap();
            known
        });
        match known.and_then(|known| known.examine("broken", &[])) {
            Ok(examined) => Self::of(examined),
            Err(error) => Self {
                refusal: Some(error.to_string()),
                ..Self::default()
            },
        }
    }

    fn of(examined: Examined) -> Self {
        let scripts = examined.repair_scripts();
        let paths = (0..scripts.len()).map(|index| format!("{index}.sh").into());
        let shown = Vec::from_iter(examined.way(&Scripts {
            repairs: paths.collect(),
            ..Scripts::default()
        }));
        let copies: Vec<&CopyRow> = shown.iter().flat_map(|found| &found.copies).collect();
        let in_files = copies.iter().filter(|copy| copy.place == "files");
        let to_start = in_files.clone().filter(|copy| copy.is_kept);
        let mut steps = steps(&shown, &scripts);
        if shown.is_empty() {
            steps.extend(saves_of_troubles(&examined.diagnosis));
        }
        let screen = Screen::new(diagnostics::Answer::new(shown.clone(), "", ""));
        let Examined {
            drill,
            diagnosis,
            inquiry,
            ..
        } = examined;
        let looks_again = shown.is_empty() && sends_to_nodes(&diagnosis)
            || matches!(steps.iter().find(|step| !step.holds()), Some(Step::ByHand(text)) if text == "Let redrill ask all nodes.");
        let keys: Table = drill.text.parse().unwrap();
        let nodes = keys["cluster"]["node"].as_array().unwrap().iter();
        let placeholders = nodes.clone().filter(|node| node.get("id").is_none());
        let placeholders = placeholders.map(|node| node["name"].as_str().unwrap().to_owned());
        let ids = nodes.filter_map(|node| {
            let id = NodeId::from_hex(node.get("id")?.as_str()?.as_bytes());
            Some((node["name"].as_str()?.to_owned(), id.ok()?))
        });
        // Scripts have the real names, except in their variables.
        let ids = ids
            .flat_map(|(name, id)| [(diagnosis.real_names.of(&name).to_owned(), id), (name, id)]);
        let problems = drill.problems.join("\n");
        Self {
            refusal: None,
            warnings: drill.warnings,
            asks_again: matches!(steps.last(), Some(Step::ByHand(text)) if text.contains("sk redrill again")),
            steps,
            is_undecided: is_undecided(&copies),
            problems,
            shown: screen.opening(View::default()),
            files_of: inquiry.files_of,
            asks_nodes: inquiry.asks_nodes,
            looks_again,
            asks_for_unlisted: inquiry.of_unlisted.is_some(),
            in_files: in_files.map(|copy| copy.node.in_drill()).collect(),
            to_start: to_start.map(|copy| copy.node.in_drill()).collect(),
            ids: ids.collect(),
            placeholders: placeholders.collect(),
        }
    }

    /// Whether it calls the cluster down, and sends the operator to the network.
    pub(crate) fn blames_network(&self) -> bool {
        let mut warnings = self.warnings.iter();
        !self.problems.is_empty() && warnings.any(|warning| warning.contains("check the network"))
    }

    /// The step by hand that has these words.
    pub(crate) fn step_with(&self, words: &str) -> Option<&str> {
        self.steps.iter().find_map(|step| match step {
            Step::ByHand(text) if text.contains(words) => Some(text.as_str()),
            Step::ByHand(_) | Step::Script(_) => None,
        })
    }

    /// Whether a node runs that its table has as stopped.
    pub(crate) fn takes_running_for_stopped(
        &self,
        cluster: &Cluster<'_>,
        can_start: &[bool],
    ) -> bool {
        let mut names = self.in_files.iter();
        names.any(|name| self.fate(name, cluster, can_start) == Fate::Runs)
    }

    /// Whether this step says to keep a node stopped that has started meanwhile.
    pub(crate) fn holds_running_node(&self, step: &str, cluster: &Cluster<'_>) -> bool {
        let names = step
            .strip_prefix("Keep ")
            .and_then(|rest| rest.split_once(" stopped"));
        let mut nodes = names
            .into_iter()
            .flat_map(|(names, _)| self.named_in(names, cluster));
        nodes.any(|node| cluster.address(node).is_some())
    }

    /// The nodes that it wants stopped if they are wiped, and that are.
    pub(crate) fn wiped_to_stop(&self, cluster: &Cluster<'_>) -> Vec<usize> {
        let step = self.step_with(IF_WIPED).unwrap_or_default();
        let mut nodes = self.named_in(step, cluster);
        nodes.sort_unstable();
        nodes.dedup();
        nodes.retain(|node| {
            cluster
                .state_of(*node)
                .is_some_and(|state| state.knows == 1)
        });
        nodes
    }

    pub(crate) fn asks_for_look(&self) -> bool {
        self.asks_nodes || !self.files_of.is_empty()
    }

    pub(crate) fn repairs(&self) -> impl Iterator<Item = &Repair> {
        self.steps.iter().filter_map(|step| match step {
            Step::Script(repair) => Some(repair),
            Step::ByHand(_) => None,
        })
    }

    /// How `--gone` takes a node.
    pub(crate) fn word_for(&self, name: &str) -> String {
        self.ids
            .get(name)
            .map_or(name.to_owned(), NodeId::to_string)
    }

    /// Whether the files of a node, which have this id, are those that the answer means. A master that no list has is
    /// named without an id.
    pub(crate) fn is_about(
        &self,
        name: &str,
        node: usize,
        id: NodeId,
        cluster: &Cluster<'_>,
    ) -> bool {
        let was_master = || {
            cluster
                .last_state(node)
                .is_some_and(|last| last.id == id && !last.slots.is_empty())
        };
        match self.ids.get(name) {
            Some(listed) => *listed == id,
            None => !self.lists(node, cluster) && was_master(),
        }
    }

    pub(crate) fn node(&self, name: &str, cluster: &Cluster<'_>) -> Option<usize> {
        cluster.with_id(*self.ids.get(name)?)
    }

    pub(crate) fn lists(&self, node: usize, cluster: &Cluster<'_>) -> bool {
        self.ids
            .values()
            .any(|id| cluster.with_id(*id) == Some(node))
    }

    /// Those that are stopped and can start.
    pub(crate) fn forgotten_masters(
        &self,
        cluster: &Cluster<'_>,
        can_start: &[bool],
    ) -> Vec<usize> {
        let is_meant = |node: &usize| {
            let had_slots = cluster
                .last_state(*node)
                .is_some_and(|last| !last.slots.is_empty());
            had_slots
                && can_start[*node]
                && cluster.address(*node).is_none()
                && !self.lists(*node, cluster)
        };
        cluster.nodes().filter(is_meant).collect()
    }

    /// The nodes whose names are words of this sentence.
    pub(crate) fn named_in(&self, sentence: &str, cluster: &Cluster<'_>) -> Vec<usize> {
        let words = sentence
            .split(' ')
            .map(|word| word.trim_end_matches([',', '.']));
        // A master that no list has is named without an id.
        let has_placeholder = words
            .clone()
            .any(|word| self.placeholders.iter().any(|name| name == word));
        let unlisted = cluster
            .nodes()
            .filter(|node| has_placeholder && !self.lists(*node, cluster));
        words
            .filter_map(|word| self.node(word, cluster).or_else(|| cluster.at(word)))
            .chain(unlisted)
            .collect()
    }

    /// Whether the nodes whose files it keeps can start, or run elsewhere.
    pub(crate) fn is_possible(&self, cluster: &Cluster<'_>, can_start: &[bool]) -> bool {
        let mut names = self.to_start.iter();
        names.all(|name| self.fate(name, cluster, can_start) != Fate::Gone)
    }

    /// Whether its condition is true.
    pub(crate) fn fits(&self, repair: &Repair, cluster: &Cluster<'_>, can_start: &[bool]) -> bool {
        let mut parts = repair.when.iter().flat_map(|when| when.split(", and "));
        parts.all(|part| self.is_true(part, cluster, can_start))
    }

    fn is_true(&self, condition: &str, cluster: &Cluster<'_>, can_start: &[bool]) -> bool {
        if let Some(names) = condition.strip_suffix(" cannot all be started") {
            return !self.is_true(&format!("{names} can be started"), cluster, can_start);
        }
        let forms = [
            (" can be started", Fate::CanStart),
            (" cannot be started", Fate::Gone),
            (" run at other addresses, with their files", Fate::Runs),
            (" runs at another address, with its files", Fate::Runs),
            (" can be found at a new address", Fate::Runs),
        ];
        let found = forms
            .into_iter()
            .find_map(|(end, fate)| Some((condition.strip_suffix(end)?, fate)));
        let (names, fate) = found.unwrap_or_else(|| panic!("an unknown condition: {condition}"));
        let names = names.replace(" and ", ", ");
        names
            .split(", ")
            .all(|name| self.fate(name, cluster, can_start) == fate)
    }

    fn fate(&self, name: &str, cluster: &Cluster<'_>, can_start: &[bool]) -> Fate {
        let Some(node) = self.node(name, cluster) else {
            let mut unlisted = self.named_in(name, cluster).into_iter();
            let is_there = unlisted.any(|node| can_start[node] || cluster.address(node).is_some());
            return if is_there { Fate::CanStart } else { Fate::Gone };
        };
        let last_id = cluster.last_state(node).map(|state| state.id);
        match cluster.state_of(node) {
            Some(state) if state.id == self.ids[name] => Fate::Runs,
            None if can_start[node] && last_id == Some(self.ids[name]) => Fate::CanStart,
            _ => Fate::Gone,
        }
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Fate {
    Runs,
    CanStart,
    /// It cannot be started, or its process has another id now.
    Gone,
}
