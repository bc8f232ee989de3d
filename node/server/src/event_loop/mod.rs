//! The event loop. It does I/O, timers and replies in the same order as Redis (`aeProcessEvents`).

mod actions;
mod descriptors;
mod disk_actions;
mod exchange;
mod limits;
mod poll;
mod snapshot;
mod timer;

use std::collections::VecDeque;
use std::convert::Infallible;
use std::io;
use std::sync::Arc;

use redrill_node::{
    Action, Bug, Config, ConfigError, Input, LogLevel, Node, SavedState, Seed, nodes_conf,
};

use crate::clock::Clock;
use crate::control::Control;
use crate::data::{DataFiles, LoadError};
use crate::disk::Disk;
use crate::network::Network;
use crate::observer::Observer;
use crate::ready::{ReadyList, Token};
use descriptors::{Descriptors, Kind};
use exchange::ConnectionCache;
use limits::Limits;
use timer::Timer;

/// How much is read from a connection at once, bytes.
const SCRATCH_LEN: usize = 64 << 10;

/// Everything that one server process needs. Start it with [`serve`].
#[derive(Debug)]
pub struct Server<N, C, D, O> {
    /// The server listens on `port` and `bus_port`.
    pub config: Config,
    /// Seeds the node's random numbers.
    pub seed: Seed,
    pub network: N,
    pub clock: C,
    pub disk: D,
    pub observer: O,
    pub control: Control,
}

/// Why a server ended without an error.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ended {
    /// [`Control::stop`] or `SHUTDOWN`.
    Stopped,
    /// [`Control::kill`].
    Killed,
}

