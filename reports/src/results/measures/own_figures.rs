//! The figures of each program by itself. The clients of the workload would end its gaps, and add to its losses.

use redrill_sim::judge::programs::Routes;
use redrill_sim::trace::{ClientNumber, Event, Operation, Trace};

use super::Measures;
use crate::history::{History, Length, NOTABLE_US};
use crate::results::facts::{OwnFigures, Standstill};

/// `None` unless the history and the measures are those of one program that has sent a command.
pub(super) fn of(history: &History<'_>, measures: &Measures) -> Option<OwnFigures> {
    let (Some(client), [program]) = (history.part.client, &measures.programs[..]) else {
        return None;
    };
    let trace = history.trace;
    operations(trace, client).next()?;
    // A gap that its own end has left open says nothing.
    let has_ended = trace.records.iter().any(|record| {
        matches!(record.event, Event::ProgramEnded { client: own, .. } if own == client)
            && record.at_us < history.times.healed_us()
    });
    let is_notable =
        |length: &Length| length.us >= NOTABLE_US && !(has_ended && length.is_lower_bound);
    let [write, read] = [true, false].map(|is_write| {
        let longest = history.longest_gap_or_wait(is_write);
        let notable = longest.filter(is_notable)?;
        Some(standstill(trace, client, is_write, notable))
    });
    // A program that does both mostly stops with both.
    let longer_read = read
        .filter(|read| write.is_none_or(|write| read.length.us >= write.length.us + NOTABLE_US));
    let standstill = longer_read.or(write);
    let hidden = standstill.and_then(|standstill| {
        history
            .hidden_gap(standstill.is_write)
            .filter(|(_, length)| length.us == standstill.length.us)
    });
    Some(OwnFigures {
        client,
        standstill,
        stalled_kind: hidden.map(|(kind, _)| kind.to_owned()),
        lost: measures.lost_acked_writes,
        lost_late: program.lost_overtaken,
    })
}

pub(super) fn standstill(
    trace: &Trace,
    client: ClientNumber,
    is_write: bool,
    length: Length,
) -> Standstill {
    let routes = Routes::new(trace.header.nodes.iter().map(|node| &node.slots));
    let same =
        operations(trace, client).filter(|operation| operation.write().is_some() == is_write);
    let mut shards = same.map(|operation| routes.shard(operation.slot));
    let first = shards.next();
    Standstill {
        client,
        is_write,
        length,
        is_partial: shards.any(|shard| Some(shard) != first),
    }
}

fn operations(trace: &Trace, client: ClientNumber) -> impl Iterator<Item = &Operation> {
    trace.records.iter().filter_map(move |record| {
        let Event::Operation(operation) = &record.event else {
            return None;
        };
        (operation.client == client).then_some(operation)
    })
}
