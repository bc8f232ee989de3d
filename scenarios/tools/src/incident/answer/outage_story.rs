//! The first sentences about an outage: what was down, for how long, who took over, and where the time went.

use std::fmt::Write;

use redrill_node::{FailCleared, FailoverKind};
use redrill_sim::server_lines::words::Said;

use crate::incident::read::dates;
use crate::incident::rules::finding::Finding;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::failover_obstacles::Obstacle;
use crate::incident::timeline::lines_about_nodes::{Clue, is_mark};
use crate::incident::timeline::node_absences::{End, Rank};
use crate::incident::timeline::nodes::Sign;
use crate::incident::timeline::outages::{APART_MS, Down, Episode};
use crate::incident::wording::merged_lines::Statement;
use crate::incident::wording::single_lines::{Weight, at_least, length};

/// Of more masters that were down, the first sentences have only the longest outages.
pub(crate) const MOST_DOWNS: usize = 4;

/// A replica that hears of a failure so long after others, ms, has delayed the failover.
const LATE_MS: i64 = 1000;

/// A manual failover times out after this time, ms.
pub(super) const MANUAL_MS: i64 = 5000;

/// The first sentences have at most so many other statements of one kind.
const MOST_OTHERS: usize = 3;

/// Whether a statement is a part of the story that we cannot attach to a master that was down.
fn is_untold(episode: &Episode, statement: &Statement) -> bool {
    let sign = statement.signs[0];
    let mut absences = episode.downs.iter().map(|it| &it.absence);
    let is_unexplained = episode.downs.is_empty() || episode.is_open();
    let is_during = (episode.from_ms..=episode.to_ms).contains(&sign.at_ms());
    match sign.line.said {
        Said::Wins | Said::TakesOver => {
            (is_during || episode.is_open())
                && statement.deed.weight == Weight::Leading
                && !absences.any(|it| it.end == Some(End::Succeeded(sign)))
        }
        Said::Follows(_) => {
            is_during
                && statement.deed.weight == Weight::Leading
                && !absences.any(|it| it.who == sign.who)
        }
        Said::CannotConnect { .. } => is_unexplained && statement.last.is_some(),
        Said::MarksFailed(_) | Said::HearsFailed { .. } => episode.downs.is_empty(),
        _ => false,
    }
}

impl Analysis {
    pub(crate) fn time(&self, sign: Sign) -> String {
        dates::time_of_day(sign.at_ms())
    }

    /// `course` has the statements about the outage, and about the time before it.
    pub(super) fn story(&self, episode: &Episode, course: &[Statement]) -> Vec<Finding> {
        let downs = episode.longest_downs();
        let mut story: Vec<Finding> = downs
            .iter()
            .take(MOST_DOWNS)
            .map(|down| self.finding_of_down(down, episode))
            .collect();
        if let Some(more @ [_, ..]) = downs.get(MOST_DOWNS..) {
            let names = self.names(more.iter().map(|it| it.absence.who));
            story.push(Finding::consequence(format!(
                "The logs show more such times of {names}."
            )));
        }
        let mut obstacles: Vec<Obstacle> = downs
            .iter()
            .take(MOST_DOWNS)
            .filter_map(|down| self.obstacle_of(down))
            .collect();
        let is_cause = episode.is_open() && obstacles.is_empty();
        if let Some(finding) = self.new_ids_during(episode, course, is_cause) {
            story.insert(if is_cause { 0 } else { story.len() }, finding);
        }
        if obstacles.is_empty()
            && let Some(obstacle) = self.obstacle_of_any_master(episode)
        {
            story.insert(0, self.finding_of_obstacle(obstacle));
            obstacles.push(obstacle);
        }
        if let Some(quorum) = self.no_quorum(episode.from_ms, episode.to_ms + APART_MS) {
            let place = if quorum.masters_down.is_some() {
                0
            } else {
                story.len()
            };
            story.insert(place, quorum.finding);
        }
        story.extend(self.finding_of_resets(episode.from_ms, episode.to_ms));
        story.extend(
            self.silences_of(episode)
                .iter()
                .take(MOST_DOWNS)
                .map(|silence| self.finding_of_silence(silence)),
        );
        story.extend(self.circumstances(episode, course, &obstacles));
        story
    }

