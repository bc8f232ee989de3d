//! Writes random drills.
//!
//! Drills that contain a little of everything look alike, and one kind of fault hides what another would
//! have shown. So each drill enables a random subset of the kinds of fault, each with its own frequency
//! (swarm testing). The numbers that matter are relative to cluster-node-timeout.

use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use proptest::strategy::Union;
use redrill_node::{Engine, SlotRange};
use redrill_sim::scenario::Scenario;
use toml::{Table, Value};

use super::dice::{Dice, Purpose};
use super::faults::{self, FaultStrategy};
use super::incidents::Incident;
use super::limits::Guards;
use super::steps::{goes_with, reshard_of};
use super::{Style, deployment};
use crate::drill::even_slots;

/// The slots of three keys that clients write often, one for each master of a small cluster. If other slots move, hardly
/// any key moves with them.
pub(super) const BUSY_SLOTS: [u64; 3] = [2592, 6657, 14_915];

/// The parts of a drill that faults depend on.
#[derive(Clone, Debug)]
pub(super) struct Shape {
    /// The names of the nodes of each shard, the master first.
    pub(super) shards: Vec<Vec<String>>,
    pub(super) zones: Vec<String>,
    pub(super) node_timeout_ms: u64,
    pub(super) engine: Engine,
    /// The slots of each master at the start. Of several ranges, the first.
    pub(super) slots: Vec<(String, SlotRange)>,
    pub(super) guards: Guards,
}

impl Shape {
    pub(super) fn of(scenario: &Scenario) -> Self {
        let nodes = || scenario.cluster.nodes.iter();
        let masters = (0..)
            .zip(nodes())
            .filter(|(_, node)| node.replica_of.is_none());
        let shard = |master: usize| {
            let members = (0..).zip(nodes());
            let members =
                members.filter(|(index, node)| *index == master || node.replica_of == Some(master));
            members.map(|(_, node)| node.name.clone()).collect()
        };
        Self {
            shards: masters.map(|(master, _)| shard(master)).collect(),
            zones: (0..)
                .zip(&scenario.cluster.zones)
                .filter(|(zone, _)| nodes().any(|node| node.zone == *zone))
                .map(|(_, name)| name.clone())
                .collect(),
            node_timeout_ms: scenario
                .config
                .cluster_node_timeout_ms
                .max(1)
                .unsigned_abs(),
            engine: scenario.engine,
            slots: nodes()
                .filter_map(|node| Some((node.name.clone(), *node.slots.first()?)))
                .collect(),
            guards: Guards::of(|name| scenario.config.get(name)),
        }
    }

    /// All nodes as `[[cluster.node]]`.
    fn node_list(&self) -> Value {
        let mut nodes = Vec::new();
        for shard in &self.shards {
            for name in shard {
                let zone = &self.zones[nodes.len() % self.zones.len()];
                let address = format!("10.0.0.{}:6379", nodes.len() + 1);
                let mut node = table([
                    ("name", name.clone().into()),
                    ("address", address.into()),
                    ("zone", zone.clone().into()),
                ]);
                let own = self.slots.iter().find(|(master, _)| master == name);
                if let Some((_, SlotRange { first, last })) = own {
                    node.insert("slots".into(), format!("{first}-{last}").into());
                    node.insert(
                        "config-epoch".into(),
                        Value::Integer(nodes.len() as i64 + 1),
                    );
                } else if *name == shard[0] {
                    node.insert("spare".into(), true.into());
                } else {
                    node.insert("replica-of".into(), shard[0].clone().into());
                }
                nodes.push(Value::Table(node));
            }
        }
        Value::Array(nodes)
    }

    pub(super) fn masters(&self) -> Vec<String> {
        self.shards
            .iter()
            .filter_map(|shard| shard.first().cloned())
            .collect()
    }

    /// Empty if no master has a replica.
    pub(super) fn replicas(&self) -> Vec<String> {
        self.shards
            .iter()
            .flat_map(|shard| shard.iter().skip(1).cloned())
            .collect()
    }

