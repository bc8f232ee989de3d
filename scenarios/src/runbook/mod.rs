//! `redrill runbook`: a drill for people, with the commands for the real cluster and what to expect when.
//!
//! The steps are those of the first seed, because a person needs one node and one time. What to expect comes from all seeds.

mod commands;
mod expected;

use std::fmt::Write;
use std::sync::OnceLock;

use redrill_reports::escape::markdown;
use redrill_reports::lead::{Lead, Spread};
use redrill_reports::measures::Measures;
use redrill_reports::summary::{Summary, command_line};
use redrill_reports::text::rough_time;
use redrill_sim::scenario::Scenario;
use redrill_sim::trace::{Event, FaultTargets, Trace};

use crate::rehearsal::{cli, roles_after};
use crate::{Drill, RunDrillError};
use commands::{Action, code};

/// A step that began or ended in the first run.
struct Moment {
    at_us: u64,
    step: u16,
    is_end: bool,
    targets: FaultTargets,
}

impl Drill {
    /// The drill as instructions for people, in Markdown. It runs all seeds, and sends nothing to any real server.
    ///
    /// # Errors
    /// As [`Drill::run`].
    pub fn runbook(&self) -> Result<String, RunDrillError> {
        let (first, moments) = (self.first_seed(), OnceLock::new());
        let outcome = self.run_with(|run| {
            if let Some(trace) = run.trace.filter(|_| run.summary.seed == first) {
                moments.get_or_init(|| moments_of(trace));
            }
        })?;
        let (scenario, summary) = (self.scenario(), &outcome.summary);
        let runs = summary.measures();
        let moments = moments.into_inner().unwrap_or_default();
        let parts = [
            head(scenario, summary, &runs),
            before(scenario),
            steps(scenario, &moments, &runs),
            abort(&runs),
            fail_back(scenario, runs.first().copied()),
            afterwards(self),
        ];
        Ok(parts.join("\n"))
    }
}

fn moments_of(trace: &Trace) -> Vec<Moment> {
    let mut moments: Vec<Moment> = Vec::new();
    for record in &trace.records {
        let (step, is_end, targets) = if let Event::FaultBegan { step, targets, .. } = &record.event
        {
            (*step, false, Some((**targets).clone()))
        } else if let Event::FaultEnded { step, .. } = &record.event {
            let began = moments.iter().rfind(|it| it.step == *step);
            (*step, true, began.map(|it| it.targets.clone()))
        } else {
            continue;
        };
        let at_us = record.at_us;
        moments.extend(targets.map(|targets| Moment {
            at_us,
            step,
            is_end,
            targets,
        }));
    }
    moments
}

fn head(scenario: &Scenario, summary: &Summary, runs: &[&Measures]) -> String {
    let lead = Lead::of_runs(runs, summary.broken(), false, &summary.engine);
    let question = scenario.question.iter().map(|it| markdown(it) + "\n\n");
    format!(
        "# Runbook: {}\n\n{}In the simulation: **{}** Data lost: {}. {} Its times are the least and the greatest of these runs, so \
         now and then a real one is a little outside.\n\nYou type every command. Try it on a staging cluster first.\n",
        markdown(&scenario.name),
        question.collect::<String>(),
        markdown(&lead.headline),
        lead.data_lost,
        markdown(&lead.basis),
    )
}

fn before(scenario: &Scenario) -> String {
    let (nodes, zones) = (&scenario.cluster.nodes, &scenario.cluster.zones);
    let mut text = String::from("## Before\n\n");
    if nodes.iter().all(|it| it.ip.is_none()) {
        text += "The drill has no addresses, so these are those of a cluster on one machine. Add `--cluster` with a file from `redrill import`.\n\n";
    }
    text += "| node | role | zone | reach it with |\n| --- | --- | --- | --- |\n";
    let mut checks = Vec::new();
    for (index, node) in nodes.iter().enumerate().filter(|it| !it.1.is_spare) {
        let (role, line) = match node.replica_of {
            Some(master) => (
                format!("replica of {}", nodes[master].name),
                "master_link_status:up",
            ),
            None => ("master".to_owned(), "role:master"),
        };
        let cells =
            [&node.name, &role, &zones[node.zone], &cli(scenario, index)].map(|it| markdown(it));
        let _ = writeln!(text, "| {} |", cells.join(" | "));
        checks.push(format!(
            "{} INFO replication | grep {line}",
            cli(scenario, index)
        ));
    }
    let (first, timeout_ms) = (
        cli(scenario, 0),
        scenario.config_of(0).cluster_node_timeout_ms,
    );
    checks.push(format!("{first} CLUSTER INFO | grep cluster_state:ok"));
    checks.push(format!(
        "{first} CONFIG GET cluster-node-timeout | grep -x {timeout_ms}"
    ));
    let _ = write!(
        text,
        "\nEach of these must print a line. If one does not, the cluster is not the one that was simulated: do not begin. With a \
         password, set `REDISCLI_AUTH`; with TLS, add your options.\n\n{}\nTell the people on call, have a recent backup, and keep \
         the supervisor from restarting nodes by itself. The servers need `loglevel notice`.\n",
        code(&checks)
    );
    text
}

