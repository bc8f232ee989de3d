//! The order in which the kinds of command get their faults.
//!
//! Each round of faults has its own seed, and takes the next kind. But a program may send a rare command with one seed and
//! not with another. So the run with seed 0 decides the order. If the run of a round lacks its kind, that round uses seed 0.
//! A drill still depends only on its number, so that machines can share a hunt.

use std::collections::{BTreeMap, BTreeSet};

use super::kinds::Kind;
use super::moments::{Moment, Moments};

/// The commands of one kind in a run without faults.
#[derive(Clone, Copy)]
pub(super) struct Target<'a> {
    pub(super) kind: &'a Kind,
    pub(super) commands: &'a [Moment],
    pub(super) run: &'a Moments,
}

/// The targets of the drills with one seed.
pub(super) struct Targets<'a> {
    /// The run with that seed.
    pub(super) own: &'a Moments,
    pub(super) all: Vec<Target<'a>>,
}

impl<'a> Targets<'a> {
    /// `first` is the run with seed 0.
    pub(super) fn new(first: &'a Moments, own: &'a Moments) -> Self {
        let mut all = ordered(first);
        for target in &mut all {
            if let Some(commands) = own.kinds.get(target.kind) {
                target.commands = commands;
                target.run = own;
            }
        }
        let families: BTreeSet<_> = first.kinds.keys().map(|kind| &kind.family).collect();
        let is_new = |target: &Target<'_>| !families.contains(&target.kind.family);
        all.extend(ordered(own).into_iter().filter(is_new));
        Self { own, all }
    }

    /// `None` for programs whose keys we cannot see.
    pub(super) fn of_round(&self, round: u64, prefers_subscriptions: bool) -> Option<Target<'a>> {
        let mut all = self.all.clone();
        if prefers_subscriptions {
            all.sort_by_key(|target| !target.kind.is_subscription());
        }
        Some(all[round.checked_rem(all.len() as u64)? as usize])
    }
}

/// The kinds of a family may differ only in a user's name. So each family comes once before any comes twice.
fn ordered(run: &Moments) -> Vec<Target<'_>> {
    let mut sizes = BTreeMap::new();
    let mut ranked = BTreeMap::new();
    for (kind, commands) in &run.kinds {
        let size: &mut usize = sizes.entry(&kind.family).or_default();
        ranked.insert(
            (*size, kind),
            Target {
                kind,
                commands,
                run,
            },
        );
        *size += 1;
    }
    ranked.into_values().collect()
}
