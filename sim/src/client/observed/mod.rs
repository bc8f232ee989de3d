//! Finds out what a client does whose code is not ours, from the bytes on its connections.
//!
//! Each request for a key becomes an operation in the event log when its reply arrives. A client library follows
//! `MOVED` and `ASK` itself, so these replies only continue an operation. After any other error the operation has
//! failed; if the library sends the same command again, that is another operation, but its latency counts from the
//! first attempt. So the latency is what the application waited.

mod answered;
mod request;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};

use bytes::BytesMut;
use redrill_node::formats::resp::{ReplyDecoder, RequestDecoder};
use redrill_node::{Reply, command_digest};

use self::answered::AnsweredWrites;
use self::request::{Request, RequestKind};
use crate::log::recorder::Recorder;
use crate::log::trace::{ClientNumber, NodeNumber, Operation, Outcome};
use crate::scenario::NodeSpec;

/// The first byte that a client sends if it uses TLS.
pub(crate) const TLS_HANDSHAKE: u8 = 0x16;

/// What a client has sent and received on all its connections.
#[derive(Debug)]
pub(crate) struct ObservedClient {
    client: ClientNumber,
    next_number: u32,
    /// Commands that have not succeeded yet, by their digest.
    attempts: BTreeMap<u64, Attempts>,
}

#[derive(Clone, Copy, Debug)]
struct Attempts {
    first_us: u64,
    requests: u16,
}

/// Where operations are recorded, at one moment.
pub(crate) struct Log<'a> {
    pub(crate) client: &'a mut ObservedClient,
    pub(crate) recorder: &'a mut Recorder,
    pub(crate) now_us: u64,
}

/// One connection of the client.
#[derive(Debug)]
pub(crate) struct ObservedConnection {
    node: Option<NodeNumber>,
    requests: RequestDecoder,
    replies: ReplyDecoder,
    sent: BytesMut,
    received: BytesMut,
    unanswered: VecDeque<Request>,
    /// The requests between `MULTI` and `EXEC`.
    queued: Vec<Request>,
    writes: AnsweredWrites,
    /// Replies no longer belong to requests, for example after `SUBSCRIBE`.
    is_opaque: bool,
    has_sent: bool,
}

/// Who has ended a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ClosedBy {
    Client,
    /// The node, or the network.
    Peer,
}

impl ObservedClient {
    pub(crate) const fn new(client: ClientNumber) -> Self {
        Self {
            client,
            next_number: 0,
            attempts: BTreeMap::new(),
        }
    }

    /// An operation ends. If it did not succeed, the next attempt continues it.
    fn end(
        &mut self,
        request: &Request,
        node: Option<NodeNumber>,
        outcome: Outcome,
    ) -> Option<Operation> {
        let RequestKind::Key { key, slot, write } = request.kind else {
            return None;
        };
        let attempts = self.attempts.remove(&request.digest);
        let attempts = attempts.unwrap_or(Attempts {
            first_us: request.sent_us,
            requests: 0,
        });
        let requests = attempts.requests.saturating_add(1);
        if outcome != Outcome::Ok {
            let again = Attempts {
                requests,
                ..attempts
            };
            self.attempts.insert(request.digest, again);
        }
        let number = self.next_number;
        self.next_number += 1;
        Some(Operation {
            client: self.client,
            number,
            issued_us: attempts.first_us,
            write,
            key,
            slot,
            node,
            requests,
            outcome,
        })
    }

    /// The client has to send the request again, to another node.
    fn redirected(&mut self, request: &Request) {
        let attempts = self.attempts.entry(request.digest).or_insert(Attempts {
            first_us: request.sent_us,
            requests: 0,
        });
        attempts.requests = attempts.requests.saturating_add(1);
    }
}

impl ObservedConnection {
    /// Observes a new connection to a node; `None` if no node has the address.
    pub(crate) fn new(node: Option<NodeNumber>) -> Self {
        Self {
            node,
            requests: RequestDecoder::new(),
            replies: ReplyDecoder::default(),
            sent: BytesMut::new(),
            received: BytesMut::new(),
            unanswered: VecDeque::new(),
            queued: Vec::new(),
            writes: AnsweredWrites::default(),
            is_opaque: false,
            has_sent: false,
        }
    }

    /// The client has sent bytes.
    pub(crate) fn sent(&mut self, now_us: u64, bytes: &[u8]) {
        let is_first = !std::mem::replace(&mut self.has_sent, true);
        self.is_opaque |= is_first && bytes.first() == Some(&TLS_HANDSHAKE);
        if self.is_opaque {
            return;
        }
        self.sent.extend_from_slice(bytes);
        loop {
            match self.requests.next(&mut self.sent) {
                Ok(Some(request)) if !request.command.is_empty() => {
                    let request = Request::new(now_us, &request.command);
                    self.is_opaque |= request.kind == RequestKind::ChangesProtocol;
                    self.unanswered.push_back(request);
                }
                Ok(Some(_)) => {}
                Ok(None) => return,
                Err(_) => self.is_opaque = true,
            }
            if self.is_opaque {
                return;
            }
        }
    }

