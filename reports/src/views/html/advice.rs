//! Advice on a page.

use maud::{Html, html};

use crate::document::Document;
use crate::results::advice::Advice;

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
    Document::new(repair.map(|repair| repair.section(None, true))).html()
}