    /// Selects the replicas that serve a slot when the step begins, or its master in a cluster without replicas.
    pub(super) fn replicas_of(&self, slot: u64) -> String {
        match self.replicas().is_empty() {
            true => format!("master-of:slot:{slot}"),
            false => format!("replica-of:slot:{slot}"),
        }
    }

    pub(super) fn nodes(&self) -> Vec<String> {
        self.shards.concat()
    }

    /// Only one shard, or two. Several faults of the same few nodes show more than faults all over the cluster.
    fn only(&self, focus: (usize, usize)) -> Self {
        let chosen = [focus.0, focus.1].map(|shard| shard % self.shards.len());
        let shards = (0..).zip(&self.shards);
        let shards = shards.filter(|(index, _)| chosen.contains(index));
        let shards: Vec<Vec<String>> = shards.map(|(_, shard)| shard.clone()).collect();
        // A spare node alone is not enough for a fault between two nodes.
        let is_enough = shards.concat().len() > 1;
        Self {
            shards: if is_enough {
                shards
            } else {
                self.shards.clone()
            },
            ..self.clone()
        }
    }
}

/// What faults may do to a cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Severity {
    /// One node at a time, and enough time in between: the cluster must survive it, so also its liveness
    /// is tested.
    Survivable,
    /// Anything. Only a promise that holds at any time can be broken.
    Any,
}

/// The random drill of a seed, for one of these engines.
pub(super) fn drill(seed: u64, engines: &[Engine], style: Style) -> Table {
    let engine = select(engines.to_vec());
    let drill = engine.prop_flat_map(move |engine| {
        cluster(engine).prop_flat_map(move |(shape, head)| {
            steps(&shape, style).prop_map(move |steps| (with_steps(head.clone(), steps), engine))
        })
    });
    let (mut drill, engine) = draw(seed, &drill);
    // Drawn apart, so that a new trait leaves the faults of each seed as they are.
    for one in draw(!seed, &deployment::traits()) {
        one.add_to(&mut drill, engine);
    }
    drill
}

/// A drill with random faults in the cluster of another drill.
pub(super) fn more_faults(seed: u64, drill: &Table, shape: &Shape, style: Style) -> Table {
    let drills = steps(shape, style).prop_map(|steps| with_steps(drill.clone(), steps));
    let mut drill = draw(seed, &drills);
    // The drills of a hunt are written to files.
    crate::drill::stand_ins::replace_passwords(&mut drill);
    drill
}

/// The same drill with the faults of three more. Most of the time of a real run goes into its start and end, which they share.
pub(super) fn crowded(seed: u64, mut drill: Table, shape: &Shape, style: Style) -> Table {
    let mut end_ms = super::steps::milliseconds(&drill, "duration").unwrap_or(0);
    let (mut all, mut added) = (super::steps::of(&drill), Vec::new());
    for more in 1..=3 {
        let (steps, until_ms) = draw(seed ^ more << 32, &steps(shape, style));
        if until_ms <= 15 * shape.node_timeout_ms + 12_000 {
            end_ms = end_ms.max(until_ms);
            added.extend(steps);
        }
    }
    let first = all.iter().chain(&added).find_map(reshard_of).cloned();
    added.retain(|it| goes_with(it, first.as_ref()));
    all.append(&mut added);
    drill.insert("duration".into(), ms(end_ms));
    super::steps::replace(&mut drill, all);
    drill
}

fn draw<T: Default + std::fmt::Debug>(seed: u64, strategy: &impl Strategy<Value = T>) -> T {
    Dice::new(seed, Purpose::Faults).draw(strategy)
}

