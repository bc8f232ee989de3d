//! A connection that carries [`Message`]s instead of bytes.
//!
//! [`crate::tcp`] decides when bytes arrive. Here we know how many bytes each message would take on
//! the wire, so a message can be read as soon as the last of its bytes has arrived. No message is
//! ever encoded or decoded, which is most of the event world's speed.

use redrill_node::memory::prefetch;

use super::message::Message;
use super::message_pool::{MessagePool, MessageQueue};
use crate::machine::network::{HostNumber, Network, Route};
use crate::machine::tcp::{Connection, ConnectionError, NEVER, Side};

/// An established connection and the messages on it.
#[derive(Debug)]
#[repr(C)]
pub(super) struct MessageConnection {
    /// When the event queue has an event for this connection; [`NEVER`] if it has none.
    pub(super) scheduled_us: u64,
    tcp: Connection,
    /// By the [`Side`] that writes.
    directions: [Direction; 2],
}

/// The messages from one side to the other.
#[derive(Debug)]
struct Direction {
    /// From the writer's output buffer to the reader's input buffer.
    queue: MessageQueue,
    /// The FIN has arrived at the reader.
    eof: bool,
    /// The reader's end of the connection broke.
    error: Option<ConnectionError>,
}

/// What a connection needs from the simulation to move on.
pub(super) struct Context<'a> {
    pub(super) now_us: u64,
    pub(super) network: &'a mut Network,
    pub(super) messages: &'a mut MessagePool,
}

/// What has happened on a connection, by [`Side`].
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct News {
    /// There is something new to read.
    pub(super) readable: [bool; 2],
    /// The rest of the output buffer fits into the send buffer now.
    pub(super) writable: [bool; 2],
}

/// What a process finds when it looks for the next message.
#[derive(Debug)]
pub(super) enum ReadResult {
    Message {
        message: Message,
        /// Bytes on the wire.
        wire_len: u64,
        /// Nothing follows: the next look would find [`ReadResult::Empty`].
        is_last: bool,
    },
    /// No complete message, and nothing left to read from the socket.
    Empty,
    /// No complete message yet, but the socket has more bytes to read.
    MoreToRead,
    /// The other end closed the connection.
    Closed,
    Broken(ConnectionError),
}

impl Direction {
    const EMPTY: Self = Self {
        queue: MessageQueue::EMPTY,
        eof: false,
        error: None,
    };
}

impl MessageConnection {
    pub(super) fn new(route: Route, segment_bytes: u32) -> Self {
        Self {
            scheduled_us: NEVER,
            tcp: Connection::new(route, segment_bytes),
            directions: [Direction::EMPTY, Direction::EMPTY],
        }
    }

    /// Loads the connection into the processor's cache.
    pub(super) fn prefetch(&self) {
        self.tcp.prefetch();
        prefetch(&self.directions);
    }

    /// The side at which the next segment arrives.
    pub(super) const fn next_receiver(&self) -> Side {
        self.tcp.next_receiver()
    }

    pub(super) const fn host(&self, side: Side) -> HostNumber {
        self.tcp.host(side)
    }

    pub(super) fn set_nodelay(&mut self, side: Side, now_us: u64, network: &mut Network) {
        self.tcp.set_nodelay(side, true, now_us, network);
    }

    /// Appends a message to a side's output buffer. Messages that are written in one turn of the
    /// event loop are sent together by [`Self::flush`], as a server does with one `write` call.
    /// Returns [`Self::queued_bytes`].
    pub(super) fn write(
        &mut self,
        side: Side,
        message: Message,
        messages: &mut MessagePool,
    ) -> u64 {
        messages.push(&mut self.directions[side as usize].queue, message);
        self.queued_bytes(side, messages)
    }

    pub(super) fn queued_bytes(&self, side: Side, messages: &MessagePool) -> u64 {
        messages.queued_bytes(&self.directions[side as usize].queue)
    }

    /// Writes the output buffer to the socket, as far as the send buffer has room.
    pub(super) fn flush(&mut self, side: Side, context: &mut Context<'_>) {
        let queue = &self.directions[side as usize].queue;
        let bytes = context.messages.unwritten_bytes(queue);
        if bytes > 0 {
            let written = (self.tcp).write(side, bytes, context.now_us, context.network);
            context.messages.mark_written(queue, written);
        }
    }

    /// Processes everything that is due on the connection up to now.
    pub(super) fn advance(&mut self, context: &mut Context<'_>) -> News {
        let progress = self.tcp.poll(context.now_us, context.network);
        let mut all_news = News::default();
        for side in Side::BOTH {
            let news = progress[side as usize];
            all_news.writable[side as usize] = news.writable;
            all_news.readable[side as usize] =
                news.arrived_bytes > 0 || news.eof || news.error.is_some();
            if news.eof || news.error.is_some() {
                let direction = &mut self.directions[side.other() as usize];
                direction.eof |= news.eof;
                direction.error = news.error.or(direction.error);
            }
        }
        all_news
    }

    /// Moves up to `limit_bytes` from a side's receive buffer to its input buffer.
    pub(super) fn read(&mut self, side: Side, limit_bytes: u64, context: &mut Context<'_>) {
        let bytes = self.tcp.readable_bytes(side).min(limit_bytes);
        if bytes > 0 {
            let queue = &self.directions[side.other() as usize].queue;
            context.messages.mark_read(queue, bytes);
            self.tcp.read(side, bytes, context.now_us, context.network);
        }
    }

    /// Takes the next complete message from a side's input buffer.
    pub(super) fn next_message(&mut self, side: Side, messages: &mut MessagePool) -> ReadResult {
        let direction = &mut self.directions[side.other() as usize];
        if let Some(error) = direction.error {
            return ReadResult::Broken(error);
        }
        if let Some((message, wire_len)) = messages.pop_complete(&mut direction.queue) {
            let is_last =
                direction.queue.is_empty() && !direction.eof && self.tcp.readable_bytes(side) == 0;
            return ReadResult::Message {
                message,
                wire_len,
                is_last,
            };
        }
        if self.tcp.readable_bytes(side) > 0 {
            ReadResult::MoreToRead
        } else if direction.eof {
            ReadResult::Closed
        } else {
            ReadResult::Empty
        }
    }

    /// Gives all messages back to the pool.
    pub(super) fn drop_messages(&mut self, messages: &mut MessagePool) {
        for direction in &mut self.directions {
            messages.clear(&mut direction.queue);
        }
    }

    pub(super) fn close(&mut self, side: Side, now_us: u64, network: &mut Network) {
        self.tcp.close(side, now_us, network);
    }

    pub(super) const fn sever(&mut self) {
        self.tcp.sever();
    }

    pub(super) fn lose_power(&mut self, side: Side, now_us: u64, network: &mut Network) {
        self.tcp.lose_power(side, now_us, network);
    }

    pub(super) fn next_event_us(&self) -> u64 {
        self.tcp.next_event_us()
    }

    /// Whether both ends are closed and nothing is left to happen.
    pub(super) fn is_finished(&self) -> bool {
        self.tcp.is_finished()
    }
}
