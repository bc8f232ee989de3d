//! Brings what the user wants into the simulation, and its state out.

use std::sync::mpsc;

use redrill::internal::LiveStep;
use redrill::sim::live::{Moment, Order};
use redrill::sim::trace::Phase;
use tokio::sync::{oneshot, watch};

use super::status::Status;

/// Reading the state of all nodes takes too long to do it in every tick.
const UPDATE_EVERY_US: u64 = 20_000;

/// What the user asks for.
#[derive(Debug)]
pub(super) enum Wish {
    /// The sender gets the number of steps until this change, when the status shows its effect.
    Change(Change, oneshot::Sender<usize>),
    End,
}

#[derive(Debug)]
pub(super) enum Change {
    Run(Box<LiveStep>),
    /// End the faults of the steps with these indexes.
    Undo(Vec<u16>),
}

#[derive(Debug)]
pub(super) struct Steering {
    wishes: mpsc::Receiver<Wish>,
    /// The requests whose changes happen in this tick, and their answers.
    waiting: Vec<(oneshot::Sender<usize>, usize)>,
    updated_us: u64,
    status: watch::Sender<Status>,
}

impl Steering {
    pub(super) const fn new(wishes: mpsc::Receiver<Wish>, status: watch::Sender<Status>) -> Self {
        Self {
            wishes,
            waiting: Vec::new(),
            updated_us: 0,
            status,
        }
    }

    pub(super) fn tick(&mut self, now: Moment<'_>) -> Vec<Order> {
        let is_due = now.phase == Phase::Disturb && now.now_us >= self.updated_us + UPDATE_EVERY_US;
        if is_due || !self.waiting.is_empty() || self.status.borrow().is_outdated(now) {
            self.status.send_modify(|status| status.update(now));
            self.updated_us = now.now_us;
        }
        for (request, steps) in self.waiting.drain(..) {
            let _ = request.send(steps);
        }
        if now.phase != Phase::Disturb {
            return Vec::new();
        }
        let wishes: Vec<Wish> = self.wishes.try_iter().collect();
        wishes
            .into_iter()
            .flat_map(|wish| self.order(wish))
            .collect()
    }

    fn order(&mut self, wish: Wish) -> Vec<Order> {
        let Wish::Change(change, done) = wish else {
            return vec![Order::End];
        };
        let orders = match change {
            Change::Run(step) => {
                let LiveStep { step, keys } = *step;
                (self.status).send_modify(|status| status.history.ordered(keys));
                vec![Order::Run(Box::new(step))]
            }
            Change::Undo(steps) => {
                (self.status).send_modify(|status| status.history.undo(&steps));
                steps.into_iter().map(Order::Undo).collect()
            }
        };
        let steps = self.status.borrow().history.step_count();
        self.waiting.push((done, steps));
        orders
    }
}
