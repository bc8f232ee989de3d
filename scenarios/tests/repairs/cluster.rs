//! The simulated cluster that broke. Time passes only when the test says so, so a seed repeats however long the test takes.

use std::cell::Ref;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::rc::Rc;

use redrill_node::NodeId;
use redrill_sim::dead_ends::unwritable;
use redrill_sim::live::{Controls, Progress, Setup, run_steered};
use redrill_sim::scenario::{CrashKind, NodeChange, Scenario, Selector, Step, StepAction, Trigger};
use redrill_sim::state::{ClusterState, NodeState};
use redrill_sim::trace::{Event, NodeInfo, ProcessChange, Record};

/// A held node that the drill starts runs for at most so long.
const HOLD_US: u64 = 10_000;

/// What `redis-cli` would print. An error is that of the server, or says why there was no reply.
pub(crate) type Reply = Result<String, String>;

/// A built-in node answers the operator with a map, which has a name and its value in one line.
fn as_array(reply: &str) -> String {
    if !reply
        .lines()
        .next()
        .is_some_and(|first| first.contains(' '))
    {
        return reply.to_owned();
    }
    let pairs = reply.lines().map(|line| line.replacen(' ', "\n", 1));
    pairs.collect::<Vec<_>>().join("\n")
}

pub(crate) struct Cluster<'a> {
    pub(crate) scenario: Rc<Scenario>,
    controls: Controls<'a>,
    start_us: u64,
    /// When a step of the drill has last begun or ended.
    disturbed_us: u64,
    records_seen: usize,
    /// Each node with its command.
    pub(crate) asked: Vec<(usize, String)>,
    state: ClusterState,
    /// Each id that we have seen a node with.
    ids: BTreeMap<NodeId, usize>,
    last_states: BTreeMap<usize, NodeState>,
    last_addresses: BTreeMap<usize, SocketAddr>,
    /// The stopped nodes whose automatic start is off.
    held: BTreeSet<usize>,
    /// Of the nodes whose `redis.conf` the operator has edited.
    declared_appendonly: BTreeMap<usize, bool>,
}

/// The value in `[next-start]`, which we draw for all nodes alike. `None` if they run with that of their files.
pub(crate) fn appendonly_of_next_start(scenario: &Scenario) -> Option<bool> {
    scenario.steps.iter().find_map(|step| match &step.action {
        StepAction::EditConfig {
            directive, value, ..
        } if directive == "appendonly" => Some(value == "yes"),
        _ => None,
    })
}

