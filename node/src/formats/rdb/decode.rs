//! Reads snapshots.

use std::sync::Arc;

use crate::word::Word;
use bytes::{Buf, BytesMut};
use indexmap::IndexSet;
use redrill_cluster::{NodeId, ReplicationId, SLOT_COUNT, Slot, SlotMigration, SlotRange};
use rustc_hash::FxBuildHasher;

use super::cursor::{Cursor, Halt, failed};
use super::error::{RdbError, RdbFault};
use super::object::{ObjectReader, Step};
use super::types::{TypeCode, unsupported};
use super::version::Version;
use super::{Aux, COLD_BYTES, DIGEST, OPEN_SLOTS, checksum, module, opcode};
use crate::contract::input::{Snapshot, SnapshotEntry};
use crate::data::store::{Limits, Value};
use crate::formats::resp::string_to_i64;

/// A snapshot with its metadata.
#[derive(Clone, PartialEq, Debug)]
pub struct Rdb {
    pub snapshot: Snapshot,
    /// The metadata.
    pub aux: Aux,
    /// Length of the snapshot, bytes.
    pub len: usize,
}

/// Reads a snapshot that must fill all of `bytes`.
///
/// # Errors
/// [`RdbError`] if the snapshot is damaged, incomplete or of an unknown version. Also if it has
/// data that a cluster node of ours cannot hold: keys of another database, or values of
/// modules.
pub fn decode(bytes: &[u8]) -> Result<Snapshot, RdbError> {
    let rdb = read(bytes)?;
    if rdb.len < bytes.len() {
        return Err(RdbError {
            offset: rdb.len,
            fault: RdbFault::Trailing(bytes.len() - rdb.len),
        });
    }
    Ok(rdb.snapshot)
}

/// Reads the snapshot at the start of `bytes` (`rdbLoadRio`). The keys keep their order. Expired
/// keys are kept too, as on a replica.
///
/// # Errors
/// As [`decode`], except that bytes may follow the snapshot.
pub fn read(bytes: &[u8]) -> Result<Rdb, RdbError> {
    read_within(bytes, Limits::DEFAULT)
}

/// As [`read`], with these limits for compact encodings.
///
/// # Errors
/// As [`read`].
pub fn read_within(bytes: &[u8], limits: Limits) -> Result<Rdb, RdbError> {
    let mut decoder = Decoder::new().limits(limits);
    decoder.advance(bytes)?;
    decoder.finished.ok_or(RdbError {
        offset: bytes.len(),
        fault: RdbFault::EndOfFile,
    })
}

/// Reads a snapshot while it arrives. It reads each byte only once, and reserves no memory for
/// bytes that have not arrived.
#[derive(Debug)]
pub struct Decoder {
    stage: Stage,
    body: Body,
    /// Bytes read so far.
    taken: usize,
    /// Number of bytes that the next step needs. We do not try again before they are there.
    wanted: usize,
    checksum: checksum::Running,
    finished: Option<Rdb>,
}

/// The part of the snapshot that comes next.
#[derive(Debug)]
enum Stage {
    Version,
    Element,
    Value(Word, ObjectReader),
    Checksum(u64),
    Done,
}

/// The data that was read so far.
#[derive(Debug, Default)]
struct Body {
    version: Version,
    entries: Vec<SnapshotEntry>,
    keys: IndexSet<Word, FxBuildHasher>,
    limits: Limits,
    aux: Aux,
    replication_id: Option<ReplicationId>,
    replication_offset: Option<u64>,
    stream_digest: u64,
    open_slots: Vec<(Slot, SlotMigration)>,
    imports: Vec<(Word, Box<[SlotRange]>)>,
    libraries: Vec<Word>,
    cold_bytes: u64,
    database: u64,
    /// The expiry of the next key.
    expires_at_ms: Option<i64>,
}

impl Default for Decoder {
    fn default() -> Self {
        Self::new()
    }
}

impl Decoder {
    /// Creates a decoder for a new snapshot.
    #[must_use]
    pub fn new() -> Self {
        Self {
            stage: Stage::Version,
            body: Body::default(),
            taken: 0,
            wanted: 0,
            checksum: checksum::Running::new(),
            finished: None,
        }
    }

    /// Sets the limits for compact encodings.
    #[must_use]
    pub const fn limits(mut self, limits: Limits) -> Self {
        self.body.limits = limits;
        self
    }

    /// Reads as much as possible from `input` and removes it there. Returns the snapshot when it is
    /// complete; the bytes after it stay in `input`.
    ///
    /// # Errors
    /// As [`read`]. The decoder cannot be used after an error.
    pub fn next(&mut self, input: &mut BytesMut) -> Result<Option<Rdb>, RdbError> {
        let used = self.advance(input)?;
        input.advance(used);
        Ok(self.finished.take())
    }

