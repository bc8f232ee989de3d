//! Runs the random drills of a hunt, until its time or its seeds are used up, or the user interrupts.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use indicatif::{ProgressBar, ProgressStyle};
use redrill::Shard;
use redrill::hunt::{Hunt, HuntReport, Hunted, Regression};
use redrill::reports::text::{TERMINAL_WIDTH, counted, wrapped};

use super::{HuntArguments, baseline};
use crate::exit::OrExit;
use crate::sweep::Seeds;
use crate::{Exit, output};

/// The search for known bugs takes this part of the time of the search for new ones.
const RELEASED_SHARE: u32 = 5;

/// Drills that each thread runs before we look at the clock: on built-in nodes, and on real servers.
const RUNS_PER_LOOK: usize = 8;
const REAL_RUNS_PER_LOOK: usize = 3;

pub(super) struct Search<'a> {
    pub(super) arguments: &'a HuntArguments,
    pub(super) shard: Shard,
    pub(super) stop: &'a AtomicBool,
}

impl Search<'_> {
    /// The alarms have no causes yet.
    pub(super) fn all(
        &self,
        fixed: &mut Hunt,
        released: &mut Hunt,
        regressions: &[Regression],
    ) -> Result<HuntReport, Exit> {
        let own = regressions
            .iter()
            .filter(|it| it.server.is_none() && it.programs.is_empty());
        self.report(
            fixed,
            Some(released),
            &Vec::from_iter(own),
            Regression::problem,
        )
    }

    /// Runs the regressions, and returns their problems.
    fn still_broken(
        &self,
        regressions: &[&Regression],
        problem: impl Fn(&Regression) -> Option<String>,
    ) -> Vec<String> {
        let say = |words: String| output::message(&wrapped(&words, TERMINAL_WIDTH));
        let drills = counted(regressions.len() as u64, "drill");
        if !regressions.is_empty() {
            say(format!(
                "running {drills} of {} first",
                self.arguments.regressions.display()
            ));
        }
        let begun = regressions.iter().take_while(|_| !self.is_stopped());
        let results = Vec::from_iter(begun.map(|it| problem(it)));
        if results.len() < regressions.len() {
            say(format!("interrupted after {} of {drills}", results.len()));
        }
        let mut problems = Vec::from_iter(results.into_iter().flatten());
        problems.sort();
        problems
    }

    pub(super) fn report(
        &self,
        hunt: &mut Hunt,
        released: Option<&mut Hunt>,
        regressions: &[&Regression],
        problem: impl Fn(&Regression) -> Option<String>,
    ) -> Result<HuntReport, Exit> {
        let still_broken = self.still_broken(regressions, problem);
        let began = Instant::now();
        let hunted = self.run(hunt, 1)?;
        let released = released
            .map(|it| self.run(it, RELEASED_SHARE))
            .transpose()?;
        Ok(HuntReport {
            took_s: began.elapsed().as_secs_f64(),
            hunted,
            released: released.unwrap_or_default(),
            still_broken,
            parts: self.shard.part(self.seeds(1)).into_iter().collect(),
            interrupted: self.is_stopped(),
            unknown_servers: hunt.unknown_servers().to_vec(),
            kept: hunt.kept().map(|it| it as u64),
            ..HuntReport::default()
        })
    }

    /// Removes the alarms that `--baseline` raises too. Returns the lines that say so.
    pub(super) fn compare_with_baseline(
        &self,
        hunted: &mut Hunted,
        interrupted: bool,
    ) -> Result<String, String> {
        match &self.arguments.baseline {
            None => Ok(String::new()),
            // The other build would take as long again.
            Some(_) if interrupted => Ok("not compared with the baseline\n".to_owned()),
            Some(old) => Ok(baseline::keep_new(old, self.arguments, hunted)? + "\n"),
        }
    }

    fn is_stopped(&self) -> bool {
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
    fn run(&self, hunt: &mut Hunt, share: u32) -> Result<Hunted, Exit> {
        let jobs = crate::threads(self.arguments.jobs);
        let has_time = self.arguments.seeds.is_none();
        let end = has_time.then(|| Instant::now() + self.arguments.time.0 / share);
        let progress = progress();
        let mut hunted = Hunted::default();
        let per_look = hunt.real().map_or(RUNS_PER_LOOK, |_| REAL_RUNS_PER_LOOK);
        let mut own = self.shard.seeds(self.seeds(share));
        while !self.is_stopped() && end.is_none_or(|end| Instant::now() < end) {
            let next: Vec<u64> = own.by_ref().take(jobs * per_look).collect();
            if next.is_empty() {
                break;
            }
            hunted.merge(hunt.search(&next, jobs).or_exit(Exit::NothingRan)?);
            hunt.save_corpus().or_exit(Exit::Usage)?;
            progress.set_position(hunted.runs);
            let problems = counted(hunted.groups.len() as u64, "problem");
            progress.set_message(format!("{problems} found"));
        }
        progress.finish_and_clear();
        Ok(hunted)
    }
}

pub(super) fn progress() -> ProgressBar {
    let progress = ProgressBar::new_spinner();
    if let Ok(style) = ProgressStyle::with_template("{pos} drills, {per_sec}  {msg}") {
        progress.set_style(style);
    }
    progress
}
