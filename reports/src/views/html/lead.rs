//! The headline above the first picture of a page, and the answers below it.

use maud::{Html, html};

use super::document::with_code;
use crate::diagnostics;
use crate::document::Document;
use crate::results::summary::{Answer, Assessment, DrillOutcome};
use crate::results::words::{Said, paragraph};

/// The line above the picture. `class` is the colour of the verdict.
pub(super) fn headline(verdict: &str, class: &str, title: &str, basis: &Html) -> Html {
    with_badge(&badge(verdict, class), title, basis)
}

fn badge(verdict: &str, class: &str) -> Html {
    html! { span class={ "badge " (class) } { (verdict) } " " }
}

fn with_badge(badge: &Html, title: &str, basis: &Html) -> Html {
    html! {
        section.answer aria-label="The answer" {
            p.headline { (badge) (with_code(title)) }
            p.note { (basis) }
        }
    }
}

/// Empty if the drill passes only because it expects nothing.
pub(super) fn verdict_badge(answer: &Answer) -> Html {
    let (class, ..) = super::outcome_words(answer.outcome);
    match (
        answer.outcome == DrillOutcome::Pass,
        answer.has_limits,
        answer.has_lost_data,
    ) {
        (true, false, _) => html! {},
        (true, true, true) => badge(answer.verdict_word(), "unknown"),
        (true, true, false) | (false, ..) => badge(answer.verdict_word(), class),
    }
}

/// Why the drill has not passed, unless the gist says that.
pub(super) fn failure(answer: &Answer) -> Option<&Said> {
    let first = answer.verdict.first()?;
    (answer.outcome != DrillOutcome::Pass && !answer.gist.contains(first)).then_some(first)
}

pub(super) fn headline_of_runs(answer: &Answer, basis: &Html) -> Html {
    let rest = answer
        .lead
        .iter()
        .filter(|said| !answer.gist.contains(said));
    let note = html! {
        @if let Some(said) = failure(answer) { b { (with_code(&said.text)) } " " }
        (with_code(&paragraph(rest))) " " (basis)
    };
    with_badge(&verdict_badge(answer), &paragraph(&answer.gist), &note)
}

/// `facts` says what was simulated.
pub(super) fn of_runs(assessment: &Assessment<'_>, answer: &Answer, facts: &str) -> Html {
    html! {
        section.lead aria-label="The results" {
            (program(answer))
            dl { (terms(&assessment.answers())) }
            (Document::new([answer.verdict_section()]).html())
            p.note { (facts) }
        }
    }
}

/// Only the three answers, for a page that has little room.
pub(super) fn answers(assessment: &Assessment<'_>, answer: &Answer) -> Html {
    html! { section.lead aria-label="The results" { (program(answer)) dl { (terms(&assessment.answers())) } } }
}

fn terms(rows: &[(&str, String)]) -> Html {
    html! { @for (question, answer) in rows { div { dt { (question) } dd { (answer) } } } }
}

fn program(answer: &Answer) -> Html {
    let has_failed = answer.program.is_some() && answer.outcome > DrillOutcome::Inconclusive;
    html! { div.program.invalid[has_failed] { (Document::new([answer.program_section()]).html()) } }
}

pub(super) fn headline_of_diagnostics(answer: &diagnostics::Answer) -> Html {
    let is_alarm = answer.problems().next().is_some();
    headline(
        answer.verdict,
        if is_alarm { "invalid" } else { "" },
        &answer.headline().shown(&answer.names),
        &html! { (answer.basis.shown(&answer.names)) },
    )
}
