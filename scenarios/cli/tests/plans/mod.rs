//! The plans of random clusters: on built-in nodes, and typed into a shell against real servers.
//!
//! `PLAN_SEEDS=0..20` tries more clusters, of up to 30 nodes. `PLAN_SERVER` names another server of Redis.

mod clusters;
mod operator;

use std::ops::Range;
use std::path::Path;

use redrill::reports::rehearsal::{Rehearsal, Stop};

use crate::support::redrill;
use operator::{Operator, printed_commands};

/// Runs a check for each cluster. A failure does not keep the others from running.
fn for_each_cluster(test: &str, few: &[u64], check: fn(&str) -> String) {
    let many = std::env::var("PLAN_SEEDS").ok().map(|it| {
        let (first, end) = it.split_once("..").unwrap();
        Vec::from_iter::<Range<u64>>(first.parse().unwrap()..end.parse().unwrap())
    });
    let most_nodes = std::env::var("PLAN_NODES")
        .map_or(if many.is_some() { 30 } else { 7 }, |it| {
            it.parse().unwrap()
        });
    let failed = many.unwrap_or_else(|| few.to_vec()).into_iter().filter_map(|seed| {
        let result = std::panic::catch_unwind(|| check(&clusters::random(seed, most_nodes)));
        #[expect(clippy::print_stdout, reason = "`--nocapture` shows what was tried")]
        result.as_ref().into_iter().for_each(|it| println!("seed {seed}: {it}"));
        let repeat = format!("PLAN_NODES={most_nodes} PLAN_SEEDS={seed}..{} cargo test -p redrill-cli --test main {test}", seed + 1);
        result.is_err().then_some(repeat)
    });
    let failed = Vec::from_iter(failed);
    assert!(failed.is_empty(), "repeat with\n{}", failed.join("\n"));
}

/// The result, and what was printed.
fn rehearse(folder: &Path, arguments: &[&str]) -> (Rehearsal, String) {
    let done = redrill(
        folder,
        &[&["rehearse", "--jobs", "1", "--seeds", "1"], arguments].concat(),
    );
    assert_eq!(done.code, 0, "{}{}", done.out, done.err);
    let out = arguments[arguments.iter().position(|it| *it == "--out").unwrap() + 1];
    let json = std::fs::read_to_string(folder.join(out).join("rehearsal.json")).unwrap();
    (Rehearsal::read(&json).unwrap(), done.out)
}

fn planned(cluster: &str) -> (Rehearsal, String, tempfile::TempDir) {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("mine.toml"), cluster).unwrap();
    let (rehearsal, out) = rehearse(folder.path(), &["mine.toml", "--out", "o"]);
    (rehearsal, out, folder)
}

