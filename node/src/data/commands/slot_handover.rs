//! The commands of atomic slot migration: `CLUSTER MIGRATESLOTS` and its relatives for operators, and
//! `CLUSTER SYNCSLOTS`, by which the two masters talk to each other.

use redrill_cluster::{JobState, MYSELF, NodeId, PeerIndex, Quirk, SlotRange};

use super::call::Call;
use super::cluster::find_node;
use super::cluster_slots::slot_at;
use super::error::{CommandError, Outcome, text};
use super::slot_import;
use crate::contract::reply::Reply;
use crate::data::clients::ClientFlags;
use crate::data::slot_migration::{self, Job, slots_of};
use crate::formats::resp::string_to_i64;
use crate::word::Word;

pub(super) type Ranges = Box<[SlotRange]>;

/// `CLUSTER MIGRATESLOTS SLOTSRANGE <first> <last> ... NODE <id> [SLOTSRANGE ...]`
pub(super) fn migrate(call: &mut Call<'_>) -> Outcome {
    check_is_valkey(call)?;
    check_can_take_part(call)?;
    let mut orders: Vec<(PeerIndex, Ranges)> = Vec::new();
    let mut index = 2;
    while index < call.words.len() {
        if !call.says(index, "slotsrange") {
            return Err(CommandError::SYNTAX);
        }
        let (ranges, owner, next) = ranges_at(call, index + 1)?;
        if owner != MYSELF {
            return Err(CommandError::fixed(
                "ERR Slots are not served by this node.",
            ));
        }
        let slots = slots_of(&ranges);
        let migrations = &call.node.data.slot_migrations;
        let moving = |slot: &u16| migrations.moves(true, &[*slot].into_iter().collect());
        if let Some(slot) = slots.iter().find(moving) {
            return Err(CommandError::err(format_args!(
                "I am already migrating slot {slot}."
            )));
        }
        let is_ordered = |slot| {
            orders
                .iter()
                .any(|(_, other)| slots_of(other).contains(slot))
        };
        if slots.iter().any(is_ordered) {
            return Err(CommandError::fixed("ERR Slot ranges in migrations overlap"));
        }
        orders.push((target_at(call, next)?, ranges));
        index = next + 2;
    }
    for (target, ranges) in orders {
        slot_migration::start(call.node, target, ranges, None);
    }
    Ok(Reply::OK)
}

/// The master that `NODE <id>` names.
fn target_at(call: &Call<'_>, index: usize) -> Result<PeerIndex, CommandError> {
    let Some(id) = call
        .words
        .get(index + 1)
        .filter(|_| call.says(index, "node"))
    else {
        return Err(CommandError::SYNTAX);
    };
    if id.len() != 40 {
        let message = format!("Invalid node name: {}", text(id));
        return Err(CommandError::err(message));
    }
    match find_node(call, index + 1) {
        None => Err(CommandError::err(format_args!(
            "Unknown node name: {}",
            text(id)
        ))),
        Some(MYSELF) => Err(CommandError::fixed("ERR Target node can not be this node.")),
        Some(target) => Ok(target),
    }
}

/// `CLUSTER CANCELSLOTMIGRATIONS`
pub(super) fn cancel(call: &mut Call<'_>) -> Outcome {
    check_is_valkey(call)?;
    if slot_migration::cancel(call.node) {
        Ok(Reply::OK)
    } else {
        Err(CommandError::fixed("ERR No migrations ongoing"))
    }
}

/// `CLUSTER GETSLOTMIGRATIONS`
pub(super) fn list(call: &mut Call<'_>) -> Outcome {
    check_is_valkey(call)?;
    let myself = call.node.cluster.myself().id;
    let jobs = call.node.data.slot_migrations.jobs();
    Ok(Reply::Array(
        jobs.map(|job| described(job, myself)).collect(),
    ))
}

/// The slots of a job, as text: `0-99 200-299`.
pub(super) fn ranges_text(job: &Job) -> String {
    let ranges = job.ranges.iter();
    let ranges: Vec<String> = ranges
        .map(|range| format!("{}-{}", range.first, range.last))
        .collect();
    ranges.join(" ")
}

