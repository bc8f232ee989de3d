//! "Make this a test": the limits that the runs of a drill suggest.
//!
//! Times and counts get those of the worst seed, so the test notices a change for the worse. A loss is never accepted: a
//! test that passes with lost writes would hide them.

use redrill_reports::remedies::Harm;
use redrill_reports::summary::RunSummary;

use super::edit::{parse, section, set};
use super::state::Variant;

/// Other seeds can be this much slower than the worst one that has run.
const MARGIN: f64 = 1.25;

/// The text of the drill with limits. Those that it has already stay.
pub(super) fn added(variant: &Variant) -> Result<String, String> {
    let mut drill = parse(variant.drill.text())?;
    let runs: Vec<&RunSummary> = variant.runs.values().collect();
    let timeout_ms = variant.drill.scenario().config.cluster_node_timeout_ms as f64;
    let mut limits = vec![
        ("lost-acked-writes", "max == 0".to_owned()),
        (
            "outage",
            format!("max < {}s", outage_limit_s(&runs, timeout_ms)),
        ),
    ];
    let failovers = runs
        .iter()
        .flat_map(|run| &run.measures)
        .map(|run| run.failovers.len());
    limits.extend(
        failovers
            .max()
            .map(|most| ("failovers", format!("max <= {most}"))),
    );
    let expect = section(&mut drill, "expect")?;
    for (measure, limit) in limits {
        let has_other_name = measure == "outage" && expect.contains_key("coverage-gap");
        if !expect.contains_key(measure) && !has_other_name {
            set(expect, measure, limit.into());
        }
    }
    Ok(drill.to_string())
}

/// An outage that did not end suggests no length. It gets that of a normal failover, and so fails.
fn outage_limit_s(runs: &[&RunSummary], timeout_ms: f64) -> f64 {
    let outages = runs.iter().map(|run| Harm::OutageMs.of(run));
    let longest_ms = if outages.clone().any(|outage| outage.at_least) {
        1.5 * timeout_ms + 1000.0
    } else {
        outages.map(|outage| outage.value).fold(0.0, f64::max)
    };
    (longest_ms * MARGIN / 1000.0).floor() + 1.0
}
