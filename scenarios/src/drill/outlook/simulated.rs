//! Follows the steps of a drill in time, and knows which nodes are lost and who can replace them.

use std::collections::{BTreeMap, BTreeSet};

use redrill_node::{Config, NodeId};
use redrill_sim::fault::Effect as Known;
use redrill_sim::network::Port;
use redrill_sim::rng::{Purpose, Stream, Streams};
use redrill_sim::scenario::{Scenario, Selector, Step, StepExpectation, Trigger};
use redrill_sim::select::{self, Roles, Selection};
use redrill_sim::succession::{Link, Refusal, Settings};
use redrill_sim::weather::blocked_us;

use super::reach::{Effect, Fault, Reach};
use super::remedy::remedy;
use super::{ImpossibleFailover, Obstacle};

/// The prediction stops after this much work, which takes about a tenth of a second. Only drills with thousands of
/// steps and nodes need more.
const MAX_WORK: usize = 2_000_000;

/// A replica waits at least this long after the FAIL before it asks for votes.
const ELECTION_DELAY_US: u64 = 500_000;

/// What the prediction found out about the masters that are lost.
#[derive(Debug, Default)]
pub(super) struct Losses {
    /// Failovers that cannot happen, except those that the drill does not expect to happen.
    pub(super) impossible: Vec<ImpossibleFailover>,
    /// Masters are lost, and none of them can be replaced.
    pub(super) all_impossible: bool,
    /// The process of a master stops for longer than the node-timeout.
    pub(super) stops_a_master: bool,
}

impl Losses {
    /// Removes what does not happen with another seed.
    pub(super) fn keep_common(&mut self, other: &Self) {
        self.all_impossible &= other.all_impossible;
        self.stops_a_master &= other.stops_a_master;
        self.impossible.retain_mut(|mine| {
            let mut same_step = (other.impossible.iter()).filter(|theirs| theirs.step == mine.step);
            let is_there_too = same_step.clone().next().is_some();
            mine.is_example |= !same_step.any(|theirs| theirs.obstacle == mine.obstacle);
            is_there_too
        });
    }
}

/// A master that is down, or cut off from the majority.
struct Lost {
    since_us: u64,
    step: usize,
    /// The step and the reason that prevented its failover.
    obstacle: Option<(usize, Obstacle)>,
    /// What an operator would have to do.
    remedy: Option<String>,
}

pub(super) struct Simulated<'a> {
    drill: &'a Scenario,
    /// The drill with the current roles of the nodes.
    current: Scenario,
    roles: Roles,
    streams: Streams,
    faults: Vec<Fault>,
    links: Vec<Link>,
    lost: BTreeMap<usize, Lost>,
    /// The last step that took nodes down or cut them off.
    last_fault: usize,
    any_replaced: bool,
    any_impossible: bool,
    losses: Losses,
    /// How often a node was compared with a fault.
    work: usize,
}

impl<'a> Simulated<'a> {
    pub(super) fn new(drill: &'a Scenario, seed: u64) -> Self {
        Self {
            drill,
            current: drill.clone(),
            roles: roles(drill),
            streams: Streams::new(seed),
            faults: Vec::new(),
            links: vec![Link::Up; drill.cluster.nodes.len()],
            lost: BTreeMap::new(),
            last_fault: 0,
            any_replaced: false,
            any_impossible: false,
            losses: Losses::default(),
            work: 0,
        }
    }

    pub(super) fn run(mut self) -> Losses {
        let end_us = self.drill.duration_us;
        let starts = (0..).zip(&self.drill.steps);
        let starts = starts.filter_map(|(index, step)| Some((starts_us(step)?, index)));
        let mut starts: Vec<(u64, usize)> = starts.collect();
        starts.sort_unstable();
        let mut moments: BTreeSet<u64> = starts.iter().map(|(at_us, _)| *at_us).collect();
        let mut starts = starts.into_iter().peekable();
        while let Some(now_us) = moments.pop_first().filter(|now_us| *now_us < end_us) {
            self.faults.retain(|fault| fault.until_us > now_us);
            while let Some((_, index)) = starts.next_if(|(at_us, _)| *at_us == now_us) {
                let step = &self.drill.steps[index];
                if changes_roles(step) || self.work > MAX_WORK {
                    // What an operator does next cannot be predicted.
                    return self.losses;
                }
                moments.extend(self.start(index, step, now_us));
                self.work += self.links.len() * (1 + self.faults.len());
            }
            let next_us = moments
                .first()
                .map_or(end_us, |next_us| end_us.min(*next_us));
            self.observe(now_us, next_us);
        }
        for (master, lost) in std::mem::take(&mut self.lost) {
            self.close(master, lost, end_us);
        }
        self.losses.all_impossible = self.any_impossible && !self.any_replaced;
        self.losses
    }

