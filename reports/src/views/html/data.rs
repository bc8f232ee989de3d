//! The data for `report.js` as compact JSON: arrays instead of objects, each string only once, and
//! client operations in buckets.

use std::collections::BTreeMap;

use maud::{Html, html};
use rustc_hash::FxHashMap;
use serde::Serialize;

use super::RunReport;
use super::stage::Stage;
use crate::drawing::model::{
    Bucket, ClientActivity, Doing, EventKind, EventLine, FAILURES, Importance, Model, NodeTimeline,
    Problem, Role, Span,
};
use crate::drawing::theme::{INK, SOFT_INK, Shape, mark, rank};
use crate::results::summary::Answer;
use crate::views::timeline::MAX_FAILOVERS;
use redrill_node::LogLevel;
use redrill_sim::scenario::CrashKind;
use redrill_sim::trace::{NodeNumber, PauseKind};

/// With more events than this, details are omitted to keep the file small.
const MAX_EVENTS: usize = 12_000;

/// With up to this many nodes, all of them are drawn.
const ALL_NODES: usize = 40;

/// Otherwise only this many, selected by [`Model::nodes_to_draw`].
const SOME_NODES: usize = 20;

/// The root object. `report.js` reads these fields by their name.
#[derive(Serialize)]
pub(super) struct Data {
    origin: u64,
    /// The time at which a shared page opens.
    pub(super) opens: Option<u64>,
    run: [u64; 2],
    window: [u64; 2],
    zones: Vec<ZoneData>,
    nodes: Vec<NodeData>,
    /// Number of nodes that are not drawn.
    hidden: usize,
    faults: Vec<FaultData>,
    weather: Vec<WeatherData>,
    failovers: Vec<FailoverData>,
    /// If there are more failovers in the visible part, the others are only counted.
    #[serde(rename = "mostFailovers")]
    most_failovers: usize,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    programs: Vec<ProgramData>,
    clients: Option<ClientData>,
    /// Name, shape, colour (empty for the text colour), rank, description.
    kinds: Vec<(EventKind, Shape, String, u8, &'static str)>,
    events: Vec<EventData>,
    strings: Vec<String>,
    #[serde(flatten)]
    stage: Stage,
    /// Number of events that were omitted.
    #[serde(skip)]
    pub(super) left_out: usize,
}

/// A fault, or several similar ones that share a row.
#[derive(Serialize)]
struct FaultData {
    label: String,
    /// Start, end, whether it has a duration, and description.
    spans: Vec<(u64, u64, bool, String)>,
}

#[derive(Serialize)]
struct ZoneData {
    name: String,
    nodes: Vec<NodeNumber>,
}

#[derive(Serialize)]
struct NodeData {
    name: String,
    /// The name in labels.
    short: String,
    address: String,
    /// Role, start, end, description.
    roles: Vec<(u8, u64, u64, usize)>,
    /// Kind, start, end, description.
    problems: Vec<(u8, u64, u64, usize)>,
    fail: Vec<[u64; 2]>,
}

#[derive(Serialize)]
struct ProgramData {
    name: String,
    zone: String,
    /// Kind, start, end, description.
    spans: Vec<(Doing, u64, u64, usize)>,
}

#[derive(Serialize)]
struct FailoverData {
    title: String,
    won: u64,
    phases: Vec<(&'static str, u64, u64)>,
}

#[derive(Serialize)]
struct ClientData {
    bucket: u64,
    all: Buckets,
    /// The names of the failure causes.
    kinds: Vec<&'static str>,
    /// For each bucket with failures, their number by cause.
    failures: BTreeMap<usize, [u32; 6]>,
    zones: Vec<ZoneBuckets>,
    /// For each bucket, the number of acknowledged writes that were lost later.
    lost: BTreeMap<usize, u32>,
}

#[derive(Serialize)]
struct Buckets {
    ok: Vec<u32>,
    failed: Vec<u32>,
    p50: Vec<u64>,
    p99: Vec<u64>,
}

#[derive(Serialize)]
struct ZoneBuckets {
    label: String,
    ok: Vec<u32>,
    failed: Vec<u32>,
}

/// Collects strings. Equal strings have the same index.
#[derive(Default)]
struct Strings {
    indexes: FxHashMap<String, usize>,
    texts: Vec<String>,
}

impl Strings {
    fn index(&mut self, text: &str) -> usize {
        if let Some(&index) = self.indexes.get(text) {
            return index;
        }
        let index = self.texts.len();
        self.indexes.insert(text.to_owned(), index);
        self.texts.push(text.to_owned());
        index
    }
}

impl Data {
    /// See [`Stage::of`] for `hosts`.
    pub(super) fn of(
        model: &Model,
        run: &RunReport<'_>,
        answer: &Answer,
        hosts: Option<&[Option<String>]>,
    ) -> Self {
        let mut strings = Strings::default();
        let mut nodes: Vec<(NodeNumber, NodeData)> = model
            .nodes()
            .map(|node| (node.number, node_data(model, node, &mut strings)))
            .collect();
        nodes.sort_by_key(|(number, _)| *number);
        let drawn = model.nodes_to_draw(model.run, ALL_NODES, SOME_NODES);
        let zones = model
            .zones_of(&drawn)
            .into_iter()
            .map(|(name, nodes)| ZoneData {
                name: name.to_owned(),
                nodes: nodes.iter().map(|node| node.number).collect(),
            });
        let (events, left_out) = events(model, &mut strings);
        Self {
            origin: model.began_us(),
            opens: None,
            run: ends(model.run),
            window: ends(model.window),
            zones: zones.collect(),
            hidden: model.nodes().count() - drawn.len(),
            nodes: nodes.into_iter().map(|(_, node)| node).collect(),
            faults: faults(model),
            weather: model
                .weather
                .iter()
                .map(|group| {
                    let spans = group.spans.iter().map(|span| (span.from_us, span.to_us));
                    (group.kind.plural(), group.words(), spans.collect())
                })
                .collect(),
            failovers: failovers(model),
            most_failovers: MAX_FAILOVERS,
            programs: programs(model, &mut strings),
            clients: clients(model),
            kinds: EventKind::ALL.iter().map(|&kind| kind_data(kind)).collect(),
            events,
            strings: strings.texts,
            stage: Stage::of(model, run, answer, hosts),
            left_out,
        }
    }

