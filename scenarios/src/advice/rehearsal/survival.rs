//! The table of `redrill check`: what the cluster survives, from short runs without clients.

use redrill_reports::lead::Spread;
use redrill_reports::table::{Side, Table};
use redrill_reports::text::{TERMINAL_WIDTH, counted, wrapped};
use redrill_sim::scenario::StepAction;
use redrill_sim::words::list;

use super::bench::{Bench, effect};
use super::drills::drill;
use super::failures::{Failure, Fault, Subject, usual};
use crate::advice::layout::Layout;
use crate::advice::now;
use crate::advice::trial::Trial;

/// A check should answer within seconds.
const MOST_NODES: usize = 100;

/// Up to this size, each failure gets a second and a third run.
const FEW_NODES: usize = 12;

/// The widths of the first and the last column.
const COLUMNS: [usize; 2] = [26, 28];

const TITLE: &str = "What the cluster survives";

pub(crate) fn survival(layout: &Layout, jobs: usize) -> Result<String, String> {
    let nodes = layout.nodes().len();
    let facts = String::from_iter(
        facts(layout)
            .iter()
            .map(|it| wrapped(&format!("  {it}"), TERMINAL_WIDTH) + "\n"),
    );
    if nodes > MOST_NODES || super::unusable_name(layout).is_some() {
        return Ok(format!(
            "{TITLE}\n  Not tried: a check runs failures of up to {MOST_NODES} nodes with plain names.\n{facts}"
        ));
    }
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
    let scenarios = failures.iter().map(|it| {
        let mut scenario = layout.scenario_of("check", &drill(layout, &it.all[0]))?;
        scenario.workload.clients.clear();
        scenario
            .steps
            .retain(|it| !matches!(it.action, StepAction::Preload { .. }));
        Ok(scenario)
    });
    let (scenarios, seeds) = (
        scenarios.collect::<Result<Vec<_>, String>>()?,
        if nodes <= FEW_NODES { 3 } else { 1 },
    );
    let bench = Bench {
        jobs,
        stop: &std::sync::atomic::AtomicBool::new(false),
        progress: &|_| (),
        is_built_in: true,
    };
    let trials = bench.trials("", &Vec::from_iter(scenarios.iter().map(|it| (it, seeds))))?;
    let mut table =
        Table::new(&["if this fails", "", "slots are back", "because"].map(|it| (it, Side::Left)));
    for (failure, trials) in failures.iter().zip(&trials) {
        let (mark, back, why) = result(trials);
        let [lost, why] =
            [(label(layout, failure), COLUMNS[0]), (why, COLUMNS[1])].map(|(text, width)| {
                Vec::from_iter(textwrap::wrap(&text, width).into_iter().map(String::from))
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
    Ok(format!(
        "{TITLE} ({} of each kind of failure)\n{}{facts}",
        counted(seeds, "short run"),
        table.render("  ")
    ))
}

fn label(layout: &Layout, failure: &Failure) -> String {
    let Subject::Place(place) = failure.subject() else {
        let nodes = failure.all.iter().filter_map(|it| {
            if let Subject::Node { node, .. } = it.1 {
                Some(node)
            } else {
                None
            }
        });
        return names(layout, &Vec::from_iter(nodes));
    };
    let alike =
        (failure.all.len() > 1).then(|| format!(" (and {} like it)", failure.all.len() - 1));
    format!(
        "{} {}: {}{}",
        place.kind,
        place.name,
        names(layout, &Vec::from_iter(place.nodes.iter().copied())),
        alike.unwrap_or_default()
    )
}

/// The mark, the time, and the reason.
fn result(trials: &[Trial]) -> (&'static str, String, String) {
    let stop = effect(trials).stop;
    if stop.stays_down() {
        let problem = trials
            .iter()
            .filter_map(Trial::aftermath)
            .find_map(|it| it.at_end.first());
        return (
            "NO",
            "not by itself".to_owned(),
            problem
                .map_or("no replica took over", |it| &it.problem)
                .to_owned(),
        );
    }
    let stops = Spread::of_ms(
        trials
            .iter()
            .filter_map(|it| Some(it.seen.as_ref()?.stop_ms)),
    )
    .filter(|_| stop.worst_ms().is_some());
    let (Some(stops), Some(measures)) = (stops, &trials[0].summary.measures) else {
        return ("?", "unknown".to_owned(), "a run did not finish".to_owned());
    };
    let promoted = Vec::from_iter(
        measures
            .failovers
            .iter()
            .map(|it| format!("{} took over from {}", it.promoted, it.node)),
    );
    let why = match (stops.worst.value > 0.0, promoted.is_empty()) {
        (false, _) => {
            return (
                "ok",
                "at once".to_owned(),
                "no slots are affected".to_owned(),
            );
        }
        (true, true) => "no failover was needed".to_owned(),
        (true, false) => list(&promoted),
    };
    ("ok", format!("in {}", stops.range()), why)
}

/// What needs no run.
fn facts(layout: &Layout) -> Vec<String> {
    let (mut facts, masters) = (now::facts(layout), layout.masters());
    let alone = Vec::from_iter(masters.iter().copied().filter(|it| {
        layout
            .all(|node| layout.nodes()[node].replica_of == Some(*it))
            .is_empty()
    }));
    facts.extend(
        (!alone.is_empty()).then(|| format!("Without a replica: {}.", names(layout, &alone))),
    );
    for place in layout.places().into_iter().filter(|it| it.kind == "host") {
        let is_there = |master: &usize| {
            let replicas = layout.replicas_of(*master);
            !replicas.is_empty()
                && replicas
                    .iter()
                    .chain([master])
                    .all(|it| place.nodes.contains(it))
        };
        let together = Vec::from_iter(masters.iter().copied().filter(is_there));
        facts.extend((!together.is_empty()).then(|| {
            format!(
                "On one host ({}) with all its replicas: {}.",
                place.name,
                names(layout, &together)
            )
        }));
    }
    facts.extend((!facts.is_empty()).then(|| "`redrill rehearse` tries what helps.".to_owned()));
    facts
}

fn names(layout: &Layout, nodes: &[usize]) -> String {
    const SHOWN: usize = 8;
    match nodes.len().saturating_sub(SHOWN) {
        more @ 2.. => format!(
            "{} and {more} more",
            layout.names(&nodes[..SHOWN]).join(", ")
        ),
        _ => layout.names(nodes).join(", "),
    }
}
