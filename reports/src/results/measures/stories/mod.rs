//! A story is the short chain of events behind an outage, lost writes or a broken invariant.
//!
//! It only selects: the history and the ledger have the facts, and each event is a record of the log. What it calls a cause is
//! a [`Because`], so that a test can remove it and run again.

mod because;
mod course;
mod culprits;
mod group;
mod knock_on;
mod log;
mod obstacles;
mod of_key;
mod of_loss;
mod of_outage;
mod of_violation;
mod replicas;
mod words;

use std::collections::BTreeSet;
use std::fmt;

use redrill_sim::checkers::{Findings, Invariant};
use serde::{Deserialize, Serialize};
use tiny_sort::stable::sort_by;

pub use self::because::Because;
pub(super) use self::course::Course;
pub(super) use self::group::{Group, groups};
use self::log::Log;
use self::of_loss::Loss;
pub(crate) use self::words::list;
use self::words::{time, up_to};
use crate::history::History;
use crate::text::{TERMINAL_WIDTH, counted, grouped, labelled, wrapped};

/// A longer story loses its details. We accept one more event before we leave out a cause.
const MOST_EVENTS: usize = 7;

/// The events behind an outage, lost writes or a broken invariant. It prints as the terminal shows it.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Story {
    /// What it explains, as a sentence without its full stop.
    pub title: String,
    /// Indexes of [`Measures::outages`](super::Measures::outages).
    pub outages: Vec<usize>,
    pub lost_writes: u64,
    /// The one that broke.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub invariant: Option<Invariant>,
    /// In the order of their times.
    pub events: Vec<StoryEvent>,
    /// What only other runs show, such as a known bug.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct StoryEvent {
    /// Since the cluster had formed.
    pub at_ms: f64,
    /// Its line in the event log. The header is line 1.
    pub line: usize,
    pub kind: StoryEventKind,
    pub text: String,
    /// The index of the step, for the fault of one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub step: Option<u16>,
    /// The causes that the text names.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub because: BTreeSet<Because>,
    /// The nodes that it is about. For an obstacle, those that were missing or could not stand.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<String>,
}

/// Events of one instant have this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum StoryEventKind {
    Fault,
    /// The state of the replicas when their master failed.
    Replicas,
    /// Some nodes reach no majority of the masters.
    Minority,
    /// The master takes writes that do not reach its successor.
    Losing,
    Write,
    /// The master notices that it is cut off.
    Noticed,
    MarkedFail,
    /// Other shards refuse writes too.
    KnockOn,
    Promotion,
    /// The master is back, its slots have moved, or the drill is over.
    NoFailover,
    /// A further reason why the shard takes no write.
    Refusal,
    End,
    Loss,
    /// A start, a sync, a failed probe, or the move of a slot.
    Change,
    Violation,
    #[serde(other)]
    Other,
}

/// The first is that of the first broken invariant, if there is one.
pub(super) fn all(history: &History<'_>, groups: &[Group<'_>], findings: &Findings) -> Vec<Story> {
    let log = Log::new(history.trace);
    let mut losses = Loss::all(history, &log, &findings.ledger.lost);
    let broken = findings.violations.first();
    let mut stories =
        Vec::from_iter(broken.map(|violation| Story::of_violation(history.trace, violation)));
    for group in groups {
        let story = group.story(&log);
        let own: Vec<usize> = (0..losses.len())
            .filter(|index| losses[*index].belongs_to(group))
            .collect();
        // With one of several losses, the title would have too few writes.
        if let [index] = own[..]
            && let Some(joined) = story.clone().with_loss(losses[index].story())
        {
            losses.remove(index);
            stories.push(joined);
        } else {
            stories.push(story);
        }
    }
    let all_lost = findings.ledger.lost.len() as u64;
    stories.extend(losses.iter().map(Loss::story).map(|mut story| {
        if story.lost_writes < all_lost {
            story.title += &format!(", of {} in this run", grouped(all_lost));
        }
        story
    }));
    stories
}

