//! What the logs say about a master that starts again.

use redrill_operate::incident::codes;

use crate::incidents::{assert_says, of_nodes};
use crate::log_diagnostics::diagnostics;

const SERVES: &str = "0 M Node configuration loaded, I'm ID1\n0 M Ready to accept connections\n\
                      2 M Cluster state changed: ok\n";
const SHUTS_DOWN: &str = "50 M User requested shutdown...\n";
const SAVES: &str = "50 M DB saved on disk\n";
const SYNCS_AOF: &str = "50 M Calling fsync() on the AOF file.\n";
const ENDS: &str = "50 M Redis is now ready to exit, bye bye...\n";

const NEW_AOF: &str = "Creating AOF base file appendonly.aof.1.base.rdb on server start";
const LOADS_AOF: &str = "DB loaded from append only file: 0.001 seconds";
const LOADS_SNAPSHOT: &str = "DB loaded from disk: 0.001 seconds";

struct Said {
    cautions: String,
    first_step: String,
}

fn restarted(before: &[&str], loading: &str, later: &str) -> Said {
    let log = format!(
        "{SERVES}{}60 M Node configuration loaded, I'm ID1\n60.1 M {loading}\n\
         60.2 M Ready to accept connections\n62.2 M Cluster state changed: ok\n{later}",
        before.concat()
    );
    let outage = diagnostics(&of_nodes(&[&log])).remove(0);
    let cautions = outage.cautions.iter().map(|caution| caution.in_drill());
    Said {
        cautions: cautions.collect(),
        first_step: outage.next_steps[0].action.in_drill(),
    }
}

#[test]
fn the_first_step_is_to_copy_a_file_that_was_not_loaded() {
    let saved = [SHUTS_DOWN, SAVES, ENDS];
    for (before, loading, file) in [
        (saved, NEW_AOF, "dump.rdb"),
        (saved, LOADS_AOF, "dump.rdb"),
        (saved, "Server initialized", "dump.rdb"),
        (
            [SHUTS_DOWN, SYNCS_AOF, ENDS],
            LOADS_SNAPSHOT,
            "appendonlydir",
        ),
    ] {
        let said = restarted(&before, loading, "");
        assert_says(&said.first_step, file);
        assert!(!said.cautions.contains("lost"), "{}", said.cautions);
    }
}

#[test]
fn nothing_is_to_be_copied_if_the_newest_file_was_loaded_or_is_overwritten() {
    let both = [SHUTS_DOWN, SYNCS_AOF, SAVES, ENDS];
    for loading in [LOADS_AOF, LOADS_SNAPSHOT] {
        let said = restarted(&both, loading, "");
        assert!(!said.first_step.contains("Copy") && !said.cautions.contains("may still"));
    }
    let said = restarted(
        &[SHUTS_DOWN, SAVES, ENDS],
        NEW_AOF,
        "120 M DB saved on disk",
    );
    assert_says(&said.cautions, "At 00:02:00.000 it wrote a new snapshot");
    assert!(!said.first_step.contains("Copy"));
}

#[test]
fn a_server_that_has_stopped_appending_since_its_start_has_ignored_its_snapshot() {
    let appended = format!("3 M {NEW_AOF}\n");
    let said = restarted(&[&appended, SHUTS_DOWN, SAVES, ENDS], LOADS_AOF, "");
    assert_says(&said.first_step, "dump.rdb");
}

#[test]
fn after_a_kill_only_a_start_from_a_snapshot_shows_that_a_server_did_not_append() {
    let saves = "40 M Background saving terminated with success\n";
    let from_snapshot = format!("3 M {LOADS_SNAPSHOT}\n");
    let rewrites = "20 M Background AOF rewrite finished successfully\n";
    let cases: [(&[&str], bool); 3] = [
        (&[saves], false),
        (&[&from_snapshot, rewrites, saves], false),
        (&[&from_snapshot, saves], true),
    ];
    for (before, is_ignored) in cases {
        let said = restarted(before, LOADS_AOF, "");
        assert_eq!(
            said.first_step.contains("dump.rdb"),
            is_ignored,
            "{before:?}"
        );
    }
}

