use redrill_cluster::key_slot;

use super::*;
use crate::contract::input::{FromMaster, LinkFailure};

pub(super) fn stream(lone: &mut Lone, line: &str) {
    let command: CommandLine = line
        .split(' ')
        .map(|word| Word::from(word.to_owned()))
        .collect();
    let wire_len = command_len(&command);
    lone.give(Input::Master(FromMaster::Stream { command, wire_len }));
}

/// A replica in sync with its master.
pub(super) fn follower() -> Lone {
    let mut lone = serving();
    lone.become_replica();
    lone.give(Input::Master(FromMaster::Up));
    lone.give(Input::Master(FromMaster::Continue { id: None }));
    lone
}

#[test]
fn exec_replies_to_all_commands_at_once() {
    let mut lone = serving();
    lone.check(&[
        ("MULTI", "OK"),
        ("SET k 1", "QUEUED"),
        ("INCR k", "QUEUED"),
        ("HELLO 9", "QUEUED"),
        ("GET k", "QUEUED"),
        ("WAIT 3 0", "QUEUED"),
        (
            "EXEC",
            r#"[OK, 2, -NOPROTO unsupported protocol version, "2", 0]"#,
        ),
        ("GET k", r#""2""#),
        ("EXEC", "-ERR EXEC without MULTI"),
        ("DISCARD", "-ERR DISCARD without MULTI"),
    ]);
}

#[test]
fn queued_commands_have_no_effect_before_exec() {
    let mut lone = serving();
    lone.check(&[("SET k 1", "OK"), ("MULTI", "OK"), ("SET k 2", "QUEUED")]);
    assert_eq!(lone.ask_as(BOB, "GET k"), r#""1""#);
    lone.check(&[("DISCARD", "OK"), ("GET k", r#""1""#)]);
}

#[test]
fn a_refused_command_makes_the_transaction_fail() {
    let aborted = "-EXECABORT Transaction discarded because of previous errors.";
    let mut lone = serving();
    lone.check(&[
        ("MULTI", "OK"),
        ("MULTI", "-ERR MULTI calls can not be nested"),
        ("WATCH k", "-ERR WATCH inside MULTI is not allowed"),
        ("SET k 1", "QUEUED"),
        ("EXEC", "[OK]"),
    ]);
    for wrong in ["SET k", "NOSUCH", "CLIENT NOSUCH", "SHUTDOWN", "MGET a b"] {
        lone.ask("MULTI");
        assert!(lone.ask(wrong).starts_with('-'), "{wrong}");
        lone.check(&[
            ("SET k 2", "QUEUED"),
            ("EXEC", aborted),
            ("GET k", r#""1""#),
        ]);
    }
}

#[test]
fn a_transaction_is_redirected_by_its_keys() {
    let mut lone = serving();
    let other = lone.know(2, NodeFlags::MASTER);
    lone.check(&[("MULTI", "OK"), ("SET foo 1", "QUEUED")]);
    lone.node
        .cluster
        .arrange()
        .set_owner(key_slot(b"foo"), Some(other));
    lone.check(&[
        ("EXEC", "-MOVED 12182 10.0.0.2:7002"),
        ("EXEC", "-ERR EXEC without MULTI"),
        ("MULTI", "OK"),
        ("GET foo", "-MOVED 12182 10.0.0.2:7002"),
        (
            "EXEC",
            "-EXECABORT Transaction discarded because of previous errors.",
        ),
        ("MULTI", "OK"),
        ("SET a 1", "QUEUED"),
        ("SET b 1", "QUEUED"),
        (
            "EXEC",
            "-CROSSSLOT Keys in request don't hash to the same slot",
        ),
        ("GET a", "(nil)"),
    ]);
}

#[test]
fn a_check_that_fails_for_one_command_refuses_exec() {
    let mut lone = serving();
    lone.check(&[("MULTI", "OK"), ("SET k 1", "QUEUED")]);
    lone.node.config_mut().min_replicas_to_write = 1;
    lone.check(&[
        (
            "EXEC",
            "-EXECABORT Transaction discarded because of: NOREPLICAS Not enough good replicas to \
             write.",
        ),
        ("EXEC", "-ERR EXEC without MULTI"),
        ("MULTI", "OK"),
        ("GET k", "QUEUED"),
        ("EXEC", "[(nil)]"),
    ]);
}

#[test]
fn replicas_get_a_transaction_of_several_writes_as_one() {
    let mut lone = serving();
    lone.attach_replica();
    lone.ask("SET warm up");
    for line in [
        "MULTI",
        "SET {k}1 1",
        "GET {k}1",
        "DEL nothing{k}",
        "INCR {k}1",
    ] {
        assert!(lone.feeds(line).is_empty(), "{line}");
    }
    assert_eq!(
        lone.feeds("EXEC"),
        ["MULTI", "SET {k}1 1", "INCR {k}1", "EXEC"]
    );
    lone.check(&[("MULTI", "OK"), ("SET k 1", "QUEUED"), ("GET k", "QUEUED")]);
    assert_eq!(lone.feeds("EXEC"), ["SET k 1"], "one write needs no frame");
    lone.check(&[("MULTI", "OK"), ("GET k", "QUEUED")]);
    assert!(lone.feeds("EXEC").is_empty());
}

#[test]
fn a_watched_key_that_changes_makes_the_transaction_fail() {
    for change in [
        "SET k 2",
        "DEL k",
        "APPEND k x",
        "PEXPIRE k 100000",
        "FLUSHALL",
        "RENAME k {k}2",
        "MSET {k}3 1 k 1",
    ] {
        let mut lone = serving();
        lone.check(&[
            ("SET k 1", "OK"),
            ("WATCH k other{k}", "OK"),
            ("MULTI", "OK"),
        ]);
        lone.ask_as(BOB, change);
        lone.check(&[
            ("GET k", "QUEUED"),
            ("EXEC", "(nil array)"),
            ("MULTI", "OK"),
            ("PING", "QUEUED"),
            ("EXEC", "[PONG]"),
        ]);
    }
}

#[test]
fn exec_runs_if_no_watched_key_changed() {
    for harmless in [
        "GET k",
        "DEL {k}2",
        "SET {k}3 1",
        "SETNX k 5",
        "DEL {k}4 {k}5",
    ] {
        let mut lone = serving();
        lone.check(&[
            ("SET k 1", "OK"),
            ("SET {k}4 1", "OK"),
            ("WATCH k {k}5", "OK"),
        ]);
        lone.ask_as(BOB, harmless);
        lone.check(&[("MULTI", "OK"), ("GET k", "QUEUED"), ("EXEC", r#"["1"]"#)]);
    }
}

#[test]
fn unwatched_keys_may_change() {
    let mut lone = serving();
    lone.check(&[("WATCH k", "OK"), ("SET k 1", "OK"), ("UNWATCH", "OK")]);
    lone.check(&[("MULTI", "OK"), ("GET k", "QUEUED"), ("EXEC", r#"["1"]"#)]);
    lone.check(&[("WATCH k", "OK"), ("MULTI", "OK"), ("DISCARD", "OK")]);
    lone.ask_as(BOB, "SET k 2");
    lone.check(&[("MULTI", "OK"), ("GET k", "QUEUED"), ("EXEC", r#"["2"]"#)]);
    assert!(lone.node.data.clients.watchers.is_empty());
}

#[test]
fn a_watched_key_that_expired_has_changed() {
    let mut lone = serving();
    lone.check(&[("SET k 1 PX 100", "OK"), ("WATCH k", "OK")]);
    lone.pass_ms(200);
    lone.check(&[("MULTI", "OK"), ("PING", "QUEUED"), ("EXEC", "(nil array)")]);
    // The same, if the cron removes the key before `EXEC`.
    lone.check(&[("SET k 1 PX 100", "OK"), ("WATCH k", "OK")]);
    lone.pass_ms(200);
    lone.cron();
    lone.check(&[("MULTI", "OK"), ("PING", "QUEUED"), ("EXEC", "(nil array)")]);
}

#[test]
fn a_disconnected_client_watches_nothing() {
    let mut lone = serving();
    lone.check(&[("WATCH a{k} b{k}", "OK"), ("MULTI", "OK")]);
    lone.give(Input::ClientClosed { client: ALICE });
    assert!(lone.node.data.clients.watchers.is_empty());
}

#[test]
fn a_replica_applies_a_transaction_once_it_is_whole() {
    let mut lone = follower();
    lone.ask("READONLY");
    stream(&mut lone, "SET k 1");
    let before = lone.offset();
    for line in ["MULTI", "SET k 2", "INCR k"] {
        stream(&mut lone, line);
    }
    assert_eq!(lone.ask("GET k"), r#""1""#, "none of it is seen yet");
    assert_eq!(lone.offset(), before, "nor counted");
    stream(&mut lone, "EXEC");
    assert_eq!(lone.ask("GET k"), r#""3""#);
    assert!(lone.offset() > before);
}

#[test]
fn a_replica_requests_an_interrupted_transaction_again() {
    let mut lone = follower();
    lone.ask("READONLY");
    stream(&mut lone, "SET k 1");
    let before = lone.offset();
    stream(&mut lone, "MULTI");
    stream(&mut lone, "SET k 2");
    lone.give(Input::Master(FromMaster::Down(LinkFailure::Closed)));
    assert_eq!(lone.offset(), before);
    lone.give(Input::Master(FromMaster::Up));
    lone.give(Input::Master(FromMaster::Continue { id: None }));
    stream(&mut lone, "SET other 1");
    assert_eq!(lone.ask("GET k"), r#""1""#);
    for line in ["MULTI", "SET k 2", "SET k 3", "EXEC"] {
        stream(&mut lone, line);
    }
    assert_eq!(lone.ask("GET k"), r#""3""#);
}

#[test]
fn reset_ends_a_transaction() {
    let mut lone = serving();
    lone.check(&[
        ("WATCH k", "OK"),
        ("MULTI", "OK"),
        ("RESET", "RESET"),
        ("EXEC", "-ERR EXEC without MULTI"),
    ]);
}

#[test]
fn nothing_blocks_in_a_transaction() {
    let mut lone = serving();
    lone.check(&[
        ("MULTI", "OK"),
        ("BLPOP l 0", "QUEUED"),
        ("RPUSH l a b", "QUEUED"),
        ("BLPOP l 0", "QUEUED"),
        ("EXEC", r#"[(nil array), 2, ["l", "a"]]"#),
    ]);
    lone.check(&[
        ("MULTI", "OK"),
        (
            "CONFIG REWRITE",
            "-ERR Command not allowed inside a transaction",
        ),
        ("DISCARD", "OK"),
    ]);
}

#[test]
fn blocked_clients_are_served_after_a_transaction() {
    let mut lone = serving();
    assert_eq!(lone.ask_as(BOB, "BLPOP l 0"), "");
    lone.check(&[
        ("WATCH l", "OK"),
        ("MULTI", "OK"),
        ("RPUSH l a", "QUEUED"),
        ("LLEN l", "QUEUED"),
        ("EXEC", "[1, 1]"),
    ]);
    assert_eq!(lone.said_to(BOB), [r#"["l", "a"]"#]);
    lone.check(&[("LLEN l", "0")]);
}

#[test]
fn a_command_touches_only_those_of_its_keys_that_changed() {
    for (harmless, change) in [
        ("SMOVE {k}from k member", "SMOVE {k}from k other"),
        ("LMPOP 2 {k}list {k}list2 LEFT", "SADD k other"),
        ("BLPOP {k}list {k}list2 0", "SMOVE k {k}from member"),
        ("ZMPOP 2 {k}zset {k}zset2 MIN", "SREM k member"),
    ] {
        for (line, expected) in [(harmless, "[PONG]"), (change, "(nil array)")] {
            let mut lone = serving();
            for line in [
                "SADD k member",
                "SADD {k}from member other",
                "RPUSH {k}list 1",
                "RPUSH {k}list2 1",
                "ZADD {k}zset 1 a",
                "ZADD {k}zset2 1 a",
            ] {
                lone.ask(line);
            }
            lone.ask("WATCH k {k}list2 {k}zset2");
            lone.ask("MULTI");
            let answer = lone.ask_as(BOB, line);
            assert!(!["0", "(nil)"].contains(&&*answer), "{line}: {answer}");
            lone.check(&[("PING", "QUEUED"), ("EXEC", expected)]);
        }
    }
}

#[test]
fn a_replica_never_passes_over_a_command_that_only_redrill_lacks() {
    for lines in [
        &["JSON.SET k $ 1"][..],
        &["MULTI", "SET before x", "PFDEBUG TODENSE k", "EXEC"],
    ] {
        let mut lone = follower();
        let before = lone.offset();
        for line in lines {
            stream(&mut lone, line);
        }
        lone.end_turn();
        assert!(lone.actions.contains(&Action::CloseMaster), "{lines:?}");
        stream(&mut lone, "SET after x");
        assert_eq!(lone.offset(), before, "{lines:?}");
        lone.ask("READONLY");
        lone.check(&[("DBSIZE", "0")]);
    }
}

#[test]
fn a_replica_continues_after_a_command_that_its_server_lacks_too() {
    let mut lone = follower();
    // Commands of Redis 7.4 and 8.4.
    for line in ["HEXPIRE k 1 FIELDS 1 f", "SET k v IFEQ w"] {
        stream(&mut lone, line);
        let is_critical = |action: &Action| match action {
            Action::Log { line, .. } => line.starts_with("== CRITICAL =="),
            _ => false,
        };
        assert!(lone.actions.iter().any(is_critical), "{line}");
    }
    stream(&mut lone, "SET after x");
    lone.ask("READONLY");
    lone.check(&[("GET after", r#""x""#)]);
    let info = lone.ask("INFO stats");
    assert!(info.contains("unexpected_error_replies:2"), "{info}");
}
