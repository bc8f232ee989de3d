//! Writes the event log of an outage: the same one that a simulated run has.

use std::collections::BTreeMap;

use redrill_node::{
    EpochChange, Fact, FailoverKind, FailoverObstacle, NodeId, ReplicationId, RoleChange,
    SlotChange, SlotRange, StateReason,
};
use redrill_sim::scenario::CrashKind;
use redrill_sim::trace::{
    Event, Evidence, FaultTargets, Header, LIVE_WORLD, NodeNumber, PauseKind, Phase, ProcessChange,
    Record, SCHEMA_VERSION, Trace,
};

use super::cluster::Cluster;
use super::facts::{Election, Translator};
use super::faults::{Fault, What};
use super::following::Following;
use super::members::{Members, Who};
use super::reader::Line;
use super::topology::Topology;
use super::words::Said;

/// An event log that is being written.
pub(super) struct Writer<'a> {
    pub(super) members: &'a Members,
    pub(super) following: &'a Following,
    pub(super) topology: &'a Topology,
    pub(super) from_ms: i64,
    pub(super) records: Vec<Record>,
    elections: Vec<Election>,
    /// The slots of each node. Slots that no replica took over stay with their old owner.
    owners: Vec<Vec<SlotRange>>,
    /// The nodes that do not work, by number.
    is_out: Vec<bool>,
    needed: u16,
    /// Its state is that of the nodes without logs.
    witness: Option<Who>,
    /// Candidates without logs that got votes. If the state is ok after that, they have won.
    candidates: Vec<Who>,
}

impl<'a> Writer<'a> {
    pub(super) fn new(
        members: &'a Members,
        following: &'a Following,
        topology: &'a Topology,
        faults: &[&Fault],
        from_ms: i64,
    ) -> Self {
        let infos = &topology.infos;
        let voters = infos.iter().filter(|info| !info.slots.is_empty()).count();
        let works = |who: &&Who| {
            !members.get(**who).runs.is_empty() && faults.iter().all(|fault| fault.who != **who)
        };
        Self {
            members,
            following,
            topology,
            from_ms,
            records: Vec::new(),
            elections: vec![Election::default(); members.all.len()],
            owners: infos.iter().map(|info| info.slots.clone()).collect(),
            is_out: vec![false; infos.len()],
            needed: voters as u16 / 2 + 1,
            witness: topology.who.iter().find(works).copied(),
            candidates: Vec::new(),
        }
    }

    fn add(&mut self, at_ms: i64, event: Event) {
        let at_us = u64::try_from(at_ms - self.from_ms).unwrap_or(0) * 1000;
        let last_us = self.records.last().map_or(0, |last| last.at_us);
        self.records.push(Record {
            at_us: at_us.max(last_us),
            event,
        });
    }

    fn fact(&mut self, at_ms: i64, node: NodeNumber, fact: Fact) {
        self.add(at_ms, Event::Node { node, fact });
    }

    pub(super) fn phase(&mut self, at_ms: i64, phase: Phase) {
        self.add(at_ms, Event::Phase { phase });
    }

    /// The nodes run, as `cluster` says.
    pub(super) fn begin(&mut self, cluster: &Cluster, already_out: &[&Fault]) {
        let from_ms = self.from_ms;
        self.phase(from_ms, Phase::Form);
        for number in 0..self.topology.infos.len() as NodeNumber {
            self.start(from_ms, number, RoleChange::Start);
            let node = cluster.node(self.topology.who[usize::from(number)]);
            if self.topology.infos[usize::from(number)]
                .replica_of
                .is_some()
            {
                let synced = Fact::FullResyncDone {
                    id: ReplicationId::ZERO,
                    offset: 0,
                    keys: 0,
                };
                let is_synced = node.in_sync != Some(false);
                let copies = Fact::SyncStarted { from: None };
                self.fact(from_ms, number, if is_synced { synced } else { copies });
            }
            let ok = node.ok != Some(false);
            let why = if ok {
                StateReason::AllGood
            } else {
                StateReason::SlotOwnerFailed
            };
            self.fact(from_ms, number, Fact::ClusterState { ok, why });
        }
        for fault in already_out {
            if let Some(number) = self.topology.number(fault.who) {
                self.stop(from_ms, number, fault.what);
            }
        }
    }

    /// A process starts. It knows the roles and slots of the last time.
    fn start(&mut self, at_ms: i64, number: NodeNumber, why: RoleChange) {
        let infos = &self.topology.infos;
        let info = &infos[usize::from(number)];
        let change = ProcessChange::Started;
        self.add(
            at_ms,
            Event::Process {
                node: number,
                change,
            },
        );
        let started = Fact::Started {
            id: info.id,
            restored: true,
            current_epoch: 0,
            last_vote_epoch: 0,
        };
        self.fact(at_ms, number, started);
        let is_master = !self.owners[usize::from(number)].is_empty();
        let master = info
            .replica_of
            .filter(|_| !is_master)
            .and_then(|master| infos.get(usize::from(master)));
        let role = Fact::Role {
            replica_of: master.map(|master| master.id),
            why,
        };
        self.fact(at_ms, number, role);
        for (owner, slots) in self.owners.clone().into_iter().enumerate() {
            self.own(
                at_ms,
                number,
                owner as NodeNumber,
                slots,
                SlotChange::Restored,
            );
        }
    }

