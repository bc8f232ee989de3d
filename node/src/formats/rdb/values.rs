//! Writes the value of a key.

use bytes::{BufMut, BytesMut};

use super::encode::{put_len, put_string};
use super::stream::{Format, put_stream};
use super::types::TypeCode;
use super::{Version, intset, listpack};
use crate::data::store::{Encoding, Hash, List, SortedSet, Value, fits_node};
use crate::formats::resp::double_text;
use crate::word::Word;

/// A quicklist node that is a listpack (`QUICKLIST_NODE_CONTAINER_PACKED`).
const PACKED: u8 = 2;

/// Estimated overhead of each element in a list node, bytes (`SIZE_ESTIMATE_OVERHEAD`).
const ELEMENT_BYTES: usize = 8;

/// The type code for a value, which depends on its encoding (`rdbSaveObjectType`).
pub(super) fn type_code(value: &Value, version: Version) -> TypeCode {
    match value {
        Value::String(_) => TypeCode::String,
        Value::List(_) => TypeCode::Quicklist2,
        Value::Set(set) if set.as_integers().is_some() => TypeCode::SetIntset,
        Value::Set(_) => TypeCode::Set,
        Value::SortedSet(set) if set.encoding() == Encoding::Listpack => {
            TypeCode::SortedSetListpack
        }
        Value::SortedSet(_) => TypeCode::SortedSet2,
        Value::Hash(hash) if hash.encoding() == Encoding::Listpack => TypeCode::HashListpack,
        Value::Hash(_) => TypeCode::Hash,
        Value::Stream(_) => TypeCode::Stream(Format::of(version)),
    }
}

/// Writes a value without its type code (`rdbSaveObject`).
pub(super) fn put_value(out: &mut BytesMut, value: &Value, list_fill: i64, version: Version) {
    match value {
        Value::String(text) => put_string(out, text),
        Value::List(list) => put_list(out, list, list_fill),
        Value::Set(set) => match set.as_integers() {
            Some(members) => put_string(out, &intset::write(members)),
            None => {
                put_len(out, set.len());
                set.iter().for_each(|member| put_string(out, &member));
            }
        },
        Value::SortedSet(set) => put_sorted_set(out, set),
        Value::Hash(hash) => put_hash(out, hash),
        Value::Stream(stream) => put_stream(out, stream, Format::of(version)),
    }
}

fn put_list(out: &mut BytesMut, list: &List, fill: i64) {
    let mut nodes = Vec::new();
    let mut node = listpack::Writer::new();
    for element in list.iter() {
        if node.count() > 0 && !has_room(&node, element, fill) {
            nodes.push(std::mem::replace(&mut node, listpack::Writer::new()).finish());
        }
        node.push(element);
    }
    if node.count() > 0 {
        nodes.push(node.finish());
    }
    put_len(out, nodes.len());
    for node in nodes {
        out.put_u8(PACKED);
        put_string(out, &node);
    }
}

/// Whether an element fits into a list node (`_quicklistNodeAllowInsert`).
fn has_room(node: &listpack::Writer, element: &Word, fill: i64) -> bool {
    let len = node.len_bytes() + element.len() + ELEMENT_BYTES;
    fits_node(fill, len, node.count() + 1)
}

fn put_sorted_set(out: &mut BytesMut, set: &SortedSet) {
    if set.encoding() != Encoding::Listpack {
        put_len(out, set.len());
        // Write the highest score first. While the snapshot is loaded, each member is then inserted
        // at the front.
        for (member, score) in set.iter().rev() {
            put_string(out, member);
            out.put_f64_le(score);
        }
        return;
    }
    let mut packed = listpack::Writer::new();
    for (member, score) in set.iter() {
        packed.push(member);
        match whole_number(score) {
            Some(number) => packed.push_integer(number),
            None => packed.push(double_text(score).as_bytes()),
        }
    }
    put_string(out, &packed.finish());
}

/// The score as an integer, if it is one and small enough to be exact (`double2ll`).
fn whole_number(score: f64) -> Option<i64> {
    const MAX: f64 = (i64::MAX / 2) as f64;
    let number = score as i64;
    ((-MAX..=MAX).contains(&score) && (number as f64).to_bits() == (score + 0.0).to_bits())
        .then_some(number)
}

fn put_hash(out: &mut BytesMut, hash: &Hash) {
    if hash.encoding() != Encoding::Listpack {
        put_len(out, hash.len());
        for (field, value) in hash.iter() {
            put_string(out, field);
            put_string(out, value);
        }
        return;
    }
    let mut packed = listpack::Writer::new();
    for (field, value) in hash.iter() {
        packed.push(field);
        packed.push(value);
    }
    put_string(out, &packed.finish());
}
