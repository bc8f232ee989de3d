//! Sweeps for which the right advice is known in advance.

use redrill::sweep::{Finished, Options, Sweep};
use redrill_reports::sweep::{Judgement, Sweep as SweepResult, table};

/// In each run, a master really fails at a random time.
const FAILURE: &str = r#"
name = "known"
duration = "60s"
[workload]
clients = { per-master = 1, rate = "10/s" }
[[step]]
at = "5s"
jitter = "20s"
crash = "one:master"
restart-after = "30s"
"#;

fn swept(drill: &str, timeouts: &str, slo: &str, seeds: u64) -> SweepResult {
    let options = Options {
        set: vec![format!("config.cluster-node-timeout={timeouts}")],
        slo: vec![slo.to_owned()],
        seeds: Some(0..seeds),
        ..Options::default()
    };
    let sweep = Sweep::parse(drill, &options).unwrap_or_else(|bad| panic!("{bad}"));
    sweep.run(&Finished::default(), |_, _| Ok(())).unwrap()
}

/// Checks the recommended node-timeout, and that the printed advice names it.
#[track_caller]
fn assert_advice(swept: &SweepResult, timeout: &str) {
    let text = table::render(swept, false);
    let advice = &swept.advice;
    let index = advice.chosen.or(advice.preferred).expect(&text);
    assert_eq!(swept.data.configurations[index].label, timeout, "{text}");
    let named = match advice.chosen {
        Some(_) => format!("Take cluster-node-timeout {timeout}:"),
        None => format!("The best candidate is\ncluster-node-timeout {timeout}."),
    };
    assert!(text.contains(&named), "{text}");
    let widest = text.lines().map(|line| line.chars().count()).max();
    assert!(widest <= Some(80), "{text}");
}

const OBJECTIVES: &str = "write-gap p95 < 30s, false-failovers < 100/day";

#[test]
fn in_a_quiet_network_the_shortest_timeout_is_best() {
    let quiet = format!(
        "{FAILURE}\n[[weather.pause]]\non = \"all\"\ncause = \"fork\"\nrate = \"6/min\"\n\
         length = \"uniform(20ms, 90ms)\"\n"
    );
    let swept = swept(&quiet, "1000,5000,15000", OBJECTIVES, 8);
    assert_advice(&swept, "1000");
}

#[test]
fn with_noisy_neighbours_the_timeout_must_be_longer_than_the_pauses() {
    let noisy = format!(
        "{FAILURE}\n[[weather.pause]]\non = \"masters\"\ncause = \"vm-steal\"\nrate = \"3/min\"\n\
         length = \"uniform(2200ms, 3000ms)\"\n"
    );
    let swept = swept(&noisy, "1000,5000,15000", OBJECTIVES, 8);
    assert_eq!(swept.advice.judgement(0), Some(Judgement::Missed));
    assert_advice(&swept, "5000");
}

#[test]
fn rounds_give_their_seeds_to_the_value_that_is_taken_and_none_to_one_that_clearly_misses() {
    let drill = format!(
        "{}\n[[weather.pause]]\non = 'masters'\ncause = 'vm-steal'\nrate = '1/h'\nlength = 'uniform(1200ms, 1500ms)'\n\
         [sweep]\nset = {{ 'config.cluster-node-timeout' = '500,2000,3000' }}\nslo = 'write-gap p90 < 9s, false-failovers < 1/day'",
        FAILURE
            .replace("60s", "14s")
            .replace("20s", "1s")
            .replace("30s", "7s")
    );
    let sweep = Sweep::parse(&drill, &Options::default())
        .unwrap()
        .for_rounds()
        .unwrap();
    let (mut finished, stop) = (
        Finished::default(),
        std::sync::atomic::AtomicBool::new(false),
    );
    let mut run = || {
        sweep
            .run_in_rounds(&mut finished, &stop, |_| (), |_, _| Ok(()))
            .unwrap()
            .unwrap()
    };
    let swept = run();
    assert_advice(&swept, "2000");
    let seeds = Vec::from_iter(swept.data.configurations.iter().map(|it| it.runs.len()));
    assert_eq!(seeds, [20, 40, 20]);
    let text = table::render_advice(&swept, false);
    let first: Vec<&str> = text.lines().take(10).map(str::trim).collect();
    let first = first.join(" ");
    assert!(
        first.contains("CONFIG SET cluster-node-timeout 2000") && !text.contains("Undecided"),
        "{text}"
    );
    assert!(
        swept.total(1).unwrap().estimate < swept.total(2).unwrap().low,
        "{text}"
    );
    assert_eq!(run(), swept);
    let saved = redrill_reports::saved::sweep(serde_json::to_value(&swept).unwrap());
    assert_eq!(SweepResult::new(saved.unwrap()), swept);
}

#[test]
fn a_sweep_without_weather_says_so_before_it_runs_and_its_example_is_valid() {
    let options = Options {
        set: vec!["config.cluster-node-timeout=1000,2000".to_owned()],
        slo: vec![OBJECTIVES.to_owned()],
        ..Options::default()
    };
    let warning = Sweep::parse(FAILURE, &options)
        .unwrap()
        .forewarning()
        .unwrap();
    let example = &warning[warning.find("[[weather").unwrap()..];
    let mended = Sweep::parse(&format!("{FAILURE}{example}"), &options).unwrap();
    assert_eq!(mended.forewarning(), None);
}

#[test]
fn pauses_late_in_a_recording_count_even_if_the_drill_is_short() {
    let folder = tempfile::tempdir().unwrap();
    // Nothing happens in the first half hour. A run takes one minute.
    let pauses = (90..180).map(|third| {
        let (at_ms, master) = (third * 20_000, third % 3 + 1);
        format!("{at_ms},m{master},2800\n")
    });
    std::fs::write(folder.path().join("pauses.csv"), pauses.collect::<String>()).unwrap();
    let path = folder.path().join("known.toml");
    let recorded = "[weather]\ntrace = \"pauses.csv\"\ntrace-length = \"1h\"\n";
    std::fs::write(&path, format!("{FAILURE}\n{recorded}")).unwrap();
    let options = Options {
        set: vec!["config.cluster-node-timeout=1000,5000,15000".to_owned()],
        slo: vec![OBJECTIVES.to_owned()],
        seeds: Some(0..12),
        ..Options::default()
    };
    let sweep = Sweep::from_file(&path, &options).unwrap_or_else(|bad| panic!("{bad}"));
    let swept = sweep.run(&Finished::default(), |_, _| Ok(())).unwrap();
    assert_eq!(swept.data.recorded_ms, Some(3_600_000.0));
    assert_advice(&swept, "5000");
}

#[test]
fn short_pauses_do_not_hide_long_outages() {
    let mixed = format!(
        "{FAILURE}\n[[weather.pause]]\non = \"masters\"\ncause = \"vm-steal\"\nrate = \"6/min\"\n\
         length = \"uniform(1.1s, 1.6s)\"\n"
    );
    let swept = swept(&mixed, "5000,15000", "write-gap p95 < 10s", 8);
    let pauses = swept.statistics[1].survived.as_ref().unwrap();
    assert!(pauses.values > 50, "{pauses:?}");
    assert_eq!(swept.advice.judgement(1), Some(Judgement::Missed));
    assert_advice(&swept, "5000");
}
