//! `redrill import` reads what people paste, and creates drills that check and run accept.

use crate::support::served::Served;
use crate::support::{Done, one_line, redrill};
use redrill_sim::scenario::{NodeSpec, Scenario, StepExpectation};

/// A cluster of three masters and three replicas.
const SIX_NODES: &str = "\
86f7e437faa5a7fce15d1ddcb9eaeaea377667b8 10.1.0.1:6379@16379,redis-a-0 myself,master - 0 0 1 connected 0-5460
e9d71f5ee7c92d6dc9e92ffdad17b8bd49418f98 10.2.0.1:6379@16379,redis-b-0 master - 0 1 2 connected 5461-10922
84a516841ba77a5b4648de2cd0dfcb30ea46dbb4 10.3.0.1:6379@16379,redis-c-0 master - 0 1 3 connected 10923-16383
3c363836cf4e16666669a25da280a1865c2d2874 10.2.0.2:6379@16379,redis-b-1 slave 86f7e437faa5a7fce15d1ddcb9eaeaea377667b8 0 1 1 connected
58e6b3a414a1e090dfc6029add0f3555ccba127f 10.3.0.2:6379@16379,redis-c-1 slave e9d71f5ee7c92d6dc9e92ffdad17b8bd49418f98 0 1 2 connected
4a0a19218e082a343a1b17e5333409af9d98f0f5 10.1.0.2:6379@16379,redis-a-1 slave 84a516841ba77a5b4648de2cd0dfcb30ea46dbb4 0 1 3 connected
";

fn import(text: &str, options: &[&str]) -> Done {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("nodes.txt"), text).unwrap();
    crate::support::redrill_with_scripts(
        folder.path(),
        &[&["import", "nodes.txt"], options].concat(),
    )
}

/// The script of `redrill incident` that keeps the copy of this node.
fn repair_that_keeps(node: &str, list: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("nodes.txt"), list).unwrap();
    let arguments = ["incident", "nodes.txt", "--keep", node, "--out", "."];
    let done = redrill(folder.path(), &arguments);
    std::fs::read_to_string(folder.path().join("repair-1.sh")).expect(&(done.out + &done.err))
}

/// Imports a text and loads the drill. Neither may cause an error or a warning.
#[track_caller]
fn imported(text: &str, options: &[&str]) -> Scenario {
    let done = import(text, options);
    // Some of these clusters are too small for a failover. Only their step gets a warning then.
    let of_step = usize::from(done.out.contains("# No failover follows"));
    let is_read = done.err.is_empty()
        || done.err.matches("warning").count() <= of_step
            && (of_step > 0 || done.err.starts_with("AT RISK"));
    assert!(done.code == 0 && is_read, "{text}{}", done.err);
    redrill::internal::parse("made.toml", "made", &done.out, &[])
        .unwrap()
        .scenario
}

fn slots_of(node: &NodeSpec) -> String {
    node.slots
        .iter()
        .map(ToString::to_string)
        .collect::<Vec<_>>()
        .join(",")
}

/// Each node as `name address slots`, or `name address master`.
fn nodes(scenario: &Scenario) -> Vec<String> {
    let nodes = &scenario.cluster.nodes;
    let role = |node: &NodeSpec| match node.replica_of {
        Some(master) => nodes[master].name.clone(),
        None => slots_of(node),
    };
    (nodes.iter())
        .map(|node| {
            format!(
                "{} {}:{} {}",
                node.name,
                node.ip.unwrap(),
                node.port,
                role(node)
            )
        })
        .collect()
}

#[test]
fn text_around_the_nodes_is_ignored() {
    let expected = nodes(&imported(SIX_NODES, &[]));
    assert_eq!(expected.len(), 6);
    let indented = SIX_NODES.replace('\n', "\n    ");
    let numbered: String = SIX_NODES
        .lines()
        .zip(1..)
        .map(|(line, n)| format!("{n}: {line}\n"))
        .collect();
    for pasted in [
        format!("10.1.0.1:6379> cluster nodes\n  {indented}\n10.1.0.1:6379>"),
        format!("$ redis-cli -h 10.1.0.1 cluster nodes\n{SIX_NODES}$ "),
        format!(
            "admin@db:~$ redis-cli cluster nodes\r\n{}",
            SIX_NODES.replace('\n', "\r\n")
        ),
        format!("```\n{numbered}```\n"),
        format!("\"{}\"", SIX_NODES.replace('\n', "\\n")),
        SIX_NODES
            .lines()
            .map(|line| format!("> {line}\n"))
            .collect(),
        format!("{SIX_NODES}vars currentEpoch 3 lastVoteEpoch 0\n"),
    ] {
        assert_eq!(nodes(&imported(&pasted, &[])), expected);
    }
}

