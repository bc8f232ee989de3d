//! Which limits of a drill count in a hunt.
//!
//! A hunt adds faults that stop shards and lose writes, so most limits would be missed by design. What a program does
//! about them is its own matter: its repeated writes, and its gap once it can reach a serving master again.

use redrill_reports::expectations::{ExpectationOutcome, evaluate};
use redrill_reports::measures::programs::{Problem, ProgramResult, RepeatedWrites};
use redrill_reports::summary::RunSummary;
use redrill_sim::scenario::subject::Clients;
use redrill_sim::scenario::{Expectation, Measure, Scenario, Statistic};
use toml::{Table, Value};

use super::programs_of;

fn applies(limit: &Expectation, scenario: &Scenario) -> bool {
    let is_about_program = match &limit.subject.clients {
        None | Some(Clients::EachProgram) => true,
        Some(Clients::Named(name)) => {
            let mut clients = scenario.workload.clients.iter();
            clients.any(|client| client.is_program && client.name == *name)
        }
        Some(Clients::All | Clients::OfDrill) => false,
    };
    let is_gap = matches!(limit.measure, Measure::WriteGap | Measure::ReadGap)
        && limit.statistic == Statistic::Max
        && limit.is_upper();
    limit.is_of_user() && (limit.measure == Measure::RepeatedWrites || is_gap && is_about_program)
}

/// `[expect]` for the drills of a hunt.
pub(super) fn applied(scenario: &Scenario) -> Table {
    let mut all = Table::new();
    for limit in scenario
        .expectations
        .iter()
        .filter(|limit| applies(limit, scenario))
    {
        let mut path = match &limit.subject.clients {
            Some(Clients::Named(name)) => vec!["client", name],
            Some(Clients::All) => vec!["client", "all"],
            None | Some(Clients::EachProgram | Clients::OfDrill) => Vec::new(),
        };
        path.extend(
            limit
                .subject
                .shard
                .iter()
                .flat_map(|shard| ["shard", shard]),
        );
        add(&mut all, &path, limit);
    }
    all
}

fn add(table: &mut Table, path: &[&str], limit: &Expectation) {
    if let [key, rest @ ..] = path {
        if let Value::Table(inner) = table.entry(*key).or_insert(Table::new().into()) {
            add(inner, rest, limit);
        }
    } else if let Value::Array(texts) = table
        .entry(limit.measure.name())
        .or_insert(Value::Array(Vec::new()))
    {
        texts.push(limit.written().into());
    }
}

/// A sentence about the other limits of the user, if there are any.
pub(super) fn not_applied(scenario: &Scenario) -> Option<String> {
    let others = scenario
        .expectations
        .iter()
        .filter(|limit| limit.is_of_user() && !applies(limit, scenario));
    let texts: Vec<&str> = others.map(|limit| limit.text.as_str()).collect();
    (!texts.is_empty()).then(|| {
        format!(
            "Not applied, because the faults of a hunt miss them by design: {}.",
            texts.join(", ")
        )
    })
}

/// The first limit that a program misses in one run.
pub(super) fn missed(
    scenario: &Scenario,
    run: &RunSummary,
    program: &ProgramResult,
) -> Option<Problem> {
    let measures = run.measures.as_ref()?;
    let late = scenario.limits().into_iter().find_map(|limit| {
        let gap_ms = measures.own_gap_ms(&limit, &program.name)?;
        let is_missed = !limit.comparison.holds(gap_ms, limit.bound);
        (applies(&limit, scenario) && is_missed)
            .then(|| Problem::late(&program.name, &limit, gap_ms))
    });
    if meets_limits_of_repeats(scenario, run, program) {
        return late;
    }
    program.repetition_as_problem().or(late)
}

/// A write that was possibly repeated leaves a limit undecided. That fails a test too. A limit for all programs is
/// about the one with the most repetitions.
fn meets_limits_of_repeats(scenario: &Scenario, run: &RunSummary, program: &ProgramResult) -> bool {
    let counts =
        |program: &ProgramResult| program.repeated_writes.as_ref().map(RepeatedWrites::weight);
    let has_most = programs_of(run).all(|other| counts(other) <= counts(program));
    let mut limits = scenario.limits();
    limits.retain(|limit| {
        let is_own = if let Some(Clients::Named(name)) = &limit.subject.clients {
            *name == program.name
        } else {
            has_most
        };
        is_own && limit.measure == Measure::RepeatedWrites
    });
    let measures: Vec<_> = run.measures.iter().collect();
    let results = evaluate(&limits, &measures);
    results
        .iter()
        .all(|result| result.outcome == ExpectationOutcome::Met)
}