    /// Starts the effect of a step. Returns when it ends, if it has one.
    fn start(&mut self, index: usize, step: &Step, now_us: u64) -> Option<u64> {
        let mut choices = self.streams.stream(Purpose::StepTarget, index as u64);
        let lasts_us = step.length_us();
        let effect = match &step.action.effect() {
            Known::Ends(target) => Effect::Ended(self.select(target, &mut choices)),
            Known::Pauses(target) => Effect::Paused(self.select(target, &mut choices)),
            Known::Separates { groups, port } if *port != Some(Port::Client) => {
                let groups = select::groups(groups, &self.current, &self.roles, &mut choices);
                Effect::Cut(groups.into_iter().map(nodes_of).collect())
            }
            Known::Starts(target) => {
                let started = self.select(target, &mut choices);
                for fault in &mut self.faults {
                    if let Effect::Ended(nodes) = &mut fault.effect {
                        nodes.retain(|node| !started.contains(node));
                    }
                }
                return None;
            }
            Known::DelaysDisk {
                target,
                fsync_us: Some(fsync_us),
            } => {
                let mut nodes = self.select(target, &mut choices);
                nodes.retain(|node| blocks_node(self.drill.config_of(*node), *fsync_us));
                Effect::Paused(nodes)
            }
            Known::Separates { .. }
            | Known::DelaysDisk { .. }
            | Known::HarmsLinks { .. }
            | Known::Operates { .. }
            | Known::Disturbs => return None,
        };
        self.last_fault = index;
        let until_us = lasts_us.map_or(u64::MAX, |lasts_us| now_us.saturating_add(lasts_us));
        self.faults.push(Fault {
            step: index,
            until_us,
            effect,
        });
        Some(until_us)
    }

    fn select(&self, selector: &Selector, choices: &mut Stream) -> BTreeSet<usize> {
        nodes_of(selector.resolve(&self.current, &self.roles, choices))
    }

    /// Updates connections and lost masters. Nothing changes from `now_us` until `next_us`.
    fn observe(&mut self, now_us: u64, next_us: u64) {
        let reach = Reach::new(&self.current, &self.faults);
        self.update_links(&reach, now_us);
        let masters = (self.current.cluster.nodes.iter().enumerate())
            .filter(|(_, node)| !node.slots.is_empty())
            .map(|(master, _)| master);
        for master in masters.collect::<Vec<_>>() {
            if reach.has_quorum(master) {
                if let Some(lost) = self.lost.remove(&master) {
                    self.close(master, lost, now_us);
                }
                continue;
            }
            let step = (self.faults.iter().rev())
                .find(|fault| fault.effect.stops(master))
                .map_or(self.last_fault, |fault| fault.step);
            let lost = self.lost.entry(master).or_insert(Lost {
                since_us: now_us,
                step,
                obstacle: None,
                remedy: None,
            });
            let due_us =
                now_us.max(lost.since_us + node_timeout_us(self.drill) + ELECTION_DELAY_US);
            if due_us < next_us {
                self.replace(master, &reach, due_us);
            }
        }
    }

    fn update_links(&mut self, reach: &Reach, now_us: u64) {
        for (replica, node) in self.current.cluster.nodes.iter().enumerate() {
            let Some(master) = node.replica_of else {
                continue;
            };
            let link = &mut self.links[replica];
            if self.faults.iter().any(|fault| fault.effect.ends(replica)) {
                *link = Link::Never;
            } else if reach.are_connected(replica, master) {
                *link = Link::Up;
            } else if *link == Link::Up {
                *link = Link::LostAt(now_us);
            }
        }
    }

