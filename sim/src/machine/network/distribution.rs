//! Latency distributions as tables of quantiles. A draw is then a lookup and an interpolation,
//! where the exact formula would cost a logarithm or an exponential function for every segment.

use crate::machine::rng::unit;
use crate::scenario::Latency;
use crate::scenario::latency::quantile_us;

/// Number of intervals in the table.
const INTERVALS: usize = 1024;

/// A distribution of times. Between two quantiles it is linear, and what is rarer than 1 in 4096 at
/// either end is cut off.
#[derive(Clone, PartialEq, Debug)]
pub struct Distribution {
    /// `INTERVALS + 1` quantiles, or the only value of a constant.
    quantiles_us: Vec<f64>,
}

impl Distribution {
    #[must_use]
    pub fn new(latency: Latency) -> Self {
        let quantiles_us = match latency {
            Latency::Constant { value_us } => vec![value_us],
            Latency::Uniform { .. }
            | Latency::Normal { .. }
            | Latency::Lognormal { .. }
            | Latency::Exponential { .. }
            | Latency::Pareto { .. } => (0..=INTERVALS)
                .map(|interval| {
                    let edge = 0.25 / INTERVALS as f64;
                    let share = (interval as f64 / INTERVALS as f64).clamp(edge, 1.0 - edge);
                    quantile_us(latency, share)
                })
                .collect(),
        };
        Self { quantiles_us }
    }

    /// Converts 64 random bits into a time, microseconds. It is at least 1.
    #[must_use]
    pub fn at(&self, word: u64) -> u64 {
        let position = unit(word) * (self.quantiles_us.len() - 1) as f64;
        let interval = position as i64 as usize;
        let low = self.quantiles_us[interval];
        let high = self.quantiles_us.get(interval + 1).copied().unwrap_or(low);
        let time_us = low + (high - low) * (position - interval as f64);
        // This rounds. `f64::round` is a function call on many machines.
        ((time_us + 0.5) as i64).max(1) as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machine::rng::draw;

    fn quantiles(latency: Latency, shares: &[f64]) -> Vec<u64> {
        let distribution = Distribution::new(latency);
        let mut draws: Vec<u64> = (0..100_000)
            .map(|time| distribution.at(draw(1, 2, time)))
            .collect();
        draws.sort_unstable();
        shares
            .iter()
            .map(|share| draws[(share * draws.len() as f64) as usize])
            .collect()
    }

    fn assert_near(found: &[u64], wanted: &[f64]) {
        for (found, wanted) in found.iter().zip(wanted) {
            let ratio = *found as f64 / wanted;
            assert!((0.97..1.03).contains(&ratio), "{found} for {wanted}");
        }
    }

    #[test]
    fn a_lognormal_has_its_median_and_99th_percentile() {
        let latency = Latency::Lognormal {
            p50_us: 1_000.0,
            p99_us: 6_000.0,
        };
        assert_near(&quantiles(latency, &[0.5, 0.99]), &[1_000.0, 6_000.0]);
    }

    #[test]
    fn a_pareto_has_its_median_and_99th_percentile_and_a_heavier_tail_than_a_lognormal() {
        let (p50_us, p99_us) = (1_000.0, 20_000.0);
        let pareto = Latency::Pareto { p50_us, p99_us };
        assert_near(&quantiles(pareto, &[0.5, 0.99]), &[1_000.0, 20_000.0]);
        let lognormal = Latency::Lognormal { p50_us, p99_us };
        assert!(quantile_us(pareto, 0.999_9) > 4.0 * quantile_us(lognormal, 0.999_9));
        assert!(
            (pareto.mean_us() - 2_513.0).abs() < 50.0,
            "{}",
            pareto.mean_us()
        );
    }

    #[test]
    fn a_normal_has_its_mean_and_deviation() {
        let latency = Latency::Normal {
            mean_us: 1_000.0,
            deviation_us: 100.0,
        };
        assert_near(
            &quantiles(latency, &[0.1587, 0.5, 0.8413]),
            &[900.0, 1_000.0, 1_100.0],
        );
    }

    #[test]
    fn a_normal_never_falls_below_a_tenth_of_its_mean() {
        let latency = Latency::Normal {
            mean_us: 1_000.0,
            deviation_us: 900.0,
        };
        assert_eq!(quantiles(latency, &[0.0]), [100]);
    }

    #[test]
    fn uniform_exponential_and_constant_latency_have_their_quantiles() {
        let uniform = Latency::Uniform {
            low_us: 100.0,
            high_us: 300.0,
        };
        assert_near(&quantiles(uniform, &[0.25, 0.75]), &[150.0, 250.0]);
        let exponential = Latency::Exponential { mean_us: 1_000.0 };
        assert_near(&quantiles(exponential, &[0.5, 0.9]), &[693.1, 2_302.6]);
        assert_eq!(
            quantiles(Latency::Constant { value_us: 250.0 }, &[0.0, 0.99]),
            [250, 250]
        );
    }
}
