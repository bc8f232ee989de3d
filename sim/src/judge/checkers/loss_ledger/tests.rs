//! One test for each cause of a lost write, and tests for writes that are not lost.

use redrill_node::{
    EpochChange, Fact, FailoverKind, KeyspaceChange, RoleChange, SlotChange, SlotMigration,
    StateReason,
};

use super::super::test_log::{Log, THIRDS, assert_breaks, assert_valid, id, whole};
use super::super::{Findings, Invariant, LossCause, Verdict};
use crate::log::trace::{Event, Evidence, Outcome, PauseKind, ProcessChange};
use crate::scenario::CrashKind;

/// `m1` wrote key 1, and `r1` has executed that, too.
fn replicated() -> Log {
    let mut log = Log::formed();
    log.write(1, 11, "m1", 200).catches_up("r1", "m1");
    log
}

/// `m1` is killed at 20 s, and `r1` is elected.
fn fail_over(log: &mut Log) {
    log.at(20_000).crash("m1", CrashKind::Kill);
    log.later(1600).agree_on_failure("m1").elect_r1(200);
}

fn m1_returns(log: &mut Log) {
    log.later(1000).start("m1", whole());
    log.later(10).m1_follows_r1();
}

/// `m1` starts again `after_ms` later, before anybody replaces it.
fn m1_returns_as_master(log: &mut Log, after_ms: u64) {
    log.later(after_ms).start("m1", whole());
    log.later(2100).state("m1", true, StateReason::AllGood);
}

#[track_caller]
fn assert_lost(findings: &Findings, expected: &[(u64, LossCause)]) {
    let lost: Vec<(u64, LossCause)> = findings
        .ledger
        .lost
        .iter()
        .map(|lost| (lost.write, lost.cause))
        .collect();
    assert_eq!(lost, expected, "{:#?}", findings.ledger.lost);
}

/// Asserts that one write was lost, for a reason that Redis Cluster allows.
#[track_caller]
fn assert_reason(findings: &Findings, cause: &str, why: &str) {
    assert_valid(findings);
    let groups = findings.ledger.groups().into_iter();
    let reasons: Vec<_> = groups.map(|it| (it.cause, it.why, it.writes)).collect();
    assert_eq!(reasons, [(cause.to_owned(), why.to_owned(), 1)]);
}

#[test]
fn a_write_that_the_audit_finds_is_not_lost() {
    let mut log = replicated();
    log.write(1, 12, "m1", 300);
    log.converged().audited(1, Some(12), "m1");
    let findings = log.check();
    assert_valid(&findings);
    assert_lost(&findings, &[]);
    assert_eq!(
        (findings.ledger.acknowledged, findings.ledger.audited),
        (2, 1)
    );
}

#[test]
fn a_write_that_was_not_replicated_before_a_crash_is_a1() {
    let mut log = replicated();
    log.write(1, 12, "m1", 300);
    fail_over(&mut log);
    m1_returns(&mut log);
    log.converged().audited(1, Some(11), "r1");
    let findings = log.check();
    assert_reason(&findings, "A1", "not replicated to r1 before m1 crashed");
    assert_eq!(findings.ledger.lost[0].evidence.len(), 5);
}

#[test]
fn a_service_may_overwrite_and_delete_its_keys() {
    let mut log = replicated();
    log.with_programs().write(1, 12, "m1", 300);
    let findings = log.converge_and_check();
    assert_valid(&findings);
    assert_lost(&findings, &[]);
}

#[test]
fn a_write_of_a_service_is_lost_if_the_last_master_never_had_it() {
    let mut log = replicated();
    log.with_programs().write(1, 12, "m1", 300);
    fail_over(&mut log);
    m1_returns(&mut log);
    let findings = log.converge_and_check();
    assert_valid(&findings);
    assert_lost(&findings, &[(12, LossCause::NotReplicated)]);
}

