//! The parts of each invariant, and the evidence that they read.
//!
//! A checker reports under a [`Check`]. If the log lacks evidence for it, the report is dropped and the result says
//! "not checked". So checkers do not ask what a log has, and none can raise an alarm about a record that was never written.

use serde::{Deserialize, Serialize};

use super::Invariant;
use crate::log::evidence::Evidence;
use crate::log::trace::Header;

macro_rules! checks {
    ($($invariant:ident $check:ident $words:literal reads $($kind:ident),+;)*) => {
        /// A part of an invariant.
        #[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum Check {
            $(#[doc = $words] $check,)*
        }

        impl Check {
            pub const ALL: &'static [Self] = &[$(Self::$check,)*];

            #[must_use]
            pub const fn invariant(self) -> Invariant {
                match self {
                    $(Self::$check => Invariant::$invariant,)*
                }
            }

            /// What it requires.
            #[must_use]
            pub const fn words(self) -> &'static str {
                match self {
                    $(Self::$check => $words,)*
                }
            }

            #[must_use]
            pub const fn reads(self) -> &'static [Evidence] {
                match self {
                    $(Self::$check => &[$(Evidence::$kind),+],)*
                }
            }
        }
    };
}

checks! {
    V1 OneVote "a master votes once per epoch" reads Roles, Votes;
    V1 VoteIsSaved "a master remembers its vote after a restart" reads Roles, Votes, StateFiles;
    V2 Election "an epoch has one winner, with a quorum of votes" reads Roles, NodeTables, Votes;
    V2 Candidate "a replica asks for votes only if it may" reads Roles, FailMarks, Replication, Packets;
    V2 Rank "a replica waits for siblings with newer data" reads Roles, NodeTables, FailMarks, Packets;
    V3 SlotEpoch "no master votes for slots with an old config epoch" reads NodeTables, Votes;
    V3 Ballot "a master votes only to replace a failed master, or if it is forced" reads Roles, NodeTables, FailMarks, Votes, Packets;
    V4 EpochsGrow "epochs never decrease, and masters have different ones" reads Roles, NodeTables;
    V4 EpochSpreads "a node adopts a higher current epoch" reads NodeTables, Packets;
    V4 EpochIsSaved "a node remembers its epoch after a restart" reads Roles, NodeTables, StateFiles;
    F FailQuorum "a FAIL mark has a quorum of reports" reads NodeTables, Suspicions, FailMarks, FailureReports;
    F FailMessage "only a node with a quorum sends a FAIL message" reads FailMarks;
    F FailSpreads "a FAIL message is sent and believed" reads NodeTables, FailMarks, Contact, Packets;
    F MarkTimes "PFAIL comes only after the node-timeout" reads Suspicions, Reasons;
    F FailLasts "a master stays FAIL for two node-timeouts" reads NodeTables, FailMarks;
    W SilentWhenDown "a node serves no clients in state fail" reads Operations, Roles;
    W DownInTime "a master refuses writes in a minority, and soon after a restart" reads Operations, Roles, NodeTables, Executions;
    W RejoinDelay "a master refuses writes soon after a minority" reads Operations, Roles, NodeTables, Suspicions, FailMarks, Executions;
    W DownIfNeeded "a node is in state fail if its table requires it" reads Operations, Roles, NodeTables, Suspicions, FailMarks;
    W GoodReplicas "a master refuses writes with fewer replicas than min-replicas-to-write" reads Roles, Contact, Replication, Executions;
    S SlotMove "slots move only to a higher config epoch" reads NodeTables;
    S Claim "a node follows a claim with a higher config epoch" reads Roles, NodeTables, Packets;
    S Update "a node answers an old claim with an UPDATE" reads NodeTables, Packets;
    S Successor "a shard that loses its last slot replicates the new owner" reads Drill, Roles, NodeTables;
    C Recovery "the cluster recovers after the last fault" reads NodeTables, FinalState;
    C NoCrash "no server crashes" reads Crashes;
    C Invitation "no node joins without a CLUSTER MEET" reads Drill, NodeTables;
    C LegalCommand "a node accepts a command that is legal in its state, and answers it once" reads Drill, Roles, NodeTables;
    C Forget "gossip does not bring a forgotten node back for a minute" reads Drill, NodeTables, Packets;
    C MovesIfAllowed "a replica moves only to a master without replicas, in its turn" reads Drill, Roles, NodeTables, Suspicions, FailMarks;
    L Exam "the cluster passes its exam" reads FinalState;
    L UpIfPossible "a node is in state ok if its table allows it" reads Operations, Roles, NodeTables, Suspicions, FailMarks;
    L NextElection "a replica learns why it lost an election" reads NodeTables, Votes, Reasons;
    L Refusal "a replica that is refused for an old config epoch learns the new one" reads NodeTables, Votes;
    L AsksAgain "the replica of a failed master keeps asking for votes" reads Drill, Roles, NodeTables, FailMarks, Replication, Votes;
    L PauseEnds "writes continue after a manual failover" reads Drill, Service;
    L MovesIfNeeded "a spare replica moves to a master without replicas" reads Roles, NodeTables, TablesAtStart, Suspicions, FailMarks;
    D FinalValues "each key has a value that a client wrote" reads Operations, Audit;
    D LossCause "each lost write has an allowed cause" reads Operations, ClientWrites, Roles, Executions, DataVersions;
    D WaitCount "WAIT counts only replicas that have the write" reads Roles, Contact, Replication, Executions;
    D Lineage "a replica has only data that a master had" reads Roles, Executions, DataVersions;
    D SameKeys "a replica in sync has the keys of its master" reads ReplicaContents;
    P StateFile "the state file is never lost or damaged" reads Roles, StateFiles;
    P RoleIsSaved "a node starts again with its role, slots and config epoch" reads Roles, NodeTables, StateFiles;
}

