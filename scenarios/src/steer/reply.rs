//! The reply to a command of a script.

use std::fmt;

use redrill_node::Reply as Sent;

/// The reply of a node, with the types of RESP2. It can be compared with a text or a number, and prints as `redis-cli --raw` does.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Reply {
    Nil,
    Integer(i64),
    /// A simple or a bulk string. Bytes that are not UTF-8 are replaced.
    Text(String),
    /// A map has its keys and values in turn.
    Array(Vec<Reply>),
    /// An error within an array, as in the reply to a script.
    Error(String),
}

impl Reply {
    pub(super) fn of(sent: Sent) -> Self {
        let text = |bytes: &[u8]| Self::Text(String::from_utf8_lossy(bytes).into_owned());
        match sent {
            Sent::Nil | Sent::NilArray => Self::Nil,
            Sent::Integer(number) => Self::Integer(number),
            Sent::Boolean(truth) => Self::Integer(truth.into()),
            Sent::Simple(line) => Self::Text(line.into_owned()),
            Sent::Verbatim(line) | Sent::BigNumber(line) => Self::Text(line),
            Sent::Bulk(bytes) => text(&bytes),
            Sent::Formatted(_, bytes) => text(&bytes),
            Sent::Double(number) | Sent::ShortDouble(number) => Self::Text(number.to_string()),
            Sent::Error(error) => Self::Error(error.into_owned()),
            Sent::Array(items) | Sent::Set(items) | Sent::Push(items) => {
                Self::Array(items.into_iter().map(Self::of).collect())
            }
            Sent::Map(pairs) => {
                let items = pairs.into_iter().flat_map(<[Sent; 2]>::from);
                Self::Array(items.map(Self::of).collect())
            }
        }
    }
}

impl fmt::Display for Reply {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Nil => Ok(()),
            Self::Integer(number) => write!(formatter, "{number}"),
            Self::Text(text) | Self::Error(text) => formatter.write_str(text),
            Self::Array(items) => {
                let lines: Vec<String> = items.iter().map(Self::to_string).collect();
                formatter.write_str(&lines.join("\n"))
            }
        }
    }
}

impl PartialEq<&str> for Reply {
    fn eq(&self, other: &&str) -> bool {
        matches!(self, Self::Text(text) if text == other)
    }
}

impl PartialEq<String> for Reply {
    fn eq(&self, other: &String) -> bool {
        *self == other.as_str()
    }
}

impl PartialEq<i64> for Reply {
    fn eq(&self, other: &i64) -> bool {
        // `GET` gives a counter as a text.
        *self == Self::Integer(*other)
            || matches!(self, Self::Text(text) if text.parse() == Ok(*other))
    }
}
