//! A story in words, as programs and JSON get it.

use std::collections::BTreeSet;
use std::fmt;

use redrill_sim::checkers::Invariant;
use serde::{Deserialize, Serialize};

use super::{Because, Moment, Subject, Tale};
use crate::document::{Block, Document, Section};
use crate::results::words::{self, Names, Said, paragraph};

/// The events behind an outage, lost writes or a broken invariant. It prints as the terminal shows it.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Story {
    /// What it explains, as one or more sentences without the last full stop.
    pub title: String,
    /// Indexes of [`Measures::outages`](crate::measures::Measures::outages).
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

impl Tale {
    pub(crate) fn title(&self, names: &Names) -> Said {
        match &self.subject {
            Subject::Outage(impact, _) => impact.headline(names),
            Subject::Loss(lost) => words::losses::count(lost.writes, false),
            Subject::Violation(code, why) => words::verdict::broken(*code, why),
        }
    }

    pub(crate) fn story(&self, names: &Names) -> Story {
        let mut story = Story::new(&self.title(names), &self.moments, names);
        match &self.subject {
            Subject::Outage(_, indexes) => story.outages.clone_from(indexes),
            Subject::Loss(lost) => story.lost_writes = lost.writes,
            Subject::Violation(code, _) => story.invariant = Some(*code),
        }
        story
            .notes
            .extend(self.blame.map(|blame| blame.said().text));
        story
    }
}

impl Story {
    pub(super) fn new(title: &Said, moments: &[Moment], names: &Names) -> Self {
        let events = moments.iter().map(|moment| StoryEvent {
            at_ms: moment.at_ms,
            line: moment.record + 2,
            kind: moment.kind,
            text: paragraph(&moment.fact.said(names)),
            step: moment.step,
            because: moment.because.clone(),
            nodes: moment
                .nodes
                .iter()
                .map(|node| names.node(*node).to_owned())
                .collect(),
        });
        Self {
            title: title.text.trim_end_matches('.').to_owned(),
            events: events.collect(),
            ..Self::default()
        }
    }

    /// Its title, its events and its notes.
    pub(crate) fn blocks(&self) -> Vec<Block> {
        let mut blocks = vec![Block::paragraph(format!("{}.", self.title))];
        blocks.extend(self.events.iter().map(|event| Block::Event {
            at_ms: event.at_ms,
            done_ms: event.at_ms,
            text: (&event.text).into(),
        }));
        blocks.extend(self.notes.iter().map(Block::sentences));
        blocks
    }

    /// Its lines below the title, for a terminal.
    #[must_use]
    pub fn body(&self) -> String {
        Document::new([Section::untitled(self.blocks().split_off(1))]).text(false)
    }
}

impl fmt::Display for Story {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&Document::new([Section::untitled(self.blocks())]).text(false))
    }
}

impl StoryEvent {
    /// The index of its record.
    pub(crate) const fn record(&self) -> Option<usize> {
        self.line.checked_sub(2)
    }
}
