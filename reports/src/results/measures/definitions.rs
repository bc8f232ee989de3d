//! For each measure: where its values are, which evidence they need, and where results show it.
//!
//! Expectations, sweeps and reports read measures only through this table.

use redrill_sim::scenario::Measure;
use redrill_sim::trace::Evidence;
use redrill_sim::weather::WeatherKind;
use rustc_hash::FxHashMap;

use super::{Failover, FailoverHow, Measures, OutageReason, ShardOutage, Value, rounded_to_us};

#[derive(Clone, Copy, Debug)]
pub(crate) struct Definition {
    /// Without this evidence, the measure is unknown.
    pub(super) reads: &'static [Evidence],
    pub(super) source: Source,
    pub(super) headline: Headline,
    /// Whether `redrill compare` shows it.
    pub(crate) is_compared: bool,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Source {
    /// One value, if the run has it.
    Run(fn(&Measures) -> Option<f64>),
    /// A time of each failover.
    Failovers(fn(&Failover) -> Option<f64>),
    /// The same for those with a fault from which to count.
    CausedFailovers(fn(&Failover) -> Option<f64>),
    /// Any number of values, of which some can be lower bounds.
    Other(fn(&Measures, Scope) -> Vec<Value>),
}

/// Which failovers and outages give values.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Scope {
    /// A limit covers what it names, whatever the cause.
    All,
    /// For the quantiles of a sweep, in which a thousand short pauses would hide ten long outages.
    Failures,
}

impl Scope {
    fn includes(self, run: &Measures, weather: Option<WeatherKind>, host_survived: bool) -> bool {
        self == Self::All || !host_survived && !run.is_background(weather)
    }
}

impl Measures {
    /// Whether a sweep leaves this weather to its yearly rates, as it does pauses and spells. A zone can also lose power. That
    /// is the failure of a drill without steps.
    pub(crate) fn is_background(&self, weather: Option<WeatherKind>) -> bool {
        weather == Some(WeatherKind::Disturbance)
            || weather == Some(WeatherKind::ZoneOutage) && !self.steps.is_empty()
    }
}

/// Whether the result of a single run begins with the measure.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Headline {
    Never,
    IfAboveZero,
    Always,
}

impl Definition {
    pub(crate) fn of(measure: Measure) -> Self {
        use Evidence::{BusTraffic, Drill, FailMarks, Operations, Roles, Suspicions, Votes};
        use Source::{CausedFailovers, Failovers, Other, Run};
        let new = |reads, source| Self {
            reads,
            source,
            headline: Headline::Never,
            is_compared: true,
        };
        match measure {
            Measure::FailoverTime => new(&[Roles], Other(failover_times)),
            Measure::DetectionTime => new(&[Suspicions], CausedFailovers(|it| it.first_pfail_ms)),
            Measure::AgreementTime => new(
                &[Suspicions, FailMarks],
                CausedFailovers(Failover::agreement_ms),
            ),
            Measure::ElectionDelay => new(
                &[FailMarks, Votes],
                CausedFailovers(Failover::election_delay_ms),
            ),
            Measure::VoteTime => new(&[Votes], CausedFailovers(Failover::vote_ms)),
            Measure::ConvergenceTime => new(&[Roles], Failovers(Failover::convergence_ms)),
            Measure::CatchUpTime => new(&[Operations], Failovers(Failover::catch_up_ms)),
            Measure::WriteGap => new(&[Operations], Other(write_gaps)),
            Measure::ReadGap => new(&[Operations], Other(read_gaps)),
            Measure::WriteUnavailability => {
                new(&[Operations], Run(|it| Some(it.write_unavailable_ms)))
            }
            Measure::ReadUnavailability => {
                new(&[Operations], Run(|it| Some(it.read_unavailable_ms)))
            }
            Measure::CoverageGap => {
                new(&[Roles], Run(|it| Some(it.coverage_gap_ms))).headline(Headline::Always)
            }
            Measure::LostAckedWrites => {
                new(&[Operations], Run(|it| Some(it.lost_acked_writes as f64)))
            }
            Measure::Loss => new(&[Operations], Run(|run| Some(run.loss_ms()))).not_compared(),
            Measure::FalseFailovers => {
                new(&[Drill, Roles], Run(|it| Some(it.false_failovers as f64)))
            }
            Measure::Failovers => {
                new(&[Roles], Run(|it| Some(it.failovers.len() as f64))).not_compared()
            }
            Measure::Mistakes => new(
                &[Drill, Suspicions, FailMarks],
                Run(|it| Some(it.mistakes.count() as f64)),
            ),
            Measure::MistakeTime => {
                new(&[Drill, Suspicions, FailMarks], Other(mistake_times)).not_compared()
            }
            Measure::FailedOperations => {
                new(&[Operations], Run(|it| it.operations.failed_share)).not_compared()
            }
            Measure::LatencyP99 => {
                new(&[Operations], Run(|it| Some(it.operations.latency?.p99_ms))).not_compared()
            }
            Measure::DualMasterTime => new(&[Operations, Roles], Run(|it| Some(it.dual_master_ms)))
                .headline(Headline::IfAboveZero)
                .not_compared(),
            Measure::BusBandwidth => new(&[BusTraffic], Run(|it| it.bus_bytes_per_node_s)),
            // An unknown count is incomplete, and so becomes a lower bound of 0.
            Measure::StaleReads => new(
                &[Operations],
                Run(|run| Some(run.stale_reads.unwrap_or(0) as f64)),
            )
            .headline(Headline::IfAboveZero),
            Measure::RepeatedWrites => new(&[Operations], Run(repeated_writes)).not_compared(),
        }
    }

