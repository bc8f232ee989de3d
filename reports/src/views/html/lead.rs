//! The headline above the first picture of a page, and the answers below it.

use maud::{Markup, html};

use crate::results::lead::Lead;
use crate::results::summary::{Assessment, DrillOutcome};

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

pub(super) fn headline_of_runs(assessment: &Assessment<'_>, basis: &Markup) -> Markup {
    let (class, _, verdict) = super::outcome_words(assessment.outcome());
    headline(&verdict.to_uppercase(), class, &assessment.title(), basis)
}

/// `facts` says what was simulated.
pub(super) fn of_runs(assessment: &Assessment<'_>, facts: &str) -> Markup {
    section(
        &long_issue(assessment),
        &assessment.answers(),
        &assessment.to_do(),
        facts,
    )
}

/// Only the three answers, for a page that has little room.
pub(super) fn answers(assessment: &Assessment<'_>) -> Markup {
    html! { section.lead aria-label="The results" { (long_issue(assessment)) dl { (terms(&assessment.answers())) } } }
}

fn terms(rows: &[(&str, String)]) -> Markup {
    html! { @for (question, answer) in rows { div { dt { (question) } dd { (answer) } } } }
}

fn long_issue(assessment: &Assessment<'_>) -> Markup {
    html! {
        @if let Some((issue, output)) = assessment.long_issue() {
            p.headline.invalid[assessment.outcome() > DrillOutcome::Inconclusive] { (issue) }
            @if !output.is_empty() {
                pre.log aria-label="The last output of the program" { (output.join("\n")) }
            }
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
