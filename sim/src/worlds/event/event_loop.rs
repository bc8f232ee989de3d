//! The event loop of a node's process.
//!
//! A turn has the order of Redis's `aeProcessEvents`: handle every file event that the poll
//! returned, run the timers, then do what `beforeSleep` does, and poll again. `redrill_server` runs
//! the same turns on real sockets.

use std::net::SocketAddr;

use redrill_node::{
    Action, ClientCut, ClientId, CommandLine, FromMaster, FromTarget, FullResync, Input,
    LinkFailure, LinkId, ToDisk,
};

use super::connection_table::{ConnectionHandle, Owner};
use super::cpu;
use super::host::{FileEvent, LoopState};
use super::message::Message;
use super::message_connection::ReadResult;
use super::simulation::{ScheduledEvent, Simulation};
use crate::log::trace::NodeNumber;
use crate::machine::network::Port;
use crate::machine::tcp::{ConnectionError, Side};

/// The most that Redis reads from a client before it handles other file events (`PROTO_IOBUF_LEN`).
const CLIENT_READ_BYTES: u64 = 16 << 10;

/// The port from which clients seem to connect.
const EPHEMERAL_PORT: u16 = 40_000;

/// The timeout of a poll is in whole milliseconds.
const POLL_RESOLUTION_US: u64 = 1000;

const fn is_fact(action: &Action) -> bool {
    matches!(action, Action::Note(_))
}

/// Whether an action is carried out at the end of the turn. The others block the event loop at
/// once.
fn is_deferred(action: &Action) -> bool {
    if let Action::ToDisk(ToDisk::Save(save)) = action {
        return save.beside;
    }
    !matches!(
        action,
        Action::Sleep { .. } | Action::Exchange(_) | Action::ToDisk(ToDisk::Reload { .. })
    )
}

/// Whether the event loop can continue its turn.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TurnStatus {
    Running,
    /// An action blocks the process. [`LoopState`] says which, and the turn continues after it.
    Blocked,
}

/// When a process runs.
impl Simulation {
    /// The poll returns file events.
    pub(super) fn on_turn(&mut self, node: NodeNumber) {
        let host = &mut self.hosts[usize::from(node)];
        if host.turn_at_us != self.now_us {
            return;
        }
        host.turn_at_us = u64::MAX;
        if self.can_run(node) {
            self.run_turn(node);
        }
    }

    pub(super) fn on_poll_timeout(&mut self, node: NodeNumber) {
        let is_over = self.hosts[usize::from(node)].poll_until_us <= self.now_us;
        if is_over && self.can_run(node) {
            match self.hosts[usize::from(node)].free_at_us(self.now_us) > self.now_us {
                true => self.schedule_turn(node),
                false => self.run_turn(node),
            }
        }
    }

    /// Schedules a turn for the time at which the process has finished its last one.
    pub(super) fn schedule_turn(&mut self, node: NodeNumber) {
        let host = &mut self.hosts[usize::from(node)];
        let at_us = host.free_at_us(self.now_us);
        if host.turn_at_us != at_us {
            host.turn_at_us = at_us;
            // The turn comes after everything else that arrives at this time, so one poll finds it
            // all.
            self.queue.push(at_us, ScheduledEvent::Turn(node));
        }
    }

    pub(super) fn on_resume(&mut self, node: NodeNumber) {
        if !self.hosts[usize::from(node)].frozen {
            self.resume(node);
        }
    }

    /// Continues a process after `SIGCONT`. The signal interrupts a poll without file events, so
    /// the timers run before anything is read.
    pub(super) fn thaw(&mut self, node: NodeNumber) {
        match self.hosts[usize::from(node)].loop_state {
            LoopState::Sleeping { .. }
            | LoopState::Syncing { .. }
            | LoopState::Saving { .. }
            | LoopState::Appending { .. } => self.resume(node),
            LoopState::Exchanging { .. } => self.on_exchange_timeout(node),
            LoopState::Polling => {
                if self.has_process(node) {
                    self.finish_turn(node);
                }
            }
        }
    }

