//! The plans of random clusters: on built-in nodes, and as a script against real servers, with a mishap.
//!
//! `PLAN_SEEDS=0..20` tries more clusters, of up to 30 nodes. `PLAN_SERVER` names another server, and
//! `PLAN_ENGINE` the engine of the clusters.

mod clusters;
mod faults;
mod fit;
#[cfg(unix)]
mod functions;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod interruptions;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod logins;
mod mishaps;
mod operator;
#[cfg(unix)]
mod staged;

use std::path::Path;

use redrill_reports::rehearsal::{Rehearsal, Stop};
use redrill_testing::Generated;

use crate::support::installed::needs;
use crate::support::{assert_passes_shellcheck, one_line, redrill};
use mishaps::Mishap;
use operator::Operator;

/// Runs a check for each cluster. A failure does not keep the others from running.
fn for_each_cluster([part, test]: [&str; 2], few: &[u64], check: fn(u64, &str) -> String) {
    let generated = Generated {
        part,
        prefix: "PLAN",
        test,
    };
    let results = generated
        .seeds(few.iter().copied())
        .into_iter()
        .map(|seed| {
            // The sample is small, so that it is quick.
            let usual = if few.contains(&seed) { 7 } else { 30 };
            let most_nodes =
                std::env::var("PLAN_NODES").map_or(usual, |text| text.parse().unwrap());
            let result =
                std::panic::catch_unwind(|| check(seed, &clusters::random(seed, most_nodes)));
            if let Ok(tried) = &result {
                eprintln!("seed {seed}: {tried}");
            }
            (
                seed,
                result.is_err().then(|| "a check has failed".to_owned()),
            )
        });
    generated.assert_only_listed_fail(results);
}

/// The result, and what was printed.
fn rehearse(folder: &Path, arguments: &[&str]) -> (Rehearsal, String) {
    let done = redrill(
        folder,
        &[
            &["rehearse", "--details", "--jobs", "1", "--seeds", "1"],
            arguments,
        ]
        .concat(),
    );
    // In a damaged cluster, the result of a failure can be unknown. It still gets a plan.
    // So does one that shows the known bug redis-15472.
    let text = one_line(&done.out);
    let is_known = done.code == 102
        && !text.contains(", valkey-")
        && text.contains("replicates a node that is no master");
    let is_missed = done.code == 100 && arguments.contains(&"--expect");
    assert!(
        [0, 103].contains(&done.code) || is_known || is_missed,
        "{}{}",
        done.out,
        done.err
    );
    assert!(!text.contains("invalid drill"), "{}", done.out);
    let out = arguments[arguments.iter().position(|it| *it == "--out").unwrap() + 1];
    let json = std::fs::read_to_string(folder.join(out).join("rehearsal.json")).unwrap();
    (Rehearsal::read(&json).unwrap(), done.out)
}

fn planned(cluster: &str) -> (Rehearsal, String, tempfile::TempDir) {
    planned_with(cluster, &[])
}

fn planned_with(cluster: &str, options: &[&str]) -> (Rehearsal, String, tempfile::TempDir) {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("mine.toml"), cluster).unwrap();
    let (rehearsal, out) = rehearse(
        folder.path(),
        &[&["mine.toml", "--out", "o"], options].concat(),
    );
    (rehearsal, out, folder)
}

fn script(folder: &tempfile::TempDir) -> String {
    std::fs::read_to_string(folder.path().join("o/plan.sh")).unwrap()
}

fn server() -> String {
    std::env::var("PLAN_SERVER").unwrap_or_else(|_| "redis-server".to_owned())
}

fn operator(folder: &tempfile::TempDir) -> Operator {
    let cluster = std::fs::read_to_string(folder.path().join("o/plan/cluster.toml")).unwrap();
    Operator::new(&cluster, &script(folder), &server())
}

fn in_words(rehearsal: &Rehearsal) -> String {
    let plan = rehearsal.plan.as_ref().unwrap();
    let serious = |all: &[redrill_reports::rehearsal::Rehearsed]| {
        all.iter()
            .filter(|it| it.result.effect.is_serious())
            .count()
    };
    let titles = Vec::from_iter(plan.changes.iter().map(|it| &it.title));
    let (nodes, before, after) = (
        rehearsal.nodes.len(),
        serious(&rehearsal.failures),
        serious(&plan.failures),
    );
    let risks: Vec<_> = plan.risks.iter().map(|risk| risk.sentences()).collect();
    format!(
        "{nodes} nodes, serious {before} -> {after}, plan {titles:?}, {risks:?}, rejected {:?}",
        plan.rejected
    )
}

