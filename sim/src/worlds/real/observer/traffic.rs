//! Decodes what a server reads from its sockets and writes to them.
//!
//! We listen at the server's side of the kernel's buffers. So we hear a packet when the server gets it, which after a
//! pause is long after it arrived.

use std::borrow::Cow;
use std::collections::VecDeque;
use std::net::{IpAddr, SocketAddr};

use bytes::{Buf, BytesMut};
use litemap::LiteMap;
use memchr::memmem::find;
use redrill_node::formats::resp::{ReplyDecoder, RequestDecoder};
use redrill_node::{
    Body, CommandLine, Message, MessageKind, Reply, bus, key_of_command, write_digest,
};

use super::pings::Pings;
use super::programs::Transaction;
use crate::client::observed::{ClosedBy, TLS_HANDSHAKE};
use crate::machine::network::{Port, Route};
use crate::worlds::real::PROGRAM_IP;
use crate::worlds::real::kernel::{Layer, ObjectId, Tap};

#[derive(Default)]
pub(in crate::worlds::real) struct Traffic {
    links: LiteMap<ObjectId, Link>,
    pub(super) heard: Vec<Heard>,
    pub(super) pings: Pings,
    pub(in crate::worlds::real) bus_bytes: u64,
    /// Whether to change the replication id in the next `PSYNC`, so that the master does not know it.
    pub(in crate::worlds::real) forgets_history: bool,
    /// How much the server has sent and received through TLS, by [`Layer`].
    tls_bytes: [usize; 2],
    /// Whether a client of the user has used TLS.
    pub(in crate::worlds::real) has_encrypted_program: bool,
}

pub(super) enum Heard {
    /// With the host that it came from, and the time in µs.
    Read(Message, IpAddr, u64),
    /// A packet that is not a ping, and where it goes.
    Sent(Message, SocketAddr),
    Undecodable(String),
    Asked(CommandLine),
    Answered(CommandLine, Reply),
    /// The node has executed a command of a user's client.
    Served(CommandLine, Reply),
    /// The node has answered `WAIT`: the digest of the client's last write, and the number of replicas.
    Waited(u64, u16),
    /// A master has answered the `PSYNC` of this node.
    Sync {
        is_full: bool,
    },
}

struct Link {
    kind: Kind,
    peer: SocketAddr,
    /// Its first byte decides this.
    is_encrypted: Option<bool>,
    /// Bytes that are no whole packet, command or reply yet.
    read: BytesMut,
    written: BytesMut,
    /// The digest of the last `SET` that the node has executed for this client.
    last_write: Option<u64>,
    /// Only the clients of users have one.
    transaction: Option<Transaction>,
}

enum Kind {
    Bus {
        is_own: bool,
    },
    /// With the commands that have no reply yet.
    Client(RequestDecoder, ReplyDecoder, VecDeque<CommandLine>),
    /// The node has opened it to another server, and may ask for its data.
    Outgoing {
        has_asked: bool,
    },
}

impl Traffic {
    /// Whether the server uses TLS in a way that the shim does not see.
    pub(in crate::worlds::real) fn is_unreadable(&self) -> bool {
        // The first handshakes of a node with many peers come before any packet.
        let [encrypted, plain] = self.tls_bytes;
        plain == 0 && encrypted > 20_000 * (self.links.len() + 1)
    }

    /// Whether these bytes of a link are plain text that we want to hear.
    fn is_plain(&mut self, object: ObjectId, layer: Layer, bytes: &[u8]) -> bool {
        let Some((link, first)) = self.links.get_mut(&object).zip(bytes.first()) else {
            return false;
        };
        let is_encrypted = *link.is_encrypted.get_or_insert(*first == TLS_HANDSHAKE);
        self.has_encrypted_program |= is_encrypted && link.transaction.is_some();
        self.tls_bytes[layer as usize] += usize::from(is_encrypted) * bytes.len();
        is_encrypted == (layer == Layer::Tls)
    }
}

