//! The state of the lab as the page gets it: `LabState` in `page/types.d.ts`.

use redrill::LibraryDrill;
use redrill::internal::Diagnostic;
use redrill_node::Engine;
use redrill_reports::document::Document;
use redrill_reports::html::{other_seeds, remedies};
use redrill_reports::summary::{
    Asker, Assessment, DrillOutcome, RunSummary, Summary, command_line,
};
use redrill_reports::sweep::NODE_TIMEOUT;
use redrill_sim::scenario::Measure;
use serde_json::{Value, json};

use super::differences;
use super::document::Rejection;
use super::edit::Persistence;
use super::runs::SEEDS;
use super::state::{State, Variant};
use super::tours::{STORY_KEYS, Tour, slowest_failover_ms};

/// The points of the seeds have one row for each of these.
const PLOTTED: [Measure; 2] = [Measure::CoverageGap, Measure::LostAckedWrites];

/// More mistakes do not help.
const MOST_MISTAKES: usize = 20;

/// What never changes.
pub(super) fn setup(state: &State) -> Value {
    // With a file, one slip would save a drill of the library over it.
    let groups = if state.document.has_file() {
        Vec::new()
    } else {
        LibraryDrill::groups()
    };
    let library = groups.into_iter().map(|(title, drills)| {
        let drills = drills
            .iter()
            .map(|drill| json!({"name": drill.name, "question": drill.question()}));
        json!({"title": title, "drills": drills.collect::<Vec<_>>()})
    });
    let plotted =
        PLOTTED.map(|measure| json!({"name": measure.name(), "meaning": measure.meaning()}));
    let document = &state.document;
    json!({
        "fileName": document.path.file_name().map(|name| name.to_string_lossy()),
        "hasFile": document.has_file(),
        "hasServers": document.servers.has_servers(),
        "engines": Engine::NAMES,
        "library": library.collect::<Vec<_>>(),
        "plotted": plotted,
        "seeds": SEEDS,
    })
}

pub(super) fn of(state: &State, version: u64) -> Value {
    let nodes: Vec<_> = state
        .current
        .drill
        .scenario()
        .cluster
        .nodes
        .iter()
        .map(|node| {
            let ip = node.ip.map(|ip| ip.to_string()).unwrap_or_default();
            json!({"name": node.name, "label": format!("{} {ip}:{}", node.name, node.port)})
        })
        .collect();
    let game = state.secret_game().map(|game| {
        let observed = state.shown.as_ref().filter(|shown| shown.run == state.wanted()).and_then(|shown| shown.observed.as_ref());
        json!({"number": game.number, "nowMs": game.now_ms, "endMs": game.end_ms(), "observed": observed.map(|observed| observed.until(game.now_ms))})
    });
    json!({
        "version": version,
        "nodes": nodes,
        "console": state.console,
        "failure": state.current.failure,
        "drill": game.is_none().then(|| drill(state)),
        "game": game,
    })
}

/// All that a game hides.
fn drill(state: &State) -> Value {
    let text = state.history.text();
    let question = state.current.drill.scenario().question.as_ref();
    let found = state.current.remedies.as_ref();
    let is_running = !state.is_shown() && state.current.failure.is_none();
    let scenario = state.current.drill.scenario();
    let debrief = state.game.as_ref().and_then(|game| game.debrief.as_ref());
    let as_played = state.game.as_ref().filter(|game| game.text() == text);
    // A tour replaces these keys, and one slip would save that over the user's own.
    let keys = &state.current.keys;
    let has_story = STORY_KEYS.iter().any(|key| keys.contains_key(*key));
    let has_tours = state.game.is_none() && (!state.document.has_file() || !has_story);
    json!({
        "tours": if has_tours { Tour::fitting(&scenario.cluster) } else { Vec::new() },
        "grade": as_played.and_then(|game| Some(&game.debrief.as_ref()?.headline)),
        "question": question,
        "comment": question.map(|question| opening_comment(text, question)),
        "backup": state.backup_words(),
        "debrief": debrief.map(|debrief| &debrief.table),
        "remedies": found.and_then(|found| found.as_ref().ok()).map(remedies),
        "searchStage": state.current.search_stage,
        "remediesFailure": found.and_then(|found| found.as_ref().err()).or(state.current.failure.as_ref()),
        "text": text,
        "mistakes": mistakes(state),
        "isValid": state.rejection.is_none(),
        "isSaved": state.document.is_saved(text),
        "canUndo": state.history.can_undo(),
        "canRedo": state.history.can_redo(),
        "command": command(state),
        "seed": state.seed.to_string(),
        "handles": state.current.handles,
        "shown": state.shown.as_ref().map(|shown| format!("{:?}", shown.run)),
        "progress": is_running.then_some(state.progress),
        "current": variant(&state.current, state.pinned.as_ref(), state.seed),
        "pinned": state.pinned.as_ref().map(|pinned| variant(pinned, Some(&state.current), state.seed)),
    })
}

