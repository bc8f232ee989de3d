//! Builds event logs for the tests of checkers.
//!
//! [`Log::formed`] is a healthy cluster of three masters `m1` to `m3` with one replica each (`r1`
//! to `r3`) and two clients. The node-timeout is 1000 ms, and faults may begin at 5 s. Times are in
//! ms.

use std::collections::BTreeSet;

use redrill_node::{
    Engine, EpochChange, Fact, FailCleared, FailoverKind, FailureReport, KeyspaceChange, KnownNode,
    NodeId, ReplicationId, RoleChange, SlotChange, SlotRange, StateReason,
};

use super::{Findings, Invariant, Verdict, check};
use crate::log::evidence::Evidence;
use crate::log::trace::Access;
use crate::log::trace::{
    ClientInfo, Event, FaultKind, FaultTargets, Header, NodeInfo, NodeNumber, Operation, Outcome,
    Phase, ProcessChange, Record, SCHEMA_VERSION, StateLoad, Trace,
};
use crate::scenario::CrashKind;

fn master_of(info: &NodeInfo) -> Option<NodeId> {
    let master = info.replica_of.map(|master| NAMES[usize::from(master)]);
    master.map(id)
}

/// An event log that a test is writing.
#[derive(Clone)]
pub(super) struct Log {
    pub(super) trace: Trace,
    at_us: u64,
    operations: u32,
    step: u16,
    /// The versions of the nodes' data.
    versions: [u64; 6],
    /// The versions of the data in their files.
    files: [u64; 6],
}

/// The slots of the three masters.
pub(super) const THIRDS: [SlotRange; 3] = [
    SlotRange {
        first: 0,
        last: 5460,
    },
    SlotRange {
        first: 5461,
        last: 10922,
    },
    SlotRange {
        first: 10923,
        last: 16383,
    },
];

pub(super) const NAMES: [&str; 6] = ["m1", "m2", "m3", "r1", "r2", "r3"];

impl Log {
    pub(super) fn without(mut self, kind: Evidence) -> Self {
        self.trace.header.evidence.remove(&kind);
        self
    }

    /// The log of a healthy cluster, up to 5 s.
    pub(super) fn formed() -> Self {
        let node = |number: usize| NodeInfo {
            name: NAMES[number].into(),
            id: NodeId([number as u8 + 1; 20]),
            zone: number % 3,
            address: format!("10.0.0.{number}:6379"),
            replica_of: (number >= 3).then(|| number as NodeNumber - 3),
            slots: if number < 3 {
                vec![THIRDS[number]]
            } else {
                Vec::new()
            },
            persistent: false,
            engine: None,
            config: Default::default(),
            is_spare: false,
        };
        let client = |name: &str| ClientInfo {
            name: name.into(),
            zone: 0,
            is_program: false,
            must_work: false,
            keys_expire: false,
        };
        let header = Header {
            schema_version: SCHEMA_VERSION,
            drill: "by-hand".into(),
            question: None,
            seed: 1,
            world: "event".into(),
            engine: Engine::default(),
            node_timeout_ms: 1000,
            config: std::collections::BTreeMap::new(),
            zones: vec!["a".into(), "b".into(), "c".into()],
            nodes: (0..6).map(node).collect(),
            clients: vec![client("c1"), client("c2")],
            epoch_ms: 1_700_000_000_000,
            converge_within_us: 30_000_000,
            simulation: None,
            not_simulated: Vec::new(),
            step_numbers: Default::default(),
            // Without these, the logs of tests are shorter.
            evidence: (Evidence::ALL.iter().copied())
                .filter(|it| {
                    ![Evidence::Contact, Evidence::Service, Evidence::Packets].contains(it)
                })
                .collect(),
            expected: None,
            servers: None,
        };
        let trace = Trace {
            header,
            records: Vec::new(),
        };
        let mut log = Self {
            trace,
            at_us: 0,
            operations: 0,
            step: 0,
            versions: [0; 6],
            files: [0; 6],
        };
        log.phase(Phase::Form);
        for name in NAMES {
            log.start(name, whole());
        }
        log.at(2100);
        for name in NAMES {
            log.state(name, true, StateReason::AllGood);
        }
        for shard in 0..3u8 {
            let [master, replica] = [shard, shard + 3].map(|node| NAMES[usize::from(node)]);
            let version = u64::from(shard) + 1;
            log.keyspace(master, version, KeyspaceChange::Loaded)
                .copies(replica, master);
        }
        log.at(5000).phase(Phase::Disturb);
        log
    }

