//! Commands that real servers have and redrill does not.
//!
//! A client gets an error that says so. `COMMAND` lists them, because cluster clients look up the keys there and would
//! otherwise refuse the command with a misleading error of their own.
//!
//! A replica must not pass over a command of its master: both would have the same offset, but not the same data, and
//! after a failover the data would be gone. If the modelled server lacks the command too, the replica does what that
//! server does: it logs an error and continues. Otherwise it cannot follow this master.

use std::sync::LazyLock;

use redrill_cluster::Engine;
use redrill_cluster::Engine::{
    Redis62, Redis70, Redis74, Redis80, Redis82, Redis84, Redis86, Redis88, Valkey72, Valkey80,
    Valkey81, Valkey90, Valkey91,
};

use super::error::CommandError;
use super::shapes::{CHANGE_KEY, READ_KEY, SINCE_7_2, Since};
use super::spec::{FindKeys, Flags, Group, KeySpec, Spec, command, found_by, key, lookup};
use crate::word::Word;

const ALL: Since = &[Redis62, Valkey72];

/// What a client needs to know to route a command.
type Shape = (Flags, &'static [KeySpec]);

const READS: Shape = (Flags::READONLY, READ_KEY);
const WRITES: Shape = (Flags::WRITE, CHANGE_KEY);
const WRITES_SECOND: Shape = (Flags::WRITE, &[key(2, &["RW", "access"])]);
const WRITES_PAIRS: Shape = (
    Flags::WRITE,
    &[found_by(1, FindKeys::CountedPairs, &["OW", "update"])],
);
const WRITES_SLOTS: Shape = (Flags::WRITE, &[]);
const ROUTED: Shape = (Flags::READONLY, &[key(1, &["not_key"])]);
const KEYLESS: Shape = (Flags::empty(), &[]);

/// Each command as `name/arity`.
const COMMANDS: &[(Since, Shape, &str)] = &[
    (
        ALL,
        KEYLESS,
        "acl|genpass/-2 acl|load/2 acl|save/2 failover/-1 latency|graph/3 module/-2 pfselftest/1",
    ),
    (ALL, WRITES_SECOND, "pfdebug/3"),
    (&[Redis70, Valkey72], KEYLESS, "acl|dryrun/-4"),
    (SINCE_7_2, KEYLESS, "client|no-touch/3 waitaof/4"),
    (
        &[Redis74, Valkey90],
        WRITES,
        "hexpire/-6 hexpireat/-6 hpersist/-5 hpexpire/-6 hpexpireat/-6",
    ),
    (
        &[Redis74, Valkey90],
        READS,
        "hexpiretime/-5 hpexpiretime/-5 hpttl/-5 httl/-5",
    ),
    (&[Redis80, Valkey90], WRITES, "hgetex/-5 hsetex/-6"),
    (&[Redis80, Valkey91], WRITES, "hgetdel/-5"),
    (&[Redis80], WRITES, "vadd/-5 vrem/3 vsetattr/4"),
    (
        &[Redis80],
        READS,
        "vcard/2 vdim/2 vemb/-3 vgetattr/3 vinfo/2 vlinks/-3 vrandmember/-2 vsim/-4",
    ),
    (&[Redis80], WRITES_SLOTS, "sflush/-3"),
    (&[Redis82, Valkey80], KEYLESS, "cluster|slot-stats/-4"),
    (&[Redis82], WRITES, "xackdel/-6 xdelex/-5"),
    (&[Redis82], READS, "vismember/3"),
    (&[Redis84, Valkey91], WRITES_PAIRS, "msetex/-4"),
    (&[Redis84], WRITES, "delex/-2"),
    (&[Redis84], READS, "digest/2 vrange/-4"),
    (&[Redis84], WRITES_SLOTS, "trimslots/-5"),
    (&[Redis86], WRITES, "xcfgset/-2 xidmprecord/5"),
    (&[Redis86], KEYLESS, "hotkeys/-2"),
    (
        &[Redis88],
        WRITES,
        "ardel/-3 ardelrange/-4 arinsert/-3 armset/-4 arring/-4 arseek/3 arset/-4 increx/-2 \
         xnack/-7",
    ),
    (
        &[Redis88],
        READS,
        "arcount/2 arget/3 argetrange/4 argrep/-6 arinfo/-2 arlastitems/-3 arlen/2 armget/-3 \
         arnext/2 arop/-5 arscan/-4",
    ),
    (&[Valkey80], KEYLESS, "client|capa/-3 script|show/3"),
    (&[Valkey81], KEYLESS, "client|import-source/3 commandlog/-2"),
    (&[Valkey90], WRITES, "delifeq/3"),
    (&[Valkey90], WRITES_SLOTS, "cluster|flushslot/-3"),
    (&[Valkey91], ROUTED, "clusterscan/-2"),
];

static SPECS: LazyLock<Vec<(Since, Spec)>> = LazyLock::new(|| {
    let mut specs = Vec::new();
    for &(since, (flags, keys), names) in COMMANDS {
        for (name, arity) in names.split(' ').filter_map(|entry| entry.split_once('/')) {
            let arity = arity.parse().unwrap_or(-1);
            let spec = command(name, arity, flags, |call| {
                Err(CommandError::unknown_command(call.words))
            });
            let spec = spec.group(Group::SERVER);
            let summary = "redrill does not support this command.";

            specs.push((
                since,
                Spec {
                    keys,
                    summary,
                    ..spec
                },
            ));
        }
    }
    specs
});

/// Options of commands that redrill has.
const OPTIONS: &[(Since, &str, &str)] = &[
    (&[Redis84, Valkey81], "set", "ifeq"),
    (&[Redis84], "set", "ifne ifdeq ifdne"),
    (&[Redis82], "bitop", "diff diff1 andor one"),
    (&[Redis82], "xadd xtrim", "keepref delref acked"),
    (&[Redis84], "xreadgroup", "claim"),
    (&[Redis86], "xadd", "idmp idmpauto"),
    (&[Redis88], "zunion zinter zunionstore zinterstore", "count"),
    (&[Valkey90], "geosearch geosearchstore", "bypolygon"),
];

/// Longer names are not commands of modules, bytes.
const MAX_NAME_LEN: usize = 64;

/// The commands and subcommands that an engine has and redrill does not.
pub(super) fn specs(engine: Engine) -> impl Iterator<Item = &'static Spec> {
    SPECS
        .iter()
        .filter_map(move |(since, spec)| engine.has_reached(since).then_some(spec))
}

