//! A drill on the cluster of another one, and steps for one node after another.

use redrill::internal::TextStyle;
use redrill::sweep::{Options, Sweep};
use redrill::{Drill, InvalidDrill, LIBRARY, RealServers};
use redrill_sim::scenario::{Measure, Trigger, Unit};

const OTHER: &str = r#"
engine = "valkey-8.1"
[cluster]
masters = 4
replicas-per-master = 2
zones = ["north", "south", "west"]
[config]
cluster-node-timeout = 10000
"#;

fn on(cluster: &str, drill: Drill) -> Result<Drill, InvalidDrill> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, cluster).unwrap();
    drill.set(redrill::internal::on_cluster(file.path()))
}

fn library_on(cluster: &str, name: &str) -> Drill {
    on(cluster, Drill::from_library(name).unwrap()).unwrap_or_else(|bad| panic!("{name}: {bad}"))
}

/// The time of each step in seconds, and what it does.
fn steps(drill: &Drill) -> Vec<String> {
    let scenario = drill.scenario();
    let steps = scenario.steps.iter().map(|step| match step.trigger {
        Trigger::At { at_us, .. } => format!(
            "{} {}",
            at_us / 1_000_000,
            step.action.words(&scenario.cluster.zones)
        ),
        Trigger::After { .. } | Trigger::Then { .. } | Trigger::Before | Trigger::Repair { .. } => {
            String::new()
        }
    });
    steps.collect()
}

fn limits(drill: &Drill) -> Vec<&str> {
    drill
        .scenario()
        .expectations
        .iter()
        .map(|it| it.text.as_str())
        .collect()
}

fn warnings(drill: &Drill) -> String {
    drill
        .warnings()
        .iter()
        .map(|it| it.render(TextStyle::default()))
        .collect()
}

#[test]
fn every_drill_of_the_library_fits_clusters_with_and_without_zones() {
    for drill in LIBRARY {
        for cluster in [OTHER, "[cluster]\nmasters = 3"] {
            let nodes = Drill::parse(cluster).unwrap().scenario().cluster.clone();
            assert_eq!(
                library_on(cluster, drill.name).scenario().cluster,
                nodes,
                "{}",
                drill.name
            );
        }
    }
}

#[test]
fn zones_and_replicas_are_found_by_their_position() {
    assert!(steps(&library_on(OTHER, "az-loss"))[0].contains("zone south"));
    assert!(steps(&library_on(OTHER, "manual-failover"))[0].contains("r1a"));
    let without_zones = library_on("cluster.masters = 3", "az-loss");
    assert!(
        steps(&without_zones)[0].contains("m2, r1"),
        "{:?}",
        steps(&without_zones)
    );
    assert!(warnings(&without_zones).contains("the cluster has no zones"));
}

#[test]
fn times_and_limits_follow_the_node_timeout() {
    let (slow, fast) = (
        library_on(OTHER, "az-loss"),
        library_on("config.cluster-node-timeout = 1000", "az-loss"),
    );
    assert_eq!(
        [&slow, &fast].map(|it| it.scenario().duration_us),
        [160_000_000, 80_000_000]
    );
    assert_eq!(
        limits(&slow),
        ["failover-time max < 22s", "false-failovers count == 0"]
    );
    assert_eq!(limits(&fast)[0], "failover-time max < 5s");
    assert!(warnings(&slow).contains("failovers max <= 1"));
}

#[test]
fn another_cluster_changes_no_limit_and_no_time_of_the_user() {
    for measure in Measure::ALL {
        let bound = if measure.unit() == Unit::Time {
            "10s"
        } else {
            "1"
        };
        let text = format!(
            "cluster.masters = 3\nconfig.cluster-node-timeout = 5000\nexpect.{} = ['max <= {bound}', 'min >= {bound}']\n\
             step = [{{ at = '7s', crash = 'm1' }}]",
            measure.name()
        );
        let written = Drill::parse(&text).unwrap();
        let moved = on(OTHER, Drill::parse(&text).unwrap()).unwrap();
        assert_eq!(moved.scenario().config.cluster_node_timeout_ms, 10_000);
        assert_eq!(
            (limits(&moved), steps(&moved)),
            (limits(&written), steps(&written))
        );
    }
}

/// A drill that names [`OTHER`] in its file.
fn joined(keys: &str) -> Result<Drill, InvalidDrill> {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("drill.toml");
    std::fs::write(folder.path().join("other.toml"), OTHER).unwrap();
    std::fs::write(&file, format!("on-cluster = 'other.toml'\n{keys}")).unwrap();
    Drill::from_file(file)
}

#[test]
fn on_cluster_keeps_the_keys_of_both_files() {
    let drill = joined("config.maxmemory = '2mb'\nconfig.cluster-node-timeout = '10000'\nsupervisor.kind = 'statefulset'").unwrap();
    let scenario = drill.scenario();
    assert_eq!(scenario.config.maxmemory_bytes, 2 << 20);
    assert_eq!(scenario.config.cluster_node_timeout_ms, 10_000);
    assert_eq!(scenario.deployment.supervisors.len(), 1);
    assert_eq!(scenario.cluster.nodes.len(), 12);
}

