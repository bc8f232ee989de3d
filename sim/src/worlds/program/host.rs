//! The hosts of clients whose code the user wrote. A world gives each a tokio runtime with a paused clock, and a network.
//!
//! Client libraries open sockets by an address alone. So the client that opens a connection is found by its runtime.

use std::cell::{Cell, OnceCell, RefCell};
use std::fmt::Debug;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::rc::Rc;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::runtime::{Handle, Id};
use tokio::sync::{mpsc, oneshot};
use tokio::task::spawn_local;
use tokio::time::Instant;

use super::client_stream::{self, ClientStream};
use super::{ClusterAccess, Program};
use crate::client::observed::{Log, ObservedClient};
use crate::director::plan::Plan;
use crate::log::recorder::Recorder;
use crate::log::trace::{ClientNumber, Event, NodeNumber};
use crate::scenario::{NodeSpec, Scenario};
use crate::worlds::panics;

/// The network as the host of a program sees it.
pub(crate) trait ProgramNetwork: Debug {
    fn now_us(&self) -> u64;

    /// The connection has `TCP_NODELAY`, as client libraries set it. Our streams have no such method for them.
    fn open(&self, to: SocketAddr) -> Opening<'_>;
}

/// It gives the socket, and the node that has the address.
pub(crate) type Opening<'a> =
    Pin<Box<dyn Future<Output = io::Result<(Box<dyn Socket>, Option<NodeNumber>)>> + 'a>>;

pub(crate) trait Socket: AsyncRead + AsyncWrite + Unpin + Debug {}

impl<T: AsyncRead + AsyncWrite + Unpin + Debug> Socket for T {}

thread_local! {
    /// The programs of the run on this thread, by the runtime of their host.
    static HOSTS: RefCell<Vec<(Id, Rc<ProgramHost>)>> = const { RefCell::new(Vec::new()) };
}

/// The host of a program, shared by the world and the tasks that run on it.
#[derive(Debug)]
pub(crate) struct ProgramHost {
    pub(crate) client: ClientNumber,
    program: Program,
    cluster: ClusterAccess,
    observed: RefCell<ObservedClient>,
    requests: mpsc::UnboundedSender<Request>,
    received: RefCell<Option<mpsc::UnboundedReceiver<Request>>>,
    running: OnceCell<Running>,
    has_ended: Cell<bool>,
}

#[derive(Debug)]
struct Running {
    network: Box<dyn ProgramNetwork>,
    recorder: Rc<RefCell<Recorder>>,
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

/// Records the panics of all tasks that belong to programs, at the end of a run. Tokio catches them, and the program may
/// never ask for the result of the task.
pub(crate) fn record_panics(now_us: u64, programs: &[Rc<ProgramHost>]) {
    // A panic does not say whose task it was, so with several programs the first one gets the blame.
    let Some(host) = programs.first() else {
        return;
    };
    for panic in panics::seen() {
        host.record_end(now_us, Some(format!("panic: {panic}")));
    }
}

/// Forgets all programs and connections of this thread, after their runtimes have ended.
pub(crate) fn clear() {
    HOSTS.take();
    client_stream::clear();
}

impl ProgramHost {
    /// The programs belong to the last clients of the scenario.
    pub(crate) fn all(scenario: &Scenario, plan: &Plan, programs: &[Program]) -> Vec<Rc<Self>> {
        let addresses: Vec<SocketAddr> = plan.nodes.iter().map(|node| node.address).collect();
        let (password, seed) = (scenario.config.requirepass.as_deref(), plan.streams.seed());
        let clients: Vec<ClientNumber> = scenario.program_clients().collect();
        let clients = &clients[clients.len().saturating_sub(programs.len())..];
        let hosts = clients.iter().zip(programs).map(|(&client, program)| {
            let (requests, received) = mpsc::unbounded_channel();
            Rc::new(Self {
                client,
                program: program.clone(),
                cluster: ClusterAccess::new(addresses.clone(), password, plan.epoch_ms, seed),
                observed: RefCell::new(ObservedClient::new(client)),
                requests,
                received: RefCell::new(Some(received)),
                running: OnceCell::new(),
                has_ended: Cell::new(false),
            })
        });
        hosts.collect()
    }

    pub(crate) fn start(&self) {
        let _ = self.requests.send(Request::Start);
    }

    /// Tells the program that the drill is over.
    pub(crate) fn end(&self) {
        self.cluster.end();
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.has_ended.get()
    }

    /// Why the program counts as failed if it is still running at the end of the drill.
    pub(crate) fn unfinished(
        &self,
        now_us: u64,
        nodes: &[NodeSpec],
    ) -> Option<(ClientNumber, String)> {
        if self.has_ended.replace(true) {
            return None;
        }
        let last = client_stream::what_waits_in(self, now_us, nodes);
        let why = format!(
            "it had not returned when the drill ended; {last}. A client that works until the end has to return when \
             `is_over()` is true"
        );
        Some((self.client, why))
    }

    /// Runs this host, in a `LocalSet`. Never returns.
    pub(crate) async fn run(
        self: Rc<Self>,
        network: Box<dyn ProgramNetwork>,
        recorder: Rc<RefCell<Recorder>>,
    ) {
        let now = Instant::now();
        let began = now.checked_sub(Duration::from_micros(network.now_us()));
        let _ = self.running.set(Running { network, recorder });
        HOSTS.with_borrow_mut(|hosts| hosts.push((Handle::current().id(), Rc::clone(&self))));
        let Some(mut requests) = self.received.take() else {
            return;
        };
        while let Some(request) = requests.recv().await {
            let host = Rc::clone(&self);
            match request {
                Request::Start => drop(spawn_local(host.run_program(began.unwrap_or(now)))),
                Request::Connect(to, answer) => drop(spawn_local(async move {
                    // The program may have given up waiting.
                    let _ = answer.send(host.connect(to).await);
                })),
            }
        }
    }

    async fn run_program(self: Rc<Self>, began: Instant) {
        let (program, cluster) = (self.program.clone(), self.cluster.on_host(began));
        panics::watch();
        let error = match spawn_local(async move { program.start(cluster).await }).await {
            Ok(Ok(())) => None,
            Ok(Err(error)) => Some(error),
            Err(_) => Some("it panicked".to_owned()),
        };
        if let Some(running) = self.running.get().filter(|_| !self.has_ended.replace(true)) {
            self.record_end(running.network.now_us(), error);
        }
    }

    fn record_end(&self, now_us: u64, error: Option<String>) {
        if let (Some(running), client) = (self.running.get(), self.client) {
            let mut recorder = running.recorder.borrow_mut();
            recorder.record(now_us, Event::ProgramEnded { client, error });
        }
    }

    async fn connect(self: Rc<Self>, to: SocketAddr) -> io::Result<ClientStream> {
        let running = self.running.get().ok_or(io::ErrorKind::NetworkDown)?;
        let (socket, node) = running.network.open(to).await?;
        Ok(ClientStream::new(Rc::clone(&self), socket, node))
    }

    /// Lets a connection record what the client does now.
    pub(super) fn observe(&self, observe: impl FnOnce(&mut Log<'_>)) {
        if let Some(Running { network, recorder }) = self.running.get() {
            observe(&mut Log {
                client: &mut self.observed.borrow_mut(),
                recorder: &mut recorder.borrow_mut(),
                now_us: network.now_us(),
            });
        }
    }
}
