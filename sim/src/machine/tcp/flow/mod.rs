//! One direction of a connection: what the sender's kernel has sent, what is in flight, and what
//! the receiver's kernel has received.
//!
//! A large cluster has a million connections with two of these each, and most are idle. We keep
//! them small: sequence numbers have 32 bits, and only the first segment and the first
//! acknowledgement in flight have fields here. The rest goes into a box ([`MoreInFlight`]) that
//! most connections never allocate.

mod buffers;
mod receiver;
mod sender;

use std::collections::VecDeque;

use redrill_node::memory::prefetch;

use self::buffers::Buffers;
use super::delayed_ack::DelayedAck;
use super::{EndState, NEVER, Path, RECEIVE_BUFFER_BYTES};
use crate::machine::network::Transit;

/// Counts bytes since the connection was established, or since the last [`Flow::rebase`].
pub(super) type SequenceNumber = u32;

/// [`RECEIVE_BUFFER_BYTES`] as a difference of sequence numbers.
pub(super) const WINDOW_BYTES: SequenceNumber = RECEIVE_BUFFER_BYTES as SequenceNumber;

/// Above this, [`Flow::rebase`] subtracts what is no longer needed from all sequence numbers.
const REBASE_AT: SequenceNumber = 1 << 30;

/// Memory that Linux needs for a small segment besides the payload. So a send buffer that has not grown is full after
/// about 80 small writes.
const SMALL_OVERHEAD_BYTES: u32 = 800;

/// Each segment that is sent restarts the timer of the loss probe, which is this long at least (`TCP_TIMEOUT_MIN`). So
/// a busy sender retransmits only once its buffer is full.
const LOSS_PROBE_US: u64 = 12_000;

/// What one side writes. Sequence numbers count bytes, and the FIN counts as one byte. The order of
/// the fields matters: the first cache line has what every message needs.
#[derive(Clone, Debug)]
#[repr(C)]
pub(super) struct Flow {
    /// When the first segment in flight arrives; [`NEVER`] if none is in flight.
    next_arrival_us: u64,
    retransmit_at_us: u64,
    /// The first acknowledgement in flight.
    next_ack: Acknowledgement,
    delayed_ack: DelayedAck,
    last_sent_at_us: u64,
    /// Only valid with [`FlowFlags::MORE_IN_FLIGHT`]. It stays allocated for the next time.
    more_in_flight: Option<Box<MoreInFlight>>,
    written: SequenceNumber,
    sent: SequenceNumber,
    acknowledged: SequenceNumber,
    /// End of the last segment that was not full (`snd_sml`).
    small_segment_end: SequenceNumber,
    /// End of the receive window, as far as the sender knows.
    window_end: SequenceNumber,
    arrived: SequenceNumber,
    read: SequenceNumber,
    /// How much of `arrived` the application was notified of.
    reported: SequenceNumber,
    segment_bytes: u32,
    /// Round-trip time of the last segment.
    round_trip_us: u32,
    flags: FlowFlags,
    /// How often the oldest segment was retransmitted.
    retransmits: u8,
    /// Writes since a segment was lost and before it was retransmitted. Each is a segment of its own. Later ones are
    /// put together.
    small_unsent: u16,
    buffers: Buffers,
}

/// Everything in flight except the first segment and the first acknowledgement.
#[derive(Clone, Debug, Default)]
struct MoreInFlight {
    /// End of the first segment. Only valid if `segments` is not empty; otherwise the first segment
    /// ends at `sent`.
    first_end: SequenceNumber,
    /// The other segments. Those that arrive at the same time are one entry.
    segments: VecDeque<SegmentInFlight>,
    /// The last acknowledgement. There may have been more between it and the first one, but
    /// acknowledgements are cumulative.
    last_ack: Option<Acknowledgement>,
}

bitflags::bitflags! {
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    struct FlowFlags: u8 {
        const NODELAY = 1;
        /// The application has closed the socket: the last byte of `written` is the FIN.
        const FIN_QUEUED = 2;
        /// The sender no longer exists and sends nothing more.
        const STOPPED = 4;
        /// The send buffer did not take the whole last write.
        const WRITER_BLOCKED = 8;
        /// The segment after `sent` was lost. Nothing else is sent before its retransmission.
        const SEGMENT_LOST = 16;
        /// That segment was retransmitted. Nothing else is sent before its acknowledgement.
        const RECOVERING = 32;
        const EOF_REPORTED = 64;
        /// [`Flow::more_in_flight`] has something in flight.
        const MORE_IN_FLIGHT = 128;
    }
}

