//! Which value a drill gets from which sources.

use crate::import::tests::{cluster, list};

pub(crate) const AOF: &str = "appendonly yes\ncluster-node-timeout 5000";

/// The drill for six healthy nodes with these texts for `--config`, which are called 1.txt and so on.
pub(crate) fn drill(texts: &[&str]) -> String {
    let mut cluster = cluster(&list(&[]));
    for (text, number) in texts.iter().zip(1..) {
        cluster = cluster.with_config(text, &format!("{number}.txt")).unwrap();
    }
    let text = cluster.drill("made", &[]).unwrap().text;
    redrill::Drill::parse(&text).unwrap();
    text
}

/// The value of a key such as `config.save` in that drill, or `-`.
pub(crate) fn value(texts: &[&str], key: &str) -> String {
    let keys = toml::Value::Table(drill(texts).parse().unwrap());
    let found = key
        .split('.')
        .try_fold(&keys, |table, part| table.get(part));
    found.map_or("-".to_owned(), |value| value.to_string().replace('"', ""))
}

/// What `redis-cli --cluster call` prints for `INFO`.
fn info_of_all(aof_enabled: [u8; 6], of_replicas: &str) -> String {
    let replies = (1..).zip(aof_enabled).map(|(node, enabled)| {
        let role = if node <= 3 { "master".to_owned() } else { format!("slave\r\n{of_replicas}") };
        format!("10.0.0.{node}:6379: # Server\r\naof_enabled:{enabled}\r\nrole:{role}\r\ncluster_enabled:1\r\n\n")
    });
    format!(">>> Calling INFO\n{}", String::from_iter(replies))
}

#[test]
fn a_list_alone_shows_neither_settings_nor_the_data_of_replicas() {
    for key in [
        "config.appendonly",
        "config.save",
        "config.cluster-node-timeout",
        "cluster.replicas-have-data",
    ] {
        assert_eq!(value(&[], key), "unknown", "{key}");
    }
}

#[test]
fn info_says_what_runs_and_a_file_what_the_next_start_has() {
    for texts in [[AOF, "aof_enabled:0"], ["aof_enabled:0", AOF]] {
        assert_eq!(value(&texts, "config.appendonly"), "no");
        assert_eq!(value(&texts, "next-start.appendonly"), "yes");
        assert!(drill(&texts).contains("appendonly = \"no\"   # from INFO"));
    }
}

#[test]
fn a_file_that_is_contradicted_once_proves_no_other_setting() {
    let timeout = |info| value(&[AOF, info], "config.cluster-node-timeout");
    assert_eq!(timeout("aof_enabled:1"), "5000");
    assert_eq!(timeout("aof_enabled:0"), "unknown: 5000");
}

#[test]
fn config_get_does_not_show_the_next_start() {
    assert_eq!(
        value(&["appendonly\nyes"], "next-start.appendonly"),
        "unknown"
    );
    assert_eq!(value(&["appendonly\nyes", AOF], "next-start"), "-");
}

#[test]
fn the_same_value_in_another_unit_is_no_difference() {
    assert_eq!(
        value(&["maxmemory\n1073741824", "maxmemory 1gb"], "next-start"),
        "-"
    );
}

#[test]
fn replies_that_disagree_are_a_conflict_also_in_one_file() {
    for texts in [
        &["appendonly\nyes", "aof_enabled:0"][..],
        &["appendonly\nyes\nappendonly\nno"],
    ] {
        assert_eq!(value(texts, "config.appendonly"), "conflict: yes or no");
    }
}

#[test]
fn the_replies_of_all_nodes_show_the_one_that_differs() {
    let info = info_of_all([1, 0, 1, 1, 1, 1], "master_link_status:up");
    assert_eq!(value(&[&info, AOF], "config.appendonly"), "yes");
    assert_eq!(value(&[&info, AOF], "config.m2.appendonly"), "no");
    assert_eq!(value(&[&info, AOF], "next-start.appendonly"), "yes");
    assert_eq!(value(&[&info], "cluster.replicas-have-data"), "-");
}

#[test]
fn a_replica_without_a_link_is_empty_only_if_it_has_no_key() {
    let down = "master_link_status:down\r\nmaster_link_down_since_seconds:-1";
    assert!(drill(&[&info_of_all([1; 6], down)]).contains("state = \"empty\""));
    let with_keys = info_of_all([1; 6], &format!("{down}\r\ndb0:keys=5"));
    assert!(drill(&[&with_keys]).contains("state = \"out-of-sync\""));
}

