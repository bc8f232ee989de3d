//! Each kind of evidence reaches the state, and a sentence appears only with its fact.

use redrill_node::NodeId;

use super::of_real_cluster::Diagnosis;
use super::tests::{forgotten, running, seen_by, with};
use crate::import::facts::logged::Logged;
use crate::import::facts::paste::Material;
use crate::import::tests::{cluster, id, list, says, told};
use crate::import::{NodeAnswers, RealCluster};

const LINK_DOWN: &str = "master_link_status:down\nmaster_link_down_since_seconds";

fn node(number: u8) -> NodeId {
    NodeId::from_hex(id(number).as_bytes()).unwrap()
}

/// With a whole `redis.conf`, and the `INFO` of some nodes.
fn known(text: &str, config: &str, infos: &[(u8, &str)]) -> RealCluster {
    let answers = infos.iter().map(|(number, info)| {
        let mut answers = NodeAnswers::default();
        answers.set_info(info);
        (node(*number), answers)
    });
    let config = format!("cluster-enabled yes\n{config}");
    cluster(text)
        .with_config(&config, "redis.conf")
        .unwrap()
        .with_answers(answers.collect())
}

/// All sentences of the diagnosis.
fn said(known: &RealCluster) -> String {
    let Diagnosis {
        outage,
        warnings,
        troubles,
        unprotected,
        checked,
        ..
    } = known.diagnose(&[]).unwrap().diagnosis;
    let all = outage
        .into_iter()
        .chain([warnings, troubles, unprotected].concat())
        .chain(checked.gap);
    all.map(|found| found.paragraph().in_drill())
        .chain(checked.sentence)
        .collect()
}

#[track_caller]
fn only_first_says(first: &RealCluster, second: &RealCluster, words: &str) {
    says(&said(first), words);
    assert!(!said(second).contains(words), "{}", said(second));
}

/// m2 has had no answer from m1 for 16 s.
fn without_m1(flag: &str) -> String {
    let text = seen_by(&list(&[(1, flag)]), 2).replace(" 0 0 ", " 0 100000 ");
    with(&text, 1, |line| {
        line.replace(" 0 100000 ", " 84000 1 ")
            .replace(" connected", " disconnected")
    })
}

fn without_r1() -> String {
    let text = list(&[]);
    let lines = text.split_inclusive('\n');
    lines.filter(|line| !line.starts_with(&id(4))).collect()
}

#[test]
fn a_replica_without_a_link_stops_writes_unless_the_lag_is_0() {
    let with_lag = |lag| {
        let config = format!("min-replicas-to-write 1\nmin-replicas-max-lag {lag}");
        known(&list(&[]), &config, &[(4, &format!("{LINK_DOWN}:3600"))])
    };
    only_first_says(&with_lag(10), &with_lag(0), "m1 refuses writes");
}

#[test]
fn waiting_is_advised_only_for_a_replica_with_recent_data() {
    let [old, recent] = [3600, 16].map(|seconds| {
        known(
            &without_m1(",fail"),
            "",
            &[(4, &format!("{LINK_DOWN}:{seconds}"))],
        )
    });
    only_first_says(&recent, &old, "may take over by itself");
    only_first_says(&old, &recent, "The data of r1 are too old");
    only_first_says(&old, &recent, "its promotion loses up to");
}

#[test]
fn the_end_of_a_log_decides_what_a_list_leaves_open() {
    let both = |flag, number, fact| {
        let without = cluster(&without_m1(flag));
        let mut with = without.clone();
        with.add_logged([(node(number), fact)]);
        (with, without)
    };
    let (with, without) = both(",fail", 4, Logged::DataTooOld);
    only_first_says(&without, &with, "may take over by itself");
    let (with, without) = both(",fail?", 1, Logged::Ended);
    only_first_says(&with, &without, "m1 is out of service");
    let (with, without) = both("", 5, Logged::PasswordRefused);
    only_first_says(&with, &without, "r2 is not in sync");
    only_first_says(&with, &without, "refuses its masterauth");
    let (with, without) = both("", 3, Logged::SaveFails);
    only_first_says(&with, &without, "disk failed on m3");
}

#[test]
fn gossip_may_bring_back_only_a_forgotten_master() {
    only_first_says(
        &cluster(&forgotten()),
        &cluster(&without_m1(",fail")),
        "gossip",
    );
}

