//! Writes snapshots.

use std::sync::Arc;

use bytes::{BufMut, BytesMut};
use redrill_cluster::SlotMigration;

use super::values::{put_value, type_code};
use super::{Aux, COLD_BYTES, DEFAULT_LIST_FILL, DIGEST, OPEN_SLOTS, Version, checksum, opcode};
use crate::contract::input::{Snapshot, SnapshotEntry};
use crate::formats::resp::string_to_i64;
use crate::word::Word;

/// The value of `redis-ver`.
const REDIS_VERSION: &[u8] = b"7.0.15";

/// Appends a snapshot without metadata, as in a full resync.
pub fn encode(snapshot: &Snapshot, out: &mut BytesMut) {
    encode_with(snapshot, &Aux::default(), out);
}

/// Appends a snapshot with metadata (`rdbSaveRio`). Long strings are not compressed, as with
/// `rdbcompression no`.
pub fn encode_with(snapshot: &Snapshot, aux: &Aux, out: &mut BytesMut) {
    Encoder::new(snapshot, aux).write(out, usize::MAX);
}

/// Writes a snapshot in parts, so that the first bytes can be sent before the rest is encoded.
#[derive(Clone, Debug)]
pub struct Encoder {
    entries: Arc<Vec<SnapshotEntry>>,
    /// The header and the metadata, until they are written.
    head: Option<BytesMut>,
    /// Index of the next entry.
    next: usize,
    /// `list-max-listpack-size`
    list_fill: i64,
    version: Version,
    checksum: checksum::Running,
    finished: bool,
}

impl Encoder {
    /// Creates an encoder. The snapshot is shared, not copied.
    #[must_use]
    pub fn new(snapshot: &Snapshot, aux: &Aux) -> Self {
        Self {
            entries: Arc::clone(&snapshot.entries),
            head: Some(head(snapshot, aux)),
            next: 0,
            list_fill: DEFAULT_LIST_FILL,
            version: snapshot.version,
            checksum: checksum::Running::new(),
            finished: false,
        }
    }

    /// Sets `list-max-listpack-size`, which limits the nodes of lists.
    #[must_use]
    pub const fn list_fill(mut self, list_fill: i64) -> Self {
        self.list_fill = list_fill;
        self
    }

    /// The payload of `FUNCTION DUMP`.
    pub(crate) fn dump_libraries(sources: &[Word], version: Version) -> BytesMut {
        let mut out = BytesMut::new();
        put_libraries(&mut out, sources);
        out.put_u16_le(version.0);
        out.put_u64_le(checksum::of(&out));
        out
    }

    /// Appends the next part: at least `min_len` bytes, unless the snapshot ends before. Returns
    /// false when everything is written.
    pub fn write(&mut self, out: &mut BytesMut, min_len: usize) -> bool {
        if self.finished {
            return false;
        }
        let start = out.len();
        if let Some(head) = self.head.take() {
            out.extend_from_slice(&head);
        }
        while out.len() - start < min_len {
            let Some(entry) = self.entries.get(self.next) else {
                out.put_u8(opcode::EOF);
                self.checksum.add(&out[start..]);
                if self.version.has_checksum() {
                    out.put_u64_le(self.checksum.sum());
                }
                self.finished = true;
                return false;
            };
            put_entry(out, entry, self.list_fill, self.version);
            self.next += 1;
        }
        self.checksum.add(&out[start..]);
        true
    }
}

fn head(snapshot: &Snapshot, aux: &Aux) -> BytesMut {
    let mut out = BytesMut::new();
    out.put_slice(snapshot.version.signature().as_bytes());
    put_aux_fields(snapshot, aux, &mut out);
    put_libraries(&mut out, &snapshot.libraries);
    for (name, ranges) in &snapshot.imports {
        out.put_u8(opcode::SLOT_IMPORT);
        put_string(&mut out, name);
        put_len(&mut out, ranges.len());
        for range in ranges {
            put_len(&mut out, range.first.into());
            put_len(&mut out, range.last.into());
        }
    }
    if !snapshot.entries.is_empty() {
        let expiring = snapshot
            .entries
            .iter()
            .filter(|entry| entry.expires_at_ms.is_some());
        out.put_slice(&[opcode::SELECTDB, 0, opcode::RESIZEDB]);
        put_len(&mut out, snapshot.entries.len());
        put_len(&mut out, expiring.count());
    }
    out
}

