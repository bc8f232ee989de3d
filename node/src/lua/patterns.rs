//! Lua's patterns. The matcher of Lua 5.1 can overflow the stack, and nothing interrupts it while it
//! backtracks for hours. This one limits its depth and counts its steps.

use std::ops::Range;

use mlua::{Lua, MultiValue, Result, Value};

use super::context::{BYTES_PER_STEP, charge};
use super::{MAX_DEPTH, errors};

const MAX_CAPTURES: usize = 32;

#[derive(Clone, Copy)]
enum Capture {
    /// `()`
    Position(usize),
    Open(usize),
    Closed(usize, usize),
}

pub(super) struct Matcher<'a> {
    lua: &'a Lua,
    text: &'a [u8],
    captures: Vec<Capture>,
    depth: usize,
}

/// The offset after a match, if there is one.
type End = Result<Option<usize>>;

impl<'a> Matcher<'a> {
    pub(super) const fn new(lua: &'a Lua, text: &'a [u8]) -> Self {
        Self {
            lua,
            text,
            captures: Vec::new(),
            depth: 0,
        }
    }

    /// The first match that begins at `from`, or later unless it `is_anchored`.
    pub(super) fn find(
        &mut self,
        pattern: &[u8],
        from: usize,
        is_anchored: bool,
    ) -> Result<Option<Range<usize>>> {
        let pattern = &pattern[..memchr::memchr(0, pattern).unwrap_or(pattern.len())];
        let last = if is_anchored { from } else { self.text.len() };
        for start in from..=last {
            self.captures.clear();
            if let Some(end) = self.attempt(pattern, start)? {
                return Ok(Some(start..end));
            }
        }
        Ok(None)
    }

    /// A capture of the last match. Without captures, the `whole` match is the first one.
    pub(super) fn capture(&self, index: usize, whole: &Range<usize>) -> Result<Value> {
        let range = match self.captures.get(index) {
            Some(&Capture::Position(at)) => return Ok(Value::Number((at + 1) as f64)),
            Some(&Capture::Closed(start, end)) => start..end,
            Some(Capture::Open(_)) => return self.refuse("unfinished capture"),
            None if index == 0 => whole.clone(),
            None => return self.refuse("invalid capture index"),
        };
        self.lua.create_string(&self.text[range]).map(Value::String)
    }

    /// All captures, but at least `min`.
    pub(super) fn captures(&self, min: usize, whole: &Range<usize>) -> Result<MultiValue> {
        let indexes = 0..self.captures.len().max(min);
        indexes.map(|index| self.capture(index, whole)).collect()
    }

    fn refuse<T>(&self, text: &str) -> Result<T> {
        Err(errors::message(self.lua, text))
    }

    /// Matches the rest of a pattern, at a place to which we may have to backtrack.
    fn attempt(&mut self, pattern: &[u8], at: usize) -> End {
        if self.depth == MAX_DEPTH {
            return self.refuse("pattern too complex");
        }
        charge(self.lua, 2 + pattern.len() / BYTES_PER_STEP)?;
        self.depth += 1;
        let end = self.sequence(pattern, at);
        self.depth -= 1;
        end
    }

    fn sequence(&mut self, mut pattern: &[u8], mut at: usize) -> End {
        loop {
            let (end, rest) = match pattern {
                [] => return Ok(Some(at)),
                [b'$'] => return Ok((at == self.text.len()).then_some(at)),
                [b'(', b')', rest @ ..] => return self.open(Capture::Position(at), rest, at),
                [b'(', rest @ ..] => return self.open(Capture::Open(at), rest, at),
                [b')', rest @ ..] => return self.close(rest, at),
                [b'%', b'b', open, close, rest @ ..] => (self.balanced(*open, *close, at)?, rest),
                [b'%', b'b', ..] => return self.refuse("unbalanced pattern"),
                [b'%', b'f', b'[', ..] => {
                    let (set, rest) = self.split_item(&pattern[2..])?;
                    let is_in = |at| accepts(set, self.text.get(at).copied().unwrap_or(0));
                    (
                        (!is_in(at.wrapping_sub(1)) && is_in(at)).then_some(at),
                        rest,
                    )
                }
                [b'%', b'f', ..] => return self.refuse("missing '[' after '%f' in pattern"),
                [b'%', digit @ b'0'..=b'9', rest @ ..] => (self.repeated(*digit, at)?, rest),
                _ => match self.split_item(pattern)? {
                    (item, [b'-', rest @ ..]) => return self.shortest(item, rest, at),
                    (item, [b'?', rest @ ..]) => return self.longest(item, (0, 1), rest, at),
                    (item, [b'*', rest @ ..]) => return self.longest(item, (0, !0), rest, at),
                    (item, [b'+', rest @ ..]) => return self.longest(item, (1, !0), rest, at),
                    (item, rest) => (self.has(item, at).then_some(at + 1), rest),
                },
            };
            let Some(end) = end else { return Ok(None) };
            (pattern, at) = (rest, end);
        }
    }

