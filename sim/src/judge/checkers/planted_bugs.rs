//! Tests that every checker finds what it is there for.
//!
//! The nodes have bugs that can be switched on ([`Bug`]). For each bug, a simulated run must break
//! the expected invariant. The same run without the bug must be valid.

use redrill_node::Bug;

use super::{Findings, Invariant, Verdict, check};
use crate::scenario::samples::{SECOND, after, at, cluster, kill_master, named};
use crate::scenario::{CrashKind, Latency, NodeChange, Scenario, Step, StepAction};
use crate::{WorldKind, run};

const SEEDS: std::ops::Range<u64> = 0..4;

fn findings(scenario: &Scenario, seed: u64) -> Findings {
    let world: WorldKind = "event".parse().expect("the event world");
    let run = run(scenario, seed, world).expect("a run to its end");
    check(&run.trace)
}

/// Runs a scenario with and without a bug. With the bug, `code` must be broken for some of the
/// seeds, and otherwise only `consequences` may be. Without the bug, nothing may be broken.
#[track_caller]
fn assert_caught(bug: Bug, code: Invariant, consequences: &[Invariant], scenario: &Scenario) {
    assert_caught_within(SEEDS, bug, code, consequences, scenario);
}

#[track_caller]
fn assert_caught_within(
    seeds: std::ops::Range<u64>,
    bug: Bug,
    code: Invariant,
    consequences: &[Invariant],
    scenario: &Scenario,
) {
    let mut broken = scenario.clone();
    broken.config.bugs = vec![bug];
    let mut caught = 0;
    for seed in seeds {
        let without = findings(scenario, seed);
        assert_eq!(
            without.verdict(),
            Verdict::Valid,
            "seed {seed} without {bug:?}: {:#?}{:#?}",
            without.violations,
            without.unknowns
        );
        let with = findings(&broken, seed);
        caught += usize::from(with.broken().contains(&code));
        for violation in &with.violations {
            assert!(
                violation.code == code || consequences.contains(&violation.code),
                "seed {seed} with {bug:?}: {violation:#?}"
            );
        }
    }
    assert!(caught > 0, "{bug:?} was never caught by {code}");
}

fn with_steps(steps: Vec<Step>, duration_s: u64) -> Scenario {
    Scenario {
        steps,
        duration_us: duration_s * SECOND,
        ..cluster(3, 1)
    }
}

fn crash(name: &str, how: CrashKind, restart_after_ms: u64) -> StepAction {
    StepAction::Crash {
        target: named(name),
        how,
        restart_after_us: Some(restart_after_ms * 1000),
        change: NodeChange::default(),
    }
}

fn isolate(names: &[&str]) -> StepAction {
    StepAction::Isolate {
        targets: names.iter().map(|name| named(name)).collect(),
        port: None,
    }
}

/// `m1` crashes. As soon as `r1` has won the election, the voter `m2` is killed and started again.
fn voter_restarts() -> Scenario {
    let kill = at(2 * SECOND, None, crash("m1", CrashKind::Kill, 12_000));
    let restart = after("failover election won", crash("m2", CrashKind::Kill, 300));
    with_steps(vec![kill, restart], 16)
}

/// A voter with a slow disk loses power at the moment in which it votes.
fn voter_loses_power() -> Scenario {
    let kill = at(2 * SECOND, None, crash("m1", CrashKind::Kill, 16_000));
    let dark = after(
        "failover auth granted",
        crash("m2", CrashKind::PowerOff, 1000),
    );
    let mut scenario = with_steps(vec![kill, dark], 22);
    scenario.disk.fsync = Latency::Constant { value_us: 20_000.0 };
    scenario
}

#[test]
fn a_voter_that_forgets_its_votes_breaks_v1() {
    assert_caught(Bug::ForgetsVotes, Invariant::V1, &[], &voter_restarts());
}

#[test]
fn a_voter_that_grants_everything_breaks_v1() {
    // Two shards hold an election at the same time. The latency is so high that both use the same
    // epoch.
    let kills = ["m1", "m2"]
        .map(|name| at(2 * SECOND, None, crash(name, CrashKind::Kill, 16_000)))
        .to_vec();
    let mut scenario = Scenario {
        steps: kills,
        duration_us: 24 * SECOND,
        ..cluster(5, 1)
    };
    let far = Latency::Constant {
        value_us: 150_000.0,
    };
    scenario.network.between_zones = far;
    scenario.network.within_zone = far;
    for client in &mut scenario.workload.clients {
        client.timeout_us = SECOND;
        client.hedge_us = None;
    }
    // This happens with about two seeds of five.
    assert_caught_within(
        0..12,
        Bug::VotesTwice,
        Invariant::V1,
        &[Invariant::V2, Invariant::V4, Invariant::S],
        &scenario,
    );
}

#[test]
fn a_candidate_that_wins_without_a_quorum_breaks_v2() {
    let mut scenario = kill_master();
    scenario.network.between_zones = Latency::Uniform {
        low_us: 500.0,
        high_us: 5000.0,
    };
    assert_caught(Bug::WinsShortOfQuorum, Invariant::V2, &[], &scenario);
}

