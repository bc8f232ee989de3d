//! Plans for clusters on which the usual commands would not work, and for limits.

use super::{SAME_HOST, script};
use crate::support::{assert_passes_shellcheck, one_line, redrill};

/// Three masters on hosts of their own, with another bus port.
const MASTERS: &str = "\
dd43186d84cb2a94322d06bb4aa6a95514dde3d7 10.0.0.1:6379@7379 myself,master - 0 0 1 connected 0-5460
ae23b94ccaf714337e4ce5ba99ef3dc257e300df 10.0.0.2:6379@7379 master - 0 0 2 connected 5461-10922
32d332da761f44df7959e5887b6b94cb4667d781 10.0.0.3:6379@7379 master - 0 0 3 connected 10923-16383
";

/// The default cluster. Keys of `[config]` can follow.
const APART: &str = "[config]\ncluster-node-timeout = 1000\n";

/// What a rehearsal of these files prints, and its script and drill, in one line.
fn plan_of(files: &[(&str, &str)], arguments: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    for (name, text) in files {
        std::fs::write(folder.path().join(name), text).unwrap();
    }
    let command = format!("rehearse --details --seeds 1 --jobs 1 --out o {arguments}");
    let done = redrill(folder.path(), &command.split(' ').collect::<Vec<_>>());
    let drill = std::fs::read_to_string(folder.path().join("o/plan/apply.toml"));
    let drill = drill.unwrap_or_else(|_| panic!("no plan:\n{}{}", done.out, done.err));
    assert_passes_shellcheck(&script(&folder));
    let text = [done.out, script(&folder), drill].concat();
    one_line(&text)
}

fn plan(drill: &str) -> String {
    plan_of(&[("mine.toml", drill)], "mine.toml")
}

#[track_caller]
fn assert_plan(plan: &str, has: &[&str], lacks: &[&str]) {
    for part in has {
        assert!(plan.contains(part), "`{part}` is not in {plan}");
    }
    for part in lacks {
        assert!(!plan.contains(part), "`{part}` is in {plan}");
    }
}

#[test]
fn files_come_before_a_move_unless_the_limits_allow_the_loss() {
    let cache = format!("{SAME_HOST}save = ''");
    assert_plan(
        &plan(&cache),
        &["1. Set appendonly", "2. Make r1", "'has_own_files m1 r1'"],
        &["you lose a whole shard"],
    );
    let limited = plan_of(&[("mine.toml", &cache)], "mine.toml --expect outage<30s");
    assert_plan(
        &limited,
        &["1. Make r1", "you lose a whole shard"],
        &["SET appendonly", "'has_own_files"],
    );
}

#[test]
fn without_config_a_setting_needs_restarts_and_a_move_risks_a_shard() {
    let plan = plan(&format!(
        "{SAME_HOST}[operations]\nconfig-command = 'disabled'"
    ));
    // The runs with faults find what the bar from elections prevents otherwise.
    let of_move = plan
        .split("2. Make r1")
        .nth(1)
        .unwrap()
        .split("With the plan")
        .next()
        .unwrap();
    assert_plan(
        of_move,
        &["you lose a whole shard", "leaves 2 shards at once"],
        &["replica-migration"],
    );
    assert_plan(
        &plan,
        &[
            "Restart r1, and no other node, with appendonly yes",
            "step 1 r1 34 --until \"copied_by m1\"",
            "you lose a whole shard",
        ],
        &["\" send CONFIG", "'setting "],
    );
}

#[test]
fn a_setting_that_is_an_argument_is_not_left_to_config_rewrite() {
    let plan = plan(&format!("{APART}[operations]\narguments = ['appendonly']"));
    assert_plan(
        &plan,
        &["confirm 'An argument overrides redis.conf, so put --appendonly yes"],
        &["send CONFIG REWRITE"],
    );
}

