//! The steps for a real cluster, in the states in which a save or a hold is easily left out.

use redrill_node::NodeId;
use redrill_reports::diagnostics::Diagnostic;

use super::examined::Scripts;
use super::of_run::MOST_NODES;
use crate::import::facts::paste::Material;
use crate::import::tests::{cluster, id, list, says, told};
use crate::import::{NodeAnswers, RealCluster};

const APPENDED: &str = "aof-time=900 aof-bytes=9";

fn with_info(known: RealCluster, node: u8, fields: &str) -> RealCluster {
    let mut answers = NodeAnswers::default();
    answers.set_info(&fields.replace(' ', "\n"));
    let node = NodeId::from_hex(id(node).as_bytes()).unwrap();
    known.with_answers([(node, answers)].into())
}

fn with_looks(known: RealCluster, looks: &[(u8, &str)]) -> RealCluster {
    let line =
        |(node, fields): &(u8, &str)| format!("redrill-files {} at=1000 {fields} end\n", id(*node));
    let mut material = Material::default();
    material.add("files.txt", &looks.iter().map(line).collect::<String>());
    material.sort(Some(known)).cluster
}

/// The list without the replica of m3.
fn without_r3(flags: &[(u8, &str)]) -> String {
    list(flags).split_inclusive('\n').take(5).collect()
}

/// One line for each step, with its commands.
fn lines(found: Diagnostic) -> String {
    let each = found.next_steps.into_iter();
    each.map(|step| format!("{} {:?}\n", step.sentence().in_drill(), step.commands))
        .collect()
}

fn way(known: &RealCluster) -> String {
    let examined = known.examine("made", &[]).unwrap();
    lines(examined.way(&Scripts::default()).unwrap())
}

/// The steps of the result, and those of its first script.
fn way_and_script(known: &RealCluster) -> (String, String) {
    let examined = known.examine("made", &[]).unwrap();
    let way = lines(examined.way(&Scripts::default()).unwrap());
    let scripts = examined.repair_scripts();
    let script = scripts.first().unwrap_or_else(|| panic!("{way}"));
    let steps = script.split_once("\nsteps() {").unwrap().1.to_owned();
    (way, steps)
}

fn script(known: &RealCluster) -> String {
    way_and_script(known).1
}

#[track_caller]
fn says_in_order(text: &str, phrases: &[&str]) {
    let mut rest = text;
    for words in phrases {
        let parts = rest.split_once(words);
        (_, rest) = parts.unwrap_or_else(|| panic!("`{words}` is missing or too early: {text}"));
    }
}

#[test]
fn a_kept_replica_without_a_look_is_saved_before_the_stop_of_its_master() {
    let restarted = "server_time_usec:1000000000 uptime_in_seconds:50 loading:0 role:master \
                     cluster_enabled:1 db0:keys=0";
    let known = with_info(cluster(&list(&[(6, ",fail")])), 3, restarted);
    says_in_order(
        &script(&told(known, &["r3"], &[])),
        &["Copy the files of 10.0.0.6", "SHUTDOWN", "Start 10.0.0.6"],
    );
}

/// m3 is down, and the cluster has more nodes than a repair may have.
fn too_large() -> String {
    let mut text = without_r3(&[(3, ",fail")]);
    text.extend((0..MOST_NODES).map(|node| {
        let master = id(2);
        format!("{node:040} 10.0.1.{node}:6379@16379 slave {master} 0 0 2 connected\n")
    }));
    text
}

#[test]
fn the_stopped_copies_of_a_cluster_that_is_too_large_for_a_repair_are_saved() {
    says_in_order(
        &way(&cluster(&too_large())),
        &["Copy the files of m3 to", "tries no repairs"],
    );
}

