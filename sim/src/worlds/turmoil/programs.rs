//! The hosts of clients whose code the user wrote, see [`crate::program`].
//!
//! Client libraries want sockets that are `Send`, and open them by an address alone. But our sockets belong to one
//! thread. So they stay in a table of the thread, and the library gets a [`ClientStream`] with the index. The client
//! that opens a connection is found by the tokio runtime of its turmoil host.

use std::cell::{Cell, OnceCell, RefCell};
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};

use redrill_server::{Network, Stream};
use slab::Slab;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::runtime::{Handle, Id};
use tokio::sync::{mpsc, oneshot};
use tokio::task::spawn_local;

use super::host::{RunContext, run_kernel};
use super::socket::{HostNetwork, Socket};
use super::tcp_layer::KernelIndex;
use super::time::HostTime;
use crate::client::observed::{ObservedClient, ObservedConnection};
use crate::log::trace::{ClientNumber, Event, NodeNumber};
use crate::machine::network::HostNumber;
use crate::worlds::panics;
use crate::worlds::program::{ClusterAccess, Program};

thread_local! {
    /// The programs of the run on this thread, by the runtime of their host.
    static HOSTS: RefCell<Vec<(Id, Rc<ProgramHost>)>> = const { RefCell::new(Vec::new()) };
    static STREAMS: RefCell<Slab<ObservedSocket>> = const { RefCell::new(Slab::new()) };
}

/// The host of a program, shared by the world and the tasks that run on it.
#[derive(Debug)]
pub(super) struct ProgramHost {
    client: ClientNumber,
    program: Program,
    cluster: ClusterAccess,
    /// Its host in the simulated network.
    host: HostNumber,
    kernel: KernelIndex,
    observed: RefCell<ObservedClient>,
    requests: mpsc::UnboundedSender<Request>,
    received: RefCell<Option<mpsc::UnboundedReceiver<Request>>>,
    running: OnceCell<Running>,
    has_ended: Cell<bool>,
}

#[derive(Debug)]
struct Running {
    network: HostNetwork,
    run: RunContext,
}

#[derive(Debug)]
enum Request {
    Start,
    Connect(SocketAddr, oneshot::Sender<io::Result<ClientStream>>),
}

/// A connection through the simulated network. It can only be used by the tasks of the program that opened it.
#[derive(Debug)]
pub struct ClientStream(usize);

#[derive(Debug)]
struct ObservedSocket {
    host: Rc<ProgramHost>,
    socket: Socket,
    connection: ObservedConnection,
}

/// Opens a connection to a node of the cluster, on behalf of the program whose task calls it.
///
/// # Errors
/// As on a real network: refused, reset or timed out. Also if the caller is not a program in a run.
pub async fn connect(to: SocketAddr) -> io::Result<ClientStream> {
    let answer = {
        let Some(host) = current_host() else {
            let why =
                "only a client in a drill can open a simulated connection, from its own tasks";
            return Err(io::Error::other(why));
        };
        let (answer, answered) = oneshot::channel();
        // The host's task owns the receiver as long as the run lasts.
        let _ = host.requests.send(Request::Connect(to, answer));
        answered
    };
    answer
        .await
        .unwrap_or_else(|_| Err(io::ErrorKind::ConnectionAborted.into()))
}

fn current_host() -> Option<Rc<ProgramHost>> {
    let id = Handle::try_current().ok()?.id();
    HOSTS.with_borrow(|hosts| {
        let own = hosts.iter().find(|(runtime, _)| *runtime == id);
        own.map(|(_, host)| Rc::clone(host))
    })
}

/// Records the panics of all tasks that belong to programs. Tokio catches them, and the program may never ask for the
/// result of the task.
pub(super) fn record_panics(now_us: u64, programs: &[Rc<ProgramHost>]) {
    // A panic does not say whose task it was, so with several programs the first one gets the blame.
    let Some(host) = programs.first() else {
        return;
    };
    for panic in panics::seen() {
        let error = Some(format!("panic: {panic}"));
        let client = host.client;
        host.note(now_us, Event::ProgramEnded { client, error });
    }
}

/// Forgets all programs and connections of this thread, at the end of a run.
pub(super) fn clear() {
    HOSTS.take();
    drop(STREAMS.take());
}

impl ProgramHost {
    pub(super) fn new(
        client: ClientNumber,
        program: Program,
        cluster: ClusterAccess,
        host: HostNumber,
        kernel: KernelIndex,
    ) -> Self {
        let (requests, received) = mpsc::unbounded_channel();
        Self {
            client,
            program,
            cluster,
            host,
            kernel,
            observed: RefCell::new(ObservedClient::new(client)),
            requests,
            received: RefCell::new(Some(received)),
            running: OnceCell::new(),
            has_ended: Cell::new(false),
        }
    }

    pub(super) const fn kernel(&self) -> KernelIndex {
        self.kernel
    }

    pub(super) fn start(&self) {
        let _ = self.requests.send(Request::Start);
    }

    /// Tells the program that the drill is over.
    pub(super) fn end(&self) {
        self.cluster.end();
    }

    pub(super) fn has_ended(&self) -> bool {
        self.has_ended.get()
    }

