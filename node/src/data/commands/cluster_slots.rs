//! `CLUSTER` subcommands that change the owner of slots: ADDSLOTS, DELSLOTS, FLUSHSLOTS, SETSLOT.

use redrill_cluster::{Bug, MYSELF, PeerIndex, Quirk, Slot, SlotSet, WallMillis};

use super::call::Call;
use super::client::timeout;
use super::cluster::{find_node, valid_slot};
use super::error::{CommandError, Outcome, text};
use super::spec::Spec;
use crate::contract::input::CommandLine;
use crate::contract::reply::Reply;
use crate::data::Data;
use crate::data::clients::{self, ClientFlags, Wait};
use crate::data::replication;
use crate::formats::resp::string_to_i64;
use crate::node::Node;

/// Whether this node adds slots or removes them.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Change {
    Take,
    GiveUp,
}

pub(super) fn add_slots(call: &mut Call<'_>) -> Outcome {
    change_slots(call, Change::Take)
}

pub(super) fn delete_slots(call: &mut Call<'_>) -> Outcome {
    change_slots(call, Change::GiveUp)
}

pub(super) fn add_ranges(call: &mut Call<'_>) -> Outcome {
    change_ranges(call, Change::Take)
}

pub(super) fn delete_ranges(call: &mut Call<'_>) -> Outcome {
    change_ranges(call, Change::GiveUp)
}

fn change_slots(call: &mut Call<'_>, change: Change) -> Outcome {
    let indexes = 2..call.words.len();
    let slots: Vec<Slot> = indexes
        .map(|index| slot_at(call, index))
        .collect::<Result<_, _>>()?;
    let mut chosen = SlotSet::new();
    for slot in slots {
        choose(call.node, &mut chosen, slot, change)?;
    }
    apply(call.node, &chosen, change);
    Ok(Reply::OK)
}

fn change_ranges(call: &mut Call<'_>, change: Change) -> Outcome {
    if !call.words.len().is_multiple_of(2) {
        return Err(CommandError::arity(call.spec.name));
    }
    let mut chosen = SlotSet::new();
    for index in (2..call.words.len()).step_by(2) {
        let (first, last) = (slot_at(call, index)?, slot_at(call, index + 1)?);
        if first > last {
            return Err(CommandError::err(format_args!(
                "start slot number {first} is greater than end slot number {last}"
            )));
        }
        for slot in first..=last {
            choose(call.node, &mut chosen, slot, change)?;
        }
    }
    apply(call.node, &chosen, change);
    Ok(Reply::OK)
}

/// `checkSlotAssignmentsOrReply`.
fn choose(
    node: &Node,
    chosen: &mut SlotSet,
    slot: Slot,
    change: Change,
) -> Result<(), CommandError> {
    let owned = node.cluster.owner(slot).is_some();
    let problem = match change {
        Change::GiveUp if !owned => "is already unassigned",
        Change::Take if owned => "is already busy",
        Change::Take | Change::GiveUp if !chosen.insert(slot) => "specified multiple times",
        Change::Take | Change::GiveUp => return Ok(()),
    };
    Err(CommandError::err(format_args!("Slot {slot} {problem}")))
}

fn apply(node: &mut Node, chosen: &SlotSet, change: Change) {
    let chosen: Vec<Slot> = chosen.iter().collect();
    match change {
        Change::Take => node.cluster.add_slots(&mut node.data, &chosen),
        Change::GiveUp => node.cluster.remove_slots(&mut node.data, &chosen),
    }
}

pub(super) fn flush_slots(call: &mut Call<'_>) -> Outcome {
    if !call.node.data.store.is_empty() {
        return Err(CommandError::fixed(
            "ERR DB must be empty to perform CLUSTER FLUSHSLOTS.",
        ));
    }
    call.node.cluster.flush_slots(&mut call.node.data);
    Ok(Reply::OK)
}

/// Default timeout for replicas to acknowledge a `SETSLOT`, ms (`CLUSTER_OPERATION_TIMEOUT`).
const OPERATION_TIMEOUT_MS: i64 = 2000;

/// The action of a `SETSLOT`, with its arguments.
#[derive(Clone, Copy)]
enum Order {
    Migrating(PeerIndex),
    Importing(PeerIndex),
    Stable,
    Assign(PeerIndex),
}

/// Whether a command is replicated even though it changes no key: `SETSLOT`, in versions whose
/// replicas run it too.
pub(super) fn feeds(data: &Data, spec: &Spec) -> bool {
    data.has_quirk(Quirk::ReplicatesSetSlot) && spec.name == "cluster|setslot"
}

pub(super) fn set_slot(call: &mut Call<'_>) -> Result<Option<Reply>, CommandError> {
    let is_replica = call.node.cluster.myself().is_replica();
    let obeys = call.client().is_none() && feeds(&call.node.data, call.spec);
    if is_replica && !obeys {
        return Err(CommandError::fixed(
            "ERR Please use SETSLOT only with masters.",
        ));
    }
    let slot = slot_at(call, 2)?;
    let order = order(call, slot)?;
    if feeds(&call.node.data, call.spec) {
        let deadline = deadline(call, order)?;
        if !is_replica && runs_on_replicas_first(call, deadline) {
            return Ok(None);
        }
        if !call.node.data.has_bug(Bug::MissesSetSlot) {
            // For replicas that were not online, or whose snapshot was taken while this master waited.
            replication::feed_replicas(&mut call.node.data, CommandLine::from(call.words));
        }
    }
    let node = &mut *call.node;
    match order {
        Order::Migrating(target) => node.cluster.set_migrating(&mut node.data, slot, target),
        Order::Importing(source) => node.cluster.set_importing(&mut node.data, slot, source),
        Order::Stable => node.cluster.set_stable(&mut node.data, slot),
        Order::Assign(owner) => node.cluster.assign_slot(&mut node.data, slot, owner),
    }
    Ok(Some(Reply::OK))
}

