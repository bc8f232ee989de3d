//! Judges redrill by what its answers do to the cluster, beside the simple ways out. No sentence excuses a loss.

use std::fmt::Write;

use crate::answer::{Answer, one_line};
use crate::broken::{Broken, Past, REACTION_MS, with_broken};
use crate::case::Case;
use crate::evidence::Collected;
use crate::operator::{Deeds, Operator};
use crate::simple::{self, Outcome, Way};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Verdict {
    /// There is nothing to show to redrill.
    Skipped,
    /// It recovers by itself, with as many writes as any simple way keeps.
    NeedsNoRepair,
    /// The repair keeps at least as many writes of each shard as each simple way.
    Best,
    /// It repairs a cluster that no simple way repairs.
    OnlyRepair,
    /// The cluster stays down, also after each simple way.
    NoWay(&'static str),
    /// The cluster overwrites a copy by itself within [`REACTION_MS`]. Only a simple way that takes no time prevents that.
    TooLate,
    /// No script repairs it, although a simple way does.
    NoRepair(&'static str),
    Wrong(&'static str),
    Worse(&'static str),
}

use Verdict::{Best, NeedsNoRepair, NoRepair, NoWay, OnlyRepair, Skipped, TooLate, Worse, Wrong};

impl Verdict {
    pub(crate) const fn is_missed(self) -> bool {
        matches!(self, TooLate | NoRepair(_))
    }

    pub(crate) const fn is_bad(self) -> bool {
        matches!(self, Wrong(_) | Worse(_))
    }
}

/// What the operator had to save.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Saves {
    NoScript,
    None,
    /// Only the files of stopped nodes, which can wait for the end of the outage.
    Files,
    Memory,
}

pub(crate) struct Judged {
    pub(crate) verdict: Verdict,
    pub(crate) saves: Saves,
    pub(crate) story: String,
}

/// What happens if the operator does nothing.
struct Waited {
    outcome: Outcome,
    /// Whether a fault began or ended after the operator had looked.
    is_disturbed: bool,
}

struct Followed {
    past: Past,
    first: Answer,
    hides_damage: bool,
    did: Deeds,
    outcome: Outcome,
    after_restarts: Option<Outcome>,
}

pub(crate) fn judge(case: &Case) -> Judged {
    let case = &case.consistent();
    let mut story = case.drill.clone();
    let followed = follow(case, &mut story);
    let saves = match followed.as_ref().map(|followed| &followed.did) {
        Some(did) if did.scripts > 0 && did.has_saved_memory => Saves::Memory,
        Some(did) if did.scripts > 0 && did.has_saved_files => Saves::Files,
        Some(did) if did.scripts > 0 => Saves::None,
        _ => Saves::NoScript,
    };
    let verdict = followed.map_or(Skipped, |followed| verdict(case, &followed, &mut story));
    Judged {
        verdict,
        saves,
        story,
    }
}

fn verdict(case: &Case, followed: &Followed, story: &mut String) -> Verdict {
    let past = &followed.past;
    let (ways, waited) = past.repeat(case, |cluster| {
        let ways = simple::ways(cluster, case);
        let waited = Waited {
            outcome: Outcome::of(cluster, case, &past.writes),
            is_disturbed: cluster.disturbed_ms() > past.looked_ms,
        };
        (ways, waited)
    });
    let _ = writeln!(story, "\nredrill: {} {:?}", followed.outcome, followed.did);
    if let Some(outcome) = &followed.after_restarts {
        let _ = writeln!(story, "after a restart of each node: {outcome}");
    }
    let _ = writeln!(story, "{:?}: {}", Way::Wait, waited.outcome);
    let mut beside_ways = |delay_ms| {
        let mut others = Vec::new();
        for way in &ways {
            let outcome = past.repeat(case, |cluster| {
                cluster.sleep(delay_ms);
                way.take(cluster, case);
                Outcome::of(cluster, case, &past.writes)
            });
            let _ = writeln!(story, "{way:?} after {delay_ms} ms: {outcome}");
            // To stop a master is a way only if that gains writes, and loses none of those that it serves.
            let gains = outcome.keys.is_superset(&waited.outcome.keys)
                && outcome.keys.len() > waited.outcome.keys.len();
            others.extend((*way != Way::ReplaceRestarted || gains).then_some(outcome));
        }
        by_writes(case, followed, &waited, &others)
    };
    let of_writes = match beside_ways(0) {
        Worse(_) if matches!(beside_ways(REACTION_MS), Best | NeedsNoRepair | NoRepair(_)) => {
            TooLate
        }
        at_once => at_once,
    };
    of_writes.max(wrong_words(followed, &waited).map_or(of_writes, Wrong))
}

fn follow(case: &Case, story: &mut String) -> Option<Followed> {
    with_broken(case, |cluster, broken| {
        let mut operator = Operator::new(case, cluster, broken, story);
        let first = operator.follow()?;
        let (did, writes) = (operator.did, &broken.past.writes);
        let outcome = Outcome::of(cluster, case, writes);
        let is_repaired = outcome.is_up && did.scripts > 0;
        let after_restarts = is_repaired.then(|| {
            simple::align_settings(cluster, &did.started);
            Outcome::after_restarts(cluster, case, writes)
        });
        Some(Followed {
            hides_damage: hides_damage(broken, &first),
            past: broken.past.clone(),
            first,
            did,
            outcome,
            after_restarts: after_restarts.flatten(),
        })
    })?
}

/// Whether the lists have a flag that no healthy cluster has, and the answer is that for the healthy cluster.
fn hides_damage(broken: &Broken, answer: &Answer) -> bool {
    const SIGNS: [&str; 7] = [
        ",fail",
        "disconnected",
        "noaddr",
        "handshake",
        "->-",
        "-<-",
        "slave -",
    ];
    let has_sign = |collected: &Collected| SIGNS.iter().any(|sign| collected.text.contains(sign));
    if !answer.problems.is_empty() || !broken.collected.as_ref().is_some_and(has_sign) {
        return false;
    }
    let healthy = broken
        .healthy
        .as_ref()
        .map(|list| Answer::to(list, None, &[]));
    let usual = healthy.map(|answer| answer.warnings).unwrap_or_default();
    answer
        .warnings
        .iter()
        .all(|warning| usual.contains(warning))
}

fn wrong_words(followed: &Followed, waited: &Waited) -> Option<&'static str> {
    let is_certain = one_line(&followed.first.problems).contains("cannot recover by itself.");
    let mut restarted = followed.after_restarts.iter();
    let all = [
        (
            restarted.any(|later| !later.keys.is_superset(&followed.outcome.keys)),
            "an ordinary restart after the repair loses writes",
        ),
        (followed.first.refusal.is_some(), "a whole list is refused"),
        (followed.hides_damage, "damage in the list is not reported"),
        (
            is_certain && waited.outcome.is_up && !waited.is_disturbed,
            "it recovers, but is said not to",
        ),
        (
            !followed.outcome.is_up && !followed.did.is_called_down,
            "it stays down, and that is not said",
        ),
    ];
    let found = all.into_iter().find(|(holds, _)| *holds);
    found.map(|(_, what)| what).or(followed.did.breach)
}

fn by_writes(case: &Case, followed: &Followed, waited: &Waited, others: &[Outcome]) -> Verdict {
    let Followed { did, outcome, .. } = followed;
    let mut repairs = others
        .iter()
        .chain([&waited.outcome])
        .filter(|other| other.is_up);
    let has_simple_repair = repairs.clone().next().is_some();
    if !outcome.is_up {
        let why = match did.scripts {
            _ if case.has_lasting_cut() && did.blames_network => "the network is named",
            _ if did.is_undecided => "no copy is chosen",
            0 => "no script fits",
            _ if did.has_stopped => "the script stops",
            _ => "the script ends",
        };
        return match has_simple_repair {
            // The operator holds the nodes as told, and never makes the choice.
            true if waited.outcome.is_up && did.is_undecided && did.scripts == 0 => {
                NoRepair("no copy is chosen, and the hold prevents a recovery")
            }
            true if waited.outcome.is_up => Worse("the repair breaks a cluster that recovers"),
            true => NoRepair(why),
            false => NoWay(why),
        };
    }
    let keeps_more = |other: &Outcome| {
        let mut shards = other.kept.iter();
        shards.any(|(shard, count)| outcome.kept.get(shard).unwrap_or(&0) < count)
    };
    match (repairs.any(keeps_more), did.scripts) {
        // A simple way takes no time and checks nothing, so it wins each race.
        (true, _) if did.is_overtaken => {
            NoRepair("a later fault stops the script, and a simple way keeps more")
        }
        (true, _) if did.is_undecided => NoRepair("no copy is chosen, and a simple way keeps more"),
        (true, 0) => Worse("it recovers without a script, and a simple way keeps more"),
        (true, _) => Worse("a simple way keeps more"),
        (false, _) if waited.outcome.is_up => NeedsNoRepair,
        // Its last steps restore settings, and compare the keys.
        (false, _) if did.has_stopped && !did.is_overtaken => {
            NoRepair("it comes up, but the script stops")
        }
        (false, _) if has_simple_repair => Best,
        (false, _) => OnlyRepair,
    }
}
