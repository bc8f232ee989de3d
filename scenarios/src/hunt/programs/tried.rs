//! Which kinds of fault a hunt has tried on its programs, and on which kinds of command.

use std::collections::BTreeMap;
use std::fmt;

use redrill_reports::text::{TERMINAL_WIDTH, wrapped};
use redrill_sim::scenario::Scenario;
use serde::{Deserialize, Serialize};

use super::found::line;
use super::tactics::{ROUND, Tactic};
use crate::hunt::identity::name_of;

/// The number of drills that could be judged, for each kind that the cluster allows.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct TriedFaults(BTreeMap<Tactic, u64>);

impl TriedFaults {
    pub(super) fn none(scenario: &Scenario) -> Self {
        let possible = ROUND.into_iter().filter(|tactic| tactic.fits(scenario));
        Self(possible.map(|tactic| (tactic, 0)).collect())
    }

    pub(super) fn add(&mut self, tactic: Tactic, drills: u64) {
        let count = self.0.entry(tactic).or_default();
        *count = count.saturating_add(drills);
    }

    fn left_out(&self) -> impl Iterator<Item = &Tactic> {
        ROUND.iter().filter(|tactic| self.0.get(tactic) == Some(&0))
    }

    pub(in crate::hunt) fn merged(mut self, other: Self) -> Self {
        for (tactic, drills) in other.0 {
            self.add(tactic, drills);
        }
        self
    }
}

impl fmt::Display for TriedFaults {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let tried = self.0.values().filter(|drills| **drills > 0).count();
        let mut text = format!("Tried {tried} of {} kinds of fault.", ROUND.len());
        let mut list = |title: &str, is_listed: fn(Option<&u64>) -> bool| {
            let tactics = ROUND.iter().filter(|tactic| is_listed(self.0.get(tactic)));
            let names: Vec<String> = tactics.map(name_of).collect();
            if !names.is_empty() && names.len() < ROUND.len() {
                text += &format!(" {title}: {}.", names.join(", "));
            }
        };
        list("Not tried", |drills| drills == Some(&0));
        list("The cluster has too few nodes for", |drills| {
            drills.is_none()
        });
        list("Tried", |drills| drills > Some(&0));
        formatter.write_str(&line(&text))
    }
}

/// The same for each kind of command, by its name.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct TriedPairs(BTreeMap<String, TriedFaults>);

impl TriedPairs {
    /// More kinds with gaps are only counted.
    const MOST_NAMED: usize = 20;

    pub(super) fn learn(&mut self, kind: &str, scenario: &Scenario) {
        let faults = self.0.entry(kind.to_owned());
        faults.or_insert_with(|| TriedFaults::none(scenario));
    }

    pub(super) fn add(&mut self, kind: &str, tactic: Tactic) {
        if let Some(faults) = self.0.get_mut(kind) {
            faults.add(tactic, 1);
        }
    }

    pub(in crate::hunt) fn merge(&mut self, other: Self) {
        for (kind, faults) in other.0 {
            let own = self.0.remove(&kind).unwrap_or_default();
            self.0.insert(kind, own.merged(faults));
        }
    }

    pub(in crate::hunt) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn count(&self) -> usize {
        self.0.values().map(|faults| faults.0.len()).sum()
    }

    pub(super) fn left_out(&self) -> usize {
        self.0.values().flat_map(TriedFaults::left_out).count()
    }
}

impl fmt::Display for TriedPairs {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_empty() {
            return Ok(());
        }
        let (all, left_out) = (self.count(), self.left_out());
        let mut text = format!(
            "Tried {} of {all} pairs of a fault and a kind of command.",
            all - left_out
        );
        if left_out > 0 {
            text += &format!(" Aiming at each takes --seeds {all}. Not tried, or not judged:");
        } else if self.0.len() <= Self::MOST_NAMED {
            let kinds: Vec<&str> = self.0.keys().map(String::as_str).collect();
            text += &format!(" The kinds are: {}.", kinds.join(", "));
        }
        formatter.write_str(&line(&text))?;
        let mut gaps = self.0.iter().filter_map(|(kind, faults)| {
            let names: Vec<String> = faults.left_out().map(name_of).collect();
            match names.len() {
                0 => None,
                count if count == faults.0.len() => Some(format!("{kind}: all faults")),
                _ => Some(format!("{kind}: {}", names.join(", "))),
            }
        });
        for gap in gaps.by_ref().take(Self::MOST_NAMED) {
            let gap = wrapped(&gap, TERMINAL_WIDTH - 4);
            writeln!(formatter, "  {}", gap.replace('\n', "\n    "))?;
        }
        match gaps.count() {
            0 => Ok(()),
            more => writeln!(formatter, "  and {more} more"),
        }
    }
}
