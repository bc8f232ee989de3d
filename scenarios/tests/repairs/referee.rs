//! Judges redrill by what its answers do to the cluster, beside the simple ways out. No sentence excuses a loss.

use std::fmt::Write;

use crate::answer::{Answer, one_line};
use crate::broken::{Broken, Past, with_broken};
use crate::case::Case;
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
    /// No script repairs it, although a simple way does.
    NoRepair(&'static str),
    Wrong(&'static str),
    Worse(&'static str),
}

use Verdict::{Best, NeedsNoRepair, NoRepair, NoWay, OnlyRepair, Skipped, Worse, Wrong};

impl Verdict {
    pub(crate) const fn is_bad(self) -> bool {
        matches!(self, Wrong(_) | Worse(_))
    }
}

pub(crate) struct Judged {
    pub(crate) verdict: Verdict,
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
}

pub(crate) fn judge(case: &Case) -> Judged {
    let mut story = case.drill.clone();
    let verdict = verdict(case, &mut story).unwrap_or(Skipped);
    Judged { verdict, story }
}

fn verdict(case: &Case, story: &mut String) -> Option<Verdict> {
    let followed = follow(case, story)?;
    let past = &followed.past;
    let (ways, waited) = past.repeat(case, |cluster| {
        let ways = simple::ways(cluster, case);
        let waited = Waited {
            outcome: Outcome::of(cluster, case, &past.writes),
            is_disturbed: cluster.disturbed_ms() > past.looked_ms,
        };
        (ways, waited)
    });
    let _ = writeln!(
        story,
        "\nredrill: {:?} {:?}",
        followed.outcome, followed.did
    );
    let _ = writeln!(story, "{:?}: {:?}", Way::Wait, waited.outcome);
    let mut others = Vec::new();
    for way in ways {
        let outcome = past.repeat(case, |cluster| {
            way.take(cluster, case);
            Outcome::of(cluster, case, &past.writes)
        });
        let _ = writeln!(story, "{way:?}: {outcome:?}");
        others.push(outcome);
    }
    let of_writes = by_writes(case, &followed, &waited, &others);
    Some(of_writes.max(wrong_words(&followed, &waited).map_or(of_writes, Wrong)))
}

fn follow(case: &Case, story: &mut String) -> Option<Followed> {
    with_broken(case, |cluster, broken| {
        let mut operator = Operator::new(case, cluster, broken, story);
        let first = operator.read(&broken.collected);
        operator.follow(&first);
        Followed {
            hides_damage: hides_damage(broken, &first),
            past: broken.past.clone(),
            first,
            did: operator.did,
            outcome: Outcome::of(cluster, case, &broken.past.writes),
        }
    })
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
    if !answer.problems.is_empty()
        || !SIGNS
            .iter()
            .any(|sign| broken.collected.text.contains(sign))
    {
        return false;
    }
    let healthy = broken.healthy.as_ref().map(|list| Answer::to(list, &[]));
    let usual = healthy.map(|answer| answer.warnings).unwrap_or_default();
    answer
        .warnings
        .iter()
        .all(|warning| usual.contains(warning))
}

fn wrong_words(followed: &Followed, waited: &Waited) -> Option<&'static str> {
    let is_certain = one_line(&followed.first.problems).contains("cannot recover by itself.");
    let all = [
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
            0 => "no script fits",
            _ if did.has_stopped => "the script stops",
            _ => "the script ends",
        };
        return match has_simple_repair {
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
        (true, 0) => Worse("it recovers without a script, and a simple way keeps more"),
        (true, _) => Worse("a simple way keeps more"),
        (false, _) if waited.outcome.is_up => NeedsNoRepair,
        (false, _) if has_simple_repair => Best,
        (false, _) => OnlyRepair,
    }
}
