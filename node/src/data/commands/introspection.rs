//! `COMMAND`: describes the commands of the engine, including those that redrill lacks.

use redrill_cluster::Engine;

use super::call::Call;
use super::error::{CommandError, Outcome};
use super::shapes::ANYTIME;
use super::spec::{
    Categories, FindKeys, Flags, Group, KeySpec, Spec, by_full_name, command, commands, lookup,
};
use super::syntax;
use super::{glob, missing};
use crate::contract::reply::Reply;

const UNORDERED: &[&str] = &["nondeterministic_output_order"];

pub(super) const COMMANDS: &[Spec] = &[command("command", -1, ANYTIME, all_infos)
    .about("2.8.13", "Describes every command.")
    .tips(UNORDERED)
    .subcommands(SUBCOMMANDS)
    .categories(Categories::CONNECTION)
    .group(Group::SERVER)];

const SUBCOMMANDS: &[Spec] = &Group::SERVER.of([
    command("command|count", 2, ANYTIME, count)
        .about("2.8.13", "Counts the commands.")
        .categories(Categories::CONNECTION),
    command("command|docs", -2, ANYTIME, docs)
        .about("7.0.0", "Documents commands.")
        .tips(UNORDERED)
        .categories(Categories::CONNECTION),
    command("command|getkeys", -4, ANYTIME, get_keys)
        .about("2.8.13", "Finds the keys in a command.")
        .categories(Categories::CONNECTION),
    command("command|getkeysandflags", -4, ANYTIME, get_keys_and_flags)
        .about(
            "7.0.0",
            "Finds the keys in a command and what it does to them.",
        )
        .categories(Categories::CONNECTION),
    command("command|help", 2, ANYTIME, help)
        .about("5.0.0", "Lists the subcommands.")
        .categories(Categories::CONNECTION),
    command("command|info", -2, ANYTIME, infos)
        .about("2.8.13", "Describes commands.")
        .tips(UNORDERED)
        .categories(Categories::CONNECTION),
    command("command|list", -2, ANYTIME, list)
        .about("7.0.0", "Names the commands.")
        .tips(UNORDERED)
        .categories(Categories::CONNECTION),
]);

fn help(call: &mut Call<'_>) -> Outcome {
    call.help(&[
        "(no subcommand)",
        "    Describe every command.",
        "COUNT",
        "    Count the commands.",
        "DOCS [<command-name> ...]",
        "    Document commands; without names, all.",
        "GETKEYS <full-command>",
        "    Find the keys in a command.",
        "GETKEYSANDFLAGS <full-command>",
        "    Find the keys in a command and what it does to them.",
        "INFO [<command-name> ...]",
        "    Describe commands; without names, all.",
        "LIST [FILTERBY (MODULE <name>|ACLCAT <category>|PATTERN <pattern>)]",
        "    Name the commands.",
    ])
}

fn engine(call: &Call<'_>) -> Engine {
    call.node.data.config.engine
}

