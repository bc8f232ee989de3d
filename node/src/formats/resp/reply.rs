//! Decodes replies, as a client needs it.

use std::borrow::Cow;

use bytes::{Buf, BytesMut};

use crate::word::Word;

use super::error::RespError;
use super::{MAX_BULK_LEN, MAX_LINE_LEN, MAX_REPLY_DEPTH};
use crate::contract::reply::Reply;

/// Memory is reserved for at most this many elements before they arrive, because the stated count
/// may be wrong.
const ITEMS_RESERVED: usize = 64;

/// Decodes the reply at the start of `buf`, in RESP2 or RESP3. Returns it with its length in bytes,
/// or `None` if it is incomplete. Attributes are skipped. A big number becomes a bulk string, and a
/// bulk error (`!`) a normal error.
///
/// # Errors
/// [`RespError::Reply`] if the bytes are not RESP, are nested deeper than [`MAX_REPLY_DEPTH`] or
/// state a length above the limit. The rest of the stream cannot be decoded then.
pub fn decode_reply(buf: &[u8]) -> Result<Option<(Reply, usize)>, RespError> {
    ReplyDecoder::default().resume(buf)
}

/// Decodes the replies of one connection, as [`decode_reply`] does. It keeps the elements of an incomplete reply: a long
/// array arrives in thousands of segments, and to begin again after each would take quadratic time.
#[derive(Clone, Debug, Default)]
pub struct ReplyDecoder {
    /// How much of the current reply is decoded, bytes.
    offset: usize,
    /// The outermost one first.
    open: Vec<Aggregate>,
}

impl ReplyDecoder {
    /// Removes the next reply from the start of `buf`. `None` if it is incomplete; until the next call, the caller may only
    /// append to `buf`.
    ///
    /// # Errors
    /// Those of [`decode_reply`].
    pub fn next(&mut self, buf: &mut BytesMut) -> Result<Option<Reply>, RespError> {
        Ok(self.resume(buf)?.map(|(reply, len)| {
            buf.advance(len);
            reply
        }))
    }

    fn resume(&mut self, buf: &[u8]) -> Result<Option<(Reply, usize)>, RespError> {
        loop {
            let reply = match self.open.pop_if(|it| it.missing == 0) {
                Some(Aggregate { items, finish, .. }) => finish(items),
                None => match self.read_part(buf) {
                    Ok(Part::Whole(reply)) => reply,
                    Ok(Part::Start(aggregate)) => {
                        self.open.push(aggregate);
                        continue;
                    }
                    Err(Stop::Incomplete) => return Ok(None),
                    Err(Stop::Invalid(error)) => return Err(error),
                },
            };
            let Some(outer) = self.open.last_mut() else {
                return Ok(Some((reply, std::mem::take(&mut self.offset))));
            };
            outer.items.push(reply);
            outer.missing -= 1;
        }
    }

    fn read_part(&mut self, buf: &[u8]) -> Result<Part, Stop> {
        let offset = self.offset;
        if self.open.len() == MAX_REPLY_DEPTH {
            return Err(invalid(offset, "at most 32 levels of nesting", b"more"));
        }
        let mut reader = Reader { buf, offset };
        let part = reader.part()?;
        self.offset = reader.offset;
        Ok(part)
    }
}

/// A reply that consists of other replies.
#[derive(Clone, Debug)]
struct Aggregate {
    items: Vec<Reply>,
    missing: usize,
    finish: fn(Vec<Reply>) -> Reply,
}

enum Part {
    Whole(Reply),
    Start(Aggregate),
}

impl Part {
    fn start(missing: usize, finish: fn(Vec<Reply>) -> Reply) -> Self {
        let items = Vec::with_capacity(missing.min(ITEMS_RESERVED));
        Self::Start(Aggregate {
            items,
            missing,
            finish,
        })
    }
}

fn map_of(items: Vec<Reply>) -> Reply {
    let mut items = items.into_iter();
    Reply::Map(std::iter::from_fn(|| items.next().zip(items.next())).collect())
}

/// The last item is the reply that the attributes describe.
fn without_attributes(mut items: Vec<Reply>) -> Reply {
    items.pop().unwrap_or(Reply::Nil)
}

enum Stop {
    Incomplete,
    Invalid(RespError),
}

struct Reader<'a> {
    buf: &'a [u8],
    offset: usize,
}

impl<'a> Reader<'a> {
    fn part(&mut self) -> Result<Part, Stop> {
        let start = self.offset;
        let kind = *self.buf.get(start).ok_or(Stop::Incomplete)?;
        self.offset += 1;
        Ok(Part::Whole(match kind {
            b'+' => Reply::Simple(self.text()?),
            b'-' => Reply::Error(self.text()?),
            b':' => Reply::Integer(self.parsed("an integer")?),
            b'$' => self.bulk()?.map_or(Reply::Nil, Reply::Bulk),
            b'*' => match self.count(true)? {
                Some(count) => return Ok(Part::start(count, Reply::Array)),
                None => Reply::NilArray,
            },
            b'_' => self.null()?,
            b'#' => self.boolean()?,
            b',' => Reply::Double(self.parsed("a number, inf, -inf or nan")?),
            b'(' => self.big_number()?,
            b'!' => Reply::Error(lossy(&self.present_bulk()?)),
            b'=' => self.verbatim()?,
            b'~' => return Ok(Part::start(self.present_count()?, Reply::Set)),
            b'>' => return Ok(Part::start(self.present_count()?, Reply::Push)),
            b'%' => return Ok(Part::start(2 * self.present_count()?, map_of)),
            b'|' => {
                return Ok(Part::start(
                    2 * self.present_count()? + 1,
                    without_attributes,
                ));
            }
            other => {
                let expected = "a reply type, one of + - : $ * _ # , ( ! = ~ > % |";
                return Err(invalid(start, expected, &[other]));
            }
        }))
    }

