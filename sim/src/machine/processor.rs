//! The processor time that a node gets while something else overloads its host.
//!
//! The process runs in a slice at the start of each period, and waits for the rest of it. That is how
//! Linux enforces the CPU limit of a container.

use litemap::LiteMap;

use crate::machine::network::FaultNumber;

/// The default of `cpu.cfs_period_us`.
const PERIOD_US: u64 = 100_000;

/// The minimum of `cpu.cfs_quota_us`.
const MIN_SLICE_US: u64 = 1_000;

#[derive(Debug, Default)]
pub(crate) struct Processor {
    /// The share of the time that each fault takes. Several take it from what the others leave.
    taken: LiteMap<FaultNumber, f64>,
}

impl Processor {
    /// Takes a share of the time during a fault, 0 to 1. `None` ends the fault.
    pub(crate) fn take(&mut self, fault: FaultNumber, share: Option<f64>) {
        self.taken.remove(&fault);
        self.taken.extend(share.map(|share| (fault, share)));
    }

    /// When the process can run again if it begins this much work now.
    #[inline]
    pub(crate) fn after_work_us(&self, now_us: u64, work_us: u64) -> u64 {
        match self.taken.is_empty() {
            true => now_us + work_us,
            false => self.after_slices_us(now_us, work_us),
        }
    }

    #[cold]
    fn after_slices_us(&self, now_us: u64, work_us: u64) -> u64 {
        let left: f64 = self.taken.values().map(|share| 1.0 - share).product();
        let slice_us = ((left * PERIOD_US as f64).round() as u64).max(MIN_SLICE_US);
        let used_us = (now_us % PERIOD_US).min(slice_us) + work_us;
        (now_us / PERIOD_US + used_us / slice_us) * PERIOD_US + used_us % slice_us
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_proceeds_only_in_the_slices_that_are_left() {
        let mut processor = Processor::default();
        processor.take(0, Some(0.9));
        assert_eq!(processor.after_work_us(3_000, 2_000), 5_000);
        assert_eq!(processor.after_work_us(10_000, 0), 100_000);
        assert_eq!(processor.after_work_us(3_000, 20_000), 203_000);
        processor.take(0, None);
        assert_eq!(processor.after_work_us(3_000, 20_000), 23_000);
    }
}
