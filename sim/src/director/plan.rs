//! Draws everything random that a run needs before it starts. The plan depends only on the scenario
//! and the seed.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;

use redrill_node::{
    Address, Config, NodeFlags, NodeId, Quirk, SavedNode, SavedState, Seed, SlotSet,
};

use crate::client::Logins;
use crate::director::weather::{self, TooManyWeatherFaults, WeatherFault};
use crate::log::trace::NodeNumber;
use crate::machine::addresses::Addresses;
use crate::machine::rng::{Purpose, Streams};
use crate::scenario::addressing::{Announcement, with_bus};
use crate::scenario::limits::NODES;
use crate::scenario::{Formation, NodeSpec, Scenario, Step, Trigger};

/// By default, nodes start at random times within one period of their cron, so that their crons do
/// not run in step.
const START_WITHIN_US: u64 = 100_000;

/// How long a run of a node's cron takes on average. On real servers, two runs are 100.87 ms apart (the mean
/// of 350 pairs in the logs of the calibration). 100 ms are the period, 0.5 ms come from the
/// timeout of the poll, which has whole milliseconds, and the rest is this. It matters because it
/// decides how many runs of the cron fit into a node-timeout, and so whether a node is suspected
/// before or after the ping that is sent every second.
pub(crate) const CRON_TAKES_US: u32 = 370;

/// All runs start after this Unix time, in ms.
const EPOCH_MS: i64 = 1_700_000_000_000;

/// All runs start within this time after [`EPOCH_MS`].
const EPOCH_WITHIN_MS: u64 = 1_000_000_000;

#[derive(Clone, Debug)]
pub struct Plan {
    /// For all random numbers that are drawn during the run.
    pub streams: Streams,
    /// Unix time at the start of the run, in ms.
    pub epoch_ms: i64,
    /// In the order of the scenario.
    pub nodes: Vec<NodePlan>,
    /// In the order of the scenario.
    pub steps: Vec<StepPlan>,
    /// Random background faults, ordered by time.
    pub weather_faults: Arc<[WeatherFault]>,
    pub logins: Logins,
}

#[derive(Clone, Debug)]
pub struct NodePlan {
    pub id: NodeId,
    pub address: SocketAddr,
    /// Includes its address and ports.
    pub config: Config,
    /// The state file with which it starts.
    pub state: Arc<SavedState>,
    /// When it starts, in microseconds since the run began.
    pub starts_us: u64,
}

#[derive(Clone, Debug)]
pub struct StepPlan {
    /// Microseconds after the cluster has formed; `None` if the step has no time of its own.
    pub due_us: Option<u64>,
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum PlanError {
    #[error("the cluster has no nodes")]
    NoNodes,
    /// Node numbers have 16 bits, and clients need some of them.
    #[error("the cluster has {0} nodes, at most {most} can be simulated", most = NODES.most)]
    TooManyNodes(usize),
    /// The bus port would be above 65535.
    #[error(
        "node {name} has port {port}, its bus port would be above 65535: use a port below 55536"
    )]
    Port { name: String, port: u16 },
    #[error(
        "nodes {first} and {second} both have the address {address}; each needs its port, and for the bus that port plus 10000"
    )]
    SameAddress {
        first: String,
        second: String,
        address: SocketAddr,
    },
    #[error("nodes {first} and {second} both have the id {id}")]
    SameId {
        first: String,
        second: String,
        id: NodeId,
    },
    #[error(
        "nodes {first} and {second} both announce {address}: give each its own cluster-announce-port and cluster-announce-bus-port"
    )]
    SameAnnouncement {
        first: String,
        second: String,
        address: SocketAddr,
    },
    #[error(transparent)]
    Weather(#[from] TooManyWeatherFaults),
}

