//! Short runs with one more fault of the weather, and the yearly rates that follow from them.
//!
//! Each run has a weight: the number of faults per year that it represents. The weighted sum over the runs of one seed
//! estimates the rate. [`Estimate`] combines the sums of all seeds, and adds an interval.

use redrill_sim::checkers::{Findings, Verdict};
use redrill_sim::scenario::{Measure, Unit};

use super::estimate::{Draw, Estimate};
use super::failures::{failures, real_failovers, survived_gaps};
use super::{PerDay, SweepData};
use crate::results::measures::Measures;
use crate::results::summary::RunSummary;
use crate::results::summary::weather_run::{Harm, WeatherRun, WeatherRunKind};

pub(crate) const DAYS_PER_YEAR: f64 = 365.25;

/// In older simulations, a seed without a [`WeatherRun`] had drawn no fault.
const FIRST_WITH_OMISSIONS: u32 = 14;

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
            lower_bounds: self.counted(Measure::ALL.iter().copied()),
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

/// Whether a seed counts for the rates of the weather. Rounds leave out its runs with one more fault, if only other
/// objectives need more seeds. `all` are the seeds of its configuration.
pub(super) fn samples_weather(all: &[RunSummary]) -> impl Fn(&RunSummary) -> bool + use<> {
    let has_rates = all.iter().any(|run| !run.weather_runs.is_empty());
    move |run| {
        !has_rates || !run.weather_runs.is_empty() || run.simulation < Some(FIRST_WITH_OMISSIONS)
    }
}

/// The runs with one more fault, for each seed that counts.
pub(super) fn by_seed(runs: &[RunSummary]) -> Vec<&[WeatherRun]> {
    let counts = samples_weather(runs);
    let seeds = runs.iter().filter(|run| counts(run));
    seeds.map(|run| run.weather_runs.as_slice()).collect()
}

pub(super) fn after_drift(run: &RunSummary) -> Option<&[WeatherRun]> {
    run.measures.as_ref()?.weather_after_drift.as_deref()
}

/// With both placements.
pub(super) fn all_of(run: &RunSummary) -> impl Iterator<Item = &WeatherRun> + Clone {
    run.weather_runs
        .iter()
        .chain(after_drift(run).unwrap_or_default())
}

/// With the placement of the drill, and after the masters have drifted.
pub(super) type Rates = [PerDay; 2];

/// `value` is `None` for a run whose fault cannot change it.
fn of_weather(
    runs: &[RunSummary],
    value: impl Fn(&WeatherRun) -> Option<f64>,
    per_day: impl Fn(Estimate) -> PerDay,
) -> Rates {
    let draws = |runs: &[WeatherRun]| {
        runs.iter()
            .filter_map(|run| Some(Draw::new(run.per_year, value(run)?)))
            .collect()
    };
    let rate = |seeds: Vec<_>| {
        per_day(Estimate::of(
            &seeds.into_iter().map(draws).collect::<Vec<_>>(),
        ))
    };
    let first = rate(by_seed(runs));
    if runs.iter().all(|run| after_drift(run).is_none()) {
        return [first; 2];
    }
    let counts = samples_weather(runs);
    let seeds = runs.iter().filter(|run| counts(run));
    let later = rate(
        seeds
            .map(|run| after_drift(run).unwrap_or(&run.weather_runs))
            .collect(),
    );
    [first, later]
}

/// The first estimate, with an interval for both.
fn covering([first, later]: Rates) -> PerDay {
    PerDay {
        low: first.low.min(later.low),
        // Only runs that saw no harm have no upper bound.
        high: first
            .high
            .map(|high| later.high.map_or(high, |other| high.max(other))),
        ..first
    }
}

/// The rate of a measure per cluster and day. `None` if it does not add up, or if the drill has nothing
/// that could cause it. Real failures count as
/// often as the user says, and the weather as often as the drill says.
pub(super) fn rate(measure: Measure, data: &SweepData, runs: &[RunSummary]) -> Option<PerDay> {
    rates(measure, data, runs).map(covering)
}

pub(super) fn rates(measure: Measure, data: &SweepData, runs: &[RunSummary]) -> Option<Rates> {
    Harm::default().value(measure)?;
    let needs_weather = matches!(measure, Measure::FalseFailovers | Measure::Mistakes);
    if needs_weather && !data.has_weather {
        return None;
    }
    let value = |run: &WeatherRun| {
        let value = run.harm.unwrap_or_default().value(measure);
        value.filter(|_| run.can_change(measure))
    };
    let measured = || runs.iter().filter_map(|run| run.measures.as_ref());
    let failed = measured().map(failures).sum::<usize>();
    let of_failures = (failed > 0).then(|| {
        let weight = data.failures_per_year * measured().count() as f64 / failed as f64;
        let draw = |run| vec![Draw::new(weight, of_real_failures(measure, run))];
        Estimate::of(&measured().map(draw).collect::<Vec<_>>())
    });
    Some(of_weather(runs, value, |found| {
        // A real failure is no reason to replace another master. If none did, its bound would hide a low rate of the weather.
        let added =
            of_failures.filter(|added| !needs_weather || added.has_events() || !found.has_events());
        added
            .map_or(found, |added| found.plus(added))
            .per_day(measure.unit() == Unit::Number, recorded_years(data))
    }))
}

/// For how long per day a shard takes no writes because of faults that end without a failover, ms.
pub(super) fn pause_rate(data: &SweepData, runs: &[RunSummary]) -> PerDay {
    let rate = covering(of_weather(
        runs,
        |run| Some(run.harm.unwrap_or_default().pause_ms),
        |found| found.per_day(false, recorded_years(data)),
    ));
    // With few seeds, a rare fault may have had no run at all. So nothing observed is no proof.
    let high = rate.high.filter(|_| rate.amount > 0.0);
    PerDay { high, ..rate }
}

/// How often per day something happens that loses writes, however many.
pub(super) fn loss_rate(data: &SweepData, runs: &[RunSummary]) -> PerDay {
    let happened = |lost: u64| f64::from(u8::from(lost > 0));
    let value = |run: &WeatherRun| {
        let lost = happened(run.harm.unwrap_or_default().lost_acked_writes);
        run.can_change(Measure::LostAckedWrites).then_some(lost)
    };
    let measured = runs.iter().filter_map(|run| run.measures.as_ref());
    let draw = |run: &Measures| {
        vec![Draw::new(
            data.failures_per_year,
            happened(run.lost_acked_writes),
        )]
    };
    let of_failures = Estimate::of(&measured.map(draw).collect::<Vec<_>>());
    covering(of_weather(runs, value, |found| {
        found.plus(of_failures).per_day(true, recorded_years(data))
    }))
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
        Measure::Failovers => real_failovers(run) as f64,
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
    let other = run.failovers.len() - real_failovers(run);
    let real = failures(run);
    real as f64 / (real + other).max(1) as f64
}

#[cfg(test)]
mod tests {
    use redrill_sim::weather::WeatherKind;

    use super::*;
    use crate::results::measures::ShardOutage;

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
}
