//! The texts and tables of a run's report.

use maud::{Html, html};
use redrill_node::SlotRange;
use redrill_sim::checkers::{Invariant, LossCause, LostWrite, RuleResult};
use redrill_sim::scenario::{Measure, Per, Unit};
use redrill_sim::trace::NodeNumber;
use redrill_sim::weather::WeatherKind;

use super::RunReport;
use crate::drawing::model::{EventKind, Failover, Model, Problem, WeatherGroup};
use crate::drawing::theme::{INK, Shape, mark};
use crate::history::since_ms;
use crate::results::expectations::ExpectationOutcome;
use crate::results::measures::{FailoverHow, Value};
use crate::results::summary::{Assessment, Issue, measured};
use crate::text::{grouped, length, length_ms};
use Column::{Number, Words};

/// If there are more failovers, the others have no card.
const MAX_CARDS: usize = 8;

/// If there are more lost writes, the others are only counted.
const MAX_LOST: usize = 200;

/// The command that reproduces the runs.
pub(super) fn command(command: &str) -> Html {
    html! {
        div.command {
            code #again { (command) }
            button type="button" data-copy="again" { "Copy" }
        }
    }
}

/// The verdict, the phases of each failover, and the effects on clients.
pub(super) fn verdicts(model: &Model, run: &RunReport<'_>, assessment: &Assessment<'_>) -> Html {
    let (class, sign, words) = super::outcome_words(assessment.outcome());
    let ledger = &run.findings.ledger;
    html! {
        section.strip aria-label="Verdict" {
            div class=(format!("card verdict {class}")) {
                div.name { "verdict" }
                div class=(format!("value {class}")) { (sign) " " (words) }
                div.more { (assessment.worst().map_or_else(|| assessment.headline(), Issue::words)) }
            }
            @for failover in model.failovers.iter().take(MAX_CARDS) {
                (failover_card(model, failover))
            }
            @if model.failovers.len() > MAX_CARDS {
                (card("more failovers", &(model.failovers.len() - MAX_CARDS).to_string(), "in the timeline"))
            }
            @if model.failovers.is_empty() {
                (card("failovers", "none", "no replica was promoted"))
            }
            @if !run.expectations.is_empty() || !run.summary.steps_expected.is_empty() {
                (expectations_card(run))
            }
            @for (measure, value) in run.measures.headlines() {
                (card(&measure.name().replace('-', " "), &cell(measure, value), measure.meaning()))
            }
            (card(
                "lost writes",
                &lost(run).cell(Unit::Number),
                &format!("of {} acknowledged", grouped(ledger.acknowledged as u64)),
            ))
            (card(
                "failed operations",
                &grouped(model.clients.failed),
                &format!("of {}", grouped(model.clients.ok + model.clients.failed)),
            ))
        }
    }
}

