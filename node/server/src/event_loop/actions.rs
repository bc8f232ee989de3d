//! Carries out the node's actions, in their order.

use std::net::SocketAddr;

use bytes::BytesMut;
use redrill_node::{
    Action, ClientId, ConfigRewrite, FullResync, Input, LinkId, Message, SleepReason, StateFile,
    ToDisk, ToMaster, ToReplica,
};
use redrill_node::{bus, formats::resp};

use super::descriptors::Kind;
use super::{EventLoop, Exit, ServeError, limits, snapshot};
use crate::clock::Clock;
use crate::control::ConnectionId;
use crate::disk::{Disk, Replace};
use crate::file_system::os_error_text;
use crate::network::Network;
use crate::observer::Observer;
use crate::ready::Token;

impl<N: Network, C: Clock, D: Disk, O: Observer> EventLoop<N, C, D, O> {
    /// Passes an input to the node and carries out the actions that it returns.
    pub(super) async fn handle_input(&mut self, input: Input) -> Result<(), Exit> {
        let mut actions = std::mem::take(&mut self.actions);
        let mut next = Some(input);
        while let Some(input) = next {
            self.control.handle(self.clock.now(), input, &mut actions);
            for action in actions.drain(..) {
                self.execute(action).await?;
            }
            // The results of these actions come before any other input.
            next = self.pending_inputs.pop_front();
        }
        self.actions = actions;
        Ok(())
    }

    async fn execute(&mut self, action: Action) -> Result<(), Exit> {
        match action {
            Action::Persist { state, sync } => self.persist(&state, sync).await?,
            Action::ConnectLink { link, to } => self.connect(ConnectionId::Link(link), to),
            Action::SendBus { link, message } => self.send_bus(link, &message),
            Action::CloseLink { link } => self.close_by_id(ConnectionId::Link(link)),
            Action::Reply {
                client,
                reply,
                resp3,
            } => self.queue(ConnectionId::Client(client), |output| {
                resp::encode_reply(&reply, resp3, output);
            }),
            Action::CloseClient { client } => self.close_client(client),
            Action::Sleep { duration_us, why } => self.sleep(duration_us, why).await?,
            Action::Exchange(exchange) => {
                let outcome = self.exchange(&exchange).await?;
                self.pending_inputs
                    .push_back(Input::Exchanged(Box::new(outcome)));
                self.exchange_finished = true;
            }
            Action::ConnectMaster { to } => self.connect(ConnectionId::Master, to),
            Action::ToMaster(ToMaster::Command(command)) => {
                self.queue(ConnectionId::Master, |output| {
                    resp::encode_command(&command, output);
                })
            }
            Action::ToMaster(ToMaster::Newline) => self.queue(ConnectionId::Master, |output| {
                output.extend_from_slice(b"\n");
            }),
            Action::CloseMaster => self.close_by_id(ConnectionId::Master),
            Action::ConnectTarget { target, to } => self.connect(ConnectionId::Target(target), to),
            Action::ToTarget { target, command } => {
                self.queue(ConnectionId::Target(target), |output| {
                    resp::encode_command(&command, output);
                });
            }
            Action::CloseTarget { target } => self.close_by_id(ConnectionId::Target(target)),
            Action::ToReplica { client, what } => self.send_to_replica(client, &what),
            Action::ToDisk(what) => self.use_disk(what).await?,
            Action::Exit => self.exit_after_turn = true,
            Action::Note(fact) => self.observer.fact(self.clock.now(), fact),
            Action::Log { level, line } => self.observer.log(self.clock.now(), level, &line),
            Action::RewriteConfig { client } => self.rewrite_config(client),
        }
        Ok(())
    }

