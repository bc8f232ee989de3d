//! `struct`: binary records, with the sizes and the byte order of x86-64.

use mlua::{Lua, LuaString, MultiValue, Result, Table, Value};

use super::arguments::{Arguments, MAX_VALUES, define, truncated};
use super::context::{BYTES_PER_STEP, append, charge};

const MAX_INTEGER_BYTES: usize = 32;

pub(super) fn library(lua: &Lua) -> Result<Table> {
    let library = lua.create_table()?;
    define(lua, &library, "pack", pack)?;
    define(lua, &library, "unpack", unpack)?;
    define(lua, &library, "size", size)?;
    Ok(library)
}

struct Field {
    letter: u8,
    /// Bytes before it, for its alignment.
    padding: usize,
    /// 0 if it depends on the value.
    len: usize,
}

/// Reads the format, which is the first argument.
struct Format<'a> {
    given: &'a Arguments<'a>,
    letters: std::iter::Peekable<std::vec::IntoIter<u8>>,
    is_big_endian: bool,
    alignment: usize,
}

impl<'a> Format<'a> {
    fn new(given: &'a Arguments<'a>) -> Result<Self> {
        let letters = given.string(1)?.as_bytes().to_vec();
        charge(given.lua, letters.len())?;
        Ok(Self {
            given,
            letters: letters.into_iter().peekable(),
            is_big_endian: false,
            alignment: 1,
        })
    }

    fn number_or(&mut self, default: usize) -> Result<usize> {
        let mut number = None;
        while let Some(digit) = self.letters.next_if(u8::is_ascii_digit) {
            number = Some(number.unwrap_or(0) * 10 + u64::from(digit - b'0'));
            if number > Some(i32::MAX as u64) {
                return Err(self.given.error("integral size overflow"));
            }
        }
        Ok(number.map_or(default, |number| number as usize))
    }

    /// The next field, if the last one ended at `offset`.
    fn next(&mut self, offset: usize) -> Result<Option<Field>> {
        self.read_modes()?;
        let Some(letter @ 1..) = self.letters.next() else {
            return Ok(None);
        };
        let len = match letter {
            b's' => 0,
            b'b' | b'B' | b'x' => 1,
            b'h' | b'H' => 2,
            b'f' => 4,
            b'l' | b'L' | b'T' | b'd' => 8,
            b'c' => self.number_or(1)?,
            b'i' | b'I' => self.number_or(4)?,
            _ => {
                let text = format!("invalid format option '{}'", char::from(letter));
                return Err(self.given.bad(1, text));
            }
        };
        let unit = match (letter, len) {
            (b'c', _) => 1,
            (_, ..=MAX_INTEGER_BYTES) => len.clamp(1, self.alignment),
            _ => {
                let text =
                    format!("integral size {len} is larger than limit of {MAX_INTEGER_BYTES}");
                return Err(self.given.error(text));
            }
        };
        let padding = (unit - (offset & (unit - 1))) & (unit - 1);
        Ok(Some(Field {
            letter,
            padding,
            len,
        }))
    }

    fn read_modes(&mut self) -> Result<()> {
        while let Some(mode) = self.letters.next_if(|letter| b" <>!".contains(letter)) {
            match mode {
                b' ' => {}
                b'!' => self.alignment = self.number_or(8)?,
                _ => self.is_big_endian = mode == b'>',
            }
            if !self.alignment.is_power_of_two() {
                let text = format!("alignment {} is not a power of 2", self.alignment);
                return Err(self.given.error(text));
            }
        }
        Ok(())
    }

    fn encode(&self, field: &Field, number: f64) -> Vec<u8> {
        let bits = match field.letter {
            b'f' => (number as f32).to_bits().into(),
            b'd' => number.to_bits(),
            _ if number < 0.0 => truncated(number) as u64,
            _ => number as u64,
        };
        let mut bytes = bits.to_le_bytes().to_vec();
        bytes.resize(field.len, 0);
        if self.is_big_endian {
            bytes.reverse();
        }
        bytes
    }

