//! Which invariants the runs of a drill have tested.

use std::collections::BTreeMap;

use litemap::LiteMap;
use redrill_sim::checkers::{Invariant, RuleResult};

use super::Summary;

/// What a pass means. It does not say that all invariants held, because few drills test all of them.
pub const PASSED: &str = "no invariant was broken, all expectations were met";

/// One line for each result, the most important first: `held: epoch-order, recovery`.
#[must_use]
pub fn by_result(results: impl IntoIterator<Item = (Invariant, RuleResult)>) -> Vec<String> {
    let mut codes: LiteMap<RuleResult, Vec<&str>> = LiteMap::new();
    for (code, result) in results {
        codes.entry(result).or_default().push(code.label());
    }
    let lines = codes.iter().rev();
    lines
        .map(|(result, codes)| format!("{}: {}", result.words(), codes.join(", ")))
        .collect()
}

impl Summary {
    /// The result of each invariant over all runs. It held if one run tested it and none had a doubt.
    #[must_use]
    pub fn invariants(&self) -> BTreeMap<Invariant, RuleResult> {
        let mut all = BTreeMap::new();
        for (code, result) in self.runs.iter().flat_map(|run| &run.invariants) {
            let worst = all.entry(*code).or_insert(*result);
            *worst = (*result).max(*worst);
        }
        all
    }
}
