//! When a receiver acknowledges: delayed and quick acknowledgements as in Linux (`tcp_input.c`,
//! `tcp_output.c`, `tcp_timer.c`).

use super::NEVER;
use super::flow::{SequenceNumber, WINDOW_BYTES};

/// How long an acknowledgement is delayed, and how soon the application must answer for an
/// interactive session (`TCP_DELACK_MIN`, `TCP_ATO_MIN`).
const DELAY_US: u64 = 40_000;

/// The kernel's timer tick (`HZ` = 250). A timer fires at the first tick after its time.
const TICK_US: u64 = 4_000;

/// How many segments are acknowledged at once at the beginning of a connection and after a pause
/// (`TCP_MAX_QUICKACKS`).
const MAX_QUICK_ACKS: u32 = 16;

/// A pause longer than this starts quick acknowledgements again (the minimum `RTO`).
const IDLE_US: u64 = 200_000;

/// Estimated size of a full segment before the first one arrives (`TCP_MSS_DEFAULT`).
const INITIAL_FULL_SEGMENT_BYTES: u32 = 536;

/// The state from which a receiver decides when to acknowledge.
#[derive(Clone, Debug)]
pub(super) struct DelayedAck {
    /// Everything before this is acknowledged (`rcv_wup`).
    acknowledged: SequenceNumber,
    /// End of the receive window that was sent to the other side.
    window_end: SequenceNumber,
    /// How many more segments to acknowledge at once.
    quick_acks: u8,
    /// The application answers what it receives (`pingpong`), so an answer will soon carry the
    /// acknowledgement.
    interactive: bool,
    /// Segments since the last acknowledgement that were not full; counts only to two
    /// (`ICSK_ACK_PUSHED`, `ICSK_ACK_PUSHED2`).
    small_segments: u8,
    /// The largest segment so far (`rcv_mss`). Segments that arrive together do not add up.
    full_segment_bytes: u32,
    last_segment_at_us: u64,
    /// When the delayed acknowledgement is sent; [`NEVER`] if none waits.
    delayed_until_us: u64,
}

impl DelayedAck {
    pub(super) const fn new() -> Self {
        Self {
            acknowledged: 0,
            window_end: WINDOW_BYTES,
            quick_acks: 0,
            interactive: false,
            small_segments: 0,
            full_segment_bytes: INITIAL_FULL_SEGMENT_BYTES,
            last_segment_at_us: NEVER,
            delayed_until_us: NEVER,
        }
    }

    pub(super) const fn acknowledged(&self) -> SequenceNumber {
        self.acknowledged
    }

    /// End of the receive window that was sent, even if the acknowledgement was lost.
    pub(super) const fn window_end(&self) -> SequenceNumber {
        self.window_end
    }

    /// See `Flow::rebase`.
    pub(super) const fn rebase(&mut self, base: SequenceNumber) {
        self.acknowledged -= base;
        self.window_end -= base;
    }

    pub(super) const fn delayed_until_us(&self) -> u64 {
        self.delayed_until_us
    }

    /// A segment has arrived, the largest if several came together, and now there are `arrived` bytes in all.
    /// Returns whether to acknowledge at once (`tcp_event_data_recv`, `__tcp_ack_snd_check`).
    pub(super) fn on_segment(&mut self, at_us: u64, bytes: u32, arrived: SequenceNumber) -> bool {
        self.small_segments = if bytes < self.full_segment_bytes {
            (self.small_segments + 1).min(2)
        } else {
            self.full_segment_bytes = bytes;
            self.small_segments.max(1)
        };
        if self.last_segment_at_us == NEVER || at_us - self.last_segment_at_us > IDLE_US {
            let quick_acks = match WINDOW_BYTES / (2 * self.full_segment_bytes) {
                0 => 2,
                room => room.min(MAX_QUICK_ACKS),
            };
            self.quick_acks = self.quick_acks.max(quick_acks as u8);
        }
        self.last_segment_at_us = at_us;
        let at_once = arrived - self.acknowledged > self.full_segment_bytes
            || self.quick_acks > 0 && !self.interactive
            || self.delayed_until_us <= at_us + DELAY_US / 4;
        if !at_once {
            let tick = at_us / TICK_US * TICK_US;
            self.delayed_until_us = self.delayed_until_us.min(tick + TICK_US + DELAY_US);
        }
        at_once
    }

    /// The application has read, and now `read` of `arrived` bytes are read. Returns whether to
    /// acknowledge at once (`tcp_cleanup_rbuf`).
    pub(super) const fn on_read(
        &self,
        read: SequenceNumber,
        arrived: SequenceNumber,
        window_bytes: u32,
    ) -> bool {
        let due = arrived - self.acknowledged;
        if due > 0 {
            let drained = read == arrived;
            return due > self.full_segment_bytes
                || drained && self.small_segments == 2
                || drained && self.small_segments == 1 && !self.interactive;
        }
        let reported = self.window_end.saturating_sub(arrived);
        2 * reported <= window_bytes && read + window_bytes - arrived >= 2 * reported
    }

    /// The delayed acknowledgement is due (`tcp_delack_timer_handler`). The application did not
    /// answer in time, so the session is not interactive.
    pub(super) const fn on_timer(&mut self) {
        self.interactive = false;
    }

    /// A segment with data is sent in the other direction (`tcp_event_data_sent`).
    pub(super) const fn on_data_sent(&mut self, at_us: u64) {
        if self.last_segment_at_us != NEVER && at_us - self.last_segment_at_us < DELAY_US {
            self.interactive = true;
        }
    }

    /// An acknowledgement is sent, alone or with data (`tcp_event_ack_sent`).
    pub(super) const fn on_ack_sent(
        &mut self,
        arrived: SequenceNumber,
        window_end: SequenceNumber,
    ) {
        self.acknowledged = arrived;
        self.window_end = window_end;
        self.delayed_until_us = NEVER;
        self.small_segments = 0;
        self.quick_acks = self.quick_acks.saturating_sub(1);
    }
}
