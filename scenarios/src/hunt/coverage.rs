//! Counts rare situations, so that a hunt can say which ones it never saw.

use std::collections::BTreeMap;

use redrill_node::{EpochChange, Fact, FailoverKind, RoleChange, VoteRefusal};
use redrill_sim::scenario::{CrashKind, StallKind};
use redrill_sim::trace::{Event, FaultKind, Trace};
use serde::{Deserialize, Serialize};

/// How often each situation occurred, by its name. Contains all of `FAULTS` and `SITUATIONS`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Coverage {
    counts: BTreeMap<String, u64>,
}

type Situation = (&'static str, fn(&Event) -> bool);

const FAULTS: &[Situation] = &[
    ("partition", |event| began(event, FaultKind::Partition)),
    ("one-way block", |event| began(event, FaultKind::Block)),
    ("blocked bus port", |event| {
        began(event, FaultKind::BlockBusPort)
    }),
    ("DEBUG SLEEP", |event| {
        began(event, FaultKind::Stall(StallKind::DebugSleep))
    }),
    ("SIGSTOP", |event| {
        began(event, FaultKind::Stall(StallKind::Sigstop))
    }),
    ("kill", |event| {
        began(event, FaultKind::Crash(CrashKind::Kill))
    }),
    ("power loss", |event| {
        began(event, FaultKind::Crash(CrashKind::PowerOff))
    }),
    ("shutdown", |event| {
        began(event, FaultKind::Crash(CrashKind::Shutdown))
    }),
    ("bad link", |event| began(event, FaultKind::Degrade)),
    ("clock jump", |event| began(event, FaultKind::Clock)),
    ("slow disk", |event| began(event, FaultKind::SlowDisk)),
    ("full disk", |event| began(event, FaultKind::FullDisk)),
    ("forced resync", |event| began(event, FaultKind::Resync)),
    ("operator's command", |event| began(event, FaultKind::Run)),
];

/// The other situations that a single event shows.
const SITUATIONS: &[Situation] = &[
    ("automatic failover", |event| {
        won(event, FailoverKind::Automatic)
    }),
    ("manual failover", |event| won(event, FailoverKind::Manual)),
    ("forced failover", |event| won(event, FailoverKind::Force)),
    ("takeover", |event| won(event, FailoverKind::Takeover)),
    ("vote refused: old epoch", |event| {
        refused(event, |why| matches!(why, VoteRefusal::StaleEpoch { .. }))
    }),
    ("vote refused: already voted", |event| {
        refused(event, |why| matches!(why, VoteRefusal::AlreadyVoted))
    }),
    ("vote refused: not a replica", |event| {
        refused(event, |why| matches!(why, VoteRefusal::IsMaster))
    }),
    ("vote refused: unknown master", |event| {
        refused(event, |why| matches!(why, VoteRefusal::MasterUnknown))
    }),
    ("vote refused: master is up", |event| {
        refused(event, |why| matches!(why, VoteRefusal::MasterIsUp))
    }),
    ("vote refused: voted recently", |event| {
        refused(event, |why| {
            matches!(why, VoteRefusal::VotedForThatMaster { .. })
        })
    }),
    ("vote refused: old slot epoch", |event| {
        refused(event, |why| {
            matches!(why, VoteRefusal::StaleSlotEpoch { .. })
        })
    }),
    ("election expired", |event| {
        fact(
            event,
            |fact| matches!(fact, Fact::FailoverUnable { why } if *why == redrill_node::FailoverObstacle::Expired),
        )
    }),
    ("data too old for a failover", |event| {
        fact(
            event,
            |fact| matches!(fact, Fact::FailoverUnable { why } if *why == redrill_node::FailoverObstacle::DataAge),
        )
    }),
    ("epoch collision", |event| {
        fact(event, |fact| {
            matches!(
                fact,
                Fact::ConfigEpoch {
                    why: EpochChange::Collision,
                    ..
                }
            )
        })
    }),
    ("replica migration", |event| {
        fact(event, |fact| {
            matches!(
                fact,
                Fact::Role {
                    why: RoleChange::ReplicaMigration,
                    ..
                }
            )
        })
    }),
    ("replica of a replica", |event| {
        fact(event, |fact| {
            matches!(
                fact,
                Fact::Role {
                    why: RoleChange::SubReplica,
                    ..
                }
            )
        })
    }),
    ("full resync", |event| {
        fact(event, |fact| matches!(fact, Fact::FullResyncDone { .. }))
    }),
    ("partial resync", |event| {
        fact(event, |fact| matches!(fact, Fact::PartialResyncDone { .. }))
    }),
    ("UPDATE about a stale claim", |event| {
        fact(event, |fact| matches!(fact, Fact::UpdateSent { .. }))
    }),
    ("keys of lost slots deleted", |event| {
        fact(event, |fact| matches!(fact, Fact::DirtySlotsDeleted { .. }))
    }),
    ("manual failover timed out", |event| {
        fact(event, |fact| matches!(fact, Fact::ManualFailoverTimedOut))
    }),
];

/// Two replicas asked for votes in the same epoch.
const CONTESTED: &str = "contested election";

fn began(event: &Event, kind: FaultKind) -> bool {
    matches!(event, Event::FaultBegan { fault, .. } if *fault == kind)
}

fn fact(event: &Event, is_it: impl Fn(&Fact) -> bool) -> bool {
    matches!(event, Event::Node { fact, .. } if is_it(fact))
}

fn won(event: &Event, kind: FailoverKind) -> bool {
    fact(
        event,
        |fact| matches!(fact, Fact::ElectionWon { how, .. } if *how == kind),
    )
}

fn refused(event: &Event, is_it: impl Fn(&VoteRefusal) -> bool) -> bool {
    fact(
        event,
        |fact| matches!(fact, Fact::VoteRefused { why, .. } if is_it(why)),
    )
}

impl Default for Coverage {
    fn default() -> Self {
        let names = FAULTS.iter().chain(SITUATIONS).map(|(name, _)| *name);
        let names = names.chain([CONTESTED]);
        Self {
            counts: names.map(|name| (name.to_owned(), 0)).collect(),
        }
    }
}

impl Coverage {
    pub(super) fn of(trace: &Trace) -> Self {
        let mut coverage = Self::default();
        let mut last_epoch = 0;
        for record in &trace.records {
            if record.event.data().is_some() {
                continue;
            }
            for (name, is_it) in FAULTS.iter().chain(SITUATIONS) {
                if is_it(&record.event) {
                    coverage.add(name, 1);
                }
            }
            if let Event::Node {
                fact: Fact::ElectionStarted { epoch, .. },
                ..
            } = &record.event
            {
                if *epoch == last_epoch {
                    coverage.add(CONTESTED, 1);
                }
                last_epoch = *epoch;
            }
        }
        coverage
    }

    fn add(&mut self, name: &str, count: u64) {
        if let Some(sum) = self.counts.get_mut(name) {
            *sum += count;
        }
    }

    pub(super) fn merge(&mut self, other: &Self) {
        for (name, count) in &other.counts {
            self.add(name, *count);
        }
    }

    /// How often a situation occurred.
    #[must_use]
    pub fn count(&self, name: &str) -> u64 {
        self.counts.get(name).copied().unwrap_or(0)
    }

    /// The kinds of fault that no drill had.
    #[must_use]
    pub fn missing_faults(&self) -> Vec<&str> {
        let names = FAULTS.iter().map(|(name, _)| *name);
        names.filter(|name| self.count(name) == 0).collect()
    }

    /// The situations that never occurred.
    #[must_use]
    pub fn missing(&self) -> Vec<&str> {
        let missing = self.counts.iter().filter(|(_, count)| **count == 0);
        missing.map(|(name, _)| name.as_str()).collect()
    }
}