#[test]
fn one_step_asks_for_the_appendonly_setting_of_all_kept_nodes() {
    let text = list(&[2, 3, 5, 6].map(|node| (node, ",fail")));
    let text = text.replace("connected 5461", "disconnected 5461");
    let text = text.replace("connected 10923", "disconnected 10923");
    let known = with_looks(cluster(&text), &[(2, APPENDED), (3, APPENDED)]);
    says(
        &way(&told(known, &[], &["r2", "r3"])),
        "m2 and m3 with appendonly yes in redis.conf",
    );
}

#[test]
fn an_empty_kept_replica_does_not_save_over_the_snapshot_that_it_has_not_loaded() {
    let empty = "loading:0 role:slave aof_enabled:1 master_link_status:down \
                 master_link_down_since_seconds:-1 db0:keys=0";
    let snapshot = "snapshot-keys=100 snapshot-time=900";
    let known = with_info(cluster(&list(&[(3, ",fail")])), 6, empty);
    let script = script(&told(with_looks(known, &[(6, snapshot)]), &[], &["m3"]));
    assert!(!script.contains("send SAVE"), "{script}");
    says_in_order(&script, &["Copy the files of 10.0.0.6", "CLUSTER FAILOVER"]);
}

#[test]
fn after_a_power_loss_the_replica_of_a_wiped_master_is_saved_and_cannot_copy_it() {
    let state_file = list(&[(3, ",fail,noaddr")]) + "vars currentEpoch 3 lastVoteEpoch 0\n";
    let known = RealCluster::parse_state_file(&state_file, "nodes.conf").unwrap();
    let known = with_looks(known, &[1, 2, 6].map(|node| (node, APPENDED)));
    says_in_order(
        &way(&told(known, &[], &["r1", "r2", "m3"])),
        &[
            "Stop the node at the old address of m3",
            "Copy the files of r3 to",
            "Start the masters m1 and m2 and the replica r3",
        ],
    );
}

/// Node 4 is no replica, but the dead master that m1 has replaced. Its name is still r1.
fn with_former_master(text: &str) -> String {
    let replica = format!("slave {} 0 0 1", id(1));
    text.replace(&replica, "master,fail - 0 0 0")
}

#[test]
fn a_former_master_of_another_shard_is_held_until_its_files_are_saved() {
    let text = with_former_master(&without_r3(&[(3, ",fail")]));
    let text = text.replace("connected 10923", "disconnected 10923");
    let of_former = format!("slot=0 {APPENDED}");
    let known = with_looks(cluster(&text), &[(3, APPENDED), (4, &of_former)]);
    let way = way(&known);
    says_in_order(
        &way,
        &[
            "Keep the replica r1 stopped",
            "Start the master m3",
            "Copy the files of r1 to",
            "Now r1 may start",
        ],
    );
    assert_eq!(way.matches("Copy the files").count(), 1, "{way}");
}

#[test]
fn a_former_master_is_saved_also_if_there_is_no_repair() {
    let known = cluster(&with_former_master(&too_large()));
    says_in_order(
        &way(&with_looks(known, &[(4, &format!("slot=0 {APPENDED}"))])),
        &["Copy the files of m3 and r1 to", "tries no repairs"],
    );
}

#[test]
fn a_former_master_is_saved_with_a_command_unless_it_is_gone() {
    let of_trouble = |known: &RealCluster| {
        let troubles = known.diagnose(&[]).unwrap().diagnosis.troubles;
        troubles.into_iter().map(lines).collect::<String>()
    };
    let whole = with_former_master(&list(&[]));
    let with_gap = whole.replace("10923-16383", "10923-16000");
    let with_gap = format!("{with_gap}cluster_state:fail\ncluster_slots_assigned:16001\n");
    type Steps = fn(&RealCluster) -> String;
    let cases: [(_, Steps); 2] = [(whole, of_trouble), (with_gap, way)];
    for (text, steps) in cases {
        let gone = steps(&told(cluster(&text), &[], &[&id(4)]));
        assert!(!gone.contains("Copy the files"), "{gone}");
        let stopped = steps(&cluster(&text));
        says_in_order(&stopped, &["Copy the files of r1 to", "cp -a"]);
        assert_eq!(stopped.matches("Copy the files").count(), 1, "{stopped}");
    }
}

