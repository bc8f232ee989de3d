//! Lets the chosen copy of each shard serve again: starts its node, if that is down. `promotions` does the rest.
//!
//! The other stopped nodes of the shard are held until the end. A start of theirs adds nothing to the repair, and could
//! overwrite a copy.

use indexmap::IndexSet;
use redrill_reports::diagnostics::{Sentence, sentence};

use super::promotions::rejoin;
use super::returns::start_and_meet;
use redrill::advice::change::act::{Kept, NO_FAILOVER, Setting};
use redrill::advice::change::chore::{Chore, Kind};
use redrill::advice::change::shard_data::Count;
use redrill::advice::change::shard_data::DataFile;
use redrill::advice::change::shard_data::Position;
use redrill::advice::change::step::{Action, Fact, Step};
use redrill::advice::change::{Act, Change, Task, Work};
use redrill::layout::Layout;

/// A master that starts takes no write for so long, which gives its peers the time to tell it of a failover.
const DEMOTION_S: u64 = 2;

/// What happens to all shards whose copies can differ.
#[derive(Clone, Debug)]
pub(crate) struct Restores {
    pub(crate) shards: Vec<Restore>,
    /// The real masters do not reach or know each other well enough for an election. Those of a drill always do.
    pub(crate) lacks_votes: bool,
    /// Some slots have no owner, so the cluster may stay down when all shards have a master.
    pub(crate) has_gaps: bool,
    pub(crate) outdated: Vec<Outdated>,
}

/// A node of another shard that has missed a failover. The host of an heir may start it too.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Outdated {
    pub(crate) node: usize,
    pub(crate) is_loading: bool,
}

/// What happens to one shard. Nodes are those of the layout.
#[derive(Clone, Debug)]
pub(crate) struct Restore {
    pub(crate) master: usize,
    pub(crate) fate: Fate,
    /// The Unix time of the lists, if they have one.
    pub(crate) listed_ms: Option<i64>,
    /// `None` if no node of the shard can start.
    pub(crate) heir: Option<Heir>,
    /// The other nodes that do not run, and may start.
    pub(crate) stopped: Vec<usize>,
    /// The nodes whose copies may have writes that the heir lacks.
    pub(crate) at_risk: Vec<usize>,
    /// The other nodes that are loading their files.
    pub(crate) loading: Vec<usize>,
    /// The nodes without a key, also the heir. If one runs and is at risk, that is for a file.
    pub(crate) empty: Vec<usize>,
    /// The running replicas that the heir contains, as far as we have seen their positions.
    pub(crate) contained: Vec<(usize, Position)>,
    /// The running replicas that could win an election before the heir.
    pub(crate) rivals: Vec<usize>,
}

/// What has become of the master.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Fate {
    Down,
    /// It is down, and some nodes no longer know it.
    Forgotten,
    Loading,
    /// Another node answers at its address.
    Displaced {
        /// We have asked that node, or the operator says that the master has lost its files.
        by_lone_node: bool,
    },
    /// It runs, and may lack writes of a stopped node. If it is not the heir, the layout has it as down.
    Restarted {
        is_empty: bool,
        appends: bool,
    },
}

/// The node with the copy to keep. It may be the master itself.
#[derive(Clone, Debug)]
pub(crate) struct Heir {
    pub(crate) node: usize,
    /// `None` if it runs.
    pub(crate) start: Option<Work>,
    /// Its start has begun, so the script only waits for it.
    pub(crate) is_loading: bool,
    /// A start can cost it a file.
    pub(crate) is_exposed: bool,
    /// It starts as a master, and hears only from its peers that it was replaced.
    pub(crate) was_master: bool,
    /// The operator has chosen it without a look at its files.
    pub(crate) is_kept_unseen: bool,
    pub(crate) may_have_keys: bool,
    /// As in the table of copies.
    pub(crate) count: Option<Count>,
    /// What its `INFO` must show before a promotion.
    pub(crate) position: Option<Position>,
    /// `None` if it needs nothing.
    pub(crate) appendonly: Option<Appendonly>,
}

/// For an heir that runs with `appendonly no`. With `yes`, its next start would ignore its snapshot, and be empty.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Appendonly {
    MustBeOn,
    /// Only the operator knows the value of that start.
    MayBeOn,
}

