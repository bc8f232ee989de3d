//! Puts a check before each act with which a node can drop its keys: another node must have them.
//!
//! Moves and failovers name both nodes, so their steps have that check. The acts here do not say who is whose master.
//! We follow the roles through the change to find that out.

use indexmap::IndexMap;

use redrill::advice::change::act::{Act, Work};
use redrill::advice::change::pod_act::PodAct;
use redrill::advice::change::step::{Fact, Word, words_with};
use redrill::advice::change::{Change, Task};
use redrill::layout::Layout;

/// The master of each replica that is in sync.
struct Masters(IndexMap<String, String>);

/// `layout` is the cluster before the change. A drill has no step for these checks, so the runs of the change still hold.
pub(super) fn checked(change: &Change, layout: &Layout) -> Change {
    let mut checked = Change {
        tasks: Vec::new(),
        ..change.clone()
    };
    for (replica, master) in resynced(change, layout) {
        checked.on(replica, [Act::Wait(Fact::KeysAreOn(master.to_owned()))]);
    }
    let mut masters = Masters::of(layout);
    for task in &change.tasks {
        let parts = masters.with_checks(task, layout);
        if parts.tasks.len() == task.nodes.len() * task.acts.len() {
            // No check was added. A block has one loop for the nodes of a task.
            checked.tasks.push(task.clone());
        } else {
            checked.tasks.extend(parts.tasks);
        }
    }
    checked
}

/// The running replicas that are out of sync, and that the change connects to their running masters.
fn resynced<'l>(change: &Change, layout: &'l Layout) -> IndexMap<&'l str, &'l str> {
    let pairs = change.acts().filter_map(|(name, act)| {
        let node = layout.find(name)?;
        let master = layout.nodes()[node].replica_of?;
        let id = Word::Id(layout.name(master).to_owned());
        let connects = matches!(
            act,
            Act::LogIn { .. } | Act::SetPassword { .. } | Act::ByHand(Work::Reconnect)
        ) || *act == Act::Send(words_with("CLUSTER REPLICATE", id));
        let is_stale = layout.runs(node) && !layout.is_well(node);
        (connects && is_stale && layout.runs(master))
            .then(|| (layout.name(node), layout.name(master)))
    });
    pairs.collect()
}

impl Masters {
    fn of(layout: &Layout) -> Self {
        let mut masters = IndexMap::new();
        for master in layout
            .masters()
            .into_iter()
            .filter(|master| layout.runs(*master))
        {
            for replica in layout.names(&layout.replicas_of(master)) {
                masters.insert(replica.to_owned(), layout.name(master).to_owned());
            }
        }
        Self(masters)
    }

    /// A task for each act, and for each check before it.
    fn with_checks(&mut self, task: &Task, layout: &Layout) -> Change {
        let mut parts = Change::default();
        for node in &task.nodes {
            for act in &task.acts {
                for ended in ended_by(act, node, layout) {
                    if let Some(master) = self.0.get(ended) {
                        parts.on(ended, [Act::Wait(Fact::CopiedBy(master.clone()))]);
                    }
                }
                parts.on(node, [act.clone()]);
                self.follow(node, act);
            }
        }
        parts
    }

    fn follow(&mut self, node: &str, act: &Act) {
        if let Act::EndMove { to, .. } = act {
            self.0.insert(node.to_owned(), to.clone());
        } else if let Act::FailOver { master: old } = act {
            self.0.shift_remove(node);
            for master in self.0.values_mut().filter(|master| *master == old) {
                node.clone_into(master);
            }
            self.0.insert(old.clone(), node.to_owned());
        }
    }
}

/// The nodes whose processes an act ends. An update also ends masters, so we take the replicas of all StatefulSets.
fn ended_by<'a>(act: &Act, node: &'a str, layout: &'a Layout) -> Vec<&'a str> {
    if let Act::ByHand(Work::RestartWith(_)) | Act::Pod(PodAct::Replace { .. }) = act {
        vec![node]
    } else if let Act::Pod(PodAct::Patch {
        on_delete: false, ..
    }) = act
    {
        layout.names(&layout.running())
    } else if let Act::Pod(PodAct::ScaleToZero { set: name }) = act {
        let sets = layout.scenario.deployment.stateful_sets();
        sets.filter(|set| set.name == *name)
            .flat_map(|set| layout.names(&set.nodes))
            .collect()
    } else {
        Vec::new()
    }
}
