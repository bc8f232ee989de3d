//! Which invariants a run has tested. A rule about votes cannot break if no master votes, so it does not "hold" either.

use std::collections::BTreeSet;

use redrill_node::{Fact, FailoverKind, SlotChange};
use serde::{Deserialize, Serialize};

use super::{Check, Findings, Invariant};
use crate::judge::exam::Task;
use crate::log::trace::{Event, Phase, Record};

/// What a run says about an invariant. Over several runs, the last one in this order counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RuleResult {
    /// Nothing happened that could have broken it.
    NotTested,
    /// The log lacks the evidence for all of its parts.
    NotChecked,
    /// The parts for which the log has evidence held.
    PartlyChecked,
    Held,
    /// Something in this run could not be judged.
    Unknown,
    Broken,
}

impl RuleResult {
    #[must_use]
    pub const fn words(self) -> &'static str {
        match self {
            Self::NotTested => "not tested",
            Self::NotChecked => "not checked",
            Self::PartlyChecked => "partly checked",
            Self::Held => "held",
            Self::Unknown => "unknown",
            Self::Broken => "broken",
        }
    }
}

impl Findings {
    #[must_use]
    pub fn result(&self, code: Invariant) -> RuleResult {
        let parts = Check::ALL.iter().filter(|it| it.invariant() == code);
        let not_checked = self.not_checked.iter().filter(|it| it.code == code).count();
        if self.violations.iter().any(|it| it.code == code) {
            RuleResult::Broken
        } else if self.unknowns.iter().any(|it| it.code == Some(code)) {
            RuleResult::Unknown
        } else if not_checked == parts.count() {
            RuleResult::NotChecked
        } else if !self.tested.contains(&code) {
            RuleResult::NotTested
        } else if not_checked > 0 {
            RuleResult::PartlyChecked
        } else {
            RuleResult::Held
        }
    }
}

impl Invariant {
    /// What a run lacks if it does not test the invariant.
    #[must_use]
    pub const fn why_not_tested(self) -> &'static str {
        match self {
            Self::V1 | Self::V3 => "no master voted",
            Self::V2 => "no replica won an election",
            Self::V4 | Self::C => "the run did not reach its end",
            Self::F => "no node was marked FAIL",
            Self::W => "no client sent a request after a fault",
            Self::S => "no slot moved",
            Self::L => "the run had no exam",
            Self::D => "no acknowledged write could be checked",
            Self::P => "no node restarted",
        }
    }
}

/// Collects the invariants that had an occasion to break.
#[derive(Default)]
pub(super) struct Occasions {
    tested: BTreeSet<Invariant>,
    has_formed: bool,
    first_fault_us: Option<u64>,
}

impl Occasions {
    /// Takes a record that is not about data.
    pub(super) fn observe(&mut self, record: &Record) {
        self.has_formed |= record.event.begins(Phase::Disturb);
        if record.event.fault().is_some() {
            self.first_fault_us.get_or_insert(record.at_us);
        }
        if self.has_formed {
            self.tested.extend(tested_by(&record.event));
        }
    }

    pub(super) fn finish(mut self, records: &[Record], findings: &mut Findings) {
        let is_operation = |it: &&Record| matches!(it.event, Event::Operation(_));
        let last_us = records.iter().rfind(is_operation).map(|it| it.at_us);
        if self.first_fault_us.is_some() && last_us > self.first_fault_us {
            self.tested.insert(Invariant::W);
        }
        if findings.ledger.acknowledged > findings.ledger.unchecked {
            self.tested.insert(Invariant::D);
        }
        findings.tested = self.tested;
    }
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "most events test no invariant"
)]
fn tested_by(event: &Event) -> &'static [Invariant] {
    use SlotChange::{Claimed, Migrated, Promoted};
    match event {
        Event::Node { fact, .. } => match fact {
            Fact::VoteGranted { .. } => &[Invariant::V1, Invariant::V3],
            Fact::ElectionWon { how, .. } if *how != FailoverKind::Takeover => &[Invariant::V2],
            Fact::MarkedFailing { .. } => &[Invariant::F],
            Fact::SlotsOwned {
                why: Claimed | Promoted | Migrated,
                ..
            } => &[Invariant::S],
            _ => &[],
        },
        Event::Phase {
            phase: Phase::Audit,
        } => &[Invariant::V4, Invariant::C],
        Event::Examined(examined) if examined.task != Task::Recovery => &[Invariant::L],
        Event::StateLoaded { .. } => &[Invariant::P],
        _ => &[],
    }
}

#[cfg(test)]
mod tests {
    use super::super::test_log::Log;
    use super::*;

    #[test]
    fn a_rule_without_an_occasion_did_not_hold() {
        let findings = Log::formed().converge_and_check();
        let held = |code: &&Invariant| findings.result(**code) != RuleResult::NotTested;
        let held: Vec<_> = Invariant::ALL.iter().filter(held).collect();
        assert_eq!(held, [&Invariant::V4, &Invariant::C]);
    }
}