impl Appendonly {
    /// An ordinary start can bring up all nodes of a host. So those come first that would then load the wrong file.
    pub(crate) const fn turn(own: Option<Self>, file: Option<DataFile>) -> u8 {
        match (own, file) {
            (Some(_), _) => 0,
            (None, Some(DataFile::AppendOnly | DataFile::LastWritten)) => 1,
            (None, Some(DataFile::Snapshot) | None) => 2,
        }
    }
}

impl Restore {
    pub(super) fn successor(&self) -> Option<&Heir> {
        self.heir.as_ref().filter(|heir| heir.node != self.master)
    }
}

fn started(restores: &[Restore]) -> impl Iterator<Item = (&Restore, &Heir, &Work)> {
    restores.iter().filter_map(|restore| {
        let heir = restore.heir.as_ref()?;
        Some((restore, heir, heir.start.as_ref()?))
    })
}

/// The steps before any promotion. Its title leaves out the stops and starts.
pub(crate) fn beginning(layout: &Layout, restores: &[Restore]) -> Change {
    let (moved, mut down): (Vec<_>, Vec<_>) =
        started(restores).partition(|(_, _, work)| **work == Work::Find);
    down.sort_by_key(|(_, heir, work)| Appendonly::turn(heir.appendonly, work.file()));
    let mut change = Change::default();
    change.on_each(rivals(layout, restores), [bar("yes")]);
    for (node, position) in restores.iter().flat_map(|restore| &restore.contained) {
        let is_unchanged = Fact::IsNotBeyond(position.clone());
        change.on(layout.name(*node), [Act::Wait(is_unchanged)]);
    }
    for restore in restores {
        change.on_each([layout.name(restore.master)], stop(layout, restore));
    }
    for (restore, heir, work) in &down {
        start(layout, restore, heir, work, &mut change);
    }
    for (_, heir, work) in down {
        let name = layout.name(heir.node);
        change.on(name, [Act::Wait(Fact::HasLoaded)]);
        change.on_each(
            [name],
            has_loaded_its_copy(layout, name, work).map(Act::Wait),
        );
        if heir.was_master {
            // Until then, it would pass for promoted.
            let seconds = DEMOTION_S;
            change.on(name, [Act::Sleep { seconds }]);
        }
        change.tasks.extend(rejoin(layout, heir.node).tasks);
    }
    change.tasks.retain(|task| !task.acts.is_empty());
    // A start can take minutes, so we ask this after it too.
    for fact in restores
        .iter()
        .filter_map(|restore| has_not_run(layout, restore))
    {
        change.on_each(witness(layout), [Act::Wait(fact)]);
    }
    let moved: Vec<usize> = moved.into_iter().map(|(_, heir, _)| heir.node).collect();
    match start_and_meet(layout, &[], &moved) {
        Some(meeting) => change.then(&meeting),
        None => change,
    }
}

/// `None` if it has no file with a key, or if no other node runs.
fn has_loaded_its_copy(layout: &Layout, heir: &str, start: &Work) -> Option<Fact> {
    let Some(appendonly) = start.file()?.appendonly() else {
        let other = witness(layout).filter(|witness| *witness != heir)?;
        return Some(Fact::LoadedLike(other.to_owned()));
    };
    Some(Fact::LoadedWith { appendonly })
}

/// The node that a script asks about others. One without a shard may have been reset, and not know who owns the slots.
fn witness(layout: &Layout) -> Option<&str> {
    let is_idle = |node: &usize| {
        let spec = &layout.nodes()[*node];
        spec.slots.is_empty() && spec.replica_of.is_none()
    };
    let node = layout.running().into_iter().min_by_key(is_idle)?;
    Some(layout.name(node))
}

/// For a master that runs with an older copy.
fn stop(layout: &Layout, restore: &Restore) -> Option<Act> {
    let Fate::Restarted { is_empty, appends } = restore.fate else {
        return None;
    };
    restore.successor()?;
    Some(Act::ByHand(Work::Stop {
        slots: layout.nodes()[restore.master].slots.clone(),
        witness: witness(layout)?.to_owned(),
        is_empty,
        // An append-only file has all writes, and a save would replace a snapshot that the node has not loaded.
        saves: !appends,
    }))
}

