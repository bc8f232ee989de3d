//! What we know about the commands of operators.
//!
//! Invariants judge servers, and an operator can break nearly all of them. A server may have commands that we have never
//! heard of, so we list the harmless ones, and distrust the rest.

/// Keys that begin like this belong to no client.
pub const SPARE_KEYS: &str = "spare:";

/// The starts of the commands after which a cluster must recover, or be in a known dead end.
const HARMLESS: &str = "CLUSTER FAILOVER, CLUSTER BUMPEPOCH, CLUSTER REPLICATE, CLUSTER MEET, CLUSTER RESET, \
    CLUSTER MIGRAT, CLUSTER CANCELSLOTMIGRATIONS, CLUSTER SAVECONFIG, CLUSTER COUNT, CLUSTER GET, CLUSTER INFO, \
    CLUSTER KEYSLOT, CLUSTER LINKS, CLUSTER MY, CLUSTER NODES, CLUSTER REPLICAS, CLUSTER SHARDS, CLUSTER SLAVES, \
    CLUSTER SLOT-STATS, CLUSTER SLOTS, SAVE, BGSAVE, BGREWRITEAOF, CLIENT KILL, CLIENT LIST, CONFIG RESETSTAT, FUNCTION, \
    SCRIPT, PUBLISH, SPUBLISH, LATENCY, SLOWLOG, COMMANDLOG, LASTSAVE, ROLE";

/// Whether a command, as written in a drill, reads or writes only keys that belong to no client.
#[must_use]
pub fn has_spare_keys(line: &str) -> bool {
    line.split(' ').any(|word| word.starts_with(SPARE_KEYS))
}

/// Whether a cluster must keep its promises after this command.
#[must_use]
pub fn is_harmless(line: &str) -> bool {
    let command = line.to_ascii_uppercase();
    let is_listed = HARMLESS.split(", ").any(|it| command.starts_with(it));
    has_spare_keys(line) || is_listed && !command.ends_with(" NO ONE")
}
