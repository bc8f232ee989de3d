//! `redrill incident --against`, with logs of real servers. Their node-timeout was 5 s.

use std::fs;
use std::path::Path;

use tempfile::TempDir;

use crate::support::{one_line, redrill};

/// Clients could not write for 7.08 s.
const KILLED: &str = "kill-redis-7.4";

/// Clients could not write for 7.39 s.
const PAUSED: &str = "stall-valkey-9.0";

/// A folder with `logs`, each changed by `change`, and clusters with three node-timeouts.
fn with_logs(name: &str, change: impl Fn(String) -> String) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let logs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../operate/tests/incidents");
    fs::create_dir(folder.path().join("logs")).unwrap();
    for file in fs::read_dir(logs.join(name)).unwrap() {
        let file = file.unwrap();
        let text = change(fs::read_to_string(file.path()).unwrap());
        fs::write(folder.path().join("logs").join(file.file_name()), text).unwrap();
    }
    let engine = if name == PAUSED {
        "valkey-9.0"
    } else {
        "redis-7.4"
    };
    for seconds in [1, 5, 15] {
        let cluster = format!(
            "engine = '{engine}'\ncluster.masters = 3\nconfig.cluster-node-timeout = {seconds}000"
        );
        fs::write(folder.path().join(format!("{seconds}s.toml")), cluster).unwrap();
    }
    folder
}

/// The output is compared without its layout.
#[track_caller]
fn assert_against(folder: &TempDir, options: &str, code: i32, wanted: &[&str]) -> String {
    let seeds = if options.contains("--seeds") {
        ""
    } else {
        " --seeds 3"
    };
    let command = format!("incident logs --details --out out{seeds} --against {options}");
    let done = redrill(folder.path(), &Vec::from_iter(command.split(' ')));
    let text = one_line(&done.out);
    for wanted in wanted {
        assert!(text.contains(wanted), "no {wanted:?} in:\n{}", done.out);
    }
    assert_eq!(done.code, code, "{}", done.out);
    text
}

#[test]
fn a_pause_gets_the_node_timeout_of_the_cluster_and_its_lower_bound_is_no_match() {
    let text = assert_against(
        &with_logs(PAUSED, |it| it),
        "debug-sleep-master --cluster 5s.toml",
        0,
        &["at least 5.28 s unknown", "down for at least 5.28 s ("],
    );
    assert!(!text.contains("--config redis.conf gives it"), "{text}");
}

#[test]
fn a_drill_of_the_library_does_not_say_the_node_timeout_of_real_servers() {
    assert_against(
        &with_logs(PAUSED, |it| it),
        "debug-sleep-master --set engine=valkey-9.0",
        0,
        &["at least 273 ms + node-timeout unknown"],
    );
}

#[test]
fn the_outage_of_a_killed_master_can_be_as_predicted_or_longer_or_shorter() {
    let logs = with_logs(KILLED, |it| it);
    assert_against(&logs, "kill-master --cluster 5s.toml", 0, &["7.04 s ok"]);
    assert_against(
        &logs,
        "kill-master --cluster 1s.toml",
        100,
        &["7.04 s DIFFERS"],
    );
    let shorter = [
        "7.04 s DIFFERS",
        "down for at least 7.04 s",
        "node-timeout, 15.0 s, is not used",
    ];
    assert_against(&logs, "kill-master --cluster 15s.toml", 100, &shorter);
}

#[test]
fn a_drill_with_another_node_timeout_than_the_servers_differs() {
    let logs = with_logs(PAUSED, |it| it);
    fs::write(logs.path().join("conf"), "cluster-node-timeout 5000").unwrap();
    assert_against(
        &logs,
        "debug-sleep-master --cluster 15s.toml --config conf",
        100,
        &["node-timeout 15.0 s 5.00 s (--config) DIFFERS"],
    );
}

