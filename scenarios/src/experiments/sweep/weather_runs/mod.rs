//! Counts what the weather does to a configuration, without waiting for it.
//!
//! A pause that causes a false failover may come once a month. So we add one such fault to a run of some
//! seconds, at a random time of the usual weather, and look what it causes:
//!
//! > failovers per year = faults per year x probability that one more fault causes one
//!
//! Where a longer fault is never less harmful, we first search for the [breaking point](BreakingPoint) of the seed, and then
//! run one fault from each side of it. The weather says how many faults each side has in a year, so every seed gives a rate
//! instead of a yes or no. Both runs count whatever they see. So a wrong breaking point makes the result less certain, but
//! does not bias it.
//!
//! If several faults harm the cluster together, the harm belongs to the one that silences a master for the
//! longest time. So nothing counts twice (Mecke's formula for a Poisson process).

mod groups;

use std::borrow::Cow;
use std::cmp::Reverse;
use std::sync::OnceLock;

use redrill_reports::measures::Measures;
use redrill_reports::sweep::{WeatherRun, WeatherRunKind};
use redrill_sim::checkers::check;
use redrill_sim::fault::FaultKind;
use redrill_sim::rng::{Purpose, Streams};
use redrill_sim::scenario::{Measure, Scenario, Step, StepAction, Trigger};
use redrill_sim::trace::{Event, Trace};
use redrill_sim::weather::{
    self, Chosen, Drift, Extra, Replay, Source, WeatherFault, WeatherKind, can_isolate, silence_us,
};
use redrill_sim::{RunError, WorldKind, run};

use crate::experiments::breaking_point::{BreakingPoint, first_reaction};
use groups::{Class, Group, Member};

/// Longer faults end after this time in a run. What they cause has happened by then.
const LONGEST_US: u64 = 300_000_000;

/// We look for a breaking point up to so many node-timeouts, plus [`SETTLES_US`].
const SEARCHED_TIMEOUTS: u64 = 3;

/// Faults begin within this time: long enough for other weather to meet them.
const WINDOW_US: (u64, u64) = (8_000_000, 60_000_000);

/// How long nodes ping each other before that. At first they ping in step, and notice pauses later than
/// usual.
const WARM_UP_US: (u64, u64) = (4_000_000, 10_000_000);

/// How long clients send requests before the first fault.
const LOAD_BEFORE_US: u64 = 2_000_000;

/// How long a run continues after its faults.
const SETTLES_US: u64 = 5_000_000;
const SETTLES_WITHOUT_ELECTION_US: u64 = 2_000_000;

/// What a configuration can suffer from the weather.
#[derive(Clone, Debug)]
pub(super) struct Risks {
    /// Only the risks of the first placement need it.
    drift: OnceLock<Drift>,
    /// Divided by the roles of their hosts.
    sources: Vec<Source>,
    groups: Vec<Group>,
    window_us: u64,
}

/// One run, which represents `per_year` faults.
struct Sample<'a> {
    kind: WeatherRunKind,
    members: &'a [Member],
    per_year: f64,
    seed: u64,
}

pub(super) fn has_only_weather(scenario: &Scenario) -> bool {
    scenario.steps.is_empty() && !scenario.weather.is_calm()
}

impl Risks {
    pub(super) fn of(scenario: &Scenario) -> Self {
        let written = Source::all(scenario);
        let usual_us = written.iter().map(Source::median_us).max().unwrap_or(0);
        let sources: Vec<Source> = written
            .iter()
            .flat_map(|source| source.by_role(scenario))
            .collect();
        Self {
            groups: Group::all(scenario, &sources),
            drift: OnceLock::new(),
            sources,
            window_us: usual_us.saturating_mul(3).clamp(WINDOW_US.0, WINDOW_US.1),
        }
    }

