//! The writer: a client with one operation in flight, which asks other nodes while it waits.

use std::collections::VecDeque;

use litemap::LiteMap;
use redrill_node::{Reply, Slot};

use super::connections::Connections;
use super::operations::{OperationGenerator, PlannedOperation};
use super::slots::{ErrorReply, Slots};
use super::{ClientAction, ClientInput, Pace, Setup};
use crate::log::trace::ErrorCode;
use crate::log::trace::{ClientNumber, NodeNumber, Operation, Outcome};
use crate::machine::addresses::Addresses;

/// The most owners that an operation is sent to, one after the other.
const ROUNDS: u8 = 6;

/// How long we wait for the reply of another node.
const PROBE_TIMEOUT_US: u64 = 50_000;

/// After a timeout, a node is not asked again for this long.
const SUSPECT_FOR_US: u64 = 1_000_000;

/// If the writer is later than this, it skips the operations that it has missed.
const LATE_AT_MOST_US: u64 = 50_000;

#[derive(Debug)]
pub(super) struct Writer {
    pub(super) pace: Pace,
    pub(super) operations: OperationGenerator,
    number: ClientNumber,
    timeout_us: u64,
    hedge_us: Option<u64>,
    addresses: Addresses,
    /// Maps a slot to its shard, which is named after the master at the start.
    shards: Slots,
    /// The node that we consider the master of each shard.
    owners: Vec<NodeNumber>,
    /// The nodes to ask. A spare node may belong to another cluster, so it is added when it has been an owner.
    others: VecDeque<NodeNumber>,
    suspect_until_us: LiteMap<NodeNumber, u64>,
    connections: Connections,
    task: Option<Task>,
}

/// The operation in flight.
#[derive(Debug)]
struct Task {
    work: PlannedOperation,
    shard: NodeNumber,
    issued_us: u64,
    deadline_us: u64,
    rounds: u8,
    requests: u16,
    /// The node that we consider the owner of the slot.
    target: NodeNumber,
    /// When to ask another node, or to give up.
    next_check_us: u64,
    /// What happened to the request to `target` while another node was being asked.
    early: Option<TargetEvent>,
    probe: Option<Probe>,
    /// Set if the request to `target` has failed. If the other node cannot help either, the
    /// operation ends with this outcome.
    failed: Option<Outcome>,
    asked_last: NodeNumber,
    /// Whether some node received a request and did not reply. Then a write may have been executed.
    unanswered: bool,
    /// The error with which the operation ends.
    refusal: Option<ErrorCode>,
}

/// Another node that is being asked.
#[derive(Clone, Copy, Debug)]
struct Probe {
    node: NodeNumber,
    deadline_us: u64,
    /// How many other nodes may still be asked after this one.
    turns: usize,
}

#[derive(Debug)]
enum TargetEvent {
    Reply(Reply),
    /// `up` is true if the connection had been established.
    Broken {
        up: bool,
    },
}

impl Writer {
    pub(super) fn new(setup: &Setup<'_>, operations: OperationGenerator) -> Self {
        Self {
            pace: Pace::new(setup),
            operations,
            number: setup.number,
            timeout_us: setup.spec.timeout_us,
            hedge_us: setup.spec.hedge_us,
            addresses: setup.addresses.clone(),
            shards: Slots::initial(setup.nodes),
            owners: (0..setup.nodes.len() as NodeNumber).collect(),
            others: ((0..).zip(setup.nodes))
                .filter_map(|(number, node)| (!node.is_spare).then_some(number))
                .collect(),
            suspect_until_us: LiteMap::new(),
            connections: Connections::default(),
            task: None,
        }
    }

    pub(super) fn next_wake_us(&self) -> u64 {
        match &self.task {
            Some(Task {
                probe: Some(probe), ..
            }) => probe.deadline_us,
            Some(task) => task.next_check_us,
            None => self.pace.next_us(),
        }
    }

