//! Leads a run from outside: advance it, look at it, add a step, finish it.
//!
//! All worlds have the same loop, [`Controls::advance_to`]: the machines work until the director is due, and then the director
//! does. The loop pauses between the two. A step that is added there is due in the same turn of the director as a step of the
//! file, and a pause without a step changes nothing. A plain run only calls [`Controls::finish`].

use std::cell::{Ref, RefCell};
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::rc::Rc;

use crate::director::Director;
pub use crate::director::Progress;
use crate::director::select::Roles;
use crate::director::status::NodeStatus;
use crate::director::world::{World, WorldKind};
use crate::judge::programs::Baseline;
use crate::log::recorder::{Answer, Recorder};
use crate::log::state::ClusterState;
use crate::log::trace::{Evidence, NodeNumber, Phase, Record};
use crate::machine::addresses::Addresses;
use crate::scenario::{Scenario, Step};
use crate::worlds::failure::Failure;
use crate::worlds::program::Program;
use crate::worlds::run::Ended;
pub use crate::worlds::run::run_steered;

/// The turmoil world can pause only at multiples of this time, µs.
pub const TICK_US: u64 = 1_000;

/// Answers a program on a connection to `REDRILL_CONTROL`. It gets the number of the connection and the bytes so far, and is
/// asked again until it returns the response, which ends the connection.
pub type Respond<'a> = &'a mut dyn FnMut(u64, &[u8]) -> Option<Vec<u8>>;

/// Leads a run. It gets the controls at time 0.
pub type Steer<'a> = &'a mut dyn FnMut(Controls<'_>) -> Finished;

/// Looks at a run before each tick, and may block until it is time for that.
pub type Pace = Rc<dyn Fn(&Controls<'_>)>;

/// The world of a run, and the programs of the user that run in it.
#[derive(Clone, Copy)]
pub struct Setup<'a> {
    pub world: WorldKind,
    /// See [`crate::run_programs`].
    pub programs: &'a [Program],
    /// Whether the processes of clients get `REDRILL_CONTROL`, see [`Controls::answer_programs`].
    pub takes_requests: bool,
    /// Turns the Unix time at which a run with this seed begins into another one, ms.
    pub move_epoch: Option<&'a dyn Fn(i64) -> i64>,
    /// Unlike a [`Steer`], it also sees the end of the run.
    pub pace: Option<&'a Pace>,
    /// What the programs are compared with.
    pub baseline: Option<&'a std::sync::Arc<Baseline>>,
}

impl Setup<'_> {
    /// Without programs of users.
    #[must_use]
    pub const fn in_world(world: WorldKind) -> Self {
        Self {
            world,
            programs: &[],
            takes_requests: false,
            move_epoch: None,
            pace: None,
            baseline: None,
        }
    }

    /// The real servers of the scenario. Without any, the event world.
    #[must_use]
    pub const fn fastest(scenario: &Scenario) -> Self {
        Self::in_world(match scenario.servers {
            Some(_) => WorldKind::Real,
            None => WorldKind::Event,
        })
    }
}

/// What the loop needs from a world.
pub(crate) trait Machines {
    fn now_us(&self) -> u64;

    fn world(&self) -> &dyn World;

