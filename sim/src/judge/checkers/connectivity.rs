//! Which nodes can reach each other, given the processes that run and the links that are cut.

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;

use crate::judge::succession::quorum;
use crate::log::contact::{ContactChange, Pair};
use crate::log::trace::{ClientNumber, FaultKind, FaultSource, FaultTargets, NodeNumber};

/// Tracks running processes and cut links.
#[derive(Debug)]
pub struct Connectivity {
    nodes: Vec<Host>,
    /// Since when each pair has had no contact on the bus.
    cuts: IndexMap<Pair, u64, FxBuildHasher>,
    active: Vec<ActiveFault>,
    version: u64,
}

#[derive(Clone, Copy, Debug)]
struct Host {
    running: bool,
    /// When `running` last changed.
    since_us: u64,
    /// When the node last started, resumed, or had a cut link repaired. Its connections need some
    /// time after that.
    last_recovered_us: u64,
    /// Until when data may still be on its way that was sent during a cut.
    resumes_by_us: u64,
    clock_was_moved: bool,
    /// When the last fault ended that can block its event loop.
    unblocked_us: u64,
}

/// A fault that has begun and not ended.
#[derive(Clone, Debug)]
pub struct ActiveFault {
    pub source: FaultSource,
    pub fault: FaultKind,
    pub nodes: Vec<NodeNumber>,
    pub began_us: u64,
    /// The links that it cuts, as in [`FaultTargets::cut`].
    cut: Vec<(u16, u16)>,
    /// Who can no longer reach whose client port because of this fault, if it [leaves the bus](Self::leaves_bus).
    client_cut: Vec<Pair>,
}

impl ActiveFault {
    /// Whether it cuts connections, but no messages of the cluster bus.
    fn leaves_bus(&self) -> bool {
        self.fault.may_cut_client_port() && self.cut.is_empty()
    }
}

impl Connectivity {
    pub(super) fn new(count: usize) -> Self {
        let host = Host {
            running: true,
            since_us: 0,
            last_recovered_us: 0,
            resumes_by_us: 0,
            clock_was_moved: false,
            unblocked_us: 0,
        };
        Self {
            nodes: vec![host; count],
            cuts: IndexMap::default(),
            active: Vec::new(),
            version: 0,
        }
    }

    /// Changes whenever anything here changes. Checkers compare it to skip work.
    #[must_use]
    pub const fn version(&self) -> u64 {
        self.version
    }

    #[must_use]
    pub fn active(&self) -> &[ActiveFault] {
        &self.active
    }

    /// Whether any link between nodes is cut.
    #[must_use]
    pub fn has_cuts(&self) -> bool {
        !self.cuts.is_empty()
    }

    /// Whether the wall clock of a node was ever moved. Its deadlines cannot be checked then.
    #[must_use]
    pub fn clock_was_moved(&self, node: NodeNumber) -> bool {
        self.nodes
            .get(usize::from(node))
            .is_some_and(|host| host.clock_was_moved)
    }

    /// Since when a node has run without a pause or a fault that can block its event loop; `None` if it does not, or if
    /// its clock was ever moved.
    pub(super) fn steady_since_us(&self, node: NodeNumber) -> Option<u64> {
        let host = self.nodes.get(usize::from(node))?;
        let blocks = |it: &ActiveFault| it.fault.may_block_event_loop() && it.nodes.contains(&node);
        let is_steady = host.running && !host.clock_was_moved && !self.active.iter().any(blocks);
        is_steady.then_some(host.since_us.max(host.unblocked_us))
    }

    /// When a node last started, resumed, or had a cut link repaired.
    #[must_use]
    pub fn last_recovered_us(&self, node: NodeNumber) -> u64 {
        self.nodes
            .get(usize::from(node))
            .map_or(0, |host| host.last_recovered_us)
    }

    /// Until when a connection that survived a cut may deliver nothing. TCP doubles the time between retransmits, so
    /// the next one can take as long as the cut did.
    #[must_use]
    pub fn resumes_by_us(&self, node: NodeNumber) -> u64 {
        (self.nodes.get(usize::from(node))).map_or(0, |host| host.resumes_by_us)
    }

    #[must_use]
    pub fn is_running(&self, node: NodeNumber) -> bool {
        self.nodes
            .get(usize::from(node))
            .is_some_and(|host| host.running)
    }

    /// Whether messages from `from` arrive at `to`. Both must be running.
    #[must_use]
    pub fn receives_from(&self, to: NodeNumber, from: NodeNumber) -> bool {
        self.is_running(to) && self.is_running(from) && !self.cuts.contains_key(&(from, to))
    }

    /// Whether two nodes are running and messages pass in both directions.
    #[must_use]
    pub fn are_connected(&self, one: NodeNumber, other: NodeNumber) -> bool {
        self.receives_from(one, other) && self.receives_from(other, one)
    }

