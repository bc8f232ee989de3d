//! Begins and ends faults, and gives them what they need: targets, the event log and the world.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use super::unhealthy::NodeNames;
use super::{Command, Director, Due, Sender};
use crate::client::operator::may_have_worked;
use crate::client::operator::with_nodes;
use crate::director::fault::{Fault, FaultKind};
use crate::director::select::{self, Roles, Selection};
use crate::director::world::{CommandId, World};
use crate::log::recorder::Answer;
use crate::log::trace::{Event, FaultSource, NodeNumber};
use crate::machine::disk::HostDisk;
use crate::machine::network::{FaultNumber, HostNumber};
use crate::machine::rng::{Purpose, Stream};
use crate::scenario::Selector;
use crate::scenario::commands::omitted_for_data;
use crate::scenario::weather::WeatherKind;
use crate::scenario::words::{Wording, selector_text};
use crate::sentence::{Sentence, sentence};

/// Longer lists of names are shortened to this length.
const LISTED: usize = 8;

/// The run as one fault sees it, at one moment.
pub(crate) struct Stage<'s, 'a> {
    pub(crate) world: &'s mut dyn World,
    pub(crate) now_us: u64,
    /// Time until a fault that begins now is undone; `None`: at the end of the drill.
    pub(crate) lasts_us: Option<u64>,
    pub(super) director: &'s mut Director<'a>,
    pub(super) source: FaultSource,
    /// For selectors such as `one`. Each selector gets a copy, so equal ones select the same hosts.
    pub(super) choices: Stream,
    /// The kind of weather that begins the fault, and the words before its sentence.
    pub(super) weather: Option<(WeatherKind, String)>,
}

/// How a fault that has begun will end, or why it could not begin.
pub(crate) type Begun = Result<Ending, Sentence>;

type Undo = dyn FnOnce(&mut Stage<'_, '_>);
type OnReply = dyn FnMut(&mut Stage<'_, '_>, &Reply);

pub(crate) enum Ending {
    /// When its time is over, or the drill is.
    Undo(Box<Undo>),
    /// When all its commands are answered, so at once if it sent none. Nothing ends it earlier.
    Replies(Box<OnReply>),
    /// When it says so, or the drill is over. It disturbs nothing, so the event log does not have it as a fault.
    Watch(Box<dyn Watcher>),
}

/// A step that waits for something.
pub(crate) trait Watcher {
    /// Called at once, and then after [`Stage::tick_after`]. Returns whether it is done.
    fn tick(&mut self, stage: &mut Stage<'_, '_>) -> bool;

    fn answered(&mut self, _stage: &mut Stage<'_, '_>, _reply: &Reply) {}

    /// Why it is not done at the end of the drill.
    fn waits_for(&self, _stage: &Stage<'_, '_>) -> Option<Sentence> {
        None
    }
}

impl Ending {
    pub(crate) fn watch(watcher: impl Watcher + 'static) -> Begun {
        Ok(Self::Watch(Box::new(watcher)))
    }

    pub(crate) fn undo(undo: impl FnOnce(&mut Stage<'_, '_>) + 'static) -> Begun {
        Ok(Self::Undo(Box::new(undo)))
    }

    pub(crate) fn undo_each(
        nodes: BTreeSet<NodeNumber>,
        undo: impl Fn(&mut Stage<'_, '_>, NodeNumber) + 'static,
    ) -> Begun {
        Self::undo(move |stage| nodes.into_iter().for_each(|node| undo(stage, node)))
    }

    pub(crate) fn replies(on_reply: impl FnMut(&mut Stage<'_, '_>, &Reply) + 'static) -> Begun {
        Ok(Self::Replies(Box::new(on_reply)))
    }
}

/// An operator's command with its answer.
pub(crate) struct Reply {
    pub(crate) node: NodeNumber,
    pub(crate) command: String,
    pub(crate) answer: Answer,
}

impl Reply {
    pub(super) fn event(&self, optional: bool) -> Event {
        Event::Operator {
            node: self.node,
            command: self.command.clone(),
            reply: self.answer.text.clone(),
            failed: self.answer.failed,
            optional,
        }
    }
}

impl<'a> Director<'a> {
    pub(super) fn record_end_of(&self, now_us: u64, source: FaultSource) {
        let ended = match source {
            FaultSource::Step(step) => Event::FaultEnded { step },
            FaultSource::Weather(weather) => Event::WeatherEnded { weather },
        };
        self.record(now_us, ended);
    }

