//! When we compare the three commands that show the slots of a server.

use redrill_node::nodes_conf::parse_cluster_nodes;
use redrill_node::{NodeFlags, NodeId, SavedNode};

use super::Host;
use crate::client::operator::show;
use crate::worlds::real::{Shared, views};

/// The table of a process at the last comparison. Each costs as much as two of our usual questions, so a moving slot does
/// not cause another one.
#[derive(Default)]
pub(super) struct Compared {
    /// For each node: its master, whether it is FAIL, and whether it has no slots.
    roles: Vec<(NodeId, Option<NodeId>, bool, bool)>,
    was_last: bool,
    has_differed: bool,
}

impl Compared {
    fn is_due(&mut self, nodes: &[SavedNode], is_last: bool) -> bool {
        if self.has_differed {
            return false;
        }
        let role = |it: &SavedNode| {
            (
                it.id,
                it.replica_of,
                it.flags.contains(NodeFlags::FAIL),
                it.slots.is_empty(),
            )
        };
        let mut roles = Vec::from_iter(nodes.iter().map(role));
        roles.sort_unstable();
        let is_due = roles != self.roles || is_last && !self.was_last;
        if !is_due || !views::are_safe(nodes) {
            return false;
        }
        (self.roles, self.was_last) = (roles, self.was_last || is_last);
        true
    }
}

impl Host {
    /// Compares them if roles have changed, and once at the end of the run.
    pub(in crate::worlds::real) fn compare_views(
        &mut self,
        is_last: bool,
        run: &mut Shared<'_>,
    ) -> Result<(), String> {
        let is_due = self.server.as_mut().is_some_and(|server| {
            let status = server.status.as_ref().filter(|_| !server.is_frozen);
            status.is_some_and(|it| server.compared.is_due(it.nodes(), is_last))
        });
        if !is_due {
            return Ok(());
        }
        let replies = self.ask(run, |questions, _, _| questions.ask(&views::COMMANDS))?;
        let replies = replies.flatten().unwrap_or_default();
        let ([shards, slots, nodes], Some(server)) = (&replies[..], &mut self.server) else {
            return Ok(());
        };
        let name = |node: u16| run.scenario.cluster.nodes[usize::from(node)].name.clone();
        let name_of = |id| {
            run.history
                .numbers
                .get(&id)
                .map_or_else(|| id.to_string(), |it| name(*it))
        };
        let nodes = parse_cluster_nodes(show(nodes).as_bytes()).unwrap_or_default();
        if let Some(difference) = views::difference(&nodes, slots, shards, &name_of) {
            server.compared.has_differed = true;
            let defect = difference.into_event(self.node, &run.history);
            run.recorder.borrow_mut().record(run.now_us, defect);
        }
        Ok(())
    }
}
