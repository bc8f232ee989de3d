//! What a command of a client means for the event log.

use redrill_node::{
    Slot, Word, command_digest, key_digest, key_of_command, key_slot, write_digest,
};

/// The longest part of a command that messages show, characters.
const SHOWN_CHARACTERS: usize = 60;

#[derive(Clone, Debug)]
pub(super) struct Request {
    pub(super) sent_us: u64,
    pub(super) digest: u64,
    /// For messages: the name and the key. Other arguments can be passwords.
    pub(super) words: String,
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
    /// From now on, a request does not have exactly one reply.
    ChangesProtocol,
    /// A command without a key, such as `PING`.
    Other,
}

impl Request {
    pub(super) fn new(sent_us: u64, command: &[Word]) -> Self {
        let text = |index: usize| {
            let word = command.get(index);
            word.map_or_else(String::new, |word| {
                String::from_utf8_lossy(word).to_ascii_uppercase()
            })
        };
        let (name, key) = (text(0), key_of_command(command));
        let kind = match (name.as_str(), key) {
            ("SUBSCRIBE" | "PSUBSCRIBE" | "SSUBSCRIBE" | "MONITOR", _) => {
                RequestKind::ChangesProtocol
            }
            ("CLIENT", _) if text(1) == "REPLY" && text(2) != "ON" => RequestKind::ChangesProtocol,
            ("EXEC", _) => RequestKind::Execute,
            ("DISCARD" | "RESET", _) => RequestKind::Discard,
            ("WAIT", _) => RequestKind::Wait {
                replicas: text(1).parse().unwrap_or(i64::MAX),
            },
            (_, Some((key, writes))) => RequestKind::Key {
                key: key_digest(key),
                slot: key_slot(key),
                write: writes.then(|| match command {
                    [_, key, value, ..] if name == "SET" => write_digest(key, value),
                    _ => command_digest(command),
                }),
            },
            (_, None) => RequestKind::Other,
        };
        let words = match key {
            Some((key, _)) => format!("{name} {}", String::from_utf8_lossy(key)),
            None => name.clone(),
        };
        Self {
            sent_us,
            digest: command_digest(command),
            words: words.chars().take(SHOWN_CHARACTERS).collect(),
            kind,
            may_block: ["BL", "BR", "BZ", "XREAD"]
                .iter()
                .any(|start| name.starts_with(start)),
            is_abandoned: false,
        }
    }

    /// The same for a write that was refused, or that had no effect.
    pub(super) const fn without_write(mut self) -> Self {
        if let RequestKind::Key { write, .. } = &mut self.kind {
            *write = None;
        }
        self
    }
}
