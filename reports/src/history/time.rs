//! Spans, lengths, and values that change. Times are µs since the run began.

use serde::{Deserialize, Serialize};

use redrill_sim::trace::{Event, Phase, Record};

/// Results do not list shorter interruptions one by one.
pub(crate) const NOTABLE_US: u64 = 1_000_000;

/// A time span from `from_us` (inclusive) to `to_us` (exclusive).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Span {
    pub from_us: u64,
    pub to_us: u64,
}

impl Span {
    #[must_use]
    pub const fn length_us(self) -> u64 {
        self.to_us.saturating_sub(self.from_us)
    }

    /// Whether the two spans overlap.
    #[must_use]
    pub const fn overlaps(self, other: Self) -> bool {
        self.from_us < other.to_us && other.from_us < self.to_us
    }

    /// Whether an instant lies in the span. Both ends are included.
    #[must_use]
    pub const fn contains(self, at_us: u64) -> bool {
        self.from_us <= at_us && at_us <= self.to_us
    }

    pub(crate) const fn new(from_us: u64, to_us: u64) -> Self {
        Self { from_us, to_us }
    }

    /// A span that has not ended.
    pub(crate) const fn since(from_us: u64) -> Self {
        Self::new(from_us, u64::MAX)
    }

    pub(crate) const fn has_ended(self) -> bool {
        self.to_us < u64::MAX
    }

    pub(crate) fn until(self, to_us: u64) -> Self {
        Self::new(self.from_us, self.to_us.min(to_us))
    }

    /// The part that both have. Its length is 0 if there is none.
    pub(crate) fn within(self, other: Self) -> Self {
        Self::new(self.from_us.max(other.from_us), self.to_us.min(other.to_us))
    }
}

/// How long something lasted.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Length {
    pub(crate) us: u64,
    /// Whether we saw only a part of it, as when the drill ended first.
    pub(crate) is_lower_bound: bool,
}

impl Length {
    pub(crate) fn ms(self) -> f64 {
        ms(self.us)
    }

    /// A shorter one that we saw only in part may have been the longer one, unless it had hardly begun.
    pub(crate) fn longer(self, other: Self) -> Self {
        let us = self.us.max(other.us);
        let is_open = |own: Self| own.is_lower_bound && own.us >= us.min(NOTABLE_US);
        Self {
            us,
            is_lower_bound: is_open(self) || is_open(other),
        }
    }
}

/// A value over time.
#[derive(Clone, Debug)]
pub(crate) struct Changes<T>(Vec<(u64, T)>);

impl<T: Copy + PartialEq> Changes<T> {
    pub(crate) fn new(first: T) -> Self {
        Self(vec![(0, first)])
    }

    pub(crate) fn set(&mut self, at_us: u64, value: T) {
        if self.at(at_us) != value {
            assert!(
                self.0[self.0.len() - 1].0 <= at_us,
                "a change at {at_us} µs comes after a later one"
            );
            self.0.push((at_us, value));
        }
    }

    pub(crate) fn at(&self, at_us: u64) -> T {
        self.0[self.index(at_us)].1
    }

    /// The values during a span, each with its part of the span.
    pub(crate) fn during(&self, span: Span) -> impl Iterator<Item = (Span, T)> {
        self.touching(span)
            .map(move |(own, value)| (own.within(span), value))
    }

    /// The same, each with all of its time.
    pub(crate) fn touching(&self, span: Span) -> impl Iterator<Item = (Span, T)> {
        (self.index(span.from_us)..=self.index(span.to_us)).map(move |index| {
            let (from_us, value) = self.0[index];
            let to_us = self.0.get(index + 1).map_or(u64::MAX, |(at_us, _)| *at_us);
            (Span::new(from_us, to_us), value)
        })
    }

    fn index(&self, at_us: u64) -> usize {
        self.0.partition_point(|(from_us, _)| *from_us <= at_us) - 1
    }
}

impl<T: Copy + PartialEq + Default> Default for Changes<T> {
    fn default() -> Self {
        Self::new(T::default())
    }
}

/// The start times of the phases.
#[derive(Debug, Default)]
pub(crate) struct RunTimes {
    /// When the cluster had formed and faults became possible.
    pub(crate) formed_us: u64,
    /// When the drill ended, and all faults were undone.
    pub(crate) healed_us: Option<u64>,
    load_ended_us: Option<u64>,
    pub(crate) ended_us: u64,
}

impl RunTimes {
    pub(super) const fn observe(&mut self, record: &Record) {
        self.ended_us = record.at_us;
        if let Event::Phase { phase } = &record.event {
            match phase {
                Phase::Disturb => self.formed_us = record.at_us,
                Phase::Heal => self.healed_us = Some(record.at_us),
                Phase::Audit => self.load_ended_us = Some(record.at_us),
                Phase::Form | Phase::Converge | Phase::Done => {}
            }
        }
    }

    /// Converts a time to ms after the cluster had formed.
    pub(crate) fn drill_ms(&self, at_us: u64) -> f64 {
        since_ms(at_us, self.formed_us)
    }

    pub(crate) fn load_end_us(&self) -> u64 {
        self.load_ended_us.unwrap_or(self.ended_us)
    }

    /// When all faults were undone, or the load ended.
    pub(crate) fn healed_us(&self) -> u64 {
        self.healed_us.unwrap_or_else(|| self.load_end_us())
    }

    /// Until when we measure something that began at this time. What the drill has begun counts
    /// only until its end, because the rest depends on our healing.
    pub(crate) fn horizon_us(&self, began_us: u64) -> u64 {
        if began_us < self.healed_us() {
            self.healed_us()
        } else {
            self.load_end_us()
        }
    }

    pub(crate) fn length(&self, span: Span) -> Length {
        let horizon_us = self.horizon_us(span.from_us);
        Length {
            us: span.until(horizon_us).length_us(),
            is_lower_bound: span.to_us >= horizon_us,
        }
    }
}

pub(crate) fn ms(us: u64) -> f64 {
    us as f64 / 1000.0
}

pub(crate) fn since_ms(at_us: u64, from_us: u64) -> f64 {
    (at_us as f64 - from_us as f64) / 1000.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longer_length_is_a_lower_bound_if_a_notable_shorter_one_is() {
        let closed = Length {
            us: 5 * NOTABLE_US,
            is_lower_bound: false,
        };
        for (us, is_lower_bound) in [(NOTABLE_US, true), (NOTABLE_US - 1, false)] {
            let open = Length {
                us,
                is_lower_bound: true,
            };
            let longer = closed.longer(open);
            assert_eq!(
                (longer.us, longer.is_lower_bound),
                (closed.us, is_lower_bound)
            );
        }
    }
}
