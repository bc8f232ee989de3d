//! Parses the ids that clients send (`streamGenericParseIDOrReply`).

use crate::data::commands::error::CommandError;
use crate::data::store::stream::StreamId;
use crate::word::Word;

const INVALID: CommandError =
    CommandError::fixed("ERR Invalid stream ID specified as stream command argument");

const MAX_LEN: usize = 127;

/// The id that `XADD` asks for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum NewId {
    /// `*`
    Now,
    /// `5-*`
    NextIn(u64),
    Exact(StreamId),
}

impl NewId {
    pub(super) fn parse(word: &[u8]) -> Result<Self, CommandError> {
        match word {
            b"*" => Ok(Self::Now),
            [ms @ .., b'-', b'*'] => number(ms).map(Self::NextIn),
            _ => exact(word).map(Self::Exact),
        }
    }

    /// The id of the entry that follows `last`.
    pub(super) fn after(self, last: StreamId, now_ms: i64) -> Result<StreamId, CommandError> {
        let next = last.next().ok_or(CommandError::fixed(
            "ERR The stream has exhausted the last possible ID, unable to add more items",
        ))?;
        let first_in = |ms| StreamId { ms, seq: 0 };
        let id = match self {
            Self::Now => first_in(now_ms.max(0) as u64).max(next),
            Self::NextIn(ms) if ms == next.ms => next,
            Self::NextIn(ms) => first_in(ms),
            Self::Exact(id) => id,
        };
        (id > last).then_some(id).ok_or(CommandError::fixed(
            "ERR The ID specified in XADD is equal or smaller than the target stream top item",
        ))
    }
}

/// `5-1`, or `5` for `5-0`.
pub(super) fn exact(word: &[u8]) -> Result<StreamId, CommandError> {
    parse(word, 0)
}

pub(super) fn all_exact(words: &[Word]) -> Result<Vec<StreamId>, CommandError> {
    words.iter().map(|word| exact(word)).collect()
}

/// Also `-` and `+`, the lowest and the highest id.
pub(super) fn bound(word: &[u8], default_seq: u64) -> Result<StreamId, CommandError> {
    match word {
        b"-" => Ok(StreamId::ZERO),
        b"+" => Ok(StreamId::MAX),
        _ => parse(word, default_seq),
    }
}

/// The first id of a range. A leading `(` excludes the given one.
pub(super) fn start(word: &[u8]) -> Result<StreamId, CommandError> {
    let Some(excluded) = word.strip_prefix(b"(") else {
        return bound(word, 0);
    };
    let id = parse(excluded, 0)?.next();
    id.ok_or(CommandError::fixed("ERR invalid start ID for the interval"))
}

/// The last id of a range.
pub(super) fn end(word: &[u8]) -> Result<StreamId, CommandError> {
    let Some(excluded) = word.strip_prefix(b"(") else {
        return bound(word, u64::MAX);
    };
    let id = parse(excluded, u64::MAX)?.previous();
    id.ok_or(CommandError::fixed("ERR invalid end ID for the interval"))
}

fn parse(word: &[u8], default_seq: u64) -> Result<StreamId, CommandError> {
    if word.len() > MAX_LEN {
        return Err(INVALID);
    }
    let mut parts = word.splitn(2, |&byte| byte == b'-').map(number);
    Ok(StreamId {
        ms: parts.next().ok_or(INVALID)??,
        seq: parts.next().unwrap_or(Ok(default_seq))?,
    })
}

/// Like C's `strtoull`, this accepts leading spaces, zeros and `+`.
fn number(digits: &[u8]) -> Result<u64, CommandError> {
    let text = std::str::from_utf8(digits.trim_ascii_start()).ok();
    text.and_then(|text| text.parse().ok()).ok_or(INVALID)
}
