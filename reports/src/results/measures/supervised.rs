//! What a supervisor has done that a reader would not expect: stops by probes, kills, and pods without a host.

use litemap::LiteMap;
use redrill_sim::log::supervised::{Happening, Supervised};
use redrill_sim::trace::{NodeNumber, Record};

use crate::history::{RunTimes, Span};
use crate::results::facts::{Aside, Trouble};

const BRIEF_US: u64 = 30_000_000;

pub(super) fn find(records: &[Record], times: &RunTimes) -> Vec<Aside> {
    let mut by_node: LiteMap<NodeNumber, Vec<(u64, &Supervised)>> = LiteMap::new();
    for record in records {
        if let Some(it) = record.event.supervised() {
            by_node.entry(it.node).or_default().push((record.at_us, it));
        }
    }
    let kinds = [
        (Happening::ProbeFailed, Happening::Ready),
        (Happening::Killed, Happening::Ready),
        (Happening::Pending, Happening::Scheduled),
    ];
    let each = by_node
        .iter()
        .flat_map(|of_node| kinds.map(|kind| (of_node, kind)));
    let found = each.filter_map(|((node, all), (what, ends))| {
        let meant = Vec::from_iter(all.iter().filter(|it| it.1.what == what));
        let ((from_us, first), (last_us, _)) = (meant.first()?, meant.last()?);
        let end = all.iter().find(|it| it.0 >= *last_us && it.1.what == ends);
        let span = Span::new(*from_us, end.map_or(times.ended_us, |(at_us, _)| *at_us));
        let is_pending = what == Happening::Pending;
        // An ordered set always waits a little.
        let is_brief = end.is_some() && is_pending && span.length_us() < BRIEF_US;
        let trouble = Trouble::Supervised {
            node: *node,
            words: first.words.clone(),
            times: meant.len(),
            is_pending,
            has_ended: end.is_some(),
        };
        (!is_brief).then_some(Aside { span, trouble })
    });
    found.collect()
}
