//! The result of a hunt for the faults with which programs fail.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

use redrill_reports::measures::programs::Problem;
use redrill_reports::summary::RunSummary;
use redrill_reports::text::{TERMINAL_WIDTH, counted, wrapped};
use redrill_sim::scenario::Scenario;
use redrill_sim::words::list;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{Aimed, ProgramFailure, TriedFaults, TriedPairs};
use crate::hunt::alarm::pattern;
use crate::hunt::identity::name_of;
use crate::hunt::{Case, Group, Hunted, Reason, Tolerated};

/// The result of [`Drill::hunt`](crate::Drill::hunt).
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct ProgramHunted {
    #[doc(hidden)]
    pub hunted: Hunted,
    /// One for each alarm and kind of fault. Those with the same alarm are together.
    #[doc(hidden)]
    pub failures: Vec<ProgramFailure>,
    /// The first drill of each reason why runs proved nothing.
    #[doc(hidden)]
    pub inconclusive: BTreeMap<u64, Case>,
    /// The report of the first failure, if it could be written.
    pub report: Option<PathBuf>,
    pub(in crate::hunt) tolerated: Vec<Tolerated>,
    pub(in crate::hunt) faults: TriedFaults,
    pub(in crate::hunt) pairs: TriedPairs,
    /// Why the programs cannot be judged even without further faults.
    pub(super) unjudged: Option<Problem>,
    /// What the runs cannot show about the programs.
    pub(super) not_checked: Vec<String>,
    /// The clearest case of each program whose retries have applied writes twice.
    repetitions: BTreeMap<String, Repetition>,
    /// The commands of each program that succeeded in the run without faults.
    pub(super) succeeded: Vec<(String, u64)>,
    pub(super) passed_regressions: u64,
    /// Why the other regressions show nothing.
    pub(super) not_repeated: Vec<String>,
}

#[derive(Clone, Debug)]
struct Repetition {
    is_certain: bool,
    words: String,
}

impl ProgramHunted {
    pub(super) fn new(scenario: &Scenario) -> Self {
        Self {
            faults: TriedFaults::none(scenario),
            not_checked: super::limits::not_applied(scenario).into_iter().collect(),
            ..Self::default()
        }
    }

    /// `doubt` says why the drill proves nothing.
    pub(super) fn count(&mut self, aimed: &Aimed, run: Option<&RunSummary>, doubt: Option<String>) {
        let number = aimed.number;
        let hash = run.and_then(|run| run.trace_hash);
        let hash = hash.map(|hash| hash.to_string()).unwrap_or_default();
        if let Some(tactic) = aimed.tactics.first().filter(|_| doubt.is_none()) {
            self.faults.add(*tactic, 1);
            self.pairs.add(&aimed.kind, *tactic);
        }
        let problem = run.and_then(super::problem_of);
        if let Some(run) = run.filter(|_| problem.is_none()) {
            self.add_not_checked(run);
            self.add_repetitions(aimed, run);
        }
        let reason = doubt.map(|words| Reason {
            pattern: pattern(problem.map_or(&words, |problem| &problem.words), None),
            words,
            runs: 1,
            first_seed: number,
        });
        self.hunted.merge(Hunted {
            runs: 1,
            inconclusive: u64::from(reason.is_some()),
            reasons: reason.into_iter().collect(),
            digest: xxh3_64_with_seed(hash.as_bytes(), number),
            drills: xxh3_64_with_seed(aimed.case.text().as_bytes(), number),
            ..Hunted::default()
        });
        if self
            .hunted
            .reasons
            .iter()
            .any(|reason| reason.first_seed == number)
        {
            self.inconclusive.insert(number, aimed.case.clone());
        }
    }

    fn add_repetitions(&mut self, aimed: &Aimed, run: &RunSummary) {
        for program in super::programs_of(run) {
            let Some(explanation) = program.repetition() else {
                continue;
            };
            let is_certain = program
                .repeated_writes
                .iter()
                .any(|writes| writes.certain > 0);
            if self
                .repetitions
                .get(&program.name)
                .is_none_or(|known| is_certain && !known.is_certain)
            {
                let faults: Vec<String> = aimed.tactics.iter().map(name_of).collect();
                let words = format!(
                    "With {} (drill {}), {explanation} To fail on that, set expect.repeated-writes to \"count == 0\".",
                    list(&faults),
                    aimed.number
                );
                self.repetitions
                    .insert(program.name.clone(), Repetition { is_certain, words });
            }
        }
    }

    /// A failure shows those of its own run.
    pub(super) fn repetitions(&self) -> impl Iterator<Item = String> {
        let shown = self
            .repetitions
            .values()
            .filter(|_| self.failures.is_empty());
        shown.map(|repetition| repetition.words.clone())
    }

    pub(super) fn add_not_checked(&mut self, run: &RunSummary) {
        for note in super::programs_of(run).flat_map(|program| &program.not_checked) {
            if !self.not_checked.contains(note) {
                self.not_checked.push(note.clone());
            }
        }
    }

    pub(super) fn add_failure(&mut self, failure: ProgramFailure) {
        let alarm = &failure.shrunk.alarm;
        let group = failure.number.map(|number| Group {
            alarm: alarm.clone(),
            seeds: vec![number],
            cause: None,
        });
        self.hunted.merge(Hunted {
            groups: group.into_iter().collect(),
            ..Hunted::default()
        });
        let same = self
            .failures
            .iter()
            .rposition(|other| other.shrunk.alarm.is_same(alarm));
        self.failures
            .insert(same.map_or(self.failures.len(), |index| index + 1), failure);
    }

