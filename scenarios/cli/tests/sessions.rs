//! A `session` sends its commands on one connection.

use crate::support::redrill;

/// The exit code and the words of a run with this session on the only node, and its event log. `GET a` follows at 2 s.
fn run(session: &str, more: &[&str]) -> (i32, String) {
    let folder = tempfile::tempdir().unwrap();
    let drill = format!(
        "duration = '3s'\nworkload.clients = []\ncluster = {{ masters = 1, replicas-per-master = 0 }}\n\
         config.requirepass = 'secret'\n\
         [[step]]\nat = '2s'\nrun = 'GET a'\non = 'm1'\n[[step]]\nat = '1s'\non = 'm1'\n{session}"
    );
    std::fs::write(folder.path().join("d.toml"), drill).unwrap();
    let done = redrill(
        folder.path(),
        &[&["run", "d.toml", "--out", "o"], more].concat(),
    );
    let log = std::fs::read_to_string(folder.path().join("o/events.ndjson"));
    (done.code, done.out + &done.err + &log.unwrap_or_default())
}

#[test]
fn a_transaction_takes_effect_only_if_its_session_has_sent_exec() {
    for world in [["--world", "event"], ["--world", "turmoil"]] {
        for (lasts, reply) in [("900ms", "done"), ("1500ms", "(nil)")] {
            let session = format!("session = \"MULTI\\nSET a done\\n\\nEXEC\"\nfor = '{lasts}'");
            let (code, said) = run(&session, &world);
            let wanted = format!(r#""command":"GET a","reply":"{reply}""#);
            assert!(code == 0 && said.contains(&wanted), "{said}");
        }
    }
}

#[test]
fn a_session_ends_with_its_connection_and_the_run_is_inconclusive() {
    let (code, said) = run(
        "session = \"MULTI\\nQUIT\\nSET a done\"\nfor = '500ms'",
        &[],
    );
    assert!(
        said.contains(r#""command":"GET a","reply":"(nil)""#),
        "{said}"
    );
    assert!(
        code == 103 && said.contains("the connection to m1 ended before `SET a done`"),
        "{said}"
    );
}

#[test]
fn a_session_with_a_node_that_is_down_makes_the_run_inconclusive() {
    let (code, said) = run(
        "session = 'PING'\n[[step]]\nat = '500ms'\ncrash = 'm1'\nrestart-after = '1s'",
        &[],
    );
    assert!(code == 103 && said.contains("m1 does not run"), "{said}");
}

#[test]
fn a_line_with_an_open_quote_is_refused() {
    let (_, said) = run("session = \"PING\\nECHO 'a\"", &[]);
    assert!(
        said.contains("quotes do not match in a line of a session"),
        "{said}"
    );
    let (_, said) = run("run = \"ECHO 'a\"", &[]);
    assert!(said.contains("quotes do not match in a command"), "{said}");
}

#[test]
fn the_event_log_has_the_session_and_each_command_that_may_change_the_cluster_or_its_keys() {
    let (_, said) = run("session = \"PING\\nSET spare:a 1\\nFLUSHALL\"", &[]);
    assert!(
        said.contains(r#""command":"FLUSHALL","reply":"not read""#),
        "{said}"
    );
    assert!(said.contains("in a session: PING; SET spare:a 1; FLUSHALL"));
    assert_eq!(said.matches("not read").count(), 1);
}

#[test]
fn a_session_that_outlasts_the_drill_makes_the_run_inconclusive() {
    let (code, said) = run("session = \"PING\\nECHO late\"\nfor = '5s'", &[]);
    assert!(
        code == 103 && said.contains("the drill ended before `ECHO late`"),
        "{said}"
    );
}

#[test]
fn a_session_with_a_password_is_refused_without_showing_it() {
    for session in [
        "\"PING\\nAUTH hunter2\"",
        "\"\"\"\nPING\nAUTH hunter2\n\"\"\"",
    ] {
        let (_, said) = run(&format!("session = {session}"), &[]);
        assert!(said.contains("a session cannot have a password"), "{said}");
        assert!(!said.contains("hunter2"), "{said}");
    }
    assert!(
        !run(r#"session = ["AUTH hunter2", "PING"]"#, &[])
            .1
            .contains("hunter2")
    );
}

#[test]
fn a_built_in_replica_serves_a_shard_channel_in_a_transaction_from_redis_7_2_7_on() {
    let session = "session = 'PING'\n[[step]]\nat = '1s'\non = 'r1'\nsession = \"MULTI\\nSPUBLISH a b\\nEXEC\"";
    for (engine, code) in [("engine=redis-7.2.6", 102), ("engine=redis-7.2.7", 0)] {
        let options = [
            "--set",
            "cluster.replicas-per-master=1",
            "--set",
            "config.masterauth=secret",
            "--set",
            engine,
        ];
        assert_eq!(run(session, &options).0, code, "{engine}");
    }
}
