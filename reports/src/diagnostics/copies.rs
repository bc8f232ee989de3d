//! The copies of the shards that are down. A repair keeps one of each shard, and that one overwrites the others.

use serde::{Deserialize, Serialize};

use super::{RealNames, Sentence};

use crate::text::grouped;
use crate::text::table::Side;

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CopyRow {
    /// The master of its shard.
    pub shard: Sentence,
    pub node: Sentence,
    /// `master`, `replica`, or `alone` for a node without its `nodes.conf`.
    pub role: String,
    /// `memory` or `files`.
    pub place: String,
    /// `None` if they were not counted.
    pub keys: Option<u64>,
    /// How recent it is, or why that is unknown, in a few words.
    pub recent: String,
    pub is_kept: bool,
}

impl CopyRow {
    pub(crate) const COLUMNS: [(&str, Side); 5] = [
        ("copy on", Side::Left),
        ("role", Side::Left),
        ("in", Side::Left),
        ("keys", Side::Right),
        ("how recent", Side::Left),
    ];

    pub(crate) fn cells(&self, names: &RealNames) -> Vec<String> {
        let mark = if self.is_kept { " (keep)" } else { "" };
        vec![
            self.node.shown(names),
            self.role.clone(),
            self.place.clone(),
            self.keys.map_or_else(|| "?".to_owned(), grouped),
            format!("{}{mark}", self.recent),
        ]
    }
}