/// Breaks lines as a terminal does (within words), or as mail programs do (between them).
fn wrapped(text: &str, columns: usize, within_words: bool) -> String {
    let break_line = |line: &str| {
        let mut rest = line;
        let mut broken = String::new();
        while rest.len() > columns {
            let blank = rest[..=columns].rfind(' ').filter(|_| !within_words);
            let (start, end) = rest.split_at(blank.unwrap_or(columns));
            broken.push_str(start);
            broken.push('\n');
            rest = if within_words { end } else { end.trim_start() };
        }
        broken + rest + "\n"
    };
    text.lines().map(break_line).collect()
}

#[test]
fn wrapped_lines_are_joined() {
    let expected = nodes(&imported(SIX_NODES, &[]));
    for columns in [80, 95, 100, 120] {
        for within_words in [true, false] {
            let text = wrapped(SIX_NODES, columns, within_words);
            assert_eq!(nodes(&imported(&text, &[])), expected, "{columns}");
            let text = format!(
                "$ redis-cli cluster nodes\r\n{}$ ",
                text.replace('\n', "\r\n")
            );
            assert_eq!(nodes(&imported(&text, &[])), expected, "{columns}");
        }
    }
    // The error is shown at its place in the file.
    let damaged = wrapped(&SIX_NODES.replace("5461-10922", "5461-x"), 80, true);
    let line = 1 + damaged
        .lines()
        .position(|line| line.contains("5461-x"))
        .unwrap();
    let done = import(&damaged, &[]);
    assert!(
        done.err.contains(&format!("nodes.txt:{line}:")),
        "{}",
        done.err
    );
}

#[test]
fn a_table_of_a_spreadsheet_is_read_unless_its_numbers_are_rounded() {
    let expected = nodes(&imported(SIX_NODES, &[]));
    let table = |separator: &str| -> String {
        let cell = |word: &str| match word.contains(separator) {
            true => format!("\"{word}\""),
            false => word.to_owned(),
        };
        let row = |line: &str| {
            line.split(' ')
                .map(cell)
                .collect::<Vec<_>>()
                .join(separator)
        };
        SIX_NODES
            .lines()
            .map(|line| row(line) + separator + "\r\n")
            .collect()
    };
    for separator in [",", ";", "\t"] {
        let text = table(separator);
        assert_eq!(nodes(&imported(&text, &[])), expected, "{text}");
        // Excel shortens large numbers.
        let rounded = text.replace(
            &format!("{separator}0{separator}1{separator}"),
            &format!("{separator}0{separator}1.7E+12{separator}"),
        );
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("nodes.csv"), rounded).unwrap();
        let done = redrill(folder.path(), &["import", "nodes.csv"]);
        assert_eq!(done.code, 3);
        assert!(
            done.err.contains("nodes.csv:1:") && done.err.contains("`1.7E+12`"),
            "{}",
            done.err
        );
    }
}

#[test]
fn powershell_and_editors_save_other_encodings() {
    let expected = nodes(&imported(SIX_NODES, &[]));
    let folder = tempfile::tempdir().unwrap();
    let utf_16 = |text: &str| {
        text.encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect::<Vec<u8>>()
    };
    let text = SIX_NODES.replace('\n', "\r\n");
    for bytes in [
        utf_16(&format!("\u{feff}{text}")),
        format!("\u{feff}{text}").into_bytes(),
    ] {
        std::fs::write(folder.path().join("nodes.txt"), bytes).unwrap();
        let done = redrill(folder.path(), &["import", "nodes.txt"]);
        let drill = redrill::internal::parse("made.toml", "made", &done.out, &[]).unwrap();
        assert_eq!(nodes(&drill.scenario), expected);
    }
}

#[test]
fn a_list_or_a_log_in_another_form_is_refused_with_the_cause() {
    let folder = tempfile::tempdir().unwrap();
    let unmarked = SIX_NODES
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    for (bytes, cause) in [
        (unmarked, "UTF-16 without a byte order mark"),
        (SIX_NODES.replace('\n', "\r").into_bytes(), "CR alone"),
    ] {
        std::fs::write(folder.path().join("nodes.txt"), bytes).unwrap();
        for command in ["import", "incident"] {
            let done = redrill(folder.path(), &[command, "nodes.txt"]);
            assert_ne!(done.code, 0);
            assert!(one_line(&done.err).contains(cause), "{}", done.err);
        }
    }
}

