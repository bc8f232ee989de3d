//! All states of one shard with up to two replicas.
//!
//! Clients write until the master ends at 16 s. Each old copy stops at a time of its own, so that their order differs.
//! Without a quorum, the master of a second shard dies too.

use std::fmt::Write;

use redrill::RealServers;

use crate::case::{Case, Circumstances, DURATION, scenario};
use crate::evidence::Evidence;

const END_MS: u64 = 16_000;
const LOOK_MS: u64 = 36_000;

/// For the master and each replica.
const OLD_MS: [u64; 3] = [8000, 4000, 12_000];
const NAMES: [&str; 3] = ["m1", "r1a", "r1b"];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Process {
    Running,
    Loading,
    Restarted,
    Down,
    Gone,
}

/// What its files have. For a replica that runs, it is what its memory has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Data {
    New,
    Old,
    Missing,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Node(Process, Data);

#[derive(Clone, Debug)]
pub(crate) struct State {
    /// The master comes first.
    nodes: Vec<Node>,
    has_quorum: bool,
    appends: bool,
}

fn nodes() -> Vec<Node> {
    let processes = [
        Process::Running,
        Process::Loading,
        Process::Restarted,
        Process::Down,
    ];
    let with_data = |process| [Data::New, Data::Old, Data::Missing].map(|data| Node(process, data));
    let all = processes.into_iter().flat_map(with_data);
    // Without files, there is nothing to load.
    all.filter(|node| *node != Node(Process::Loading, Data::Missing))
        .chain([Node(Process::Gone, Data::New)])
        .collect()
}

pub(crate) fn all() -> Vec<State> {
    let replicas = nodes();
    let mut masters = nodes();
    masters.retain(|Node(process, data)| *process != Process::Running || *data == Data::New);
    let mut groups = vec![Vec::new()];
    for (index, first) in replicas.iter().enumerate() {
        groups.push(vec![*first]);
        groups.extend(replicas[index..].iter().map(|second| vec![*first, *second]));
    }
    let mut all = Vec::new();
    for master in masters {
        for group in &groups {
            for (has_quorum, appends) in
                [(true, false), (true, true), (false, false), (false, true)]
            {
                all.push(State {
                    nodes: [&[master], &group[..]].concat(),
                    has_quorum,
                    appends,
                });
            }
        }
    }
    all
}

#[derive(Default)]
struct Steps(String);

impl Steps {
    fn add(&mut self, at_ms: u64, keys: &str) {
        let _ = writeln!(self.0, "[[step]]\nat = '{at_ms}ms'\n{keys}");
    }

    fn run(&mut self, at_ms: u64, command: &str, node: &str) {
        self.add(at_ms, &format!("run = '{command}'\non = '{node}'"));
    }

    fn crash(&mut self, at_ms: u64, node: &str, how: &str) {
        self.add(at_ms, &format!("crash = '{node}'\nhow = '{how}'"));
    }
}

impl State {
    pub(crate) fn case(&self, server: Option<&str>) -> Case {
        let servers = server.map(|path| RealServers::default().server(path).unwrap());
        let appendonly = if self.appends { "yes" } else { "no" };
        let settings = [
            ("cluster-node-timeout", "1000"),
            ("appendonly", appendonly),
            ("save", "3600 1"),
        ];
        let lines = |form: fn(&str, &str) -> String| {
            settings.map(|(name, value)| form(name, value)).concat()
        };
        let is_slow = self.nodes.iter().any(|node| node.0 == Process::Loading);
        let drill = format!(
            "# {self:?}\nduration = '{DURATION}'\ndata.size = '{}'\ndata.save-speed = '50GB/s'\n[config]\n{}{}{}",
            if is_slow { "2GiB" } else { "0B" },
            lines(|name, value| format!("{name} = '{value}'\n")),
            self.cluster(),
            self.steps().0
        );
        let scenario = scenario(&drill, servers.as_ref());
        let is_gone = |name: &String| {
            let mut own = NAMES.iter().zip(&self.nodes);
            own.any(|(own, node)| own == name && node.0 == Process::Gone)
        };
        let at = Circumstances {
            can_start: scenario
                .cluster
                .nodes
                .iter()
                .map(|spec| !is_gone(&spec.name))
                .collect(),
            witness: 2,
            seed: 0,
            looks_at_ms: LOOK_MS,
            evidence: Evidence::Live,
            config: Some(format!(
                "cluster-enabled yes\n{}",
                lines(|name, value| format!("{name} {value}\n"))
            )),
            hesitates: false,
            hosts: Vec::new(),
            is_memory_full: false,
            keeps: None,
            patience_ms: if is_slow { 40_000 } else { 15_000 },
        };
        Case {
            drill,
            scenario,
            at,
        }
    }

