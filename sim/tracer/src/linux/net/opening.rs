//! `bind`, `listen`, `accept` and `connect`.

use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddr};

use super::{Socket, Sockets, State, address};
use crate::linux::call::{Answer, Call, returns};
use crate::linux::{Errno, Tracer};
use crate::{Network, SocketId};

/// The default of `ip_local_port_range`: its first port and their number.
const LOCAL_PORTS: (u16, u16) = (32_768, 28_232);

impl Socket {
    /// Whether what is sent to an address of the host comes to this socket.
    fn is_at(&self, to: SocketAddr) -> bool {
        self.local.is_some_and(|local| {
            let takes_both =
                local.is_ipv6() && !self.options.is_on(libc::IPPROTO_IPV6, libc::IPV6_V6ONLY);
            let takes_any =
                local.ip().is_unspecified() && (takes_both || local.is_ipv4() == to.is_ipv4());
            local.port() == to.port() && (takes_any || local.ip() == to.ip())
        })
    }
}

impl Sockets {
    fn is_in_use(&self, wanted: &Socket) -> bool {
        let shares = |it: &Socket| it.options.is_on(libc::SOL_SOCKET, libc::SO_REUSEPORT);
        let reaches = |one: &Socket, other: &Socket| other.local.is_some_and(|it| one.is_at(it));
        self.all.values().any(|it| {
            let holds_port =
                it.peer.is_none() && it.kind == wanted.kind && !(shares(it) && shares(wanted));
            holds_port && (reaches(it, wanted) || reaches(wanted, it))
        })
    }

    const fn next_port(&mut self) -> u16 {
        self.ports_given = (self.ports_given + 1) % LOCAL_PORTS.1;
        LOCAL_PORTS.0 + self.ports_given
    }

    /// The port 0 means any free one.
    fn assign(&mut self, id: SocketId, at: SocketAddr) -> Result<(), Errno> {
        let mut bound = self.get(id)?.clone();
        for _ in 0..if at.port() == 0 { LOCAL_PORTS.1 } else { 1 } {
            let port = if at.port() == 0 {
                self.next_port()
            } else {
                at.port()
            };
            bound.local = Some(SocketAddr::new(at.ip(), port));
            if !self.is_in_use(&bound) {
                self.all.insert(id, bound);
                return Ok(());
            }
        }
        Err(libc::EADDRINUSE)
    }

    /// Connects a socket to a listener of the host, and returns that. `accepted` is the id for the other end.
    fn connect_locally(
        &mut self,
        id: SocketId,
        to: SocketAddr,
        accepted: SocketId,
    ) -> Option<SocketId> {
        let listens =
            |it: &(&SocketId, &Socket)| matches!(it.1.state, State::Listening(_)) && it.1.is_at(to);
        let listeners = Vec::from_iter(self.all.iter().filter(listens).map(|it| *it.0));
        let port = self.next_port();
        let listener = *listeners.get(usize::from(port).checked_rem(listeners.len())?)?;
        let socket = self.all.get_mut(&id)?;
        let from = SocketAddr::new(to.ip(), socket.local.map_or(port, |it| it.port()));
        (socket.state, socket.local, socket.peer) = (State::OnLoopback, Some(from), Some(to));
        let socket = self.all.get_mut(&listener)?;
        if let State::Listening(waiting) = &mut socket.state {
            waiting.push_back(accepted);
        }
        let other = Socket {
            family: socket.family,
            kind: socket.kind,
            options: socket.options.clone(),
            state: State::OnLoopback,
            local: Some(to),
            peer: Some(from),
            knows_success: true,
            ..Socket::default()
        };
        self.all.insert(accepted, other);
        self.loopback.connect(id, accepted);
        Some(listener)
    }
}

impl Tracer {
    pub(super) fn bind(&mut self, id: SocketId, call: &Call) -> Answer {
        match self.sockets.get(id)? {
            socket if socket.family == libc::AF_NETLINK => return returns(0),
            socket if socket.local.is_some() => return Err(libc::EINVAL),
            _ => {}
        }
        let at = address::read(call, (call.arguments[1], call.arguments[2]))?;
        if !self.is_own_ip(at.ip()) {
            return self.refuse_call(call, format!("listen on {at}"), libc::EADDRNOTAVAIL);
        }
        self.sockets.assign(id, at).and(returns(0))
    }

