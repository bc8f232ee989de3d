//! `XCLAIM` and `XAUTOCLAIM`: a consumer takes over the pending entries of others.

use super::consumer::{self, Consuming};
use super::{FoundGroup, array, entry_reply, idle_ms, ids};
use crate::contract::reply::Reply;
use crate::data::commands::call::Call;
use crate::data::commands::error::{CommandError, Outcome, text};
use crate::data::store::stream::StreamId;

/// `XAUTOCLAIM` looks at this many pending entries for each one that it may return.
const ATTEMPTS_PER_ENTRY: usize = 10;

const MAX_COUNT: i64 = i64::MAX / 16;

#[derive(Default)]
struct Claim {
    min_idle_ms: i64,
    /// The time of the delivery, Unix ms. By default it is now.
    at_ms: Option<i64>,
    /// The number of deliveries. By default it grows by one.
    count: Option<i64>,
    /// Whether entries that are not pending are claimed too.
    force: bool,
    /// Whether the reply has only ids. Then the claim does not count as a delivery.
    just_id: bool,
    /// The group advances to this id.
    last_id: StreamId,
}

enum Claimed {
    Taken(Reply),
    Deleted,
    Skipped,
}

impl Claim {
    fn new(call: &Call<'_>) -> Result<Self, CommandError> {
        Ok(Self {
            min_idle_ms: argument(call, 4, "min-idle-time")?,
            ..Self::default()
        })
    }

    /// Parses the options of `XCLAIM`.
    fn parse(&mut self, call: &Call<'_>, first: usize) -> Result<(), CommandError> {
        let now_ms = call.node.data.wall().0;
        let mut indexes = first..call.words.len();
        while let Some(index) = indexes.next() {
            let option = call.word(index);
            let unknown = || {
                CommandError::err(format_args!(
                    "Unrecognized XCLAIM option '{}'",
                    text(option)
                ))
            };
            let mut value = || indexes.next().ok_or_else(unknown);
            match option.to_ascii_lowercase().as_slice() {
                b"force" => self.force = true,
                b"justid" => self.just_id = true,
                b"idle" => {
                    self.at_ms = now_ms.checked_sub(argument(call, value()?, "IDLE option")?)
                }
                b"time" => self.at_ms = Some(argument(call, value()?, "TIME option")?),
                b"retrycount" => self.count = Some(argument(call, value()?, "RETRYCOUNT option")?),
                b"lastid" => self.last_id = ids::exact(call.word(value()?))?,
                _ => return Err(unknown()),
            }
        }
        self.at_ms = self.at_ms.filter(|at_ms| (0..=now_ms).contains(at_ms));
        self.count = self.count.filter(|&count| count >= 0);
        Ok(())
    }

    fn apply(&self, consumer: &mut Consuming<'_>, id: StreamId) -> Claimed {
        let Some(entry) = consumer.log.get(id) else {
            consumer.drop_deleted(id);
            return Claimed::Deleted;
        };
        let count = match consumer.group.pending().get(&id) {
            Some(last) if idle_ms(consumer.now_ms, last.at_ms) >= self.min_idle_ms => last.count,
            None if self.force => 1,
            Some(_) | None => return Claimed::Skipped,
        };
        let count = self
            .count
            .unwrap_or(count.wrapping_add((!self.just_id).into()));
        consumer.take(id, self.at_ms.unwrap_or(consumer.now_ms), count);
        Claimed::Taken(if self.just_id {
            Reply::bulk(id)
        } else {
            entry_reply(entry)
        })
    }

    /// Claims up to `count` pending entries from `start` on. Replies with the next start, the claimed entries and the
    /// deleted ones.
    fn scan(&self, consumer: &mut Consuming<'_>, start: StreamId, count: usize) -> Reply {
        let first_from = |consumer: &Consuming<'_>, start| {
            let mut rest = consumer.group.pending().range(start..);
            rest.next().map(|(&id, _)| id)
        };
        let (mut taken, mut deleted) = (Vec::new(), Vec::new());
        let mut next = first_from(consumer, start);
        for _ in 0..count.saturating_mul(ATTEMPTS_PER_ENTRY) {
            let Some(id) = next.filter(|_| taken.len() + deleted.len() < count) else {
                break;
            };
            match self.apply(consumer, id) {
                Claimed::Taken(reply) => taken.push(reply),
                Claimed::Deleted => deleted.push(Reply::bulk(id)),
                Claimed::Skipped => {}
            }
            next = id.next().and_then(|start| first_from(consumer, start));
        }
        array([
            Reply::bulk(next.unwrap_or_default()),
            array(taken),
            array(deleted),
        ])
    }
}

pub(super) fn xclaim(call: &mut Call<'_>) -> Outcome {
    let found = FoundGroup::named(call)?;
    let mut claim = Claim::new(call)?;
    let ids = call.words[5..]
        .iter()
        .map_while(|word| ids::exact(word).ok());
    let ids: Vec<StreamId> = ids.collect();
    claim.parse(call, 5 + ids.len())?;
    consumer::act(call, found, call.word(3), |consumer| {
        let advances = claim.last_id > consumer.group.last_id;
        if advances {
            consumer.group.last_id = claim.last_id;
        }
        let mut taken = Vec::new();
        for id in ids {
            if let Claimed::Taken(reply) = claim.apply(consumer, id) {
                taken.push(reply);
            }
        }
        if advances && !consumer.has_replicated() {
            consumer.replicate_position();
        }
        Ok(array(taken))
    })
}

pub(super) fn xautoclaim(call: &mut Call<'_>) -> Outcome {
    let mut claim = Claim::new(call)?;
    let start = ids::start(call.word(5))?;
    let mut count = 100;
    let mut indexes = 6..call.words.len();
    while let Some(index) = indexes.next() {
        if call.says(index, "justid") {
            claim.just_id = true;
        } else if call.says(index, "count")
            && let Some(value) = indexes.next()
        {
            count = match call.integer(value) {
                Ok(count @ 1..=MAX_COUNT) => count as usize,
                Ok(_) | Err(_) => return Err(CommandError::err("COUNT must be > 0")),
            };
        } else {
            return Err(CommandError::SYNTAX);
        }
    }
    let found = FoundGroup::named(call)?;
    consumer::act(call, found, call.word(3), |consumer| {
        Ok(claim.scan(consumer, start, count))
    })
}

fn argument(call: &Call<'_>, index: usize, what: &str) -> Result<i64, CommandError> {
    call.integer(index).map_err(|_| {
        let command = call.spec.name.to_ascii_uppercase();
        CommandError::err(format_args!("Invalid {what} argument for {command}"))
    })
}