#[test]
fn a_write_to_a_master_that_was_already_replaced_is_a2() {
    let mut log = replicated();
    log.at(20_000)
        .process("m1", ProcessChange::Stalled(PauseKind::DebugSleep));
    log.later(1600).agree_on_failure("m1").elect_r1(200);
    log.later(1000).process("m1", ProcessChange::Resumed);
    log.write(1, 12, "m1", 300);
    log.m1_follows_r1();
    log.converged().audited(1, Some(11), "r1");
    let why = "m1 had not noticed that r1 had replaced it";
    assert_reason(&log.check(), "A2", why);
}

#[test]
fn a_write_to_a_master_that_was_cut_off_is_a2() {
    let mut log = replicated();
    let step = {
        log.at(20_000);
        log.cut_off(&["m1"])
    };
    log.later(500).write(1, 12, "m1", 300);
    log.at(21_600).state("m1", false, StateReason::Minority);
    log.agree_on_failure("m1").elect_r1(200);
    log.later(1000).heal(step).m1_follows_r1();
    log.converged().audited(1, Some(11), "r1");
    let why = "m1 could not replicate to r1, which was elected";
    assert_reason(&log.check(), "A2", why);
}

/// An operator promotes `r1` while `m1` is running. Write 12 has not reached `r1`.
fn by_hand(how: FailoverKind) -> Findings {
    by_hand_in(how, replicated())
}

fn by_hand_in(how: FailoverKind, mut log: Log) -> Findings {
    log.write(1, 12, "m1", 300);
    if how == FailoverKind::Manual {
        log.fact("r1", Fact::ManualFailoverReady);
    }
    log.asks("r1", "m1", 4);
    log.later(1)
        .votes("m2", "r1", "m1", 4)
        .votes("m3", "r1", "m1", 4);
    log.later(1)
        .counts("r1", "m2", 4, 1)
        .counts("r1", "m3", 4, 2);
    log.wins("r1", "m1", 4, how, 200);
    log.takes_over("r1", "m1", 4, &["m2", "m3", "r2", "r3"])
        .m1_follows_r1();
    log.converged().audited(1, Some(11), "r1");
    log.check()
}

#[test]
fn a_write_lost_by_a_forced_failover_is_a3() {
    for how in [FailoverKind::Force, FailoverKind::Takeover] {
        assert_reason(&by_hand(how), "A3", "r1 replaced m1 by force");
    }
}

#[test]
fn a_takeover_must_not_win_over_a_master_with_the_same_config_epoch() {
    let mut log = replicated();
    let (epoch, why) = (4, EpochChange::Import);
    log.fact("m1", Fact::ConfigEpoch { epoch, why });
    let findings = by_hand_in(FailoverKind::Takeover, log);
    assert_lost(&findings, &[(12, LossCause::Unexplained)]);
    let why = "r1 replaced m1 by force, without a higher config epoch";
    assert_eq!(findings.ledger.lost[0].why, why);
}

#[test]
fn a_write_lost_by_a_manual_failover_is_a_violation() {
    let findings = by_hand(FailoverKind::Manual);
    assert_breaks(&findings, Invariant::D, "which should wait for every write");
    assert_lost(&findings, &[(12, LossCause::Unexplained)]);
}

#[test]
fn a_master_that_restarts_empty_before_it_is_replaced_is_a4() {
    let mut log = replicated();
    log.at(20_000).crash("m1", CrashKind::Kill);
    m1_returns_as_master(&mut log, 300);
    log.copies("r1", "m1");
    log.converged().audited(1, None, "m1");
    let why = "m1 came back without its data and was still the master";
    assert_reason(&log.check(), "A4", why);
}

#[test]
fn a_master_that_returns_with_an_older_rdb_file_is_a4() {
    let mut log = Log::formed();
    log.saves("m1").write(1, 11, "m1", 200);
    log.at(20_000).crash("m1", CrashKind::Kill);
    m1_returns_as_master(&mut log, 300);
    log.converged().audited(1, None, "m1");
    let why = "m1 came back with an older RDB file and was still the master";
    assert_reason(&log.check(), "A4", why);
}

