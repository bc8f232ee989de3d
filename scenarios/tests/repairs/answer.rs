//! Reads the answer of redrill as the person on call would.

use std::collections::BTreeMap;
use std::slice;

use redrill::internal::{Examined, Scripts};
use redrill::reports::diagnostics::{self, NextStep, Screen, Sentence, View};
use redrill_node::NodeId;
use toml::Table;

use crate::cluster::Cluster;
use crate::evidence::Collected;

#[derive(Default)]
pub(crate) struct Answer {
    /// Why redrill has not read the evidence.
    pub(crate) refusal: Option<String>,
    pub(crate) warnings: Vec<String>,
    /// The diagnosis and the repairs, as printed.
    pub(crate) problems: String,
    pub(crate) repairs: Vec<Repair>,
    /// The short result, for the story.
    pub(crate) shown: String,
    /// The nodes whose files it asks for.
    pub(crate) files_of: Vec<String>,
    asks_nodes: bool,
    pub(crate) asks_for_unlisted: bool,
    /// The nodes that its table of copies has as down.
    pub(crate) in_files: Vec<String>,
    /// By the names that the answer uses.
    ids: BTreeMap<String, NodeId>,
    placeholders: Vec<String>,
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

impl Answer {
    /// `gone` are ids for `--gone`. The operator leaves out those that redrill refuses, because their shard is up again.
    pub(crate) fn to(collected: &Collected, gone: &[String]) -> Self {
        let known = collected.known.clone().map(|mut known| {
            let is_taken = |id: &&String| known.clone().tell(&[], slice::from_ref(id)).is_ok();
            let gone: Vec<String> = gone.iter().filter(is_taken).cloned().collect();
            known.tell(&[], &gone).unwrap();
            known
        });
        let examined = match known.and_then(|known| known.examine("broken", &[])) {
            Ok(examined) => examined,
            Err(error) => {
                return Self {
                    refusal: Some(error.to_string()),
                    ..Self::default()
                };
            }
        };
        let outage = examined.outage(&Scripts::default());
        let copies = outage.iter().flat_map(|outage| &outage.copies);
        let in_files = copies.filter(|copy| copy.place == "files");
        let in_files = in_files.map(|copy| copy.node.in_drill()).collect();
        let screen = Screen::new(diagnostics::Answer::new(Vec::from_iter(outage), "", ""));
        let Examined {
            drill,
            repairs,
            diagnosis,
            inquiry,
            ..
        } = examined;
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
            repairs: repairs.iter().map(as_shown).collect(),
            problems,
            shown: screen.opening(View::default()),
            files_of: inquiry.files_of,
            asks_nodes: inquiry.asks_nodes,
            asks_for_unlisted: inquiry.of_unlisted.is_some(),
            in_files,
            ids: ids.collect(),
            placeholders: placeholders.collect(),
        }
    }

    /// Whether it calls the cluster down, and sends the operator to the network.
    pub(crate) fn blames_network(&self) -> bool {
        let mut warnings = self.warnings.iter();
        !self.problems.is_empty() && warnings.any(|warning| warning.contains("check the network"))
    }

    pub(crate) fn asks_for_look(&self) -> bool {
        self.asks_nodes || !self.files_of.is_empty()
    }

    pub(crate) fn id(&self, name: &str) -> Option<NodeId> {
        self.ids.get(name).copied()
    }

    pub(crate) fn node(&self, name: &str, cluster: &Cluster<'_>) -> Option<usize> {
        cluster.with_id(*self.ids.get(name)?)
    }

    pub(crate) fn lists(&self, node: usize, cluster: &Cluster<'_>) -> bool {
        self.ids
            .values()
            .any(|id| cluster.with_id(*id) == Some(node))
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

    /// Those without a condition, and the first one whose condition is true.
    pub(crate) fn chosen(&self, cluster: &Cluster<'_>, can_start: &[bool]) -> Vec<&Repair> {
        let mut has_chosen = false;
        let chosen = self.repairs.iter().filter(|repair| {
            let Some(condition) = &repair.when else {
                return true;
            };
            condition
                .split(", and ")
                .all(|part| self.is_true(part, cluster, can_start))
                && !std::mem::replace(&mut has_chosen, true)
        });
        chosen.collect()
    }

    fn is_true(&self, condition: &str, cluster: &Cluster<'_>, can_start: &[bool]) -> bool {
        if let Some(names) = condition.strip_suffix(" cannot all be started") {
            return !self.is_true(&format!("{names} can be started"), cluster, can_start);
        }
        let forms = [
            ("neither ", " can be started", Fate::Gone),
            ("none of ", " can be started", Fate::Gone),
            ("", " can be started", Fate::CanStart),
            ("", " cannot be started", Fate::Gone),
            ("", " came back without its nodes.conf", Fate::Gone),
            ("", " came back without their nodes.conf", Fate::Gone),
            ("", " run at other addresses, with their files", Fate::Runs),
            ("", " runs at another address, with its files", Fate::Runs),
            ("", " can be found at a new address", Fate::Runs),
        ];
        let found = forms.into_iter().find_map(|(start, end, fate)| {
            Some((condition.strip_prefix(start)?.strip_suffix(end)?, fate))
        });
        let (names, fate) = found.unwrap_or_else(|| panic!("an unknown condition: {condition}"));
        let names = names.replace(" and ", ", ").replace(" nor ", ", ");
        names
            .split(", ")
            .all(|name| self.fate(name, cluster, can_start) == fate)
    }

    fn fate(&self, name: &str, cluster: &Cluster<'_>, can_start: &[bool]) -> Fate {
        let Some(node) = self.node(name, cluster) else {
            return Fate::Gone;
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

/// The operator reads only what the short result shows.
fn as_shown(repair: &redrill::internal::Repair) -> Repair {
    let step = NextStep {
        when: repair.when.clone(),
        ..repair.advice.next_step(None)
    };
    Repair {
        when: repair.when.as_ref().map(Sentence::in_drill),
        words: step.sentence().in_drill(),
        cautions: step.cautions.len(),
        script: repair.advice.script.clone().unwrap(),
    }
}