    /// All clients run the user's own code.
    pub(super) fn with_programs(&mut self) -> &mut Self {
        for client in &mut self.trace.header.clients {
            client.is_program = true;
        }
        self
    }

    /// The log of a cluster that a node has not joined yet, without any records.
    pub(super) fn before_joins(node: &str) -> Trace {
        let Trace { mut header, .. } = Self::formed().trace;
        header.nodes[usize::from(number(node))].is_spare = true;
        Trace {
            header,
            records: Vec::new(),
        }
    }

    /// Sets the time of the next records, in ms.
    pub(super) fn at(&mut self, at_ms: u64) -> &mut Self {
        assert!(at_ms * 1000 >= self.at_us, "a log goes forward");
        self.at_us = at_ms * 1000;
        self
    }

    /// Moves the time of the next records forward.
    pub(super) fn later(&mut self, by_ms: u64) -> &mut Self {
        self.at_us += by_ms * 1000;
        self
    }

    pub(super) fn event(&mut self, event: Event) -> &mut Self {
        self.trace.records.push(Record {
            at_us: self.at_us,
            event,
        });
        self
    }

    pub(super) fn fact(&mut self, node: &str, fact: Fact) -> &mut Self {
        self.event(Event::Node {
            node: number(node),
            fact,
        })
    }

    pub(super) fn phase(&mut self, phase: Phase) -> &mut Self {
        self.event(Event::Phase { phase })
    }

    pub(super) fn process(&mut self, node: &str, change: ProcessChange) -> &mut Self {
        self.event(Event::Process {
            node: number(node),
            change,
        })
    }

    /// Starts a node with this state file. Its role and slots are those of the header.
    pub(super) fn start(&mut self, node: &str, outcome: StateLoad) -> &mut Self {
        let (current_epoch, last_vote_epoch) = match outcome {
            StateLoad::Whole {
                current_epoch,
                last_vote_epoch,
            } => (current_epoch, last_vote_epoch),
            StateLoad::Absent | StateLoad::Torn => (0, 0),
        };
        self.process(node, ProcessChange::Started);
        self.event(Event::StateLoaded {
            node: number(node),
            outcome,
        });
        self.started(node, current_epoch, last_vote_epoch)
    }

    /// The facts that a node logs when it starts.
    pub(super) fn started(
        &mut self,
        node: &str,
        current_epoch: u64,
        last_vote_epoch: u64,
    ) -> &mut Self {
        let id = id(node);
        let restored = current_epoch > 0;
        self.fact(
            node,
            Fact::Started {
                id,
                restored,
                current_epoch,
                last_vote_epoch,
            },
        );
        let info = self.trace.header.nodes[usize::from(number(node))].clone();
        if self.lost_power(node) {
            // The state file of the beginning. Otherwise it has what the node knew at last.
            self.restores(node, &[]);
        }
        let replica_of = master_of(&info);
        self.fact(
            node,
            Fact::Role {
                replica_of,
                why: RoleChange::Start,
            },
        );
        for (shard, slots) in THIRDS.into_iter().enumerate() {
            let owner = Some(self::id(NAMES[shard]));
            self.owned(node, owner, shard as u64 + 1, slots, SlotChange::Restored);
        }
        let version = self.files[usize::from(number(node))];
        self.keyspace(node, version, KeyspaceChange::Loaded)
    }

