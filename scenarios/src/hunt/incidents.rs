//! Commands of operators together with failures.
//!
//! Many bugs need a command and a failure that hit the same nodes within a short time: a replica moves to another
//! master, and that master crashes. Independent faults rarely meet like this, so an incident has several steps.

use proptest::prelude::*;
use proptest::sample::select;
use proptest::strategy::Union;
use toml::{Table, Value};

use super::faults::{self, command, fault, lasts, part_of, with, word};
use super::generate::{BUSY_SLOTS, Shape, Time, soon, table};

/// Steps that belong together, each with its time. That of the first step is drawn later.
pub(super) type Incident = Vec<(Table, Time)>;

/// Two nodes of a shard, and the master of another one.
#[derive(Clone, Debug)]
pub(super) struct Cast {
    pub(super) master: String,
    /// The master again if it has no replica.
    pub(super) replica: String,
    pub(super) other: String,
}

/// What an operator changes.
#[derive(Clone, Debug)]
struct Change {
    steps: Vec<Table>,
    /// The nodes that take part. The change depends on the first one most.
    nodes: Vec<String>,
}

pub(super) fn cast(shape: &Shape) -> impl Strategy<Value = Cast> + use<> {
    let shards = shape.shards.clone();
    let count = shards.len();
    (0..count, 0..2_usize, 1..count.max(2)).prop_map(move |(of, replica, distance)| {
        let shard = &shards[of];
        let replicas = shard.get(1..).filter(|replicas| !replicas.is_empty());
        let replicas = replicas.unwrap_or(shard);
        Cast {
            master: shard[0].clone(),
            replica: replicas[replica % replicas.len()].clone(),
            other: shards[(of + distance) % count][0].clone(),
        }
    })
}

fn change(cast: Cast, shape: &Shape) -> BoxedStrategy<Change> {
    let rejoin = rejoin(&cast);
    let Cast {
        master,
        replica,
        other,
    } = cast;
    let about = |steps: BoxedStrategy<Table>, nodes: [&String; 3]| {
        let nodes = nodes.map(String::clone).to_vec();
        steps.prop_map(move |step| Change {
            steps: vec![step],
            nodes: nodes.clone(),
        })
    };
    let run = |text: String, on: &String| command(Just(text), Just(on.clone().into()));
    let fail_over = run("CLUSTER FAILOVER".into(), &replica);
    let by_force = select(vec!["FORCE", "TAKEOVER"]);
    let by_force = command(
        by_force.prop_map(|how| format!("CLUSTER FAILOVER {how}")),
        Just(replica.clone().into()),
    );
    let replicate = run(format!("CLUSTER REPLICATE {{id:{other}}}"), &replica);
    let bump = run("CLUSTER BUMPEPOCH".into(), &master);
    prop_oneof![
        3 => about(fail_over, [&replica, &master, &other]),
        3 => about(by_force, [&replica, &master, &other]),
        3 => about(replicate, [&other, &replica, &master]),
        3 => about(bump, [&master, &replica, &other]),
        4 => reshard(other.clone(), shape),
        2 => about(faults::move_slots_at_once(shape), [&other, &master, &replica]),
        1 => rejoin,
    ]
    .boxed()
}

/// A replica leaves the cluster and joins it again.
fn rejoin(cast: &Cast) -> BoxedStrategy<Change> {
    let Cast {
        master,
        replica,
        other,
    } = cast;
    let run = |text: String| table([("run", text.into()), ("on", replica.clone().into())]);
    let meet = run(format!("CLUSTER MEET {{address:{master}}}"));
    Just(Change {
        steps: vec![run("CLUSTER RESET".into()), meet],
        nodes: vec![other.clone(), master.clone()],
    })
    .boxed()
}

/// Moves slots to this master.
fn reshard(to: String, shape: &Shape) -> impl Strategy<Value = Change> + use<> {
    let shape = shape.clone();
    // While a hundred slots move, much can happen.
    let slots = (select(BUSY_SLOTS.to_vec()), select(vec![0_u64, 3, 100]));
    slots.prop_map(move |(first, more)| {
        let stays = first + more + 1;
        let (master, replicas) = (format!("master-of:slot:{stays}"), shape.replicas_of(stays));
        let slots = format!("{first}-{}", first + more);
        Change {
            steps: vec![move_slots(&slots, &master, &to)],
            nodes: vec![to.clone(), master, replicas],
        }
    })
}

