//! The line at the top of all pages.

use maud::{Html, html};

/// For a page without a script.
pub(super) fn plain(title: &str, question: Option<&str>) -> Html {
    with_controls(title, question, &html! {})
}

pub(super) fn of_run(title: &str, question: Option<&str>) -> Html {
    with_controls(
        title,
        question,
        &html! { button #theme type="button" { "Theme" } },
    )
}

pub(super) fn with_controls(title: &str, question: Option<&str>, controls: &Html) -> Html {
    html! {
        header.page {
            b.brand { "redrill" }
            h1 { (title) }
            @if let Some(question) = question { p.question { (question) } }
            div.controls { (controls) }
        }
    }
}
