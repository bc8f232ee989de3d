//! ## node-down
//!
//! A node does not run. If it is the only replica of a master, that shard has no failover. A replica that starts overwrites
//! its files with the data of its master, so the script first checks that the master has keys.

use redrill_reports::diagnostics::{Diagnostic, NextStep, Sentence, codes, sentence};
use redrill_sim::judge::cluster_state::Obstacle;

use super::older_than_replica;
use crate::diagnosis::cluster::Cluster;
use crate::diagnosis::damaged_nodes::{Damage, DamageRule, with_condition};
use crate::diagnosis::phrases::{ask_for_plan, ask_with, warning};
use crate::import::facts::former_masters::FormerMaster;
use crate::import::facts::imported::Imported;
use crate::import::read::node_line;
use redrill::advice::change::chore::{COPY, save_files};
use redrill::drill::Condition;

pub(crate) const RULE: DamageRule = DamageRule {
    code: codes::NODE_DOWN,
    find: damage,
    of_several: "are down",
    remedy: "Bring back what is down",
};

fn damage<'a>(cluster: &Cluster<'a>) -> Vec<Damage<'a>> {
    with_condition(
        cluster,
        &[
            (Condition::Down, "is down"),
            (Condition::Gone, "is down"),
            (Condition::Replaced, "does not answer at its old address"),
        ],
    )
}

/// That the assumed master lacks a replica is true whichever shard the node had.
pub(crate) fn former_master(cluster: &Cluster<'_>, node: usize, master: usize) -> Sentence {
    let down = sentence!(
        "{}, probably a former master, is down; its shard is unknown",
        Sentence::node(cluster.names[node])
    );
    if cluster.state.lack_of_heirs(master) == Ok(Some(Obstacle::ReplicasLost)) {
        sentence!(
            "{} has no replica. {}",
            Sentence::node(cluster.names[master]),
            down
        )
    } else {
        down
    }
}

pub(crate) fn assumed_shard(former: &FormerMaster<'_>) -> Option<Diagnostic> {
    let [node, successor] = [former.node, former.successor].map(node_line::shown);
    let title = format!("{node} is down and has no slots, like a former master after a failover");
    let assumption = format!(
        "Its shard is unknown. The drill assumes that it comes back as a replica of {successor}."
    );
    former
        .is_assumed
        .then(|| warning(codes::NODE_DOWN, title).details([assumption]))
}

/// Empty if another diagnostic says when the nodes may start. Only `INFO` shows whether a master has restarted.
pub(crate) fn steps(imported: &Imported<'_>) -> Vec<NextStep> {
    let has_rivals = imported.has_lost_master()
        || imported.known.has_only_files()
        || !older_than_replica::at_risk(imported).is_empty()
        || imported.frozen_beside_restarted().next().is_some();
    let mut replicas = imported
        .nodes
        .iter()
        .filter(|named| named.condition == Some(Condition::Down) && !named.lacks_shard);
    let is_unchecked = replicas.any(|named| {
        let master = named.node.replica_of;
        master.is_some_and(|master| !imported.known.answers.contains_key(&master))
    });
    if has_rivals {
        return Vec::new();
    }
    let step = if is_unchecked && imported.known.asked.is_none() {
        imported.known.ask_all(
            "Let redrill ask all nodes before you start a replica: if its master has restarted, it may have the only copy",
        )
    } else {
        ask_for_plan(RULE.remedy)
    };
    [save_outdated(imported), vec![step]].concat()
}

fn save_outdated(imported: &Imported<'_>) -> Vec<NextStep> {
    let names = imported.names(imported.outdated());
    if names.is_empty() {
        return Vec::new();
    }
    let when = "the new master has lost keys in the failover".into();
    let mut keep = ask_with("--keep", &names, when);
    keep.action = sentence!("Start no node. {}", keep.action);
    vec![
        NextStep::new(save_files(Sentence::nodes(names))).command(COPY),
        keep,
    ]
}
