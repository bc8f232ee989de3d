//! `redrill explain`: describes a measure, a rule, a cause of lost writes, an engine, or a bug with a run that shows it.

use redrill::hunt::{Exhibit, Known};
use redrill::internal::upgrade::Differences;
use redrill_node::{Bug, Engine};
use redrill_reports::table::{Side, Table};
use redrill_reports::text::{TERMINAL_WIDTH, wrapped};
use redrill_sim::WorldKind;
use redrill_sim::checkers::{Check, Invariant, LossCause};
use redrill_sim::scenario::{Measure, Per, Unit};

use super::{Exit, files, markdown, output};

/// Describe the code of a diagnostic, a measure, an invariant, a cause of lost writes, an engine, or a bug of servers.
#[derive(Debug, clap::Args)]
pub(crate) struct ExplainArguments {
    /// A code (no-quorum), a measure (write-gap), an invariant (one-vote), a cause of lost writes (split-brain), a check (no-crash), an engine, a
    /// bug, a finding, or a word of the glossary (outage). Without it, the main names are listed.
    name: Option<String>,
}

/// The page of the manual about the rules and the causes of lost writes.
const INVARIANTS: &str = include_str!("invariants.md");

/// The pages with a section for each code.
const DIAGNOSTICS: [&str; 2] = [
    include_str!("diagnostics.md"),
    include_str!("log-diagnostics.md"),
];

const GLOSSARY: &str = include_str!("glossary.md");

pub(crate) fn explain(arguments: &ExplainArguments) -> Exit {
    let Some(name) = &arguments.name else {
        output::result(&list());
        return Exit::Pass;
    };
    if let Some(section) = section(name) {
        output::result(&format!("{}\n", markdown::for_terminal(section)));
        return Exit::Pass;
    }
    if let Some(text) = [measure, engine, check, finding, loss_cause]
        .iter()
        .find_map(|of| of(name))
    {
        output::result(&format!("{name}\n\n{}\n", wrapped(&text, TERMINAL_WIDTH)));
        return Exit::Pass;
    }
    if let Some(meaning) = word(name) {
        output::result(&format!("{name}\n\n{}\n", markdown::for_terminal(meaning)));
        return Exit::Pass;
    }
    let Some(bug) = Bug::from_name(name) else {
        output::error(&format!(
            "unknown name {name}; `redrill explain` lists names"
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

/// What the manual says about a code, a cause of lost writes, or an invariant by its label or its letters.
fn section(name: &str) -> Option<&'static str> {
    let label = Invariant::from_name(name).map_or(LossCause::label_of(name), |it| it.label());
    let pages = [INVARIANTS].into_iter().chain(DIAGNOSTICS);
    let mut sections = pages.flat_map(|page| page.split("\n## ").skip(1));
    sections.find(|it| {
        it.lines()
            .next()
            .is_some_and(|it| it.eq_ignore_ascii_case(label))
    })
}

/// What the glossary says about a word. Hyphens may replace its spaces, so that it needs no quotes.
fn word(name: &str) -> Option<&'static str> {
    let plain = |word: &str| word.to_lowercase().replace('-', " ");
    let mut rows = GLOSSARY
        .lines()
        .skip_while(|line| !line.starts_with("| ---"));
    rows.next();
    rows.find_map(|row| {
        let (words, meaning) = row.trim_matches(['|', ' ']).split_once(" | ")?;
        let mut words = words.split(", ");
        words
            .any(|word| plain(word) == plain(name))
            .then_some(meaning)
    })
}

/// The invariants that a bug breaks.
fn breaks(bug: Bug) -> String {
    let broken = bug.breaks().split(", ").filter_map(Invariant::from_name);
    Vec::from_iter(broken.map(Invariant::label)).join(", ")
}

fn measure(name: &str) -> Option<String> {
    let measure = Measure::ALL.iter().find(|it| it.name() == name)?;
    let per = match measure.per() {
        Per::Run => "run",
        Per::Failover if matches!(measure, Measure::WriteGap | Measure::ReadGap) => "outage",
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
        "An engine: the built-in nodes follow the failover rules of this release line.{rules} docs/reference/engines.md describes the rules."
    ))
}

fn check(name: &str) -> Option<String> {
    let check: Check = serde_json::from_value(name.into()).ok()?;
    let (invariant, words) = (check.invariant().label(), check.words());
    Some(format!(
        "A check of the invariant {invariant}: {words}. docs/reference/promises.md says which promise it judges."
    ))
}

/// What a hunt calls known, and is no bug that the built-in nodes can have or lack.
fn finding(name: &str) -> Option<String> {
    let Known { words, .. } = Known::named(name).filter(|_| Bug::from_name(name).is_none())?;
    Some(format!(
        "{words} docs/findings/README.md leads to the affected servers, and a recipe."
    ))
}

/// The causes that have no section of their own.
fn loss_cause(name: &str) -> Option<String> {
    let cause = LossCause::ALL.iter().find(|it| it.label() == name)?;
    Some(format!("A cause of lost writes: {}.", cause.words()))
}

fn codes() -> Vec<&'static str> {
    [
        redrill_reports::diagnostics::codes::ALL,
        redrill_operate::incident::codes::ALL,
    ]
    .concat()
}

fn list() -> String {
    let mut table = Table::new(&[
        ("bug", Side::Left),
        ("breaks", Side::Left),
        ("engines that have it", Side::Left),
    ]);
    for bug in Bug::ALL {
        table.row(vec![bug.name().to_owned(), breaks(*bug), engines(*bug)]);
    }
    let lists = [
        (
            "Invariants",
            Vec::from_iter(Invariant::ALL.iter().map(|it| it.label())),
        ),
        (
            "Causes of lost writes",
            Vec::from_iter(LossCause::ALL.iter().map(|it| it.label())),
        ),
        ("Codes of diagnostics", codes()),
        (
            "Measures",
            Measure::ALL.iter().map(|measure| measure.name()).collect(),
        ),
    ];
    let lists = lists
        .map(|(title, names)| wrapped(&format!("{title}: {}.", names.join(", ")), TERMINAL_WIDTH));
    format!(
        "{}\n{}\n",
        table.render_within(TERMINAL_WIDTH, "", 1),
        lists.join("\n\n")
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
    let text = format!("{} It breaks {}. {engines}", bug.words(), breaks(bug));
    format!("{}\n\n{}\n", bug.name(), wrapped(&text, TERMINAL_WIDTH))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_has_one_section_for_each_code_and_no_code_hides_another_name() {
        let lines = DIAGNOSTICS.iter().flat_map(|page| page.lines());
        let mut titles: Vec<_> = lines.filter_map(|line| line.strip_prefix("## ")).collect();
        titles.retain(|title| title.starts_with(char::is_lowercase));
        titles.sort_unstable();
        titles.dedup();
        let mut codes = codes();
        codes.sort_unstable();
        assert_eq!(titles, codes);
        for code in codes {
            let others = [measure, engine, check, finding, loss_cause];
            assert!(others.iter().all(|other| other(code).is_none()), "{code}");
            assert!(
                word(code).is_none() && Bug::from_name(code).is_none(),
                "{code}"
            );
            assert!(!INVARIANTS.contains(section(code).unwrap()), "{code}");
        }
    }
}
