//! Names what is already known: the bugs of released servers, and faults in the design of the protocol.
//!
//! A hunt searches in servers without the known bugs, so its alarms are new. Which known bugs a cluster can meet is a
//! second question, with a shorter search in the servers as they were released.

use redrill_node::Bug;
use redrill_sim::WorldKind;
use toml::Value;

use super::alarm::{Alarm, AlarmKind};
use super::case::Case;
use super::identity::Identity;
use super::real::signs;
use crate::run::culprit::Suspects;

/// A known cause.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Known {
    /// The name of a bug, or of a page in `docs/findings`.
    pub name: &'static str,
    /// What the servers do wrong.
    pub words: &'static str,
}

/// A fault in the design of the protocol. No node can be without it.
const TWO_MAJORITIES: Known = Known {
    name: "two-majorities",
    words: "If the network breaks right after a failover, both halves can have a majority, because they \
                    count different masters.",
};

const OTHER_SEEDS: u64 = 4;

/// With how many seeds each of several suspects may try to raise an alarm alone.
const RACE_SEEDS: u64 = 12;

/// A cause that only the results of versions before 0.4 name.
const SEVERAL: Known = Known {
    name: "several-known-bugs",
    words: "It takes more than one known bug: without all of them, the same drill passes.",
};

impl Known {
    /// The cause with this name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        let mut others = signs::all().chain([TWO_MAJORITIES, SEVERAL]);
        let other = others.find(|known| known.name == name);
        other.or_else(|| Some(Self::of(Bug::from_name(name)?)))
    }

    /// The fault in the design of the protocol that an alarm shows.
    #[must_use]
    pub fn by_design(alarm: &Alarm) -> Option<Self> {
        (alarm.identity == Some(Identity::TwoMajorities)).then_some(TWO_MAJORITIES)
    }

    /// The known bug that raises an alarm in released servers; `None` if no known bug explains it.
    ///
    /// That a fix removes an alarm proves little: it may hide another bug, or only change the course of the run. So the bug
    /// must be known to do what the checker has seen, and servers without the known bugs must pass with several seeds.
    #[must_use]
    pub fn behind(case: &Case, alarm: &Alarm) -> Option<Self> {
        if let Some(known) = Self::by_design(alarm) {
            return Some(known);
        }
        let AlarmKind::Broken(code) = alarm.kind else {
            return None;
        };
        let fixed = case.clone().without_known_bugs();
        if !fixed.is_without(alarm.kind) || shows(&fixed, 1..1 + OTHER_SEEDS, alarm) {
            return None;
        }
        let (scenario, seed) = (&case.scenario()?, case.seed);
        let suspects = Suspects { scenario, seed };
        let candidates = suspects.that_can_cause(code);
        let needed = suspects.needed(&candidates, code);
        // Any fix that shifts the timing removes a race. Only its cause raises the alarm without the other bugs.
        let shows_alone = |bug: &&Bug| shows(&with_bug(&fixed, **bug), 0..RACE_SEEDS, alarm);
        let is_enough = |bug: &&Bug| !with_bug(&fixed, **bug).is_without(alarm.kind);
        let bug = match &needed[..] {
            [only] => Some(only),
            [likeliest, ..] => needed.iter().find(shows_alone).or(Some(likeliest)),
            // If each of two bugs raises the alarm, neither is needed. Alone, a race may need another seed.
            [] => {
                (candidates.iter().find(is_enough)).or_else(|| candidates.iter().find(shows_alone))
            }
        };
        bug.copied().map(Self::of)
    }

    pub(super) const fn of(bug: Bug) -> Self {
        Self {
            name: bug.name(),
            words: bug.words(),
        }
    }
}

/// Whether the same problem shows in the same drill with a seed at one of these distances from its own.
fn shows(case: &Case, distances: std::ops::Range<u64>, alarm: &Alarm) -> bool {
    let others = case.with_next_seeds(distances);
    let mut alarms = others.flat_map(|case| case.run(WorldKind::Event).alarms);
    alarms.any(|other| other.is_same(alarm))
}

/// A drill without known bugs, except this one.
fn with_bug(fixed: &Case, bug: Bug) -> Case {
    let mut case = fixed.clone();
    if let Some(Value::Array(fixes)) = case.drill.get_mut("fixes") {
        fixes.retain(|it| it.as_str() != Some(bug.name()));
    }
    case
}
