//! The table of descriptors that the event loop polls: listeners, connections and background tasks.

use std::collections::BTreeMap;
use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::Arc;

use bytes::BytesMut;
use redrill_node::{ClientId, LinkId, Mono, TargetId};
use redrill_node::{bus, formats::resp};
use rustc_hash::FxHashMap;

use super::snapshot::SnapshotTransfer;
use crate::connection::Connection;
use crate::control::ConnectionId;
use crate::data::{RewriteOutcome, SaveOutcome};
use crate::master_stream::MasterStream;
use crate::network::Network;
use crate::ready::{Readiness, ReadyList, Token};

/// All descriptors of a process, indexed by token and by [`ConnectionId`].
pub(super) struct Descriptors<N: Network> {
    table: BTreeMap<Token, Descriptor<N>>,
    links: FxHashMap<LinkId, Token>,
    clients: FxHashMap<ClientId, Token>,
    master: Option<Token>,
    targets: FxHashMap<TargetId, Token>,
    next_token: u64,
    ready: Arc<ReadyList>,
}

pub(super) struct Descriptor<N: Network> {
    pub(super) readiness: Arc<Readiness>,
    /// The last turn in which a poll reported this descriptor, and its index in that poll's result.
    pub(super) last_reported: (u64, usize),
    /// Whether the descriptor is in the list of pending writes.
    pub(super) write_pending: bool,
    /// Output queue length, bytes, as last reported to [`Control`](crate::Control).
    pub(super) queued_bytes: usize,
    pub(super) kind: Kind<N>,
}

pub(super) enum Kind<N: Network> {
    ClientListener(N::Listener),
    BusListener(N::Listener),
    /// The buffer holds output to send once the connection is established.
    Connecting(ConnectionId, ConnectFuture<N::Stream>, BytesMut),
    Link(LinkId, Connection<N::Stream>, bus::Decoder),
    Client(ClientId, Connection<N::Stream>, ClientState),
    Master(Connection<N::Stream>, MasterStream),
    Target(TargetId, Connection<N::Stream>, resp::ReplyDecoder),
    Task(BackgroundTask),
}

/// A disk operation that runs while the event loop continues. Redis uses a child process or a
/// background thread (`bio.c`) for these.
pub(super) type BackgroundTask = Pin<Box<dyn Future<Output = Option<TaskResult>>>>;

pub(super) enum TaskResult {
    /// The append-only file was synced.
    Synced(io::Result<()>),
    /// A rewrite of the append-only file wrote a new base file.
    Rewritten(RewriteOutcome),
    /// An RDB file was saved.
    Saved(SaveOutcome),
    /// The increment that a rewrite replaced was synced. The node does not wait for this.
    OldIncrementSynced,
}

pub(super) type ConnectFuture<S> = Pin<Box<dyn Future<Output = io::Result<S>>>>;

/// The event loop's state for a client. The node has its own (Redis keeps both in `client`).
#[derive(Default)]
pub(super) struct ClientState {
    pub(super) decoder: resp::RequestDecoder,
    /// The client violated the protocol. Further input is discarded until the node closes the
    /// connection.
    pub(super) protocol_error: bool,
    /// The client has sent the correct password. Only used if `requirepass` is set.
    pub(super) authenticated: bool,
    /// How many bytes at the start of the output buffer belong to a snapshot. They do not count
    /// towards the output limits.
    pub(super) queued_snapshot_len: usize,
    /// A snapshot that the replica has not received or not loaded completely.
    pub(super) snapshot: Option<Box<SnapshotTransfer>>,
    /// Since when the output buffer has exceeded the soft limit.
    pub(super) over_soft_limit_since: Option<Mono>,
    /// The node closes this client: nothing more is read, and the connection is closed when its
    /// output is sent.
    pub(super) closing: bool,
}

/// What a descriptor is used for: [`Kind`] without the data, so that the event loop can match on it
/// without borrowing the descriptor.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Role {
    ClientListener,
    BusListener,
    Connecting(ConnectionId),
    Connected(ConnectionId),
    Task,
}

impl<N: Network> Descriptors<N> {
    pub(super) fn new(ready: Arc<ReadyList>) -> Self {
        Self {
            table: BTreeMap::new(),
            links: FxHashMap::default(),
            clients: FxHashMap::default(),
            master: None,
            targets: FxHashMap::default(),
            next_token: 0,
            ready,
        }
    }

