//! `redrill incident` names the fork or the command that has blocked a master, and no other.

use std::fs;
use std::net::Ipv4Addr;
use std::process::{Command, Stdio};

use crate::support::installed::needs;
use crate::support::{one_line, redrill};

/// Second 8 of the logs, if they are in UTC.
const WOKE_S: u64 = 1_767_243_628;

const TICKET: &str = "Our clients get errors. The nodes:

1111111111111111111111111111111111111111 192.0.2.1:6379@16379 myself,master - 0 0 1 connected 0-5460
2222222222222222222222222222222222222222 192.0.2.2:6379@16379 master - 0 0 2 connected 5461-10922
3333333333333333333333333333333333333333 192.0.2.3:6379@16379 master - 0 0 3 connected 10923-16383

cluster-node-timeout 500
master 3333333333333333333333333333333333333333 is flapping

1:M 01 Jan 2026 05:00:04.000 * FAIL message received from 2222222222222222222222222222222222222222 about 3333333333333333333333333333333333333333
";

/// Each line is `SECONDS TEXT`.
fn log(lines: &[&str]) -> String {
    let line = |line: &&str| {
        let (seconds, text) = line.split_once(' ').unwrap();
        let seconds = 20.0 + seconds.parse::<f64>().unwrap();
        format!("7:M 01 Jan 2026 05:00:{seconds:06.3} * {text}\n")
    };
    let text: String = lines.iter().map(line).collect();
    text.replace("ID1", &"1".repeat(40))
        .replace("ID2", &"2".repeat(40))
}

/// ID1 is marked FAIL at 4 s, with a node-timeout of 2 s.
fn explained(own: &[&str], slowlog: &str, options: &[&str]) -> String {
    let folder = tempfile::tempdir().unwrap();
    let start = [
        "-19 Node configuration loaded, I'm ID1",
        "-19 Ready to accept connections",
        "-16 Cluster state changed: ok",
    ];
    let own = [&start, own].concat();
    let other = [
        "-19 Node configuration loaded, I'm ID2",
        "-19 Ready to accept connections",
        "-16 Cluster state changed: ok",
        "4 Marking node ID1 as failing (quorum reached).",
        "4 Cluster state changed: fail",
        "8.1 Clear FAIL state for node ID1: is reachable again and nobody is serving its slots after some time.",
        "8.1 Cluster state changed: ok",
    ];
    let files = [
        ("a.log", log(&own)),
        ("b.log", log(&other)),
        ("more.txt", format!("cluster-node-timeout 2000\n{slowlog}")),
    ];
    for (name, text) in files {
        fs::write(folder.path().join(name), text).unwrap();
    }
    let arguments = [&["incident", "a.log", "b.log", "more.txt"], options].concat();
    one_line(&redrill(folder.path(), &arguments).out)
}

fn slowlog(ended_s: u64, took_ms: u64, command: &str) -> String {
    let command = command.replace(' ', "\n");
    format!("5\n{ended_s}\n{took_ms}000\n{command}\n192.0.2.9:50000\n")
}

#[test]
fn a_fork_is_the_suspect_only_if_it_lasted_until_the_mark() {
    let fork = |from: &str, to: &str| {
        let began = format!("{from} 100 changes in 300 seconds. Saving...");
        let ended = format!("{to} Background saving started by pid 9");
        explained(&[&began, &ended], "", &[])
    };
    let text = fork("1", "8");
    assert!(
        text.contains("was blocked for 7.00 s; suspect: a fork for a snapshot")
            && text.contains("redrill tune --pause 7s")
            && !text.contains("paused, cut off or dead"),
        "{text}"
    );
    for (from, to) in [("1", "1.2"), ("3.9", "8"), ("9", "19")] {
        let text = fork(from, to);
        assert!(!text.contains("suspect"), "{from} {to} {text}");
    }
}

#[test]
fn a_backlog_is_blamed_only_if_it_has_caused_the_sync() {
    let lack = "1 Unable to partial resync with replica 192.0.2.4:6379 for lack of backlog (Replica request was: 5).";
    let fork = [
        "1 Starting BGSAVE for SYNC with target: disk",
        "8 Background saving started by pid 9",
    ];
    for (own, is_blamed) in [
        ([&[lack], &fork[..]].concat(), true),
        (fork.to_vec(), false),
    ] {
        let text = explained(&own, &slowlog(WOKE_S, 7001, "psync ? -1"), &[]);
        assert!(text.contains("suspect: a fork for a full sync"), "{text}");
        assert_eq!(
            text.contains("Raise repl-backlog-size"),
            is_blamed,
            "{text}"
        );
    }
}

