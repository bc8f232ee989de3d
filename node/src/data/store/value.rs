//! The values of keys, and their encodings.

use std::sync::Arc;

use super::memory::heap_bytes;
use super::stream::Block;
use super::{Hash, List, Set, SortedSet, Stream};
use crate::formats::resp::string_to_i64;
use crate::word::Word;

/// The value of a key. Collections are shared with snapshots that contain them, and the first write
/// after a snapshot copies them.
#[derive(Clone, PartialEq, Debug)]
pub enum Value {
    String(Word),
    List(Arc<List>),
    Set(Arc<Set>),
    SortedSet(Arc<SortedSet>),
    Hash(Arc<Hash>),
    Stream(Arc<Stream>),
}

/// The type of a value, as `TYPE` reports it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ValueType {
    String,
    List,
    Set,
    /// `zset`
    SortedSet,
    Hash,
    Stream,
}

/// The encoding of a value, as `OBJECT ENCODING` reports it. We store values differently, but
/// report the encoding that upstream uses at the same size.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Encoding {
    Int,
    EmbStr,
    Raw,
    Listpack,
    Quicklist,
    IntSet,
    HashTable,
    SkipList,
    Stream,
}

/// The largest sizes at which collections use their compact encoding.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// `hash-max-listpack-entries`
    pub hash_entries: usize,
    /// `hash-max-listpack-value`, bytes
    pub hash_value_bytes: usize,
    /// `set-max-intset-entries`
    pub intset_entries: usize,
    /// `zset-max-listpack-entries`
    pub sorted_set_entries: usize,
    /// `zset-max-listpack-value`, bytes
    pub sorted_set_value_bytes: usize,
    /// `set-max-listpack-entries`
    pub set_entries: usize,
    /// `set-max-listpack-value`, bytes
    pub set_value_bytes: usize,
    /// `list-max-listpack-size`: a number of elements, or -1 to -5 for 4 to 64 KiB.
    pub list_fill: i64,
    /// `stream-node-max-entries`; 0 for no limit.
    pub stream_node_entries: usize,
    /// `stream-node-max-bytes`; 0 for no limit.
    pub stream_node_bytes: usize,
    /// `hll-sparse-max-bytes`
    pub hll_sparse_bytes: usize,
}

impl Limits {
    /// The defaults of Redis.
    pub const DEFAULT: Self = Self {
        hash_entries: 512,
        hash_value_bytes: 64,
        intset_entries: 512,
        sorted_set_entries: 128,
        sorted_set_value_bytes: 64,
        set_entries: 128,
        set_value_bytes: 64,
        list_fill: -2,
        stream_node_entries: 100,
        stream_node_bytes: 4096,
        hll_sparse_bytes: 3000,
    };
}

impl Default for Limits {
    fn default() -> Self {
        Self::DEFAULT
    }
}

/// The longest string with the encoding `embstr`, bytes (`OBJ_ENCODING_EMBSTR_SIZE_LIMIT`).
pub(crate) const EMBEDDED_BYTES: usize = 44;

impl Value {
    #[must_use]
    pub const fn value_type(&self) -> ValueType {
        match self {
            Self::String(_) => ValueType::String,
            Self::List(_) => ValueType::List,
            Self::Set(_) => ValueType::Set,
            Self::SortedSet(_) => ValueType::SortedSet,
            Self::Hash(_) => ValueType::Hash,
            Self::Stream(_) => ValueType::Stream,
        }
    }

    /// The string, if the value is one.
    #[must_use]
    pub const fn as_string(&self) -> Option<&Word> {
        match self {
            Self::String(text) => Some(text),
            Self::List(_) | Self::Set(_) | Self::SortedSet(_) | Self::Hash(_) | Self::Stream(_) => {
                None
            }
        }
    }

    /// Number of elements, or the length of a string in bytes.
    #[must_use]
    pub fn len(&self) -> usize {
        match self {
            Self::String(text) => text.len(),
            Self::List(list) => list.len(),
            Self::Set(set) => set.len(),
            Self::SortedSet(set) => set.len(),
            Self::Hash(hash) => hash.len(),
            Self::Stream(stream) => stream.log.len(),
        }
    }

