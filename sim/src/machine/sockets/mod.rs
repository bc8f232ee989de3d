//! The sockets of all hosts of a run: they listen, connect and carry bytes over the model of TCP.
//!
//! This is a state machine without tasks. A world calls [`Sockets::run_due`] at the time of [`Sockets::next_us`], and
//! tells the owner of a socket about each of the [`News`].

mod liveness;
mod opening;
mod stream;
#[cfg(test)]
mod tests;

use std::collections::{BTreeSet, VecDeque};
use std::net::SocketAddr;

use bytes::{Buf, BytesMut};
use redrill_tracer::TcpOptions;
use rustc_hash::FxHashMap;
use slab::Slab;

use super::network::{HostNumber, Network, Route};
use super::tcp::{ConnectionError, NEVER, Side};
use liveness::Liveness;
use opening::Opening;
use stream::ByteStream;

#[derive(Debug)]
pub(crate) struct Sockets<Owner> {
    pub(crate) network: Network,
    connections: Slab<Entry<Owner>>,
    due: BTreeSet<(u64, usize)>,
    listeners: FxHashMap<(HostNumber, u16), Listener<Owner>>,
    news: VecDeque<News<Owner>>,
    opened: u64,
}

#[derive(Debug)]
struct Listener<Owner> {
    owner: Owner,
    backlog: usize,
    /// The connections that the application has not accepted yet.
    waiting: BTreeSet<usize>,
}

/// One end of a connection. It is valid until [`Sockets::close`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct SocketId(usize, Side);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum News<Owner> {
    /// The socket is connected or broken, has bytes to read, or has room to write.
    Changed(Owner),
    /// A listener has a new connection. Its owner must adopt or close it.
    Accepted(Owner, SocketId),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum SocketError {
    Refused,
    Broken(ConnectionError),
}

/// What the application at one end can see.
#[derive(Debug)]
pub(crate) struct Socket<Owner> {
    owner: Option<Owner>,
    pub(crate) local: SocketAddr,
    pub(crate) peer: SocketAddr,
    pub(crate) is_connected: bool,
    pub(crate) received: BytesMut,
    /// Whether the peer has closed its end, so that nothing follows `received`.
    pub(crate) is_at_end: bool,
    pub(crate) error: Option<SocketError>,
    /// Whether the send buffer did not take the last write.
    pub(crate) is_full: bool,
    /// What [`Sockets::write_all`] could not put into the send buffer yet.
    backlog: BytesMut,
    nodelay: bool,
    is_closed: bool,
}

#[derive(Debug)]
struct Entry<Owner> {
    route: Route,
    opening: Option<Opening>,
    /// Whether the acceptor has left the address to which the SYNs go.
    has_old_address: bool,
    stream: Option<ByteStream>,
    liveness: Liveness,
    /// By [`Side`].
    ends: [Socket<Owner>; 2],
    due_us: u64,
}

impl<Owner: Copy> Sockets<Owner> {
    pub(crate) fn new(network: Network) -> Self {
        Self {
            network,
            connections: Slab::new(),
            due: BTreeSet::new(),
            listeners: FxHashMap::default(),
            news: VecDeque::new(),
            opened: 0,
        }
    }

    pub(crate) fn get(&self, SocketId(index, side): SocketId) -> &Socket<Owner> {
        &self.connections[index].ends[side as usize]
    }

    pub(crate) fn route(&self, socket: SocketId) -> Route {
        self.connections[socket.0].route
    }

    pub(crate) fn listen(&mut self, host: HostNumber, port: u16, backlog: usize, owner: Owner) {
        let waiting = BTreeSet::new();
        let listener = Listener {
            owner,
            backlog,
            waiting,
        };
        self.listeners.insert((host, port), listener);
    }

    /// The application takes a connection out of the backlog of its listener.
    pub(crate) fn accept(&mut self, SocketId(index, _): SocketId) {
        let entry = &self.connections[index];
        let port = entry.ends[Side::Acceptor as usize].local.port();
        if let Some(listener) = self.listeners.get_mut(&(entry.route.acceptor, port)) {
            listener.waiting.remove(&index);
        }
    }

