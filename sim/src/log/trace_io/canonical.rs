//! Serializes event logs for hashing.
//!
//! JSON would do, but it is slow, and a run is hashed every time. This format has no reader. It
//! only has to be unambiguous (different logs must give different bytes) and equal on all
//! platforms. The names of fields and variants are part of it, so renaming one without
//! `#[serde(rename)]` changes all hashes.

use std::fmt;

use redrill_node::Fact;
use serde::ser::{self, Serialize};
use xxhash_rust::xxh3::Xxh3Default;

use crate::log::trace::{DataEvent, Event, NodeNumber, Operation, Record};

/// Bytes that are collected before they are passed to the hash function.
const CHUNK_BYTES: usize = 1 << 16;

/// The most 64-bit words that [`Hasher::add_words`] takes.
const MAX_WORDS: usize = 6;

#[derive(Default)]
pub(super) struct Hasher {
    hash: Xxh3Default,
    bytes: Bytes,
}

impl Hasher {
    pub(super) fn add(&mut self, value: &impl Serialize) {
        // No value of a log can fail to serialize. If one did, the hash would still show it.
        if value.serialize(&mut self.bytes).is_err() {
            self.bytes.0.extend_from_slice(b"\xff not serializable");
        }
        self.hash_chunk();
    }

    /// Adds a record. Nearly all records are client operations and replication offsets; these take
    /// a short path of a few integers. All others are serialized.
    pub(super) fn add_record(&mut self, record: &Record) {
        let at_us = record.at_us;
        match record.event.data() {
            Some(DataEvent::Operation(operation)) => {
                self.add_words(RecordType::Operation, operation_words(at_us, operation));
            }
            Some(DataEvent::Audited(key, found, node)) => {
                let [found, is_found] = optional(found);
                let words = [at_us, key, found, is_found << 32 | optional_node(node)];
                self.add_words(RecordType::Audited, words);
            }
            Some(DataEvent::Stream(node, id, offset, digest)) => {
                let [first, second, third] = id_words(&id.0);
                let third = third | u64::from(node) << 32;
                let words = [at_us, first, second, third, offset, digest];
                self.add_words(RecordType::Stream, words);
            }
            Some(DataEvent::Wrote(node, write, offset)) => {
                let words = [at_us, u64::from(node), write, offset];
                match version(record) {
                    // Older logs have no versions, and keep their hashes.
                    0 => self.add_words(RecordType::Wrote, words),
                    version => {
                        let [at_us, node, write, offset] = words;
                        let words = [at_us, node, write, offset, version];
                        self.add_words(RecordType::WroteVersion, words);
                    }
                }
            }
            None if !record.event.is_hashed() => {}
            None => {
                self.bytes.0.push(RecordType::Other as u8);
                self.add(record);
            }
        }
    }

    fn add_words<const COUNT: usize>(&mut self, record_type: RecordType, words: [u64; COUNT]) {
        let mut bytes = [0; 1 + 8 * MAX_WORDS];
        bytes[0] = record_type as u8;
        let (indexes, _) = bytes[1..].as_chunks_mut();
        for (index, word) in indexes.iter_mut().zip(words) {
            *index = word.to_le_bytes();
        }
        self.bytes.0.extend_from_slice(&bytes[..1 + 8 * COUNT]);
        self.hash_chunk();
    }

    fn hash_chunk(&mut self) {
        if self.bytes.0.len() >= CHUNK_BYTES {
            self.hash.update(&self.bytes.0);
            self.bytes.0.clear();
        }
    }

    pub(super) fn finish(mut self) -> u128 {
        self.hash.update(&self.bytes.0);
        self.hash.digest128()
    }
}

/// The first byte of a record: how the rest is encoded.
#[derive(Clone, Copy)]
enum RecordType {
    Other,
    Operation,
    Audited,
    Stream,
    Wrote,
    WroteVersion,
}

