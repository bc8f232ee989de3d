//! Relations between runs. Each costs further runs, so a drill draws only one.

use std::path::Path;
use std::sync::OnceLock;
use std::sync::atomic::AtomicBool;

use proptest::prelude::*;
use redrill::sweep::{self, Sweep};
use redrill_operate::rehearsal;
use redrill_sim::trace_io;
use serde_json::Value;

use crate::log::Fault;
use crate::result::{Gaps, difference, list, number, text};
use crate::run::{Run, parse, simulate};
use crate::span::{NOTABLE_MS, same};
use crate::{formats, seeds, sentences, weather};

#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum Relation {
    #[default]
    None,
    Longer,
    Weather,
    Seeds,
    Renamed,
    ConfigSet,
    Opposite,
    Replay,
    Page,
    Sweep,
    Rehearse,
}

pub(crate) fn relations() -> impl Strategy<Value = Relation> {
    let drawn = prop_oneof![
           35 => Just(Relation::Longer),
           20 => Just(Relation::Weather),
    6 => Just(Relation::Seeds),
           8 => Just(Relation::Renamed),
           10 => Just(Relation::ConfigSet),
           12 => Just(Relation::Opposite),
           6 => Just(Relation::Replay),
           4 => Just(Relation::Page),
           4 => Just(Relation::Sweep),
           1 => Just(Relation::Rehearse),
       ];
    // Shrinking first tries to do without the relation.
    (prop::bool::weighted(1.0), drawn.no_shrink())
        .prop_map(|(is_needed, relation)| if is_needed { relation } else { Relation::None })
}

pub(crate) fn check(run: &Run) {
    match run.case.relation {
        Relation::None => {}
        Relation::Longer => longer(run),
        Relation::Weather => weather::check(run),
        Relation::Seeds => seeds::check(run),
        Relation::Renamed => renamed(run),
        Relation::ConfigSet => config_set(run),
        Relation::Opposite => opposite(run),
        Relation::Page => formats::check_page(run),
        Relation::Sweep if is_swept_as_it_is(run) => swept(run),
        Relation::Rehearse if run.case.server.is_none() => rehearsed(run),
        Relation::Replay | Relation::Sweep | Relation::Rehearse => replayed(run),
    }
}

pub(crate) fn require_equal(run: &Run, kind: &'static str, one: &Value, other: &Value) {
    if let Some(difference) = difference(one, other) {
        run.contradict(kind, &[difference]);
    }
}

/// A longer drill changes no value that was called exact.
fn longer(run: &Run) {
    let end = run.log.drill().to;
    let long = Run::new(&run.case.lasting(end + 15_000.0));
    check_same_losses(run, &long);
    // An election after the end decides in hindsight whether earlier writes are lost.
    let late: Vec<_> = run
        .log
        .wins
        .iter()
        .chain(&long.log.wins)
        .filter(|win| win.at > end)
        .collect();
    for outage in &run.result.outages {
        let shard = run.log.shard(&outage.shard);
        if outage.is_open || late.iter().any(|win| win.shard == Some(shard)) {
            continue;
        }
        let is_kept = long
            .outages_of(shard)
            .any(|other| other.span() == outage.span() && keeps_gaps(&outage.gaps, &other.gaps));
        let is_growing =
            !outage.is_down() && outage.gaps.get(true).is_some_and(|gap| gap.is_lower_bound);
        require!(
            run,
            is_kept || is_growing,
            "a longer drill changes an exact outage",
            outage,
            outage.gaps,
            long.result.outages
        );
    }
    check_same_failovers(run, &long);
    if late.is_empty() && !run.is_lower_bound("coverage-gap") {
        let exact = run.result.coverage_gap_ms;
        // By the manual, a pause that has only just begun at the end is no lower bound.
        let sample_ms = if run.log.faults.iter().any(Fault::is_pause) {
            NOTABLE_MS
        } else {
            0.0
        };
        let grown = long
            .result
            .outages
            .iter()
            .find(|outage| outage.from_ms < end - sample_ms && outage.lasted_ms > exact);
        require!(
            run,
            grown.is_none(),
            "a longer drill changes an exact coverage-gap",
            exact,
            grown
        );
    }
}

/// More quiet time at the end changes no count of lost writes.
fn check_same_losses(run: &Run, long: &Run) {
    let end = run.log.drill().to;
    let is_comparable =
        |run: &Run| run.log.is_quiet_since(end) && !run.is_lower_bound("lost-acked-writes");
    if is_comparable(run) && is_comparable(long) {
        require_equal(
            run,
            "quiet time changes the lost writes",
            run.field("lost_by_cause"),
            long.field("lost_by_cause"),
        );
    }
}

