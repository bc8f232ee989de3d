//! Runs of clusters of any size, for tests of layouts.

use std::collections::BTreeMap;

use redrill_node::{
    Engine, Fact, FailoverKind, NodeId, RoleChange, SlotChange, SlotRange, StateReason,
};
use redrill_sim::judge::cluster_state::Quorum;
use redrill_sim::scenario::{CrashKind, StallKind};
use redrill_sim::trace::Access;
use redrill_sim::trace::{
    ClientInfo, Event, FaultKind, FaultTargets, Header, NodeInfo, Operation, Outcome, PauseKind,
    Phase, ProcessChange, Record, SCHEMA_VERSION, Trace,
};

/// What happens in a run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Incident {
    /// Number of nodes, half of them masters.
    pub(crate) nodes: u16,
    /// Every name starts with this.
    pub(crate) prefix: &'static str,
    /// Number of masters that crash one after the other. Their replicas are promoted.
    pub(crate) crashes: u16,
    /// Number of pauses of 1 s after that.
    pub(crate) pauses: u16,
}

impl Incident {
    /// A quarter of the masters crash, and there are twelve pauses.
    pub(crate) const fn of(nodes: u16) -> Self {
        Self {
            nodes,
            prefix: "",
            crashes: (nodes / 8) + 1,
            pauses: 12,
        }
    }

    pub(crate) fn trace(self) -> Trace {
        let mut run = Run {
            masters: self.nodes / 2,
            trace: Trace {
                header: header(self),
                records: Vec::new(),
            },
            step: 0,
        };
        run.form();
        for failed in 0..self.crashes {
            run.crash_and_failover(10_000.0 + f64::from(failed) * 350.0, failed);
        }
        let masters = run.masters;
        for pause in 0..self.pauses {
            run.pause(25_000.0 + f64::from(pause) * 1500.0, pause % masters);
        }
        run.load();
        run.finish()
    }
}

/// Clusters of 6 to 100 nodes, one with long names, one with many faults.
pub(crate) fn incidents() -> Vec<Incident> {
    let mut incidents: Vec<Incident> = [6, 12, 24, 100].map(Incident::of).to_vec();
    incidents.push(Incident {
        prefix: "cache-production-eu-central-1a-",
        ..Incident::of(12)
    });
    incidents.push(Incident {
        crashes: 12,
        pauses: 40,
        ..Incident::of(24)
    });
    incidents
}

const END_MS: f64 = 90_000.0;

fn id(node: u16) -> NodeId {
    let [high, low] = node.to_be_bytes();
    let mut id = [7; 20];
    (id[0], id[1]) = (high, low);
    NodeId(id)
}

fn range(masters: u16, master: u16) -> SlotRange {
    let at = |master: u16| u32::from(master) * 16_384 / u32::from(masters);
    SlotRange {
        first: at(master) as u16,
        last: (at(master + 1) - 1) as u16,
    }
}

fn header(incident: Incident) -> Header {
    let masters = incident.nodes / 2;
    let zones = ["a", "b", "c"];
    let nodes = (0..incident.nodes).map(|node| {
        let is_master = node < masters;
        let (role, number) = if is_master {
            ("m", node)
        } else {
            ("r", node - masters)
        };
        NodeInfo {
            name: format!("{}{role}{}", incident.prefix, number + 1),
            id: id(node),
            zone: usize::from(number + u16::from(!is_master)) % 3,
            address: format!("10.20.{}.{}:{}", 100 + number % 3, number, 7000 + node),
            replica_of: (!is_master).then_some(number),
            slots: is_master
                .then(|| range(masters, number))
                .into_iter()
                .collect(),
            persistent: true,
            engine: None,
            config: Default::default(),
            is_spare: false,
        }
    });
    Header {
        schema_version: SCHEMA_VERSION,
        drill: format!("{}incident-of-{}-nodes", incident.prefix, incident.nodes),
        question: Some("What happens if several masters crash one after the other?".to_owned()),
        seed: 7,
        world: "event".to_owned(),
        engine: Engine::default(),
        node_timeout_ms: 2000,
        config: BTreeMap::from([("cluster-node-timeout".to_owned(), "2000".to_owned())]),
        zones: zones
            .map(|zone| format!("{}{zone}", incident.prefix))
            .to_vec(),
        nodes: nodes.collect(),
        clients: (0..3)
            .map(|zone| ClientInfo {
                name: format!("{}c{}", incident.prefix, zone + 1),
                zone,
                is_program: false,
                must_work: false,
                keys_expire: false,
            })
            .collect(),
        epoch_ms: 1_700_000_000_000,
        converge_within_us: 30_000_000,
        simulation: None,
        not_simulated: Vec::new(),
        step_numbers: Default::default(),
        evidence: super::evidence(),
        expected: None,
        servers: None,
    }
}

struct Run {
    masters: u16,
    trace: Trace,
    step: u16,
}

impl Run {
    fn event(&mut self, at_ms: f64, event: Event) {
        let at_us = (at_ms * 1000.0).round() as u64;
        self.trace.records.push(Record { at_us, event });
    }

    fn fact(&mut self, at_ms: f64, node: u16, fact: Fact) {
        self.event(at_ms, Event::Node { node, fact });
    }

    fn process(&mut self, at_ms: f64, node: u16, change: ProcessChange) {
        self.event(at_ms, Event::Process { node, change });
    }

