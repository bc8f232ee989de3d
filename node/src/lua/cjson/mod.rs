//! `cjson`, with the dialect and the messages of Lua CJSON 2.1.0. JSON crates do not fit: strings
//! need not be UTF-8, numbers can be `inf` or `0x10`, and scripts see the text of errors.

mod decode;
mod encode;

use std::cell::Cell;
use std::ops::RangeInclusive;
use std::rc::Rc;

use mlua::{IntoLua, Lua, MultiValue, Result, Table, Value};

use super::arguments::{Arguments, define};

/// The index of a value in [`Settings`].
#[derive(Clone, Copy)]
enum Setting {
    SparseAsObject,
    SparseRatio,
    SparseSafe,
    EncodeDepth,
    DecodeDepth,
    Precision,
    KeepsBuffer,
    EncodesInvalid,
    DecodesInvalid,
}

/// The values of a setting.
enum Values {
    /// Stored as the index. The first two are also `false` and `true`.
    Words(&'static [&'static str]),
    Range(RangeInclusive<i64>),
}

const SWITCH: Values = Values::Words(&["off", "on"]);
const COUNT: Values = Values::Range(0..=i32::MAX as i64);
const DEPTH: Values = Values::Range(1..=i32::MAX as i64);

/// A setting, its values and its default.
type Parameter = (Setting, Values, usize);

/// The functions that change and return settings.
#[rustfmt::skip]
const OPTIONS: &[(&str, &[Parameter])] = &[
    ("encode_sparse_array", &[
        (Setting::SparseAsObject, SWITCH, 0),
        (Setting::SparseRatio, COUNT, 2),
        (Setting::SparseSafe, COUNT, 10),
    ]),
    ("encode_max_depth", &[(Setting::EncodeDepth, DEPTH, 1000)]),
    ("decode_max_depth", &[(Setting::DecodeDepth, DEPTH, 1000)]),
    ("encode_number_precision", &[(Setting::Precision, Values::Range(1..=14), 14)]),
    ("encode_keep_buffer", &[(Setting::KeepsBuffer, SWITCH, 1)]),
    ("encode_invalid_numbers", &[(Setting::EncodesInvalid, Values::Words(&["off", "on", "null"]), 0)]),
    ("decode_invalid_numbers", &[(Setting::DecodesInvalid, SWITCH, 1)]),
];

/// As upstream, a change lasts beyond the script that made it.
#[derive(Clone, Default)]
struct Settings(Rc<[Cell<usize>; Setting::DecodesInvalid as usize + 1]>);

pub(super) fn library(lua: &Lua) -> Result<Table> {
    let (cjson, settings) = (lua.create_table()?, Settings::default());
    for &(name, parameters) in OPTIONS {
        for &(setting, _, default) in parameters {
            settings.0[setting as usize].set(default);
        }
        let settings = settings.clone();
        define(lua, &cjson, name, move |given| {
            settings.change(parameters, &given)
        })?;
    }
    let conversion = |name, convert: fn(&Arguments<'_>, &Settings) -> Result<Value>| {
        let settings = settings.clone();
        define(lua, &cjson, name, move |given| match given.len() {
            1 => convert(&given, &settings),
            _ => Err(given.bad(1, "expected 1 argument")),
        })
    };
    conversion("encode", encode::encode)?;
    conversion("decode", decode::decode)?;
    define(lua, &cjson, "new", |given| library(given.lua))?;
    cjson.set("null", Value::NULL)?;
    cjson.set("_NAME", "cjson")?;
    cjson.set("_VERSION", "2.1.0")?;
    Ok(cjson)
}

impl Settings {
    fn get(&self, setting: Setting) -> usize {
        self.0[setting as usize].get()
    }

    fn change(&self, parameters: &[Parameter], given: &Arguments<'_>) -> Result<MultiValue> {
        if given.len() > parameters.len() {
            return Err(given.bad(parameters.len() + 1, "found too many arguments"));
        }
        let change = |(position, (setting, values, _)): (usize, &Parameter)| {
            if !given.get(position).is_nil() {
                self.0[*setting as usize].set(values.read(given, position)?);
            }
            match (values, self.get(*setting)) {
                (Values::Words(_), index @ (0 | 1)) => Ok(Value::Boolean(index == 1)),
                (Values::Words(words), index) => words[index].into_lua(given.lua),
                (Values::Range(_), number) => number.into_lua(given.lua),
            }
        };
        (1..).zip(parameters).map(change).collect()
    }
}

impl Values {
    fn read(&self, given: &Arguments<'_>, position: usize) -> Result<usize> {
        match (self, given.get(position)) {
            (Self::Words(_), Value::Boolean(flag)) => Ok(flag.into()),
            (Self::Words(words), _) => {
                let word = given.string(position)?.to_string_lossy();
                let index = words.iter().position(|known| *known == word);
                index.ok_or_else(|| given.bad(position, format_args!("invalid option '{word}'")))
            }
            (Self::Range(range), _) => match given.integer(position)? {
                number if range.contains(&number) => Ok(number as usize),
                _ => {
                    let (min, max) = (range.start(), range.end());
                    Err(given.bad(1, format_args!("expected integer between {min} and {max}")))
                }
            },
        }
    }
}
