//! What a program of the user has asked of the cluster, and what it got.
//!
//! An operation is what the measures count. An attempt is what a person looks for: each connect and each command, with its
//! name and key. It is recorded when it begins, so that a step can wait for it and a command without a reply is in the log too.
//! The record is completed when it ends.

use serde::{Deserialize, Serialize};

use crate::scenario::hosts::{ClientNumber, NodeNumber};
use crate::scenario::passwords::HIDDEN;

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Attempt {
    pub client: ClientNumber,
    /// `None` if no node has the address.
    pub node: Option<NodeNumber>,
    pub purpose: Purpose,
    /// The name in upper case, such as `INCRBY` or `CLUSTER SLOTS`. Arguments can be secret, so the log has no values.
    pub command: Box<str>,
    /// The beginning of its first key, as text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<Box<str>>,
    /// What else tells commands apart: a consumer group, a function, the `INCR` of `ZADD`, the beginning of a script's SHA-1, or a channel up to its id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub qualifier: Option<Box<str>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slot: Option<u16>,
    /// As in an operation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub write: Option<u64>,
    /// The time to live that it gives to its key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_ms: Option<u64>,
    /// Whether it can wait for any length of time, as `BLPOP` and a subscription do.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_block: bool,
    pub end: End,
    /// `None` while it is open.
    pub ended_us: Option<u64>,
    /// The code of an error, or `nil`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reply: Option<Box<str>>,
    /// Whether the baseline shows that the program need not send such a command to this shard again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_last_needed: bool,
}

/// The `command` of a message that a subscriber has received.
pub const MESSAGE: &str = "MESSAGE";