    /// Lets the machines work for a while: not beyond `limit_us`, and not beyond the time at which the director is due.
    fn work(&mut self, director: &mut Director<'_>, limit_us: u64) -> Result<(), Failure<String>>;

    /// Calls [`Director::wake`].
    fn wake(&mut self, director: &mut Director<'_>) -> Result<(), Failure<String>>;

    fn answer_programs(&mut self, _respond: Respond<'_>) {}

    /// The director is done. This is the last chance to record something.
    fn finish(&mut self) {}
}

/// A run that has paused. All times are microseconds since it began.
pub struct Controls<'a> {
    pub(super) director: Director<'a>,
    machines: &'a mut dyn Machines,
    recorder: Rc<RefCell<Recorder>>,
    addresses: Addresses,
    /// False only at the moment at which the cluster has formed.
    is_directors_turn: bool,
    failure: Option<Failure<String>>,
    pub(super) pace: Option<Pace>,
}

/// A run that is over. Only [`Controls::finish`] makes one.
pub struct Finished {
    pub(crate) ended: Result<Ended, Failure<String>>,
    pub(crate) is_healthy: bool,
}

impl<'a> Controls<'a> {
    pub(crate) fn new(
        director: Director<'a>,
        machines: &'a mut dyn Machines,
        recorder: Rc<RefCell<Recorder>>,
        addresses: Addresses,
    ) -> Self {
        Self {
            director,
            machines,
            recorder,
            addresses,
            is_directors_turn: true,
            failure: None,
            pace: None,
        }
    }

    /// Also pauses when the cluster has formed, and when the run is over.
    pub fn advance_to(&mut self, until_us: u64) {
        if !self.is_over() && self.now_us() < until_us {
            self.failure = self.take_turns(until_us).err();
        }
    }

    pub fn tick(&mut self) {
        self.advance_to(self.now_us() + TICK_US);
    }

    fn take_turns(&mut self, until_us: u64) -> Result<(), Failure<String>> {
        while self.now_us() < until_us && !self.director.is_done() {
            if self.is_directors_turn && self.director.is_due(self.now_us()) {
                let was_forming = self.phase() == Phase::Form;
                self.machines.wake(&mut self.director)?;
                if was_forming && self.phase() != Phase::Form || self.director.is_done() {
                    self.is_directors_turn = false;
                    break;
                }
            }
            let mut limit_us = until_us;
            if let Some(pace) = &self.pace {
                pace(self);
                limit_us = limit_us.min(self.now_us() + TICK_US);
            }
            self.machines.work(&mut self.director, limit_us)?;
            self.is_directors_turn = true;
        }
        Ok(())
    }

    /// Advances until the drill begins. Returns false if the cluster does not form.
    pub fn form(&mut self) -> bool {
        if self.phase() == Phase::Form {
            self.advance_to(u64::MAX);
        }
        self.is_in_drill()
    }

    /// Runs to the end.
    #[must_use]
    pub fn finish(mut self) -> Finished {
        self.director.release();
        while !self.is_over() {
            self.advance_to(u64::MAX);
        }
        if let Some(failure) = self.failure {
            return Finished {
                ended: Err(failure),
                is_healthy: false,
            };
        }
        self.machines.finish();
        let mut records = self.recorder.borrow_mut().take_records();
        self.director.renumber(&mut records);
        Finished {
            is_healthy: self.director.find_problem(self.machines.world()).is_none(),
            ended: Ok(Ended {
                records,
                whole_drill: self.director.take_whole_drill(),
                not_formed: self.director.not_formed().map(str::to_owned),
                not_simulated: std::mem::take(&mut self.director.not_simulated),
                evidence: Evidence::ALL.to_vec(),
                scheduled_events: None,
                reached: BTreeSet::new(),
            }),
        }
    }

    /// Ends the run at once, without a result.
    #[must_use]
    pub fn abort(mut self) -> Finished {
        if !self.is_over() {
            let now_us = self.now_us();
            self.director.stop(now_us, "it was aborted".to_owned());
        }
        self.finish()
    }
}

/// Looks. They change nothing.
impl Controls<'_> {
    #[must_use]
    pub fn now_us(&self) -> u64 {
        self.machines.now_us()
    }

    /// When the cluster had formed. The times of steps count from here.
    #[must_use]
    pub fn began_us(&self) -> Option<u64> {
        self.director.began_us()
    }

    /// When the drill would end by itself.
    #[must_use]
    pub const fn planned_end_us(&self) -> u64 {
        self.director.planned_end_us()
    }

    #[must_use]
    pub const fn phase(&self) -> Phase {
        self.director.phase()
    }

    #[must_use]
    pub fn is_over(&self) -> bool {
        self.director.is_done() || self.failure.is_some()
    }

    /// Whether steps can run now.
    #[must_use]
    pub fn is_in_drill(&self) -> bool {
        self.phase() == Phase::Disturb && !self.is_over()
    }

    /// The event log so far.
    #[must_use]
    pub fn records(&self) -> Ref<'_, [Record]> {
        Ref::map(self.recorder.borrow(), |recorder| recorder.records_from(0))
    }

