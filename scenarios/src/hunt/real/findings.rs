//! The findings that the built-in nodes do not have, and the messages by which a real server shows them.

use redrill_node::Engine;
use redrill_sim::checkers::AnyCheck;
use redrill_sim::checkers::{Check, Violation};
use redrill_sim::log::defect::DefectKind;
use redrill_sim::trace::{Event, Record};

use crate::hunt::Known;
use crate::hunt::identity::{Identity, Occasion};

pub(super) const ENDLESS_SHARDS: Known = Known {
    name: "endless-shards",
    words: "`CLUSTER SHARDS` never returns while two nodes are replicas of each other in the table of a server.",
};

pub(super) const ENDLESS_SUB_REPLICA: Known = Known {
    name: "endless-sub-replica",
    words: "A node hangs if two nodes in its table are replicas of each other, and a third one replicates one of them.",
};

pub(super) const RESET_KEEPS_SHARD: Known = Known {
    name: "reset-keeps-shard",
    words: "After a soft reset, a replica is a second master of its old shard in `CLUSTER SHARDS`.",
};

pub(super) const EMPTY_MASTER: Known = Known {
    name: "empty-master-keeps-shard",
    words: "A master without slots can stay a second master of its shard in `CLUSTER SHARDS`.",
};

pub(super) const DEMOTED_KEEPS_SLOTS: Known = Known {
    name: "demoted-keeps-slots",
    words: "A node that has missed one failover of a shard, and hears of the next from its loser, has a replica with slots.",
};

enum Symptom {
    /// The crash report of the server has this text.
    Crash(&'static str),
    Is(Identity),
}

/// A finding that a symptom and a line of the server's log are enough for. `signs` has those that need more.
struct Worded {
    known: Known,
    is_in_valkey: bool,
    /// The violation is one of these.
    symptoms: &'static [Symptom],
    /// Shortly before, a server has logged one of these, or got it from an operator. For a crash, it is the server that has
    /// crashed. Empty if the violation is enough.
    logged: &'static [&'static str],
    within_us: u64,
}

