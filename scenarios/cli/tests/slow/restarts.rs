//! What nodes still have after a restart or a `CLUSTER FORGET`, and how redrill explains the result.

use crate::support::redrill;
use serde_json::Value;

/// Runs a drill and returns its exit code and the measures of its run.
fn run(drill: &str, world: &str) -> (i32, Value) {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("drill.toml"), drill).unwrap();
    let arguments = ["run", "drill.toml", "--world", world, "--format", "json"];
    let done = redrill(folder.path(), &arguments);
    let summary: Value =
        serde_json::from_str(&done.out).unwrap_or_else(|error| panic!("{error}: {}", done.err));
    (done.code, summary["runs"][0].clone())
}

/// The causes and reasons of all lost writes.
fn losses(run: &Value) -> Vec<String> {
    let losses = run["losses"].as_array();
    let words = |loss: &Value| {
        let (cause, why) = (loss["cause"].as_str(), loss["why"].as_str());
        format!("{}: {}", cause.unwrap(), why.unwrap())
    };
    losses.into_iter().flatten().map(words).collect()
}

/// Clients stop at 3 s, so everything is replicated when the steps begin.
fn after_the_load(config: &str, steps: &str) -> String {
    format!(
        "question = \"What is left?\"\nduration = \"30s\"\n\
         [config]\ncluster-node-timeout = 2000\n{config}\n\
         [workload]\nclients = {{ per-master = 1, rate = \"20/s\" }}\n\
         [[step]]\nat = \"3s\"\nload = {{ factor = 0 }}\n{steps}"
    )
}

const REPLICA_RETURNS_ALONE: &str = r#"
[[step]]
at = "4s"
crash = ["m1", "r1"]
[[step]]
at = "5s"
restart = "r1"
"#;

#[test]
fn a_replica_that_returns_empty_is_named_as_the_reason() {
    let drill = after_the_load("cluster-replica-validity-factor = 0", REPLICA_RETURNS_ALONE);
    for world in ["event", "turmoil"] {
        let (_, run) = run(&drill, world);
        let why = "A4: r1 came back without its data and was elected";
        assert_eq!(losses(&run), [why], "{world}");
    }
}

#[test]
fn flushall_is_named_as_the_reason() {
    let flush = "[[step]]\nat = \"4s\"\nrun = \"FLUSHALL\"\non = \"m1\"\n";
    let (_, run) = run(&after_the_load("", flush), "event");
    assert_eq!(losses(&run), ["deleted: a command deleted all keys of m1"]);
    assert_eq!(run["verdict"], "valid");
}

/// `m1` ends at 6 s, under load, and returns before it is replaced.
fn returns_soon(save: &str, how: &str) -> String {
    format!(
        "question = \"What is left?\"\nduration = \"12s\"\n\
         [config]\ncluster-node-timeout = 5000\n{save}\n\
         [workload]\nclients = {{ per-master = 1, rate = \"20/s\" }}\n\
         [[step]]\nat = \"6s\"\ncrash = \"m1\"\nhow = \"{how}\"\nrestart-after = \"1s\""
    )
}

#[test]
fn save_points_decide_what_a_master_has_after_a_restart() {
    const DEFAULT: &str = "save = \"3600 1 300 100 60 10000\"";
    let empty = "A4: m1 came back without its data and was still the master";
    let older = "A4: m1 came back with an older RDB file and was still the master";
    for world in ["event", "turmoil"] {
        let lost = |save, how| losses(&run(&returns_soon(save, how), world).1);
        assert_eq!(lost(DEFAULT, "shutdown"), [""; 0], "{world}");
        assert_eq!(lost(DEFAULT, "kill"), [empty], "{world}");
        assert_eq!(lost("save = \"2 1\"", "kill"), [older], "{world}");
        assert_eq!(lost("", "shutdown"), [empty], "{world}");
    }
}

#[test]
fn a_master_that_loads_its_append_only_file_again_loses_no_write() {
    let drill = "question = \"Is everything in the file?\"\nduration = \"10s\"\n\
                 [config]\nappendonly = \"yes\"\n\
                 [workload]\nclients = { per-master = 1, rate = \"50/s\" }\n\
                 [[step]]\nat = \"5s\"\nrun = \"DEBUG LOADAOF\"\non = \"m1\"";
    for world in ["event", "turmoil"] {
        let (code, run) = run(drill, world);
        assert_eq!((code, losses(&run)), (0, Vec::new()), "{world}: {run}");
    }
}

/// Clients learn only host names, so they must find `m1` at its new address when it leads again.
const HOSTNAMES: &str = r#"
question = "Do clients find a node by its host name?"
duration = "40s"
[config]
cluster-node-timeout = 2000
cluster-announce-hostname = "{node}.redis.example"
cluster-preferred-endpoint-type = "hostname"
[workload]
clients = { per-master = 1, rate = "20/s" }
[[step]]
at = "5s"
crash = "m1"
restart-after = "10s"
address = "new"
expect = "failover"
[[step]]
at = "25s"
run = "CLUSTER FAILOVER"
on = "m1"
expect = "failover"
[expect]
write-gap = "max < 8s"
failed-operations = "max < 10%"
"#;

#[test]
fn clients_find_nodes_by_host_name_at_their_present_address() {
    for world in ["event", "turmoil"] {
        let (code, run) = run(HOSTNAMES, world);
        assert_eq!(
            (code, &run["verdict"]),
            (0, &"valid".into()),
            "{world}: {run}"
        );
    }
}

#[test]
fn a_failed_master_that_others_forget_is_replaced_late_but_legally() {
    let forgetting = [r#"["m2", "m3", "r2", "r3"]"#, r#""m2""#, r#"["m3", "r2"]"#];
    for nodes in &forgetting[..redrill_testing::short_or_long(1, 3)] {
        for at in ["12s", "17s"] {
            let drill = format!(
                "question = \"Is a forgotten master replaced?\"\nduration = \"130s\"\n\
                 [config]\ncluster-node-timeout = 5000\n\
                 cluster-replica-validity-factor = 0\n\
                 [workload]\nclients = {{ per-master = 1, rate = \"2/s\" }}\n\
                 [[step]]\nat = \"10s\"\ncrash = \"m1\"\n\
                 [[step]]\nat = \"{at}\"\nrun = \"CLUSTER FORGET {{id:m1}}\"\non = {nodes}"
            );
            let (code, run) = run(&drill, "event");
            let failovers = run["failovers"].as_array().unwrap().len();
            assert_eq!(
                (run["verdict"].as_str(), failovers),
                (Some("valid"), 1),
                "{nodes} {at}: {code} {run}"
            );
        }
    }
}

/// After its restart, `m1` has a new id and an empty node table.
#[test]
fn a_master_that_loses_its_files_needs_a_failover_although_it_was_only_down_for_a_moment() {
    let lost = "[[step]]\nat = \"4s\"\ncrash = \"m1\"\ndisk = \"empty\"\nrestart-after = \"500ms\"";
    let drill = format!("engine = \"valkey-9.1\"\n{}", after_the_load("", lost));
    let (_, run) = run(&drill, "event");
    assert_eq!(run["verdict"], "valid", "{run}");
    assert_eq!(run["failovers"][0]["false"], false, "{run}");
}
