//! Incidents that lead to a rule which an ordinary failover never needs.
//!
//! Ranks matter only if a replica lags, UPDATE messages only if a master cannot reach its successor, and so on. A server
//! that lacks such a rule passes nearly all other drills.

use proptest::prelude::*;
use proptest::sample::select;
use toml::{Table, Value};

use super::faults::part_of;
use super::generate::{Shape, Time, ms, table};
use super::incidents::{self, Cast, Incident, cast};

const NOW: Time = Time::Soon(0.0);

/// The settings of a cluster that have an effect only in one kind of incident.
#[derive(Clone, Copy, Debug)]
pub(super) struct Guards {
    /// `min-replicas-max-lag`, if masters need replicas to write.
    max_lag_ms: Option<u64>,
    has_high_migration_barrier: bool,
}

impl Guards {
    /// `setting` gives the value of a directive, or `None` if it has its default.
    pub(super) fn of(setting: impl Fn(&str) -> Option<String>) -> Self {
        let number = |name| setting(name)?.parse::<u64>().ok();
        let max_lag_s = number("min-replicas-max-lag").unwrap_or(10);
        // A drill that waits for a longer lag takes too long.
        let is_tested = number("min-replicas-to-write") > Some(0) && (1..=30).contains(&max_lag_s);
        Self {
            max_lag_ms: is_tested.then(|| max_lag_s * 1000),
            has_high_migration_barrier: number("cluster-migration-barrier") > Some(1),
        }
    }

    pub(super) fn tests(self) -> impl Iterator<Item = DrawSteps> {
        let lag = self.max_lag_ms.map(|_| silent_replicas as DrawSteps);
        let barrier = self
            .has_high_migration_barrier
            .then_some(orphaned_master as DrawSteps);
        lag.into_iter().chain(barrier)
    }
}

pub(super) type DrawSteps = fn(&Shape) -> BoxedStrategy<Incident>;

fn kill(nodes: impl Into<Value>, away: Value) -> Table {
    table([("crash", nodes.into()), ("restart-after", away)])
}

fn cut(node: String, lasts: Value) -> Table {
    table([("cut", node.into()), ("for", lasts)])
}

fn replicas_of(master: &str, shape: &Shape) -> Vec<String> {
    let shard = shape.shards.iter().find(|shard| shard[0] == master);
    shard.map_or_else(Vec::new, |shard| shard[1..].to_vec())
}

/// An incident in a shard that has replicas, or another one if there is no such shard.
fn with_replicas(shape: &Shape, steps: DrawSteps) -> BoxedStrategy<Incident> {
    let mut shape = shape.clone();
    if shape.replicas().is_empty() {
        return incidents::interrupted_change(&shape);
    }
    shape.shards.retain(|shard| shard.len() > 1);
    steps(&shape)
}

/// A replica gets the writes of its master late or not at all. Then the master fails, or an operator promotes the replica.
pub(super) fn lagging_replica(shape: &Shape) -> BoxedStrategy<Incident> {
    with_replicas(shape, |shape| {
        let timeout_ms = shape.node_timeout_ms;
        let delay_ms = prop::option::of(50..800_u64);
        // Without a sibling, a failure shows little.
        let has_sibling = shape.shards[0].len() > 2;
        let fails = prop::bool::weighted(if has_sibling { 0.9 } else { 0.3 });
        let later_ms = 500.0..7000.0_f64;
        (cast(shape), delay_ms, later_ms, fails)
            .prop_map(move |(cast, delay_ms, later_ms, fails)| {
                let Cast {
                    master, replica, ..
                } = cast;
                // Writes that are only delayed arrive before the election, and the ranks are equal then.
                let (action, link) = match delay_ms.filter(|_| !(fails && has_sibling)) {
                    None => (
                        "block",
                        table([
                            ("from", replica.clone().into()),
                            ("to", master.clone().into()),
                        ]),
                    ),
                    Some(delay_ms) => {
                        let ends = vec![replica.clone(), master.clone()];
                        (
                            "degrade",
                            table([
                                ("between", ends.into()),
                                ("delay", format!("+{delay_ms}ms").into()),
                            ]),
                        )
                    }
                };
                let lasts = ms(later_ms as u64 + 4 * timeout_ms + 3000);
                let lag = table([
                    (action, link.into()),
                    ("port", "client".into()),
                    ("for", lasts),
                ]);
                let change = match fails {
                    true => kill(master, ms(4 * timeout_ms + 3000)),
                    false => table([("run", "CLUSTER FAILOVER".into()), ("on", replica.into())]),
                };
                vec![
                    (lag, NOW),
                    (change, Time::Soon(later_ms / timeout_ms as f64)),
                ]
            })
            .boxed()
    })
}