    const fn headline(mut self, headline: Headline) -> Self {
        self.headline = headline;
        self
    }

    const fn not_compared(mut self) -> Self {
        self.is_compared = false;
        self
    }
}

impl Measures {
    /// The values of a measure in this run.
    #[must_use]
    pub fn values(&self, measure: Measure) -> Vec<Value> {
        self.values_in(Scope::All, measure)
    }

    pub(crate) fn values_in(&self, scope: Scope, measure: Measure) -> Vec<Value> {
        match Definition::of(measure).source {
            Source::Run(of) => {
                let at_least = self.why_incomplete(measure).is_some();
                Vec::from_iter(of(self).map(|value| Value { value, at_least }))
            }
            Source::Failovers(of) => timed(self, scope)
                .filter_map(of)
                .map(Value::exact)
                .collect(),
            Source::CausedFailovers(of) => caused(self, scope)
                .filter_map(of)
                .map(Value::exact)
                .collect(),
            Source::Other(of) => of(self, scope),
        }
    }

    /// The measures with which the result of this run begins.
    pub fn headlines(&self) -> impl Iterator<Item = (Measure, Value)> {
        Measure::ALL.iter().filter_map(|&measure| {
            let is_shown = |it: &Value| match Definition::of(measure).headline {
                Headline::Never => false,
                Headline::IfAboveZero => it.value > 0.0,
                Headline::Always => true,
            };
            Some((measure, self.values(measure).into_iter().find(is_shown)?))
        })
    }
}

fn timed(run: &Measures, scope: Scope) -> impl Iterator<Item = &Failover> {
    let open: Vec<_> = run.outages.iter().filter(|outage| outage.is_open).collect();
    let mut shards = FxHashMap::default();
    run.failovers.iter().filter(move |failover| {
        let shard = shards
            .get(&failover.node)
            .copied()
            .unwrap_or(&failover.node);
        shards.insert(&failover.promoted, shard);
        let mut own = open.iter().filter(|outage| outage.shard == *shard);
        scope.includes(run, failover.weather, failover.host_survived())
            && !own.any(|outage| follows_healing(failover, outage))
    })
}

/// If the drill ended during an outage, a later promotion may only follow from our healing. The
/// outage stands for it, as a lower bound.
fn follows_healing(failover: &Failover, open: &ShardOutage) -> bool {
    let end_ms = open.from_ms + open.lasted_ms;
    let spans_the_end = |at_ms: f64| (at_ms..=at_ms + failover.won_ms).contains(&end_ms);
    failover.step.is_none() && failover.fault_at_ms.is_some_and(spans_the_end)
}

fn caused(run: &Measures, scope: Scope) -> impl Iterator<Item = &Failover> {
    timed(run, scope).filter(|it| it.fault_at_ms.is_some())
}

