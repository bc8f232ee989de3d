//! `redrill runbook`: a drill for people, with the commands for the real cluster and what to expect when.
//!
//! The steps are those of the first seed, because a person needs one node and one time. What to expect comes
//! from the seeds that have hit the same nodes. The runs have data from before the drill, as a real cluster has.

mod commands;
mod deletions;
mod expected;
mod hazards;
mod pods;
mod signals;
mod victims;

use std::fmt::Write;
use std::sync::OnceLock;

use redrill::internal::Runner;
use redrill::{Drill, RunDrillError};
use redrill_reports::document::{Document, Section};
use redrill_reports::escape::markdown;
use redrill_reports::lead::Spread;
use redrill_reports::measures::Measures;
use redrill_reports::summary::{Assessment, Invocation, Issue, command_line};
use redrill_reports::text::rough_time;
use redrill_sim::RunError;
use redrill_sim::scenario::{Scenario, Selector, StepAction, Trigger};
use redrill_sim::trace::{Event, FaultTargets, Phase, Trace};
use rustc_hash::FxHashSet;

use crate::advice::script::shell::Shell;
use commands::{Action, code};
use hazards::{Course, WayOut, with_old_data};
use redrill::advice::trial::Trial;
use redrill::drill::operations::RunsIn;
use redrill::layout::Layout;

const EARLY_START: &str = "**First look at `CLUSTER NODES`.** If a stopped node still has slots there, starting it can delete \
    data: read \"When to abort\". Otherwise:\n\n";

/// A step that began or ended in a run.
struct Moment {
    /// Since the drill began.
    at_us: u64,
    step: u16,
    is_end: bool,
    targets: FaultTargets,
}

/// A drill as instructions for people, in Markdown. It runs all seeds, and sends nothing to any real server.
pub fn write(drill: &Drill, input_warnings: &[String]) -> Result<String, RunDrillError> {
    let (seeds, jobs) = drill.seeds_and_jobs()?;
    let layout = &drill.layout(&[]).map_err(RunError::Threads)?;
    let (seeds, invocation) = (&seeds[..], &drill.invocation_for_people());
    let drill = drill.scenario();
    let mut scenario = with_old_data(drill);
    scenario.workload.clients.retain(|it| !it.is_program);
    scenario.has_exam = false;
    if let [first, _, ..] = seeds {
        let (_, moments) = with_moments(&scenario, *first)?;
        victims::pin(&mut scenario, &moments);
    }
    let mut all = Runner::new(jobs).finished("", seeds, |&seed| with_moments(&scenario, seed))?;
    let first = victims(&all[0].1);
    all.retain(|it| victims(&it.1) == first);
    let (trials, moments): (Vec<_>, Vec<_>) = all.into_iter().unzip();
    let runs = Vec::from_iter(trials.iter().filter_map(|it| it.summary.measures.as_ref()));
    let course = Course {
        layout,
        scenario: &scenario,
        trial: &trials[0],
        moments: &moments[0],
    };
    let (warning, destructive) = destruction(&course, &trials, &moments).unzip();
    let mut shell = Shell::for_layout(layout);
    shell.take_commands_of(&scenario);
    let ways_out = course.ways_out();
    let parts = [
        head(&scenario, &trials, &runs, warning.as_deref())
            + &left_out(seeds.len() - trials.len())
            + &about_input(input_warnings),
        before(layout, &shell),
        steps(
            &course,
            &shell,
            &runs,
            warning.as_deref().zip(destructive.flatten()),
            &ways_out,
        ),
        abort(ways_out, &runs),
        fail_back(&course),
        afterwards(invocation),
    ];
    Ok(parts.join("\n"))
}

fn about_input(warnings: &[String]) -> String {
    if warnings.is_empty() {
        return String::new();
    }
    let cautions = Document::new([Section::about_input(warnings)]).markdown();
    format!("\n{cautions}\n")
}