/// The commands, without subcommands.
fn listed(call: &Call<'_>) -> impl Iterator<Item = &'static Spec> {
    commands().chain(missing::specs(engine(call)).filter(|spec| !spec.name.contains('|')))
}

fn subcommands(call: &Call<'_>, container: &Spec) -> impl Iterator<Item = &'static Spec> {
    let is_inside = |spec: &&Spec| {
        spec.name
            .split_once('|')
            .is_some_and(|(name, _)| name == container.name)
    };
    container
        .subcommands
        .iter()
        .chain(missing::specs(engine(call)).filter(is_inside))
}

fn named(call: &Call<'_>, name: &[u8]) -> Option<&'static Spec> {
    let has_name = |spec: &&Spec| name.eq_ignore_ascii_case(spec.name.as_bytes());
    by_full_name(name).or_else(|| missing::specs(engine(call)).find(has_name))
}

fn count(call: &mut Call<'_>) -> Outcome {
    Ok(Reply::Integer(listed(call).count() as i64))
}

fn all_infos(call: &mut Call<'_>) -> Outcome {
    Ok(Reply::Array(
        listed(call).map(|spec| info(call, spec)).collect(),
    ))
}

fn infos(call: &mut Call<'_>) -> Outcome {
    let names = &call.words[2..];
    if names.is_empty() {
        return all_infos(call);
    }
    let specs = names.iter().map(|name| named(call, name));
    let infos = specs.map(|spec| spec.map_or(Reply::Nil, |spec| info(call, spec)));
    Ok(Reply::Array(infos.collect()))
}

/// `addReplyCommandInfo`.
fn info(call: &Call<'_>, spec: &'static Spec) -> Reply {
    let (first, last, step) = key_range(spec);
    let bulks = |words: &[&'static str]| words.iter().map(|&word| Reply::bulk(word)).collect();
    Reply::Array(vec![
        Reply::bulk(spec.name),
        Reply::Integer(i64::from(spec.arity)),
        simples(flag_words(spec)),
        Reply::Integer(first),
        Reply::Integer(last),
        Reply::Integer(step),
        simples(category_words(spec)),
        Reply::Set(bulks(spec.tips)),
        Reply::Set(spec.keys.iter().map(key_spec).collect()),
        Reply::Array(
            subcommands(call, spec)
                .map(|spec| info(call, spec))
                .collect(),
        ),
    ])
}

fn simples(words: Vec<&'static str>) -> Reply {
    Reply::Set(
        words
            .into_iter()
            .map(|word| Reply::Simple(word.into()))
            .collect(),
    )
}

/// First key, last key and step, in the format for clients from before Redis 7.0
/// (`populateCommandLegacyRangeSpec`). Keys without a fixed index are omitted.
fn key_range(spec: &Spec) -> (i64, i64, i64) {
    let mut ranges = spec.keys.iter().filter_map(|keys| {
        keys.told_range()
            .map(|(last, step)| (keys.first, last, step))
    });
    let Some((first, first_last, step)) = ranges.next() else {
        return (0, 0, 0);
    };
    let (start, last) = match ranges.next_back() {
        Some((start, last, _)) => (start, last),
        None => (first, first_last),
    };
    let end = if last < 0 {
        last as i64
    } else {
        (start + last.unsigned_abs()) as i64
    };
    (first as i64, end, step as i64)
}

fn flag_words(spec: &Spec) -> Vec<&'static str> {
    let words = [
        (Flags::WRITE, "write"),
        (Flags::READONLY, "readonly"),
        (Flags::DENYOOM, "denyoom"),
        (Flags::ADMIN, "admin"),
        (Flags::PUBSUB, "pubsub"),
        (Flags::NOSCRIPT, "noscript"),
        (Flags::BLOCKING, "blocking"),
        (Flags::LOADING, "loading"),
        (Flags::STALE, "stale"),
        (Flags::SKIP_MONITOR, "skip_monitor"),
        (Flags::SKIP_SLOWLOG, "skip_slowlog"),
        (Flags::ASKING, "asking"),
        (Flags::FAST, "fast"),
        (Flags::NO_AUTH, "no_auth"),
        (Flags::NO_ASYNC_LOADING, "no_async_loading"),
        (Flags::NO_MULTI, "no_multi"),
    ];
    let mut words = chosen(words, |flag| spec.flags.contains(flag));
    if runs_script(spec) {
        words.push("no_mandatory_keys");
    }
    if spec.has_movable_keys() {
        words.push("movablekeys");
    }
    if spec.flags.contains(Flags::ALLOW_BUSY) {
        words.push("allow_busy");
    }
    words
}

const fn runs_script(spec: &Spec) -> bool {
    spec.categories.contains(Categories::SCRIPTING) && !spec.keys.is_empty()
}

/// Names of the commands and subcommands in an ACL category.
pub(super) fn names_in(category: &str) -> impl Iterator<Item = &'static str> {
    let everything = commands().flat_map(|spec| std::iter::once(spec).chain(spec.subcommands));
    let is_in = move |spec: &&Spec| {
        let words = category_words(spec);
        words.iter().any(|word| word[1..] == *category)
    };
    everything.filter(is_in).map(|spec| spec.name)
}

/// The ACL categories of a command: those in its spec, and those that follow from its flags
/// (`setImplicitACLCategories`).
fn category_words(spec: &Spec) -> Vec<&'static str> {
    let (flags, stated) = (spec.flags, spec.categories);
    let admin = flags.contains(Flags::ADMIN);
    let words = [
        (stated.contains(Categories::KEYSPACE), "@keyspace"),
        (
            flags.contains(Flags::READONLY) && !runs_script(spec),
            "@read",
        ),
        (flags.contains(Flags::WRITE), "@write"),
        (stated.contains(Categories::SET), "@set"),
        (stated.contains(Categories::SORTED_SET), "@sortedset"),
        (stated.contains(Categories::LIST), "@list"),
        (stated.contains(Categories::HASH), "@hash"),
        (stated.contains(Categories::STRING), "@string"),
        (stated.contains(Categories::BITMAP), "@bitmap"),
        (stated.contains(Categories::HYPERLOGLOG), "@hyperloglog"),
        (stated.contains(Categories::GEO), "@geo"),
        (stated.contains(Categories::STREAM), "@stream"),
        (admin || stated.contains(Categories::ADMIN), "@admin"),
        (flags.contains(Flags::FAST), "@fast"),
        (!flags.contains(Flags::FAST), "@slow"),
        (flags.contains(Flags::BLOCKING), "@blocking"),
        (
            admin || stated.contains(Categories::DANGEROUS),
            "@dangerous",
        ),
        (flags.contains(Flags::PUBSUB), "@pubsub"),
        (stated.contains(Categories::CONNECTION), "@connection"),
        (stated.contains(Categories::TRANSACTION), "@transaction"),
        (stated.contains(Categories::SCRIPTING), "@scripting"),
    ];
    chosen(words, |is_set| is_set)
}

fn chosen<T, const N: usize>(
    words: [(T, &'static str); N],
    is_set: impl Fn(T) -> bool,
) -> Vec<&'static str> {
    words
        .into_iter()
        .filter_map(|(flag, word)| is_set(flag).then_some(word))
        .collect()
}

/// `addReplyCommandKeySpecs`.
fn key_spec(keys: &KeySpec) -> Reply {
    let flags = keys.flags.iter().map(|&flag| Reply::Simple(flag.into()));
    let number = |value: usize| Reply::Integer(value as i64);
    let range = |(last, step): (isize, usize), limit| {
        let last = ("lastkey", Reply::Integer(last as i64));
        Some((
            "range",
            vec![last, ("keystep", number(step)), ("limit", number(limit))],
        ))
    };
    let counted = |step| {
        let indexes = [("keynumidx", 0), ("firstkey", 1), ("keystep", step)];
        Some((
            "keynum",
            indexes.map(|(name, index)| (name, number(index))).into(),
        ))
    };
    let keyword = |word| {
        let start = ("startfrom", number(keys.first));
        Some(("keyword", vec![("keyword", Reply::bulk(word)), start]))
    };
    let index = Some(("index", vec![("index", number(keys.first))]));
    let (begin, find) = match keys.find {
        FindKeys::Range { last, step } => (index, range((last, step), 0)),
        FindKeys::FirstOrKeyword => (index, range((0, 1), 0)),
        FindKeys::Counted => (index, counted(1)),
        FindKeys::CountedPairs => (index, counted(2)),
        FindKeys::Streams => (keyword("STREAMS"), range((-1, 1), 2)),
        FindKeys::After(option) => (keyword(option), range((0, 1), 0)),
        FindKeys::AfterStore | FindKeys::Unknown => (None, None),
    };
    Reply::fields(vec![
        ("flags", Reply::Set(flags.collect())),
        ("begin_search", key_search(begin)),
        ("find_keys", key_search(find)),
    ])
}

/// The `begin_search` or `find_keys` part of a key spec.
fn key_search(how: Option<(&'static str, Vec<(&'static str, Reply)>)>) -> Reply {
    let (kind, spec) = how.unwrap_or(("unknown", Vec::new()));
    Reply::fields(vec![
        ("type", Reply::bulk(kind)),
        ("spec", Reply::fields(spec)),
    ])
}

/// Unlike `COMMAND INFO`, this omits unknown names.
fn docs(call: &mut Call<'_>) -> Outcome {
    let names = &call.words[2..];
    let specs: Vec<&'static Spec> = if names.is_empty() {
        listed(call).collect()
    } else {
        names.iter().filter_map(|name| named(call, name)).collect()
    };
    Ok(Reply::Map(specs.into_iter().map(documentation).collect()))
}