    /// Splits off what matches one byte: `a`, `.`, `%d` or `[a-z]`.
    fn split_item<'p>(&self, pattern: &'p [u8]) -> Result<(&'p [u8], &'p [u8])> {
        let mut len = match pattern {
            [b'%'] => return self.refuse("malformed pattern (ends with '%')"),
            [b'%', ..] => return Ok(pattern.split_at(2)),
            [b'[', b'^', ..] => 2,
            [b'[', ..] => 1,
            _ => return Ok(pattern.split_at(1)),
        };
        while let Some(&byte) = pattern.get(len) {
            len += if byte == b'%' { 2 } else { 1 };
            if pattern.get(len) == Some(&b']') {
                return Ok(pattern.split_at(len + 1));
            }
        }
        self.refuse("malformed pattern (missing ']')")
    }

    fn has(&self, item: &[u8], at: usize) -> bool {
        self.text.get(at).is_some_and(|&byte| accepts(item, byte))
    }

    fn longest(&mut self, item: &[u8], (min, max): (usize, usize), rest: &[u8], at: usize) -> End {
        let mut count = 0;
        while count < max && self.has(item, at + count) {
            charge(self.lua, 1 + item.len() / BYTES_PER_STEP)?;
            count += 1;
        }
        let mut counts = (min..=count).rev();
        counts
            .find_map(|count| self.attempt(rest, at + count).transpose())
            .transpose()
    }

    fn shortest(&mut self, item: &[u8], rest: &[u8], mut at: usize) -> End {
        loop {
            let end = self.attempt(rest, at)?;
            if end.is_some() || !self.has(item, at) {
                return Ok(end);
            }
            at += 1;
        }
    }

    fn open(&mut self, capture: Capture, rest: &[u8], at: usize) -> End {
        if self.captures.len() == MAX_CAPTURES {
            return self.refuse("too many captures");
        }
        self.captures.push(capture);
        let end = self.attempt(rest, at)?;
        if end.is_none() {
            self.captures.pop();
        }
        Ok(end)
    }

    fn close(&mut self, rest: &[u8], at: usize) -> End {
        for index in (0..self.captures.len()).rev() {
            if let Capture::Open(start) = self.captures[index] {
                self.captures[index] = Capture::Closed(start, at);
                let end = self.attempt(rest, at)?;
                if end.is_none() {
                    self.captures[index] = Capture::Open(start);
                }
                return Ok(end);
            }
        }
        self.refuse("invalid pattern capture")
    }

    /// `%b()`
    fn balanced(&self, open: u8, close: u8, at: usize) -> End {
        let Some(inner) = self.text[at..].strip_prefix(&[open]) else {
            return Ok(None);
        };
        let mut depth = 1;
        let len = inner.iter().position(|&byte| {
            depth += if byte == close {
                -1
            } else {
                i64::from(byte == open)
            };
            depth == 0
        });
        charge(self.lua, len.unwrap_or(inner.len()))?;
        Ok(len.map(|len| at + len + 2))
    }

    /// `%1`
    fn repeated(&self, digit: u8, at: usize) -> End {
        match self.captures.get(usize::from(digit.wrapping_sub(b'1'))) {
            Some(&Capture::Closed(start, end)) => {
                charge(self.lua, (end - start) / BYTES_PER_STEP)?;
                let is_same = self.text[at..].starts_with(&self.text[start..end]);
                Ok(is_same.then_some(at + end - start))
            }
            Some(Capture::Position(_)) => Ok(None),
            _ => self.refuse("invalid capture index"),
        }
    }
}

fn accepts(item: &[u8], byte: u8) -> bool {
    match item {
        [b'.'] => true,
        [b'%', class] => is_in_class(*class, byte),
        [b'[', b'^', set @ .., b']'] => !is_in_set(set, byte),
        [b'[', set @ .., b']'] => is_in_set(set, byte),
        _ => item == [byte],
    }
}

fn is_in_set(mut set: &[u8], byte: u8) -> bool {
    loop {
        let is_in;
        (is_in, set) = match set {
            [] => return false,
            [b'%', class, rest @ ..] => (is_in_class(*class, byte), rest),
            [low, b'-', high, rest @ ..] => ((*low..=*high).contains(&byte), rest),
            [single, rest @ ..] => (*single == byte, rest),
        };
        if is_in {
            return true;
        }
    }
}

const fn is_in_class(class: u8, byte: u8) -> bool {
    let is_in = match class.to_ascii_lowercase() {
        b'a' => byte.is_ascii_alphabetic(),
        b'c' => byte.is_ascii_control(),
        b'd' => byte.is_ascii_digit(),
        b'l' => byte.is_ascii_lowercase(),
        b'p' => byte.is_ascii_punctuation(),
        b's' => matches!(byte, b' ' | b'\t'..=b'\r'),
        b'u' => byte.is_ascii_uppercase(),
        b'w' => byte.is_ascii_alphanumeric(),
        b'x' => byte.is_ascii_hexdigit(),
        b'z' => byte == 0,
        _ => return class == byte,
    };
    is_in == class.is_ascii_lowercase()
}