/// Outages with the steps that they need if r1 is a former master. Only the last one is about the outage.
fn outages(change: fn(&str) -> String) -> Vec<(RealCluster, &'static [&'static str])> {
    let of = |text: &str| {
        let look = format!("slot=0 {APPENDED}");
        with_looks(cluster(&change(text)), &[(4, &look)])
    };
    let mut hanging = NodeAnswers::default();
    hanging.hangs = true;
    let hanging = [(NodeId::from_hex(id(2).as_bytes()).unwrap(), hanging)];
    let dead = list(&[(3, ",fail"), (6, ",fail")]).replace("connected 10923", "disconnected 10923");
    let migrating = list(&[]).replace("0-5460", &format!("0-5460 [7->-{}]", id(6)));
    let migrating = migrating.replace(&format!("slave {} 0 0 3", id(3)), "master,fail - 0 0 99");
    let with_gap = list(&[]).replace("10923-16383", "10923-16000");
    let with_gap = format!("{with_gap}cluster_state:fail\ncluster_slots_assigned:16001\n");
    vec![
        (of(&dead), &["r1 stopped", "Look at the files"]),
        (
            of(&list(&[(3, ",fail")])),
            &["r1 stopped", "Let redrill ask all nodes"],
        ),
        (
            of(&list(&[(2, ",fail"), (5, ",fail")])).with_answers(hanging.into()),
            &[
                "r1 stopped",
                "Copy the files of r2 and r1",
                "Look at the process of m2",
            ],
        ),
        (
            of(&migrating),
            &["r1 to a safe place", "a script that closes the slot"],
        ),
        (of(&with_gap), &["r1 stopped", "slots 16001-16383"]),
    ]
}

#[test]
fn a_former_master_is_held_or_saved_before_the_step_that_ends_an_outage() {
    for (known, steps) in outages(with_former_master) {
        says_in_order(&way(&known), steps);
    }
    for (known, steps) in outages(str::to_owned) {
        let way = way(&known);
        says(&way, steps[steps.len() - 1]);
        assert!(!way.contains("r1"), "{way}");
    }
}

#[test]
fn a_former_master_that_is_loading_is_killed_first_and_not_kept_stopped() {
    let text = with_former_master(&without_r3(&[(3, ",fail")]));
    let text = text.replace("connected 10923", "disconnected 10923");
    let of_former = format!("slot=0 {APPENDED}");
    let repaired = with_looks(cluster(&text), &[(3, APPENDED), (4, &of_former)]);
    let mut all = outages(with_former_master);
    all.push((repaired, &["Start the master m3", "Copy the files of r1"]));
    for (known, steps) in all {
        let mut loading = NodeAnswers::default();
        loading.set_info("loading:1\nrole:master");
        let mut answers = known.answers.clone();
        answers.insert(NodeId::from_hex(id(4).as_bytes()).unwrap(), loading);
        let way = way(&known.with_answers(answers));
        let mut wanted = vec!["r1 (kill -9) before the data are loaded"];
        wanted.extend(steps.iter().filter(|step| **step != "r1 stopped"));
        says_in_order(&way, &wanted);
        assert!(!way.contains("r1 stopped"), "{way}");
    }
}

/// m3 is down, and has no replica. Each of the two other masters has told its `aof_enabled`, if one is given.
fn beside_lone_master(aof_enabled: [Option<u8>; 2]) -> RealCluster {
    let text = without_r3(&[(3, ",fail")]).replace("connected 10923", "disconnected 10923");
    let mut known = cluster(&text);
    for (node, value) in (1..).zip(aof_enabled) {
        if let Some(value) = value {
            known = with_info(known, node, &format!("role:master aof_enabled:{value}"));
        }
    }
    known
}

