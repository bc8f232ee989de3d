//! `MIGRATE`: a node sends commands to another server and blocks until it has the replies.
//!
//! As in Redis, the connection stays open for the next `MIGRATE` to the same address.

use std::net::{IpAddr, SocketAddr};

use redrill_node::exchange::{Exchange, ExchangeFailure, Exchanged, KEPT_FOR_S, MAX_KEPT};
use redrill_node::{Input, Reply};

use super::connection_table::{ConnectionHandle, Owner};
use super::event_loop::TurnStatus;
use super::host::LoopState;
use super::message::Message;
use super::message_connection::ReadResult;
use super::simulation::{ScheduledEvent, Simulation};
use crate::log::recorder::MIN_PAUSE_US;
use crate::log::trace::{NodeNumber, PauseKind, ProcessChange};
use crate::machine::tcp::{ConnectionError, Side};

/// Longer timeouts are cut to one day, ms.
const MAX_TIMEOUT_MS: u64 = 86_400_000;

/// A connection that stays open between two exchanges (`migrateCachedSocket`).
#[derive(Debug)]
pub(super) struct CachedConnection {
    handle: ConnectionHandle,
    /// The database that the last `SELECT` chose; `None` if we do not know.
    selected: Option<i64>,
    used_us: u64,
}

/// An exchange that has not finished yet.
#[derive(Debug)]
pub(super) struct PendingExchange {
    exchange: Box<Exchange>,
    /// `None` if there is no server at the address: the exchange fails when the turn is over.
    handle: Option<ConnectionHandle>,
    is_connecting: bool,
    may_retry: bool,
    /// When the process began to wait.
    since_us: u64,
    /// Replies to `AUTH` and `SELECT`, which come before those to the commands that matter.
    preface_len: usize,
    /// Number of replies that will come, the preface included.
    expected: usize,
    replies: Vec<Reply>,
}

impl PendingExchange {
    /// Timeout of one step: the connect, a write, or the next reply.
    fn timeout_us(&self) -> u64 {
        timeout_us(&self.exchange)
    }
}

impl Simulation {
    /// Sends the commands of an exchange. The process is blocked until [`Self::finish_exchange`].
    pub(super) fn start_exchange(&mut self, node: NodeNumber, exchange: Box<Exchange>) {
        self.close_idle_connections(node);
        let now_us = self.now_us;
        (self.queue).push(now_us + MIN_PAUSE_US, ScheduledEvent::LongWait(node));
        self.try_exchange(node, exchange, true, now_us);
    }

    /// Records that a process waits for another server, if it still does after some time.
    pub(super) fn on_long_wait(&mut self, node: NodeNumber) {
        let now_us = self.now_us;
        let exchange = self.hosts[usize::from(node)].exchange.as_ref();
        if exchange.is_some_and(|pending| pending.since_us + MIN_PAUSE_US == now_us) {
            let change = ProcessChange::Stalled(PauseKind::Migrate);
            (self.recorder.borrow_mut()).process(now_us, node, change);
        }
    }

    fn try_exchange(
        &mut self,
        node: NodeNumber,
        exchange: Box<Exchange>,
        may_retry: bool,
        since_us: u64,
    ) {
        let to = address(&exchange);
        let host = &mut self.hosts[usize::from(node)];
        let cached = to.and_then(|to| host.cached_connections.remove(&to));
        let (handle, selected, is_connecting) = match (cached, to.and_then(|to| self.resolve(to))) {
            (Some(cached), _) => (Some(cached.handle), cached.selected, false),
            (None, Some((target, port))) => {
                let handle = self.connect(node, target, port, Owner::Exchange(node), true);
                (Some(handle), None, true)
            }
            (None, None) => (None, None, true),
        };
        let mut expected = 0;
        if let Some(handle) = handle {
            for line in exchange.lines(selected) {
                self.write(handle, Side::Opener, Message::Command(line));
                expected += 1;
            }
            if !is_connecting {
                self.flush(handle, Side::Opener);
            }
        }
        let wait_us = match handle {
            Some(_) => timeout_us(&exchange),
            None => 0,
        };
        self.hosts[usize::from(node)].exchange = Some(Box::new(PendingExchange {
            preface_len: exchange.preface_len(selected),
            exchange,
            handle,
            is_connecting,
            may_retry,
            since_us,
            expected,
            replies: Vec::new(),
        }));
        self.wait_for_exchange(node, wait_us);
    }

