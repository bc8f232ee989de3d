//! Three questions that the details of each result answer.

use std::collections::BTreeMap;

use redrill_sim::checkers::{Invariant, RuleResult};
use redrill_sim::scenario::{DEFAULT_LOSS_MS, Measure, Statistic, Unit};
use rustc_hash::FxHashMap;

use super::assessment::Assessment;
use super::with_aborted;
use crate::results::expectations::summarize;
use crate::results::lead::Spread;
use crate::results::measures::{Measures, Value};
use crate::text::{counted, grouped, some_of};

/// Clients always notice an outage a little late. A larger difference is worth a word, ms.
const CLIENT_LAG_MS: f64 = 1000.0;

impl Assessment<'_> {
    /// Each question with its answer, which begins with `yes`, `no` or `unknown`.
    #[must_use]
    pub fn answers(&self) -> [(&'static str, String); 3] {
        [
            ("Elections correct?", self.elections()),
            ("All slots served?", self.slots() + &self.clients()),
            ("Writes lost?", self.writes()),
        ]
    }

    pub(super) fn statistic(&self, measure: Measure, statistic: Statistic) -> Value {
        let value = with_aborted(self.runs.iter().copied(), |all| {
            summarize(measure, statistic, all)
        });
        value.unwrap_or(Value::at_least(0.0))
    }

    /// `, in 3 of 20 runs`; nothing for a single run.
    fn share(&self, has_it: impl Fn(&Measures) -> bool) -> String {
        let some = self.measures().filter(|run| has_it(run)).count() as u64;
        match self.runs.len() as u64 {
            1 => String::new(),
            all => format!(", in {}", some_of(some, all, "run")),
        }
    }

    pub(super) fn result(&self, code: Invariant) -> Option<RuleResult> {
        self.runs
            .iter()
            .filter_map(|run| run.invariants.get(&code).copied())
            .max()
    }

    fn elections(&self) -> String {
        use Invariant::{F, V1, V2, V3, V4};
        let with = |result| {
            [V1, V2, V3, V4, F]
                .into_iter()
                .find(|code| self.result(*code) == Some(result))
        };
        let failovers = self.statistic(Measure::Failovers, Statistic::Count);
        let mut what = counted(failovers.value as u64, "failover");
        let needless: u64 = self.measures().map(|run| run.false_failovers).sum();
        if needless > 0 {
            what += &format!(", {} false (the master had not failed)", grouped(needless));
        }
        if let Some(code) = with(RuleResult::Broken) {
            format!("no: {} was broken", code.label())
        } else if failovers.at_least || with(RuleResult::Unknown).is_some() {
            "unknown".to_owned()
        } else if failovers.value == 0.0 {
            "no failover took place".to_owned()
        } else if with(RuleResult::NotChecked)
            .or(with(RuleResult::PartlyChecked))
            .is_some()
        {
            format!("yes, as far as the log shows: {what}")
        } else {
            format!("yes: {what}")
        }
    }

    /// The longest outage of each run that had one.
    fn outages(&self) -> Option<Spread> {
        let longest = self
            .measures()
            .flat_map(|run| run.values(Measure::CoverageGap));
        Spread::of(longest.filter(|longest| longest.value > 0.0))
    }

    fn slots(&self) -> String {
        let longest = self.statistic(Measure::CoverageGap, Statistic::Max);
        let Some(spread) = self.outages() else {
            return if longest.at_least {
                self.unknown(Measure::CoverageGap)
            } else {
                "yes".to_owned()
            };
        };
        if self.runs.len() > 1 {
            let share = self.share(|run| run.coverage_gap_ms > 0.0);
            return format!("no{share}: the longest outage lasted {}", spread.words());
        }
        let mut counts = BTreeMap::new();
        let mut down_until_ms = FxHashMap::default();
        let outages = self.measures().flat_map(|run| &run.outages);
        for outage in
            outages.filter(|outage| outage.lasted_ms > 0.0 && !outage.reason.is_knock_on())
        {
            // During a reshard, each slot can have an outage of its own.
            let until_ms = down_until_ms
                .entry(&outage.shard)
                .or_insert(f64::NEG_INFINITY);
            *counts.entry(&outage.shard).or_insert(0) += u64::from(outage.from_ms > *until_ms);
            *until_ms = until_ms.max(outage.from_ms + outage.lasted_ms);
        }
        let text = format!("no: the longest outage lasted {}", longest.rough_time());
        match counts.into_iter().rev().max_by_key(|(_, count)| *count) {
            Some((shard, count @ 2..)) => format!("{text}; shard {shard} failed {count} times"),
            Some(_) | None => text,
        }
    }

    /// The longest write gap, if it was worse than the longest outage.
    fn longer_gap(&self) -> Option<Value> {
        let outage = self.statistic(Measure::CoverageGap, Statistic::Max);
        let gaps = self
            .measures()
            .flat_map(|run| run.values(Measure::WriteGap));
        let gaps = gaps.filter(|gap| gap.value > outage.value + CLIENT_LAG_MS);
        Some(Spread::of(gaps)?.worst)
    }

    fn clients(&self) -> String {
        let worst = if self.runs.len() > 1 {
            " in the worst run"
        } else {
            ""
        };
        self.longer_gap().map_or_else(String::new, |gap| {
            format!(
                ", but clients could not write for {}{worst}",
                gap.rough_time()
            )
        })
    }

    fn writes(&self) -> String {
        let lost = self.statistic(Measure::LostAckedWrites, Statistic::Count);
        let has_lost_shard = |run: &Measures| !run.lost_shards.is_empty();
        if self.measures().any(has_lost_shard) {
            format!("yes{}: all keys of a shard", self.share(has_lost_shard))
        } else if lost.value > 0.0 {
            let share = self.share(|run| run.lost_acked_writes > 0);
            let plural = if lost.value > 1.0 { "s" } else { "" };
            format!(
                "yes{share}: {} acknowledged write{plural}",
                lost.words(Unit::Number)
            )
        } else if lost.at_least {
            self.unknown(Measure::LostAckedWrites)
        } else {
            let has_unchecked = |run: &Measures| run.unchecked_writes.is_some();
            let has_none = self.result(Invariant::D) == Some(RuleResult::NotTested);
            match (has_none, self.measures().any(has_unchecked)) {
                (true, true) => "unknown: the log does not show the writes of these steps",
                (true, false) => "no write was acknowledged",
                (false, true) => "no write of a client; some of steps are not checked",
                (false, false) => "no",
            }
            .to_owned()
        }
    }

    fn unknown(&self, measure: Measure) -> String {
        let why = self.measures().find_map(|run| run.why_incomplete(measure));
        why.map_or_else(|| "unknown".to_owned(), |why| format!("unknown: {why}"))
    }

    /// The headline of a drill that passes although it loses writes.
    pub(super) fn allowed_loss(&self) -> Option<String> {
        let lost = self.statistic(Measure::LostAckedWrites, Statistic::Count);
        let what = if self.measures().any(|run| !run.lost_shards.is_empty()) {
            "a whole shard was".to_owned()
        } else if lost.value > 0.0 {
            format!(
                "{} {}",
                lost.words(Unit::Number),
                if lost.value > 1.0 {
                    "writes were"
                } else {
                    "write was"
                }
            )
        } else {
            return None;
        };
        let limit = if self.has_normal_loss() {
            "no more than a normal failover loses"
        } else {
            "which the drill allows"
        };
        Some(format!("{what} lost, {limit}"))
    }

    /// Whether writes were lost, and only the default decides about that.
    #[must_use]
    pub fn has_normal_loss(&self) -> bool {
        let has_lost = self.measures().any(|run| run.lost_acked_writes > 0);
        let loss = self.statistic(Measure::Loss, Statistic::Max);
        has_lost && !self.limits_losses && loss.value <= DEFAULT_LOSS_MS
    }
}