    /// The client has received bytes.
    pub(crate) fn received(&mut self, bytes: &[u8], log: &mut Log<'_>) {
        if self.is_opaque {
            return;
        }
        self.received.extend_from_slice(bytes);
        loop {
            match self.replies.next(&mut self.received) {
                Ok(Some(reply)) => {
                    if !matches!(reply, Reply::Push(_))
                        && let Some(request) = self.unanswered.pop_front()
                    {
                        self.answered(request, &reply, log);
                    }
                }
                Ok(None) => return,
                Err(_) => {
                    self.is_opaque = true;
                    return;
                }
            }
        }
    }

    /// The application will not get the replies to these commands, which it gave to its library at `since_us`. The
    /// library may have read the replies already.
    pub(crate) fn abandoned(&mut self, commands: &[u8], since_us: u64, log: &mut Log<'_>) {
        let (mut decoder, mut commands) = (RequestDecoder::new(), BytesMut::from(commands));
        while let Ok(Some(request)) = decoder.next(&mut commands) {
            let digest = command_digest(&request.command);
            if self.writes.abandon(digest, since_us, log.recorder) {
                continue;
            }
            let mut open = self.queued.iter_mut().chain(&mut self.unanswered);
            let is_it = |it: &&mut Request| {
                it.digest == digest && it.sent_us >= since_us && !it.is_abandoned
            };
            if let Some(request) = open.find(is_it) {
                request.is_abandoned = true;
            }
        }
    }

    /// The connection has ended. Requests without a reply may have been executed.
    pub(crate) fn closed(&mut self, by: ClosedBy, log: &mut Log<'_>) {
        let outcome = match by {
            ClosedBy::Client => Outcome::Timeout,
            ClosedBy::Peer => Outcome::Lost,
        };
        let queued = std::mem::take(&mut self.queued);
        for request in queued
            .into_iter()
            .chain(std::mem::take(&mut self.unanswered))
        {
            // A worker that stops waiting for a job has not seen a failure.
            if !(request.may_block && by == ClosedBy::Client) {
                self.end(&request, outcome, log);
            }
        }
    }

    fn answered(&mut self, request: Request, reply: &Reply, log: &mut Log<'_>) {
        if *reply == Reply::Simple("QUEUED".into()) {
            self.queued.push(request);
            return;
        }
        match (request.kind, reply) {
            (RequestKind::Execute, Reply::Array(replies)) => {
                for (queued, reply) in std::mem::take(&mut self.queued).into_iter().zip(replies) {
                    self.answered(queued, reply, log);
                }
            }
            // `EXEC` replies nil if a watched key has changed. Then nothing was executed.
            (RequestKind::Execute, _) => {
                for queued in std::mem::take(&mut self.queued) {
                    self.end(&queued.without_write(), outcome(reply), log);
                }
            }
            (RequestKind::Discard, _) => self.queued.clear(),
            (RequestKind::Wait { replicas }, Reply::Integer(have)) if *have >= replicas => {
                self.end(&request, Outcome::Ok, log);
            }
            (RequestKind::Wait { .. }, _) => self.end(&request, Outcome::Error, log),
            (_, Reply::Error(text)) if matches!(text.split(' ').next(), Some("MOVED" | "ASK")) => {
                log.client.redirected(&request);
            }
            (_, Reply::Error(_)) if outcome(reply) == Outcome::Ok => {
                self.end(&request.without_write(), Outcome::Ok, log);
            }
            _ => self.end(&request, outcome(reply), log),
        }
    }

    fn end(&mut self, request: &Request, outcome: Outcome, log: &mut Log<'_>) {
        let outcome = match request.is_abandoned {
            true => Outcome::Timeout,
            false => outcome,
        };
        if let RequestKind::Wait { .. } = request.kind {
            self.writes.waited(request.sent_us, outcome, log.recorder);
        } else if let Some(operation) = log.client.end(request, self.node, outcome) {
            if outcome == Outcome::Ok {
                self.writes.add(request, log.recorder.len(), log.now_us);
            }
            log.recorder.operation(log.now_us, operation);
        }
    }
}

/// Says which command a client that hangs has sent last.
pub(crate) fn what_waits<'a>(
    connections: impl Iterator<Item = &'a ObservedConnection>,
    now_us: u64,
    nodes: &[NodeSpec],
) -> String {
    let oldest = connections.filter_map(|it| Some((it.unanswered.front()?, it.node)));
    let Some((request, node)) = oldest.max_by_key(|(it, node)| (it.sent_us, &it.words, *node))
    else {
        return "no command was unanswered".to_owned();
    };
    let to = node.map_or_else(String::new, |it| {
        format!(" to {}", nodes[usize::from(it)].name)
    });
    let (words, seconds) = (&request.words, (now_us - request.sent_us) as f64 / 1e6);
    format!("its last unanswered command was `{words}`{to}, sent {seconds:.1} s earlier")
}

/// Whether the cluster served the request. An error such as `WRONGTYPE` is an answer.
fn outcome(reply: &Reply) -> Outcome {
    let Reply::Error(text) = reply else {
        return Outcome::Ok;
    };
    match text.split(' ').next().unwrap_or_default() {
        "CLUSTERDOWN" => Outcome::ClusterDown,
        "TRYAGAIN" | "READONLY" | "NOREPLICAS" | "MASTERDOWN" | "LOADING" | "MISCONF" | "BUSY"
        | "MOVED" | "ASK" | "CROSSSLOT" | "OOM" | "NOAUTH" => Outcome::Error,
        _ => Outcome::Ok,
    }
}
