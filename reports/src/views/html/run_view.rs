//! The parts of a page that show one run: the cluster at a moment, the timeline and the events. The script fills them.
//!
//! `report.html` has them once. `redrill lab` has the same frames, and gets a [`LiveRun`] after each edit.

use maud::{Html, html};

use super::data::Data;
use super::{RunReport, advice, lead, sections};
use crate::drawing::model::Model;
#[cfg(feature = "command")]
use crate::experiments::remedies::Harm;
use crate::results::summary::{Asker, DrillOutcome};

/// The hatch patterns: vertical for a paused process, crossed for a crashed one, diagonal for
/// isolated nodes.
const PATTERNS: &str = r#"
<pattern id="h-stalled" width="5" height="5" patternUnits="userSpaceOnUse"><path d="M2.5 0V5" stroke="var(--hatch)" stroke-width="1.4"/></pattern>
<pattern id="h-crashed" width="8" height="8" patternUnits="userSpaceOnUse"><path d="M0 0 8 8M8 0 0 8" stroke="var(--hatch)" stroke-width="1.3"/></pattern>
<pattern id="h-isolated" width="7" height="7" patternUnits="userSpaceOnUse"><path d="M-1.75 1.75 1.75-1.75M0 7 7 0M5.25 8.75 8.75 5.25" stroke="var(--hatch)" stroke-width="1.2"/></pattern>
<pattern id="h-partly" width="18" height="18" patternUnits="userSpaceOnUse"><path d="M0 18 18 0" stroke="var(--hatch)" stroke-width="1.2"/></pattern>
"#;

/// The head of a line of replication.
const ARROW: &str = r#"<marker id="arrow" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="9" markerHeight="9" markerUnits="userSpaceOnUse" orient="auto"><path d="M0 0 8 4 0 8z"/></marker>"#;

/// The legend of the strip.
const KEYS: [(&str, &str); 7] = [
    ("served", "takes writes"),
    ("partly", "not from all clients"),
    ("losing", "will lose them"),
    ("down", "takes none"),
    ("stopped", "stopped by another shard"),
    ("loss", "writes are lost"),
    ("after", "after the drill"),
];

/// What a page needs to show another run. The texts are HTML.
#[derive(Clone, Debug)]
#[cfg(feature = "command")]
pub struct LiveRun {
    pub headline: String,
    /// Whether nothing has happened, and nothing is expected.
    pub is_calm: bool,
    pub answers: String,
    pub explanations: String,
    /// `None` if the cluster needs none.
    pub repair: Option<String>,
    pub legend: String,
    /// JSON for the script.
    pub data: String,
}

#[cfg(feature = "command")]
impl LiveRun {
    /// `hosts` has the name of the host of each node.
    #[must_use]
    pub fn of(run: &RunReport<'_>, hosts: &[Option<String>]) -> Self {
        let model = Model::new(run.trace, run.findings, run.measures);
        let assessment = run.assessment();
        let answer = assessment.answer(Asker {
            has_remedies: true,
            ..Asker::default()
        });
        let basis = html! { "This is seed " (model.header.seed) " on " (model.header.nodes_in_words()) "." };
        let has_faults = !model.faults.is_empty() || !model.weather.is_empty();
        let repair = run
            .measures
            .aftermath
            .as_ref()
            .filter(|left| !left.problems.is_empty() || left.is_down);
        let repair = repair.map(
            |left| html! { @for each in &left.problems { p { (each.problem.in_drill()) "." @if left.repair.is_none() && !each.remedy.is_empty() { " " (each.remedy) "." } } } (advice::repair(left.repair.as_ref())) },
        );
        Self {
            headline: lead::headline_of_runs(&answer, &basis).into_string(),
            is_calm: !has_faults
                && !answer.has_limits
                && answer.outcome == DrillOutcome::Pass
                && !Harm::is_any_in(std::slice::from_ref(run.summary)),
            answers: lead::answers(&assessment, &answer).into_string(),
            explanations: super::stories::of_run(&assessment, &answer, run).into_string(),
            repair: repair.map(Html::into_string),
            legend: sections::legend(&model).into_string(),
            data: Data::of(&model, run, &answer, Some(hosts)).json(),
        }
    }

