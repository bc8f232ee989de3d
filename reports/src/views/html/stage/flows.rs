//! Where the writes of each client go: to which node of a row, or to none.
//!
//! A change lies between two writes. We show it when an outage begins or ends in that time, or else right after the first write.
//! So the picture at an event already has its effect. A rare writer shows it late.

use std::collections::BTreeSet;

use litemap::LiteMap;
use redrill_sim::trace::{ClientNumber, Event, NodeNumber, Outcome};
use serde::Serialize;
use tiny_sort::stable::sort_by_key;

use super::seats::Seats;
use crate::history::{History, NOTABLE_US, Span};

/// Bad links change a flow with each few writes. With more changes, the picture has no flows.
const MOST_CHANGES: usize = 5000;

/// A change is shown at most so long before the write that proves it.
pub(super) const EARLY_US: u64 = 300_000;

#[derive(Clone, Copy, Serialize)]
struct Change {
    us: u64,
    client: ClientNumber,
    row: usize,
    /// `None`: the write has failed.
    node: Option<NodeNumber>,
}

/// In the order of their times. The folded row has none.
#[derive(Default, Serialize)]
pub(super) struct Flows(Vec<Change>);

impl Flows {
    pub(super) fn of(history: &History<'_>, seats: &Seats<'_>) -> Self {
        let mut changes = Vec::new();
        let mut last: LiteMap<(ClientNumber, usize), Change> = LiteMap::new();
        for record in &history.trace.records {
            let Event::Operation(operation) = &record.event else {
                continue;
            };
            let us = operation.issued_us;
            let shard = operation
                .write
                .and_then(|_| history.slots.shard_of_slot(operation.slot, us));
            let Some(row) = shard.and_then(|shard| seats.shown.binary_search(&shard).ok()) else {
                continue;
            };
            let client = operation.client;
            let node = operation.node.filter(|_| operation.outcome == Outcome::Ok);
            let before = last.get(&(client, row)).copied();
            // A timeout is logged after the successes that were sent later.
            if before.is_some_and(|before| before.us > us) {
                continue;
            }
            let change = Change {
                us,
                client,
                row,
                node,
            };
            last.insert((client, row), change);
            if before.is_none_or(|before| before.node != node) {
                let since_us = before.map_or(0, |before| before.us + 1);
                let early_us = since_us.max(us.saturating_sub(EARLY_US));
                let us = at_border(history, seats.shown[row], Span::new(early_us, record.at_us));
                let latest = changes
                    .iter()
                    .rfind(|earlier: &&Change| (earlier.client, earlier.row) == (client, row));
                let us = latest.map_or(us, |latest| us.max(latest.us));
                changes.push(Change { us, ..change });
            }
            if changes.len() > MOST_CHANGES {
                return Self::default();
            }
        }
        sort_by_key(&mut changes, |change| change.us);
        Self(changes)
    }

    /// The notable times in which the writes of a client to a row failed.
    pub(super) fn failures(&self, row: usize, end_us: u64) -> Vec<(Span, ClientNumber)> {
        let own = || self.0.iter().filter(|change| change.row == row);
        let clients: BTreeSet<ClientNumber> = own().map(|change| change.client).collect();
        let mut all = Vec::new();
        for client in clients {
            let mut changes = own().filter(|change| change.client == client).peekable();
            while let Some(change) = changes.next() {
                let to_us = changes.peek().map_or(end_us, |next| next.us.min(end_us));
                if change.node.is_none() && to_us >= change.us + NOTABLE_US {
                    all.push((Span::new(change.us, to_us), client));
                }
            }
        }
        all
    }
}

/// The first start or end of an outage of this shard in a span, or else the start of the span.
fn at_border(history: &History<'_>, shard: NodeNumber, span: Span) -> u64 {
    let own = history
        .outages
        .iter()
        .filter(|outage| outage.shard == shard);
    let borders = own.flat_map(|outage| [outage.span.from_us, outage.span.to_us]);
    borders
        .filter(|us| span.contains(*us))
        .min()
        .unwrap_or(span.from_us)
}
