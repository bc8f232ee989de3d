//! A replica that wins an election while it is marked FAIL has its mark cleared like a master that was down.
//!
//! So that line alone proves no outage if slots have meanwhile gone to a node that no log names.

use redrill_node::FailCleared;
use redrill_sim::server_lines::words::Said;

use super::lines_about_nodes::{AT_ONCE_MS, Clue};
use super::masters_of_replicas::Term;
use super::node_absences::{Absence, End, Rank};
use super::nodes::{Nodes, Sign, Who};
use crate::incident::read::Line;

/// The slots of a master went to an unnamed node at some time between these.
#[derive(Clone, Copy)]
struct Handover {
    from_ms: i64,
    to_ms: i64,
}

/// Takes the rank from each node that may have been the winner.
pub(super) fn lower_ranks(absences: &mut [Absence], nodes: &Nodes, terms: &[Term]) {
    let mut handovers = Vec::from_iter(absences.iter().filter_map(Handover::of));
    handovers.sort_by_key(|handover| handover.to_ms);
    for absence in absences
        .iter_mut()
        .filter(|absence| has_only_marks(absence, nodes))
    {
        let first = handovers.partition_point(|handover| handover.to_ms < absence.first().at_ms());
        let cleared_ms = absence.over_ms() + AT_ONCE_MS;
        let mut meanwhile = handovers[first..]
            .iter()
            .take_while(|handover| handover.to_ms <= cleared_ms);
        if meanwhile.any(|handover| handover.may_be_to(absence.who, nodes))
            && !has_replica(absence, nodes, terms)
        {
            absence.rank = Rank::Unknown;
        }
    }
}

/// Whether nothing but the end of its mark shows that it was a master.
fn has_only_marks(absence: &Absence, nodes: &Nodes) -> bool {
    const MARKED: Clue = Clue::Marked {
        stops_cluster: false,
    };
    const CLEARED: Clue = Clue::Cleared(FailCleared::NobodyServesItsSlots);
    nodes[absence.who].lines.is_empty()
        && absence.find(|clue| clue == CLEARED).is_some()
        && absence
            .find(|clue| clue != MARKED && clue != CLEARED)
            .is_none()
}

/// Whether the log of a replica has it as its master when it is marked.
fn has_replica(absence: &Absence, nodes: &Nodes, terms: &[Term]) -> bool {
    let at_ms = absence.first().at_ms();
    let mut own = terms.iter().filter(|term| term.master == Some(absence.who));
    own.any(|term| {
        let has_come = |index: usize| {
            nodes[term.replica]
                .lines
                .get(index)
                .is_some_and(|line| line.at_ms <= at_ms)
        };
        has_come(term.lines.start) && !has_come(term.lines.end)
    })
}

impl Handover {
    fn of(absence: &Absence) -> Option<Self> {
        let covered = absence.find(|clue| clue == Clue::Covered);
        let known = match absence.end {
            Some(End::Replaced { by: None, sign }) => covered.unwrap_or(sign),
            None => covered?,
            Some(End::Replaced { .. } | End::Succeeded(_) | End::Returned(_)) => return None,
        };
        Some(Self {
            from_ms: absence.first().at_ms(),
            to_ms: known.at_ms(),
        })
    }

    /// Not if the logs show only other candidates.
    fn may_be_to(self, who: Who, nodes: &Nodes) -> bool {
        let is_of_election = |line: &Line| matches!(line.said, Said::Grants { .. } | Said::Wins);
        let is_own = |sign: &Sign| matches!(sign.line.said, Said::Grants { to, .. } if nodes.with_id(to) == Some(who));
        let elections = nodes.within(self.from_ms, self.to_ms, is_of_election);
        elections.is_empty() || elections.iter().any(is_own)
    }
}