fn described(job: &Job, myself: NodeId) -> Reply {
    let operation = if job.exports { "EXPORT" } else { "IMPORT" };
    let mut fields = vec![
        ("name", Reply::Bulk(job.name.clone())),
        ("operation", Reply::bulk(operation)),
        ("slot_ranges", Reply::bulk(ranges_text(job))),
    ];
    if let Some(other) = job.other {
        let (target, source) = match job.exports {
            true => (other, myself),
            false => (myself, other),
        };
        fields.push(("target_node", Reply::bulk(target.to_string())));
        fields.push(("source_node", Reply::bulk(source.to_string())));
    }
    let message = job.message.as_deref().unwrap_or_default();
    fields.extend([
        ("create_time", Reply::Integer(job.created_s)),
        ("last_update_time", Reply::Integer(job.updated_s)),
        ("last_ack_time", Reply::Integer(job.acknowledged_s)),
        ("state", Reply::bulk(job.state.name())),
        ("message", Reply::bulk(message.to_owned())),
        ("cow_size", Reply::Integer(0)),
    ]);
    Reply::fields(fields)
}

/// `CLUSTER SYNCSLOTS`. Except for the first command and the last one, only the source of a migration may send
/// it, and it gets no replies.
pub(super) fn sync(call: &mut Call<'_>) -> Result<Option<Reply>, CommandError> {
    check_engine(call)?;
    if call.says(2, "sync") {
        return slot_import::serve(call).map(Some);
    }
    if call.says(2, "establish") {
        return establish(call).map(Some);
    }
    if call.says(2, "finish") {
        return finish(call).map(Some);
    }
    let Some(client) = call.client() else {
        return Ok(None);
    };
    if slot_migration::obey(call.node, client, call.words) {
        return Ok(None);
    }
    Err(CommandError::err(format_args!(
        "CLUSTER SYNCSLOTS {} should only be used by slot migration clients",
        text(call.word(2)).to_uppercase()
    )))
}

/// `CLUSTER SYNCSLOTS ESTABLISH SOURCE <id> NAME <name> SLOTSRANGE <first> <last> ...`, from the source or from
/// the master of this replica.
fn establish(call: &mut Call<'_>) -> Outcome {
    let client = call.client();
    if client.is_some() {
        check_can_take_part(call)?;
    }
    let (mut source, mut name, mut slots) = (None, None, None);
    let mut index = 3;
    while index < call.words.len() {
        let value = call.words.get(index + 1).filter(|value| value.len() == 40);
        if call.says(index, "source") && source.is_none() {
            value.ok_or(CommandError::SYNTAX)?;
            source = Some(index + 1);
            index += 2;
        } else if call.says(index, "name") && name.is_none() {
            name = Some(value.ok_or(CommandError::SYNTAX)?);
            index += 2;
        } else if call.says(index, "slotsrange") && slots.is_none() {
            let (ranges, owner, next) = ranges_at(call, index + 1)?;
            slots = Some((ranges, owner));
            index = next;
        } else {
            return Err(CommandError::SYNTAX);
        }
    }
    let (Some(name), Some((ranges, owner))) = (name, slots) else {
        return Err(CommandError::SYNTAX);
    };
    let migrations = &call.node.data.slot_migrations;
    if migrations.moves(false, &slots_of(&ranges)) {
        return Err(CommandError::fixed(
            "ERR Slot is already being imported on the target by a different migration",
        ));
    }
    // A replica may have another view than its master had, so it does not look at the source.
    let source = match client {
        Some(_) => Some(known_source(
            call,
            source.ok_or(CommandError::SYNTAX)?,
            owner,
        )?),
        None => None,
    };
    slot_migration::accept(&mut call.node.data, client, source, name.clone(), ranges);
    if let Some(client) = client
        && let Some(source) = call.node.data.clients.get_mut(client)
    {
        source.flags.insert(ClientFlags::SLOT_SOURCE);
    }
    call.changed();
    Ok(Reply::OK)
}

/// The id of the source, whose word has this index.
fn known_source(call: &Call<'_>, index: usize, owner: PeerIndex) -> Result<NodeId, CommandError> {
    match find_node(call, index) {
        None => Err(CommandError::fixed(
            "ERR Target node does not know the source node",
        )),
        Some(MYSELF) => Err(CommandError::fixed("ERR Source node is target node itself")),
        Some(source) if source != owner => Err(CommandError::fixed(
            "ERR Target node does not agree about current slot ownership",
        )),
        Some(source) => Ok(call.node.cluster.nodes()[source].id),
    }
}

