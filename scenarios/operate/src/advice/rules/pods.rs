//! Proposes changes of StatefulSets. As everywhere, only the runs decide whether they help.

use std::collections::BTreeSet;

use redrill_reports::diagnostics::sentence;
use redrill_sim::scenario::deployment::{Check, PreStop, Probe, Spread, Supervisor};
use redrill_sim::words::list;
use toml::{Table, Value};

use redrill::advice::change::durations::{copy_us, seconds};
use redrill::advice::change::pod_act::PodAct;
use redrill::advice::change::step::Fact;
use redrill::advice::change::{Act, Change};
use redrill::advice::rules::moves::{self, Mover, Seat};
use redrill::layout::Layout;

/// One part of a patch. The search tries each part, and keeps those that help.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Part {
    Startup,
    /// A startup probe does not protect a replica that loads a copy later.
    PatientLiveness,
    /// The hook needs a replica in sync, so it comes with the readiness probe that waits for that.
    Handover,
    Spread,
}

/// Of a probe, s.
const PERIOD_S: u64 = 5;

/// `CLUSTER FAILOVER` gives up after 5 s, and a shutdown waits 10 s for replicas.
const LEAST_GRACE_US: u64 = 30_000_000;

fn probe(checks: &[&str], failures: u64) -> Value {
    let keys: [(&str, Value); 6] = [
        ("check", checks.to_vec().into()),
        ("initial-delay", "0s".into()),
        ("period", format!("{PERIOD_S}s").into()),
        ("timeout", format!("{PERIOD_S}s").into()),
        ("failures", failures.cast_signed().into()),
        ("successes", 1.into()),
    ];
    Table::from_iter(keys.map(|(key, value)| (key.to_owned(), value))).into()
}

/// A readiness probe for an ordered set, which creates no pod while an earlier one is not ready. If a replica waited for
/// its master there, and that had a later pod, both would wait for ever. So we leave the sync a fixed time instead.
fn delayed(old: Option<&Probe>, delay_us: u64) -> Value {
    let checks = old.map_or(vec!["answer"], |old| {
        old.checks.iter().map(Check::word).collect()
    });
    let mut keys = probe(&checks, old.map_or(3, |old| old.failures.into()));
    keys["initial-delay"] = seconds(delay_us).into();
    keys
}

impl Part {
    /// Empty if the set has it.
    fn keys(self, layout: &Layout, set: &Supervisor) -> Table {
        let (old, mut keys) = (&set.template, Table::new());
        let mut add = |is_needed: bool, key: &str, value: Value| {
            keys.extend(is_needed.then(|| (key.to_owned(), value)))
        };
        let (is_patient, liveness) = (
            |it: &Check| matches!(it, Check::Tcp | Check::Answer),
            old.liveness.as_ref(),
        );
        let longest_start = (2 * copy_us(&layout.scenario)).div_ceil(PERIOD_S * 1_000_000);
        match self {
            Self::Startup => add(
                liveness.or(old.startup.as_ref()).is_some(),
                "startup",
                probe(&["ping"], longest_start),
            ),
            Self::PatientLiveness => {
                add(
                    liveness.is_some_and(|it| !it.checks.iter().all(is_patient)),
                    "liveness",
                    probe(&["answer"], longest_start),
                );
            }
            Self::Handover => {
                let waits = old
                    .readiness
                    .as_ref()
                    .is_some_and(|it| it.checks.contains(&Check::InSync));
                add(
                    old.pre_stop != PreStop::Failover,
                    "pre-stop",
                    "failover".into(),
                );
                if set.is_ordered {
                    let delay_us = copy_us(&layout.scenario).next_multiple_of(1_000_000);
                    let is_late = old
                        .readiness
                        .as_ref()
                        .is_some_and(|probe| probe.initial_delay_us >= delay_us);
                    add(
                        !waits && !is_late,
                        "readiness",
                        delayed(old.readiness.as_ref(), delay_us),
                    );
                } else {
                    add(!waits, "readiness", probe(&["ping", "in-sync"], 3));
                }
                add(
                    old.grace_us < LEAST_GRACE_US,
                    "grace-period",
                    seconds(LEAST_GRACE_US).into(),
                );
            }
            Self::Spread => add(old.spread == Spread::None, "spread", "even".into()),
        }
        keys
    }
}

