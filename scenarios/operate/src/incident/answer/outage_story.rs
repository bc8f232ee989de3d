//! Collects the findings about an outage, in the order in which they are told.

use redrill_sim::server_lines::words::Said;

use crate::incident::rules::rule_result::{Finding, MOST_DOWNS};
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::failover_obstacles::Obstacle;
use crate::incident::timeline::node_absences::{End, Rank};
use crate::incident::timeline::outages::{APART_MS, Down, Episode};
use crate::incident::wording::merged_lines::Statement;
use crate::incident::wording::names_and_times::at_least;
use crate::incident::wording::single_lines::Weight;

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
