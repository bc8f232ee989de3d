//! What shows that an event log is not as redrill wrote it. Such a log gets no verdict.

use redrill_node::SLOT_COUNT;

use crate::log::trace::{Event, Operation, Phase, Record, Trace};

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Damage {
    #[error("its records are not in the order of their times")]
    Unordered,
    #[error("an operation names a client, node or slot that does not exist")]
    ImpossibleOperation,
    #[error("operations of a client are missing or repeated")]
    MissingOperations,
}

impl Trace {
    #[must_use]
    pub fn damage(&self) -> Option<Damage> {
        if self.ordered_records().count() < self.records.len() {
            return Some(Damage::Unordered);
        }
        let mut numbers = vec![Vec::new(); self.header.clients.len()];
        let mut is_done = false;
        for record in &self.records {
            is_done |= record.event.begins(Phase::Done);
            if let Event::Operation(operation) = &record.event {
                if !self.can_have(operation) {
                    return Some(Damage::ImpossibleOperation);
                }
                numbers[usize::from(operation.client)].push(operation.number);
            }
        }
        // The audit waits for the operations of our own clients. A program can end in the middle of one.
        let mut of_clients = self.header.clients.iter().zip(numbers);
        let lacks_some = of_clients.any(|(client, numbers)| !client.is_program && has_gap(numbers));
        (is_done && lacks_some).then_some(Damage::MissingOperations)
    }

    /// Leaves out what only a damaged log has: a record that is earlier than one before it, or so late that sums with its
    /// time could overflow.
    pub fn ordered_records(&self) -> impl Iterator<Item = (usize, &Record)> {
        const LATEST_US: u64 = 1 << 60;
        let mut now_us = 0;
        self.records.iter().enumerate().filter(move |(_, record)| {
            let is_in_order = (now_us..LATEST_US).contains(&record.at_us);
            if is_in_order {
                now_us = record.at_us;
            }
            is_in_order
        })
    }

    fn can_have(&self, operation: &Operation) -> bool {
        let is_node = |node| usize::from(node) < self.header.nodes.len();
        usize::from(operation.client) < self.header.clients.len()
            && usize::from(operation.slot) < SLOT_COUNT
            && operation.node.is_none_or(is_node)
    }
}

fn has_gap(mut numbers: Vec<u32>) -> bool {
    numbers.sort_unstable();
    (0..)
        .zip(numbers)
        .any(|(expected, number)| number != expected)
}
