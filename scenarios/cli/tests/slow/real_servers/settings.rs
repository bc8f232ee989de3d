//! `redis.conf` has its real effect.

use super::{Drill, KILL, command, other_server};
use crate::support::installed::needs;
use crate::support::redrill;

#[test]
fn clients_authenticate_and_no_file_has_the_password() {
    needs!(RedisServer);
    let drill = Drill::new(&format!(
        "requirepass = \"S3cret\"\nmasterauth = \"S3cret\"\n{KILL}"
    ));
    drill.ends_with(0, &[]);
    for file in [
        "o/events.ndjson",
        "o/report.html",
        "o/summary.json",
        "o/logs/m1.log",
    ] {
        assert!(!drill.read(file).contains("S3cret"), "{file}");
    }
}

const USERS: &str = r#"masteruser = "copier"
masterauth = "Repl1ca"
user = [
  "default off",
  "app on >S3cret ~* +@read +@write +cluster|slots",
  "copier on >Repl1ca +psync +replconf +ping",
]
"#;

#[test]
fn clients_have_the_rights_of_the_first_user_and_no_file_has_its_password() {
    needs!(RedisServer);
    let drill = Drill::new(&format!("{USERS}{KILL}"));
    assert!(drill.ends_with(0, &[]).contains("r1 took over"));
    for file in ["o/events.ndjson", "o/report.html", "o/summary.json"] {
        assert!(!drill.read(file).contains("S3cret"), "{file}");
    }
    let readers = Drill::new(&USERS.replace("+@write", "")).run("redis-server", &[]);
    assert!(
        readers.out.contains("could not write to"),
        "{}",
        readers.out
    );
}

#[test]
fn users_need_a_real_server_and_the_message_has_no_password() {
    needs!(RedisServer);
    let done = redrill(Drill::new(USERS).0.path(), &["run", "d.toml"]);
    assert!(
        done.code == 3 && done.err.contains("--server"),
        "{}",
        done.err
    );
    assert!(
        !done.err.contains("S3cret") && !done.err.contains("Repl1ca"),
        "{}",
        done.err
    );
}

#[test]
fn redis_6_gets_its_own_names_of_settings() {
    if let Some(server) = other_server("v=6.2") {
        let settings = "lua-time-limit = 77\nhash-max-ziplist-entries = 64\n";
        let drill = Drill::new(&format!("{settings}{KILL}"));
        let done = drill.run(&server, &[]);
        assert_eq!(done.code, 0, "{}{}", done.out, done.err);
    }
}

#[test]
fn renamed_commands_work_and_disabled_ones_fail() {
    needs!(RedisServer);
    let names = r#"rename-command = ['DEBUG ""', 'FLUSHALL ""', "SET put", "CLUSTER c"]"#;
    let drill = Drill::new(&format!("{names}\n{}{KILL}", command("m2", "FLUSHALL")));
    let printed = drill.ends_with(0, &[]);
    assert!(
        printed.contains("r1 took over") && printed.contains("Nothing was lost"),
        "{printed}"
    );
    let events = drill.read("o/events.ndjson");
    assert!(events.contains("unknown command 'FLUSHALL'") && events.contains(r#""fact":"wrote""#));
}

#[test]
fn servers_use_tls_among_each_other_and_their_votes_are_still_judged() {
    needs!(RedisServer);
    let tls = "tls-cluster = \"yes\"\ntls-replication = \"yes\"\n";
    let drill = Drill::new(&format!("{tls}{KILL}"));
    assert!(
        drill
            .ends_with(0, &["--details"])
            .contains("held: one-vote, fair-election, valid-vote, epoch-order")
    );
    assert!(drill.read("o/events.ndjson").contains("vote-granted"));
    // Replicas that do not encrypt cannot talk to the port of their master.
    let printed = drill.run("redis-server", &["--set", "config.tls-replication=no"]);
    assert!(
        drill.read("o/logs/m1.log").contains("SSL routines"),
        "{}",
        printed.out
    );
}

#[test]
fn a_module_gets_its_settings_and_answers_its_command() {
    needs!(RedisServer);
    let drill = Drill::new(&format!(
        "\"mine.answer\" = 42\n{}",
        command("m1", "mine.ask")
    ));
    let module = drill.compile("mine.so", "-shared", include_str!("module.c"));
    drill.ends_with(0, &["--load-module", &module]);
    assert!(drill.read("o/events.ndjson").contains("(integer) 42"));
}

#[test]
fn a_result_names_a_socket_option_that_had_no_effect() {
    needs!(RedisServer);
    let printed =
        |config: &str, code| Drill::new(config).ends_with(code, &["--set", "duration=1s"]);
    assert!(printed("tcp-keepalive = 5\n", 103).contains("the simulation ignores"));
    assert!(!printed("", 0).contains("the simulation ignores"));
}

#[test]
fn a_replica_with_a_wrong_password_is_named() {
    needs!(RedisServer);
    assert_refused("requirepass = 'a'\nmasterauth = 'a'\n");
}

#[test]
#[ignore = "long"]
fn a_replica_without_a_password_is_named() {
    needs!(RedisServer);
    assert_refused("");
}

#[track_caller]
fn assert_refused(config: &str) {
    let change = super::command("m1", "CONFIG SET requirepass b");
    // A replica without a password reconnects without a pause, so the latency decides how long the test takes.
    let steps =
        format!("[network]\nwithin-zone = '50ms'\n{change}[[step]]\nat = '2s'\nrestart = 'r1'\n");
    let printed = Drill::new(&format!("{config}{steps}")).ends_with(100, &[]);
    assert!(printed.contains("refuses its password"), "{printed}");
}
