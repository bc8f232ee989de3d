//! Polls for ready descriptors and serves them: accepts, connects and reads.

use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use bytes::BytesMut;
use redrill_node::{
    ClientCut, ClientId, FromMaster, FromTarget, Input, LinkFailure, LinkId, Mono, Node, Quirk,
    TargetId,
};
use redrill_node::{bus, formats::resp};

use super::descriptors::{ClientState, Kind, Role};
use super::{EventLoop, Exit};
use crate::clock::Clock;
use crate::connection::{Connection, Read, link_failure};
use crate::control::{ConnectionId, ExitRequest};
use crate::disk::Disk;
use crate::master_stream::MasterStream;
use crate::network::{Accepted, Listener, Network};
use crate::observer::Observer;
use crate::ready::Token;

/// How much is read from a client or a master per turn, bytes (`PROTO_IOBUF_LEN`).
const CLIENT_READ_LEN: usize = 16 << 10;

/// How much is read from a bus link per turn, bytes. Redis has no such limit: it reads until the
/// kernel's receive buffer is empty, so a peer that sends fast enough can block it forever.
const LINK_READ_LEN: usize = 4 << 20;

#[derive(Clone, Copy, PartialEq, Eq)]
enum PollResult {
    /// Descriptors are ready.
    Ready,
    TimedOut,
    /// The poll was interrupted by a signal (`EINTR`). No descriptor is served in this turn, even if
    /// some are ready.
    Interrupted,
}

impl<N: Network, C: Clock, D: Disk, O: Observer> EventLoop<N, C, D, O> {
    /// Polls until a descriptor is ready or the clock shows `ends_at`, and serves all ready
    /// descriptors.
    pub(super) async fn poll_and_read(&mut self, ends_at: Mono) -> Result<(), Exit> {
        self.turn += 1;
        if self.poll(ends_at).await? != PollResult::Ready {
            return Ok(());
        }
        let mut reported = std::mem::take(&mut self.reported);
        self.ready.take(&mut reported);
        self.sort_like_epoll(&mut reported);
        for token in reported.drain(..) {
            self.serve(token).await?;
        }
        self.reported = reported;
        Ok(())
    }

    /// Waits until a descriptor is ready, the timeout expires, or the process is thawed or asked to
    /// exit.
    async fn poll(&mut self, ends_at: Mono) -> Result<PollResult, Exit> {
        let freeze_count = self.control.freeze_count();
        if !self.ready.is_empty() || self.clock.now().mono >= ends_at {
            // We do not have to wait, but the async runtime must run once to report the other
            // descriptors that are ready.
            tokio::task::yield_now().await;
        }
        std::future::poll_fn(|context| {
            self.control.register_waker(context.waker());
            if self.control.exit_request() == Some(ExitRequest::Kill) {
                return Poll::Ready(Err(Exit::Killed));
            }
            if self.control.is_frozen() {
                return Poll::Pending;
            }
            if self.control.freeze_count() > freeze_count || self.control.exit_request().is_some() {
                return Poll::Ready(Ok(PollResult::Interrupted));
            }
            if !self.ready.wait(context.waker()) {
                return Poll::Ready(Ok(PollResult::Ready));
            }
            self.timer
                .poll_due(&self.clock, ends_at, context)
                .map(|()| Ok(PollResult::TimedOut))
        })
        .await
    }

    /// Sorts descriptors in the order in which a level-triggered `epoll` reports them: first those
    /// that the last poll reported, in the same order, because the kernel puts them back on its ready
    /// list; then the others in the order in which they became ready.
    fn sort_like_epoll(&mut self, reported: &mut [Token]) {
        let last_turn = self.turn - 1;
        let descriptors = &mut self.descriptors;
        reported.sort_by_cached_key(|&token| match descriptors.get_mut(token) {
            Some(descriptor) if descriptor.last_reported.0 == last_turn => {
                descriptor.last_reported.1
            }
            Some(_) | None => usize::MAX,
        });
        for (index, &token) in reported.iter().enumerate() {
            if let Some(descriptor) = descriptors.get_mut(token) {
                descriptor.last_reported = (self.turn, index);
            }
        }
    }

