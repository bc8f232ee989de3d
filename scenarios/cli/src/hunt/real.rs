//! `redrill hunt --server`: which alarms of a real server are news, and their smallest drills.

use std::sync::atomic::Ordering;

use redrill::hunt::{
    Baseline, BaselineReport, Case, Counts, Group, Hunt, HuntReport, Known, Origin, Real,
    Regression,
};
use redrill::reports::text::{TERMINAL_WIDTH, counted, wrapped};
use redrill::sim::RunError;

use super::finding::Finding;
use super::search::Search;
use crate::{Exit, output};

/// Most drills that are tried to make one smaller. Each takes up to a second.
const SHRINK_TRIES: usize = 80;

/// A search in real servers. `old` is the baseline.
pub(super) struct RealSearch<'a> {
    pub(super) search: &'a Search<'a>,
    pub(super) new: &'a Real,
    pub(super) old: Option<&'a Real>,
}

impl RealSearch<'_> {
    pub(super) fn report(
        &self,
        hunt: &mut Hunt,
        regressions: &[Regression],
    ) -> Result<HuntReport, Exit> {
        let is_shared = |it: &Regression| self.old.is_some_and(|old| it.problem_on(old).is_some());
        let problem = |it: &Regression| it.problem_on(self.new).filter(|_| !is_shared(it));
        let own = regressions.iter().filter(|it| it.server.is_some());
        Ok(HuntReport {
            servers: Some(self.new.builds.clone()),
            server_arguments: self.new.servers.arguments().to_vec(),
            learned: self.new.learned(),
            ..self
                .search
                .report(hunt, None, &Vec::from_iter(own), problem)?
        })
    }

    /// With a baseline, only crashes and the alarms that come from the patch stay in the report.
    pub(super) fn news(
        &self,
        hunt: &Hunt,
        report: &mut HuntReport,
    ) -> Result<Vec<Finding>, RunError> {
        let groups = &mut report.hunted.groups;
        let Some(old) = self.old else {
            let unknown = groups.iter_mut().filter(|group| group.cause.is_none());
            let note = "no known bug of the built-in nodes explains it";
            let news = Vec::from_iter(unknown.filter_map(|it| self.unless_known(hunt, it, note)));
            report.interrupted |= self.search.stop.load(Ordering::Relaxed);
            return Ok(news);
        };
        let baseline = Baseline {
            new: self.new,
            old,
            jobs: crate::threads(self.search.arguments.jobs),
            stop: self.search.stop,
        };
        let mut compared = BaselineReport {
            servers: old.builds.clone(),
            shared: 0,
            undecided: Vec::new(),
        };
        let mut news = Vec::new();
        for mut group in std::mem::take(groups) {
            let cases = Vec::from_iter(group.seeds.iter().map(|seed| hunt.case(*seed)));
            self.announce("comparing with the baseline", &group);
            match baseline.origin(&cases, &group.alarm)? {
                Origin::Patch(index, counts) => {
                    // The patch makes it more frequent, so it is news even if it looks like a known bug.
                    group.cause = None;
                    news.push(self.of_patch(baseline, &group, &cases[index], counts)?);
                    groups.push(group);
                }
                origin if group.alarm.is_crash() => {
                    let known = Known::behind_real(&cases[0], &group.alarm);
                    group.cause = known.map(|known| known.name.to_owned());
                    if group.cause.is_none() {
                        news.extend(self.unless_known(hunt, &mut group, unproved(origin)));
                    }
                    groups.push(group);
                }
                Origin::Unknown if Known::behind_real(&cases[0], &group.alarm).is_none() => {
                    compared.undecided.extend(group.seeds)
                }
                Origin::Both | Origin::Unknown => compared.shared += group.seeds.len() as u64,
            }
        }
        compared.undecided.sort_unstable();
        report.baseline = Some(compared);
        report.interrupted |= self.search.stop.load(Ordering::Relaxed);
        Ok(news)
    }

    /// An alarm can be too rare in its random drill for the built-in nodes to show it, but not in the smallest one.
    fn unless_known(&self, hunt: &Hunt, group: &mut Group, note: &str) -> Option<Finding> {
        let case = hunt.case(*group.seeds.first()?);
        let shrunk = (self.new).shrink(
            case,
            group.alarm.clone(),
            self.tries(group),
            self.search.stop,
            |_| true,
        );
        let known =
            (group.seeds.len() == 1).then(|| Known::behind_real(&shrunk.case, &shrunk.alarm));
        group.cause = known.flatten().map(|known| known.name.to_owned());
        let note = note.to_owned();
        (group.cause.is_none()).then(|| Finding::on(self.new, shrunk, &group.seeds, note))
    }

    /// A smaller drill only counts if it shows the difference again.
    fn of_patch(
        &self,
        baseline: Baseline<'_>,
        group: &Group,
        case: &Case,
        mut counts: Counts,
    ) -> Result<Finding, RunError> {
        let shrink = |tries| {
            let is_new = |smaller: &Case| !baseline.is_shared(smaller, &group.alarm);
            (self.new).shrink(
                case.clone(),
                group.alarm.clone(),
                tries,
                self.search.stop,
                is_new,
            )
        };
        let mut shrunk = shrink(self.tries(group));
        if shrunk.case != *case {
            match baseline.origin(std::slice::from_ref(&shrunk.case), &group.alarm)? {
                Origin::Patch(_, again) => counts = again,
                Origin::Both | Origin::Unknown => shrunk = shrink(0),
            }
        }
        let Counts { runs, new, old } = counts;
        let note =
            format!("with further seeds: in {new} of {runs} runs, and in {old} of the baseline");
        Ok(Finding::on(self.new, shrunk, &group.seeds, note))
    }

    fn tries(&self, group: &Group) -> usize {
        let task = format!("making a drill smaller, in at most {SHRINK_TRIES} runs");
        self.announce(&task, group);
        match self.search.stop.load(Ordering::Relaxed) {
            true => 0,
            false => SHRINK_TRIES,
        }
    }

    /// Such a task can take minutes, and the alarm may be all that the user wants to know.
    fn announce(&self, task: &str, group: &Group) {
        if !self.search.stop.load(Ordering::Relaxed) {
            let words = format!("{task}: {}", group.alarm.words);
            output::message(&wrapped(&words, TERMINAL_WIDTH));
        }
    }
}