    /// The sources in a payload of `FUNCTION DUMP` that has passed [`super::verify`].
    pub(crate) fn restore_libraries(payload: &[u8]) -> Result<Vec<Word>, &'static str> {
        let footer_len = size_of::<Version>() + size_of::<u64>();
        let mut cursor = Cursor::new(&payload[..payload.len().saturating_sub(footer_len)], 0);
        let mut sources = Vec::new();
        while let Ok(code) = cursor.byte() {
            if code != opcode::FUNCTION2 {
                return Err("given type is not a function");
            }
            let source = cursor.string().ok().and_then(|source| source.word().ok());
            sources.push(source.ok_or("Failed loading library payload")?);
        }
        Ok(sources)
    }

    /// Number of bytes read so far.
    #[must_use]
    pub const fn taken(&self) -> usize {
        self.taken
    }

    /// Reads as much of `bytes` as possible. Returns how many were read.
    fn advance(&mut self, bytes: &[u8]) -> Result<usize, RdbError> {
        if bytes.len() < self.wanted {
            return Ok(0);
        }
        let mut cursor = Cursor::new(bytes, self.taken);
        let (mut done, mut summed) = (0, 0);
        loop {
            match self.step(&mut cursor, &mut summed) {
                Ok(()) => done = cursor.used(),
                Err(Halt::More(end)) => {
                    self.wanted = end.saturating_sub(done);
                    break;
                }
                Err(Halt::Failed(error)) => return Err(error),
            }
            if let Stage::Done = self.stage {
                break;
            }
        }
        if let Some(unsummed) = bytes.get(summed..done) {
            self.checksum.add(unsummed);
        }
        self.taken += done;
        Ok(done)
    }

    /// Does one step completely or, if bytes are missing, not at all.
    fn step(&mut self, cursor: &mut Cursor<'_>, summed: &mut usize) -> Result<(), Halt> {
        match &mut self.stage {
            Stage::Version => {
                let start = cursor.take(9)?;
                self.body.version = Version::parse(start)?;
                self.stage = Stage::Element;
            }
            Stage::Element => {
                let Some(next) = self.body.element(cursor)? else {
                    self.checksum.add(cursor.since(*summed));
                    *summed = cursor.used();
                    self.stage = Stage::Checksum(self.checksum.sum());
                    return Ok(());
                };
                self.stage = next;
            }
            Stage::Value(key, reader) => {
                if let Step::Whole(value) = reader.step(cursor)? {
                    let key = std::mem::take(key);
                    self.body.add(key, value);
                    self.stage = Stage::Element;
                }
            }
            Stage::Checksum(expected) => {
                if self.body.version.has_checksum() {
                    check_sum(cursor, *expected)?;
                }
                *summed = cursor.used();
                self.finished = Some(std::mem::take(&mut self.body).finish(cursor.offset()));
                self.stage = Stage::Done;
            }
            Stage::Done => {}
        }
        Ok(())
    }
}

/// Compares the checksum. The writer stores 0 if checksums are disabled.
fn check_sum(cursor: &mut Cursor<'_>, expected: u64) -> Result<(), Halt> {
    let start = cursor.offset();
    let found = u64::from_le_bytes(cursor.array()?);
    if found != 0 && found != expected {
        return Err(failed(start, RdbFault::Checksum { expected, found }));
    }
    Ok(())
}

impl Body {
    /// Reads one element. If it is a key, its value is the next stage. `None` after the last
    /// element.
    fn element(&mut self, cursor: &mut Cursor<'_>) -> Result<Option<Stage>, Halt> {
        let start = cursor.offset();
        match cursor.byte()? {
            opcode::EOF => return Ok(None),
            opcode::AUX => {
                let (name, value) = (cursor.string()?, cursor.string()?);
                self.note(&name.bytes()?, &value.bytes()?);
            }
            opcode::SELECTDB => self.database = cursor.len()?,
            opcode::RESIZEDB => {
                cursor.len()?;
                cursor.len()?;
            }
            opcode::EXPIRETIME_MS => {
                self.expires_at_ms = Some(i64::from_le_bytes(cursor.array()?));
            }
            opcode::EXPIRETIME => {
                let seconds = i32::from_le_bytes(cursor.array()?);
                self.expires_at_ms = Some(i64::from(seconds) * 1000);
            }
            opcode::IDLE => {
                cursor.len()?;
            }
            opcode::FREQ => {
                cursor.byte()?;
            }
            opcode::SLOT_IMPORT => {
                let (name, count) = (cursor.string()?.word()?, cursor.len()?);
                let mut ranges = Vec::new();
                for _ in 0..count {
                    ranges.push(slot_range(cursor)?);
                }
                self.imports.push((name, ranges.into()));
            }
            // The number of keys of a slot, for the size of its table.
            opcode::SLOT_INFO => {
                for _ in 0..3 {
                    cursor.len()?;
                }
            }
            opcode::FUNCTION2 => self.libraries.push(cursor.string()?.word()?),
            opcode::FUNCTION => return Err(failed(start, RdbFault::Function)),
            opcode::MODULE_AUX => {
                let name = module::name(cursor.len()?);
                return Err(failed(start, RdbFault::ModuleAux(name)));
            }
            byte => return self.value(start, byte, cursor).map(Some),
        }
        Ok(Some(Stage::Element))
    }