    /// Writes the state file. Output that was queued before this action is sent first. Output that
    /// is queued later is sent after the file is written, so that for example a vote is durable
    /// before it leaves.
    async fn persist(&mut self, state: &StateFile, sync: bool) -> Result<(), Exit> {
        self.flush();
        let content = state.state().to_text().into_bytes();
        self.observer.state_saving(self.clock.now(), &content, sync);
        let replace = if self.torn_state_file {
            Replace::InPlace
        } else {
            Replace::Atomic
        };
        let save = self.disk.save(content, replace, sync);
        match self.control.wait_for(save).await {
            Some(Ok(())) => {
                self.observer.state_saved(self.clock.now(), sync);
                Ok(())
            }
            Some(Err(error)) => Err(Exit::Failed(ServeError::SaveState(error))),
            None => Err(Exit::Killed),
        }
    }

    async fn use_disk(&mut self, what: ToDisk) -> Result<(), Exit> {
        match what {
            ToDisk::Append { commands, sync } => self.append(&commands, sync).await,
            ToDisk::Rewrite(rewrite) => {
                self.rewrite(*rewrite);
                Ok(())
            }
            ToDisk::Save(save) | ToDisk::Keep(save) => self.save(*save).await,
            ToDisk::StopAppending => self.stop_appending().await,
            ToDisk::Reload { commands } => self.reload(&commands).await,
        }
    }

    /// `CONFIG REWRITE`
    fn rewrite_config(&mut self, client: ClientId) {
        let config = self.control.with_node(|node| node.config().clone());
        let Some(config) = config else { return };
        let file = config.host.config_file.as_deref().unwrap_or_default();
        let written = (self.disk).edit_file(file.as_ref(), &mut |old| config.rewrite(old));
        let result = match written {
            Ok(()) => ConfigRewrite::Done,
            Err(error) => ConfigRewrite::Failed(os_error_text(&error).into()),
        };
        self.pending_inputs
            .push_back(Input::ConfigRewritten { client, result });
    }

    /// Blocks the whole event loop. The kernel still accepts connections and buffers their data.
    async fn sleep(&mut self, duration_us: u64, why: SleepReason) -> Result<(), Exit> {
        let now = self.clock.now();
        let until = now.mono.plus_us(duration_us);
        self.observer.sleeping(now, until, why);
        let sleep = self.clock.sleep_until(until);
        self.control.wait_for(sleep).await.ok_or(Exit::Killed)
    }
}

/// Output and connections.
impl<N: Network, C: Clock, D: Disk, O: Observer> EventLoop<N, C, D, O> {
    /// Writes all output that was queued since the last flush, as far as the kernel's send buffers
    /// have room (`handleClientsWithPendingWrites`).
    pub(super) fn flush(&mut self) {
        for index in 0..self.pending_writes.len() {
            let token = self.pending_writes[index];
            if let Some(descriptor) = self.descriptors.get_mut(token) {
                descriptor.write_pending = false;
                self.write(token);
            }
        }
        self.pending_writes.clear();
    }

    /// Writes a connection's queued output. Closes the connection if the node wants it closed and
    /// everything is sent.
    pub(super) fn write(&mut self, token: Token) {
        let Some(descriptor) = self.descriptors.get_mut(token) else {
            return;
        };
        if let Kind::Client(_, connection, client) = &mut descriptor.kind
            && client.snapshot.is_some()
        {
            snapshot::write(connection, client, &descriptor.readiness);
        }
        let Some(connection) = descriptor.kind.connection() else {
            return;
        };
        let before = connection.queued();
        connection.write();
        let (mut queued, has_failed) = (connection.queued(), connection.has_failed());
        if let Kind::Client(_, _, client) = &mut descriptor.kind {
            client.queued_snapshot_len =
                (client.queued_snapshot_len).saturating_sub(before - queued);
            queued += client.held_len();
            if queued < limits::UNCOUNTED_OUTPUT_LEN {
                client.over_soft_limit_since = None;
            }
        }
        let reported = std::mem::replace(&mut descriptor.queued_bytes, queued);
        if let (true, Some(id)) = (reported != queued, descriptor.kind.connection_id()) {
            self.control.set_queued_bytes(id, queued);
        }
        if let Kind::Client(_, _, client) = &descriptor.kind
            && client.closing
            && ((queued == 0 && client.snapshot.is_none()) || has_failed)
        {
            self.close(token);
        }
    }

