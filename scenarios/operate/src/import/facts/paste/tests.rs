use proptest::prelude::*;
use redrill_node::NodeFlags;

use super::*;
use crate::import::tests::{id, list};

const CLUSTER_INFO: &str =
    "cluster_state:fail\ncluster_slots_assigned:16384\ncluster_slots_fail:5461\n";

fn sorted(text: &str) -> Sorted {
    let mut material = Material::default();
    material.add("paste", text);
    material.sort(None)
}

fn titles(text: &str) -> Vec<String> {
    let found = sorted(text).cluster.examine_replies();
    found
        .into_iter()
        .map(|diagnostic| diagnostic.title.in_drill())
        .collect()
}

fn prose() -> impl Strategy<Value = String> {
    proptest::sample::select(vec![
        String::new(),
        "```".to_owned(),
        "Our cluster is down: see below".to_owned(),
        "appendonly is what we use".to_owned(),
        "save us, please".to_owned(),
        "**Urgent:** the cluster is **down**".to_owned(),
        "masterauth is not set".to_owned(),
        "Yesterday it said cluster_state:ok".to_owned(),
        "10.0.0.2:6379> cluster nodes".to_owned(),
        format!("Node {} does not come back.", id(1)),
    ])
}

fn parts() -> Vec<String> {
    let info = format!(
        "# Server\nredis_version:7.2.4\nrun_id:{}\nrole:master\n",
        "f".repeat(40)
    );
    vec![
        list(&[(1, ",fail")]),
        CLUSTER_INFO.to_owned(),
        info,
        "cluster-node-timeout 2000\n".to_owned(),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn the_order_of_a_paste_and_its_prose_change_nothing(
        parts in Just(parts()).prop_shuffle(),
        between in proptest::collection::vec(prose(), 4),
        line_end in proptest::sample::select(vec!["\n", "\r\n", "\n> ", "\n\n"]),
    ) {
        let text: String = parts.iter().zip(between).map(|(part, prose)| format!("{part}{prose}\n")).collect();
        let Sorted { cluster, used, left_out, .. } = sorted(&text.replace('\n', line_end));
        prop_assert_eq!(&used[0].1, &[Part::List, Part::ClusterInfo, Part::Info, Part::Settings]);
        prop_assert!(left_out.is_empty() && cluster.doubts.is_empty());
        prop_assert_eq!(cluster.nodes.len(), 6);
        prop_assert_eq!(cluster.cluster_info.is_failed, Some(true));
        prop_assert_eq!(cluster.running("cluster-node-timeout").value(), Some("2000"));
        for name in ["appendonly", "save", "masterauth"] {
            prop_assert_eq!(cluster.running(name).value(), None, "{}", name);
        }
    }

    #[test]
    fn a_list_that_is_cut_within_its_last_line_is_used_but_gets_no_repair(cut in 8..100_usize) {
        let whole = list(&[(1, ",fail")]);
        let examined = sorted(&whole[..whole.len() - cut]).cluster.examine("cut", &[]).unwrap();
        prop_assert!(examined.diagnosis.is_partial && examined.repairs.is_empty());
        prop_assert_eq!(examined.diagnosis.warnings[0].severity, redrill_reports::diagnostics::Severity::Down);
    }
}

#[test]
fn only_a_whole_configuration_has_defaults() {
    let has_default = |text| sorted(text).cluster.running("appendonly").value() == Some("no");
    assert!(has_default("# ours\ncluster-enabled yes\n"));
    assert!(!has_default(
        "These are our main settings:\ncluster-enabled yes\n"
    ));
}

#[test]
fn replies_without_a_list_show_why_commands_are_refused_and_healthy_ones_show_nothing() {
    const MEMORY: &str = "maxmemory:1000\nmaxmemory_policy:noeviction\nused_memory";
    for (start, [bad, good], title) in [
        (
            "cluster_state:ok\ncluster_slots_fail",
            ["9", "0"],
            "The master of 9 slots",
        ),
        (
            "cluster_state:ok\ncluster_slots_assigned",
            ["16383", "16384"],
            "The node knows no owner for 1 slot",
        ),
        (
            "cluster_slots_pfail:10922\ncluster_state",
            ["fail", "ok"],
            "The node does not reach a majority",
        ),
        (
            "role:master\nrdb_last_bgsave_status",
            ["err", "ok"],
            "The last write to the disk",
        ),
        (
            "role:master\nloading",
            ["1", "0"],
            "The data are still loading",
        ),
        (
            "role:slave\nmaster_link_status",
            ["down", "up"],
            "A replica is not in sync",
        ),
        (
            "role:master\npaused_actions",
            ["write", "none"],
            "Clients are paused",
        ),
        (
            "used_memory:9\nmaxmemory:9\nmaxmemory_policy:volatile-lru\ndb0",
            ["keys=5,expires=0,avg_ttl=0", "keys=5,expires=5,avg_ttl=9"],
            "maxmemory is reached",
        ),
        (
            "role:master\nmin_slaves_good_slaves",
            ["0", "1"],
            "A master refuses writes",
        ),
        (MEMORY, ["1000", "900"], "maxmemory is reached"),
    ] {
        assert!(
            titles(&format!("{start}:{bad}\n"))[0].starts_with(title),
            "{title}"
        );
        assert!(titles(&format!("{start}:{good}\n")).is_empty(), "{title}");
    }
}

/// The start of a check that has reached only the replica of m1.
fn check(verdict: &str) -> String {
    format!(
        ">>> Performing Cluster Check\nS: {} 10.0.0.4:6379\n   slots: (0 slots) slave\n   replicates {}\n{verdict}\n",
        id(4),
        id(1)
    )
}

#[test]
fn a_list_and_a_cluster_check_count_together() {
    let (list, check) = (
        list(&[]),
        check(
            "[WARNING] Node 10.0.0.1:6379 has slots in migrating state 7,8.\n>>> Fixing open slot 7",
        ),
    );
    for text in [format!("{list}{check}"), format!("{check}{list}")] {
        for known in [
            sorted(&text).cluster,
            RealCluster::parse(&text, "paste").unwrap(),
        ] {
            assert_eq!(known.nodes.len(), 6);
            assert_eq!(known.check.open[0].slots.iter().collect::<Vec<_>>(), [8]);
        }
    }
}

#[test]
fn a_check_without_a_master_is_an_outage_only_if_it_says_so() {
    assert!(
        titles(&check("[ERR] Not all 16384 slots are covered by nodes."))[0]
            .contains("no master for some slots")
    );
    assert!(titles(&check("")).is_empty());
}

#[test]
fn a_failed_check_does_not_overrule_a_healthy_list() {
    let known =
        sorted(&(check("[ERR] Not all 16384 slots are covered by nodes.") + &list(&[]))).cluster;
    let diagnosis = known.diagnose(&[]).unwrap().diagnosis;
    assert_eq!(diagnosis.warnings.len(), 1);
    assert!(!diagnosis.is_unlike_its_drill);
}

#[test]
fn nofailover_in_a_check_is_no_failure() {
    let known =
        RealCluster::parse(&check("").replace("slave", "slave,nofailover"), "paste").unwrap();
    assert_eq!(
        known.nodes[0].flags,
        NodeFlags::REPLICA | NodeFlags::NOFAILOVER
    );
}

#[test]
fn a_password_keeps_its_asterisks() {
    let read = |password: &str| {
        let reply = format!("appendonly\nyes\nrequirepass\n{password}\nmasterauth\n{password}\n");
        let cluster = sorted(&(list(&[]) + &reply)).cluster;
        cluster.running("requirepass").value().map(str::to_owned)
    };
    assert_ne!(read("hun**ter"), read("hunter"));
    assert_ne!(read("**hunter**"), read("hunter"));
}

#[test]
fn a_paste_with_a_reply_or_a_setting_in_bold_is_refused_with_its_line() {
    for bold in [
        "**cluster_state:fail**",
        "role:**slave**",
        "appendonly **yes**",
        "**appendonly yes**",
    ] {
        let Sorted { used, left_out, .. } = sorted(&format!("{}{bold}\n", list(&[])));
        assert!(used.is_empty(), "{bold}");
        assert!(matches!(left_out[..], [LeftOut::Bold(_, 7)]), "{bold}");
    }
}

#[test]
fn a_config_set_in_the_slow_log_is_no_running_setting() {
    let raw = "6\n1799485613\n15495\nCONFIG\nSET\nappendonly\nno\n192.0.2.9:54518\n\n";
    let printed = "1) 1) (integer) 6\n   2) (integer) 1799485613\n   3) (integer) 15495\n   4) 1) \"config\"\n      \
                   2) \"set\"\n      3) \"appendonly\"\n      4) \"no\"\n   5) \"192.0.2.9:54518\"\n   6) \"\"\n";
    let of_hash = "7\n1799485613\n15495\nHSET\nuser:1\nappendonly\nno\n192.0.2.9:54518\n\n";
    for entry in [raw, printed, of_hash] {
        let cluster = sorted(&format!("{entry}cluster-node-timeout\n2000\n")).cluster;
        assert_eq!(cluster.running("appendonly").value(), None, "{entry}");
        assert_eq!(config_file::reply(entry), None, "{entry}");
        assert_eq!(
            cluster.running("cluster-node-timeout").value(),
            Some("2000")
        );
    }
}

#[test]
fn the_hash_of_a_script_in_the_slow_log_is_no_damaged_node() {
    let entry = format!(
        "505\n1799505938\n7408074\nevalsha\n{}\n1\nkey\n192.0.2.9:5\n\n",
        id(9)
    );
    for (text, nodes) in [
        (entry.clone(), 0),
        (list(&[]) + &entry, 6),
        (entry + &list(&[]), 6),
    ] {
        let sorted = sorted(&text);
        assert!(sorted.left_out.is_empty(), "{text}");
        assert_eq!(sorted.cluster.nodes().len(), nodes);
    }
}

#[test]
fn a_manifest_is_named_and_gives_no_setting() {
    let manifest =
        "apiVersion: v1\nkind: ConfigMap\ndata:\n  redis.conf: |\n    cluster-node-timeout 15000\n";
    let sorted = sorted(manifest);
    assert!(matches!(sorted.left_out[..], [LeftOut::Deployment(..)]));
    assert_eq!(
        sorted.cluster.next_start("cluster-node-timeout").value(),
        None
    );
}

#[test]
fn a_whole_check_with_a_migration_that_no_node_imports_is_an_outage() {
    let migrating = "[WARNING] Node 10.0.0.1:6379 has slots in migrating state 7.\n";
    let importing = "[WARNING] Node 10.0.0.2:6379 has slots in importing state 7.\n";
    let end = "[WARNING] The following slots are open: 7.\n";
    for (lines, is_down) in [
        (&[migrating, end][..], true),
        (&[migrating], false),
        (&[migrating, importing, end], false),
    ] {
        let known = sorted(&(list(&[]) + &check(&lines.concat()))).cluster;
        let outage = known.diagnose(&[]).unwrap().diagnosis.outage;
        let is_of_slot = outage
            .is_some_and(|outage| outage.code == redrill_reports::diagnostics::codes::OPEN_SLOTS);
        assert_eq!(is_of_slot, is_down, "{lines:?}");
    }
}

#[test]
fn other_replies_with_times_hide_no_later_line() {
    let of_call = "192.0.2.1:7000: 1799505938\n".repeat(3);
    for reply in ["1799505938\n7408\n", "fork\n1799505938\n25\n30\n", &of_call] {
        let text = format!("{}{reply}{CLUSTER_INFO}\n", list(&[]));
        assert_eq!(
            sorted(&text).used[0].1,
            [Part::List, Part::ClusterInfo],
            "{reply}"
        );
    }
}
