//! The repairs of an outage in which nodes without their `nodes.conf` have the keys.
//!
//! They replace all other repairs, which know only the listed nodes, and could give up the best copy. No drill has a node
//! with keys and without its `nodes.conf`, so they are not simulated. Their tests use real servers.

use std::collections::BTreeMap;
use std::sync::Arc;

use redrill_node::{NodeFlags, SavedNode};
use redrill_reports::diagnostics::{NextStep, RealNames};
use redrill_sim::words::list;

use super::of_real_cluster::{Repair, Tried};
use super::outsiders::{Extended, Simulated};
use crate::advice::change::{Act, Change};
use crate::advice::rules::membership::{self, NewShard, Newcomer};
use crate::diagnosis::of_real_cluster::Diagnosis;
use crate::import::facts::chosen_settings::ChosenSettings;
use crate::import::facts::copies::Shard;
use crate::import::facts::copies::choice::{Choice, Kept};
use crate::import::facts::imported::Imported;
use crate::import::facts::lone_copies::ShardWithLone;
use crate::import::facts::lone_nodes::LoneNode;
use crate::import::facts::lone_shards::{self, LoneShard, Obstacle};
use crate::import::facts::real_cluster::RealCluster;
use crate::import::write;

pub(super) const NOT_SIMULATED: Simulated =
    Simulated::No("No drill has a node with keys and without its nodes.conf.");

const ARE_ALL: &str = "these are all nodes of the cluster that can start";
const NO_WAY: &str = "redrill has no safe way";
const ASK_AGAIN: &str = "Afterwards, ask redrill again with the same addresses";

/// The repair, or the sentences that say why there is none.
type Outcome = Result<Repair, Vec<String>>;

/// `None` if no lone node has a part in the outage.
pub(super) fn tried(imported: &Imported<'_>, diagnosis: &Diagnosis, drill: &str) -> Option<Tried> {
    diagnosis.outage.as_ref()?;
    let mut tried = Tried::default();
    let outcome = if imported.known.has_only_lone_nodes() {
        join_all(imported.known)
    } else {
        let outcome = adopt(imported, diagnosis, drill)?;
        (tried.further).extend(outcome.is_ok().then(|| NextStep::new(ASK_AGAIN)));
        outcome
    };
    match outcome {
        Ok(repair) => tried.repairs.push(repair),
        Err(reasons) => tried.further.extend(reasons.into_iter().map(NextStep::new)),
    }
    Some(tried)
}

fn no_commands() -> Vec<String> {
    vec![format!("{NO_WAY} to join these nodes")]
}

/// The node with the copy to keep, and those that may have more.
struct Decision {
    kept: usize,
    at_risk: Vec<usize>,
}

fn decide<'a>(shard: &Shard, name: impl Fn(usize) -> &'a str) -> Result<Decision, String> {
    let all: Vec<&str> = shard.copies.iter().map(|copy| name(copy.node)).collect();
    let why = match shard.choice() {
        Choice::Keep(Kept {
            copy: Some(copy),
            at_risk,
        }) => {
            let kept = copy.node;
            return Ok(Decision { kept, at_risk });
        }
        Choice::Diverged(nodes) => {
            format!("The copies on {} have diverged", list(&nodes.map(name)))
        }
        Choice::Keep(_) | Choice::Look(_) | Choice::Unordered => {
            format!("Nothing shows which of {} has the newest copy", list(&all))
        }
    };
    Err(format!(
        "{why}, so redrill chooses none. Name one with --keep NODE"
    ))
}

/// The values, or else all errors.
fn all_or_reasons<T>(each: impl Iterator<Item = Result<T, String>>) -> Result<Vec<T>, Vec<String>> {
    let (mut values, mut reasons) = (Vec::new(), Vec::new());
    for result in each {
        match result {
            Ok(value) => values.push(value),
            Err(reason) => reasons.push(reason),
        }
    }
    if reasons.is_empty() {
        Ok(values)
    } else {
        Err(reasons)
    }
}

