//! Consecutive entries of a stream that upstream keeps in one listpack.
//!
//! Clients can see where blocks end, because `MAXLEN ~` only removes whole ones. So we end them where upstream does,
//! which depends on their packed length.

use super::StreamId;
use crate::data::store::Limits;
use crate::data::store::memory::heap_bytes;
use crate::formats::rdb::{EMPTY_LISTPACK_BYTES, Element};
use crate::word::Word;

/// `STREAM_ITEM_FLAG_DELETED`
const DELETED: i64 = 1;

/// The entry has the fields of the block's first one, so it only stores values (`STREAM_ITEM_FLAG_SAMEFIELDS`).
const SAME_FIELDS: i64 = 2;

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct StreamEntry {
    pub(crate) id: StreamId,
    /// Fields, each followed by its value.
    pub(crate) words: Box<[Word]>,
    /// A deleted entry takes its room until the whole block is removed.
    is_deleted: bool,
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Block {
    /// Never empty.
    entries: Vec<StreamEntry>,
    /// Number of entries that are not deleted.
    len: usize,
    /// Packed length of the entries, bytes.
    entries_bytes: usize,
}

impl StreamEntry {
    pub(super) fn new(id: StreamId, words: &[Word]) -> Self {
        Self {
            id,
            words: words.into(),
            is_deleted: false,
        }
    }

    fn fields(&self) -> impl ExactSizeIterator<Item = &Word> {
        self.words.iter().step_by(2)
    }

    pub(super) fn heap_bytes(&self) -> usize {
        let words = self
            .words
            .iter()
            .map(|word| size_of::<Word>() + heap_bytes(word));
        size_of::<Self>() + words.sum::<usize>()
    }

    /// Its elements in a block that begins with `first`. The last one counts the others.
    fn pack(&self, first: &Self) -> impl Iterator<Item = Element<'_>> {
        let is_same = self.fields().eq(first.fields());
        let flags = i64::from(self.is_deleted) * DELETED + i64::from(is_same) * SAME_FIELDS;
        let ms = self.id.ms.wrapping_sub(first.id.ms) as i64;
        let seq = self.id.seq.wrapping_sub(first.id.seq) as i64;
        let head = [flags, ms, seq, self.fields().len() as i64];
        let (head_len, skipped, step) = if is_same { (3, 1, 2) } else { (4, 0, 1) };
        let words = self.words.iter().skip(skipped).step_by(step);
        let count = Element::Integer((head_len + words.len()) as i64);
        let head = head.into_iter().take(head_len).map(Element::Integer);
        head.chain(words.map(|word| Element::of(word)))
            .chain([count])
    }

    fn unpack<'a>(
        first_id: StreamId,
        fields: &[Word],
        elements: &mut impl Iterator<Item = Element<'a>>,
    ) -> Option<Self> {
        let flags = integer(elements)?;
        let id = StreamId {
            ms: first_id.ms.wrapping_add_signed(integer(elements)?),
            seq: first_id.seq.wrapping_add_signed(integer(elements)?),
        };
        let mut words = Vec::new();
        if flags & SAME_FIELDS == 0 {
            for _ in 0..integer(elements)? {
                words.extend([elements.next()?.word(), elements.next()?.word()]);
            }
        } else {
            for field in fields {
                words.extend([field.clone(), elements.next()?.word()]);
            }
        }
        let _count = integer(elements)?;
        let is_deleted = flags & DELETED != 0;
        (!words.is_empty()).then(|| Self {
            id,
            words: words.into(),
            is_deleted,
        })
    }
}

impl Block {
    /// Upper limit of `stream-node-max-bytes`. Snapshots have no strings that are longer than 512 MiB.
    pub(crate) const MAX_BYTES: usize = 500 << 20;

    pub(super) fn new(first: StreamEntry) -> Self {
        let mut block = Self {
            entries: Vec::new(),
            len: 0,
            entries_bytes: 0,
        };
        block.push(first);
        block
    }

    pub(super) const fn len(&self) -> usize {
        self.len
    }

