//! Finds the known bug behind a result: in the same run without the bug, the outage is short, or the rule holds.

use std::cell::LazyCell;
use std::cmp::Reverse;

use redrill_node::Bug;
use redrill_reports::measures::{Blame, Measures, OutageReason, ShardOutage};
use redrill_reports::summary::RunSummary;
use redrill_sim::checkers::{Check, Invariant, check};
use redrill_sim::scenario::Scenario;
use redrill_sim::trace::Trace;
use redrill_sim::{WorldKind, run};

/// The longest run, in records of its event log, that is repeated for each bug.
const MAX_RECORDS: usize = 1_000_000;

/// Without the bug, the outage lasts at most this share of its time.
const SHARE: f64 = 0.6;

/// A bug that a release brought is named if it makes an outage longer by this much, ms, and by this share.
const NOTABLE_MS: f64 = 1000.0;
const NOTABLE_SHARE: f64 = 0.1;

/// Adds the cause to the worst outage and to the first broken rule, if it is a known bug.
pub(crate) fn name_known_bugs(scenario: &Scenario, summary: &mut RunSummary) {
    if summary.events > MAX_RECORDS {
        return;
    }
    let suspects = Suspects {
        scenario,
        seed: summary.seed,
    };
    if let Some(measures) = &mut summary.measures {
        suspects.of_worst_outage(measures);
        suspects.of_longest_outage(measures);
    }
    if let Some(broken) = summary.violations.first_mut() {
        let candidates = suspects.that_can_cause(broken.code);
        let blame = match suspects.needed(&candidates, broken.code)[..] {
            [] => return,
            [bug] => Blame::Cause(bug),
            [bug, ..] => Blame::LikeliestCause(bug),
        };
        broken.words = format!("{}. {}", broken.words, blame.said().text);
        if let Some(measures) = &mut summary.measures {
            measures.blame_known_bug(None, blame);
        }
    }
}

pub(crate) struct Suspects<'a> {
    pub(crate) scenario: &'a Scenario,
    pub(crate) seed: u64,
}