fn steps(scenario: &Scenario, moments: &[Moment], runs: &[&Measures]) -> String {
    let mut text = String::from("## Steps\n");
    let Some(start_us) = moments.first().map(|it| it.at_us) else {
        return text + "\nThe drill has no step that takes place.\n";
    };
    for moment in moments {
        let Some(step) = scenario.steps.get(usize::from(moment.step)) else {
            continue;
        };
        let Action { begin, end } = commands::action(scenario, &step.action, &moment.targets);
        let (seconds, number) = (
            (moment.at_us - start_us + 500_000) / 1_000_000,
            moment.step + 1,
        );
        let _ = match (moment.is_end, end) {
            (false, _) => {
                let (words, expected) = (
                    markdown(&moment.targets.words),
                    expected::after(moment.step, runs),
                );
                write!(
                    text,
                    "\n### At {seconds} s, step {number}: {words}\n\n{begin}\n{expected}"
                )
            }
            (true, Some(end)) => write!(text, "\n### At {seconds} s: end step {number}\n\n{end}"),
            (true, None) => Ok(()),
        };
    }
    text
}

fn abort(runs: &[&Measures]) -> String {
    let limit = match Spread::of_stops(runs) {
        Some(stops) if !stops.worst.at_least => {
            let limit = rough_time((stops.worst.value * 1.5).max(stops.worst.value + 2000.0));
            format!("- Writes stop for longer than {limit}.\n")
        }
        Some(_) | None => "- Writes stop for longer than you can afford: in the simulation, they did not always return.\n".to_owned(),
    };
    format!(
        "## When to abort\n\n{limit}- `CLUSTER NODES` shows `fail` for a node that no step has touched.\n\n\
         Then begin no further step, and end all steps at once: start the nodes, and remove the rules. If slots still have no \
         master and the old one cannot return, run `CLUSTER FAILOVER FORCE` on one of its replicas.\n"
    )
}

fn fail_back(scenario: &Scenario, run: Option<&Measures>) -> String {
    let deposed = run.map_or_else(Vec::new, |it| roles_after(scenario, it).1);
    if deposed.is_empty() {
        return "## Fail back\n\nAll nodes should have their old roles. Repeat the checks under \"Before\".\n".to_owned();
    }
    let commands = deposed.iter().flat_map(|node| {
        let cli = cli(scenario, *node);
        [
            format!("until {cli} INFO replication | grep master_link_status:up; do sleep 1; done"),
            format!("{cli} CLUSTER FAILOVER"),
            format!("until {cli} INFO replication | grep role:master; do sleep 1; done"),
        ]
    });
    format!(
        "## Fail back\n\nA cluster does not move its masters back. When all nodes run again, this does it without losing a \
         write:\n\n{}\nThen repeat the checks under \"Before\".\n",
        code(&Vec::from_iter(commands))
    )
}

fn afterwards(drill: &Drill) -> String {
    let invocation = drill.invocation();
    let mut words = [
        "redrill",
        "incident",
        "logs",
        "--against",
        &invocation.drill,
    ]
    .map(str::to_owned)
    .to_vec();
    words.extend(invocation.overrides());
    format!(
        "## Afterwards\n\nCopy the logs of all nodes, from the first step on, into a folder `logs`. This says whether it went as predicted:\n\n{}",
        code(&[command_line(&words)])
    )
}
