//! Finds the answers by trying: each experiment is another future of the same run.
//!
//! Nothing here knows a rule of Redis. Where an experiment has two results, because the cluster is just changing, the
//! answer is `None`, and no command is judged by it.

use crate::case::{Case, OLD, SUPERVISOR};
use crate::cluster::{Cluster, steer};
use crate::damage::{self, Damage, quick_restart};
use crate::design::{name, run, step};
use crate::replies::Replies;

/// Nodes ignore gossip about a forgotten node for a minute.
const BAN_MS: u64 = 60_000;

/// A replica then closes a silent link, and counts the age of its data from there.
const REPL_TIMEOUT_MS: u64 = 60_000;

#[derive(Debug)]
pub(crate) struct Truth {
    pub(crate) writes: Writes,
    /// Whether the first shard still has its master, and that has lost its keys.
    pub(crate) is_emptied: bool,
    /// Whether all shards take writes in the end, without an operator.
    pub(crate) recovers: bool,
    /// Whether a replica becomes a master meanwhile.
    pub(crate) has_takeover: bool,
    /// Whether a replica of the first shard wins its votes after `CLUSTER FAILOVER FORCE`, if its master is dead.
    pub(crate) has_quorum: Option<bool>,
    /// Empty unless the cluster is up and stays so.
    pub(crate) masters: Vec<Master>,
    pub(crate) probe: Option<Probe>,
}

#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Writes {
    Taken,
    /// By some shard, with this error.
    Refused(String),
    /// It depends on the node that a client asks first, or has changed while we looked.
    Mixed,
}

#[derive(Debug)]
pub(crate) struct Master {
    pub(crate) node: usize,
    /// Whether all shards take writes again after it was killed.
    pub(crate) is_dispensable: Option<bool>,
    /// Whether its shard has all keys after it has crashed and restarted at once.
    pub(crate) restart_keeps_keys: Option<bool>,
}

/// Whether a master has its keys when its supervisor has started it again.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Probe {
    pub(crate) after_stall: bool,
    pub(crate) after_crash: bool,
}

impl Truth {
    /// Also returns what the nodes said when the operator looked.
    pub(crate) fn find(case: &Case) -> (Self, Replies) {
        let (mut truth, replies) = steer(case, "", |cluster| look_and_wait(case, cluster));
        truth.has_quorum = has_quorum(case, &replies);
        for (shard, master) in truth.masters.iter_mut().enumerate() {
            let node = master.node;
            master.is_dispensable = now_and_later(case, |at_ms| {
                let survives = |steps: &str| is_dispensable(case, node, at_ms, steps);
                Some(survives("") && twin(case, &replies).is_none_or(|steps| survives(&steps)))
            });
            if shard == 0 {
                master.restart_keeps_keys =
                    now_and_later(case, |at_ms| restart_keeps_keys(case, node, at_ms));
            }
        }
        if case.has_probe()
            && let Some(master) = truth.masters.first()
        {
            let name = name(master.node);
            let stall = format!("stall = '{name}'\nhow = 'sigstop'\nfor = '10s'");
            truth.probe = Some(Probe {
                after_stall: returns_with_keys(case, master.node, &stall),
                after_crash: returns_with_keys(case, master.node, &format!("crash = '{name}'")),
            });
        }
        (truth, replies)
    }

    /// Whether the cluster gets over the death of any one master.
    pub(crate) fn survives_each_kill(&self) -> Option<bool> {
        let has = |result| {
            self.masters
                .iter()
                .any(|master| master.is_dispensable == result)
        };
        if has(Some(false)) {
            return Some(false);
        }
        (has(Some(true)) && !has(None)).then_some(true)
    }
}

/// Enough for several elections, the migration of a replica, and its full sync.
const fn patience_ms(case: &Case) -> u64 {
    25_000 + 10 * case.design.timeout_ms
}

fn look_and_wait(case: &Case, cluster: &mut Cluster<'_, '_>) -> (Truth, Replies) {
    let shard = case.design.built(0);
    cluster.advance_to(damage::BEGINS_MS - 1000);
    for node in shard.replicas.iter().chain([&shard.master]) {
        assert!(
            cluster.count_keys(*node, &shard, OLD) > 0,
            "the cluster was not built as drawn"
        );
    }
    cluster.advance_to(case.looks_at_ms);
    let before = writes(case, cluster);
    let replies = Replies::collect(cluster, case);
    let writes = match (before, writes(case, cluster)) {
        (Writes::Taken, Writes::Taken) => Writes::Taken,
        (Writes::Refused(_), refused @ Writes::Refused(_)) => refused,
        _ => Writes::Mixed,
    };
    let is_emptied = replies.of(shard.master).is_some_and(|master| {
        !master.myself().slots.is_empty() && !master.keys.iter().any(|key| key.contains(OLD))
    });
    let masters_now = cluster.writable_masters();
    let ban_ms = if case.damage.splits_views() {
        BAN_MS
    } else {
        0
    };
    cluster.advance_to(cluster.now_ms() + ban_ms + patience_ms(case));
    let masters_later = cluster.writable_masters();
    let lasting =
        masters_now.filter(|now| writes == Writes::Taken && Some(now) == masters_later.as_ref());
    let masters = lasting.into_iter().flatten().map(|node| Master {
        node,
        is_dispensable: None,
        restart_keeps_keys: None,
    });
    let truth = Truth {
        writes,
        is_emptied,
        recovers: masters_later.is_some(),
        has_takeover: replies
            .nodes
            .iter()
            .any(|replica| replica.is_replica() && cluster.is_master(replica.node)),
        has_quorum: None,
        masters: masters.collect(),
        probe: None,
    };
    (truth, replies)
}

