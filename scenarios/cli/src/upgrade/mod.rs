//! `redrill upgrade`: what another server version changes, and whether a cluster gets there and back.

mod conclusions;

use std::num::NonZeroUsize;
use std::path::PathBuf;

use redrill::Drill;
use redrill::internal::upgrade::{Differences, Order, Rollout, SHARDS, roll_out};
use redrill_node::{Engine, ServerVersion};
use redrill_reports::diagnostics::{Answer, Diagnostic};
use redrill_reports::document::{Block, Screen, Section};
use redrill_reports::measures::Value;
use redrill_reports::summary::{Asker, Assessment, DrillOutcome, Summary};
use redrill_reports::sweep::compare::{Comparison, Results};
use redrill_reports::table::{Side, Table};
use redrill_reports::text::{counted, grouped, short_time};
use redrill_sim::scenario::{Measure, Statistic, Unit};
use serde::Serialize;

use super::{Exit, Format, files, output};
use crate::cluster::ClusterArguments;
use crate::completions::DrillPath;
use crate::exit::OrExit;
use crate::output::ViewArguments;
use crate::sweep::Seeds;

/// Show what another server version changes, and whether upgrade and rollback work.
///
/// Runs the drill with both versions and compares the results. Then simulates the upgrade of its cluster, with the
/// replicas first and with the masters first, and the way back to the old version. Also lists the known bugs that
/// the new version fixes or adds.
///
/// The exit code is 100 if no order is safe, or if the drill fails with the new version. It is 3 if a node is down or
/// out of sync.
#[derive(Debug, clap::Args)]
pub(crate) struct UpgradeArguments {
    /// The drill: a file, or a name from `redrill drills`; or HOST:PORT, or a list of nodes.
    #[arg(id = "source", value_name = "DRILL", value_parser = DrillPath, hide_possible_values = true)]
    pub(crate) drill: PathBuf,
    #[command(flatten)]
    pub(crate) cluster: ClusterArguments,
    /// The new server version.
    #[arg(long, value_name = "ENGINE", value_parser = crate::engines::ByName)]
    to: Engine,
    /// The current server version; that of the drill by default.
    #[arg(long, value_name = "ENGINE", value_parser = crate::engines::AnyVersion)]
    pub(crate) from: Option<ServerVersion>,
    /// Override a value of the drill, for example config.cluster-node-timeout=2000.
    #[arg(long, value_name = "PATH=VALUE")]
    set: Vec<String>,
    /// The number of runs of each simulation, or a range of seeds.
    #[arg(long, default_value = "20", value_name = "N|A..B")]
    seeds: Seeds,
    /// The folder for upgrade.json. Without it, the result is only printed.
    #[arg(long, short, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,
    /// The format of the results on standard output. ndjson prints the same object as json, on one line.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
    /// Number of threads; one per core by default. The results do not depend on it.
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
    #[command(flatten)]
    view: ViewArguments,
}

/// What the two versions are compared by.
const MEASURES: [(Measure, &str); 6] = [
    (Measure::Failovers, "failovers"),
    (Measure::FailoverTime, "failover time"),
    (Measure::WriteGap, "write gap"),
    (Measure::CoverageGap, "longest outage of a slot"),
    (Measure::LostAckedWrites, "acknowledged writes lost"),
    (Measure::FalseFailovers, "false failovers"),
];

/// A median differs if it changes by more than this share.
const NOTABLE: f64 = 0.05;

/// Times must also differ by more than this, ms. Shorter ones depend on when a node's next cron runs.
const NOTABLE_MS: f64 = 100.0;

#[derive(Serialize)]
struct Report<'a> {
    schema_version: u32,
    outcome: DrillOutcome,
    drill: &'a str,
    from: &'a str,
    to: &'a str,
    /// Medians and other quantiles with each engine, as in `summary.json`.
    before: &'a Summary,
    after: &'a Summary,
    rollouts: &'a [Rollout],
    way_back: &'a Rollout,
    differences: &'a Differences,
    diagnostics: &'a [Diagnostic],
}

