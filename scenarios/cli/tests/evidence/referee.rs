//! Runs redrill on the truth and on the evidence of one cluster after another.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;

use redrill_testing::Dice;

use super::answers::{Answer, Grade, compare, draw_limits};
use super::cluster::{Cluster, PASSWORD};
use super::collection::{Collection, Source};
use super::rehearsal::Rehearsal;
use super::statistics::Statistics;
use super::truth;

/// One seed, with the folder for its files.
pub(super) struct Case<'a> {
    pub(super) seed: u64,
    pub(super) dice: Dice,
    pub(super) folder: &'a Path,
}

pub(super) struct Referee {
    tested: PathBuf,
    /// The binary that simulates the truth.
    trusted: PathBuf,
    json_by_drill: BTreeMap<String, String>,
    pub(super) statistics: Statistics,
}

impl Referee {
    pub(super) fn new() -> Self {
        let path = |variable| std::env::var_os(variable).map(PathBuf::from);
        let tested = path("REDRILL").unwrap_or_else(|| env!("CARGO_BIN_EXE_redrill").into());
        Self {
            trusted: path("REDRILL_TRUTH").unwrap_or_else(|| tested.clone()),
            tested,
            json_by_drill: BTreeMap::new(),
            statistics: Statistics::default(),
        }
    }

    /// Whether all answers are acceptable. It prints the others.
    pub(super) fn judge(
        &mut self,
        case: &mut Case<'_>,
        cluster: &Cluster,
        collection: &Collection,
        source: &dyn Source,
    ) -> bool {
        let mut arguments = collection.save(cluster, source, case.folder);
        if collection.is_imported_first {
            run(
                &self.tested,
                case.folder,
                "import --out mine.toml",
                &arguments,
            );
            let drill = std::fs::read_to_string(case.folder.join("mine.toml")).unwrap();
            assert!(!drill.contains(PASSWORD), "mine.toml has the password");
            arguments = vec!["mine.toml".to_owned()];
        }
        // Without manifests, redrill answers for nodes that nothing restarts.
        let visible = Cluster {
            pods: cluster.pods.filter(|_| collection.has_manifests),
            ..cluster.clone()
        };
        let truth = self.truth(&visible, case.folder);
        let limits = draw_limits(&mut case.dice, &truth);
        if !limits.is_empty() {
            let texts: Vec<&str> = limits.iter().map(|limit| limit.text.as_str()).collect();
            arguments.push(format!("--expect={}", texts.join(",")));
        }
        let json = rehearse(&self.tested, case.folder, "stated", &arguments);
        let answers = compare(&serde_json::from_str(&json).unwrap(), &truth, &limits);
        let has_false_fact = collection.false_fact(cluster).is_some();
        self.statistics
            .add(collection.kinds(cluster), &answers, has_false_fact);
        report(case.seed, cluster, collection, &answers)
    }

    fn truth(&mut self, cluster: &Cluster, folder: &Path) -> Rehearsal {
        let drill = truth::drill(cluster);
        std::fs::write(folder.join("truth.toml"), &drill).unwrap();
        let simulate = || rehearse(&self.trusted, folder, "truth", &["truth.toml".to_owned()]);
        let json = self.json_by_drill.entry(drill).or_insert_with(simulate);
        let truth: Rehearsal = serde_json::from_str(json).unwrap();
        assert!(truth.unknowns.is_empty(), "truth.toml has unknown facts");
        truth
    }
}

/// Prints the bad answers, and returns whether the cluster passes.
fn report(seed: u64, cluster: &Cluster, collection: &Collection, answers: &[Answer]) -> bool {
    let worst_allowed = if collection.is_complete(cluster) {
        Grade::Right
    } else {
        Grade::Unknown
    };
    let bad: Vec<&Answer> = answers
        .iter()
        .filter(|answer| answer.grade > worst_allowed)
        .collect();
    if bad.is_empty() {
        return true;
    }
    eprintln!("seed {seed}: {:?}\n  {collection:?}", cluster.troubles);
    let false_fact = collection.false_fact(cluster);
    if let Some(fact) = &false_fact {
        eprintln!("  The only word on {fact} is false.");
    }
    for answer in bad {
        let label = match (answer.grade, &false_fact) {
            (Grade::Wrong, Some(_)) => "misled",
            (Grade::Wrong, None) => "WRONG",
            (Grade::Unknown | Grade::Right, _) => "UNKNOWN with all evidence",
        };
        eprintln!("  {label}: {}", answer.description);
    }
    false_fact.is_some()
}

fn rehearse(program: &Path, folder: &Path, out: &str, arguments: &[String]) -> String {
    let command = format!("rehearse --no-plan --seeds 1 --jobs 1 --format json --out {out}");
    run(program, folder, &command, arguments)
}

/// Returns the standard output, and adds the command to `commands.txt`.
fn run(program: &Path, folder: &Path, command: &str, arguments: &[String]) -> String {
    let line = format!(
        "{} {command} '{}'",
        program.display(),
        arguments.join("' '")
    );
    let log = std::fs::File::options()
        .create(true)
        .append(true)
        .open(folder.join("commands.txt"));
    writeln!(log.unwrap(), "{line}").unwrap();
    let output = Command::new(program)
        .args(command.split(' '))
        .args(arguments)
        .current_dir(folder)
        .env("NO_COLOR", "1")
        .output()
        .unwrap();
    let out = String::from_utf8(output.stdout).unwrap();
    let err = String::from_utf8(output.stderr).unwrap();
    let has_result = matches!(output.status.code(), Some(0 | 100..=103));
    assert!(has_result, "{line}: {}\n{err}", output.status);
    assert!(
        !out.contains(PASSWORD) && !err.contains(PASSWORD),
        "{line} prints the password"
    );
    out
}
