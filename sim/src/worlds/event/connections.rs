//! The life of a connection: handshake, data, close.
//!
//! [`crate::tcp`] knows how TCP behaves. The code here schedules its events and notifies the
//! process at each end.

use super::connection_table::{
    ConnectionEntry, ConnectionFlags, ConnectionHandle, ConnectionState, Owner,
};
use super::host::{FileEvent, LoopState};
use super::message::Message;
use super::message_connection::{Context, MessageConnection, ReadResult};
use super::simulation::{ScheduledEvent, Simulation};
use crate::log::trace::NodeNumber;
use crate::machine::network::{HostNumber, Network, Port, Route, Transit};
use crate::machine::tcp::{Handshake, NEVER, Side, SynAnswer};

/// What can be scheduled for a connection.
#[derive(Clone, Copy, Debug)]
pub(super) enum ConnectionEvent {
    /// A segment or an acknowledgement arrives, or a TCP timer expires.
    Advance,
    SynArrives,
    /// If no answer to the SYN has come, it is sent again.
    SynTimeout,
    /// The handshake is over for one side.
    Established(Side),
    /// The answer to the SYN arrives, and it is a RST.
    Refused,
}

/// The handshake.
impl Simulation {
    /// Opens a connection to a node. `opener` is notified when it is established or has failed.
    pub(super) fn connect(
        &mut self,
        from: HostNumber,
        to: NodeNumber,
        port: Port,
        opener: Owner,
        nodelay: bool,
    ) -> ConnectionHandle {
        let route = Route {
            opener: from,
            acceptor: to,
            port,
        };
        let entry = ConnectionEntry::connecting(Handshake::new(route), port, opener, nodelay);
        let handle = self.connections.insert(entry);
        self.send_syn(handle);
        handle
    }

    fn send_syn(&mut self, handle: ConnectionHandle) {
        let now_us = self.now_us;
        let Some(entry) = self.connections.get_mut(handle) else {
            return;
        };
        let ConnectionState::Connecting(handshake) = &mut entry.state else {
            return;
        };
        let event = |event| ScheduledEvent::Connection(handle, event);
        if let Transit::Arrives(at_us) = handshake.send_syn(now_us, &mut self.network) {
            self.queue.push(at_us, event(ConnectionEvent::SynArrives));
        }
        let timeout = event(ConnectionEvent::SynTimeout);
        self.queue.push(handshake.retry_at_us(), timeout);
    }

    pub(super) fn on_connection_event(&mut self, handle: ConnectionHandle, event: ConnectionEvent) {
        match event {
            ConnectionEvent::Advance => {
                // An event whose connection was scheduled for an earlier time since is obsolete.
                if let Some(connection) = self.connections.established_mut(handle)
                    && connection.scheduled_us == self.now_us
                {
                    connection.scheduled_us = NEVER;
                    self.advance_and_notify(handle);
                }
            }
            ConnectionEvent::SynArrives => self.on_syn(handle),
            ConnectionEvent::SynTimeout => self.on_syn_timeout(handle),
            ConnectionEvent::Established(side) => self.on_established(handle, side),
            ConnectionEvent::Refused => self.on_connect_failed(handle),
        }
    }

    fn on_syn(&mut self, handle: ConnectionHandle) {
        let now_us = self.now_us;
        let Some(entry) = self.connections.get_mut(handle) else {
            return;
        };
        if entry.flags.contains(ConnectionFlags::OLD_ADDRESS) {
            return;
        }
        let is_nodelay = entry.flags.contains(ConnectionFlags::NODELAY);
        let ConnectionState::Connecting(handshake) = &mut entry.state else {
            return;
        };
        let [opener, acceptor] = Side::BOTH.map(|side| handshake.host(side));
        // The kernel completes the handshake even if the process is stopped or sleeps.
        let is_listening = self.hosts[usize::from(acceptor)].node.is_some();
        let event = |event| ScheduledEvent::Connection(handle, event);
        match handshake.answer_syn(now_us, is_listening, &mut self.network) {
            SynAnswer::Accepted {
                opener_us,
                acceptor_us,
            } => {
                let segment_bytes = self.network.segment_bytes(opener, acceptor);
                let mut connection = MessageConnection::new(handshake.route(), segment_bytes);
                if is_nodelay {
                    connection.set_nodelay(Side::Opener, now_us, &mut self.network);
                }
                connection.set_nodelay(Side::Acceptor, now_us, &mut self.network);
                entry.state = ConnectionState::Established(connection);
                for (side, at_us) in [(Side::Opener, opener_us), (Side::Acceptor, acceptor_us)] {
                    let established = event(ConnectionEvent::Established(side));
                    self.queue.push(at_us, established);
                }
            }
            SynAnswer::Refused(at_us) => self.queue.push(at_us, event(ConnectionEvent::Refused)),
            SynAnswer::Lost => {}
        }
    }

