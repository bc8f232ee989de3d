//! `report.html` of a rehearsal.

use maud::{DOCTYPE, Markup, html};

use super::lead::lead;
use super::sections::{Column, table};
use crate::rehearsal::{Rehearsal, Rehearsed};

const STYLE: &str = "
main table { width: auto; } main th, main td { padding-right: 26px; }
tbody th { font-size: 14px; color: inherit; overflow-wrap: anywhere; }
li, details { max-width: 90ch; overflow-wrap: anywhere; } li + li, details { margin-top: 8px; }
pre { background: var(--raised); border: 1px solid var(--rule); border-radius: 6px; padding: 6px 12px; overflow-x: auto; margin: 6px 0; }
@media (max-width: 700px) { main th, main td { padding-right: 8px; } td.number, th.number { white-space: normal; } }
";

/// Creates the page as an HTML document. `command` repeats the rehearsal.
#[must_use]
pub fn rehearsal_report(rehearsal: &Rehearsal, command: &str) -> String {
    let columns = [
        Column::Words("If"),
        Column::Number("Writes stop"),
        Column::Number("At worst"),
        Column::Words("Lost"),
    ];
    let (fixes, risks) = (rehearsal.fixes(), rehearsal.risks());
    html! {
        (DOCTYPE)
        html lang="en" {
            (super::head("Rehearsal", super::POLICY, STYLE))
            body {
                header.page {
                    h1 { "Rehearsal" }
                    div.command { code { (command) } }
                }
                main {
                    (lead(&rehearsal.lead()))
                    h2 { "The failures" }
                    (table(&columns, &html! { @for it in &rehearsal.failures { (row(it)) } }))
                    p.note { "Replication is asynchronous: a master that fails can always lose its last few writes, even if no run has seen that." }
                    @if !fixes.is_empty() {
                        h2 { "Fix first" }
                        ol { @for fix in &fixes { li { (fix) } } }
                    }
                    @if !risks.is_empty() {
                        h2 { "Afterwards" }
                        ul { @for (risk, restore) in &risks {
                            li { (risk) " To restore the roles:" pre { code { (restore.join("\n")) } } }
                        } }
                    }
                    @if !rehearsal.assumed.is_empty() {
                        h2 { "Assumed" }
                        ul { @for it in &rehearsal.assumed { li { (it) } } }
                    }
                    h2 { "What happened, and how to repeat it" }
                    @for it in &rehearsal.failures {
                        details {
                            summary { (it.name) }
                            @if let Some(explanation) = &it.explanation { p { (explanation) } }
                            pre { code { (it.command) } }
                        }
                    }
                }
                footer { "Created by redrill " (env!("CARGO_PKG_VERSION")) ". The drills are in the same folder." }
            }
        }
    }
    .into_string()
}

fn row(failure: &Rehearsed) -> Markup {
    html! {
        tr {
            th scope="row" {
                @if failure.is_serious() { span.invalid { "✗ " } }
                @match &failure.report {
                    Some(report) => a href=(report) { (failure.name) },
                    None => (failure.name),
                }
            }
            @for cell in failure.stop.cells() { td.number { (cell) } }
            td { (failure.loss.words()) }
        }
    }
}
