//! `CLUSTER` (`clusterCommand`): checks the arguments, and calls the protocol to do the work.

use std::net::IpAddr;

use redrill_cluster::{
    Address, Bug, EpochChange, FailoverKind, MYSELF, NodeId, PeerIndex, Quirk, SLOT_COUNT, Slot,
    key_slot,
};

use super::call::Call;
use super::cluster_slots::{
    add_ranges, add_slots, delete_ranges, delete_slots, flush_slots, set_slot,
};
use super::cluster_text as text_of;
use super::error::{CommandError, Outcome, text};
use super::shapes::VARIES;
use super::slot_handover;
use super::slot_import;
use super::spec::{Flags, Group, Spec, command, container, quiet_command};
use crate::contract::reply::Reply;
use crate::data::replication;
use crate::formats::resp::string_to_i64;
use crate::word::Word;

const ANYONE: Flags = Flags::STALE;
const READER: Flags = Flags::STALE.union(Flags::ADMIN);
const OPERATOR: Flags = READER.union(Flags::NO_ASYNC_LOADING);

pub(super) const COMMANDS: &[Spec] = &[container("cluster", SUBCOMMANDS)
    .about("3.0.0", "Holds the commands about the cluster.")
    .group(Group::CLUSTER)];

const SUBCOMMANDS: &[Spec] = &Group::CLUSTER.of([
    command("cluster|addslots", -3, OPERATOR, add_slots)
        .about("3.0.0", "Takes slots that nobody has."),
    command("cluster|addslotsrange", -4, OPERATOR, add_ranges)
        .about("7.0.0", "Takes ranges of slots that nobody has."),
    command("cluster|bumpepoch", 2, OPERATOR, bump_epoch)
        .about("3.0.0", "Takes the greatest config epoch.")
        .tips(VARIES),
    command(
        "cluster|cancelslotmigrations",
        2,
        OPERATOR,
        slot_handover::cancel,
    )
    .about(
        "9.0.0",
        "Cancels the atomic slot migrations from this node.",
    ),
    command("cluster|count-failure-reports", 3, READER, count_reports)
        .about("3.0.0", "Counts who reports a node as failing.")
        .tips(VARIES),
    command("cluster|countkeysinslot", 3, ANYONE, count_keys)
        .about("3.0.0", "Counts the keys of a slot."),
    command("cluster|delslots", -3, OPERATOR, delete_slots).about("3.0.0", "Gives slots up."),
    command("cluster|delslotsrange", -4, OPERATOR, delete_ranges)
        .about("7.0.0", "Gives ranges of slots up."),
    command("cluster|failover", -2, OPERATOR, failover)
        .about("3.0.0", "Has this replica take its master's place."),
    command("cluster|flushslots", 2, OPERATOR, flush_slots).about("3.0.0", "Gives all slots up."),
    command("cluster|forget", 3, OPERATOR, forget).about("3.0.0", "Removes a node from the table."),
    command("cluster|getkeysinslot", 4, ANYONE, get_keys)
        .about("3.0.0", "Lists keys of a slot.")
        .tips(VARIES),
    command("cluster|getslotmigrations", 2, ANYONE, slot_handover::list)
        .about(
            "9.0.0",
            "Lists the atomic slot migrations from and to this node.",
        )
        .tips(VARIES),
    command("cluster|help", 2, Flags::STALE.union(Flags::LOADING), help)
        .about("5.0.0", "Lists the subcommands."),
    command("cluster|info", 2, ANYONE, info)
        .about("3.0.0", "Tells the state of the cluster.")
        .tips(VARIES),
    command("cluster|keyslot", 3, ANYONE, keyslot).about("3.0.0", "Tells the slot of a key."),
    command("cluster|links", 2, ANYONE, links)
        .about("7.0.0", "Lists the bus connections.")
        .tips(VARIES),
    command("cluster|meet", -4, OPERATOR, meet).about("3.0.0", "Joins another node."),
    command("cluster|migrateslots", -7, OPERATOR, slot_handover::migrate)
        .about("9.0.0", "Moves slots with their keys to another master."),
    command("cluster|myid", 2, ANYONE, my_id).about("3.0.0", "Tells the node's id."),
    command("cluster|migration", -4, OPERATOR, slot_import::migration).about(
        "8.4.0",
        "Imports slots with their keys from another master.",
    ),
    command("cluster|myshardid", 2, ANYONE, my_shard_id)
        .about("7.2.0", "Tells the id of the node's shard."),
    command("cluster|nodes", 2, ANYONE, nodes)
        .about("3.0.0", "Lists the nodes.")
        .tips(VARIES),
    command("cluster|replicas", 3, READER, replicas)
        .about("5.0.0", "Lists the replicas of a master.")
        .tips(VARIES),
    command("cluster|replicate", 3, OPERATOR, replicate)
        .about("3.0.0", "Makes the node a replica of a master."),
    command("cluster|reset", -2, READER.union(Flags::NOSCRIPT), reset)
        .about("3.0.0", "Makes the node forget the cluster."),
    command("cluster|saveconfig", 2, OPERATOR, save_config)
        .about("3.0.0", "Writes the state file."),
    command("cluster|set-config-epoch", 3, OPERATOR, set_config_epoch)
        .about("3.0.0", "Sets a new node's config epoch."),
    quiet_command("cluster|setslot", -4, OPERATOR, set_slot)
        .about("3.0.0", "Moves a slot, step by step."),
    command("cluster|shards", 2, ANYONE, shards)
        .about("7.0.0", "Lists the shards with their slots and nodes.")
        .tips(VARIES),
    command("cluster|slaves", 3, READER, replicas)
        .about("3.0.0", "Lists the replicas of a master.")
        .tips(VARIES),
    command("cluster|slots", 2, ANYONE, slot_map)
        .about("3.0.0", "Lists the slots with their nodes.")
        .tips(VARIES),
    quiet_command("cluster|syncslots", -3, OPERATOR, slot_handover::sync)
        .about("9.0.0", "Used between masters for atomic slot migration."),
]);

