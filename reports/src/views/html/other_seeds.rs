//! The line of the lab about all seeds. It stands out if one of them is clearly worse than the run in the picture.

use super::document;
use maud::html;

use super::lead;
use crate::experiments::remedies::Harm;
use crate::results::summary::{Answer, RunSummary, Summary};
use crate::results::words::paragraph;

/// A harm is clearly larger from this factor on.
const CLEARLY: f64 = 2.0;

/// HTML. `shown` is the seed of the picture.
#[must_use]
pub fn other_seeds(summary: &Summary, answer: &Answer, shown: u64) -> String {
    let failed = summary.failed_seeds();
    let own = summary.runs.iter().find(|run| run.seed == shown);
    let is_worse = !failed.is_empty() && !failed.contains(&shown)
        || own.is_some_and(|own| summary.runs.iter().any(|run| has_more_harm(run, own)));
    let button = if !failed.is_empty() {
        "Open a run that failed"
    } else if answer.has_lost_data {
        "Open the run that lost most"
    } else {
        "Open the slowest run"
    };
    let has_harm = !failed.is_empty() || Harm::is_any_in(&summary.runs);
    let failure = if is_worse {
        lead::failure(answer)
    } else {
        None
    };
    let markup = html! {
        p.seeds.worse[is_worse] {
            span {
            b { @if is_worse { "Other seeds are worse: " } @else { "Other seeds: " } }
            (lead::verdict_badge(answer))
            (document::with_code(&paragraph(answer.gist.iter().chain(failure))))
            }
            @if let Some(seed) = summary.worst_seed().filter(|seed| has_harm && *seed != shown) {
                button type="button" data-seed=(seed) { (button) }
            }
        }
    };
    markup.into_string()
}

fn has_more_harm(run: &RunSummary, than: &RunSummary) -> bool {
    [Harm::LostWrites, Harm::OutageMs].into_iter().any(|harm| {
        let [more, less] = [run, than].map(|run| harm.of(run).value);
        harm.is_in(run) && more >= CLEARLY * less
    })
}
