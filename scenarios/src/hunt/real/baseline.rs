//! Decides whether a patch is the cause of an alarm.
//!
//! One seed proves nothing, because two builds take different paths with it. So the drill runs with further seeds on
//! both, until one of them raises the alarm so much more often that chance cannot explain it. The seed that found the
//! alarm does not count: it was chosen for its result.

use std::fmt;

use redrill_reports::statistics::Count;
use redrill_sim::scenario::servers::Builds;
use redrill_sim::{RunError, in_parallel};
use serde::{Deserialize, Serialize};

use super::Real;
use crate::hunt::{Alarm, Case};

/// The two-sided p-value below which a patch is the cause. 8 of 8 runs against none is below it, and so are 10 of many.
const SIGNIFICANT: f64 = 0.002;

/// Seeds that run before we look at the counts. It is fixed, so that results do not depend on the number of threads.
const ROUND: u64 = 8;

/// Most runs of the patched server for one problem.
const MOST_RUNS: u64 = 160;

/// A drill gets more seeds only while one in this many raises the alarm. A rarer one cannot become significant.
const RAREST: u64 = 16;

/// A server with a patch, and the same server without it.
#[derive(Clone, Copy)]
pub struct Baseline<'a> {
    pub new: &'a Real,
    pub old: &'a Real,
    pub jobs: usize,
    pub is_stopped: &'a (dyn Fn() -> bool + Sync),
}

impl fmt::Debug for Baseline<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Baseline").finish_non_exhaustive()
    }
}

/// The alarms that a hunt does not report, because nothing shows that the patch is their cause.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct BaselineReport {
    pub servers: Builds,
    /// The number of alarms that the baseline raises too, or that have a known cause.
    pub shared: u64,
    /// The seeds of those that were too rare to compare, ascending.
    pub undecided: Vec<u64>,
    /// Whether the time limit has left one of them undecided.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub out_of_time: bool,
}

impl BaselineReport {
    pub(in crate::hunt) fn merged(mut self, other: Self) -> Self {
        self.shared += other.shared;
        self.out_of_time |= other.out_of_time;
        self.undecided.extend(other.undecided);
        self.undecided.sort_unstable();
        self
    }
}

/// Where an alarm comes from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Origin {
    /// From the patch. The drill with this index shows it best.
    Patch(usize, Counts),
    /// The old server raises it too.
    Both,
    /// It is too rare to compare.
    Unknown,
}

/// How often both servers raised an alarm.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Counts {
    /// Of each server.
    pub runs: u64,
    pub new: u64,
    pub old: u64,
}

impl Counts {
    fn add(&mut self, other: Self) {
        self.runs += other.runs;
        self.new += other.new;
        self.old += other.old;
    }

    fn is_significant(self) -> bool {
        let [new, old] = [self.new, self.old].map(|hits| Count {
            hits: hits as usize,
            of: self.runs as usize,
        });
        self.new > self.old && new.p_value(old) < SIGNIFICANT
    }

    const fn needs_more(self) -> bool {
        let is_shared = self.old >= 2 && 2 * self.old >= self.new;
        !is_shared && (self.runs < RAREST || self.new * RAREST >= self.runs)
    }
}

