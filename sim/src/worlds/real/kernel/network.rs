//! The calls for TCP sockets.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use super::errno::{self, EAGAIN, EALREADY, EINPROGRESS, EINVAL, EISCONN, ENOTCONN, EPIPE};
use super::objects::{Object, PipeEnd};
use super::outbox::Sent;
use super::{Kernel, Layer, ObjectId, Outside};
use crate::client::observed::ClosedBy;
use crate::machine::sockets::SocketId;
use crate::worlds::real::Owner;

const AF_INET: u16 = 2;
const AF_INET6: u16 = 10;

/// For a socket that asks for any port.
const FIRST_FREE_PORT: u16 = 32_768;

impl Kernel {
    /// A socket of the host has changed.
    pub(in crate::worlds::real) fn notice(&mut self, object: ObjectId, outside: &mut Outside<'_>) {
        if let Some(Object::Stream(socket)) = self.objects.get(object) {
            self.allow_shortcut(object, *socket, outside);
            self.touch(object);
        }
    }

    /// A listener has a new connection.
    pub(in crate::worlds::real) fn enqueue(
        &mut self,
        listener: ObjectId,
        socket: SocketId,
        outside: &mut Outside<'_>,
    ) {
        let Some(object) = self.objects.insert(Object::Stream(socket)) else {
            return outside.sockets.close(socket, outside.now_us);
        };
        outside
            .sockets
            .adopt(socket, Owner::Process(self.host, object));
        let (route, peer) = (
            outside.sockets.route(socket),
            outside.sockets.get(socket).peer,
        );
        outside.traffic.opened(object, route, peer, false);
        self.allow_shortcut(object, socket, outside);
        match self.objects.get_mut(listener) {
            Some(Object::Listener { waiting, .. }) => waiting.push_back(object),
            _ => self.destroy(object, outside),
        }
        self.touch(listener);
    }

    pub(super) fn socket(&mut self, pid: u32) -> i64 {
        let (port, nodelay) = (0, false);
        let socket = self.objects.insert(Object::Fresh { port, nodelay });
        self.give(pid, socket)
    }

    pub(super) fn bind(&mut self, object: ObjectId, address: &[u8]) {
        if let Some(Object::Fresh { port, .. }) = self.objects.get_mut(object) {
            let asked = decode(address).map(|it| it.port()).filter(|it| *it != 0);
            *port = asked.unwrap_or(FIRST_FREE_PORT + object as u16);
        }
    }

    pub(super) fn listen(
        &mut self,
        object: ObjectId,
        backlog: usize,
        outside: &mut Outside<'_>,
    ) -> i64 {
        let port = match self.objects.get(object) {
            Some(Object::Fresh { port, .. }) => *port,
            Some(Object::Listener { .. }) => return 0,
            _ => return EINVAL,
        };
        if self.objects.listener_at(port).is_some() {
            self.ignore(format!("that port {port} is in use already"));
        }
        if let Some(socket) = self.objects.get_mut(object) {
            let waiting = Default::default();
            *socket = Object::Listener { port, waiting };
        }
        outside
            .sockets
            .listen(self.host, port, backlog, Owner::Process(self.host, object));
        0
    }

    pub(super) fn accept(
        &mut self,
        pid: u32,
        listener: ObjectId,
        outside: &mut Outside<'_>,
    ) -> i64 {
        let Some(Object::Listener { waiting, .. }) = self.objects.get(listener) else {
            return EINVAL;
        };
        let index = waiting.iter().position(|it| self.is_visible(*it));
        let accepted = match self.objects.get_mut(listener) {
            Some(Object::Listener { waiting, .. }) => index.and_then(|it| waiting.remove(it)),
            _ => None,
        };
        accepted.map_or(EAGAIN, |object| {
            if let Some(Object::Stream(socket)) = self.objects.get(object) {
                outside.sockets.accept(*socket);
            }
            self.address(object, true, outside);
            self.give(pid, accepted)
        })
    }

    pub(super) fn connect(
        &mut self,
        object: ObjectId,
        address: &[u8],
        blocks: bool,
        outside: &mut Outside<'_>,
    ) -> i64 {
        let to = decode(address);
        match (self.objects.get_mut(object), to) {
            (Some(fresh @ &mut Object::Fresh { nodelay, .. }), Some(to)) => {
                let target = outside.addresses.all.connect(self.host, to);
                let (route, to) = (target.route, target.address);
                let from = outside.addresses.ip_of(self.host);
                let owner = Owner::Process(self.host, object);
                let socket = outside
                    .sockets
                    .connect(owner, route, (from, to), outside.now_us);
                outside.sockets.set_nodelay(socket, nodelay, outside.now_us);
                outside.traffic.opened(object, route, to, true);
                *fresh = Object::Stream(socket);
                if blocks { EAGAIN } else { EINPROGRESS }
            }
            (Some(Object::Stream(socket)), _) => {
                let socket = outside.sockets.get(*socket);
                match (socket.error, socket.is_connected, blocks) {
                    (Some(error), ..) => errno::of(error),
                    (None, true, true) => 0,
                    (None, true, false) => EISCONN,
                    (None, false, true) => EAGAIN,
                    (None, false, false) => EALREADY,
                }
            }
            _ => EINVAL,
        }
    }