/// The reply of `CLUSTER SHARDS` without a terminal.
const SHARDS: &str = "\
slots\n0\n8190\n8192\n8192\nnodes\nid\n86f7e437faa5a7fce15d1ddcb9eaeaea377667b8\nport\n6379\nip\n10.1.0.1\n\
endpoint\n10.1.0.1\nhostname\nredis-0\nrole\nmaster\nreplication-offset\n7\nhealth\nonline\n\
id\n84a516841ba77a5b4648de2cd0dfcb30ea46dbb4\nport\n6379\nip\n10.1.0.3\nendpoint\n10.1.0.3\nhostname\n\nrole\nreplica\n\
replication-offset\n7\nhealth\nonline\n\
slots\n8191\n8191\n8193\n16383\nnodes\nid\ne9d71f5ee7c92d6dc9e92ffdad17b8bd49418f98\nport\n6379\nip\n10.1.0.2\n\
endpoint\n10.1.0.2\nrole\nmaster\nreplication-offset\n0\nhealth\nonline\n";

#[test]
fn the_reply_of_cluster_shards_is_imported() {
    let expected = [
        "m1 10.1.0.1:6379 0-8190,8192",
        "m2 10.1.0.2:6379 8191,8193-16383",
        "r1 10.1.0.3:6379 m1",
    ];
    let in_terminal: String = (SHARDS.lines())
        .map(|line| match line.parse::<u16>() {
            Ok(number) => format!("   2) 1)  3) (integer) {number}\n"),
            Err(_) => format!("1)  2) \"{line}\"\n"),
        })
        .collect();
    let json = r#"[{"slots":[0,8190,8192,8192],"nodes":[
        {"id":"86f7e437faa5a7fce15d1ddcb9eaeaea377667b8","port":6379,"ip":"10.1.0.1","endpoint":"10.1.0.1","role":"master","health":"online"},
        {"id":"84a516841ba77a5b4648de2cd0dfcb30ea46dbb4","port":6379,"ip":"10.1.0.3","endpoint":"10.1.0.3","role":"replica","health":"online"}]},
        {"slots":[8191,8191,8193,16383],"nodes":[
        {"id":"e9d71f5ee7c92d6dc9e92ffdad17b8bd49418f98","port":6379,"ip":"10.1.0.2","endpoint":"10.1.0.2","role":"master","health":"online"}]}]"#;
    let of_two_nodes =
        format!(">>> Calling CLUSTER SHARDS\n10.1.0.1:6379: {SHARDS}\n10.1.0.2:6379: {SHARDS}");
    for text in [SHARDS, &in_terminal, json, &of_two_nodes] {
        assert_eq!(nodes(&imported(text, &[])), expected, "{text}");
    }
}

#[test]
fn the_lists_of_several_nodes_are_merged() {
    let expected = nodes(&imported(SIX_NODES, &[]));
    // The second node has not heard of a failover: it knows m1 as the owner of all slots, with an older epoch.
    let other = SIX_NODES
        .replace("myself,master", "master")
        .replace(
            "master - 0 1 2 connected 5461-10922",
            "myself,master - 0 1 2 connected 5461-10922",
        )
        .replace(
            "- 0 0 1 connected 0-5460",
            "- 0 0 1 connected 0-5460 10923-16383",
        )
        .replace("connected 10923-16383", "connected");
    let text =
        format!(">>> Calling cluster nodes\n10.1.0.1:6379: {SIX_NODES}\n10.2.0.1:6379: {other}\n");
    assert_eq!(nodes(&imported(&text, &[])), expected);
}

#[test]
fn names_may_stand_for_addresses() {
    let text = SIX_NODES
        .replace(
            "10.1.0.1:6379@16379,redis-a-0",
            "demo-0001-001.demo.usw2.cache.example.com:6379@1122",
        )
        .replace(",redis-", ",");
    let done = import(&text, &[]);
    assert_eq!(done.code, 0, "{}", done.err);
    let drill = redrill::internal::parse("made.toml", "made", &done.out, &[]).unwrap();
    assert_eq!(nodes(&drill.scenario).len(), 6);
    assert!(
        done.out
            .contains("cluster-announce-hostname = \"demo-0001-001.demo.usw2.cache.example.com\"")
    );
    let damaged = SIX_NODES.replace("10.1.0.1:", "10.1.0.256:");
    assert_eq!(import(&damaged, &[]).code, 3);
}

