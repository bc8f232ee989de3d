//! `bit`: operations on integers of 32 bits, as in Lua BitOp.

use mlua::{Lua, Result, Table};

use super::arguments::{Arguments, define};

pub(super) fn library(lua: &Lua) -> Result<Table> {
    let bit = lua.create_table()?;
    let unary = |name, apply: fn(i32) -> i32| {
        define(lua, &bit, name, move |given| bits(&given, 1).map(apply))
    };
    unary("tobit", |value| value)?;
    unary("bnot", |value| !value)?;
    unary("bswap", i32::swap_bytes)?;
    let fold = |name, apply: fn(i32, i32) -> i32| {
        define(lua, &bit, name, move |given| {
            let next = |sum, position| Ok(apply(sum, bits(&given, position)?));
            (2..=given.len()).try_rfold(bits(&given, 1)?, next)
        })
    };
    fold("band", |left, right| left & right)?;
    fold("bor", |left, right| left | right)?;
    fold("bxor", |left, right| left ^ right)?;
    let shift = |name, apply: fn(i32, u32) -> i32| {
        define(lua, &bit, name, move |given| {
            Ok(apply(bits(&given, 1)?, bits(&given, 2)? as u32 % 32))
        })
    };
    shift("lshift", i32::wrapping_shl)?;
    shift("rshift", |value, by| (value as u32 >> by) as i32)?;
    shift("arshift", i32::wrapping_shr)?;
    shift("rol", i32::rotate_left)?;
    shift("ror", i32::rotate_right)?;
    define(lua, &bit, "tohex", to_hex)?;
    Ok(bit)
}

/// Adding 2^52 + 2^51 rounds a double, and leaves the integer in its lowest bits.
fn bits(given: &Arguments<'_>, position: usize) -> Result<i32> {
    Ok((given.number(position)? + (3_u64 << 51) as f64).to_bits() as i32)
}

/// A negative number of digits asks for upper case.
fn to_hex(given: Arguments<'_>) -> Result<String> {
    let value = bits(&given, 1)?;
    let digits = if given.len() < 2 { 8 } else { bits(&given, 2)? };
    let mut all = match digits {
        0.. => format!("{value:08x}"),
        _ => format!("{value:08X}"),
    };
    Ok(all.split_off(8 - digits.unsigned_abs().min(8) as usize))
}
