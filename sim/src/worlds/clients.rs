//! Drives the clients of the workload and the operator, in every world.
//!
//! [`Clients`] carries out what each [`Client`] wants, and records operations and answers. The world reports what happens
//! to connections and timers, and provides a [`Transport`]: typed messages in the event world, and bytes
//! ([`Net`](super::net::Net)) in the others.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::task::Poll;

use redrill_node::{CommandLine, Reply};

use crate::client::operator::{self, CANNOT_CONNECT, CONNECTION_LOST, NO_ANSWER};
use crate::client::session::{Blocking, Replies};
use crate::client::{Client, ClientAction, ClientInput, ConnectionId, Logins, Setup, WrittenKey};
use crate::director::plan::Plan;
use crate::director::world::Hosts;
use crate::log::recorder::{Answer, CommandId, Recorder};
use crate::log::trace::{Event, NodeNumber};
use crate::machine::addresses::Addresses;
use crate::machine::network::HostNumber;
use crate::machine::tcp::NEVER;
use crate::scenario::Scenario;

/// Who has opened a connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Caller {
    /// By its index among the clients that were started.
    Client(u16, ConnectionId),
    /// Each command has a connection of its own, as with `redis-cli`, and so has each session.
    Operator(CommandId),
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Timer {
    Client(u16),
    /// The operator stops waiting for the reply.
    Operator(CommandId),
}

/// How commands reach the nodes. No method may call [`Clients`].
pub(super) trait Transport {
    type Connection: Copy + PartialEq;

    /// Whether the programs of users can run. Otherwise a client without operations takes the place of each.
    const RUNS_PROGRAMS: bool;

    fn now_us(&self) -> u64;

    /// Begins to connect to a client port, with `TCP_NODELAY`. [`Clients::on_connected`] or
    /// [`Clients::on_connect_failed`] follows.
    fn open(&mut self, caller: Caller, from: HostNumber, to: HostNumber) -> Self::Connection;

    fn send(&mut self, connection: Self::Connection, command: CommandLine);

    /// A transport may hold commands back until this call, to send them in one segment.
    fn finish_sending(&mut self, _: Self::Connection) {}

    /// Reads what has arrived from the socket.
    fn receive(&mut self, connection: Self::Connection);

    /// The next reply that was received; `None` if the connection has ended.
    fn next_reply(&mut self, connection: Self::Connection) -> Poll<Option<Reply>>;

    fn disconnect(&mut self, connection: Self::Connection);

    /// [`Clients::on_timer`] follows. It does no harm if the timer also expires at a time that was set before.
    fn set_timer(&mut self, timer: Timer, at_us: u64);
}

/// `C` is [`Transport::Connection`].
#[derive(Debug)]
pub(super) struct Clients<C> {
    clients: Vec<ClientHost<C>>,
    /// The operator's commands without an answer.
    requests: BTreeMap<CommandId, Request<C>>,
    ended_sessions: BTreeSet<CommandId>,
    addresses: Addresses,
    recorder: Rc<RefCell<Recorder>>,
    // These two are empty between calls. We keep them to save allocations.
    actions: Vec<ClientAction>,
    /// Connections on which the client that runs now has sent.
    written: Vec<C>,
}

#[derive(Debug)]
struct ClientHost<C> {
    client: Client,
    host: HostNumber,
    /// By [`ConnectionId`].
    connections: Vec<Option<C>>,
    /// By the number of an address, the node that had it when the client last connected there.
    nodes: Vec<NodeNumber>,
    /// What its timer is set to; [`NEVER`] if it is not set.
    wake_at_us: u64,
}

#[derive(Debug)]
struct Request<C> {
    connection: C,
    /// Those that authenticate, and then the command itself. Empty after they are sent.
    commands: Vec<CommandLine>,
    awaited: Awaited,
}

#[derive(Debug)]
enum Awaited {
    /// The last of so many replies.
    Last(usize),
    /// A session has no answer, and lasts as long as its connection.
    Session(Replies),
}

/// What the director wants.
impl<C: Copy + PartialEq> Clients<C> {
    pub(super) const fn new(addresses: Addresses, recorder: Rc<RefCell<Recorder>>) -> Self {
        Self {
            clients: Vec::new(),
            requests: BTreeMap::new(),
            ended_sessions: BTreeSet::new(),
            addresses,
            recorder,
            actions: Vec::new(),
            written: Vec::new(),
        }
    }

    /// Starts the clients of the workload.
    pub(super) fn start<T: Transport<Connection = C>>(
        &mut self,
        (scenario, plan, hosts): (&Scenario, &Plan, Hosts),
        logins: &Logins,
        net: &mut T,
    ) {
        let clients = (0..).zip(&scenario.workload.clients);
        for (number, spec) in clients.filter(|(_, spec)| !(spec.is_program && T::RUNS_PROGRAMS)) {
            let mut client = Client::new(Setup {
                number,
                spec,
                workload: &scenario.workload,
                nodes: &scenario.cluster.nodes,
                addresses: &self.addresses,
                streams: &plan.streams,
                start_us: net.now_us(),
            });
            client.log_in_with(logins.clone());
            self.add(client, hosts.client(number), net);
        }
    }

