//! A summary in the formats of CI systems: JUnit and Markdown.

use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::FxHashMap;

use super::failures::value_in;
use super::{Asker, DrillOutcome, Failure, Issue, Summary};
use crate::document::{Document, Section};
use crate::results::expectations::EvaluatedExpectation;
use crate::text::counted;
use crate::text::escape::markdown;
use crate::text::junit::{self, Case, JunitError, Outcome, Skipped};

impl Summary {
    /// The results as a JUnit file: one test case for each seed, and one for each expectation over all seeds. An
    /// interrupt is one more, with an error. What was not checked about a program is a skipped one.
    ///
    /// # Errors
    /// [`JunitError`] if the XML cannot be written.
    pub fn junit(&self) -> Result<String, JunitError> {
        let failures: FxHashMap<_, _> = self.failures_by_seed().into_iter().collect();
        let of_seed = |seed: Option<u64>| failures.get(&seed).map_or(&[][..], Vec::as_slice);
        let seeds = self.seeds.iter().map(|seed| Case {
            name: format!("seed {seed}"),
            outcome: outcome_of(of_seed(Some(*seed))),
        });
        let limits = &self.expectations;
        let expectations = limits.iter().map(|expectation| Case {
            // A history of results needs the same name in each run, so it has no measured value.
            name: expectation.text.clone(),
            outcome: self.outcome_of_expectation(expectation),
        });
        let interruption = self.interruption().map(|message| Case {
            name: "all seeds run".to_owned(),
            outcome: Outcome::Inconclusive { message },
        });
        let untested = self.untested.clone().map(|message| Case {
            name: "a fault hits each program".to_owned(),
            outcome: Outcome::Inconclusive { message },
        });
        let cases: Vec<Case> = seeds
            .chain(expectations)
            .chain(interruption)
            .chain(untested)
            .collect();
        let mut skipped = self.missing_verdicts();
        skipped.extend(self.unchecked_commands());
        junit::report(&self.drill, &cases, &skipped)
    }

    fn missing_verdicts(&self) -> Vec<Skipped> {
        let measures = self.runs.iter().flat_map(|run| &run.measures);
        let programs = measures.flat_map(|measures| &measures.programs);
        let mut runs = BTreeMap::new();
        for program in programs.filter(|program| program.cut_short) {
            *runs.entry(&program.name).or_insert(0) += 1;
        }
        let skipped = runs.into_iter().map(|(name, runs)| Skipped {
            name: format!("own checks of {name}"),
            why: format!(
                "SIGTERM ended it before its verdict, in {}. Raise the duration, or handle SIGTERM.",
                counted(runs, "run")
            ),
        });
        skipped.collect()
    }

    /// What the runs cannot show about the commands of each program.
    pub fn unchecked_commands_in_words(&self) -> impl Iterator<Item = String> {
        self.unchecked_commands().map(|skipped| skipped.why)
    }

    fn unchecked_commands(&self) -> impl Iterator<Item = Skipped> {
        let measures = self.runs.iter().flat_map(|run| &run.measures);
        let mut notes = BTreeMap::<&str, BTreeSet<&str>>::new();
        for program in measures.flat_map(|measures| &measures.programs) {
            for note in &program.unchecked_commands {
                notes.entry(&program.name).or_default().insert(note);
            }
        }
        notes.into_iter().map(|(name, notes)| Skipped {
            name: format!("all commands of {name}"),
            why: notes.into_iter().collect::<Vec<_>>().join(" "),
        })
    }

    fn outcome_of_expectation(&self, expectation: &EvaluatedExpectation) -> Outcome {
        let issue = Issue::Limit(expectation);
        // A run with the measured value repeats it. A quantile or a sum needs all seeds.
        let mut runs = self.runs.iter();
        let seed = runs
            .find(|run| value_in(run, expectation) == expectation.measured)
            .map(|run| run.seed);
        let of_seed = |seed| self.failures.iter().find(|failure| failure.seed == seed);
        let repeat = of_seed(seed)
            .or_else(|| of_seed(None))
            .or(self.failures.first());
        outcome_of(&[&Failure {
            outcome: issue.outcome(),
            seed,
            words: issue.words(),
            repeat: repeat.map_or_else(String::new, |failure| failure.repeat.clone()),
        }])
    }

    /// The results in Markdown, for example for the summary page of GitHub Actions.
    #[must_use]
    pub fn markdown(&self) -> String {
        self.markdown_with(&[])
    }

    /// The same with what the command has said about its input.
    #[must_use]
    pub fn markdown_with(&self, input_warnings: &[String]) -> String {
        let assessment = self.assessment();
        let result = match self.outcome {
            DrillOutcome::Pass => &assessment
                .allowed_loss()
                .map_or_else(|| "passed".to_owned(), |loss| format!("passed; {loss}")),
            DrillOutcome::Inconclusive => "inconclusive",
            DrillOutcome::ExpectationMissed => "**missed**",
            DrillOutcome::InvariantBroken => "**broken**",
        };
        let mut paragraphs = vec![format!("### {}: {result}", markdown(&self.drill))];
        let question = self.question.iter();
        paragraphs.extend(question.map(|question| format!("> {}", markdown(question))));
        let answer = self.answer(Asker::default());
        let mut sections = vec![Section::about_input(input_warnings)];
        sections.extend(answer.sections());
        sections.extend(self.repair().map(|repair| repair.section(None, true)));
        sections.push(answer.verdict_section());
        paragraphs.extend([
            Document::new(sections).markdown(),
            "<details><summary>Details</summary>".to_owned(),
            Document::new(self.details()).markdown(),
            "</details>\n\n".to_owned(),
        ]);
        paragraphs.join("\n\n")
    }
}

fn outcome_of(failures: &[&Failure]) -> Outcome {
    let Some(worst) = failures.first() else {
        return Outcome::Passed;
    };
    let words: Vec<&str> = failures.iter().map(|it| it.words.as_str()).collect();
    match worst.outcome {
        DrillOutcome::Pass => Outcome::Passed,
        DrillOutcome::Inconclusive => Outcome::Inconclusive {
            message: format!("{}\n{}", words.join("\n"), worst.repeat),
        },
        DrillOutcome::ExpectationMissed | DrillOutcome::InvariantBroken => Outcome::Failed {
            message: worst.words.clone(),
            detail: format!("{}\n{}", words.join("\n"), worst.repeat),
        },
    }
}
