//! Finds out what a client does whose code is not ours, from the bytes on its connections.
//!
//! Each request for a key becomes an operation in the event log when its reply arrives. A client library follows
//! `MOVED` and `ASK` itself, so these replies only continue an operation. After any other error the operation has
//! failed; if the library sends the same command again, that is another operation, but its latency counts from the
//! first attempt. So the latency is what the application waited.
//!
//! Each connect and each command also has a record of its own, see [`crate::log::attempt`].

mod answered;
mod request;
mod subscriptions;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use bytes::BytesMut;
use redrill_node::formats::resp::{ReplyDecoder, RequestDecoder};
use redrill_node::{Reply, command_digest};
use rustc_hash::FxHashMap;

use self::answered::AnsweredWrites;
use self::request::{Request, RequestKind, shown};
use self::subscriptions::Subscriptions;
use crate::log::attempt::{Attempt, End, Purpose};
use crate::log::recorder::Recorder;
use crate::log::trace::Access;
use crate::log::trace::ErrorCode;
use crate::log::trace::{ClientNumber, Event, NodeNumber, Operation, Outcome};
use crate::scenario::NodeSpec;

/// The first byte that a client sends if it uses TLS.
pub(crate) const TLS_HANDSHAKE: u8 = 0x16;

/// What a client has sent and received on all its connections.
#[derive(Debug)]
pub(crate) struct ObservedClient {
    client: ClientNumber,
    next_number: u32,
    /// Commands that have not succeeded yet, by their digest.
    attempts: FxHashMap<u64, Attempts>,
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
    /// Index of the attempt to connect, in the event log.
    connect: usize,
    requests: RequestDecoder,
    replies: ReplyDecoder,
    sent: BytesMut,
    received: BytesMut,
    unanswered: VecDeque<Request>,
    /// The requests between `MULTI` and `EXEC`.
    queued: Vec<Request>,
    writes: AnsweredWrites,
    /// Replies no longer belong to requests, for example after `MONITOR`.
    is_opaque: bool,
    subscriptions: Subscriptions,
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
    pub(crate) fn new(client: ClientNumber) -> Self {
        Self {
            client,
            next_number: 0,
            attempts: FxHashMap::default(),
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
            access: Access::new(write),
            key,
            slot,
            node,
            requests,
            outcome,
            refusal: None,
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

impl Log<'_> {
    /// Returns its index.
    fn begin(&mut self, attempt: Attempt) -> usize {
        self.recorder
            .record(self.now_us, Event::Attempt(Box::new(attempt)));
        self.recorder.len() - 1
    }

    /// Only the first end of an attempt counts.
    fn end(&mut self, index: usize, end: End, reply: Option<&str>) {
        if let Some(attempt) = self
            .recorder
            .attempt_mut(index)
            .filter(|it| it.end == End::Open)
        {
            (attempt.end, attempt.ended_us, attempt.reply) =
                (end, Some(self.now_us), reply.map(shown));
        }
    }
}

impl ObservedConnection {
    /// The client begins to connect to a node; `None` if no node has the address.
    pub(crate) fn new(node: Option<NodeNumber>, log: &mut Log<'_>) -> Self {
        Self {
            node,
            connect: log.begin(Attempt::new(
                log.client.client,
                node,
                Purpose::Connect,
                "connect",
            )),
            requests: RequestDecoder::new(),
            replies: ReplyDecoder::default(),
            sent: BytesMut::new(),
            received: BytesMut::new(),
            unanswered: VecDeque::new(),
            queued: Vec::new(),
            writes: AnsweredWrites::default(),
            is_opaque: false,
            subscriptions: Subscriptions::default(),
            has_sent: false,
        }
    }

    /// The handshake has succeeded. If the connection ends before this call and before its first byte, the connect has failed.
    pub(crate) fn connected(&mut self, log: &mut Log<'_>) {
        log.end(self.connect, End::Succeeded, None);
    }

    /// The client has sent bytes.
    pub(crate) fn sent(&mut self, bytes: &[u8], log: &mut Log<'_>) {
        if self.is_opaque || bytes.is_empty() {
            return;
        }
        if !std::mem::replace(&mut self.has_sent, true) {
            self.connected(log);
            if bytes[0] == TLS_HANDSHAKE {
                return self.stop_reading(Some("TLS"), log);
            }
        }
        self.sent.extend_from_slice(bytes);
        loop {
            match self.requests.next(&mut self.sent) {
                Ok(Some(sent)) if !sent.command.is_empty() => {
                    let request = Request::new(log.now_us, &sent.command, log.recorder.len());
                    log.begin(request.attempt(&sent.command, log.client.client, self.node));
                    let kind = request.kind;
                    self.unanswered.push_back(request);
                    if kind == RequestKind::ChangesProtocol {
                        return self.stop_reading(None, log);
                    }
                }
                Ok(Some(_)) => {}
                Ok(None) => return,
                Err(_) => return self.stop_reading(Some("another protocol"), log),
            }
        }
    }

    /// `why` is `None` if the last request is the reason.
    fn stop_reading(&mut self, why: Option<&str>, log: &mut Log<'_>) {
        self.is_opaque = true;
        self.subscriptions.end_all(End::Unread, log);
        let own = why.map(|why| {
            log.begin(Attempt::new(
                log.client.client,
                self.node,
                Purpose::Work,
                why,
            ))
        });
        let open = self.queued.drain(..).chain(self.unanswered.drain(..));
        for record in open.map(|it| it.record).chain(own) {
            log.end(record, End::Unread, None);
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
                    if !self
                        .subscriptions
                        .take(&reply, &mut self.unanswered, self.node, log)
                        && let Some(request) = self.unanswered.pop_front()
                    {
                        self.answered(request, &reply, log);
                    }
                }
                Ok(None) => return,
                Err(_) => return self.stop_reading(Some("another protocol"), log),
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
                log.end(request.record, End::TimedOut, None);
            }
        }
    }

