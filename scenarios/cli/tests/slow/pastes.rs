//! Commands take what people have at hand: a list of nodes instead of a drill, and a packed event log.

use std::io::Write;

use flate2::{Compression, write::GzEncoder};

use crate::support::{redrill, redrill_with_scripts};

/// 10.0.0.4 has replaced 10.0.0.1.
const AFTER_A_FAILOVER: &str = "\
aaaa... 10.0.0.1:6379@16379 master,fail - 1 1 1 disconnected
bbbb... 10.0.0.2:6379@16379 myself,master - 0 9 2 connected 5461-10922
cccc... 10.0.0.3:6379@16379 master - 0 9 3 connected 10923-16383
dddd... 10.0.0.4:6379@16379 master - 0 9 7 connected 0-5460
eeee... 10.0.0.5:6379@16379 slave bbbb... 0 9 2 connected
ffff... 10.0.0.6:6379@16379 slave cccc... 0 9 3 connected
";

fn folder_with(list: &str) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("nodes.txt"), list).unwrap();
    std::fs::write(
        folder.path().join("redis.conf"),
        "cluster-node-timeout 2000\nappendonly yes",
    )
    .unwrap();
    folder
}

#[test]
fn check_takes_a_list_of_nodes() {
    let folder = folder_with(AFTER_A_FAILOVER);
    let done = redrill(
        folder.path(),
        &["check", "nodes.txt", "--config", "redis.conf", "--details"],
    );
    assert_eq!(done.code, 0, "{}", done.err);
    // The details list the names in the drill, where the old master must be a replica.
    assert!(
        done.out.contains("10.0.0.4:6379 has no replica")
            && done.out.contains("m1 is 10.0.0.4:6379")
            && !done.out.contains("m4"),
        "{}",
        done.out
    );
}

#[test]
fn check_does_not_take_an_empty_list_for_a_healthy_cluster() {
    let done = redrill(folder_with("").path(), &["check", "nodes.txt"]);
    assert_eq!(done.code, 3, "{}", done.out);
}

#[test]
fn only_a_node_that_reaches_no_other_is_asked_about_new_addresses() {
    let without_masters = AFTER_A_FAILOVER.replace(" master - 0", " master,fail? - 0");
    let alone = without_masters.replace("slave", "slave,fail?");
    for (list, is_told) in [(alone, true), (without_masters, false)] {
        let done = redrill_with_scripts(
            folder_with(&list).path(),
            &["import", "nodes.txt", "--config", "redis.conf"],
        );
        for words in ["run at new addresses", "reaches no other node"] {
            assert_eq!(done.err.contains(words), is_told, "{}", done.err);
        }
    }
}

#[test]
fn two_nodes_that_claim_the_same_slots_get_a_warning() {
    let of = |list: &str, address| {
        list.replace("myself,", "")
            .replace(address, &format!("{address}myself,"))
    };
    let before = AFTER_A_FAILOVER
        .replace(
            "master - 0 9 7 connected 0-5460",
            "slave aaaa... 0 9 1 connected",
        )
        .replace(
            "master,fail - 1 1 1 disconnected",
            "master - 0 9 1 connected 0-5460",
        );
    for (observer, is_split) in [("1:6379@16379 ", true), ("2:6379@16379 ", false)] {
        let lists = of(&before, observer) + &of(AFTER_A_FAILOVER, "4:6379@16379 ");
        let done = redrill(folder_with(&lists).path(), &["import", "nodes.txt"]);
        assert_eq!(done.err.contains("each say"), is_split, "{}", done.err);
    }
}

#[test]
fn only_a_rehearsal_without_a_file_assumes_the_next_start() {
    let folder = tempfile::tempdir().unwrap();
    for next in ["unknown", "no"] {
        let drill = format!("config.cluster-node-timeout = 1000\nnext-start.appendonly = '{next}'");
        std::fs::write(folder.path().join("mine.toml"), drill).unwrap();
        let done = redrill(
            folder.path(),
            &[
                "rehearse",
                "mine.toml",
                "--no-plan",
                "--details",
                "--seeds",
                "1",
            ],
        );
        assert_eq!(
            done.out.contains("Apart from appendonly"),
            next == "unknown",
            "{}",
            done.out
        );
    }
}

#[test]
fn check_names_a_cut_slot_range() {
    let folder = folder_with(&AFTER_A_FAILOVER.replace("0-5460", "0-546"));
    let done = redrill(folder.path(), &["check", "nodes.txt"]);
    assert_eq!(done.code, 3);
    assert!(done.err.contains("cluster_slots_assigned"), "{}", done.err);
    assert!(!done.err.contains("ADDSLOTS"), "{}", done.err);
}

#[test]
fn a_plan_starts_a_former_master_and_confirms_its_shard() {
    let folder = folder_with(AFTER_A_FAILOVER);
    let done = redrill(
        folder.path(),
        &[
            "rehearse",
            "nodes.txt",
            "--config",
            "redis.conf",
            "--seeds",
            "1",
            "--out",
            "out",
        ],
    );
    let plan = std::fs::read_to_string(folder.path().join("out/plan.sh")).expect(&done.err);
    assert!(
        plan.contains("--until \"follows ") && !plan.contains("REPLICATE"),
        "{plan}"
    );
}

#[test]
fn replay_reads_gzip_unless_it_is_cut() {
    let folder = tempfile::tempdir().unwrap();
    let run = |arguments: &[&str]| redrill(folder.path(), arguments);
    run(&["run", "kill-master", "--seed", "1", "--out", "out"]);
    let log = folder.path().join("out/events.ndjson");
    let expected = run(&["replay", "out"]).out;
    let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
    gzip.write_all(&std::fs::read(&log).unwrap()).unwrap();
    let packed = gzip.finish().unwrap();
    std::fs::remove_file(&log).unwrap();
    std::fs::write(log.with_extension("ndjson.gz"), &packed).unwrap();
    let done = run(&["replay", "out"]);
    assert_eq!(done.code, 0, "{}", done.err);
    assert_eq!(done.out.lines().next(), expected.lines().next());
    std::fs::write(log.with_extension("ndjson.gz"), &packed[..packed.len() - 4]).unwrap();
    assert_eq!(run(&["replay", "out"]).code, 3);
}
