//! What a run measures. `reports/src/results/measures/definitions.rs` says where the values come from.

use serde::{Deserialize, Serialize};

/// The [`Measure::Loss`] of a shard that has lost all its data. JSON has no infinity, so this is a time that exceeds any
/// limit, even in the mean of all runs of a command.
pub const ALL_DATA_MS: f64 = 1e18;

/// The [`Measure::Loss`] that a drill without a limit for lost writes allows. Asynchronous replication and `appendfsync
/// everysec` may lose so much in a normal failover.
pub const DEFAULT_LOSS_MS: f64 = 2000.0;

/// Defines [`Measure`]: for each one its keyword, its unit, what it has one value for, and its meaning.
macro_rules! measures {
    ($($measure:ident $name:literal $unit:ident per $per:ident $($sum:ident)?: $meaning:literal;)*) => {
        /// What a run measures. An engineer can set limits for each of them in `expect`.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
        pub enum Measure {
            $(#[doc = $meaning] #[serde(rename = $name)] $measure,)*
        }

        impl Measure {
            /// In the order of the reference in `docs/reference/drills.md`.
            pub const ALL: &'static [Self] = &[$(Self::$measure),*];

            /// Its keyword in a drill.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$measure => $name,)*
                }
            }

            /// What it is, in the words of reports.
            #[must_use]
            pub const fn meaning(self) -> &'static str {
                match self {
                    $(Self::$measure => $meaning,)*
                }
            }

            #[must_use]
            pub const fn unit(self) -> Unit {
                match self {
                    $(Self::$measure => Unit::$unit,)*
                }
            }

            #[must_use]
            pub const fn per(self) -> Per {
                match self {
                    $(Self::$measure => Per::$per,)*
                }
            }

            /// Whether the values of several runs can be added. Only such a measure has a rate per day.
            #[must_use]
            pub const fn adds_up(self) -> bool {
                match self {
                    $(Self::$measure => measures!(@ $($sum)?),)*
                }
            }
        }
    };
    (@ adds_up) => { true };
    (@) => { false };
}

measures! {
    FailoverTime "failover-time" Time per Failover: "from the fault to the promotion";
    DetectionTime "detection-time" Time per Failover: "from the fault to the first PFAIL";
    AgreementTime "agreement-time" Time per Failover: "from the first PFAIL to the first FAIL";
    ElectionDelay "election-delay" Time per Failover: "from the first FAIL to the first request for votes";
    VoteTime "vote-time" Time per Failover: "from the first request for votes to the promotion";
    ConvergenceTime "convergence-time" Time per Failover:
        "from the promotion until the cluster state is ok on all other nodes";
    CatchUpTime "catch-up-time" Time per Failover:
        "from the promotion to the first acknowledged write to a slot with a new owner";
    WriteGap "write-gap" Time per Failover: "longest time without a successful write to the slots of the failed master";
    ReadGap "read-gap" Time per Failover: "longest time without a successful read from the slots of the failed master";
    WriteUnavailability "write-unavailability" Time per Run adds_up:
        "time in which writes failed; mean over clients and shards";
    ReadUnavailability "read-unavailability" Time per Run adds_up:
        "time in which reads failed; mean over clients and shards";
    CoverageGap "coverage-gap" Time per Run: "longest time in which a slot was unavailable";
    LostAckedWrites "lost-acked-writes" Number per Run adds_up: "acknowledged writes that are missing at the end";
    FalseFailovers "false-failovers" Number per Run adds_up:
        "promotions although the master was not crashed, paused or isolated for the node-timeout";
    Failovers "failovers" Number per Run adds_up: "promotions of a replica";
    Mistakes "mistakes" Number per Run adds_up:
        "suspicions (PFAIL or FAIL) of a node that had not failed for the node-timeout";
    MistakeTime "mistake-time" Time per Mistake: "how long such a suspicion lasted";
    FailedOperations "failed-operations" Share per Run: "share of client operations that failed";
    LatencyP99 "latency-p99" Time per Run: "99th percentile of the latency of successful operations";
    DualMasterTime "dual-master-time" Time per Run: "longest time in which two masters acknowledged writes to one slot";
    BusBandwidth "bus-bandwidth" ByteRate per Run: "what a node sends on the cluster bus; mean over nodes";
    StaleReads "stale-reads" Number per Run: "reads that returned an older value than an acknowledged write";
    RepeatedWrites "repeated-writes" Number per Run: "writes of your programs that a retry has applied twice";
    Loss "loss" Time per Run: "from the first to the last write that one event lost on one shard, or all its data";
}

/// What a measure yields one value for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Per {
    Run,
    Failover,
    /// A wrong suspicion of the failure detector.
    Mistake,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unit {
    /// In ms where it is a bare number.
    Time,
    /// A count.
    Number,
    /// A share, 0 to 1.
    Share,
    /// In bytes per second.
    ByteRate,
}
