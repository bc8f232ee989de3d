//! Keeps the start of a stopped node from overwriting files that no repair has saved.
//!
//! Most answers do not think of such nodes. So each one gets these steps, unless it says that it has its own.

use indexmap::IndexSet;
use redrill_reports::diagnostics::NextStep;

use crate::import::facts::copies::ShardCopy;
use crate::import::facts::imported::Imported;
use redrill::advice::change::chore::Kind;

#[derive(Clone, Default, Debug)]
pub(super) enum Guard {
    /// The operator has no script, and may start any node.
    #[default]
    SaveFirst,
    /// The scripts need none of these nodes, so the save does not prolong the outage.
    SaveAfterScripts(Vec<usize>),
    /// The next answer saves them.
    Hold,
    /// A master hangs. When it continues, the quorum may be back, and any replica of a lost master can win.
    HoldAndSave,
    OwnSteps,
}

impl Guard {
    /// Its steps before the scripts, and after them.
    pub(super) fn steps(&self, imported: &Imported<'_>) -> [Vec<NextStep>; 2] {
        match self {
            Self::SaveFirst => {
                let nodes = unsaved(imported);
                let mut loading = nodes.clone();
                loading.retain(|node| imported.loads_its_files(*node));
                [hold(imported, &loading), save(imported, &nodes)]
            }
            Self::SaveAfterScripts(nodes) => {
                let names = imported.names(nodes.iter().copied());
                let last = imported.chore_steps(&[Kind::SaveFiles, Kind::Release], &names);
                [hold(imported, nodes), last]
            }
            Self::Hold => [hold(imported, &outdated(imported)), Vec::new()],
            Self::HoldAndSave => {
                let held = hold(imported, &may_start(imported, |_| true));
                let saved = save(imported, &unsaved(imported));
                [[held, saved].concat(), Vec::new()]
            }
            Self::OwnSteps => Default::default(),
        }
    }
}

/// Without those that have the copy to keep.
pub(super) fn outdated(imported: &Imported<'_>) -> Vec<usize> {
    let shards = imported.shards_at_stake().iter();
    let heirs = Vec::from_iter(shards.filter_map(|shard| Some(shard.kept()?.copy?.node)));
    let all = imported.outdated();
    all.filter(|node| !heirs.contains(node)).collect()
}

fn unsaved(imported: &Imported<'_>) -> Vec<usize> {
    may_start(imported, ShardCopy::can_serve)
}

/// The stopped nodes with such a copy of a shard at stake, and the outdated ones.
fn may_start(imported: &Imported<'_>, is_meant: fn(&ShardCopy) -> bool) -> Vec<usize> {
    let shards = imported.shards_at_stake().iter();
    let copies = shards.flat_map(|shard| &shard.copies);
    let stopped = copies.filter(|copy| is_meant(copy) && imported.may_start(copy));
    let nodes = stopped.map(|copy| copy.node).chain(outdated(imported));
    Vec::from_iter(nodes.collect::<IndexSet<usize>>())
}

/// Keeps these nodes out of the cluster. A node may be named twice.
pub(super) fn hold(imported: &Imported<'_>, nodes: &[usize]) -> Vec<NextStep> {
    let nodes = IndexSet::<usize>::from_iter(nodes.iter().copied()).into_iter();
    let (loading, stopped): (Vec<usize>, Vec<usize>) =
        nodes.partition(|node| imported.loads_its_files(*node));
    let kill = imported.chore_steps(&[Kind::Kill], &imported.names(loading));
    let hold = imported.chore_steps(&[Kind::Hold], &imported.names(stopped));
    [kill, hold].concat()
}

/// A node may be named twice.
pub(super) fn save(imported: &Imported<'_>, nodes: &[usize]) -> Vec<NextStep> {
    let nodes = IndexSet::<usize>::from_iter(nodes.iter().copied());
    imported.chore_steps(&[Kind::SaveFiles], &imported.names(nodes))
}
