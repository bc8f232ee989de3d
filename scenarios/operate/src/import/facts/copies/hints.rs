//! Which of two copies seems to be the newer one, if nothing proves it.
//!
//! Each hint can be wrong: clocks differ, a copied file has a new time, and a node that was frozen reports all its times
//! late. So a copy is suggested only if one hint speaks for it, and none against it.

use super::order::{Contains, are_far_fewer};
use super::{Place, Seen, ShardCopy};

/// A master and its replica write the same command at slightly different times, by their own clocks.
const SAME_WRITE_S: u64 = 1;

/// Two files with the same writes differ by a `SELECT` for each start.
const SELECT_BYTES: u64 = b"*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n".len() as u64;
const MOST_STARTS: u64 = 4;

/// The nodes hear of two peers that end together at slightly different times.
const SAME_END_MS: u64 = 3000;

struct Pair<'a> {
    own: &'a ShardCopy,
    other: &'a ShardCopy,
    ours: &'a Seen,
    theirs: &'a Seen,
}

/// Whether `own` seems to contain `other`.
pub(super) fn weigh(own: &ShardCopy, other: &ShardCopy) -> Contains {
    let unseen = Seen::default();
    let pair = Pair {
        own,
        other,
        ours: own.seen().unwrap_or(&unseen),
        theirs: other.seen().unwrap_or(&unseen),
    };
    let is_later = pair.is_later();
    // What others have heard is about the memory of a node, so the size of its file tells more.
    let is_shorter = pair.is_shorter().unwrap_or_else(|| pair.was_heard_behind());
    if is_later != Some(true) && !pair.has_the_end() && !pair.has_appended_more() {
        Contains::NotShown
    } else if pair.has_begun_again() || pair.has_far_fewer_keys() {
        Contains::Diverged
    } else if is_shorter || is_later == Some(false) {
        Contains::Disputed
    } else {
        Contains::Likely
    }
}

impl Pair<'_> {
    /// Whether `own` has what the last process of the master had. The files of that master have nothing more, unless that
    /// process has started without them.
    fn has_the_end(&self) -> bool {
        let is_of_ended_master = self.other.is_master() && self.other.place != Place::Memory;
        self.ours.is_saved_at_end || self.ours.reaches_last_heard && is_of_ended_master
    }

    /// By the times of their last writes.
    fn is_later(&self) -> Option<bool> {
        if self.own.is_master()
            && let Some(pong_s) = self.theirs.last_pong_s
        {
            // An earlier time may still be that of the last write.
            return (self.ours.has_all_until_s?.saturating_add(SAME_WRITE_S) >= pong_s)
                .then_some(true);
        }
        let (end_s, lead_s) = if self.own.is_master() {
            (self.theirs.has_none_after_s, SAME_WRITE_S)
        } else if self.has_the_end() {
            // A snapshot can be saved later than its last write, and `INFO` rounds the end of a link.
            if self.other.place != Place::AppendOnlyFile {
                return None;
            }
            (self.theirs.has_none_after_s, 2 * SAME_WRITE_S)
        } else {
            (self.theirs.has_none_after_s, 0)
        };
        Some(self.ours.has_all_until_s?.saturating_add(lead_s) >= end_s?)
    }

    /// An append-only file that began no later than another one must have at least as many commands. `None` if it began
    /// later, because a rewrite makes it short.
    fn is_shorter(&self) -> Option<bool> {
        let (ours, theirs) = self
            .ours
            .appended
            .as_ref()
            .zip(self.theirs.appended.as_ref())?;
        let (own_base, other_base) = ours.base.as_ref().zip(theirs.base.as_ref())?;
        let is_comparable = own_base.keys == 0 || own_base.saved_s <= other_base.saved_s;
        let lacking = theirs.command_bytes.saturating_sub(ours.command_bytes);
        let are_selects =
            lacking.is_multiple_of(SELECT_BYTES) && lacking <= MOST_STARTS * SELECT_BYTES;
        is_comparable.then_some(!are_selects)
    }

    /// For a file beside one that has changed after the end of the master, and whose time thus says nothing.
    fn has_appended_more(&self) -> bool {
        let reversed = Pair {
            own: self.other,
            other: self.own,
            ours: self.theirs,
            theirs: self.ours,
        };
        let has_only_own_time =
            self.ours.has_all_until_s.is_some() && self.theirs.has_all_until_s.is_none();
        has_only_own_time && reversed.is_shorter() == Some(true)
    }

    /// Whether the other node has appended to its file at an offset that `own` has never had.
    fn was_heard_behind(&self) -> bool {
        let (Some(ours), Some(theirs)) = (self.own.heard, self.other.heard) else {
            return false;
        };
        let is_heard_later = theirs.at_ms > ours.at_ms.saturating_add(SAME_END_MS);
        self.theirs.appended.is_some() && is_heard_later && theirs.offset > ours.offset
    }

    fn has_begun_again(&self) -> bool {
        let base = self.ours.appended.iter().flat_map(|file| &file.base).next();
        let times = base.zip(self.theirs.has_none_after_s);
        times.is_some_and(|(base, end_s)| base.keys == 0 && base.saved_s > end_s)
    }

    fn has_far_fewer_keys(&self) -> bool {
        let keys = self.ours.keys.zip(self.theirs.keys);
        keys.is_some_and(|(ours, theirs)| are_far_fewer(ours, theirs))
    }
}