fn with_steps(mut drill: Table, (steps, end_ms): (Vec<Table>, u64)) -> Table {
    // The steps of the user must begin before the end.
    let own = super::steps::of(&drill);
    let starts = own.iter().filter_map(|step| {
        Some(
            super::steps::milliseconds(step, "at")?
                + super::steps::milliseconds(step, "jitter").unwrap_or(0),
        )
    });
    let end_ms = starts.fold(end_ms, |end_ms, at_ms| end_ms.max(at_ms + 1000));
    let mut all = match drill.remove("step") {
        Some(Value::Array(own)) => own,
        Some(_) | None => Vec::new(),
    };
    all.extend(steps.into_iter().map(Value::Table));
    drill.insert("duration".into(), ms(end_ms));
    drill.insert("step".into(), Value::Array(all));
    drill
}

/// The cluster, its configuration and its load.
fn cluster(engine: Engine) -> impl Strategy<Value = (Shape, Table)> {
    let size = (
        prop_oneof![3 => Just(1_usize), 12 => Just(3), 4 => Just(4), 2 => Just(5), 1 => Just(7)],
        prop_oneof![5 => Just(1_usize), 3 => Just(2)],
        prop_oneof![7 => Just(0_usize), 1 => Just(1)],
        1..=3_usize,
    );
    // Long timeouts show little that short ones do not, and such drills take much longer.
    let node_timeout_ms = prop_oneof![60 => Just(500_u64), 200 => Just(1000), 40 => Just(2000), 9 => Just(5000), 1 => Just(15_000)];
    let meet = prop::bool::weighted(0.2);
    // A node that loads much data is away for longer than the node-timeout.
    let data = prop::option::weighted(0.05, select(vec!["50MB", "300MB"]));
    let is_uneven = prop::bool::weighted(0.1);
    let parts = (meet, data, is_uneven);
    (size, node_timeout_ms, parts, settings(), network(), load()).prop_map(
        move |(
            (masters, per_master, spares, zones),
            node_timeout_ms,
            (meet, data, is_uneven),
            mut config,
            network,
            load,
        )| {
            config.insert(
                "cluster-node-timeout".into(),
                Value::Integer(node_timeout_ms as i64),
            );
            // No zone is empty.
            let zones: Vec<String> = (["a", "b", "c"].iter())
                .take(zones.min(masters * (1 + per_master)))
                .map(|zone| (*zone).to_owned())
                .collect();
            let mut cluster = table([
                ("masters", Value::Integer(masters as i64)),
                ("replicas-per-master", Value::Integer(per_master as i64)),
                ("zones", zones.clone().into()),
            ]);
            if meet {
                cluster.insert("formation".into(), "meet".into());
            }
            let mut shards: Vec<Vec<String>> = (1..=masters)
                .map(|number| shard(number, per_master))
                .collect();
            if spares > 0 {
                cluster.insert("spares".into(), Value::Integer(spares as i64));
                shards.extend((1..=spares).map(|number| vec![format!("s{number}")]));
            }
            let is_uneven = is_uneven && masters > 1;
            let slots = match is_uneven {
                true => uneven_slots(masters),
                false => even_slots(masters),
            };
            let slots = (1..).zip(slots);
            let shape = Shape {
                shards,
                zones,
                node_timeout_ms,
                engine,
                slots: slots
                    .map(|(number, slots)| (format!("m{number}"), slots))
                    .collect(),
                guards: Guards::of(|name| Some(config.get(name)?.as_str()?.to_owned())),
            };
            if is_uneven {
                for key in ["masters", "replicas-per-master", "spares"] {
                    cluster.remove(key);
                }
                cluster.insert("node".into(), shape.node_list());
            }
            let mut drill = table([
                ("engine", engine.name().into()),
                ("cluster", cluster.into()),
                ("config", config.into()),
                ("network", network.into()),
                ("workload", load.into()),
            ]);
            if let Some(size) = data {
                let data = table([("size", size.into())]);
                drill.insert("data".into(), data.into());
            }
            (shape, drill)
        },
    )
}

