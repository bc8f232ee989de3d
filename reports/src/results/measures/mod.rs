//! Measures a run: phases of failovers, outages, lost writes, client operations.
//!
//! The definitions are those of our measurements on real servers, so that the results can be
//! compared. Times of a failover count from the fault that caused it. PFAIL and FAIL are those of
//! the first node that reported them, `state_ok_ms` is that of the last unaffected node, and the
//! write gap is what clients of the failed master's slots observed.

mod aftermath;
mod assumptions;
mod availability;
mod bus;
mod definitions;
mod failovers;
mod late_programs;
mod loss;
mod lower_bounds;
mod meanwhile;
mod mistakes;
mod old_data;
mod outages;
mod own_figures;
pub mod programs;
mod redirects;
mod run_facts;
mod side_effects;
mod stale_reads;
mod stories;
mod stranded_clients;
mod subjects;
mod supervised;
#[cfg(test)]
mod tests;
mod unfinished;
mod unprotected;
mod upper_bounds;

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroUsize;

use litemap::LiteMap;
use redrill_sim::checkers::{ClusterModel, Findings, LossGroup, StepWrites};
use redrill_sim::scenario::Measure;
use redrill_sim::trace::{Event, Operation, Outcome, Trace};
use serde::{Deserialize, Serialize};

use crate::history::{History, RunTimes, ms, since_ms};
pub use crate::results::facts::Blame;
use crate::results::summary::weather_run::WeatherRun;
use crate::statistics::quantile;

pub use aftermath::{Aftermath, Problem};
pub(crate) use definitions::{Definition, Scope};
pub use failovers::{Failover, FailoverHow};
pub use loss::{Extent, ShardLoss};
pub use lower_bounds::Value;
pub use mistakes::Mistakes;
pub use old_data::lost_unsaved;
pub use outages::{OutageReason, ShardOutage};
pub(crate) use run_facts::RunFacts;
pub use side_effects::SideEffect;
pub use stories::{Because, Story, StoryEvent, StoryEventKind};
pub(crate) use stories::{MOST_LINES, Moment, Subject, Tale, arranged, lines};
pub(crate) use subjects::Sample;
pub use unprotected::longest_without_replica_ms;
pub use unprotected::{Exposure, exposure};

use aftermath::States;
use availability::Availability;
use bus::Bus;
use mistakes::MistakeRecorder;
use programs::ProgramResult;
use redirects::Redirects;
use side_effects::ReplicaTroubles;
use stale_reads::StaleReads;
use stranded_clients::StrandedClients;
use unprotected::Unprotected;