/// Imports with a `redis.conf`.
fn with_config(config: &str) -> Done {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("nodes.txt"), SIX_NODES).unwrap();
    std::fs::write(folder.path().join("redis.conf"), config).unwrap();
    redrill(
        folder.path(),
        &[
            "import",
            "nodes.txt",
            "--config",
            "redis.conf",
            "--engine",
            "valkey-8.1",
        ],
    )
}

#[test]
fn settings_are_taken_from_redis_conf() {
    let config = "# Redis configuration file: don't edit\r\nport 7000\r\nrequirepass s3cret\r\nmasterauth s3cret\r\nAppendOnly yes\r\n\
                  cluster-node-timeout 4000\r\ncluster-slave-validity-factor 0\r\nsave 60 100\r\nsave 5 1\r\n";
    let reply = "127.0.0.1:6379> config get *\n  1) \"requirepass\"\n  2) \"s3cret\"\n  3) \"cluster-node-timeout\"\n  4) \"4000\"\n  \
                 5) \"appendonly\"\n  6) \"yes\"\n  7) \"save\"\n  8) \"60 100 5 1\"\n  9) \"cluster-replica-validity-factor\"\n 10) \"0\"\n 11) \"masterauth\"\n 12) \"s3cret\"\n";
    let raw = "requirepass\ns3cret\nmasterauth\ns3cret\ncluster-node-timeout\n4000\nappendonly\nyes\nsave\n60 100 5 1\ncluster-replica-validity-factor\n0\n";
    for text in [config, reply, raw] {
        let done = with_config(text);
        assert_eq!((done.code, done.err.as_str()), (0, ""), "{text}");
        let scenario = redrill::internal::parse("made.toml", "made", &done.out, &[])
            .unwrap()
            .scenario;
        let config = &scenario.config;
        assert_eq!(config.cluster_node_timeout_ms, 4000);
        assert_eq!(config.cluster_replica_validity_factor, 0);
        assert!(config.appendonly);
        assert_eq!(config.save.len(), 2, "{}", done.out);
        assert!(done.out.contains("settings-from"), "{}", done.out);
        assert_eq!(scenario.engine.name(), "valkey-8.1");
        assert!(
            !done.out.contains("s3cret") && !done.out.contains("Unknown"),
            "{}",
            done.out
        );
    }
    let defaults = with_config("port 7000\n");
    let scenario = redrill::internal::parse("made.toml", "made", &defaults.out, &[])
        .unwrap()
        .scenario;
    assert_eq!(
        scenario.config.save.len(),
        3,
        "the save points of a server without `save`"
    );
}

#[test]
fn what_is_not_known_is_listed() {
    let unknown = import(SIX_NODES, &[]).out;
    for what in [
        "the engine",
        "cluster-node-timeout = \"unknown\"",
        "appendonly = \"unknown\"",
    ] {
        assert!(unknown.contains(what), "{unknown}");
    }
    assert!(
        !import(SIX_NODES, &["--engine", "redis-7.4"])
            .out
            .contains("the engine")
    );
}

#[test]
fn a_wrong_file_gets_the_right_advice() {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
    write("redis.conf", "port 7000\ncluster-enabled yes\n");
    write("nodes.txt", SIX_NODES);
    write("bad.conf", "port 7000\ncluster-node-timeout 4s\n");
    for (arguments, said) in [
        (&["import", "redis.conf"][..], "--config redis.conf"),
        (
            &["import", "nodes.txt", "--config", "nodes.txt"],
            "no settings",
        ),
        (
            &["import", "nodes.txt", "--config", "bad.conf"],
            "line 2, `cluster-node-timeout 4s`",
        ),
    ] {
        let done = redrill(folder.path(), arguments);
        assert_eq!(done.code, 3);
        assert!(one_line(&done.err).contains(said), "{}", done.err);
    }
}

#[test]
fn a_node_with_slots_needs_no_address() {
    let text = SIX_NODES.replace("10.1.0.1:6379@16379,redis-a-0 myself", ":6379@16379 myself");
    assert_eq!(
        nodes(&imported(&text, &[]))[0],
        "m1 10.1.0.2:6379 0-5460".replace("10.1.0.2", "10.1.0.3")
    );
    let text = SIX_NODES.replace("10.2.0.1:6379@16379,redis-b-0 master", ":0@0 master,noaddr");
    let done = import(&text, &[]);
    assert!(
        done.err
            .replace("\n    ", " ")
            .contains("of e9d71f5e (noaddr)"),
        "{}",
        done.err
    );
    let drill = redrill::internal::parse("made.toml", "made", &done.out, &[]).unwrap();
    assert_eq!(nodes(&drill.scenario)[1], "m2 10.1.0.3:6379 5461-10922");
    let alone =
        "86f7e437faa5a7fce15d1ddcb9eaeaea377667b8 :0@0 myself,master - 0 0 1 connected 0-16383\n";
    assert_eq!(nodes(&imported(alone, &[])), ["m1 10.0.0.1:6379 0-16383"]);
}

