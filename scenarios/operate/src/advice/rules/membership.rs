//! Proposes changes to the members of a real cluster: an old id leaves it, or a node that knows only itself joins it.
//!
//! A lone node claims the slots of its keys with epoch 0. If it meets another master with that epoch, one of them takes a
//! higher one, and its claims then win. So a lone node meets the cluster either without any slot, or as their only owner
//! with the highest epoch. The price is a `FLUSHALL`: a node with keys refuses to give up all slots, or to replicate.

use redrill_node::{SLOT_COUNT, Slot, SlotRange, SlotSet};
use redrill_reports::diagnostics::{Sentence, sentence};

use super::promotions::{Keys, assign};
use crate::import::facts::lone_nodes::LoneNode;
use redrill::advice::change::act::NO_FAILOVER;
use redrill::advice::change::step::{Action, Check, Fact, Step, words};
use redrill::advice::change::{Act, Change};
use redrill::layout::Layout;

const ALL_SLOTS: SlotRange = SlotRange {
    first: 0,
    last: SLOT_COUNT as Slot - 1,
};

/// A lone node, with its name in the layout.
#[derive(Clone, Copy)]
pub(crate) struct Newcomer<'a> {
    pub(crate) name: &'a str,
    pub(crate) node: &'a LoneNode,
}

/// `masters` are those of the shards of which the ghosts may have a copy.
///
/// A node ignores gossip about a forgotten id for only 60 s. So the slow checks come first, and the last step asks each
/// node again.
pub(crate) fn forget(layout: &Layout, ghosts: &[&str], masters: &[usize]) -> Change {
    let mut change = Change::new(sentence!(
        "Forget {} on all running nodes",
        Sentence::nodes(ghosts)
    ));
    for master in masters {
        let has_keys = Fact::HasKeys(layout.nodes()[*master].slots.clone());
        change.on(layout.name(*master), [Act::Wait(has_keys)]);
    }
    // A ghost that has returned and taken over has made one of them a replica.
    change.on_each(layout.names(&layout.masters()), [Act::until_master()]);
    let members =
        layout.names(&layout.all(|node| layout.runs(node) && !layout.nodes()[node].is_spare));
    let is_silent = |ghost: &&str| Act::Wait(Fact::LostContact((*ghost).to_owned()));
    change.on_each(members.first().copied(), ghosts.iter().map(is_silent));
    for ghost in ghosts {
        let forget = Act::Forget {
            name: (*ghost).to_owned(),
            old_id: None,
        };
        change.on_each(members.iter().copied(), [forget]);
    }
    let is_forgotten = |ghost: &&str| Act::Wait(Fact::Forgot((*ghost).to_owned()));
    change.on_each(members, ghosts.iter().map(is_forgotten));
    let caution =
        "A forgotten node does not rejoin by itself, also if it has only moved to another address.";
    change.cautions.push(caution.into());
    change.remarks.push(
        "All nodes must forget it within 60 s, or gossip brings it back. So does a node that is down now, when it starts.".into(),
    );
    change
}

/// Makes a lone node a replica. Its keys are deleted only if the master has about as many.
pub(crate) fn attach(Newcomer { name, node }: Newcomer<'_>, master: &str) -> Change {
    let mut change = Change::new(sentence!(
        "Join {} as a replica of {}",
        Sentence::node(name),
        Sentence::node(master)
    ));
    let if_alone = |command| Step::new(name, Action::Send(words(command))).only_if([Fact::IsAlone]);
    if node.has_keys() {
        let flush = if_alone("FLUSHALL ASYNC").only_if([are_keys_on(master, node)]);
        change.on(name, [Act::Repair(flush)]);
    }
    // A node with keys refuses the reset, so they need no count after it.
    let is_reset = !node.line.slots.is_empty();
    if is_reset {
        change.on(name, [Act::Repair(if_alone("CLUSTER RESET SOFT"))]);
    }
    let is_empty = (!is_reset).then(|| Fact::HasNoKeys(vec![ALL_SLOTS]).on(name));
    change.on(name, [join(name, master, is_empty)]);
    // Until its copy ends, it has no keys, and would still win an election.
    let is_barred = node.answers.settings.stated(NO_FAILOVER) == Some("no");
    change.on(name, follow(master, is_barred));
    change
}

/// The master may have as many keys, but in other slots. We count one range, because the claims can be thousands.
fn are_keys_on(master: &str, node: &LoneNode) -> Fact {
    let claims = &node.line.slots;
    let ends = claims.iter().next().zip(claims.iter().last());
    Fact::HasNoMoreKeys {
        slots: vec![ends.map_or(ALL_SLOTS, |(first, last)| SlotRange { first, last })],
        than: master.to_owned(),
    }
}

