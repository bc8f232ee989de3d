//! `cmsgpack`: MessagePack as in lua-cmsgpack 0.4, which has neither binary nor extension types.

use mlua::{Lua, LuaString, MultiValue, Result, Table, Value};

use super::arguments::{Arguments, MAX_VALUES, define, number_of, truncated};
use super::context::{BYTES_PER_STEP, VALUE_STEPS, append, charge};
use super::{MAX_DEPTH, errors, key_order};

/// Deeper tables are packed as nil, so that cycles end.
const MAX_PACKED_DEPTH: usize = 16;

pub(super) fn library(lua: &Lua) -> Result<Table> {
    let library = lua.create_table()?;
    define(lua, &library, "pack", pack)?;
    define(lua, &library, "unpack", |given| unpack(given, 0, 0))?;
    define(lua, &library, "unpack_one", |given| {
        let offset = given.integer_or(2, 0)?;
        unpack(given, 1, offset)
    })?;
    define(lua, &library, "unpack_limit", |given| {
        let (limit, offset) = (given.integer(2)?, given.integer_or(3, 0)?);
        unpack(given, limit, offset)
    })?;
    library.set("_NAME", "cmsgpack")?;
    library.set("_VERSION", "lua-cmsgpack 0.4.0")?;
    Ok(library)
}

fn pack(given: Arguments<'_>) -> Result<LuaString> {
    if given.len() == 0 {
        return Err(given.bad(0, "MessagePack pack needs input."));
    }
    let (lua, out) = (given.lua, Vec::new());
    let mut packer = Packer { lua, out };
    for value in given.values {
        packer.value(&value, 0)?;
    }
    lua.create_string(packer.out)
}

struct Packer<'a> {
    lua: &'a Lua,
    out: Vec<u8>,
}

impl Packer<'_> {
    /// A marker, and the lowest `len` bytes of a number.
    fn put(&mut self, marker: u8, number: u64, len: usize) -> Result<()> {
        self.out.push(marker);
        append(self.lua, &mut self.out, &number.to_be_bytes()[8 - len..])
    }

    fn value(&mut self, value: &Value, depth: usize) -> Result<()> {
        charge(self.lua, VALUE_STEPS)?;
        match (value, number_of(value)) {
            (_, Some(number)) => self.number(number),
            (Value::Boolean(flag), _) => self.put(0xc2 + u8::from(*flag), 0, 0),
            (Value::String(text), _) => {
                match text.as_bytes().len() as u64 {
                    len @ ..32 => self.put(0xa0 | len as u8, 0, 0)?,
                    len @ ..=0xff => self.put(0xd9, len, 1)?,
                    len @ ..=0xffff => self.put(0xda, len, 2)?,
                    len => self.put(0xdb, len, 4)?,
                }
                append(self.lua, &mut self.out, &text.as_bytes())
            }
            (Value::Table(table), _) if depth < MAX_PACKED_DEPTH => self.table(table, depth + 1),
            _ => self.put(0xc0, 0, 0),
        }
    }

    fn number(&mut self, number: f64) -> Result<()> {
        let (whole, single) = (truncated(number), number as f32);
        if whole as f64 != number {
            return match f64::from(single) == number {
                true => self.put(0xca, single.to_bits().into(), 4),
                false => self.put(0xcb, number.to_bits(), 8),
            };
        }
        let (marker, len) = match whole {
            -32..=0x7f => (whole as u8, 0),
            0x80..=0xff => (0xcc, 1),
            0x100..=0xffff => (0xcd, 2),
            0x1_0000..=0xffff_ffff => (0xce, 4),
            0x1_0000_0000.. => (0xcf, 8),
            -0x80..-32 => (0xd0, 1),
            -0x8000..-0x80 => (0xd1, 2),
            -0x8000_0000..-0x8000 => (0xd2, 4),
            _ => (0xd3, 8),
        };
        self.put(marker, whole as u64, len)
    }

    fn table(&mut self, table: &Table, depth: usize) -> Result<()> {
        let (count, largest) = key_order::shape(self.lua, table)?;
        let is_array = largest == Some(count);
        let (short, long) = if is_array { (0x90, 0xdc) } else { (0x80, 0xde) };
        match count as u64 {
            count @ ..16 => self.put(short | count as u8, 0, 0)?,
            count @ ..=0xffff => self.put(long, count, 2)?,
            count => self.put(long + 1, count, 4)?,
        }
        if is_array {
            return (1..=count).try_for_each(|index| self.value(&table.raw_get(index)?, depth));
        }
        key_order::for_each(self.lua, table, |key, value| {
            self.value(&key, depth)?;
            self.value(&value, depth)
        })
    }
}

