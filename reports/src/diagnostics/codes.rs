//! The names of diagnostics. Users' programs match on them, so a released code keeps its name and meaning.

use std::borrow::Cow;
use std::fmt;

use serde::{Deserialize, Serialize};

/// It is text instead of an enum, so that a saved result with the codes of a later release opens.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Code(Cow<'static, str>);

impl Code {
    /// Only for [`codes!`](crate::codes), whose list a test compares with the manual.
    #[must_use]
    pub const fn new(name: &'static str) -> Self {
        Self(Cow::Borrowed(name))
    }
}

impl fmt::Display for Code {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.0)
    }
}

/// Defines a constant for each code, and `ALL` with their names.
#[macro_export]
macro_rules! codes {
    ($($constant:ident = $name:literal,)*) => {
        $(pub const $constant: $crate::diagnostics::Code = $crate::diagnostics::Code::new($name);)*

        pub const ALL: &[&str] = &[$($name),*];
    };
}

codes! {
    NO_QUORUM = "no-quorum",
    MASTER_DOWN = "master-down",
    ALL_STOPPED = "all-stopped",
    OLDER_THAN_REPLICA = "older-than-replica",
    MASTER_HANGS = "master-hangs",
    ADDRESS_REUSED = "address-reused",
    SLOTS_WITHOUT_OWNER = "slots-without-owner",
    NODES_DISAGREE = "nodes-disagree",
    CLUSTER_STATE_FAIL = "cluster-state-fail",
    CLUSTER_DOWN = "cluster-down",
    NODE_DOWN = "node-down",
    NODE_SILENT = "node-silent",
    REPLICA_NOT_IN_SYNC = "replica-not-in-sync",
    REPLICA_WITHOUT_MASTER = "replica-without-master",
    MISSING_MASTERAUTH = "missing-masterauth",
    OPEN_SLOTS = "open-slots",
    NODE_NOT_JOINED = "node-not-joined",
    NODE_BUSY = "node-busy",
    REPLICA_HAS_MORE_KEYS = "replica-has-more-keys",
    RESTARTED_EMPTY = "master-restarted-empty",
    WRITES_PAUSED = "writes-paused",
    NODE_LOADING = "node-loading",
    SAVE_FAILS = "save-fails",
    MEMORY_FULL = "memory-full",
    ONE_HOST = "one-host",
    SHARD_ON_ONE_HOST = "shard-on-one-host",
    SHARD_IN_ONE_ZONE = "shard-in-one-zone",
    MAJORITY_ON_ONE_HOST = "majority-on-one-host",
    MAJORITY_IN_ONE_ZONE = "majority-in-one-zone",
    TOO_FEW_MASTERS = "too-few-masters",
    NO_REPLICA = "no-replica",
    FAILOVER_DISABLED = "failover-disabled",
    LOW_NODE_TIMEOUT = "low-node-timeout",
    MIN_REPLICAS = "min-replicas",
    FILES_NOT_KEPT = "files-not-kept",
    NO_APPEND_ONLY_FILE = "no-append-only-file",
    NO_FSYNC = "no-fsync",
    RESTART_CHANGES_SETTING = "restart-changes-setting",
    PROBE_STOPS_NODE = "probe-stops-node",
    NO_HANDOVER = "no-handover",
    NEVER_ENDS = "never-ends",
    OTHER_HARM = "other-harm",
    BROKEN_INVARIANT = "broken-invariant",
    LIMIT_MISSED = "limit-missed",
    ROLES_DRIFT = "roles-drift",
    ALL_PODS_MOVE = "all-pods-move",
    PLAN_HAS_PRICE = "plan-has-price",
    NOT_MEASURED = "not-measured",
    LIMIT_UNKNOWN = "limit-unknown",
    UNKNOWN_FACT = "unknown-fact",
    UNKNOWN_LOGIN = "unknown-login",
    SOURCES_DISAGREE = "sources-disagree",
    INCOMPLETE_LIST = "incomplete-list",
    UNREAD_INPUT = "unread-input",
    UNKNOWN_SERVER = "unknown-server",
    POD_SETUP = "pod-setup",
    UPGRADE_UNSAFE = "upgrade-unsafe",
    UPGRADE_ORDER = "upgrade-order",
    NO_ROLLBACK = "no-rollback",
    UPGRADE_ADDS_BUG = "upgrade-adds-bug",
}