    /// Closes a connection immediately. Queued output is lost.
    pub(super) fn close(&mut self, token: Token) {
        let Some(descriptor) = self.descriptors.remove(token) else {
            return;
        };
        if let (true, Some(id)) = (descriptor.queued_bytes > 0, descriptor.kind.connection_id()) {
            self.control.set_queued_bytes(id, 0);
        }
    }

    /// Adds a connection to the list that [`flush`](Self::flush) writes.
    pub(super) fn schedule_write(&mut self, token: Token) {
        if let Some(descriptor) = self.descriptors.get_mut(token)
            && !std::mem::replace(&mut descriptor.write_pending, true)
        {
            self.pending_writes.push(token);
        }
    }

    fn connect(&mut self, id: ConnectionId, to: SocketAddr) {
        self.close_by_id(id);
        let connecting = Box::pin(self.network.connect(to));
        self.descriptors
            .add(|_| Kind::Connecting(id, connecting, BytesMut::new()));
    }

    fn close_by_id(&mut self, id: ConnectionId) {
        if let Some(token) = self.descriptors.token(id) {
            self.close(token);
        }
    }

    /// Closes a client after its queued output is sent.
    fn close_client(&mut self, client: ClientId) {
        let Some(token) = self.descriptors.token(ConnectionId::Client(client)) else {
            return;
        };
        if let Some(Kind::Client(_, connection, state)) = self.descriptors.kind_mut(token) {
            if connection.has_failed() {
                return self.close(token);
            }
            state.closing = true;
            state.snapshot.take_if(|snapshot| !snapshot.closes);
            self.schedule_write(token);
        }
    }

    /// Lets `encode` append to a connection's output. Does nothing if the connection is closed.
    fn queue(&mut self, id: ConnectionId, encode: impl FnOnce(&mut BytesMut)) {
        let Some(token) = self.descriptors.token(id) else {
            return;
        };
        if let Some(output) = self.descriptors.output(token) {
            encode(output);
            let len = output.len();
            self.schedule_write(token);
            if let ConnectionId::Client(client) = id
                && len >= limits::UNCOUNTED_OUTPUT_LEN
            {
                self.enforce_output_limit(token, client);
            }
        }
    }

    fn send_bus(&mut self, link: LinkId, message: &Message) {
        self.queue(ConnectionId::Link(link), |output| {
            bus::encode(message, output)
        });
    }

    fn send_to_replica(&mut self, client: ClientId, what: &ToReplica) {
        match what {
            ToReplica::FullResync(resync) => {
                let FullResync { id, offset, .. } = &**resync;
                let head = if resync.announced {
                    format!("+FULLRESYNC {id} {offset}\r\n")
                } else {
                    String::new()
                };
                self.send_snapshot(client, &head, &resync.snapshot, resync.mark, resync.closes);
            }
            ToReplica::Announce { id, offset } => {
                self.queue(ConnectionId::Client(client), |output| {
                    output.extend_from_slice(format!("+FULLRESYNC {id} {offset}\r\n").as_bytes());
                });
            }
            ToReplica::Newline => self.queue(ConnectionId::Client(client), |output| {
                output.extend_from_slice(b"\n");
            }),
            ToReplica::Release => self.release_held_output(client),
            ToReplica::Continue { id } => self.queue(ConnectionId::Client(client), |output| {
                output.extend_from_slice(format!("+CONTINUE {id}\r\n").as_bytes());
            }),
            ToReplica::Stream(command) => self.queue(ConnectionId::Client(client), |output| {
                resp::encode_command(command, output);
            }),
        }
    }
}
