//! Groups what was wrong at the same time into outages.

use redrill_sim::server_lines::words::{Ending, Said};

use super::lines_about_nodes::Clue;
use super::node_absences::{Absence, Rank};
use super::nodes::{Nodes, Sign};
use super::outage_lengths::{self, Proof};
use crate::incident::read::{Role, Topic};

/// A master was down.
#[derive(Clone, Debug)]
pub(crate) struct Down {
    pub(crate) absence: Absence,
    pub(crate) proof: Proof,
}

/// The cluster state of a node was fail, so it refused clients.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Stop {
    pub(crate) from: Sign,
    /// `None`: its log does not show the end.
    pub(crate) to: Option<Sign>,
}

/// What was wrong at one time. Nothing was right before and after it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Episode {
    pub(crate) from_ms: i64,
    pub(crate) to_ms: i64,
    pub(crate) downs: Vec<Down>,
    pub(crate) stops: Vec<Stop>,
}

/// What begins so soon after something else has ended, ms, belongs to the same outage.
pub(crate) const APART_MS: i64 = 3000;

/// What is shorter is an outage only if other nodes have noticed it, ms.
pub(crate) const SHORTEST_MS: i64 = 1000;

impl Stop {
    pub(crate) fn length_ms(&self) -> Option<i64> {
        Some(self.to?.at_ms() - self.from.at_ms())
    }

    /// A replica that is cut off stops alone, and no shard is down.
    pub(crate) fn is_outage(&self) -> bool {
        self.from.line.role != Role::Replica && self.length_ms().is_none_or(|ms| ms >= SHORTEST_MS)
    }
}

impl Down {
    /// `None` if nothing proves that the node was a master and was missed.
    fn of(absence: &Absence, nodes: &Nodes, timeout_ms: Option<i64>) -> Option<Self> {
        let (first, clue) = absence.clues[0];
        let is_first_start = clue == Clue::Starts { is_first: true };
        let has_crashed = clue == Clue::Ends && first.line.said != Said::Ends(Ending::InOrder);
        let proof = (absence.rank > Rank::Unknown)
            .then(|| outage_lengths::longest(absence, nodes, timeout_ms))?;
        let is_long = proof.length_ms() >= SHORTEST_MS && !is_first_start;
        (absence.mark().is_some() || absence.is_gone() || has_crashed || is_long).then(|| Self {
            absence: absence.clone(),
            proof,
        })
    }

    pub(crate) fn start_ms(&self) -> i64 {
        self.proof.start_ms().min(self.absence.first().at_ms())
    }
}

impl Episode {
    /// The longest time that the logs prove, ms.
    pub(crate) fn least_ms(&self) -> i64 {
        let stops = self
            .stops
            .iter()
            .filter(|it| it.is_outage())
            .filter_map(Stop::length_ms);
        let downs = self.downs.iter().map(|it| it.proof.length_ms());
        downs.chain(stops).max().unwrap_or(0)
    }

    /// The longest first.
    pub(crate) fn longest_downs(&self) -> Vec<&Down> {
        let mut downs: Vec<&Down> = self.downs.iter().collect();
        downs.sort_by_key(|it| std::cmp::Reverse(it.proof.length_ms()));
        downs
    }

    /// Whether the logs do not show its end.
    pub(crate) fn is_open(&self) -> bool {
        let is_open = |it: &Down| it.absence.end.is_none() && !it.absence.is_covered();
        self.downs.iter().any(is_open)
            || self.downs.is_empty() && self.stops.iter().all(|it| it.to.is_none())
    }
}

/// In the order of time.
pub(crate) fn episodes(
    nodes: &Nodes,
    absences: &[Absence],
    timeout_ms: Option<i64>,
) -> Vec<Episode> {
    let downs = absences
        .iter()
        .filter_map(|it| Down::of(it, nodes, timeout_ms));
    let downs = downs.map(|down| Episode {
        from_ms: down.start_ms(),
        to_ms: down.absence.over_ms(),
        downs: vec![down],
        stops: Vec::new(),
    });
    let (outages, others): (Vec<Stop>, Vec<Stop>) =
        stops(nodes).into_iter().partition(Stop::is_outage);
    let stops = outages.into_iter().map(|stop| Episode {
        from_ms: stop.from.at_ms(),
        to_ms: stop.to.unwrap_or(stop.from).at_ms(),
        downs: Vec::new(),
        stops: vec![stop],
    });
    let mut parts: Vec<Episode> = downs.chain(stops).collect();
    parts.sort_by_key(|it| it.from_ms);
    let mut all: Vec<Episode> = Vec::new();
    for mut part in parts {
        match all
            .last_mut()
            .filter(|last| part.from_ms <= last.to_ms + APART_MS)
        {
            Some(last) => {
                last.to_ms = last.to_ms.max(part.to_ms);
                last.downs.append(&mut part.downs);
                last.stops.append(&mut part.stops);
            }
            None => all.push(part),
        }
    }
    for stop in others {
        let next = all.partition_point(|it| it.to_ms + APART_MS < stop.from.at_ms());
        if let Some(episode) = all
            .get_mut(next)
            .filter(|it| it.from_ms - APART_MS <= stop.from.at_ms())
        {
            episode.stops.push(stop);
        }
    }
    all
}

pub(crate) fn stops(nodes: &Nodes) -> Vec<Stop> {
    let mut all: Vec<Stop> = Vec::new();
    let mut is_open = false;
    for sign in nodes.signs() {
        match (sign.line.said, all.last_mut()) {
            (Said::State { ok: false }, _) => {
                all.push(Stop {
                    from: sign,
                    to: None,
                });
                is_open = true;
            }
            (Said::State { ok: true }, Some(last)) if is_open => {
                let is_same_process =
                    (sign.who, sign.line.pid) == (last.from.who, last.from.line.pid);
                last.to = is_same_process.then_some(sign);
                is_open = false;
            }
            (Said::Starts | Said::Is { .. } | Said::Ready, _) => is_open = false,
            _ if sign.line.may_hide(Topic::State) => is_open = false,
            _ => {}
        }
    }
    all
}