    fn on_syn_timeout(&mut self, handle: ConnectionHandle) {
        let Some(entry) = self.connections.get(handle) else {
            return;
        };
        let ConnectionState::Connecting(handshake) = &entry.state else {
            return;
        };
        if handshake.retry_at_us() != self.now_us {
            return;
        }
        if handshake.is_last() {
            self.on_connect_failed(handle)
        } else {
            self.send_syn(handle)
        }
    }

    fn on_connect_failed(&mut self, handle: ConnectionHandle) {
        match self.connections.owner(handle, Side::Opener) {
            Owner::None => self.connections.remove(handle),
            Owner::Caller(caller) => self.with_clients(|it, net| it.on_connect_failed(caller, net)),
            Owner::Exchange(node) => self.on_exchange_connect_failed(node, handle),
            Owner::BusLink(node, _)
            | Owner::AcceptedClient(node, _)
            | Owner::MasterLink(node)
            | Owner::TargetLink(node, _) => {
                self.notify_process(node, FileEvent::ConnectFailed(handle));
            }
        }
    }

    fn on_established(&mut self, handle: ConnectionHandle, side: Side) {
        if side == Side::Opener
            && let Some(entry) = self.connections.get_mut(handle)
        {
            entry.flags.insert(ConnectionFlags::OPENER_CONNECTED);
            let written_early = entry.written_early.take();
            for message in written_early.into_iter().flat_map(|messages| *messages) {
                self.write(handle, side, message);
            }
        }
        match (side, self.connections.owner(handle, side)) {
            (Side::Acceptor, _) => {
                if let Some(host) = self.connections.host(handle, Side::Acceptor) {
                    self.notify_process(host, FileEvent::Accept(handle));
                }
            }
            (Side::Opener, Owner::Caller(caller)) => {
                self.with_clients(|it, net| it.on_connected(caller, net))
            }
            (
                Side::Opener,
                Owner::BusLink(node, _)
                | Owner::AcceptedClient(node, _)
                | Owner::MasterLink(node)
                | Owner::TargetLink(node, _),
            ) => {
                self.notify_process(node, FileEvent::Connected(handle));
            }
            (Side::Opener, Owner::Exchange(node)) => self.on_exchange_connected(node, handle),
            (Side::Opener, Owner::None) => {}
        }
    }
}

/// Data and close.
impl Simulation {
    /// Appends a message to the output buffer of one end.
    pub(super) fn write(&mut self, handle: ConnectionHandle, side: Side, message: Message) {
        self.connections.write(handle, side, message);
    }

    /// Writes the output buffer of one end to its socket.
    pub(super) fn flush(&mut self, handle: ConnectionHandle, side: Side) {
        if let Some((connection, mut context)) = self.established(handle) {
            connection.flush(side, &mut context);
            self.schedule(handle);
        }
    }

    /// Reads up to `limit_bytes` from the socket of one end into its input buffer.
    pub(super) fn read_socket(&mut self, handle: ConnectionHandle, side: Side, limit_bytes: u64) {
        if let Some((connection, mut context)) = self.established(handle) {
            connection.read(side, limit_bytes, &mut context);
            self.schedule(handle);
        }
    }

    /// Takes the next message from the input buffer of one end.
    #[inline]
    pub(super) fn next_message(&mut self, handle: ConnectionHandle, side: Side) -> ReadResult {
        match self.connections.established_with_messages(handle) {
            Some((connection, messages)) => connection.next_message(side, messages),
            None => ReadResult::Empty,
        }
    }

    /// An application closes its end.
    pub(super) fn close(&mut self, handle: ConnectionHandle, side: Side) {
        self.end(handle, side, MessageConnection::close);
    }

    /// The host of one end loses power: this end sends nothing more, not even a FIN.
    pub(super) fn drop_without_close(&mut self, handle: ConnectionHandle, side: Side) {
        self.end(handle, side, MessageConnection::lose_power);
    }

    fn end(
        &mut self,
        handle: ConnectionHandle,
        side: Side,
        how: impl FnOnce(&mut MessageConnection, Side, u64, &mut Network),
    ) {
        self.connections.set_owner(handle, side, Owner::None);
        let now_us = self.now_us;
        let Some(entry) = self.connections.get_mut(handle) else {
            return;
        };
        match (&mut entry.state, side) {
            // A SYN that is on its way to a process that ends now will be refused.
            (ConnectionState::Free, _) | (ConnectionState::Connecting(_), Side::Acceptor) => {}
            (ConnectionState::Connecting(_), Side::Opener) => self.connections.remove(handle),
            (ConnectionState::Established(connection), _) => {
                how(connection, side, now_us, &mut self.network);
                self.schedule(handle);
            }
        }
    }