fn help(call: &mut Call<'_>) -> Outcome {
    call.help(&[
        "ADDSLOTS <slot> [<slot> ...]",
        "    Take slots that nobody has.",
        "ADDSLOTSRANGE <start slot> <end slot> [<start slot> <end slot> ...]",
        "    Take ranges of slots that nobody has, both ends included.",
        "BUMPEPOCH",
        "    Take the greatest config epoch, without a vote.",
        "CANCELSLOTMIGRATIONS",
        "    Cancel the migrations that MIGRATESLOTS started on this node.",
        "COUNT-FAILURE-REPORTS <node-id>",
        "    Count the masters that report <node-id> as failing.",
        "COUNTKEYSINSLOT <slot>",
        "    Count the keys of <slot> on this node.",
        "DELSLOTS <slot> [<slot> ...]",
        "    Give slots up, in this node's view.",
        "DELSLOTSRANGE <start slot> <end slot> [<start slot> <end slot> ...]",
        "    Give ranges of slots up, in this node's view.",
        "FAILOVER [FORCE|TAKEOVER]",
        "    Have this replica take its master's place.",
        "FLUSHSLOTS",
        "    Give all slots of this node up.",
        "FORGET <node-id>",
        "    Remove <node-id> from this node's table.",
        "GETKEYSINSLOT <slot> <count>",
        "    List at most <count> keys of <slot> on this node.",
        "GETSLOTMIGRATIONS",
        "    List the migrations that MIGRATESLOTS started, from and to this node.",
        "INFO",
        "    Tell the state of the cluster as this node sees it.",
        "KEYSLOT <key>",
        "    Tell the slot of <key>.",
        "LINKS",
        "    List the bus connections of this node.",
        "MEET <ip> <port> [<bus-port>]",
        "    Join the node at that address.",
        "MIGRATESLOTS SLOTSRANGE <first> <last> [<first> <last> ...] NODE <node-id> [SLOTSRANGE ...]",
        "    Move slots with their keys to another master, all at once (Valkey 9.0).",
        "MIGRATION IMPORT <first> <last> [<first> <last> ...]",
        "    Take slots with their keys from their master, all at once (Redis 8.4).",
        "MIGRATION (CANCEL|STATUS) (ID <id>|ALL)",
        "    Cancel such migrations, or list them.",
        "MYID",
        "    Tell this node's id.",
        "NODES",
        "    List the nodes, a line each:",
        "    <id> <ip:port> <flags> <master> <pings> <pongs> <epoch> <link> <slot> ...",
        "REPLICAS <node-id>",
        "    List the replicas of <node-id>.",
        "REPLICATE <node-id>",
        "    Make this node a replica of <node-id>.",
        "RESET [HARD|SOFT]",
        "    Make this node forget the cluster (default: soft).",
        "SAVECONFIG",
        "    Write the state file now.",
        "SET-CONFIG-EPOCH <epoch>",
        "    Set the config epoch of a node that knows no other.",
        "SETSLOT <slot> (IMPORTING <node-id>|MIGRATING <node-id>|STABLE|NODE <node-id>)",
        "    Move a slot, step by step.",
        "SHARDS",
        "    List the shards with their slots and nodes.",
        "SLOTS",
        "    List the slots with the addresses of those who serve them.",
    ])
}