fn start(layout: &Layout, restore: &Restore, heir: &Heir, work: &Work, change: &mut Change) {
    let is_down = restore
        .successor()
        .and_then(|_| still_down(layout, restore));
    for fact in still_owns(layout, restore.master)
        .into_iter()
        .chain(is_down)
        .chain(has_not_run(layout, restore))
    {
        change.on_each(witness(layout), [Act::Wait(fact)]);
    }
    // The drill has no node that loads. It has one that is down, or one that has loaded.
    if !layout.runs(heir.node) {
        change.on(layout.name(heir.node), [Act::ByHand(work.clone())]);
    }
}

/// What the operator does before any promotion.
fn first_titles(layout: &Layout, restores: &[Restore]) -> Vec<Sentence> {
    let stopped = restores
        .iter()
        .filter(|restore| stop(layout, restore).is_some());
    let heirs = |is_loading| {
        let all = started(restores)
            .filter(move |(_, heir, work)| heir.is_loading == is_loading && **work != Work::Find);
        all.map(|(_, heir, _)| heir.node).collect()
    };
    let groups: [(_, Vec<usize>); 3] = [
        ("Stop", stopped.map(|restore| restore.master).collect()),
        ("Start", heirs(false)),
        ("Wait for the start of", heirs(true)),
    ];
    let groups = groups.into_iter().filter(|(_, nodes)| !nodes.is_empty());
    let titles =
        groups.map(|(verb, nodes)| sentence!("{verb} {}", Sentence::nodes(layout.names(&nodes))));
    titles.collect()
}

/// Whether the operator may start the heirs without the checks that the script has before. With the other nodes held,
/// only a replica that runs, or a node at a wrong address, can change what we have seen.
fn may_start_by_hand(layout: &Layout, restores: &[Restore]) -> bool {
    let is_still = |restore: &Restore| {
        let is_started = restore
            .heir
            .as_ref()
            .is_some_and(|heir| heir.start.is_some());
        let is_loading = restore.heir.as_ref().is_some_and(|heir| heir.is_loading);
        !matches!(restore.fate, Fate::Displaced { .. })
            && stop(layout, restore).is_none()
            && !is_loading
            && (restore.rivals.is_empty() && restore.contained.is_empty() || !is_started)
    };
    restores.iter().all(is_still) && rivals(layout, restores).is_empty()
}

/// Adds what follows the promotions, and all precautions.
pub(crate) fn finish(layout: &Layout, all: &Restores, mut change: Change) -> Change {
    let restores = all.shards.as_slice();
    let heirs = || restores.iter().filter_map(|restore| restore.heir.as_ref());
    // One that wins its election by itself has no promotion, and calls the cluster up before it has noticed anything.
    let elected = restores
        .iter()
        .filter_map(Restore::successor)
        .map(|heir| layout.name(heir.node));
    let is_promoted = |name: &&str| {
        change
            .all_steps()
            .iter()
            .any(|step| step.after.contains(&Fact::IsMaster.on(name)))
    };
    let elected: Vec<&str> = elected.filter(|name| !is_promoted(name)).collect();
    // The checks before its start would fail after its election.
    let is_by_hand = elected.is_empty() && may_start_by_hand(layout, restores);
    change.on_each(elected, [Act::until_master()]);
    for heir in heirs() {
        restore_appendonly(layout, heir, &mut change);
    }
    let before_release = if all.has_gaps {
        Act::until_in_sync()
    } else {
        let names = heirs().map(|heir| layout.name(heir.node));
        change.on_each(names, [Act::until_serving()]);
        Act::until_serving()
    };
    change.on_each(rivals(layout, restores), [before_release, bar("no")]);
    count_keys(layout, heirs(), &mut change);
    // The rules of a run name all other nodes of a shard. We know which ones may start, and which may have more.
    change.stakes.memory.clear();
    change.stakes.files.clear();
    change.stakes.must_not_run.clear();
    save_heirs(layout, restores, &mut change);
    keep_maxmemory(layout, restores, &mut change);
    confirm_appendonly(layout, restores, &mut change);
    for restore in restores {
        add_saves(layout, restore, &mut change);
        add_stakes(layout, restore, &mut change);
    }
    for Outdated { node, is_loading } in &all.outdated {
        let name = layout.name(*node).to_owned();
        if *is_loading {
            change.stakes.to_kill.insert(name.clone());
        }
        change.stakes.files.insert(name);
    }
    change
        .afterwards
        .extend(lift_earlier_bars(layout, restores));
    change.title_after_starts = is_by_hand.then(|| change.title.clone());
    let mut titles = first_titles(layout, restores);
    titles.extend(Some(change.title).filter(|title| !title.is_empty()));
    change.title = Sentence::join(titles, ". ");
    change.with_precautions()
}