#[test]
fn on_cluster_refuses_a_key_with_two_values_by_its_name() {
    for (name, value) in [
        ("engine", "'redis-7.0'"),
        ("cluster.masters", "3"),
        ("config.cluster-node-timeout", "5000"),
    ] {
        let error = joined(&format!("{name} = {value}"))
            .unwrap_err()
            .to_string();
        assert!(
            error.contains(&format!("another value for `{name}`")),
            "{error}"
        );
    }
}

#[test]
fn a_drill_of_the_user_keeps_its_limits_also_with_a_name_from_the_library() {
    let text = "cluster.masters = 3\nexpect.lost-acked-writes = 'max <= 5'";
    let own = Drill::from_text("az-loss".as_ref(), text, &[], RealServers::default()).unwrap();
    assert_eq!(
        limits(&on(OTHER, own).unwrap()),
        ["lost-acked-writes max <= 5"]
    );
}

#[test]
fn a_setting_that_the_drill_is_about_is_not_replaced_in_silence() {
    let drill = library_on(OTHER, "disk-full");
    assert!(!drill.scenario().config.appendonly);
    assert!(warnings(&drill).contains("--set config.appendonly="));
}

#[test]
fn a_rolling_restart_takes_each_node_of_the_cluster_in_turn() {
    let drill = library_on(
        "cluster.masters = 4\nconfig.cluster-node-timeout = 5000",
        "rolling-restart",
    );
    let steps = steps(&drill);
    assert_eq!(steps.len(), 4 + 2 * 4);
    for (index, start, node) in [
        (3, "40 ", "r4"),
        (4, "50 ", "m1"),
        (5, "60 ", "m1"),
        (11, "120 ", "m4"),
    ] {
        assert!(
            steps[index].starts_with(start) && steps[index].contains(node),
            "{steps:#?}"
        );
    }
}

#[test]
fn a_share_of_the_masters_is_at_least_one() {
    let third = |masters: u8| {
        steps(&library_on(
            &format!("cluster.masters = {masters}"),
            "third-of-masters",
        ))
        .remove(0)
    };
    assert!(third(7).contains("m1, m2 are"), "{}", third(7));
    assert!(
        third(2).contains("m1") && !third(2).contains("m2"),
        "{}",
        third(2)
    );
}

#[test]
fn a_sweep_also_tries_the_node_timeout_of_the_cluster() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, OTHER).unwrap();
    let options = Options {
        set: vec![redrill::internal::on_cluster(file.path())],
        ..Options::default()
    };
    let sweep = Sweep::from_file("tune-lan", &options).unwrap();
    assert_eq!(sweep.configuration_count(), 8 + 1);
    std::fs::write(&file, OTHER.replace("masters = 4", "masters = 5")).unwrap();
    assert_ne!(
        Sweep::from_file("tune-lan", &options).unwrap().digest(),
        sweep.digest()
    );
}

#[test]
fn a_mistake_says_what_is_wrong() {
    for (step, message) in [
        (
            "each = 'zones'\nthen = '1s'\ncrash = 'each'",
            "unknown value for `each`",
        ),
        ("at = '1s'\ncrash = 'each'", "each of what?"),
        ("at = '1s'\nthen = '1s'\ncrash = 'm1'", "two triggers"),
        (
            "after = 'vote granted'\ncrash = 'm1'\n[[step]]\nthen = '1s'\ncrash = 'm2'",
            "the step before has no time",
        ),
        ("at = '1s'\ncrash = '4/3:masters'", "invalid share"),
    ] {
        let error = Drill::parse(format!("[[step]]\n{step}"))
            .unwrap_err()
            .to_string();
        assert!(error.contains(message), "{step}: {error}");
    }
    for (cluster, message) in [
        ("a0 10.0.0.1:6379 master", "the cluster is not a drill"),
        ("on-cluster = 'az-loss'", "no cluster of its own"),
    ] {
        let error = on(cluster, Drill::parse("").unwrap())
            .unwrap_err()
            .to_string();
        assert!(error.contains(message), "{cluster}: {error}");
    }
}

#[test]
fn a_step_of_a_rolling_drill_can_be_set_by_its_place_among_all_nodes() {
    for name in ["rolling-restart", "rolling-upgrade"] {
        let drill = || Drill::from_library(name).unwrap();
        let moved = drill().set("step.4.at=41s").unwrap();
        let trigger = &moved.scenario().steps[3].trigger;
        assert!(
            matches!(
                trigger,
                Trigger::At {
                    at_us: 41_000_000,
                    ..
                }
            ),
            "{trigger:?}"
        );
        assert!(drill().set("step.10.at=41s").is_err());
    }
}