    /// Whether the weather can do nothing that needs a run.
    pub(super) const fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }

    /// The scenario for the runs that measure real failures. A drill without steps gets a crash from its
    /// weather, because waiting for one could take days.
    pub(super) fn with_a_failure<'a>(
        &self,
        scenario: &'a Scenario,
        seed: u64,
    ) -> Cow<'a, Scenario> {
        if !has_only_weather(scenario) {
            return Cow::Borrowed(scenario);
        }
        let crashes = self.groups.iter().filter(|it| it.class == Class::Crash);
        let total: f64 = crashes.clone().map(|it| it.per_year).sum();
        let mut left = Streams::new(seed).stream(Purpose::ExtraFault, 1).unit() * total;
        let mut chosen = crashes.skip_while(|it| {
            left -= it.per_year;
            left > 0.0
        });
        let fault = chosen.next().map(|group| self.draw(&group.members, seed));
        Cow::Owned(self.disturbed(scenario, &fault.unwrap_or_default()))
    }

    /// The runs that belong to a seed. Unless [there is no risk](Self::is_empty), the list is not empty, because that would
    /// mean that the seed has not looked at the weather.
    ///
    /// # Errors
    /// [`RunError`] if the scenario cannot be run.
    pub(super) fn run(
        &self,
        scenario: &Scenario,
        seed: u64,
        world: WorldKind,
    ) -> Result<Vec<WeatherRun>, RunError> {
        let mut runs = Vec::new();
        for class in Class::ALL {
            for (group, repetition) in groups::chosen(&self.groups, class, seed)
                .into_iter()
                .zip(0..)
            {
                let sample = Sample {
                    kind: class.kind(),
                    members: &group.members,
                    per_year: group.per_year / group.runs,
                    seed: group.seed(seed, repetition),
                };
                if class == Class::Searched {
                    runs.extend(self.run_both_sides(scenario, &sample, world)?);
                } else {
                    runs.push(self.run_one(scenario, &sample, world)?);
                }
            }
        }
        if runs.is_empty() && !self.is_empty() {
            runs.push(WeatherRun::new(WeatherRunKind::Short, 0.0));
        }
        Ok(runs)
    }

    /// The same after the masters have [drifted](Drift). `None` if that changes nothing.
    pub(super) fn run_after_drift(
        &self,
        scenario: &Scenario,
        seed: u64,
        world: WorldKind,
    ) -> Result<Option<Vec<WeatherRun>>, RunError> {
        let drift = self
            .drift
            .get_or_init(|| Drift::of(scenario, &Source::all(scenario)));
        drift
            .draw(scenario, seed)
            .map(|later| Self::of(&later).run(&later, seed, world))
            .transpose()
    }

    /// One run with a fault above the breaking point, and one with a fault below it.
    fn run_both_sides(
        &self,
        scenario: &Scenario,
        whole: &Sample<'_>,
        world: WorldKind,
    ) -> Result<Vec<WeatherRun>, RunError> {
        let member = whole.members[0];
        let (_, all) = member.above;
        let harmless_us = match self.breaking_point(scenario, member, whole.seed) {
            Ok(point) => point.harmless_us,
            // The runs below report it.
            Err(RunError::NotFormed { .. }) => None,
            Err(error) => return Err(error),
        };
        let source = &self.sources[member.source];
        let harmful = harmless_us.map_or(all, |us| source.share_above(us as f64).min(all));
        // With a node-timeout below a second, only some of the harmless faults count as outages. Seeds agree better if each
        // runs one that does, and one that does not.
        let counted_us = scenario.config.node_timeout_us().min(groups::COUNTED_US);
        let counted = source.share_above(counted_us as f64).clamp(harmful, all);
        let sides = [(0.0, harmful), (harmful, counted), (counted, all)].into_iter();
        let runs = sides.filter(|(low, high)| low < high).map(|(low, high)| {
            let side = Sample {
                members: &[member.between(low, high)],
                per_year: whole.per_year * (high - low) / all,
                ..*whole
            };
            self.run_one(scenario, &side, world)
        });
        runs.collect()
    }

    /// The fault has the same time and place as in [`Self::run_one`] with this seed, and meets the same weather.
    fn breaking_point(
        &self,
        scenario: &Scenario,
        member: Member,
        seed: u64,
    ) -> Result<BreakingPoint, RunError> {
        let fault = *self.draw(&[member], seed)[0].fault();
        let longest_us = SEARCHED_TIMEOUTS * scenario.config.node_timeout_us() + SETTLES_US;
        let longest_us = longest_us.min(LONGEST_US).max(member.from_us);
        let begins_us = warm_up_us(scenario) + fault.at_us;
        let ends_at_once = silence_us(scenario, &fault) <= fault.lasts_us;
        let mut marked_us = None;
        BreakingPoint::search(member.from_us..longest_us, |lasts_us| {
            // The judged runs check both sides anyway. So we save the runs whose result is hardly in doubt.
            match marked_us {
                Some(us) if us < lasts_us => return Ok(Some(us)),
                Some(_) if ends_at_once => return Ok(None),
                Some(_) | None => {}
            }
            let chosen = [Chosen::Fault(WeatherFault { lasts_us, ..fault })];
            let mut scenario = self.disturbed(scenario, &chosen);
            scenario.duration_us = begins_us + lasts_us;
            let faults = all_faults(&scenario, seed)?;
            delay_load(&mut scenario, &faults);
            let reaction = first_reaction(&scenario, seed)?;
            let found_us = reaction.map(|it| it.after_us.saturating_sub(begins_us));
            marked_us = marked_us.or(found_us);
            Ok(found_us)
        })
    }

    fn run_one(
        &self,
        scenario: &Scenario,
        sample: &Sample<'_>,
        world: WorldKind,
    ) -> Result<WeatherRun, RunError> {
        let chosen = self.draw(sample.members, sample.seed);
        let mut scenario = self.disturbed(scenario, &chosen);
        let idle = WeatherRun::new(sample.kind, sample.per_year);
        let faults = all_faults(&scenario, sample.seed)?;
        if !is_worst(&scenario, &chosen, &faults) {
            return Ok(idle);
        }
        // The rest of the window is calm, so we need not simulate it.
        let ends_us = faults.iter().map(|fault| end_us(&scenario, fault));
        let settles_us = if sample.kind == WeatherRunKind::Short {
            SETTLES_WITHOUT_ELECTION_US
        } else {
            SETTLES_US
        };
        let calm_us = ends_us.max().unwrap_or(0).saturating_add(settles_us);
        scenario.duration_us = scenario.duration_us.min(calm_us);
        // A crash can lose all earlier writes, so it needs them.
        if sample.kind != WeatherRunKind::Crash {
            delay_load(&mut scenario, &faults);
        }
        match run(&scenario, sample.seed, world) {
            Ok(run) => Ok(judged(idle, run.trace)),
            Err(RunError::NotFormed { pending, .. }) => {
                Ok(idle.unknown(format!("the cluster did not form: {pending}")))
            }
            Err(error) => Err(error),
        }
    }

    /// One fault of each member. Two of them follow so closely that they act together.
    fn draw(&self, members: &[Member], seed: u64) -> Vec<Chosen> {
        let mut stream = Streams::new(seed).stream(Purpose::ExtraFault, 0);
        let mut at_us = stream.below(self.window_us);
        let mut chosen: Vec<Chosen> = Vec::new();
        for member in members {
            if let Some(first) = members.first().filter(|_| !chosen.is_empty()) {
                let near_us = stream.below(first.silence_us + member.silence_us);
                at_us = (at_us + near_us).saturating_sub(member.silence_us);
            }
            let (low, high) = member.above;
            let above = low + (high - low) * stream.unit();
            chosen.push(self.sources[member.source].draw(above, at_us, &mut stream));
        }
        chosen
    }

    /// The scenario without its steps, but with these faults.
    fn disturbed(&self, scenario: &Scenario, chosen: &[Chosen]) -> Scenario {
        let mut scenario = scenario.clone();
        scenario.steps.clear();
        scenario.expectations.clear();
        let mut extra = Extra {
            faults: Vec::new(),
            starts_us: warm_up_us(&scenario),
            window_us: Some(self.window_us),
        };
        let mut last_us = self.window_us;
        for fault in chosen {
            if let Chosen::Recorded { offset_us, .. } = fault {
                let offset_us = *offset_us;
                scenario.weather.replay = Replay::From { offset_us };
            }
            let fault = WeatherFault {
                lasts_us: fault.fault().lasts_us.min(LONGEST_US),
                ..*fault.fault()
            };
            last_us = last_us.max(end_us(&scenario, &fault));
            extra.faults.push(fault);
        }
        if chosen
            .iter()
            .any(|it| matches!(it, Chosen::Recorded { .. }))
        {
            extra.faults.clear();
        }
        scenario.duration_us = extra.starts_us + last_us + SETTLES_US;
        scenario.weather.extra = Some(extra);
        scenario
    }
}

