//! The writes of steps, scripts and the console. The log has them as commands of an operator, and we make operations of them.

use std::collections::BTreeSet;

use redrill_node::formats::resp::split_args;
use redrill_node::{Fact, Word, key_digest, key_of_command, key_slot};

use super::LostWrite;
use crate::client::digest_of_write;
use crate::client::operator::NOT_READ;
use crate::log::trace::Access;
use crate::log::trace::{Event, Evidence, Operation, Outcome, Record, Trace};
use crate::scenario::commands::has_spare_keys;

/// An operator waits this long for a reply.
const ANSWERED_WITHIN_US: u64 = 5_000_000;

/// Each with the index of its record.
#[derive(Debug, Default)]
pub struct StepWrites {
    /// Those that were acknowledged, and have changed data.
    pub checked: Vec<(usize, Operation)>,
    /// The log lacks their reply or their execution.
    pub unchecked: Vec<(usize, Operation)>,
}

struct Typed {
    operation: Operation,
    is_answered: bool,
    /// Of an operator's writes, a real server shows only these.
    is_plain_set: bool,
}

impl StepWrites {
    #[must_use]
    pub fn of(trace: &Trace) -> Self {
        let records = trace.records.iter().enumerate();
        let all: Vec<_> = records
            .filter_map(|(index, record)| Some((index, typed(record)?)))
            .collect();
        let header = &trace.header;
        // An unseen write to a key also hides whether a real server has the earlier ones.
        let unseen = all
            .iter()
            .filter(|(_, typed)| header.servers.is_some() && !typed.is_plain_set);
        let unseen: BTreeSet<u64> = unseen.map(|(_, typed)| typed.operation.key).collect();
        let mut taken = BTreeSet::new();
        let mut writes = Self::default();
        for (
            index,
            Typed {
                mut operation,
                is_answered,
                ..
            },
        ) in all
        {
            if !is_answered
                || unseen.contains(&operation.key)
                || !header.has(Evidence::DataVersions)
            {
                writes.unchecked.push((index, operation));
            } else if let Some(execution) = executions(&trace.records[..index], operation)
                .find(|execution| taken.insert(*execution))
            {
                operation.issued_us = trace.records[execution].at_us;
                writes.checked.push((index, operation));
            }
        }
        writes
    }
}

fn typed(record: &Record) -> Option<Typed> {
    let Event::Operator {
        node,
        command,
        reply,
        failed,
        ..
    } = &record.event
    else {
        return None;
    };
    let words: Vec<Word> = split_args(command.as_bytes())?
        .iter()
        .map(|word| Word::copy_from_slice(word))
        .collect();
    let name = words.first()?.to_ascii_uppercase();
    let (key, is_write) = key_of_command(&words)?;
    if !is_write || name == b"MIGRATE" || *failed && reply != NOT_READ {
        return None;
    }
    Some(Typed {
        operation: Operation {
            client: LostWrite::OPERATOR,
            number: 0,
            issued_us: record.at_us.saturating_sub(ANSWERED_WITHIN_US),
            access: Access::Write(digest_of_write(&words)),
            key: key_digest(key),
            slot: key_slot(key),
            node: Some(*node),
            requests: 1,
            outcome: Outcome::Ok,
            refusal: None,
        },
        is_answered: !failed,
        is_plain_set: name == b"SET" && words.len() == 3 && !has_spare_keys(command),
    })
}

/// The indexes of those that may belong to an operation, the latest first.
fn executions(earlier: &[Record], operation: Operation) -> impl Iterator<Item = usize> {
    let recent = earlier
        .iter()
        .enumerate()
        .rev()
        .take_while(move |(_, record)| record.at_us >= operation.issued_us);
    recent.filter_map(move |(index, record)| {
        let Event::Node {
            node,
            fact: Fact::Wrote { write, .. },
        } = record.event
        else {
            return None;
        };
        (Some(node) == operation.node && Some(write) == operation.write()).then_some(index)
    })
}
