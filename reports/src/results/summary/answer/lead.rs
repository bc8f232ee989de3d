//! The first paragraph: what clients saw, and what was lost.

use redrill_sim::checkers::{Invariant, RuleResult};
use redrill_sim::scenario::{Measure, Statistic};

use super::explanations::quiet_failovers;
use super::{Assessment, Episode, RunSummary, Shown};
use crate::results::facts::{Access, Aside, End, Felt, Impact, Resolution, Scope};
use crate::results::measures::{Extent, ShardLoss, Value, programs};
use crate::results::words::lead::{self, OfRuns};
use crate::results::words::{Said, losses, rows};

/// Of a run without an outage.
const MOST_ASIDES: usize = 2;

pub(super) struct Lead {
    /// What the user's programs have felt.
    own: Vec<Said>,
    lost: Vec<Said>,
    felt: Vec<Said>,
    /// Whether the outage is the news, because only the end of the drill has lost the writes.
    is_loss_late: bool,
    /// That nothing was lost, or that we do not know.
    kept: Option<Said>,
}

impl Lead {
    fn in_order(&self) -> [&[Said]; 3] {
        if self.is_loss_late {
            [&self.own, &self.felt, &self.lost]
        } else {
            [&self.lost, &self.own, &self.felt]
        }
    }

    pub(super) fn sentences(&self) -> Vec<Said> {
        let late = self.is_loss_late.then(losses::by_last_restart);
        self.in_order()
            .into_iter()
            .flatten()
            .chain(&late)
            .chain(&self.kept)
            .cloned()
            .collect()
    }

    pub(super) fn gist(&self) -> Vec<Said> {
        let firsts = self.in_order().into_iter().filter_map(<[Said]>::first);
        firsts.chain(&self.kept).take(2).cloned().collect()
    }
}

impl RunSummary {
    /// What went wrong with the user's code, and its last output.
    pub(super) fn program(&self) -> Option<(Said, Vec<String>)> {
        let worst = programs::worst(self.measures.iter().flat_map(|run| &run.programs));
        let of_script = self.unmeasured_error().map(programs::saved_headline);
        let (sentence, output) = of_script.or_else(|| worst?.headline())?;
        Some((
            Said::quote(sentence),
            output.into_iter().map(str::to_owned).collect(),
        ))
    }
}

impl<'a> Assessment<'a> {
    pub(super) fn lead(&self, shown: Option<Shown<'a>>, episode: &Episode<'_>) -> Lead {
        let felt = match (shown, self.runs.len()) {
            (Some(shown), 1) => self.of_one_run(shown, episode),
            (Some(shown), _) => self.of_runs(shown),
            // An old result has only sentences.
            (None, _) => self
                .explanations()
                .into_iter()
                .take(1)
                .map(Said::quote)
                .collect(),
        };
        let mut losses = self
            .shown_runs()
            .flat_map(|run| run.facts.losses())
            .peekable();
        let is_loss_late = losses.peek().is_some() && losses.all(|lost| lost.is_by_last_restart);
        Lead {
            own: shown.map_or_else(Vec::new, |shown| self.standstills(shown)),
            lost: self.lost(shown),
            felt,
            is_loss_late,
            kept: self.kept(),
        }
    }

    fn of_one_run(&self, run: Shown<'_>, episode: &Episode<'_>) -> Vec<Said> {
        let names = &run.facts.names;
        let mut told: Vec<_> = episode.outages().collect();
        told.dedup_by(|(_, later), (_, worse)| {
            later.down.scope == worse.down.scope || later.is_like(worse)
        });
        if told.is_empty() {
            return self.without_outage(run);
        }
        let mut all: Vec<Said> = Vec::new();
        for said in told.iter().flat_map(|(_, impact)| impact.said(names)) {
            if !all.contains(&said) {
                all.push(said);
            }
        }
        // The sentences about a late program have both of its lengths.
        if run.has_late_program() {
            let headline = told[0].1.headline(names);
            all.retain(|said| *said != headline);
        }
        let untold = run
            .facts
            .outages()
            .filter(|(index, _)| told.iter().all(|(other, _)| other != index));
        let untold: Vec<&Impact> = untold.map(|(_, impact)| impact).collect();
        if let Some(longest_us) = untold.iter().map(|impact| impact.down.longest_us).max() {
            let scope = Scope::union(untold.iter().map(|impact| &impact.down.scope));
            all.push(lead::more_outages(untold.len(), &scope, longest_us, names));
        }
        all.extend(quiet_failovers(run.measures).take(MOST_ASIDES));
        all
    }

