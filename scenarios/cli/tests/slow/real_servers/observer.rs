//! What redrill concludes from outside agrees with what the servers say themselves.

use serde_json::Value;

use super::{Drill, KILL, other_server};
use crate::support::installed::needs;

/// Failovers of all kinds, both kinds of resync, a new node, a new address and a slot that moves.
const STEPS: &str = r#"step=[
    { at = "1s", crash = "m1", restart-after = "5s", address = "new" },
    { at = "1s", on = "m2", run = "CLIENT KILL TYPE replica" },
    { at = "8s", on = "r2", run = "CLUSTER FAILOVER" },
    { at = "9s", cut = "r3", for = "3s" },
    { at = "9s", on = "s1", run = "CLUSTER MEET {address:m3}" },
    { at = "14s", on = "s1", run = "CLUSTER REPLICATE {id:m3}" },
    { at = "15s", move-slots = { slots = "0", from = "r1", to = "m3" } },
    { at = "16s", on = "r3", run = "CLUSTER FAILOVER TAKEOVER" },
    { at = "17s", on = "r1", run = "CLUSTER BUMPEPOCH" },
]"#;

/// Which of the two may occur alone.
#[derive(Clone, Copy, PartialEq)]
enum Alone {
    Neither,
    /// Servers do not log each of them.
    Fact,
    /// The same. And a server logs a report again if it had expired, which is no new fact.
    Report,
    /// Servers log the same for other events.
    Line,
}

/// A fact with its reason, the field of the fact that the line has too, and the words of the line.
#[rustfmt::skip]
const LOGGED: &[(&str, &str, &[&str], Alone)] = &[
    ("started", "id", &["Node configuration loaded"], Alone::Neither),
    ("cluster-state", "", &["Cluster state changed"], Alone::Neither),
    ("address-updated", "node", &["Address updated for node"], Alone::Neither),
    ("possibly-failing", "node", &["possibly failing"], Alone::Fact),
    ("failure-reported", "by", &["as not reachable"], Alone::Report),
    ("failure-report-withdrawn", "by", &["is back online"], Alone::Fact),
    ("marked-failing", "node", &["(quorum reached)"], Alone::Neither),
    ("fail-received", "from", &["FAIL message received"], Alone::Neither),
    ("fail-cleared", "node", &["Clear FAIL state"], Alone::Neither),
    ("election-scheduled", "delay_ms", &["Start of election delayed"], Alone::Neither),
    ("election-started", "epoch", &["Starting a failover election"], Alone::Neither),
    ("vote-granted", "to", &["Failover auth granted"], Alone::Neither),
    ("vote-received", "", &["packet of type auth-ack"], Alone::Neither),
    ("election-won", "", &["Failover election won", "Taking over the"], Alone::Neither),
    ("failover-unable", "", &["Currently unable to failover"], Alone::Neither),
    ("manual-failover-accepted", "", &["request accepted", "Taking over the"], Alone::Neither),
    ("manual-failover-requested", "by", &["Manual failover requested by"], Alone::Neither),
    ("manual-failover-ready", "", &["manual failover can start"], Alone::Neither),
    ("role promoted", "", &["Setting secondary replication ID"], Alone::Neither),
    ("role slots-taken", "replica_of", &["Configuration change detected"], Alone::Neither),
    ("role sub-replica", "replica_of", &["I'm a sub-replica"], Alone::Neither),
    ("config-epoch election", "epoch", &["after successful failover"], Alone::Neither),
    ("config-epoch import", "", &["updated after importing slot"], Alone::Neither),
    ("config-epoch collision", "epoch", &["configEpoch collision"], Alone::Neither),
    ("config-epoch takeover", "epoch", &["New configEpoch set to"], Alone::Line),
    ("config-epoch bump", "epoch", &["New configEpoch set to"], Alone::Line),
    ("sync-started", "", &["Full resync from", "initialize RDB channel", "Successful partial resync"], Alone::Neither),
    ("full-resync-done", "", &["sync: Finished with success"], Alone::Neither),
    ("partial-resync-done", "", &["Successful partial resync"], Alone::Neither),
    ("master-link-lost", "", &["with master lost", "with primary lost"], Alone::Line),
];

