//! Whether two sets of runs differ: in the values of a measure ([`Sample`]), or in how often an event happens ([`Count`]).
//!
//! These tests are for runs that cannot be paired, because they have different random numbers: real servers against built-in
//! nodes, against measurements, or against another build. `paired.rs` compares runs with the same seeds.

use serde::Serialize;
use statrs::stats_tests::Alternative;
use statrs::stats_tests::fisher::fishers_exact;

use super::{Interval, median_interval, quantile, wilson};

/// The values of a measure, by run.
#[derive(Clone, PartialEq, Debug)]
pub struct Sample(Vec<Vec<f64>>);

impl Sample {
    /// Runs without a value are left out.
    pub fn of(runs: impl IntoIterator<Item = Vec<f64>>) -> Self {
        Self(runs.into_iter().filter(|it| !it.is_empty()).collect())
    }

    #[must_use]
    pub const fn runs(&self) -> usize {
        self.0.len()
    }

    #[must_use]
    pub fn sorted(&self) -> Vec<f64> {
        let mut values = self.0.concat();
        values.sort_unstable_by(f64::total_cmp);
        values
    }

    #[must_use]
    pub fn median(&self) -> Option<f64> {
        quantile(&self.sorted(), 0.5)
    }

    /// With 95 % confidence.
    #[must_use]
    pub fn median_interval(&self) -> Option<Interval> {
        median_interval(&self.0)
    }

    /// The two-sample Kolmogorov-Smirnov test, from the asymptotic distribution with Stephens' correction for small samples.
    /// Our values may be wrong by `error` in both directions. Values of one run are not independent, so the number of runs counts
    /// as the sample size. This makes rejection less likely. `None` without values.
    #[must_use]
    pub fn p_value(&self, other: &Self, error: f64) -> Option<f64> {
        let (n, m) = (self.runs() as f64, other.runs() as f64);
        let root = Some((n * m / (n + m)).sqrt()).filter(|it| *it > 0.0)?;
        let (one, other) = (self.sorted(), other.sorted());
        let shifted = |by: f64| -> Vec<f64> { one.iter().map(|value| value + by).collect() };
        // Only a distance that remains in spite of the full error is a real difference.
        let (_, behind) = distances(&shifted(-error), &other);
        let (ahead, _) = distances(&shifted(error), &other);
        Some(kolmogorov_tail(
            (root + 0.12 + 0.11 / root) * ahead.max(behind),
        ))
    }
}

/// A number of events out of a number of opportunities.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
pub struct Count {
    pub hits: usize,
    pub of: usize,
}

impl Count {
    /// One opportunity for each element, which says whether it is a hit.
    pub fn among(all: impl IntoIterator<Item = bool>) -> Self {
        let (hits, of) =
            (all.into_iter()).fold((0, 0), |(hits, of), it| (hits + usize::from(it), of + 1));
        Self { hits, of }
    }

    /// The share of hits; 0 without opportunities.
    #[must_use]
    pub fn share(self) -> f64 {
        self.hits as f64 / self.of.max(1) as f64
    }

    /// Wilson's 95 % interval of the share.
    #[must_use]
    pub fn interval(self) -> Interval {
        wilson(self.hits as f64, self.of as f64)
    }

    /// Fisher's exact test, two-sided. 1 if one of them has no opportunities.
    #[must_use]
    pub fn p_value(self, other: Self) -> f64 {
        let misses = |it: Self| it.of.saturating_sub(it.hits);
        let table = [self.hits, other.hits, misses(self), misses(other)].map(|it| it as u64);
        fishers_exact(&table, Alternative::TwoSided).map_or(1.0, |p_value| p_value.min(1.0))
    }
}

/// [`Sample::p_value`] without an error.
#[must_use]
pub fn kolmogorov_smirnov(one: &[Vec<f64>], other: &[Vec<f64>]) -> Option<f64> {
    kolmogorov_smirnov_within(one, other, 0.0)
}

/// [`Sample::p_value`]
#[must_use]
pub fn kolmogorov_smirnov_within(one: &[Vec<f64>], other: &[Vec<f64>], grain: f64) -> Option<f64> {
    Sample(one.to_vec()).p_value(&Sample(other.to_vec()), grain)
}

/// The greatest distance between the empirical distribution functions. Both samples must be
/// ascending.
#[must_use]
pub fn distance(one: &[f64], other: &[f64]) -> f64 {
    let (above, below) = distances(one, other);
    above.max(below)
}

