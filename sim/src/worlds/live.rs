//! Runs a drill under control from outside, for example in step with real time.
//!
//! The simulation calls a [`Conductor`] before each tick. The conductor may block until it is time for the tick, and
//! it can order steps that the drill does not contain.

use std::net::SocketAddr;

use crate::log::state::ClusterState;
use crate::log::trace::{NodeNumber, Phase, Record};
use crate::scenario::{Scenario, Step};
use crate::worlds::program::Program;
use crate::worlds::run::{Run, RunError, run_turmoil};

/// Controls a run while it goes on.
pub trait Conductor {
    /// Called before each tick. The orders are carried out at once.
    fn tick(&mut self, now: Moment<'_>) -> Vec<Order>;

    /// The Unix time at which the run begins, ms. `drawn_ms` is the one of its seed.
    fn epoch_ms(&mut self, drawn_ms: i64) -> i64 {
        drawn_ms
    }
}

/// The state of a run between two ticks.
#[derive(Clone, Copy)]
pub struct Moment<'a> {
    /// Microseconds since the run began.
    pub now_us: u64,
    pub phase: Phase,
    /// The client address of a node; `None` if its process does not run.
    pub address: &'a dyn Fn(NodeNumber) -> Option<SocketAddr>,
    /// The event log so far.
    pub records: &'a [Record],
    /// Reads the state of all nodes.
    pub state: &'a dyn Fn() -> ClusterState,
    /// Whether all nodes run and agree, and all replicas are in sync.
    pub is_healthy: &'a dyn Fn() -> bool,
}

/// What a conductor wants.
#[derive(Clone, PartialEq, Debug)]
pub enum Order {
    /// Run a step. Its time counts from now.
    Run(Box<Step>),
    /// End the fault of the step with this index now.
    Undo(u16),
    /// End the drill: undo all faults, let the cluster converge, and check it.
    End,
    /// End the run at once, without a result.
    Abort,
}

/// Runs a scenario in the turmoil world, controlled by a conductor. The event log is the same as without one, if it
/// gives no orders.
///
/// # Errors
/// As [`crate::run()`].
pub fn run_live(
    scenario: &Scenario,
    seed: u64,
    programs: &[Program],
    conductor: &mut dyn Conductor,
) -> Result<Run, RunError> {
    run_turmoil(scenario, seed, programs, Some(conductor))
}

/// How long the cluster takes to form in [`run_live`], µs. `None` if it does not form.
#[must_use]
pub fn time_to_form_us(scenario: &Scenario, seed: u64) -> Option<u64> {
    struct UntilFormed(Option<u64>);
    impl Conductor for UntilFormed {
        fn tick(&mut self, now: Moment<'_>) -> Vec<Order> {
            self.0 = (now.phase == Phase::Disturb).then_some(now.now_us);
            Vec::from_iter(self.0.map(|_| Order::Abort))
        }
    }
    let mut conductor = UntilFormed(None);
    run_live(scenario, seed, &[], &mut conductor).ok()?;
    conductor.0
}
