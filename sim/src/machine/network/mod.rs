//! The network between hosts: latency, loss, partitions and hosts without power.
//!
//! A [`Network`] delivers single segments; [`crate::tcp`] builds connections from them. Latency and
//! loss depend only on the seed, the two hosts and the time, not on the traffic. Two configurations
//! of a cluster can therefore be compared under the same conditions, although they send different
//! messages.

mod distribution;
mod reach;

use std::collections::BTreeMap;

use litemap::LiteMap;
use rustc_hash::FxHashMap;

pub use distribution::Distribution;

use crate::machine::rng::{Purpose, Streams, draw, unit};
pub use crate::scenario::hosts::{HostNumber, Port};
use crate::scenario::{Latency, Network as Links, Scenario};

/// Who opened a connection, and where it leads.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Route {
    pub opener: HostNumber,
    pub acceptor: HostNumber,
    pub port: Port,
}

/// Identifies a fault of links, disks or processors.
pub type FaultNumber = u32;

/// For this long the latency between two hosts stays the same, so that segments sent together
/// arrive together.
const LATENCY_CHANGES_EVERY_US: u64 = 1_000;

/// No ping or vote of the cluster bus is smaller (`CLUSTERMSG_MIN_LEN`).
pub(crate) const BUS_HEADER_BYTES: u32 = 2256;

/// What happens to a segment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Transit {
    /// It arrives at this time, microseconds since the run began.
    Arrives(u64),
    /// It never arrives.
    Lost,
}

/// How a fault degrades a link.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Degradation {
    /// Share of segments that are lost, 0 to 1.
    pub loss: f64,
    /// One-way latency that is added, microseconds.
    pub delay_us: u64,
}

/// The links between all hosts. Times are microseconds since the run began.
#[derive(Clone, Debug)]
pub struct Network {
    /// Zone of each host.
    zones: Vec<u16>,
    zone_count: usize,
    /// For each pair of zones, an index into `distributions`.
    distribution_index: Vec<u16>,
    distributions: Vec<Distribution>,
    latency_key: u64,
    loss_key: u64,
    segment_bytes: u32,
    segment_bytes_between_zones: u32,
    bandwidth_bytes_per_s: Option<u64>,
    /// When each link has sent what it was given; only used with a bandwidth.
    busy_until_us: FxHashMap<(HostNumber, HostNumber), u64>,
    /// How many faults cut each link. A link is a pair of sender and receiver.
    cuts: BTreeMap<(HostNumber, HostNumber), u16>,
    /// What degrades each link, by fault.
    degraded: BTreeMap<(HostNumber, HostNumber), LiteMap<FaultNumber, Degradation>>,
    /// Faults that affect only connections to one port. Empty in most runs.
    routes: BTreeMap<Route, RouteFaults>,
    /// The largest payload that passes a link, by fault.
    segment_limits: BTreeMap<((HostNumber, HostNumber), FaultNumber), u32>,
    powered_off: Vec<bool>,
    /// Links that behave as measured on a real network, instead of by `distributions`.
    measured: FxHashMap<(HostNumber, HostNumber), MeasuredLink>,
}

/// The faults of one connection between two hosts.
#[derive(Clone, Debug, Default)]
struct RouteFaults {
    cuts: u16,
    degraded: LiteMap<FaultNumber, Degradation>,
}

/// How a link behaved in a measurement.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct MeasuredLink {
    /// One-way latency, microseconds.
    pub latency_us: u64,
    /// Share of segments lost, 0 to 1.
    pub loss: f64,
}

impl Network {
    /// The network of a scenario.
    #[must_use]
    pub fn of(scenario: &Scenario, streams: &Streams) -> Self {
        let nodes = scenario.cluster.nodes.iter().map(|node| node.zone);
        let clients = scenario.workload.clients.iter().map(|client| client.zone);
        // The last two hosts are the operator's, and the one that never answers.
        let zones = nodes.chain(clients).map(|zone| zone as u16).chain([0, 0]);
        let zone_count = scenario.cluster.zones.len().max(1);
        let mut network = Self::new(&scenario.network, zone_count, zones.collect(), streams);
        if let Some(nowhere) = network.powered_off.last_mut() {
            *nowhere = true;
        }
        network
    }

