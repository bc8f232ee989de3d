//! What runs the nodes: a kubelet with its StatefulSet, or systemd.
//!
//! It is an actor like the operator. It learns about a node only by its probes and by the end of its process, and it stops
//! and starts it as any fault does. So it works in every world, and no checker needs a rule for it. We look every 100 ms
//! instead of planning each moment: a real controller is slower than that.

mod controls;
mod probes;
mod scheduler;
mod stopping;

use std::collections::{BTreeMap, BTreeSet};

use super::Director;
use super::world::World;
use crate::judge::cluster_state::{Ending, Files};
use crate::log::supervised::{Happening, Supervised};
use crate::log::trace::{Event, FaultSource, NodeNumber, ProcessChange};
use crate::scenario::deployment::{Address, Kind, Restart, Supervisor, Template};
use crate::scenario::words::duration_text;
use crate::scenario::{CrashKind, NodeChange, Scenario};
pub(super) use probes::Asked;
use probes::Probes;
use stopping::Stop;
pub(crate) use stopping::Successor;

const SECOND_US: u64 = 1_000_000;

/// A kubelet notices within this time that a container has started or ended.
const NOTICE_US: u64 = SECOND_US;

/// A process that has run for so long begins with the shortest back-off again.
const FORGIVEN_AFTER_US: u64 = 600 * SECOND_US;

/// The pods of a lost host stay ready until Kubernetes misses it: `node-monitor-grace-period`.
const MISSED_AFTER_US: u64 = 50 * SECOND_US;

/// It deletes them 300 s later. They end only when the host is back.
const EVICTED_AFTER_US: u64 = MISSED_AFTER_US + 300 * SECOND_US;

#[derive(Debug)]
pub(super) struct Supervision<'a> {
    pods: BTreeMap<NodeNumber, Pod<'a>>,
    /// By supervisor, what its next pod is made from.
    revisions: Vec<Revision<'a>>,
    /// The hosts that take no pod, each with the fault that has caused that.
    cordoned: BTreeSet<(usize, FaultSource)>,
    lost: BTreeSet<(usize, FaultSource)>,
    /// Number of the stops that no step has caused.
    own_stops: u32,
}

#[derive(Clone, Copy, Debug)]
struct Revision<'a> {
    number: u32,
    template: &'a Template,
}

/// A node as its supervisor sees it. We call it a pod without Kubernetes, too.
#[derive(Debug)]
struct Pod<'a> {
    supervisor: usize,
    revision: Revision<'a>,
    life: Life,
    started_us: u64,
    has_run: bool,
    /// The phase `Pending` of Kubernetes: no process has started in this pod yet.
    is_new: bool,
    /// Restarts in a row.
    restarts: u32,
    probes: Probes,
    ready_since_us: Option<u64>,
    /// The faults that keep its host without power. Its supervisor is down with it.
    unpowered_by: BTreeSet<FaultSource>,
    unpowered_since_us: Option<u64>,
    /// The fault that the event log has for its last stop, until it starts again.
    stopped_for: Option<FaultSource>,
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Life {
    Running,
    Stopping(Stop),
    /// A fault keeps it down, and starts it again.
    Held,
    /// It starts at this time.
    Waiting(u64),
    /// It has no host, and was on this one.
    Pending(Option<usize>),
    /// Only a step starts it.
    Ended,
}

