//! What the lines of a step need: its words, its variables, and the work that `redis-cli` cannot do.

use indexmap::IndexSet;

use redrill_reports::diagnostics::{Sentence, sentence};

use super::{CONFIG_COMMAND, PASSWORD, POD_CLI, Shell, UnknownNode, quoted, required, variable};
use crate::advice::script::kubectl;
use redrill::advice::change::act::Work;
use redrill::advice::change::step::{Action, Step, Word};
use redrill::drill::operations::ConfigCommand;

/// What only the reader knows.
#[derive(PartialEq, Eq, Hash)]
pub(crate) struct Variable {
    pub(crate) name: String,
    pub(crate) meaning: Sentence,
}

/// Work of a person or of `kubectl`, in this order. A command can have several lines.
#[derive(Default)]
pub(crate) struct OtherWork {
    pub(crate) sentence: Option<Sentence>,
    /// A command that changes the StatefulSet, which Helm or an operator may own.
    pub(crate) edit: Option<String>,
    pub(crate) commands: Vec<String>,
}

impl Variable {
    pub(crate) fn config_command() -> Self {
        Self {
            name: CONFIG_COMMAND.to_owned(),
            meaning: "the name that rename-command gives to CONFIG".into(),
        }
    }
}

impl Shell<'_> {
    pub(crate) fn config(&self) -> String {
        match self.operations.config_command {
            ConfigCommand::Renamed => required(CONFIG_COMMAND),
            ConfigCommand::Available | ConfigCommand::Disabled => "CONFIG".to_owned(),
        }
    }

    pub(crate) fn word(&self, word: &Word) -> Result<String, UnknownNode> {
        Ok(match word {
            Word::Text(text) => quoted(text),
            Word::Config => self.config(),
            Word::Id(name) => self.id_word(self.index(name)?),
            Word::OldId { name, .. } => match self.scenario.cluster.nodes[self.index(name)?].id {
                Some(id) => id.to_string(),
                None => required(&variable("OLD_ID", name)),
            },
            Word::Address(name) => {
                let node = self.index(name)?;
                format!("{} {}", self.ip(node), self.ports(node))
            }
            Word::Password(_) => required(PASSWORD),
        })
    }

    pub(super) fn id_word(&self, node: usize) -> String {
        let ask = || format!("\"$({} CLUSTER MYID)\"", self.cli(node));
        self.id(node).map_or_else(ask, |id| id.to_string())
    }

    /// Without the bus port, `CLUSTER MEET` takes the port plus 10,000, and answers OK even if that is wrong.
    pub(super) fn ports(&self, node: usize) -> String {
        match self.bus_port(node) {
            Some(bus_port) => format!("{} {bus_port}", self.port(node)),
            None => self.port(node),
        }
    }

    /// `None` if it is the usual one.
    pub(crate) fn bus_port(&self, node: usize) -> Option<u16> {
        self.operations
            .bus_ports
            .get(&self.scenario.cluster.nodes[node].name)
            .copied()
    }

    /// The definitions of the functions that reach pods. They pass their input on.
    pub(crate) fn pod_functions(&self) -> IndexSet<String> {
        let sets = self.scenario.deployment.stateful_sets();
        sets.map(|set| kubectl::piped_function(&self.function(POD_CLI, set), set))
            .collect()
    }

    /// Empty if we know how to reach the node.
    pub(crate) fn address_variables(&self, name: &str) -> Result<Vec<Variable>, UnknownNode> {
        let is_known = self.pod(self.index(name)?).is_some() || self.new_ip(name).is_some();
        let lacks_ip = !is_known && self.lack_address.contains(name);
        let ip = lacks_ip.then(|| Variable {
            name: variable("IP", name),
            meaning: sentence!("the IP address of {}", Sentence::node(name)),
        });
        let port = self.lack_port.contains(name).then(|| Variable {
            name: variable("PORT", name),
            meaning: sentence!("the port of {}", Sentence::node(name)),
        });
        Ok(ip.into_iter().chain(port).collect())
    }

    pub(crate) fn variables(&self, steps: &[Step]) -> Result<IndexSet<Variable>, UnknownNode> {
        let mut needed = IndexSet::new();
        let words: Vec<Word> = steps.iter().flat_map(Step::words).collect();
        for name in steps.iter().flat_map(Step::nodes) {
            if !self.reached.contains_key(&name) || words.contains(&Word::Address(name.clone())) {
                needed.extend(self.address_variables(&name)?);
            }
        }
        for word in words {
            needed.extend(match word {
                Word::Config => (self.operations.config_command == ConfigCommand::Renamed)
                    .then(Variable::config_command),
                Word::OldId { name, .. } => {
                    let id = self.scenario.cluster.nodes[self.index(&name)?].id;
                    id.is_none().then(|| Variable {
                        name: variable("OLD_ID", &name),
                        meaning: sentence!(
                            "the old id of {}, as the other nodes list it",
                            Sentence::node(name)
                        ),
                    })
                }
                Word::Password(_) => Some(Variable {
                    name: PASSWORD.to_owned(),
                    meaning: "the password of the masters".into(),
                }),
                Word::Text(_) | Word::Id(_) | Word::Address(_) => None,
            });
        }
        Ok(needed)
    }

    pub(crate) fn work(&self, step: &Step) -> Result<OtherWork, UnknownNode> {
        let name = &step.node;
        let node = self.index(name)?;
        Ok(match (&step.action, self.pod(node)) {
            (Action::Pod(act), _) => {
                OtherWork::for_pod(act, self.scenario, node, step.limit_s(self.scenario))
            }
            (Action::ByHand(Work::Add { zone }), Some((set, pod))) => {
                let earlier = set.nodes.iter().take_while(|other| **other != node).count();
                OtherWork {
                    sentence: Some(sentence!(
                        "{} is the pod {pod}. Make sure that it gets a host without another one, in zone {zone}.",
                        Sentence::node(name)
                    )),
                    edit: Some(kubectl::scale(set, earlier + 1)),
                    commands: Vec::new(),
                }
            }
            (Action::ByHand(work), _) => OtherWork {
                sentence: work.sentence(name, self.scenario.cluster.nodes[node].port),
                ..OtherWork::default()
            },
            (
                Action::None
                | Action::Send(_)
                | Action::Try(_)
                | Action::Sleep { .. }
                | Action::CompareKeys { .. }
                | Action::Import { .. },
                _,
            ) => OtherWork::default(),
        })
    }
}
