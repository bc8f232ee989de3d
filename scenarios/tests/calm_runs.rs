//! Limits in runs that have no value for them.

use redrill::Drill;
use redrill_reports::summary::DrillOutcome::{self, Inconclusive, Pass};

const DEAD_REPLICA: &str = "step = [{ at = '1s', crash = 'r1' }]";

fn outcome(drill: &str, limit: &str) -> DrillOutcome {
    let drill = Drill::parse(format!("duration = '4s'\n{drill}\nexpect.{limit}")).unwrap();
    drill.seeds(0..2).simulate(&|_| ()).unwrap().summary.outcome
}

#[test]
fn an_upper_limit_is_met_if_nothing_went_wrong() {
    for limit in [
        "write-gap = 'max < 1s'",
        "read-gap = 'median < 1s'",
        "shard.m1.write-gap = 'p95 < 1s'",
        "failover-time = 'max < 1s'",
    ] {
        assert_eq!(outcome(DEAD_REPLICA, limit), Pass, "{limit}");
    }
}

#[test]
fn a_limit_that_is_met_without_any_fault_gets_no_warning() {
    let limit = "write-gap = 'max < 1s'";
    assert_eq!(outcome("", limit), Pass);
    assert!(
        Drill::parse(format!("expect.{limit}"))
            .unwrap()
            .warnings()
            .is_empty()
    );
}

#[test]
fn a_lower_limit_needs_a_value() {
    assert_eq!(
        outcome(DEAD_REPLICA, "failover-time = 'min > 1s'"),
        Inconclusive
    );
}

#[test]
fn a_write_gap_is_not_met_without_writes_or_with_slow_ones() {
    for other in ["workload.writes = 0.0", "network.within-zone = '150ms'"] {
        assert_ne!(
            outcome(
                &format!("{other}\n{DEAD_REPLICA}"),
                "write-gap = 'max < 50ms'"
            ),
            Pass,
            "{other}"
        );
    }
}
