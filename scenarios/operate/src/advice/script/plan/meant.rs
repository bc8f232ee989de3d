//! What each step is meant to cause, so that the watch of `plan.sh` does not report it.
//!
//! The same table tells a script that stops which nodes have a setting that is meant only for a while.

use std::fmt::Write;

use super::{Stage, handle};
use crate::advice::script::shell::quoted;
use redrill::advice::change::act::{Act, Kept, MIGRATION, Work};
use redrill::advice::change::pod_act::PodAct;
use redrill::layout::Layout;

/// The last step in which an effect is expected.
#[derive(Clone, Copy)]
enum Until {
    /// Its own, or the last of the waits that follow it.
    Waited,
    /// The last one of its change.
    Changed,
    /// The last one of the plan.
    Done,
    /// The one that ends the move of its node.
    Moved,
    /// The one that turns replica migration on again on its node.
    Unpinned,
}

struct Effects {
    /// Such as `role:r1`, as `watch.sh` and `stop.sh` read them.
    words: Vec<String>,
    until: Until,
}

/// Which replica takes over in a repair, and when, is open.
const OF_REPAIR: [&str; 2] = ["role", "state"];

/// The body of the function `meant`.
pub(super) fn lines(stages: &[Stage<'_>]) -> String {
    let total: usize = stages.iter().map(|stage| stage.change.acts().count()).sum();
    let mut text = String::new();
    let mut add = |first: usize, last: usize, words: &[String]| {
        let _ = writeln!(text, "  during {first} {last} {}", words.join(" "));
    };
    let mut done = 0;
    for stage in stages {
        let acts: Vec<_> = stage.change.acts().collect();
        let last = done + acts.len();
        let layout = stage.before;
        if layout
            .masters()
            .into_iter()
            .any(|master| !layout.runs(master))
        {
            add(done, last, &of_all(&OF_REPAIR));
        }
        for (index, (node, act)) in acts.iter().enumerate() {
            let Some(Effects { words, until }) = effects(stage.prepared, node, act) else {
                continue;
            };
            let number = done + index + 1;
            let later = &acts[index + 1..];
            let end = match until {
                Until::Waited => number + later.iter().take_while(|(_, act)| is_wait(act)).count(),
                Until::Changed => last,
                Until::Done => total,
                Until::Moved | Until::Unpinned => {
                    let ending = later
                        .iter()
                        .position(|(other, act)| other == node && ends(until, act));
                    ending.map_or(last, |position| number + 1 + position)
                }
            };
            add(number, end, &words);
        }
        done = last;
    }
    text
}

const fn is_wait(act: &Act) -> bool {
    matches!(act, Act::Wait(_) | Act::Sleep { .. })
}

fn ends(until: Until, act: &Act) -> bool {
    match until {
        Until::Moved => matches!(act, Act::EndMove { .. }),
        Until::Unpinned => sets_migration(act, "yes"),
        Until::Waited | Until::Changed | Until::Done => false,
    }
}

fn sets_migration(act: &Act, value: &str) -> bool {
    matches!(act, Act::Set { setting, kept: Kept::No } if setting.name == MIGRATION && setting.value == value)
}

fn of_node(handle: &str, kinds: &[&str]) -> Vec<String> {
    kinds
        .iter()
        .map(|kind| format!("{kind}:{}", quoted(handle)))
        .collect()
}

/// No node has this name, because a drill could not select it.
fn of_all(kinds: &[&str]) -> Vec<String> {
    of_node("all", kinds)
}

/// A node that copies a master is silent while it deletes its old keys. One that returns may at first claim the slots
/// that it once had, with old keys.
fn effects(layout: &Layout, node: &str, act: &Act) -> Option<Effects> {
    let own = |kinds| of_node(&handle(layout, node), kinds);
    let (words, until) = match act {
        Act::BeginMove {
            is_barred: true, ..
        } => (own(&["role", "state", "silence", "barred"]), Until::Moved),
        Act::BeginMove { .. } => (own(&["role", "state", "silence"]), Until::Moved),
        Act::Set { .. } if sets_migration(act, "no") => (own(&["pinned"]), Until::Unpinned),
        Act::FailOver { master } => {
            let of_master = of_node(&handle(layout, master), &["role", "state", "silence"]);
            ([own(&["role"]), of_master].concat(), Until::Waited)
        }
        Act::Join { .. } | Act::LogIn { .. } => (own(&["state", "silence"]), Until::Waited),
        Act::ByHand(Work::Start | Work::StartFrom(_) | Work::Find) => {
            (own(&["restart", "role", "state", "keys"]), Until::Changed)
        }
        Act::ByHand(Work::Add { .. } | Work::Reconnect | Work::RestartWith(_))
        | Act::Pod(PodAct::Replace {
            is_replica: true, ..
        }) => (own(&["restart", "state"]), Until::Waited),
        Act::Pod(PodAct::Replace { .. }) => (
            [own(&["restart"]), of_all(&["state"])].concat(),
            Until::Changed,
        ),
        Act::Pod(PodAct::Patch { .. }) => (of_all(&["restart", "role"]), Until::Waited),
        Act::Pod(PodAct::Free) => (
            [own(&["restart", "keys"]), of_all(&OF_REPAIR)].concat(),
            Until::Changed,
        ),
        // A new argument replaces all pods, and so may a new ConfigMap.
        Act::ByHand(Work::Keep { .. }) if layout.scenario.deployment.has_pods() => {
            (of_all(&["restart", "role"]), Until::Waited)
        }
        Act::Pod(PodAct::ScaleToZero { set }) => (of_leaving_set(layout, set), Until::Done),
        Act::Import { .. } => (of_all(&["role", "keys"]), Until::Changed),
        Act::Send(_) | Act::Repair(_) => (of_all(&OF_REPAIR), Until::Changed),
        Act::Wait(_)
        | Act::Set { .. }
        | Act::SetPassword { .. }
        | Act::Rewrite
        | Act::Sleep { .. }
        | Act::EndMove { .. }
        | Act::Forget { .. }
        | Act::ByHand(Work::Keep { .. } | Work::Chores { .. } | Work::Stop { .. })
        | Act::Pod(PodAct::RollAgain | PodAct::Budget { .. } | PodAct::CopySet { .. }) => {
            return None;
        }
    };
    Some(Effects { words, until })
}

/// Its pods end one after another, while the plan goes on.
fn of_leaving_set(layout: &Layout, name: &str) -> Vec<String> {
    let sets = layout.scenario.deployment.stateful_sets();
    let nodes = sets
        .filter(|set| set.name == name)
        .flat_map(|set| &set.nodes);
    nodes
        .flat_map(|node| {
            of_node(
                &handle(layout, layout.name(*node)),
                &["restart", "role", "state"],
            )
        })
        .collect()
}
