//! The connections of clients whose code the user wrote.
//!
//! Client libraries want sockets that are `Send`, but ours belong to one thread. So they stay in a table of the thread,
//! and the library gets a [`ClientStream`] with the key.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::host::{ProgramHost, Socket};
use crate::client::observed::{ClosedBy, Log, ObservedConnection, what_waits};
use crate::log::recorder::Recorder;
use crate::scenario::NodeSpec;

thread_local! {
    static STREAMS: RefCell<BTreeMap<u64, ObservedSocket>> = const { RefCell::new(BTreeMap::new()) };
    /// Keys are not used again, because [`Replies`] can outlive their stream.
    static NEXT_KEY: Cell<u64> = const { Cell::new(0) };
}

/// A connection through the simulated network. It can only be used by the tasks of the program that opened it.
#[derive(Debug)]
pub struct ClientStream(u64);

/// Says which replies have reached the application, if something else reads the stream for it.
#[derive(Clone, Copy, Debug)]
pub struct Replies(u64);

/// Commands that an application has given to its library. If this is dropped, the application does not get their replies.
#[derive(Debug)]
pub struct Awaited<F: Fn() -> Vec<u8>> {
    replies: Replies,
    since_us: u64,
    /// `None` after [`Self::answered`].
    commands: Option<F>,
}

#[derive(Debug)]
struct ObservedSocket {
    host: Rc<ProgramHost>,
    socket: Box<dyn Socket>,
    connection: ObservedConnection,
    /// See [`ClientStream::relay`].
    is_relayed: bool,
    closed_by: Option<ClosedBy>,
}

/// Forgets all connections of this thread, at the end of a run.
pub(super) fn clear() {
    drop(STREAMS.take());
}

/// See [`what_waits`].
pub(super) fn what_waits_in(
    host: &ProgramHost,
    recorder: &Recorder,
    now_us: u64,
    nodes: &[NodeSpec],
) -> String {
    STREAMS.with_borrow(|streams| {
        let own = streams.values().filter(|it| std::ptr::eq(&*it.host, host));
        what_waits(own.map(|it| &it.connection), recorder, now_us, nodes)
    })
}

/// `None` on another thread, and after the stream was dropped or its run has ended.
fn with_streams<T>(
    work: impl FnOnce(&mut BTreeMap<u64, ObservedSocket>) -> Option<T>,
) -> Option<T> {
    // At the end of a thread its tables may be gone.
    let result = STREAMS.try_with(|streams| work(&mut *streams.try_borrow_mut().ok()?));
    result.ok().flatten()
}

fn with_stream<T>(key: u64, work: impl FnOnce(&mut ObservedSocket) -> T) -> Option<T> {
    with_streams(|streams| streams.get_mut(&key).map(work))
}

impl ObservedSocket {
    fn observe(&mut self, observe: impl FnOnce(&mut ObservedConnection, &mut Log<'_>)) {
        self.host.observe(|log| observe(&mut self.connection, log));
    }
}

impl ClientStream {
    pub(super) fn new(
        host: Rc<ProgramHost>,
        socket: Box<dyn Socket>,
        connection: ObservedConnection,
    ) -> Self {
        let stream = ObservedSocket {
            host,
            socket,
            connection,
            is_relayed: false,
            closed_by: None,
        };
        let key = NEXT_KEY.replace(NEXT_KEY.get() + 1);
        STREAMS.with_borrow_mut(|streams| streams.insert(key, stream));
        Self(key)
    }

    #[must_use]
    pub const fn replies(&self) -> Replies {
        Replies(self.0)
    }

    /// The reader only passes the bytes on. They count as received when it calls [`Replies::delivered`].
    #[must_use]
    pub fn relay(&self) -> Replies {
        with_stream(self.0, |stream| stream.is_relayed = true);
        self.replies()
    }

    fn with<T>(
        &self,
        work: impl FnOnce(&mut ObservedSocket) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        with_stream(self.0, work).unwrap_or_else(|| {
            let why = "a simulated connection was used by another thread or after its run";
            Poll::Ready(Err(io::Error::other(why)))
        })
    }
}

impl Replies {
    /// The application has got these bytes, see [`ClientStream::relay`].
    pub fn delivered(self, bytes: &[u8]) {
        with_stream(self.0, |stream| {
            stream.observe(|connection, log| connection.received(bytes, log));
        });
    }

    /// The application begins to wait. `commands` returns their bytes.
    pub fn await_for<F: Fn() -> Vec<u8>>(self, commands: F) -> Awaited<F> {
        let mut since_us = 0;
        with_stream(self.0, |stream| {
            stream.observe(|_, log| since_us = log.now_us)
        });
        Awaited {
            replies: self,
            since_us,
            commands: Some(commands),
        }
    }
}

impl<F: Fn() -> Vec<u8>> Awaited<F> {
    pub fn answered(mut self) {
        self.commands = None;
    }
}

impl<F: Fn() -> Vec<u8>> Drop for Awaited<F> {
    fn drop(&mut self) {
        if let Some(commands) = &self.commands {
            with_stream(self.replies.0, |stream| {
                stream.observe(|connection, log| {
                    connection.abandoned(&commands(), self.since_us, log);
                });
            });
        }
    }
}

impl AsyncRead for ClientStream {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.with(|stream| {
            let (before, has_room) = (into.filled().len(), into.remaining() > 0);
            let read = ready!(Pin::new(&mut stream.socket).poll_read(context, into));
            let bytes = &into.filled()[before..];
            let has_ended = bytes.is_empty() && has_room;
            let by = has_ended.then(|| *stream.closed_by.get_or_insert(ClosedBy::Peer));
            if !stream.is_relayed {
                stream.observe(|connection, log| match by {
                    Some(by) => connection.closed(by, log),
                    None => connection.received(bytes, log),
                });
            }
            Poll::Ready(read)
        })
    }
}

impl AsyncWrite for ClientStream {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.with(|stream| {
            if stream.closed_by == Some(ClosedBy::Client) {
                return Poll::Ready(Err(io::ErrorKind::BrokenPipe.into()));
            }
            let written = ready!(Pin::new(&mut stream.socket).poll_write(context, bytes));
            match written {
                Ok(taken) => {
                    stream.observe(|connection, log| connection.sent(&bytes[..taken], log));
                }
                Err(_) => stream.closed_by = Some(ClosedBy::Peer),
            }
            Poll::Ready(written)
        })
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    /// Sends a FIN. Replies can still be read.
    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.with(|stream| {
            stream.closed_by.get_or_insert(ClosedBy::Client);
            Pin::new(&mut stream.socket).poll_shutdown(context)
        })
    }
}

impl Drop for ClientStream {
    fn drop(&mut self) {
        if let Some(mut stream) = with_streams(|streams| streams.remove(&self.0)) {
            let by = stream.closed_by.unwrap_or(ClosedBy::Client);
            stream.observe(|connection, log| connection.closed(by, log));
        }
    }
}
