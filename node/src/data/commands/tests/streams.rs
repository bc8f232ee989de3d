//! What the comparison with real servers does not see: clocks, blocked clients, replicas and files.

use bytes::BytesMut;
use redrill_cluster::{Engine, key_slot};

use super::transactions::{follower, stream};
use super::*;
use crate::contract::input::Snapshot;
use crate::data::store::Value;
use crate::formats::{aof, rdb};

const CAROL: ClientId = ClientId(3);
const WAIT: &str = "XREADGROUP GROUP g bob BLOCK 0 STREAMS s >";
const FIRST: &str = r#"[["s", [["1-1", ["f", "v"]]]]]"#;

/// A master with an empty stream `s` that has a group `g`.
fn with_group(engine: Engine) -> Lone {
    let mut lone = serving_with(Config {
        engine,
        ..Config::default()
    });
    lone.attach_replica();
    lone.ask("CONFIG SET stream-node-max-entries 2");
    lone.check(&[("XGROUP CREATE s g 0 MKSTREAM", "OK")]);
    lone
}

/// The same after entries were added, read, claimed, acknowledged and deleted. Also returns what replicas got.
fn used(engine: Engine) -> (Lone, Vec<String>) {
    let mut lone = with_group(engine);
    let mut fed = lone.stream();
    for line in [
        "XADD s 1-1 f v",
        "XADD s 1-* f -5000",
        "XADD s 2 other field and more",
        "XADD s * f v",
        "XADD s * f v",
        "XREADGROUP GROUP g ann COUNT 4 STREAMS s >",
        "XADD s MAXLEN ~ 3 LIMIT 9 * f v",
        "XDEL s 2",
        "XACK s g 1-1",
        "XAUTOCLAIM s g bob 0 -",
        "XREADGROUP GROUP g cy COUNT 1 NOACK STREAMS s >",
    ] {
        fed.extend(lone.feeds(line));
        assert!(!lone.stream().is_empty(), "{line}");
    }
    (lone, fed)
}

fn value(lone: &Lone) -> &Value {
    lone.node.data.store.get(b"s", lone.now.wall).unwrap()
}

fn saved(lone: &Lone) -> BytesMut {
    let snapshot = Snapshot {
        entries: lone.node.data.store.snapshot(),
        version: rdb::Version::of(lone.node.data.config.engine),
        ..Snapshot::default()
    };
    let mut file = BytesMut::new();
    rdb::encode(&snapshot, &mut file);
    file
}

/// Everything about `s` but its blocks.
fn content(lone: &mut Lone) -> String {
    let info = lone.ask("XINFO STREAM s FULL");
    info[info.find("last-generated-id").unwrap()..].to_owned()
}

