//! `cjson.decode`

use mlua::{Error, Lua, Result, Table, Value};

use super::{Setting, Settings};
use crate::lua::arguments::Arguments;
use crate::lua::context::{VALUE_STEPS, charge};
use crate::lua::{MAX_DEPTH, errors};

/// The letter after a backslash, and the byte that it means.
pub(super) const ESCAPES: [(u8, u8); 8] = [
    (b'"', b'"'),
    (b'\\', b'\\'),
    (b'/', b'/'),
    (b'b', 8),
    (b't', b'\t'),
    (b'n', b'\n'),
    (b'f', 12),
    (b'r', b'\r'),
];

pub(super) fn decode(given: &Arguments<'_>, settings: &Settings) -> Result<Value> {
    let text = given.string(1)?;
    let text = &*text.as_bytes();
    if let [0, _, ..] | [_, 0, ..] = text {
        return Err(given.error("JSON parser does not support UTF-16 or UTF-32"));
    }
    charge(given.lua, text.len() / 4)?;
    let mut parser = Parser {
        lua: given.lua,
        settings,
        text,
        offset: 0,
        token_offset: 0,
    };
    let first = parser.token();
    let value = parser.value(first, 0)?;
    match parser.token() {
        Token::End => Ok(value),
        other => Err(parser.unexpected("the end", &other)),
    }
}

#[derive(PartialEq)]
enum Token {
    Punctuation(u8),
    String(Vec<u8>),
    Number(f64),
    Boolean(bool),
    Null,
    End,
    Invalid(&'static str),
}

struct Parser<'a> {
    lua: &'a Lua,
    settings: &'a Settings,
    text: &'a [u8],
    offset: usize,
    /// Where the last token began, or where it became invalid.
    token_offset: usize,
}

impl<'a> Parser<'a> {
    fn value(&mut self, first: Token, depth: usize) -> Result<Value> {
        charge(self.lua, VALUE_STEPS)?;
        Ok(match first {
            Token::String(text) => Value::String(self.lua.create_string(text)?),
            Token::Number(number) => Value::Number(number),
            Token::Boolean(flag) => Value::Boolean(flag),
            Token::Null => Value::NULL,
            Token::Punctuation(b'[') => Value::Table(self.table(b']', depth + 1)?),
            Token::Punctuation(b'{') => Value::Table(self.table(b'}', depth + 1)?),
            other => return Err(self.unexpected("value", &other)),
        })
    }

    /// The rest of an array or an object.
    fn table(&mut self, end: u8, depth: usize) -> Result<Table> {
        if depth > self.settings.get(Setting::DecodeDepth).min(MAX_DEPTH) {
            let at = self.offset;
            let text = format!("Found too many nested data structures ({depth}) at character {at}");
            return Err(errors::message(self.lua, text));
        }
        let (table, mut token) = (self.lua.create_table()?, self.token());
        if token == Token::Punctuation(end) {
            return Ok(table);
        }
        loop {
            let expected = if end == b']' {
                table.raw_push(self.value(token, depth)?)?;
                "comma or array end"
            } else {
                self.member(&table, token, depth)?;
                "comma or object end"
            };
            token = match self.token() {
                Token::Punctuation(b',') => self.token(),
                Token::Punctuation(found) if found == end => return Ok(table),
                other => return Err(self.unexpected(expected, &other)),
            };
        }
    }

    fn member(&mut self, object: &Table, first: Token, depth: usize) -> Result<()> {
        let Token::String(key) = first else {
            return Err(self.unexpected("object key string", &first));
        };
        let token = match self.token() {
            Token::Punctuation(b':') => self.token(),
            other => return Err(self.unexpected("colon", &other)),
        };
        let value = self.value(token, depth)?;
        object.raw_set(self.lua.create_string(key)?, value)
    }