fn check_same_failovers(run: &Run, long: &Run) {
    let end = run.log.drill().to;
    let in_time = run.log.wins.partition_point(|win| win.at < end);
    for (one, other) in run
        .result
        .failovers
        .iter()
        .zip(&long.result.failovers)
        .take(in_time)
    {
        let is_kept = same(one.won_ms, other.won_ms)
            && one.step == other.step
            && one.is_false == other.is_false
            && keeps_gaps(&one.gaps, &other.gaps);
        require!(
            run,
            is_kept,
            "a longer drill changes an exact failover",
            one,
            one.gaps,
            other.gaps
        );
    }
}

fn keeps_gaps(short: &Gaps, long: &Gaps) -> bool {
    [true, false].into_iter().all(|is_write| {
        let exact = short.get(is_write).filter(|gap| !gap.is_lower_bound);
        exact.is_none_or(|gap| {
            long.get(is_write)
                .is_some_and(|other| same(gap.value, other.value))
        })
    })
}

/// The new names keep their order, but are parts of each other and of ordinary words.
fn rename(text: &str) -> String {
    let is_separator = |letter: char| !letter.is_ascii_alphanumeric();
    let mut renamed = String::new();
    for piece in text.split_inclusive(is_separator) {
        let word = piece.trim_end_matches(is_separator);
        if !sentences::is_name(word) {
            renamed += piece;
        } else if let Some(number) = word.strip_prefix('m') {
            renamed += &piece.replace(word, &"nodes"[..number.parse().unwrap()]);
        } else {
            renamed += &piece.replace('r', "standby-");
        }
    }
    renamed
}

fn saved_log(run: &Run) -> String {
    let mut bytes = Vec::new();
    trace_io::write(&run.trace, &mut bytes).unwrap();
    String::from_utf8(bytes).unwrap()
}

/// Other names change only the names. We rename in the log, so that the run stays the same.
fn renamed(run: &Run) {
    let trace = trace_io::read(rename(&saved_log(run)).as_bytes()).unwrap();
    let other = Run::judge(&run.case, trace);
    let mut expected: Value = serde_json::from_str(&rename(&run.json.to_string())).unwrap();
    expected["runs"][0]["trace_hash"] = other.field("trace_hash").clone();
    // Both sides pass through text, which can change the last digit of a number.
    let actual = serde_json::from_str(&other.json.to_string()).unwrap();
    require_equal(run, "other names change the result", &expected, &actual);
}

/// After `CONFIG SET` on all nodes, the node-timeout in `[config]` does not matter. We change it in
/// the log, because the nodes would otherwise ping at other times while the cluster forms.
fn config_set(run: &Run) {
    let case = &run.case;
    let command = format!("CONFIG SET cluster-node-timeout {}", case.node_timeout_ms());
    let drill = format!("{case}\n[[step]]\nat = '0s'\non = 'all'\nrun = '{command}'");
    let configured = Run::judge(case, simulate(case, &drill));
    // A node that restarts returns to `[config]`, and one that is cut off from the start is suspected before the command.
    let is_early_cut = |fault: &Fault| fault.at < 0.0 && fault.kind.affects_links();
    if configured.log.has_crash || configured.log.faults.iter().any(is_early_cut) {
        return longer(run);
    }
    let mut trace = configured.trace.clone();
    trace.header.node_timeout_ms = 15_000;
    trace
        .header
        .config
        .insert("cluster-node-timeout".to_owned(), "15000".to_owned());
    let set = Run::judge(case, trace);
    for field in [
        "failovers",
        "outages",
        "steps",
        "unexpected_outages",
        "mistakes",
        "violations",
    ] {
        let kind = "a node-timeout from CONFIG SET is judged differently";
        require_equal(run, kind, configured.field(field), set.field(field));
    }
}

/// For one master, exactly one of `failover` and `no-failover` is met, and `any` gives the verdict of that one.
fn opposite(run: &Run) {
    if !run.case.steps[0].hits_one_master() {
        return longer(run);
    }
    let [failover, none, any] = ["failover", "no-failover", "any"].map(|expect| {
        let mut case = run.case.clone();
        case.steps[0].expect = Some(expect);
        case.steps[0].pauses_ms.clear();
        Run::new(&case)
    });
    let met: Vec<_> = [&failover, &none]
        .into_iter()
        .filter(|run| run.field("steps_expected")[0]["outcome"] == "met")
        .collect();
    let has_begun = any.log.began(0).is_some();
    require!(
        run,
        met.len() == usize::from(has_begun),
        "not exactly one of failover and no-failover is met"
    );
    if let Some(met) = met.first() {
        require_equal(
            run,
            "any does not accept what happened",
            &met.json["failures"],
            &any.json["failures"],
        );
    }
}

