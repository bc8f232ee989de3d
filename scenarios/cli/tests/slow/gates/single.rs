//! Ways to stay green that need an input of their own.

use std::fs;

use super::{AXIS, MISSED};
use crate::support::redrill;

/// One master and its replica, so there is no quorum for a failover.
const SHARD: &str = "\
86f7e437faa5a7fce15d1ddcb9eaeaea377667b8 192.0.2.1:6379@16379 myself,master - 0 0 1 connected 0-16383\n\
e9d71f5ee7c92d6dc9e92ffdad17b8bd49418f98 192.0.2.2:6379@16379 slave 86f7e437faa5a7fce15d1ddcb9eaeaea377667b8 0 0 1 connected\n";

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn a_sweep_does_not_answer_with_the_runs_of_an_earlier_program() {
    crate::support::installed::needs!(Pytest);
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| fs::write(folder.path().join(name), text).unwrap();
    write("drill.toml", "duration = '2s'");
    write("main.py", "import program\nprogram.work(3600, 1)");
    let sweep = [
        "sweep",
        "drill.toml",
        AXIS,
        "--seeds=1",
        "--client=python3 -SB main.py",
    ];
    write("program.py", super::case::PROGRAM);
    assert_eq!(redrill(folder.path(), &sweep).code, 0);
    write("program.py", "raise SystemExit(1)");
    assert_eq!(redrill(folder.path(), &sweep).code, MISSED);
}

/// A sweep measures a drill without steps by other runs, which are short and have a crash.
#[test]
fn a_sweep_judges_the_limits_of_a_drill_with_weather_as_its_run_does() {
    let pauses = "[[weather.pause]]\non = 'm2'\ncause = 'vm-steal'\nrate = '2/min'\nlength = '4s'";
    let crashes = "[[weather.crash]]\non = 'm1'\nrate = '2/year'";
    for (weather, code) in [(pauses, MISSED), (crashes, 0)] {
        let folder = tempfile::tempdir().unwrap();
        let keys = "duration = '200s'\nconfig.cluster-node-timeout = 1000\nexpect.failovers = 'count == 0'";
        let drill = format!("{keys}\nworkload.clients = {{ count = 1, rate = '2/s' }}\n{weather}");
        fs::write(folder.path().join("drill.toml"), drill).unwrap();
        for command in [&["run"][..], &["sweep", AXIS]] {
            let done = redrill(
                folder.path(),
                &[command, &["drill.toml", "--seeds=2"]].concat(),
            );
            assert_eq!(done.code, code, "{command:?}: {}{}", done.out, done.err);
        }
    }
}

#[test]
fn settings_that_a_run_would_lack_do_not_pass() {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| fs::write(folder.path().join(name), text).unwrap();
    write(
        "drill.toml",
        "duration = '2s'\nexpect.failovers = 'max == 0'\naccept = ['unknown-values']",
    );
    write("nodes.txt", SHARD);
    for (lines, code) in [
        ("cluster-node-timout 30000", 3),
        ("cluster-enabled no", 3),
        ("port 0", 3),
        ("replicaof 192.0.2.9 6379", 3),
        ("rename-command PSYNC \"\"\nrename-command SYNC \"\"", 3),
        ("maxmemory-clients 1mb", 103),
        (
            "io-threads 4\ntcp-keepalive 60\nlazyfree-lazy-expire yes\nreplica-read-only yes",
            0,
        ),
    ] {
        write("redis.conf", &format!("cluster-enabled yes\n{lines}\n"));
        for cluster in [&[][..], &["--cluster=nodes.txt"]] {
            let run = [&["run", "drill.toml", "--config=redis.conf"], cluster].concat();
            let done = redrill(folder.path(), &run);
            assert_eq!(
                done.code, code,
                "{lines} {cluster:?}: {}{}",
                done.out, done.err
            );
        }
    }
    for (masterauth, code) in [("", 3), ("masterauth other", 3), ("masterauth one", 0)] {
        write(
            "redis.conf",
            &format!("cluster-enabled yes\nrequirepass one\n{masterauth}\n"),
        );
        let done = redrill(folder.path(), &["run", "drill.toml", "--config=redis.conf"]);
        assert_eq!(done.code, code, "{masterauth}: {}{}", done.out, done.err);
    }
}

#[test]
fn an_import_does_not_expect_the_outage_of_a_cluster_that_cannot_fail_over() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("nodes.txt"), SHARD).unwrap();
    assert_eq!(
        redrill(
            folder.path(),
            &["import", "nodes.txt", "--out=imported.toml"]
        )
        .code,
        0
    );
    let done = redrill(
        folder.path(),
        &["run", "imported.toml", "--set=expect.loss=any"],
    );
    assert_eq!(done.code, MISSED, "{}{}", done.out, done.err);
}

