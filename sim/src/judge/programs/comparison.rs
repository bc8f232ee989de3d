//! Compares the programs of a run with their baseline.

use std::collections::BTreeMap;

use super::baseline::Usual;
use super::gaps::Gaps;
use super::habit::{Habit, Lasting, Rate};
use super::recovery::{Recovery, Times, Window};
use super::standing::until_judged;
use super::work::{Keys, Kind, Sent, Series, Sorting, attempts};
use super::{Baseline, Life, Routes, Standing};
use crate::log::attempt::{Attempt, Shortfall};
use crate::log::trace::{ClientNumber, Event, ProcessChange, Record, Trace};
use crate::scenario::Scenario;

/// The programs of a run at one moment.
pub(crate) struct Progress<'a> {
    records: &'a [Record],
    baseline: &'a Baseline,
    routes: &'a Routes,
    times: Times,
    patience_us: u64,
    programs: Vec<Program<'a>>,
}

struct Program<'a> {
    client: ClientNumber,
    usual: &'a Usual,
    life: Life,
    work: BTreeMap<Kind, Series<'a>>,
    sorting: Sorting<'a>,
}

/// A kind that a program keeps sending without faults.
struct Duty<'d> {
    kind: &'d Kind,
    recovery: Recovery,
    /// Its rate now and the usual one, per second. `None` for one that waits.
    per_s: Option<[f64; 2]>,
}

/// Adds the gaps and shortfalls of a finished run to its log.
pub(crate) fn compare(trace: &mut Trace, scenario: &Scenario, baseline: &Baseline) {
    let routes = Routes::new(trace.header.nodes.iter().map(|node| &node.slots));
    let records = until_judged(&trace.records);
    let now_us = records.last().map_or(0, |record| record.at_us);
    let progress = Progress::of(records, scenario, baseline, &routes, now_us);
    let (mut events, mut last_needed) = (baseline.own_ends.events_for(trace), Vec::new());
    for program in &progress.programs {
        let duties = progress.duties(program);
        events.extend(progress.gaps(program, &duties));
        events.extend(
            progress
                .shortfalls(program, &duties)
                .map(Box::new)
                .map(Event::Shortfall),
        );
        let finished = program
            .work
            .iter()
            .filter(|(kind, _)| kind.is_of_shard() && duties.iter().all(|duty| duty.kind != *kind));
        last_needed.extend(finished.filter_map(|(_, series)| Some(series.sent.last()?.index)));
    }
    for index in last_needed {
        if let Event::Attempt(attempt) = &mut trace.records[index].event {
            attempt.is_last_needed = true;
        }
    }
    trace.add_after_load(events);
}

impl<'a> Progress<'a> {
    /// `records` are those from the start until `now_us`.
    pub(crate) fn of(
        records: &'a [Record],
        scenario: &'a Scenario,
        baseline: &'a Baseline,
        routes: &'a Routes,
        now_us: u64,
    ) -> Self {
        let programs = baseline.programs.iter().map(|(&client, usual)| {
            let sorting = Sorting {
                routes,
                patterns: &baseline.patterns,
                may_stop: &scenario.workload.clients[usize::from(client)]
                    .program
                    .may_stop,
            };
            Program {
                client,
                usual,
                life: Life::of(records, client).before(now_us),
                work: sorting.work(attempts(records, client), now_us),
                sorting,
            }
        });
        Self {
            records,
            baseline,
            routes,
            times: Times::of(records, now_us),
            patience_us: scenario.converge_within_us / 2,
            programs: programs.collect(),
        }
    }

    /// Whether more time may change the result.
    pub(crate) fn is_open(&self) -> bool {
        let running = self
            .programs
            .iter()
            .filter(|program| program.life == Life::Runs);
        let mut duties = running.flat_map(|program| self.duties(program));
        self.is_complete() && duties.any(|duty| duty.recovery != Recovery::Recovered)
    }

    /// Whether there were faults, and all programs run that should. Otherwise the others may lack work.
    fn is_complete(&self) -> bool {
        let runs = |program: &Program<'_>| program.life == Life::Runs || program.usual.has_ended;
        self.times.first_fault_us.is_some() && self.programs.iter().all(runs)
    }

    fn duties<'p>(&self, program: &'p Program<'a>) -> Vec<Duty<'p>> {
        let (nothing, elapsed_us) = (Series::default(), self.times.now_us - self.times.began_us);
        let stretch = self.stretch(program);
        let duties = program.usual.habits.iter().filter_map(|(kind, habit)| {
            let series = match program.work.get(kind) {
                Some(series) => series,
                // With another seed, a program can use other shards.
                None if kind.is_of_shard() || elapsed_us < habit.starts_after_us => return None,
                None => &nothing,
            };
            let duty = match habit.lasting? {
                Lasting::Waits => Duty {
                    kind,
                    recovery: self.recovery_of_wait(series),
                    per_s: None,
                },
                Lasting::Repeats(rate) => self.duty_to_repeat(kind, series, rate, stretch),
            };
            (duty.recovery == Recovery::Recovered || !self.is_replaced(kind, habit)).then_some(duty)
        });
        duties.collect()
    }

    fn stretch(&self, program: &Program<'a>) -> f64 {
        let recent_us = self.times.disturbed_us.midpoint(self.times.now_us);
        let recent = attempts(self.records, program.client).filter(|sent| sent.at_us >= recent_us);
        program
            .usual
            .stretch(&program.sorting.waits(recent), self.baseline.length_us)
    }

