//! Leads a run through its phases: form, disturb, heal, converge, audit.
//!
//! The director works in every world. The world calls [`Director::wake`] at the times that
//! [`Director::next_wake_us`] returns, and after records that the director may be waiting for. The
//! director looks at the nodes, changes the world through [`World`], and records what it does.
//!
//! Note that the sentences which it records, in `health.rs` and in the faults too, are part of
//! the event log. Changing one changes the trace hashes.

mod addresses;
mod audit;
mod exam;
pub mod fault;
mod formation;
mod health;
mod node_infos;
pub mod plan;
mod processes;
mod programs;
pub mod select;
mod sequence;
mod snapshot;
mod spares;
mod stage;
pub mod status;
mod steering;
mod supervisor;
#[cfg(test)]
mod tests;
mod triggers;
mod unhealthy;
pub mod weather;
pub mod world;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::rc::Rc;

use crate::scenario::Step;
use crate::sentence::Sentence;
use litemap::LiteMap;
use redrill_node::{NodeId, SlotSet};

use crate::client::WrittenKey;
use crate::director::plan::Plan;
use crate::director::select::Roles;
use crate::director::world::{CommandId, Hosts, World};
use crate::judge::exam::{Limits, Task};
use crate::log::attempt;
use crate::log::recorder::Recorder;
use crate::log::trace::{Event, FaultSource, NodeNumber, Phase, ProcessChange};
use crate::machine::addresses::Addresses;
use crate::scenario::{CrashKind, Formation, NodeChange, Scenario, Trigger};
use audit::KeyReader;
use exam::Exam;
use formation::ClusterCreation;
pub(crate) use formation::{Command, TIMEOUT_US};
pub(crate) use node_infos::node_infos;
use sequence::Prelude;
use stage::Reply;
pub(crate) use stage::{Begun, Ending, Stage};
pub use steering::Progress;
use triggers::PendingTrigger;
use unhealthy::NodeNames;
use weather::WeatherState;

/// How often we check whether the cluster is healthy.
const CHECK_EVERY_US: u64 = 100_000;

/// The cluster must be healthy for this long before we consider it formed or converged.
const HEALTHY_FOR_US: u64 = 1_000_000;

/// Time limit for forming the cluster. The two terms below are added to it.
const FORM_WITHIN_US: u64 = 60_000_000;

/// Added for each node. Gossip does not carry roles, so each node has to tell every other one in
/// its own pings, and it only sends some tens of pings per second, however large the cluster is.
const FORM_WITHIN_PER_NODE_US: u64 = 1_000_000;

/// Added as a multiple of cluster-node-timeout.
const FORM_WITHIN_TIMEOUTS: u64 = 4;

/// After the load has stopped, replicas have this long to catch up.
const CATCH_UP_WITHIN_US: u64 = 5_000_000;

/// A run is stopped if it takes this much longer than its phases and faults may take together. No run
/// should, but a defect must not let a search for other defects hang.
const OVERTIME_US: u64 = 600_000_000;

