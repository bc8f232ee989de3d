//! Short runs with one more fault of the weather, and the yearly rates that follow from them.
//!
//! A run stands for a known number of faults per year, its weight. So the rate of an event is the
//! weighted sum of what the runs found. Its interval is that of Fay and Feuer, "Confidence intervals for
//! directly standardized rates" (1997): a gamma distribution, which is exact if all weights are equal.

use redrill_sim::checkers::{Findings, Verdict};
use redrill_sim::scenario::{Measure, Unit};
use statrs::distribution::{ContinuousCDF, Gamma};

use super::failures::{failures, survived_gaps};
use super::{PerDay, SweepData};
use crate::results::measures::Measures;
use crate::results::summary::RunSummary;
use crate::results::summary::weather_run::{Harm, WeatherRun, WeatherRunKind};

pub(crate) const DAYS_PER_YEAR: f64 = 365.25;

const MS_PER_YEAR: f64 = DAYS_PER_YEAR * 86_400_000.0;

impl WeatherRun {
    /// A run in which nothing happened.
    #[must_use]
    pub const fn new(kind: WeatherRunKind, per_year: f64) -> Self {
        Self {
            kind,
            per_year,
            verdict: Verdict::Valid,
            problem: None,
            harm: None,
            lower_bounds: Vec::new(),
        }
    }

    /// Adds what the run measured. A short fault alone causes no suspicion, and a partial one no
    /// failover. If another one helped, a run with both of them counts it.
    #[must_use]
    pub fn with(self, run: &Measures, findings: &Findings) -> Self {
        let mut harm = Harm::of(run);
        match self.kind {
            WeatherRunKind::Crash => harm.failure_ms += further_gaps_ms(run),
            WeatherRunKind::Long | WeatherRunKind::Partial | WeatherRunKind::Short => {
                harm.pause_ms += further_gaps_ms(run)
            }
        }
        if self.kind == WeatherRunKind::Short {
            (harm.failovers, harm.false_failovers, harm.mistakes) = (0, 0, 0);
            (harm.lost_acked_writes, harm.false_failover_ms) = (0, 0.0);
        }
        if self.kind == WeatherRunKind::Partial {
            (harm.failovers, harm.false_failovers) = (0, 0);
            harm.false_failover_ms = 0.0;
        }
        let broken = findings.violations.iter();
        let broken = broken.map(|it| format!("{}: {}", it.code.label(), it.words));
        let unknown = findings.unknowns.iter().map(|it| it.words.clone());
        let of_programs = run
            .programs
            .iter()
            .flat_map(|program| program.failure_words().cloned());
        Self {
            verdict: findings.verdict(),
            problem: broken.chain(unknown).chain(of_programs).next(),
            harm: (harm != Harm::default()).then_some(harm),
            lower_bounds: self.counted(run.lower_bounds.keys().copied()),
            ..self
        }
    }

    /// The run could not be judged.
    #[must_use]
    pub fn unknown(self, why: String) -> Self {
        Self {
            verdict: Verdict::Unknown,
            problem: Some(why),
            lower_bounds: self.counted(Measure::ALL.into_iter()),
            ..self
        }
    }

    /// Those of `measures` to whose rates this run adds.
    fn counted(&self, measures: impl Iterator<Item = Measure>) -> Vec<Measure> {
        measures
            .filter(|it| it.adds_up() && self.can_change(*it))
            .collect()
    }

    /// Whether such a fault can change this measure at all.
    const fn can_change(&self, measure: Measure) -> bool {
        match self.kind {
            WeatherRunKind::Long | WeatherRunKind::Crash => true,
            WeatherRunKind::Partial => matches!(
                measure,
                Measure::Mistakes | Measure::WriteUnavailability | Measure::ReadUnavailability
            ),
            WeatherRunKind::Short => matches!(
                measure,
                Measure::WriteUnavailability | Measure::ReadUnavailability
            ),
        }
    }
}

impl Harm {
    fn of(run: &Measures) -> Self {
        let mistaken = run.failovers.iter().filter(|it| it.is_false);
        let false_failover_ms: f64 = mistaken.filter_map(|it| it.write_gap_ms).sum();
        let survived_ms: f64 = survived_gaps(run).sum();
        Self {
            failovers: run.failovers.len() as u64,
            false_failovers: run.false_failovers,
            mistakes: run.mistakes.count() as u64,
            lost_acked_writes: run.lost_acked_writes,
            write_unavailable_ms: run.write_unavailable_ms,
            read_unavailable_ms: run.read_unavailable_ms,
            failure_ms: real_gaps(run).sum(),
            false_failover_ms,
            pause_ms: (survived_ms - false_failover_ms).max(0.0),
        }
    }

    /// `None` for measures that do not add up.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "most measures do not add up"
    )]
    const fn value(&self, measure: Measure) -> Option<f64> {
        Some(match measure {
            Measure::Failovers => self.failovers as f64,
            Measure::FalseFailovers => self.false_failovers as f64,
            Measure::Mistakes => self.mistakes as f64,
            Measure::LostAckedWrites => self.lost_acked_writes as f64,
            Measure::WriteUnavailability => self.write_unavailable_ms,
            Measure::ReadUnavailability => self.read_unavailable_ms,
            _ => return None,
        })
    }
}

