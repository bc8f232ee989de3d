//! The clients of the workload and the operator, on simulated sockets.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};

use bytes::BytesMut;
use redrill_node::formats::resp::{ReplyDecoder, encode_command};
use redrill_node::{CommandLine, Reply};

use super::{Owner, Shared};
use crate::client::{Client, ClientAction, ClientInput, ConnectionId, operator};
use crate::director::world::CommandId;
use crate::log::recorder::Answer;
use crate::machine::network::HostNumber;
use crate::machine::sockets::{SocketError, SocketId};
use crate::machine::tcp::NEVER;

/// A connection to the client port of a server.
struct Connection {
    socket: SocketId,
    is_open: bool,
    input: BytesMut,
    replies: ReplyDecoder,
}

impl Connection {
    fn open(owner: Owner, host: HostNumber, to: SocketAddr, run: &mut Shared<'_>) -> Self {
        let (route, from) = (
            run.net.addresses.route(host, to),
            Ipv4Addr::LOCALHOST.into(),
        );
        let to = run.net.addresses.without_tls(route, to);
        let socket = run
            .net
            .sockets
            .connect(owner, route, (from, to), run.now_us);
        run.net.sockets.set_nodelay(socket, true, run.now_us);
        let (is_open, input, replies) = Default::default();
        Self {
            socket,
            is_open,
            input,
            replies,
        }
    }

    fn send(&self, command: &CommandLine, run: &mut Shared<'_>) {
        let mut bytes = BytesMut::new();
        encode_command(&run.access.renamed(command), &mut bytes);
        run.net.sockets.write_all(self.socket, &bytes, run.now_us);
    }

    /// The next thing that has happened. After `Broken`, the connection must be closed.
    fn next(&mut self, id: ConnectionId, run: &mut Shared<'_>) -> Option<ClientInput> {
        let socket = run.net.sockets.get(self.socket);
        if socket.is_connected && !std::mem::replace(&mut self.is_open, true) {
            return Some(ClientInput::Connected(id));
        }
        let (has_ended, count) = (
            socket.is_at_end || socket.error.is_some(),
            socket.received.len(),
        );
        if count > 0 {
            self.input.extend_from_slice(&socket.received);
            run.net.sockets.consume(self.socket, count, run.now_us);
        }
        match self.replies.next(&mut self.input) {
            Ok(Some(reply)) => Some(ClientInput::Reply(id, reply)),
            Ok(None) if !has_ended => None,
            Ok(None) | Err(_) => Some(ClientInput::Broken(id)),
        }
    }
}

pub(super) struct ClientHost {
    pub(super) client: Client,
    /// Its index among the clients that run, and its host in the network.
    numbers: (usize, HostNumber),
    connections: BTreeMap<ConnectionId, Connection>,
}

impl ClientHost {
    pub(super) fn new(client: Client, index: usize, host: HostNumber) -> Self {
        let (numbers, connections) = ((index, host), BTreeMap::new());
        Self {
            client,
            numbers,
            connections,
        }
    }

    /// A socket has changed.
    pub(super) fn notice(&mut self, id: ConnectionId, run: &mut Shared<'_>) {
        while let Some(input) = self
            .connections
            .get_mut(&id)
            .and_then(|it| it.next(id, run))
        {
            if input == ClientInput::Broken(id) {
                self.close(id, run);
            }
            self.handle(input, run);
        }
    }

    pub(super) fn handle(&mut self, input: ClientInput, run: &mut Shared<'_>) {
        let mut actions = Vec::new();
        self.client.handle(run.now_us, input, &mut actions);
        for action in actions {
            match action {
                ClientAction::Connect {
                    connection,
                    address,
                } => {
                    let (owner, to) = (
                        Owner::Client(self.numbers.0, connection),
                        run.net.addresses.of_client(address.into()),
                    );
                    self.connections
                        .insert(connection, Connection::open(owner, self.numbers.1, to, run));
                }
                ClientAction::Send {
                    connection,
                    command,
                } => {
                    self.connections
                        .get(&connection)
                        .into_iter()
                        .for_each(|it| it.send(&command, run));
                }
                ClientAction::Close { connection } => self.close(connection, run),
                ClientAction::Done(operation) => {
                    run.recorder.borrow_mut().operation(run.now_us, operation)
                }
            }
        }
    }

    fn close(&mut self, id: ConnectionId, run: &mut Shared<'_>) {
        if let Some(connection) = self.connections.remove(&id) {
            run.net.sockets.close(connection.socket, run.now_us);
        }
    }
}

/// Sends each command on a new connection, as `redis-cli` does.
#[derive(Default)]
pub(super) struct Operator {
    open: BTreeMap<CommandId, Request>,
}

struct Request {
    connection: Connection,
    /// Those that authenticate, and then the command itself.
    commands: Vec<CommandLine>,
    replies: usize,
    until_us: u64,
}

impl Operator {
    pub(super) fn send(
        &mut self,
        id: CommandId,
        (host, to): (HostNumber, SocketAddr),
        command: CommandLine,
        timeout_us: u64,
        run: &mut Shared<'_>,
    ) {
        let request = Request {
            connection: Connection::open(Owner::Operator(id), host, to, run),
            commands: run.access.of_operator.commands().chain([command]).collect(),
            replies: 0,
            until_us: run.now_us.saturating_add(timeout_us),
        };
        self.open.insert(id, request);
    }

    pub(super) fn next_us(&self) -> u64 {
        self.open
            .values()
            .map(|it| it.until_us)
            .min()
            .unwrap_or(NEVER)
    }

    pub(super) fn give_up_late_commands(&mut self, run: &mut Shared<'_>) {
        while let Some((&id, _)) = self.open.iter().find(|(_, it)| it.until_us <= run.now_us) {
            self.end(id, operator::NO_ANSWER.to_owned(), true, run);
        }
    }

    /// A socket has changed.
    pub(super) fn notice(&mut self, id: CommandId, run: &mut Shared<'_>) {
        while let Some(request) = self.open.get_mut(&id)
            && let Some(input) = request.connection.next(ConnectionId(0), run)
        {
            match input {
                ClientInput::Connected(_) => request
                    .commands
                    .iter()
                    .for_each(|it| request.connection.send(it, run)),
                ClientInput::Reply(..) if request.replies + 1 < request.commands.len() => {
                    request.replies += 1
                }
                ClientInput::Reply(_, reply) => self.end(
                    id,
                    operator::show(&reply),
                    matches!(reply, Reply::Error(_)),
                    run,
                ),
                ClientInput::Broken(_) | ClientInput::Wake => {
                    let is_refused = run.net.sockets.get(request.connection.socket).error
                        == Some(SocketError::Refused);
                    let text = if is_refused {
                        "cannot connect"
                    } else {
                        operator::CONNECTION_LOST
                    };
                    self.end(id, text.to_owned(), true, run);
                }
            }
        }
    }

    fn end(&mut self, id: CommandId, text: String, failed: bool, run: &mut Shared<'_>) {
        if let Some(request) = self.open.remove(&id) {
            run.net.sockets.close(request.connection.socket, run.now_us);
            run.recorder
                .borrow_mut()
                .answered(id, Answer { text, failed });
        }
    }
}
