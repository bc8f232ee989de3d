//! What descriptors refer to, and how bytes are read from it and written to it.

use std::collections::{BTreeSet, VecDeque};
use std::sync::atomic::Ordering::Relaxed;

use bytes::{Buf, BytesMut};
use redrill_process::shim::{Buffer, OBJECTS};
use slab::Slab;

use super::errno::{EAGAIN, EBADF, EMFILE, ENOTCONN, EPIPE};
use super::readiness::Epoll;
use super::{Kernel, Layer, Outside};
use crate::machine::sockets::SocketId;

pub(in crate::worlds::real) type ObjectId = usize;

/// The default capacity of a pipe.
pub(super) const PIPE_BYTES: usize = 64 << 10;

pub(super) enum Object {
    /// A socket that neither listens nor connects.
    Fresh {
        port: u16,
        nodelay: bool,
    },
    /// With the connections that the process has not accepted yet.
    Listener {
        port: u16,
        waiting: VecDeque<ObjectId>,
    },
    Stream(SocketId),
    Pipe(PipeEnd),
    /// `eventfd`.
    Counter(u64),
    Epoll(Epoll),
}

/// One end of a pipe, or of a connection within the host.
#[derive(Default)]
pub(super) struct PipeEnd {
    pub(super) received: BytesMut,
    /// `None` when the other end is closed.
    pub(super) other: Option<ObjectId>,
    /// Whether it belongs to a [`super::PrivateConnection`], which has no limit.
    pub(super) is_private: bool,
}

#[derive(Default)]
pub(super) struct Objects {
    all: Slab<Object>,
    pub(super) epolls: BTreeSet<ObjectId>,
    /// The streams whose error the process has got. Linux reports it once.
    pub(super) failed: BTreeSet<ObjectId>,
    /// The streams that the process has shut down for writing.
    pub(super) shut: BTreeSet<ObjectId>,
    /// Those whose shortcut has bytes.
    offered: Vec<ObjectId>,
}

impl Objects {
    pub(super) fn get(&self, object: ObjectId) -> Option<&Object> {
        self.all.get(object)
    }

    pub(super) fn get_mut(&mut self, object: ObjectId) -> Option<&mut Object> {
        self.all.get_mut(object)
    }

    pub(super) fn ids(&self) -> Vec<ObjectId> {
        self.all.iter().map(|(id, _)| id).collect()
    }

    pub(super) fn insert(&mut self, object: Object) -> Option<ObjectId> {
        (self.all.len() < OBJECTS).then(|| self.all.insert(object))
    }

    pub(super) fn insert_pipe(&mut self, is_private: bool) -> Option<[ObjectId; 2]> {
        if self.all.len() + 2 > OBJECTS {
            return None;
        }
        let ends = [(); 2].map(|()| self.all.insert(Object::Counter(0)));
        for (end, other) in [(ends[0], ends[1]), (ends[1], ends[0])] {
            let (other, received) = (Some(other), BytesMut::new());
            self.all[end] = Object::Pipe(PipeEnd {
                received,
                other,
                is_private,
            });
        }
        Some(ends)
    }

    pub(super) fn listener_at(&self, wanted: u16) -> Option<ObjectId> {
        let is_it = |it: &Object| matches!(it, Object::Listener { port, .. } if *port == wanted);
        self.all.iter().find(|it| is_it(it.1)).map(|it| it.0)
    }

    pub(super) fn pipe_end(&mut self, object: ObjectId) -> Option<&mut PipeEnd> {
        match self.all.get_mut(object) {
            Some(Object::Pipe(end)) => Some(end),
            _ => None,
        }
    }
}

impl Kernel {
    /// Gives a process a new object, and returns the result of its call.
    pub(super) fn give(&mut self, pid: u32, object: Option<ObjectId>) -> i64 {
        let Some((object, member)) = object.zip(self.member(pid)) else {
            return EMFILE;
        };
        member.holds.insert(object);
        object as i64
    }

