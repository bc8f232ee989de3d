//! `report.html` of a search or a tuning: the answer, one chart and the tables, in a single file that works offline.

use maud::{DOCTYPE, html};

use super::sweep::{CHARTS, POLICY, figure};
use crate::drawing::font_faces;
use crate::experiments::brief::Brief;
use crate::results::summary::DrillOutcome;
use crate::views::charts::Charted;

/// `command` reproduces the result, and `file` has its runs.
#[must_use]
pub fn brief_report(
    brief: &Brief,
    charted: Charted<'_>,
    input_warnings: &[String],
    command: &str,
    file: &str,
) -> String {
    let variants = charted
        .variants()
        .map(|(class, chart)| (class, vec![chart]));
    let styles = format!("{CHARTS}{}", font_faces());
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
                    (super::about_input(input_warnings))
                    (figure(&variants, 0))
                    (brief.below_headline().html())
                    @if !brief.details.is_empty() { h2 { "Details" } (brief.details().html()) }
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