/// The one of [`specs`] that a command line calls.
pub(super) fn spec_of(engine: Engine, command: &[Word]) -> Option<&'static Spec> {
    specs(engine).find(|spec| {
        let mut words = command.iter();
        spec.name
            .split('|')
            .all(|name| words.next().is_some_and(|word| is_one_of(word, name)))
    })
}

/// The name of a command or of its option, if an engine has it and redrill does not.
pub(crate) fn missing(engine: Engine, command: &[Word]) -> Option<String> {
    let name = if let Some(spec) = lookup(command).spec() {
        let option = missing_option(engine, spec.name, command)?;
        format!("{} {}", spec.name, option.escape_ascii())
    } else if let Some(spec) = spec_of(engine, command) {
        spec.name.replace('|', " ")
    } else {
        // Modules can be part of any server.
        let is_of_module = |name: &&Word| name.contains(&b'.') && name.len() <= MAX_NAME_LEN;
        command
            .first()
            .filter(is_of_module)?
            .escape_ascii()
            .to_string()
    };
    Some(name.to_ascii_uppercase())
}

fn missing_option<'a>(engine: Engine, name: &str, command: &'a [Word]) -> Option<&'a Word> {
    let mut of_command = OPTIONS
        .iter()
        .filter(|(since, names, _)| engine.has_reached(since) && is_one_of(name.as_bytes(), names));
    of_command.find_map(|(.., options)| {
        option_words(name, command)?
            .iter()
            .find(|word| is_one_of(word, options))
    })
}

/// The words that can be options. Keys, fields and values may have the same names.
fn option_words<'a>(name: &str, command: &'a [Word]) -> Option<&'a [Word]> {
    let index_of = |option| command.iter().rposition(|word| is_one_of(word, option));
    match name {
        "bitop" => command.get(1..2),
        "set" | "geosearchstore" => command.get(3..),
        "xreadgroup" => command.get(4..index_of("streams")?),
        "xtrim" | "geosearch" => command.get(2..),
        "xadd" => {
            let is_known = |index: usize| {
                is_one_of(&command[index], "nomkstream maxlen minid limit")
                    || (index > 2 && is_one_of(&command[index - 1], "maxlen minid limit ~ ="))
            };
            let index = (2..command.len()).find(|&index| !is_known(index))?;
            command.get(index..=index)
        }
        _ => command.get(index_of("aggregate")? + 1..),
    }
}

fn is_one_of(word: &[u8], names: &str) -> bool {
    names
        .split(' ')
        .any(|name| word.eq_ignore_ascii_case(name.as_bytes()))
}

/// Replaces the error of a command that only failed because redrill lacks it, or one of its options.
pub(super) fn explain(engine: Engine, command: &[Word], error: CommandError) -> CommandError {
    match missing(engine, command) {
        Some(name) => CommandError::err(format_args!(
            "redrill does not support {name}: use --server to run a real server"
        )),
        None => error,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data::commands::spec::by_full_name;

    fn lacks(engine: Engine, line: &str) -> Option<String> {
        let words = line
            .split(' ')
            .map(|word| Word::copy_from_slice(word.as_bytes()));
        missing(engine, &words.collect::<Vec<_>>())
    }

    #[test]
    fn a_command_is_missing_if_the_modelled_server_has_it() {
        let is = |name: &str| Some(name.to_owned());
        assert_eq!(lacks(Redis70, "acl genpass"), is("ACL GENPASS"));
        assert_eq!(
            lacks(Redis82, "XADD k MAXLEN ~ 5 ACKED * f v"),
            is("XADD ACKED")
        );
        assert_eq!(lacks(Redis82, "XADD limit 1-1 acked yes"), None);
        assert_eq!(lacks(Redis74, "HEXPIRE k 1 FIELDS 1 f"), is("HEXPIRE"));
        assert_eq!(lacks(Redis70, "HEXPIRE k 1 FIELDS 1 f"), None);
        assert_eq!(lacks(Valkey81, "SET k v IFEQ w"), is("SET IFEQ"));
        assert_eq!(lacks(Redis70, "SET k v IFEQ w"), None);
        assert_eq!(lacks(Valkey81, "SET ifeq ifeq"), None);
        assert_eq!(lacks(Redis70, "JSON.SET k $ 1"), is("JSON.SET"));
        assert_eq!(lacks(Redis70, "NONSENSE"), None);
    }

    #[test]
    fn redrill_has_no_command_of_the_list() {
        for (_, spec) in SPECS.iter() {
            assert!(
                by_full_name(spec.name.as_bytes()).is_none(),
                "{}",
                spec.name
            );
        }
    }
}