    /// A network whose hosts are in the given zones.
    #[must_use]
    pub fn new(links: &Links, zone_count: usize, zones: Vec<u16>, streams: &Streams) -> Self {
        let mut latencies: Vec<Latency> = Vec::new();
        let mut distribution_index = Vec::with_capacity(zone_count * zone_count);
        for from in 0..zone_count {
            for to in 0..zone_count {
                let usual = if from == to {
                    links.within_zone
                } else {
                    links.between_zones
                };
                let pair = (from.min(to), from.max(to));
                let latency = links.pairs.get(&pair).copied().unwrap_or(usual);
                let index = latencies
                    .iter()
                    .position(|&other| other == latency)
                    .unwrap_or_else(|| {
                        latencies.push(latency);
                        latencies.len() - 1
                    });
                distribution_index.push(index as u16);
            }
        }
        let powered_off = vec![false; zones.len()];
        Self {
            zones,
            zone_count,
            distribution_index,
            distributions: latencies.into_iter().map(Distribution::new).collect(),
            latency_key: streams.key(Purpose::Weather),
            loss_key: streams.key(Purpose::Loss),
            segment_bytes: links.mss_bytes.max(1),
            segment_bytes_between_zones: links.mss_between_zones_bytes.max(1),
            bandwidth_bytes_per_s: links.bandwidth_bytes_per_s,
            busy_until_us: FxHashMap::default(),
            cuts: BTreeMap::new(),
            degraded: BTreeMap::new(),
            routes: BTreeMap::new(),
            segment_limits: BTreeMap::new(),
            powered_off,
            measured: FxHashMap::default(),
        }
    }

    /// Whether segments wait until earlier ones are sent. Without a bandwidth, the time of arrival
    /// does not depend on the size of a segment.
    #[must_use]
    pub const fn has_bandwidth(&self) -> bool {
        self.bandwidth_bytes_per_s.is_some()
    }

    /// Largest payload of a segment between two hosts, bytes.
    #[must_use]
    pub fn segment_bytes(&self, one: HostNumber, other: HostNumber) -> u32 {
        if self.zones[usize::from(one)] == self.zones[usize::from(other)] {
            self.segment_bytes
        } else {
            self.segment_bytes_between_zones
        }
    }

    /// Sends a segment with `bytes` of payload. `attempt` is 0 for the first transmission and
    /// different for each retransmission, so that each has its own chance to be lost.
    pub fn send(
        &mut self,
        now_us: u64,
        from: HostNumber,
        to: HostNumber,
        bytes: u64,
        attempt: u8,
    ) -> Transit {
        if self.is_cut(from, to) || self.is_powered_off(from) || self.is_powered_off(to) {
            return Transit::Lost;
        }
        if !self.segment_limits.is_empty() && self.is_too_large((from, to), bytes) {
            return Transit::Lost;
        }
        let measured = self.measured(from, to);
        let mut weather = self.degradation(from, to);
        if let Some(measured) = measured {
            weather.loss = 1.0 - (1.0 - weather.loss) * (1.0 - measured.loss);
        }
        if weather.loss > 0.0 && self.is_lost(now_us, from, to, attempt, weather.loss) {
            return Transit::Lost;
        }
        let sent_us = self.sent_at_us(now_us, from, to, bytes);
        let usual_us = match measured {
            Some(measured) => measured.latency_us,
            None => self.latency_us(now_us, from, to),
        };
        let latency_us = usual_us + weather.delay_us;
        Transit::Arrives(sent_us + latency_us)
    }

    /// Sends a segment of a connection, as [`Self::send`]. `by_opener` says in which direction.
    pub fn send_on(
        &mut self,
        now_us: u64,
        route: Route,
        by_opener: bool,
        bytes: u64,
        attempt: u8,
    ) -> Transit {
        let (from, to) = match by_opener {
            true => (route.opener, route.acceptor),
            false => (route.acceptor, route.opener),
        };
        let transit = self.send(now_us, from, to, bytes, attempt);
        match (transit, self.routes.get(&route)) {
            (Transit::Arrives(at_us), Some(faults)) => {
                let worse = sum(faults.degraded.values());
                let is_lost =
                    worse.loss > 0.0 && self.is_lost(now_us, from, to, attempt, worse.loss);
                match faults.cuts > 0 || is_lost {
                    true => Transit::Lost,
                    false => Transit::Arrives(at_us + worse.delay_us),
                }
            }
            (transit, _) => transit,
        }
    }

