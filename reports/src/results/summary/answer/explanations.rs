//! What the details add to an answer: the worst of each kind over all runs, and the stories that it has not told.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use redrill_sim::checkers::Invariant;
use redrill_sim::scenario::Measure;

use super::{Assessment, RunSummary};
use crate::results::measures::{Aftermath, FailoverHow, Measures, Problem, Story, programs};
use crate::results::words::{Said, lead, losses, paragraph, rows};

const MAX_EXPLANATIONS: usize = 5;

/// Hours of weather have thousands of outages. The JSON has them all.
const MOST_STORIES: usize = 20;

/// The most important first. Of several runs, we show the worst line of each topic.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Topic {
    Broken(Invariant),
    Program,
    LostShards,
    NotRecovered,
    LostClients,
    UnresolvedOutage,
    Outage,
    LostWrites,
    /// The run did not go as the drill says.
    Event,
    Damage,
    Failover,
    SideEffect,
}

struct Line {
    topic: Topic,
    /// Orders the lines of one topic: a time, or a number of writes.
    weight: u64,
    text: String,
}

impl Topic {
    const fn line(self, weight: u64, text: String) -> Line {
        Line {
            topic: self,
            weight,
            text,
        }
    }
}

impl<'a> Assessment<'a> {
    /// The worst first: broken invariants, a cluster that is still down, outages, lost writes, damage that remains, and side
    /// effects. With several runs, the worst seed of each kind. The notes of the answer come last.
    #[must_use]
    pub fn explanations(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for run in &self.runs {
            lines.extend(lines_of(run).into_iter().map(|line| Line {
                text: self.with_seed(run, &line.text),
                ..line
            }));
        }
        lines.sort_by_key(|line| (line.topic, Reverse(line.weight)));
        lines.dedup_by(|line, worse| self.runs.len() > 1 && line.topic == worse.topic);
        // Shards that suffered the same share one explanation.
        let mut said = BTreeSet::new();
        lines.retain(|line| {
            let has_room = said.len() < MAX_EXPLANATIONS
                || matches!(line.topic, Topic::LostWrites | Topic::Event);
            has_room && said.insert(line.text.clone())
        });
        let texts = lines.into_iter().map(|line| line.text);
        texts.chain(self.notes()).collect()
    }

    /// Of a single run. Several runs have only [`Self::explanations`].
    #[must_use]
    pub fn stories(&self) -> Vec<&'a Story> {
        if self.runs.len() != 1 {
            return Vec::new();
        }
        let all = self.runs.iter().flat_map(|run| &run.measures);
        let own = all.flat_map(|run| {
            // Results of older releases have stories, and no facts.
            let impact = |index: usize| run.facts()?.tales.get(index)?.impact();
            let stories = run.stories.iter().enumerate();
            stories.filter(move |(index, _)| impact(*index).is_none_or(|impact| !impact.is_told))
        });
        own.map(|(_, story)| story).take(MOST_STORIES).collect()
    }
}

impl RunSummary {
    /// See [`Assessment::explanations`].
    #[must_use]
    pub fn explanations(&self) -> Vec<String> {
        Assessment::new([self], &[]).explanations()
    }
}

