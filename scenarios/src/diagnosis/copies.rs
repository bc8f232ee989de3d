//! The table of the copies of each shard that is down.

use redrill_reports::diagnostics::{CopyRow, Sentence};
use redrill_reports::text::grouped;

use crate::import::facts::copies::{Content, Hindrance, Seen, Shard, ShardCopy};
use crate::import::facts::imported::Imported;

/// So many digits of a replication id tell two histories apart.
const ID_DIGITS: usize = 6;

pub(super) fn rows(imported: &Imported<'_>) -> Vec<CopyRow> {
    let mut rows = Vec::new();
    for shard in imported.lost_shards() {
        let kept = shard.kept().and_then(|kept| Some(kept.copy?.node));
        rows.extend(shard.copies.iter().map(|copy| CopyRow {
            shard: Sentence::node(imported.any_name(shard.master)),
            node: Sentence::node(imported.any_name(copy.node)),
            role: role(imported, copy).to_owned(),
            place: if copy.runs() { "memory" } else { "files" }.to_owned(),
            keys: copy.seen().and_then(|seen| seen.keys),
            recent: recent(shard, copy),
            is_kept: kept == Some(copy.node),
        }));
    }
    rows
}

fn role(imported: &Imported<'_>, copy: &ShardCopy) -> &'static str {
    match imported.lone(copy.node) {
        Some(_) => "alone",
        None if copy.is_master() => "master",
        None => "replica",
    }
}

fn recent(shard: &Shard, copy: &ShardCopy) -> String {
    let words = match &copy.content {
        Content::Seen(seen) => return of_seen(shard, copy, seen),
        Content::NotSeen if copy.is_loading => "not seen, is loading",
        Content::NotSeen | Content::Unusable(Hindrance::Assumed) => "not seen",
        Content::OfOtherShard => "data of another shard",
        Content::Gone => "gone, as you say",
        Content::Unusable(Hindrance::Damaged) => "damaged, cannot be loaded",
    };
    words.to_owned()
}

/// Only what can be compared with the other rows is worth their width.
fn of_seen(shard: &Shard, copy: &ShardCopy, seen: &Seen) -> String {
    if copy.is_empty() {
        return "empty".to_owned();
    }
    if seen.is_unreadable {
        return "look.sh cannot read it".to_owned();
    }
    let others = shard.copies.iter().filter(|other| other.node != copy.node);
    let mut positions = others.filter_map(|other| other.seen()?.position.as_ref());
    let is_compared = positions.clone().next().is_some();
    let time_s = seen.has_all_until_s.or(seen.has_none_after_s);
    match (&seen.position, time_s) {
        (Some(own), _) if positions.any(|other| other.id != own.id) => {
            format!("offset {} in {}", grouped(own.offset), &own.id[..ID_DIGITS])
        }
        (Some(own), _) if is_compared => format!("offset {}", grouped(own.offset)),
        _ if seen.is_final && copy.is_master() => "saved at its shutdown".to_owned(),
        _ if seen.is_final => "in sync to the end".to_owned(),
        (_, Some(time_s)) if seen.has_all_until_s.is_none() => format!("before {}", utc(time_s)),
        (_, Some(time_s)) => utc(time_s),
        (Some(own), None) => format!("offset {}", grouped(own.offset)),
        (None, None) => "unknown".to_owned(),
    }
}

fn utc(unix_s: u64) -> String {
    let Ok(at) = time::OffsetDateTime::from_unix_timestamp(unix_s.cast_signed()) else {
        return "unknown".to_owned();
    };
    let (hour, minute, second) = at.to_hms();
    let month = u8::from(at.month());
    format!(
        "{month:02}-{:02} {hour:02}:{minute:02}:{second:02} UTC",
        at.day()
    )
}
