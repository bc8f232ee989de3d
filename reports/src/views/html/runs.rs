//! `report.html` of many seeds: what failed, the distribution of every expected measure, and the worst
//! seed with its timeline.

use maud::{Html, html};
use redrill_sim::checkers::Verdict;
use redrill_sim::scenario::{Measure, Unit};

use super::data::Data;
use super::histogram::histogram;
use super::sections::{Column, card, table};
use super::{RUN_STYLES, RunReport, details, events_section, opening, outcome_words, page};
use crate::document::Document;
use crate::drawing::model::Model;
use crate::results::summary::{Answer, Asker, DrillOutcome, Failure, Summary, by_result};
use crate::results::words::paragraph;
use crate::text::{counted, grouped};

/// The failed seeds that are visible at once. Further ones must be unfolded.
const FIRST_FAILED: usize = 10;

/// If even more seeds failed, the others are only counted.
const MAX_FAILED: usize = 200;

/// The measures that are shown if the drill expects none.
const USUAL: [Measure; 2] = [Measure::FailoverTime, Measure::WriteGap];

/// The content of a report on many seeds.
#[derive(Clone, Copy, Debug)]
pub struct RunsReport<'a> {
    pub summary: &'a Summary,
    /// The worst seed; `None` if no run could be measured.
    pub worst: Option<&'a RunReport<'a>>,
    pub input_warnings: &'a [String],
    /// The command that reproduces all runs.
    pub command: &'a str,
}

/// The folder of a seed's own files, next to the report on all seeds.
#[must_use]
pub fn seed_folder(seed: u64) -> String {
    format!("seed-{seed}")
}

/// Creates the report as an HTML document. It links to the reports in [`seed_folder`].
#[must_use]
pub fn runs_report(report: &RunsReport<'_>) -> String {
    let summary = report.summary;
    let answer = summary.answer(Asker::default());
    let worst = report.worst.map(|run| {
        let model = Model::new(run.trace, run.findings, run.measures);
        let (of_seed, why) = why(&answer, run);
        let data = Data::of(&model, run, &of_seed, None);
        (model, data, why)
    });
    let title = format!("{} ({} seeds)", summary.drill, summary.seeds.len());
    let assessment = summary.assessment();
    let body = html! {
        a.skip href="#distributions" { "To the distributions" }
        (super::header::of_run(&summary.drill, summary.question.as_deref()))
        main {
            (super::lead::headline_of_runs(&answer, &basis(report)))
            (super::about_input(report.input_warnings))
            @match &worst {
                Some((.., why)) => (opening(why)),
                None => (Document::new(answer.why()).html()),
            }
            (super::lead::of_runs(&assessment, &answer, &facts(summary)))
            (super::sections::command(report.command))
            (verdicts(summary))
            (super::advice::repair(summary.repair()))
            (failed_seeds(summary))
            (distributions(summary))
            @if let Some((model, data, _)) = &worst { (details(model)) (events_section(data.left_out)) }
            (Document::new([summary.measurements()]).html())
        }
        footer {
            "Created by redrill " (env!("CARGO_PKG_VERSION"))
            ". The results of every run are in summary.json in the same folder."
        }
        @if let Some((_, data, _)) = &worst { (data.scripts()) }
    };
    page(&title, &RUN_STYLES[1..].concat(), &body)
}

/// The answer about the seed in the picture, and the text beside it. The story in `of_all` is about the same seed.
fn why(of_all: &Answer, run: &RunReport<'_>) -> (Answer, Html) {
    let assessment = run.assessment();
    let answer = assessment.answer(Asker::default());
    // The headline is about all seeds.
    let why = html! {
        p.explanations { (super::document::with_code(&paragraph(&answer.lead))) }
        (super::stories::of_run(&assessment, of_all, run))
    };
    (answer, why)
}

fn facts(summary: &Summary) -> String {
    let seeds = match summary.seeds[..] {
        [first, .., last] => format!("seeds {first} to {last}"),
        [seed] => format!("seed {seed}"),
        [] => "no seeds".to_owned(),
    };
    let world = crate::text::world(&summary.world);
    let interrupted = if summary.interrupted {
        " · interrupted"
    } else {
        ""
    };
    format!("{} · {world} · {seeds}{interrupted}", summary.engine)
}

