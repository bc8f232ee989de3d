//! The drill of each failure.
//!
//! A fault lasts until the cluster has settled, and only then does the drill undo it. So an outage either ends by
//! itself or is still open, and never has a length that we have chosen.

use redrill_sim::fault::Settling;
use rustc_hash::FxHashSet;
use toml::Value;

use crate::advice::change::durations::{replacement_us, seconds};
use crate::advice::change::{Act, Change, Work};
use crate::advice::failures::{Fault, Named, Subject, kind_of_shard};
use crate::advice::trial::apply::limit_us;
use crate::advice::trial::{client_name, loaded, preload};
use crate::drill::written::{NewDrill, NewStep};
use crate::layout::Layout;

/// Clients write for this long before the fault, µs.
const START_US: u64 = 2_000_000;

/// A host that is drained stays away for so long, µs.
const MAINTENANCE_US: u64 = 30_000_000;

/// A rolling restart takes the first shards, and one of each further kind.
const RESTARTED_SHARDS: usize = 3;

pub fn drill(layout: &Layout, (name, subject): &Named) -> NewDrill {
    let drill = match subject {
        Subject::Node { fault, node, .. } => of_node(layout, *fault, layout.name(*node)),
        Subject::Place(place) => {
            let nodes =
                layout.names(&layout.all(|it| place.nodes.contains(&it) && layout.runs(it)));
            // Its hosts without a pod are lost too.
            let nodes = match place.kind == "zone" && !layout.scenario.deployment.hosts.is_empty() {
                true => Value::from(format!("zone:{}", place.name.in_drill())),
                false => nodes.into(),
            };
            until_settled(
                layout,
                NewStep::new("crash", nodes).set("how", "power-off"),
                &[],
            )
        }
        Subject::PlainRestart => of_change(layout, &plain_restart(layout)),
        Subject::RollingRestart => of_change(layout, &careful_restart(layout)),
        Subject::RollingUpdate => of_pods(
            layout,
            vec![NewStep::new("rolling-update", "all")],
            layout.nodes().len(),
        ),
        Subject::UpdateInTurn => {
            let sets = layout
                .scenario
                .deployment
                .stateful_sets()
                .filter(|it| !it.is_on_delete);
            let update = |node: &usize| NewStep::new("rolling-update", layout.name(*node));
            let steps = sets.filter_map(|it| it.nodes.first().map(update));
            of_pods(layout, steps.collect(), layout.nodes().len())
        }
        // A preStop hook could keep some old pods for long enough to meet the new ones.
        Subject::AllPods => of_pods(
            layout,
            vec![NewStep::new("delete-pod", "all").set("how", "force")],
            layout.nodes().len(),
        ),
        Subject::Drain => {
            let drain = NewStep::new("drain", "all").set("for", seconds(MAINTENANCE_US));
            of_pods(layout, vec![drain], layout.nodes().len())
        }
    };
    drill
        .set("question", format!("What happens if {}?", name.in_drill()))
        .step(preload())
}

fn of_node(layout: &Layout, fault: Fault, node: &str) -> NewDrill {
    let crash = NewStep::new("crash", node);
    match fault {
        Fault::Kill | Fault::KillReplica => until_settled(layout, crash, &[]),
        Fault::DeletePod => of_pods(layout, vec![NewStep::new("delete-pod", node)], 1),
        Fault::Resync => until_settled(layout, NewStep::new("resync", node), &[]),
        Fault::Stall => {
            let longest =
                seconds(Settling::longest_us(&layout.scenario) + timeout_us(layout) / 2 + START_US);
            until_settled(
                layout,
                NewStep::new("stall", node)
                    .set("how", "sigstop")
                    .set("for", longest),
                &[],
            )
        }
        Fault::Partition => {
            let name = client_name(layout, "nearby");
            let groups: Vec<Value> = vec![vec![node, &name].into(), "rest".into()];
            let client = [
                ("name", name.into()),
                ("count", 1.into()),
                ("sticky", true.into()),
                ("slots-of", node.into()),
            ];
            until_settled(layout, NewStep::new("partition", groups), &client)
        }
        Fault::RestartInPlace => {
            let after = seconds((timeout_us(layout) / 2).clamp(1000, 1_000_000));
            until_settled(layout, crash.set("restart-after", after), &[])
        }
    }
}