    pub(super) fn stage<'s>(
        &'s mut self,
        now_us: u64,
        source: FaultSource,
        world: &'s mut dyn World,
    ) -> Stage<'s, 'a> {
        let choices = match source {
            FaultSource::Step(step) => self.plan.streams.stream(Purpose::StepTarget, step.into()),
            FaultSource::Weather(_) => self.plan.streams.stream(Purpose::WeatherSpell, 0),
        };
        Stage {
            world,
            now_us,
            lasts_us: None,
            director: self,
            source,
            choices,
            weather: None,
        }
    }
}

/// The life of a fault.
impl Stage<'_, '_> {
    /// Returns whether the fault has begun.
    pub(super) fn begin(&mut self, fault: &dyn Fault, lasts_us: Option<u64>) -> bool {
        self.lasts_us = lasts_us;
        let begun = fault.begin(self).map_err(|why| self.missed(why));
        if let (Ok(Ending::Undo(_)), Some(lasts_us)) = (&begun, self.lasts_us) {
            let end = (self.now_us + lasts_us, Due::End(self.source));
            self.director.due.insert(end);
        }
        if let Ok(Ending::Watch(_)) = begun {
            self.tick_after(0);
        }
        begun.map(|ending| self.go_on(ending)).is_ok()
    }

    /// Ends the fault, unless it waits for replies.
    pub(super) fn end(&mut self) {
        match self.director.active.remove(&self.source) {
            Some(Ending::Undo(undo)) => {
                undo(self);
                self.record_end();
            }
            Some(Ending::Watch(watcher)) => self.stop_waiting(&*watcher),
            Some(waiting @ Ending::Replies(_)) => self.go_on(waiting),
            None => {}
        }
    }

    fn stop_waiting(&self, watcher: &dyn Watcher) {
        if let Some(why) = watcher.waits_for(self) {
            self.missed(why);
            if !self.is_optional() {
                // This also explains why the next steps did not run.
                return;
            }
        }
        if let Some(step) = self.task() {
            self.director.miss_next_steps(self.now_us, step);
        }
    }

    pub(super) fn answered(&mut self, reply: &Reply) {
        if may_have_worked(reply.answer.failed, &reply.answer.text) {
            self.note_omission(reply.node, &reply.command);
        }
        if let Some(mut ending) = self.director.active.remove(&self.source) {
            match &mut ending {
                Ending::Replies(on_reply) => on_reply(self, reply),
                Ending::Watch(watcher) => watcher.answered(self, reply),
                Ending::Undo(_) => {}
            }
            self.go_on(ending);
        }
    }

    pub(crate) fn tick_after(&mut self, after_us: u64) {
        self.director
            .due
            .insert((self.now_us + after_us, Due::Tick(self.source)));
    }

    pub(super) fn tick(&mut self) {
        if let Some(Ending::Watch(mut watcher)) = self.director.active.remove(&self.source) {
            match watcher.tick(self) {
                true => self.task_is_done(),
                false => self.go_on(Ending::Watch(watcher)),
            }
        }
    }

    /// The index of the step, if the next one waits for its end.
    fn task(&self) -> Option<u16> {
        let FaultSource::Step(step) = self.source else {
            return None;
        };
        let action = &self.director.steps[&step].action;
        action.is_task().then_some(step)
    }

    fn task_is_done(&mut self) {
        if let Some(step) = self.task() {
            self.director.step_is_done(self.now_us, step);
        }
    }

    /// Keeps the fault active, unless it has got its last reply.
    fn go_on(&mut self, ending: Ending) {
        let mut senders = self.director.sent.values().map(|sent| sent.sender);
        if !matches!(ending, Ending::Replies(_))
            || senders.any(|it| it == Sender::Fault(self.source))
        {
            self.director.active.insert(self.source, ending);
        } else {
            self.record_end();
        }
    }

    fn record_end(&mut self) {
        self.director.record_end_of(self.now_us, self.source);
        self.task_is_done();
    }

    /// When a fault that begins now will end.
    pub(crate) fn ends_us(&self) -> u64 {
        let last_us = self.director.phase_until_us.max(self.now_us);
        self.lasts_us.map_or(last_us, |us| self.now_us + us)
    }

    /// Tells this fault from others on the same link or disk.
    pub(crate) fn number(&self) -> FaultNumber {
        match self.source {
            FaultSource::Step(step) => step.into(),
            FaultSource::Weather(number) => (1 << u16::BITS) + number,
        }
    }

    pub(crate) const fn is_weather(&self) -> bool {
        matches!(self.source, FaultSource::Weather(_))
    }

