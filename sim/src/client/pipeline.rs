//! The pipelined client: sends operations at a fixed rate, whether earlier ones have finished or
//! not.

use std::collections::{BTreeSet, VecDeque};

use litemap::LiteMap;
use redrill_node::Word;
use redrill_node::{CommandLine, Reply};

use super::connections::Connections;
use super::in_flight::TasksInFlight;
use super::operations::{OperationGenerator, PlannedOperation};
use super::slots::{ErrorReply, Slots};
use super::sources::Sources;
use super::{ClientAction, ClientInput, Pace, Setup};
use crate::log::trace::ErrorCode;
use crate::log::trace::{ClientNumber, NodeNumber, Operation, Outcome};
use crate::machine::addresses::Addresses;
use crate::machine::rng::Purpose;

/// The most redirects that an operation follows.
const REDIRECTS: u16 = 5;

/// Time before an operation is retried.
const RETRY_AFTER_US: u64 = 50_000;

/// After a failure, a node is not asked for the slots for this long.
const SUSPECT_FOR_US: u64 = 1_000_000;

/// Minimum time between two `CLUSTER SLOTS` requests.
const REFRESH_EVERY_US: u64 = 100_000;

/// Timeout of a `CLUSTER SLOTS` request.
const REFRESH_TIMEOUT_US: u64 = 500_000;

#[derive(Debug)]
pub(super) struct Pipeline {
    pub(super) pace: Pace,
    pub(super) operations: OperationGenerator,
    number: ClientNumber,
    timeout_us: u64,
    wait_for_replicas: u16,
    addresses: Addresses,
    sources: Sources,
    slots: Slots,
    connections: Connections,
    /// For each node, the requests without a reply, oldest first. Redis replies in order.
    asked: Vec<VecDeque<Asked>>,
    in_flight: TasksInFlight,
    /// Deadlines, ascending, because all operations have the same timeout.
    deadlines: VecDeque<(u64, u32)>,
    retries: BTreeSet<(u64, u32)>,
    refresh: Refresh,
    /// If the slot map is refreshed only periodically: the interval, and this client's random offset.
    refresh_period_us: Option<(u64, u64)>,
    suspect_until_us: LiteMap<NodeNumber, u64>,
}

#[derive(Debug)]
pub(super) struct Task {
    pub(super) work: PlannedOperation,
    issued_us: u64,
    requests: u16,
    redirects: u16,
    node: Option<NodeNumber>,
    state: State,
    /// The outcome if the operation reaches its deadline without another reply.
    last: Outcome,
    /// What an [`Outcome::Error`] would mean now.
    error: ErrorCode,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    /// Sent, or waiting for its connection.
    Asked,
    /// Will be retried at the time in `retries`.
    Waiting,
}

/// What a request was for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Asked {
    /// The operation with this number. It may have ended already.
    Task(u32),
    /// `WAIT`, after a write with this number.
    Wait(u32),
    Slots,
    /// `READONLY` or `ASKING`. The reply does not matter.
    Ignored,
}

/// The next request for the slot map: its time, and the node that gets it.
#[derive(Clone, Copy, Debug)]
struct Refresh {
    wanted: bool,
    /// The node that was asked, and when its reply is due.
    asking: Option<(NodeNumber, u64)>,
    not_before_us: u64,
}

impl Pipeline {
    pub(super) fn new(setup: &Setup<'_>, operations: OperationGenerator) -> Self {
        Self {
            pace: Pace::new(setup),
            operations,
            number: setup.number,
            timeout_us: setup.spec.timeout_us,
            wait_for_replicas: setup.workload.wait_for_replicas,
            addresses: setup.addresses.clone(),
            sources: Sources::new(setup),
            slots: Slots::unknown(),
            connections: Connections::default(),
            asked: Vec::new(),
            in_flight: TasksInFlight::default(),
            deadlines: VecDeque::new(),
            retries: BTreeSet::new(),
            refresh: Refresh {
                wanted: true,
                asking: None,
                not_before_us: setup.start_us,
            },
            refresh_period_us: setup.workload.refresh_interval_us.map(|interval_us| {
                let interval_us = interval_us.max(REFRESH_EVERY_US);
                let mut phase = (setup.streams).stream(Purpose::ClientPhase, setup.number.into());
                (interval_us, phase.below(interval_us))
            }),
            suspect_until_us: LiteMap::new(),
        }
    }

