//! Runs the `redrill` binary as a user does: all commands except `run`, `replay`, `sweep` and
//! `compare`.

use std::path::{Path, PathBuf};

use crate::support::{one_line, redrill};
use tempfile::TempDir;

fn folder() -> TempDir {
    tempfile::tempdir().unwrap()
}

fn write(folder: &TempDir, name: &str, text: impl AsRef<[u8]>) -> PathBuf {
    let path = folder.path().join(name);
    std::fs::write(&path, text).unwrap();
    path
}

fn data(name: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/data")
        .join(name);
    path.to_str().unwrap().to_owned()
}

#[test]
fn help_lists_the_exit_codes() {
    let done = redrill(folder().path(), &["--help"]);
    assert_eq!(done.code, 0);
    for code in ["0 ", "2 ", "3 ", "4 ", "100 ", "102 ", "103 "] {
        assert!(done.out.contains(&format!("\n  {code}")), "{code}");
    }
}

#[test]
fn wrong_usage_is_exit_2() {
    for arguments in [&["fly"][..], &["check"], &["check", "--colour", "x.toml"]] {
        let done = redrill(folder().path(), arguments);
        assert_eq!((done.code, done.out.as_str()), (2, ""), "{arguments:?}");
        assert!(!done.err.is_empty());
    }
}

#[test]
fn init_writes_a_valid_drill() {
    let folder = folder();
    assert_eq!(redrill(folder.path(), &["init", "mine.toml"]).code, 0);
    let done = redrill(folder.path(), &["check", "mine.toml"]);
    assert_eq!((done.code, done.err.as_str()), (0, ""));
    insta::assert_snapshot!(done.out);
}

#[test]
fn init_never_overwrites() {
    let folder = folder();
    let path = write(&folder, "mine.toml", "precious");
    let done = redrill(folder.path(), &["init", "mine.toml"]);
    assert_eq!(done.code, 2);
    insta::assert_snapshot!(done.err, @"error: mine.toml already exists; choose another path or remove the file");
    assert_eq!(std::fs::read_to_string(path).unwrap(), "precious");
}

#[test]
fn an_invalid_drill_is_exit_3_with_errors_on_standard_error() {
    let folder = folder();
    write(&folder, "bad.toml", "[cluster]\nmastres = 3\n");
    let done = redrill(folder.path(), &["check", "bad.toml"]);
    assert_eq!((done.code, done.out.as_str()), (3, ""));
    assert!(done.err.contains("did you mean `masters`?"), "{}", done.err);
    assert!(done.err.contains("bad.toml:2:1"), "{}", done.err);
}

#[test]
fn check_says_that_a_replica_stays_without_a_link_only_if_writes_depend_on_it() {
    let folder = folder();
    let nodes = "cluster.node = [
        { name = 'm1', address = '10.0.0.1:6379', slots = ['0-5000'] },
        { name = 'm2', address = '10.0.0.2:6379', slots = ['5001-9000'] },
        { name = 'm3', address = '10.0.0.3:6379', slots = ['9001-16383'] },
        { name = 'a', address = '10.0.0.4:6379', replica-of = 'm1', state = 'out-of-sync' },
        { name = 'b', address = '10.0.0.5:6379', replica-of = 'm1' },
        { name = 'c', address = '10.0.0.6:6379', replica-of = 'm2' },
        { name = 'd', address = '10.0.0.7:6379', replica-of = 'm3' },
    ]";
    for needed in [0, 1] {
        let settings =
            format!("config = {{ cluster-node-timeout = 1000, min-replicas-to-write = {needed} }}");
        write(&folder, "drill.toml", format!("{settings}\n{nodes}"));
        let said = one_line(&redrill(folder.path(), &["check", "drill.toml"]).out);
        assert!(said.contains("Replica a is not in sync"), "{said}");
        assert_eq!(
            said.contains("also not with a new master"),
            needed == 1,
            "{said}"
        );
    }
}

#[test]
fn the_slots_of_a_node_with_an_error_are_not_said_to_lack_an_owner() {
    let folder = folder();
    for (keys, error) in [
        ("slots = ['0-16383']", "has no `address`"),
        ("slots = ['0-16383'], address = 6379", "address = 6379"),
        ("slots = true, address = '10.0.0.1:6379'", "slots = true"),
        (
            "slots = ['0-16384'], address = '10.0.0.1:6379'",
            "invalid range",
        ),
    ] {
        write(
            &folder,
            "drill.toml",
            format!("cluster.node = [{{ name = 'm1', {keys} }}]"),
        );
        let said = redrill(folder.path(), &["check", "drill.toml"]).err;
        assert!(said.contains(error) && !said.contains("no owner"), "{said}");
    }
}

