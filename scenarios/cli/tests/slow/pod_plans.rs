//! The rehearsal of pods, and its plan.

use redrill_testing::sample;
use serde_json::Value;

use crate::support::{assert_passes_shellcheck, redrill};

/// Three shards whose pods return before a replica can take over. Keys of the StatefulSet follow.
const PODS: &str = "[config]
cluster-node-timeout = 3000
appendonly = 'yes'
repl-diskless-sync-delay = 0
[[supervisor]]
kind = 'statefulset'
start-order = 'parallel'
starts-in = '1s'
grace-period = '2s'
";

/// A host for each pod, and one more.
const HOSTS: &str =
    "[cluster]\nhosts = { a = 'a', b = 'a', c = 'a', d = 'a', e = 'a', f = 'a', g = 'a' }\n";

struct Rehearsal(Value);

fn rehearsed(keys: &str) -> Rehearsal {
    rehearsed_on("redis-7.0", keys)
}

fn rehearsed_on(engine: &str, keys: &str) -> Rehearsal {
    let (folder, drill) = (
        tempfile::tempdir().unwrap(),
        format!("engine = '{engine}'\n{PODS}{keys}"),
    );
    std::fs::write(folder.path().join("mine.toml"), &drill).unwrap();
    let done = redrill(
        folder.path(),
        &["rehearse", "mine.toml", "--seeds", "1", "--format", "json"],
    );
    assert_eq!(
        done.code, 0,
        "redrill rehearse --seeds 1 with\n{drill}\n{}{}",
        done.out, done.err
    );
    if let Ok(script) = std::fs::read_to_string(folder.path().join("redrill-out/rehearsal/plan.sh"))
    {
        assert_passes_shellcheck(&script);
    }
    Rehearsal(serde_json::from_str(&done.out).unwrap())
}

impl Rehearsal {
    fn failure(&self, name: &str) -> &Value {
        let mut all = self.0["failures"].as_array().unwrap().iter();
        all.find(|it| it["name"] == name)
            .unwrap_or_else(|| panic!("{name}: {:#}", self.0))
    }

    fn plan(&self) -> String {
        self.0["plan"]["changes"].to_string()
    }

    #[track_caller]
    fn assert_plan(&self, has: &[&str], lacks: &[&str]) {
        let plan = self.plan();
        assert!(
            has.iter().all(|it| plan.contains(it)),
            "{has:?}: {:#}",
            self.0["plan"]
        );
        assert!(
            !lacks.iter().any(|it| plan.contains(it)),
            "{lacks:?}: {plan}"
        );
    }

    #[track_caller]
    fn assert_plan_hides(&self, name: &str) {
        let after = &self.failure(name)["with_plan"];
        assert!(
            after["stop"]["worst_ms"]
                .as_f64()
                .is_some_and(|it| it < 1000.0),
            "{after}"
        );
        assert_eq!(
            (&after["loss"]["kind"], &after["unfinished"]),
            (&"nothing".into(), &Value::Null)
        );
    }
}

const UPDATE: &str = "a rolling update runs";
const ALL_PODS: &str = "all pods restart at once with new addresses";

fn pods_with_volumes_get_a_pre_stop_without_a_rolling_update() {
    let rehearsal = rehearsed(HOSTS);
    assert!(rehearsal.failure(UPDATE)["stop"]["worst_ms"].as_f64() > Some(2000.0));
    let has = [
        "preStop",
        "readinessProbe",
        "type: OnDelete",
        "that update takes",
        "type: RollingUpdate",
        "copied_by ",
    ];
    rehearsal.assert_plan(
        &has,
        &[
            "startupProbe",
            "No patch",
            "topologySpread",
            "ConfigMap",
            "pdb",
        ],
    );
    rehearsal.assert_plan_hides(UPDATE);
    rehearsal.assert_plan(&["replaces a preStop"], &["away together"]);
    rehearsal.assert_plan_hides("all hosts are drained in turn");
}

