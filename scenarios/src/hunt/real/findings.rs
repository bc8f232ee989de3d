//! The findings that the built-in nodes do not have, and the words by which a real run shows them.

use redrill_node::Engine;
use redrill_sim::checkers::Violation;
use redrill_sim::trace::{Event, Record};

use crate::hunt::Known;

pub(super) const ENDLESS_SHARDS: Known = Known {
    name: "endless-shards",
    words: "`CLUSTER SHARDS` never returns while two nodes are replicas of each other in the table of a server.",
};

pub(super) const RESET_KEEPS_SHARD: Known = Known {
    name: "reset-keeps-shard",
    words: "After a soft reset, a replica is a second master of its old shard in `CLUSTER SHARDS`.",
};

pub(super) const EMPTY_MASTER: Known = Known {
    name: "empty-master-keeps-shard",
    words: "With `cluster-allow-replica-migration no`, a master that loses its slots can stay a second master of its shard in `CLUSTER SHARDS`.",
};

pub(super) const DEMOTED_KEEPS_SLOTS: Known = Known {
    name: "demoted-keeps-slots",
    words: "A node that has missed one failover of a shard, and hears of the next from its loser, has a replica with slots.",
};

/// A finding that words are enough for. `signs` has those that need more.
struct Worded {
    known: Known,
    is_in_valkey: bool,
    /// The violation has one of these.
    said: &'static [&'static str],
    /// A server has logged this or got it from an operator before, at most so many µs earlier.
    logged: Option<(&'static str, u64)>,
}

const WORDED: &[Worded] = &[
    Worded {
        known: Known {
            name: "paused-reset",
            words: "A replica without save points crashes if it gets `CLUSTER RESET` while writes are paused.",
        },
        is_in_valkey: true,
        said: &["isPausedActions"],
        logged: Some(("Cluster reset (user request", 200_000)),
    },
    Worded {
        known: Known {
            name: "refused-setslot",
            words: "A replica with an outdated table refuses the `CLUSTER SETSLOT` of its master. With `propagation-error-behavior`, it crashes.",
        },
        is_in_valkey: true,
        said: &["after processing the command 'cluster|setslot'"],
        logged: None,
    },
    Worded {
        known: Known {
            name: "setslot-in-transaction",
            words: "A master with a replica crashes if it gets `CLUSTER SETSLOT` in a transaction.",
        },
        is_in_valkey: true,
        said: &["'c->flag.blocked == 0'"],
        logged: Some(("CLUSTER SETSLOT", u64::MAX)),
    },
    Worded {
        known: Known {
            name: "stale-slots-address",
            words: "If a node learns an address from gossip, its cached reply to `CLUSTER SLOTS` keeps the old one.",
        },
        is_in_valkey: true,
        said: &[
            "verifyCachedClusterSlotsResponse",
            "another address than CLUSTER SHARDS",
        ],
        logged: Some(("Address updated for node", 10_000_000)),
    },
    Worded {
        known: Known {
            name: "import-drops-keys",
            words: "A master that refuses writes imports slots without their keys, and the source deletes them.",
        },
        is_in_valkey: false,
        said: &["without this key", "but has other data"],
        logged: Some(("destination is sending an error to its source", u64::MAX)),
    },
    Worded {
        known: Known {
            name: "late-import",
            words: "A master that hangs at the end of an import takes the slots although the source has given up.",
        },
        is_in_valkey: false,
        said: &["without this key", "CLUSTER SHARDS in one shard"],
        logged: Some(("not in the correct state for config update", u64::MAX)),
    },
    Worded {
        known: Known {
            name: "shutdown-after-timeout",
            words: "A master crashes if `SHUTDOWN` waits for replicas on a connection that has blocked with a timeout before.",
        },
        is_in_valkey: false,
        said: &["Unknown btype in replyToBlockedClientTimedOut"],
        logged: Some(("Waiting for replicas before shutting down", u64::MAX)),
    },
];

pub(in crate::hunt) fn all() -> impl Iterator<Item = Known> {
    let worded = WORDED.iter().map(|it| it.known.clone());
    worded.chain([
        ENDLESS_SHARDS,
        RESET_KEEPS_SHARD,
        EMPTY_MASTER,
        DEMOTED_KEEPS_SLOTS,
    ])
}

/// `before` has the records up to the violation.
pub(super) fn shown_by(violation: &Violation, before: &[Record], engine: Engine) -> Option<Known> {
    let was_logged = |(words, within_us): (&str, u64)| {
        let since_us = violation.at_us.saturating_sub(within_us);
        let mut last = before.iter().rev().take_while(|it| it.at_us >= since_us);
        last.any(|Record { event, .. }| {
            matches!(event, Event::Logged { line, .. } if line.contains(words))
                || matches!(event, Event::Operator { command, .. } if command.starts_with(words))
        })
    };
    let shown = WORDED.iter().find(|it| {
        it.is_in_valkey == engine.is_valkey()
            && it.said.iter().any(|words| violation.words.contains(words))
            && it.logged.is_none_or(was_logged)
    });
    shown.map(|it| it.known.clone())
}