/// What happened, the verdict over all seeds, and the number of runs with each verdict.
fn verdicts(summary: &Summary) -> Html {
    let (class, sign, words) = outcome_words(summary.outcome);
    let failed = summary.failed_seeds().len() as u64;
    let runs = summary.runs.len() as u64;
    let with = |verdict: Verdict| {
        let runs = summary.runs.iter().filter(|run| run.verdict == verdict);
        grouped(runs.count() as u64)
    };
    let measures = || summary.measures().into_iter();
    let unresolved = measures().filter(|run| run.unresolved_outages().next().is_some());
    html! {
        (super::stories::of_seeds(&summary.assessment()))
        section.strip aria-label="Verdict" {
            div class=(format!("card verdict {class}")) {
                div.name { "verdict" }
                div class=(format!("value {class}")) { (sign) " " (words) }
                div.more {
                    @if summary.outcome == DrillOutcome::Pass {
                        (summary.assessment().headline())
                    } @else {
                        (grouped(failed)) " of " (counted(runs, "seed")) " failed"
                        @if let Some(words) = summary.interruption() { "; " (words) }
                    }
                }
                div.more { (by_result(summary.invariants()).join("; ")) }
            }
            (card("runs", &grouped(runs), &format!(
                "{} broke an invariant, {} could not be judged",
                with(Verdict::Invalid), with(Verdict::Unknown),
            )))
            (card(
                "outages without a failover",
                &grouped(unresolved.count() as u64),
                "seeds in which a shard was down and no replica took over",
            ))
            (card("lost writes", &summary.lost_writes().cell(Unit::Number), "acknowledged writes that were lost, over all seeds"))
        }
    }
}

/// The seeds that failed, worst first, with links to their reports.
fn failed_seeds(summary: &Summary) -> Html {
    let failed = summary.failures_by_seed();
    if failed.is_empty() {
        return html! {};
    }
    let mut drawn = summary.examples();
    drawn.extend(summary.worst_seed());
    let (first, more) = failed.split_at(failed.len().min(FIRST_FAILED));
    let more = &more[..more.len().min(MAX_FAILED)];
    html! {
        section aria-labelledby="failures" {
            h2 #failures { "Failures, worst first" }
            (failures_table(first, &drawn))
            @if !more.is_empty() {
                details {
                    summary { (counted(more.len() as u64, "more seed")) }
                    (failures_table(more, &drawn))
                }
            }
            @if failed.len() > first.len() + more.len() {
                p.note { "summary.json contains all " (counted(failed.len() as u64, "seed")) " that failed." }
            }
        }
    }
}

/// Only `drawn` seeds have a report of their own.
fn failures_table(failed: &[(Option<u64>, Vec<&Failure>)], drawn: &[u64]) -> Html {
    let columns = ["Seed", "What failed", "Repeat it with"].map(Column::Words);
    let seed_link = |seed: &Option<u64>| match seed {
        Some(seed) if !drawn.contains(seed) => html! { "seed " (seed) },
        Some(seed) => html! {
            a href=(format!("{}/report.html", seed_folder(*seed))) { "seed " (seed) }
        },
        None => html! { "all seeds" },
    };
    table(
        &columns,
        &html! {
            @for (seed, failures) in failed {
                tr {
                    th scope="row" { (seed_link(seed)) }
                    td { @for failure in failures { div { (failure.words) } } }
                    td { @for failure in failures.iter().take(1) { code { (failure.repeat) } } }
                }
            }
        },
    )
}

/// The distribution of every measure in `[expect]`.
fn distributions(summary: &Summary) -> Html {
    let mut shown: Vec<Measure> = Vec::new();
    let runs = summary.measures();
    let (with_subject, limits): (Vec<_>, Vec<_>) = summary
        .all_expectations()
        .iter()
        .cloned()
        .partition(|limit| runs.iter().any(|run| run.limited.contains_key(&limit.text)));
    for expectation in &limits {
        if !shown.contains(&expectation.measure) {
            shown.push(expectation.measure);
        }
    }
    if shown.is_empty() {
        shown.extend(USUAL);
    }
    html! {
        section aria-labelledby="distributions" {
            h2 #distributions { "Distributions over all seeds" }
            p.note {
                "The dashed line is the expected limit. Hatched: only a lower bound, for example because the outage had not ended when the drill did."
            }
            @for limit in with_subject {
                @if let Some(histogram) = histogram(limit.measure, &runs, &[limit]) { (histogram) }
            }
            @for measure in shown {
                @match histogram(measure, &runs, &limits) {
                    Some(histogram) => (histogram),
                    None => p { b { (measure.name()) } ": no run has a value" },
                }
            }
        }
    }
}

fn basis(report: &RunsReport<'_>) -> Html {
    let summary = report.summary;
    html! {
        "This is a simulation of " (summary.engine) " with " (counted(summary.runs.len() as u64, "seed")) "."
        @if let Some(seed) = report.worst.map(|run| run.trace.header.seed) {
            " The picture, the timeline and the events are those of the worst one, "
            a href=(format!("{}/report.html", seed_folder(seed))) { "seed " (seed) } "."
        }
    }
}