fn replayed(run: &Run) {
    let kind = "run and replay disagree";
    let saved = Run::judge(
        &run.case,
        trace_io::read(saved_log(run).as_bytes()).unwrap(),
    );
    require_equal(run, kind, &run.json, &saved.json);
    // With one seed, `run` would add known bugs, which a log cannot show.
    let drill = parse(&run.case, &run.case.to_string()).seeds(run.case.seed..run.case.seed + 2);
    let direct = serde_json::to_value(drill.simulate(&|_| ()).unwrap().summary).unwrap();
    require_equal(run, kind, &run.json["runs"][0], &direct["runs"][0]);
}

/// A sweep gives the failures of the weather runs of their own, and writes the node-timeout into the log.
fn is_swept_as_it_is(run: &Run) -> bool {
    let case = &run.case;
    case.server.is_none()
        && case.timeout_ms.is_some()
        && parse(case, &case.to_string()).scenario().weather.is_calm()
}

fn swept(run: &Run) {
    let options = sweep::Options {
        set: vec![format!(
            "config.cluster-node-timeout={},3000",
            run.case.node_timeout_ms()
        )],
        seeds: Some(run.case.seed..run.case.seed + 1),
        jobs: 1,
        ..sweep::Options::default()
    };
    let sweep = Sweep::parse(&run.case.to_string(), &options).unwrap();
    let first = OnceLock::new();
    let finished = sweep.run(&sweep::Finished::default(), |configuration, summary| {
        if configuration == 0 {
            first.get_or_init(|| serde_json::to_value(summary).unwrap());
        }
        Ok(())
    });
    finished.unwrap();
    let mut without_stories = run.json["runs"][0].clone();
    for field in ["stories", "facts"] {
        without_stories.as_object_mut().unwrap().remove(field);
    }
    require_equal(
        run,
        "run and sweep disagree",
        &without_stories,
        first.get().unwrap(),
    );
}

/// Each row of a rehearsal says what a run of its drill says.
fn rehearsed(run: &Run) {
    let options = rehearsal::Options {
        has_asked_nodes: false,
        hosts: &[],
        seeds: Some(0..1),
        jobs: 1,
        makes_plan: false,
        limits: &[],
        folder: Path::new(""),
        cluster_file: None,
        stop: &AtomicBool::new(false),
        progress: &|_| (),
    };
    let drill = parse(&run.case, &run.case.cluster());
    let finished = redrill_operate::rehearsal::rehearse(&drill, &options).unwrap();
    let folder = tempfile::tempdir().unwrap();
    for (name, text) in finished
        .files
        .iter()
        .filter(|(name, _)| name.ends_with(".toml"))
    {
        std::fs::write(folder.path().join(name), text).unwrap();
    }
    for row in list(&serde_json::to_value(&finished.rehearsal).unwrap()["failures"]) {
        let file = text(&row["command"])
            .split(' ')
            .find(|word| word.ends_with(".toml"));
        let drill = redrill::Drill::from_file(folder.path().join(file.unwrap())).unwrap();
        let direct = redrill_sim::run(drill.scenario(), 0, redrill_sim::WorldKind::Event);
        check_row(run, row, &Run::judge(&run.case, direct.unwrap().trace));
    }
}

fn check_row(run: &Run, row: &Value, direct: &Run) {
    let result = &direct.result;
    let is_open = result
        .outages
        .iter()
        .any(|outage| outage.is_open && outage.is_down());
    let stop = &row["stop"];
    let fits = match text(&stop["kind"]) {
        "until-repaired" => direct.never_recovers(),
        "until-it-returns" => is_open && !direct.never_recovers(),
        "ends" => !is_open && same(number(&stop["worst_ms"]), result.coverage_gap_ms),
        _ => direct.json["outcome"] != "pass",
    };
    require!(
        run,
        fits,
        "run and rehearse disagree about an outage",
        row["name"],
        stop,
        result.coverage_gap_ms
    );
    let fits = match text(&row["loss"]["kind"]) {
        "nothing" => result.lost_acked_writes == 0,
        "writes" => result.lost_acked_writes > 0,
        _ => true,
    };
    require!(
        run,
        fits,
        "run and rehearse disagree about a loss",
        row["name"],
        row["loss"]
    );
}
