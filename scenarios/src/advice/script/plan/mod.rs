//! `plan.sh`: the functions of the `.sh` files here, the nodes, the facts to check, and one line for each step.
//!
//! The cluster alone cannot tell how far a plan has come, because a plan may fail over and back. So the script keeps the
//! number of its step in a file. It does not trust that file: each start checks the facts that belong to the number.

pub(crate) mod facts;
mod lines;
mod meant;

use std::fmt::Write;

use redrill_reports::rehearsal::script_comment;

use super::shell::{COMPARE, UnknownNode, Variable, quoted};
use crate::advice::change::Change;
use crate::advice::change::act::{Act, Work};
use crate::advice::change::durations::gossip_s;
use crate::advice::change::step::{Step, Word, short_limit_s};
use crate::drill::operations::ConfigCommand;
use crate::layout::Layout;
use lines::Lines;

const FUNCTIONS: &str = concat!(
    include_str!("functions.sh"),
    "\n",
    include_str!("watch.sh"),
    "\n",
    include_str!("stop.sh"),
);

/// A slow fork or disk can block a healthy node for seconds, whatever its node-timeout is.
const LEAST_GRACE_S: u64 = 10;

/// A change of a plan, with the clusters that its runs began and ended with.
pub(crate) struct Stage<'a> {
    pub(crate) change: &'a Change,
    pub(crate) notes: &'a [String],
    pub(crate) before: &'a Layout,
    /// The cluster before, with the nodes and revisions that the change adds.
    pub(crate) prepared: &'a Layout,
    pub(crate) after: &'a Layout,
}

/// The name of a node in the script, and in all that it prints.
fn handle(layout: &Layout, name: &str) -> String {
    one_word(layout.real_names.of(name))
}

/// Conditions are split into words, so these have only harmless characters. The script turns file patterns off, so
/// that includes the brackets of an IPv6 address.
fn one_word(text: &str) -> String {
    let escaped = text.bytes().map(|byte| {
        if byte.is_ascii_alphanumeric() || b"-_.:/[]".contains(&byte) {
            char::from(byte).to_string()
        } else {
            format!("%{byte:02x}")
        }
    });
    escaped.collect()
}

