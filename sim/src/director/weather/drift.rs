//! Estimates which nodes are masters after months of failovers, if no operator restores the first placement.
//!
//! Each failover moves a master to the host of a replica. Weather that hits a zone or a named node then meets other masters than
//! at first, so its harm changes. To simulate a year would take too long. We only draw which faults come, and assume that each
//! long one replaces the masters that it can. That is rough, so the result may widen an interval, but gives no estimate.

use super::draw::hosts;
use super::extra::effect;
use super::{Source, WeatherAction};
use crate::director::fault::Effect;
use crate::judge::cluster_state::{Quorum, State};
use crate::machine::rng::{Purpose, Streams};
use crate::scenario::{Cluster, Scenario, Selector};

/// After so many faults at each place, the first placement no longer matters.
const FAULTS_PER_PLACE: usize = 10;

/// A pause of this many node-timeouts replaces a master about half of the time.
const BREAKING_POINT: f64 = 1.3;

/// A fault at one place.
#[derive(Clone, Debug)]
struct Hazard {
    source: usize,
    per_year: f64,
    /// The nodes that it separates from each other, in ascending order.
    sides: [Vec<usize>; 2],
    /// Whether those of the first side do not run.
    stops: bool,
}

/// How the weather of a scenario moves its masters.
#[derive(Clone, Debug)]
pub struct Drift {
    hazards: Vec<Hazard>,
    sources: usize,
}

impl Drift {
    #[must_use]
    pub fn of(scenario: &Scenario, sources: &[Source]) -> Self {
        Self {
            hazards: Hazard::all(scenario, sources),
            sources: sources.len(),
        }
    }

    /// The scenario at a random time of its first year. `None` if the weather threatens its masters just as at the start.
    #[must_use]
    pub fn draw(&self, scenario: &Scenario, seed: u64) -> Option<Scenario> {
        let hazards = &self.hazards;
        let mut stream = Streams::new(seed).stream(Purpose::ExtraFault, 2);
        let mut later = scenario.clone();
        let at_start = State::at_start(scenario);
        let mut state = at_start.clone();
        let per_year: f64 = hazards.iter().map(|hazard| hazard.per_year).sum();
        let faults = (per_year * stream.unit() + stream.unit()) as usize;
        for _ in 0..faults.min(FAULTS_PER_PLACE * hazards.len()) {
            let mut left = stream.unit() * per_year;
            let hazard = hazards.iter().find(|hazard| {
                left -= hazard.per_year;
                left <= 0.0
            })?;
            for replicas in hazard.successors(&state) {
                let heir = replicas[stream.below(replicas.len() as u64) as usize];
                promote(&mut later.cluster, heir);
                state.promote(heir);
            }
        }
        let threatened = |state| {
            let mut masters = vec![0; self.sources];
            for hazard in hazards {
                masters[hazard.source] += hazard.successors(state).len();
            }
            masters
        };
        (threatened(&state) != threatened(&at_start)).then_some(later)
    }
}

impl Hazard {
    fn all(scenario: &Scenario, sources: &[Source]) -> Vec<Self> {
        let critical_us = BREAKING_POINT * scenario.config.node_timeout_us() as f64;
        let mut hazards = Vec::new();
        for (index, source) in sources.iter().enumerate() {
            let places = source.drawn_actions();
            let per_year = source.per_year * source.share_above(critical_us) / places.len() as f64;
            hazards.extend(
                places
                    .iter()
                    .filter_map(|action| Self::new(scenario, *action, index, per_year)),
            );
        }
        hazards
    }

    fn new(
        scenario: &Scenario,
        action: WeatherAction,
        source: usize,
        per_year: f64,
    ) -> Option<Self> {
        let (ends, stops) = match effect(scenario, action)? {
            Effect::Ends(target) | Effect::Pauses(target) | Effect::DelaysDisk { target, .. } => {
                ([target, Selector::Rest], true)
            }
            Effect::Separates { groups, .. } => (
                [groups.first()?, groups.last()?].map(|group| Selector::Union(group.clone())),
                false,
            ),
            Effect::HarmsLinks { ends, .. } => (ends, false),
            Effect::Starts(_) | Effect::Operates { .. } | Effect::Disturbs => return None,
        };
        let cluster = &scenario.cluster;
        let [first, mut second]: [Vec<usize>; 2] = ends.map(|end| {
            hosts(cluster, &end)
                .into_iter()
                .map(|(node, _)| node.into())
                .collect()
        });
        // `rest` selects no node by itself.
        if second.is_empty() {
            second.extend(0..cluster.nodes.len());
        }
        second.retain(|node| !first.contains(node));
        Some(Self {
            source,
            per_year,
            sides: [first, second],
            stops,
        })
    }

    /// For each master that a quorum would miss, the replicas that could win an election, if there are any.
    fn successors(&self, healthy: &State) -> Vec<Vec<usize>> {
        let [first, second] = &self.sides;
        let votes = |side: &[usize]| Quorum::among(healthy.owners(), |owner| side.contains(&owner));
        let (lost, voting) = if !self.stops && votes(first).is_met() {
            (second, first)
        } else {
            (first, second)
        };
        let mut state = healthy.without(lost.iter().copied());
        // A master on neither side still reaches the lost masters, so it does not count for their FAIL marks.
        let quorum = votes(voting);
        for node in voting {
            state.members[*node].seen.quorum = Some(quorum);
        }
        let each = state.lost_owners().map(|master| state.takeover(master));
        each.filter_map(|heirs| heirs.ok()?.ok()).collect()
    }
}

fn promote(cluster: &mut Cluster, replica: usize) {
    let nodes = &mut cluster.nodes;
    let Some(master) = nodes[replica].replica_of.take() else {
        return;
    };
    nodes[replica].slots = std::mem::take(&mut nodes[master].slots);
    nodes[replica].config_epoch = nodes
        .iter()
        .map(|node| node.config_epoch + 1)
        .fold(1, u64::max);
    for (index, node) in nodes.iter_mut().enumerate() {
        if index == master || node.replica_of == Some(master) {
            node.replica_of = Some(replica);
        }
    }
}
