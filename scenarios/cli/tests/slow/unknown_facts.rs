//! What a rehearsal says if the next start differs from what runs, or if a fact is unknown.

use crate::support::{Done, one_line, redrill};

const AOF: &str = "config = { cluster-node-timeout = 2000, appendonly = 'yes' }\n";
const UNKNOWN_AOF: &str = "config = { cluster-node-timeout = 2000, appendonly = 'unknown' }\n";

/// The output has single spaces in place of line breaks.
fn rehearse(cluster: &str, options: &str) -> Done {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("mine.toml"), cluster).unwrap();
    let command = format!("rehearse mine.toml --seeds 1 --no-plan --details {options}");
    let mut done = redrill(folder.path(), &Vec::from_iter(command.split_whitespace()));
    done.out = one_line(&done.out);
    done
}

#[track_caller]
fn assert_says(done: &Done, code: i32, says: &[&str], never: &[&str]) {
    assert_eq!(done.code, code, "{}{}", done.out, done.err);
    for words in says {
        assert!(done.out.contains(words), "lacks {words}: {}", done.out);
    }
    for words in never {
        assert!(!done.out.contains(words), "says {words}: {}", done.out);
    }
}

#[test]
fn a_file_that_turns_on_appendonly_at_the_next_start_comes_first_and_loses_the_shard() {
    let cluster =
        "config = { cluster-node-timeout = 2000, save = '1 1' }\nnext-start.appendonly = 'yes'";
    let done = rehearse(cluster, "--expect loss<=10s");
    assert!(
        done.out
            .split("]: ")
            .nth(1)
            .unwrap()
            .starts_with("A restart changes appendonly on all nodes"),
        "{}",
        done.out
    );
    assert_says(
        &done,
        100,
        &["restarts at once (a whole shard)"],
        &["unknown"],
    );
}

#[test]
fn only_the_limit_that_depends_on_an_unknown_fact_is_unknown() {
    let done = rehearse(UNKNOWN_AOF, "--expect loss<=10s,outage<20s");
    let says = [
        "unknown: loss<=10s",
        "met: outage<20s",
        "a whole shard?",
        "If appendonly is on, no loss",
        "$ redis-cli",
    ];
    assert_says(&done, 103, &says, &[]);
}

#[test]
fn metrics_mark_an_assumed_value_and_lack_an_unknown_limit() {
    let done = rehearse(UNKNOWN_AOF, "--expect loss<=10s --format prometheus");
    let says = [
        "restarts at once\",state=\"assumed\"} +Inf",
        "unknown_facts 1",
    ];
    assert_says(&done, 103, &says, &["limit_met"]);
}

#[test]
fn a_fact_from_set_decides_the_limit_and_is_no_what_if() {
    let done = rehearse(
        UNKNOWN_AOF,
        "--expect loss<=10s --set config.appendonly=yes",
    );
    assert_says(&done, 0, &["met: loss"], &["unknown", "What if"]);
}

#[test]
fn a_fact_that_changes_nothing_is_not_shown() {
    let cluster = AOF.replace(" }", ", save = 'unknown' }");
    assert_says(
        &rehearse(&cluster, "--expect loss<=10s"),
        0,
        &[],
        &["unknown", "This holds if"],
    );
}

#[test]
fn an_unknown_node_timeout_neither_meets_nor_misses_a_time() {
    let cluster = AOF.replace("2000", "'unknown: 2000'");
    let done = rehearse(&cluster, "--expect outage<1s,outage<60s");
    assert_says(
        &done,
        103,
        &["unknown: outage<1s", "unknown: outage<60s"],
        &[],
    );
}

#[test]
fn files_that_may_end_with_a_container_are_tried_both_ways() {
    let done = rehearse(
        &format!("{AOF}next-start.files = 'unknown'"),
        "--expect outage<20s",
    );
    assert_says(&done, 103, &["If a node restarts without its files"], &[]);
}

#[test]
fn a_replica_without_data_is_named_and_never_promoted() {
    let done = rehearse(&format!("{AOF}cluster.replicas-have-data = 'no'"), "");
    assert_says(
        &done,
        0,
        &["r1 has never synced", "m1 is killed until back"],
        &["Promote"],
    );
}

#[test]
fn a_cache_loses_its_keys_in_a_rolling_restart_unless_each_master_fails_over_first() {
    let done = rehearse("config.cluster-node-timeout = 2000", "--expect loss<=10s");
    let says = [
        "all nodes restart in turn (a whole shard)",
        "failover first",
    ];
    assert_says(&done, 100, &says, &["failover first (", "…"]);
}

#[test]
fn a_master_does_not_wait_at_its_shutdown_for_a_replica_that_has_never_synced() {
    let done = rehearse(
        &format!("{AOF}cluster.replicas-have-data = 'no'"),
        "--expect outage<5s",
    );
    assert_says(&done, 100, &[], &["all nodes restart in turn ("]);
}

#[test]
fn a_limit_is_unknown_if_a_node_may_not_be_able_to_log_in() {
    let nodes = "cluster.node = [
        { name = 'm1', address = '10.0.0.1:6379', slots = '0-5460' },
        { name = 'm2', address = '10.0.0.2:6379', slots = '5461-10922' },
        { name = 'm3', address = '10.0.0.3:6379', slots = '10923-16383' },
        { name = 'r1', address = '10.0.0.4:6379', replica-of = 'm1' },
        { name = 'r2', address = '10.0.0.5:6379', replica-of = 'm2' },
        { name = 'r3', address = '10.0.0.6:6379', replica-of = 'm3' },
    ]";
    let cluster = format!("{AOF}{nodes}\ncluster.replica-login = 'unknown'");
    let limit = "--expect outage<20s";
    let says = [
        "unknown: outage<20s",
        "If the masters lack masterauth",
        "If a node cannot log in",
    ];
    assert_says(&rehearse(&cluster, limit), 103, &says, &[]);
    let known = format!("{limit} --set cluster.replica-login=works");
    assert_says(
        &rehearse(&cluster, &known),
        0,
        &["met: outage<20s"],
        &["masterauth"],
    );
}
