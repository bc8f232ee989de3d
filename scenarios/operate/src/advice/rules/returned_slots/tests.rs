//! m1 has deleted slots 0-2999. We run redrill's repair, then a failover, and then m1 returns.

use redrill_node::ServerVersion;

use crate::advice::rules::unowned_slots;
use crate::import::RealCluster;
use crate::import::facts::imported::Imported;
use crate::import::tests::{cluster, id, list};
use redrill::Drill;
use redrill::advice::change::{Change, step};
use redrill::drill::written::{NewDrill, NewStep};

fn list_of_m1(flags: &[(u8, &str)]) -> String {
    list(flags).replace("0-5460", "3000-5460")
}

/// Only m1 knows that the slots have no owner.
fn all_lists() -> String {
    let of_others = (2..=6).map(|node| {
        let start = format!("{} 10.0.0.{node}:6379@16379 ", id(node));
        let text = list(&[]).replace("myself,", "");
        text.replace(&start, &format!("{start}myself,"))
    });
    list_of_m1(&[]) + &of_others.collect::<String>()
}

fn of_version(lists: &str, version: &str) -> RealCluster {
    cluster(lists).with_version(ServerVersion::from_name(version).unwrap())
}

fn repair(known: &RealCluster) -> Change {
    let text = known.drill("made", &[]).unwrap().text;
    let has_gaps = ["config.cluster-require-full-coverage=no".to_owned()];
    let layout = Drill::parse_with(&text, &has_gaps).unwrap().layout(&[]);
    let imported = Imported::new(known, &[]).unwrap();
    unowned_slots::find(&imported)[0].change(&layout.unwrap())
}

/// In the order of the steps.
fn nodes_with_commands(repair: &Change) -> Vec<String> {
    let mut steps = repair.all_steps();
    steps.retain(|step| !step.action.command().is_empty());
    steps.into_iter().map(|step| step.node).collect()
}

fn writes_lost_in_redis_7_0(repair: &Change) -> u64 {
    let deletion = NewStep::new("run", "CLUSTER DELSLOTSRANGE 0 2999").set("on", "m1");
    let pause = NewStep::new("poll", "PING")
        .set("on", "m1")
        .set("until", "PONG");
    let drill = NewDrill::new()
        .set("engine", "redis-7.0")
        .set("duration", "12s")
        .set("converge-within", "5s")
        .set("config.cluster-node-timeout", 1000)
        .set("workload.keys", "unique")
        .step(deletion.at("2s"))
        .step(pause.at("3s"));
    let steps = step::in_drill(&repair.all_steps()).into_iter();
    let failover = NewStep::new("crash", "m1").set("restart-after", "4s");
    // Keys count as lost only if their slots have an owner.
    let owner = NewStep::new("run", "CLUSTER ADDSLOTSRANGE 0 2999").set("on", "r1");
    let drill = steps
        .fold(drill, NewDrill::step)
        .step(failover.at("6s"))
        .step(owner.at("11s").set("optional", true));
    let drill = drill.build().unwrap().seeds(0..3);
    let runs = drill.simulate(&|_| ()).unwrap().summary.runs;
    let measures = runs.iter().map(|run| run.measures.as_ref().unwrap());
    measures.map(|measures| measures.lost_acked_writes).sum()
}

#[test]
fn returned_slots_keep_their_keys_in_the_next_failover() {
    let known = of_version(&all_lists(), "redis-7.0.15");
    assert_eq!(writes_lost_in_redis_7_0(&repair(&known)), 0);
}

#[test]
fn they_also_keep_them_if_we_have_one_list_and_no_version() {
    let known = cluster(&list_of_m1(&[]));
    assert_eq!(writes_lost_in_redis_7_0(&repair(&known)), 0);
}

#[test]
fn the_repair_for_a_version_without_the_bug_would_lose_them() {
    let repair = repair(&of_version(&all_lists(), "valkey-9.1"));
    assert_eq!(nodes_with_commands(&repair), ["m1"]);
    assert!(writes_lost_in_redis_7_0(&repair) > 0);
}

#[test]
fn only_the_replicas_of_the_heir_delete_the_slots_before_it_has_them() {
    let repair = repair(&cluster(&all_lists()));
    assert_eq!(nodes_with_commands(&repair), ["r1", "m1", "r2", "r3"]);
}

#[test]
fn a_replica_that_is_down_gets_no_command() {
    let repair = repair(&cluster(&list_of_m1(&[(4, ",fail"), (5, ",fail")])));
    assert_eq!(nodes_with_commands(&repair), ["m1", "r3"]);
}