fn in_words(rehearsal: &Rehearsal) -> String {
    let plan = rehearsal.plan.as_ref().unwrap();
    let serious = |all: &[redrill::reports::rehearsal::Rehearsed]| {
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
    format!(
        "{nodes} nodes, serious {before} -> {after}, plan {titles:?}, rejected {:?}",
        plan.rejected
    )
}

#[test]
fn a_plan_runs_from_its_files_and_loses_no_key() {
    let seeds = &[0, 1, 2][..crate::support::short_or_long(1, 3)];
    for_each_cluster("a_plan_runs_from", seeds, |cluster| {
        let (rehearsal, out, folder) = planned(cluster);
        assert!(
            out.lines()
                .all(|it| it.chars().count() <= 80 || it.contains("MYID")),
            "{out}"
        );
        let plan = rehearsal.plan.as_ref().unwrap();
        let is_down =
            |it: &redrill::reports::rehearsal::Rehearsed| it.result.effect.stop.stays_down();
        let left = if plan.changes.is_empty() {
            &rehearsal.failures
        } else {
            &plan.failures
        };
        assert!(
            (!left.iter().any(is_down) || !rehearsal.on_the_day.is_empty())
                && rehearsal
                    .on_the_day
                    .iter()
                    .all(|it| !it.advice.commands.is_empty()),
            "no way out:\n{out}"
        );
        if !plan.changes.is_empty() {
            // The search has only seen the seeds 0 and 1.
            let done = redrill(
                folder.path(),
                &[
                    "run",
                    "o/plan/apply.toml",
                    "--seed",
                    "7",
                    "--format",
                    "json",
                ],
            );
            let run = &serde_json::from_str::<serde_json::Value>(&done.out).unwrap()["runs"][0];
            let was_down = rehearsal
                .wrong_now
                .iter()
                .any(|it| it.starts_with("The cluster is down"));
            assert_eq!(
                (&run["verdict"], &run["lost_acked_writes"]),
                (&"valid".into(), &0.into()),
                "{out}{}",
                run["unknowns"]
            );
            assert!(
                run["lost_shards"].is_null() || was_down && plan.cost.contains("without its keys"),
                "{out}"
            );
        }
        in_words(&rehearsal)
    });
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn the_printed_plan_keeps_its_promises_on_real_servers() {
    for_each_cluster("the_printed_plan", &[3], |cluster| {
        let server = std::env::var("PLAN_SERVER").unwrap_or_else(|_| "redis-server".to_owned());
        let (rehearsal, out, folder) = planned(cluster);
        if rehearsal.changes().is_empty() {
            assert!(
                std::env::var("PLAN_SEEDS").is_ok(),
                "choose a cluster that needs a plan:\n{out}"
            );
            return in_words(&rehearsal);
        }
        let read = |file: &str| std::fs::read_to_string(folder.path().join(file)).unwrap();
        let keys = follow(
            &rehearsal,
            &out,
            Operator::new(&read("o/plan/cluster.toml"), &server),
        );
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
            "{}, {keys} keys kept, {} promises",
            in_words(&rehearsal),
            real.failures.len()
        )
    });
}

/// Returns the number of keys that the cluster had.
fn follow(rehearsal: &Rehearsal, out: &str, mut operator: Operator) -> usize {
    let plan = rehearsal.plan.as_ref().unwrap();
    let is_down = rehearsal
        .wrong_now
        .iter()
        .any(|it| it.starts_with("The cluster is down"));
    let keys = if is_down { 0 } else { operator.write_keys() };
    let printed = operator.follow(&printed_commands(out));
    assert!(
        !printed.contains("ERR") && (is_down || keys > 0),
        "{out}\n{printed}"
    );
    let keys = if is_down { operator.write_keys() } else { keys };
    assert_eq!(operator.lost_keys(), 0, "{out}");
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
    }
    // The settings must survive a restart, and so must the keys if the plan says so.
    let restart = plan
        .failures
        .iter()
        .find(|it| it.name.ends_with("restarts at once"))
        .unwrap();
    let master = restart.name.split(' ').next().unwrap();
    operator.cause(&format!("crash = '{master}'\nrestart-after = '500ms'"));
    assert!(
        !out.contains("CONFIG SET appendonly yes")
            || operator.setting(master, "appendonly") == "yes",
        "{out}"
    );
    assert!(
        restart.result.effect.loss.is_grave() || operator.lost_keys() == 0,
        "{out}"
    );
    keys
}

/// One seed cannot promise a time to the second: after a split vote, an election is repeated four node-timeouts later.
fn promises_hold(rehearsal: &Rehearsal, real: &Rehearsal, both: &str) {
    const RETRY_MS: f64 = 2.0 * 4.0 * 3000.0;
    let promised = &rehearsal.plan.as_ref().unwrap().failures;
    assert_eq!(promised.len(), real.failures.len(), "{both}");
    for (promised, real) in promised.iter().zip(&real.failures) {
        let (name, mut allowed, real) = (&real.name, promised.result.effect, real.result.effect);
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
    let commands = &rehearsal.changes()[0].commands;
    let last_failover = commands.iter().rposition(|it| it.ends_with("FAILOVER"));
    let first_move = commands.iter().position(|it| it.contains("REPLICATE"));
    assert!(last_failover.unwrap() < first_move.unwrap(), "{out}");
}

#[test]
fn a_failover_waits_until_the_owner_of_a_closed_slot_is_known() {
    let (rehearsal, out, _) = planned(&clusters::random(12, 12));
    let commands = &rehearsal.changes()[0].commands;
    assert!(
        commands[0].contains("--cluster fix") && commands[1] == "sleep 2",
        "{out}"
    );
}
