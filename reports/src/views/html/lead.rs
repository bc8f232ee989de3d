//! The headline above the first picture of a page, and the answers below it.

use maud::{Markup, html};

use crate::results::lead::Lead;
use crate::results::summary::{Answer, Assessment, DrillOutcome, Label};
use crate::results::words::paragraph;

pub(super) fn lead(lead: &Lead) -> Markup {
    let rows = [
        ("Writes stop", lead.writes_stopped.clone()),
        ("Data lost", lead.data_lost.clone()),
    ];
    let head = html! { p.headline.invalid[lead.is_alarm] { (lead.headline) } };
    section(&head, &rows, &lead.to_do, &lead.basis)
}

/// The line above the picture. `class` is the colour of the verdict.
pub(super) fn headline(verdict: &str, class: &str, title: &str, basis: &Markup) -> Markup {
    html! {
        section.answer aria-label="The answer" {
            p.headline { span class={ "badge " (class) } { (verdict) } " " (title) }
            p.note { (basis) }
        }
    }
}

pub(super) fn headline_of_runs(answer: &Answer, basis: &Markup) -> Markup {
    let (class, ..) = super::outcome_words(answer.outcome);
    let class = if answer.outcome == DrillOutcome::Pass && answer.has_lost_data {
        "unknown"
    } else {
        class
    };
    let note = html! { @if answer.outcome != DrillOutcome::Pass { (paragraph(answer.verdict.first().filter(|said| !answer.gist.contains(said)))) " " } (basis) };
    headline(
        answer.verdict_word(),
        class,
        &paragraph(&answer.gist),
        &note,
    )
}

/// `facts` says what was simulated.
pub(super) fn of_runs(assessment: &Assessment<'_>, answer: &Answer, facts: &str) -> Markup {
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
pub(super) fn answers(assessment: &Assessment<'_>, answer: &Answer) -> Markup {
    html! { section.lead aria-label="The results" { (program(answer)) dl { (terms(&assessment.answers())) } } }
}

/// The page has the commands and the paths elsewhere.
pub(super) fn rows(answer: &Answer) -> Markup {
    let rows = answer.rows.iter().filter(|row| row.label <= Label::ToDo);
    html! {
        @for row in rows {
            p { b { (row.label.word()) ": " } (paragraph(&row.sentences)) @for line in &row.lines { " " code { (line) } } }
        }
    }
}

fn terms(rows: &[(&str, String)]) -> Markup {
    html! { @for (question, answer) in rows { div { dt { (question) } dd { (answer) } } } }
}

fn program(answer: &Answer) -> Markup {
    html! {
        @if let Some(said) = &answer.program {
            p.headline.invalid[answer.outcome > DrillOutcome::Inconclusive] { (said.text) }
        }
        @if !answer.output.is_empty() {
            pre.log aria-label="The last output of the program" { (answer.output.join("\n")) }
        }
    }
}

fn section(head: &Markup, rows: &[(&str, String)], to_do: &str, basis: &str) -> Markup {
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
