//! The table of `redrill check`: what the cluster survives, from short runs without clients.

use redrill::Drill;
use redrill::drill::node_patterns::ZoneRule;
use redrill::internal::Runner;
use redrill_reports::diagnostics::{Diagnostic, RealNames, Sentence, sentence};
use redrill_reports::document::{Block, Section};
use redrill_reports::lead::Spread;
use redrill_reports::rehearsal::{Effect, Loss, Stop};
use redrill_reports::table::{Side, Table};
use redrill_reports::text::at_spaces;
use redrill_reports::text::counted;
use redrill_sim::scenario::StepAction;

use crate::diagnosis::harm::Harm;
use crate::diagnosis::of_failures;
use crate::diagnosis::phrases::{abridged, ask_for_plan};
use crate::diagnosis::rules::cluster_down;
use redrill::advice::failures::bench::{Bench, effect};
use redrill::advice::failures::drills::drill;
use redrill::advice::failures::{Failure, Fault, Subject, absent, usual};
use redrill::advice::trial::Trial;
use redrill::layout::Layout;

/// A check should answer within seconds.
const MOST_NODES: usize = 100;

/// Up to this size, each failure gets a second and a third run.
const FEW_NODES: usize = 12;

/// The widths of the first and the last column.
const COLUMNS: [usize; 2] = [26, 28];

const TITLE: &str = "What the cluster survives";

/// What `redrill check` says about a cluster.
pub struct Survival {
    pub table: Section,
    /// The rows of the table: what fails, and how long slots are down.
    pub failures: Vec<(String, Stop)>,
    pub diagnostics: Vec<Diagnostic>,
    /// Whether the failures have run.
    pub is_tried: bool,
    /// The table has them already.
    pub real_names: RealNames,
}

/// Short runs of the built-in nodes with each node, host and zone that could fail. Nodes with the same address share a host;
/// `hosts` are further ones.
pub fn survival(drill: &Drill, hosts: &[ZoneRule]) -> Result<Survival, String> {
    let layout = &drill.layout(hosts)?.with_real_names();
    let jobs = drill.job_count();
    let nodes = layout.nodes().len();
    if nodes > MOST_NODES || super::unusable_name(layout).is_some() {
        let why = format!(
            "Not tried: a check runs failures of up to {MOST_NODES} nodes with plain names."
        );
        return Ok(Survival {
            table: Section::of_sentences(TITLE, [why]),
            failures: Vec::new(),
            diagnostics: diagnostics(layout, &expected(layout, &failures(layout))),
            is_tried: false,
            real_names: layout.real_names.clone(),
        });
    }
    let failures = failures(layout);
    let seeds = if nodes <= FEW_NODES { 3 } else { 1 };
    let trials = run(layout, &failures, seeds, jobs)?;
    let harms = failures.iter().zip(&trials);
    let harms: Vec<_> = harms
        .map(|(failure, trials)| harm(failure, effect(trials).stop, why_down(trials)))
        .collect();
    let title = format!(
        "{TITLE} ({} of each kind of failure)",
        counted(seeds, "short run")
    );
    Ok(Survival {
        table: Section::new(title, [table(layout, &failures, &trials)]),
        failures: failures
            .iter()
            .zip(&harms)
            .map(|(failure, harm)| {
                (
                    label(layout, failure).shown(&layout.real_names),
                    harm.effect.stop,
                )
            })
            .collect(),
        diagnostics: diagnostics(layout, &harms),
        is_tried: true,
        real_names: layout.real_names.clone(),
    })
}

/// The runs have no clients, so they show no loss.
fn harm<'a>(failure: &'a Failure, stop: Stop, explanation: Option<Sentence>) -> Harm<'a> {
    Harm {
        name: failure.name(),
        absences: failure.absences(),
        effect: Effect {
            stop,
            loss: Loss::Unknown,
        },
        explanation,
        stop_by_probe: None,
        unfinished: None,
        is_needless: false,
    }
}

/// For a cluster that is too large for runs: the failures after which the state allows no takeover, or no writes.
fn expected<'a>(layout: &Layout, failures: &'a [Failure]) -> Vec<Harm<'a>> {
    let fatal = failures.iter().filter(|failure| {
        let state = layout.state().without(absent(failure.subject()));
        let after = state.with_heirs();
        state
            .lost_owners()
            .any(|master| matches!(state.takeover(master), Ok(Err(_))))
            || after
                .owners()
                .any(|master| matches!(after.writes(master), Ok(Err(_))))
    });
    fatal
        .map(|failure| harm(failure, Stop::UntilItReturns, None))
        .collect()
}

