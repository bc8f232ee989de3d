//! Differences between two configurations, either seed by seed under the same weather, or between
//! independent samples.

use serde::Serialize;

use super::bootstrap::{RESAMPLES, Resampler, interval};
use super::interval::{Interval, Z_95};
use super::quantile::quantile_of_unsorted;

/// With fewer runs of a configuration, a difference has no interval. Even if all of five pairs agree, chance does that in
/// more than 5 % of the cases, and the bootstrap would not notice: it resamples only what it has seen.
pub(crate) const FEWEST_RUNS: usize = 6;

/// The statistic in which two samples are compared.
#[derive(Clone, Copy, PartialEq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Compared {
    /// A quantile between 0 and 1.
    Quantile(f64),
    Mean,
}

/// The difference between two configurations in one statistic.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Difference {
    pub compared: Compared,
    /// Whether runs with the same seed, and so with the same weather, were compared with each
    /// other.
    pub paired: bool,
    /// Number of pairs; if there are none, the number of runs in both samples.
    pub runs: u64,
    /// The value of the first configuration; infinite if it lies among events that never happened.
    pub first: f64,
    /// The value of the second configuration minus that of the first one. Infinite if only one of
    /// them is.
    pub estimate: f64,
    /// Lower end of the 95 % bootstrap interval. With too few runs, both ends are infinite.
    pub low: f64,
    /// Upper end of the 95 % bootstrap interval.
    pub high: f64,
    /// Whether the difference is significant.
    pub finding: Finding,
    /// How many runs of each configuration an unpaired comparison would need to distinguish a
    /// difference of this size from 0. `None` if there is no difference.
    pub unpaired_runs_needed: Option<u64>,
    /// How many runs of each configuration an unpaired comparison would need for the same
    /// precision. `None` if this comparison is unpaired, or if its interval has no width.
    pub unpaired_runs_as_sure: Option<u64>,
}

/// The result of a comparison.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Finding {
    /// The second configuration's value is lower.
    Lower,
    /// The value is higher.
    Higher,
    /// The interval contains 0.
    Inconclusive,
}

impl Difference {
    pub(crate) fn has_interval(&self) -> bool {
        self.low > f64::NEG_INFINITY || self.high < f64::INFINITY
    }
}

impl Compared {
    /// The statistic of the pooled values of some runs.
    fn of(self, runs: &[Vec<f64>], indexes: impl Iterator<Item = usize>) -> Option<f64> {
        let mut values = Vec::with_capacity(runs.len());
        for index in indexes {
            // Most runs have one value, and copying it as a slice would take most of the time.
            match runs[index][..] {
                [value] => values.push(value),
                _ => values.extend_from_slice(&runs[index]),
            }
        }
        match self {
            Self::Quantile(share) => quantile_of_unsorted(&mut values, share),
            Self::Mean if values.is_empty() => None,
            Self::Mean => Some(values.iter().sum::<f64>() / values.len() as f64),
        }
    }
}

/// Compares two configurations. Each pair contains their values for one seed; a value that was not
/// reached before the end of the run is infinite. The values of all seeds are pooled, so the result
/// is the difference of the statistics that a report shows for each configuration. Whole seeds are
/// resampled. If only some of them are independent, `independent` is their number.
///
/// The result is deterministic. `None` if a configuration has no values, or if both statistics are
/// infinite.
#[must_use]
pub fn compare_paired(
    pairs: &[(Vec<f64>, Vec<f64>)],
    compared: Compared,
    independent: usize,
) -> Option<Difference> {
    let (first, second): (Vec<_>, Vec<_>) = pairs.iter().cloned().unzip();
    let all = || 0..pairs.len();
    let value = compared.of(&first, all())?;
    let estimate = difference(Some(value), compared.of(&second, all()))?;
    let mut resampler = Resampler::new();
    let mut paired = Vec::with_capacity(RESAMPLES);
    let mut unpaired = Vec::with_capacity(RESAMPLES);
    for _ in 0..RESAMPLES {
        let seeds: Vec<usize> = resampler.draw(independent, pairs.len()).collect();
        let [one, same_seeds] = [&first, &second].map(|it| compared.of(it, seeds.iter().copied()));
        let other_seeds = compared.of(&second, resampler.draw(independent, pairs.len()));
        paired.extend(difference(one, same_seeds));
        unpaired.extend(difference(one, other_seeds));
    }
    let runs = pairs.len() as u64;
    let spread = error(&paired);
    let needed = runs_needed(runs, estimate, &unpaired);
    let as_sure = match (spread, error(&unpaired)) {
        (Some(paired), Some(unpaired)) if paired > 0.0 => {
            Some((runs as f64 * (unpaired / paired).powi(2)).ceil() as u64)
        }
        (Some(_) | None, _) => None,
    };
    let is_known = independent >= FEWEST_RUNS || first == second;
    let interval = known_if(is_known, interval(paired)?);
    Some(Difference {
        unpaired_runs_needed: needed,
        unpaired_runs_as_sure: as_sure.filter(|_| is_known),
        ..found(compared, true, runs, (value, estimate), interval)
    })
}