/// The measures of one run.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Measures {
    /// Time under load, ms. Rates refer to it.
    #[serde(default)]
    pub observed_ms: f64,
    /// The promotions in chronological order.
    pub failovers: Vec<Failover>,
    /// The outages of shards in chronological order, if they lasted for a second, for the
    /// node-timeout, or until the drill ended. One that only clients saw has a length of 0.
    #[serde(default)]
    pub outages: Vec<ShardOutage>,
    /// What went wrong although the master of the shard served, the longest first; at most ten.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub side_effects: Vec<SideEffect>,
    /// The state in which the drill left the cluster. `None`: the event log does not say it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub aftermath: Option<Aftermath>,
    /// Number of promotions that nothing justifies. An outage justifies a failover if the old master
    /// was down, paused, or unable to reach a quorum of masters for at least the node-timeout before
    /// the promotion. A pause by the weather that ended by itself never justifies one, however
    /// long it was. Promotions that an operator requested are not false.
    pub false_failovers: u64,
    /// Suspicions of nodes that had not failed.
    #[serde(default)]
    pub mistakes: Mistakes,
    /// How long writes failed, ms: the average over all pairs of a client and a shard to which it
    /// wrote. A failure lasts from the due time of the first failed write to the acknowledgement of
    /// a later one.
    #[serde(default)]
    pub write_unavailable_ms: f64,
    /// The same for reads.
    #[serde(default)]
    pub read_unavailable_ms: f64,
    /// The longest outage, ms.
    pub coverage_gap_ms: f64,
    /// Longest time in which two masters acknowledged writes to the same slot, ms.
    pub dual_master_ms: f64,
    /// Number of acknowledged writes from which the final data do not descend. See [`Self::lower_bounds`] before you trust a 0.
    pub lost_acked_writes: u64,
    /// The same by cause (`A1` to `A5`, `deleted`, `D`, `open`).
    pub lost_by_cause: BTreeMap<String, u64>,
    /// The same by cause and reason, with the names of the nodes. Most frequent first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub losses: Vec<LossGroup>,
    /// The same by shard and event, the worst first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shard_losses: Vec<ShardLoss>,
    /// The shards that have lost all their data, by their masters at the start.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost_shards: Vec<String>,
    /// Number of keys that are gone because of `maxmemory`, if there are any. Their writes do not count as lost.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub evicted_keys: Option<u64>,
    /// Whether a node is known to have evicted keys. [`Self::evicted_keys`] lacks those that expire, and those of real servers.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_evicted: bool,
    pub operations: Operations,
    /// The user's own clients.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub programs: Vec<ProgramResult>,
    /// Number of reads that returned an older value than an acknowledged write. `None`: unknown.
    #[serde(default)]
    pub stale_reads: Option<u64>,
    /// The writes of steps and scripts that the search for lost writes cannot follow.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) unchecked_writes: Option<NonZeroUsize>,
    /// The values of the limits that name a client or a shard, by their text.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) limited: BTreeMap<String, Sample>,
    /// For the measures without a value in a calm run: see [`Sample::ceiling`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) ceilings: BTreeMap<Measure, f64>,
    /// For the measures that the log shows only in part: see [`Sample::upper_bound`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) upper_bounds: BTreeMap<Measure, f64>,
    /// One for each outage, each group of lost writes, and the first broken invariant. Sweeps have none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stories: Vec<Story>,
    /// `None` in a sweep, and in a result of 0.9 or older.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) facts: Option<Box<RunFacts>>,
    /// For how long each master was away that was replaced although it had only paused, or had not failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replaced_after_pauses_ms: Vec<f64>,
    /// In a sweep: the runs of the weather once more, after failovers have moved the masters. `None`: that changes nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub weather_after_drift: Option<Vec<WeatherRun>>,
    /// Bytes per second that a node sent on the cluster bus under load, averaged over the nodes.
    /// `None` if the world does not count them.
    #[serde(default)]
    pub bus_bytes_per_node_s: Option<f64>,
    /// The effect of each step that took place.
    pub steps: Vec<StepMeasure>,
    /// The measures that could not be taken completely, each with the reason. Their true values may be higher, and a 0 means
    /// "unknown". [`Self::values`] has both together.
    #[serde(flatten, with = "lower_bounds::json")]
    pub lower_bounds: BTreeMap<Measure, String>,
}

/// The operations of all clients.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Operations {
    /// Number of finished operations.
    pub total: u64,
    pub ok: u64,
    pub failed: BTreeMap<String, u64>,
    /// Share of failed operations, 0 to 1; `None` without operations.
    pub failed_share: Option<f64>,
    /// Latency of successful operations, from their due time; `None` if there are none.
    pub latency: Option<Latency>,
}

/// Latency in ms. Quantiles are interpolated linearly.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub struct Latency {
    pub p50_ms: f64,
    pub p95_ms: f64,
    pub p99_ms: f64,
    pub max_ms: f64,
}

/// The effect of a step.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct StepMeasure {
    pub step: u16,
    /// Start of the step, ms after the cluster had formed.
    pub began_ms: f64,
    /// Number of promotions that the step caused.
    pub failovers: u64,
    /// The masters that the step took down and that no replica replaced.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_replaced: Vec<String>,
}

