//! The sockets of programs. Those of the internet are ours, and Unix sockets are Linux's.

mod address;
mod datagrams;
mod loopback;
mod opening;
mod options;
mod streams;
mod unix;

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;

use super::call::{Answer, Call, Outcome, returns};
use super::calls::transfer::Transfer;
use super::descriptors::Descriptor;
use super::{Errno, Tracer};
use crate::{Connections, Network, SocketId, Status};
use loopback::Loopback;

#[derive(Default)]
pub(super) struct Sockets {
    all: BTreeMap<SocketId, Socket>,
    loopback: Loopback,
    unix: unix::Names,
    ports_given: u16,
}

#[derive(Clone, Default)]
struct Socket {
    family: i32,
    kind: i32,
    state: State,
    local: Option<SocketAddr>,
    peer: Option<SocketAddr>,
    options: options::Options,
    reads_no_more: bool,
    writes_no_more: bool,
    /// Whether the program has got the error of the connection. It gets it only once.
    knows_error: bool,
    /// Whether `connect` has returned 0.
    knows_success: bool,
}

#[derive(Clone, Default)]
enum State {
    #[default]
    Fresh,
    /// With the connections that the program has not accepted yet.
    Listening(VecDeque<SocketId>),
    OnLoopback,
    OnNetwork,
    /// With the datagrams that have arrived, and the error that the next call gets.
    Datagrams(VecDeque<Vec<u8>>, Option<Errno>),
}

impl Sockets {
    fn get(&mut self, id: SocketId) -> Result<&mut Socket, Errno> {
        self.all.get_mut(&id).ok_or(libc::ENOTSOCK)
    }

    /// `None` if it has no connection.
    fn status<'a>(&'a self, id: SocketId, network: &'a dyn Network) -> Option<Status<'a>> {
        match self.all.get(&id)?.state {
            State::OnLoopback => Some(self.loopback.status(id)),
            State::OnNetwork => Some(network.status(id)),
            _ => None,
        }
    }
}

impl Tracer {
    pub(super) fn socket(&mut self, call: &mut Call) -> Answer {
        let (family, kind) = (call.int(0), call.int(1) & 0xf);
        let state = match (family, kind, call.int(2)) {
            (libc::AF_UNIX, ..) => return Ok(Outcome::Passes),
            (libc::AF_INET | libc::AF_INET6, libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => {
                State::Fresh
            }
            (libc::AF_INET | libc::AF_INET6, libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP)
            | (libc::AF_NETLINK, _, libc::NETLINK_ROUTE) => State::Datagrams(VecDeque::new(), None),
            // Go tries it for each listener.
            (_, _, libc::IPPROTO_MPTCP) => return Err(libc::EPROTONOSUPPORT),
            (_, _, protocol) => {
                let what = format!(
                    "open a socket of family {family}, type {kind} and protocol {protocol}"
                );
                return self.refuse_call(call, what, libc::EPROTONOSUPPORT);
            }
        };
        let id = self.objects.new_id();
        let fd = self.give(call, id, call.int(1))?;
        self.sockets.all.insert(
            id,
            Socket {
                family,
                kind,
                state,
                ..Socket::default()
            },
        );
        returns(fd)
    }

    /// The calls for a socket that neither read nor write.
    pub(super) fn on_socket(&mut self, call: &mut Call, network: &mut dyn Network) -> Answer {
        let id = match self.descriptor(call, call.int(0))? {
            Descriptor::Own(id) => id,
            Descriptor::Local { is_socket: true } => return self.on_unix_socket(call),
            _ => return Err(libc::ENOTSOCK),
        };
        match call.number {
            libc::SYS_bind => self.bind(id, call),
            libc::SYS_listen => self.listen(id),
            libc::SYS_connect => self.connect(id, call, network),
            libc::SYS_accept | libc::SYS_accept4 => self.accept(id, call),
            libc::SYS_shutdown => self.shut_down(id, call.int(1), network),
            libc::SYS_setsockopt => self.set_option(id, call, network),
            libc::SYS_getsockopt => self.get_option(id, call, network),
            _ => self.tell_address(id, call, network),
        }
    }

    pub(super) fn transfer_on_socket(
        &mut self,
        id: SocketId,
        call: &mut Call,
        transfer: &Transfer,
        network: &mut dyn Network,
    ) -> Answer {
        if transfer.flags & (libc::MSG_OOB | libc::MSG_FASTOPEN | libc::MSG_ERRQUEUE) != 0 {
            let what = format!("use the flags {:#x} on a socket", transfer.flags);
            return self.refuse_call(call, what, libc::EOPNOTSUPP);
        }
        match (&self.sockets.get(id)?.state, transfer.writes) {
            (State::Datagrams(..), true) => self.send_datagram(id, call, transfer),
            (State::Datagrams(..), false) => self.receive_datagram(id, call, transfer),
            (_, true) => self.send(id, call, transfer, network),
            (_, false) => self.receive(id, call, transfer, network),
        }
    }

    /// Works with the connection of a socket, wherever that is.
    fn on_connection<T>(
        &mut self,
        id: SocketId,
        network: &mut dyn Network,
        work: impl FnOnce(&mut dyn Connections) -> T,
    ) -> Option<T> {
        let result = match self.sockets.all.get(&id)?.state {
            State::OnLoopback => work(&mut self.sockets.loopback),
            State::OnNetwork => work(network),
            _ => return None,
        };
        for changed in self.sockets.loopback.changed.drain(..) {
            self.objects.touch(changed);
        }
        Some(result)
    }

    pub(super) fn close_socket(&mut self, id: SocketId, network: &mut dyn Network) {
        self.on_connection(id, network, |it| it.close(id));
        if let Some(State::Listening(waiting)) = self.sockets.all.remove(&id).map(|it| it.state) {
            waiting
                .into_iter()
                .for_each(|it| self.close_socket(it, network));
        }
    }
}