fn operation_words(at_us: u64, operation: &Operation) -> [u64; 6] {
    let [write, is_write] = optional(operation.write());
    let counts = u64::from(operation.client)
        | u64::from(operation.slot) << 16
        | u64::from(operation.requests) << 32
        | is_write << 48
        | (operation.outcome as u64) << 56;
    [
        at_us,
        operation.issued_us,
        operation.key,
        write,
        counts,
        u64::from(operation.number) << 32 | optional_node(operation.node),
    ]
}

/// The version of the data after a write.
const fn version(record: &Record) -> u64 {
    if let Event::Node {
        fact: Fact::Wrote { version, .. },
        ..
    } = &record.event
    {
        *version
    } else {
        0
    }
}

/// The number, and 1 if there is one.
const fn optional(number: Option<u64>) -> [u64; 2] {
    match number {
        Some(number) => [number, 1],
        None => [0, 0],
    }
}

/// The node number, with bit 16 set if there is a node.
fn optional_node(node: Option<NodeNumber>) -> u64 {
    node.map_or(0, |node| 1 << 16 | u64::from(node))
}

fn id_words(id: &[u8; 20]) -> [u64; 3] {
    let mut room = [0; 24];
    room[..20].copy_from_slice(id);
    let (words, _) = room.as_chunks();
    [0, 1, 2].map(|index| u64::from_le_bytes(words[index]))
}

/// Numbers take 8 bytes; strings have their length in front; names of fields and variants are
/// written in full.
#[derive(Default)]
struct Bytes(Vec<u8>);

/// Ends a sequence, whose length is not known in advance.
const END: u8 = 0xfe;

#[derive(Debug)]
struct Failed;

impl fmt::Display for Failed {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("not serializable")
    }
}

impl std::error::Error for Failed {}

impl ser::Error for Failed {
    fn custom<T: fmt::Display>(_: T) -> Self {
        Self
    }
}

impl Bytes {
    fn word(&mut self, word: u64) -> Result<(), Failed> {
        self.0.extend_from_slice(&word.to_le_bytes());
        Ok(())
    }

    fn text(&mut self, text: &str) -> Result<(), Failed> {
        self.word(text.len() as u64)?;
        self.0.extend_from_slice(text.as_bytes());
        Ok(())
    }

    fn byte(&mut self, byte: u8) -> Result<(), Failed> {
        self.0.push(byte);
        Ok(())
    }
}

/// A number is written like the widest one of its kind.
macro_rules! widened {
    ($wide:ident: $($method:ident($type:ty)),*) => {$(
        fn $method(self, value: $type) -> Result<(), Failed> {
            self.$wide(value.into())
        }
    )*};
}

impl<'a> ser::Serializer for &'a mut Bytes {
    type Ok = ();
    type Error = Failed;
    type SerializeSeq = Parts<'a>;
    type SerializeTuple = Parts<'a>;
    type SerializeTupleStruct = Parts<'a>;
    type SerializeTupleVariant = Parts<'a>;
    type SerializeMap = Parts<'a>;
    type SerializeStruct = Parts<'a>;
    type SerializeStructVariant = Parts<'a>;

    widened!(serialize_i64: serialize_i8(i8), serialize_i16(i16), serialize_i32(i32));
    widened!(serialize_u64: serialize_u8(u8), serialize_u16(u16), serialize_u32(u32));
    widened!(serialize_f64: serialize_f32(f32));

    fn serialize_bool(self, value: bool) -> Result<(), Failed> {
        self.byte(u8::from(value))
    }

    fn serialize_i64(self, value: i64) -> Result<(), Failed> {
        self.word(value.cast_unsigned())
    }

    fn serialize_u64(self, value: u64) -> Result<(), Failed> {
        self.word(value)
    }

    fn serialize_f64(self, value: f64) -> Result<(), Failed> {
        self.word(value.to_bits())
    }

    fn serialize_char(self, value: char) -> Result<(), Failed> {
        self.word(u32::from(value).into())
    }

    fn serialize_str(self, value: &str) -> Result<(), Failed> {
        self.text(value)
    }

