//! Runs the random drills of a hunt, until its time or its seeds are used up, or the user interrupts.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use indicatif::{ProgressBar, ProgressStyle};
use redrill::Shard;
use redrill::hunt::{Hunt, HuntReport, Hunted, Regression};
use redrill::reports::text::counted;

use super::{HuntArguments, baseline, failed};
use crate::Exit;
use crate::sweep::Seeds;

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
        self.report(fixed, Some(released), own.map(Regression::problem))
    }

    /// `regressions` runs those drills, and has the problem of each.
    pub(super) fn report(
        &self,
        hunt: &mut Hunt,
        released: Option<&mut Hunt>,
        regressions: impl Iterator<Item = Option<String>>,
    ) -> Result<HuntReport, Exit> {
        let regressions = regressions.take_while(|_| !self.is_stopped());
        let mut still_broken: Vec<String> = regressions.flatten().collect();
        still_broken.sort();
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
            hunted.merge(hunt.search(&next, jobs).map_err(failed(Exit::NothingRan))?);
            hunt.save_corpus().map_err(failed(Exit::Usage))?;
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