pub(super) fn move_slots(slots: &str, from: &str, to: &str) -> Table {
    let ends = [
        ("slots", slots.into()),
        ("from", from.into()),
        ("to", to.into()),
    ];
    table([("move-slots", table(ends).into())])
}

/// A failure of one of these nodes, most often of the first.
pub(super) fn failure(nodes: &[String], shape: &Shape) -> BoxedStrategy<Table> {
    let weights = [4, 2, 1].into_iter().cycle();
    let nodes = nodes.iter().map(|node| Just(Value::from(node.clone())));
    let node = Union::new_weighted(weights.zip(nodes).collect()).boxed();
    let kill = fault("crash", node.clone(), "restart-after", lasts(shape));
    let stall = fault("stall", node.clone(), "for", lasts(shape));
    prop_oneof![
        4 => kill.clone(),
        3 => with(kill.clone(), "how", word("power-off")),
        1 => with(kill, "disk", word("empty")),
        2 => with(stall, "how", word("sigstop")),
        3 => fault("cut", node.clone(), "for", lasts(shape)),
        1 => fault("hang-disk", node.clone(), "for", lasts(shape)),
        1 => command(Just("CLUSTER FAILOVER".to_owned()), node),
    ]
    .boxed()
}

/// Each step follows the one before within a short time.
fn at_once(steps: impl Strategy<Value = Vec<Table>> + 'static) -> BoxedStrategy<Incident> {
    spaced(steps, soon())
}

fn spaced(
    steps: impl Strategy<Value = Vec<Table>> + 'static,
    apart: impl Strategy<Value = Time> + Clone + 'static,
) -> BoxedStrategy<Incident> {
    steps
        .prop_flat_map(move |steps| {
            let times = vec![apart.clone(); steps.len()];
            (Just(steps), times)
        })
        .prop_map(|(steps, times)| steps.into_iter().zip(times).collect())
        .boxed()
}

/// An operator changes something, and one of the nodes fails meanwhile.
pub(super) fn interrupted_change(shape: &Shape) -> BoxedStrategy<Incident> {
    let shape = shape.clone();
    at_once(cast(&shape).prop_flat_map(move |cast| {
        let shape = shape.clone();
        let change = change(cast, &shape);
        change.prop_flat_map(move |Change { steps, nodes }| {
            failure(&nodes, &shape).prop_map(move |failure| {
                let mut steps = steps.clone();
                steps.push(failure);
                steps
            })
        })
    }))
}

/// A node fails, and an operator reacts.
pub(super) fn answered_failure(shape: &Shape) -> BoxedStrategy<Incident> {
    let shape = shape.clone();
    at_once(cast(&shape).prop_flat_map(move |cast| {
        let nodes = [&cast.master, &cast.replica, &cast.other].map(String::clone);
        let steps = (failure(&nodes, &shape), change(cast, &shape));
        steps.prop_map(|(failure, change)| [vec![failure], change.steps].concat())
    }))
}

/// The network is divided or slow, and operators change something on both sides.
pub(super) fn divided_changes(shape: &Shape) -> BoxedStrategy<Incident> {
    let shape = shape.clone();
    let networks = ["partition", "partition", "cut", "delay bus port"];
    at_once(cast(&shape).prop_flat_map(move |cast| {
        let inner = shape.clone();
        let network =
            select(networks.to_vec()).prop_flat_map(move |name| faults::named(name, &inner));
        let changes = [change(cast.clone(), &shape), change(cast, &shape)];
        (network, changes)
            .prop_map(|(network, [one, two])| [vec![network], one.steps, two.steps].concat())
    }))
}

/// A shard fails over again and again, as in a rolling restart. Meanwhile another node may be away.
pub(super) fn repeated_failovers(shape: &Shape) -> BoxedStrategy<Incident> {
    let shape = shape.clone();
    let steps = cast(&shape).prop_flat_map(move |cast| {
        let away = prop::option::of(failure(std::slice::from_ref(&cast.other), &shape));
        let replica = select(BUSY_SLOTS.map(|slot| shape.replicas_of(slot)).to_vec());
        (away, replica, 1..=4_usize).prop_map(|(away, replica, count)| {
            let fail_over = table([("run", "CLUSTER FAILOVER".into()), ("on", replica.into())]);
            let turns = std::iter::repeat_n(fail_over, count);
            away.into_iter().chain(turns).collect::<Vec<Table>>()
        })
    });
    // Less than a node-timeout, or enough time for the last election to expire.
    let apart = (-1.0..0.5_f64).prop_map(|power| Time::Soon(10_f64.powf(power)));
    spaced(steps, apart)
}

