//! What commands may assume about the nodes of a layout.

use super::Shell;
use redrill::drill::Condition;
use redrill::layout::Layout;

impl<'a> Shell<'a> {
    pub(crate) fn for_layout(layout: &'a Layout) -> Self {
        let mut shell = Shell::new(&layout.scenario, &layout.operations);
        let names = |nodes: Vec<usize>| {
            nodes
                .into_iter()
                .map(|it| layout.name(it).to_owned())
                .collect()
        };
        let is_replaced =
            |node: usize| layout.troubles[node].condition == Some(Condition::Replaced);
        shell.lack_address =
            names(layout.all(|it| layout.troubles[it].lacks_address || is_replaced(it)));
        shell.lack_port = names(layout.all(|it| lacks_port(layout, it)));
        shell.have_new_id = names(layout.all(is_replaced));
        shell.reached.clone_from(&layout.reached);
        shell.real_names.clone_from(&layout.real_names);
        shell
    }
}

/// `CLUSTER NODES` shows no port for a node with `noaddr`. The import assumes that of all others, if they have the same.
fn lacks_port(layout: &Layout, node: usize) -> bool {
    let mut neighbours = layout.nodes().windows(2);
    layout.troubles[node].lacks_address
        && !layout.runs(node)
        && !layout.is_pod(node)
        && neighbours.any(|pair| pair[0].port != pair[1].port)
}
