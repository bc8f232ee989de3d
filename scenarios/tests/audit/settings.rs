//! The keys of a drill beside its faults. A drill has few of them, so each default runs often.
//!
//! A `;` ends a line, and `|` separates the values of a key.

/// What most drills of users set.
pub(crate) const COMMON: &[&str] = &[
    "config.cluster-require-full-coverage = 'no'",
    "config.appendonly = 'yes'",
    "config.save = '5 1'",
    "config.min-replicas-to-write = 1",
    "config.cluster-allow-reads-when-down = 'yes'",
    "workload.wait-for-replicas = 1",
    "workload.refresh-interval = '2s'",
    "workload.keys = 'unique' | 'uniform(300)' | 'zipf(1000, 0.99)'",
    "workload.writes = 0.7 | 1.0",
    "workload.ttl = '1s' | '1h'",
    "data.size = '100MB'",
];

/// The values of `workload.clients`.
pub(crate) const CLIENTS: &[&str] = &[
    "{ count = 2, rate = '30/s' }",
    "{ count = 2, rate = '50/s', timeout = '2s' }",
    "{ count = 2, rate = '50/s', hedge = '100ms' }",
    "{ count = 2, rate = '50/s', sticky = true }",
    "{ per-zone = 1, rate = '50/s' }",
    "{ per-master = 1, rate = '20/s' }",
    "[{ count = 1, zone = 'a' }, { name = 'c2', count = 1, slots-of = 'm1', rate = '20/s' }]",
];

/// All other keys of a cluster without a supervisor.
pub(crate) const RARE: &[&str] = &[
    "schema = 1; name = 'drawn'; question = 'What happens?'",
    "runs-on = 'Amazon MemoryDB'",
    "bugs = 'redis-1479'",
    "fixes = 'redis-15472'",
    "converge-within = '40s'",
    "exam = true",
    "accept = ['command-cost', 'data-above-maxmemory', 'lost-clients', 'open-outages', 'short-faults', 'skipped-steps', 'system-calls', \
     'unknown-server', 'unknown-zones', 'ignored-settings', 'pod-features', 'unchecked-writes', 'unknown-node-timeout', \
     'unknown-values', 'unused-weather']",
    "cluster.spares = 1",
    "cluster.first-port = 7100",
    "cluster.formation = 'formed' | 'meet'",
    "cluster.starts-apart = '3ms'",
    "cluster.replicas-have-data = 'yes' | 'no'",
    "cluster.engines = { m2 = 'redis-7.0', r2 = 'redis-7.0' }",
    "network.within-zone = '2ms' | 'constant(1ms)' | 'uniform(1ms, 2ms)' | 'exponential(1ms)'",
    "network.between-zones = 'normal(5ms, 1ms)' | 'pareto(p50 = 1ms, p99 = 20ms)'",
    "network.link = [{ between = 'a', latency = '1ms' }]",
    "network.mss = 65483",
    "network.mss-between-zones = 1200",
    "network.bandwidth = '1Gbit/s'",
    "network.addresses = 'new' | 'reused'",
    "network.clients-reach = 'all' | 'own' | 'forwarded'",
    "disk.fsync = '20ms'",
    "data = { size = '100MB', load-speed = '50MB/s', save-speed = '80MB/s' }",
    "config.appendonly = 'yes'; config.appendfsync = 'always'",
    "config.m2.cluster-replica-validity-factor = 0",
    "next-start.source = 'redis.conf'; next-start.appendonly = 'yes'",
    "next-start.files = 'kept' | 'lost'",
    "next-start.address = 'same' | 'new'",
    "workload.value-size = 200",
    "workload.read-from-replicas = true",
    "workload.service = 'redis.example'",
    "workload.service = 'redis.example'; workload.publish-not-ready = true",
    "weather.trace = 'tests/data/pauses.csv'; weather.trace-length = '20s'",
    "weather.rtt-trace = 'tests/data/rtt.csv'; weather.trace-start = '0s'",
];

