//! Blocking exchanges with other servers (`MIGRATE`): the event loop sends commands to another
//! server and does nothing else until it has the replies.

use std::collections::BTreeMap;
use std::future::{Future, poll_fn};
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::task::Poll;

use bytes::BytesMut;
use redrill_node::exchange::{Exchange, ExchangeFailure, Exchanged, KEPT_FOR_S, MAX_KEPT};
use redrill_node::formats::resp;
use redrill_node::{Mono, Reply};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::{EventLoop, Exit};
use crate::clock::Clock;
use crate::disk::Disk;
use crate::network::{Network, Stream};
use crate::observer::Observer;

/// How much is written at once, bytes.
const CHUNK_LEN: usize = 64 << 10;

/// Upper limit of the timeout that a client may choose, ms: one day.
const MAX_TIMEOUT_MS: u64 = 86_400_000;

/// Connections that are kept for the next exchange, by host and port (`migrate_cached_sockets`).
pub(super) struct ConnectionCache<S>(BTreeMap<(Box<str>, u16), CachedConnection<S>>);

struct CachedConnection<S> {
    stream: S,
    /// The database that was selected with `SELECT`.
    selected: Option<i64>,
    last_used: Mono,
}

struct ExchangeError {
    failure: ExchangeFailure,
    timed_out: bool,
}

impl<S> Default for ConnectionCache<S> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<S> ConnectionCache<S> {
    /// Closes connections that were not used recently (`migrateCloseTimedoutSockets`).
    pub(super) fn close_idle(&mut self, now: Mono) {
        if !self.0.is_empty() {
            let limit_us = (KEPT_FOR_S + 1) * 1_000_000;
            self.0
                .retain(|_, cached| now.0.saturating_sub(cached.last_used.0) < limit_us);
        }
    }

    fn insert(&mut self, exchange: &Exchange, connection: CachedConnection<S>) {
        if self.0.len() >= MAX_KEPT {
            self.0.pop_first();
        }
        self.0.insert(address(exchange), connection);
    }
}

fn address(exchange: &Exchange) -> (Box<str>, u16) {
    (exchange.host.clone(), exchange.port)
}

impl<N: Network, C: Clock, D: Disk, O: Observer> EventLoop<N, C, D, O> {
    /// Sends commands to another server and reads the replies. The event loop is blocked meanwhile.
    pub(super) async fn exchange(&mut self, exchange: &Exchange) -> Result<Exchanged, Exit> {
        self.cached_connections.close_idle(self.clock.now().mono);
        let control = self.control.clone();
        self.observer.waiting(self.clock.now(), true);
        let exchanged = control.wait_for(self.exchange_with_retry(exchange)).await;
        self.observer.waiting(self.clock.now(), false);
        exchanged.ok_or(Exit::Killed)
    }

    /// Uses a cached connection if there is one. If the other server has closed it, tries once more
    /// with a new connection.
    async fn exchange_with_retry(&mut self, exchange: &Exchange) -> Exchanged {
        let mut may_retry = true;
        loop {
            let cached = self.cached_connections.0.remove(&address(exchange));
            let mut connection = match cached {
                Some(cached) => cached,
                None => match self.connect_to_target(exchange).await {
                    Ok(new) => new,
                    Err(error) => {
                        tracing::debug!(%error, host = %exchange.host, "could not connect");
                        return Exchanged::failed(ExchangeFailure::Connecting);
                    }
                },
            };
            let selected = connection.selected;
            let preface_len = exchange.preface_len(selected);
            let stream = &mut connection.stream;
            let (replies, error) = send_and_receive(stream, &self.clock, exchange, selected).await;
            // Without a reply beyond `AUTH` and `SELECT`, we may send the commands again.
            let is_safe_to_retry = replies.len() <= preface_len;
            if let Some(error) = &error
                && is_safe_to_retry
                && !error.timed_out
                && std::mem::take(&mut may_retry)
            {
                continue;
            }
            let failure = error.map(|error| error.failure);
            let exchanged = Exchanged::new(replies, preface_len, failure);
            if failure.is_none() {
                connection.selected = (!exchanged.has_errors()).then_some(exchange.database);
                connection.last_used = self.clock.now().mono;
                self.cached_connections.insert(exchange, connection);
            }
            return exchanged;
        }
    }

