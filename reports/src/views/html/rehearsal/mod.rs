//! `report.html` of a rehearsal. Its first screen is for a reader who will type no command.

mod plan;

use maud::{Html, html};

use super::stage::{self, still};
use super::{header, lead};
use crate::diagnostics::{RealNames, Sentence, sentence};
use crate::document::{Block, Section};
use crate::experiments::rehearsal::{Otherwise, Plan, Rehearsal, Rehearsed, Runs};

const STYLE: &str = include_str!("style.css");

/// Of the failures that are alike, the rest is counted.
const MOST_ALIKE: usize = 4;

/// Creates the page as an HTML document. `command` repeats the rehearsal.
#[must_use]
pub fn rehearsal_report(rehearsal: &Rehearsal, command: &str, date: &str) -> String {
    let names = &rehearsal.real_names;
    let plan = rehearsal.plan.as_ref().filter(|it| !it.changes.is_empty());
    let answer = rehearsal.answer();
    let without_effect = Section::untitled(rehearsal.facts_without_effect().map(Block::paragraph));
    let body = html! {
        (header::plain(&format!("Rehearsal, {date}"), None))
        main {
            (lead::headline_of_diagnostics(&answer))
            (still::with_problem(&rehearsal.nodes, &answer))
            h2.unseen { "Diagnostics" }
            (answer.all_proved().html())
            (failures(rehearsal, plan))
            (answer.document([rehearsal.condition_section(), rehearsal.limits_section()]).html())
            @if let Some(plan) = plan { (plan::section(rehearsal, plan)) }
            (super::document::questions_and_notes(&answer))
            (answer.document(rehearsal.plan.iter().map(Plan::rejected_section)).html())
            (answer.document([rehearsal.on_the_day_section(true)]).html())
            (answer.document([rehearsal.assumed_section(), without_effect]).html())
            h2 { "What happened, and how to repeat it" }
            @if let Some(legend) = rehearsal.real_names.legend() { p.note { (legend) } }
            div.command { code { (command) } }
            @for it in &rehearsal.failures { (details(&it.name, &it.result, names)) }
            @for (name, runs) in rehearsal.with_plan() { (details(&sentence!("with the plan: {}", name), runs, names)) }
        }
        footer { "Created by redrill " (env!("CARGO_PKG_VERSION")) ". The drills are in the same folder." }
    };
    super::page("Rehearsal", &[STYLE, stage::STYLE].concat(), &body)
}

fn failures(rehearsal: &Rehearsal, plan: Option<&Plan>) -> Html {
    html! {
        h2 { "The failures" }
        table.failures {
            thead { tr {
                th scope="col" { "If" } th scope="col" { "Writes stop" } th scope="col" { "Lost" }
                @if plan.is_some() { th.planned scope="col" { "With the plan: writes stop" } th scope="col" { "Lost" } }
            } }
            tbody {
                @for it in &rehearsal.failures {
                    tr { (name(it, &rehearsal.real_names)) (cells(Some(&it.result), false)) @if plan.is_some() { (cells(it.with_plan.as_ref(), true)) } }
                }
                @for it in rehearsal.new_failures() {
                    tr { (name(it, &rehearsal.real_names)) (cells(None, false)) (cells(Some(&it.result), true)) }
                }
            }
        }
        p.note {
            "Writes stop: the longest time in which some slot takes no writes, in the typical and the worst run. “Until back”: \
             for as long as the failure lasts. Replication is asynchronous: a master that fails can always lose its last few \
             writes, even if no run has seen that."
            @if plan.is_some() { " With the plan, a row about a node is about the node that has its role then." }
        }
    }
}

fn name(failure: &Rehearsed, names: &RealNames) -> Html {
    let more = failure.alike.len().saturating_sub(MOST_ALIKE);
    html! {
        th scope="row" {
            (failure.name.shown(names))
            @for case in Otherwise::telling(&failure.otherwise) {
                span.note { "If " (case.when) ", " (case.effect.words_beside(failure.result.effect)) "." }
            }
            @for note in &failure.notes { span.note { (note.shown(names)) } }
            @if !failure.alike.is_empty() {
                span.note {
                    "also stands for: " (Sentence::join(&failure.alike[..failure.alike.len() - more], ", ").shown(names))
                    @if more > 0 { ", and " (more) " more" }
                }
            }
        }
    }
}

fn cells(runs: Option<&Runs>, is_planned: bool) -> Html {
    let titles = if is_planned {
        ["with the plan: writes stop", "with the plan: lost"]
    } else {
        ["writes stop", "lost"]
    };
    let Some(Runs { effect, report, .. }) = runs else {
        return html! { td.planned[is_planned] data-title=(titles[0]) { "no such failure" } td {} };
    };
    let stop = match effect.stop.cells() {
        [typical, worst] if typical.is_empty() || typical == worst => worst,
        [typical, worst] => format!("{typical}, at worst {worst}"),
    };
    let (is_down, is_grave) = (effect.stop.stays_down(), effect.loss.is_grave());
    html! {
        td.planned[is_planned].invalid[is_down] data-title=(titles[0]) {
            @if is_down { "✗ " }
            @match report { Some(report) => a href=(report) { (stop) }, None => (stop), }
        }
        td.invalid[is_grave] data-title=(titles[1]) { @if is_grave { "✗ " } (effect.loss.words()) }
    }
}

fn details(name: &Sentence, runs: &Runs, names: &RealNames) -> Html {
    html! {
        details {
            summary { (name.shown(names)) }
            @if let Some(what) = &runs.unfinished { p { "This does not end: " (what.shown(names)) "." } }
            @for sentence in runs.broken.iter().chain(&runs.explanation) { p { (sentence.shown(names)) } }
            pre { code { (runs.command) } }
        }
    }
}