#[test]
fn an_override_adds_a_step_also_to_a_drill_that_has_none() {
    let folder = folder();
    write(&folder, "drill.toml", "duration = '40s'");
    let step = "step.1={ at = '1s', crash = 'm1' }";
    let done = redrill(folder.path(), &["run", "drill.toml", "--set", step]);
    assert!(
        done.out.contains("m1 is killed"),
        "{}{}",
        done.out,
        done.err
    );
}

#[test]
fn a_repair_asks_to_restore_only_a_limit_that_the_node_had() {
    let by_step = |setting| format!("{{ at = '1s', run = 'CONFIG SET {setting}', on = 'all' }},");
    for (config, step, restored) in [
        (
            "",
            by_step("min-replicas-to-write 1"),
            Some("min-replicas-to-write 1"),
        ),
        (
            ", min-replicas-to-write = 1",
            String::new(),
            Some("min-replicas-to-write 1"),
        ),
        ("", by_step("maxmemory 1000"), None),
        (", maxmemory = 1000", String::new(), Some("maxmemory 1000")),
    ] {
        let folder = folder();
        let drill = format!(
            "duration = '20s'\nconfig = {{ cluster-node-timeout = 1000{config} }}\n\
             step = [{step} {{ at = '3s', crash = 'r1' }}]"
        );
        write(&folder, "drill.toml", &drill);
        redrill(folder.path(), &["run", "drill.toml", "--out", "out"]);
        let script = std::fs::read_to_string(folder.path().join("out/repair.sh")).unwrap();
        let typed = script
            .lines()
            .find_map(|line| line.split_once("--type 'redis-cli"));
        let setting =
            typed.and_then(|(_, rest)| rest.split_once("CONFIG SET ")?.1.split('\'').next());
        assert_eq!(setting, restored, "{drill}");
    }
}

#[test]
fn check_rejects_what_cannot_run() {
    let folder = folder();
    for (text, said) in [
        (
            "[config]\ncluster-node-timeout = 0\n",
            "the cluster did not form",
        ),
        (
            "[config]\nrequirepass = \"secret\"\n",
            "refuses its password (masterauth)",
        ),
        (
            "[cluster]\nmasters = 200\n[config]\nrequirepass = \"secret\"\n",
            "r1 is not in sync with its master",
        ),
        (
            "[cluster]\nmasters = 1000\nreplicas-per-master = 20\n",
            "21000 nodes are too many",
        ),
    ] {
        write(&folder, "mine.toml", text);
        let done = redrill(folder.path(), &["check", "mine.toml"]);
        assert_eq!((done.code, done.out.as_str()), (3, ""), "{text}");
        assert!(done.err.contains(said), "{}", done.err);
        // A large cluster that does not form takes minutes to run.
        if !text.contains("masters = 200") {
            let done = redrill(folder.path(), &["run", "mine.toml"]);
            assert_ne!(done.code, 0, "{text}");
        }
    }
}

#[test]
fn an_unreadable_file_is_exit_3_and_says_why() {
    let folder = folder();
    let done = redrill(folder.path(), &["check", "none.toml"]);
    assert_eq!(done.code, 3);
    assert!(done.err.contains("cannot read none.toml"), "{}", done.err);
    write(&folder, "binary.toml", b"name = \"a\"\n\xff\xfe\n");
    let done = redrill(folder.path(), &["check", "binary.toml"]);
    assert_eq!(done.code, 3);
    assert!(
        done.err.contains("line 2 is not valid UTF-8"),
        "{}",
        done.err
    );
    let done = redrill(folder.path(), &["check", "."]);
    assert_eq!(done.code, 3);
}