    /// A node has data of this version now.
    pub(super) fn keyspace(&mut self, node: &str, version: u64, why: KeyspaceChange) -> &mut Self {
        self.versions[usize::from(number(node))] = version;
        self.fact(node, Fact::Keyspace { version, why })
    }

    pub(super) fn version(&self, node: &str) -> u64 {
        self.versions[usize::from(number(node))]
    }

    /// A node saves its data, and loads them when it starts again.
    pub(super) fn saves(&mut self, node: &str) -> &mut Self {
        self.files[usize::from(number(node))] = self.version(node);
        self
    }

    /// A replica has executed everything that its master has.
    pub(super) fn catches_up(&mut self, replica: &str, master: &str) -> &mut Self {
        self.versions[usize::from(number(replica))] = self.version(master);
        self
    }

    /// A replica copies all data of its master.
    pub(super) fn copies(&mut self, replica: &str, master: &str) -> &mut Self {
        let (id, offset, keys) = (ReplicationId([1; 20]), 100, 0);
        self.fact(replica, Fact::FullResyncDone { id, offset, keys });
        self.keyspace(replica, self.version(master), KeyspaceChange::Copied)
    }

    /// A node executes a write.
    pub(super) fn executes(&mut self, node: &str, write: u64, offset: u64) -> &mut Self {
        // Each master begins with other data, so that no two have the same.
        let seed = 31 * (u64::from(number(node)) + 1);
        let version = self.version(node).wrapping_mul(1_000_003) ^ (write + offset + seed);
        self.versions[usize::from(number(node))] = version;
        self.fact(
            node,
            Fact::Wrote {
                write,
                offset,
                version,
            },
        )
    }

    /// A node starts with the table of the beginning, but suspects some nodes.
    pub(super) fn restores(&mut self, node: &str, suspected: &[&str]) -> &mut Self {
        let others = self
            .trace
            .header
            .nodes
            .iter()
            .filter(|other| other.name != node);
        let nodes = others.map(|other| KnownNode {
            id: other.id,
            replica_of: master_of(other),
            suspected: suspected.contains(&other.name.as_str()),
            failed: false,
        });
        let nodes = nodes.collect();
        self.fact(node, Fact::KnownNodes { nodes })
    }

    fn lost_power(&self, node: &str) -> bool {
        let ended = |record: &&Record| {
            let Event::Process {
                node: ended,
                change,
            } = &record.event
            else {
                return false;
            };
            *ended == number(node) && matches!(change, ProcessChange::Crashed(_))
        };
        let last = self.trace.records.iter().rfind(ended);
        let power_off = ProcessChange::Crashed(CrashKind::PowerOff);
        last.is_some_and(
            |record| matches!(&record.event, Event::Process { change, .. } if *change == power_off),
        )
    }

    /// A replica copies the data of its master, which may take long.
    pub(super) fn asks_for_data(&mut self, replica: &str) -> &mut Self {
        self.fact(replica, Fact::SyncStarted { from: None })
    }

    pub(super) fn crash(&mut self, node: &str, kind: CrashKind) -> &mut Self {
        let words = format!("{node} ends");
        self.fault(FaultKind::Crash(kind), &[node], Vec::new(), words);
        self.keyspace(node, self.version(node), KeyspaceChange::Ended);
        self.process(node, ProcessChange::Crashed(kind))
    }

    /// Begins a scripted fault and returns the index of its step.
    pub(super) fn fault(
        &mut self,
        fault: FaultKind,
        nodes: &[&str],
        cut: Vec<(u16, u16)>,
        words: String,
    ) -> u16 {
        let step = self.step;
        self.step += 1;
        let targets = FaultTargets {
            nodes: nodes.iter().map(|node| number(node)).collect(),
            clients: [].into(),
            words: words.into(),
            cut: cut.into(),
        };
        self.event(Event::fault_began(step, fault, targets));
        step
    }

