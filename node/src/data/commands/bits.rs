//! Commands that treat strings as bitmaps (`bitops.c`).

use redrill_cluster::Engine;

use super::call::Call;
use super::error::{CommandError, Outcome};
use super::shapes::{FAST_READ, READ, READ_KEY, SINCE_7_4, UPDATE_KEY, WRITE};
use super::spec::{Group, Spec, command, key, keys};
use crate::contract::reply::Reply;
use crate::data::store::{Made, Value};
use crate::formats::resp::string_to_i64;
use crate::word::Word;

pub(super) const COMMANDS: &[Spec] = &Group::BITMAP.of([
    command("setbit", 4, WRITE, setbit)
        .about("2.2.0", "Sets a bit of a string.")
        .keys(UPDATE_KEY),
    command("getbit", 3, FAST_READ, getbit)
        .about("2.2.0", "Reads a bit of a string.")
        .keys(READ_KEY),
    command("bitcount", -2, READ, bitcount)
        .about("2.6.0", "Counts the bits of a string that are set.")
        .keys(READ_KEY),
    command("bitpos", -3, READ, bitpos)
        .about(
            "2.8.7",
            "Finds the first bit of a string that is set, or is not.",
        )
        .keys(READ_KEY),
    command("bitop", -4, WRITE, bitop)
        .about("2.6.0", "Combines strings bit by bit.")
        .keys(&[key(2, &["OW", "update"]), keys(3, -1, 1, &["RO", "access"])]),
]);

/// Parses a bit offset. Returns the index of its byte, and of the bit in that byte, where 0 is the
/// least significant.
fn bit_at(call: &Call<'_>, index: usize) -> Result<(usize, u8), CommandError> {
    let offset = bit_offset(call, string_to_i64(call.word(index)))?;
    Ok((offset / 8, 7 - (offset % 8) as u8))
}

/// Checks that a string may be long enough to have this bit.
pub(super) fn bit_offset(call: &Call<'_>, offset: Option<i64>) -> Result<usize, CommandError> {
    let max_len = match call.client() {
        Some(_) => call.node.data.config.proto_max_bulk_len_bytes,
        // A longer string from the master is more likely a damaged stream.
        None => 1 << 32,
    };
    offset
        .and_then(|offset| u64::try_from(offset).ok())
        .filter(|offset| offset >> 3 < max_len)
        .and_then(|offset| usize::try_from(offset).ok())
        .ok_or(CommandError::fixed(
            "ERR bit offset is not an integer or out of range",
        ))
}

fn setbit(call: &mut Call<'_>) -> Outcome {
    let (byte, bit) = bit_at(call, 2)?;
    let on = match call.word(3).as_bytes() {
        b"0" => false,
        b"1" => true,
        _ => {
            return Err(CommandError::fixed(
                "ERR bit is not an integer or out of range",
            ));
        }
    };
    let key = call.word(1);
    let index = call.find(key);
    let old = index
        .map(|index| call.string(index).cloned())
        .transpose()?
        .unwrap_or_default();
    let was_on = old.get(byte).is_some_and(|held| held >> bit & 1 == 1);
    if let Some(index) = index
        && byte < old.len()
        && was_on == on
    {
        call.node.data.store.set_made(index, Made::InPlace);
        return Ok(Reply::Integer(i64::from(was_on)));
    }
    let mut new = old.to_vec();
    new.resize(new.len().max(byte + 1), 0);
    new[byte] = new[byte] & !(1 << bit) | u8::from(on) << bit;
    call.put_made(key, index, new.into(), Made::InPlace);
    call.changed();
    Ok(Reply::Integer(i64::from(was_on)))
}

fn getbit(call: &mut Call<'_>) -> Outcome {
    let (byte, bit) = bit_at(call, 2)?;
    let text = call.read_string(call.word(1))?.unwrap_or_default();
    let is_on = text.get(byte).is_some_and(|held| held >> bit & 1 == 1);
    Ok(Reply::Integer(i64::from(is_on)))
}

/// Parses the optional unit of a range: true for `BIT`, false for `BYTE`, which is the default.
fn counts_bits(call: &Call<'_>, index: usize) -> Result<bool, CommandError> {
    if call.words.len() <= index || call.says(index, "byte") {
        Ok(false)
    } else if call.says(index, "bit") {
        Ok(true)
    } else {
        Err(CommandError::SYNTAX)
    }
}

/// Converts an inclusive range, whose ends are negative if they count from the end of the string,
/// to a range of bits. `len`: bytes of the string; `unit`: bits in a unit of `start` and `end`.
fn bit_range(start: i64, end: i64, len: usize, unit: usize) -> std::ops::Range<usize> {
    let units = super::strings::inclusive_range(start, end, len * 8 / unit);
    units.start * unit..units.end * unit
}

pub(super) fn bit(text: &[u8], index: usize) -> bool {
    text.get(index / 8)
        .is_some_and(|held| held >> (7 - index % 8) & 1 == 1)
}

