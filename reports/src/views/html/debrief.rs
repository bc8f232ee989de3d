//! The end of a game day: the same failure and seed, answered in several ways.

use maud::html;

use super::grade::Grade;
use super::lead;
use super::sections::{Column, table};
use crate::experiments::remedies::Harm;
use crate::results::measures::Measures;
use crate::results::summary::RunSummary;

#[derive(Debug)]
pub struct Attempt {
    pub title: String,
    /// What was done.
    pub commands: Vec<String>,
    pub cautions: Vec<String>,
    /// Or why there is none.
    pub run: Result<RunSummary, &'static str>,
}

/// Both are HTML.
#[derive(Clone, Debug)]
pub struct Debrief {
    pub headline: String,
    pub table: String,
}

impl Debrief {
    /// The first attempt is that of the player.
    #[must_use]
    pub fn new(title: &str, lesson: &str, attempts: &[Attempt]) -> Self {
        let ((word, class), words) = match Grade::of(attempts) {
            Some(grade) => (grade.badge(), grade.words()),
            None => (
                ("NO GRADE", "unknown"),
                "There is no reference answer to compare yours with.".to_owned(),
            ),
        };
        let note = html! { (title) ". " b { "Lesson: " } (lesson) };
        Self {
            headline: lead::headline(word, class, &words, &note).into_string(),
            table: comparison(title, attempts),
        }
    }
}

fn comparison(title: &str, attempts: &[Attempt]) -> String {
    let cell = |harm: Harm, run| {
        let value = harm.of(run);
        if value.at_least && value.value == 0.0 {
            "unknown".to_owned()
        } else {
            harm.words(value)
        }
    };
    let rows = html! {
        @for attempt in attempts {
            tr {
                th scope="row" { (attempt.title) @for command in &attempt.commands { code { (command) } } }
                @match &attempt.run {
                    Ok(run) => { td.number { (cell(Harm::OutageMs, run)) } td.number { (cell(Harm::LostWrites, run)) } }
                    Err(why) => { td colspan="2" { (why) } }
                }
            }
            @if attempt.run.as_ref().is_ok_and(has_lost_at_end) {
                tr { td.note colspan="3" { "This includes what was lost when the end of the game started the dead nodes." } }
            }
            @if !attempt.cautions.is_empty() { tr { td.note colspan="3" { (attempt.cautions.join(" ")) } } }
        }
    };
    let columns = [
        Column::Words("Answer"),
        Column::Number("Longest outage"),
        Column::Number("Lost writes"),
    ];
    html! { h2 { (title) } (table(&columns, &rows)) }.into_string()
}

fn has_lost_at_end(run: &RunSummary) -> bool {
    let facts = run.measures.as_ref().and_then(Measures::facts);
    facts.is_some_and(|facts| facts.losses().any(|lost| lost.is_by_last_restart))
}
