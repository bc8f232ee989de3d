//! One run, with its log, its result, and the contradictions between them.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::OnceLock;

use redrill::{Drill, Outcome};
use redrill_node::Fact;
use redrill_sim::WorldKind;
use redrill_sim::scenario::StepExpectation;
use redrill_sim::trace::{Event, Trace};
use serde::Deserialize;
use serde_json::Value;

use crate::case::Case;
use crate::log::Log;
use crate::result::{Outage, RunResult};
use crate::{
    clients, each_remedy, explanations, failovers, formats, losses, outages, stale_reads,
    statements, stories, verdict, warnings,
};

/// The first evidence of each kind.
pub(crate) type Contradictions = BTreeMap<&'static str, String>;

pub(crate) struct Run {
    pub(crate) case: Case,
    pub(crate) trace: Trace,
    pub(crate) log: Log,
    pub(crate) outcome: Outcome,
    /// As in `summary.json`.
    pub(crate) json: Value,
    pub(crate) result: RunResult,
    found: RefCell<Contradictions>,
}

pub(crate) fn try_parse(case: &Case, text: &str) -> Result<Drill, redrill::InvalidDrill> {
    Drill::parse(text).and_then(|drill| match &case.server {
        Some(server) => drill.server(server),
        None => Ok(drill),
    })
}

pub(crate) fn parse(case: &Case, text: &str) -> Drill {
    let drill = try_parse(case, text);
    let drill = drill.unwrap_or_else(|error| panic!("seed {}: {error}", case.seed));
    drill.jobs(1).seed(case.seed)
}

pub(crate) fn simulate(case: &Case, text: &str) -> Trace {
    try_simulate(case, &parse(case, text)).expect("the cluster forms")
}

pub(crate) fn try_simulate(case: &Case, drill: &Drill) -> Option<Trace> {
    if case.server.is_none() {
        // `run_with` would repeat the run for each known bug.
        return Some(
            redrill_sim::run(drill.scenario(), case.seed, WorldKind::Event)
                .ok()?
                .trace,
        );
    }
    let trace = OnceLock::new();
    let _ = drill
        .simulate(&|run| trace.set(run.findings.and(run.trace).cloned()).unwrap())
        .unwrap();
    trace.into_inner().unwrap()
}

impl Run {
    pub(crate) fn new(case: &Case) -> Self {
        Self::judge(case, simulate(case, &case.to_string()))
    }

    pub(crate) fn judge(case: &Case, trace: Trace) -> Self {
        let outcome = redrill::internal::replay(&trace, "redrill replay", &|_| ());
        let json = serde_json::to_value(&outcome.summary).unwrap();
        Self {
            case: case.clone(),
            log: Log::read(&trace),
            result: RunResult::deserialize(&json["runs"][0]).unwrap(),
            trace,
            outcome,
            json,
            found: RefCell::default(),
        }
    }

    pub(crate) fn check(&self) {
        outages::check(self);
        failovers::check(self);
        clients::check(self);
        losses::check(self);
        stale_reads::check(self);
        explanations::check(self);
        stories::check(self);
        statements::check(self);
        each_remedy::check(self);
        verdict::check(self);
        formats::check(self);
        warnings::check(self);
    }

    pub(crate) fn contradict(&self, kind: &'static str, evidence: &[String]) {
        self.found
            .borrow_mut()
            .entry(kind)
            .or_insert_with(|| evidence.join("; "));
    }

    pub(crate) fn into_contradictions(self) -> Contradictions {
        self.found.into_inner()
    }

    /// With their times.
    pub(crate) fn facts_of(&self, wanted: u16) -> impl DoubleEndedIterator<Item = (f64, &Fact)> {
        let zero_ms = self.ms(0);
        self.trace
            .records
            .iter()
            .filter_map(move |record| match &record.event {
                Event::Node { node, fact } if *node == wanted => {
                    Some((zero_ms + record.at_us as f64 / 1000.0, fact))
                }
                _ => None,
            })
    }

    /// Whether the run has steps that the file does not have.
    pub(crate) fn has_other_step_numbers(&self) -> bool {
        self.case.has("each")
    }

    /// A field of the only run in the JSON.
    pub(crate) fn field(&self, name: &str) -> &Value {
        &self.json["runs"][0][name]
    }

    pub(crate) fn is_lower_bound(&self, measure: &str) -> bool {
        self.result.lower_bounds.contains_key(measure)
            || self.field("more_lower_bounds").get(measure).is_some()
    }

    pub(crate) fn expectation(&self, step: u16) -> Option<StepExpectation> {
        let steps = &self.trace.header.expected.as_ref()?.steps;
        let expected = steps.iter().find(|expected| expected.step == step)?;
        Some(expected.expect)
    }

    /// Only further runs show that, so a log does not.
    pub(crate) fn has_known_bug(&self) -> bool {
        let built_in = Case {
            server: None,
            ..self.case.clone()
        };
        let outcome = parse(&built_in, &built_in.to_string())
            .simulate(&|_| ())
            .unwrap();
        outcome
            .summary
            .broken()
            .is_some_and(crate::sentences::names_a_known_bug)
    }

    pub(crate) fn never_recovers(&self) -> bool {
        self.field("aftermath")["is_down"] == true
    }

    pub(crate) fn outages_of(&self, shard: u16) -> impl Iterator<Item = &Outage> {
        self.result
            .outages
            .iter()
            .filter(move |outage| self.log.shard(&outage.shard) == shard)
    }

    /// Whether an operator changes the slots of this shard. We do not follow the owners of single
    /// slots, so we do not know which operations the numbers of such a shard are about.
    pub(crate) fn changes_slots(&self, shard: u16) -> bool {
        shard == 0 && self.case.has("DELSLOTS") || shard <= 1 && self.case.has("move-slots")
    }
}