    /// Continues a blocked event loop if the time of the block is over.
    fn resume(&mut self, node: NodeNumber) {
        let now_us = self.now_us;
        let host = &mut self.hosts[usize::from(node)];
        match host.loop_state {
            LoopState::Sleeping { until_us } if until_us <= now_us => {
                host.loop_state = LoopState::Polling;
                if !self.is_saving(node) {
                    self.recorder.borrow_mut().continues(now_us, node);
                }
                self.continue_turn(node);
            }
            LoopState::Syncing { until_us } if until_us <= now_us => {
                host.loop_state = LoopState::Polling;
                self.recorder.borrow_mut().continues(now_us, node);
                self.on_state_saved(node);
                self.run_held_actions(node);
            }
            LoopState::Appending { until_us } if until_us <= now_us => {
                host.loop_state = LoopState::Polling;
                self.recorder.borrow_mut().continues(now_us, node);
                self.on_appended(node);
                self.run_held_actions(node);
            }
            LoopState::Saving { until_us } if until_us <= now_us => {
                host.loop_state = LoopState::Polling;
                self.recorder.borrow_mut().continues(now_us, node);
                self.on_saved(node);
                self.continue_turn(node);
            }
            LoopState::Exchanging { until_us } if until_us <= now_us => {
                self.on_exchange_timeout(node);
            }
            LoopState::Sleeping { .. }
            | LoopState::Syncing { .. }
            | LoopState::Appending { .. }
            | LoopState::Saving { .. }
            | LoopState::Exchanging { .. }
            | LoopState::Polling => {}
        }
    }

    /// Runs a whole turn for a single file event, without the event queue. The result is the same
    /// as with [`Self::notify_process`] if the process is idle and nothing else is due now.
    pub(super) fn run_turn_for(&mut self, node: NodeNumber, event: FileEvent) {
        self.queue.count_direct_event();
        if self.handle_file_event(node, event) == TurnStatus::Running {
            self.finish_turn(node);
        }
        self.prefetch_next_peer();
    }

    /// Whether a process waits in its poll and has no file events.
    pub(super) fn is_idle(&self, node: NodeNumber) -> bool {
        let host = &self.hosts[usize::from(node)];
        let is_busy = host.free_at_us(self.now_us) > self.now_us || host.turn_at_us == self.now_us;
        self.can_run(node) && host.ready.is_empty() && !is_busy
    }

    /// Whether a process waits in its poll and would handle a file event at once.
    pub(super) fn can_run(&self, node: NodeNumber) -> bool {
        let host = &self.hosts[usize::from(node)];
        host.node.is_some() && !host.frozen && host.loop_state == LoopState::Polling
    }
}

/// A turn.
impl Simulation {
    fn run_turn(&mut self, node: NodeNumber) {
        let host = &mut self.hosts[usize::from(node)];
        std::mem::swap(&mut host.ready, &mut host.polled);
        for event in &host.polled {
            if let &FileEvent::Readable(handle, side) = event {
                self.connections.clear_readable(handle, side);
            }
        }
        self.continue_turn(node);
    }

    /// Handles the file events of this poll that are left, then finishes the turn.
    pub(super) fn continue_turn(&mut self, node: NodeNumber) {
        if self.is_saving(node) {
            self.wait_for_save(node);
            return;
        }
        while let Some(event) = self.hosts[usize::from(node)].polled.pop_front() {
            if self.handle_file_event(node, event) == TurnStatus::Blocked {
                return;
            }
        }
        self.finish_turn(node);
    }

    /// Sends `SIGTERM`. The process handles it at the end of its next turn.
    pub(super) fn terminate(&mut self, node: NodeNumber) {
        let now_us = self.now_us;
        let host = &mut self.hosts[usize::from(node)];
        host.stop_requested = true;
        host.poll_until_us = host.poll_until_us.min(now_us);
        self.queue.set_timer(node, now_us);
    }

    fn finish_turn(&mut self, node: NodeNumber) {
        if std::mem::take(&mut self.hosts[usize::from(node)].stop_requested) {
            self.handle_input(node, Input::Terminate);
        }
        if !self.is_saving(node) {
            self.run_timers(node);
        }
        if !self.is_saving(node) {
            self.end_turn(node);
        }
    }

    fn run_timers(&mut self, node: NodeNumber) {
        let due = self.hosts[usize::from(node)]
            .node
            .as_ref()
            .map(|node| node.next_wake().at.0);
        if due.is_some_and(|at_us| at_us <= self.now_us) {
            self.handle_input(node, Input::Wake);
            self.disconnect_slow_readers(node);
            if !self.hosts[usize::from(node)].cached_connections.is_empty() {
                self.close_idle_connections(node);
            }
        }
    }