#[test]
fn nodes_that_left_or_never_joined_are_skipped() {
    let gone =
        "b6589fc6ab0dc82cf12099d1c2d40ab994e8410c :0@0 master,fail,noaddr - 1 1 4 disconnected\n";
    let new = "356a192b7913b04c54574d18c28d46e6395428ab 10.1.0.9:6379@16379 handshake - 1 0 0 disconnected\n";
    let done = import(&format!("{SIX_NODES}{gone}{new}"), &[]);
    for note in [
        "without slots (noaddr).\n# b6589fc6ab0dc82cf12099d1c2d40ab994e8410c",
        "did not join the cluster (handshake). 356a192b7913b04c54574d18c28d46e6395428ab",
    ] {
        assert!(done.out.contains(note), "{}", done.out);
    }
    let scenario = redrill::internal::parse("made.toml", "made", &done.out, &[])
        .unwrap()
        .scenario;
    assert_eq!(scenario.cluster.nodes.len(), 6);
}

const CLUSTER_CHECK: &str = "\
10.1.0.1:6379 (86f7e437...) -> 236 keys | 8192 slots | 1 slaves.
[OK] 436 keys in 2 masters.
>>> Performing Cluster Check (using node 10.1.0.1:6379)
M: 86f7e437faa5a7fce15d1ddcb9eaeaea377667b8 10.1.0.1:6379
   slots:[0-8000],[8002] (8002 slots) master
   1 additional replica(s)
S: 84a516841ba77a5b4648de2cd0dfcb30ea46dbb4 10.1.0.3:6379
   slots: (0 slots) slave
   replicates 86f7e437faa5a7fce15d1ddcb9eaeaea377667b8
M: e9d71f5ee7c92d6dc9e92ffdad17b8bd49418f98 redis-1.example.com:6379
   slots:[8001],[8003-16383] (8382 slots) master
[OK] All nodes agree about slots configuration.
";

#[test]
fn the_output_of_cluster_check_is_imported() {
    let expected = [
        "m1 10.1.0.1:6379 0-8000,8002",
        "m2 10.1.0.2:6379 8001,8003-16383",
        "r1 10.1.0.3:6379 m1",
    ];
    let coloured = CLUSTER_CHECK
        .replace("[OK]", "\u{1b}[32;1m[OK]\u{1b}[0m")
        .replace("M: ", "\u{1b}[0mM: ");
    let old = CLUSTER_CHECK.replace("slots:[0-8000],[8002]", "slots:0-8000,8002");
    for text in [
        CLUSTER_CHECK,
        &coloured,
        &old,
        &CLUSTER_CHECK.replace('\n', "\n  "),
    ] {
        assert_eq!(nodes(&imported(text, &[])), expected);
    }
    let done = import(&CLUSTER_CHECK.replace("[8002]", "[80x]"), &[]);
    assert_eq!(done.code, 3);
    assert!(done.err.contains("nodes.txt:5:"), "{}", done.err);
}

#[test]
fn a_text_without_nodes_is_explained() {
    for (text, said) in [
        ("", "the file is empty"),
        ("hello\n", "does not list the nodes"),
        (
            "(error) NOAUTH Authentication required.\n",
            "an error: (error) NOAUTH",
        ),
        (
            "Could not connect to Redis at 10.0.0.1:6379: Connection refused\n",
            "Could not connect",
        ),
        (
            "10.1.0.1:6379 (86f7e437...) -> 236 keys | 8192 slots | 1 slaves.\n",
            "does not list",
        ),
        (&SIX_NODES[1..], "expected 40 lower-case hexadecimal digits"),
    ] {
        let done = import(text, &[]);
        assert_eq!((done.code, done.out.as_str()), (3, ""), "{text}");
        assert!(one_line(&done.err).contains(said), "{}", done.err);
    }
}

