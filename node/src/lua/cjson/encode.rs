//! `cjson.encode`

use mlua::{Error, Lua, Result, Table, Value};

use super::{Setting, Settings};
use crate::formats::resp::rounded_text;
use crate::lua::arguments::{Arguments, number_of, type_name};
use crate::lua::context::{VALUE_STEPS, append, charge};
use crate::lua::{MAX_DEPTH, errors, key_order};

pub(super) fn encode(given: &Arguments<'_>, settings: &Settings) -> Result<Value> {
    let (lua, out) = (given.lua, Vec::new());
    let mut encoder = Encoder { lua, settings, out };
    encoder.value(&given.get(1), 0)?;
    lua.create_string(encoder.out).map(Value::String)
}

struct Encoder<'a> {
    lua: &'a Lua,
    settings: &'a Settings,
    out: Vec<u8>,
}

impl Encoder<'_> {
    fn put(&mut self, text: impl AsRef<[u8]>) -> Result<()> {
        append(self.lua, &mut self.out, text.as_ref())
    }

    fn refusal(&self, kind: &str, why: &str) -> Error {
        errors::message(self.lua, format_args!("Cannot serialise {kind}: {why}"))
    }

    fn value(&mut self, value: &Value, depth: usize) -> Result<()> {
        charge(self.lua, VALUE_STEPS)?;
        match (value, number_of(value)) {
            (_, Some(number)) => self.number(number),
            (Value::Nil | Value::LightUserData(_), _) => self.put("null"),
            (Value::Boolean(flag), _) => self.put(flag.to_string()),
            (Value::String(text), _) => self.string(&text.as_bytes()),
            (Value::Table(table), _) => self.table(table, depth + 1),
            _ => Err(self.refusal(type_name(value), "type not supported")),
        }
    }

    fn number(&mut self, number: f64) -> Result<()> {
        match (
            number.is_finite(),
            self.settings.get(Setting::EncodesInvalid),
        ) {
            (false, 0) => Err(self.refusal("number", "must not be NaN or Inf")),
            (false, 2) => self.put("null"),
            _ => self.put(rounded_text(number, self.settings.get(Setting::Precision))),
        }
    }

    fn string(&mut self, mut text: &[u8]) -> Result<()> {
        self.put("\"")?;
        let is_special = |byte: &u8| matches!(byte, ..b' ' | b'"' | b'\\' | b'/' | 0x7f);
        while let Some(index) = text.iter().position(is_special) {
            self.put(&text[..index])?;
            match super::decode::ESCAPES
                .iter()
                .find(|(_, byte)| *byte == text[index])
            {
                Some(&(letter, _)) => self.put([b'\\', letter])?,
                None => self.put(format!("\\u{:04x}", text[index]))?,
            }
            text = &text[index + 1..];
        }
        self.put(text)?;
        self.put("\"")
    }

    fn table(&mut self, table: &Table, depth: usize) -> Result<()> {
        if depth > self.settings.get(Setting::EncodeDepth).min(MAX_DEPTH) {
            let text = format_args!("Cannot serialise, excessive nesting ({depth})");
            return Err(errors::message(self.lua, text));
        }
        let (count, Some(len @ 1..)) = key_order::shape(self.lua, table)? else {
            return self.object(table, depth);
        };
        let ratio = self.settings.get(Setting::SparseRatio);
        if ratio > 0 && len > count * ratio && len > self.settings.get(Setting::SparseSafe) {
            return match self.settings.get(Setting::SparseAsObject) {
                0 => Err(self.refusal("table", "excessively sparse array")),
                _ => self.object(table, depth),
            };
        }
        for index in 1..=len {
            self.put(if index == 1 { "[" } else { "," })?;
            self.value(&table.raw_get(index)?, depth)?;
        }
        self.put("]")
    }

    fn object(&mut self, table: &Table, depth: usize) -> Result<()> {
        self.put("{")?;
        let mut separator = "";
        key_order::for_each(self.lua, table, |key, value| {
            self.put(std::mem::replace(&mut separator, ","))?;
            if let Some(number) = number_of(&key) {
                self.put("\"")?;
                self.number(number)?;
                self.put("\"")?;
            } else if let Value::String(text) = &key {
                self.string(&text.as_bytes())?;
            } else {
                return Err(self.refusal(type_name(&key), "table key must be a number or string"));
            }
            self.put(":")?;
            self.value(&value, depth)
        })?;
        self.put("}")
    }
}