    /// Carries out the actions of the turn, then polls again.
    pub(super) fn end_turn(&mut self, node: NodeNumber) {
        let mut actions = self.node_actions(node, Input::TurnEnd);
        self.send_early_votes(node, &mut actions);
        let host = &self.hosts[usize::from(node)];
        if !(host.held_actions.is_empty() && actions.iter().all(is_deferred)) {
            self.hold_actions(node, actions);
            if !self.is_saving(node) {
                self.run_held_actions(node);
            }
            return;
        }
        // Usually no earlier action waits. Then we need not queue these ones.
        if !actions.is_empty() {
            self.prefetch_writes(node, &actions);
            let mut is_blocked = false;
            for action in actions.drain(..) {
                if is_blocked {
                    self.hosts[usize::from(node)].held_actions.push_back(action);
                } else {
                    is_blocked = self.run_action(node, action) == TurnStatus::Blocked;
                }
            }
        }
        self.actions = actions;
        self.flush_and_poll(node);
    }

    /// Gives a node an input. Its actions wait for the end of the turn, except those that block.
    pub(super) fn handle_input(&mut self, node: NodeNumber, input: Input) -> TurnStatus {
        let actions = self.node_actions(node, input);
        self.hold_actions(node, actions)
    }

    /// Gives a node an input, records its facts and returns the other actions. They are in the
    /// buffer `self.actions`, which the caller has to give back.
    fn node_actions(&mut self, node: NodeNumber, input: Input) -> Vec<Action> {
        let now = self.clock(node);
        let mut actions = std::mem::take(&mut self.actions);
        if let Some(process) = &mut self.hosts[usize::from(node)].node {
            process.handle(now, input, &mut actions);
        }
        if actions.iter().any(is_fact) {
            for fact in actions.extract_if(.., |action| is_fact(action)) {
                self.run_action(node, fact);
            }
        }
        actions
    }

    fn hold_actions(&mut self, node: NodeNumber, mut actions: Vec<Action>) -> TurnStatus {
        let mut status = TurnStatus::Running;
        if !actions.is_empty() {
            for action in actions.drain(..) {
                if is_deferred(&action) {
                    self.hosts[usize::from(node)].held_actions.push_back(action);
                } else {
                    status = self.run_action(node, action);
                }
            }
        }
        self.actions = actions;
        status
    }

    /// Waits for the next file event or timer.
    pub(super) fn poll(&mut self, node: NodeNumber) {
        let now_us = self.now_us;
        let host = &mut self.hosts[usize::from(node)];
        if host.exits {
            self.queue.push(now_us, ScheduledEvent::Exit(node));
            return;
        }
        let work_us = std::mem::take(&mut host.work_ns) / 1000;
        host.busy_until_us = host.processor.after_work_us(now_us, work_us);
        if host.stop_requested {
            host.poll_until_us = host.busy_until_us;
            self.queue.set_timer(node, host.poll_until_us);
            return;
        }
        if !host.ready.is_empty() {
            self.schedule_turn(node);
            return;
        }
        let Some(process) = &host.node else { return };
        let wait_us = process.next_wake().at.0.saturating_sub(now_us);
        host.poll_until_us = now_us + wait_us.div_ceil(POLL_RESOLUTION_US) * POLL_RESOLUTION_US;
        self.queue.set_timer(node, host.poll_until_us);
    }
}

/// File events.
impl Simulation {
    fn handle_file_event(&mut self, node: NodeNumber, event: FileEvent) -> TurnStatus {
        match event {
            FileEvent::Accept(handle) => self.accept_all(node, handle),
            FileEvent::Connected(handle) => match self.connections.owner(handle, Side::Opener) {
                Owner::BusLink(_, link) => self.handle_input(node, Input::LinkUp { link }),
                Owner::MasterLink(_) => self.handle_input(node, Input::Master(FromMaster::Up)),
                Owner::TargetLink(_, target) => {
                    let event = FromTarget::Up;
                    self.handle_input(node, Input::Target { target, event })
                }
                Owner::None | Owner::AcceptedClient(..) | Owner::Exchange(_) | Owner::Caller(_) => {
                    TurnStatus::Running
                }
            },
            FileEvent::ConnectFailed(handle) => {
                self.on_disconnected(node, handle, Side::Opener, LinkFailure::Refused)
            }
            FileEvent::NoRoute(owner) => self.on_closed(node, owner, LinkFailure::Unreachable),
            FileEvent::OutputLimit(client) => {
                let why = ClientCut::Output;
                self.handle_input(node, Input::ClientCut { client, why })
            }
            FileEvent::Rewritten(client) => {
                let result = redrill_node::ConfigRewrite::Done;
                self.handle_input(node, Input::ConfigRewritten { client, result })
            }
            FileEvent::Disk => self.read_disk_results(node),
            FileEvent::Readable(handle, side) => self.read_messages(node, handle, side),
        }
    }

