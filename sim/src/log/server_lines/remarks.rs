//! The lines that may explain a failure, but from which nothing else follows. Reports name their kind, and quote them.

use super::phrases::fits;

/// The kind of such a line.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Remark {
    /// A line of the level `warning` that is neither understood nor unimportant.
    UnknownWarning,

    // -- the cluster bus
    OwnAddress,
    /// `CLUSTER MEET`
    Meets,
    BadPacket,
    LinkOverflows,
    HandshakeTimedOut,
    /// A peer does not connect to it.
    NoInboundLink,
    UnknownSender,

    // -- roles and slots
    /// Why the cluster state is fail.
    SlotNotServed,
    /// `CLUSTER FORGET`
    Forget,
    /// `CLUSTER REPLICATE NO ONE`
    Detached,
    /// `CLUSTER RESET`
    Reset,
    DuplicateId,
    EpochCollision,
    ElectionReset,
    HandsOver,
    CannotHandOver,
    LostLastSlot,
    ForeignKeys,
    DeletesKeys,
    MigrationBegins,
    MigrationDone,
    MigrationFails,
    MigrationMayLoseWrites,

    // -- replication
    /// As a replica, it could not agree with its master on how to continue.
    HandshakeFails,
    BufferFull,
    CannotEnableAof,
    CannotSendCopy,
    ReplicaTimedOut,
    ReplicaIsAhead,
}

impl Remark {
    pub(super) fn of(line: &[u8]) -> Option<Self> {
        let mut kinds = PATTERNS.iter();
        kinds.find_map(|(patterns, remark)| fits(line, patterns).then_some(*remark))
    }
}

const PATTERNS: &[(&[&str], Remark)] = &[
    (&["IP address for this node updated"], Remark::OwnAddress),
    (&["Cluster meet "], Remark::Meets),
    (
        &[
            "Bad message length or signature",
            "Received a * without proper padding",
            "Received invalid ",
            "Received unknown extension type",
            "Received unknown packet type",
            "Received gossip about a node with invalid ID",
            "Node * nodes with invalid IDs",
            "Unknown node gossiped",
            "Packet of type * does not support light",
            "Closing link for node * lightweight message",
        ],
        Remark::BadPacket,
    ),
    (&["Freeing cluster link"], Remark::LinkOverflows),
    (&["Clusterbus handshake timeout"], Remark::HandshakeTimedOut),
    (&["Sending MEET packet to node"], Remark::NoInboundLink),
    (
        &["Ignoring FAIL message from unknown"],
        Remark::UnknownSender,
    ),
    (&["Cluster is currently down"], Remark::SlotNotServed),
    (&["Cluster forget "], Remark::Forget),
    (&["Stop replication and turning myself"], Remark::Detached),
    (&["Cluster reset "], Remark::Reset),
    (&["Duplicate nodeid detected"], Remark::DuplicateId),
    (&["configEpoch collision with"], Remark::EpochCollision),
    (&["Failover election in progress"], Remark::ElectionReset),
    (&["Perform auto failover to"], Remark::HandsOver),
    (
        &["Unable to find a replica to perform"],
        Remark::CannotHandOver,
    ),
    (
        &["Lost my last slot", "My last slot was migrated"],
        Remark::LostLastSlot,
    ),
    (
        &[
            "Deleting keys in dirty slot",
            "I am importing keys * Deleting keys",
            "I have keys for slot * Deleting keys",
            "Detected keys in slots that do not belong",
        ],
        Remark::DeletesKeys,
    ),
    (&["I have keys for "], Remark::ForeignKeys),
    (
        &[
            "Import task * started for slots",
            "Migrate task * started for slots",
            "New slot import job created",
            "Slot migration initiated",
        ],
        Remark::MigrationBegins,
    ),
    (
        &[
            "Import task * completed for slots",
            "Migrate task * completed for slots",
            "Slot migration * completed successfully",
            "Slot migration * now owned by target",
        ],
        Remark::MigrationDone,
    ),
    (&["Write loss risk!"], Remark::MigrationMayLoseWrites),
    (
        &[
            "Import task * failed",
            "Migrate task * failed",
            "ASM config update failed",
            "Can not start import task",
            "Error sending CLUSTER SYNCSLOTS",
            "Unexpected CLUSTER SYNCSLOTS",
            "CLUSTER SYNCSLOTS ACK * is less than",
            "Failed to send command to source node",
            "Source node did not respond",
            "Unable to connect to the source node",
            "Background SLOT MIGRATION transfer error",
            "Background SLOT MIGRATION * by signal",
            "Can't begin slot migration",
            "Can't store slot migrations",
            "Canceled all in progress slot migrations",
            "Child process failed to snapshot slot",
            "Received *SYNCSLOTS",
            "Slot migration * connection lost",
            "Slot migration * no longer all owned",
            "Slot migration * failed",
            "Slot migration * timed out",
            "Slot migration * not found in cluster",
            "Slot migration*error sending",
            "Timing out slot migration",
            "Write error sending slot migration",
        ],
        Remark::MigrationFails,
    ),
    (
        &[
            "Error reply to PING from",
            "Master did not re",
            "Primary did not re",
            "Master is currently unable to PSYNC",
            "Primary is currently unable to PSYNC",
            "Master does not support PSYNC",
            "Primary does not support PSYNC",
            "Master replied with wrong",
            "Primary replied with wrong",
            "Master replied error to replconf",
            "Primary rejected REPLCONF",
            "Unable to send PSYNC",
            "Unexpected reply to PSYNC",
            "Received unexpected psync reply",
            "Received unexpected $ENDOFF",
            "Sending command to * handshake",
            "Error sending * handshake",
            "I/O error writing to",
            "Error condition on socket for * channel",
            "Error resurrecting the cached",
            "Error while setting readable handler",
            "Can't create readable event for",
            "Can't set read handler for main",
            "Can't clear main connection handler",
            "syncWith*state machine error",
        ],
        Remark::HandshakeFails,
    ),
    (
        &["Replication buffer limit", "Slots sync buffer limit"],
        Remark::BufferFull,
    ),
    (&["Failed enabling the AOF after"], Remark::CannotEnableAof),
    (
        &[
            "BGSAVE for replication",
            "SYNC failed. ",
            "Read error sending DB to",
            "Write error sending DB to",
            "Write error sending RDB preamble",
            "Diskless rdb transfer, * error sending",
            "Diskless rdb transfer, last replica dropped",
            "Background saving, * last replica dropped",
            "Background transfer error",
            "Failed to lseek the RDB file",
            "Starting to deliver RDB * no associated main",
            "Unable to register writable event for",
        ],
        Remark::CannotSendCopy,
    ),
    (&["Disconnecting timedout "], Remark::ReplicaTimedOut),
    (
        &[
            "Warning: * tried to PSYNC with an offset",
            "Replica * with a wrong offset",
        ],
        Remark::ReplicaIsAhead,
    ),
];