impl Suspects<'_> {
    fn of_worst_outage(&self, measures: &mut Measures) {
        let usual_ms = 2.0 * self.scenario.config.cluster_node_timeout_ms as f64 + 2000.0;
        let long = measures.outages.iter().enumerate().filter(|(_, it)| {
            it.reason == OutageReason::MasterLost && it.lasted_ms > usual_ms && it.deserved_failover
        });
        let worst = long.max_by(|(_, one), (_, other)| one.lasted_ms.total_cmp(&other.lasted_ms));
        let Some((index, worst)) = worst else { return };
        let is_same = |it: &&ShardOutage| (&it.shard, it.step) == (&worst.shard, worst.step);
        let is_short = |without: &Measures| {
            let same = without.outages.iter().filter(is_same);
            same.map(|it| it.lasted_ms).fold(0.0, f64::max) < SHARE * worst.lasted_ms
        };
        // If several changes help, the outage was bad luck, such as a split vote, and any change would do.
        let slowing = self.bugs().filter(|bug| breaks(*bug, Invariant::L));
        let mut bugs = slowing.filter(|bug| {
            self.measures_without(*bug)
                .is_some_and(|without| is_short(&without))
        });
        let (Some(bug), None) = (bugs.next(), bugs.next()) else {
            return;
        };
        measures.blame_known_bug(Some(index), Blame::Cause(bug));
    }

    /// Names a bug that a release brought, if it makes the longest outage of a lost master notably longer.
    fn of_longest_outage(&self, measures: &mut Measures) {
        let lost = measures.outages.iter().enumerate().filter(|(_, it)| {
            it.reason == OutageReason::MasterLost && it.deserved_failover && it.known_bug.is_none()
        });
        let longest = lost.max_by(|(_, one), (_, other)| one.lasted_ms.total_cmp(&other.lasted_ms));
        let Some((index, outage)) = longest else {
            return;
        };
        let slowing = self.bugs().filter(|bug| breaks(*bug, Invariant::L));
        for bug in slowing.filter(|bug| !bug.adds().is_empty()) {
            let Some(without) = self.measures_without(bug) else {
                continue;
            };
            let same = (without.outages.iter())
                .find(|it| (&it.shard, it.step) == (&outage.shard, outage.step));
            let saved_ms = same.map_or(0.0, |it| outage.lasted_ms - it.lasted_ms);
            if saved_ms > NOTABLE_MS.max(NOTABLE_SHARE * outage.lasted_ms) {
                measures.blame_known_bug(
                    Some(index),
                    Blame::Prolongs {
                        bug,
                        by_ms: saved_ms,
                    },
                );
                return;
            }
        }
    }

    /// The known bugs of the drill's engines.
    fn bugs(&self) -> impl Iterator<Item = Bug> {
        let engines = self.scenario.engines();
        let all = Bug::ALL.iter().copied();
        all.filter(move |bug| engines.iter().any(|engine| bug.is_in(*engine)))
    }

    /// The bugs of the drill's engines that are known to do what the checkers have seen of an invariant. If a bug has
    /// broken another check in the same run, lost writes and a cluster that does not recover can follow from that.
    pub(crate) fn that_can_cause(&self, code: Invariant) -> Vec<Bug> {
        let run = run(self.scenario, self.seed, WorldKind::Event);
        let findings = run.map(|run| check(&run.trace)).unwrap_or_default();
        let violations = &findings.violations;
        let broken = || violations.iter().map(|violation| violation.check);
        let own: Vec<Check> = broken().filter(|it| it.invariant() == code).collect();
        let can_cause = |bug: &Bug| {
            let explains = |it: &Check| is_symptom(*it, *bug) || CONSEQUENCES.contains(it);
            broken().any(|it| is_symptom(it, *bug)) && !own.is_empty() && own.iter().all(explains)
        };
        self.bugs().filter(can_cause).collect()
    }

    /// Whether a known bug lets a server of the drill crash.
    pub(crate) fn can_crash(&self) -> bool {
        self.bugs().any(|bug| is_symptom(Check::NoCrash, bug))
    }

    /// The candidates without which the invariant holds, the likeliest cause first. Any fix that shifts the timing removes a
    /// race, but it must do so beforehand. So we prefer the fix that leaves the run unchanged for longest.
    pub(crate) fn needed(&self, candidates: &[Bug], code: Invariant) -> Vec<Bug> {
        let original = LazyCell::new(|| run(self.scenario, self.seed, WorldKind::Event));
        let mut needed = Vec::new();
        for &bug in candidates {
            if let Some(fixed) = self.run_without(bug)
                && !check(&fixed).broken().contains(&code)
                && let Ok(original) = &*original
            {
                let pairs = original.trace.records.iter().zip(&fixed.records);
                let unchanged = pairs.take_while(|(one, other)| one == other).count();
                needed.push((Reverse(unchanged), bug));
            }
        }
        needed.sort_unstable();
        needed.into_iter().map(|(_, bug)| bug).collect()
    }

    fn measures_without(&self, bug: Bug) -> Option<Measures> {
        let trace = self.run_without(bug)?;
        Some(Measures::of(&trace, &check(&trace)))
    }

    fn run_without(&self, bug: Bug) -> Option<Trace> {
        let mut fixed = self.scenario.clone();
        fixed.config.fixes.push(bug);
        for node in &mut fixed.cluster.nodes {
            if let Some(config) = &mut node.config {
                config.fixes.push(bug);
            }
        }
        Some(run(&fixed, self.seed, WorldKind::Event).ok()?.trace)
    }
}

/// The checks of results, which any earlier mistake can break.
const CONSEQUENCES: &[Check] = &[
    Check::LossCause,
    Check::Recovery,
    Check::Exam,
    Check::SlotMove,
];

/// Whether a known bug breaks a check by itself. None does for a check that is not listed here.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "a new check has no known bug"
)]
fn is_symptom(check: Check, bug: Bug) -> bool {
    let invites = [Bug::MeetsUnheardNodes, Bug::GreetsNewOwner].contains(&bug);
    let crashes = [Bug::ReplicatesReset, Bug::ExitsWithoutMaster].contains(&bug);
    let is_listed = breaks(bug, check.invariant());
    match check {
        Check::Invitation => invites,
        Check::NoCrash => crashes,
        Check::Successor => bug == Bug::PromotesItself,
        // A master that still imports a slot ignores the successor of its source, and never serves again.
        Check::Exam => is_listed || bug == Bug::ForgetsOpenSlots,
        // What makes a failover slow, or the owner of a slot wrong, can also last for good.
        Check::Recovery => {
            (is_listed || breaks(bug, Invariant::L) || breaks(bug, Invariant::S))
                && !invites
                && !crashes
        }
        Check::Lineage | Check::SameKeys => {
            [Bug::HistoryOutlivesReset, Bug::KeepsLostKeys].contains(&bug)
        }
        Check::NextElection | Check::Refusal => [
            Bug::LoserWaits,
            Bug::RefusesSilently,
            Bug::KeepsEpochInTakeover,
        ]
        .contains(&bug),
        Check::OneVote
        | Check::VoteIsSaved
        | Check::Election
        | Check::EpochsGrow
        | Check::FailQuorum
        | Check::SlotMove
        | Check::LossCause => is_listed,
        _ => false,
    }
}

fn breaks(bug: Bug, invariant: Invariant) -> bool {
    bug.breaks().split(", ").any(|it| it == invariant.name())
}
