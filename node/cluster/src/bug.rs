//! Bugs that can be switched on, to test that the checkers notice them.
//!
//! Many of them once were in a released server; `redrill museum` searches for these. A few are in current
//! servers: [`Bug::engines`] says in which. These can be switched off, to see whether a finding has the known
//! cause.

use serde::{Deserialize, Serialize};

use crate::engine::Engine;
use crate::quirk::Quirk;

/// Defines the bugs: documentation, name, the invariants that it breaks, and optionally the quirks that a node with
/// the bug lacks (a later release corrected it), other quirks on which that fix builds, the quirks that are the bug (a
/// release brought it), the engine that shows it best, and the engines that really have it.
macro_rules! bugs {
    (@shown) => { None };
    (@shown $engine:ident) => { Some(Engine::$engine) };
    (@engines) => { &[] };
    (@engines $engines:expr) => { $engines };
    ($(
        $(#[doc = $doc:literal])*
        $bug:ident = $name:literal, breaks $breaks:literal
        $(, without $($quirk:ident)and+)?
        $(, fix needs $($needed:ident)and+)?
        $(, is $($added:ident)and+)?
        $(, shown by $shown:ident)?
        $(, in $engines:expr)?;
    )*) => {
        /// A deviation from correct behaviour.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        #[non_exhaustive]
        pub enum Bug {
            $($(#[doc = $doc])* $bug,)*
        }

        impl Bug {
            pub const ALL: &'static [Self] = &[$(Self::$bug),*];

            /// Its name in a drill. Those with a number are upstream's issues and pull requests.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$bug => $name,)* }
            }

            /// What the node does wrong, as a sentence.
            #[must_use]
            pub const fn words(self) -> &'static str {
                match self { $(Self::$bug => concat!($($doc),*).trim_ascii(),)* }
            }

            /// The invariants that it breaks.
            #[must_use]
            pub const fn breaks(self) -> &'static str {
                match self { $(Self::$bug => $breaks,)* }
            }

            /// The quirks that a node with this bug does not have.
            #[must_use]
            pub const fn removes(self) -> &'static [Quirk] {
                match self { $(Self::$bug => &[$($(Quirk::$quirk),+)?],)* }
            }

            /// The quirks that an old engine gets together with the fix.
            const fn fix_needs(self) -> &'static [Quirk] {
                match self { $(Self::$bug => &[$($(Quirk::$needed),+)?],)* }
            }

            /// The quirks that are this bug: a release added them by mistake.
            #[must_use]
            pub const fn adds(self) -> &'static [Quirk] {
                match self { $(Self::$bug => &[$($(Quirk::$added),+)?],)* }
            }

            /// The engine in which the bug shows best, if later ones have other protection against it.
            #[must_use]
            pub const fn shown_by(self) -> Option<Engine> {
                match self { $(Self::$bug => bugs!(@shown $($shown)?),)* }
            }

            /// The engines that have this bug at their latest patch level.
            #[must_use]
            pub const fn engines(self) -> &'static [Engine] {
                match self { $(Self::$bug => bugs!(@engines $($engines)?),)* }
            }
        }
    };
}

/// Later engines announce a promotion after the manual failover has ended.
const BEFORE_ANNOUNCEMENTS: &[Engine] = &[
    Engine::Redis62,
    Engine::Redis70,
    Engine::Redis72,
    Engine::Redis74,
    Engine::Redis80,
    Engine::Redis82,
    Engine::Redis84,
    Engine::Valkey72,
    Engine::Valkey80,
];

/// Valkey compares the config epochs since 8.0.3.
const WITH_LOWERED_EPOCHS: &[Engine] = &[
    Engine::Redis74,
    Engine::Redis80,
    Engine::Redis82,
    Engine::Redis84,
    Engine::Redis86,
    Engine::Redis88,
];

const WITH_REPLICATED_SETSLOT: &[Engine] = &[
    Engine::Valkey80,
    Engine::Valkey81,
    Engine::Valkey90,
    Engine::Valkey91,
];