    pub(crate) fn stop_listening(&mut self, host: HostNumber, port: u16) {
        self.listeners.remove(&(host, port));
    }

    pub(crate) fn adopt(&mut self, SocketId(index, side): SocketId, owner: Owner) {
        self.connections[index].ends[side as usize].owner = Some(owner);
    }

    pub(crate) fn set_nodelay(
        &mut self,
        SocketId(index, side): SocketId,
        is_on: bool,
        now_us: u64,
    ) {
        let entry = &mut self.connections[index];
        entry.ends[side as usize].nodelay = is_on;
        if let Some(stream) = &mut entry.stream {
            stream
                .tcp
                .set_nodelay(side, is_on, now_us, &mut self.network);
            self.update(index, now_us);
        }
    }

    /// For the end that has opened the connection.
    pub(crate) fn set_options(&mut self, socket: SocketId, options: &TcpOptions, now_us: u64) {
        self.connections[socket.0].liveness.options = *options;
        self.set_nodelay(socket, options.nodelay, now_us);
        self.update(socket.0, now_us);
    }

    /// Returns how many bytes the send buffer took.
    pub(crate) fn write(
        &mut self,
        SocketId(index, side): SocketId,
        bytes: &[u8],
        now_us: u64,
    ) -> usize {
        let entry = &mut self.connections[index];
        let end = &mut entry.ends[side as usize];
        let taken = match &mut entry.stream {
            Some(stream) if end.is_connected && end.backlog.is_empty() => {
                stream.write(side, bytes, now_us, &mut self.network)
            }
            Some(_) | None => return 0,
        };
        end.is_full = taken < bytes.len();
        self.update(index, now_us);
        taken
    }

    /// Keeps what the send buffer does not take, and writes it when there is room.
    pub(crate) fn write_all(&mut self, socket: SocketId, bytes: &[u8], now_us: u64) {
        let taken = self.write(socket, bytes, now_us);
        let end = &mut self.connections[socket.0].ends[socket.1 as usize];
        end.backlog.extend_from_slice(&bytes[taken..]);
    }

    /// Removes bytes from [`Socket::received`], so that the peer may send more.
    pub(crate) fn consume(&mut self, SocketId(index, side): SocketId, count: usize, now_us: u64) {
        let entry = &mut self.connections[index];
        entry.ends[side as usize].received.advance(count);
        if let Some(stream) = &mut entry.stream {
            (stream.tcp).read(side, count as u64, now_us, &mut self.network);
            self.update(index, now_us);
        }
    }

    /// Sends a FIN. The socket can still be read.
    pub(crate) fn shut_down(&mut self, SocketId(index, side): SocketId, now_us: u64) {
        if let Some(stream) = &mut self.connections[index].stream {
            stream.tcp.shut_down(side, now_us, &mut self.network);
            self.update(index, now_us);
        }
    }

    pub(crate) fn close(&mut self, SocketId(index, side): SocketId, now_us: u64) {
        if side == Side::Acceptor {
            self.accept(SocketId(index, side));
        }
        let entry = &mut self.connections[index];
        let end = &mut entry.ends[side as usize];
        (end.is_closed, end.owner) = (true, None);
        if let Some(stream) = &mut entry.stream {
            if side == Side::Opener && entry.liveness.options.resets_on_close {
                stream.tcp.abort(side, now_us, &mut self.network);
            }
            stream.tcp.close(side, now_us, &mut self.network);
        }
        self.update(index, now_us);
    }

    /// The connections of a host end without FIN or RST. Their owners must still close them.
    pub(crate) fn lose_power(&mut self, host: HostNumber, now_us: u64) {
        self.update_all(now_us);
        for (_, entry) in &mut self.connections {
            for side in Side::BOTH {
                if let Some(stream) = (entry.stream.as_mut()).filter(|it| it.tcp.host(side) == host)
                {
                    stream.tcp.lose_power(side, now_us, &mut self.network);
                }
            }
        }
        self.network.set_powered_off(host, true);
        self.update_all(now_us);
    }