    fn read_disk_results(&mut self, node: NodeNumber) -> TurnStatus {
        while let Some(result) = self.hosts[usize::from(node)].disk_results.pop_front() {
            self.handle_input(node, Input::Disk(result));
        }
        TurnStatus::Running
    }

    /// Accepts connections that wait at the same port as `first`. A listening socket is one file
    /// descriptor, and Redis accepts until it is empty or the limit of a turn is reached. After a
    /// stall, Redis 7.0 therefore accepts all clients before any peer that connected later than the
    /// first client.
    fn accept_all(&mut self, node: NodeNumber, first: ConnectionHandle) -> TurnStatus {
        let port = self.connections.port(first);
        let host = &mut self.hosts[usize::from(node)];
        let engine = host.node.as_ref().map(|node| node.config().engine);
        let limit = engine.map_or(1, |engine| match port {
            Port::Client => engine.max_accepts_per_turn(),
            Port::Bus => engine.max_link_accepts_per_turn(),
        });
        let mut accepted = vec![first];
        let mut left = Vec::new();
        for queue in [&mut host.polled, &mut host.ready] {
            queue.retain(|event| {
                let &FileEvent::Accept(handle) = event else {
                    return true;
                };
                if self.connections.port(handle) != port {
                    return true;
                }
                match accepted.len() < limit {
                    true => accepted.push(handle),
                    false => left.push(*event),
                }
                false
            });
        }
        // The socket is still readable, so the next poll returns it before newer events.
        for event in left.into_iter().rev() {
            host.ready.push_front(event);
        }
        for handle in accepted {
            self.accept(node, handle);
        }
        TurnStatus::Running
    }

    fn accept(&mut self, node: NodeNumber, handle: ConnectionHandle) -> TurnStatus {
        self.hosts[usize::from(node)].work_ns += cpu::ACCEPT_NS;
        let Some(opener) = self.connections.host(handle, Side::Opener) else {
            return TurnStatus::Running;
        };
        let (peer, local) = (self.host_ip(opener), self.host_ip(node));
        let host = &mut self.hosts[usize::from(node)];
        let (owner, input) = match self.connections.port(handle) {
            Port::Bus => {
                let link = LinkId(host.next_link);
                host.next_link += 2;
                host.links.insert(link.0, (handle, Side::Acceptor));
                (
                    Owner::BusLink(node, link),
                    Input::LinkAccepted { link, peer, local },
                )
            }
            Port::Client => {
                let client = ClientId(host.next_client);
                host.next_client += 1;
                host.clients.insert(client.0, (handle, Side::Acceptor));
                let peer = SocketAddr::new(peer, EPHEMERAL_PORT);
                (
                    Owner::AcceptedClient(node, client),
                    Input::ClientAccepted {
                        client,
                        peer,
                        local,
                    },
                )
            }
        };
        self.connections.set_owner(handle, Side::Acceptor, owner);
        // Bytes may have arrived before. The next turn reads them.
        self.add_file_event(node, FileEvent::Readable(handle, Side::Acceptor));
        self.handle_input(node, input)
    }

    fn read_messages(
        &mut self,
        node: NodeNumber,
        handle: ConnectionHandle,
        side: Side,
    ) -> TurnStatus {
        self.hosts[usize::from(node)].work_ns += cpu::READ_NS;
        let owner = self.connections.owner(handle, side);
        if matches!(owner, Owner::BusLink(..)) {
            let last_turn = &mut self.hosts[usize::from(node)].last_turn;
            last_turn.read.push(handle);
        }
        let limit_bytes = if matches!(owner, Owner::AcceptedClient(..)) {
            CLIENT_READ_BYTES
        } else {
            u64::MAX
        };
        self.read_socket(handle, side, limit_bytes);
        // Any message may make the node close the connection, which changes the owner.
        while self.connections.owner(handle, side) == owner {
            let why = match self.next_message(handle, side) {
                ReadResult::Message {
                    message,
                    wire_len,
                    is_last,
                } => {
                    let status = self.handle_message(node, owner, message, wire_len as usize);
                    if status == TurnStatus::Blocked {
                        self.add_file_event(node, FileEvent::Readable(handle, side));
                        return TurnStatus::Blocked;
                    }
                    if is_last {
                        break;
                    }
                    continue;
                }
                ReadResult::Empty => break,
                ReadResult::MoreToRead => {
                    self.add_file_event(node, FileEvent::Readable(handle, side));
                    break;
                }
                ReadResult::Closed => LinkFailure::Closed,
                ReadResult::Broken(ConnectionError::Reset) => LinkFailure::Reset,
                ReadResult::Broken(ConnectionError::TimedOut) => LinkFailure::Unreachable,
            };
            return self.on_disconnected(node, handle, side, why);
        }
        TurnStatus::Running
    }

