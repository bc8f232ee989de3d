//! `report.html`: a run or a sweep as a single file that works offline.
//!
//! Texts and tables are plain HTML. A small script draws an interactive timeline from JSON that is
//! embedded in the file. Without JavaScript, a static picture of the timeline is shown.

mod advice;
mod brief;
mod data;
mod diagnostics;
mod histogram;
mod incident;
mod lead;
mod map;
mod moments;
mod programs;
mod rehearsal;
mod runs;
mod sections;
mod sweep;

use maud::{DOCTYPE, Markup, PreEscaped, html};
use redrill_sim::TraceHash;
use redrill_sim::checkers::Findings;
use redrill_sim::scenario::AnyMeasure;
use redrill_sim::trace::Trace;

use crate::drawing::model::Model;
use crate::results::expectations::{EvaluatedExpectation, EvaluatedStep, all_of_run};
use crate::results::measures::Measures;
use crate::results::summary::{Assessment, DrillOutcome, RunSummary};
use crate::views::timeline;
#[doc(hidden)]
pub use brief::brief_report;
use data::Data;
pub use incident::{
    Bar, BarKind, ComparedRow, Comparison, IncidentDetails, IncidentReport, Lane, LogLine,
    Statement, Timeline, incident_page,
};
pub use rehearsal::rehearsal_report;
pub use runs::{RunsReport, runs_report, seed_folder};
pub use sweep::sweep_report;

const STYLE: &str = include_str!("report.css");
const SCRIPT: &str = include_str!("report.js");

/// The content of a run's report.
#[derive(Clone, Copy, Debug)]
pub struct RunReport<'a> {
    pub trace: &'a Trace,
    pub findings: &'a Findings,
    pub measures: &'a Measures,
    /// The results of the drill's expectations, for this run or for all runs together.
    pub expectations: &'a [EvaluatedExpectation],
    /// The results of the steps' expectations in this run.
    pub steps: &'a [EvaluatedStep],
    /// The worst result of the invariants and of all expectations.
    pub outcome: DrillOutcome,
    /// What happened and why, see [`crate::results::summary::explanations`].
    pub explanations: &'a [String],
    /// The command that reproduces the run.
    pub command: &'a str,
}

impl RunReport<'_> {
    fn all_expectations(&self) -> Vec<EvaluatedExpectation<AnyMeasure>> {
        all_of_run(self.expectations, self.trace, self.measures)
    }
}

/// The `<head>` of a page. `policy` is its Content-Security-Policy; `styles` is added to the common
/// style sheet.
fn head(title: &str, policy: &str, styles: &str) -> Markup {
    html! {
        head {
            meta charset="utf-8";
            meta name="viewport" content="width=device-width, initial-scale=1";
            meta http-equiv="Content-Security-Policy" content=(policy);
            meta name="referrer" content="no-referrer";
            title { (title) " · redrill" }
            style { (PreEscaped(STYLE)) (PreEscaped(styles)) }
        }
    }
}

fn page(title: &str, styles: &str, body: &Markup) -> String {
    let document = html! {
        (DOCTYPE)
        html lang="en" { (head(title, POLICY, styles)) body { (body) } }
    };
    document.into_string()
}

/// Creates the report of a run as an HTML document.
#[must_use]
pub fn report(run: &RunReport<'_>) -> String {
    report_with_errors(run, None)
}

/// The event log does not say whether a script has failed. `client_errors` replaces those that it has.
#[doc(hidden)]
#[must_use]
pub fn report_with_errors(run: &RunReport<'_>, client_errors: Option<&[String]>) -> String {
    let model = Model::new(run.trace, run.findings, run.measures);
    let expected = run.trace.header.expected.as_ref();
    // The page does not show the hash.
    let mut summary = RunSummary::judged(
        expected,
        run.trace,
        TraceHash(0),
        run.findings,
        run.measures.clone(),
    );
    if let Some(errors) = client_errors {
        summary.client_errors = errors.to_vec();
    }
    let assessment = Assessment::new([&summary], &run.all_expectations());
    let data = Data::of(&model, run.trace);
    let title = format!("{} (seed {})", model.header.drill, model.header.seed);
    let body = html! {
        a.skip href="#timeline" { "To the timeline" }
        (sections::head(&model.header.drill, model.header.question.as_deref()))
        main {
            (lead::headline_of_runs(&assessment, &html! { "This is a simulation of " (model.header.nodes_in_words()) "." }))
            (timeline_section(&model))
            (lead::of_runs(&assessment, &timeline::facts(&model)))
            (sections::command(run.command))
            (sections::verdicts(&model, run, &assessment))
            (advice::repair(run.measures.aftermath.as_ref().and_then(|left| left.repair.as_ref())))
            (programs::section(&model, run))
            (sections::rules(&model, run))
            (sections::expectations(run))
            (sections::measures(&model, run))
            (sections::losses(&model, run))
            (events_section(&model, data.left_out))
            (sections::configuration(&model))
        }
        footer {
            "Created by redrill " (env!("CARGO_PKG_VERSION"))
            " from the event log of this run. Log lines use the wording of Redis 7.0."
        }
        (data.scripts())
    };
    page(&title, "", &body)
}

