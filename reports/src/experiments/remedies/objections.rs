//! What the neighbours of a drill have shown against a change, in words.

use super::Harm;
use crate::results::measures::Value;

/// A drill that differs from the user's in one way.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Neighbour {
    Shorter,
    Longer,
    Supervised,
}

/// Why a change that helps in the drill is not advised. Each pair of numbers has the lost writes before and after it.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Objection {
    Outlasts([f64; 2]),
    Exits,
    /// It gets a master replaced after a shorter pause too.
    ReplacesSooner,
    /// With the outages before and after it.
    Prolongs([Value; 2]),
    LosesMore(Neighbour, [f64; 2]),
}

impl Neighbour {
    #[must_use]
    pub fn loss(self, means: [f64; 2]) -> String {
        let condition = match self {
            Self::Shorter => "If the fault lasts a third as long",
            Self::Longer => "If the fault lasts three times as long",
            Self::Supervised => "If a supervisor restarts the nodes",
        };
        let [before, after] = means.map(|mean| Harm::LostWrites.words(Value::exact(mean)));
        format!("{condition}, lost writes rise from {before} to {after}.")
    }
}

/// The cost of a higher node-timeout.
#[must_use]
pub fn restart_loss(after_us: u64) -> String {
    format!(
        "A master that is killed and restarted after {} s is no longer replaced, so its shard loses all that was not on its disk.",
        after_us / 1_000_000
    )
}

impl Objection {
    #[must_use]
    pub fn words(self, title: &str) -> String {
        match self {
            Self::Outlasts(means @ [before, after]) if after >= before + 1.0 => format!(
                "{title} only outlasts this fault. {}",
                Neighbour::Longer.loss(means)
            ),
            Self::Outlasts(_) => {
                format!(
                    "{title} only outlasts this fault, and does not help if that lasts three times as long."
                )
            }
            Self::Exits => format!(
                "{title} helps only because a node then exits. If a supervisor restarts that node, it does not help."
            ),
            Self::ReplacesSooner => format!(
                "{title} gets the master replaced even if the fault lasts only a third as long."
            ),
            Self::Prolongs(outages) => {
                let [before, after] = outages.map(|outage| Harm::OutageMs.words(outage));
                format!(
                    "{title} avoids the failover, but raises the outage from {before} to {after}."
                )
            }
            Self::LosesMore(neighbour, means) => {
                format!(
                    "{title} can lose more than today. {}",
                    neighbour.loss(means)
                )
            }
        }
    }
}