#[test]
fn without_masterauth_replicas_have_no_data_or_lose_their_link_at_the_next_start() {
    let file = "requirepass hunter2";
    assert!(drill(&[file]).contains("state = \"no-masterauth\""));
    assert!(!drill(&[file, "masterauth hunter2"]).contains("state ="));
    let in_sync = info_of_all([0; 6], "master_link_status:up");
    assert_eq!(value(&[file, &in_sync], "next-start.masterauth"), "");
    assert!(!drill(&[file, &in_sync]).contains("hunter2"));
}

#[test]
fn files_and_addresses_are_unknown_in_a_container() {
    for key in ["next-start.files", "next-start.address"] {
        assert_eq!(value(&["role:master\nprocess_id:1"], key), "unknown");
        assert_eq!(value(&["role:master\nprocess_id:812"], key), "-");
    }
}

/// What `redis-cli --cluster call` prints for the passwords of the three masters and their replicas.
fn passwords(of_masters: &str, of_replicas: &str) -> String {
    let reply = |node| {
        let own = if node <= 3 { of_masters } else { of_replicas };
        format!("10.0.0.{node}:6379: masterauth\n{own}\nrequirepass\nhunter2\n")
    };
    (1..=6).map(reply).collect()
}

#[test]
fn a_master_needs_the_right_masterauth_too() {
    for (of_masters, expected) in [("", ""), ("hunter1", ""), ("hunter2", "-")] {
        let replies = passwords(of_masters, "hunter2");
        assert_eq!(value(&[&replies], "config.m1.masterauth"), expected);
        assert!(!drill(&[&replies]).contains("hunter"));
    }
}

#[test]
fn a_masteruser_has_a_password_of_its_own_with_or_without_requirepass() {
    let login = "other\nmasteruser\nsync";
    for required in ["hunter2", ""] {
        for (of_masters, expected) in [("", ""), (login, "-")] {
            let replies = passwords(of_masters, login).replace("hunter2", required);
            assert_eq!(value(&[&replies], "config.m1.masterauth"), expected);
            assert!(!drill(&[&replies]).contains("replicas lack"));
        }
    }
}

#[test]
fn a_file_with_an_old_password_changes_the_next_start() {
    let replies = passwords("hunter2", "hunter2");
    for (password, expected) in [("hunter1", "password-2"), ("\"hunter2\"", "-")] {
        let file = format!("requirepass {password}\nmasterauth {password}");
        assert_eq!(
            value(&[&replies, &file], "next-start.requirepass"),
            expected
        );
    }
}

#[test]
fn a_password_may_look_like_markdown() {
    for password in ["hun```ter", "hun**ter"] {
        let replies = passwords("hunter2", "hunter2").replace("hunter2", password);
        let file = format!("requirepass {password}\nmasterauth {password}");
        assert_eq!(value(&[&replies, &file], "next-start.requirepass"), "-");
    }
}

#[test]
fn a_command_line_overrides_the_file() {
    let unit = "[Service]\nExecStart=/usr/bin/redis-server /etc/redis.conf \\\n  --appendonly no --daemonize no\n";
    assert_eq!(
        value(&["redis-server --port 7000"], "config.appendonly"),
        "no"
    );
    assert_eq!(
        value(&["redis-server a.conf --port 7000"], "config.appendonly"),
        "unknown"
    );
    for arguments in [unit, "--appendonly no"] {
        let texts = [arguments, AOF, "appendonly\nyes"];
        assert_eq!(value(&texts, "next-start.appendonly"), "no");
        assert_eq!(value(&texts, "operations.arguments"), "[appendonly]");
    }
    let commented = format!("# redis-server --appendonly no\n{AOF}");
    assert_eq!(value(&[&commented], "config.appendonly"), "yes");
}

#[test]
fn one_node_that_differs_from_the_file_does_not_speak_for_the_others() {
    let texts = [AOF, "10.0.0.1:6379: aof_enabled:0"];
    assert_eq!(value(&texts, "config.m1.appendonly"), "no");
    assert_eq!(value(&texts, "config.appendonly"), "unknown: no or yes");
}

#[test]
fn a_file_that_includes_another_is_not_left_to_config_rewrite() {
    let texts = ["appendonly yes\ninclude 2.txt", "appendonly no"];
    assert_eq!(value(&texts, "operations.config-file"), "read-only");
    assert_eq!(value(&[AOF], "operations.config-file"), "unknown");
}
