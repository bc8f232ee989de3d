//! The sending half of a [`Flow`]: when segments leave, and what happens if one is lost.

use super::{Acknowledgement, EventEffects, Flow, FlowFlags, MoreInFlight, SegmentInFlight};
use crate::machine::network::Transit;
use crate::machine::tcp::{EndState, NEVER, Path};

/// `TCP_RTO_MIN`
const MIN_RETRANSMIT_TIMEOUT_US: u64 = 200_000;

/// `TCP_RTO_MAX`
const MAX_RETRANSMIT_TIMEOUT_US: u64 = 120_000_000;

/// The default of `tcp_retries2`.
const MAX_RETRANSMITS: u8 = 15;

/// How often the kernel retransmits after the application closed the socket (`tcp_orphan_retries`).
const MAX_RETRANSMITS_AFTER_CLOSE: u8 = 8;

impl Flow {
    /// Payload of the next segment, if one may be sent now (`tcp_write_xmit`, `tcp_nagle_test`).
    pub(super) fn next_segment_bytes(&self) -> Option<u32> {
        let waiting = self.written - self.sent;
        let silent = FlowFlags::STOPPED | FlowFlags::SEGMENT_LOST | FlowFlags::RECOVERING;
        if waiting == 0 || self.retransmits > 0 || self.flags.intersects(silent) {
            return None;
        }
        let bytes = waiting.min(self.segment_bytes);
        let small = bytes < self.segment_bytes;
        let at_once = FlowFlags::NODELAY | FlowFlags::FIN_QUEUED;
        let is_delayed =
            small && !self.flags.intersects(at_once) && self.small_segment_end > self.acknowledged;
        (!is_delayed && self.sent + bytes <= self.window_end).then_some(bytes)
    }

    /// Whether the sender waits only for a larger window, and the acknowledgement that announced it
    /// was lost. The sender then sends a window probe (`tcp_check_probe_timer`).
    pub(super) const fn must_probe_window(&self) -> bool {
        self.sent < self.written
            && self.sent == self.acknowledged
            && self.next_ack.at_us == NEVER
            && self.window_end < self.delayed_ack.window_end()
            && !self.flags.contains(FlowFlags::STOPPED)
    }

    pub(super) fn add_in_flight(&mut self, bytes: u32, now_us: u64, at_us: u64) {
        self.round_trip_us = (2 * (at_us - now_us)).min(u64::from(u32::MAX)) as u32;
        self.sent += bytes;
        if bytes < self.segment_bytes {
            self.small_segment_end = self.sent;
        }
        if self.next_arrival_us == NEVER {
            self.next_arrival_us = at_us;
            return;
        }
        let at_us = self.after_in_flight(at_us);
        let end = self.sent;
        let first_us = self.next_arrival_us;
        let last = self
            .more_in_flight_mut()
            .and_then(|more| more.segments.back_mut());
        let is_second = last.is_none();
        match last {
            Some(last) if last.at_us == at_us => {
                last.end = end;
                return;
            }
            // It arrives with the first segment, which then ends at `sent`.
            None if first_us == at_us => return,
            Some(_) | None => {}
        }
        let more = self.insert_more_in_flight();
        if is_second {
            more.first_end = end - bytes;
        }
        more.segments.push_back(SegmentInFlight { end, at_us });
    }

    /// Removes the first segment in flight.
    pub(super) fn take_next_arrival(&mut self) -> SegmentInFlight {
        let mut first = SegmentInFlight {
            end: self.sent,
            at_us: self.next_arrival_us,
        };
        self.next_arrival_us = NEVER;
        if let Some(more) = self.more_in_flight_mut()
            && let Some(next) = more.segments.pop_front()
        {
            first.end = std::mem::replace(&mut more.first_end, next.end);
            self.next_arrival_us = next.at_us;
            self.update_more_in_flight();
        }
        first
    }

    pub(super) fn more_in_flight(&self) -> Option<&MoreInFlight> {
        let more = self.more_in_flight.as_deref();
        more.filter(|_| self.flags.contains(FlowFlags::MORE_IN_FLIGHT))
    }

