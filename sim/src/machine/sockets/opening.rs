//! How a connection is opened, from its first SYN until a listener gets it.

use std::net::{IpAddr, SocketAddr};

use bytes::BytesMut;
use redrill_tracer::TcpOptions;

use super::liveness::Liveness;
use super::stream::ByteStream;
use super::{Entry, Listener, News, Socket, SocketError, SocketId, Sockets};
use crate::machine::network::{HostNumber, Network, Route, Transit};
use crate::machine::tcp::{Connection, ConnectionError, Handshake, NEVER, Side, SynAnswer};

/// The default of `ip_local_port_range`: its first port and their number.
const LOCAL_PORTS: (u64, u64) = (32_768, 28_232);

/// The next thing that happens, and when.
#[derive(Clone, Copy, Debug)]
pub(super) enum Opening {
    SynArrives(u64, Handshake),
    NoAnswer(Handshake),
    /// `TCP_USER_TIMEOUT` ends before the next retry.
    TimesOut(u64),
    Refused(u64),
    /// The second time is that of `Accepted`.
    Connected(u64, u64),
    Accepted(u64),
}

impl Opening {
    pub(super) const fn next_us(&self) -> u64 {
        match *self {
            Self::NoAnswer(handshake) => handshake.retry_at_us(),
            Self::SynArrives(at_us, _)
            | Self::TimesOut(at_us)
            | Self::Refused(at_us)
            | Self::Connected(at_us, _)
            | Self::Accepted(at_us) => at_us,
        }
    }

    fn send_syn(mut handshake: Handshake, now_us: u64, network: &mut Network) -> Self {
        match handshake.send_syn(now_us, network) {
            Transit::Arrives(at_us) => Self::SynArrives(at_us, handshake),
            Transit::Lost => Self::NoAnswer(handshake),
        }
    }

    /// Linux queues one connection more than the backlog, and drops further SYNs.
    fn answer_syn<Owner>(
        mut handshake: Handshake,
        (listener, index): (Option<&mut Listener<Owner>>, usize),
        now_us: u64,
        network: &mut Network,
    ) -> Self {
        if (listener.as_ref()).is_some_and(|it| it.waiting.len() > it.backlog) {
            return Self::NoAnswer(handshake);
        }
        match handshake.answer_syn(now_us, listener.is_some(), network) {
            SynAnswer::Accepted {
                opener_us,
                acceptor_us,
            } => {
                if let Some(listener) = listener {
                    listener.waiting.insert(index);
                }
                Self::Connected(opener_us, acceptor_us)
            }
            SynAnswer::Refused(at_us) => Self::Refused(at_us),
            SynAnswer::Lost => Self::NoAnswer(handshake),
        }
    }
}

impl<Owner> Socket<Owner> {
    fn new(owner: Option<Owner>, local: SocketAddr, peer: SocketAddr) -> Self {
        Self {
            owner,
            local,
            peer,
            is_connected: false,
            received: BytesMut::new(),
            is_at_end: false,
            error: None,
            is_full: false,
            backlog: BytesMut::new(),
            nodelay: false,
            is_closed: false,
        }
    }
}

impl<Owner: Copy> Sockets<Owner> {
    /// Begins to connect. `route` leads to the host that has the address `to`.
    pub(crate) fn connect(
        &mut self,
        owner: Owner,
        route: Route,
        ends: (IpAddr, SocketAddr),
        now_us: u64,
    ) -> SocketId {
        self.open(owner, Handshake::new(route), ends, now_us)
    }

    /// The same for a user's program, which has the retries of current Linux.
    pub(crate) fn connect_with(
        &mut self,
        options: &TcpOptions,
        (owner, route): (Owner, Route),
        ends: (IpAddr, SocketAddr),
        now_us: u64,
    ) -> SocketId {
        let handshake = Handshake::linear(route, options.syn_retries);
        let socket = self.open(owner, handshake, ends, now_us);
        self.set_options(socket, options, now_us);
        socket
    }

