//! The values of limits that name a client or a shard.
//!
//! We measure the run again, as if it had only the operations of that [`Part`]. So a measure has one definition. The price is
//! another pass over the log for each part.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use redrill_sim::checkers::Findings;
use redrill_sim::log::attempt::Purpose;
use redrill_sim::scenario::subject::{Clients, Subject};
use redrill_sim::scenario::{Expectation, Measure, Per, Statistic};
use redrill_sim::trace::{Event, Trace};
use serde::{Deserialize, Serialize};

use super::programs::{Exposure, OVERTAKEN};
use super::{Measures, Value, count, own_figures};
use crate::history::{History, Length, NOTABLE_US, Part, ms};
use crate::results::facts::OwnFigures;

/// With whether it is about writes.
pub(super) const GAPS: [(Measure, bool); 2] =
    [(Measure::WriteGap, true), (Measure::ReadGap, false)];

const PARTLY_STUCK: &str =
    "one of its commands went on waiting for an old master, perhaps with a worker behind it";

const ENDED_EARLY: &str = "its work had ended before the first fault";

const NO_WRITE: &str = "it wrote nothing after the first fault, so limit its read-gap";
const NO_READ: &str = "it read nothing after the first fault, so limit its write-gap";

/// What one run gives to a limit.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Sample {
    pub(crate) values: Vec<Value>,
    pub(crate) why_incomplete: Option<String>,
    /// Of several programs, the one with the highest value.
    pub(crate) subject: Subject,
    /// If nothing went wrong that would give a value: what none could have exceeded. Unlike a value, it lowers no median.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) ceiling: Option<f64>,
    /// If some values are lower bounds: what none of them can have exceeded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) upper_bound: Option<f64>,
    /// Of the gap of programs: see [`History::longest_own_wait_us`], by their names.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) own_waits_ms: BTreeMap<String, f64>,
}

impl Sample {
    /// Whether values are missing.
    pub(crate) const fn has_gaps(&self, measure: Measure) -> bool {
        match measure.per() {
            Per::Run => self.values.is_empty(),
            Per::Failover | Per::Mistake => self.why_incomplete.is_some(),
        }
    }

    /// The highest [ceiling](Self::ceiling), if there are runs and each has one.
    pub(crate) fn ceiling_of(runs: &[Self]) -> Option<f64> {
        let first = runs.first()?.ceiling?;
        runs.iter()
            .try_fold(first, |highest, run| Some(highest.max(run.ceiling?)))
    }

    pub(crate) fn highest(&self) -> f64 {
        self.values
            .iter()
            .map(|value| value.value)
            .fold(f64::NEG_INFINITY, f64::max)
    }

    /// The values, each as high as it can be.
    pub(crate) fn at_most(&self) -> impl Iterator<Item = f64> {
        self.values.iter().map(|value| match self.upper_bound {
            Some(bound) if value.at_least => bound.max(value.value),
            Some(_) | None => value.or_infinity(),
        })
    }

    /// In a mean, a healthy program would hide another.
    fn worst(mut self) -> Self {
        let worst = self.values.into_iter().reduce(|one, other| Value {
            value: one.value.max(other.value),
            at_least: one.at_least || other.at_least,
        });
        self.values = worst.into_iter().collect();
        self
    }

    fn joined(mut self, other: Self) -> Self {
        if other.highest() > self.highest() {
            self.subject = other.subject.clone();
        }
        if self.upper_bound.or(other.upper_bound).is_some() {
            let most = self.at_most().chain(other.at_most()).fold(0.0, f64::max);
            self.upper_bound = most.is_finite().then_some(most);
        }
        self.values.extend(other.values);
        self.own_waits_ms.extend(other.own_waits_ms);
        self.ceiling = self
            .ceiling
            .zip(other.ceiling)
            .map(|(own, other)| own.max(other));
        self.why_incomplete = self.why_incomplete.or(other.why_incomplete);
        self
    }
}

impl Measures {
    pub(crate) fn sample(&self, measure: Measure) -> Sample {
        Sample {
            values: self.values(measure),
            why_incomplete: self.why_incomplete(measure).map(str::to_owned),
            subject: Subject::default(),
            ceiling: self.ceilings.get(&measure).copied(),
            upper_bound: self.upper_bounds.get(&measure).copied(),
            own_waits_ms: BTreeMap::new(),
        }
    }