    /// What else happened during an outage, and before it.
    fn circumstances(
        &self,
        episode: &Episode,
        course: &[Statement],
        obstacles: &[Obstacle],
    ) -> Vec<Finding> {
        let downs = episode.longest_downs();
        let grave = course.iter().filter(|statement| {
            statement.deed.weight >= Weight::Grave && !statement.is_covered_by(obstacles)
        });
        let mut story = self.first_findings(self.worst_first(grave).into_iter());
        story.extend(self.finding_of_stops(&episode.stops));
        story.extend(
            downs
                .first()
                .and_then(|down| self.refusing_successor(down, &episode.stops))
                .map(Finding::consequence),
        );
        story.extend(self.first_findings(course.iter().filter(|it| is_untold(episode, it))));
        story.extend(
            downs
                .first()
                .and_then(|down| self.absent_successor(down))
                .map(Finding::consequence),
        );
        story.extend(
            downs
                .first()
                .and_then(|down| self.phases(down))
                .map(Finding::detail),
        );
        story.extend(
            downs
                .first()
                .and_then(|down| self.failed_together(down, episode)),
        );
        let before = course
            .iter()
            .filter(|it| it.is_before(episode.from_ms) && it.deed.weight == Weight::Leading);
        let before: Vec<&Statement> = before.collect();
        let last = self.first_findings(
            before[before.len().saturating_sub(MOST_OTHERS)..]
                .iter()
                .copied(),
        );
        let sentences: Vec<&str> = last
            .iter()
            .map(|finding| finding.sentence.as_str())
            .collect();
        story.extend(last.first().map(|first| {
            Finding::evidence(
                format!("Shortly before: {}", sentences.join(" ")),
                first.signs.clone(),
            )
        }));
        story.extend(self.open_slots());
        story
    }

    fn new_ids_during(
        &self,
        episode: &Episode,
        course: &[Statement],
        is_cause: bool,
    ) -> Option<Finding> {
        let mut restarts = self.nodes.new_ids.clone();
        restarts.retain(|restart| {
            let stays_down =
                |down: &Down| down.absence.who == restart.old && down.absence.is_gone();
            episode.downs.iter().any(stays_down)
                || course
                    .iter()
                    .any(|statement| statement.signs.contains(&restart.sign))
        });
        self.finding_of_new_ids(&restarts, is_cause)
    }

    /// A replica's reason matters also if no line names its master.
    pub(crate) fn obstacle_of_any_master(&self, episode: &Episode) -> Option<Obstacle> {
        let to_ms = if episode.is_open() {
            let next = self
                .episodes
                .iter()
                .find(|next| next.from_ms > episode.from_ms);
            next.map_or(i64::MAX, |next| next.from_ms - 1)
        } else {
            episode.to_ms
        };
        let has_no_successor = |down: &Down| down.absence.end.and_then(End::successor).is_none();
        let is_unexplained = episode.downs.is_empty() || episode.downs.iter().any(has_no_successor);
        self.obstacles(episode.from_ms, to_ms)
            .next()
            .filter(|_| is_unexplained)
    }

