//! Exports a run as a trace file for Perfetto and `chrome://tracing`. Each zone is a process and
//! each node is a thread. There are slices for roles, problems and `cluster_state:fail`, instants
//! for events, and counters for client operations.
//!
//! Viewers drop slices that cross on one thread. So each kind of slice has a thread of its own, and one more for each
//! slice that overlaps another.

use std::ops::RangeFrom;

use litemap::LiteMap;
use redrill_sim::trace::{NodeNumber, Trace};
use rustc_hash::FxHashMap;
use serde_json::{Value, json};

use crate::drawing::model::{Model, NodeTimeline, Problem, Role, Span};

/// The process for everything that concerns the whole run.
const RUN: usize = 0;

/// Writes a run in the JSON trace event format. Times are microseconds since the start of the run.
#[must_use]
pub fn json(trace: &Trace) -> String {
    json_of(&Model::of(trace))
}

/// Like [`json`], for a model that exists already.
#[must_use]
pub fn json_of(model: &Model) -> String {
    let mut events: Vec<Value> = vec![named("process_name", RUN, 0, "run")];
    let mut tracks = Vec::new();
    let mut threads_of_nodes = FxHashMap::default();
    for (index, zone) in model.zones.iter().enumerate() {
        let process = index + 1;
        let name = format!("zone {}", zone.name.trim_start_matches("zone "));
        events.push(named("process_name", process, 0, &name));
        for node in &zone.nodes {
            let thread = usize::from(node.number) + 1;
            threads_of_nodes.insert(node.number, (process, thread));
            events.push(named("thread_name", process, thread, &node.name));
            events.push(in_order(process, thread, thread));
            for (words, span) in roles(model, node) {
                events.push(slice(process, thread, &words, "role", span));
            }
            tracks.extend(tracks_of(process, node));
        }
    }
    tracks.extend(tracks_of_run(model));
    let mut threads = model.header.nodes.len() + 1..;
    for track in tracks {
        track.write(&mut events, &mut threads);
    }
    instants(&mut events, model, &threads_of_nodes);
    counters(&mut events, model);
    json!({ "displayTimeUnit": "ms", "traceEvents": events }).to_string()
}

/// Slices of one kind, which may overlap.
struct Track<'a> {
    process: usize,
    /// The thread after which viewers show it.
    after: usize,
    name: String,
    category: &'static str,
    slices: Vec<(&'a str, Span)>,
}

impl Track<'_> {
    /// Puts each slice on the first thread that is free at its time. `unused` has the numbers for new threads.
    fn write(mut self, events: &mut Vec<Value>, unused: &mut RangeFrom<usize>) {
        self.slices.sort_by_key(|(_, span)| span.from_us);
        let mut busy_until_us: LiteMap<usize, u64> = LiteMap::new();
        for (words, span) in self.slices {
            let free = busy_until_us.iter().find(|(_, us)| **us <= span.from_us);
            let thread = free.map(|(thread, _)| *thread).unwrap_or_else(|| {
                let thread = unused.next().unwrap_or_default();
                events.push(named("thread_name", self.process, thread, &self.name));
                events.push(in_order(self.process, thread, self.after));
                thread
            });
            busy_until_us.insert(thread, span.from_us + span.length_us());
            events.push(slice(self.process, thread, words, self.category, span));
        }
    }
}

fn in_order(process: usize, thread: usize, index: usize) -> Value {
    json!({
        "ph": "M", "name": "thread_sort_index", "pid": process, "tid": thread,
        "args": { "sort_index": index },
    })
}

fn named(what: &str, process: usize, thread: usize, name: &str) -> Value {
    json!({ "ph": "M", "name": what, "pid": process, "tid": thread, "args": { "name": name } })
}

fn slice(process: usize, thread: usize, name: &str, category: &str, span: Span) -> Value {
    json!({
        "ph": "X", "name": name, "cat": category, "pid": process, "tid": thread,
        "ts": span.from_us, "dur": span.length_us(),
    })
}

fn roles(model: &Model, node: &NodeTimeline) -> impl Iterator<Item = (String, Span)> {
    let name = |node: NodeNumber| model.header.nodes[usize::from(node)].name.as_str();
    node.roles.iter().map(move |role| {
        let words = match role.role {
            Role::Master => format!("master, epoch {}", role.config_epoch),
            Role::EmptyMaster => "master without slots".to_owned(),
            Role::Replica { of: Some(master) } => format!("replica of {}", name(master)),
            Role::Replica { of: None } => "replica".to_owned(),
        };
        (words, role.span)
    })
}