#[test]
fn zones_are_networks_or_parts_of_addresses() {
    for zones in [
        ["a=10.1.0.0/16", "b=10.2.0.0/16", "c=10.3.0.0/16"],
        ["a=10.1.", "b=10.2", "c=10.3.*"],
        ["a=redis-a-*", "b=redis-b-0,redis-b-1", "c=10.3.0.1,r2"],
    ] {
        let options: Vec<&str> = zones.iter().flat_map(|zone| ["--zone", zone]).collect();
        let scenario = imported(SIX_NODES, &options);
        let zones: Vec<usize> = scenario
            .cluster
            .nodes
            .iter()
            .map(|node| node.zone)
            .collect();
        assert_eq!(zones, [0, 1, 2, 1, 2, 0]);
    }
    for (zone, code, said) in [
        ("a=10.1.0.0/33", 2, "`10.1.0.0/33` is not a network"),
        ("a=10.0.0.0/16", 3, "no --zone matches"),
        ("a", 2, "there is no `=`"),
    ] {
        let done = import(SIX_NODES, &["--zone", zone]);
        assert_eq!(done.code, code);
        assert!(done.err.contains(said), "{}", done.err);
    }
}

#[test]
fn a_failover_is_expected_only_if_it_is_possible() {
    let expectation = |text: &str| imported(text, &[]).steps[0].expectation;
    let without = |id: &str| {
        let lines = SIX_NODES.lines().filter(|line| !line.starts_with(id));
        lines.map(|line| format!("{line}\n")).collect::<String>()
    };
    assert_eq!(expectation(SIX_NODES), Some(StepExpectation::Failover));
    assert_eq!(expectation(CLUSTER_CHECK), None, "two masters");
    let masters: String = SIX_NODES.split_inclusive('\n').take(3).collect();
    assert_eq!(expectation(&masters), None, "no replicas");
    let frozen = SIX_NODES.replace(" slave ", " slave,nofailover ");
    assert_eq!(expectation(&frozen), None, "nofailover");
    // m1 has no replica any more, so the drill kills m2.
    let scenario = imported(&without("3c363836"), &[]);
    assert_eq!(
        scenario.steps[0].expectation,
        Some(StepExpectation::Failover)
    );
    assert!(format!("{:?}", scenario.steps[0].action).contains("\"m2\""));
}

#[test]
fn host_names_are_shown_in_reports() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("nodes.txt"), SIX_NODES).unwrap();
    let run = |arguments: &[&str]| redrill(folder.path(), arguments);
    assert_eq!(run(&["import", "nodes.txt", "--out", "mine.toml"]).code, 0);
    let done = run(&["run", "mine.toml", "--timeline", "--out", "out"]);
    // A list of nodes has no settings.
    assert_eq!(done.code, 103, "{}{}", done.out, done.err);
    let report = std::fs::read_to_string(folder.path().join("out/report.html")).unwrap();
    assert!(report.contains("redis-a-0:6379") && report.contains("redis-c-1:6379"));
}

/// What an import from a running cluster prints. `address` is one of its nodes.
fn import_from(address: &str, options: &[&str]) -> Done {
    let folder = tempfile::tempdir().unwrap();
    redrill(folder.path(), &[&["import", address], options].concat())
}

#[test]
fn a_running_cluster_is_asked_for_its_settings() {
    let drill = "engine = \"valkey-8.1\"\n[config]\ncluster-node-timeout = 2500\nappendonly = \"yes\"\n\
                 requirepass = \"s3cret\"\nmasterauth = \"s3cret\"\n[config.r2]\ncluster-node-timeout = 9000\n";
    let cluster = Served::start(drill, &[]);
    let done = import_from(&cluster.nodes[0], &["-a", "s3cret"]);
    let warnings = done.err.matches("warning[").count();
    assert_eq!((done.code, warnings), (0, 1), "{}", done.err);
    assert!(done.err.contains("masterauth"), "{}", done.err);
    assert!(
        !done.out.contains("Unknown") && !done.out.contains("s3cret"),
        "{}",
        done.out
    );
    let scenario = redrill::internal::parse("made.toml", "made", &done.out, &[])
        .unwrap()
        .scenario;
    assert_eq!(scenario.engine.name(), "valkey-8.1");
    assert_eq!(scenario.cluster.nodes.len(), 6);
    let timeouts = (0..6).map(|node| scenario.config_of(node).cluster_node_timeout_ms);
    assert_eq!(
        timeouts.collect::<Vec<_>>(),
        [2500, 2500, 2500, 2500, 9000, 2500]
    );
    assert!(scenario.config.appendonly);
    let url = |password: &str| format!("redis://default:{password}@{}/0", cluster.nodes[0]);
    let by_url = import_from(&url("s3cre%74"), &[]);
    assert!(by_url.out.contains("on 6 of 6 nodes"), "{}", by_url.err);
    assert!(!by_url.out.contains("settings-from"), "{}", by_url.out);
    assert!(!by_url.out.contains("s3cre"), "{}", by_url.out);
    let refused = import_from(&url("s3cre/t"), &[]).err;
    assert!(
        refused.contains("WRONGPASS") && !refused.contains("s3cre"),
        "{refused}"
    );
    let by_variable = std::process::Command::new(env!("CARGO_BIN_EXE_redrill"))
        .args(["import", &cluster.nodes[0]])
        .env_remove("REDISCLI_AUTH")
        .env("VALKEYCLI_AUTH", "s3cret")
        .output();
    assert!(by_variable.unwrap().status.success());
    for password in [&[][..], &["-a", "wrong"]] {
        let done = import_from(&cluster.nodes[0], password);
        assert_eq!(done.code, 3);
        assert!(done.err.contains("REDISCLI_AUTH"), "{}", done.err);
    }
}