/// Parses the action, and checks that it is allowed (`clusterParseSetSlotCommand`).
fn order(call: &Call<'_>, slot: Slot) -> Result<Order, CommandError> {
    let takes_options = feeds(&call.node.data, call.spec);
    let takes = |len: usize| {
        let given = call.words.len();
        given == len || (takes_options && given > len)
    };
    if call.says(3, "migrating") && takes(5) {
        migrating(call, slot)
    } else if call.says(3, "importing") && takes(5) {
        importing(call, slot)
    } else if call.says(3, "stable") && takes(4) {
        Ok(Order::Stable)
    } else if call.says(3, "node") && takes(5) {
        assign(call, slot)
    } else {
        Err(CommandError::fixed(
            "ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP",
        ))
    }
}

/// When the wait for the replicas ends; `None`: never.
fn deadline(call: &Call<'_>, order: Order) -> Result<Option<WallMillis>, CommandError> {
    let options = match order {
        Order::Stable => 4,
        Order::Migrating(_) | Order::Importing(_) | Order::Assign(_) => 5,
    };
    let mut deadline = Some(call.node.data.wall().plus_ms(OPERATION_TIMEOUT_MS));
    for index in (options..call.words.len()).filter(|&index| call.says(index, "timeout")) {
        if index + 1 == call.words.len() {
            return Err(CommandError::fixed("ERR Missing timeout value"));
        }
        deadline = timeout(call, index + 1)?;
    }
    Ok(deadline)
}

/// Sends the command to the replicas before this node runs it, so that the change survives if this
/// master fails. Returns whether the client now waits for their acknowledgements. A transaction
/// cannot wait: it sends its `SETSLOT` to the replicas, and runs it at once.
fn runs_on_replicas_first(call: &mut Call<'_>, deadline: Option<WallMillis>) -> bool {
    let Some(client) = call.client() else {
        return false;
    };
    let sender = call.node.data.clients.get(client);
    let is_replicated = sender.is_some_and(|sender| sender.flags.contains(ClientFlags::REPLICATED));
    let takers = replication::set_slot_takers(&call.node.data);
    if is_replicated || takers == 0 || call.node.cluster.myself().replicas.is_empty() {
        return false;
    }
    let words = CommandLine::from(call.words);
    let wait = Wait {
        offset: call.node.data.replication.own_offset() + 1,
        replicas: takers as i64,
        deadline,
    };
    replication::feed_replicas(&mut call.node.data, CommandLine::clone(&words));
    let may_wait = call.client_that_may_wait().is_some();
    if may_wait {
        clients::wait_before_running(&mut call.node.data, client, wait, words);
    }
    may_wait
}

fn migrating(call: &Call<'_>, slot: Slot) -> Result<Order, CommandError> {
    let is_master = call.node.cluster.myself().is_master();
    if is_master && call.node.cluster.owner(slot) != Some(MYSELF) {
        return Err(CommandError::err(format_args!(
            "I'm not the owner of hash slot {slot}"
        )));
    }
    other_master(call, "I don't know about node").map(Order::Migrating)
}

fn importing(call: &Call<'_>, slot: Slot) -> Result<Order, CommandError> {
    if call.node.cluster.owner(slot) == Some(MYSELF) {
        return Err(CommandError::err(format_args!(
            "I'm already the owner of hash slot {slot}"
        )));
    }
    other_master(call, "I don't know about node").map(Order::Importing)
}

fn assign(call: &Call<'_>, slot: Slot) -> Result<Order, CommandError> {
    let owner = other_master(call, "Unknown node")?;
    let is_mine = call.node.cluster.owner(slot) == Some(MYSELF);
    if is_mine && owner != MYSELF && call.node.data.store.count_in_slot(slot) != 0 {
        return Err(CommandError::err(format_args!(
            "Can't assign hashslot {slot} to a different node while I still hold keys for this \
             hash slot."
        )));
    }
    let is_by_operator = call.client().is_some();
    if owner == MYSELF
        && is_by_operator
        && !call.node.cluster.is_in_office()
        && !call.node.data.has_bug(Bug::ReturningImporter)
    {
        return Err(CommandError::fixed(
            "TRYAGAIN Another node may have replaced this master",
        ));
    }
    Ok(Order::Assign(owner))
}

/// The master whose id is the fifth word.
fn other_master(call: &Call<'_>, unknown: &str) -> Result<PeerIndex, CommandError> {
    let named = find_node(call, 4)
        .ok_or_else(|| CommandError::err(format_args!("{unknown} {}", text(call.word(4)))))?;
    if call.node.cluster.nodes()[named].is_replica() {
        return Err(CommandError::fixed("ERR Target node is not a master"));
    }
    Ok(named)
}

/// Parses a slot number (`getSlotOrReply`).
pub(super) fn slot_at(call: &Call<'_>, index: usize) -> Result<Slot, CommandError> {
    string_to_i64(call.word(index))
        .and_then(valid_slot)
        .ok_or(CommandError::fixed("ERR Invalid or out of range slot"))
}
