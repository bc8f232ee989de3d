//! The table of the copies that can differ.

use redrill_reports::diagnostics::{CopyRow, Sentence, sentence};
use redrill_reports::text::grouped;
use redrill_sim::checkers::describe_slots;

use crate::import::facts::copies::choice::Kept;
use crate::import::facts::copies::{Content, Seen, Shard, ShardCopy};
use crate::import::facts::imported::Imported;

/// So many digits of a replication id tell two histories apart.
const ID_DIGITS: usize = 6;

pub(super) fn rows(imported: &Imported<'_>) -> Vec<CopyRow> {
    let mut rows = Vec::new();
    let mut shards: Vec<&Shard> = imported.shards_at_stake().iter().collect();
    shards.sort_by_key(|shard| shard.master);
    for shard in shards {
        let kept = shard.kept();
        let each = shard.copies.iter();
        rows.extend(each.map(|copy| row(imported, shard, copy, kept.as_ref())));
    }
    rows
}

fn row(imported: &Imported<'_>, shard: &Shard, copy: &ShardCopy, kept: Option<&Kept>) -> CopyRow {
    let kept = kept.filter(|kept| kept.copy.as_ref().is_some_and(|own| own.node == copy.node));
    // Nothing is known about a copy that is gone, or whose shard no list shows.
    let is_newest = kept.is_some_and(|kept| kept.at_risk.is_empty())
        && imported.unplaced().next().is_none()
        && !copy.is_empty()
        && shard.copies.len() > 1
        && shard.copies.iter().all(ShardCopy::can_serve);
    let seen = copy.seen();
    let position = seen.and_then(|seen| seen.position.as_ref());
    let appended = seen.and_then(|seen| seen.appended.as_ref());
    let saved_s = match seen {
        Some(seen) if !copy.runs() || appended.is_some() => seen.has_none_after_s,
        Some(_) | None => None,
    };
    CopyRow {
        shard: Sentence::node(imported.any_name(shard.master)),
        node: Sentence::node(imported.any_name(copy.node)),
        role: role(imported, copy).to_owned(),
        place: if copy.runs() { "memory" } else { "files" }.to_owned(),
        keys: seen.and_then(|seen| seen.keys),
        recent: recent(copy),
        is_kept: kept.is_some(),
        offset: position.map(|position| position.offset),
        history: position.map(|position| position.id[..ID_DIGITS].to_owned()),
        heard_offset: copy.heard.map(|heard| heard.offset),
        appended_bytes: appended.map(|file| file.command_bytes),
        saved: saved_s.map(utc),
        remark: remark(copy)
            .or(is_newest.then_some("newest"))
            .map(str::to_owned),
    }
}

fn role(imported: &Imported<'_>, copy: &ShardCopy) -> &'static str {
    match imported.lone(copy.node) {
        Some(_) => "alone",
        None if copy.is_master() => "master",
        None => "replica",
    }
}

/// What no number says.
fn remark(copy: &ShardCopy) -> Option<&'static str> {
    Some(match &copy.content {
        Content::NotSeen if copy.is_loading => "not seen, is loading",
        Content::NotSeen => "not seen",
        Content::OfOtherShard { .. } => "data of another shard",
        Content::Gone => "gone, as you say",
        Content::Damaged => "damaged, cannot be loaded",
        Content::Seen(seen) if seen.is_unreadable => "look.sh cannot read it",
        Content::Seen(seen) if seen.has_other_file && copy.is_empty() => "its snapshot has keys",
        Content::Seen(seen) if seen.is_saved_at_end => "saved at its shutdown",
        Content::Seen(_) => return None,
    })
}

fn recent(copy: &ShardCopy) -> String {
    let of_seen = |seen: &Seen| match (&seen.position, seen.has_all_until_s, seen.has_none_after_s)
    {
        _ if copy.is_empty() => "empty".to_owned(),
        (Some(position), ..) => format!("offset {}", grouped(position.offset)),
        (None, Some(time_s), _) => utc(time_s) + " UTC",
        (None, None, Some(time_s)) => format!("before {} UTC", utc(time_s)),
        (None, None, None) => "unknown".to_owned(),
    };
    let words = remark(copy).map(str::to_owned);
    words
        .or_else(|| copy.seen().map(of_seen))
        .unwrap_or_default()
}

fn utc(unix_s: u64) -> String {
    match jiff::Timestamp::from_second(unix_s.cast_signed()) {
        Ok(at) => at.strftime("%m-%d %T").to_string(),
        Err(_) => "unknown".to_owned(),
    }
}

/// For each shard of which no node has a key.
pub(super) fn only_in_backups(imported: &Imported<'_>) -> impl Iterator<Item = Sentence> {
    let shards = imported.shards_at_stake().iter();
    let has_other_file = |copy: &ShardCopy| copy.seen().is_some_and(|seen| seen.has_other_file);
    shards
        .filter(|shard| shard.has_no_key() && shard.copies.iter().any(ShardCopy::is_empty))
        .filter(move |shard| !shard.copies.iter().any(has_other_file))
        .filter_map(|shard| {
            let slots = describe_slots(&imported.nodes.get(shard.master)?.node.slots.ranges());
            let copies = shard.copies.iter();
            let unloaded = copies.filter(|copy| imported.may_have_ignored_file(copy));
            let names = imported.names(unloaded.map(|copy| copy.node));
            Some(if names.is_empty() {
                sentence!("No copy of {slots} has a key. If there were any, only a backup has them.")
            } else {
                sentence!(
                    "No node has loaded a key of {slots}. A node loads only one kind of file, so the other one may have them: \
                     copy the files of {} before the next save.",
                    Sentence::nodes(names)
                )
            })
        })
}

/// Until such a file is read, no choice is sure to keep the best copy.
pub(super) fn unreadable(imported: &Imported<'_>) -> Option<Sentence> {
    let copies = imported
        .shards_at_stake()
        .iter()
        .flat_map(|shard| &shard.copies);
    let unread = copies.filter(|copy| copy.seen().is_some_and(|seen| seen.is_unreadable));
    let names = imported.names(unread.map(|copy| copy.node));
    (!names.is_empty()).then(|| sentence!(
        "The files of {} may be the best copy. Look again first, with the redis-check-rdb of that server first in PATH.",
        Sentence::nodes(names)
    ))
}