    /// Whether the network drops their messages in any direction, also if one of them does not run.
    #[must_use]
    pub fn is_cut(&self, one: NodeNumber, other: NodeNumber) -> bool {
        self.cuts.contains_key(&(one, other)) || self.cuts.contains_key(&(other, one))
    }

    /// When `to` last received something from `from`; `None` if messages still arrive, or if `to`
    /// is not running. Time in which `to` was not running does not count, because it could not
    /// notice the silence.
    #[must_use]
    pub fn silent_since_us(&self, to: NodeNumber, from: NodeNumber) -> Option<u64> {
        let listener = self
            .nodes
            .get(usize::from(to))
            .filter(|host| host.running)?;
        let speaker = self.nodes.get(usize::from(from))?;
        let stopped = (!speaker.running).then_some(speaker.since_us);
        let cut = self.cuts.get(&(from, to)).copied();
        let silent = match (stopped, cut) {
            (Some(stopped), Some(cut)) => stopped.min(cut),
            (Some(since), None) | (None, Some(since)) => since,
            (None, None) => return None,
        };
        Some(silent.max(listener.since_us))
    }

    /// Since when a node has had contact with less than a quorum of `voters` (which includes
    /// itself); `None` if it has a quorum.
    ///
    /// Contact through other nodes counts: gossip carries pong times, and a node that trusts them
    /// delays its own ping. The result is also `None` if the clock of any node in contact was
    /// moved.
    #[must_use]
    pub fn minority_since_us(&self, node: NodeNumber, voters: &[NodeNumber]) -> Option<u64> {
        let silent: Vec<NodeNumber> = voters
            .iter()
            .copied()
            .filter(|voter| *voter != node && self.silent_since_us(node, *voter).is_some())
            .collect();
        let quorum = quorum(voters.len());
        let enough_silent = voters.len() + 1 - quorum;
        if silent.len() < enough_silent {
            return None;
        }
        let heard = self.senders_reaching(node);
        if heard.iter().any(|node| self.clock_was_moved(*node)) {
            return None;
        }
        let mut since: Vec<u64> = silent
            .into_iter()
            .filter(|voter| !heard.contains(voter))
            .filter_map(|voter| {
                heard
                    .iter()
                    .map(|listener| self.silent_since_us(*listener, voter))
                    .max()
                    .flatten()
            })
            .collect();
        since.sort_unstable();
        since.get(enough_silent - 1).copied()
    }

    /// The node itself and all nodes whose messages reach it directly or through others.
    fn senders_reaching(&self, node: NodeNumber) -> Vec<NodeNumber> {
        let mut heard = vec![node];
        let mut next = 0;
        while let Some(listener) = heard.get(next).copied() {
            for speaker in 0..self.nodes.len() as NodeNumber {
                if !heard.contains(&speaker) && self.receives_from(listener, speaker) {
                    heard.push(speaker);
                }
            }
            next += 1;
        }
        heard
    }

    /// The clients that cannot exchange messages with a node in both directions, ascending.
    #[must_use]
    pub fn clients_cut_from(&self, node: NodeNumber) -> Vec<ClientNumber> {
        let nodes = self.nodes.len() as u16;
        let mut clients: Vec<ClientNumber> = self
            .active
            .iter()
            .flat_map(|fault| &fault.cut)
            .filter_map(|(from, to)| match (*from == node, *to == node) {
                (true, _) => to.checked_sub(nodes),
                (_, true) => from.checked_sub(nodes),
                (false, false) => None,
            })
            .collect();
        clients.sort_unstable();
        clients.dedup();
        clients
    }

    /// The last active fault that cuts a link of this node, or else the last one that disturbs its links in another way. Of
    /// faults that began together, it is the one that cuts most.
    #[must_use]
    pub fn cut_by(&self, node: NodeNumber) -> Option<FaultSource> {
        let is_own = |(from, to): &&Pair| *from == node || *to == node;
        let faults = self.active.iter().filter_map(|fault| {
            let cuts = fault.cut.iter().filter(is_own).count();
            let disturbs = fault.fault.affects_links() && fault.nodes.contains(&node);
            (cuts > 0 || disturbs).then_some((fault, cuts))
        });
        let last = faults.max_by_key(|(fault, cuts)| (*cuts > 0, fault.began_us, *cuts));
        last.map(|(fault, _)| fault.source)
    }

    /// The last active fault that has cut the connections between the client ports of these two nodes.
    #[must_use]
    pub fn cut_between(&self, one: NodeNumber, other: NodeNumber) -> Option<FaultSource> {
        let has_pair =
            |pairs: &[Pair]| pairs.contains(&(one, other)) || pairs.contains(&(other, one));
        let separating = self.active.iter().filter(|fault| {
            fault.fault.may_cut_client_port()
                && (has_pair(&fault.cut) || has_pair(&fault.client_cut))
        });
        let last = separating.max_by_key(|fault| fault.began_us);
        last.map(|fault| fault.source)
    }

