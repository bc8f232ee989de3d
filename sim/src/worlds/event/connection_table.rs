//! The connections of the event world, by handle.
//!
//! A bus link joins every pair of nodes, in each direction, so a cluster of 1000 nodes has a
//! million connections. This table is then the largest part of the simulation's memory, and most
//! lookups miss the processor's cache. That decides its layout: an entry starts on a cache line
//! with the fields that every message reads, and messages in flight are kept elsewhere
//! ([`MessagePool`]). `slotmap` would need 448 instead of 384 bytes for each entry, and it cannot
//! prefetch one.

use redrill_node::memory::prefetch_at;
use redrill_node::{ClientId, LinkId, TargetId};

use super::message::Message;
use super::message_connection::MessageConnection;
use super::message_pool::MessagePool;
use crate::log::trace::NodeNumber;
use crate::machine::network::{HostNumber, Port};
use crate::machine::tcp::{Handshake, Side};
use crate::worlds::clients::Caller;

/// Identifies a connection. The index of a removed connection is used again with the next
/// generation, so that an old handle finds nothing instead of somebody else's connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct ConnectionHandle {
    index: u32,
    generation: u32,
}

/// The application that reads and writes at one end of a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Owner {
    /// The application closed its end, or has not accepted the connection yet.
    None,
    /// A node, on the cluster bus.
    BusLink(NodeNumber, LinkId),
    /// A node that accepted a client.
    AcceptedClient(NodeNumber, ClientId),
    /// A replica that connected to its master.
    MasterLink(NodeNumber),
    /// A master that moves slots to another one.
    TargetLink(NodeNumber, TargetId),
    /// A node that connected to another one for `MIGRATE`.
    Exchange(NodeNumber),
    /// A client of the workload, or the operator.
    Caller(Caller),
}

#[derive(Debug)]
pub(super) struct ConnectionTable {
    entries: EntryChunks,
    /// Indexes of removed connections.
    free: Vec<u32>,
    messages: MessagePool,
}

/// All entries by index, in chunks of a fixed size. A single vector would copy hundreds of
/// megabytes whenever it grows.
#[derive(Debug)]
struct EntryChunks {
    chunks: Vec<Vec<ConnectionEntry>>,
    count: u32,
}

/// A connection. The order of the fields matters: every message reads the first ones.
#[derive(Debug)]
#[repr(C, align(64))]
pub(super) struct ConnectionEntry {
    generation: u32,
    pub(super) flags: ConnectionFlags,
    /// By [`Side`].
    pub(super) owners: [Owner; 2],
    /// What the opener wrote before it learned that the connection is established.
    #[expect(
        clippy::box_collection,
        reason = "8 instead of 24 bytes in every entry, and nearly always empty"
    )]
    pub(super) written_early: Option<Box<Vec<Message>>>,
    pub(super) state: ConnectionState,
}

bitflags::bitflags! {
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    pub(super) struct ConnectionFlags: u8 {
        /// The opener's process already has a pending [`FileEvent::Readable`] for this connection.
        ///
        /// [`FileEvent::Readable`]: super::host::FileEvent::Readable
        const OPENER_READABLE = 1;
        /// The same for the acceptor's process.
        const ACCEPTOR_READABLE = 2;
        /// The connection goes to the cluster bus port, not to the client port.
        const BUS = 4;
        /// The opener sets `TCP_NODELAY`.
        const NODELAY = 8;
        /// The opener has received the SYN-ACK.
        const OPENER_CONNECTED = 16;
        /// The acceptor has left the address to which the SYN goes.
        const OLD_ADDRESS = 32;
    }
}

impl ConnectionFlags {
    const fn readable(side: Side) -> Self {
        match side {
            Side::Opener => Self::OPENER_READABLE,
            Side::Acceptor => Self::ACCEPTOR_READABLE,
        }
    }
}

#[derive(Debug)]
#[expect(
    clippy::large_enum_variant,
    reason = "nearly all connections are established; a box would cost each message a cache miss"
)]
pub(super) enum ConnectionState {
    /// The entry is not in use.
    Free,
    Connecting(Handshake),
    Established(MessageConnection),
}

impl ConnectionEntry {
    /// A connection whose first SYN is still to be sent.
    pub(super) fn connecting(
        handshake: Handshake,
        port: Port,
        opener: Owner,
        nodelay: bool,
    ) -> Self {
        let mut flags = ConnectionFlags::empty();
        flags.set(ConnectionFlags::BUS, port == Port::Bus);
        flags.set(ConnectionFlags::NODELAY, nodelay);
        Self {
            generation: 0,
            flags,
            owners: [opener, Owner::None],
            written_early: None,
            state: ConnectionState::Connecting(handshake),
        }
    }

    /// The side at which the next segment arrives, if the connection is established.
    pub(super) const fn next_receiver(&self) -> Option<Side> {
        match &self.state {
            ConnectionState::Established(connection) => Some(connection.next_receiver()),
            ConnectionState::Free | ConnectionState::Connecting(_) => None,
        }
    }

