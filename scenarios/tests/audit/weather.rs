//! The same fault as a step and as weather gives the same outages, gaps and losses.

use redrill_sim::scenario::StallKind;
use redrill_sim::trace::FaultKind;
use serde_json::{Value, json};

use crate::actions::WEATHER;
use crate::case::{Case, Step, When};
use crate::relations::require_equal;
use crate::result::list;
use crate::run::Run;

/// We let the weather bring the first fault once, and then write a step for that very microsecond.
pub(crate) fn check(run: &Run) {
    let first = &run.case.steps[0];
    let table = WEATHER.iter().find(|(table, _)| *table == first.action);
    let action = first.action.split(" | ").next().unwrap();
    let twin = table.map_or(action, |(_, step)| step);
    // Steps and weather draw their targets from different streams.
    if twin.starts_with('[') || ["'one:", "minority"].iter().any(|word| twin.contains(word)) {
        return;
    }
    let duration_ms = 10_000 + 6 * run.case.node_timeout_ms();
    let mut calm = Case {
        steps: Vec::new(),
        ..run.case.lasting(duration_ms.into())
    };
    calm.settings
        .retain(|setting| !setting.starts_with("weather"));
    let with = |action, when| {
        let length_ms = first.length_ms.or(Some(6000));
        let step = Step {
            action,
            when,
            length_ms,
            pauses_ms: Vec::new(),
            expect: None,
            ..first.clone()
        };
        let mut case = calm.clone();
        case.try_to(|case| case.steps.push(step))
            .then(|| Run::new(&case))
    };
    let Some(weather) = with(action, When::Weather(format!("every = '{duration_ms}ms'"))) else {
        return;
    };
    let Some(fault) = weather
        .log
        .faults
        .iter()
        .find(|fault| fault.weather.is_some())
    else {
        return;
    };
    let step = with(
        twin,
        When::Step(format!("at = '{:.0}us'", fault.at * 1000.0)),
    )
    .unwrap();
    // By the manual, a pause that has only just begun at the end does not make an outage a lower bound.
    if fault.is_pause() && step.is_lower_bound("coverage-gap") {
        return;
    }
    // The `DEBUG SLEEP` of a step cannot be interrupted, while the weather ends with the drill.
    if fault.kind == FaultKind::Stall(StallKind::DebugSleep)
        && !step.log.state(step.log.drill().to).stopped.is_empty()
    {
        return;
    }
    require_equal(
        run,
        "a step and the weather do different harm",
        &harm(&step),
        &harm(&weather),
    );
    if !fault.is_pause() {
        let [one, other] = [&step, &weather].map(|run| run.field("false_failovers"));
        require_equal(
            run,
            "a step and the weather differ in false failovers",
            one,
            other,
        );
    }
}

fn harm(run: &Run) -> Value {
    let fields = [
        "shard",
        "from_ms",
        "lasted_ms",
        "write_gap_ms",
        "read_gap_ms",
    ];
    let outages = list(run.field("outages"))
        .iter()
        .map(|outage| fields.map(|field| &outage[field]));
    let statistics = &run.json["quantiles"];
    json!({
        "outages": outages.collect::<Vec<_>>(),
        "coverage-gap": statistics["coverage_gap_ms"],
        "write-gap": statistics["write_gap_ms"],
        "read-gap": statistics["read_gap_ms"],
        "losses": run.field("losses"),
    })
}
