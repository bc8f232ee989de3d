//! Each kind of cause has a drill in which the referee confirms it. Random drills rarely have some.

use std::collections::BTreeSet;

use redrill_reports::measures::Because;

use crate::case::Case;
use crate::causes::{Finding, check};
use crate::run::Run;

/// The keys of a drill, and its steps before the crash of m1.
const DRILLS: &[(Because, &str, &str)] = &[
    (
        Because::NoFailover,
        "config.cluster-replica-no-failover = 'yes'",
        "",
    ),
    (Because::NoReplica, "cluster.replicas-per-master = 0", ""),
    (
        Because::NodeTimeout,
        "config.m2.cluster-node-timeout = 5000",
        "",
    ),
    (Because::NoQuorum, "", "{ at = '5s', crash = 'm2' },"),
    (Because::ReplicaAbsent, "", "{ at = '1s', cut = 'r1' },"),
    (
        Because::ValidityFactor,
        "",
        "{ at = '4s', crash = 'r1', restart-after = '2s' },",
    ),
    (
        Because::Forgotten,
        "",
        "{ at = '5100ms', run = 'CLUSTER FORGET {id:m1}', on = 'm2' },",
    ),
    (
        Because::Loading,
        "data = { size = '1GB', load-speed = '100MB/s', save-speed = '1GB/s' }\nconfig.repl-diskless-sync-delay = 0\nconfig.replica-lazy-flush = 'yes'",
        "{ at = '1s', resync = 'r1' },",
    ),
    (
        Because::NewNodeId,
        "",
        "{ at = '1s', crash = 'm1', disk = 'empty', restart-after = '10ms' },",
    ),
    (
        Because::NotReplicated,
        "",
        "{ at = '3s', partition = ['m1', 'r1'] },",
    ),
    (
        Because::NotPersisted,
        "",
        "{ at = '1s', crash = 'm2', restart-after = '10ms' },",
    ),
    (
        Because::TooEarly,
        "",
        "{ at = '1s', stall = 'm2', for = '1050ms' },",
    ),
    (
        Because::MinReplicas,
        "config.min-replicas-to-write = 1",
        "{ at = '1s', crash = 'r2' },",
    ),
    (
        Because::Maxmemory,
        "",
        "{ at = '1s', run = 'CONFIG SET maxmemory 1', on = 'm2' },",
    ),
    (
        Because::DiskFailed,
        "config.appendonly = 'yes'",
        "{ at = '1s', fill-disk = 'm2', for = '3s' },",
    ),
    (
        Because::ElectionRetry,
        "",
        "{ after = 'Start of election', block = { from = 'r1', to = 'm2' }, for = '2500ms' },",
    ),
    (
        Because::ReplicaMigration,
        "cluster.replicas-per-master = 2",
        "{ at = '0s', crash = ['r2a', 'r2b', 'r3a'] }, { at = '8s', run = 'CLUSTER REPLICATE {id:m3}', on = 'r1a' },",
    ),
];

#[test]
#[ignore = "slow"]
fn a_run_confirms_each_kind_of_cause() {
    let mut confirmed = BTreeSet::new();
    for (cause, keys, first_steps) in DRILLS {
        // A replica migrates only after its new master has been an orphan for 5 s.
        let at = if *cause == Because::ReplicaMigration {
            "9s"
        } else {
            "5s"
        };
        let crash = format!("{{ at = '{at}', crash = 'm1', restart-after = '12s' }}");
        let text = format!(
            "config.cluster-node-timeout = 1000\nduration = '24s'\n{keys}\nstep = [{first_steps} {crash}]"
        );
        let run = Run::new(&Case::written(&text));
        let findings = check(&run);
        let with = |wanted| {
            findings
                .iter()
                .filter(move |(_, finding)| *finding == wanted)
                .map(|(cause, _)| *cause)
        };
        assert!(
            with(Finding::Confirmed).any(|found| found == *cause)
                && with(Finding::Refuted).count() == 0,
            "{cause:?}: {findings:?}\n{}",
            run.outcome
        );
        confirmed.extend(with(Finding::Confirmed));
    }
    // `Other` is the last one.
    assert_eq!(
        confirmed.len(),
        Because::Other as usize,
        "a cause lacks its drill; these have one: {confirmed:?}"
    );
}