    /// Cuts all links between `nodes` and the others, and returns the index of the step.
    pub(super) fn cut_off(&mut self, nodes: &[&str]) -> u16 {
        let inside: Vec<u16> = nodes.iter().map(|node| number(node)).collect();
        let mut cut = Vec::new();
        for one in 0..6 {
            for other in 0..6 {
                if inside.contains(&one) != inside.contains(&other) {
                    cut.push((one, other));
                }
            }
        }
        self.fault(
            FaultKind::Partition,
            nodes,
            cut,
            format!("{nodes:?} are cut off"),
        )
    }

    pub(super) fn heal(&mut self, step: u16) -> &mut Self {
        self.event(Event::FaultEnded { step })
    }

    pub(super) fn state(&mut self, node: &str, ok: bool, why: StateReason) -> &mut Self {
        self.fact(node, Fact::ClusterState { ok, why })
    }

    pub(super) fn owned(
        &mut self,
        node: &str,
        owner: Option<NodeId>,
        epoch: u64,
        slots: SlotRange,
        why: SlotChange,
    ) -> &mut Self {
        self.fact(
            node,
            Fact::SlotsOwned {
                owner,
                epoch,
                slots: [slots].into(),
                why,
            },
        )
    }

    pub(super) fn suspects(&mut self, node: &str, suspect: &str) -> &mut Self {
        self.fact(
            node,
            Fact::PossiblyFailing {
                node: id(suspect),
                silent_ms: 0,
            },
        )
    }

    pub(super) fn reported(&mut self, listener: &str, suspect: &str, by: &str) -> &mut Self {
        let (node, by) = (id(suspect), id(by));
        self.fact(listener, Fact::FailureReported { node, by })
    }

    pub(super) fn marks(
        &mut self,
        node: &str,
        suspect: &str,
        reporters: &[(&str, i64)],
        counted_self: bool,
    ) -> &mut Self {
        let reports = reporters
            .iter()
            .map(|(by, age_ms)| FailureReport {
                by: id(by),
                age_ms: *age_ms,
            })
            .collect();
        let node_id = id(suspect);
        self.fact(
            node,
            Fact::MarkedFailing {
                node: node_id,
                reports,
                counted_self,
                needed: 2,
            },
        )
    }

    /// The two other masters mark a master FAIL, and all running nodes receive the message.
    pub(super) fn agree_on_failure(&mut self, master: &str) -> &mut Self {
        let others: Vec<&str> = ["m1", "m2", "m3"]
            .into_iter()
            .filter(|m| *m != master)
            .collect();
        let (first, second) = (others[0], others[1]);
        self.suspects(first, master);
        self.suspects(second, master);
        self.later(200);
        self.reported(first, master, second);
        self.marks(first, master, &[(second, 0)], true);
        self.state(first, false, StateReason::SlotOwnerFailed);
        self.later(1);
        for node in NAMES
            .into_iter()
            .filter(|node| *node != first && *node != master)
        {
            self.fact(
                node,
                Fact::FailReceived {
                    node: id(master),
                    from: id(first),
                },
            );
            self.state(node, false, StateReason::SlotOwnerFailed);
        }
        self
    }

    /// A replica asks for votes.
    pub(super) fn asks(&mut self, replica: &str, master: &str, epoch: u64) -> &mut Self {
        self.fact(replica, Fact::CurrentEpoch { epoch });
        self.fact(
            replica,
            Fact::ElectionStarted {
                epoch,
                master: id(master),
                needed: 2,
            },
        )
    }

    pub(super) fn votes(&mut self, voter: &str, to: &str, master: &str, epoch: u64) -> &mut Self {
        self.fact(voter, Fact::CurrentEpoch { epoch });
        let (to, master) = (id(to), id(master));
        self.fact(
            voter,
            Fact::VoteGranted {
                to,
                master: Box::new(master),
                epoch,
            },
        );
        let node = number(voter);
        let (synced, current_epoch, last_vote_epoch) = (true, epoch, epoch);
        self.event(Event::StateSaved {
            node,
            synced,
            current_epoch,
            last_vote_epoch,
        })
    }

