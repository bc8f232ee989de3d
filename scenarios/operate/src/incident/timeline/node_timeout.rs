//! The node-timeout. Servers do not log it, and a length that counts from a FAIL mark needs it.

use super::node_absences::Absence;
use super::nodes::Nodes;
use crate::incident::read::knowledge::Knowledge;

/// Where the node-timeout comes from, with its value in ms.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Timeout {
    Unknown,
    /// By `--config`.
    Given(i64),
    /// From the cluster of `--against`.
    OfDrill(i64),
    /// The same, but a master was marked FAIL only `after_ms` after its process had ended. So it is not used.
    Doubtful {
        ms: i64,
        after_ms: i64,
    },
}

/// The longest node-timeout that is possible, ms.
const LONGEST_MS: i64 = 86_400_000;

/// A replica notices within this time that the process of its master has ended, ms.
const NOTICED_MS: i64 = 1200;

impl Timeout {
    pub(crate) fn new(known: &Knowledge, nodes: &Nodes, absences: &[Absence]) -> Self {
        let given = known.settings.get("cluster-node-timeout");
        if let Some(ms) = given.and_then(|ms| ms.parse::<i64>().ok()) {
            return Self::Given(ms.clamp(1, LONGEST_MS));
        }
        let Some(ms) = known.timeout_of_drill_ms.map(|ms| ms.clamp(1, LONGEST_MS)) else {
            return Self::Unknown;
        };
        let until_mark_ms = |it: &Absence| {
            let (ended, mark) = (it.process_end()?, it.mark()?);
            (nodes[ended.who].clock == nodes[mark.who].clock).then(|| mark.at_ms() - ended.at_ms())
        };
        match absences.iter().filter_map(until_mark_ms).min() {
            Some(after_ms) if after_ms + NOTICED_MS < ms => Self::Doubtful { ms, after_ms },
            _ => Self::OfDrill(ms),
        }
    }

    pub(crate) const fn ms(self) -> Option<i64> {
        match self {
            Self::Given(ms) | Self::OfDrill(ms) => Some(ms),
            Self::Unknown | Self::Doubtful { .. } => None,
        }
    }

    pub(crate) const fn given_ms(self) -> Option<i64> {
        match self {
            Self::Given(ms) => Some(ms),
            _ => None,
        }
    }
}