fn tracks_of(process: usize, node: &NodeTimeline) -> [Track<'_>; 2] {
    let track = |category, slices| Track {
        process,
        after: usize::from(node.number) + 1,
        name: format!("{} {category}", node.name),
        category,
        slices,
    };
    let problems = node.problems.iter().map(|problem| {
        let words = match problem.problem {
            Problem::Stalled(_) => "paused",
            Problem::Crashed(_) => "crashed",
            Problem::Isolated => "isolated",
            Problem::PartlyIsolated => "partly isolated",
        };
        (words, problem.span)
    });
    let states = node
        .state_fail
        .iter()
        .map(|span| ("cluster_state:fail", *span));
    [
        track("trouble", problems.collect()),
        track("state", states.collect()),
    ]
}

fn tracks_of_run(model: &Model) -> Vec<Track<'_>> {
    let track = |category: &'static str, slices| Track {
        process: RUN,
        after: 0,
        name: category.to_owned(),
        category,
        slices,
    };
    let faults = model.faults.iter().map(|it| (it.words.as_str(), it.span));
    let mut phases = Vec::new();
    for failover in &model.failovers {
        for &(phase, span) in &failover.phases {
            phases.push((phase.name(), span));
        }
    }
    vec![track("fault", faults.collect()), track("failover", phases)]
}

/// `threads` has the process and the thread of each node.
fn instants(
    events: &mut Vec<Value>,
    model: &Model,
    threads: &FxHashMap<NodeNumber, (usize, usize)>,
) {
    for event in &model.events {
        let track = event.node.and_then(|node| threads.get(&node).copied());
        let (process, thread) = track.unwrap_or((RUN, 0));
        events.push(json!({
            "ph": "i", "s": "t", "name": event.text, "cat": event.kind.words(),
            "pid": process, "tid": thread, "ts": event.at_us,
            "args": { "why": event.note },
        }));
    }
}

fn counters(events: &mut Vec<Value>, model: &Model) {
    let mut before = None;
    for (index, bucket) in model.clients.all.iter().enumerate() {
        let now = (bucket.ok, bucket.failed());
        if before == Some(now) {
            continue;
        }
        before = Some(now);
        events.push(json!({
            "ph": "C", "name": "operations", "pid": RUN, "tid": 0,
            "ts": index as u64 * model.clients.bucket_us,
            "args": { "acknowledged": now.0, "failed": now.1 },
        }));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample::kill_master;

    fn events() -> Vec<Value> {
        let file: Value = serde_json::from_str(&json(&kill_master())).unwrap();
        file["traceEvents"].as_array().unwrap().clone()
    }

    #[test]
    fn every_node_is_a_thread_of_its_zone() {
        let names: Vec<(u64, String)> = events()
            .iter()
            .filter(|event| event["name"] == "thread_name" && event["tid"].as_u64() <= Some(6))
            .map(|event| {
                let name = event["args"]["name"].as_str().unwrap().to_owned();
                (event["pid"].as_u64().unwrap(), name)
            })
            .collect();
        let expected = [
            (1, "m1"),
            (1, "r3"),
            (2, "m2"),
            (2, "r1"),
            (3, "m3"),
            (3, "r2"),
        ];
        assert_eq!(names, expected.map(|(zone, name)| (zone, name.to_owned())));
    }

    #[test]
    fn no_slices_of_a_thread_overlap() {
        let mut model = Model::of(&kill_master());
        let mut later = model.faults[0].clone();
        later.span.from_us += 1;
        later.span.to_us += 1;
        model.faults.push(later);
        let file: Value = serde_json::from_str(&json_of(&model)).unwrap();
        let events = file["traceEvents"].as_array().unwrap().iter();
        let mut slices: Vec<[u64; 3]> = (events.filter(|event| event["ph"] == "X"))
            .map(|event| ["tid", "ts", "dur"].map(|key| event[key].as_u64().unwrap()))
            .collect();
        slices.sort_unstable();
        assert!(slices.len() > 10);
        for pair in slices.windows(2) {
            let ([thread, from_us, length_us], [other, next_us, _]) = (pair[0], pair[1]);
            assert!(
                thread != other || from_us + length_us <= next_us,
                "{pair:?}"
            );
        }
    }

    #[test]
    fn a_promotion_ends_the_replica_slice_and_starts_the_master_slice() {
        let r2: Vec<(String, u64, u64)> = events()
            .iter()
            .filter(|event| event["ph"] == "X" && event["cat"] == "role" && event["tid"] == 5)
            .map(|event| {
                let number = |key: &str| event[key].as_u64().unwrap();
                (
                    event["name"].as_str().unwrap().to_owned(),
                    number("ts"),
                    number("dur"),
                )
            })
            .collect();
        assert_eq!(
            r2,
            [
                ("replica of m2".to_owned(), 0, 15_520_000),
                ("master, epoch 7".to_owned(), 15_520_000, 11_480_000),
            ]
        );
    }
}
