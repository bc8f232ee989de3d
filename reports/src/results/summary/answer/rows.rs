//! The labelled lines below the events.

use litemap::LiteMap;
use redrill_sim::checkers::{Invariant, RuleResult};
use redrill_sim::trace::NodeNumber;

use super::explanations::problem;
use super::{Asker, Assessment, Episode, Label, Row, Shown, lead};
use crate::history::Cause;
use crate::results::facts::{Aside, MasterFact, StoryFact, Trouble};
use crate::results::words::{Said, losses, programs, rows};

/// Of each of the lists in one row.
const MOST: usize = 2;

impl Shown<'_> {
    /// Those that are left after the drill, if the cluster is down then, or if it is not.
    pub(super) fn problems(self, is_down: bool) -> Vec<Said> {
        let left = self
            .measures
            .aftermath
            .iter()
            .filter(|left| left.is_down == is_down);
        let each = left.flat_map(|left| {
            left.problems
                .iter()
                .take(MOST)
                .map(move |each| problem(each, left))
        });
        each.map(Said::quote).collect()
    }

    /// What went wrong beside the outages. After a master was lost, its shard is always without a replica for some time.
    pub(super) fn troubles(&self) -> impl Iterator<Item = &Aside> {
        let was_lost = |master: &NodeNumber| {
            let name = self.facts.names.node(*master);
            self.measures.outages.iter().any(|outage| {
                (outage.failed_over || outage.deserved_failover)
                    && (outage.shard == name || outage.successor.as_deref() == Some(name))
            })
        };
        self.facts.asides.iter().filter(move |aside| {
            if let Trouble::Unprotected { masters } = &aside.trouble {
                !masters.iter().all(was_lost)
            } else if let Trouble::ReplicaDetached { master, .. } = &aside.trouble {
                !was_lost(master)
            } else {
                aside.stranded().is_none()
            }
        })
    }

    fn also(self, episode: &Episode<'_>) -> Vec<Said> {
        let names = &self.facts.names;
        let is_untold = |aside: &&Aside| {
            if let Trouble::LateProgram(late) = &aside.trouble {
                return !self.has_told(late);
            }
            let Trouble::Supervised {
                node,
                times: 1,
                has_ended: true,
                is_pending: false,
                ..
            } = aside.trouble
            else {
                return true;
            };
            !episode.moments.iter().any(|moment| matches!(&moment.fact, StoryFact::Master(nodes, MasterFact::Probed(_)) if nodes.contains(&node)))
        };
        let untold = self.troubles().filter(is_untold).take(MOST);
        let mut all: Vec<Said> = untold.flat_map(|aside| aside.said(names)).collect();
        all.extend(self.problems(false));
        if self.measures.has_evicted || self.measures.evicted_keys.is_some() {
            all.push(losses::evicted(self.measures.evicted_keys));
        }
        all
    }

    /// The answer begins with the first failure of the user's code.
    fn further_errors(self) -> Vec<Said> {
        let mut all: Vec<_> = self.measures.programs.iter().collect();
        all.sort_by_key(|program| program.rank());
        let is_first_told = self.summary.unmeasured_error().is_none() && !self.has_stuck_program();
        let problems = all
            .into_iter()
            .flat_map(|program| &program.problems)
            .filter(|problem| problem.kind.is_failure());
        problems
            .skip(usize::from(is_first_told))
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
        let has_programs = !self.facts.programs.is_empty();
        rows::failed_commands(
            [failed, operations.total],
            frequent.unwrap_or_default(),
            has_programs,
        )
    }
}

impl Assessment<'_> {
    pub(super) fn rows(
        &self,
        shown: Option<Shown<'_>>,
        episode: &Episode<'_>,
        asker: Asker<'_>,
    ) -> Vec<Row> {
        let notes = self.notes().into_iter().map(Said::quote);
        let mut all = vec![Row::new(Label::Note, notes.collect())];
        let Some(run) = shown else {
            return all;
        };
        all.push(Row::new(Label::Error, run.further_errors()));
        all.push(Row::new(Label::Why, self.why(run, episode)));
        all.push(Row::new(Label::Clients, self.of_clients(run)));
        all.push(Row::new(Label::Also, run.also(episode)));
        all.extend(self.remedies(run, episode, asker));
        all
    }

    fn why(&self, run: Shown<'_>, episode: &Episode<'_>) -> Vec<Said> {
        let names = &run.facts.names;
        let mut all = Vec::new();
        if self.runs.len() > 1 {
            all.extend(
                episode
                    .outages()
                    .flat_map(|(_, impact)| impact.reasons(names)),
            );
        }
        // The lead has the error with which a running master refuses writes.
        let has_error = episode.outages().any(|(_, impact)| {
            matches!(
                impact.refusal,
                Some((
                    _,
                    Cause::OutOfMemory | Cause::DiskFailed | Cause::TooFewReplicas
                ))
            )
        });
        if !has_error {
            all.extend(run.problems(true));
        }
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
        all.extend(episode.tales().filter_map(|tale| Some(tale.blame?.said())));
        let has_broken_data =
            run.summary.invariants.get(&Invariant::D) == Some(&RuleResult::Broken);
        all.extend((run.facts.has_replaced_script && has_broken_data).then(rows::slow_script));
        all
    }

    fn of_clients(&self, run: Shown<'_>) -> Vec<Said> {
        let operations = &run.measures.operations;
        let has_other_lead = run.facts.worst_outage().is_some() || run.facts.failing.is_some();
        let has_counts = self.runs.len() == 1;
        let is_of_workload = has_counts && run.facts.programs.is_empty();
        let mut all = Vec::new();
        all.extend(
            (is_of_workload && has_other_lead && operations.total > operations.ok)
                .then(|| run.failed_commands()),
        );
        let own = run.measures.programs.iter();
        all.extend(
            own.filter(|program| has_counts && program.failed > 0)
                .map(programs::counts),
        );
        if !has_counts || run.facts.worst_outage().is_some() || !lead::is_about_clients(run) {
            all.extend(lead::stranded(run).flat_map(|aside| aside.said(&run.facts.names)));
        }
        all.extend(
            run.measures
                .stale_reads
                .filter(|count| is_of_workload && *count > 0)
                .map(rows::stale_reads),
        );
        all
    }
}
