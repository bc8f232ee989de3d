//! What a node has to do because of a record, until it is time to look whether it did.

use std::collections::VecDeque;

use crate::log::trace::{Event, NodeNumber, Record};

/// A real server may wait this long for its disk between two things that it does in one turn, without a record of it, µs.
pub(super) const TURN_US: u64 = 250_000;

/// We see a change in the table of a real server after it has saved the table. On a healthy disk, that is this late, µs.
pub(super) const SAVE_US: u64 = 50_000;

pub(super) struct Duty<T> {
    pub(super) node: NodeNumber,
    /// The index and the time of the record.
    pub(super) index: usize,
    pub(super) at_us: u64,
    pub(super) what: T,
}

/// Duties that a node must meet within `WITHIN_US`. With 0, it must do so at the same instant.
pub(super) struct Duties<T, const WITHIN_US: u64 = 0>(VecDeque<Duty<T>>);

impl<T, const WITHIN_US: u64> Default for Duties<T, WITHIN_US> {
    fn default() -> Self {
        Self(VecDeque::new())
    }
}

impl<T, const WITHIN_US: u64> Duties<T, WITHIN_US> {
    pub(super) fn add(&mut self, node: NodeNumber, (index, at_us): (usize, u64), what: T) {
        self.0.push_back(Duty {
            node,
            index,
            at_us,
            what,
        });
    }

    /// Removes the duties that a node has met.
    pub(super) fn meet(&mut self, node: NodeNumber, is_met: impl Fn(&T) -> bool) {
        self.0.retain(|it| it.node != node || !is_met(&it.what));
    }

    /// Takes the duties whose time has ended before this record. A process that ends or pauses in time is excused.
    pub(super) fn due_before(&mut self, record: &Record) -> Vec<Duty<T>> {
        let count = (self.0).partition_point(|it| it.at_us + WITHIN_US < record.at_us);
        let due = self.0.drain(..count).collect();
        if let Event::Process { node, .. } = &record.event {
            self.meet(*node, |_| true);
        }
        due
    }
}
