//! Advice on a page.

use maud::{Html, html};

use crate::diagnostics::RealNames;
use crate::results::advice::{Advice, HOW_TO_RUN};

pub(super) fn advice(advice: &Advice) -> Html {
    html! {
        div.advice {
            p { b { (advice.title) "." } }
            @if !advice.notes.is_empty() { p { (advice.notes.join(" ")) } }
            pre tabindex="0" { code { (advice.commands.join("\n")) } }
        }
    }
}

/// The commands that ended a dead end, if some did.
pub(super) fn repair(repair: Option<&Advice>) -> Html {
    html! {
        @if let Some(repair) = repair {
            h2 { "Repair" }
            (super::diagnostics::step("Next:", &repair.next_step(None), &RealNames::default()))
            details.advice open[repair.changes.is_empty()] {
                summary { "The commands with their checks, for a shell" }
                pre tabindex="0" { code { (repair.commands.join("\n")) } }
                p.note { (HOW_TO_RUN) }
            }
        }
    }
}
