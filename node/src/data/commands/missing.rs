//! Commands that real servers replicate and redrill does not have.
//!
//! A replica must not pass over a command of its master: both would have the same offset, but not the same data, and
//! after a failover the data would be gone. If the modelled server lacks the command too, the replica does what that
//! server does: it logs an error and continues. Otherwise it cannot follow this master.

use redrill_cluster::Engine;
use redrill_cluster::Engine::{
    Redis62, Redis70, Redis74, Redis80, Redis82, Redis84, Redis86, Redis88, Valkey72, Valkey81,
    Valkey90, Valkey91,
};

use super::error::CommandError;
use super::spec::lookup;
use crate::word::Word;

/// The first release lines that have something.
type Since = &'static [Engine];

const ALL: Since = &[Redis62, Valkey72];

/// Commands that change data, or may do so (`WRITE` and `MAY_REPLICATE` in `src/commands`).
const COMMANDS: &[(Since, &str)] = &[
    (
        ALL,
        "bitfield eval evalsha geoadd georadius georadiusbymember geosearchstore pfadd pfcount pfdebug pfmerge \
         xack xadd xautoclaim xclaim xdel xgroup xreadgroup xsetid xtrim",
    ),
    (&[Redis70, Valkey72], "fcall function"),
    (
        &[Redis74, Valkey90],
        "hexpire hexpireat hpersist hpexpire hpexpireat",
    ),
    (&[Redis80, Valkey90], "hgetex hsetex"),
    (&[Redis80, Valkey91], "hgetdel"),
    (&[Redis80], "sflush vadd vrem vsetattr"),
    (&[Redis82], "xackdel xdelex"),
    (&[Redis84, Valkey91], "msetex"),
    (&[Redis84], "delex trimslots"),
    (&[Redis86], "xcfgset xidmprecord"),
    (
        &[Redis88],
        "ardel ardelrange arinsert armset arring arseek arset increx xnack",
    ),
    (&[Valkey90], "delifeq"),
];

/// Options of commands that redrill has, and the index of the first word that can be one.
const OPTIONS: &[(Since, &str, usize, &str)] = &[
    (&[Redis84, Valkey81], "set", 3, "ifeq"),
    (&[Redis84], "set", 3, "ifne"),
    (&[Redis84], "set", 3, "ifdeq"),
    (&[Redis84], "set", 3, "ifdne"),
    (&[Redis88], "zunionstore", 4, "count"),
    (&[Redis88], "zinterstore", 4, "count"),
];

/// The name of a command, if an engine has it and redrill does not.
pub(crate) fn missing(engine: Engine, command: &[Word]) -> Option<String> {
    let name = String::from_utf8_lossy(command.first()?).to_ascii_lowercase();
    let shown = |option: &str| format!("{name}{option}").to_ascii_uppercase();
    if lookup(command).spec().is_some() {
        let mut options = OPTIONS.iter().filter(|option| option.1 == name);
        let used = options.find(|(since, _, first, option)| {
            let mut words = command.iter().skip(*first);
            engine.has_reached(since)
                && words.any(|word| word.eq_ignore_ascii_case(option.as_bytes()))
        });
        return used.map(|(.., option)| shown(&format!(" {option}")));
    }
    // Modules can be part of any server.
    let is_of_module = name.contains('.');
    let is_known = COMMANDS.iter().any(|(since, names)| {
        engine.has_reached(since) && names.split_ascii_whitespace().any(|known| known == name)
    });
    (is_of_module || is_known).then(|| shown(""))
}

/// Replaces the error of a command that only failed because redrill lacks it, or one of its options.
pub(super) fn explain(engine: Engine, command: &[Word], error: CommandError) -> CommandError {
    match missing(engine, command) {
        Some(name) => CommandError::err(format_args!("redrill does not support {name}")),
        None => error,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lacks(engine: Engine, line: &str) -> Option<String> {
        let words = line
            .split(' ')
            .map(|word| Word::copy_from_slice(word.as_bytes()));
        missing(engine, &words.collect::<Vec<_>>())
    }

    #[test]
    fn a_command_is_missing_if_the_modelled_server_has_it() {
        let is = |name: &str| Some(name.to_owned());
        assert_eq!(lacks(Redis70, "bitfield k SET u8 0 1"), is("BITFIELD"));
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
        for name in COMMANDS
            .iter()
            .flat_map(|(_, names)| names.split_ascii_whitespace())
        {
            let words = [Word::copy_from_slice(name.as_bytes())];
            let known = lookup(&words).spec();
            assert!(
                known.is_none_or(|spec| !spec.subcommands.is_empty()),
                "{name}"
            );
        }
    }
}