impl<'a> Supervision<'a> {
    pub(super) fn of(scenario: &'a Scenario) -> Self {
        let supervisors = &scenario.deployment.supervisors;
        let first = |it: &'a Supervisor| Revision {
            number: 0,
            template: &it.template,
        };
        let pods = supervisors.iter().enumerate().flat_map(|(index, it)| {
            let pod = move |node: &usize| (*node as NodeNumber, Pod::new(index, first(it)));
            it.nodes.iter().map(pod)
        });
        Self {
            pods: pods.collect(),
            revisions: supervisors.iter().map(first).collect(),
            cordoned: BTreeSet::new(),
            lost: BTreeSet::new(),
            own_stops: 0,
        }
    }

    /// Whether the supervisor decides when this node starts, and no fault.
    pub(super) fn decides_start_of(&self, node: NodeNumber) -> bool {
        let life = self.pods.get(&node).map(|it| it.life);
        life.is_some_and(|it| !matches!(it, Life::Running | Life::Held))
    }

    /// A node that still serves, but whose end has begun, as in its `pre-stop`.
    pub(super) fn stopping(&self) -> Option<NodeNumber> {
        self.pods
            .iter()
            .find_map(|(node, pod)| matches!(pod.life, Life::Stopping(_)).then_some(*node))
    }

    /// Whether it is about to stop or start a node.
    pub(super) fn is_busy(&self) -> bool {
        let mut powered = self.pods.values().filter(|it| it.unpowered_by.is_empty());
        powered.any(|pod| match pod.life {
            Life::Running => pod.probes.may_kill(),
            Life::Stopping(_) | Life::Waiting(_) => true,
            Life::Held | Life::Pending(_) | Life::Ended => false,
        })
    }

    /// Whether a probe has stopped a node. A cluster that does not recover may then not be to blame.
    pub(super) const fn has_interfered(&self) -> bool {
        self.own_stops > 0
    }

    /// `None` if nothing supervises the node.
    pub(super) fn is_ready(&self, node: NodeNumber) -> Option<bool> {
        Some(self.pods.get(&node)?.ready_since_us.is_some())
    }

    pub(super) fn uncordon_all(&mut self) {
        self.cordoned.clear();
    }
}

impl<'a> Pod<'a> {
    /// When the drill begins, it has been running and ready for a long time.
    fn new(supervisor: usize, revision: Revision<'a>) -> Self {
        Self {
            supervisor,
            revision,
            life: Life::Running,
            started_us: 0,
            has_run: false,
            is_new: false,
            restarts: 0,
            probes: Probes::default(),
            ready_since_us: Some(0),
            unpowered_by: BTreeSet::new(),
            unpowered_since_us: None,
            stopped_for: None,
        }
    }

    /// A kubelet does not delay the first restart.
    fn next_back_off_us(&mut self, kind: Kind, now_us: u64) -> u64 {
        if now_us - self.started_us >= FORGIVEN_AFTER_US {
            self.restarts = 0;
        }
        let (template, before) = (self.revision.template, self.restarts);
        self.restarts += 1;
        let doublings = before.checked_sub(u32::from(kind.has_kubelet()));
        doublings.map_or(NOTICE_US, |it| {
            let doubled_us = template.back_off_us.saturating_mul(1 << it.min(32));
            doubled_us.min(template.longest_back_off_us)
        })
    }
}

impl<'a> Director<'a> {
    pub(super) fn supervise(&mut self, now_us: u64, world: &mut dyn World) {
        for node in Vec::from_iter(self.supervision.pods.keys().copied()) {
            self.with_pod(node, |director, pod| {
                director.look_after(now_us, node, pod, world);
            });
            let pod = &self.supervision.pods[&node];
            let is_due = matches!(pod.life, Life::Waiting(at_us) if at_us <= now_us);
            if is_due && pod.unpowered_by.is_empty() && !self.stopped_by.contains_key(&node) {
                self.gone.remove(&node);
                self.start(now_us, node, world);
            }
        }
    }

