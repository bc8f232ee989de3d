//! Tells a test suite from a service, if the `SIGTERM` at the end of a drill kills it.
//!
//! A suite has then given no verdict, but a service without a handler has none to give. Only a longer run shows which of
//! them a program is. Its result is written into the event log, so that a saved log is judged without that run.

use std::collections::BTreeMap;

use crate::log::trace::{ClientNumber, Event, Phase, ProcessChange, Record, Trace};
use crate::scenario::CrashKind;

/// The programs that end by themselves, by name, each with the time of the drill at which it does so, µs.
#[derive(Clone, Debug, Default)]
pub(crate) struct OwnEnds(BTreeMap<String, u64>);

impl OwnEnds {
    /// Takes a long run without faults.
    pub(crate) fn of(trace: &Trace) -> Self {
        let mut records = trace
            .records
            .iter()
            .skip_while(|record| !record.event.begins(Phase::Disturb))
            .take_while(|record| !record.event.begins(Phase::Audit));
        let mut ends = Self::default();
        let Some(began) = records.next() else {
            return ends;
        };
        for record in records {
            if let Event::ProgramEnded { client, .. } = record.event {
                let name = &trace.header.clients[usize::from(client)].name;
                ends.0.insert(name.clone(), record.at_us - began.at_us);
            }
        }
        ends
    }

    /// What the log of another run must say about the programs that it has cut short.
    pub(crate) fn events_for(&self, trace: &Trace) -> Vec<Event> {
        let event = |client: ClientNumber| {
            let after_us = *self
                .0
                .get(&trace.header.clients[usize::from(client)].name)?;
            Some(Event::EndsByItself { client, after_us })
        };
        cut_short(trace).filter_map(event).collect()
    }
}

/// The programs that have died of the `SIGTERM` at the end of the drill, unless they are known to be endless.
pub fn cut_short(trace: &Trace) -> impl Iterator<Item = ClientNumber> {
    let records = trace.records.iter();
    let after_load = records.skip_while(|record| !record.event.begins(Phase::Audit));
    let ended = after_load.clone().filter_map(|record: &Record| {
        let Event::ProgramChanged { client, change } = record.event else {
            return None;
        };
        (change == ProcessChange::Crashed(CrashKind::Shutdown)).then_some(client)
    });
    ended.filter(move |&client| {
        let mut records = after_load.clone();
        !records.any(|record| record.event == Event::Endless { client })
    })
}

/// When a program that was cut short ends in a longer run; `None` if it does not, or if there was no such run.
#[must_use]
pub fn own_end_us(trace: &Trace, program: ClientNumber) -> Option<u64> {
    trace.records.iter().rev().find_map(|record| {
        let Event::EndsByItself { client, after_us } = record.event else {
            return None;
        };
        (client == program).then_some(after_us)
    })
}
