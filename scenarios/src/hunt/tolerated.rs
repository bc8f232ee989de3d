//! Alarms that are listed, but do not fail a hunt.

use std::fmt;

use redrill_reports::text::counted;
use serde::{Deserialize, Serialize};

use super::{Alarm, AlarmKind, Group, Hunted, Regression};

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Tolerated {
    pub alarm: Alarm,
    pub why: Excuse,
    /// Of random drills, ascending. Empty if only a regression has raised it.
    pub seeds: Vec<u64>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Excuse {
    /// In the file of regressions, for this reason.
    Accepted(String),
    /// The baseline raises it too.
    Baseline,
    /// It could not be compared with the baseline.
    Undecided,
    /// A regression shows the known bug with this name.
    Known(String),
}

impl Tolerated {
    /// Adds it to a list that has each alarm once.
    pub fn add_to(self, all: &mut Vec<Self>) {
        let is_same = |other: &&mut Self| other.alarm.is_same(&self.alarm) && other.why == self.why;
        let Some(same) = all.iter_mut().find(is_same) else {
            return all.push(self);
        };
        same.seeds.extend(self.seeds);
        same.seeds.sort_unstable();
        same.seeds.dedup();
    }
}

impl Group {
    pub fn tolerate(self, why: Excuse, all: &mut Vec<Tolerated>) {
        let Self { alarm, seeds, .. } = self;
        Tolerated { alarm, why, seeds }.add_to(all);
    }
}

impl Hunted {
    /// Moves the alarms that one of these regressions accepts to `tolerated`.
    pub fn take_accepted(&mut self, regressions: &[Regression], tolerated: &mut Vec<Tolerated>) {
        for group in std::mem::take(&mut self.groups) {
            match regressions
                .iter()
                .find_map(|regression| regression.excuse_for(&group.alarm))
            {
                Some(why) => group.tolerate(why, tolerated),
                None => self.groups.push(group),
            }
        }
    }
}

impl fmt::Display for Tolerated {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.why {
            Excuse::Accepted(reason) => write!(
                formatter,
                "accepted ({})",
                reason.replace(char::is_control, " ")
            )?,
            Excuse::Baseline => write!(formatter, "also in the baseline")?,
            Excuse::Undecided => write!(formatter, "undecided")?,
            Excuse::Known(name) => write!(formatter, "known: {name}")?,
        }
        // The sentence about a program has only its exit code.
        let words = match self.alarm.kind {
            AlarmKind::Program if !self.alarm.id.is_empty() => {
                format!("{} (alarm = {:?})", self.alarm.words, self.alarm.id)
            }
            AlarmKind::Program | AlarmKind::Broken(_) | AlarmKind::Panic | AlarmKind::Endless => {
                self.alarm.words.clone()
            }
        };
        let drills = counted(self.seeds.len() as u64, "drill");
        match self.seeds.first() {
            Some(first) => write!(
                formatter,
                ", in {drills}, the first with seed {first}: {words}"
            ),
            None => write!(formatter, ", in a regression: {words}"),
        }
    }
}