fn pods_without_volumes_lose_all_in_an_update_and_move_to_a_new_set() {
    let rehearsal = rehearsed(&format!("volume = 'pod'\n{HOSTS}"));
    assert_eq!(rehearsal.failure(UPDATE)["loss"]["kind"], "shard");
    rehearsal.assert_plan(
        &[
            "No patch of redis is safe",
            "statefulset/redis --replicas=0",
        ],
        &["patch statefulset/redis "],
    );
    rehearsal.assert_plan_hides(UPDATE);
}

fn a_probe_that_stops_a_node_which_loads_gets_a_patch() {
    let rehearsal = rehearsed(
        "liveness = { check = 'ping', period = '1s' }\n[data]\nsize = '1GB'\n[cluster]\nmasters = 3",
    );
    let killed = rehearsal.failure("replica r1 is killed");
    assert!(
        killed["unfinished"]
            .as_str()
            .unwrap()
            .contains("PING got LOADING"),
        "{killed}"
    );
    assert_eq!(killed["with_plan"]["unfinished"], Value::Null);
    rehearsal.assert_plan(&["startupProbe", "livenessProbe"], &[]);
}

fn pods_on_one_of_three_hosts_are_spread() {
    let nodes = (0..6).map(|it| {
        let role = match it {
            0..3 => format!("slots = '{}'", ["0-5460", "5461-10922", "10923-16383"][it]),
            _ => format!("replica-of = 'redis-{}'", it - 3),
        };
        format!("[[cluster.node]]\nname = 'redis-{it}'\naddress = '10.0.0.1{it}:6379'\nhost = 'a'\n{role}\n")
    });
    let rehearsal = rehearsed(&format!(
        "[cluster]\nhosts = {{ a = 'a', b = 'a', c = 'a' }}\n{}",
        String::from_iter(nodes)
    ));
    rehearsal.assert_plan(&["topologySpreadConstraints", "create pdb"], &[]);
    assert_eq!(
        rehearsal.failure("host a fails")["with_plan"]["stop"]["kind"],
        "ends"
    );
}

fn pods_without_replicas_and_files_get_both_and_then_a_pre_stop() {
    let rehearsal = rehearsed("[config.m1]\nappendonly = 'no'\n[cluster]\nreplicas-per-master = 0");
    rehearsal.assert_plan(
        &["ConfigMap", "statefulset/redis --replicas=6", "preStop"],
        &[],
    );
    rehearsal.assert_plan_hides(UPDATE);
}

/// In Redis, a replica that moves together with its master may not find it again.
fn two_sets_stop_no_writes_if_they_are_updated_in_turn() {
    let same =
        "pre-stop = 'failover'\nreadiness = { check = ['ping', 'in-sync'], period = '1s' }\n";
    let followers = format!(
        "[[supervisor]]\nkind = 'statefulset'\nname = 'followers'\nnodes = ['r1', 'r2', 'r3']\n{same}"
    );
    let rehearsal = rehearsed_on(
        "valkey-8.1",
        &format!("nodes = ['m1', 'm2', 'm3']\n{same}{followers}"),
    );
    let stop_ms = |name| rehearsal.failure(name)["stop"]["worst_ms"].as_f64();
    assert!(stop_ms("the sets are updated in turn").is_some_and(|it| it < 1000.0));
    assert!(stop_ms(UPDATE).is_none_or(|it| it > 1000.0));
}

#[test]
fn a_sample_of_deployments_gets_the_plan_that_helps() {
    let all: [fn(); 7] = [
        a_probe_that_stops_a_node_which_loads_gets_a_patch,
        pods_with_volumes_get_a_pre_stop_without_a_rolling_update,
        pods_without_volumes_lose_all_in_an_update_and_move_to_a_new_set,
        pods_on_one_of_three_hosts_are_spread,
        two_sets_stop_no_writes_if_they_are_updated_in_turn,
        pods_without_replicas_and_files_get_both_and_then_a_pre_stop,
        the_probe_for_an_ordered_set_lets_a_replica_and_its_later_master_return_together,
    ];
    sample(all, 7).for_each(|test| test());
}

