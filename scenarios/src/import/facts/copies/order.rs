//! Whether one copy of a shard has all writes of another.
//!
//! The replication stream proves it: the same history, and at least the same offset. An append-only file has no offset,
//! so there we go by the time of the last write. That is a hint, because clocks differ and a copied file has a new time.
//! It is enough to choose, but not to overwrite the other copy before the operator has saved it.

use super::{Holder, Place, Seen, ShardCopy};

/// A master and its replica write the same command at slightly different times, by their own clocks.
const SAME_WRITE_S: u64 = 1;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Contains {
    Proved,
    Likely,
    /// The other one is newer, or we cannot tell.
    NotShown,
    /// Each may have writes that the other lacks.
    Diverged,
}

pub(super) fn contains(own: &ShardCopy, other: &ShardCopy) -> Contains {
    let answer = if own.node == other.node {
        Contains::Proved
    } else {
        by_evidence(own, other)
    };
    if answer == Contains::Proved && other.seen().is_some_and(|seen| seen.has_other_file) {
        Contains::Likely
    } else {
        answer
    }
}

fn by_evidence(own: &ShardCopy, other: &ShardCopy) -> Contains {
    // A look can miss a file with an unusual name.
    if other.is_empty() {
        return if other.runs() {
            Contains::Proved
        } else {
            Contains::Likely
        };
    }
    let Some(seen) = own.seen().filter(|_| !own.is_empty()) else {
        return Contains::NotShown;
    };
    let unseen = Seen::default();
    let theirs = other.seen().unwrap_or(&unseen);
    // The files of a master have nothing that its last process lacked, unless that has started without them.
    let is_of_ended_master = seen.is_final && other.is_master() && other.place != Place::Memory;
    let by_stream = by_stream(seen, theirs);
    match by_stream {
        Some(answer @ (Contains::Proved | Contains::NotShown)) => answer,
        _ if is_of_ended_master && has_far_fewer(seen, theirs) => Contains::Diverged,
        _ if is_of_ended_master => Contains::Proved,
        // A failover changes the replication id, and a snapshot does not have the earlier one.
        Some(answer) if !(own.is_master() && other.holder == Holder::FormerMaster) => answer,
        Some(_) | None => by_time(seen, theirs, own.is_master()),
    }
}

/// `None` if a position is missing.
fn by_stream(own: &Seen, other: &Seen) -> Option<Contains> {
    let (position, theirs) = own.position.as_ref().zip(other.position.as_ref())?;
    let is_at_least = |offset| {
        if offset >= theirs.offset {
            Contains::Proved
        } else {
            Contains::NotShown
        }
    };
    Some(if position.id == theirs.id {
        is_at_least(position.offset)
    } else if is_continued(other, own) {
        Contains::Proved
    } else if is_continued(own, other) {
        Contains::NotShown
    } else {
        Contains::Diverged
    })
}

fn is_continued(earlier: &Seen, later: &Seen) -> bool {
    let ends = earlier.position.as_ref().zip(later.continues.as_ref());
    ends.is_some_and(|(position, end)| position.id == end.id && position.offset <= end.offset)
}

fn by_time(own: &Seen, other: &Seen, is_master: bool) -> Contains {
    let lead_s = if is_master { SAME_WRITE_S } else { 0 };
    let end_s = other
        .last_pong_s
        .filter(|_| is_master)
        .or(other.has_none_after_s);
    let times = own.has_all_until_s.zip(end_s);
    let is_later = is_master && own.is_final
        || times.is_some_and(|(own_s, other_s)| own_s.saturating_add(lead_s) >= other_s);
    let restarts = own.began_empty_s.zip(other.has_none_after_s);
    let has_begun_again = restarts.is_some_and(|(began_s, other_s)| began_s > other_s);
    if !is_later {
        Contains::NotShown
    } else if has_begun_again || has_far_fewer(own, other) {
        Contains::Diverged
    } else {
        Contains::Likely
    }
}

fn has_far_fewer(own: &Seen, other: &Seen) -> bool {
    let keys = own.keys.zip(other.keys);
    keys.is_some_and(|(own, other)| are_far_fewer(own, other))
}

/// Two copies of a shard differ a little, because keys expire and are not counted at the same moment.
pub(crate) const fn are_far_fewer(keys: u64, than: u64) -> bool {
    keys < than - than / 10
}
