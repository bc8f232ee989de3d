//! The drills of the findings about servers.

use redrill_sim::checkers::Check;

use super::LibraryDrill;

/// A bug of released servers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Finding {
    pub drill: LibraryDrill,
    /// A run shows the bug if it breaks one of these checks. Without any, it does if it misses its `[expect]`.
    pub breaks: &'static [Check],
}

macro_rules! findings {
    ($($name:literal $($check:ident)*;)*) => {
        &[$(Finding {
            drill: LibraryDrill {
                name: $name,
                text: include_str!(concat!("../../../findings/", $name, ".toml")),
            },
            breaks: &[$(Check::$check),*],
        }),*]
    };
}

/// Sorted by name.
pub const FINDINGS: &[Finding] = findings! {
    "clock-jump";
    "dual-channel-exit" NoCrash;
    "dual-channel-field-expiry" Recovery;
    "dual-channel-keeps-id" Lineage;
    "early-migration";
    "failover-and-back" LossCause;
    "failover-before-sync" LossCause;
    "forgotten-node-returns";
    "half-open-link";
    "import-changes-database" SameKeys;
    "killed-master";
    "late-data" LossCause;
    "late-demotion";
    "late-promotion" Successor;
    "late-votes" Election;
    "master-without-address";
    "missed-setslot" LossCause;
    "moved-master";
    "quorum-of-one" FailQuorum;
    "redis-12564" SlotMove;
    "replica-with-slots" NoCrash;
    "replica-without-data" LossCause;
    "reset-redirects-slot";
    "reset-replica" SameKeys NoCrash;
    "returning-importer" LossCause;
    "returning-masters";
    "reused-address" Invitation;
    "sibling-closes-slot" LossCause;
    "slots-after-power-loss";
    "slots-of-old-keys";
    "slow-script" SameKeys;
    "stranded-slot" LossCause;
    "takeover-blocks-sibling";
    "two-majorities";
    "upgraded-master";
    "vote-before-save" VoteIsSaved;
};