    fn present_count(&mut self) -> Result<usize, Stop> {
        Ok(self.count(false)?.unwrap_or(0))
    }

    fn null(&mut self) -> Result<Reply, Stop> {
        let start = self.offset;
        match self.line()? {
            [] => Ok(Reply::Nil),
            other => Err(invalid(start, "nothing after _", other)),
        }
    }

    fn boolean(&mut self) -> Result<Reply, Stop> {
        let start = self.offset;
        match self.line()? {
            b"t" => Ok(Reply::Boolean(true)),
            b"f" => Ok(Reply::Boolean(false)),
            other => Err(invalid(start, "t or f", other)),
        }
    }

    fn big_number(&mut self) -> Result<Reply, Stop> {
        let start = self.offset;
        let line = self.line()?;
        let digits = line.strip_prefix(b"-").unwrap_or(line);
        if digits.is_empty() || !digits.iter().all(u8::is_ascii_digit) {
            return Err(invalid(start, "an integer", line));
        }
        Ok(Reply::Bulk(Word::copy_from_slice(line)))
    }

    fn verbatim(&mut self) -> Result<Reply, Stop> {
        let start = self.offset;
        let bytes = self.present_bulk()?;
        match bytes.get(3) {
            Some(b':') => Ok(Reply::Verbatim(lossy(&bytes[4..]).into_owned())),
            Some(_) | None => Err(invalid(start, "three letters and a colon", &bytes)),
        }
    }

    fn present_bulk(&mut self) -> Result<Word, Stop> {
        let start = self.offset;
        let null = || invalid(start, "a length from 0", b"-1");
        self.bulk()?.ok_or_else(null)
    }

    /// Reads the length, the bytes and the line break after them. `None` for a null.
    fn bulk(&mut self) -> Result<Option<Word>, Stop> {
        let start = self.offset;
        let Some(len) = self.count(true)? else {
            return Ok(None);
        };
        if len > MAX_BULK_LEN {
            let expected = "a length up to 536870912";
            return Err(invalid(start, expected, len.to_string().as_bytes()));
        }
        let bytes = self.buf.get(self.offset..self.offset + len);
        let bytes = bytes.ok_or(Stop::Incomplete)?;
        self.offset += len;
        let end = self.offset;
        match &self.buf[end..] {
            [b'\r', b'\n', ..] => self.offset += 2,
            [] | [b'\r'] => return Err(Stop::Incomplete),
            other => {
                let shown = &other[..other.len().min(2)];
                return Err(invalid(end, "a line break after the bulk", shown));
            }
        }
        Ok(Some(Word::copy_from_slice(bytes)))
    }

    /// Reads a number of elements or bytes. If `nullable`, -1 means null and gives `None`.
    fn count(&mut self, nullable: bool) -> Result<Option<usize>, Stop> {
        let start = self.offset;
        let line = self.line()?;
        let parsed = std::str::from_utf8(line)
            .ok()
            .and_then(|line| line.parse().ok());
        match parsed {
            Some(-1_i64) if nullable => Ok(None),
            Some(count @ 0..=0xffff_ffff) => Ok(Some(count as usize)),
            Some(_) | None => Err(invalid(start, "a length from 0 to 4294967295", line)),
        }
    }

    fn parsed<T: std::str::FromStr>(&mut self, expected: &'static str) -> Result<T, Stop> {
        let start = self.offset;
        let line = self.line()?;
        let parsed = std::str::from_utf8(line)
            .ok()
            .and_then(|line| line.parse().ok());
        parsed.ok_or_else(|| invalid(start, expected, line))
    }

    fn text(&mut self) -> Result<Cow<'static, str>, Stop> {
        self.line().map(|line| match line {
            b"OK" => Cow::Borrowed("OK"),
            other => lossy(other),
        })
    }

    /// Reads a line and its line break. Returns the line without the line break.
    fn line(&mut self) -> Result<&'a [u8], Stop> {
        let start = self.offset;
        let rest = &self.buf[start..];
        let window = &rest[..rest.len().min(MAX_LINE_LEN + 1)];
        let Some(len) = window.iter().position(|&byte| byte == b'\r') else {
            if rest.len() > MAX_LINE_LEN {
                let shown = &rest[..16];
                return Err(invalid(start, "a line of at most 65536 bytes", shown));
            }
            return Err(Stop::Incomplete);
        };
        match rest.get(len + 1) {
            Some(b'\n') => {
                self.offset += len + 2;
                Ok(&rest[..len])
            }
            Some(other) => Err(invalid(start + len + 1, "a line feed", &[*other])),
            None => Err(Stop::Incomplete),
        }
    }
}

fn invalid(offset: usize, expected: &'static str, found: &[u8]) -> Stop {
    let found = format!("\"{}\"", found[..found.len().min(64)].escape_ascii());
    Stop::Invalid(RespError::Reply {
        offset,
        expected,
        found,
    })
}

fn lossy(bytes: &[u8]) -> Cow<'static, str> {
    Cow::Owned(String::from_utf8_lossy(bytes).into_owned())
}