/// Without a limit and an offset: all values. Otherwise the next offset, and `limit` values at most.
fn unpack(given: Arguments<'_>, limit: i64, offset: i64) -> Result<MultiValue> {
    let (lua, input) = (given.lua, given.string(1)?);
    drop(given);
    let input = &*input.as_bytes();
    let len = input.len();
    let refuse = |text: String| Err(errors::message(lua, text));
    if offset < 0 || limit < 0 {
        return refuse(format!(
            "Invalid request to unpack with offset of {offset} and limit of {len}."
        ));
    }
    let Some(rest) = input.get(offset as usize..) else {
        return refuse(format!(
            "Start offset {offset} greater than input length {len}."
        ));
    };
    let reads_all = limit == 0 && offset == 0;
    let (mut unpacker, found, mut count) = (Unpacker { lua, rest }, lua.create_table()?, 0);
    while !unpacker.rest.is_empty() && (reads_all || count < limit as usize) {
        if count == MAX_VALUES {
            return Err(unpacker.overflow());
        }
        count += 1;
        found.raw_seti(count, unpacker.value(0)?)?;
    }
    let next = (!reads_all).then_some(Ok(match unpacker.rest.len() {
        0 => Value::Integer(-1),
        left => Value::Number((len - left) as f64),
    }));
    let values = (1..=count).map(|index| found.raw_get(index));
    next.into_iter().chain(values).collect()
}

struct Unpacker<'a> {
    lua: &'a Lua,
    rest: &'a [u8],
}

impl<'a> Unpacker<'a> {
    fn overflow(&self) -> mlua::Error {
        let why = "too many return values at once; use unpack_one or unpack_limit instead.";
        errors::message(self.lua, format_args!("stack overflow ({why})"))
    }

    fn take(&mut self, len: u64) -> Result<&'a [u8]> {
        let taken = self.rest.split_off(..len as usize);
        taken.ok_or_else(|| errors::message(self.lua, "Missing bytes in input."))
    }

    fn unsigned(&mut self, len: u64) -> Result<u64> {
        let bytes = self.take(len)?.iter();
        Ok(bytes.fold(0, |sum, &byte| sum << 8 | u64::from(byte)))
    }

    fn value(&mut self, depth: usize) -> Result<Value> {
        charge(self.lua, VALUE_STEPS)?;
        if depth > MAX_DEPTH {
            return Err(self.overflow());
        }
        let marker = self.unsigned(1)?;
        // The number or the length, from the marker or from the bytes after it.
        let number = match marker {
            0x80..=0x9f => marker & 0xf,
            0xa0..=0xbf => marker & 0x1f,
            0xca..=0xd3 => self.unsigned(1 << (marker & 3))?,
            0xd9..=0xdb => self.unsigned(1 << (marker - 0xd9))?,
            0xdc..=0xdf => self.unsigned(2 << (marker & 1))?,
            _ => marker,
        };
        Ok(match marker {
            0xc0 => Value::Nil,
            0xc2 | 0xc3 => Value::Boolean(marker == 0xc3),
            0xca => Value::Number(f32::from_bits(number as u32).into()),
            0xcb => Value::Number(f64::from_bits(number)),
            ..=0x7f | 0xd0 | 0xe0.. => Value::Number((number as i8).into()),
            0xd1 => Value::Number((number as i16).into()),
            0xd2 => Value::Number((number as i32).into()),
            0xcc..=0xcf | 0xd3 => Value::Number(number as i64 as f64),
            0xa0..=0xbf | 0xd9..=0xdb => {
                let text = self.take(number)?;
                charge(self.lua, text.len() / BYTES_PER_STEP)?;
                Value::String(self.lua.create_string(text)?)
            }
            0x90..=0x9f | 0xdc | 0xdd => self.table(number, false, depth + 1)?,
            0x80..=0x8f | 0xde | 0xdf => self.table(number, true, depth + 1)?,
            _ => return Err(errors::message(self.lua, "Bad data format in input.")),
        })
    }

    fn table(&mut self, count: u64, is_map: bool, depth: usize) -> Result<Value> {
        let table = self.lua.create_table()?;
        for index in 1..=count {
            let key = match is_map {
                true => self.value(depth)?,
                false => Value::Number(index as f64),
            };
            key_order::set(self.lua, &table, key, self.value(depth)?)?;
        }
        Ok(Value::Table(table))
    }
}