    /// The connection has ended. Requests without a reply may have been executed.
    pub(crate) fn closed(&mut self, by: ClosedBy, log: &mut Log<'_>) {
        let (outcome, end, of_connect) = match by {
            ClosedBy::Client => (Outcome::Timeout, End::TimedOut, End::TimedOut),
            ClosedBy::Peer => (Outcome::Lost, End::Disconnected, End::Refused),
        };
        log.end(self.connect, of_connect, None);
        self.subscriptions.end_all(end, log);
        let queued = std::mem::take(&mut self.queued);
        for request in queued
            .into_iter()
            .chain(std::mem::take(&mut self.unanswered))
        {
            log.end(request.record, end, None);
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
        let (end, words) = end_of(request.kind, reply);
        log.end(request.record, end, words.as_deref());
        match (request.kind, reply) {
            (RequestKind::Execute, Reply::Array(replies)) => {
                for (queued, reply) in std::mem::take(&mut self.queued).into_iter().zip(replies) {
                    self.answered(queued, reply, log);
                }
            }
            // `EXEC` replies nil if a watched key has changed. Then nothing was executed.
            (RequestKind::Execute, _) => {
                for queued in std::mem::take(&mut self.queued) {
                    let end = if end == End::Succeeded {
                        End::Rejected
                    } else {
                        end
                    };
                    log.end(queued.record, end, words.as_deref());
                    self.end(&queued.without_write(), outcome(reply), log);
                }
            }
            (RequestKind::Discard, _) => {
                // Only `RESET` works beside a subscription, and ends it.
                if *reply == Reply::Simple("RESET".into()) {
                    self.subscriptions.end_all(End::Succeeded, log);
                }
                (self.queued.drain(..)).for_each(|it| log.end(it.record, End::Rejected, None));
            }
            (RequestKind::Wait { replicas }, Reply::Integer(have)) if *have >= replicas => {
                self.end(&request, Outcome::Ok, log);
            }
            (RequestKind::Wait { .. }, _) => self.end(&request, Outcome::Error, log),
            _ if end == End::Redirected => log.client.redirected(&request),
            (_, Reply::Error(_)) if outcome(reply) == Outcome::Ok => {
                self.end(&request.without_write(), Outcome::Ok, log);
            }
            (_, Reply::Error(text))
                if outcome(reply) == Outcome::Error && !request.is_abandoned =>
            {
                if let Some(mut operation) = log.client.end(&request, self.node, Outcome::Error) {
                    operation.refusal = Some(ErrorCode::of(text));
                    log.recorder.operation(log.now_us, operation);
                }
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
    recorder: &Recorder,
    now_us: u64,
    nodes: &[NodeSpec],
) -> String {
    let oldest = connections.filter_map(|it| Some(it.unanswered.front()?.record));
    let last = oldest
        .max()
        .and_then(|it| recorder.records_from(it).first());
    let Some((sent_us, Event::Attempt(attempt))) = last.map(|it| (it.at_us, &it.event)) else {
        return "no command was unanswered".to_owned();
    };
    let to = attempt.node.map_or_else(String::new, |it| {
        format!(" to {}", nodes[usize::from(it)].name)
    });
    let (words, seconds) = (attempt.words(), now_us.saturating_sub(sent_us) as f64 / 1e6);
    format!("its last unanswered command was `{words}`{to}, sent {seconds:.1} s earlier")
}

/// How a reply ends an attempt, and what the log keeps of it. The text of an error can repeat arguments, so only its code.
fn end_of(kind: RequestKind, reply: &Reply) -> (End, Option<String>) {
    if let (RequestKind::Wait { replicas }, Reply::Integer(have)) = (kind, reply) {
        let end = if *have >= replicas {
            End::Succeeded
        } else {
            End::Failed
        };
        return (end, Some(have.to_string()));
    }
    let Reply::Error(text) = reply else {
        let is_nil = matches!(reply, Reply::Nil | Reply::NilArray);
        return (End::Succeeded, is_nil.then(|| "nil".to_owned()));
    };
    let code = text.split(' ').next().unwrap_or_default();
    let end = match code {
        "MOVED" | "ASK" => End::Redirected,
        _ if outcome(reply) == Outcome::Ok => End::Rejected,
        _ => End::Failed,
    };
    (end, Some(code.to_owned()))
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