/// What the baseline says about a crash that we cannot trace to the patch.
fn unproved(origin: Origin) -> &'static str {
    match origin == Origin::Both {
        true => {
            "the baseline crashes in the same way. It is not proved that the patch makes this more frequent"
        }
        false => {
            "the crash is real, but it is not proved that the patch is its cause: it came too rarely to compare, or the hunt was interrupted"
        }
    }
}

/// The lines about the servers of a hunt.
pub(super) fn summary(report: &HuntReport) -> String {
    let mut lines = Vec::from_iter(report.servers.iter().map(|it| format!("server: {it}")));
    lines.extend(report.learned.map(|it| {
        format!(
            "drills draw from {} and {} of the server",
            counted(it.settings, "setting"),
            counted(it.commands, "command")
        )
    }));
    if let Some(baseline) = &report.baseline {
        let shared = counted(baseline.shared, "further alarm");
        lines.push(format!(
            "baseline: {}; it explains {shared}",
            baseline.servers
        ));
        if let Some(first) = baseline.undecided.first() {
            let alarms = counted(baseline.undecided.len() as u64, "further alarm");
            let why = match report.interrupted {
                true => "not compared before the interruption, or too rare",
                false => "too rare to compare",
            };
            lines.push(format!(
                "{why}: {alarms}, the first with seed {first}. Each has its drill in undecided-SEED.toml"
            ));
        }
    }
    let lines = lines
        .iter()
        .map(|line| wrapped(line, TERMINAL_WIDTH) + "\n");
    lines.collect()
}