/// A line for each paragraph, and for each item of a list.
fn opening_comment(text: &str, question: &str) -> String {
    let lines: Vec<_> = text
        .lines()
        .map_while(|line| line.strip_prefix('#'))
        .map(str::trim)
        .collect();
    let paragraphs = lines.chunk_by(|_, next| !next.is_empty() && !next.starts_with("- "));
    let paragraphs = paragraphs.map(|lines| lines.join(" ").trim().to_owned());
    paragraphs
        .filter(|paragraph| paragraph != question)
        .collect::<Vec<_>>()
        .join("\n")
}

fn command(state: &State) -> String {
    let path = state.document.path.to_string_lossy();
    let words = ["redrill", "run", &path, "--seeds", &SEEDS.to_string()].map(str::to_owned);
    command_line(&[&words, state.document.servers.arguments()].concat())
}

fn mistakes(state: &State) -> Vec<Value> {
    let (errors, warnings): (&[Diagnostic], _) = match &state.rejection {
        None => (&[], state.current.drill.warnings()),
        Some(Rejection::Invalid(invalid)) => (&invalid.errors, invalid.warnings.as_slice()),
        Some(other @ Rejection::NamesFile(_)) => {
            return vec![
                json!({"line": null, "message": other.in_words(), "help": null, "isError": true}),
            ];
        }
    };
    let all = errors
        .iter()
        .map(|error| (error, true))
        .chain(warnings.iter().map(|warning| (warning, false)));
    let shown = all.take(MOST_MISTAKES).map(|(mistake, is_error)| {
        json!({"line": mistake.line(), "message": mistake.message(), "help": mistake.hint(), "isError": is_error})
    });
    shown.collect()
}

fn variant(variant: &Variant, other: Option<&Variant>, shown_seed: u64) -> Value {
    let scenario = variant.drill.scenario();
    let runs = variant.runs.values();
    let summary = Summary::new(
        scenario,
        "",
        &Default::default(),
        runs.clone().cloned().collect(),
    );
    let assessment = (!variant.runs.is_empty()).then(|| summary.assessment());
    let answer = (!variant.runs.is_empty()).then(|| summary.answer(Asker::default()));
    json!({
        "id": variant.id,
        "difference": other.map(|other| differences::words(&variant.keys, &other.keys)),
        "nodeTimeout": scenario.config.cluster_node_timeout_ms,
        "slowestFailoverMs": slowest_failover_ms(scenario),
        "hasAllSeeds": variant.missing_seed().is_none(),
        "cannotRun": variant.failure.is_some(),
        "assumesTimeout": variant.drill.lacks_fact(NODE_TIMEOUT),
        "limits": variant.keys.get("expect").and_then(|limits| limits.as_table()).map(ToString::to_string),
        "persistence": Persistence::of(&scenario.config),
        "engine": scenario.engine.name(),
        "passes": summary.outcome == DrillOutcome::Pass,
        "verdict": answer.as_ref().map(|answer| Document::new([answer.verdict_section()]).text(false)),
        "otherSeeds": answer.as_ref().and_then(|answer| (variant.runs.len() > 1).then(|| other_seeds(&summary, answer, shown_seed))),
        "answers": assessment.as_ref().map(Assessment::answers),
        "points": runs.map(point).collect::<Vec<_>>(),
    })
}

fn point(run: &RunSummary) -> Value {
    let values = PLOTTED.map(|measure| {
        let value = *run.measures.as_ref()?.values(measure).first()?;
        let is_known = !value.at_least || value.value > 0.0;
        is_known.then(|| json!({"value": value.value, "words": value.words(measure.unit())}))
    });
    json!({"seed": run.seed.to_string(), "values": values})
}
