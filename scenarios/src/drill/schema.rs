//! The tables and keys of the drill language, and the types of their values.
//!
//! All keys are optional here, and `validate` checks the combinations and creates the scenario. The
//! faults declare their own keys, in `redrill_sim::fault`.

use redrill_sim::fault::FAULTS;
use redrill_sim::scenario::{Keys, Latency};

use super::distributions::Delay;
use super::read::{AnyValue, Context, Fraction, FromNode, OneOrMany};
use super::source::Spanned;
use super::tree::{Node, Table, Value, report_unknown_keys};
use super::units::{Bandwidth, Duration, Rate, Size};

/// Defines a table of the language: a struct with one optional field per key, and the code that
/// reads it. After `..`, a table can name further keys, and a field that keeps them unread.
macro_rules! section {
    (
        $(#[$about:meta])*
        $name:ident, $table:literal {
            $($(#[$doc:meta])* $field:ident: $type:ty = $key:literal,)*
            $(..$rest:ident = $further:expr,)?
        }
    ) => {
        $(#[$about])*
        #[derive(Clone, PartialEq, Debug, Default)]
        pub(crate) struct $name {
            $($(#[$doc])* pub(crate) $field: Option<Spanned<$type>>,)*
            $(pub(crate) $rest: Table,)?
            /// Keys with an invalid value. The error has been reported, so they must not be
            /// reported as missing.
            pub(crate) unreadable: Vec<&'static str>,
        }

        impl $name {
            /// The keys in the order of `docs/reference/drills.md`.
            pub(crate) fn keys() -> Vec<&'static str> {
                [$($key),*].into_iter()$(.chain($further))?.collect()
            }
        }

        impl FromNode for $name {
            fn from_node(node: &Node, context: &mut Context<'_>) -> Option<Self> {
                let Value::Table(table) = &node.value else {
                    context.type_error(node, concat!("a table for ", $table));
                    return None;
                };
                let table_name = concat!("in ", $table);
                let diagnostics = &mut *context.diagnostics;
                report_unknown_keys(table, &Self::keys(), table_name, hint_for_misplaced_key, diagnostics);
                let mut unreadable = Vec::new();
                Some(Self {
                    $($field: field(table, $key, &mut unreadable, context),)*
                    $($rest: table.clone(),)?
                    unreadable,
                })
            }
        }
    };
}

section! {
    /// The whole file.
    Drill, "the drill" {
        schema: u64 = "schema",
        name: String = "name",
        question: String = "question",
        on_cluster: String = "on-cluster",
        engine: String = "engine",
        runs_on: String = "runs-on",
        bugs: OneOrMany<String> = "bugs",
        fixes: OneOrMany<String> = "fixes",
        duration: Duration = "duration",
        converge_within: Duration = "converge-within",
        exam: bool = "exam",
        accept: OneOrMany<String> = "accept",
        cluster: Cluster = "cluster",
        supervisors: OneOrMany<Supervisor> = "supervisor",
        budgets: OneOrMany<Budget> = "budget",
        operations: Operations = "operations",
        network: Network = "network",
        disk: Disk = "disk",
        data: Data = "data",
        config: Table = "config",
        next_start: Table = "next-start",
        workload: Workload = "workload",
        programs: Vec<Spanned<Program>> = "program",
        weather: Weather = "weather",
        steps: Vec<Spanned<Step>> = "step",
        expect: Table = "expect",
        sweep: Sweep = "sweep",
    }
}

section! {
    /// `[cluster]`
    Cluster, "[cluster]" {
        masters: u64 = "masters",
        replicas_per_master: u64 = "replicas-per-master",
        zones: Vec<Spanned<String>> = "zones",
        spares: u64 = "spares",
        first_port: u64 = "first-port",
        formation: String = "formation",
        starts_apart: Duration = "starts-apart",
        replicas_have_data: String = "replicas-have-data",
        engines: Table = "engines",
        hosts: Table = "hosts",
        nodes: Vec<Spanned<ClusterNode>> = "node",
    }
}

section! {
    /// `[[cluster.node]]`
    ClusterNode, "[[cluster.node]]" {
        name: String = "name",
        id: String = "id",
        address: String = "address",
        zone: String = "zone",
        host: String = "host",
        slots: OneOrMany<AnyValue> = "slots",
        replica_of: String = "replica-of",
        config_epoch: u64 = "config-epoch",
        engine: String = "engine",
        spare: bool = "spare",
        state: String = "state",
        cut_off: bool = "cut-off",
        importing: OneOrMany<AnyValue> = "importing",
        address_is_unknown: bool = "address-is-unknown",
        shard_is_unknown: bool = "shard-is-unknown",
        votes_are_refused: bool = "votes-are-refused",
        unowned: OneOrMany<AnyValue> = "unowned",
    }
}

section! {
    /// `[[supervisor]]`
    Supervisor, "[[supervisor]]" {
        kind: String = "kind",
        name: String = "name",
        nodes: OneOrMany<String> = "nodes",
        namespace: String = "namespace",
        container: String = "container",
        labels: String = "labels",
        cli: String = "cli",
        password_from: String = "password-from",
        owner: String = "owner",
        not_simulated: OneOrMany<String> = "not-simulated",
        update: String = "update",
        start_order: String = "start-order",
        partition: u64 = "partition",
        revisions: Table = "revision",
        ..template = Template::keys(),
    }
}

section! {
    /// The keys of a `[[supervisor]]` that a revision can change.
    Template, "a revision" {
        restart: String = "restart",
        back_off: Duration = "back-off",
        longest_back_off: Duration = "longest-back-off",
        grace_period: Duration = "grace-period",
        pre_stop: String = "pre-stop",
        sigterm: String = "sigterm",
        starts_in: Duration = "starts-in",
        min_ready: Duration = "min-ready",
        volume: String = "volume",
        pod_address: String = "pod-address",
        spread: String = "spread",
        hard_spread: String = "hard-spread",
        max_skew: u64 = "max-skew",
        liveness: AnyValue = "liveness",
        readiness: AnyValue = "readiness",
        startup: AnyValue = "startup",
    }
}

section! {
    /// `liveness = { ... }`
    Probe, "a probe" {
        check: OneOrMany<String> = "check",
        initial_delay: Duration = "initial-delay",
        period: Duration = "period",
        timeout: Duration = "timeout",
        failures: u64 = "failures",
        successes: u64 = "successes",
        grace_period: Duration = "grace-period",
    }
}

section! {
    /// `[[budget]]`
    Budget, "[[budget]]" {
        name: String = "name",
        nodes: OneOrMany<String> = "nodes",
        max_unavailable: u64 = "max-unavailable",
    }
}

section! {
    /// `[operations]`
    Operations, "[operations]" {
        cli_options: Vec<Spanned<String>> = "cli-options",
        config_command: String = "config-command",
        config_file: String = "config-file",
        arguments: Vec<Spanned<String>> = "arguments",
        bus_ports: Table = "bus-ports",
        is_down: bool = "is-down",
        settings_from: String = "settings-from",
        runs_in: String = "runs-in",
    }
}

section! {
    /// `[network]`
    Network, "[network]" {
        within_zone: Latency = "within-zone",
        between_zones: Latency = "between-zones",
        mss: Size = "mss",
        mss_between_zones: Size = "mss-between-zones",
        bandwidth: Bandwidth = "bandwidth",
        addresses: String = "addresses",
        clients_reach: String = "clients-reach",
        links: Vec<Spanned<ZoneLink>> = "link",
    }
}

section! {
    /// `[[network.link]]`
    ZoneLink, "[[network.link]]" {
        between: OneOrMany<String> = "between",
        latency: Latency = "latency",
    }
}

section! {
    /// `[disk]`
    Disk, "[disk]" {
        fsync: Latency = "fsync",
    }
}

section! {
    /// `[data]`
    Data, "[data]" {
        size: Size = "size",
        load_speed: Bandwidth = "load-speed",
        save_speed: Bandwidth = "save-speed",
    }
}

section! {
    /// `[workload]`
    Workload, "[workload]" {
        clients: OneOrMany<Clients> = "clients",
        keys: Keys = "keys",
        writes: Fraction = "writes",
        value_size: Size = "value-size",
        read_from_replicas: bool = "read-from-replicas",
        wait_for_replicas: u64 = "wait-for-replicas",
        refresh_interval: Duration = "refresh-interval",
        ttl: Duration = "ttl",
        service: String = "service",
        publish_not_ready: bool = "publish-not-ready",
    }
}

section! {
    /// `clients = { ... }`, a group of clients with the same settings.
    Clients, "`clients`" {
        name: String = "name",
        count: u64 = "count",
        per_zone: u64 = "per-zone",
        per_master: u64 = "per-master",
        slots_of: String = "slots-of",
        zone: String = "zone",
        rate: Rate = "rate",
        timeout: Duration = "timeout",
        hedge: Duration = "hedge",
        sticky: bool = "sticky",
    }
}

section! {
    /// `[[program]]`
    Program, "[[program]]" {
        name: String = "name",
        zone: String = "zone",
        endless: bool = "endless",
        optional: bool = "optional",
        may_stop: OneOrMany<String> = "may-stop",
    }
}

section! {
    /// `[weather]`
    Weather, "[weather]" {
        spells: Vec<Spanned<WeatherSpell>> = "spell",
        pauses: Vec<Spanned<WeatherPause>> = "pause",
        zone_outages: Vec<Spanned<WeatherOutage>> = "zone-outage",
        crashes: Vec<Spanned<WeatherCrash>> = "crash",
        faults: Vec<Spanned<WeatherFault>> = "fault",
        records: String = "records",
        trace: String = "trace",
        rtt_trace: String = "rtt-trace",
        trace_start: Duration = "trace-start",
        trace_length: Duration = "trace-length",
    }
}

section! {
    /// `[[weather.spell]]`
    WeatherSpell, "[[weather.spell]]" {
        on: OneOrMany<String> = "on",
        every: Latency = "every",
        rate: Rate = "rate",
        lasts: Latency = "for",
        loss: Fraction = "loss",
        delay: Delay = "delay",
        ..links = ["between", "from", "to"],
    }
}

section! {
    /// `[[weather.pause]]`
    WeatherPause, "[[weather.pause]]" {
        on: OneOrMany<String> = "on",
        cause: String = "cause",
        every: Latency = "every",
        rate: Rate = "rate",
        length: Latency = "length",
    }
}

section! {
    /// `[[weather.zone-outage]]`
    WeatherOutage, "[[weather.zone-outage]]" {
        zone: OneOrMany<String> = "zone",
        how: String = "how",
        every: Latency = "every",
        rate: Rate = "rate",
        length: Latency = "length",
    }
}

section! {
    /// `[[weather.crash]]`
    WeatherCrash, "[[weather.crash]]" {
        on: OneOrMany<String> = "on",
        how: String = "how",
        every: Latency = "every",
        rate: Rate = "rate",
        restart_after: Latency = "restart-after",
    }
}

section! {
    /// `[[weather.fault]]`
    WeatherFault, "[[weather.fault]]" {
        every: Latency = "every",
        rate: Rate = "rate",
        lasts: Latency = "for",
        ..action = fault_keys(),
    }
}

section! {
    /// `[[step]]`
    Step, "[[step]]" {
        each: String = "each",
        at: Duration = "at",
        then: Duration = "then",
        jitter: Duration = "jitter",
        after: String = "after",
        nth: u64 = "nth",
        delay: Duration = "delay",
        lasts: Duration = "for",
        expect: String = "expect",
        optional: bool = "optional",
        before: bool = "before",
        while_forming: bool = "while-forming",
        ..action = fault_keys(),
    }
}

section! {
    /// `[sweep]`
    Sweep, "[sweep]" {
        set: Table = "set",
        seeds: AnyValue = "seeds",
        slo: OneOrMany<String> = "slo",
        failures_per_year: f64 = "failures-per-year",
    }
}

/// The keys that name a fault, and then those beside them, each once.
pub(super) fn fault_keys() -> Vec<&'static str> {
    let mut names: Vec<&str> = FAULTS.iter().map(|fault| fault.syntax.name()).collect();
    for key in FAULTS.iter().flat_map(|fault| fault.syntax.keys) {
        if !names.contains(&key.name) {
            names.push(key.name);
        }
    }
    names
}

/// A hint for a key in the wrong table: where it belongs.
pub(super) fn hint_for_misplaced_key(key: &str) -> Option<String> {
    if ["command", "client"].contains(&key) {
        return Some("a drill cannot start a program: give its command with --client".to_owned());
    }
    let homes = [
        (Cluster::keys(), "under [cluster]"),
        (Network::keys(), "under [network]"),
        (Disk::keys(), "under [disk]"),
        (Data::keys(), "under [data]"),
        (Workload::keys(), "under [workload]"),
        (Clients::keys(), "in `clients = { ... }` under [workload]"),
        (Step::keys(), "in a [[step]]"),
        (Weather::keys(), "under [weather]"),
        (WeatherPause::keys(), "in a [[weather.pause]]"),
        (WeatherSpell::keys(), "in a [[weather.spell]]"),
        (WeatherOutage::keys(), "in a [[weather.zone-outage]]"),
        (Sweep::keys(), "under [sweep]"),
        (Template::keys(), "under [supervisor]"),
        (
            Drill::keys(),
            "at the top of the drill, before the first [table]",
        ),
    ];
    let home = homes.iter().find(|(keys, _)| keys.contains(&key));
    home.map(|(_, table)| format!("`{key}` belongs {table}"))
        .or_else(|| {
            super::expectations::is_measure(key)
                .then(|| format!("`{key}` is a measure and belongs under [expect]"))
        })
        .or_else(|| {
            super::directives::is_directive(key)
                .then(|| format!("`{key}` is a directive of redis.conf and belongs under [config]"))
        })
}

fn field<T: FromNode>(
    table: &Table,
    key: &'static str,
    unreadable: &mut Vec<&'static str>,
    context: &mut Context<'_>,
) -> Option<Spanned<T>> {
    let entry = table.get(key)?;
    let value = T::from_node(&entry.value, context);
    if value.is_none() {
        unreadable.push(key);
    }
    Some(Spanned::new(value?, entry.value.span))
}

/// The keys of each table, by its path in a drill.
pub fn tables() -> Vec<(&'static str, Vec<&'static str>)> {
    vec![
        ("", Drill::keys()),
        ("cluster", Cluster::keys()),
        ("cluster.node", ClusterNode::keys()),
        ("supervisor", Supervisor::keys()),
        ("supervisor.liveness", Probe::keys()),
        ("budget", Budget::keys()),
        ("operations", Operations::keys()),
        ("network", Network::keys()),
        ("network.link", ZoneLink::keys()),
        ("disk", Disk::keys()),
        ("data", Data::keys()),
        ("workload", Workload::keys()),
        ("workload.clients", Clients::keys()),
        ("program", Program::keys()),
        ("step", Step::keys()),
        ("weather", Weather::keys()),
        ("weather.pause", WeatherPause::keys()),
        ("weather.spell", WeatherSpell::keys()),
        ("weather.zone-outage", WeatherOutage::keys()),
        ("weather.crash", WeatherCrash::keys()),
        ("weather.fault", WeatherFault::keys()),
        ("sweep", Sweep::keys()),
    ]
}
