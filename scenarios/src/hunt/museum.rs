//! The museum of known bugs: how well does a hunt find bugs that servers once had?
//!
//! No drill is written for a bug. It counts as found only if the same drill with the same seed passes without it.

use redrill_node::{Bug, Engine};
use redrill_sim::WorldKind;

use super::alarm::Alarm;
use super::case::Case;
use super::guide::Guide;
use super::shrink::{Shrunk, shrink_while};
use super::{Hunt, Servers, Style};

/// Most drills that are tried to make one smaller.
const SHRINK_TRIES: usize = 300;

/// A bug, and the engine with which it is searched for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Exhibit {
    pub bug: Bug,
    pub engine: Engine,
}

/// Defines the smallest drill that a hunt found for a bug, with its seed.
macro_rules! saved {
    ($($name:literal, $seed:literal;)*) => {
        &[$(($name, $seed, include_str!(concat!("../../museum/", $name, ".toml")))),*]
    };
}

/// Most are from `redrill museum --out scenarios/museum`.
const SAVED: &[(&str, u64, &str)] = saved! {
    "dual-channel-exit", 0;
    "epoch-before-save", 1;
    "failover-before-sync", 3;
    "handshake-gossip", 20;
    "history-after-reset", 1;
    "late-data", 0;
    "late-promotion", 0;
    "meet-by-address", 2;
    "missed-setslot", 0;
    "no-restart-delay", 9;
    "no-slot-epoch-check", 31;
    "pause-after-promotion", 11;
    "quorum-of-one", 145;
    "redis-11084", 162;
    "redis-12344", 5;
    "redis-12564", 0;
    "redis-12824", 343;
    "redis-1479", 17;
    "redis-1547", 730;
    "redis-2285", 10;
    "redis-2694", 38;
    "redis-6029", 5;
    "redis-6339", 641;
    "redis-7216", 10;
    "redis-8752", 3;
    "replica-without-data", 1010;
    "returning-importer", 651;
    "reset-reaches-replicas", 1;
    "reset-redirects-slot", 4;
    "sibling-closes-slot", 0;
    "slots-after-power-loss", 0;
    "slots-of-old-keys", 811003426;
    "stale-fail", 7;
    "stranded-slot", 6;
    "takeover-keeps-epoch", 93011014535;
    "valkey-1184", 8;
    "valkey-1191", 1057;
    "valkey-1274", 1748;
    "valkey-1307", 5082;
    "valkey-2169", 14;
    "valkey-2811", 3;
    "valkey-4286", 914004115;
    "valkey-4655", 91;
    "valkey-885", 1042;
    "valkey-965", 67;
    "valkey-969", 25;
    "vote-before-save", 4;
    "writable-delay-both-ways", 0;
};

impl Exhibit {
    /// The smallest known drill that shows the bug.
    #[must_use]
    pub fn saved_case(self) -> Option<Case> {
        let (_, seed, text) = SAVED.iter().find(|(name, ..)| *name == self.bug.name())?;
        let drill = toml::from_str(text).ok()?;
        Some(Case { drill, seed: *seed })
    }

    /// The latest engine that really has the bug, or else the latest of all. What an old engine did by design does
    /// not count: the checkers accept it there.
    #[must_use]
    pub fn new(bug: Bug) -> Self {
        let mut engines = Engine::ALL.iter().copied().rev();
        let latest = engines.find(|engine| bug.engines().contains(engine));
        let engine = bug.shown_by().or(latest);
        Self {
            bug,
            engine: engine.unwrap_or(Engine::Valkey91),
        }
    }

    /// All bugs that were in a released server.
    pub fn all() -> impl Iterator<Item = Self> {
        Bug::ALL
            .iter()
            .filter(|bug| bug.was_released())
            .map(|bug| Self::new(*bug))
    }

    /// The random drills from a seed on, with the bug, each with the alarm that the bug causes in it. Uniform drills are
    /// the baseline, so no guide changes them.
    pub fn search(self, from: u64, style: Style) -> impl Iterator<Item = (Case, Option<Alarm>)> {
        let mut hunt = Hunt::new(&[self.engine])
            .with_style(style)
            .in_servers(Servers::Released);
        hunt.guide = (style == Style::Swarm).then(Guide::default);
        (from..).map(move |seed| {
            let case = self.with_bug(hunt.case(seed), true);
            let result = case.run(WorldKind::Event);
            hunt.observe(&case, hunt.sights_of(&result), []);
            let alarm = self.caused(&case, result.alarms);
            (case, alarm)
        })
    }

    /// The same drill with the bug, or without it. The nodes have no other bug that is in current servers. Otherwise,
    /// any small change could hide or show one of those.
    #[must_use]
    pub fn with_bug(self, mut case: Case, has_it: bool) -> Case {
        // A saved drill can be about another engine, in which the bug shows better.
        let own = case.drill.get("engine").and_then(toml::Value::as_str);
        let own = Engine::ALL.iter().find(|engine| Some(engine.name()) == own);
        let engine = own.copied().unwrap_or(self.engine);
        let is_native = self.bug.is_in(engine);
        let current = Bug::ALL.iter().filter(|bug| match **bug == self.bug {
            true => is_native && !has_it,
            false => bug.engines().contains(&engine) && !self.needs(**bug),
        });
        let fixes: Vec<&str> = current.map(|bug| bug.name()).collect();
        case.drill.insert("fixes".into(), fixes.into());
        case.drill.remove("bugs");
        if has_it && !is_native {
            case.drill
                .insert("bugs".into(), vec![self.bug.name()].into());
        }
        case
    }

    /// Whether the bug has no effect without another one:
    /// - The offset of a replica without data only matters if it can ask for votes.
    /// - The stream of a node that was reset only matters if others can continue from its history.
    /// - A promise to pause writes only matters before the replica is in sync.
    const fn needs(self, other: Bug) -> bool {
        matches!(
            (self.bug, other),
            (
                Bug::KeepsOldOffset | Bug::KeepsOffsetInChain,
                Bug::StandsWithoutData
            ) | (Bug::ReplicatesReset, Bug::HistoryOutlivesReset)
                | (Bug::PausedAfterPromotion, Bug::TakesOverBeforeSync)
        )
    }

    /// The alarm that the bug causes in a drill; `None` if there is none, or if it also comes without the bug.
    #[must_use]
    pub fn alarm(self, case: &Case) -> Option<Alarm> {
        self.caused(case, case.run(WorldKind::Event).alarms)
    }

    fn caused(self, case: &Case, alarms: Vec<Alarm>) -> Option<Alarm> {
        if alarms.is_empty() {
            return None;
        }
        let without = self.with_bug(case.clone(), false).run(WorldKind::Event);
        alarms
            .into_iter()
            .find(|alarm| without.is_without(alarm.kind))
    }

    /// Makes a drill that shows the bug smaller.
    #[must_use]
    pub fn shrink(self, case: Case, alarm: Alarm) -> Shrunk {
        let kind = alarm.kind;
        shrink_while(case, alarm, SHRINK_TRIES, |smaller| {
            let without = self.with_bug(smaller.clone(), false);
            without.run(WorldKind::Event).is_without(kind)
        })
    }
}