#[test]
fn a_start_without_a_look_has_the_appendonly_that_runs_whatever_redis_conf_says() {
    for (running, declared) in [("yes", "no"), ("no", "yes")] {
        let file = format!("cluster-enabled yes\nappendonly {declared}\n");
        let known = beside_lone_master([Some(u8::from(running == "yes")); 2]);
        let (way, script) = way_and_script(&known.with_config(&file, "redis.conf").unwrap());
        says(
            &way,
            &format!("Start the master m3 with appendonly {running}"),
        );
        says(&script, &format!("--until \"loaded_with {running}\""));
        let turns_it_on = script.contains("CONFIG SET appendonly yes");
        assert_eq!(turns_it_on, declared == "yes", "{script}");
    }
}

#[test]
fn a_start_is_compared_with_a_running_node_if_none_has_told_its_appendonly() {
    let (way, script) = way_and_script(&beside_lone_master([None; 2]));
    says(
        &way,
        "once redis.conf has the appendonly that the nodes last ran with",
    );
    says(&script, "--until \"loaded_like 10.0.0.1:6379\"");
}

#[test]
fn a_repair_that_starts_the_last_stopped_node_enables_its_automatic_restart_again() {
    const ENABLE: &str = "Enable each automatic restart";
    let known = beside_lone_master([Some(0); 2]);
    let examined = known.examine("made", &[]).unwrap();
    says(&examined.repair_scripts()[0], ENABLE);
    assert_eq!(way(&known).matches(ENABLE).count(), 1);
}

#[test]
fn a_start_waits_for_a_look_if_the_nodes_differ_in_appendonly() {
    let way = way(&beside_lone_master([Some(0), Some(1)]));
    says(&way, "Look at the files of m3");
    assert!(!way.contains("Start "), "{way}");
}

#[test]
fn nodes_that_have_restarted_since_do_not_decide_the_appendonly_of_a_start() {
    let mut known = beside_lone_master([None; 2]);
    for node in [1, 2] {
        let restarted = "server_time_usec:1000000000 uptime_in_seconds:5 role:master aof_enabled:0";
        known = with_info(known, node, restarted);
    }
    says(&way(&known), "Look at the files of m3");
    says(
        &way(&told(known, &["m3"], &[])),
        "the appendonly that the nodes last ran with",
    );
}

#[test]
fn a_start_gets_the_running_maxmemory_only_if_that_of_redis_conf_is_lower() {
    for (declared, is_asked) in [("1gb", true), ("3gb", false), ("0", false)] {
        let file = format!("cluster-enabled yes\nmaxmemory {declared}\n");
        let known = beside_lone_master([Some(0); 2]).with_config(&file, "redis.conf");
        let known = known
            .unwrap()
            .with_config("1) \"maxmemory\"\n2) \"2147483648\"\n", "running.txt");
        let way = way(&known.unwrap());
        let before_start = way.split_once("Start the master m3").unwrap().0;
        let words = "Put maxmemory 2147483648 into the redis.conf of m3";
        assert_eq!(before_start.contains(words), is_asked, "{way}");
    }
}

#[test]
fn keys_are_not_called_lost_while_an_empty_node_may_have_ignored_its_snapshot() {
    for (aof_enabled, may_have_keys) in [(1, true), (0, false)] {
        let empty = format!(
            "loading:0 role:slave aof_enabled:{aof_enabled} master_link_status:down \
             master_link_down_since_seconds:-1 db0:keys=0"
        );
        let known = with_info(cluster(&list(&[(3, ",fail")])), 6, &empty);
        let known = told(known, &[], &["m3"]);
        let outage = known.diagnose(&[]).unwrap().diagnosis.outage.unwrap();
        let mut cautions = outage.cautions.iter();
        let is_called_lost = cautions.any(|caution| caution.in_drill().contains("only a backup"));
        assert_eq!(is_called_lost, !may_have_keys, "{:?}", outage.cautions);
        let is_saved = script(&known).contains("Copy the files of 10.0.0.6");
        assert_eq!(is_saved, may_have_keys);
    }
}

