//! Confidence bounds of quantiles, by order statistics.

use serde::Serialize;
use statrs::distribution::{Binomial, DiscreteCDF};

/// The confidence of a one-sided bound. A lower and an upper bound together form a 90 % interval.
pub const CONFIDENCE: f64 = 0.95;

/// A one-sided confidence bound of a quantile.
#[derive(Clone, Copy, PartialEq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Bound {
    /// The value of the bound.
    At(f64),
    /// The bound lies among events that had not happened when their run ended.
    Censored,
    /// There are too few values for a bound.
    TooFew {
        /// The required number of values.
        needed: u64,
    },
}

impl Bound {
    /// The value of the bound, if it is known.
    #[must_use]
    pub const fn value(self) -> Option<f64> {
        match self {
            Self::At(value) => Some(value),
            Self::Censored | Self::TooFew { .. } => None,
        }
    }

    fn of(value: f64) -> Self {
        if value.is_finite() {
            Self::At(value)
        } else {
            Self::Censored
        }
    }
}

/// The number of values that an upper bound of a quantile takes. With fewer values, even the
/// greatest one lies below the quantile with a probability of more than 1 - [`CONFIDENCE`].
#[must_use]
pub fn runs_for_upper_bound(share: f64) -> u64 {
    ((1.0 - CONFIDENCE).ln() / share.ln()).ceil() as u64
}

/// An upper bound of a quantile of the distribution from which the ascending values were drawn. It
/// holds with [`CONFIDENCE`] for every distribution. `share` must lie strictly between 0 and 1.
#[must_use]
pub fn upper_bound(sorted: &[f64], share: f64) -> Bound {
    let needed = runs_for_upper_bound(share);
    let runs = sorted.len() as u64;
    let rank = first_where(0..runs, |rank| below(runs, share, rank) >= CONFIDENCE);
    match rank.and_then(|rank| sorted.get(rank as usize)) {
        Some(value) => Bound::of(*value),
        None => Bound::TooFew { needed },
    }
}

/// A lower bound; see [`upper_bound`].
#[must_use]
pub fn lower_bound(sorted: &[f64], share: f64) -> Bound {
    let needed = runs_for_upper_bound(1.0 - share);
    let runs = sorted.len() as u64;
    // The highest rank that is unlikely to lie above the quantile.
    let above = first_where(0..runs, |rank| below(runs, share, rank) > 1.0 - CONFIDENCE);
    let rank = above.unwrap_or(runs).checked_sub(1);
    match rank.and_then(|rank| sorted.get(rank as usize)) {
        Some(value) => Bound::of(*value),
        None => Bound::TooFew { needed },
    }
}

/// The probability that at most `rank` of the values lie below the quantile.
fn below(runs: u64, share: f64, rank: u64) -> f64 {
    Binomial::new(share, runs).map_or(f64::NAN, |binomial| binomial.cdf(rank))
}