/// The script without its first comment. `layout` has all nodes that any stage has.
pub(crate) fn write(layout: &Layout, stages: &[Stage<'_>]) -> Result<String, UnknownNode> {
    let mut functions = String::new();
    let mut lines = String::new();
    let mut ways_back = String::new();
    let mut number = 0;
    for (index, stage) in (1..).zip(stages) {
        ways_back.insert_str(
            0,
            &format!(
                "  back {} {index} {}\n",
                number + 1,
                quoted(&layout.real_names.prose(&way_back(stage)))
            ),
        );
        lines += "\n";
        lines += &script_comment(&format!(
            "{index}. {}. {}",
            layout.real_names.prose(&stage.change.title),
            layout.real_names.prose(&stage.notes.join(" "))
        ));
        let mut writer = Lines {
            layout: stage.prepared,
            shell: stage.prepared.shell(),
            functions: &mut functions,
        };
        for (node, act) in stage.change.acts() {
            number += 1;
            lines += &writer.of_act(number, &act.steps(node))?;
        }
        let _ = writeln!(lines, "verify {number} {}", short_limit_s(&layout.scenario));
    }
    let steps: Vec<_> = stages
        .iter()
        .flat_map(|stage| stage.change.all_steps())
        .collect();
    let names = used_nodes(layout, &steps);
    let cluster = variables(layout, &names, &steps)?
        + &facts::unchecked(stages)
        + &nodes(layout, &names, &steps)?;
    let watch = watch(layout);
    let meant = meant::lines(stages);
    let facts = facts::lines(layout, stages, &names);
    let plan = xxhash_rust::xxh3::xxh3_64(format!("{cluster}{facts}{functions}{lines}").as_bytes());
    Ok(format!(
        "{FUNCTIONS}\n{COMPARE}\n# ---- Your cluster ----\n\nplan={plan:016x} steps={number}\n{watch}\n{cluster}{functions}\n\
         facts() {{\n{facts}}}\n\nmeant() {{\n{meant}}}\n\nway_back() {{\n{ways_back}}}\n\n\
         # ---- The steps ----\n\nbegin \"$@\"\n{lines}\n\
         finish\n"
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

/// All are asked for at the start, so that no plan stops in its middle for lack of one.
fn variables(layout: &Layout, names: &[&str], steps: &[Step]) -> Result<String, UnknownNode> {
    let shell = layout.shell();
    let mut variables = shell.variables(steps)?;
    for name in names {
        variables.extend(shell.address_variables(name)?);
    }
    if layout.operations.config_command == ConfigCommand::Renamed {
        variables.insert(Variable::config_command());
    }
    let mut text = String::new();
    for Variable { name, meaning } in variables {
        let meaning = layout.real_names.prose(&meaning);
        let _ = writeln!(text, "needs {name} \"${{{name}-}}\" {}", quoted(&meaning));
    }
    Ok(format!("{text}config={}\n", shell.config()))
}

/// Defines `$nodes`, `cli NODE ARGUMENTS...` and `address NODE`.
fn nodes(layout: &Layout, names: &[&str], steps: &[Step]) -> Result<String, UnknownNode> {
    let shell = layout.shell();
    let handles: Vec<_> = names.iter().map(|name| handle(layout, name)).collect();
    let mut clients = String::new();
    let mut addresses = String::new();
    for (name, handle) in names.iter().zip(&handles) {
        let node = shell.index(name)?;
        let limited = if shell.pod(node).is_some() {
            ""
        } else {
            "limited "
        };
        let _ = writeln!(
            clients,
            "    '{handle}') {limited}{} \"$@\" ;;",
            shell.cli(node)
        );
        let address = Word::Address((*name).to_owned());
        if steps
            .iter()
            .any(|step| step.action.command().contains(&address))
        {
            let _ = writeln!(
                addresses,
                "    '{handle}') echo {} ;;",
                shell.word(&address)?
            );
        }
    }
    let mut text = format!("nodes='{}'\n", handles.join(" "));
    text.extend(shell.find_client().map(|lines| lines + "\n"));
    text.extend(
        shell
            .pod_functions()
            .iter()
            .map(|function| format!("{function}\n")),
    );
    let _ = write!(
        text,
        "cli() {{\n  name=$1; shift\n  set -- ${{CLI_OPTIONS-}} \"$@\"\n  case $name in\n{clients}    \
         *) echo \"the plan has no node $name\"; return 1 ;;\n  esac\n}}\n"
    );
    if !addresses.is_empty() {
        let _ = write!(text, "address() {{\n  case $1 in\n{addresses}  esac\n}}\n");
    }
    Ok(text)
}

/// How to undo a change, its last act first. No run has tried this, so it is in words and not in commands.
fn way_back(stage: &Stage<'_>) -> String {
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
                old.map(|old| format!("set {} to \"{old}\" where it was so", setting.name))
            }
            Act::BeginMove {
                from: Some(from), ..
            } => Some(format!("make {node} a replica of {from}")),
            Act::FailOver { master } if keeps_role(node) && keeps_role(master) => None,
            Act::FailOver { master } => Some(format!("fail over from {node} to {master}")),
            Act::Join { .. } => Some(format!("stop {node} and let all nodes forget it")),
            Act::Pod(_) => Some("apply your old manifests".to_owned()),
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
        return "it is a repair, so leave it.".to_owned();
    }
    let parts: Vec<_> = parts.into_iter().rev().collect();
    format!(
        "as far as it is done, and with the precautions of its steps, {}. redrill has not tried that.",
        parts.join(", ")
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