#[test]
fn the_loss_of_a_zone_is_not_proved_on_a_cluster_without_zones() {
    let folder = tempfile::tempdir().unwrap();
    let run = [
        "run",
        "az-loss",
        "--cluster=cluster.toml",
        "--set=workload.clients.rate=5/s",
    ];
    for (zones, code) in [("'a'", 103), ("'x', 'y', 'z'", 0)] {
        let cluster = format!("cluster.zones = [{zones}]\nconfig.cluster-node-timeout = 6000");
        fs::write(folder.path().join("cluster.toml"), cluster).unwrap();
        let done = redrill(folder.path(), &run);
        assert_eq!(done.code, code, "{}{}", done.out, done.err);
        assert!(
            done.err.contains("failover-time max < 13.2s"),
            "{}",
            done.err
        );
    }
}

#[test]
fn an_objective_is_not_met_on_assumed_values() {
    let folder = tempfile::tempdir().unwrap();
    let drill = "config = { cluster-node-timeout = 1000, appendonly = 'unknown' }\nduration = '8s'\nstep = [{ at = '1s', crash = 'm1' }]";
    fs::write(folder.path().join("drill.toml"), drill).unwrap();
    let sweep = [
        "sweep",
        "drill.toml",
        AXIS,
        "--seeds=2",
        "--expect=write-gap max < 9s",
    ];
    for (accepted, code) in [
        ("--set=accept=short-faults", 103),
        ("--set=accept=unknown-values", 0),
    ] {
        let done = redrill(folder.path(), &[&sweep[..], &[accepted]].concat());
        assert_eq!(done.code, code, "{}{}", done.out, done.err);
    }
}

#[test]
fn the_caveat_of_a_value_that_a_sweep_rejects_does_not_fail_the_others() {
    let folder = tempfile::tempdir().unwrap();
    let drill =
        "duration = '12s'\nexpect.write-gap = 'max < 8s'\nstep = [{ at = '1s', crash = 'm1' }]";
    fs::write(folder.path().join("drill.toml"), drill).unwrap();
    let sweep = [
        "sweep",
        "drill.toml",
        "--seeds=2",
        "--set=config.cluster-node-timeout=2000,30000",
    ];
    let done = redrill(folder.path(), &sweep);
    assert_eq!(done.code, 0, "{}{}", done.out, done.err);
}

#[test]
fn a_redis_conf_replaces_the_setting_of_one_node_also_with_a_default() {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| fs::write(folder.path().join(name), text).unwrap();
    // It is valid only with the option of the command.
    let step = "step = [{ at = '1s', crash = 'm4' }]";
    write(
        "drill.toml",
        &format!("duration = '9s'\nconfig.r1.cluster-slave-no-failover = 'yes'\n{step}"),
    );
    write(
        "redis.conf",
        "cluster-node-timeout 1000\ncluster-replica-no-failover no\n",
    );
    let run = [
        "run",
        "drill.toml",
        "--config=redis.conf",
        "--set=step.1.crash=m1",
        "--set=step.1.expect=failover",
    ];
    let done = redrill(folder.path(), &run);
    assert_eq!(done.code, 0, "{}{}", done.out, done.err);
}

#[test]
fn two_names_of_one_directive_are_a_conflict_between_a_drill_and_its_cluster() {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| fs::write(folder.path().join(name), text).unwrap();
    write("cluster.toml", "config.cluster-replica-no-failover = 'yes'");
    for (value, code) in [("no", 3), ("yes", 0)] {
        write(
            "drill.toml",
            &format!("on-cluster = 'cluster.toml'\nconfig.cluster-slave-no-failover = '{value}'"),
        );
        assert_eq!(redrill(folder.path(), &["check", "drill.toml"]).code, code);
    }
}

#[test]
fn a_shard_that_has_given_away_its_first_slots_can_still_lose_its_data() {
    let folder = tempfile::tempdir().unwrap();
    let drill = "duration = '20s'\naccept = ['command-cost']\ndata.size = '10MB'\nworkload.clients = []\nstep = [
        { at = '1s', move-slots = { slots = '0-9', from = 'm1', to = 'm2' } },
        { at = '5s', crash = 'm1', restart-after = '200ms' }]";
    fs::write(folder.path().join("drill.toml"), drill).unwrap();
    let done = redrill(folder.path(), &["run", "drill.toml"]);
    assert!(
        done.code == MISSED && done.out.contains("lost all its keys"),
        "{}{}",
        done.out,
        done.err
    );
}

#[test]
fn a_limit_is_not_proved_while_acl_users_may_lock_replicas_out() {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| fs::write(folder.path().join(name), text).unwrap();
    write(
        "drill.toml",
        "duration = '2s'\nexpect.failovers = 'max == 0'",
    );
    write("redis.conf", "cluster-enabled yes\nuser default off\n");
    let done = redrill(folder.path(), &["run", "drill.toml", "--config=redis.conf"]);
    assert_eq!(done.code, 103, "{}{}", done.out, done.err);
}