#[test]
fn another_successor_is_a_difference_only_after_enough_runs() {
    let logs = with_logs(KILLED, |it| it);
    let node = |number: usize| {
        let log = fs::read_to_string(logs.path().join(format!("logs/n{number}.log"))).unwrap();
        let id = &log.split("found, I'm ").nth(1).unwrap()[..40];
        let role = match ["0-99", "100-199", "200-16383"].get(number) {
            Some(slots) => format!("slots = '{slots}'"),
            None => format!("replica-of = 'n{}'", number - 3),
        };
        format!("{{ name = 'n{number}', id = '{id}', address = '10.0.0.1:700{number}', {role} }},")
    };
    let drill = format!(
        "duration = '12s'\nconfig.cluster-node-timeout = 5000\nstep = [{{ at = '1s', crash = 'n1' }}]\ncluster.node = [{}]",
        (0..6).map(node).collect::<String>()
    );
    fs::write(logs.path().join("mine.toml"), drill).unwrap();
    assert_against(
        &logs,
        "mine.toml",
        0,
        &["successor of 10.0.0.2:7001 10.0.0.5:7004 10.0.0.5:7004 ok"],
    );
    let other = "mine.toml --set step.1.crash=n0 --seeds";
    assert_against(
        &logs,
        &format!("{other} 7"),
        0,
        &["none 10.0.0.5:7004 unknown"],
    );
    assert_against(
        &logs,
        &format!("{other} 8"),
        100,
        &["none 10.0.0.5:7004 DIFFERS"],
    );
}

#[test]
fn at_chooses_the_outage_that_is_compared() {
    let twice = |text: String| {
        let later = text.replace(" 05:00:", " 07:30:");
        text + &later.replace(
            "No cluster configuration found",
            "Node configuration loaded",
        )
    };
    let logs = with_logs(KILLED, twice);
    assert_against(&logs, "kill-master", 100, &["--at TIME chooses one"]);
    let one = ["automatic failovers 1 1 ok", "05:00:30 is compared"];
    assert_against(&logs, "kill-master --at 05:00:31", 0, &one);
    let none = ["no outage within 10 minutes of 24 Dec 2026, 12:00:00"];
    assert_against(&logs, "kill-master --at 12:00", 103, &none);
}

#[test]
fn logs_that_could_not_show_a_failover_do_not_confirm_that_there_was_none() {
    let warnings = |text: String| {
        let lines = text.split_inclusive('\n');
        lines.filter(|it| it.contains(" # ")).collect()
    };
    let logs = with_logs(KILLED, warnings);
    assert_against(&logs, "overloaded-host", 103, &["not shown unknown"]);
}

#[test]
fn the_page_has_the_comparison_even_without_an_outage() {
    let start = |text: String| text.split_inclusive('\n').take(3).collect();
    for (logs, code, sentence) in [
        (with_logs(KILLED, |it| it), 0, "It went as predicted"),
        (with_logs(KILLED, start), 103, "The logs show too little"),
    ] {
        assert_against(&logs, "kill-master", code, &[sentence]);
        let page = fs::read_to_string(logs.path().join("out/report.html")).unwrap();
        assert!(page.contains(sentence) && page.contains("<td>writes stop</td>"));
    }
}

#[test]
fn a_master_that_stays_silent_becomes_a_power_loss_in_the_drill() {
    let folder = tempfile::tempdir().unwrap();
    let log = format!(
        "1:S 06 Jun 2026 09:42:03.340 * Marking node {} as failing (quorum reached).\n\
         1:S 06 Jun 2026 09:42:03.340 # Cluster state changed: fail\n\
         1:S 06 Jun 2026 09:42:03.357 # Start of election delayed for 700 milliseconds (rank #0, offset 9).\n\
         1:S 06 Jun 2026 09:42:04.158 # Starting a failover election for epoch 9.\n",
        "ab".repeat(20)
    );
    std::fs::write(folder.path().join("r1.log"), log).unwrap();
    let done = redrill(
        folder.path(),
        &["incident", "r1.log", "--drill", "new.toml"],
    );
    let drill = std::fs::read_to_string(folder.path().join("new.toml")).expect(&done.err);
    assert!(drill.contains("power-off"), "{drill}");
}

/// What `incident` says about these logs, without its layout.
fn explained(logs: &[String]) -> String {
    let folder = tempfile::tempdir().unwrap();
    for (number, log) in (1..).zip(logs) {
        fs::write(folder.path().join(format!("n{number}.log")), log).unwrap();
    }
    let done = redrill(folder.path(), &["incident", ".", "--details"]);
    one_line(&done.out)
}

