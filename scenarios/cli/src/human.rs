//! Formats the results of a drill as text for the terminal.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::path::Path;

use redrill::TextStyle;
use redrill::reports::expectations::{EvaluatedExpectation, ExpectationOutcome};
use redrill::reports::measures::{Failover, FailoverHow, Measures};
use redrill::reports::summary::{
    DrillOutcome, RunSummary, Summary, by_result, measure_key, measured,
};
use redrill::reports::table::{Side, Table};
use redrill::reports::text::{TERMINAL_WIDTH, counted, grouped, rough_time, time, world, wrapped};
use redrill::sim::checkers::{LossCause, Verdict};
use redrill::sim::scenario::Statistic::{Max, Median, Min, Percentile};
use redrill::sim::scenario::{Measure, Unit};
use redrill::sim::trace::Evidence;

/// Seeds whose failures are printed; of the others only the number is printed.
const MAX_FAILED_SEEDS_SHOWN: usize = 10;

const ANSWER_COLUMN: usize = 22;

/// The summary of a drill, followed by the path of the full report.
pub(crate) fn summary(
    summary: &Summary,
    folder: Option<&Path>,
    timelines: &[String],
    style: TextStyle,
) -> String {
    let mut page = Page {
        text: String::new(),
        style,
    };
    for timeline in timelines {
        page.line(timeline);
    }
    page.head(summary);
    match &summary.runs[..] {
        [run] => page.one_run(summary, run),
        _ => page.many_runs(summary),
    }
    page.invariants(summary);
    page.expectations(&summary.expectations);
    page.failures(summary);
    page.end(summary, folder);
    page.text
}

struct Page {
    text: String,
    style: TextStyle,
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
        self.line(&name);
        if let Some(question) = &summary.question {
            self.line(&wrapped(question, TERMINAL_WIDTH));
        }
        let seeds = match summary.seeds[..] {
            [seed] => format!("seed {seed}"),
            [first, .., last] => format!("seeds {first} to {last}"),
            [] => "no seeds".to_owned(),
        };
        let facts = format!("{}, {}, {seeds}", summary.engine, world(&summary.world));
        self.line(&(wrapped(&facts, TERMINAL_WIDTH) + "\n"));
        let assessment = summary.assessment();
        let words = assessment.headline();
        let (name, color) = match summary.outcome {
            DrillOutcome::Pass => ("PASS", GREEN),
            DrillOutcome::Inconclusive => ("INCONCLUSIVE", YELLOW),
            DrillOutcome::ExpectationMissed => ("MISSED", RED),
            DrillOutcome::InvariantBroken => ("BROKEN", RED),
        };
        let name = self.paint(color, name);
        let headline = match (summary.interruption(), summary.outcome) {
            (None, _) => words.to_owned(),
            (Some(why), DrillOutcome::Inconclusive) => why,
            (Some(why), _) => format!("{words}; {why}"),
        };
        self.line(&wrapped(&format!("{name}  {headline}"), TERMINAL_WIDTH));
        for (question, answer) in assessment.answers() {
            let answer = wrapped(&answer, TERMINAL_WIDTH - ANSWER_COLUMN);
            let mut label = format!("  {question}");
            for line in answer.lines() {
                self.line(&format!(
                    "{:ANSWER_COLUMN$}{line}",
                    std::mem::take(&mut label)
                ));
            }
        }
        for explanation in assessment.explanations() {
            self.line(&wrapped(&explanation.text, TERMINAL_WIDTH));
            for line in explanation.output {
                self.line(&format!("  | {line}"));
            }
        }
        if let Some(sentence) = assessment.allowed_loss() {
            self.line(&wrapped(&sentence, TERMINAL_WIDTH));
        }
        if let Some(repair) = summary.repair() {
            self.title("Repair");
            self.text.push_str(&repair.text(""));
        }
    }

    fn one_run(&mut self, summary: &Summary, run: &RunSummary) {
        let Some(measures) = &run.measures else {
            return;
        };
        self.title("Failovers");
        if measures.failovers.is_empty() {
            // The log of an incident has no evidence of roles.
            let is_unknown = measures.lower_bounds.contains_key(&Measure::Failovers);
            self.line(if is_unknown { "  unknown" } else { "  none" });
        } else {
            let table = failover_table(&measures.failovers);
            self.text.push_str(&table);
        }
        self.title("Clients");
        self.clients(summary, measures);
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
        let count = |verdict: Verdict| {
            let runs = summary.runs.iter().filter(|run| run.verdict == verdict);
            grouped(runs.count() as u64)
        };
        self.line(&format!(
            "{} runs: {} broke an invariant, {} could not be judged",
            grouped(summary.runs.len() as u64),
            count(Verdict::Invalid),
            count(Verdict::Unknown)
        ));
        self.title("Measurements over all seeds");
        let mut table = Table::new(&[
            ("", Side::Left),
            ("values", Side::Right),
            ("min", Side::Right),
            ("p5", Side::Right),
            ("median", Side::Right),
            ("p95", Side::Right),
            ("p99", Side::Right),
            ("max", Side::Right),
        ]);
        for measure in Measure::ALL {
            let Some(quantiles) = summary.quantiles.get(&measure_key(measure)) else {
                continue;
            };
            let mut row = vec![measure.name().to_owned(), quantiles.count.to_string()];
            let shown = [
                Min,
                Percentile(5.0),
                Median,
                Percentile(95.0),
                Percentile(99.0),
                Max,
            ];
            row.extend(shown.map(|statistic| summary.cell(measure, statistic)));
            table.row(row);
        }
        self.text
            .push_str(&table.render_within(TERMINAL_WIDTH, "  ", 1));
        self.title("Lost writes");
        self.losses(summary);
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
        let lacks: BTreeSet<Evidence> = not_checked.flat_map(|it| it.lacks.clone()).collect();
        if !lacks.is_empty() {
            let why = Evidence::not_shown(&Vec::from_iter(lacks));
            self.line(&wrapped(&format!("  {why}"), TERMINAL_WIDTH));
        }
    }

    fn expectations(&mut self, expectations: &[EvaluatedExpectation]) {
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

    fn failures(&mut self, summary: &Summary) {
        if summary.failures.is_empty() {
            return;
        }
        self.title("Failures");
        let is_single = summary.runs.len() == 1;
        let failed = summary.failures_by_seed();
        for (seed, failures) in failed.iter().take(MAX_FAILED_SEEDS_SHOWN) {
            for failure in failures {
                let words = match seed {
                    Some(seed) if !is_single => format!("  seed {seed}: {}", failure.words),
                    Some(_) | None => format!("  {}", failure.words),
                };
                // Further lines are what a process has printed.
                let mut lines = words.lines();
                let first = lines.next().unwrap_or_default();
                self.line(&wrapped(first, TERMINAL_WIDTH));
                lines.for_each(|line| self.line(&format!("  {line}")));
            }
            for failure in failures.iter().take(1).filter(|_| !is_single) {
                self.line(&format!("    {}", failure.repeat));
            }
        }
        let more = failed.len().saturating_sub(MAX_FAILED_SEEDS_SHOWN);
        if more > 0 {
            self.line(&format!("  and {} more", counted(more as u64, "seed")));
        }
        if let (true, Some(failure)) = (is_single, summary.failures.first()) {
            self.line(&format!("  reproduce it with: {}", failure.repeat));
        }
    }

    fn end(&mut self, summary: &Summary, folder: Option<&Path>) {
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
        if let Some(folder) = folder {
            self.line(&format!("report  {}", folder.join("report.html").display()));
        }
    }

    fn paint(&self, code: &str, text: &str) -> String {
        redrill::reports::text::paint(self.style.color, code, text)
    }
}