    /// Whether it is empty. A key never has an empty collection. A stream is never empty: it has its last id.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0 && self.as_stream().is_none()
    }

    /// The encoding in Redis 7.0 that follows from the content (`strEncoding`).
    #[must_use]
    pub fn encoding(&self) -> Encoding {
        match self {
            Self::String(text) if string_to_i64(text).is_some() => Encoding::Int,
            Self::String(text) if text.len() <= EMBEDDED_BYTES => Encoding::EmbStr,
            Self::String(_) => Encoding::Raw,
            Self::List(_) => Encoding::Quicklist,
            Self::Set(set) => set.encoding(),
            Self::SortedSet(set) => set.encoding(),
            Self::Hash(hash) => hash.encoding(),
            Self::Stream(_) => Encoding::Stream,
        }
    }

    /// Approximate length in a snapshot, bytes.
    #[must_use]
    pub fn saved_len(&self) -> usize {
        let len = |word: &Word| word.len() + 1;
        match self {
            Self::String(text) => text.len(),
            Self::List(list) => list.iter().map(len).sum(),
            Self::Set(set) => set.iter().map(|member| len(&member)).sum(),
            Self::SortedSet(set) => set
                .iter()
                .map(|(member, _)| len(member) + size_of::<f64>())
                .sum(),
            Self::Hash(hash) => hash
                .iter()
                .map(|(field, value)| len(field) + len(value))
                .sum(),
            Self::Stream(stream) => stream.log.blocks().iter().map(Block::packed_len).sum(),
        }
    }

    /// Estimated heap memory, bytes.
    #[must_use]
    pub fn heap_bytes(&self) -> usize {
        match self {
            Self::String(text) => heap_bytes(text),
            Self::List(list) => list.heap_bytes(),
            Self::Set(set) => set.heap_bytes(),
            Self::SortedSet(set) => set.heap_bytes(),
            Self::Hash(hash) => hash.heap_bytes(),
            Self::Stream(stream) => stream.heap_bytes(),
        }
    }
}

/// A type of collections.
pub(crate) trait Collection: Clone + Default + Into<Value> {
    /// The collection, if the value has this type.
    fn of(value: &Value) -> Option<&Self>;

    /// The same, mutable. If a snapshot shares the collection, it is copied first.
    fn of_mut(value: &mut Value) -> Option<&mut Self>;
}

macro_rules! collection {
    ($name:ident, $accessor:ident, $what:literal) => {
        impl Value {
            #[doc = concat!("The ", $what, ", if it is one.")]
            #[must_use]
            pub fn $accessor(&self) -> Option<&$name> {
                <$name as Collection>::of(self)
            }
        }

        impl Collection for $name {
            fn of(value: &Value) -> Option<&Self> {
                if let Value::$name(held) = value {
                    Some(held)
                } else {
                    None
                }
            }

            fn of_mut(value: &mut Value) -> Option<&mut Self> {
                if let Value::$name(held) = value {
                    Some(Arc::make_mut(held))
                } else {
                    None
                }
            }
        }

        impl From<$name> for Value {
            fn from(held: $name) -> Self {
                Self::$name(Arc::new(held))
            }
        }
    };
}

collection!(List, as_list, "list");
collection!(Set, as_set, "set");
collection!(SortedSet, as_sorted_set, "sorted set");
collection!(Hash, as_hash, "hash");
collection!(Stream, as_stream, "stream");

impl From<Word> for Value {
    fn from(text: Word) -> Self {
        Self::String(text)
    }
}

impl ValueType {
    /// The name in `TYPE` and `SCAN ... TYPE`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::String => "string",
            Self::List => "list",
            Self::Set => "set",
            Self::SortedSet => "zset",
            Self::Hash => "hash",
            Self::Stream => "stream",
        }
    }
}

impl Encoding {
    /// The name in `OBJECT ENCODING`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Int => "int",
            Self::EmbStr => "embstr",
            Self::Raw => "raw",
            Self::Listpack => "listpack",
            Self::Quicklist => "quicklist",
            Self::IntSet => "intset",
            Self::HashTable => "hashtable",
            Self::SkipList => "skiplist",
            Self::Stream => "stream",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_three_machine_words_long() {
        assert_eq!(size_of::<Value>(), 24);
        assert_eq!(size_of::<Option<Value>>(), 24);
    }

    #[test]
    fn strings_are_encoded_as_int_embstr_or_raw() {
        let encoding = |text: &str| Value::String(text.to_owned().into()).encoding().name();
        assert_eq!(encoding("-12"), "int");
        assert_eq!(encoding("9223372036854775807"), "int");
        assert_eq!(encoding("9223372036854775808"), "embstr");
        assert_eq!(encoding("012"), "embstr");
        assert_eq!(encoding(&"x".repeat(44)), "embstr");
        assert_eq!(encoding(&"x".repeat(45)), "raw");
    }
}