    fn serialize_bytes(self, value: &[u8]) -> Result<(), Failed> {
        self.word(value.len() as u64)?;
        self.0.extend_from_slice(value);
        Ok(())
    }

    fn serialize_none(self) -> Result<(), Failed> {
        self.byte(0)
    }

    fn serialize_some<T: ?Sized + Serialize>(self, value: &T) -> Result<(), Failed> {
        self.byte(1)?;
        value.serialize(self)
    }

    fn serialize_unit(self) -> Result<(), Failed> {
        self.byte(0)
    }

    fn serialize_unit_struct(self, _: &'static str) -> Result<(), Failed> {
        self.byte(0)
    }

    fn serialize_unit_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
    ) -> Result<(), Failed> {
        self.text(variant)
    }

    fn serialize_newtype_struct<T: ?Sized + Serialize>(
        self,
        _: &'static str,
        value: &T,
    ) -> Result<(), Failed> {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: ?Sized + Serialize>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        value: &T,
    ) -> Result<(), Failed> {
        self.text(variant)?;
        value.serialize(self)
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<Parts<'a>, Failed> {
        Ok(Parts(self))
    }

    fn serialize_tuple(self, _: usize) -> Result<Parts<'a>, Failed> {
        Ok(Parts(self))
    }

    fn serialize_tuple_struct(self, _: &'static str, _: usize) -> Result<Parts<'a>, Failed> {
        Ok(Parts(self))
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Parts<'a>, Failed> {
        self.text(variant)?;
        Ok(Parts(self))
    }

    fn serialize_map(self, _: Option<usize>) -> Result<Parts<'a>, Failed> {
        Ok(Parts(self))
    }

    fn serialize_struct(self, _: &'static str, _: usize) -> Result<Parts<'a>, Failed> {
        Ok(Parts(self))
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Parts<'a>, Failed> {
        self.text(variant)?;
        Ok(Parts(self))
    }

    fn is_human_readable(&self) -> bool {
        false
    }
}

/// The elements of a sequence or struct. Each follows a [`PART`] byte, and [`END`] follows the
/// last.
struct Parts<'a>(&'a mut Bytes);

/// Precedes each element.
const PART: u8 = 0xfd;

impl Parts<'_> {
    fn part<T: ?Sized + Serialize>(&mut self, value: &T) -> Result<(), Failed> {
        self.0.byte(PART)?;
        value.serialize(&mut *self.0)
    }

    fn named_part<T: ?Sized + Serialize>(&mut self, name: &str, value: &T) -> Result<(), Failed> {
        self.0.byte(PART)?;
        self.0.text(name)?;
        value.serialize(&mut *self.0)
    }
}

/// serde has a trait for each kind of list and struct, and we write all of them alike.
macro_rules! parts {
    ($($kind:ident::$method:ident($($name:ident)?) by $part:ident;)*) => {$(
        impl ser::$kind for Parts<'_> {
            type Ok = ();
            type Error = Failed;

            fn $method<T: ?Sized + Serialize>(&mut self, $($name: &'static str,)? value: &T) -> Result<(), Failed> {
                self.$part($($name,)? value)
            }

            fn end(self) -> Result<(), Failed> {
                self.0.byte(END)
            }
        }
    )*};
}

parts! {
    SerializeSeq::serialize_element() by part;
    SerializeTuple::serialize_element() by part;
    SerializeTupleStruct::serialize_field() by part;
    SerializeTupleVariant::serialize_field() by part;
    SerializeStruct::serialize_field(name) by named_part;
    SerializeStructVariant::serialize_field(name) by named_part;
}

impl ser::SerializeMap for Parts<'_> {
    type Ok = ();
    type Error = Failed;

    fn serialize_key<T: ?Sized + Serialize>(&mut self, key: &T) -> Result<(), Failed> {
        self.part(key)
    }

    fn serialize_value<T: ?Sized + Serialize>(&mut self, value: &T) -> Result<(), Failed> {
        value.serialize(&mut *self.0)
    }

    fn end(self) -> Result<(), Failed> {
        self.0.byte(END)
    }
}