    async fn connect_to_target(
        &self,
        exchange: &Exchange,
    ) -> io::Result<CachedConnection<N::Stream>> {
        let connect = async {
            let ip = self.network.resolve(&exchange.host).await?;
            let to = SocketAddr::new(ip, exchange.port);
            self.network.connect(to).await
        };
        let mut stream = with_timeout(&self.clock, exchange.timeout_ms, connect).await?;
        stream.set_nodelay(true)?;
        Ok(CachedConnection {
            stream,
            selected: None,
            last_used: self.clock.now().mono,
        })
    }
}

/// Writes all commands, then reads one reply for each. Returns the replies that arrived, also if
/// there was an error.
async fn send_and_receive(
    stream: &mut impl Stream,
    clock: &impl Clock,
    exchange: &Exchange,
    selected: Option<i64>,
) -> (Vec<Reply>, Option<ExchangeError>) {
    let failed = |failure, error: &io::Error| ExchangeError {
        failure,
        timed_out: error.kind() == io::ErrorKind::TimedOut,
    };
    let mut replies = Vec::new();
    let expected = match write(stream, clock, exchange, selected).await {
        Ok(count) => count,
        Err(error) => return (replies, Some(failed(ExchangeFailure::Writing, &error))),
    };
    let mut input = BytesMut::new();
    while replies.len() < expected {
        match read(stream, clock, exchange.timeout_ms, &mut input).await {
            Ok(reply) => replies.push(reply),
            Err(error) => return (replies, Some(failed(ExchangeFailure::Reading, &error))),
        }
    }
    (replies, None)
}

/// Writes the commands and returns their number.
async fn write(
    stream: &mut impl Stream,
    clock: &impl Clock,
    exchange: &Exchange,
    selected: Option<i64>,
) -> io::Result<usize> {
    let mut count = 0;
    let mut output = BytesMut::new();
    for line in exchange.lines(selected) {
        resp::encode_command(&line, &mut output);
        count += 1;
        while output.len() >= CHUNK_LEN {
            let chunk = output.split_to(CHUNK_LEN);
            with_timeout(clock, exchange.timeout_ms, stream.write_all(&chunk)).await?;
        }
    }
    with_timeout(clock, exchange.timeout_ms, stream.write_all(&output)).await?;
    Ok(count)
}

async fn read(
    stream: &mut impl Stream,
    clock: &impl Clock,
    timeout_ms: u64,
    input: &mut BytesMut,
) -> io::Result<Reply> {
    let mut replies = resp::ReplyDecoder::default();
    loop {
        if let Some(reply) = replies.next(input).map_err(io::Error::other)? {
            return Ok(reply);
        }
        if with_timeout(clock, timeout_ms, stream.read_buf(input)).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
}

/// Awaits `work`. Returns [`io::ErrorKind::TimedOut`] if it takes longer than `timeout_ms`.
async fn with_timeout<T>(
    clock: &impl Clock,
    timeout_ms: u64,
    work: impl Future<Output = io::Result<T>>,
) -> io::Result<T> {
    let timeout_us = timeout_ms.min(MAX_TIMEOUT_MS) * 1000;
    let mut sleep = pin!(clock.sleep_until(clock.now().mono.plus_us(timeout_us)));
    let mut work = pin!(work);
    poll_fn(|context| {
        if let Poll::Ready(result) = work.as_mut().poll(context) {
            return Poll::Ready(result);
        }
        let timed_out = sleep.as_mut().poll(context);
        timed_out.map(|()| Err(io::ErrorKind::TimedOut.into()))
    })
    .await
}