    /// One-way latency between two hosts at a time, without faults.
    #[must_use]
    pub fn latency_us(&self, now_us: u64, from: HostNumber, to: HostNumber) -> u64 {
        let zone = |host: HostNumber| usize::from(self.zones[usize::from(host)]);
        let pair = zone(from) * self.zone_count + zone(to);
        let distribution = &self.distributions[usize::from(self.distribution_index[pair])];
        let word = draw(
            self.latency_key,
            link_key(from, to),
            now_us / LATENCY_CHANGES_EVERY_US,
        );
        distribution.at(word)
    }

    fn is_lost(
        &self,
        now_us: u64,
        from: HostNumber,
        to: HostNumber,
        attempt: u8,
        share: f64,
    ) -> bool {
        let time = now_us.wrapping_mul(16).wrapping_add(u64::from(attempt));
        unit(draw(self.loss_key, link_key(from, to), time)) < share
    }

    /// When the last bit of a segment is sent, after all earlier segments on the link.
    fn sent_at_us(&mut self, now_us: u64, from: HostNumber, to: HostNumber, bytes: u64) -> u64 {
        let Some(bytes_per_s) = self.bandwidth_bytes_per_s else {
            return now_us;
        };
        let took_us = (bytes * 1_000_000).div_ceil(bytes_per_s.max(1));
        let busy_until_us = self.busy_until_us.entry((from, to)).or_insert(0);
        *busy_until_us = now_us.max(*busy_until_us) + took_us;
        *busy_until_us
    }
}

/// Faults. Call [`crate::tcp::Connection::poll`] for every connection before you change its links,
/// so that earlier segments still use the old ones.
impl Network {
    /// Drops all segments from one host to another. A link that is cut twice needs two calls of
    /// [`Self::heal`].
    pub fn cut(&mut self, from: HostNumber, to: HostNumber) {
        *self.cuts.entry((from, to)).or_insert(0) += 1;
    }

    /// Ends one [`Self::cut`].
    pub fn heal(&mut self, from: HostNumber, to: HostNumber) {
        if let Some(count) = self.cuts.get_mut(&(from, to)) {
            *count -= 1;
            if *count == 0 {
                self.cuts.remove(&(from, to));
            }
        }
    }

    /// Drops all segments of the connections that a host opens to a port of another one.
    pub fn cut_route(&mut self, route: Route) {
        self.routes.entry(route).or_default().cuts += 1;
    }

    /// Ends one [`Self::cut_route`].
    pub fn heal_route(&mut self, route: Route) {
        if let Some(faults) = self.routes.get_mut(&route) {
            faults.cuts = faults.cuts.saturating_sub(1);
        }
        self.forget_unused_routes();
    }

    /// Degrades the connections that a host opens to a port of another one, in both directions,
    /// until [`Self::restore`] is called for the same fault.
    pub fn degrade_route(&mut self, fault: FaultNumber, route: Route, by: Degradation) {
        let faults = self.routes.entry(route).or_default();
        faults.degraded.insert(fault, by);
    }

    fn forget_unused_routes(&mut self) {
        let is_used = |faults: &RouteFaults| faults.cuts > 0 || !faults.degraded.is_empty();
        self.routes.retain(|_, faults| is_used(faults));
    }

    /// Whether all segments from one host to another are dropped.
    #[must_use]
    pub fn is_cut(&self, from: HostNumber, to: HostNumber) -> bool {
        !self.cuts.is_empty() && self.cuts.contains_key(&(from, to))
    }

    /// Degrades the link from one host to another until [`Self::restore`] is called for the same
    /// fault.
    pub fn degrade(
        &mut self,
        fault: FaultNumber,
        from: HostNumber,
        to: HostNumber,
        by: Degradation,
    ) {
        self.degraded
            .entry((from, to))
            .or_default()
            .insert(fault, by);
    }

