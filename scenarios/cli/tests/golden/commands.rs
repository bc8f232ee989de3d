//! One file in `commands` for each subcommand: its usual output, its JSON if it has any, and often a refusal.

use std::path::Path;

use super::transcript::Transcript;
use crate::support::redrill;

const SWEEP: &str = "sweep short.toml --set config.cluster-node-timeout=1000,2000 --out sweep";
const LOGS: &str = "n0.log n1.log n2.log n3.log n4.log n5.log";

impl Transcript {
    /// Runs the command twice: as it is, and with `--format json`.
    fn run_both(&mut self, arguments: &str) -> &mut Self {
        self.run(arguments)
            .run(&format!("{arguments} --format json"))
    }

    fn run_both_timed(&mut self, arguments: &str) -> &mut Self {
        self.run_timed(arguments)
            .run_timed(&format!("{arguments} --format json"))
    }
}

/// Each entry is a test, and a file of the same name.
macro_rules! golden {
    ($($(#[$comment:meta])* $name:ident: $commands:expr;)+) => {$(
        $(#[$comment])*
        #[test]
        fn $name() {
            let commands: fn(&mut Transcript) -> &mut Transcript = $commands;
            commands(&mut Transcript::new()).assert_is("commands", stringify!($name));
        }
    )+};
}

golden! {
    bench: |shell| shell
        .run_without_numbers("bench --nodes 6 --world event --seconds 1 --seeds 0")
        .run_without_numbers("bench --nodes 6 --world event --seconds 1 --seeds 0 --format json");
    calibrate: |shell| shell.run_both("calibrate measured.jsonl --seeds 2");
    check: |shell| shell.run_both("check short.toml").run_both("check cluster-nodes.txt");
    compare: |shell| shell
        .run("run short.toml --seeds 5 --out a")
        .run("run short.toml --seeds 5 --out b --set config.cluster-node-timeout=2000")
        .run_both("compare a/summary.json b/summary.json");
    /// The scripts are long, and clap writes them.
    completions: |shell| shell.run("completions --help").run("completions csh");
    drills: |shell| shell.run_both("drills").run("drills kill-master").run("drills kill-mister");
    explain: |shell| shell.run("explain").run("explain no-quorum").run("explain no-quorom");
    findings: |shell| shell.run_both("findings");
    help: |shell| shell.run("help");
    hunt: |shell| shell.run_both_timed("hunt --seeds 2");
    import: |shell| shell.run("import cluster-nodes.txt").run("import --kubernetes kubernetes.yaml");
    incident: |shell| shell
        .run_both("incident cluster-nodes.after-failover.txt")
        .run_both(&format!("incident {LOGS}"));
    init: |shell| shell.run("init mine.toml").run("init mine.toml");
    /// It runs until it is stopped. `.ci/browser` tests its page.
    lab: |shell| shell.run("lab --help").run("lab missing.toml --no-open");
    merge: |shell| shell
        .run_timed("hunt --seeds 4 --shard 1/2 --out first")
        .run_timed("hunt --seeds 4 --shard 2/2 --out second")
        .run_both_timed("merge first second --out all");
    /// Its table shows CPU time.
    museum: |shell| shell.run_timed("museum redis-1479 --format json").run("museum no-such-bug");
    record: |shell| shell.run_without_numbers("record --for 1ms --name a --out records");
    rehearse: |shell| shell
        .run_both_timed("rehearse cluster-nodes.txt --seeds 1 --set config.cluster-node-timeout=1000");
    replay: |shell| shell.run("run short.toml --out run").run_both("replay run/events.ndjson");
    run: |shell| shell
        .run_both("run short.toml")
        .run("run short.toml --details")
        .run("run short.toml --seeds 3")
        .run("run short.toml --expect write-gap<1s")
        .run("run missing.toml");
    runbook: |shell| shell.run("runbook short.toml --cluster cluster-nodes.txt --seeds 2 --set duration=150s --set step.1.at=30s --set step.1.restart-after=75s --set expect.write-gap=max<60s");
    /// Standard input is closed, so the drill ends at once.
    serve: |shell| shell.run_without_numbers("serve short.toml --port 0 --manual --until-eof");
    sweep: |shell| shell.run_both_timed(&format!("{SWEEP} --seeds 1"));
    tune: |shell| shell.run_both_timed("tune --pause 1s --resume-within 5s --seeds 2");
    upgrade: |shell| shell.run_both("upgrade short.toml --to valkey-8.0 --seeds 1");
    /// It needs a real server, so its results are in the target `slow`.
    verify: |shell| shell.run("verify --help").run("verify short.toml --server no-such-server");
}

#[test]
fn each_subcommand_has_a_file() {
    let package = Path::new(env!("CARGO_MANIFEST_DIR"));
    let script = redrill(package, &["completions", "fish"]).out;
    let names: Vec<&str> = script
        .lines()
        .filter(|line| line.contains("needs_command\" -f -a"))
        .map(|line| line.split('"').nth(3).unwrap())
        .collect();
    assert!(names.contains(&"run"), "{names:?}");
    for name in names {
        let file = package.join(format!("tests/golden/commands/{name}.snap"));
        assert!(file.exists(), "add `{name}` to {}", file!());
    }
}