// -- queries -----------------------------------------------------------------------------------

fn my_id(call: &mut Call<'_>) -> Outcome {
    Ok(Reply::bulk(call.node.cluster.myself().id.to_string()))
}

fn my_shard_id(call: &mut Call<'_>) -> Outcome {
    if !call.node.data.has_quirk(Quirk::ShardIds) {
        return Err(call.subcommand_syntax());
    }
    let shard_id = call.node.cluster.myself().shard_id;
    Ok(Reply::bulk(shard_id.to_string()))
}

fn nodes(call: &mut Call<'_>) -> Outcome {
    Ok(Reply::Verbatim(text_of::nodes(call.node)))
}

fn info(call: &mut Call<'_>) -> Outcome {
    Ok(Reply::Verbatim(text_of::info(call.node)))
}

fn slot_map(call: &mut Call<'_>) -> Outcome {
    Ok(text_of::slot_map(call.node))
}

fn shards(call: &mut Call<'_>) -> Outcome {
    Ok(text_of::shards(call.node))
}

fn links(call: &mut Call<'_>) -> Outcome {
    Ok(text_of::links(call.node))
}

fn replicas(call: &mut Call<'_>) -> Outcome {
    let master = known_node(call, 2)?;
    let node = &*call.node;
    if node.cluster.nodes()[master].is_replica() {
        return Err(CommandError::fixed(
            "ERR The specified node is not a master",
        ));
    }
    let replicas = &node.cluster.nodes()[master].replicas;
    let lines = replicas
        .iter()
        .map(|&replica| Reply::bulk(text_of::node(node, replica)));
    Ok(Reply::Array(lines.collect()))
}

fn count_reports(call: &mut Call<'_>) -> Outcome {
    let index = known_node(call, 2)?;
    let count = call.node.cluster.count_failure_reports(index);
    Ok(Reply::Integer(count as i64))
}

fn keyslot(call: &mut Call<'_>) -> Outcome {
    Ok(Reply::Integer(i64::from(key_slot(call.word(2)))))
}

fn count_keys(call: &mut Call<'_>) -> Outcome {
    let slot = valid_slot(call.integer(2)?).ok_or(CommandError::fixed("ERR Invalid slot"))?;
    Ok(Reply::Integer(
        call.node.data.store.count_in_slot(slot) as i64
    ))
}

