//! A run that proves less than it seems to does not pass, and a verdict uses the true cause.

use redrill::{Drill, DrillOutcome, Outcome};

const START: &str = "duration = '6s'\nworkload.clients = { count = 1, rate = '30/s' }";
const LIMIT: &str = "expect.write-gap = 'max < 60s'";

fn run(text: &str) -> Outcome {
    let drill = Drill::parse(text).unwrap_or_else(|error| panic!("{error}"));
    drill.simulate(&|_| ()).unwrap()
}

/// `harmless` has the same features, but nothing that weakens the run.
fn assert_is_caveat(word: &str, keys: &str, harmless: &str) {
    let outcome = run(&format!("{START}\n{keys}"));
    assert_eq!(
        outcome.summary.outcome,
        DrillOutcome::Inconclusive,
        "{word}: {outcome}"
    );
    let line = format!("accept = [\"{word}\"]");
    let text = outcome
        .to_string()
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    assert!(text.contains(&line), "{text}");
    assert!(
        outcome.summary.junit().unwrap().contains("<error"),
        "{word}"
    );
    run(&format!("{line}\n{START}\n{keys}")).assert_valid();
    run(&format!("{START}\n{harmless}")).assert_valid();
}

#[test]
fn what_a_run_has_not_simulated_keeps_it_from_passing() {
    let keys = "step = [{ at = '1s', run = 'KEYS x*', on = 'm1' }]";
    assert_is_caveat("command-cost", &format!("{keys}\ndata.size = '1GB'"), keys);
    let data = |size| format!("config.maxmemory = '100mb'\ndata.size = '{size}'");
    assert_is_caveat("data-above-maxmemory", &data("1GB"), &data("10MB"));
    for step in [
        "run = 'CONFIG SET hz 10 maxmemory 100mb'",
        "edit-config = 'maxmemory 100mb'",
    ] {
        let data =
            |size| format!("data.size = '{size}'\nstep = [{{ at = '1s', {step}, on = 'm1' }}]");
        assert_is_caveat("data-above-maxmemory", &data("1GB"), &data("10MB"));
    }
    let script = |body| {
        format!(
            "data.size = '1GB'\nstep = [{{ at = '1s', on = 'm1', run = \'\'\'EVAL \"{body}\" 0\'\'\' }}]"
        )
    };
    assert_is_caveat(
        "command-cost",
        &script("return redis.call('keys', 'x*')"),
        &script("return #KEYS"),
    );
    let cut = |length| format!("step = [{{ at = '1s', cut = 'r1', for = '{length}' }}]");
    assert_is_caveat("short-faults", &cut("60s"), &cut("2s"));
    let each = |more| {
        format!(
            "cluster.replicas-per-master = 0\nstep = [{{ each = 'replicas', then = '1s', crash = 'each'{more} }}]"
        )
    };
    assert_is_caveat("skipped-steps", &each(""), &each(", optional = true"));
    let crash =
        |more| format!("config.appendonly = 'yes'\nstep = [{{ at = '1s', crash = 'm1'{more} }}]");
    assert_is_caveat("open-outages", &crash(""), &crash(", restart-after = '1s'"));
    assert_is_caveat("unknown-server", "runs-on = 'Amazon MemoryDB'", "");
}

#[test]
fn what_may_differ_in_the_real_cluster_weakens_only_a_limit() {
    for (word, keys) in [
        ("ignored-settings", "config.maxmemory-clients = '1mb'"),
        (
            "ignored-settings",
            "step = [{ at = '1s', run = 'config set replica-read-only no', on = 'r1' }]",
        ),
        (
            "pod-features",
            "supervisor = { kind = 'statefulset', not-simulated = ['operator'] }",
        ),
        (
            "unknown-node-timeout",
            "config.cluster-node-timeout = 'unknown'",
        ),
        ("unknown-values", "config.appendonly = 'unknown'"),
    ] {
        assert_is_caveat(word, &format!("{keys}\n{LIMIT}"), keys);
    }
    run(&format!(
        "{START}\n{LIMIT}\nconfig = {{ logfile = 'redis.log', io-threads = 4, tcp-keepalive = 60 }}"
    ))
    .assert_valid();
    let no_loss = "expect.lost-acked-writes = 'max == 0'";
    assert_is_caveat(
        "unchecked-writes",
        &format!("{no_loss}\nworkload.writes = 0"),
        no_loss,
    );
}

#[test]
fn a_request_that_the_master_never_answers_excuses_no_failover() {
    for (sleep, passes) in [("10", false), ("0.5", true)] {
        let outcome = run(&format!(
            "engine = 'valkey-9.1'\nconfig.cluster-node-timeout = 3000\nstep = [
             {{ at = '5s', run = 'DEBUG SLEEP {sleep}', on = 'm1', expect = 'no-failover' }},
             {{ then = '100ms', run = 'CLUSTER FAILOVER', on = 'r1' }}]"
        ));
        assert_eq!(
            outcome.summary.runs[0]
                .measures
                .as_ref()
                .unwrap()
                .failovers
                .len(),
            1
        );
        assert_eq!(outcome.passed(), passes, "{outcome}");
    }
}

#[test]
fn a_failover_is_judged_by_the_node_timeout_that_the_nodes_have_loaded() {
    let outcome = run(
        "config.appendonly = 'yes'\nexpect.false-failovers = 'max == 0'\nstep = [
        { at = '1s', edit-config = 'cluster-node-timeout 2000', on = 'all' },
        { at = '2s', restart = 'all', expect = 'any' },
        { at = '30s', stall = 'm1', for = '8s', expect = 'failover' }]",
    );
    outcome.assert_valid();
}
