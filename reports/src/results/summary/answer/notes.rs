//! What an answer never leaves out: warnings about the user's code, and what limits the result.

use std::cmp::Reverse;

use indexmap::IndexSet;

use super::{Assessment, DrillOutcome, RunSummary};
use crate::results::measures::programs::ProgramResult;
use crate::results::summary::unknown_servers;

impl Assessment<'_> {
    pub(super) fn notes(&self) -> Vec<String> {
        let mut notes = IndexSet::<String>::from_iter(self.warnings());
        let of_programs = |run| programs(run).flat_map(|program| &program.notes);
        let runs = self.runs.iter().copied();
        if let Some(run) = runs
            .clone()
            .min_by_key(|run| Reverse(of_programs(run).count()))
        {
            notes.extend(of_programs(run).map(|note| self.with_seed(run, note)));
        }
        notes.extend(
            unknown_servers(runs.clone())
                .iter()
                .map(ToString::to_string),
        );
        notes.extend(runs.clone().flat_map(|run| run.assumed.clone()));
        if self.outcome() == DrillOutcome::Inconclusive {
            // The verdict has these.
            for caveat in runs.flat_map(|run| &run.caveats) {
                notes.shift_remove(&caveat.words);
            }
        }
        notes.into_iter().collect()
    }

    /// The problems of the user's code that do not change the verdict.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let spared = self
            .spared_programs(false)
            .into_iter()
            .map(|said| said.text);
        self.repeated_writes().into_iter().chain(spared).collect()
    }

    /// The worst first. Of several runs, only that.
    fn repeated_writes(&self) -> Vec<String> {
        let mut all = Vec::new();
        for run in &self.runs {
            for repeated in programs(run).flat_map(|program| &program.repeated_writes) {
                let text = repeated.explanation.iter();
                all.extend(text.map(|text| (repeated.weight(), self.with_seed(run, text))));
            }
        }
        all.sort_by_key(|(weight, _)| Reverse(*weight));
        if self.runs.len() > 1 {
            all.truncate(1);
        }
        all.into_iter().map(|(_, text)| text).collect()
    }

    /// Names the run that a sentence is about, if there are several.
    pub(super) fn with_seed(&self, run: &RunSummary, text: &str) -> String {
        if self.runs.len() > 1 {
            format!("Seed {}: {text}", run.seed)
        } else {
            text.to_owned()
        }
    }
}

fn programs(run: &RunSummary) -> impl Iterator<Item = &ProgramResult> {
    run.measures.iter().flat_map(|measures| &measures.programs)
}
