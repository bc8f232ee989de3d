//! `DUMP` and `RESTORE`: values in serialized form (`cluster.c`).

use super::call::{Call, decimal, fixed};
use super::error::{CommandError, Outcome};
use super::shapes::WRITE;
use super::spec::{Categories, Flags, Group, Spec, command, key};
use crate::contract::input::CommandLine;
use crate::contract::reply::Reply;
use crate::data::Data;
use crate::data::store::{Encoding, Value};
use crate::formats::rdb;
use crate::word::Word;

const DANGEROUS: Categories = Categories::KEYSPACE.union(Categories::DANGEROUS);

pub(super) const COMMANDS: &[Spec] = &Group::GENERIC.of([
    command("dump", 2, Flags::READONLY, dump)
        .about("2.6.0", "Gives a key's value as bytes that RESTORE takes.")
        .keys(&[key(1, &["RO", "access"])])
        .tips(&["nondeterministic_output"]),
    command("restore", -4, WRITE, restore)
        .about("2.6.0", "Makes a key of what DUMP gave.")
        .keys(&[key(1, &["OW", "update"])])
        .categories(DANGEROUS),
    command("restore-asking", -4, WRITE.union(Flags::ASKING), restore)
        .about("3.0.0", "Makes a key of a slot that is being imported.")
        .keys(&[key(1, &["OW", "update"])])
        .categories(DANGEROUS)
        .group(Group::SERVER),
]);

fn dump(call: &mut Call<'_>) -> Outcome {
    let Some(index) = call.read(call.word(1)) else {
        return Ok(Reply::Nil);
    };
    let value = call.node.data.store.value(index);
    Ok(Reply::bulk(payload(&call.node.data, value)))
}

/// Serializes a value as `DUMP` does.
pub(super) fn payload(data: &Data, value: &Value) -> Word {
    let list_fill = data.config.limits.list_fill;
    let version = rdb::Version::of(data.config.engine);
    Word::from(rdb::dump(value, list_fill, version).freeze())
}

/// The command that creates a key elsewhere, with its present value and expiry; `None` if there is no such
/// key. `name` is `RESTORE` or `RESTORE-ASKING`.
pub(crate) fn recreate(
    data: &Data,
    name: &'static str,
    key: &Word,
    options: &[&'static str],
) -> Option<CommandLine> {
    let index = data.store.find(key)?;
    let expiry_ms = match data.store.expiry(index) {
        None => 0,
        Some(at_ms) if options.contains(&"ABSTTL") => at_ms,
        Some(at_ms) => at_ms.saturating_sub(data.wall().0).max(1),
    };
    let value = payload(data, data.store.value(index));
    let command = [fixed(name), key.clone(), decimal(expiry_ms), value];
    let options = options.iter().copied().map(fixed);
    Some(command.into_iter().chain(options).collect())
}

/// The options of `RESTORE`.
#[derive(Default)]
struct Options {
    replace: bool,
    absolute: bool,
    /// Time since the last use, s.
    idle_s: Option<i64>,
    /// The use counter for LFU policies.
    uses: Option<u8>,
}

fn restore(call: &mut Call<'_>) -> Outcome {
    let options = options(call)?;
    let key = call.word(1);
    if !options.replace && call.find(key).is_some() {
        return Err(CommandError::fixed(
            "BUSYKEY Target key name already exists.",
        ));
    }
    let ttl_ms = call.integer(2)?;
    if ttl_ms < 0 {
        return Err(CommandError::err("Invalid TTL value, must be >= 0"));
    }
    let config = &call.node.data.config;
    let value = rdb::restore(call.word(3), &config.limits, config.engine);
    let value = value.map_err(CommandError::err)?;
    count_sanitization(call, &value);
    let old = if options.replace {
        call.find(key)
    } else {
        None
    };
    if let Some(index) = old {
        call.node.data.store.remove_at(index);
    }
    let expires_at_ms = match (ttl_ms, options.absolute) {
        (0, _) => None,
        (at_ms, true) => Some(at_ms),
        (ttl_ms, false) => Some(call.node.data.wall().0.saturating_add(ttl_ms)),
    };
    if expires_at_ms.is_some_and(|at_ms| call.is_over(at_ms)) {
        if old.is_some() {
            call.changed_as([fixed("DEL"), key.clone()]);
        }
        return Ok(Reply::OK);
    }
    if let Value::String(text) = &value {
        call.wrote(key, text);
    }
    let store = &mut call.node.data.store;
    let index = store.insert(key.clone(), value, expires_at_ms);
    // Each option only applies to its own kind of eviction policy (`objectSetLRUOrLFU`).
    match (options.idle_s, options.uses) {
        (Some(idle_s), _) if !store.counts_uses() => store.set_idle(index, idle_s),
        (_, Some(uses)) if store.counts_uses() => store.set_uses(index, uses),
        _ => {}
    }
    match expires_at_ms {
        Some(at_ms) if !options.absolute => {
            let mut words = call.words.to_vec();
            words[2] = decimal(at_ms);
            words.push(fixed("ABSTTL"));
            call.changed_as(words);
        }
        Some(_) | None => call.changed(),
    }
    Ok(Reply::OK)
}

/// We always check payloads. Upstream checks and counts compact ones if `sanitize-dump-payload` says so.
fn count_sanitization(call: &mut Call<'_>, value: &Value) {
    let is_compact = matches!(
        value.encoding(),
        Encoding::Listpack | Encoding::IntSet | Encoding::Quicklist | Encoding::Stream
    );
    let is_checked = || match call
        .node
        .data
        .config
        .text_of("sanitize-dump-payload")
        .as_str()
    {
        "clients" => call.client().is_some(),
        setting => setting == "yes",
    };
    if is_compact && is_checked() {
        call.node.data.clients.stats.sanitized_payloads += 1;
    }
}

fn options(call: &Call<'_>) -> Result<Options, CommandError> {
    let mut options = Options::default();
    let mut index = 4;
    while index < call.words.len() {
        let has_more = index + 1 < call.words.len();
        if call.says(index, "replace") {
            options.replace = true;
        } else if call.says(index, "absttl") {
            options.absolute = true;
        } else if call.says(index, "idletime") && has_more && options.uses.is_none() {
            index += 1;
            let idle_s = call.integer(index)?;
            if idle_s < 0 {
                return Err(CommandError::err("Invalid IDLETIME value, must be >= 0"));
            }
            options.idle_s = Some(idle_s);
        } else if call.says(index, "freq") && has_more && options.idle_s.is_none() {
            index += 1;
            let uses = u8::try_from(call.integer(index)?);
            options.uses =
                Some(uses.map_err(|_| {
                    CommandError::err("Invalid FREQ value, must be >= 0 and <= 255")
                })?);
        } else {
            return Err(CommandError::SYNTAX);
        }
        index += 1;
    }
    Ok(options)
}