/// For a cluster that still stands. `None` if the listed nodes have all that the lone ones have.
fn adopt(imported: &Imported<'_>, diagnosis: &Diagnosis, drill: &str) -> Option<Outcome> {
    let unplaced = imported.unplaced_lone().into_iter().map(|lone| match lone.keys() {
        None => not_counted(&lone.address),
        Some(_) => format!(
            "The keys of {} are not those of one lost master in the list, so {NO_WAY}. Save its files before any repair",
            lone.address
        ),
    });
    let shards = imported.lost_shards_with_lone();
    let decisions = shards.iter().map(|shard| {
        let decision = decide(&shard.copies, |node| imported.any_name(node))?;
        Ok((shard, decision))
    });
    let mut decisions = match all_or_reasons(unplaced.map(Err).chain(decisions)) {
        Ok(decisions) => decisions,
        Err(reasons) => return Some(Err(reasons)),
    };
    decisions.retain(|(_, decision)| imported.lone(decision.kept).is_some());
    (!decisions.is_empty()).then(|| {
        let cluster = Extended::of(drill, &diagnosis.real_names);
        let repair = cluster.and_then(|cluster| adoption(imported, cluster, &decisions));
        repair.ok_or_else(no_commands)
    })
}

/// The other lone nodes stay as they are, until the cluster serves again.
fn adoption(
    imported: &Imported<'_>,
    mut cluster: Extended,
    decisions: &[(&ShardWithLone, Decision)],
) -> Option<Repair> {
    let epochs = imported.known.nodes.iter().map(|node| node.config_epoch);
    let first_epoch = epochs.max()?.checked_add(1)?;
    let (mut change, mut heirs) = (Change::default(), Vec::new());
    for (epoch, (shard, decision)) in (first_epoch..).zip(decisions) {
        let (node, old) = (
            imported.lone(decision.kept)?,
            imported.any_name(shard.owner),
        );
        let name = cluster.add_lone(node)?;
        let (heir, lost) = (Newcomer { name: &name, node }, cluster.layout.find(old)?);
        change = change.then(&membership::adopt(&cluster.layout, heir, lost, epoch)?);
        for copy in &shard.copies.copies {
            let name = || imported.any_name(copy.node).to_owned();
            if copy.node == shard.owner {
                // It may still take writes, or soon will.
                if copy.runs() || copy.is_loading {
                    return None;
                }
                change.stakes.must_not_run.insert(name());
            }
            if decision.at_risk.contains(&copy.node) && imported.lone(copy.node).is_none() {
                let stakes = &mut change.stakes;
                let place = if copy.runs() {
                    &mut stakes.memory
                } else {
                    &mut stakes.files
                };
                place.insert(name());
            }
        }
        heirs.push(name);
    }
    if decisions.len() == imported.lost_masters().count() {
        change.on_each(heirs.iter().map(String::as_str), [Act::until_serving()]);
    }
    Some(cluster.repair(change, None, NOT_SIMULATED))
}

fn not_counted(address: &str) -> String {
    format!("Wait until {address} answers and has loaded its files, and ask again")
}

fn why_unknown(obstacle: &Obstacle, all: &[LoneNode]) -> String {
    match obstacle {
        Obstacle::NotCounted(address) => not_counted(address) + ". If it is gone, leave it out",
        Obstacle::NoKeys => "No node has a key. Look for their old files and for backups before you create a new cluster".to_owned(),
        Obstacle::Mixed(nodes) => format!(
            "{} fit neither one shard nor two, as after a resharding, so {NO_WAY}",
            list(&nodes.map(|node| &all[node].address))
        ),
        Obstacle::NoClaims(node) => format!(
            "{} has keys and claims no slot, so its shard is unknown, and {NO_WAY}",
            all[*node].address
        ),
        Obstacle::Gap(slots) => format!(
            "No node has a key in slots {slots}, so a shard is missing. Give `redrill incident` the addresses of all nodes. \
             Without that shard, {NO_WAY}"
        ),
    }
}