    /// Drops segments with a larger payload until [`Self::restore`] is called for the same fault.
    pub fn limit_segments(
        &mut self,
        fault: FaultNumber,
        link: (HostNumber, HostNumber),
        bytes: u32,
    ) {
        self.segment_limits.insert((link, fault), bytes);
    }

    fn is_too_large(&self, link: (HostNumber, HostNumber), bytes: u64) -> bool {
        let faults = (link, 0)..=(link, FaultNumber::MAX);
        (self.segment_limits.range(faults)).any(|(_, most)| bytes > u64::from(*most))
    }

    /// Ends everything that a fault degrades.
    pub fn restore(&mut self, fault: FaultNumber) {
        self.segment_limits.retain(|(_, by), _| *by != fault);
        self.degraded.retain(|_, faults| {
            faults.remove(&fault);
            !faults.is_empty()
        });
        for faults in self.routes.values_mut() {
            faults.degraded.remove(&fault);
        }
        self.forget_unused_routes();
    }

    /// From now on, the link from one host to another behaves as measured.
    pub fn set_measured(&mut self, from: HostNumber, to: HostNumber, link: MeasuredLink) {
        self.measured.insert((from, to), link);
    }

    /// Makes all links behave as in the scenario again.
    pub fn forget_measured(&mut self) {
        self.measured.clear();
    }

    fn measured(&self, from: HostNumber, to: HostNumber) -> Option<MeasuredLink> {
        if self.measured.is_empty() {
            return None;
        }
        self.measured.get(&(from, to)).copied()
    }

    /// Cuts the power of a host, or restores it. A host without power neither sends nor receives.
    pub fn set_powered_off(&mut self, host: HostNumber, powered_off: bool) {
        self.powered_off[usize::from(host)] = powered_off;
    }

    #[must_use]
    pub fn is_powered_off(&self, host: HostNumber) -> bool {
        self.powered_off[usize::from(host)]
    }

    /// The sum of all faults on a link.
    fn degradation(&self, from: HostNumber, to: HostNumber) -> Degradation {
        if self.degraded.is_empty() {
            return sum([]);
        }
        let faults = self.degraded.get(&(from, to));
        sum(faults.into_iter().flat_map(LiteMap::values))
    }
}

/// The effect of several faults together.
fn sum<'a>(faults: impl IntoIterator<Item = &'a Degradation>) -> Degradation {
    let mut sum = Degradation {
        loss: 0.0,
        delay_us: 0,
    };
    for fault in faults {
        sum.loss = 1.0 - (1.0 - sum.loss) * (1.0 - fault.loss);
        sum.delay_us += fault.delay_us;
    }
    sum
}