    /// Serves one ready descriptor. Does nothing if an earlier descriptor of this turn caused it to
    /// be closed.
    async fn serve(&mut self, token: Token) -> Result<(), Exit> {
        let Some(descriptor) = self.descriptors.get_mut(token) else {
            return Ok(());
        };
        match descriptor.kind.role() {
            Role::ClientListener | Role::BusListener => self.accept(token).await?,
            Role::Connecting(id) => self.finish_connecting(token, id).await?,
            Role::Task => self.poll_task(token).await?,
            Role::Connected(ConnectionId::Link(link)) => self.read_link(token, link).await?,
            Role::Connected(ConnectionId::Client(client)) => {
                self.read_client(token, client).await?
            }
            Role::Connected(ConnectionId::Master) => self.read_master(token).await?,
            Role::Connected(ConnectionId::Target(target)) => {
                self.read_target(token, target).await?
            }
        }
        // The descriptor may be ready because the kernel's send buffer has room again.
        if let Some(descriptor) = self.descriptors.get_mut(token)
            && let Some(connection) = descriptor.kind.connection()
            && connection.queued() > 0
            && !descriptor.write_pending
        {
            self.write(token);
        }
        Ok(())
    }

    async fn accept(&mut self, token: Token) -> Result<(), Exit> {
        let is_for_clients = (self.descriptors.get_mut(token))
            .is_some_and(|descriptor| matches!(descriptor.kind, Kind::ClientListener(_)));
        let limit = match is_for_clients {
            true => self.limits.accepts,
            false => self.limits.link_accepts,
        };
        for _ in 0..limit {
            let Some(descriptor) = self.descriptors.get_mut(token) else {
                return Ok(());
            };
            let waker = Waker::from(Arc::clone(&descriptor.readiness));
            let mut context = Context::from_waker(&waker);
            match &mut descriptor.kind {
                Kind::ClientListener(listener) => match listener.poll_accept(&mut context) {
                    Poll::Ready(Ok(accepted)) => self.client_accepted(accepted).await?,
                    Poll::Ready(Err(error)) => tracing::debug!(%error, "accepting a client"),
                    Poll::Pending => return Ok(()),
                },
                Kind::BusListener(listener) => match listener.poll_accept(&mut context) {
                    Poll::Ready(Ok(accepted)) => self.link_accepted(accepted).await?,
                    Poll::Ready(Err(error)) => tracing::debug!(%error, "accepting a bus link"),
                    Poll::Pending => return Ok(()),
                },
                Kind::Connecting(..)
                | Kind::Link(..)
                | Kind::Client(..)
                | Kind::Master(..)
                | Kind::Target(..)
                | Kind::Task(_) => {
                    return Ok(());
                }
            }
        }
        self.mark_ready(token);
        Ok(())
    }

    async fn client_accepted(&mut self, accepted: Accepted<N::Stream>) -> Result<(), Exit> {
        self.last_client += 1;
        let client = ClientId(self.last_client);
        let limits = self.limits;
        self.descriptors.add(|readiness| {
            let mut connection = Connection::new(accepted.stream, readiness, BytesMut::new());
            connection.set_nodelay(true);
            if limits.keepalive_s > 0 {
                connection.set_keepalive(limits.keepalive_s);
            }
            Kind::Client(client, connection, ClientState::default())
        });
        let (peer, local) = (accepted.peer, accepted.local.ip());
        self.observer
            .client_accepted(self.clock.now(), client, peer);
        self.handle_input(Input::ClientAccepted {
            client,
            peer,
            local,
        })
        .await
    }

    async fn link_accepted(&mut self, accepted: Accepted<N::Stream>) -> Result<(), Exit> {
        let link = LinkId(self.next_accepted_link);
        self.next_accepted_link += 2;
        self.descriptors.add(|readiness| {
            let mut connection = Connection::new(accepted.stream, readiness, BytesMut::new());
            connection.set_nodelay(true);
            Kind::Link(link, connection, bus::Decoder::new())
        });
        let (peer, local) = (accepted.peer.ip(), accepted.local.ip());
        self.handle_input(Input::LinkAccepted { link, peer, local })
            .await
    }