/// `--keep` skips the look that would show which file an heir has written.
fn confirm_appendonly(layout: &Layout, restores: &[Restore], change: &mut Change) {
    let assumed = started(restores).filter(|(_, heir, work)| {
        heir.is_kept_unseen && work.file().and_then(DataFile::appendonly).is_some()
    });
    let names: Vec<&str> = assumed.map(|(_, heir, _)| layout.name(heir.node)).collect();
    change.save_before(
        names.first().copied(),
        Chore::of(Kind::ConfirmAppendonly, names),
    );
}

/// As late as possible, but before the keys of an open slot leave an heir.
fn count_keys<'a>(layout: &Layout, heirs: impl Iterator<Item = &'a Heir>, change: &mut Change) {
    let moves_keys = |task: &Task| {
        task.acts
            .iter()
            .any(|act| matches!(act, Act::Import { .. }))
    };
    let place = change.tasks.iter().position(moves_keys);
    let later = change.tasks.split_off(place.unwrap_or(change.tasks.len()));
    for heir in heirs {
        let (name, in_table) = (layout.name(heir.node), heir.count);
        let compare = Step::new(name, Action::CompareKeys { in_table });
        change.on(name, [Act::Repair(compare)]);
    }
    change.tasks.extend(later);
}

/// The rewrite can take minutes, so it comes after the promotions. It must not depend on the cluster coming up.
fn restore_appendonly(layout: &Layout, heir: &Heir, change: &mut Change) {
    let name = layout.name(heir.node);
    match heir.appendonly {
        None => {}
        Some(Appendonly::MustBeOn) if layout.operations.has_config() => {
            let (setting, kept) = (Setting::new("appendonly", "yes"), Kept::No);
            change.on(name, [Act::Set { setting, kept }]);
        }
        Some(_) => Chore::add(&mut change.afterwards, Kind::MatchAppendonly, name),
    }
}

/// The saves that cannot wait for the end of the repair.
fn add_saves(layout: &Layout, restore: &Restore, change: &mut Change) {
    let name = |node: &usize| layout.name(*node).to_owned();
    let running = restore.at_risk.iter().filter(|node| layout.runs(**node));
    let heir = restore.heir.as_ref().map(|heir| layout.name(heir.node));
    // A node refuses `SAVE` while it loads, and that of an empty one would replace its snapshot.
    let (in_files, in_memory): (Vec<usize>, Vec<usize>) =
        running.partition(|node| restore.loading.contains(node) || restore.empty.contains(node));
    change.save_before(heir, Chore::of(Kind::SaveFiles, in_files.iter().map(name)));
    change.save_before(
        heir,
        Chore::of(Kind::SaveMemory, in_memory.iter().map(name)),
    );
}

/// Before the stop of a master, so that the save does not prolong that outage.
fn save_heirs(layout: &Layout, restores: &[Restore], change: &mut Change) {
    let exposed =
        started(restores).filter(|(_, heir, work)| heir.is_exposed && **work != Work::Find);
    let names: Vec<&str> = exposed.map(|(_, heir, _)| layout.name(heir.node)).collect();
    let has_stop = restores
        .iter()
        .any(|restore| stop(layout, restore).is_some());
    let first = names.first().copied().filter(|_| !has_stop);
    change.save_before(first, Chore::of(Kind::SaveFiles, names));
}

/// A node that starts with a lower `maxmemory` than it ran with evicts keys, and the last count takes that for normal.
fn keep_maxmemory(layout: &Layout, restores: &[Restore], change: &mut Change) {
    let differences = layout.next_start.differences.iter();
    for difference in differences.filter(|difference| difference.directive == "maxmemory") {
        let bytes = |value: &str| value.parse::<u64>().ok();
        let Some((running, next)) = bytes(&difference.running).zip(bytes(&difference.next)) else {
            continue;
        };
        let is_lower = next != 0 && (running == 0 || next < running);
        let heirs = started(restores).filter(|(_, heir, work)| {
            work.file().is_some() && !heir.is_loading && difference.nodes.contains(&heir.node)
        });
        let names: Vec<&str> = heirs.map(|(_, heir, _)| layout.name(heir.node)).collect();
        if is_lower && let Some(first) = names.first().copied() {
            change.save_before(Some(first), Chore::of(Kind::KeepMaxmemory(running), names));
        }
    }
}