/// A replica is cut off while its shard changes, and then its master fails. So the replica knows less than the voters.
pub(super) fn left_behind(shape: &Shape) -> BoxedStrategy<Incident> {
    let timeout_ms = shape.node_timeout_ms;
    let shape = shape.clone();
    at_once(cast(&shape).prop_flat_map(move |cast| {
        let for_a_while = (0.2..3.0_f64).prop_map(move |factor| part_of(timeout_ms, factor));
        let cut = fault("cut", Just(cast.replica.clone().into()), "for", for_a_while);
        let kill = fault(
            "crash",
            Just(cast.master.clone().into()),
            "restart-after",
            (5.0..20.0_f64).prop_map(move |factor| part_of(timeout_ms, factor)),
        );
        let bump = command(
            Just("CLUSTER BUMPEPOCH".to_owned()),
            Just(cast.master.clone().into()),
        );
        let bump = bump.prop_map(|step| vec![step]);
        let reshard = reshard(cast.master.clone(), &shape).prop_map(|change| change.steps);
        let change = prop_oneof![bump, reshard, change(cast, &shape).prop_map(|it| it.steps)];
        (cut, change, kill).prop_map(|(cut, change, kill)| [vec![cut], change, vec![kill]].concat())
    }))
}

/// A replica is cut off for longer than `cluster-replica-validity-factor` allows, and then its master fails.
pub(super) fn outdated_replica(shape: &Shape) -> BoxedStrategy<Incident> {
    // 10 s are `repl-ping-replica-period`, and the factor is 10 by default.
    let timeout_ms = shape.node_timeout_ms;
    let limit = 10_000.0 / timeout_ms as f64 + 10.0;
    let times = (0.5..3.0_f64, 0.1..0.9_f64, 3.0..12.0_f64);
    (cast(shape), times)
        .prop_map(move |(cast, (longer, before, away))| {
            let cut = table([
                ("cut", cast.replica.into()),
                ("for", part_of(timeout_ms, limit + longer)),
            ]);
            let away = part_of(timeout_ms, away);
            let crash = table([("crash", cast.master.into()), ("restart-after", away)]);
            vec![
                (cut, Time::Soon(0.0)),
                (crash, Time::Soon(limit + longer * before)),
            ]
        })
        .boxed()
}

/// A master returns while its replica tries to replace it. Then an operator wants the replica to be the master.
pub(super) fn late_return(shape: &Shape) -> BoxedStrategy<Incident> {
    let timeout_ms = shape.node_timeout_ms;
    let away = (1.0..3.0_f64).prop_map(move |factor| part_of(timeout_ms, factor));
    (
        cast(shape),
        away,
        select(vec!["cut", "stall"]),
        1.0..5.0_f64,
    )
        .prop_map(|(cast, away, how, later)| {
            let fault = table([(how, cast.master.into()), ("for", away)]);
            let (command, on) = ("CLUSTER FAILOVER".into(), cast.replica.into());
            let fail_over = table([("run", command), ("on", on)]);
            vec![(fault, Time::Soon(0.0)), (fail_over, Time::Soon(later))]
        })
        .boxed()
}

/// Servers come back without their files, so they are new nodes at old addresses. Operators join nodes again.
pub(super) fn new_servers(shape: &Shape) -> BoxedStrategy<Incident> {
    let shape = shape.clone();
    at_once(cast(&shape).prop_flat_map(move |cast| {
        // The replica deletes its data when it is reset. If its master loses its files too, the data of the shard are
        // gone, and the audit cannot read the keys.
        let lost = prop_oneof![4 => Just(cast.other.clone()), 1 => Just(cast.master.clone())];
        let kill = fault(
            "crash",
            lost.prop_map(Value::from),
            "restart-after",
            lasts(&shape),
        );
        let steps = (
            with(kill, "disk", word("empty")),
            rejoin(&cast),
            any::<bool>(),
        );
        steps.prop_map(|(kill, rejoin, is_first)| match is_first {
            true => [vec![kill], rejoin.steps].concat(),
            false => [rejoin.steps, vec![kill]].concat(),
        })
    }))
}