/// Writes to each shard, starting from each node.
fn writes(case: &Case, cluster: &mut Cluster<'_, '_>) -> Writes {
    let entries = cluster.entries();
    let mut result = Writes::Taken;
    for shard in &case.design.shards {
        let errors = entries
            .iter()
            .filter_map(|entry| cluster.write(*entry, shard).err());
        let mut errors: Vec<_> = errors.collect();
        if errors.len() == entries.len() {
            return Writes::Refused(errors.remove(0));
        }
        if !errors.is_empty() {
            result = Writes::Mixed;
        }
    }
    result
}

/// A rehearsal does not say when its failures happen. Meanwhile, a replica can finish its sync, or become too old.
fn now_and_later(case: &Case, experiment: impl Fn(u64) -> Option<bool>) -> Option<bool> {
    let now = experiment(case.looks_at_ms)?;
    let closed_ms = case.looks_at_ms
        + if case.damage.silences_link() {
            REPL_TIMEOUT_MS
        } else {
            0
        };
    let later_ms = closed_ms + case.design.stale_after_ms();
    (case.damage == Damage::None || experiment(later_ms)? == now).then_some(now)
}

/// Steps after which the replica without a link reaches no master at all. That cluster would have given the same replies,
/// so an answer may promise only what both survive. They differ only if a master needs replicas to take writes.
fn twin(case: &Case, replies: &Replies) -> Option<String> {
    case.design.setting("min-replicas-to-write")?;
    let replica = case.design.built(0).replicas.first().copied()?;
    let is_down = replies
        .of(replica)?
        .info
        .contains("master_link_status:down");
    let block = format!(
        "block = {{ from = '{}', to = 'all' }}\nport = 'client'",
        name(replica)
    );
    (case.damage.silences_link() || is_down).then(|| step(case.looks_at_ms, &block))
}

fn is_dispensable(case: &Case, master: usize, at_ms: u64, other_steps: &str) -> bool {
    let kill = step(at_ms, &format!("crash = '{}'", name(master)));
    steer(case, &(kill + other_steps), |cluster| {
        cluster.advance_to(at_ms + patience_ms(case));
        cluster.writable_masters().is_some()
    })
}

/// For the master of the first shard. `None` if the cluster stays down, so that no client can count.
fn restart_keeps_keys(case: &Case, master: usize, at_ms: u64) -> Option<bool> {
    let shard = &case.design.shards[0];
    let write = step(
        at_ms,
        &run(master, &format!("SET {}{OLD}-newest x", shard.tag)),
    );
    steer(
        case,
        &(write + &step(at_ms + 300, &quick_restart(master))),
        |cluster| {
            cluster.advance_to(at_ms + 100);
            let before = cluster.count_keys(master, shard, OLD);
            cluster.advance_to(at_ms + patience_ms(case));
            let successor = cluster.writable_masters()?[0];
            Some(cluster.count_keys(successor, shard, OLD) == before)
        },
    )
}

/// At the longest node-timeout of a tuning. After a failover, the node would get the keys from its successor.
fn returns_with_keys(case: &Case, master: usize, fault: &str) -> bool {
    let (shard, at_ms) = (&case.design.shards[0], case.looks_at_ms);
    let timeout = step(
        at_ms - 100,
        "run = 'CONFIG SET cluster-node-timeout 15000'\non = 'all'",
    );
    steer(
        case,
        &(timeout + &step(at_ms, fault) + SUPERVISOR),
        |cluster| {
            cluster.advance_to(at_ms + 5000);
            let info = cluster.ask(master, "INFO server").unwrap().concat();
            let uptime = info
                .lines()
                .find_map(|line| line.strip_prefix("uptime_in_seconds:"));
            let uptime_s: u64 = uptime.unwrap().parse().unwrap();
            assert!(uptime_s <= 5, "the supervisor did not restart the master");
            cluster.count_keys(master, shard, OLD) > 0
        },
    )
}

fn has_quorum(case: &Case, replies: &Replies) -> Option<bool> {
    let shard = case.design.built(0);
    let running: Vec<_> = shard
        .replicas
        .iter()
        .filter_map(|node| replies.of(*node))
        .collect();
    let is_orphaned =
        replies.of(shard.master).is_none() && running.iter().all(|node| node.is_replica());
    if !is_orphaned || case.damage.splits_views() {
        return None;
    }
    let force = step(
        case.looks_at_ms,
        &run(running.first()?.node, "CLUSTER FAILOVER FORCE"),
    );
    Some(steer(case, &force, |cluster| {
        cluster.advance_to(case.looks_at_ms + patience_ms(case));
        running
            .iter()
            .any(|replica| cluster.is_master(replica.node))
    }))
}
