//! Pauses, stops and starts processes. Several faults can hold the same process at the same time.
//!
//! A number after those of the nodes is the host of a program.

use std::collections::BTreeSet;

use litemap::LiteMap;
use redrill_node::{Fact, KeyspaceChange};

use super::{CHECK_EVERY_US, Director, Due, Stage};
use crate::director::world::World;
use crate::log::trace::{Event, FaultSource, NodeNumber, PauseKind, ProcessChange};
use crate::scenario::{CrashKind, NodeChange};

impl Stage<'_, '_> {
    pub(crate) fn runs(&self, node: NodeNumber) -> bool {
        self.director.runs(node, self.world)
    }

    /// A step that finds a process down has missed it. The weather keeps it down: otherwise a node that had
    /// crashed by chance would start in a zone without power.
    pub(crate) fn can_stop(&self, node: NodeNumber) -> bool {
        self.runs(node) || self.is_weather() && self.director.stopped_by.contains_key(&node)
    }

    /// Sends `SIGSTOP`.
    pub(crate) fn pause(&mut self, node: NodeNumber) {
        let sources = self.director.paused_by.entry(node).or_default();
        sources.insert(self.source);
        let change = ProcessChange::Stalled(PauseKind::Sigstop);
        if let Some(client) = self.director.program_at(node) {
            return (self.director).change_program(self.now_us, client, change, self.world);
        }
        let recorder = &self.director.recorder;
        recorder.borrow_mut().process(self.now_us, node, change);
        self.world.freeze(node);
    }

    /// The process continues, unless another fault pauses it.
    pub(crate) fn resume(&mut self, node: NodeNumber) {
        if !release(&mut self.director.paused_by, node, self.source) {
            return;
        }
        if let Some(client) = self.director.program_at(node) {
            if self.runs(node) {
                (self.director).change_program(
                    self.now_us,
                    client,
                    ProcessChange::Resumed,
                    self.world,
                );
            }
        } else {
            self.world.thaw(node);
            if self.runs(node) {
                let recorder = &self.director.recorder;
                recorder.borrow_mut().continued(self.now_us, node);
            }
        }
    }

    pub(crate) fn stop(&mut self, node: NodeNumber, how: CrashKind) {
        (self.director).stop_process(self.now_us, node, how, self.source, self.world);
    }

    /// The process starts, unless another fault keeps it down.
    pub(crate) fn restart(&mut self, node: NodeNumber) {
        (self.director).restart_process(self.now_us, node, self.source, self.world);
    }

    /// Starts a process, whichever faults have stopped it.
    pub(crate) fn start(&mut self, node: NodeNumber) {
        self.director.stopped_by.remove(&node);
        self.director.gone.remove(&node);
        self.director.start(self.now_us, node, self.world);
    }

    pub(crate) fn change_at_start(&mut self, node: NodeNumber, change: NodeChange) {
        self.director.gone.extend(change.is_gone.then_some(node));
        if change != NodeChange::default() {
            self.director.changes.insert(node, change);
            self.director.changed_by.insert(node, self.source);
        }
    }
}

impl Director<'_> {
    pub(super) fn start(&mut self, now_us: u64, node: NodeNumber, world: &mut dyn World) {
        if let Some(client) = self.program_at(node) {
            return self.change_program(now_us, client, ProcessChange::Started, world);
        }
        self.prepare_start(now_us, node);
        let mut change = self.changes.remove(&node).unwrap_or_default();
        change.new_address |= !self.addresses.has_address(node);
        if change.empty_disk {
            self.record(now_us, Event::DiskErased { node });
        }
        if change.new_address {
            self.move_node(now_us, node, change, world);
        }
        if change != NodeChange::default() {
            world.change_node(node, change);
        }
        let started = ProcessChange::Started;
        self.recorder.borrow_mut().process(now_us, node, started);
        world.start(node);
    }

    /// Starts a process, as soon as the previous one has ended. If another fault stops it meanwhile, that one starts it.
    pub(super) fn start_when_ended(
        &mut self,
        now_us: u64,
        node: NodeNumber,
        world: &mut dyn World,
    ) {
        let is_held = self.stopped_by.contains_key(&node) || self.gone.contains(&node);
        if is_held || self.supervision.decides_start_of(node) {
            return;
        }
        if let Some(client) = self.program_at(node) {
            self.end_grace(now_us, client, world);
        }
        if self.runs(node, world) {
            self.due.insert((now_us + CHECK_EVERY_US, Due::Start(node)));
        } else {
            self.start(now_us, node, world);
        }
    }

    /// Stops a process. It stays down until [`Self::restart_process`] is called for the same fault.
    pub(super) fn stop_process(
        &mut self,
        now_us: u64,
        node: NodeNumber,
        how: CrashKind,
        source: FaultSource,
        world: &mut dyn World,
    ) {
        self.stopped_by.entry(node).or_default().insert(source);
        if !self.runs(node, world) {
            return;
        }
        if let Some(client) = self.program_at(node) {
            self.paused_by
                .retain(|host, _| *host != node || how == CrashKind::Shutdown);
            return self.change_program(now_us, client, ProcessChange::Crashed(how), world);
        }
        self.end_process(now_us, node, how, world);
    }

    pub(super) fn end_process(
        &mut self,
        now_us: u64,
        node: NodeNumber,
        how: CrashKind,
        world: &mut dyn World,
    ) {
        // The process may wait for its replicas and save its data first. The world records its end.
        if how != CrashKind::Shutdown {
            self.paused_by.remove(&node);
            world.prepare_kill(node);
            self.record_last_data(now_us, node, world);
            let change = ProcessChange::Crashed(how);
            self.recorder.borrow_mut().process(now_us, node, change);
        }
        world.crash(node, how);
    }

    /// A process that is killed cannot record itself which data it had.
    fn record_last_data(&self, now_us: u64, node: NodeNumber, world: &dyn World) {
        if let Some(Some(version)) = world.status(node, |status| status.info().data_version) {
            let why = KeyspaceChange::Ended;
            let fact = Fact::Keyspace { version, why };
            self.record(now_us, Event::Node { node, fact });
        }
    }

    /// This fault no longer keeps the process down, but does not start it either.
    pub(super) fn release_stop(&mut self, node: NodeNumber, source: FaultSource) {
        release(&mut self.stopped_by, node, source);
    }

    /// Ends the outage of a process by one fault. It starts when no other fault keeps it down.
    pub(super) fn restart_process(
        &mut self,
        now_us: u64,
        node: NodeNumber,
        source: FaultSource,
        world: &mut dyn World,
    ) {
        // Another step may have started it. Waiting for the end of that process would undo its next crash.
        let is_back = self.runs(node, world) && !self.stopped_by.contains_key(&node);
        if !is_back && release(&mut self.stopped_by, node, source) {
            self.start_when_ended(now_us, node, world);
        }
    }
}

/// Removes one of the faults that hold a process. Returns whether none is left.
fn release(
    held: &mut LiteMap<NodeNumber, BTreeSet<FaultSource>>,
    node: NodeNumber,
    source: FaultSource,
) -> bool {
    let sources = held.entry(node).or_default();
    sources.remove(&source);
    sources.is_empty() && held.remove(&node).is_some()
}
