//! Formats the results of a drill as text for the terminal: the answer, with `--details` all measures, and the verdict.

mod failovers;
mod failures;
mod repair;

use std::collections::BTreeSet;
use std::fmt::Write;
use std::path::Path;

use redrill_reports::diagnostics::View;
use redrill_reports::expectations::ExpectationOutcome;
use redrill_reports::measures::Measures;
use redrill_reports::summary::{
    Asker, Label, RunSummary, Summary, by_result, measure_key, measured,
};
use redrill_reports::table::{Side, Table};
use redrill_reports::text::{TERMINAL_WIDTH, grouped, labelled, time, world, wrapped};
use redrill_sim::checkers::{LossCause, Verdict};
use redrill_sim::scenario::Statistic::{Max, Median, Min, Percentile};
use redrill_sim::scenario::{Measure, Statistic, Unit};
use redrill_sim::trace::Evidence;

use crate::files::REPAIR_SCRIPT;
use crate::one_result::has_written;
use crate::output::{Styled, ViewArguments};

const ALL_STATISTICS: [Statistic; 6] = [
    Min,
    Percentile(5.0),
    Median,
    Percentile(95.0),
    Percentile(99.0),
    Max,
];

const QUESTION_WIDTH: usize = 20;

/// What a command knows beside the summary.
#[derive(Default)]
pub(crate) struct Context<'a> {
    pub(crate) asker: Asker<'a>,
    /// That of the result. Only the files that were written are named.
    pub(crate) folder: Option<&'a Path>,
    /// The command that opens the worst run.
    pub(crate) lab: Option<String>,
    /// Further sections, which come before the verdict.
    pub(crate) sections: String,
}

pub(crate) fn print(results: &Summary, context: &Context<'_>, arguments: ViewArguments) {
    let view = |color| View {
        details: arguments.details,
        color,
    };
    Styled::new(|style| summary(results, context, view(style.color))).print();
}

pub(crate) fn summary(summary: &Summary, context: &Context<'_>, view: View) -> String {
    let mut answer = summary.answer(context.asker);
    if view.details
        && let Some(command) = &context.lab
    {
        answer.add_line(Label::Lab, command.clone());
    }
    let folder_with = |name| {
        context
            .folder
            .filter(|folder| has_written(&folder.join(name)))
    };
    let report =
        folder_with("report.html").map(|folder| folder.join("report.html").display().to_string());
    match (report, view.details) {
        (Some(report), true) => answer.add_line(Label::Report, report),
        (Some(report), false) => {
            answer.add_line(Label::Report, format!("{report}, or add --details"))
        }
        (None, false) if context.folder.is_some() => {
            answer.add_line(Label::More, "Add --details.".to_owned());
        }
        (None, false) => answer.add_line(
            Label::More,
            "Add --details, or --out DIR for a report.".to_owned(),
        ),
        (None, true) => {}
    }
    let mut page = Page {
        text: String::new(),
        view,
    };
    page.head(summary);
    page.text += answer.text().trim_end();
    page.text.push('\n');
    page.repair(summary, folder_with(REPAIR_SCRIPT));
    if view.details {
        page.details(summary);
    }
    format!(
        "{}{}\n{}",
        page.text,
        context.sections,
        answer.verdict_text(view.color)
    )
}

struct Page {
    text: String,
    view: View,
}

impl Page {
    fn line(&mut self, line: &str) {
        self.text.push_str(line);
        self.text.push('\n');
    }

    fn title(&mut self, title: &str) {
        let title = self.paint(BOLD, title);
        let _ = write!(self.text, "\n{title}\n");
    }

    fn head(&mut self, summary: &Summary) {
        let name = self.paint(BOLD, &summary.drill);
        let head = summary
            .question
            .as_ref()
            .map_or(name.clone(), |question| format!("{name}: {question}"));
        self.line(&(wrapped(&head, TERMINAL_WIDTH) + "\n"));
    }