/// Compares two independent samples. Each element contains the values of one run; see
/// [`compare_paired`].
#[must_use]
pub fn compare_unpaired(
    first: &[Vec<f64>],
    second: &[Vec<f64>],
    compared: Compared,
) -> Option<Difference> {
    let value = compared.of(first, 0..first.len())?;
    let estimate = difference(Some(value), compared.of(second, 0..second.len()))?;
    let mut resampler = Resampler::new();
    let mut differences = Vec::with_capacity(RESAMPLES);
    for _ in 0..RESAMPLES {
        let [one, other] = [first, second].map(|it| compared.of(it, resampler.resample(it.len())));
        differences.extend(difference(one, other));
    }
    let fewer = first.len().min(second.len()) as u64;
    let needed = runs_needed(fewer, estimate, &differences);
    let runs = (first.len() + second.len()) as u64;
    let interval = known_if(fewer >= FEWEST_RUNS as u64, interval(differences)?);
    Some(Difference {
        unpaired_runs_needed: needed,
        ..found(compared, false, runs, (value, estimate), interval)
    })
}

fn known_if(is_known: bool, interval: Interval) -> Interval {
    let (low, high) = (f64::NEG_INFINITY, f64::INFINITY);
    if is_known {
        interval
    } else {
        Interval { low, high }
    }
}

fn found(
    compared: Compared,
    paired: bool,
    runs: u64,
    (first, estimate): (f64, f64),
    Interval { low, high }: Interval,
) -> Difference {
    Difference {
        compared,
        paired,
        runs,
        first,
        estimate,
        low,
        high,
        finding: if low > 0.0 {
            Finding::Higher
        } else if high < 0.0 {
            Finding::Lower
        } else {
            Finding::Inconclusive
        },
        unpaired_runs_needed: None,
        unpaired_runs_as_sure: None,
    }
}

/// `None` if a statistic is missing, or if both are infinite.
fn difference(first: Option<f64>, second: Option<f64>) -> Option<f64> {
    Some(second? - first?).filter(|it| !it.is_nan())
}

/// The standard error, estimated by resampling; `None` if some differences are infinite.
fn error(differences: &[f64]) -> Option<f64> {
    if differences.is_empty() || differences.iter().any(|value| value.is_infinite()) {
        return None;
    }
    let count = differences.len() as f64;
    let mean = differences.iter().sum::<f64>() / count;
    let squares = differences.iter().map(|value| (value - mean).powi(2));
    Some((squares.sum::<f64>() / count).sqrt())
}

/// Uses that the standard error is inversely proportional to the square root of the number of runs.
fn runs_needed(runs: u64, difference: f64, unpaired: &[f64]) -> Option<u64> {
    if difference == 0.0 || difference.is_infinite() {
        return None;
    }
    let error = error(unpaired)?;
    Some((runs as f64 * (Z_95 * error / difference).powi(2)).ceil() as u64)
}

#[cfg(test)]
mod tests {
    use rand_chacha::ChaCha8Rng;
    use rand_chacha::rand_core::{Rng, SeedableRng};

    use super::*;

    fn compare(pairs: &[(Vec<f64>, Vec<f64>)], compared: Compared) -> Option<Difference> {
        compare_paired(pairs, compared, pairs.len())
    }

    /// Pairs whose times vary by a second because of the weather, but differ from each other by
    /// only 10 ms.
    fn pairs(runs: u32, slower_ms: f64) -> Vec<(Vec<f64>, Vec<f64>)> {
        let mut random = ChaCha8Rng::seed_from_u64(7);
        let mut even = move || random.next_u64() as f64 / u64::MAX as f64;
        let mut pair = || {
            let weather_ms = 3000.0 + 1000.0 * even();
            let first = weather_ms + 10.0 * even();
            (vec![first], vec![weather_ms + 10.0 * even() + slower_ms])
        };
        (0..runs).map(|_| pair()).collect()
    }

