//! The figures of each program by itself. The clients of the workload would end its gaps, and add to its losses.

use std::cmp::Reverse;

use redrill_sim::checkers::Findings;
use redrill_sim::judge::programs::Routes;
use redrill_sim::trace::{ClientNumber, Event, Operation, Trace};
use tiny_sort::stable::sort_by_key;

use super::count;
use super::programs::ProgramResult;
use crate::history::{History, Length, NOTABLE_US, Part};
use crate::results::facts::{OwnFigures, Standstill};

pub(super) fn all(
    trace: &Trace,
    findings: &Findings,
    results: &[ProgramResult],
) -> Vec<OwnFigures> {
    let programs = (0..)
        .zip(&trace.header.clients)
        .filter(|(client, info)| info.is_program && operations(trace, *client).next().is_some());
    let mut all = Vec::from_iter(programs.map(|(client, info)| {
        let result = results.iter().find(|result| result.name == info.name);
        of(
            trace,
            findings,
            client,
            result.map_or(0, |result| result.lost_overtaken),
        )
    }));
    sort_by_key(&mut all, |own| {
        Reverse(own.standstill.map(|standstill| standstill.length.us))
    });
    all
}

fn of(trace: &Trace, findings: &Findings, client: ClientNumber, lost_late: u64) -> OwnFigures {
    let part = Part {
        client: Some(client),
        ..Part::default()
    };
    let history = History::of_part(trace, findings, part);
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
    let lost = findings.ledger.lost.iter();
    OwnFigures {
        client,
        standstill: longer_read.or(write),
        lost: count(lost.filter(|lost| lost.client == client)),
        lost_late,
    }
}

pub(super) fn standstill(
    trace: &Trace,
    client: ClientNumber,
    is_write: bool,
    length: Length,
) -> Standstill {
    let routes = Routes::new(trace.header.nodes.iter().map(|node| &node.slots));
    let same = operations(trace, client).filter(|operation| operation.write.is_some() == is_write);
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