    fn details(&mut self, summary: &Summary) {
        self.title("Details");
        let assessment = summary.assessment();
        self.line(&wrapped(
            &format!("  {}, {}", summary.engine, world(&summary.world)),
            TERMINAL_WIDTH,
        ));
        for (question, answer) in assessment.answers() {
            self.text += &labelled(&format!("  {question:QUESTION_WIDTH$}"), &answer);
        }
        self.verdict_counts(summary);
        for explanation in &summary.explanations {
            self.line(&wrapped(&format!("  {explanation}"), TERMINAL_WIDTH));
        }
        let stories = assessment.stories();
        if stories.len() > 1 {
            self.title("Stories");
            self.text.extend(stories.iter().map(ToString::to_string));
        }
        match &summary.runs[..] {
            [run] => self.one_run(summary, run),
            _ => self.many_runs(summary),
        }
        self.invariants(summary);
        self.expectations(summary);
        self.failures(summary);
        self.hash(summary);
    }

    fn one_run(&mut self, summary: &Summary, run: &RunSummary) {
        let Some(measures) = &run.measures else {
            return;
        };
        self.failovers(run, measures);
        self.title("Clients");
        self.clients(summary, measures);
    }

    fn failovers(&mut self, run: &RunSummary, measures: &Measures) {
        self.title("Failovers");
        let all = &measures.failovers;
        if all.is_empty() {
            // The log of an incident has no evidence of roles.
            let is_unknown = measures.lower_bounds.contains_key(&Measure::Failovers);
            self.line(if is_unknown { "  unknown" } else { "  none" });
        } else {
            self.text += &failovers::table(run, all);
        }
    }

    fn clients(&mut self, summary: &Summary, measures: &Measures) {
        let operations = &measures.operations;
        let mut line = format!(
            "  {} of {} operations succeeded",
            grouped(operations.ok),
            grouped(operations.total)
        );
        if let Some(latency) = &operations.latency {
            let _ = write!(
                line,
                "; latency p50 {}, p99 {}",
                time(latency.p50_ms),
                time(latency.p99_ms)
            );
        }
        self.line(if operations.total == 0 {
            "  no operation on a key was seen"
        } else {
            &line
        });
        if !operations.failed.is_empty() {
            let failed: Vec<String> = (operations.failed.iter())
                .map(|(outcome, count)| match outcome.as_str() {
                    // Everywhere else, "lost" is about data.
                    "lost" => format!("{} disconnected", grouped(*count)),
                    outcome => format!("{} {outcome}", grouped(*count)),
                })
                .collect();
            let line = format!("  failed: {}", failed.join(", "));
            self.line(&wrapped(&line, TERMINAL_WIDTH));
        }
        for program in &measures.programs {
            self.line(&wrapped(&format!("  {}", program.words()), TERMINAL_WIDTH));
        }
        for (measure, value) in measures.headlines() {
            let value = match value.at_least || value.value > 0.0 {
                true => value.words(measure.unit()),
                false => "none".to_owned(),
            };
            self.line(&wrapped(
                &format!("  {}: {value}", measure.meaning()),
                TERMINAL_WIDTH,
            ));
        }
        self.lost_writes(summary);
        if let Some(why) = measures.lower_bounds.get(&Measure::LostAckedWrites) {
            self.line(&wrapped(&format!("    {why}"), TERMINAL_WIDTH));
        }
        for group in &measures.losses {
            let count = grouped(group.writes);
            let line = format!(
                "    {count} {}: {}",
                LossCause::label_of(&group.cause),
                group.why
            );
            self.line(&wrapped(&line, TERMINAL_WIDTH));
        }
    }

    fn lost_writes(&mut self, summary: &Summary) {
        let lost = summary.lost_writes().words(Unit::Number);
        let runs = summary.runs.iter().filter_map(|it| it.measures.as_ref());
        let evicted: u64 = runs.clone().filter_map(|it| it.evicted_keys).sum();
        if evicted > 0 {
            self.line(&format!(
                "  keys evicted because of maxmemory: {}",
                grouped(evicted)
            ));
        } else if runs.into_iter().any(|it| it.has_evicted) {
            self.line("  keys evicted because of maxmemory: some, which redrill could not count");
        }
        self.line(&format!("  acknowledged writes lost: {lost}"));
    }

    /// Lost acknowledged writes of several runs by cause.
    fn losses(&mut self, summary: &Summary) {
        self.lost_writes(summary);
        for cause in LossCause::ALL {
            let count: u64 = (summary.runs.iter())
                .filter_map(|run| run.measures.as_ref()?.lost_by_cause.get(cause.code()))
                .sum();
            if count > 0 {
                let (count, code) = (grouped(count), cause.label());
                self.line(&format!("    {count} {code}: {}", cause.words()));
            }
        }
    }

