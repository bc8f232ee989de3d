//! The usual remedies for a real cluster that serves all slots: forget a ghost, rejoin a lone node, end a resync loop,
//! close an open slot.
//!
//! They are independent of each other, and each belongs to one diagnostic. During an outage there are none: a node that
//! seems useless may then have the best copy.

use std::collections::BTreeSet;

use redrill_reports::diagnostics::{Code, Sentence, codes, sentence};

use super::open_slots;
use super::outsiders::{Extended, Simulated};
use super::script_steps::Repair;
use crate::advice::rules::dead_ends::lift_buffer_limit;
use crate::advice::rules::membership::{self, Newcomer};
use crate::diagnosis::of_real_cluster::Diagnosis;
use crate::diagnosis::rules::older_than_replica;
use crate::import::facts::ghosts::{self, Ghost, short_id};
use crate::import::facts::imported::Imported;
use crate::import::facts::lone_copies::Use;
use crate::import::facts::lone_nodes::LoneNode;
use crate::import::facts::resync_loops::{self, ResyncLoop};
use redrill::advice::change::Change;

/// More dead nodes share one script, because each costs a run and five lines of the result.
const MOST_SEPARATE: usize = 3;

const NO_LOOP: &str = "A simulation of this cluster does not have the load that fills the buffer.";

#[derive(Clone, Debug)]
pub(super) struct AttachedRepair {
    /// The code of its diagnostic, and a node of that if the code can have several diagnostics.
    pub(super) code: Code,
    pub(super) node: Option<String>,
    pub(super) repair: Repair,
}

struct Search<'a> {
    imported: &'a Imported<'a>,
    cluster: Extended,
    progress: &'a dyn Fn(&str),
}

pub(super) fn find(
    imported: &Imported<'_>,
    diagnosis: &Diagnosis,
    drill: &str,
    progress: &dyn Fn(&str),
) -> Vec<AttachedRepair> {
    if diagnosis.outage.is_some() || diagnosis.is_unlike_its_drill || diagnosis.is_partial {
        return Vec::new();
    }
    // Other remedies change roles, which can hide the keys of an open slot.
    let of_slots = open_slots::repair(imported, diagnosis, drill).map(|repair| AttachedRepair {
        code: codes::OPEN_SLOTS,
        node: None,
        repair,
    });
    let of_nodes = of_nodes(imported, diagnosis, drill, progress);
    of_slots.into_iter().chain(of_nodes).collect()
}

fn of_nodes(
    imported: &Imported<'_>,
    diagnosis: &Diagnosis,
    drill: &str,
    progress: &dyn Fn(&str),
) -> Vec<AttachedRepair> {
    let ghosts = ghosts::find(imported).into_iter();
    let (replaced, mut dead): (Vec<Ghost>, Vec<Ghost>) =
        ghosts.partition(|ghost| ghost.is_replaced);
    // Their diagnostic says when they may start.
    if !older_than_replica::at_risk(imported).is_empty() || imported.known.has_only_files() {
        dead.clear();
    }
    let loops = resync_loops::find(imported);
    let lone = &imported.known.lone;
    let is_well = replaced.is_empty() && dead.is_empty() && loops.is_empty() && lone.is_empty();
    // During a failover, the masters are about to change.
    let is_useful = !is_well && !imported.has_lost_master();
    let cluster = is_useful.then(|| Extended::of(drill, &diagnosis.real_names));
    let Some(cluster) = cluster.flatten() else {
        return Vec::new();
    };
    let search = Search {
        imported,
        cluster,
        progress,
    };
    let together = if dead.len() > MOST_SEPARATE {
        dead.len()
    } else {
        1
    };
    let of_ids = search
        .rejoin(&replaced)
        .or_else(|| search.forget(&replaced));
    let of_dead = dead
        .chunks(together)
        .filter_map(|ghosts| search.forget(ghosts));
    let of_loops = loops.iter().filter_map(|found| search.end_loop(found));
    of_loops.chain(of_ids).chain(of_dead).collect()
}