    #[test]
    fn pairing_removes_the_variation_by_the_weather() {
        let found = compare(&pairs(100, 50.0), Compared::Quantile(0.5)).expect("values");
        assert_eq!(found.finding, Finding::Higher);
        assert!((found.estimate - 50.0).abs() < 10.0, "{found:?}");
        assert!(found.low < 50.0 && found.high > 50.0, "{found:?}");
        let needed = found.unpaired_runs_needed.expect("a difference");
        assert!(needed > 500, "{found:?}");
        let back: Vec<_> = (pairs(100, 50.0).into_iter())
            .map(|(first, second)| (second, first))
            .collect();
        let found = compare(&back, Compared::Quantile(0.5)).expect("values");
        assert_eq!(found.finding, Finding::Lower);
    }

    #[test]
    fn equal_configurations_are_inconclusive() {
        let found = compare(&pairs(100, 0.0), Compared::Quantile(0.95)).expect("values");
        assert_eq!(found.finding, Finding::Inconclusive, "{found:?}");
    }

    #[test]
    fn runs_that_never_ended_are_not_dropped() {
        let mut worse = pairs(100, 0.0);
        for pair in worse.iter_mut().take(20) {
            pair.1 = vec![f64::INFINITY];
        }
        let found = compare(&worse, Compared::Quantile(0.95)).expect("one of them is finite");
        assert_eq!(found.finding, Finding::Higher);
        assert_eq!(found.estimate, f64::INFINITY);
        assert_eq!(found.unpaired_runs_needed, None);
        for pair in worse.iter_mut().take(20) {
            pair.0 = vec![f64::INFINITY];
        }
        assert_eq!(compare(&worse, Compared::Quantile(0.95)), None);
    }

    #[test]
    fn an_unpaired_comparison_takes_many_more_runs() {
        let found = compare(&pairs(100, 50.0), Compared::Quantile(0.5)).expect("values");
        let as_sure = found.unpaired_runs_as_sure.expect("both have a width");
        assert!(as_sure > 1000, "{found:?}");
        let (first, second): (Vec<_>, Vec<_>) = pairs(100, 50.0).into_iter().unzip();
        let blind = compare_unpaired(&first, &second, Compared::Quantile(0.5)).expect("values");
        assert_eq!(blind.finding, Finding::Inconclusive, "{blind:?}");
        assert!(!blind.paired && blind.runs == 200);
        let apart: Vec<Vec<f64>> = second.iter().map(|run| vec![run[0] + 3000.0]).collect();
        let seen = compare_unpaired(&first, &apart, Compared::Quantile(0.5)).expect("values");
        assert_eq!(seen.finding, Finding::Higher, "{seen:?}");
    }

    #[test]
    fn means_can_be_compared() {
        let found = compare(&pairs(100, 50.0), Compared::Mean).expect("values");
        assert!((found.estimate - 50.0).abs() < 3.0, "{found:?}");
        assert_eq!(found.finding, Finding::Higher);
        assert_eq!(compare_unpaired(&[vec![1.0]], &[], Compared::Mean), None);
    }

    #[test]
    fn without_pairs_there_is_no_result() {
        assert_eq!(compare(&[], Compared::Quantile(0.5)), None);
    }

    #[test]
    fn the_difference_is_that_of_the_pooled_values() {
        // The medians are 2 and 4.5. With the highest value of each run it would be 2.5 and 5.
        let pairs = [
            (vec![1.0, 2.0, 3.0], vec![4.0, 5.0]),
            (vec![], vec![9.0]),
            (vec![2.0], vec![1.0]),
        ];
        let found = compare(&pairs, Compared::Quantile(0.5)).expect("values");
        assert_eq!((found.first, found.estimate), (2.0, 2.5));
    }

    #[test]
    fn fewer_independent_seeds_give_a_wider_interval() {
        let width = |independent| {
            let found = compare_paired(&pairs(100, 50.0), Compared::Mean, independent);
            let found = found.expect("values");
            found.high - found.low
        };
        let ratio = width(9) / width(100);
        assert!((2.5..4.5).contains(&ratio), "{ratio}");
    }

    #[test]
    fn five_runs_decide_nothing_and_six_can() {
        let findings = |runs| {
            let pairs = pairs(runs, 5000.0);
            let (first, second): (Vec<_>, Vec<_>) = pairs.iter().cloned().unzip();
            let unpaired = compare_unpaired(&first, &second, Compared::Mean);
            [compare(&pairs, Compared::Mean), unpaired].map(|it| it.map(|it| it.finding))
        };
        assert_eq!(findings(5), [Some(Finding::Inconclusive); 2]);
        assert_eq!(findings(6), [Some(Finding::Higher); 2]);
    }

    #[test]
    fn the_interval_is_deterministic() {
        let values = pairs(50, 5.0);
        assert_eq!(
            compare(&values, Compared::Quantile(0.9)),
            compare(&values, Compared::Quantile(0.9))
        );
    }
}
