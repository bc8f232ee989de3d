//! Scenarios for the tests of this crate.

use std::collections::BTreeMap;

use redrill_node::{Config, Engine, SlotRange};

use crate::scenario::{
    ClientSpec, Cluster, CrashKind, Disk, Formation, Keys, Latency, Network, NodeChange, NodeSpec,
    Scenario, Selector, Step, StepAction, Trigger, Workload,
};

use crate::scenario::weather::Weather;

/// In microseconds.
pub(crate) const SECOND: u64 = 1_000_000;

/// A quiet drill of 10 s with a node-timeout of 2 s. The masters are called `m1`, `m2` and so on,
/// their replicas `r1`, `r2` and so on. Zones alternate, and each master has a client that writes
/// to it.
pub(crate) fn cluster(masters: usize, replicas_per_master: usize) -> Scenario {
    let zones = vec!["a".to_owned(), "b".to_owned(), "c".to_owned()];
    let bound = |master: usize| (16_384 * master / masters) as u16;
    let mut nodes = Vec::new();
    for index in 0..masters * (1 + replicas_per_master) {
        let replica_of = index.checked_sub(masters).map(|replica| replica % masters);
        let name = match index.checked_sub(masters) {
            None => format!("m{}", index + 1),
            Some(replica) => format!("r{}", replica + 1),
        };
        nodes.push(NodeSpec {
            name,
            id: None,
            ip: None,
            port: 7000 + index as u16,
            zone: (index + index / masters) % zones.len(),
            replica_of,
            slots: match replica_of {
                None => vec![SlotRange {
                    first: bound(index),
                    last: bound(index + 1) - 1,
                }],
                Some(_) => vec![],
            },
            config_epoch: index as u64 + 1,
            config: None,
            engine: None,
            is_spare: false,
        });
    }
    let clients = (0..masters).map(|master| ClientSpec {
        name: format!("c{}", master + 1),
        zone: master % zones.len(),
        rate_per_s: 50.0,
        timeout_us: 200_000,
        hedge_us: Some(10_000),
        only_slots_of: Some(master),
        sticky: false,
        is_program: false,
        must_work: false,
        program: Default::default(),
    });
    let clients = clients.collect();
    Scenario {
        name: "sample".to_owned(),
        question: None,
        engine: Engine::Redis70,
        assumes_engine: true,
        unknown_servers: Vec::new(),
        cluster: Cluster {
            zones,
            nodes,
            formation: Formation::Formed,
            starts_apart_us: None,
        },
        addressing: Default::default(),
        network: Network {
            within_zone: Latency::Constant { value_us: 50.0 },
            between_zones: Latency::Constant { value_us: 50.0 },
            pairs: BTreeMap::new(),
            mss_bytes: 65_483,
            mss_between_zones_bytes: 65_483,
            bandwidth_bytes_per_s: None,
        },
        cold_bytes: 0,
        disk: Disk {
            fsync: Latency::Constant { value_us: 500.0 },
        },
        config: Config {
            cluster_node_timeout_ms: 2_000,
            repl_diskless_sync_delay_s: 0,
            save: Vec::new(),
            ..Config::default()
        },
        config_text: [("cluster-node-timeout".to_owned(), "2000".to_owned())].into(),
        has_workload: true,
        is_baseline: false,
        allowed: Default::default(),
        caveats: Vec::new(),
        workload: Workload {
            clients,
            keys: Keys::Unique,
            writes: 1.0,
            read_from_replicas: false,
            value_bytes: 24,
            wait_for_replicas: 0,
            refresh_interval_us: None,
            ttl_ms: None,
        },
        weather: Weather::default(),
        steps: vec![],
        expectations: vec![],
        duration_us: 10 * SECOND,
        converge_within_us: 20 * SECOND,
        has_exam: false,
        servers: None,
        processes: Default::default(),
        deployment: Default::default(),
    }
}

/// A step that runs at a time.
pub(crate) fn at(at_us: u64, lasts_us: Option<u64>, action: StepAction) -> Step {
    let trigger = Trigger::At {
        at_us,
        jitter_us: 0,
    };
    Step {
        trigger,
        action,
        lasts_us,
        expectation: None,
        optional: false,
        while_forming: false,
        line: 1,
        number: None,
    }
}

/// A step that runs after a log line.
pub(crate) fn after(text: &str, action: StepAction) -> Step {
    let trigger = Trigger::After {
        text: text.to_owned(),
        nth: 1,
        delay_us: 0,
    };
    Step {
        trigger,
        action,
        lasts_us: None,
        expectation: None,
        optional: false,
        while_forming: false,
        line: 1,
        number: None,
    }
}

pub(crate) fn named(name: &str) -> Selector {
    Selector::Name(name.to_owned())
}

/// `m1` is killed after 2 s and starts again 10 s later.
pub(crate) fn kill_master() -> Scenario {
    let crash = StepAction::Crash {
        target: named("m1"),
        how: CrashKind::Kill,
        restart_after_us: Some(10 * SECOND),
        change: NodeChange::default(),
    };
    Scenario {
        steps: vec![at(2 * SECOND, None, crash)],
        duration_us: 14 * SECOND,
        ..cluster(3, 1)
    }
}