#[test]
fn pods_that_have_it_all_get_no_plan() {
    let keys = "pre-stop = 'failover'\nreadiness = { check = ['ping', 'in-sync'], period = '1s' }\n[[budget]]\n";
    let rehearsal = rehearsed(&format!("{keys}{HOSTS}"));
    assert_eq!(rehearsal.plan(), "[]");
    assert!(!rehearsal.0["failures"].to_string().contains("probe"));
    let way_out = rehearsal.0["on_the_day"][0].to_string();
    for part in [ALL_PODS, "did not recover by itself", "CLUSTER MEET"] {
        assert!(way_out.contains(part), "{part}: {way_out}");
    }
    assert!(!way_out.contains("It lost"), "{way_out}");
}

#[test]
fn a_row_names_the_probe_that_stops_a_replica_late_in_its_copy() {
    let folder = tempfile::tempdir().unwrap();
    let probe = "liveness = { check = 'answer', period = '1s', failures = 1 }";
    let drill = format!("{PODS}pod-address = 'kept'\n{probe}\n[data]\nsize = '10GB'");
    std::fs::write(folder.path().join("mine.toml"), drill).unwrap();
    let command = "rehearse mine.toml --seeds 1 --no-plan --format json";
    let done = redrill(folder.path(), &command.split(' ').collect::<Vec<_>>());
    let rehearsal = Rehearsal(serde_json::from_str(&done.out).unwrap());
    let notes = |name| rehearsal.failure(name)["notes"].to_string();
    assert!(notes("r1 copies all data again").contains("r1 is stopped by its liveness probe"));
    assert!(!done.out.contains(ALL_PODS));
}

#[test]
fn an_operator_updates_its_sets_in_turn_and_notes_are_only_beside_the_rows_that_they_affect() {
    let same = "owner = 'Kv'\npre-stop = 'failover'\nreadiness = { check = ['ping', 'in-sync'], period = '1s' }\n";
    let followers =
        "[[supervisor]]\nkind = 'statefulset'\nname = 'followers'\nnodes = ['r1', 'r2', 'r3']\n";
    let rehearsal = rehearsed(&format!(
        "nodes = ['m1', 'm2', 'm3']\nnot-simulated = 'start-script'\n{same}{followers}{same}"
    ));
    assert!(!rehearsal.0["failures"].to_string().contains(UPDATE));
    let has_note = |name| {
        rehearsal.failure(name)["notes"]
            .to_string()
            .contains("start script")
    };
    let rows = [
        "the sets are updated in turn",
        "master m1 is killed",
        "replica r1 is killed",
        "m1 stalls",
    ];
    assert_eq!(rows.map(has_note), [true, true, false, false]);
}

#[test]
fn a_drain_that_a_budget_blocks_is_a_result_and_exits_with_0() {
    let keys =
        "pre-stop = 'failover'\nreadiness = { check = ['ping', 'in-sync'], period = '1s' }\n";
    let rehearsal = rehearsed(&format!(
        "{keys}[[budget]]\n[[budget]]\nname = 'second'\n{HOSTS}"
    ));
    assert!(rehearsal.failure("all hosts are drained in turn")["unfinished"].is_string());
}

#[test]
fn the_probe_for_an_ordered_set_lets_a_replica_and_its_later_master_return_together() {
    let folder = tempfile::tempdir().unwrap();
    let run = |file: &str, text: &str, command: &str| {
        std::fs::write(folder.path().join(file), text).unwrap();
        redrill(folder.path(), &command.split(' ').collect::<Vec<_>>()).out
    };
    let ordered = PODS.replace("parallel", "ordered");
    let cluster =
        format!("engine = 'valkey-8.1'\n{ordered}nodes = ['r1', 'r2', 'r3', 'm1', 'm2', 'm3']");
    let plan = run(
        "mine.toml",
        &cluster,
        "rehearse mine.toml --seeds 1 --out o --details",
    );
    assert!(plan.contains("OrderedReady"), "{plan}");
    let both = "duration = '90s'\nworkload.clients.rate = '5/s'\n[[step]]\nat = '1s'\ndelete-pod = 'r1,m1'\nhow = 'force'";
    let result = run(
        "both.toml",
        both,
        "run both.toml --cluster o/after/cluster.toml --format json",
    );
    let result: Value = serde_json::from_str(&result).unwrap();
    assert!(
        result["runs"][0]["coverage_gap_ms"]
            .as_f64()
            .is_some_and(|ms| ms < 60_000.0),
        "{result:#}"
    );
}
