//! What the faults of links share: their keys, and how links are cut and degraded.

use super::prelude::*;
use crate::director::select::Selection;
use crate::log::trace::Event;
use crate::machine::network::{Degradation, HostNumber, Port, Route};

/// With a shorter one, a story does not say that a replica lags.
const NOTABLE_DELAY_US: u64 = 100_000;

pub(super) const PORT: Key = Key::optional("port", Type::Word(&["bus", "client"]));
pub(super) const RANDOM_PORT: (&str, Draw) = ("port", Draw::Word(&["bus", "bus", "client"]));

pub const BETWEEN: Key = Key::optional("between", Type::Pair);
pub const FROM: Key = Key::optional("from", Type::Hosts);
pub const TO: Key = Key::optional("to", Type::Hosts);

/// Reads `between`, or `from` and `to`: the two ends, and whether both directions are meant.
pub fn read_ends(values: &mut Values) -> Option<([Selector; 2], bool)> {
    let mistake = match ["between", "from", "to"].map(|key| values.has(key)) {
        [true, false, false] => return Some((values.pair("between")?, true)),
        [false, true, true] => {
            return Some(([values.selector("from")?, values.selector("to")?], false));
        }
        [true, ..] => Mistake {
            message: "`between` cannot be combined with `from` and `to`",
            at: &[("between", "both directions")],
        },
        [false, ..] => Mistake {
            message: "this fault does not say which links it affects",
            at: &[("between", "missing `between`, or `from` and `to`")],
        },
    };
    values.reject(mistake);
    None
}

/// Says that a fault affects only one port.
pub(super) const fn only(port: Option<Port>) -> &'static str {
    match port {
        None => "",
        Some(Port::Client) => " (client port only)",
        Some(Port::Bus) => " (bus port only)",
    }
}

/// The links from each group of hosts to all later groups.
pub(crate) struct Links {
    groups: Vec<Selection>,
    /// The hosts that the event log names.
    pub(crate) targets: Selection,
    /// Whether the links back are included.
    both_ways: bool,
}

impl Links {
    pub(super) fn among(groups: Vec<Selection>, both_ways: bool) -> Self {
        let mut targets = Selection::default();
        groups.iter().for_each(|group| targets.add(group.clone()));
        Self {
            groups,
            targets,
            both_ways,
        }
    }

    /// The links between some hosts and all others, which do not count as targets.
    pub(super) fn around(targets: Selection, stage: &Stage<'_, '_>) -> Self {
        let mut others = stage.all_hosts();
        others.remove(&targets);
        Self {
            groups: vec![targets.clone(), others],
            targets,
            both_ways: true,
        }
    }

    pub(crate) fn select(
        [from, to]: [&Selector; 2],
        both_ways: bool,
        stage: &Stage<'_, '_>,
    ) -> Result<Self, Sentence> {
        let from = stage.select(from)?;
        Ok(match *to == Selector::Rest {
            true => Self {
                both_ways,
                ..Self::around(from, stage)
            },
            false => Self::among(vec![from, stage.select(to)?], both_ways),
        })
    }

    /// Sender and receiver of each link. `nodes` is the size of the cluster.
    pub(crate) fn pairs(&self, nodes: u16) -> Vec<(HostNumber, HostNumber)> {
        let hosts: Vec<_> = self
            .groups
            .iter()
            .map(|it| it.hosts(nodes.into()))
            .collect();
        let mut pairs = Vec::new();
        for (index, senders) in hosts.iter().enumerate() {
            for receivers in &hosts[index + 1..] {
                for &from in senders {
                    for &to in receivers.iter().filter(|to| **to != from) {
                        pairs.push((from, to));
                        pairs.extend(self.both_ways.then_some((to, from)));
                    }
                }
            }
        }
        pairs
    }

    /// What a fault affects: whole links, or with a port the connections that senders open to it.
    fn affected(
        &self,
        port: Option<Port>,
        nodes: u16,
    ) -> (Vec<(HostNumber, HostNumber)>, Vec<Route>) {
        let pairs = self.pairs(nodes);
        let Some(port) = port else {
            return (pairs, Vec::new());
        };
        let routes = pairs
            .into_iter()
            .filter(|&(from, to)| to < nodes && (port == Port::Client || from < nodes))
            .map(|(opener, acceptor)| Route {
                opener,
                acceptor,
                port,
            });
        (Vec::new(), routes.collect())
    }

    pub(super) fn cut(
        self,
        fault: &dyn Fault,
        port: Option<Port>,
        stage: &mut Stage<'_, '_>,
    ) -> Begun {
        let (pairs, routes) = self.affected(port, stage.node_count());
        if pairs.is_empty() && routes.is_empty() {
            return Err("there is no link between those it selects".into());
        }
        // The log lists links without any messages of the cluster bus. If one of the two connections
        // between two nodes is left, they still hear each other.
        let silent = match self.both_ways && port == Some(Port::Bus) {
            true => routes.iter().map(|it| (it.opener, it.acceptor)).collect(),
            false => pairs.clone(),
        };
        stage.record_as(fault.kind(), fault, &self.targets, silent)?;
        if let ([from, to], Some(Port::Bus), false) = (&self.groups[..], port, self.both_ways) {
            let [from, to] = [from, to].map(|end| end.nodes.iter().copied().collect());
            stage
                .director
                .record(stage.now_us, Event::BusPortBlocked { from, to });
        }
        stage.world.change_network(&mut |network| {
            pairs.iter().for_each(|&(from, to)| network.cut(from, to));
            routes.iter().for_each(|&route| network.cut_route(route));
        });
        Ending::undo(move |stage| {
            stage.world.change_network(&mut |network| {
                pairs.iter().for_each(|&(from, to)| network.heal(from, to));
                routes.iter().for_each(|&route| network.heal_route(route));
            });
        })
    }

    fn record_delay(&self, delay_us: u64, stage: &Stage<'_, '_>) {
        let [one, other] = &self.groups[..] else {
            return;
        };
        for ends in [[one, other]]
            .into_iter()
            .chain(self.both_ways.then_some([other, one]))
        {
            let [from, to] = ends.map(|end| end.nodes.iter().copied().collect());
            stage
                .director
                .record(stage.now_us, Event::Delayed { from, to, delay_us });
        }
    }

    pub(super) fn degrade(
        self,
        fault: &dyn Fault,
        by: Degradation,
        port: Option<Port>,
        stage: &mut Stage<'_, '_>,
    ) -> Begun {
        stage.record(fault, &self.targets)?;
        if port.is_none() && by.delay_us >= NOTABLE_DELAY_US && !stage.is_weather() {
            self.record_delay(by.delay_us, stage);
        }
        let (pairs, routes) = self.affected(port, stage.node_count());
        let number = stage.number();
        stage.world.change_network(&mut |network| {
            for &(from, to) in &pairs {
                network.degrade(number, from, to, by);
            }
            for &route in &routes {
                network.degrade_route(number, route, by);
            }
        });
        Ending::undo(move |stage| stage.world.change_network(&mut |it| it.restore(number)))
    }
}
