//! Proposes settings. `cluster-node-timeout` is not among them: its price is paid in pauses, which only a sweep has.

use redrill_node::{Config, quoted};
use redrill_reports::rehearsal::{Effect, Loss};

use super::configure::{set, set_masterauth};
use super::trade_offs::MIGRATION_CAUTION;
use crate::advice::change::Change;
use crate::advice::change::act::Setting;
use crate::layout::Layout;
use crate::layout::logins::{locked_out, masters_without_password};

/// A rule gets the cluster and what the failures do to it.
pub type Rule = fn(&Layout, &[Effect]) -> Option<Change>;

pub const OF_FILES: [Rule; 2] = [append_only_file, sync_each_second];
pub const OF_ELECTIONS: [Rule; 1] = [allow_failovers];
pub const OF_MIGRATION: [Rule; 1] = [allow_migration];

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

fn with_caution(mut change: Change, caution: &str) -> Change {
    change.cautions.push(caution.into());
    change
}

pub(super) fn allow_failovers(layout: &Layout, effects: &[Effect]) -> Option<Change> {
    effects.iter().find(|it| it.stop.stays_down())?;
    let change = set(
        layout,
        &lacking(layout, |it| it.cluster_replica_no_failover)?,
        &Setting::new("cluster-replica-no-failover", "no"),
    );
    Some(with_caution(
        change,
        "Somebody has set it on purpose, or a plan was interrupted: ask why.",
    ))
}

fn allow_migration(layout: &Layout, effects: &[Effect]) -> Option<Change> {
    const NAME: &str = "cluster-allow-replica-migration";
    effects.iter().find(|it| it.stop.stays_down())?;
    let forbids =
        |it: &Config| it.min_replicas_to_write > 0 && it.get(NAME).is_some_and(|it| it == "no");
    let change = set(
        layout,
        &lacking(layout, forbids)?,
        &Setting::new(NAME, "yes"),
    );
    Some(with_caution(change, MIGRATION_CAUTION))
}

/// A server that starts with `appendonly yes` loads only the append-only file. So that file must be complete before the
/// line is in `redis.conf`.
pub(super) fn append_only_file(layout: &Layout, effects: &[Effect]) -> Option<Change> {
    effects.iter().find(|it| it.loss.is_grave())?;
    let change = set(
        layout,
        &lacking(layout, |it| !it.appendonly)?,
        &Setting::new("appendonly", "yes"),
    );
    let caution = "Each node forks, and then writes all changes to its disk: check the free memory and disk space. Do not \
                   edit redis.conf first: a node that starts with appendonly yes and no append-only file is empty.";
    Some(with_caution(change, caution))
}

pub(super) fn sync_each_second(layout: &Layout, effects: &[Effect]) -> Option<Change> {
    effects
        .iter()
        .find(|it| matches!(it.loss, Loss::Unsaved { .. }))?;
    let never_syncs =
        |it: &Config| it.appendonly && it.get("appendfsync").is_some_and(|it| it == "no");
    Some(set(
        layout,
        &lacking(layout, never_syncs)?,
        &Setting::new("appendfsync", "everysec"),
    ))
}

/// Masters need it too, for the day when they become replicas. If the files lack it, `CONFIG REWRITE` is not enough,
/// because replicas that are in sync do not prove that each node has it.
pub fn masterauth(layout: &Layout) -> Option<Change> {
    let refused = locked_out(layout);
    let mut differences = layout.next_start.differences.iter();
    let is_needed = !refused.is_empty()
        || !masters_without_password(layout).is_empty()
        || differences.any(|difference| difference.directive == "masterauth");
    let password = &layout.scenario.config.requirepass;
    let has_one_password = layout.running().into_iter().all(|node| {
        let config = layout.scenario.config_of(node);
        config.requirepass == *password && config.masteruser.is_none()
    });
    if !is_needed || !has_one_password || !layout.operations.has_config() {
        return None;
    }
    let password = quoted(password.as_deref().unwrap_or_default());
    let mut change = set_masterauth(layout, &refused, &layout.names(&running(layout)), &password);
    change.title = "Set masterauth on all nodes".into();
    change.keeps.push("masterauth");
    let of_sync = "The simulation lacks the time of the first sync.";
    change
        .remarks
        .extend((!refused.is_empty()).then(|| of_sync.into()));
    Some(with_caution(
        change,
        "The password is that of requirepass. If some nodes have a masteruser, it is that user's, and plan.sh sets \
         masteruser on all nodes too.",
    ))
}