    /// The first statements that differ.
    pub(super) fn first_findings<'a>(
        &self,
        statements: impl Iterator<Item = &'a Statement>,
    ) -> Vec<Finding> {
        let mut first: Vec<&Statement> = Vec::new();
        for statement in statements {
            let is_same = |it: &&Statement| {
                it.deed == statement.deed && it.signs[0].who == statement.signs[0].who
            };
            if first.len() < MOST_OTHERS && !first.iter().any(is_same) {
                first.push(statement);
            }
        }
        first
            .into_iter()
            .map(|statement| self.finding_of_statement(statement))
            .collect()
    }

    pub(crate) fn down(&self, down: &Down) -> String {
        let (absence, proof) = (&down.absence, down.proof);
        let name = self.name(absence.who);
        let subject = match self.nodes[absence.who].master_in {
            Some(sign) => format!("The master of {}", self.name(sign.who)),
            None if absence.rank == Rank::MasterWithSlots => format!("Shard {name}"),
            None => format!("Master {name}"),
        };
        let long = at_least(proof.length_ms(), self.lacks_timeout(down));
        let from = self.time(proof.from);
        let since = match proof.from.line.said {
            Said::MarksFailed(_) | Said::HearsFailed { .. } => {
                format!("it was marked FAIL at {from}")
            }
            Said::LinkLost | Said::CannotConnect { .. } => format!(
                "{} could not connect to it from {from} on",
                self.name(proof.from.who)
            ),
            Said::WillAsk { .. } => format!(
                "{} scheduled an election at {from}",
                self.name(proof.from.who)
            ),
            Said::Ends(_) => format!("its process ended at {from}"),
            _ => format!("it started again at {from}"),
        };
        let obstacle = match self.obstacle_of(down) {
            Some(obstacle) => format!(", and {}", self.obstacle_in_words(obstacle)),
            None => ".".to_owned(),
        };
        format!(
            "{subject} was down{long} ({since}){obstacle} {}",
            self.end(down)
        )
    }

    /// Whether the node-timeout would make the length longer, and is not known.
    pub(crate) fn lacks_timeout(&self, down: &Down) -> bool {
        self.timeout.ms().is_none() && is_mark(down.proof.from.line.said)
    }

    fn end(&self, down: &Down) -> String {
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
    fn phases(&self, down: &Down) -> Option<String> {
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

    /// Nodes that fail together point to a host or a zone.
    fn failed_together(&self, down: &Down, episode: &Episode) -> Option<Finding> {
        let at_ms = down.absence.mark()?.at_ms();
        let others = self.absences.iter().filter(|absence| {
            episode
                .downs
                .iter()
                .all(|down| down.absence.who != absence.who)
        });
        let (nodes, marks): (Vec<_>, Vec<_>) = others
            .filter_map(|absence| Some((absence.who, absence.mark()?)))
            .filter(|(_, mark)| (mark.at_ms() - at_ms).abs() <= APART_MS)
            .unzip();
        let sentence = format!(
            "Also marked FAIL at that time: {}.",
            self.names(nodes.into_iter())
        );
        (!marks.is_empty() && self.nodes[down.absence.who].id.is_some())
            .then(|| Finding::evidence(sentence, marks))
    }

    /// A failover waits for a replica that is away itself.
    fn absent_successor(&self, down: &Down) -> Option<String> {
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

    pub(super) fn open_slots(&self) -> Option<Finding> {
        let name = |id| {
            self.listed_as(id)
                .map_or("an unknown node", |who| self.name(who))
        };
        let moves = self.listed.iter().flat_map(|node| {
            let away = node
                .migrating
                .iter()
                .map(|(slot, to)| (*slot, node.id, *to));
            away.chain(
                node.importing
                    .iter()
                    .map(|(slot, from)| (*slot, *from, node.id)),
            )
        });
        let moves: Vec<String> = moves
            .map(|(slot, from, to)| format!("slot {slot} from {} to {}", name(from), name(to)))
            .collect();
        let more = if moves.len() > MOST_OTHERS {
            ", and more"
        } else {
            ""
        };
        let first = moves[..moves.len().min(MOST_OTHERS)].join(", ");
        (!moves.is_empty())
            .then(|| format!("The node list shows a move that was not finished: {first}{more}."))
            .map(Finding::consequence)
    }
}
