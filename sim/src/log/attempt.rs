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
    /// What else tells commands apart: a consumer group, a function, the beginning of a script's SHA-1, or a channel up to its id.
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
    /// Whether it can wait for any length of time, as `BLPOP` does.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_block: bool,
    pub end: End,
    /// `None` while it is open.
    pub ended_us: Option<u64>,
    /// The code of an error, or `nil`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reply: Option<Box<str>>,
    /// Only for the last command of its kind, and only if the run was compared with one without faults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub without_faults: Option<WithoutFaults>,
    /// Only for the first failure of a program: a kind of command that it sent once at most, but keeps sending without faults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prevented: Option<Box<str>>,
}

/// What a run without faults shows about a kind of command that has stopped.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WithoutFaults {
    GoesOn,
    Ends,
    /// It goes on, but so rarely that chance can explain the difference.
    TooRare,
    /// With faults, other keys or another program have taken its place.
    Replaced,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Purpose {
    Connect,
    /// What libraries send by themselves, such as `AUTH`, `PING` and `CLUSTER SLOTS`.
    Upkeep,
    Work,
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
    /// We cannot read the connection from here on, for example after `SUBSCRIBE`.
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
            without_faults: None,
            prevented: None,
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
            (Purpose::Connect, ..) => None,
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

    /// Whether the run without faults shows that the program has no more such commands to send.
    pub(crate) const fn is_last_needed(&self) -> bool {
        matches!(
            self.without_faults,
            Some(WithoutFaults::Ends | WithoutFaults::Replaced)
        )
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
    /// Whether it also pauses for so long without faults.
    pub is_usual: bool,
}