/// What a drill with a supervisor may add.
pub(crate) const SUPERVISED: &[&str] = &[
    "supervisor.name = 'redis'; supervisor.nodes = ['m1', 'm2', 'm3', 'r1', 'r2', 'r3']",
    "supervisor.namespace = 'cache'; supervisor.container = 'redis'; supervisor.labels = 'app=redis'",
    "supervisor.cli = 'valkey-cli'; supervisor.password-from = 'PASSWORD'; supervisor.owner = 'helm'",
    "supervisor.update = 'rolling' | 'on-delete'",
    "supervisor.start-order = 'ordered' | 'parallel'",
    "supervisor.partition = 2",
    "supervisor.restart = 'always' | 'on-failure' | 'never'",
    "supervisor.back-off = '2s'; supervisor.longest-back-off = '4s'",
    "supervisor.starts-in = '2s'",
    "supervisor.grace-period = '3s'",
    "supervisor.pre-stop = 'none' | 'failover' | '1s'",
    "supervisor.sigterm = 'delivered' | 'ignored'",
    "supervisor.min-ready = '1s'",
    "supervisor.volume = 'network' | 'zonal' | 'local' | 'pod' | 'none'",
    "supervisor.pod-address = 'new' | 'kept' | 'host'",
    "supervisor.spread = 'none' | 'even' | 'apart'",
    "supervisor.max-skew = 2; supervisor.hard-spread = 'none' | 'hosts' | 'zones' | 'both'",
    "supervisor.liveness = { check = 'ping', period = '1s', timeout = '500ms', failures = 2, grace-period = '1s' }",
    "supervisor.liveness = { check = 'answer', initial-delay = '1s', successes = 1 }",
    "supervisor.readiness.check = 'in-sync' | 'cluster_state:ok'",
    "supervisor.startup.check = 'tcp'",
    "budget = [{ max-unavailable = 1 }] | [{ name = 'redis', nodes = ['m1', 'm2', 'm3'], max-unavailable = 2 }]",
];

/// Steps for pods get the first.
pub(crate) const SUPERVISORS: &[&str] = &[
    "supervisor.kind = 'statefulset'; supervisor.revision.patched.pre-stop = 'failover'",
    "supervisor.kind = 'process'",
    "supervisor.kind = 'pod'",
    "supervisor.back-off = '1s'",
];

/// A drill that lists its nodes gives one of them further keys.
pub(crate) const NODE_KEYS: &[&str] = &[
    "m1: config-epoch = 7",
    "m1: id = '77eed471eebcbef308daec9122905c2fab84f72f'",
    "m1: zone = 'a', host = 'w1'",
    "m2: engine = 'redis-6.2'",
    "m2: importing = ['100']",
    "m3: state = 'down' | 'gone' | 'replaced'",
    "r2: state = 'down' | 'out-of-sync' | 'empty' | 'no-masterauth' | 'stuck'",
    "r2: cut-off = true",
    "r3: state = 'down', address-is-unknown = true, shard-is-unknown = true, votes-are-refused = true, unowned = ['16383']",
    "s1: spare = true",
];

/// The lines of `[expect]`.
pub(crate) const LIMITS: &[&str] = &[
    "coverage-gap = 'max < 60s' | 'max < 1s'",
    "write-gap = 'max < 4s' | 'max < 700ms' | 'p(95) < 2s'",
    "read-gap = 'max < 60s' | 'median < 3s'",
    "failover-time = 'max < 3s' | 'min < 1s' | 'count < 2'",
    "detection-time = 'max < 900ms'",
    "agreement-time = 'mean < 1s'",
    "election-delay = 'max <= 1s'",
    "vote-time = 'max < 1s'",
    "convergence-time = 'max < 1s'",
    "catch-up-time = 'max < 1s'",
    "write-unavailability = 'max < 5s'",
    "read-unavailability = 'max < 5s'",
    "lost-acked-writes = 'max < 1' | 'max == 0' | 'count <= 20'",
    "loss = 'max < 500ms' | 'max <= 20s' | 'any'",
    "false-failovers = 'max < 1'",
    "failovers = 'max < 2' | 'min >= 1'",
    "mistakes = 'max < 1'",
    "stale-reads = 'max == 0'",
    "mistake-time = 'max < 1s'",
    "failed-operations = 'max < 10%'",
    "latency-p99 = 'max < 100ms'",
    "dual-master-time = 'max < 1s'",
    "bus-bandwidth = 'mean > 100'",
];

/// One entry for each value.
pub(crate) fn each_value(list: &[&str]) -> Vec<String> {
    let mut entries = Vec::new();
    for entry in list {
        let mut values = entry.split(" | ");
        let first = values.next().unwrap();
        let last_line = first.rfind("; ").unwrap_or(0);
        let key = &first[..last_line + first[last_line..].find(" = ").unwrap()];
        entries.push(first.to_owned());
        entries.extend(values.map(|value| format!("{key} = {value}")));
    }
    entries
}
