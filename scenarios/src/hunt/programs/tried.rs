//! Which kinds of fault a hunt has tried on its programs.

use std::collections::BTreeMap;
use std::fmt;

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
        if tried < self.0.len() {
            text += &format!(" A whole round takes --seeds {}.", ROUND.len());
        }
        formatter.write_str(&line(&text))
    }
}
