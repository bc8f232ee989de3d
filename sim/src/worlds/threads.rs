//! Spreads independent runs over threads.

use std::panic::resume_unwind;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread;

use super::run::RunError;
use crate::scenario::limits::THREADS;

/// Calls `work` on `jobs` threads, or as many as are useful, with every index below `count`, in ascending order. The
/// return values have the order of the indexes.
///
/// # Errors
/// [`RunError::Threads`] if the threads cannot be started.
pub fn in_parallel<T: Send>(
    count: usize,
    jobs: usize,
    work: impl Fn(usize) -> T + Sync,
) -> Result<Vec<T>, RunError> {
    let results = Mutex::new(Vec::from_iter((0..count).map(|_| None)));
    for_each_index(count, jobs, &|index| {
        let result = work(index);
        results.lock().unwrap_or_else(PoisonError::into_inner)[index] = Some(result);
    })?;
    let results = results.into_inner().unwrap_or_else(PoisonError::into_inner);
    Ok(results.into_iter().flatten().collect())
}

/// It is not generic, so that it is compiled only once.
fn for_each_index(
    count: usize,
    jobs: usize,
    work: &(dyn Fn(usize) + Sync),
) -> Result<(), RunError> {
    let next = AtomicUsize::new(0);
    // Threads take one index at a time, because some runs take much longer than others.
    let take = || Some(next.fetch_add(1, Ordering::Relaxed)).filter(|index| *index < count);
    let useful = jobs.clamp(1, THREADS.most as usize).min(count);
    thread::scope(|scope| {
        let start = |_| {
            thread::Builder::new().spawn_scoped(scope, || std::iter::from_fn(take).for_each(work))
        };
        let threads: Result<Vec<_>, _> = (0..useful).map(start).collect();
        let threads = threads.map_err(|error| {
            next.store(count, Ordering::Relaxed);
            RunError::Threads(format!("cannot start threads: {error}"))
        })?;
        for thread in threads {
            thread.join().unwrap_or_else(|panic| resume_unwind(panic));
        }
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use super::in_parallel;

    #[test]
    fn results_have_the_order_of_their_indexes_on_any_number_of_threads() {
        for (count, jobs) in [(0, 2), (3, 0), (3, 8), (1000, 4)] {
            assert_eq!(
                in_parallel(count, jobs, |index| index).unwrap(),
                Vec::from_iter(0..count)
            );
        }
    }

    #[test]
    #[should_panic(expected = "the second")]
    fn the_caller_gets_the_panic_of_its_work() {
        let _ = in_parallel(3, 2, |index| assert_ne!(index, 1, "the second"));
    }
}