    fn without_outage(&self, run: Shown<'_>) -> Vec<Said> {
        let mut all = Vec::new();
        let total: u64 = self.measures().map(|run| run.operations.total).sum();
        let failed = total - self.measures().map(|run| run.operations.ok).sum::<u64>();
        if failed == 0 {
            // A library may have failed them without an attempt.
            let has_standstill = self.shown_runs().any(Shown::has_standstill);
            all.extend((!has_standstill).then(|| lead::no_failed_command(total)));
        } else if self.runs.len() > 1 {
            all.push(rows::failed_commands(
                [failed, total],
                &[],
                !run.facts.programs.is_empty(),
            ));
        } else if is_about_clients(run) {
            all.extend(stranded(run).flat_map(|aside| aside.said(&run.facts.names)));
        } else {
            let failing = run.facts.failing.as_ref();
            all.push(failing.map_or_else(
                || run.failed_commands(),
                |failing| failing.said(&run.facts.names),
            ));
        }
        let longest = self.statistic(Measure::CoverageGap, Statistic::Max);
        all.extend(
            (longest.value > 0.0 && !longest.at_least)
                .then(|| lead::short_pause((longest.value * 1000.0) as u64)),
        );
        let failovers = self.statistic(Measure::Failovers, Statistic::Count);
        match &run.measures.failovers[..] {
            [one] if self.runs.len() == 1 => {
                all.push(lead::replaced(&one.promoted, &one.node, !one.is_false))
            }
            _ if failovers.at_least => {}
            _ => all.push(lead::failovers(failovers.value as u64, self.runs.len())),
        }
        all
    }

    fn of_runs(&self, shown: Shown<'_>) -> Vec<Said> {
        let worst: Vec<&Impact> = self
            .shown_runs()
            .filter_map(|run| Some(run.facts.worst_outage()?.1))
            .collect();
        let Some(first) = worst.first() else {
            return self.without_outage(shown);
        };
        let count =
            |has: fn(&Impact) -> bool| worst.iter().filter(|impact| has(impact)).count() as u64;
        let felt = if worst
            .iter()
            .all(|impact| impact.felt_longest() == first.felt_longest())
        {
            Some(first.felt_longest())
        } else {
            let writes_failed = count(|impact| {
                matches!(
                    impact.felt_longest(),
                    Felt::Failed(Access::All | Access::Writes)
                )
            });
            (writes_failed == worst.len() as u64).then_some(Felt::Failed(Access::Writes))
        };
        let scope = if worst
            .iter()
            .all(|impact| impact.down.scope == first.down.scope)
        {
            Some(first.down.scope.clone())
        } else {
            worst
                .iter()
                .all(|impact| impact.down.scope.is_one_shard())
                .then_some(Scope::AnyOne)
        };
        let of_runs = OfRuns {
            runs: worst.len() as u64,
            all_runs: self.runs.len() as u64,
            scope,
            felt,
            shortest_us: worst
                .iter()
                .map(|impact| impact.longest_us())
                .fold(u64::MAX, u64::min),
            longest_us: worst
                .iter()
                .map(|impact| impact.longest_us())
                .fold(0, u64::max),
            unfinished: count(|impact| {
                impact.down.end != End::Recovered
                    || impact.longer_gap.is_some_and(|gap| gap.is_open)
            }),
            without_failover: count(|impact| {
                matches!(
                    impact.resolution,
                    Some(Resolution::NoFailover | Resolution::BackSoon(_))
                )
            }),
        };
        of_runs.said(&shown.facts.names)
    }

    pub(super) fn has_lost_data(&self) -> bool {
        self.measures()
            .any(|run| run.lost_acked_writes > 0 || !run.lost_shards.is_empty())
    }

