//! Streams in snapshots: their blocks, their counters, and their consumer groups.

use std::collections::BTreeMap;

use bytes::{BufMut, BytesMut};

use super::cursor::{Cursor, Halt, failed};
use super::encode::{put_len, put_string, put_wide_len};
use super::error::RdbFault;
use super::listpack::{Listpack, Writer};
use super::object::Step;
use super::version::Version;
use crate::data::store::stream::{Block, Delivery, Group, Idempotence, Stream, StreamId};

/// `RDB_TYPE_STREAM_LISTPACKS` and its successors. Each one adds something.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Format {
    First,
    /// Redis 7.0: the numbers of added and read entries.
    Counters,
    /// Redis 7.2 and Valkey: when consumers last got an entry.
    ActiveTimes,
    /// Redis 8.6: `XADD ... IDMP`.
    Idempotence,
    /// Redis 8.8: pending entries without a consumer (`XNACK`).
    Released,
}

impl Format {
    pub(super) const fn of(version: Version) -> Self {
        match version.0 {
            ..=9 => Self::First,
            10 => Self::Counters,
            13 => Self::Idempotence,
            14 => Self::Released,
            _ => Self::ActiveTimes,
        }
    }
}

/// The value of a counter or a time that is not known.
const UNKNOWN: i64 = -1;

/// The least length of a pending entry: id, time and count, and the id again for its consumer, bytes.
const PENDING_BYTES: u64 = 16 + 8 + 1 + 16;

pub(super) fn put_stream(out: &mut BytesMut, stream: &Stream, format: Format) {
    let log = &stream.log;
    put_len(out, log.blocks().len());
    for block in log.blocks() {
        let mut packed = Writer::new();
        block
            .pack()
            .for_each(|element| packed.push_element(element));
        put_string(out, &block.first_id().to_bits().to_be_bytes());
        put_string(out, &packed.finish());
    }
    put_len(out, log.len());
    put_id(out, log.last_id);
    if format >= Format::Counters {
        put_id(out, log.first_id());
        put_id(out, log.max_deleted_id);
        put_wide_len(out, log.entries_added as u64);
    }
    put_len(out, stream.groups.len());
    for (name, group) in &stream.groups {
        put_string(out, name);
        put_group(out, group, format);
    }
    if format >= Format::Idempotence {
        let (state, producers) = (stream.idempotence, 0);
        for number in [
            state.duration_s,
            state.max_size,
            producers,
            state.added,
            state.duplicates,
        ] {
            put_wide_len(out, number);
        }
    }
}

fn put_group(out: &mut BytesMut, group: &Group, format: Format) {
    put_id(out, group.last_id);
    if format >= Format::Counters {
        put_wide_len(out, group.entries_read.unwrap_or(UNKNOWN) as u64);
    }
    put_len(out, group.pending().len());
    for (id, delivery) in group.pending() {
        out.put_u128(id.to_bits());
        out.put_i64_le(delivery.at_ms);
        put_wide_len(out, delivery.count as u64);
    }
    put_len(out, group.consumers().len());
    for (name, consumer) in group.consumers() {
        put_string(out, name);
        out.put_i64_le(consumer.seen_ms);
        if format >= Format::ActiveTimes {
            out.put_i64_le(consumer.active_ms.unwrap_or(UNKNOWN));
        }
        put_len(out, consumer.pending().len());
        for id in consumer.pending() {
            out.put_u128(id.to_bits());
        }
    }
    if format >= Format::Released {
        put_len(out, 0);
    }
}

fn put_id(out: &mut BytesMut, id: StreamId) {
    put_wide_len(out, id.ms);
    put_wide_len(out, id.seq);
}

/// A stream that is being read, one block or group in a step.
#[derive(Debug)]
pub(super) struct StreamReader {
    format: Format,
    stream: Stream,
    next: Part,
}

/// What comes next, and how many of them.
#[derive(Clone, Copy, Debug)]
enum Part {
    Blocks(u64),
    Groups(u64),
}

impl StreamReader {
    pub(super) fn new(format: Format, blocks: u64) -> Self {
        Self {
            format,
            stream: Stream::default(),
            next: Part::Blocks(blocks),
        }
    }

    /// If the next part has not arrived completely, the step can be repeated.
    pub(super) fn step(&mut self, cursor: &mut Cursor<'_>) -> Result<Step, Halt> {
        self.next = match self.next {
            Part::Blocks(0) => {
                self.counters(cursor)?;
                Part::Groups(cursor.len()?)
            }
            Part::Blocks(left) => {
                self.block(cursor)?;
                Part::Blocks(left - 1)
            }
            Part::Groups(0) => {
                if self.format >= Format::Idempotence {
                    self.stream.idempotence = idempotence(cursor)?;
                }
                return Ok(Step::Whole(std::mem::take(&mut self.stream).into()));
            }
            Part::Groups(left) => {
                let (name, group) = (cursor.word()?, self.group(cursor)?);
                check(cursor, self.stream.groups.insert(name, group).is_none())?;
                Part::Groups(left - 1)
            }
        };
        Ok(Step::More)
    }