/// The first master has only ten slots, and the others share the rest.
fn uneven_slots(masters: usize) -> Vec<SlotRange> {
    const FEW: u16 = 10;
    let others = even_slots(masters - 1).into_iter();
    let others = others.map(|it| SlotRange {
        first: it.first.max(FEW),
        last: it.last,
    });
    let few = SlotRange {
        first: 0,
        last: FEW - 1,
    };
    std::iter::once(few).chain(others).collect()
}

fn shard(number: usize, replicas: usize) -> Vec<String> {
    let letters = if replicas == 1 {
        &[""][..]
    } else {
        &["a", "b", "c"]
    };
    let replicas = letters
        .iter()
        .take(replicas)
        .map(|letter| format!("r{number}{letter}"));
    std::iter::once(format!("m{number}"))
        .chain(replicas)
        .collect()
}

/// Directives that change how a cluster fails.
fn settings() -> impl Strategy<Value = Table> {
    let choices = [
        ("appendonly", "yes"),
        ("appendfsync", "always"),
        ("cluster-replica-validity-factor", "1"),
        ("cluster-replica-validity-factor", "0"),
        ("cluster-require-full-coverage", "no"),
        ("cluster-allow-replica-migration", "no"),
        ("cluster-migration-barrier", "0"),
        ("cluster-migration-barrier", "2"),
        ("cluster-replica-no-failover", "yes"),
        ("min-replicas-to-write", "1"),
    ];
    // Half of all clusters have the defaults.
    let few = prop_oneof![Just(Vec::new()), subsequence(choices.to_vec(), 0..=3)];
    // The replication stream is never quiet for long.
    let pings = prop::option::weighted(0.3, Just(("repl-ping-replica-period", "1")));
    // Otherwise, masters wait 5 s before each full resync, and so does each drill at its start.
    let at_once = prop::option::weighted(0.7, Just(("repl-diskless-sync-delay", "0")));
    // With the defaults, few faults last long enough to reach these limits.
    let tight = vec![
        [
            ("cluster-replica-validity-factor", "2"),
            ("repl-ping-replica-period", "1"),
        ],
        [
            ("min-replicas-to-write", "1"),
            ("min-replicas-max-lag", "2"),
        ],
        [("repl-timeout", "8"), ("repl-ping-replica-period", "1")],
    ];
    let tight = prop::option::weighted(0.15, select(tight));
    // Together with large values, a replica that was away for some seconds needs a full resync.
    let backlog = prop::option::weighted(0.3, Just(("repl-backlog-size", "16kb")));
    (few, pings, at_once, tight, backlog).prop_map(|(chosen, pings, at_once, tight, backlog)| {
        let chosen = chosen.into_iter().chain(pings).chain(at_once);
        let chosen = chosen.chain(tight.into_iter().flatten()).chain(backlog);
        table(chosen.map(|(directive, value)| (directive, value.into())))
    })
}

fn network() -> impl Strategy<Value = Table> {
    let within = select(vec!["250us", "lognormal(200us, 2ms)", "1ms"]);
    let between = select(vec![
        "500us",
        "uniform(1ms, 5ms)",
        "lognormal(2ms, 40ms)",
        "50ms",
    ]);
    (within, between).prop_map(|(within, between)| {
        table([
            ("within-zone", within.into()),
            ("between-zones", between.into()),
        ])
    })
}

fn load() -> impl Strategy<Value = Table> {
    // Most of the time of a run is spent on clients, so most drills have few writes.
    let rate = prop_oneof![6 => Just("10/s"), 3 => Just("30/s"), 1 => Just("100/s")];
    // With few keys, shards have different loads, and so different replication offsets.
    let keys = select(vec!["uniform(1000)", "zipf(100, 1.5)", "unique"]);
    let wait = prop_oneof![5 => Just(0_i64), 1 => Just(1)];
    let writes = prop_oneof![19 => Just(0.9), 1 => Just(0.0)];
    (
        1..=3_i64,
        rate,
        select(vec!["300ms", "1s"]),
        keys,
        wait,
        writes,
        prop::bool::weighted(0.15),
    )
        .prop_map(|(count, rate, timeout, keys, wait, writes, is_large)| {
            let clients = table([
                ("count", Value::Integer(count)),
                ("rate", rate.into()),
                ("timeout", timeout.into()),
            ]);
            let mut load = table([
                ("clients", clients.into()),
                ("writes", Value::Float(writes)),
                ("keys", keys.into()),
            ]);
            if is_large {
                load.insert("value-size".into(), Value::Integer(1000));
            }
            if wait > 0 {
                load.insert("wait-for-replicas".into(), Value::Integer(wait));
            }
            load
        })
}