    /// The pod is out of its map meanwhile, so that both it and the director can change.
    fn with_pod<T>(
        &mut self,
        node: NodeNumber,
        act: impl FnOnce(&mut Self, &mut Pod<'a>) -> T,
    ) -> Option<T> {
        let mut pod = self.supervision.pods.remove(&node)?;
        let result = act(self, &mut pod);
        self.supervision.pods.insert(node, pod);
        Some(result)
    }

    fn look_after(
        &mut self,
        now_us: u64,
        node: NodeNumber,
        pod: &mut Pod<'a>,
        world: &mut dyn World,
    ) {
        match pod.life {
            Life::Running if !world.runs(node) => self.has_ended(now_us, node, pod),
            _ if !pod.unpowered_by.is_empty() => {
                let is_missed = pod
                    .unpowered_since_us
                    .is_some_and(|it| now_us - it >= MISSED_AFTER_US);
                pod.ready_since_us.take_if(|_| is_missed);
            }
            Life::Running => self.probe(now_us, node, pod, world),
            Life::Stopping(stop) => self.go_on_stopping(now_us, node, pod, stop, world),
            Life::Pending(left) => self.schedule(now_us, node, pod, left),
            Life::Held | Life::Waiting(_) | Life::Ended => {}
        }
    }

    /// The process has ended, and the supervisor has not asked for that.
    fn has_ended(&mut self, now_us: u64, node: NodeNumber, pod: &mut Pod<'a>) {
        pod.ready_since_us.take_if(|_| pod.unpowered_by.is_empty());
        if self.stopped_by.contains_key(&node) || self.gone.contains(&node) {
            pod.life = Life::Held;
        } else {
            self.back_off(now_us, node, pod, self.has_shut_down(node));
        }
    }

    fn has_shut_down(&self, node: NodeNumber) -> bool {
        let recorder = self.recorder.borrow();
        let mut latest = recorder.records_from(0).iter().rev();
        let last = latest.find_map(|record| {
            let Event::Process { node: of, change } = record.event else {
                return None;
            };
            (of == node).then_some(change)
        });
        last == Some(ProcessChange::Crashed(CrashKind::Shutdown))
    }

    fn back_off(&mut self, now_us: u64, node: NodeNumber, pod: &mut Pod<'a>, is_clean: bool) {
        pod.life = match (pod.revision.template.restart, is_clean) {
            (Restart::Never, _) | (Restart::OnFailure, true) => Life::Ended,
            (Restart::Always | Restart::OnFailure, _) => {
                let wait_us = pod.next_back_off_us(self.supervisor(pod).kind, now_us);
                let words = format!("has ended, and starts again in {}", time(wait_us));
                self.note(now_us, node, Happening::BacksOff, words);
                let deployment = &self.scenario.deployment;
                let files = Files::of(deployment, Some(pod.revision.template));
                self.change_next_start(
                    node,
                    deployment.next_start.new_address,
                    !files.survive(Ending::Process),
                );
                Life::Waiting(now_us + wait_us)
            }
        };
    }

    /// The director calls it before it starts a process, for a step as well as for the supervisor.
    pub(super) fn prepare_start(&mut self, now_us: u64, node: NodeNumber) {
        self.with_pod(node, |director, pod| {
            if !std::mem::replace(&mut pod.has_run, true) {
                return;
            }
            let template = pod.revision.template;
            let is_pod = director.supervisor(pod).kind.has_kubelet();
            let unpowered_us = pod.unpowered_since_us.take().filter(|_| is_pod);
            let is_evicted = unpowered_us.is_some_and(|it| now_us - it >= EVICTED_AFTER_US);
            let ended = if is_evicted {
                Ending::Pod
            } else {
                Ending::Process
            };
            let loses_files = !Files::on(template.volume).survive(ended);
            let moves = unpowered_us.is_some() && template.address == Address::New;
            director.change_next_start(node, moves, loses_files);
            pod.is_new = false;
            director.end_stop(now_us, pod);
            pod.unpowered_by.clear();
            (pod.life, pod.started_us, pod.ready_since_us) = (Life::Running, now_us, None);
            pod.probes = pod.probes.of_next_process();
        });
    }

    fn change_next_start(&mut self, node: NodeNumber, new_address: bool, empty_disk: bool) {
        if new_address || empty_disk {
            let change: &mut NodeChange = self.changes.entry(node).or_default();
            change.new_address |= new_address;
            change.empty_disk |= empty_disk;
        }
    }

    fn supervisor(&self, pod: &Pod<'_>) -> &'a Supervisor {
        &self.scenario.deployment.supervisors[pod.supervisor]
    }

    fn note(&self, now_us: u64, node: NodeNumber, what: Happening, words: String) {
        let host = self
            .roles
            .host(node)
            .filter(|_| what == Happening::Scheduled);
        let supervised = Supervised {
            node,
            what,
            words,
            host: host.map(|it| self.scenario.deployment.hosts[it].name.clone()),
        };
        self.record(now_us, Event::Supervised(Box::new(supervised)));
    }
}

fn time(us: u64) -> String {
    duration_text(us as f64)
}