    pub(super) fn pipe(&mut self, pid: u32) -> i64 {
        let [reader, writer] = self
            .objects
            .insert_pipe(false)
            .map_or([None; 2], |it| it.map(Some));
        let writer = self.give(pid, writer);
        self.reply.extend(writer.to_ne_bytes());
        self.give(pid, reader)
    }

    pub(super) fn counter(&mut self, pid: u32, value: u64) -> i64 {
        let counter = self.objects.insert(Object::Counter(value));
        self.give(pid, counter)
    }

    /// The object ends when no process holds it any more.
    pub(super) fn close(&mut self, pid: u32, object: ObjectId, outside: &mut Outside<'_>) {
        let was_held = self.member(pid).is_some_and(|it| it.holds.remove(&object));
        if was_held && !self.members.iter().any(|it| it.holds.contains(&object)) {
            self.destroy(object, outside);
        }
    }

    pub(super) fn destroy(&mut self, object: ObjectId, outside: &mut Outside<'_>) {
        self.forget_watches(object);
        self.set_writable(object, false);
        self.objects.failed.remove(&object);
        self.objects.shut.remove(&object);
        match self.objects.all.try_remove(object) {
            Some(Object::Stream(socket)) => self.disconnect(object, socket, outside),
            Some(Object::Listener { port, waiting, .. }) => {
                outside.sockets.stop_listening(self.host, port);
                waiting.into_iter().for_each(|it| self.destroy(it, outside));
            }
            Some(Object::Pipe(PipeEnd {
                other: Some(other), ..
            })) => {
                if let Some(end) = self.objects.pipe_end(other) {
                    end.other = None;
                }
                self.set_writable(other, false);
                self.touch(other);
            }
            _ => _ = self.objects.epolls.remove(&object),
        }
    }

