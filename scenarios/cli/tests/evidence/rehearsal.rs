//! The JSON of `redrill rehearse`, as far as we compare it.

use std::collections::BTreeSet;

use serde::Deserialize;

#[derive(Deserialize)]
pub(super) struct Rehearsal {
    pub(super) failures: Vec<Row>,
    pub(super) limits: Vec<JudgedLimit>,
    nodes: Vec<NamedNode>,
    #[serde(default)]
    pub(super) unknowns: Vec<UnknownFact>,
}

#[derive(Deserialize)]
pub(super) struct Row {
    pub(super) name: String,
    alike: Vec<String>,
    #[serde(flatten)]
    pub(super) effect: Effect,
    #[serde(default)]
    pub(super) otherwise: Vec<Effect>,
}

#[derive(Deserialize)]
pub(super) struct Effect {
    stop: Stop,
    loss: Loss,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "kind")]
enum Stop {
    Ends { worst_ms: f64 },
    UntilItReturns,
    UntilRepaired,
    Unknown,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "kind")]
enum Loss {
    Nothing,
    Writes { ms: f64 },
    Unsaved { up_to_ms: f64 },
    Shard,
    Unknown,
}

#[derive(Deserialize)]
pub(super) struct JudgedLimit {
    pub(super) outcome: Outcome,
    pub(super) failures: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Outcome {
    Met,
    Missed,
    NotEnoughData,
}

#[derive(Deserialize)]
struct NamedNode {
    name: String,
    address: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct UnknownFact {
    pub(super) key: String,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Measure {
    Outage,
    Loss,
}

/// The size of an outage or a loss. Of one measure, later ones are worse.
#[derive(Clone, Copy, PartialEq, PartialOrd, Debug)]
pub(super) enum Harm {
    Ms(f64),
    UnsavedMs(f64),
    WholeShard,
    UntilBack,
    UntilRepair,
}

impl Harm {
    pub(super) fn ms(self) -> f64 {
        match self {
            Self::Ms(ms) | Self::UnsavedMs(ms) => ms,
            Self::WholeShard | Self::UntilBack | Self::UntilRepair => f64::INFINITY,
        }
    }

    /// Whether it is worse by more than two runs of one failure differ.
    pub(super) fn clearly_exceeds(self, other: Self) -> bool {
        match (self, other) {
            (Self::Ms(ours), Self::Ms(theirs)) => ours > 1.75 * theirs + 2000.0,
            _ => self > other,
        }
    }
}

impl Effect {
    /// `None` if the run could not measure it.
    pub(super) fn harm(&self, measure: Measure) -> Option<Harm> {
        match measure {
            Measure::Outage => match self.stop {
                Stop::Ends { worst_ms } => Some(Harm::Ms(worst_ms.round())),
                Stop::UntilItReturns => Some(Harm::UntilBack),
                Stop::UntilRepaired => Some(Harm::UntilRepair),
                Stop::Unknown => None,
            },
            Measure::Loss => match self.loss {
                Loss::Nothing => Some(Harm::Ms(0.0)),
                Loss::Writes { ms } => Some(Harm::Ms(ms.round())),
                Loss::Unsaved { up_to_ms } => Some(Harm::UnsavedMs(up_to_ms)),
                Loss::Shard => Some(Harm::WholeShard),
                Loss::Unknown => None,
            },
        }
    }
}

impl Rehearsal {
    pub(super) fn lacks_node_timeout(&self) -> bool {
        self.unknowns
            .iter()
            .any(|fact| fact.key.ends_with("cluster-node-timeout"))
    }

    /// The failures that a row covers. Addresses replace the names of nodes, which `import` chooses itself.
    pub(super) fn failures_of(&self, row: &Row) -> BTreeSet<String> {
        let with_addresses = |name: &String| {
            let words = name.split(' ').map(|word| {
                let node = self.nodes.iter().find(|node| node.name == word);
                node.and_then(|node| node.address.as_deref())
                    .unwrap_or(word)
            });
            words.collect::<Vec<_>>().join(" ")
        };
        row.alike
            .iter()
            .chain([&row.name])
            .map(with_addresses)
            .collect()
    }
}
