//! Keeps the simulation in step with the clock.
//!
//! The nodes must have today's date and time when the drill begins. But the cluster forms as fast as possible before, and
//! a jump of its clocks would be a fault. So we let it form once as a [`Rehearsal`], and start the real run that much in
//! the past.

use std::time::{Duration, Instant, SystemTime};

use redrill_sim::WorldKind;
use redrill_sim::live::{Controls, Setup, run_steered};
use redrill_sim::scenario::Scenario;

/// A simulation that is later than this may have changed what clients saw.
const TOLERATED: Duration = Duration::from_millis(100);

/// How long the cluster takes to form.
#[derive(Clone, Copy, Debug)]
pub struct Rehearsal {
    simulated: Duration,
    real: Duration,
}

impl Rehearsal {
    pub fn of(time_to_form_us: impl FnOnce() -> Option<u64>) -> Self {
        let began = Instant::now();
        Self {
            simulated: Duration::from_micros(time_to_form_us().unwrap_or(0)),
            real: began.elapsed(),
        }
    }
}

#[derive(Debug)]
pub struct Clock {
    rehearsal: Rehearsal,
    /// The date and time of the nodes at the start of the run.
    epoch: SystemTime,
    /// Simulated seconds per real second.
    speed: f64,
    /// When the drill began, on both clocks.
    began: Option<(Instant, u64)>,
    /// How late the drill began.
    late_start: Duration,
    latest: Duration,
}

impl Clock {
    pub const fn new(speed: f64, rehearsal: Rehearsal) -> Self {
        Self {
            rehearsal,
            epoch: SystemTime::UNIX_EPOCH,
            speed,
            began: None,
            late_start: Duration::ZERO,
            latest: Duration::ZERO,
        }
    }

    pub(super) fn was_late(&self) -> bool {
        self.latest > TOLERATED
    }

    /// What a reader of the results should know about the clocks.
    pub fn note(&self) -> Option<String> {
        let mut notes = Vec::new();
        if self.speed > 1.0 {
            notes.push(format!(
                "The drill ran {} times as fast as the clock, so a timeout of one second in a client covered {0} s of \
                 the drill.",
                self.speed
            ));
        }
        if self.was_late() {
            notes.push(format!(
                "The simulation was up to {} ms late: this machine is too slow for this speed.",
                self.latest.as_millis()
            ));
        }
        (!notes.is_empty()).then(|| notes.join("\n"))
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
    pub fn wait_for(&mut self, now_us: u64) {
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

    /// Begins a run, and returns its Unix time. `drawn_ms` is that of its seed.
    pub fn epoch_ms(&mut self, drawn_ms: i64) -> i64 {
        self.began = None;
        let wanted = SystemTime::now() + self.rehearsal.real - self.rehearsal.simulated;
        let wanted = wanted.duration_since(SystemTime::UNIX_EPOCH);
        let wanted_ms = wanted.unwrap_or_default().as_millis() as i64;
        // Some timers of a node count whole seconds. If we move only by those, the run is the same as its rehearsal.
        let epoch_ms = wanted_ms + (drawn_ms - wanted_ms).rem_euclid(1000);
        self.epoch = SystemTime::UNIX_EPOCH + Duration::from_millis(epoch_ms.unsigned_abs());
        epoch_ms
    }
}

/// `None` if the cluster does not form. The user's code does not run.
pub(crate) fn time_to_form_us(scenario: &Scenario, seed: u64, world: WorldKind) -> Option<u64> {
    let mut scenario = scenario.clone();
    for client in &mut scenario.workload.clients {
        client.must_work = false;
    }
    let (setup, mut formed_us) = (Setup::in_world(world), None);
    let until_formed = &mut |mut controls: Controls<'_>| {
        formed_us = controls.form().then(|| controls.now_us());
        controls.abort()
    };
    run_steered(&scenario, seed, &setup, until_formed).ok()?;
    formed_us
}
