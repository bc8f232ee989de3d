//! `redrill hunt --server`: which alarms of a real server are news, and their smallest drills.

use redrill::hunt::{
    Baseline, BaselineReport, Case, Counts, Excuse, Group, Hunt, HuntReport, Known, Origin, Real,
    Regression, Shrunk,
};
use redrill_reports::text::{TERMINAL_WIDTH, counted, wrapped};
use redrill_sim::RunError;

use super::budget::Budget;
use super::finding::Finding;
use super::search::Search;
use crate::{Exit, output};

/// Most drills that are tried to make one smaller. Each takes up to a second.
const SHRINK_TRIES: usize = 80;

const UNEXPLAINED: &str = "no known bug of the built-in nodes explains it";

const UNPROVED: &str = "the baseline never crashed in this way, but it is not proved that the patch is its cause: it came too \
                        rarely to compare, or the time was over";

/// An alarm that the baseline does not explain.
struct Suspect {
    group: Group,
    /// The drill that shows best that the patch is its cause, if that is proved.
    proof: Option<Proof>,
}

struct Proof {
    case: Case,
    counts: Counts,
}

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
        Ok(HuntReport {
            servers: Some(self.new.builds.clone()),
            server_arguments: self.new.servers.arguments().to_vec(),
            learned: self.new.learned(),
            ..self.search.report(hunt, None, regressions, self.old)?
        })
    }

    /// The comparisons come first, because they decide the exit code. Shrinking gets the time that is left.
    pub(super) fn news(
        &self,
        hunt: &Hunt,
        report: &mut HuntReport,
    ) -> Result<Vec<Finding>, RunError> {
        let budget = self.search.budget();
        let groups = std::mem::take(&mut report.hunted.groups);
        let suspects = match self.old {
            Some(old) => self.compare(hunt, old, groups, report, budget)?,
            None => groups
                .into_iter()
                .map(|group| Suspect { group, proof: None })
                .collect(),
        };
        let mut news = Vec::new();
        for Suspect { mut group, proof } in suspects {
            if let Some((proof, old)) = proof.zip(self.old) {
                news.push(self.of_patch(old, &group, proof, budget.half())?);
            } else if group.cause.is_none() {
                news.extend(self.unless_known(hunt, &mut group, &mut report.hunted.groups, budget));
            }
            if !group.seeds.is_empty() {
                report.hunted.groups.push(group);
            }
        }
        report.interrupted |= self.search.is_stopped();
        Ok(news)
    }

    fn baseline<'b>(
        &'b self,
        old: &'b Real,
        is_stopped: &'b (dyn Fn() -> bool + Sync),
    ) -> Baseline<'b> {
        Baseline {
            new: self.new,
            old,
            jobs: crate::threads(self.search.arguments.jobs),
            is_stopped,
        }
    }

    /// Returns what comes from the patch, and the crashes that the baseline never had. The report lists the others.
    fn compare(
        &self,
        hunt: &Hunt,
        old: &Real,
        groups: Vec<Group>,
        report: &mut HuntReport,
        budget: Budget<'_>,
    ) -> Result<Vec<Suspect>, RunError> {
        let compared = report.baseline.insert(BaselineReport {
            servers: old.builds.clone(),
            shared: 0,
            undecided: Vec::new(),
            out_of_time: false,
        });
        let mut suspects = Vec::new();
        for mut group in groups {
            if self.search.is_stopped() {
                compared.undecided.extend(&group.seeds);
                group.tolerate(Excuse::Undecided, &mut report.tolerated);
                continue;
            }
            let mut cases: Vec<Case> = group.seeds.iter().map(|seed| hunt.case(*seed)).collect();
            let budget = budget.half();
            self.announce("comparing with the baseline", &group, budget);
            match self
                .baseline(old, &|| budget.is_spent())
                .origin(&cases, &group.alarm)?
            {
                Origin::Patch(index, counts) => {
                    // The patch makes it more frequent, so it is news even if it looks like a known bug.
                    group.cause = None;
                    let proof = Some(Proof {
                        case: cases.swap_remove(index),
                        counts,
                    });
                    suspects.push(Suspect { group, proof });
                }
                Origin::Both => {
                    compared.shared += group.seeds.len() as u64;
                    group.tolerate(Excuse::Baseline, &mut report.tolerated);
                }
                Origin::Unknown => {
                    let is_late = budget.is_spent();
                    let known = Known::behind_real(&cases[0], &group.alarm);
                    group.cause = known.map(|known| known.name.to_owned());
                    if group.cause.is_some() || group.alarm.is_crash() {
                        suspects.push(Suspect { group, proof: None });
                    } else {
                        compared.out_of_time |= is_late;
                        compared.undecided.extend(&group.seeds);
                        group.tolerate(Excuse::Undecided, &mut report.tolerated);
                    }
                }
            }
        }
        compared.undecided.sort_unstable();
        Ok(suspects)
    }

    /// An alarm can be too rare in its random drill for the built-in nodes to show it, but not in the smallest one. Such
    /// seeds move to `known`, until one is left that no known bug explains.
    fn unless_known(
        &self,
        hunt: &Hunt,
        group: &mut Group,
        known: &mut Vec<Group>,
        budget: Budget<'_>,
    ) -> Option<Finding> {
        loop {
            let shrunk = self.shrink(
                hunt.case(*group.seeds.first()?),
                group,
                budget.half(),
                |_| true,
            );
            let Some(cause) = Known::behind_real(&shrunk.case, &shrunk.alarm) else {
                let note = self.old.map_or(UNEXPLAINED, |_| UNPROVED).to_owned();
                return Some(Finding::on(Some(self.new), shrunk, &group.seeds, note));
            };
            known.push(Group {
                alarm: group.alarm.clone(),
                seeds: vec![group.seeds.remove(0)],
                cause: Some(cause.name.to_owned()),
            });
            if let Some(alarm) = self
                .new
                .again(&hunt.case(*group.seeds.first()?), &group.alarm)
            {
                group.alarm = alarm;
            }
        }
    }

    /// A smaller drill only counts if it shows the difference again.
    fn of_patch(
        &self,
        old: &Real,
        group: &Group,
        proof: Proof,
        budget: Budget<'_>,
    ) -> Result<Finding, RunError> {
        let Proof { case, mut counts } = proof;
        let is_stopped = || budget.is_spent();
        let baseline = self.baseline(old, &is_stopped);
        let is_new = |smaller: &Case| !baseline.is_shared(smaller, &group.alarm);
        let mut shrunk = self.shrink(case.clone(), group, budget.half(), is_new);
        if shrunk.case != case {
            match baseline.origin(std::slice::from_ref(&shrunk.case), &group.alarm)? {
                Origin::Patch(_, again) => counts = again,
                Origin::Both | Origin::Unknown => {
                    shrunk = Shrunk {
                        case,
                        alarm: group.alarm.clone(),
                        tried: 0,
                    }
                }
            }
        }
        let Counts { runs, new, old } = counts;
        let note =
            format!("with further seeds: in {new} of {runs} runs, and in {old} of the baseline");
        Ok(Finding::on(Some(self.new), shrunk, &group.seeds, note))
    }

    fn shrink(
        &self,
        case: Case,
        group: &Group,
        budget: Budget<'_>,
        keeps: impl Fn(&Case) -> bool,
    ) -> Shrunk {
        let task = format!("making a drill smaller, in at most {SHRINK_TRIES} runs");
        self.announce(&task, group, budget);
        self.new.shrink(
            case,
            group.alarm.clone(),
            SHRINK_TRIES,
            &|| budget.is_spent(),
            keeps,
        )
    }

    /// Such a task can take minutes, and the alarm may be all that the user wants to know.
    fn announce(&self, task: &str, group: &Group, budget: Budget<'_>) {
        if !budget.is_spent() {
            let words = format!("{task}: {}", group.alarm.words);
            output::message(&wrapped(&words, TERMINAL_WIDTH));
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
                false if baseline.out_of_time => "not compared within --follow-up, or too rare",
                false => "too rare to compare",
            };
            lines.push(format!(
                "{why}: {alarms}, the first with seed {first}. Each has its drill in undecided-SEED.toml"
            ));
            if baseline.out_of_time && !report.interrupted {
                lines.push("Raise --follow-up, so that the comparisons can finish.".to_owned());
            }
        }
    }
    let lines = lines
        .iter()
        .map(|line| wrapped(line, TERMINAL_WIDTH) + "\n");
    lines.collect()
}