/// Binary search for the smallest number for which `holds` is true. `holds` must be
/// monotonic.
pub(crate) fn first_where(range: std::ops::Range<u64>, holds: impl Fn(u64) -> bool) -> Option<u64> {
    let (mut low, mut high) = (range.start, range.end);
    while low < high {
        let middle = u64::midpoint(low, high);
        if holds(middle) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    (low < range.end).then_some(low)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use rand_chacha::ChaCha8Rng;
    use rand_chacha::rand_core::{Rng, SeedableRng};

    use super::super::quantile::*;
    use super::*;

    fn counted(runs: u32) -> Vec<f64> {
        (1..=runs).map(f64::from).collect()
    }

    #[test]
    fn quantiles_are_interpolated() {
        assert_eq!(quantile(&[], 0.5), None);
        assert_eq!(quantile(&[7.0], 0.99), Some(7.0));
        assert_eq!(quantile(&[1.0, 2.0], 0.25), Some(1.25));
    }

    #[test]
    fn a_quantile_next_to_an_infinite_value_is_infinite() {
        const NEVER: f64 = f64::INFINITY;
        assert_eq!(quantile(&[1.0, NEVER], 0.0), Some(1.0));
        assert_eq!(quantile(&[1.0, NEVER], 0.01), Some(NEVER));
        assert_eq!(quantile(&[NEVER, NEVER], 0.5), Some(NEVER));
        assert_eq!(quantile(&[-NEVER, 1.0], 0.99), Some(-NEVER));
        assert_eq!(quantile(&[-NEVER, NEVER], 0.3), Some(-NEVER));
    }

    #[test]
    fn unsorted_values_give_the_same_quantile() {
        let mut random = ChaCha8Rng::seed_from_u64(3);
        for count in 1..40 {
            let mut values: Vec<f64> = (0..count)
                .map(|_| (random.next_u64() % 20) as f64)
                .collect();
            if count % 5 == 0 {
                values[0] = f64::INFINITY;
            }
            let mut sorted = values.clone();
            sorted.sort_unstable_by(f64::total_cmp);
            for share in [0.0, 0.3, 0.5, 0.95, 1.0] {
                let found = quantile_of_unsorted(&mut values, share).expect("values");
                let expected = quantile(&sorted, share).expect("values");
                let same = (found - expected).abs() < 1e-9 || found == expected;
                assert!(same, "{share} of {count}: {found}, not {expected}");
            }
        }
        assert_eq!(quantile_of_unsorted(&mut [], 0.5), None);
    }

    #[test]
    fn a_p99_bound_takes_299_values() {
        assert_eq!(runs_for_upper_bound(0.99), 299);
        assert_eq!(
            upper_bound(&counted(298), 0.99),
            Bound::TooFew { needed: 299 }
        );
        assert_eq!(upper_bound(&counted(299), 0.99), Bound::At(299.0));
        assert_eq!(upper_bound(&counted(3), 0.5), Bound::TooFew { needed: 5 });
    }

    #[test]
    fn a_median_has_bounds_on_both_sides() {
        // At most 14 of 20 fair coins show heads with a probability of 97.9 %, at most 13 with 94.2
        // %.
        assert_eq!(upper_bound(&counted(20), 0.5), Bound::At(15.0));
        assert_eq!(lower_bound(&counted(20), 0.5), Bound::At(6.0));
        assert_eq!(lower_bound(&counted(4), 0.5), Bound::TooFew { needed: 5 });
    }

    #[test]
    fn infinite_values_are_not_dropped() {
        let mut values = counted(18);
        values.extend([f64::INFINITY; 2]);
        assert_eq!(quantile(&values, 0.5), Some(10.5));
        assert_eq!(quantile(&values, 0.95), Some(f64::INFINITY));
        assert_eq!(upper_bound(&values, 0.5), Bound::At(15.0));
        let mut more = counted(14);
        more.extend([f64::INFINITY; 6]);
        assert_eq!(upper_bound(&more, 0.5), Bound::Censored);
    }

    #[test]
    fn bounds_hold_with_the_stated_confidence() {
        let mut random = ChaCha8Rng::seed_from_u64(1);
        let (mut high, mut low) = (0, 0);
        let rounds = 2000;
        for _ in 0..rounds {
            let mut values: Vec<f64> = (0..100)
                .map(|_| random.next_u64() as f64 / u64::MAX as f64)
                .collect();
            values.sort_unstable_by(f64::total_cmp);
            high += u32::from(
                upper_bound(&values, 0.9)
                    .value()
                    .is_some_and(|it| it >= 0.9),
            );
            low += u32::from(
                lower_bound(&values, 0.9)
                    .value()
                    .is_some_and(|it| it <= 0.9),
            );
        }
        let enough = f64::from(rounds) * (CONFIDENCE - 0.015);
        assert!(
            f64::from(high) > enough && f64::from(low) > enough,
            "{high} {low}"
        );
    }

    proptest! {
        #[test]
        fn bounds_lie_on_their_side_of_the_quantile(runs in 1_u32..400, percent in 1_u32..100) {
            let (values, share) = (counted(runs), f64::from(percent) / 100.0);
            let middle = quantile(&values, share).expect("there are values");
            if let Some(upper) = upper_bound(&values, share).value() {
                prop_assert!(upper >= middle.floor());
            }
            if let Some(lower) = lower_bound(&values, share).value() {
                prop_assert!(lower <= middle.ceil());
            }
        }
    }
}