/// A part of an invariant for which the log lacks evidence. Unlike [`super::Unknown`], it is the same in all runs of a
/// world, and does not change the verdict.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct NotChecked {
    pub code: Invariant,
    pub check: Check,
    pub lacks: Vec<Evidence>,
}

impl NotChecked {
    pub(super) fn all(header: &Header) -> Vec<Self> {
        let each = Check::ALL.iter().map(|&check| Self {
            code: check.invariant(),
            check,
            lacks: header.lacks(check.reads()),
        });
        each.filter(|it| !it.lacks.is_empty()).collect()
    }

    /// `no server crashes: the log does not show failed assertions`.
    #[must_use]
    pub fn words(&self) -> String {
        format!(
            "{}: {}",
            self.check.words(),
            Evidence::not_shown(&self.lacks)
        )
    }
}

#[cfg(test)]
mod tests {
    use redrill_node::{Bug, Fact};

    use super::super::{Findings, LossCause, RuleResult, Verdict, check};
    use super::*;
    use crate::WorldKind;
    use crate::log::trace::Event;
    use crate::scenario::samples::{SECOND, at, kill_master, named};
    use crate::scenario::{CrashKind, NodeChange, Scenario, StepAction};

    /// The findings about a run whose log lacks some evidence.
    fn without(kinds: &[Evidence], scenario: &Scenario) -> Findings {
        let mut trace = crate::run(scenario, 0, WorldKind::Event).unwrap().trace;
        trace.header.evidence.retain(|kind| !kinds.contains(kind));
        trace
            .records
            .retain(|it| !kinds.iter().any(|kind| is_of(*kind, &it.event)));
        check(&trace)
    }

    fn is_of(kind: Evidence, event: &Event) -> bool {
        let Event::Node { fact, .. } = event else {
            return matches!(
                (kind, event),
                (
                    Evidence::StateFiles,
                    Event::StateSaved { .. } | Event::StateLoaded { .. }
                ) | (Evidence::Audit, Event::Audited { .. })
            );
        };
        matches!(
            (kind, fact),
            (
                Evidence::Votes,
                Fact::VoteGranted { .. } | Fact::VoteReceived { .. }
            ) | (Evidence::Suspicions, Fact::PossiblyFailing { .. })
                | (Evidence::FailMarks, Fact::MarkedFailing { .. })
                | (Evidence::FailureReports, Fact::FailureReported { .. })
                | (
                    Evidence::Packets,
                    Fact::PacketRead { .. } | Fact::PacketSent { .. }
                )
                | (Evidence::Executions, Fact::Wrote { .. })
                | (Evidence::DataVersions, Fact::Keyspace { .. })
        )
    }

    #[test]
    fn records_that_a_log_does_not_promise_raise_no_alarm() {
        for kind in Evidence::ALL {
            let findings = without(&[*kind], &kill_master());
            assert_eq!(
                findings.verdict(),
                Verdict::Valid,
                "{kind:?}: {findings:#?}"
            );
        }
    }

    #[test]
    fn a_rule_without_its_evidence_is_not_checked() {
        let findings = without(&[Evidence::Votes, Evidence::Reasons], &kill_master());
        assert_eq!(findings.result(Invariant::V1), RuleResult::NotChecked);
        assert_eq!(findings.result(Invariant::F), RuleResult::PartlyChecked);
        assert_eq!(findings.result(Invariant::D), RuleResult::Held);
    }

    #[test]
    fn what_is_seen_from_outside_shows_a_bug_and_lost_writes() {
        use Evidence::{DataVersions, Executions, Reasons, StateFiles};
        let inside = [Reasons, StateFiles, Executions, DataVersions];
        let mut scenario = kill_master();
        scenario.config.bugs = vec![Bug::FailsShortOfQuorum];
        assert_eq!(without(&inside, &scenario).broken(), [Invariant::F]);

        let back_at_once = StepAction::Crash {
            target: named("m1"),
            how: CrashKind::Kill,
            restart_after_us: Some(100_000),
            change: NodeChange::default(),
        };
        let scenario = Scenario {
            steps: vec![at(2 * SECOND, None, back_at_once)],
            ..kill_master()
        };
        let (all, outside) = (without(&[], &scenario), without(&inside, &scenario));
        assert_eq!(outside.verdict(), Verdict::Valid);
        let lost = all.ledger.lost.len();
        assert_eq!(outside.ledger.by_cause(), [(LossCause::Open, lost)].into());
    }
}
