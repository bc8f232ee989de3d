//! Runs the random drills of a hunt, until its time or its seeds are used up, or the user interrupts.

use std::cell::RefCell;
use std::fs::File;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use indicatif::{ProgressBar, ProgressStyle};
use redrill::hunt::{Alarm, Group, Hunt, HuntReport, Hunted, Real, Regression};
use redrill::internal::Shard;
use redrill_reports::text::{TERMINAL_WIDTH, counted, wrapped};

use super::budget::Budget;
use super::{HuntArguments, baseline, early, file_name};
use crate::exit::OrExit;
use crate::sweep::Seeds;
use crate::{Exit, files, one_result, output};

/// The search for known bugs takes this part of the time of the search for new ones.
const RELEASED_SHARE: u32 = 5;

/// Drills that each thread runs before we look at the clock: on built-in nodes, and on real servers.
const RUNS_PER_LOOK: usize = 8;
const REAL_RUNS_PER_LOOK: usize = 3;

pub(super) struct Search<'a> {
    pub(super) arguments: &'a HuntArguments,
    pub(super) shard: Shard,
    pub(super) stop: &'a AtomicBool,
    pub(super) early_drills: RefCell<Vec<EarlyDrill>>,
}

/// A random drill that was saved during the search.
pub(super) struct EarlyDrill {
    alarm: Alarm,
    pub(super) file: PathBuf,
}