/// Longer drills take more time than they are worth.
const MOST_STEPS: usize = 7;

/// The steps of a drill, and when its load ends, ms.
fn steps(shape: &Shape, style: Style) -> impl Strategy<Value = (Vec<Table>, u64)> + use<> {
    let is_swarm = style == Style::Swarm;
    let survivable = prop::bool::weighted(if is_swarm { 0.33 } else { 0.0 });
    let shape = shape.clone();
    let focus = (0..100_usize, 0..100_usize);
    let focus = prop::option::weighted(if is_swarm { 0.6 } else { 1e-9 }, focus);
    (survivable, focus).prop_flat_map(move |(survivable, focus)| {
        let shape = focus.map_or_else(|| shape.clone(), |shard| shape.only(shard));
        let severity = if survivable {
            Severity::Survivable
        } else {
            Severity::Any
        };
        let kinds = if shape.nodes().len() == 1 {
            faults::of_one_node()
        } else if is_swarm {
            faults::kinds(survivable, shape.guards)
        } else {
            faults::single_kinds()
        };
        let count = kinds.len();
        // One or two kinds, repeated, show more than many different ones.
        let enabled = if is_swarm {
            prop_oneof![3 => Just(1_usize), 4 => Just(2), 3 => Just(3), 1 => Just(5)].boxed()
        } else {
            Just(count).boxed()
        };
        let enabled = enabled.prop_flat_map(move |enabled| subsequence(kinds.clone(), enabled));
        // A few faults are enough for most bugs, and such drills are fast.
        let count = if survivable {
            (1..=3_usize).boxed()
        } else {
            prop_oneof![1..=2_usize, 1..=MOST_STEPS].boxed()
        };
        (enabled, count).prop_flat_map(move |(enabled, count)| {
            let incidents = prop::collection::vec(incident(&shape, enabled, is_swarm), count);
            let shape = shape.clone();
            incidents.prop_map(move |incidents| {
                let mut steps = incidents.concat();
                steps.truncate(MOST_STEPS);
                in_time(steps, severity, &shape)
            })
        })
    })
}

/// When a step happens.
#[derive(Clone, Copy, Debug)]
pub(super) enum Time {
    /// At this fraction of the time for steps.
    Any(f64),
    /// Soon after the step before, in node-timeouts. Many bugs need two events within a short time.
    Soon(f64),
    /// After a line of a log, which may come late or never.
    Moment(Moment),
}

