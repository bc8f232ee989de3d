//! What an event log can show.
//!
//! A record that is missing means "it did not happen" only if the log would have it. So the header lists the kinds of
//! evidence that the log has completely, for all nodes, and each check and measure names those that it reads. A log may
//! have single records of other kinds. They help to explain, but no verdict rests on them.

use serde::{Deserialize, Serialize};

use super::trace::Header;
use crate::scenario::words::list;

/// Defines [`Evidence`], with the words by which results name each kind.
macro_rules! evidence {
    ($($(#[doc = $doc:literal])* $kind:ident: $words:literal,)*) => {
        /// A kind of records that an event log has completely.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum Evidence {
            $($(#[doc = $doc])* $kind,)*
            /// A kind that only a newer version of redrill knows.
            #[serde(other)]
            Other,
        }

        impl Evidence {
            /// What a simulation of built-in nodes records.
            pub const ALL: &'static [Self] = &[$(Self::$kind,)*];

            /// The words that follow "the log does not show".
            #[must_use]
            pub const fn words(self) -> &'static str {
                match self {
                    $(Self::$kind => $words,)*
                    Self::Other => "something else",
                }
            }
        }
    };
}

evidence! {
    /// The faults are those of a drill and its seed, and all commands of operators are recorded. Otherwise a fault is
    /// what seems to have happened to a node.
    Drill: "a drill",
    /// `Event::Contact`. Otherwise contact follows roughly from the faults.
    Contact: "which hosts reach each other",
    /// `Event::BusTraffic`.
    BusTraffic: "the traffic on the cluster bus",

    /// `Event::Operation`.
    Operations: "the operations of clients",
    /// An operation for each command that may write. Otherwise some were encrypted, or unknown to redrill.
    ClientWrites: "all writes of your clients",
    /// `Event::Audited`.
    Audit: "the final read of all keys",

    /// `Event::Process`, and what a node is itself: `Started`, `Role`, `ClusterState`, `ElectionWon`, and `SlotsOwned` for its
    /// own slots.
    Roles: "the roles of nodes",
    /// Each change of what a node knows about the cluster: `SlotsOwned`, `PeerRole`, `NodeAdded`, `NodeRemoved`,
    /// `HandshakeCompleted`, `CurrentEpoch`, `ConfigEpoch` and `PeerConfigEpoch`. A change that an operator's command made
    /// says so in its `why`.
    NodeTables: "node tables",
    /// `KnownNodes`: the table with which a node starts again.
    TablesAtStart: "node tables after a restart",
    /// `MasterLinkLost`, `SyncStarted`, `FullResyncDone` and `PartialResyncDone`.
    Replication: "the state of replication",
    /// `Service`. Otherwise it follows roughly from what servers log.
    Service: "why masters refuse writes",
    /// `Event::State`, and `Event::Examined` if the drill has an exam.
    FinalState: "the state of the nodes at the end",
    /// `Event::ReplicaDiffers`.
    ReplicaContents: "the keys of replicas",
    /// The facts for which `Fact::crash` has a reason.
    Crashes: "failed assertions",

    /// `PossiblyFailing` and `NoLongerPossiblyFailing`.
    Suspicions: "PFAIL marks",
    /// `MarkedFailing`, `FailReceived` and `FailCleared`.
    FailMarks: "FAIL marks",
    /// `FailureReported`, `FailureReportWithdrawn`, and the reports that `MarkedFailing` has counted.
    FailureReports: "failure reports",
    /// `ElectionStarted`, `VoteGranted` and `VoteReceived`.
    Votes: "votes",
    /// `PacketRead`, `PacketSent` and `UpdateSent`. What a packet changes in the table of its reader has the same time.
    Packets: "the packets on the cluster bus",

    /// A node's own account of its decisions: each `why`, `silent_ms`, `ElectionScheduled`, `ElectionReset`, `VoteRefused` and
    /// `FailoverUnable`.
    Reasons: "why nodes decided",
    /// `Event::StateSaved`, `Event::StateLoaded`, and `last_vote_epoch` in `Started`.
    StateFiles: "the contents of state files",
    /// `Wrote`.
    Executions: "when nodes executed writes",
    /// `Keyspace`, and `version` in `Wrote`.
    DataVersions: "which writes each node had",
}

impl Evidence {
    /// What can be concluded from the log files of a real cluster.
    pub const OF_LOG_FILES: &'static [Self] = &[Self::Roles, Self::Replication];

    /// `the log does not show votes and FAIL marks`.
    #[must_use]
    pub fn not_shown(kinds: &[Self]) -> String {
        let words: Vec<&str> = kinds.iter().map(|kind| kind.words()).collect();
        format!("the log does not show {}", list(&words))
    }
}

impl Header {
    #[must_use]
    pub fn has(&self, kind: Evidence) -> bool {
        self.evidence.contains(&kind)
    }

    /// Those of `needed` that the log does not have.
    #[must_use]
    pub fn lacks(&self, needed: &[Evidence]) -> Vec<Evidence> {
        needed.iter().copied().filter(|it| !self.has(*it)).collect()
    }
}