    /// Whether no client has failed, and at least one drill could be judged. Accepted failures do not count.
    #[must_use]
    pub const fn passed(&self) -> bool {
        let has_regression = self.passed_regressions > 0 || !self.tolerated.is_empty();
        let has_judged =
            self.hunted.inconclusive < self.hunted.runs || self.hunted.runs == 0 && has_regression;
        self.failures.is_empty() && self.unjudged.is_none() && has_judged
    }

    /// Panics unless the hunt [passed](Self::passed).
    ///
    /// # Panics
    /// With the failures, and the smallest drill that shows the first.
    #[track_caller]
    #[allow(clippy::panic, reason = "a test fails by panicking")]
    pub fn assert_valid(&self) -> &Self {
        if !self.passed() {
            let case = self.failures.first().map(|failure| &failure.shrunk.case);
            let drill = case
                .map(|case| format!("\nwith seed {} and this drill:\n{}", case.seed, case.text()));
            let report = self
                .report
                .as_ref()
                .map(|path| format!("\nreport: {}", path.display()));
            panic!(
                "{self}{}{}",
                drill.unwrap_or_default(),
                report.unwrap_or_default()
            );
        }
        self
    }

    fn skipped(&self) -> impl Iterator<Item = String> {
        self.not_repeated
            .iter()
            .map(|why| format!("A regression was not repeated: {why}"))
    }

    /// What the reader of a merged result must know too.
    pub(in crate::hunt) fn caveats(&self) -> Vec<String> {
        let of_runs = self.work().into_iter().chain(self.not_checked.clone());
        self.repetitions()
            .chain(of_runs)
            .chain(self.skipped())
            .collect()
    }

    /// If no program has failed.
    fn verdict(&self) -> String {
        if let Some(problem) = &self.unjudged {
            let sentence = problem.sentence();
            return line(&format!("{sentence} So the hunt has added no fault."))
                + &quoted(&problem.output);
        }
        if !self.passed() {
            let reason = self.hunted.reasons.first();
            let why = reason.map(|reason| format!(": {}", reason.words.trim_end_matches('.')));
            return line(&format!(
                "No drill could be judged{}.",
                why.unwrap_or_default()
            ));
        }
        let mut drills = counted(self.hunted.runs - self.hunted.inconclusive, "drill");
        if self.passed_regressions > 0 {
            drills += &format!(" and {}", counted(self.passed_regressions, "regression"));
        }
        let what = if self.tolerated.is_empty() {
            "No program failed"
        } else {
            "No new failure"
        };
        let mut text = format!("{what} in {drills}.\n");
        if self.tolerated.is_empty() {
            text += &line("None exited with an error, and no command was seen to stop for good.");
        }
        text.extend(self.repetitions().map(|words| line(&words)));
        text.extend(self.work().as_deref().map(line));
        text.extend(self.not_checked.iter().map(|note| line(note)));
        text
    }

    /// A program that does next to nothing passes too, so the reader needs these numbers.
    fn work(&self) -> Option<String> {
        let of_program = |(name, commands): &(String, u64)| {
            format!("{} of {name}", counted(*commands, "command"))
        };
        let each: Vec<String> = self.succeeded.iter().map(of_program).collect();
        (!each.is_empty()).then(|| format!("In the run without faults, {} succeeded.", list(&each)))
    }
}

impl fmt::Display for ProgramHunted {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.page(&mut |_, _| String::new()))
    }
}

pub(super) fn line(text: &str) -> String {
    wrapped(text, TERMINAL_WIDTH) + "\n"
}

/// The output of a program.
pub(super) fn quoted(lines: &[String]) -> String {
    lines.iter().flat_map(|line| ["  | ", line, "\n"]).collect()
}

/// For the command. Any release may change these.
#[doc(hidden)]
impl ProgramHunted {
    /// Whether a hunt without a limit should go on. A pair whose drill could not be judged gets a second chance.
    pub fn lacks_pairs(&self) -> bool {
        /// Keys without a common prefix can make each command a kind of its own.
        const MOST_DRILLS: u64 = 1000;
        let enough = MOST_DRILLS.min(2 * self.pairs.count() as u64);
        self.failures.is_empty() && self.pairs.left_out() > 0 && self.hunted.runs < enough
    }

    /// `files` gives the lines that follow a failure. It also learns whether that is the first one with its alarm.
    pub fn page(&self, files: &mut dyn FnMut(&ProgramFailure, bool) -> String) -> String {
        let mut page = String::new();
        for same in self
            .failures
            .chunk_by(|one, other| one.shrunk.alarm.is_same(&other.shrunk.alarm))
        {
            page += &same[0].symptoms();
            for (index, failure) in same.iter().enumerate() {
                page += &failure.cause(index == 0);
                page += &files(failure, index == 0);
            }
            page.push('\n');
        }
        if self.failures.is_empty() {
            page += &self.verdict();
        }
        page.extend(
            self.tolerated
                .iter()
                .map(|tolerated| line(&tolerated.to_string())),
        );
        page.extend(self.skipped().map(|sentence| line(&sentence)));
        if self.hunted.runs > 0 || self.passed() {
            page += &format!("{}{}", self.faults, self.pairs);
        }
        page
    }
}
