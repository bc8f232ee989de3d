//! The other clusters that the input could describe, because some of its facts are unknown.
//!
//! All combinations would be too many. We take each value by itself, which shows the facts that matter, and then all
//! best and all worst values together.

use redrill_sim::words::list;

use crate::drill::unknown::{Tried, Unknown};
use crate::layout::Layout;

pub struct Case {
    /// Those of the facts that are not as assumed.
    pub keys: Vec<String>,
    /// Completes "if ...".
    pub when: String,
    pub layout: Layout,
}

/// A value of an unknown fact, other than the assumed one.
#[derive(Clone, Copy, PartialEq)]
struct Alternative<'a> {
    fact: &'a Unknown,
    value: &'a str,
}

/// # Errors
/// Why the drill of a case is invalid.
pub fn other_cases(layout: &Layout) -> Result<Vec<Case>, String> {
    let cases = combinations(layout).into_iter().map(|choices| {
        let clauses = choices
            .iter()
            .map(|choice| choice.fact.clause(choice.value));
        Ok(Case {
            keys: choices.iter().map(|choice| choice.fact.key()).collect(),
            when: list(&clauses.collect::<Vec<_>>()),
            layout: layout.with_keys(|keys| {
                for choice in &choices {
                    choice.fact.set(keys, choice.value);
                }
            })?,
        })
    });
    cases.collect()
}

fn combinations(layout: &Layout) -> Vec<Vec<Alternative<'_>>> {
    let is_new = |choice: &Alternative<'_>| match &choice.fact.assumed {
        Some(assumed) => assumed != choice.value,
        None => {
            let running = |node| layout.scenario.config_of(node).get(choice.fact.name());
            (0..layout.nodes().len()).any(|node| running(node).as_deref() != Some(choice.value))
        }
    };
    let each = layout.unknowns.iter().flat_map(alternatives);
    let mut cases = Vec::from_iter(each.filter(is_new).map(|choice| vec![choice]));
    let of_kind = |tried| {
        layout
            .unknowns
            .iter()
            .filter(move |unknown| unknown.fact.tried == tried)
    };
    let best = of_kind(Tried::WithOthers).filter_map(|fact| alternatives(fact).next());
    // For the next start, the worst value is the one that does not run.
    let worst = |tried| {
        of_kind(tried).filter_map(|fact| {
            alternatives(fact).rfind(|choice| fact.assumed.is_some() || is_new(choice))
        })
    };
    let extremes: [Vec<_>; 3] = [
        best.collect(),
        worst(Tried::WithOthers).collect(),
        worst(Tried::WithOthers).chain(worst(Tried::Last)).collect(),
    ];
    for mut case in extremes {
        case.retain(is_new);
        if case.len() > 1 && !cases.contains(&case) {
            cases.push(case);
        }
    }
    cases
}

fn alternatives(fact: &Unknown) -> impl DoubleEndedIterator<Item = Alternative<'_>> {
    fact.values
        .iter()
        .map(move |value| Alternative { fact, value })
}
