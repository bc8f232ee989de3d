//! Carries out the actions of a node.
//!
//! Actions run in order, and an action may block the process: what follows it has to wait. This is
//! why a vote only leaves the host after the epoch it is for is on disk.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use redrill_node::{Action, ClientId, LinkId, Quirk, SleepReason, TargetId, ToMaster, ToReplica};

use super::connection_table::{ConnectionHandle, Owner};
use super::event_loop::TurnStatus;
use super::host::{FileEvent, LoopState};
use super::message::Message;
use super::simulation::{ScheduledEvent, Simulation};
use crate::log::trace::NodeNumber;
use crate::machine::network::Port;
use crate::machine::tcp::Side;

impl Simulation {
    /// Carries out the actions that waited for the end of the turn, up to one that blocks. Polls
    /// again after the last one.
    pub(super) fn run_held_actions(&mut self, node: NodeNumber) {
        while let Some(action) = self.hosts[usize::from(node)].held_actions.pop_front() {
            if self.run_action(node, action) == TurnStatus::Blocked {
                break;
            }
        }
        self.flush_and_poll(node);
    }

    /// Sends what the actions wrote. Polls again unless one of them blocks the process.
    pub(super) fn flush_and_poll(&mut self, node: NodeNumber) {
        let mut written = std::mem::take(&mut self.written);
        written.append(&mut self.hosts[usize::from(node)].unwritten);
        for &(handle, side) in &written {
            self.flush(handle, side);
        }
        let can_run = self.can_run(node);
        if can_run {
            let host = &mut self.hosts[usize::from(node)];
            host.last_turn.end(!host.ready.is_empty(), &written);
        }
        written.clear();
        self.written = written;
        if can_run {
            self.poll(node);
        }
    }

    /// Carries out one action. Messages stay in the output buffers until [`Self::flush_and_poll`].
    pub(super) fn run_action(&mut self, node: NodeNumber, action: Action) -> TurnStatus {
        let host = &mut self.hosts[usize::from(node)];
        match action {
            Action::Persist { state, sync } => return self.persist(node, Arc::from(state), sync),
            Action::ToDisk(action) => return self.run_disk_action(node, action),
            Action::Sleep { duration_us, why } => return self.sleep(node, duration_us, why),
            Action::Exchange(exchange) => {
                self.start_exchange(node, exchange);
                return TurnStatus::Blocked;
            }
            Action::Note(fact) => self.recorder.borrow_mut().fact(self.now_us, node, fact),
            Action::SendBus { link, message } => {
                let to = host.links.get(link.0).copied();
                self.send(to, Message::Bus(message));
            }
            Action::Reply { client, reply, .. } => {
                let to = host.clients.get(client.0).copied();
                self.send(to, Message::Reply(reply));
            }
            Action::ToMaster(ToMaster::Command(command)) => {
                let to = host.master;
                self.send(to, Message::Command(command));
            }
            Action::ToMaster(ToMaster::Newline) => {
                let to = host.master;
                self.send(to, Message::Newline);
            }
            Action::ToTarget { target, command } => {
                let to = host.targets.get(&target).copied();
                self.send(to, Message::Command(command));
            }
            Action::ToReplica { client, what } => self.send_to_replica(node, client, what),
            Action::ConnectLink { link, to } => self.connect_link(node, link, to),
            Action::ConnectMaster { to } => self.connect_master(node, to),
            Action::ConnectTarget { target, to } => self.connect_target(node, target, to),
            Action::CloseLink { link } => {
                let connection = host.links.remove(link.0);
                self.flush_and_close(connection);
            }
            Action::CloseClient { client } => {
                let connection = host.clients.remove(client.0);
                self.flush_and_close(connection);
            }
            Action::CloseMaster => self.close_master(node),
            Action::CloseTarget { target } => {
                let connection = host.targets.remove(&target);
                self.flush_and_close(connection);
            }
            Action::Exit => host.exits = true,
            Action::RewriteConfig { client } => {
                let config = host.node.as_ref().map(|it| (node, it.config().clone()));
                self.configs.extend(config);
                self.add_file_event(node, FileEvent::Rewritten(client));
            }
            // The event log replaces the log file.
            Action::Log { .. } => {}
        }
        TurnStatus::Running
    }

