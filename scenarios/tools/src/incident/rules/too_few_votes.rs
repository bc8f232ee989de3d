use redrill_sim::server_lines::words::Said;

use crate::incident::read::Line;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::nodes::Sign;
use crate::incident::timeline::outages::APART_MS;

/// The lines about one election are within this time, ms: twice the default node-timeout, and some more.
const ELECTION_MS: i64 = 35_000;

impl Analysis {
    /// The count follows the line that it belongs to.
    pub(crate) fn counted_votes(&self, sign: Sign) -> Option<String> {
        let later = self.nodes[sign.who].within(sign.at_ms(), sign.at_ms() + ELECTION_MS);
        let election = later
            .iter()
            .skip_while(|line| **line != sign.line)
            .take_while(|line| {
                !matches!(line.said, Said::WillAsk { .. } | Said::AsksForVotes { .. })
            });
        let counts = election.filter_map(|line| match line.said {
            Said::Counts { votes, needed } if votes < needed => {
                Some(format!(" ({votes} of the {needed} that it needed)"))
            }
            _ => None,
        });
        counts.last()
    }

    pub(crate) fn refused_vote(&self, sign: Sign) -> Option<String> {
        let candidate = self.nodes[sign.who].id?;
        let is_refusal =
            |line: &Line| matches!(line.said, Said::Refuses { to, .. } if to == candidate);
        let refusals = self.nodes.within(
            sign.at_ms() - ELECTION_MS,
            sign.at_ms() + APART_MS,
            is_refusal,
        );
        let refusal = *refusals.last()?;
        Some(format!(
            " At {}, {} {}.",
            self.time(refusal),
            self.name(refusal.who),
            self.deed(refusal)?.words
        ))
    }
}