    fn duty_to_repeat<'k>(
        &self,
        kind: &'k Kind,
        series: &Series<'_>,
        usual: Rate,
        stretch: f64,
    ) -> Duty<'k> {
        let rate = Rate {
            per_us: usual.per_us / stretch,
            ..usual
        };
        let window = Window::of(series, rate, self.times, self.patience_us);
        // The share of a shard depends on the keys that a seed draws, so it only has to work.
        let recovery = if kind.is_of_shard() && window.successes > 0 {
            Recovery::Recovered
        } else {
            window.recovery(rate)
        };
        let per_us = window.successes as f64 / window.length_us.max(1) as f64;
        Duty {
            kind,
            recovery,
            per_s: Some([per_us, usual.per_us].map(|per_us| per_us * 1e6)),
        }
    }

    /// A command that waits on a node that has ended since will never get its reply.
    fn recovery_of_wait(&self, series: &Series<'_>) -> Recovery {
        let is_in_vain = |sent: &Sent<'_>| {
            self.records[sent.index..].iter().any(|record| {
                matches!(record.event, Event::Process { node, change: ProcessChange::Crashed(_) } if Some(node) == sent.attempt.node)
            })
        };
        let waits = series
            .open_at(self.times.now_us)
            .any(|sent| !is_in_vain(sent));
        if waits || !series.since(self.times.disturbed_us).is_empty() {
            Recovery::Recovered
        } else {
            Recovery::Missing
        }
    }

    /// Whether the faults have made a program do this work in another way: with new keys, or as a standby that takes over.
    fn is_replaced(&self, kind: &Kind, habit: &Habit) -> bool {
        let Times {
            disturbed_us,
            now_us,
            ..
        } = self.times;
        let new = self.programs.iter().flat_map(|program| {
            program.work.iter().filter(|(other, _)| {
                let usual = program.usual.habits.get(other);
                other.is_like(kind) && usual.is_none_or(|usual| usual.lasting.is_none())
            })
        });
        let from_us = disturbed_us.midpoint(now_us);
        let mut new = new.map(|(_, series)| series);
        match habit.lasting {
            Some(Lasting::Repeats(rate)) => {
                let successes: usize = new.map(|series| series.since(from_us).len()).sum();
                successes as f64 >= (rate.per_us * (now_us - from_us) as f64 / 2.0).max(1.0)
            }
            Some(Lasting::Waits) | None => {
                new.any(|series| series.open_at(now_us).next().is_some())
            }
        }
    }

    fn gaps(&self, program: &Program<'a>, duties: &[Duty<'_>]) -> Vec<Event> {
        let changes = self.records.iter().filter_map(|record| {
            let Event::ProgramChanged { client, change } = record.event else {
                return None;
            };
            (client == program.client).then_some((record.at_us, change))
        });
        let changes: Vec<_> = changes.collect();
        let connects = attempts(self.records, program.client);
        let failed_connects: Vec<_> = connects
            .filter(|sent| sent.attempt.is_failed_connect())
            .collect();
        let each = program.work.iter().filter_map(|(kind, series)| {
            let is_owed = duties
                .iter()
                .any(|duty| duty.kind == kind && duty.per_s.is_some());
            Some(Gaps {
                kind,
                series,
                habit: *program.usual.habits.get(kind)?,
                is_due: is_owed && self.is_complete() && program.life == Life::Runs,
                times: self.times,
                changes: &changes,
                failed_connects: &failed_connects,
            })
        });
        each.flat_map(|gaps| gaps.events()).collect()
    }

    fn shortfalls(
        &self,
        program: &Program<'a>,
        duties: &[Duty<'_>],
    ) -> impl Iterator<Item = Shortfall> {
        let has_given_up = self.has_given_up(program);
        let is_judged = self.is_complete() && program.life == Life::Runs;
        let short = duties
            .iter()
            .filter(move |duty| has_given_up || is_judged && duty.recovery >= Recovery::Undecided);
        short.map(move |duty| {
            let series = program.work.get(duty.kind);
            let success_us = series.and_then(|series| series.successes_us.last().copied());
            Shortfall {
                client: program.client,
                kind: duty.kind.name().into(),
                shard: match duty.kind.keys {
                    Keys::OfShard(shard) => Some(shard),
                    Keys::Like(_) => None,
                },
                is_proved: has_given_up || duty.recovery == Recovery::Missing,
                success_us,
                per_hour: duty
                    .per_s
                    .map(|rates| rates.map(|per_s| (per_s * 3600.0) as u64)),
                last: series.and_then(|series| self.last_attempt(series)).cloned(),
            }
        })
    }

    /// Whether it has ended without an error after a failure, and goes on without faults. After the length of the baseline,
    /// its work may be done.
    fn has_given_up(&self, program: &Program<'a>) -> bool {
        let Life::Ended(ended_us) = program.life else {
            return false;
        };
        let standing = Standing::of(self.records, self.routes, program.client, self.times.now_us);
        let is_early = ended_us < self.times.began_us + self.baseline.length_us;
        !program.usual.has_ended
            && self.times.first_fault_us.is_some()
            && (standing.failing.is_some() || is_early && standing.last_failure.is_some())
    }

    /// We never see the command for which a connect has failed. It can be of any kind that last went to that node.
    fn last_attempt(&self, series: &Series<'a>) -> Option<&'a Attempt> {
        let last = series.sent.last()?;
        let later =
            attempts(&self.records[last.index..], last.attempt.client).map(|sent| sent.attempt);
        let connects =
            later.filter(|later| later.is_failed_connect() && later.node == last.attempt.node);
        connects.last().or(Some(last.attempt))
    }
}