/// An operator moves slots, is interrupted by a failure, and tries again later.
pub(super) fn resumed_reshard(shape: &Shape) -> BoxedStrategy<Incident> {
    let [one, two, three] = BUSY_SLOTS;
    let timeout_ms = shape.node_timeout_ms;
    let slots = (
        select(vec![(one, two), (two, three), (three, one)]),
        select(vec![0_u64, 3]),
    );
    // Back before anybody suspects the node, or after it was replaced.
    let lasts = prop_oneof![0.1..0.8_f64, 5.0..15.0_f64];
    let kill = (any::<bool>(), select(vec!["kill", "power-off"]), lasts);
    let meanwhile = (1..=2_i64, select(vec![0_u64, 1, 3, 10]));
    (slots, kill, meanwhile, 3.0..8.0_f64)
        .prop_map(move |(slots, kill, (nth, delay_ms), later)| {
            let ((first, other), more) = slots;
            let (hits_target, how, lasts) = kill;
            let last = first + more;
            // The slots next to them do not move, so the second attempt finds the same shards.
            let [from, to] = [last, other].map(|slot| format!("master-of:slot:{}", slot + 10));
            let reshard = move_slots(&format!("{first}-{last}"), &from, &to);
            let kill = table([
                ("crash", if hits_target { to } else { from }.into()),
                ("how", how.into()),
                ("restart-after", part_of(timeout_ms, lasts)),
            ]);
            vec![
                (reshard.clone(), Time::Soon(0.0)),
                (kill, Time::Moment(("is imported from", nth, delay_ms))),
                (reshard, Time::Soon(later)),
            ]
        })
        .boxed()
}

/// A master gives all its slots to another one and becomes its replica, while their replicas learn it late. Then the
/// other master may fail. Its new replicas have no data yet, or the wrong one.
pub(super) fn merged_shards(shape: &Shape) -> BoxedStrategy<Incident> {
    let (timeout_ms, engine) = (shape.node_timeout_ms, shape.engine);
    if !faults::can_move_at_once(engine) {
        return interrupted_change(shape);
    }
    let slots = shape.slots.clone();
    // After the replicas know their new master, and before they have copied its data.
    let later = (-0.5..0.7_f64).prop_map(|power| Time::Soon(10_f64.powf(power)));
    (
        cast(shape),
        0.2..1.0_f64,
        prop::bool::weighted(0.3),
        prop::bool::weighted(0.7),
        // Until a replica was elected.
        3.0..12.0_f64,
        later,
    )
        .prop_map(move |(cast, late, is_cut, fails, away, later)| {
            let of_master = slots.iter().find(|(master, _)| *master == cast.master);
            let Some((_, slots)) = of_master.or(slots.first()) else {
                return Vec::new();
            };
            let mut unaware = if is_cut {
                table([
                    ("cut", cast.replica.into()),
                    ("for", part_of(timeout_ms, 12.0)),
                ])
            } else {
                let delay = format!("+{}ms", (timeout_ms as f64 * late) as u64);
                let link = [
                    ("from", cast.other.clone().into()),
                    ("to", cast.replica.into()),
                    ("delay", delay.into()),
                ];
                table([
                    ("degrade", table(link).into()),
                    ("for", part_of(timeout_ms, 3.0)),
                ])
            };
            unaware.insert("port".into(), "bus".into());
            let merge = faults::migration(engine, *slots, &cast.other);
            let away = part_of(timeout_ms, away);
            let crash = table([("crash", cast.other.into()), ("restart-after", away)]);
            let mut steps = vec![(unaware, Time::Soon(0.0)), (merge, Time::Soon(0.2))];
            if fails {
                steps.push((crash, later));
            }
            steps
        })
        .boxed()
}

/// The clock of a node is wrong, and another one fails.
pub(super) fn wrong_clock(shape: &Shape) -> BoxedStrategy<Incident> {
    let timeout_ms = shape.node_timeout_ms;
    let shape = shape.clone();
    let steps = cast(&shape).prop_flat_map(move |cast| {
        let jump = (any::<bool>(), 0.5..10.0_f64).prop_map(move |(is_ahead, factor)| {
            let sign = if is_ahead { '+' } else { '-' };
            format!("{sign}{}ms", (timeout_ms as f64 * factor) as u64)
        });
        let nodes = [cast.replica, cast.other.clone()];
        let clock = (select(nodes.to_vec()), jump).prop_map(move |(node, jump)| {
            let clock = table([("node", node.into()), ("jump", jump.into())]);
            table([("clock", clock.into()), ("for", part_of(timeout_ms, 12.0))])
        });
        (clock, failure(&[cast.master, cast.other], &shape))
    });
    let later = (0.5..4.0_f64).prop_map(Time::Soon);
    (steps, later)
        .prop_map(|((clock, failure), later)| vec![(clock, Time::Soon(0.0)), (failure, later)])
        .boxed()
}

