//! The plan on the page of a rehearsal.

use maud::{Html, html};

use crate::diagnostics::{RealNames, Sentence};
use crate::experiments::rehearsal::plan::HOW_TO_APPLY;
use crate::experiments::rehearsal::{Plan, Rehearsal, Risk};
use crate::results::advice::Advice;

pub(super) fn section(rehearsal: &Rehearsal, plan: &Plan) -> Html {
    let names = &rehearsal.real_names;
    html! {
        h2 { "The plan" }
        @if let Some(promise) = rehearsal.promise() { p.promise { (promise.shown(names)) } }
        (super::still::with_changes(&plan.nodes, &rehearsal.nodes, names))
        p.advice { (plan.cost) " " (HOW_TO_APPLY) " " (Sentence::join(rehearsal.limits_of_plan(plan), " ").shown(names)) }
        ol { @for (index, advice) in plan.changes.iter().enumerate() { li { (change(&advice.shown(names), plan.risks.get(index), names)) } } }
        p.note { "This applies the plan in the simulation: " code { (plan.command) } }
        @if rehearsal.price().is_empty() { p { "None of these failures gets worse with the plan." } }
    }
}

fn change(advice: &Advice, risk: Option<&Risk>, names: &RealNames) -> Html {
    html! {
        div.advice {
            p { b { (advice.title) "." } }
            @for note in &advice.notes { p { (note) } }
            @for window in risk.iter().flat_map(|risk| &risk.windows) {
                p.note { "The run in which " (window.fault.shown(names)) ": " code { (window.command) } }
            }
            details {
                summary { "The commands, without the first checks of plan.sh" }
                pre tabindex="0" { code { (advice.commands.join("\n")) } }
            }
        }
    }
}
