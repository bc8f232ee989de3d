//! Reads JSON of any size, record by record. A parsed value needs twelve times the memory of its text.

use std::fmt;
use std::io::Read;

use serde::de::{DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};

/// The first items of a list stay parsed: they may be the tags or fields of a record.
const PARSED_ITEMS: usize = 64;

/// Reads all documents in a file. `take` is offered each item of a list when that is read, and at last each document without the
/// items that it has taken. Its second argument is true if nothing is around the value, so that it must take it.
pub(super) fn read(
    file: impl Read,
    mut take: impl FnMut(&Value, bool) -> bool,
) -> serde_json::Result<()> {
    let mut json = serde_json::Deserializer::from_reader(file);
    // `end` fails, and reads no further, if another document follows.
    while json.end().is_err() {
        let whole = Part {
            take: &mut take,
            is_whole: true,
        }
        .deserialize(&mut json)?;
        take(&whole, true);
    }
    Ok(())
}

struct Part<'a, F> {
    take: &'a mut F,
    is_whole: bool,
}

impl<F> Part<'_, F> {
    const fn inner(&mut self) -> Part<'_, F> {
        Part {
            take: self.take,
            is_whole: false,
        }
    }
}

impl<'de, F: FnMut(&Value, bool) -> bool> DeserializeSeed<'de> for Part<'_, F> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<Value, D::Error> {
        json.deserialize_any(self)
    }
}

impl<'de, F: FnMut(&Value, bool) -> bool> Visitor<'de> for Part<'_, F> {
    type Value = Value;

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("JSON")
    }

    /// An item may need a field that follows its list. It then waits as text, which is read like a line of JSON.
    fn visit_seq<A: SeqAccess<'de>>(mut self, mut items: A) -> Result<Value, A::Error> {
        let mut kept = Vec::new();
        while let Some(item) = items.next_element_seed(self.inner())? {
            if !(self.take)(&item, self.is_whole) {
                let is_packed = kept.len() >= PARSED_ITEMS && (item.is_object() || item.is_array());
                kept.push(if is_packed {
                    Box::<str>::from(item.to_string()).into_string().into()
                } else {
                    item
                });
            }
        }
        Ok(kept.into())
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut fields: A) -> Result<Value, A::Error> {
        let mut object = Map::new();
        while let Some(key) = fields.next_key()? {
            object.insert(key, fields.next_value_seed(self.inner())?);
        }
        Ok(object.into())
    }

    fn visit_str<E>(self, text: &str) -> Result<Value, E> {
        Ok(text.into())
    }

    fn visit_u64<E>(self, number: u64) -> Result<Value, E> {
        Ok(number.into())
    }

    fn visit_i64<E>(self, number: i64) -> Result<Value, E> {
        Ok(number.into())
    }

    fn visit_f64<E>(self, number: f64) -> Result<Value, E> {
        Ok(number.into())
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_item_is_offered_before_the_rest_of_its_list_is_read() {
        let mut offered = Vec::new();
        let result = read(&br#"{"a": 1} [{"b": 2}, {"c": "#[..], |value, is_whole| {
            offered.push((value.to_string(), is_whole));
            true
        });
        assert!(result.unwrap_err().is_eof());
        assert_eq!(
            offered,
            [(r#"{"a":1}"#.into(), true), (r#"{"b":2}"#.into(), true)]
        );
    }
}
