//! TCP between the hosts of the turmoil world: [`crate::tcp`] decides when bytes arrive, turmoil's
//! streams carry them.
//!
//! turmoil has its own latency and faults, but no send buffers, delayed acknowledgements or
//! retransmission timeouts, which decide how a cluster fails. We set its latency to zero and hold
//! bytes back until the model says that they have arrived. Then the sender's [`Kernel`] gives them
//! to turmoil, which delivers them in the same tick or the next.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Waker};

use bytes::Bytes;
use tokio::io::AsyncWrite;
use turmoil::net::TcpStream;
use turmoil::net::tcp::{OwnedReadHalf, OwnedWriteHalf};

use super::time::end_of_tick;
use crate::machine::network::{Network, Route};
use crate::machine::stream::ByteStream;
use crate::machine::tcp::{Connection, ConnectionError, NEVER, Progress, Side};

/// Shared by all hosts and sockets of a run, which has only one thread.
pub(super) type SharedTcpLayer = Rc<RefCell<TcpLayer>>;

/// Index of a turmoil host: the nodes by number, then one host for all clients and the operator.
pub(super) type KernelIndex = usize;

/// Index of a connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct ConnectionHandle(usize);

/// All connections of a run.
#[derive(Debug)]
pub(super) struct TcpLayer {
    pub(super) network: Network,
    connections: Vec<Option<ConnectionEntry>>,
    /// Unused indexes in `connections`.
    free: Vec<usize>,
    kernels: Vec<Kernel>,
    /// Streams that turmoil has accepted but that [`TcpLayer::establish`] has not seen yet, by the
    /// opener's address in turmoil.
    accepted: BTreeMap<SocketAddr, (TcpStream, SharedAcceptQueue)>,
    /// The ports on which processes listen.
    listening: BTreeSet<(KernelIndex, u16)>,
    /// The run is over, and sockets that are dropped now need no close.
    is_over: bool,
}

/// Shared by a listening socket and the layer.
pub(super) type SharedAcceptQueue = Rc<RefCell<AcceptQueue>>;

/// Connections that a listening socket has not accepted yet.
#[derive(Debug, Default)]
pub(super) struct AcceptQueue {
    pub(super) sockets: VecDeque<PendingSocket>,
    pub(super) waker: Option<Waker>,
    /// The listening socket was dropped.
    pub(super) closed: bool,
}

#[derive(Debug)]
pub(super) struct PendingSocket {
    pub(super) handle: ConnectionHandle,
    pub(super) input: OwnedReadHalf,
    pub(super) peer: SocketAddr,
}

#[derive(Debug)]
struct ConnectionEntry {
    stream: ByteStream,
    /// The latest time that was passed to `tcp`. It never gets an earlier one.
    polled_us: u64,
    /// By [`Side`].
    endpoints: [Endpoint; 2],
}

#[derive(Debug)]
struct Endpoint {
    kernel: KernelIndex,
    /// The turmoil stream to the other end.
    output: Option<OwnedWriteHalf>,
    /// Set when the application has closed its socket. We keep the read half because turmoil would
    /// end the stream without it, perhaps before the model does.
    input: Option<OwnedReadHalf>,
    /// Bytes that have arrived at the other end according to the model, and that turmoil has not
    /// got yet.
    arrived: VecDeque<Bytes>,
    /// The same for the FIN.
    arrived_eof: bool,
    /// When the kernel has to process this endpoint; [`NEVER`] if there is no need.
    scheduled_us: u64,
    error: Option<ConnectionError>,
    closed: bool,
    reader: Option<Waker>,
    writer: Option<Waker>,
}

/// The work of one turmoil host for its connections. turmoil lets only the task of a host use the
/// streams of that host, so each has its own.
#[derive(Debug, Default)]
struct Kernel {
    /// When to process which endpoints.
    due: BTreeSet<(u64, ConnectionHandle, Side)>,
    /// Endpoints with bytes for turmoil.
    arrived: BTreeSet<(ConnectionHandle, Side)>,
    /// Streams that have to be dropped by a task of this host.
    discarded: Vec<(Option<OwnedReadHalf>, Option<OwnedWriteHalf>)>,
    waker: Option<Waker>,
}

