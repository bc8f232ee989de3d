//! The clients of the workload, and the operator's commands.

use redrill_node::{CommandLine, Reply};

use super::connection_table::{ConnectionHandle, Owner};
use super::message::Message;
use super::message_connection::ReadResult;
use super::simulation::{ScheduledEvent, Simulation};
use crate::client::operator;
use crate::client::{Client, ClientAction, ClientInput, ConnectionId};
use crate::director::world::CommandId;
use crate::log::recorder::Answer;
use crate::log::trace::NodeNumber;
use crate::machine::network::{HostNumber, Port};
use crate::machine::tcp::{NEVER, Side};

/// A client of the workload and its connections.
#[derive(Debug)]
pub(super) struct ClientHost {
    pub(super) client: Client,
    host: HostNumber,
    /// By [`ConnectionId`].
    connections: Vec<Option<ConnectionHandle>>,
    /// What the client's timer is set to; [`NEVER`] if it is not set.
    wake_at_us: u64,
}

impl ClientHost {
    fn remove_connection(&mut self, id: ConnectionId) -> Option<ConnectionHandle> {
        self.connections.get_mut(id.0 as usize)?.take()
    }
}

/// Clients.
impl Simulation {
    /// Adds a client and returns its number. It starts by itself.
    pub(super) fn add_client(&mut self, mut client: Client, host: HostNumber) -> u16 {
        client.log_in_with(self.logins.clone());
        let wake_at_us = client.next_wake_us().max(self.now_us);
        let number = self.clients.len() as u16;
        if wake_at_us != NEVER {
            self.queue.set_timer(self.client_timer(number), wake_at_us);
        }
        self.clients.push(ClientHost {
            client,
            host,
            connections: Vec::new(),
            wake_at_us,
        });
        number
    }

    /// Multiplies the rate of a client.
    pub(super) fn set_rate_factor(&mut self, number: u16, factor: f64) {
        let now_us = self.now_us;
        self.clients[usize::from(number)]
            .client
            .set_rate_factor(now_us, factor);
        self.schedule_client(number);
    }

    pub(super) fn on_client_timer(&mut self, number: u16) {
        self.clients[usize::from(number)].wake_at_us = NEVER;
        self.run_client(number, ClientInput::Wake);
    }

    /// Gives a client an input and carries out its actions.
    pub(super) fn run_client(&mut self, number: u16, input: ClientInput) {
        let mut written = std::mem::take(&mut self.written_by_client);
        self.handle_client_input(number, input, &mut written);
        self.flush_client(number, written);
    }

    /// Carries out a client's actions, but only adds the connections it writes on to `written`.
    /// Several commands then leave in one segment.
    fn handle_client_input(
        &mut self,
        number: u16,
        input: ClientInput,
        written: &mut Vec<ConnectionHandle>,
    ) {
        let mut actions = std::mem::take(&mut self.client_actions);
        let now_us = self.now_us;
        self.clients[usize::from(number)]
            .client
            .handle(now_us, input, &mut actions);
        for action in actions.drain(..) {
            self.run_client_action(number, action, written);
        }
        self.client_actions = actions;
    }

    fn flush_client(&mut self, number: u16, mut written: Vec<ConnectionHandle>) {
        for handle in written.drain(..) {
            self.flush(handle, Side::Opener);
        }
        self.written_by_client = written;
        self.schedule_client(number);
    }

    fn schedule_client(&mut self, number: u16) {
        let host = &mut self.clients[usize::from(number)];
        let wake_at_us = host.client.next_wake_us();
        if wake_at_us != NEVER && wake_at_us != host.wake_at_us {
            let wake_at_us = wake_at_us.max(self.now_us);
            host.wake_at_us = wake_at_us;
            self.queue.set_timer(self.client_timer(number), wake_at_us);
        }
    }

    /// The timers of clients are numbered after those of nodes.
    fn client_timer(&self, client: u16) -> u16 {
        self.hosts.len() as u16 + client
    }

    fn run_client_action(
        &mut self,
        number: u16,
        action: ClientAction,
        written: &mut Vec<ConnectionHandle>,
    ) {
        let host = &mut self.clients[usize::from(number)];
        match action {
            ClientAction::Connect {
                connection,
                address,
            } => {
                let owner = Owner::WorkloadClient(number, connection);
                let from = host.host;
                let to = self.host_at(address);
                let handle = self.connect(from, to, Port::Client, owner, true);
                let connections = &mut self.clients[usize::from(number)].connections;
                let index = connection.0 as usize;
                connections.resize(connections.len().max(index + 1), None);
                connections[index] = Some(handle);
            }
            ClientAction::Send {
                connection,
                command,
            } => {
                if let Some(&Some(handle)) = host.connections.get(connection.0 as usize) {
                    self.write(handle, Side::Opener, Message::Command(command));
                    if !written.contains(&handle) {
                        written.push(handle);
                    }
                }
            }
            ClientAction::Close { connection } => {
                if let Some(handle) = host.remove_connection(connection) {
                    self.flush(handle, Side::Opener);
                    self.close(handle, Side::Opener);
                }
            }
            ClientAction::Done(operation) => {
                let mut recorder = self.recorder.borrow_mut();
                recorder.operation(self.now_us, operation);
            }
        }
    }

