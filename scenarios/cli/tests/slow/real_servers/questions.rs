//! redrill asks a server only after a sign of a change. The event log is the same as when it asks after each turn.

use std::process::Command;

use super::{Drill, KILL, other_server};
use crate::support::installed::needs;

/// The time of a line of the event log in µs, and the rest of it.
fn split(line: &str) -> (u64, String) {
    let (first, rest) = line.split_once(',').unwrap();
    let time = first.strip_prefix("{\"at_us\":");
    (time.map_or(0, |it| it.parse().unwrap()), rest.to_owned())
}

/// A question lets a server finish pending work in no time, which can move an event by some µs. In long drills, such a
/// shift can change the rest of the run, so we cannot compare random ones.
#[track_caller]
fn assert_same_log(server: &str, rest: &str, seed: u64) {
    let drill = Drill::new(rest);
    let [by_signs, always] = [None, Some(("REDRILL_TEST_ALWAYS_ASKS", "1"))].map(|switch| {
        let mut redrill = Command::new(env!("CARGO_BIN_EXE_redrill"));
        redrill.args(["run", "d.toml", "--out", "o", "--server", server]);
        redrill.args(["--seed", &seed.to_string()]).envs(switch);
        let output = redrill.current_dir(drill.0.path()).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        let log = drill.read("o/events.ndjson");
        // Our questions need memory.
        let lines = log.lines().filter(|it| !it.contains("RDB memory usage"));
        Vec::from_iter(lines.map(split))
    });
    let mut pairs = by_signs.iter().zip(&always);
    let difference = pairs.find(|(one, other)| one.1 != other.1 || one.0.abs_diff(other.0) > 100);
    assert_eq!(difference, None, "{server}, seed {seed}");
    assert_eq!(by_signs.len(), always.len());
}

#[test]
fn asking_after_each_turn_gives_the_same_event_log() {
    needs!(RedisServer);
    assert_same_log("redis-server", KILL, 1);
    for version in redrill_testing::short_or_long(&[][..], &["v=6.2", "v=8.8", "v=9.1"]) {
        other_server(version).inspect(|it| assert_same_log(it, KILL, 1));
    }
}

#[test]
fn a_suspicion_is_seen_in_time_while_a_child_holds_the_dead_link_open() {
    needs!(RedisServer);
    let run = |at, line| format!("[[step]]\nat = '{at}'\non = 'all'\nrun = '{line}'\n");
    let saves = [
        run("600ms", "CONFIG SET rdb-key-save-delay 1000000"),
        run("700ms", "BGSAVE"),
        run("800ms", "CONFIG SET rdb-key-save-delay 0"),
    ];
    assert_same_log("redis-server", &(saves.concat() + KILL), 1);
}