/// The replicas of a master stay connected, but acknowledge nothing for longer than `min-replicas-max-lag`.
fn silent_replicas(shape: &Shape) -> BoxedStrategy<Incident> {
    with_replicas(shape, |shape| {
        let (lag_ms, shape) = (shape.guards.max_lag_ms.unwrap_or(0), shape.clone());
        (cast(&shape), 4000..7000_u64)
            .prop_map(move |(cast, longer_ms)| {
                let link = table([
                    ("from", replicas_of(&cast.master, &shape).into()),
                    ("to", cast.master.into()),
                ]);
                let block = table([
                    ("block", link.into()),
                    ("port", "client".into()),
                    ("for", ms(lag_ms + longer_ms)),
                ]);
                vec![(block, NOW)]
            })
            .boxed()
    })
}

/// A master stays down, and the first election fails because its replica or a voter is cut off for a moment.
pub(super) fn failed_election(shape: &Shape) -> BoxedStrategy<Incident> {
    let timeout_ms = shape.node_timeout_ms;
    let lines = select(vec!["possibly failing", "Start of election delayed"]);
    (cast(shape), lines, any::<bool>(), 0.5..3.5_f64)
        .prop_map(move |(cast, line, hits_voter, lasts)| {
            let away = ms(8 * timeout_ms + 10_000);
            let node = if hits_voter { cast.other } else { cast.replica };
            let cut = cut(node, ms(1000 + (timeout_ms as f64 * lasts) as u64));
            vec![
                (kill(cast.master, away), NOW),
                (cut, Time::Moment((line, 1, 0))),
            ]
        })
        .boxed()
}

/// A master is replaced, and cannot reach its own shard when it returns. Only other nodes can tell it.
pub(super) fn unaware_master(shape: &Shape) -> BoxedStrategy<Incident> {
    with_replicas(shape, |shape| {
        let (timeout_ms, shape) = (shape.node_timeout_ms, shape.clone());
        (cast(&shape), select(vec!["crash", "cut", "stall"]))
            .prop_map(move |(cast, how)| {
                let away_ms = 3 * timeout_ms + 2000;
                let groups = vec![vec![cast.master.clone()], replicas_of(&cast.master, &shape)];
                let apart = table([
                    ("partition", groups.into()),
                    ("for", ms(away_ms + 5 * timeout_ms + 3000)),
                ]);
                let end = if how == "crash" {
                    "restart-after"
                } else {
                    "for"
                };
                let away = table([(how, cast.master.into()), (end, ms(away_ms))]);
                vec![(away, NOW), (apart, NOW)]
            })
            .boxed()
    })
}

/// While a master is down, its replica restarts without data, or is cut off until its data are old.
pub(super) fn unfit_replica(shape: &Shape) -> BoxedStrategy<Incident> {
    let timeout_ms = shape.node_timeout_ms;
    (cast(shape), any::<bool>(), 4.0..14.0_f64)
        .prop_map(move |(cast, restarts, lasts)| {
            let lasts_ms = if restarts {
                timeout_ms / 2
            } else {
                (timeout_ms as f64 * lasts) as u64
            };
            let unfit = match restarts {
                true => kill(cast.replica, ms(lasts_ms)),
                false => cut(cast.replica, ms(lasts_ms)),
            };
            let away = ms(lasts_ms + 4 * timeout_ms + 3000);
            vec![(kill(cast.master, away), NOW), (unfit, Time::Soon(0.3))]
        })
        .boxed()
}

