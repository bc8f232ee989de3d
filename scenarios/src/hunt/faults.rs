//! The kinds of fault that random drills contain.

use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use proptest::strategy::Union;
use redrill_node::{Engine, Quirk, SlotRange};
use redrill_sim::fault::FAULTS;
use redrill_sim::fault::syntax::{Draw, Lasts, Random, Syntax};
use toml::{Table, Value};

use super::generate::{BUSY_SLOTS, Shape, Time, ms, table};
use super::incidents::{self, Incident};
use super::limits::{self, DrawSteps, Guards};

/// Writes random steps of one kind.
#[derive(Clone, Copy, Debug)]
pub(super) struct FaultStrategy {
    /// Whether a cluster must survive it, if it hits one node at a time.
    survivable: bool,
    /// How much more often drills choose it than others.
    weight: usize,
    steps: Steps,
}

#[derive(Clone, Copy, Debug)]
enum Steps {
    Declared(&'static Syntax, &'static Random),
    One(fn(&Shape) -> BoxedStrategy<Table>),
    Several(DrawSteps),
}

impl FaultStrategy {
    pub(super) fn steps(&self, shape: &Shape) -> BoxedStrategy<Incident> {
        let step = match self.steps {
            Steps::Declared(syntax, form) => derived(syntax, form, shape),
            Steps::One(step) => step(shape),
            Steps::Several(steps) => return steps(shape),
        };
        step.prop_map(|step| vec![(step, Time::Soon(0.0))]).boxed()
    }
}

const fn harmful(step: fn(&Shape) -> BoxedStrategy<Table>) -> FaultStrategy {
    FaultStrategy {
        survivable: false,
        weight: 1,
        steps: Steps::One(step),
    }
}

/// Steps that belong together find more than single ones.
const fn several(steps: DrawSteps) -> FaultStrategy {
    weighted(steps, 5)
}

/// Less for one that takes long, and more for one that shows its bugs only in some clusters.
const fn weighted(steps: DrawSteps, weight: usize) -> FaultStrategy {
    FaultStrategy {
        survivable: false,
        weight,
        steps: Steps::Several(steps),
    }
}

/// What no single fault can declare: commands that depend on the cluster, and incidents.
const COMPOSED: &[FaultStrategy] = &[
    FaultStrategy {
        survivable: true,
        weight: 4,
        steps: Steps::One(fail_over),
    },
    harmful(fail_over_by_force),
    harmful(move_slots),
    harmful(move_slots_at_once),
    harmful(bump_epoch),
    harmful(rejoin),
    harmful(forget),
    harmful(meet),
    harmful(replicate),
    harmful(reset),
    harmful(return_changed),
    several(incidents::interrupted_change),
    several(incidents::answered_failure),
    several(incidents::divided_changes),
    several(incidents::repeated_failovers),
    several(incidents::resumed_reshard),
    several(incidents::new_servers),
    several(incidents::left_behind),
    several(incidents::late_return),
    several(incidents::merged_shards),
    several(incidents::contested_import),
    several(incidents::wrong_clock),
    several(incidents::moved_shard),
    several(incidents::unsaved_writes),
    several(incidents::watchdog_reset),
    weighted(limits::lagging_replica, 15),
    several(limits::failed_election),
    weighted(incidents::outdated_replica, 1),
    weighted(limits::unaware_master, 3),
    weighted(limits::unfit_replica, 3),
    weighted(limits::orphaned_master, 3),
    weighted(limits::second_failure, 3),
    weighted(limits::last_slots, 2),
    weighted(limits::empty_master, 3),
    weighted(limits::rival_takeovers, 3),
];

fn all() -> impl Iterator<Item = FaultStrategy> {
    let declared = declared().map(|(syntax, form)| FaultStrategy {
        survivable: form.is_survivable,
        weight: 1,
        steps: Steps::Declared(syntax, form),
    });
    declared.chain(COMPOSED.iter().copied())
}

/// All kinds, or those that a cluster must survive, each as often as its weight says.
pub(super) fn kinds(survivable: bool, guards: Guards) -> Vec<FaultStrategy> {
    // Few clusters have these settings, so about half of their drills test them.
    let tests = guards.tests().map(|steps| weighted(steps, 80));
    (all().chain(tests))
        .filter(|kind| kind.survivable || !survivable)
        .flat_map(|kind| std::iter::repeat_n(kind, kind.weight))
        .collect()
}