/// `CLUSTER SYNCSLOTS FINISH STATE success|failed NAME <name> [MESSAGE <text>]`, from the master of this
/// replica.
fn finish(call: &mut Call<'_>) -> Outcome {
    let (mut state, mut name, mut message) = (None, None, None);
    for index in (3..call.words.len()).step_by(2) {
        let value = call.words.get(index + 1).ok_or(CommandError::SYNTAX)?;
        let field = match &*call.word(index).to_ascii_lowercase() {
            b"state" => &mut state,
            b"name" => &mut name,
            b"message" => &mut message,
            _ => return Err(CommandError::SYNTAX),
        };
        if field.replace(value).is_some() {
            return Err(CommandError::SYNTAX);
        }
    }
    let (Some(state), Some(name)) = (state, name) else {
        return Err(CommandError::SYNTAX);
    };
    let state = match &*state.to_ascii_lowercase() {
        b"success" => JobState::Succeeded,
        b"failed" => JobState::Failed,
        _ => return Err(CommandError::SYNTAX),
    };
    let message = message.map(|message: &Word| text(message));
    if !slot_migration::finish_on_replica(call.node, name, state, message.as_deref()) {
        return Err(CommandError::fixed("ERR No such slot migration job"));
    }
    call.changed();
    Ok(Reply::OK)
}

/// Parses pairs of slots up to the next word that is not a number. Returns the ranges, their owner, and the
/// index of that word (`parseSlotRangesOrReply`).
pub(super) fn ranges_at(
    call: &Call<'_>,
    start: usize,
) -> Result<(Ranges, PeerIndex, usize), CommandError> {
    let mut ranges: Vec<SlotRange> = Vec::new();
    let mut owner = None;
    let mut index = start;
    while index < call.words.len() && string_to_i64(call.word(index)).is_some() {
        let range = range_at(call, index)?;
        for slot in range.first..=range.last {
            match (call.node.cluster.owner(slot), owner) {
                (None, _) => {
                    let message = format_args!("Slot {slot} has no node served.");
                    return Err(CommandError::err(message));
                }
                (Some(present), Some(first)) if present != first => {
                    return Err(CommandError::fixed(
                        "ERR Requested slots span multiple shards",
                    ));
                }
                (present, _) => owner = present,
            }
        }
        let overlaps = |other: &&SlotRange| other.last >= range.first && other.first <= range.last;
        if let Some(other) = ranges.iter().find(overlaps) {
            return Err(CommandError::err(format_args!(
                "Slot range {}-{} overlaps with previous range {}-{}.",
                range.first, range.last, other.first, other.last
            )));
        }
        ranges.push(range);
        index += 2;
    }
    match owner {
        Some(owner) => Ok((ranges.into(), owner, index)),
        None => Err(CommandError::fixed("ERR No slot ranges specified")),
    }
}

fn range_at(call: &Call<'_>, index: usize) -> Result<SlotRange, CommandError> {
    let first = slot_at(call, index)?;
    if index + 1 == call.words.len() {
        return Err(CommandError::fixed("ERR No end slot for final slot range"));
    }
    let last = slot_at(call, index + 1)?;
    if first > last {
        return Err(CommandError::err(format_args!(
            "Start slot number {first} is greater than end slot number {last}."
        )));
    }
    Ok(SlotRange { first, last })
}

/// `MIGRATESLOTS` and its relatives are commands of Valkey.
fn check_is_valkey(call: &Call<'_>) -> Result<(), CommandError> {
    match call.node.data.has_quirk(Quirk::MigratesSlotsAtOnce) {
        true => Ok(()),
        false => Err(call.subcommand_syntax()),
    }
}

/// Older engines do not have atomic slot migration.
fn check_engine(call: &Call<'_>) -> Result<(), CommandError> {
    match slot_migration::is_known(&call.node.data) {
        true => Ok(()),
        false => Err(call.subcommand_syntax()),
    }
}

fn check_can_take_part(call: &Call<'_>) -> Result<(), CommandError> {
    match slot_migration::obstacle(call.node) {
        Some(obstacle) => Err(CommandError::err(obstacle)),
        None => Ok(()),
    }
}
