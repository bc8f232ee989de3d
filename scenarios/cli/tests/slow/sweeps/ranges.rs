//! A range is a promise. We draw questions for `tune` and `sweep --find`, and check each answer with plain runs on fresh
//! seeds: at both ends of a range, and at values inside that the search has not chosen.
//!
//! `RANGE_SEEDS=FIRST..END` draws other questions.

use redrill_testing::{Dice, Generated};
use serde_json::Value;
use statrs::distribution::{Binomial, DiscreteCDF};
use tempfile::TempDir;

use crate::support::redrill;

/// Behind an answer, and behind each check of it.
const RUNS: u64 = 20;

/// A check refutes an answer if the share that this allows makes its misses so unlikely.
const CHANCE: f64 = 0.001;

/// The first of each is the default.
const SETTINGS: [&[&str]; 5] = [
    &[
        "",
        "engine = 'redis-6.2'",
        "engine = 'redis-8.0'",
        "engine = 'valkey-8.1'",
        "engine = 'valkey-9.1'",
    ],
    &["", "", "cluster.masters = 5"],
    &["", "", "", "cluster.replicas-per-master = 2"],
    &["", "cluster.zones = ['a', 'b', 'c']"],
    &["", "", "", "network.within-zone = '10ms'"],
];

const QUIET: &str = "workload.clients = { count = 1, rate = '1/s' }";
const WRITERS: &str = "workload = { writes = 1.0, clients = { per-master = 1, rate = '20/s', timeout = '200ms', hedge = '50ms' } }";

struct Question {
    folder: TempDir,
    dice: Dice,
    cluster: String,
    refuted: Vec<String>,
    checks: usize,
}

impl Question {
    fn about(cluster: &str, dice: Dice) -> Self {
        Self {
            folder: tempfile::tempdir().unwrap(),
            dice,
            cluster: cluster.to_owned(),
            refuted: Vec::new(),
            checks: 0,
        }
    }

    /// The command can use `q.toml`, which has the cluster and these lines.
    fn ask(&self, lines: &str, command: &str) -> Value {
        std::fs::write(
            self.folder.path().join("q.toml"),
            format!("{}\n{lines}", self.cluster),
        )
        .unwrap();
        let words: Vec<_> = command.split(' ').chain(["--format", "json"]).collect();
        let done = redrill(self.folder.path(), &words);
        assert!(
            done.code == 0 || done.code >= 100,
            "{command}\n{}",
            done.err
        );
        serde_json::from_str(&done.out).unwrap()
    }

    fn values_in(&mut self, low: u64, high: u64) -> Vec<u64> {
        let middle = (low * high).isqrt();
        let mut values = vec![
            low,
            middle,
            middle + self.dice.below((high - middle + 1) as usize) as u64,
            high,
        ];
        values.dedup();
        values
    }

    fn check(&mut self, lines: &str, is_miss: impl Fn(&Value) -> bool) {
        let first = 1000 * (self.checks as u64 + 1);
        let command = format!("run q.toml --seeds {first}..{}", first + RUNS);
        let summary = self.ask(lines, &command);
        let misses = summary["runs"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|run| is_miss(run))
            .count() as u64;
        // No miss in so many runs excludes this share, with 95 % confidence.
        let allowed = 1.0 - 0.05_f64.powf(1.0 / RUNS as f64);
        if misses > 0 && Binomial::new(allowed, RUNS).unwrap().sf(misses - 1) < CHANCE {
            self.refuted.push(format!(
                "{misses} misses in `{command}` of\n{}\n{lines}",
                self.cluster
            ));
        }
        self.checks += 1;
    }

    fn tune_for_pause(&mut self, pause_ms: u64) {
        let answer = self.ask(
            "",
            &format!("tune q.toml --pause {pause_ms}ms --seeds {RUNS}"),
        );
        self.check_pause(&answer, pause_ms);
    }

    fn check_pause(&mut self, answer: &Value, pause_ms: u64) {
        let lowest = answer["lowest_ms"].as_u64().unwrap();
        for timeout_ms in self.values_in(lowest, lowest.max(pause_ms * 5 / 4)) {
            self.check(&absence("stall", timeout_ms, pause_ms), has_failover);
        }
    }

    /// The drill knows of a pause, and `--pause` names a shorter one.
    fn tune_for_known_pause(&mut self, known: &str, pause_ms: u64) {
        let answer = self.ask(known, &format!("tune q.toml --pause 200ms --seeds {RUNS}"));
        self.check_pause(&answer, pause_ms);
    }