/// All kinds with a single step, each once.
pub(super) fn single_kinds() -> Vec<FaultStrategy> {
    all()
        .filter(|kind| !matches!(kind.steps, Steps::Several(_)))
        .collect()
}

/// The kinds that can happen in a cluster of one node.
pub(super) fn of_one_node() -> Vec<FaultStrategy> {
    let needs_peer = |how: &Draw| matches!(how, Draw::Groups | Draw::Pair | Draw::PairWith(_));
    let fits = |kind: &FaultStrategy| match kind.steps {
        Steps::Declared(_, form) => !form.keys.iter().any(|(_, how)| needs_peer(how)),
        Steps::One(_) | Steps::Several(_) => false,
    };
    all().filter(fits).collect()
}

fn any_node(shape: &Shape) -> impl Strategy<Value = Value> + use<> {
    // Masters have more to lose.
    prop_oneof![3 => select(shape.masters()), 1 => select(shape.nodes())].prop_map(Value::from)
}

fn replica(shape: &Shape) -> impl Strategy<Value = Value> + use<> {
    // Without replicas, the step hits a master and has no effect.
    let replicas = Some(shape.replicas()).filter(|replicas| !replicas.is_empty());
    select(replicas.unwrap_or_else(|| shape.masters())).prop_map(Value::from)
}

/// How long a fault lasts: much shorter than the node-timeout, about as long, long enough for a failover, or until a
/// second election could have ended.
pub(super) fn lasts(shape: &Shape) -> impl Strategy<Value = Value> + use<> {
    let timeout_ms = shape.node_timeout_ms;
    let factor =
        prop_oneof![3 => 0.05..0.9_f64, 3 => 0.9..2.0_f64, 3 => 2.0..8.0_f64, 2 => 8.0..16.0_f64];
    factor.prop_map(move |factor| part_of(timeout_ms, factor))
}

/// A duration of this many node-timeouts.
pub(super) fn part_of(timeout_ms: u64, factor: f64) -> Value {
    ms(((timeout_ms as f64 * factor) as u64).max(1))
}

/// A fault of one node that ends after a time.
pub(super) fn fault(
    key: &'static str,
    target: impl Strategy<Value = Value> + 'static,
    end: &'static str,
    lasts: impl Strategy<Value = Value> + 'static,
) -> BoxedStrategy<Table> {
    (target, lasts)
        .prop_map(move |(target, lasts)| table([(key, target), (end, lasts)]))
        .boxed()
}

/// Adds an entry to each step.
pub(super) fn with(
    steps: BoxedStrategy<Table>,
    key: &'static str,
    value: impl Strategy<Value = Value> + 'static,
) -> BoxedStrategy<Table> {
    let with = |(mut step, value): (Table, Value), key: &str| {
        step.insert(key.to_owned(), value);
        step
    };
    (steps, value)
        .prop_map(move |drawn| with(drawn, key))
        .boxed()
}

pub(super) fn word(word: &'static str) -> impl Strategy<Value = Value> {
    Just(Value::from(word))
}

/// Two different nodes.
fn pair(shape: &Shape) -> impl Strategy<Value = (String, String)> + use<> {
    let nodes = shape.nodes();
    let count = nodes.len();
    (0..count, 1..count).prop_map(move |(from, distance)| {
        (
            nodes[from].clone(),
            nodes[(from + distance) % count].clone(),
        )
    })
}

/// The forms in which the faults want to appear.
fn declared() -> impl Iterator<Item = (&'static Syntax, &'static Random)> {
    let all = FAULTS.iter().map(|fault| &fault.syntax);
    all.flat_map(|syntax| syntax.random.iter().map(move |form| (syntax, form)))
}

/// Steps of the form with this name.
pub(super) fn named(name: &str, shape: &Shape) -> BoxedStrategy<Table> {
    match declared().find(|(_, form)| form.name == name) {
        Some((syntax, form)) => derived(syntax, form, shape),
        None => unreachable!("no fault has the random form {name}"),
    }
}