/// `m1` has an append-only file that lacks its last write, and this `appendfsync`.
fn file_lacks_a_write(appendfsync: &str) -> Findings {
    let mut log = Log::formed();
    log.trace.header.nodes[0].persistent = true;
    let config = &mut log.trace.header.config;
    config.insert("appendfsync".into(), appendfsync.into());
    log.saves("m1").write(1, 11, "m1", 200);
    log.at(20_000).crash("m1", CrashKind::PowerOff);
    m1_returns_as_master(&mut log, 300);
    log.converged().audited(1, None, "m1");
    log.check()
}

#[test]
fn an_append_only_file_may_lack_the_last_writes_unless_each_is_synced() {
    let why = "m1 came back without its last writes and was still the master";
    assert_reason(&file_lacks_a_write("everysec"), "A4", why);
    assert_breaks(&file_lacks_a_write("always"), Invariant::D, why);
}

#[test]
fn a_write_that_wait_confirmed_on_another_replica_is_a5() {
    let mut log = replicated();
    let (replica_of, why) = (Some(id("m1")), RoleChange::Operator);
    log.fact("r2", Fact::Role { replica_of, why });
    log.write(1, 12, "m1", 300);
    let (offset, replicas) = (300, 1);
    log.fact("m1", Fact::WaitAnswered { offset, replicas });
    let replica_of = Some(id("m2"));
    log.fact("r2", Fact::Role { replica_of, why });
    fail_over(&mut log);
    m1_returns(&mut log);
    log.converged().audited(1, Some(11), "r1");
    let why = "WAIT was satisfied, but not by r1, which was promoted";
    assert_reason(&log.check(), "A5", why);
}

#[test]
fn a_write_that_the_only_replica_has_confirmed_must_not_be_lost() {
    let mut log = replicated();
    log.write(1, 12, "m1", 300);
    let (offset, replicas) = (300, 1);
    log.fact("m1", Fact::WaitAnswered { offset, replicas });
    fail_over(&mut log);
    m1_returns(&mut log);
    log.converged().audited(1, Some(11), "r1");
    let why = "WAIT had counted all replicas, but r1 was promoted without the write";
    assert_breaks(&log.check(), Invariant::D, why);
}

#[test]
fn a_write_that_the_promoted_replica_had_must_not_be_lost() {
    let mut log = replicated();
    fail_over(&mut log);
    m1_returns(&mut log);
    log.converged().audited(1, None, "r1");
    assert_breaks(
        &log.check(),
        Invariant::D,
        "1 write acknowledged by m1 and lost: the node that serves the key at the end had executed the write",
    );
}

#[test]
fn a_replica_that_deletes_its_data_when_it_is_promoted_is_a_violation() {
    let mut log = replicated();
    fail_over(&mut log);
    log.keyspace("r1", log.version("r1"), KeyspaceChange::Ended)
        .keyspace("r1", 0, KeyspaceChange::Emptied);
    m1_returns(&mut log);
    log.converged().audited(1, None, "r1");
    let why = "r1 deleted its data when it became a master";
    assert_breaks(&log.check(), Invariant::D, why);
}

#[test]
fn a_promotion_that_the_old_master_survives_is_a_violation() {
    // This is redis-8752: r1 "wins" with old votes and serves for a while, then m1 gets the slots
    // back.
    let mut log = replicated();
    log.wins("r1", "m1", 4, FailoverKind::Manual, 200);
    log.keyspace("r1", log.version("r1"), KeyspaceChange::Released);
    let promoted = Fact::Role {
        replica_of: None,
        why: RoleChange::Promoted,
    };
    log.fact("r1", promoted);
    log.owned("r1", Some(id("r1")), 4, THIRDS[0], SlotChange::Promoted);
    log.write(1, 12, "r1", 300);
    let demoted = Fact::Role {
        replica_of: Some(id("m1")),
        why: RoleChange::SlotsTaken,
    };
    log.fact("r1", demoted).copies("r1", "m1");
    log.converged().audited(1, Some(11), "m1");
    let findings = log.check();
    assert!(findings.broken().contains(&Invariant::D), "{findings:#?}");
    assert_lost(&findings, &[(12, LossCause::Unexplained)]);
    let why = "r1 was promoted, but the master before it kept the slots";
    assert_eq!(findings.ledger.lost[0].why, why);
}

