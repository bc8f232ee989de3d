//! The invariants: their letters, which programs read, their labels, which people read, and their rules.

use std::fmt;

use serde::{Deserialize, Serialize};

macro_rules! invariants {
    ($($letter:ident $label:literal $rule:literal;)*) => {
        /// An invariant of Redis Cluster. [`Invariant::rule`] says what it requires.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
        pub enum Invariant {
            $(#[doc = concat!("`", $label, "`: ", $rule, ".")] $letter,)*
        }

        impl Invariant {
            /// In the order in which reports list them.
            pub const ALL: &'static [Self] = &[$(Self::$letter),*];

            /// As in JSON: `V1`.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$letter => stringify!($letter),)*
                }
            }

            /// As in text for people: `one-vote`.
            #[must_use]
            pub const fn label(self) -> &'static str {
                match self {
                    $(Self::$letter => $label,)*
                }
            }

            #[must_use]
            pub const fn rule(self) -> &'static str {
                match self {
                    $(Self::$letter => $rule,)*
                }
            }
        }
    };
}

invariants! {
    V1 "one-vote" "a master votes at most once per epoch, even if it restarts";
    V2 "fair-election" "a replica asks for votes only if it may and in its turn, a failover needs a quorum of votes in its epoch, and an epoch has at most one winner";
    V3 "valid-vote" "a master votes only to replace a failed master or in a manual failover, and not for a replica whose slots it knows under a newer config epoch";
    V4 "epoch-order" "epochs spread and never decrease on a node, and after convergence no two masters share a config epoch";
    F "fail-quorum" "a node is marked FAIL only after recent reports from a quorum of masters, and then all nodes learn it";
    W "write-safety" "no write is acknowledged while the cluster state is fail, in a minority beyond the time limit, during a restart or rejoin delay, or with too few replicas; and no read is answered in state fail";
    S "slot-ownership" "slots move only to a higher config epoch, and every node follows the higher claims that it reads";
    C "recovery" "after the last fault the cluster becomes healthy, unless only an operator can help; no server crashes or mishandles a legal command, and no node joins or changes its shard without a reason";
    L "failover-speed" "in calm conditions, the cluster replaces a failed master, takes it back and fails over by hand within its time limits; and no node waits longer than its own timers say";
    D "unexplained-loss" "every lost acknowledged write has a cause that Redis Cluster allows, WAIT counts only replicas that have the write, and a replica has the same data as its master up to its offset";
    P "state-file" "the state file is never lost or damaged, and a node starts again as what it was";
}

impl Invariant {
    /// By its name or its label.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        let is_it = |it: &Self| it.name().eq_ignore_ascii_case(name) || it.label() == name;
        Self::ALL.iter().copied().find(is_it)
    }
}

impl fmt::Display for Invariant {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}
