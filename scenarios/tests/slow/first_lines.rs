//! The first lines of a result say what happened, whether it is over, why, and what an operator must do.

use redrill::Drill;

/// Runs a drill with seed 0 and returns its first lines and its repair as one text, and whether it passed, whatever it has lost.
fn first_lines(drill: &str) -> (String, bool) {
    let outcome = Drill::parse(drill)
        .and_then(|drill| drill.set("expect.loss=any"))
        .unwrap()
        .with_repairs(redrill_operate::add_repair)
        .seed(0)
        .run()
        .unwrap();
    let repair = outcome.summary.repair();
    // A long command continues in the next line.
    let repair = repair.map(|advice| advice.markdown().replace(" \\\n     ", ""));
    let lines = [outcome.summary.explanations.clone(), Vec::from_iter(repair)];
    (lines.concat().join("\n"), outcome.passed())
}

/// The parts must appear in this order.
#[track_caller]
fn assert_says(drill: &str, passes: bool, parts: &[&str]) {
    let (text, passed) = first_lines(drill);
    let mut rest = text.as_str();
    for part in parts {
        let Some(at) = rest.find(part) else {
            panic!("no `{part}` in its place in:\n{text}\nfor the drill:\n{drill}")
        };
        rest = &rest[at + part.len()..];
    }
    assert_eq!(passed, passes, "{text}");
}

/// A cluster with a node-timeout of 2 s and a low load, and steps of one line each.
fn drill(steps: &[&str]) -> String {
    let steps = steps
        .iter()
        .map(|step| format!("[[step]]\n{}\n", step.replace("; ", "\n")));
    let steps: String = steps.collect();
    let load = "workload.clients = { per-master = 1, rate = \"5/s\" }";
    format!("duration = \"60s\"\n{load}\n[config]\ncluster-node-timeout = 2000\n{steps}")
}

#[test]
fn nodes_that_all_moved_never_find_each_other() {
    let steps = [
        r#"at = "5s"; crash = "all"; restart-after = "3s"; address = "new"; expect = "no-failover""#,
    ];
    let parts = [
        "The cluster does not recover by itself",
        "old addresses of m1, m2 and m3",
        "Commands for all shards failed",
        "did not end by itself",
        "CLUSTER MEET",
    ];
    assert_says(&drill(&steps), false, &parts);
}

#[test]
fn two_of_three_masters_without_their_files_are_a_dead_end() {
    let steps = [
        r#"at = "5s"; crash = ["m1", "m2"]; restart-after = "3s"; disk = "empty"; expect = "no-failover""#,
    ];
    let parts = [
        "m1 and m2 lost their files, and a replica needs the votes of 2 of the 3 masters",
        "Promote r1 and r2",
        "CLUSTER FAILOVER TAKEOVER",
    ];
    assert_says(&drill(&steps), false, &parts);
}

#[test]
fn a_dead_master_is_not_said_to_have_lost_its_files_with_another_one() {
    let steps = [
        r#"at = "5s"; crash = "m1"; restart-after = "3s"; disk = "empty""#,
        r#"at = "5s"; crash = "m2"; returns = "never""#,
    ];
    let parts = ["m1 lost its files, m2 does not run, and a replica needs"];
    assert_says(&drill(&steps), false, &parts);
}

#[test]
fn a_replica_that_copies_its_emptied_master_is_named_and_the_shard_gets_a_repair() {
    let crash = r#"at = "5s"; crash = "m1"; restart-after = "500ms"; disk = "empty""#;
    let parts = [
        "m1 lost its files, and a full sync then deleted the keys on r1",
        "Promote r1",
        "ACCEPT_EMPTY=yes",
    ];
    assert_says(&drill(&[crash]), false, &parts);
    let cut = r#"at = "4s"; crash = "r1"; returns = "never""#;
    let replaced_in_time = crash.replace("500ms", "20s");
    for steps in [&[cut, crash][..], &[&replaced_in_time]] {
        let (text, _) = first_lines(&drill(steps));
        assert!(!text.contains("a full sync then deleted"), "{text}");
    }
}