#[test]
fn writes_that_overlap_the_one_found_are_not_counted() {
    let mut log = replicated();
    // 12 and 13 are in flight at the same time; the audit finds 12.
    log.later(1).executes("m1", 13, 300).executes("m1", 12, 400);
    log.later(5).operation(1, Some(13), "m1", 5, Outcome::Ok);
    log.operation(1, Some(12), "m1", 7, Outcome::Ok);
    log.converged().audited(1, Some(12), "m1");
    let findings = log.check();
    assert_valid(&findings);
    assert_lost(&findings, &[]);
}

#[test]
fn an_unacknowledged_write_that_was_executed_late_may_have_won() {
    let mut log = replicated();
    // 12 times out, 13 is acknowledged, and 12 is executed after that.
    log.later(500)
        .operation(1, Some(12), "m1", 500, Outcome::Timeout);
    log.write(1, 13, "m1", 300);
    log.later(500).executes("m1", 12, 400);
    log.converged().audited(1, Some(12), "m1");
    let findings = log.check();
    assert_valid(&findings);
    assert_lost(&findings, &[]);
}

#[test]
fn a_value_that_nobody_wrote_is_flagged() {
    let mut log = replicated();
    log.converged().audited(1, Some(99), "m1");
    assert_breaks(
        &log.check(),
        Invariant::D,
        "a value in slot 7 on m1 that no client wrote",
    );
}

#[test]
fn a_key_that_cannot_be_read_makes_the_result_unknown() {
    let mut log = replicated();
    log.converged().event(Event::Audited {
        key: 1,
        found: None,
        node: None,
    });
    let findings = log.check();
    assert_eq!(
        findings.verdict(),
        Verdict::Unknown,
        "{:#?}",
        findings.violations
    );
    assert_eq!(findings.ledger.unread, 1);
}

#[test]
fn a_log_without_an_audit_makes_the_result_unknown() {
    let findings = replicated().converge_and_check();
    assert_eq!(findings.verdict(), Verdict::Unknown);
    assert!(
        findings.unknowns[0]
            .words
            .contains("the audit read no keys")
    );
}

#[test]
fn a_log_that_does_not_say_which_data_nodes_had_makes_the_result_unknown() {
    let mut log = replicated();
    let is_truth = |event: &Event| {
        matches!(
            event,
            Event::Node {
                fact: Fact::Keyspace { .. },
                ..
            }
        )
    };
    log.trace.records.retain(|record| !is_truth(&record.event));
    log.converged().audited(1, None, "m1");
    let findings = log.check();
    assert_eq!(findings.verdict(), Verdict::Unknown);
    assert_lost(&findings, &[(11, LossCause::Open)]);
}

/// `m1` and `r1` crash at 20 s. `r1` returns, and is elected.
fn r1_returns_and_is_elected(log: &mut Log) {
    // The age of its data does not matter.
    let config = &mut log.trace.header.config;
    config.insert("cluster-replica-validity-factor".into(), "0".into());
    log.at(20_000).crash("m1", CrashKind::Kill);
    log.crash("r1", CrashKind::Kill);
    log.later(300).start("r1", whole());
    log.later(1600).agree_on_failure("m1").elect_r1(0);
    m1_returns(log);
    log.converged().audited(1, None, "r1");
}

#[test]
fn a_replica_that_returns_empty_and_is_elected_is_a4() {
    let mut log = replicated();
    r1_returns_and_is_elected(&mut log);
    let why = "r1 came back without its data and was elected";
    assert_reason(&log.check(), "A4", why);
}

#[test]
fn a_replica_that_returns_with_an_older_rdb_file_and_is_elected_is_a4() {
    let mut log = Log::formed();
    log.saves("r1")
        .write(1, 11, "m1", 200)
        .catches_up("r1", "m1");
    r1_returns_and_is_elected(&mut log);
    let why = "r1 came back with an older RDB file and was elected";
    assert_reason(&log.check(), "A4", why);
}

