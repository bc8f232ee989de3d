//! `[next-start]`: how a node differs when it starts again, because its `redis.conf` is not what it runs with, or
//! because its files or its address end with its container.
//!
//! The directives become `edit-config` steps before the drill begins, so no world needs to know of them.

use indexmap::IndexMap;
use redrill_node::Config;
use redrill_sim::scenario::{Scenario, Selector, StepAction, passwords};

use super::{Checker, conditions};
use crate::drill::Nodes;
use crate::drill::diagnostic::Draft;
use crate::drill::directives;
use crate::drill::read::FromNode;
use crate::drill::source::Spanned;
use crate::drill::stand_ins::{FIRST, SECOND};
use crate::drill::tree::Table;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NextStart {
    /// Where the directives are written, such as the name of a file.
    pub source: Option<String>,
    pub differences: Vec<Difference>,
    line: usize,
}

/// A directive that a restart changes on some nodes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Difference {
    pub directive: &'static str,
    pub running: String,
    pub next: String,
    pub nodes: Vec<usize>,
}

/// Reads the table, and gives the restarts of the scenario its `files` and `address`.
pub(super) fn apply(
    written: Option<&Spanned<Table>>,
    scenario: &mut Scenario,
    checker: &mut Checker<'_, '_>,
) -> NextStart {
    let Some(written) = written else {
        return NextStart::default();
    };
    let mut table = written.value.clone();
    let mut take = |key: &str, checker: &mut Checker<'_, '_>| {
        let node = table.remove(key)?.value;
        Some(Spanned::new(
            String::from_node(&node, &mut checker.context())?,
            node.span,
        ))
    };
    let source = take("source", checker).map(|text| text.value.replace(char::is_control, " "));
    let loses_files = take("files", checker)
        .is_some_and(|word| checker.choice(&word, "files", &[("kept", false), ("lost", true)]));
    let moves = take("address", checker)
        .is_some_and(|word| checker.choice(&word, "address", &[("same", false), ("new", true)]));
    refuse_passwords(&table, checker);
    scenario.deployment.next_start.empty_disk = loses_files;
    scenario.deployment.next_start.new_address = moves;
    for step in &mut scenario.steps {
        scenario.deployment.apply_next_start(&mut step.action);
    }
    let differences = differences(&table, scenario, checker);
    if scenario.deployment.has_pods() && (loses_files || moves) {
        let error = Draft::error(
            "`files` and `address` are not for pods",
            written.span,
            "here",
        );
        checker.add(error.help("set `volume` in [supervisor]"));
    }
    NextStart {
        source,
        differences,
        line: checker.line(written.span),
    }
}

fn differences(
    table: &Table,
    scenario: &Scenario,
    checker: &mut Checker<'_, '_>,
) -> Vec<Difference> {
    // The same reader as for `[config]` reports all mistakes.
    let mut cluster = scenario.cluster.clone();
    cluster.nodes.iter_mut().for_each(|node| node.config = None);
    let names_are_complete = !checker.cluster_is_invalid;
    let common = directives::read(
        table,
        scenario.config.clone(),
        &mut cluster,
        names_are_complete,
        Nodes::BuiltIn,
        checker.diagnostics,
    )
    .config;
    let mut nodes_by_change: IndexMap<_, Vec<usize>> = IndexMap::new();
    for (index, node) in cluster.nodes.iter().enumerate() {
        let entries = [table]
            .into_iter()
            .chain(table.table(&node.name))
            .flat_map(|table| &table.entries);
        for directive in entries.filter_map(|entry| Config::directive(&entry.key.value)) {
            let running = scenario.config_of(index).get(directive.name);
            let next = node.config.as_ref().unwrap_or(&common).get(directive.name);
            if let Some((running, next)) =
                running.zip(next).filter(|(running, next)| running != next)
            {
                let nodes = nodes_by_change
                    .entry((directive.name, running, next))
                    .or_default();
                nodes.push(index);
                nodes.dedup();
            }
        }
    }
    let all = nodes_by_change.into_iter();
    all.map(|((directive, running, next), nodes)| Difference {
        directive,
        running,
        next,
        nodes,
    })
    .collect()
}

/// The event log would show them. A file may only lack one, or have a stand-in.
fn refuse_passwords(table: &Table, checker: &mut Checker<'_, '_>) {
    for entry in &table.entries {
        if let Some(of_node) = entry.value.value.as_table() {
            refuse_passwords(of_node, checker);
        } else if passwords::is_directive(&entry.key.value)
            && !matches!(entry.value.value.as_text(), Some("" | FIRST | SECOND))
        {
            let error = Draft::error(
                "[next-start] cannot change a password",
                entry.key.span,
                "here",
            );
            checker.add(
                error.help("write \"\" for a file that lacks it, or \"password-2\" for an old one"),
            );
        }
    }
}

impl NextStart {
    /// Adds the steps that put the directives into the files of the nodes.
    pub(super) fn add_steps(&self, scenario: &mut Scenario) {
        let named = |node: &usize| Selector::Name(scenario.cluster.nodes[*node].name.clone());
        for difference in &self.differences {
            let action = StepAction::EditConfig {
                directive: difference.directive.to_owned(),
                value: difference.next.clone(),
                on: Selector::Union(difference.nodes.iter().map(named).collect()),
            };
            scenario.steps.push(conditions::step(action, self.line));
        }
    }
}
