//! Damaged event logs: no log, whatever it contains, may cause a panic in a report.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::Index;
use redrill_sim::checkers::{Findings, check};
use redrill_sim::trace::{Event, Trace};

use crate::drawing::model::Model;
use crate::results::measures::Measures;
use crate::results::summary::RunSummary;
use crate::sample::{kill_master, partition_and_stall};
use crate::views::{html, terminal, timeline};

/// A modification of a log.
#[derive(Clone, Debug)]
enum Damage {
    /// Remove a record.
    Drop(Index),
    /// Append a copy of a record.
    Duplicate(Index),
    /// Change the time of a record.
    Retime(Index, u64),
    /// Change the node of a record.
    Renumber(Index, u16),
    /// Remove all records from here on.
    Truncate(Index),
    NoZones,
    NoNodes,
}

fn damage() -> impl Strategy<Value = Damage> {
    let time = prop_oneof![Just(0), Just(u64::MAX), any::<u64>(), 0..40_000_000_u64];
    prop_oneof![
        8 => any::<Index>().prop_map(Damage::Drop),
        4 => any::<Index>().prop_map(Damage::Duplicate),
        8 => (any::<Index>(), time).prop_map(|(index, at_us)| Damage::Retime(index, at_us)),
        8 => (any::<Index>(), any::<u16>()).prop_map(|(index, node)| Damage::Renumber(index, node)),
        1 => any::<Index>().prop_map(Damage::Truncate),
        1 => Just(Damage::NoZones),
        1 => Just(Damage::NoNodes),
    ]
}

fn damaged(mut trace: Trace, damages: &[Damage]) -> Trace {
    for damage in damages {
        if trace.records.is_empty() {
            break;
        }
        let records = &mut trace.records;
        let count = records.len();
        match damage {
            Damage::Drop(record) => drop(records.remove(record.index(count))),
            Damage::Duplicate(record) => {
                let copy = records[record.index(count)].clone();
                records.push(copy);
            }
            Damage::Retime(record, at_us) => records[record.index(count)].at_us = *at_us,
            Damage::Renumber(record, number) => {
                if let Event::Node { node, .. } | Event::Process { node, .. } =
                    &mut records[record.index(count)].event
                {
                    *node = *number;
                }
            }
            Damage::Truncate(record) => records.truncate(record.index(count)),
            Damage::NoZones => trace.header.zones.clear(),
            Damage::NoNodes => trace.header.nodes.clear(),
        }
    }
    trace
}

/// Removes client operations. There are so many that nearly all damages would hit them.
fn facts(mut trace: Trace) -> Trace {
    trace
        .records
        .retain(|record| !matches!(record.event, Event::Operation(_) | Event::Audited { .. }));
    trace
}

/// Draws a log in every format.
fn draw(trace: &Trace) {
    let nothing = Measures::of(&facts(kill_master()), &Findings::default());
    let model = Model::new(trace, &Findings::default(), &nothing);
    let options = timeline::Options {
        width_px: 700,
        ..timeline::Options::default()
    };
    assert!(timeline::svg_of(&model, &options).is_ok());
    assert!(!terminal::draw(&model, &terminal::Options::default()).is_empty());
    let (findings, hash) = (Findings::default(), redrill_sim::TraceHash(0));
    let expected = trace.header.expected.as_ref();
    let run = html::RunReport {
        summary: &RunSummary::judged(expected, trace, hash, &findings, nothing.clone()),
        trace,
        findings: &findings,
        measures: &nothing,
        expectations: &[],
        command: "redrill run",
    };
    assert!(html::report(&run, &[], None).ends_with("</html>"));
    assert!(!crate::views::perfetto::json_of(&model).is_empty());
}

#[test]
fn a_log_without_operations_can_be_drawn_with_the_greatest_time_in_one_record() {
    for whole in [facts(kill_master()), facts(partition_and_stall())] {
        let last = whole.records.len() - 1;
        for index in redrill_testing::sample(0..last, 5).chain([last]) {
            let mut trace = whole.clone();
            trace.records[index].at_us = u64::MAX;
            draw(&trace);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(96))]

    #[test]
    fn damaged_logs_can_be_drawn(damages in vec(damage(), 1..12), split in any::<bool>()) {
        let trace = if split { partition_and_stall() } else { kill_master() };
        draw(&damaged(facts(trace), &damages));
    }

    #[test]
    fn damaged_logs_break_no_assumption_of_the_checkers_and_measures(damages in vec(damage(), 1..12), split in any::<bool>()) {
        let mut trace = damaged(facts(if split { partition_and_stall() } else { kill_master() }), &damages);
        // `replay` judges no other log.
        trace.records = trace.ordered_records().map(|(_, record)| record.clone()).collect();
        let _ = Measures::of(&trace, &check(&trace));
    }
}