    pub(super) const fn is_idle(&self) -> bool {
        self.task.is_none()
    }

    pub(super) fn handle(
        &mut self,
        now_us: u64,
        input: ClientInput,
        actions: &mut Vec<ClientAction>,
    ) {
        match input {
            ClientInput::Wake => self.wake(now_us, actions),
            ClientInput::Connected(connection) => {
                self.connections.connected(now_us, connection, actions);
            }
            ClientInput::Broken(connection) => {
                if let Some((node, up)) = self.connections.broken(connection) {
                    self.event_on_connection(now_us, node, TargetEvent::Broken { up }, actions);
                }
            }
            ClientInput::Reply(connection, reply) => {
                if let Some(node) = self.connections.node_of(connection) {
                    self.event_on_connection(now_us, node, TargetEvent::Reply(reply), actions);
                }
            }
        }
        while self.task.is_none() && self.pace.next_us() <= now_us {
            self.begin(now_us, actions);
        }
    }

    fn wake(&mut self, now_us: u64, actions: &mut Vec<ClientAction>) {
        let Some(task) = &mut self.task else {
            return;
        };
        match task.probe {
            Some(probe) if now_us >= probe.deadline_us => {
                let up = self.connections.is_up(probe.node);
                self.probe_down(now_us, probe, up, actions);
            }
            Some(_) => (),
            None if now_us < task.next_check_us => (),
            None if now_us >= task.deadline_us => {
                let connected = self.connections.is_up(task.target);
                let outcome = if connected {
                    Outcome::Timeout
                } else {
                    Outcome::Unreachable
                };
                self.target_down(now_us, outcome, actions);
            }
            None => self.probe(now_us, actions),
        }
    }

    fn begin(&mut self, now_us: u64, actions: &mut Vec<ClientAction>) {
        if now_us - self.pace.next_us() > LATE_AT_MOST_US {
            self.pace.skip_to(now_us);
        }
        let issued_us = self.pace.take();
        let work = self.operations.next();
        let shard = self.shards.master(work.slot).unwrap_or(0);
        self.task = Some(Task {
            work,
            shard,
            issued_us,
            deadline_us: now_us + self.timeout_us,
            rounds: 0,
            requests: 0,
            target: shard,
            next_check_us: u64::MAX,
            early: None,
            probe: None,
            failed: None,
            asked_last: shard,
            unanswered: false,
            refusal: None,
        });
        self.next_round(now_us, actions);
    }

    /// Sends the operation to the node that we consider the owner.
    fn next_round(&mut self, now_us: u64, actions: &mut Vec<ClientAction>) {
        let Some(task) = &mut self.task else {
            return;
        };
        if task.rounds == ROUNDS {
            return self.finish(Outcome::TooManyRedirects, actions);
        }
        task.rounds += 1;
        task.target = owner_of(&self.owners, task.shard);
        task.failed = None;
        task.early = None;
        let target = task.target;
        self.ask(now_us, target, actions);
        self.wait(now_us);
    }

    /// Waits for a reply until the next hedge, or until the deadline.
    fn wait(&mut self, now_us: u64) {
        if let Some(task) = &mut self.task {
            let late_us = task.deadline_us.max(now_us);
            task.next_check_us = self.hedge_us.map_or(late_us, |hedge_us| now_us + hedge_us);
        }
    }

    fn ask(&mut self, now_us: u64, node: NodeNumber, actions: &mut Vec<ClientAction>) {
        if let Some(task) = &mut self.task {
            task.requests = task.requests.saturating_add(1);
            task.asked_last = node;
            let command = self.operations.command(&mut task.work);
            self.connections.send(now_us, node, command, actions);
        }
    }