/// Runs the plan from its files, and returns that run.
#[track_caller]
fn applied_without_loss(folder: &Path, out: &str) -> serde_json::Value {
    // The search has only seen the seeds 0 and 1.
    let command = [
        "run",
        "o/plan/apply.toml",
        "--seed",
        "7",
        "--format",
        "json",
    ];
    let mut result: serde_json::Value =
        serde_json::from_str(&redrill(folder, &command).out).unwrap();
    let run = result["runs"][0].take();
    assert_eq!(
        (&run["verdict"], &run["lost_acked_writes"]),
        (&"valid".into(), &0.into()),
        "{out}{}",
        run["unknowns"]
    );
    run
}

#[test]
fn a_plan_runs_from_its_files_and_loses_no_key() {
    let seeds = &[0, 1, 2][..redrill_testing::short_or_long(1, 3)];
    for_each_cluster(
        ["plans", "--test slow a_plan_runs_from"],
        seeds,
        |seed, cluster| {
            let (rehearsal, out, folder) = planned(cluster);
            assert!(
                out.lines()
                    .all(|it| it.chars().count() <= 80 || it.contains("MYID")),
                "{out}"
            );
            let plan = rehearsal.plan.as_ref().unwrap();
            let is_down =
                |it: &redrill_reports::rehearsal::Rehearsed| it.result.effect.stop.stays_down();
            let left = if plan.changes.is_empty() {
                &rehearsal.failures
            } else {
                &plan.failures
            };
            let was_down = rehearsal
                .wrong_now
                .iter()
                .any(|it| it.starts_with("The cluster is down"));
            let names_repair =
                was_down && one_line(&out).contains("Repair it with `redrill incident`");
            assert!(
                (!left.iter().any(is_down) || !rehearsal.on_the_day.is_empty() || names_repair)
                    && rehearsal
                        .on_the_day
                        .iter()
                        .all(|it| !it.advice.commands.is_empty()),
                "no way out:\n{out}"
            );
            if !plan.changes.is_empty() {
                assert_passes_shellcheck(&script(&folder));
                assert!(!plan.cost.contains("shards at once"), "{out}");
                faults::assert_named(seed, &rehearsal, folder.path(), &out);
                let run = applied_without_loss(folder.path(), &out);
                assert!(
                    run["lost_shards"].is_null()
                        || was_down && plan.cost.contains("without its keys"),
                    "{out}"
                );
            }
            in_words(&rehearsal)
        },
    );
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[ignore = "long"]
fn the_printed_plan_keeps_its_promises_on_real_servers() {
    needs!(RedisServer, RedisCli);
    for_each_cluster(
        ["plans-real", "--test slow the_printed_plan"],
        &[3, 6],
        |seed, cluster| {
            let server = server();
            let (rehearsal, out, folder) = if Mishap::needs_cache(seed) {
                planned_with(&clusters::as_cache(cluster), &["--expect", "outage<60s"])
            } else {
                planned(cluster)
            };
            if rehearsal.changes().is_empty() {
                assert!(
                    std::env::var("PLAN_SEEDS").is_ok(),
                    "choose a cluster that needs a plan:\n{out}"
                );
                return in_words(&rehearsal);
            }
            let mishap = Mishap::draw(seed, &rehearsal, &script(&folder));
            let followed = follow(&rehearsal, &out, operator(&folder), &mishap);
            let (real, real_out) = rehearse(
                folder.path(),
                &[
                    "o/after/cluster.toml",
                    "--server",
                    &server,
                    "--no-plan",
                    "--out",
                    "real",
                ],
            );
            promises_hold(
                &rehearsal,
                &real,
                &format!("{out}\non real servers:\n{real_out}"),
            );
            format!(
                "{}, {mishap:?}: {followed}, {} promises",
                in_words(&rehearsal),
                real.failures.len()
            )
        },
    );
}

/// Returns how it has ended, in words.
fn follow(rehearsal: &Rehearsal, out: &str, mut operator: Operator, mishap: &Mishap) -> String {
    let is_down = rehearsal
        .wrong_now
        .iter()
        .any(|it| it.starts_with("The cluster is down"));
    let keys = if is_down { 0 } else { operator.write_keys() };
    assert!(is_down || keys > 0, "{out}");
    let ended = mishap.play(&operator, rehearsal);
    let keys = if is_down { operator.write_keys() } else { keys };
    let out = format!("{out}\n{mishap:?}\n{}", ended.printed);
    let lost = operator.lost_keys();
    assert!(
        lost == 0 || mishap.may_lose_keys(rehearsal) && ended.code != Some(0),
        "{lost} keys are lost:\n{out}"
    );
    if ended.code == Some(0) {
        assert_promised_roles(rehearsal, &out, &operator);
        assert_restart_keeps_promises(rehearsal, &out, &operator, lost);
    }
    format!("exit code {:?}, {lost} of {keys} keys lost", ended.code)
}

fn assert_promised_roles(rehearsal: &Rehearsal, out: &str, operator: &Operator) {
    let plan = rehearsal.plan.as_ref().unwrap();
    let roles = operator.roles();
    for node in plan.nodes.iter().filter(|it| it.state.is_none()) {
        let master = plan
            .nodes
            .iter()
            .find(|it| it.is_master && it.shard == node.shard)
            .filter(|_| !node.is_master);
        let real = roles.iter().find(|it| it["name"] == node.name).unwrap();
        assert_eq!(
            real["replica_of"].as_str(),
            master.map(|it| it.name.as_str()),
            "{}\n{out}",
            node.name
        );
        assert!(
            operator
                .ask(&node.name, "CONFIG GET cluster-replica-no-failover")
                .ends_with("\nno\n"),
            "{out}"
        );
    }
}

/// The settings must survive a restart, and so must the keys if the plan says so. `lost` keys are missing already.
fn assert_restart_keeps_promises(
    rehearsal: &Rehearsal,
    out: &str,
    operator: &Operator,
    lost: usize,
) {
    let plan = rehearsal.plan.as_ref().unwrap();
    let restart = plan
        .failures
        .iter()
        .find(|failure| failure.name.in_drill().ends_with("restarts at once"))
        .unwrap();
    let name = restart.name.in_drill();
    let master = name.split(' ').next().unwrap();
    let crash = format!("crash = '{master}'\nrestart-after = '500ms'");
    if plan.nodes.iter().all(|node| node.state.is_none()) {
        operator.cause(&crash);
    } else {
        operator.cause_and_sleep(&crash);
        let info = operator.ask(master, "CLUSTER INFO");
        assert!(info.contains("cluster_state:ok"), "{info}{out}");
    }
    assert!(
        !out.contains("CONFIG SET appendonly yes")
            || operator
                .ask(master, "INFO persistence")
                .contains("aof_enabled:1"),
        "{out}"
    );
    assert!(
        restart.result.effect.loss.is_grave() || operator.lost_keys() == lost,
        "{out}"
    );
}

/// One seed cannot promise a time to the second: after a split vote, an election is repeated four node-timeouts later.
fn promises_hold(rehearsal: &Rehearsal, real: &Rehearsal, both: &str) {
    const RETRY_MS: f64 = 2.0 * 4.0 * 3000.0;
    let promised = &rehearsal.plan.as_ref().unwrap().failures;
    assert_eq!(promised.len(), real.failures.len(), "{both}");
    for (promised, real) in promised.iter().zip(&real.failures) {
        let (name, mut allowed, real) = (
            real.name.in_drill(),
            promised.result.effect,
            real.result.effect,
        );
        let has_elections = name.starts_with("host") || name.starts_with("zone");
        if let (Stop::Ends { worst_ms, .. }, true) = (&mut allowed.stop, has_elections) {
            *worst_ms += RETRY_MS;
        }
        assert!(
            real.worse_than(allowed).is_empty() && !real.is_incomparable_with(allowed),
            "{name}: {:?}\n{both}",
            real.worse_than(allowed)
        );
    }
}

#[test]
fn no_shard_waits_for_a_replica_so_long_that_one_migrates() {
    let (rehearsal, out, _) = planned(&clusters::random(675, 9));
    let placement = rehearsal
        .changes()
        .iter()
        .find(|change| !change.title.in_drill().starts_with("Set "));
    let commands = &placement.unwrap().commands;
    let last_failover = commands.iter().rposition(|it| it.ends_with("FAILOVER"));
    let first_move = commands.iter().position(|it| it.contains("REPLICATE"));
    assert!(last_failover.unwrap() < first_move.unwrap(), "{out}");
}

#[test]
fn a_failover_waits_until_the_owner_of_a_closed_slot_is_known() {
    let (rehearsal, out, _) = planned(&clusters::random(12, 12));
    let commands = rehearsal.changes()[0].commands.iter().map(String::as_str);
    let steps: Vec<_> = commands.take_while(|line| *line != "}").collect();
    assert!(
        steps.concat().contains("move_slots") && steps[steps.len() - 1].ends_with(" pause 2"),
        "{out}"
    );
}

#[test]
fn the_run_of_a_plan_is_valid_although_a_master_refuses_writes_from_the_start() {
    let cluster = SAME_HOST.replace("replica-of = 'm3'", "replica-of = 'm2'");
    let (_, out, folder) = planned(&format!(
        "{cluster}appendonly = 'yes'\nmin-replicas-to-write = 1"
    ));
    assert!(out.contains("m3 refuses writes"), "{out}");
    applied_without_loss(folder.path(), &out);
}

/// Each shard is on one host, so the plan moves all three replicas. Keys of `[config]` can follow.
const SAME_HOST: &str = "engine = 'redis-7.0'
cluster.node = [
    { name = 'm1', address = '10.0.0.1:6379', slots = '0-5460' },
    { name = 'm2', address = '10.0.0.2:6379', slots = '5461-10922' },
    { name = 'm3', address = '10.0.0.3:6379', slots = '10923-16383' },
    { name = 'r1', address = '10.0.0.1:6380', replica-of = 'm1' },
    { name = 'r2', address = '10.0.0.2:6380', replica-of = 'm2' },
    { name = 'r3', address = '10.0.0.3:6380', replica-of = 'm3' },
]
[config]
cluster-node-timeout = 1000
";

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn a_master_that_dies_while_its_new_replica_copies_keeps_its_keys() {
    needs!(RedisServer, RedisCli);
    let (rehearsal, out, folder) = planned(&format!("{SAME_HOST}appendonly = 'yes'"));
    let window = &rehearsal.plan.as_ref().unwrap().risks[0].windows[0];
    assert!(
        window.effect.stop.stays_down() && !window.effect.loss.is_grave(),
        "{out}"
    );
    let operator = operator(&folder);
    operator.ask("r3", "ACL SETUSER default '-cluster|replicate'");
    operator
        .start("", "")
        .assert(2, "your user may send CLUSTER REPLICATE to r3, but");
    operator.ask("r3", "ACL SETUSER default +@all");
    operator.start("", "--check").assert(0, "0 of ");
    // However slow the script is, the first copy has not ended when its master dies.
    let first = mishaps::moves(&script(&folder)).remove(0);
    operator.ask(&first.to, "CONFIG SET repl-diskless-sync-delay 10000");
    let crash = Mishap::Crash {
        node: first.to,
        after: first.command,
    };
    let followed = follow(&rehearsal, &out, operator, &crash);
    assert!(followed.ends_with(", 0 of 300 keys lost"), "{followed}");
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn a_plan_in_which_a_master_returns_empty_is_never_done() {
    needs!(RedisServer, RedisCli);
    let cache = format!("{SAME_HOST}save = ''");
    let (rehearsal, out, folder) = planned_with(&cache, &["--expect", "outage<60s"]);
    let first = mishaps::moves(&script(&folder)).remove(0);
    let restart = Mishap::EmptyMaster {
        node: first.from,
        after: first.command,
    };
    let followed = follow(&rehearsal, &out, operator(&folder), &restart);
    assert!(
        followed.starts_with("exit code Some(1)") && !followed.contains(" 0 of"),
        "{followed}"
    );
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn a_pasted_repair_promotes_a_replica_only_if_it_has_keys() {
    needs!(RedisServer, RedisCli);
    let cluster = format!("{SAME_HOST}cluster-replica-no-failover = 'yes'");
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("mine.toml"), &cluster).unwrap();
    let (rehearsal, out) = rehearse(folder.path(), &["mine.toml", "--no-plan", "--out", "o"]);
    let repair = rehearsal
        .on_the_day
        .iter()
        .find(|way| way.advice.title == "Promote r1")
        .expect(&out);
    for has_keys in [false, true] {
        let operator = Operator::new(&cluster, "", &server());
        // The first master has the slot of `b`.
        operator.ask("m1", if has_keys { "SET b 1" } else { "PING" });
        operator.sleep(1);
        operator.crash("m1");
        let ended = operator.paste(&repair.advice.commands);
        assert!(ended.says("Keep the master m1 stop"), "{}", ended.printed);
        let asks_for_copy = ended.says("Copy the files of m1");
        assert_eq!(asks_for_copy, has_keys, "{}", ended.printed);
        if has_keys {
            ended.assert(0, "All steps are done")
        } else {
            ended.assert(1, "has no key in slots")
        }
        assert_eq!(operator.ask("r1", "ROLE").starts_with("master"), has_keys);
    }
}