fn lines_of(summary: &RunSummary) -> Vec<Line> {
    let mut lines = Vec::new();
    if let Some(rule) = summary.violations.first() {
        let words = rule.words.trim_end_matches('.');
        lines.push(Topic::Broken(rule.code).line(
            0,
            format!("Invariant {} broke: {words}.", rule.code.label()),
        ));
    }
    let Some(run) = &summary.measures else {
        return lines;
    };
    let headline = programs::worst(run.programs.iter()).and_then(|program| program.headline());
    let saved = || Some(programs::saved_headline(summary.client_errors.first()?));
    if let Some((text, _)) = headline.or_else(saved) {
        lines.push(Topic::Program.line(summary.client_errors.len() as u64, text));
    }
    lines.extend(
        run.lost_shards_text()
            .map(|text| Topic::LostShards.line(0, text.in_drill())),
    );
    lines.extend(
        outages(run)
            .chain(lost_writes(run))
            .chain(quiet_failovers(run).map(|said| Topic::Failover.line(0, said.text))),
    );
    if let Some(aftermath) = &run.aftermath {
        lines.extend(left(
            aftermath,
            run.outages.iter().any(|outage| outage.is_open),
        ));
    }
    lines.extend(run.side_effects.iter().map(|effect| {
        let topic = if effect.has_lost_clients {
            Topic::LostClients
        } else if effect.is_event() {
            Topic::Event
        } else {
            Topic::SideEffect
        };
        topic.line(effect.lasted_ms as u64, effect.explanation.clone())
    }));
    lines
}

fn outages(run: &Measures) -> impl Iterator<Item = Line> {
    let all = run.outages.iter().filter(|outage| outage.lasted_ms > 0.0);
    // An outage that follows from another one is part of the explanation of that one.
    let mut told_until_ms = 0.0_f64;
    let mut has_open_cause = false;
    all.filter_map(move |outage| {
        if !outage.reason.is_knock_on() {
            told_until_ms = told_until_ms.max(outage.from_ms + outage.lasted_ms);
            has_open_cause |= outage.is_open;
        } else if outage.from_ms < told_until_ms
            && !outage.failed_over
            && (has_open_cause || !outage.is_permanent)
        {
            return None;
        }
        let is_unresolved = outage.is_open || outage.deserved_failover && !outage.failed_over;
        let topic = if is_unresolved {
            Topic::UnresolvedOutage
        } else {
            Topic::Outage
        };
        Some(topic.line(outage.lasted_ms as u64, outage.explanation.clone()))
    })
}

fn lost_writes(run: &Measures) -> Option<Line> {
    let most = run.losses.first()?;
    let may_be_more = run.lower_bounds.contains_key(&Measure::LostAckedWrites);
    let sentences = [
        losses::count(run.lost_acked_writes, may_be_more),
        losses::cause(&most.why, run.losses.len() == 1),
    ];
    Some(Topic::LostWrites.line(run.lost_acked_writes, paragraph(&sentences)))
}

/// The failovers that nobody asked for, and that no outage tells.
pub(super) fn quiet_failovers(run: &Measures) -> impl Iterator<Item = Said> {
    let quiet = run.failovers.iter().filter(|failover| {
        let mut outages = run.outages.iter();
        failover.how == FailoverHow::Automatic
            && (failover.is_false || failover.step.is_some())
            && !outages.any(|outage| outage.failed_over && outage.step == failover.step)
    });
    quiet.map(|failover| lead::replaced(&failover.promoted, &failover.node, !failover.is_false))
}

/// A repair has a section of its own.
pub(super) fn problem(Problem { problem, remedy }: &Problem, aftermath: &Aftermath) -> String {
    let problem = problem.in_drill();
    if remedy.is_empty() || aftermath.repair.is_some() {
        format!("{problem}.")
    } else {
        format!("{problem}. {remedy}.")
    }
}

/// What an operator has to repair.
fn left(aftermath: &Aftermath, is_open: bool) -> Vec<Line> {
    let sentence = |each| problem(each, aftermath);
    let mut problems = aftermath.problems.iter().map(sentence);
    if aftermath.is_down {
        let why = problems
            .next()
            .map_or_else(String::new, |first| format!(" {first}"));
        let all = [rows::does_not_recover().text + &why]
            .into_iter()
            .chain(problems);
        return all.map(|text| Topic::NotRecovered.line(0, text)).collect();
    }
    let at_end = aftermath.at_end.iter().filter(|_| is_open);
    let at_end = at_end.map(|problem| format!("When the drill ended: {}", sentence(problem)));
    problems
        .chain(at_end)
        .map(|text| Topic::Damage.line(0, text))
        .collect()
}
