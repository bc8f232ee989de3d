//! The codes of what logs show. `docs/reference/log-diagnostics.md` explains each.

redrill_reports::codes! {
    QUORUM_LOST = "quorum-lost",
    STALE_REPLICA = "replica-data-too-old",
    AUTH_FAILED = "replica-auth-failed",
    TOO_FEW_VOTES = "too-few-votes",
    NODES_CONF_LOST = "nodes-conf-lost",
    CLUSTER_RESET = "cluster-reset",
    SERVER_CRASHED = "server-crashed",
    SERVER_SHUT_DOWN = "server-shut-down",
    PROCESS_GONE = "process-gone",
    FAILOVER_WITHOUT_CRASH = "failover-without-crash",
    MANUAL_FAILOVER = "failover-on-request",
    STOPPED_ANSWERING = "stopped-answering",
    STATE_WAS_FAIL = "state-was-fail",
    DATA_DISCARDED = "data-discarded",
    SAVE_FAILED = "save-failed",
    LOGGED_EVENT = "logged-event",
    UNKNOWN_WARNING = "unknown-warning",
    UNATTRIBUTED_LINES = "unattributed-lines",
    NOT_IN_LOGS = "not-in-logs",
    DRILL_COMPARISON = "drill-comparison",
}
