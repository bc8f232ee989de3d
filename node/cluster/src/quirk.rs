//! The differences between engines that change a failover, each with the first release of every line that has it.

use crate::engine::{Engine, Release};

/// The release from which a rule exists: `Redis72` is the first one of its line, `Redis70(13)` is 7.0.13.
macro_rules! first {
    ($line:ident) => {
        Release::new(Engine::$line, 0)
    };
    ($line:ident $patch:literal) => {
        Release::new(Engine::$line, $patch)
    };
}

/// Defines the quirks: one entry each, with its documentation, its name in the docs, the first releases that have it,
/// the first releases that do not have it any more, and the upstream change with the function it is in. Redis and Valkey
/// have entries of their own. A line without an entry is like the line before it.
macro_rules! quirks {
    ($(
        $(#[$doc:meta])*
        $quirk:ident = $name:literal,
        since $($since:ident $(($since_patch:literal))?)and+,
        $(until $($until:ident $(($until_patch:literal))?)and+,)?
        $reference:literal;
    )*) => {
        /// A difference from Redis 7.0 that changes a failover.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
        #[non_exhaustive]
        pub enum Quirk {
            $($(#[$doc])* $quirk,)*
        }

        impl Quirk {
            /// Every quirk, roughly from old to new.
            pub const ALL: &'static [Self] = &[$(Self::$quirk),*];

            /// Its name in the docs.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$quirk => $name,)* }
            }

            /// The first releases that have it.
            #[must_use]
            pub const fn since(self) -> &'static [Release] {
                match self { $(Self::$quirk => const { &[$(first!($since $($since_patch)?)),+] },)* }
            }

            /// The first releases that do not have it any more.
            #[must_use]
            pub const fn until(self) -> &'static [Release] {
                match self {
                    $(Self::$quirk => const { &[$($(first!($until $($until_patch)?)),+)?] },)*
                }
            }

            /// The upstream change that made it, and the function it is in.
            #[must_use]
            pub const fn reference(self) -> &'static str {
                match self { $(Self::$quirk => $reference,)* }
            }
        }
    };
}

impl Quirk {
    /// Whether a release has it.
    pub(crate) const fn is_in(self, release: Release) -> bool {
        release.has_reached(self.since()) && !release.has_reached(self.until())
    }
}

