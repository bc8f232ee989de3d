//! Tests what replicas receive, and which commands wait for them.

use redrill_cluster::{DataPlane, Engine, command_digest, write_digest};

use super::*;
use crate::contract::input::FromMaster;
use crate::data::clients;
use crate::data::store::Value;

/// A node with a replica that has received a first write. That one follows a SELECT, which the
/// tests do not want to see.
fn followed() -> Lone {
    let mut lone = serving();
    lone.attach_replica();
    lone.ask("SET warm up");
    lone
}

#[test]
fn a_write_is_replicated_as_it_was_received() {
    let mut lone = followed();
    for line in [
        "set k v",
        "SET k v NX",
        "incr n",
        "APPEND k x",
        "MSET {t}a 1 {t}b 2",
    ] {
        let wanted: &[&str] = if line == "SET k v NX" { &[] } else { &[line] };
        assert_eq!(lone.feeds(line), wanted, "{line}");
    }
    assert_eq!(lone.feeds("DEL {t}a {t}x"), ["DEL {t}a {t}x"]);
    assert_eq!(lone.feeds("FLUSHALL"), ["FLUSHALL"]);
    assert_eq!(lone.feeds("FLUSHALL"), ["FLUSHALL"]);
}

#[test]
fn commands_without_effect_are_not_replicated() {
    let mut lone = followed();
    lone.ask("SET k v");
    for line in [
        "GET k",
        "DEL missing",
        "SETNX k w",
        "SET k w NX",
        "SET missing w XX",
        "PERSIST k",
        "EXPIRE missing 1",
        "EXPIRE k 10 XX",
        "GETDEL missing",
        "GETEX k",
        "GETEX k PERSIST",
        "MSETNX k 1",
        "RENAME k k",
        "INCR k",
        "SETRANGE k 0 ''",
    ] {
        assert!(lone.feeds(line).is_empty(), "{line}");
    }
}

#[test]
fn durations_are_replicated_as_points_in_time() {
    let mut lone = followed();
    for (line, fed) in [
        ("SET k v EX 10", "SET k v PXAT 1700000010000"),
        ("SET k v PX 10 GET", "SET k v PXAT 1700000000010"),
        ("SET k v EXAT 1800000000 XX", "SET k v PXAT 1800000000000"),
        ("SETEX k 10 v", "SET k v PXAT 1700000010000"),
        ("PSETEX k 10 v", "SET k v PXAT 1700000000010"),
        ("EXPIRE k 10", "PEXPIREAT k 1700000010000"),
        ("PEXPIRE k 11 XX", "PEXPIREAT k 1700000000011 XX"),
        ("EXPIREAT k 1800000000", "PEXPIREAT k 1800000000000"),
        ("pexpireat k 1800000000000", "PEXPIREAT k 1800000000000"),
        ("GETEX k PX 5", "PEXPIREAT k 1700000000005"),
        ("GETEX k PERSIST", "PERSIST k"),
    ] {
        assert_eq!(lone.feeds(line), [fed], "{line}");
    }
}

#[test]
fn some_commands_are_replicated_as_their_effect() {
    let mut lone = followed();
    lone.ask("SET k v");
    for (line, fed) in [
        ("SET k w GET", "SET k w"),
        ("SET k get GET XX get", "SET k get XX"),
        ("GETSET k x", "SET k x"),
        ("EXPIRE k -1", "DEL k"),
        ("GETSET k x", "SET k x"),
        ("GETEX k PXAT 1", "DEL k"),
        ("GETSET k x", "SET k x"),
        ("GETDEL k", "DEL k"),
    ] {
        assert_eq!(lone.feeds(line), [fed], "{line}");
    }
}