/// What sockets use.
impl TcpLayer {
    pub(super) fn new(network: Network, kernels: usize) -> Self {
        Self {
            network,
            connections: Vec::new(),
            free: Vec::new(),
            kernels: (0..kernels).map(|_| Kernel::default()).collect(),
            accepted: BTreeMap::new(),
            listening: BTreeSet::new(),
            is_over: false,
        }
    }

    /// A process listens on a port.
    pub(super) fn listen(&mut self, kernel: KernelIndex, port: u16) {
        self.listening.insert((kernel, port));
    }

    pub(super) fn stop_listening(&mut self, kernel: KernelIndex, port: u16) {
        self.listening.remove(&(kernel, port));
    }

    pub(super) fn is_listening(&self, kernel: KernelIndex, port: u16) -> bool {
        self.listening.contains(&(kernel, port))
    }

    /// turmoil has accepted a stream from an address.
    pub(super) fn add_accepted_stream(
        &mut self,
        from: SocketAddr,
        stream: TcpStream,
        accept_queue: SharedAcceptQueue,
    ) {
        self.accepted.insert(from, (stream, accept_queue));
    }

    /// Creates a connection from a stream of turmoil. Returns `None` if the listening socket no
    /// longer exists.
    pub(super) fn establish(
        &mut self,
        stream: TcpStream,
        route: Route,
        opener: KernelIndex,
        peer: SocketAddr,
    ) -> Option<(ConnectionHandle, OwnedReadHalf)> {
        let acceptor = KernelIndex::from(route.acceptor);
        let local = stream.local_addr().ok()?;
        let (other, accept_queue) = self.accepted.remove(&local)?;
        let (input, output) = stream.into_split();
        let (other_input, other_output) = other.into_split();
        if accept_queue.borrow().closed {
            self.discard_stream(acceptor, Some(other_input), Some(other_output));
            return None;
        }
        let segment_bytes = self.network.segment_bytes(route.opener, route.acceptor);
        let entry = ConnectionEntry {
            stream: ByteStream::new(Connection::new(route, segment_bytes)),
            polled_us: 0,
            endpoints: [
                Endpoint::new(opener, output),
                Endpoint::new(acceptor, other_output),
            ],
        };
        let handle = match self.free.pop() {
            Some(index) => {
                self.connections[index] = Some(entry);
                ConnectionHandle(index)
            }
            None => {
                self.connections.push(Some(entry));
                ConnectionHandle(self.connections.len() - 1)
            }
        };
        let mut waiting = accept_queue.borrow_mut();
        waiting.sockets.push_back(PendingSocket {
            handle,
            input: other_input,
            peer,
        });
        wake(&mut waiting.waker);
        Some((handle, input))
    }

    pub(super) fn set_nodelay(
        &mut self,
        handle: ConnectionHandle,
        side: Side,
        nodelay: bool,
        now_us: u64,
    ) {
        self.update(handle, now_us, |entry, network| {
            entry
                .stream
                .tcp
                .set_nodelay(side, nodelay, entry.polled_us, network);
        });
    }

    /// The error of a socket, if its connection is broken.
    pub(super) fn error(&self, handle: ConnectionHandle, side: Side) -> Option<io::ErrorKind> {
        let entry = self.connections.get(handle.0)?.as_ref()?;
        entry.endpoints[side as usize].error.map(|why| match why {
            ConnectionError::Reset => io::ErrorKind::ConnectionReset,
            ConnectionError::TimedOut => io::ErrorKind::TimedOut,
        })
    }

    /// Wakes `reader` if the connection breaks.
    pub(super) fn wake_on_error(&mut self, handle: ConnectionHandle, side: Side, reader: &Waker) {
        if let Some(Some(entry)) = self.connections.get_mut(handle.0) {
            entry.endpoints[side as usize].reader = Some(reader.clone());
        }
    }

    /// Returns how many bytes the send buffer took. If it is full that is 0, and `writer` is woken
    /// when there is room.
    pub(super) fn write(
        &mut self,
        handle: ConnectionHandle,
        side: Side,
        bytes: &[u8],
        now_us: u64,
        writer: &Waker,
    ) -> usize {
        let mut taken = 0;
        self.update(handle, now_us, |entry, network| {
            taken = entry.stream.write(side, bytes, entry.polled_us, network);
            let end = &mut entry.endpoints[side as usize];
            if taken == 0 && !bytes.is_empty() {
                end.writer = Some(writer.clone());
            }
        });
        taken
    }

