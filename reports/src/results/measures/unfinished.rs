//! Optional steps that began and stopped halfway. They change no verdict, but leave the cluster in another state than the
//! drill says.

use redrill_node::Fact;
use redrill_sim::log::trace::StepNumbers;
use redrill_sim::trace::{Event, Record};
use rustc_hash::FxHashMap;

use crate::history::Span;
use crate::results::facts::{Aside, Trouble};

pub(super) fn find(records: &[Record], numbers: &StepNumbers) -> Vec<Aside> {
    // For each step that has begun, whether a slot has been opened since.
    let mut begun = FxHashMap::default();
    let mut found = Vec::new();
    for record in records {
        if let Event::FaultBegan { step, .. } = &record.event {
            begun.insert(*step, false);
        } else if let Event::Node {
            fact: Fact::SlotMigration { .. },
            ..
        } = record.event
        {
            begun.values_mut().for_each(|is_reshard| *is_reshard = true);
        } else if let Event::FaultMissed {
            step,
            why,
            optional: true,
        } = &record.event
            && let Some(is_reshard) = begun.remove(step)
        {
            found.push(Aside {
                span: Span::new(record.at_us, record.at_us),
                trouble: Trouble::Unfinished {
                    step: numbers.of(*step),
                    why: why.in_drill(),
                    is_reshard,
                },
            });
        }
    }
    found
}
