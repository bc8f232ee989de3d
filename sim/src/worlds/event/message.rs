//! The messages that the event world sends instead of bytes.
//!
//! Each knows the length of its encoding, from which [`crate::tcp`] computes when it arrives.

use std::sync::Arc;

use redrill_node::{
    CommandLine, FullResync, Message as BusMessage, ReplicationId, Reply, Snapshot,
};
use redrill_node::{bus, formats::resp};

#[derive(Clone, Debug)]
pub(super) enum Message {
    Bus(Arc<BusMessage>),
    Command(CommandLine),
    Reply(Reply),
    /// Boxed: it is large and rare.
    FullResync(Box<FullResync>),
    /// `+FULLRESYNC` with history and offset, if the snapshot follows later.
    Announce(ReplicationId, u64),
    /// An empty line: the sender is alive.
    Newline,
    Continue(ReplicationId),
    Stream(CommandLine),
}

impl Message {
    /// Number of bytes on the wire.
    pub(super) fn wire_len(&self) -> u64 {
        let len = match self {
            Self::Bus(message) => bus::encoded_len(message),
            Self::Command(words) => resp::command_len(words),
            Self::Stream(words) => resp::command_len(words),
            Self::Reply(reply) => reply_len(reply),
            Self::FullResync(resync) => 100 + snapshot_len(&resync.snapshot),
            Self::Announce(..) => 60,
            Self::Newline => 1,
            Self::Continue(_) => 52,
        };
        len as u64
    }
}

fn reply_len(reply: &Reply) -> usize {
    match reply {
        Reply::Simple(text) | Reply::Error(text) => 3 + text.len(),
        Reply::Bulk(bytes) => resp::command_len(&[bytes]) - 4,
        Reply::Nil => 5,
        Reply::Integer(_)
        | Reply::Verbatim(_)
        | Reply::Formatted(..)
        | Reply::BigNumber(_)
        | Reply::NilArray
        | Reply::Array(_)
        | Reply::Map(_)
        | Reply::Set(_)
        | Reply::Double(_)
        | Reply::ShortDouble(_)
        | Reply::Boolean(_)
        | Reply::Push(_) => {
            let mut bytes = bytes::BytesMut::new();
            resp::encode_reply(reply, false, &mut bytes);
            bytes.len()
        }
    }
}

/// Approximate length of a snapshot's RDB file.
fn snapshot_len(snapshot: &Snapshot) -> usize {
    let per_key = 12;
    let entries = snapshot.entries.iter();
    200 + entries
        .map(|entry| entry.key.len() + entry.value.saved_len() + per_key)
        .sum::<usize>()
}