/// [`Act::Join`], with further conditions.
fn join(node: &str, member: &str, conditions: impl IntoIterator<Item = Check>) -> Act {
    let member = member.to_owned();
    let mut step = Act::Join { member }.steps(node).swap_remove(0);
    step.before.extend(conditions);
    Act::Repair(step)
}

fn follow(master: &str, is_barred: bool) -> [Act; 3] {
    let to = || master.to_owned();
    [
        Act::Wait(Fact::Knows(to())),
        Act::BeginMove {
            from: None,
            to: to(),
            is_barred,
        },
        Act::EndMove {
            to: to(),
            is_barred,
        },
    ]
}

/// Gives a lone node those of these slots that it does not claim yet.
fn complete(layout: &Layout, Newcomer { name, node }: Newcomer<'_>, slots: &SlotSet) -> Change {
    let mut change = Change::default();
    change.on(name, [Act::Wait(Fact::HasKeys(slots.ranges()))]);
    let mut missing = slots.clone();
    missing.remove_all(&node.line.slots);
    if !missing.is_empty() {
        change.on(name, [Act::Wait(Fact::IsAlone)]);
        let assignment = assign(layout, name, &missing.ranges(), Keys::AsListed, &[]);
        change.tasks.extend(assignment.tasks);
    }
    change
}

/// Makes a lone node the master of a lost shard. `epoch` must be above all others, so that no slot is ever without an
/// owner, and the old master gives way if it returns. `None` if the node cannot take that epoch.
pub(crate) fn adopt(
    layout: &Layout,
    heir: Newcomer<'_>,
    lost: usize,
    epoch: u64,
) -> Option<Change> {
    let (name, old) = (heir.name, layout.name(lost));
    let slots = &layout.nodes()[lost].slots;
    let slot = slots.first()?.first;
    let sees = |owner: &str| Fact::SeesOwner {
        slot,
        owner: owner.to_owned(),
    };
    let mut members = layout.running().into_iter();
    let witness = layout.name(members.find(|node| !layout.nodes()[*node].is_spare)?);
    let replicas = layout.names(&layout.running_replicas_of(lost));

    let mut change = Change::new(sentence!(
        "Give the slots of {} to {}, with its keys",
        Sentence::node(old),
        Sentence::node(name)
    ));
    change.on(witness, [Act::Wait(sees(old))]);
    let is_copied = Act::Wait(Fact::KeysAreOn(name.to_owned()));
    change.on_each(replicas.iter().copied(), [is_copied]);
    let completion = complete(layout, heir, &slots.iter().collect());
    change.tasks.extend(completion.tasks);
    match heir.node.line.config_epoch {
        0 => change.on(
            name,
            [Act::run(&format!("CLUSTER SET-CONFIG-EPOCH {epoch}"))],
        ),
        own if own < epoch => return None,
        _ => {}
    }
    // The script may be resumed much later.
    let counts = replicas
        .iter()
        .map(|replica| Fact::KeysAreOn(name.to_owned()).on(replica));
    change.on(
        name,
        [join(name, witness, counts.chain([sees(old).on(witness)]))],
    );
    change.on(witness, [Act::Wait(sees(name))]);
    change.on_each(replicas, follow(name, false));
    Some(change)
}

/// One shard of a cluster in which all nodes are alone.
pub(crate) struct NewShard<'a> {
    pub(crate) master: Newcomer<'a>,
    pub(crate) slots: SlotSet,
    pub(crate) replicas: Vec<Newcomer<'a>>,
}

/// The masters have no slot in common, so their epochs do not matter. They serve before any other node drops its keys.
pub(crate) fn rebuild(layout: &Layout, shards: &[NewShard<'_>]) -> Option<Change> {
    let masters: Vec<&str> = shards.iter().map(|shard| shard.master.name).collect();
    let mut change = Change::new(sentence!(
        "Join the nodes, with the keys of {}",
        Sentence::nodes(&masters)
    ));
    for shard in shards {
        let holders = shard
            .replicas
            .iter()
            .filter(|replica| replica.node.has_keys());
        let is_copied = Act::Wait(Fact::KeysAreOn(shard.master.name.to_owned()));
        change.on_each(holders.map(|replica| replica.name), [is_copied]);
    }
    for shard in shards {
        let completion = complete(layout, shard.master, &shard.slots);
        change.tasks.extend(completion.tasks);
    }
    let (first, others) = masters.split_first()?;
    for master in others {
        change.on(master, [join(master, first, [])]);
    }
    change.on_each(masters.iter().copied(), [Act::until_serving()]);
    for shard in shards {
        for replica in &shard.replicas {
            change
                .tasks
                .extend(attach(*replica, shard.master.name).tasks);
        }
    }
    Some(change)
}
