//! Finds the hosts between which nothing passes, whichever faults cause that.

use std::collections::BTreeSet;

use super::{BUS_HEADER_BYTES, Network, Port, Route, sum};
use crate::log::contact::{Pair, Reach};

impl Reach for Network {
    /// This looks only at links with a fault.
    fn without_contact(&self, port: Port) -> BTreeSet<Pair> {
        let routes = self.routes.keys().map(|it| (it.opener, it.acceptor));
        let faulty = self
            .cuts
            .keys()
            .chain(self.degraded.keys())
            .chain(self.segment_limits.keys().map(|(link, _)| link))
            .copied()
            .chain(routes);
        let both_ways = faulty.flat_map(|(one, other)| [(one, other), (other, one)]);
        both_ways
            .filter(|&pair| !self.has_contact(pair, port))
            .collect()
    }
}

impl Network {
    fn has_contact(&self, (from, to): Pair, port: Port) -> bool {
        let delivers = |from, to| !self.is_cut(from, to) && self.degradation(from, to).loss < 1.0;
        let is_open = |opener, acceptor| {
            let faults = self.routes.get(&Route {
                opener,
                acceptor,
                port,
            });
            faults.is_none_or(|it| it.cuts == 0 && sum(it.degraded.values()).loss < 1.0)
        };
        let ping_bytes = BUS_HEADER_BYTES.min(self.segment_bytes(from, to));
        match port {
            Port::Bus if self.is_too_large((from, to), ping_bytes.into()) => false,
            Port::Bus => delivers(from, to) && (is_open(from, to) || is_open(to, from)),
            Port::Client => delivers(from, to) && delivers(to, from) && is_open(from, to),
        }
    }
}