pub struct Director<'a> {
    scenario: &'a Scenario,
    plan: &'a Plan,
    hosts: Hosts,
    recorder: Rc<RefCell<Recorder>>,
    /// By number: the steps of the scenario, and those that were added while it ran.
    steps: BTreeMap<u16, Step>,
    steering: steering::Steering,
    phase: Phase,
    /// When the current phase ends at the latest.
    phase_until_us: u64,
    next_check_us: u64,
    healthy_since_us: Option<u64>,
    not_started: BTreeSet<(u64, NodeNumber)>,
    creation: Option<ClusterCreation>,
    roles: Roles,
    assigned: SlotSet,
    spares: spares::Spares,
    due: BTreeSet<(u64, Due)>,
    active: LiteMap<FaultSource, Ending>,
    triggers: Vec<PendingTrigger>,
    /// Number of records that were compared with the triggers.
    records_seen: usize,
    sent: BTreeMap<CommandId, SentCommand>,
    next_command_id: u32,
    load_factors: LiteMap<FaultSource, f64>,
    weather: WeatherState,
    supervision: supervisor::Supervision<'a>,
    /// For each process that is paused by a signal, the faults that pause it.
    paused_by: LiteMap<NodeNumber, BTreeSet<FaultSource>>,
    /// For each process that was stopped, the faults that keep it down.
    stopped_by: LiteMap<NodeNumber, BTreeSet<FaultSource>>,
    /// The nodes that do not start when the faults are undone.
    gone: BTreeSet<NodeNumber>,
    prelude: Prelude,
    is_repairing: bool,
    /// The keys that stand for the data from before the run.
    old_keys: Vec<WrittenKey>,
    /// What will be different when a process starts again.
    changes: LiteMap<NodeNumber, NodeChange>,
    /// The fault that asked for the last change of each node.
    changed_by: LiteMap<NodeNumber, FaultSource>,
    addresses: Addresses,
    exam: Option<Exam>,
    /// Whether the drill has an exam, or the cluster has got its last chance.
    is_examined: bool,
    /// Whether the load only continues for the sake of programs.
    is_exam_over: bool,
    next_program_look_us: u64,
    pub(crate) baseline: Option<std::sync::Arc<crate::judge::programs::Baseline>>,
    overtime: programs::Overtime,
    audit: Audit,
    not_formed: Option<String>,
    /// See [`crate::log::trace::Header::not_simulated`].
    pub(crate) not_simulated: Vec<(String, String)>,
    /// When the run is stopped, wherever it is.
    stop_us: u64,
    is_stopped: bool,
}

/// What to do at some time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Due {
    End(FaultSource),
    /// Index into [`Plan::weather_faults`].
    Weather(usize),
    Fire(u16),
    /// Start a process whose predecessor had not ended yet.
    Start(NodeNumber),
    /// A step that waits looks again.
    Tick(FaultSource),
}

/// A command that has not been answered yet.
#[derive(Clone, Debug)]
struct SentCommand {
    node: NodeNumber,
    command: String,
    sender: Sender,
}

/// On whose behalf a command was sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Sender {
    Formation,
    Fault(FaultSource),
    Probe(supervisor::Asked),
    /// A `preStop`. It goes on whatever the reply is.
    Hook,
    /// The reply does not matter.
    Nobody,
}

#[derive(Debug)]
enum Audit {
    /// Clients still have operations in flight.
    Stopping,
    /// Replicas have not caught up yet.
    CatchingUp,
    Reading(Box<KeyReader>),
}

impl<'a> Director<'a> {
    /// Creates the director of a run that starts now, at time 0.
    #[must_use]
    pub fn new(
        scenario: &'a Scenario,
        plan: &'a Plan,
        hosts: Hosts,
        addresses: Addresses,
        recorder: Rc<RefCell<Recorder>>,
    ) -> Self {
        let ids: Vec<NodeId> = plan.nodes.iter().map(|node| node.id).collect();
        let slots = scenario.cluster.nodes.iter().flat_map(|node| &node.slots);
        let timeout_us = scenario
            .config
            .cluster_node_timeout_ms
            .max(0)
            .unsigned_abs()
            * 1_000;
        let form_within_us = FORM_WITHIN_US
            + FORM_WITHIN_TIMEOUTS * timeout_us
            + FORM_WITHIN_PER_NODE_US * scenario.cluster.nodes.len() as u64;
        let faults_us = scenario.steps.iter().filter_map(|step| step.lasts_us);
        let faults_us = faults_us.fold(0, u64::saturating_add);
        let mut director = Self {
            scenario,
            plan,
            hosts,
            recorder,
            steps: (0..).zip(scenario.steps.iter().cloned()).collect(),
            steering: steering::Steering::of(scenario),
            phase: Phase::Form,
            phase_until_us: form_within_us,
            next_check_us: 0,
            healthy_since_us: None,
            not_started: plan
                .nodes
                .iter()
                .map(|node| node.starts_us)
                .zip(0..)
                .collect(),
            creation: match scenario.cluster.formation {
                Formation::Formed => None,
                Formation::Meet => Some(ClusterCreation::new(scenario, plan)),
            },
            roles: Roles::initial(scenario, &ids),
            assigned: slots.collect(),
            spares: spares::Spares::of(&scenario.cluster.nodes),
            due: BTreeSet::new(),
            active: LiteMap::new(),
            triggers: Vec::new(),
            records_seen: 0,
            sent: BTreeMap::new(),
            next_command_id: 0,
            load_factors: LiteMap::new(),
            weather: WeatherState::default(),
            supervision: supervisor::Supervision::of(scenario),
            paused_by: LiteMap::new(),
            stopped_by: LiteMap::new(),
            gone: BTreeSet::new(),
            prelude: Prelude::NotBegun,
            is_repairing: false,
            old_keys: Vec::new(),
            changes: LiteMap::new(),
            changed_by: LiteMap::new(),
            addresses,
            exam: None,
            is_examined: scenario.has_exam,
            is_exam_over: false,
            next_program_look_us: 0,
            baseline: None,
            overtime: programs::Overtime::NotBegun,
            audit: Audit::Stopping,
            not_formed: None,
            not_simulated: Vec::new(),
            stop_us: [
                form_within_us,
                scenario.duration_us,
                scenario.converge_within_us,
                Limits::of(scenario).get(Task::Recovery),
                OVERTIME_US,
            ]
            .into_iter()
            .fold(faults_us, u64::saturating_add),
            is_stopped: false,
        };
        director.record(0, Event::Phase { phase: Phase::Form });
        director.plan_steps(0, true);
        director
    }