fn left_out(runs: usize) -> String {
    match runs {
        0 => String::new(),
        _ => format!("\nLeft out, because the steps hit other nodes: {runs} of the seeds.\n"),
    }
}

/// The warning if the drill destroys data in some run, and the step that does it.
fn destruction(
    first: &Course<'_>,
    trials: &[Trial],
    moments: &[Vec<Moment>],
) -> Option<(String, Option<u16>)> {
    let losing = Vec::from_iter(
        trials
            .iter()
            .zip(moments)
            .filter(|it| it.0.destroyed().is_some()),
    );
    let &(trial, moments) = losing.first()?;
    let step = Course {
        trial,
        moments,
        ..*first
    }
    .destructive_step();
    let what = step.map_or_else(|| "This drill".to_owned(), |it| format!("Step {}", it + 1));
    let data = markdown(&trial.destroyed().unwrap_or_default().in_drill());
    let assumed = if first.scenario.assumed().persistence {
        " The drill does not say what the nodes save, so they saved nothing."
    } else {
        ""
    };
    let warning = format!(
        "> **Warning: {what} deletes {data}.** That happened in {} of {} runs.{assumed} Do not do this to data that you need.\n\n",
        losing.len(),
        trials.len()
    );
    Some((warning, step))
}

fn with_moments(scenario: &Scenario, seed: u64) -> Result<(Trial, Vec<Moment>), RunError> {
    let moments = OnceLock::new();
    let trial = Trial::watched(scenario, seed, "", &|run| {
        moments.get_or_init(|| {
            run.trace
                .map_or_else(Vec::new, |it| moments_of(scenario, it))
        });
    })?;
    Ok((trial, moments.into_inner().unwrap_or_default()))
}

/// The nodes of each step.
fn victims(moments: &[Moment]) -> FxHashSet<(u16, Vec<u16>)> {
    moments
        .iter()
        .map(|it| (it.step, it.targets.nodes.to_vec()))
        .collect()
}

/// Without the steps that make the cluster what the real one is already.
fn moments_of(scenario: &Scenario, trace: &Trace) -> Vec<Moment> {
    let began_us = trace
        .records
        .iter()
        .find(|it| it.event.begins(Phase::Disturb))
        .map_or(0, |it| it.at_us);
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
        let at_us = record.at_us.saturating_sub(began_us);
        let its = &scenario.steps[usize::from(step)];
        let targets =
            targets.filter(|_| its.trigger != Trigger::Before && !its.action.is_about_pods());
        moments.extend(targets.map(|targets| Moment {
            at_us,
            step,
            is_end,
            targets,
        }));
    }
    moments.extend(deletions::moments(scenario, &trace.records, began_us));
    moments.sort_by_key(|it| it.at_us);
    moments
}

fn head(
    scenario: &Scenario,
    trials: &[Trial],
    runs: &[&Measures],
    warning: Option<&str>,
) -> String {
    let assessment = Assessment::new(trials.iter().map(|trial| &trial.summary), &[]);
    let answers = assessment
        .answers()
        .map(|(question, answer)| format!("- {question} {}\n", markdown(&answer)));
    // A runbook describes an outage, whether the drill expects it or not.
    let is_grave = |issue: &Issue<'_>| matches!(issue, Issue::Broken(_) | Issue::NotRecovered);
    let alarm = assessment
        .worst()
        .filter(is_grave)
        .map_or_else(String::new, |issue| {
            format!(" **{}.**", markdown(&issue.words()))
        });
    let question = scenario.question.iter().map(|it| markdown(it) + "\n\n");
    format!(
        "# Runbook: {}\n\n{}{}In the simulation:{alarm}\n\n{}\nThis is a simulation of {}, {}. Times are the range of these runs. \
         A real time can be slightly outside it.\n\nYou type every command. Try it on a staging cluster first.\n",
        markdown(&scenario.name),
        question.collect::<String>(),
        warning.unwrap_or_default(),
        answers.concat(),
        markdown(&scenario.nodes_in_words()),
        redrill_reports::text::counted(runs.len() as u64, "run"),
    )
}

