//! The diagnostics of logs, and the text between their lines.

use redrill_operate::incident::{IncidentError, Incidents, Knowledge, Logs, codes};
use redrill_reports::diagnostics::{Diagnostic, Severity};

use crate::incidents::{KILLED, PAUSED, assert_says, folder, of_nodes, read, said_about, written};

pub(crate) fn diagnostics(incidents: &Incidents) -> Vec<Diagnostic> {
    let worst = incidents
        .worst()
        .map(|index| incidents.explain(index).unwrap());
    worst.unwrap_or_else(|| incidents.overview()).diagnostics
}

fn headline(log: &str) -> Diagnostic {
    diagnostics(&of_nodes(&[log])).remove(0)
}

fn pasted(text: &str) -> Logs {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    Logs::read(&[file.path().to_owned()], None).unwrap()
}

const SERVES: &str = "0 M Ready to accept connections\n2 M Cluster state changed: ok";
const REPLACED: &str =
    "90 M Configuration change detected. Reconfiguring myself as a replica of ID2";

#[test]
fn the_manual_explains_each_code() {
    let page = std::fs::read_to_string(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../docs/reference/log-diagnostics.md"
    ))
    .unwrap();
    let headings: Vec<&str> = page
        .lines()
        .filter_map(|line| line.strip_prefix("## "))
        .collect();
    assert_eq!(headings, codes::ALL);
}

#[test]
fn a_replica_that_an_operator_has_emptied_is_no_master_whose_stop_is_an_outage() {
    let outages = |line: &str| {
        let log = format!(
            "0 S Ready to accept connections\n1 S Cluster state changed: ok\n60 S {line}\n\
             61 M Connection with master lost.\n90 M DB saved on disk\n120 M User requested shutdown...\n\
             121 M Redis is now ready to exit, bye bye...\n300 M Ready to accept connections\n\
             303 M Cluster state changed: ok"
        );
        of_nodes(&[&log]).worst().is_some()
    };
    assert!(outages("Failover election won: I'm the new master."));
    assert!(!outages("Cluster reset (user request from 'id=5')."));
    assert!(!outages(
        "Stop replication and turning myself into empty primary (request from 'id=5')."
    ));
}

#[test]
fn a_paused_master_gets_a_suspect_and_a_killed_one_does_not() {
    let [paused, killed] =
        [PAUSED, KILLED].map(|name| diagnostics(&read(&[folder(name)])).remove(0));
    assert_says(
        &paused.title.in_drill(),
        " s plus the node-timeout; suspect: its process",
    );
    assert_says(&paused.next_steps[0].commands[0], "SLOWLOG");
    assert_eq!(killed.code, codes::PROCESS_GONE);
    assert!(!killed.paragraph().in_drill().contains("did not die"));
}

#[test]
fn the_suspect_depends_on_when_the_master_noticed_that_it_was_alone() {
    let said = |lines: &str| headline(&format!("{SERVES}\n{lines}\n{REPLACED}"));
    for (second, suspect) in [
        // Its state can stay fail for 5 s after the cut.
        (70, "15.0 s plus the node-timeout; suspect: its network"),
        (88, "cannot tell"),
        (90, "suspect: its process"),
    ] {
        assert_says(
            &said(&format!("{second} M Cluster state changed: fail"))
                .title
                .in_drill(),
            suspect,
        );
    }
    let lost = "90 M Connection with replica 10.0.0.2:6379 lost.";
    assert_says(&said(lost).paragraph().in_drill(), "TAKEOVER");
    for reason in [
        "89 M Ready to accept connections",
        "85 M Ready to accept connections\n87 M Cluster state changed: ok",
        "88 S Failover election won",
        "89 M Manual failover requested by replica ID2.",
    ] {
        assert_ne!(
            said(&format!("{reason}\n{lost}")).code,
            codes::FAILOVER_WITHOUT_CRASH
        );
    }
}

