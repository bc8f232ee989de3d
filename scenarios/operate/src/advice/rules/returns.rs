//! Brings back the nodes that are down, or that run at an address which the others do not know.

use indexmap::IndexSet;
use redrill_node::SLOT_COUNT;
use redrill_reports::diagnostics::{Sentence, sentence};

use super::promotions::keys_are_on;
use super::promotions::rejoin;
use redrill::advice::change::durations::gossip_s;
use redrill::advice::change::step::Fact;
use redrill::advice::change::{Act, Change, Work, meet};
use redrill::drill::Condition;
use redrill::layout::Layout;

/// Starts the nodes that are down, masters first, and tells the cluster where those are that have moved. Their shards must
/// have a master by then: otherwise this would choose a copy.
pub(crate) fn bring_back(layout: &Layout) -> Option<Change> {
    let with = |condition| layout.all(|it| layout.troubles[it].condition == Some(condition));
    let mut change = start_and_meet(layout, &with(Condition::Down), &with(Condition::Replaced))?;
    // A master that has been replaced copies its successor.
    let replaced =
        layout.all(|node| !layout.runs(node) && layout.nodes()[node].replica_of.is_none());
    change
        .stakes
        .files
        .extend(layout.names(&replaced).into_iter().map(str::to_owned));
    Some(change.with_precautions())
}

/// The later steps of a plan rely on the shards that the drill assumes for former masters.
pub(crate) fn bring_back_to_assumed_shards(layout: &Layout) -> Option<Change> {
    let mut change = bring_back(layout)?;
    for node in layout.all(|node| layout.troubles[node].condition == Some(Condition::Down)) {
        confirm_shard(layout, node, &mut change);
    }
    Some(change)
}

pub(crate) fn start_and_meet(layout: &Layout, down: &[usize], moved: &[usize]) -> Option<Change> {
    let titles = [
        (down, "Start"),
        (moved, "Tell the cluster the new address of"),
    ];
    let titles = titles
        .iter()
        .filter(|it| !it.0.is_empty())
        .map(|(nodes, verb)| sentence!("{verb} {}", Sentence::nodes(layout.names(nodes))));
    let mut change = Change::new(Sentence::join(titles, ". "));
    let overwritten = down
        .iter()
        .filter(|node| layout.nodes()[**node].replica_of.is_some());
    change
        .stakes
        .files
        .extend(overwritten.map(|node| layout.name(*node).to_owned()));
    // A replica that is met before the masters have found each other would stand for election.
    for are_masters in [true, false] {
        let is_meant = |node: &&usize| layout.nodes()[**node].replica_of.is_none() == are_masters;
        for &node in down.iter().filter(is_meant) {
            see_keys_of_master(layout, node, &mut change);
            // Its replica has taken over in our run. If the real one has not, it would copy whatever this node has.
            if let Some(range) = layout.nodes()[node].slots.first() {
                let witness = layout.name(*layout.running().first()?);
                change.on(witness, [Act::Wait(Fact::OwnerRuns(range.first))]);
            }
            change.on(layout.name(node), [Act::ByHand(Work::Start)]);
            change.tasks.extend(rejoin(layout, node).tasks);
        }
        let found: Vec<usize> = moved.iter().filter(is_meant).copied().collect();
        change.on_each(layout.names(&found), [Act::ByHand(Work::Find)]);
        // The master that has told us of the move has restarted too.
        let masters = found
            .iter()
            .map(|node| layout.nodes()[*node].replica_of.unwrap_or(*node));
        let masters: IndexSet<usize> = masters
            .filter(|master| are_masters || layout.runs(*master) && !moved.contains(master))
            .collect();
        for master in masters {
            compare_with_replicas(layout, master, moved, &mut change);
        }
        for name in layout.names(&found) {
            change.on(layout.name(*layout.running().first()?), [meet(name)]);
        }
        for &node in down.iter().chain(moved).filter(is_meant) {
            let acts = until_well(layout, node, down, moved);
            change.on(layout.name(node), acts);
        }
    }
    (!change.tasks.is_empty()).then_some(change)
}

/// A replica that starts overwrites its files with what its master has.
fn see_keys_of_master(layout: &Layout, replica: usize, change: &mut Change) {
    let is_there = |master: &usize| {
        layout.troubles[*master].condition != Some(Condition::Gone)
            && !layout.nodes()[*master].slots.is_empty()
    };
    if let Some(master) = layout.nodes()[replica].replica_of.filter(is_there) {
        let guard = Fact::HasKeysFor {
            slots: layout.nodes()[master].slots.clone(),
            replica: layout.name(replica).to_owned(),
        };
        change.on(layout.name(master), [Fact::Answers, guard].map(Act::Wait));
    }
}

/// The replicas copy a master as soon as they find it again, even if it has come back empty.
fn compare_with_replicas(layout: &Layout, master: usize, moved: &[usize], change: &mut Change) {
    let mut replicas = layout.all(|node| layout.nodes()[node].replica_of == Some(master));
    replicas.retain(|replica| layout.runs(*replica) || moved.contains(replica));
    let (name, slots) = (layout.name(master), &layout.nodes()[master].slots);
    if replicas.is_empty() || slots.is_empty() {
        return;
    }
    change.on(name, [Act::Wait(Fact::Answers)]);
    let replicas = layout.names(&replicas);
    change.on_each(replicas.iter().copied(), [keys_are_on(name, slots)]);
    change
        .stakes
        .memory
        .extend(replicas.into_iter().map(str::to_owned));
}

/// `down` and `moved` are the nodes that come back.
fn until_well(layout: &Layout, node: usize, down: &[usize], moved: &[usize]) -> Vec<Act> {
    // The link of a replica stays down until it hears who has replaced its master.
    let can_feed = |master: &usize| {
        let is_back = layout.runs(*master) || down.contains(master) || moved.contains(master);
        is_back || !layout.nodes()[*master].slots.is_empty()
    };
    let Some(master) = layout.nodes()[node].replica_of.filter(can_feed) else {
        return until_joined(layout);
    };
    let mut acts = Vec::new();
    // A replica of Redis keeps trying the old address of its master, even after it has heard of a new one.
    if moved.contains(&node) {
        let seconds = gossip_s(&layout.scenario);
        acts.extend(until_joined(layout));
        acts.push(Act::Sleep { seconds });
        acts.extend(Act::replicate_again(layout.name(master)));
    }
    acts.push(Act::until_in_sync());
    acts
}

/// Waits until a node reaches the masters. While a slot has no owner, its `cluster_state` cannot show that.
fn until_joined(layout: &Layout) -> Vec<Act> {
    let ranges = layout.nodes().iter().flat_map(|node| &node.slots);
    if ranges.map(|range| range.count()).sum::<usize>() == SLOT_COUNT {
        return vec![Act::until_serving()];
    }
    let firsts = layout.nodes().iter().filter_map(|node| node.slots.first());
    Vec::from_iter(firsts.map(|range| Act::Wait(Fact::OwnerRuns(range.first))))
}

/// Waits until a former master follows the master that the drill assumes for it.
fn confirm_shard(layout: &Layout, node: usize, change: &mut Change) {
    let Some(master) = layout.nodes()[node]
        .replica_of
        .filter(|_| layout.troubles[node].lacks_shard)
    else {
        return;
    };
    let name = layout.name(node);
    let master = layout.name(master);
    change.cautions.push(sentence!("{} follows the node that has its old slots. If that is not {}, the wait fails: rehearse again with a \
         new list.", Sentence::node(name), Sentence::node(master)));
    change.on(name, [Act::Wait(Fact::Follows(master.to_owned()))]);
}