fn get_keys(call: &mut Call<'_>) -> Outcome {
    let (slot, max) = (call.integer(2)?, call.integer(3)?);
    let (Some(slot), Ok(max)) = (valid_slot(slot), usize::try_from(max)) else {
        return Err(CommandError::fixed("ERR Invalid slot or number of keys"));
    };
    let keys = call.node.data.store.keys_in_slot(slot, max);
    Ok(Reply::Array(keys.into_iter().map(Reply::Bulk).collect()))
}

pub(super) fn valid_slot(number: i64) -> Option<Slot> {
    Slot::try_from(number)
        .ok()
        .filter(|&slot| usize::from(slot) < SLOT_COUNT)
}

pub(super) fn find_node(call: &Call<'_>, index: usize) -> Option<PeerIndex> {
    let id = NodeId::from_hex(call.word(index)).ok()?;
    call.node.cluster.nodes().find(id)
}

pub(super) fn known_node(call: &Call<'_>, index: usize) -> Result<PeerIndex, CommandError> {
    find_node(call, index)
        .ok_or_else(|| CommandError::err(format_args!("Unknown node {}", text(call.word(index)))))
}

// -- members -----------------------------------------------------------------------------------

fn meet(call: &mut Call<'_>) -> Outcome {
    if call.words.len() > 5 {
        return Err(call.subcommand_syntax());
    }
    let port = port_at(call, 3, "base")?;
    let bus_port = match call.words.len() {
        5 => port_at(call, 4, "bus")?,
        _ => port.saturating_add(Address::BUS_PORT_OFFSET.into()),
    };
    let host = text(call.word(2));
    let met = match (
        host.parse::<IpAddr>(),
        u16::try_from(port),
        u16::try_from(bus_port),
    ) {
        (Ok(ip), Ok(port), Ok(bus_port)) => call
            .node
            .cluster
            .meet(&mut call.node.data, ip, port, bus_port)
            .is_ok(),
        _ => false,
    };
    if !met {
        return Err(CommandError::err(format_args!(
            "Invalid node address specified: {host}:{}",
            text(call.word(3))
        )));
    }
    Ok(Reply::OK)
}

fn port_at(call: &Call<'_>, index: usize, what: &str) -> Result<i64, CommandError> {
    string_to_i64(call.word(index)).ok_or_else(|| {
        CommandError::err(format_args!(
            "Invalid TCP {what} port specified: {}",
            text(call.word(index))
        ))
    })
}

fn forget(call: &mut Call<'_>) -> Outcome {
    let index = known_node(call, 2)?;
    if index == MYSELF {
        return Err(CommandError::fixed(
            "ERR I tried hard but I can't forget myself...",
        ));
    }
    let myself = call.node.cluster.myself();
    if myself.is_replica() && myself.replica_of == Some(index) {
        return Err(CommandError::fixed("ERR Can't forget my master!"));
    }
    call.node.cluster.forget_node(&mut call.node.data, index);
    Ok(Reply::OK)
}

fn replicate(call: &mut Call<'_>) -> Outcome {
    let master = known_node(call, 2)?;
    if master == MYSELF {
        return Err(CommandError::fixed("ERR Can't replicate myself"));
    }
    if call.node.cluster.nodes()[master].is_replica() {
        return Err(CommandError::fixed(
            "ERR I can only replicate a master, not a replica.",
        ));
    }
    let myself = call.node.cluster.myself();
    if myself.is_master() && !(myself.slots.is_empty() && call.node.data.store.is_empty()) {
        return Err(CommandError::fixed(
            "ERR To set a master the node must be empty and without assigned slots.",
        ));
    }
    call.node.cluster.replicate(&mut call.node.data, master);
    Ok(Reply::OK)
}

