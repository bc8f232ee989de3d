//! The copies of the shards that are down. A repair keeps one of each shard, and that one overwrites the others.

use serde::{Deserialize, Serialize};

use super::{RealNames, Sentence};
use crate::text::grouped;
use crate::text::table::Side;

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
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
    /// How recent it is, or why that is unknown, in a few words. The table has the fields below instead.
    pub recent: String,
    pub is_kept: bool,
    pub offset: Option<u64>,
    /// The first digits of its replication id.
    pub history: Option<String>,
    /// The offset that other nodes last heard of a node that is down.
    pub heard_offset: Option<u64>,
    /// The commands in its append-only file, since the last rewrite.
    pub appended_bytes: Option<u64>,
    /// When its file has last changed, as `MM-DD HH:MM:SS` in UTC.
    pub saved: Option<String>,
    /// Such as `not seen`.
    pub remark: Option<String>,
}

/// The cells of some rows. A column that no row needs is left out.
pub(crate) struct CopyTable {
    pub(crate) columns: Vec<(&'static str, Side)>,
    pub(crate) rows: Vec<Vec<String>>,
}

const COLUMNS: [(&str, Side); 9] = [
    ("copy on", Side::Left),
    ("role", Side::Left),
    ("in", Side::Left),
    ("keys", Side::Right),
    ("offset", Side::Right),
    ("history", Side::Left),
    ("AOF bytes", Side::Right),
    ("time, UTC", Side::Left),
    ("", Side::Left),
];

impl CopyTable {
    pub(crate) fn new(copies: &[&CopyRow], names: &RealNames) -> Self {
        let cells: Vec<_> = copies
            .iter()
            .map(|copy| copy.cells(copies, names))
            .collect();
        let used =
            (0..COLUMNS.len()).filter(|column| cells.iter().any(|row| !row[*column].is_empty()));
        let used: Vec<usize> = used.collect();
        let row = |all: &[String; 9]| used.iter().map(|column| all[*column].clone()).collect();
        Self {
            columns: used.iter().map(|column| COLUMNS[*column]).collect(),
            rows: cells.iter().map(row).collect(),
        }
    }
}

impl CopyRow {
    fn cells(&self, all: &[&Self], names: &RealNames) -> [String; 9] {
        let siblings = || all.iter().filter(|other| other.shard == self.shard);
        let mut histories = siblings().filter_map(|other| other.history.as_ref());
        let has_other_history = histories.any(|other| Some(other) != self.history.as_ref());
        let heard = || Some(format!("heard {}", grouped(self.heard_offset?)));
        let verdict = self.is_kept.then_some("keep");
        let mut days = all
            .iter()
            .filter_map(|other| other.saved.as_ref()?.split_once(' '));
        let saved = self
            .saved
            .as_deref()
            .map(|saved| match saved.split_once(' ') {
                Some((day, time)) if days.all(|(other, _)| other == day) => time,
                Some(_) | None => saved,
            });
        let last: Vec<&str> = verdict.into_iter().chain(self.remark.as_deref()).collect();
        let history = if has_other_history {
            self.history.clone()
        } else {
            None
        };
        [
            self.node.shown(names),
            self.role.clone(),
            self.place.clone(),
            self.keys.map_or_else(|| "?".to_owned(), grouped),
            self.offset.map(grouped).or_else(heard).unwrap_or_default(),
            history.unwrap_or_default(),
            self.appended_bytes.map(grouped).unwrap_or_default(),
            saved.unwrap_or_default().to_owned(),
            last.join(", "),
        ]
    }
}