    pub(super) fn json(&self) -> String {
        // Serializing numbers, strings and lists cannot fail.
        serde_json::to_string(self).unwrap_or_else(|_| "null".to_owned())
    }

    /// The data and the script that draws it. Characters that could end a `<script>` element are
    /// escaped, and so are the line separators U+2028 and U+2029, which old browsers reject in
    /// scripts.
    pub(super) fn scripts(&self) -> Html {
        let json = self
            .json()
            .replace('<', "\\u003c")
            .replace('>', "\\u003e")
            .replace('&', "\\u0026")
            .replace('\u{2028}', "\\u2028")
            .replace('\u{2029}', "\\u2029");
        html! {
            script #run type="application/json" { (Html::from_already_escaped(json)) }
            script { (Html::from_already_escaped(super::script::of_report())) }
        }
    }
}

const fn ends(span: Span) -> [u64; 2] {
    [span.from_us, span.to_us]
}

/// The text colour depends on the theme of the page, so the script inserts it.
fn kind_data(kind: EventKind) -> (EventKind, Shape, String, u8, &'static str) {
    let (shape, colour) = mark(kind);
    let colour = if colour == INK || colour == SOFT_INK {
        String::new()
    } else {
        colour.to_hex()
    };
    (kind, shape, colour, rank(kind), kind.words())
}

fn node_data(model: &Model, node: &NodeTimeline, strings: &mut Strings) -> NodeData {
    NodeData {
        name: node.name.clone(),
        short: model.short_name(node.number).to_owned(),
        address: node.address.clone(),
        roles: node
            .roles
            .iter()
            .map(|role| {
                let code = match role.role {
                    Role::Master => 0,
                    Role::EmptyMaster => 1,
                    Role::Replica { .. } => 2,
                };
                let [from, to] = ends(role.span);
                (code, from, to, strings.index(&model.role_words(role)))
            })
            .collect(),
        problems: node
            .problems
            .iter()
            .map(|problem| {
                let (code, words) = problem_words(problem.problem);
                let [from, to] = ends(problem.span);
                (code, from, to, strings.index(words))
            })
            .collect(),
        fail: node.state_fail.iter().copied().map(ends).collect(),
    }
}

const fn problem_words(problem: Problem) -> (u8, &'static str) {
    match problem {
        Problem::Stalled(PauseKind::DebugSleep) => (0, "paused (DEBUG SLEEP)"),
        Problem::Stalled(PauseKind::Sigstop) => (0, "paused (SIGSTOP)"),
        Problem::Stalled(PauseKind::Disk) => (0, "waits for its disk"),
        Problem::Stalled(PauseKind::Fork) => (0, "paused by a fork"),
        Problem::Stalled(PauseKind::Save) => (0, "saves its data"),
        Problem::Stalled(PauseKind::Loading) => (0, "loads its data"),
        Problem::Stalled(PauseKind::Script) => (0, "runs a script"),
        Problem::Stalled(PauseKind::Migrate) => (0, "waits in MIGRATE"),
        Problem::Crashed(CrashKind::Kill) => (1, "crashed (SIGKILL)"),
        Problem::Crashed(CrashKind::PowerOff) => (1, "crashed (power loss)"),
        Problem::Crashed(CrashKind::Shutdown) => (1, "shut down"),
        Problem::Isolated => (2, "isolated from most masters"),
        Problem::PartlyIsolated => (3, "isolated from some hosts"),
    }
}

fn programs(model: &Model, strings: &mut Strings) -> Vec<ProgramData> {
    let lanes = model.programs.iter().map(|lane| ProgramData {
        name: lane.name.clone(),
        zone: lane.zone.clone(),
        spans: (lane.spans.iter())
            .map(|(doing, span)| {
                let [from, to] = ends(*span);
                (*doing, from, to, strings.index(doing.words()))
            })
            .collect(),
    });
    lanes.collect()
}

fn faults(model: &Model) -> Vec<FaultData> {
    let groups = model.fault_groups().into_iter();
    groups
        .map(|group| FaultData {
            label: group.label,
            spans: (group.faults.iter())
                .map(|fault| {
                    let [from, to] = ends(fault.span);
                    (from, to, fault.lasts, fault.words.clone())
                })
                .collect(),
        })
        .collect()
}

fn failovers(model: &Model) -> Vec<FailoverData> {
    let name = |node: NodeNumber| model.short_name(node);
    model
        .failovers
        .iter()
        .map(|failover| FailoverData {
            title: format!(
                "{} for {}",
                name(failover.winner),
                failover.master.map_or("its master", name)
            ),
            won: failover.won_us,
            phases: failover
                .phases
                .iter()
                .map(|(phase, span)| (phase.name(), span.from_us, span.to_us))
                .collect(),
        })
        .collect()
}

fn clients(model: &Model) -> Option<ClientData> {
    let ClientActivity {
        bucket_us,
        all,
        zones,
        ok,
        failed,
    } = &model.clients;
    if ok + failed == 0 {
        return None;
    }
    Some(ClientData {
        bucket: *bucket_us,
        all: Buckets {
            ok: all.iter().map(|bucket| bucket.ok).collect(),
            failed: all.iter().map(Bucket::failed).collect(),
            p50: all.iter().map(|bucket| bucket.p50_us).collect(),
            p99: all.iter().map(|bucket| bucket.p99_us).collect(),
        },
        kinds: FAILURES.map(|(_, name)| name).to_vec(),
        failures: all
            .iter()
            .enumerate()
            .filter(|(_, bucket)| bucket.failed() > 0)
            .map(|(index, bucket)| (index, bucket.failures))
            .collect(),
        zones: zones
            .iter()
            .map(|(zone, buckets)| ZoneBuckets {
                label: crate::views::timeline::client_zone_words(model, *zone),
                ok: buckets.iter().map(|bucket| bucket.ok).collect(),
                failed: buckets.iter().map(Bucket::failed).collect(),
            })
            .collect(),
        lost: all
            .iter()
            .enumerate()
            .filter(|(_, bucket)| bucket.lost > 0)
            .map(|(index, bucket)| (index, bucket.lost))
            .collect(),
    })
}

/// Weather of a kind that is not listed one by one: name, description, spans.
type WeatherData = (&'static str, String, Vec<(u64, u64)>);

/// An event: time, node (-1 if none), kind, 1 if it is important, log level, the indexes of text,
/// label and note (-1 if none) in `strings`, the node that it is about (-1 if none), and the number
/// of its group.
type EventData = (u64, i32, usize, u8, u8, usize, usize, i64, i32, usize);

/// The events, and the number of omitted ones.
fn events(model: &Model, strings: &mut Strings) -> (Vec<EventData>, usize) {
    let important_only = model.events.len() > MAX_EVENTS;
    let groups = model.event_groups();
    let mut numbers = vec![0; model.events.len()];
    for (number, group) in groups.iter().enumerate() {
        for event in &group.events {
            numbers[*event] = number;
        }
        // Processes that a fault stops have a line of their own: readers search for them by node.
        for event in &group.effects {
            numbers[*event] = groups.len() + number;
        }
    }
    let kept: Vec<(&EventLine, usize)> = model
        .events
        .iter()
        .zip(numbers)
        .filter(|(event, _)| !important_only || event.importance == Importance::High)
        .take(MAX_EVENTS)
        .collect();
    let left_out = model.events.len() - kept.len();
    let data = kept
        .into_iter()
        .map(|(event, group)| event_data(event, group, strings))
        .collect();
    (data, left_out)
}

fn event_data(event: &EventLine, group: usize, strings: &mut Strings) -> EventData {
    let kind = EventKind::ALL.iter().position(|kind| *kind == event.kind);
    let note = event.note.as_ref();
    (
        event.at_us,
        event.node.map_or(-1, i32::from),
        kind.unwrap_or_default(),
        u8::from(event.importance == Importance::High),
        event.level.map_or(0, level),
        strings.index(&event.text),
        strings.index(&event.short),
        note.map_or(-1, |note| strings.index(note) as i64),
        event.about.map_or(-1, i32::from),
        group,
    )
}

const fn level(level: LogLevel) -> u8 {
    match level {
        LogLevel::Debug => 1,
        LogLevel::Verbose => 2,
        LogLevel::Notice => 3,
        LogLevel::Warning => 4,
    }
}
