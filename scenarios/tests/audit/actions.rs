//! What steps and the weather do. Every list begins with its simplest entry, because shrinking moves there.

use std::ops::RangeInclusive;

/// The slots of `move-slots` and `DELSLOTSRANGE` below. They belong to `m1` at the start.
pub(crate) const MOVED_SLOTS: RangeInclusive<u16> = 0..=200;
pub(crate) const DELETED_SLOTS: RangeInclusive<u16> = 0..=1500;

// In an action, `$M` is a master at the start, `$R` its replica, and `$N` the next master. `$FOR`
// is the length, `;` ends a line, and what follows `|` is a second step that undoes the first.

pub(crate) const MASTER_FAULTS: &[&str] = &[
    "crash = '$M'; restart-after = $FOR",
    "stall = '$M'; for = $FOR",
    "stall = '$M'; how = 'sigstop'; for = $FOR",
    "crash = '$M'; how = 'power-off'; restart-after = $FOR",
    "crash = '$M'; how = 'shutdown'; restart-after = $FOR",
    "crash = 'master-of:slot:0'; restart-after = $FOR",
    "stall = 'master-of:slot:0'; for = $FOR",
    "cut = '$M'; for = $FOR",
    "partition = [['$M', 'c1'], 'rest']; for = $FOR",
];

pub(crate) const OTHER_FAULTS: &[&str] = &[
    "crash = '$R'; restart-after = $FOR",
    "crash = ['$M', '$R']; restart-after = $FOR",
    "crash = 'zone:a'; how = 'power-off'; restart-after = $FOR",
    "crash = '$M'; returns = 'never'",
    "crash = '$M'; address = 'new'; restart-after = $FOR",
    "crash = '$M'; disk = 'empty'; restart-after = $FOR",
    "restart = '$M'",
    "restart = '$R'; disk = 'empty'",
    "restart = '$R'; engine = 'redis-8.8'",
    "restart = '$R'; address = 'new'",
    "restart = 'each'; each = 'replicas'",
    "stall = 'each'; each = 'masters'; for = $FOR",
    "crash = '$M'; how = 'kill'; disk = 'keep'; restart-after = $FOR",
    "crash = '$M'; disk = 'lose-unsynced'; restart-after = $FOR",
    "crash = '$R'; engine = 'valkey-9.1'; restart-after = $FOR",
    "crash = 'one:master'; restart-after = $FOR",
    "crash = 'replica-of:$M'; restart-after = $FOR",
    "stall = '1/2:replicas'; how = 'debug-sleep'; for = $FOR",
    "partition = ['$M', 'rest']; port = 'bus'; for = $FOR",
    "mtu = { from = '$M', to = 'all', bytes = 1400 }; for = $FOR",
    "degrade = { between = ['$M', 'clients'], delay = '+300ms' }; port = 'client'; for = $FOR",
    "stall = ['$M', '$N']; for = $FOR",
    "stall = '$R'; for = $FOR",
    "cut = 'clients'; for = $FOR",
    "cut = 'c1'; for = $FOR",
    "cut = 'minority'; for = $FOR",
    "cut = '$M'; port = 'bus'; for = $FOR",
    "cut = '$M'; port = 'client'; for = $FOR",
    "partition = [['$M', '$R'], 'rest']; for = $FOR",
    "partition = [['$M', '$R', 'c1'], 'rest']; for = $FOR",
    "partition = ['$M', '$R']; for = $FOR",
    "partition = ['m1', ['m2', 'm3']]; for = $FOR",
    "partition = ['zone:b', 'rest']; for = $FOR",
    "block = { from = 'm1', to = ['m2', 'm3', '$R'] }; for = $FOR",
    "block = { from = 'all', to = '$M' }; port = 'bus'; for = $FOR",
    "block = { from = 'clients', to = '$M' }; for = $FOR",
    "degrade = { between = ['$M', 'all'], loss = 0.3, delay = '+40ms' }; for = $FOR",
    "degrade = { from = '$M', to = 'all', delay = '+1500ms' }; for = $FOR",
    "mtu = { between = ['$M', 'all'], bytes = 1400 }; for = $FOR",
    "overload = { node = '$M', steal = '95%' }; for = $FOR",
    "clock = { node = '$M', jump = '+3s' }",
    "clock = { node = '$R', jump = '-3s' }",
    "slow-disk = { node = '$M', fsync = '700ms' }; for = $FOR",
    "fill-disk = '$M'; for = $FOR",
    "hang-disk = '$M'; for = $FOR",
    "resync = '$R'",
    "load = { factor = 0 }; for = $FOR",
    "load = { factor = 2 }; for = $FOR",
];

