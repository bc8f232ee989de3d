//! [`Input`]: what the shell reports to a node.

use std::net::{IpAddr, SocketAddr};

use redrill_cluster::{ClientId, LinkId, Message, ReplicationId};

use crate::contract::disk::FromDisk;
use crate::word::Word;

use crate::contract::reply::Reply;

/// The words of a command, its name first. Shared by the client's connection, the replication
/// stream and the backlog.
pub type CommandLine = std::sync::Arc<[Word]>;

/// One event for a node. Within a turn, the order is that of Redis's event loop: first all readable
/// connections, then [`Input::Wake`] if a timer is due, then [`Input::TurnEnd`].
#[derive(Clone, PartialEq, Debug)]
pub enum Input {
    /// The timer of [`crate::Node::next_wake`] is due (`serverCron`, `clusterCron`).
    Wake,
    /// The turn ends (`beforeSleep`). The node does its deferred work, saves the state file, and
    /// sends everything that it has queued. Messages and replies leave a node only now.
    TurnEnd,
    /// A peer opened a bus connection to this node.
    LinkAccepted {
        /// The new link. The shell assigns odd ids to accepted links and never reuses one. The node
        /// assigns even ids to the links that it opens.
        link: LinkId,
        peer: IpAddr,
        /// The local address that the peer connected to.
        local: IpAddr,
    },
    /// A connection that the node opened by [`crate::Action::ConnectLink`] is up.
    LinkUp { link: LinkId },
    /// A bus connection failed, was closed by the peer or broke.
    LinkDown { link: LinkId, why: LinkFailure },
    /// A bus message arrived.
    Bus {
        link: LinkId,
        /// Shared by all receivers of a broadcast.
        message: std::sync::Arc<Message>,
    },
    /// An invalid packet arrived. The link stays open, as in Redis, unless the shell also reports
    /// [`LinkFailure::BadPacket`].
    BadPacket {
        link: LinkId,
        /// Boxed, because it is large and rare.
        error: Box<redrill_cluster::wire::bus::BusError>,
    },
    /// A client or a replica connected to the client port.
    ClientAccepted {
        /// The shell assigns the ids and never reuses one.
        client: ClientId,
        peer: SocketAddr,
        /// The local address that the client connected to.
        local: IpAddr,
    },
    /// The shell has closed the connection of a client: its output buffer was too large
    /// (`client-output-buffer-limit`), or it sent too much data without a complete command
    /// (`client-query-buffer-limit`).
    ClientCut { client: ClientId, why: ClientCut },
    /// The result of [`crate::Action::RewriteConfig`].
    ConfigRewritten {
        /// The client that sent `CONFIG REWRITE`.
        client: ClientId,
        result: ConfigRewrite,
    },
    /// A client sent a command.
    Command {
        client: ClientId,
        command: CommandLine,
        /// Its length on the wire, bytes. Replication offsets grow by it.
        wire_len: usize,
    },
    /// A client sent bytes that are not a command. The shell reads nothing more from it. The node
    /// replies with the error after the replies to earlier commands, and closes the connection
    /// ([`crate::Action::CloseClient`]).
    BadCommand {
        client: ClientId,
        /// The error with Redis's text, such as `Protocol error: invalid bulk length`.
        error: crate::formats::resp::RespError,
    },
    /// A client's connection ended.
    ClientClosed { client: ClientId },
    /// The result of an [`crate::Action::Exchange`]. No other input comes before it.
    Exchanged(Box<crate::contract::exchange::Exchanged>),
    /// An event on the connection to this replica's master.
    Master(FromMaster),
    /// An event on the connection to the target of an atomic slot migration.
    Target { target: TargetId, event: FromTarget },
    /// The result of a [`crate::Action::ToDisk`].
    Disk(FromDisk),
    /// The process was asked to end (`SIGTERM`). The node answers with [`crate::Action::Exit`] when
    /// it is ready.
    Terminate,
}

/// The limit that a client exceeded.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClientCut {
    /// `client-output-buffer-limit`.
    Output,
    /// `client-query-buffer-limit`, with the size of the buffer in bytes.
    Query(usize),
}

