//! In which runs of a sweep a program of the user has failed.

use redrill_sim::checkers::Verdict;

use super::Configuration;
use crate::results::measures::programs::ProgramResult;
use crate::results::summary::RunSummary;

/// Each failure without what differs between runs, also in the runs with one more fault of the weather.
pub(super) fn failures(run: &RunSummary) -> Vec<String> {
    let programs = run.measures.iter().flat_map(|run| &run.programs);
    let mut failures: Vec<&String> = programs.flat_map(ProgramResult::failure_words).collect();
    if failures.is_empty() {
        // Results up to 0.5 have only whole messages, with the output of the program below their first line.
        failures.extend(&run.client_errors);
    }
    let valid = super::weather_runs::all_of(run).filter(|run| run.verdict == Verdict::Valid);
    failures.extend(valid.filter_map(|run| run.problem.as_ref()));
    let lines = failures
        .into_iter()
        .filter_map(|words| words.lines().next());
    lines.map(str::to_owned).collect()
}

impl Configuration {
    /// The number of seeds in which a program has failed.
    pub(super) fn failed_seeds(&self) -> usize {
        self.runs
            .iter()
            .filter(|it| !failures(it).is_empty())
            .count()
    }

    pub(super) fn has_programs(&self) -> bool {
        let mut measures = self.runs.iter().filter_map(|it| it.measures.as_ref());
        measures.any(|it| !it.programs.is_empty())
    }
}
