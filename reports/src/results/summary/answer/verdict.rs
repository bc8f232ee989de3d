//! The last paragraph: why the drill has passed, or has not.

use std::collections::BTreeSet;

use redrill_sim::checkers::Invariant;
use redrill_sim::scenario::Statistic;
use redrill_sim::scenario::caveat::CaveatKind;

use super::{Assessment, Shown};
use crate::results::expectations::{EvaluatedExpectation, ExpectationOutcome};
use crate::results::measures::{ShardLoss, Subject};
use crate::results::summary::failures::{misses_too, why_undecided};
use crate::results::summary::{DrillOutcome, Issue, RunSummary, measured};
use crate::results::words::{Said, programs, verdict};

/// Of the kinds of issues.
const MOST: usize = 4;

impl Assessment<'_> {
    pub(super) fn verdict(&self) -> Vec<Said> {
        let mut issues: Vec<Issue<'_>> = self
            .issues
            .iter()
            .copied()
            .chain(self.unmet.iter().map(Issue::Limit))
            .collect();
        if issues.is_empty() {
            return self.passed();
        }
        // What could not be judged does not change such a verdict.
        if self.outcome() > DrillOutcome::Inconclusive {
            issues.retain(|issue| {
                !matches!(
                    issue,
                    Issue::NotJudged(_) | Issue::Untested(_) | Issue::Caveat(_)
                )
            });
        }
        issues.sort_by_key(|issue| issue.key());
        // Several limits can share a line.
        issues.dedup_by(|next, last| next.key() == last.key() && !matches!(next, Issue::Limit(_)));
        let kinds: Vec<CaveatKind> = issues
            .iter()
            .copied()
            .filter_map(Issue::caveat)
            .map(|caveat| caveat.kind)
            .collect();
        let mut all: Vec<Said> = Vec::new();
        for said in issues
            .into_iter()
            .take(MOST)
            .flat_map(|issue| self.of_issue(issue))
        {
            if !all.contains(&said) {
                all.push(said);
            }
        }
        let met = self.limits - self.unmet.len();
        all.extend((met > 0 && !self.unmet.is_empty()).then(|| verdict::other_limits(met)));
        all.extend(
            self.unexpected_loss()
                .into_iter()
                .flat_map(|loss| verdict::unexpected_loss(loss, false)),
        );
        all.extend((!kinds.is_empty()).then(|| verdict::how_to_accept(&kinds)));
        all
    }

    /// The worst one. No line lets a run pass that stays down or breaks an invariant, so such runs have none.
    fn unexpected_loss(&self) -> Option<&ShardLoss> {
        let recovered = self
            .runs
            .iter()
            .filter(|run| !run.is_down() && run.outcome() != DrillOutcome::InvariantBroken);
        ShardLoss::worst(recovered.filter_map(|run| run.unexpected_loss.as_ref()))
    }

    /// If that is the worst issue.
    pub(super) fn failed_code(&self) -> Option<Said> {
        matches!(self.worst(), Some(Issue::ProgramFailed(_)))
            .then(|| verdict::code_failed(self.unmeasured_error().is_none()))
    }

    fn passed(&self) -> Vec<Said> {
        let mut all = if self.has_normal_loss() {
            vec![verdict::passed(self.limits), verdict::normal_loss()]
        } else if self.has_lost_data() {
            vec![verdict::allowed_loss()]
        } else {
            vec![verdict::passed(self.limits)]
        };
        let is_cut_short = self
            .measures()
            .flat_map(|run| &run.programs)
            .any(|program| program.cut_short);
        all.extend(is_cut_short.then(verdict::no_verdict_of_program));
        all
    }

    fn of_issue(&self, issue: Issue<'_>) -> Vec<Said> {
        let runs = self
            .runs
            .iter()
            .copied()
            .filter(|run| run.issues().iter().any(|own| own.key() == issue.key()));
        let runs: Vec<&RunSummary> = runs.collect();
        let mut all = match issue {
            Issue::Broken(rule)
                if rule.code == Invariant::C && runs.iter().all(|run| run.is_down()) =>
            {
                vec![verdict::not_recovered()]
            }
            Issue::Broken(rule) => vec![verdict::broken(
                rule.code,
                runs.first()
                    .and_then(|run| own_words(run))
                    .unwrap_or(&rule.words),
            )],
            Issue::NotRecovered => vec![verdict::not_recovered()],
            Issue::RefusedReplica => vec![verdict::refused_replica()],
            Issue::ProgramFailed(_) => {
                vec![verdict::code_failed(self.unmeasured_error().is_none())]
            }
            Issue::UnexpectedOutage(_) if runs.iter().all(|run| run.is_down()) => {
                return Vec::new();
            }
            Issue::UnexpectedOutage(words) => self
                .unexpected()
                .unwrap_or_else(|| vec![Said::quote(format!("The {words}."))]),
            Issue::UnexpectedLoss(_) => return Vec::new(),
            Issue::Caveat(first) => {
                let all = runs.first().into_iter().flat_map(|run| &run.caveats);
                let same = all.filter(|caveat| caveat.kind == first.kind).take(MOST);
                same.map(|caveat| Said::quote(&caveat.words)).collect()
            }
            Issue::Step(step, number) => vec![verdict::missed_step(step, number)],
            Issue::Limit(limit) => vec![self.of_limit(limit)],
            Issue::Untested(_) => [
                self.spared_programs(true),
                vec![programs::may_be_untested()],
            ]
            .concat(),
            Issue::Interrupted => vec![verdict::interrupted(self.runs.len())],
            Issue::NotJudged(_) => {
                let reasons: BTreeSet<&str> = runs
                    .first()
                    .iter()
                    .flat_map(|run| run.unknowns.iter().chain(&run.error))
                    .filter_map(|why| why.lines().next())
                    .collect();
                let reasons: Vec<&str> = reasons.into_iter().take(MOST).collect();
                vec![verdict::not_judged(&reasons)]
            }
        };
        let is_rare = (1..self.runs.len()).contains(&runs.len());
        all.splice(
            all.len().min(1)..all.len().min(1),
            is_rare.then(|| verdict::in_runs(runs.len() as u64, self.runs.len() as u64)),
        );
        all
    }

    /// `None` for a result without its facts.
    fn unexpected(&self) -> Option<Vec<Said>> {
        let outages: Vec<_> = self
            .shown_runs()
            .flat_map(|run| &run.facts.unexpected)
            .collect();
        let mut all = verdict::unexpected(&outages, &self.shown_runs().next()?.facts.names);
        let of_script = self
            .shown_runs()
            .filter_map(|run| run.facts.has_script_returned)
            .max();
        all.extend(
            of_script
                .map(verdict::for_script)
                .or_else(|| verdict::how_to_expect(&outages, |number| self.has_failover(number))),
        );
        Some(all)
    }

    /// Whether the step with this number has caused one in any run.
    fn has_failover(&self, number: u32) -> bool {
        self.shown_runs().any(|run| {
            let mut steps = run.measures.steps.iter();
            steps.any(|step| step.failovers > 0 && run.facts.names.steps.of(step.step) == number)
        })
    }

    fn of_limit(&self, limit: &EvaluatedExpectation) -> Said {
        if limit.outcome == ExpectationOutcome::NotEnoughData {
            let without_values = limit.measured.is_none().then_some("there are no values");
            let why = limit.why_incomplete.as_deref().or(without_values);
            return verdict::undecided_limit(
                &limit.text,
                why.unwrap_or(why_undecided(limit.measure)),
            );
        }
        let samples = self
            .measures()
            .filter_map(|run| run.limited.get(&limit.text));
        let highest = samples.max_by(|one, other| one.highest().total_cmp(&other.highest()));
        let subject = highest
            .map(|sample| sample.subject.suffix())
            .filter(|suffix| !limit.text.ends_with(suffix));
        let value = measured(limit) + &subject.unwrap_or_default();
        let runs = self
            .runs
            .iter()
            .filter(|run| misses_too(run, limit))
            .count() as u64;
        if self.runs.len() > 1
            && runs > 0
            && matches!(limit.statistic, Statistic::Min | Statistic::Max)
        {
            verdict::missed_limit_in_runs(&limit.text, &value, runs, self.runs.len() as u64)
        } else {
            verdict::missed_limit(&limit.text, &value)
        }
    }
}

/// Those of the checker. Those of the summary also have the known bug, which the answer names above.
fn own_words(run: &RunSummary) -> Option<&String> {
    let Subject::Violation(_, words) = &Shown::of(run)?.facts.tales.first()?.subject else {
        return None;
    };
    Some(words)
}
