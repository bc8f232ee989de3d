//! How many entries a consumer group has read, and how many it has yet to read.
//!
//! Servers derive both from counters. If entries were deleted, they cannot always know them, and older versions give
//! wrong numbers.

use redrill_cluster::Engine::{self, Redis72};

use crate::data::commands::shapes::{SINCE_7_2, Since};
use crate::data::store::stream::{Group, Log, StreamId};

/// Entries that were deleted before a group read them invalidate its counter (redis#13338, valkey#1952).
const NOTICES_DELETIONS: Since = SINCE_7_2;

/// The same for trimmed entries (redis#13958, valkey#1952).
const NOTICES_TRIMMING: Since = SINCE_7_2;

/// A group that is before the first entry lags by the length of the stream (redis#13473).
const LAGS_BY_LENGTH: Since = &[Redis72];

/// `streamReplyWithCGLag`
pub(super) fn of(engine: Engine, log: &Log, group: &Group) -> Option<i64> {
    if log.entries_added == 0 {
        return Some(0);
    }
    let is_before_all = group.last_id.max(log.max_deleted_id) < log.first_id();
    if engine.has_reached(LAGS_BY_LENGTH) && (log.len() == 0 || is_before_all) {
        return Some(log.len() as i64);
    }
    let counted = group
        .entries_read
        .filter(|_| !has_gap_from(engine, log, group.last_id));
    let read = counted.or_else(|| estimate(engine, log, group.last_id))?;
    Some(log.entries_added.wrapping_sub(read))
}

/// The group reads its next entry.
pub(super) fn advance(engine: Engine, log: &Log, group: &mut Group, id: StreamId) {
    let from = if engine.has_reached(NOTICES_DELETIONS) {
        group.last_id
    } else {
        id
    };
    let may_skip = has_gap_from(engine, log, from)
        || (engine.has_reached(NOTICES_TRIMMING) && group.last_id < log.first_id());
    group.entries_read = match group.entries_read {
        Some(read) if !may_skip => Some(read.wrapping_add(1)),
        Some(_) | None => estimate(engine, log, id),
    };
    group.last_id = id;
}

/// `streamRangeHasTombstones`
fn has_gap_from(engine: Engine, log: &Log, start: StreamId) -> bool {
    let deleted = log.max_deleted_id;
    log.len() > 0
        && deleted != StreamId::ZERO
        && deleted >= start
        && (engine.has_reached(NOTICES_DELETIONS) || deleted >= log.first_id())
}

fn estimate(engine: Engine, log: &Log, id: StreamId) -> Option<i64> {
    let is_before_gap = log.len() > 0 && id != StreamId::ZERO && id < log.max_deleted_id;
    log.added_up_to(id)
        .filter(|_| !(is_before_gap && engine.has_reached(NOTICES_DELETIONS)))
}