#[test]
fn a_voter_that_skips_the_slot_epochs_breaks_v3() {
    // r1 misses that m1 has a new epoch, and m1 crashes before it can send it.
    let bump = StepAction::Run {
        command: "CLUSTER BUMPEPOCH".into(),
        on: named("m1"),
    };
    let steps = vec![
        at(2 * SECOND, Some(5 * SECOND), isolate(&["r1"])),
        at(4 * SECOND, None, bump),
        at(6_900_000, None, crash("m1", CrashKind::Kill, 12_000)),
    ];
    assert_caught(
        Bug::NoSlotEpochCheck,
        Invariant::V3,
        &[],
        &with_steps(steps, 22),
    );
}

#[test]
fn a_node_that_forgets_its_epoch_breaks_v4() {
    let steps = vec![at(2 * SECOND, None, crash("m2", CrashKind::Kill, 300))];
    assert_caught(
        Bug::ForgetsEpoch,
        Invariant::V4,
        &[],
        &with_steps(steps, 10),
    );
}

#[test]
fn masters_that_keep_a_common_epoch_break_v4() {
    let mut scenario = with_steps(Vec::new(), 10);
    scenario.cluster.nodes[1].config_epoch = scenario.cluster.nodes[0].config_epoch;
    assert_caught(Bug::NoCollisionHandling, Invariant::V4, &[], &scenario);
}

#[test]
fn a_node_that_needs_no_quorum_for_fail_breaks_f() {
    assert_caught(Bug::FailsShortOfQuorum, Invariant::F, &[], &kill_master());
}

#[test]
fn reports_that_never_expire_break_f() {
    // m2 reports m1 and is cut off. Much later m1 crashes, and only m3 can report it.
    let groups = vec![vec![named("m1")], vec![named("m2")]];
    let steps = vec![
        at(
            2 * SECOND,
            Some(7 * SECOND),
            StepAction::Partition { groups, port: None },
        ),
        at(7 * SECOND, Some(20 * SECOND), isolate(&["m2", "r2"])),
        at(14 * SECOND, None, crash("m1", CrashKind::Kill, 12_000)),
    ];
    assert_caught(
        Bug::ReportsNeverExpire,
        Invariant::F,
        &[],
        &with_steps(steps, 30),
    );
}

#[test]
fn a_node_that_serves_in_state_fail_breaks_w() {
    assert_caught(Bug::ServesWhileFailed, Invariant::W, &[], &kill_master());
}

#[test]
fn a_master_without_a_restart_delay_breaks_w() {
    let steps = vec![at(2 * SECOND, None, crash("m2", CrashKind::Kill, 300))];
    assert_caught(
        Bug::NoRestartDelay,
        Invariant::W,
        &[],
        &with_steps(steps, 10),
    );
}

#[test]
fn a_view_that_believes_older_claims_breaks_s() {
    let consequences = [Invariant::C, Invariant::D, Invariant::L, Invariant::V4];
    assert_caught(
        Bug::RebindsToOlderEpoch,
        Invariant::S,
        &consequences,
        &kill_master(),
    );
}

#[test]
fn views_that_never_change_break_c() {
    let consequences = [Invariant::S, Invariant::L, Invariant::D];
    for has_exam in [true, false] {
        let scenario = Scenario {
            has_exam,
            ..kill_master()
        };
        assert_caught_within(
            0..2,
            Bug::IgnoresClaims,
            Invariant::C,
            &consequences,
            &scenario,
        );
    }
}

#[test]
fn a_replica_that_never_starts_an_election_breaks_l() {
    let scenario = Scenario {
        has_exam: true,
        ..with_steps(vec![harmless_step()], 5)
    };
    assert_caught(Bug::NeverElects, Invariant::L, &[], &scenario);
}

#[test]
fn a_replica_that_skips_commands_breaks_d() {
    assert_caught(
        Bug::SkipsStream,
        Invariant::D,
        &[],
        &with_steps(vec![harmless_step()], 10),
    );
}

#[test]
fn a_replica_that_is_promoted_empty_breaks_d() {
    assert_caught(Bug::PromotedEmpty, Invariant::D, &[], &kill_master());
}

#[test]
fn a_vote_that_is_sent_before_it_is_saved_breaks_v1() {
    assert_caught(
        Bug::VotesBeforeSync,
        Invariant::V1,
        &[],
        &voter_loses_power(),
    );
}

#[test]
fn a_state_file_written_in_place_breaks_p() {
    assert_caught(
        Bug::TornStateFile,
        Invariant::P,
        &[Invariant::C, Invariant::S, Invariant::L],
        &voter_loses_power(),
    );
}

/// A step that does not affect any node.
fn harmless_step() -> Step {
    at(SECOND, None, StepAction::Load { factor: 1.0 })
}

#[test]
fn redis_8752_is_reproduced() {
    // `CLUSTER FAILOVER` on B, then on A, then on B again, while B still remembers its first
    // election: B "wins" with the votes of that election. This is not a planted bug, but a bug of
    // Redis 7.0 (redis issue 8752).
    let failover = |name: &str| StepAction::Run {
        command: "CLUSTER FAILOVER".into(),
        on: named(name),
    };
    let steps = vec![
        at(2 * SECOND, None, failover("r1")),
        at(4 * SECOND, None, failover("m1")),
        at(6 * SECOND, None, failover("r1")),
    ];
    let scenario = with_steps(steps, 20);
    let broken: Vec<Vec<Invariant>> = SEEDS
        .map(|seed| findings(&scenario, seed).broken())
        .collect();
    assert!(
        broken.iter().all(|codes| codes.contains(&Invariant::V2)),
        "{broken:?}"
    );
}