#[test]
fn an_import_gives_the_plan_its_options_and_bus_ports_but_no_secret() {
    let config = "cluster-enabled yes\ncluster-node-timeout 1000\nappendonly yes\nrename-command CONFIG hunter-one\n";
    let plan = plan_of(
        &[("nodes.txt", MASTERS), ("redis.conf", config)],
        "nodes.txt --config redis.conf --engine redis-7.0 --user admin --pass hunter-two --tls --insecure",
    );
    assert_plan(
        &plan,
        &[
            "redis-cli --user admin --tls --insecure -h 10.0.0.1",
            "6379 7379",
            "needs CONFIG_COMMAND",
        ],
        &["hunter"],
    );
}

#[test]
fn the_next_start_gets_the_settings_that_run_and_no_file_gets_the_password() {
    let passwords = "requirepass = 'hunter-two'\nmasterauth = 'hunter-two'";
    let plan = plan(&format!(
        "{APART}appendonly = 'yes'\nsave = '3600 1'\n{passwords}\nm1.masterauth = ''\n[next-start]\nappendonly = 'no'\nmasterauth = ''"
    ));
    assert_plan(
        &plan,
        &[
            "1. Set masterauth on all nodes",
            "takes_password",
            "CONFIG SET masterauth password-1",
            "2. Keep the running appendonly",
            "up to 1 h",
            "send CONFIG REWRITE",
            "With the plan, the cluster recovers",
        ],
        &["hunter"],
    );
}

#[test]
fn the_options_of_a_drill_cannot_add_a_command() {
    let error =
        redrill::Drill::parse("operations.cli-options = ['--tls', 'FLUSHALL']").unwrap_err();
    assert!(
        error.to_string().contains("cannot have this word"),
        "{error}"
    );
}

#[test]
fn a_repair_moves_no_pod_away_from_its_local_volume() {
    for (volume, is_moved) in [("network", true), ("local", false)] {
        let folder = tempfile::tempdir().unwrap();
        let drill = format!(
            "duration = '8s'\ncluster = {{ masters = 3, replicas-per-master = 0 }}\n\
             supervisor = {{ kind = 'statefulset', volume = '{volume}' }}\n\
             step = [{{ at = '1s', crash = 'm1', how = 'power-off' }}]\n{APART}appendonly = 'yes'"
        );
        std::fs::write(folder.path().join("mine.toml"), drill).unwrap();
        let done = redrill(folder.path(), &["run", "mine.toml", "--format", "json"]);
        assert_eq!(
            done.out.contains("on other hosts"),
            is_moved,
            "{}{}",
            done.out,
            done.err
        );
    }
}

#[test]
fn a_bar_that_a_plan_has_left_is_lifted_and_no_node_is_added() {
    let plan = plan(&format!(
        "{APART}appendonly = 'yes'\nr1.cluster-replica-no-failover = 'yes'"
    ));
    assert_plan(
        &plan,
        &["1. Set cluster-replica-no-failover to no"],
        &["new1", "REPLICATE"],
    );
}

#[test]
fn an_open_slot_is_closed_although_replicas_of_valkey_show_it_too() {
    let cluster = SAME_HOST
        .replace("redis-7.0", "valkey-9.1")
        .replace("'0-5460'", "'0-5460', importing = '6000'");
    let plan = plan_of(&[("mine.toml", &cluster)], "mine.toml --expect loss<=2h");
    assert_plan(&plan, &["1. Move the rest of slot 6000"], &[]);
}

#[test]
fn a_replica_that_is_out_of_sync_connects_only_if_its_master_has_its_keys() {
    let cluster = format!("{SAME_HOST}appendonly = 'yes'\ncluster-allow-replica-migration = 'no'")
        .replace(
            "replica-of = 'm2'",
            "replica-of = 'm2', state = 'out-of-sync'",
        );
    assert_plan(
        &plan(&cluster),
        &[
            "step 1 r2 34 --until \"keys_are_on m2\"",
            "one shard at a time",
        ],
        &["keys_are_on m1", "Until the moves end", "pinned:r"],
    );
}
