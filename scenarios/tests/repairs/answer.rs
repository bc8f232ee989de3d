//! Reads the answer of redrill as the person on call would.

use std::collections::BTreeMap;

use redrill::internal::Examined;
use redrill::reports::diagnostics::NextStep;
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
    /// By the names that the answer uses.
    ids: BTreeMap<String, NodeId>,
}

pub(crate) struct Repair {
    /// Its condition, title and cautions, in one line.
    pub(crate) words: String,
    pub(crate) script: String,
}

pub(crate) fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

impl Answer {
    pub(crate) fn to(collected: &Collected) -> Self {
        let known = collected.known.as_ref().map_err(Clone::clone);
        let Examined {
            drill,
            repairs,
            diagnosis,
            ..
        } = match known.and_then(|known| known.examine("broken", &[])) {
            Ok(examined) => examined,
            Err(error) => {
                return Self {
                    refusal: Some(error.to_string()),
                    ..Self::default()
                };
            }
        };
        let keys: Table = drill.text.parse().unwrap();
        let nodes = keys["cluster"]["node"].as_array().unwrap().iter();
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
            ids: ids.collect(),
        }
    }

    /// Whether it calls the cluster down, and sends the operator to the network.
    pub(crate) fn blames_network(&self) -> bool {
        let mut warnings = self.warnings.iter();
        !self.problems.is_empty() && warnings.any(|warning| warning.contains("check the network"))
    }

    /// Whether it says that its repairs are only a first step.
    pub(crate) fn asks_to_look_again(&self) -> bool {
        self.problems.contains("Afterwards, ask redrill again")
    }

    /// Whether each repair of the nodes that are down has a condition.
    pub(crate) fn has_alternatives(&self) -> bool {
        self.problems.contains("If no condition fits")
    }

    pub(crate) fn node(&self, name: &str, cluster: &Cluster<'_>) -> Option<usize> {
        cluster.with_id(*self.ids.get(name)?)
    }

    /// Those without a condition, and the first one whose condition is true.
    pub(crate) fn chosen(&self, cluster: &Cluster<'_>, can_start: &[bool]) -> Vec<&Repair> {
        let mut has_chosen = false;
        let chosen = self.repairs.iter().filter(|repair| {
            let Some(condition) = repair.condition() else {
                return true;
            };
            condition
                .split(", and ")
                .all(|part| self.is_true(part, cluster, can_start))
                && !std::mem::replace(&mut has_chosen, true)
        });
        chosen.collect()
    }

    /// A condition about a setting counts as false, because the operator has not looked.
    fn is_true(&self, condition: &str, cluster: &Cluster<'_>, can_start: &[bool]) -> bool {
        let fates = |ending: &str| -> Option<Vec<Fate>> {
            let names = condition.strip_suffix(ending)?.replace(" and ", ", ");
            let names = names.split(", ");
            Some(
                names
                    .map(|name| self.fate(name, cluster, can_start))
                    .collect(),
            )
        };
        let all_are = |ending, allowed: &[Fate]| {
            fates(ending).is_some_and(|fates| fates.iter().all(|fate| allowed.contains(fate)))
        };
        let is_lost = |ending| {
            all_are(ending, &[Fate::Gone, Fate::CanStart]) && !all_are(ending, &[Fate::CanStart])
        };
        all_are(" can be started", &[Fate::CanStart])
            || is_lost(" cannot be started")
            || is_lost(" came back without its nodes.conf")
            || is_lost(" came back without their nodes.conf")
            || all_are(" run at other addresses, with their files", &[Fate::Runs])
            || all_are(" runs at another address, with its files", &[Fate::Runs])
            || all_are(" can be found at a new address", &[Fate::Runs])
    }

    fn fate(&self, name: &str, cluster: &Cluster<'_>, can_start: &[bool]) -> Fate {
        let Some(node) = self.node(name, cluster) else {
            return Fate::Gone;
        };
        match cluster.state_of(node) {
            Some(state) if state.id == self.ids[name] => Fate::Runs,
            None if can_start[node] && cluster.last_id(node) == Some(self.ids[name]) => {
                Fate::CanStart
            }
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

impl Repair {
    /// With its condition.
    pub(crate) fn title(&self) -> &str {
        self.words.split(". ").next().unwrap()
    }

    pub(crate) fn condition(&self) -> Option<&str> {
        Some(self.words.strip_prefix("If ")?.split_once(": ")?.0)
    }
}

/// The operator reads only what the short result shows.
fn as_shown(repair: &redrill::internal::Repair) -> Repair {
    let step = NextStep {
        when: repair.when.clone(),
        ..repair.advice.next_step(None)
    };
    Repair {
        words: format!("{} {}", step.sentence(), step.cautions.join(" ")),
        script: repair.advice.script.clone().unwrap(),
    }
}