/// Why a server could not start or had to exit.
#[derive(Debug, thiserror::Error)]
pub enum ServeError {
    /// The state file exists and cannot be read.
    #[error("can't read the cluster config file")]
    LoadState(#[source] io::Error),
    /// Another server uses the state file.
    #[error(
        "Sorry, the cluster configuration file {file} is already used by a different Redis \
         Cluster node. Please make sure that different nodes use different cluster configuration \
         files."
    )]
    Locked { file: String },
    /// The append-only file or the RDB file cannot be loaded.
    #[error(transparent)]
    Load(#[from] LoadError),
    /// The append-only file cannot be written or synced. With `appendfsync always`, the server must
    /// exit then, as in Redis.
    #[error("can't write the append-only file")]
    Append(#[source] io::Error),
    /// The state file is damaged.
    #[error("unrecoverable error: corrupted cluster config file")]
    BadState(#[source] nodes_conf::NodesConfError),
    /// The node does not accept its configuration or its state file.
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error("can't listen on port {port}")]
    Listen { port: u16, source: io::Error },
    /// The state file cannot be written. The server exits, because a node that forgets its votes
    /// could vote twice in an epoch (`clusterSaveConfigOrDie`).
    #[error("can't update the cluster config file")]
    SaveState(#[source] io::Error),
}

/// Runs a server until it is stopped, killed or fails.
///
/// The future is not `Send`: run it on a current-thread runtime.
///
/// # Errors
/// [`ServeError`] if the process cannot start or cannot save its state.
pub async fn serve<N, C, D, O>(server: Server<N, C, D, O>) -> Result<Ended, ServeError>
where
    N: Network,
    C: Clock,
    D: Disk,
    O: Observer,
{
    let control = server.control.clone();
    // tokio's cooperative budget would interrupt an event loop turn in the middle.
    let ended = tokio::task::unconstrained(run(server)).await;
    control.remove();
    match ended {
        Err(Exit::Stopped) => Ok(Ended::Stopped),
        Err(Exit::Killed) => Ok(Ended::Killed),
        Err(Exit::Failed(error)) => Err(error),
        Ok(never) => match never {},
    }
}

/// Why the event loop ends.
enum Exit {
    Stopped,
    Killed,
    Failed(ServeError),
}

struct EventLoop<N: Network, C, D, O> {
    network: N,
    clock: C,
    disk: D,
    observer: O,
    control: Control,
    /// The node has [`Bug::TornStateFile`].
    torn_state_file: bool,
    data: DataFiles,
    /// The node has asked the process to exit at the end of this turn.
    exit_after_turn: bool,
    ready: Arc<ReadyList>,
    descriptors: Descriptors<N>,
    timer: Timer,
    /// Number of polls so far.
    turn: u64,
    /// Links that the server accepts have odd ids. The node gives even ids to the links it opens.
    next_accepted_link: u64,
    last_client: u64,
    limits: Limits,
    /// Results of the node's own actions. The node gets them before any other input.
    pending_inputs: VecDeque<Input>,
    cached_connections: ConnectionCache<N::Stream>,
    /// An exchange with another server has finished since this was last reset.
    exchange_finished: bool,
    /// Connections with output that was queued since the last flush (`clients_pending_write`).
    pending_writes: Vec<Token>,
    // These buffers are kept to reuse their memory.
    actions: Vec<Action>,
    reported: Vec<Token>,
    scratch: Box<[u8]>,
}

async fn run<N, C, D, O>(server: Server<N, C, D, O>) -> Result<Infallible, Exit>
where
    N: Network,
    C: Clock,
    D: Disk,
    O: Observer,
{
    let mut event_loop = start(server).await?;
    loop {
        event_loop.turn().await?;
    }
}

/// Loads the state file, creates the node, listens on both ports and loads the data files.
async fn start<N, C, D, O>(server: Server<N, C, D, O>) -> Result<EventLoop<N, C, D, O>, Exit>
where
    N: Network,
    C: Clock,
    D: Disk,
    O: Observer,
{
    let Server {
        config,
        seed,
        network,
        clock,
        disk,
        observer,
        control,
    } = server;
    if !disk.lock().map_err(ServeError::LoadState)? {
        let file = config.cluster_config_file.to_string();
        return Err(ServeError::Locked { file }.into());
    }
    let content = control
        .wait_for(disk.load())
        .await
        .ok_or(Exit::Killed)?
        .map_err(ServeError::LoadState)?;
    observer.state_loaded(clock.now(), content.as_deref());
    let saved = SavedState::parse(&content.unwrap_or_default()).map_err(ServeError::BadState)?;
    let (client_port, bus_port) = (config.port, config.bus_port);
    let torn_state_file = config.has_bug(Bug::TornStateFile);
    let mut data = DataFiles::new(disk.files(), &config);
    let mut node = Node::new(config, seed, saved, clock.now()).map_err(ServeError::Config)?;
    let ready = Arc::new(ReadyList::default());
    let mut descriptors = Descriptors::new(Arc::clone(&ready));
    let listener = listen(&network, &control, client_port).await?;
    descriptors.add(|_| Kind::ClientListener(listener));
    let listener = listen(&network, &control, bus_port).await?;
    descriptors.add(|_| Kind::BusListener(listener));
    observer.listening(clock.now());
    let loaded = data.load(&mut node, &|| clock.now());
    for (level, line) in std::mem::take(&mut data.lines) {
        observer.log(clock.now(), level, &line);
    }
    loaded.map_err(ServeError::Load)?;
    control.install(node);
    Ok(EventLoop {
        network,
        clock,
        disk,
        observer,
        control,
        torn_state_file,
        data,
        exit_after_turn: false,
        ready,
        descriptors,
        timer: Timer::default(),
        turn: 0,
        next_accepted_link: 1,
        last_client: 0,
        limits: Limits::default(),
        pending_inputs: VecDeque::new(),
        cached_connections: ConnectionCache::default(),
        exchange_finished: false,
        pending_writes: Vec::new(),
        actions: Vec::new(),
        reported: Vec::new(),
        scratch: vec![0; SCRATCH_LEN].into_boxed_slice(),
    })
}

async fn listen<N: Network>(
    network: &N,
    control: &Control,
    port: u16,
) -> Result<N::Listener, Exit> {
    let listener = control.wait_for(network.listen(port)).await;
    let listener = listener.ok_or(Exit::Killed)?;
    Ok(listener.map_err(|source| ServeError::Listen { port, source })?)
}

impl<N: Network, C: Clock, D: Disk, O: Observer> EventLoop<N, C, D, O> {
    /// One turn of the event loop. The order is that of `aeProcessEvents`: compute the poll's
    /// timeout, run `beforeSleep`, poll, serve the ready descriptors, run the timers.
    async fn turn(&mut self) -> Result<(), Exit> {
        let timeout_us = self.until_next_wake_us();
        loop {
            self.exchange_finished = false;
            self.handle_input(Input::TurnEnd).await?;
            // A `MIGRATE` that ran here blocked the loop. Its result may leave the node more to do
            // before the poll.
            if !self.exchange_finished {
                break;
            }
        }
        self.flush();
        if self.turn == 0 {
            let ready = "Ready to accept connections";
            self.observer.log(self.clock.now(), LogLevel::Notice, ready);
        }
        self.limits = self.control.with_node(Limits::of).unwrap_or_default();
        if self.control.take_stop_request() {
            self.handle_input(Input::Terminate).await?;
            self.flush();
        }
        if self.exit_after_turn {
            return Err(Exit::Stopped);
        }
        let ends_at = timer::poll_ends_at(self.clock.now().mono, timeout_us);
        self.poll_and_read(ends_at).await?;
        if self.until_next_wake_us() == 0 {
            self.handle_input(Input::Wake).await?;
            self.disconnect_slow_readers().await?;
            self.close_slow_links().await?;
            self.cached_connections.close_idle(self.clock.now().mono);
        }
        Ok(())
    }

    fn until_next_wake_us(&self) -> u64 {
        let Some(wake) = self.control.next_wake() else {
            return 0;
        };
        wake.at.0.saturating_sub(self.clock.now().mono.0)
    }
}

impl From<ServeError> for Exit {
    fn from(error: ServeError) -> Self {
        Self::Failed(error)
    }
}