fn diagnostics(layout: &Layout, harms: &[Harm<'_>]) -> Vec<Diagnostic> {
    // Each failure would be blamed for the outage that is there already.
    let is_down = layout
        .masters()
        .into_iter()
        .any(|master| !layout.runs(master));
    let problems = of_failures::find(layout, if is_down { &[] } else { harms }).into_iter();
    problems
        .map(|problem| {
            problem
                .diagnostic
                .next(ask_for_plan(problem.cause.weakness().remedy))
        })
        .chain(cluster_down::in_drill(layout))
        .collect()
}

fn failures(layout: &Layout) -> Vec<Failure> {
    let mut failures = usual(layout);
    failures.retain(|it| match it.subject() {
        Subject::Node { fault, .. } => matches!(fault, Fault::Kill | Fault::KillReplica),
        Subject::Place(place) => place.nodes.len() > 1,
        Subject::PlainRestart
        | Subject::RollingRestart
        | Subject::RollingUpdate
        | Subject::UpdateInTurn
        | Subject::Drain
        | Subject::AllPods => false,
    });
    failures
}

fn run(
    layout: &Layout,
    failures: &[Failure],
    seeds: u64,
    jobs: usize,
) -> Result<Vec<Vec<Trial>>, String> {
    let scenarios = failures.iter().map(|it| {
        let mut scenario = layout.scenario_of("check", &drill(layout, &it.all[0]))?;
        scenario.workload.clients.clear();
        scenario
            .steps
            .retain(|it| !matches!(it.action, StepAction::Preload { .. }));
        Ok(scenario)
    });
    let scenarios = scenarios.collect::<Result<Vec<_>, String>>()?;
    let bench = Bench {
        first_seed: 0,
        runner: Runner::new(jobs),
        is_built_in: true,
    };
    bench.trials("", &Vec::from_iter(scenarios.iter().map(|it| (it, seeds))))
}

fn table(layout: &Layout, failures: &[Failure], trials: &[Vec<Trial>]) -> Block {
    let mut table =
        Table::new(&["if this fails", "", "slots are back", "because"].map(|it| (it, Side::Left)));
    for (failure, trials) in failures.iter().zip(trials) {
        let (mark, back, why) = result(trials);
        let [lost, why] =
            [(label(layout, failure), COLUMNS[0]), (why, COLUMNS[1])].map(|(text, width)| {
                let text = text.shown(&layout.real_names);
                Vec::from_iter(
                    textwrap::wrap(&text, at_spaces(width))
                        .into_iter()
                        .map(String::from),
                )
            });
        let mut once = [mark.to_owned(), back];
        for line in 0..lost.len().max(why.len()) {
            let ([lost, why], [mark, back]) = (
                [&lost, &why].map(|it| it.get(line).cloned().unwrap_or_default()),
                std::mem::take(&mut once),
            );
            table.row(vec![lost, mark, back, why]);
        }
    }
    Block::whole_table(table)
}

fn why_down(trials: &[Trial]) -> Option<Sentence> {
    trials.iter().find_map(Trial::dead_end)
}

fn label(layout: &Layout, failure: &Failure) -> Sentence {
    let Subject::Place(place) = failure.subject() else {
        let nodes = failure.all.iter().filter_map(|it| {
            if let Subject::Node { node, .. } = it.1 {
                Some(node)
            } else {
                None
            }
        });
        return abridged(&layout.names(&Vec::from_iter(nodes)));
    };
    let alike =
        (failure.all.len() > 1).then(|| format!(" (and {} like it)", failure.all.len() - 1));
    sentence!(
        "{} {}: {}{}",
        place.kind,
        place.name,
        abridged(&layout.names(&Vec::from_iter(place.nodes.iter().copied()))),
        alike.unwrap_or_default()
    )
}

/// The mark, the time, and the reason.
fn result(trials: &[Trial]) -> (&'static str, String, Sentence) {
    let stop = effect(trials).stop;
    if stop.stays_down() {
        let why = why_down(trials).unwrap_or_else(|| "some shard took no writes".into());
        return ("NO", "not by itself".to_owned(), why);
    }
    let stops = Spread::of_ms(
        trials
            .iter()
            .filter_map(|it| Some(it.seen.as_ref()?.stop_ms)),
    )
    .filter(|_| stop.worst_ms().is_some());
    let (Some(stops), Some(measures)) = (stops, &trials[0].summary.measures) else {
        return ("?", "unknown".to_owned(), "a run did not finish".into());
    };
    let promoted = Vec::from_iter(measures.failovers.iter().map(|failover| {
        sentence!(
            "{} took over from {}",
            Sentence::node(&failover.promoted),
            Sentence::node(&failover.node)
        )
    }));
    let why = match (stops.worst.value > 0.0, promoted.is_empty()) {
        (false, _) => {
            return ("ok", "at once".to_owned(), "no slots are affected".into());
        }
        (true, true) => "no failover was needed".into(),
        (true, false) => Sentence::list(promoted),
    };
    ("ok", format!("in {}", stops.range()), why)
}