impl Search<'_> {
    fn name(&self, node: usize) -> &str {
        &self.imported.nodes[node].name
    }

    /// `None` if the change does not work in its run.
    fn tried(&self, cluster: &Extended, change: Change, when: Option<Sentence>) -> Option<Repair> {
        (self.progress)("each remedy");
        cluster.tried(change, when)
    }

    /// Adds the ghosts that the layout lacks. `None` without any.
    fn forgetting(&self, cluster: &mut Extended, ghosts: &[Ghost]) -> Option<Change> {
        let mut names = Vec::new();
        for ghost in ghosts {
            let added = || cluster.add_ghost(ghost.id, self.name(*ghost.masters.first()?));
            names.push(ghost.member.clone().or_else(added)?);
        }
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let masters = ghosts.iter().flat_map(|ghost| &ghost.masters);
        let masters: BTreeSet<&str> = masters.map(|master| self.name(*master)).collect();
        let masters = masters.into_iter().map(|name| cluster.layout.find(name));
        let masters: Vec<usize> = masters.collect::<Option<_>>()?;
        (!names.is_empty()).then(|| membership::forget(&cluster.layout, &names, &masters))
    }

    fn forget(&self, ghosts: &[Ghost]) -> Option<AttachedRepair> {
        let mut cluster = self.cluster.clone();
        let change = self.forgetting(&mut cluster, ghosts)?;
        let dead = ghosts.iter().filter(|ghost| !ghost.is_replaced);
        let dead: Vec<&String> = dead.filter_map(|ghost| ghost.member.as_ref()).collect();
        let when =
            (!dead.is_empty()).then(|| sentence!("{} will not return", Sentence::nodes(&dead)));
        let (code, node) = match &ghosts[0].member {
            Some(name) => (codes::NODE_DOWN, name.clone()),
            None => (codes::NODE_NOT_JOINED, short_id(ghosts[0].id)),
        };
        let repair = self.tried(&cluster, change, when)?;
        Some(AttachedRepair {
            code,
            node: Some(node),
            repair,
        })
    }

    /// Each lone node that can become a replica, with its master. An empty one goes to the shard with the fewest replicas,
    /// and among these to one that has a ghost.
    fn seats(&self, ghosts: &[Ghost]) -> Vec<(&LoneNode, usize)> {
        let imported = self.imported;
        let (mut seats, mut empty) = (Vec::new(), Vec::new());
        for lone in &imported.known.lone {
            match imported.use_of(lone) {
                Use::ReplicaOf(master) => seats.push((lone, master)),
                Use::EmptyReplica => empty.push(lone),
                Use::None(_) => {}
            }
        }
        for lone in empty {
            let poorest = imported.state.owners().min_by_key(|master| {
                let listed = imported.state.replicas_of(*master);
                let running = listed.filter(|replica| !imported.nodes[*replica].is_lost);
                let added = seats.iter().filter(|(_, own)| own == master);
                let has_ghost = ghosts.iter().any(|ghost| ghost.masters == [*master]);
                (running.count() + added.count(), !has_ghost)
            });
            seats.extend(poorest.map(|master| (lone, master)));
        }
        seats
    }

    /// No list says which old id a lone node had, so it forgets all that have lost their address.
    fn rejoin(&self, ghosts: &[Ghost]) -> Option<AttachedRepair> {
        let seats = self.seats(ghosts);
        let node = seats.first()?.0.address.clone();
        let mut cluster = self.cluster.clone();
        let mut change = self.forgetting(&mut cluster, ghosts).unwrap_or_default();
        let mut names = Vec::new();
        for (node, master) in seats {
            let name = cluster.add_lone(node)?;
            let newcomer = Newcomer { name: &name, node };
            change = change.then(&membership::attach(newcomer, self.name(master)));
            (change.stakes.memory).extend(node.has_keys().then(|| name.clone()));
            names.push(name);
        }
        let verb = if names.len() == 1 {
            "belongs"
        } else {
            "belong"
        };
        let when = Some(sentence!(
            "{} {verb} to this cluster",
            Sentence::nodes(&names)
        ));
        let repair = if change.stakes.memory.is_empty() {
            self.tried(&cluster, change, when)?
        } else {
            cluster.repair(change, when, super::of_lone_nodes::NOT_SIMULATED)
        };
        let code = codes::NODE_NOT_JOINED;
        Some(AttachedRepair {
            code,
            node: Some(node),
            repair,
        })
    }

    /// All nodes get the limit, because any of them can become a master.
    fn end_loop(&self, found: &ResyncLoop) -> Option<AttachedRepair> {
        let layout = &self.cluster.layout;
        if !layout.operations.has_config() {
            return None;
        }
        let replicas = self.imported.names(found.replicas.iter().copied());
        let mut change = lift_buffer_limit(layout, &layout.names(&layout.running()), &replicas);
        change.title = sentence!(
            "{}, so that {} can sync",
            change.title,
            Sentence::nodes(&replicas)
        );
        let when = (!found.is_current).then(|| "that still goes on".into());
        Some(AttachedRepair {
            code: codes::REPLICA_NOT_IN_SYNC,
            node: Some((*replicas.first()?).to_owned()),
            repair: self.cluster.repair(change, when, Simulated::No(NO_LOOP)),
        })
    }
}
