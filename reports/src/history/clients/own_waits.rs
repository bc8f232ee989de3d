//! The part of a program's gap that is its own fault. A hunt causes long outages on purpose, so it limits only that part.

use std::collections::BTreeSet;

use redrill_sim::trace::{ClientNumber, NodeNumber};
use rustc_hash::FxHashMap;

use crate::history::{History, Span};

impl History<'_> {
    /// The longest time in which one program had no success with a shard, although nothing kept it from one. `None` unless
    /// the history is that of a program.
    pub(crate) fn longest_own_wait_us(&self, is_write: bool) -> Option<u64> {
        let client = self.part.client?;
        let info = self.trace.header.clients.get(usize::from(client))?;
        let mut hindrances = info.is_program.then(|| self.hindrances(client))?;
        hindrances.push(Span::since(self.times.load_end_us()));
        hindrances.sort_by_key(|span| span.from_us);
        let mut free = Vec::new();
        let mut from_us = 0;
        for hindrance in hindrances {
            free.extend(
                (from_us < hindrance.from_us).then(|| Span::new(from_us, hindrance.from_us)),
            );
            from_us = from_us.max(hindrance.to_us);
        }
        let own_parts = self.waits(is_write).flat_map(|wait| {
            let first = free.partition_point(|span| span.to_us <= wait.from_us);
            let during = free[first..]
                .iter()
                .take_while(move |span| span.from_us < wait.to_us);
            during.map(move |span| span.within(wait).length_us())
        });
        own_parts.max()
    }

    /// A program with one thread waits for any shard, so those of all shards count.
    fn hindrances(&self, client: ClientNumber) -> Vec<Span> {
        let mut all: Vec<Span> = self.outages.iter().map(|outage| outage.span).collect();
        let faults = self.nodes.faults.sources.values().filter(|(fault, _)| {
            let hits_program = fault
                .targets(self.trace)
                .is_some_and(|targets| targets.clients.contains(&client));
            // A cut matters only while the node behind it is a master.
            hits_program && !fault.kind.affects_links()
        });
        all.extend(faults.map(|(_, active)| *active));
        let cuts = self.cuts_of(client);
        for interval in self.slots.ranges().flat_map(|range| self.intervals(range)) {
            let own = cuts
                .iter()
                .filter(|(node, cut)| *node == interval.node && cut.overlaps(interval.span));
            all.extend(own.map(|(_, cut)| cut.within(interval.span)));
        }
        all
    }

    /// The times in which a client had no contact with a node.
    fn cuts_of(&self, client: ClientNumber) -> Vec<(NodeNumber, Span)> {
        let nodes = self.trace.header.nodes.len() as NodeNumber;
        let (mut unreachable, mut since_us) = (BTreeSet::new(), FxHashMap::default());
        let mut cuts = Vec::new();
        for record in &self.trace.records {
            if !record.event.update_unreachable(&mut unreachable) {
                continue;
            }
            for node in 0..nodes {
                if unreachable.contains(&(nodes + client, node)) {
                    since_us.entry(node).or_insert(record.at_us);
                } else if let Some(from_us) = since_us.remove(&node) {
                    cuts.push((node, Span::new(from_us, record.at_us)));
                }
            }
        }
        cuts.extend(
            since_us
                .into_iter()
                .map(|(node, from_us)| (node, Span::since(from_us))),
        );
        cuts
    }
}
