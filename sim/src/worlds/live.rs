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
    /// End the drill: undo all faults, let the cluster converge, and check it.
    End,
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
