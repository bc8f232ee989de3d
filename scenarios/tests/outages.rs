//! Small drills whose outages and verdicts are known. The audit tries many more of each kind.

use redrill::Drill;
use redrill_reports::measures::Measures;
use redrill_reports::summary::Summary;

/// Runs 30 s with a node-timeout of 2 s. A semicolon ends a line.
fn run(settings: &str, steps: &[&str]) -> Summary {
    let common = "duration = '30s'; config.cluster-node-timeout = 2000; workload.keys = 'unique'; \
                  workload.clients = { count = 2, rate = '30/s' }";
    let text = format!(
        "{common}; {settings}; [[step]]; {}",
        steps.join("; [[step]]; ")
    )
    .replace("; ", "\n");
    println!("redrill run, with this drill:\n{text}");
    let drill = Drill::parse(&text).unwrap().seed(0);
    drill.simulate(&|_| ()).unwrap().summary
}

fn measures(summary: &Summary) -> &Measures {
    summary.measures()[0]
}

/// The lengths of the outages of shard m1, in whole ms.
fn outages_ms(summary: &Summary) -> Vec<f64> {
    let own = measures(summary)
        .outages
        .iter()
        .filter(|outage| outage.shard == "m1");
    own.map(|outage| outage.lasted_ms.round()).collect()
}

#[test]
fn two_stalls_are_two_outages() {
    let stall = |at| format!("at = '{at}'; stall = 'm1'; how = 'sigstop'; for = '1500ms'");
    let summary = run("", &[&stall("3s"), &stall("5s")]);
    assert_eq!(outages_ms(&summary), [1500.0, 1500.0]);
    assert_eq!(summary.outcome.exit_code(), 0);
    assert!(summary.markdown().contains("shard m1 failed 2 times"));
    assert!(!run("", &[&stall("3s")]).markdown().contains("times"));
}

#[test]
fn a_failover_belongs_to_its_step_although_the_master_woke_before() {
    let stall =
        |ms: f64| format!("at = '3s'; stall = 'm1'; for = '{ms:.0}ms'; expect = 'failover'");
    let long = run("", &[&stall(9000.0)]);
    let short = run("", &[&stall(measures(&long).failovers[0].won_ms - 200.0)]);
    assert_eq!(short.outcome.exit_code(), 0);
    assert!(short.explanations[0].contains("m1 came back, but r1 took over anyway"));
    assert!(!long.explanations[0].contains("came back"));
}

#[test]
fn a_partition_that_never_heals_meets_no_limit() {
    let split = "at = '3s'; partition = [['m1', 'r1'], 'rest']; expect = 'no-failover'";
    let code = |limit| {
        run(&format!("expect.coverage-gap = 'max < {limit}'"), &[split])
            .outcome
            .exit_code()
    };
    assert_eq!([code("20s"), code("60s")], [100, 103]);
}

#[test]
fn a_shard_keeps_its_name_and_its_outage_when_its_master_changes() {
    let crash = "at = '3s'; crash = 'm1'; restart-after = '10s'";
    let summary = run("config.min-replicas-to-write = 1", &[crash]);
    assert!(matches!(outages_ms(&summary)[..], [ms] if ms > 10_000.0));
    assert!(summary.failures[0].words.contains("expect = \"failover\""));
    let twice = run("", &[crash, "at = '24s'; crash = 'r1'"]);
    assert_eq!(outages_ms(&twice).len(), 2);
}

#[test]
fn a_master_that_keeps_the_writes_of_its_clients_is_serving() {
    let split = |time| format!("at = '3s'; partition = [['m1', 'c1'], 'rest']; for = '{time}'");
    let short = run("", &[&split("1500ms")]);
    assert_eq!(measures(&short).coverage_gap_ms, 0.0);
    assert!(short.markdown().contains("**Writes lost?** no"));
    let long = run("", &[&split("10s")]);
    assert_eq!(measures(&long).outages[0].from_ms, 3000.0);
    assert!(
        long.markdown().contains("m1 keeps answering OK")
            && !short.markdown().contains("keeps answering")
    );
    assert!(long.markdown().contains("**Writes lost?** yes"));
}