/// The write gaps of masters that really failed, ms.
fn real_gaps(run: &Measures) -> impl Iterator<Item = f64> {
    let failovers = run.real_failovers().filter(|it| !it.is_false);
    let outages = run.unresolved_outages().filter(|it| it.weather.is_some());
    let gaps = failovers.map(|it| it.write_gap_ms);
    gaps.chain(outages.map(|it| it.write_gap_ms)).flatten()
}

/// The write gaps of outages that only follow from the fault, for example because a master lacks replicas. One gap can span
/// several outages, and counts once.
fn further_gaps_ms(run: &Measures) -> f64 {
    let of_failovers = run.failovers.iter().filter_map(|it| it.write_gap_ms);
    let counted = Vec::from_iter(of_failovers.chain(survived_gaps(run)).chain(real_gaps(run)));
    let further = run.unresolved_outages().filter(|it| it.weather.is_none());
    further
        .filter_map(|it| it.write_gap_ms)
        .filter(|it| !counted.contains(it))
        .sum()
}

/// What a seed says about the harm by the weather per year. The mean over the seeds is the rate. Older
/// runs say what happened in the time that they observed.
pub(super) fn per_year(measure: Measure, run: &RunSummary) -> Option<f64> {
    Harm::default().value(measure)?;
    if run.weather_runs.is_empty() {
        let measures = run.measures.as_ref().filter(|it| it.observed_ms > 0.0)?;
        let years = measures.observed_ms / MS_PER_YEAR;
        return Some(Harm::of(measures).value(measure)? / years);
    }
    let runs = run.weather_runs.iter();
    Some(
        runs.filter_map(|it| Some(it.per_year * it.harm?.value(measure)?))
            .sum(),
    )
}

/// The rate of a measure per cluster and day. `None` if it does not add up, or if the drill has nothing
/// that could cause it. Real failures count as
/// often as the user says, and the weather as often as the drill says.
pub(super) fn rate(measure: Measure, data: &SweepData, runs: &[RunSummary]) -> Option<PerDay> {
    Harm::default().value(measure)?;
    let needs_weather = matches!(measure, Measure::FalseFailovers | Measure::Mistakes);
    if needs_weather && !data.has_weather {
        return None;
    }
    let mut found = WeightedSum::default();
    let seeds = runs.len().max(1) as f64;
    for run in runs.iter().flat_map(|run| &run.weather_runs) {
        if run.can_change(measure) {
            let value = run.harm.and_then(|harm| harm.value(measure));
            found.add(run.per_year / seeds, value.unwrap_or(0.0));
        }
    }
    let measured = || runs.iter().filter_map(|run| run.measures.as_ref());
    let failed = measured().map(failures).sum::<usize>();
    if failed > 0 {
        let weight = data.failures_per_year / failed as f64;
        for run in measured() {
            found.add(weight, of_real_failures(measure, run));
        }
    }
    let is_count = measure.unit() == Unit::Number;
    Some(found.per_day(is_count, recorded_years(data)))
}

/// For how long per day a shard takes no writes because of faults that end without a failover, ms.
pub(super) fn pause_rate(data: &SweepData, runs: &[RunSummary]) -> PerDay {
    let mut found = WeightedSum::default();
    let seeds = runs.len().max(1) as f64;
    for run in runs.iter().flat_map(|run| &run.weather_runs) {
        found.add(run.per_year / seeds, run.harm.map_or(0.0, |it| it.pause_ms));
    }
    // With few seeds, a rare fault may have had no run at all. So nothing observed is no proof.
    let rate = found.per_day(false, recorded_years(data));
    let high = rate.high.filter(|_| rate.amount > 0.0);
    PerDay { high, ..rate }
}

fn recorded_years(data: &SweepData) -> Option<f64> {
    data.recorded_ms.map(|ms| ms / 86_400_000.0 / DAYS_PER_YEAR)
}

/// What real failures did in a run. The weather went on meanwhile, but its own runs count that.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "most measures do not add up"
)]
fn of_real_failures(measure: Measure, run: &Measures) -> f64 {
    match measure {
        Measure::Failovers => run.real_failovers().count() as f64,
        Measure::FalseFailovers => {
            let mistaken = run.failovers.iter().filter(|it| it.is_false);
            mistaken.filter(|it| it.weather.is_none()).count() as f64
        }
        Measure::LostAckedWrites => run.lost_acked_writes as f64 * share_of_failures(run),
        Measure::WriteUnavailability => run.write_unavailable_ms,
        Measure::ReadUnavailability => run.read_unavailable_ms,
        _ => 0.0,
    }
}

/// The log does not say which failover lost a write, so losses are divided equally.
pub(super) fn share_of_failures(run: &Measures) -> f64 {
    let other = run.failovers.iter().filter(|it| it.host_survived()).count();
    let real = failures(run);
    real as f64 / (real + other).max(1) as f64
}

