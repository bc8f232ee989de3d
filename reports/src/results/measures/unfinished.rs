//! Optional steps that began and stopped halfway. They change no verdict, but leave the cluster in another state than the
//! drill says.

use redrill_sim::trace::{Event, Record};
use rustc_hash::FxHashSet;

use super::{RunTimes, SideEffect};

pub(super) fn find(records: &[Record], times: &RunTimes) -> Vec<SideEffect> {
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
            let sentence = format!(
                "Step {} did not finish: {}.",
                step + 1,
                why.trim_end_matches('.')
            );
            found.push(SideEffect::new(times, (record.at_us, record.at_us), |_| {
                sentence
            }));
        }
    }
    found
}
