//! The thread that finds out what would help. It begins when all seeds have run, and no edit waits for it.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use redrill_sim::panics;

use super::state::{Lab, State, Variant};

pub(super) fn work(lab: &Lab) {
    loop {
        let variant = lab.wait_for(next);
        let runs: Vec<_> = variant.runs.into_values().collect();
        let drill = Arc::unwrap_or_clone(variant.drill).jobs(1);
        let update = |change: &dyn Fn(&mut Variant)| {
            lab.change(|state| {
                if !variant.is_replaced.load(Ordering::Relaxed) {
                    change(&mut state.current);
                }
            });
        };
        let progress =
            |stage: &str| update(&|current| current.search_stage = Some(stage.to_owned()));
        let found = panics::catch(|| drill.what_helps_with(&runs, &variant.is_replaced, &progress))
            .and_then(|found| found.map_err(|why| why.to_string()));
        update(&|current| current.remedies = Some(found.clone()));
    }
}

fn next(state: &State) -> Option<Variant> {
    let current = &state.current;
    (current.remedies.is_none() && current.missing_seed().is_none()).then(|| current.clone())
}