#[test]
fn the_warnings_of_a_cluster_check_count_unless_a_later_check_lacks_them() {
    const CHECK: &str = ">>> Performing Cluster Check (using node 10.0.0.1:6379)\n";
    for (warning, words) in [
        (
            "[WARNING] Node 10.0.0.1:6379 has slots in migrating state 7,8.",
            "slots 7-8 are open on m1",
        ),
        (
            "[WARNING] Node 10.0.0.2:6379 has slots in importing state (7).",
            "slot 7 to m2",
        ),
        (
            "[ERR] Nodes don't agree about configuration!",
            "disagree about slots",
        ),
    ] {
        let text = format!("{}{CHECK}{warning}\n", list(&[]));
        only_first_says(&cluster(&text), &cluster(&format!("{text}{CHECK}")), words);
    }
}

#[test]
fn a_refilling_master_is_a_suspect_only_if_it_loaded_nothing_and_was_not_promoted() {
    let with_master = |loaded, second_offset| {
        let info = format!(
            "uptime_in_seconds:22\naof_enabled:0\nrdb_last_load_keys_loaded:{loaded}\nsecond_repl_offset:{second_offset}\ndb1:keys=112"
        );
        known(
            &list(&[]),
            "",
            &[
                (1, &info),
                (4, "uptime_in_seconds:74"),
                (2, "db1:keys=2352"),
            ],
        )
    };
    only_first_says(
        &with_master(0, -1),
        &with_master(100, -1),
        "m1 has restarted",
    );
    only_first_says(&with_master(0, 1), &with_master(0, 900), "m1 has restarted");
}

#[test]
fn a_healthy_cluster_says_what_was_checked_and_what_was_not() {
    let infos = [1, 2, 3, 4, 5, 6].map(|number| {
        (
            number,
            if number <= 3 {
                "loading:0\nused_memory:9\nmaxmemory:0"
            } else {
                "master_link_status:up"
            },
        )
    });
    let (all, one_list) = (known(&list(&[]), "", &infos), cluster(&list(&[])));
    only_first_says(&one_list, &all, "Not checked");
    only_first_says(&all, &one_list, "none shows a reason to refuse writes");
    only_first_says(&all, &one_list, "each has a replica that can take over");
    let with_list_of_m2 = |own: &str| {
        let lists = [
            seen_by(&list(&[]), 1),
            seen_by(own, 2),
            seen_by(&list(&[]), 4),
        ];
        known(&lists.concat(), "", &infos)
    };
    only_first_says(
        &with_list_of_m2(&list(&[])),
        &with_list_of_m2(&without_r1()),
        "each has a replica that can take over",
    );
}

#[test]
fn each_given_address_is_asked() {
    let with_list_at_9 = |text: Option<String>| {
        let mut nodes = running(&list(&[(5, ",fail")]), (1, 0));
        nodes.0.remove(4);
        nodes.0.extend(text.map(|text| (9, text, None)));
        let first = cluster(&nodes.0[0].1);
        first
            .with_given(&["10.0.0.9:6379".to_owned()], &mut nodes)
            .with_running("10.0.0.1:6379", &mut nodes)
    };
    let moved = with_list_at_9(Some(seen_by(&list(&[]), 5)));
    let alone = with_list_at_9(Some(format!(
        "{} :6379@16379 myself,master - 0 0 0 connected\n",
        id(9)
    )));
    only_first_says(&moved, &alone, "r2 runs, but cannot be reached");
    only_first_says(&alone, &moved, "10.0.0.9:6379 is no member");
    only_first_says(&with_list_at_9(None), &moved, "could not ask 10.0.0.9:6379");
}

#[test]
fn an_address_that_only_a_warning_has_can_be_hidden() {
    let text = list(&[]) + "[WARNING] Node secret.example:6379 has slots in importing state 5.\n";
    assert!(
        cluster(&text)
            .hosts()
            .contains(&"secret.example:6379".to_owned())
    );
}

#[test]
fn of_two_replicas_in_a_paste_the_one_with_the_higher_offset_is_promoted() {
    let text = with(&without_m1(",fail"), 5, |line| line.replace(&id(2), &id(1)));
    for ([first, second], promoted) in [([17, 3600], "Promote r1b"), ([3600, 17], "Promote r1a")] {
        let info = |host, offset| {
            let position = format!("master_replid:{}\nmaster_repl_offset:{offset}", id(9));
            format!("10.0.0.{host}:6379> INFO\nrole:slave\n{LINK_DOWN}:17\n{position}\n")
        };
        let known = cluster(&text).with_config(&(info(4, first) + &info(5, second)), "info.txt");
        says(
            &told(known.unwrap(), &[], &["m1"])
                .drill("made", &[])
                .unwrap()
                .problems[0],
            promoted,
        );
    }
}