pub(crate) fn upgrade(arguments: &UpgradeArguments) -> Result<Exit, Exit> {
    let changes = crate::changes(
        arguments.cluster.file.as_deref(),
        arguments.from,
        &arguments.set,
    );
    let before = files::checked(Drill::from_file_with(&arguments.drill, &changes))?;
    if let Some((node, state)) = before.troubled_node() {
        return Err(Exit::InvalidDrill.because(format!(
            "{node} has the state \"{state}\", so an upgrade cannot be judged. Give the cluster to `redrill check`, and repair it first"
        )));
    }
    let to = arguments.to.name();
    let after = before
        .clone()
        .set(format!("engine={to}"))
        .map_err(Exit::from);
    let after = after.inspect_err(|_| {
        output::message(&format!(
            "{to} does not start with this configuration. Correct it here and on the servers first."
        ));
    })?;
    let engines = [before.scenario().engine, arguments.to];
    if engines[0] == engines[1] {
        let error =
            format!("the drill already uses {to}; choose another version with --from or --to");
        return Err(Exit::Usage.because(error));
    }
    compare(arguments, &before, &after, engines).or_exit(Exit::NothingRan)
}

fn compare(
    arguments: &UpgradeArguments,
    before: &Drill,
    after: &Drill,
    [from, to]: [Engine; 2],
) -> Result<Exit, String> {
    let seeds = &arguments.seeds.0;
    let jobs = super::threads(arguments.jobs);
    let run = |drill: &Drill| {
        let drill = drill.clone().seeds(seeds.clone()).jobs(jobs);
        let outcome = drill.simulate(&|_| ());
        outcome.map(|it| it.summary).map_err(|why| why.to_string())
    };
    let summaries = [run(before)?, run(after)?];
    let roll = |engines, order| {
        let result = roll_out(before.scenario(), engines, order, seeds.clone(), jobs);
        result.map_err(|why| why.to_string())
    };
    let rollouts = [
        roll([from, to], Order::ReplicasFirst)?,
        roll([from, to], Order::MastersFirst)?,
    ];
    let way_back = roll([to, from], Order::ReplicasFirst)?;
    let differences = Differences::between(from, to);
    let drill = &before.scenario().name;
    let mut found = conclusions::of_rollouts(&rollouts, &way_back);
    found.extend(conclusions::of_servers(before.scenario(), &differences));
    let runs = counted(seeds.end - seeds.start, "run");
    let sample = match before.scenario().cluster.masters().count() {
        ..=SHARDS => String::new(),
        all => format!(" Only {SHARDS} of the {all} shards were restarted."),
    };
    let basis = format!(
        "Simulated: {drill}: from {} to {}; {runs} each.{sample}",
        from.name(),
        to.name()
    );
    let calm = if rollouts[0].lost_acked_writes == 0 {
        "The upgrade lost no write with the replicas first"
    } else {
        "The upgrade is safe with the replicas first"
    };
    let answer = Answer::new(found, calm, basis);
    // A limit of the library describes one version.
    let results = after
        .scenario()
        .limits()
        .into_iter()
        .zip(summaries[1].all_expectations());
    let own: Vec<_> = results
        .filter(|(limit, _)| limit.is_of_user())
        .map(|(_, result)| result.clone())
        .collect();
    let with_new_version = Assessment::new(&summaries[1].runs, &own);
    let outcome = rollouts[0]
        .outcome()
        .min(rollouts[1].outcome())
        .max(with_new_version.outcome());
    let report = Report {
        schema_version: 1,
        outcome,
        drill,
        from: from.name(),
        to: to.name(),
        before: &summaries[0],
        after: &summaries[1],
        rollouts: &rollouts,
        way_back: &way_back,
        differences: &differences,
        diagnostics: answer.diagnostics(),
    };
    let written = arguments.out.iter().try_for_each(|folder| {
        let _lock = files::lock_folder(folder);
        crate::one_result::begin(folder);
        files::write_json(&folder.join("upgrade.json"), &report)
    });
    let written = written
        .map_or_else(|error| Exit::Usage.because(error), |()| Exit::Pass)
        .max(Exit::of(outcome));
    if arguments.format == Format::Human {
        let mut screen = Screen::new(answer);
        screen.sections = conclusions::safe_ways(&rollouts, &way_back);
        screen.sections.push(this_drill(&summaries, [from, to]));
        if with_new_version.outcome() != DrillOutcome::Pass {
            let answer = with_new_version.answer(Asker::default());
            screen.sections.push(Section::of_sentences(
                "",
                [format!("The drill does not pass with {}:", to.name())],
            ));
            screen.sections.push(answer.verdict_section());
        }
        screen
            .sections
            .push(conclusions::fixes(&differences, arguments.view.details));
        arguments.view.print(&screen);
        return Ok(written);
    }
    Ok(output::print_as(arguments.format, &report, String::new).max(written))
}