quirks! {
    /// The master accepts writes again when a manual failover has ended. Before, they stayed paused for 10 s, also after
    /// the master had become a replica.
    UnpausesAfterFailover = "unpauses-after-failover", since Redis62(8) and Valkey72, "redis#9676, resetManualFailover";
    /// A replica whose master became a replica moves up to the new master when that master claims slots.
    LeavesReplicatedReplica = "leaves-replicated-replica", since Redis70 and Valkey72, "redis#10489, clusterUpdateSlotsConfigWith";
    /// A slot that its owner does not claim any more can be taken under any config epoch. Before, only a master with a
    /// higher one could take it, and nodes could disagree about its owner for good.
    FreesUnclaimedSlots = "frees-unclaimed-slots", since Redis70(13) and Valkey72, "redis#12344, clusterUpdateSlotsConfigWith";
    /// Nodes have a shard id: a replica has that of its master. It travels in pings and is saved in
    /// the state file.
    ShardIds = "shard-ids", since Redis72 and Valkey72, "redis#10536, updateShardId";
    /// `CLUSTER FORGET` spreads with pings, so an operator has to run it on one node only.
    GossipsForget = "gossips-forget", since Redis72 and Valkey72, "redis#10869, clusterProcessPingExtensions";
    /// A master that deletes the keys of slots it lost tells its replicas. Before, they kept these keys, also
    /// after a failover.
    ReplicatesLostSlots = "replicates-lost-slots", since Redis72 and Valkey72, "redis#11084, delKeysInSlot";
    /// A master with an append-only file adds 1 to its replication offset for each write, even if it has never had a
    /// replica. Before, this offset stayed 0.
    CountsUnsentWrites = "counts-unsent-writes", since Redis72 and Valkey72, "redis#11713, replicationFeedSlaves";
    /// `WAIT` is about the last command of its client that has written something. Before, it was about all writes of all
    /// clients up to that client's last command.
    WaitsForOwnWrites = "waits-for-own-writes", since Redis72 and Valkey72, "redis#11713, call";
    /// The only master of a cluster marks a silent node FAIL at once, because no other master could
    /// report it.
    SoleMasterMarksFail = "sole-master-marks-fail", since Redis72(5) and Valkey72(6), "redis#12824, clusterCron";
    /// A turn of the event loop accepts at most 10 clients instead of 1000. After a stall, a client that
    /// has reconnected often is served after the peers that report the new master.
    AcceptsFewClients = "accepts-few-clients", since Redis74 and Valkey80, "redis#12178, connSocketAcceptHandler";
    /// A ping contains nothing about its receiver, so it has more room for others.
    GossipOmitsReceiver = "gossip-omits-receiver", since Redis74 and Valkey80, "redis#13046, clusterSendPing";
    /// If a master says that it is now a replica of its own shard, it keeps its slots in the view of the receiver until
    /// the new master claims them. Before, they had no owner meanwhile.
    DemotedKeepsSlots = "demoted-keeps-slots", since Redis74 and Valkey80, "redis#13055, clusterProcessPacket";
    /// A master that says which node of its shard it now replicates hands its slots to that node in the
    /// view of the receiver, even if that node has not announced its new role yet.
    OldMasterNamesNew = "old-master-names-new", since Redis74 and Valkey90, "redis#13055 and valkey#2301, clusterProcessPacket";
    /// A master sends its replica the stream while it sends the snapshot, and the replica keeps it in memory
    /// (`repl-rdb-channel`, in Valkey `dual-channel-replication-enabled`). Before, the master kept the stream, and
    /// disconnected the replica if it became too long.
    StreamsDuringCopy = "streams-during-copy", since Redis80 and Valkey80, "redis#13732 and valkey#60, replicationSetupSlaveForFullResync";
    /// A replica that deletes its old data for a full copy still answers clients and peers.
    AnswersWhileDeleting = "answers-while-deleting", since Redis80, "redis#13495, replicationEmptyDbCallback";
    /// A master sends a `PING` only if its replicas got nothing else for `repl-ping-replica-period`.
    PingsIdleReplicas = "pings-idle-replicas", since Redis80, "redis#13790, replicationCron";
    /// Replicas with equal offsets rank by node id, so that they do not ask for votes at the same
    /// time.
    RankTieByNodeId = "rank-tie-by-node-id", since Valkey80, "valkey#762, clusterGetReplicaRank";
    /// A replica asks for votes earlier if its rank improves while it waits. Before, the delay
    /// could only grow.
    RankMayImprove = "rank-may-improve", since Valkey80, "valkey#762, clusterHandleReplicaFailover";
    /// A replica that gets another master gives up its election. So its old votes are not counted
    /// again (redis-8752), and the next failover does not wait for the retry time of the last one.
    NewMasterResetsElection = "new-master-resets-election", since Valkey80, "valkey#782, clusterSetPrimary";
    /// The replicas of a master without slots fail over too.
    EmptyShardFailsOver = "empty-shard-fails-over", since Valkey80, "valkey#445, clusterHandleReplicaFailover";
    /// A master without slots neither reports failures nor counts itself when it marks a node FAIL.
    OnlyVotersMarkFail = "only-voters-mark-fail", since Valkey72(6), "valkey#634, markNodeAsFailingIfNeeded";
    /// A node's config epoch is adopted from its messages only if it is a master. And only a master gets an UPDATE if its
    /// ping has old slots.
    EpochFromMastersOnly = "epoch-from-masters-only", since Valkey80, "valkey#754, clusterProcessPacket";
    /// `CLUSTER SETSLOT` runs on the replicas before it runs on the master, which waits for them
    /// for 2 s or for `TIMEOUT`.
    ReplicatesSetSlot = "replicates-setslot", since Valkey80, "valkey#445 and valkey#981, clusterCommandSetSlot";
    /// A full resync carries the slots that are moving.
    SyncsOpenSlots = "syncs-open-slots", since Valkey80, "valkey#586, clusterEncodeOpenSlotsAuxField";
    /// After a failover, both ends of a moving slot find each other again, and a master that missed
    /// the end of a migration makes up for it.
    MendsOpenSlots = "mends-open-slots", since Valkey80, "valkey#445, clusterUpdateSlotsConfigWith";
    /// A master that starts with keys of slots that belong to another node deletes them. Before, it offered to import
    /// these slots.
    DeletesForeignKeys = "deletes-foreign-keys", since Redis84 and Valkey80, "valkey#445 and redis#14414, verifyClusterConfigWithData";
    /// A replica redirects its readers with ASK and TRYAGAIN, as its master does.
    ReplicasAsk = "replicas-ask", since Valkey80, "valkey#495, getNodeByQuery";
    /// A transaction with a shard channel is routed like a command with one, so a replica serves it.
    QueuesShardChannels = "queues-shard-channels", since Redis72(7) and Valkey80, "redis#13276 and valkey#13, getNodeByQuery";
    /// A replica whose master became a replica follows the new master as soon as any replica announces
    /// it, even if that master claims no slots.
    FollowsNewMasterOfMaster = "follows-new-master-of-master", since Valkey80, "valkey#944, clusterProcessPacket";
    /// A voter that refuses a candidate because of an old slot epoch tells it about the owner of the slot.
    RefusalSendsUpdate = "refusal-sends-update", since Valkey72(10) and Valkey80(5) and Valkey81(2), "valkey#2178, clusterSendFailoverAuthIfNeeded";
    /// A replica that moves to another shard announces offset 0 until it has the data of its new master.
    /// Before, it announced the offset of its old data, and could get a better rank than its siblings.
    ForgetsOldOffset = "forgets-old-offset", since Valkey80, "valkey#885 and valkey#944, replicationSetPrimary";
    /// `CLUSTER REPLICATE` with the present master does nothing. Before, the replica connected again.
    KeepsSameMaster = "keeps-same-master", since Valkey80, "valkey#884, clusterCommandSpecial";
    /// A node sends a MEET on every new connection until the peer answers. Before, a lost MEET was not repeated.
    RepeatsMeet = "repeats-meet", since Valkey72(6), "valkey#461, clusterLinkConnectHandler";
    /// A replica copies from the new address of its master also if it learned the address from another node.
    FollowsGossipedAddress = "follows-gossiped-address", since Valkey72(7), "valkey#965, clusterProcessGossipSection";
    /// A master's message that it is a replica is ignored if the master that it names has a newer config epoch.
    IgnoresStaleDemotion = "ignores-stale-demotion", since Valkey80(3) and Valkey81(1), "valkey#1777, clusterProcessPacket";
    /// A node that changes its role, its config epoch or its slots announces this to all peers at once. Before, only a
    /// promoted replica did. The others learned of a former master by its next ping, and refused to vote for it.
    AnnouncesChanges = "announces-changes", since Redis86 and Valkey81, "valkey#1295, valkey#1813 and redis#14504, clusterBeforeSleep";
    /// The failure reports of a master end when it becomes a replica.
    DemotedReportsEnd = "demoted-reports-end", since Valkey81, until Valkey90, "valkey#1184, clusterNodeCleanupFailureReports";
    /// A failure report also ends if its sender, which is no master with slots any more, says that the node is fine.
    AnybodyEndsReports = "anybody-ends-reports", since Valkey81, "valkey#1184, clusterProcessGossipSection";
    /// A candidate that hears another master announce the epoch of its election, or a higher one,
    /// starts the next election at once instead of waiting for the retry time.
    ClaimResetsElection = "claim-resets-election", since Valkey80(5), "valkey#1009 and valkey#1339, clusterProcessPacket";
    /// Each failed master with a smaller shard id delays an election by another half second, so
    /// that the elections of several shards do not share an epoch.
    FailedMasterRank = "failed-master-rank", since Valkey81, "valkey#1018, clusterGetFailedPrimaryRank";
    /// A master may vote again for the replicas of the same master within two node-timeouts.
    NoVoteGuard = "no-vote-guard", since Valkey81, "valkey#1305 and valkey#1356, clusterSendFailoverAuthIfNeeded";
    /// A node whose address belongs to another node by now is FAIL at once. Before, it was never suspected, so no
    /// replica replaced a master that had come back without its files.
    LostAddressMeansFail = "lost-address-means-fail", since Valkey81, "valkey#1191, clusterProcessPacket";
    /// A node sends a MEET to peers that have no connection to it. So a node that was reset joins its old cluster again.
    MeetsStrangers = "meets-strangers", since Valkey81, "valkey#1307, clusterNodeCronHandleReconnect";
    /// A replica does not set `TCP_NODELAY` on the connection to its master, so Nagle's algorithm delays its acknowledgements.
    DelaysAcks = "delays-acks", since Valkey81, "valkey#1706, createClient";
    /// A manual failover that may start resets an election that is running or has expired.
    ManualFailoverResetsElection = "manual-failover-resets-election", since Valkey80(5), "valkey#1274, manualFailoverCanStart";
    /// A master that suspects a peer compares the failure reports with the quorum at once. For two
    /// seconds after a start it has not counted the masters, so its own opinion is enough.
    SuspicionMarksFail = "suspicion-marks-fail", since Valkey81, "valkey#1061, clusterCron";
    /// The delay of an election is a thirtieth of the node-timeout, at most 500 ms. The random part
    /// and the delays for ranks scale with it.
    DelayScalesWithTimeout = "delay-scales-with-timeout", since Valkey90, "valkey#2449, clusterHandleReplicaFailover";
    /// A replica that receives a FAIL message about its master schedules its election at the end of
    /// the turn instead of at its next cron.
    FailStartsElection = "fail-starts-election", since Valkey90, "valkey#2209, clusterProcessPacket";
    /// A node tries to reconnect to a peer only every 20th of the node-timeout, if that peer has no connection to it
    /// either. Without a connection it sends no ping, so it does not count how long the peer is silent.
    ReconnectsRarely = "reconnects-rarely", since Valkey90, "valkey#2154, clusterNodeCronHandleReconnect";
    /// A turn of the event loop accepts at most 10 connections of other nodes instead of 1000.
    AcceptsFewPeers = "accepts-few-peers", since Valkey90, "valkey#2009, clusterAcceptHandler";
    /// A replica that moves to another master by itself announces this to all peers at once.
    AnnouncesMigration = "announces-migration", since Redis86 and Valkey90, "valkey#1677 and redis#14504, clusterHandleReplicaMigration";
    /// Failure reports have a resolution of one second, so they live up to one second longer.
    ReportsRoundUp = "reports-round-up", since Valkey90, "valkey#2277, clusterNodeAddFailureReport";
    /// Failure reports about a node that is already FAIL are not counted.
    FailedNeedNoReports = "failed-need-no-reports", since Valkey90, "valkey#2434, clusterNodeAddFailureReport";
    /// The pong time that others report about a node counts only if this node does not suspect it.
    GossipedPongNeedsHealth = "gossiped-pong-needs-health", since Valkey90, "valkey#2512, clusterProcessGossipSection";
    /// A replica that is promoted deletes the keys of slots that belong to another shard.
    PromotedDeletesForeignKeys = "promoted-deletes-foreign-keys", since Valkey90, "valkey#1949, clusterFailoverReplaceYourPrimary";
    /// A replica that is reset leaves its shard, also if it keeps its id.
    ResetLeavesShard = "reset-leaves-shard", since Valkey90, "valkey#2283, clusterReset";
    /// A master that shuts down can hand its slots over to a replica first (`shutdown-on-sigterm failover`).
    FailsOverOnShutdown = "fails-over-on-shutdown", since Valkey90, "valkey#2292, clusterHandleServerShutdown";
    /// A thread writes a full copy to the disk of the replica, which loads it only at its next `replicationCron`.
    LoadsCopyAtCron = "loads-copy-at-cron", since Valkey90, "valkey#1784, handleBioThreadFinishedRDBDownload";
    /// `CLUSTER MIGRATESLOTS` copies slots to another master, which then takes all of them at once.
    MigratesSlotsAtOnce = "migrates-slots-at-once", since Valkey90, "valkey#1949, proceedWithSlotMigration";
    /// `CLUSTER MIGRATION IMPORT` copies slots from another master and takes all of them at once. If that fails,
    /// the master tries again, also with a new owner of the slots.
    ImportsSlotsAtOnce = "imports-slots-at-once", since Redis84, "redis#14414, asmStartImportTask";
    /// A full resync has a format that the replica can read, if that is Valkey too. Before, a replica of an
    /// older version could only resync partially.
    SnapshotFitsReplica = "snapshot-fits-replica", since Valkey91, "valkey#2735, replicaRdbVersion";
    /// A message in which a master says that it is a replica is ignored if it is older than its promotion. After a
    /// partition, TCP still delivers such messages.
    IgnoresLateDemotion = "ignores-late-demotion", since Valkey91, "valkey#2811, clusterProcessPacket";
    /// A master refuses to vote during the first two seconds after its start.
    StartedMasterDoesNotVote = "started-master-does-not-vote", since Valkey91, "valkey#1032, clusterSendFailoverAuthIfNeeded";
    /// A master without writes sends a PING to its first replica at once, not after `repl-ping-replica-period`. So the
    /// replica has an offset, and appears in `CLUSTER SLOTS`.
    PingsNewReplica = "pings-new-replica", since Valkey91, "valkey#3606, replicaStartCommandStream";
    /// A replica that cannot read the format of a snapshot keeps its old data. Before, it had deleted them
    /// already.
    ChecksSnapshotFirst = "checks-snapshot-first", since Valkey91, "valkey#2600, rdbLoadRioWithLoadingCtx";
    /// A replica that certainly has the best data requests votes without a delay: it has the best rank,
    /// and all replicas of its master know that the master failed.
    BestReplicaDoesNotWait = "best-replica-does-not-wait", since Valkey91, "valkey#2227, clusterHandleReplicaFailover";
    /// A slot that its owner did not claim stays free for anybody if it gets another owner by a promotion or a command.
    /// Only a claim removes the mark.
    KeepsUnclaimedMarks = "keeps-unclaimed-marks", since Redis70(13), until Redis72(4), "redis#12344 and redis#12564, clusterDelSlot";
}
