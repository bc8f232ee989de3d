//! The hosts of clients whose code the user wrote. A world gives each a network, and lets its [`super::runtime`] tick.
//!
//! Client libraries open sockets by an address alone. So the client that opens a connection is found by its runtime.

use std::cell::{Cell, OnceCell, RefCell};
use std::fmt::Debug;
use std::io;
use std::net::{IpAddr, SocketAddr};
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
use crate::client::observed::{ClosedBy, Log, ObservedClient, ObservedConnection};
use crate::director::plan::Plan;
use crate::log::output::PANICKED;
use crate::log::recorder::Recorder;
use crate::log::trace::{ClientNumber, Event};
use crate::machine::addresses::{Addresses, Target};
use crate::machine::network::HostNumber;
use crate::scenario::{NodeSpec, Scenario};
use crate::worlds::panics;

/// The network as the host of a program sees it.
pub(crate) trait ProgramNetwork: Debug {
    fn now_us(&self) -> u64;

    /// The connection has `TCP_NODELAY`, as client libraries set it. Our streams have no such method for them.
    fn open(&self, to: Target) -> Opening<'_>;
}

pub(crate) type Opening<'a> = Pin<Box<dyn Future<Output = io::Result<Box<dyn Socket>>> + 'a>>;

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
    host: HostNumber,
    addresses: Addresses,
    program: Program,
    cluster: RefCell<ClusterAccess>,
    observed: RefCell<ObservedClient>,
    /// `None` until the program starts.
    requests: RefCell<Option<mpsc::UnboundedSender<Request>>>,
    running: OnceCell<Running>,
    has_ended: Cell<bool>,
    panics: RefCell<Vec<String>>,
}

#[derive(Debug)]
struct Running {
    network: Box<dyn ProgramNetwork>,
    recorder: Rc<RefCell<Recorder>>,
}

/// A task wants a connection to this address.
type Request = (SocketAddr, oneshot::Sender<io::Result<ClientStream>>);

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
        // The host's task owns the receiver as long as the program runs.
        if let Some(requests) = &*host.requests.borrow() {
            let _ = requests.send((to, answer));
        }
        answered
    };
    answer
        .await
        .unwrap_or_else(|_| Err(io::ErrorKind::ConnectionAborted.into()))
}

/// Looks a name up in the simulated DNS, on behalf of the program whose task calls it.
#[must_use]
pub fn resolve(name: &str) -> Option<IpAddr> {
    name.parse()
        .ok()
        .or_else(|| current_host()?.addresses.resolve(name))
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
    for host in programs {
        for panic in host.panics.take() {
            host.record_end(now_us, Some(format!("panic: {panic}")));
        }
    }
}

/// Forgets all programs and connections of this thread, after their runtimes have ended.
pub(crate) fn clear() {
    HOSTS.take();
    client_stream::clear();
}

impl ProgramHost {
    /// The programs belong to the last clients of the scenario.
    pub(crate) fn all(
        scenario: &Scenario,
        plan: &Plan,
        addresses: &Addresses,
        programs: &[Program],
    ) -> Vec<Rc<Self>> {
        let (password, seed) = (scenario.config.requirepass.as_deref(), plan.streams.seed());
        let clients: Vec<ClientNumber> = scenario.program_clients().collect();
        let clients = &clients[clients.len().saturating_sub(programs.len())..];
        let hosts = clients.iter().zip(programs).map(|(&client, program)| {
            Rc::new(Self {
                client,
                host: plan.nodes.len() as HostNumber + client,
                addresses: addresses.clone(),
                program: program.clone(),
                cluster: RefCell::new(ClusterAccess {
                    is_baseline: scenario.is_baseline,
                    ..ClusterAccess::new(addresses.of_programs(), password, plan.epoch_ms, seed)
                }),
                observed: RefCell::new(ObservedClient::new(client)),
                requests: RefCell::default(),
                running: OnceCell::new(),
                has_ended: Cell::new(false),
                panics: RefCell::default(),
            })
        });
        hosts.collect()
    }

    pub(super) fn attach(&self, network: Box<dyn ProgramNetwork>, recorder: Rc<RefCell<Recorder>>) {
        let _ = self.running.set(Running { network, recorder });
    }

    /// Only the tasks of this program run in `work`, so each panic is its own.
    pub(super) fn watching_panics(&self, work: impl FnOnce()) {
        panics::watch();
        work();
        self.panics.borrow_mut().extend(panics::seen());
    }

    pub(super) fn killed(&self) {
        self.has_ended.set(true);
    }

    /// Tells the program that the drill is over.
    pub(crate) fn end(&self) {
        self.cluster.borrow().end();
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
        let recorder = self.running.get()?.recorder.borrow();
        let last = client_stream::what_waits_in(self, &recorder, now_us, nodes);
        let why = format!(
            "it had not returned when the drill ended; {last}. A client that works until the end has to return when \
             `is_over()` is true"
        );
        Some((self.client, why))
    }

    /// Starts the program. The future runs its host, in the `LocalSet` of a new runtime, and never returns.
    pub(super) fn start(self: Rc<Self>) -> impl Future<Output = ()> {
        let (requests, mut received) = mpsc::unbounded_channel();
        self.requests.replace(Some(requests));
        self.cluster.replace_with(|it| it.renewed());
        self.has_ended.set(false);
        async move {
            let now_us = self.running.get().map_or(0, |it| it.network.now_us());
            let now = Instant::now();
            let began = now.checked_sub(Duration::from_micros(now_us));
            HOSTS.with_borrow_mut(|hosts| hosts.push((Handle::current().id(), Rc::clone(&self))));
            spawn_local(Rc::clone(&self).run_program(began.unwrap_or(now)));
            while let Some(request) = received.recv().await {
                spawn_local(Rc::clone(&self).connect(request));
            }
        }
    }

    async fn run_program(self: Rc<Self>, began: Instant) {
        let (program, cluster) = (self.program.clone(), self.cluster.borrow().on_host(began));
        let error = match spawn_local(async move { program.start(cluster).await }).await {
            Ok(Ok(())) => None,
            Ok(Err(error)) => Some(error),
            Err(_) => Some(PANICKED.to_owned()),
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

    async fn connect(self: Rc<Self>, (to, mut answer): Request) {
        let Some(Running { network, .. }) = self.running.get() else {
            return;
        };
        let to = self.addresses.connect(self.host, to);
        let Some(mut connection) = self.observe(|log| ObservedConnection::new(to.node, log)) else {
            return;
        };
        let opened = tokio::select! {
            biased;
            opened = network.open(to) => opened,
            () = answer.closed() => Err(io::ErrorKind::TimedOut.into()),
        };
        self.observe(|log| match &opened {
            Ok(_) => connection.connected(log),
            Err(error) if error.kind() == io::ErrorKind::TimedOut => {
                connection.closed(ClosedBy::Client, log)
            }
            Err(_) => connection.closed(ClosedBy::Peer, log),
        });
        // The program may have given up waiting.
        let _ = answer
            .send(opened.map(|socket| ClientStream::new(Rc::clone(&self), socket, connection)));
    }

    /// Lets a connection record what the client does now.
    pub(super) fn observe<T>(&self, observe: impl FnOnce(&mut Log<'_>) -> T) -> Option<T> {
        let Running { network, recorder } = self.running.get()?;
        Some(observe(&mut Log {
            client: &mut self.observed.borrow_mut(),
            recorder: &mut recorder.borrow_mut(),
            now_us: network.now_us(),
        }))
    }
}