    pub(super) fn send(
        &mut self,
        object: ObjectId,
        socket: SocketId,
        bytes: &[u8],
        must_take: bool,
        outside: &mut Outside<'_>,
    ) -> i64 {
        let is_over =
            outside.sockets.get(socket).error.is_some() || self.objects.shut.contains(&object);
        let error = is_over.then(|| self.take_error(object, outside).unwrap_or(EPIPE));
        let sent = outside.traffic.rewritten(bytes);
        let taken = match error {
            Some(_) => bytes.len(),
            None => self.pass_bytes(socket, &sent, must_take, outside),
        };
        // A reply that never reaches its client still shows what the server has done.
        outside
            .traffic
            .wrote(object, Layer::Socket, &bytes[..taken]);
        self.allow_shortcut(object, socket, outside);
        error.unwrap_or(if taken == 0 && !bytes.is_empty() {
            EAGAIN
        } else {
            taken as i64
        })
    }

    pub(super) fn set_nodelay(&mut self, object: ObjectId, is_on: bool, outside: &mut Outside<'_>) {
        match self.objects.get_mut(object) {
            Some(Object::Fresh { nodelay, .. }) => *nodelay = is_on,
            Some(Object::Stream(socket)) => {
                outside.sockets.set_nodelay(*socket, is_on, outside.now_us)
            }
            _ => {}
        }
    }

    /// Unless it still reads, this closes the connection for all processes. What remains is like a pipe without a writer.
    pub(super) fn shut_down(&mut self, object: ObjectId, reads: bool, outside: &mut Outside<'_>) {
        if let Some(stream @ &mut Object::Stream(socket)) = self.objects.get_mut(object) {
            if reads {
                self.objects.shut.insert(object);
                self.set_writable(object, false);
                return self.pass_on(socket, Sent::ShutDown, outside);
            }
            *stream = Object::Pipe(PipeEnd::default());
            self.disconnect(object, socket, outside);
            self.set_writable(object, false);
            self.touch(object);
        }
    }

    pub(super) fn address(
        &mut self,
        object: ObjectId,
        of_peer: bool,
        outside: &Outside<'_>,
    ) -> i64 {
        let address = match self.objects.get(object) {
            Some(Object::Stream(socket)) => match outside.sockets.get(*socket) {
                socket if !of_peer => socket.local,
                socket if socket.is_connected => socket.peer,
                _ => return ENOTCONN,
            },
            Some(Object::Fresh { .. } | Object::Listener { .. }) if of_peer => return ENOTCONN,
            Some(Object::Listener { port, .. } | Object::Fresh { port, .. }) => {
                SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), *port)
            }
            _ => SocketAddr::new(Ipv4Addr::LOCALHOST.into(), 1),
        };
        encode(address, &mut self.reply);
        0
    }

    /// The error of a socket, if the process has not got it yet. A reset after a FIN is `EPIPE`.
    pub(super) fn pending_error(&self, object: ObjectId, outside: &Outside<'_>) -> Option<i64> {
        let Some(Object::Stream(socket)) = self.objects.get(object) else {
            return None;
        };
        let socket = outside.sockets.get(*socket);
        let error = socket
            .error
            .filter(|_| !self.objects.failed.contains(&object))?;
        Some(match errno::of(error) {
            errno::ECONNRESET if socket.is_at_end => EPIPE,
            error => error,
        })
    }

    pub(super) fn take_error(&mut self, object: ObjectId, outside: &Outside<'_>) -> Option<i64> {
        let error = self.pending_error(object, outside)?;
        self.objects.failed.insert(object);
        Some(error)
    }

    pub(super) fn resolve(&mut self, name: &[u8], outside: &Outside<'_>) -> i64 {
        let name = String::from_utf8_lossy(name);
        let ip = outside.addresses.all.resolve(&name);
        if ip.is_none() && name.parse::<IpAddr>().is_err() {
            self.refuse(format!("look up {name}"));
        }
        ip.map_or(EINVAL, |ip| {
            self.reply.extend(ip.to_string().bytes());
            0
        })
    }

    fn allow_shortcut(&self, object: ObjectId, socket: SocketId, outside: &Outside<'_>) {
        let socket = outside.sockets.get(socket);
        self.set_writable(
            object,
            socket.is_connected
                && !socket.is_full
                && socket.error.is_none()
                && !self.objects.shut.contains(&object),
        );
    }

    pub(super) fn disconnect(
        &mut self,
        object: ObjectId,
        socket: SocketId,
        outside: &mut Outside<'_>,
    ) {
        let end = outside.sockets.get(socket);
        let by = match end.is_at_end || end.error.is_some() {
            true => ClosedBy::Peer,
            false => ClosedBy::Client,
        };
        self.pass_on(socket, Sent::Close, outside);
        outside.traffic.closed(object, by);
    }
}

/// Reads a `sockaddr_in` or a `sockaddr_in6`.
fn decode(bytes: &[u8]) -> Option<SocketAddr> {
    let ip = match u16::from_ne_bytes(*bytes.first_chunk()?) {
        AF_INET => IpAddr::from(*bytes.get(4..)?.first_chunk::<4>()?),
        AF_INET6 => IpAddr::from(*bytes.get(8..)?.first_chunk::<16>()?).to_canonical(),
        _ => return None,
    };
    Some(SocketAddr::new(
        ip,
        u16::from_be_bytes([bytes[2], bytes[3]]),
    ))
}

fn encode(address: SocketAddr, to: &mut Vec<u8>) {
    to.extend(if address.is_ipv4() { AF_INET } else { AF_INET6 }.to_ne_bytes());
    to.extend(address.port().to_be_bytes());
    match address.ip() {
        IpAddr::V4(ip) => to.extend(ip.octets().into_iter().chain([0; 8])),
        IpAddr::V6(ip) => to.extend([0; 4].into_iter().chain(ip.octets()).chain([0; 4])),
    }
}
