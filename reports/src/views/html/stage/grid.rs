//! The rows and columns, without their cards.

use std::collections::BTreeSet;

use maud::{Html, html};

/// With more hosts, the columns are zones.
const MOST_HOSTS: usize = 4;

/// In a single zone, hosts are all that can tell the nodes apart.
const MOST_HOSTS_OF_ONE_ZONE: usize = 6;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place {
    pub(super) zone: String,
    pub(super) host: Option<String>,
}

#[derive(Default)]
pub(super) struct Row {
    pub(super) title: String,
    /// Several shards share it, and its cards have only a name.
    pub(super) is_folded: bool,
    /// About its placement.
    pub(super) warning: Option<String>,
}

pub(super) struct Grid {
    pub(super) rows: Vec<Row>,
    pub(super) columns: Vec<Place>,
    /// By node.
    pub(super) column_of: Vec<usize>,
}

impl Row {
    pub(super) fn of_shard(name: &str) -> Self {
        Self {
            title: format!("shard {name}"),
            ..Self::default()
        }
    }

    pub(super) fn folded(shards: usize) -> Self {
        Self {
            title: format!("{shards} more shards"),
            is_folded: true,
            warning: None,
        }
    }

    pub(super) fn of_spares() -> Self {
        Self {
            title: "other nodes".to_owned(),
            ..Self::default()
        }
    }
}

impl Grid {
    /// `nodes` has the place of each node.
    pub(super) fn new(rows: Vec<Row>, mut nodes: Vec<Place>) -> Self {
        let has_one_zone = nodes.iter().all(|node| node.zone == nodes[0].zone);
        let most = if has_one_zone {
            MOST_HOSTS_OF_ONE_ZONE
        } else {
            MOST_HOSTS
        };
        if nodes.iter().collect::<BTreeSet<_>>().len() > most {
            nodes.iter_mut().for_each(|node| node.host = None);
        }
        let mut columns = nodes.clone();
        columns.sort();
        columns.dedup();
        let column_of = nodes
            .iter()
            .map(|node| columns.partition_point(|column| column < node))
            .collect();
        Self {
            rows,
            columns,
            column_of,
        }
    }

    /// `head` gets a column, and `cell` a row and a column.
    pub(super) fn markup(
        &self,
        head: &dyn Fn(usize) -> Html,
        cell: &dyn Fn(usize, usize) -> Html,
    ) -> Html {
        html! {
            div.heads {
                div.label {}
                @for column in 0..self.columns.len() { div.cell { (head(column)) } }
            }
            @for (index, row) in self.rows.iter().enumerate() {
                div.shard.folded[row.is_folded] {
                    div.label { b { (row.title) } " " span.status {} @if let Some(warning) = &row.warning { " " span.warning { (warning) } } }
                    @for column in 0..self.columns.len() { div.cell { (cell(index, column)) } }
                }
            }
        }
    }
}
