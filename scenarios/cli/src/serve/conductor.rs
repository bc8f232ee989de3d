//! Keeps the simulation in step with the clock.

use std::sync::mpsc;
use std::time::{Duration, Instant};

use redrill::LiveStep;
use redrill::sim::live::{Conductor, Moment, Order};
use redrill::sim::trace::Phase;
use tokio::sync::{oneshot, watch};

use super::status::Status;

/// A simulation that is later than this may have changed what clients saw.
const TOLERATED: Duration = Duration::from_millis(100);

/// Reading the state of all nodes takes too long to do it in every tick.
const UPDATE_EVERY_US: u64 = 20_000;

/// What the user asks for.
#[derive(Debug)]
pub(super) enum Wish {
    /// The sender gets an answer when the status shows the effect of the step.
    Run(Box<LiveStep>, oneshot::Sender<()>),
    End,
}

#[derive(Debug)]
pub(super) struct RealTime {
    wishes: mpsc::Receiver<Wish>,
    /// The requests whose steps begin in this tick.
    waiting: Vec<oneshot::Sender<()>>,
    updated_us: u64,
    status: watch::Sender<Status>,
    /// Simulated seconds per real second.
    speed: f64,
    /// When the drill began, on both clocks.
    began: Option<(Instant, u64)>,
    latest: Duration,
}

impl RealTime {
    pub(super) const fn new(
        wishes: mpsc::Receiver<Wish>,
        status: watch::Sender<Status>,
        speed: f64,
    ) -> Self {
        Self {
            wishes,
            waiting: Vec::new(),
            updated_us: 0,
            status,
            speed,
            began: None,
            latest: Duration::ZERO,
        }
    }

    /// What a reader of the results should know about the clocks.
    pub(super) fn note(&self) -> Option<String> {
        let mut notes = Vec::new();
        if self.speed > 1.0 {
            notes.push(format!(
                "The drill ran {} times as fast as the clock, so a timeout of one second in a client covered {0} s of \
                 the drill.",
                self.speed
            ));
        }
        if self.latest > TOLERATED {
            notes.push(format!(
                "The simulation was up to {} ms late: this machine is too slow for this speed.",
                self.latest.as_millis()
            ));
        }
        (!notes.is_empty()).then(|| notes.join("\n"))
    }

    /// Tells the other thread that the run is over.
    pub(super) fn close(self) {
        drop(self.status);
    }

    /// Waits until it is time for a moment of the drill.
    fn wait_for(&mut self, now_us: u64) {
        let (began, began_us) = *self.began.get_or_insert_with(|| (Instant::now(), now_us));
        let after = Duration::from_micros(now_us - began_us).div_f64(self.speed);
        match (began + after).checked_duration_since(Instant::now()) {
            Some(early) => std::thread::sleep(early),
            None => self.latest = self.latest.max(began.elapsed().saturating_sub(after)),
        }
    }
}

impl Conductor for RealTime {
    fn tick(&mut self, now: Moment<'_>) -> Vec<Order> {
        // Only the drill itself keeps in step with the clock. The other phases run as fast as possible.
        if now.phase == Phase::Disturb {
            self.wait_for(now.now_us);
        }
        let is_due = now.phase == Phase::Disturb && now.now_us >= self.updated_us + UPDATE_EVERY_US;
        if is_due || !self.waiting.is_empty() || self.status.borrow().is_outdated(now) {
            self.status.send_modify(|status| status.update(now));
            self.updated_us = now.now_us;
        }
        for request in self.waiting.drain(..) {
            let _ = request.send(());
        }
        if now.phase != Phase::Disturb {
            return Vec::new();
        }
        let orders = self.wishes.try_iter().map(|wish| match wish {
            Wish::Run(step, done) => {
                let LiveStep { step, keys } = *step;
                self.status
                    .send_modify(|status| status.history.ordered(keys));
                self.waiting.push(done);
                Order::Run(Box::new(step))
            }
            Wish::End => Order::End,
        });
        orders.collect()
    }
}