    /// Adds a descriptor and marks it ready, so that the next poll reports it. Closes an older
    /// connection with the same [`ConnectionId`].
    pub(super) fn add(&mut self, kind: impl FnOnce(Arc<Readiness>) -> Kind<N>) -> Token {
        let token = Token(self.next_token);
        self.next_token += 1;
        let readiness = self.ready.register(token);
        let kind = kind(Arc::clone(&readiness));
        let replaced = match kind.connection_id() {
            Some(ConnectionId::Link(link)) => self.links.insert(link, token),
            Some(ConnectionId::Client(client)) => self.clients.insert(client, token),
            Some(ConnectionId::Master) => self.master.replace(token),
            Some(ConnectionId::Target(target)) => self.targets.insert(target, token),
            None => None,
        };
        if let Some(replaced) = replaced {
            self.table.remove(&replaced);
        }
        readiness.mark_ready();
        let descriptor = Descriptor {
            readiness,
            last_reported: (0, 0),
            write_pending: false,
            queued_bytes: 0,
            kind,
        };
        self.table.insert(token, descriptor);
        token
    }

    /// The token of a connection, which may not be established yet.
    pub(super) fn token(&self, connection: ConnectionId) -> Option<Token> {
        match connection {
            ConnectionId::Link(link) => self.links.get(&link).copied(),
            ConnectionId::Client(client) => self.clients.get(&client).copied(),
            ConnectionId::Master => self.master,
            ConnectionId::Target(target) => self.targets.get(&target).copied(),
        }
    }

    pub(super) fn get_mut(&mut self, token: Token) -> Option<&mut Descriptor<N>> {
        self.table.get_mut(&token)
    }

    pub(super) fn kind_mut(&mut self, token: Token) -> Option<&mut Kind<N>> {
        Some(&mut self.table.get_mut(&token)?.kind)
    }

    /// The buffer to which new output must be appended. Output for a connection that is not
    /// established yet, or that follows an unfinished snapshot, is held back in a buffer of its own.
    pub(super) fn output(&mut self, token: Token) -> Option<&mut BytesMut> {
        match self.kind_mut(token)? {
            Kind::ClientListener(_) | Kind::BusListener(_) | Kind::Task(_) => None,
            Kind::Connecting(_, _, output) => Some(output),
            Kind::Link(_, connection, _)
            | Kind::Master(connection, _)
            | Kind::Target(_, connection, _) => connection.output(),
            Kind::Client(_, connection, client) => match &mut client.snapshot {
                Some(snapshot) if !connection.has_failed() => Some(&mut snapshot.held_output),
                Some(_) | None => connection.output(),
            },
        }
    }

    /// Closes a descriptor.
    pub(super) fn remove(&mut self, token: Token) -> Option<Descriptor<N>> {
        let removed = self.table.remove(&token)?;
        match removed.kind.connection_id() {
            Some(ConnectionId::Link(link)) => drop(self.links.remove(&link)),
            Some(ConnectionId::Client(client)) => drop(self.clients.remove(&client)),
            Some(ConnectionId::Master) => self.master = None,
            Some(ConnectionId::Target(target)) => drop(self.targets.remove(&target)),
            None => {}
        }
        Some(removed)
    }
}

impl<N: Network> Kind<N> {
    pub(super) const fn role(&self) -> Role {
        match self {
            Self::ClientListener(_) => Role::ClientListener,
            Self::BusListener(_) => Role::BusListener,
            Self::Connecting(connection, ..) => Role::Connecting(*connection),
            Self::Link(link, ..) => Role::Connected(ConnectionId::Link(*link)),
            Self::Client(client, ..) => Role::Connected(ConnectionId::Client(*client)),
            Self::Master(..) => Role::Connected(ConnectionId::Master),
            Self::Target(target, ..) => Role::Connected(ConnectionId::Target(*target)),
            Self::Task(_) => Role::Task,
        }
    }

    pub(super) const fn connection_id(&self) -> Option<ConnectionId> {
        match self.role() {
            Role::ClientListener | Role::BusListener | Role::Task => None,
            Role::Connecting(connection) | Role::Connected(connection) => Some(connection),
        }
    }

    /// The connection, if it is established.
    pub(super) const fn connection(&mut self) -> Option<&mut Connection<N::Stream>> {
        match self {
            Self::ClientListener(_)
            | Self::BusListener(_)
            | Self::Connecting(..)
            | Self::Task(_) => None,
            Self::Link(_, connection, _)
            | Self::Client(_, connection, _)
            | Self::Master(connection, _)
            | Self::Target(_, connection, _) => Some(connection),
        }
    }
}