#[test]
fn a_file_above_the_limit_is_refused_at_once() {
    let folder = folder();
    // Sparse files: they have a size, but need no space.
    let large = |name: &str, megabytes: u64| {
        let file = std::fs::File::create(folder.path().join(name)).unwrap();
        file.set_len(megabytes * 1_000_000).unwrap();
    };
    large("text", 11);
    large("events.ndjson", 4001);
    large("runs.ndjson", 4001);
    large("sweep.json", 4001);
    large("pauses.csv", 101);
    write(
        &folder,
        "recorded.toml",
        "[weather]\ntrace = \"pauses.csv\"\n",
    );
    write(&folder, "mine.toml", "");
    let vary = "config.cluster-node-timeout=1000,2000";
    for (arguments, said) in [
        (
            &["check", "text"][..],
            "11 MB in a text file are too many, at most 10",
        ),
        (&["import", "text"], "11 MB in a text file"),
        (&["calibrate", "text"], "11 MB in a text file"),
        (&["hunt", "--regressions", "text"], "11 MB in a text file"),
        (&["check", "recorded.toml"], "101 MB of recorded weather"),
        (&["replay", "events.ndjson"], "4001 MB in a saved result"),
        (
            &["compare", "sweep.json", "sweep.json"],
            "4001 MB in a saved result",
        ),
        (
            &["merge", ".", "--out", "merged"],
            "4001 MB in a saved result",
        ),
        (
            &["sweep", "mine.toml", "--out", ".", "--set", vary],
            "4001 MB in a saved result",
        ),
    ] {
        let done = redrill(folder.path(), arguments);
        assert!([2, 3].contains(&done.code), "{arguments:?}: {}", done.code);
        let message = done.err.replace("\n        ", " ");
        assert!(message.contains(said), "{arguments:?}: {message}");
    }
}

#[test]
fn set_overrides_a_value_and_reports_its_own_errors() {
    let folder = folder();
    redrill(folder.path(), &["init", "mine.toml"]);
    let set = |set| redrill(folder.path(), &["check", "mine.toml", "--set", set]);
    assert!(
        set("config.cluster-node-timeout=2000")
            .out
            .contains("cluster-node-timeout 2000")
    );
    let done = set("cluster.mastres=5");
    assert_eq!(done.code, 3);
    insta::assert_snapshot!(done.err);
    assert_eq!(set("step.7.at=3s").code, 3);
    assert_eq!(set("nonsense").code, 3);
}

#[test]
fn import_creates_a_valid_drill() {
    let folder = folder();
    let zones = [
        "--zone",
        "a=7000,7003",
        "--zone",
        "b=127.0.0.1:7001,m3",
        "--zone",
        "c=:7004,7005",
    ];
    for file in [
        "nodes-7000.after.conf",
        "cluster-nodes.txt",
        "cluster-nodes.after-failover.txt",
    ] {
        let file = data(file);
        let out = folder.path().join("made.toml");
        let _ = std::fs::remove_file(&out);
        let mut arguments = vec!["import", &file, "--out", "made.toml", "--name", "mine"];
        let zoned = file.contains("after-failover");
        if zoned {
            arguments.extend(zones);
        }
        let done = redrill(folder.path(), &arguments);
        assert_eq!(done.code, 0, "{}", done.err);
        let checked = redrill(folder.path(), &["check", "made.toml"]);
        assert_eq!(checked.code, 0, "{}", checked.err);
        if zoned {
            insta::assert_snapshot!(checked.out);
        }
        assert_eq!(redrill(folder.path(), &arguments).code, 2, "overwritten");
    }
}

#[test]
fn a_truncated_state_file_is_reported_with_its_position() {
    let folder = folder();
    let whole = std::fs::read(data("nodes-7000.after.conf")).unwrap();
    for length in [0, 1, 100, 500, whole.len() - 40, whole.len() - 1] {
        write(&folder, "nodes.conf", &whole[..length]);
        let done = redrill(folder.path(), &["import", "nodes.conf"]);
        assert_eq!((done.code, done.out.as_str()), (3, ""), "{length}");
        if length == 500 {
            insta::assert_snapshot!(done.err);
        }
    }
}

#[test]
fn zones_must_match_the_nodes() {
    let folder = folder();
    let file = data("cluster-nodes.txt");
    let import = |zones: &[&str]| {
        let mut arguments = vec!["import", &*file];
        arguments.extend(zones.iter().flat_map(|zone| ["--zone", zone]));
        redrill(folder.path(), &arguments)
    };
    let all = import(&["a=127.0.0.1"]);
    assert_eq!((all.code, all.err.as_str()), (0, ""));
    for (zones, said) in [
        (&["a=7000"][..], "no --zone matches m2 (127.0.0.1:7001)"),
        (
            &["a=127.0.0.1", "b=7001"],
            "127.0.0.1:7001 matches two zones",
        ),
        (&["a=127.0.0.1,10.0.0.9"], "no node matches `10.0.0.9`"),
    ] {
        let done = import(zones);
        assert_eq!(done.code, 3);
        assert!(done.err.contains(said), "{}", done.err);
    }
    assert_eq!(import(&["a"]).code, 2);
}

