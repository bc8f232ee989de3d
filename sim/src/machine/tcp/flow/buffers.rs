//! The sizes of the send buffer and the receive buffer, which Linux adapts to the traffic (`tcp_sndbuf_expand`,
//! `tcp_rcv_space_adjust`).
//!
//! A buffer that is more than half full grows by what leaves it, so it doubles in each round trip as in slow start. It
//! never shrinks. Nothing leaves a buffer in a partition or while the reader is stopped, so it does not grow then.

use super::{REBASE_AT, WINDOW_BYTES};

/// Size of a new send buffer in full segments. Linux lets it grow to this size for the first congestion windows.
const SEND_BUFFER_SEGMENTS: u32 = 30;

/// Memory that Linux needs for each segment besides the payload, at most. It counts for the send buffer.
const SEGMENT_OVERHEAD_BYTES: u32 = 856;

/// The default size in `tcp_wmem`.
const MIN_SEND_BYTES: u32 = 16 << 10;

/// The maximum in `tcp_wmem`.
const MAX_SEND_BYTES: u32 = 4 << 20;

/// Half of 6 MiB, the usual maximum in `tcp_rmem`. Linux keeps the other half for its overhead.
const MAX_WINDOW_BYTES: u32 = 3 << 20;

/// How much both buffers have grown. KiB fit into the four bytes that a flow has left.
#[derive(Clone, Copy, Debug)]
pub(super) struct Buffers {
    send_kib: u16,
    window_kib: u16,
}

impl Buffers {
    pub(super) const INITIAL: Self = Self {
        send_kib: 0,
        window_kib: 0,
    };

    pub(super) fn send_bytes(self, segment_bytes: u32) -> u32 {
        let first = SEND_BUFFER_SEGMENTS * (segment_bytes + SEGMENT_OVERHEAD_BYTES);
        first.clamp(MIN_SEND_BYTES, REBASE_AT) + ((self.send_kib as u32) << 10)
    }

    pub(super) const fn window_bytes(self) -> u32 {
        WINDOW_BYTES + ((self.window_kib as u32) << 10)
    }

    /// `bytes` were acknowledged while the send buffer had `used_bytes`.
    pub(super) fn on_ack(&mut self, bytes: u32, used_bytes: u32, segment_bytes: u32) {
        let size = self.send_bytes(segment_bytes);
        self.send_kib += growth_kib(bytes, used_bytes, size, MAX_SEND_BYTES);
    }

    /// The application read `bytes` while the sender used `used_bytes` of the window.
    pub(super) fn on_read(&mut self, bytes: u32, used_bytes: u32) {
        self.window_kib += growth_kib(bytes, used_bytes, self.window_bytes(), MAX_WINDOW_BYTES);
    }
}

fn growth_kib(bytes: u32, used_bytes: u32, size: u32, max_size: u32) -> u16 {
    match used_bytes > size / 2 {
        true => (bytes.min(max_size.saturating_sub(size)) >> 10) as u16,
        false => 0,
    }
}
