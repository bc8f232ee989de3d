//! Commands to observe a node: `SLOWLOG`, `LATENCY`, `MONITOR`.

use super::call::Call;
use super::connection::change_flags;
use super::error::{CommandError, Outcome};
use super::shapes::ANYTIME;
use super::spec::{Flags, Group, Spec, command, container};
use crate::contract::reply::Reply;
use crate::data::clients::{ClientFlags, SlowCommand};

const OPERATOR: Flags = ANYTIME.union(Flags::ADMIN);
const MONITOR: Flags = OPERATOR.union(Flags::NOSCRIPT);
const EVERYWHERE: &[&str] = &[
    "nondeterministic_output",
    "request_policy:all_nodes",
    "response_policy:special",
];

/// Default number of entries that `SLOWLOG GET` returns.
const SHOWN: usize = 10;

pub(super) const COMMANDS: &[Spec] = &Group::SERVER.of([
    command("monitor", 1, MONITOR, monitor).about("1.0.0", "Shows every command in real time."),
    container("slowlog", SLOWLOG).about("2.2.12", "Holds the commands about slow commands."),
    container("latency", LATENCY).about("2.8.13", "Holds the commands about delays."),
]);

const SLOWLOG: &[Spec] = &Group::SERVER.of([
    command("slowlog|get", -2, OPERATOR, slowlog_get)
        .about("2.2.12", "Shows slow commands.")
        .tips(&["request_policy:all_nodes", "nondeterministic_output"]),
    command("slowlog|help", 2, ANYTIME, slowlog_help).about("6.2.0", "Lists the subcommands."),
    command("slowlog|len", 2, OPERATOR, slowlog_len)
        .about("2.2.12", "Counts slow commands.")
        .tips(&[
            "request_policy:all_nodes",
            "response_policy:agg_sum",
            "nondeterministic_output",
        ]),
    command("slowlog|reset", 2, OPERATOR, slowlog_reset)
        .about("2.2.12", "Forgets slow commands.")
        .tips(&["request_policy:all_nodes", "response_policy:all_succeeded"]),
]);

const LATENCY: &[Spec] = &Group::SERVER.of([
    command("latency|doctor", 2, MONITOR, latency_doctor)
        .about("2.8.13", "Explains delays.")
        .tips(EVERYWHERE),
    command("latency|help", 2, ANYTIME, latency_help).about("2.8.13", "Lists the subcommands."),
    command("latency|histogram", -2, MONITOR, nothing_mapped)
        .about("7.0.0", "Shows how long commands took.")
        .tips(EVERYWHERE),
    command("latency|history", 3, MONITOR, nothing)
        .about("2.8.13", "Shows the delays of an event.")
        .tips(EVERYWHERE),
    command("latency|latest", 2, MONITOR, nothing)
        .about("2.8.13", "Shows the latest delays.")
        .tips(EVERYWHERE),
    command("latency|reset", -2, MONITOR, |_| Ok(Reply::Integer(0)))
        .about("2.8.13", "Forgets delays.")
        .tips(&["request_policy:all_nodes", "response_policy:all_succeeded"]),
]);

fn monitor(call: &mut Call<'_>) -> Outcome {
    if call.node.data.clients.is_collecting() {
        return Err(CommandError::fixed(
            "ERR MONITOR isn't allowed for DENY BLOCKING client",
        ));
    }
    let client = call.client();
    let client = client.and_then(|client| call.node.data.clients.get(client));
    let is_new = client.is_some_and(|client| !client.flags.contains(ClientFlags::MONITOR));
    if is_new {
        call.node.data.clients.monitors += 1;
    }
    change_flags(call, |client| client.flags.insert(ClientFlags::MONITOR))
}

fn slowlog_help(call: &mut Call<'_>) -> Outcome {
    call.help(&[
        "GET [<count>]",
        "    Show the newest slow commands (default: 10, -1 for all): id, time, microseconds,",
        "    words, client and its name.",
        "LEN",
        "    Count them.",
        "RESET",
        "    Forget them.",
    ])
}

fn slowlog_get(call: &mut Call<'_>) -> Outcome {
    let count = match call.words {
        [_, _] => SHOWN,
        [_, _, _] => match call.integer(2)? {
            -1 => usize::MAX,
            count => usize::try_from(count).map_err(|_| {
                CommandError::fixed("ERR count should be greater than or equal to -1")
            })?,
        },
        _ => return Err(call.subcommand_syntax()),
    };
    let entries = call.node.data.clients.slow.entries.iter().take(count);
    Ok(Reply::Array(entries.map(entry).collect()))
}

fn entry(slow: &SlowCommand) -> Reply {
    let words = slow.words.iter().cloned().map(Reply::Bulk);
    Reply::Array(vec![
        Reply::Integer(slow.id),
        Reply::Integer(slow.at_s),
        Reply::Integer(slow.took_us as i64),
        Reply::Array(words.collect()),
        Reply::bulk(slow.peer.clone()),
        Reply::Bulk(slow.name.clone()),
    ])
}

fn slowlog_len(call: &mut Call<'_>) -> Outcome {
    Ok(Reply::Integer(
        call.node.data.clients.slow.entries.len() as i64
    ))
}

fn slowlog_reset(call: &mut Call<'_>) -> Outcome {
    call.node.data.clients.slow.entries.clear();
    Ok(Reply::OK)
}

fn latency_help(call: &mut Call<'_>) -> Outcome {
    call.help(&[
        "DOCTOR",
        "    Explain delays.",
        "HISTOGRAM [<command> ...]",
        "    Show how long commands took.",
        "HISTORY <event>",
        "    Show the delays of an event.",
        "LATEST",
        "    Show the latest delays.",
        "RESET [<event> ...]",
        "    Forget delays.",
    ])
}

/// Latency is not monitored, as in a Redis whose `latency-monitor-threshold` is 0.
fn nothing(_: &mut Call<'_>) -> Outcome {
    Ok(Reply::Array(Vec::new()))
}

fn nothing_mapped(_: &mut Call<'_>) -> Outcome {
    Ok(Reply::Map(Vec::new()))
}

fn latency_doctor(_: &mut Call<'_>) -> Outcome {
    Ok(Reply::Verbatim(
        "Delays are not monitored here. SLOWLOG GET shows commands that took long.".to_owned(),
    ))
}
