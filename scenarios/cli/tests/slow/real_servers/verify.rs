//! `redrill verify`.

use serde_json::Value;

use super::{Drill, KILL};
use crate::support::installed::needs;
use crate::support::{Done, redrill};

fn verify(drill: &Drill, options: &str) -> Done {
    let command = format!("verify {options}");
    redrill(drill.0.path(), &Vec::from_iter(command.split(' ')))
}

#[test]
fn the_built_in_nodes_of_another_engine_differ_only_in_the_phases_that_this_engine_changed() {
    needs!(RedisServer);
    let options = "d.toml --set engine=valkey-9.1 --server valkey-9.1=redis-server --seeds 8";
    let done = verify(&Drill::new(KILL), &format!("{options} --format json"));
    assert_eq!(done.code, 100, "{}{}", done.out, done.err);
    let comparison: Value = serde_json::from_str(&done.out).unwrap();
    let mut rows = comparison["rows"].as_array().unwrap().iter();
    let mut differs = |name: &str| rows.find(|it| it["name"] == name).unwrap()["differs"] == true;
    assert!(!differs("detection-time") && differs("election-delay"));
    assert!(!differs("r1 replaced m1"));
}

#[test]
fn too_few_seeds_are_no_agreement() {
    needs!(RedisServer);
    let done = verify(&Drill::new(KILL), "d.toml --server redis-server --seeds 1");
    assert_eq!(done.code, 103, "{}", done.err);
    assert!(done.out.starts_with("INCONCLUSIVE  it takes 8 seeds"));
    assert!(done.out.lines().all(|line| line.chars().count() <= 80));
}

#[test]
fn a_master_that_shuts_down_waits_for_its_replica_as_long_as_a_real_one() {
    needs!(RedisServer);
    let step = "[[step]]\nat = \"1s\"\njitter = \"1s\"\ncrash = \"m1\"\nhow = \"shutdown\"\nrestart-after = \"1ms\"\n";
    let options = "--set cluster.masters=1 --set duration=3s --set workload.clients.rate=100/s";
    let done = verify(
        &Drill::new(step),
        &format!("d.toml --server redis-server {options}"),
    );
    assert!(done.out.starts_with("AGREE"), "{}{}", done.out, done.err);
    assert_eq!(done.code, 0);
}

#[test]
fn an_interrupted_verification_does_not_agree() {
    needs!(RedisServer);
    let servers = redrill::RealServers::default().server("redis-server");
    let drill = redrill::Drill::from_file_on("kill-master", &[], servers.unwrap()).unwrap();
    let stopped = redrill_operate::verify::Comparison::of(&drill, 0..8, 1, &true.into());
    let mut comparison = stopped.unwrap();
    (comparison.real_runs, comparison.built_in_runs) = (8, 8);
    assert!(comparison.interrupted && !comparison.is_conclusive());
}
