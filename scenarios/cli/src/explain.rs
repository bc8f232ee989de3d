//! `redrill explain`: describes a measure, a rule, a cause of lost writes, an engine, or a bug with a run that shows it.

use redrill::hunt::Exhibit;
use redrill::reports::table::{Side, Table};
use redrill::reports::text::{TERMINAL_WIDTH, wrapped};
use redrill::sim::WorldKind;
use redrill::sim::scenario::{Measure, Per, Unit};
use redrill::upgrade::Differences;
use redrill_node::{Bug, Engine};

use super::{Exit, files, output};

/// Describe a measure, an invariant, a cause of lost writes, an engine, or a bug of servers.
#[derive(Debug, clap::Args)]
pub(crate) struct ExplainArguments {
    /// A measure (write-gap), an invariant (V1 to P), a cause of lost writes (A1 to A5), an engine or a bug. Without it,
    /// all bugs and measures are listed.
    name: Option<String>,
}

/// The page of the manual about the rules and the causes of lost writes.
const INVARIANTS: &str = include_str!("invariants.md");

pub(crate) fn explain(arguments: &ExplainArguments) -> Exit {
    let Some(name) = &arguments.name else {
        output::result(&list());
        return Exit::Pass;
    };
    if let Some(section) = section(name) {
        output::result(&format!("{}\n", section.trim_end()));
        return Exit::Pass;
    }
    if let Some(text) = measure(name).or_else(|| engine(name)) {
        output::result(&format!("{name}\n\n{}\n", wrapped(&text, TERMINAL_WIDTH)));
        return Exit::Pass;
    }
    let Some(bug) = Bug::from_name(name) else {
        output::error(&format!(
            "unknown name {name}; `redrill explain` lists all names"
        ));
        return Exit::Usage;
    };
    output::result(&description(bug));
    if let Some(case) = Exhibit::new(bug).saved_case() {
        let result = case.run(WorldKind::Event);
        let alarms = result.alarms.iter().map(ToString::to_string);
        let alarms: Vec<String> = alarms.collect();
        output::result(&format!(
            "\nThe smallest drill that shows it, with seed {}:\n\n{}\n{}\n",
            case.seed,
            case.text(),
            wrapped(&alarms.join("\n"), TERMINAL_WIDTH)
        ));
        if let Some(trace) = &result.trace {
            files::timeline(trace).print();
        }
    }
    Exit::Pass
}

/// What the page says about a rule such as V1, or a cause such as A4.
fn section(name: &str) -> Option<&'static str> {
    let mut sections = INVARIANTS.split("\n## ").skip(1);
    sections.find(|section| {
        let heading = section.lines().next().unwrap_or_default();
        heading.eq_ignore_ascii_case(name)
    })
}

fn measure(name: &str) -> Option<String> {
    let measure = Measure::ALL.into_iter().find(|it| it.name() == name)?;
    let per = match measure.per() {
        Per::Run => "run",
        Per::Failover => "failover",
        Per::Mistake => "false suspicion",
    };
    let limit = match measure.unit() {
        Unit::Time => "max < 10s",
        Unit::Number => "max == 0",
        Unit::Share => "max < 1%",
        Unit::ByteRate => "max < 10000",
    };
    let meaning = measure.meaning();
    Some(format!(
        "A measure with one value for each {per}: {meaning}. Under [expect], a drill can limit it: {name} = \"{limit}\"."
    ))
}

fn engine(name: &str) -> Option<String> {
    let rules = Differences::between(Engine::Redis70, Engine::from_name(name)?);
    let sentence = |start: &str, rules: &[&str]| {
        (!rules.is_empty()).then(|| format!(" {start} redis-7.0: {}.", rules.join(", ")))
    };
    let (new, old) = (
        sentence("It has these rules beyond those of", &rules.new_rules),
        sentence("It lacks these rules of", &rules.old_rules),
    );
    let rules: String = new.into_iter().chain(old).collect();
    Some(format!(
        "An engine: the built-in nodes follow the failover rules of this release line.{rules} docs/engines.md describes the rules."
    ))
}

fn list() -> String {
    let mut table = Table::new(&[
        ("bug", Side::Left),
        ("breaks", Side::Left),
        ("engines that have it", Side::Left),
    ]);
    for bug in Bug::ALL {
        table.row(vec![
            bug.name().to_owned(),
            bug.breaks().to_owned(),
            engines(*bug),
        ]);
    }
    format!(
        "{}\nThe letters are rules: `redrill explain V1`. A1 to A5 are causes of lost writes.\n\n{}\n",
        table.render(""),
        wrapped(
            &format!("Measures: {}.", Measure::ALL.map(Measure::name).join(", ")),
            TERMINAL_WIDTH
        )
    )
}

/// The engines that have a bug, shortened if it is all of a server.
fn engines(bug: Bug) -> String {
    let of = |name: &str| {
        let all = Engine::ALL
            .iter()
            .filter(|engine| engine.name().starts_with(name));
        let all: Vec<&Engine> = all.collect();
        let with: Vec<&str> = (all.iter().filter(|engine| bug.is_in(***engine)))
            .map(|engine| engine.name())
            .collect();
        match (with.len() == all.len(), &with[..]) {
            (true, _) => vec![format!("every {name}")],
            (false, [first, .., last]) => vec![format!("{first} to {last}")],
            (false, with) => with.iter().map(|name| (*name).to_owned()).collect(),
        }
    };
    [of("redis"), of("valkey")].concat().join(", ")
}

fn description(bug: Bug) -> String {
    let engines = match engines(bug) {
        none if none.is_empty() => "No current server has it.".to_owned(),
        engines => format!("These engines have it: {engines}."),
    };
    let text = format!("{} It breaks {}. {engines}", bug.words(), bug.breaks());
    format!("{}\n\n{}\n", bug.name(), wrapped(&text, TERMINAL_WIDTH))
}