impl Measures {
    /// The outages that count although no replica was promoted: not those that only follow from the
    /// outage of another shard, and not pauses of a host by the weather.
    pub fn unresolved_outages(&self) -> impl Iterator<Item = &ShardOutage> {
        self.outages.iter().filter(|outage| {
            let was_served = outage.lasted_ms == 0.0 && outage.reason == OutageReason::NotReady;
            outage.stands_alone() && !outage.host_survived() && !was_served
        })
    }

    /// The failovers without those that replaced a master whose host the weather had only paused.
    pub fn real_failovers(&self) -> impl Iterator<Item = &Failover> {
        self.failovers.iter().filter(|it| !it.host_survived())
    }

    /// Takes the names of programs, with what they have handed over. The last value of each counts.
    pub fn set_values(&mut self, values: &[(String, String)]) {
        for program in &mut self.programs {
            let last = values.iter().rfind(|(name, _)| *name == program.name);
            program.value = last.map(|(_, json)| json.clone());
        }
    }

    /// Measures a run. `findings` is the result of [`redrill_sim::checkers::check`].
    #[must_use]
    pub fn of(trace: &Trace, findings: &Findings) -> Self {
        Self::from_history(&History::new(trace, findings), findings)
    }

    pub(crate) fn from_history(history: &History<'_>, findings: &Findings) -> Self {
        let mut measures = Self::without_subjects(history, findings);
        subjects::add(&mut measures, history, findings);
        measures
    }

    fn without_subjects(history: &History<'_>, findings: &Findings) -> Self {
        let History {
            trace,
            times,
            model,
            ..
        } = history;
        let tally = Tally::new(history);
        let aftermath = tally.states.aftermath(history);
        let is_down = aftermath.as_ref().is_some_and(|left| left.is_down);
        let mut lower_bounds = lower_bounds::of(history, findings, &tally.availability, is_down);
        let log = stories::Log::new(history);
        let (outages, tales) = outages::all(history, &log, findings);
        let shard_losses = loss::with_old_data(
            stories::losses_by_shard(&log, &findings.ledger.lost),
            old_data::lost_shards(history),
        );
        let explained: u64 = shard_losses.iter().map(|loss| loss.writes).sum();
        if explained < findings.ledger.lost.len() as u64 {
            let why = "the log does not show which event lost some writes";
            lower_bounds.insert(Measure::Loss, why.to_owned());
        }
        let stale_reads = tally.stale_reads(trace, findings, &mut lower_bounds);
        let failovers = failovers::all(history);
        let load_end_us = times.load_end_us();
        let unavailable = tally.availability.end(load_end_us);
        let asides = side_effects::longest(
            [
                tally.stranded.end(history),
                late_programs::find(history),
                tally.replicas.end(times),
                supervised::find(&trace.records, times),
                unfinished::find(&trace.records, &log.names.steps),
                Vec::from_iter(tally.unprotected.end(model, times)),
            ]
            .concat(),
        );
        let by_cause = findings.ledger.by_cause().into_iter();
        let programs = programs::all(history, findings, is_down);
        let operations = tally.operations.sum();
        let doubt = programs::doubt_of_failures(history, &programs);
        lower_bounds.extend(doubt.map(|why| (Measure::FailedOperations, why.to_owned())));
        let doubt = programs::doubt_of_repeats(trace, &programs);
        lower_bounds.extend(doubt.map(|why| (Measure::RepeatedWrites, why)));
        let mut measures = Self {
            observed_ms: ms(load_end_us.saturating_sub(times.formed_us)),
            false_failovers: count(failovers.iter().filter(|failover| failover.is_false)),
            steps: steps(history, &failovers),
            failovers,
            outages,
            side_effects: asides
                .iter()
                .map(|aside| SideEffect::of(aside, times, &log.names))
                .collect(),
            aftermath,
            mistakes: tally.mistakes.end(load_end_us),
            write_unavailable_ms: unavailable.writes_ms,
            read_unavailable_ms: unavailable.reads_ms,
            bus_bytes_per_node_s: tally.bus.bytes_per_node_s(),
            coverage_gap_ms: history.longest_outage().ms(),
            dual_master_ms: ms(findings.dual_master_us),
            lost_acked_writes: findings.ledger.lost.len() as u64,
            evicted_keys: Some(findings.ledger.evicted as u64).filter(|keys| *keys > 0),
            has_evicted: tally.states.has_evicted(),
            lost_by_cause: by_cause
                .map(|(cause, number)| (cause.code().to_owned(), number as u64))
                .collect(),
            losses: findings.ledger.groups(),
            lost_shards: loss::lost_shards(&shard_losses),
            shard_losses,
            operations,
            programs,
            stale_reads,
            unchecked_writes: NonZeroUsize::new(StepWrites::of(trace).unchecked.len()),
            stories: tales.iter().map(|tale| tale.story(&log.names)).collect(),
            replaced_after_pauses_ms: failovers::pauses_ms(history),
            lower_bounds,
            ..Self::default()
        };
        measures.facts = Some(Box::new(RunFacts {
            steps: log.steps(),
            failing: run_facts::failing(history),
            names: log.names,
            tales,
            asides,
            errors: history.clients.errors(),
            programs: Vec::new(),
            unexpected: Vec::new(),
            has_script_returned: None,
            has_replaced_script: failovers::has_replaced_script(history),
        }));
        measures.upper_bounds = upper_bounds::of(history, &measures);
        measures.assert_consistent();
        measures
    }
}

