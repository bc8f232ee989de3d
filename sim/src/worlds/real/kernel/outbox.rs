//! What a server has sent, and the network must not get yet.
//!
//! While a server handles a batch of events, its own clock advances, but the clock of the network does not. After a
//! pause that is about a millisecond of reads and accepts, with the pings at the end. If they left at once, the pongs would
//! be there when the server looks for events again, and would overtake older packets in the connections that it has just
//! accepted. So what a server sends waits here, in order, until the network has reached the time of the call.

use std::collections::VecDeque;

use redrill_process::shim::{Call, NO_DEADLINE};

use super::objects::Object;
use super::{Kernel, Outside, ns};
use crate::machine::sockets::SocketId;
use crate::machine::tcp::NEVER;

/// Bytes may leave this much too early. Then a turn with one request and its reply needs no second event.
const EARLY_NS: i64 = 50_000;

/// How much we hold for one socket. A larger write depends on the room in the send buffer, so the task waits instead.
const MOST_BYTES: usize = 16 << 10;

pub(super) enum Sent {
    Bytes(Vec<u8>),
    ShutDown,
    Close,
}

#[derive(Default)]
pub(super) struct Outbox {
    /// With the time when each leaves, ns. [`NO_DEADLINE`]: after the server's next events.
    held: VecDeque<(i64, SocketId, Sent)>,
    /// Whether the server writes now what it would write on Linux only after other events.
    pub(super) is_before_events: bool,
}

impl Outbox {
    pub(super) fn next_us(&self) -> u64 {
        match self.held.front() {
            None | Some((NO_DEADLINE, ..)) => NEVER,
            Some((due_ns, ..)) => (*due_ns as u64).div_ceil(1_000),
        }
    }

    fn has_room(&self, socket: SocketId, length: usize) -> bool {
        let held = self.held.iter().map(|(_, to, sent)| match sent {
            Sent::Bytes(bytes) if *to == socket => bytes.len(),
            _ => 0,
        });
        held.sum::<usize>() + length <= MOST_BYTES
    }

    /// Gives the network what is due at this time.
    pub(super) fn release(&mut self, until_ns: i64, outside: &mut Outside<'_>) {
        let due = self.held.iter().take_while(|it| it.0 <= until_ns).count();
        for (_, socket, sent) in self.held.drain(..due) {
            match sent {
                Sent::Bytes(bytes) => outside.sockets.write_all(socket, &bytes, outside.now_us),
                Sent::ShutDown => outside.sockets.shut_down(socket, outside.now_us),
                Sent::Close => outside.sockets.close(socket, outside.now_us),
            }
        }
    }

    /// The server has stopped at this time. If it has got its next events by now, nothing waits for them any more.
    pub(super) fn end_run(&mut self, now_ns: i64) {
        if !self.is_before_events {
            let waiting = self.held.iter_mut().filter(|it| it.0 == NO_DEADLINE);
            waiting.for_each(|it| it.0 = now_ns);
        }
    }
}

impl Kernel {
    fn is_ahead(&self, outside: &Outside<'_>) -> bool {
        self.waits.works_until_ns > ns(outside.now_us) + EARLY_NS
    }

    fn holds_back(&self, outside: &Outside<'_>) -> bool {
        self.is_ahead(outside) || self.outbox.is_before_events || !self.outbox.held.is_empty()
    }

    /// Passes something to the network, now or when its time has come.
    pub(super) fn pass_on(&mut self, socket: SocketId, sent: Sent, outside: &mut Outside<'_>) {
        let due_ns = match self.holds_back(outside) {
            true if self.outbox.is_before_events => NO_DEADLINE,
            true => self.waits.works_until_ns,
            false => 0,
        };
        self.outbox.held.push_back((due_ns, socket, sent));
        self.outbox.release(0, outside);
    }

    /// Returns how many bytes the socket has taken.
    pub(super) fn pass_bytes(
        &mut self,
        socket: SocketId,
        bytes: &[u8],
        must_take: bool,
        outside: &mut Outside<'_>,
    ) -> usize {
        if must_take || self.holds_back(outside) && self.can_hold(socket, bytes.len(), outside) {
            self.pass_on(socket, Sent::Bytes(bytes.to_vec()), outside);
            return bytes.len();
        }
        if self.outbox.held.iter().any(|it| it.1 == socket) {
            self.outbox.release(NO_DEADLINE, outside);
        }
        outside.sockets.write(socket, bytes, outside.now_us)
    }

    fn can_hold(&self, socket: SocketId, length: usize, outside: &Outside<'_>) -> bool {
        let end = outside.sockets.get(socket);
        end.is_connected && !end.is_full && self.outbox.has_room(socket, length)
    }

    /// Whether a task sends something that we cannot hold, and must wait for the network.
    pub(super) fn sends_too_early(&self, task: usize, outside: &Outside<'_>) -> bool {
        let task = &self.tasks[task];
        (self.is_ahead(outside) && !self.is_asking)
            && match (task.call, self.objects.get(task.numbers[0] as usize)) {
                (Some(Call::Connect), Some(Object::Fresh { .. })) => true,
                (Some(Call::Write), Some(Object::Stream(socket))) => {
                    !self.outbox.has_room(*socket, task.bytes.len())
                }
                _ => false,
            }
    }
}