    fn established_mut(&mut self) -> Option<&mut MessageConnection> {
        match &mut self.state {
            ConnectionState::Established(connection) => Some(connection),
            ConnectionState::Free | ConnectionState::Connecting(_) => None,
        }
    }

    fn host(&self, side: Side) -> Option<HostNumber> {
        match &self.state {
            ConnectionState::Free => None,
            ConnectionState::Connecting(handshake) => Some(handshake.host(side)),
            ConnectionState::Established(connection) => Some(connection.host(side)),
        }
    }
}

impl ConnectionTable {
    pub(super) const fn new() -> Self {
        Self {
            entries: EntryChunks {
                chunks: Vec::new(),
                count: 0,
            },
            free: Vec::new(),
            messages: MessagePool::new(),
        }
    }

    /// The greatest number of connections that existed at the same time.
    pub(super) const fn peak_len(&self) -> u32 {
        self.entries.count
    }

    /// Every connection that begins or ends at a node's host, with the side that is there.
    pub(super) fn ends_on_host(&self, node: NodeNumber) -> Vec<(ConnectionHandle, Side)> {
        let mut ends = Vec::new();
        for (handle, entry) in self.entries.iter() {
            for side in Side::BOTH {
                if entry.host(side) == Some(node) {
                    ends.push((handle, side));
                }
            }
        }
        ends
    }

    /// A node has left its address, so it no longer answers the SYNs that go there. Unless another node may take
    /// it, its old connections get no RST either.
    pub(super) fn leave_address(&mut self, node: NodeNumber, is_reused: bool) {
        for (handle, side) in self.ends_on_host(node) {
            if let Some(entry) = self.get_mut(handle).filter(|_| side == Side::Acceptor) {
                entry.flags.insert(ConnectionFlags::OLD_ADDRESS);
            }
            if let Some(connection) = self.established_mut(handle).filter(|_| !is_reused) {
                connection.sever();
            }
        }
    }

    /// [`Owner::None`] also for a connection that was removed.
    pub(super) fn owner(&self, handle: ConnectionHandle, side: Side) -> Owner {
        self.get(handle)
            .map_or(Owner::None, |entry| entry.owners[side as usize])
    }

    pub(super) fn set_owner(&mut self, handle: ConnectionHandle, side: Side, owner: Owner) {
        if let Some(entry) = self.get_mut(handle) {
            entry.owners[side as usize] = owner;
        }
    }

    /// Notes that the owner has a pending event for this end. Returns false if it already had one.
    pub(super) fn mark_readable(&mut self, handle: ConnectionHandle, side: Side) -> bool {
        self.get_mut(handle).is_none_or(|entry| {
            let is_new = !entry.flags.contains(ConnectionFlags::readable(side));
            entry.flags.insert(ConnectionFlags::readable(side));
            is_new
        })
    }

    /// The owner has taken the event from its queue: the next bytes need a new one.
    pub(super) fn clear_readable(&mut self, handle: ConnectionHandle, side: Side) {
        if let Some(entry) = self.get_mut(handle) {
            entry.flags.remove(ConnectionFlags::readable(side));
        }
    }

    pub(super) fn port(&self, handle: ConnectionHandle) -> Port {
        match self.get(handle) {
            Some(entry) if entry.flags.contains(ConnectionFlags::BUS) => Port::Bus,
            Some(_) | None => Port::Client,
        }
    }

    pub(super) fn host(&self, handle: ConnectionHandle, side: Side) -> Option<HostNumber> {
        self.get(handle)?.host(side)
    }

    pub(super) fn get(&self, handle: ConnectionHandle) -> Option<&ConnectionEntry> {
        self.entries.get(handle)
    }

    pub(super) fn get_mut(&mut self, handle: ConnectionHandle) -> Option<&mut ConnectionEntry> {
        self.entries.get_mut(handle)
    }

    /// A connection, if it is established.
    pub(super) fn established_mut(
        &mut self,
        handle: ConnectionHandle,
    ) -> Option<&mut MessageConnection> {
        self.entries.get_mut(handle)?.established_mut()
    }

    /// A connection, if it is established, and the pool that holds its messages.
    pub(super) fn established_with_messages(
        &mut self,
        handle: ConnectionHandle,
    ) -> Option<(&mut MessageConnection, &mut MessagePool)> {
        let connection = self.entries.get_mut(handle)?.established_mut()?;
        Some((connection, &mut self.messages))
    }

    /// Prefetches the first cache line of an entry.
    pub(super) fn prefetch(&self, handle: ConnectionHandle) {
        self.entries.prefetch(handle.index);
    }