/// The page cannot load anything, whatever the names in a drill contain.
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; \
                      script-src 'unsafe-inline'; img-src data:; base-uri 'none'; \
                      form-action 'none'";

fn timeline_section(model: &Model) -> Markup {
    let still = timeline::svg_without_fonts(model, &timeline::Options::default());
    html! {
        section.opening aria-labelledby="timeline" {
            h2.unseen #timeline { "Timeline" }
            div.tools {
                button #in type="button" { "Zoom in" }
                button #out type="button" { "Zoom out" }
                button #earlier type="button" { "Earlier" }
                button #later type="button" { "Later" }
                button #incident type="button" { "Incident" }
                button #whole type="button" { "Whole run" }
                label.check { input #details type="checkbox"; "Show all events" }
                span.where #where aria-live="off" {}
            }
            div.chart #chart {
                svg.overview #overview role="img" aria-label="The whole run; drag to select a part" {}
                svg.main #main tabindex="0" role="application"
                    aria-label=(format!("Timeline of {}", model.header.drill))
                    aria-describedby="how" {
                    defs { (PreEscaped(PATTERNS)) }
                    g #paint {}
                }
                div.tip #tip hidden {}
                (sections::legend(model))
                noscript { (PreEscaped(still.unwrap_or_default())) }
            }
            figure.moment #moment hidden {
                svg role="img" aria-label="The cluster at the moment under the cursor" viewBox="0 0 220 150" {}
                figcaption {}
            }
            p.note #how {
                "Drag to move. Use " kbd { "Ctrl" } " and the mouse wheel to zoom. Point at or tap anything for details. "
                "Keyboard: left and right select the next event, up and down stay on the same node, "
                kbd { "+" } " and " kbd { "-" } " zoom, " kbd { "0" } " shows the incident, "
                kbd { "f" } " shows the full run."
            }
            div.unseen #announcer role="status" aria-live="polite" {}
        }
    }
}

/// The hatch patterns: vertical for a paused process, crossed for a crashed one, diagonal for
/// isolated nodes.
const PATTERNS: &str = r#"
<pattern id="h-stalled" width="5" height="5" patternUnits="userSpaceOnUse"><path d="M2.5 0V5" stroke="var(--hatch)" stroke-width="1.4"/></pattern>
<pattern id="h-crashed" width="8" height="8" patternUnits="userSpaceOnUse"><path d="M0 0 8 8M8 0 0 8" stroke="var(--hatch)" stroke-width="1.3"/></pattern>
<pattern id="h-isolated" width="7" height="7" patternUnits="userSpaceOnUse"><path d="M-1.75 1.75 1.75-1.75M0 7 7 0M5.25 8.75 8.75 5.25" stroke="var(--hatch)" stroke-width="1.2"/></pattern>
<pattern id="h-partly" width="18" height="18" patternUnits="userSpaceOnUse"><path d="M0 18 18 0" stroke="var(--hatch)" stroke-width="1.2"/></pattern>
"#;

fn events_section(model: &Model, left_out: usize) -> Markup {
    html! {
        section aria-labelledby="events" {
            h2 #events { "Events" }
            div.tools {
                input #find type="search" placeholder="Search the log lines" aria-label="Search the log lines" size="28";
                select #who aria-label="Node" {
                    option value="-1" { "All nodes" }
                    @for node in model.nodes() {
                        option value=(node.number) { (node.name) }
                    }
                }
                label.check { input #everything type="checkbox"; "Include details" }
                label.check { input #in-view type="checkbox"; "Only events in the visible timeline" }
                span.where #count role="status" {}
            }
            div.events tabindex="0" role="region" aria-labelledby="events" {
                table {
                    (sections::table_head(&["After first fault", "Node", "Event (in Redis's words)"].map(sections::Column::Words)))
                    tbody #rows {}
                }
                button #more type="button" hidden { "Show more" }
            }
            @if left_out > 0 {
                p.note {
                    (left_out) " detail events are not included in this file. The event log contains them."
                }
            }
        }
    }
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