    /// An application has read bytes from its socket.
    pub(super) fn read(&mut self, handle: ConnectionHandle, side: Side, bytes: usize, now_us: u64) {
        self.update(handle, now_us, |entry, network| {
            entry
                .stream
                .tcp
                .read(side, bytes as u64, entry.polled_us, network);
        });
    }

    /// An application will write no more, but still reads.
    pub(super) fn shut_down(&mut self, handle: ConnectionHandle, side: Side, now_us: u64) {
        self.update(handle, now_us, |entry, network| {
            entry.stream.tcp.shut_down(side, entry.polled_us, network);
        });
    }

    /// An application has closed its socket.
    pub(super) fn close(
        &mut self,
        handle: ConnectionHandle,
        side: Side,
        input: OwnedReadHalf,
        now_us: u64,
    ) {
        self.update(handle, now_us, |entry, network| {
            entry.stream.tcp.close(side, entry.polled_us, network);
            let end = &mut entry.endpoints[side as usize];
            end.closed = true;
            end.input = Some(input);
            end.reader = None;
            end.writer = None;
        });
    }
}

/// What the world uses.
impl TcpLayer {
    /// Changes the network after everything that happened before has been processed with the old
    /// one.
    pub(super) fn change_network(&mut self, now_us: u64, change: impl FnOnce(&mut Network)) {
        for index in 0..self.connections.len() {
            self.update(ConnectionHandle(index), now_us, |_, _| {});
        }
        change(&mut self.network);
    }

    /// A host loses power. Its connections send neither FIN nor RST.
    pub(super) fn lose_power(&mut self, kernel: KernelIndex, now_us: u64) {
        for index in 0..self.connections.len() {
            self.update(ConnectionHandle(index), now_us, |entry, network| {
                for side in Side::BOTH {
                    let end = &mut entry.endpoints[side as usize];
                    if end.kernel == kernel {
                        end.arrived.clear();
                        entry.stream.tcp.lose_power(side, entry.polled_us, network);
                    }
                }
            });
        }
    }
}

/// What kernels use.
impl TcpLayer {
    /// The run is over.
    pub(super) const fn end(&mut self) {
        self.is_over = true;
    }

    /// Does the work of a kernel that is due now. Returns when the next work is due.
    pub(super) fn run_due(&mut self, kernel: KernelIndex, now_us: u64, waker: &Waker) -> u64 {
        self.kernels[kernel].waker = None;
        while let Some(&(at_us, handle, side)) = self.kernels[kernel].due.first()
            && at_us <= end_of_tick(now_us)
        {
            self.kernels[kernel].due.pop_first();
            if let Some(Some(entry)) = self.connections.get_mut(handle.0) {
                entry.endpoints[side as usize].scheduled_us = NEVER;
            }
            self.update(handle, now_us, |_, _| {});
        }
        while let Some((handle, side)) = self.kernels[kernel].arrived.pop_first() {
            self.deliver(handle, side);
        }
        let kernel = &mut self.kernels[kernel];
        kernel.discarded.clear();
        kernel.waker = Some(waker.clone());
        kernel.due.first().map_or(NEVER, |due| due.0)
    }

    /// Calls `change` on a connection, then processes everything that follows from it in this tick.
    fn update(
        &mut self,
        handle: ConnectionHandle,
        now_us: u64,
        change: impl FnOnce(&mut ConnectionEntry, &mut Network),
    ) {
        let Some(Some(entry)) = self.connections.get_mut(handle.0) else {
            return;
        };
        if self.is_over {
            return;
        }
        entry.polled_us = entry.polled_us.max(now_us);
        change(entry, &mut self.network);
        entry.polled_us = entry.polled_us.max(end_of_tick(now_us));
        let arrive =
            |sender: Side, bytes| entry.endpoints[sender as usize].arrived.push_back(bytes);
        let progress = entry
            .stream
            .poll(entry.polled_us, &mut self.network, arrive);
        for (side, progress) in Side::BOTH.into_iter().zip(progress) {
            self.on_progress(handle, side, progress);
        }
        self.schedule(handle);
        self.remove_if_finished(handle);
    }

