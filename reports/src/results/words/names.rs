//! Nodes, clients and shards as the subject or object of a sentence.

use std::fmt;

use redrill_sim::checkers::slot_map::describe_slots;
use redrill_sim::log::trace::StepNumbers;
use redrill_sim::trace::{ClientNumber, NodeNumber, Trace};
use redrill_sim::words;
use serde::{Deserialize, Serialize};

use crate::results::facts::{Scope, Victims};

/// Longer lists of nodes are cut off.
const MAX_NAMES: usize = 4;

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Names {
    nodes: Vec<String>,
    clients: Vec<String>,
    pub(crate) steps: StepNumbers,
}

/// Some names, and the forms that agree with them.
pub(super) struct Who {
    text: String,
    /// The ending of a verb.
    pub(super) s: &'static str,
    pub(super) is: &'static str,
    pub(super) was: &'static str,
    pub(super) has: &'static str,
    pub(super) its: &'static str,
}

impl Who {
    pub(super) const fn new(text: String, count: usize) -> Self {
        let [s, is, was, has, its] = if count == 1 {
            ["s", "is", "was", "has", "its"]
        } else {
            ["", "are", "were", "have", "their"]
        };
        Self {
            text,
            s,
            is,
            was,
            has,
            its,
        }
    }
}

impl fmt::Display for Who {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.text)
    }
}

impl Names {
    pub(crate) fn of(trace: &Trace) -> Self {
        let header = &trace.header;
        Self {
            steps: trace.header.step_numbers.clone(),
            nodes: header.nodes.iter().map(|node| node.name.clone()).collect(),
            clients: header
                .clients
                .iter()
                .map(|client| client.name.clone())
                .collect(),
        }
    }

    pub(crate) fn node(&self, node: NodeNumber) -> &str {
        self.nodes
            .get(usize::from(node))
            .map_or("an unknown node", String::as_str)
    }

    pub(crate) fn client(&self, client: ClientNumber) -> &str {
        self.clients
            .get(usize::from(client))
            .map_or("an unknown client", String::as_str)
    }

    pub(super) fn nodes(&self, nodes: &[NodeNumber]) -> Who {
        let names: Vec<&str> = nodes.iter().map(|node| self.node(*node)).collect();
        Who::new(list(&names), names.len())
    }

    /// `client c1`, or with `Client` for the beginning of a sentence.
    pub(super) fn clients(&self, noun: &str, clients: &[ClientNumber]) -> String {
        let names: Vec<&str> = clients.iter().map(|client| self.client(*client)).collect();
        format!("{noun}{} {}", plural(names.len()), list(&names))
    }

    /// `m1, r2 and client c1`
    pub(super) fn hosts(&self, victims: &Victims) -> Who {
        let nodes = victims.nodes();
        let mut names: Vec<String> = nodes.map(|node| self.node(*node).to_owned()).collect();
        let count = names.len() + victims.clients.len();
        let clients = self.clients("client", &victims.clients);
        let text = match (names.len(), victims.clients.len()) {
            (_, 0) => list(&names),
            (0, _) => clients,
            (1, _) => format!("{} and {clients}", names.remove(0)),
            _ => format!("{}, and {clients}", list(&names)),
        };
        Who::new(text, count)
    }

    /// `masters m1 and m3, and replica r2`
    pub(super) fn roles(&self, victims: &Victims) -> String {
        let groups = [
            ("master", &victims.masters),
            ("replica", &victims.replicas),
            ("node", &victims.others),
        ];
        let mut parts: Vec<String> = groups
            .into_iter()
            .filter(|(_, nodes)| !nodes.is_empty())
            .map(|(role, nodes)| format!("{role}{} {}", plural(nodes.len()), self.nodes(nodes)))
            .collect();
        parts.extend(
            (!victims.clients.is_empty()).then(|| self.clients("client", &victims.clients)),
        );
        match parts.split_last() {
            Some((last, first @ [_, ..])) => format!("{}, and {last}", first.join(", ")),
            Some(_) | None => parts.concat(),
        }
    }

    /// As the subject of a sentence.
    pub(super) fn subject(&self, victims: &Victims) -> Who {
        let count = victims.nodes().count();
        match &victims.zone {
            Some(zone) => Who::new(format!("Zone {zone} ({})", self.roles(victims)), 1),
            None if count == self.nodes.len() && count > 1 => {
                Who::new("All nodes".to_owned(), count)
            }
            None => self.hosts(victims),
        }
    }

    /// It never begins a sentence.
    pub(super) fn scope(&self, scope: &Scope) -> String {
        match scope {
            Scope::Part(shard, slots) => format!(
                "{}'s shard (only {})",
                self.node(*shard),
                describe_slots(slots)
            ),
            Scope::Shards(shards) if shards.len() == 1 => format!("{}'s shard", self.nodes(shards)),
            Scope::Shards(shards) => format!("the shards of {}", self.nodes(shards)),
            Scope::AnyOne => "one shard".to_owned(),
            Scope::AllOthers => "all other shards".to_owned(),
            Scope::Cluster => "all shards".to_owned(),
        }
    }
}

pub(super) const fn plural(count: usize) -> &'static str {
    if count == 1 { "" } else { "s" }
}

/// `m1, m2 and m3`, or `m1, m2, m3, m4 and 6 more`.
pub(crate) fn list<T: AsRef<str>>(names: &[T]) -> String {
    let Some((shown, more @ [_, _, ..])) = names.split_at_checked(MAX_NAMES) else {
        return words::list(names);
    };
    let more = format!("{} more", more.len());
    let shown = shown.iter().map(AsRef::as_ref).chain([more.as_str()]);
    words::list(&shown.collect::<Vec<&str>>())
}
