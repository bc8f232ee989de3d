//! Finds out what a client does whose code is not ours, from the bytes on its connections.
//!
//! Each request for a key becomes an operation in the event log when its reply arrives. A client library follows
//! `MOVED` and `ASK` itself, so these replies only continue an operation. After any other error the operation has
//! failed; if the library sends the same command again, that is another operation, but its latency counts from the
//! first attempt. So the latency is what the application waited.

use std::collections::{BTreeMap, VecDeque};

use bytes::{Buf, BytesMut};
use redrill_node::formats::resp::{RequestDecoder, decode_reply};
use redrill_node::{
    Reply, Slot, Word, command_digest, key_digest, key_of_command, key_slot, write_digest,
};

use crate::log::trace::{ClientNumber, NodeNumber, Operation, Outcome};

/// The longest part of a command that messages show, characters.
const SHOWN_CHARACTERS: usize = 60;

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

/// One connection of the client.
#[derive(Debug)]
pub(crate) struct ObservedConnection {
    node: Option<NodeNumber>,
    requests: RequestDecoder,
    sent: BytesMut,
    received: BytesMut,
    unanswered: VecDeque<Request>,
    /// The requests between `MULTI` and `EXEC`.
    queued: Vec<Request>,
    /// Replies no longer belong to requests, for example after `SUBSCRIBE`.
    is_opaque: bool,
}

