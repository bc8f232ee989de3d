//! The hosts of clients whose code the user wrote, see [`crate::program`].
//!
//! Client libraries open sockets by an address alone. So the client that opens a connection is found by the tokio runtime
//! of its turmoil host.

use std::cell::{Cell, OnceCell, RefCell};
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;

use redrill_server::{Network, Stream};
use tokio::runtime::{Handle, Id};
use tokio::sync::{mpsc, oneshot};
use tokio::task::spawn_local;

use super::client_stream::{self, ClientStream};
use super::host::{RunContext, run_kernel};
use super::socket::HostNetwork;
use super::tcp_layer::KernelIndex;
use super::time::HostTime;
use crate::client::observed::{Log, ObservedClient};
use crate::log::trace::{ClientNumber, Event, NodeNumber};
use crate::machine::network::HostNumber;
use crate::worlds::panics;
use crate::worlds::program::{ClusterAccess, Program};

thread_local! {
    /// The programs of the run on this thread, by the runtime of their host.
    static HOSTS: RefCell<Vec<(Id, Rc<ProgramHost>)>> = const { RefCell::new(Vec::new()) };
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
    client_stream::clear();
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
        let last = client_stream::last_unanswered(self).map_or_else(
            || "no command was unanswered".to_owned(),
            |(sent_us, words, to)| {
                let to = to.map_or_else(String::new, |to| format!(" to {}", node(to)));
                let seconds = (now_us - sent_us) as f64 / 1e6;
                format!(
                    "its last unanswered command was `{words}`{to}, sent {seconds:.1} s earlier"
                )
            },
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
    let cluster = host.cluster.on_host(time.instant(0));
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
        let node = network.address_book.node_at(to);
        Ok(ClientStream::new(Rc::clone(&self), socket, node))
    }

    /// Lets a connection record what the client does now.
    pub(super) fn observe(&self, observe: impl FnOnce(&mut Log<'_>)) {
        if let Some(Running { network, run }) = self.running.get() {
            observe(&mut Log {
                client: &mut self.observed.borrow_mut(),
                recorder: &mut run.recorder.borrow_mut(),
                now_us: network.time.now_us(),
            });
        }
    }
}