#[test]
fn a_repair_ends_with_the_command_that_lifts_an_earlier_bar() {
    const LIFT: &str = "-h 10.0.0.6 -p 6379 CONFIG SET cluster-replica-no-failover no";
    for (flag, is_barred) in [(",nofailover", true), ("", false)] {
        let text = list(&[(2, ",fail"), (3, ",fail"), (6, flag)]);
        let known = told(cluster(&text), &[], &["m2", "m3"]);
        let (way, script) = way_and_script(&known);
        let after_script = way.split_once("Run the script").unwrap().1;
        assert_eq!(after_script.contains(LIFT), is_barred, "{way}");
        assert_eq!(script.contains(LIFT), is_barred);
    }
}

/// m1 runs and serves. It has replaced the stopped node r1.
fn after_failover() -> RealCluster {
    let successor = "server_time_usec:1000000000 uptime_in_seconds:900 loading:0 role:master \
                     aof_enabled:0 db0:keys=3";
    with_info(cluster(&with_former_master(&list(&[]))), 1, successor)
}

#[test]
fn the_copy_of_a_replaced_master_is_kept_only_on_request_and_once_its_shard_is_known() {
    let look = "slot=0 snapshot-keys=500 snapshot-time=900";
    let seen = with_looks(after_failover(), &[(4, look)]);
    assert!(seen.examine("made", &[]).unwrap().repairs.is_empty());

    let unseen = told(after_failover(), &[&id(4)], &[]);
    says(&way(&unseen), "Look at the files of r1");
    assert!(unseen.examine("made", &[]).unwrap().repairs.is_empty());

    let steps = [
        "Copy the files of 10.0.0.4",
        "SHUTDOWN SAVE",
        "Start 10.0.0.4",
        "CLUSTER FAILOVER",
        "compare_keys 500",
        "Copy the files of 10.0.0.1",
    ];
    says_in_order(&script(&told(seen, &[&id(4)], &[])), &steps);
}

#[test]
fn a_list_alone_stops_no_master_for_the_copy_of_one_that_it_has_replaced() {
    let mut known = cluster(&with_former_master(&list(&[])));
    says(&known.tell(&[id(4)], &[]).unwrap_err(), "Give it HOST:PORT");
}

#[test]
fn a_result_whose_script_asks_for_the_start_names_its_appendonly() {
    let look = "slot=0 snapshot-keys=500 snapshot-time=900";
    let kept = told(with_looks(after_failover(), &[(4, look)]), &[&id(4)], &[]);
    says(&way(&kept), "r1 must start with appendonly no");
}

#[test]
fn a_start_says_that_its_appendonly_is_assumed_if_keep_has_skipped_the_look() {
    const ASSUMED: &str = "Make sure that m3 ran with the same appendonly";
    let both_down = cluster(&list(&[(3, ",fail"), (6, ",fail")]));
    let known = with_info(both_down, 1, "role:master aof_enabled:0");
    let kept = |known| way(&told(known, &["m3"], &[]));
    says_in_order(&kept(known.clone()), &[ASSUMED, "Start the master m3"]);
    let seen = with_looks(known, &[(3, "snapshot-keys=5 snapshot-time=900")]);
    assert!(!kept(seen).contains(ASSUMED));
}

#[test]
fn the_keys_of_an_heir_are_counted_before_those_of_an_open_slot_leave_it() {
    let importing = format!("5461-10922 [7-<-{}]", id(1));
    let text = list(&[(1, ",fail"), (3, ",fail")]).replace("5461-10922", &importing);
    let text = text
        .replace("myself,", "")
        .replacen(" master ", " myself,master ", 1);
    let known = told(cluster(&text), &[], &["m1", "m3"]);
    says_in_order(&script(&known), &["FAILOVER", "compare_keys", "move_slots"]);
}
