//! Decides which nodes of a drill get which record.

use redrill_sim::scenario::{Cluster, NodeSpec};
use redrill_sim::trace::NodeNumber;
use rustc_hash::FxHashMap;

use super::records::Record;

/// The nodes with one IP address. They are paused together.
#[derive(Debug)]
pub(super) struct Host {
    pub(super) nodes: Vec<NodeNumber>,
    /// The names, addresses and host names of its nodes. The first one is for messages.
    pub(super) names: Vec<String>,
    /// Index of its record.
    pub(super) record: usize,
    pub(super) fit: Fit,
}

/// Why a host has its record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Fit {
    /// They have a name or an address in common.
    Own,
    /// Both were left over.
    Guessed,
    /// It is the record of another host.
    Borrowed,
}

/// `records` must not be empty.
pub(super) fn assign(cluster: &Cluster, records: &[Record]) -> Vec<Host> {
    let mut hosts = hosts(cluster, records);
    let mut is_used = vec![false; records.len()];
    for host in &mut hosts {
        let has = |name: &str| host.names.iter().any(|it| it.eq_ignore_ascii_case(name));
        // Names come first, because containers on different hosts can have the same address.
        let by_name = records.iter().position(|it| has(&it.name));
        if let Some(own) = by_name.or_else(|| records.iter().position(|it| it.names().any(has))) {
            (host.record, host.fit, is_used[own]) = (own, Fit::Own, true);
        }
    }
    let unused = (0..records.len()).filter(|record| !is_used[*record]);
    let borrowed = (0..records.len())
        .cycle()
        .map(|record| (record, Fit::Borrowed));
    let offers = unused.map(|record| (record, Fit::Guessed)).chain(borrowed);
    for (host, offer) in hosts.iter_mut().filter(|it| it.fit != Fit::Own).zip(offers) {
        (host.record, host.fit) = offer;
    }
    hosts
}

/// The hosts of a cluster. If two nodes have records with their names, they are two hosts even with the same address.
fn hosts(cluster: &Cluster, records: &[Record]) -> Vec<Host> {
    let is_recorded = |name: &String| records.iter().any(|it| it.name.eq_ignore_ascii_case(name));
    let (mut hosts, mut by_ip) = (Vec::<Host>::new(), FxHashMap::default());
    for (number, node) in (0..).zip(&cluster.nodes) {
        let index = node.ip.map(|ip| *by_ip.entry(ip).or_insert(hosts.len()));
        match index.and_then(|index| hosts.get_mut(index)) {
            Some(host) if !(is_recorded(&node.name) && host.names.iter().any(is_recorded)) => {
                host.nodes.push(number);
                host.names.extend(names(node));
            }
            Some(_) | None => hosts.push(Host {
                nodes: vec![number],
                names: names(node),
                record: 0,
                fit: Fit::Borrowed,
            }),
        }
    }
    hosts
}

fn names(node: &NodeSpec) -> Vec<String> {
    let mut names = vec![node.name.clone()];
    names.extend(node.ip.map(|ip| ip.to_string()));
    let hostname = node
        .config
        .as_ref()
        .and_then(|it| it.announce_hostname.as_deref());
    if let Some(hostname) = hostname {
        names.push(hostname.to_owned());
        names.extend(hostname.split_once('.').map(|(short, _)| short.to_owned()));
    }
    names
}