#[test]
fn an_expectation_is_proposed_only_if_the_cluster_recovers() {
    let proposes = |step: &str| {
        let outcome = Drill::parse(drill(&[step])).unwrap().run().unwrap();
        let mut failures = outcome.summary.failures.iter();
        failures.any(|failure| failure.words.contains("add `expect"))
    };
    assert!(proposes(
        r#"at = "5s"; crash = ["m1", "r1"]; restart-after = "20s""#
    ));
    assert!(!proposes(
        r#"at = "5s"; crash = ["m1", "r1"]; returns = "never""#
    ));
}

#[test]
fn a_master_that_is_paused_during_an_outage_is_back_after_its_pause() {
    let steps = [
        r#"at = "5s"; crash = "m1""#,
        r#"after = "failover auth granted"; stall = "m2"; for = "2s""#,
    ];
    let parts = [
        "m2 sleeps (DEBUG SLEEP 2)",
        "m2 was back within cluster-node-timeout",
    ];
    let slow = drill(&steps).replace("timeout = 2000", "timeout = 15000");
    assert_says(&slow, true, &parts);
}

#[test]
fn refusals_that_outlast_the_outage_of_their_cause_have_their_whole_length() {
    let crash = r#"at = "5s"; crash = ["m1", "r1"]; restart-after = "15s"; expect = "no-failover""#;
    let slow = drill(&[crash]).replace("timeout = 2000", "timeout = 8000");
    assert_says(
        &slow,
        true,
        &[
            "failed for 17 s",
            "spread to all other shards for 16 to 22 s",
        ],
    );
    let (text, _) = first_lines(&drill(&[crash]));
    assert!(
        text.contains("failed for 17 s") && text.contains("spread to all other shards for 1"),
        "{text}"
    );
}

const RESHARD: &str =
    r#"at = "5s"; move-slots = { slots = "0-199", from = "m1", to = "m2" }; optional = true"#;

