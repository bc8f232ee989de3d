//! One operation of a client: what it asked for, and how that ended.

use serde::{Deserialize, Deserializer, Serialize};

use crate::scenario::hosts::{ClientNumber, NodeNumber};

/// What a client did. The time of the record is the end of the operation.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Operation {
    pub client: ClientNumber,
    /// Counts the operations of a client, from 0.
    pub number: u32,
    /// When the operation was due, in microseconds since the run began. The latency counts from
    /// here.
    pub issued_us: u64,
    #[serde(flatten)]
    pub access: Access,
    /// Digest of the key.
    pub key: u64,
    pub slot: u16,
    /// The node that answered; if there was no answer, the node that was asked last.
    pub node: Option<NodeNumber>,
    /// Requests sent for this operation, including redirects and retries.
    pub requests: u16,
    pub outcome: Outcome,
    /// The error behind [`Outcome::Error`]. Older logs do not have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refusal: Option<ErrorCode>,
}

impl Operation {
    /// The digest of [`Access::Write`]; `None` for a read.
    pub const fn write(&self) -> Option<u64> {
        self.access.write()
    }
}

/// What an operation did with its key. One enum for both kinds keeps a record within a cache line.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(from = "AccessFields", into = "AccessFields")]
pub enum Access {
    /// With the digest of the key and value (`redrill_node::write_digest`). The same digest is in `Fact::Wrote` of the node
    /// that executed the write, which is how the two are matched.
    Write(u64),
    Read(Returned),
}

/// The reply to a read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Returned {
    /// The read has failed, or it was that of a program, or the log is too old to say it.
    Unknown,
    NoKey,
    /// With the digest of the write that set the value.
    Value(u64),
}

impl Access {
    /// A write with this digest, or else a read whose reply is unknown.
    pub fn new(write: Option<u64>) -> Self {
        write.map_or(Self::Read(Returned::Unknown), Self::Write)
    }

    pub const fn write(self) -> Option<u64> {
        match self {
            Self::Write(digest) => Some(digest),
            Self::Read(_) => None,
        }
    }
}

/// An [`Access`] in a saved log. `returned` is missing if it is unknown, and `null` if there was no key.
#[derive(Serialize, Deserialize)]
struct AccessFields {
    write: Option<u64>,
    #[serde(
        default,
        deserialize_with = "present",
        skip_serializing_if = "Option::is_none"
    )]
    returned: Option<Option<u64>>,
}

/// By itself, serde would read `null` as a missing field.
fn present<'de, D: Deserializer<'de>>(field: D) -> Result<Option<Option<u64>>, D::Error> {
    Option::deserialize(field).map(Some)
}

impl From<AccessFields> for Access {
    fn from(fields: AccessFields) -> Self {
        match (fields.write, fields.returned) {
            (Some(digest), _) => Self::Write(digest),
            (None, None) => Self::Read(Returned::Unknown),
            (None, Some(None)) => Self::Read(Returned::NoKey),
            (None, Some(Some(digest))) => Self::Read(Returned::Value(digest)),
        }
    }
}

impl From<Access> for AccessFields {
    fn from(access: Access) -> Self {
        let returned = match access {
            Access::Write(_) | Access::Read(Returned::Unknown) => None,
            Access::Read(Returned::NoKey) => Some(None),
            Access::Read(Returned::Value(digest)) => Some(Some(digest)),
        };
        Self {
            write: access.write(),
            returned,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    Ok,
    /// No answer in time. The write may have been executed or not.
    Timeout,
    /// No connection to any node in time. The write was not executed.
    Unreachable,
    /// The connection broke after the request was sent. The write may have been executed or not.
    Lost,
    /// `-CLUSTERDOWN`
    ClusterDown,
    /// More `-MOVED` and `-ASK` replies than a client follows.
    TooManyRedirects,
    /// `-READONLY`, `-NOREPLICAS`, `-TRYAGAIN`, `-LOADING`, `-MASTERDOWN` or any other error.
    Error,
}

/// The first word of an error reply.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum ErrorCode {
    Busy,
    Loading,
    MasterDown,
    Misconf,
    NoAuth,
    NoReplicas,
    Oom,
    ReadOnly,
    TryAgain,
    /// Not an error reply: `WAIT` has returned with too few replicas.
    Wait,
    #[serde(other)]
    Other,
}

impl ErrorCode {
    const REPLIES: [(Self, &'static str); 9] = [
        (Self::Busy, "BUSY"),
        (Self::Loading, "LOADING"),
        (Self::MasterDown, "MASTERDOWN"),
        (Self::Misconf, "MISCONF"),
        (Self::NoAuth, "NOAUTH"),
        (Self::NoReplicas, "NOREPLICAS"),
        (Self::Oom, "OOM"),
        (Self::ReadOnly, "READONLY"),
        (Self::TryAgain, "TRYAGAIN"),
    ];

    pub(crate) fn of(reply: &str) -> Self {
        let first = reply.split(' ').next();
        let known = Self::REPLIES.iter().find(|(_, word)| Some(*word) == first);
        known.map_or(Self::Other, |(code, _)| *code)
    }

    /// As the server sends it.
    #[must_use]
    pub fn word(self) -> Option<&'static str> {
        let known = Self::REPLIES.iter().find(|(code, _)| *code == self);
        known.map(|(_, word)| *word)
    }
}