#[derive(Clone, Copy, Debug)]
struct SegmentInFlight {
    end: SequenceNumber,
    at_us: u64,
}

#[derive(Clone, Copy, Debug)]
struct Acknowledgement {
    at_us: u64,
    end: SequenceNumber,
    window_end: SequenceNumber,
}

/// What an event of a flow means for the rest of the connection.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct EventEffects {
    /// A segment was sent, which carries an acknowledgement for the other direction.
    pub(super) sent: Option<Transit>,
    /// When a segment arrived at a host that does not accept it.
    pub(super) refused_at_us: Option<u64>,
    /// The kernel has retransmitted often enough.
    pub(super) gave_up: bool,
}

impl Acknowledgement {
    const NONE: Self = Self {
        end: 0,
        window_end: 0,
        at_us: NEVER,
    };

    const fn rebase(&mut self, base: SequenceNumber) {
        self.end = self.end.saturating_sub(base);
        self.window_end = self.window_end.saturating_sub(base);
    }
}

/// What the application does and sees.
impl Flow {
    /// Loads the flow into the processor's cache.
    pub(super) fn prefetch(&self) {
        prefetch(self);
        prefetch(&self.written);
    }

    pub(super) const fn new(segment_bytes: u32) -> Self {
        Self {
            next_arrival_us: NEVER,
            retransmit_at_us: NEVER,
            next_ack: Acknowledgement::NONE,
            delayed_ack: DelayedAck::new(),
            last_sent_at_us: 0,
            more_in_flight: None,
            written: 0,
            sent: 0,
            acknowledged: 0,
            small_segment_end: 0,
            window_end: WINDOW_BYTES,
            arrived: 0,
            read: 0,
            reported: 0,
            segment_bytes,
            round_trip_us: 0,
            flags: FlowFlags::empty(),
            retransmits: 0,
            small_unsent: 0,
            buffers: Buffers::INITIAL,
        }
    }

    pub(super) fn set_nodelay(&mut self, nodelay: bool) {
        self.flags.set(FlowFlags::NODELAY, nodelay);
    }

    /// Returns how many bytes fit into the send buffer.
    #[inline]
    pub(super) fn write(&mut self, bytes: u64, now_us: u64) -> u64 {
        if self.written > REBASE_AT {
            self.rebase();
        }
        let room = self.send_room();
        let taken = u32::try_from(bytes).map_or(room, |bytes| bytes.min(room));
        self.written += taken;
        if self.flags.contains(FlowFlags::SEGMENT_LOST) && taken > 0 {
            self.write_after_loss(now_us);
        }
        self.flags
            .set(FlowFlags::WRITER_BLOCKED, u64::from(taken) < bytes);
        taken.into()
    }

    /// Nothing is sent in the model before the lost segment. Linux still sends segments, which are lost too.
    fn write_after_loss(&mut self, now_us: u64) {
        if self.retransmits > 0 || !self.flags.contains(FlowFlags::NODELAY) {
            return;
        }
        self.small_unsent = self.small_unsent.saturating_add(1);
        if now_us - self.last_sent_at_us <= LOSS_PROBE_US {
            self.retransmit_at_us = now_us + self.retransmit_timeout_us();
        }
        self.last_sent_at_us = now_us;
    }

    #[inline]
    pub(super) fn read(&mut self, bytes: u64, now_us: u64, path: &mut Path<'_>) {
        let bytes = bytes.min(self.unread_bytes()) as SequenceNumber;
        self.buffers.on_read(bytes, self.sent - self.read);
        self.read += bytes;
        let payload = self.payload(self.arrived);
        if (self.delayed_ack).on_read(self.read, payload, self.buffers.window_bytes()) {
            self.send_ack(now_us, path);
        }
    }

    /// The application closes the socket, or its writing half. There is only one FIN.
    pub(super) fn queue_fin(&mut self) {
        if !self.flags.contains(FlowFlags::FIN_QUEUED) {
            self.written += 1;
        }
        self.flags.insert(FlowFlags::FIN_QUEUED);
        self.flags.remove(FlowFlags::WRITER_BLOCKED);
    }

    /// The sender no longer exists. What is in flight still arrives.
    pub(super) fn stop(&mut self) {
        self.flags.insert(FlowFlags::STOPPED);
        self.flags.remove(FlowFlags::WRITER_BLOCKED);
        self.retransmit_at_us = NEVER;
    }

