//! `math.random` with Redis's generator, which is `lrand48` of POSIX.

use std::cell::Cell;
use std::rc::Rc;

use mlua::{Lua, Result, Table};

use super::arguments::{Arguments, define};

/// The lowest bits of the state after seeding.
const SEED_TAIL: u64 = 0x330e;

/// All scripts and functions of a process share it. Each process begins with the same seed.
#[derive(Clone, Debug)]
pub(crate) struct Random(Rc<Cell<u64>>);

impl Default for Random {
    fn default() -> Self {
        Self(Rc::new(Cell::new(0x1234_abcd << 16 | SEED_TAIL)))
    }
}

impl Random {
    pub(super) fn install(&self, lua: &Lua, math: &Table) -> Result<()> {
        let (drawing, seeding) = (self.clone(), self.clone());
        define(lua, math, "random", move |range| drawing.draw(&range))?;
        define(lua, math, "randomseed", move |arguments| {
            let seed = u64::from(arguments.integer(1)? as u32);
            seeding.0.set(seed << 16 | SEED_TAIL);
            Ok(())
        })
    }

    fn draw(&self, range: &Arguments<'_>) -> Result<f64> {
        let state = self.0.get().wrapping_mul(0x5_deec_e66d).wrapping_add(11) % (1 << 48);
        self.0.set(state);
        let fraction = f64::from((state >> 17) as i32 % i32::MAX) / f64::from(i32::MAX);
        let (low, high) = match range.len() {
            0 => return Ok(fraction),
            1 => (1, range.integer(1)? as i32),
            2 => (range.integer(1)? as i32, range.integer(2)? as i32),
            _ => return Err(range.error("wrong number of arguments")),
        };
        if low > high {
            return Err(range.bad(range.len(), "interval is empty"));
        }
        let width = f64::from(high.wrapping_sub(low).wrapping_add(1));
        Ok((fraction * width).floor() + f64::from(low))
    }
}