    pub(super) fn on_client_readable(
        &mut self,
        number: u16,
        connection: ConnectionId,
        handle: ConnectionHandle,
    ) {
        self.read_socket(handle, Side::Opener, u64::MAX);
        let mut written = std::mem::take(&mut self.written_by_client);
        let has_ended = loop {
            match self.next_message(handle, Side::Opener) {
                ReadResult::Message {
                    message: Message::Reply(reply),
                    ..
                } => {
                    let input = ClientInput::Reply(connection, reply);
                    self.handle_client_input(number, input, &mut written);
                }
                // Servers send only replies to clients.
                ReadResult::Message {
                    message:
                        Message::Bus(_)
                        | Message::Command(_)
                        | Message::FullResync(_)
                        | Message::Announce(..)
                        | Message::Newline
                        | Message::Continue(_)
                        | Message::Stream(_),
                    ..
                } => {}
                ReadResult::Empty | ReadResult::MoreToRead => break false,
                ReadResult::Closed | ReadResult::Broken(_) => break true,
            }
        };
        self.flush_client(number, written);
        if has_ended {
            self.on_client_disconnected(number, connection, handle);
        }
    }

    /// A client's connection has ended, or could not be established.
    pub(super) fn on_client_disconnected(
        &mut self,
        number: u16,
        connection: ConnectionId,
        handle: ConnectionHandle,
    ) {
        self.clients[usize::from(number)].remove_connection(connection);
        self.close(handle, Side::Opener);
        self.run_client(number, ClientInput::Broken(connection));
    }
}

/// The operator.
impl Simulation {
    /// Sends a command to a node on a new connection. The answer goes to the recorder.
    pub(super) fn send_operator_command(
        &mut self,
        command_id: CommandId,
        from: HostNumber,
        node: NodeNumber,
        command: CommandLine,
        timeout_us: u64,
    ) {
        let logins = self.logins.clone();
        self.open_commands
            .insert(command_id, logins.commands().len());
        let handle = self.connect(from, node, Port::Client, Owner::Operator(command_id), true);
        for command in logins.commands().chain([command]) {
            self.write(handle, Side::Opener, Message::Command(command));
        }
        let until_us = self.now_us.saturating_add(timeout_us);
        let timeout = ScheduledEvent::OperatorTimeout(command_id, handle);
        self.queue.push(until_us, timeout);
    }

    pub(super) fn on_operator_readable(&mut self, command_id: CommandId, handle: ConnectionHandle) {
        self.read_socket(handle, Side::Opener, u64::MAX);
        let mut next = self.next_message(handle, Side::Opener);
        while let ReadResult::Message { .. } = next
            && let Some(logins @ 1..) = self.open_commands.get_mut(&command_id)
        {
            *logins -= 1;
            next = self.next_message(handle, Side::Opener);
        }
        match next {
            ReadResult::Message {
                message: Message::Reply(reply),
                ..
            } => {
                self.close(handle, Side::Opener);
                let failed = matches!(reply, Reply::Error(_));
                self.record_answer(command_id, operator::show(&reply), failed);
            }
            ReadResult::Closed | ReadResult::Broken(_) => {
                self.fail_operator_command(command_id, handle, operator::CONNECTION_LOST);
            }
            ReadResult::Message { .. } | ReadResult::Empty | ReadResult::MoreToRead => {}
        }
    }

    /// Ends an operator's command without a reply. Does nothing if the command already has its
    /// answer.
    pub(super) fn fail_operator_command(
        &mut self,
        command_id: CommandId,
        handle: ConnectionHandle,
        why: &'static str,
    ) {
        if self.connections.owner(handle, Side::Opener) == Owner::Operator(command_id) {
            self.close(handle, Side::Opener);
        }
        // The connection may have ended unnoticed, for example with the power of its host. The
        // operator still gives up after the timeout.
        self.record_answer(command_id, why.to_owned(), true);
    }

    fn record_answer(&mut self, command_id: CommandId, text: String, failed: bool) {
        if self.open_commands.remove(&command_id).is_some() {
            let answer = Answer { text, failed };
            self.recorder.borrow_mut().answered(command_id, answer);
        }
    }
}