    /// When to call [`Self::wake`] next, unless a record makes [`Self::is_due`] true earlier.
    #[must_use]
    pub fn next_wake_us(&self) -> u64 {
        let due_us = self.due.first().map_or(u64::MAX, |due| due.0);
        let start_us = self.not_started.first().map_or(u64::MAX, |start| start.0);
        due_us
            .min(start_us)
            .min(self.next_check_us)
            .min(self.phase_ends_us())
    }

    const fn is_held(&self) -> bool {
        self.steering.is_held && matches!(self.phase, Phase::Disturb)
    }

    const fn phase_ends_us(&self) -> u64 {
        if self.is_held() {
            u64::MAX
        } else {
            self.phase_until_us
        }
    }

    /// Whether to call [`Self::wake`] now: the time has come, there are new records that may
    /// trigger a step, or a command was answered.
    #[must_use]
    pub fn is_due(&self, now_us: u64) -> bool {
        if self.next_wake_us() <= now_us {
            return true;
        }
        let recorder = self.recorder.borrow();
        !self.triggers.is_empty() && recorder.len() > self.records_seen || recorder.has_answers()
    }

    #[must_use]
    pub fn is_done(&self) -> bool {
        self.phase == Phase::Done || self.is_stopped
    }

    /// Ends the run before its time.
    pub fn stop(&mut self, now_us: u64, why: String) {
        self.record(now_us, Event::Stopped { why });
        self.is_stopped = true;
    }

    /// Why the cluster did not form. The run ends then.
    #[must_use]
    pub fn not_formed(&self) -> Option<&str> {
        self.not_formed.as_deref()
    }

    /// Does everything that is due.
    pub fn wake(&mut self, now_us: u64, world: &mut dyn World) {
        if now_us >= self.stop_us && !self.is_held() {
            let why = format!(
                "the run was stopped after {} simulated seconds, in which its faults and phases should have ended",
                now_us / 1_000_000
            );
            self.stop(now_us, why);
            return;
        }
        while let Some(&(at_us, node)) = self.not_started.first()
            && at_us <= now_us
        {
            self.not_started.pop_first();
            self.start(now_us, node, world);
        }
        self.handle_answers(now_us, world);
        self.watch_triggers(now_us);
        while let Some(&(at_us, due)) = self.due.first()
            && at_us <= now_us
        {
            self.due.pop_first();
            match due {
                Due::End(source) => self.stage(now_us, source, world).end(),
                Due::Weather(index) => self.run_weather(now_us, index, world),
                Due::Fire(step) => self.run_step(now_us, step, world),
                Due::Tick(source) => self.stage(now_us, source, world).tick(),
                Due::Start(node) => self.start_when_ended(now_us, node, world),
            }
        }
        if self.next_check_us <= now_us || self.phase_ends_us() <= now_us {
            self.next_check_us = now_us + CHECK_EVERY_US;
            self.spares.watch(world, self.hosts.nodes);
            if matches!(self.phase, Phase::Disturb | Phase::Heal | Phase::Converge) {
                self.supervise(now_us, world);
            }
            self.publish(world);
            self.check_phase(now_us, world);
        }
    }
}

