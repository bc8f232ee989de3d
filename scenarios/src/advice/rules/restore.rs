//! Lets the chosen copy of each lost shard serve again: starts its node, if that is down. `promotions` does the rest.
//!
//! The other nodes of the shard stay as they are. A start of theirs adds nothing to the repair, and could fail.

use redrill_reports::diagnostics::{Sentence, sentence};

use super::promotions::rejoin;
use super::returns::start_and_meet;
use crate::advice::change::act::{Kept, NO_FAILOVER, Setting};
use crate::advice::change::step::Fact;
use crate::advice::change::{Act, Change, Work};
use crate::import::read::look::Position;
use crate::layout::Layout;

/// What happens to all lost shards.
#[derive(Clone, Debug)]
pub(crate) struct Restores {
    pub(crate) shards: Vec<Restore>,
    /// The real masters do not reach or know each other well enough for an election. Those of a drill always do.
    pub(crate) lacks_votes: bool,
}

/// What happens to one shard. Nodes are those of the layout.
#[derive(Clone, Debug)]
pub(crate) struct Restore {
    pub(crate) master: usize,
    pub(crate) is_master_loading: bool,
    /// Another node answers at its address.
    pub(crate) is_master_displaced: bool,
    /// `None` if no node of the shard can start.
    pub(crate) heir: Option<Heir>,
    /// The nodes whose copies may have writes that the heir lacks.
    pub(crate) at_risk: Vec<usize>,
    /// The running replicas that the heir contains, as far as we have seen their positions.
    pub(crate) contained: Vec<(usize, Position)>,
    /// The replicas that would win an election as soon as the masters have their quorum again.
    pub(crate) rivals: Vec<usize>,
}

/// The node with the copy to keep. It may be the master itself.
#[derive(Clone, Debug)]
pub(crate) struct Heir {
    pub(crate) node: usize,
    /// `None` if it runs.
    pub(crate) start: Option<Work>,
    /// Its start has begun, so the script only waits for it.
    pub(crate) is_loading: bool,
    pub(crate) may_have_keys: bool,
    /// What its `INFO` must show before a promotion.
    pub(crate) position: Option<Position>,
}

fn started(restores: &[Restore]) -> impl Iterator<Item = (&Restore, &Heir, &Work)> {
    restores.iter().filter_map(|restore| {
        let heir = restore.heir.as_ref()?;
        Some((restore, heir, heir.start.as_ref()?))
    })
}

/// The steps before any promotion.
pub(crate) fn beginning(layout: &Layout, restores: &[Restore]) -> Change {
    let (moved, down): (Vec<_>, Vec<_>) =
        started(restores).partition(|(_, _, work)| **work == Work::Find);
    let mut change = Change::new(title(layout, down.iter().map(|(_, heir, _)| *heir)));
    change.on_each(rivals(layout, restores), [bar("yes")]);
    for (node, position) in restores.iter().flat_map(|restore| &restore.contained) {
        change.on(
            layout.name(*node),
            [Act::Wait(Fact::IsNotBeyond(position.clone()))],
        );
    }
    let witness = layout.running().first().map(|node| layout.name(*node));
    for (restore, heir, work) in down {
        let is_down = still_down(layout, restore).filter(|_| heir.node != restore.master);
        for fact in still_owns(layout, restore.master)
            .into_iter()
            .chain(is_down)
        {
            change.on_each(witness, [Act::Wait(fact)]);
        }
        // The drill has no node that loads. It has one that is down, or one that has loaded.
        let start = (!layout.runs(heir.node)).then(|| Act::ByHand(work.clone()));
        change.on(
            layout.name(heir.node),
            start.into_iter().chain([Act::Wait(Fact::HasLoaded)]),
        );
        if let Work::StartFrom { appendonly } = *work {
            change.on(
                layout.name(heir.node),
                [Act::Wait(Fact::LoadedWith { appendonly })],
            );
        }
        change.tasks.extend(rejoin(layout, heir.node).tasks);
    }
    let moved: Vec<usize> = moved.into_iter().map(|(_, heir, _)| heir.node).collect();
    match start_and_meet(layout, &[], &moved) {
        Some(meeting) => change.then(&meeting),
        None => change,
    }
}

