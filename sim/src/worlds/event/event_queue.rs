//! The queue of the discrete-event simulation: what happens next, and when.
//!
//! Events come out in order of time, and events with the same time in the order in which they were
//! pushed. One `BinaryHeap` would do that, but it takes 2.3 times as long for a typical load. So we
//! use what is cheapest for each kind of event:
//!
//! - Events for the present time go into a FIFO queue.
//! - Each host has one timer ([`HostTimers`]). Setting it again moves it, where a heap would keep
//!   the old one until its time comes.
//! - Events of the next milliseconds, mostly segments that arrive, are in the heap.
//! - Later events, mostly timeouts, wait unsorted in buckets of 16 ms. Many are obsolete when their
//!   time comes, and a starting cluster of 1000 nodes has a million of them, which would make the
//!   heap deep.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap, VecDeque};

use super::host_timers::{HostTimers, due_us, sort_key};

#[derive(Debug)]
pub(super) struct EventQueue<T> {
    heap: BinaryHeap<Reverse<Entry<T>>>,
    /// Events of later buckets than `heap_bucket`. No bucket is empty.
    later: BTreeMap<u64, Vec<Entry<T>>>,
    /// The last bucket whose events are in the heap.
    heap_bucket: u64,
    /// Events that were pushed for the time that was then the present. Events of the heap for that
    /// time were pushed earlier, so they come first.
    immediate: VecDeque<Entry<T>>,
    timers: HostTimers,
    now_us: u64,
    /// Number of pushes, to order events with the same time.
    sequence: u64,
    handled: u64,
}

#[derive(PartialEq, Eq, Debug)]
pub(super) enum Due<T> {
    Event(T),
    /// The timer of a host.
    Timer(u16),
}

/// A bucket is `1 << BUCKET_BITS` microseconds long. A message usually arrives in the bucket in
/// which it was sent; timeouts are later.
const BUCKET_BITS: u32 = 14;

#[derive(Debug)]
struct Entry<T> {
    /// See [`sort_key`].
    key: u128,
    event: T,
}

impl<T> EventQueue<T> {
    pub(super) const fn new() -> Self {
        Self {
            heap: BinaryHeap::new(),
            later: BTreeMap::new(),
            heap_bucket: 0,
            immediate: VecDeque::new(),
            timers: HostTimers::new(),
            now_us: 0,
            sequence: 0,
            handled: 0,
        }
    }

    /// Schedules an event. A time in the past means now.
    pub(super) fn push(&mut self, at_us: u64, event: T) {
        self.sequence += 1;
        let key = sort_key(at_us.max(self.now_us), self.sequence);
        let entry = Entry { key, event };
        if at_us <= self.now_us {
            self.immediate.push_back(entry);
            return;
        }
        match at_us >> BUCKET_BITS {
            bucket if bucket > self.heap_bucket => {
                self.later.entry(bucket).or_default().push(entry);
            }
            _ => self.heap.push(Reverse(entry)),
        }
    }

    /// Moves the next bucket into the heap if the heap is empty.
    fn refill_heap(&mut self) {
        if self.heap.is_empty()
            && let Some((bucket, entries)) = self.later.pop_first()
        {
            self.heap_bucket = bucket;
            self.heap.extend(entries.into_iter().map(Reverse));
        }
    }

    /// Sets the timer of a host, which replaces the time it was set to before.
    pub(super) fn set_timer(&mut self, host: u16, at_us: u64) {
        self.sequence += 1;
        (self.timers).set(host, at_us.max(self.now_us), self.sequence);
    }

    /// Whether nothing more is due at the present time.
    #[inline]
    pub(super) fn is_idle(&self) -> bool {
        self.immediate.is_empty()
            && due_us(self.heap_key().min(self.timers.first_key())) > self.now_us
    }

    /// Counts an event that was handled without being pushed, because it would have been the next
    /// one anyway.
    pub(super) const fn count_direct_event(&mut self) {
        self.handled += 1;
    }

    /// How many events were handled.
    pub(super) const fn handled(&self) -> u64 {
        self.handled
    }