#[test]
fn an_expired_key_is_replicated_as_a_del() {
    let mut lone = followed();
    lone.ask("SET k v PX 10");
    lone.pass_ms(11);
    assert_eq!(lone.feeds("GET k"), ["DEL k"]);
    lone.ask("SET k v PX 10");
    lone.pass_ms(11);
    assert_eq!(lone.feeds("SET k w"), ["DEL k", "SET k w"]);
    lone.ask("SET k v PX 10");
    lone.pass_ms(11);
    assert_eq!(lone.feeds("DEL k"), ["DEL k"]);
    lone.ask("SET k v PX 10");
    lone.pass_ms(11);
    lone.cron();
    assert!(lone.stream().contains(&"DEL k".to_owned()));
}

/// The digest and the offset of each write that the last command recorded.
fn writes(lone: &Lone) -> Vec<(u64, u64)> {
    let facts = lone.facts().into_iter();
    let writes = facts.filter_map(|fact| match fact {
        Fact::Wrote { write, offset, .. } => Some((*write, *offset)),
        _ => None,
    });
    writes.collect()
}

#[test]
fn the_offset_of_each_write_is_recorded_for_checkers() {
    let mut lone = followed();
    for line in ["SET k v", "SET k v EX 9"] {
        lone.ask(line);
        let write = write_digest(b"k", b"v");
        assert_eq!(writes(&lone), [(write, lone.offset())], "{line}");
    }
    // What these set a key to depends on the key, so the command identifies them.
    for line in [
        "MSET {t}a 1 {t}b 2",
        "APPEND k x",
        "SETNX fresh y",
        "INCR n",
        "RPUSH l 1",
    ] {
        lone.ask(line);
        let write = command_digest(&split_args(line.as_bytes()).unwrap());
        assert_eq!(writes(&lone), [(write, lone.offset())], "{line}");
    }
    lone.ask("SETNX k z");
    assert_eq!(writes(&lone), []);
}

