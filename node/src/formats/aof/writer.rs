//! Writes a keyspace as the commands that create it (`rewriteAppendOnlyFileRio`).

use bytes::BytesMut;

use crate::contract::input::SnapshotEntry;
use crate::data::store::Value;
use crate::data::store::stream::{Group, Stream};
use crate::formats::resp::{double_text, encode_command};
use crate::word::Word;

/// Maximum number of elements that one command adds (`AOF_REWRITE_ITEMS_PER_CMD`).
const ITEMS_PER_COMMAND: usize = 64;

/// Appends `SELECT 0` and the commands that create these keys.
pub fn encode_entries(entries: &[SnapshotEntry], out: &mut BytesMut) {
    if !entries.is_empty() {
        encode_command(&["SELECT", "0"].map(Word::from), out);
    }
    for entry in entries {
        put_value(&entry.key, &entry.value, out);
        if let Some(at_ms) = entry.expires_at_ms {
            let at_ms = Word::from(at_ms.to_string());
            encode_command(&[Word::from("PEXPIREAT"), entry.key.clone(), at_ms], out);
        }
    }
}

fn put_value(key: &Word, value: &Value, out: &mut BytesMut) {
    match value {
        Value::String(text) => {
            encode_command(&[Word::from("SET"), key.clone(), text.clone()], out);
        }
        Value::List(list) => put_items("RPUSH", key, list.iter().map(|item| [item.clone()]), out),
        Value::Set(set) => put_items("SADD", key, set.iter().map(|member| [member]), out),
        Value::SortedSet(members) => {
            let scored =
                |(member, score): (&Word, f64)| [Word::from(double_text(score)), member.clone()];
            put_items("ZADD", key, members.iter().map(scored), out);
        }
        Value::Hash(hash) => {
            let pair = |(field, value): (&Word, &Word)| [field.clone(), value.clone()];
            put_items("HMSET", key, hash.iter().map(pair), out);
        }
        Value::Stream(stream) => put_stream(key, stream, out),
    }
}

/// `rewriteStreamObject`
fn put_stream(key: &Word, stream: &Stream, out: &mut BytesMut) {
    let log = &stream.log;
    for entry in log.iter() {
        let head = ["XADD".into(), key.clone(), entry.id.into()];
        encode_command(&[&head, &*entry.words].concat(), out);
    }
    if log.len() == 0 {
        put_line("XADD", &[key], "MAXLEN 0 0-1 x y", out);
    }
    // Redis 7.0 lets `XSETID` go back before a deleted entry, but refuses both ids in one command.
    let (last, deleted) = (log.last_id, log.max_deleted_id.min(log.last_id));
    let counters = format!(
        "{last} ENTRIESADDED {} MAXDELETEDID {deleted}",
        log.entries_added
    );
    put_line("XSETID", &[key], &counters, out);
    for (name, group) in &stream.groups {
        put_group(key, name, group, out);
    }
}

fn put_group(key: &Word, name: &Word, group: &Group, out: &mut BytesMut) {
    let position = format!(
        "{} ENTRIESREAD {}",
        group.last_id,
        group.entries_read.unwrap_or(-1)
    );
    put_line("XGROUP CREATE", &[key, name], &position, out);
    for consumer in group.consumers().keys() {
        put_line("XGROUP CREATECONSUMER", &[key, name, consumer], "", out);
    }
    for (id, delivery) in group.pending() {
        let claim = format!(
            "0 {id} TIME {} RETRYCOUNT {} JUSTID FORCE",
            delivery.at_ms, delivery.count
        );
        put_line("XCLAIM", &[key, name, &delivery.consumer], &claim, out);
    }
}

/// Appends a command. Spaces separate the words of `command` and `options`; `names` can contain any bytes.
fn put_line(command: &str, names: &[&Word], options: &str, out: &mut BytesMut) {
    let word = |text: &str| Word::copy_from_slice(text.as_bytes());
    let mut words: Vec<Word> = command.split_whitespace().map(word).collect();
    words.extend(names.iter().copied().cloned());
    words.extend(options.split_whitespace().map(word));
    encode_command(&words, out);
}

fn put_items<const N: usize>(
    name: &'static str,
    key: &Word,
    items: impl Iterator<Item = [Word; N]>,
    out: &mut BytesMut,
) {
    let mut command = vec![Word::from(name), key.clone()];
    let mut count = 0;
    for item in items {
        command.extend(item);
        count += 1;
        if count == ITEMS_PER_COMMAND {
            encode_command(&command, out);
            command.truncate(2);
            count = 0;
        }
    }
    if count > 0 {
        encode_command(&command, out);
    }
}