    fn form(&mut self) {
        self.event(0.0, Event::Phase { phase: Phase::Form });
        for node in 0..self.masters * 2 {
            self.process(0.0, node, ProcessChange::Started);
            self.state(900.0, node, true);
        }
        let phase = Phase::Disturb;
        self.event(1000.0, Event::Phase { phase });
    }

    fn state(&mut self, at_ms: f64, node: u16, ok: bool) {
        let why = match ok {
            true => StateReason::AllGood,
            false => StateReason::SlotOwnerFailed,
        };
        self.fact(at_ms, node, Fact::ClusterState { ok, why });
    }

    fn fault(&mut self, at_ms: f64, fault: FaultKind, node: u16, what: &str) {
        let info = &self.trace.header.nodes[usize::from(node)];
        let words = format!("{} ({}) {what}", info.name, info.address);
        let targets = FaultTargets {
            nodes: [node].into(),
            clients: [].into(),
            words: words.into(),
            cut: [].into(),
        };
        self.event(at_ms, Event::fault_began(self.step, fault, targets));
        self.step += 1;
    }

    /// The nodes notice the crash 2 to 2.7 s later, and the replica is promoted after 3.6 s.
    fn crash_and_failover(&mut self, at_ms: f64, failed: u16) {
        let kill = CrashKind::Kill;
        self.fault(at_ms, FaultKind::Crash(kill), failed, "is killed");
        self.process(at_ms, failed, ProcessChange::Crashed(kill));
        let replica = self.masters + failed;
        let node = id(failed);
        let others = (0..self.masters * 2).filter(|other| *other != failed);
        for other in others {
            let noticed_ms = at_ms + 2000.0 + f64::from(other * 37 % 700);
            self.fact(
                noticed_ms,
                other,
                Fact::PossiblyFailing { node, silent_ms: 0 },
            );
            let from = id((failed + 1) % self.masters);
            let heard_ms = at_ms + 2800.0 + f64::from(other % 10) / 10.0;
            self.fact(heard_ms, other, Fact::FailReceived { node, from });
            self.state(heard_ms + 0.1, other, false);
            self.state(at_ms + 3650.0 + f64::from(other % 7), other, true);
        }
        self.promote(at_ms + 3600.0, replica, failed);
        self.process(at_ms + 9000.0, failed, ProcessChange::Started);
        let replica_of = Some(id(replica));
        let why = RoleChange::SlotsTaken;
        self.fact(at_ms + 9100.0, failed, Fact::Role { replica_of, why });
    }

    fn promote(&mut self, at_ms: f64, replica: u16, failed: u16) {
        let (master, epoch) = (id(failed), 100 + u64::from(failed));
        let needed = Quorum::of(self.masters.into()).needed() as u16;
        let started = Fact::ElectionStarted {
            epoch,
            master,
            needed,
        };
        self.fact(at_ms - 1.0, replica, started);
        for voter in self.masters - needed..self.masters {
            let vote = Fact::VoteGranted {
                to: id(replica),
                master: Box::new(master),
                epoch,
            };
            self.fact(at_ms - 0.5, voter, vote);
        }
        let won = Fact::ElectionWon {
            epoch,
            votes: needed,
            needed,
            master,
            how: FailoverKind::Automatic,
            offset: 32_741,
        };
        self.fact(at_ms, replica, won);
        let why = RoleChange::Promoted;
        let replica_of = None;
        self.fact(at_ms, replica, Fact::Role { replica_of, why });
        let owned = Fact::SlotsOwned {
            owner: Some(id(replica)),
            epoch,
            slots: Box::new([range(self.masters, failed)]),
            why: SlotChange::Promoted,
        };
        for viewer in [replica, failed] {
            self.fact(at_ms, viewer, owned.clone());
        }
    }

    fn pause(&mut self, at_ms: f64, node: u16) {
        let fault = FaultKind::Stall(StallKind::DebugSleep);
        let step = self.step;
        self.fault(at_ms, fault, node, "stalls: DEBUG SLEEP 1");
        let stalled = ProcessChange::Stalled(PauseKind::DebugSleep);
        self.process(at_ms, node, stalled);
        self.process(at_ms + 1000.0, node, ProcessChange::Resumed);
        self.event(at_ms + 1000.0, Event::FaultEnded { step });
    }

    /// 30 reads per second, of which every tenth fails while masters are down.
    fn load(&mut self) {
        for number in 0..2400_u32 {
            let due_ms = 1000.0 + f64::from(number) * 33.0;
            let fails = (10_000.0..14_000.0).contains(&due_ms) && number.is_multiple_of(10);
            let operation = Operation {
                client: (number % 3) as u16,
                number: number / 3,
                issued_us: (due_ms * 1000.0) as u64,
                access: Access::new(None),
                key: u64::from(number),
                slot: (number * 7 % 16_384) as u16,
                node: Some((number % u32::from(self.masters)) as u16),
                requests: 1,
                outcome: if fails { Outcome::Timeout } else { Outcome::Ok },
                refusal: None,
            };
            let took_ms = if fails {
                500.0
            } else {
                0.5 + f64::from(number % 9)
            };
            self.event(due_ms + took_ms, Event::Operation(operation));
        }
    }

    fn finish(mut self) -> Trace {
        for (phase, at_ms) in [
            (Phase::Heal, END_MS),
            (Phase::Converge, END_MS + 1.0),
            (Phase::Audit, END_MS + 2000.0),
            (Phase::Done, END_MS + 3000.0),
        ] {
            self.event(at_ms, Event::Phase { phase });
        }
        self.trace.records.sort_by_key(|record| record.at_us);
        self.trace
    }
}