    /// The log has this right after the beginning of the fault that causes it.
    pub(super) fn client_contact_lost(&mut self, lost: &[Pair], at_us: u64) {
        if let Some(fault) = self.active.last_mut()
            && fault.began_us == at_us
            && fault.leaves_bus()
        {
            fault.client_cut.extend(lost);
        }
    }

    pub(super) fn contact_changed(&mut self, change: &ContactChange, at_us: u64) {
        self.cuts
            .extend(change.lost.iter().map(|pair| (*pair, at_us)));
        for pair in &change.regained {
            let lasted_us = at_us.saturating_sub(self.cuts.swap_remove(pair).unwrap_or(at_us));
            for node in [pair.0, pair.1] {
                if let Some(host) = self.nodes.get_mut(usize::from(node)) {
                    host.last_recovered_us = at_us;
                    host.resumes_by_us = host.resumes_by_us.max(at_us + lasted_us);
                }
            }
        }
        self.version += 1;
    }

    pub(super) fn process_changed(&mut self, node: NodeNumber, running: bool, at_us: u64) {
        let Some(host) = self.nodes.get_mut(usize::from(node)) else {
            return;
        };
        if host.running != running {
            host.since_us = at_us;
        }
        host.running = running;
        if running {
            host.since_us = at_us;
            host.last_recovered_us = at_us;
        }
        self.version += 1;
    }

    pub(super) fn fault_began(
        &mut self,
        source: FaultSource,
        fault: FaultKind,
        targets: &FaultTargets,
        at_us: u64,
    ) {
        if fault.moves_clocks() {
            for node in &targets.nodes {
                if let Some(host) = self.nodes.get_mut(usize::from(*node)) {
                    host.clock_was_moved = true;
                }
            }
        }
        self.active.push(ActiveFault {
            source,
            fault,
            nodes: targets.nodes.to_vec(),
            began_us: at_us,
            cut: targets.cut.to_vec(),
            client_cut: Vec::new(),
        });
        self.version += 1;
    }

    pub(super) fn fault_ended(&mut self, source: FaultSource, at_us: u64) {
        self.version += 1;
        while let Some(index) = self.active.iter().position(|fault| fault.source == source) {
            let ended = self.active.swap_remove(index);
            for node in &ended.nodes {
                let Some(host) = self.nodes.get_mut(usize::from(*node)) else {
                    continue;
                };
                if ended.leaves_bus() {
                    host.resumes_by_us = host.resumes_by_us.max(2 * at_us - ended.began_us);
                }
                if ended.fault.slows_connections() {
                    host.last_recovered_us = at_us;
                }
                if ended.fault.may_block_event_loop() {
                    host.unblocked_us = at_us;
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    use crate::machine::network::Port;

    fn both_ways(one: &[u16], other: &[u16]) -> Vec<(u16, u16)> {
        let pairs = |from: &[u16], to: &[u16]| -> Vec<(u16, u16)> {
            from.iter()
                .flat_map(|from| to.iter().map(|to| (*from, *to)))
                .collect()
        };
        [pairs(one, other), pairs(other, one)].concat()
    }

    fn change(lost: Vec<Pair>, regained: Vec<Pair>) -> ContactChange {
        ContactChange {
            port: Port::Bus,
            lost,
            regained,
        }
    }

    #[test]
    fn a_master_is_in_a_minority_from_the_moment_it_is_cut_off() {
        let mut connectivity = Connectivity::new(3);
        connectivity.contact_changed(&change(both_ways(&[0], &[1, 2]), vec![]), 1000);
        assert_eq!(connectivity.minority_since_us(0, &[0, 1, 2]), Some(1000));
        assert_eq!(connectivity.minority_since_us(1, &[0, 1, 2]), None);
        connectivity.contact_changed(&change(vec![], both_ways(&[0], &[1, 2])), 5000);
        assert_eq!(connectivity.minority_since_us(0, &[0, 1, 2]), None);
        assert_eq!(connectivity.last_recovered_us(0), 5000);
    }

    #[test]
    fn a_node_that_reaches_the_others_through_a_third_is_not_in_a_minority() {
        let mut connectivity = Connectivity::new(4);
        connectivity.contact_changed(&change(both_ways(&[0], &[1, 2]), vec![]), 1000);
        assert_eq!(connectivity.minority_since_us(0, &[0, 1, 2]), None);
    }

    #[test]
    fn silence_counts_from_the_end_of_a_stall() {
        let mut connectivity = Connectivity::new(3);
        connectivity.process_changed(0, false, 500);
        connectivity.contact_changed(&change(both_ways(&[0], &[1, 2]), vec![]), 1000);
        connectivity.process_changed(0, true, 9000);
        assert_eq!(connectivity.minority_since_us(0, &[0, 1, 2]), Some(9000));
    }
}