/// An outage that a failover should have ended, and did not, is a lower bound.
fn failover_times(run: &Measures, scope: Scope) -> Vec<Value> {
    let won = timed(run, scope).filter_map(|failover| {
        let origin_ms = failover.fault_at_ms?;
        // If an operator forces the failover of a lost master, the time before the command counts too. A master
        // that hands over in its own shutdown was not lost before.
        let lost = run.outages.iter().find(|outage| {
            failover.how != FailoverHow::Automatic
                && (outage.step, outage.weather) != (failover.step, failover.weather)
                && outage.reason == OutageReason::MasterLost
                && outage.successor.as_ref() == Some(&failover.promoted)
                && (0.0..=outage.lasted_ms).contains(&rounded_to_us(origin_ms - outage.from_ms))
        });
        Some(Value::exact(
            failover.won_ms + lost.map_or(0.0, |outage| origin_ms - outage.from_ms),
        ))
    });
    let missing = run.outages.iter().filter(|outage| {
        // A pause never needs a failover. Any other fault may still have become a failure.
        let may_fail = !outage.host_survived()
            || scope == Scope::All && outage.weather == Some(WeatherKind::Disturbance);
        let is_undecided = outage.is_open && outage.reason == OutageReason::MasterLost && may_fail;
        outage.stands_alone()
            && (outage.deserved_failover || is_undecided)
            && scope.includes(run, outage.weather, false)
    });
    won.chain(missing.map(|it| Value::at_least(it.lasted_ms)))
        .collect()
}

fn write_gaps(run: &Measures, scope: Scope) -> Vec<Value> {
    gaps(
        run,
        scope,
        |it| (it.write_gap_ms, it.write_gap_is_open),
        |it| (it.write_gap_ms, it.write_gap_is_open),
    )
}

fn read_gaps(run: &Measures, scope: Scope) -> Vec<Value> {
    gaps(
        run,
        scope,
        |it| (it.read_gap_ms, it.read_gap_is_open),
        |it| (it.read_gap_ms, it.read_gap_is_open),
    )
}

/// The gaps of clients: one for each failover, and one for each outage without a failover. One dead shard can stop all
/// others, and their gaps would outnumber its own. So of these only the longest counts, and only if no gap is longer.
fn gaps(
    run: &Measures,
    scope: Scope,
    of_failover: fn(&Failover) -> (Option<f64>, bool),
    of_outage: fn(&ShardOutage) -> (Option<f64>, bool),
) -> Vec<Value> {
    let value = |(ms, at_least): (Option<f64>, bool)| {
        Some(Value {
            value: ms?,
            at_least,
        })
    };
    let outages = run.outages.iter().filter(|outage| {
        outage.stands_alone() && scope.includes(run, outage.weather, outage.host_survived())
    });
    let own = timed(run, scope)
        .map(of_failover)
        .chain(outages.map(of_outage));
    let mut gaps: Vec<Option<Value>> = own.map(value).collect();
    let listed = run
        .outages
        .iter()
        .filter_map(|outage| Some((outage, value(of_outage(outage))?)));
    if scope == Scope::All
        && let Some((outage, longest)) =
            listed.max_by(|(_, one), (_, other)| one.value.total_cmp(&other.value))
        && gaps.iter().flatten().all(|gap| gap.value < longest.value)
    {
        // An outage can begin before the command that ends it, and still has only one gap.
        match timed(run, scope).position(|failover| answers(failover, outage)) {
            Some(position) => {
                let at_least = longest.at_least || gaps[position].is_some_and(|own| own.at_least);
                gaps[position] = Some(Value {
                    at_least,
                    ..longest
                });
            }
            None => gaps.push(Some(longest)),
        }
    }
    gaps.into_iter().flatten().collect()
}

fn answers(failover: &Failover, outage: &ShardOutage) -> bool {
    let is_in_time = |at_ms: f64| at_ms + failover.won_ms >= outage.from_ms;
    outage.failed_over
        && outage
            .successor
            .as_ref()
            .is_none_or(|successor| *successor == failover.promoted)
        && failover.fault_at_ms.is_none_or(is_in_time)
}

fn mistake_times(run: &Measures, _: Scope) -> Vec<Value> {
    let ended = run.mistakes.lengths_ms.iter().copied().map(Value::exact);
    let open = run.mistakes.open_ms.iter().copied().map(Value::at_least);
    ended.chain(open).collect()
}

/// A run without programs has no value.
fn repeated_writes(run: &Measures) -> Option<f64> {
    run.programs.first()?;
    let each = run
        .programs
        .iter()
        .map(|program| Some(program.repeated_writes.as_ref()?.certain as f64));
    each.sum()
}