#[test]
fn completions_exist_for_every_shell() {
    for shell in ["bash", "zsh", "fish", "elvish", "powershell"] {
        let done = redrill(folder().path(), &["completions", shell]);
        assert_eq!(done.code, 0);
        assert!(done.out.contains("import"), "{shell}");
    }
}

#[test]
fn explain_knows_the_names_that_a_hunt_prints() {
    for (name, wanted) in [
        (
            "no-crash",
            "A check of the invariant recovery: no server crashes.",
        ),
        ("paused-slot-loss", "A master crashes if it loses a slot"),
        ("unexplained", "A cause of lost writes: "),
        ("two-majorities", "both halves can have a majority"),
        ("quorum-of-one", "The smallest drill that shows it"),
    ] {
        let done = redrill(folder().path(), &["explain", name]);
        let printed = done.out.replace('\n', " ") + &done.err;
        assert!(done.code == 0 && printed.contains(wanted), "{printed}");
    }
}

#[test]
fn explain_knows_the_words_of_the_glossary() {
    for (word, wanted) in [
        ("outage", "a slot is not served (docs/reference/results.md)"),
        ("pfail", "one node suspects another"),
        ("full-sync", "a replica loads all data"),
    ] {
        let done = redrill(folder().path(), &["explain", word]);
        let printed = done.out.replace('\n', " ");
        assert!(done.code == 0 && printed.contains(wanted), "{printed}");
    }
    assert_eq!(redrill(folder().path(), &["explain", "word"]).code, 2);
}

#[test]
fn explain_knows_the_rules_of_an_engine_and_every_measure() {
    let folder = folder();
    write(
        &folder,
        "mine.toml",
        "[[step]]\nat = \"1s\"\ncrash = \"m1\"\n",
    );
    let explain = |name: &str| {
        let done = redrill(folder.path(), &["explain", name]);
        assert_eq!((done.code, done.err.as_str()), (0, ""), "{name}");
        done.out.replace('\n', " ")
    };
    assert!(!explain("redis-7.0").contains("beyond"));
    assert!(explain("redis-7.2").contains("beyond those of redis-7.0: shard-ids, gossips-forget,"));
    assert!(explain("valkey-9.0").contains("delay-scales-with-timeout"));
    for measure in redrill_sim::scenario::Measure::ALL {
        let text = explain(measure.name());
        let example = text
            .split_once("can limit it: ")
            .unwrap()
            .1
            .trim()
            .trim_end_matches('.');
        assert!(
            redrill::Drill::parse(format!("[expect]\n{example}")).is_ok(),
            "{example}"
        );
    }
    let done = redrill(
        folder.path(),
        &["run", "mine.toml", "--engine", "redis-old"],
    );
    assert_eq!(done.code, 2);
    assert!(
        done.err.contains("possible values: redis-6.2, redis-7.0"),
        "{}",
        done.err
    );
}

#[test]
fn the_command_below_a_known_bug_repeats_its_alarm() {
    let folder = folder();
    let done = redrill(folder.path(), &["hunt", "--seeds", "101000004..101000005"]);
    let (_, known) = done.out.split_once("known: valkey-965").expect(&done.out);
    let mut lines = known.lines();
    let command = lines.find_map(|line| line.strip_prefix("  redrill "));
    let again = redrill(
        folder.path(),
        &Vec::from_iter(command.expect(known).split(' ')),
    );
    assert_eq!(again.code, 102, "{}{}", again.out, again.err);
}

#[test]
fn a_hunt_in_which_no_drill_ran_does_not_pass() {
    let done = redrill(folder().path(), &["hunt", "--for", "0s"]);
    assert!(done.out.starts_with("No random drill ran."), "{}", done.out);
    assert!(done.verdict().starts_with("INCONCLUSIVE"), "{}", done.out);
    assert_eq!(done.code, 4, "{}{}", done.out, done.err);
}