    pub(super) fn next_wake_us(&self) -> u64 {
        let refresh_us = match (self.refresh.asking, self.refresh.wanted) {
            (Some((_, until_us)), _) => until_us,
            (None, true) => self.refresh.not_before_us,
            (None, false) => u64::MAX,
        };
        let retry_us = self.retries.first().map_or(u64::MAX, |retry| retry.0);
        let deadline_us = self
            .deadlines
            .front()
            .map_or(u64::MAX, |deadline| deadline.0);
        refresh_us
            .min(retry_us)
            .min(deadline_us)
            .min(self.pace.next_us())
    }

    pub(super) const fn is_idle(&self) -> bool {
        self.in_flight.is_empty()
    }

    pub(super) fn handle(
        &mut self,
        now_us: u64,
        input: ClientInput,
        actions: &mut Vec<ClientAction>,
    ) {
        match input {
            ClientInput::Wake => (),
            ClientInput::Connected(connection) => {
                self.connections.connected(now_us, connection, actions);
            }
            ClientInput::Broken(connection) => {
                if let Some((node, up)) = self.connections.broken(connection) {
                    self.connection_lost(now_us, node, up, actions);
                }
            }
            ClientInput::Reply(connection, reply) => {
                if let Some(node) = self.connections.node_of(connection) {
                    self.answered(now_us, node, &reply, actions);
                }
            }
        }
        self.expire(now_us, actions);
        self.retry(now_us, actions);
        while self.pace.next_us() <= now_us {
            self.issue(now_us, actions);
        }
        self.ask_for_slots(now_us, actions);
    }
}

impl Pipeline {
    fn issue(&mut self, now_us: u64, actions: &mut Vec<ClientAction>) {
        let (issued_us, work) = (self.pace.take(), self.operations.next());
        let number = work.number;
        self.deadlines
            .push_back((issued_us.max(now_us) + self.timeout_us, number));
        let task = Task {
            work,
            issued_us,
            requests: 0,
            redirects: 0,
            node: None,
            state: State::Waiting,
            last: Outcome::Unreachable,
            error: ErrorCode::Other,
        };
        self.in_flight.push(task);
        self.send(now_us, number, None, false, actions);
    }

    /// Sends an operation to `to`, or to the node that owns the slot according to the slot cache.
    fn send(
        &mut self,
        now_us: u64,
        number: u32,
        to: Option<NodeNumber>,
        asking: bool,
        actions: &mut Vec<ClientAction>,
    ) {
        let Some(task) = self.in_flight.get_mut(number) else {
            return;
        };
        let known = || match task.work.replica_choice {
            Some(choice) => self.slots.any_of_shard(task.work.slot, choice),
            None => self.slots.master(task.work.slot),
        };
        let Some(node) = to.or_else(known) else {
            self.refresh.wanted = true;
            return self.try_later(now_us, number);
        };
        task.state = State::Asked;
        task.requests = task.requests.saturating_add(1);
        task.node = Some(node);
        let readonly = task.work.replica_choice.is_some();
        // `CLUSTER SLOTS` lists a replica only after its first write, which is too late for the first request of a drill.
        self.refresh.wanted |= readonly && !self.slots.knows_replica(task.work.slot);
        let command = self.operations.command(&mut task.work);
        if asking {
            self.ask(
                now_us,
                node,
                words(&["ASKING"]),
                Asked::Ignored,
                readonly,
                actions,
            );
        }
        self.ask(
            now_us,
            node,
            command,
            Asked::Task(number),
            readonly,
            actions,
        );
    }

    fn ask(
        &mut self,
        now_us: u64,
        node: NodeNumber,
        command: CommandLine,
        what: Asked,
        readonly: bool,
        actions: &mut Vec<ClientAction>,
    ) {
        if self.asked.len() <= usize::from(node) {
            self.asked.resize_with(usize::from(node) + 1, VecDeque::new);
        }
        let asked = &mut self.asked[usize::from(node)];
        if readonly && !self.connections.is_readonly(node) {
            asked.push_back(Asked::Ignored);
            self.connections
                .send(now_us, node, words(&["READONLY"]), actions);
            self.connections.set_readonly(node);
        }
        asked.push_back(what);
        self.connections.send(now_us, node, command, actions);
    }

