//! `redrill rehearse`: the usual failures of a cluster as it is, a plan that helps, and the failures again.

mod conclusions;
mod emergencies;
mod folder;
mod limits;
mod not_simulated;
mod plan;
mod roles_drift;
mod survival;
mod unknowns;
mod ways_out;

use std::ops::Range;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use redrill::Drill;
use redrill::internal::Runner;
use redrill_reports::diagnostics::{Sentence, sentence};
use redrill_reports::rehearsal::limits::Limit;
use redrill_reports::rehearsal::{Plan, Rehearsal, Rehearsed, Runs, SCHEMA_VERSION};
use redrill_reports::text::counted;
use redrill_sim::limits::RUNS;

use crate::advice::repair::as_it_is::AsItIs;
use crate::diagnosis::cluster::Cluster;
use crate::diagnosis::damaged_nodes;
use crate::diagnosis::of_failures::conflicts;
use crate::diagnosis::rules::cluster_down::NOT_SIMULATED;
use folder::Folder;
use plan::{Accepted, Search};
use redrill::advice::failures::Subject;
use redrill::advice::failures::bench::{Bench, Tested};
use redrill::drill::Condition;
use redrill::drill::node_patterns::ZoneRule;
use redrill::layout::Layout;
use redrill_sim::words::duration_text;

pub use limits::parse_limits;
pub use survival::{Survival, survival};
pub use ways_out::SCRIPT_STEM;

pub const PLAN_SCRIPT: &str = "plan.sh";

/// The whole plan is applied with at most so many seeds.
const MOST_APPLICATIONS: u64 = 4;

pub struct Options<'a> {
    /// The hosts that the addresses do not tell.
    pub hosts: &'a [ZoneRule],
    /// For each failure; by default as many as take about the same time for any size.
    pub seeds: Option<Range<u64>>,
    pub jobs: usize,
    pub makes_plan: bool,
    /// Whether the cluster was imported from its running nodes, so that asking them again would show nothing new.
    pub has_asked_nodes: bool,
    /// If there are any, the plan does nothing about harm that they allow.
    pub limits: &'a [Limit],
    /// Where the files will be, for the commands that repeat runs.
    pub folder: &'a Path,
    /// The file with the cluster in that folder, if there is one already.
    pub cluster_file: Option<&'a str>,
    /// No further run starts once it is true.
    pub stop: &'a AtomicBool,
    /// Called after each run, with what it was for.
    pub progress: &'a (dyn Fn(&str) + Sync),
}

impl Options<'_> {
    fn runs(&self) -> Option<u64> {
        self.seeds.as_ref().map(|seeds| seeds.end - seeds.start)
    }
}

#[derive(Clone, Debug)]
pub struct Finished {
    pub rehearsal: Rehearsal,
    /// Paths in the folder, and their texts.
    pub files: Vec<(String, String)>,
    /// See [`SCRIPT_STEM`].
    pub scripts: Vec<String>,
}

/// Rehearses the cluster of a drill.
///
/// # Errors
/// Why it cannot be rehearsed.
pub fn rehearse(drill: &Drill, options: &Options<'_>) -> Result<Finished, String> {
    let layout = &drill.layout(options.hosts)?.with_real_names();
    check(layout, options)?;
    let bench = Bench {
        first_seed: options.seeds.as_ref().map_or(0, |seeds| seeds.start),
        runner: Runner {
            jobs: options.jobs,
            stop: options.stop,
            progress: options.progress,
        },
        is_built_in: false,
    };
    let as_it_is = (!damaged_nodes::sentences(layout).is_empty())
        .then(|| AsItIs::run(layout))
        .transpose()?;
    // More seeds would only repeat that the cluster is down.
    let is_down = as_it_is.as_ref().is_some_and(AsItIs::is_down);
    let results = bench.rehearse("the failures", layout, &|it| {
        if is_down {
            1
        } else {
            seeds(layout, options, it)
        }
    })?;
    let mut folder = Folder {
        path: options.folder,
        files: Vec::new(),
        scripts: Vec::new(),
    };
    let mut rehearsal = without_plan(
        layout,
        as_it_is.as_ref(),
        &results,
        &mut folder,
        bench,
        options,
    )?;
    let before = (layout.clone(), results);
    let mut planned = None;
    if options.makes_plan && !bench.runner.is_stopped() {
        let search = Search::run(bench, layout, as_it_is.as_ref(), &before.1, options.limits)?;
        planned = add_plan(
            &mut rehearsal,
            &mut folder,
            search,
            (bench, options),
            &before,
        )?;
    }
    let (after, accepted) = planned.unzip();
    if !is_down || after.is_some() {
        ways_out::add(
            &mut rehearsal,
            &mut folder,
            bench,
            after.as_ref().unwrap_or(&before),
        )?;
    }
    rehearsal.is_interrupted = bench.runner.is_stopped();
    let limits = options.limits.iter().cloned();
    rehearsal.limits = limits.map(|limit| limit.judge(&rehearsal)).collect();
    let findings = conclusions::Findings {
        layout,
        options,
        down: as_it_is.as_ref().filter(|_| is_down),
        results: &before.1,
        accepted: &accepted.unwrap_or_default(),
    };
    findings.add_to(&mut rehearsal);
    Ok(Finished {
        rehearsal,
        files: folder.files,
        scripts: folder.scripts,
    })
}