pub(crate) const OPERATOR_STEPS: &[&str] = &[
    "on = '$R'; run = 'CLUSTER FAILOVER'",
    "on = '$R'; run = 'CLUSTER FAILOVER FORCE'",
    "on = '$R'; run = 'CLUSTER FAILOVER TAKEOVER'",
    "on = '$R'; run = 'CLUSTER REPLICATE {id:$N}'",
    "on = '$N'; run = 'CLUSTER FORGET {id:$M}'",
    "on = '$M'; run = 'CLIENT PAUSE 2500 WRITE'",
    "on = '$M'; run = 'DEBUG SLEEP 3'",
    "on = '$M'; run = 'FLUSHALL'",
    "on = '$M'; run = 'CONFIG SET maxmemory 1' | on = '$M'; run = 'CONFIG SET maxmemory 0'",
    "on = '$M'; run = 'CONFIG SET min-replicas-to-write 3' \
     | on = '$M'; run = 'CONFIG SET min-replicas-to-write 0'",
    "on = 'all'; run = 'CONFIG SET cluster-node-timeout 1500'",
    "on = 'm1'; run = 'CLUSTER DELSLOTSRANGE 0 1500' \
     | on = 'm1'; run = 'CLUSTER ADDSLOTSRANGE 0 1500'",
    "move-slots = { slots = '0-200', from = 'm1', to = 'm2' }",
    "move-slots = { slots = '0-200', from = 'm1', to = 'm2' } \
     | move-slots = { slots = '0-200', from = 'm2', to = 'm1' }",
    "move-slots = { slots = '0-200', from = 'm1', to = 'm2' } | crash = 'm2'; restart-after = '300ms'",
    "on = '$M'; session = \"PING\\nINFO\"",
    "on = '$R'; poll = 'INFO replication'; until = 'role:master'",
    "on = 'all'; edit-config = 'appendonly yes'",
    "preload = 'masters'",
    "wait = 'settled'",
];

pub(crate) const POD_STEPS: &[&str] = &[
    "delete-pod = '$M'",
    "delete-pod = '$M'; how = 'force'",
    "drain = 'host:w1'; for = $FOR",
    "rolling-update = 'all'",
    "rolling-update = 'all'; to = 'patched'",
    "delete-pod = '$R'; to = 'patched'",
    "scale-down = 'redis'; replicas = 2",
];

/// The tables of the weather, each with the step that does the same.
pub(crate) const WEATHER: &[(&str, &str)] = &[
    (
        "[[weather.pause]]; on = '$M'; cause = 'vm-steal'; length = $FOR",
        "stall = '$M'; how = 'sigstop'; for = $FOR",
    ),
    (
        "[[weather.pause]]; on = '$M'; cause = 'swap'; length = $FOR",
        "stall = '$M'; how = 'sigstop'; for = $FOR",
    ),
    (
        "[[weather.pause]]; on = '$M'; cause = 'aof-fsync'; length = $FOR",
        "hang-disk = '$M'; for = $FOR",
    ),
    (
        "[[weather.crash]]; on = '$M'; restart-after = $FOR",
        "crash = '$M'; restart-after = $FOR",
    ),
    (
        "[[weather.crash]]; on = '$M'; how = 'kill'",
        "crash = '$M'; restart-after = '10s'",
    ),
    (
        "[[weather.crash]]; on = '$M'; how = 'shutdown'; restart-after = $FOR",
        "crash = '$M'; how = 'shutdown'; restart-after = $FOR",
    ),
    (
        "[[weather.crash]]; on = '$M'; how = 'power-off'; restart-after = $FOR",
        "crash = '$M'; how = 'power-off'; restart-after = $FOR",
    ),
    (
        "[[weather.zone-outage]]; zone = 'b'; how = 'cut'; length = $FOR",
        "cut = 'zone:b'; for = $FOR",
    ),
    (
        "[[weather.zone-outage]]; zone = 'a'; how = 'power-off'; length = $FOR",
        "crash = 'zone:a'; how = 'power-off'; restart-after = $FOR",
    ),
    (
        "[[weather.spell]]; from = '$M'; to = 'clients'; delay = '+1500ms'; for = $FOR",
        "degrade = { from = '$M', to = 'clients', delay = '+1500ms' }; for = $FOR",
    ),
    (
        "[[weather.spell]]; between = ['$M', 'all']; loss = 0.3; for = $FOR",
        "degrade = { between = ['$M', 'all'], loss = 0.3 }; for = $FOR",
    ),
];

/// Weather that no single step matches.
pub(crate) const OTHER_WEATHER: &[&str] = &[
    "[[weather.pause]]; on = '$M'; cause = 'fork'; length = $FOR",
    "[[weather.pause]]; on = 'masters'; cause = 'slow-command'; length = 'uniform(100ms, 3s)'",
    "[[weather.pause]]; on = 'all'; cause = 'fork'; length = 'lognormal(p50 = 80ms, p99 = 2s)'",
    "[[weather.spell]]; on = '$M'; loss = 0.1; delay = '+400ms'; for = $FOR",
    "[[weather.zone-outage]]; length = $FOR",
];

/// Without one of these, a step has only `at`. `$AT` is its time, and `$DELAY` the time since the step before.
pub(crate) const TRIGGERS: &[&str] = &[
    "at = $AT; optional = true",
    "at = $AT; jitter = '40ms'",
    "then = $DELAY",
    "after = 'as failing'",
    "after = 'auth granted'; nth = 2; delay = '10ms'; optional = true",
];

/// Steps that prepare a cluster, with their triggers.
pub(crate) const PREPARATIONS: &[&str] = &[
    "before = true; preload = 'masters'",
    "at = '100ms'; while-forming = true; stall = 'm2'; for = '300ms'",
];
