//! The page about an incident on real servers.

use std::collections::BTreeSet;

use maud::{Html, html};
use redrill_sim::checkers::Findings;
use redrill_sim::trace::Trace;

use super::lead;
use super::sections::{self, Column::Words};
use super::stage::{self, still};
use crate::diagnostics::{Answer, Severity};
use crate::document::Screen;
use crate::experiments::rehearsal::PlacedNode;
use crate::results::measures::Measures;

/// The content of the page.
#[derive(Clone, Copy, Debug)]
pub struct IncidentReport<'a> {
    pub trace: &'a Trace,
    pub findings: &'a Findings,
    pub measures: &'a Measures,
    /// When it was, such as `24 Dec 2026, 05:00:30`.
    pub title: &'a str,
    /// What happened, in the order of time.
    pub course: &'a [Statement],
    /// What was lost, or may be.
    pub losses: &'a [Statement],
    /// The lines of the logs.
    pub lines: &'a [LogLine],
    /// The command that created the page.
    pub command: &'a str,
}

/// A statement and the places of the lines that it rests on.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Statement {
    /// The time of the day.
    pub time: Option<String>,
    pub text: String,
    /// Whether it follows from several lines and the protocol. Otherwise its lines say it.
    pub is_guess: bool,
    /// File and line: `n0.log:31`.
    pub places: Vec<String>,
}

/// A line of a log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LogLine {
    /// File and line: `n0.log:31`.
    pub place: String,
    /// The time of the day.
    pub time: String,
    pub text: String,
}

/// The parts of the page that [`IncidentReport`] does not have.
#[derive(Clone, Copy, Debug, Default)]
pub struct IncidentDetails<'a> {
    pub timeline: Option<&'a Timeline>,
    /// What is remarkable outside of all outages.
    pub remarks: &'a [Statement],
    /// The warnings that redrill does not know.
    pub warnings: &'a [Statement],
    /// Which logs were read.
    pub read: &'a [String],
    pub comparison: Option<&'a Comparison>,
}

/// Whether the logs show what a drill predicts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Comparison {
    /// The answer.
    pub sentence: String,
    pub differs: bool,
    /// The name of the drill.
    pub drill: String,
    /// `40 runs`
    pub runs: String,
    pub rows: Vec<ComparedRow>,
    /// What was compared, and why rows are unknown.
    pub notes: Vec<String>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ComparedRow {
    pub what: String,
    pub predicted: String,
    pub seen: String,
    /// `None`: the logs do not decide it.
    pub agrees: Option<bool>,
}

impl Comparison {
    /// Those of the columns of its table.
    #[must_use]
    pub fn titles(&self) -> [&str; 4] {
        ["", &self.runs, "the logs", ""]
    }
}

impl ComparedRow {
    #[must_use]
    pub const fn verdict(&self) -> &'static str {
        match self.agrees {
            Some(true) => "ok",
            Some(false) => "DIFFERS",
            None => "unknown",
        }
    }
}

/// What the logs show about each node. Unlike the timeline of a run, it has gaps.
#[derive(Clone, PartialEq, Debug)]
pub struct Timeline {
    /// The times of the day at its start, in the middle and at its end.
    pub times: [String; 3],
    pub lanes: Vec<Lane>,
    /// The number of nodes that have no lane.
    pub left_out: usize,
}

#[derive(Clone, PartialEq, Debug)]
pub struct Lane {
    pub name: String,
    /// Later ones cover earlier ones.
    pub bars: Vec<Bar>,
}

#[derive(Clone, PartialEq, Debug)]
pub struct Bar {
    pub kind: BarKind,
    /// Its start and end, from 0 to 1.
    pub from: f64,
    pub to: f64,
    /// Its tooltip; may be empty.
    pub text: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BarKind {
    Master,
    Replica,
    StateFail,
    Down,
    Line,
}

impl BarKind {
    const ALL: [Self; 5] = [
        Self::Master,
        Self::Replica,
        Self::StateFail,
        Self::Down,
        Self::Line,
    ];

