//! Keeps the simulation in step with the clock.
//!
//! The nodes must have today's date and time when the drill begins. But the cluster forms as fast as possible before, and
//! a jump of its clocks would be a fault. So we let it form once as a [`Rehearsal`], and start the real run that much in
//! the past.

use std::sync::mpsc;
use std::time::{Duration, Instant, SystemTime};

use redrill::sim::live::{Conductor, Moment, Order};
use redrill::sim::trace::Phase;
use redrill::{LiveDrill, LiveStep};
use tokio::sync::{oneshot, watch};

use super::status::Status;

/// A simulation that is later than this may have changed what clients saw.
const TOLERATED: Duration = Duration::from_millis(100);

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

/// How long the cluster takes to form.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rehearsal {
    simulated: Duration,
    real: Duration,
}

impl Rehearsal {
    pub(super) fn of(drill: &LiveDrill, seed: u64) -> Self {
        let began = Instant::now();
        Self {
            simulated: Duration::from_micros(drill.time_to_form_us(seed).unwrap_or(0)),
            real: began.elapsed(),
        }
    }
}

#[derive(Debug)]
pub(super) struct RealTime {
    wishes: mpsc::Receiver<Wish>,
    /// The requests whose changes happen in this tick, and their answers.
    waiting: Vec<(oneshot::Sender<usize>, usize)>,
    rehearsal: Rehearsal,
    /// The date and time of the nodes at the start of the run.
    epoch: SystemTime,
    updated_us: u64,
    status: watch::Sender<Status>,
    /// Simulated seconds per real second.
    speed: f64,
    /// When the drill began, on both clocks.
    began: Option<(Instant, u64)>,
    /// How late the drill began.
    late_start: Duration,
    latest: Duration,
}

impl RealTime {
    pub(super) const fn new(
        wishes: mpsc::Receiver<Wish>,
        status: watch::Sender<Status>,
        speed: f64,
        rehearsal: Rehearsal,
    ) -> Self {
        Self {
            wishes,
            waiting: Vec::new(),
            rehearsal,
            epoch: SystemTime::UNIX_EPOCH,
            updated_us: 0,
            status,
            speed,
            began: None,
            late_start: Duration::ZERO,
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

    /// Waits until the real date and time are those of the nodes. Returns when they were.
    fn begin(&mut self, now_us: u64) -> Instant {
        let of_nodes = self.epoch + Duration::from_micros(now_us);
        match of_nodes.duration_since(SystemTime::now()) {
            Ok(early) => std::thread::sleep(early),
            // At another speed, the clocks cannot stay together anyway.
            Err(late) if self.speed == 1.0 => self.late_start = late.duration(),
            Err(_) => {}
        }
        let now = Instant::now();
        now.checked_sub(self.late_start).unwrap_or(now)
    }

    /// Waits until it is time for a moment of the drill.
    fn wait_for(&mut self, now_us: u64) {
        let (began, began_us) = self.began.unwrap_or_else(|| (self.begin(now_us), now_us));
        self.began = Some((began, began_us));
        let after = Duration::from_micros(now_us - began_us).div_f64(self.speed);
        match (began + after).checked_duration_since(Instant::now()) {
            Some(early) => {
                self.late_start = Duration::ZERO;
                std::thread::sleep(early);
            }
            None => {
                let late = began.elapsed().saturating_sub(after + self.late_start);
                self.latest = self.latest.max(late);
            }
        }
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

    fn epoch_ms(&mut self, drawn_ms: i64) -> i64 {
        let wanted = SystemTime::now() + self.rehearsal.real - self.rehearsal.simulated;
        let wanted = wanted.duration_since(SystemTime::UNIX_EPOCH);
        let wanted_ms = wanted.unwrap_or_default().as_millis() as i64;
        // Some timers of a node count whole seconds. If we move only by those, the run is the same as its rehearsal.
        let epoch_ms = wanted_ms + (drawn_ms - wanted_ms).rem_euclid(1000);
        self.epoch = SystemTime::UNIX_EPOCH + Duration::from_millis(epoch_ms.unsigned_abs());
        epoch_ms
    }
}