    fn wait_for_exchange(&mut self, node: NodeNumber, wait_us: u64) {
        let until_us = self.now_us + wait_us;
        self.hosts[usize::from(node)].loop_state = LoopState::Exchanging { until_us };
        self.queue.push(until_us, ScheduledEvent::Resume(node));
    }

    pub(super) fn on_exchange_connected(&mut self, node: NodeNumber, handle: ConnectionHandle) {
        if let Some(pending) = self.pending_exchange(node, handle) {
            pending.is_connecting = false;
            let wait_us = pending.timeout_us();
            self.wait_for_exchange(node, wait_us);
            self.flush(handle, Side::Opener);
        }
    }

    /// Large values do not fit into the send buffer at once. The process is blocked, but only to write them.
    pub(super) fn on_exchange_writable(&mut self, node: NodeNumber, handle: ConnectionHandle) {
        if self.hosts[usize::from(node)].frozen {
            return;
        }
        if let Some(pending) = self.pending_exchange(node, handle) {
            let wait_us = pending.timeout_us();
            self.wait_for_exchange(node, wait_us);
            self.flush(handle, Side::Opener);
        }
    }

    /// Replies have arrived, or the connection has ended.
    pub(super) fn on_exchange_readable(&mut self, node: NodeNumber, handle: ConnectionHandle) {
        if self.pending_exchange(node, handle).is_none() {
            self.close_cached_connection(node, handle);
            return;
        }
        if self.hosts[usize::from(node)].frozen {
            return;
        }
        self.read_socket(handle, Side::Opener, u64::MAX);
        loop {
            let result = self.next_message(handle, Side::Opener);
            let Some(pending) = self.pending_exchange(node, handle) else {
                return;
            };
            match result {
                ReadResult::Message {
                    message: Message::Reply(reply),
                    ..
                } => {
                    pending.replies.push(reply);
                    let wait_us = pending.timeout_us();
                    if pending.replies.len() == pending.expected {
                        self.finish_exchange(node, None);
                        return;
                    }
                    self.wait_for_exchange(node, wait_us);
                }
                // Servers send only replies to clients.
                ReadResult::Message { .. } => {}
                ReadResult::Empty | ReadResult::MoreToRead => return,
                ReadResult::Closed | ReadResult::Broken(ConnectionError::Reset) => {
                    return self.on_exchange_error(node, false);
                }
                ReadResult::Broken(ConnectionError::TimedOut) => {
                    return self.on_exchange_error(node, true);
                }
            }
        }
    }

    pub(super) fn on_exchange_connect_failed(
        &mut self,
        node: NodeNumber,
        handle: ConnectionHandle,
    ) {
        if self.pending_exchange(node, handle).is_none() {
            self.close_cached_connection(node, handle);
        } else if self.hosts[usize::from(node)].frozen {
            // A stopped process sees the error after `SIGCONT`.
            self.wait_for_exchange(node, 0);
        } else {
            self.on_exchange_error(node, true);
        }
    }

    /// The timeout of an exchange may be over, or the process continues after `SIGCONT`.
    pub(super) fn on_exchange_timeout(&mut self, node: NodeNumber) {
        let handle = self.hosts[usize::from(node)]
            .exchange
            .as_ref()
            .and_then(|pending| pending.handle);
        if let Some(handle) = handle {
            self.flush(handle, Side::Opener);
            self.on_exchange_readable(node, handle);
        }
        let host = &self.hosts[usize::from(node)];
        if let LoopState::Exchanging { until_us } = host.loop_state
            && until_us <= self.now_us
        {
            self.on_exchange_error(node, true);
        }
    }

