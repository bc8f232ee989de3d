//! Makes many independent runs side by side. Drills, sweeps, searches, rehearsals and `what_helps` all use it.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use redrill_sim::{RunError, in_parallel};

/// The threads of an experiment, and how its caller watches and stops it.
#[derive(Clone, Copy)]
pub struct Runner<'a> {
    pub jobs: usize,
    /// No more runs begin after it has been set.
    pub stop: &'a AtomicBool,
    /// Called after each run, with what it was for.
    pub progress: &'a (dyn Fn(&str) + Sync),
}

impl<'a> Runner<'a> {
    /// It never stops, and reports nothing.
    pub fn new(jobs: usize) -> Self {
        static NEVER: AtomicBool = AtomicBool::new(false);
        Self::until(jobs, &NEVER)
    }

    /// It reports nothing.
    pub fn until(jobs: usize, stop: &'a AtomicBool) -> Self {
        Self {
            jobs,
            stop,
            progress: &|_| (),
        }
    }

    pub fn is_stopped(self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }

    /// The results have the order of `work`. One is `None` if its run had not begun when we were stopped.
    ///
    /// An error ends the experiment. It is that of the first run in `work` that fails, on any number of threads.
    pub fn run<Job: Sync, T: Send, E: Send + From<RunError>>(
        self,
        title: &str,
        work: &[Job],
        run: impl Fn(&Job) -> Result<T, E> + Sync,
    ) -> Result<Vec<Option<T>>, E> {
        let first_failed = AtomicUsize::new(usize::MAX);
        let results = in_parallel(work.len(), self.jobs, |index| {
            if self.is_stopped() || first_failed.load(Ordering::Relaxed) < index {
                return Ok(None);
            }
            let result = run(&work[index]);
            if result.is_ok() {
                (self.progress)(title);
            } else {
                first_failed.fetch_min(index, Ordering::Relaxed);
            }
            result.map(Some)
        })?;
        results.into_iter().collect()
    }

    /// [`Self::run`] without the runs that had not begun.
    pub fn finished<Job: Sync, T: Send, E: Send + From<RunError>>(
        self,
        title: &str,
        work: &[Job],
        run: impl Fn(&Job) -> Result<T, E> + Sync,
    ) -> Result<Vec<T>, E> {
        Ok(self.run(title, work, run)?.into_iter().flatten().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_error_ends_the_work_on_any_number_of_threads() {
        let work: Vec<usize> = (0..100).collect();
        for jobs in [1, 8] {
            let begun = AtomicUsize::new(0);
            let result = Runner::new(jobs).run("", &work, |&job| {
                begun.fetch_add(1, Ordering::Relaxed);
                (job < 10)
                    .then_some(job)
                    .ok_or(RunError::TooManyClients(job))
            });
            assert_eq!(result, Err(RunError::TooManyClients(10)));
            assert!(begun.into_inner() <= 10 + jobs);
        }
    }

    #[test]
    fn a_stop_keeps_the_finished_runs_and_reports_only_those() {
        let (stop, reported) = (AtomicBool::new(false), AtomicUsize::new(0));
        let runner = Runner {
            progress: &|_| _ = reported.fetch_add(1, Ordering::Relaxed),
            ..Runner::until(1, &stop)
        };
        let results = runner.run("", &[1, 2, 3], |&job| {
            stop.store(job == 2, Ordering::Relaxed);
            Ok::<_, RunError>(job)
        });
        assert_eq!(results, Ok(vec![Some(1), Some(2), None]));
        assert_eq!(reported.into_inner(), 2);
    }
}