    /// In the view of a node, these slots have this owner now.
    fn own(
        &mut self,
        at_ms: i64,
        node: NodeNumber,
        owner: NodeNumber,
        slots: Vec<SlotRange>,
        why: SlotChange,
    ) {
        if !slots.is_empty() {
            let owned = Fact::SlotsOwned {
                owner: Some(self.topology.infos[usize::from(owner)].id),
                epoch: 0,
                slots: slots.into(),
                why,
            };
            self.fact(at_ms, node, owned);
        }
    }

    fn stop(&mut self, at_ms: i64, node: NodeNumber, what: What) {
        self.is_out[usize::from(node)] = true;
        let change = match what {
            What::Died | What::Crashed | What::KilledForMemory => {
                ProcessChange::Crashed(CrashKind::Kill)
            }
            What::ShutDown => ProcessChange::Crashed(CrashKind::Shutdown),
            What::Silent | What::Unreachable => ProcessChange::Stalled(PauseKind::Sigstop),
            What::CutOff => return,
        };
        self.add(at_ms, Event::Process { node, change });
    }

    /// Something happens to one or more nodes at the same time. `step` counts these events.
    pub(super) fn fault_begins(&mut self, step: u16, group: &[&Fault]) {
        let Some(first) = group.first() else { return };
        let numbers = group
            .iter()
            .filter_map(|fault| self.topology.number(fault.who));
        let mut nodes: Vec<NodeNumber> = numbers.collect();
        nodes.sort_unstable();
        let others =
            (0..self.topology.infos.len() as NodeNumber).filter(|other| !nodes.contains(other));
        let others: Vec<NodeNumber> = others.collect();
        let links = nodes.iter().flat_map(|node| {
            others
                .iter()
                .flat_map(|other| [(*node, *other), (*other, *node)])
        });
        let is_cut = first.what == What::CutOff;
        let names = nodes
            .iter()
            .map(|node| self.topology.infos[usize::from(*node)].name.as_str());
        let mut words = first.what.sentence(&names.collect::<Vec<&str>>());
        if group.iter().any(|fault| fault.is_guess) {
            words += "; the start is estimated";
        }
        let targets = FaultTargets {
            cut: links.filter(|_| is_cut).collect(),
            nodes: nodes.into(),
            clients: Box::default(),
            words,
        };
        self.add(
            first.from_ms,
            Event::fault_began(step, first.what.kind(), targets),
        );
    }

    pub(super) fn fault_ends(&mut self, step: u16, at_ms: i64) {
        self.add(at_ms, Event::FaultEnded { step });
    }

    pub(super) fn goes(&mut self, fault: &Fault) {
        if let Some(node) = self.topology.number(fault.who) {
            self.stop(fault.from_ms, node, fault.what);
        }
    }

    pub(super) fn returns(&mut self, fault: &Fault) {
        let (Some(node), Some(to_ms)) = (self.topology.number(fault.who), fault.to_ms) else {
            return;
        };
        self.is_out[usize::from(node)] = false;
        match fault.what {
            What::Died | What::Crashed | What::KilledForMemory | What::ShutDown => {
                self.start(to_ms, node, RoleChange::Start);
            }
            What::Silent | What::Unreachable => {
                let change = ProcessChange::Resumed;
                self.add(to_ms, Event::Process { node, change });
            }
            What::CutOff => {}
        }
    }

    /// Writes what a line says. `cluster` does not include it yet.
    pub(super) fn line(&mut self, line: &Line, cluster: &Cluster) {
        let who = self.members.speaker(line);
        let Some(node) = self.topology.number(who) else {
            return;
        };
        let at_ms = line.at_ms;
        self.elections[usize::from(who)].observe(line.said, at_ms);
        let master = cluster.master_of(who, self.following, at_ms);
        let translator = Translator {
            members: self.members,
            topology: self.topology,
            needed: self.needed,
        };
        if line.said == (Said::State { ok: true }) {
            for candidate in std::mem::take(&mut self.candidates) {
                let master = cluster.master_of(candidate, self.following, at_ms);
                self.promote(at_ms, candidate, master, false);
            }
        }
        if let Some(fact) = translator.fact(line.said, cluster, master) {
            if let (Fact::ClusterState { .. }, true) = (&fact, self.witness == Some(who)) {
                self.echo(at_ms, &fact);
            }
            self.fact(at_ms, node, fact);
        }
        let fails = |id| {
            self.members
                .of(id)
                .is_some_and(|failed| Some(failed) == master)
        };
        if let Said::MarksFailed(id) | Said::HearsFailed { id, .. } = line.said
            && fails(id)
            && cluster.node(who).in_sync == Some(false)
        {
            // The server itself says so only when the failure has lasted for a while.
            let why = FailoverObstacle::DataAge;
            self.fact(at_ms, node, Fact::FailoverUnable { why });
        }
        if let Said::Grants { to, epoch } = line.said {
            self.vote(at_ms, node, self.members.of(to), u64::from(epoch), cluster);
        } else if let Said::Wins | Said::TakesOver = line.said {
            self.promote(at_ms, who, master, line.said == Said::TakesOver);
        } else if let Said::Follows(master) = line.said {
            let master = self.members.of(master);
            if let Some(master) = master.filter(|_| !self.owners[usize::from(node)].is_empty()) {
                // No line shows when the new master took over.
                self.promote(at_ms, master, Some(who), false);
            }
            // It learns who owns the slots now.
            if let Some(master) = master.and_then(|master| self.topology.number(master)) {
                let slots = self.owners[usize::from(master)].clone();
                self.own(at_ms, node, master, slots, SlotChange::Claimed);
            }
        }
    }