    fn block(&mut self, cursor: &mut Cursor<'_>) -> Result<(), Halt> {
        let (first, packed) = (cursor.word()?, cursor.string()?.bytes()?);
        let first = first.as_bytes().try_into().ok().map(fixed_id);
        let block = first.and_then(|first| Block::unpack(first, Listpack::new(&packed)?));
        check(
            cursor,
            block.is_some_and(|block| self.stream.log.push_block(block)),
        )
    }

    fn counters(&mut self, cursor: &mut Cursor<'_>) -> Result<(), Halt> {
        let log = &mut self.stream.log;
        let len = cursor.len()?;
        log.last_id = id(cursor)?;
        log.entries_added = len as i64;
        if self.format >= Format::Counters {
            let _first = id(cursor)?;
            log.max_deleted_id = id(cursor)?;
            log.entries_added = cursor.len()? as i64;
        }
        check(
            cursor,
            len == log.len() as u64 && log.last_id >= log.top_id(),
        )
    }

    fn group(&self, cursor: &mut Cursor<'_>) -> Result<Group, Halt> {
        let last_id = id(cursor)?;
        let entries_read = match self.format >= Format::Counters {
            true => known(cursor.len()? as i64),
            false => self.stream.log.added_up_to(last_id),
        };
        let mut group = Group::new(last_id, entries_read);
        let mut unowned = pending(cursor)?;
        for index in 0..cursor.len()? {
            self.consumer(cursor, &mut group, &mut unowned)?;
            check(cursor, group.consumers().len() as u64 == index + 1)?;
        }
        if self.format >= Format::Released && cursor.len()? > 0 {
            return Err(failed(cursor.offset(), RdbFault::StreamFeature("XNACK")));
        }
        check(cursor, unowned.is_empty()).map(|()| group)
    }

    fn consumer(
        &self,
        cursor: &mut Cursor<'_>,
        group: &mut Group,
        unowned: &mut Unowned,
    ) -> Result<(), Halt> {
        let name = cursor.word()?;
        let consumer = group.consumer_mut(&name);
        consumer.seen_ms = time(cursor)?;
        consumer.active_ms = match self.format >= Format::ActiveTimes {
            true => known(time(cursor)?),
            false => Some(consumer.seen_ms),
        };
        for _ in 0..cursor.len()? {
            let id = fixed_id(cursor.array()?);
            let (at_ms, count) = unowned.remove(&id).ok_or_else(|| damaged(cursor))?;
            group.deliver(
                id,
                Delivery {
                    consumer: name.clone(),
                    at_ms,
                    count,
                },
            );
        }
        Ok(())
    }
}

/// Time and number of the deliveries of pending entries whose consumer is not known yet.
type Unowned = BTreeMap<StreamId, (i64, i64)>;

fn pending(cursor: &mut Cursor<'_>) -> Result<Unowned, Halt> {
    let count = cursor.len()?;
    // Otherwise we would read a long list again for each part of it that arrives.
    cursor.require(count.saturating_mul(PENDING_BYTES))?;
    let entry = |_| {
        Ok((
            fixed_id(cursor.array()?),
            (time(cursor)?, cursor.len()? as i64),
        ))
    };
    let pending: Unowned = (0..count).map(entry).collect::<Result<_, Halt>>()?;
    check(cursor, pending.len() as u64 == count).map(|()| pending)
}

fn idempotence(cursor: &mut Cursor<'_>) -> Result<Idempotence, Halt> {
    let (duration_s, max_size) = (cursor.len()?, cursor.len()?);
    for _ in 0..cursor.len()? {
        let (_producer, ids) = (cursor.string()?, cursor.len()?);
        if ids > 0 {
            return Err(failed(
                cursor.offset(),
                RdbFault::StreamFeature("XADD IDMP"),
            ));
        }
    }
    Ok(Idempotence {
        duration_s,
        max_size,
        added: cursor.len()?,
        duplicates: cursor.len()?,
    })
}

fn id(cursor: &mut Cursor<'_>) -> Result<StreamId, Halt> {
    Ok(StreamId {
        ms: cursor.len()?,
        seq: cursor.len()?,
    })
}

const fn fixed_id(bytes: [u8; 16]) -> StreamId {
    StreamId::from_bits(u128::from_be_bytes(bytes))
}

fn time(cursor: &mut Cursor<'_>) -> Result<i64, Halt> {
    cursor.array().map(i64::from_le_bytes)
}

fn known(number: i64) -> Option<i64> {
    (number != UNKNOWN).then_some(number)
}

fn check(cursor: &Cursor<'_>, is_valid: bool) -> Result<(), Halt> {
    is_valid.then_some(()).ok_or_else(|| damaged(cursor))
}

const fn damaged(cursor: &Cursor<'_>) -> Halt {
    failed(cursor.offset(), RdbFault::Integrity("Stream"))
}