fn derived(syntax: &'static Syntax, form: &Random, shape: &Shape) -> BoxedStrategy<Table> {
    let keys: Vec<_> = form
        .keys
        .iter()
        .map(|(key, how)| drawn(key, how, shape))
        .collect();
    let steps = keys.prop_map(|keys| {
        let is_outer = |(name, _): &(String, Value)| syntax.keys.iter().any(|it| it.name == name);
        let (mut step, inner): (Table, Table) = keys.into_iter().flatten().partition(is_outer);
        step.entry(syntax.name()).or_insert(inner.into());
        step
    });
    match syntax.lasts {
        Lasts::Never => steps.boxed(),
        Lasts::Optional | Lasts::Required => with(steps.boxed(), syntax.length_key(), lasts(shape)),
    }
}

/// A key with a random value.
fn drawn(key: &'static str, how: &'static Draw, shape: &Shape) -> BoxedStrategy<Table> {
    let timeout_ms = shape.node_timeout_ms as f64;
    let value = match how {
        Draw::Node => any_node(shape).boxed(),
        Draw::Replica => replica(shape).boxed(),
        Draw::SomeMasters => {
            let most = (shape.masters().len().saturating_sub(1) / 2).max(1);
            values(subsequence(shape.masters(), 1..=most))
        }
        Draw::Zone => values(select(shape.zones.clone()).prop_map(|zone| format!("zone:{zone}"))),
        Draw::Groups => {
            let group = subsequence(shape.nodes(), 1..shape.nodes().len());
            values(group.prop_map(|group| vec![Value::from(group), "rest".into()]))
        }
        Draw::Pair => values(pair(shape).prop_map(|(one, other)| vec![one, other])),
        Draw::PairWith(second) => {
            let both = move |(one, other): (String, String)| {
                table([(key, one.into()), (*second, other.into())])
            };
            return pair(shape).prop_map(both).boxed();
        }
        Draw::Word(words) => values(select(*words)),
        Draw::Number(numbers) => values(select(*numbers)),
        Draw::Milliseconds(range) => values(range.clone().prop_map(|ms| format!("+{ms}ms"))),
        Draw::Timeouts(ranges) => {
            let factors = Union::new(ranges.iter().cloned());
            values(factors.prop_map(move |it| format!("{:+}ms", (timeout_ms * it) as i64)))
        }
    };
    value.prop_map(move |value| table([(key, value)])).boxed()
}

fn values(of: impl Strategy<Value: Into<Value>> + 'static) -> BoxedStrategy<Value> {
    of.prop_map(Into::into).boxed()
}

/// An operator's command.
pub(super) fn command(
    text: impl Strategy<Value = String> + 'static,
    on: impl Strategy<Value = Value> + 'static,
) -> BoxedStrategy<Table> {
    (text, on)
        .prop_map(|(text, on)| table([("run", text.into()), ("on", on)]))
        .boxed()
}

fn fail_over(shape: &Shape) -> BoxedStrategy<Table> {
    // A master may be a replica by then, after an earlier failover.
    command(
        Just("CLUSTER FAILOVER".to_owned()),
        select(shape.nodes()).prop_map(Value::from),
    )
}

fn fail_over_by_force(shape: &Shape) -> BoxedStrategy<Table> {
    let how = select(vec!["FORCE", "TAKEOVER"]);
    command(
        how.prop_map(|how| format!("CLUSTER FAILOVER {how}")),
        replica(shape),
    )
}

fn move_slots(shape: &Shape) -> BoxedStrategy<Table> {
    let masters = shape.masters();
    let count = masters.len();
    // Moving a hundred slots takes long enough for something to happen meanwhile.
    let slots = (select(BUSY_SLOTS.to_vec()), select(vec![0_u64, 3, 100]));
    (slots, 0..count)
        .prop_map(move |((first, more), to)| {
            let slot = format!("{first}-{}", first + more);
            let from = format!("master-of:slot:{first}");
            let ends = [
                ("slots", Value::from(slot)),
                ("from", from.into()),
                ("to", masters[to].clone().into()),
            ];
            table([("move-slots", table(ends).into())])
        })
        .boxed()
}

