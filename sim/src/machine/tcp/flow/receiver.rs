//! The receiving half of a [`Flow`]: what arrives, and the acknowledgements for it.

use super::{Acknowledgement, EventEffects, Flow, SegmentInFlight, SequenceNumber};
use crate::machine::network::Transit;
use crate::machine::tcp::{EndState, NEVER, Path};

impl Flow {
    pub(super) fn on_segment(
        &mut self,
        segment: SegmentInFlight,
        receiver: EndState,
        path: &mut Path<'_>,
    ) -> EventEffects {
        let bytes = segment.end - self.arrived;
        let payload = self.payload(segment.end) - self.payload(self.arrived);
        let refused = match receiver {
            EndState::Open => false,
            EndState::Closed => payload > 0,
            EndState::Broken(_) | EndState::Gone => true,
        };
        if refused {
            return EventEffects {
                refused_at_us: Some(segment.at_us),
                ..EventEffects::default()
            };
        }
        self.arrived = segment.end;
        let is_fin = bytes > payload;
        let largest = payload.min(self.segment_bytes);
        let at_once =
            (self.delayed_ack).on_segment(segment.at_us, largest, self.payload(self.arrived));
        if at_once || is_fin {
            self.send_ack(segment.at_us, path);
        }
        EventEffects::default()
    }

    pub(super) fn send_ack(&mut self, at_us: u64, path: &mut Path<'_>) {
        let transit = path.send_ack(at_us);
        self.ack_sent(at_us, transit);
    }

    pub(super) fn ack_sent(&mut self, at_us: u64, transit: Transit) {
        let window_end = self.current_window_end();
        self.delayed_ack
            .on_ack_sent(self.payload(self.arrived), window_end);
        let last = self.more_in_flight().and_then(|more| more.last_ack);
        let (next, last) = (self.next_ack, last.unwrap_or(Acknowledgement::NONE));
        let known = (
            self.acknowledged.max(next.end).max(last.end),
            self.window_end.max(next.window_end).max(last.window_end),
        );
        if known == (self.arrived, window_end) {
            return;
        }
        match transit {
            Transit::Arrives(back_us) => self.add_ack_in_flight(back_us),
            Transit::Lost if known.0 < self.arrived || self.sent < self.written => {
                self.on_answer_lost(at_us);
            }
            Transit::Lost => (),
        }
    }

    pub(super) fn add_ack_in_flight(&mut self, at_us: u64) {
        let mut noted = Acknowledgement {
            end: self.arrived,
            window_end: self.current_window_end(),
            at_us,
        };
        if self.next_ack.at_us == NEVER {
            self.next_ack = noted;
            return;
        }
        // Acknowledgements are cumulative, so a third one in flight replaces the second. The sender
        // may learn of some bytes later than in reality, but never earlier.
        let next_us = self.next_ack.at_us;
        let more = self.insert_more_in_flight();
        let last_us = more.last_ack.map_or(next_us, |last| last.at_us);
        noted.at_us = at_us.max(last_us).max(next_us);
        more.last_ack = Some(noted);
    }

    pub(super) const fn current_window_end(&self) -> SequenceNumber {
        self.read + self.buffers.window_bytes()
    }
}