    /// Prefetches the rest of an entry, if the connection is established. This reads the first
    /// cache line, so call [`Self::prefetch`] some time before.
    pub(super) fn prefetch_tcp(&self, handle: ConnectionHandle) {
        if let Some(ConnectionState::Established(connection)) =
            self.get(handle).map(|entry| &entry.state)
        {
            connection.prefetch();
        }
    }

    /// Adds a message to what a side will send with the next flush. Returns [`Self::queued_bytes`].
    pub(super) fn write(&mut self, handle: ConnectionHandle, side: Side, message: Message) -> u64 {
        let Some(entry) = self.entries.get_mut(handle) else {
            return 0;
        };
        let is_connected =
            side == Side::Acceptor || entry.flags.contains(ConnectionFlags::OPENER_CONNECTED);
        match &mut entry.state {
            ConnectionState::Established(connection) if is_connected => {
                return connection.write(side, message, &mut self.messages);
            }
            ConnectionState::Established(_) | ConnectionState::Connecting(_) => {
                entry.written_early.get_or_insert_default().push(message);
            }
            ConnectionState::Free => {}
        }
        0
    }

    /// See [`MessagePool::queued_bytes`].
    pub(super) fn queued_bytes(&self, handle: ConnectionHandle, side: Side) -> u64 {
        match self.get(handle).map(|entry| &entry.state) {
            Some(ConnectionState::Established(connection)) => {
                connection.queued_bytes(side, &self.messages)
            }
            Some(ConnectionState::Free | ConnectionState::Connecting(_)) | None => 0,
        }
    }

    pub(super) fn insert(&mut self, entry: ConnectionEntry) -> ConnectionHandle {
        if let Some(index) = self.free.pop()
            && let Some(free) = self.entries.at_mut(index)
        {
            let generation = free.generation;
            *free = ConnectionEntry {
                generation,
                ..entry
            };
            return ConnectionHandle { index, generation };
        }
        ConnectionHandle {
            generation: entry.generation,
            index: self.entries.push(entry),
        }
    }

    pub(super) fn remove(&mut self, handle: ConnectionHandle) {
        if let Some((connection, messages)) = self.established_with_messages(handle) {
            connection.drop_messages(messages);
        }
        if let Some(entry) = self.get_mut(handle) {
            entry.generation += 1;
            entry.state = ConnectionState::Free;
            entry.owners = [Owner::None; 2];
            entry.written_early = None;
            self.free.push(handle.index);
        }
    }

    pub(super) fn all_established(&self) -> Vec<ConnectionHandle> {
        let established = (self.entries.iter())
            .filter(|(_, entry)| matches!(entry.state, ConnectionState::Established(_)));
        established.map(|(handle, _)| handle).collect()
    }
}

impl EntryChunks {
    /// A chunk has `1 << CHUNK_BITS` entries.
    const CHUNK_BITS: u32 = 6;

    const fn chunk(index: u32) -> usize {
        (index >> Self::CHUNK_BITS) as usize
    }

    const fn index_in_chunk(index: u32) -> usize {
        (index & ((1 << Self::CHUNK_BITS) - 1)) as usize
    }

    fn get(&self, handle: ConnectionHandle) -> Option<&ConnectionEntry> {
        let chunk = self.chunks.get(Self::chunk(handle.index))?;
        let entry = chunk.get(Self::index_in_chunk(handle.index))?;
        (entry.generation == handle.generation).then_some(entry)
    }

    fn get_mut(&mut self, handle: ConnectionHandle) -> Option<&mut ConnectionEntry> {
        let entry = self.at_mut(handle.index)?;
        (entry.generation == handle.generation).then_some(entry)
    }

    /// The entry at an index, whatever its generation.
    fn at_mut(&mut self, index: u32) -> Option<&mut ConnectionEntry> {
        let chunk = self.chunks.get_mut(Self::chunk(index))?;
        chunk.get_mut(Self::index_in_chunk(index))
    }

    fn prefetch(&self, index: u32) {
        if let Some(chunk) = self.chunks.get(Self::chunk(index)) {
            prefetch_at(chunk, Self::index_in_chunk(index));
        }
    }

    /// Appends an entry and returns its index.
    fn push(&mut self, entry: ConnectionEntry) -> u32 {
        let index = self.count;
        self.count += 1;
        match self.chunks.last_mut() {
            Some(chunk) if Self::index_in_chunk(index) > 0 => chunk.push(entry),
            Some(_) | None => {
                let mut chunk = Vec::with_capacity(1 << Self::CHUNK_BITS);
                chunk.push(entry);
                self.chunks.push(chunk);
            }
        }
        index
    }

    fn iter(&self) -> impl Iterator<Item = (ConnectionHandle, &ConnectionEntry)> {
        let entries = self.chunks.iter().flatten();
        (0..).zip(entries).map(|(index, entry)| {
            let generation = entry.generation;
            (ConnectionHandle { index, generation }, entry)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_fits_into_six_cache_lines() {
        assert_eq!(size_of::<ConnectionEntry>(), 6 * 64);
    }
}
