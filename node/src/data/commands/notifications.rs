//! Keyspace notifications: subscribers learn which command changed which key (`notifyKeyspaceEvent`).
//!
//! Upstream, every command publishes its own events. Here they follow from the command line and from which
//! keys existed before and after the command.

use super::call::Effect;
use super::spec::{FindKeys, Spec, lookup};
use crate::config::KeyEvents;
use crate::data::Data;
use crate::data::clients;
use crate::word::Word;

/// The keys that a command may change, and whether they existed before it.
pub(super) type Before = Vec<(Word, bool)>;

/// Lists the keys that a command may change, for [`after`]. Without `notify-keyspace-events`, the list is empty.
pub(super) fn before(data: &Data, spec: &Spec, words: &[Word]) -> Before {
    if data.config.key_events.is_empty() {
        return Vec::new();
    }
    let existed = |key: &Word| (key.clone(), data.store.find(key).is_some());
    spec.written_keys(words).map(existed).collect()
}

/// Publishes the events of a command that changed something.
pub(super) fn after(data: &mut Data, before: Before, spec: &Spec, words: &[Word], effect: &Effect) {
    if data.config.key_events.is_empty() {
        return;
    }
    match effect {
        Effect::None | Effect::Several(_) => {}
        // The effect of such a command has only the key that it changed.
        Effect::Rewritten(effect) if has_many_candidates(spec) || words.is_empty() => {
            if let Some(changed) = lookup(effect).spec() {
                let before = changed.keys_of(effect).map(|key| (key.clone(), true));
                publish_all(data, before.collect(), changed, effect);
            }
        }
        Effect::Verbatim | Effect::Rewritten(_) => publish_all(data, before, spec, words),
    }
}

/// Whether a command looks for the first of its keys that it can use, such as `LMPOP`.
fn has_many_candidates(spec: &Spec) -> bool {
    let counted = |keys: &super::spec::KeySpec| keys.find == FindKeys::Counted;
    spec.name.contains("pop") && (spec.keys.iter().any(counted) || spec.name.starts_with('b'))
}

fn publish_all(data: &mut Data, mut before: Before, spec: &Spec, words: &[Word]) {
    // These commands change their target first.
    if ["lmove", "blmove", "rpoplpush", "brpoplpush"].contains(&spec.name) {
        before.reverse();
    }
    let is_there = |data: &Data, key: &Word| data.store.find(key).is_some();
    // `RENAME` creates the new key before it reports anything.
    for (key, existed) in &before {
        if spec.name.starts_with("rename") && !existed && is_there(data, key) {
            publish(data, KeyEvents::NEW, "new", key);
        }
    }
    for (key, existed) in before {
        let exists = is_there(data, &key);
        if spec.name.starts_with("rename") {
            let is_source = words.get(1) == Some(&key);
            let event = if is_source {
                "rename_from"
            } else {
                "rename_to"
            };
            publish(data, KeyEvents::GENERIC, event, &key);
            continue;
        }
        if !existed && !exists {
            continue;
        }
        // With `REPLACE`, these commands delete the key and create it again.
        if !existed || (exists && ["copy", "restore", "restore-asking"].contains(&spec.name)) {
            publish(data, KeyEvents::NEW, "new", &key);
        }
        if exists || shrinks(spec) {
            for (class, event) in events(data, spec, words, &key) {
                publish(data, class, event, &key);
            }
        }
        if !exists {
            publish(data, KeyEvents::GENERIC, "del", &key);
        }
    }
}

/// Whether a command removes elements, so that it has an event of its own even if it removes the key.
fn shrinks(spec: &Spec) -> bool {
    let names = ["pop", "rem", "hdel", "trim", "move"];
    spec.name != "getdel" && names.iter().any(|name| spec.name.contains(name))
}

/// The events of a command for a key that it changed, without those for a key that appeared or is gone.
fn events(data: &Data, spec: &Spec, words: &[Word], key: &Word) -> Vec<(KeyEvents, &'static str)> {
    let says = |word: &str| {
        let mut words = words.iter().skip(1);
        words.any(|given| given.eq_ignore_ascii_case(word.as_bytes()))
    };
    let expires = || {
        let index = data.store.find(key);
        index.is_some_and(|index| data.store.expiry(index).is_some())
    };
    let either = |is_first: bool, first: &'static str, second: &'static str| match is_first {
        true => first,
        false => second,
    };
    let is_source = words.get(1) == Some(key);
    let event = match spec.name {
        "set" | "setex" | "psetex" if expires() && !says("keepttl") => {
            return vec![(KeyEvents::STRING, "set"), (KeyEvents::GENERIC, "expire")];
        }
        "setnx" | "getset" | "mset" | "msetnx" | "bitop" | "setex" | "psetex" => "set",
        "incr" | "decr" | "decrby" => "incrby",
        "hmset" | "hsetnx" => "hset",
        "pfmerge" => "pfadd",
        "geoadd" => "zadd",
        "georadius" | "georadiusbymember" => "georadiusstore",
        "bitfield" => "setbit",
        "lpushx" => "lpush",
        "rpushx" => "rpush",
        "rpoplpush" | "brpoplpush" => either(is_source, "rpop", "lpush"),
        "lmove" | "blmove" => {
            let side = words.get(if is_source { 3 } else { 4 });
            let is_left = side.is_some_and(|side| side.eq_ignore_ascii_case(b"left"));
            match is_source {
                true => either(is_left, "lpop", "rpop"),
                false => either(is_left, "lpush", "rpush"),
            }
        }
        "smove" => either(is_source, "srem", "sadd"),
        "zadd" if says("incr") => "zincr",
        "zincrby" => "zincr",
        "getex" => {
            let event = either(expires(), "expire", "persist");
            return vec![(KeyEvents::GENERIC, event)];
        }
        "pexpire" | "expireat" | "pexpireat" => "expire",
        "copy" => "copy_to",
        "sort" => return vec![(KeyEvents::LIST, "sortstore")],
        "restore-asking" => "restore",
        name => name,
    };
    let class = match spec.group {
        "string" | "bitmap" | "hyperloglog" => KeyEvents::STRING,
        "list" => KeyEvents::LIST,
        "set" => KeyEvents::SET,
        "sorted-set" | "geo" => KeyEvents::SORTED_SET,
        "hash" => KeyEvents::HASH,
        "stream" => KeyEvents::STREAM,
        _ => KeyEvents::GENERIC,
    };
    vec![(class, event)]
}

/// Publishes that a command looked for a key that does not exist.
pub(super) fn missed(data: &mut Data, key: impl FnOnce() -> Word) {
    if data.config.key_events.contains(KeyEvents::MISSED) {
        publish(data, KeyEvents::MISSED, "keymiss", &key());
    }
}

/// Publishes an event to the subscribers of this node, if its class is enabled.
pub(crate) fn publish(data: &mut Data, class: KeyEvents, event: &'static str, key: &Word) {
    let enabled = data.config.key_events;
    if !enabled.contains(class) {
        return;
    }
    let event = Word::from_static(event.as_bytes());
    if enabled.contains(KeyEvents::TO_KEYSPACE) {
        let channel = [b"__keyspace@0__:", &**key].concat();
        clients::deliver(data, &Word::from(channel), &event, false);
    }
    if enabled.contains(KeyEvents::TO_KEYEVENT) {
        let channel = [b"__keyevent@0__:", &*event].concat();
        clients::deliver(data, &Word::from(channel), key, false);
    }
}