/// The measures that count records, instead of asking the history.
struct Tally<'a> {
    operations: OperationCounter,
    availability: Availability,
    stranded: StrandedClients<'a>,
    mistakes: MistakeRecorder,
    bus: Bus,
    states: States<'a>,
    replicas: ReplicaTroubles,
    unprotected: Unprotected,
}

impl<'a> Tally<'a> {
    fn new(history: &'a History<'_>) -> Self {
        let header = &history.trace.header;
        let mut model = ClusterModel::new(header);
        let mut tally = Self {
            operations: OperationCounter::default(),
            availability: Availability::new(header, history.times.healed_us()),
            stranded: StrandedClients::new(&history.outages),
            mistakes: MistakeRecorder::new(&model),
            bus: Bus::default(),
            states: States::default(),
            replicas: ReplicaTroubles::default(),
            unprotected: Unprotected::default(),
        };
        let mut holds = history.clients.holds.iter().peekable();
        let mut redirects = Redirects::default();
        let records = history.trace.records.iter();
        for record in records.filter(|record| history.part.includes(&record.event)) {
            let at_us = record.at_us;
            while let Some(hold) = holds.next_if(|hold| hold.from_us < at_us) {
                tally.availability.add_hold(hold);
            }
            if let Event::Operation(operation) = &record.event {
                tally.operations.add(operation, at_us);
                tally.availability.add(operation, at_us);
                tally
                    .stranded
                    .add(&model, &tally.replicas.unreachable, operation, at_us);
            } else if let Event::Attempt(attempt) = &record.event {
                redirects.observe(attempt, at_us);
                let has_held_up = tally.availability.add_attempt(attempt, at_us);
                // A connect has no slot, so it belongs to a shard only by the commands that wait for it.
                if attempt.is_failed_connect() && (has_held_up || history.part.slots.is_none()) {
                    tally.operations.fail(Outcome::Unreachable);
                }
            } else if record.event.data().is_none() {
                tally.states.observe(record);
                tally.stranded.observe(record);
                tally.mistakes.observe(&model, &history.nodes, record);
                tally.bus.observe(&model, record);
                tally.replicas.observe(&model, history, record);
                model.apply(record);
                tally.unprotected.observe(&model, record);
            }
        }
        for _ in 0..redirects.never_followed(history.times.load_end_us()) {
            tally.operations.fail(Outcome::TooManyRedirects);
        }
        tally
    }