    /// Whether the run is conclusive even if the fault has no effect.
    fn is_optional(&self) -> bool {
        match self.source {
            FaultSource::Step(step) => self.director.is_optional(step),
            FaultSource::Weather(_) => true,
        }
    }
}

/// Targets. Roles are those of this moment, and it is an error if a selector selects nothing.
impl Stage<'_, '_> {
    pub(crate) fn select(&self, selector: &Selector) -> Result<Selection, Sentence> {
        let found = selector.resolve(
            self.director.scenario,
            self.roles(),
            &mut self.choices.clone(),
        );
        match found.is_empty() {
            true => Err(sentence!("nothing matches {}", self.describe(selector))),
            false => Ok(found),
        }
    }

    pub(crate) fn select_nodes(&self, selector: &Selector) -> Result<Selection, Sentence> {
        let mut found = self.select(selector)?;
        found.clients.clear();
        match found.is_empty() {
            true => Err(sentence!("no node matches {}", self.describe(selector))),
            false => Ok(found),
        }
    }

    /// The nodes, and the programs that the selector names.
    pub(crate) fn select_processes(&self, selector: &Selector) -> Result<Selection, Sentence> {
        let mut found = self.select(selector)?;
        found.clients.retain(|client| {
            let spec = &self.director.scenario.workload.clients[usize::from(*client)];
            spec.is_program && selector.names(&spec.name)
        });
        match found.is_empty() {
            true => Err(sentence!("no node matches {}", self.describe(selector))),
            false => Ok(found),
        }
    }

    pub(crate) fn select_groups(&self, groups: &[Vec<Selector>]) -> Vec<Selection> {
        let choices = &mut self.choices.clone();
        select::groups(groups, self.director.scenario, self.roles(), choices)
    }

    /// Selects nodes, and records that the fault begins for them.
    pub(crate) fn hit(
        &self,
        fault: &dyn Fault,
        target: &Selector,
    ) -> Result<BTreeSet<NodeNumber>, Sentence> {
        self.hit_those(fault, target, |_, _| true)
    }

    pub(crate) fn hit_those(
        &self,
        fault: &dyn Fault,
        target: &Selector,
        is_affected: fn(&Self, NodeNumber) -> bool,
    ) -> Result<BTreeSet<NodeNumber>, Sentence> {
        let mut targets = self.select_nodes(target)?;
        targets.nodes.retain(|&node| is_affected(self, node));
        self.record(fault, &targets)?;
        Ok(targets.nodes)
    }

    /// The same for nodes and programs. Returns the numbers of their hosts.
    pub(crate) fn hit_processes(
        &self,
        fault: &dyn Fault,
        target: &Selector,
        is_affected: fn(&Self, HostNumber) -> bool,
    ) -> Result<BTreeSet<HostNumber>, Sentence> {
        let (mut targets, hosts) = (self.select_processes(target)?, self.director.hosts);
        targets.nodes.retain(|&node| is_affected(self, node));
        targets
            .clients
            .retain(|&it| is_affected(self, hosts.client(it)));
        self.record(fault, &targets)?;
        Ok(targets.hosts(hosts.nodes.into()).into_iter().collect())
    }

    pub(crate) fn all_hosts(&self) -> Selection {
        select::all_hosts(self.director.scenario)
    }

    pub(crate) const fn node_count(&self) -> u16 {
        self.director.hosts.nodes
    }

    pub(crate) const fn roles(&self) -> &Roles {
        &self.director.roles
    }

    pub(crate) fn address(&self, node: NodeNumber) -> SocketAddr {
        self.director.address(node)
    }

    pub(crate) fn name(&self, node: NodeNumber) -> Sentence {
        self.director.name(node)
    }

    pub(crate) fn describe(&self, selector: &Selector) -> Sentence {
        selector_text(selector, &self.director.scenario.cluster.zones)
    }
}

/// The event log.
impl Stage<'_, '_> {
    /// Records that the fault begins. Call it before the world changes, so that causes precede effects.
    pub(crate) fn record(&self, fault: &dyn Fault, targets: &Selection) -> Result<(), Sentence> {
        self.record_as(fault.kind(), fault, targets, Vec::new())
    }

    /// Records a fault that is over at once, although its step goes on.
    pub(crate) fn record_instant(
        &self,
        fault: &dyn Fault,
        target: &Selector,
    ) -> Result<(), Sentence> {
        self.hit(fault, target)?;
        self.director.record_end_of(self.now_us, self.source);
        Ok(())
    }