    /// Checks whether an outgoing connection is established.
    async fn finish_connecting(&mut self, token: Token, id: ConnectionId) -> Result<(), Exit> {
        let Some(descriptor) = self.descriptors.get_mut(token) else {
            return Ok(());
        };
        let Kind::Connecting(_, connecting, output) = &mut descriptor.kind else {
            return Ok(());
        };
        let waker = Waker::from(Arc::clone(&descriptor.readiness));
        let stream = match connecting.as_mut().poll(&mut Context::from_waker(&waker)) {
            Poll::Ready(Ok(stream)) => stream,
            Poll::Ready(Err(error)) => {
                return self
                    .connection_closed(token, id, link_failure(&error))
                    .await;
            }
            Poll::Pending => return Ok(()),
        };
        let output = std::mem::take(output);
        let has_output = !output.is_empty();
        let connection = Connection::new(stream, Arc::clone(&descriptor.readiness), output);
        let limits = self.control.with_node(|node| node.config().limits);
        let (kind, up) = match id {
            ConnectionId::Link(link) => (
                Kind::Link(link, connection, bus::Decoder::new()),
                Input::LinkUp { link },
            ),
            ConnectionId::Master => (
                Kind::Master(connection, MasterStream::new(limits.unwrap_or_default())),
                Input::Master(FromMaster::Up),
            ),
            ConnectionId::Target(target) => (
                Kind::Target(target, connection, resp::ReplyDecoder::default()),
                Input::Target {
                    target,
                    event: FromTarget::Up,
                },
            ),
            // The server accepts clients. It never connects to them.
            ConnectionId::Client(_) => return Ok(()),
        };
        descriptor.kind = kind;
        descriptor.readiness.mark_ready();
        if has_output {
            self.schedule_write(token);
        }
        self.handle_input(up).await
    }

    /// Reads a bus link until the kernel's receive buffer is empty (`clusterReadHandler`).
    async fn read_link(&mut self, token: Token, link: LinkId) -> Result<(), Exit> {
        let mut read_len = 0;
        loop {
            let Some(Kind::Link(_, connection, decoder)) = self.descriptors.kind_mut(token) else {
                return Ok(());
            };
            match decoder.next(&mut connection.input) {
                Ok(Some(message)) => {
                    let message = message.into();
                    self.handle_input(Input::Bus { link, message }).await?;
                }
                Ok(None) if read_len >= LINK_READ_LEN => {
                    self.mark_ready(token);
                    return Ok(());
                }
                Ok(None) => match connection.read(&mut self.scratch) {
                    Read::Some(len) => read_len += len,
                    Read::WouldBlock => return Ok(()),
                    Read::Closed(why) => {
                        let id = ConnectionId::Link(link);
                        return self.connection_closed(token, id, why).await;
                    }
                },
                Err(error) => {
                    let fatal = error.is_fatal();
                    self.observer.bad_packet(self.clock.now(), link, &error);
                    self.handle_input(Input::BadPacket {
                        link,
                        error: Box::new(error),
                    })
                    .await?;
                    if fatal {
                        let why = LinkFailure::BadPacket;
                        let id = ConnectionId::Link(link);
                        return self.connection_closed(token, id, why).await;
                    }
                }
            }
        }
    }

    /// Reads once from a client and runs the complete commands (`readQueryFromClient`).
    async fn read_client(&mut self, token: Token, client: ClientId) -> Result<(), Exit> {
        let Some(Kind::Client(_, connection, state)) = self.descriptors.kind_mut(token) else {
            return Ok(());
        };
        if state.closing {
            return Ok(());
        }
        match connection.read(&mut self.scratch[..CLIENT_READ_LEN]) {
            Read::Some(_) => {}
            Read::WouldBlock => return Ok(()),
            Read::Closed(why) => {
                let id = ConnectionId::Client(client);
                return self.connection_closed(token, id, why).await;
            }
        }
        let len = connection.input.len();
        if len as u64 > self.limits.query_bytes {
            self.close(token);
            let why = ClientCut::Query(len);
            return self.handle_input(Input::ClientCut { client, why }).await;
        }
        loop {
            let Some(Kind::Client(_, connection, state)) = self.descriptors.kind_mut(token) else {
                return Ok(());
            };
            if state.closing {
                return Ok(());
            }
            if state.protocol_error {
                connection.input.clear();
                connection.read_ahead(&mut self.scratch[..CLIENT_READ_LEN]);
                return Ok(());
            }
            state.decoder.set_max_bulk_len(self.limits.bulk_bytes);
            if self.limits.has_password && !state.authenticated {
                let authenticated = self.control.with_node(|node| node.is_authenticated(client));
                state.authenticated = authenticated.unwrap_or_default();
                state.decoder.set_authenticated(state.authenticated);
            }
            match state.decoder.next(&mut connection.input) {
                Ok(Some(request)) => {
                    let (command, wire_len) = (request.command, request.wire_len);
                    self.handle_input(Input::Command {
                        client,
                        command,
                        wire_len,
                    })
                    .await?;
                }
                Ok(None) => {
                    connection.read_ahead(&mut self.scratch[..CLIENT_READ_LEN]);
                    return Ok(());
                }
                Err(error) => {
                    state.protocol_error = true;
                    self.observer.bad_command(self.clock.now(), client, &error);
                    self.handle_input(Input::BadCommand { client, error })
                        .await?;
                }
            }
        }
    }

