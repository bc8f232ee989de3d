//! Random clusters with hidden troubles.
//!
//! Ids and addresses do not depend on the seed, so clusters with the same troubles share one simulation.

use std::collections::BTreeMap;

use redrill_testing::Dice;
use xxhash_rust::xxh3::xxh3_128;

use super::pods::Pods;

pub(super) const SHARDS: usize = 3;
pub(super) const PASSWORD: &str = "made-up-secret";
/// `[next-start]` takes no other.
const OLD_PASSWORD: &str = "password-2";
const SNAPSHOTS: &str = "3600 1 300 100 60 10000";

/// The directives that we vary, with the values of a server without a file.
pub(super) const DEFAULTS: [(&str, &str); 7] = [
    ("appendonly", "no"),
    ("appendfsync", "everysec"),
    ("save", SNAPSHOTS),
    ("cluster-node-timeout", "15000"),
    ("min-replicas-to-write", "0"),
    ("requirepass", ""),
    ("masterauth", ""),
];

pub(super) type Settings = BTreeMap<&'static str, &'static str>;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum State {
    Healthy,
    OutOfSync,
    NeverSynced,
    DeadReplica,
    /// Its replica took over, so lists show it as a master without slots.
    DeadFormerMaster,
}

#[derive(Clone)]
pub(super) struct Node {
    /// Masters come first, and have the index of their shard.
    pub(super) index: usize,
    pub(super) host: usize,
    pub(super) ip: String,
    pub(super) port: u16,
    pub(super) bus_port: u16,
    pub(super) state: State,
    pub(super) running: Settings,
    pub(super) next_start: Settings,
}

impl Node {
    pub(super) fn shard(&self) -> usize {
        self.index % SHARDS
    }

    pub(super) fn is_master(&self) -> bool {
        self.index < SHARDS
    }

    pub(super) fn is_alive(&self) -> bool {
        !matches!(self.state, State::DeadReplica | State::DeadFormerMaster)
    }

    pub(super) fn name(&self) -> String {
        format!("kv-{}", self.index)
    }

    pub(super) fn id(&self) -> String {
        format!(
            "{:032x}{:08x}",
            xxh3_128(self.name().as_bytes()),
            self.index
        )
    }

    pub(super) fn address(&self) -> String {
        format!("{}:{}", self.ip, self.port)
    }

    pub(super) fn slots(&self) -> &'static str {
        ["0-5460", "5461-10922", "10923-16383"][self.shard()]
    }

    fn set(&mut self, name: &'static str, value: &'static str) {
        self.running.insert(name, value);
        self.next_start.insert(name, value);
    }
}

#[derive(Clone)]
pub(super) struct Cluster {
    pub(super) engine: String,
    pub(super) nodes: Vec<Node>,
    pub(super) pods: Option<Pods>,
    /// Whether `dir` is in memory, so that a restart loses all files.
    pub(super) loses_files: bool,
    /// For the reader of a failure.
    pub(super) troubles: Vec<String>,
}

impl Cluster {
    pub(super) fn draw(dice: &mut Dice) -> Self {
        if dice.one_in(5) {
            let pods = Pods::draw(dice);
            return Self::draw_with(dice, 6, Some(pods));
        }
        let size = if dice.one_in(12) { 9 } else { 6 };
        let mut cluster = Self::draw_with(dice, size, None);
        if dice.one_in(10) {
            cluster.loses_files = true;
            cluster.troubles.push("dir is in memory".to_owned());
        }
        cluster
    }

    pub(super) fn draw_with(dice: &mut Dice, size: usize, pods: Option<Pods>) -> Self {
        let settings = draw_settings(dice);
        let hosts = draw_hosts(dice, size);
        let nodes = hosts.iter().enumerate().map(|(index, &host)| {
            let (ip, port) = match pods {
                Some(_) => (format!("10.244.{host}.{}", 10 + index), 6379),
                None => (format!("10.0.0.{}", host + 1), 7000 + index as u16),
            };
            Node {
                index,
                host,
                ip,
                port,
                bus_port: port + 10_000,
                state: State::Healthy,
                running: settings.clone(),
                next_start: settings.clone(),
            }
        });
        let mut cluster = Self {
            engine: "redis-7.0".to_owned(),
            nodes: nodes.collect(),
            pods,
            loses_files: false,
            troubles: pods.iter().map(|pods| format!("{pods:?}")).collect(),
        };
        if dice.one_in(3) {
            cluster.add_drift(dice);
        }
        // Two of these would make a shard refuse writes already, and then all rows are the same.
        match dice.below(10) {
            0 | 1 => cluster.add_password(dice),
            2..=4 => cluster.damage_replica(dice),
            5 => {
                cluster.set("min-replicas-to-write", "1");
                cluster.troubles.push("min-replicas-to-write".to_owned());
            }
            _ => {}
        }
        cluster
    }

