//! Recognizes known bugs in the event log of a real run.
//!
//! The built-in nodes lack some bugs, and others need a timing that they rarely hit in the same drill. For these we look
//! for the bug's own evidence in the run that raised the alarm: facts of the nodes concerned, and lines of their logs
//! (`clues`). No symptom is enough by itself, because a wrong match hides a new bug. The price is that a rare form of a
//! known bug is reported as new.

mod clues;
mod evidence;
mod list;
mod scene;
mod second_masters;
mod tables;
#[cfg(test)]
mod tests;

use redrill_node::Engine;
use redrill_sim::checkers::Violation;
use redrill_sim::failure::EndlessLoop;
use redrill_sim::trace::Trace;

use crate::hunt::Known;
use clues::Clue;
use list::{ENDLESS_SHARDS, ENDLESS_SUB_REPLICA, SIGNS};
use scene::Scene;

/// All that a real run can show.
pub(in crate::hunt) fn all() -> impl Iterator<Item = Known> {
    let signs = SIGNS.iter().map(|sign| sign.known.clone());
    signs.chain([ENDLESS_SHARDS, ENDLESS_SUB_REPLICA])
}

/// The first known bug, if one explains each of these violations.
pub(in crate::hunt) fn bug_behind(violations: &[&Violation], trace: &Trace) -> Option<Known> {
    let mut bugs = (violations.iter()).map(|violation| shown_by(violation, trace).next());
    let first = bugs.next()??;
    bugs.all(|bug| bug.is_some()).then_some(first)
}

/// The known bugs whose symptom and evidence a violation has.
pub(super) fn shown_by<'a>(
    violation: &'a Violation,
    trace: &'a Trace,
) -> impl Iterator<Item = Known> {
    let scene = Scene::of(violation, trace);
    let signs = SIGNS.iter();
    let shown = signs.filter(move |sign| scene.as_ref().is_some_and(|scene| sign.fits(scene)));
    shown.map(|sign| sign.known.clone())
}

/// The known bug behind the endless loop of a server. Such a run has no event log.
pub(in crate::hunt) fn behind_loop(endless: &EndlessLoop, engine: Engine) -> Option<Known> {
    if !engine.is_valkey() {
        return endless.has_circle.then_some(ENDLESS_SHARDS);
    }
    // The packet that closes the circle can start the loop, before we see the table.
    let has_just_moved = Clue::of(&endless.last_line) == Some(Clue::LeavesSubReplica);
    (endless.has_circle || has_just_moved).then_some(ENDLESS_SUB_REPLICA)
}
