//! The lists beside the diagnostics: the other outages, and the course.

use redrill_operate::incident::{Evidence, Incident, Outage};
use redrill_reports::document::{Block, Section};
use redrill_reports::text::{counted, rough_time};
use redrill_sim::words::list;

/// If there were more outages, only the longest ones are listed.
const MOST_LISTED: usize = 4;
const MOST_LISTED_IN_DETAILS: usize = 500;

/// A statement with more lines shows the first ones.
const MOST_PLACES: usize = 2;

/// It is empty if there is no other outage than the one that is explained.
pub(super) fn outages(all: &[Outage], chosen: Option<usize>, has_details: bool) -> Section {
    if all.len() == usize::from(chosen.is_some()) {
        return Section::untitled([]);
    }
    let mut longest: Vec<usize> = (0..all.len()).collect();
    longest.sort_by(|one, other| all[*other].lasted_ms.total_cmp(&all[*one].lasted_ms));
    longest.sort_by_key(|index| Some(*index) != chosen);
    longest.truncate(if has_details {
        MOST_LISTED_IN_DETAILS
    } else {
        MOST_LISTED
    });
    longest.sort_unstable();
    let which = if longest.len() < all.len() {
        "The longest of "
    } else {
        ""
    };
    let title = format!(
        "{which}{}, with minimum lengths (--at TIME explains one):",
        counted(all.len() as u64, "outage")
    );
    let item = |index: usize| {
        let outage = &all[index];
        let mark = if Some(index) == chosen { '>' } else { ' ' };
        let lasted = if outage.lasted_ms > 0.0 {
            rough_time(outage.lasted_ms)
        } else {
            "unknown".to_owned()
        };
        Block::item(
            format!("{mark} {} {}  {lasted:>7} ", outage.day(), outage.time()),
            short(outage),
        )
    };
    Section::new(title, longest.into_iter().map(item))
}

/// `n1 (n4 took over)`
fn short(outage: &Outage) -> String {
    let shards = match &outage.shards[..] {
        [first, second, third, _, more @ ..] => {
            format!("{first}, {second}, {third} and {} more", more.len() + 1)
        }
        shards => list(shards),
    };
    match &outage.successors[..] {
        _ if outage.is_open => format!("{shards} (the logs do not show the end)"),
        [] => shards,
        successors => format!(
            "{shards} ({} took over)",
            list(&successors[..successors.len().min(3)])
        ),
    }
}

pub(super) fn details(incident: &Incident) -> Vec<Section> {
    let section = |title: &str, all: &[Evidence]| Section::new(title, all.iter().map(item));
    let remarkable = if incident.course.is_empty() {
        "Remarkable"
    } else {
        "Remarkable at other times"
    };
    vec![
        section(&format!("Course of {}", incident.title), &incident.course),
        section("Lost data", &incident.losses),
        section(remarkable, &incident.remarks),
        section("Warnings that redrill does not know", &incident.warnings),
        Section::of_sentences("Read", incident.read.clone()),
    ]
}

/// A statement, and the lines that it rests on.
fn item(statement: &Evidence) -> Block {
    let more = statement.lines.len().saturating_sub(MOST_PLACES);
    let mut places = statement.lines[..statement.lines.len() - more].join(" ");
    places.extend((more > 0).then(|| format!(" +{more}")));
    let follows = if statement.is_guess {
        "follows from "
    } else {
        ""
    };
    let mut text = statement.text.clone();
    text.extend((!places.is_empty()).then(|| format!(" [{follows}{places}]")));
    Block::item(
        statement.time.clone().unwrap_or_else(|| "-".to_owned()),
        text,
    )
}
