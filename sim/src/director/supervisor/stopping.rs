//! How a supervisor ends a process: `preStop`, `SIGTERM`, and `SIGKILL` when the grace period is over.

use super::{Life, Pod, SECOND_US, time};
use crate::director::select::Selection;
use crate::director::world::World;
use crate::director::{Command, Director, Sender};
use crate::log::fault_kind::FaultKind;
use crate::log::supervised::Happening;
use crate::log::trace::{Event, FaultSource, NodeNumber};
use crate::scenario::CrashKind;
use crate::scenario::deployment::{Address, PreStop, Sigterm};
use crate::scenario::weather::WeatherKind;
use crate::sentence::{Sentence, sentence};

/// A kubelet leaves at least this time between the two signals.
const LEAST_GRACE_US: u64 = 2 * SECOND_US;

/// In the event log, the stops that no step has caused are weather. Its own faults have lower numbers.
const FIRST_OWN_STOP: u32 = 1 << 30;

/// What comes after a process.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Successor {
    /// Another one in the same pod.
    Process,
    Pod,
    Nothing,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Stop {
    pub(super) successor: Successor,
    source: FaultSource,
    stage: Stage,
    next_us: u64,
    grace_us: u64,
    deadline_us: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Stage {
    Begun,
    /// The hook waits until the node is a replica.
    HandsOver,
    /// `SIGTERM` is due.
    Signal,
    Signalled,
}

impl Stop {
    /// Without the hook, and with the least time for the process.
    pub(super) fn force(&mut self, now_us: u64) {
        (self.next_us, self.deadline_us) = (now_us, now_us);
        if self.stage != Stage::Signalled {
            self.stage = Stage::Signal;
        }
    }
}

impl<'a> Director<'a> {
    /// `step` is the one that asks for it, if no probe does.
    pub(super) fn begin_stop(
        &mut self,
        now_us: u64,
        pod: &mut Pod<'a>,
        successor: Successor,
        grace_us: u64,
        step: Option<FaultSource>,
    ) {
        let source = step.unwrap_or_else(|| {
            self.supervision.own_stops += 1;
            FaultSource::Weather(FIRST_OWN_STOP + self.supervision.own_stops)
        });
        pod.ready_since_us = None;
        if let Life::Stopping(stop) = &mut pod.life {
            stop.successor = successor;
            return;
        }
        pod.life = Life::Stopping(Stop {
            successor,
            source,
            stage: Stage::Begun,
            next_us: now_us,
            grace_us,
            deadline_us: now_us + grace_us,
        });
    }

    pub(super) fn go_on_stopping(
        &mut self,
        now_us: u64,
        node: NodeNumber,
        pod: &mut Pod<'a>,
        mut stop: Stop,
        world: &mut dyn World,
    ) {
        if !world.runs(node) {
            return self.has_stopped(now_us, node, pod, stop.successor);
        }
        let is_late = now_us >= stop.deadline_us;
        let sigterm = pod.revision.template.sigterm;
        match stop.stage {
            _ if now_us < stop.next_us && !is_late => {}
            Stage::Begun | Stage::HandsOver if !is_late => {
                let hook = pod.revision.template.pre_stop;
                self.run_hook(now_us, node, hook, &mut stop, world);
            }
            Stage::Signalled if is_late => {
                let grace = time(stop.grace_us);
                let words = match sigterm {
                    Sigterm::Delivered => format!("is killed: it has not ended within {grace}"),
                    Sigterm::Ignored => format!("is killed after {grace}: it never got SIGTERM"),
                };
                self.note(now_us, node, Happening::Killed, words);
                self.signal(now_us, node, pod, (stop.source, CrashKind::Kill), world);
            }
            Stage::Signalled if sigterm == Sigterm::Ignored => {}
            // A paused process handles the signal when it continues.
            Stage::Signalled
                if pod.stopped_for.is_none() && !self.paused_by.contains_key(&node) =>
            {
                self.signal(now_us, node, pod, (stop.source, CrashKind::Shutdown), world);
            }
            Stage::Signalled => {}
            Stage::Begun | Stage::HandsOver | Stage::Signal => {
                (stop.stage, stop.next_us) = (Stage::Signalled, now_us);
                stop.deadline_us = stop.deadline_us.max(now_us + LEAST_GRACE_US);
            }
        }
        pod.life = Life::Stopping(stop);
    }

    fn run_hook(
        &mut self,
        now_us: u64,
        node: NodeNumber,
        hook: PreStop,
        stop: &mut Stop,
        world: &mut dyn World,
    ) {
        let master = || world.status(node, |it| it.myself().votes().then(|| it.myself().id))?;
        match hook {
            PreStop::None => stop.stage = Stage::Signal,
            PreStop::Sleep(us) => (stop.stage, stop.next_us) = (Stage::Signal, now_us + us),
            // `redis-cli` waits for its reply.
            PreStop::Failover if !world.answers(node) => {}
            PreStop::Failover if master().is_none() => stop.stage = Stage::Signal,
            PreStop::Failover if stop.stage == Stage::HandsOver => {
                stop.next_us = now_us + SECOND_US
            }
            PreStop::Failover => {
                let master = master();
                let is_online = |other: &NodeNumber| {
                    world.status(*other, |it| {
                        it.myself().master == master && it.info().in_sync
                    }) == Some(true)
                };
                let Some(replica) = (0..self.hosts.nodes).find(is_online) else {
                    stop.stage = Stage::Signal;
                    return;
                };
                let words = sentence!(
                    "the preStop of {} sends CLUSTER FAILOVER to {}",
                    self.name(node),
                    self.name(replica)
                );
                self.record_fault(now_us, stop.source, FaultKind::Run, replica, words);
                self.record_end_of(now_us, stop.source);
                self.send_command(
                    replica,
                    Command::new("CLUSTER FAILOVER".to_owned()),
                    Sender::Hook,
                    world,
                );
                (stop.stage, stop.next_us) = (Stage::HandsOver, now_us + SECOND_US);
            }
        }
    }

    fn signal(
        &mut self,
        now_us: u64,
        node: NodeNumber,
        pod: &mut Pod<'a>,
        (source, how): (FaultSource, CrashKind),
        world: &mut dyn World,
    ) {
        self.end_stop(now_us, pod);
        let signal = if how == CrashKind::Kill {
            "SIGKILL"
        } else {
            "SIGTERM"
        };
        let words = sentence!("{} gets {signal} from its supervisor", self.name(node));
        self.record_fault(now_us, source, FaultKind::Crash(how), node, words);
        pod.stopped_for = Some(source);
        self.end_process(now_us, node, how, world);
    }

    fn has_stopped(
        &mut self,
        now_us: u64,
        node: NodeNumber,
        pod: &mut Pod<'a>,
        successor: Successor,
    ) {
        self.stopped_by.remove(&node);
        if successor == Successor::Process {
            return self.back_off(now_us, node, pod, false);
        }
        let left = self.roles.set_host(node, None);
        if successor == Successor::Nothing {
            self.gone.insert(node);
            pod.life = Life::Ended;
            return;
        }
        let old = pod.revision.template;
        let supervisor = self.supervisor(pod);
        if !supervisor.nodes[..supervisor.partition].contains(&node.into()) {
            pod.revision = self.supervision.revisions[pod.supervisor];
        }
        let moves = old.address == Address::New || old.address != pod.revision.template.address;
        self.change_next_start(node, moves, !old.keeps_files());
        pod.is_new = true;
        (pod.restarts, pod.unpowered_since_us) = (0, None);
        self.schedule(now_us, node, pod, left);
    }

    pub(super) fn end_stop(&self, now_us: u64, pod: &mut Pod<'a>) {
        if let Some(source) = pod.stopped_for.take() {
            self.record_end_of(now_us, source);
        }
    }

    fn record_fault(
        &self,
        now_us: u64,
        source: FaultSource,
        kind: FaultKind,
        node: NodeNumber,
        words: Sentence,
    ) {
        let hit = Selection {
            nodes: [node].into(),
            ..Selection::default()
        };
        let targets = hit.to_fault_targets(words, Vec::new());
        let began = match source {
            FaultSource::Step(step) => Event::fault_began(step, kind, targets),
            FaultSource::Weather(number) => {
                Event::weather_began(number, WeatherKind::Probe, kind, 0, targets)
            }
        };
        self.record(now_us, began);
    }
}