const BOLD: &str = "1";
const GREEN: &str = "1;32";
const YELLOW: &str = "1;33";
const RED: &str = "1;31";

/// One row per failover. Times are relative to the fault that caused it.
fn failover_table(failovers: &[Failover]) -> String {
    let mut table = Table::new(&[
        ("", Side::Left),
        ("fault at", Side::Right),
        ("PFAIL", Side::Right),
        ("FAIL", Side::Right),
        ("election", Side::Right),
        ("promoted", Side::Right),
        ("state ok", Side::Right),
        ("write gap", Side::Right),
    ]);
    let mut notes = String::new();
    for failover in failovers {
        let after = |ms: Option<f64>| {
            ms.map_or_else(|| "-".to_owned(), |ms| format!("+{}", rough_time(ms)))
        };
        let name = format!("{} to {}", failover.node, failover.promoted);
        if let Some(note) = failover_note(failover) {
            let note = wrapped(&format!("  {name}: {note}"), TERMINAL_WIDTH);
            notes.push_str(&note);
            notes.push('\n');
        }
        table.row(vec![
            name,
            (failover.fault_at_ms).map_or_else(|| "-".to_owned(), rough_time),
            after(failover.first_pfail_ms),
            after(failover.fail_ms),
            after(failover.election_start_ms),
            after(Some(failover.won_ms)),
            after(failover.state_ok_ms),
            write_gap(failover),
        ]);
    }
    table.render_within(TERMINAL_WIDTH, "  ", 1) + &notes
}

/// What is special about a failover; `None` if a real failure caused it.
fn failover_note(failover: &Failover) -> Option<String> {
    let cause = match (failover.step, failover.weather) {
        (Some(step), _) => format!(" (step {})", step + 1),
        (None, Some(weather)) => format!(" ({})", weather.words()),
        (None, None) => String::new(),
    };
    match failover.how {
        FailoverHow::Automatic if failover.is_false => {
            Some(format!("false, the master had not failed{cause}"))
        }
        FailoverHow::Automatic => failover.weather.map(|weather| weather.words().to_owned()),
        FailoverHow::Manual => Some("CLUSTER FAILOVER".to_owned()),
        FailoverHow::Force => Some("CLUSTER FAILOVER FORCE".to_owned()),
        FailoverHow::Takeover => Some("CLUSTER FAILOVER TAKEOVER".to_owned()),
    }
}

fn write_gap(failover: &Failover) -> String {
    let Some(gap_ms) = failover.write_gap_ms else {
        return "-".to_owned();
    };
    match failover.write_gap_is_open {
        true => format!("≥ {}", rough_time(gap_ms)),
        false => rough_time(gap_ms),
    }
}

/// One hash over the trace hashes of all runs, to compare two results at a glance.
fn hash_of_all(runs: &[RunSummary]) -> String {
    let mut bytes = Vec::new();
    for run in runs {
        bytes.extend(run.seed.to_le_bytes());
        bytes.extend(run.trace_hash.map_or(0, |hash| hash.0).to_le_bytes());
    }
    format!("{:032x}", xxhash_rust::xxh3::xxh3_128(&bytes))
}