fn documentation(spec: &'static Spec) -> (Reply, Reply) {
    let mut pairs = vec![
        ("summary", Reply::bulk(spec.summary)),
        ("since", Reply::bulk(spec.since)),
        ("group", Reply::bulk(spec.group)),
    ];
    if let Some(arguments) = syntax::arguments(spec.name) {
        pairs.push(("arguments", arguments));
    }
    if !spec.subcommands.is_empty() {
        let subcommands = spec.subcommands.iter().map(documentation);
        pairs.push(("subcommands", Reply::Map(subcommands.collect())));
    }
    (Reply::bulk(spec.name), Reply::fields(pairs))
}

fn list(call: &mut Call<'_>) -> Outcome {
    let is_listed: Box<dyn Fn(&Spec) -> bool> = match &call.words[2..] {
        [] => Box::new(|_| true),
        [filter, kind, value] if filter.eq_ignore_ascii_case(b"filterby") => {
            let value = value.clone();
            match kind.to_ascii_lowercase().as_slice() {
                // There are no modules.
                b"module" => Box::new(|_| false),
                b"aclcat" => Box::new(move |spec| {
                    category_words(spec)
                        .iter()
                        .any(|word| word.as_bytes()[1..].eq_ignore_ascii_case(&value))
                }),
                b"pattern" => {
                    Box::new(move |spec| glob::matches(&value, spec.name.as_bytes(), true))
                }
                _ => return Err(CommandError::SYNTAX),
            }
        }
        _ => return Err(CommandError::SYNTAX),
    };
    let everything = commands().flat_map(|spec| std::iter::once(spec).chain(spec.subcommands));
    let names = everything
        .chain(missing::specs(engine(call)))
        .filter(|spec| is_listed(spec));
    Ok(Reply::Array(
        names.map(|spec| Reply::bulk(spec.name)).collect(),
    ))
}