    /// Blocks the event loop.
    fn sleep(&mut self, node: NodeNumber, duration_us: u64, why: SleepReason) -> TurnStatus {
        let until_us = self.now_us + duration_us;
        self.hosts[usize::from(node)].loop_state = LoopState::Sleeping { until_us };
        let mut recorder = self.recorder.borrow_mut();
        recorder.sleeps(self.now_us, node, duration_us, why);
        self.queue.push(until_us, ScheduledEvent::Resume(node));
        TurnStatus::Blocked
    }

    fn send_to_replica(&mut self, node: NodeNumber, client: ClientId, what: ToReplica) {
        let message = match what {
            ToReplica::FullResync(resync) => Message::FullResync(resync),
            ToReplica::Announce { id, offset } => Message::Announce(id, offset),
            ToReplica::Newline => Message::Newline,
            // On a real socket this allows the stream to follow the snapshot's end mark. A message
            // cannot run into the next one.
            ToReplica::Release => return,
            ToReplica::Continue { id } => Message::Continue(id),
            ToReplica::Stream(command) => Message::Stream(command),
        };
        let clients = &self.hosts[usize::from(node)].clients;
        let to = clients.get(client.0).copied();
        self.send(to, message);
    }

    /// Writes a message and remembers to flush the connection.
    fn send(&mut self, to: Option<(ConnectionHandle, Side)>, message: Message) {
        let Some((handle, side)) = to else { return };
        let queued_bytes = self.connections.write(handle, side, message);
        self.on_output_queued(handle, side, queued_bytes);
        if self.written.last() != Some(&(handle, side)) {
            self.written.push((handle, side));
        }
    }

    fn flush_and_close(&mut self, connection: Option<(ConnectionHandle, Side)>) {
        if let Some((handle, side)) = connection {
            self.flush(handle, side);
            self.close(handle, side);
        }
    }

    fn connect_master(&mut self, node: NodeNumber, to: SocketAddr) {
        self.close_master(node);
        if let Some((master, port)) = self.resolve(to) {
            let delays =
                (self.node(node)).is_some_and(|it| it.config().has_quirk(Quirk::DelaysAcks));
            let handle = self.connect(node, master, port, Owner::MasterLink(node), !delays);
            self.hosts[usize::from(node)].master = Some((handle, Side::Opener));
        }
    }

    fn close_master(&mut self, node: NodeNumber) {
        if let Some((handle, side)) = self.hosts[usize::from(node)].master.take() {
            self.close(handle, side);
        }
    }

    /// A connection to an unused address hangs. If it failed at once, Valkey 9 might never suspect a node that has moved.
    fn connect_link(&mut self, node: NodeNumber, link: LinkId, to: SocketAddr) {
        let route = self.addresses.connect(node, to).route;
        let handle = self.connect(
            node,
            route.acceptor,
            route.port,
            Owner::BusLink(node, link),
            false,
        );
        let links = &mut self.hosts[usize::from(node)].links;
        links.insert(link.0, (handle, Side::Opener));
    }

    fn connect_target(&mut self, node: NodeNumber, target: TargetId, to: SocketAddr) {
        let owner = Owner::TargetLink(node, target);
        match self.resolve(to) {
            Some((peer, port)) => {
                let handle = self.connect(node, peer, port, owner, false);
                self.hosts[usize::from(node)]
                    .targets
                    .insert(target, (handle, Side::Opener));
            }
            None => self.add_file_event(node, FileEvent::NoRoute(owner)),
        }
    }

    /// The node and port at an address, if there is one.
    pub(super) fn resolve(&self, address: SocketAddr) -> Option<(NodeNumber, Port)> {
        self.addresses.node_at(address)
    }

    pub(super) fn host_ip(&self, host: u16) -> IpAddr {
        let [high, low] = host.to_be_bytes();
        let of_client = IpAddr::from([10, 255, high, low]);
        self.addresses.ip_of(host).unwrap_or(of_client)
    }
}