/// `rdbSaveFunctions`
fn put_libraries(out: &mut BytesMut, sources: &[Word]) {
    for source in sources {
        out.put_u8(opcode::FUNCTION2);
        put_string(out, source);
    }
}

fn put_aux_fields(snapshot: &Snapshot, aux: &Aux, out: &mut BytesMut) {
    put_aux(out, b"redis-ver", REDIS_VERSION);
    put_aux(out, b"redis-bits", b"64");
    if let Some(created_s) = aux.created_s {
        put_aux(out, b"ctime", created_s.to_string().as_bytes());
    }
    if let Some(bytes) = aux.used_memory_bytes {
        put_aux(out, b"used-mem", bytes.to_string().as_bytes());
    }
    if let Some((id, offset)) = aux.replication {
        put_aux(out, b"repl-stream-db", b"0");
        put_aux(out, b"repl-id", &id.to_hex());
        put_aux(out, b"repl-offset", offset.to_string().as_bytes());
    }
    if let Some(aof_base) = aux.aof_base {
        put_aux(out, b"aof-base", if aof_base { b"1" } else { b"0" });
    }
    if snapshot.stream_digest != 0 {
        put_aux(out, DIGEST, snapshot.stream_digest.to_string().as_bytes());
    }
    if snapshot.cold_bytes != 0 {
        put_aux(out, COLD_BYTES, snapshot.cold_bytes.to_string().as_bytes());
    }
    if !snapshot.open_slots.is_empty() {
        put_aux(out, OPEN_SLOTS, open_slots(snapshot).as_bytes());
    }
}

/// Lists the slots that are being moved, in Valkey's format (`clusterEncodeOpenSlotsAuxField`).
fn open_slots(snapshot: &Snapshot) -> String {
    let mut text = String::new();
    for (slot, state) in &snapshot.open_slots {
        let (arrow, node) = match state {
            SlotMigration::Importing(source) => ('<', source),
            SlotMigration::Migrating(target) => ('>', target),
            SlotMigration::Stable => continue,
        };
        text.push_str(&format!("{slot}{arrow}{node},"));
    }
    text
}

fn put_aux(out: &mut BytesMut, name: &[u8], value: &[u8]) {
    out.put_u8(opcode::AUX);
    put_string(out, name);
    put_string(out, value);
}

fn put_entry(out: &mut BytesMut, entry: &SnapshotEntry, list_fill: i64, version: Version) {
    if let Some(expires_at_ms) = entry.expires_at_ms {
        out.put_u8(opcode::EXPIRETIME_MS);
        out.put_i64_le(expires_at_ms);
    }
    out.put_u8(type_code(&entry.value, version).byte());
    put_string(out, &entry.key);
    put_value(out, &entry.value, list_fill, version);
}

/// Writes a string. Short integers get a compact encoding (`rdbSaveRawString`).
pub(super) fn put_string(out: &mut BytesMut, text: &[u8]) {
    let number = (text.len() <= 11).then(|| string_to_i64(text)).flatten();
    match number.map(i32::try_from) {
        Some(Ok(number)) => put_number(out, number),
        Some(Err(_)) | None => {
            put_len(out, text.len());
            out.put_slice(text);
        }
    }
}

fn put_number(out: &mut BytesMut, number: i32) {
    if let Ok(number) = i8::try_from(number) {
        out.put_u8(0xc0);
        out.put_i8(number);
    } else if let Ok(number) = i16::try_from(number) {
        out.put_u8(0xc1);
        out.put_i16_le(number);
    } else {
        out.put_u8(0xc2);
        out.put_i32_le(number);
    }
}

/// `rdbSaveLen`
pub(super) fn put_len(out: &mut BytesMut, len: usize) {
    put_wide_len(out, len as u64);
}

pub(super) fn put_wide_len(out: &mut BytesMut, len: u64) {
    if len < 1 << 6 {
        out.put_u8(len as u8);
    } else if len < 1 << 14 {
        out.put_u16(0x4000 | len as u16);
    } else if let Ok(len) = u32::try_from(len) {
        out.put_u8(0x80);
        out.put_u32(len);
    } else {
        out.put_u8(0x81);
        out.put_u64(len);
    }
}
