//! Gives the evidence to each command.

use std::path::Path;

use serde_json::Value;

use crate::case::{Case, SUPERVISOR};
use crate::damage::Damage;
use crate::design;
use crate::evidence::{Evidence, NODES, REDIS_CONF};
use crate::listeners::Listeners;
use crate::names;
use crate::rehearsal::Rehearsal;
use crate::replies::Replies;
use crate::said::Said;
use crate::support::{Done, redrill};
use crate::truth::Truth;

/// The exit code for a cluster that a command cannot simulate.
const REFUSED: i32 = 3;

/// Only an outage that does not end misses it.
const LIMIT: &str = "outage<10m";

pub(crate) struct Answer {
    pub(crate) command: &'static str,
    pub(crate) said: Said,
    pub(crate) page: Option<String>,
    /// Whether it had all evidence.
    pub(crate) must_know: bool,
}

pub(crate) struct Answers {
    pub(crate) incident: Answer,
    pub(crate) check: Answer,
    /// That of the drill which `import` has written, if `check` says that the cluster is down.
    pub(crate) check_of_drill: Option<Said>,
    pub(crate) rehearse: Option<Answer>,
    /// `None` also if `rehearse` has refused to begin.
    pub(crate) rehearsal: Option<Rehearsal>,
    /// `Null` if `tune` has refused to begin.
    pub(crate) tuning: Option<Value>,
    /// By node, the address that `incident` and `rehearse` have seen.
    pub(crate) addresses: Vec<String>,
    /// The commands, and their output.
    pub(crate) transcript: String,
}

struct Operator<'a> {
    case: &'a Case,
    folder: &'a Path,
    /// The list or the address, with its options.
    source: String,
    transcript: String,
}

/// The truth only decides which of the slow commands are worth their time.
pub(crate) fn ask(case: &Case, replies: &Replies, truth: &Truth, folder: &Path) -> Answers {
    let (is_live, node_count) = (case.evidence == Evidence::All, case.design.node_count);
    let listeners = is_live.then(|| Listeners::start(replies, node_count));
    let address = |node| match &listeners {
        Some(listeners) => listeners.address(node),
        None => design::address(node),
    };
    let source = if is_live {
        format!("{} --config {REDIS_CONF}", address(replies.witness().node))
    } else {
        saved_source(case)
    };
    let mut operator = Operator {
        case,
        folder,
        source,
        transcript: String::new(),
    };
    let (incident, check) = (operator.incident(), operator.check());
    let is_up = !truth.masters.is_empty();
    let needs_plan = !incident.said.promotions().is_empty();
    let rehearses =
        case.always_rehearses || is_live && (is_up || case.damage == Damage::FullMemory);
    let (rehearse, rehearsal) = rehearses.then(|| operator.rehearse(needs_plan)).unzip();
    Answers {
        check_of_drill: (check.said.is_down() && case.evidence == Evidence::All)
            .then(|| operator.check_drill())
            .flatten(),
        incident,
        check,
        rehearse,
        rehearsal: rehearsal.flatten(),
        tuning: (case.tunes && is_up).then(|| operator.tune()),
        addresses: (0..node_count).map(address).collect(),
        transcript: operator.transcript,
    }
}

fn saved_source(case: &Case) -> String {
    [&[NODES], case.evidence.files()]
        .concat()
        .join(" --config ")
}

impl Operator<'_> {
    fn run(&mut self, line: &str) -> Done {
        let done = redrill(self.folder, &line.split_whitespace().collect::<Vec<_>>());
        self.transcript += &format!("\n$ redrill {line}\n{}{}", done.err, done.out);
        let is_result =
            matches!(done.code, 0 | REFUSED | 100..=103) && !done.err.contains("panicked");
        assert!(
            is_result,
            "redrill {line}: exit code {}\n{}",
            done.code, done.err
        );
        self.assert_real_names(line, &done);
        done
    }

    fn assert_real_names(&self, line: &str, done: &Done) {
        // No list has the address or the id of a forgotten master, so it has no other name.
        if matches!(
            self.case.damage,
            Damage::ForgottenMaster | Damage::ForgottenDeadMaster
        ) {
            return;
        }
        names::assert_real(&done.err);
        if !line.contains("--format") {
            names::assert_real(&done.out);
        }
        let folder = match line.split(' ').next().unwrap() {
            "check" | "import" => "redrill-out/repair",
            command => command,
        };
        names::assert_real_in_files(&self.folder.join(folder));
    }

    /// No reply shows whether the files last, so the operator says it. With the node-timeout, runs are short.
    fn stated(&self) -> String {
        let design = &self.case.design;
        let mut options = String::new();
        if design.loses_files {
            options += " --set next-start.files=lost";
        }
        if !self.case.evidence.has(REDIS_CONF) {
            options += &format!(" --set config.cluster-node-timeout={}", design.timeout_ms);
        }
        options
    }

    fn with_page(&self, command: &'static str, done: &Done) -> Answer {
        let (said, page) = if done.code == REFUSED {
            (Said::in_text(&done.err), None)
        } else {
            let page = std::fs::read_to_string(self.folder.join(command).join("report.html"));
            (
                Said::in_json(&serde_json::from_str(&done.out).unwrap()),
                Some(page.unwrap()),
            )
        };
        Answer {
            command,
            said,
            page,
            must_know: self.case.evidence == Evidence::All,
        }
    }

    fn incident(&mut self) -> Answer {
        // It finds out by itself what a file has.
        let source = self.source.replace("--config ", "");
        let done = self.run(&format!("incident {source} --out incident --format json"));
        self.with_page("incident", &done)
    }

    fn check(&mut self) -> Answer {
        let done = self.run(&format!(
            "check {}{} --details",
            saved_source(self.case),
            self.stated()
        ));
        Answer {
            command: "check",
            said: Said::in_text(&(done.err + &done.out)),
            page: None,
            must_know: false,
        }
    }

    /// `None` if the drill is invalid.
    fn check_drill(&mut self) -> Option<Said> {
        self.run(&format!(
            "import {} --out down.toml",
            saved_source(self.case)
        ));
        let done = self.run(&format!("check down.toml{}", self.stated()));
        (done.code != REFUSED).then(|| Said::in_text(&done.out))
    }

    fn rehearse(&mut self, needs_plan: bool) -> (Answer, Option<Rehearsal>) {
        let plan = if needs_plan { "" } else { " --no-plan" };
        let done = self.run(&format!(
            "rehearse {}{}{plan} --expect {LIMIT} --seeds 1 --jobs 1 --out rehearse --format ndjson --details",
            self.source,
            self.stated()
        ));
        let rehearsal = (done.code != REFUSED).then(|| serde_json::from_str(&done.out).unwrap());
        (self.with_page("rehearse", &done), rehearsal)
    }

    fn tune(&mut self) -> Value {
        self.run(&format!("import {} --out imported.toml", self.source));
        if self.case.has_probe() {
            let path = self.folder.join("imported.toml");
            std::fs::write(&path, std::fs::read_to_string(&path).unwrap() + SUPERVISOR).unwrap();
        }
        let done = self.run(&format!(
            "tune imported.toml{} --seeds 1 --jobs 1 --out tune --format ndjson",
            self.stated()
        ));
        if done.code == REFUSED {
            return Value::Null;
        }
        serde_json::from_str(&done.out).unwrap()
    }
}