/// A critical moment: something can still go wrong between two lines of a log.
type Moment = (&'static str, i64, u64);

/// One or several steps with their times.
fn incident(
    shape: &Shape,
    enabled: Vec<FaultStrategy>,
    is_swarm: bool,
) -> impl Strategy<Value = Incident> + use<> {
    let shape = shape.clone();
    let incident = select(enabled).prop_flat_map(move |kind| kind.steps(&shape));
    let weights = if is_swarm { [4, 4, 2] } else { [1, 0, 0] };
    let choices = [
        (0.0..1.0_f64).prop_map(Time::Any).boxed(),
        soon().boxed(),
        moment().prop_map(Time::Moment).boxed(),
    ];
    let choices = weights.into_iter().zip(choices);
    let time = Union::new_weighted(choices.filter(|(weight, _)| *weight > 0).collect());
    (incident, time).prop_map(|(mut incident, time)| {
        if let Some((_, first)) = incident.first_mut() {
            *first = time;
        }
        incident
    })
}

/// From a thousandth of a node-timeout to a few of them after the step before, each order of magnitude equally often.
pub(super) fn soon() -> impl Strategy<Value = Time> + Clone {
    (-3.0..0.5_f64).prop_map(|power| Time::Soon(10_f64.powf(power)))
}

fn moment() -> impl Strategy<Value = Moment> {
    let lines = vec![
        "possibly failing",
        "Marking node",
        "Start of election delayed",
        "Starting a failover election",
        "Failover auth granted",
        "Failover election won",
        "Cluster state changed: fail",
    ];
    (select(lines), 1..=2_i64, select(vec![0_u64, 1, 5, 50, 400]))
}

/// When a step happens, in the words of a drill.
#[derive(Clone, Copy)]
enum Trigger {
    /// Milliseconds after the cluster has formed.
    At(u64),
    After(Moment),
}

impl Trigger {
    fn plus(self, more_ms: u64) -> Self {
        match self {
            Self::At(at_ms) => Self::At(at_ms + more_ms),
            Self::After((line, nth, delay_ms)) => Self::After((line, nth, delay_ms + more_ms)),
        }
    }

    fn write(self, step: &mut Table) {
        match self {
            Self::At(at_ms) => drop(step.insert("at".into(), ms(at_ms))),
            Self::After((line, nth, delay_ms)) => {
                step.insert("after".into(), line.into());
                step.insert("nth".into(), Value::Integer(nth));
                step.insert("delay".into(), ms(delay_ms));
            }
        }
    }
}

/// Gives each step its time. Returns the steps, and when the load ends, ms.
fn in_time(mut drawn: Vec<(Table, Time)>, severity: Severity, shape: &Shape) -> (Vec<Table>, u64) {
    let timeout_ms = shape.node_timeout_ms;
    // Detection takes up to 1.5 node-timeouts, an election up to 2 s, and a second one four timeouts more.
    let apart_ms = 8 * timeout_ms + 5000;
    let span_ms = 10 * timeout_ms + 6000;
    let first = drawn.iter().find_map(|it| reshard_of(&it.0)).cloned();
    drawn.retain(|it| goes_with(&it.0, first.as_ref()));
    let mut end_ms = 1000;
    let mut previous = Trigger::At(500);
    let mut steps = Vec::new();
    for (index, (mut step, time)) in (0..).zip(drawn) {
        previous = match (severity, time) {
            (Severity::Survivable, _) => Trigger::At(1000 + index * apart_ms),
            (Severity::Any, Time::Any(fraction)) => {
                Trigger::At(500 + (fraction * span_ms as f64) as u64)
            }
            (Severity::Any, Time::Soon(timeouts)) => {
                previous.plus((timeouts * timeout_ms as f64) as u64)
            }
            // Without another step, nothing happens that a log could mention.
            (Severity::Any, Time::Moment(_)) if index == 0 => previous,
            (Severity::Any, Time::Moment(moment)) => Trigger::After(moment),
        };
        previous.write(&mut step);
        let begins_ms = match previous {
            Trigger::At(at_ms) => at_ms,
            Trigger::After((.., delay_ms)) => span_ms + delay_ms,
        };
        end_ms = end_ms.max(begins_ms + 3 * timeout_ms + 4000);
        // A long fault tests whether the cluster repairs itself meanwhile.
        end_ms = end_ms.max(begins_ms + super::steps::length_ms(&step));
        step.insert("optional".into(), Value::Boolean(true));
        steps.push(step);
    }
    (steps, end_ms)
}

pub(super) fn table<'a>(entries: impl IntoIterator<Item = (&'a str, Value)>) -> Table {
    let entries = entries.into_iter();
    entries
        .map(|(key, value)| (key.to_owned(), value))
        .collect()
}

/// A duration in the drill language.
pub(super) fn ms(ms: u64) -> Value {
    Value::String(format!("{ms}ms"))
}