/// The result of `CONFIG REWRITE`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ConfigRewrite {
    /// The file contains the current configuration.
    Done,
    /// The file is unchanged, for this reason.
    Failed(Box<str>),
}

/// Why a connection failed or ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LinkFailure {
    /// No process listens on the port.
    Refused,
    /// The connection timed out, or the network is unreachable.
    Unreachable,
    /// The peer closed it.
    Closed,
    /// The peer reset it.
    Reset,
    /// The node has queued more output for the link than `cluster-link-sendbuf-limit` allows.
    SendBufferLimit,
    /// A packet has a bad signature or length, so the rest of the stream cannot be decoded.
    BadPacket,
}

/// Events on the connection of a replica to its master. The shell has already decoded the bytes.
/// There is at most one such connection, and [`crate::Action::ConnectMaster`] replaces it.
#[derive(Clone, PartialEq, Debug)]
pub enum FromMaster {
    /// The connection is up, and the handshake can start.
    Up,
    /// The connection failed or ended.
    Down(LinkFailure),
    /// Bytes arrived that complete nothing yet: a part of a snapshot, or an empty line from a
    /// master that prepares one. They prove that the master is alive (`repl_transfer_lastio`).
    Progress,
    /// The reply to a handshake command (`PING`, `AUTH`, `REPLCONF`).
    Reply(Reply),
    /// `+FULLRESYNC`: a snapshot follows.
    FullResync {
        /// The replication id of the master's history.
        id: ReplicationId,
        /// The replication offset of the snapshot.
        offset: u64,
    },
    /// `+CONTINUE`: the stream continues at the offset that the replica asked for.
    Continue {
        /// The new replication id, if it changed.
        id: Option<ReplicationId>,
    },
    /// The snapshot has arrived completely. Boxed, because it is large and rare.
    Snapshot(Box<Snapshot>),
    /// A command of the replication stream.
    Stream {
        /// Shared with the backlogs that keep it.
        command: CommandLine,
        /// Its length on the wire, bytes.
        wire_len: usize,
    },
}

/// The id of a connection to the target of an atomic slot migration. Never used twice while the node's
/// process runs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct TargetId(pub u32);

/// Events on the connection to the target of an atomic slot migration.
#[derive(Clone, PartialEq, Debug)]
pub enum FromTarget {
    /// The connection is up.
    Up,
    /// The connection failed or ended.
    Down(LinkFailure),
    /// A reply arrived, or a command of the target, which has the form of an array. Boxed, because it is
    /// large and rare.
    Reply(Box<Reply>),
}

/// The whole keyspace at one replication offset.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Snapshot {
    /// The version of its format.
    pub version: crate::formats::rdb::Version,
    /// Shared by the master that made it and the replicas that load it.
    pub entries: std::sync::Arc<Vec<SnapshotEntry>>,
    /// The version of these data ([`Fact::Keyspace`](redrill_cluster::Fact::Keyspace)), for the checkers. 0 if the master
    /// does not send it, because it is a real Redis.
    pub stream_digest: u64,
    /// Slots that are being moved between masters. Sent to replicas, but never saved to a file.
    pub open_slots: Vec<(redrill_cluster::Slot, redrill_cluster::SlotMigration)>,
    /// The atomic slot migrations that are bringing keys to this node: their names and slots.
    pub imports: Vec<(Word, Box<[redrill_cluster::SlotRange]>)>,
    /// The source code of each library of functions.
    pub libraries: Vec<Word>,
    /// Size of the cold data, which takes time but has no content (`DEBUG COLD-DATA`).
    pub cold_bytes: u64,
}

/// One key of a [`Snapshot`].
#[derive(Clone, PartialEq, Debug)]
pub struct SnapshotEntry {
    pub key: Word,
    pub value: crate::data::store::Value,
    /// Expiry, Unix ms.
    pub expires_at_ms: Option<i64>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_input_fits_into_a_cache_line() {
        assert!(size_of::<Input>() <= 64, "{}", size_of::<Input>());
    }
}