/// A master loses all its replicas for so long that one of another shard may move to it.
pub(super) fn orphaned_master(shape: &Shape) -> BoxedStrategy<Incident> {
    with_replicas(shape, |shape| {
        let (timeout_ms, shape) = (shape.node_timeout_ms, shape.clone());
        cast(&shape)
            .prop_map(move |cast| {
                let replicas = replicas_of(&cast.master, &shape);
                vec![(kill(replicas, ms(3 * timeout_ms + 8000)), NOW)]
            })
            .boxed()
    })
}

/// A replica fails soon after it has replaced its master.
pub(super) fn second_failure(shape: &Shape) -> BoxedStrategy<Incident> {
    let (timeout_ms, slots) = (shape.node_timeout_ms, shape.slots.clone());
    let how = select(vec!["kill", "power-off"]);
    (select(slots), how, 0..1500_u64, 0.2..6.0_f64)
        .prop_map(move |((master, slots), how, delay_ms, away)| {
            let mut second = kill(
                format!("master-of:slot:{}", slots.first),
                part_of(timeout_ms, away),
            );
            second.insert("how".into(), how.into());
            let won = Time::Moment(("Failover election won", 1, delay_ms));
            vec![
                (kill(master, ms(8 * timeout_ms + 4000)), NOW),
                (second, won),
            ]
        })
        .boxed()
}

/// A master fails while the cluster has a master without slots, as before a reshard. It counts for no quorum.
pub(super) fn empty_master(shape: &Shape) -> BoxedStrategy<Incident> {
    with_replicas(shape, |shape| {
        let away = ms(4 * shape.node_timeout_ms + 3000);
        let joins = Time::Soon(1.0 + 3000.0 / shape.node_timeout_ms as f64);
        let shape = shape.clone();
        cast(&shape)
            .prop_map(move |cast| {
                let empty = replicas_of(&cast.other, &shape)
                    .pop()
                    .unwrap_or(cast.replica);
                let run =
                    |text: String| table([("run", text.into()), ("on", empty.clone().into())]);
                vec![
                    (run("CLUSTER RESET".into()), NOW),
                    (
                        run(format!("CLUSTER MEET {{address:{}}}", cast.master)),
                        Time::Soon(0.1),
                    ),
                    (kill(cast.master, away.clone()), joins),
                ]
            })
            .boxed()
    })
}

/// An operator sends `TAKEOVER` to all replicas of a master at once. They claim its slots with the same config epoch.
pub(super) fn rival_takeovers(shape: &Shape) -> BoxedStrategy<Incident> {
    with_replicas(shape, |shape| {
        let shape = shape.clone();
        cast(&shape)
            .prop_map(move |cast| {
                let on = replicas_of(&cast.master, &shape).into();
                vec![(
                    table([("run", "CLUSTER FAILOVER TAKEOVER".into()), ("on", on)]),
                    NOW,
                )]
            })
            .boxed()
    })
}

/// A master gives its last slots away, one after another. Only one with few slots can do that within a drill.
pub(super) fn last_slots(shape: &Shape) -> BoxedStrategy<Incident> {
    let few = shape.slots.iter().find(|(_, slots)| slots.count() <= 100);
    let other = shape.slots.iter().rfind(|it| Some(*it) != few);
    let (Some((_, slots)), Some((to, _))) = (few, other) else {
        return incidents::merged_shards(shape);
    };
    let from = format!("master-of:slot:{}", slots.first);
    let all = format!("{}-{}", slots.first, slots.last);
    Just(vec![(incidents::move_slots(&all, &from, to), NOW)]).boxed()
}
