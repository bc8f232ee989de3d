//! What was lost, and why.

use redrill_sim::trace::NodeNumber;

use super::lead::share;
use super::{Names, Said, list, plural, was};
use crate::results::facts::WhyLost;
use crate::results::measures::ShardLoss;
use crate::text::{counted, grouped, short_time};

pub(crate) fn count(writes: u64, may_be_more: bool) -> Said {
    let least = if may_be_more { "At least " } else { "" };
    say!(
        "{least}{} {} acknowledged and then lost.",
        counted(writes, "write"),
        was(writes)
    )
}

pub(crate) fn span(loss: &ShardLoss) -> Said {
    say!(
        "{}'s shard lost {} of acknowledged writes.",
        loss.shard,
        short_time(loss.span_ms)
    )
}

/// If the run has lost nothing else.
pub(crate) fn span_and_count(loss: &ShardLoss) -> Said {
    say!(
        "{}'s shard lost {} of acknowledged writes ({}).",
        loss.shard,
        short_time(loss.span_ms),
        grouped(loss.writes)
    )
}

pub(crate) fn span_in_runs(worst: &ShardLoss) -> Said {
    say!(
        "A shard lost up to {} of acknowledged writes.",
        short_time(worst.span_ms)
    )
}

pub(crate) fn all_keys(shards: &[&str]) -> Said {
    match shards {
        [one] => say!("{one}'s shard lost all its keys."),
        _ => say!("The shards of {} lost all their keys.", list(shards)),
    }
}

pub(crate) fn by_last_restart() -> Said {
    say!("That came only when the drill ended, and restarted the dead nodes.")
}

pub(crate) fn nothing() -> Said {
    say!("Nothing was lost.")
}

pub(crate) fn no_writes() -> Said {
    say!("No write was acknowledged, so the drill does not show whether data would be lost.")
}

pub(crate) fn nothing_of_clients() -> Said {
    say!("No write of a client was lost. redrill cannot follow those of the steps.")
}

pub(crate) fn unknown(why: &str) -> Said {
    say!("Whether writes were lost is unknown: {why}.")
}

pub(crate) fn in_runs(runs: u64, all: u64, most: u64) -> Said {
    let [some, total, most] = [runs, all, most].map(grouped);
    if runs == all {
        say!("Each of the {total} runs lost acknowledged writes, up to {most} in one run.")
    } else {
        say!("{some} of {total} runs lost acknowledged writes, up to {most} in one run.")
    }
}

pub(crate) fn at_most(writes: u64) -> Said {
    let (writes, s) = (grouped(writes), plural(writes));
    say!("The worst run lost {writes} acknowledged write{s}.")
}

pub(crate) fn all_keys_in_runs(runs: u64, all: u64) -> Said {
    say!("In {}, a shard lost all its keys.", share(runs, all))
}

pub(crate) fn by_node(counts: &[(NodeNumber, u64)], names: &Names) -> Said {
    let each: Vec<String> = counts
        .iter()
        .map(|(node, writes)| format!("{} on {}", grouped(*writes), names.node(*node)))
        .collect();
    say!("Lost writes: {}.", list(&each))
}

pub(crate) fn evicted(keys: Option<u64>) -> Said {
    let keys = keys.map_or_else(|| "keys".to_owned(), |keys| counted(keys, "key"));
    say!("Redis evicted {keys} because of maxmemory. That does not count as a loss.")
}

pub(crate) fn why(why: &WhyLost) -> Said {
    match why {
        WhyLost::SplitBrain => {
            say!("Redis answers before it replicates. This is split brain, not a bug.")
        }
        WhyLost::NotReplicated => say!(
            "Redis answers before it replicates, and the replica did not have these writes when its master died."
        ),
        WhyLost::Forced => {
            say!("A forced failover does not wait until the replica has all writes.")
        }
        WhyLost::NoPersistence { has_replica: true } => say!(
            "With appendonly no and no snapshot on disk, a node restarts empty. Replicas then copy their empty master."
        ),
        WhyLost::NoPersistence { has_replica: false } => {
            say!(
                "With appendonly no, no snapshot on disk and no replica, a restart loses all keys."
            )
        }
        WhyLost::NotInSnapshot => {
            say!("With appendonly no, a restart loses all writes since the last snapshot.")
        }
        WhyLost::NotOnDisk(policy) => {
            say!("With appendfsync {policy}, these writes were not on disk yet.")
        }
        WhyLost::Other(words) => say!("The writes were lost because {words}."),
        WhyLost::Unknown(words) => {
            say!("About the cause of the loss, redrill can only say that {words}.")
        }
        WhyLost::Forbidden(words) => say!("Redis Cluster should not lose these writes: {words}."),
    }
}

/// For the details, with the words of the ledger.
pub(crate) fn cause(words: &str, is_only: bool) -> Said {
    say!(
        "The {}: {words}.",
        if is_only {
            "cause"
        } else {
            "most frequent cause"
        }
    )
}

/// The title of the story of a key. `lost` is `None` if that is unknown, or there is no write.
pub(crate) fn of_key(key: &str, writes: u64, lost: Option<u64>) -> Said {
    let writes = counted(writes, "acknowledged write");
    match lost {
        Some(lost) => say!(
            "The key {key:?} has {writes} in the log, and lost {}.",
            grouped(lost)
        ),
        None => say!("The key {key:?} has {writes} in the log."),
    }
}

pub(crate) fn only_first_key() -> Said {
    say!("A command with several keys counts only for its first.")
}

pub(crate) fn largest_of(losses: usize) -> Said {
    say!("This is the largest of its {losses} losses.")
}

pub(crate) fn not_all_checked() -> Said {
    say!("Not all writes of this run could be checked.")
}