fn title<'a>(layout: &Layout, heirs: impl Iterator<Item = &'a Heir>) -> Sentence {
    let (loading, down): (Vec<&Heir>, Vec<&Heir>) = heirs.partition(|heir| heir.is_loading);
    let sentences = [("Start", down), ("Wait for the start of", loading)].map(|(verb, heirs)| {
        let names: Vec<&str> = heirs.iter().map(|heir| layout.name(heir.node)).collect();
        (!names.is_empty()).then(|| sentence!("{verb} {}", Sentence::nodes(&names)))
    });
    Sentence::join(sentences.into_iter().flatten(), ". ")
}

/// Adds what follows the promotions.
pub(crate) fn finish(layout: &Layout, restores: &[Restore], mut change: Change) -> Change {
    let heirs = restores.iter().filter_map(|restore| restore.heir.as_ref());
    change.on_each(
        heirs.map(|heir| layout.name(heir.node)),
        [Act::until_serving()],
    );
    change.on_each(rivals(layout, restores), [Act::until_serving(), bar("no")]);
    // The rules of a run name all other nodes of a shard. We know which ones may have more.
    change.stakes.memory.clear();
    change.stakes.files.clear();
    for node in restores.iter().flat_map(|restore| &restore.at_risk) {
        change
            .stakes
            .overwrite(layout.name(*node), layout.runs(*node));
    }
    // A replica that runs takes over at once. One that starts connects to the address of its master first.
    for (restore, ..) in started(restores).filter(|(restore, heir, _)| heir.node != restore.master)
    {
        let master = layout.name(restore.master).to_owned();
        if restore.is_master_loading {
            change.stakes.to_kill.insert(master);
        } else if restore.is_master_displaced {
            change.stakes.displaced.insert(master);
        } else {
            change.stakes.must_not_run.insert(master);
        }
    }
    let remark = "Afterwards, start the other nodes. They copy the data of their master.";
    change.remarks.push(remark.into());
    change.remarks.extend(lasting_bars(layout, restores));
    change.with_confirmation()
}

/// Nothing shows who has barred a replica, so we cannot lift that.
fn lasting_bars(layout: &Layout, restores: &[Restore]) -> Option<Sentence> {
    let mut barred: Vec<usize> = restores
        .iter()
        .flat_map(|restore| layout.running_replicas_of(restore.master))
        .collect();
    barred.retain(|node| layout.state().members[*node].settings.no_failover == Ok(true));
    (!barred.is_empty()).then(|| sentence!("{NO_FAILOVER} stays yes on {}. If a stopped repair has set it, set it to no afterwards.", Sentence::nodes(layout.names(&barred))))
}

/// If a replica has taken over since we looked, a node that starts copies that one. A forgotten master owns nothing.
fn still_owns(layout: &Layout, master: usize) -> Option<Fact> {
    let (spec, trouble) = (&layout.nodes()[master], &layout.troubles[master]);
    let is_listed = spec.id.is_some() && !trouble.lacks_votes && trouble.unowned.is_empty();
    let slot = spec.slots.first()?.first;
    is_listed.then(|| Fact::SeesOwner {
        slot,
        owner: spec.name.clone(),
    })
}

/// A replica that starts copies whatever answers at the address of its master.
fn still_down(layout: &Layout, restore: &Restore) -> Option<Fact> {
    let spec = &layout.nodes()[restore.master];
    let fact = if restore.is_master_displaced {
        Fact::LostContact
    } else {
        Fact::SeesDown
    };
    spec.id.map(|_| fact(spec.name.clone()))
}

/// The repair of one shard can bring the quorum back before the others have their heirs.
fn rivals<'a>(layout: &'a Layout, restores: &[Restore]) -> Vec<&'a str> {
    if restores.len() == 1 || !layout.operations.has_config() {
        return Vec::new();
    }
    let rivals = restores.iter().flat_map(|restore| &restore.rivals);
    rivals.map(|node| layout.name(*node)).collect()
}

fn bar(value: &str) -> Act {
    Act::Set {
        setting: Setting::new(NO_FAILOVER, value),
        kept: Kept::No,
    }
}
