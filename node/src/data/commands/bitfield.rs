//! `BITFIELD`: integers of any width at any position of a string (`bitfieldGeneric`).

use std::ops::Range;

use super::bits::{bit, bit_offset};
use super::call::Call;
use super::error::{CommandError, Outcome};
use super::shapes::{FAST_READ, READ_KEY, WRITE};
use super::spec::{Flags, Group, Spec, command, key};
use crate::contract::reply::Reply;
use crate::data::store::Made;
use crate::formats::resp::string_to_i64;

pub(super) const COMMANDS: &[Spec] = &Group::BITMAP.of([
    command("bitfield", -2, WRITE, bitfield)
        .about("3.2.0", "Reads and changes integers within a string.")
        .keys(&[key(1, &["RW", "access", "update", "variable_flags"])]),
    command("bitfield_ro", -2, FAST_READ, bitfield)
        .about("6.0.0", "Reads integers within a string.")
        .keys(READ_KEY),
]);

/// An integer in a string, the most significant bit first.
struct Field {
    bits: Range<usize>,
    is_signed: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Operation {
    Get,
    Set(i64, Overflow),
    Increment(i64, Overflow),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Overflow {
    Wrap,
    Saturate,
    Fail,
}

impl Field {
    /// Parses a type such as `i5`, and an offset. After `#`, the offset counts fields instead of bits.
    fn parse(call: &Call<'_>, kind: &[u8], offset: &[u8]) -> Result<Self, CommandError> {
        let (is_signed, width) = match (kind.first(), kind.get(1..).and_then(string_to_i64)) {
            (Some(b'i'), Some(width @ 1..=64)) => (true, width),
            (Some(b'u'), Some(width @ 1..=63)) => (false, width),
            _ => {
                return Err(CommandError::err(
                    "Invalid bitfield type. Use something like i16 u8. Note that u64 is not \
                     supported but i64 is.",
                ));
            }
        };
        let offset = match offset.strip_prefix(b"#") {
            Some(nth) => string_to_i64(nth).and_then(|nth| nth.checked_mul(width)),
            None => string_to_i64(offset),
        };
        let start = bit_offset(call, offset)?;
        Ok(Self {
            bits: start..start + width as usize,
            is_signed,
        })
    }

    /// The values that fit into the field.
    fn values(&self) -> Range<i128> {
        let count = 1 << self.bits.len();
        let min = if self.is_signed { -count / 2 } else { 0 };
        min..min + count
    }

    fn wrap(&self, value: i128) -> i128 {
        let Range { start, end } = self.values();
        (value - start).rem_euclid(end - start) + start
    }

    fn get(&self, text: &[u8]) -> i64 {
        let bits = self.bits.clone().map(|index| i128::from(bit(text, index)));
        self.wrap(bits.fold(0, |value, bit| value << 1 | bit)) as i64
    }

    /// Returns the value that was stored.
    fn set(&self, text: &mut [u8], value: i128, overflow: Overflow) -> Option<i64> {
        let values = self.values();
        let value = match overflow {
            Overflow::Wrap => self.wrap(value),
            Overflow::Saturate => value.clamp(values.start, values.end - 1),
            Overflow::Fail => values.contains(&value).then_some(value)?,
        };
        for (shift, index) in self.bits.clone().rev().enumerate() {
            if bit(text, index) != (value >> shift & 1 == 1) {
                text[index / 8] ^= 0x80 >> (index % 8);
            }
        }
        Some(value as i64)
    }

    fn apply(&self, text: &mut [u8], operation: Operation) -> Option<i64> {
        let old = self.get(text);
        match operation {
            Operation::Get => Some(old),
            Operation::Increment(by, overflow) => {
                self.set(text, i128::from(old) + i128::from(by), overflow)
            }
            Operation::Set(new, overflow) => {
                // For an unsigned field, a negative number is a very large one.
                let new = if self.is_signed {
                    new.into()
                } else {
                    (new as u64).into()
                };
                self.set(text, new, overflow).map(|_| old)
            }
        }
    }
}

fn parse(call: &Call<'_>) -> Result<Vec<(Field, Operation)>, CommandError> {
    let (mut operations, mut overflow, mut index) = (Vec::new(), Overflow::Wrap, 2);
    while let [name, arguments @ ..] = &call.words[index..] {
        index += match (name.to_ascii_lowercase().as_slice(), arguments) {
            (b"overflow", [mode, ..]) => {
                overflow = match mode.to_ascii_lowercase().as_slice() {
                    b"wrap" => Overflow::Wrap,
                    b"sat" => Overflow::Saturate,
                    b"fail" => Overflow::Fail,
                    _ => return Err(CommandError::err("Invalid OVERFLOW type specified")),
                };
                2
            }
            (b"get", [kind, offset, ..]) => {
                operations.push((Field::parse(call, kind, offset)?, Operation::Get));
                3
            }
            (name @ (b"set" | b"incrby"), [kind, offset, _, ..]) => {
                let operation = if name == b"set" {
                    Operation::Set
                } else {
                    Operation::Increment
                };
                let field = Field::parse(call, kind, offset)?;
                operations.push((field, operation(call.integer(index + 3)?, overflow)));
                4
            }
            _ => return Err(CommandError::SYNTAX),
        };
    }
    Ok(operations)
}

fn bitfield(call: &mut Call<'_>) -> Outcome {
    let (key, operations) = (call.word(1), parse(call)?);
    let writes = operations
        .iter()
        .filter(|(_, operation)| *operation != Operation::Get);
    let Some(min_len) = writes.map(|(field, _)| field.bits.end.div_ceil(8)).max() else {
        let text = call.read_string(key)?.unwrap_or_default();
        let values = operations.iter().map(|(field, _)| field.get(&text));
        return Ok(Reply::Array(values.map(Reply::Integer).collect()));
    };
    if call.spec.flags.contains(Flags::READONLY) {
        return Err(CommandError::err(
            "BITFIELD_RO only supports the GET subcommand",
        ));
    }
    let index = call.find(key);
    let old = index
        .map(|index| call.string(index).cloned())
        .transpose()?
        .unwrap_or_default();
    let mut text = old.to_vec();
    text.resize(old.len().max(min_len), 0);
    let values = operations
        .iter()
        .map(|(field, operation)| field.apply(&mut text, *operation));
    let values = values
        .map(|value| value.map_or(Reply::Nil, Reply::Integer))
        .collect();
    // Upstream does not replicate a string that grew for writes which all failed. We do, to keep replicas equal.
    if old != text {
        call.changed();
    }
    call.put_made(key, index, text.into(), Made::InPlace);
    Ok(Reply::Array(values))
}
