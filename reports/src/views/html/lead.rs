//! The headline above the first picture of a page, and the answers below it.

use maud::{Html, html};

use crate::results::lead::Lead;
use crate::results::summary::{Answer, Assessment, DrillOutcome, Label};
use crate::results::words::{Said, paragraph};

pub(super) fn lead(lead: &Lead) -> Html {
    let rows = [
        ("Writes stop", lead.writes_stopped.clone()),
        ("Data lost", lead.data_lost.clone()),
    ];
    let head = html! { p.headline.invalid[lead.is_alarm] { (lead.headline) } };
    section(&head, &rows, &lead.to_do, &lead.basis)
}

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

/// Our sentences have backticks around keys and commands.
pub(super) fn with_code(text: &str) -> Html {
    let is_paired = text.matches('`').count().is_multiple_of(2);
    html! {
        @if is_paired {
            @for (index, part) in text.split('`').enumerate() {
                @if index % 2 == 1 { code { (part) } } @else { (part) }
            }
        } @else { (text) }
    }
}

/// `facts` says what was simulated.
pub(super) fn of_runs(assessment: &Assessment<'_>, answer: &Answer, facts: &str) -> Html {
    html! {
        section.lead aria-label="The results" {
            (program(answer))
            dl {
                (terms(&assessment.answers()))
                div { dt { "Verdict" } dd { (paragraph(&answer.verdict)) } }
            }
            p.note { (facts) }
        }
    }
}

/// Only the three answers, for a page that has little room.
pub(super) fn answers(assessment: &Assessment<'_>, answer: &Answer) -> Html {
    html! { section.lead aria-label="The results" { (program(answer)) dl { (terms(&assessment.answers())) } } }
}

/// The page has the commands and the paths elsewhere.
pub(super) fn rows(answer: &Answer) -> Html {
    let rows = answer.rows.iter().filter(|row| row.label <= Label::ToDo);
    html! {
        @for row in rows {
            p { b { (row.label.word()) ": " } (with_code(&paragraph(&row.sentences))) @for line in &row.lines { " " code { (line) } } }
        }
    }
}

fn terms(rows: &[(&str, String)]) -> Html {
    html! { @for (question, answer) in rows { div { dt { (question) } dd { (answer) } } } }
}

fn program(answer: &Answer) -> Html {
    html! {
        @if let Some(said) = &answer.program {
            p.headline.invalid[answer.outcome > DrillOutcome::Inconclusive] { (said.text) }
        }
        @if !answer.output.is_empty() {
            pre.log aria-label="The last output of the program" { (answer.output.join("\n")) }
        }
    }
}

fn section(head: &Html, rows: &[(&str, String)], to_do: &str, basis: &str) -> Html {
    html! {
        section.lead aria-label="The results" {
            (head)
            dl {
                (terms(rows))
                div { dt { "What to do" } dd { (to_do) } }
            }
            p.note { (basis) }
        }
    }
}
