//! `EVAL`, `EVALSHA`, `FCALL` and `SCRIPT` (`eval.c`).

mod rules;
mod run;
pub(super) mod slow;

use redrill_cluster::Engine;

use super::call::Call;
use super::error::{CommandError, Outcome};
use super::spec::{Flags, Group, KeySpec, Spec, command, container, counted_keys, quiet_command};
use crate::contract::reply::Reply;
use crate::lua::Kind;

pub(super) use self::rules::flags_of;

type Answer = Result<Option<Reply>, CommandError>;

const RUNS: Flags = Flags::NOSCRIPT
    .union(Flags::SKIP_MONITOR)
    .union(Flags::STALE);

const fn writing(name: &'static str, run: fn(&mut Call<'_>) -> Answer) -> Spec {
    const KEYS: &[KeySpec] = &[counted_keys(2, &["RW", "access", "update"])];
    quiet_command(name, -3, RUNS.union(Flags::MAY_REPLICATE), run).keys(KEYS)
}

const fn reading(name: &'static str, run: fn(&mut Call<'_>) -> Answer) -> Spec {
    const KEYS: &[KeySpec] = &[counted_keys(2, &["RO", "access"])];
    quiet_command(name, -3, RUNS.union(Flags::READONLY), run).keys(KEYS)
}

pub(super) const COMMANDS: &[Spec] = &Group::SCRIPTING.of([
    writing("eval", eval).about("2.6.0", "Runs a Lua script."),
    reading("eval_ro", eval).about("7.0.0", "Runs a Lua script that only reads."),
    writing("evalsha", eval_sha).about("2.6.0", "Runs a cached script."),
    reading("evalsha_ro", eval_sha).about("7.0.0", "Runs a cached script that only reads."),
    writing("fcall", fcall).about("7.0.0", "Calls a function."),
    reading("fcall_ro", fcall).about("7.0.0", "Calls a function that only reads."),
    container("script", SUBCOMMANDS).about("2.6.0", "Holds the commands about scripts."),
]);

pub(super) const WHILE_BUSY: Flags = Flags::NOSCRIPT.union(Flags::ALLOW_BUSY);
pub(super) const ON_ANY_SHARD: &[&str] =
    &["request_policy:all_shards", "response_policy:one_succeeded"];
const ON_ALL_NODES: &[&str] = &["request_policy:all_nodes", "response_policy:all_succeeded"];

const SUBCOMMANDS: &[Spec] = &Group::SCRIPTING.of([
    command("script|debug", 3, Flags::NOSCRIPT, debug).about("3.2.0", "Switches the debugger off."),
    command("script|exists", -3, Flags::NOSCRIPT, exists)
        .about("2.6.0", "Returns whether scripts are cached.")
        .tips(&[
            "request_policy:all_shards",
            "response_policy:agg_logical_and",
        ]),
    command("script|flush", -2, Flags::NOSCRIPT, flush)
        .tips(ON_ALL_NODES)
        .about("2.6.0", "Empties the cache of scripts."),
    command("script|help", 2, Flags::LOADING.union(Flags::STALE), help)
        .about("5.0.0", "Lists the subcommands."),
    command("script|kill", 2, WHILE_BUSY, kill)
        .tips(ON_ANY_SHARD)
        .about("2.6.0", "Ends the running script."),
    command("script|load", 3, Flags::NOSCRIPT.union(Flags::STALE), load)
        .tips(ON_ALL_NODES)
        .about("2.6.0", "Adds a script to the cache."),
]);

fn eval(call: &mut Call<'_>) -> Answer {
    let key_count = key_count(call, CommandError::NOT_AN_INTEGER)?;
    let data = &mut call.node.data;
    let script = data.scripts.load(data.config.engine, &call.words[1]);
    run::start(call, script.map_err(CommandError::err)?, key_count)
}

fn eval_sha(call: &mut Call<'_>) -> Answer {
    let unknown = CommandError::fixed(
        match call
            .node
            .data
            .config
            .engine
            .has_reached(&[Engine::Valkey80])
        {
            true => "NOSCRIPT No matching script.",
            false => "NOSCRIPT No matching script. Please use EVAL.",
        },
    );
    if call.word(1).len() != 40 {
        return Err(unknown);
    }
    let key_count = key_count(call, CommandError::NOT_AN_INTEGER)?;
    let script = call.node.data.scripts.cached(call.word(1)).cloned();
    run::start(call, script.ok_or(unknown)?, key_count)
}

fn fcall(call: &mut Call<'_>) -> Answer {
    let function = call.node.data.scripts.libraries.function(call.word(1));
    let function = function.ok_or(CommandError::fixed("ERR Function not found"))?;
    let key_count = key_count(call, CommandError::fixed("ERR Bad number of keys provided"))?;
    run::start(call, function, key_count)
}

fn key_count(call: &Call<'_>, not_a_number: CommandError) -> Result<usize, CommandError> {
    match usize::try_from(call.integer(2).or(Err(not_a_number))?) {
        Ok(count) if count <= call.words.len() - 3 => Ok(count),
        Ok(_) => Err(CommandError::err(
            "Number of keys can't be greater than number of args",
        )),
        Err(_) => Err(CommandError::err("Number of keys can't be negative")),
    }
}

fn load(call: &mut Call<'_>) -> Outcome {
    let data = &mut call.node.data;
    let script = data.scripts.load(data.config.engine, &call.words[2]);
    Ok(Reply::bulk(script.map_err(CommandError::err)?.name))
}

fn exists(call: &mut Call<'_>) -> Outcome {
    let scripts = &call.node.data.scripts;
    let found = call.words[2..]
        .iter()
        .map(|sha1| scripts.cached(sha1).is_some());
    Ok(Reply::Array(
        found
            .map(|is_cached| Reply::Integer(is_cached.into()))
            .collect(),
    ))
}

/// Whether `FLUSH` has no option, or a valid one.
pub(super) fn is_valid_flush(call: &Call<'_>) -> bool {
    call.words.len() == 2 + usize::from(call.says(2, "sync") || call.says(2, "async"))
}

fn flush(call: &mut Call<'_>) -> Outcome {
    if !is_valid_flush(call) {
        return Err(CommandError::err(
            "SCRIPT FLUSH only support SYNC|ASYNC option",
        ));
    }
    call.node.data.scripts.flush();
    Ok(Reply::OK)
}

fn kill(call: &mut Call<'_>) -> Outcome {
    slow::kill(&mut call.node.data, Kind::Eval)
}

fn debug(call: &mut Call<'_>) -> Outcome {
    match call.word(2).to_ascii_lowercase().as_slice() {
        b"no" => Ok(Reply::OK),
        b"yes" | b"sync" => Err(CommandError::err(
            "redrill does not support SCRIPT DEBUG: use --server to run a real server",
        )),
        _ => Err(CommandError::err("Use SCRIPT DEBUG YES/SYNC/NO")),
    }
}

fn help(call: &mut Call<'_>) -> Outcome {
    call.help(&[
        "EXISTS <sha1> [<sha1> ...]",
        "    Return 1 for each script that is cached, and 0 for the others.",
        "FLUSH [ASYNC|SYNC]",
        "    Empty the cache of scripts.",
        "KILL",
        "    End the running script, unless it has written.",
        "LOAD <script>",
        "    Add a script to the cache, and return its SHA-1.",
    ])
}