#[test]
fn a_replica_that_becomes_master_without_an_election_proves_no_lost_quorum() {
    let said = |line: &str| {
        headline(&format!(
        "1 S Routine\n9 S {line}\n9 M Setting secondary replication ID to ID1, valid up to offset: 15. New replication ID is ID2
         9.1 M Cluster state changed: fail"))
    };
    assert_eq!(said("Routine").code, codes::CLUSTER_RESET);
    assert!(!said("Routine").paragraph().in_drill().contains("quorum"));
    assert_ne!(said("Failover election won").code, codes::CLUSTER_RESET);
}

#[test]
fn noauth_blames_masterauth_and_other_errors_do_not() {
    for (error, code) in [
        ("NOAUTH Authentication required.", codes::AUTH_FAILED),
        ("ERR", codes::STALE_REPLICA),
    ] {
        let found = headline(&format!(
            "1 S MASTER aborted replication with an error: {error}
             9 S Currently unable to failover: Disconnected from master for longer than allowed."
        ));
        assert_eq!(found.code, code);
        assert_says(&found.cautions[0].in_drill(), "do not force a failover");
    }
}

#[test]
fn a_process_crashes_once_and_its_report_says_nothing_about_the_log_level() {
    let crash = "M # ==> db.c:12 'key != NULL' is not true";
    let once = said_about(&format!("1 {crash}\n1.001 {crash}"));
    assert!(
        !once.contains("2 times") && !once.contains("loglevel"),
        "{once}"
    );
    let twice = said_about(&format!(
        "1 {crash}\n1.2 M # Server initialized\n1.4 {crash}"
    ));
    assert!(
        twice.contains("2 times") && twice.contains("loglevel"),
        "{twice}"
    );
}

#[test]
fn only_short_stops_of_equal_length_make_a_lost_majority_the_suspect() {
    let state = "M Cluster state changed:";
    let title = |end| {
        headline(&format!(
            "1 {state} fail\n1.5 {state} ok\n99 {state} fail\n{end} {state} ok"
        ))
        .title
        .in_drill()
    };
    assert_says(&title(99.5), "500 ms; suspect: it lost the majority");
    assert!(!title(99.8).contains("majority"));
}

#[test]
fn a_cluster_is_down_only_if_its_log_would_show_the_recovery() {
    let fails = "9 M # Cluster state changed: fail";
    assert_eq!(
        headline(&format!("{SERVES}\n{fails}")).severity,
        Severity::Down
    );
    assert_eq!(headline(fails).severity, Severity::Outage);
}

#[test]
fn other_text_keeps_its_line_numbers_and_has_no_crash_report() {
    let line = written("1 M Cluster state changed: fail");
    for end in ["=== REDIS BUG REPORT END.", "```", "This is the list:"] {
        let logs = pasted(&format!(
            "7000:Master\n{line}------ INFO OUTPUT ------\nrole:slave\n{end}\nrole:master\n"
        ));
        let other = &logs.other_text()[0];
        let lines: Vec<&str> = other.text.lines().collect();
        assert_eq!(lines[..4], ["7000:Master", "", "", ""]);
        assert_eq!((lines[5], other.log_lines), ("role:master", 1));
    }
    for text in ["role:master\n", "Hello, log\nrole:master\n"] {
        assert_eq!(pasted(text).other_text()[0].text, text);
    }
}

#[test]
fn a_paste_is_split_where_another_log_begins_and_not_at_each_comment() {
    let log = |number| {
        let text = std::fs::read_to_string(folder(KILLED).join(format!("n{number}.log"))).unwrap();
        text.split_inclusive('\n')
            .flat_map(|line| ["1", &line[line.find(':').unwrap()..]])
            .collect::<String>()
    };
    let explain = |text: String| {
        Incidents::of(pasted(&text), &Knowledge::default())
            .unwrap()
            .explain(0)
            .unwrap()
    };
    let all = explain([0, 1, 2, 3, 4, 5].map(log).join("And the next one\n"));
    assert_says(
        &all.explanations[0],
        "Shard part-2 was down for at least 7.04 s",
    );
    for one in [
        log(4).replace('\n', "\nThen I saw this:\n"),
        [4, 4].map(log).join("Again\n"),
    ] {
        assert_says(&explain(one).basis, "of 1 node (");
    }
}

#[test]
fn messages_without_a_time_are_shown_but_prose_is_no_log() {
    let error = |text| Incidents::of(pasted(text), &Knowledge::default()).unwrap_err();
    assert_says(
        &error("# Failover election won: I'm the new master.").to_string(),
        "A node took over",
    );
    assert!(matches!(
        error("We had a failover."),
        IncidentError::NoServer
    ));
}

fn has_problem(logs: &[&str]) -> bool {
    diagnostics(&of_nodes(logs))
        .iter()
        .any(|found| found.severity.is_problem())
}

#[test]
fn only_the_shutdown_of_a_master_is_a_problem() {
    assert!(has_problem(&["10 M # Redis is now ready to exit"]));
    assert!(!has_problem(&["10 S # Redis is now ready to exit"]));
}

#[test]
fn a_node_that_fails_alone_and_is_shut_down_has_been_removed() {
    let removed =
        format!("{SERVES}\n30 M # Cluster state changed: fail\n35 M # Redis is now ready to exit");
    let [one, other] = [
        "23 M Cluster state changed: ok",
        "24 M Cluster state changed: ok",
    ];
    assert!(!has_problem(&[&removed, one, other]));
    assert!(has_problem(&[&removed]));
    assert!(has_problem(&[
        &removed,
        one,
        "40 M Marking node ID1 as failing (quorum reached)."
    ]));
}

#[test]
fn a_replica_that_migrates_and_wins_has_the_keys_only_after_a_sync() {
    let warns = |between| {
        let log = format!(
            "1 S Routine\n10 S # Migrating to orphaned master ID2\n20 S {between}\n21 S # Failover election won"
        );
        diagnostics(&of_nodes(&[&log])).iter().any(|found| {
            found
                .paragraph()
                .in_drill()
                .contains("only copy of its keys")
        })
    };
    assert!(warns("Routine"));
    assert!(!warns("MASTER <-> REPLICA sync: Finished with success"));
}

#[test]
fn the_data_files_of_a_server_are_not_read() {
    let line = written("1 M Cluster state changed: fail");
    let lines = |start: &str| pasted(&format!("{start}\n{line}")).other_text()[0].log_lines;
    for start in ["REDIS0010", "VALKEY080", "*2\r\n$6\r", "#TS:1799492382\r"] {
        assert_eq!(lines(start), 0, "{start}");
    }
    for start in ["REDIS 7 is down", "*2 nodes* are down", "VALKEY9 log:"] {
        assert_eq!(lines(start), 1, "{start}");
    }
}

#[test]
fn a_failed_snapshot_is_ended_by_bgsave_and_a_failed_append_is_not() {
    let has_bgsave = |line: &str| {
        let found = headline(&format!("{SERVES}\n9 M {line}"));
        assert_eq!(found.code, codes::SAVE_FAILED);
        found.next_steps[0].action.in_drill().contains("BGSAVE")
    };
    assert!(has_bgsave("Background saving error"));
    assert!(!has_bgsave("Error writing to the AOF file: No space left"));
}

#[test]
fn a_paste_of_klog_lines_shows_the_refused_vote_and_lacks_no_log() {
    let id = "2".repeat(40);
    let master = format!(
        "The primary:
         61 I0304 11:20:10.298611 14:M Failover auth denied to {id} (): can't vote about this primary before 3997 milliseconds
         70 W0304 11:20:15.301204 14:M Manual failover timed out.\n"
    );
    let replica = "The replica:
        216 I0304 11:20:10.298110 14:S Starting a failover election for epoch 12, node config epoch is 10
        218 I0304 11:20:14.310022 14:S Currently unable to failover: Failover attempt expired.\n";
    let said = |text: &str| {
        let incidents = Incidents::of(pasted(text), &Knowledge::default()).unwrap();
        diagnostics(&incidents)[0].paragraph().in_drill()
    };
    let both = said(&(master + replica));
    assert_says(&both, "At 11:20:10.298, part-1 refused to vote");
    assert!(!both.contains("would decide") && !both.contains("bus port"));
    let alone = said(replica);
    assert_says(&alone, "The logs of a master and of its replicas together");
    assert_says(&alone, "bus port");
}
