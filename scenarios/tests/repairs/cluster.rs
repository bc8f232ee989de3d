//! Pauses the simulation between the requests of the test, so that a seed repeats however long the test takes.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::mpsc::{Receiver, Sender, channel};

use redrill::sim::dead_ends::unwritable;
use redrill::sim::live::{Conductor, Moment, Order, run_steered};
use redrill::sim::scenario::{NodeChange, Scenario, Selector, Step, StepAction, Trigger};
use redrill::sim::state::{ClusterState, NodeState};
use redrill::sim::trace::{Event, NodeInfo, Phase};
use redrill_node::NodeId;

/// The operator of a drill gives up after 5 s.
const REPLY_US: u64 = 6_000_000;

struct Request {
    action: Option<StepAction>,
    /// The reply to a command ends it early.
    wait_us: u64,
}

/// The cluster when a request has ended.
#[derive(Default)]
struct Sight {
    reply: Option<Reply>,
    since_start_us: u64,
    /// When a step of the drill has last begun or ended.
    disturbed_us: u64,
    state: ClusterState,
    addresses: Vec<Option<SocketAddr>>,
}

/// What `redis-cli` would print. An error is that of the server, or says why there was no reply.
pub(crate) type Reply = Result<String, String>;

struct Steering<'a> {
    scenario: &'a Scenario,
    requests: Receiver<Request>,
    sights: Sender<Sight>,
    start_us: Option<u64>,
    disturbed_us: u64,
    until_us: u64,
    /// The node and the command whose reply we wait for.
    asked: Option<(String, String)>,
    records_seen: usize,
}

impl Conductor for Steering<'_> {
    fn tick(&mut self, now: Moment<'_>) -> Vec<Order> {
        let reply = self.read_log(now);
        if now.phase != Phase::Disturb || reply.is_none() && now.now_us < self.until_us {
            return Vec::new();
        }
        let start_us = *self.start_us.get_or_insert(now.now_us);
        let nodes = 0..self.scenario.cluster.nodes.len() as u16;
        let _ = self.sights.send(Sight {
            reply,
            since_start_us: now.now_us - start_us,
            disturbed_us: self.disturbed_us.saturating_sub(start_us),
            state: (now.state)(),
            addresses: nodes.map(now.address).collect(),
        });
        let Ok(request) = self.requests.recv() else {
            self.until_us = u64::MAX;
            self.asked = None;
            return vec![Order::Abort];
        };
        self.until_us = now.now_us + request.wait_us;
        self.asked = match &request.action {
            Some(StepAction::Run {
                command,
                on: Selector::Name(name),
            }) => Some((name.clone(), command.clone())),
            _ => None,
        };
        request.action.into_iter().map(at_once).collect()
    }
}

impl Steering<'_> {
    fn read_log(&mut self, now: Moment<'_>) -> Option<Reply> {
        let mut found = None;
        for record in &now.records[self.records_seen..] {
            match &record.event {
                Event::FaultBegan { step, .. } | Event::FaultEnded { step }
                    if usize::from(*step) < self.scenario.steps.len() =>
                {
                    self.disturbed_us = record.at_us;
                }
                Event::Operator {
                    node,
                    command,
                    reply,
                    failed,
                    ..
                } => {
                    let name = &self.scenario.cluster.nodes[usize::from(*node)].name;
                    if self.asked == Some((name.clone(), command.clone())) {
                        let text = reply.replace("(integer) ", "").replace("(error) ", "");
                        found = Some(if *failed { Err(text) } else { Ok(text) });
                    }
                }
                _ => {}
            }
        }
        self.records_seen = now.records.len();
        found
    }
}

/// A built-in node answers the operator with a map, which has a name and its value in one line.
fn as_array(reply: &str) -> String {
    if !reply
        .lines()
        .next()
        .is_some_and(|first| first.contains(' '))
    {
        return reply.to_owned();
    }
    let pairs = reply.lines().map(|line| line.replacen(' ', "\n", 1));
    pairs.collect::<Vec<_>>().join("\n")
}

fn at_once(action: StepAction) -> Order {
    Order::Run(Box::new(Step {
        trigger: Trigger::At {
            at_us: 0,
            jitter_us: 0,
        },
        action,
        lasts_us: None,
        expectation: None,
        optional: true,
        while_forming: false,
        line: 0,
    }))
}

pub(crate) struct Cluster<'a> {
    pub(crate) scenario: &'a Scenario,
    requests: Sender<Request>,
    sights: Receiver<Sight>,
    sight: Sight,
    /// Each id that we have seen a node with.
    ids: BTreeMap<NodeId, usize>,
    last_ids: BTreeMap<usize, NodeId>,
    last_addresses: BTreeMap<usize, SocketAddr>,
}

