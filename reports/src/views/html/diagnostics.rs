//! An answer on a page. The page puts its picture between [`headline`] and [`problems`].

use maud::{Html, html};

use super::sections::{Column, table};
use crate::diagnostics::{
    Answer, CopyRow, CopyTable, Diagnostic, NextStep, RealNames, Sentence, Severity,
};
use crate::text::table::Side;

pub(super) fn headline(answer: &Answer) -> Html {
    let is_alarm = answer.problems().next().is_some();
    let class = if is_alarm { "invalid" } else { "" };
    super::lead::headline(
        answer.verdict,
        class,
        &answer.headline().shown(&answer.names),
        &html! { (answer.basis.shown(&answer.names)) },
    )
}

/// With the warnings.
pub(super) fn problems(answer: &Answer) -> Html {
    html! {
        @for found in answer.problems().chain(answer.with_severity(Severity::Warning)) {
            (diagnostic(found, None, &answer.names))
        }
    }
}

/// With the notes.
pub(super) fn questions(answer: &Answer) -> Html {
    let questions: Vec<_> = answer.with_severity(Severity::Question).collect();
    let notes: Vec<_> = answer.with_severity(Severity::Note).collect();
    let inquiry = answer.best_inquiry().filter(|(_, count)| *count > 1);
    html! {
        @if !questions.is_empty() { h2 { "The input does not show" } }
        @if let Some((shared, count)) = inquiry { (step(&format!("For {count} of these:"), shared, &answer.names)) }
        @for question in questions { (diagnostic(question, inquiry.map(|(shared, _)| shared), &answer.names)) }
        @if !notes.is_empty() { h2 { "Notes" } }
        @for note in notes { (diagnostic(note, None, &answer.names)) }
    }
}

/// The `shared` step is shown elsewhere.
fn diagnostic(diagnostic: &Diagnostic, shared: Option<&NextStep>, names: &RealNames) -> Html {
    let severity = diagnostic.severity;
    html! {
        article.diagnostic.alarm[severity.is_problem()] {
            h3 { (diagnostic.title.shown(names)) " " span.note { (severity.word()) "[" (diagnostic.code) "]" } }
            @if !diagnostic.evidence.is_empty() {
                ul { @for line in &diagnostic.evidence { li { (line.shown(names)) } } }
            }
            @if let Some(impact) = &diagnostic.impact { p { (impact.shown(names)) } }
            @if let Some(consequence) = &diagnostic.consequence { p { (consequence.shown(names)) } }
            @if !diagnostic.copies.is_empty() { (copies(&diagnostic.copies, names)) }
            (cautions(&diagnostic.cautions, names))
            (details("More about this", &diagnostic.details, names))
            @if diagnostic.impact.is_some() || !diagnostic.copies.is_empty() {
                (way(&diagnostic.next_steps, names))
            } @else {
                @for next in diagnostic.next_steps.iter().filter(|next| Some(*next) != shared) {
                    (step("Next:", next, names))
                }
            }
        }
    }
}

fn way(steps: &[NextStep], names: &RealNames) -> Html {
    let (own, others) = NextStep::split_way(steps);
    html! {
        @for (number, next) in (1..).zip(own) { (step(&format!("{number}."), next, names)) }
        @for next in others { (step("", next, names)) }
    }
}

fn copies(rows: &[CopyRow], names: &RealNames) -> Html {
    let cells = CopyTable::new(&rows.iter().collect::<Vec<_>>(), names);
    let columns = cells.columns.iter().map(|(title, side)| match side {
        Side::Left => Column::Words(title),
        Side::Right => Column::Number(title),
    });
    let columns: Vec<_> = columns.collect();
    let rows = html! {
        @for row in &cells.rows {
            tr {
                @for (cell, (_, side)) in row.iter().zip(&cells.columns) {
                    td.number[*side == Side::Right] { (cell) }
                }
            }
        }
    };
    table(&columns, &rows)
}

pub(super) fn step(label: &str, step: &NextStep, names: &RealNames) -> Html {
    html! {
        div.next {
            p { b { (label) } " " (step.sentence().shown(names)) }
            (cautions(&step.cautions, names))
            @if !step.changes.is_empty() {
                ul { @for change in &step.changes { li { code { (change.shown(names)) } } } }
            }
            @if !step.commands.is_empty() { pre tabindex="0" { code { (step.commands.join("\n")) } } }
            (details("More about this step", &step.details, names))
        }
    }
}

fn cautions(cautions: &[Sentence], names: &RealNames) -> Html {
    html! { @for caution in cautions { p.caution { b { "Caution: " } (caution.shown(names)) } } }
}

fn details(summary: &str, details: &[Sentence], names: &RealNames) -> Html {
    html! {
        @if !details.is_empty() {
            details { summary { (summary) } @for sentences in details { p { (sentences.shown(names)) } } }
        }
    }
}