    fn on_progress(&mut self, handle: ConnectionHandle, side: Side, progress: Progress) {
        let Some(Some(entry)) = self.connections.get_mut(handle.0) else {
            return;
        };
        let sender = &mut entry.endpoints[side.other() as usize];
        if progress.arrived_bytes > 0 || progress.eof {
            sender.arrived_eof |= progress.eof;
            let kernel = &mut self.kernels[sender.kernel];
            kernel.arrived.insert((handle, side.other()));
            wake(&mut kernel.waker);
        }
        let receiver = &mut entry.endpoints[side as usize];
        if progress.error.is_some() {
            receiver.error = progress.error;
            wake(&mut receiver.reader);
        }
        if progress.writable || progress.error.is_some() {
            wake(&mut receiver.writer);
        }
    }

    fn schedule(&mut self, handle: ConnectionHandle) {
        let Some(Some(entry)) = self.connections.get_mut(handle.0) else {
            return;
        };
        for side in Side::BOTH {
            let next_us = entry.stream.tcp.next_event_of_sender_us(side);
            let end = &mut entry.endpoints[side as usize];
            if next_us == end.scheduled_us {
                continue;
            }
            let kernel = &mut self.kernels[end.kernel];
            kernel.due.remove(&(end.scheduled_us, handle, side));
            end.scheduled_us = next_us;
            if next_us != NEVER {
                kernel.due.insert((next_us, handle, side));
                if kernel.due.first().is_some_and(|due| due.0 == next_us) {
                    wake(&mut kernel.waker);
                }
            }
        }
    }

    /// Gives turmoil the bytes that have arrived.
    fn deliver(&mut self, handle: ConnectionHandle, side: Side) {
        let Some(Some(entry)) = self.connections.get_mut(handle.0) else {
            return;
        };
        let end = &mut entry.endpoints[side as usize];
        let Some(output) = &mut end.output else {
            return;
        };
        let mut context = Context::from_waker(Waker::noop());
        // turmoil fails only if the other half was dropped. Then nobody needs the bytes.
        for bytes in end.arrived.drain(..) {
            let _ = Pin::new(&mut *output).poll_write(&mut context, &bytes);
        }
        if end.arrived_eof {
            let _ = Pin::new(&mut *output).poll_shutdown(&mut context);
        }
    }

    /// Removes a connection that is closed at both ends and has nothing in flight.
    fn remove_if_finished(&mut self, handle: ConnectionHandle) {
        let Some(Some(entry)) = self.connections.get(handle.0) else {
            return;
        };
        let handed_over = entry
            .endpoints
            .iter()
            .all(|end| end.closed && end.arrived.is_empty());
        if !handed_over || !entry.stream.tcp.is_finished() {
            return;
        }
        let Some(entry) = self.connections[handle.0].take() else {
            return;
        };
        for (side, end) in Side::BOTH.into_iter().zip(entry.endpoints) {
            let kernel = &mut self.kernels[end.kernel];
            kernel.due.remove(&(end.scheduled_us, handle, side));
            kernel.arrived.remove(&(handle, side));
            self.discard_stream(end.kernel, end.input, end.output);
        }
        self.free.push(handle.0);
    }

    fn discard_stream(
        &mut self,
        kernel: KernelIndex,
        input: Option<OwnedReadHalf>,
        output: Option<OwnedWriteHalf>,
    ) {
        let kernel = &mut self.kernels[kernel];
        kernel.discarded.push((input, output));
        wake(&mut kernel.waker);
    }
}

impl Endpoint {
    fn new(kernel: KernelIndex, output: OwnedWriteHalf) -> Self {
        Self {
            kernel,
            output: Some(output),
            input: None,
            arrived: VecDeque::new(),
            arrived_eof: false,
            scheduled_us: NEVER,
            error: None,
            closed: false,
            reader: None,
            writer: None,
        }
    }
}

fn wake(waker: &mut Option<Waker>) {
    if let Some(waker) = waker.take() {
        waker.wake();
    }
}