    fn answered(
        &mut self,
        now_us: u64,
        node: NodeNumber,
        reply: &Reply,
        actions: &mut Vec<ClientAction>,
    ) {
        match self.asked[usize::from(node)].pop_front() {
            Some(Asked::Task(number)) => {
                self.task_answered(now_us, node, number, reply, actions);
            }
            Some(Asked::Wait(number)) => {
                let wanted = i64::from(self.wait_for_replicas);
                let has_enough = matches!(reply, Reply::Integer(count) if *count >= wanted);
                let outcome = if has_enough {
                    Outcome::Ok
                } else {
                    Outcome::Error
                };
                self.finish(number, outcome, actions);
            }
            Some(Asked::Slots) => self.slots_answered(now_us, node, reply),
            Some(Asked::Ignored) | None => (),
        }
    }

    fn task_answered(
        &mut self,
        now_us: u64,
        node: NodeNumber,
        number: u32,
        reply: &Reply,
        actions: &mut Vec<ClientAction>,
    ) {
        let Some(task) = self.in_flight.get_mut(number) else {
            return;
        };
        let Reply::Error(text) = reply else {
            task.node = Some(node);
            if task.work.access.write().is_some() && self.wait_for_replicas > 0 {
                task.error = ErrorCode::Wait;
                let limits = [u64::from(self.wait_for_replicas), self.timeout_us / 1000];
                let limits = limits.map(|limit| Word::from(limit.to_string()));
                let command = [Word::from_static(b"WAIT")].into_iter().chain(limits);
                let command = command.collect();
                return self.ask(now_us, node, command, Asked::Wait(number), false, actions);
            }
            task.work.succeed(reply);
            return self.finish(number, Outcome::Ok, actions);
        };
        let refusal = ErrorReply::of(text, &self.addresses);
        if matches!(refusal, ErrorReply::Moved(..) | ErrorReply::Ask(_)) {
            task.redirects += 1;
            if task.redirects > REDIRECTS {
                return self.finish(number, Outcome::TooManyRedirects, actions);
            }
        }
        if matches!(refusal, ErrorReply::Later | ErrorReply::Other) {
            task.error = ErrorCode::of(text);
        }
        match refusal {
            ErrorReply::Moved(slot, owner) => {
                self.slots.set_master(slot, owner);
                self.refresh.wanted = true;
                self.send(now_us, number, Some(owner), false, actions);
            }
            ErrorReply::Ask(other) => self.send(now_us, number, Some(other), true, actions),
            ErrorReply::ClusterDown => self.refused(now_us, number, Outcome::ClusterDown),
            ErrorReply::Later => self.refused(now_us, number, Outcome::Error),
            ErrorReply::Other => self.finish(number, Outcome::Error, actions),
        }
    }

    fn refused(&mut self, now_us: u64, number: u32, outcome: Outcome) {
        if let Some(task) = self.in_flight.get_mut(number) {
            task.last = outcome;
        }
        self.refresh.wanted = true;
        self.try_later(now_us, number);
    }

    fn try_later(&mut self, now_us: u64, number: u32) {
        if let Some(task) = self.in_flight.get_mut(number) {
            task.state = State::Waiting;
            self.retries.insert((now_us + RETRY_AFTER_US, number));
        }
    }

    fn retry(&mut self, now_us: u64, actions: &mut Vec<ClientAction>) {
        while let Some(&(at_us, number)) = self.retries.first()
            && at_us <= now_us
        {
            self.retries.pop_first();
            if self
                .in_flight
                .get(number)
                .is_some_and(|task| task.state == State::Waiting)
            {
                self.send(now_us, number, None, false, actions);
            }
        }
    }

    /// Ends operations that have reached their deadline.
    fn expire(&mut self, now_us: u64, actions: &mut Vec<ClientAction>) {
        while let Some(&(deadline_us, number)) = self.deadlines.front()
            && deadline_us <= now_us
        {
            self.deadlines.pop_front();
            let Some(task) = self.in_flight.get(number) else {
                continue;
            };
            match (task.state, task.node) {
                (State::Asked, Some(node)) => {
                    let up = self.connections.is_up(node);
                    let outcome = if up { Outcome::Timeout } else { task.last };
                    self.finish(number, outcome, actions);
                    self.gave_no_answer(now_us, node, up, actions);
                }
                (State::Asked, None) | (State::Waiting, _) => {
                    let last = task.last;
                    self.finish(number, last, actions);
                }
            }
        }
    }