impl Director<'_> {
    fn check_phase(&mut self, now_us: u64, world: &mut dyn World) {
        match self.phase {
            Phase::Form => self.form(now_us, world),
            Phase::Disturb => {
                if now_us >= self.phase_ends_us()
                    && !self.begin_repair(now_us, false, world)
                    && !self.extend_for_programs(now_us, world)
                {
                    self.heal(now_us, world);
                }
            }
            Phase::Heal => self.wait_for_stalled(now_us),
            Phase::Converge => self.converge(now_us, world),
            Phase::Audit => self.audit(now_us, world),
            Phase::Done => (),
        }
    }

    fn enter(&mut self, now_us: u64, phase: Phase, until_us: u64) {
        assert!(
            phase > self.phase,
            "{phase:?} cannot follow {:?}",
            self.phase
        );
        self.phase = phase;
        self.phase_until_us = until_us;
        self.healthy_since_us = None;
        self.record(now_us, Event::Phase { phase });
    }

    fn form(&mut self, now_us: u64, world: &mut dyn World) {
        if !matches!(self.prelude, Prelude::NotBegun) {
            if self.prelude_is_over(now_us, world) {
                self.disturb(now_us, world);
            }
            return;
        }
        let mut pending = None;
        if let Some(mut creation) = self.creation.take() {
            let commands = creation.next(world, &self.members(world));
            pending = creation.pending();
            for (node, command) in commands {
                self.send_command(node, command, Sender::Formation, world);
            }
            if pending.is_some() {
                self.creation = Some(creation);
            }
        }
        let pending = pending.or_else(|| Some(self.find_problem(world)?.words(self)));
        if self.is_healthy_long_enough(now_us, pending.is_none()) {
            if self.waits_for_listed_replicas(now_us, world) {
                return;
            }
            self.add_cold_data(world);
            if !self.begin_prelude(now_us) {
                self.disturb(now_us, world);
            }
        } else if now_us >= self.phase_until_us {
            let pending = pending.unwrap_or_else(|| "it does not stay healthy".to_owned());
            let why = format!("the cluster did not form: {pending}");
            self.record(now_us, Event::Stopped { why });
            self.not_formed = Some(pending);
            self.enter(now_us, Phase::Done, u64::MAX);
        }
    }

    fn disturb(&mut self, now_us: u64, world: &mut dyn World) {
        self.enter(now_us, Phase::Disturb, now_us + self.scenario.duration_us);
        self.record_bus_traffic(now_us, world);
        self.records_seen = self.recorder.borrow().len();
        self.steering.start = Some((now_us, self.records_seen));
        self.start_weather(now_us);
        self.plan_steps(now_us, false);
        world.start_clients();
    }

    /// Puts the steps of a phase on the list. Their times count from now.
    fn plan_steps(&mut self, now_us: u64, while_forming: bool) {
        let steps = self.scenario.steps.iter().zip(0..);
        for (step, index) in steps.filter(|(step, _)| step.while_forming == while_forming) {
            let due_us = self.plan.steps[usize::from(index)].due_us.unwrap_or(0);
            self.plan_step(now_us + due_us, step, index);
        }
    }

    fn plan_step(&mut self, due_us: u64, step: &Step, index: u16) {
        match &step.trigger {
            Trigger::At { .. } => {
                self.due.insert((due_us, Due::Fire(index)));
            }
            Trigger::After {
                text,
                nth,
                delay_us,
            } => self.triggers.push(PendingTrigger {
                step: index,
                text: text.to_lowercase(),
                left: [(*nth).max(1); 2],
                delay_us: *delay_us,
            }),
            Trigger::Then { .. } | Trigger::Before | Trigger::Repair { .. } => {}
        }
    }

    #[must_use]
    pub const fn phase(&self) -> Phase {
        self.phase
    }

    fn run_step(&mut self, now_us: u64, index: u16, world: &mut dyn World) {
        assert!(
            self.phase < Phase::Audit,
            "step {index} would change what the audit reads"
        );
        self.observe_roles(world);
        let step = &self.steps[&index];
        let (fault, lasts_us, is_task) =
            (step.action.fault(), step.lasts_us, step.action.is_task());
        let mut stage = self.stage(now_us, FaultSource::Step(index), world);
        if !stage.begin(&*fault, lasts_us) || !is_task {
            self.step_is_done(now_us, index);
        }
    }

    /// All nodes but the spares get their cold data after the cluster has formed. Its first resyncs would take a long
    /// time with it.
    fn add_cold_data(&mut self, world: &mut dyn World) {
        let size = self.scenario.cold_bytes;
        if size > 0 {
            let nodes = &self.scenario.cluster.nodes;
            for (node, _) in (0..).zip(nodes).filter(|(_, spec)| !spec.is_spare) {
                let command = Command::new(format!("DEBUG COLD-DATA {size}"));
                self.send_command(node, command, Sender::Nobody, world);
            }
        }
    }

    /// Ends all faults, and starts all nodes that are not running.
    fn heal(&mut self, now_us: u64, world: &mut dyn World) {
        self.record_state(now_us, world);
        self.enter(now_us, Phase::Heal, u64::MAX);
        self.is_repairing = false;
        for waiting in std::mem::take(&mut self.triggers) {
            let mut clients = self.scenario.workload.clients.iter();
            let why = match clients
                .any(|it| it.is_program && attempt::is_about(&waiting.text, &it.name))
            {
                true => format!("{:?} did not happen often enough", waiting.text),
                false => format!("no log line contained {:?} often enough", waiting.text),
            };
            self.missed(now_us, waiting.step, why);
        }
        for (at_us, due) in std::mem::take(&mut self.due) {
            match due {
                Due::Fire(step) => {
                    let why = "it was due after the end of the drill".to_owned();
                    self.missed(now_us, step, why);
                    if self.is_optional(step) {
                        self.miss_next_steps(now_us, step);
                    }
                }
                Due::Start(_) => {
                    self.due.insert((at_us, due));
                }
                Due::End(_) | Due::Weather(_) | Due::Tick(_) => {}
            }
        }
        if !self.scenario.weather.recorded_links.is_empty() {
            world.change_network(&mut |network| network.forget_measured());
        }
        for source in Vec::from_iter(self.active.keys().copied()) {
            self.stage(now_us, source, world).end();
        }
        assert!(
            self.paused_by.is_empty(),
            "a process stays paused after the drill"
        );
        assert!(self.load_factors.is_empty(), "a load stays after the drill");
        self.stopped_by.clear();
        self.supervision.uncordon_all();
        for node in 0..self.hosts.nodes {
            let is_ours = !self.gone.contains(&node) && !self.supervision.decides_start_of(node);
            if is_ours && !world.runs(node) {
                self.start(now_us, node, world);
            }
        }
        self.wait_for_stalled(now_us);
    }

    /// `DEBUG SLEEP` cannot be interrupted. The phase lasts until all sleeping processes have
    /// answered.
    fn wait_for_stalled(&mut self, now_us: u64) {
        if self
            .sent
            .values()
            .all(|it| matches!(it.sender, Sender::Formation | Sender::Probe(_)))
        {
            let until_us = match self.scenario.has_exam {
                true => u64::MAX,
                false => now_us + self.scenario.converge_within_us,
            };
            self.enter(now_us, Phase::Converge, until_us);
        }
    }

    fn converge(&mut self, now_us: u64, world: &mut dyn World) {
        if self.is_repairing && now_us < self.phase_until_us {
            return;
        }
        if self.is_examined && !self.is_exam_over {
            let exam = self.exam.take();
            let mut exam =
                exam.unwrap_or_else(|| Exam::new(Limits::of(self.whole_drill()), now_us));
            match self.examine(now_us, &mut exam, world) {
                true => {
                    self.is_exam_over = true;
                    self.phase_until_us = now_us + self.scenario.converge_within_us;
                }
                false => self.exam = Some(exam),
            }
        }
        if self.is_examined {
            if self.is_exam_over && !self.waits_for_programs(now_us) {
                self.end_load(now_us, world);
            }
            return;
        }
        let pending = self.find_problem(world);
        let healthy = self.is_healthy_long_enough(now_us, pending.is_none());
        let waits = !healthy && now_us < self.phase_until_us || self.waits_for_programs(now_us);
        if waits || self.begin_repair(now_us, true, world) {
            return;
        }
        if std::mem::take(&mut self.is_repairing) {
            self.due.retain(|(_, due)| !matches!(due, Due::Fire(_)));
            for source in Vec::from_iter(self.active.keys().copied()) {
                self.stage(now_us, source, world).end();
            }
        } else if !healthy {
            self.exam = pending
                .as_ref()
                .and_then(|_| self.last_chance(now_us, world));
            let pending = pending.map_or_else(
                || "it became healthy only at the end".to_owned(),
                |problem| problem.words(self),
            );
            self.remark(now_us, format!("not converged in time: {pending}"));
        }
        if self.exam.is_some() {
            (self.is_examined, self.phase_until_us) = (true, u64::MAX);
            return;
        }
        self.record_state(now_us, world);
        self.end_load(now_us, world);
    }

    fn end_load(&mut self, now_us: u64, world: &mut dyn World) {
        world.set_load(0.0);
        world.end_programs();
        self.audit = Audit::Stopping;
        let longest_us = self
            .scenario
            .workload
            .clients
            .iter()
            .map(|client| client.timeout_us)
            .max();
        let until_us = now_us + longest_us.unwrap_or(0) + HEALTHY_FOR_US;
        self.enter(now_us, Phase::Audit, until_us);
        self.record_bus_traffic(now_us, world);
    }

    fn audit(&mut self, now_us: u64, world: &mut dyn World) {
        let late = now_us >= self.phase_until_us;
        match &self.audit {
            Audit::Stopping if late || world.clients_are_idle() => {
                for (client, why) in world.unfinished_programs() {
                    let error = Some(why);
                    self.record(now_us, Event::ProgramEnded { client, error });
                    let change = ProcessChange::Crashed(CrashKind::Kill);
                    self.record(now_us, Event::ProgramChanged { client, change });
                }
                self.audit = Audit::CatchingUp;
                self.phase_until_us = now_us + CATCH_UP_WITHIN_US;
            }
            Audit::CatchingUp => {
                let lagging = health::lagging(&*world, self.hosts.nodes, self);
                if late && let Some(lagging) = &lagging {
                    self.remark(now_us, format!("before the audit, {lagging}"));
                }
                if lagging.is_none() {
                    self.compare_replicas(now_us, world);
                }
                if late || lagging.is_none() {
                    let mut keys = audit::without_duplicates(
                        world.take_written(),
                        self.scenario.workload.keys,
                    );
                    keys.append(&mut self.old_keys);
                    let nodes = &self.scenario.cluster.nodes;
                    let addresses = self.addresses.clone();
                    let mut reading = KeyReader::new(keys, nodes, addresses, now_us);
                    reading.outside.clone_from(&self.spares.outside);
                    self.audit = Audit::Reading(Box::new(reading));
                    self.phase_until_us = u64::MAX;
                    self.read_back(now_us, world);
                }
            }
            Audit::Reading(_) => self.read_back(now_us, world),
            Audit::Stopping => (),
        }
    }

    fn compare_replicas(&self, now_us: u64, world: &dyn World) {
        let mut recorder = self.recorder.borrow_mut();
        for event in health::different_replicas(world, self.hosts.nodes) {
            recorder.record(now_us, event);
        }
    }

    fn read_back(&mut self, now_us: u64, world: &mut dyn World) {
        if let Audit::Reading(reading) = &mut self.audit
            && reading.continue_reading(now_us, world, &self.recorder)
        {
            self.enter(now_us, Phase::Done, u64::MAX);
        }
    }

    /// Why the cluster is not healthy; `None` if it is.
    pub(crate) fn find_problem(&self, world: &dyn World) -> Option<unhealthy::Unhealthy> {
        // A real cluster can have them, so its drill must form.
        let cannot_sync = if self.phase == Phase::Form {
            health::too_old_replicas(self.scenario)
        } else {
            Vec::new()
        };
        health::find_problem(world, &self.members(world), &self.assigned, &cannot_sync)
    }

    fn members(&self, world: &dyn World) -> Vec<NodeNumber> {
        // In an exam, a node that was reset or lost its files does not count until somebody joins it.
        let is_exam = self.is_examined && self.phase == Phase::Converge;
        let may_be_outside =
            |node| is_exam || self.spares.contains(node) || self.gone.contains(&node);
        let inside = (0..self.hosts.nodes).filter(|node| !self.spares.outside.contains(node));
        health::members(world, inside, &self.assigned, may_be_outside)
    }

    fn is_healthy_long_enough(&mut self, now_us: u64, healthy: bool) -> bool {
        if !healthy {
            self.healthy_since_us = None;
            return false;
        }
        now_us - *self.healthy_since_us.get_or_insert(now_us) >= HEALTHY_FOR_US
    }
}

