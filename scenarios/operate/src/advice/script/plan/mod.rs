//! `plan.sh`: the steps of all changes, and the facts that the cluster must have before, between and after them.
//!
//! The cluster alone cannot tell how far a plan has come, because a plan may fail over and back. So the script keeps the
//! number of its step in a file. It does not trust that file: each start checks the facts that belong to the number.

pub(crate) mod facts;
mod meant;

use crate::advice::script::shell::Shell;
use std::fmt::Write;

use redrill_reports::diagnostics::{Sentence, sentence};
use redrill_reports::rehearsal::script_comment;

use super::cluster::one_word;
use super::lines::Lines;
use super::runtime::{self, function};
use super::shell::{UnknownNode, Variable, quoted};
use redrill::advice::change::Change;
use redrill::advice::change::act::{Act, Work};
use redrill::advice::change::durations::gossip_s;
use redrill::advice::change::step::{Step, short_limit_s};
use redrill::drill::operations::ConfigCommand;
use redrill::layout::Layout;

/// A slow fork or disk can block a healthy node for seconds, whatever its node-timeout is.
const LEAST_GRACE_S: u64 = 10;

/// A change of a plan, with the clusters that its runs began and ended with.
pub(crate) struct Stage<'a> {
    pub(crate) change: &'a Change,
    pub(crate) notes: &'a [Sentence],
    pub(crate) before: &'a Layout,
    /// The cluster before, with the nodes and revisions that the change adds.
    pub(crate) prepared: &'a Layout,
    pub(crate) after: &'a Layout,
}

/// The name of a node in the script, and in all that it prints.
fn handle(layout: &Layout, name: &str) -> String {
    one_word(layout.real_names.of(name))
}

/// The script without its first comment. `layout` has all nodes that any stage has.
pub(crate) fn write(layout: &Layout, stages: &[Stage<'_>]) -> Result<String, UnknownNode> {
    let names = &layout.real_names;
    let mut functions = String::new();
    let mut changes = Vec::new();
    let mut ways_back = String::new();
    let mut number = 0;
    for (index, stage) in (1..).zip(stages) {
        let way_back = quoted(&way_back(stage).shown(names));
        ways_back.insert_str(0, &format!("  back {} {index} {way_back}\n", number + 1));
        let mut lines = script_comment(&format!(
            "{index}. {}. {}",
            stage.change.title.shown(names),
            Sentence::join(stage.notes, " ").shown(names)
        ));
        let shell = Shell::for_layout(stage.prepared);
        let mut writer = Lines::new(&shell);
        lines += &writer.of_change(stage.change, number)?;
        functions += &writer.functions;
        number += stage.change.acts().count();
        let _ = writeln!(
            lines,
            "  verify {number} {}",
            short_limit_s(&layout.scenario)
        );
        changes.push(lines);
    }
    let cluster = format!(
        "steps={number} {}\n{functions}{}\n{}",
        watch(layout),
        cluster(layout, stages)?,
        function("way_back", &ways_back)
    );
    Ok(runtime::file(
        &changes.join("\n"),
        &cluster,
        runtime::OF_PLAN,
    ))
}

/// The nodes, and what the script expects of them.
fn cluster(layout: &Layout, stages: &[Stage<'_>]) -> Result<String, UnknownNode> {
    let changes = stages.iter().map(|stage| stage.change);
    let steps: Vec<_> = changes.flat_map(Change::all_steps).collect();
    let names = used_nodes(layout, &steps);
    let shell = Shell::for_layout(layout);
    let mut variables = shell.variables(&steps)?;
    for name in &names {
        variables.extend(shell.address_variables(name)?);
    }
    if layout.operations.config_command == ConfigCommand::Renamed {
        variables.insert(Variable::config_command());
    }
    Ok(format!(
        "{}{}{}\n{}\n{}",
        shell.definitions(&variables, &facts::unchecked(stages)),
        shell.nodes(&names, &steps)?,
        // An id can change between two stages, so a plan asks for it.
        shell.known_ids(&[])?,
        function("facts", &facts::lines(layout, stages, &names)),
        function("meant", &meant::lines(stages)),
    ))
}

/// The settings of `watch.sh`. Each `kubectl` takes longer and needs far more memory than `redis-cli`.
fn watch(layout: &Layout) -> String {
    let grace_s = LEAST_GRACE_S.max(gossip_s(&layout.scenario));
    let looks = if layout.scenario.deployment.has_pods() {
        "batch=12 probe_seconds=10"
    } else {
        "batch=50 probe_seconds=3"
    };
    format!("grace={grace_s} {looks}")
}

/// Those that run, or that the plan starts.
fn used_nodes<'l>(layout: &'l Layout, steps: &[Step]) -> Vec<&'l str> {
    let named: indexmap::IndexSet<_> = steps.iter().flat_map(Step::nodes).collect();
    let is_member = |node: usize| layout.runs(node) && !layout.nodes()[node].is_spare;
    layout.names(&layout.all(|node| is_member(node) || named.contains(layout.name(node))))
}

/// How to undo a change, its last act first. No run has tried this, so it is in words and not in commands.
fn way_back(stage: &Stage<'_>) -> Sentence {
    let master_of = |layout: &Layout, name: &str| {
        let master = layout.nodes()[layout.find(name)?].replica_of?;
        Some(layout.name(master).to_owned())
    };
    let keeps_role = |name| master_of(stage.before, name) == master_of(stage.after, name);
    let mut parts = indexmap::IndexSet::new();
    for (node, act) in stage.change.acts() {
        parts.extend(match act {
            Act::Set { setting, .. } | Act::ByHand(Work::RestartWith(setting)) => {
                let config = stage
                    .before
                    .find(node)
                    .map(|node| stage.before.scenario.config_of(node));
                let old = config
                    .and_then(|config| config.get(setting.name))
                    .filter(|old| *old != setting.value);
                old.map(|old| sentence!("set {} to \"{old}\" where it was so", setting.name))
            }
            Act::BeginMove {
                from: Some(from), ..
            } => Some(sentence!(
                "make {} a replica of {}",
                Sentence::node(node),
                Sentence::node(from)
            )),
            Act::FailOver { master } if keeps_role(node) && keeps_role(master) => None,
            Act::FailOver { master } => Some(sentence!(
                "fail over from {} to {}",
                Sentence::node(node),
                Sentence::node(master)
            )),
            Act::Join { .. } => Some(sentence!(
                "stop {} and let all nodes forget it",
                Sentence::node(node)
            )),
            Act::Pod(_) => Some("apply your old manifests".into()),
            Act::Send(_)
            | Act::Wait(_)
            | Act::SetPassword { .. }
            | Act::LogIn { .. }
            | Act::Rewrite
            | Act::Sleep { .. }
            | Act::BeginMove { from: None, .. }
            | Act::EndMove { .. }
            | Act::Repair(_)
            | Act::Forget { .. }
            | Act::Import { .. }
            | Act::ByHand(_) => None,
        });
    }
    if parts.is_empty() {
        return "it is a repair, so leave it.".into();
    }
    let parts: Vec<_> = parts.into_iter().rev().collect();
    sentence!(
        "as far as it is done, and with the precautions of its steps, {}. redrill has not tried that.",
        Sentence::join(parts, ", ")
    )
}

/// Such as `3` or `3b`, for the step with this index among the `count` steps of an act.
pub(crate) fn label(number: usize, index: usize, count: usize) -> String {
    match (count, index + 1 == count) {
        (1, _) => number.to_string(),
        (_, false) => format!("{number}a"),
        (_, true) => format!("{number}b"),
    }
}
