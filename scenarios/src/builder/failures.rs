//! Makes a failure repeatable: names its seed and a command, and keeps the report and the drill of that very run.
//!
//! A run without code of the user depends only on its seed, so we run it again for its report. The user's code may depend on
//! more, so we keep the event log of the worst run so far, which costs memory for one more run.

use std::io::BufWriter;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

use indexmap::IndexSet;
use redrill_reports::expectations::EvaluatedExpectation;
use redrill_reports::summary::{Assessment, DrillOutcome, Label, RunSummary, Summary};
use redrill_sim::checkers::Findings;
use redrill_sim::panics::{self, Panic};
use redrill_sim::trace::{Event, Trace};
use redrill_sim::{WorldKind, trace_io};
use xxhash_rust::xxh3::xxh3_64;

use super::rerun::{Rerun, selected_seed, target_folder};
use super::seeds::{Each, Seen};
use super::{Drill, warnings};
use crate::drill::stand_ins::replace_passwords;
use crate::drill::text_file::file_name;
use crate::run::RunDrillError;
use crate::run::finished::FinishedRun;
use crate::run::outcome::{DRILL_FILE, LOG_FILE, Outcome};

/// All that the files of a run need.
struct Kept {
    summary: RunSummary,
    trace: Option<Trace>,
    findings: Option<Findings>,
    expectations: Vec<EvaluatedExpectation>,
    command: String,
    steered_drill: Option<String>,
}

impl Kept {
    fn of(seen: &Seen<'_>) -> Self {
        let run = seen.run;
        Self {
            summary: run.summary.clone(),
            trace: run.trace.cloned(),
            findings: run.findings.cloned(),
            expectations: run.expectations.to_vec(),
            command: run.command.to_owned(),
            steered_drill: seen.steered_drill.map(str::to_owned),
        }
    }

    fn report(&self) -> Option<String> {
        let run = FinishedRun {
            summary: &self.summary,
            trace: self.trace.as_ref(),
            findings: self.findings.as_ref(),
            expectations: &self.expectations,
            command: &self.command,
        };
        run.report()
    }
}

impl Drill {
    /// [`Drill::run_with`], which is not generic here.
    pub(super) fn run_for_user(
        &self,
        each: &(dyn Fn(&FinishedRun<'_>) + Sync),
    ) -> Result<Outcome, RunDrillError> {
        let mut drill = self.clone();
        let selected = selected_seed()?;
        if let Some(seed) = selected {
            drill = drill.seed(seed);
        }
        let needs_this_program = self.has_user_code() || !self.has_file;
        drill.rerun = Rerun::of_test().or_else(|| needs_this_program.then(Rerun::of_program));
        let (worst, panicked) = (Mutex::new(None), Mutex::new(None));
        let has_panicked = AtomicBool::new(false);
        let look = |seen: &Seen<'_>| {
            if let Some(trace) = seen.run.trace.filter(|_| selected.is_some()) {
                print_output(trace);
            }
            if let Err(panic) = panics::catch_with_place(|| each(seen.run)) {
                has_panicked.store(true, Ordering::Relaxed);
                keep_first_panic(&panicked, panic, seen);
            } else if drill.has_user_code() {
                drill.keep_if_worse(&worst, seen);
            }
        };
        let mut outcome = drill.run_all(&has_panicked, &look)?;
        if let Some((panic, kept)) = taken(panicked) {
            drill.panic_again(&panic, &kept);
        }
        if outcome.passed() {
            if drill.why_real_time()?.is_some() {
                let notes: IndexSet<&str> = outcome
                    .summary
                    .runs
                    .iter()
                    .flat_map(RunSummary::notes)
                    .map(String::as_str)
                    .collect();
                warnings::show(&Vec::from_iter(notes).join(" "));
            }
            let assessment = outcome.summary.assessment();
            if assessment.has_normal_loss()
                && let Some(loss) = assessment.losses_of_programs()
            {
                warnings::show(&format!(
                    "{loss} A normal failover can do that. To fail on it, set expect.lost-acked-writes."
                ));
            }
            if let Some(stuck) = assessment.stuck_program() {
                warnings::show(&stuck);
            }
            for warning in assessment.warnings() {
                warnings::show(&warning);
            }
            outcome
                .summary
                .unchecked_commands_in_words()
                .for_each(|words| warnings::show(&words));
        } else {
            outcome.report = drill.save_worst(&outcome.summary, taken(worst));
        }
        Ok(outcome)
    }

    fn keep_if_worse(&self, worst: &Mutex<Option<Kept>>, seen: &Seen<'_>) {
        let run = seen.run;
        if Assessment::new([run.summary], run.expectations).outcome() == DrillOutcome::Pass {
            return;
        }
        let mut worst = worst.lock().unwrap_or_else(PoisonError::into_inner);
        let is_worse = |kept: &Kept| {
            let mut both = vec![kept.summary.clone(), run.summary.clone()];
            both.sort_by_key(|summary| summary.seed);
            let both = Summary::new(self.scenario(), "", &Default::default(), both);
            both.worst_seed() == Some(run.summary.seed)
        };
        if worst.as_ref().is_none_or(is_worse) {
            *worst = Some(Kept::of(seen));
        }
    }

    /// Returns the path of the report.
    fn save_worst(&self, summary: &Summary, kept: Option<Kept>) -> Option<PathBuf> {
        target_folder()?;
        let seed = summary.worst_seed()?;
        let first = summary.runs.iter().find(|run| run.seed == seed)?;
        // Which run misses a limit for all runs together most is known only now.
        let kept = kept.filter(|kept| kept.summary.seed == seed);
        let kept = kept.or_else(|| self.run_and_keep(seed))?;
        (kept.summary.trace_hash == first.trace_hash).then(|| self.save(&kept))?
    }

    /// Runs a seed again and writes its report. Returns the path; `None` if that is impossible.
    pub(crate) fn write_report(&self, seed: u64) -> Option<PathBuf> {
        target_folder()?;
        self.save(&self.run_and_keep(seed)?)
    }

    fn run_and_keep(&self, seed: u64) -> Option<Kept> {
        let kept = Mutex::new(None);
        let keep: Each<'_> = &|seen| {
            *kept.lock().unwrap_or_else(PoisonError::into_inner) = Some(Kept::of(seen));
        };
        self.run_seeds(&[seed], true, &AtomicBool::new(false), keep)
            .ok()?;
        taken(kept)
    }

