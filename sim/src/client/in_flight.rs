//! The operations that a pipelined client has in flight.

use std::collections::VecDeque;

use super::pipeline::Task;

/// Operations by number. The numbers in flight are close together, so an array from the oldest to
/// the newest is faster than a map. Finished operations leave a gap.
#[derive(Debug, Default)]
pub(super) struct TasksInFlight {
    indexes: VecDeque<Option<Task>>,
    /// The number of the first element.
    first: u32,
    len: usize,
}

impl TasksInFlight {
    pub(super) const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Adds an operation. Its number must be higher than all earlier ones.
    #[inline]
    pub(super) fn push(&mut self, task: Task) {
        let number = task.work.number;
        if self.indexes.is_empty() {
            self.first = number;
        }
        while self.first + (self.indexes.len() as u32) < number {
            self.indexes.push_back(None);
        }
        self.indexes.push_back(Some(task));
        self.len += 1;
    }

    pub(super) fn get(&self, number: u32) -> Option<&Task> {
        let index = number.checked_sub(self.first)?;
        self.indexes.get(index as usize)?.as_ref()
    }

    pub(super) fn get_mut(&mut self, number: u32) -> Option<&mut Task> {
        let index = number.checked_sub(self.first)?;
        self.indexes.get_mut(index as usize)?.as_mut()
    }

    #[inline]
    pub(super) fn remove(&mut self, number: u32) -> Option<Task> {
        let index = number.checked_sub(self.first)?;
        let task = self.indexes.get_mut(index as usize)?.take()?;
        self.len -= 1;
        while let Some(None) = self.indexes.front() {
            self.indexes.pop_front();
            self.first += 1;
        }
        Some(task)
    }
}
