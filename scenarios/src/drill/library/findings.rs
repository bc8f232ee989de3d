//! The drills of the findings about servers.

use super::LibraryDrill;

/// A bug of released servers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Finding {
    pub drill: LibraryDrill,
    /// A run shows the bug if a violation has one of these phrases. Without any, it does if it misses its `[expect]`.
    pub signs: &'static [&'static str],
}

macro_rules! findings {
    ($($name:literal $($sign:literal)*;)*) => {
        &[$(Finding {
            drill: LibraryDrill {
                name: $name,
                text: include_str!(concat!("../../../findings/", $name, ".toml")),
            },
            signs: &[$($sign),*],
        }),*]
    };
}

/// Sorted by name.
pub const FINDINGS: &[Finding] = findings! {
    "clock-jump";
    "dual-channel-exit" "r1 crashed";
    "early-migration";
    "failover-and-back" "in a manual failover";
    "failover-before-sync" "acknowledged by m1 and lost";
    "forgotten-node-returns";
    "half-open-link";
    "killed-master";
    "late-data" "although its data was";
    "late-demotion";
    "late-promotion" "is not its replica";
    "late-votes" "votes it needed";
    "master-without-address";
    "missed-setslot" "did not get the slot";
    "moved-master";
    "quorum-of-one" "masters that it needs";
    "replica-with-slots" "r1 crashed";
    "replica-without-data" "with the data of another shard";
    "reset-redirects-slot";
    "reset-replica" "has other data" "r1a crashed";
    "returning-importer" "the master before it kept the slots";
    "returning-masters";
    "reused-address" "joined the cluster";
    "slots-after-power-loss";
    "slots-of-old-keys";
    "slow-script" "has other data";
    "stranded-slot" "did not get the slot";
    "takeover-blocks-sibling";
    "two-majorities";
    "upgraded-master";
    "vote-before-save" "so it can vote again";
};
