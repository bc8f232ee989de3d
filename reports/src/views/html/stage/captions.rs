//! The one sentence below the picture: what has happened last, in the words of the stories.

use serde::Serialize;

use crate::drawing::model::Model;
use crate::history::{History, NOTABLE_US};
use crate::results::measures::Measures;
use crate::results::summary::Answer;
use crate::results::words::{exact_time, paragraph};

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
    let stories = measures.stories.iter().enumerate().take(MOST);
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
    all.extend(waits(history, &all));
    all.insert(0, opening(model));
    all.sort_by_key(|caption| caption.us);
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

/// For each master that is missed: the node-timeout, and the time after it. An event soon after takes their place.
fn waits(history: &History<'_>, events: &[Caption]) -> Vec<Caption> {
    let mut all = Vec::new();
    let missed = history
        .nodes
        .absences_of_masters()
        .filter(|absence| absence.is_missed);
    for absence in missed.take(MOST) {
        let (name, from_us) = (history.model.name(absence.node), absence.span.from_us);
        let timeout_us = history.nodes.timeout_us(from_us);
        if absence.span.length_us() < timeout_us || timeout_us < 2 * NOTABLE_US {
            continue;
        }
        let timeout = exact_time(timeout_us);
        let waiting = format!(
            "The other nodes get no answer from {name}. They wait for cluster-node-timeout ({timeout}) before they suspect it."
        );
        let agreeing = format!(
            "cluster-node-timeout is over. {name} is marked FAIL only when most masters suspect it (PFAIL), and one of them knows that."
        );
        for (us, text) in [
            (from_us + NOTABLE_US, waiting),
            (from_us + timeout_us, agreeing),
        ] {
            let near = us + TOGETHER_US - NOTABLE_US..us + NOTABLE_US / 2;
            if us < absence.span.to_us && events.iter().all(|event| !near.contains(&event.us)) {
                all.push(Caption {
                    us,
                    text,
                    is_event: false,
                });
            }
        }
    }
    all
}
