//! The simulated machines and the loop that runs them.
//!
//! [`Simulation`] owns everything that exists in a run: hosts with their processes and disks,
//! clients, connections, the network and the clock. [`Simulation::run_next`] takes one event from
//! the queue and handles it completely before it takes the next one. The handlers are in the other
//! files of this folder, each in an `impl Simulation` of its own.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;

use litemap::LiteMap;
use redrill_node::{
    Action, Bug, Config, ConfigError, Directory, Mono, Node, Now, Seed, WallMillis,
};

use super::connection_table::{ConnectionHandle, ConnectionTable, Owner};
use super::connections::ConnectionEvent;
use super::disk::{Disk, StateOnDisk};
use super::event_queue::{Due, EventQueue};
use super::host::{FileEvent, Host, LoopState};
use crate::director::world::CommandId;
use crate::log::recorder::Recorder;
use crate::log::trace::{NodeNumber, StateLoad};
use crate::machine::addresses::Addresses;
use crate::machine::network::Network;
use crate::machine::tcp::Side;
use crate::worlds::clients::{Clients, Timer};

#[derive(Clone, Copy, Debug)]
pub(super) enum ScheduledEvent {
    Connection(ConnectionHandle, ConnectionEvent),
    /// The poll of a process returns because it has file events.
    Turn(NodeNumber),
    /// The event loop of a process may continue: a sleep or a disk operation is over, or `MIGRATE`
    /// has timed out.
    Resume(NodeNumber),
    /// The event loop of a process may have waited in `MIGRATE` for long enough to be recorded.
    LongWait(NodeNumber),
    /// A disk job that runs beside the event loop is done.
    Disk(NodeNumber),
    /// A process ends itself, because it cannot write its state file.
    Exit(NodeNumber),
    /// An operator stops waiting for the reply to a command.
    OperatorTimeout(CommandId),
}

#[derive(Debug)]
pub(super) struct Simulation {
    pub(super) now_us: u64,
    pub(super) queue: EventQueue<ScheduledEvent>,
    pub(super) network: Network,
    pub(super) connections: ConnectionTable,
    /// By number of the node, as `disks`.
    pub(super) hosts: Vec<Host>,
    pub(super) disks: Vec<Disk>,
    /// Shared only so that they can use the simulation as their transport.
    pub(super) clients: Rc<RefCell<Clients<ConnectionHandle>>>,
    pub(super) addresses: Addresses,
    /// Unix time at which the run begins, ms.
    pub(super) epoch_ms: i64,
    /// Node ids, which all nodes share to save memory.
    directory: Arc<Directory>,
    pub(super) recorder: Rc<RefCell<Recorder>>,
    /// The `redis.conf` of the nodes in which it differs from the plan by now.
    pub(super) configs: LiteMap<NodeNumber, Config>,
    // The buffers below are empty between events. We keep them to save allocations.
    pub(super) actions: Vec<Action>,
    /// Connections on which the node that runs now has written.
    pub(super) written: Vec<(ConnectionHandle, Side)>,
}

impl Simulation {
    /// A simulation in which no process runs yet.
    pub(super) fn new(
        network: Network,
        disks: Vec<Disk>,
        addresses: Addresses,
        epoch_ms: i64,
    ) -> Self {
        let recorder = Rc::new(RefCell::new(Recorder::new()));
        Self {
            now_us: 0,
            queue: EventQueue::new(),
            connections: ConnectionTable::new(),
            network,
            hosts: disks.iter().map(|_| Host::new()).collect(),
            disks,
            clients: Rc::new(RefCell::new(Clients::new(
                addresses.clone(),
                Rc::clone(&recorder),
            ))),
            addresses,
            epoch_ms,
            directory: Arc::default(),
            recorder,
            configs: LiteMap::new(),
            actions: Vec::new(),
            written: Vec::new(),
        }
    }

    /// Handles the next event and returns true. If there is none until `limit_us`, moves the clock
    /// there and returns false.
    #[inline]
    pub(super) fn run_next(&mut self, limit_us: u64) -> bool {
        let Some((at_us, due)) = self.queue.pop_until(limit_us) else {
            self.now_us = self.now_us.max(limit_us);
            self.queue.advance_to(self.now_us);
            return false;
        };
        self.now_us = at_us;
        // The event before a turn has already prefetched for the events after the turn.
        if !matches!(due, Due::Event(ScheduledEvent::Turn(_))) {
            self.prefetch_next_events();
        }
        let event = match due {
            Due::Event(event) => event,
            Due::Timer(host) => {
                match host.checked_sub(self.hosts.len() as u16) {
                    Some(index) => {
                        self.with_clients(|it, net| it.on_timer(Timer::Client(index), net))
                    }
                    None => self.on_poll_timeout(host),
                }
                return true;
            }
        };
        match event {
            ScheduledEvent::Connection(handle, event) => self.on_connection_event(handle, event),
            ScheduledEvent::Turn(node) => {
                self.on_turn(node);
                self.prefetch_next_peer();
            }
            ScheduledEvent::Resume(node) => self.on_resume(node),
            ScheduledEvent::LongWait(node) => self.on_long_wait(node),
            ScheduledEvent::Disk(node) => self.on_disk_event(node),
            ScheduledEvent::Exit(node) => self.on_exit(node),
            ScheduledEvent::OperatorTimeout(id) => {
                self.with_clients(|it, net| it.on_timer(Timer::Operator(id), net))
            }
        }
        true
    }

