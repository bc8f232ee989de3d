//! The lines that we have looked at, and that explain no failure. All other warnings are shown.

use super::phrases::{fits, without_channel};

/// Ask [`super::phrases::Known::read`] first: some patterns also fit lines that mean something.
#[must_use]
pub fn is_unimportant(line: &[u8]) -> bool {
    let lists = [ROUTINE, REPEATING, NOT_IN_CLUSTERS, OF_TESTS, OF_CRASHES];
    lists.iter().any(|it| fits(without_channel(line), it))
}

/// Steps of something that goes well.
const ROUTINE: &[&str] = &[
    // Start and end
    "Configuration loaded",
    "Warning: no config file specified",
    "WARNING: * does not require authentication",
    "WARNING supervised by",
    "Server started",
    "Increased maximum number of open files",
    "Saving the cluster configuration file",
    "Skipping unknown cluster config variable",
    "CONFIG REWRITE executed with success",
    // The cluster bus
    "Successfully completed handshake",
    "Closing cluster link due to failure to retrieve IP",
    "Closing link even though we received a MEET",
    "Error converting peer IP",
    "Freeing outbound link to node",
    "Discarding UPDATE message about myself",
    "Ignore stale message from",
    "configEpoch set to ",
    "New configEpoch set to ",
    "Node * has a different shard id",
    "Shard id * diverges from existing",
    // Elections
    "All * replication stream processed",
    "Received replication offset for paused",
    "Replica rank updated",
    "Slave rank updated",
    "Failed primary rank updated",
    "Myself become the best ranked replica",
    "This is the best ranked replica",
    // Replication, on the master
    "Replica * asks for synchronization",
    "Slave * asks for synchronization",
    "Replica * is capable of",
    "Full resync requested by",
    "Partial resynchronization not accepted: Runid",
    "Can't attach the * to the current BGSAVE",
    "Current BGSAVE has socket target",
    "Delay next BGSAVE",
    "No BGSAVE in progress",
    "Waiting for * BGSAVE",
    "Starting BGSAVE for SYNC",
    "Starting to deliver RDB and",
    "Sending to replica * RDB end offset",
    "Diskless rdb transfer, done reading",
    "Streamed RDB transfer with",
    "RDB transfer completed",
    "Close the connection with replica",
    "Synchronization with * succeeded",
    "Replication backlog freed",
    "Removing the RDB file",
    "Dual channel capability ignored",
    // Replication, on the replica
    "(Non critical) ",
    "MASTER <-> ",
    "PRIMARY <-> ",
    "Primary <-> ",
    "Non blocking connect for SYNC",
    "Before turning into a ",
    "Caching the disconnected",
    "Discarding previously cached",
    "Partial resynchronization not possible",
    "PSYNC is not possible, initialize",
    "Retrying with SYNC",
    "Primary does not understand REPLCONF",
    "Server does not support sync with offset",
    "Starting to receive RDB",
    "Replica main thread creating",
    "Replica main thread detected RDB download completion",
    "Done downloading RDB",
    "Replica is about to load the RDB",
    "Loading the RDB and finalizing",
    "Skipping diskless-load",
    "After loading RDB, replica will",
    "Successfully streamed ",
    "Restarting AOF after becoming",
    // Atomic slot migration
    "Import task ",
    "Migrate task ",
    "Slot migration ",
    "Active trim ",
    "Background trim started",
    "Cancelling all active trim",
    "Trim job is deferred",
    "Unblocking master client after",
    "BGSAVE for slots snapshot",
    "Background SLOT MIGRATION * with success",
    "Beginning snapshot of slot migration",
    "CLUSTER SYNCSLOTS STREAM-EOF received",
    "Cleaning slot migration log",
    "Connecting slot migration",
    "Killing running slot migration child",
    "Pausing writes * slot migration",
    "RDB channel ",
    "Source node replied to",
    "Started child process * slot migration",
    "Starting to stream accumulated buffer",
    "Streamed slots snapshot",
    "Successfully authenticated slot migration",
    "The applied offset lag",
];

/// They accompany a line that we understand, and add nothing to it.
const REPEATING: &[&str] = &[
    "A failover occurred in migration",
    "Failover occurred in migration",
    "Reconfiguring node * as primary",
    "Mismatch in topology information",
    "Processing UPDATE message",
    "Moving myself to a new shard",
    "Node * is no longer * of shard",
    "Node * is now part of shard",
    "Slot * is migrated from node",
    "Slot * is no longer being",
    "Aborting * channel sync",
    "Error downloading RDB",
    "Main thread asked to abort the save",
    "Replica main thread detected RDB download failure",
    "Latest backlog is",
    "hide-user-data-from-log is on",
    // The second connection of a full copy always ends.
    "Connection with replica (",
];

/// A node of a cluster refuses the commands that lead to these.
const NOT_IN_CLUSTERS: &[&str] = &[
    "FAILOVER requested to",
    "FAILOVER to ",
    "Failover request received for replid",
    "Failover target * is synced",
    "MASTER MODE enabled",
    "PRIMARY MODE enabled",
    "REPLICAOF ",
    "SLAVE OF ",
];

/// Only `DEBUG` commands and settings lead to these.
const OF_TESTS: &[&str] = &[
    "Dropping packet * debug drop filter",
    "Closing link for matching packet type",
    "generated_response: ",
    "ASM fail point",
    "ASM manager is not initialized",
    "ASM trim method was set",
];

/// The frame of a crash report, before the line with the cause.
const OF_CRASHES: &[&str] = &["=== ", "------", "!!! Software Failure"];
