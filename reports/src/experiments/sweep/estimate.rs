//! A yearly rate with its 95 % interval, from seeds that each give an estimate of it.
//!
//! Some rates come from a few seeds in which something happened, and others from all seeds, each with a similar number. A
//! gamma distribution with the mean and the variance of the seeds fits both. Its upper end also allows for one more event,
//! as in Fay and Feuer, "Confidence intervals for directly standardized rates" (1997): the runs in which nothing happened
//! may stand for many more faults than the others.

use statrs::distribution::{ContinuousCDF, Gamma, Normal, StudentsT};

use super::PerDay;
use super::weather_runs::DAYS_PER_YEAR;

/// The variance allows for a seed with up to so many times the events of the highest one.
const COVERED: f64 = 1.5;

/// What one run found, and its weight: the faults per year that it represents within its seed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Draw {
    weight: f64,
    value: f64,
}

impl Draw {
    pub(super) const fn new(weight: f64, value: f64) -> Self {
        Self { weight, value }
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Estimate {
    per_year: f64,
    variance: f64,
    /// Number of values above 0, and their sum without weights.
    events: u64,
    amount: f64,
    /// The highest weight among the runs without an event. If nearly every seed has an event, the variance already covers most
    /// of that weight. Then we keep only the part that would put a seed far above all others.
    idle_weight: f64,
    /// What a seed with an event usually adds, times the share of the seeds without one.
    idle_amount: f64,
}

impl Estimate {
    pub(super) fn of(seeds: &[Vec<Draw>]) -> Self {
        let count = seeds.len() as f64;
        let shares: Vec<f64> = seeds
            .iter()
            .map(|draws| {
                draws
                    .iter()
                    .map(|draw| draw.weight * draw.value)
                    .sum::<f64>()
                    / count
            })
            .collect();
        let per_year = shares.iter().fold(0.0, |sum, share| sum + share);
        let with_events = shares.iter().filter(|share| **share > 0.0).count() as f64;
        let (events, idle): (Vec<&Draw>, Vec<&Draw>) =
            seeds.iter().flatten().partition(|draw| draw.value > 0.0);
        let without_events = 1.0 - with_events / count.max(1.0);
        let idle_weight = idle.iter().map(|draw| draw.weight).fold(0.0, f64::max);
        let beyond = greatest_weight(seeds, |_| true)
            - COVERED * greatest_weight(seeds, |draw| draw.value > 0.0);
        Self {
            per_year,
            variance: variance_of_sum(&shares),
            events: events.len() as u64,
            amount: events.iter().fold(0.0, |sum, draw| sum + draw.value),
            idle_weight: (idle_weight * without_events
                + beyond.clamp(0.0, idle_weight) * (1.0 - without_events))
                / count.max(1.0),
            idle_amount: per_year / with_events.max(1.0) * without_events,
        }
    }

    pub(super) const fn has_events(self) -> bool {
        self.events > 0
    }

    /// The sum with an independent estimate.
    pub(super) fn plus(self, other: Self) -> Self {
        Self {
            per_year: self.per_year + other.per_year,
            variance: self.variance + other.variance,
            events: self.events + other.events,
            amount: self.amount + other.amount,
            idle_weight: self.idle_weight.max(other.idle_weight),
            idle_amount: self.idle_amount.max(other.idle_amount),
        }
    }

    /// A recording of one year contains one sample of the faults of a year, so the interval cannot be
    /// narrower than that of its events. Nor does it exclude a longer fault than those that it contains.
    pub(super) fn per_day(self, is_count: bool, recorded_years: Option<f64>) -> PerDay {
        let usual = if self.has_events() {
            Some(self.amount / self.events as f64)
        } else {
            is_count.then_some(1.0)
        };
        // The faults that cost time get their runs by how much they can cost, so the weight of an idle run says little.
        let one_more = if is_count {
            self.idle_weight * usual.unwrap_or(0.0)
        } else {
            self.idle_amount
        };
        let recorded_event = recorded_years.map_or(0.0, |years| usual.unwrap_or(0.0) / years);
        let (low, high) = gamma_interval(
            self.per_year,
            self.variance + self.per_year * recorded_event,
            one_more.max(recorded_event),
        );
        let is_impossible = self.idle_weight == 0.0 && recorded_years.is_none();
        PerDay {
            amount: self.amount,
            estimate: self.per_year / DAYS_PER_YEAR,
            low: low / DAYS_PER_YEAR,
            high: (usual.is_some() || is_impossible).then_some(high / DAYS_PER_YEAR),
        }
    }
}

/// The highest sum of the weights of the counted runs of one seed.
fn greatest_weight(seeds: &[Vec<Draw>], counts: fn(&&Draw) -> bool) -> f64 {
    let weights = seeds.iter().map(|draws| {
        let counted = draws.iter().filter(counts);
        counted.map(|draw| draw.weight).sum::<f64>()
    });
    weights.fold(0.0, f64::max)
}

/// Widened for few seeds, as by Student's distribution. Even if all seeds agree, the next one may find nothing.
fn variance_of_sum(shares: &[f64]) -> f64 {
    let count = shares.len() as f64;
    let mean = shares.iter().sum::<f64>() / count.max(1.0);
    let Ok(students) = StudentsT::new(0.0, 1.0, count - 1.0) else {
        return mean * mean;
    };
    let widening = students.inverse_cdf(0.975) / Normal::standard().inverse_cdf(0.975);
    let squares: f64 = shares.iter().map(|share| (share - mean).powi(2)).sum();
    let seen = squares * count / (count - 1.0) * widening * widening;
    seen.max(mean * mean)
}

/// The 95 % interval of a sum with this variance. `jump` is what one more event would add at most.
fn gamma_interval(sum: f64, variance: f64, jump: f64) -> (f64, f64) {
    (
        gamma_quantile(sum, variance, 0.025),
        gamma_quantile(sum + jump, variance + jump * jump, 0.975),
    )
}

/// By bisection, because the quantile function of statrs stops near 1e-9 on its way to 0, which can be above the mean.
fn gamma_quantile(mean: f64, variance: f64, share: f64) -> f64 {
    /// No 97.5 % quantile is more standard deviations above the mean (Cantelli's inequality).
    const DEVIATIONS: f64 = 6.25;
    let Ok(gamma) = Gamma::new(mean * mean / variance, mean / variance) else {
        return mean;
    };
    let (mut low, mut high) = (0.0, mean + DEVIATIONS * variance.sqrt());
    for _ in 0..60 {
        let middle = f64::midpoint(low, high);
        if gamma.cdf(middle) < share {
            low = middle;
        } else {
            high = middle;
        }
    }
    low
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{prop, prop_assert, proptest};
    use rand_chacha::ChaCha8Rng;
    use rand_chacha::rand_core::{Rng, SeedableRng};

    use super::*;
    use crate::statistics::poisson_rate;

    /// One run for each seed.
    fn of(draws: impl Iterator<Item = (f64, f64)>) -> Estimate {
        let seeds = draws.map(|(weight, value)| vec![Draw::new(weight, value)]);
        Estimate::of(&seeds.collect::<Vec<_>>())
    }

    #[test]
    fn the_interval_of_rare_events_is_that_of_a_poisson_rate() {
        for events in [0, 1, 10, 100] {
            let seeds = (0..10_000).map(|seed| (30_000.0, f64::from(u8::from(seed < events))));
            let found = of(seeds).per_day(true, None);
            let exact = poisson_rate(f64::from(events), DAYS_PER_YEAR / 3.0).expect("a rate");
            assert!(
                (found.low - exact.low).abs() < 0.002 * exact.high,
                "{found:?}"
            );
            assert!((found.high.expect("a bound") / exact.high - 1.0).abs() < 0.002);
        }
    }

    /// Breaking points are uniform between 0 and 1, and the faults above one become rarer at this pace.
    fn share_of_intervals_with_the_truth(pace: f64) -> f64 {
        let mut random = ChaCha8Rng::seed_from_u64(1);
        let truth = (1.0 - f64::exp(-pace)) / pace / DAYS_PER_YEAR;
        let contains_truth = |_: &u32| {
            let seeds = (0..24).map(|_| {
                let above = f64::exp(-pace * f64::from(random.next_u32()) / f64::from(u32::MAX));
                vec![Draw::new(above, 1.0), Draw::new(1.0 - above, 0.0)]
            });
            let rate = Estimate::of(&seeds.collect::<Vec<_>>()).per_day(true, None);
            (rate.low..=rate.high.expect("a bound")).contains(&truth)
        };
        (0..1000).filter(contains_truth).count() as f64 / 1000.0
    }

    #[test]
    fn intervals_contain_the_truth_also_if_few_seeds_have_most_of_the_rate() {
        for pace in [0.1, 1.0, 5.0, 30.0] {
            let share = share_of_intervals_with_the_truth(pace);
            assert!(share >= 0.93, "{share} with a pace of {pace}");
        }
    }

    proptest! {
        #[test]
        fn the_interval_is_a_pair_of_numbers_around_the_estimate(
            draws in prop::collection::vec((1e-3..1e6, 0..3_u8), 1..6), is_count: bool,
            recorded_years in prop::option::of(1e-4..1.0),
        ) {
            let found = of(draws.into_iter().map(|(weight, value)| (weight, f64::from(value))));
            let rate = found.per_day(is_count, recorded_years);
            prop_assert!(0.0 <= rate.low && rate.low <= rate.estimate, "{rate:?}");
            prop_assert!(rate.high.is_none_or(|high| high >= rate.estimate), "{rate:?}");
        }
    }

    #[test]
    fn seeds_that_all_agree_still_leave_an_interval() {
        let rate = of((0..24).map(|_| (DAYS_PER_YEAR, 1.0))).per_day(true, None);
        assert!(rate.low < 0.95 && rate.high > Some(1.05), "{rate:?}");
    }

    #[test]
    fn what_no_fault_can_cause_is_exactly_zero() {
        let nothing = Estimate::of(&[Vec::new()]).per_day(true, None);
        assert_eq!((nothing.estimate, nothing.high), (0.0, Some(0.0)));
    }

    #[test]
    fn what_a_recorded_day_does_not_contain_can_happen_three_times_a_day() {
        let nothing = Estimate::of(&[]).per_day(true, Some(1.0 / DAYS_PER_YEAR));
        assert_eq!(nothing.estimate, 0.0);
        assert!((nothing.high.expect("a bound") - 3.689).abs() < 1e-3);
    }

    #[test]
    fn more_runs_of_a_short_recording_do_not_narrow_the_interval() {
        let width = |runs: u32| {
            let found = of((0..runs).map(|run| (100.0, f64::from(run % 2))));
            let rate = found.per_day(true, Some(1.0 / 12.0));
            rate.high.expect("a bound") - rate.low
        };
        assert!(width(100_000) > 0.9 * width(1000));
    }
}
