//! What we ask a server, on private connections and in no simulated time.

use bytes::{Buf, BytesMut};
use redrill_node::formats::resp::{decode_reply, encode_command};
use redrill_node::{Reply, SavedNode, Word, WriteRefusals, key_slot};
use redrill_process::Turn;

use super::access::{Access, USER};
use super::kernel::{Kernel, Outside, PrivateConnection};
use crate::client::operator::show;
use crate::director::status::ServerStatus;

/// The shortest answer to `CLUSTER NODES`, for reading the other answers without it.
const ONLY_MYSELF: &str =
    "0000000000000000000000000000000000000000 :0@0 myself - 0 0 0 connected\n";

/// Our connections to one process.
#[derive(Default)]
pub(super) struct Connections {
    for_reads: Connection,
    /// A write waits while writes are paused, and so does everything after it on its connection.
    for_writes: Connection,
    /// A key in the slots of the node.
    own_key: u32,
    /// What `CLUSTER INFO` said when we last read the table. See [`summary_in`].
    summary: String,
}

#[derive(Default)]
struct Connection {
    open: Option<PrivateConnection>,
    /// Replies that are still to come, and that we no longer need.
    late: usize,
}

pub(super) struct Questions<'a, 'o> {
    pub(super) kernel: &'a mut Kernel,
    pub(super) outside: &'a mut Outside<'o>,
    pub(super) connections: &'a mut Connections,
    pub(super) access: &'a Access,
    pub(super) port: u16,
    /// Set if the process spins or hangs.
    pub(super) failure: Option<Turn>,
}

pub(super) struct KeyDescription {
    /// See [`Questions::value_digests`].
    pub(super) digest: u64,
    pub(super) bytes: i64,
    /// From this time on it may be gone.
    pub(super) expires_us: u64,
}

/// Why there is no status.
pub(super) enum NoStatus {
    Silent,
    Loading,
    Busy,
    /// The answers are not those of a cluster node.
    Unreadable(String),
}

impl Connections {
    /// Whether the write that waited for the end of a pause has been answered since the last call. We drop the answer here,
    /// because a master that has become a replica meanwhile gets no further write from us.
    pub(super) fn take_news(&mut self, kernel: &mut Kernel) -> bool {
        let waiting = self.for_writes.late;
        self.for_writes.skip_late(kernel);
        self.for_writes.late < waiting
    }
}

impl Connection {
    fn skip_late(&mut self, kernel: &mut Kernel) {
        while self.late > 0 && self.next_reply(kernel).is_some() {
            self.late -= 1;
        }
    }

    fn next_reply(&self, kernel: &mut Kernel) -> Option<Reply> {
        let received = kernel.received_privately(self.open?)?;
        let (reply, length) = decode_reply(received).ok()??;
        received.advance(length);
        Some(reply)
    }
}

impl Questions<'_, '_> {
    /// The status, and whether its nodes are new. With `last`, we keep its nodes if `CLUSTER INFO` shows no change in them.
    pub(super) fn status(
        &mut self,
        last: Option<&ServerStatus>,
    ) -> Result<(ServerStatus, bool), NoStatus> {
        // Redis 6.2 takes one section at a time.
        const COMMANDS: [[&str; 2]; 4] = [
            ["CLUSTER", "INFO"],
            ["INFO", "replication"],
            ["INFO", "keyspace"],
            ["CLUSTER", "NODES"],
        ];
        let texts = self.texts(&COMMANDS[..COMMANDS.len() - usize::from(last.is_some())])?;
        let parse = |nodes| {
            ServerStatus::parse(nodes, &texts[0], &texts[1..3].concat())
                .map_err(|error| NoStatus::Unreadable(error.to_string()))
        };
        let summary = summary_in(&texts[0]);
        match last {
            None => {
                summary.clone_into(&mut self.connections.summary);
                Ok((parse(&texts[3])?, true))
            }
            Some(last) if summary == self.connections.summary => {
                let mut status = last.clone();
                status.info = parse(ONLY_MYSELF)?.info;
                Ok((status, false))
            }
            Some(_) => self.status(None),
        }
    }

