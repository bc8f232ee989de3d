//! What commands may assume about the nodes of a layout.

use super::Shell;
use crate::drill::Condition;
use crate::layout::Layout;

impl Layout {
    pub(crate) fn shell(&self) -> Shell<'_> {
        let mut shell = Shell::new(&self.scenario, &self.operations);
        let names = |nodes: Vec<usize>| {
            nodes
                .into_iter()
                .map(|it| self.name(it).to_owned())
                .collect()
        };
        let is_replaced = |node: usize| self.troubles[node].condition == Some(Condition::Replaced);
        shell.lack_address =
            names(self.all(|it| self.troubles[it].lacks_address || is_replaced(it)));
        shell.lack_port = names(self.all(|it| self.lacks_port(it)));
        shell.have_new_id = names(self.all(is_replaced));
        shell.reached.clone_from(&self.reached);
        shell.real_names.clone_from(&self.real_names);
        shell
    }

    /// `CLUSTER NODES` shows no port for a node with `noaddr`. The import assumes that of all others, if they have the same.
    fn lacks_port(&self, node: usize) -> bool {
        let mut neighbours = self.nodes().windows(2);
        self.troubles[node].lacks_address
            && !self.runs(node)
            && !self.is_pod(node)
            && neighbours.any(|pair| pair[0].port != pair[1].port)
    }
}