    pub(super) fn counts(
        &mut self,
        replica: &str,
        from: &str,
        epoch: u64,
        votes: u16,
    ) -> &mut Self {
        let (voter_epoch, election_epoch) = (epoch, epoch);
        let from = id(from);
        self.fact(
            replica,
            Fact::VoteReceived {
                from,
                voter_epoch,
                election_epoch,
                votes,
            },
        )
    }

    pub(super) fn wins(
        &mut self,
        replica: &str,
        master: &str,
        epoch: u64,
        how: FailoverKind,
        offset: u64,
    ) -> &mut Self {
        let master = id(master);
        self.fact(
            replica,
            Fact::ElectionWon {
                epoch,
                votes: 2,
                needed: 2,
                master,
                how,
                offset,
            },
        )
    }

    /// A replica becomes a master, and `learners` accept it.
    pub(super) fn takes_over(
        &mut self,
        replica: &str,
        master: &str,
        epoch: u64,
        learners: &[&str],
    ) -> &mut Self {
        let shard = number(master) as usize % 3;
        let why = RoleChange::Promoted;
        self.fact(
            replica,
            Fact::ConfigEpoch {
                epoch,
                why: EpochChange::Election,
            },
        );
        self.fact(
            replica,
            Fact::Role {
                replica_of: None,
                why,
            },
        );
        self.keyspace(replica, self.version(replica), KeyspaceChange::Released);
        let owner = Some(id(replica));
        self.owned(replica, owner, epoch, THIRDS[shard], SlotChange::Promoted);
        self.state(replica, true, StateReason::AllGood);
        self.later(1);
        for learner in learners {
            let node = id(replica);
            self.fact(learner, Fact::PeerConfigEpoch { node, epoch });
            self.fact(
                learner,
                Fact::PeerRole {
                    node,
                    replica_of: None,
                },
            );
            self.owned(learner, owner, epoch, THIRDS[shard], SlotChange::Claimed);
            self.state(learner, true, StateReason::AllGood);
        }
        self
    }

    /// `r1` replaces `m1` in epoch 4, with a correct election.
    pub(super) fn elect_r1(&mut self, offset: u64) -> &mut Self {
        let scheduled = Fact::ElectionScheduled {
            master: id("m1"),
            delay_ms: 600,
            rank: 0,
            offset,
            manual: false,
        };
        self.fact("r1", scheduled);
        self.later(700).asks("r1", "m1", 4);
        self.later(1)
            .votes("m2", "r1", "m1", 4)
            .votes("m3", "r1", "m1", 4);
        self.later(1)
            .counts("r1", "m2", 4, 1)
            .counts("r1", "m3", 4, 2);
        self.wins("r1", "m1", 4, FailoverKind::Automatic, offset);
        self.takes_over("r1", "m1", 4, &["m2", "m3", "r2", "r3"])
    }

    /// `m1` is running again and becomes a replica of `r1`.
    pub(super) fn m1_follows_r1(&mut self) -> &mut Self {
        let (r1, m1) = (id("r1"), id("m1"));
        self.fact("m1", Fact::CurrentEpoch { epoch: 4 });
        self.fact("m1", Fact::PeerConfigEpoch { node: r1, epoch: 4 });
        self.fact(
            "m1",
            Fact::PeerRole {
                node: r1,
                replica_of: None,
            },
        );
        self.owned("m1", Some(r1), 4, THIRDS[0], SlotChange::Claimed);
        self.fact(
            "m1",
            Fact::Role {
                replica_of: Some(r1),
                why: RoleChange::SlotsTaken,
            },
        );
        self.copies("m1", "r1");
        self.state("m1", true, StateReason::AllGood);
        self.later(1);
        for learner in ["m2", "m3", "r1", "r2", "r3"] {
            self.fact(
                learner,
                Fact::PeerRole {
                    node: m1,
                    replica_of: Some(r1),
                },
            );
        }
        self
    }

