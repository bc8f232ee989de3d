//! A summary in the formats of CI systems: JUnit and Markdown.

use std::collections::{BTreeMap, BTreeSet};

use redrill_sim::scenario::Measure;
use redrill_sim::scenario::Statistic::{Max, Median, Percentile};
use rustc_hash::FxHashMap;

use super::failures::value_in;
use super::{Asker, DrillOutcome, Failure, Issue, Summary, by_result, measure_key};
use crate::results::expectations::EvaluatedExpectation;
use crate::text::counted;
use crate::text::escape::{markdown, markdown_code};
use crate::text::junit::{self, Case, JunitError, Outcome, Skipped};

/// The measures that the Markdown summary shows, if there are any values.
const SHOWN: [Measure; 4] = [
    Measure::FailoverTime,
    Measure::WriteGap,
    Measure::LostAckedWrites,
    Measure::FalseFailovers,
];

/// The failures that a test case or a summary lists.
const MAX_FAILURES: usize = 10;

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
        let cases: Vec<Case> = seeds.chain(expectations).chain(interruption).collect();
        let mut skipped = self.missing_verdicts();
        skipped.extend(self.unchecked_commands());
        junit::report_with_skipped(&self.drill, &cases, &skipped)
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
        let assessment = self.assessment();
        let result = match self.outcome {
            DrillOutcome::Pass => &assessment
                .allowed_loss()
                .map_or_else(|| "passed".to_owned(), |loss| format!("passed, but {loss}")),
            DrillOutcome::Inconclusive => "inconclusive",
            DrillOutcome::ExpectationMissed => "**missed**",
            DrillOutcome::InvariantBroken => "**broken**",
        };
        let mut paragraphs = vec![format!("### {}: {result}", markdown(&self.drill))];
        paragraphs.extend(
            self.question
                .iter()
                .map(|question| format!("> {}", markdown(question))),
        );
        let mut answer = self.answer(Asker::default()).markdown();
        let verdict = answer.pop();
        paragraphs.extend(answer);
        paragraphs.extend(
            self.repair()
                .map(|repair| repair.markdown().trim_end().to_owned()),
        );
        paragraphs.extend(verdict);
        paragraphs.push("<details><summary>Details</summary>".to_owned());
        paragraphs.extend(self.details_in_markdown());
        paragraphs.push("</details>\n\n".to_owned());
        paragraphs.join("\n\n")
    }

    fn details_in_markdown(&self) -> Vec<String> {
        let answers = self
            .assessment()
            .answers()
            .map(|(question, answer)| format!("- {question} {}", markdown(&answer)));
        let mut paragraphs = vec![answers.join("\n")];
        paragraphs.extend(self.explanations.iter().map(|text| markdown(text)));
        let rows: Vec<String> = SHOWN
            .iter()
            .filter_map(|measure| self.row(*measure))
            .collect();
        if !rows.is_empty() {
            let head = "| measure | median | p99 | worst |\n| --- | --- | --- | --- |\n";
            paragraphs.push(format!("{head}{}", rows.join("\n")));
        }
        let invariants = by_result(self.invariants());
        if !invariants.is_empty() {
            paragraphs.push(format!("Invariants {}.", invariants.join("; ")));
        }
        for (seed, failures) in self.failures_by_seed().into_iter().take(MAX_FAILURES) {
            let about = seed.map_or_else(|| "all seeds".to_owned(), |seed| format!("seed {seed}"));
            let words: Vec<&str> = failures.iter().map(|it| it.words.as_str()).collect();
            let repeat = failures
                .first()
                .map_or("", |failure| failure.repeat.as_str());
            let (words, repeat) = (markdown(&words.join("; ")), markdown_code(repeat));
            paragraphs.push(format!("- {about}: {words}\n  {repeat}"));
        }
        paragraphs
    }

    fn row(&self, measure: Measure) -> Option<String> {
        self.quantiles.get(&measure_key(measure))?;
        let [median, p99, worst] = [Median, Percentile(99.0), Max].map(|it| self.cell(measure, it));
        Some(format!(
            "| {} | {median} | {p99} | {worst} |",
            measure.name()
        ))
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