#[test]
fn a_slow_command_is_named_in_any_time_zone_with_its_key_and_without_its_value() {
    for zone_s in [0, 5 * 3600 + 1800] {
        let slowlog = slowlog(WOKE_S - zone_s, 6500, "set cart secret");
        let text = explained(&[], &slowlog, &["--details"]);
        assert!(
            text.contains("was blocked for 6.50 s; suspect: the command SET cart")
                && !text.contains("secret"),
            "{text}"
        );
        assert_eq!(text.contains("time zone UTC+05:30"), zone_s > 0, "{text}");
        let hidden = explained(&[], &slowlog, &["--details", "--hide-addresses"]);
        assert!(
            hidden.contains("SET") && !hidden.contains("cart"),
            "{hidden}"
        );
    }
}

#[test]
fn a_command_that_was_too_short_or_ran_at_another_time_is_no_suspect() {
    for (ended_s, took_ms) in [
        (WOKE_S - 4, 1500),
        (WOKE_S - 60, 6500),
        (WOKE_S - 86_400, 6500),
    ] {
        let text = explained(&[], &slowlog(ended_s, took_ms, "del cart"), &[]);
        assert!(
            text.contains("the logs do not show why") && text.contains("Read SLOWLOG in more.txt"),
            "{text}"
        );
    }
}

#[test]
fn a_command_is_no_suspect_if_the_master_logged_meanwhile_or_another_fits_in_utc() {
    let now = slowlog(WOKE_S, 6500, "del cart");
    let text = explained(&["2.8 Cluster state changed: fail"], &now, &[]);
    assert!(!text.contains("DEL"), "{text}");
    let cron_job = slowlog(WOKE_S - 3 * 3600, 7000, "keys *");
    let text = explained(&[], &(cron_job + &now), &[]);
    assert!(text.contains("suspect: the command DEL cart"), "{text}");
}

#[test]
fn a_running_node_is_asked_for_its_slow_commands() {
    needs!(RedisServer, RedisCli);
    let folder = tempfile::tempdir().unwrap();
    let ports = redrill::internal::free_ports(Ipv4Addr::LOCALHOST.into(), 0, 2).unwrap();
    let (port, bus) = (ports[0], ports[1]);
    // The line of SAVE has the time at which the server woke.
    let session = format!(
        "redis-server --bind 127.0.0.1 --port {port} --cluster-port {bus} --cluster-enabled yes --enable-debug-command local \
            --cluster-announce-ip 127.0.0.1 --cluster-node-timeout 1000 --logfile own.txt &
        trap \"kill $!\" EXIT
        ask() {{ redis-cli -p {port} \"$@\"; }}
        until ask CLUSTER ADDSLOTSRANGE 0 16383 >/dev/null; do kill -0 $!; sleep 0.1; done
        printf 'DEBUG SLEEP 3\\r\\nSAVE\\r\\n' | ask --pipe >/dev/null
        woke=$(sed -n 's/DB saved on disk//p' own.txt)
        echo \"${{woke}}Marking node $(ask CLUSTER MYID) as failing (quorum reached).\" >other.log
        echo \"${{woke}}Cluster state changed: fail\" >>other.log
        echo \"${{woke}}Clear FAIL state for node $(ask CLUSTER MYID): is reachable again and nobody is serving its slots\" >>other.log
        \"$0\" incident 127.0.0.1:{port} other.log"
    );
    let mut shell = Command::new("sh");
    shell.args(["-ec", &session, env!("CARGO_BIN_EXE_redrill")]);
    let done = shell.current_dir(&folder).stdin(Stdio::null()).output();
    let text = one_line(&String::from_utf8_lossy(&done.unwrap().stdout));
    assert!(text.contains("suspect: the command DEBUG"), "{text}");
}

#[test]
fn each_command_reads_a_ticket_and_remarks_on_a_very_low_timeout() {
    let folder = tempfile::tempdir().unwrap();
    for (timeout, is_low) in [("500", true), ("1000", false)] {
        let ticket = TICKET.replace("timeout 500", &format!("timeout {timeout}"));
        fs::write(folder.path().join("ticket.txt"), ticket).unwrap();
        for command in ["incident", "check", "rehearse"] {
            let done = redrill(folder.path(), &[command, "ticket.txt"]);
            let text = one_line(&(done.out + &done.err));
            assert!(!text.contains("8 fields"), "{text}");
            assert_eq!(text.contains("is very low"), is_low, "{command}: {text}");
        }
        let drill = redrill(folder.path(), &["import", "ticket.txt"]).out;
        let wanted = format!("cluster-node-timeout = {timeout}");
        assert!(drill.contains(&wanted), "{drill}");
    }
    let tuned = redrill(folder.path(), &["tune", "ticket.txt", "--seeds", "1"]);
    assert!(tuned.out.contains("* 1000"), "{}{}", tuned.out, tuned.err);
}

#[test]
fn only_a_migrate_of_several_keys_can_move_fewer() {
    for (keys, has_several) in [("a", false), ("a b", true)] {
        let command = format!("migrate 192.0.2.2 6379  0 60000 KEYS {keys}");
        let text = explained(&[], &slowlog(WOKE_S, 6500, &command), &[]);
        assert_eq!(text.contains("Move fewer keys"), has_several, "{text}");
        assert_eq!(text.contains("Split this key"), !has_several, "{text}");
    }
}
