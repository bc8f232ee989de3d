//! Cluster-bus packets of Redis 7.0 (protocol version 1).
//!
//! [`encode`] and [`decode`] convert between messages and packets. [`Decoder`] reads packets from a
//! stream. As in Redis, there are two kinds of errors: after one that [`BusError::is_fatal`], the
//! link must be closed. After any other, the packet is skipped and the link stays open.

mod decode;
mod encode;
mod error;
mod layout;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use bytes::{Buf, BytesMut};

use crate::message::Message;
use crate::slot::SlotSet;

pub use encode::{encode, encoded_len};
pub use error::{BusError, BusFault};

/// Length of a header, and of the shortest packet, bytes (`CLUSTERMSG_MIN_LEN`).
pub const MIN_LEN: usize = layout::HEADER;

/// Length of the longest packet that a node may need to send, bytes: a published message whose
/// channel and text both have the maximum length (`proto-max-bulk-len`, 512 MB).
pub const MAX_LEN: usize = layout::PUBLISH_TEXT + (1 << 30);

/// Reads packets from the bytes of one link.
#[derive(Debug)]
pub struct Decoder {
    max_len: usize,
    /// The slots of the last packet. Most packets of a link have the same bitmap, so that they can
    /// share it.
    slots: Arc<SlotSet>,
}

impl Default for Decoder {
    fn default() -> Self {
        Self::new()
    }
}

impl Decoder {
    /// Creates a decoder for packets up to [`MAX_LEN`].
    #[must_use]
    pub fn new() -> Self {
        Self::with_max_len(MAX_LEN)
    }

    /// Creates a decoder for packets up to `max_len` bytes. A longer one is a fatal error.
    #[must_use]
    pub fn with_max_len(max_len: usize) -> Self {
        Self {
            max_len,
            slots: Arc::default(),
        }
    }

    /// Removes the next packet from the start of `buf`. `None` if it is incomplete. The decoder
    /// reserves no memory, so a wrong length in a packet does no harm.
    ///
    /// # Errors
    /// A fatal error leaves `buf` unchanged, and the next call returns the same error. After any
    /// other error, the bad packet is removed and the next call continues after it.
    pub fn next(&mut self, buf: &mut BytesMut) -> Result<Option<Message>, BusError> {
        let Some(start) = buf.first_chunk() else {
            return Ok(None);
        };
        let len = decode::packet_len(start, self.max_len)?;
        if buf.len() < len {
            return Ok(None);
        }
        let message = decode::message(&buf[..len], &self.slots);
        buf.advance(len);
        let message = message?;
        self.slots = Arc::clone(&message.header.slots);
        Ok(Some(message))
    }
}

/// Decodes one complete packet.
///
/// # Errors
/// As [`Decoder::next`]; also if `packet` is longer or shorter than the length that it states.
pub fn decode(packet: &[u8]) -> Result<Message, BusError> {
    let short = || {
        let expected = format!("at least {MIN_LEN}");
        BusError::new(
            BusFault::TooShort,
            "totlen",
            4,
            expected,
            packet.len().to_string(),
        )
    };
    let len = decode::packet_len(packet.first_chunk().ok_or_else(short)?, MAX_LEN)?;
    if packet.len() != len {
        let found = len.to_string();
        return Err(BusError::new(
            BusFault::Length,
            "totlen",
            4,
            packet.len().to_string(),
            found,
        ));
    }
    decode::message(packet, &Arc::default())
}