#[derive(Clone, Debug)]
struct Request {
    sent_us: u64,
    digest: u64,
    words: String,
    kind: RequestKind,
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum RequestKind {
    /// A command for a key.
    Key {
        key: u64,
        slot: Slot,
        write: Option<u64>,
    },
    /// `EXEC`.
    Execute,
    /// A command without a key, such as `PING`.
    Other,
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
            sent: BytesMut::new(),
            received: BytesMut::new(),
            unanswered: VecDeque::new(),
            queued: Vec::new(),
            is_opaque: false,
        }
    }

    /// The client has sent bytes.
    pub(crate) fn sent(&mut self, now_us: u64, bytes: &[u8]) {
        if self.is_opaque {
            return;
        }
        self.sent.extend_from_slice(bytes);
        loop {
            match self.requests.next(&mut self.sent) {
                Ok(Some(request)) if !request.command.is_empty() => {
                    let request = Request::new(now_us, &request.command);
                    self.is_opaque |= request.changes_protocol();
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

    /// The client has received bytes. Calls `done` for each operation that they end.
    pub(crate) fn received(
        &mut self,
        client: &mut ObservedClient,
        bytes: &[u8],
        mut done: impl FnMut(Operation),
    ) {
        if self.is_opaque {
            return;
        }
        self.received.extend_from_slice(bytes);
        loop {
            match decode_reply(&self.received) {
                Ok(Some((reply, len))) => {
                    self.received.advance(len);
                    if !matches!(reply, Reply::Push(_)) {
                        self.answered(client, &reply, &mut done);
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

    /// The connection has ended. Requests without a reply may have been executed.
    pub(crate) fn closed(&mut self, client: &mut ObservedClient, mut done: impl FnMut(Operation)) {
        let unanswered = self.queued.drain(..).chain(self.unanswered.drain(..));
        for request in unanswered {
            if let Some(operation) = client.end(&request, self.node, Outcome::Lost) {
                done(operation);
            }
        }
    }

    /// The oldest request without a reply: when it was sent, µs, and its words.
    pub(crate) fn oldest_unanswered(&self) -> Option<(u64, &str)> {
        let request = self.unanswered.front()?;
        Some((request.sent_us, &request.words))
    }

    pub(crate) const fn node(&self) -> Option<NodeNumber> {
        self.node
    }

    fn answered(
        &mut self,
        client: &mut ObservedClient,
        reply: &Reply,
        done: &mut impl FnMut(Operation),
    ) {
        let Some(request) = self.unanswered.pop_front() else {
            return;
        };
        if *reply == Reply::Simple("QUEUED".into()) {
            self.queued.push(request);
            return;
        }
        if request.kind == RequestKind::Execute {
            // `EXEC` replies nil if a watched key has changed. Then nothing was executed.
            let is_executed = matches!(reply, Reply::Array(_));
            for queued in self.queued.drain(..) {
                let queued = if is_executed {
                    queued
                } else {
                    queued.without_write()
                };
                done_if_any(client.end(&queued, self.node, outcome(reply)), done);
            }
            return;
        }
        let Reply::Error(text) = reply else {
            done_if_any(client.end(&request, self.node, Outcome::Ok), done);
            return;
        };
        match text.split(' ').next() {
            Some("MOVED" | "ASK") => client.redirected(&request),
            Some(_) | None => {
                let failed = outcome(reply);
                let request = if failed == Outcome::Ok {
                    request.without_write()
                } else {
                    request
                };
                done_if_any(client.end(&request, self.node, failed), done);
            }
        }
    }
}

fn done_if_any(operation: Option<Operation>, done: &mut impl FnMut(Operation)) {
    if let Some(operation) = operation {
        done(operation);
    }
}

/// Whether the cluster served the request. An error such as `WRONGTYPE` is an answer.
fn outcome(reply: &Reply) -> Outcome {
    let Reply::Error(text) = reply else {
        return Outcome::Ok;
    };
    match text.split(' ').next().unwrap_or_default() {
        "CLUSTERDOWN" => Outcome::ClusterDown,
        "TRYAGAIN" | "READONLY" | "NOREPLICAS" | "MASTERDOWN" | "LOADING" | "MISCONF" | "BUSY"
        | "MOVED" | "ASK" | "CROSSSLOT" | "OOM" => Outcome::Error,
        _ => Outcome::Ok,
    }
}

impl Request {
    fn new(sent_us: u64, command: &[Word]) -> Self {
        let name = command.first().map(|name| name.to_ascii_uppercase());
        let name = name.as_deref().unwrap_or_default();
        let kind = match key_of_command(command) {
            Some((key, writes)) => RequestKind::Key {
                key: key_digest(key),
                slot: key_slot(key),
                write: writes.then(|| match command {
                    [_, key, value, ..] if name == b"SET" => write_digest(key, value),
                    _ => command_digest(command),
                }),
            },
            None if name == b"EXEC" => RequestKind::Execute,
            None => RequestKind::Other,
        };
        let words: Vec<_> = command
            .iter()
            .map(|word| String::from_utf8_lossy(word))
            .collect();
        let words: String = words.join(" ").chars().take(SHOWN_CHARACTERS).collect();
        Self {
            sent_us,
            digest: command_digest(command),
            words,
            kind,
        }
    }

    /// The same for a write that was refused, or that had no effect.
    fn without_write(self) -> Self {
        let kind = match self.kind {
            RequestKind::Key { key, slot, .. } => RequestKind::Key {
                key,
                slot,
                write: None,
            },
            RequestKind::Execute | RequestKind::Other => self.kind,
        };
        Self { kind, ..self }
    }

    fn changes_protocol(&self) -> bool {
        let name = self.words.split(' ').next().unwrap_or_default();
        ["SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "MONITOR"]
            .iter()
            .any(|other| other.eq_ignore_ascii_case(name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What a client did that sent `requests` (inline commands) at 1 s, 2 s and so on, and got `replies`.
    fn operations(requests: &[&str], replies: &str) -> Vec<Operation> {
        let mut client = ObservedClient::new(0);
        let mut connection = ObservedConnection::new(Some(1));
        for (second, request) in (1..).zip(requests) {
            connection.sent(second * 1_000_000, format!("{request}\r\n").as_bytes());
        }
        let mut done = Vec::new();
        // Replies can arrive in any pieces.
        for byte in replies.as_bytes() {
            connection.received(&mut client, &[*byte], |operation| done.push(operation));
        }
        connection.closed(&mut client, |operation| done.push(operation));
        done
    }

    #[test]
    fn a_request_for_a_key_is_an_operation() {
        let done = operations(&["SET k v", "PING", "GET k"], "+OK\r\n+PONG\r\n$1\r\nv\r\n");
        let outcomes: Vec<_> = done.iter().map(|it| (it.number, it.outcome)).collect();
        assert_eq!(outcomes, [(0, Outcome::Ok), (1, Outcome::Ok)]);
        assert_eq!(done[0].write, Some(write_digest(b"k", b"v")));
        assert_eq!((done[1].write, done[1].issued_us), (None, 3_000_000));
    }

    #[test]
    fn a_redirected_request_is_one_operation_with_the_latency_of_all_attempts() {
        let requests = ["SET k v", "SET k v"];
        let done = operations(&requests, "-MOVED 12706 127.0.0.1:7002\r\n+OK\r\n");
        assert_eq!(done.len(), 1);
        assert_eq!((done[0].issued_us, done[0].requests), (1_000_000, 2));
    }

    #[test]
    fn a_retry_after_an_error_has_the_latency_of_all_attempts() {
        let done = operations(
            &["INCR k", "INCR k"],
            "-CLUSTERDOWN The cluster is down\r\n:1\r\n",
        );
        let outcomes: Vec<_> = done.iter().map(|it| (it.outcome, it.issued_us)).collect();
        let first_us = 1_000_000;
        assert_eq!(
            outcomes,
            [(Outcome::ClusterDown, first_us), (Outcome::Ok, first_us)]
        );
    }

    #[test]
    fn a_refused_write_is_not_an_acknowledged_one() {
        let done = operations(&["INCR k"], "-WRONGTYPE Operation against a key\r\n");
        assert_eq!((done[0].outcome, done[0].write), (Outcome::Ok, None));
    }

    #[test]
    fn a_script_is_one_write_unless_it_is_unknown_or_read_only() {
        let requests = ["EVALSHA a 1 k", "EVAL b 1 k", "FCALL_RO c 1 k"];
        let done = operations(&requests, "-NOSCRIPT No matching script\r\n:1\r\n:1\r\n");
        let writes: Vec<_> = done.iter().map(|it| it.write).collect();
        let digest = command_digest(&["EVAL", "b", "1", "k"].map(Word::from));
        assert_eq!(writes, [None, Some(digest), None]);
    }

    #[test]
    fn a_transaction_is_acknowledged_by_its_exec() {
        let requests = ["MULTI", "SET k v", "EXEC"];
        let executed = operations(&requests, "+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n");
        assert!(executed[0].write.is_some() && executed.len() == 1);
        let aborted = operations(&requests, "+OK\r\n+QUEUED\r\n*-1\r\n");
        assert!(aborted[0].write.is_none() && aborted.len() == 1);
    }

    #[test]
    fn requests_without_a_reply_are_lost_when_the_connection_ends() {
        let done = operations(&["SET k v", "GET k"], "+OK\r\n");
        assert_eq!(done[1].outcome, Outcome::Lost);
    }
}