impl Tap for Traffic {
    fn opened(&mut self, object: ObjectId, route: Route, peer: SocketAddr, is_own: bool) {
        let kind = match (route.port, is_own) {
            (Port::Bus, _) => Kind::Bus { is_own },
            (Port::Client, true) => Kind::Outgoing { has_asked: false },
            (Port::Client, false) => Kind::Client(
                RequestDecoder::new(),
                ReplyDecoder::default(),
                VecDeque::new(),
            ),
        };
        if matches!(kind, Kind::Bus { is_own: true }) {
            // The node has given up its old link, even if a child that saves the data still holds it open.
            let old = self.links.iter().filter(|(_, it)| it.peer == peer);
            old.for_each(|(link, _)| self.pings.forget(*link));
        }
        let (read, written) = Default::default();
        self.links.insert(
            object,
            Link {
                kind,
                peer,
                is_encrypted: None,
                read,
                written,
                last_write: None,
                transaction: (peer.ip() == PROGRAM_IP).then(Transaction::default),
            },
        );
    }

    fn closed(&mut self, object: ObjectId, _: ClosedBy) {
        self.links.remove(&object);
        self.pings.forget(object);
    }

    fn read(&mut self, object: ObjectId, layer: Layer, bytes: &[u8], now_us: u64) {
        let is_plain = self.is_plain(object, layer, bytes);
        let Some(link) = self.links.get_mut(&object).filter(|_| is_plain) else {
            return;
        };
        link.read.extend_from_slice(bytes);
        let is_over = match &mut link.kind {
            Kind::Bus { is_own } => {
                while let Some(packet) = next_packet(&mut link.read, |_| true) {
                    if let Ok(Message {
                        header,
                        body: Body::Pong(_),
                    }) = &packet
                        && *is_own
                    {
                        self.pings.pong(object, header.sender, now_us);
                    }
                    self.heard
                        .push(packet.map_or_else(Heard::Undecodable, |it| {
                            Heard::Read(it, link.peer.ip(), now_us)
                        }));
                }
                false
            }
            Kind::Client(decoder, _, open) => read_commands(
                decoder,
                &mut link.read,
                open,
                &mut self.heard,
                link.transaction.is_some(),
            ),
            Kind::Outgoing { has_asked } => {
                // The server reads this answer byte by byte, and its master may send empty lines first.
                let answer = link.read.trim_ascii_start();
                let is_whole = answer.contains(&b'\n');
                let is_answer = *has_asked && is_whole && answer.starts_with(b"+");
                let is_full = !answer.starts_with(b"+CONTINUE");
                // Redis 8 sends the copy on a second connection, which has its own `PSYNC`.
                let begins = is_answer && !answer.starts_with(b"+RDBCHANNELSYNC");
                self.heard.extend(begins.then_some(Heard::Sync { is_full }));
                if is_whole || !*has_asked {
                    link.read.clear();
                }
                is_answer
            }
        };
        if is_over {
            self.links.remove(&object);
        }
    }

    fn wrote(&mut self, object: ObjectId, layer: Layer, bytes: &[u8]) {
        let is_plain = self.is_plain(object, layer, bytes);
        let Some(link) = self.links.get_mut(&object).filter(|_| is_plain) else {
            return;
        };
        match &mut link.kind {
            Kind::Bus { .. } => {
                self.bus_bytes += bytes.len() as u64;
                link.written.extend_from_slice(bytes);
                let mut is_decision = |kind| {
                    if matches!(kind, MessageKind::Ping | MessageKind::Meet) {
                        self.pings.forget(object);
                    }
                    !matches!(kind, MessageKind::Ping | MessageKind::Pong)
                };
                let packets =
                    std::iter::from_fn(|| next_packet(&mut link.written, &mut is_decision));
                self.heard.extend(
                    packets.map(|it| {
                        it.map_or_else(Heard::Undecodable, |it| Heard::Sent(it, link.peer))
                    }),
                );
            }
            Kind::Client(_, replies, open) => {
                link.written.extend_from_slice(bytes);
                while let Ok(Some(reply)) = replies.next(&mut link.written) {
                    let Some(command) = (!matches!(reply, Reply::Push(_)))
                        .then(|| open.pop_front())
                        .flatten()
                    else {
                        continue;
                    };
                    match &mut link.transaction {
                        Some(transaction) => transaction.answered(command, reply, &mut self.heard),
                        None => self
                            .heard
                            .extend(answer(command, reply, &mut link.last_write)),
                    }
                }
            }
            Kind::Outgoing { has_asked } => *has_asked |= bytes.starts_with(PSYNC),
        }
    }