    /// The id of the first entry, even if that is deleted.
    pub(crate) fn first_id(&self) -> StreamId {
        self.entries[0].id
    }

    /// The id of the last entry, even if that is deleted.
    pub(super) fn last_id(&self) -> StreamId {
        self.entries[self.entries.len() - 1].id
    }

    pub(super) fn iter(&self) -> impl DoubleEndedIterator<Item = &StreamEntry> {
        self.entries.iter().filter(|entry| !entry.is_deleted)
    }

    pub(super) fn has_room(&self, words: &[Word], limits: &Limits) -> bool {
        let added: usize = words.iter().map(|word| word.len()).sum();
        let is_below = |size: usize, limit: usize| limit == 0 || size < limit;
        let bytes = self.packed_len() + added;
        bytes < Self::MAX_BYTES
            && is_below(bytes, limits.stream_node_bytes)
            && is_below(self.entries.len(), limits.stream_node_entries)
    }

    pub(super) fn push(&mut self, entry: StreamEntry) {
        let elements = entry.pack(self.entries.first().unwrap_or(&entry));
        self.entries_bytes += elements.map(Element::packed_len).sum::<usize>();
        self.len += usize::from(!entry.is_deleted);
        self.entries.push(entry);
    }

    /// Deletes the first entries with a chosen id, at most `max`. Returns their number.
    pub(super) fn delete(&mut self, max: usize, is_chosen: impl Fn(StreamId) -> bool) -> usize {
        let before = self.len;
        let entries = self.entries.iter_mut();
        for entry in entries
            .filter(|entry| !entry.is_deleted && is_chosen(entry.id))
            .take(max)
        {
            entry.is_deleted = true;
            self.len -= 1;
        }
        before - self.len
    }

    pub(super) fn heap_bytes(&self) -> usize {
        self.entries.iter().map(StreamEntry::heap_bytes).sum()
    }

    /// Length of its listpack, bytes.
    pub(crate) fn packed_len(&self) -> usize {
        EMPTY_LISTPACK_BYTES
            + self.header().map(Element::packed_len).sum::<usize>()
            + self.entries_bytes
    }

    /// The elements of its listpack.
    pub(crate) fn pack(&self) -> impl Iterator<Item = Element<'_>> {
        let entries = self.entries.iter();
        self.header()
            .chain(entries.flat_map(|entry| entry.pack(&self.entries[0])))
    }

    /// Upstream calls this the master entry.
    fn header(&self) -> impl Iterator<Item = Element<'_>> {
        let fields = self.entries[0].fields();
        let counts = [self.len, self.entries.len() - self.len, fields.len()];
        let counts = counts
            .into_iter()
            .map(|count| Element::Integer(count as i64));
        counts
            .chain(fields.map(|field| Element::of(field)))
            .chain([Element::Integer(0)])
    }

    /// The opposite of [`Block::pack`]; `None` if the elements are not a block.
    pub(crate) fn unpack<'a>(
        first_id: StreamId,
        elements: impl Iterator<Item = Element<'a>>,
    ) -> Option<Self> {
        let elements = &mut elements.peekable();
        let (len, deleted) = (integer(elements)?, integer(elements)?);
        let fields = (0..integer(elements)?).map(|_| elements.next().map(Element::word));
        let fields: Vec<Word> = fields.collect::<Option<_>>()?;
        let _end = integer(elements)?;
        let mut block = Self::new(StreamEntry::unpack(first_id, &fields, elements)?);
        while elements.peek().is_some() {
            block.push(StreamEntry::unpack(first_id, &fields, elements)?);
        }
        let is_valid = block.len as i64 == len
            && (block.entries.len() - block.len) as i64 == deleted
            && block.iter().all(|entry| entry.id >= block.first_id())
            && block.iter().is_sorted_by(|one, next| one.id < next.id);
        is_valid.then_some(block)
    }
}

fn integer<'a>(elements: &mut impl Iterator<Item = Element<'a>>) -> Option<i64> {
    match elements.next()? {
        Element::Integer(number) => Some(number),
        Element::Text(_) => None,
    }
}
