//! A node's host and the process on it.

use std::collections::VecDeque;
use std::net::SocketAddr;

use litemap::LiteMap;
use redrill_node::memory::IdMap;
use redrill_node::{Action, ClientId, FromDisk, Mono, Node, Save, TargetId};

use super::connection_table::{ConnectionHandle, Owner};
use super::early_votes::LastTurn;
use super::exchange::{CachedConnection, PendingExchange};
use crate::machine::processor::Processor;
use crate::machine::tcp::Side;

#[derive(Debug)]
pub(super) struct Host {
    /// `None` if no process runs.
    pub(super) node: Option<Node>,
    pub(super) loop_state: LoopState,
    /// `SIGTERM` has arrived, and the process has not handled it yet.
    pub(super) stop_requested: bool,
    /// The process ends after this turn.
    pub(super) exits: bool,
    /// The process is stopped by `SIGSTOP`.
    pub(super) frozen: bool,
    /// Events for the next poll, in the order in which they happened.
    pub(super) ready: VecDeque<FileEvent>,
    /// Events that the last poll returned and that are not handled yet.
    pub(super) polled: VecDeque<FileEvent>,
    /// Actions of the node that wait for the end of the turn, or for the disk.
    pub(super) held_actions: VecDeque<Action>,
    /// When the event queue has a [`Turn`] for this host; `u64::MAX` if it has none.
    ///
    /// [`Turn`]: super::simulation::ScheduledEvent::Turn
    pub(super) turn_at_us: u64,
    /// Results of disk jobs that the node has not seen yet.
    pub(super) disk_results: VecDeque<FromDisk>,
    /// The snapshot that the event loop itself writes. The turn continues when it is on disk.
    pub(super) save: Option<Box<Save>>,
    /// What the process does in the present turn, see [`super::cpu`].
    pub(super) work_ns: u64,
    /// Until when it is busy with the last turn.
    pub(super) busy_until_us: u64,
    pub(super) processor: Processor,
    pub(super) last_turn: LastTurn,
    /// Connections whose output buffer the process can continue to write.
    pub(super) unwritten: Vec<(ConnectionHandle, Side)>,
    /// When the poll times out.
    pub(super) poll_until_us: u64,
    pub(super) links: IdMap<(ConnectionHandle, Side)>,
    pub(super) clients: IdMap<(ConnectionHandle, Side)>,
    /// Since when the output buffers of clients have exceeded the soft limit.
    pub(super) over_soft_limit: LiteMap<ClientId, Mono>,
    /// A replica's connection to its master.
    pub(super) master: Option<(ConnectionHandle, Side)>,
    /// A master's connections to those that it moves slots to.
    pub(super) targets: LiteMap<TargetId, (ConnectionHandle, Side)>,
    /// The `MIGRATE` that blocks the process.
    pub(super) exchange: Option<Box<PendingExchange>>,
    /// Connections that the next `MIGRATE` to the same address uses again.
    pub(super) cached_connections: LiteMap<SocketAddr, CachedConnection>,
    pub(super) next_link: u64,
    pub(super) next_client: u64,
    /// How often a process was started here.
    pub(super) starts: u32,
    /// How far the host's wall clock is ahead of the run's, ms.
    pub(super) clock_ahead_ms: i64,
}

/// What the event loop of a process is doing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum LoopState {
    /// It waits for events.
    Polling,
    /// `DEBUG SLEEP` blocks it in the middle of a turn.
    Sleeping { until_us: u64 },
    /// An fsync of the state file blocks it at the end of a turn.
    Syncing { until_us: u64 },
    /// A write to the append-only file, or its fsync, blocks it at the end of a turn.
    Appending { until_us: u64 },
    /// The fsync of [`Host::save`] blocks it in the middle of a turn.
    Saving { until_us: u64 },
    /// `MIGRATE` blocks it in the middle of a turn until the answer comes or the timeout is over.
    Exchanging { until_us: u64 },
}

/// What a poll returns, as Redis's file events do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum FileEvent {
    /// A connection can be accepted.
    Accept(ConnectionHandle),
    /// An outgoing connection is established.
    Connected(ConnectionHandle),
    /// An outgoing connection was refused or timed out.
    ConnectFailed(ConnectionHandle),
    /// A disk job is done.
    Disk,
    /// A connection was to be opened to an address that no node has.
    NoRoute(Owner),
    /// The connection of a client was closed because of `client-output-buffer-limit`.
    OutputLimit(ClientId),
    /// `redis.conf` is written, for the `CONFIG REWRITE` of this client.
    Rewritten(ClientId),
    /// A connection has bytes to read, or has ended.
    Readable(ConnectionHandle, Side),
}

impl Host {
    pub(super) fn new() -> Self {
        Self {
            node: None,
            loop_state: LoopState::Polling,
            stop_requested: false,
            exits: false,
            frozen: false,
            ready: VecDeque::new(),
            polled: VecDeque::new(),
            held_actions: VecDeque::new(),
            turn_at_us: u64::MAX,
            disk_results: VecDeque::new(),
            save: None,
            work_ns: 0,
            busy_until_us: 0,
            processor: Processor::default(),
            last_turn: LastTurn::default(),
            unwritten: Vec::new(),
            poll_until_us: u64::MAX,
            links: IdMap::default(),
            clients: IdMap::default(),
            over_soft_limit: LiteMap::new(),
            master: None,
            targets: LiteMap::new(),
            exchange: None,
            cached_connections: LiteMap::new(),
            next_link: 1,
            next_client: 1,
            starts: 0,
            clock_ahead_ms: 0,
        }
    }

    /// When the process can begin its next turn: it has finished the last one, and has the processor.
    pub(super) fn free_at_us(&self, now_us: u64) -> u64 {
        (self.processor).after_work_us(self.busy_until_us.max(now_us), 0)
    }

    /// Removes the process and everything that belonged to it. The clock and the counters stay.
    pub(super) fn clear(&mut self) {
        self.node = None;
        self.loop_state = LoopState::Polling;
        self.stop_requested = false;
        self.exits = false;
        self.frozen = false;
        self.ready.clear();
        self.polled.clear();
        self.held_actions.clear();
        self.disk_results.clear();
        self.save = None;
        self.turn_at_us = u64::MAX;
        self.work_ns = 0;
        self.busy_until_us = 0;
        self.last_turn = LastTurn::default();
        self.unwritten.clear();
        self.poll_until_us = u64::MAX;
        self.links.clear();
        self.clients.clear();
        self.over_soft_limit.clear();
        self.master = None;
        self.targets.clear();
        self.exchange = None;
        self.cached_connections.clear();
    }
}
