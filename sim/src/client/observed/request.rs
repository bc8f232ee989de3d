//! What a command of a client means for the event log.

use super::subscriptions::Change;
use redrill_node::{Slot, Word, command_digest, key_digest, key_of_command, key_slot, sha1_hex};

use crate::client::digest_of_write;
use crate::log::attempt::{Attempt, Purpose, constant_part};
use crate::log::trace::{ClientNumber, NodeNumber};
use crate::scenario::command_table::flags;

/// The longest part of a key that the log has, characters.
const SHOWN_CHARACTERS: usize = 80;

/// The log has this many digits of the SHA-1 of a script.
const SHA1_DIGITS: usize = 7;

/// What libraries send by themselves, or around the commands of the application.
const UPKEEP: [&str; 22] = [
    "ASKING",
    "AUTH",
    "CLIENT",
    "CLUSTER",
    "COMMAND",
    "CONFIG",
    "DISCARD",
    "ECHO",
    "EXEC",
    "HELLO",
    "INFO",
    "MULTI",
    "PING",
    "QUIT",
    "READONLY",
    "READWRITE",
    "RESET",
    "SCRIPT",
    "SELECT",
    "UNWATCH",
    "WAIT",
    "WAITAOF",
];

/// Their name says little without their second word.
const HAVE_SUBCOMMANDS: [&str; 4] = ["CLIENT", "CLUSTER", "CONFIG", "SCRIPT"];

#[derive(Clone, Debug)]
pub(super) struct Request {
    pub(super) sent_us: u64,
    pub(super) digest: u64,
    /// Index of its attempt in the event log.
    pub(super) record: usize,
    pub(super) kind: RequestKind,
    /// It can wait for data for any length of time, as `BLPOP` does.
    pub(super) may_block: bool,
    /// The application no longer waits for the reply.
    pub(super) is_abandoned: bool,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum RequestKind {
    /// A command for a key.
    Key {
        key: u64,
        slot: Slot,
        write: Option<u64>,
    },
    /// `EXEC`.
    Execute,
    Discard,
    Wait {
        replicas: i64,
    },
    /// It gets a confirmation for each of its channels.
    Subscription {
        change: Change,
        channels: usize,
    },
    /// From now on, a request does not have exactly one reply.
    ChangesProtocol,
    /// A command without a key, such as `PING`.
    Other,
}

impl Request {
    pub(super) fn new(sent_us: u64, command: &[Word], record: usize) -> Self {
        let text = |index: usize| upper_case(command, index);
        let (name, key) = (text(0), key_of_command(command));
        let kind = match (name.as_str(), key) {
            _ if let Some(change) = Change::named(name.as_bytes()) => RequestKind::Subscription {
                change,
                channels: command.len() - 1,
            },
            ("MONITOR", _) => RequestKind::ChangesProtocol,
            ("CLIENT", _) if text(1) == "REPLY" && text(2) != "ON" => RequestKind::ChangesProtocol,
            ("EXEC", _) => RequestKind::Execute,
            ("DISCARD" | "RESET", _) => RequestKind::Discard,
            ("WAIT", _) => RequestKind::Wait {
                replicas: text(1).parse().unwrap_or(i64::MAX),
            },
            (_, Some((key, writes))) => RequestKind::Key {
                key: key_digest(key),
                slot: key_slot(key),
                write: writes.then(|| digest_of_write(command)),
            },
            (_, None) => RequestKind::Other,
        };
        Self {
            sent_us,
            digest: command_digest(command),
            record,
            kind,
            may_block: may_block(&name, command)
                || matches!(kind, RequestKind::Subscription { change, .. } if change.subscribes),
            is_abandoned: false,
        }
    }