    fn worst_loss(&self) -> Option<&'a ShardLoss> {
        ShardLoss::worst(self.measures().flat_map(|run| run.shard_losses.first()))
    }

    fn lost(&self, shown: Option<Shown<'a>>) -> Vec<Said> {
        let lost = self.statistic(Measure::LostAckedWrites, Statistic::Count);
        let by_client = shown
            .filter(|shown| !shown.facts.programs.is_empty() && !lost.at_least)
            .map(|shown| self.losses_by_client(shown));
        // A single write spans no time.
        let span = self
            .worst_loss()
            .filter(|worst| worst.extent == Extent::SomeWrites && worst.writes > 1);
        let mut all = Vec::new();
        if self.runs.len() == 1 {
            let is_whole = |worst: &&ShardLoss| {
                lost == Value::exact(worst.writes as f64) && by_client.is_none()
            };
            if let Some(only) = span.filter(is_whole) {
                return vec![losses::span_and_count(only)];
            }
            let shards = self.measures().flat_map(|run| &run.lost_shards);
            let shards: Vec<&str> = shards.map(String::as_str).collect();
            all.extend((!shards.is_empty()).then(|| losses::all_keys(&shards)));
            all.extend(span.map(losses::span));
            let total = (lost.value > 0.0).then(|| losses::count(lost.value as u64, lost.at_least));
            all.extend(by_client.unwrap_or_else(|| Vec::from_iter(total)));
            return all;
        }
        let runs = self.runs.len() as u64;
        let emptied = self
            .measures()
            .filter(|run| !run.lost_shards.is_empty())
            .count() as u64;
        all.extend((emptied > 0).then(|| losses::all_keys_in_runs(emptied, runs)));
        all.extend(span.map(losses::span_in_runs));
        let losing = self
            .measures()
            .map(|run| run.lost_acked_writes)
            .filter(|writes| *writes > 0);
        let total = losing
            .clone()
            .max()
            .map(|most| match losing.count() as u64 {
                count if count == emptied => losses::at_most(most),
                count => losses::in_runs(count, runs, most),
            });
        all.extend(by_client.unwrap_or_else(|| Vec::from_iter(total)));
        all
    }

    /// A broken check of the data says more than the count of lost writes.
    fn kept(&self) -> Option<Said> {
        let is_broken = |code| self.result(code) == Some(RuleResult::Broken);
        if self.has_lost_data() || is_broken(Invariant::D) || self.measures().next().is_none() {
            return None;
        }
        if self
            .statistic(Measure::LostAckedWrites, Statistic::Count)
            .at_least
        {
            let why = self
                .measures()
                .find_map(|run| run.lower_bounds.get(&Measure::LostAckedWrites));
            return Some(losses::unknown(
                why.map_or("a run was aborted", String::as_str),
            ));
        }
        let has_unchecked = self.measures().any(|run| run.unchecked_writes.is_some());
        Some(if has_unchecked {
            losses::nothing_of_clients()
        } else if self.result(Invariant::D) == Some(RuleResult::NotTested) {
            losses::no_writes()
        } else {
            losses::nothing()
        })
    }
}

/// Whether some clients have failed for most of the time in which any did. Bad links only make many short times.
pub(super) fn is_about_clients(run: Shown<'_>) -> bool {
    let whole_us = run
        .facts
        .failing
        .as_ref()
        .map_or(0, |failing| failing.span.length_us());
    stranded(run).any(|aside| 2 * aside.span.length_us() >= whole_us)
}

/// The longest of each kind. A client that is cut off fails again after each failover, and that is still one cut.
pub(super) fn stranded(run: Shown<'_>) -> impl Iterator<Item = &Aside> {
    let mut kinds = Vec::new();
    let is_new = move |aside: &&Aside| {
        aside.stranded().is_some_and(|stranded| {
            let kind = (
                stranded.clients.clone(),
                stranded.cut.ok_or(stranded.hurdle),
            );
            let is_new = !kinds.contains(&kind);
            kinds.push(kind);
            is_new
        })
    };
    run.facts.asides.iter().filter(is_new).take(MOST_ASIDES)
}
