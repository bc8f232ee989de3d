//! The turmoil host on which all clients and the operator run. In the
//! [`Network`](crate::network::Network) each of them still has a host of its own.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::future::{Future, poll_fn};
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use bytes::{Buf, BytesMut};
use redrill_node::formats::resp::{ReplyDecoder, encode_command};
use redrill_node::{CommandLine, Reply};
use redrill_server::{Network, Stream};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf};
use tokio::task::spawn_local;
use tokio::time::{Instant, Sleep};

use super::host::{RunContext, run_kernel};
use super::socket::{HostNetwork, Socket};
use super::tcp_layer::KernelIndex;
use super::time::HostTime;
use crate::client::operator;
use crate::client::{Client, ClientAction, ClientInput, ConnectionId, Logins};
use crate::director::world::CommandId;
use crate::log::recorder::Answer;
use crate::machine::network::HostNumber;

/// What the world wants to start on this host.
#[derive(Debug, Default)]
pub(super) struct RequestQueue {
    requests: RefCell<VecDeque<Request>>,
    waker: RefCell<Option<Waker>>,
}

#[derive(Debug)]
pub(super) enum Request {
    /// Starts a workload client.
    StartClient {
        /// The client's host in the network.
        host: HostNumber,
        client: Rc<SharedClient>,
    },
    /// Sends an operator's command to a node.
    OperatorCommand {
        /// The operator's host in the network.
        host: HostNumber,
        command_id: CommandId,
        to: SocketAddr,
        command: CommandLine,
        timeout_us: u64,
    },
}

/// A client, shared by the world and the client's task.
#[derive(Debug)]
pub(super) struct SharedClient {
    pub(super) state: RefCell<Client>,
    waker: RefCell<Option<Waker>>,
}

impl RequestQueue {
    pub(super) fn push(&self, request: Request) {
        self.requests.borrow_mut().push_back(request);
        if let Some(waker) = self.waker.borrow_mut().take() {
            waker.wake();
        }
    }

    async fn next(&self) -> Request {
        poll_fn(|context| match self.requests.borrow_mut().pop_front() {
            Some(request) => Poll::Ready(request),
            None => {
                *self.waker.borrow_mut() = Some(context.waker().clone());
                Poll::Pending
            }
        })
        .await
    }
}

impl SharedClient {
    pub(super) fn new(client: Client) -> Rc<Self> {
        Rc::new(Self {
            state: RefCell::new(client),
            waker: RefCell::new(None),
        })
    }

    /// Wakes the client's task after the world has changed the client.
    pub(super) fn wake(&self) {
        if let Some(waker) = self.waker.borrow_mut().take() {
            waker.wake();
        }
    }
}

/// Runs this host. Never returns.
pub(super) async fn run_clients_host(
    requests: Rc<RequestQueue>,
    kernel: KernelIndex,
    run: RunContext,
) {
    let time = HostTime::at_beginning();
    spawn_local(run_kernel(Rc::clone(&run.tcp_layer), kernel, time));
    loop {
        let request = requests.next().await;
        let network = |host| HostNetwork {
            tcp_layer: Rc::clone(&run.tcp_layer),
            address_book: Rc::clone(&run.address_book),
            host,
            kernel,
            time,
        };
        match request {
            Request::StartClient { host, client } => {
                client
                    .state
                    .borrow_mut()
                    .log_in_with(run.plan.logins.clone());
                let task = ClientTask::new(client, network(host), run.clone());
                spawn_local(task.run());
            }
            Request::OperatorCommand {
                host,
                command_id,
                to,
                command,
                timeout_us,
            } => {
                let (network, recorder) = (network(host), Rc::clone(&run.recorder));
                let asking = ask(network, to, run.plan.logins.clone(), command);
                spawn_local(async move {
                    let until = time.instant(time.now_us() + timeout_us);
                    let asked = tokio::time::timeout_at(until, asking).await;
                    let answer = match asked {
                        Ok(Ok(reply)) => Answer {
                            text: operator::show(&reply),
                            failed: matches!(reply, Reply::Error(_)),
                        },
                        Ok(Err(error)) => Answer {
                            text: if error.kind() == io::ErrorKind::ConnectionRefused {
                                "cannot connect".to_owned()
                            } else {
                                operator::CONNECTION_LOST.to_owned()
                            },
                            failed: true,
                        },
                        Err(_) => Answer {
                            text: operator::NO_ANSWER.to_owned(),
                            failed: true,
                        },
                    };
                    recorder.borrow_mut().answered(command_id, answer);
                });
            }
        }
    }
}