#[test]
fn ids_follow_the_clock_but_never_go_back() {
    let mut lone = with_group(Engine::Redis70);
    assert_eq!(lone.feeds("XADD s * f v"), ["XADD s 1700000000000-0 f v"]);
    lone.now.wall = lone.now.wall.plus_ms(-5);
    lone.check(&[("XADD s * f v", r#""1700000000000-1""#)]);
    lone.pass_ms(6);
    lone.check(&[("XADD s * f v", r#""1700000000001-0""#)]);
}

#[test]
fn an_entry_is_claimed_only_after_it_was_idle_long_enough() {
    let mut lone = with_group(Engine::Redis70);
    lone.session(&["XADD s 1-1 f v", WAIT]);
    lone.pass_ms(99);
    lone.check(&[
        ("XPENDING s g - + 9", r#"[["1-1", "bob", 99, 1]]"#),
        ("XCLAIM s g ann 100 1-1 JUSTID", "[]"),
    ]);
    lone.pass_ms(1);
    lone.check(&[
        ("XCLAIM s g ann 100 1-1 JUSTID", r#"["1-1"]"#),
        ("XPENDING s g - + 9", r#"[["1-1", "ann", 0, 1]]"#),
    ]);
}

#[test]
fn a_new_entry_wakes_every_reader_but_only_one_consumer_of_a_group() {
    for engine in [Engine::Redis70, Engine::Valkey91] {
        for (line, second) in [("XREAD BLOCK 0 STREAMS s $", FIRST), (WAIT, "")] {
            let mut lone = with_group(engine);
            lone.connect(CAROL);
            assert_eq!(lone.ask_as(BOB, line) + &lone.ask_as(CAROL, line), "");
            lone.ask("XADD s 1-1 f v");
            assert_eq!(lone.said_to(BOB), [FIRST]);
            assert_eq!(lone.said_to(CAROL).concat(), second);
        }
    }
}

#[test]
fn a_blocked_read_ends_with_its_timeout() {
    let mut lone = serving();
    lone.ask("XREAD BLOCK 50 STREAMS s $");
    lone.pass_ms(51);
    lone.cron();
    assert_eq!(lone.said_to(ALICE), ["(nil array)"]);
}

#[test]
fn a_blocked_consumer_learns_that_its_group_is_gone() {
    for (line, old, new) in [
        ("DEL s", "-UNBLOCKED", "-NOGROUP No such key"),
        ("FLUSHALL", "-UNBLOCKED", "-NOGROUP No such key"),
        ("SET s text", "-UNBLOCKED", "-WRONGTYPE"),
        (
            "XGROUP DESTROY s g",
            "-NOGROUP the consumer",
            "-NOGROUP No such key",
        ),
    ] {
        for (engine, error) in [(Engine::Redis70, old), (Engine::Redis72, new)] {
            let mut lone = with_group(engine);
            lone.ask_as(BOB, WAIT);
            lone.ask(line);
            assert!(lone.said_to(BOB).concat().starts_with(error), "{line}");
        }
    }
}

#[test]
fn a_blocked_consumer_is_redirected_when_the_slot_gets_another_owner() {
    let mut lone = with_group(Engine::Redis70);
    lone.ask(WAIT);
    let other = lone.know(2, NodeFlags::MASTER);
    lone.node
        .cluster
        .arrange()
        .set_owner(key_slot(b"s"), Some(other));
    lone.pass_ms(100);
    lone.cron();
    assert_eq!(lone.said_to(ALICE), ["-MOVED 3828 10.0.0.2:7002"]);
}

#[test]
fn a_reader_can_wait_on_a_replica() {
    let mut lone = follower();
    lone.session(&["READONLY", "XREAD BLOCK 0 STREAMS s $"]);
    lone.pass_ms(100);
    lone.cron();
    stream(&mut lone, "XADD s 1-1 f v");
    lone.end_turn();
    assert_eq!(lone.said_to(ALICE), [FIRST]);
}

#[test]
fn a_delivery_is_replicated_as_a_claim() {
    let add = "XADD s 1-1 f v";
    let claim = "XCLAIM s g bob 0 1-1 TIME 1700000000000 RETRYCOUNT 1 FORCE JUSTID LASTID 1-1";
    let position = "XGROUP SETID s g 1-1 ENTRIESREAD 1";
    let mut old = with_group(Engine::Redis70);
    old.ask_as(BOB, WAIT);
    assert_eq!(old.feeds(add), [add, claim]);
    let mut new = with_group(Engine::Redis74);
    new.session(&["MULTI", WAIT, add, WAIT]);
    assert_eq!(new.feeds("EXEC"), ["MULTI", add, claim, position, "EXEC"]);
}

#[test]
fn a_replica_with_other_blocks_gets_the_same_stream() {
    let (mut master, fed) = used(Engine::Redis70);
    let mut replica = follower();
    fed.iter().for_each(|line| stream(&mut replica, line));
    replica.ask("READONLY");
    assert_eq!(content(&mut replica), content(&mut master));
}

#[test]
fn only_changes_of_entries_abort_a_transaction() {
    for (line, result) in [
        (WAIT, "[]"),
        ("XGROUP DESTROY s g", "[]"),
        ("XADD s * f v", "(nil array)"),
        ("XDEL s 1-1", "(nil array)"),
    ] {
        let mut lone = with_group(Engine::Redis70);
        lone.session(&["XADD s 1-1 f v", "WATCH s", "MULTI"]);
        lone.ask_as(BOB, line);
        assert_eq!(lone.ask("EXEC"), result, "{line}");
    }
}

#[test]
fn a_snapshot_that_arrives_byte_by_byte_has_the_same_stream() {
    for engine in [
        Engine::Redis72,
        Engine::Redis86,
        Engine::Redis88,
        Engine::Valkey91,
    ] {
        let (lone, _) = used(engine);
        let (mut decoder, mut input) = (rdb::Decoder::new(), BytesMut::new());
        let read = saved(&lone).into_iter().find_map(|byte| {
            input.extend([byte]);
            decoder.next(&mut input).unwrap()
        });
        assert_eq!(&read.unwrap().snapshot.entries[0].value, value(&lone));
    }
}

#[test]
fn a_rewritten_append_only_file_has_the_same_stream() {
    for mut lone in [with_group(Engine::Redis70), used(Engine::Redis70).0] {
        let mut file = BytesMut::new();
        aof::encode_entries(&lone.node.data.store.snapshot(), &mut file);
        let mut loaded = serving();
        for command in String::from_utf8_lossy(&file).split('*').skip(1) {
            let words: Vec<&str> = command.lines().skip(2).step_by(2).collect();
            loaded.ask(&words.join(" "));
        }
        assert_eq!(content(&mut loaded), content(&mut lone));
    }
}

#[test]
fn no_changed_byte_of_a_snapshot_causes_a_panic() {
    let (mut lone, _) = used(Engine::Redis88);
    let mut good = saved(&lone);
    let checksum = good.len() - 8;
    good[checksum..].fill(0);
    for (index, byte) in (0..checksum).flat_map(|index| [0, 3, 0xff].map(|byte| (index, byte))) {
        let mut file = good.clone();
        file[index] = byte;
        if let Ok(snapshot) = rdb::decode(&file) {
            lone.node.data.store.load(&snapshot.entries);
            lone.session(&[
                "XINFO STREAM s FULL",
                "XADD s MAXLEN 2 * f v",
                "XAUTOCLAIM s g ann 0 -",
            ]);
        }
    }
}

#[test]
fn a_command_that_only_redrill_lacks_says_so_and_has_its_keys() {
    with_group(Engine::Redis88).check(&[
        (
            "XDELEX s IDS 1 1-1",
            "-ERR redrill does not support XDELEX: use --server to run a real server",
        ),
        (
            "XTRIM s MAXLEN 1 ACKED",
            "-ERR redrill does not support XTRIM ACKED: use --server to run a real server",
        ),
        (
            "COMMAND LIST FILTERBY PATTERN xdel*",
            r#"["xdel", "xdelex"]"#,
        ),
        ("COMMAND GETKEYS MSETEX 2 a 1 b 2 NX", r#"["a", "b"]"#),
    ]);
    serving().check(&[("COMMAND INFO xdelex", "[(nil)]")]);
}