impl Plan {
    /// Draws the plan of a run.
    ///
    /// # Errors
    /// [`PlanError`] if two nodes have the same address or id, if there are too many nodes, or if
    /// there would be too many weather faults.
    pub fn new(scenario: &Scenario, seed: u64) -> Result<Self, PlanError> {
        let streams = Streams::new(seed);
        let specs = &scenario.cluster.nodes;
        check_count(specs)?;
        let addresses = addresses(specs)?;
        let ids = ids(specs, &streams)?;
        let epoch = streams.stream(Purpose::Epoch, 0).below(EPOCH_WITHIN_MS);
        let slots: Vec<Arc<SlotSet>> = specs
            .iter()
            .map(|spec| Arc::new(spec.slots.iter().collect()))
            .collect();
        let known = ClusterTables {
            ids: &ids,
            announced: &announced(scenario, &addresses)?,
            slots: &slots,
            shard_ids: &shard_ids(scenario, &streams),
        };
        let nodes = (0..specs.len()).map(|index| {
            let address = addresses[index];
            let config = config(scenario, index, address);
            NodePlan {
                id: ids[index],
                address,
                state: Arc::new(state(scenario, index, &config, &known)),
                config,
                starts_us: match scenario.cluster.starts_apart_us {
                    Some(apart_us) => apart_us.saturating_mul(index as u64),
                    None => streams
                        .stream(Purpose::CronPhase, index as u64)
                        .below(START_WITHIN_US),
                },
            }
        });
        let steps = (0..).zip(&scenario.steps).map(|(number, step)| StepPlan {
            due_us: due_us(step, number, &streams),
        });
        let (weather, cluster) = (&scenario.weather, &scenario.cluster);
        let weather_faults = weather::draw(weather, cluster, scenario.duration_us, &streams)?;
        Ok(Self {
            streams,
            epoch_ms: EPOCH_MS + epoch.cast_signed(),
            nodes: nodes.collect(),
            steps: steps.collect(),
            logins: Logins::of(scenario),
            weather_faults: weather_faults.into(),
        })
    }

    /// Checks whether there can be a plan, without drawing one.
    ///
    /// # Errors
    /// [`PlanError`] if [`Self::new`] fails with every seed because of the nodes.
    pub fn check(scenario: &Scenario) -> Result<(), PlanError> {
        let specs = &scenario.cluster.nodes;
        check_count(specs)?;
        announced(scenario, &addresses(specs)?)?;
        ids(specs, &Streams::new(0))?;
        Ok(())
    }

    /// The random seed of a node's process. Each start of the process gets another one; `start`
    /// counts from 0.
    #[must_use]
    pub fn node_seed(&self, node: NodeNumber, start: u32) -> Seed {
        let entity = u64::from(start) << 32 | u64::from(node);
        Seed(self.streams.stream(Purpose::NodeSeed, entity).bytes())
    }

    /// The addresses of a run that starts.
    #[must_use]
    pub fn addresses(&self, scenario: &Scenario) -> Addresses {
        let first = self.nodes.iter().map(|node| node.address);
        Addresses::new(scenario, &Vec::from_iter(first))
    }
}

impl NodePlan {
    /// The address for reports: `host:port`, with the host name if the node announces one.
    #[must_use]
    pub fn shown_address(&self) -> String {
        match &self.config.announce_hostname {
            Some(hostname) => format!("{hostname}:{}", self.address.port()),
            None => self.address.to_string(),
        }
    }
}

/// See [`StepPlan::due_us`].
pub(super) fn due_us(step: &Step, number: u16, streams: &Streams) -> Option<u64> {
    let Trigger::At { at_us, jitter_us } = step.trigger else {
        return None;
    };
    let mut stream = streams.stream(Purpose::StepTime, number.into());
    Some(at_us + stream.below(jitter_us + 1))
}