#[test]
fn a_lowered_node_timeout_justifies_an_earlier_failover() {
    let lower = "at = '1s'; run = 'CONFIG SET cluster-node-timeout 500'; on = 'all'";
    let summary = run("", &[lower, "at = '5s'; stall = 'm1'; for = '1900ms'"]);
    assert_eq!(measures(&summary).failovers.len(), 1);
    assert_eq!(measures(&summary).false_failovers, 0);
}

#[test]
fn each_node_is_judged_by_its_own_node_timeout() {
    let split = "at = '3s'; partition = [['m1', 'c1'], 'rest']; for = '15s'";
    for own in [
        "m2.cluster-node-timeout = 500",
        "m1.cluster-node-timeout = 9000",
    ] {
        assert_eq!(run(&format!("config.{own}"), &[split]).broken(), None);
    }
}

#[test]
fn clients_that_wait_for_a_dead_replica_have_a_write_gap_without_an_outage() {
    let settings = "workload.wait-for-replicas = 1; expect.write-gap = 'max < 5s'";
    let waiting = run(settings, &["at = '3s'; crash = 'r1'; restart-after = '9s'"]);
    assert_eq!(measures(&waiting).coverage_gap_ms, 0.0);
    assert_eq!(waiting.outcome.exit_code(), 100);
    assert!(waiting.markdown().contains("WAIT found too few replicas"));
    let cut = run(settings, &["at = '3s'; cut = 'clients'; for = '9s'"]).markdown();
    assert!(cut.contains("yes, but clients could not write") && !cut.contains("WAIT"));
}

#[test]
fn the_failures_of_clients_count_only_until_the_drill_ends() {
    let waiting = run(
        "workload.wait-for-replicas = 1",
        &["at = '3s'; crash = 'r1'"],
    );
    let text = waiting.markdown();
    let seconds = |after| {
        text.split(after)
            .nth(1)
            .and_then(|rest| rest.split(' ').next()?.parse::<f64>().ok())
            .expect(&text)
    };
    assert!(
        seconds("write to m1 for ") <= seconds("write for at least "),
        "{text}"
    );
}

#[test]
fn a_forced_failover_counts_from_the_loss_of_the_master() {
    let force = "at = '5s'; run = 'CLUSTER FAILOVER FORCE'; on = 'r1'";
    let code = |steps| {
        run("expect.failover-time = 'max < 1s'", steps)
            .outcome
            .exit_code()
    };
    assert_eq!(
        [
            code(&[force][..]),
            code(&["at = '3s'; crash = 'm1'", force])
        ],
        [0, 100]
    );
}

#[test]
fn an_outage_belongs_to_the_step_that_set_the_limit() {
    let lower = "at = '3s'; run = 'CONFIG SET maxmemory 1'; on = 'm1'; expect = 'no-failover'";
    let summary = run(
        "",
        &[
            lower,
            "at = '9s'; run = 'CONFIG SET maxmemory 0'; on = 'm1'",
        ],
    );
    assert_eq!(measures(&summary).outages[0].step, Some(0));
    assert_eq!(summary.outcome.exit_code(), 0);
}

#[test]
fn a_manual_failover_that_times_out_is_named() {
    let ask = "at = '5s'; run = 'CLUSTER FAILOVER'; on = 'r1'";
    let cut = "at = '3s'; partition = ['m1', 'r1']; port = 'client'; for = '12s'";
    let words = "CLUSTER FAILOVER on r1 timed out";
    assert!(run("", &[cut, ask]).markdown().contains(words));
    assert!(!run("", &[ask]).markdown().contains(words));
}

