//! Judges the event log of a run, which has just ended or was saved.

use redrill_reports::diagnostics::RealNames;
use redrill_reports::expectations::evaluate;
use redrill_reports::summary::{Invocation, RunSummary, Summary};
use redrill_sim::checkers::check;
use redrill_sim::judge::renamed::rename_nodes;
use redrill_sim::scenario::{Expected, Scenario};
use redrill_sim::trace::{Event, Phase, Trace};
use redrill_sim::{Run, RunError, TraceHash};

use crate::drill::assumed::decisive;
use crate::run::finished::FinishedRun;
use crate::run::outcome::Outcome;

/// Receives the result of each run.
type Each<'a> = &'a (dyn Fn(&FinishedRun<'_>) + Sync);

/// Checks and measures a run, and passes the result to `each`. Returns an error if no seed of this
/// scenario can be run. `explain` can add what other runs show.
pub(crate) fn judge(
    scenario: &Scenario,
    seed: u64,
    explain: &dyn Fn(&mut RunSummary),
    run: Result<Run, RunError>,
    command: &str,
    each: Each<'_>,
) -> Result<RunSummary, RunError> {
    match run {
        Ok(run) => {
            debug_assert_eq!(run.trace.damage(), None);
            let expected = scenario.expected();
            Ok(judge_log(
                &run.trace,
                run.trace_hash,
                Some(&expected),
                explain,
                command,
                each,
            ))
        }
        Err(RunError::NotFormed { pending, trace }) => {
            let why = format!("the cluster did not form: {pending}");
            Ok(not_formed(&trace, seed, why, command, each))
        }
        Err(
            error @ (RunError::Plan(_)
            | RunError::TooManyClients(_)
            | RunError::NeedsSockets
            | RunError::NoCode(_)
            | RunError::World { .. }
            | RunError::Threads(_)),
        ) => Err(error),
    }
}

/// Judges a saved event log as the run that wrote it was judged, and passes the result to `each`. `command` is the
/// command that does it again.
///
/// Logs of redrill 0.1 and 0.2 do not contain what the drill expects. Their result is at best inconclusive.
pub fn replay(trace: &Trace, command: &str, each: &(dyn Fn(&FinishedRun<'_>) + Sync)) -> Outcome {
    let header = &trace.header;
    let has_formed = trace
        .records
        .iter()
        .any(|it| it.event.begins(Phase::Disturb));
    let run = match trace.damage() {
        Some(damage) => {
            let why = format!("the event log is damaged: {damage}");
            not_formed(trace, header.seed, why, command, each)
        }
        None if has_formed => judge_log(
            trace,
            TraceHash::of(trace),
            header.expected.as_ref(),
            &|_| (),
            command,
            each,
        ),
        None => not_formed(trace, header.seed, why_not_formed(trace), command, each),
    };
    let mut summary = Summary::of_trace(trace, &Invocation::default(), run);
    for failure in &mut summary.failures {
        command.clone_into(&mut failure.repeat);
    }
    Outcome {
        summary,
        report: None,
    }
}

/// The result of the same log with the real names of its nodes.
pub fn with_real_names(run: &FinishedRun<'_>, names: &RealNames) -> Option<RunSummary> {
    if *names == RealNames::default() {
        return None;
    }
    let (mut trace, hash) = (run.trace?.clone(), run.summary.trace_hash?);
    rename_nodes(&mut trace, names);
    let expected = trace.header.expected.as_ref();
    Some(judge_log(&trace, hash, expected, &|_| (), "", &|_| ()))
}

/// `expected` is `None` for logs that do not contain it. `explain` can add what other runs show.
fn judge_log(
    trace: &Trace,
    trace_hash: TraceHash,
    expected: Option<&Expected>,
    explain: &dyn Fn(&mut RunSummary),
    command: &str,
    each: Each<'_>,
) -> RunSummary {
    let findings = check(trace);
    let mut summary = RunSummary::measured(expected, trace, trace_hash, &findings);
    let limits = expected.map_or(&[][..], |expected| &expected.limits);
    let mut expectations = Vec::new();
    if let Some(measures) = &summary.measures {
        expectations = evaluate(limits, &[measures]);
        for (bearing, words) in decisive(trace, measures) {
            summary.note(bearing, words, expected.unwrap_or(&Expected::default()));
        }
    }
    explain(&mut summary);
    each(&FinishedRun {
        summary: &summary,
        trace: Some(trace),
        findings: Some(&findings),
        expectations: &expectations,
        command,
    });
    summary
}

/// If the cluster did not form, there is nothing to judge.
fn not_formed(trace: &Trace, seed: u64, why: String, command: &str, each: Each<'_>) -> RunSummary {
    let summary = RunSummary::failed(seed, why);
    each(&FinishedRun {
        summary: &summary,
        trace: Some(trace),
        findings: None,
        expectations: &[],
        command,
    });
    summary
}

fn why_not_formed(trace: &Trace) -> String {
    let why = trace.records.iter().rev().find_map(|record| {
        let Event::Stopped { why } = &record.event else {
            return None;
        };
        Some(why.clone())
    });
    why.unwrap_or_else(|| "the log ends before the cluster has formed".to_owned())
}
