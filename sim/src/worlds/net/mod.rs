//! The network of the worlds whose servers read and write bytes: sockets, addresses, and the connections of our
//! [`Clients`].

mod addresses;

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::task::Poll;

pub(super) use addresses::AddressBook;
use bytes::BytesMut;
use redrill_node::formats::resp::{ReplyDecoder, encode_command};
use redrill_node::{CommandLine, Reply};
use rustc_hash::FxHashMap;

use super::clients::{Caller, Clients, Timer, Transport};
use crate::log::trace::ProcessChange;
use crate::machine::network::{HostNumber, Network};
use crate::machine::sockets::{SocketId, Sockets};
use crate::machine::tcp::NEVER;
use crate::scenario::CrashKind;

type Encode = Box<dyn Fn(&CommandLine, &mut BytesMut)>;

/// `Owner` says who has a socket. The world passes the news about those of a [`Caller`] to [`Self::notice`].
pub(super) struct Net<Owner> {
    /// The time of the last [`Self::advance_to`].
    pub(super) now_us: u64,
    pub(super) sockets: Sockets<Owner>,
    pub(super) addresses: AddressBook,
    /// Gives the bytes of our commands. Real servers may know a command by another name.
    pub(super) encode: Encode,
    connections: FxHashMap<Caller, Connection>,
    timers: BTreeSet<(u64, Timer)>,
}

struct Connection {
    socket: SocketId,
    is_open: bool,
    input: BytesMut,
    replies: ReplyDecoder,
}

impl<Owner: Copy + From<Caller>> Net<Owner> {
    pub(super) fn new(network: Network, addresses: AddressBook) -> Self {
        Self {
            now_us: 0,
            sockets: Sockets::new(network),
            addresses,
            encode: Box::new(|command, bytes| encode_command(command, bytes)),
            connections: FxHashMap::default(),
            timers: BTreeSet::new(),
        }
    }

    /// When the sockets or a timer are due. It can be in the past.
    pub(super) fn next_us(&self) -> u64 {
        let timer_us = self.timers.first().map_or(NEVER, |it| it.0);
        timer_us.min(self.sockets.next_us())
    }

    /// The world then takes the news of the sockets, and calls [`Self::run_timers`].
    pub(super) fn advance_to(&mut self, now_us: u64) {
        self.now_us = now_us;
        self.sockets.run_due(now_us);
    }

    /// The host of a program loses its power with the program, and has it again when that starts.
    pub(super) fn change_power(&mut self, host: HostNumber, change: ProcessChange) {
        if change == ProcessChange::Crashed(CrashKind::PowerOff) {
            self.sockets.lose_power(host, self.now_us);
        } else if change == ProcessChange::Started {
            self.sockets.network.set_powered_off(host, false);
        }
    }

    pub(super) fn run_timers(&mut self, clients: &mut Clients<Caller>) {
        while let Some(&(_, timer)) = self.timers.first().filter(|it| it.0 <= self.now_us) {
            self.timers.pop_first();
            clients.on_timer(timer, self);
        }
    }

    /// A socket has changed.
    pub(super) fn notice(&mut self, caller: Caller, clients: &mut Clients<Caller>) {
        let Some(connection) = self.connections.get_mut(&caller) else {
            return;
        };
        if !self.sockets.get(connection.socket).is_connected {
            return clients.on_connect_failed(caller, self);
        }
        if !std::mem::replace(&mut connection.is_open, true) {
            clients.on_connected(caller, self);
        }
        clients.on_readable(caller, self);
    }
}

impl<Owner: Copy + From<Caller>> Transport for Net<Owner> {
    type Connection = Caller;

    const RUNS_PROGRAMS: bool = true;

    fn now_us(&self) -> u64 {
        self.now_us
    }

    fn open(&mut self, caller: Caller, from: HostNumber, to: HostNumber) -> Caller {
        let (route, to) = self.addresses.without_tls(from, to);
        let ends = (Ipv4Addr::LOCALHOST.into(), to);
        let socket = (self.sockets).connect(caller.into(), route, ends, self.now_us);
        self.sockets.set_nodelay(socket, true, self.now_us);
        let connection = Connection {
            socket,
            is_open: false,
            input: BytesMut::new(),
            replies: ReplyDecoder::default(),
        };
        self.connections.insert(caller, connection);
        caller
    }

    fn send(&mut self, caller: Caller, command: CommandLine) {
        if let Some(connection) = self.connections.get(&caller) {
            let mut bytes = BytesMut::new();
            (self.encode)(&command, &mut bytes);
            (self.sockets).write_all(connection.socket, &bytes, self.now_us);
        }
    }

    fn receive(&mut self, caller: Caller) {
        if let Some(connection) = self.connections.get_mut(&caller)
            && let received = &self.sockets.get(connection.socket).received
            && !received.is_empty()
        {
            connection.input.extend_from_slice(received);
            (self.sockets).consume(connection.socket, received.len(), self.now_us);
        }
    }

    fn next_reply(&mut self, caller: Caller) -> Poll<Option<Reply>> {
        let Some(connection) = self.connections.get_mut(&caller) else {
            return Poll::Pending;
        };
        let socket = self.sockets.get(connection.socket);
        let has_ended = socket.is_at_end && socket.received.is_empty() || socket.error.is_some();
        match connection.replies.next(&mut connection.input) {
            Ok(None) if !has_ended => Poll::Pending,
            decoded @ (Ok(_) | Err(_)) => Poll::Ready(decoded.ok().flatten()),
        }
    }

    fn disconnect(&mut self, caller: Caller) {
        if let Some(connection) = self.connections.remove(&caller) {
            self.sockets.close(connection.socket, self.now_us);
        }
    }

    fn set_timer(&mut self, timer: Timer, at_us: u64) {
        self.timers.insert((at_us, timer));
    }
}