#[test]
fn a_node_that_does_not_answer_is_a_line_in_the_drill() {
    let cluster = Served::start(
        "[[step]]\nat = \"1s\"\ncrash = \"r3\"\n",
        &["--speed", "10"],
    );
    // On a busy machine, the node may be killed while it answers.
    let mut done = import_from(&cluster.nodes[0], &[]);
    for _ in 0..20 {
        if done.out.contains("CONFIG GET on 5 of 6 nodes") {
            break;
        }
        std::thread::sleep(std::time::Duration::from_millis(500));
        done = import_from(&cluster.nodes[0], &[]);
    }
    assert_eq!(done.code, 0, "{}", done.err);
    assert!(done.out.contains("# r3: "), "{}", done.out);
    assert!(
        done.out.contains("CONFIG GET on 5 of 6 nodes"),
        "{}",
        done.out
    );
}

#[test]
fn a_server_that_cannot_be_asked_is_an_error() {
    let free = std::net::TcpListener::bind("127.0.0.1:0")
        .unwrap()
        .local_addr()
        .unwrap();
    let done = import_from(&free.to_string(), &[]);
    assert_eq!(done.code, 3);
    assert!(done.err.contains("cannot connect"), "{}", done.err);
}

#[test]
fn a_replica_that_is_cut_off_endangers_only_its_own_shard() {
    let folder = tempfile::tempdir().unwrap();
    let drill = "config.cluster-node-timeout = 1000
        cluster.node = [
            { name = 'm1', address = '192.0.2.1:6379', slots = '0-5460' },
            { name = 'm2', address = '192.0.2.2:6379', slots = '5461-10922' },
            { name = 'm3', address = '192.0.2.3:6379', slots = '10923-16383' },
            { name = 'r1', address = '192.0.2.4:6379', replica-of = 'm1', cut-off = true },
            { name = 'r2', address = '192.0.2.5:6379', replica-of = 'm2' },
            { name = 'r3', address = '192.0.2.6:6379', replica-of = 'm3' },
        ]";
    std::fs::write(folder.path().join("mine.toml"), drill).unwrap();
    let table = one_line(&redrill(folder.path(), &["check", "mine.toml"]).out);
    assert!(table.contains("m1 NO not by itself"), "{table}");
    assert!(table.contains("m2, m3 ok in"), "{table}");

    let rehearse = ["rehearse", "mine.toml", "--seeds", "1", "--format", "json"];
    let rehearsal: serde_json::Value =
        serde_json::from_str(&redrill(folder.path(), &rehearse).out).unwrap();
    let nodes = rehearsal["nodes"].as_array().unwrap().iter();
    let states = Vec::from_iter(nodes.map(|node| node["state"].as_str()));
    assert_eq!(states, [None, None, None, Some("cut-off"), None, None]);
}

