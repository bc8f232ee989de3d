//! One pass over the log for all that the picture adds to what the nodes believe.

use redrill_node::Fact;
use redrill_sim::checkers::ClusterModel;
use redrill_sim::trace::{Event, NodeNumber};
use serde::Serialize;

use super::faults::Faults;
use super::network::{Network, Split};
use super::notes::{Change, Note, Notes, Topic};
use super::piles::Piles;
use super::progress::Progress;
use super::seats::Seats;
use crate::history::History;
use crate::views::html::RunReport;

/// All nodes together change their counts about so often.
const MOST_COUNTS: u64 = 4000;

#[derive(Serialize)]
pub(super) struct Marks {
    rows: Vec<(u64, NodeNumber, usize)>,
    notes: Vec<Change>,
    splits: Vec<(u64, Option<Split>)>,
}

impl Marks {
    pub(super) fn of(history: &History<'_>, seats: &Seats<'_>, run: &RunReport<'_>) -> Self {
        let header = &run.trace.header;
        let mut model = ClusterModel::new(header);
        let mut notes =
            Notes::new(history.times.load_end_us() / MOST_COUNTS * header.nodes.len() as u64 + 1);
        let mut network = Network::new(header);
        let mut faults = Faults::default();
        let mut piles = Piles::new(run);
        let mut progress = Progress::new(history);
        let mut row_of = seats.row_of.clone();
        let mut rows: Vec<_> = (0..)
            .zip(&row_of)
            .map(|(node, row)| (0, node, *row))
            .collect();
        for (index, record) in run.trace.ordered_records() {
            notes.now_us = record.at_us;
            if record.event.data().is_none() {
                model.apply(record);
                faults.observe(header.nodes.len(), &record.event, &mut notes);
                network.observe(&model, record, &mut notes);
                progress.observe(&model, &network, &record.event, &mut notes);
            }
            if let Some(seen) = record.event.supervised()
                && let Some(host) = &seen.host
            {
                notes.set(
                    seen.node,
                    Topic::Pod,
                    Some(Note::plain(format!("new pod on {host}"))),
                );
            }
            if let Event::Process { node, .. } = record.event
                && model.node(node).is_some_and(|now| now.has_moved)
            {
                notes.set(node, Topic::Address, Some(Note::plain("a new address")));
            }
            piles.observe(&model, &network, index, &record.event, &mut notes);
            if let Event::Node {
                node,
                fact:
                    Fact::Role {
                        replica_of: Some(master),
                        ..
                    },
            } = record.event
                && let Some(row) = model
                    .number(master)
                    .and_then(|master| row_of.get(usize::from(master)).copied())
                && let Some(own) = row_of.get_mut(usize::from(node)).filter(|own| **own != row)
            {
                *own = row;
                rows.push((record.at_us, node, row));
            }
        }
        Self {
            rows,
            notes: notes.in_order(),
            splits: network.splits,
        }
    }
}