#[test]
fn a_node_timeout_that_is_raised_during_a_stall_counts() {
    let stall = "at = '3s'; stall = 'm1'; for = '8s'";
    let raise =
        "at = '3500ms'; run = 'CONFIG SET cluster-node-timeout 15000'; on = 'm2,m3,r1,r2,r3'";
    assert_eq!(run("", &[stall, raise]).outcome.exit_code(), 0);
}

#[test]
fn an_outage_belongs_to_the_cut_that_began_it() {
    let summary = run(
        "",
        &[
            "at = '2s'; cut = 'm2'",
            "at = '9s'; cut = 'm1'; port = 'client'; for = '3s'",
        ],
    );
    assert_eq!(measures(&summary).outages.last().unwrap().step, Some(1));
}

#[test]
fn a_late_takeover_is_told_as_a_command() {
    let crash = "at = '3s'; crash = ['m1', 'm2']";
    let takeover = "at = '15s'; run = 'CLUSTER FAILOVER TAKEOVER'; on = 'r1'";
    let text = run("", &[crash, takeover]).markdown();
    assert!(
        text.contains("r1 took over because of CLUSTER FAILOVER"),
        "{text}"
    );
    assert!(text.contains("r2 took over, but late"), "{text}");
}

#[test]
fn each_side_of_a_partition_has_its_own_sentence() {
    let split = "at = '3s'; partition = [['m1', 'c1'], 'rest']; for = '1900ms'";
    let text = run("", &[split]).explanations.concat();
    assert!(
        text.contains("Client c2 was cut off from m1 for") && !text.contains("c1 and c2"),
        "{text}"
    );
}

#[test]
fn writes_that_a_second_cluster_displaces_have_that_one_cause() {
    let causes = |steps: &[&str]| -> Vec<String> {
        let summary = run("cluster.spares = 1", steps);
        let losses = measures(&summary).losses.iter();
        losses.map(|group| group.why.clone()).collect()
    };
    let epoch = "at = '1s'; on = 's1'; run = 'CLUSTER SET-CONFIG-EPOCH 9'";
    let meet = "at = '4s'; on = 'm1'; run = 'CLUSTER MEET {address:s1}'";
    let joined = "two clusters with the same slots were joined. s1 had the higher config epoch, so";
    for (last, consequence) in [
        (
            16383,
            "m1, m2 and m3 became replicas of s1 and lost all their keys",
        ),
        (3000, "m1 lost those slots and their keys"),
    ] {
        let add = format!("at = '2s'; on = 's1'; run = 'CLUSTER ADDSLOTSRANGE 0 {last}'");
        assert_eq!(
            causes(&[epoch, &add, meet]),
            [format!("{joined} {consequence}")]
        );
    }
    let delete = "at = '9s'; on = 's1'; run = 'CLUSTER DELSLOTSRANGE 0 3000'";
    let add = "at = '9002ms'; on = 's1'; run = 'CLUSTER ADDSLOTSRANGE 0 3000'";
    let by_member = causes(&[epoch, meet, delete, add]).join(" ");
    assert!(
        by_member.contains("an operator moved slots") && !by_member.contains(joined),
        "{by_member}"
    );
}

#[test]
fn a_restarted_replica_loads_its_data_also_without_save_points() {
    let text = "duration = '15s'\nconfig.cluster-node-timeout = 1000\nstep = [{ at = '1s', crash = 'r1', restart-after = '1s' }, { at = '4s', crash = 'm1' }]";
    for (size, failovers) in [("0B", 1), ("5GB", 0)] {
        let drill = redrill::Drill::parse(format!("data.size = '{size}'\n{text}")).unwrap();
        let summary = drill.seed(0).simulate(&|_| ()).unwrap().summary;
        assert_eq!(
            summary.runs[0].measures.as_ref().unwrap().steps[1].failovers,
            failovers,
            "{size}"
        );
    }
}
