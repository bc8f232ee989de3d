//! What a reader does not understand makes facts unknown, and what it understands does not.

use super::tests::{AOF, drill, value};
use crate::import::tests::{cluster, list};
use crate::import::{Login, RealCluster};

const RUNS_AOF: &str = "appendonly\nyes";

fn with_texts(mut cluster: RealCluster, texts: &[&str]) -> RealCluster {
    for (text, number) in texts.iter().zip(1..) {
        cluster = cluster.with_config(text, &format!("{number}.txt")).unwrap();
    }
    cluster
}

fn warnings(texts: &[&str]) -> String {
    let cluster = with_texts(cluster(&list(&[])), texts);
    cluster.drill("made", &[]).unwrap().warnings.join(" ")
}

#[test]
fn a_start_that_is_not_understood_makes_the_next_one_unknown() {
    for (text, warning) in [
        (
            "ExecStart=redis-server a.conf --appendonly yes\nExecStart=\nExecStart=redis-server a.conf",
            "line 3: This command gives",
        ),
        (
            "ExecStartPre=/bin/edit\nExecStart=redis-server a.conf",
            "line 1: redrill reads no other command",
        ),
        (
            "redis-server a.conf --port 1 && redis-cli config rewrite",
            "no other command",
        ),
        (
            "edit a.conf;redis-server a.conf --port 1 ; redis-server",
            "no other command",
        ),
        ("docker run redis redis-server a.conf", "no other command"),
        ("redis-server a.conf $OPTIONS --port 1", "which options"),
        ("redis-server a.conf --port 1 $OPTIONS", "which options"),
        ("redis-server a.conf --include b.conf", "which options"),
        ("redis-server *:6379 [cluster]", "which options"),
        (
            "redis-server a.conf --appendonly ${AOF}",
            "appendonly comes from a variable",
        ),
        ("redis-server --port 1", "reads no config file"),
        ("role:master\nconfig_file:", "reads no config file"),
        ("role:master\nappendonly no", "both replies and directives"),
        ("hz 10\nappendonly=no", "line 2: This is no directive"),
        ("hz 10\n...", "This is no directive"),
        ("hz 10\necho appendonly no", "This is no directive"),
        ("include local.conf", "local.conf was not read"),
    ] {
        let texts = [RUNS_AOF, AOF, text];
        assert_eq!(value(&texts, "next-start.appendonly"), "unknown", "{text}");
        assert!(warnings(&texts).contains(warning), "{}", warnings(&texts));
    }
}

#[test]
fn a_start_that_is_understood_has_no_warning() {
    for text in [
        "[Unit]\nDescription=redis-server\n[Service]\nType=notify\nExecStart=redis-server /etc/%i.conf --port %i",
        "#!/bin/sh\nexec redis-server a.conf --port $PORT --requirepass 'a&b' --masterauth 'a&b' &",
        "redis-server 7000.conf --port 7000\nredis-server 7001.conf --port 7001",
        "include local.conf\n",
        "$ cat a.conf\nhz\t10\nsearch.workers 2\nsyslog-ident redis-server\nrename-command KEYS \"\"",
    ] {
        let included = "hz 10";
        let text = text.replace("local.conf", "4.txt");
        let texts = [RUNS_AOF, AOF, &text, included];
        assert_eq!(value(&texts, "next-start"), "-", "{text}");
        assert_eq!(warnings(&texts), "", "{text}");
    }
}

#[test]
fn an_included_file_counts_where_its_line_stands() {
    let (first, last) = (
        "include 2.txt\nappendonly no",
        "appendonly no\ninclude 2.txt",
    );
    assert_eq!(value(&[first, AOF], "config.appendonly"), "no");
    assert_eq!(value(&[last, AOF], "config.appendonly"), "yes");
    assert_eq!(value(&[first], "config.appendonly"), "no");
    assert_eq!(value(&[last], "config.appendonly"), "unknown: no or yes");
    assert_eq!(
        value(&[last, "--appendonly yes"], "config.appendonly"),
        "yes"
    );
}

#[test]
fn the_files_of_two_nodes_do_not_add_up() {
    let texts = ["cluster-enabled yes\nappendonly yes", "cluster-enabled yes"];
    assert_eq!(value(&texts, "config.appendonly"), "conflict: yes or no");
}

#[test]
fn files_are_unknown_in_a_temporary_folder_or_behind_an_unread_start() {
    for (text, expected) in [
        ("dir /dev/shm/redis", "unknown"),
        ("dir /tmp", "unknown"),
        ("10.0.0.2:6379: dir\n/run/redis", "unknown"),
        ("--dir /var/run/redis", "unknown"),
        (
            "TemporaryFileSystem=/data\nExecStart=redis-server a.conf",
            "unknown",
        ),
        ("rm -f nodes.conf\nredis-server a.conf", "unknown"),
        ("dir /tmpl/redis", "-"),
    ] {
        assert_eq!(value(&[text], "next-start.files"), expected, "{text}");
    }
}