    fn many_runs(&mut self, summary: &Summary) {
        self.measurements(summary, Measure::ALL, &ALL_STATISTICS);
        self.title("Lost writes");
        self.losses(summary);
    }

    fn verdict_counts(&mut self, summary: &Summary) {
        let count = |verdict: Verdict| {
            let runs = summary.runs.iter().filter(|run| run.verdict == verdict);
            runs.count() as u64
        };
        let (invalid, unknown) = (count(Verdict::Invalid), count(Verdict::Unknown));
        if summary.runs.len() != 1 {
            self.line(&format!(
                "  {} runs: {} broke an invariant, {} could not be judged",
                grouped(summary.runs.len() as u64),
                grouped(invalid),
                grouped(unknown)
            ));
        }
    }

    fn measurements(&mut self, summary: &Summary, measures: &[Measure], statistics: &[Statistic]) {
        self.title("Measurements over all seeds");
        let names: Vec<_> = statistics.iter().map(ToString::to_string).collect();
        let mut columns = vec![("", Side::Left), ("values", Side::Right)];
        columns.extend(names.iter().map(|name| (name.as_str(), Side::Right)));
        let mut table = Table::new(&columns);
        for &measure in measures {
            let Some(quantiles) = summary.quantiles.get(&measure_key(measure)) else {
                continue;
            };
            let mut row = vec![measure.name().to_owned(), quantiles.count.to_string()];
            row.extend(
                statistics
                    .iter()
                    .map(|statistic| summary.cell(measure, *statistic)),
            );
            table.row(row);
        }
        self.text += &table.render_within(TERMINAL_WIDTH, "  ", 1);
    }

    fn invariants(&mut self, summary: &Summary) {
        let lines = by_result(summary.invariants());
        if lines.is_empty() {
            return;
        }
        self.title("Invariants");
        for line in lines {
            self.line(&wrapped(&format!("  {line}"), TERMINAL_WIDTH));
        }
        let not_checked = summary.runs.iter().flat_map(|run| &run.not_checked);
        let lacks: BTreeSet<Evidence> = not_checked.flat_map(|part| part.lacks.clone()).collect();
        if !lacks.is_empty() {
            let why = Evidence::not_shown(&Vec::from_iter(lacks));
            self.line(&wrapped(&format!("  {why}"), TERMINAL_WIDTH));
        }
    }

    fn expectations(&mut self, summary: &Summary) {
        let expectations = summary.all_expectations();
        if expectations.is_empty() {
            return;
        }
        self.title("Expectations");
        let mut table = Table::new(&[
            ("", Side::Left),
            ("", Side::Left),
            ("measured", Side::Right),
        ]);
        for expectation in expectations {
            let (word, color) = match expectation.outcome {
                ExpectationOutcome::Met => ("met", GREEN),
                ExpectationOutcome::NotEnoughData => ("no data", YELLOW),
                ExpectationOutcome::Missed => ("MISSED", RED),
            };
            table.row(vec![
                self.paint(color, word),
                expectation.text.clone(),
                measured(expectation),
            ]);
        }
        let table = table.render("  ");
        self.text.push_str(&table);
    }

    fn hash(&mut self, summary: &Summary) {
        self.text.push('\n');
        let events: usize = summary.runs.iter().map(|run| run.events).sum();
        let events = grouped(events as u64);
        match &summary.runs[..] {
            [run] => {
                let hash = (run.trace_hash).map_or_else(|| "-".to_owned(), |hash| hash.to_string());
                self.line(&format!("trace   {hash} ({events} events)"));
            }
            runs => {
                let (hash, count) = (hash_of_all(runs), runs.len());
                self.line(&format!("traces  {hash} ({count} runs, {events} events)"));
            }
        }
    }

    fn paint(&self, code: &str, text: &str) -> String {
        redrill_reports::text::paint(self.view.color, code, text)
    }
}

const BOLD: &str = "bold";
const GREEN: &str = "green.bold";
const YELLOW: &str = "yellow.bold";
const RED: &str = "red.bold";

/// One hash over the trace hashes of all runs, to compare two results at a glance.
fn hash_of_all(runs: &[RunSummary]) -> String {
    let mut bytes = Vec::new();
    for run in runs {
        bytes.extend(run.seed.to_le_bytes());
        bytes.extend(run.trace_hash.map_or(0, |hash| hash.0).to_le_bytes());
    }
    format!("{:032x}", xxhash_rust::xxh3::xxh3_128(&bytes))
}