impl Director<'_> {
    fn handle_answers(&mut self, now_us: u64, world: &mut dyn World) {
        let command_ids: Vec<CommandId> = self.sent.keys().copied().collect();
        for command_id in command_ids {
            let Some(answer) = self.recorder.borrow_mut().take_answer(command_id) else {
                continue;
            };
            let Some(sent) = self.sent.remove(&command_id) else {
                continue;
            };
            let reply = Reply {
                node: sent.node,
                command: sent.command,
                answer,
            };
            match sent.sender {
                Sender::Fault(source) => {
                    self.steering.answered(source, &reply.answer);
                    self.stage(now_us, source, world).answered(&reply);
                }
                Sender::Formation => {
                    self.record(now_us, reply.event(false));
                    if let Some(creation) = &mut self.creation {
                        let answer = &reply.answer;
                        creation.answered(reply.node, &reply.command, answer.failed, &answer.text);
                    }
                }
                Sender::Probe(asked) => self.probe_answered(reply.node, asked, &reply.answer),
                Sender::Hook => self.record(now_us, reply.event(true)),
                Sender::Nobody => (),
            }
        }
    }

    const fn new_command_id(&mut self) -> CommandId {
        self.next_command_id += 1;
        CommandId(self.next_command_id - 1)
    }

    /// Lets an operator send a command to a node.
    fn send_command(
        &mut self,
        node: NodeNumber,
        command: formation::Command,
        sender: Sender,
        world: &mut dyn World,
    ) -> CommandId {
        let command_id = self.new_command_id();
        let formation::Command {
            words,
            text,
            timeout_us,
        } = command;
        self.sent.insert(
            command_id,
            SentCommand {
                node,
                command: text,
                sender,
            },
        );
        world.operate(command_id, node, words, timeout_us);
        command_id
    }
}

