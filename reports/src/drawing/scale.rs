//! Chooses the range of an axis. `plotters` maps its values to positions, and finds round ones.

use std::ops::Range;

use plotters::coord::combinators::{IntoLogRange, LogCoord};
use plotters::coord::ranged1d::{DefaultFormatting, KeyPointHint, Ranged};
use plotters::coord::types::RangedCoordf64;

use super::plot::{fine, px};

/// Maps values between `low` and `high` to positions between two pixels.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Scale {
    low: f64,
    high: f64,
    is_log: bool,
    from_px: f64,
    to_px: f64,
}

const DECADES_FOR_LOG: f64 = 1.0;

impl Scale {
    /// A linear scale.
    pub(crate) fn linear((low, high): (f64, f64), (from_px, to_px): (f64, f64)) -> Self {
        let (low, high) = apart(low, high);
        Self {
            low,
            high,
            is_log: false,
            from_px,
            to_px,
        }
    }

    /// A logarithmic scale. Values that are not above 0 are mapped to its low end.
    pub(crate) fn log((low, high): (f64, f64), (from_px, to_px): (f64, f64)) -> Self {
        let low = if low > 0.0 { low } else { f64::MIN_POSITIVE };
        let (low, high) = apart(low.log10(), high.max(low).log10());
        Self {
            low,
            high,
            is_log: true,
            from_px,
            to_px,
        }
    }

    /// A logarithmic scale if the ends are more than a decade apart, otherwise a linear one.
    pub(crate) fn fitting(ends: (f64, f64), px: (f64, f64)) -> Self {
        match spans_decades(ends) {
            true => Self::log(ends, px),
            false => {
                let (low, high) = apart(ends.0, ends.1);
                // Times and counts are never negative.
                let low = if ends.0 < 0.0 { low } else { low.max(0.0) };
                Self::linear((low, high), px)
            }
        }
    }

    pub(crate) const fn is_log(&self) -> bool {
        self.is_log
    }

    /// The position of a value. Values outside of the scale are mapped to the nearest end.
    pub(crate) fn at(&self, value: f64) -> f64 {
        let value = match self.is_log {
            true if value > 0.0 => value.log10(),
            true => f64::NEG_INFINITY,
            false => value,
        };
        let value = if value.is_nan() {
            self.low
        } else {
            value.clamp(self.low, self.high)
        };
        // `plotters` rounds down, and expects the lower pixel first.
        let length = fine((self.to_px - self.from_px).abs());
        let offset = px(RangedCoordf64::from(self.low..self.high).map(&value, (0, length)));
        self.from_px + offset.copysign(self.to_px - self.from_px)
    }

    /// Whether a value lies between the ends.
    pub(crate) fn holds(&self, value: f64) -> bool {
        let value = if self.is_log { value.log10() } else { value };
        self.low <= value && value <= self.high
    }

    /// Round values between the ends, about `most` of them.
    pub(crate) fn ticks(&self, most: f64) -> Vec<f64> {
        match self.is_log {
            true => log_ticks(self.low, self.high, most),
            false if (self.high - self.low).is_finite() => {
                let ticks = RangedCoordf64::from(self.low..self.high).key_points(most as usize + 1);
                // They are sums of steps, so a whole number can be a little off.
                let whole = |it: f64| {
                    if (it - it.round()).abs() < 1e-9 {
                        it.round() + 0.0
                    } else {
                        it
                    }
                };
                ticks.into_iter().map(whole).collect()
            }
            false => Vec::new(),
        }
    }
}

impl Ranged for Scale {
    type FormatOption = DefaultFormatting;
    type ValueType = f64;

    /// A scale has its own pixels, which may leave a margin in the plot.
    fn map(&self, value: &f64, _: (i32, i32)) -> i32 {
        fine(self.at(*value))
    }

    fn key_points<Hint: KeyPointHint>(&self, hint: Hint) -> Vec<f64> {
        match hint.max_num_points() {
            0 => Vec::new(),
            most => self.ticks(most as f64),
        }
    }

    fn range(&self) -> Range<f64> {
        match self.is_log {
            true => 10_f64.powf(self.low)..10_f64.powf(self.high),
            false => self.low..self.high,
        }
    }
}