fn link_key(from: HostNumber, to: HostNumber) -> u64 {
    u64::from(from) << 16 | u64::from(to)
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn constant(latency_us: u64, hosts: usize, segment_bytes: u32) -> Network {
        let latency = Latency::Constant {
            value_us: latency_us as f64,
        };
        let links = Links {
            within_zone: latency,
            between_zones: latency,
            pairs: BTreeMap::new(),
            mss_bytes: segment_bytes,
            mss_between_zones_bytes: segment_bytes,
            bandwidth_bytes_per_s: None,
        };
        Network::new(&links, 1, vec![0; hosts], &Streams::new(1))
    }

    fn three_zones() -> Links {
        Links {
            within_zone: Latency::Normal {
                mean_us: 250.0,
                deviation_us: 50.0,
            },
            between_zones: Latency::Lognormal {
                p50_us: 1_000.0,
                p99_us: 6_000.0,
            },
            pairs: BTreeMap::from([((0, 2), Latency::Constant { value_us: 9_000.0 })]),
            mss_bytes: 65_483,
            mss_between_zones_bytes: 1448,
            bandwidth_bytes_per_s: None,
        }
    }

    #[test]
    fn each_pair_of_zones_has_its_own_latency() {
        let network = Network::new(&three_zones(), 3, vec![0, 0, 1, 2], &Streams::new(3));
        let mean = |from, to| {
            let sum: u64 = (0..1000)
                .map(|ms| network.latency_us(ms * 1000, from, to))
                .sum();
            sum / 1000
        };
        assert!((240..260).contains(&mean(0, 1)), "{}", mean(0, 1));
        assert!((1_200..1_500).contains(&mean(0, 2)), "{}", mean(0, 2));
        assert_eq!((mean(0, 3), mean(3, 1)), (9_000, 9_000));
    }

    #[test]
    fn segments_within_a_zone_and_between_zones_have_their_own_size() {
        let network = Network::new(&three_zones(), 3, vec![0, 0, 1, 2], &Streams::new(3));
        assert_eq!(network.segment_bytes(0, 1), 65_483);
        assert_eq!(network.segment_bytes(1, 2), 1448);
    }

    #[test]
    fn latency_does_not_depend_on_traffic() {
        let links = three_zones();
        let mut busy = Network::new(&links, 3, vec![0, 1, 2], &Streams::new(3));
        let mut calm = busy.clone();
        for at in 0..5_000 {
            busy.send(at, 0, 1, 100, 0);
        }
        assert_eq!(
            busy.send(7_000, 0, 1, 1, 0),
            calm.send(7_000, 0, 1, 1_000, 0)
        );
    }

    #[test]
    fn a_link_cut_twice_heals_when_both_cuts_are_undone() {
        let mut network = constant(100, 2, 1448);
        network.cut(0, 1);
        network.cut(0, 1);
        assert_eq!(
            network.send(5, 1, 0, 1, 0),
            Transit::Arrives(105),
            "the other direction is open"
        );
        network.heal(0, 1);
        assert_eq!(network.send(5, 0, 1, 1, 0), Transit::Lost);
        network.heal(0, 1);
        assert_eq!(network.send(5, 0, 1, 1, 0), Transit::Arrives(105));
    }

    #[test]
    fn a_fault_can_affect_one_connection_between_two_hosts() {
        let mut network = constant(100, 2, 1448);
        let route = |opener, acceptor, port| Route {
            opener,
            acceptor,
            port,
        };
        let broken = route(0, 1, Port::Bus);
        network.cut_route(broken);
        for by_opener in [true, false] {
            assert_eq!(network.send_on(5, broken, by_opener, 1, 0), Transit::Lost);
        }
        for other in [route(1, 0, Port::Bus), route(0, 1, Port::Client)] {
            let transit = network.send_on(5, other, true, 1, 0);
            assert_eq!(transit, Transit::Arrives(105), "{other:?}");
        }
        network.heal_route(broken);
        let by = Degradation {
            loss: 0.0,
            delay_us: 7,
        };
        network.degrade_route(4, broken, by);
        assert_eq!(
            network.send_on(5, broken, false, 1, 0),
            Transit::Arrives(112)
        );
        network.restore(4);
        assert_eq!(
            network.send_on(5, broken, false, 1, 0),
            Transit::Arrives(105)
        );
    }

    #[test]
    fn a_degraded_link_loses_segments_and_adds_latency() {
        let mut network = constant(100, 2, 1448);
        network.degrade(
            4,
            0,
            1,
            Degradation {
                loss: 0.3,
                delay_us: 40_000,
            },
        );
        let lost = (0..10_000)
            .filter(|&at| match network.send(at, 0, 1, 1, 0) {
                Transit::Lost => true,
                Transit::Arrives(arrives) => {
                    assert_eq!(arrives, at + 40_100);
                    false
                }
            })
            .count();
        assert!((2_800..3_200).contains(&lost), "{lost}");
        network.restore(4);
        assert_eq!(network.send(5, 0, 1, 1, 0), Transit::Arrives(105));
    }

    #[test]
    fn a_slow_link_sends_one_segment_after_the_other() {
        let mut network = constant(100, 2, 1448);
        network.bandwidth_bytes_per_s = Some(1_000_000);
        assert_eq!(network.send(0, 0, 1, 1_000, 0), Transit::Arrives(1_100));
        assert_eq!(network.send(10, 0, 1, 500, 0), Transit::Arrives(1_600));
        assert_eq!(network.send(9_000, 0, 1, 500, 0), Transit::Arrives(9_600));
    }

    #[test]
    fn a_host_without_power_neither_sends_nor_receives() {
        let mut network = constant(100, 2, 1448);
        network.set_powered_off(1, true);
        assert_eq!(network.send(0, 0, 1, 1, 0), Transit::Lost);
        assert_eq!(network.send(0, 1, 0, 1, 0), Transit::Lost);
    }
}