    /// Processes what has happened on all connections. Call it before the network changes.
    pub(crate) fn update_all(&mut self, now_us: u64) {
        for index in Vec::from_iter(self.connections.iter().map(|(index, _)| index)) {
            self.update(index, now_us);
        }
    }

    pub(crate) fn next_us(&self) -> u64 {
        match self.news.is_empty() {
            true => self.due.first().map_or(NEVER, |due| due.0),
            false => 0,
        }
    }

    pub(crate) fn run_due(&mut self, now_us: u64) {
        while let Some(&(_, index)) = self.due.first().filter(|due| due.0 <= now_us) {
            self.update(index, now_us);
        }
    }

    pub(crate) fn take_news(&mut self) -> Option<News<Owner>> {
        self.news.pop_front()
    }

    fn update(&mut self, index: usize, now_us: u64) {
        self.continue_opening(index, now_us);
        let entry = &mut self.connections[index];
        let changed = entry.carry_bytes(now_us, &mut self.network);
        let owners = entry.ends.iter().zip(changed);
        let owners = owners.filter_map(|(end, changed)| end.owner.filter(|_| changed));
        self.news.extend(owners.map(News::Changed));
        let (is_over, due_us) = (entry.is_over(), entry.next_us());
        if is_over || due_us != entry.due_us {
            self.due.remove(&(entry.due_us, index));
            entry.due_us = due_us;
            if is_over {
                self.accept(SocketId(index, Side::Acceptor));
                self.connections.remove(index);
            } else if due_us != NEVER {
                self.due.insert((due_us, index));
            }
        }
    }
}

impl<Owner> Entry<Owner> {
    /// Returns which ends have changed.
    fn carry_bytes(&mut self, now_us: u64, network: &mut Network) -> [bool; 2] {
        let is_watched = self.is_watched();
        let Some(stream) = &mut self.stream else {
            return [false; 2];
        };
        if is_watched {
            self.liveness.watch(&mut stream.tcp, now_us, network);
        }
        let progress = stream.poll(now_us, network, |sender, bytes| {
            let receiver = &mut self.ends[sender.other() as usize];
            receiver.received.extend_from_slice(&bytes);
        });
        if progress[Side::Opener as usize].arrived_bytes > 0 {
            self.liveness.hear(now_us);
        }
        Side::BOTH.map(|side| {
            let (end, progress) = (&mut self.ends[side as usize], progress[side as usize]);
            end.is_at_end |= progress.eof;
            end.error = end.error.or(progress.error.map(SocketError::Broken));
            if progress.writable {
                let taken = stream.write(side, &end.backlog, now_us, network);
                end.backlog.advance(taken);
                end.is_full = !end.backlog.is_empty();
            }
            progress != Default::default()
        })
    }

    fn is_watched(&self) -> bool {
        let (opener, options) = (&self.ends[Side::Opener as usize], &self.liveness.options);
        let has_timers = options.keepalive.is_some() || options.user_timeout_us.is_some();
        has_timers && opener.is_connected && opener.error.is_none() && !opener.is_closed
    }

    fn next_us(&self) -> u64 {
        let stream = self.stream.as_ref();
        let opening_us = self.opening.as_ref().map_or(NEVER, Opening::next_us);
        let watch_us = self.is_watched().then(|| self.liveness.next_us());
        let timers_us = opening_us.min(watch_us.unwrap_or(NEVER));
        timers_us.min(stream.map_or(NEVER, |it| it.tcp.next_event_us()))
    }

    fn is_over(&self) -> bool {
        let [opener, acceptor] = &self.ends;
        let is_over = |stream: &ByteStream| acceptor.is_closed && stream.tcp.is_finished();
        opener.is_closed && self.stream.as_ref().is_none_or(is_over)
    }
}