#[test]
fn a_replica_that_stopped_before_its_master_restarted_empty_is_to_stay_stopped() {
    let master = format!(
        "{SERVES}10 M Replica 10.0.0.2:6379 asks for synchronization\n\
         10 M Full resync requested by replica 10.0.0.2:6379\n\
         60 M Node configuration loaded, I'm ID1\n60.2 M Ready to accept connections\n\
         62.2 M Cluster state changed: ok\n"
    );
    let replica = "9 S Configuration change detected. Reconfiguring myself as a replica of ID1\n\
                   10 S MASTER <-> REPLICA sync: Finished with success\n\
                   40 S Redis is now ready to exit, bye bye...\n";
    let is_held = |later: &str| {
        let all = diagnostics(&of_nodes(&[&master, &format!("{replica}{later}")]));
        let mut steps = all.iter().flat_map(|found| &found.next_steps);
        steps.any(|step| step.action.in_drill().contains("do not start n1"))
    };
    assert!(is_held(""));
    assert!(!is_held(
        "70 S MASTER <-> REPLICA sync: Finished with success"
    ));
}

#[test]
fn writes_of_a_replaced_master_are_called_lost_only_if_it_has_run_since() {
    let replica = "9 S Configuration change detected. Reconfiguring myself as a replica of ID1
        50 S Connection with master lost.
        55 S FAIL message received from ID2 about ID1
        55.1 S Start of election delayed for 700 milliseconds (rank #0, offset 9).
        55.8 S Failover election won: I'm the new master.\n";
    let is_lost = |later: &str| {
        let outage = diagnostics(&of_nodes(&[&format!("{SERVES}{later}"), replica])).remove(0);
        let mut cautions = outage.cautions.iter();
        cautions.any(|caution| caution.in_drill().contains("they are lost."))
    };
    assert!(!is_lost(""));
    assert!(is_lost(
        "70 M Node configuration loaded, I'm ID1\n70 M Ready to accept connections"
    ));
}

#[test]
fn a_refused_request_ties_a_replica_to_a_master_whose_log_begins_at_its_restart() {
    let replica = "59 S Connection with master lost.
        59 S Reconnecting to MASTER 10.0.0.1:6379
        59 S Error condition on socket for SYNC: Connection refused
        60.5 S Connecting to MASTER 10.0.0.1:6379
        60.5 S Trying a partial resynchronization (request ID2:77).
        60.5 S PSYNC is not possible, initialize RDB channel.
        60.6 S MASTER <-> REPLICA sync: Finished with success";
    let outages = |refused_at: &str| {
        let master = format!(
            "60 M Node configuration loaded, I'm ID1\n60 M {LOADS_SNAPSHOT}\n60 M Ready to accept connections\n\
             {refused_at} M Partial resynchronization not accepted: Replication ID mismatch (Replica asked for 'ID2')\n\
             62.1 M Cluster state changed: ok"
        );
        of_nodes(&[&master, replica]).outages().len()
    };
    assert_eq!(outages("60.5"), 1);
    assert_eq!(outages("62"), 0);
}

#[test]
fn a_new_server_is_a_suspect_only_if_it_starts_after_the_end_of_a_master_and_stays_alone() {
    let replica = "50 S Connection with master lost.
        50 S Reconnecting to MASTER 10.0.0.1:6379
        50 S Error condition on socket for SYNC: Connection refused
        55 S FAIL message received from ID2 about ID1
        55.1 S Start of election delayed for 700 milliseconds (rank #0, offset 9).
        55.8 S Failover election won: I'm the new master.\n";
    let suspect = |start: u32, own: &str, of_replica: &str| {
        let new = format!(
            "{start} M No cluster configuration found, I'm ID3\n{start} M Ready to accept connections\n{own}"
        );
        let all = diagnostics(&of_nodes(&[&new, &format!("{replica}{of_replica}")]));
        let mut lost = all.into_iter();
        lost.find(|found| found.code == codes::NODES_CONF_LOST)
    };
    let found = suspect(53, "", "").unwrap().paragraph().in_drill();
    assert_says(
        &found,
        "n0 started without nodes.conf; suspect: it replaces",
    );
    assert_says(&found, "No line shows that n1 has a replica");

    let is_back = "70 M Clear FAIL state for node ID1: master without slots is reachable again.";
    assert!(suspect(10, "", "").is_none());
    assert!(suspect(53, "70 M Cluster state changed: ok", "").is_none());
    assert!(suspect(53, "", is_back).is_none());
}