fn in_words(key: &str, set: &Supervisor) -> &'static str {
    match key {
        "startup" => "a startup probe",
        "liveness" => "a liveness probe that waits for a node that loads",
        "pre-stop" => "a preStop that fails over",
        "readiness" if set.is_ordered => "a readiness probe that leaves time for the sync",
        "readiness" => "a readiness probe that waits for the sync",
        "grace-period" => "a longer grace period",
        _ => "a spread over hosts",
    }
}

fn first_of<'l>(layout: &'l Layout, set: &Supervisor) -> Option<&'l str> {
    set.nodes.first().map(|it| layout.name(*it))
}

/// A patch for each set that keeps its files. If `is_gentle`, the operator replaces the pods, and hands each master over
/// first. Otherwise a rolling update replaces them, with the hooks and probes that they have now.
pub(crate) fn patch(layout: &Layout, parts: &[Part], is_gentle: bool) -> Option<Change> {
    let (mut change, mut changed, mut names) =
        (Change::default(), indexmap::IndexSet::new(), Vec::new());
    let mut has_hook = false;
    for set in layout
        .scenario
        .deployment
        .stateful_sets()
        .filter(|it| it.template.keeps_files())
    {
        let keys = Table::from_iter(parts.iter().flat_map(|it| it.keys(layout, set)));
        if keys.is_empty() {
            continue;
        }
        if set.is_ordered && keys.contains_key("readiness") && change.remarks.is_empty() {
            change.remarks.push(ORDERED.into());
        }
        changed.extend(keys.keys().map(|key| in_words(key, set)));
        names.push(set.name.as_str());
        has_hook |= keys.contains_key("pre-stop");
        let revision = format!(
            "patch-{}",
            Vec::from_iter(keys.keys().map(String::as_str)).join("-")
        );
        let (first, on_delete) = (first_of(layout, set)?, is_gentle || set.is_on_delete);
        change.on(
            first,
            [Act::Pod(PodAct::Patch {
                revision: revision.clone(),
                keys,
                on_delete,
            })],
        );
        if on_delete {
            replace_gently(layout, set, &revision, &mut change);
        }
        change.on_each(
            (on_delete && !set.is_on_delete).then_some(first),
            [Act::Pod(PodAct::RollAgain)],
        );
    }
    change.title = sentence!(
        "Give the pods of {} {}",
        list(&names),
        list(&Vec::from_iter(changed))
    );
    change.remarks.push(OWNED.into());
    let replaces = "The patch replaces a preStop that your pods may have. If that does other work, add it to the new script.";
    change.cautions.extend(has_hook.then(|| replaces.into()));
    (!names.is_empty()).then_some(change)
}

const ORDERED: &str = "With podManagementPolicy OrderedReady, a probe that waits for the sync itself could keep the pod of the \
                       master from being created. So this one has an initial delay, which must grow with your data. When \
                       several pods start, each later one waits for that delay. A set with Parallel has neither problem.";

const OWNED: &str = "If Helm or an operator owns the set, put these fields into the values of the chart or the resource of the \
                     operator instead: a patch can make the next upgrade of Helm fail, and an operator undoes it. plan.sh \
                     looks for an owner, and then leaves this step to you. Otherwise put them into your manifest too.";

/// The replicas first. Each master gets its slots back, so that the placement stays.
fn replace_gently(layout: &Layout, set: &Supervisor, revision: &str, change: &mut Change) {
    let replace = |is_replica| {
        let until = if is_replica {
            Fact::InSync
        } else {
            Fact::Answers
        };
        [
            Act::Pod(PodAct::Replace {
                revision: revision.to_owned(),
                is_replica,
            }),
            Act::Wait(until),
        ]
    };
    // Votes are lost until the masters have connected to the new address of a pod.
    let take_over = |master| [Act::Sleep { seconds: 1 }, Act::take_over_from(master)];
    let running = set
        .nodes
        .iter()
        .rev()
        .copied()
        .filter(|it| layout.runs(*it));
    let (replicas, masters): (Vec<_>, Vec<_>) =
        running.partition(|it| layout.nodes()[*it].replica_of.is_some());
    change.on_each(layout.names(&replicas), replace(true));
    for master in masters {
        let name = layout.name(master);
        let Some(heir) = layout
            .replicas_of(master)
            .first()
            .map(|it| layout.name(*it))
        else {
            change.on(name, replace(false));
            continue;
        };
        change.on(heir, take_over(name));
        change.on(name, replace(true));
        change.on(name, take_over(heir));
    }
}