    fn rewritten<'b>(&mut self, bytes: &'b [u8]) -> Cow<'b, [u8]> {
        const ID: &[u8] = b"$40\r\n";
        let mut bytes = Cow::Borrowed(crate::worlds::real::rewrite::reply_for(bytes));
        if bytes.starts_with(PSYNC) && std::mem::take(&mut self.forgets_history) {
            let id = find(&bytes, ID).and_then(|at| {
                bytes
                    .to_mut()
                    .get_mut(at + ID.len()..)?
                    .first_chunk_mut::<40>()
            });
            id.into_iter().for_each(|id| id.fill(b'f'));
        }
        bytes
    }
}

const PSYNC: &[u8] = b"*3\r\n$5\r\nPSYNC\r\n";

fn answer(command: CommandLine, reply: Reply, last_write: &mut Option<u64>) -> Option<Heard> {
    match (&command[..], &reply) {
        ([_, key, value, ..], Reply::Simple(_)) if is(&command, &["SET"]) => {
            *last_write = Some(write_digest(key, value));
        }
        (_, Reply::Integer(replicas)) if is(&command, &["WAIT"]) => {
            return last_write.map(|write| Heard::Waited(write, *replicas as u16));
        }
        _ => {}
    }
    Some(Heard::Answered(command, reply))
}

/// Returns whether the client is a replica or a subscriber. What follows on its connection are no replies.
fn read_commands(
    decoder: &mut RequestDecoder,
    bytes: &mut BytesMut,
    open: &mut VecDeque<CommandLine>,
    heard: &mut Vec<Heard>,
    is_of_program: bool,
) -> bool {
    loop {
        let command = match decoder.next(bytes) {
            Ok(Some(request)) => request.command,
            Ok(None) => return false,
            Err(_) => return true,
        };
        if [
            "REPLCONF",
            "PSYNC",
            "SYNC",
            "SUBSCRIBE",
            "PSUBSCRIBE",
            "SSUBSCRIBE",
            "MONITOR",
        ]
        .iter()
        .any(|name| is(&command, &[name]))
            || is(&command, &["CLUSTER", "SYNCSLOTS"])
            || is(&command, &["CLIENT", "REPLY"])
        {
            return true;
        }
        if !is_of_program || key_of_command(&command).is_none() {
            heard.push(Heard::Asked(command.clone()));
        }
        open.push_back(command);
    }
}

/// Whether a command begins with these words.
pub(in crate::worlds::real) fn is(command: &CommandLine, start: &[&str]) -> bool {
    let mut words = command.iter();
    start.iter().all(|wanted| {
        words
            .next()
            .is_some_and(|word| word.eq_ignore_ascii_case(wanted.as_bytes()))
    })
}

/// Decodes the next whole packet that is about the cluster itself. Newer servers have shorter packets for messages of
/// clients and modules, so we find the packets ourselves.
fn next_packet(
    bytes: &mut BytesMut,
    mut is_wanted: impl FnMut(MessageKind) -> bool,
) -> Option<Result<Message, String>> {
    loop {
        let &[_, _, _, _, a, b, c, d, _, _, _, _, high, low] = bytes.first_chunk()?;
        let length = (u32::from_be_bytes([a, b, c, d]) as usize).max(1);
        let packet = bytes.get(..length)?;
        let kind = MessageKind::from_wire(u16::from_be_bytes([high, low]));
        let kind = kind.filter(|it| {
            !matches!(
                it,
                MessageKind::Publish | MessageKind::PublishShard | MessageKind::Module
            )
        });
        let message = kind
            .is_some_and(&mut is_wanted)
            .then(|| bus::decode(packet));
        bytes.advance(length);
        if let Some(message) = message {
            return Some(message.map_err(|error| error.to_string()));
        }
    }
}
