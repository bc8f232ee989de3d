//! The one sentence below the picture: what has happened last, in the words of the stories.

use serde::Serialize;
use tiny_sort::stable::sort_by_key;

use crate::drawing::model::Model;
use crate::history::{History, NOTABLE_US};
use crate::results::measures::Measures;
use crate::results::summary::Answer;
use crate::results::words::paragraph;

/// Events within this time are told by one caption.
const TOGETHER_US: u64 = 100_000;

/// Of stories, faults and waits, each.
const MOST: usize = 200;

#[derive(Serialize)]
pub(super) struct Caption {
    us: u64,
    text: String,
    /// Playing waits at an event, so that it can be read. The others describe a time that passes.
    #[serde(rename = "isEvent")]
    is_event: bool,
}

impl Caption {
    /// Its time is the first whole millisecond at which it has happened.
    const fn event(us: u64, text: String) -> Self {
        Self {
            us: us.next_multiple_of(1000),
            text,
            is_event: true,
        }
    }
}

/// In the order of their times.
pub(super) fn all(
    history: &History<'_>,
    model: &Model,
    measures: &Measures,
    answer: &Answer,
) -> Vec<Caption> {
    let us = |ms: f64| model.began_us() + (ms * 1000.0).round() as u64;
    let told = answer.events.iter();
    let told = told.map(|events| Caption::event(us(events.done_ms), paragraph(&events.sentences)));
    let mut all: Vec<Caption> = told.collect();
    let stories = measures.stories().iter().enumerate().take(MOST);
    let untold = stories.filter(|(index, _)| !answer.stories.contains(index));
    let events = untold.flat_map(|(_, story)| &story.events);
    let events = events.map(|event| Caption::event(us(event.at_ms), event.text.clone()));
    let faults = model.faults.iter().take(MOST);
    let faults = faults.map(|fault| {
        Caption::event(
            fault.span.from_us,
            format!("The drill goes on: {}.", fault.label()),
        )
    });
    for caption in events.chain(faults) {
        if all
            .iter()
            .all(|other| other.us.abs_diff(caption.us) > TOGETHER_US)
        {
            all.push(caption);
        }
    }
    let waits: Vec<Caption> = waits(history, &all).collect();
    all.extend(waits);
    all.insert(0, opening(model));
    sort_by_key(&mut all, |caption| caption.us);
    all
}

fn opening(model: &Model) -> Caption {
    let header = &model.header;
    let has_replicas = header.nodes.iter().any(|node| node.replica_of.is_some());
    let text = match (header.clients.is_empty(), has_replicas) {
        (true, _) => "The cluster has formed. The drill has no clients.",
        (false, false) => "Clients send their writes to the masters.",
        (false, true) => {
            "Clients send their writes to the masters, which pass them on to their replicas."
        }
    };
    Caption {
        us: 0,
        text: text.to_owned(),
        is_event: false,
    }
}

/// For each master that is missed, unless something else happens meanwhile.
fn waits(history: &History<'_>, events: &[Caption]) -> impl Iterator<Item = Caption> {
    let missed = history
        .nodes
        .absences_of_masters()
        .filter(|absence| absence.is_missed);
    missed.take(MOST).filter_map(|absence| {
        let from_us = absence.span.from_us;
        let timeout_us = history.nodes.timeout_us(from_us);
        let us = from_us + NOTABLE_US;
        let is_quiet = |event: &Caption| !(from_us + TOGETHER_US..us + NOTABLE_US).contains(&event.us);
        let lasts = absence.span.length_us() >= timeout_us && timeout_us >= 2 * NOTABLE_US;
        (lasts && events.iter().all(is_quiet)).then(|| Caption {
            us,
            text: format!(
                "The other nodes get no answer from {}. They wait for cluster-node-timeout ({} s) before they suspect it.",
                history.model.name(absence.node),
                timeout_us as f64 / 1e6
            ),
            is_event: false,
        })
    })
}