/// The addresses that each node announces at the start, for clients and for the bus.
fn announced(scenario: &Scenario, own: &[SocketAddr]) -> Result<Vec<[SocketAddr; 2]>, PlanError> {
    let own = own.iter().enumerate();
    let all = Vec::from_iter(own.map(|(node, &own)| Announcement::of(scenario, node, own).at(own)));
    let name = |node: usize| scenario.cluster.nodes[node].name.clone();
    for port in 0..2 {
        if let Some((first, second)) =
            first_duplicate(&Vec::from_iter(all.iter().map(|it| it[port])))
        {
            return Err(PlanError::SameAnnouncement {
                first: name(first),
                second: name(second),
                address: all[first][port],
            });
        }
    }
    Ok(all)
}

fn check_count(specs: &[NodeSpec]) -> Result<(), PlanError> {
    match specs.len() {
        0 => Err(PlanError::NoNodes),
        count if count as u64 > NODES.most => Err(PlanError::TooManyNodes(count)),
        _ => Ok(()),
    }
}

/// Uses the given addresses. The other nodes are on one host if all ports differ, and otherwise
/// each on its own host.
fn addresses(specs: &[NodeSpec]) -> Result<Vec<SocketAddr>, PlanError> {
    let ports = specs.iter().flat_map(|spec| {
        [
            spec.port,
            spec.port.saturating_add(Address::BUS_PORT_OFFSET),
        ]
    });
    let one_host = ports.collect::<BTreeSet<_>>().len() == 2 * specs.len();
    let mut addresses: Vec<SocketAddr> = Vec::with_capacity(specs.len());
    for (spec, index) in specs.iter().zip(1_u16..) {
        if spec.port > u16::MAX - Address::BUS_PORT_OFFSET {
            return Err(PlanError::Port {
                name: spec.name.clone(),
                port: spec.port,
            });
        }
        let host = if one_host {
            Ipv4Addr::LOCALHOST
        } else {
            let [high, low] = index.to_be_bytes();
            Ipv4Addr::new(10, spec.zone as u8, high, low)
        };
        addresses.push(SocketAddr::new(
            spec.ip.unwrap_or(IpAddr::V4(host)),
            spec.port,
        ));
    }
    let listening: Vec<SocketAddr> = addresses.iter().copied().flat_map(with_bus).collect();
    match first_duplicate(&listening) {
        Some((first, second)) => Err(PlanError::SameAddress {
            first: specs[first / 2].name.clone(),
            second: specs[second / 2].name.clone(),
            address: listening[first],
        }),
        None => Ok(addresses),
    }
}

fn ids(specs: &[NodeSpec], streams: &Streams) -> Result<Vec<NodeId>, PlanError> {
    let drawn = |index| NodeId(streams.stream(Purpose::NodeId, index).bytes());
    let ids: Vec<NodeId> = specs
        .iter()
        .zip(0..)
        .map(|(spec, index)| spec.id.unwrap_or_else(|| drawn(index)))
        .collect();
    match first_duplicate(&ids) {
        Some((first, second)) => Err(PlanError::SameId {
            first: specs[first].name.clone(),
            second: specs[second].name.clone(),
            id: ids[first],
        }),
        None => Ok(ids),
    }
}

/// The indexes of the first two equal items.
fn first_duplicate<T: Ord>(items: &[T]) -> Option<(usize, usize)> {
    let mut order: Vec<usize> = (0..items.len()).collect();
    order.sort_by(|&a, &b| items[a].cmp(&items[b]).then(a.cmp(&b)));
    order
        .windows(2)
        .find(|pair| items[pair[0]] == items[pair[1]])
        .map(|pair| (pair[0], pair[1]))
}

fn config(scenario: &Scenario, index: usize, address: SocketAddr) -> Config {
    let mut config = scenario.config_of(index).clone();
    config.set_engine(scenario.engine_of(index));
    config.cron_takes_us = CRON_TAKES_US;
    // A simulated network has no strangers.
    config.protected_mode = false;
    // What `CONFIG REWRITE` writes there is kept by the world, for the next start.
    config.host.config_file = Some("redis.conf".into());
    Announcement::of(scenario, index, address).configure(&mut config, address);
    config
}