#[test]
fn nothing_counts_as_checked_that_a_sign_puts_in_doubt() {
    let healthy = list(&[]);
    let cut = healthy
        .replace(" connected 5461", " disconnected 5461")
        .replace(" connected 10923", " disconnected 10923");
    only_first_says(&cluster(&healthy), &cluster(&cut), "have a quorum");
    let [roomy, tight] = [500, 999].map(|used| {
        let info =
            format!("loading:0\nmaxmemory:1000\nmaxmemory_policy:noeviction\nused_memory:{used}");
        known(&healthy, "", &[(1, &info), (2, &info), (3, &info)])
    });
    only_first_says(&roomy, &tight, "none shows a reason");
}

#[test]
fn only_a_spare_replica_may_migrate_to_a_master_that_refuses_writes() {
    let lopsided = with(&list(&[]), 6, |line| line.replace(&id(3), &id(1)));
    let [spare, none] =
        [lopsided, list(&[(6, ",fail")])].map(|text| known(&text, "min-replicas-to-write 1", &[]));
    says(&said(&none), "m3 refuses writes");
    only_first_says(&spare, &none, "unless a spare replica migrates");
}

/// The lists of all nodes, in which these nodes suspect those.
fn with_suspicions(suspicions: &[(u8, &[u8])]) -> RealCluster {
    let each = (1..=6).map(|node| {
        let own = suspicions.iter().filter(|(observer, _)| *observer == node);
        let flags: Vec<_> = own
            .flat_map(|(_, silent)| *silent)
            .map(|silent| (*silent, ",fail?"))
            .collect();
        seen_by(&list(&flags), node)
    });
    cluster(&each.collect::<String>())
}

#[test]
fn a_partition_is_an_outage_only_if_a_master_lacks_its_quorum() {
    let apart = with_suspicions(&[(1, &[2]), (2, &[1])]);
    only_first_says(&with_suspicions(&[(1, &[2, 3])]), &apart, "cannot recover");
}

#[test]
fn only_a_replica_in_a_minority_cannot_take_over() {
    let (cut_off, apart) = (
        with_suspicions(&[(4, &[1, 2, 3])]),
        with_suspicions(&[(4, &[2])]),
    );
    only_first_says(&cut_off, &apart, "r1 cannot get the votes");
    says(&cut_off.drill("made", &[]).unwrap().text, "cut-off = true");
}

#[test]
fn a_master_that_refuses_writes_for_its_memory_cannot_be_rehearsed() {
    for (used, is_refused) in [(999, false), (1001, true)] {
        let info = format!("maxmemory:1000\nmaxmemory_policy:noeviction\nused_memory:{used}");
        let known = known(&list(&[]), "", &[(1, &info)]);
        assert_eq!(
            known.diagnose(&[]).unwrap().diagnosis.is_unlike_its_drill,
            is_refused
        );
    }
}

#[test]
fn a_suspected_replica_only_threatens_the_writes_of_its_master() {
    let [suspected, failed] =
        [",fail?", ",fail"].map(|flag| known(&list(&[(4, flag)]), "min-replicas-to-write 1", &[]));
    only_first_says(&suspected, &failed, "will stop the writes of m1");
    only_first_says(&failed, &suspected, "m1 refuses writes");
}

#[test]
fn a_master_that_counts_its_replicas_does_not_have_the_setting_of_the_others() {
    const PLAIN: &str = "master_replid:1";
    let [counting, plain] = ["min_slaves_good_slaves:1", PLAIN]
        .map(|info| known(&list(&[]), "", &[(1, info), (2, PLAIN), (3, PLAIN)]));
    only_first_says(&counting, &plain, "min-replicas-to-write");
}

#[test]
fn the_flags_of_a_list_say_which_replica_is_barred() {
    let known = known(
        &list(&[(4, ",nofailover")]),
        "cluster-replica-no-failover yes",
        &[],
    );
    assert_eq!(
        known.diagnose(&[]).unwrap().diagnosis.unprotected[0].nodes,
        ["r1"]
    );
}

#[test]
fn a_full_memory_with_unseen_keys_is_not_checked() {
    let [cut, whole] = ["", "db0:keys=9,expires=9,"].map(|keys| {
        let info =
            format!("loading:0\nmaxmemory:9\nused_memory:9\nmaxmemory_policy:volatile-lru\n{keys}");
        known(&list(&[]), "", &[(1, &info), (2, &info), (3, &info)])
    });
    only_first_says(&whole, &cut, "none shows a reason");
}