    /// The client address of a node; `None` if its process does not run.
    #[must_use]
    pub fn address(&self, node: NodeNumber) -> Option<SocketAddr> {
        let runs = self.machines.world().runs(node);
        runs.then(|| self.addresses.of(node))
    }

    /// What `read` finds in the status of a node; `None` if it does not run, or has not read its state file yet.
    pub fn status<T>(
        &self,
        node: NodeNumber,
        read: impl FnOnce(&dyn NodeStatus) -> T,
    ) -> Option<T> {
        self.machines.world().status(node, read)
    }

    #[must_use]
    pub fn state(&self) -> ClusterState {
        self.director.state(self.machines.world())
    }

    #[must_use]
    pub fn roles(&self) -> Roles {
        self.director.present_roles(self.machines.world())
    }

    /// `None` if all nodes run and agree, and all replicas are in sync.
    #[must_use]
    pub fn problem(&self) -> Option<String> {
        self.director.problem_in_words(self.machines.world())
    }

    #[must_use]
    pub fn progress(&self, step: u16) -> Progress {
        self.director.progress(step)
    }

    /// Whether a step is a `wait` that is done.
    #[must_use]
    pub fn has_finished_waiting(&self, step: u16) -> bool {
        self.director.has_finished_waiting(step)
    }

    /// Whether [`Self::end_step`] would now do the same as a shorter `for`.
    #[must_use]
    pub fn can_end_early(&self, step: u16) -> bool {
        self.director.can_end_early(step)
    }

    /// The time in the drill that a step would get if it were added next, with its jitter.
    #[must_use]
    pub fn draw_time_us(&self, step: &Step) -> Option<u64> {
        self.director.draw_time_us(step)
    }

    /// How many lines of the drill's log have had this text. A step that waits for the next one needs a higher `nth`.
    #[must_use]
    pub fn mentions(&self, text: &str) -> u32 {
        let [in_facts, in_logs] = self.director.mentions(text);
        in_facts.max(in_logs)
    }
}

/// Changes.
impl Controls<'_> {
    /// Lets the drill go on until [`Self::end_drill_at`]. New steps will follow the first `written` ones of the scenario. Call it
    /// at time 0.
    pub fn hold(&mut self, written: u16) {
        self.director.hold(written);
    }

    /// Adds a step as a drill file would have it, and returns its number. Its time, or its line of the log, must not have
    /// passed.
    pub fn add_step(&mut self, step: Step) -> u16 {
        self.director.add_step(self.machines.now_us(), step)
    }

    /// The last answer to a command of a step that was added.
    pub fn take_answer(&mut self, step: u16) -> Option<Answer> {
        self.director.take_answer(step)
    }

    /// Ends the fault of a step at this time, unless it waits for the reply to a command.
    pub fn end_step(&mut self, step: u16, at_us: u64) {
        self.director.end_step(at_us, step);
    }

    /// All faults end at this time. Then the cluster converges, and is checked.
    pub fn end_drill_at(&mut self, at_us: u64) {
        self.director.end_drill_at(at_us);
    }

    /// Names the drill that has all steps of this run. Call it before the drill ends.
    pub fn describe_as(&mut self, whole: Scenario) {
        self.director.describe_as(whole);
    }

    pub fn answer_programs(&mut self, respond: Respond<'_>) {
        self.machines.answer_programs(respond);
    }
}