    /// Promotes a replica of a lost master, or remembers why none can be promoted.
    fn replace(&mut self, master: usize, reach: &Reach, now_us: u64) {
        self.losses.stops_a_master |= self.faults.iter().any(|fault| fault.effect.stops(master));
        match self.successor(master, reach, now_us) {
            Ok(successor) => {
                self.lost.remove(&master);
                self.any_replaced = true;
                self.promote(successor, master, reach);
            }
            Err(obstacle) => {
                let is_new = self
                    .lost
                    .get(&master)
                    .is_some_and(|lost| lost.remedy.is_none());
                let remedy = is_new
                    .then(|| remedy(&self.current, &self.faults, reach))
                    .flatten();
                if self.may_get_a_replica(master, &obstacle) {
                    self.lost.remove(&master);
                    self.any_replaced = true;
                } else if let Some(lost) = self.lost.get_mut(&master) {
                    // A majority is lost by the last step, not by the one that hit this master.
                    let lacks_votes = matches!(obstacle, Obstacle::NoMajority { .. });
                    let step = if lacks_votes {
                        self.last_fault
                    } else {
                        lost.step
                    };
                    // If a replica returns later and is refused, that explains more than that it was
                    // away before.
                    if lost.obstacle.is_none() || obstacle.is_refusal() {
                        lost.obstacle = Some((step, obstacle));
                        lost.remedy = remedy.or_else(|| lost.remedy.take());
                    }
                }
            }
        }
    }

    /// Whether another master may have given one of its replicas to this one before it was lost
    /// (`clusterHandleSlaveMigration`).
    fn may_get_a_replica(&self, master: usize, obstacle: &Obstacle) -> bool {
        let nodes = &self.current.cluster.nodes;
        let config = self.drill.config_of(master);
        if !matches!(obstacle, Obstacle::ReplicasLost { .. })
            || !config.cluster_allow_replica_migration
        {
            return false;
        }
        let step = self.lost.get(&master).map(|lost| lost.step);
        let hits_a_replica = |fault: &&Fault| {
            (0..nodes.len())
                .any(|node| nodes[node].replica_of == Some(master) && fault.effect.stops(node))
        };
        let mut hits = self.faults.iter().filter(hits_a_replica).peekable();
        let lost_earlier = hits.peek().is_some() && hits.all(|fault| Some(fault.step) != step);
        let spare = |other: usize| {
            let replicas = nodes
                .iter()
                .filter(|node| node.replica_of == Some(other))
                .count();
            other != master && replicas > usize::from(config.cluster_migration_barrier)
        };
        lost_earlier && (0..nodes.len()).any(spare)
    }

    fn promote(&mut self, successor: usize, master: usize, reach: &Reach) {
        let nodes = &mut self.current.cluster.nodes;
        let slots = std::mem::take(&mut nodes[master].slots);
        for (index, node) in nodes.iter_mut().enumerate() {
            if index == successor {
                node.replica_of = None;
                node.slots.clone_from(&slots);
            } else if index == master || node.replica_of == Some(master) {
                node.replica_of = Some(successor);
                // A node that cannot be reached has none of the new master's data.
                self.links[index] = match reach.are_connected(index, successor) {
                    true => Link::Up,
                    false => Link::Never,
                };
            }
        }
        self.roles = roles(&self.current);
    }

    /// The replica that can replace a lost master, or the reason why there is none.
    fn successor(&self, master: usize, reach: &Reach, now_us: u64) -> Result<usize, Obstacle> {
        let nodes = &self.current.cluster.nodes;
        if !reach.any_quorum() {
            let without_slots =
                (nodes.iter()).filter(|node| node.replica_of.is_none() && node.slots.is_empty());
            return Err(Obstacle::NoMajority {
                voters: reach.voters,
                left: reach.most_votes(),
                without_slots: without_slots.map(|node| node.name.clone()).collect(),
            });
        }
        let replicas: Vec<usize> = (0..nodes.len())
            .filter(|node| nodes[*node].replica_of == Some(master))
            .collect();
        if replicas.is_empty() {
            return Err(Obstacle::NoReplica {
                master: nodes[master].name.clone(),
            });
        }
        let mut reason = None;
        for &replica in replicas
            .iter()
            .filter(|replica| reach.has_quorum(**replica))
        {
            match self.refusal(replica, master, now_us) {
                None => return Ok(replica),
                Some(refusal) => reason = reason.or(Some(refusal)),
            }
        }
        let all_lost = || Obstacle::ReplicasLost {
            master: nodes[master].name.clone(),
            replicas: (replicas.iter())
                .map(|replica| nodes[*replica].name.clone())
                .collect(),
        };
        Err(reason.unwrap_or_else(all_lost))
    }

