//! `CLUSTER MIGRATION`: the commands of atomic slot migration in Redis 8.4, which the target of the slots obeys.

use redrill_cluster::{MYSELF, NodeId};

use super::call::Call;
use super::cluster::find_node;
use super::error::{CommandError, Outcome, text};
use super::slot_handover::{ranges_at, ranges_text};
use crate::contract::reply::Reply;
use crate::data::slot_migration::{self, Job, slots_of, tasks};

/// `CLUSTER MIGRATION IMPORT <first> <last> ... | CANCEL ID <name>|ALL | STATUS ID <name>|ALL`
pub(super) fn migration(call: &mut Call<'_>) -> Outcome {
    if !tasks::is_known(&call.node.data) {
        return Err(call.subcommand_syntax());
    }
    match &*call.word(2).to_ascii_lowercase() {
        b"import" => import(call),
        b"cancel" => {
            let name = selected(call)?;
            let count = tasks::cancel(call.node, name.as_deref());
            Ok(Reply::Integer(count as i64))
        }
        b"status" => {
            let name = selected(call)?;
            let myself = call.node.cluster.myself().id;
            let jobs = call.node.data.slot_migrations.jobs();
            let meant = jobs.filter(|job| name.as_ref().is_none_or(|name| *job.name == **name));
            Ok(Reply::Array(meant.map(|job| status(job, myself)).collect()))
        }
        _ => Err(UNKNOWN_ARGUMENT),
    }
}

const UNKNOWN_ARGUMENT: CommandError = CommandError::fixed("ERR unknown argument");

fn import(call: &mut Call<'_>) -> Outcome {
    if call.words.len().is_multiple_of(2) {
        return Err(CommandError::arity("cluster|migration"));
    }
    let (ranges, owner, next) = ranges_at(call, 3)?;
    if next != call.words.len() {
        return Err(CommandError::fixed("ERR Invalid or out of range slot"));
    }
    if let Some(obstacle) = tasks::obstacle(call.node, &slots_of(&ranges)) {
        return Err(CommandError::err(obstacle));
    }
    if owner == MYSELF {
        return Err(CommandError::fixed(
            "ERR this node is already the owner of the slot range",
        ));
    }
    let name = tasks::import(call.node, ranges);
    Ok(Reply::Bulk(name))
}

/// Which migrations an operator means: the one after `ID`, or all of them.
fn selected(call: &Call<'_>) -> Result<Option<Vec<u8>>, CommandError> {
    match (call.says(3, "id"), call.says(3, "all"), call.words.len()) {
        (true, _, 5) => Ok(Some(call.word(4).to_vec())),
        (_, true, 4) => Ok(None),
        (false, false, _) => Err(UNKNOWN_ARGUMENT),
        _ => Err(CommandError::arity("cluster|migration")),
    }
}

fn status(job: &Job, myself: NodeId) -> Reply {
    let other = job.other.map_or_else(String::new, |id| id.to_string());
    let (source, target) = match job.exports {
        true => (myself.to_string(), other),
        false => (other, myself.to_string()),
    };
    let operation = if job.exports { "migrate" } else { "import" };
    let ends_ms = if job.state.is_ended() {
        job.updated_s * 1000
    } else {
        -1
    };
    Reply::fields(vec![
        ("id", Reply::Bulk(job.name.clone())),
        ("slots", Reply::bulk(ranges_text(job))),
        ("source", Reply::bulk(source)),
        ("dest", Reply::bulk(target)),
        ("operation", Reply::bulk(operation)),
        ("state", Reply::bulk(job.state_in_redis())),
        (
            "last_error",
            Reply::bulk(job.message.as_deref().unwrap_or_default().to_owned()),
        ),
        ("retries", Reply::Integer(job.retries.into())),
        ("create_time", Reply::Integer(job.created_s * 1000)),
        ("start_time", Reply::Integer(job.created_s * 1000)),
        ("end_time", Reply::Integer(ends_ms)),
        ("write_pause_ms", Reply::Integer(0)),
    ])
}

/// `CLUSTER SYNCSLOTS SYNC <name> <target> <first> <last> ...`: another master asks this one for slots.
pub(super) fn serve(call: &mut Call<'_>) -> Outcome {
    let (ranges, owner, _) = ranges_at(call, 5)?;
    if owner != MYSELF {
        return Err(CommandError::fixed(
            "ERR This node is not the owner of the slots",
        ));
    }
    let Some(target) = find_node(call, 4).filter(|&target| target != MYSELF) else {
        let message = format!("Destination node {} is unknown", text(call.word(4)));
        return Err(CommandError::err(message));
    };
    if let Some(obstacle) = slot_migration::obstacle(call.node) {
        return Err(CommandError::err(obstacle));
    }
    let name = call.word(3).clone();
    tasks::serve(call.node, target, name, ranges);
    Ok(Reply::OK)
}
