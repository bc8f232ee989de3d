//! Grades what the commands say about the cluster as it is now. `None` means that the question does not arise.

use crate::case::Case;
use crate::damage::Damage;
use crate::design::Build;
use crate::evidence::{INFO, REDIS_CONF};
use crate::marks::{Grade, Mark, Question};
use crate::operator::{Answer, Answers};
use crate::replies::{NodeReplies, Replies};
use crate::said::{Prospect, Said, badge, card};
use crate::truth::{Truth, Writes};

pub(crate) struct Referee<'a> {
    pub(crate) case: &'a Case,
    pub(crate) truth: &'a Truth,
    pub(crate) replies: &'a Replies,
    pub(crate) answers: &'a Answers,
}

impl Referee<'_> {
    pub(crate) fn marks(&self) -> Vec<Mark> {
        let Answers {
            incident,
            check,
            rehearse,
            ..
        } = self.answers;
        let mut marks = Vec::new();
        for answer in [incident, check].into_iter().chain(rehearse) {
            let said = &answer.said;
            let grades = [
                (Question::Writes, self.writes(said)),
                (Question::Waiting, self.waiting(answer)),
                (Question::Quorum, self.quorum(said)),
                (Question::Promotion, self.promotion(answer)),
                (Question::OpenSlot, self.open_slot(said)),
                (Question::Emptied, self.emptied(said)),
                (Question::SameVerdict, self.same_verdict(answer)),
                (Question::Page, self.page(answer)),
            ];
            marks.extend(grades.into_iter().filter_map(|(question, grade)| {
                Some(Mark {
                    question,
                    command: answer.command,
                    grade: grade?.known_if(answer.must_know),
                })
            }));
        }
        marks.extend(self.answers.check_of_drill.iter().map(|said| Mark {
            question: Question::SameVerdict,
            command: "check DRILL",
            grade: Grade::right_if(said.is_down(), "its import is down"),
        }));
        marks
    }

    fn writes(&self, said: &Said) -> Option<Grade> {
        let is_up = match self.truth.writes {
            Writes::Taken => true,
            Writes::Refused(_) => false,
            Writes::Mixed => return None,
        };
        let is_open = if said.is_down() {
            is_up && said.doubts_list() && self.case.damage.splits_views()
        } else {
            said.admits_gap() || !is_up && said.has("node-silent")
        };
        Some(Grade::of((!is_open).then_some(!said.is_down()), is_up))
    }

    fn waiting(&self, answer: &Answer) -> Option<Grade> {
        let (truth, case) = (self.truth, self.case);
        if truth.writes == Writes::Taken || !answer.said.is_down() {
            return None;
        }
        let Some(prospect) = answer.said.prospect() else {
            let is_due = answer.command == "incident" && truth.has_quorum.is_some();
            return is_due.then_some(Grade::Unknown);
        };
        let shows_obstacles = case.evidence.has(INFO) && case.evidence.has(REDIS_CONF);
        Some(match prospect {
            Prospect::Wait if truth.has_takeover => Grade::Right,
            Prospect::Wait if shows_obstacles => Grade::Wrong("waiting is in vain"),
            Prospect::StaysDown => Grade::right_if(!truth.recovers, "it does recover"),
            Prospect::StaysDownOrUnseen if truth.has_takeover => Grade::Right,
            // No reply can exclude that the masters run elsewhere, and have left these replicas behind.
            Prospect::StaysDownOrUnseen
                if answer.said.doubts_list()
                    && self
                        .replies
                        .members()
                        .all(|node| node.myself().slots.is_empty()) =>
            {
                Grade::Right
            }
            // No reply shows whether a master is a target for migrations.
            Prospect::StaysDownOrPasses
                if answer.said.awaits_migration() && case.design.build == Build::Lopsided =>
            {
                Grade::Right
            }
            Prospect::StaysDownOrPasses if truth.recovers || case.damage.may_pass() => Grade::Right,
            Prospect::Wait | Prospect::StaysDownOrUnseen | Prospect::StaysDownOrPasses => {
                Grade::Unknown
            }
        })
    }

    /// One list may not show the death of a second master yet.
    fn quorum(&self, said: &Said) -> Option<Grade> {
        let has_quorum = self.truth.has_quorum?;
        if said.has("no-quorum") {
            return Some(Grade::of(Some(false), has_quorum));
        }
        let is_open = !has_quorum && said.doubts_list();
        said.has("master-down")
            .then(|| Grade::of((!is_open).then_some(true), has_quorum))
    }

    /// The answer of `incident`, if this is another command with the same evidence.
    fn counterpart(&self, answer: &Answer) -> Option<&Said> {
        let incident = &self.answers.incident;
        (answer.command != incident.command && answer.must_know == incident.must_know)
            .then_some(&incident.said)
    }

    fn promotion(&self, answer: &Answer) -> Option<Grade> {
        let kinds = answer.said.promotions();
        if kinds == ["FORCE"] && self.truth.has_quorum == Some(false) {
            return Some(Grade::Wrong("FORCE gets no votes"));
        }
        let incident = self.counterpart(answer)?;
        if answer.said.asks_for_copies() || incident.asks_for_copies() {
            let is_same = answer.said.asks_for_copies() == incident.asks_for_copies();
            return Some(Grade::right_if(
                is_same,
                "only one of them asks for the copies",
            ));
        }
        let of_incident = incident.promotions();
        (!kinds.is_empty() && !of_incident.is_empty())
            .then(|| Grade::right_if(kinds == of_incident, "incident advises another kind"))
    }

    fn same_verdict(&self, answer: &Answer) -> Option<Grade> {
        if answer.said.refuses_list() {
            return Some(Grade::Unknown);
        }
        let is_same = self.counterpart(answer)?.is_down() == answer.said.is_down();
        Some(Grade::right_if(is_same, "incident disagrees"))
    }

    fn open_slot(&self, said: &Said) -> Option<Grade> {
        let is_open = self.replies.nodes.iter().any(NodeReplies::has_open_slot);
        if said.has("open-slots") {
            return Some(Grade::of(Some(false), !is_open));
        }
        let is_shown = !self.case.evidence.is_one_list() || self.replies.witness().has_open_slot();
        is_open.then(|| overlooked(said, is_shown))
    }

    fn emptied(&self, said: &Said) -> Option<Grade> {
        let is_emptied = self.truth.is_emptied;
        if said.has("master-restarted-empty") || said.has("replica-has-more-keys") {
            return Some(Grade::of(Some(false), !is_emptied));
        }
        if is_emptied {
            return Some(overlooked(said, self.case.evidence.has(INFO)));
        }
        (self.case.damage == Damage::RestartedMaster).then_some(Grade::Right)
    }

    fn page(&self, answer: &Answer) -> Option<Grade> {
        let page = answer.page.as_ref()?;
        if Said::in_text(page).labels != answer.said.labels {
            return Some(Grade::Wrong("JSON has other diagnostics"));
        }
        // A rehearsal begins with the verdict of its limit.
        if answer.command == "incident" && (badge(page) == Some("DOWN")) != answer.said.is_down() {
            return Some(Grade::Wrong("JSON has another verdict"));
        }
        let is_drawn_right = |node: usize| {
            let card = card(page, &self.answers.addresses[node]);
            match self.replies.of(node) {
                None => card.is_none_or(|card| card.is_down),
                // Its role depends on the node that one asks.
                Some(_) if self.case.damage.splits_views() => true,
                Some(own) => {
                    card.is_some_and(|card| !card.is_down && card.is_master != own.is_replica())
                }
            }
        };
        let is_right = !answer.must_know || (0..self.case.design.node_count).all(is_drawn_right);
        Some(Grade::right_if(is_right, "the picture has a wrong node"))
    }
}

/// The grade for not naming some damage. A result that is DOWN does not claim that the rest is well.
fn overlooked(said: &Said, is_shown: bool) -> Grade {
    if is_shown {
        Grade::Wrong("overlooked")
    } else if said.admits_gap() || said.is_down() {
        Grade::Unknown
    } else {
        Grade::Wrong("silent about what was not checked")
    }
}