    /// Why a replica that can reach a majority does not ask for votes (`clusterHandleSlaveFailover`).
    fn refusal(&self, replica_index: usize, master: usize, now_us: u64) -> Option<Obstacle> {
        let nodes = &self.current.cluster.nodes;
        let (replica_name, master_name) = (&nodes[replica_index].name, &nodes[master].name);
        let settings = Settings::of(self.drill.config_of(replica_index));
        let factor = settings.validity_factor.cast_signed();
        let (master, replica) = (master_name.clone(), replica_name.clone());
        Some(match settings.refusal(self.links[replica_index], now_us)? {
            Refusal::NotAllowed => Obstacle::NotAllowed { master, replica },
            Refusal::NeverConnected => Obstacle::NeverConnected {
                master,
                replica,
                factor,
            },
            Refusal::DataTooOld { age_us, limit_us } => Obstacle::DataTooOld {
                master,
                replica,
                age_ms: (age_us / 1000).cast_signed(),
                limit_ms: (limit_us / 1000).cast_signed(),
                factor,
            },
        })
    }

    /// Records a master that returned, or that was still lost at the end, without a failover.
    fn close(&mut self, master: usize, lost: Lost, now_us: u64) {
        let expects = |step: usize| self.drill.steps[step].expectation;
        let too_soon = || {
            let obstacle = Obstacle::BackTooSoon {
                master: self.current.cluster.nodes[master].name.clone(),
                after_us: now_us - lost.since_us,
                node_timeout_ms: self.drill.config.cluster_node_timeout_ms,
            };
            let is_short = now_us - lost.since_us < node_timeout_us(self.drill);
            let is_expected = expects(lost.step) == Some(StepExpectation::Failover);
            (is_short && is_expected).then_some((lost.step, obstacle))
        };
        let remedy = lost.remedy.clone();
        let Some((step, obstacle)) = lost.obstacle.or_else(too_soon) else {
            return;
        };
        self.any_impossible = true;
        let is_accepted = [step, lost.step]
            .map(expects)
            .contains(&Some(StepExpectation::NoFailover));
        let is_known = (self.losses.impossible.iter()).any(|known| known.obstacle == obstacle);
        if !is_accepted && !is_known {
            self.losses.impossible.push(ImpossibleFailover {
                step,
                obstacle,
                remedy,
                is_example: false,
            });
        }
    }
}

/// Who takes over for each master among these nodes if they fail together, in a healthy cluster.
pub(crate) fn takeovers(
    scenario: &Scenario,
    lost: &BTreeSet<usize>,
) -> Vec<(usize, Result<usize, Obstacle>)> {
    let mut simulated = Simulated::new(scenario, 0);
    simulated.faults.push(Fault {
        step: 0,
        until_us: u64::MAX,
        effect: Effect::Ended(lost.clone()),
    });
    let reach = Reach::new(&simulated.current, &simulated.faults);
    let has_slots = |node: &&usize| !scenario.cluster.nodes[**node].slots.is_empty();
    let masters = lost.iter().filter(has_slots);
    masters
        .map(|master| (*master, simulated.successor(*master, &reach, 0)))
        .collect()
}

fn roles(scenario: &Scenario) -> Roles {
    let ids = (0..scenario.cluster.nodes.len() as u32).map(|index| {
        let mut id = [0; 20];
        id[..4].copy_from_slice(&index.to_be_bytes());
        NodeId(id)
    });
    Roles::initial(scenario, &ids.collect::<Vec<_>>())
}

fn nodes_of(selection: Selection) -> BTreeSet<usize> {
    selection.nodes.into_iter().map(usize::from).collect()
}

fn starts_us(step: &Step) -> Option<u64> {
    match step.trigger {
        Trigger::At { at_us, .. } => Some(at_us),
        Trigger::After { .. } => None,
    }
}

/// Whether an operator may promote a node, move slots, or change the configuration.
fn changes_roles(step: &Step) -> bool {
    matches!(step.action.effect(), Known::Operates { changes_roles } if changes_roles)
}

/// Whether an fsync of this duration blocks a node with writes for longer than the node-timeout.
fn blocks_node(config: &Config, fsync_us: f64) -> bool {
    blocked_us(config, fsync_us as u64) as f64 > config.cluster_node_timeout_ms as f64 * 1000.0
}

fn node_timeout_us(scenario: &Scenario) -> u64 {
    (scenario.config.cluster_node_timeout_ms.max(0) as u64).saturating_mul(1000)
}
