//! The network as the tracer sees it. We record the operations of each program from what it writes to the nodes and reads
//! from them.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::rc::Rc;

use litemap::LiteMap;
use redrill_tracer::{Broken, Network, ProgramId, SocketId, Status, TcpOptions};

use crate::client::observed::{ClosedBy, Log, ObservedClient, ObservedConnection, what_waits};
use crate::director::world::Hosts;
use crate::log::recorder::Recorder;
use crate::log::trace::ClientNumber;
use crate::machine::sockets::{self, SocketError};
use crate::machine::tcp::ConnectionError;
use crate::scenario::NodeSpec;
use crate::worlds::live::Respond;
use crate::worlds::net::Net;

/// Where a program sends control requests.
pub(super) const CONTROL: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 1);

/// The owner of a program's socket.
#[derive(Clone, Copy, Debug)]
pub(in crate::worlds) struct Traced(pub(super) SocketId);

pub(super) struct Connections {
    hosts: Hosts,
    pub(super) recorder: Rc<RefCell<Recorder>>,
    clients: LiteMap<ClientNumber, ObservedClient>,
    to_nodes: BTreeMap<SocketId, ToNode>,
    /// `None` if the run takes no control requests.
    requests: Option<BTreeMap<SocketId, Exchange>>,
}

struct ToNode {
    client: ClientNumber,
    socket: sockets::SocketId,
    observed: ObservedConnection,
    is_connected: bool,
    /// Whether the program has ended its side first. Then the node closes too, and that is no failure.
    has_left: bool,
}

#[derive(Default)]
struct Exchange {
    request: Vec<u8>,
    /// What the program has not read of it.
    response: Option<Vec<u8>>,
}

pub(super) struct OnNet<'a, Owner>(&'a mut Connections, &'a mut Net<Owner>);

impl Connections {
    pub(super) fn new(hosts: Hosts, recorder: Rc<RefCell<Recorder>>, takes_requests: bool) -> Self {
        Self {
            hosts,
            recorder,
            clients: LiteMap::new(),
            to_nodes: BTreeMap::new(),
            requests: takes_requests.then(BTreeMap::new),
        }
    }

    /// Returns whether the client has run before.
    pub(super) fn add(&mut self, client: ClientNumber) -> bool {
        let is_known = self.clients.contains_key(&client);
        (self.clients.entry(client)).or_insert_with(|| ObservedClient::new(client));
        is_known
    }

    pub(super) const fn on<'a, Owner>(&'a mut self, net: &'a mut Net<Owner>) -> OnNet<'a, Owner> {
        OnNet(self, net)
    }

    pub(super) fn what_waits(
        &self,
        client: ClientNumber,
        now_us: u64,
        nodes: &[NodeSpec],
    ) -> String {
        let own = self.to_nodes.values().filter(|it| it.client == client);
        what_waits(
            own.map(|it| &it.observed),
            &self.recorder.borrow(),
            now_us,
            nodes,
        )
    }

    pub(super) fn notice<Owner: Copy>(&mut self, Traced(id): Traced, net: &Net<Owner>) {
        self.observe(id, net.now_us, |it, log| {
            if !it.is_connected && net.sockets.get(it.socket).is_connected {
                it.is_connected = true;
                it.observed.connected(log);
            }
        });
    }

    pub(super) fn pass_requests(&mut self, respond: Respond<'_>, mut notice: impl FnMut(SocketId)) {
        let exchanges = self.requests.iter_mut().flatten();
        for (id, exchange) in exchanges.filter(|it| it.1.response.is_none()) {
            exchange.response = respond(*id, &exchange.request);
            if exchange.response.is_some() {
                notice(*id);
            }
        }
    }

    fn exchange(&mut self, id: SocketId) -> Option<&mut Exchange> {
        self.requests.as_mut()?.get_mut(&id)
    }

