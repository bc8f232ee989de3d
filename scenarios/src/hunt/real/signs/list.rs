//! For each known bug that a real run can show: the servers that have it, its symptoms, and its evidence.

use redrill_node::{Bug, Engine};
use redrill_sim::checkers::Check;
use redrill_sim::exam::Task;
use redrill_sim::log::defect::DefectKind;

use super::clues::Clue;
use super::evidence;
use super::scene::Scene;
use super::second_masters::{Career, has_career};
use super::tables::stays_with_demoted_master;
use crate::hunt::Known;
use crate::hunt::identity::{Damage, Identity, Occasion};

pub(super) struct Sign {
    pub(super) known: Known,
    servers: Servers,
    /// The violation is one of these.
    symptoms: &'static [Symptom],
    has_evidence: fn(&Scene<'_>) -> bool,
}

#[derive(Clone, Copy)]
enum Servers {
    All,
    Redis,
    Valkey,
    /// The versions for which built-in nodes have this bug.
    With(Bug),
}

#[derive(Clone, Copy)]
enum Symptom {
    Crash,
    Defect(DefectKind),
    /// With any damage.
    NoRecovery,
    Damaged(Damage),
    Slow(Task),
    Loss(Occasion),
    Broken(Check),
}

impl Sign {
    /// For a bug that built-in nodes have too.
    const fn of(
        bug: Bug,
        symptoms: &'static [Symptom],
        has_evidence: fn(&Scene<'_>) -> bool,
    ) -> Self {
        Self {
            known: Known::of(bug),
            servers: Servers::With(bug),
            symptoms,
            has_evidence,
        }
    }

    pub(super) fn fits(&self, scene: &Scene<'_>) -> bool {
        self.servers.include(scene.trace.header.engine)
            && self
                .symptoms
                .iter()
                .any(|symptom| symptom.is(&scene.identity))
            && (self.has_evidence)(scene)
    }
}

impl Servers {
    fn include(self, engine: Engine) -> bool {
        match self {
            Self::All => true,
            Self::Redis => !engine.is_valkey(),
            Self::Valkey => engine.is_valkey(),
            Self::With(bug) => bug.is_in(engine),
        }
    }
}

impl Symptom {
    fn is(self, identity: &Identity) -> bool {
        match self {
            Self::Crash => matches!(identity, Identity::Crash { .. }),
            Self::Defect(kind) => *identity == Identity::Defect(kind),
            Self::NoRecovery => matches!(identity, Identity::NotRecovered(_)),
            Self::Damaged(damage) => *identity == Identity::NotRecovered(damage),
            Self::Slow(task) => *identity == Identity::SlowExam(task),
            Self::Loss(occasion) => *identity == Identity::Loss(occasion),
            Self::Broken(check) => *identity == Identity::Broken(check),
        }
    }
}

const CRASH: &[Symptom] = &[Symptom::Crash];
const SECOND_MASTER: &[Symptom] = &[Symptom::Defect(DefectKind::SecondMaster)];

/// A server crashes in the turn of its event loop in which it logs the cause, but may wait for its disk in between.
const TURN_US: u64 = 200_000;
const SECOND_US: u64 = 1_000_000;

pub(super) const ENDLESS_SHARDS: Known = Known {
    name: "endless-shards",
    words: "`CLUSTER SHARDS` never returns while two nodes are replicas of each other in the table of a server.",
};

pub(super) const ENDLESS_SUB_REPLICA: Known = Known {
    name: "endless-sub-replica",
    words: "A node hangs if two nodes in its table are replicas of each other, and a third one replicates one of them.",
};

pub(super) const SIGNS: &[Sign] = &[
    // -- crashes
    Sign::of(Bug::ExitsWithoutMaster, CRASH, |scene| {
        scene.logged_within(Clue::DualChannelAborted, SECOND_US)
            && scene.logged(Clue::LoadEndedEarly)
    }),
    Sign::of(
        Bug::ReplicatesReset,
        &[Symptom::Crash, Symptom::Defect(DefectKind::Start)],
        evidence::replays_reset,
    ),
    Sign {
        known: Known {
            name: "newcomer-circle",
            words: "With `enable-debug-assert`, a new node crashes if it takes a failover for a move to another shard.",
        },
        servers: Servers::Valkey,
        symptoms: CRASH,
        has_evidence: |scene| {
            scene.logged(Clue::MasterIsReplica)
                && scene.logged_within(Clue::PeerLeftShard, SECOND_US)
        },
    },
    Sign {
        known: Known {
            name: "paused-reset",
            words: "A replica without save points crashes if it gets `CLUSTER RESET` while writes are paused.",
        },
        servers: Servers::Valkey,
        symptoms: CRASH,
        has_evidence: |scene| {
            let has_just = |clue| scene.logged_within(clue, TURN_US);
            scene.logged(Clue::ReplicatesWhilePaused)
                && (has_just(Clue::Reset) || has_just(Clue::Detached))
        },
    },
    Sign {
        known: Known {
            name: "paused-slot-loss",
            words: "A master crashes if it loses a slot with keys while writes are paused.",
        },
        servers: Servers::Redis,
        symptoms: CRASH,
        has_evidence: |scene| {
            scene.logged(Clue::ReplicatesWhilePaused) && scene.logged(Clue::WasDeletingSlot)
        },
    },
    Sign {
        known: Known {
            name: "refused-setslot",
            words: "A replica with an outdated table refuses the `CLUSTER SETSLOT` of its master. With `propagation-error-behavior`, it crashes.",
        },
        servers: Servers::Valkey,
        symptoms: CRASH,
        has_evidence: |scene| scene.logged_within(Clue::SetSlotFailed, TURN_US),
    },
    Sign {
        known: Known {
            name: "setslot-in-transaction",
            words: "A master with a replica crashes if it gets `CLUSTER SETSLOT` in a transaction.",
        },
        servers: Servers::Valkey,
        symptoms: CRASH,
        has_evidence: |scene| scene.logged(Clue::BlockedTwice) && evidence::got_setslot(scene),
    },
    Sign {
        known: Known {
            name: "duplicated-key",
            words: "A replica that gets a new master while it loads a copy starts a second copy inside the first, and crashes.",
        },
        servers: Servers::Redis,
        symptoms: CRASH,
        has_evidence: |scene| {
            (scene.logged(Clue::DuplicatedKey) || scene.logged(Clue::SecondSyncBuffer))
                && scene.logged_within(Clue::FollowsNewMaster, 60 * SECOND_US)
        },
    },
    Sign {
        known: Known {
            name: "shutdown-after-timeout",
            words: "A master crashes if `SHUTDOWN` waits for replicas on a connection that has blocked with a timeout before.",
        },
        servers: Servers::Redis,
        symptoms: CRASH,
        has_evidence: |scene| {
            scene.logged(Clue::UnknownBlockType) && scene.logged(Clue::ShutdownWaits)
        },
    },
    Sign {
        known: Known {
            name: "replica-with-slots",
            words: "A replica accepts `CLUSTER ADDSLOTS`, and then crashes when it gets another master.",
        },
        servers: Servers::All,
        symptoms: CRASH,
        has_evidence: |scene| {
            scene.logged(Clue::ReplicaHasSlots) && evidence::got_slots_as_replica(scene)
        },
    },
    // -- two masters in a shard
    Sign::of(Bug::PromotesItself, SECOND_MASTER, |scene| {
        has_career(scene, Career::Reported)
    }),
    Sign::of(Bug::ReturningImporter, SECOND_MASTER, |scene| {
        has_career(scene, Career::ImportedWhileReplaced)
    }),
    Sign {
        // Redis elects no replica of a master without slots, so the winner's table has lost them after the election began.
        servers: Servers::Redis,
        ..Sign::of(Bug::BelievesLateDemotion, SECOND_MASTER, |scene| {
            has_career(scene, Career::ElectedEmpty)
        })
    },
    Sign {
        known: Known {
            name: "election-without-slots",
            words: "The replica of a failed master without slots is elected, and becomes a second master of the shard.",
        },
        servers: Servers::Valkey,
        symptoms: SECOND_MASTER,
        has_evidence: |scene| has_career(scene, Career::ElectedEmpty),
    },
    Sign {
        known: Known {
            name: "reset-keeps-shard",
            words: "After a soft reset, a replica is a second master of its old shard in `CLUSTER SHARDS`.",
        },
        servers: Servers::Redis,
        symptoms: SECOND_MASTER,
        has_evidence: |scene| has_career(scene, Career::Reset),
    },
    Sign {
        known: Known {
            name: "empty-master-keeps-shard",
            words: "A replaced master whose last slot goes to another shard stays a second master of its own in `CLUSTER SHARDS`.",
        },
        servers: Servers::All,
        symptoms: SECOND_MASTER,
        has_evidence: |scene| has_career(scene, Career::EmptiedByOtherShard),
    },
    // -- other answers that contradict each other
    Sign {
        known: Known {
            name: "demoted-keeps-slots",
            words: "A node that has missed one failover of a shard, and hears of the next from its loser, has a replica with slots.",
        },
        servers: Servers::Valkey,
        symptoms: &[Symptom::Defect(DefectKind::ShardSlots)],
        has_evidence: evidence::follows_old_master,
    },
    Sign {
        known: Known {
            name: "stale-slots-address",
            words: "If a node learns an address from gossip, its cached reply to `CLUSTER SLOTS` keeps the old one.",
        },
        servers: Servers::Valkey,
        symptoms: &[Symptom::Crash, Symptom::Defect(DefectKind::Address)],
        has_evidence: |scene| {
            (scene.defect().is_some() || scene.logged(Clue::StaleSlotsCache))
                && scene.logged_within(Clue::PeerMoved, 10 * SECOND_US)
        },
    },
    Sign {
        known: Known {
            name: "detached-subscribers",
            words: "After `CLUSTER REPLICATE NO ONE`, a node keeps its subscribers of shard channels, who get no more messages.",
        },
        servers: Servers::Valkey,
        symptoms: &[Symptom::Defect(DefectKind::ForeignChannels)],
        has_evidence: |scene| scene.logged(Clue::Detached),
    },
    // -- data
    Sign::of(
        Bug::PausedAfterPromotion,
        &[Symptom::Loss(Occasion::Failover)],
        evidence::failed_back_without_pause,
    ),
    Sign {
        known: Known {
            name: "import-drops-keys",
            words: "A master that refuses writes imports slots without their keys, and the source deletes them.",
        },
        servers: Servers::Redis,
        symptoms: &[
            Symptom::Loss(Occasion::SlotMove),
            Symptom::Broken(Check::SameKeys),
        ],
        has_evidence: |scene| scene.logged_by_a_party(Clue::ImportRefusedWrite),
    },
    Sign {
        known: Known {
            name: "late-import",
            words: "A master that hangs at the end of an import takes the slots although the source has given up.",
        },
        servers: Servers::Redis,
        symptoms: &[
            Symptom::Loss(Occasion::SlotMove),
            Symptom::Defect(DefectKind::SecondMaster),
        ],
        has_evidence: |scene| scene.logged_by_a_party(Clue::ImportWasGivenUp),
    },
    Sign {
        known: Known {
            name: "slow-script",
            words: "A master that is replaced during a slow script keeps the writes of that script as a replica.",
        },
        servers: Servers::All,
        symptoms: &[Symptom::Broken(Check::SameKeys)],
        has_evidence: evidence::was_replaced_during_script,
    },
    Sign {
        known: Known {
            name: "import-changes-database",
            words: "After an import of keys from another database, a replica applies the writes of its master to that database.",
        },
        servers: Servers::Valkey,
        symptoms: &[Symptom::Broken(Check::SameKeys)],
        has_evidence: |scene| {
            evidence::has_other_databases(scene) && scene.logged_by_a_party(Clue::ImportBegan)
        },
    },
    Sign {
        known: Known {
            name: "dual-channel-keeps-id",
            words: "A replica that is promoted during a dual-channel sync has new data under its old replication id, so another replica keeps the old data.",
        },
        servers: Servers::Valkey,
        symptoms: &[
            Symptom::Broken(Check::Lineage),
            Symptom::Broken(Check::SameKeys),
        ],
        has_evidence: evidence::follows_master_with_old_id,
    },
    // -- no recovery
    Sign {
        known: Known {
            name: "dual-channel-field-expiry",
            words: "With `dual-channel-replication-enabled`, no full sync succeeds while a hash has a field that expires (valkey#4103).",
        },
        servers: Servers::Valkey,
        symptoms: &[
            Symptom::Damaged(Damage::OutOfSync),
            Symptom::Broken(Check::Recovery),
        ],
        has_evidence: evidence::cannot_save_for_dual_channel,
    },
    Sign::of(
        Bug::ForgetsUnsyncedSlots,
        &[Symptom::NoRecovery],
        evidence::disputes_forgotten_slots,
    ),
    Sign::of(
        Bug::KeepsDeadLink,
        &[Symptom::Damaged(Damage::UnknownNode)],
        evidence::has_one_sided_meet,
    ),
    Sign::of(
        Bug::KeepsMasterWithoutAddress,
        &[
            Symptom::Damaged(Damage::SilentMaster),
            Symptom::Damaged(Damage::OutOfSync),
            Symptom::Damaged(Damage::StaleNode),
        ],
        evidence::waits_for_old_id,
    ),
    Sign::of(
        Bug::StaysWithDemotedMaster,
        &[
            Symptom::Damaged(Damage::ChainedReplica),
            Symptom::Slow(Task::Return),
            Symptom::Slow(Task::Settling),
        ],
        |scene| stays_with_demoted_master(scene.before),
    ),
    // -- rules of the protocol
    Sign::of(
        Bug::QuorumOfOne,
        &[Symptom::Broken(Check::FailQuorum)],
        evidence::has_not_counted_masters,
    ),
    Sign::of(
        Bug::GivesBackMovedSlot,
        &[Symptom::Broken(Check::SlotMove)],
        evidence::has_just_got_slot,
    ),
    Sign::of(
        Bug::LoserWaits,
        &[Symptom::Broken(Check::SlotMove)],
        evidence::was_outbid,
    ),
    Sign::of(
        Bug::LowersSuccessorEpoch,
        &[Symptom::Broken(Check::SlotMove)],
        evidence::has_lowered_new_owner,
    ),
    Sign::of(
        Bug::MeetsUnheardNodes,
        &[Symptom::Broken(Check::Invitation)],
        evidence::was_called_unheard,
    ),
    Sign::of(
        Bug::VotesBeforeSaving,
        &[Symptom::Broken(Check::VoteIsSaved)],
        evidence::ended_while_voting,
    ),
    Sign::of(
        Bug::VotesBeforeSaving,
        &[Symptom::Broken(Check::EpochIsSaved)],
        evidence::ended_while_asking,
    ),
];