    /// `c1` finishes an operation on `key`, which is in the slots of `m1`.
    pub(super) fn operation(
        &mut self,
        key: u64,
        write: Option<u64>,
        node: &str,
        took_ms: u64,
        outcome: Outcome,
    ) -> &mut Self {
        let operation = Operation {
            client: 0,
            number: self.operations,
            issued_us: self.at_us - took_ms * 1000,
            access: Access::new(write),
            key,
            slot: 7,
            node: Some(number(node)),
            requests: 1,
            outcome,
            refusal: None,
        };
        self.operations += 1;
        self.event(Event::Operation(operation))
    }

    /// `c1` writes a key. The node executes the write 2 ms later, logs its offset, and acknowledges
    /// it. `write` is the digest.
    pub(super) fn write(&mut self, key: u64, write: u64, node: &str, offset: u64) -> &mut Self {
        self.later(2).executes(node, write, offset);
        self.later(1)
            .operation(key, Some(write), node, 2, Outcome::Ok)
    }

    /// Nodes that answer again are not FAIL any more.
    fn clear_failures(&mut self) {
        let (mut failed, mut down) = (BTreeSet::new(), BTreeSet::new());
        for record in &self.trace.records {
            if let Event::Node { node: viewer, fact } = &record.event
                && let Fact::MarkedFailing { node, .. } | Fact::FailReceived { node, .. } = fact
            {
                failed.insert((*viewer, *node));
            } else if let Event::Process { node, change } = &record.event {
                let id = NodeId([(*node as u8).wrapping_add(1); 20]);
                if matches!(change, ProcessChange::Crashed(_)) {
                    failed.retain(|(viewer, _)| viewer != node);
                    down.insert(id);
                } else {
                    down.remove(&id);
                }
            }
        }
        let why = FailCleared::MasterWithoutSlots;
        failed.retain(|(_, node)| !down.contains(node));
        for (viewer, node) in failed {
            let fact = Fact::FailCleared { node, why };
            self.event(Event::Node { node: viewer, fact });
        }
    }

    pub(super) fn converged(&mut self) -> &mut Self {
        self.clear_failures();
        self.phase(Phase::Heal).phase(Phase::Converge);
        self.later(10_000).phase(Phase::Audit)
    }

    pub(super) fn audited(&mut self, key: u64, found: Option<u64>, node: &str) -> &mut Self {
        self.event(Event::Audited {
            key,
            found,
            node: Some(number(node)),
        })
    }

    /// Ends the log and runs the checkers.
    pub(super) fn check(&mut self) -> Findings {
        self.phase(Phase::Done);
        check(&self.trace)
    }

    /// Lets the cluster converge, ends the log and runs the checkers.
    pub(super) fn converge_and_check(&mut self) -> Findings {
        self.converged().check()
    }
}

/// An undamaged state file, as nodes of the log have it.
pub(super) fn whole() -> StateLoad {
    StateLoad::Whole {
        current_epoch: 3,
        last_vote_epoch: 0,
    }
}

pub(super) fn number(name: &str) -> NodeNumber {
    NAMES
        .iter()
        .position(|known| *known == name)
        .expect("a node of the log") as NodeNumber
}

pub(super) fn id(name: &str) -> NodeId {
    NodeId([number(name) as u8 + 1; 20])
}

#[track_caller]
pub(super) fn assert_valid(findings: &Findings) {
    assert!(
        findings.verdict() == Verdict::Valid,
        "expected a valid log, got {:#?}\n{:#?}",
        findings.violations,
        findings.unknowns
    );
}

/// Asserts that exactly this invariant is broken, and that one of the messages contains `words`.
#[track_caller]
pub(super) fn assert_breaks(findings: &Findings, code: Invariant, words: &str) {
    assert_eq!(findings.broken(), [code], "{:#?}", findings.violations);
    let said: Vec<&str> = findings
        .violations
        .iter()
        .map(|violation| violation.words.as_str())
        .collect();
    assert!(
        said.iter().any(|said| said.contains(words)),
        "{words:?} is not in {said:#?}"
    );
}
