//! How each family of changes works.

use super::proposals::Proposal;
use crate::advice::rules::trade_offs::{HIGHER_TIMEOUT, LOWER_TIMEOUT};

/// By family, or by the title of one member.
const ALL: &[(&str, &str)] = &[
    (LOWER_TIMEOUT, "Detects the failure sooner."),
    (
        HIGHER_TIMEOUT,
        "Waits longer for a master before it is replaced.",
    ),
    (
        "clients use no WAIT",
        "Clients no longer depend on a replica.",
    ),
    (
        "wait",
        "A client trusts a write only once a replica has it.",
    ),
    (
        "longer client timeout",
        "Commands wait until the shard is back.",
    ),
    (
        "shorter client timeout",
        "Clients give up on a silent node sooner, and ask another.",
    ),
    ("refresh", "Clients learn of a new master sooner."),
    (
        "engine",
        "This server handles the same failure differently.",
    ),
    (
        "replicas",
        "Another replica is left to take over, or to hold the writes.",
    ),
    ("masters", "Two masters are left to elect a replica."),
    (
        "placement",
        "One failure no longer takes all that an election needs.",
    ),
    (
        "handover",
        "The replica takes over while its master still runs, so nobody waits for a timeout.",
    ),
    (
        "way out",
        "The replica has room on its disk, and takes over with all writes.",
    ),
    (
        "space",
        "The master takes writes again once it can save them.",
    ),
    (
        "appendonly yes and appendfsync always",
        "Each write is on disk before it is acknowledged.",
    ),
    (
        "appendfsync always",
        "Each write is on disk before it is acknowledged.",
    ),
    (
        "appendonly",
        "A node that restarts reads its writes back from disk.",
    ),
    (
        "appendfsync",
        "It decides how often writes go to disk, and whether a command waits for that.",
    ),
    (
        "min-replicas-to-write 0",
        "A master takes writes without a replica too.",
    ),
    (
        "min-replicas-to-write",
        "A master that has lost its replica refuses writes that it could lose.",
    ),
    (
        "cluster-require-full-coverage",
        "Healthy shards go on while another one is down.",
    ),
    (
        "cluster-allow-reads-when-down",
        "Nodes go on serving reads while the cluster is down.",
    ),
    (
        "cluster-replica-validity-factor 0",
        "A replica may take over however old its data are.",
    ),
    (
        "cluster-replica-validity-factor",
        "A replica with old data may no longer take over.",
    ),
    (
        "cluster-replica-no-failover",
        "Replicas may then take over.",
    ),
    (
        "cluster-allow-replica-migration no",
        "Replicas stay with their masters.",
    ),
    (
        "cluster-allow-replica-migration",
        "A spare replica moves to a master that has none.",
    ),
    (
        "repl-backlog-size",
        "A replica that was away gets only the missing writes, and no full sync.",
    ),
    (
        "client-output-buffer-limit",
        "A master keeps the writes that arrive during a long sync.",
    ),
    ("repl-timeout", "A slow sync is no longer broken off."),
    ("repl-diskless-sync-delay", "A full sync starts at once."),
    (
        "repl-diskless-load",
        "A replica keeps its old data until the new ones are complete.",
    ),
    (
        "replica-lazy-flush",
        "A replica answers while it deletes its old data.",
    ),
    (
        "stop-writes-on-bgsave-error",
        "A master takes writes although its snapshot has failed.",
    ),
    (
        "maxmemory-policy",
        "A full master deletes old keys to make room.",
    ),
    (
        "shutdown-timeout",
        "A master that stops waits longer for its replicas.",
    ),
    (
        "shutdown-on-sigterm",
        "A master hands over to its replica before it stops.",
    ),
];

impl Proposal {
    pub(super) fn how_it_works(&self) -> &'static str {
        let of = |wanted: &str| ALL.iter().find(|(name, _)| *name == wanted);
        let found = of(&self.title).or_else(|| of(self.family));
        debug_assert!(found.is_some(), "{} has no reason", self.family);
        found.map_or("", |(_, how)| how)
    }
}