/// Authenticates on a new connection, sends one command and waits for the reply.
async fn ask(
    network: HostNetwork,
    to: SocketAddr,
    logins: Logins,
    command: CommandLine,
) -> io::Result<Reply> {
    let mut stream = network.connect(to).await?;
    stream.set_nodelay(true)?;
    let mut bytes = BytesMut::new();
    for command in logins.commands().chain([command]) {
        encode_command(&command, &mut bytes);
    }
    stream.write_all(&bytes).await?;
    bytes.clear();
    for _ in logins.commands() {
        read_reply(&mut stream, &mut bytes).await?;
    }
    read_reply(&mut stream, &mut bytes).await
}

async fn read_reply(stream: &mut Socket, input: &mut BytesMut) -> io::Result<Reply> {
    let mut replies = ReplyDecoder::default();
    loop {
        if let Some(reply) = replies.next(input).map_err(io::Error::other)? {
            return Ok(reply);
        }
        if stream.read_buf(input).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
}

/// Runs a client on real sockets.
struct ClientTask {
    client: Rc<SharedClient>,
    network: HostNetwork,
    run: RunContext,
    connections: BTreeMap<ConnectionId, ClientConnection>,
    sleep: Pin<Box<Sleep>>,
    sleep_until: Option<Instant>,
    actions: Vec<ClientAction>,
}

enum ClientConnection {
    Connecting(Pin<Box<dyn Future<Output = io::Result<Socket>>>>),
    Connected {
        stream: Socket,
        input: BytesMut,
        replies: ReplyDecoder,
        output: BytesMut,
    },
}

enum ConnectionEvent {
    Connected,
    Broken,
    Reply(Reply),
}

impl ClientTask {
    fn new(client: Rc<SharedClient>, network: HostNetwork, run: RunContext) -> Self {
        let sleep = Box::pin(tokio::time::sleep_until(network.time.instant(0)));
        Self {
            client,
            network,
            run,
            connections: BTreeMap::new(),
            sleep,
            sleep_until: None,
            actions: Vec::new(),
        }
    }

    async fn run(mut self) {
        poll_fn(|context| {
            *self.client.waker.borrow_mut() = Some(context.waker().clone());
            while self.turn(context) {}
            Poll::<()>::Pending
        })
        .await;
    }

    /// Gives the client at most one input. Returns false if there is none.
    fn turn(&mut self, context: &mut Context<'_>) -> bool {
        if self.is_wake_due(context) {
            self.handle(ClientInput::Wake);
            return true;
        }
        let event = self
            .connections
            .iter_mut()
            .find_map(
                |(&connection, client_connection)| match client_connection.poll(context) {
                    Poll::Ready(event) => Some((connection, event)),
                    Poll::Pending => None,
                },
            );
        let Some((connection, event)) = event else {
            return false;
        };
        match event {
            ConnectionEvent::Connected => self.handle(ClientInput::Connected(connection)),
            ConnectionEvent::Broken => {
                self.connections.remove(&connection);
                self.handle(ClientInput::Broken(connection));
            }
            ConnectionEvent::Reply(reply) => self.handle(ClientInput::Reply(connection, reply)),
        }
        true
    }

    fn is_wake_due(&mut self, context: &mut Context<'_>) -> bool {
        let wake_us = self.client.state.borrow().next_wake_us();
        if wake_us <= self.network.time.now_us() {
            return true;
        }
        if wake_us == u64::MAX {
            self.sleep_until = None;
            return false;
        }
        let until = self.network.time.instant(wake_us);
        if self.sleep_until != Some(until) {
            self.sleep_until = Some(until);
            self.sleep.as_mut().reset(until);
        }
        self.sleep.as_mut().poll(context).is_ready()
    }

    fn handle(&mut self, input: ClientInput) {
        let now_us = self.network.time.now_us();
        let mut actions = std::mem::take(&mut self.actions);
        self.client
            .state
            .borrow_mut()
            .handle(now_us, input, &mut actions);
        for action in actions.drain(..) {
            self.carry_out(now_us, action);
        }
        self.actions = actions;
    }

    fn carry_out(&mut self, now_us: u64, action: ClientAction) {
        match action {
            ClientAction::Connect {
                connection,
                address,
            } => {
                let address = self.run.address_book.of_client(usize::from(address));
                let connecting = Box::pin(self.network.connect(address));
                self.connections
                    .insert(connection, ClientConnection::Connecting(connecting));
            }
            ClientAction::Send {
                connection,
                command,
            } => {
                if let Some(ClientConnection::Connected { output, .. }) =
                    self.connections.get_mut(&connection)
                {
                    encode_command(&command, output);
                }
            }
            ClientAction::Close { connection } => {
                self.connections.remove(&connection);
            }
            ClientAction::Done(operation) => {
                let mut recorder = self.run.recorder.borrow_mut();
                recorder.operation(now_us, operation);
            }
        }
    }
}

impl ClientConnection {
    fn poll(&mut self, context: &mut Context<'_>) -> Poll<ConnectionEvent> {
        match self {
            Self::Connecting(connecting) => {
                let Poll::Ready(connected) = connecting.as_mut().poll(context) else {
                    return Poll::Pending;
                };
                let connected = connected.and_then(|mut stream| {
                    stream.set_nodelay(true)?;
                    Ok(stream)
                });
                Poll::Ready(match connected {
                    Ok(stream) => {
                        let (input, output) = (BytesMut::new(), BytesMut::new());
                        *self = Self::Connected {
                            stream,
                            input,
                            replies: ReplyDecoder::default(),
                            output,
                        };
                        ConnectionEvent::Connected
                    }
                    Err(_) => ConnectionEvent::Broken,
                })
            }
            Self::Connected {
                stream,
                input,
                replies,
                output,
            } => {
                while !output.is_empty() {
                    match Pin::new(&mut *stream).poll_write(context, output) {
                        Poll::Ready(Ok(taken)) => output.advance(taken),
                        Poll::Ready(Err(_)) => return Poll::Ready(ConnectionEvent::Broken),
                        Poll::Pending => break,
                    }
                }
                loop {
                    match replies.next(input) {
                        Ok(Some(reply)) => return Poll::Ready(ConnectionEvent::Reply(reply)),
                        Ok(None) => (),
                        Err(_) => return Poll::Ready(ConnectionEvent::Broken),
                    }
                    match fill(stream, input, context) {
                        Poll::Ready(Ok(0)) | Poll::Ready(Err(_)) => {
                            return Poll::Ready(ConnectionEvent::Broken);
                        }
                        Poll::Ready(Ok(_)) => (),
                        Poll::Pending => return Poll::Pending,
                    }
                }
            }
        }
    }
}

/// Reads what is available and returns the number of bytes.
fn fill(
    stream: &mut Socket,
    input: &mut BytesMut,
    context: &mut Context<'_>,
) -> Poll<io::Result<usize>> {
    let mut chunk = [0; 16 << 10];
    let mut read = ReadBuf::new(&mut chunk);
    match Pin::new(stream).poll_read(context, &mut read) {
        Poll::Ready(Ok(())) => {
            input.extend_from_slice(read.filled());
            Poll::Ready(Ok(read.filled().len()))
        }
        Poll::Ready(Err(error)) => Poll::Ready(Err(error)),
        Poll::Pending => Poll::Pending,
    }
}
