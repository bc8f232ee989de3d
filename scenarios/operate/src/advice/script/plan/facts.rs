//! What `plan.sh` checks at each start and after each change.
//!
//! The facts are read from the clusters that the runs began and ended with, so they include all that a rehearsal has only
//! assumed. In the middle of a change, those count that it leaves alone. The conditions of its steps cover the rest.

use crate::advice::script::shell::Shell;
use std::collections::BTreeSet;
use std::fmt::Write;

use indexmap::{IndexMap, IndexSet};
use redrill_sim::scenario::passwords;

use super::{Stage, handle};
use crate::advice::script::shell::quoted;
use redrill::advice::change::act::{Act, Kept, MIGRATION, NO_FAILOVER, Work};
use redrill::advice::change::step::Word;
use redrill::drill::unknown::Unknown;
use redrill::layout::Layout;

/// Besides those of persistence, the settings that decide what a failure does.
const SETTINGS: [&str; 4] = [
    "cluster-node-timeout",
    "cluster-replica-validity-factor",
    "cluster-require-full-coverage",
    "min-replicas-to-write",
];

#[derive(Clone, PartialEq, Eq, Hash)]
struct Expected {
    node: String,
    /// A call of a condition of the runtime.
    condition: String,
    /// Whether a failover, a move or a restart in the node's shard makes it false for a while.
    is_of_role: bool,
}

/// The numbers of steps, as the function `fact` takes them.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Span {
    first: usize,
    last: usize,
}