/// A sum of values that each stand for a number of events per year.
#[derive(Clone, Copy, Debug, Default)]
struct WeightedSum {
    sum: f64,
    squares: f64,
    /// Number of values above 0, and their sum without weights.
    hits: u64,
    amount: f64,
    greatest_weight: f64,
}

impl WeightedSum {
    fn add(&mut self, weight: f64, value: f64) {
        self.greatest_weight = self.greatest_weight.max(weight);
        if value > 0.0 {
            self.sum += weight * value;
            self.squares += (weight * value).powi(2);
            self.hits += 1;
            self.amount += value;
        }
    }

    /// A recording of one year contains one sample of the faults of a year, so the interval cannot be
    /// narrower than that of its events. Nor does it exclude a longer fault than those that it contains.
    fn per_day(mut self, is_count: bool, recorded_years: Option<f64>) -> PerDay {
        // How much one more event would add.
        let usual = match self.hits {
            0 => is_count.then_some(1.0),
            hits => Some(self.amount / hits as f64),
        };
        if let Some(years) = recorded_years {
            self.squares += self.sum * usual.unwrap_or(0.0) / years;
            self.greatest_weight = self.greatest_weight.max(1.0 / years);
        }
        let (low, high) = gamma_interval(
            self.sum,
            self.squares,
            self.greatest_weight * usual.unwrap_or(0.0),
        );
        PerDay {
            amount: self.amount,
            estimate: self.sum / DAYS_PER_YEAR,
            low: low / DAYS_PER_YEAR,
            high: (usual.is_some() || self.greatest_weight == 0.0).then_some(high / DAYS_PER_YEAR),
        }
    }
}

/// The 95 % interval of a weighted sum of Poisson counts with this variance. `jump` is what one more
/// event would add at most.
fn gamma_interval(sum: f64, variance: f64, jump: f64) -> (f64, f64) {
    let quantile = |mean: f64, variance: f64, share: f64| {
        // The quantile function is only precise for a scale of 1.
        let scale = variance / mean;
        let gamma = Gamma::new(mean / scale, 1.0);
        gamma.map_or(mean, |gamma| gamma.inverse_cdf(share) * scale)
    };
    let low = match sum > 0.0 {
        true => quantile(sum, variance, 0.025),
        false => 0.0,
    };
    let high = match jump > 0.0 || sum > 0.0 {
        true => quantile(sum + jump, variance + jump * jump, 0.975),
        false => 0.0,
    };
    (low, high)
}

#[cfg(test)]
mod tests {
    use redrill_sim::weather::WeatherKind;

    use super::*;
    use crate::results::measures::ShardOutage;
    use crate::statistics::poisson_rate;

    #[test]
    fn with_equal_weights_the_interval_is_that_of_a_poisson_rate() {
        for events in [0, 1, 10, 100] {
            let mut sum = WeightedSum::default();
            for run in 0..200 {
                sum.add(3.0, f64::from(u8::from(run < events)));
            }
            let found = sum.per_day(true, None);
            let exact = poisson_rate(f64::from(events), DAYS_PER_YEAR / 3.0).expect("a rate");
            assert!(
                (found.low - exact.low).abs() < 1e-9 * exact.high,
                "{found:?}"
            );
            assert!((found.high.expect("a bound") / exact.high - 1.0).abs() < 1e-9);
        }
    }

    #[test]
    fn an_outage_that_follows_from_a_pause_is_no_real_failure_and_counts_once() {
        let outage = |weather, gap_ms| ShardOutage {
            weather,
            write_gap_ms: Some(gap_ms),
            ..ShardOutage::default()
        };
        let run = Measures {
            outages: vec![
                outage(Some(WeatherKind::VmSteal), 5000.0),
                outage(None, 5000.0),
                outage(None, 2000.0),
            ],
            ..Measures::default()
        };
        let found = WeatherRun::new(WeatherRunKind::Long, 1.0).with(&run, &Findings::default());
        assert_eq!(
            found.harm.map(|it| (it.failure_ms, it.pause_ms)),
            Some((0.0, 7000.0))
        );
    }

    #[test]
    fn what_no_fault_can_cause_is_exactly_zero() {
        let nothing = WeightedSum::default().per_day(true, None);
        assert_eq!((nothing.estimate, nothing.high), (0.0, Some(0.0)));
    }

    #[test]
    fn what_a_recorded_day_does_not_contain_can_happen_three_times_a_day() {
        let nothing = WeightedSum::default().per_day(true, Some(1.0 / DAYS_PER_YEAR));
        assert_eq!(nothing.estimate, 0.0);
        assert!((nothing.high.expect("a bound") - 3.689).abs() < 1e-3);
    }

    #[test]
    fn more_runs_of_a_short_recording_do_not_narrow_the_interval() {
        let width = |runs: u32| {
            let mut sum = WeightedSum::default();
            for run in 0..runs {
                sum.add(100.0 / f64::from(runs), f64::from(run % 2));
            }
            let rate = sum.per_day(true, Some(1.0 / 12.0));
            rate.high.expect("a bound") - rate.low
        };
        assert!(width(100_000) > 0.9 * width(1000));
    }
}