    /// Whether the run had neither an outage nor a failover.
    pub(crate) const fn is_calm(&self) -> bool {
        self.outages.is_empty() && self.failovers.is_empty()
    }

    /// See [`Sample::ceiling`]. A client can wait without an outage, so that of a gap is at least the longest wait.
    fn ceiling(&self, measure: Measure, longest: impl Fn(bool) -> Option<Length>) -> Option<f64> {
        let had_no_occasion = self.is_calm() && self.values(measure).is_empty();
        if !had_no_occasion || measure.per() == Per::Run || self.why_incomplete(measure).is_some() {
            return None;
        }
        match GAPS.into_iter().find(|(gap, _)| *gap == measure) {
            Some((_, is_write)) => longest(is_write).map(Length::ms),
            None => Some(0.0),
        }
    }

    /// The longest gap of a program that a limit is about, counted from when it could reach a serving master again, ms.
    #[must_use]
    pub fn own_gap_ms(&self, limit: &Expectation, program: &str) -> Option<f64> {
        let sample = self.limited.get(&limit.text)?;
        sample.own_waits_ms.get(program).copied()
    }

    /// For the limit with this text.
    pub(crate) fn sample_for(&self, measure: Measure, limit: &str) -> Sample {
        self.limited
            .get(limit)
            .cloned()
            .unwrap_or_else(|| self.sample(measure))
    }
}

pub(super) fn add(measures: &mut Measures, history: &History<'_>, findings: &Findings) {
    let trace = history.trace;
    let mut parts = Parts {
        trace,
        findings,
        measured: LiteMap::new(),
    };
    // Also for those without a limit, because the objectives of a sweep are not in the log.
    for &measure in Measure::ALL {
        let longest = |is_write| history.longest_gap_or_wait(is_write);
        if let Some(ceiling) = measures.ceiling(measure, longest) {
            measures.ceilings.insert(measure, ceiling);
        }
    }
    for limit in trace.limits() {
        if !limit.subject.is_whole_run() {
            let sample = parts.sample(limit, &limit.subject);
            measures.limited.insert(limit.text.clone(), sample);
        }
    }
    if let Some(facts) = measures.facts_mut() {
        facts.programs = parts.own_figures();
    }
}

struct Parts<'t> {
    trace: &'t Trace,
    findings: &'t Findings,
    /// `None` if the run has no such client.
    measured: LiteMap<Subject, Option<MeasuredPart>>,
}

struct MeasuredPart {
    measures: Measures,
    /// The longest, by the gap for which it counts.
    waits: LiteMap<Measure, Length>,
    /// If the part is one program: see [`History::longest_own_wait_us`].
    own_waits_us: LiteMap<Measure, u64>,
    /// The measures of a program for which it had done its work before the first fault.
    untested: LiteMap<Measure, &'static str>,
    /// If the part is one program, and that has sent a command.
    own_figures: Option<OwnFigures>,
}