/// Since Redis 7.4, a wrong range is an error whatever the key has. `first` is the index of its start.
fn check_range(call: &Call<'_>, first: usize, needs_end: bool) -> Result<(), CommandError> {
    if !call.has(SINCE_7_4) {
        return Ok(());
    }
    let count = call.words.len() - first;
    if count > 3 || (count == 1 && needs_end) {
        return Err(CommandError::SYNTAX);
    }
    for index in first..first + count.min(2) {
        call.integer(index)?;
    }
    counts_bits(call, first + 2).map(drop)
}

fn bitcount(call: &mut Call<'_>) -> Outcome {
    let needs_end = !call.has(&[Engine::Valkey80]);
    check_range(call, 2, needs_end)?;
    let Some(text) = call.read_string(call.word(1))? else {
        return Ok(Reply::Integer(0));
    };
    let range = match call.words.len() {
        2 => 0..text.len() * 8,
        3 if !needs_end => bit_range(call.integer(2)?, -1, text.len(), 8),
        4 | 5 => {
            let (start, end) = (call.integer(2)?, call.integer(3)?);
            if start < 0 && end < 0 && start > end {
                return Ok(Reply::Integer(0));
            }
            let unit = if counts_bits(call, 4)? { 1 } else { 8 };
            bit_range(start, end, text.len(), unit)
        }
        _ => return Err(CommandError::SYNTAX),
    };
    // Count whole bytes at once, and the remaining bits at both ends one by one.
    let whole = range.start.div_ceil(8)..range.end / 8;
    let count: u64 = if whole.start < whole.end {
        let inner: u64 = text[whole.clone()]
            .iter()
            .map(|byte| u64::from(byte.count_ones()))
            .sum();
        let ends = (range.start..whole.start * 8).chain(whole.end * 8..range.end);
        inner + ends.filter(|&index| bit(&text, index)).count() as u64
    } else {
        range.filter(|&index| bit(&text, index)).count() as u64
    };
    Ok(Reply::Integer(count as i64))
}

fn bitpos(call: &mut Call<'_>) -> Outcome {
    let wanted = match call.integer(2)? {
        0 => false,
        1 => true,
        _ => {
            return Err(CommandError::fixed("ERR The bit argument must be 1 or 0."));
        }
    };
    check_range(call, 3, false)?;
    let Some(text) = call.read_string(call.word(1))? else {
        return Ok(Reply::Integer(if wanted { -1 } else { 0 }));
    };
    let (range, is_end_given) = match call.words.len() {
        3 => (0..text.len() * 8, false),
        4..=6 => {
            let start = call.integer(3)?;
            let unit = if counts_bits(call, 5)? { 1 } else { 8 };
            let is_end_given = call.words.len() > 4;
            let end = if is_end_given { call.integer(4)? } else { -1 };
            (bit_range(start, end, text.len(), unit), is_end_given)
        }
        _ => return Err(CommandError::SYNTAX),
    };
    if range.is_empty() {
        return Ok(Reply::Integer(-1));
    }
    let end = range.end;
    // The string is treated as followed by zeros, unless the client gave an end.
    let found = first_bit(&text, range, wanted).or((!wanted && !is_end_given).then_some(end));
    Ok(Reply::Integer(found.map_or(-1, |index| index as i64)))
}

/// Index of the first bit in the range that has the wanted value.
fn first_bit(text: &[u8], range: std::ops::Range<usize>, wanted: bool) -> Option<usize> {
    let skip_byte = if wanted { 0 } else { 0xff };
    let mut index = range.start;
    while index < range.end {
        if index.is_multiple_of(8) && index + 8 <= range.end && text[index / 8] == skip_byte {
            index += 8;
        } else if bit(text, index) == wanted {
            return Some(index);
        } else {
            index += 1;
        }
    }
    None
}

fn bitop(call: &mut Call<'_>) -> Outcome {
    let combine: fn(u8, u8) -> u8 = if call.says(1, "and") {
        |one, other| one & other
    } else if call.says(1, "or") {
        |one, other| one | other
    } else if call.says(1, "xor") {
        |one, other| one ^ other
    } else if call.says(1, "not") {
        |one, _| one
    } else {
        return Err(CommandError::SYNTAX);
    };
    let inverts = call.says(1, "not");
    if inverts && call.words.len() != 4 {
        return Err(CommandError::fixed(
            "ERR BITOP NOT must be called with a single source key.",
        ));
    }
    let mut texts: Vec<Word> = Vec::new();
    for key in &call.words[3..] {
        texts.push(call.read_string(key)?.unwrap_or_default());
    }
    let len = texts.iter().map(|text| text.len()).max().unwrap_or(0);
    let byte = |text: &Word, index: usize| text.get(index).copied().unwrap_or(0);
    let result: Vec<u8> = (0..len)
        .map(|index| {
            let bytes = texts.iter().map(|text| byte(text, index));
            let combined = bytes.reduce(combine).unwrap_or(0);
            if inverts { !combined } else { combined }
        })
        .collect();
    let key = call.word(2);
    let was_there = call.find(key).is_some();
    if call.put_value(key, Value::String(result.into())) || was_there {
        call.changed();
    }
    if let Some(index) = call.find(key) {
        call.node.data.store.set_made(index, Made::InPlace);
    }
    Ok(Reply::Integer(len as i64))
}
