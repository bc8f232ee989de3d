//! Edits of drills as people write them. `tests/browser` has the tests of the page.

use serde_json::{Value, json};

use super::document::{Document, general_overrides};
use super::edit::Edit;

fn edited(text: &str, edit: Value) -> String {
    let edit: Edit = serde_json::from_value(edit).unwrap();
    let edited = edit
        .apply(
            text,
            &redrill::Drill::parse(text).unwrap().scenario().cluster,
        )
        .unwrap();
    redrill::Drill::parse(&edited).unwrap();
    edited
}

fn stall_at(at_ms: u32) -> Value {
    json!({"kind": "fault", "fault": "stall", "targets": ["m1"], "atMs": at_ms, "lastsMs": 2000})
}

#[test]
fn a_setting_is_changed_however_its_key_is_written() {
    for text in [
        "config.cluster-node-timeout = 2000 # ms\n",
        "config = { cluster-node-timeout = 2000 }\n",
        "[config]\n# why\n\"cluster-node-timeout\" = 2000\n",
    ] {
        let edit = json!({"kind": "node-timeout", "ms": 3000});
        assert_eq!(edited(text, edit), text.replace("2000", "3000"));
    }
}

#[test]
fn a_step_joins_a_list_of_steps() {
    let text = edited("step = [{ at = '1s', crash = 'r2' }]\n", stall_at(2500));
    let added = r#"{ at = "2.5s", stall = "m1", for = "2s" }]"#;
    assert!(text.trim_end().ends_with(added), "{text}");
}

#[test]
fn the_drill_gets_longer_only_if_a_step_does_not_fit() {
    assert!(edited("duration = '10s'\n", stall_at(7000)).starts_with("duration = '10s'"));
    assert!(edited("duration = '10s'\n", stall_at(9000)).starts_with("duration = \"26s\""));
}

#[test]
fn the_comment_before_a_removed_step_stays() {
    let text = "duration = '9s'\n# one\n[[step]]\nat = '1s'\ncrash = 'r1'\n# two\n[[step]]\nat = '2s'\ncrash = 'r2'\n";
    for step in [0, 1] {
        let text = edited(text, json!({"kind": "remove", "step": step}));
        assert_eq!(text.matches("[[step]]").count(), 1);
        assert!(
            text.contains("# one\n") && text.contains("# two\n"),
            "{text}"
        );
    }
}

#[test]
fn a_drill_of_the_library_runs_on_the_cluster_of_the_command_line() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "cluster = { masters = 5, zones = ['a', 'b'] }").unwrap();
    for (cluster, masters) in [(Some(file.path()), 5), (None, 3)] {
        let (document, _) = Document::open(None, cluster, &[], Default::default()).unwrap();
        let text = document
            .text_of(
                &redrill::LibraryDrill::named("az-loss").unwrap(),
                &general_overrides(cluster, &[]),
            )
            .unwrap();
        assert_eq!(
            text.contains("about the original drill"),
            cluster.is_some(),
            "{text}"
        );
        assert_eq!(
            document
                .parse(&text)
                .unwrap()
                .scenario()
                .cluster
                .masters()
                .count(),
            masters
        );
    }
}

#[test]
fn a_new_replica_joins_a_counted_and_a_listed_cluster() {
    let listed = "cluster.zones = ['a', 'b']\ncluster.node = [{ name = 'm1', address = '192.0.2.1:6379', slots = '0-16383' }]\n";
    for text in ["", listed] {
        let edit = json!({"kind": "add-replica", "master": "m1", "atMs": 1000});
        let text = edited(&edited(text, edit.clone()), edit);
        let drill = redrill::Drill::parse(&text).unwrap().script(|cluster| {
            cluster.advance(std::time::Duration::from_secs(3));
            assert!(
                cluster
                    .replicas_of("m1")
                    .ends_with(&["s1".to_owned(), "s2".to_owned()])
            );
            Ok(())
        });
        drill.run().unwrap().assert_valid();
    }
}

#[test]
fn overrides_become_text_that_means_the_same_and_keeps_the_comments() {
    let set = [
        "config.cluster-node-timeout=1000",
        "workload.clients.timeout=4s",
        "cluster.zones=['a', 'b']",
        "engine=valkey-8.1",
    ]
    .map(str::to_owned);
    for text in [
        "# why\n[config]\ncluster-node-timeout = 2000\n",
        "workload = { writes = 0.5 } # why\n",
        "# why\nconfig.appendonly = 'yes'\n",
    ] {
        let drill = redrill::Drill::parse(text).unwrap();
        let changed = super::differences::with_overrides(&drill, &set).unwrap();
        assert_eq!(
            redrill::Drill::parse(&changed).unwrap().keys(),
            drill.with_changes(&set).unwrap().keys()
        );
        assert!(changed.contains("# why"), "{changed}");
    }
}

#[test]
fn undo_takes_back_the_cluster_of_a_paste() {
    let mut history = super::history::History::new("first".to_owned(), Vec::new());
    history.change("pasted".to_owned(), None);
    history.set_overrides(vec!["on-cluster=pasted.toml".to_owned()]);
    history.change("edited".to_owned(), None);
    let has_cluster = [(); 3].map(|()| {
        let has_cluster = !history.overrides().is_empty();
        history.undo();
        has_cluster
    });
    assert_eq!(has_cluster, [true, true, false]);
}
