//! What an operator would see of a run: the errors of the clients, and the logs of the servers.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use litemap::LiteMap;
use maud::{Html, html};
use redrill_node::LogLevel;
use redrill_sim::trace::{Event, NodeNumber, Outcome};
use serde_json::{Value, json};

use super::RunReport;
use crate::drawing::model::{EventLine, Model};
use crate::history::ClientError;
use crate::results::words::rows::error_name;
use crate::text::{counted, grouped};

const SECOND_US: u64 = 1_000_000;

/// The list of errors covers so many seconds.
const RECENT: usize = 3;

const MOST_LINES: usize = 300;

#[derive(Clone, Debug, Default)]
struct Second {
    ok: u64,
    /// By error and node.
    failed: LiteMap<(&'static str, Option<NodeNumber>), u64>,
}

#[derive(Debug)]
pub struct Observed {
    began_us: u64,
    names: Vec<String>,
    seconds: Vec<Second>,
    /// Those of the default log level.
    lines: Vec<EventLine>,
}

impl Observed {
    #[must_use]
    pub fn of(run: &RunReport<'_>) -> Self {
        let model = Model::new(run.trace, run.findings, run.measures);
        let began_us = model.began_us();
        let second = |at_us: u64| (at_us.saturating_sub(began_us) / SECOND_US) as usize;
        let mut seconds = vec![Second::default(); second(model.run.to_us) + 1];
        for (_, record) in run.trace.ordered_records() {
            if let Event::Operation(operation) = &record.event {
                let counts = &mut seconds[second(record.at_us)];
                counts.ok += u64::from(operation.outcome == Outcome::Ok);
                if let Some(error) = ClientError::of(operation.outcome, operation.refusal) {
                    *counts
                        .failed
                        .entry((error_name(error), operation.node))
                        .or_default() += 1;
                }
            }
        }
        let mut lines = model.events;
        lines.retain(|line| {
            line.at_us >= began_us
                && matches!(line.level, Some(LogLevel::Notice | LogLevel::Warning))
        });
        Self {
            began_us,
            names: model
                .header
                .nodes
                .into_iter()
                .map(|node| node.name)
                .collect(),
            seconds,
            lines,
        }
    }

    /// `Observed` in the lab's `types.d.ts`. It has nothing that comes after this time of the drill.
    #[must_use]
    pub fn until(&self, ms: u32) -> Value {
        let past = &self.seconds[..self.seconds.len().min(ms as usize / 1000)];
        let seconds: Vec<_> = past
            .iter()
            .map(|second| [second.ok, second.failed.values().sum()])
            .collect();
        let count = self
            .lines
            .partition_point(|line| line.at_us <= self.began_us + u64::from(ms) * 1000);
        let log = html! {
            @for line in self.lines[..count].iter().rev().take(MOST_LINES) {
                li {
                    span.when { (format!("{:.3} s", (line.at_us - self.began_us) as f64 / 1e6)) } " "
                    b { (self.name(line.node).unwrap_or_default()) } " " span.log { (line.text) }
                }
            }
        };
        json!({"seconds": seconds, "errors": self.errors(past).into_string(), "log": log.into_string()})
    }

    fn name(&self, node: Option<NodeNumber>) -> Option<&str> {
        Some(self.names.get(usize::from(node?))?)
    }

    fn errors(&self, past: &[Second]) -> Html {
        let recent = &past[past.len().saturating_sub(RECENT)..];
        let mut errors = BTreeMap::new();
        for (error, count) in recent.iter().flat_map(|second| &second.failed) {
            *errors.entry(error).or_insert(0) += count;
        }
        let mut errors: Vec<_> = errors.into_iter().collect();
        errors.sort_by_key(|(_, count)| Reverse(*count));
        html! {
            @if recent.is_empty() { li { "Something will fail. Press Play, watch the errors and the logs, and use the console if you must." } }
            @else { li { "In the last " (recent.len()) " s, " (counted(recent.iter().map(|second| second.ok).sum(), "command")) " succeeded." } }
            @for ((error, node), count) in errors {
                li.invalid { (grouped(count)) " failed with " (error) @if let Some(name) = self.name(*node) { " at " (name) } }
            }
        }
    }
}