#[test]
fn a_reused_address_does_not_hide_the_loss_of_the_quorum() {
    let [two, one] = [",fail", ""].map(|flag| cluster(&list(&[(2, ",fail,noaddr"), (3, flag)])));
    only_first_says(&two, &one, "m2 and m3 do not vote");
}

#[test]
fn a_replica_without_a_link_can_take_over_only_at_first() {
    let [old, recent] =
        [3600, 2].map(|seconds| known(&list(&[]), "", &[(4, &format!("{LINK_DOWN}:{seconds}"))]));
    only_first_says(&recent, &old, "r1 may still take over");
}

#[test]
fn a_master_is_suspected_of_an_old_file_only_if_its_restart_has_set_it_apart() {
    let with = |uptime_s: u32, other: &str| {
        let master = format!("uptime_in_seconds:{uptime_s}\naof_enabled:1\ndb0:keys=293");
        let replica = "uptime_in_seconds:900\naof_enabled:0";
        known(&list(&[]), "", &[(1, &master), (4, replica), (2, other)])
    };
    let [differs, is_alike] = ["role:master\naof_enabled:0", "role:master\naof_enabled:1"];
    for unsuspected in [
        with(900, differs),
        with(9, is_alike),
        with(9, "role:master"),
    ] {
        only_first_says(
            &with(9, differs),
            &unsuspected,
            "m1 has restarted with an old file",
        );
    }
}

#[test]
fn only_a_failed_snapshot_needs_bgsave() {
    let [snapshot, append] = ["rdb_last_bgsave_status:err", "aof_last_write_status:err"]
        .map(|info| known(&list(&[]), "", &[(1, info)]));
    only_first_says(&snapshot, &append, "send BGSAVE");
}

#[test]
fn blocked_clients_leave_a_pause_open_unless_info_rules_it_out() {
    let [redis, valkey] = ["", "\npaused_actions:none"].map(|more| {
        known(
            &list(&[]),
            "",
            &[(1, &format!("role:master\nblocked_clients:3{more}"))],
        )
    });
    only_first_says(&redis, &valkey, "wait for a CLIENT PAUSE");
}

#[test]
fn a_failed_save_stops_writes_only_with_its_setting() {
    const INFO: &str = "loading:0\nused_memory:9\nmaxmemory:0\nrdb_last_bgsave_status:err";
    let [off, on] = ["no", "yes"].map(|value| {
        known(
            &list(&[]),
            &format!("stop-writes-on-bgsave-error {value}"),
            &[(1, INFO), (2, INFO), (3, INFO)],
        )
    });
    only_first_says(&off, &on, "No master refuses writes");
}

#[test]
fn no_election_runs_for_a_master_that_lost_its_address_and_got_no_fail_mark() {
    let [marked, unmarked] = [",fail,noaddr", ",fail?,noaddr"]
        .map(|flags| known(&without_m1(flags), "cluster-node-timeout 1000", &[]));
    only_first_says(&marked, &unmarked, "an election is still running");
}

#[test]
fn a_replica_has_no_link_if_its_master_lists_only_its_sibling() {
    let text = with(&list(&[]), 5, |line| line.replace(&id(2), &id(1)));
    let [sibling, proxy] = [4, 99].map(|host| {
        let info = format!(
            "role:master\nconnected_slaves:1\nslave0:ip=10.0.0.{host},port=6379,state=online"
        );
        known(&text, "", &[(1, &info)])
    });
    only_first_says(&sibling, &proxy, "r1b is not in sync");
}

#[test]
fn a_log_shows_the_shard_of_a_former_master() {
    let without = cluster(&format!(
        "{}{} 10.0.0.9:6379@16379 master,fail - 0 0 1 disconnected\n",
        list(&[]),
        id(9)
    ));
    let mut with = without.clone();
    with.add_logged([(node(9), Logged::ReplacedBy(node(2)))]);
    only_first_says(&without, &with, "shard is unknown");
}

