//! The time for what follows a search: comparing alarms with the baseline, and making their drills smaller.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

#[derive(Clone, Copy)]
pub(super) struct Budget<'a> {
    began: Instant,
    length: Duration,
    stop: &'a AtomicBool,
}

impl<'a> Budget<'a> {
    pub(super) fn new(length: Duration, stop: &'a AtomicBool) -> Self {
        Self {
            began: Instant::now(),
            length,
            stop,
        }
    }

    /// For one of several tasks. Most need little time, so each may take half of what is left.
    pub(super) fn half(self) -> Self {
        Self::new(
            self.length.saturating_sub(self.began.elapsed()) / 2,
            self.stop,
        )
    }

    /// Also after an interrupt.
    pub(super) fn is_spent(self) -> bool {
        self.stop.load(Ordering::Relaxed) || self.began.elapsed() >= self.length
    }
}