/// `r1` returns without data, misses a write of `m1`, and is elected before it has copied anything.
fn elected_without_a_copy(validity_factor: &str) -> Findings {
    let mut log = Log::formed();
    let config = &mut log.trace.header.config;
    let name = "cluster-replica-validity-factor";
    config.insert(name.into(), validity_factor.into());
    log.at(10_000).crash("r1", CrashKind::Kill);
    log.later(300).start("r1", whole()).asks_for_data("r1");
    log.write(1, 11, "m1", 200);
    fail_over(&mut log);
    m1_returns(&mut log);
    log.converged().audited(1, None, "r1");
    log.check()
}

#[test]
fn only_without_a_validity_factor_may_a_replica_stand_that_has_not_copied_since_its_start() {
    let why = "r1 had restarted and not finished its sync when it replaced m1";
    assert_reason(&elected_without_a_copy("0"), "A1", why);
    let why = "r1 was elected before it had copied the data of its master";
    assert_breaks(&elected_without_a_copy("10"), Invariant::D, why);
}

#[test]
fn a_master_that_returned_empty_and_replaced_its_successor_did_not_lose_its_writes() {
    let mut log = Log::formed();
    let config = &mut log.trace.header.config;
    config.insert("cluster-replica-validity-factor".into(), "0".into());
    fail_over(&mut log);
    log.later(1000).start("m1", whole()).write(1, 11, "r1", 200);
    log.crash("r1", CrashKind::Kill);
    log.wins("m1", "r1", 5, FailoverKind::Automatic, 0);
    log.takes_over("m1", "r1", 5, &["m2", "m3", "r2", "r3"]);
    log.converged().audited(1, None, "m1");
    let findings = log.check();
    assert_lost(&findings, &[(11, LossCause::NotReplicated)]);
    let why = "m1 had restarted and not finished its sync when it replaced r1";
    assert_eq!(findings.ledger.lost[0].why, why);
}

#[test]
fn a_replica_that_copied_an_empty_master_is_not_the_reason() {
    let mut log = replicated();
    log.at(20_000).crash("m1", CrashKind::Kill);
    m1_returns_as_master(&mut log, 300);
    log.copies("r1", "m1");
    log.later(5000).crash("m1", CrashKind::Kill);
    log.later(1600).agree_on_failure("m1").elect_r1(50);
    m1_returns(&mut log);
    log.converged().audited(1, None, "r1");
    let why = "m1 came back without its data and was still the master";
    assert_reason(&log.check(), "A4", why);
}

#[test]
fn a_replica_that_copied_an_empty_master_may_replace_it_at_once() {
    let mut log = Log::formed();
    for (write, at_ms) in [(11, 10_000), (12, 20_000)] {
        log.write(write, write, "m1", 200).catches_up("r1", "m1");
        log.at(at_ms).crash("m1", CrashKind::Kill);
        m1_returns_as_master(&mut log, 300);
        log.copies("r1", "m1");
    }
    log.agree_on_failure("m1").elect_r1(0).m1_follows_r1();
    for write in [11, 12] {
        log.converged().audited(write, None, "r1");
    }
    let lost = [11, 12].map(|write| (write, LossCause::NotPersisted));
    assert_lost(&log.check(), &lost);
}

#[test]
fn a_replica_with_the_data_of_another_shard_must_not_be_elected() {
    let mut log = replicated();
    let why = RoleChange::Operator;
    for master in ["m2", "m1"] {
        let replica_of = Some(id(master));
        log.fact("r1", Fact::Role { replica_of, why });
        if master == "m2" {
            log.copies("r1", "m2");
        }
    }
    fail_over(&mut log);
    m1_returns(&mut log);
    log.converged().audited(1, None, "r1");
    let why = "r1 replaced m1 with the data of another shard";
    assert_breaks(&log.check(), Invariant::D, why);
}

/// An operator sends a command to `m1`.
fn operator(log: &mut Log, command: &str) {
    log.later(10).event(Event::Operator {
        node: 0,
        command: command.into(),
        reply: "OK".into(),
        failed: false,
        optional: false,
    });
}