    pub(super) fn listen(&mut self, id: SocketId) -> Answer {
        if self.sockets.get(id)?.local.is_none() {
            self.sockets.assign(id, address::ANY)?;
        }
        match &mut self.sockets.get(id)?.state {
            fresh @ State::Fresh => *fresh = State::Listening(VecDeque::new()),
            State::Listening(_) => {}
            _ => return Err(libc::EINVAL),
        }
        returns(0)
    }

    pub(super) fn accept(&mut self, id: SocketId, call: &mut Call) -> Answer {
        let State::Listening(waiting) = &self.sockets.get(id)?.state else {
            return Err(libc::EINVAL);
        };
        let Some(&accepted) = waiting.front() else {
            return self.wait_for_socket(id, call, (false, 0), libc::EAGAIN);
        };
        let socket = self.sockets.get(accepted)?;
        let peer = address::encode(socket.peer.unwrap_or(address::ANY), socket.family);
        call.put_sized((call.arguments[1], call.arguments[2]), &peer)?;
        let flags = if call.number == libc::SYS_accept4 {
            call.int(3)
        } else {
            0
        };
        let fd = self.give(call, accepted, flags)?;
        if let State::Listening(waiting) = &mut self.sockets.get(id)?.state {
            waiting.pop_front();
        }
        returns(fd)
    }

    pub(super) fn connect(
        &mut self,
        id: SocketId,
        call: &mut Call,
        network: &mut dyn Network,
    ) -> Answer {
        let is_new = match self.sockets.get(id)?.state {
            State::Datagrams(..) => return self.connect_datagrams(id, call),
            State::Listening(_) => return Err(libc::EISCONN),
            State::Fresh => true,
            State::OnLoopback | State::OnNetwork => false,
        };
        if is_new {
            self.begin_connection(id, call, network)?;
            if self.objects.is_nonblocking(id) {
                return Err(libc::EINPROGRESS);
            }
        }
        let status = self.sockets.status(id, network).ok_or(libc::ECONNABORTED)?;
        if status.is_connected {
            let knew = std::mem::replace(&mut self.sockets.get(id)?.knows_success, true);
            return if knew { Err(libc::EISCONN) } else { returns(0) };
        }
        if status.error.is_none() {
            let error = if is_new || call.has_waited {
                libc::EINPROGRESS
            } else {
                libc::EALREADY
            };
            return self.wait_for_socket(id, call, (true, 0), error);
        }
        let error = self.take_error(id, network).unwrap_or(libc::ECONNABORTED);
        self.on_connection(id, network, |it| it.close(id));
        let socket = self.sockets.get(id)?;
        (socket.state, socket.local, socket.peer, socket.knows_error) =
            (State::Fresh, None, None, false);
        Err(error)
    }

    fn begin_connection(
        &mut self,
        id: SocketId,
        call: &Call,
        network: &mut dyn Network,
    ) -> Result<(), Errno> {
        let mut to = address::read(call, (call.arguments[1], call.arguments[2]))?;
        if to.ip() == Ipv4Addr::UNSPECIFIED {
            to.set_ip(Ipv4Addr::LOCALHOST.into());
        }
        let (is_own, accepted) = (self.is_own_ip(to.ip()), self.objects.new_id());
        self.objects.touch(id);
        if let Some(listener) = is_own
            .then(|| self.sockets.connect_locally(id, to, accepted))
            .flatten()
        {
            self.objects.touch(listener);
            // Programs of one host try until the other one listens.
            if let Some(program) = self.programs.get_mut(&call.program) {
                program.refused.retain(|it| {
                    !(it.starts_with("connect to") && it.ends_with(&format!(":{}", to.port())))
                });
            }
            return Ok(());
        }
        let socket = self.sockets.get(id)?;
        socket.peer = Some(to);
        match network.connect(call.program, id, to, &socket.options.of_tcp()) {
            Some(local) => (socket.state, socket.local) = (State::OnNetwork, Some(local)),
            None => {
                socket.state = State::OnLoopback;
                self.sockets.loopback.refuse(id);
                self.refuse(call.program, format!("connect to {to}"));
            }
        }
        Ok(())
    }
}