fn before(layout: &Layout, shell: &Shell<'_>) -> String {
    let scenario = &layout.scenario;
    let (nodes, zones) = (&scenario.cluster.nodes, &scenario.cluster.zones);
    let mut text = String::from("## Before\n\n");
    let has_pods = scenario.deployment.has_pods();
    if !has_pods && nodes.iter().all(|it| it.ip.is_none()) {
        text += "The drill has no addresses, so these are those of a cluster on one machine. Add `--cluster` with a file from `redrill import`.\n\n";
    }
    text.extend(
        crate::diagnosis::damaged_nodes::sentences(layout)
            .iter()
            .map(|it| format!("**{}**\n\n", markdown(it))),
    );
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
            [&node.name, &role, &zones[node.zone], &shell.cli(index)].map(|it| markdown(it));
        let _ = writeln!(text, "| {} |", cells.join(" | "));
        let id = shell.id(index).filter(|_| layout.runs(index));
        checks.extend(id.map(|id| format!("{} CLUSTER MYID | grep {id}", shell.cli(index))));
        checks.extend(
            layout
                .is_well(index)
                .then(|| format!("{} INFO replication | grep {line}", shell.cli(index))),
        );
    }
    let running = layout.running().first().copied().unwrap_or(0);
    let (first, timeout_ms) = (
        shell.cli(running),
        scenario.config_of(running).cluster_node_timeout_ms,
    );
    checks.push(format!("{first} CLUSTER INFO | grep cluster_state:ok"));
    if layout.operations.has_config() {
        checks.push(format!(
            "{first} {} GET cluster-node-timeout | grep -x {timeout_ms}",
            shell.config()
        ));
    }
    let access = match has_pods {
        true => "Check the context of `kubectl`, and use one shell for all commands",
        false => "With a password, set `REDISCLI_AUTH`",
    };
    let restarts = match scenario.deployment.supervisors.is_empty() {
        true => ", have a recent backup, and keep the supervisor from restarting nodes by itself",
        false => ", and have a recent backup",
    };
    let _ = write!(
        text,
        "\nEach of these must print a line. If one does not, the cluster is not the one that was simulated: do not begin. \
         {access}.\n\n{}\nTell the people on call{restarts}. The servers need `loglevel notice`.\n",
        code(&if has_pods {
            shell.explained(checks)
        } else {
            shell.after_client_check(checks)
        })
    );
    text
}

/// `warning` is repeated before its step.
fn steps(
    course: &Course<'_>,
    shell: &Shell<'_>,
    runs: &[&Measures],
    warning: Option<(&str, u16)>,
    ways_out: &[WayOut],
) -> String {
    let (mut text, scenario) = (String::from("## Steps\n"), course.scenario);
    let Some(start_us) = course.moments.first().map(|it| it.at_us) else {
        return text + "\nThe drill has no step that takes place.\n";
    };
    let runs_in = course.layout.operations.runs_in;
    for moment in course.moments {
        let step = &scenario.steps[usize::from(moment.step)];
        let Action { begin, end } =
            commands::action(scenario, shell, runs_in, step, &moment.targets);
        let (seconds, number) = (
            (moment.at_us - start_us + 500_000) / 1_000_000,
            moment.step + 1,
        );
        let _ = match (moment.is_end, end) {
            (false, _) => {
                let (words, expected) = (
                    markdown(&moment.targets.words.in_drill()),
                    expected::after(moment.step, runs),
                );
                let warning = warning
                    .filter(|it| it.1 == moment.step)
                    .map_or("", |it| it.0);
                let waits = waits_after(scenario, shell, runs_in, moment.step);
                write!(
                    text,
                    "\n### At {seconds} s, step {number}: {words}\n\n{warning}{begin}\n{expected}{waits}"
                )
            }
            (true, Some(end)) => {
                let is_risky = ways_out
                    .iter()
                    .any(|way| way.step == moment.step && way.destroyed.is_some());
                let caution = if is_risky { EARLY_START } else { "" };
                write!(
                    text,
                    "\n### At {seconds} s: end step {number}\n\n{caution}{end}"
                )
            }
            (true, None) => Ok(()),
        };
    }
    text
}

