//! Where the writes of each client go: to which node of a row, or to none.
//!
//! A change lies between two writes. We show it when an outage begins or ends in that time, or else right after the first write.
//! So the picture at an event already has its effect. A rare writer shows it late.

use redrill_sim::trace::Access;
use std::collections::BTreeSet;

use litemap::LiteMap;
use redrill_sim::trace::{ClientNumber, Event, NodeNumber, Operation, Outcome};
use serde::Serialize;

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

/// The latest write of one client to one row.
#[derive(Clone, Copy)]
struct Latest {
    issued_us: u64,
    node: Option<NodeNumber>,
    /// The time of its last change.
    changed_us: u64,
}

impl Flows {
    pub(super) fn of(history: &History<'_>, seats: &Seats<'_>) -> Self {
        let borders: Vec<_> = seats
            .shown
            .iter()
            .map(|shard| borders(history, *shard))
            .collect();
        let mut changes = Vec::new();
        let mut latest: LiteMap<(ClientNumber, usize), Latest> = LiteMap::new();
        for (_, record) in history.trace.ordered_records() {
            let Event::Operation(
                write @ Operation {
                    access: Access::Write(_),
                    client,
                    issued_us,
                    ..
                },
            ) = &record.event
            else {
                continue;
            };
            let (client, issued_us) = (*client, *issued_us);
            let shard = history.slots.shard_of_slot(write.slot, issued_us);
            let Some(row) = shard.and_then(|shard| seats.shown.binary_search(&shard).ok()) else {
                continue;
            };
            let node = if write.outcome == Outcome::Ok {
                write.node
            } else {
                None
            };
            let first_border = |from_us: u64| {
                let border = borders[row].range(from_us..).next();
                border.copied().filter(|us| *us <= record.at_us)
            };
            let early_us = issued_us.saturating_sub(EARLY_US);
            let before = latest.get(&(client, row));
            let changed_us = match before {
                // A timeout is logged after the successes that were sent later.
                Some(before) if before.issued_us > issued_us => continue,
                Some(before) if before.node == node => before.changed_us,
                Some(before) => {
                    let from_us = early_us.max(before.issued_us + 1);
                    // A write that was sent into a partition gets through when that is over.
                    let recovers = before.node.is_none();
                    let otherwise_us = if recovers { record.at_us } else { from_us };
                    first_border(from_us)
                        .unwrap_or(otherwise_us)
                        .max(before.changed_us)
                }
                None => first_border(early_us).unwrap_or(early_us),
            };
            if before.is_none_or(|before| before.node != node) {
                changes.push(Change {
                    us: changed_us,
                    client,
                    row,
                    node,
                });
            }
            latest.insert(
                (client, row),
                Latest {
                    issued_us,
                    node,
                    changed_us,
                },
            );
            if changes.len() > MOST_CHANGES {
                return Self::default();
            }
        }
        changes.sort_by_key(|change| change.us);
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

/// The starts and the ends of the outages of a shard.
fn borders(history: &History<'_>, shard: NodeNumber) -> BTreeSet<u64> {
    let own = history
        .outages
        .iter()
        .filter(|outage| outage.shard == shard);
    own.flat_map(|outage| [outage.span.from_us, outage.span.to_us])
        .collect()
}
