//! `XREAD` and `XREADGROUP`.

mod parse;

use std::sync::Arc;

use redrill_cluster::{Engine, WallMillis};

use super::consumer::{self, Consuming};
use super::{FoundGroup, array, entry_reply, lag, no_key_or_group};
use crate::contract::reply::Reply;
use crate::data::clients;
use crate::data::commands::blocking::Awaited;
use crate::data::commands::call::Call;
use crate::data::commands::error::{CommandError, Outcome};
use crate::data::commands::redirect::{self, Route};
use crate::data::commands::shapes::{SINCE_7_2, SINCE_7_4, Since};
use crate::data::store::stream::{Log, Stream, StreamId};
use crate::word::Word;

/// `+` finds the newest entry even if a later one was deleted (redis#13632).
const SKIPS_DELETED_TOP: Since = &[Engine::Redis74];

/// `+` is no error for a stream that never had an entry (valkey#2742).
const ALLOWS_NO_TOP: Since = &[Engine::Valkey91];

/// Replicas learn of a new consumer even if it got no entry (redis#14963).
const REPLICATES_IDLE_CONSUMERS: Since = &[Engine::Redis88];

/// Before Redis 7.2, the default `COUNT` for a client that was blocked (`XREAD_BLOCKED_DEFAULT_COUNT`).
const BLOCKED_COUNT: usize = 1000;

#[derive(PartialEq, Eq, Debug, Default)]
pub(crate) struct Read {
    streams: Vec<(Word, Position)>,
    /// The names of the group and of the consumer.
    member: Option<(Word, Word)>,
    /// Maximum number of entries from each stream.
    count: Option<usize>,
    /// Whether entries count as acknowledged when they are delivered.
    no_ack: bool,
    blocks: bool,
    deadline: Option<WallMillis>,
    /// The command line, while the client is blocked.
    words: Vec<Word>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Position {
    /// The entries after this id. A consumer only gets those that are pending for it.
    After(StreamId),
    /// The last entry (`+`). A consumer gets all that its group has not read (`>`).
    Newest,
}

pub(super) fn xread(call: &mut Call<'_>) -> Result<Option<Reply>, CommandError> {
    let mut read = Read::parse(call)?;
    let reply = read.run(call, &read.streams, usize::MAX)?;
    let waits = read.blocks && reply == Reply::NilArray;
    let Some(client) = call.client_that_may_wait().filter(|_| waits) else {
        return Ok(Some(reply));
    };
    read.words = call.words.to_vec();
    let keys: Vec<Word> = read.streams.iter().map(|(key, _)| key.clone()).collect();
    let (deadline, awaited) = (read.deadline, Awaited::Entries(Arc::new(read)));
    clients::wait_for_keys(&mut call.node.data, client, &keys, awaited, deadline);
    Ok(None)
}

impl Read {
    pub(crate) const fn is_for_group(&self) -> bool {
        self.member.is_some()
    }

    /// Tries again for a blocked client, because `key` has changed. A nil reply means that it stays blocked.
    pub(crate) fn resume(&self, call: &mut Call<'_>, key: &Word) -> Outcome {
        if !call.has(SINCE_7_2) {
            return self.resume_one(call, key);
        }
        // The whole command runs again. So it is redirected if its stream has moved to another node.
        let sender = call
            .client()
            .and_then(|client| call.node.data.clients.get(client));
        let route =
            sender.map(|sender| redirect::route(call.node, sender.flags, call.spec, &self.words));
        if let Some(Route::Away(redirection)) = route {
            return Err(redirection.into());
        }
        if let Some((group, _)) = &self.member {
            for (key, _) in &self.streams {
                find_group(call, key, group)?;
            }
        }
        self.run(call, &self.streams, usize::MAX)
    }

    /// Before Redis 7.2, a blocked client only gets entries of one key (`serveClientsBlockedOnStreamKey`).
    fn resume_one(&self, call: &mut Call<'_>, key: &Word) -> Outcome {
        let Ok(Some(index)) = call.find_as::<Stream>(key) else {
            return Err(CommandError::fixed(
                "UNBLOCKED the stream key no longer exists",
            ));
        };
        let groups = &call.collection::<Stream>(index)?.groups;
        if self
            .member
            .as_ref()
            .is_some_and(|(group, _)| !groups.contains_key(group))
        {
            return Err(CommandError::fixed(
                "NOGROUP the consumer group this client was blocked on no longer exists",
            ));
        }
        let stream = self.streams.iter().find(|(awaited, _)| awaited == key);
        self.run(call, stream.cloned().as_slice(), BLOCKED_COUNT)
    }