    pub(super) fn alive(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(|node| node.is_alive())
    }

    pub(super) fn master_of(&self, node: &Node) -> &Node {
        &self.nodes[node.shard()]
    }

    /// What its `redis.conf` or ConfigMap says. Arguments can override that.
    pub(super) fn file_of(&self, node: &Node) -> Settings {
        let mut file = node.next_start.clone();
        if self.pods.is_some_and(|pods| pods.has_argument) {
            file.insert("appendonly", another_value("appendonly", &file));
        }
        file
    }

    fn set(&mut self, name: &'static str, value: &'static str) {
        for node in &mut self.nodes {
            node.set(name, value);
        }
    }

    /// Somebody used `CONFIG SET` and forgot the file, or edited the file and did not restart.
    fn add_drift(&mut self, dice: &mut Dice) {
        let name = dice.pick(&["appendonly", "appendonly", "save", "cluster-node-timeout"]);
        let value = another_value(name, &self.nodes[0].running);
        let one = dice.below(self.nodes.len());
        let place = match dice.below(6) {
            // Pods share their file.
            0 if self.pods.is_none() => {
                self.nodes[one].next_start.insert(name, value);
                format!("in the file of kv-{one}")
            }
            1 | 2 => {
                self.nodes[one].running.insert(name, value);
                format!("running on kv-{one}")
            }
            _ => {
                for node in &mut self.nodes {
                    node.next_start.insert(name, value);
                }
                "in all files".to_owned()
            }
        };
        self.troubles.push(format!("{name} {value:?} only {place}"));
    }

    fn add_password(&mut self, dice: &mut Dice) {
        self.set("requirepass", PASSWORD);
        match dice.below(6) {
            0 => self.set("masterauth", PASSWORD),
            2 => {
                for replica in &mut self.nodes[SHARDS..] {
                    replica.running.insert("masterauth", PASSWORD);
                }
                self.troubles
                    .push("masterauth only on running replicas".to_owned());
            }
            3 => {
                self.set("masterauth", PASSWORD);
                for node in &mut self.nodes {
                    node.next_start.insert("masterauth", OLD_PASSWORD);
                }
                self.troubles
                    .push("an old masterauth in the files".to_owned());
            }
            1 => {
                for node in &mut self.nodes {
                    node.running.insert("masterauth", PASSWORD);
                }
                self.troubles.push("no masterauth in the files".to_owned());
            }
            _ => {
                for replica in &mut self.nodes[SHARDS..] {
                    replica.state = State::NeverSynced;
                }
                self.troubles.push("no masterauth".to_owned());
            }
        }
    }

    fn damage_replica(&mut self, dice: &mut Dice) {
        // A kubelet would restart a dead node.
        let state = if self.pods.is_some() || dice.one_in(2) {
            dice.pick(&[State::NeverSynced, State::NeverSynced, State::OutOfSync])
        } else {
            dice.pick(&[State::DeadReplica, State::DeadFormerMaster])
        };
        let index = SHARDS + dice.below(SHARDS);
        self.nodes[index].state = state;
        self.troubles.push(format!("kv-{index} is {state:?}"));
    }
}

fn draw_settings(dice: &mut Dice) -> Settings {
    let mut settings = Settings::from(DEFAULTS);
    settings.insert("save", dice.pick(&["", SNAPSHOTS]));
    if dice.one_in(2) {
        settings.insert("appendonly", "yes");
        if dice.one_in(5) {
            settings.insert("appendfsync", dice.pick(&["always", "no"]));
        }
    }
    // A timeout above the default is the dangerous one to guess, but it is slow to simulate.
    let timeout = if dice.one_in(20) {
        "40000"
    } else {
        dice.pick(&["2000", "2000", "3000"])
    };
    settings.insert("cluster-node-timeout", timeout);
    settings
}

/// The host of each node.
fn draw_hosts(dice: &mut Dice, size: usize) -> Vec<usize> {
    let mut hosts: Vec<usize> = (0..size).collect();
    match dice.below(8) {
        // A master with its replica.
        0 => hosts[SHARDS + 1] = 1,
        // The majority of masters.
        1 => hosts[2] = 1,
        // Three hosts, well used.
        2 => {
            hosts = (0..size)
                .map(|index| (index + index / SHARDS) % SHARDS)
                .collect()
        }
        _ => {}
    }
    hosts
}

fn another_value(name: &str, settings: &Settings) -> &'static str {
    match (name, settings[name]) {
        ("appendonly", "yes") => "no",
        ("appendonly", _) => "yes",
        ("save", "") => SNAPSHOTS,
        ("save", _) => "",
        ("cluster-node-timeout", _) => "10000",
        _ => panic!("{name} has no second value"),
    }
}