    /// Its class and its meaning.
    const fn look(self) -> (&'static str, &'static str) {
        match self {
            Self::Master => ("as-master", "between lines as a master"),
            Self::Replica => ("as-replica", "between lines as a replica"),
            Self::StateFail => ("state-fail", "cluster state fail"),
            Self::Down => ("down", "down, at least"),
            Self::Line => ("line", "a line of the course"),
        }
    }
}

/// The headline, the picture, the diagnostics, and then all that the logs say.
#[must_use]
pub fn incident_page(
    screen: &Screen,
    nodes: &[PlacedNode],
    command: &str,
    logs: Option<(&IncidentReport<'_>, &IncidentDetails<'_>)>,
) -> String {
    let answer = &screen.answer;
    let title = logs.map_or("Incident", |(incident, _)| incident.title);
    let details = logs.map(|(_, details)| *details).unwrap_or_default();
    // The roles may have changed since an outage in the past, so the picture is that of the headline.
    let is_past = answer
        .problems()
        .next()
        .is_some_and(|worst| worst.severity == Severity::Outage);
    let shows_nodes = !nodes.is_empty() && !is_past;
    let body = html! {
        (super::header::plain(title, None))
        main {
            (lead::headline_of_diagnostics(answer))
            @if shows_nodes { (still::with_problem(nodes, answer)) }
            @if let Some(lanes) = details.timeline { (timeline(lanes, answer)) }
            @if let Some(compared) = details.comparison { (comparison(compared)) }
            h2.unseen { "Diagnostics" }
            (answer.all_proved().html())
            (answer.document(screen.sections.clone()).html())
            (super::document::questions_and_notes(answer))
            @if let Some((incident, details)) = logs { (from_logs(incident, details)) }
            div.command { code { (command) } }
        }
        footer { "Created by redrill " (env!("CARGO_PKG_VERSION")) "." }
    };
    super::page(title, &[STYLE, stage::STYLE].concat(), &body)
}

fn from_logs(incident: &IncidentReport<'_>, details: &IncidentDetails<'_>) -> Html {
    let places: BTreeSet<&str> = incident
        .lines
        .iter()
        .map(|line| line.place.as_str())
        .collect();
    let remarks = match incident.course {
        [] => "Remarkable",
        _ => "Remarkable at other times",
    };
    html! {
        (statements(&places, "course", "Course", incident.course))
        (statements(&places, "lost", "Lost data", incident.losses))
        (statements(&places, "remarks", remarks, details.remarks))
        (statements(&places, "warnings", "Warnings that redrill does not know", details.warnings))
        (list("read", "What was read", details.read))
        (log(incident.lines))
    }
}

const STYLE: &str = "
.statements { list-style: none; margin: 0; padding: 0; font-size: 14px; }
.statements li { display: grid; grid-template-columns: 7em minmax(0, 3fr) minmax(0, 2fr); gap: 0 12px; padding: 6px 0; border-bottom: 1px solid var(--rule); }
.statements .when { font-variant-numeric: tabular-nums; color: var(--soft); }
.statements .untimed .what { grid-column: 1 / 3; }
main > .command, .lanes { margin-top: 16px; }
.lanes strong { color: var(--bad-ink); } .lane.marked { outline: 2px solid var(--bad); }
.what, ul li { overflow-wrap: anywhere; }
.comparison { max-width: 820px; }
.follows { color: var(--soft); font-style: italic; }
.places { font-size: 12px; }
.places a, .places span { margin-right: 8px; display: inline-block; }
.lanes { display: grid; grid-template-columns: fit-content(45%) minmax(0, 1fr); gap: 6px 12px; font-size: 13px; overflow-wrap: anywhere; }
.lane { position: relative; height: 22px; background: var(--gone); }
.lane i { position: absolute; top: 4px; bottom: 4px; min-width: 2px; }
.times { grid-column: 2; display: flex; justify-content: space-between; color: var(--soft); font-size: 11px; }
.legend { border: none; padding-left: 0; }
.legend i { width: 18px; height: 10px; }
i.as-master { background: var(--master); } i.as-replica { background: var(--replica); } i.unknown-time { background: var(--gone); outline: 1px solid var(--rule); }
i.state-fail { background: var(--bad); } i.down { background: repeating-linear-gradient(45deg, var(--bad) 0 4px, var(--paper) 4px 6px); }
i.line { background: var(--ink); width: 2px; } .lane i.line { top: 0; bottom: 0; }
#log ~ .events td { vertical-align: top; }
tr:target { background: var(--band); }
@media (max-width: 700px) {
  .times > :nth-child(2) { display: none; }
  .statements li { grid-template-columns: 6.4em minmax(0, 1fr); }
  .statements .places { grid-column: 2; }
  .statements .untimed .places { grid-column: 1 / 3; }
  #log ~ .events tr { display: flex; flex-wrap: wrap; border-bottom: 1px solid var(--rule); }
  #log ~ .events td { border: none; padding-bottom: 0; }
  #log ~ .events td.log { flex-basis: 100%; padding: 0 0 6px; }
  #log ~ .events thead { display: none; }
}
";

/// A statement with more lines shows the first ones.
const MAX_PLACES: usize = 6;

fn comparison(comparison: &Comparison) -> Html {
    let class = |row: &ComparedRow| match row.agrees {
        Some(true) => "state valid",
        Some(false) => "state invalid",
        None => "state unknown",
    };
    let rows = html! {
        @for row in &comparison.rows {
            tr {
                td { (row.what) }
                td { (row.predicted) }
                td { (row.seen) }
                td class=(class(row)) { (row.verdict()) }
            }
        }
    };
    html! {
        section.comparison aria-labelledby="comparison" {
            h2 #comparison { "Compared with the drill " (comparison.drill) }
            p { strong.invalid[comparison.differs] { (comparison.sentence) } }
            (sections::table(&comparison.titles().map(Words), &rows))
            @for note in &comparison.notes { p.note { (note) } }
        }
    }
}

fn timeline(timeline: &Timeline, answer: &Answer) -> Html {
    let is_marked = |lane: &Lane| {
        let mut nodes = answer.problems().flat_map(|problem| &problem.nodes);
        nodes.any(|node| node.shown(&answer.names) == lane.name)
    };
    let place = |bar: &Bar| {
        format!(
            "left:{:.2}%;width:{:.2}%",
            bar.from * 100.0,
            (bar.to - bar.from) * 100.0
        )
    };
    html! {
        section aria-labelledby="timeline" {
            h2.unseen #timeline { "Timeline" }
            div.lanes {
                @for lane in &timeline.lanes {
                    @if is_marked(lane) { strong { "! " (lane.name) } } @else { span { (lane.name) } }
                    div.lane.marked[is_marked(lane)] {
                        @for bar in &lane.bars {
                            @let (class, meaning) = bar.kind.look();
                            i class=(class) style=(place(bar)) title=(if bar.text.is_empty() { meaning } else { &bar.text }) {}
                        }
                    }
                }
                div.times { @for time in &timeline.times { span { (time) } } }
            }
            div.legend {
                @for (class, meaning) in BarKind::ALL.map(BarKind::look) { span { i class=(class) {} (meaning) } }
                span { i.unknown-time {} "not known" }
                @if timeline.lanes.iter().any(is_marked) { span { "! has a problem" } }
                @if timeline.left_out > 0 { span { (timeline.left_out) " more nodes are not shown" } }
            }
        }
    }
}

/// `places` are those of the lines in the page. They become links.
fn statements(places: &BTreeSet<&str>, id: &str, title: &str, statements: &[Statement]) -> Html {
    let link = |place: &String| match places.contains(place.as_str()) {
        true => html! { a href=(format!("#{}", anchor(place))) { (place) } " " },
        false => html! { span { (place) } " " },
    };
    html! {
        @if !statements.is_empty() {
            section aria-labelledby=(id) {
                h2 id=(id) { (title) }
                ol.statements {
                    @for statement in statements {
                        li.untimed[statement.time.is_none()] {
                            @if let Some(time) = &statement.time { span.when { (time) } }
                            span.what { (statement.text) }
                            span.places {
                                @if statement.is_guess { span.follows { "follows from" } }
                                @for place in statement.places.iter().take(MAX_PLACES) { (link(place)) }
                                @if statement.places.len() > MAX_PLACES {
                                    "and " (statement.places.len() - MAX_PLACES) " more"
                                }
                            }
                        }
                    }
                }
            }
        }
    }
}

fn list(id: &str, title: &str, texts: &[String]) -> Html {
    html! {
        @if !texts.is_empty() {
            section aria-labelledby=(id) {
                h2 id=(id) { (title) }
                ul { @for text in texts { li { (text) } } }
            }
        }
    }
}

fn log(lines: &[LogLine]) -> Html {
    html! {
        section aria-labelledby="log" {
            h2 #log { "Log lines" }
            div.events tabindex="0" role="region" aria-labelledby="log" {
                table {
                    (sections::table_head(&["Time", "Line", "Text"].map(Words)))
                    tbody {
                        @for line in lines {
                            tr id=(anchor(&line.place)) {
                                td.number { (line.time) }
                                td { (line.place) }
                                td.log { (line.text) }
                            }
                        }
                    }
                }
            }
        }
    }
}

/// The id of a line in the page.
fn anchor(place: &str) -> String {
    let plain = |letter: char| {
        if letter.is_ascii_alphanumeric() {
            letter
        } else {
            '-'
        }
    };
    format!("line-{}", place.chars().map(plain).collect::<String>())
}
