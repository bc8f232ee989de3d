//! Follows a server that restarts without its `nodes.conf`. For the cluster it is a new node, and the old one stays down.

use std::collections::BTreeSet;

use redrill_sim::server_lines::phrases::port;
use redrill_sim::server_lines::words::{Id, Said};

use super::nodes::{Node, Nodes, Sign, Who};
use crate::incident::read::{Input, Line, Role};

/// A server came back as another node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NewId {
    pub(crate) old: Who,
    /// The line in which the new node says its id.
    pub(crate) sign: Sign,
}

/// The line in which `new` gets its id, if it is the server that was `old`. It follows `old` in the same log.
pub(super) fn line_of_new_id(old: &Node, new: &Node, input: &Input) -> Option<Line> {
    let port_of = |node: &Node| {
        let line = node
            .lines
            .iter()
            .find(|line| matches!(line.said, Said::Mode(_)))?;
        port(input.text(line).as_bytes())
    };
    let has_other_port = port_of(old)
        .zip(port_of(new))
        .is_some_and(|(old, new)| old != new);
    // People also paste the first starts of several nodes into one file.
    let has_run = old.lines.iter().any(|line| {
        line.role == Role::Replica
            || old.is_master_in(line)
            || line.said == Said::State { ok: true }
    });
    let line = new
        .lines
        .iter()
        .find(|line| matches!(line.said, Said::Is { is_new: true, .. }))?;
    let is_reset = input.text(line).starts_with("Node hard reset");
    (has_run && !has_other_port && !is_reset).then_some(*line)
}

/// The lines in which servers got a new id, for those whose logs show no cluster, and that no other log mentions.
pub(crate) fn strangers(nodes: &Nodes) -> Vec<Sign> {
    let mentioned: BTreeSet<Id> = nodes
        .signs()
        .flat_map(|sign| sign.line.said.mentions())
        .flatten()
        .collect();
    let is_alone = |line: &Line| {
        line.role != Role::Replica
            && line.said != Said::State { ok: true }
            && line.said.mentions() == [None, None]
    };
    let stranger = |(who, node): (Who, &Node)| {
        let is_new = |line: &&Line| matches!(line.said, Said::Is { is_new: true, .. });
        let line = *node.lines.iter().find(is_new)?;
        let is_known = mentioned.contains(&node.id?);
        (!is_known && node.lines.iter().all(is_alone)).then_some(Sign { who, line })
    };
    nodes.logged().filter_map(stranger).collect()
}