impl Story {
    fn new(title: String, events: Vec<StoryEvent>) -> Self {
        use StoryEventKind::{Change, Fault, MarkedFail, Minority, Refusal};
        let mut story = Self {
            title,
            events,
            ..Self::default()
        }
        .in_order();
        for (kind, least) in [
            (Refusal, 2),
            (Minority, 0),
            (MarkedFail, 0),
            (Refusal, 1),
            (Fault, 2),
            (Change, 0),
        ] {
            story.shorten(MOST_EVENTS + 1, least, |event| event.kind == kind);
        }
        story
    }

    /// `None` if they are too long together.
    fn with_loss(mut self, loss: Self) -> Option<Self> {
        self.title += &format!(
            ", and lost {}",
            counted(loss.lost_writes, "acknowledged write")
        );
        self.lost_writes = loss.lost_writes;
        self.events
            .retain(|event| event.kind != StoryEventKind::Losing);
        self.events.extend(loss.events);
        Some(self.in_order()).filter(|joined| joined.events.len() <= MOST_EVENTS + 1)
    }

    /// Of two events for one thing, the first stays.
    fn in_order(mut self) -> Self {
        use StoryEventKind::{End, Losing, Noticed, Refusal};
        sort_by(&mut self.events, |one, other| {
            one.at_ms
                .total_cmp(&other.at_ms)
                .then((one.kind, one.line).cmp(&(other.kind, other.line)))
        });
        self.events.dedup_by_key(|event| (event.line, event.kind));
        for kind in [Losing, Noticed, Refusal] {
            self.shorten(MOST_EVENTS, 0, |event| {
                event.kind == kind && event.because.is_empty()
            });
        }
        self.shorten(MOST_EVENTS + 1, 0, |event| event.kind == End);
        self
    }

    /// Removes such events, except for the first `least`, until the story has `most`.
    fn shorten(&mut self, most: usize, least: usize, is_spare: impl Fn(&StoryEvent) -> bool) {
        while self.events.len() > most
            && let Some(index) = (0..self.events.len())
                .filter(|index| is_spare(&self.events[*index]))
                .nth(least)
        {
            self.events.remove(index);
        }
    }

    /// Whether both are about the same invariant, or have the same steps, ending, obstacles and cause of a loss.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        use StoryEventKind::{Fault, Loss, NoFailover, Promotion, Refusal};
        let [own, others] = [self, other].map(|story| {
            let events = story.events.iter().filter(|_| story.invariant.is_none());
            events
                .filter(|event| {
                    matches!(event.kind, Fault | Promotion | NoFailover | Refusal | Loss)
                })
                .map(|event| (event.kind, event.step, &event.because))
                .collect::<BTreeSet<_>>()
        });
        self.invariant == other.invariant && own == others
    }

    /// Its lines below the title, for a terminal.
    #[doc(hidden)]
    #[must_use]
    pub fn body(&self) -> String {
        const COLUMN: usize = 10;
        let events = self.events.iter().map(|event| (event.time(), &event.text));
        let all = events.chain(self.notes.iter().map(|note| (String::new(), note)));
        all.map(|(time, text)| labelled(&format!("{time:>COLUMN$}  "), text))
            .collect()
    }
}

impl fmt::Display for Story {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            out,
            "{}\n{}",
            wrapped(&format!("{}.", self.title), TERMINAL_WIDTH),
            self.body()
        )
    }
}

impl StoryEvent {
    /// The index of its record.
    pub(crate) const fn record(&self) -> Option<usize> {
        self.line.checked_sub(2)
    }

    pub(crate) fn time(&self) -> String {
        format!("{:.2} s", self.at_ms / 1000.0)
    }

    fn because(mut self, causes: impl IntoIterator<Item = Because>) -> Self {
        self.because.extend(causes);
        self
    }
}