impl Parts<'_> {
    fn sample(&mut self, limit: &Expectation, subject: &Subject) -> Sample {
        let found = if subject.clients == Some(Clients::EachProgram) {
            let programs = self.tested_programs(limit.measure, subject);
            if programs.is_empty() && self.holds_for_all_too(limit) {
                return Sample {
                    subject: subject.clone(),
                    ceiling: Some(0.0),
                    ..Sample::default()
                };
            }
            let each = programs.iter().map(|program| self.sample(limit, program));
            let has_one_value =
                limit.measure.per() == Per::Run && limit.statistic != Statistic::Count;
            each.reduce(Sample::joined)
                .map(|all| if has_one_value { all.worst() } else { all })
        } else {
            self.part(subject).map(|part| part.sample(limit, subject))
        };
        found.unwrap_or_else(|| Sample {
            why_incomplete: Some("no such client sent a command that it is about".to_owned()),
            subject: subject.clone(),
            ..Sample::default()
        })
    }

    /// Then it is tested, also if no program sends a command that it is about.
    fn holds_for_all_too(&self, limit: &Expectation) -> bool {
        let mut limits = self.trace.limits().iter();
        limits.any(|other| other.measure == limit.measure && other.subject.clients.is_none())
    }

    fn part(&mut self, subject: &Subject) -> Option<&MeasuredPart> {
        let entry = self.measured.entry(subject.clone());
        let part = entry.or_insert_with(|| MeasuredPart::of(self.trace, self.findings, subject));
        part.as_ref()
    }

    /// The program that stood still for longest comes first.
    fn own_figures(&mut self) -> Vec<OwnFigures> {
        let clients = self.trace.header.clients.iter();
        let programs = clients.filter(|client| client.is_program);
        let mut all = Vec::from_iter(programs.filter_map(|program| {
            let alone = Subject {
                clients: Some(Clients::Named(program.name.clone())),
                ..Subject::default()
            };
            self.part(&alone)?.own_figures.clone()
        }));
        all.sort_by_key(|own| Reverse(own.standstill.map(|standstill| standstill.length.us)));
        all
    }

    /// A program that only puts data there first must not leave the limits of the others open.
    fn tested_programs(&mut self, measure: Measure, subject: &Subject) -> Vec<Subject> {
        let all = Vec::from_iter(programs_for(self.trace, measure, subject));
        let mut tested = all.clone();
        tested.retain(|program| {
            let part = self.part(program);
            !part.is_some_and(|part| part.untested.contains_key(&measure))
        });
        if tested.is_empty() { all } else { tested }
    }
}

/// The programs with the operations that a measure is about. A load generator has none, and a reader no write.
fn programs_for(
    trace: &Trace,
    measure: Measure,
    subject: &Subject,
) -> impl Iterator<Item = Subject> {
    let unfit = [
        (Measure::WriteGap, false),
        (Measure::CatchUpTime, false),
        (Measure::ReadGap, true),
        (Measure::WriteUnavailability, false),
        (Measure::LostAckedWrites, false),
        (Measure::ReadUnavailability, true),
    ];
    let part = part_of(trace, subject);
    let users = trace.records.iter().filter_map(|record| {
        let (client, is_write) = if let Event::Operation(operation) = &record.event {
            (operation.client, operation.write().is_some())
        } else if let Event::Attempt(attempt) = &record.event
            && attempt.purpose == Purpose::Message
            && measure == Measure::ReadGap
        {
            (attempt.client, false)
        } else {
            return None;
        };
        let fits = part?.includes(&record.event) && !unfit.contains(&(measure, is_write));
        fits.then_some(usize::from(client))
    });
    let users: BTreeSet<usize> = users.collect();
    let clients = users
        .into_iter()
        .filter_map(|client| trace.header.clients.get(client));
    clients
        .filter(|client| client.is_program)
        .map(|program| Subject {
            clients: Some(Clients::Named(program.name.clone())),
            ..subject.clone()
        })
}

/// `None` if the run lacks one of its names.
fn part_of<'t>(trace: &'t Trace, subject: &Subject) -> Option<Part<'t>> {
    let header = &trace.header;
    let mut part = Part::default();
    if let Some(Clients::Named(name)) = &subject.clients {
        let (number, _) = (0..)
            .zip(&header.clients)
            .find(|(_, client)| client.name == *name)?;
        part.client = Some(number);
    }
    if subject.clients == Some(Clients::OfDrill) {
        part.without_programs = Some(&header.clients);
    }
    if let Some(name) = &subject.shard {
        part.slots = Some(&header.nodes.iter().find(|node| node.name == *name)?.slots);
    }
    Some(part)
}

/// A program has lost only what it has seen confirmed.
fn leave_out_overtaken(measures: &mut Measures) {
    let measure = Measure::LostAckedWrites;
    let doubtful: u64 = measures.programs.iter().map(|own| own.lost_overtaken).sum();
    if doubtful > 0 && measures.why_incomplete(measure).is_none() {
        let most = measures.lost_acked_writes as f64;
        measures.upper_bounds.insert(measure, most);
        measures.lost_acked_writes -= doubtful;
        measures.lower_bounds.insert(measure, OVERTAKEN.to_owned());
    }
}