impl Baseline<'_> {
    /// Compares both servers in the drills in which the new one raised this alarm.
    ///
    /// # Errors
    /// [`RunError::Threads`] if the threads cannot be started.
    pub fn origin(&self, cases: &[Case], alarm: &Alarm) -> Result<Origin, RunError> {
        let hits = |servers: &Real, cases: &[Case]| -> Result<u64, RunError> {
            let raised = in_parallel(cases.len(), self.jobs, |index| {
                !(self.is_stopped)() && self.raises(servers, &cases[index], alarm)
            });
            Ok(raised?.into_iter().map(u64::from).sum())
        };
        decide(cases.len(), |index, runs| {
            let case = &cases[index];
            let next = Vec::from_iter(case.with_next_seeds(runs + 1..runs + 1 + ROUND));
            // Often a patch does not change the path, and one run is enough. The first drill always gets it.
            let may_run = index == 0 || !(self.is_stopped)();
            if runs == 0 && may_run && self.is_shared(case, alarm) {
                return Ok(Round::Shared);
            }
            let new = hits(self.new, &next)?;
            let old = hits(self.old, &next)?;
            // Runs that were left out must not count as runs without the alarm.
            Ok(if (self.is_stopped)() {
                Round::Stopped
            } else {
                Round::Hits { new, old }
            })
        })
    }

    /// Whether the old server raises the alarm with the same seed.
    #[must_use]
    pub fn is_shared(&self, case: &Case, alarm: &Alarm) -> bool {
        self.raises(self.old, case, alarm)
    }

    /// A patch may add a setting. The old server runs without it, or else every alarm with it would look new.
    fn raises(&self, servers: &Real, case: &Case, alarm: &Alarm) -> bool {
        let mut case = case.clone();
        if let Some((own, new)) = servers.abilities.as_ref().zip(self.new.abilities.as_ref()) {
            own.remove_unknown_settings(&mut case.drill, new);
        }
        servers.again(&case, alarm).is_some()
    }
}

/// The result of the next [`ROUND`] of seeds.
enum Round {
    /// How often each server raised the alarm.
    Hits {
        new: u64,
        old: u64,
    },
    /// The old server is known to have the problem.
    Shared,
    Stopped,
}

/// `round` gets a drill and the number of seeds that it has had.
fn decide(
    drills: usize,
    mut round: impl FnMut(usize, u64) -> Result<Round, RunError>,
) -> Result<Origin, RunError> {
    let (mut all, mut best) = (Counts::default(), (0, 0));
    let mut is_shared = false;
    'drills: for index in 0..drills {
        let mut own = Counts::default();
        while own.needs_more() && all.runs < MOST_RUNS {
            let (new, old) = match round(index, own.runs)? {
                Round::Hits { new, old } => (new, old),
                Round::Shared => {
                    is_shared = true;
                    break;
                }
                Round::Stopped => break 'drills,
            };
            let runs = ROUND;
            own.add(Counts { runs, new, old });
            all.add(Counts { runs, new, old });
            best = best.max((own.new.saturating_sub(own.old), index));
            if own.is_significant() {
                return Ok(Origin::Patch(index, own));
            } else if all.is_significant() {
                return Ok(Origin::Patch(best.1, all));
            }
        }
    }
    Ok(match is_shared || all.old > 0 {
        true => Origin::Both,
        false => Origin::Unknown,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// In each drill, the new and the old server raise the alarm with every n-th seed; 0 is never.
    fn origin(drills: &[(u64, u64)]) -> Origin {
        let round = |index: usize, runs: u64| {
            let hits = |nth: u64| {
                let until = |runs: u64| runs.checked_div(nth).unwrap_or(0);
                until(runs + ROUND) - until(runs)
            };
            Ok(Round::Hits {
                new: hits(drills[index].0),
                old: hits(drills[index].1),
            })
        };
        decide(drills.len(), round).unwrap()
    }

    fn patch(drill: usize, runs: u64, new: u64, old: u64) -> Origin {
        Origin::Patch(drill, Counts { runs, new, old })
    }

    #[test]
    fn a_patch_is_the_cause_of_what_only_it_does_or_does_much_more_often() {
        assert_eq!(origin(&[(1, 0)]), patch(0, 8, 8, 0));
        assert_eq!(origin(&[(8, 0)]), patch(0, 80, 10, 0));
        assert_eq!(origin(&[(1, 5)]), patch(0, 8, 8, 1));
        assert_eq!(origin(&[(2, 2), (1, 0)]), patch(1, 8, 8, 0));
    }

    #[test]
    fn an_alarm_that_both_raise_alike_or_that_is_rare_does_not_come_from_the_patch() {
        assert_eq!(origin(&[(1, 1), (3, 4), (10, 13)]), Origin::Both);
        assert_eq!(origin(&[(40, 0), (0, 0)]), Origin::Unknown);
    }
}
