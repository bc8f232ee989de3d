//! Whether one copy of a shard is proved to have all writes of another.
//!
//! There are two proofs: the same replication history with at least the same offset, and a running node that has finished
//! loading and has no key. All else is left to `hints`.

use super::{Content, Holder, Seen, ShardCopy, hints};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Contains {
    Proved,
    /// Hints say so. That is enough to choose, but not to overwrite the other copy before the operator has saved it.
    Likely,
    /// The other one is newer, or we cannot tell.
    NotShown,
    /// One hint says so, and another one says the opposite.
    Disputed,
    /// Each may have writes that the other lacks.
    Diverged,
}

pub(super) fn contains(own: &ShardCopy, other: &ShardCopy) -> Contains {
    let answer = if own.node == other.node {
        Contains::Proved
    } else {
        by_evidence(own, other)
    };
    let may_have_more =
        other.may_have_other_file() || other.content == Content::OfOtherShard { is_served: false };
    if answer == Contains::Proved && may_have_more {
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
    // A failover and a restart change the replication id, and a snapshot does not have the earlier one.
    let may_continue = own.is_master() && other.holder == Holder::FormerMaster
        || seen.reaches_last_heard && other.is_master();
    match other.seen().and_then(|theirs| by_stream(seen, theirs)) {
        Some(Contains::Diverged) if may_continue => hints::weigh(own, other),
        Some(answer) => answer,
        None => hints::weigh(own, other),
    }
}

/// `None` if a position is missing.
fn by_stream(own: &Seen, other: &Seen) -> Option<Contains> {
    let (position, theirs) = own.position.as_ref().zip(other.position.as_ref())?;
    Some(if position.id == theirs.id {
        if position.offset >= theirs.offset {
            Contains::Proved
        } else {
            Contains::NotShown
        }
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

/// Two copies of a shard differ a little, because keys expire and are not counted at the same moment.
pub(crate) const fn are_far_fewer(keys: u64, than: u64) -> bool {
    keys < than - than / 10
}
