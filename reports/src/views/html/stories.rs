//! The stories of a page. Beside the picture, their events set its time.

use maud::{Html, html};

use super::{RunReport, lead};
use crate::results::measures::Story;
use crate::results::summary::{Answer, Assessment, Events};
use crate::results::words::{clock, paragraph};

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

/// The caller's explanations can have more than the assessment, such as the assumptions of a drill.
pub(super) fn of_run(assessment: &Assessment<'_>, answer: &Answer, run: &RunReport<'_>) -> Html {
    let known = assessment.explanations();
    let further = run
        .explanations
        .iter()
        .filter(|text| known.iter().all(|line| line.text != **text));
    let listed: Vec<String> = assessment.stories().into_iter().map(key).collect();
    let line = |events: &Events| event(events.at_ms, events.done_ms, &paragraph(&events.sentences));
    html! {
        div.explanations {
            @if !answer.events.is_empty() {
                details.story name="story" data-story="answer" open {
                    summary { "What happened" }
                    ol { @for events in &answer.events { (line(events)) } }
                }
            }
            (lead::rows(answer))
            @for (index, story) in run.measures.stories.iter().enumerate().take(MOST_HIDDEN) {
                details.story name="story" data-story=(key(story)) hidden[answer.stories.contains(&index) || !listed.contains(&key(story))] {
                    summary { (story.title) "." }
                    ol { @for each in &story.events { (event(each.at_ms, each.at_ms, &each.text)) } }
                    @for note in &story.notes { p { (lead::with_code(note)) } }
                }
            }
            @for text in further { p { (lead::with_code(text)) } }
        }
    }
}

pub(super) fn of_seeds(assessment: &Assessment<'_>) -> Html {
    let lines = assessment.explanations();
    html! {
        @if !lines.is_empty() {
            h2 { "The worst of each kind" }
            div.explanations { @for line in lines { p { (line.text) } } }
        }
    }
}

/// A click shows the cluster at `done_ms`.
fn event(at_ms: f64, done_ms: f64, text: &str) -> Html {
    html! { li { button type="button" data-ms=(done_ms) { span.at { (clock(at_ms)) } " " span { (lead::with_code(text)) } } } }
}