bugs! {
    /// A candidate keeps its votes when it gets another master, so it can win an election without a vote.
    KeepsOldVotes = "redis-8752", breaks "V2, D", without NewMasterResetsElection,
        shown by Redis84;
    /// `lastVoteEpoch` is not saved: a voter votes twice after a restart.
    ForgetsVotes = "redis-1479", breaks "V1";
    /// Messages leave before the state file is durable: after a power loss, a voter votes twice.
    VotesBeforeSync = "epoch-before-save", breaks "V1, V4, D";
    /// A voter does not compare the config epochs of the candidate's slots.
    NoSlotEpochCheck = "no-slot-epoch-check", breaks "V3";
    /// A vote only counts if the voter has exactly the epoch of the election.
    VoteNeedsSameEpoch = "ack-epoch-equality", breaks "L", shown by Redis84;
    /// A master that was in the minority delays not only its return, but also its retreat.
    DelaysFailedState = "writable-delay-both-ways", breaks "W";
    /// A master serves at once after a restart, although it may have been replaced.
    NoRestartDelay = "no-restart-delay", breaks "W";
    /// A node that sends data but does not answer a ping is suspected.
    IgnoresReceivedData = "redis-7216", breaks "F";
    /// Pings do not always contain the nodes that the sender suspects.
    HidesSuspects = "redis-2285", breaks "L";
    /// A node believes all pong times in gossip, also those in the future. So if the clock of one node is ahead, the
    /// others do not ping the nodes that it mentions.
    TrustsGossipedPongs = "gossip-pong-blind", breaks "L";
    /// The only master of a cluster never marks a node FAIL.
    SoleMasterNeverMarksFail = "redis-12824", breaks "L", without SoleMasterMarksFail and SuspicionMarksFail;
    /// A candidate that lost an epoch to another one waits for the whole retry time. If its own master has raised its epoch,
    /// it can still win a manual failover, which that master then undoes.
    LoserWaits = "redis-3770", breaks "L, S", without ClaimResetsElection;
    /// A voter refuses a candidate with an old slot epoch without telling it about the owner.
    RefusesSilently = "valkey-2169", breaks "L", without RefusalSendsUpdate;
    /// A slot still belongs to a master that has given it up, until somebody claims it with a higher config epoch. So
    /// nodes can disagree about its owner for good.
    KeepsFormerOwner = "redis-12344", breaks "S, C", without FreesUnclaimedSlots;
    /// A master that lost slots deletes their keys, but its replicas keep them.
    KeepsLostKeys = "redis-11084", breaks "D", without ReplicatesLostSlots;
    /// Only the master knows that a slot is moving, so a failover forgets it.
    ForgetsOpenSlots = "redis-6339", breaks "S",
        without ReplicatesSetSlot and SyncsOpenSlots and MendsOpenSlots, fix needs ShardIds;
    /// An earlier election blocks a manual failover until its retry time is over.
    ManualFailoverWaits = "valkey-1274", breaks "L", without ManualFailoverResetsElection;
    /// A replica stays with its master when that becomes a replica.
    StaysWithDemotedMaster = "redis-15472", breaks "C, L",
        without FollowsNewMasterOfMaster and OldMasterNamesNew and LeavesReplicatedReplica;
    /// A master at whose address another id answers, for example because it has lost its files, is never replaced. Its
    /// slots have no owner that anybody can reach.
    KeepsMasterWithoutAddress = "valkey-1191", breaks "L", without LostAddressMeansFail;
    /// A replica that moves to another shard keeps its old offset until it has copied the data. So it can win the
    /// election although its siblings have the data.
    KeepsOldOffset = "valkey-885", breaks "D", without ForgetsOldOffset;
    /// A replica whose master moves to another shard keeps its old offset until it has copied the data. So it can win
    /// an election there.
    KeepsOffsetInChain = "valkey-944", breaks "D";
    /// A replica that copies the data of a new master lets its own replicas continue from the old data.
    KeepsOldHistory = "redis-2694", breaks "D";
    /// The failure reports of a master still count after it has become a replica.
    CountsDemotedReports = "valkey-1184", breaks "F", without DemotedReportsEnd, shown by Valkey81;
    /// A master that pauses writes for a manual failover still sends pings to its replicas. So the replica never has
    /// exactly the offset that it waits for.
    PingsWhilePaused = "redis-6029", breaks "L";
    /// A node sends a MEET to every node that it finds in gossip and does not know. So a new server at an old
    /// address joins the cluster.
    InvitesGossipedNodes = "handshake-gossip", breaks "C";
    /// For two seconds after a start the node has not counted the masters, so its own opinion is enough to mark
    /// a node FAIL.
    QuorumOfOne = "quorum-of-one", breaks "F, D", in Engine::ALL;
    /// A late vote for an election that was given up counts for the next one.
    CountsLateVotes = "valkey-4655", breaks "V2", in Engine::ALL;
    /// A vote can leave before it is saved, if another message waits on the same connection. A voter that loses power in
    /// this moment can vote again in the same epoch.
    VotesBeforeSaving = "vote-before-save", breaks "V1", in Engine::ALL;
    /// A replica that moves to another master can replace it before it has copied any data.
    StandsWithoutData = "replica-without-data", breaks "D", in Engine::ALL;
    /// A replica that has not copied any data yet can replace its master in a manual failover, if the master has not
    /// written anything since it started, or since it got its first replica.
    TakesOverBeforeSync = "failover-before-sync", breaks "D", in Engine::ALL;
    /// After a partition, a replica receives the oldest data first, and considers itself up to date. If it is elected then,
    /// it misses all writes since the beginning of the partition.
    TrustsLateData = "late-data", breaks "D", in Engine::ALL;
    /// A master that returns in the middle of an import takes all its slots back from the replica that replaced it.
    ReturningImporter = "returning-importer", breaks "D", in Engine::ALL;
    /// A node does not sync its state file after `CLUSTER SETSLOT`, `ADDSLOTS` or `REPLICATE`, so a power loss makes it
    /// forget slots that it has just received, or that it is a replica. For slots, their old owner and the new one
    /// redirect clients to each other for good.
    ForgetsUnsyncedSlots = "slots-after-power-loss", breaks "C", in Engine::ALL;
    /// A node sends a MEET to a peer that has no connection to it, before anybody answered on its own connection. So a
    /// new server at an old address joins the cluster.
    MeetsUnheardNodes = "valkey-4286", breaks "C",
        in &[Engine::Valkey81, Engine::Valkey90, Engine::Valkey91];
    /// After a MEET, a node connects to the address of the sender and accepts any server that answers there. So a new
    /// server at an old address joins the cluster.
    GreetsNewOwner = "meet-by-address", breaks "C", in Engine::ALL;
    /// A replica that was promoted in a manual failover says in its first message that writes are paused. If its old
    /// master starts a manual failover at once, it does not wait for new writes.
    PausedAfterPromotion = "pause-after-promotion", breaks "D", in BEFORE_ANNOUNCEMENTS;
    /// A replica that was reset still has its append-only file. After a restart it takes the slots of the old keys from
    /// their master.
    TakesSlotsOfOldKeys = "slots-of-old-keys", breaks "D", in Engine::ALL;
    /// A replica that was reset has deleted its data, but not its replication history. So another replica of its old
    /// shard can continue from it without copying anything, and keeps the old data.
    HistoryOutlivesReset = "history-after-reset", breaks "D", in Engine::ALL;
    /// A replica executes `CLUSTER SETSLOT NODE` before its master. Until the master claims the slot, the replica can
    /// assign it to the old owner again. If the replica is promoted then, clients cannot reach the keys of the slot.
    /// Valkey 9 deletes these keys.
    GivesBackMovedSlot = "stranded-slot", breaks "D", in WITH_REPLICATED_SETSLOT;
    /// A node believes a FAIL message of a sender that has not heard of the latest failover. So masters that were
    /// replaced during a partition can have a healthy master replaced when it ends.
    BelievesStaleFail = "stale-fail", breaks "D, F", in Engine::ALL;
    /// `CLUSTER FAILOVER TAKEOVER` does not raise the config epoch of a replica that has the greatest one already. A
    /// sibling that has not heard of it ignores the news, and can never be elected.
    KeepsEpochInTakeover = "takeover-keeps-epoch", breaks "L", in Engine::ALL;
    /// A replica that is reset adds this command to its replication stream. A replica that continues from there
    /// executes it too, and crashes.
    ReplicatesReset = "reset-reaches-replicas", breaks "C", in &[Engine::Valkey90, Engine::Valkey91];
    /// With `dual-channel-replication-enabled`, a replica that loads the snapshot of its master exits if the master fails
    /// or closes the connection.
    ExitsWithoutMaster = "dual-channel-exit", breaks "C",
        in &[Engine::Valkey80, Engine::Valkey81, Engine::Valkey90, Engine::Valkey91];
    /// If a replica took over during a partition, and its old master has the same config epoch as it or as another master,
    /// the smaller node id decides who keeps the slots, not the newer data.
    SmallerIdKeepsSlots = "valkey-969", breaks "D", in Engine::ALL;
    /// A master that imported a slot, or that got a `CLUSTER BUMPEPOCH`, can have the same config epoch as another one
    /// that was just elected or did the same. Both own the slot until the smaller node id decides.
    ImportSharesEpoch = "redis-1547", breaks "S, D", in Engine::ALL;
    /// If a replica learns the new address of its master from another node, it still copies from the old one. So after
    /// both got a new address, it may never find its master again.
    KeepsOldMasterAddress = "valkey-965", breaks "L", without FollowsGossipedAddress;
    /// If the host of a master loses power and returns within a node-timeout, other nodes may keep their connection to it,
    /// which is dead. As long as they do, a failed master stays failed for them, although it runs again. And a node that
    /// cannot connect to the sender of a MEET in time never learns it, because the sender does not repeat the MEET.
    KeepsDeadLink = "valkey-1307", breaks "L", without MeetsStrangers;
    /// A node believes an old message in which a new master still says that it is a replica, and takes its slots away. If
    /// the node is promoted then, it gets no slots.
    BelievesLateDemotion = "late-demotion", breaks "C", without DemotedKeepsSlots, fix needs IgnoresLateDemotion,
        shown by Redis88;
    /// A node tries to reconnect to a peer only now and then, and sends no ping meanwhile. So it notices a killed process
    /// up to half a node-timeout later than one that hangs.
    SuspectsKilledLate = "valkey-2154", breaks "L", is ReconnectsRarely;
    /// A master replicates `CLUSTER SETSLOT` only if a replica is online. A replica that reconnects, or that is still copying
    /// the data, does not know that the slot moves. If it is promoted, clients cannot reach the keys that have moved. Valkey 9
    /// deletes these keys.
    MissesSetSlot = "missed-setslot", breaks "D", in WITH_REPLICATED_SETSLOT;
    /// The source of a moving slot takes a replica of the target that was reset for the successor of the target, and sends
    /// clients there. They cannot reach the keys that have moved.
    RedirectsToResetReplica = "reset-redirects-slot", breaks "D", in WITH_REPLICATED_SETSLOT;
    /// If a former master names its successor in an old message, the successor gets its old config epoch back.
    LowersSuccessorEpoch = "valkey-2811", breaks "V4", fix needs IgnoresLateDemotion,
        in WITH_LOWERED_EPOCHS;
    /// A node believes an old message in which a former master names it as its successor, and takes its old config epoch
    /// back. If it is a replica by then, it becomes a master without slots, which never takes over.
    PromotesItself = "late-promotion", breaks "S, V4", in WITH_LOWERED_EPOCHS;
    /// A master votes for everybody in an epoch.
    VotesTwice = "votes-twice", breaks "V1";
    /// A candidate counts itself elected one vote short of the quorum.
    WinsShortOfQuorum = "wins-short-of-quorum", breaks "V2";
    /// A restarted node starts with `currentEpoch` 0.
    ForgetsEpoch = "forgets-epoch", breaks "V4";
    /// Two masters keep the same config epoch.
    NoCollisionHandling = "no-collision-handling", breaks "V4";
    /// One report less than a quorum is enough for FAIL.
    FailsShortOfQuorum = "fails-short-of-quorum", breaks "F";
    /// Failure reports never expire.
    ReportsNeverExpire = "reports-never-expire", breaks "F";
    /// Writes are accepted while the cluster state is fail.
    ServesWhileFailed = "serves-while-failed", breaks "W";
    /// Slots are rebound to an older epoch.
    RebindsToOlderEpoch = "rebinds-to-older-epoch", breaks "S";
    /// A node ignores the slot claims of others and sends no UPDATE, so the views never agree.
    IgnoresClaims = "ignores-claims", breaks "C";
    /// A replica never asks for votes.
    NeverElects = "never-elects", breaks "L";
    /// A replica skips every hundredth command of the stream.
    SkipsStream = "skips-stream", breaks "D";
    /// A promoted replica starts empty.
    PromotedEmpty = "promoted-empty", breaks "D";
    /// The state file is truncated in place instead of replaced.
    TornStateFile = "torn-state-file", breaks "P";
    /// A replica that hears of a failover from its former master first forgets which slots are moving. If it is promoted
    /// later, clients cannot reach the keys that have moved. Valkey 9 deletes these keys.
    SiblingClosesSlots = "sibling-closes-slot", breaks "D", in WITH_REPLICATED_SETSLOT;
    /// If a master gave slots up and took them again, its replica still considers them free after a failover. When the old
    /// master returns, the new one gives it these slots and deletes their keys.
    DropsReturnedSlots = "redis-12564", breaks "S, C, D", is KeepsUnclaimedMarks, shown by Redis70;
}