    pub(super) fn add(&mut self, client: Client, host: HostNumber, net: &mut impl Transport) {
        let index = self.clients.len() as u16;
        self.clients.push(ClientHost {
            client,
            host,
            connections: Vec::new(),
            nodes: Vec::new(),
            wake_at_us: NEVER,
        });
        self.clients[usize::from(index)].schedule(index, net);
    }

    /// Multiplies the rates of all clients.
    pub(super) fn set_load(&mut self, factor: f64, net: &mut impl Transport) {
        for (index, host) in (0..).zip(&mut self.clients) {
            host.client.set_rate_factor(net.now_us(), factor);
            host.schedule(index, net);
        }
    }

    pub(super) fn are_idle(&self) -> bool {
        self.clients.iter().all(|it| it.client.is_idle())
    }

    pub(super) fn take_written(&mut self) -> Vec<WrittenKey> {
        let clients = self.clients.iter_mut();
        clients.flat_map(|it| it.client.take_written()).collect()
    }

    /// Sends commands from the operator's host to a node. The reply to the last one goes to the recorder.
    pub(super) fn operate(
        &mut self,
        id: CommandId,
        (from, to): (HostNumber, HostNumber),
        commands: Vec<CommandLine>,
        timeout_us: u64,
        net: &mut impl Transport<Connection = C>,
    ) {
        let request = Request {
            connection: net.open(Caller::Operator(id), from, to),
            awaited: Awaited::Last(commands.len()),
            commands,
        };
        self.requests.insert(id, request);
        net.set_timer(Timer::Operator(id), net.now_us().saturating_add(timeout_us));
    }

    pub(super) fn blocked_sessions(&self, node: NodeNumber) -> impl Iterator<Item = Blocking> {
        self.requests
            .values()
            .filter_map(move |request| match &request.awaited {
                Awaited::Session(replies) => replies.blocked_on(node),
                Awaited::Last(_) => None,
            })
    }

    /// Sends the next command of a session. Returns false if its connection has ended: on another one, the command would
    /// lack its transaction.
    pub(super) fn tell(
        &mut self,
        id: CommandId,
        (from, to): (HostNumber, HostNumber),
        command: CommandLine,
        logins: &Logins,
        net: &mut impl Transport<Connection = C>,
    ) -> bool {
        match self.requests.get_mut(&id) {
            Some(request) => {
                let is_open = request.commands.is_empty();
                request.commands.push(command);
                if is_open {
                    request.send(net);
                }
            }
            None if self.ended_sessions.contains(&id) => return false,
            None => {
                let request = Request {
                    connection: net.open(Caller::Operator(id), from, to),
                    commands: logins.before(command),
                    awaited: Awaited::Session(Replies::from(to)),
                };
                self.requests.insert(id, request);
            }
        }
        true
    }
}

/// What the world reports.
impl<C: Copy + PartialEq> Clients<C> {
    pub(super) fn on_timer(&mut self, timer: Timer, net: &mut impl Transport<Connection = C>) {
        match timer {
            Timer::Client(index) => {
                let host = &mut self.clients[usize::from(index)];
                if host.wake_at_us <= net.now_us() {
                    host.wake_at_us = NEVER;
                    self.run(index, ClientInput::Wake, net);
                }
            }
            Timer::Operator(id) => self.answer(id, Err(NO_ANSWER), net),
        }
    }

    pub(super) fn on_connected(
        &mut self,
        caller: Caller,
        net: &mut impl Transport<Connection = C>,
    ) {
        match caller {
            Caller::Client(index, id) => self.run(index, ClientInput::Connected(id), net),
            Caller::Operator(id) => {
                if let Some(request) = self.requests.get_mut(&id) {
                    request.send(net);
                }
            }
        }
    }

    pub(super) fn on_connect_failed(
        &mut self,
        caller: Caller,
        net: &mut impl Transport<Connection = C>,
    ) {
        match caller {
            Caller::Client(index, id) => self.on_broken(index, id, net),
            Caller::Operator(id) => self.answer(id, Err(CANNOT_CONNECT), net),
        }
    }

    /// Bytes have arrived on a connection, or it has ended.
    pub(super) fn on_readable(&mut self, caller: Caller, net: &mut impl Transport<Connection = C>) {
        match caller {
            Caller::Client(index, id) => self.read_for_client(index, id, net),
            Caller::Operator(id) => {
                let request = self.requests.get_mut(&id);
                if let Some(Poll::Ready(reply)) = request.map(|it| it.read(&self.recorder, net)) {
                    self.answer(id, reply.ok_or(CONNECTION_LOST), net);
                }
            }
        }
    }

    fn read_for_client(
        &mut self,
        index: u16,
        id: ConnectionId,
        net: &mut impl Transport<Connection = C>,
    ) {
        let Some(connection) = self.clients[usize::from(index)].connection(id) else {
            return;
        };
        net.receive(connection);
        let has_ended = loop {
            match net.next_reply(connection) {
                Poll::Ready(Some(reply)) => self.handle(index, ClientInput::Reply(id, reply), net),
                Poll::Ready(None) => break true,
                Poll::Pending => break false,
            }
        };
        self.end_turn(index, net);
        if has_ended {
            self.on_broken(index, id, net);
        }
    }