fn join_all(known: &RealCluster) -> Outcome {
    let all = &known.lone;
    let shards = lone_shards::find(known).map_err(|obstacle| vec![why_unknown(&obstacle, all)])?;
    let decisions = shards
        .iter()
        .map(|shard| decide(&shard.copies, |node| &all[node].address));
    let decisions = all_or_reasons(decisions)?;
    rebuilding(known, &shards, &decisions).ok_or_else(no_commands)
}

/// For each lone node, the index of its shard. Nodes without keys fill up the smallest shards.
fn seats(all: &[LoneNode], shards: &[LoneShard]) -> BTreeMap<usize, usize> {
    let mut seats = BTreeMap::new();
    for (index, shard) in shards.iter().enumerate() {
        seats.extend(shard.copies.copies.iter().map(|copy| (copy.node, index)));
    }
    for empty in (0..all.len()).filter(|node| !all[*node].has_keys()) {
        let size = |shard: &usize| seats.values().filter(|own| *own == shard).count();
        let smallest = (0..shards.len()).min_by_key(size);
        seats.extend(smallest.map(|shard| (empty, shard)));
    }
    seats
}

/// The cluster as it will be, because the commands need a layout.
fn joined(known: &RealCluster, shards: &[LoneShard], decisions: &[Decision]) -> RealCluster {
    let all = &known.lone;
    let line = |(node, shard): (usize, usize)| {
        let (mut line, master): (SavedNode, _) = (all[node].line.clone(), decisions[shard].kept);
        line.address.ip = all[node].socket().map(|socket| socket.ip());
        line.config_epoch = shard as u64 + 1;
        if node == master {
            line.flags = NodeFlags::MASTER;
            line.slots = Arc::new(shards[shard].slots.clone());
        } else {
            line.flags = NodeFlags::REPLICA;
            line.slots = Arc::default();
            line.replica_of = Some(all[master].line.id);
        }
        line
    };
    let mut cluster = known.clone();
    cluster.nodes = seats(all, shards).into_iter().map(line).collect();
    let answers = all.iter().map(|node| (node.line.id, node.answers.clone()));
    cluster.answers = answers.collect();
    cluster.views.clear();
    cluster.doubts.clear();
    cluster
}

fn rebuilding(known: &RealCluster, shards: &[LoneShard], decisions: &[Decision]) -> Option<Repair> {
    let (all, joined) = (&known.lone, joined(known, shards, decisions));
    let imported = Imported::new(&joined, &[]).ok()?;
    let drill = write::drill(&ChosenSettings::new(&imported), "joined", Vec::new(), false);
    let mut cluster = Extended::of(&drill, &RealNames::default())?;
    let mut newcomers = Vec::new();
    for node in all {
        let name = &imported.find(node.line.id)?.name;
        cluster.call(name, &node.address);
        newcomers.push(Newcomer { name, node });
    }
    let seats = seats(all, shards);
    let new_shard = |(index, shard): (usize, &'_ LoneShard)| {
        let master = decisions[index].kept;
        let replicas = (0..all.len()).filter(|node| *node != master && seats[node] == index);
        NewShard {
            master: newcomers[master],
            slots: shard.slots.clone(),
            replicas: replicas.map(|node| newcomers[node]).collect(),
        }
    };
    let new_shards: Vec<NewShard<'_>> = shards.iter().enumerate().map(new_shard).collect();
    let mut change = membership::rebuild(&cluster.layout, &new_shards)?;
    let at_risk = decisions.iter().flat_map(|decision| &decision.at_risk);
    let at_risk = at_risk.map(|node| newcomers[*node].name.to_owned());
    change.stakes.memory.extend(at_risk);
    Some(cluster.repair(change, Some(ARE_ALL.to_owned()), NOT_SIMULATED))
}