    fn observe<T>(
        &mut self,
        id: SocketId,
        now_us: u64,
        work: impl FnOnce(&mut ToNode, &mut Log<'_>) -> T,
    ) -> Option<T> {
        let connection = self.to_nodes.get_mut(&id)?;
        let mut log = Log {
            client: self.clients.get_mut(&connection.client)?,
            recorder: &mut self.recorder.borrow_mut(),
            now_us,
        };
        Some(work(connection, &mut log))
    }
}

impl<Owner: Copy + From<Traced>> Network for OnNet<'_, Owner> {
    fn connect(
        &mut self,
        client: ProgramId,
        id: SocketId,
        to: SocketAddr,
        options: &TcpOptions,
    ) -> Option<SocketAddr> {
        let Self(all, net) = self;
        if let Some(exchanges) = all.requests.as_mut().filter(|_| to == CONTROL) {
            exchanges.insert(id, Exchange::default());
            return Some(CONTROL);
        }
        net.addresses.all.is_of_cluster(to).then_some(())?;
        let to = net.addresses.all.connect(all.hosts.client(client), to);
        let (route, now_us) = (to.route, net.now_us);
        let mut log = Log {
            client: all.clients.get_mut(&client)?,
            recorder: &mut all.recorder.borrow_mut(),
            now_us,
        };
        let (owner, ends) = (Traced(id).into(), (super::PROGRAM_IP, to.address));
        let socket = (net.sockets).connect_with(options, (owner, route), ends, now_us);
        let connection = ToNode {
            client,
            socket,
            observed: ObservedConnection::new(to.node, &mut log),
            is_connected: false,
            has_left: false,
        };
        all.to_nodes.insert(id, connection);
        Some(net.sockets.get(socket).local)
    }

    fn set_options(&mut self, id: SocketId, options: &TcpOptions) {
        let Self(all, net) = self;
        if let Some(connection) = all.to_nodes.get(&id) {
            (net.sockets).set_options(connection.socket, options, net.now_us);
        }
    }

    fn names(&self) -> Vec<(String, IpAddr)> {
        self.1.addresses.all.names()
    }
}

impl<Owner: Copy> redrill_tracer::Connections for OnNet<'_, Owner> {
    fn status(&self, id: SocketId) -> Status<'_> {
        let Some(socket) = (self.0.to_nodes.get(&id)).map(|it| self.1.sockets.get(it.socket))
        else {
            let exchange = self.0.requests.as_ref().and_then(|it| it.get(&id));
            let response = exchange.and_then(|it| it.response.as_deref());
            return Status {
                is_connected: true,
                received: response.unwrap_or_default(),
                is_at_end: response.is_some(),
                ..Status::default()
            };
        };
        Status {
            is_connected: socket.is_connected,
            received: &socket.received,
            is_at_end: socket.is_at_end,
            is_full: socket.is_full,
            error: socket.error.map(|error| match error {
                SocketError::Refused => Broken::Refused,
                SocketError::Broken(ConnectionError::Reset) => Broken::Reset,
                SocketError::Broken(ConnectionError::TimedOut) => Broken::TimedOut,
            }),
        }
    }

    fn consume(&mut self, id: SocketId, count: usize) {
        let Self(
            all,
            Net {
                sockets, now_us, ..
            },
        ) = self;
        if let Some(response) = all.exchange(id).and_then(|it| it.response.as_mut()) {
            response.drain(..count);
        }
        all.observe(id, *now_us, |it, log| {
            (it.observed).received(&sockets.get(it.socket).received[..count], log);
            sockets.consume(it.socket, count, *now_us);
        });
    }

    fn send(&mut self, id: SocketId, bytes: &[u8]) -> usize {
        let Self(
            all,
            Net {
                sockets, now_us, ..
            },
        ) = self;
        if let Some(exchange) = all.exchange(id) {
            exchange.request.extend_from_slice(bytes);
        }
        let taken = all.observe(id, *now_us, |it, log| {
            // A command for a broken connection is an attempt that has failed.
            let is_broken = sockets.get(it.socket).error.is_some();
            let taken = sockets.write(it.socket, bytes, *now_us);
            (it.observed).sent(if is_broken { bytes } else { &bytes[..taken] }, log);
            taken
        });
        taken.unwrap_or(bytes.len())
    }

    fn shut_down(&mut self, id: SocketId) {
        let Self(all, net) = self;
        if let Some(connection) = all.to_nodes.get_mut(&id) {
            let socket = net.sockets.get(connection.socket);
            connection.has_left |= !socket.is_at_end && socket.error.is_none();
            net.sockets.shut_down(connection.socket, net.now_us);
        }
    }

    fn close(&mut self, id: SocketId) {
        let Self(
            all,
            Net {
                sockets, now_us, ..
            },
        ) = self;
        all.observe(id, *now_us, |it, log| {
            let socket = sockets.get(it.socket);
            let by = match socket.error {
                Some(SocketError::Broken(ConnectionError::TimedOut)) => ClosedBy::Client,
                None if !socket.is_at_end || it.has_left => ClosedBy::Client,
                Some(_) | None => ClosedBy::Peer,
            };
            it.observed.closed(by, log);
            sockets.close(it.socket, *now_us);
        });
        all.to_nodes.remove(&id);
        all.requests.as_mut().map(|it| it.remove(&id));
    }
}
