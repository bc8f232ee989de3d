//! The facts that are still true at the end of a log.

use redrill_operate::incident::{LastFact, NodeFact};
use redrill_sim::server_lines::words::Ending;

use crate::incidents::{of_nodes, read, written};

const TOO_OLD: &str = "10 S Currently unable to failover: Disconnected from master for too long";
const SYNCS: &str = "20 S MASTER <-> REPLICA sync: Finished with success";
const CRASHES: &str = "10 M # Redis 7.4.7 crashed by signal: 11";
const HAS_KEYS: &str = "10 S Done loading RDB, keys loaded: 5, keys expired: 0.";
const SERVES: &str = "23 M Cluster state changed: ok";

fn start(second: u32, loads: &[&str]) -> String {
    let first = [
        "oO0OoO0OoO0Oo Redis is starting",
        "monotonic clock: POSIX clock_gettime",
        "Node configuration loaded, I'm ID1",
    ];
    let texts = [&first, loads, &["Ready to accept connections"]].concat();
    let lines: Vec<_> = texts
        .iter()
        .map(|text| format!("{second} M {text}"))
        .collect();
    lines.join("\n")
}

/// The log of the node `ID1`, from its first start on.
fn log(lines: &[&str]) -> String {
    format!("{}\n{}", start(0, &[]), lines.join("\n"))
}

fn facts(lines: &[&str]) -> Vec<LastFact> {
    let found = of_nodes(&[&log(lines)]).last_moment();
    found.iter().map(|found| found.fact).collect()
}

#[track_caller]
fn assert_lasts_until(line: &str, fact: LastFact, ends: &[&str]) {
    assert_eq!(facts(&[line, "11 S Routine"]), [fact]);
    for end in ends.iter().chain([&start(20, &[]).as_str()]) {
        assert_eq!(facts(&[line, end]), [], "{end}");
    }
}

#[test]
fn data_are_too_old_until_a_sync_or_an_election() {
    let ends = [
        SYNCS,
        "20 S Failover election won",
        "20 S Failover election w",
        "20 S Starting a failover election for epoch 7.",
    ];
    assert_lasts_until(TOO_OLD, LastFact::DataTooOld, &ends);
}

#[test]
fn a_password_is_refused_until_the_master_sends_its_data() {
    let ends = [SYNCS, "20 S Full resync from master: ID2:0"];
    assert_lasts_until(
        "10 S # Unable to AUTH to MASTER: -WRONGPASS",
        LastFact::PasswordRefused,
        &ends,
    );
}

#[test]
fn a_process_has_ended_until_any_log_shows_that_the_node_runs() {
    assert_lasts_until(
        CRASHES,
        LastFact::Ended(Ending::Signal(11)),
        &[SERVES, "900 M Routine"],
    );
    assert_lasts_until(
        "10 M # Redis is now ready to exit",
        LastFact::Ended(Ending::InOrder),
        &[],
    );
    let peer = "30 M Clear FAIL state for node ID1: replica is reachable again.";
    assert_eq!(of_nodes(&[&log(&[CRASHES]), peer]).last_moment(), []);

    let file = tempfile::NamedTempFile::new().unwrap();
    let other_process = written(SERVES).replace("1:M", "2:M");
    std::fs::write(&file, written(&log(&[CRASHES])) + &other_process).unwrap();
    assert_eq!(read(&[file.path().to_owned()]).last_moment(), []);
}

#[test]
fn the_end_of_a_child_or_of_a_second_process_is_not_that_of_the_node() {
    assert_eq!(facts(&[&CRASHES.replace(" M ", " C ")]), []);
    assert_eq!(
        facts(&[
            "10 C oO0OoO0OoO0Oo Redis is starting",
            "10 M # Failed listening on port 6379"
        ]),
        []
    );
}

#[test]
fn a_master_started_empty_if_it_had_keys_and_loaded_none() {
    let empty = start(20, &[]);
    assert_eq!(facts(&[HAS_KEYS, &empty, SERVES]), [LastFact::StartedEmpty]);
    assert_eq!(facts(&[&empty, SERVES]), [], "it never had keys");
    assert_eq!(facts(&[HAS_KEYS, &empty]), [], "it may be a replica");
    assert_eq!(facts(&[HAS_KEYS, &empty, SERVES, "30 S Routine"]), []);
    for loads in [
        &["DB loaded from disk: 0.1 seconds"][..],
        &["DB loaded fr"],
        &[
            "Done loading RDB, keys loaded: 0, keys expired: 0.",
            "DB loaded from append only file: 0.1 seconds",
        ],
    ] {
        assert_eq!(
            facts(&[HAS_KEYS, &start(20, loads), SERVES]),
            [],
            "{loads:?}"
        );
    }
}

#[test]
fn an_emptied_replica_shows_that_the_shard_had_data() {
    let master = log(&[
        &start(20, &[]),
        "21 M Replication backlog created, my new replication IDs are 'ID3' and '0'",
    ]);
    let replica = "21 S Connecting to MASTER 10.0.0.1:6379
        21 S Trying a partial resynchronization (request ID2:746).
        21 S Full resync from master: ID3:0
        21 S Done loading RDB, keys loaded: 0, keys expired: 0.";
    let [found]: [NodeFact; 1] = of_nodes(&[&master, replica])
        .last_moment()
        .try_into()
        .unwrap();
    assert_eq!(found.fact, LastFact::StartedEmpty);
    assert_eq!(found.id.to_string(), "1".repeat(40));
    let new_replica = replica.replace(":746", ":1");
    assert_eq!(of_nodes(&[&master, &new_replica]).last_moment(), []);
}

#[test]
fn a_log_without_an_id_or_without_notices_gives_no_fact() {
    assert_eq!(of_nodes(&[TOO_OLD]).last_moment(), []);
    let warnings = log(&[TOO_OLD])
        .replace(" M ", " M # ")
        .replace(" S ", " S # ");
    assert_eq!(of_nodes(&[&warnings]).last_moment(), []);
}

#[test]
fn saves_fail_until_one_works() {
    assert_lasts_until(
        "10 M # Background saving error",
        LastFact::SaveFails,
        &["20 M DB saved on disk"],
    );
}
