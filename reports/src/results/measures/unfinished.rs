//! Optional steps that began and stopped halfway. They change no verdict, but leave the cluster in another state than the
//! drill says.

use redrill_sim::log::hidden_event::StepNumbers;
use redrill_sim::trace::{Event, Record};
use rustc_hash::FxHashSet;

use crate::history::Span;
use crate::results::facts::{Aside, Trouble};

pub(super) fn find(records: &[Record], numbers: &StepNumbers) -> Vec<Aside> {
    let mut begun = FxHashSet::default();
    let mut found = Vec::new();
    for record in records {
        if let Event::FaultBegan { step, .. } = &record.event {
            begun.insert(*step);
        } else if let Event::FaultMissed {
            step,
            why,
            optional: true,
        } = &record.event
            && begun.remove(step)
        {
            found.push(Aside {
                span: Span::new(record.at_us, record.at_us),
                trouble: Trouble::Unfinished {
                    step: numbers.of(*step),
                    why: why.clone(),
                },
            });
        }
    }
    found
}