    fn unexpected(&self, expected: &str, token: &Token) -> Error {
        let found = match token {
            Token::Punctuation(b'{') => "T_OBJ_BEGIN",
            Token::Punctuation(b'}') => "T_OBJ_END",
            Token::Punctuation(b'[') => "T_ARR_BEGIN",
            Token::Punctuation(b']') => "T_ARR_END",
            Token::Punctuation(b':') => "T_COLON",
            Token::Punctuation(_) => "T_COMMA",
            Token::String(_) => "T_STRING",
            Token::Number(_) => "T_NUMBER",
            Token::Boolean(_) => "T_BOOLEAN",
            Token::Null => "T_NULL",
            Token::End => "T_END",
            Token::Invalid(why) => why,
        };
        let at = self.token_offset + 1;
        errors::message(
            self.lua,
            format!("Expected {expected} but found {found} at character {at}"),
        )
    }

    fn rest(&self) -> &'a [u8] {
        &self.text[self.offset..]
    }

    fn token(&mut self) -> Token {
        while let [b' ' | b'\t' | b'\n' | b'\r', ..] = self.rest() {
            self.offset += 1;
        }
        self.token_offset = self.offset;
        let (token, len) = match self.rest() {
            [] | [0, ..] => (Token::End, 0),
            [byte, ..] if b"{}[]:,".contains(byte) => (Token::Punctuation(*byte), 1),
            [b'"', ..] => return self.string(),
            rest if rest.starts_with(b"true") => (Token::Boolean(true), 4),
            rest if rest.starts_with(b"false") => (Token::Boolean(false), 5),
            rest if rest.starts_with(b"null") => (Token::Null, 4),
            rest => self.number(rest),
        };
        self.offset += len;
        token
    }

    fn string(&mut self) -> Token {
        let mut string = Vec::new();
        self.offset += 1;
        let problem = loop {
            let (character, len) = match self.rest() {
                [] | [0, ..] => break "unexpected end of string",
                [b'"', ..] => {
                    self.offset += 1;
                    return Token::String(string);
                }
                rest @ [b'\\', b'u', ..] => match unicode_escape(rest) {
                    Some(character) => (character, 6 * character.len_utf16()),
                    None => break "invalid unicode escape code",
                },
                [b'\\', rest @ ..] => match ESCAPES.iter().find(|it| rest.starts_with(&[it.0])) {
                    Some(&(_, byte)) => (byte.into(), 2),
                    None => break "invalid escape code",
                },
                [byte, ..] => {
                    string.push(*byte);
                    self.offset += 1;
                    continue;
                }
            };
            string.extend(character.encode_utf8(&mut [0; 4]).bytes());
            self.offset += len;
        };
        self.token_offset = self.offset;
        Token::Invalid(problem)
    }

    /// The longest prefix that C's `strtod` reads, and its length.
    fn number(&self, text: &[u8]) -> (Token, usize) {
        const MAX_LEN: usize = 1100;
        let is_lenient = self.settings.get(Setting::DecodesInvalid) == 1;
        let is_standard = match text.strip_prefix(b"-").unwrap_or(text) {
            [b'0', b'x' | b'X' | b'0'..=b'9', ..] => false,
            digits => matches!(digits, [b'0'..=b'9', ..]),
        };
        let is_part = |byte: &&u8| byte.is_ascii_alphanumeric() || b"+-.".contains(byte);
        let longest = text.iter().take(MAX_LEN).take_while(is_part).count();
        let read = |len| {
            let digits = Value::String(self.lua.create_string(&text[..len]).ok()?);
            Some((Token::Number(self.lua.coerce_number(digits).ok()??), len))
        };
        let is_allowed = is_standard || (is_lenient && text[0] != b'.');
        let found = (1..=longest).rev().filter(|_| is_allowed).find_map(read);
        found.unwrap_or(match text[0] {
            b'-' | b'0'..=b'9' => (Token::Invalid("invalid number"), 0),
            b'+' if is_lenient => (Token::Invalid("invalid number"), 0),
            _ => (Token::Invalid("invalid token"), 0),
        })
    }
}

/// `\uXXXX`, or two of them for a surrogate pair.
fn unicode_escape(text: &[u8]) -> Option<char> {
    let units = text.as_chunks::<6>().0.iter().map_while(|escape| {
        let add = |sum: u16, &digit| Some(sum << 4 | char::from(digit).to_digit(16)? as u16);
        escape.strip_prefix(b"\\u")?.iter().try_fold(0, add)
    });
    char::decode_utf16(units).next()?.ok()
}
