//! The stories of a page. Beside the picture, their events set its time.

use maud::{Markup, html};

use super::RunReport;
use crate::results::measures::{Story, StoryEvent};
use crate::results::summary::Assessment;
use crate::text::rough_time;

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
pub(super) fn of_run(assessment: &Assessment<'_>, run: &RunReport<'_>) -> Markup {
    let known = assessment.explanations();
    let further = run
        .explanations
        .iter()
        .filter(|text| known.iter().all(|line| line.text != **text));
    let lines = assessment.full_account();
    let told: Vec<_> = lines
        .iter()
        .filter_map(|line| line.story)
        .map(key)
        .collect();
    let others = run
        .measures
        .stories()
        .iter()
        .filter(|story| !told.contains(&key(story)));
    let time = |event: &StoryEvent| html! { button type="button" data-ms=(event.at_ms) { (words(event)) } };
    html! {
        div.explanations {
            @for line in &lines {
                @if let Some(story) = line.story {
                    details.story name="story" data-story=(key(story)) open[key(story) == told[0]] { summary { (line.text) } (events(story, &time)) }
                } @else {
                    p { (line.text) }
                }
            }
            @for story in others.take(MOST_HIDDEN) {
                details.story name="story" data-story=(key(story)) hidden { summary { (story.title) "." } (events(story, &time)) }
            }
            @for text in further { p { (text) } }
            @if lines.is_empty() {
                @for failover in &run.measures.failovers {
                    p { (failover.promoted) " took over from " (failover.node) " within " (rough_time(failover.won_ms)) "." }
                }
                p.note { "There is no outage or loss to explain." }
            }
        }
    }
}

pub(super) fn of_seeds(assessment: &Assessment<'_>) -> Markup {
    html! {
        h2 { "What happened" }
        div.explanations {
            @for line in assessment.full_account() {
                @if let Some(story) = line.story {
                    details.story { summary { (line.text) } (events(story, &|event| html! { div { (words(event)) } })) }
                } @else {
                    p { (line.text) }
                }
            }
        }
    }
}

fn events(story: &Story, each: &dyn Fn(&StoryEvent) -> Markup) -> Markup {
    html! {
        ol { @for event in &story.events { li { (each(event)) } } }
        @for note in &story.notes { p { (note) } }
    }
}

fn words(event: &StoryEvent) -> Markup {
    html! { span.at { (event.time()) } " " span { (event.text) } }
}
