//! The labelled lines below the events.

use litemap::LiteMap;
use redrill_sim::checkers::{Invariant, RuleResult};
use tiny_sort::stable::sort_by_key;

use super::{Asker, Assessment, Episode, Label, Row, Shown, lead};
use crate::results::facts::{Aside, Trouble};
use crate::results::summary::explanations::problem;
use crate::results::words::{Said, losses, rows};

/// Of each of the lists in one row.
const MOST: usize = 2;

impl Shown<'_> {
    /// The answer begins with the first failure of the user's code.
    fn further_errors(self) -> Vec<Said> {
        let mut all: Vec<_> = self.measures.programs.iter().collect();
        sort_by_key(&mut all, |program| program.rank());
        let has_failed_script = Assessment::new([self.summary], &[])
            .unmeasured_error()
            .is_some();
        let problems = all
            .into_iter()
            .flat_map(|program| &program.problems)
            .filter(|problem| problem.kind.is_failure());
        problems
            .skip(usize::from(!has_failed_script))
            .map(|problem| Said::quote(problem.sentence()))
            .collect()
    }

    /// With the one or two errors that most of them had.
    pub(super) fn failed_commands(self) -> Said {
        let operations = &self.measures.operations;
        let failed = operations.total - operations.ok;
        let mut lists = (1..=MOST).filter_map(|count| self.facts.errors.get(..count));
        let frequent = lists
            .find(|errors| 3 * errors.iter().map(|(_, count)| count).sum::<u64>() >= 2 * failed);
        rows::failed_commands(failed, operations.total, frequent.unwrap_or_default())
    }
}

impl Assessment<'_> {
    pub(super) fn rows(
        &self,
        shown: Option<Shown<'_>>,
        episode: &Episode<'_>,
        asker: Asker<'_>,
    ) -> Vec<Row> {
        let mut all = vec![Row::new(Label::Note, self.notes())];
        let Some(run) = shown else {
            return all;
        };
        all.push(Row::new(Label::Error, run.further_errors()));
        all.push(Row::new(Label::Why, self.why(run, episode)));
        all.push(Row::new(Label::Clients, self.of_clients(run)));
        all.push(Row::new(Label::Also, self.also(run, episode)));
        all.extend(self.remedies(run, episode, asker));
        all
    }

    fn why(&self, run: Shown<'_>, episode: &Episode<'_>) -> Vec<Said> {
        let names = &run.facts.names;
        let mut all = Vec::new();
        if self.runs.len() > 1 {
            all.extend(episode.outages().flat_map(|impact| impact.reasons(names)));
        }
        let left = run.measures.aftermath.iter().filter(|left| left.is_down);
        all.extend(left.flat_map(|left| {
            left.problems
                .iter()
                .take(MOST)
                .map(|each| Said::quote(problem(each, left)))
        }));
        let mut by_node = LiteMap::new();
        for lost in run.facts.losses() {
            if let Some(node) = lost.node {
                *by_node.entry(node).or_default() += lost.writes;
            }
        }
        all.extend((by_node.len() > 1).then(|| losses::by_node(&by_node.into_tuple_vec(), names)));
        let mut causes: Vec<Said> = Vec::new();
        // What else an emptied shard has lost is no news.
        let is_emptied = episode.losses().any(|lost| lost.emptied.is_some());
        for said in episode
            .losses()
            .take(if is_emptied { 1 } else { usize::MAX })
            .map(|lost| losses::why(&lost.why))
        {
            if !causes.contains(&said) && causes.len() < MOST {
                causes.push(said);
            }
        }
        all.extend(causes);
        all.extend(
            episode
                .tales
                .iter()
                .filter_map(|tale| Some(tale.blame?.said())),
        );
        let has_broken_data =
            run.summary.invariants.get(&Invariant::D) == Some(&RuleResult::Broken);
        all.extend((run.facts.has_replaced_script && has_broken_data).then(rows::slow_script));
        all
    }

    fn of_clients(&self, run: Shown<'_>) -> Vec<Said> {
        let operations = &run.measures.operations;
        let has_other_lead =
            run.facts.worst_outage().is_some() || lead::in_lead(run).next().is_some();
        let has_counts = self.runs.len() == 1;
        let mut all = Vec::new();
        all.extend(
            (has_counts && has_other_lead && operations.total > operations.ok)
                .then(|| run.failed_commands()),
        );
        if !has_counts || run.facts.worst_outage().is_some() {
            all.extend(lead::stranded(run).flat_map(|aside| aside.said(&run.facts.names)));
        }
        all.extend(
            run.measures
                .later()
                .stale_reads
                .filter(|count| has_counts && *count > 0)
                .map(rows::stale_reads),
        );
        all
    }

    /// What went wrong beside the outages, and what it has left.
    fn also(&self, run: Shown<'_>, episode: &Episode<'_>) -> Vec<Said> {
        let has_story = episode.outages().next().is_some();
        // After a failover, a shard is always without a replica for some time.
        let is_news = |aside: &&Aside| {
            let is_about_replica = matches!(
                aside.trouble,
                Trouble::Unprotected { .. } | Trouble::ReplicaDetached { .. }
            );
            aside.stranded().is_none() && !(has_story && is_about_replica)
        };
        let asides = run.facts.asides.iter().filter(is_news).take(MOST);
        let mut all: Vec<Said> = asides
            .flat_map(|aside| aside.said(&run.facts.names))
            .collect();
        let left = run.measures.aftermath.iter().filter(|left| !left.is_down);
        all.extend(left.flat_map(|left| {
            left.problems
                .iter()
                .take(MOST)
                .map(|each| Said::quote(problem(each, left)))
        }));
        let has_evicted = run.measures.has_evicted || run.measures.evicted_keys.is_some();
        all.extend(has_evicted.then(|| losses::evicted(run.measures.evicted_keys)));
        all
    }

    /// Warnings about the user's code, and what limits the result.
    fn notes(&self) -> Vec<Said> {
        let lines = self.explanations().into_iter();
        lines
            .filter(|line| line.is_warning() || line.is_note())
            .map(|line| Said::quote(line.text))
            .collect()
    }
}
