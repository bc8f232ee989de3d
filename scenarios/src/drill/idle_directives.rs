//! Whether a run can do without a directive: one that the built-in nodes do not implement, or that a real server does not get.
//!
//! We list those that change no outage and no loss in a real cluster either, and distrust all others. An entry is the start
//! of a name.

use std::collections::BTreeSet;

use redrill_node::Config;
use redrill_sim::scenario::caveat::{Bearing, CaveatKind};
use redrill_sim::scenario::{Scenario, StepAction};

use super::Diagnostic;

const LOGS: &str = "acllog- always-show-logo cluster-compatibility-sample-ratio cluster-slot-stats- commandlog- crash- \
    hide-user-data-from-log ignore-warnings key-memory-histograms latency- log proc-title- set-proc-title slowlog- syslog-";

/// A drill states what takes time, with a `stall` or a slow processor.
const SPEED_AND_MEMORY: &str = "active aof-rewrite-incremental-fsync array- disable-thp dynamic-hz hash- hll- io-threads \
    jemalloc- lazyfree- list- loading-process- lookahead max-new- maxmemory-eviction-tenacity prefetch- \
    rdb-save-incremental-fsync rdbchecksum rdbcompression sanitize-dump-payload set-max- stream- tracking- vset- zset-max-";

/// The simulation has its own files, addresses and processes.
const HOST: &str = "aof-timestamp-enabled appenddirname appendfilename availability-zone bind cluster-announce- daemonize \
    dbfilename dir mptcp oom-score- pidfile protected-mode rdma- repl-mptcp socket-mark-id supervised tcp-keepalive tls- \
    unixsocket";

/// No node of a cluster reads `replica-priority`. The others are about commands that fail by themselves if they depend on them.
const OTHER: &str = "acl-pubsub-default cluster-databases databases enable- extended-redis-compatibility locale-collate \
    replica-priority";

pub(crate) fn can_change_result(name: &str) -> bool {
    let lists = [LOGS, SPEED_AND_MEMORY, HOST, OTHER].into_iter();
    let mut harmless = lists.flat_map(str::split_whitespace);
    !harmless.any(|start| name.starts_with(start))
}

/// Of the warning that a run lacks this directive.
pub(crate) fn bearing(name: &str) -> Bearing {
    if can_change_result(name) {
        Bearing::Weakens(CaveatKind::IgnoredSettings)
    } else {
        Bearing::Describes
    }
}

/// Warns of the directives that steps set, and that the built-in nodes only store.
pub(super) fn of_steps(scenario: &Scenario) -> Vec<Diagnostic> {
    let settings = scenario.actions().flat_map(StepAction::settings);
    let directives = settings.filter_map(|(name, _)| Config::directive(&name));
    let idle = directives.filter(|directive| !directive.acts && can_change_result(directive.name));
    let names: BTreeSet<&str> = idle.map(|directive| directive.name).collect();
    let warning = |name| {
        let message = format!("a step sets `{name}`, which has no effect on the built-in nodes");
        Diagnostic::warning_without_position(bearing(name), message, "run with --server PATH")
    };
    names.into_iter().map(warning).collect()
}