/// The greatest distances by which the first distribution function lies above and below the second
/// one.
fn distances(one: &[f64], other: &[f64]) -> (f64, f64) {
    let (mut i, mut j) = (0, 0);
    let (mut above, mut below) = (0.0_f64, 0.0_f64);
    while i < one.len() && j < other.len() {
        let at = one[i].min(other[j]);
        i += one[i..].iter().take_while(|value| **value <= at).count();
        j += other[j..].iter().take_while(|value| **value <= at).count();
        let apart = i as f64 / one.len() as f64 - j as f64 / other.len() as f64;
        (above, below) = (above.max(apart), below.max(-apart));
    }
    (above, below)
}

/// [`Count::p_value`] for hits and totals.
#[must_use]
pub fn fisher_exact(one: (usize, usize), other: (usize, usize)) -> f64 {
    let [one, other] = [one, other].map(|(hits, of)| Count { hits, of });
    one.p_value(other)
}

/// The probability that a value from Kolmogorov's distribution exceeds `value`.
fn kolmogorov_tail(value: f64) -> f64 {
    if value < 0.2 {
        return 1.0;
    }
    let sum: f64 = (1..=100)
        .map(|term| {
            let k = f64::from(term);
            let sign = if term % 2 == 1 { 1.0 } else { -1.0 };
            sign * (-2.0 * k * k * value * value).exp()
        })
        .sum();
    (2.0 * sum).clamp(0.0, 1.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn alone(values: impl IntoIterator<Item = f64>) -> Vec<Vec<f64>> {
        values.into_iter().map(|value| vec![value]).collect()
    }

    #[test]
    fn the_distance_handles_ties() {
        assert_eq!(distance(&[1.0, 1.0, 2.0], &[1.0, 1.0, 2.0]), 0.0);
        assert_eq!(distance(&[1.0, 2.0], &[3.0, 4.0]), 1.0);
        assert_eq!(distance(&[1.0, 2.0, 3.0, 4.0], &[2.0, 2.0]), 0.5);
    }

    #[test]
    fn a_shift_is_rejected_and_an_equal_distribution_is_not() {
        let one = alone((0..40).map(f64::from));
        let same = alone((0..200).map(|step| f64::from(step) / 5.0));
        let shifted = alone((0..200).map(|step| f64::from(step) / 5.0 + 20.0));
        let p_value = |other: &[Vec<f64>]| kolmogorov_smirnov(&one, other).expect("values");
        assert!(p_value(&same) > 0.9);
        assert!(p_value(&shifted) < 1e-4);
        assert_eq!(kolmogorov_smirnov(&one, &[]), None);
    }

    #[test]
    fn a_shift_within_the_measurement_error_is_not_rejected() {
        let one = alone((0..40).map(f64::from));
        for shift in [-20.0, 20.0] {
            let other = alone((0..200).map(|step| f64::from(step) / 5.0 + shift));
            let p_value = |grain| kolmogorov_smirnov_within(&one, &other, grain).expect("values");
            assert!(p_value(20.0) > 0.9, "{}", p_value(20.0));
            assert!(p_value(5.0) < 0.01, "{}", p_value(5.0));
        }
    }

    #[test]
    fn the_critical_value_matches_the_published_one() {
        // At D * sqrt(nm / (n + m)) = 1.358 the asymptotic p-value is 5 %.
        let n = 10_000;
        let shift = 1.358 / (f64::from(n) / 2.0).sqrt() * f64::from(n);
        let one = alone((0..n).map(f64::from));
        let other = alone((0..n).map(|value| f64::from(value) + shift));
        let p_value = kolmogorov_smirnov(&one, &other).expect("values");
        assert!((0.045..0.055).contains(&p_value), "{p_value}");
    }

    #[test]
    fn fishers_test_matches_the_lady_tasting_tea() {
        let near = |one: f64, other: f64| (one - other).abs() < 1e-6;
        assert!(near(fisher_exact((3, 4), (1, 4)), 34.0 / 70.0));
        assert!(near(fisher_exact((4, 4), (0, 4)), 2.0 / 70.0));
        assert!(near(fisher_exact((10, 10), (20, 20)), 1.0));
        assert!(near(fisher_exact((0, 0), (3, 20)), 1.0));
    }
}