/// Runs the scenario as long as `operate` takes. `None` if the cluster does not form.
pub(crate) fn steer<T>(
    scenario: &Scenario,
    seed: u64,
    operate: impl FnOnce(&mut Cluster<'_>) -> T,
) -> Option<T> {
    let (mut operate, mut result) = (Some(operate), None);
    let _ = run_steered(
        scenario,
        seed,
        &Setup::fastest(scenario),
        &mut |mut controls| {
            if !controls.form() {
                return controls.abort();
            }
            let mut cluster = Cluster {
                scenario: Rc::new(scenario.clone()),
                start_us: controls.now_us(),
                disturbed_us: 0,
                records_seen: 0,
                asked: Vec::new(),
                state: controls.state(),
                controls,
                ids: BTreeMap::new(),
                last_states: BTreeMap::new(),
                last_addresses: BTreeMap::new(),
                held: BTreeSet::new(),
                declared_appendonly: BTreeMap::new(),
            };
            result = operate.take().map(|operate| operate(&mut cluster));
            cluster.controls.abort()
        },
    );
    result
}

impl Cluster<'_> {
    fn begin(&mut self, action: StepAction) -> u16 {
        self.controls.add_step(Step {
            trigger: Trigger::At {
                at_us: self.controls.now_us() - self.start_us,
                jitter_us: 0,
            },
            action,
            lasts_us: None,
            expectation: None,
            optional: true,
            while_forming: false,
            line: 0,
            number: None,
        })
    }

    fn look(&mut self) {
        assert!(self.controls.is_in_drill(), "the run has ended by itself");
        let records = self.controls.records();
        for record in &records[self.records_seen..] {
            if let Event::FaultBegan { step, .. } | Event::FaultEnded { step } = &record.event
                && usize::from(*step) < self.scenario.steps.len()
            {
                self.disturbed_us = record.at_us;
            }
        }
        self.records_seen = records.len();
        self.state = self.controls.state();
        for (node, state) in self.state.nodes.iter().enumerate() {
            if let Some(state) = state {
                self.ids.insert(state.id, node);
                self.last_states.insert(node, state.clone());
                let address = self.controls.address(node as u16);
                self.last_addresses
                    .extend(address.map(|address| (node, address)));
            }
        }
    }

    /// Whether this step of the drill has not begun.
    pub(crate) fn is_planned(&self, step: u16) -> bool {
        self.controls.progress(step) == Progress::Planned
    }

    pub(crate) fn selector(&self, node: usize) -> Selector {
        Selector::Name(self.name(node).to_owned())
    }

    pub(crate) fn ask(&mut self, node: usize, command: &str) -> Reply {
        if self.state_of(node).is_none() {
            return Err("Connection refused".to_owned());
        }
        self.asked.push((node, command.to_owned()));
        let is_config = command.starts_with("CONFIG GET");
        let (command, on) = (command.to_owned(), self.selector(node));
        let step = self.begin(StepAction::Run { command, on });
        while self.controls.progress(step) != Progress::Over && self.controls.is_in_drill() {
            self.controls.tick();
        }
        self.look();
        let answer = self.controls.take_answer(step).ok_or("no reply")?;
        let text = answer
            .text
            .replace("(integer) ", "")
            .replace("(error) ", "");
        if answer.failed {
            return Err(text);
        }
        Ok(if is_config { as_array(&text) } else { text })
    }

    pub(crate) fn act(&mut self, action: StepAction) {
        self.begin(action);
        self.sleep(1);
    }

    pub(crate) fn hold(&mut self, node: usize) {
        self.held
            .extend(self.address(node).is_none().then_some(node));
    }

    pub(crate) fn is_held(&self, node: usize) -> bool {
        self.held.contains(&node)
    }

    /// Whether its `redis.conf` has `appendonly yes`.
    pub(crate) fn declares_appendonly(&self, node: usize) -> bool {
        let declared = self.declared_appendonly.get(&node).copied();
        declared
            .or_else(|| appendonly_of_next_start(&self.scenario))
            .unwrap_or(self.scenario.config_of(node).appendonly)
    }

    /// Edits its `redis.conf`.
    pub(crate) fn declare_appendonly(&mut self, node: usize, appendonly: bool) {
        if appendonly != self.declares_appendonly(node) {
            self.act(StepAction::EditConfig {
                directive: "appendonly".to_owned(),
                value: if appendonly { "yes" } else { "no" }.to_owned(),
                on: self.selector(node),
            });
            self.declared_appendonly.insert(node, appendonly);
        }
    }

    /// `None` if it does not answer.
    pub(crate) fn appends(&mut self, node: usize) -> Option<bool> {
        let info = self.ask(node, "INFO persistence").ok()?;
        Some(info.contains("aof_enabled:1"))
    }

    /// A value of `appendonly` is for this start only, as on a command line.
    pub(crate) fn start_with(&mut self, node: usize, appendonly: Option<bool>) {
        let usual = self.declares_appendonly(node);
        self.declare_appendonly(node, appendonly.unwrap_or(usual));
        self.start(node);
        self.declare_appendonly(node, usual);
    }

    /// As an operator does, so that it saves its data.
    pub(crate) fn restart(&mut self, node: usize) {
        let (target, change) = (self.selector(node), NodeChange::default());
        self.act(StepAction::Restart { target, change });
    }

    pub(crate) fn start(&mut self, node: usize) {
        self.held.remove(&node);
        if self.address(node).is_none() {
            self.restart(node);
        }
    }

    fn crash(&self, node: usize, how: CrashKind) -> StepAction {
        StepAction::Crash {
            target: self.selector(node),
            how,
            restart_after_us: None,
            change: NodeChange::default(),
        }
    }

    pub(crate) fn end(&mut self, node: usize, how: CrashKind) {
        self.act(self.crash(node, how));
    }

    /// The drill restarts nodes as a supervisor would, and we cannot cancel its steps. So we kill a held node that starts.
    pub(crate) fn sleep(&mut self, ms: u64) {
        let end_us = self.controls.now_us() + ms * 1000;
        while !self.held.is_empty() && self.controls.now_us() + HOLD_US < end_us {
            self.controls.advance_to(self.controls.now_us() + HOLD_US);
            let mut held = self.held.iter().copied();
            if let Some(node) = held.find(|node| self.address(*node).is_some()) {
                self.begin(self.crash(node, CrashKind::Kill));
            }
        }
        self.controls.advance_to(end_us);
        self.look();
    }

    /// Each running master with slots, and each of its replicas that has been stopped since before its last start.
    pub(crate) fn restarted_beside_stopped(&self) -> Vec<(usize, usize)> {
        let last_start_or_end_us = |wanted: usize| {
            let records = self.records();
            let own = records.iter().rfind(|record| {
                matches!(&record.event, Event::Process { node, change: ProcessChange::Started | ProcessChange::Crashed(_), .. }
                    if usize::from(*node) == wanted)
            });
            own.map(|record| record.at_us)
        };
        let stopped = self.nodes().filter(|node| self.address(*node).is_none());
        let pairs = stopped.filter_map(|replica| {
            let id = self.last_state(replica)?.replica_of?;
            let mut masters = self.masters().into_iter();
            let master = masters.find(|master| self.state_of(*master).unwrap().id == id)?;
            (last_start_or_end_us(master) > last_start_or_end_us(replica))
                .then_some((master, replica))
        });
        pairs.collect()
    }

    pub(crate) fn now_ms(&self) -> u64 {
        (self.controls.now_us() - self.start_us) / 1000
    }

    /// When a step of the drill has last begun or ended.
    pub(crate) fn disturbed_ms(&self) -> u64 {
        self.disturbed_us.saturating_sub(self.start_us) / 1000
    }

    /// By a step of the drill.
    pub(crate) fn has_lost_or_gained_node_since(&self, since_ms: u64) -> bool {
        let records = self.records();
        let mut later = records
            .iter()
            .rev()
            .take_while(|record| record.at_us > self.start_us + since_ms * 1000);
        later.any(|record| {
            let (Event::FaultBegan { step, .. } | Event::FaultEnded { step }) = &record.event
            else {
                return false;
            };
            let step = self.scenario.steps.get(usize::from(*step));
            step.is_some_and(|step| {
                matches!(
                    step.action,
                    StepAction::Crash { .. } | StepAction::Restart { .. }
                )
            })
        })
    }

    pub(crate) fn nodes(&self) -> std::ops::Range<usize> {
        0..self.scenario.cluster.nodes.len()
    }

    pub(crate) fn name(&self, node: usize) -> &str {
        &self.scenario.cluster.nodes[node].name
    }

    /// `None` if its process does not run.
    pub(crate) fn state_of(&self, node: usize) -> Option<&NodeState> {
        self.state.nodes[node].as_ref()
    }

    /// The running nodes, without spare ones.
    pub(crate) fn members(&self) -> Vec<usize> {
        let running = self.state.running();
        running.map(|(node, _)| node.into()).collect()
    }

    /// The running nodes with slots.
    pub(crate) fn masters(&self) -> Vec<usize> {
        let mut masters = self.members();
        masters.retain(|node| {
            self.state_of(*node)
                .is_some_and(|state| !state.slots.is_empty())
        });
        masters
    }

    pub(crate) fn address(&self, node: usize) -> Option<SocketAddr> {
        self.controls.address(node as u16)
    }

    /// The node that has this id, or had it.
    pub(crate) fn with_id(&self, id: NodeId) -> Option<usize> {
        self.ids.get(&id).copied()
    }

    /// When we last saw it run.
    pub(crate) fn last_state(&self, node: usize) -> Option<&NodeState> {
        self.last_states.get(&node)
    }

    /// The masters with slots that run, or that a running node still waits for.
    pub(crate) fn last_masters(&self) -> Vec<(NodeId, usize)> {
        let running = self.masters().into_iter();
        let running = running.map(|node| (self.state_of(node).unwrap().id, node));
        let lost = self.state.lost_masters().into_keys();
        let lost = lost.filter_map(|id| Some((id, self.with_id(id)?)));
        running.chain(lost).collect()
    }

    pub(crate) fn records(&self) -> Ref<'_, [Record]> {
        self.controls.records()
    }

    /// The time of the event log.
    pub(crate) fn now_us(&self) -> u64 {
        self.controls.now_us()
    }

    pub(crate) fn timeout_ms(&self) -> u64 {
        self.scenario.config.cluster_node_timeout_ms.unsigned_abs()
    }

    pub(crate) fn last_address(&self, node: usize) -> Option<SocketAddr> {
        self.last_addresses.get(&node).copied()
    }

    /// The node that listens at `HOST:PORT`.
    pub(crate) fn at(&self, address: &str) -> Option<usize> {
        self.nodes().find(|node| {
            self.address(*node).is_some_and(|own| {
                let by_name = format!("{}.redis.example:{}", self.name(*node), own.port());
                address == own.to_string() || address == by_name
            })
        })
    }

    /// Whether each slot has a master that takes writes, and no other master sends its clients to a dead one.
    pub(crate) fn is_up(&self) -> bool {
        let infos = self.scenario.cluster.nodes.iter().map(|spec| NodeInfo {
            slots: if spec.is_spare {
                Vec::new()
            } else {
                spec.slots.clone()
            },
            ..NodeInfo::new(&spec.name, NodeId::from_hex(&[b'0'; 40]).unwrap())
        });
        let state = &self.state;
        // A master that is cut off does not know that it was replaced, but refuses its clients.
        let mut masters = state
            .running()
            .filter(|(_, node)| !node.slots.is_empty() && node.state_ok);
        unwritable(state, &infos.collect::<Vec<_>>()).is_empty()
            && masters.all(|(_, master)| master.silent.iter().all(|peer| peer.slots.is_empty()))
    }

    /// Whether it comes up and stays so for some seconds.
    pub(crate) fn comes_up(&mut self, patience_ms: u64) -> bool {
        let timeout_ms = self.timeout_ms();
        let start_ms = self.now_ms();
        let mut down_ms = start_ms;
        loop {
            if !self.is_up() {
                down_ms = self.now_ms();
            }
            if self.now_ms() >= down_ms + 2 * timeout_ms + 1000 {
                return true;
            }
            if down_ms >= start_ms.max(self.disturbed_ms()) + patience_ms {
                return false;
            }
            self.sleep(500);
        }
    }
}