impl Search<'_> {
    /// Checks the folder, and removes its earlier result. Other commands wait for it until the lock is dropped.
    pub(super) fn take_folder(&self) -> Result<Option<File>, Exit> {
        let folder = &self.arguments.out;
        files::check_folder(folder).or_exit(Exit::Usage)?;
        let lock = files::lock_folder(folder);
        one_result::begin(folder);
        Ok(lock)
    }

    /// Runs the regressions. The report has only their results.
    fn repeat(
        &self,
        regressions: &mut [Regression],
        real: Option<&Real>,
        old: Option<&Real>,
    ) -> HuntReport {
        let say = |words: String| output::message(&wrapped(&words, TERMINAL_WIDTH));
        let drills = counted(regressions.len() as u64, "drill");
        if !regressions.is_empty() {
            say(format!(
                "running {drills} of {} first",
                self.arguments.regressions.display()
            ));
        }
        let mut report = HuntReport::default();
        let all = regressions.to_vec();
        for (done, regression) in regressions.iter_mut().enumerate() {
            if self.is_stopped() {
                say(format!("interrupted after {done} of {drills}"));
                break;
            }
            let repeated = regression.repeat(&all, real, old);
            if let Some(failure) = &repeated.failure {
                early::print_regression(&failure.alarm);
            }
            let is_new = repeated
                .failure
                .as_ref()
                .is_some_and(|failure| failure.is_new);
            report
                .still_broken
                .extend(repeated.problem().filter(|_| !is_new));
            report.failed_regressions.extend(repeated.failure);
            for tolerated in repeated.tolerated {
                tolerated.add_to(&mut report.tolerated);
            }
        }
        report.still_broken.sort();
        report
    }

    /// Runs the regressions for the nodes of this hunt, and its random drills. `old` is the baseline of real servers.
    pub(super) fn report(
        &self,
        hunt: &mut Hunt,
        released: Option<&mut Hunt>,
        regressions: &[Regression],
        old: Option<&Real>,
    ) -> Result<HuntReport, Exit> {
        let mut own = regressions.to_vec();
        own.retain(|regression| {
            regression.programs.is_empty() && regression.server.is_some() == hunt.real().is_some()
        });
        let repeated = self.repeat(&mut own, hunt.real(), old);
        let began = Instant::now();
        let hunted = self.run(hunt, 1, &own)?;
        let released = released
            .map(|hunt| self.run(hunt, RELEASED_SHARE, &own))
            .transpose()?;
        let mut report = HuntReport {
            took_s: began.elapsed().as_secs_f64(),
            hunted,
            released: released.unwrap_or_default(),
            parts: self.shard.part(self.seeds(1)).into_iter().collect(),
            interrupted: self.is_stopped(),
            unknown_servers: hunt.unknown_servers().to_vec(),
            kept: hunt.kept().map(|it| it as u64),
            ..repeated
        };
        for hunted in [&mut report.hunted, &mut report.released] {
            hunted.take_accepted(&own, &mut report.tolerated);
        }
        Ok(report)
    }

    /// Removes the alarms that `--baseline` raises too. Returns the lines that say so.
    pub(super) fn compare_with_baseline(&self, report: &mut HuntReport) -> Result<String, String> {
        match &self.arguments.baseline {
            None => Ok(String::new()),
            // The other build would take as long again.
            Some(_) if report.interrupted => Ok("not compared with the baseline\n".to_owned()),
            Some(old) => Ok(baseline::keep_new(old, self, report)? + "\n"),
        }
    }

    /// The time of `--follow-up`, from now on.
    pub(super) fn budget(&self) -> Budget<'_> {
        Budget::new(self.arguments.follow_up.0, self.stop)
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }

    pub(super) fn seeds(&self, share: u32) -> Range<u64> {
        match &self.arguments.seeds {
            Some(Seeds(seeds)) => {
                seeds.start..seeds.start + (seeds.end - seeds.start).div_ceil(share.into())
            }
            None => self.arguments.from..u64::MAX,
        }
    }

    /// Runs random drills for the time or the seeds of the command, divided by `share`.
    fn run(&self, hunt: &mut Hunt, share: u32, regressions: &[Regression]) -> Result<Hunted, Exit> {
        let jobs = crate::threads(self.arguments.jobs);
        let has_time = self.arguments.seeds.is_none();
        let end = has_time.then(|| Instant::now() + self.arguments.time() / share);
        let progress = progress();
        let mut hunted = Hunted::default();
        let per_look = hunt.real().map_or(RUNS_PER_LOOK, |_| REAL_RUNS_PER_LOOK);
        let mut own = self.shard.seeds(self.seeds(share));
        while !self.is_stopped() && end.is_none_or(|end| Instant::now() < end) {
            let next: Vec<u64> = own.by_ref().take(jobs * per_look).collect();
            if next.is_empty() {
                break;
            }
            let batch = hunt.search(&next, jobs).or_exit(Exit::NothingRan)?;
            progress.suspend(|| self.keep_new_alarms(hunt, batch.clone(), regressions));
            hunted.merge(batch);
            hunt.save_corpus().or_exit(Exit::Usage)?;
            progress.set_position(hunted.runs);
            let problems = counted(hunted.groups.len() as u64, "problem");
            progress.set_message(format!("{problems} found"));
        }
        progress.finish_and_clear();
        Ok(hunted)
    }

    /// Those that are neither known nor accepted, and that no earlier drill has raised.
    fn keep_new_alarms(&self, hunt: &Hunt, mut batch: Hunted, regressions: &[Regression]) {
        batch.take_accepted(regressions, &mut Vec::new());
        let servers = hunt.real().map_or(&[][..], |real| real.servers.arguments());
        let mut kept = self.early_drills.borrow_mut();
        for Group {
            alarm,
            seeds,
            cause,
        } in batch.groups
        {
            if cause.is_some() || kept.iter().any(|drill| drill.alarm.is_same(&alarm)) {
                continue;
            }
            let name = file_name(alarm.kind, seeds[0]);
            let mut file = self.arguments.out.join(&name);
            if one_result::has_written(&file) {
                file.set_file_name(format!("{}-{name}", kept.len() + 1));
            }
            early::keep(&alarm, &hunt.case(seeds[0]), &file, servers);
            kept.push(EarlyDrill { alarm, file });
        }
    }
}

pub(super) fn progress() -> ProgressBar {
    let progress = ProgressBar::new_spinner();
    if let Ok(style) = ProgressStyle::with_template("{pos} drills, {per_sec}  {msg}") {
        progress.set_style(style);
    }
    progress
}