/// Whether a scale between these ends should be logarithmic: if they are more than a decade apart.
pub(crate) fn spans_decades((low, high): (f64, f64)) -> bool {
    low > 0.0 && high.is_finite() && (high / low).log10() > DECADES_FOR_LOG
}

/// Ticks at 1, 2 and 5 of each decade if there is room, otherwise fewer, down to one per several
/// decades.
fn log_ticks(low: f64, high: f64, most: f64) -> Vec<f64> {
    const PADDING: f64 = 1e-9;
    let decades = high - low;
    let factors: &[f64] = match most / decades.max(f64::MIN_POSITIVE) {
        room if room >= 3.0 => &[1.0, 2.0, 5.0],
        room if room >= 2.0 => &[1.0, 3.0],
        _ => &[1.0],
    };
    // `plotters` begins at a power of ten, and with room for ten ticks in a decade it adds others.
    let (first, last) = (low.floor().max(-150.0), high.ceil().min(150.0));
    let powers = LogCoord::from((10_f64.powf(first) * 0.9..10_f64.powf(last) * 1.1).log_scale());
    let most = most * (last - first) / decades;
    let powers = powers.key_points(most.clamp(1.0, 9.0) as usize).into_iter();
    let powers = powers.map(|power| 10_f64.powi(power.log10().round() as i32));
    powers
        .flat_map(|power| factors.iter().map(move |by| by * power))
        .filter(|value| (low - PADDING..=high + PADDING).contains(&value.log10()))
        .collect()
}

/// Returns finite ends that differ, so that a scale never divides by zero.
fn apart(low: f64, high: f64) -> (f64, f64) {
    let low = if low.is_finite() { low } else { 0.0 };
    let high = if high.is_finite() { high } else { low };
    if high > low {
        return (low, high);
    }
    let padding = (low.abs() * 0.1).max(0.5);
    (low - padding, low + padding)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_map_to_positions_and_are_clamped_to_the_ends() {
        let linear = Scale::linear((0.0, 10.0), (100.0, 200.0));
        assert_eq!(
            (linear.at(5.0), linear.at(-1.0), linear.at(f64::INFINITY)),
            (150.0, 100.0, 200.0)
        );
        let log = Scale::log((1.0, 100.0), (0.0, 100.0));
        assert!((log.at(10.0) - 50.0).abs() < 1e-9);
        assert_eq!((log.at(0.0), log.at(-3.0)), (0.0, 0.0));
        assert!(log.holds(3.0) && !log.holds(0.5) && !log.holds(0.0));
    }

    #[test]
    fn an_axis_of_counts_does_not_begin_below_0() {
        let ticks = Scale::fitting((0.0, 0.0), (0.0, 100.0)).ticks(5.0);
        assert!(ticks.iter().all(|tick| *tick >= 0.0), "{ticks:?}");
        // Differences can be negative.
        assert!(Scale::linear((0.0, 0.0), (0.0, 100.0)).ticks(5.0)[0] < 0.0);
    }

    #[test]
    fn ticks_are_round_and_few() {
        assert!(
            Scale::linear((-0.5, 0.5), (0.0, 1.0))
                .ticks(5.0)
                .contains(&0.0)
        );
        assert_eq!(
            Scale::linear((0.0, 9.0), (0.0, 1.0)).ticks(5.0),
            [0.0, 2.0, 4.0, 6.0, 8.0]
        );
        assert_eq!(
            Scale::log((1000.0, 15_000.0), (0.0, 1.0)).ticks(6.0),
            [1000.0, 2000.0, 5000.0, 10_000.0]
        );
        let wide = Scale::log((1e-12, 1e12), (0.0, 1.0)).ticks(6.0);
        assert!((4..=8).contains(&wide.len()), "{wide:?}");
    }

    #[test]
    fn equal_or_infinite_ends_give_a_usable_scale() {
        for ends in [(0.0, 0.0), (7.0, 7.0), (f64::INFINITY, f64::NEG_INFINITY)] {
            for scale in [
                Scale::linear(ends, (0.0, 1.0)),
                Scale::log(ends, (0.0, 1.0)),
                Scale::fitting(ends, (0.0, 1.0)),
            ] {
                assert!((0.0..=1.0).contains(&scale.at(ends.0)), "{ends:?}");
                assert!(scale.ticks(5.0).len() < 200);
            }
        }
    }
}