/// The cluster as it is, also with the other values of its unknown facts.
fn without_plan(
    layout: &Layout,
    as_it_is: Option<&AsItIs>,
    results: &[Tested],
    folder: &mut Folder<'_>,
    bench: Bench<'_>,
    options: &Options<'_>,
) -> Result<Rehearsal, String> {
    let cluster_file = options.cluster_file.unwrap_or("rehearsed.toml");
    folder.files.extend(
        options
            .cluster_file
            .is_none()
            .then(|| (cluster_file.to_owned(), layout.text())),
    );
    let mut runs = folder.add_results(bench, layout, ("", cluster_file), results)?;
    if as_it_is.is_some_and(AsItIs::is_down) {
        // They would blame each failure for the outage that is there already.
        runs.iter_mut().for_each(|runs| runs.explanation = None);
    }
    let otherwise = unknowns::otherwise(bench, layout, results)?;
    Ok(Rehearsal {
        schema_version: SCHEMA_VERSION,
        cluster: in_words(layout),
        assumed: assumed(layout, results),
        conflicts: conflicts(&Cluster::of_drill(layout))
            .iter()
            .map(|conflict| conflict.paragraph().in_drill())
            .collect(),
        unknowns: unknowns::facts(layout, &otherwise),
        failures: results
            .iter()
            .zip(runs)
            .zip(otherwise)
            .map(|((tested, runs), otherwise)| Rehearsed {
                otherwise,
                ..row(layout, tested, runs)
            })
            .collect(),
        nodes: layout.placed(),
        real_names: layout.real_names.clone(),
        wrong_now: as_it_is
            .and_then(AsItIs::outage)
            .into_iter()
            .chain(damaged_nodes::sentences(layout))
            .collect(),
        ..Rehearsal::default()
    })
}

/// Whether an override such as `config.save=...` changes the cluster. The rest of a drill is not rehearsed.
#[must_use]
pub fn is_about_cluster(change: &str) -> bool {
    change
        .split(['.', '='])
        .next()
        .is_some_and(|it| redrill::drill::is_of_cluster(it.trim()))
}

/// Such as `2026-12-26, 18:30 UTC`.
#[must_use]
pub fn date_text(unix_s: u64) -> String {
    let at = jiff::Timestamp::from_second(unix_s.cast_signed()).unwrap_or_default();
    at.strftime("%F, %R UTC").to_string()
}

/// A selector or a placeholder would take such a name for something else.
fn unusable_name(layout: &Layout) -> Option<&str> {
    const WORDS: [&str; 10] = [
        "masters", "master", "replicas", "replica", "all", "clients", "client", "one", "minority",
        "rest",
    ];
    let names = layout.nodes().iter().map(|it| it.name.as_str());
    names.into_iter().find(|it| {
        WORDS.contains(it) || it.trim() != *it || it.is_empty() || it.contains(['{', '}'])
    })
}

fn check(layout: &Layout, options: &Options<'_>) -> Result<(), String> {
    if layout.is_default() {
        return Err("the file describes no cluster: it is empty, or has only steps. `redrill import` writes one".to_owned());
    }
    if let Some(name) = unusable_name(layout) {
        return Err(format!(
            "a step cannot select the node `{name}` by this name: give it another one"
        ));
    }
    if layout.operations.is_down {
        return Err(NOT_SIMULATED.to_owned());
    }
    if layout.running().is_empty() {
        return Err("no node of the cluster runs".to_owned());
    }
    let runs = options
        .runs()
        .unwrap_or(1)
        .saturating_mul(redrill::advice::failures::usual(layout).len() as u64);
    RUNS.check(runs).map_err(|error| error.to_string())
}

fn seeds(layout: &Layout, options: &Options<'_>, subject: &Subject) -> u64 {
    let budget = if layout.servers().is_empty() { 180 } else { 18 };
    let seeds = (budget / layout.nodes().len() as u64).min(20);
    // Each run of it has several failovers.
    let share = if subject.is_of_all() { 4 } else { 1 };
    options.runs().unwrap_or(seeds / share).max(1)
}

/// Such as `6 nodes in 3 zones, redis-7.0, node-timeout 15 s`.
fn in_words(layout: &Layout) -> String {
    let scenario = &layout.scenario;
    format!(
        "{} in {}, {}, node-timeout {}",
        counted(layout.nodes().len() as u64, "node"),
        counted(scenario.cluster.zones.len() as u64, "zone"),
        scenario.nodes_in_words(),
        duration_text(scenario.config.cluster_node_timeout_ms as f64 * 1000.0),
    )
}

