//! `report.html` of a search or a tuning: the answer, one chart and the tables, in a single file that works offline.

use maud::{DOCTYPE, Html, html};

use super::sections::{Column, table};
use super::sweep::{CHARTS, POLICY, figure};
use crate::drawing::font_faces;
use crate::experiments::brief::{Block, Brief};
use crate::results::summary::DrillOutcome;
use crate::text::table::Side;
use crate::views::charts::Charted;

/// The bars of a table are text.
const STYLE: &str = "
td.bar { font-family: ui-monospace, monospace; white-space: nowrap; }
main > div.scroll { margin: 14px 0; }
main > p.words { margin: 6px 0; }
";

/// `command` reproduces the result, and `file` has its runs.
#[must_use]
pub fn brief_report(brief: &Brief, charted: Charted<'_>, command: &str, file: &str) -> String {
    let variants = charted
        .variants()
        .map(|(class, chart)| (class, vec![chart]));
    let styles = format!("{CHARTS}{STYLE}{}", font_faces());
    let (verdict, class) = match brief.outcome {
        DrillOutcome::Pass => ("MEASURED", ""),
        DrillOutcome::Inconclusive => ("UNDECIDED", "unknown"),
        DrillOutcome::ExpectationMissed => ("MISSED", "invalid"),
        DrillOutcome::InvariantBroken => ("BROKEN", "invalid"),
    };
    let basis =
        html! { "This is a simulation. The figures and what they rest on are below the chart." };
    html! {
        (DOCTYPE)
        html lang="en" {
            (super::head(&brief.name, POLICY, &styles))
            body {
                (super::header::plain(&brief.name, None))
                main {
                    (super::lead::headline(verdict, class, &brief.headline, &basis))
                    (figure(&variants, 0))
                    @for block in &brief.blocks { (block.markup()) }
                    @if !brief.details.is_empty() { h2 { "Details" } }
                    @for block in &brief.details { (block.markup()) }
                    h2 { "Run it again" }
                    div.command { code { (command) } }
                }
                footer {
                    "Created by redrill " (env!("CARGO_PKG_VERSION"))
                    ". The results of every run are in " (file) " in the same folder."
                }
            }
        }
    }
    .into_string()
}

impl Block {
    fn markup(&self) -> Html {
        match self {
            Self::Sentences(sentences) => html! { @for text in sentences { p.words { (text) } } },
            Self::Commands(commands) => html! {
                @for (about, command) in commands {
                    p.words { (about) }
                    div.command { code { (command) } }
                }
            },
            Self::Table { columns, rows } => {
                let titles = columns.iter().map(|(title, side)| match side {
                    Side::Left => Column::Words(title),
                    Side::Right => Column::Number(title),
                });
                let class = |side: Side| if side == Side::Left { "bar" } else { "number" };
                let rows = html! {
                    @for row in rows {
                        tr { @for (cell, (_, side)) in row.iter().zip(columns) { td class=(class(*side)) { (cell) } } }
                    }
                };
                table(&titles.collect::<Vec<_>>(), &rows)
            }
        }
    }
}