/// Redis logs no line for these. They are copies of tables, packets and replies.
const NOT_LOGGED: &str = "config-epoch restored, current-epoch, keyspace, known-nodes, no-longer-possibly-failing, \
    node-added, packet-read, packet-sent, peer-config-epoch, peer-role, role operator, role start, service, \
    slot-migration, slots-owned, wrote";

/// The kind of a fact, with its reason where lines depend on that.
fn kind(event: &Value) -> Option<String> {
    Some(match event["fact"].as_str()? {
        fact @ ("role" | "config-epoch") => format!("{fact} {}", event["why"].as_str()?),
        fact => fact.to_owned(),
    })
}

/// Whether the node of a fact logs a line at that time, and with the same value.
fn is_same(fact: &Value, field: &str, line: &Value) -> bool {
    let at_us = |event: &Value| event["at_us"].as_u64().unwrap();
    let value = fact.get(field).map(|it| it.to_string().replace('"', ""));
    // Between a line and its effect, a server may save its state file.
    fact["on"] == line["node"]
        && at_us(fact).abs_diff(at_us(line)) < 50_000
        && value.is_none_or(|it| line["line"].as_str().unwrap().contains(&it))
}

#[track_caller]
fn assert_facts_are_logged(server: &str) {
    let drill = Drill::new("loglevel = 'debug'\n[cluster]\nspares = 1\n");
    let done = drill.run(server, &["--set", "duration=19s", "--set", STEPS]);
    assert_eq!(done.code, 0, "{}{}", done.out, done.err);
    let log = drill.read("o/events.ndjson");
    let events: Vec<Value> = Vec::from_iter(log.lines().map(|it| it.parse().unwrap()));
    let mut seen = 0;
    for (name, field, words, alone) in LOGGED {
        let has_words = |line: &str| words.iter().any(|it| line.contains(it));
        let lines = events
            .iter()
            .filter(|it| it["line"].as_str().is_some_and(has_words));
        let mut lines = Vec::from_iter(lines);
        let facts = Vec::from_iter(events.iter().filter(|it| kind(it).as_deref() == Some(name)));
        seen += usize::from(!facts.is_empty());
        for fact in &facts {
            match lines.iter().position(|line| is_same(fact, field, line)) {
                Some(index) => drop(lines.remove(index)),
                None => assert!(
                    matches!(alone, Alone::Fact | Alone::Report),
                    "{server} does not log {fact}"
                ),
            }
        }
        let is_renewal = |line: &Value| {
            let has = |it: &Value| {
                line["line"]
                    .as_str()
                    .unwrap()
                    .contains(it.as_str().unwrap())
            };
            facts
                .iter()
                .any(|it| it["on"] == line["node"] && has(&it["by"]) && has(&it["node"]))
        };
        lines.retain(|line| *alone != Alone::Report || !is_renewal(line));
        assert!(
            lines.is_empty() || *alone == Alone::Line,
            "{server}: no {name} for {lines:?}"
        );
    }
    assert!(
        seen + 3 >= LOGGED.len(),
        "{server}: only {seen} kinds of fact"
    );
    for kind in events.iter().filter_map(kind) {
        let mut listed = LOGGED.iter().map(|it| it.0).chain(NOT_LOGGED.split(", "));
        assert!(
            listed.any(|it| it == kind),
            "which line does {server} log for {kind}?"
        );
    }
    let is_about_itself = |it: &&Value| {
        let is_start = |start: &&Value| start["fact"] == "started" && start["on"] == it["on"];
        it["fact"] == "failure-reported"
            && events.iter().find(is_start).unwrap()["id"] == it["node"]
    };
    assert_eq!(events.iter().find(is_about_itself), None);
}

#[test]
fn the_facts_about_redis_7_are_those_in_its_log() {
    needs!(RedisServer);
    assert_facts_are_logged("redis-server");
}

#[test]
fn the_facts_about_redis_8_are_those_in_its_log() {
    other_server("v=8.8").inspect(|it| assert_facts_are_logged(it));
}

#[test]
fn the_facts_about_valkey_are_those_in_its_log() {
    other_server("v=9.1").inspect(|it| assert_facts_are_logged(it));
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
    needs!(RedisServer);
    let cache = |limit: &str| {
        let drill = Drill::new(&format!(
            "maxmemory = '{limit}'\nmaxmemory-policy = 'allkeys-lru'\n{KILL}"
        ));
        drill.ends_with(0, &["--set", "workload.value-size=50000"])
    };
    let (small, large) = (cache("4mb"), cache("1gb"));
    assert!(
        small.contains("Whether writes were lost is unknown: servers evicted keys"),
        "{small}"
    );
    assert!(
        large.contains("Nothing was lost") && !large.contains("evicted"),
        "{large}"
    );
}