    fn cluster(&self) -> String {
        let masters = [
            ("m1", "0-5460"),
            ("m2", "5461-10922"),
            ("m3", "10923-16383"),
        ];
        let masters = masters.map(|(name, slots)| (name, format!("slots = ['{slots}']")));
        let own = NAMES[1..self.nodes.len()].iter().map(|name| (*name, "m1"));
        let replicas = own.chain([("r2", "m2")]);
        let replicas = replicas.map(|(name, master)| (name, format!("replica-of = '{master}'")));
        let all = (1..).zip(masters.into_iter().chain(replicas));
        all.map(|(host, (name, role))| {
            format!("[[cluster.node]]\nname = '{name}'\naddress = '192.0.2.{host}:6379'\n{role}\n")
        })
        .collect()
    }

    fn steps(&self) -> Steps {
        let mut steps = Steps::default();
        for (index, Node(process, data)) in self.nodes.iter().copied().enumerate() {
            let name = NAMES[index];
            let until_ms = match data {
                Data::New => None,
                Data::Old => Some(OLD_MS[index]),
                Data::Missing => Some(0),
            };
            match (index, process) {
                (0, Process::Running) => {}
                (0, _) => self.end_master(&mut steps, until_ms),
                (_, Process::Running) => self.leave_running(&mut steps, name, until_ms),
                (_, _) => end_replica(&mut steps, name, until_ms),
            }
            match process {
                Process::Restarted => steps.add(END_MS + 6000, &format!("restart = '{name}'")),
                Process::Loading => steps.add(LOOK_MS - 1000, &format!("restart = '{name}'")),
                Process::Running | Process::Down | Process::Gone => {}
            }
        }
        if !self.has_quorum {
            steps.crash(END_MS, "m2", "kill");
        }
        steps
    }

    fn end_master(&self, steps: &mut Steps, until_ms: Option<u64>) {
        match until_ms {
            Some(at_ms) if self.appends => steps.run(at_ms, "CONFIG SET appendonly no", "m1"),
            Some(at_ms @ 1..) => steps.run(at_ms, "SAVE", "m1"),
            Some(_) | None => {}
        }
        let saves = until_ms.is_none() && !self.appends;
        steps.crash(END_MS, "m1", if saves { "shutdown" } else { "kill" });
    }

    /// With a quorum, it would end the outage by itself.
    fn leave_running(&self, steps: &mut Steps, name: &str, until_ms: Option<u64>) {
        if let Some(at_ms) = until_ms {
            steps.run(at_ms, "CONFIG SET masterauth wrong", name);
            steps.run(at_ms + 1, "CLIENT KILL TYPE master", name);
            steps.run(END_MS + 1000, "CONFIG SET masterauth \"\"", name);
        }
        if self.has_quorum {
            steps.run(0, "CONFIG SET cluster-replica-no-failover yes", name);
        }
    }
}

fn end_replica(steps: &mut Steps, name: &str, until_ms: Option<u64>) {
    match until_ms {
        Some(0) => steps.crash(0, name, "kill"),
        Some(at_ms) => steps.crash(at_ms, name, "shutdown"),
        None => {
            steps.run(0, "CONFIG SET cluster-replica-no-failover yes", name);
            steps.crash(END_MS + 4000, name, "shutdown");
        }
    }
}