    pub(super) fn more_in_flight_mut(&mut self) -> Option<&mut MoreInFlight> {
        let more = self.more_in_flight.as_deref_mut();
        more.filter(|_| self.flags.contains(FlowFlags::MORE_IN_FLIGHT))
    }

    /// Returns the box for something that is about to be added.
    pub(super) fn insert_more_in_flight(&mut self) -> &mut MoreInFlight {
        self.flags.insert(FlowFlags::MORE_IN_FLIGHT);
        self.more_in_flight.get_or_insert_default()
    }

    /// Clears [`FlowFlags::MORE_IN_FLIGHT`] if nothing is left.
    pub(super) fn update_more_in_flight(&mut self) {
        let is_left = |more: &MoreInFlight| !more.segments.is_empty() || more.last_ack.is_some();
        let has_more = self.more_in_flight().is_some_and(is_left);
        self.flags.set(FlowFlags::MORE_IN_FLIGHT, has_more);
    }

    pub(super) fn on_ack(&mut self, acknowledgement: Acknowledgement) {
        self.window_end = self.window_end.max(acknowledgement.window_end);
        let bytes = acknowledgement.end.saturating_sub(self.acknowledged);
        let used_bytes = self.written - self.acknowledged;
        self.buffers.on_ack(bytes, used_bytes, self.segment_bytes);
        self.acknowledged += bytes;
        let lost = self.flags.contains(FlowFlags::SEGMENT_LOST);
        if !lost {
            self.retransmits = 0;
            self.small_unsent = 0;
        }
        if self.acknowledged == self.sent {
            self.flags.remove(FlowFlags::RECOVERING);
            if !lost {
                self.retransmit_at_us = NEVER;
            }
        }
    }

    /// The retransmission timer has expired (`tcp_retransmit_timer`).
    pub(super) fn retransmit(
        &mut self,
        at_us: u64,
        receiver: EndState,
        sender: EndState,
        path: &mut Path<'_>,
    ) -> EventEffects {
        let allowed = if sender == EndState::Open {
            MAX_RETRANSMITS
        } else {
            MAX_RETRANSMITS_AFTER_CLOSE
        };
        if self.retransmits == allowed {
            self.retransmit_at_us = NEVER;
            return EventEffects {
                gave_up: true,
                ..EventEffects::default()
            };
        }
        self.retransmits += 1;
        let lost = self.flags.contains(FlowFlags::SEGMENT_LOST);
        let (from, upto) = match lost {
            true => (self.sent, self.written),
            false => (self.acknowledged, self.sent),
        };
        let bytes = (upto - from).min(self.segment_bytes);
        let transit = path.send_segment(at_us, bytes.into(), self.retransmits);
        self.last_sent_at_us = at_us;
        self.retransmit_at_us = at_us + self.retransmit_timeout_us();
        let Transit::Arrives(arrives_us) = transit else {
            return EventEffects {
                sent: Some(transit),
                ..EventEffects::default()
            };
        };
        if lost {
            self.flags.remove(FlowFlags::SEGMENT_LOST);
            self.flags.insert(FlowFlags::RECOVERING);
            self.retransmit_at_us = NEVER;
            self.add_in_flight(bytes, at_us, arrives_us);
        } else if matches!(receiver, EndState::Broken(_) | EndState::Gone) {
            return EventEffects {
                refused_at_us: Some(arrives_us),
                ..EventEffects::default()
            };
        } else {
            // Only the acknowledgement was lost. The receiver sees a duplicate and acknowledges
            // again.
            if let Transit::Arrives(back_us) = path.send_ack(arrives_us) {
                self.retransmit_at_us = NEVER;
                self.add_ack_in_flight(back_us);
            }
        }
        EventEffects {
            sent: Some(transit),
            ..EventEffects::default()
        }
    }

    pub(super) fn retransmit_timeout_us(&self) -> u64 {
        let first_us = MIN_RETRANSMIT_TIMEOUT_US + u64::from(self.round_trip_us);
        (first_us << self.retransmits).min(MAX_RETRANSMIT_TIMEOUT_US)
    }
}