    fn event_on_connection(
        &mut self,
        now_us: u64,
        node: NodeNumber,
        event: TargetEvent,
        actions: &mut Vec<ClientAction>,
    ) {
        let Some(task) = &mut self.task else {
            return;
        };
        match task.probe {
            Some(probe) if probe.node == node => match event {
                TargetEvent::Reply(reply) => self.probe_answered(now_us, node, &reply, actions),
                TargetEvent::Broken { up } => self.probe_down(now_us, probe, up, actions),
            },
            Some(_) if task.target == node && task.failed.is_none() => {
                task.early.get_or_insert(event);
            }
            None if task.target == node => self.target_answered(now_us, event, actions),
            Some(_) | None => (),
        }
    }

    fn target_answered(
        &mut self,
        now_us: u64,
        event: TargetEvent,
        actions: &mut Vec<ClientAction>,
    ) {
        if let Some(task) = &mut self.task {
            task.asked_last = task.target;
        }
        match event {
            TargetEvent::Broken { up } => {
                let outcome = if up {
                    Outcome::Lost
                } else {
                    Outcome::Unreachable
                };
                self.target_down(now_us, outcome, actions);
            }
            TargetEvent::Reply(Reply::Error(text)) => {
                match ErrorReply::of(&text, &self.addresses) {
                    ErrorReply::Moved(slot, node) if Some(node) != self.owner(slot) => {
                        self.set_owner(slot, node);
                        self.next_round(now_us, actions);
                    }
                    ErrorReply::Moved(..)
                    | ErrorReply::Ask(_)
                    | ErrorReply::Later
                    | ErrorReply::Other => {
                        if let Some(task) = &mut self.task {
                            task.refusal = Some(ErrorCode::of(&text));
                        }
                        self.finish(Outcome::Error, actions);
                    }
                    ErrorReply::ClusterDown => {
                        self.start_from_service();
                        self.finish(Outcome::ClusterDown, actions);
                    }
                }
            }
            TargetEvent::Reply(reply) => self.succeed(&reply, actions),
        }
    }

    fn target_down(&mut self, now_us: u64, outcome: Outcome, actions: &mut Vec<ClientAction>) {
        let Some(task) = &mut self.task else {
            return;
        };
        task.failed = Some(outcome);
        self.connections.close(task.target, actions);
        if self.hedge_us.is_some() {
            self.probe(now_us, actions);
        } else {
            self.start_from_service();
            self.finish(outcome, actions);
        }
    }

    /// From now on, the other nodes are those to which the Service leads. Returns false if there are none.
    fn look_up(&mut self) -> bool {
        let found = self.addresses.look_up();
        if !found.is_empty() {
            self.others.retain(|it| found.contains(it));
            let known = self.others.clone();
            self.others
                .extend(found.iter().filter(|it| !known.contains(it)));
        }
        !found.is_empty()
    }

    /// The next operation for this shard goes to any node of the Service, which redirects it.
    fn start_from_service(&mut self) {
        if self.look_up()
            && let Some(task) = &self.task
        {
            self.others.rotate_left(1);
            self.owners[usize::from(task.shard)] = self.others[0];
        }
    }

    /// Asks another node, in turn.
    fn probe(&mut self, now_us: u64, actions: &mut Vec<ClientAction>) {
        self.look_up();
        let turns = self.others.len();
        self.probe_next(now_us, turns, actions);
    }

    fn probe_next(&mut self, now_us: u64, turns: usize, actions: &mut Vec<ClientAction>) {
        let Some(target) = self.task.as_ref().map(|task| task.target) else {
            return;
        };
        for turns in (0..turns).rev() {
            self.others.rotate_left(1);
            let Some(&node) = self.others.back() else {
                break;
            };
            let suspect = self
                .suspect_until_us
                .get(&node)
                .is_some_and(|&until| until > now_us);
            if node == target || suspect {
                continue;
            }
            self.ask(now_us, node, actions);
            if let Some(task) = &mut self.task {
                let deadline_us = now_us + PROBE_TIMEOUT_US;
                task.probe = Some(Probe {
                    node,
                    deadline_us,
                    turns,
                });
            }
            return;
        }
        self.probe_failed(now_us, actions);
    }