/// Runs the scenario as long as `operate` takes. `None` if the cluster does not form.
pub(crate) fn steer<T>(
    scenario: &Scenario,
    seed: u64,
    operate: impl FnOnce(&mut Cluster<'_>) -> T,
) -> Option<T> {
    let ((requests, requested), (seen, sights)) = (channel(), channel());
    std::thread::scope(|scope| {
        scope.spawn(move || {
            let mut steering = Steering {
                scenario,
                requests: requested,
                sights: seen,
                start_us: None,
                disturbed_us: 0,
                until_us: 0,
                asked: None,
                records_seen: 0,
            };
            let _ = run_steered(scenario, seed, &mut steering);
        });
        let sight = sights.recv().ok()?;
        Some(operate(&mut Cluster {
            scenario,
            requests,
            sights,
            sight,
            ids: BTreeMap::new(),
            last_ids: BTreeMap::new(),
            last_addresses: BTreeMap::new(),
        }))
    })
}

impl Cluster<'_> {
    fn request(&mut self, action: Option<StepAction>, wait_us: u64) {
        self.requests.send(Request { action, wait_us }).unwrap();
        self.sight = self.sights.recv().expect("the run has ended by itself");
        for (node, state) in self.sight.state.nodes.iter().enumerate() {
            if let Some(state) = state {
                self.ids.insert(state.id, node);
                self.last_ids.insert(node, state.id);
                self.last_addresses
                    .extend(self.sight.addresses[node].map(|address| (node, address)));
            }
        }
    }

    pub(crate) fn selector(&self, node: usize) -> Selector {
        Selector::Name(self.name(node).to_owned())
    }

    pub(crate) fn ask(&mut self, node: usize, command: &str) -> Reply {
        if self.state_of(node).is_none() {
            return Err("Connection refused".to_owned());
        }
        let is_config = command.starts_with("CONFIG GET");
        let (command, on) = (command.to_owned(), self.selector(node));
        self.request(Some(StepAction::Run { command, on }), REPLY_US);
        let reply = self.sight.reply.take();
        let text = reply.unwrap_or_else(|| Err("no reply".to_owned()))?;
        Ok(if is_config { as_array(&text) } else { text })
    }

    pub(crate) fn act(&mut self, action: StepAction) {
        self.request(Some(action), 1000);
    }

    pub(crate) fn start(&mut self, node: usize) {
        if self.state_of(node).is_none() {
            let (target, change) = (self.selector(node), NodeChange::default());
            self.act(StepAction::Restart { target, change });
        }
    }

    pub(crate) fn sleep(&mut self, ms: u64) {
        self.request(None, ms * 1000);
    }

    pub(crate) fn now_ms(&self) -> u64 {
        self.sight.since_start_us / 1000
    }

    /// When a step of the drill has last begun or ended.
    pub(crate) fn disturbed_ms(&self) -> u64 {
        self.sight.disturbed_us / 1000
    }

    pub(crate) fn nodes(&self) -> std::ops::Range<usize> {
        0..self.scenario.cluster.nodes.len()
    }

    pub(crate) fn name(&self, node: usize) -> &str {
        &self.scenario.cluster.nodes[node].name
    }

    /// `None` if its process does not run.
    pub(crate) fn state_of(&self, node: usize) -> Option<&NodeState> {
        self.sight.state.nodes[node].as_ref()
    }

    /// The running nodes, without spare ones.
    pub(crate) fn members(&self) -> Vec<usize> {
        let running = self.sight.state.running();
        running.map(|(node, _)| node.into()).collect()
    }

    /// The running nodes with slots.
    pub(crate) fn masters(&self) -> Vec<usize> {
        let mut masters = self.members();
        masters.retain(|node| {
            self.state_of(*node)
                .is_some_and(|state| !state.slots.is_empty())
        });
        masters
    }

    pub(crate) fn address(&self, node: usize) -> Option<SocketAddr> {
        self.sight.addresses[node]
    }

    /// The node that has this id, or had it.
    pub(crate) fn with_id(&self, id: NodeId) -> Option<usize> {
        self.ids.get(&id).copied()
    }

    pub(crate) fn last_id(&self, node: usize) -> Option<NodeId> {
        self.last_ids.get(&node).copied()
    }

    pub(crate) fn last_address(&self, node: usize) -> Option<SocketAddr> {
        self.last_addresses.get(&node).copied()
    }

    /// The node that listens at `HOST:PORT`.
    pub(crate) fn at(&self, address: &str) -> Option<usize> {
        self.nodes().find(|node| {
            self.address(*node).is_some_and(|own| {
                let by_name = format!("{}.redis.example:{}", self.name(*node), own.port());
                address == own.to_string() || address == by_name
            })
        })
    }

    /// Whether each slot has a master that takes writes, and no other master sends its clients to a dead one.
    pub(crate) fn is_up(&self) -> bool {
        let infos = self.scenario.cluster.nodes.iter().map(|spec| NodeInfo {
            slots: if spec.is_spare {
                Vec::new()
            } else {
                spec.slots.clone()
            },
            ..NodeInfo::new(&spec.name, NodeId::from_hex(&[b'0'; 40]).unwrap())
        });
        let state = &self.sight.state;
        let mut masters = state.running().filter(|(_, node)| !node.slots.is_empty());
        unwritable(state, &infos.collect::<Vec<_>>()).is_empty()
            && masters.all(|(_, master)| master.silent.iter().all(|peer| peer.slots.is_empty()))
    }

    /// Whether it comes up and stays so for some seconds. A forgotten node may return after a minute.
    pub(crate) fn comes_up(&mut self) -> bool {
        let timeout_ms = self.scenario.config.cluster_node_timeout_ms.unsigned_abs();
        let start_ms = self.now_ms();
        let mut down_ms = start_ms;
        loop {
            if !self.is_up() {
                down_ms = self.now_ms();
            }
            if self.now_ms() >= down_ms + 2 * timeout_ms + 1000 {
                return true;
            }
            if down_ms >= start_ms.max(self.disturbed_ms()) + 65_000 + 10 * timeout_ms {
                return false;
            }
            self.sleep(500);
        }
    }
}
