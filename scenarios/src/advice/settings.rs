//! Proposes settings. `cluster-node-timeout` is not among them: its price is paid in pauses, which only a sweep has.

use redrill_node::Config;
use redrill_reports::rehearsal::{Effect, Loss};

use super::change::{Act, Change};
use super::layout::Layout;

/// A rule gets the cluster and what the failures do to it.
pub(crate) type Rule = fn(&Layout, &[Effect]) -> Option<Change>;

pub(crate) const RULES: [Rule; 4] = [
    allow_failovers,
    append_only_file,
    sync_each_second,
    allow_migration,
];

/// The nodes that run, replicas first: they can pause for a fork without harm.
fn running(layout: &Layout) -> Vec<usize> {
    let mut nodes = layout.running();
    nodes.sort_by_key(|it| layout.nodes()[*it].replica_of.is_none());
    nodes
}

fn lacking(layout: &Layout, lacks: impl Fn(&Config) -> bool) -> Option<Vec<&str>> {
    let mut nodes = running(layout);
    nodes.retain(|it| lacks(layout.scenario.config_of(*it)));
    (!nodes.is_empty()).then(|| layout.names(&nodes))
}

/// `between` must be done before the setting goes into the file.
pub(crate) fn set<'a>(
    nodes: impl IntoIterator<Item = &'a str>,
    name: &'static str,
    value: &str,
    between: &[Act],
) -> Change {
    let mut change = Change::new(format!("Set {name} to {value} on the running nodes"));
    let set = Act::Set {
        name,
        value: value.to_owned(),
    };
    change.on_each(
        nodes,
        [&[set], between, &[Act::run("CONFIG REWRITE")]].concat(),
    );
    change
}

fn with_caution(mut change: Change, caution: &str) -> Change {
    change.cautions.push(caution.to_owned());
    change
}

fn allow_failovers(layout: &Layout, effects: &[Effect]) -> Option<Change> {
    effects.iter().find(|it| it.stop.stays_down())?;
    let change = set(
        lacking(layout, |it| it.cluster_replica_no_failover)?,
        "cluster-replica-no-failover",
        "no",
        &[],
    );
    Some(with_caution(
        change,
        "Somebody has set it on purpose: ask why.",
    ))
}

fn allow_migration(layout: &Layout, effects: &[Effect]) -> Option<Change> {
    const NAME: &str = "cluster-allow-replica-migration";
    effects.iter().find(|it| it.stop.stays_down())?;
    let forbids =
        |it: &Config| it.min_replicas_to_write > 0 && it.get(NAME).is_some_and(|it| it == "no");
    Some(set(lacking(layout, forbids)?, NAME, "yes", &[]))
}

/// A server that starts with `appendonly yes` loads only the append-only file. So that file must be complete before the
/// line is in `redis.conf`.
fn append_only_file(layout: &Layout, effects: &[Effect]) -> Option<Change> {
    effects.iter().find(|it| it.loss.is_grave())?;
    let written = [
        "aof_rewrite_scheduled:0",
        "aof_rewrite_in_progress:0",
        "aof_last_bgrewrite_status:ok",
    ];
    let change = set(
        lacking(layout, |it| !it.appendonly)?,
        "appendonly",
        "yes",
        &written.map(|it| Act::poll("INFO persistence", it)),
    );
    let caution = "Each node forks, and then writes all changes to its disk: check the free memory and disk space. Put the \
                   line into a redis.conf only after this: a node that starts with it, and has no append-only file yet, is empty.";
    Some(with_caution(change, caution))
}

fn sync_each_second(layout: &Layout, effects: &[Effect]) -> Option<Change> {
    effects
        .iter()
        .find(|it| matches!(it.loss, Loss::Unsaved { .. }))?;
    let never_syncs =
        |it: &Config| it.appendonly && it.get("appendfsync").is_some_and(|it| it == "no");
    Some(set(
        lacking(layout, never_syncs)?,
        "appendfsync",
        "everysec",
        &[],
    ))
}