    fn open(
        &mut self,
        owner: Owner,
        handshake: Handshake,
        (from, to): (IpAddr, SocketAddr),
        now_us: u64,
    ) -> SocketId {
        self.opened += 1;
        let mut liveness = Liveness::default();
        liveness.hear(now_us);
        let from = SocketAddr::new(from, (LOCAL_PORTS.0 + self.opened % LOCAL_PORTS.1) as u16);
        let index = self.connections.insert(Entry {
            route: handshake.route(),
            opening: Some(Opening::send_syn(handshake, now_us, &mut self.network)),
            has_old_address: false,
            stream: None,
            liveness,
            ends: [
                Socket::new(Some(owner), from, to),
                Socket::new(None, to, from),
            ],
            due_us: NEVER,
        });
        self.update(index, now_us);
        SocketId(index, Side::Opener)
    }

    /// A host has a new address, so it no longer answers the SYNs that go to its old one. Unless another host
    /// may take that, its old connections get no RST either.
    pub(crate) fn leave_address(&mut self, host: HostNumber, is_reused: bool) {
        for (_, entry) in &mut self.connections {
            entry.has_old_address |= entry.route.acceptor == host;
            let is_own = [entry.route.opener, entry.route.acceptor].contains(&host);
            if let Some(stream) = entry.stream.as_mut().filter(|_| is_own && !is_reused) {
                stream.tcp.sever();
            }
        }
    }

    pub(super) fn continue_opening(&mut self, index: usize, now_us: u64) {
        while let Some(opening) =
            (self.connections[index].opening).filter(|it| it.next_us() <= now_us)
        {
            self.connections[index].opening = self.after(opening, index, now_us);
        }
        let entry = &mut self.connections[index];
        if let Some(opening @ Opening::NoAnswer(_)) = &mut entry.opening
            && let Some(limit_us) = entry.liveness.silence_ends_us()
            && limit_us < opening.next_us()
        {
            *opening = Opening::TimesOut(limit_us.max(now_us + 1));
        }
    }

    fn after(&mut self, opening: Opening, index: usize, now_us: u64) -> Option<Opening> {
        let (entry, network) = (&mut self.connections[index], &mut self.network);
        let [opener, acceptor] = &mut entry.ends;
        let listener = (self.listeners).get_mut(&(entry.route.acceptor, acceptor.local.port()));
        let mut tell_opener = |error: Option<SocketError>| {
            (opener.is_connected, opener.error) = (error.is_none(), error);
            self.news.extend(opener.owner.map(News::Changed));
        };
        match opening {
            Opening::SynArrives(_, handshake) if entry.has_old_address => {
                return Some(Opening::NoAnswer(handshake));
            }
            Opening::SynArrives(_, handshake) => {
                return Some(Opening::answer_syn(
                    handshake,
                    (listener, index),
                    now_us,
                    network,
                ));
            }
            Opening::NoAnswer(handshake) if !handshake.is_last() => {
                return Some(Opening::send_syn(handshake, now_us, network));
            }
            Opening::NoAnswer(_) | Opening::TimesOut(_) => {
                tell_opener(Some(SocketError::Broken(ConnectionError::TimedOut)));
            }
            Opening::Refused(_) => tell_opener(Some(SocketError::Refused)),
            Opening::Connected(_, acceptor_us) => {
                tell_opener(None);
                entry.liveness.hear(now_us);
                let segment_bytes = network.segment_bytes(entry.route.opener, entry.route.acceptor);
                let mut tcp = Connection::new(entry.route, segment_bytes);
                tcp.set_nodelay(Side::Opener, opener.nodelay, now_us, network);
                entry.stream = Some(ByteStream::new(tcp));
                return Some(Opening::Accepted(acceptor_us));
            }
            Opening::Accepted(_) => match (listener, &mut entry.stream) {
                (Some(listener), _) => {
                    acceptor.is_connected = true;
                    (self.news).push_back(News::Accepted(
                        listener.owner,
                        SocketId(index, Side::Acceptor),
                    ));
                }
                // The process has ended since it answered the SYN. Its host answers the next segment with RST.
                (None, Some(stream)) => {
                    acceptor.is_closed = true;
                    stream.tcp.lose_power(Side::Acceptor, now_us, network);
                }
                (None, None) => {}
            },
        }
        None
    }
}
