//! The repairs of an outage in which nodes without their `nodes.conf` have the keys.
//!
//! They replace all other repairs, which know only the listed nodes, and could give up the best copy. No drill has a node
//! with keys and without its `nodes.conf`, so they are not simulated. Their tests use real servers.

use std::sync::Arc;

use litemap::LiteMap;
use redrill_node::{NodeFlags, SavedNode};
use redrill_reports::diagnostics::RealNames;
use redrill_sim::words::list;

use super::outsiders::{Extended, Simulated};
use super::script_steps::Repair;
use crate::advice::rules::membership::{self, NewShard, Newcomer};
use crate::diagnosis::of_real_cluster::Diagnosis;
use crate::import::facts::chosen_settings::ChosenSettings;
use crate::import::facts::copies::Shard;
use crate::import::facts::copies::choice::Kept;
use crate::import::facts::imported::Imported;
use crate::import::facts::lone_nodes::LoneNode;
use crate::import::facts::lone_shards::{self, LoneShard, Obstacle};
use crate::import::facts::real_cluster::RealCluster;
use crate::import::write;
use redrill::advice::change::{Act, Change};

pub(super) const NOT_SIMULATED: Simulated =
    Simulated::No("No drill has a node with keys and without its nodes.conf.");

const ARE_ALL: &str = "these are all nodes of the cluster that can start";
const NO_WAY: &str = "redrill has no safe way";

/// The repair, or the sentences that say why there is none.
type Outcome = Result<Repair, Vec<String>>;

/// `None` unless a lone node has a copy to keep, or keys that fit no shard.
pub(super) fn repair(
    imported: &Imported<'_>,
    diagnosis: &Diagnosis,
    drill: &str,
) -> Option<Outcome> {
    let known = imported.known;
    let shards = imported.lost_shards();
    let choices: Option<Vec<Kept>> = shards.iter().map(Shard::kept).collect();
    let repair = if known.has_only_lone_nodes() {
        match lone_shards::find(known) {
            Ok(groups) => rebuilding(imported, &groups, &choices?),
            Err(obstacle) => return Some(Err(vec![why_unknown(&obstacle, &known.lone)])),
        }
    } else if let unplaced @ [_, ..] = &imported.unplaced_lone()[..] {
        return Some(Err(unplaced.iter().copied().map(why_unplaced).collect()));
    } else {
        let mut adopted: Vec<(Shard, Kept)> = shards.iter().cloned().zip(choices?).collect();
        adopted.retain(|(_, kept)| lone_heir(imported, kept).is_some());
        if adopted.is_empty() {
            return None;
        }
        Extended::of(drill, &diagnosis.real_names)
            .and_then(|cluster| adoption(imported, cluster, &adopted))
    };
    Some(repair.ok_or_else(|| vec![format!("{NO_WAY} to join these nodes")]))
}

fn lone_heir<'a>(imported: &'a Imported<'_>, kept: &Kept) -> Option<&'a LoneNode> {
    imported.lone(kept.copy.as_ref()?.node)
}

fn why_unplaced(lone: &LoneNode) -> String {
    match lone.keys() {
        None => not_counted(&lone.address),
        Some(_) => format!(
            "The keys of {} are not those of one lost master in the list, so {NO_WAY}. Save its files before any repair",
            lone.address
        ),
    }
}

/// The other lone nodes stay as they are, until the cluster serves again.
fn adoption(
    imported: &Imported<'_>,
    mut cluster: Extended,
    adopted: &[(Shard, Kept)],
) -> Option<Repair> {
    let epochs = imported.known.nodes.iter().map(|node| node.config_epoch);
    let first_epoch = epochs.max()?.checked_add(1)?;
    let (mut change, mut heirs) = (Change::default(), Vec::new());
    for (epoch, (shard, kept)) in (first_epoch..).zip(adopted) {
        let node = lone_heir(imported, kept)?;
        let old = imported.any_name(shard.master);
        let name = cluster.add_lone(node)?;
        let (heir, lost) = (Newcomer { name: &name, node }, cluster.layout.find(old)?);
        change = change.then(&membership::adopt(&cluster.layout, heir, lost, epoch)?);
        if let Some(master) = shard.of_listed_master() {
            // It may still take writes, or soon will.
            if master.runs() || master.is_loading {
                return None;
            }
            change.stakes.must_not_run.insert(old.to_owned());
        }
        for copy in &shard.copies {
            if kept.at_risk.contains(&copy.node) && imported.lone(copy.node).is_none() {
                change
                    .stakes
                    .overwrite(imported.any_name(copy.node), copy.runs());
            }
        }
        heirs.push(name);
    }
    if adopted.len() == imported.lost_masters().count() {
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

/// For each lone node, the index of its shard. Nodes without keys fill up the smallest shards.
fn seats(all: &[LoneNode], shards: &[LoneShard]) -> LiteMap<usize, usize> {
    let mut seats = LiteMap::new();
    for (index, shard) in shards.iter().enumerate() {
        seats.extend(shard.nodes.iter().map(|node| (*node, index)));
    }
    for empty in (0..all.len()).filter(|node| !all[*node].has_keys()) {
        let size = |shard: &usize| seats.values().filter(|own| *own == shard).count();
        let smallest = (0..shards.len()).min_by_key(size);
        seats.extend(smallest.map(|shard| (empty, shard)));
    }
    seats
}

/// The cluster as it will be, because the commands need a layout.
fn joined(known: &RealCluster, shards: &[LoneShard], masters: &[usize]) -> RealCluster {
    let all = &known.lone;
    let line = |(node, shard): (usize, usize)| {
        let (mut line, master): (SavedNode, _) = (all[node].line.clone(), masters[shard]);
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

fn rebuilding(alone: &Imported<'_>, shards: &[LoneShard], choices: &[Kept]) -> Option<Repair> {
    let among_lone = |node: usize| node - alone.nodes.len();
    let masters = choices
        .iter()
        .map(|kept| Some(among_lone(kept.copy.as_ref()?.node)));
    let masters: Vec<usize> = masters.collect::<Option<_>>()?;
    let (all, joined) = (&alone.known.lone, joined(alone.known, shards, &masters));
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
        let master = masters[index];
        let replicas = (0..all.len()).filter(|node| *node != master && seats[node] == index);
        NewShard {
            master: newcomers[master],
            slots: shard.slots.clone(),
            replicas: replicas.map(|node| newcomers[node]).collect(),
        }
    };
    let new_shards: Vec<NewShard<'_>> = shards.iter().enumerate().map(new_shard).collect();
    let mut change = membership::rebuild(&cluster.layout, &new_shards)?;
    let at_risk = choices.iter().flat_map(|kept| &kept.at_risk);
    let at_risk = at_risk.map(|node| newcomers[among_lone(*node)].name.to_owned());
    change.stakes.memory.extend(at_risk);
    Some(cluster.repair(change, Some(ARE_ALL.into()), NOT_SIMULATED))
}