    /// The header with some controls, and the empty frames of the picture, the timeline and the events.
    #[must_use]
    pub fn frames(controls: &str) -> [String; 4] {
        let header = super::header::with_controls(
            "lab",
            None,
            &Html::from_already_escaped(controls.to_owned()),
        );
        [
            header,
            picture(),
            timeline("the drill", &html! { div #legend {} }),
            events(&html! {}),
        ]
        .map(Html::into_string)
    }
}

pub(super) fn picture() -> Html {
    html! {
        div.stage {
            div.picture #picture role="group" aria-label="The cluster at the present time" aria-describedby="caption" {
                div.grid #grid {}
                svg.links #links aria-hidden="true" { defs { (Html::from_already_escaped_const(ARROW)) } g.writes {} g.lines {} }
                div #walls {}
            }
        }
        p #caption tabindex="0" { b #caption-time {} span #caption-text {} }
        div.player {
            button #play type="button" { "Play" }
            button #previous type="button" { "Back" }
            button #next type="button" { "Next" }
            select #speed aria-label="Speed" {
                option value="0.1" { "0.1×" }
                option value="1" { "1×" }
                option value="2" selected { "2×" }
                option value="10" { "10×" }
            }
            output #now for="time" aria-live="off" {}
            span.note #found role="status" {}
            input #node-search type="search" placeholder="Find a node or address" aria-label="Find a node or address" size="20";
        }
        div #strip role="group" aria-label="Faults and outages" {
            div.lane { span {} div.track.ruler {
                div #ticks aria-hidden="true" {}
                input #time type="range" min="0" max="0" step="1" value="0" aria-label="The present time";
            } }
            div.lane { span { "steps" } div.track #faults { div #bars {} } }
            div #lanes {}
            div.over { div #after {} div #needle {} }
        }
        p.keys { @for (class, words) in KEYS { span { i class=(class) {} (words) } } }
    }
}

/// `below` follows the plot.
pub(super) fn timeline(drill: &str, below: &Html) -> Html {
    html! {
        section aria-labelledby="timeline" {
            h2 #timeline { "Nodes and clients" }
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
                svg.main #main tabindex="0" role="application"
                    aria-label=(format!("Timeline of {drill}"))
                    aria-describedby="how" {
                    defs { (Html::from_already_escaped_const(PATTERNS)) }
                    g #paint {}
                    line.playhead #playhead y1="0" y2="100%" {}
                }
                div.tip #tip hidden {}
                (below)
            }
            p.note #how {
                "Click to set the time, and drag to move. Use " kbd { "Ctrl" } " and the mouse wheel to zoom. Point at or tap anything for details. "
                "Keyboard: left and right select the next event, up and down stay on the same node, "
                kbd { "+" } " and " kbd { "-" } " zoom, " kbd { "0" } " shows the incident, "
                kbd { "f" } " shows the full run."
            }
            div.unseen #announcer role="status" aria-live="polite" {}
        }
    }
}

pub(super) fn events(below: &Html) -> Html {
    html! {
        section aria-labelledby="events" {
            h2 #events { "Events" }
            div.tools {
                input #find type="search" placeholder="Search the log lines" aria-label="Search the log lines" size="28";
                select #who aria-label="Node" { option value="-1" { "All nodes" } }
                label.check { input #everything type="checkbox"; "Include details" }
                label.check { input #in-view type="checkbox"; "Only events in the visible timeline" }
                span.where #count role="status" {}
            }
            div.events tabindex="0" role="region" aria-label="The lines of the log" {
                table {
                    (sections::table_head(&["Time", "Node", "Event (in Redis's words)"].map(sections::Column::Words)))
                    tbody #rows {}
                }
                button #more type="button" hidden { "Show more" }
            }
            (below)
        }
    }
}
