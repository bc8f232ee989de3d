//! The Rust of the guides, and each name that their tables teach. If this stops compiling, so do the tests of users.

use std::error::Error;
use std::time::Duration;

use redrill::sim::scenario::{AnyMeasure, Statistic};
use redrill::sim::trace::Trace;
use redrill::sweep::{Options, Search};
use redrill::{Drill, LIBRARY, NewStep, ScriptError, SteeredCluster};

mod shop {
    pub async fn checkout(redis: &mut impl redis::aio::ConnectionLike) -> redis::RedisResult<()> {
        let _ = your_service::checkout(redis, 1).await;
        Ok(())
    }
}

#[test]
#[ignore = "long"]
fn checkout_survives_a_failover() -> Result<(), Box<dyn std::error::Error>> {
    redrill::Drill::from_file("drills/kill-master.toml")?
        .client("checkout", |cluster| async move {
            let mut redis = cluster.redis_client().await?;
            while !cluster.is_over() {
                shop::checkout(&mut redis).await?;
                tokio::time::sleep(std::time::Duration::from_millis(20)).await;
            }
            Ok::<(), redis::RedisError>(())
        })
        .seeds(0..50)
        .run()?
        .assert_valid();
    Ok(())
}

#[test]
#[ignore = "long"]
#[rustfmt::skip]
fn a_pause_of_5_s_never_causes_a_failover() -> Result<(), Box<dyn Error>> {
    let options = Options { slo: vec!["failovers max <= 0".into()], ..Options::default() };
    let found = Search::from_file("pause.toml", "step.1.for=1s..30s", &options)?.run()?;
    assert!(found.never_up_to() >= Some(5000.0), "{found}");    // in ms
    Ok(())
}

#[test]
#[should_panic(expected = "redrill-regressions.toml")]
fn old_findings_stay_fixed() {
    // This crate has no such file.
    redrill::hunt::assert_regressions_pass("redrill-regressions.toml");
}

#[test]
fn an_outcome_has_the_verdict_the_measures_and_texts_for_ci() -> Result<(), Box<dyn Error>> {
    assert!(LIBRARY.iter().any(|drill| drill.name == "kill-master"));
    let drill = Drill::from_library("kill-master")?.seeds(0..2).jobs(1);
    let outcome = drill.run_with(|run| {
        let trace: Option<&Trace> = run.trace;
        assert!(trace.is_some_and(|trace| !trace.records.is_empty()));
    })?;
    assert!(outcome.passed() && outcome.failures().is_empty());

    let summary = &outcome.summary;
    assert!(summary.all_expectations()[0].measured.is_some());
    let measures = summary.runs[0].measures.as_ref().ok_or("no measures")?;
    assert_eq!(measures.failovers.len(), 1);
    assert!(!measures.outages.is_empty());
    assert_eq!(measures.lost_acked_writes, 0);
    assert!(measures.operations.ok < measures.operations.total);
    assert!(summary.quantiles["write_gap_ms"].p95 > 0.0);
    let failovers = summary.statistic(AnyMeasure::Failovers, Statistic::Max);
    assert_eq!(failovers.map(|most| most.value), Some(1.0));
    assert!(summary.junit()?.contains("<testcase"));
    assert!(summary.markdown().contains("kill-master"));
    Ok(())
}

fn replace_a_master(cluster: &SteeredCluster) -> Result<(), ScriptError> {
    let master = cluster.master_of("orders");
    let replicas = cluster.replicas_of(&master);
    let crash = cluster.crash(&master)?;
    let failover = cluster.wait_for_failover()?;
    assert_eq!(failover.old_master, master);
    assert_eq!(replicas, [failover.new_master]);
    assert!(failover.promoted_at <= cluster.now());
    crash.heal()?;
    cluster.wait_until(Duration::from_secs(30), || {
        cluster.node(&master).is_in_sync()
    })?;
    cluster.wait_until_healthy()
}

#[test]
fn a_script_causes_faults_sends_commands_and_looks() -> Result<(), Box<dyn Error>> {
    let drill = Drill::from_file("cluster.toml")?.try_script(|cluster| {
        replace_a_master(cluster)?;
        cluster.stall("r2")?.allow_outage().heal()?;
        let cut = NewStep::new("cut", "r3").set("for", Duration::from_millis(100));
        cluster.step(cut)?.wait_for_end()?;

        let master = cluster.master_of("orders");
        assert!(cluster.command(&master, "GET orders")?.is_nil());
        assert_eq!(cluster.command(&master, "INCR orders")?.as_i64(), Some(1));
        assert_eq!(cluster.command(&master, "GET orders")?.as_str(), Some("1"));
        assert!(cluster.command(&master, "ROLE")?.as_array().is_some());
        let refused = cluster.command(&master, "LPOP orders").unwrap_err();
        assert!(refused.server_error().unwrap().starts_with("WRONGTYPE"));

        cluster.wait_until_healthy()?;
        assert!(cluster.is_healthy());
        assert_eq!((cluster.nodes().len(), cluster.seed()), (6, 7));
        assert!(cluster.drill().contains("crash"));
        Ok::<(), ScriptError>(())
    });
    drill.seed(7).run()?.assert_valid();
    Ok(())
}
