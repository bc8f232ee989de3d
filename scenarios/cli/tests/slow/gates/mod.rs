//! Tries to stay green: takes a drill that must fail, and states the same thing in each other way.
//!
//! `GATE_SEEDS=0..1000` chooses the drills, and `REDRILL` another build of the command.

mod case;
mod single;

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use redrill::Drill;
use redrill_testing::{Generated, short_or_long};
use tempfile::TempDir;

use self::case::{Case, Harm, PROGRAM};
use crate::support::installed::needs;
use crate::support::{one_line, redrill, root};

const GATES: Generated<'_> = Generated {
    part: "gates",
    prefix: "GATE",
    test: "--test slow gates::",
};

const MISSED: i32 = 100;

/// It changes no result.
const AXIS: &str = "--set=config.repl-backlog-size=1mb,2mb";

#[test]
fn no_way_to_state_a_missed_limit_passes() {
    needs!(Pytest);
    let can_simulate_programs = cfg!(all(target_os = "linux", target_arch = "x86_64"));
    // The first three have no program, whose runs take seconds.
    let seeds = GATES.seeds(0..short_or_long(3, 12));
    let cases = seeds.into_iter().map(|seed| (seed, Case::draw(seed)));
    let possible =
        cases.filter(|(_, case)| can_simulate_programs || case.harm != Harm::LateProgram);
    GATES.assert_only_listed_fail(possible.map(|(seed, case)| {
        let mut gate = Gate::new(case);
        gate.by_file_and_flag();
        gate.on_another_cluster();
        gate.in_experiments();
        gate.in_rust();
        // It takes as long as all other ways together.
        if can_simulate_programs && (seed < 12 || seed.is_multiple_of(7)) {
            gate.in_pytest();
        }
        (
            seed,
            (!gate.wrong.is_empty()).then(|| format!("{:?}: {}", gate.case, gate.wrong.join("; "))),
        )
    }));
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn a_late_program_fails_a_run_a_sweep_and_a_hunt() {
    needs!(Pytest);
    let mut gate = Gate::new(Case::draw(3));
    assert_eq!(gate.case.harm, Harm::LateProgram);
    gate.run(&["whole.toml"]);
    gate.in_experiments();
    assert!(
        gate.wrong.is_empty(),
        "{:?}\n{}",
        gate.wrong,
        GATES.command(3)
    );
}

struct Gate {
    case: Case,
    folder: TempDir,
    /// The ways that have passed, or have failed for another reason.
    wrong: Vec<String>,
}

impl Gate {
    fn new(case: Case) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let (cluster, limit, steps) = (
            case.cluster(case.node_timeout_ms),
            case.limit_line(),
            case.steps(),
        );
        let settings = format!(
            "cluster-enabled yes\ncluster-node-timeout {}\nsave \"\"\n",
            case.node_timeout_ms
        );
        let files = [
            ("whole.toml", format!("{cluster}{limit}{steps}")),
            ("no-limit.toml", format!("{cluster}{steps}")),
            ("fast.toml", format!("{}{limit}{steps}", case.cluster(500))),
            (
                "joined.toml",
                format!("on-cluster = 'cluster.toml'\n{limit}{steps}"),
            ),
            ("calm.toml", format!("{cluster}{limit}")),
            ("cluster.toml", cluster),
            ("redis.conf", settings),
            ("program.py", PROGRAM.to_owned()),
        ];
        for (name, text) in files {
            fs::write(folder.path().join(name), text).unwrap();
        }
        Self {
            case,
            folder,
            wrong: Vec::new(),
        }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn require(&mut self, holds: bool, way: &str, what: &str) {
        self.wrong
            .extend((!holds).then(|| format!("{way}: {what}")));
    }

    /// The exit code and the output of a command that runs the drill, with its program if it has one.
    fn command(&self, arguments: &[&str]) -> (i32, String) {
        let client =
            (self.case.harm == Harm::LateProgram).then_some("--client=python3 -S program.py");
        let all: Vec<&str> = arguments
            .iter()
            .copied()
            .chain(client)
            .chain(["--jobs=1"])
            .collect();
        let done = redrill(self.folder.path(), &all);
        (done.code, done.out)
    }

    fn must_have_missed(&mut self, way: &str, (code, output): (i32, String)) {
        self.require(code == MISSED, way, &format!("exit code {code}"));
        let has_reason = one_line(&output).contains(&self.case.reason());
        self.require(has_reason || code != MISSED, way, "another reason");
    }

    /// `redrill run`, with all that a gate may read.
    fn run(&mut self, arguments: &[&str]) {
        let way = arguments.join(" ");
        let seed = format!("--seed={}", self.case.seed);
        let seed = (!way.contains("--seeds")).then_some(seed.as_str());
        let mut all = vec![
            "run",
            "--junit=junit.xml",
            "--markdown=summary.md",
            "--out=out",
        ];
        all.extend(arguments.iter().copied().chain(seed));
        self.must_have_missed(&way, self.command(&all));
        let [junit, markdown] = ["junit.xml", "summary.md"].map(|name| {
            let text = fs::read_to_string(self.path(name)).unwrap_or_default();
            fs::write(self.path(name), "").unwrap();
            text
        });
        self.require(junit.contains("<failure"), &way, "JUnit");
        self.require(
            markdown
                .lines()
                .next()
                .is_some_and(|title| title.contains("missed")),
            &way,
            "Markdown",
        );
    }

    fn by_file_and_flag(&mut self) {
        // Only the limit may be the reason.
        let (code, _) =
            self.command(&["run", "no-limit.toml", "--set=expect.loss=any", "--out=out"]);
        self.require(code == 0, "without a limit", &format!("exit code {code}"));

        self.run(&["whole.toml"]);
        let replayed = redrill(self.folder.path(), &["replay", "out/events.ndjson"]);
        self.must_have_missed("replay", (replayed.code, replayed.out));
        self.run(&[
            "whole.toml",
            &format!("--seeds={}..{}", self.case.seed, self.case.seed + 2),
        ]);
        if let Some(limit) = self.case.limit.clone() {
            self.run(&[
                "no-limit.toml",
                &format!("--set=expect.{}={}", limit.measure, limit.value),
            ]);
            self.run(&["no-limit.toml", &format!("--expect={}", self.case.reason())]);
        }
    }

    fn on_another_cluster(&mut self) {
        self.run(&["fast.toml", "--cluster=cluster.toml"]);
        self.run(&["fast.toml", "--config=redis.conf"]);
        self.run(&[
            "fast.toml",
            &format!(
                "--set=config.cluster-node-timeout={}",
                self.case.node_timeout_ms
            ),
        ]);
        self.run(&["joined.toml"]);
    }

    fn in_experiments(&mut self) {
        if self.case.harm == Harm::LateProgram {
            let hunt = ["hunt", "calm.toml", "--seeds=2", "--follow-up=1ms"];
            self.must_have_missed("hunt", self.command(&hunt));
        } else {
            let engine = self.case.engine;
            let upgrade = [
                "upgrade",
                "whole.toml",
                "--from=redis-6.2",
                "--to",
                engine,
                "--seeds=1",
            ];
            if engine != "redis-6.2" {
                self.must_have_missed("upgrade", self.command(&upgrade));
            }
        }
        // A sweep causes losses on purpose, so the default does not hold in it.
        if self.case.limit.is_none() {
            return;
        }
        let sweep = ["sweep", "whole.toml", AXIS, "--seeds=2"];
        self.must_have_missed(
            "sweep",
            self.command(&[&sweep[..], &["--out=sweep"]].concat()),
        );
        for part in [
            ["--shard=1/2", "--out=first"],
            ["--shard=2/2", "--out=second"],
        ] {
            self.command(&[&sweep[..], &part].concat());
        }
        let merged = redrill(
            self.folder.path(),
            &["merge", "first", "second", "--out=merged"],
        );
        self.must_have_missed("merge", (merged.code, merged.out));
    }

    fn in_rust(&mut self) {
        // `tests/slow/programs` of the library has the limits of programs in Rust.
        if self.case.harm == Harm::LateProgram {
            return;
        }
        for file in ["whole.toml", "joined.toml"] {
            let drill = Drill::from_file(self.path(file)).unwrap();
            let outcome = drill.seed(self.case.seed).run().unwrap();
            let way = format!("Rust with {file}");
            self.must_have_missed(
                &way,
                (
                    outcome.summary.outcome.exit_code().into(),
                    outcome.to_string(),
                ),
            );
            self.require(!outcome.passed(), &way, "passed()");
            self.require(
                outcome.summary.junit().unwrap().contains("<failure"),
                &way,
                "JUnit",
            );
        }
    }

    fn in_pytest(&mut self) {
        // The fixture must fail by the limit of the drill, or else by its own default.
        let lost = if self.case.limit.is_some() {
            "None"
        } else {
            "0"
        };
        let pause = if self.case.harm == Harm::LateProgram {
            10.0
        } else {
            0.2
        };
        let test = format!(
            "import program, pytest\n\n@pytest.mark.drill('whole.toml', simulated=True, max_lost_writes={lost})\n\
             def test_gate(drill):\n    program.work({}, {pause})\n",
            self.case.duration_s()
        );
        fs::write(self.path("test_gate.py"), test).unwrap();
        let command =
            std::env::var_os("REDRILL").unwrap_or_else(|| env!("CARGO_BIN_EXE_redrill").into());
        let done = Command::new(crate::support::installed::python())
            .args(["-B", "-m", "pytest", "test_gate.py"])
            .current_dir(self.folder.path())
            .env("REDRILL", command)
            .env("PYTHONPATH", root().join("python"))
            .env("PYTEST_PLUGINS", "redrill.pytest_plugin")
            .output()
            .unwrap();
        let output = one_line(&String::from_utf8_lossy(&done.stdout));
        let reason = if self.case.limit.is_some() {
            self.case.reason()
        } else {
            "acknowledged writes lost".to_owned()
        };
        self.require(
            done.status.code() == Some(1),
            "pytest",
            &done.status.to_string(),
        );
        self.require(output.contains(&reason), "pytest", "another reason");
    }
}
