//! How a connection is opened, from its first SYN until a listener gets it.

use std::net::{IpAddr, SocketAddr};

use bytes::BytesMut;

use super::stream::ByteStream;
use super::{Entry, News, Socket, SocketError, SocketId, Sockets};
use crate::machine::network::{Network, Route, Transit};
use crate::machine::tcp::{Connection, ConnectionError, Handshake, NEVER, Side, SynAnswer};

/// The default of `ip_local_port_range`: its first port and their number.
const LOCAL_PORTS: (u64, u64) = (32_768, 28_232);

/// The next thing that happens, and when.
#[derive(Clone, Copy, Debug)]
pub(super) enum Opening {
    SynArrives(u64, Handshake),
    NoAnswer(Handshake),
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
        (from, to): (IpAddr, SocketAddr),
        now_us: u64,
    ) -> SocketId {
        self.opened += 1;
        let from = SocketAddr::new(from, (LOCAL_PORTS.0 + self.opened % LOCAL_PORTS.1) as u16);
        let index = self.connections.insert(Entry {
            route,
            opening: Some(Opening::send_syn(
                Handshake::new(route),
                now_us,
                &mut self.network,
            )),
            stream: None,
            ends: [
                Socket::new(Some(owner), from, to),
                Socket::new(None, to, from),
            ],
            due_us: NEVER,
        });
        self.update(index, now_us);
        SocketId(index, Side::Opener)
    }

    pub(super) fn continue_opening(&mut self, index: usize, now_us: u64) {
        while let Some(opening) =
            (self.connections[index].opening).filter(|it| it.next_us() <= now_us)
        {
            self.connections[index].opening = self.after(opening, index, now_us);
        }
    }

    fn after(&mut self, opening: Opening, index: usize, now_us: u64) -> Option<Opening> {
        let (entry, network) = (&mut self.connections[index], &mut self.network);
        let [opener, acceptor] = &mut entry.ends;
        let listener = (self.listeners).get(&(entry.route.acceptor, acceptor.local.port()));
        let mut tell_opener = |error: Option<SocketError>| {
            (opener.is_connected, opener.error) = (error.is_none(), error);
            self.news.extend(opener.owner.map(News::Changed));
        };
        match opening {
            Opening::SynArrives(_, mut handshake) => {
                return Some(
                    match handshake.answer_syn(now_us, listener.is_some(), network) {
                        SynAnswer::Accepted {
                            opener_us,
                            acceptor_us,
                        } => Opening::Connected(opener_us, acceptor_us),
                        SynAnswer::Refused(at_us) => Opening::Refused(at_us),
                        SynAnswer::Lost => Opening::NoAnswer(handshake),
                    },
                );
            }
            Opening::NoAnswer(handshake) if handshake.is_last() => {
                tell_opener(Some(SocketError::Broken(ConnectionError::TimedOut)));
            }
            Opening::NoAnswer(handshake) => {
                return Some(Opening::send_syn(handshake, now_us, network));
            }
            Opening::Refused(_) => tell_opener(Some(SocketError::Refused)),
            Opening::Connected(_, acceptor_us) => {
                tell_opener(None);
                let segment_bytes = network.segment_bytes(entry.route.opener, entry.route.acceptor);
                let mut tcp = Connection::new(entry.route, segment_bytes);
                tcp.set_nodelay(Side::Opener, opener.nodelay, now_us, network);
                entry.stream = Some(ByteStream::new(tcp));
                return Some(Opening::Accepted(acceptor_us));
            }
            Opening::Accepted(_) => match (listener, &mut entry.stream) {
                (Some(listener), _) => {
                    acceptor.is_connected = true;
                    (self.news)
                        .push_back(News::Accepted(*listener, SocketId(index, Side::Acceptor)));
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