    /// Reads a key. If its value is a string, reads that too; otherwise the value is the next
    /// stage.
    fn value(&mut self, start: usize, byte: u8, cursor: &mut Cursor<'_>) -> Result<Stage, Halt> {
        let code = TypeCode::from_byte(byte);
        let unsupported = unsupported(byte);
        if code.is_none() && unsupported.is_none() {
            return Err(failed(start, RdbFault::Opcode(byte)));
        }
        let key = cursor.string()?;
        // Most values are strings. Reading them here saves a step.
        let text = match code {
            Some(TypeCode::String) => Some(cursor.string()?.word()?),
            Some(_) | None => None,
        };
        let key = key.word()?;
        if self.database != 0 {
            return Err(failed(start, RdbFault::Database(self.database)));
        }
        let shown = |key: &Word| key.escape_ascii().to_string();
        let Some(code) = code else {
            let what = unsupported.unwrap_or_default();
            return Err(failed(start, RdbFault::Unsupported(shown(&key), what)));
        };
        if !self.keys.insert(key.clone()) {
            return Err(failed(start, RdbFault::Duplicate(shown(&key))));
        }
        Ok(match text {
            Some(text) => {
                self.add(key, Value::String(text));
                Stage::Element
            }
            None => Stage::Value(key, ObjectReader::new(code, self.limits)),
        })
    }

    /// Adds a key. Like Redis, we skip keys with empty collections.
    fn add(&mut self, key: Word, value: Value) {
        let expires_at_ms = self.expires_at_ms.take();
        if matches!(value, Value::String(_)) || !value.is_empty() {
            self.entries.push(SnapshotEntry {
                key,
                value,
                expires_at_ms,
            });
        }
    }

    /// Stores an aux field. Unknown fields are ignored.
    fn note(&mut self, name: &[u8], value: &[u8]) {
        let number = string_to_i64(value);
        match name {
            b"redis-ver" => {
                self.aux.redis_version = Some(String::from_utf8_lossy(value).into_owned());
            }
            b"ctime" => self.aux.created_s = number,
            b"used-mem" => self.aux.used_memory_bytes = number,
            b"aof-base" => self.aux.aof_base = number.map(|number| number != 0),
            b"repl-id" => self.replication_id = ReplicationId::from_hex(value).ok(),
            b"repl-offset" => {
                self.replication_offset = number.and_then(|number| u64::try_from(number).ok());
            }
            DIGEST => {
                let text = std::str::from_utf8(value).unwrap_or_default();
                self.stream_digest = text.parse().unwrap_or(0);
            }
            COLD_BYTES => self.cold_bytes = number.map_or(0, i64::unsigned_abs),
            OPEN_SLOTS => self.open_slots = open_slots(value).unwrap_or_default(),
            _ => {}
        }
        self.aux.replication = self.replication_id.zip(self.replication_offset);
    }

    fn finish(self, len: usize) -> Rdb {
        Rdb {
            snapshot: Snapshot {
                version: self.version,
                entries: Arc::new(self.entries),
                stream_digest: self.stream_digest,
                open_slots: self.open_slots,
                imports: self.imports,
                libraries: self.libraries,
                cold_bytes: self.cold_bytes,
            },
            aux: self.aux,
            len,
        }
    }
}

fn slot_range(cursor: &mut Cursor<'_>) -> Result<SlotRange, Halt> {
    let mut slot = || {
        let start = cursor.offset();
        let slot = cursor.len()?;
        let is_valid = slot < SLOT_COUNT as u64;
        is_valid
            .then_some(slot as Slot)
            .ok_or_else(|| failed(start, RdbFault::Slot(slot)))
    };
    let (first, last) = (slot()?, slot()?);
    Ok(SlotRange { first, last })
}

/// Parses Valkey's list of slots that are being moved. `None` if it is invalid.
fn open_slots(text: &[u8]) -> Option<Vec<(Slot, SlotMigration)>> {
    let text = std::str::from_utf8(text).ok()?;
    let mut open = Vec::new();
    for entry in text.split_terminator(',') {
        let arrow = entry.find(['<', '>'])?;
        let (slot, node) = entry.split_at(arrow);
        let slot: Slot = slot.parse().ok()?;
        if usize::from(slot) >= SLOT_COUNT {
            return None;
        }
        let is_import = node.starts_with('<');
        let node: NodeId = node[1..].parse().ok()?;
        open.push((
            slot,
            if is_import {
                SlotMigration::Importing(node)
            } else {
                SlotMigration::Migrating(node)
            },
        ));
    }
    Some(open)
}