/// The body of the function `facts`. `names` are the nodes that the script can reach.
pub(super) fn lines(layout: &Layout, stages: &[Stage<'_>], names: &[&str]) -> String {
    let mut grouped: IndexMap<(Span, String), Vec<String>> = IndexMap::new();
    for (expected, spans) in spans(stages) {
        for span in spans
            .into_iter()
            .filter(|_| names.contains(&expected.node.as_str()))
        {
            let nodes = grouped
                .entry((span, expected.condition.clone()))
                .or_default();
            nodes.push(handle(layout, &expected.node));
        }
    }
    grouped.sort_by_key(|(span, _), _| span.first);
    let mut text = String::new();
    for ((Span { first, last }, condition), nodes) in grouped {
        let nodes = if nodes.len() == names.len() {
            "\"$nodes\"".to_owned()
        } else {
            quoted(&nodes.join(" "))
        };
        let _ = writeln!(text, "  fact {first} {last} {nodes} {}", quoted(&condition));
    }
    text
}

fn is_setting(fact: &Unknown) -> bool {
    fact.key().starts_with("config.")
}

/// Lines about the unknown facts that no node can tell. A plan that restarts nodes relies on them, so it does not begin
/// until the reader has checked them.
pub(super) fn unchecked(stages: &[Stage<'_>]) -> String {
    let Some(layout) = stages.first().map(|stage| stage.before) else {
        return String::new();
    };
    let is_checked = |fact: &Unknown| {
        fact.has_key("cluster.replicas-have-data")
            || is_setting(fact) && (layout.operations.has_config() || fact.name() == "appendonly")
    };
    let open = layout.unknowns.iter().filter(|fact| !is_checked(fact));
    let open: Vec<_> = open
        .map(|fact| match &fact.assumed {
            Some(value) => format!("{} is \"{value}\"", fact.key()),
            None => format!("{} is the value that runs", fact.key()),
        })
        .collect();
    if open.is_empty() {
        return String::new();
    }
    let sentence = format!("The plan assumes, and cannot check: {}.", open.join(", "));
    let mut acts = stages.iter().flat_map(|stage| stage.change.acts());
    let restarts =
        acts.any(|(_, act)| matches!(act, Act::Pod(_) | Act::ByHand(Work::RestartWith(_))));
    let question = if restarts {
        "  needs CHECKED \"${CHECKED-}\" 'yes, if you have checked that'\n"
    } else {
        ""
    };
    format!("  say {}\n{question}", quoted(&sentence))
}

fn spans(stages: &[Stage<'_>]) -> IndexMap<Expected, Vec<Span>> {
    let mut spans: IndexMap<Expected, Vec<Span>> = IndexMap::new();
    let Some(start) = stages.first().map(|stage| stage.before) else {
        return spans;
    };
    // The replicas of a master that is down may have held their election by now, and any of them may have won.
    let at_start = of_cluster(start, &leaderless(start, 0));
    for expected in at_start
        .into_iter()
        .chain(rights(start, stages))
        .chain(own_files(start, stages))
        .chain(logins(start, stages))
    {
        spans.insert(expected, vec![Span { first: 0, last: 0 }]);
    }
    let undecided = leaderless(start, 2);
    let mut done = 0;
    for stage in stages {
        let last = done + stage.change.acts().count();
        let disturbed = disturbed(stage);
        for expected in of_cluster(stage.after, &undecided) {
            let stays_true = !expected.is_of_role || !disturbed.contains(expected.node.as_str());
            let known = spans.entry(expected).or_default();
            match known
                .last_mut()
                .filter(|span| stays_true && span.last == done)
            {
                Some(span) => span.last = last,
                None => known.push(Span { first: last, last }),
            }
        }
        done = last;
    }
    spans
}

/// The nodes of the shards whose master is down, and has at least so many replicas that are well.
fn leaderless(layout: &Layout, least_replicas: usize) -> Vec<&str> {
    layout.names(&layout.all(|node| {
        let master = layout.nodes()[node].replica_of.unwrap_or(node);
        !layout.runs(master) && layout.replicas_of(master).len() >= least_replicas
    }))
}

/// The nodes of the shards in which a change does more than change settings for good.
fn disturbed<'s>(stage: &Stage<'s>) -> BTreeSet<&'s str> {
    let layout = stage.prepared;
    let shards = layout.shards();
    let mut touched = BTreeSet::new();
    for (node, act) in stage.change.acts() {
        if matches!(act, Act::Pod(_)) {
            touched.extend(shards.iter().copied());
        } else if !matches!(
            act,
            Act::Set {
                kept: Kept::ByRewrite | Kept::ByHand,
                ..
            } | Act::Rewrite
                | Act::Wait(_)
                | Act::ByHand(Work::Keep { .. })
        ) {
            let names = act.steps(node).into_iter().flat_map(|step| step.nodes());
            touched.extend(names.filter_map(|name| Some(shards[layout.find(&name)?])));
        }
    }
    let nodes = layout.all(|node| touched.contains(&shards[node]));
    layout.names(&nodes).into_iter().collect()
}

/// Ids come first and settings last, because the script names only the first difference of each node.
fn of_cluster(layout: &Layout, undecided: &[&str]) -> Vec<Expected> {
    let members = layout.all(|node| layout.runs(node) && !layout.nodes()[node].is_spare);
    let mut all = Vec::new();
    let mut add = |is_of_role, conditions: &dyn Fn(usize) -> Vec<String>| {
        for &node in &members {
            all.extend(conditions(node).into_iter().map(|condition| Expected {
                node: layout.name(node).to_owned(),
                condition,
                is_of_role,
            }));
        }
    };
    let shell = Shell::for_layout(layout);
    add(false, &|node| {
        shell
            .id(node)
            .iter()
            .map(|id| format!("has_id {id}"))
            .collect()
    });
    add(true, &|node| {
        role(layout, node, undecided.contains(&layout.name(node)))
    });
    add(true, &|node| health(layout, node));
    add(false, &|node| settings(layout, node));
    all
}

fn role(layout: &Layout, node: usize, is_undecided: bool) -> Vec<String> {
    let condition = match layout.nodes()[node].replica_of {
        Some(master) if !layout.runs(master) => return Vec::new(),
        Some(_) if is_undecided && !layout.is_well(node) => return Vec::new(),
        Some(_) | None if is_undecided => "is_master_or_in_sync".to_owned(),
        Some(master) if layout.is_well(node) => {
            format!("follows {}, in_sync", handle(layout, layout.name(master)))
        }
        Some(master) => format!("follows {}", handle(layout, layout.name(master))),
        None => "is_master".to_owned(),
    };
    vec![condition]
}

pub(crate) fn health(layout: &Layout, node: usize) -> Vec<String> {
    let masters = layout.masters();
    let mut conditions = vec![format!("sees cluster_size:{}", masters.len())];
    if masters.iter().all(|master| layout.runs(*master)) {
        conditions.push("sees cluster_state:ok".to_owned());
    }
    if layout
        .troubles
        .iter()
        .all(|trouble| trouble.importing.is_empty())
    {
        conditions.push("no_open_slots".to_owned());
    }
    // A drill may cause the state of a node with this setting.
    conditions.extend(setting(layout, node, NO_FAILOVER).filter(|_| layout.is_well(node)));
    conditions.extend(setting(layout, node, MIGRATION));
    conditions
}

fn settings(layout: &Layout, node: usize) -> Vec<String> {
    let has_aof = layout.scenario.config_of(node).appendonly;
    let of_files = if has_aof { "appendfsync" } else { "save" };
    let unknown = layout
        .unknowns
        .iter()
        .filter(|fact| is_setting(fact))
        .map(Unknown::name);
    // Snapshots do not matter with an append-only file, nor its sync without one.
    let unknown = unknown.filter(|name| !["appendonly", "appendfsync", "save"].contains(name));
    // Moves turn it off for a while, so `health` has it.
    let unknown = unknown.filter(|name| *name != MIGRATION);
    let names: IndexSet<_> = [of_files]
        .into_iter()
        .chain(SETTINGS)
        .chain(unknown)
        .collect();
    let named = names
        .into_iter()
        .filter_map(|name| setting(layout, node, name));
    [format!("has aof_enabled:{}", u8::from(has_aof))]
        .into_iter()
        .chain(named)
        .collect()
}

fn setting(layout: &Layout, node: usize, name: &str) -> Option<String> {
    // A comma would begin another condition.
    let value = layout
        .scenario
        .config_of(node)
        .get(name)
        .filter(|value| !value.contains(',') && !passwords::is_directive(name))?;
    layout
        .operations
        .has_config()
        .then(|| format!("setting {name} {value}"))
}

/// That the nodes which run at the start will accept the commands of the plan.
fn rights(start: &Layout, stages: &[Stage<'_>]) -> IndexSet<Expected> {
    let mut all = IndexSet::new();
    let mut add = |node: &str, condition: String| {
        if start.find(node).is_some_and(|node| start.runs(node)) {
            all.insert(Expected {
                node: node.to_owned(),
                condition,
                is_of_role: false,
            });
        }
    };
    for (node, act) in stages.iter().flat_map(|stage| stage.change.acts()) {
        if rewrites(act) {
            add(node, "has_config_file".to_owned());
        }
        for step in act
            .steps(node)
            .iter()
            .filter(|step| !step.action.command().is_empty())
        {
            add(
                &step.node,
                format!("may {}", outline(step.action.command())),
            );
        }
    }
    all
}

const fn rewrites(act: &Act) -> bool {
    matches!(
        act,
        Act::Rewrite
            | Act::Set {
                kept: Kept::ByRewrite,
                ..
            }
            | Act::SetPassword {
                kept: Kept::ByRewrite,
                ..
            }
    )
}

/// That no node rewrites a file which another one reads. Nodes with one address can share a file, even if the user has
/// named different hosts for them.
fn own_files(start: &Layout, stages: &[Stage<'_>]) -> Vec<Expected> {
    let acts = stages.iter().flat_map(|stage| stage.change.acts());
    let rewritten: BTreeSet<_> = acts
        .filter(|(_, act)| rewrites(act))
        .filter_map(|(name, _)| start.find(name))
        .collect();
    let hosts = start
        .places()
        .into_iter()
        .filter(|place| place.kind == "host");
    let mut groups: BTreeSet<Vec<usize>> =
        hosts.map(|host| host.nodes.into_iter().collect()).collect();
    for ip in start.nodes().iter().filter_map(|node| node.ip) {
        groups.insert(start.all(|node| start.nodes()[node].ip == Some(ip)));
    }
    let checks = groups.into_iter().filter_map(|mut group| {
        group.retain(|node| start.runs(*node));
        let writer = *group.iter().find(|node| rewritten.contains(node))?;
        let handles: Vec<_> = start
            .names(&group)
            .into_iter()
            .map(|name| handle(start, name))
            .collect();
        (group.len() > 1).then(|| Expected {
            node: start.name(writer).to_owned(),
            condition: format!("has_own_files {}", handles.join(" ")),
            is_of_role: false,
        })
    });
    checks.collect()
}

/// That each node can log in to its master afterwards. A missing password would show only when it is too late.
fn logins(start: &Layout, stages: &[Stage<'_>]) -> Vec<Expected> {
    let acts = || stages.iter().flat_map(|stage| stage.change.acts());
    let fails_over = acts().any(|(_, act)| matches!(act, Act::FailOver { .. }));
    let of_master = |master: usize| {
        let gets_password = |(name, act): (&str, &Act)| {
            let is_of_shard =
                |node: usize| start.nodes()[node].replica_of.unwrap_or(node) == master;
            matches!(act, Act::SetPassword { .. }) && start.find(name).is_some_and(is_of_shard)
        };
        let condition = if acts().any(gets_password) {
            "takes_password".to_owned()
        } else {
            let replica = *start.replicas_of(master).first().filter(|_| fails_over)?;
            format!("can_log_in_as {}", handle(start, start.name(replica)))
        };
        Some(Expected {
            node: start.name(master).to_owned(),
            condition,
            is_of_role: false,
        })
    };
    let masters = start.masters().into_iter();
    masters
        .filter(|master| start.runs(*master) && start.operations.has_config())
        .filter_map(of_master)
        .collect()
}

/// A command with `x` for its arguments: `ACL DRYRUN` only counts them.
fn outline(command: &[Word]) -> String {
    let words = command
        .iter()
        .take(4)
        .enumerate()
        .map(|(index, word)| match word {
            Word::Config => "CONFIG",
            Word::Text(text) if index < 2 => text,
            Word::Address(_) => "x x",
            Word::Text(_) | Word::Id(_) | Word::OldId { .. } | Word::Password(_) => "x",
        });
    words.collect::<Vec<_>>().join(" ")
}
