//! What we know about the commands of operators.
//!
//! Invariants judge servers, and an operator can break nearly all of them. A server may have commands that we have never
//! heard of, so we list the harmless ones, and distrust the rest.

use redrill_node::formats::resp::split_args;

use super::effects::{Effect, Slots};

/// Keys and channels that begin like this belong to no client.
pub const SPARE_KEYS: &str = "spare:";

/// Commands without a key that only read, or change only their own connection.
const OF_CLIENTS: &str = "MULTI, EXEC, DISCARD, UNWATCH, READONLY, READWRITE, ASKING, SELECT, HELLO, RESET, QUIT, PING, \
    ECHO, WAIT, WAITAOF, KEYS, SCAN, CLUSTERSCAN, RANDOMKEY, DBSIZE, INFO, ROLE, LASTSAVE, MEMORY STATS, PUBSUB, \
    UNSUBSCRIBE, PUNSUBSCRIBE, SUNSUBSCRIBE, CLIENT CACHING, CLIENT CAPA, CLIENT INFO, CLIENT LIST, CLIENT NO-EVICT, \
    CLIENT NO-TOUCH, CLIENT REPLY, CLIENT SETNAME, CLIENT TRACKING, CLUSTER COUNT-FAILURE-REPORTS, CLUSTER COUNTKEYSINSLOT, \
    CLUSTER GETKEYSINSLOT, CLUSTER GETSLOTMIGRATIONS, CLUSTER INFO, CLUSTER KEYSLOT, CLUSTER LINKS, CLUSTER MYID, \
    CLUSTER MYSHARDID, CLUSTER NODES, CLUSTER REPLICAS, CLUSTER SHARDS, CLUSTER SLAVES, CLUSTER SLOT-STATS, CLUSTER SLOTS";

/// Further commands that only read. Clients do not send them.
const QUESTIONS: &str = "CONFIG GET, COMMAND, TIME, CLIENT ID, CLIENT GETNAME, OBJECT, MEMORY USAGE, MEMORY DOCTOR, \
    SLOWLOG GET, SLOWLOG LEN, LATENCY LATEST, LATENCY DOCTOR, DEBUG DIGEST, CLUSTER HELP, XINFO, SCRIPT EXISTS, \
    FUNCTION LIST, MODULE LIST, ACL WHOAMI, ACL LIST, AUTH";

/// The starts of the other commands after which a cluster must recover, or be in a known dead end.
const HARMLESS: &str = "CLUSTER FAILOVER, CLUSTER BUMPEPOCH, CLUSTER REPLICATE, CLUSTER MEET, CLUSTER RESET, \
    CLUSTER MIGRAT, CLUSTER CANCELSLOTMIGRATIONS, CLUSTER SAVECONFIG, SAVE, BGSAVE, BGREWRITEAOF, CLIENT KILL, \
    CONFIG RESETSTAT, FUNCTION, SCRIPT, PUBLISH, SPUBLISH, LATENCY, SLOWLOG, COMMANDLOG";

/// After these commands, replies no longer match commands.
const OTHER_REPLIES: &str = "SUBSCRIBE, PSUBSCRIBE, SSUBSCRIBE, UNSUBSCRIBE, PUNSUBSCRIBE, SUNSUBSCRIBE, CLIENT REPLY, \
    MONITOR, SYNC, PSYNC, SCRIPT DEBUG";

/// These commands refer to earlier or later ones on their connection.
const OF_CONNECTIONS: &str = "MULTI, EXEC, DISCARD, WATCH, WAIT, WAITAOF, READONLY, ASKING";

/// A year. No run sees the end of a longer sleep, and sums of times must not overflow.
const LONGEST_SLEEP_S: f64 = 365.0 * 86_400.0;

/// Whether a line begins with one of these names.
fn is_one_of(names: &str, line: &str) -> bool {
    names.split(", ").any(|name| {
        let mut words = line.split_whitespace();
        (name.split(' ')).all(|it| {
            words
                .next()
                .is_some_and(|word| word.eq_ignore_ascii_case(it))
        })
    })
}

/// The commands of a session.
pub(crate) fn lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().map(str::trim).filter(|it| !it.is_empty())
}

/// Whether a server answers this command and the next ones on its connection with one reply each.
#[must_use]
pub fn has_one_reply(line: &str) -> bool {
    !is_one_of(OTHER_REPLIES, line)
}

/// Whether the reply to a command would mislead if it had a connection of its own: `WAIT` then waits for no write.
#[must_use]
pub fn needs_other_commands(line: &str) -> bool {
    is_one_of(OF_CONNECTIONS, line)
}

