//! The details of a result: `--details` prints them, and Markdown folds them.

mod clients;
mod failovers;
mod failures;

use std::collections::BTreeSet;

use redrill_sim::checkers::Verdict;
use redrill_sim::scenario::Statistic::{Max, Median, Min, Percentile};
use redrill_sim::scenario::{Measure, Statistic};
use redrill_sim::trace::Evidence;

use super::{Summary, by_result, measure_key, measured};
use crate::diagnostics::{Sentence, Tone};
use crate::document::{Block, Section};
use crate::results::expectations::ExpectationOutcome;
use crate::text::table::{Side, Table};
use crate::text::{grouped, world};

const STATISTICS: [Statistic; 6] = [
    Min,
    Percentile(5.0),
    Median,
    Percentile(95.0),
    Percentile(99.0),
    Max,
];

const QUESTION_WIDTH: usize = 20;

impl Summary {
    #[must_use]
    pub fn details(&self) -> Vec<Section> {
        let mut sections = vec![self.overview(), self.stories()];
        if let [run] = &self.runs[..] {
            if let Some(measures) = &run.measures {
                sections.push(failovers::section(run, measures));
                sections.push(clients::of_run(self, measures));
            }
        } else {
            sections.extend([self.measurements(), clients::losses_of_runs(self)]);
        }
        sections.extend([
            self.invariants_section(),
            self.expectations_section(),
            failures::section(self),
        ]);
        sections
    }

    fn overview(&self) -> Section {
        let servers = format!("{}, {}", self.engine, world(&self.world));
        let mut blocks = vec![Block::paragraph(servers)];
        blocks.extend(self.assessment().answers().map(|(question, answer)| {
            Block::in_column(question, QUESTION_WIDTH, [Block::paragraph(answer)])
        }));
        if self.runs.len() != 1 {
            let with = |verdict| {
                let runs = self.runs.iter().filter(|run| run.verdict == verdict);
                grouped(runs.count() as u64)
            };
            blocks.push(Block::paragraph(format!(
                "{} runs: {} broke an invariant, {} could not be judged",
                grouped(self.runs.len() as u64),
                with(Verdict::Invalid),
                with(Verdict::Unknown)
            )));
        }
        blocks.extend(self.explanations.iter().map(Block::paragraph));
        Section::indented("Details", blocks)
    }

    /// The answer has told a single one.
    fn stories(&self) -> Section {
        let stories = self.assessment().stories();
        if stories.len() <= 1 {
            return Section::untitled([]);
        }
        Section::new("Stories", stories.iter().flat_map(|story| story.blocks()))
    }

    pub(crate) fn measurements(&self) -> Section {
        let names = STATISTICS.map(|statistic| statistic.to_string());
        let mut columns = vec![("", Side::Left), ("values", Side::Right)];
        columns.extend(names.iter().map(|name| (name.as_str(), Side::Right)));
        let mut table = Table::new(&columns);
        for &measure in Measure::ALL {
            if let Some(quantiles) = self.quantiles.get(&measure_key(measure)) {
                let mut row = vec![measure.name().to_owned(), quantiles.count.to_string()];
                row.extend(STATISTICS.map(|statistic| self.cell(measure, statistic)));
                table.row(row);
            }
        }
        Section::new("Measurements over all seeds", [Block::table(table, 1)])
    }

    fn invariants_section(&self) -> Section {
        let mut lines = by_result(self.invariants());
        let not_checked = self.runs.iter().flat_map(|run| &run.not_checked);
        let lacks: BTreeSet<Evidence> = not_checked.flat_map(|part| part.lacks.clone()).collect();
        if !lacks.is_empty() {
            lines.push(Evidence::not_shown(&Vec::from_iter(lacks)));
        }
        Section::of_sentences("Invariants", lines)
    }

    fn expectations_section(&self) -> Section {
        let mut table = Table::new(&[
            ("", Side::Left),
            ("", Side::Left),
            ("measured", Side::Right),
        ]);
        for limit in &self.expectations {
            let result = match limit.outcome {
                ExpectationOutcome::Met => Sentence::toned(Tone::Good, "met"),
                ExpectationOutcome::NotEnoughData => Sentence::toned(Tone::Doubt, "no data"),
                ExpectationOutcome::Missed => Sentence::toned(Tone::Bad, "MISSED"),
            };
            table.row(vec![result, (&limit.text).into(), measured(limit).into()]);
        }
        let table = (!self.expectations.is_empty()).then(|| Block::whole_table(table));
        Section::new("Expectations", table)
    }
}