    /// Why the program counts as failed if it is still running at the end of the drill.
    pub(super) fn unfinished(
        &self,
        now_us: u64,
        node: impl Fn(NodeNumber) -> String,
    ) -> Option<(ClientNumber, String)> {
        if self.has_ended.replace(true) {
            return None;
        }
        let seconds = |us: u64| us as f64 / 1e6;
        let last = STREAMS.with_borrow(|streams| {
            let own = streams
                .iter()
                .filter(|(_, stream)| stream.host.client == self.client);
            let unanswered = own.filter_map(|(_, stream)| {
                let (sent_us, words) = stream.connection.oldest_unanswered()?;
                let to = stream
                    .connection
                    .node()
                    .map_or_else(String::new, |to| format!(" to {}", node(to)));
                Some((
                    sent_us,
                    format!(
                        "`{words}`{to}, sent {:.1} s earlier",
                        seconds(now_us - sent_us)
                    ),
                ))
            });
            unanswered.max()
        });
        let last = last.map_or_else(
            || "no command was unanswered".to_owned(),
            |(_, last)| format!("its last unanswered command was {last}"),
        );
        let why = format!(
            "it had not returned when the drill ended; {last}. A client that works until the end has to return when \
             `is_over()` is true"
        );
        Some((self.client, why))
    }

    fn note(&self, now_us: u64, event: Event) {
        if let Some(running) = self.running.get() {
            running.run.recorder.borrow_mut().record(now_us, event);
        }
    }
}

/// Runs this host. Never returns.
pub(super) async fn run_program_host(host: Rc<ProgramHost>, run: RunContext) {
    let time = HostTime::at_beginning();
    spawn_local(run_kernel(Rc::clone(&run.tcp_layer), host.kernel, time));
    let network = HostNetwork {
        tcp_layer: Rc::clone(&run.tcp_layer),
        address_book: Rc::clone(&run.address_book),
        host: host.host,
        kernel: host.kernel,
        time,
    };
    let _ = host.running.set(Running { network, run });
    HOSTS.with_borrow_mut(|hosts| hosts.push((Handle::current().id(), Rc::clone(&host))));
    let Some(mut requests) = host.received.take() else {
        return;
    };
    while let Some(request) = requests.recv().await {
        let host = Rc::clone(&host);
        match request {
            Request::Start => drop(spawn_local(run_program(host, time))),
            Request::Connect(to, answer) => drop(spawn_local(async move {
                // The program may have given up waiting.
                let _ = answer.send(host.connect(to).await);
            })),
        }
    }
}

async fn run_program(host: Rc<ProgramHost>, time: HostTime) {
    let program = host.program.clone();
    let cluster = host.cluster.clone();
    panics::watch();
    let error = match spawn_local(async move { program.start(cluster).await }).await {
        Ok(Ok(())) => None,
        Ok(Err(error)) => Some(error),
        Err(_) => Some("it panicked".to_owned()),
    };
    if !host.has_ended.replace(true) {
        let client = host.client;
        host.note(time.now_us(), Event::ProgramEnded { client, error });
    }
}

impl ProgramHost {
    async fn connect(self: Rc<Self>, to: SocketAddr) -> io::Result<ClientStream> {
        let Some(Running { network, .. }) = self.running.get() else {
            return Err(io::ErrorKind::NetworkDown.into());
        };
        let mut socket = network.connect(to).await?;
        // Client libraries set it. Our streams have no such method for them.
        socket.set_nodelay(true)?;
        let connection = ObservedConnection::new(network.address_book.node_at(to));
        let stream = ObservedSocket {
            host: Rc::clone(&self),
            socket,
            connection,
        };
        Ok(ClientStream(
            STREAMS.with_borrow_mut(|streams| streams.insert(stream)),
        ))
    }
}

impl ObservedSocket {
    /// Calls `observe` with what is known about the client, and records the operations that it ends.
    fn observe(
        &mut self,
        observe: impl FnOnce(
            &mut ObservedConnection,
            &mut ObservedClient,
            &mut dyn FnMut(crate::log::trace::Operation),
        ),
    ) {
        let Some(Running { network, run }) = self.host.running.get() else {
            return;
        };
        let now_us = network.time.now_us();
        let mut done = |operation| run.recorder.borrow_mut().operation(now_us, operation);
        observe(
            &mut self.connection,
            &mut self.host.observed.borrow_mut(),
            &mut done,
        );
    }
}

impl ClientStream {
    fn with<T>(
        &self,
        work: impl FnOnce(&mut ObservedSocket) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        STREAMS.with_borrow_mut(|streams| match streams.get_mut(self.0) {
            Some(stream) => work(stream),
            None => {
                let why = "a simulated connection was used by another thread or after its run";
                Poll::Ready(Err(io::Error::other(why)))
            }
        })
    }
}

impl AsyncRead for ClientStream {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.with(|stream| {
            let before = into.filled().len();
            let read = Pin::new(&mut stream.socket).poll_read(context, into);
            if read.is_ready() {
                let bytes = &into.filled()[before..];
                stream.observe(|connection, client, done| connection.received(client, bytes, done));
            }
            read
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
            let written = Pin::new(&mut stream.socket).poll_write(context, bytes);
            if let Poll::Ready(Ok(taken)) = written
                && let Some(running) = stream.host.running.get()
            {
                let now_us = running.network.time.now_us();
                stream.connection.sent(now_us, &bytes[..taken]);
            }
            written
        })
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        // Dropping the stream closes the connection.
        Poll::Ready(Ok(()))
    }
}

impl Drop for ClientStream {
    fn drop(&mut self) {
        // At the end of a thread its tables may be gone.
        let stream = STREAMS.try_with(|streams| {
            let mut streams = streams.try_borrow_mut().ok()?;
            streams.try_remove(self.0)
        });
        if let Ok(Some(mut stream)) = stream {
            stream.observe(|connection, client, done| connection.closed(client, done));
        }
    }
}
