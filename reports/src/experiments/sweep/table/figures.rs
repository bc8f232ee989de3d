//! How a yearly amount is written.

use super::recommendation::number;
use crate::experiments::sweep::{Sweep, Total};
use crate::results::measures::Value;

#[derive(Clone, Copy)]
pub(super) enum Figures {
    Estimates,
    /// See [`Sweep::has_drift`].
    Ranges,
}

impl Figures {
    pub(super) fn of(sweep: &Sweep) -> Self {
        if sweep.has_drift() {
            Self::Ranges
        } else {
            Self::Estimates
        }
    }

    /// `1.6`, `>= 1.6` or `unknown`; or `1.5 to 1.8`.
    pub(super) fn rough(self, total: Total) -> String {
        let (value, at_least) = match (self, range(total)) {
            (Self::Estimates, _) => (total.estimate, total.is_at_least),
            (Self::Ranges, Some(range)) => return range,
            (Self::Ranges, None) => (total.low, total.high != Some(0.0)),
        };
        Value { value, at_least }.marked(">= ", number(value))
    }

    /// `1.6 (1.5 to 1.8)`
    pub(super) fn words(self, total: Total) -> String {
        match (self, range(total)) {
            (Self::Estimates, Some(range)) => format!("{} ({range})", self.rough(total)),
            (Self::Estimates, None) | (Self::Ranges, _) => self.rough(total),
        }
    }

    /// Events. If none was seen, their upper bound; only what is impossible is 0.
    pub(super) fn count(self, total: Total) -> String {
        match total.high {
            Some(high) if total.estimate == 0.0 && high > 0.0 => format!("< {}", number(high)),
            Some(_) | None => self.amount(total),
        }
    }

    /// Minutes or writes. If none were seen, they have no upper bound, because one event can have any size.
    pub(super) fn amount(self, total: Total) -> String {
        if is_unseen(total) {
            "none seen".to_owned()
        } else {
            self.words(total)
        }
    }
}

fn range(total: Total) -> Option<String> {
    let high = total
        .high
        .filter(|high| *high > 0.0 && !total.is_at_least)?;
    Some(format!("{} to {}", number(total.low), number(high)))
}

pub(super) fn is_unseen(total: Total) -> bool {
    total.estimate == 0.0 && total.high != Some(0.0) && !total.is_at_least
}
