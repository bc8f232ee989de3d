//! `report.html`: a run or a sweep as a single file that works offline.
//!
//! Texts and tables are plain HTML. A small script draws the cluster and an interactive timeline from JSON that is
//! embedded in the file. Without JavaScript, a static picture of the timeline is shown.

mod advice;
#[cfg(feature = "command")]
mod brief;
mod data;
#[cfg(feature = "command")]
mod debrief;
mod document;
#[cfg(feature = "command")]
mod grade;
mod header;
#[cfg(feature = "command")]
mod histogram;
#[cfg(feature = "command")]
mod incident;
mod lead;
#[cfg(feature = "command")]
mod observed;
#[cfg(feature = "command")]
mod other_seeds;
mod programs;
#[cfg(feature = "command")]
mod rehearsal;
#[cfg(feature = "command")]
mod remedies;
mod run_view;
#[cfg(feature = "command")]
mod runs;
mod script;
mod sections;
mod stage;
mod stories;
#[cfg(feature = "command")]
mod sweep;

use maud::{DOCTYPE, Html, html};
use redrill_sim::checkers::Findings;
use redrill_sim::trace::Trace;

use crate::document::{Document, Section};
use crate::drawing::model::Model;
use crate::results::expectations::EvaluatedExpectation;
use crate::results::measures::Measures;
use crate::results::summary::{Asker, Assessment, DrillOutcome, RunSummary};
use crate::views::timeline;
#[cfg(feature = "command")]
pub use brief::brief_report;
use data::Data;
#[cfg(feature = "command")]
pub use debrief::{Attempt, Debrief};
#[cfg(feature = "command")]
pub use incident::{
    Bar, BarKind, ComparedRow, Comparison, IncidentDetails, IncidentReport, Lane, LogLine,
    Statement, Timeline, incident_page,
};
#[cfg(feature = "command")]
pub use observed::Observed;
#[cfg(feature = "command")]
pub use other_seeds::other_seeds;
#[cfg(feature = "command")]
pub use rehearsal::rehearsal_report;
#[cfg(feature = "command")]
pub use remedies::remedies;
#[cfg(feature = "command")]
pub use run_view::LiveRun;
#[cfg(feature = "command")]
pub use runs::{RunsReport, runs_report, seed_folder};
pub use script::script_with;
#[cfg(feature = "command")]
pub use sweep::sweep_report;

const STYLE: &str = include_str!("report.css");

/// The style sheet of the pages that show one run.
pub const RUN_STYLES: [&str; 3] = [STYLE, stage::STYLE, include_str!("run.css")];

/// The content of a run's report.
#[derive(Clone, Copy, Debug)]
pub struct RunReport<'a> {
    pub trace: &'a Trace,
    pub findings: &'a Findings,
    pub summary: &'a RunSummary,
    /// Those of `summary`. An aborted run has none, and no report.
    pub measures: &'a Measures,
    /// The results of the drill's expectations, for this run or for all runs together.
    pub expectations: &'a [EvaluatedExpectation],
    /// The command that reproduces the run.
    pub command: &'a str,
}

impl<'a> RunReport<'a> {
    fn assessment(&self) -> Assessment<'a> {
        Assessment::new([self.summary], self.expectations)
    }
}

/// The `<head>` of a page. `policy` is its Content-Security-Policy; `styles` is added to the common
/// style sheet.
fn head(title: &str, policy: &str, styles: &str) -> Html {
    html! {
        head {
            meta charset="utf-8";
            meta name="viewport" content="width=device-width, initial-scale=1";
            meta http-equiv="Content-Security-Policy" content=(policy);
            meta name="referrer" content="no-referrer";
            title { (title) " · redrill" }
            style { (Html::from_already_escaped_const(STYLE)) (Html::from_already_escaped(styles.to_owned())) }
        }
    }
}

fn page(title: &str, styles: &str, body: &Html) -> String {
    let document = html! {
        (DOCTYPE)
        html lang="en" { (head(title, POLICY, styles)) body { (body) } }
    };
    document.into_string()
}

/// Creates the report of a run as an HTML document. With `opens_ms`, the page opens at this time of the drill.
#[must_use]
pub fn report(run: &RunReport<'_>, input_warnings: &[String], opens_ms: Option<u32>) -> String {
    let model = Model::new(run.trace, run.findings, run.measures);
    let assessment = run.assessment();
    let answer = assessment.answer(Asker::default());
    let mut data = Data::of(&model, run, &answer, None);
    data.opens = opens_ms.map(|ms| model.began_us() + u64::from(ms) * 1000);
    let why = stories::of_run(&assessment, &answer, run);
    let title = format!("{} (seed {})", model.header.drill, model.header.seed);
    let body = html! {
        a.skip href="#timeline" { "To the timeline" }
        (header::of_run(&model.header.drill, model.header.question.as_deref()))
        main {
            (lead::headline_of_runs(&answer, &html! { "This is a simulation of " (model.header.nodes_in_words()) "." }))
            (about_input(input_warnings))
            (opening(&why))
            (lead::of_runs(&assessment, &answer, &timeline::facts(&model)))
            (sections::command(run.command))
            (sections::verdicts(&model, run, &assessment))
            (advice::repair(run.measures.aftermath.as_ref().and_then(|left| left.repair.as_ref())))
            (details(&model))
            (programs::section(&model, run))
            (sections::rules(&model, run))
            (sections::expectations(run))
            (sections::measures(&model, run))
            (sections::losses(&model, run))
            (events_section(data.left_out))
            (sections::configuration(&model))
        }
        footer {
            "Created by redrill " (env!("CARGO_PKG_VERSION"))
            " from the event log of this run. Log lines use the wording of Redis 7.0."
        }
        (data.scripts())
    };
    page(&title, &RUN_STYLES[1..].concat(), &body)
}

/// The page cannot load anything, whatever the names in a drill contain.
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; \
                      script-src 'unsafe-inline'; img-src data:; base-uri 'none'; \
                      form-action 'none'";

fn about_input(warnings: &[String]) -> Html {
    Document::new([Section::about_input(warnings)]).html()
}

fn opening(why: &Html) -> Html {
    html! {
        div.opening.bench {
            div.run { (run_view::picture()) }
            section.side aria-label="Why" tabindex="0" {
                div #why { (why) }
            }
        }
    }
}

fn details(model: &Model) -> Html {
    let still = timeline::svg_without_fonts(model, &timeline::Options::default());
    let below = html! {
        (sections::legend(model))
        noscript { (Html::from_already_escaped(still.unwrap_or_default())) }
    };
    run_view::timeline(&model.header.drill, &below)
}

fn events_section(left_out: usize) -> Html {
    let note = html! {
        @if left_out > 0 {
            p.note {
                (left_out) " detail events are not included in this file. The event log contains them."
            }
        }
    };
    run_view::events(&note)
}

/// The CSS class, the symbol and the name of a verdict.
const fn outcome_words(outcome: DrillOutcome) -> (&'static str, &'static str, &'static str) {
    match outcome {
        DrillOutcome::Pass => ("valid", "✓", "pass"),
        DrillOutcome::Inconclusive => ("unknown", "?", "inconclusive"),
        DrillOutcome::ExpectationMissed => ("invalid", "✗", "missed"),
        DrillOutcome::InvariantBroken => ("invalid", "✗", "broken"),
    }
}

#[cfg(test)]
mod tests;