#[test]
fn keys_deleted_by_flushall_are_explained() {
    let mut log = replicated();
    log.later(10).executes("m1", 99, 300);
    log.fact("m1", Fact::Flushed { keys: 1 });
    operator(&mut log, "FLUSHALL");
    log.converged().audited(1, None, "m1");
    let why = "a command deleted all keys of m1";
    assert_reason(&log.check(), "deleted", why);
}

#[test]
fn an_operator_who_edits_keys_does_not_hide_the_cause() {
    let mut log = replicated();
    r1_returns_and_is_elected(&mut log);
    operator(&mut log, "SET other 1");
    let why = "r1 came back without its data and was elected";
    assert_reason(&log.check(), "A4", why);
}

#[test]
fn keys_edited_by_an_operator_make_the_result_unknown() {
    let mut log = replicated();
    // It is in slot 7, as the write is.
    operator(&mut log, "DEL key616");
    log.converged().audited(1, None, "m1");
    let findings = log.check();
    assert_eq!(
        findings.verdict(),
        Verdict::Unknown,
        "{:#?}",
        findings.violations
    );
    assert_lost(&findings, &[(11, LossCause::Open)]);
}

#[test]
fn keys_deleted_with_their_slots_make_the_result_unknown() {
    let mut log = replicated();
    log.owned("m1", Some(id("m2")), 4, THIRDS[0], SlotChange::Claimed);
    log.fact("m1", Fact::DirtySlotsDeleted { keys: 1 });
    log.converged().audited(1, None, "m1");
    let findings = log.check();
    assert_lost(&findings, &[(11, LossCause::Open)]);
}

/// An operator gives the slots of `m1` to `m2`.
fn move_to_m2(log: &mut Log) {
    log.later(10);
    log.owned("m2", Some(id("m2")), 4, THIRDS[0], SlotChange::SetSlot);
}

#[test]
fn a_write_to_slots_that_had_moved_is_a2() {
    let mut log = Log::formed();
    move_to_m2(&mut log);
    log.later(10).write(1, 11, "m1", 200);
    log.converged().audited(1, None, "m2");
    let why = "m1 had not noticed that m2 owned the slot";
    assert_lost(&log.check(), &[(11, LossCause::Superseded)]);
    assert_eq!(log.check().ledger.lost[0].why, why);
}

#[test]
fn a_write_that_moved_to_a_master_that_restarts_empty_is_a4() {
    let mut log = replicated();
    log.later(10).executes("m2", 11, 500);
    move_to_m2(&mut log);
    log.at(20_000).crash("m2", CrashKind::Kill);
    log.later(300).start("m2", whole());
    log.later(2100).state("m2", true, StateReason::AllGood);
    log.converged().audited(1, None, "m2");
    assert_lost(&log.check(), &[(11, LossCause::NotPersisted)]);
}

#[test]
fn a_key_that_did_not_move_with_its_slot_is_a_violation() {
    let mut log = replicated();
    move_to_m2(&mut log);
    log.converged().audited(1, None, "m2");
    assert_lost(&log.check(), &[(11, LossCause::Unexplained)]);
}

#[test]
fn a_replica_that_deleted_its_data_for_a_new_copy_is_a1() {
    let mut log = replicated();
    let config = &mut log.trace.header.config;
    config.insert("cluster-replica-validity-factor".into(), "0".into());
    log.keyspace("r1", log.version("r1"), KeyspaceChange::Ended)
        .keyspace("r1", 0, KeyspaceChange::Emptied);
    fail_over(&mut log);
    m1_returns(&mut log);
    log.converged().audited(1, None, "r1");
    let why = "r1 had deleted its data, to copy those of its master again";
    assert_reason(&log.check(), "A1", why);
}

/// Write 12 does not reach `r1`, which replaces `m1`. Then a client writes the same key again.
fn lost_and_written_again(mut log: Log) -> Findings {
    log.write(1, 12, "m1", 300);
    fail_over(&mut log);
    m1_returns(&mut log);
    log.write(1, 13, "r1", 300);
    log.converged().audited(1, Some(13), "r1");
    log.check()
}

#[test]
fn a_later_write_to_the_key_does_not_undo_a_loss() {
    let findings = lost_and_written_again(replicated());
    assert_lost(&findings, &[(12, LossCause::NotReplicated)]);
    assert_eq!(findings.ledger.unchecked, 0);
}

