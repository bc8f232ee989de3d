//! How an outage ended, and what stood in the way of a failover.

use redrill_node::FailoverKind;
use redrill_sim::succession::CRON_US;
use redrill_sim::trace::{FaultKind, NodeNumber};

use crate::history::{Cause, History, NOTABLE_US, Obstacle, Outage, State, Stretch};

/// The facts of an outage that are worth telling.
pub(crate) struct Course<'a> {
    pub(crate) outage: &'a Outage,
    /// Whether the master had other slots too.
    pub(super) is_partial: bool,
    pub(super) ending: Ending,
    /// The replica that took over, or the node that got the slots.
    pub(super) successor: Option<NodeNumber>,
    /// Whether a command has caused the failover.
    pub(super) is_by_command: bool,
    pub(super) obstacle: Option<Obstacle>,
    /// The causes that the fault and the ending do not tell.
    pub(super) further: Vec<Stretch>,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Ending {
    TakenOver,
    TakenOverLate,
    TakenOverAfterReturn,
    Moved,
    /// The master was back within the node-timeout.
    BackSoon,
    Back,
    NotBack,
    /// The master was never absent.
    Stayed,
}

impl<'a> Course<'a> {
    pub(crate) fn new(history: &History<'_>, outage: &'a Outage) -> Self {
        let slots: usize = outage.slots.iter().map(|range| range.count()).sum();
        let is_crash = outage
            .fault
            .is_some_and(|fault| matches!(fault.kind, FaultKind::Crash(_)));
        // The fault and the ending tell how the master was lost. Any other cause needs a sentence.
        let is_told = |stretch: &Stretch| match stretch.state {
            _ if outage.absence.is_none() => false,
            State::Down(Cause::CutOff | Cause::Unreachable) => stretch.fault == outage.fault,
            State::Down(Cause::Dead) if is_crash => stretch.fault == outage.fault,
            State::Down(Cause::Dead | Cause::Stalled(_)) => *stretch == outage.stretches[0],
            State::Down(_) | State::Losing | State::Serving => false,
        };
        // Without a cause that came before the master was lost, the times would not add up.
        let came_first = |stretch: &Stretch| {
            let mut absence = outage.absence.iter();
            absence.any(|absence| stretch.span.from_us < absence.span.from_us)
                && stretch.total_us * 10 >= outage.length.us
        };
        let further = outage.stretches.iter().filter(|stretch| {
            let is_notable = stretch.total_us >= NOTABLE_US || **stretch == outage.main;
            (is_notable || came_first(stretch)) && !is_told(stretch)
        });
        let mut course = Self {
            outage,
            is_partial: slots
                < history
                    .slots
                    .count_of_shard(outage.shard, outage.span.from_us),
            ending: Ending::Stayed,
            successor: None,
            is_by_command: history
                .last_failover(outage)
                .is_some_and(|failover| failover.promotion.how != FailoverKind::Automatic),
            obstacle: None,
            further: further.copied().collect(),
        };
        course.ending = course.find_ending(history);
        course
    }

    fn find_ending(&mut self, history: &History<'_>) -> Ending {
        let outage = self.outage;
        let failover = history.last_failover(outage);
        let moved = outage
            .next
            .filter(|next| *next != outage.main.node && !outage.length.is_lower_bound);
        self.successor = failover.map(|failover| failover.promotion.node).or(moved);
        let end_us = failover.map_or(outage.measured().to_us, |failover| failover.promotion.at_us);
        let timeout_us = history.nodes.timeout_us(end_us);
        let Some(absence) = &outage.absence else {
            return failover
                .map(|_| Ending::TakenOver)
                .or(moved.map(|_| Ending::Moved))
                .unwrap_or(Ending::Stayed);
        };
        let back_us = absence.span.to_us;
        // A node that was told to stop while it loaded its data runs only for a moment.
        let next = history
            .nodes
            .absence_at(absence.node, back_us.saturating_add(CRON_US));
        let is_back = !absence.is_displaced
            && next.is_none_or(|next| next.is_paused || next.span.from_us >= outage.span.to_us)
            && back_us <= end_us.min(outage.span.to_us)
            && back_us < history.times.healed_us();
        let until_us = if is_back { back_us } else { end_us };
        let absent_us = until_us.saturating_sub(absence.span.from_us);
        match failover {
            Some(_) if is_back => Ending::TakenOverAfterReturn,
            Some(failover) if absent_us > 2 * timeout_us + 2 * NOTABLE_US => {
                self.obstacle = history.delay(absence, failover);
                Ending::TakenOverLate
            }
            Some(_) => Ending::TakenOver,
            None if moved.is_some() => Ending::Moved,
            None if is_back && absent_us < timeout_us => Ending::BackSoon,
            None => {
                self.obstacle = history.obstacle(absence, until_us);
                if is_back {
                    Ending::Back
                } else {
                    Ending::NotBack
                }
            }
        }
    }

    /// When the master was replaced or back, or else the end of the outage.
    pub(super) fn ending_us(&self, history: &History<'_>) -> u64 {
        match (history.last_failover(self.outage), &self.outage.absence) {
            (Some(failover), _) => failover.promotion.at_us,
            (None, Some(absence)) if matches!(self.ending, Ending::Back | Ending::BackSoon) => {
                absence.span.to_us
            }
            (None, _) => self.outage.measured().to_us,
        }
    }

    /// Whether the same sentences can tell both.
    pub(super) fn is_like(&self, other: &Self) -> bool {
        let kind = |course: &Self| {
            let causes: Vec<State> = course.further.iter().map(|stretch| stretch.state).collect();
            let end = (
                course.ending,
                course.is_by_command,
                course.outage.length.is_lower_bound,
                course.outage.is_permanent,
            );
            (
                course.outage.fault,
                course.outage.is_master_lost(),
                causes,
                end,
            )
        };
        !self.is_partial
            && !other.is_partial
            && self.obstacle == other.obstacle
            && kind(self) == kind(other)
    }
}
