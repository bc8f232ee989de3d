//! Each failure names its seed, a command that repeats it, and the report of that very run.

use std::panic::catch_unwind;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering};

use rayon::prelude::*;
use redrill::{Drill, Outcome};

use super::{SECOND, drill};

fn report(outcome: &Outcome) -> String {
    std::fs::read_to_string(outcome.report.as_ref().unwrap()).unwrap()
}

/// Its assertion fails with the seeds from 2 on.
fn assertion_fails() -> Outcome {
    let drill = drill("").seeds(0..9).script(|cluster| {
        cluster.crash("m1")?;
        cluster.wait_for_failover()?;
        assert!(cluster.seed() < 2, "<b>no luck</b>. Really");
        Ok(())
    });
    drill.run().unwrap()
}

#[test]
fn a_failed_assertion_has_its_seed_its_line_its_report_and_its_drill() {
    let outcome = assertion_fails();
    let message = outcome.to_string();
    assert!(message.contains("MISSED  Your code failed"), "{message}");
    let seed = outcome.summary.worst_seed().unwrap();
    assert!(
        seed >= 2 && message.contains(&format!("REDRILL_SEED={seed} ")),
        "{message}"
    );
    assert!(message.contains(&format!("at {}:", file!())), "{message}");
    let error = &outcome.summary.runs[seed as usize].client_errors[0];
    let when = error.lines().next().unwrap().trim_end_matches(':');
    assert!(
        message.contains(when) && message.contains("in 7 of 9 runs"),
        "{message}"
    );
    assert!(report(&outcome).contains("MISSED</span> Your code failed"));
    assert!(report(&outcome).contains("&lt;b&gt;no luck&lt;/b&gt;. Really"));

    let saved = outcome
        .report
        .as_ref()
        .unwrap()
        .with_file_name("drill.toml");
    assert!(message.contains(saved.to_str().unwrap()), "{message}");
    let again = Drill::from_file(saved).unwrap().seed(seed).run().unwrap();
    assert_eq!(
        again.summary.runs[0].trace_hash,
        outcome.summary.runs[seed as usize].trace_hash
    );
}

#[test]
fn an_error_of_a_call_names_the_line_of_the_script() {
    let line = line!() + 1;
    let drill = drill("").script(|cluster| Ok(cluster.wait_until(SECOND, || false)?));
    let message = drill.run().unwrap().to_string();
    assert!(
        message.contains(&format!("at {}:{line}:", file!())),
        "{message}"
    );
}

/// The next test runs this one as its printed command does.
#[test]
#[ignore = "fails for the seed in BAD_SEED"]
fn fails_with_some_seeds() {
    let bad_seed = std::env::var("BAD_SEED").map(|text| text.parse().unwrap());
    let outcome = drill("duration = '1s'")
        .seeds(0..5)
        .run_with(|run| assert!(bad_seed != Ok(run.summary.seed), "bad seed"));
    println!("{}", outcome.unwrap());
}

#[test]
fn the_printed_command_runs_only_the_test_and_the_seed_that_failed() {
    let name = "scripts::failures::fails_with_some_seeds";
    let printed = |seed: Option<&str>, arguments: &[&str]| {
        let mut command = Command::new(std::env::current_exe().unwrap());
        command
            .env("BAD_SEED", "3")
            .envs(seed.map(|seed| ("REDRILL_SEED", seed)))
            .args(arguments);
        String::from_utf8(command.arg("--show-output").output().unwrap().stdout).unwrap()
    };
    let first = printed(None, &["--ignored", name]);
    let command = format!(
        "REDRILL_SEED=3 cargo test -p redrill --test slow -- --include-ignored --exact {name}"
    );
    assert!(
        first.contains("seed 3: bad seed") && first.contains(&command),
        "{first}"
    );
    let report = first
        .lines()
        .find_map(|line| line.strip_prefix("Report   "));
    assert!(Path::new(report.unwrap()).is_file());

    let arguments = ["--include-ignored", "--exact", name];
    assert!(printed(Some("3"), &arguments).contains("0 passed; 1 failed"));
    assert!(printed(Some("4"), &arguments).contains(", seed 4.\n"));
}

#[test]
fn the_report_is_of_the_run_that_failed_even_if_the_code_does_not_repeat() {
    static CALLS: AtomicU64 = AtomicU64::new(0);
    let is_first = || CALLS.fetch_add(1, Ordering::Relaxed) == 0;
    let drill = drill("").script(move |_| {
        if is_first() {
            Err("only once".into())
        } else {
            Ok(())
        }
    });
    assert!(report(&drill.run().unwrap()).contains("only once"));
    assert_eq!(CALLS.load(Ordering::Relaxed), 1);
}

#[test]
fn the_report_of_a_missed_limit_is_that_of_the_worst_seed() {
    let drill = drill("expect.failover-time = 'max < 1s'").seeds(0..6);
    let drill = drill.script(super::a_master_is_cut_off_and_returns);
    let outcome = drill.run().unwrap();
    let time_ms = |run: &&redrill_reports::summary::RunSummary| {
        run.measures.as_ref().unwrap().failovers[0].won_ms as u64
    };
    let slowest = outcome.summary.runs.iter().max_by_key(time_ms).unwrap();
    assert!(report(&outcome).contains(&format!("REDRILL_SEED={} ", slowest.seed)));
}

#[test]
fn one_failure_does_not_overwrite_the_files_of_another() {
    let failing = |node: &str| {
        let step = format!(
            "step = [{{ at = '1s', stall = '{node}', for = '10ms', expect = 'failover' }}]"
        );
        drill(&format!("duration = '3s'\n{step}")).run().unwrap()
    };
    let first = failing("m1");
    let before = report(&first);
    assert_ne!(failing("m2").report, first.report);
    assert!(report(&first) == before);
    let message = first.to_string();
    let mut files = message
        .split_whitespace()
        .filter(|word| word.ends_with(".toml"));
    assert!(files.all(|file| Path::new(file).is_file()), "{message}");
}

#[test]
fn a_panic_in_the_callback_of_a_run_still_fails_the_test() {
    let panic = catch_unwind(|| drill("").run_with(|_| panic!("not as expected"))).unwrap_err();
    assert!(
        panic
            .downcast_ref::<String>()
            .unwrap()
            .starts_with("seed 0: not as expected")
    );
}

#[test]
fn an_error_prints_its_sentence_when_a_test_returns_it() {
    let error = drill("").seeds(3..3).run().unwrap_err();
    assert_eq!(
        format!("{error:?}"),
        "the seed range 3..3 is empty: it must end above its start"
    );
}

#[test]
fn drills_run_in_a_parallel_iterator() {
    let drill = drill("duration = '100ms'").script(|_| Ok(()));
    let pool = rayon::ThreadPoolBuilder::new()
        .num_threads(2)
        .build()
        .unwrap();
    let passes = |seed| drill.clone().seed(seed).jobs(1).run().unwrap().passed();
    assert!(pool.install(|| (0..1000).into_par_iter().all(passes)));
}

#[test]
fn the_saved_drill_names_its_server() {
    let drill = super::drill("")
        .server("redis-server")
        .unwrap()
        .script(|_| Err("too slow".into()));
    let report = drill.seed(3).run().unwrap().report.unwrap();
    let text = std::fs::read_to_string(report.with_file_name("drill.toml")).unwrap();
    assert!(text.contains("--seed 3 --server redis-server."), "{text}");
}