    /// What a `read` would get now, or its result if there is nothing.
    fn readable<'a>(&'a self, object: ObjectId, outside: &'a Outside<'_>) -> Result<&'a [u8], i64> {
        let (received, is_at_end) = match self.objects.get(object) {
            Some(Object::Stream(socket)) => {
                let socket = outside.sockets.get(*socket);
                // What has arrived before a reset can still be read, and so can a FIN.
                let is_next = socket.received.is_empty() && !socket.is_at_end;
                let error = self.pending_error(object, outside).filter(|_| is_next);
                error.map_or(Ok(()), Err)?;
                (&socket.received, socket.is_at_end || socket.error.is_some())
            }
            Some(Object::Pipe(end)) => (&end.received, end.other.is_none()),
            Some(Object::Fresh { .. } | Object::Listener { .. }) => return Err(ENOTCONN),
            _ => return Err(EBADF),
        };
        match (received.is_empty(), is_at_end) {
            (false, _) => Ok(received),
            (true, true) => Err(0),
            (true, false) => Err(EAGAIN),
        }
    }

    pub(super) fn read(&mut self, object: ObjectId, most: usize, outside: &mut Outside<'_>) -> i64 {
        if let Some(Object::Counter(value)) = self.objects.get_mut(object) {
            self.reply.extend(value.to_ne_bytes());
            return if std::mem::take(value) == 0 {
                EAGAIN
            } else {
                8
            };
        }
        let result = self.peek(object, most, outside);
        if result > 0 {
            self.consume(object, result as usize, outside);
        } else if result < 0 {
            self.take_error(object, outside);
        }
        result
    }

    pub(super) fn peek(&mut self, object: ObjectId, most: usize, outside: &Outside<'_>) -> i64 {
        let mut reply = std::mem::take(&mut self.reply);
        let count = self.readable(object, outside).map(|bytes| {
            reply.extend_from_slice(&bytes[..bytes.len().min(most).min(Buffer::CAPACITY)]);
            reply.len() as i64
        });
        self.reply = reply;
        count.unwrap_or_else(|result| result)
    }

    /// The process has read this many bytes.
    pub(super) fn consume(&mut self, object: ObjectId, count: usize, outside: &mut Outside<'_>) {
        match self.objects.get_mut(object) {
            Some(Object::Stream(socket)) => {
                let received = &outside.sockets.get(*socket).received;
                let count = count.min(received.len());
                outside
                    .traffic
                    .read(object, Layer::Socket, &received[..count], outside.now_us);
                outside.sockets.consume(*socket, count, outside.now_us);
            }
            Some(Object::Pipe(end)) => {
                end.received.advance(count.min(end.received.len()));
                end.other.into_iter().for_each(|writer| self.touch(writer));
            }
            _ => {}
        }
    }

    /// Returns the result of `write`. If the process has used its shortcut, we must take all bytes.
    pub(super) fn write(
        &mut self,
        object: ObjectId,
        bytes: &[u8],
        must_take: bool,
        outside: &mut Outside<'_>,
    ) -> i64 {
        let taken = match self.objects.get_mut(object) {
            Some(&mut Object::Stream(socket)) => {
                return self.send(object, socket, bytes, must_take, outside);
            }
            Some(Object::Counter(value)) => {
                let added = bytes.first_chunk().map_or(0, |it| u64::from_ne_bytes(*it));
                *value = value.saturating_add(added);
                self.touch(object);
                8
            }
            Some(&mut Object::Pipe(PipeEnd {
                other: Some(reader),
                ..
            })) => self.fill_pipe(reader, bytes),
            Some(Object::Pipe(_) | Object::Fresh { .. } | Object::Listener { .. }) => return EPIPE,
            _ => return EBADF,
        };
        if taken == 0 && !bytes.is_empty() {
            EAGAIN
        } else {
            taken as i64
        }
    }

    pub(super) fn fill_pipe(&mut self, reader: ObjectId, bytes: &[u8]) -> usize {
        const ATOMIC_BYTES: usize = 4096;
        let Some(end) = self.objects.pipe_end(reader) else {
            return 0;
        };
        let taken = match PIPE_BYTES.saturating_sub(end.received.len()) {
            room if end.is_private || bytes.len() <= room => bytes.len(),
            _ if bytes.len() <= ATOMIC_BYTES => 0,
            room => room,
        };
        end.received.extend_from_slice(&bytes[..taken]);
        self.touch(reader);
        taken
    }

    pub(super) fn set_writable(&self, object: ObjectId, is_writable: bool) {
        let shortcut = &self.process.shared().shortcuts[object % OBJECTS];
        shortcut.is_writable.store(is_writable.into(), Relaxed);
    }

    /// Lets the next turn read from an object without a call.
    pub(super) fn offer(&mut self, object: ObjectId, outside: &Outside<'_>) {
        // Servers read 16 KB from a client at a time.
        const MOST_BYTES: usize = 32 << 10;
        let (shared, Ok(bytes)) = (self.process.shared(), self.readable(object, outside)) else {
            return;
        };
        let (start, shortcut) = (
            shared.readable.length(),
            &shared.shortcuts[object % OBJECTS],
        );
        shared.readable.push(&bytes[..bytes.len().min(MOST_BYTES)]);
        let end = shared.readable.length();
        let has_ended = match self.objects.get(object) {
            Some(Object::Stream(socket)) => {
                let socket = outside.sockets.get(*socket);
                socket.is_at_end || socket.error.is_some()
            }
            Some(Object::Pipe(end)) => end.other.is_none(),
            _ => true,
        };
        shortcut.start.store(start as u32, Relaxed);
        shortcut.end.store(end as u32, Relaxed);
        shortcut
            .is_all
            .store((end - start == bytes.len() && !has_ended).into(), Relaxed);
        self.objects.offered.push(object);
    }

    pub(super) fn withdraw_offers(&mut self) {
        let shared = self.process.shared();
        shared.readable.clear();
        for object in self.objects.offered.drain(..) {
            shared.shortcuts[object % OBJECTS].end.store(0, Relaxed);
            shared.shortcuts[object % OBJECTS].is_all.store(0, Relaxed);
        }
    }
}