#[test]
fn only_the_shard_that_went_on_refusing_is_said_to() {
    let text = drill(&[RESHARD, r#"after = "slot 50 is imported"; crash = "m1""#]);
    let slow = text.replace("timeout = 2000", "timeout = 5000");
    assert_says(
        &slow,
        false,
        &["Commands for m2's shard failed", "did not end by itself"],
    );
}

#[test]
fn an_optional_reshard_that_stops_halfway_passes_and_says_so() {
    let steps = [RESHARD, r#"after = "slot 50 is imported"; crash = "m2""#];
    let parts = ["Step 1 did not finish: 50 slots were moved"];
    assert_says(&drill(&steps), true, &parts);
    let never = r#"after = "no node says this"; crash = "m2"; optional = true"#;
    let (text, _) = first_lines(&drill(&[RESHARD, never]));
    assert!(!text.contains("did not finish"), "{text}");
}

#[test]
fn an_outage_until_the_end_says_what_would_end_it() {
    let steps = [r#"at = "5s"; crash = ["m1", "m2"]; expect = "no-failover""#];
    let parts = [
        "the shards of m1 and m2 failed for 55 s, and that was not over when the drill ended",
        "An election needs 2 of the 3 masters, and only 1 could vote",
        "When the drill ended: m1 and m2 do not run",
        "If the nodes that were down do not return",
        "CLUSTER FAILOVER TAKEOVER",
    ];
    assert_says(&drill(&steps), true, &parts);
}

#[test]
fn a_short_pause_does_not_explain_a_long_outage() {
    let steps = [
        r#"at = "5s"; stall = "m2"; for = "1s""#,
        r#"at = "5500ms"; crash = ["m1", "m3"]; expect = "no-failover""#,
    ];
    let (text, _) = first_lines(&drill(&steps));
    assert!(!text.contains("No master was left"), "{text}");
    let steps = [&steps[0].replace("1s", "3s"), steps[1]];
    let (text, _) = first_lines(&drill(&steps));
    let wanted = "Commands for m2's shard failed for 3.0 s. The fault was step 1: m2 sleeps";
    assert!(text.contains(wanted), "{text}");
    let without_files = r#"at = "5s"; crash = "all"; restart-after = "3s"; disk = "empty""#;
    let (text, _) = first_lines(&drill(&[without_files]));
    assert!(!text.contains("was back"), "{text}");
}

#[test]
fn writes_to_a_master_that_is_cut_off_with_its_client_do_not_shorten_the_gap() {
    let steps = [r#"at = "5s"; partition = [["m1", "c1"], "rest"]; for = "15s""#];
    let text = drill(&steps).replace("per-master = 1, rate = \"5/s\"", "count = 2");
    let outcome = Drill::parse(&text).unwrap().seed(0).run().unwrap();
    let measures = outcome.summary.runs[0].measures.as_ref().unwrap();
    let gap_ms = measures.failovers[0].write_gap_ms;
    assert!(gap_ms > Some(2500.0), "{gap_ms:?}");
    assert_eq!(measures.outages[0].write_gap_ms, gap_ms);
}

#[test]
fn slots_without_an_owner_stop_the_whole_cluster() {
    let steps = [r#"at = "5s"; run = "CLUSTER DELSLOTSRANGE 0 100"; on = "all""#];
    let parts = [
        "No node owns slots 0-100",
        "m1's shard (only slots 0-100) for 55 s",
        "spread to all other shards",
        "CLUSTER ADDSLOTSRANGE 0 100",
    ];
    assert_says(&drill(&steps), false, &parts);
}

#[test]
fn a_master_that_is_back_soon_needs_no_replica() {
    let steps = [r#"at = "5s"; crash = "m1"; restart-after = "1500ms"; expect = "no-failover""#];
    let parts = [
        "failed for 3.5 s",
        "m1 was back within cluster-node-timeout, so no replica took over",
    ];
    assert_says(&drill(&steps), true, &parts);
}

#[test]
fn other_shards_suffer_too() {
    let steps =
        [r#"at = "5s"; crash = ["m1", "r1"]; restart-after = "20s"; expect = "no-failover""#];
    let parts = [
        "Commands for m1's shard failed for 22 s",
        "The outage spread to all other shards for 17 s",
        "The replica r1 was unavailable too",
    ];
    assert_says(&drill(&steps), true, &parts);
}

#[test]
fn one_patient_master_delays_a_failover() {
    let slow = "[config.m2]\ncluster-node-timeout = 15000\n";
    let steps = [r#"at = "5s"; crash = "m1""#];
    let parts = [
        "r1 took over, but late",
        "The majority needed m2, whose cluster-node-timeout is 15 s",
    ];
    assert_says(&(drill(&steps) + slow), true, &parts);
}

#[test]
fn an_earlier_election_delays_the_next_one() {
    let steps = [
        r#"at = "5s"; crash = "m1"; restart-after = "15s""#,
        r#"at = "28s"; run = "CLUSTER FAILOVER"; on = "m1""#,
        r#"at = "30s"; crash = "m1""#,
    ];
    let text = drill(&steps).replace("2000", "10000").replace("60s", "75s");
    let parts = [
        "r1 took over, but late",
        "r1 had asked for votes",
        "The cause is the known bug redis-3770",
        "Versions without it: valkey-8.0",
    ];
    assert_says(&text, true, &parts);
    let fixed = format!("engine = \"valkey-8.1\"\n{text}");
    let (text, _) = first_lines(&fixed);
    assert!(!text.contains("but late"), "{text}");
}

#[test]
fn a_replica_that_moved_away_stays_there() {
    let steps = [r#"at = "5s"; crash = ["m1", "r1b"]; restart-after = "30s""#];
    let text = drill(&steps) + "[cluster]\nmasters = 4\nreplicas-per-master = 2\n";
    let parts = [
        "to r1a, for which it saw no working replica, and stays there",
        "has 1 replica, and r1a has 3",
        "CLUSTER REPLICATE",
    ];
    assert_says(&text, true, &parts);
}

#[test]
fn the_coverage_gap_continues_while_the_new_master_has_too_few_replicas() {
    let text = drill(&[r#"at = "5s"; cut = "m3"; for = "20s""#])
        .replace("[config]", "[config]\nmin-replicas-to-write = 1");
    let outcome = Drill::parse(&text).unwrap().seed(0).run().unwrap();
    let gap_ms = outcome.summary.measures()[0].coverage_gap_ms;
    assert!(gap_ms > 20_000.0, "{gap_ms}");
}

#[test]
fn the_only_master_beside_a_spare_node_needs_no_operator() {
    let cluster = "[cluster]\nmasters = 1\nreplicas-per-master = 0\nspares = 1\n";
    let (text, passed) = first_lines(&(drill(&[]) + cluster));
    assert!(passed && !text.contains("CLUSTER MEET"), "{text}");
}

#[test]
fn by_default_a_drill_lasts_until_a_master_that_loads_its_data_is_replaced() {
    for step in ["restart = 'm1'", "crash = 'm1', restart-after = '2s'"] {
        let drill = format!(
            "data.size = '16GB'\nconfig = {{ appendonly = 'yes', cluster-node-timeout = 30000 }}\nstep = [{{ at = '5s', {step} }}]"
        );
        assert_says(&drill, true, &["r1 took over"]);
    }
}

#[test]
fn all_masters_without_a_replica_are_named_in_one_sentence() {
    let steps = [r#"at = "5s"; crash = "replicas"; returns = "never""#];
    assert_says(&drill(&steps), true, &["m1, m2 and m3 have no replica, so"]);
}

#[test]
fn a_node_that_was_reset_belongs_to_no_cluster() {
    let steps = [r#"at = "5s"; run = "CLUSTER RESET"; on = "r1""#];
    let parts = [
        "m1 has no replica, so nothing can take over if it fails",
        "r1 knows no other node",
        "CLUSTER MEET",
    ];
    assert_says(&drill(&steps), true, &parts);
}

#[test]
fn a_copy_that_never_ends_leaves_a_master_alone() {
    let text = r#"
        duration = "20s"
        [data]
        size = "1GB"
        [config]
        client-output-buffer-limit = "replica 2mb 1mb 5"
        [workload]
        clients = { count = 1, rate = "300/s" }
        value-size = "10KB"
        keys = "uniform(500)"
        writes = 1.0
        [[step]]
        at = "5s"
        resync = "r1"
    "#;
    let parts = [
        "m1 has no replica in sync",
        "r1 began to copy its data",
        "CONFIG SET client-output-buffer-limit",
    ];
    assert_says(text, true, &parts);
}

#[test]
fn only_the_replica_with_another_setting_may_not_take_over() {
    let steps = [r#"at = "5s"; crash = "m1"; expect = "no-failover""#];
    let text = drill(&steps) + "[config.r1]\ncluster-replica-no-failover = \"yes\"\n";
    let parts = [
        "r1 has cluster-replica-no-failover yes",
        "r1 does not take over",
    ];
    assert_says(&text, true, &parts);
}

#[test]
fn short_interruptions_are_not_one_outage() {
    let pauses =
        "[[weather.pause]]\non = \"m1\"\ncause = \"fork\"\nrate = \"30/min\"\nlength = \"500ms\"\n";
    assert_says(&(drill(&[]) + pauses), true, &[]);
}

/// What `redrill import` says about a cluster that is broken now.
#[track_caller]
fn assert_diagnosis(nodes: &str, parts: &[&str]) {
    let cluster = redrill_operate::import::RealCluster::parse(nodes, "").unwrap();
    let problems = cluster.drill("cluster", &[]).unwrap().problems.join("\n");
    let problems = Vec::from_iter(problems.split_whitespace()).join(" ");
    for part in parts {
        assert!(problems.contains(part), "no `{part}` in: {problems}");
    }
    assert_eq!(problems.is_empty(), parts.is_empty(), "{problems}");
}

/// Three masters and their replicas, as the replica of the third one sees them.
fn listed(third: &str) -> String {
    let id = |number: u8| format!("{number:040x}");
    format!(
        "{} 10.0.0.1:6379@16379 master - 0 1 1 connected 0-5460\n\
         {} 10.0.0.2:6379@16379 master - 0 1 2 connected 5461-10922\n\
         {} {third} 10923-16383\n\
         {} 10.0.0.4:6379@16379 slave {} 0 1 1 connected\n\
         {} 10.0.0.5:6379@16379 slave {} 0 1 2 connected\n\
         {} 10.0.0.6:6379@16379 myself,slave {} 0 1 3 connected\n",
        id(1),
        id(2),
        id(3),
        id(4),
        id(1),
        id(5),
        id(2),
        id(6),
        id(3)
    )
}

#[test]
fn a_list_of_nodes_shows_what_is_broken() {
    assert_diagnosis(&listed("10.0.0.3:6379@16379 master - 0 1 3 connected"), &[]);
    let moved = listed(":0@0 master,noaddr - 1 1 3 disconnected");
    assert_diagnosis(
        &moved,
        &[
            "Another node answers at the old address of m3",
            "Let redrill ask all nodes",
        ],
    );
    let dead = listed("10.0.0.3:6379@16379 master,fail - 1 1 3 disconnected").replace(
        "10.0.0.2:6379@16379 master -",
        "10.0.0.2:6379@16379 master,fail -",
    );
    assert_diagnosis(
        &dead,
        &["m2 and m3 do not run, and a replica needs the votes of 2 of the 3 masters"],
    );
    let open = listed("10.0.0.3:6379@16379 master - 0 1 3 connected")
        .replace("10923-16383", "10923-16000");
    assert_diagnosis(&open, &["No node owns slots 16001-16383"]);
}

/// A drill of the library, which passes.
#[track_caller]
fn assert_library_says(name: &str, part: &str) {
    let outcome = Drill::from_library(name).unwrap().seed(0).run().unwrap();
    let text = outcome.summary.explanations.join("\n");
    assert!(text.contains(part), "{name}: no `{part}` in: {text}");
}

#[test]
fn the_library_explains_itself() {
    let parts = [
        (
            "even-split",
            "needs 3 of the 4 masters, and only 2 could vote",
        ),
        (
            "replica-resync",
            "r1 took over, but late. r1 was still loading a full sync",
        ),
        ("minority-partition", "step 1: The network cuts off zone a"),
        ("third-of-masters", "and 6 more failed"),
        ("timeout-too-low", "without a majority of the masters"),
    ];
    for (name, part) in redrill_testing::sample(parts, 3) {
        assert_library_says(name, part);
    }
}

#[test]
fn a_broken_rule_names_the_known_bug() {
    let steps = [
        r#"at = "5s"; crash = "m1""#,
        r#"at = "5s"; crash = ["m2", "m3"]; restart-after = "100ms""#,
    ];
    let text = format!(
        "engine = \"valkey-9.1\"\n{}",
        drill(&steps).replace("2000", "1000")
    );
    let outcome = Drill::parse(&text).unwrap().seed(0).run().unwrap();
    let broken = &outcome.summary.runs[0].violations[0].words;
    assert!(broken.contains("the known bug quorum-of-one"), "{broken}");
}

#[test]
fn nodes_without_any_files_are_no_cluster() {
    let steps = [
        r#"at = "5s"; crash = "all"; restart-after = "2s"; disk = "empty"; expect = "no-failover""#,
    ];
    assert_says(
        &drill(&steps),
        false,
        &[
            "all lost their files",
            "from a backup, or create the cluster again",
        ],
    );
}

#[test]
fn a_whole_cluster_without_power_is_one_story() {
    let steps = [
        r#"at = "5s"; crash = "all"; how = "power-off"; restart-after = "30s"; expect = "no-failover""#,
    ];
    let parts = [
        "Commands for all shards failed for 32 s",
        "All nodes lose power",
    ];
    assert_says(&drill(&steps), true, &parts);
}

#[test]
fn a_changed_node_timeout_explains_a_late_failover() {
    let steps = [
        r#"at = "3s"; run = "CONFIG SET cluster-node-timeout 20000"; on = "m2""#,
        r#"at = "10s"; crash = "m1""#,
    ];
    assert_says(
        &drill(&steps),
        true,
        &["m2, whose cluster-node-timeout is 20 s"],
    );
}

#[test]
fn a_result_names_the_settings_that_it_assumes() {
    let restart = r#"at = "5s"; crash = "m1"; restart-after = "500ms"; expect = "no-failover""#;
    assert_says(
        &drill(&[restart]),
        true,
        &["The drill does not say what the nodes save"],
    );
    let (text, _) = first_lines(&(drill(&[restart]) + "[config.m1]\nappendonly = \"yes\"\n"));
    assert!(!text.contains("does not say"), "{text}");
    // Nodes with an id are those of a real cluster.
    let real = |settings: &str| {
        let node = |(number, slots): (u32, &str)| {
            format!(
                "[[cluster.node]]\nname = \"m{number}\"\nid = \"{}\"\nslots = [\"{slots}\"]\naddress = \":{number}\"\n",
                number.to_string().repeat(40)
            )
        };
        let nodes = [(1, "0-5000"), (2, "5001-10000"), (3, "10001-16383")].map(node);
        let crash = "[[step]]\nat = \"5s\"\ncrash = \"m1\"\nrestart-after = \"500ms\"\nexpect = \"no-failover\"\n";
        first_lines(&format!("{settings}{}{crash}", nodes.concat())).0
    };
    assert!(real("").contains("Assumed: redis-7.0, cluster-node-timeout 15 s"));
    assert!(real("engine = \"redis-7.2\"\n").contains("Assumed: cluster-node-timeout 15 s"));
}

#[test]
fn a_link_that_loses_everything_is_cut() {
    let steps = [r#"at = "5s"; degrade = { between = ["m1", "all"], loss = 1.0 }; for = "10s""#];
    assert_says(
        &drill(&steps),
        true,
        &["Commands for m1's shard failed", "Step 1", "r1 took over"],
    );
}

#[test]
fn two_firewall_rules_together_cut_a_master_off() {
    let steps = [
        r#"at = "5s"; block = { from = "all", to = "m1" }; port = "bus"; for = "15s""#,
        r#"at = "6s"; block = { from = "m1", to = "all" }; port = "bus"; for = "15s""#,
    ];
    assert_says(&drill(&steps), true, &["r1 replaced m1."]);
    let outcome = Drill::parse(drill(&steps)).unwrap().run().unwrap();
    assert_eq!(outcome.summary.measures()[0].failovers[0].step, Some(1));
}

#[test]
fn a_closed_client_port_stops_clients_and_replication_but_causes_no_failover() {
    let drill = drill(&[r#"at = "5s"; cut = "m1"; port = "client"; for = "15s""#]);
    let parts = [
        "Commands for m1's shard failed for 15 s",
        "No client could reach m1",
        "r1 could not reach m1 for 15 s",
    ];
    assert_says(&drill, false, &parts);
    let only_client = drill.replace(r#"cut = "m1""#, r#"cut = "c1""#);
    assert_says(
        &only_client,
        true,
        &["Client c1 was cut off from m1 for 15 s"],
    );
}

#[test]
fn a_master_without_memory_is_down_until_an_operator_helps() {
    let steps = [r#"at = "5s"; run = "CONFIG SET maxmemory 1"; on = "m1""#];
    let parts = [
        "does not recover by itself",
        "Writes to m1's shard failed for 55 s",
        "Reads still worked",
        "m1 answered writes with OOM",
        "CONFIG SET maxmemory 0",
    ];
    assert_says(&drill(&steps), false, &parts);
}

#[test]
fn a_promoted_replica_refuses_writes_if_it_needs_a_replica_itself() {
    let drill = drill(&[r#"at = "5s"; crash = "m1""#])
        .replace("[config]", "[config]\nmin-replicas-to-write = 1");
    let parts = [
        "r1 answered writes with NOREPLICAS",
        "CONFIG SET min-replicas-to-write 0",
    ];
    assert_says(&drill, false, &parts);
}

#[test]
fn a_replica_that_deletes_its_data_is_marked_fail_unless_it_does_so_lazily() {
    let drill = drill(&[r#"at = "5s"; resync = "r1""#]) + "[data]\nsize = \"2GB\"";
    assert_says(
        &drill,
        true,
        &[
            "r1 was marked as FAIL",
            "delete its old data",
            "replica-lazy-flush",
        ],
    );
    let lazy = drill.replace("[config]", "[config]\nreplica-lazy-flush = \"yes\"");
    assert_eq!(first_lines(&lazy), (String::new(), true));
}

#[test]
fn a_node_that_cannot_read_its_files_ends_at_every_start() {
    let drill = drill(&[r#"at = "5s"; restart = "r1"; engine = "redis-7.0""#]).replace(
        "[config]",
        "engine = \"redis-8.8\"\n[config]\nsave = \"3600 1\"",
    );
    let (text, _) = first_lines(&drill);
    assert!(text.contains("r1 ends at every start"), "{text}");
}

#[test]
fn shards_that_allow_reads_when_down_refuse_only_writes() {
    let down = drill(&[r#"at = "5s"; crash = ["m1", "r1"]; expect = "no-failover""#]);
    let reads = down.replace(
        "[config]",
        "[config]\ncluster-allow-reads-when-down = \"yes\"",
    );
    assert_says(&reads, true, &["spread to the writes of all other shards"]);
    assert_says(&down, true, &["The outage spread to all other shards"]);
}

#[test]
fn a_master_without_a_replica_for_most_of_the_drill_has_a_line() {
    let early = drill(&[r#"at = "5s"; crash = "r1""#]);
    assert_says(
        &early,
        true,
        &["m1 had no replica in sync for 55 s of the drill"],
    );
    assert_eq!(first_lines(&early.replace("5s", "45s")).0, "");
}

#[test]
fn nodes_that_do_not_run_have_not_lost_their_files() {
    let (text, _) = first_lines(&drill(&[r#"at = "55s"; crash = "all""#]));
    assert!(
        text.contains("No node runs") && !text.contains("lost their files"),
        "{text}"
    );
}

#[test]
fn a_replica_whose_password_was_rotated_away_is_a_dead_end_with_a_repair() {
    let with = |config: &str, steps: &[&str]| {
        let start = format!("requirepass = 'S3cret'\n{config}\n[[step]]");
        let text = drill(steps).replacen("[[step]]", &start, 1);
        text.replace("60s", "6s")
    };
    let (all, restart) = ("masterauth = 'S3cret'", "at = '2s'; restart = 'r1'");
    let rotate = "at = '1s'; run = 'CONFIG SET requirepass \"S3cret 2\"'; on = 'm1'";
    let only_replicas = ["r1", "r2", "r3"]
        .map(|it| format!("{it}.{all}"))
        .join("\n");
    let failover = "at = '1s'; run = 'CLUSTER FAILOVER'; on = 'r1'";
    for (text, replica, master) in [
        (with(all, &[rotate, restart]), "r1", "m1"),
        (with(&only_replicas, &[failover]), "m1", "r1"),
    ] {
        let parts = [
            &format!("{replica} cannot replicate {master}, which refuses its password"),
            &format!("Give {replica} the password of {master}"),
            "send_password CONFIG SET masterauth",
            "printf %s \"${PASSWORD_1:?}\" |",
        ];
        assert_says(&text, false, &parts);
        assert!(!first_lines(&text).0.contains("S3cret"));
    }
    let mend = "at = '4s'; run = 'CONFIG SET masterauth \"S3cret 2\"'; on = 'r1'";
    let (text, passed) = first_lines(&with(all, &[rotate, restart, mend]));
    assert!(passed && !text.contains("password"), "{text}");
}

#[test]
fn a_limit_of_the_write_gap_is_not_met_by_clients_that_missed_the_outage() {
    let crash = "at = '5s'; crash = 'm2'";
    let outcome = |pause: &[&str]| {
        let text = drill(&[&[crash], pause].concat()).replace("60s", "12s");
        let text = format!("expect.write-gap = 'max < 2s'\n{text}");
        let summary = Drill::parse(&text)
            .unwrap()
            .simulate(&|_| ())
            .unwrap()
            .summary;
        assert!(!summary.explanations.concat().contains("at most"));
        summary.outcome.exit_code()
    };
    let pause = "at = '4s'; load = { factor = 0 }; for = '4s'";
    assert_eq!([outcome(&[]), outcome(&[pause])], [100, 103]);
}

#[test]
fn clients_that_sent_no_request_do_not_wait_for_replies() {
    let text = "duration = '4s'\nconfig.cluster-preferred-endpoint-type = 'hostname'";
    let outcome = Drill::parse(text).unwrap().simulate(&|_| ()).unwrap();
    let text = outcome.summary.explanations.concat();
    assert!(
        text.contains("no slot map with a usable address") && !text.contains("replies"),
        "{text}"
    );
}

#[test]
fn an_outage_without_an_election_has_a_reason() {
    let never_synced = [
        "at = '1s'; block = { from = 'r1', to = 'm1' }; port = 'client'",
        "at = '2s'; restart = 'r1'",
    ];
    let reasons = [
        "r1 had restarted",
        "back before the other masters had agreed on FAIL",
        "back before the election began",
    ];
    for (before, end, wanted) in [
        (&never_synced[..], "crash = 'm1'; restart-after = '5s'", 0),
        (&[], "crash = 'm1'; restart-after = '2001ms'", 1),
    ] {
        let crash = format!("at = '5s'; {end}");
        let (text, _) = first_lines(&drill(&[before, &[&crash]].concat()).replace("60s", "15s"));
        for (index, reason) in reasons.iter().enumerate() {
            assert_eq!(text.contains(reason), index == wanted, "{text}");
        }
    }
}

#[test]
fn a_master_that_cannot_read_its_state_file_has_failed_and_is_named_once() {
    let drill = "bugs = 'torn-state-file'\n[[step]]\nat = '10s'\ncrash = 'm1'\n\
        [[step]]\nafter = 'failover auth granted'\ncrash = 'm2'\nhow = 'power-off'\nrestart-after = '1s'";
    let drill = Drill::parse(drill).unwrap();
    let summary = drill.seed(0).run().unwrap().summary;
    let measures = summary.runs[0].measures.as_ref().unwrap();
    assert_eq!((measures.failovers.len(), measures.false_failovers), (1, 0));
    let failures = summary.failures.iter();
    let damaged = failures.filter(|it| it.words.contains("is damaged"));
    assert_eq!(damaged.count(), 1);
}

#[test]
fn a_takeover_that_rescues_a_cluster_passes_whenever_it_comes() {
    for at in 10..20 {
        let takeover = format!(r#"at = "{at}s"; run = "CLUSTER FAILOVER TAKEOVER"; on = "r1""#);
        let steps = [
            r#"at = "5s"; crash = ["m1", "m2"]; returns = "never""#,
            &takeover,
        ];
        let (text, passed) = first_lines(&drill(&steps));
        let names_r1 = text.contains("r1 took over because of CLUSTER FAILOVER");
        assert!(passed && names_r1, "at {at} s: {text}");
    }
}

#[test]
fn a_step_that_only_prolongs_an_outage_is_not_given_as_its_beginning() {
    let stall = r#"at = "5s"; stall = "m1"; how = "sigstop"; for = "1500ms"; expect = "any""#;
    let crash = r#"at = "6400ms"; crash = "m1""#;
    let says = "step 2: m1 is killed. The outage had begun 1.4 s before that";
    assert_says(&drill(&[stall, crash]), true, &[says]);
    assert!(!first_lines(&drill(&[crash])).0.contains("had begun"));
}
