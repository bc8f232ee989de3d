//! Consumer groups: how far they have read, and which entries their consumers have not acknowledged.

use std::collections::{BTreeMap, BTreeSet};

use super::StreamId;
use crate::data::store::memory::COLLECTION_BYTES;
use crate::word::Word;

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Group {
    /// The last entry that was delivered.
    pub(crate) last_id: StreamId,
    /// Number of entries that were ever added up to that one; `None` if it is unknown.
    pub(crate) entries_read: Option<i64>,
    pending: BTreeMap<StreamId, Delivery>,
    consumers: BTreeMap<Word, Consumer>,
}

/// The last delivery of an entry that is not acknowledged (`streamNACK`).
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Delivery {
    pub(crate) consumer: Word,
    /// Unix ms.
    pub(crate) at_ms: i64,
    /// Number of deliveries, including this one.
    pub(crate) count: i64,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct Consumer {
    /// When it last tried to get entries, Unix ms.
    pub(crate) seen_ms: i64,
    /// When it last got an entry, Unix ms.
    pub(crate) active_ms: Option<i64>,
    /// Its part of the group's pending entries.
    pending: BTreeSet<StreamId>,
}

impl Consumer {
    pub(crate) const fn pending(&self) -> &BTreeSet<StreamId> {
        &self.pending
    }
}

impl Group {
    pub(crate) const fn new(last_id: StreamId, entries_read: Option<i64>) -> Self {
        Self {
            last_id,
            entries_read,
            pending: BTreeMap::new(),
            consumers: BTreeMap::new(),
        }
    }

    pub(crate) const fn pending(&self) -> &BTreeMap<StreamId, Delivery> {
        &self.pending
    }

    /// The pending entries of one consumer, from `start` on.
    pub(crate) fn pending_of(
        &self,
        name: &[u8],
        start: StreamId,
    ) -> impl Iterator<Item = (&StreamId, &Delivery)> + use<'_> {
        let consumer = self.consumers.get(name).into_iter();
        let ids = consumer.flat_map(move |consumer| consumer.pending.range(start..));
        ids.filter_map(|id| self.pending.get_key_value(id))
    }

    pub(crate) const fn consumers(&self) -> &BTreeMap<Word, Consumer> {
        &self.consumers
    }

    /// Finds a consumer, or creates it.
    pub(crate) fn consumer_mut(&mut self, name: &Word) -> &mut Consumer {
        self.consumers.entry(name.clone()).or_default()
    }

    /// Removes a consumer with its pending entries, and returns their number.
    pub(crate) fn remove_consumer(&mut self, name: &[u8]) -> Option<usize> {
        let consumer = self.consumers.remove(name)?;
        for id in &consumer.pending {
            self.pending.remove(id);
        }
        Some(consumer.pending.len())
    }

    /// Makes an entry pending. If another consumer had it, that one loses it.
    pub(crate) fn deliver(&mut self, id: StreamId, delivery: Delivery) {
        self.acknowledge(id);
        self.consumer_mut(&delivery.consumer).pending.insert(id);
        self.pending.insert(id, delivery);
    }

    /// `None` if the entry was not pending.
    pub(crate) fn acknowledge(&mut self, id: StreamId) -> Option<Delivery> {
        let delivery = self.pending.remove(&id)?;
        self.consumer_mut(&delivery.consumer).pending.remove(&id);
        Some(delivery)
    }

    pub(super) fn heap_bytes(&self) -> usize {
        let each = 2 * size_of::<StreamId>() + size_of::<Delivery>();
        (1 + self.consumers.len()) * COLLECTION_BYTES + self.pending.len() * each
    }
}
