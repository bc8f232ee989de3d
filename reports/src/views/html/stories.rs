//! The stories of a page. Beside the picture, their events set its time.

use maud::{Html, html};

use super::RunReport;
use super::document::{event, with_code};
use crate::document::Document;
use crate::results::measures::Story;
use crate::results::summary::{Answer, Assessment};

/// So many more appear only when their outage is clicked.
const MOST_HIDDEN: usize = 200;

/// Tells the stories of one run apart.
pub(super) fn key(story: &Story) -> String {
    let line = story.events.last().map_or(0, |event| event.line);
    match story.outages.first() {
        Some(outage) => format!("outage-{outage}"),
        None => format!("line-{line}-lost-{}", story.lost_writes),
    }
}

pub(super) fn of_run(assessment: &Assessment<'_>, answer: &Answer, run: &RunReport<'_>) -> Html {
    let listed: Vec<String> = assessment.stories().into_iter().map(key).collect();
    html! {
        div.explanations {
            (Document::new(answer.why()).html())
            @for (index, story) in run.measures.stories.iter().enumerate().take(MOST_HIDDEN) {
                details.story name="story" data-story=(key(story)) hidden[answer.stories.contains(&index) || !listed.contains(&key(story))] {
                    summary { (story.title) "." }
                    ol { @for each in &story.events { (event(each.at_ms, each.at_ms, &with_code(&each.text))) } }
                    @for note in &story.notes { p { (with_code(note)) } }
                }
            }
        }
    }
}

pub(super) fn of_seeds(assessment: &Assessment<'_>) -> Html {
    let lines = assessment.explanations();
    html! {
        @if !lines.is_empty() {
            h2 { "The worst of each kind" }
            div.explanations { @for line in lines { p { (line) } } }
        }
    }
}
