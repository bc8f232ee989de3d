//! Sentences about the course of a failover: where its time went, and how it ended.

use std::fmt::Write;

use redrill_node::{FailCleared, FailoverKind};
use redrill_sim::server_lines::words::Said;

use super::names_and_times::length;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::lines_about_nodes::Clue;
use crate::incident::timeline::node_absences::{End, Rank};
use crate::incident::timeline::nodes::Sign;
use crate::incident::timeline::outages::{Down, SHORTEST_MS, Stop};

/// A replica that hears of a failure so long after others, ms, has delayed the failover.
const LATE_MS: i64 = 1000;

/// A manual failover times out after this time, ms.
pub(crate) const MANUAL_MS: i64 = 5000;

impl Analysis {
    pub(crate) fn end(&self, down: &Down) -> String {
        let absence = &down.absence;
        let name = self.name(absence.who);
        let served = absence.find(|it| it == Clue::Serves);
        let mut text = match (served, absence.back()) {
            (Some(sign), _) => format!("{name} was back as a master at {}. ", self.time(sign)),
            (None, Some(sign)) => format!(
                "{} reached it again at {}. ",
                self.name(sign.who),
                self.time(sign)
            ),
            (None, None) => String::new(),
        };
        let _ = match absence.end {
            Some(End::Succeeded(won)) => write!(
                text,
                "{} took over at {}{}.",
                self.name(won.who),
                self.time(won),
                self.forcing_command(won).unwrap_or_default()
            ),
            Some(End::Replaced { by: Some(by), .. }) => {
                write!(text, "{} took over.", self.name(by))
            }
            Some(End::Replaced { by: None, .. }) => {
                write!(text, "Another node took over.{}", self.votes(down))
            }
            Some(End::Returned(sign))
                if absence
                    .find(|it| it == Clue::Cleared(FailCleared::NobodyServesItsSlots))
                    .is_some() =>
            {
                write!(
                    text,
                    "Nobody had replaced it when {} cleared the FAIL mark at {}.",
                    self.name(sign.who),
                    self.time(sign)
                )
            }
            Some(End::Returned(_)) => Ok(()),
            None if !text.is_empty() => Ok(()),
            None => match absence.find(|it| it == Clue::Covered) {
                Some(ok) => write!(
                    text,
                    "Its slots had a master again at {}, and the logs do not show which.{}",
                    self.time(ok),
                    self.votes(down)
                ),
                None => write!(
                    text,
                    "The logs do not show how or when this ended.{}",
                    self.votes(down)
                ),
            },
        };
        text.trim_end().to_owned()
    }

    fn forcing_command(&self, won: Sign) -> Option<&'static str> {
        let before = self.nodes[won.who].within(won.at_ms() - MANUAL_MS, won.at_ms());
        before.iter().rev().find_map(|line| match line.said {
            Said::TakesOver => Some(", after CLUSTER FAILOVER TAKEOVER"),
            Said::Manual(FailoverKind::Force) => Some(", after CLUSTER FAILOVER FORCE"),
            _ => None,
        })
    }

    /// The last vote while a master was down. It does not prove who won, or for which shard.
    fn votes(&self, down: &Down) -> String {
        let absence = &down.absence;
        let is_vote = |said| matches!(said, Said::Grants { .. });
        let to_ms = absence.over_ms()
            + if absence.find(|it| it == Clue::Covered).is_some() {
                0
            } else {
                5000
            };
        let votes = self
            .nodes
            .within(absence.first().at_ms(), to_ms, |line| is_vote(line.said));
        let last = votes
            .last()
            .and_then(|sign| Some((sign.who, self.deed(*sign)?)));
        last.map_or_else(String::new, |(who, deed)| {
            format!(" In that time, {} {}.", self.name(who), deed.words)
        })
    }

    /// Where the time of a failover went, by the clock of the winner.
    pub(crate) fn phases(&self, down: &Down) -> Option<String> {
        let absence = &down.absence;
        let (won, mark) = absence.clues.iter().find_map(|(sign, clue)| match clue {
            Clue::Succeeded { mark } => Some((*sign, (*mark)?)),
            _ => None,
        })?;
        let own = || {
            absence
                .clues
                .iter()
                .filter(|it| it.0.who == won.who)
                .map(|it| it.0)
        };
        let asked = own().find(|it| matches!(it.line.said, Said::AsksForVotes { .. }))?;
        let lost = own().find(|it| it.line.said == Said::LinkLost && it.at_ms() <= mark.at_ms());
        let between = |from: Sign, to: Sign| length(to.at_ms() - from.at_ms());
        let is_early = |it: &Sign| {
            self.nodes[it.who].clock == self.nodes[won.who].clock
                && mark.at_ms() - it.at_ms() >= LATE_MS
        };
        let after = match (absence.mark().filter(is_early), lost) {
            (Some(first), _) => format!(
                " only {} after {} did",
                between(first, mark),
                self.name(first.who)
            ),
            (None, Some(lost)) => {
                format!(" {} after it had lost the connection", between(lost, mark))
            }
            (None, None) => String::new(),
        };
        let began = match mark.line.said {
            Said::WillAsk { .. } => "scheduled its election".to_owned(),
            _ => format!("marked {} FAIL", self.name(absence.who)),
        };
        Some(format!(
            "{} {began}{after}, asked for votes {} later, and won after another {}.",
            self.name(won.who),
            between(mark, asked),
            between(asked, won)
        ))
    }

    /// A failover waits for a replica that is away itself.
    pub(crate) fn absent_successor(&self, down: &Down) -> Option<String> {
        let marked = down.absence.mark()?;
        let is_replica = |who| {
            down.absence.end.and_then(End::successor) == Some(who)
                || self
                    .term(who, marked.at_ms())
                    .is_some_and(|it| it.master == Some(down.absence.who))
        };
        let during = down.start_ms() - 60_000..=down.absence.over_ms();
        let mut others = self
            .absences
            .iter()
            .filter(|it| it.rank == Rank::Unknown && is_replica(it.who));
        others.find_map(|it| {
            let mark = it.mark().filter(|it| during.contains(&it.at_ms()))?;
            let back = it.end.map(End::sign);
            let until = back.map_or_else(String::new, |back| {
                format!(", and was reachable again at {}", self.time(back))
            });
            let text = format!(
                "{}, a replica of this shard, was marked FAIL itself at {}{until}.",
                self.name(it.who),
                self.time(mark)
            );
            back.is_none_or(|back| back.at_ms() >= marked.at_ms())
                .then_some(text)
        })
    }

    /// A promotion ends the outage only if the new master accepts clients.
    pub(crate) fn refusing_successor(&self, down: &Down, stops: &[Stop]) -> Option<String> {
        let Some(End::Succeeded(won)) = down.absence.end else {
            return None;
        };
        let mut own = stops.iter().filter(|stop| stop.from.who == won.who);
        let last = own.rfind(|stop| stop.from.at_ms() <= won.at_ms())?;
        let after_ms = last.to?.at_ms() - won.at_ms();
        (after_ms >= SHORTEST_MS).then(|| {
            format!(
                "After its promotion, {} still answered CLUSTERDOWN for {}.",
                self.name(won.who),
                length(after_ms)
            )
        })
    }
}
