//! [`Check`], the released view of [`AnyCheck`], and what [`Findings`] say about later checks.

#![expect(deprecated, reason = "the annex is in a field with an old name")]

use std::ops::Deref;

use super::names::view;
use crate::judge::checkers::{AnyCheck, Findings, Invariant, NotChecked, SlotCoverage, Violation};
use crate::log::evidence::Evidence;

view! {
    /// A part of an invariant, if release 0.5 had it. [`AnyCheck`] has all.
    pub enum Check of AnyCheck {
        OneVote, VoteIsSaved, Election, Candidate, Rank, SlotEpoch, Ballot, EpochsGrow, EpochSpreads, EpochIsSaved,
        FailQuorum, FailMessage, FailSpreads, MarkTimes, FailLasts, SilentWhenDown, DownInTime, RejoinDelay,
        DownIfNeeded, GoodReplicas, SlotMove, Claim, Update, Successor, Recovery, NoCrash, Invitation, LegalCommand,
        Forget, MovesIfAllowed, Exam, UpIfPossible, NextElection, Refusal, AsksAgain, PauseEnds, MovesIfNeeded,
        FinalValues, LossCause, WaitCount, Lineage, SameKeys, StateFile, RoleIsSaved,
    }
}

impl Check {
    pub const ALL: &'static [Self] = &Self::CASES;

    #[must_use]
    pub const fn invariant(self) -> Invariant {
        self.open().invariant()
    }

    /// What it requires.
    #[must_use]
    pub const fn words(self) -> &'static str {
        self.open().words()
    }

    #[must_use]
    pub const fn reads(self) -> &'static [Evidence] {
        self.open().reads()
    }
}

/// The hidden part of [`Findings`]. Its field, `exposure`, still reads as the coverage of slots.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct FindingsAnnex {
    pub(crate) coverage: SlotCoverage,
    not_checked: Vec<NotChecked<AnyCheck>>,
    violations: Vec<LaterViolation>,
}

#[derive(Clone, PartialEq, Debug)]
struct LaterViolation {
    check: AnyCheck,
    /// A copy of the entry in [`Findings::violations`], whose index changes when they are sorted.
    violation: Violation,
}

impl Deref for FindingsAnnex {
    type Target = SlotCoverage;

    fn deref(&self) -> &SlotCoverage {
        &self.coverage
    }
}

impl Findings {
    /// The check that one of these violations broke; `None` in results from before version 0.4.
    #[must_use]
    pub fn check_of(&self, violation: &Violation) -> Option<AnyCheck> {
        violation.check.map(Check::open).or_else(|| {
            let mut later = self.exposure.violations.iter();
            Some(later.find(|later| later.violation == *violation)?.check)
        })
    }

    /// The parts of invariants for which the log lacks evidence, also those that [`Self::not_checked`] cannot name.
    pub fn all_not_checked(&self) -> impl Iterator<Item = NotChecked<AnyCheck>> {
        let released = self.not_checked.iter().map(NotChecked::open);
        released.chain(self.exposure.not_checked.iter().cloned())
    }

    /// Whether the log has the evidence for a check.
    #[must_use]
    pub fn can(&self, check: impl Into<AnyCheck>) -> bool {
        let check = check.into();
        let released = self.not_checked.iter().map(|part| part.check.open());
        let later = self.exposure.not_checked.iter().map(|part| part.check);
        released.chain(later).all(|other| other != check)
    }

    pub(crate) fn add_not_checked(&mut self, part: NotChecked<AnyCheck>) {
        match part.check.released() {
            Some(check) => self.not_checked.push(NotChecked {
                code: part.code,
                check,
                lacks: part.lacks,
            }),
            None => self.exposure.not_checked.push(part),
        }
    }

    pub(crate) fn add_violation(&mut self, check: AnyCheck, violation: Violation) {
        if violation.check.is_none() {
            let violation = violation.clone();
            (self.exposure.violations).push(LaterViolation { check, violation });
        }
        self.violations.push(violation);
    }
}

impl NotChecked {
    #[doc(hidden)]
    #[must_use]
    pub fn open(&self) -> NotChecked<AnyCheck> {
        NotChecked {
            code: self.code,
            check: self.check.open(),
            lacks: self.lacks.clone(),
        }
    }
}