    /// Reads once from the connection to the master (`readSyncBulkPayload`, `readQueryFromClient`).
    async fn read_master(&mut self, token: Token) -> Result<(), Exit> {
        let Some(Kind::Master(connection, _)) = self.descriptors.kind_mut(token) else {
            return Ok(());
        };
        match connection.read(&mut self.scratch[..CLIENT_READ_LEN]) {
            Read::Some(_) => {}
            Read::WouldBlock => return Ok(()),
            Read::Closed(why) => {
                return self
                    .connection_closed(token, ConnectionId::Master, why)
                    .await;
            }
        }
        let mut any_complete = false;
        loop {
            let Some(Kind::Master(connection, stream)) = self.descriptors.kind_mut(token) else {
                return Ok(());
            };
            let had_commands = stream.carries_commands();
            match stream.next(&mut connection.input) {
                Ok(Some(event)) => {
                    any_complete = true;
                    // Redis now treats the master as a client (`replicationCreateMasterClient`),
                    // and clients have `TCP_NODELAY`.
                    let delays = |node: &Node| node.config().has_quirk(Quirk::DelaysAcks);
                    let is_client = stream.carries_commands() && !had_commands;
                    if is_client && self.control.with_node(delays) != Some(true) {
                        connection.set_nodelay(true);
                    }
                    self.handle_input(Input::Master(event)).await?;
                }
                Ok(None) => {
                    connection.read_ahead(&mut self.scratch[..CLIENT_READ_LEN]);
                    break;
                }
                Err(error) => {
                    tracing::warn!(%error, "closing the connection to the master");
                    return self
                        .connection_closed(token, ConnectionId::Master, LinkFailure::BadPacket)
                        .await;
                }
            }
        }
        if any_complete {
            return Ok(());
        }
        // A part of a large snapshot still counts as a sign of life (`repl_transfer_lastio`).
        self.handle_input(Input::Master(FromMaster::Progress)).await
    }

    /// Reads once from the target of a slot migration. It sends replies, and commands, which have the form of
    /// a reply too.
    async fn read_target(&mut self, token: Token, target: TargetId) -> Result<(), Exit> {
        let id = ConnectionId::Target(target);
        let Some(Kind::Target(_, connection, _)) = self.descriptors.kind_mut(token) else {
            return Ok(());
        };
        match connection.read(&mut self.scratch[..CLIENT_READ_LEN]) {
            Read::Some(_) => {}
            Read::WouldBlock => return Ok(()),
            Read::Closed(why) => return self.connection_closed(token, id, why).await,
        }
        while let Some(Kind::Target(_, connection, replies)) = self.descriptors.kind_mut(token) {
            match replies.next(&mut connection.input) {
                Ok(Some(reply)) => {
                    let event = FromTarget::Reply(Box::new(reply));
                    self.handle_input(Input::Target { target, event }).await?;
                }
                Ok(None) => {
                    connection.read_ahead(&mut self.scratch[..CLIENT_READ_LEN]);
                    break;
                }
                Err(error) => {
                    tracing::warn!(%error, "closing the connection to the target of a slot migration");
                    let why = LinkFailure::BadPacket;
                    return self.connection_closed(token, id, why).await;
                }
            }
        }
        Ok(())
    }

    /// Closes our end of a connection that has ended or failed, and informs the node.
    pub(super) async fn connection_closed(
        &mut self,
        token: Token,
        id: ConnectionId,
        why: LinkFailure,
    ) -> Result<(), Exit> {
        self.close(token);
        match id {
            ConnectionId::Link(link) => {
                self.observer.link_down(self.clock.now(), link, why);
                self.handle_input(Input::LinkDown { link, why }).await
            }
            ConnectionId::Client(client) => self.handle_input(Input::ClientClosed { client }).await,
            ConnectionId::Master => {
                self.handle_input(Input::Master(FromMaster::Down(why)))
                    .await
            }
            ConnectionId::Target(target) => {
                let event = FromTarget::Down(why);
                self.handle_input(Input::Target { target, event }).await
            }
        }
    }

    fn mark_ready(&mut self, token: Token) {
        if let Some(descriptor) = self.descriptors.get_mut(token) {
            descriptor.readiness.mark_ready();
        }
    }
}