#[test]
fn a_slot_that_its_owner_once_left_out_may_go_to_a_lower_epoch() {
    needs!(RedisServer);
    let step = |at: &str, on: &str, verb: &str| {
        format!("[[step]]\nat = '{at}'\non = '{on}'\nrun = 'CLUSTER {verb} 16000'\n")
    };
    let steps = [
        step("0s", "m3", "DELSLOTS"),
        step("1s", "m3", "ADDSLOTS"),
        "[[step]]\nat = '2s'\nstall = 'm3'\nfor = '800ms'\n".to_owned(),
        step("2100ms", "m1", "DELSLOTS"),
        step("2110ms", "m1", "ADDSLOTS"),
    ];
    let drill = Drill::new(&steps.concat());
    let done = drill.run("redis-server", &["--set", "duration=4s"]);
    assert!(!done.out.contains("BROKEN"), "{}", done.out);
    let moved = r#""epoch":1,"slots":[{"first":16000,"last":16000}],"why":"claimed-free""#;
    assert!(drill.read("o/events.ndjson").contains(moved));
}

#[test]
fn a_setslot_in_the_stream_of_a_replica_is_no_claim_of_the_new_owner() {
    let Some(server) = other_server("v=9.1") else {
        return;
    };
    let assigns = |at: &str, on: &str| {
        format!(
            "[[step]]\nat = '{at}'\non = '{on}'\nrun = 'CLUSTER SETSLOT 16000 NODE {{id:m1}}'\n"
        )
    };
    // For a while, m1 claims the slot with its low epoch, and hears no objection.
    let deaf = "[[step]]\nat = '0s'\ndegrade = { from = 'all', to = 'm1', delay = '+450ms' }\nport = 'bus'\nfor = '2s'\n";
    let drill = Drill::new(&[deaf, &assigns("500ms", "m1"), &assigns("850ms", "m2")].concat());
    let done = drill.run(&server, &["--set", "duration=3s", "--seed", "2"]);
    assert_eq!(done.code, 0, "{}{}", done.out, done.err);
}

const SNAPSHOT_DURING_IMPORT: &str = "
rdb-key-save-delay = 50000
[cluster]
masters = 2
replicas-per-master = 0
[[step]]
at = '2s'
load = { factor = 0 }
[[step]]
at = '2.1s'
run = 'CLUSTER MIGRATION IMPORT 8192 16000'
on = 'm1'
[[step]]
at = '2.6s'
run = 'BGSAVE'
on = 'm1'
[[step]]
at = '6s'
crash = 'm1'
restart-after = '100ms'
expect = 'no-failover'
";

#[test]
fn a_snapshot_with_a_part_of_an_import_explains_the_loss_of_the_rest() {
    let Some(server) = other_server("v=8.8") else {
        return;
    };
    let done = Drill::new(SNAPSHOT_DURING_IMPORT).run(&server, &[]);
    assert!(
        done.out.contains("lost 1.7 s of acknowledged writes (10)"),
        "{}",
        done.out
    );
    assert_eq!(done.code, 0, "{}", done.out);
}

#[test]
fn a_master_at_an_address_of_the_documentation_is_not_taken_for_a_program() {
    needs!(RedisServer);
    let drill = Drill::new(
        "[[step]]\nat = '5s'\nmove-slots = { slots = '0-999', from = 'm1', to = 'm2' }\n[cluster]\nnode = [
            { name = 'm1', address = '192.0.2.1:6379', slots = '0-999' },
            { name = 'm2', address = '192.0.2.2:6379', slots = '1000-16383' }]",
    );
    drill.ends_with(0, &[]);
    let log = drill.read("o/events.ndjson");
    let events = Vec::from_iter(
        log.lines()
            .map(|line| serde_json::from_str::<Value>(line).unwrap()),
    );
    let writes_on = |node: u64| {
        let own = events
            .iter()
            .filter(|event| event["fact"] == "wrote" && event["on"] == node);
        Vec::from_iter(own.map(|event| &event["write"]))
    };
    let moved = writes_on(1);
    assert!(writes_on(0).iter().any(|write| moved.contains(write)));
}