    /// Adds to `lower_bounds` why the count is incomplete.
    fn stale_reads(
        &self,
        trace: &Trace,
        findings: &Findings,
        lower_bounds: &mut BTreeMap<Measure, String>,
    ) -> Option<u64> {
        let ledger = &findings.ledger;
        let has_evicted = self.states.has_evicted() || ledger.evicted + ledger.evicted_or_lost > 0;
        let stale = StaleReads::of(trace, has_evicted);
        if let Some(doubt) = stale.doubt.clone() {
            lower_bounds.entry(Measure::StaleReads).or_insert(doubt);
        }
        stale.count(!lower_bounds.contains_key(&Measure::StaleReads))
    }
}

fn steps(history: &History<'_>, failovers: &[Failover]) -> Vec<StepMeasure> {
    let mut faults: Vec<_> = history.nodes.faults.sources.values().collect();
    faults.sort_by_key(|(fault, _)| fault.record);
    let steps = faults.into_iter().filter_map(|(fault, _)| {
        let step = fault.step()?;
        let caused = failovers
            .iter()
            .filter(|failover| failover.step == Some(step));
        let unanswered = history.notable_outages().filter(|outage| {
            let is_own = outage.fault.is_some_and(|fault| fault.step() == Some(step));
            is_own && outage.is_master_lost() && outage.failovers.is_empty()
        });
        let masters: BTreeSet<_> = unanswered.map(|outage| outage.main.node).collect();
        let names = masters.into_iter().map(|master| history.model.name(master));
        Some(StepMeasure {
            step,
            began_ms: history.times.drill_ms(fault.began_us),
            not_replaced: names
                .filter(|name| caused.clone().all(|failover| failover.node != *name))
                .collect(),
            failovers: count(caused),
        })
    });
    steps.collect()
}

#[derive(Debug, Default)]
struct OperationCounter {
    total: u64,
    failed: LiteMap<&'static str, u64>,
    latencies_us: Vec<u64>,
}

impl OperationCounter {
    fn add(&mut self, operation: &Operation, at_us: u64) {
        if operation.outcome == Outcome::Ok {
            self.total += 1;
            self.latencies_us
                .push(at_us.saturating_sub(operation.issued_us));
        } else {
            self.fail(operation.outcome);
        }
    }

    fn fail(&mut self, outcome: Outcome) {
        self.total += 1;
        *self.failed.entry(outcome_name(outcome)).or_insert(0) += 1;
    }

    fn sum(mut self) -> Operations {
        self.latencies_us.sort_unstable();
        let sorted_ms: Vec<f64> = self.latencies_us.iter().copied().map(ms).collect();
        let at = |share: f64| quantile(&sorted_ms, share).map(rounded_to_us);
        let latency = at(0.5).map(|p50_ms| Latency {
            p50_ms,
            p95_ms: at(0.95).unwrap_or(p50_ms),
            p99_ms: at(0.99).unwrap_or(p50_ms),
            max_ms: at(1.0).unwrap_or(p50_ms),
        });
        let ok = self.latencies_us.len() as u64;
        let failed = self.total - ok;
        let by_name = self.failed.into_iter();
        Operations {
            total: self.total,
            ok,
            failed: by_name
                .map(|(name, count)| (name.to_owned(), count))
                .collect(),
            failed_share: (self.total > 0).then(|| failed as f64 / self.total as f64),
            latency,
        }
    }
}

const fn outcome_name(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Ok => "ok",
        Outcome::Timeout => "timeout",
        Outcome::Unreachable => "unreachable",
        Outcome::Lost => "lost",
        Outcome::ClusterDown => "clusterdown",
        Outcome::TooManyRedirects => "too-many-redirects",
        Outcome::Error => "error",
    }
}

/// Rounds to whole microseconds, the resolution of the log.
fn rounded_to_us(ms: f64) -> f64 {
    (ms * 1000.0).round() / 1000.0
}

fn count<T>(items: impl Iterator<Item = T>) -> u64 {
    items.count() as u64
}