    /// The name of the folder depends on its content, so one run never replaces the files of another.
    fn save(&self, kept: &Kept) -> Option<PathBuf> {
        let report = kept.report()?;
        let drill = kept.steered_drill.clone().unwrap_or_else(|| {
            let mut keys = self.keys_with_clients();
            replace_passwords(&mut keys);
            format!("# {}\n\n{keys}", self.servers.how_to_run(kept.summary.seed))
        });
        let digest = xxh3_64(report.as_bytes()) ^ xxh3_64(drill.as_bytes());
        let name = format!(
            "{}-{}-{:08x}",
            self.rerun
                .as_ref()
                .and_then(Rerun::test)
                .map_or_else(|| self.file_name(), file_name),
            kept.summary.seed,
            digest as u32
        );
        let folder = target_folder()?.join("redrill").join(name);
        std::fs::create_dir_all(&folder).ok()?;
        std::fs::write(folder.join(DRILL_FILE), drill).ok()?;
        if self.used_world() != WorldKind::Event {
            let log = std::fs::File::create(folder.join(LOG_FILE)).ok()?;
            trace_io::write(kept.trace.as_ref()?, BufWriter::new(&log)).ok()?;
        }
        let path = folder.join("report.html");
        std::fs::write(&path, report).ok().map(|()| path)
    }

    #[allow(clippy::panic, reason = "the user's code has panicked")]
    fn panic_again(&self, panic: &Panic, kept: &Kept) -> ! {
        let files = self
            .save(kept)
            .into_iter()
            .flat_map(|report| Outcome::files(&report, kept.summary.seed));
        let files: String = files.map(|(label, line)| label.line(&line)).collect();
        panic!(
            "seed {}: {}\n  at {}\n{}{files}",
            kept.summary.seed,
            panic.text,
            panic.place,
            Label::Repeat.line(&kept.command),
        );
    }
}

#[allow(
    clippy::print_stdout,
    reason = "a user who repeats a seed wants to see what its programs print"
)]
fn print_output(trace: &Trace) {
    for record in &trace.records {
        if let Event::Printed { client, line } = &record.event {
            println!(
                "{}| {line}",
                trace.header.clients[usize::from(*client)].name
            );
        }
    }
}

fn keep_first_panic(first: &Mutex<Option<(Panic, Kept)>>, panic: Panic, seen: &Seen<'_>) {
    let mut first = first.lock().unwrap_or_else(PoisonError::into_inner);
    let seed = seen.run.summary.seed;
    if first
        .as_ref()
        .is_none_or(|(_, kept)| seed < kept.summary.seed)
    {
        *first = Some((panic, Kept::of(seen)));
    }
}

fn taken<T>(slot: Mutex<Option<T>>) -> Option<T> {
    slot.into_inner().unwrap_or_else(PoisonError::into_inner)
}