/// These errors say that a node lacks what the program has set up, as a replica does after a failover.
const LACKS_SETUP: [&str; 4] = ["NOSCRIPT", "NOGROUP", "NOPERM", "WRONGPASS"];

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Purpose {
    Connect,
    /// What libraries send by themselves, such as `AUTH`, `PING` and `CLUSTER SLOTS`.
    Upkeep,
    Work,
    /// Of Pub/Sub. The program has received it, and not sent it.
    Message,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum End {
    Open,
    Succeeded,
    /// An error about the command itself, such as `WRONGTYPE`.
    Rejected,
    /// `MOVED` or `ASK`.
    Redirected,
    /// An error about the cluster, such as `CLUSTERDOWN`.
    Failed,
    /// The program stopped waiting.
    TimedOut,
    Disconnected,
    /// Of a connect.
    Refused,
    /// We cannot read the connection from here on, for example after `MONITOR`.
    Unread,
}

/// What follows the name of a program in the `after` of a step that waits for one of its commands.
pub const VERBS: [&str; 3] = ["writes", "reads", "sends"];

impl Attempt {
    #[must_use]
    pub fn is_subscription(&self) -> bool {
        ["SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE"].contains(&&*self.command)
    }

    pub(crate) fn new(
        client: ClientNumber,
        node: Option<NodeNumber>,
        purpose: Purpose,
        command: &str,
    ) -> Self {
        Self {
            client,
            node,
            purpose,
            command: command.into(),
            key: None,
            qualifier: None,
            slot: None,
            write: None,
            expires_ms: None,
            may_block: false,
            end: End::Open,
            ended_us: None,
            reply: None,
            is_last_needed: false,
        }
    }

    /// The first word of its key, which usually says what the key is for: `order` in `order:17`. It is empty if the key has
    /// none before its first id.
    #[must_use]
    pub fn key_word(&self) -> Option<&str> {
        let mut words = words_in(constant_part(self.key.as_deref()?));
        Some(words.next().unwrap_or_default())
    }

    /// All words of its key, also ids.
    pub(crate) fn key_words(&self) -> impl Iterator<Item = &str> {
        words_in(self.key.as_deref().unwrap_or_default())
    }

    /// `INCRBY spent:ann`
    #[must_use]
    pub fn words(&self) -> String {
        match &self.key {
            Some(key) => format!("{} {key}", self.command),
            None => self.command.to_string(),
        }
    }

    /// A step can wait for the beginning of this line: `shop writes spent:ann with INCRBY`. The key comes before the command,
    /// so that a drill still applies after the program has been corrected.
    #[must_use]
    pub fn line(&self, program: &str) -> Option<String> {
        let ([writes, reads, sends], command) = (VERBS, &self.command);
        match (self.purpose, &self.key, self.write) {
            (Purpose::Connect | Purpose::Message, ..) => None,
            (_, Some(key), Some(_)) => Some(format!("{program} {writes} {key} with {command}")),
            (_, Some(key), None) => Some(format!("{program} {reads} {key} with {command}")),
            (_, None, _) => Some(format!("{program} {sends} {command}")),
        }
    }

    /// A worker that stops waiting for a job has not seen a failure.
    #[must_use]
    pub fn has_failed(&self) -> bool {
        matches!(self.end, End::Failed | End::Disconnected | End::Refused)
            || self.end == End::TimedOut && !self.may_block
    }

    /// Whether it is what the program is there for.
    #[must_use]
    pub const fn is_progress(&self) -> bool {
        matches!(self.purpose, Purpose::Work | Purpose::Message)
    }

    /// When it was served. An error such as `WRONGTYPE` is an answer, but a `SET NX` that is refused is no success.
    pub(crate) fn success_us(&self) -> Option<u64> {
        let is_refused = &*self.command == "SET" && self.reply.as_deref() == Some("nil");
        let is_served = matches!(self.end, End::Succeeded | End::Rejected);
        (is_served && !is_refused && !self.lacks_setup()).then_some(self.ended_us?)
    }

    pub(crate) fn lacks_setup(&self) -> bool {
        self.reply
            .as_deref()
            .is_some_and(|code| LACKS_SETUP.contains(&code))
    }

    pub(crate) fn is_redirected(&self) -> bool {
        self.end == End::Redirected
    }

    /// The log has no operation for a failed connect, because the program never sent its command.
    #[must_use]
    pub fn is_failed_connect(&self) -> bool {
        self.purpose == Purpose::Connect && self.has_failed()
    }

    #[must_use]
    pub const fn is_unanswered(&self) -> bool {
        matches!(self.end, End::Open | End::TimedOut | End::Disconnected)
    }
}

fn words_in(key: &str) -> impl Iterator<Item = &str> {
    let is_separator = |letter: char| !letter.is_alphanumeric() && !"-_".contains(letter);
    key.split(is_separator).filter(|word| !word.is_empty())
}

/// A key up to its first word with a digit, which is usually an id.
#[must_use]
pub fn constant_part(key: &str) -> &str {
    let key = key.split(HIDDEN).next().unwrap_or(key);
    let is_variable = |letter: char| !letter.is_ascii_graphic() || letter.is_ascii_digit();
    match key.find(is_variable) {
        Some(at) => key[..at].trim_end_matches(|letter: char| letter.is_ascii_alphabetic()),
        None => key,
    }
}

/// Whether the `after` of a step is about a command of this program. Case is ignored.
#[must_use]
pub fn is_about(text: &str, program: &str) -> bool {
    let text = text.to_lowercase();
    let starts = |verb: &&str| text.starts_with(&format!("{} {verb}", program.to_lowercase()));
    VERBS.iter().any(starts)
}

/// An unusually long time in which a program sent no write to a shard, or no read.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Silence {
    pub client: ClientNumber,
    /// That of its last command.
    pub slot: u16,
    pub is_write: bool,
    pub from_us: u64,
    pub to_us: u64,
}

/// An unusually long time in which one kind of command had no success.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Gap {
    pub client: ClientNumber,
    /// Such as `RPOP mail`.
    pub kind: Box<str>,
    /// That of its last command.
    pub slot: Option<u16>,
    pub is_write: bool,
    pub from_us: u64,
    pub to_us: u64,
}

/// A kind of command that a program keeps sending without faults, and that is not back at its usual rate.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Shortfall {
    pub client: ClientNumber,
    /// As in a [`Gap`].
    pub kind: Box<str>,
    /// If it is only about the slots of this first master.
    pub shard: Option<NodeNumber>,
    /// Otherwise it is too rare, and chance can explain the difference.
    pub is_proved: bool,
    /// Its last success.
    pub success_us: Option<u64>,
    /// Its successes at the end, and without faults. `None` for a command that waits, such as a subscription.
    pub per_hour: Option<[u64; 2]>,
    /// Its last command, or a later connect to that node that has failed.
    pub last: Option<Attempt>,
}