#[test]
fn acl_rules_make_logins_unknown_unless_they_repeat_requirepass() {
    const HASH: &str = "f52fbd32b2b3b86ff88ef6c490628285f482af15ddcb29541f94bcf526a3f6c7";
    let unknown = "unknown: works or fails-after-restart";
    for (line, expected) in [
        ("user default on nopass ~* &* +@all", unknown),
        ("user default on >hunter1 ~* &* +@all", unknown),
        ("user default on >hunter2 ~* &* +@all -psync", unknown),
        ("user default off", unknown),
        ("aclfile users.acl", unknown),
        ("user default on >hunter2 ~* &* +@all", "-"),
        (&format!("user default on #{HASH} ~* &* +@all"), "-"),
        ("user other on nopass", "-"),
    ] {
        let file = format!("requirepass hunter2\nmasterauth hunter2\n{line}");
        assert_eq!(value(&[&file], "cluster.replica-login"), expected, "{line}");
        assert_eq!(warnings(&[&file]).contains("default user"), expected != "-");
    }
    let rewritten = "hz 10\nuser default on nopass ~* &* +@all";
    assert_eq!(value(&[rewritten], "cluster.replica-login"), "-");
}

#[test]
fn masterauth_is_unknown_if_the_nodes_wanted_a_password_and_no_source_has_it() {
    let failures = |login, texts: &[&str]| {
        let cluster = with_texts(cluster(&list(&[])).with_login(login), texts);
        cluster.possible_login_failures().join(" ")
    };
    let both = "fails-after-failover fails-after-restart";
    assert_eq!(failures(Login::DefaultUser, &[]), "fails-after-failover");
    assert_eq!(failures(Login::DefaultUser, &[AOF]), both);
    assert_eq!(failures(Login::OtherUser, &[AOF]), "");
    assert_eq!(
        failures(Login::DefaultUser, &["requirepass a\nmasterauth a"]),
        ""
    );
    assert!(warnings(&["requirepass\na"]).contains("no source shows the masterauth"));
    assert_eq!(warnings(&["requirepass\na\nmasterauth\na"]), "");
}

/// The reply of master `node`, behind a mapped port.
fn info(node: u8, aof_enabled: u8, peers: &str) -> String {
    format!("run_id:{node}\ntcp_port:7001\naof_enabled:{aof_enabled}\nrole:master\n{peers}\n")
}

#[test]
fn a_reply_belongs_to_a_node_by_its_peers_or_its_id_and_not_by_its_port() {
    let nodes = list(&[]).replace("0.1:6379", "0.1:7001");
    let m2_differs = |text: &str| {
        let cluster = with_texts(cluster(&nodes), &[text, AOF]);
        let text = cluster.drill("made", &[]).unwrap().text;
        text.contains("[config.m2]\nappendonly = \"no\"")
    };
    let replica = |node| format!("slave0:ip=10.0.0.{node},port=6379,state=online");
    let in_loop = |peers: &dyn Fn(u8) -> String| {
        [
            info(1, 1, &peers(1)),
            info(2, 0, &peers(2)),
            info(3, 1, &peers(3)),
        ]
        .concat()
    };
    assert!(m2_differs(&in_loop(&|node| replica(node + 3))));
    assert!(m2_differs(&in_loop(&|node| format!("a{node}").repeat(20))));
    assert!(!m2_differs(&in_loop(&|_| replica(5))));
    assert!(!m2_differs(&in_loop(&|_| String::new())));
}

#[test]
fn replies_of_another_cluster_prove_nothing() {
    for (host, expected) in [("10.9.9.9", "unknown: yes or no"), ("10.0.0.1", "yes")] {
        let reply = format!("aof_enabled:1\nrole:slave\nmaster_host:{host}\nmaster_port:6379");
        assert_eq!(value(&[&reply], "config.appendonly"), expected);
    }
}

#[test]
fn a_file_is_shared_if_two_nodes_of_a_host_have_its_path() {
    // Node 4 is on the host of node 1.
    let nodes = list(&[]).replace("0.4:6379", "0.1:6380");
    let config_file = |fields: &dyn Fn(u8) -> String| {
        let reply = |node| {
            let reply = format!("10.0.0.{node}:6379: role:master\n{}\n", fields(node));
            reply.replace("0.4:6379", "0.1:6380")
        };
        let replies: String = (1..=6).map(reply).collect();
        let obstacle = with_texts(cluster(&nodes), &[&replies]).obstacle_to_rewrite();
        obstacle.map_or("-", |(file, _)| file.word())
    };
    assert_eq!(config_file(&|_| "config_file:/a".into()), "shared");
    assert_eq!(
        config_file(&|_| "config_file:/a\nprocess_id:1".into()),
        "read-only"
    );
    assert_eq!(
        config_file(&|node| format!("config_file:/{}", node / 4)),
        "-"
    );
    assert_eq!(config_file(&|_| String::new()), "unknown");
    assert!(drill(&["role:master\nprocess_id:1"]).contains("runs-in = \"container\""));
    assert!(!drill(&["role:master\nprocess_id:9"]).contains("runs-in"));
}

#[test]
fn a_reply_without_its_empty_lines_keeps_its_pairs() {
    let reply = "save\nappendonly\nyes";
    assert_eq!(value(&[reply], "config.save"), "");
    assert_eq!(value(&[reply], "config.appendonly"), "yes");
}
