//! `serve --server`: real servers behind real ports.

use serde_json::{Value, json};

use crate::support::installed::needs;
use crate::support::redrill;
use crate::support::served::Served;

const CONFIG: &str = "[config]\ncluster-node-timeout = 1000\nrepl-diskless-sync-delay = 0\n";

#[test]
fn a_client_has_the_commands_of_the_server_but_not_those_of_redrill() {
    needs!(RedisServer);
    let served = Served::start(CONFIG, &["--server", "redis-server"]);
    assert_eq!(served.ask("CLIENT TRACKING ON"), "+OK\r\n");
    for command in [
        "DEBUG SLEEP 0",
        "MODULE LOAD x",
        "CONFIG SET dir /",
        "AUTH redrill redrill",
    ] {
        assert!(served.ask(command).starts_with('-'), "{command}");
    }
}

#[test]
fn writes_that_the_replica_did_not_get_are_lost_in_a_failover() {
    needs!(RedisServer);
    let served = Served::start(CONFIG, &["--server", "redis-server", "--speed", "10"]);
    served.ask("HSET {b}kept a 1\r\nWAIT 1 0");
    served.post("/steps", "partition = ['m1', 'r1']\nport = 'client'");
    served.ask("MULTI\r\nLPUSH {b}jobs 1\r\nDEL {b}kept\r\nEXEC\r\nGET {b}nothing");
    served.post("/steps", "crash = 'm1'\nhow = 'power-off'");
    assert_eq!(
        served.wait("event = 'failover'")["nodes"],
        json!(["r1", "m1"])
    );
    let (_, summary) = served.stop();
    assert_eq!(summary["runs"][0]["lost_acked_writes"], 2, "{summary}");
}

#[test]
fn a_long_pipeline_of_writes_to_a_large_key_is_still_checked() {
    needs!(RedisServer);
    let served = Served::start(CONFIG, &["--server", "redis-server"]);
    let appends = "\r\nAPPEND {b}log x".repeat(500);
    let replies = served.ask(&format!("SETRANGE {{b}}log 999999 x{appends}"));
    assert!(replies.ends_with(":1000500\r\n"), "{replies}");
    let (_, summary) = served.stop();
    let run = &summary["runs"][0];
    assert_eq!(run["lost_acked_writes"], 0, "{summary}");
    assert_eq!(run["lower_bounds"]["lost-acked-writes"], Value::Null);
}

#[test]
fn other_hosts_can_connect_only_to_a_cluster_with_a_password() {
    needs!(RedisServer);
    let folder = tempfile::tempdir().unwrap();
    let done = redrill(
        folder.path(),
        &["serve", "kill-master", "--bind", "0.0.0.0"],
    );
    assert!(
        done.code == 2 && done.err.contains("requirepass"),
        "{}",
        done.err
    );
}

#[test]
fn clients_are_redirected_to_the_announced_name() {
    needs!(RedisServer);
    let drill = format!("{CONFIG}requirepass = \"S3cret\"\nmasterauth = \"S3cret\"");
    let served = Served::start(
        &drill,
        &["--server", "redis-server", "--announce", "localhost"],
    );
    let reply = served.ask("AUTH S3cret\r\nGET foo");
    assert_eq!(
        reply,
        format!("+OK\r\n-MOVED 12182 {}\r\n", served.nodes[2])
    );
    assert!(served.nodes[2].starts_with("localhost:"));
    let login: Value = serde_json::from_str(&served.get("/login")).unwrap();
    assert_eq!(login["password"], "S3cret");
}

#[test]
fn clients_are_never_redirected_to_a_host_name_of_the_drill() {
    let names =
        "cluster-announce-hostname = 'redis.invalid'\ncluster-preferred-endpoint-type = 'hostname'";
    let served = Served::start(&format!("{CONFIG}{names}"), &[]);
    let reply = served.ask("GET foo");
    assert!(reply.starts_with("-MOVED 12182 127.0.0.1:"), "{reply}");
}