    fn handle_message(
        &mut self,
        node: NodeNumber,
        owner: Owner,
        message: Message,
        wire_len: usize,
    ) -> TurnStatus {
        self.hosts[usize::from(node)].work_ns += cpu::MESSAGE_NS;
        let input = match (owner, message) {
            (Owner::BusLink(_, link), Message::Bus(message)) => Input::Bus { link, message },
            (Owner::AcceptedClient(_, client), Message::Command(command)) => Input::Command {
                client,
                command,
                wire_len,
            },
            (Owner::MasterLink(_), Message::Reply(reply)) => {
                Input::Master(FromMaster::Reply(reply))
            }
            (Owner::TargetLink(_, target), Message::Reply(reply)) => {
                let event = FromTarget::Reply(Box::new(reply));
                Input::Target { target, event }
            }
            // The decoder of a real server turns an empty line into a command without words.
            (Owner::AcceptedClient(_, client), Message::Newline) => Input::Command {
                client,
                command: CommandLine::default(),
                wire_len,
            },
            (Owner::MasterLink(_), Message::Newline) => Input::Master(FromMaster::Progress),
            (Owner::MasterLink(_), Message::Announce(id, offset)) => {
                Input::Master(FromMaster::FullResync { id, offset })
            }
            (Owner::MasterLink(_), Message::Continue(id)) => {
                Input::Master(FromMaster::Continue { id: Some(id) })
            }
            (Owner::MasterLink(_), Message::Stream(command)) => {
                Input::Master(FromMaster::Stream { command, wire_len })
            }
            (Owner::MasterLink(_), Message::FullResync(resync)) => {
                let FullResync {
                    announced,
                    id,
                    offset,
                    snapshot,
                    ..
                } = *resync;
                if announced {
                    self.handle_input(node, Input::Master(FromMaster::FullResync { id, offset }));
                }
                Input::Master(FromMaster::Snapshot(Box::new(snapshot)))
            }
            // No process sends these messages to these owners.
            (
                Owner::None
                | Owner::Caller(_)
                | Owner::Exchange(_)
                | Owner::BusLink(..)
                | Owner::AcceptedClient(..)
                | Owner::MasterLink(_)
                | Owner::TargetLink(..),
                Message::Bus(_)
                | Message::Command(_)
                | Message::Reply(_)
                | Message::FullResync(_)
                | Message::Announce(..)
                | Message::Newline
                | Message::Continue(_)
                | Message::Stream(_),
            ) => return TurnStatus::Running,
        };
        self.handle_input(node, input)
    }

    /// Closes this end of a connection that has ended, and informs the node.
    pub(super) fn on_disconnected(
        &mut self,
        node: NodeNumber,
        handle: ConnectionHandle,
        side: Side,
        why: LinkFailure,
    ) -> TurnStatus {
        let owner = self.connections.owner(handle, side);
        self.close(handle, side);
        self.on_closed(node, owner, why)
    }

    /// Informs a node that its end of a connection is closed.
    fn on_closed(&mut self, node: NodeNumber, owner: Owner, why: LinkFailure) -> TurnStatus {
        let host = &mut self.hosts[usize::from(node)];
        match owner {
            Owner::BusLink(_, link) => {
                host.links.remove(link.0);
                self.handle_input(node, Input::LinkDown { link, why })
            }
            Owner::AcceptedClient(_, client) => {
                host.clients.remove(client.0);
                self.handle_input(node, Input::ClientClosed { client })
            }
            Owner::MasterLink(_) => {
                host.master = None;
                self.handle_input(node, Input::Master(FromMaster::Down(why)))
            }
            Owner::TargetLink(_, target) => {
                host.targets.remove(&target);
                let event = FromTarget::Down(why);
                self.handle_input(node, Input::Target { target, event })
            }
            Owner::None | Owner::Exchange(_) | Owner::Caller(_) => TurnStatus::Running,
        }
    }
}