impl Engine {
    /// Whether a node of this engine has a bug. `planted` are bugs that the engine does not have, and `fixed` are
    /// bugs of the engine that the node does not have.
    #[must_use]
    #[inline]
    pub fn has_bug(self, bug: Bug, planted: &[Bug], fixed: &[Bug]) -> bool {
        planted.contains(&bug) || bug.engines().contains(&self.line()) && !fixed.contains(&bug)
    }

    /// Whether a node of this engine has a quirk, with planted and fixed bugs as in [`Self::has_bug`].
    #[must_use]
    #[inline]
    pub fn has_with(self, quirk: Quirk, planted: &[Bug], fixed: &[Bug]) -> bool {
        let removes = |bug: &Bug| bug.removes().contains(&quirk);
        let adds = |bug: &Bug| bug.adds().contains(&quirk);
        let comes_with_fix = |bug: &Bug| removes(bug) || bug.fix_needs().contains(&quirk);
        let is_given = fixed.iter().any(comes_with_fix) || planted.iter().any(adds);
        let is_taken = || planted.iter().any(removes) || fixed.iter().any(adds);
        is_given || self.has(quirk) && !is_taken()
    }
}

impl Bug {
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|bug| bug.name() == name)
    }

    /// Whether an engine has it.
    #[must_use]
    pub fn is_in(self, engine: Engine) -> bool {
        let has = |quirk: &Quirk| engine.has(*quirk);
        self.engines().contains(&engine.line())
            || self.adds().iter().any(has)
            || !self.removes().iter().all(has)
    }

    /// Whether a released server had it.
    #[must_use]
    pub const fn was_released(self) -> bool {
        (self as u16) <= Self::LowersSuccessorEpoch as u16
            || !self.engines().is_empty()
            || !self.adds().is_empty()
    }
}
