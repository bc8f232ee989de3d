//! A rehearsal as metrics, in the text format that the textfile collector of Prometheus reads.
//!
//! What is unknown has no sample, so that it cannot be taken for 0. A value that depends on an unknown fact has
//! `state="assumed"`, so that a query for the cluster as it is does not find it.

use std::collections::BTreeSet;

use super::{Effect, Rehearsal};
use crate::results::expectations::ExpectationOutcome;

/// Labels, and the value if it is known.
type Sample = (String, Option<f64>);

fn label(name: &str, value: &str) -> String {
    let value = value
        .replace('\\', r"\\")
        .replace('"', "\\\"")
        .replace(char::is_control, " ");
    format!("{name}=\"{value}\"")
}

fn gauge(name: &str, help: &str, samples: impl IntoIterator<Item = Sample>) -> String {
    let name = format!("redrill_rehearsal_{name}");
    // A series must not appear twice.
    let mut seen = BTreeSet::new();
    let lines = samples
        .into_iter()
        .filter(|it| seen.insert(it.0.clone()))
        .filter_map(|(labels, value)| {
            let labels = if labels.is_empty() {
                labels
            } else {
                format!("{{{labels}}}")
            };
            Some(format!(
                "{name}{labels} {}\n",
                value?.to_string().replace("inf", "+Inf")
            ))
        });
    match String::from_iter(lines) {
        lines if lines.is_empty() => lines,
        lines => format!("# HELP {name} {help}\n# TYPE {name} gauge\n{lines}"),
    }
}

fn end(is_complete: bool, unix_s: u64) -> String {
    let only = |value| [(String::new(), Some(value))];
    gauge(
        "complete",
        "0 if the rehearsal was interrupted, or could not begin.",
        only(f64::from(is_complete)),
    ) + &gauge(
        "timestamp_seconds",
        "When the rehearsal ended.",
        only(unix_s as f64),
    )
}

impl Rehearsal {
    /// If the cluster is down or does not answer, an alert still needs a gauge.
    #[must_use]
    pub fn prometheus_without_runs(unix_s: u64) -> String {
        end(false, unix_s)
    }

    /// `unix_s` is when it was made.
    #[must_use]
    pub fn prometheus(&self, unix_s: u64) -> String {
        let lacks_times = self.unknowns.iter().any(|fact| fact.is_untried);
        let each = |ms: fn(Effect) -> Option<f64>| {
            let now = self.failures.iter().map(|failure| {
                let value = ms(failure.result.effect);
                let is_assumed = lacks_times && value != Some(f64::INFINITY)
                    || failure
                        .otherwise
                        .iter()
                        .any(|case| ms(case.effect) != value);
                (
                    if is_assumed { "assumed" } else { "now" },
                    &failure.name,
                    &failure.result,
                )
            });
            let planned = self.with_plan().map(|(name, runs)| ("planned", name, runs));
            Vec::from_iter(now.chain(planned).map(|(state, name, runs)| {
                let labels = format!(
                    "{},{}",
                    label("failure", &name.in_drill()),
                    label("state", state)
                );
                (labels, ms(runs.effect).map(|ms| ms.round() / 1000.0))
            }))
        };
        let only = |value: Option<usize>| [(String::new(), value.map(|it| it as f64))];
        let limits = self.limits.iter().map(|it| {
            let is_met = (it.outcome != ExpectationOutcome::NotEnoughData)
                .then_some(it.outcome == ExpectationOutcome::Met);
            (label("limit", &it.limit.text), is_met.map(f64::from))
        });
        let broken = self
            .failures
            .iter()
            .filter(|it| it.result.broken.is_some())
            .count();
        [
            gauge(
                "outage_seconds",
                "Longest time in which a slot takes no writes; +Inf if the cluster stays down.",
                each(|it| it.stop.worst_ms()),
            ),
            gauge(
                "loss_seconds",
                "Time whose writes a shard loses; +Inf for all its data.",
                each(|it| it.loss.ms()),
            ),
            gauge(
                "limit_met",
                "Whether all failures meet a limit of --expect.",
                limits,
            ),
            gauge(
                "problems",
                "Things that are wrong before any failure.",
                only(Some(self.wrong_now.len() + self.conflicts.len())),
            ),
            gauge(
                "unknown_facts",
                "Facts that the input does not show, and that change a result.",
                only(Some(self.open_facts().count())),
            ),
            gauge(
                "broken_failures",
                "Failures in which an invariant broke.",
                only(Some(broken)),
            ),
            gauge(
                "plan_changes",
                "Changes in the plan.",
                only(self.plan.as_ref().map(|it| it.changes.len())),
            ),
            end(!self.is_interrupted, unix_s),
        ]
        .concat()
    }
}