/// A replica replaces the source of a reshard at the moment in which the target takes the slot. Both take a new config
/// epoch, and it may be the same.
pub(super) fn contested_import(shape: &Shape) -> BoxedStrategy<Incident> {
    let hows = vec![
        "CLUSTER FAILOVER",
        "CLUSTER FAILOVER FORCE",
        "CLUSTER FAILOVER TAKEOVER",
    ];
    // An import takes some round trips.
    let delay_ms = prop_oneof![0..20_u64, 0..400_u64];
    (
        cast(shape),
        select(
            BUSY_SLOTS
                .map(|slot| (slot, shape.replicas_of(slot)))
                .to_vec(),
        ),
        select(hows),
        delay_ms,
    )
        .prop_map(|(cast, (slot, replica), how, delay_ms)| {
            let from = format!("master-of:slot:{slot}");
            let reshard = move_slots(&format!("{slot}-{slot}"), &from, &cast.other);
            let fail_over = table([("run", how.into()), ("on", replica.into())]);
            let import = Time::Moment(("is imported from", 1, delay_ms));
            vec![(reshard, Time::Soon(0.0)), (fail_over, import)]
        })
        .boxed()
}

/// Two nodes of a shard restart at the same time and get new addresses, as pods of Kubernetes do. Then the master may
/// fail.
pub(super) fn moved_shard(shape: &Shape) -> BoxedStrategy<Incident> {
    // Nodes find each other only if somebody keeps the old address.
    if shape.slots.len() < 2 {
        return interrupted_change(shape);
    }
    let timeout_ms = shape.node_timeout_ms;
    let moves = move |node: String, away: f64| {
        table([
            ("crash", node.into()),
            ("restart-after", part_of(timeout_ms, away)),
            ("address", "new".into()),
        ])
    };
    // Before anybody suspects them, or after the replica could have been elected.
    let away = prop_oneof![0.1..0.8_f64, 0.8..5.0_f64];
    let kill = prop::option::of(5.0..15.0_f64);
    (cast(shape), [away.clone(), away], kill, any::<bool>())
        .prop_map(move |(cast, [one, two], kill, master_first)| {
            let mut nodes = [cast.master.clone(), cast.replica];
            if !master_first {
                nodes.reverse();
            }
            let [first, second] = nodes;
            let mut steps = vec![
                (moves(first, one), Time::Soon(0.0)),
                (moves(second, two), Time::Soon(0.0)),
            ];
            steps.extend(kill.map(|later| {
                let away = part_of(timeout_ms, 12.0);
                let kill = table([("crash", cast.master.into()), ("restart-after", away)]);
                (kill, Time::Soon(later))
            }));
            steps
        })
        .boxed()
}

/// A node ends while its disk is slow, and is back before anybody replaces it. So it continues with what it had saved.
pub(super) fn unsaved_writes(shape: &Shape) -> BoxedStrategy<Incident> {
    let timeout_ms = shape.node_timeout_ms;
    let fsync = select(vec!["20ms", "200ms", "1s"]);
    let how = select(vec!["kill", "power-off"]);
    (cast(shape), fsync, how, 0.05..0.9_f64, soon())
        .prop_map(move |(cast, fsync, how, away, later)| {
            let disk = [
                ("node", cast.master.clone().into()),
                ("fsync", fsync.into()),
            ];
            let disk = table([
                ("slow-disk", table(disk).into()),
                ("for", part_of(timeout_ms, 5.0)),
            ]);
            let kill = table([
                ("crash", cast.master.into()),
                ("how", how.into()),
                ("restart-after", part_of(timeout_ms, away)),
            ]);
            vec![(disk, Time::Soon(0.0)), (kill, later)]
        })
        .boxed()
}

/// A server hangs until a watchdog resets its host, which is back at once. The other hosts still have connections to it.
pub(super) fn watchdog_reset(shape: &Shape) -> BoxedStrategy<Incident> {
    let timeout_ms = shape.node_timeout_ms;
    (cast(shape), 1.5..5.0_f64, 0.05..0.9_f64)
        .prop_map(move |(cast, hangs, away)| {
            let stall = table([
                ("stall", cast.master.clone().into()),
                ("how", "sigstop".into()),
                ("for", part_of(timeout_ms, 10.0)),
            ]);
            let reset = table([
                ("crash", cast.master.into()),
                ("how", "power-off".into()),
                ("restart-after", part_of(timeout_ms, away)),
            ]);
            vec![(stall, Time::Soon(0.0)), (reset, Time::Soon(hangs))]
        })
        .boxed()
}
