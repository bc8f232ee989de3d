//! Single values in the format of `DUMP` and `RESTORE` (`createDumpPayload`).

use bytes::{BufMut, BytesMut};
use redrill_cluster::Engine;

use super::checksum;
use super::cursor::{Cursor, Halt, failed};
use super::error::RdbFault;
use super::object::{ObjectReader, Step};
use super::types::TypeCode;
use super::values::{put_value, type_code};
use super::version::Version;
use crate::data::store::{Limits, Value};

/// Length of the version and the checksum after the value, bytes.
const FOOTER_LEN: usize = 10;

/// Why `RESTORE` refuses a payload.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum PayloadError {
    /// It is damaged, or from a later version.
    #[error("DUMP payload version or checksum are wrong")]
    Footer,
    /// It does not contain a value of a type that we load.
    #[error("Bad data format")]
    Format,
}

/// Encodes a value with version and checksum. `list_fill` is `list-max-listpack-size`.
#[must_use]
pub fn dump(value: &Value, list_fill: i64, version: Version) -> BytesMut {
    let mut out = BytesMut::new();
    out.put_u8(type_code(value, version).byte());
    put_value(&mut out, value, list_fill, version);
    out.put_u16_le(version.0);
    let sum = checksum::of(&out);
    out.put_u64_le(sum);
    out
}

/// Checks the checksum of a payload, and whether an engine reads its version (`verifyDumpPayload`).
///
/// # Errors
/// [`PayloadError::Footer`] if one is wrong.
pub fn verify(payload: &[u8], reader: Engine) -> Result<(), PayloadError> {
    let footer = payload.last_chunk::<FOOTER_LEN>();
    let Some([low, high, sum @ ..]) = footer else {
        return Err(PayloadError::Footer);
    };
    let version = Version(u16::from_le_bytes([*low, *high]));
    let summed = &payload[..payload.len() - sum.len()];
    if version.refusal(reader).is_some() || checksum::of(summed) != u64::from_le_bytes(*sum) {
        return Err(PayloadError::Footer);
    }
    Ok(())
}

/// Decodes the value of a payload. `limits` decide about the encoding of collections.
///
/// # Errors
/// [`PayloadError`] if the payload is damaged, from a later version or not a value.
pub fn restore(payload: &[u8], limits: &Limits, reader: Engine) -> Result<Value, PayloadError> {
    verify(payload, reader)?;
    let mut cursor = Cursor::new(&payload[..payload.len() - FOOTER_LEN], 0);
    read(&mut cursor, limits, reader)
        .ok()
        .filter(|value| matches!(value, Value::String(_)) || !value.is_empty())
        .ok_or(PayloadError::Format)
}

fn read(cursor: &mut Cursor<'_>, limits: &Limits, reader: Engine) -> Result<Value, Halt> {
    let byte = cursor.byte()?;
    let code = TypeCode::from_byte(byte)
        .filter(|code| code.is_of_redis_7_0() || reader != Engine::Redis70)
        .ok_or_else(|| failed(0, RdbFault::Opcode(byte)))?;
    let mut reader = ObjectReader::new(code, *limits);
    loop {
        if let Step::Whole(value) = reader.step(cursor)? {
            return Ok(value);
        }
    }
}