const WORDED: &[Worded] = &[
    Worded {
        known: Known {
            name: "newcomer-circle",
            words: "With `enable-debug-assert`, a new node crashes if it takes a failover for a move to another shard.",
        },
        is_in_valkey: true,
        symptoms: &[Symptom::Crash("'primary->replicaof == ")],
        logged: &["is no longer primary of shard"],
        within_us: 1_000_000,
    },
    Worded {
        known: Known {
            name: "paused-reset",
            words: "A replica without save points crashes if it gets `CLUSTER RESET` while writes are paused.",
        },
        is_in_valkey: true,
        symptoms: &[Symptom::Crash("isPausedActions")],
        logged: &[
            "Cluster reset (user request",
            "turning myself into empty primary",
        ],
        within_us: 200_000,
    },
    Worded {
        known: Known {
            name: "refused-setslot",
            words: "A replica with an outdated table refuses the `CLUSTER SETSLOT` of its master. With `propagation-error-behavior`, it crashes.",
        },
        is_in_valkey: true,
        symptoms: &[Symptom::Crash(
            "after processing the command 'cluster|setslot'",
        )],
        logged: &[],
        within_us: 0,
    },
    Worded {
        known: Known {
            name: "setslot-in-transaction",
            words: "A master with a replica crashes if it gets `CLUSTER SETSLOT` in a transaction.",
        },
        is_in_valkey: true,
        symptoms: &[Symptom::Crash("'c->flag.blocked == 0'")],
        logged: &["CLUSTER SETSLOT"],
        within_us: u64::MAX,
    },
    Worded {
        known: Known {
            name: "stale-slots-address",
            words: "If a node learns an address from gossip, its cached reply to `CLUSTER SLOTS` keeps the old one.",
        },
        is_in_valkey: true,
        symptoms: &[
            Symptom::Crash("verifyCachedClusterSlotsResponse"),
            Symptom::Is(Identity::Defect(DefectKind::Address)),
        ],
        logged: &["Address updated for node"],
        within_us: 10_000_000,
    },
    Worded {
        known: Known {
            name: "detached-subscribers",
            words: "After `CLUSTER REPLICATE NO ONE`, a node keeps its subscribers of shard channels, who get no more messages.",
        },
        is_in_valkey: true,
        symptoms: &[Symptom::Is(Identity::Defect(DefectKind::ForeignChannels))],
        logged: &["turning myself into empty primary"],
        within_us: u64::MAX,
    },
    Worded {
        known: Known {
            name: "paused-slot-loss",
            words: "A master crashes if it loses a slot with keys while writes are paused.",
        },
        is_in_valkey: false,
        symptoms: &[Symptom::Crash("isPausedActions")],
        logged: &["(clusterDelKeysInSlot+", "(delKeysInSlot+"],
        within_us: 200_000,
    },
    Worded {
        known: Known {
            name: "duplicated-key",
            words: "A replica that gets a new master while it loads a copy starts a second copy inside the first, and crashes.",
        },
        is_in_valkey: false,
        symptoms: &[
            Symptom::Crash("Duplicated key found in RDB file"),
            Symptom::Crash("'buf->blocks == NULL'"),
        ],
        logged: &["Reconfiguring myself as a replica"],
        within_us: 60_000_000,
    },
    Worded {
        known: Known {
            name: "import-drops-keys",
            words: "A master that refuses writes imports slots without their keys, and the source deletes them.",
        },
        is_in_valkey: false,
        symptoms: &[
            Symptom::Is(Identity::Loss(Occasion::SlotMove)),
            Symptom::Is(Identity::Broken(AnyCheck::SameKeys)),
        ],
        logged: &["destination is sending an error to its source"],
        within_us: u64::MAX,
    },
    Worded {
        known: Known {
            name: "late-import",
            words: "A master that hangs at the end of an import takes the slots although the source has given up.",
        },
        is_in_valkey: false,
        symptoms: &[
            Symptom::Is(Identity::Loss(Occasion::SlotMove)),
            Symptom::Is(Identity::Defect(DefectKind::SecondMaster)),
        ],
        logged: &["not in the correct state for config update"],
        within_us: u64::MAX,
    },
    Worded {
        known: Known {
            name: "shutdown-after-timeout",
            words: "A master crashes if `SHUTDOWN` waits for replicas on a connection that has blocked with a timeout before.",
        },
        is_in_valkey: false,
        symptoms: &[Symptom::Crash(
            "Unknown btype in replyToBlockedClientTimedOut",
        )],
        logged: &["Waiting for replicas before shutting down"],
        within_us: u64::MAX,
    },
];

pub(in crate::hunt) fn all() -> impl Iterator<Item = Known> {
    let worded = WORDED.iter().map(|it| it.known.clone());
    worded.chain([
        ENDLESS_SHARDS,
        ENDLESS_SUB_REPLICA,
        RESET_KEEPS_SHARD,
        EMPTY_MASTER,
        DEMOTED_KEEPS_SLOTS,
    ])
}

/// `before` has the records up to the violation.
pub(super) fn shown_by(
    violation: &Violation,
    identity: &Identity,
    before: &[Record],
    engine: Engine,
) -> Option<Known> {
    let mut of_engine = WORDED
        .iter()
        .filter(|it| it.is_in_valkey == engine.is_valkey());
    let shown = of_engine.find(|it| it.has_symptom(identity) && it.was_logged(violation, before));
    shown.map(|it| it.known.clone())
}

impl Worded {
    fn has_symptom(&self, identity: &Identity) -> bool {
        self.symptoms.iter().any(|symptom| match symptom {
            Symptom::Crash(text) => {
                matches!(identity, Identity::Crash { report, .. } if report.contains(text))
            }
            Symptom::Is(wanted) => identity == wanted,
        })
    }

    fn was_logged(&self, violation: &Violation, before: &[Record]) -> bool {
        let since_us = violation.at_us.saturating_sub(self.within_us);
        let mut last = before.iter().rev().take_while(|it| it.at_us >= since_us);
        let counts =
            |node| violation.check != Some(Check::NoCrash) || violation.nodes.contains(node);
        let has_words = |text: &str| self.logged.iter().any(|it| text.contains(it));
        self.logged.is_empty()
            || last.any(|Record { event, .. }| {
                matches!(event, Event::Logged { node, line } if counts(node) && has_words(line))
                    || matches!(event, Event::Operator { node, command, .. } if counts(node) && has_words(command))
            })
    }
}