    /// An operation has timed out, so the node will not answer the other requests in time either. But a retry can have been sent
    /// just before its deadline. If that closed a new connection, a client that is far away would never get one again.
    fn gave_no_answer(
        &mut self,
        now_us: u64,
        node: NodeNumber,
        up: bool,
        actions: &mut Vec<ClientAction>,
    ) {
        match (self.connections.is_new(now_us, node), up) {
            (true, true) => return,
            (true, false) => self.connections.take_back(node),
            (false, _) => self.connections.close(node, actions),
        }
        self.connection_lost(now_us, node, up, actions);
    }

    fn connection_lost(
        &mut self,
        now_us: u64,
        node: NodeNumber,
        up: bool,
        actions: &mut Vec<ClientAction>,
    ) {
        self.suspect_until_us.insert(node, now_us + SUSPECT_FOR_US);
        self.refresh.wanted = true;
        for asked in std::mem::take(&mut self.asked[usize::from(node)]) {
            match asked {
                Asked::Task(number) | Asked::Wait(number) => {
                    self.task_cut_off(now_us, number, up, actions);
                }
                Asked::Slots => self.refresh.asking = None,
                Asked::Ignored => (),
            }
        }
    }

    /// The connection of an operation broke. If a write may have reached the node, it may have been
    /// executed, so it is not retried.
    fn task_cut_off(
        &mut self,
        now_us: u64,
        number: u32,
        up: bool,
        actions: &mut Vec<ClientAction>,
    ) {
        let Some(task) = self.in_flight.get_mut(number) else {
            return;
        };
        if up && task.work.access.write().is_some() {
            return self.finish(number, Outcome::Lost, actions);
        }
        task.last = if up {
            Outcome::Lost
        } else {
            Outcome::Unreachable
        };
        self.try_later(now_us, number);
    }

    fn finish(&mut self, number: u32, outcome: Outcome, actions: &mut Vec<ClientAction>) {
        let Some(task) = self.in_flight.remove(number) else {
            return;
        };
        // Remove the deadlines of finished operations, so that they do not wake the client.
        while let Some((_, done)) = self.deadlines.front()
            && self.in_flight.get(*done).is_none()
        {
            self.deadlines.pop_front();
        }
        actions.push(ClientAction::Done(Operation {
            client: self.number,
            number,
            issued_us: task.issued_us,
            access: task.work.access,
            key: task.work.key_digest,
            slot: task.work.slot,
            node: task.node,
            requests: task.requests,
            outcome,
            refusal: (outcome == Outcome::Error).then_some(task.error),
        }));
    }
}

impl Pipeline {
    fn ask_for_slots(&mut self, now_us: u64, actions: &mut Vec<ClientAction>) {
        if let Some((node, until_us)) = self.refresh.asking
            && until_us <= now_us
        {
            self.refresh.asking = None;
            let up = self.connections.is_up(node);
            self.connections.close(node, actions);
            self.connection_lost(now_us, node, up, actions);
        }
        let due = self.refresh.wanted && self.refresh.not_before_us <= now_us;
        if self.refresh.asking.is_some() || !due {
            return;
        }
        let suspect = |node| {
            self.suspect_until_us
                .get(&node)
                .is_some_and(|&until| until > now_us)
        };
        self.refresh.not_before_us = now_us + REFRESH_EVERY_US;
        let Some(node) = self.sources.next(&self.slots, suspect) else {
            return;
        };
        self.refresh.wanted = false;
        self.refresh.asking = Some((node, now_us + REFRESH_TIMEOUT_US));
        self.ask(
            now_us,
            node,
            words(&["CLUSTER", "SLOTS"]),
            Asked::Slots,
            false,
            actions,
        );
    }

    fn slots_answered(&mut self, now_us: u64, node: NodeNumber, reply: &Reply) {
        if self.refresh.asking.is_some_and(|asking| asking.0 == node) {
            self.refresh.asking = None;
        }
        if self.slots.learn(reply, &self.addresses) {
            self.sources.learned(&self.slots);
            if let Some((interval_us, offset_us)) = self.refresh_period_us {
                self.refresh.wanted = true;
                self.refresh.not_before_us =
                    now_us + interval_us - (now_us + offset_us) % interval_us;
            }
            // The operations that waited for the slots can be retried now.
            let waiting: Vec<u32> = self.retries.iter().map(|retry| retry.1).collect();
            self.retries = waiting.into_iter().map(|number| (now_us, number)).collect();
        } else {
            self.refresh.wanted = true;
        }
    }
}

fn words(words: &[&'static str]) -> CommandLine {
    words
        .iter()
        .map(|word| Word::from_static(word.as_bytes()))
        .collect()
}