    fn on_broken(
        &mut self,
        index: u16,
        id: ConnectionId,
        net: &mut impl Transport<Connection = C>,
    ) {
        if let Some(connection) = self.clients[usize::from(index)].remove(id) {
            net.disconnect(connection);
        }
        self.run(index, ClientInput::Broken(id), net);
    }

    fn run(&mut self, index: u16, input: ClientInput, net: &mut impl Transport<Connection = C>) {
        self.handle(index, input, net);
        self.end_turn(index, net);
    }

    /// Gives a client an input and carries out its actions.
    fn handle(&mut self, index: u16, input: ClientInput, net: &mut impl Transport<Connection = C>) {
        let (host, now_us) = (&mut self.clients[usize::from(index)], net.now_us());
        host.client.handle(now_us, input, &mut self.actions);
        for action in self.actions.drain(..) {
            match action {
                ClientAction::Connect {
                    connection: id,
                    address,
                } => {
                    let to = self.addresses.host_at(address);
                    let opened = net.open(Caller::Client(index, id), host.host, to);
                    host.nodes
                        .resize(host.nodes.len().max(usize::from(address) + 1), 0);
                    host.nodes[usize::from(address)] = self.addresses.last_node(address);
                    let count = host.connections.len().max(id.0 as usize + 1);
                    host.connections.resize(count, None);
                    host.connections[id.0 as usize] = Some(opened);
                }
                ClientAction::Send {
                    connection,
                    command,
                } => {
                    if let Some(connection) = host.connection(connection) {
                        net.send(connection, command);
                        if !self.written.contains(&connection) {
                            self.written.push(connection);
                        }
                    }
                }
                ClientAction::Close { connection } => {
                    if let Some(connection) = host.remove(connection) {
                        net.finish_sending(connection);
                        net.disconnect(connection);
                    }
                }
                ClientAction::Done(mut done) => {
                    done.node = done.node.map(|address| host.nodes[usize::from(address)]);
                    self.recorder.borrow_mut().operation(now_us, done);
                }
            }
        }
    }

    fn end_turn(&mut self, index: u16, net: &mut impl Transport<Connection = C>) {
        for connection in self.written.drain(..) {
            net.finish_sending(connection);
        }
        self.clients[usize::from(index)].schedule(index, net);
    }

    /// Ends an operator's command with a reply, or with the reason why it has none. Only the first call counts.
    fn answer(
        &mut self,
        id: CommandId,
        reply: Result<Reply, &str>,
        net: &mut impl Transport<Connection = C>,
    ) {
        if let Some(request) = self.requests.remove(&id) {
            net.disconnect(request.connection);
            if matches!(request.awaited, Awaited::Session(_)) {
                self.ended_sessions.insert(id);
                return;
            }
            let answer = reply.map_or_else(Answer::missing, |reply| Answer {
                text: operator::show(&reply),
                failed: matches!(reply, Reply::Error(_)),
                reply: Some(reply),
            });
            self.recorder.borrow_mut().answered(id, answer);
        }
    }
}

impl<C: Copy> ClientHost<C> {
    fn connection(&self, id: ConnectionId) -> Option<C> {
        *self.connections.get(id.0 as usize)?
    }

    fn remove(&mut self, id: ConnectionId) -> Option<C> {
        self.connections.get_mut(id.0 as usize)?.take()
    }

    fn schedule(&mut self, index: u16, net: &mut impl Transport) {
        let wake_at_us = self.client.next_wake_us();
        if wake_at_us != NEVER && wake_at_us != self.wake_at_us {
            self.wake_at_us = wake_at_us.max(net.now_us());
            net.set_timer(Timer::Client(index), self.wake_at_us);
        }
    }
}

impl<C: Copy> Request<C> {
    fn send(&mut self, net: &mut impl Transport<Connection = C>) {
        for command in self.commands.drain(..) {
            if let Awaited::Session(replies) = &mut self.awaited {
                replies.sent(&command, net.now_us());
            }
            net.send(self.connection, command);
        }
        net.finish_sending(self.connection);
    }

    /// As [`Transport::next_reply`], but only for the last command.
    fn read(
        &mut self,
        recorder: &RefCell<Recorder>,
        net: &mut impl Transport<Connection = C>,
    ) -> Poll<Option<Reply>> {
        net.receive(self.connection);
        loop {
            match (net.next_reply(self.connection), &mut self.awaited) {
                (Poll::Ready(Some(reply)), Awaited::Session(replies)) => {
                    if let Some(defect) = replies.received(&reply) {
                        let event = Event::Defect(Box::new(defect));
                        recorder.borrow_mut().record(net.now_us(), event);
                    }
                }
                (Poll::Ready(Some(_)), Awaited::Last(missing @ 2..)) => *missing -= 1,
                (last, _) => return last,
            }
        }
    }
}