/// Ids, addresses and slots of all nodes, by index.
#[derive(Clone, Copy)]
struct ClusterTables<'a> {
    ids: &'a [NodeId],
    announced: &'a [[SocketAddr; 2]],
    slots: &'a [Arc<SlotSet>],
    /// The shard id of each master at the start.
    shard_ids: &'a [NodeId],
}

fn shard_ids(scenario: &Scenario, streams: &Streams) -> Vec<NodeId> {
    (0..scenario.cluster.nodes.len() as u64)
        .map(|index| NodeId(streams.stream(Purpose::ShardId, index).bytes()))
        .collect()
}

/// The state file of a node. In a formed cluster it lists all nodes; before `CLUSTER MEET` it lists
/// only the node itself.
fn state(
    scenario: &Scenario,
    index: usize,
    config: &Config,
    known: &ClusterTables<'_>,
) -> SavedState {
    let ClusterTables {
        ids,
        announced,
        slots,
        shard_ids,
    } = *known;
    let has_shard_ids = config.has_quirk(Quirk::ShardIds);
    let specs = &scenario.cluster.nodes;
    let formed = scenario.cluster.formation == Formation::Formed && !specs[index].is_spare;
    let nodes = order_of_lines(specs).into_iter();
    let nodes = nodes.filter(|&other| other == index || formed && !specs[other].is_spare);
    let nodes = nodes.map(|other| {
        let spec = &specs[other];
        let master = spec.replica_of.filter(|_| formed);
        let role = if master.is_some() {
            NodeFlags::REPLICA
        } else {
            NodeFlags::MASTER
        };
        let myself = if other == index {
            NodeFlags::MYSELF
        } else {
            NodeFlags::empty()
        };
        SavedNode {
            id: ids[other],
            address: Address {
                ip: Some(announced[other][0].ip()),
                port: announced[other][0].port(),
                bus_port: announced[other][1].port(),
            },
            hostname: scenario.config_of(other).announce_hostname.clone(),
            shard_id: has_shard_ids.then(|| shard_ids[master.unwrap_or(other)]),
            flags: role | myself,
            replica_of: master.map(|master| ids[master]),
            ping_sent_ms: 0,
            // If a node has never received a pong, it pings immediately, before its links are up.
            // Real nodes of a running cluster do not.
            pong_received_ms: if formed { EPOCH_MS } else { 0 },
            config_epoch: match (formed, master) {
                (false, _) => 0,
                (true, Some(master)) => specs[master].config_epoch,
                (true, None) => spec.config_epoch,
            },
            link_up: true,
            slots: if formed {
                Arc::clone(&slots[other])
            } else {
                Arc::default()
            },
            migrating: Vec::new(),
            importing: Vec::new(),
        }
    });
    let greatest = specs
        .iter()
        .map(|spec| spec.config_epoch)
        .max()
        .unwrap_or(0);
    SavedState {
        nodes: nodes.collect(),
        current_epoch: if formed { greatest } else { 0 },
        last_vote_epoch: 0,
    }
}

/// That of the drill, but masters without a replica come before all replicas. Otherwise a spare replica would migrate to
/// them, which it does not do in a cluster that was created so.
fn order_of_lines(specs: &[NodeSpec]) -> Vec<usize> {
    let mut is_alone: Vec<bool> = specs.iter().map(|spec| !spec.slots.is_empty()).collect();
    for master in specs.iter().filter_map(|spec| spec.replica_of) {
        is_alone[master] = false;
    }
    let mut order: Vec<usize> = (0..specs.len()).collect();
    if let Some(first) = specs.iter().position(|spec| spec.replica_of.is_some()) {
        order[first..].sort_by_key(|node| !is_alone[*node]);
    }
    order
}
