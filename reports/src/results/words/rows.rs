//! The labelled lines below a story: what clients got, known bugs, and what to do.

use redrill_node::{Bug, Engine};
use redrill_sim::log::trace::ErrorCode;

use super::{Names, Said, list, time};
use crate::history::ClientError;
use crate::results::facts::{Blame, Remedy};
use crate::text::{counted, grouped};

/// Who reads a result. That decides how they ask for more.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Reader {
    /// They have just typed `redrill run`.
    OfCommand,
    OfTest,
    /// Such as a page, or a replayed log.
    #[default]
    OfFile,
}

/// `errors` are the frequent ones.
pub(crate) fn failed_commands(
    [failed, total]: [u64; 2],
    errors: &[(ClientError, u64)],
    has_programs: bool,
) -> Said {
    // A library also connects to nodes that no command needs.
    let what = if has_programs {
        "commands and connects"
    } else {
        "commands"
    };
    let [some, total] = [failed, total].map(grouped);
    match errors {
        [] => say!("{some} of {total} {what} failed."),
        [(error, count)] if *count == failed => say!(
            "{some} of {total} {what} failed, all with {}.",
            error_name(*error)
        ),
        _ => {
            let names: Vec<&str> = errors.iter().map(|(error, _)| error_name(*error)).collect();
            say!(
                "{some} of {total} {what} failed, mostly with {}.",
                names.join(" or ")
            )
        }
    }
}

pub(crate) fn error_name(error: ClientError) -> &'static str {
    match error {
        ClientError::ClusterDown => "CLUSTERDOWN",
        ClientError::Reply(ErrorCode::Wait) => "too few replicas for WAIT",
        ClientError::Reply(code) => code.word().unwrap_or("an error"),
        ClientError::NoConnection => "connection errors",
        ClientError::Timeout => "timeouts",
        ClientError::Redirects => "too many redirects",
    }
}

pub(crate) fn stale_reads(count: u64) -> Said {
    say!("{} returned an old value.", counted(count, "read"))
}

impl Blame {
    #[must_use]
    pub const fn bug(self) -> Bug {
        let (Self::Cause(bug) | Self::LikeliestCause(bug) | Self::Prolongs { bug, .. }) = self;
        bug
    }

    #[must_use]
    pub fn said(self) -> Said {
        let bug = self.bug();
        let (name, words) = (bug.name(), bug.words());
        let cause = match self {
            Self::Cause(_) => "cause",
            Self::LikeliestCause(_) => "likeliest cause",
            Self::Prolongs { by_ms, .. } => {
                return say!(
                    "The outage would be {} shorter without the known bug {name}: {words}",
                    time((by_ms * 1000.0) as u64)
                );
            }
        };
        let fixed = Engine::ALL.iter().filter(|engine| !bug.is_in(**engine));
        let fixed: Vec<&str> = fixed.map(|engine| engine.name()).collect();
        let fixed = if fixed.is_empty() {
            "none".to_owned()
        } else {
            fixed.join(", ")
        };
        say!("The {cause} is the known bug {name}: {words} Versions without it: {fixed}.")
    }
}

pub(crate) fn slow_script() -> Said {
    say!(
        "A master that is replaced during a slow script keeps its writes, and the new master never gets them. This is a known bug: see `redrill findings slow-script`."
    )
}

pub(crate) fn more_seeds(seeds: &[u64]) -> Said {
    let numbers: Vec<String> = seeds.iter().map(u64::to_string).collect();
    say!("Other seeds that failed: {}.", list(&numbers))
}

impl Remedy {
    pub(crate) fn said(&self, reader: Reader, names: &Names) -> Said {
        match self {
            Self::NormalFailover => {
                say!("Nothing: this is a normal failover. For a shorter one: redrill tune")
            }
            Self::FasterFailover { .. } => say!(
                "A lower cluster-node-timeout is faster, but replaces masters that only pause. To choose one:"
            ),
            Self::RideOutPause { .. } => say!(
                "A higher cluster-node-timeout avoids such a failover, but makes real ones slower. To choose one:"
            ),
            Self::ThreeZones => say!(
                "Spread the masters over three zones, with each replica in another zone than its master."
            ),
            Self::ThreeMasters => say!("Use at least three masters."),
            Self::AddReplica => say!("Give each master a replica."),
            Self::SeparateReplicas => {
                say!("Place the replicas so that they do not fail together with their master.")
            }
            Self::SeparateMasters => {
                say!("Place the masters so that no single failure takes half of them.")
            }
            Self::Force(replica) => say!(
                "If the master cannot return, CLUSTER FAILOVER FORCE on {} ends such an outage. That gives up all writes that this replica lacks, so check its keys first.",
                names.node(*replica)
            ),
            Self::AllowFailover => {
                say!("Set cluster-replica-no-failover no on a replica of each shard.")
            }
            Self::KillScript => say!("SCRIPT KILL ends a script that has not written yet."),
            Self::Bgsave => {
                say!("Use BGSAVE in place of SAVE, so that the master goes on serving.")
            }
            Self::LowerBusyThreshold => {
                say!("Keep busy-reply-threshold well below cluster-node-timeout.")
            }
            Self::FailOverFirst => say!(
                "Before you stop a master, send CLUSTER FAILOVER to its replica, and wait until that has taken over."
            ),
            Self::FreeDisk => say!(
                "Free some disk space. If it was a snapshot that failed, writes resume only after the next one, so send BGSAVE too."
            ),
            Self::RaiseMaxmemory => say!("Raise maxmemory, if the host has room for that."),
            Self::SecondReplica => {
                say!("Give each master more replicas than min-replicas-to-write asks for.")
            }
            Self::ReplicaForWait => say!("Give each master more replicas than WAIT asks for."),
            Self::RefreshOnErrors => {
                say!("Let clients reload their slot map when a command fails, not only on a timer.")
            }
            Self::LookForOpenSlots => say!(
                "Look for an open slot with redrill incident HOST:PORT, which writes a script that closes it. A reshard that stops can leave one, in which new keys fail."
            ),
            Self::Appendonly => {
                say!("Turn on appendonly, first with CONFIG SET and then in redis.conf.")
            }
            Self::FsyncAlways => say!(
                "Set appendfsync always to keep such writes. Each write then waits for the disk."
            ),
            Self::LargerBacklog => {
                say!("Raise repl-backlog-size, so that it holds the writes of such a gap.")
            }
            Self::Repair => say!("Run the repair below."),
            Self::SearchRepair => {
                say!("Give this drill and seed to `redrill run`, which can search for a repair.")
            }
            Self::WhatHelps => {
                let how = match reader {
                    Reader::OfCommand => "Add --what-helps",
                    Reader::OfTest => "Call Drill::what_helps(), of the feature `experiments`",
                    Reader::OfFile => "Run the drill with --what-helps",
                };
                say!("{how}. It measures each remedy, and its cost.")
            }
        }
    }
}

pub(crate) fn does_not_recover() -> Said {
    say!("The cluster does not recover by itself.")
}