    /// `cut` lists the links on which no message of the cluster bus passes.
    pub(crate) fn record_as(
        &self,
        kind: FaultKind,
        fault: &dyn Fault,
        targets: &Selection,
        cut: Vec<(HostNumber, HostNumber)>,
    ) -> Result<(), Sentence> {
        if targets.is_empty() && self.is_optional() {
            return Err("no node or client was affected".into());
        }
        let words = fault.words(&Wording {
            zones: &self.director.scenario.cluster.zones,
            targets: Some(self.names(targets)),
            lasts_us: self.lasts_us,
            is_weather: self.is_weather(),
        });
        let began = match (self.source, &self.weather) {
            (FaultSource::Step(step), _) => {
                Event::fault_began(step, kind, targets.to_fault_targets(words, cut))
            }
            (FaultSource::Weather(number), Some((weather, title))) => {
                let targets = targets.to_fault_targets(sentence!("{title}: {}", words), cut);
                Event::weather_began(number, *weather, kind, self.lasts_us.unwrap_or(0), targets)
            }
            (FaultSource::Weather(_), None) => return Err("it has begun already".into()),
        };
        self.director.record(self.now_us, began);
        Ok(())
    }

    /// The names of nodes, with their addresses, and of clients; and how many they are.
    fn names(&self, hosts: &Selection) -> (Sentence, usize) {
        let Director { plan, scenario, .. } = &*self.director;
        let nodes = hosts.nodes.iter().map(|&node| {
            let address = plan.nodes[usize::from(node)].shown_address();
            sentence!("{} ({address})", self.name(node))
        });
        let clients = hosts.clients.iter();
        let clients = clients.map(|&it| {
            scenario.workload.clients[usize::from(it)]
                .name
                .as_str()
                .into()
        });
        let listed = Sentence::join(nodes.chain(clients).take(LISTED), ", ");
        let count = hosts.nodes.len() + hosts.clients.len();
        let names = match count {
            0 => "nobody".into(),
            1..=LISTED => listed,
            _ => sentence!("{} and {} more", listed, count - LISTED),
        };
        (names, count)
    }

    /// Records that a step had no effect, or did only a part of its work. Weather without an effect is skipped silently.
    pub(crate) fn missed(&self, why: Sentence) {
        if let FaultSource::Step(step) = self.source {
            self.director.missed(self.now_us, step, why);
        }
    }

    pub(crate) fn remark(&mut self, text: String) {
        self.director.remark(self.now_us, text);
    }

    /// Records what the simulation leaves out of a command that a node executes.
    pub(crate) fn note_omission(&mut self, node: NodeNumber, command: &str) {
        if self.director.scenario.cold_bytes > 0
            && let Some(omitted) = omitted_for_data(command)
        {
            let name = self.director.node(node);
            let noted = &mut self.director.not_simulated;
            if noted.iter().all(|(_, earlier)| *earlier != omitted) {
                noted.push((name, omitted));
            }
        }
    }

    pub(crate) fn record_reply(&self, reply: &Reply) {
        (self.director).record(self.now_us, reply.event(self.is_optional()));
    }

    /// Records a command that may have worked. The run stays conclusive without its reply.
    pub(crate) fn record_unanswered(&self, node: NodeNumber, command: String, why: &str) {
        let reply = Reply {
            node,
            command,
            answer: Answer::missing(why),
        };
        self.director.record(self.now_us, reply.event(true));
    }

    /// Records the reply to a command without which the fault has no effect.
    pub(crate) fn expect_success(&self, reply: &Reply) {
        self.record_reply(reply);
        if reply.answer.failed {
            let (command, answer) = (&reply.command, &reply.answer.text);
            self.missed(sentence!(
                "{} was answered with {answer}",
                with_nodes(command)
            ));
        }
    }
}

/// Changes of the world. Those of processes are in `processes.rs`.
impl Stage<'_, '_> {
    pub(crate) fn send(&mut self, node: NodeNumber, command: Command) {
        (self.director).send_command(node, command, Sender::Fault(self.source), self.world);
    }

    /// For [`World::tell`].
    pub(crate) const fn new_connection(&mut self) -> CommandId {
        self.director.new_command_id()
    }

    pub(crate) fn change_disks(
        &mut self,
        nodes: &BTreeSet<NodeNumber>,
        change: impl Fn(&mut HostDisk),
    ) {
        for &node in nodes {
            self.world.change_disk(node, &change);
        }
    }

    /// Sets or removes the factor of this fault. Clients get the product of all factors.
    pub(crate) fn multiply_load(&mut self, factor: Option<f64>) {
        let factors = &mut self.director.load_factors;
        factors.remove(&self.source);
        factors.extend(factor.map(|factor| (self.source, factor)));
        self.world.set_load(factors.values().product());
    }
}
