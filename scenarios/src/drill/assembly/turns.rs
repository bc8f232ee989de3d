//! `each` and `then`: steps for one node after another, at times that follow from the step before.

use redrill_sim::limits::STEPS;
use redrill_sim::scenario::NodeSpec;
use redrill_sim::scenario::caveat::{Bearing, CaveatKind};

use super::layout::with_names;
use super::times::{time_text, time_us};
use crate::drill::diagnostic::{Diagnostics, Draft};
use crate::drill::source::{Sources, Spanned};
use crate::drill::tree::{Entry, Node, Table, Value};
use crate::drill::validate::layout;

const EACH: &str = "each";

/// The steps whose length is unknown before the run.
const WAITS: [&str; 3] = ["poll", "wait", "preload"];
const OF_PODS: [&str; 4] = ["delete-pod", "drain", "rolling-update", "scale-down"];

/// Rewrites the steps with names in place of `each`, and `at` in place of `then`, until a step waits for an unknown time.
pub(super) fn expand(drill: &mut Table, sources: &Sources, diagnostics: &mut Diagnostics) {
    let Some(Value::List(written)) = drill.get("step").map(|it| &it.value.value) else {
        return;
    };
    let has_turns = written.iter().any(|it| each(it).is_some());
    let cluster = has_turns.then(|| layout(drill, sources)).flatten();
    let nodes = cluster.map_or_else(Vec::new, |it| it.nodes);
    let mut steps: Vec<Node> = Vec::new();
    for block in written.chunk_by(|a, b| each(a).map(|it| &it.value) == each(b).map(|it| &it.value))
    {
        let Some(group) = each(&block[0]) else {
            steps.extend_from_slice(block);
            continue;
        };
        let names = members(group, block, &nodes, diagnostics);
        if names.len() > 1 {
            for step in block {
                warn_if_simultaneous(step, group, diagnostics);
            }
        }
        let turns = names
            .into_iter()
            .flat_map(|name| block.iter().map(move |step| for_node(step, name)));
        // One more than the limit is enough for the message.
        steps.extend(turns.take((STEPS.most as usize + 1).saturating_sub(steps.len())));
    }
    if drill.get("duration").is_none() {
        steps.extend(steps.last().and_then(wait_after));
    }
    let (mut previous_us, mut has_waited) = (Some(0.0), false);
    for step in steps.iter_mut().filter_map(|it| it.value.as_table_mut()) {
        let has = |key: &str| step.get(key).is_some();
        let follows = has_waited && has("then") && !has("at") && !has("after");
        has_waited = follows || (WAITS.into_iter().chain(OF_PODS).any(has)) && !has("before");
        if !follows && !has("before") {
            previous_us = set_time(step, previous_us, diagnostics);
        } else if has("before") && previous_us != Some(0.0) {
            previous_us = None;
        }
    }
    if let Some(entry) = drill.get_mut("step") {
        entry.value.value = Value::List(steps);
    }
}

/// A drill whose last step is about pods ends when the cluster has settled after it.
fn wait_after(step: &Node) -> Option<Node> {
    let keys = step
        .value
        .as_table()
        .filter(|it| it.get("before").is_none())?;
    let span = OF_PODS.into_iter().find_map(|it| keys.get(it))?.value.span;
    let entries = [("then", "0s"), ("wait", "settled")].map(|(key, value)| Entry {
        key: Spanned::new(key.to_owned(), span),
        value: Node::new(Value::Text(value.to_owned()), span),
    });
    Some(Node::new(
        Value::Table(Table {
            entries: entries.into(),
        }),
        step.span,
    ))
}

fn each(step: &Node) -> Option<&Node> {
    Some(&step.value.as_table()?.get(EACH)?.value)
}

/// The roles are those at the start of the drill.
fn members<'n>(
    group: &Node,
    block: &[Node],
    nodes: &'n [NodeSpec],
    diagnostics: &mut Diagnostics,
) -> Vec<&'n str> {
    let is_member: fn(&&NodeSpec) -> bool = match group.value.as_text() {
        Some("masters") => |it| !it.slots.is_empty(),
        Some("replicas") => |it| it.replica_of.is_some(),
        _ => {
            let draft = Draft::error("unknown value for `each`", group.span, "not allowed here");
            diagnostics.add(draft.help("write \"masters\" or \"replicas\""));
            return Vec::new();
        }
    };
    if !nodes.is_empty() && !nodes.iter().any(|node| is_member(&node)) {
        let is_optional = |step: &Node| {
            let entry = step.value.as_table().and_then(|keys| keys.get("optional"));
            entry.is_some_and(|entry| entry.value.value == Value::Boolean(true))
        };
        let bearing = if block.iter().all(is_optional) {
            Bearing::Describes
        } else {
            Bearing::Weakens(CaveatKind::SkippedSteps)
        };
        diagnostics.add(Draft::warning(
            bearing,
            "this step will never run",
            group.span,
            "the cluster has no such node",
        ));
    }
    let members = nodes.iter().filter(is_member);
    members.map(|it| it.name.as_str()).collect()
}

/// `each` reads as "one after another", but every copy of the step gets the same `at` or `after`.
fn warn_if_simultaneous(step: &Node, group: &Node, diagnostics: &mut Diagnostics) {
    let keys = step.value.as_table();
    let Some(trigger) = keys.and_then(|keys| keys.get("at").or_else(|| keys.get("after"))) else {
        return;
    };
    let message = format!(
        "`each` with `{}` runs the step for all nodes at once",
        trigger.key.value
    );
    diagnostics.add(
        Draft::warning(
            Bearing::Describes,
            message,
            trigger.value.span,
            "the same for every node",
        )
        .also(group.span, "these nodes")
        .help("for one node after another, write `then` instead, such as then = \"30s\""),
    );
}

fn for_node(step: &Node, name: &str) -> Node {
    let mut step = step.clone();
    step.value.as_table_mut().map(|it| it.remove(EACH));
    step.change_texts("", &mut |_, text, _| {
        *text = with_names(text, |word| (word == EACH).then_some(name));
    });
    step
}

/// Returns the time of the step, if it is known before the run.
fn set_time(
    step: &mut Table,
    previous_us: Option<f64>,
    diagnostics: &mut Diagnostics,
) -> Option<f64> {
    let other = step.get("at").or_else(|| step.get("after"));
    let (at_us, other) = (
        other.and_then(|it| time_us(&it.value)),
        other.map(|it| it.value.span),
    );
    let Some(then) = step.get_mut("then") else {
        return at_us;
    };
    let (span, delay_us) = (then.value.span, time_us(&then.value)?);
    if let Some(other) = other {
        let draft = Draft::error("this step has two triggers", span, "second trigger");
        diagnostics.add(draft.also(other, "first trigger"));
        return at_us;
    }
    if previous_us.is_none() {
        let draft = Draft::error("the step before has no time", span, "counts from that step");
        diagnostics.add(draft.help("`then` follows a step with `at` or `then`"));
    }
    let at_us = previous_us.unwrap_or(0.0) + delay_us;
    "at".clone_into(&mut then.key.value);
    then.value.value = Value::Text(time_text(at_us));
    Some(at_us)
}