    fn probe_answered(
        &mut self,
        now_us: u64,
        node: NodeNumber,
        reply: &Reply,
        actions: &mut Vec<ClientAction>,
    ) {
        let Some((slot, target)) = self.task.as_ref().map(|task| (task.work.slot, task.target))
        else {
            return;
        };
        let Reply::Error(text) = reply else {
            self.leave_target(actions);
            if !self.addresses.is_service(node) {
                self.set_owner(slot, node);
            }
            return self.succeed(reply, actions);
        };
        match ErrorReply::of(text, &self.addresses) {
            ErrorReply::Moved(slot, owner) if owner != target => {
                self.leave_target(actions);
                self.set_owner(slot, owner);
                self.next_round(now_us, actions);
            }
            ErrorReply::Moved(..)
            | ErrorReply::Ask(_)
            | ErrorReply::ClusterDown
            | ErrorReply::Later
            | ErrorReply::Other => self.probe_failed(now_us, actions),
        }
    }

    /// The other node did not reply. `up` says whether a connection was established.
    fn probe_down(&mut self, now_us: u64, probe: Probe, up: bool, actions: &mut Vec<ClientAction>) {
        self.connections.close(probe.node, actions);
        self.suspect_until_us
            .insert(probe.node, now_us + SUSPECT_FOR_US);
        if let Some(task) = &mut self.task {
            task.probe = None;
            task.unanswered |= up;
        }
        self.probe_next(now_us, probe.turns, actions);
    }

    /// The other node could not help. Continue to wait for `target`, or end the operation if that
    /// has failed too.
    fn probe_failed(&mut self, now_us: u64, actions: &mut Vec<ClientAction>) {
        let Some(task) = &mut self.task else {
            return;
        };
        task.probe = None;
        if let Some(outcome) = task.failed {
            return self.finish(outcome, actions);
        }
        match task.early.take() {
            Some(event) => self.target_answered(now_us, event, actions),
            None => self.wait(now_us),
        }
    }

    fn leave_target(&mut self, actions: &mut Vec<ClientAction>) {
        if let Some(task) = &mut self.task {
            task.probe = None;
            self.connections.close(task.target, actions);
        }
    }

    fn owner(&self, slot: Slot) -> Option<NodeNumber> {
        let shard = self.shards.master(slot)?;
        Some(owner_of(&self.owners, shard))
    }

    fn set_owner(&mut self, slot: Slot, node: NodeNumber) {
        let shard = self.shards.master(slot);
        if let Some(owner) = shard.and_then(|shard| self.owners.get_mut(usize::from(shard))) {
            *owner = node;
        }
        if usize::from(node) < self.owners.len() && !self.others.contains(&node) {
            self.others.push_back(node);
        }
    }

    fn succeed(&mut self, reply: &Reply, actions: &mut Vec<ClientAction>) {
        if let Some(task) = &mut self.task {
            task.work.succeed(reply);
        }
        self.finish(Outcome::Ok, actions);
    }

    fn finish(&mut self, outcome: Outcome, actions: &mut Vec<ClientAction>) {
        let Some(task) = self.task.take() else {
            return;
        };
        let may_have_happened = outcome == Outcome::Unreachable && task.unanswered;
        let outcome = if may_have_happened {
            Outcome::Timeout
        } else {
            outcome
        };
        actions.push(ClientAction::Done(Operation {
            client: self.number,
            number: task.work.number,
            issued_us: task.issued_us,
            access: task.work.access,
            key: task.work.key_digest,
            slot: task.work.slot,
            node: Some(task.asked_last),
            requests: task.requests,
            outcome,
            refusal: task.refusal,
        }));
    }
}

/// The node that we consider the master of a shard.
fn owner_of(owners: &[NodeNumber], shard: NodeNumber) -> NodeNumber {
    owners.get(usize::from(shard)).copied().unwrap_or(shard)
}