    /// Retries once on a new connection if the other server had probably closed the cached one
    /// before it read our commands. Any other error ends the exchange.
    fn on_exchange_error(&mut self, node: NodeNumber, is_final: bool) {
        let Some(pending) = &self.hosts[usize::from(node)].exchange else {
            return;
        };
        let has_no_reply = pending.replies.len() <= pending.preface_len;
        let failure = if pending.is_connecting {
            ExchangeFailure::Connecting
        } else {
            ExchangeFailure::Reading
        };
        if is_final || pending.is_connecting || !has_no_reply || !pending.may_retry {
            return self.finish_exchange(node, Some(failure));
        }
        let Some(pending) = self.hosts[usize::from(node)].exchange.take() else {
            return;
        };
        if let Some(handle) = pending.handle {
            self.close(handle, Side::Opener);
        }
        self.try_exchange(node, pending.exchange, false, pending.since_us);
    }

    /// Gives the node the result and continues its turn.
    fn finish_exchange(&mut self, node: NodeNumber, failure: Option<ExchangeFailure>) {
        let now_us = self.now_us;
        let host = &mut self.hosts[usize::from(node)];
        let Some(pending) = host.exchange.take() else {
            return;
        };
        host.loop_state = LoopState::Polling;
        self.recorder.borrow_mut().continues(now_us, node);
        let PendingExchange {
            exchange,
            handle,
            preface_len,
            replies,
            ..
        } = *pending;
        let exchanged = Exchanged::new(replies, preface_len, failure);
        match (handle, address(&exchange)) {
            (Some(handle), Some(to)) if failure.is_none() => {
                let cached = CachedConnection {
                    handle,
                    selected: (!exchanged.has_errors()).then_some(exchange.database),
                    used_us: now_us,
                };
                if host.cached_connections.len() < MAX_KEPT {
                    host.cached_connections.insert(to, cached);
                } else {
                    self.close(handle, Side::Opener);
                }
            }
            (Some(handle), _) => self.close(handle, Side::Opener),
            (None, _) => {}
        }
        let result = Input::Exchanged(Box::new(exchanged));
        if self.handle_input(node, result) == TurnStatus::Running {
            self.continue_turn(node);
        }
    }

    /// The exchange of a node, if it uses this connection.
    fn pending_exchange(
        &mut self,
        node: NodeNumber,
        handle: ConnectionHandle,
    ) -> Option<&mut PendingExchange> {
        let pending = self.hosts[usize::from(node)].exchange.as_mut()?;
        (pending.handle == Some(handle)).then_some(pending)
    }

    fn close_cached_connection(&mut self, node: NodeNumber, handle: ConnectionHandle) {
        let host = &mut self.hosts[usize::from(node)];
        host.cached_connections
            .retain(|_, cached| cached.handle != handle);
        self.close(handle, Side::Opener);
    }

    /// Closes cached connections that were not used for long (`migrateCloseTimedoutSockets`).
    pub(super) fn close_idle_connections(&mut self, node: NodeNumber) {
        let limit_us = (KEPT_FOR_S + 1) * 1_000_000;
        let now_us = self.now_us;
        let is_idle = |cached: &&CachedConnection| now_us - cached.used_us >= limit_us;
        let host = &self.hosts[usize::from(node)];
        let idle: Vec<ConnectionHandle> = host
            .cached_connections
            .values()
            .filter(is_idle)
            .map(|cached| cached.handle)
            .collect();
        for handle in idle {
            self.close_cached_connection(node, handle);
        }
    }
}

fn timeout_us(exchange: &Exchange) -> u64 {
    exchange.timeout_ms.min(MAX_TIMEOUT_MS) * 1000
}

fn address(exchange: &Exchange) -> Option<SocketAddr> {
    let ip: IpAddr = exchange.host.parse().ok()?;
    Some(SocketAddr::new(ip, exchange.port))
}