/// One pod at a time is safest. But pods that can only return to their host never let the next one there go.
pub(crate) fn budgets(layout: &Layout) -> Vec<Change> {
    let deployment = &layout.scenario.deployment;
    let Some(first) = deployment
        .stateful_sets()
        .next()
        .and_then(|it| first_of(layout, it))
    else {
        return Vec::new();
    };
    let hosts = layout.places().into_iter().filter(|it| it.kind == "host");
    let most = hosts.map(|it| it.nodes.len()).max().unwrap_or(1);
    let has = |number: &usize| matches!(&deployment.budgets[..], [only] if only.max_unavailable == *number);
    let each = BTreeSet::from([1, most])
        .into_iter()
        .filter(|it| !has(it) && deployment.budgets.len() < 2);
    let change = |max_unavailable: usize| {
        let pods = redrill_reports::text::counted(max_unavailable as u64, "pod");
        let mut change = Change::new(match deployment.budgets.first() {
            Some(old) => format!(
                "Let a drain evict {pods} at a time, instead of {}",
                old.max_unavailable
            ),
            None => format!("Let a drain evict only {pods} at a time"),
        });
        let together = "A master and its replica can then be away together.";
        change
            .cautions
            .extend((max_unavailable > 1).then(|| together.into()));
        change.on(first, [Act::Pod(PodAct::Budget { max_unavailable })]);
        change
    };
    each.map(change).collect()
}

/// The way to volumes. A StatefulSet cannot get them, and any patch would replace its pods.
pub(crate) fn move_to_volumes(layout: &Layout, set: &Supervisor) -> Option<Change> {
    let (name, first) = (format!("{}-new", set.name), first_of(layout, set)?);
    let shards = layout.shards();
    let seat = |node: usize| Seat {
        shard: shards[node],
        is_master: shards[node].is_some() && layout.nodes()[node].replica_of.is_none(),
    };
    let old = layout.running().into_iter().map(|node| Mover {
        name: layout.name(node).to_owned(),
        now: seat(node),
        wanted: Seat {
            is_master: seat(node).is_master && !set.nodes.contains(&node),
            ..seat(node)
        },
        is_member: true,
        may_stand: layout.may_stand(node),
    });
    let new = set.nodes.iter().enumerate().map(|(number, node)| Mover {
        name: format!("{name}-{number}"),
        now: Seat::default(),
        wanted: seat(*node),
        is_member: false,
        may_stand: true,
    });
    let movers = Vec::from_iter(old.chain(new));
    let leaving = layout.names(&set.nodes);
    let staying = movers
        .iter()
        .filter(|it| it.wanted.shard.is_some() && !leaving.contains(&&*it.name));
    let mut change = Change::default();
    change.on(first, [Act::Pod(PodAct::CopySet { name: name.clone() })]);
    let mut change = change.then(&moves::change(&movers, layout)?);
    // A master that has got a new replica copies its data to it again.
    let replicas = staying.clone().filter(|it| !it.wanted.is_master);
    change.on_each(replicas.map(|it| it.name.as_str()), [Act::until_in_sync()]);
    // None of the old pods may have become a master again.
    let masters = staying.clone().filter(|mover| mover.wanted.is_master);
    change.on_each(
        masters.map(|mover| mover.name.as_str()),
        [Act::until_master()],
    );
    change.on(
        first,
        [Act::Pod(PodAct::ScaleToZero {
            set: set.name.clone(),
        })],
    );
    let forget = |name: &&str| Act::Forget {
        name: (*name).to_owned(),
        old_id: None,
    };
    change.on_each(
        staying.map(|it| it.name.as_str()),
        leaving.iter().map(forget),
    );
    change.title = sentence!(
        "Move the cluster from {} to a new StatefulSet with volumes",
        set.name
    );
    change.cautions.splice(..0, [
        sentence!("No patch of {} is safe: it would replace the pods, and a new pod has neither its data nor its id.", set.name),
        "The simulation has each new pod on the host of the old one with its number. Rehearse again after the move.".into(),
    ]);
    Some(change)
}