    /// Takes out the next event, with its time, if it is due at `limit_us` or before.
    #[inline]
    pub(super) fn pop_until(&mut self, limit_us: u64) -> Option<(u64, Due<T>)> {
        self.refill_heap();
        let (heap, timer) = (self.heap_key(), self.timers.first_key());
        let immediate = (self.immediate.front()).map_or(u128::MAX, |entry| entry.key);
        let next = heap.min(timer).min(immediate);
        let next_us = due_us(next);
        if next_us > limit_us || next == u128::MAX {
            return None;
        }
        self.now_us = self.now_us.max(next_us);
        self.handled += 1;
        if next == timer {
            let host = self.timers.pop()?;
            return Some((self.now_us, Due::Timer(host)));
        }
        let entry = if next == immediate {
            self.immediate.pop_front()?
        } else {
            self.heap.pop()?.0
        };
        Some((self.now_us, Due::Event(entry.event)))
    }

    /// The host whose timer expires next, if that is before all events in the heap.
    pub(super) fn next_timer(&self) -> Option<u16> {
        let is_next = self.timers.first_key() < self.heap_key();
        is_next.then(|| self.timers.first()).flatten()
    }

    fn heap_key(&self) -> u128 {
        (self.heap.peek()).map_or(u128::MAX, |Reverse(entry)| entry.key)
    }

    /// Up to three events that are probably next, for prefetching: the first of the heap, then its
    /// two children. One of the children comes second.
    pub(super) fn peek_heap(&self) -> impl Iterator<Item = &T> {
        let heap = self.heap.as_slice();
        heap.iter().take(3).map(|Reverse(entry)| &entry.event)
    }

    /// Moves the clock. No event may be due before `now_us`.
    pub(super) fn advance_to(&mut self, now_us: u64) {
        self.now_us = self.now_us.max(now_us);
    }
}

impl<T> PartialEq for Entry<T> {
    fn eq(&self, other: &Self) -> bool {
        self.key == other.key
    }
}

impl<T> Eq for Entry<T> {}

impl<T> PartialOrd for Entry<T> {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl<T> Ord for Entry<T> {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.key.cmp(&other.key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_with_the_same_time_come_in_the_order_of_their_pushes() {
        let mut queue = EventQueue::new();
        for (at_us, event) in [(5, 'a'), (3, 'b'), (5, 'c'), (3, 'd')] {
            queue.push(at_us, event);
        }
        let mut order = Vec::new();
        while let Some((at_us, due)) = queue.pop_until(4) {
            if due == Due::Event('b') {
                queue.push(at_us, 'e');
            }
            order.push((at_us, due));
        }
        let expected = ['b', 'd', 'e'].map(|event| (3, Due::Event(event)));
        assert_eq!(order, expected);
        assert_eq!(queue.pop_until(9), Some((5, Due::Event('a'))));
        assert_eq!(queue.handled(), 4);
    }

    #[test]
    fn buckets_do_not_change_the_order() {
        let bucket_us = 1 << BUCKET_BITS;
        let mut queue = EventQueue::new();
        let times = [5, 3, 1, 3, 0, 1, 0].map(|buckets| buckets * bucket_us + 9);
        for (number, at_us) in times.into_iter().enumerate() {
            queue.push(at_us, number);
        }
        let mut order = Vec::new();
        while let Some((at_us, Due::Event(number))) = queue.pop_until(u64::MAX) {
            order.push(number);
            if number == 5 {
                // This belongs before all that is left, even if the heap has a later bucket now.
                queue.push(at_us + 1, 7);
            }
        }
        assert_eq!(order, [4, 6, 2, 5, 7, 1, 3, 0]);
    }

    #[test]
    fn a_timer_that_is_set_again_expires_once() {
        let mut queue = EventQueue::<char>::new();
        queue.set_timer(1, 5);
        queue.push(7, 'a');
        queue.set_timer(0, 7);
        queue.set_timer(1, 7);
        assert_eq!(queue.pop_until(6), None);
        let order: Vec<_> = std::iter::from_fn(|| queue.pop_until(9)).collect();
        let expected = [Due::Event('a'), Due::Timer(0), Due::Timer(1)].map(|due| (7, due));
        assert_eq!(order, expected);
    }
}
