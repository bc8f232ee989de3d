//! The reply to a command of a script.

use std::fmt;

use redrill_node::Reply as Sent;

/// The reply of a node, with the types of RESP2. It can be compared with a text or a number, and prints as `redis-cli --raw` does.
///
/// ```
/// # redrill::Drill::parse("")?.script(|cluster| {
/// assert_eq!(cluster.command("m1", "INCR orders")?.as_i64(), Some(1));
/// let reply = cluster.command("m1", "MGET orders {orders}:none")?;
/// let values = reply.as_array().ok_or("no array")?;
/// assert_eq!((values[0].as_str(), values[0].as_i64()), (Some("1"), Some(1)));
/// assert!(values[1].is_nil() && values[1].as_i64().is_none());
/// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Reply {
    Nil,
    Integer(i64),
    /// A simple or a bulk string.
    Text(String),
    /// A bulk string that is not UTF-8.
    Bytes(Vec<u8>),
    /// A map has its keys and values in turn.
    Array(Vec<Reply>),
    /// An error within an array, as in the reply to a script.
    Error(String),
}

impl Reply {
    #[must_use]
    pub const fn is_nil(&self) -> bool {
        matches!(self, Self::Nil)
    }

    #[must_use]
    pub fn as_str(&self) -> Option<&str> {
        if let Self::Text(text) = self {
            Some(text)
        } else {
            None
        }
    }

    /// Also for a text.
    #[must_use]
    pub fn as_bytes(&self) -> Option<&[u8]> {
        if let Self::Bytes(bytes) = self {
            Some(bytes)
        } else {
            self.as_str().map(str::as_bytes)
        }
    }

    /// Also for a text with a number, because `GET` gives a counter in that form.
    #[must_use]
    pub fn as_i64(&self) -> Option<i64> {
        if let Self::Integer(number) = self {
            Some(*number)
        } else {
            self.as_str()?.parse().ok()
        }
    }

    #[must_use]
    pub fn as_array(&self) -> Option<&[Self]> {
        if let Self::Array(items) = self {
            Some(items)
        } else {
            None
        }
    }

    pub(super) fn of(sent: Sent) -> Self {
        let text = |bytes: &[u8]| {
            String::from_utf8(bytes.to_vec())
                .map_or_else(|binary| Self::Bytes(binary.into_bytes()), Self::Text)
        };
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
            Self::Bytes(bytes) => write!(formatter, "{}", bytes.escape_ascii()),
            Self::Array(items) => {
                let lines: Vec<String> = items.iter().map(Self::to_string).collect();
                formatter.write_str(&lines.join("\n"))
            }
        }
    }
}

impl PartialEq<&str> for Reply {
    fn eq(&self, other: &&str) -> bool {
        self.as_str() == Some(other)
    }
}

impl PartialEq<String> for Reply {
    fn eq(&self, other: &String) -> bool {
        *self == other.as_str()
    }
}

impl PartialEq<i64> for Reply {
    fn eq(&self, other: &i64) -> bool {
        self.as_i64() == Some(*other)
    }
}
