//! Quantiles of measured values.

use serde::{Deserialize, Serialize};

/// A quantile of ascending values with linear interpolation (type 7 of Hyndman and Fan, the default
/// of most tools). The result is infinite if one of the two neighbouring values is. `None` without
/// values.
#[must_use]
pub fn quantile(sorted: &[f64], share: f64) -> Option<f64> {
    let last = sorted.len().checked_sub(1)?;
    let position = last as f64 * share.clamp(0.0, 1.0);
    let (low, high) = (
        sorted[position.floor() as usize],
        sorted[position.ceil() as usize],
    );
    if low == high {
        return Some(low);
    }
    if low.is_infinite() && high.is_infinite() {
        return Some(sorted[position.round() as usize]);
    }
    if low.is_infinite() {
        return Some(low);
    }
    Some(low + (high - low) * position.fract())
}

/// Like [`quantile`], for unsorted values, whose order it changes. It does not sort all of them,
/// because the bootstrap computes thousands of quantiles.
pub(super) fn quantile_of_unsorted(values: &mut [f64], share: f64) -> Option<f64> {
    let last = values.len().checked_sub(1)?;
    let position = last as f64 * share.clamp(0.0, 1.0);
    let (_, low, above) = values.select_nth_unstable_by(position.floor() as usize, f64::total_cmp);
    let next = above.iter().copied().min_by(f64::total_cmp);
    match next.filter(|_| position.fract() > 0.0) {
        Some(next) => quantile(&[*low, next], position.fract()),
        None => Some(*low),
    }
}

/// The distribution of a sample.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub struct Quantiles {
    pub count: usize,
    pub min: f64,
    pub p5: f64,
    pub p50: f64,
    pub p95: f64,
    pub p99: f64,
    pub max: f64,
    pub mean: f64,
    /// How many of the values are only lower bounds. If there are any, the numbers above may be too low.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub lower_bounds: usize,
}

const fn is_zero(count: &usize) -> bool {
    *count == 0
}

impl Quantiles {
    /// `sorted` must be in ascending order. `None` without values.
    #[must_use]
    pub fn of(sorted: &[f64]) -> Option<Self> {
        Some(Self {
            count: sorted.len(),
            min: *sorted.first()?,
            p5: quantile(sorted, 0.05)?,
            p50: quantile(sorted, 0.5)?,
            p95: quantile(sorted, 0.95)?,
            p99: quantile(sorted, 0.99)?,
            max: *sorted.last()?,
            mean: sorted.iter().sum::<f64>() / sorted.len() as f64,
            lower_bounds: 0,
        })
    }
}