fn failover(call: &mut Call<'_>) -> Outcome {
    let is_told_to_replica = call.client().is_none() && call.says(3, "replicaid");
    let kind = match call.words.len() {
        2 => FailoverKind::Manual,
        // A master that shuts down sends this to all its replicas.
        5 if is_told_to_replica => {
            let id = call.node.cluster.myself().id.to_string();
            if **call.word(4) != *id.as_bytes() {
                return Ok(Reply::OK);
            }
            FailoverKind::Force
        }
        3 if call.says(2, "force") => FailoverKind::Force,
        3 if call.says(2, "takeover") => FailoverKind::Takeover,
        3 => return Err(CommandError::SYNTAX),
        _ => return Err(call.subcommand_syntax()),
    };
    let cluster = call.node.cluster.nodes();
    let myself = cluster.myself();
    if myself.is_master() {
        return Err(CommandError::fixed(
            "ERR You should send CLUSTER FAILOVER to a replica",
        ));
    }
    let Some(master) = myself.replica_of else {
        return Err(CommandError::fixed(
            "ERR I'm a replica but my master is unknown to me",
        ));
    };
    let out_of_reach = cluster[master].is_failed() || !cluster[master].is_linked();
    if kind == FailoverKind::Manual && out_of_reach {
        return Err(CommandError::fixed(
            "ERR Master is down or failed, please use CLUSTER FAILOVER FORCE",
        ));
    }
    call.node
        .cluster
        .start_manual_failover(&mut call.node.data, kind);
    Ok(Reply::OK)
}

/// Whether this is a `CLUSTER RESET`. It closes the connection to the master, also if the command comes from there.
pub(crate) fn is_reset(command: &[Word]) -> bool {
    let [container, name, ..] = command else {
        return false;
    };
    container.eq_ignore_ascii_case(b"CLUSTER") && name.eq_ignore_ascii_case(b"RESET")
}

fn reset(call: &mut Call<'_>) -> Outcome {
    let hard = match call.words.len() {
        2 => false,
        3 if call.says(2, "hard") => true,
        3 if call.says(2, "soft") => false,
        3 => return Err(CommandError::SYNTAX),
        _ => return Err(call.subcommand_syntax()),
    };
    if call.node.cluster.myself().is_master() && !call.node.data.store.is_empty() {
        return Err(CommandError::fixed(
            "ERR CLUSTER RESET can't be called with master nodes containing keys",
        ));
    }
    let had_keys = !call.node.data.store.is_empty();
    call.node.cluster.reset(&mut call.node.data, hard);
    if had_keys && call.node.data.has_bug(Bug::ReplicatesReset) {
        replication::feed_replicas(&mut call.node.data, ["CLUSTER", "RESET"].map(Word::from));
    }
    Ok(Reply::OK)
}

fn save_config(call: &mut Call<'_>) -> Outcome {
    call.node.cluster.save_config(true);
    Ok(Reply::OK)
}

// -- epochs ------------------------------------------------------------------------------------

fn bump_epoch(call: &mut Call<'_>) -> Outcome {
    let word = match call
        .node
        .cluster
        .bump_epoch(&mut call.node.data, EpochChange::Bump)
    {
        Some(_) => "BUMPED",
        None => "STILL",
    };
    let epoch = call.node.cluster.myself().config_epoch;
    Ok(Reply::Simple(format!("{word} {epoch}").into()))
}

fn set_config_epoch(call: &mut Call<'_>) -> Outcome {
    let epoch = call.integer(2)?;
    let Ok(epoch) = u64::try_from(epoch) else {
        return Err(CommandError::err(format_args!(
            "Invalid config epoch specified: {epoch}"
        )));
    };
    if call.node.cluster.nodes().node_count() > 1 {
        return Err(CommandError::fixed(
            "ERR The user can assign a config epoch only when the node does not know any other \
             node.",
        ));
    }
    if call.node.cluster.myself().config_epoch != 0 {
        return Err(CommandError::fixed(
            "ERR Node config epoch is already non-zero",
        ));
    }
    call.node
        .cluster
        .set_config_epoch(&mut call.node.data, epoch);
    Ok(Reply::OK)
}