/// A flag of key specs whose other flags depend on the arguments of the command.
const VARIABLE: &str = "variable_flags";

fn get_keys(call: &mut Call<'_>) -> Outcome {
    let found = keys_of(call)?;
    Ok(Reply::Array(
        found.into_iter().map(|(key, _)| key).collect(),
    ))
}

fn get_keys_and_flags(call: &mut Call<'_>) -> Outcome {
    let found = keys_of(call)?;
    let words = &call.words[2..];
    let says = |first: usize, name: &str| {
        words
            .iter()
            .skip(first)
            .any(|word| word.eq_ignore_ascii_case(name.as_bytes()))
    };
    let with_flags = |(key, keys): (Reply, &'static KeySpec)| {
        // `setGetKeys` and `bitfieldGetKeys`
        let flags = match words[0].to_ascii_lowercase().as_slice() {
            b"set" if !says(3, "get") => &["OW", "update"],
            b"bitfield" if !says(2, "set") && !says(2, "incrby") => &["RO", "access"],
            _ => keys.flags,
        };
        let flags = flags.iter().filter(|&&flag| flag != VARIABLE);
        let flags = flags.map(|&flag| Reply::Simple(flag.into()));
        Reply::Array(vec![key, Reply::Set(flags.collect())])
    };
    Ok(Reply::Array(found.into_iter().map(with_flags).collect()))
}

/// `getKeysSubcommandImpl`.
fn keys_of(call: &Call<'_>) -> Result<Vec<(Reply, &'static KeySpec)>, CommandError> {
    let words = &call.words[2..];
    let Some(spec) = lookup(words)
        .spec()
        .or_else(|| missing::spec_of(engine(call), words))
    else {
        return Err(CommandError::fixed("ERR Invalid command specified"));
    };
    // Shard channels are routed like keys, but they are not keys.
    let is_key = |keys: &KeySpec| !keys.flags.contains(&"not_key");
    if !spec.keys.iter().any(is_key) {
        return Err(CommandError::fixed("ERR The command has no key arguments"));
    }
    if !spec.takes(words.len()) {
        return Err(CommandError::fixed(
            "ERR Invalid number of arguments specified for command",
        ));
    }
    let indexes = spec.key_indices(words);
    let found: Vec<_> = indexes
        .map(|(index, keys)| (Reply::Bulk(words[index].clone()), keys))
        .collect();
    if found.is_empty() && !runs_script(spec) {
        return Err(CommandError::fixed(
            "ERR Invalid arguments specified for command",
        ));
    }
    Ok(found)
}