/// Whether a node that imports its slot accepts this command, but no transaction with it.
pub(crate) fn is_of_migration(line: &str) -> bool {
    is_one_of("MIGRATE, RESTORE-ASKING", line)
}

/// Whether a command, as written in a drill, reads or writes only keys that belong to no client.
#[must_use]
pub fn has_spare_keys(line: &str) -> bool {
    line.split(' ').any(|word| word.starts_with(SPARE_KEYS))
}

/// Whether a command changes neither the cluster, nor a setting, nor the keys of the workload.
#[must_use]
pub fn is_of_client(line: &str) -> bool {
    has_spare_keys(line) || is_one_of(OF_CLIENTS, line)
}

/// Whether a command that has a connection of its own changes nothing.
#[must_use]
pub fn only_asks(line: &str) -> bool {
    let name = line.split_whitespace().next().unwrap_or_default();
    let flags = super::command_table::flags(&name.to_ascii_uppercase());
    flags.is_some_and(|flags| flags.only_reads)
        || is_one_of(OF_CLIENTS, line)
        || is_one_of(QUESTIONS, line)
}

/// Whether a command writes only the keys that it names, on one node.
pub(crate) fn is_of_data(line: &str) -> bool {
    matches!(Effect::of_any_keys(line), Effect::Writes(Slots::Named(_)))
}

/// Whether a cluster must keep its promises after this command.
#[must_use]
pub fn is_harmless(line: &str) -> bool {
    let command = line.to_ascii_uppercase();
    let is_listed = HARMLESS.split(", ").any(|it| command.starts_with(it));
    is_of_client(line) || is_listed && !command.ends_with(" NO ONE")
}

/// For how long a `DEBUG SLEEP` blocks a server. `None` for other commands.
pub(crate) fn sleep_us(line: &str) -> Option<u64> {
    let [name, subcommand, seconds] = &split_args(line.as_bytes())?[..] else {
        return None;
    };
    if !name.eq_ignore_ascii_case(b"DEBUG") || !subcommand.eq_ignore_ascii_case(b"SLEEP") {
        return None;
    }
    // Servers ignore what follows the number, so `20s` works too.
    let number = std::str::from_utf8(seconds)
        .ok()?
        .trim_end_matches(char::is_alphabetic);
    let seconds: f64 = number.parse().ok()?;
    let sleep_us = (seconds.min(LONGEST_SLEEP_S) * 1e6).round() as u64;
    (sleep_us > 0).then_some(sleep_us)
}

/// The names and values of a `CONFIG SET`, in lower case. Other commands have none.
#[must_use]
pub fn settings(line: &str) -> Vec<(String, String)> {
    if !is_one_of("CONFIG SET", line) {
        return Vec::new();
    }
    let words = split_args(line.as_bytes()).unwrap_or_default();
    let text = |word: &[u8]| String::from_utf8_lossy(word).to_lowercase();
    let pairs = words.as_chunks().0.iter().skip(1);
    pairs
        .map(|[name, value]| (text(name), text(value)))
        .collect()
}

/// Whether a server replies only after it has saved or loaded all its data.
pub(crate) fn waits_for_data(line: &str) -> bool {
    is_one_of("SAVE, DEBUG LOADAOF", line)
}

/// What the simulation leaves out when a node with `[data]` executes this command. Such data has only a size, so
/// commands that visit each key do not see it.
pub(crate) fn omitted_for_data(line: &str) -> Option<String> {
    let line = line.to_ascii_uppercase();
    let words: Vec<&str> = line.split_whitespace().collect();
    let command = match words[..] {
        ["CLUSTER", "SETSLOT", _, "MIGRATING", ..] => {
            return Some(
                "slots moved without their share of [data], so a real reshard takes longer. MIGRATE also blocks both \
                 masters while a key moves, so a large key can cause a failover"
                    .to_owned(),
            );
        }
        ["FLUSHALL" | "FLUSHDB", "ASYNC"] => return None,
        ["FLUSHALL" | "FLUSHDB" | "KEYS", ..] => words[0].to_owned(),
        ["EVAL" | "EVAL_RO", ..] | ["SCRIPT" | "FUNCTION", "LOAD", ..] => {
            // Without quotes, `KEYS` is the list of a script's keys.
            let mut quoted = line.split(['"', '\'', '\\']);
            quoted
                .find(|text| matches!(*text, "KEYS" | "FLUSHALL" | "FLUSHDB"))?
                .to_owned()
        }
        ["DEBUG", "RELOAD" | "DIGEST", ..] | ["CLUSTER", "RESET", ..] => words[..2].join(" "),
        _ => return None,
    };
    Some(format!(
        "the time that {command} needs for [data] is not simulated. It can block a real server; \
         add a `stall` to test that"
    ))
}
