//! Replies to clients. [`crate::formats::resp`] encodes them.

use std::borrow::Cow;

use crate::word::Word;

/// A reply to a client, independent of the RESP version.
#[derive(Clone, PartialEq, Debug)]
pub enum Reply {
    /// A simple string, such as `+OK`.
    Simple(Cow<'static, str>),
    /// An error such as `-ERR ...`: the text without the leading `-`.
    Error(Cow<'static, str>),
    /// An integer, such as `:1`.
    Integer(i64),
    /// A bulk string (`$`).
    Bulk(Word),
    /// Text that RESP3 marks with a format (`=`); a bulk string in RESP2.
    Verbatim(String),
    /// The same with another format than `txt`. Only scripts reply with it.
    Formatted([u8; 3], Box<[u8]>),
    /// `(123` in RESP3, a bulk string in RESP2. Only scripts reply with it.
    BigNumber(String),
    /// `$-1` in RESP2, `_` in RESP3.
    Nil,
    /// `*-1` in RESP2, `_` in RESP3.
    NilArray,
    /// An array (`*`).
    Array(Vec<Reply>),
    /// `%n` in RESP3, a flat array in RESP2.
    Map(Vec<(Reply, Reply)>),
    /// `~n` in RESP3, an array in RESP2.
    Set(Vec<Reply>),
    /// `,1.5` in RESP3, a bulk string in RESP2.
    Double(f64),
    /// The same with as few digits as needed, from Redis 7.2 on.
    ShortDouble(f64),
    /// `#t` in RESP3, `:1` in RESP2.
    Boolean(bool),
    /// An out-of-band message (`>n` in RESP3, an array in RESP2), such as a published message.
    Push(Vec<Reply>),
}

impl Reply {
    /// `+OK`.
    pub const OK: Self = Self::Simple(Cow::Borrowed("OK"));

    /// An error reply from a constant text.
    #[must_use]
    pub const fn error(text: &'static str) -> Self {
        Self::Error(Cow::Borrowed(text))
    }

    /// Writes doubles with as few digits as needed.
    #[must_use]
    pub(crate) fn with_short_doubles(self) -> Self {
        let all = |items: Vec<Self>| items.into_iter().map(Self::with_short_doubles).collect();
        match self {
            Self::Double(value) => Self::ShortDouble(value),
            Self::Array(items) => Self::Array(all(items)),
            Self::Set(items) => Self::Set(all(items)),
            Self::Push(items) => Self::Push(all(items)),
            Self::Map(pairs) => {
                let pairs = pairs.into_iter();
                let short = |(key, value): (Self, Self)| (key, value.with_short_doubles());
                Self::Map(pairs.map(short).collect())
            }
            Self::Simple(_)
            | Self::Error(_)
            | Self::Integer(_)
            | Self::Bulk(_)
            | Self::Verbatim(_)
            | Self::Formatted(..)
            | Self::BigNumber(_)
            | Self::Nil
            | Self::NilArray
            | Self::ShortDouble(_)
            | Self::Boolean(_) => self,
        }
    }

    /// A map with these names as keys.
    pub(crate) fn fields(fields: impl IntoIterator<Item = (&'static str, Self)>) -> Self {
        let pair = |(name, value)| (Self::bulk(name), value);
        Self::Map(fields.into_iter().map(pair).collect())
    }

    /// A bulk string.
    pub fn bulk(text: impl Into<Word>) -> Self {
        Self::Bulk(text.into())
    }
}