    fn tune_for_both(&mut self, pause_ms: u64, resume_ms: u64) {
        let answer = self.ask(
            "",
            &format!(
                "tune q.toml --pause {pause_ms}ms --resume-within {resume_ms}ms --seeds {RUNS}"
            ),
        );
        let range = answer["lowest_ms"]
            .as_u64()
            .zip(answer["highest_ms"].as_u64());
        let Some((lowest, highest)) = range.filter(|(lowest, highest)| lowest <= highest) else {
            return;
        };
        for timeout_ms in self.values_in(lowest, highest) {
            self.check(&absence("stall", timeout_ms, pause_ms), has_failover);
            let death = drill(
                WRITERS,
                timeout_ms,
                "crash = 'one:master', how = 'power-off'",
                resume_ms,
            );
            self.check(&death, |run| {
                run["failovers"][0]["write_gap_ms"]
                    .as_f64()
                    .is_none_or(|ms| ms > resume_ms as f64)
            });
        }
    }

    /// `with` makes the drill for a value of the searched number.
    fn find(&mut self, search: &str, highest: u64, with: impl Fn(u64) -> String) {
        let lines = with(highest) + "\nexpect.failovers = 'max <= 0'";
        let answer = self.ask(
            &lines,
            &format!("sweep q.toml --find {search} --seeds {RUNS}"),
        );
        for range in answer["ranges"][0].as_array().unwrap() {
            let is_always = range["missed"] == "always";
            if is_always || range["missed"] == "never" {
                let [low, high] =
                    [0, 1].map(|end| range["positions"][end].as_f64().unwrap().round() as u64);
                for value in self.values_in(low, high) {
                    self.check(&with(value), |run| has_failover(run) != is_always);
                }
            }
        }
    }

    fn drawn(seed: u64) -> Self {
        let mut dice = Dice::new(seed);
        let cluster = SETTINGS.map(|choices| dice.pick(choices)).join("\n");
        let ms = dice.pick(&[500, 800, 1000, 1000, 1200, 1500, 2000, 3000]);
        let fault = dice.pick(&["stall", "stall", "cut"]);
        let factor = dice.pick(&[2, 3, 4]);
        let mut question = Self::about(&cluster, dice);
        match seed % 4 {
            // A fork takes 30 ms for each GiB.
            0 if seed % 16 == 4 => question.tune_for_known_pause(&format!("data.size = '{}MiB'", ms * 1024 / 30), ms),
            0 if seed % 16 == 8 => question.tune_for_known_pause(&format!("weather.pause = [{{ on = 'all', rate = '1/day', cause = 'swap', length = '{ms}ms' }}]"), ms),
            0 => question.tune_for_pause(ms),
            1 => question.tune_for_both(ms, factor * ms + 2000),
            2 => question.find(
                &format!("step.1.for=200ms..{}ms", factor * ms),
                factor * ms,
                |length_ms| absence(fault, ms, length_ms),
            ),
            _ => question.find(
                &format!("config.cluster-node-timeout=200..{}", factor * ms),
                factor * ms,
                |timeout_ms| absence(fault, timeout_ms, ms),
            ),
        }
        question
    }
}

fn drill(load: &str, timeout_ms: u64, fault: &str, lasts_ms: u64) -> String {
    format!(
        "duration = '{}ms'\nconfig.cluster-node-timeout = {timeout_ms}\n{load}\nstep = [{{ at = '4s', jitter = '3s', expect = 'any', {fault} }}]",
        lasts_ms + 9000
    )
}

fn absence(kind: &str, timeout_ms: u64, lasts_ms: u64) -> String {
    drill(
        QUIET,
        timeout_ms,
        &format!("{kind} = 'one:master', for = '{lasts_ms}ms'"),
        lasts_ms,
    )
}

fn has_failover(run: &Value) -> bool {
    !run["failovers"].as_array().unwrap().is_empty()
}

#[test]
fn plain_runs_confirm_the_answers_to_drawn_questions() {
    let generated = Generated {
        part: "ranges",
        prefix: "RANGE",
        test: "--test slow drawn_questions",
    };
    let mut results = Vec::new();
    for seed in generated.seeds([0]) {
        let Question {
            checks, refuted, ..
        } = Question::drawn(seed);
        // Two limits can exclude each other.
        assert!(checks > 0 || seed % 4 == 1, "question {seed} has no range");
        eprintln!(
            "question {seed}: {checks} checks, {} refuted",
            refuted.len()
        );
        refuted.iter().for_each(|why| eprintln!("{why}"));
        results.push((seed, (!refuted.is_empty()).then(|| "refuted".to_owned())));
    }
    generated.assert_only_listed_fail(results);
}

#[test]
fn a_range_has_no_hole_and_tolerates_the_fork_of_its_data() {
    let mut question = Question::about("data.size = '34GiB'", Dice::new(0));
    let lowest = question.ask("", "tune q.toml --pause 200ms --seeds 4")["lowest_ms"]
        .as_u64()
        .unwrap();
    assert!(lowest > 600, "{lowest}");
    question.check(
        &drill(QUIET, lowest + 100, "run = 'BGSAVE', on = 'm1'", 0),
        has_failover,
    );
    assert_eq!(question.refuted, [""; 0]);
}