impl Director<'_> {
    fn record(&self, now_us: u64, event: Event) {
        self.recorder.borrow_mut().record(now_us, event);
    }

    fn name(&self, node: NodeNumber) -> Sentence {
        Sentence::node(self.node(node))
    }

    /// Records that a step did not run.
    fn missed(&self, now_us: u64, step: u16, why: impl Into<Sentence>) {
        let optional = self.is_optional(step);
        self.record(
            now_us,
            Event::FaultMissed {
                step,
                why: why.into(),
                optional,
            },
        );
    }

    fn is_optional(&self, step: u16) -> bool {
        let step = self.steps.get(&step);
        step.is_some_and(|step| step.optional)
    }

    fn remark(&mut self, now_us: u64, text: String) {
        self.record(now_us, Event::Remark { text });
    }

    fn record_bus_traffic(&self, now_us: u64, world: &dyn World) {
        let sent_bytes = (0..self.hosts.nodes)
            .map(|node| world.status(node, |status| status.info().bus_bytes_sent)?);
        let sent_bytes = sent_bytes.collect();
        self.record(now_us, Event::BusTraffic { sent_bytes });
    }

    /// Updates the roles of all nodes. Selectors such as `master of slot 7` need them.
    fn observe_roles(&mut self, world: &dyn World) {
        self.roles.observe_all(world);
    }

    /// The present client address of a node.
    fn address(&self, node: NodeNumber) -> SocketAddr {
        self.addresses.of(node)
    }
}

impl NodeNames for Director<'_> {
    fn node(&self, node: NodeNumber) -> String {
        self.scenario.cluster.nodes[usize::from(node)].name.clone()
    }

    fn id(&self, id: NodeId) -> String {
        let node = self.plan.nodes.iter().position(|node| node.id == id);
        match node
            .map(|index| index as NodeNumber)
            .or_else(|| self.roles.find(id))
        {
            Some(node) => self.node(node),
            None => id.to_string(),
        }
    }
}
