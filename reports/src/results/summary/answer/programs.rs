//! What an answer says first about the user's programs: for how long each stood still, why, and what it lost.

use super::{Assessment, Shown};
use crate::results::facts::{Late, OwnFigures, Trouble};
use crate::results::measures::programs::{Exposure, ProblemKind, ProgramResult, worst};
use crate::results::words::{Said, paragraph, programs};

/// The others are in `--details`.
const MOST: usize = 2;

impl<'a> Shown<'a> {
    fn own(self, like: &OwnFigures) -> Option<&'a OwnFigures> {
        let mut all = self.facts.programs.iter();
        all.find(|own| own.client == like.client)
    }

    /// If that is why it stood still for so long.
    pub(super) fn lateness(self, own: &OwnFigures) -> Option<&'a Late> {
        let standstill = own.standstill?;
        self.facts.asides.iter().find_map(|aside| {
            let Trouble::LateProgram(late) = &aside.trouble else {
                return None;
            };
            let explains = 2 * late.standstill.length.us > standstill.length.us;
            (late.standstill.client == own.client && explains).then_some(late)
        })
    }

    /// Whether that is the one that stood still for longest.
    pub(super) fn has_late_program(self) -> bool {
        let first = self.facts.programs.first();
        first.is_some_and(|own| self.lateness(own).is_some())
    }

    /// Whether the trouble is with a program, so that no change of the cluster would end it.
    pub(super) fn blames_program(self) -> bool {
        let is_at_fault = |program: &ProgramResult| {
            !program.problems.is_empty()
                || program.repetition().is_some()
                || matches!(program.exposure, Exposure::EndedEarly | Exposure::Spared(_))
        };
        let has_stalled_kind = self
            .facts
            .programs
            .iter()
            .any(|own| own.stalled_kind.is_some());
        let has_failed_code =
            self.summary.unmeasured_error().is_some() && !self.facts.programs.is_empty();
        self.has_late_program()
            || has_stalled_kind
            || has_failed_code
            || self.measures.programs.iter().any(is_at_fault)
    }

    pub(super) fn has_standstill(self) -> bool {
        self.facts
            .programs
            .iter()
            .any(|own| own.standstill.is_some())
    }

    /// Whether its worst problem is only that a late program never recovered.
    pub(super) fn has_stuck_program(self) -> bool {
        let worst = worst(self.measures.programs.iter());
        let problem = worst.and_then(|program| program.problems.first());
        self.summary.unmeasured_error().is_none()
            && self.has_late_program()
            && problem.is_some_and(|problem| problem.kind == ProblemKind::Stopped)
    }

    /// Whether the first sentences have said that.
    pub(super) fn has_told(self, late: &Late) -> bool {
        let mut all = self.facts.programs.iter().take(MOST);
        all.any(|own| self.lateness(own) == Some(late))
    }

    /// The writes that the clients of the workload have lost.
    fn lost_by_others(self) -> u64 {
        let own: u64 = self.facts.programs.iter().map(|own| own.lost).sum();
        self.measures.lost_acked_writes - own
    }
}

impl<'a> Assessment<'a> {
    /// Each in the run in which it was longest.
    pub(super) fn standstills(&self, shown: Shown<'a>) -> Vec<Said> {
        let mut all = Vec::new();
        for like in shown.facts.programs.iter().take(MOST) {
            let each = self.shown_runs().filter_map(|run| {
                let own = run.own(like)?;
                Some((own.standstill?, own, run))
            });
            let Some((standstill, own, run)) = each.max_by_key(|(each, ..)| each.length.us) else {
                continue;
            };
            let names = &run.facts.names;
            if let Some(kind) = &own.stalled_kind {
                all.push(standstill.said_of_kind(kind, names));
                continue;
            }
            all.push(standstill.said(self.runs.len() > 1, names));
            all.extend(run.lateness(own).map(|late| late.said(names)));
        }
        all
    }

    /// For the warning of a passing test. `None` if the drill has no program.
    #[must_use]
    pub fn losses_of_programs(&self) -> Option<String> {
        let shown = self
            .shown_runs()
            .find(|run| !run.facts.programs.is_empty())?;
        Some(paragraph(&self.losses_by_client(shown))).filter(|text| !text.is_empty())
    }

    /// Those of each program, and then those of the other clients.
    pub(super) fn losses_by_client(&self, shown: Shown<'a>) -> Vec<Said> {
        let (names, runs) = (&shown.facts.names, self.runs.len());
        let mut all = Vec::new();
        for like in &shown.facts.programs {
            let each = self.shown_runs().filter_map(|run| run.own(like));
            let losses = Vec::from_iter(each.map(|own| own.lost).filter(|lost| *lost > 0));
            all.extend(match losses[..] {
                [] => None,
                [lost] if runs == 1 => Some(programs::lost(like.client, lost, names)),
                _ => Some(programs::lost_in_runs(
                    like.client,
                    &losses,
                    runs as u64,
                    names,
                )),
            });
            let each = self.shown_runs().filter_map(|run| run.own(like));
            let late = each.map(|own| own.lost_late).fold(0, u64::max);
            all.extend((late > 0).then(|| programs::lost_late(like.client, late, runs, names)));
        }
        let most = self
            .shown_runs()
            .map(Shown::lost_by_others)
            .fold(0, u64::max);
        all.extend((most > 0).then(|| programs::lost_by_others(most, runs)));
        all
    }
}