    /// How many events were handled.
    pub(super) fn handled(&self) -> u64 {
        self.queue.handled()
    }

    /// Both clocks of a node's host.
    pub(super) fn clock(&self, node: NodeNumber) -> Now {
        let ahead_ms = self.hosts[usize::from(node)].clock_ahead_ms;
        let wall_ms = self.epoch_ms + (self.now_us / 1000) as i64 + ahead_ms;
        Now {
            mono: Mono(self.now_us),
            wall: WallMillis(wall_ms),
        }
    }

    pub(super) fn node(&self, node: NodeNumber) -> Option<&Node> {
        self.hosts[usize::from(node)].node.as_ref()
    }

    /// How often a process was started for this node.
    pub(super) fn starts(&self, node: NodeNumber) -> u32 {
        self.hosts[usize::from(node)].starts
    }

    /// The state file that a process would read if it started now.
    pub(super) fn state_on_disk(&self, node: NodeNumber) -> StateLoad {
        match &self.disks[usize::from(node)].state {
            StateOnDisk::Whole(state) => StateLoad::Whole {
                current_epoch: state.current_epoch,
                last_vote_epoch: state.last_vote_epoch,
            },
            StateOnDisk::Absent => StateLoad::Absent,
            StateOnDisk::Torn => StateLoad::Torn,
        }
    }
}

/// Processes.
impl Simulation {
    /// Starts a node's process, which loads the files on its disk.
    pub(super) fn start(
        &mut self,
        node: NodeNumber,
        config: Config,
        seed: Seed,
    ) -> Result<(), ConfigError> {
        let now = self.clock(node);
        let saved = match &self.disks[usize::from(node)].state {
            StateOnDisk::Whole(state) => Some(state.state().into_owned()),
            StateOnDisk::Absent | StateOnDisk::Torn => None,
        };
        let host = &mut self.hosts[usize::from(node)];
        host.clear();
        host.starts += 1;
        let mut process = Node::among(&self.directory, config, seed, saved, now)?;
        let files = &mut self.disks[usize::from(node)].data;
        let refusal = files.refusal(process.config());
        if refusal.is_none() {
            files.load(&mut process, now);
        }
        host.node = Some(process);
        if let Some(fault) = refusal {
            self.exit(node, format!("Fatal error loading the DB: {fault}"));
        } else {
            self.end_turn(node);
        }
        Ok(())
    }

    /// Whether a process exists. It may be stopped or blocked.
    pub(super) fn has_process(&self, node: NodeNumber) -> bool {
        self.hosts[usize::from(node)].node.is_some()
    }

    /// Sends `SIGSTOP` or `SIGCONT`. The kernel of a stopped process still receives and
    /// acknowledges segments.
    pub(super) fn set_frozen(&mut self, node: NodeNumber, frozen: bool) {
        self.hosts[usize::from(node)].frozen = frozen;
        if !frozen {
            self.thaw(node);
        }
    }

    /// Sends `SIGKILL`. The kernel closes all connections of the process.
    pub(super) fn kill(&mut self, node: NodeNumber) {
        for (handle, side) in self.connections.ends_on_host(node) {
            self.connections.set_owner(handle, side, Owner::None);
            self.close(handle, side);
        }
        self.hosts[usize::from(node)].clear();
        self.disks[usize::from(node)].data.process_ended();
    }

    /// Cuts the power of a host. Peers get neither FIN nor RST, and files lose what was not synced.
    pub(super) fn power_off(&mut self, node: NodeNumber) {
        self.advance_all_connections();
        for (handle, side) in self.connections.ends_on_host(node) {
            self.drop_without_close(handle, side);
        }
        let in_place = self
            .node(node)
            .is_some_and(|node| node.config().has_bug(Bug::TornStateFile));
        self.hosts[usize::from(node)].clear();
        self.network.set_powered_off(node, true);
        self.disks[usize::from(node)].lose_power(in_place);
    }

    /// Adds a file event and wakes the process if it waits in its poll.
    pub(super) fn notify_process(&mut self, node: NodeNumber, event: FileEvent) {
        if !self.has_process(node) {
            return;
        }
        self.add_file_event(node, event);
        let host = &mut self.hosts[usize::from(node)];
        if host.loop_state == LoopState::Polling && !host.frozen {
            self.schedule_turn(node);
        }
    }

    /// Adds a file event for the next poll, unless the same one is already there.
    pub(super) fn add_file_event(&mut self, node: NodeNumber, event: FileEvent) {
        let ready = &mut self.hosts[usize::from(node)].ready;
        let is_new = match event {
            FileEvent::Readable(handle, side) => self.connections.mark_readable(handle, side),
            // These happen only once for each connection.
            FileEvent::Accept(_)
            | FileEvent::Connected(_)
            | FileEvent::OutputLimit(_)
            | FileEvent::Rewritten(_) => true,
            FileEvent::ConnectFailed(_) | FileEvent::Disk | FileEvent::NoRoute(_) => {
                !ready.contains(&event)
            }
        };
        if is_new {
            ready.push_back(event);
        }
    }
}