/// A hundred slots, or all slots of a master, which becomes a replica then.
fn some_slots(shape: &Shape) -> impl Strategy<Value = SlotRange> + use<> {
    let hundred = BUSY_SLOTS.map(|first| SlotRange {
        first: first as u16,
        last: first as u16 + 100,
    });
    let all = shape.slots.iter().map(|(_, slots)| *slots);
    select(all.chain(hundred).collect::<Vec<_>>())
}

/// Atomic slot migration, or an ordinary one if the engine does not have it.
pub(super) fn move_slots_at_once(shape: &Shape) -> BoxedStrategy<Table> {
    let engine = shape.engine;
    if !can_move_at_once(engine) {
        return move_slots(shape);
    }
    (some_slots(shape), select(shape.masters()))
        .prop_map(move |(slots, to)| migration(engine, slots, &to))
        .boxed()
}

/// Whether an engine has atomic slot migration, so that [`migration`] works.
pub(super) fn can_move_at_once(engine: Engine) -> bool {
    engine.has(Quirk::ImportsSlotsAtOnce) || engine.has(Quirk::MigratesSlotsAtOnce)
}

/// The command that moves slots to this master at once.
pub(super) fn migration(engine: Engine, SlotRange { first, last }: SlotRange, to: &str) -> Table {
    let (text, on) = if engine.has(Quirk::ImportsSlotsAtOnce) {
        (
            format!("CLUSTER MIGRATION IMPORT {first} {last}"),
            to.to_owned(),
        )
    } else {
        let text = format!("CLUSTER MIGRATESLOTS SLOTSRANGE {first} {last} NODE {{id:{to}}}");
        (text, format!("master-of:slot:{first}"))
    };
    table([("run", text.into()), ("on", on.into())])
}

fn bump_epoch(shape: &Shape) -> BoxedStrategy<Table> {
    command(
        Just("CLUSTER BUMPEPOCH".to_owned()),
        select(shape.masters()).prop_map(Value::from),
    )
}

/// Joins a node that is alone, because it is a spare one, was reset or lost its files.
fn rejoin(shape: &Shape) -> BoxedStrategy<Table> {
    let alone: Vec<String> = shape
        .shards
        .iter()
        .filter_map(|shard| shard.last())
        .cloned()
        .collect();
    (select(alone), select(shape.masters()))
        .prop_map(|(alone, master)| {
            let text = format!("CLUSTER MEET {{address:{master}}}");
            table([("run", text.into()), ("on", alone.into())])
        })
        .boxed()
}

/// A command about one node, sent to another.
fn about(shape: &Shape, text: fn(&str) -> String) -> BoxedStrategy<Table> {
    let pair = pair(shape);
    pair.prop_map(move |(about, on)| table([("run", text(&about).into()), ("on", on.into())]))
        .boxed()
}

fn forget(shape: &Shape) -> BoxedStrategy<Table> {
    about(shape, |node| format!("CLUSTER FORGET {{id:{node}}}"))
}

fn meet(shape: &Shape) -> BoxedStrategy<Table> {
    about(shape, |node| format!("CLUSTER MEET {{address:{node}}}"))
}

fn replicate(shape: &Shape) -> BoxedStrategy<Table> {
    about(shape, |node| format!("CLUSTER REPLICATE {{id:{node}}}"))
}

fn reset(shape: &Shape) -> BoxedStrategy<Table> {
    let how = select(vec!["CLUSTER RESET", "CLUSTER RESET HARD"]);
    command(how.prop_map(str::to_owned), replica(shape))
}

/// A node that comes back with another address, without its files, or with another engine.
fn return_changed(shape: &Shape) -> BoxedStrategy<Table> {
    let mut changes = vec![("address", "new"), ("disk", "empty")];
    changes.extend(
        successors(shape.engine)
            .into_iter()
            .map(|engine| ("engine", engine.name())),
    );
    (named("kill", shape), select(changes))
        .prop_map(|(mut step, (key, value))| {
            step.insert(key.to_owned(), value.into());
            step
        })
        .boxed()
}

/// Later versions of the same server.
fn successors(engine: Engine) -> Vec<Engine> {
    let later = Engine::ALL.iter().copied();
    later
        .filter(|later| *later > engine && later.is_valkey() == engine.is_valkey())
        .collect()
}