    fn texts(&mut self, commands: &[[&str; 2]]) -> Result<Vec<String>, NoStatus> {
        let replies = self.ask(commands).ok_or(NoStatus::Silent)?;
        let texts: Vec<String> = replies.iter().map(show).collect();
        let is_error = |start| {
            texts.iter().any(|it| {
                it.strip_prefix("(error) ")
                    .is_some_and(|it| it.starts_with(start))
            })
        };
        if is_error("LOADING") {
            return Err(NoStatus::Loading);
        } else if is_error("BUSY") {
            return Err(NoStatus::Busy);
        } else if let Some(error) = replies.iter().find(|it| matches!(it, Reply::Error(_))) {
            return Err(NoStatus::Unreadable(show(error)));
        }
        Ok(texts)
    }

    /// Why a master would refuse a write now; `None` if that cannot be seen, because its cluster is down. We send a write
    /// with a wrong argument: the server checks everything else first, and changes nothing.
    pub(super) fn refusals(&mut self, myself: &SavedNode) -> Option<WriteRefusals> {
        let is_stable =
            |slot| myself.slots.contains(slot) && myself.migrating.iter().all(|it| it.0 != slot);
        myself.slots.iter().find(|slot| is_stable(*slot))?;
        let key = (self.connections.own_key..)
            .find(|key| is_stable(key_slot(key.to_string().as_bytes())))?;
        self.connections.own_key = key;
        let mut connection = std::mem::take(&mut self.connections.for_writes);
        let replies = self.ask_on(
            &mut connection,
            &[["SETRANGE", &key.to_string(), "-1", "x"]],
        );
        self.connections.for_writes = connection;
        let mut refusals = WriteRefusals::default();
        match replies.as_deref() {
            None => refusals.paused = true,
            Some([Reply::Error(error)]) => match error.split(' ').next()? {
                "ERR" => {}
                "OOM" => refusals.out_of_memory = true,
                "MISCONF" => refusals.disk_failed = true,
                "NOREPLICAS" => refusals.too_few_replicas = true,
                _ => return None,
            },
            Some(_) => return None,
        }
        Some(refusals)
    }

    /// Whether the last write of [`Self::refusals`] still waits for the end of a pause.
    pub(super) fn has_paused_write(&mut self) -> bool {
        let connection = &mut self.connections.for_writes;
        connection.open = connection
            .open
            .filter(|open| self.kernel.keep_private(*open, self.outside));
        connection.skip_late(self.kernel);
        connection.open.is_some() && connection.late > 0
    }