fn line(role: char, second: u8, text: &str) -> String {
    format!("1:{role} 06 Jun 2026 09:42:{second:02}.000 * {text}\n")
}

#[test]
fn a_replica_that_tries_an_old_address_does_not_lengthen_the_outage() {
    let id = "ab".repeat(20);
    let master = [
        line('M', 0, "Cluster state changed: ok"),
        line('M', 5, "Redis is now ready to exit, bye bye..."),
        line('C', 6, "oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo"),
        line('M', 6, &format!("Node configuration loaded, I'm {id}")),
        line('M', 8, "Cluster state changed: ok"),
    ];
    let follows =
        format!("Configuration change detected. Reconfiguring myself as a replica of {id}");
    let mut replica = line('S', 0, &follows);
    replica.extend((5..50).map(|second| {
        line(
            'S',
            second,
            "Error condition on socket for SYNC: Connection refused",
        )
    }));
    let text = explained(&[master.concat(), replica]);
    assert!(text.contains("down for at least 3.00 s"), "{text}");
}

#[test]
fn a_replica_that_migrates_has_not_lost_its_new_master() {
    let lost = line('S', 9, "Connection with master lost.");
    let migrates = line(
        'S',
        9,
        &format!("Migrating to orphaned master {}", "ab".repeat(20)),
    );
    let fails = line('S', 8, "Cluster state changed: fail");
    assert!(explained(&[fails.clone() + &lost]).contains("lost the connection"));
    assert!(!explained(&[fails + &migrates + &lost]).contains("lost the connection"));
}

#[test]
fn refusals_in_the_last_second_of_the_logs_are_an_open_question() {
    let asks = |folder: TempDir| {
        let done = redrill(folder.path(), &["incident", "logs"]);
        done.out
            .contains("whether another outage began: 10.0.0.1:7000 and 10.0.0.3:7002")
    };
    let earlier = |log: String| {
        let lines = log.split_inclusive('\n');
        lines.filter(|line| !line.contains("05:00:40")).collect()
    };
    assert!(asks(with_logs(KILLED, |log| log)));
    assert!(!asks(with_logs(KILLED, earlier)));
}

#[test]
fn the_cause_leads_the_screen_the_page_and_json() {
    let logs = with_logs(PAUSED, |log| log);
    let printed = |options: &[&str]| {
        redrill(
            logs.path(),
            &[&["incident", "logs", "--out", "out"], options].concat(),
        )
        .out
    };
    let short = printed(&[]);
    assert!(
        short.lines().count() <= 40 && short.contains("429 bytes"),
        "{short}"
    );
    assert!(!short.contains("voted for") && printed(&["--details"]).contains("voted for"));
    let page = fs::read_to_string(logs.path().join("out/report.html")).unwrap();
    let places = ["10.0.0.2:7001 was silent", "lane marked", "<article"]
        .map(|part| page.find(part).expect(part));
    assert!(places.is_sorted());
    let line = printed(&["--format", "ndjson", "--hide-addresses"]);
    assert!(!line.contains("n1") && !line.contains("10.0.0"), "{line}");
    let json: serde_json::Value = serde_json::from_str(&line).unwrap();
    assert_eq!(json["schema_version"], 1);
    assert_eq!(json["diagnostics"][0]["code"], "failover-without-crash");
    assert_eq!(json["used"][0]["source"], "log-1");
}

#[test]
fn lines_of_unknown_nodes_are_shown_and_the_answer_is_unknown() {
    let folder = tempfile::tempdir().unwrap();
    let lines = ['M', 'S'].map(|role| line(role, 1, "Cluster state changed: fail"));
    fs::write(folder.path().join("all"), lines.concat()).unwrap();
    let done = redrill(folder.path(), &["incident", "all"]);
    assert_eq!(done.code, 103);
    assert!(
        done.out.starts_with("UNKNOWN") && done.out.contains("state fail. [all:1]"),
        "{}",
        done.out
    );
}
