//! The messages in flight on all connections: linked lists in one shared slab.
//!
//! A large cluster has a million connections but only few messages in flight at a time. A buffer in
//! each connection would be cold memory for every message. Here an entry that was just freed is the
//! next one to be used, so that all messages in flight fit into the processor's cache.

use slab::Slab;

use super::message::Message;

#[derive(Debug)]
pub(super) struct MessagePool {
    entries: Slab<QueuedMessage>,
}

/// The messages of one direction of a connection, in the order in which they were written. Entries
/// are in a [`MessagePool`].
#[derive(Debug)]
pub(super) struct MessageQueue {
    first: u32,
    last: u32,
}

#[derive(Debug)]
struct QueuedMessage {
    message: Message,
    /// Bytes on the wire.
    len: u64,
    /// Only valid in the last entry of a queue: bytes of the whole queue that are not written to
    /// the socket yet.
    unwritten: u64,
    /// Only valid in the last entry: bytes that were added since the last snapshot, or since the queue was empty.
    after_snapshot: u64,
    /// Only valid in the first entry of a queue: bytes of the whole queue that the receiving
    /// process has read from its socket.
    read: u64,
    next: u32,
}

/// The index that ends a list.
const NONE: u32 = u32::MAX;

impl MessageQueue {
    pub(super) const EMPTY: Self = Self {
        first: NONE,
        last: NONE,
    };

    pub(super) const fn is_empty(&self) -> bool {
        self.first == NONE
    }
}

impl MessagePool {
    pub(super) const fn new() -> Self {
        Self {
            entries: Slab::new(),
        }
    }

    pub(super) fn push(&mut self, queue: &mut MessageQueue, message: Message) {
        let len = message.wire_len();
        let last = self.entries.get(queue.last as usize);
        let after_snapshot = match matches!(message, Message::FullResync(_)) {
            true => 0,
            false => len + last.map_or(0, |last| last.after_snapshot),
        };
        let entry = QueuedMessage {
            after_snapshot,
            message,
            len,
            unwritten: len + self.unwritten_bytes(queue),
            read: 0,
            next: NONE,
        };
        let index = self.entries.insert(entry) as u32;
        match self.entries.get_mut(queue.last as usize) {
            Some(last) => last.next = index,
            None => queue.first = index,
        }
        queue.last = index;
    }

    /// Bytes of a queue that are not written to the socket yet.
    pub(super) fn unwritten_bytes(&self, queue: &MessageQueue) -> u64 {
        (self.entries.get(queue.last as usize)).map_or(0, |last| last.unwritten)
    }

    /// The part of [`Self::unwritten_bytes`] that counts towards the limits of output buffers. A snapshot does not.
    pub(super) fn queued_bytes(&self, queue: &MessageQueue) -> u64 {
        let last = self.entries.get(queue.last as usize);
        last.map_or(0, |last| last.unwritten.min(last.after_snapshot))
    }

    /// The socket's send buffer took this many more bytes.
    pub(super) fn mark_written(&mut self, queue: &MessageQueue, bytes: u64) {
        if let Some(last) = self.entries.get_mut(queue.last as usize) {
            last.unwritten -= bytes;
        }
    }

    /// The receiving process read this many more bytes from its socket.
    pub(super) fn mark_read(&mut self, queue: &MessageQueue, bytes: u64) {
        if let Some(first) = self.entries.get_mut(queue.first as usize) {
            first.read += bytes;
        }
    }

    /// Removes the first message, if all its bytes are read, and returns it with its length.
    pub(super) fn pop_complete(&mut self, queue: &mut MessageQueue) -> Option<(Message, u64)> {
        let first = self.entries.get(queue.first as usize)?;
        let read_beyond = first.read.checked_sub(first.len)?;
        let len = first.len;
        let message = self.pop(queue)?;
        self.mark_read(queue, read_beyond);
        Some((message, len))
    }

    pub(super) fn clear(&mut self, queue: &mut MessageQueue) {
        while self.pop(queue).is_some() {}
    }

    fn pop(&mut self, queue: &mut MessageQueue) -> Option<Message> {
        let first = self.entries.try_remove(queue.first as usize)?;
        queue.first = first.next;
        if first.next == NONE {
            queue.last = NONE;
        }
        Some(first.message)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use proptest::prelude::*;
    use redrill_node::Reply;

    use super::*;

    fn numbered(number: i64) -> Message {
        Message::Reply(Reply::Integer(number))
    }

    /// What a [`MessageQueue`] should contain.
    #[derive(Default)]
    struct Model {
        /// Numbers and lengths.
        messages: VecDeque<(i64, u64)>,
        unwritten: u64,
        read: u64,
    }

    #[derive(Clone, Copy, Debug)]
    enum Operation {
        Push,
        Write(u64),
        Read(u64),
        Pop,
        Clear,
    }

    fn operation() -> impl Strategy<Value = (usize, Operation)> {
        let operation = prop_oneof![
            4 => Just(Operation::Push),
            2 => (0..12_u64).prop_map(Operation::Write),
            2 => (0..12_u64).prop_map(Operation::Read),
            3 => Just(Operation::Pop),
            1 => Just(Operation::Clear),
        ];
        (0..3_usize, operation)
    }

    proptest! {
        #[test]
        fn queues_in_one_pool_do_not_affect_each_other(
            operations in prop::collection::vec(operation(), 1..200),
        ) {
            let mut pool = MessagePool::new();
            let mut queues = [MessageQueue::EMPTY, MessageQueue::EMPTY, MessageQueue::EMPTY];
            let mut models: [Model; 3] = Default::default();
            for (number, (index, operation)) in (100..).zip(operations) {
                let queue = &mut queues[index];
                let model = &mut models[index];
                let total: u64 = model.messages.iter().map(|(_, len)| len).sum();
                match operation {
                    Operation::Push => {
                        let len = numbered(number).wire_len();
                        pool.push(queue, numbered(number));
                        model.messages.push_back((number, len));
                        model.unwritten += len;
                    }
                    Operation::Write(bytes) => {
                        let bytes = bytes.min(model.unwritten);
                        pool.mark_written(queue, bytes);
                        model.unwritten -= bytes;
                    }
                    Operation::Read(bytes) => {
                        let bytes = bytes.min(total - model.unwritten - model.read);
                        pool.mark_read(queue, bytes);
                        model.read += bytes;
                    }
                    Operation::Pop => {
                        let popped = pool.pop_complete(queue);
                        let expected = model.messages.pop_front_if(|(_, len)| *len <= model.read);
                        prop_assert_eq!(popped.as_ref().map(|(_, len)| *len), expected.map(|(_, len)| len));
                        if let (Some((Message::Reply(reply), len)), Some((number, _))) = (popped, expected) {
                            prop_assert_eq!(reply, Reply::Integer(number));
                            model.read -= len;
                        }
                    }
                    Operation::Clear => {
                        pool.clear(queue);
                        *model = Model::default();
                    }
                }
                prop_assert_eq!(pool.unwritten_bytes(queue), model.unwritten);
            }
        }
    }
}