fn warm_up_us(scenario: &Scenario) -> u64 {
    (scenario.config.node_timeout_us() / 2).clamp(WARM_UP_US.0, WARM_UP_US.1)
}

/// Clients begin shortly before the first fault. Until then, they would only cost time.
fn delay_load(scenario: &mut Scenario, faults: &[WeatherFault]) {
    let first_us = faults.first().map_or(0, |fault| fault.at_us);
    let until_us = first_us.saturating_sub(LOAD_BEFORE_US);
    if until_us == 0 || scenario.workload.clients.is_empty() {
        return;
    }
    scenario.steps.push(Step {
        trigger: Trigger::At {
            at_us: 0,
            jitter_us: 0,
        },
        action: StepAction::Load { factor: 0.0 },
        lasts_us: Some(until_us),
        expectation: None,
        optional: true,
        while_forming: false,
        line: 0,
        number: None,
    });
}

/// When the nodes hear each other again.
fn end_us(scenario: &Scenario, fault: &WeatherFault) -> u64 {
    let silence_us = silence_us(scenario, fault).min(LONGEST_US);
    fault.at_us + fault.lasts_us.max(silence_us)
}

/// The added faults and those of the usual weather.
fn all_faults(scenario: &Scenario, seed: u64) -> Result<Vec<WeatherFault>, RunError> {
    let Scenario {
        weather, cluster, ..
    } = scenario;
    let faults = weather::draw(weather, cluster, scenario.duration_us, &Streams::new(seed));
    faults.map_err(|error| RunError::Plan(error.into()))
}