/// The faults can still lose what a program has written before them.
fn untested(history: &History<'_>, measures: &Measures) -> LiteMap<Measure, &'static str> {
    let (Some(_), [program]) = (history.part.client, &measures.programs[..]) else {
        return LiteMap::new();
    };
    if program.exposure == Exposure::EndedEarly {
        let all = Measure::ALL.iter().copied();
        let others = all.filter(|measure| *measure != Measure::LostAckedWrites);
        return others.map(|measure| (measure, ENDED_EARLY)).collect();
    }
    let ceased = GAPS
        .into_iter()
        .filter(|(_, is_write)| history.has_ceased_early(*is_write));
    ceased
        .map(|(gap, is_write)| (gap, if is_write { NO_WRITE } else { NO_READ }))
        .collect()
}

impl MeasuredPart {
    fn of(trace: &Trace, findings: &Findings, subject: &Subject) -> Option<Self> {
        let part = part_of(trace, subject)?;
        let history = History::of_part(trace, findings, part);
        let mut measures = Measures::without_subjects(&history, findings);
        measures.lost_acked_writes = count(
            findings
                .ledger
                .lost
                .iter()
                .filter(|lost| part.has(lost.client, Some(lost.slot))),
        );
        let own_figures = own_figures::of(&history, &measures);
        if part.client.is_some() {
            leave_out_overtaken(&mut measures);
        }
        if let Some(shard) = &subject.shard {
            let mut promotions = history.failovers.iter().map(|failover| &failover.promotion);
            measures.failovers.retain(|_| {
                promotions
                    .next()
                    .is_some_and(|promotion| part.has_any_of(&promotion.slots))
            });
            measures.false_failovers = count(
                measures
                    .failovers
                    .iter()
                    .filter(|failover| failover.is_false),
            );
            measures.outages.retain(|outage| outage.shard == *shard);
            measures.shard_losses.retain(|loss| loss.shard == *shard);
            measures.lost_shards.retain(|lost| lost == shard);
        }
        let mut waits = LiteMap::new();
        for (gap, is_write) in GAPS.into_iter().filter(|_| !part.is_whole()) {
            // A program can stop for good after an outage that is too short to be listed.
            let listed_ms = measures.sample(gap).highest();
            let unlisted = history.longest_gap_or_wait(is_write);
            let unlisted = unlisted.filter(|length| length.ms() > listed_ms);
            let longest = unlisted.or_else(|| history.longest_wait(is_write));
            waits.extend(longest.map(|wait| (gap, wait)));
            if part.client.is_some()
                && measures
                    .programs
                    .iter()
                    .any(|program| program.is_partly_stuck)
            {
                measures.lower_bounds.insert(gap, PARTLY_STUCK.to_owned());
            }
        }
        let own_waits_us = GAPS
            .into_iter()
            .filter_map(|(gap, is_write)| Some((gap, history.longest_own_wait_us(is_write)?)))
            .collect();
        let untested = untested(&history, &measures);
        for (measure, why) in untested.iter() {
            measures.lower_bounds.insert(*measure, (*why).to_owned());
        }
        Some(Self {
            measures,
            waits,
            own_waits_us,
            untested,
            own_figures,
        })
    }

    fn sample(&self, limit: &Expectation, subject: &Subject) -> Sample {
        let mut sample = Sample {
            subject: subject.clone(),
            ..self.measures.sample(limit.measure)
        };
        if let Some(Clients::Named(name)) = &subject.clients
            && let Some(us) = self.own_waits_us.get(&limit.measure)
        {
            sample.own_waits_ms.insert(name.clone(), ms(*us));
        }
        let wait = self.waits.get(&limit.measure).copied();
        sample.ceiling = self.measures.ceiling(limit.measure, |_| wait);
        let counts = |wait: &Length| {
            let (is_longest, is_notable) = (wait.ms() > sample.highest(), wait.us >= NOTABLE_US);
            match limit.statistic {
                Statistic::Count => false,
                Statistic::Max => is_longest || is_notable && wait.is_lower_bound,
                // An ordinary latency would lower a median.
                Statistic::Min | Statistic::Mean | Statistic::Median | Statistic::Percentile(_) => {
                    is_longest && is_notable
                }
            }
        };
        let longer = wait.filter(counts);
        if wait.is_some_and(|wait| wait.is_lower_bound) {
            sample.upper_bound = None;
        }
        sample.values.extend(longer.map(Value::from));
        sample
    }
}