    /// Processes everything that is due on all connections. Call this before the network changes,
    /// so that earlier segments still use the old network.
    pub(super) fn advance_all_connections(&mut self) {
        for handle in self.connections.all_established() {
            let readable = self.advance(handle);
            self.notify_readable(handle, readable);
            self.schedule(handle);
        }
    }

    /// Processes what is due on a connection. Usually one message has arrived for one idle process;
    /// then its event loop runs at once, which saves an event in the queue.
    fn advance_and_notify(&mut self, handle: ConnectionHandle) {
        let readable = self.advance(handle);
        let reader = self.only_idle_reader(handle, readable);
        if reader.is_none() {
            self.notify_readable(handle, readable);
        }
        self.schedule(handle);
        if let Some((node, side)) = reader {
            self.run_turn_for(node, FileEvent::Readable(handle, side));
        }
    }

    /// Returns for each side whether it has something new to read.
    fn advance(&mut self, handle: ConnectionHandle) -> [bool; 2] {
        let Some((connection, mut context)) = self.established(handle) else {
            return [false; 2];
        };
        let news = connection.advance(&mut context);
        let hosts = Side::BOTH.map(|side| connection.host(side));
        for side in Side::BOTH {
            if news.writable[side as usize] {
                self.on_writable(handle, side, hosts[side as usize]);
            }
        }
        news.readable
    }

    /// The rest of an output buffer fits into the send buffer. A process that is blocked writes it later, if it still
    /// can.
    fn on_writable(&mut self, handle: ConnectionHandle, side: Side, host: HostNumber) {
        if let Owner::Exchange(node) = self.connections.owner(handle, side) {
            return self.on_exchange_writable(node, handle);
        }
        match self.hosts.get_mut(usize::from(host)) {
            Some(host) if host.frozen || host.loop_state != LoopState::Polling => {
                host.unwritten.push((handle, side));
            }
            Some(_) | None => self.flush(handle, side),
        }
    }

    /// The node that can read at once: no other process has to read, nothing else is due now, and
    /// the node's event loop waits for an event.
    fn only_idle_reader(
        &self,
        handle: ConnectionHandle,
        readable: [bool; 2],
    ) -> Option<(NodeNumber, Side)> {
        let side = match readable {
            [true, false] => Side::Opener,
            [false, true] => Side::Acceptor,
            [true, true] | [false, false] => return None,
        };
        match self.connections.owner(handle, side) {
            Owner::BusLink(node, _)
            | Owner::AcceptedClient(node, _)
            | Owner::MasterLink(node)
            | Owner::TargetLink(node, _) => {
                (self.queue.is_idle() && self.is_idle(node)).then_some((node, side))
            }
            Owner::None | Owner::Exchange(_) | Owner::Caller(_) => None,
        }
    }

    fn notify_readable(&mut self, handle: ConnectionHandle, readable: [bool; 2]) {
        for side in Side::BOTH {
            if readable[side as usize] {
                self.on_readable(handle, side);
            }
        }
    }

    fn established(
        &mut self,
        handle: ConnectionHandle,
    ) -> Option<(&mut MessageConnection, Context<'_>)> {
        let (connection, messages) = self.connections.established_with_messages(handle)?;
        let context = Context {
            now_us: self.now_us,
            network: &mut self.network,
            messages,
        };
        Some((connection, context))
    }

    fn on_readable(&mut self, handle: ConnectionHandle, side: Side) {
        match self.connections.owner(handle, side) {
            // If the connection is not accepted yet, `accept` adds the event.
            Owner::None => {}
            Owner::Caller(caller) => self.with_clients(|it, net| it.on_readable(caller, net)),
            Owner::Exchange(node) => self.on_exchange_readable(node, handle),
            Owner::BusLink(node, _)
            | Owner::AcceptedClient(node, _)
            | Owner::MasterLink(node)
            | Owner::TargetLink(node, _) => {
                self.notify_process(node, FileEvent::Readable(handle, side));
            }
        }
    }

    /// Schedules the next event of a connection, or removes the connection if it is finished.
    fn schedule(&mut self, handle: ConnectionHandle) {
        let now_us = self.now_us;
        let Some(connection) = self.connections.established_mut(handle) else {
            return;
        };
        if connection.is_finished() {
            self.connections.remove(handle);
            return;
        }
        let at_us = connection.next_event_us();
        if at_us == NEVER {
            return;
        }
        let at_us = at_us.max(now_us);
        if at_us < connection.scheduled_us {
            connection.scheduled_us = at_us;
            let event = ScheduledEvent::Connection(handle, ConnectionEvent::Advance);
            self.queue.push(at_us, event);
        }
    }
}