/// The steps that only wait have no moment. They follow the step before them.
fn waits_after(scenario: &Scenario, shell: &Shell<'_>, runs_in: RunsIn, step: u16) -> String {
    let later = scenario.steps.iter().skip(usize::from(step) + 1);
    let waits = later
        .take_while(|it| it.action.is_waiting() && it.trigger != Trigger::Before)
        .map(|step| {
            let StepAction::Poll {
                on: Selector::Name(name),
                ..
            } = &step.action
            else {
                return format!(
                    "\nThen {}.\n",
                    markdown(&step.action.words(&scenario.cluster.zones))
                );
            };
            let nodes = scenario
                .cluster
                .nodes
                .iter()
                .position(|it| it.name == *name);
            let targets = FaultTargets {
                nodes: nodes.map(|it| it as u16).into_iter().collect(),
                ..FaultTargets::default()
            };
            format!(
                "\n{}",
                commands::action(scenario, shell, runs_in, step, &targets).begin
            )
        });
    waits.collect()
}

fn abort(ways_out: Vec<WayOut>, runs: &[&Measures]) -> String {
    let limit = match Spread::of_stops(runs) {
        Some(stops) if !stops.worst.at_least => {
            let limit = rough_time((stops.worst.value * 1.5).max(stops.worst.value + 2000.0));
            format!("- Writes stop for longer than {limit}.\n")
        }
        Some(_) | None => "- Writes stop for longer than you can afford: in the simulation, they did not always return.\n".to_owned(),
    };

    let exception = if ways_out.iter().any(|way| way.destroyed.is_some()) {
        ", but **first read the warning below**"
    } else {
        ""
    };
    let mut text = format!(
        "## When to abort\n\n{limit}- `CLUSTER NODES` shows `fail` for a node that no step has touched.\n\n\
         Then begin no further step, and end the steps that have begun{exception}.\n"
    );
    for WayOut {
        step,
        destroyed,
        advice,
        keeps_data,
    } in ways_out
    {
        let step = step + 1;
        text.extend(destroyed.map(|it| markdown(&it)).map(|data| match keeps_data {
            true => format!("\n**Do not start the nodes of step {step} before a replica has taken over.** In the simulation, that deleted {data}. Run the commands below first: with them, these keys survived.\n"),
            false => format!("\n**After step {step}, redrill found no way out that keeps all data.** Starting its nodes deleted {data}.\n"),
        }));
        text.extend(advice.map(|it| {
            format!(
                "\nIf the nodes of step {step} cannot return, or must not: {}",
                it.markdown()
            )
        }));
    }
    text
}

fn fail_back(course: &Course<'_>) -> String {
    let way = match course.way_back() {
        None => "All nodes should have their old roles.\n".to_owned(),
        Some(Ok(advice)) => format!(
            "The cluster does not undo this drill by itself. When all steps have ended: {}",
            advice.markdown()
        ),
        Some(Err(problem)) => format!(
            "**{}.** redrill found no commands that undo this.\n",
            markdown(&problem)
        ),
    };
    format!("## Fail back\n\n{way}\nThen repeat the checks under \"Before\".\n")
}

fn afterwards(invocation: &Invocation) -> String {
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
    words.extend_from_slice(&invocation.further);
    format!(
        "## Afterwards\n\nCopy the logs of all nodes, from the first step on, into a folder `logs`. This says whether it went as predicted:\n\n{}",
        code(&[command_line(&words)])
    )
}