fn add_stakes(layout: &Layout, restore: &Restore, change: &mut Change) {
    let name = |node: &usize| layout.name(*node).to_owned();
    let mut down = restore.at_risk.clone();
    down.retain(|node| !layout.runs(*node));
    let (stakes, master) = (&mut change.stakes, name(&restore.master));
    stakes.files.extend(down.iter().map(name));
    stakes.must_not_run.extend(restore.stopped.iter().map(name));
    // A replica that runs takes over at once. One that starts connects to the address of its master first.
    let started = restore.successor().filter(|heir| heir.start.is_some());
    // A node that loads has started already. It would overwrite its files, or be ready before the heir.
    let is_in_the_way =
        |node: &&usize| down.contains(node) || started.is_some() && !layout.runs(**node);
    let killed = restore.loading.iter().filter(is_in_the_way);
    stakes.to_kill.extend(killed.map(name));
    match (restore.fate, started) {
        (Fate::Loading, Some(_)) => _ = stakes.to_kill.insert(master),
        // A running replica tries that address every second.
        (Fate::Displaced { by_lone_node: true }, None)
            if restore.successor().is_some_and(|heir| heir.may_have_keys) =>
        {
            _ = stakes.displaced.insert(master)
        }
        (Fate::Displaced { .. }, Some(_)) => _ = stakes.displaced.insert(master),
        (Fate::Forgotten, _) => _ = stakes.forgotten.insert(master),
        (Fate::Down | Fate::Loading | Fate::Displaced { .. } | Fate::Restarted { .. }, _) => {}
    }
}

/// The script lifts only its own bars, because a replica in a remote zone may be barred on purpose.
fn lift_earlier_bars(layout: &Layout, restores: &[Restore]) -> Option<Chore> {
    let mut barred: Vec<usize> = restores
        .iter()
        .flat_map(|restore| layout.running_replicas_of(restore.master))
        .collect();
    barred.retain(|node| layout.state().members[*node].settings.no_failover == Ok(true));
    Chore::of(Kind::LiftBar, layout.names(&barred)).filter(|_| layout.operations.has_config())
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

/// A master that runs for a while and ends again looks the same, but has writes that we have not compared.
fn has_not_run(layout: &Layout, restore: &Restore) -> Option<Fact> {
    let spec = &layout.nodes()[restore.master];
    let is_replaced = restore.fate == Fate::Down && restore.successor().is_some();
    let at_ms = restore.listed_ms?;
    (is_replaced && spec.id.is_some()).then(|| Fact::NotHeardSince {
        name: spec.name.clone(),
        at_ms,
    })
}

/// A replica that starts copies whatever answers at the address of its master.
fn still_down(layout: &Layout, restore: &Restore) -> Option<Fact> {
    let spec = &layout.nodes()[restore.master];
    let fact = if matches!(restore.fate, Fate::Displaced { .. }) {
        Fact::LostContact
    } else {
        Fact::SeesDown
    };
    spec.id.map(|_| fact(spec.name.clone()))
}

/// The repair of one shard can bring the quorum back before the others have their heirs, and the stop of a master begins an
/// election. The running heir of a single shard is promoted as quickly as its rivals would be barred.
fn rivals<'a>(layout: &'a Layout, restores: &[Restore]) -> Vec<&'a str> {
    let is_moot = matches!(restores, [only] if stop(layout, only).is_none())
        && started(restores).next().is_none();
    if is_moot || !layout.operations.has_config() {
        return Vec::new();
    }
    let rivals = restores.iter().flat_map(|restore| &restore.rivals);
    let names: IndexSet<&str> = rivals.map(|node| layout.name(*node)).collect();
    names.into_iter().collect()
}

fn bar(value: &str) -> Act {
    Act::Set {
        setting: Setting::new(NO_FAILOVER, value),
        kept: Kept::No,
    }
}