    /// Bytes that have arrived since the last call, and whether the FIN has.
    pub(super) fn report_arrived(&mut self) -> (u64, bool) {
        let arrived = self.payload(self.arrived);
        let bytes = arrived - self.reported;
        self.reported = arrived;
        let eof = self.fin_arrived() && !self.flags.contains(FlowFlags::EOF_REPORTED);
        if eof {
            self.flags.insert(FlowFlags::EOF_REPORTED);
        }
        (bytes.into(), eof)
    }

    /// Whether a blocked writer can continue. Returns true only once for each time it was blocked.
    pub(super) fn take_writable(&mut self) -> bool {
        // Linux wakes a writer when a third of the buffer is free (`sk_stream_is_writeable`).
        let writable = self.has_news_for_sender();
        if writable {
            self.flags.remove(FlowFlags::WRITER_BLOCKED);
        }
        writable
    }

    pub(super) const fn unread_bytes(&self) -> u64 {
        (self.payload(self.arrived) - self.read) as u64
    }

    /// Bytes that were reported to the application and that it has not read.
    pub(super) const fn readable_bytes(&self) -> u64 {
        (self.reported - self.read) as u64
    }

    pub(super) const fn undelivered_bytes(&self) -> u64 {
        (self.written - self.arrived) as u64
    }

    pub(super) fn waits_behind(&self) -> Option<SequenceNumber> {
        Some(self.acknowledged).filter(|it| *it < self.written)
    }

    /// Whether everything has arrived, the FIN included, or never will.
    pub(super) const fn is_done(&self) -> bool {
        self.flags.contains(FlowFlags::STOPPED) || self.arrived == self.written
    }

    /// Whether [`Self::report_arrived`] would return something new.
    pub(super) const fn has_news_for_receiver(&self) -> bool {
        self.reported < self.payload(self.arrived)
            || self.fin_arrived() && !self.flags.contains(FlowFlags::EOF_REPORTED)
    }

    /// Whether [`Self::take_writable`] would return true.
    pub(super) fn has_news_for_sender(&self) -> bool {
        self.flags.contains(FlowFlags::WRITER_BLOCKED)
            && self.send_room() >= self.send_buffer_bytes() / 3
    }

    const fn fin_arrived(&self) -> bool {
        self.flags.contains(FlowFlags::FIN_QUEUED) && self.arrived == self.written
    }

    /// A sequence number without the FIN.
    const fn payload(&self, position: SequenceNumber) -> SequenceNumber {
        if self.flags.contains(FlowFlags::FIN_QUEUED) && position == self.written {
            position - 1
        } else {
            position
        }
    }

    /// Subtracts the oldest sequence number that still matters from all of them.
    fn rebase(&mut self) {
        let base = self
            .acknowledged
            .min(self.delayed_ack.acknowledged())
            .min(self.read)
            .min(self.reported);
        for position in [
            &mut self.written,
            &mut self.sent,
            &mut self.acknowledged,
            &mut self.small_segment_end,
            &mut self.window_end,
            &mut self.arrived,
            &mut self.read,
            &mut self.reported,
        ] {
            *position = position.saturating_sub(base);
        }
        self.next_ack.rebase(base);
        if let Some(more) = self.more_in_flight_mut() {
            more.first_end = more.first_end.saturating_sub(base);
            for segment in &mut more.segments {
                segment.end -= base;
            }
            if let Some(last) = &mut more.last_ack {
                last.rebase(base);
            }
        }
        self.delayed_ack.rebase(base);
    }

    fn send_room(&self) -> u32 {
        let overhead = u32::from(self.small_unsent) * SMALL_OVERHEAD_BYTES;
        self.send_buffer_bytes()
            .saturating_sub(self.written - self.acknowledged + overhead)
    }

    fn send_buffer_bytes(&self) -> u32 {
        self.buffers.send_bytes(self.segment_bytes)
    }
}

/// Events.
impl Flow {
    /// Whether the flow is in its usual state: neither closed, nor stopped, nor with a blocked
    /// writer.
    pub(super) const fn is_fast_path(&self) -> bool {
        let special = FlowFlags::WRITER_BLOCKED
            .union(FlowFlags::FIN_QUEUED)
            .union(FlowFlags::STOPPED);
        !self.flags.intersects(special)
    }