/// Whether no other fault of the run is worse. Then the harm belongs to the other one.
fn is_worst(scenario: &Scenario, chosen: &[Chosen], faults: &[WeatherFault]) -> bool {
    let rank = |fault: &WeatherFault| {
        let silence_us = silence_us(scenario, fault);
        let can_replace =
            silence_us >= groups::suspected_us(scenario) && can_isolate(scenario, fault);
        let ends_process = silence_us == u64::MAX;
        let order = (Reverse(fault.at_us), fault.action);
        (ends_process || can_replace, silence_us, order)
    };
    let own: Vec<WeatherFault> = (chosen.iter())
        .map(|it| WeatherFault {
            at_us: it.fault().at_us + warm_up_us(scenario),
            ..*it.fault()
        })
        .collect();
    let Some(weakest) = own.iter().map(rank).min() else {
        return false;
    };
    let is_own = |fault: &WeatherFault| {
        let mut own = own.iter();
        own.any(|it| (it.at_us, it.action) == (fault.at_us, fault.action))
    };
    let others = faults.iter().filter(|fault| !is_own(fault));
    others.map(rank).all(|other| other < weakest)
}

fn judged(idle: WeatherRun, mut trace: Trace) -> WeatherRun {
    let findings = check(&trace);
    count_cuts_as_spells(&mut trace);
    let measures = Measures::of(&trace, &findings);
    let mut judged = idle.with(&measures, &findings);
    if measures.aftermath.is_some_and(|left| left.is_down) {
        // The outage has no end. `Configuration::unrecovered_seeds` asks for this.
        judged.lower_bounds.push(Measure::CoverageGap);
    }
    judged
}

/// A single run calls a cut or a stall a failure if it lasts for the node-timeout. By that rule, a lower node-timeout would
/// turn false failovers into real ones, and look better for it. So here no weather is a failure unless it ends a process or is
/// the work of an operator, however the drill spells it.
fn count_cuts_as_spells(trace: &mut Trace) {
    for record in &mut trace.records {
        if let Event::WeatherBegan { kind, fault, .. } = &mut record.event
            && matches!(kind, WeatherKind::ZoneOutage | WeatherKind::Disturbance)
            && !matches!(fault, FaultKind::Crash(_))
        {
            *kind = WeatherKind::Spell;
        }
    }
}
