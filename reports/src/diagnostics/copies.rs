//! The copies of the shards that are down. A repair keeps one of each shard, and that one overwrites the others.

use serde::{Deserialize, Serialize};

use super::Sentence;
use crate::text::grouped;
use crate::text::table::{Side, Table};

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

impl CopyRow {
    /// A column that no row needs is left out.
    pub(crate) fn table(copies: &[&Self]) -> Table<Sentence> {
        let cells: Vec<_> = copies.iter().map(|copy| copy.cells(copies)).collect();
        let used =
            (0..COLUMNS.len()).filter(|column| cells.iter().any(|row| !row[*column].is_empty()));
        let used: Vec<usize> = used.collect();
        let mut table = Table::new(&Vec::from_iter(used.iter().map(|column| COLUMNS[*column])));
        for row in &cells {
            table.row(used.iter().map(|column| row[*column].clone()).collect());
        }
        table
    }

    fn cells(&self, all: &[&Self]) -> Vec<Sentence> {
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
        let cells = [
            self.role.clone(),
            self.place.clone(),
            self.keys.map_or_else(|| "?".to_owned(), grouped),
            self.offset.map(grouped).or_else(heard).unwrap_or_default(),
            history.unwrap_or_default(),
            self.appended_bytes.map(grouped).unwrap_or_default(),
            saved.unwrap_or_default().to_owned(),
            last.join(", "),
        ];
        let cells = cells.into_iter().map(Sentence::from);
        [self.node.clone()].into_iter().chain(cells).collect()
    }
}