fn timeout_us(layout: &Layout) -> u64 {
    layout.scenario.config.node_timeout_us().max(1000)
}

/// The jitter covers all phases of the pings.
fn until_settled(layout: &Layout, fault: NewStep, client: &[(&str, Value)]) -> NewDrill {
    let jitter_us = timeout_us(layout) / 2;
    let most_us = 3 * START_US + 2 * jitter_us + Settling::longest_us(&layout.scenario);
    loaded(layout, most_us, client)
        .step(
            fault
                .at(&seconds(START_US))
                .set("jitter", seconds(jitter_us)),
        )
        .step(NewStep::new("wait", "settled").at(&seconds(START_US + jitter_us)))
}

/// Steps that replace so many pods. If one does not finish, that is a result too.
fn of_pods(layout: &Layout, steps: Vec<NewStep>, pods: usize) -> NewDrill {
    let hosts_us = MAINTENANCE_US * layout.scenario.deployment.hosts.len().min(pods) as u64;
    let work_us = pods as u64 * replacement_us(&layout.scenario) + hosts_us;
    let timed = steps
        .into_iter()
        .enumerate()
        .map(|(index, step)| match index {
            0 => step
                .at(&seconds(START_US))
                .set("jitter", seconds(timeout_us(layout) / 2)),
            _ => step.set("then", "0s"),
        });
    let drill = loaded(
        layout,
        work_us + Settling::longest_us(&layout.scenario),
        &[],
    );
    let drill = timed.fold(drill, |drill, step| drill.step(step.set("optional", true)));
    drill.step(NewStep::new("wait", "settled").set("then", "0s"))
}

/// The masters of the first shards, and one of each further kind.
fn restarted_masters(layout: &Layout, first: usize) -> Vec<usize> {
    let mut kinds = FxHashSet::default();
    let running = layout
        .masters()
        .into_iter()
        .filter(|master| layout.runs(*master))
        .enumerate();
    let chosen = running
        .filter(|(number, master)| kinds.insert(kind_of_shard(layout, *master)) || *number < first);
    chosen.map(|(_, master)| master).collect()
}

fn restart(until: Act) -> [Act; 3] {
    [Act::ByHand(Work::Start), Act::Sleep { seconds: 1 }, until]
}

fn restart_of_replicas(layout: &Layout, masters: &[usize]) -> Change {
    let mut change = Change::default();
    for master in masters {
        change.on_each(
            layout.names(&layout.replicas_of(*master)),
            restart(Act::until_in_sync()),
        );
    }
    change
}

/// As a loop over the hosts does it. No roles change, so one shard of each kind shows all.
fn plain_restart(layout: &Layout) -> Change {
    let masters = restarted_masters(layout, 1);
    let mut change = restart_of_replicas(layout, &masters);
    change.on_each(layout.names(&masters), restart(Act::until_serving()));
    change
}

/// As a careful operator does it: the replicas first, and each master after a replica has taken over.
fn careful_restart(layout: &Layout) -> Change {
    let masters = restarted_masters(layout, RESTARTED_SHARDS);
    let mut change = restart_of_replicas(layout, &masters);
    for master in masters {
        let heir = layout.replicas_of(master).first().copied();
        change.on_each(
            heir.map(|it| layout.name(it)),
            [
                Act::until_in_sync(),
                Act::run("CLUSTER FAILOVER"),
                Act::until_master(),
            ],
        );
        let until = heir.map_or_else(Act::until_serving, |_| Act::until_in_sync());
        change.on(
            layout.name(master),
            [until.clone()].into_iter().chain(restart(until)),
        );
    }
    change
}

fn of_change(layout: &Layout, change: &Change) -> NewDrill {
    let (first, steps) = change.steps(layout.name(layout.running().first().copied().unwrap_or(0)));
    let drill = loaded(layout, limit_us(&layout.scenario, change), &[]);
    steps.into_iter().fold(
        drill.step(first.at(&seconds(START_US)).set("jitter", "1s")),
        NewDrill::step,
    )
}
