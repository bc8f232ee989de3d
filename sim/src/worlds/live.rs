//! Runs a drill under control from outside, for example in step with real time.
//!
//! The simulation calls a [`Conductor`] before each tick. The conductor may block until it is time for the tick, and
//! it can order steps that the drill does not contain.

use std::cell::RefCell;
use std::net::SocketAddr;

use crate::director::Director;
use crate::director::world::{World, WorldKind};
use crate::log::recorder::Recorder;
use crate::log::state::ClusterState;
use crate::log::trace::{NodeNumber, Phase, Record};
use crate::scenario::{Scenario, Step};
use crate::worlds::program::Program;
use crate::worlds::run::{Run, RunError, run_conducted};

/// Controls a run while it goes on.
pub trait Conductor {
    /// Called before each tick. The orders are carried out at once.
    fn tick(&mut self, now: Moment<'_>) -> Vec<Order>;

    /// The Unix time at which the run begins, ms. `drawn_ms` is the one of its seed.
    fn epoch_ms(&mut self, drawn_ms: i64) -> i64 {
        drawn_ms
    }

    /// A client's process has sent these bytes so far on a connection to `REDRILL_CONTROL`. Called in each tick until it
    /// returns the response, which ends the connection.
    fn respond(&mut self, _connection: u64, _request: &[u8]) -> Option<Vec<u8>> {
        Some(Vec::new())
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

/// Shows a run to its conductor, and passes the orders on. `address` has the present client address of each node.
pub(crate) fn conduct(
    conductor: &mut dyn Conductor,
    director: &mut Director<'_>,
    (world, address): (&dyn World, &dyn Fn(NodeNumber) -> SocketAddr),
    recorder: &RefCell<Recorder>,
    now_us: u64,
) {
    let orders = conductor.tick(Moment {
        now_us,
        phase: director.phase(),
        address: &|node| world.runs(node).then(|| address(node)),
        records: recorder.borrow().records_from(0),
        state: &|| director.state(world),
        is_healthy: &|| director.find_problem(world).is_none(),
    });
    for order in orders {
        match order {
            Order::Run(step) => director.add_step(now_us, *step),
            Order::Undo(step) => director.end_step(now_us, step),
            Order::Abort => director.stop(now_us, "it was aborted".to_owned()),
            Order::End => director.end_drill(now_us),
        }
    }
}

/// The world of [`run_live`].
#[must_use]
pub const fn live_world(scenario: &Scenario) -> WorldKind {
    match scenario.servers {
        Some(_) => WorldKind::Real,
        None => WorldKind::Turmoil,
    }
}

/// Runs a scenario, controlled by a conductor. The event log is the same as without one, if it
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
    run_conducted(
        scenario,
        seed,
        live_world(scenario),
        programs,
        Some(conductor),
    )
    .map_err(|failure| failure.error)
}

/// As [`run_live`], for a scenario without programs of users. Built-in nodes then run in the event world, which is much faster.
///
/// # Errors
/// As [`crate::run()`].
#[doc(hidden)]
pub fn run_steered(
    scenario: &Scenario,
    seed: u64,
    conductor: &mut dyn Conductor,
) -> Result<Run, RunError> {
    let world = match scenario.servers {
        Some(_) => WorldKind::Real,
        None => WorldKind::Event,
    };
    run_conducted(scenario, seed, world, &[], Some(conductor)).map_err(|failure| failure.error)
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
