//! When a program is due to send a command again.
//!
//! We never see the command for which a connect has failed, and programs also connect for health checks and to refresh their
//! slot map. So a failed connect counts only against a command that was due when the connects began to fail.

/// A command is overdue after this many of its mean pauses.
const OVERDUE_PAUSES: u64 = 5;

/// How much later than expected a command may come without any reason.
pub(super) const JITTER_US: u64 = 1_000_000;

/// The times at which a program has sent similar commands.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rhythm {
    first_us: u64,
    last_us: u64,
    pauses: u64,
}

impl Rhythm {
    pub(super) const fn starting(at_us: u64) -> Self {
        Self {
            first_us: at_us,
            last_us: at_us,
            pauses: 0,
        }
    }

    pub(super) const fn add(&mut self, at_us: u64) {
        self.last_us = at_us;
        self.pauses += 1;
    }

    /// When the next command is overdue; `None` after a single one.
    pub(super) fn overdue_us(self) -> Option<u64> {
        let span_us = self.last_us.saturating_sub(self.first_us);
        let patience_us = span_us
            .checked_div(self.pauses)?
            .saturating_mul(OVERDUE_PAUSES);
        Some(self.last_us.saturating_add(patience_us))
    }

    /// Whether the program may still want to send the next command at this time.
    pub(super) fn goes_on_at(self, at_us: u64) -> bool {
        let overdue_us = self.overdue_us().unwrap_or(self.last_us);
        at_us <= overdue_us.saturating_add(JITTER_US)
    }
}

/// Whether a pause is longer than another one by more than half.
#[must_use]
pub const fn exceeds(pause_us: u64, other_us: u64) -> bool {
    pause_us > other_us.saturating_add(other_us / 2)
}