#[test]
fn without_versions_the_writes_behind_the_last_one_are_unchecked() {
    let findings = lost_and_written_again(replicated().without(Evidence::DataVersions));
    assert_lost(&findings, &[]);
    assert_eq!(findings.ledger.unchecked, 2);
}

#[test]
fn a_later_write_to_the_key_does_not_hide_a_violation() {
    let mut log = replicated();
    let (offset, replicas) = (250, 1);
    log.write(1, 10, "m1", offset);
    log.fact("m1", Fact::WaitAnswered { offset, replicas });
    assert_breaks(
        &lost_and_written_again(log),
        Invariant::D,
        "WAIT had counted all replicas",
    );
}

#[test]
fn a_program_loses_its_writes_by_the_flush_of_an_operator_but_not_by_its_own() {
    for by_operator in [true, false] {
        let mut log = replicated();
        log.with_programs().fact("m1", Fact::Flushed { keys: 1 });
        log.executes("m1", 99, 300);
        if by_operator {
            operator(&mut log, "FLUSHALL");
        }
        assert_eq!(
            log.converge_and_check().ledger.lost.len(),
            usize::from(by_operator)
        );
    }
}

/// Key 1 has the writes 11 and 12, and `m2` begins to import its slot.
fn importing() -> Log {
    let mut log = replicated();
    log.write(1, 12, "m1", 300);
    let state = SlotMigration::Importing(id("m1"));
    log.later(10)
        .fact("m2", Fact::SlotMigration { slot: 7, state });
    log
}

fn m2_restarts_with_the_slots(log: &mut Log) {
    log.at(20_000).crash("m2", CrashKind::Kill);
    log.later(300).start("m2", whole());
    log.owned("m2", Some(id("m2")), 4, THIRDS[0], SlotChange::Restored);
    log.later(2100).state("m2", true, StateReason::AllGood);
}

#[test]
fn a_key_that_moves_takes_its_earlier_writes_along() {
    let both = [11, 12].map(|write| (write, LossCause::NotPersisted));
    for lost in [&both[..], &[]] {
        let mut log = importing();
        move_to_m2(log.executes("m2", 12, 500));
        if !lost.is_empty() {
            m2_restarts_with_the_slots(&mut log);
        }
        log.write(1, 13, "m2", 600);
        log.converged().audited(1, Some(13), "m2");
        let findings = log.check();
        assert_lost(&findings, lost);
        assert_eq!(findings.ledger.unchecked, 0);
    }
}

#[test]
fn the_writes_of_a_program_move_with_their_slot_and_are_unchecked_if_half_of_it_remains() {
    for (saved_keys, lost, unchecked) in [(0, 2, 0), (1, 0, 2), (2, 0, 0)] {
        let mut log = importing();
        for key in 1..=2 {
            log.with_programs().executes("m2", 90 + key, 500 + key);
            if key == saved_keys {
                log.saves("m2");
            }
        }
        move_to_m2(&mut log);
        log.owned("m1", Some(id("m2")), 4, THIRDS[0], SlotChange::SetSlot);
        m2_restarts_with_the_slots(&mut log);
        let ledger = log.converge_and_check().ledger;
        assert_eq!((ledger.lost.len(), ledger.unchecked), (lost, unchecked));
        assert!(
            ledger
                .lost
                .iter()
                .all(|write| write.cause == LossCause::NotPersisted)
        );
    }
}

#[test]
fn keys_that_a_reshard_leaves_behind_are_a_violation_unless_its_source_was_replaced() {
    for (holder, cause) in [("m1", LossCause::Unexplained), ("r1", LossCause::Open)] {
        let mut log = importing();
        if holder == "r1" {
            fail_over(log.catches_up("r1", "m1"));
        }
        move_to_m2(&mut log);
        log.fact(holder, Fact::DirtySlotsDeleted { keys: 1 });
        log.write(1, 13, "m2", 600)
            .converged()
            .audited(1, Some(13), "m2");
        assert_lost(&log.check(), &[(11, cause), (12, cause)]);
    }
}