    /// Its record. `command` is the one from which it was made.
    pub(super) fn attempt(
        &self,
        command: &[Word],
        client: ClientNumber,
        node: Option<NodeNumber>,
    ) -> Attempt {
        let mut name = upper_case(command, 0);
        let is_upkeep = UPKEEP.contains(&name.as_str());
        let purpose = if is_upkeep {
            Purpose::Upkeep
        } else {
            Purpose::Work
        };
        let expires_ms = expires_ms(&name, command);
        if HAVE_SUBCOMMANDS.contains(&name.as_str()) {
            name = format!("{name} {}", upper_case(command, 1));
        }
        let mut attempt = Attempt::new(client, node, purpose, &shown(&name));
        if let RequestKind::Key { slot, write, .. } = self.kind {
            let key = key_of_command(command).map(|it| shown(&String::from_utf8_lossy(it.0)));
            (attempt.key, attempt.slot, attempt.write) = (key, Some(slot), write);
        } else if let RequestKind::Subscription { .. } = self.kind {
            attempt.slot = key_of_command(command).map(|(channel, _)| key_slot(channel));
        }
        (attempt.expires_ms, attempt.may_block) = (expires_ms, self.may_block);
        attempt.qualifier = qualifier(&name, command).as_deref().map(shown);
        attempt
    }

    /// The same for a write that was refused, or that had no effect.
    pub(super) const fn without_write(mut self) -> Self {
        if let RequestKind::Key { write, .. } = &mut self.kind {
            *write = None;
        }
        self
    }
}

/// The table also calls commands blocking that wait only with an option, or only for replicas.
fn may_block(name: &str, command: &[Word]) -> bool {
    let has_option = || {
        command
            .iter()
            .any(|word| word.eq_ignore_ascii_case(b"BLOCK"))
    };
    flags(name).is_some_and(|flags| flags.may_block)
        && !UPKEEP.contains(&name)
        && (!name.starts_with("XREAD") || has_option())
}

/// See [`Attempt::qualifier`].
fn qualifier(name: &str, command: &[Word]) -> Option<String> {
    let text = |index: usize| Some(String::from_utf8_lossy(command.get(index)?).into_owned());
    let sha1 = match name {
        "EVAL" | "EVAL_RO" => sha1_hex(command.get(1)?),
        "EVALSHA" | "EVALSHA_RO" => text(1)?.to_ascii_lowercase(),
        "FCALL" | "FCALL_RO" => return text(1),
        "ZADD" => {
            let mut options = command
                .iter()
                .skip(2)
                .take_while(|word| word.iter().all(u8::is_ascii_alphabetic));
            return options
                .any(|word| word.eq_ignore_ascii_case(b"INCR"))
                .then(|| "INCR".to_owned());
        }
        "PUBLISH" | "SUBSCRIBE" | "PSUBSCRIBE" | "SSUBSCRIBE" => {
            return Some(constant_part(&text(1)?).to_owned());
        }
        "XACK" | "XAUTOCLAIM" | "XCLAIM" | "XPENDING" => return text(2),
        "XREADGROUP" => {
            let option = command
                .iter()
                .position(|word| word.eq_ignore_ascii_case(b"GROUP"))?;
            return text(option + 1);
        }
        _ => return None,
    };
    Some(sha1.chars().take(SHA1_DIGITS).collect())
}

fn upper_case(command: &[Word], index: usize) -> String {
    let word = command.get(index).map_or(&[][..], |it| it);
    String::from_utf8_lossy(&word[..word.len().min(SHOWN_CHARACTERS)]).to_ascii_uppercase()
}

/// Keys can be binary, and they are printed to terminals.
pub(super) fn shown(text: &str) -> Box<str> {
    let printable = |it: char| {
        if it.is_control() {
            char::REPLACEMENT_CHARACTER
        } else {
            it
        }
    };
    text.chars().take(SHOWN_CHARACTERS).map(printable).collect()
}

fn expires_ms(name: &str, command: &[Word]) -> Option<u64> {
    let option = |wanted| (3..command.len()).find(|index| upper_case(command, *index) == wanted);
    let (index, unit_ms) = match name {
        "SETEX" | "EXPIRE" => (2, 1_000),
        "PSETEX" | "PEXPIRE" => (2, 1),
        "SET" => {
            (option("EX").map(|it| (it + 1, 1_000))).or_else(|| Some((option("PX")? + 1, 1)))?
        }
        _ => return None,
    };
    upper_case(command, index)
        .parse::<u64>()
        .ok()?
        .checked_mul(unit_ms)
}