#[test]
fn check_shows_what_the_cluster_survives() {
    let folder = tempfile::tempdir().unwrap();
    let text = SIX_NODES.replace("10.2.0.2:6379", "10.1.0.1:6380");
    std::fs::write(folder.path().join("nodes.txt"), text).unwrap();
    let run = |arguments: &[&str]| redrill(folder.path(), arguments);
    assert_eq!(run(&["import", "nodes.txt", "--out", "mine.toml"]).code, 0);
    // The words of each row, whatever the width of its columns.
    let rows = |options: &[&str]| -> Vec<String> {
        let done = run(&[
            &[
                "check",
                "mine.toml",
                "--set",
                "config.cluster-node-timeout=4000",
            ],
            options,
        ]
        .concat());
        assert_eq!(done.code, 0, "{}", done.err);
        let table = done.out;
        assert!(
            table.lines().all(|line| line.chars().count() <= 80),
            "{table}"
        );
        table.lines().map(one_line).collect()
    };
    let found = rows(&[]);
    for row in [
        "redis-c-0 redis-a-0",
        "redis-b-1, redis-c-1, ok at once no slots are affected",
        "redis-a-1",
        "host 10.1.0.1: redis-a-0, NO not by itself redis-a-0 does not run, and",
        "redis-b-1 no replica of it is left",
        "Host 10.1.0.1 has redis-a-0 and redis-b-1.",
    ] {
        assert!(found.iter().any(|it| it == row), "{row}: {found:#?}");
    }
    let masters = found
        .iter()
        .find_map(|it| it.strip_prefix("redis-a-0, redis-b-0, ok in "))
        .unwrap();
    let seconds: f64 = masters.split(' ').next().unwrap().parse().unwrap();
    assert!(
        (4.5..9.0).contains(&seconds) && masters.ends_with("redis-b-1 took over from"),
        "{masters}"
    );
    let found = rows(&["--host", "rack=m2,redis-c-0", "--host", "other=r1"]);
    assert!(
        found.join("\n").contains(
            "host rack: redis-b-0, NO not by itself redis-b-0 and redis-c-0 do\nredis-c-0 not run"
        ),
        "{found:#?}"
    );
    assert_eq!(run(&["check", "mine.toml", "--host", "rack=m9"]).code, 2);
}

#[test]
fn steps_can_name_nodes_by_address_or_host_name() {
    let drill = import(SIX_NODES, &[]).out;
    for (text, expected) in [
        ("10.2.0.1:6379", "Name(\"m2\")"),
        ("10.2.0.1", "Name(\"m2\")"),
        ("redis-b-1", "Name(\"r1\")"),
    ] {
        let drill = drill.replace("crash = \"m1\"", &format!("crash = \"{text}\""));
        let scenario = redrill::internal::parse("made.toml", "made", &drill, &[])
            .unwrap()
            .scenario;
        let action = format!("{:?}", scenario.steps[0].action);
        assert!(action.contains(expected), "{text}: {action}");
    }
}

#[test]
fn a_node_without_address_gets_the_port_of_all_others() {
    let text = SIX_NODES.replace("10.2.0.1:6379@16379,redis-b-0 master", ":0@0 master,noaddr");
    let done = import(&text.replace(":6379@16379", ":7000@17000"), &[]);
    assert!(done.out.contains("10.1.0.3:7000"), "{}", done.out);
    assert!(!done.err.contains("6379"), "{}", done.err);
    assert!(!done.err.contains("PORT_OF"), "{}", done.err);
}

#[test]
fn commands_ask_for_the_port_of_a_node_without_address_if_the_ports_differ() {
    let text = SIX_NODES.replace("10.2.0.1:6379@16379,redis-b-0 master", ":0@0 master,noaddr");
    let text = text.replacen(":6379@16379", ":7000@17000", 1);
    let commands = repair_that_keeps("e9d71f5e", &text);
    let is_asked = commands.contains("needs PORT_OF_m2 \"${PORT_OF_m2-}\" 'the port of e9d71f5e'");
    assert!(
        is_asked && commands.contains("-p \"${PORT_OF_m2:?}\""),
        "{commands}"
    );
    assert!(
        !commands.contains("\"${IP_OF_m2:?}\" -p 6379"),
        "{commands}"
    );
}

#[test]
fn a_broken_cluster_gets_the_steps_that_lead_there_and_out() {
    let text = SIX_NODES.replace("10.2.0.1:6379@16379,redis-b-0 master", ":0@0 master,noaddr");
    let done = import(&text, &[]);
    assert!(done.err.contains("Let redrill ask all"), "{}", done.err);
    assert!(repair_that_keeps("e9d71f5e", &text).contains("CLUSTER MEET"));
    assert!(repair_that_keeps("redis-c-1", &text).contains("CLUSTER FAILOVER FORCE"));
    let outcome = redrill::Drill::parse(&done.out).unwrap().run().unwrap();
    let failovers = &outcome.summary.measures()[0].failovers;
    assert!(
        outcome.passed() && failovers[0].promoted == "r2",
        "{failovers:?}"
    );
}