#[test]
fn a_replica_gets_no_votes_from_masters_that_cannot_connect_to_it() {
    let healthy = list(&[]).replace(" 0 0 ", " 0 100000 ");
    let [lasting, brief] = [90_000, 99_900].map(|sent_ms| {
        let text = with(&healthy, 4, |line| {
            line.replace(" 0 100000 ", &format!(" {sent_ms} 1 "))
                .replace(" connected", " disconnected")
        });
        cluster(&[seen_by(&text, 2), seen_by(&text, 3), seen_by(&healthy, 4)].concat())
    });
    only_first_says(&lasting, &brief, "r1 cannot get the votes");
}

#[test]
fn no_unknown_setting_keeps_the_keys_of_a_shard_that_is_given_up() {
    let alone = with(&without_m1(",fail"), 4, |_| String::new());
    let problem = told(cluster(&alone), &[], &["m1"])
        .drill("made", &[])
        .unwrap()
        .problems
        .concat();
    says(&problem, "without their keys");
    assert!(!problem.contains("min-replicas-to-write"), "{problem}");
}

#[test]
fn other_shards_go_on_only_without_full_coverage() {
    let [off, on] = ["no", "yes"].map(|value| {
        known(
            &without_m1(",fail"),
            &format!("cluster-require-full-coverage {value}"),
            &[],
        )
    });
    only_first_says(&off, &on, "does not stop the other shards");
}

#[test]
fn a_replica_without_a_link_is_down_only_if_the_bus_lacks_it_too() {
    let silent = with(&list(&[]), 4, |line| {
        line.replace(" connected", " disconnected")
    });
    let [silent, heard] =
        [silent, list(&[])].map(|text| known(&text, "", &[(1, "role:master\nconnected_slaves:0")]));
    only_first_says(&silent, &heard, "r1 is down");
}

#[test]
fn a_saved_busy_reply_counts_only_after_a_prompt() {
    let [reply, prose] = ["10.0.0.2:6379> info", "Yesterday we got:"].map(|before| {
        let mut material = Material::default();
        material.add("nodes.txt", &list(&[]));
        material.add(
            "reply.txt",
            &format!("{before}\nBUSY Redis is busy running a script.\n"),
        );
        material.sort(None).cluster
    });
    only_first_says(&reply, &prose, "A script blocks m2");
}

#[test]
fn a_node_that_loads_does_not_show_its_appendonly() {
    let [ready, loading] = [0, 1].map(|flag| {
        known(
            &list(&[]),
            "appendonly yes",
            &[(1, &format!("loading:{flag}\naof_enabled:0"))],
        )
    });
    only_first_says(&ready, &loading, "appendonly");
}

#[test]
fn a_forgotten_replica_gets_no_votes() {
    for (flag, words) in [("", "r1 cannot get the votes"), (",fail", "must meet it")] {
        let text = list(&[(1, flag)]);
        let [forgotten, listed] = [with(&text, 4, |_| String::new()), text.clone()]
            .map(|of_m2| cluster(&(seen_by(&text, 4) + &seen_by(&of_m2, 2))));
        only_first_says(&forgotten, &listed, words);
    }
}

#[test]
fn a_replica_that_confirms_nothing_is_not_in_sync() {
    let [silent, prompt] = [32, 1].map(|lag| {
        let info = format!("slave0:ip=10.0.0.4,port=6379,state=online,lag={lag}");
        known(&list(&[]), "", &[(1, &info), (4, "master_link_status:up")])
    });
    only_first_says(&silent, &prompt, "r1 is not in sync");
}

#[test]
fn only_the_master_can_rule_out_a_replica_that_all_nodes_have_forgotten() {
    let text = without_r1();
    let with_infos = |infos| known(&text, "min-replicas-to-write 1", infos);
    let counted = with_infos(&[(1, "min_slaves_good_slaves:0")]);
    only_first_says(
        &with_infos(&[]),
        &counted,
        "a replica runs that the list lacks",
    );
}

#[test]
fn two_masters_of_the_same_slots_in_a_cluster_check_are_named_and_give_a_valid_drill() {
    let master = |number: u8, slots: &str| {
        format!(
            "M: {} 192.0.2.{number}:6379\n   slots:[{slots}] (8192 slots) master\n",
            id(number)
        )
    };
    let text = [
        master(1, "0-8191"),
        master(2, "8192-16383"),
        master(3, "0-8191"),
    ]
    .concat();
    let examined = cluster(&text).examine("imported", &[]).unwrap();
    let mut titles = examined
        .diagnosis
        .warnings
        .iter()
        .map(|found| found.title.in_drill());
    assert!(
        titles.any(|title| title.contains("each say that they are the master of the same slots"))
    );
    redrill::Drill::parse(&examined.drill.text).unwrap();
}
