//! The line that `look.sh` prints about the files of a node.
//!
//! The files are on other hosts, are large, and have users' data. So a script reads them there, and one line travels. It
//! has the id from `nodes.conf`, so the operator need not name the node. A line that is cut lacks its last word.

use redrill::advice::change::shard_data::Position;
use redrill_node::{NodeId, SLOT_COUNT, Slot};
use rustc_hash::FxHashMap;

pub(crate) const SCRIPT: &str = include_str!("look.sh");

const FIRST_WORD: &str = "redrill-files ";

/// Times are Unix seconds on the host of the files.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Look {
    pub(crate) node: NodeId,
    pub(crate) at_s: u64,
    /// The first one that it owns by its `nodes.conf`. That shows the shard of a former master.
    pub(crate) slot: Option<Slot>,
    /// The first one of its master. It may have become a replica without telling any node that still runs.
    pub(crate) master_slot: Option<Slot>,
    pub(crate) snapshot: Option<Result<Snapshot, Unreadable>>,
    pub(crate) append_only: Option<Result<AppendOnlyFile, Unreadable>>,
}

/// It is damaged, or the program that has checked it is too old.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Unreadable;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Snapshot {
    pub(crate) keys: u64,
    pub(crate) saved_s: u64,
    /// A master without a backlog saves none.
    pub(crate) position: Option<Position>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct AppendOnlyFile {
    /// `None` if it begins with commands.
    pub(crate) base: Option<Snapshot>,
    pub(crate) command_bytes: u64,
    pub(crate) changed_s: u64,
}

struct Fields<'a>(FxHashMap<&'a str, &'a str>);

impl Fields<'_> {
    fn number(&self, name: &str) -> Option<u64> {
        self.0.get(name)?.parse().ok()
    }

    fn slot(&self, name: &str) -> Option<Slot> {
        let slot = self.number(name).filter(|slot| *slot < SLOT_COUNT as u64);
        slot.map(|slot| slot as Slot)
    }

    fn has(&self, file: &str) -> bool {
        self.0.keys().any(|name| name.starts_with(file))
    }

    /// `None` if a field is missing.
    fn snapshot(&self, file: &str) -> Option<Result<Snapshot, Unreadable>> {
        if self.0.contains_key(file) {
            return Some(Err(Unreadable));
        }
        let text = |field: &str| self.0.get(format!("{file}-{field}").as_str());
        let position = text("id").zip(text("offset"));
        Some(Ok(Snapshot {
            keys: text("keys")?.parse().ok()?,
            saved_s: text("time")?.parse().ok()?,
            position: position.and_then(|(id, offset)| Position::new(id, offset)),
        }))
    }

    fn append_only(&self) -> Option<Result<AppendOnlyFile, Unreadable>> {
        let base = self.if_present("base", || self.snapshot("base"))?;
        let (command_bytes, changed_s) = (self.number("aof-bytes")?, self.number("aof-time")?);
        Some(base.transpose().map(|base| AppendOnlyFile {
            base,
            command_bytes,
            changed_s,
        }))
    }

    /// The outer `None` is a file whose fields are incomplete. That must not count as a missing file.
    fn if_present<T>(&self, file: &str, read: impl Fn() -> Option<T>) -> Option<Option<T>> {
        if self.has(file) {
            read().map(Some)
        } else {
            Some(None)
        }
    }
}

impl AppendOnlyFile {
    pub(crate) fn is_empty(&self) -> bool {
        self.command_bytes == 0 && self.base.as_ref().is_none_or(|base| base.keys == 0)
    }

    /// Its time has only seconds, so the same second counts too.
    pub(crate) const fn has_changed_since(&self, unix_ms: u64) -> bool {
        self.changed_s >= unix_ms / 1000
    }
}

impl Look {
    /// Whether the line is meant to be one, also if it is damaged.
    pub(crate) fn is_in(line: &str) -> bool {
        line.contains(FIRST_WORD)
    }

    pub(crate) fn parse(line: &str) -> Option<Self> {
        let (_, rest) = line.split_once(FIRST_WORD)?;
        let (rest, _) = rest.split_once(" end")?;
        let mut words = rest.split_whitespace();
        let node = NodeId::from_hex(words.next()?.as_bytes()).ok()?;
        let fields = words.map(|word| word.split_once('='));
        let fields = Fields(fields.collect::<Option<_>>()?);
        Some(Self {
            node,
            at_s: fields.number("at")?,
            slot: fields.slot("slot"),
            master_slot: fields.slot("master-slot"),
            snapshot: fields.if_present("snapshot", || fields.snapshot("snapshot"))?,
            append_only: fields.if_present("aof", || fields.append_only())?,
        })
    }
}