#[test]
fn a_replica_only_changes_keys_for_its_master() {
    let mut lone = serving();
    lone.become_replica();
    let mut apply = |line: &str| {
        let words = split_args(line.as_bytes()).unwrap();
        let command: CommandLine = words.into_iter().map(Word::from).collect();
        super::super::apply_from_master(&mut lone.node, &command).unwrap();
    };
    apply("SELECT 0");
    apply("MULTI");
    apply("SET foo v PXAT 1700000000010");
    apply("SET n 5");
    apply("EXEC");
    apply("INCR n");
    apply("PEXPIREAT n 1");
    apply("NONSENSE");
    apply("GET");
    apply("SETRANGE n 9223372036854775807 x");
    lone.ask("READONLY");
    lone.check(&[("GET foo", r#""v""#), ("GET n", "(nil)"), ("DBSIZE", "2")]);
    lone.pass_ms(11);
    lone.cron();
    // The keys have expired, but only the master may remove them.
    lone.check(&[
        ("GET foo", "(nil)"),
        ("TTL foo", "-2"),
        ("DBSIZE", "2"),
        ("SCAN 0", r#"["0", []]"#),
    ]);
    let mut apply = |line: &str| {
        let words = split_args(line.as_bytes()).unwrap();
        let command: CommandLine = words.into_iter().map(Word::from).collect();
        super::super::apply_from_master(&mut lone.node, &command).unwrap();
    };
    // The clock of the master may be behind, so that the key still exists there.
    apply("APPEND foo w");
    apply("PERSIST foo");
    apply("DEL n");
    lone.check(&[("GET foo", r#""vw""#), ("DBSIZE", "1")]);
}

#[test]
fn writes_need_good_replicas_if_configured() {
    let mut lone = serving_with(Config {
        min_replicas_to_write: 1,
        ..Config::default()
    });
    lone.check(&[
        ("SET k v", "-NOREPLICAS Not enough good replicas to write."),
        ("GET k", "(nil)"),
        ("CONFIG SET min-replicas-to-write 0", "OK"),
        ("SET k v", "OK"),
    ]);
}

#[test]
fn good_replicas_are_counted_as_soon_as_they_are_needed() {
    followed().check(&[
        ("CONFIG SET min-replicas-to-write 1", "OK"),
        ("SET k v", "OK"),
    ]);
}

#[test]
fn a_replica_connection_does_not_touch_keys() {
    let mut lone = followed();
    for line in ["GET k", "SET k v", "DBSIZE"] {
        let said = lone.ask_as(REPLICA, line);
        assert_eq!(
            said, "-ERR Replica can't interact with the keyspace",
            "{line}"
        );
    }
    assert_eq!(lone.ask_as(REPLICA, "PING"), "PONG");
}

#[test]
fn a_replica_that_lost_its_master_may_refuse_stale_reads() {
    let mut lone = serving_with(Config {
        replica_serve_stale_data: false,
        ..Config::default()
    });
    lone.become_replica();
    lone.ask("READONLY");
    let down = "-MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
    lone.check(&[("GET foo", down), ("PING", down), ("ECHO hi", r#""hi""#)]);
}

// -- WAIT --------------------------------------------------------------------------------------

fn acknowledge(lone: &mut Lone) {
    let offset = lone.offset();
    lone.ask_as(REPLICA, &format!("REPLCONF ACK {offset}"));
}

#[test]
fn wait_replies_at_once_if_enough_replicas_acknowledged() {
    let mut lone = followed();
    lone.check(&[("WAIT 0 0", "0")]);
    acknowledge(&mut lone);
    lone.check(&[("WAIT 1 0", "1"), ("WAIT 1 100", "1"), ("WAIT -3 0", "1")]);
}

#[test]
fn wait_blocks_until_a_replica_acknowledges() {
    let mut lone = followed();
    lone.ask("SET k v");
    assert_eq!(lone.ask("WAIT 1 0"), "");
    assert!(
        lone.stream().contains(&"REPLCONF GETACK *".to_owned()),
        "asks the replicas"
    );
    // Later commands of this client wait until it is unblocked.
    assert_eq!(lone.ask("GET k"), "");
    assert_eq!(lone.ask_as(BOB, "GET k"), r#""v""#);
    acknowledge(&mut lone);
    assert_eq!(lone.said_to(ALICE), ["1", r#""v""#]);
    assert!(
        lone.facts()
            .iter()
            .any(|fact| matches!(fact, Fact::WaitAnswered { replicas: 1, .. }))
    );
}

#[test]
fn wait_only_concerns_writes_of_the_same_client() {
    let mut lone = followed();
    lone.ask("SET k v");
    acknowledge(&mut lone);
    lone.ask_as(BOB, "SET l v");
    assert_eq!(lone.ask("WAIT 1 0"), "1");
    assert_eq!(lone.ask_as(BOB, "WAIT 1 0"), "");
}

#[test]
fn wait_after_a_read_concerns_the_writes_of_others_only_before_redis_7_2() {
    for (engine, reply) in [(Engine::Redis70, ""), (Engine::Redis72, "1")] {
        let mut lone = followed();
        lone.node.data.config.set_engine(engine);
        acknowledge(&mut lone);
        lone.ask_as(BOB, "SET l v");
        lone.ask("GET l");
        assert_eq!(lone.ask("WAIT 1 0"), reply, "{engine:?}");
    }
}

#[test]
fn wait_ends_when_its_time_is_over() {
    let mut lone = followed();
    lone.ask("SET k v");
    assert_eq!(lone.ask("WAIT 2 100"), "");
    lone.pass_ms(100);
    lone.cron();
    assert!(lone.said_to(ALICE).is_empty());
    lone.pass_ms(1);
    lone.cron();
    assert_eq!(lone.said_to(ALICE), ["0"]);
}

#[test]
fn a_disconnected_client_stops_waiting() {
    let mut lone = followed();
    lone.ask("SET k v");
    lone.ask("WAIT 1 0");
    lone.give(Input::ClientClosed { client: ALICE });
    acknowledge(&mut lone);
    assert!(lone.said_to(ALICE).is_empty());
    assert_eq!(lone.node.data.clients.blocked_count(), 0);
}

#[test]
fn waiting_clients_are_closed_when_the_role_changes() {
    let mut lone = followed();
    lone.ask("SET k v");
    lone.ask("WAIT 1 0");
    lone.actions.clear();
    lone.become_replica();
    lone.end_turn();
    assert_eq!(
        lone.said_to(ALICE),
        [
            "-UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)"
        ]
    );
    assert!(lone.closed(ALICE));
    assert!(
        lone.ask_as(BOB, "WAIT 0 0")
            .starts_with("-ERR WAIT cannot be used with replica instances.")
    );
}

#[test]
fn wait_refuses_arguments_that_are_not_numbers() {
    serving().check(&[
        ("WAIT x 0", "-ERR value is not an integer or out of range"),
        ("WAIT 1 x", "-ERR timeout is not an integer or out of range"),
        ("WAIT 1 -1", "-ERR timeout is negative"),
    ]);
}

// -- pauses ------------------------------------------------------------------------------------

#[test]
fn paused_writes_wait_and_reads_do_not() {
    let mut lone = followed();
    lone.ask("SET k v");
    let until = lone.now.wall.plus_ms(10_000);
    clients::pause_writes(&mut lone.node.data, until);
    assert_eq!(lone.ask("GET k"), r#""v""#);
    assert_eq!(lone.ask("SET k w"), "");
    assert_eq!(lone.ask("GET k"), "", "a client's commands stay in order");
    assert_eq!(lone.ask_as(BOB, "GET k"), r#""v""#);
    assert_eq!(lone.ask_as(BOB, "DBSIZE"), "2");
    assert_eq!(lone.ask_as(BOB, "DEL k"), "");
    lone.actions.clear();
    clients::resume_writes(&mut lone.node.data);
    lone.end_turn();
    assert_eq!(lone.said_to(ALICE), ["OK", r#""w""#]);
    assert_eq!(lone.said_to(BOB), ["1"]);
    assert_eq!(lone.stream(), ["SET k w", "DEL k"]);
}

#[test]
fn a_pause_ends_at_the_first_cron_after_its_time() {
    let mut lone = serving();
    let until = lone.now.wall.plus_ms(1_000);
    clients::pause_writes(&mut lone.node.data, until);
    assert_eq!(lone.ask("SET k v"), "");
    lone.pass_ms(1_000);
    lone.cron();
    assert!(lone.said_to(ALICE).is_empty());
    lone.pass_ms(1);
    assert_eq!(
        lone.ask_as(BOB, "SET l v"),
        "",
        "nobody has looked at the clock yet"
    );
    lone.cron();
    assert_eq!(lone.said_to(ALICE), ["OK"]);
    assert_eq!(lone.said_to(BOB), ["OK"]);
    assert_eq!(
        lone.facts()
            .iter()
            .filter(|fact| ***fact == Fact::WritesResumed)
            .count(),
        1
    );
}

#[test]
fn nothing_expires_during_a_pause() {
    let mut lone = followed();
    lone.ask("SET k v PX 10");
    let until = lone.now.wall.plus_ms(10_000);
    clients::pause_writes(&mut lone.node.data, until);
    lone.pass_ms(11);
    lone.cron();
    lone.check(&[("GET k", "(nil)"), ("DBSIZE", "2")]);
    assert!(lone.stream().is_empty());
}

#[test]
fn a_paused_command_is_checked_again_after_the_pause() {
    let mut lone = serving();
    let until = lone.now.wall.plus_ms(10_000);
    clients::pause_writes(&mut lone.node.data, until);
    assert_eq!(lone.ask("SET foo v"), "");
    lone.become_replica();
    lone.actions.clear();
    clients::resume_writes(&mut lone.node.data);
    lone.end_turn();
    assert_eq!(lone.said_to(ALICE), ["-MOVED 12182 10.0.0.2:7002"]);
}

#[test]
fn acknowledgements_are_not_requested_during_a_pause() {
    let mut lone = followed();
    lone.ask("SET k v");
    let until = lone.now.wall.plus_ms(10_000);
    clients::pause_writes(&mut lone.node.data, until);
    lone.ask("WAIT 1 0");
    assert!(lone.stream().is_empty());
    clients::resume_writes(&mut lone.node.data);
    lone.actions.clear();
    lone.end_turn();
    assert_eq!(lone.stream(), ["REPLCONF GETACK *"]);
}

#[test]
fn a_client_can_pause_all_commands() {
    let mut lone = followed();
    lone.check(&[("CLIENT PAUSE 1000", "OK"), ("PING", "")]);
    assert_eq!(
        lone.ask_as(REPLICA, "PING"),
        "PONG",
        "replicas are never held back"
    );
    lone.pass_ms(1001);
    lone.cron();
    assert_eq!(lone.said_to(ALICE), ["PONG"]);
    lone.check(&[
        ("CLIENT PAUSE 1000 WRITE", "OK"),
        ("PING", "PONG"),
        ("CLIENT UNPAUSE", "OK"),
        ("SET k v", "OK"),
    ]);
}

#[test]
fn a_restarted_replica_does_not_expire_keys_before_it_finds_its_master() {
    let mut lone = serving();
    lone.become_replica();
    // After a restart, the node knows its role, but follows nobody until the next cluster cron.
    DataPlane::stop_replicating(&mut lone.node.data);
    let key = Word::from("k");
    let value = Value::String(Word::from("v"));
    (lone.node.data.store).set(key.clone(), value, Some(START_MS + 10));
    let offset = lone.node.data.replication.own_offset();
    lone.pass_ms(1000);
    lone.ask("READONLY");
    assert_eq!(lone.ask("GET k"), "(nil)");
    lone.cron();
    assert!(lone.node.data.store.find(&key).is_some());
    assert_eq!(lone.node.data.replication.own_offset(), offset);
}

#[test]
fn the_link_to_the_master_is_a_client_that_can_be_killed() {
    let mut lone = serving();
    lone.become_replica();
    assert_eq!(lone.ask("CLIENT LIST TYPE master"), "");
    let sync = |lone: &mut Lone| {
        lone.give(Input::Master(FromMaster::Up));
        lone.give(Input::Master(FromMaster::Continue { id: None }));
    };
    sync(&mut lone);
    let command: CommandLine = ["SET", "k", "v"].map(Word::from).into();
    let wire_len = command_len(&command);
    lone.give(Input::Master(FromMaster::Stream { command, wire_len }));
    lone.pass_ms(3000);
    let id = i64::MAX;
    let line = lone.ask("CLIENT LIST TYPE master");
    assert!(
        line.starts_with(&format!("id={id} addr=10.0.0.2:7002 ")),
        "{line}"
    );
    for field in ["age=3", "idle=3", "flags=M", "cmd=set", "user=(superuser)"] {
        assert!(line.contains(&format!(" {field} ")), "{line}");
    }
    assert!(lone.ask("CLIENT LIST").contains(&line));
    assert_eq!(lone.ask(&format!("CLIENT LIST ID {id}")), line);
    assert!(lone.ask("INFO clients").contains("connected_clients:4"));
    for (kill, expected) in [
        ("CLIENT KILL TYPE master", "1"),
        ("CLIENT KILL 10.0.0.2:7002", "OK"),
        ("CLIENT KILL ADDR 10.0.0.2:7002", "1"),
        ("CLIENT KILL ID 9223372036854775807", "1"),
    ] {
        assert_eq!(lone.ask("CLIENT KILL USER default TYPE master"), "0");
        assert_eq!(lone.ask(kill), expected, "{kill}");
        let master = "10.0.0.2:7002".parse().unwrap();
        assert!(lone.actions.contains(&Action::CloseMaster));
        assert!(lone.actions.contains(&Action::ConnectMaster { to: master }));
        assert_eq!(lone.ask("CLIENT LIST TYPE master"), "");
        assert_eq!(lone.ask("CLIENT KILL TYPE master"), "0");
        sync(&mut lone);
    }
}