    /// [`Self::next_us`] for [`Self::is_fast_path`]. Also returns zero as the second time if the
    /// receiver has news.
    pub(super) fn next_fast_path_us(&self) -> (u64, u64) {
        let (due_us, wake_us) = self.deadlines_us(self.sent < self.written);
        let has_news = self.reported < self.arrived;
        (due_us, if has_news { 0 } else { wake_us })
    }

    /// When the next event is due, and when the next one that somebody waits for. Nobody waits for
    /// an acknowledgement that does not let the sender continue.
    pub(super) fn next_us(&self) -> (u64, u64) {
        let waits = self.sent < self.written || self.flags.contains(FlowFlags::WRITER_BLOCKED);
        self.deadlines_us(waits && !self.flags.contains(FlowFlags::STOPPED))
    }

    fn deadlines_us(&self, waits: bool) -> (u64, u64) {
        let moves_us = self.next_arrival_us.min(self.retransmit_at_us);
        let answers_us = self.next_ack.at_us.min(self.delayed_ack.delayed_until_us());
        let due_us = moves_us.min(answers_us);
        (due_us, if waits { due_us } else { moves_us })
    }

    /// Processes the one event that is due at `at_us`.
    #[inline]
    pub(super) fn process_event(
        &mut self,
        at_us: u64,
        receiver: EndState,
        sender: EndState,
        path: &mut Path<'_>,
    ) -> EventEffects {
        if self.next_arrival_us == at_us {
            let segment = self.take_next_arrival();
            return self.on_segment(segment, receiver, path);
        }
        if self.next_ack.at_us == at_us {
            let next = self
                .more_in_flight_mut()
                .and_then(|more| more.last_ack.take());
            let next = next.unwrap_or(Acknowledgement::NONE);
            self.update_more_in_flight();
            let acknowledgement = std::mem::replace(&mut self.next_ack, next);
            self.on_ack(acknowledgement);
            let mut effects = EventEffects::default();
            if self.sent < self.written {
                effects.sent = self.transmit(at_us, path);
            }
            return effects;
        }
        if self.delayed_ack.delayed_until_us() == at_us {
            self.delayed_ack.on_timer();
            self.send_ack(at_us, path);
            return EventEffects::default();
        }
        self.retransmit(at_us, receiver, sender, path)
    }

    /// Sends every segment that may be sent now. Returns what happens to the first one, which
    /// carries an acknowledgement for the other direction.
    pub(super) fn transmit(&mut self, now_us: u64, path: &mut Path<'_>) -> Option<Transit> {
        let mut first = None;
        while let Some(bytes) = self.next_segment_bytes() {
            let transit = match first {
                Some(transit) if path.has_unlimited_bandwidth() => transit,
                Some(_) | None => path.send_segment(now_us, bytes.into(), 0),
            };
            first = first.or(Some(transit));
            self.last_sent_at_us = now_us;
            match transit {
                Transit::Arrives(at_us) => self.add_in_flight(bytes, now_us, at_us),
                Transit::Lost => {
                    self.flags.insert(FlowFlags::SEGMENT_LOST);
                    self.retransmit_at_us = now_us + self.retransmit_timeout_us();
                }
            }
        }
        if self.must_probe_window() {
            let probe_us = now_us + self.retransmit_timeout_us();
            self.retransmit_at_us = self.retransmit_at_us.min(probe_us);
        }
        first
    }

    /// The receiver has sent a segment of its own, which carries an acknowledgement.
    pub(super) fn on_piggybacked_ack(&mut self, at_us: u64, transit: Transit) {
        self.delayed_ack.on_data_sent(at_us);
        self.ack_sent(at_us, transit);
    }

    /// The answer to a segment, an acknowledgement or a RST, was lost. Only then does the
    /// retransmission timer matter, so we set it here and not for every segment.
    pub(super) fn on_answer_lost(&mut self, at_us: u64) {
        if !self
            .flags
            .intersects(FlowFlags::STOPPED | FlowFlags::SEGMENT_LOST)
        {
            let due_us = (self.last_sent_at_us + self.retransmit_timeout_us()).max(at_us + 1);
            self.retransmit_at_us = self.retransmit_at_us.min(due_us);
        }
    }

    /// `at_us`, or the arrival of the last segment in flight if that is later: segments arrive in
    /// order.
    pub(super) fn after_in_flight(&self, at_us: u64) -> u64 {
        let last = self.more_in_flight().and_then(|more| more.segments.back());
        match (last, self.next_arrival_us) {
            (Some(last), _) => at_us.max(last.at_us),
            (None, NEVER) => at_us,
            (None, first_us) => at_us.max(first_us),
        }
    }
}
