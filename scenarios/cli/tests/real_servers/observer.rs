//! What redrill concludes from outside agrees with what the servers say themselves.

use super::{Drill, KILL, command, other_server};

/// A fact of the event log, and the line that a server logs for it.
const FACTS: [(&str, &str); 7] = [
    (
        "partial-resync-done",
        "Successful partial resynchronization",
    ),
    ("full-resync-done", "sync: Finished with success"),
    ("marked-failing", "as failing (quorum reached)"),
    ("election-started", "Starting a failover election"),
    ("vote-granted", "Failover auth granted"),
    ("election-won", "Failover election won"),
    ("fail-cleared", "Clear FAIL state"),
];

#[track_caller]
fn assert_facts_are_logged(server: &str, config: &str) {
    let drill = Drill::new(&format!(
        "{config}{KILL}{}",
        command("m2", "CLIENT KILL TYPE replica")
    ));
    let done = drill.run(server, &[]);
    assert_eq!(done.code, 0, "{}{}", done.out, done.err);
    let events = drill.read("o/events.ndjson");
    for (fact, line) in FACTS {
        let count = |text: &str| events.matches(text).count();
        let logged = count(line);
        assert!(logged > 0, "{server}: {line}");
        assert_eq!(count(&format!("\"{fact}\"")), logged, "{server}: {fact}");
    }
}

#[test]
fn resyncs_marks_and_votes_are_those_in_the_logs_of_the_servers() {
    assert_facts_are_logged("redis-server", "");
}

#[test]
fn nodes_are_known_although_they_announce_another_address_to_clients() {
    if let Some(server) = other_server("v=9.1") {
        let drill = Drill::new(&format!(
            "cluster-announce-client-ipv4 = '127.0.0.99'\n{KILL}"
        ));
        let done = drill.run(&server, &["--set", "workload.clients=[]"]);
        assert_eq!(done.code, 0, "{}{}", done.out, done.err);
    }
}

#[test]
fn lost_writes_are_unknown_only_if_a_server_has_evicted_a_key() {
    let cache = |limit: &str| {
        let drill = Drill::new(&format!(
            "maxmemory = '{limit}'\nmaxmemory-policy = 'allkeys-lru'\n{KILL}"
        ));
        drill.ends_with(0, &["--set", "workload.value-size=50000"])
    };
    let (small, large) = (cache("3mb"), cache("1gb"));
    assert!(
        small.contains("lost: unknown servers evicted keys"),
        "{small}"
    );
    assert!(
        large.contains("lost: 0") && !large.contains("evicted"),
        "{large}"
    );
}
