//! Runs the failures again with the other values of the unknown facts.
//!
//! One seed is enough for that, because only clear differences count.

use redrill_reports::diagnostics::NextStep;
use redrill_reports::rehearsal::{Effect, Otherwise, UnknownFact};

use redrill::advice::failures::Subject;
use redrill::advice::failures::bench::{Bench, Tested, effect};
use redrill::advice::trial::unknown_cases::other_cases;
use redrill::drill::unknown::{Tried, Unknown};
use redrill::layout::Layout;

/// For each of the results, the cases in which it is clearly different.
pub(super) fn otherwise(
    bench: Bench<'_>,
    layout: &Layout,
    results: &[Tested],
) -> Result<Vec<Vec<Otherwise>>, String> {
    let bench = Bench {
        is_built_in: true,
        ..bench
    };
    let of_subject = |subject: &Subject| {
        results
            .iter()
            .position(|tested| tested.failure.subject() == subject)
    };
    let seeds =
        |subject: &Subject| of_subject(subject).map_or(1, |row| seeds_to_compare(&results[row]));
    let mut rows = vec![Vec::<Otherwise>::new(); results.len()];
    for case in other_cases(layout)? {
        let failures = results
            .iter()
            .map(|tested| tested.failure.clone())
            .collect();
        for tested in bench.test("unknown facts", &case.layout, failures, &seeds)? {
            let Some(row) = of_subject(tested.failure.subject()) else {
                continue;
            };
            let effect = results[row].effect.with_clear_differences_of(tested.effect);
            if effect != results[row].effect {
                rows[row].push(Otherwise {
                    keys: case.keys.clone(),
                    when: case.when.clone(),
                    effect,
                });
            }
        }
    }
    Ok(rows)
}

/// If a race decides the result, one other run could differ by chance.
fn seeds_to_compare(tested: &Tested) -> u64 {
    let is_usual = |run: Effect| tested.effect.with_clear_differences_of(run) == tested.effect;
    match tested.trials.chunks(1).map(effect).all(is_usual) {
        true => 1,
        false => tested.trials.len() as u64,
    }
}

/// The unknown facts for the report. `rows` is the result of [`otherwise`].
pub(super) fn facts(layout: &Layout, rows: &[Vec<Otherwise>]) -> Vec<UnknownFact> {
    let facts = layout.unknowns.iter().map(|unknown| {
        let key = unknown.key();
        let is_untried = unknown.fact.tried == Tried::Never && !unknown.is_conflict;
        let mut cases = rows.iter().flat_map(|row| Otherwise::telling(row));
        UnknownFact {
            question: unknown.fact.question.to_owned(),
            assumed: unknown.assumption(),
            command: command(layout, unknown),
            values: unknown.values.clone(),
            matters: is_untried || cases.any(|case| case.keys.contains(&key)),
            is_untried,
            key,
        }
    });
    facts.collect()
}

/// `None` if running nodes do not show this fact.
pub(super) fn ask_running_nodes(layout: &Layout, fact: &UnknownFact) -> Option<NextStep> {
    let unknown = layout
        .unknowns
        .iter()
        .find(|unknown| unknown.has_key(&fact.key))?;
    let action = if layout.scenario.deployment.has_pods() {
        "Let redrill ask the nodes, and keep your --kubernetes"
    } else {
        "Let redrill ask the nodes"
    };
    let command = format!("redrill rehearse {}", address(layout));
    unknown
        .fact
        .is_asked_for()
        .then(|| NextStep::new(action).command(command))
}

fn word(text: &str) -> String {
    redrill_reports::summary::command_line(&[text.to_owned()])
}

/// That of a healthy node, as a word for the shell.
fn address(layout: &Layout) -> String {
    let mut healthy = layout
        .placed()
        .into_iter()
        .filter(|node| node.state.is_none());
    let address = healthy.find_map(|node| node.address.filter(|address| !address.starts_with(':')));
    word(address.as_deref().unwrap_or("HOST:PORT"))
}

fn command(layout: &Layout, unknown: &Unknown) -> String {
    let set = layout.scenario.deployment.stateful_sets().next();
    let pod = set.and_then(|set| {
        set.nodes
            .first()
            .map(|node| set.pod_name(*node, layout.name(*node)))
    });
    let kubectl = match set.and_then(|set| set.names.namespace.as_deref()) {
        Some(namespace) => format!("kubectl -n {}", word(namespace)),
        None => "kubectl".to_owned(),
    };
    unknown
        .fact
        .command
        .replace("{address}", &address(layout))
        .replace("{pod}", &word(pod.as_deref().unwrap_or("POD")))
        .replace("{kubectl}", &kubectl)
}