fn assumed(layout: &Layout, results: &[Tested]) -> Vec<Sentence> {
    let nodes = (!layout.has_own_nodes()).then(|| "The file has no [cluster], so this is the default one: three masters with one replica each.".to_owned());
    let of_runs = results
        .iter()
        .flat_map(|it| &it.trials)
        .flat_map(|it| it.summary.notes().iter().cloned());
    let servers = layout
        .scenario
        .unknown_servers
        .iter()
        .map(ToString::to_string);
    let lacks_size =
        layout.scenario.cold_bytes == 0 && layout.has_unknown("cluster.replicas-have-data");
    let size = lacks_size.then(|| "The shards are small, so a node loads its data at once. INFO or --set data.size=2GB gives their size.".to_owned());
    let settings = layout.operations.settings_from.iter().map(|source| format!(
            "All nodes run with the settings of {source}. To check that, give --config the output of \
             `redis-cli --cluster call HOST:PORT CONFIG GET '*'`."));
    let restart = layout.has_unknown("next-start.appendonly").then(|| {
        "Apart from appendonly, a restart changes no setting. To check that, give redrill the \
         redis.conf or ConfigMap."
            .to_owned()
    });
    let replaced = layout.all(|node| layout.troubles[node].condition == Some(Condition::Replaced));
    let without_files = (!replaced.is_empty()).then(|| {
        sentence!(
            "In the rehearsed failures, {} came back without files. A node that has moved to \
             another address looks the same in CLUSTER NODES.",
            Sentence::nodes(layout.names(&replaced))
        )
    });
    let others = settings
        .chain(restart)
        .chain(of_runs)
        .chain(size)
        .chain(servers);
    let mut all: indexmap::IndexSet<Sentence> = nodes.into_iter().map(Sentence::from).collect();
    all.extend(without_files);
    all.extend(others.map(Sentence::from));
    all.into_iter().collect()
}

fn row(layout: &Layout, tested: &Tested, result: Runs) -> Rehearsed {
    let mut notes = not_simulated::notes(&layout.scenario.deployment, tested.failure.subject());
    notes.extend(tested.stop_by_probe().map(|stop| sentence!("{}.", stop)));
    notes.extend(tested.why_unknown());
    Rehearsed {
        name: tested.failure.name().to_owned(),
        alike: tested.failure.all[1..]
            .iter()
            .map(|it| it.0.clone())
            .collect(),
        result,
        fix: None,
        afterwards: None,
        with_plan: None,
        node: tested
            .failure
            .subject()
            .node()
            .map(|node| layout.name(node).to_owned()),
        otherwise: Vec::new(),
        notes,
    }
}

/// A cluster, and what the failures do to it.
type Rehearsals = (Layout, Vec<Tested>);

/// Returns the cluster with the plan applied, and its changes. After Ctrl-C there is no plan: we have not run it to its end.
fn add_plan(
    rehearsal: &mut Rehearsal,
    folder: &mut Folder<'_>,
    mut search: Search<'_>,
    (bench, options): (Bench<'_>, &Options<'_>),
    before: &Rehearsals,
) -> Result<Option<(Rehearsals, Vec<Accepted>)>, String> {
    let applications =
        seeds(&before.0, options, &Subject::RollingRestart).clamp(1, MOST_APPLICATIONS);
    let Some((application, applied)) = search.confirm(bench, &before.0, applications) else {
        rehearsal.plan = (!bench.runner.is_stopped()).then(|| Plan {
            rejected: search.rejected,
            ..Plan::default()
        });
        return Ok(None);
    };
    let after = applied.after;
    let results = bench.rehearse("the failures with the plan", &after, &|it| {
        seeds(&after, options, it)
    })?;
    let written = search.written(&application.layout, [&before.1, &results], folder)?;
    if bench.runner.is_stopped() {
        return Ok(None);
    }
    folder.files.extend([
        ("plan/cluster.toml".to_owned(), application.layout.text()),
        ("after/cluster.toml".to_owned(), after.text()),
    ]);
    let invocation = folder.add_drill(
        &application.layout,
        ("plan/apply.toml", "cluster.toml"),
        &application.drill,
    );
    let runs = folder.add_results(bench, &after, ("after/", "cluster.toml"), &results)?;
    for (row, tested) in rehearsal.failures.iter_mut().zip(&before.1) {
        row.with_plan = tested.among(&results).map(|it| runs[it.0].clone());
        let helping = search
            .accepted
            .iter()
            .find(|it| it.helps_with(&tested.failure));
        row.fix = helping.map(|accepted| accepted.advice.title.in_drill());
    }
    let is_new = |new: &&Tested| {
        before
            .1
            .iter()
            .all(|old| old.among(std::slice::from_ref(new)).is_none())
    };
    let new_failures = results
        .iter()
        .filter(is_new)
        .map(|it| it.failure.name().to_owned())
        .collect();
    rehearsal.on_the_day = search.otherwise;
    rehearsal.plan = Some(Plan {
        cost: applied.cost.sentences(),
        command: invocation.repeat_all(&Vec::from_iter(0..applications)),
        nodes: after.placed(),
        failures: results
            .iter()
            .zip(runs)
            .map(|(tested, runs)| row(&after, tested, runs))
            .collect(),
        new_failures,
        rejected: search.rejected,
        ..written
    });
    Ok(Some(((after, results), search.accepted)))
}
