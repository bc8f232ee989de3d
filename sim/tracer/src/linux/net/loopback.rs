//! Connections between programs of the host. They take no time and lose nothing.

use rustc_hash::FxHashMap;

use crate::{Broken, Connections, SocketId, Status};

/// What a connection holds in one direction.
const BUFFER_BYTES: usize = 2 << 20;

#[derive(Default)]
pub(super) struct Loopback {
    ends: FxHashMap<SocketId, End>,
    /// The sockets whose status has changed.
    pub(super) changed: Vec<SocketId>,
}

#[derive(Default)]
struct End {
    /// `None` if the connection was refused.
    other: Option<SocketId>,
    received: Vec<u8>,
    /// How much of `received` the program has read.
    read: usize,
    is_at_end: bool,
    error: Option<Broken>,
}

impl End {
    fn unread(&self) -> &[u8] {
        &self.received[self.read..]
    }
}

impl Loopback {
    pub(super) fn connect(&mut self, one: SocketId, other: SocketId) {
        for (id, other) in [(one, Some(other)), (other, Some(one))] {
            self.ends.insert(
                id,
                End {
                    other,
                    ..End::default()
                },
            );
        }
    }

    pub(super) fn refuse(&mut self, id: SocketId) {
        let error = Some(Broken::Refused);
        self.ends.insert(
            id,
            End {
                error,
                ..End::default()
            },
        );
    }

    /// The other end is about to change, unless it is closed.
    fn change_other(&mut self, id: SocketId) -> Option<&mut End> {
        let other = self.ends.get(&id)?.other?;
        self.changed.push(other);
        self.ends.get_mut(&other)
    }
}

impl Connections for Loopback {
    fn status(&self, id: SocketId) -> Status<'_> {
        self.ends.get(&id).map_or(Status::default(), |end| Status {
            is_connected: end.other.is_some(),
            received: end.unread(),
            is_at_end: end.is_at_end,
            is_full: (end.other.and_then(|it| self.ends.get(&it)))
                .is_some_and(|it| it.unread().len() >= BUFFER_BYTES),
            error: end.error,
        })
    }

    fn consume(&mut self, id: SocketId, count: usize) {
        if let Some(end) = self.ends.get_mut(&id) {
            self.changed
                .extend(end.other.filter(|_| end.unread().len() >= BUFFER_BYTES));
            end.read += count;
            if end.read >= end.unread().len() {
                end.received.drain(..std::mem::take(&mut end.read));
            }
        }
    }

    fn send(&mut self, id: SocketId, bytes: &[u8]) -> usize {
        match self
            .ends
            .get(&id)
            .map(|it| (it.error, self.status(id).is_full))
        {
            Some((None, false)) => {}
            _ => return 0,
        }
        if let Some(other) = self.change_other(id) {
            other.received.extend_from_slice(bytes);
        } else if let Some(end) = self.ends.get_mut(&id) {
            end.error = Some(Broken::Reset);
            self.changed.push(id);
        }
        bytes.len()
    }

    fn shut_down(&mut self, id: SocketId) {
        if let Some(other) = self.change_other(id) {
            other.is_at_end = true;
        }
    }

    fn close(&mut self, id: SocketId) {
        let has_unread = !self.status(id).received.is_empty();
        match self.change_other(id) {
            Some(other) if has_unread => other.error = Some(Broken::Reset),
            Some(other) => other.is_at_end = true,
            None => {}
        }
        self.ends.remove(&id);
    }
}