    fn run(
        &self,
        call: &mut Call<'_>,
        streams: &[(Word, Position)],
        default_count: usize,
    ) -> Outcome {
        let count = self.count.unwrap_or(default_count);
        let mut found = Vec::new();
        for (key, position) in streams {
            let entries = match &self.member {
                None => entries(call, key, *position, count)?,
                Some((group, name)) => {
                    let group = find_group(call, key, group)?;
                    consumer::act(call, group, name, |consumer| {
                        self.consume(consumer, *position, count)
                    })
                }
            };
            found.extend(entries.map(|entries| (Reply::Bulk(key.clone()), entries)));
        }
        Ok(if found.is_empty() {
            Reply::NilArray
        } else if call.speaks_resp3() {
            Reply::Map(found)
        } else {
            array(
                found
                    .into_iter()
                    .map(|(key, entries)| array([key, entries])),
            )
        })
    }

    /// `None` if the consumer wants new entries and there are none.
    fn consume(
        &self,
        consumer: &mut Consuming<'_>,
        position: Position,
        count: usize,
    ) -> Option<Reply> {
        let is_served =
            position != Position::Newest || consumer.log.top_id() > consumer.group.last_id;
        if is_served {
            consumer.mark_seen();
        }
        let announces_late = consumer.engine.has_reached(REPLICATES_IDLE_CONSUMERS);
        if consumer.is_new && self.no_ack && !announces_late {
            consumer.replicate_creation();
        }
        let entries = is_served.then(|| match position {
            Position::Newest => self.deliver_new(consumer, count),
            Position::After(id) => deliver_again(consumer, id, count),
        });
        if consumer.is_new && announces_late && (self.no_ack || !consumer.has_replicated()) {
            consumer.replicate_creation();
        }
        entries
    }

    fn deliver_new(&self, consumer: &mut Consuming<'_>, count: usize) -> Reply {
        let mut entries = Vec::new();
        for entry in consumer.log.after(consumer.group.last_id).take(count) {
            lag::advance(consumer.engine, consumer.log, consumer.group, entry.id);
            if !self.no_ack {
                consumer.take(entry.id, consumer.now_ms, 1);
            }
            entries.push(entry_reply(entry));
        }
        // `XCLAIM` does not carry the number of read entries, so replicas of earlier versions report a wrong lag.
        if self.no_ack || consumer.engine.has_reached(SINCE_7_4) {
            consumer.replicate_position();
        }
        array(entries)
    }
}

/// Delivers a consumer's pending entries. Replicas do not learn of this, so their counts stay lower.
fn deliver_again(consumer: &mut Consuming<'_>, after: StreamId, count: usize) -> Reply {
    let pending = consumer.group.pending_of(consumer.name, after);
    let pending = pending.filter(|&(&id, _)| id > after).take(count);
    let pending: Vec<_> = pending.map(|(&id, last)| (id, last.clone())).collect();
    array(pending.into_iter().map(|(id, mut delivery)| {
        let Some(entry) = consumer.log.get(id) else {
            return array([Reply::bulk(id), Reply::NilArray]);
        };
        delivery.at_ms = consumer.now_ms;
        delivery.count = delivery.count.wrapping_add(1);
        consumer.group.deliver(id, delivery);
        entry_reply(entry)
    }))
}

/// Reads one stream without a group; `None` if it has no such entries.
fn entries(
    call: &mut Call<'_>,
    key: &Word,
    position: Position,
    count: usize,
) -> Result<Option<Reply>, CommandError> {
    let engine = call.node.data.config.engine;
    let Some(Stream { log, .. }) = call.read_as(key)? else {
        return Ok(None);
    };
    let after = match position {
        Position::After(id) => id,
        Position::Newest => before_top(engine, log)?,
    };
    Ok((log.top_id() > after).then(|| array(log.after(after).take(count).map(entry_reply))))
}

fn before_top(engine: Engine, log: &Log) -> Result<StreamId, CommandError> {
    if engine.has_reached(SKIPS_DELETED_TOP) {
        return Ok(log.top_id().previous().unwrap_or_default());
    }
    let fallback = engine.has_reached(ALLOWS_NO_TOP).then_some(StreamId::ZERO);
    let id = log.last_id.previous().or(fallback);
    id.ok_or(CommandError::fixed("ERR the stream last element ID is 0-0"))
}

fn find_group<'a>(
    call: &mut Call<'_>,
    key: &'a Word,
    name: &'a Word,
) -> Result<FoundGroup<'a>, CommandError> {
    let found = FoundGroup::find(call, key, name)?;
    found.ok_or_else(|| no_key_or_group(key, name, " in XREADGROUP with GROUP option"))
}