/// What happens in the drill with each version.
fn this_drill(summaries: &[Summary; 2], engines: [Engine; 2]) -> Section {
    let medians = |measure| {
        summaries
            .each_ref()
            .map(|it| it.statistic(measure, Statistic::Median))
    };
    let mut table = Table::new(&[
        ("median", Side::Left),
        (engines[0].name(), Side::Right),
        (engines[1].name(), Side::Right),
    ]);
    let [first, second] = summaries.clone().map(Results::from);
    let (compared, mut changes) = (Comparison::of(&first, &second), Vec::new());
    let mut has_unclear_change = false;
    for (measure, name) in MEASURES {
        let [before, after] = medians(measure);
        if before.is_none() && after.is_none() {
            continue;
        }
        let shown =
            |value: Option<Value>| value.map_or("-".to_owned(), |it| it.cell(measure.unit()));
        table.row(vec![name.to_owned(), shown(before), shown(after)]);
        let change = change(measure, name, [before, after]);
        if change.is_some() && compared.as_ref().is_ok_and(|it| it.is_unclear(measure)) {
            has_unclear_change = true;
        } else {
            changes.extend(change);
        }
    }
    let summary = match &changes[..] {
        [] if has_unclear_change => format!(
            "These runs show no clear difference with {}. More --seeds would show a small one.",
            engines[1].name()
        ),
        [] => format!(
            "The faults of your drill give almost the same results with {}.",
            engines[1].name()
        ),
        [only] => format!("With {}, {only}.", engines[1].name()),
        [first @ .., last] => format!(
            "With {}, {}, and {last}.",
            engines[1].name(),
            first.join(", ")
        ),
    };
    Section::new(summary, [Block::whole_table(table)])
}

/// A part of a sentence, if two medians differ.
fn change(measure: Measure, name: &str, medians: [Option<Value>; 2]) -> Option<String> {
    let [Some(before), Some(after)] = medians else {
        return None;
    };
    if before.at_least || after.at_least {
        return Some(format!("\"{name}\" cannot be compared"));
    }
    let (before, after) = (before.value, after.value);
    let difference = (after - before).abs();
    let is_time = measure.unit() == Unit::Time;
    if difference <= NOTABLE * before.max(after) || is_time && difference <= NOTABLE_MS {
        return None;
    }
    let direction = if after < before { "shorter" } else { "longer" };
    let [by, before, after] = [difference, before, after].map(|it| amount(measure, it));
    Some(match is_time {
        true => format!("the {name} is {by} {direction}"),
        false => format!("the number of {name} is {after} instead of {before}"),
    })
}

fn amount(measure: Measure, value: f64) -> String {
    match measure.unit() {
        Unit::Time => short_time(value),
        Unit::Number | Unit::Share | Unit::ByteRate => grouped(value.round() as u64),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_few_milliseconds_are_no_change_but_a_second_failover_is() {
        let exact = |value| {
            Some(Value {
                value,
                at_least: false,
            })
        };
        let said =
            |(measure, name), before, after| change(measure, name, [before, after].map(exact));
        let [failovers, time, ..] = MEASURES;
        assert_eq!(said(time, 3.7, 8.5), None);
        assert_eq!(said(time, 20_000.0, 20_500.0), None);
        assert_eq!(
            said(time, 19_780.0, 22_400.0).as_deref(),
            Some("the failover time is 2.6 s longer")
        );
        assert_eq!(
            said(failovers, 1.0, 2.0).as_deref(),
            Some("the number of failovers is 2 instead of 1")
        );
    }
}
