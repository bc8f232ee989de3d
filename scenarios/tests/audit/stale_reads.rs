//! `stale-reads` follows from the operations of the clients. We try each pair of writes for each read.

use std::collections::BTreeMap;

use redrill_sim::trace::{Access, Returned};
use redrill_sim::trace::{Event, Operation, Outcome, Trace};

use crate::run::Run;

struct Write {
    value: u64,
    began_us: u64,
    acknowledged_us: u64,
}

#[derive(Default, Debug)]
struct Counts {
    reads: u64,
    /// Reads that found no key after an acknowledged write.
    missing: u64,
    older: u64,
}

pub(crate) fn check(run: &Run) {
    let counts = count(&run.trace);
    let reported = run.field("stale_reads").as_u64();
    if !run.is_lower_bound("stale-reads") {
        let is_right = counts.reads > 0 && reported == Some(counts.older + counts.missing);
        return require!(
            run,
            is_right,
            "stale reads are miscounted",
            reported,
            counts
        );
    }
    let is_right = reported == Some(counts.older).filter(|older| *older > 0);
    require!(
        run,
        is_right,
        "the lower bound of stale reads is wrong",
        reported,
        counts
    );
    let drill = run.case.to_string();
    let may_remove_keys = ["ttl", "maxmemory", "run =", "session ="]
        .iter()
        .any(|word| drill.contains(word));
    let has_reason = counts.reads == 0 || counts.missing > 0 && may_remove_keys;
    require!(
        run,
        has_reason,
        "all reads can be judged, but stale reads are a lower bound",
        counts
    );
}

fn count(trace: &Trace) -> Counts {
    let mut writes: BTreeMap<u64, Vec<Write>> = BTreeMap::new();
    let mut reads: Vec<&Operation> = Vec::new();
    for record in &trace.records {
        let Event::Operation(operation) = &record.event else {
            continue;
        };
        match operation.write() {
            Some(value) if operation.outcome == Outcome::Ok => {
                writes.entry(operation.key).or_default().push(Write {
                    value,
                    began_us: operation.issued_us,
                    acknowledged_us: record.at_us,
                })
            }
            Some(_) => {}
            None => reads.push(operation),
        }
    }
    let mut counts = Counts {
        reads: reads.len() as u64,
        ..Counts::default()
    };
    for read in reads.iter().filter(|read| read.outcome == Outcome::Ok) {
        let all = writes.get(&read.key).map_or(&[][..], Vec::as_slice);
        let mut before = all
            .iter()
            .filter(|write| write.acknowledged_us < read.issued_us);
        let value = match read.access {
            Access::Read(Returned::Value(value)) => value,
            Access::Read(Returned::NoKey) => {
                counts.missing += u64::from(before.next().is_some());
                continue;
            }
            unknown => panic!("a successful read has no reply: {unknown:?}"),
        };
        if let Some(source) = all.iter().find(|write| write.value == value) {
            counts.older += u64::from(before.any(|newer| source.acknowledged_us < newer.began_us));
        }
    }
    counts
}