    fn decode(&self, field: &Field, bytes: &[u8]) -> f64 {
        let add = |sum: u64, &byte| sum << 8 | u64::from(byte);
        let bits = match self.is_big_endian {
            true => bytes.iter().fold(0, add),
            false => bytes.iter().rfold(0, add),
        };
        let unused = 64 - 8 * field.len.clamp(1, 8);
        match field.letter {
            b'f' => f32::from_bits(bits as u32).into(),
            b'd' => f64::from_bits(bits),
            b'a'.. => ((bits as i64) << unused >> unused) as f64,
            _ => bits as f64,
        }
    }
}

fn pack(mut given: Arguments<'_>) -> Result<LuaString> {
    // Upstream reports a missing value as nil.
    given.values.push_back(Value::Nil);
    let (mut format, mut out, mut position) = (Format::new(&given)?, Vec::new(), 1);
    while let Some(field) = format.next(out.len())? {
        out.resize(out.len() + field.padding, 0);
        position += usize::from(field.letter != b'x');
        let bytes = match field.letter {
            b'x' => vec![0],
            b's' => given.string(position)?.as_bytes_with_nul().to_vec(),
            b'c' if field.len == 0 => given.string(position)?.as_bytes().to_vec(),
            b'c' => match given.string(position)?.as_bytes().get(..field.len) {
                Some(start) => start.to_vec(),
                None => return Err(given.bad(position + 1, "string too short")),
            },
            _ => format.encode(&field, given.number(position)?),
        };
        append(given.lua, &mut out, &bytes)?;
    }
    given.lua.create_string(out)
}

/// Returns the values, and the position after them.
fn unpack(mut given: Arguments<'_>) -> Result<MultiValue> {
    given.values.truncate(3);
    let (lua, mut format, data) = (given.lua, Format::new(&given)?, given.string(2)?);
    let data = &*data.as_bytes();
    let Some(mut offset) = (given.integer_or(3, 1)? as usize).checked_sub(1) else {
        return Err(given.bad(3, "offset must be 1 or greater"));
    };
    let too_short = || given.bad(2, "data string too short");
    let mut values = MultiValue::new();
    while let Some(field) = format.next(offset)? {
        offset = offset.saturating_add(field.padding);
        let rest = data.get(offset..).ok_or_else(too_short)?;
        let len = match (field.letter, field.len) {
            _ if values.len() == MAX_VALUES => Err("stack overflow (too many results)"),
            (b's', _) => memchr::memchr(0, rest).ok_or("unfinished string in data"),
            (b'c', 0) => (lua.coerce_number(values.pop_back().unwrap_or_default())?)
                .map(|len| truncated(len) as usize)
                .ok_or("format 'c0' needs a previous size"),
            (_, len) => Ok(len),
        };
        let len = len.map_err(|text| given.error(text))?;
        let bytes = rest.get(..len).ok_or_else(too_short)?;
        charge(lua, len / BYTES_PER_STEP)?;
        offset += len + usize::from(field.letter == b's');
        match field.letter {
            b'x' => {}
            b'c' | b's' => values.push_back(Value::String(lua.create_string(bytes)?)),
            _ => values.push_back(Value::Number(format.decode(&field, bytes))),
        }
    }
    values.push_back(Value::Number(offset as f64 + 1.0));
    Ok(values)
}

fn size(given: Arguments<'_>) -> Result<usize> {
    let (mut format, mut size) = (Format::new(&given)?, 0);
    while let Some(field) = format.next(size)? {
        size += match (field.letter, field.len) {
            (b's', _) => return Err(given.bad(1, "option 's' has no fixed size")),
            (b'c', 0) => return Err(given.bad(1, "option 'c0' has no fixed size")),
            (_, len) => field.padding + len,
        };
    }
    Ok(size)
}