    /// Nodes without logs have the same state as the others.
    fn echo(&mut self, at_ms: i64, fact: &Fact) {
        for number in 0..self.topology.infos.len() {
            let member = self.members.get(self.topology.who[number]);
            if member.runs.is_empty() && !self.is_out[number] {
                self.fact(at_ms, number as NodeNumber, fact.clone());
            }
        }
    }

    fn vote(
        &mut self,
        at_ms: i64,
        voter: NodeNumber,
        to: Option<Who>,
        epoch: u64,
        cluster: &Cluster,
    ) {
        let id = |who: Who| self.topology.id(who);
        let Some(candidate) = to else { return };
        let master = cluster.master_of(candidate, self.following, at_ms);
        let (Some(to), Some(number)) = (id(candidate), self.topology.number(candidate)) else {
            return;
        };
        let granted = Fact::VoteGranted {
            to,
            master: Box::new(master.and_then(id).unwrap_or(NodeId::ZERO)),
            epoch,
        };
        if self.members.get(candidate).runs.is_empty() {
            if !self.candidates.contains(&candidate) {
                self.candidates.push(candidate);
            }
            self.elections[usize::from(candidate)].epoch = epoch;
        }
        let election = &mut self.elections[usize::from(candidate)];
        election.votes = election.votes.saturating_add(1);
        let received = Fact::VoteReceived {
            from: self.topology.infos[usize::from(voter)].id,
            voter_epoch: epoch,
            election_epoch: epoch,
            votes: election.votes,
        };
        self.fact(at_ms, voter, granted);
        self.fact(at_ms, number, received);
    }

    /// A replica becomes master, and takes over the slots of its old one.
    fn promote(&mut self, at_ms: i64, who: Who, master: Option<Who>, is_takeover: bool) {
        let Some(winner) = self.topology.number(who) else {
            return;
        };
        let old = master.and_then(|master| self.topology.number(master));
        let election = self.elections[usize::from(who)];
        let how = if is_takeover {
            FailoverKind::Takeover
        } else {
            election.how(at_ms)
        };
        let won = Fact::ElectionWon {
            epoch: election.epoch,
            votes: election.votes,
            needed: self.needed,
            master: master
                .and_then(|master| self.topology.id(master))
                .unwrap_or(NodeId::ZERO),
            how,
            offset: election.offset,
        };
        self.fact(at_ms, winner, won);
        let role = Fact::Role {
            replica_of: None,
            why: RoleChange::Promoted,
        };
        self.fact(at_ms, winner, role);
        if election.epoch > 0 {
            let epoch = Fact::ConfigEpoch {
                epoch: election.epoch,
                why: EpochChange::Election,
            };
            self.fact(at_ms, winner, epoch);
        }
        let slots = old
            .map(|old| std::mem::take(&mut self.owners[usize::from(old)]))
            .unwrap_or_default();
        self.owners[usize::from(winner)].extend(slots.iter().copied());
        self.own(at_ms, winner, winner, slots.clone(), SlotChange::Promoted);
        for number in 0..self.topology.infos.len() as NodeNumber {
            if number != winner && !self.is_out[usize::from(number)] {
                self.own(at_ms, number, winner, slots.clone(), SlotChange::Claimed);
            }
        }
    }

    /// Ends the log.
    pub(super) fn end(mut self, to_ms: i64, name: &str, timeout_ms: i64) -> Trace {
        self.phase(to_ms, Phase::Done);
        let engine = self.topology.infos.iter().find_map(|info| info.engine);
        Trace {
            header: Header {
                schema_version: SCHEMA_VERSION,
                drill: name.to_owned(),
                question: None,
                seed: 0,
                world: LIVE_WORLD.to_owned(),
                engine: engine.unwrap_or_default(),
                node_timeout_ms: timeout_ms,
                config: BTreeMap::new(),
                zones: vec!["unknown".to_owned()],
                nodes: self.topology.infos.clone(),
                clients: Vec::new(),
                epoch_ms: self.from_ms,
                converge_within_us: 0,
                simulation: None,
                expected: None,
                servers: None,
                evidence: Evidence::OF_LOG_FILES.iter().copied().collect(),
            },
            records: self.records,
        }
    }
}
