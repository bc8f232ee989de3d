//! What the command of an operator changes.

use redrill_node::formats::resp::split_args;
use redrill_node::{SlotRange, Word, key_slot, keys_of_command};

use super::command_table::flags;
use super::commands::has_spare_keys;

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Effect {
    /// It gives slots to a node, or takes them away.
    Assigns(Slots),
    /// It writes or deletes keys that clients may use.
    Writes(Slots),
    Resets,
    /// It changes settings. Their names are among these words, which are in lower case.
    Configures(Vec<String>),
    /// The node gets another master, or must forget a node.
    Redirects,
    Pauses {
        /// `u64::MAX` if the command does not say.
        length_us: u64,
        only_writes: bool,
    },
    /// It begins an atomic slot migration at the target, which will pause the owner of the slots at that time.
    Migrates,
    /// None of these, or we do not know the command.
    Other,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Slots {
    Named(Vec<SlotRange>),
    /// Any that the node has.
    OfNode,
}

impl Effect {
    /// Takes a command as the event log has it.
    #[must_use]
    pub fn of(line: &str) -> Self {
        if has_spare_keys(line) {
            return Self::Other;
        }
        Self::of_any_keys(line)
    }

    /// Also if its keys belong to no client.
    pub(super) fn of_any_keys(line: &str) -> Self {
        let upper_case = line.to_ascii_uppercase();
        let words = upper_case.split_whitespace();
        let words: Vec<&str> = words.map(|word| word.trim_matches(['"', '\''])).collect();
        match &words[..] {
            ["CLUSTER", "ADDSLOTS" | "DELSLOTS", slots @ ..] => Self::Assigns(ranges(slots, 1)),
            ["CLUSTER", "ADDSLOTSRANGE" | "DELSLOTSRANGE", ends @ ..] => {
                Self::Assigns(ranges(ends, 2))
            }
            ["CLUSTER", "SETSLOT", slot, ..] => Self::Assigns(ranges(&[slot], 1)),
            ["CLUSTER", "FLUSHSLOTS", ..] => Self::Assigns(Slots::OfNode),
            ["CLUSTER", "RESET", ..] => Self::Resets,
            ["CLUSTER", "REPLICATE" | "FORGET", ..] => Self::Redirects,
            ["CLUSTER", "MIGRATION", "IMPORT", ..] => Self::Migrates,
            ["CLIENT", "PAUSE", ms, mode @ ..] => Self::Pauses {
                length_us: ms
                    .parse()
                    .map_or(u64::MAX, |ms: u64| ms.saturating_mul(1000)),
                only_writes: mode == ["WRITE"],
            },
            ["SHUTDOWN", ..] | ["CLUSTER", "MIGRATESLOTS", ..] => Self::Pauses {
                length_us: u64::MAX,
                only_writes: false,
            },
            ["CONFIG", "SET", rest @ ..] | ["EDIT", "REDIS.CONF:", rest @ ..] => {
                Self::Configures(rest.iter().map(|word| word.to_ascii_lowercase()).collect())
            }
            // A script need not declare its keys, and a placeholder shifts those of `MIGRATE`.
            ["EVAL" | "EVALSHA" | "FCALL" | "MIGRATE", ..] => Self::Writes(Slots::OfNode),
            [name, ..] if flags(name).is_some_and(|flags| flags.writes) => {
                Self::Writes(slots_of_keys(line).map_or(Slots::OfNode, Slots::Named))
            }
            _ => Self::Other,
        }
    }
}

fn ranges(numbers: &[&str], numbers_per_range: usize) -> Slots {
    let ranges = numbers.chunks(numbers_per_range).map(|ends| {
        Some(SlotRange {
            first: ends.first()?.parse().ok()?,
            last: ends.last()?.parse().ok()?,
        })
    });
    ranges
        .collect::<Option<_>>()
        .map_or(Slots::OfNode, Slots::Named)
}

/// `None` if the command names no key.
fn slots_of_keys(line: &str) -> Option<Vec<SlotRange>> {
    let words = split_args(line.as_bytes())?;
    let words: Vec<Word> = words
        .iter()
        .map(|word| Word::copy_from_slice(word))
        .collect();
    let keys = keys_of_command(&words).filter(|keys| !keys.is_empty())?;
    let slots = keys.into_iter().map(|key| key_slot(key));
    Some(
        slots
            .map(|slot| SlotRange {
                first: slot,
                last: slot,
            })
            .collect(),
    )
}