    /// The start of `DEBUG DIGEST-VALUE` for each key, which is 0 if it does not exist. Unlike `GET`, it works in any role
    /// and cluster state.
    pub(super) fn value_digests<'k>(
        &mut self,
        keys: impl Iterator<Item = &'k Word>,
    ) -> Option<Vec<u64>> {
        let start: [&[u8]; 2] = [b"DEBUG", b"DIGEST-VALUE"];
        let command: Vec<&[u8]> = start.into_iter().chain(keys.map(AsRef::as_ref)).collect();
        if command.len() == start.len() {
            return Some(Vec::new());
        }
        match self.ask(&[command])?.pop()? {
            Reply::Array(digests) => digests.iter().map(digest_in).collect(),
            _ => None,
        }
    }

    /// Whether `INFO persistence` has this line.
    pub(super) fn persistence_has(&mut self, line: &str) -> bool {
        let replies = self.ask(&[["INFO", "persistence"]]).unwrap_or_default();
        replies
            .iter()
            .any(|it| show(it).lines().any(|it| it == line))
    }

    pub(super) fn has_evicted(&mut self) -> bool {
        let replies = self.ask(&[["INFO", "stats"]]).unwrap_or_default();
        let text = replies.first().map(show).unwrap_or_default();
        let mut counts = text
            .lines()
            .filter_map(|it| it.strip_prefix("evicted_keys:"));
        counts.any(|it| it.trim() != "0")
    }

    pub(super) fn describe_keys(&mut self, keys: &[&Word]) -> Option<Vec<KeyDescription>> {
        if keys.is_empty() {
            return Some(Vec::new());
        }
        let commands = keys.iter().flat_map(|key| -> [Vec<&[u8]>; 4] {
            [
                // The node may still be importing the slot.
                vec![b"ASKING"],
                vec![b"PTTL", key],
                vec![b"MEMORY", b"USAGE", key],
                vec![b"DEBUG", b"DIGEST-VALUE", key],
            ]
        });
        let (replies, now_us) = (self.ask(&Vec::from_iter(commands))?, self.outside.now_us);
        let each = replies.as_chunks().0.iter().map(|[_, ttl, bytes, digest]| {
            Some(KeyDescription {
                digest: match digest {
                    Reply::Array(digests) => digest_in(digests.first()?)?,
                    _ => return None,
                },
                bytes: match bytes {
                    Reply::Integer(bytes) => *bytes,
                    _ => 0,
                },
                expires_us: match ttl {
                    Reply::Integer(..0) => u64::MAX,
                    Reply::Integer(ms) => {
                        now_us.saturating_add((*ms as u64).saturating_sub(2).saturating_mul(1_000))
                    }
                    _ => now_us,
                },
            })
        });
        each.collect()
    }

    pub(super) fn keyspace_digest(&mut self) -> Option<u64> {
        digest_in(self.ask(&[["DEBUG", "DIGEST"]])?.first()?)
    }

    /// The replies to some commands; `None` if the server cannot answer now.
    pub(super) fn ask<C: AsRef<[W]>, W: AsRef<[u8]>>(
        &mut self,
        commands: &[C],
    ) -> Option<Vec<Reply>> {
        let mut connection = std::mem::take(&mut self.connections.for_reads);
        let replies = self.ask_on(&mut connection, commands);
        self.connections.for_reads = connection;
        replies
    }

    fn ask_on<C: AsRef<[W]>, W: AsRef<[u8]>>(
        &mut self,
        connection: &mut Connection,
        commands: &[C],
    ) -> Option<Vec<Reply>> {
        if !self.kernel.can_be_asked() || self.failure.is_some() {
            return None;
        }
        let mut bytes = BytesMut::new();
        // A server closes idle connections (`timeout`), and so may an operator.
        connection.open = connection
            .open
            .filter(|it| self.kernel.keep_private(*it, self.outside));
        let open = match connection.open {
            Some(open) => {
                connection.skip_late(self.kernel);
                (connection.late == 0).then_some(open)?
            }
            None => {
                encode_command(
                    &self.access.renamed(&["AUTH", USER, &self.access.secret]),
                    &mut bytes,
                );
                connection.late = 1;
                *connection
                    .open
                    .insert(self.kernel.connect_privately(self.port)?)
            }
        };
        for command in commands {
            encode_command(&self.access.renamed(command.as_ref()), &mut bytes);
        }
        self.kernel.send_privately(open, &bytes);
        self.failure = self.kernel.ask(self.outside).err();
        connection.skip_late(self.kernel);
        let replies: Vec<Reply> =
            std::iter::from_fn(|| connection.next_reply(self.kernel)).collect();
        connection.late += commands.len().saturating_sub(replies.len());
        Some(replies).filter(|replies| replies.len() == commands.len())
    }
}

/// The lines of `CLUSTER INFO` before its counters of packets: state, epochs, and numbers of nodes and of failing slots.
fn summary_in(cluster_info: &str) -> &str {
    let start = cluster_info.split_once("cluster_stats_");
    start.map_or(cluster_info, |it| it.0)
}

fn digest_in(reply: &Reply) -> Option<u64> {
    match reply {
        Reply::Simple(hex) => u64::from_str_radix(hex.get(..16)?, 16).ok(),
        _ => None,
    }
}
