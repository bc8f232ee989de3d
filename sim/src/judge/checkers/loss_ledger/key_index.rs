//! Sorts long lists by digests.

/// With more buckets, their counters no longer fit in the L1 and L2 caches.
const MAX_BUCKET_BITS: u32 = 16;

/// The indexes of a list, sorted by key. Items with the same key keep their order. Each word has
/// the key in its upper half and the index in its lower half, so sorting moves 16 bytes per item
/// and not the items.
pub(super) struct KeyIndex(Vec<u128>);

impl KeyIndex {
    /// The keys are digests, so their upper bits are uniform. We put each item into a bucket by
    /// these bits, which nearly sorts the list, and then sort each bucket.
    pub(super) fn by_key<T>(list: &[T], key: impl Fn(&T) -> u64) -> Self {
        let bits = (list.len().max(2).ilog2()).min(MAX_BUCKET_BITS);
        let bucket = |key: u64| (key >> (u64::BITS - bits)) as usize;
        let mut ends = vec![0_usize; 1 << bits];
        for one in list {
            ends[bucket(key(one))] += 1;
        }
        let mut end = 0;
        for count in &mut ends {
            end += *count;
            *count = end;
        }
        let mut order = vec![0; list.len()];
        for (index, one) in list.iter().enumerate().rev() {
            let key = key(one);
            let end = &mut ends[bucket(key)];
            *end -= 1;
            order[*end] = u128::from(key) << 64 | index as u128;
        }
        // `ends` now contains where each bucket begins.
        let begins = ends.iter().copied();
        let ends = ends.iter().copied().skip(1).chain([order.len()]);
        for (begin, end) in begins.zip(ends) {
            if end - begin > 1 {
                order[begin..end].sort_unstable();
            }
        }
        Self(order)
    }

    /// The indexes of one key that lie in a range.
    pub(super) fn find(
        &self,
        key: u64,
        indexes: std::ops::Range<usize>,
    ) -> impl DoubleEndedIterator<Item = usize> {
        let word_of = |index: usize| u128::from(key) << 64 | index as u128;
        let rest = &self.0[self
            .0
            .partition_point(|word| *word < word_of(indexes.start))..];
        let found = &rest[..rest.partition_point(|word| *word < word_of(indexes.end))];
        found.iter().map(|word| *word as u64 as usize)
    }

    /// The indexes of each key.
    pub(super) fn groups(
        &self,
    ) -> impl Iterator<Item = (u64, impl DoubleEndedIterator<Item = usize>)> {
        let groups = self.0.chunk_by(|one, other| one >> 64 == other >> 64);
        groups.map(|group| {
            let key = (group[0] >> 64) as u64;
            (key, group.iter().map(|word| *word as u64 as usize))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::KeyIndex;

    proptest::proptest! {
        #[test]
        fn an_order_is_that_of_a_stable_sort(
            keys in proptest::collection::vec(
                proptest::prop_oneof![0..4_u64, proptest::num::u64::ANY, (u64::MAX - 2)..=u64::MAX],
                0..300,
            ),
        ) {
            let mut sorted: Vec<(u64, usize)> = keys.iter().copied().zip(0..).collect();
            sorted.sort();
            let order = KeyIndex::by_key(&keys, |key| *key);
            let told = order.groups().flat_map(|(key, indexes)| indexes.map(move |index| (key, index)));
            assert_eq!(told.collect::<Vec<_>>(), sorted);
            let distinct: std::collections::BTreeSet<u64> = keys.into_iter().collect();
            assert_eq!(order.groups().count(), distinct.len());
        }
    }
}
