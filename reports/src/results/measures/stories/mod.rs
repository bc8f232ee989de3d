//! A story is the short chain of events behind an outage, lost writes or a broken invariant.
//!
//! It only selects: the history and the ledger have the facts, and each event is a record of the log. A [`Tale`] has them as
//! data, and a [`Story`] has the same in words. What it calls a cause is a [`Because`], so that a test can remove it
//! and run again.

mod because;
mod course;
mod culprits;
mod faults;
mod group;
mod impact;
mod knock_on;
mod log;
mod moments;
mod of_key;
mod of_loss;
mod of_outage;
mod of_steps;
mod of_violation;
mod replicas;
mod story;

use redrill_sim::checkers::{Findings, Invariant};
use serde::{Deserialize, Serialize};

pub use self::because::Because;
pub(super) use self::course::Course;
pub(super) use self::group::{Group, groups};
pub(super) use self::log::Log;
pub(crate) use self::moments::{MOST_LINES, Moment, arranged, lines};
use self::of_loss::Loss;
pub(super) use self::of_loss::by_shard as losses_by_shard;
pub use self::story::{Story, StoryEvent, StoryEventKind};
use crate::results::facts::{Blame, Impact, Lost};

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Tale {
    pub(crate) subject: Subject,
    /// In the order of their times.
    pub(crate) moments: Vec<Moment>,
    pub(crate) blame: Option<Blame>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Subject {
    /// With indexes of [`Measures::outages`](super::Measures::outages).
    Outage(Box<Impact>, Vec<usize>),
    Loss(Lost),
    /// With the words of the checker.
    Violation(Invariant, String),
}

impl Tale {
    fn new(subject: Subject, moments: Vec<Moment>) -> Self {
        Self {
            subject,
            moments: arranged(moments),
            blame: None,
        }
    }

    pub(crate) fn impact(&self) -> Option<&Impact> {
        let Subject::Outage(impact, _) = &self.subject else {
            return None;
        };
        Some(impact)
    }

    pub(crate) const fn lost(&self) -> Option<&Lost> {
        let Subject::Loss(lost) = &self.subject else {
            return None;
        };
        Some(lost)
    }
}

/// The first is that of the first broken invariant, if there is one. The losses come last, and begin with the largest.
pub(super) fn all(log: &Log<'_>, groups: &[Group<'_>], findings: &Findings) -> Vec<Tale> {
    let broken = findings.violations.first();
    let broken = broken.map(|violation| of_violation::tale(log, violation));
    let outages = groups
        .iter()
        .map(|group| group.tale(log, findings.ledger.lost.is_empty()));
    let losses = Loss::all(log, &findings.ledger.lost);
    broken
        .into_iter()
        .chain(outages)
        .chain(losses.iter().map(Loss::tale))
        .collect()
}
