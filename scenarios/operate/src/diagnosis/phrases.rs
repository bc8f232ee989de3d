//! What the diagnostics of several rules say alike.

use redrill_node::NodeFlags;
use redrill_reports::diagnostics::{Code, Diagnostic, NextStep, Sentence, Severity, sentence};
use redrill_reports::summary::command_line;

use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::node_line;

/// Of more nodes, the rest is counted.
pub(crate) const MOST_NAMED: usize = 8;

pub(crate) fn some_of(names: &[&str]) -> Sentence {
    first_few(names).unwrap_or_else(|| Sentence::nodes(names))
}

/// The same for a table, without "and" before the last name.
pub(crate) fn abridged(names: &[&str]) -> Sentence {
    first_few(names).unwrap_or_else(|| with_commas(names))
}

pub(crate) fn with_commas(names: &[&str]) -> Sentence {
    Sentence::join(names.iter().map(Sentence::node), ", ")
}

fn first_few(names: &[&str]) -> Option<Sentence> {
    let more = names.len().saturating_sub(MOST_NAMED);
    (more > 1).then(|| sentence!("{} and {more} more", with_commas(&names[..MOST_NAMED])))
}

pub(crate) fn ask_for_plan(remedy: &str) -> NextStep {
    NextStep::new(format!("{remedy}. `redrill rehearse` looks for a safe way"))
}

pub(crate) fn warning(code: Code, title: impl Into<Sentence>) -> Diagnostic {
    Diagnostic::new(Severity::Warning, code, title)
}

pub(crate) fn problem(code: Code, title: impl Into<Sentence>) -> Diagnostic {
    Diagnostic::new(Severity::Problem, code, title)
}

pub(crate) fn down(code: Code, title: impl Into<Sentence>) -> Diagnostic {
    Diagnostic::new(Severity::Down, code, title)
}

impl RealCluster {
    /// A step whose command lets redrill ask the running cluster.
    pub(crate) fn ask_all(&self, action: &str) -> NextStep {
        let address = command_line(&[self.address_to_ask()]);
        NextStep::new(action).command(format!("redrill incident {address}"))
    }

    /// That of a node which seems to run.
    pub(crate) fn address_to_ask(&self) -> String {
        let flags = node_line::SILENT.union(NodeFlags::HANDSHAKE);
        let mut running: Vec<_> = self
            .nodes
            .iter()
            .filter(|node| !node.flags.intersects(flags))
            .collect();
        running.sort_by_key(|node| !node.flags.contains(NodeFlags::MYSELF));
        let listed = || running.into_iter().find_map(node_line::reachable);
        self.asked
            .clone()
            .or_else(listed)
            .unwrap_or_else(|| "HOST:PORT".to_owned())
    }
}

/// The step for the case `when`. The option is for one of these nodes.
pub(crate) fn ask_with(option: &str, nodes: &[&str], when: Sentence) -> NextStep {
    let node = match nodes {
        [one] => Sentence::node(one),
        _ => "NODE".into(),
    };
    NextStep {
        when: Some(when),
        ..NextStep::new(sentence!(
            "Ask `redrill incident` again with {option} {}",
            node
        ))
    }
}