/// The title of a column.
#[derive(Clone, Copy)]
pub(super) enum Column<'a> {
    /// For text.
    Words(&'a str),
    /// For numbers, which are right-aligned.
    Number(&'a str),
}

/// A table that can be scrolled horizontally if the page is too narrow.
pub(super) fn table(columns: &[Column<'_>], rows: &Html) -> Html {
    html! {
        div.scroll {
            table {
                (table_head(columns))
                tbody { (rows) }
            }
        }
    }
}

/// The titles of a table.
pub(super) fn table_head(columns: &[Column<'_>]) -> Html {
    html! {
        thead {
            tr {
                @for column in columns {
                    @match column {
                        Words(title) => { th scope="col" { (title) } }
                        Number(title) => { th.number scope="col" { (title) } }
                    }
                }
            }
        }
    }
}

pub(super) fn card(name: &str, value: &str, more: &str) -> Html {
    html! {
        div.card {
            div.name { (name) }
            div.value { (value) }
            div.more { (more) }
        }
    }
}

fn failover_card(model: &Model, failover: &Failover) -> Html {
    let name = |node: NodeNumber| model.header.nodes[usize::from(node)].name.as_str();
    let measured = &failover.measured;
    let asked = measured.how != FailoverHow::Automatic;
    html! {
        div.failover {
            div.title {
                b { (name(failover.winner)) } " replaced "
                b { (failover.master.map_or("its master", name)) }
                @if asked {
                    " on request"
                } @else if measured.fault_at_ms.is_some() {
                    " " b { (length(failover.length_us())) } " after the "
                    (measured.weather.map_or("fault", WeatherKind::words))
                } @else {
                    " although its master had no fault"
                }
                ", epoch " (measured.epoch)
                @if measured.is_false {
                    ": " b.invalid { "✗ false failover" }
                }
            }
            div.lengths aria-hidden="true" {
                @for (phase, span) in &failover.phases {
                    div style=(format!("background:var(--{});flex-grow:{}", phase.name(), span.length_us())) {}
                }
            }
            @for (phase, span) in &failover.phases {
                div.part {
                    div.key style=(format!("background:var(--{})", phase.name())) {}
                    div.name { (phase.name()) }
                    div.value { (length(span.length_us())) }
                }
            }
            @if let Some(gap_ms) = measured.write_gap_ms {
                div.part {
                    div.key {}
                    div.name { "write gap of clients" }
                    div.value { @if measured.write_gap_is_open { "≥ " } (length_ms(gap_ms)) }
                }
            }
        }
    }
}

/// The result of every invariant.
pub(super) fn rules(model: &Model, run: &RunReport<'_>) -> Html {
    html! {
        section aria-labelledby="invariants" {
            h2 #invariants { "Invariants" }
            (table(&[Words("Name"), Words("Rule"), Words("Verdict"), Words("Findings")], &html! {
                @for &code in Invariant::ALL {
                    (rule(model, run, code))
                }
            }))
            @let open: Vec<_> = run.findings.unknowns.iter().filter(|unknown| unknown.code.is_none()).collect();
            @if !open.is_empty() {
                p { b.unknown { "? Some findings concern the whole run: " } }
                ul {
                    @for unknown in open {
                        li { (seconds_since(model, unknown.at_us)) ": " (unknown.words) }
                    }
                }
            }
        }
    }
}

fn rule(model: &Model, run: &RunReport<'_>, code: Invariant) -> Html {
    const MAX: usize = 20;
    let broken: Vec<(u64, &str)> = run
        .findings
        .violations
        .iter()
        .filter(|violation| violation.code == code)
        .map(|violation| (violation.at_us, violation.words.as_str()))
        .collect();
    let open: Vec<(u64, &str)> = run
        .findings
        .unknowns
        .iter()
        .filter(|unknown| unknown.code == Some(code))
        .map(|unknown| (unknown.at_us, unknown.words.as_str()))
        .collect();
    let result = run.findings.result(code);
    let (class, sign) = match result {
        RuleResult::Broken => ("invalid", "✗"),
        RuleResult::Unknown => ("unknown", "?"),
        RuleResult::Held => ("valid", "✓"),
        RuleResult::PartlyChecked | RuleResult::NotChecked | RuleResult::NotTested => ("", "–"),
    };
    let not_checked = run.findings.not_checked.iter().filter(|it| it.code == code);
    let found: Vec<(u64, &str)> = broken.into_iter().chain(open).collect();
    html! {
        tr {
            th scope="row" { (code.label()) }
            td { (code.rule()) }
            td class=(format!("state {class}")) { (sign) " " (result.words()) }
            td {
                @if result == RuleResult::NotTested {
                    div { (code.why_not_tested()) }
                }
                @for part in not_checked {
                    div { "Not checked whether " (part.words()) }
                }
                @for (at_us, words) in found.iter().take(MAX) {
                    div { (seconds_since(model, *at_us)) ": " (words) }
                }
                @if found.len() > MAX {
                    div { "and " (found.len() - MAX) " more" }
                }
            }
        }
    }
}

fn expectations_card(run: &RunReport<'_>) -> Html {
    let limits = run.expectations;
    let outcomes = || {
        let whole = limits.iter().map(|expectation| expectation.outcome);
        whole.chain(run.summary.steps_expected.iter().map(|step| step.outcome))
    };
    let met = outcomes()
        .filter(|outcome| *outcome == ExpectationOutcome::Met)
        .count();
    let worst = outcomes().max().unwrap_or(ExpectationOutcome::Met);
    let (class, sign, words) = outcome_words(worst);
    html! {
        div.card {
            div.name { "expectations" }
            div class=(format!("value {class}")) { (sign) " " (words) }
            div.more { (met) " of " (outcomes().count()) " met" }
        }
    }
}

/// The CSS class, the symbol and the name of an expectation's result.
pub(super) const fn outcome_words(
    outcome: ExpectationOutcome,
) -> (&'static str, &'static str, &'static str) {
    match outcome {
        ExpectationOutcome::Met => ("valid", "✓", "met"),
        ExpectationOutcome::NotEnoughData => ("unknown", "?", "no data"),
        ExpectationOutcome::Missed => ("invalid", "✗", "missed"),
    }
}

/// The expected and the measured values.
pub(super) fn expectations(run: &RunReport<'_>) -> Html {
    if run.expectations.is_empty() && run.summary.steps_expected.is_empty() {
        return html! {};
    }
    let state = |outcome| {
        let (class, sign, words) = outcome_words(outcome);
        html! { td class=(format!("state {class}")) { (sign) " " (words) } }
    };
    html! {
        section aria-labelledby="expectations" {
            h2 #expectations { "Expectations" }
            (table(&[Words("Expectation"), Number("Measured"), Number("Values"), Words("Result")], &html! {
                @for expectation in run.expectations {
                    tr {
                        td { code { (expectation.text) } }
                        td.number { (measured(expectation)) }
                        td.number { (expectation.samples) }
                        (state(expectation.outcome))
                    }
                }
                @for step in &run.summary.steps_expected {
                    tr {
                        td { "step " (run.trace.header.step_numbers.of(step.step)) ": " (step.expected.words()) }
                        td.number {
                            @match step.failovers {
                                Some(count) => { (count) }
                                None => { "skipped" }
                            }
                        }
                        td.number { "1" }
                        (state(step.outcome))
                    }
                }
            }))
        }
    }
}

/// A value with the precision of the timeline.
fn cell(measure: Measure, value: Value) -> String {
    match measure.unit() {
        Unit::Time => value.marked("≥ ", length_ms(value.value)),
        Unit::Number | Unit::Share | Unit::ByteRate => value.cell(measure.unit()),
    }
}

fn lost(run: &RunReport<'_>) -> Value {
    let values = run.measures.values(Measure::LostAckedWrites);
    values.first().copied().unwrap_or(Value::at_least(0.0))
}

/// Definitions and values of the measures.
pub(super) fn measures(model: &Model, run: &RunReport<'_>) -> Html {
    let measures = run.measures;
    let operations = &measures.operations;
    let per_run = Measure::ALL
        .iter()
        .copied()
        .filter(|it| it.per() == Per::Run);
    let mut rows: Vec<(&str, String, &str)> = per_run
        .filter_map(|measure| {
            let value = cell(measure, *measures.values(measure).first()?);
            let value = match measures.why_incomplete(measure) {
                Some(why) => format!("{value}: {why}"),
                None => value,
            };
            Some((measure.name(), value, measure.meaning()))
        })
        .collect();
    if let Some(latency) = operations.latency {
        rows.push((
            "latency",
            [
                latency.p50_ms,
                latency.p95_ms,
                latency.p99_ms,
                latency.max_ms,
            ]
            .map(length_ms)
            .join(", "),
            "median, p95, p99 and maximum of successful operations",
        ));
    }
    let weather: Vec<String> = model.weather.iter().map(WeatherGroup::words).collect();
    if !weather.is_empty() {
        rows.push((
            "weather",
            weather.join("; "),
            "weather events that were too short to be listed as faults",
        ));
    }
    html! {
        section aria-labelledby="measures" {
            h2 #measures { "Measures" }
            (table(&[Words("Measure"), Words("Value"), Words("Meaning")], &html! {
                @for (name, value, meaning) in rows {
                    tr {
                        th scope="row" { (name) }
                        td { (value) }
                        td { (meaning) }
                    }
                }
            }))
        }
    }
}

/// The lost writes and their causes.
pub(super) fn losses(model: &Model, run: &RunReport<'_>) -> Html {
    let ledger = &run.findings.ledger;
    html! {
        section aria-labelledby="losses" {
            h2 #losses { "Lost writes" }
            p {
                (grouped(ledger.acknowledged as u64)) " writes were acknowledged, " (grouped(ledger.audited as u64)) " keys were read back. "
                b { "Acknowledged writes lost: " (lost(run).words(Unit::Number)) } "."
                @if ledger.unchecked > 0 {
                    " " (grouped(ledger.unchecked as u64)) " acknowledged writes could not be checked."
                }
                @if ledger.evicted > 0 {
                    " Keys evicted because of maxmemory, which is no loss: " (grouped(ledger.evicted as u64)) "."
                } @else if run.measures.has_evicted {
                    " Keys were evicted because of maxmemory, which is no loss. redrill could not count them."
                }
                @if ledger.unread > 0 {
                    " " (ledger.unread) " keys could not be read."
                }
            }
            @if !ledger.lost.is_empty() {
                (table(&[Words("Cause"), Words("Description"), Number("Writes")], &html! {
                    @for group in ledger.groups() {
                        tr {
                            th scope="row" { (LossCause::label_of(&group.cause)) }
                            td { (group.why) }
                            td.number { (grouped(group.writes)) }
                        }
                    }
                }))
                details {
                    summary { "All lost writes" }
                    (lost_writes(model, &ledger.lost))
                }
            }
        }
    }
}

fn lost_writes(model: &Model, lost: &[LostWrite]) -> Html {
    let name = |node: Option<NodeNumber>| {
        node.and_then(|node| model.header.nodes.get(usize::from(node)))
            .map_or("?", |node| node.name.as_str())
    };
    let client = |number: u16| {
        let client = model.header.clients.get(usize::from(number));
        client.map_or("a step", |client| client.name.as_str())
    };
    html! {
        (table(&[Words("Acknowledged"), Words("By"), Words("Client"), Number("Slot"), Words("Cause"), Words("Evidence")], &html! {
            @for write in lost.iter().take(MAX_LOST) {
                tr {
                    td { (seconds_since(model, write.acknowledged_us)) }
                    td { (name(write.node)) }
                    td { (client(write.client)) }
                    td.number { (write.slot) }
                    td.state class=(if write.cause == LossCause::Unexplained { "state invalid" } else { "state" }) {
                        (write.cause.label())
                    }
                    td { (write.why) }
                }
            }
        }))
        @if lost.len() > MAX_LOST {
            p.note { "The first " (MAX_LOST) " of " (lost.len()) " are shown. The summary contains all of them." }
        }
    }
}

/// The nodes and the configuration of the run.
pub(super) fn configuration(model: &Model) -> Html {
    let header = &model.header;
    let ranges = |slots: &[SlotRange]| -> String {
        slots
            .iter()
            .map(ToString::to_string)
            .collect::<Vec<_>>()
            .join(", ")
    };
    html! {
        section aria-labelledby="what-ran" {
            h2 #what-ran { "Cluster and configuration" }
            div.columns {
                (table(&[Words("Node"), Words("Zone"), Words("Address"), Words("At the start")], &html! {
                    @for node in header.nodes.iter().take(100) {
                        tr {
                            th scope="row" { (node.name) }
                            td { (header.zones.get(node.zone).map_or("", String::as_str)) }
                            td { code { (node.address) } }
                            td {
                                @match node.replica_of.and_then(|master| header.nodes.get(usize::from(master))) {
                                    Some(master) => { "replica of " (master.name) }
                                    None => { "master of " (ranges(&node.slots)) }
                                }
                            }
                        }
                    }
                }))
                (table(&[Words("Directive"), Words("Value")], &html! {
                    @for (directive, value) in &header.config {
                        tr {
                            th scope="row" { code { (directive) } }
                            td { code { (value) } }
                        }
                    }
                }))
            }
        }
    }
}

/// The legend of the timeline.
pub(super) fn legend(model: &Model) -> Html {
    let happened = |kind| model.important_events().any(|event| event.kind == kind);
    let partly = model.has_problem(Problem::PartlyIsolated);
    html! {
        div.legend {
            (bar("var(--master)", None, 16, "master"))
            (bar("var(--replica)", None, 10, "replica"))
            (bar("var(--pale)", Some("stalled"), 16, "paused"))
            (bar("var(--gone)", Some("crashed"), 16, "crashed"))
            (bar("var(--pale)", Some("isolated"), 16, "isolated"))
            @if partly {
                (bar("var(--pale)", Some("partly"), 16, "isolated from some hosts"))
            }
            (bar("var(--bad)", None, 4, "cluster state fail"))
            @if !model.programs.is_empty() {
                (bar("var(--ok)", None, 8, "commands succeed"))
                (bar("var(--detection)", None, 8, "waits for a reply"))
                (bar("var(--bad)", None, 8, "attempts fail"))
            }
            @if model.clients.lost() > 0 {
                (bar("var(--ink)", None, 16, "acknowledged, then lost"))
            }
            @for &kind in EventKind::ALL {
                @if happened(kind) && !matches!(kind, EventKind::Fault | EventKind::FaultEnded) {
                    span { (marker(kind)) (kind.words()) }
                }
            }
        }
    }
}

fn bar(fill: &str, hatch: Option<&str>, height: u32, words: &str) -> Html {
    let top = (16 - height) / 2;
    html! {
        span {
            svg width="32" height="16" viewBox="0 0 32 16" aria-hidden="true" {
                rect y=(top) width="32" height=(height) fill=(fill) {}
                @if let Some(hatch) = hatch {
                    rect width="32" height="16" fill=(format!("url(#h-{hatch})")) {}
                    rect x=".5" y=".5" width="31" height="15" fill="none" stroke="var(--soft)" {}
                }
            }
            (words)
        }
    }
}

/// The marker of an event. `report.js` draws the same shapes.
fn marker(kind: EventKind) -> Html {
    let (shape, colour) = mark(kind);
    let ink = colour == INK;
    let fill = if ink {
        "var(--mark-ink)".to_owned()
    } else {
        colour.to_hex()
    };
    let edge = "stroke=\"var(--mark-edge)\" stroke-width=\"1.2\"";
    let body = match shape {
        Shape::Ring => {
            format!("<circle r=\"5.4\" fill=\"{fill}\" {edge}/><circle r=\"2.3\" fill=\"#fff\"/>")
        }
        Shape::Disc => format!("<circle r=\"5.4\" fill=\"{fill}\" {edge}/>"),
        Shape::Dot => "<circle r=\"3\" fill=\"var(--soft)\"/>".to_owned(),
        Shape::Clock => format!(
            "<circle r=\"5.4\" fill=\"#fff\" {edge}/><path d=\"M0-3.6V0H3\" fill=\"none\" stroke=\"#8e3d68\" stroke-width=\"1.8\"/>"
        ),
        Shape::Cross => format!(
            "<path d=\"M-4-4 4 4M-4 4 4-4\" stroke=\"{}\" stroke-width=\"2.6\" stroke-linecap=\"round\"/>",
            if ink { "var(--ink)" } else { &fill }
        ),
        Shape::Bar => {
            "<path d=\"M-2.6-5V5M2.6-5V5\" stroke=\"var(--ink)\" stroke-width=\"2.4\"/>".to_owned()
        }
        Shape::Tick => format!(
            "<path d=\"M-5 0-1.4 4 5-4.6\" fill=\"none\" stroke=\"{fill}\" stroke-width=\"2.6\" stroke-linecap=\"round\"/>"
        ),
        Shape::Play => path("M-4.2-6 6 0-4.2 6Z", &fill, edge),
        Shape::Up => path("M0-6 6.2 5H-6.2Z", &fill, edge),
        Shape::Diamond => path("M0-6.6 6.6 0 0 6.6-6.6 0Z", &fill, edge),
        Shape::Square => path("M-5-5H5V5H-5Z", &fill, edge),
        Shape::EmptySquare => path("M-5-5H5V5H-5ZM-2.4-2.4V2.4H2.4V-2.4Z", &fill, edge),
        Shape::Star => path(
            "M0-8 2-2.6 7.6-2.5 3.2 1.1 4.7 6.5 0 3.3-4.7 6.5-3.2 1.1-7.6-2.5-2-2.6Z",
            &fill,
            edge,
        ),
    };
    html! {
        svg width="17" height="17" viewBox="-8.5 -8.5 17 17" aria-hidden="true" {
            (Html::from_already_escaped(body))
        }
    }
}

fn path(data: &str, fill: &str, edge: &str) -> String {
    format!("<path d=\"{data}\" fill=\"{fill}\" fill-rule=\"evenodd\" {edge}/>")
}

/// Formats an instant as seconds of the drill: `2.108 s`.
pub(super) fn seconds_since(model: &Model, at_us: u64) -> String {
    format!("{:.3} s", since_ms(at_us, model.began_us()) / 1000.0)
}
