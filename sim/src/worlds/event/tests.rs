#![allow(
    clippy::wildcard_enum_match_arm,
    reason = "tests name only the variants they look for"
)]

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;

use redrill_node::{
    Address, Config, Fact, NodeFlags, NodeId, SavedNode, SavedState, Seed, SlotRange, SlotSet, Word,
};

use super::disk::Disk;
use super::simulation::Simulation;
use crate::client::{Client, Setup};
use crate::director::Command;
use crate::director::status::{Info, NodeStatus, ServerStatus};
use crate::director::world::CommandId;
use crate::log::trace::{Event, Outcome, Record};
use crate::machine::addresses::Addresses;
use crate::machine::disk::HostDisk;
use crate::machine::network::Network;
use crate::machine::rng::{Purpose, Streams};
use crate::scenario::{ClientSpec, Keys, Latency, Network as Links, NodeSpec, Workload};

const NODES: u16 = 6;

fn ip(host: u16) -> IpAddr {
    IpAddr::V4(Ipv4Addr::new(10, 0, (host >> 8) as u8, host as u8))
}

pub(super) fn id(node: u16) -> NodeId {
    let mut bytes = [0; 20];
    bytes[..2].copy_from_slice(&node.to_be_bytes());
    bytes[19] = 1;
    NodeId(bytes)
}

fn third(master: u16) -> SlotRange {
    let bound = |index: u16| (16384 * u32::from(index) / 3) as u16;
    SlotRange {
        first: bound(master),
        last: bound(master + 1) - 1,
    }
}

fn state_saved(myself: u16) -> SavedState {
    let nodes = (0..NODES).map(|node| SavedNode {
        id: id(node),
        address: Address {
            ip: Some(ip(node)),
            port: 7000 + node,
            bus_port: 17000 + node,
        },
        hostname: None,
        shard_id: None,
        flags: if node < 3 {
            NodeFlags::MASTER
        } else {
            NodeFlags::REPLICA
        } | if node == myself {
            NodeFlags::MYSELF
        } else {
            NodeFlags::empty()
        },
        replica_of: (node >= 3).then(|| id(node - 3)),
        ping_sent_ms: 0,
        pong_received_ms: 0,
        config_epoch: if node < 3 { u64::from(node) + 1 } else { 0 },
        link_up: false,
        slots: Arc::new(if node < 3 {
            SlotSet::from(third(node))
        } else {
            SlotSet::new()
        }),
        migrating: Vec::new(),
        importing: Vec::new(),
    });
    SavedState {
        nodes: nodes.collect(),
        current_epoch: 6,
        last_vote_epoch: 0,
    }
}

fn specs() -> Vec<NodeSpec> {
    let spec = |node: u16| NodeSpec {
        name: format!("n{node}"),
        id: Some(id(node)),
        ip: Some(ip(node)),
        port: 7000 + node,
        zone: 0,
        replica_of: (node >= 3).then(|| usize::from(node) - 3),
        slots: if node < 3 {
            vec![third(node)]
        } else {
            Vec::new()
        },
        config_epoch: u64::from(node) + 1,
        config: None,
        engine: None,
        is_spare: false,
    };
    (0..NODES).map(spec).collect()
}

pub(super) fn world(seed: u64, rate_per_s: f64) -> Simulation {
    let streams = Streams::new(seed);
    let latency = Latency::Constant { value_us: 50.0 };
    let links = Links {
        within_zone: latency,
        between_zones: latency,
        pairs: BTreeMap::new(),
        mss_bytes: 65483,
        mss_between_zones_bytes: 65483,
        bandwidth_bytes_per_s: None,
    };
    let mut network = Network::new(&links, 1, vec![0; usize::from(NODES) + 3], &streams);
    // After the client and the operator comes the host that never answers.
    network.set_powered_off(NODES + 2, true);
    let fsync = Latency::Constant { value_us: 500.0 };
    let disk = |node: u16| {
        Disk::new(
            Arc::new(state_saved(node)),
            HostDisk::new(node.into(), fsync, &streams),
        )
    };
    let first = (0..NODES).map(|node| SocketAddr::new(ip(node), 7000 + node));
    let mut scenario = crate::scenario::samples::cluster(NODES.into(), 0);
    scenario.workload.clients.truncate(1);
    let addresses = Addresses::new(&scenario, &Vec::from_iter(first));
    let disks = (0..NODES).map(disk).collect();
    let mut simulation = Simulation::new(network, disks, addresses.clone(), 1_700_000_000_000);
    for node in 0..NODES {
        start(&mut simulation, node, &streams);
    }
    let nodes = specs();
    let spec = ClientSpec {
        name: "c".into(),
        zone: 0,
        rate_per_s,
        timeout_us: 200_000,
        hedge_us: None,
        only_slots_of: None,
        sticky: false,
        is_program: false,
        must_work: false,
        program: Default::default(),
    };
    let workload = Workload {
        clients: vec![spec.clone()],
        keys: Keys::Uniform { count: 10_000 },
        writes: 0.5,
        read_from_replicas: false,
        value_bytes: 24,
        wait_for_replicas: 0,
        refresh_interval_us: None,
        ttl_ms: None,
    };
    let setup = Setup {
        number: 0,
        spec: &spec,
        workload: &workload,
        nodes: &nodes,
        addresses: &addresses,
        streams: &streams,
        start_us: 4_000_000,
    };
    simulation.with_clients(|it, net| it.add(Client::new(setup), NODES, net));
    simulation
}

fn start(simulation: &mut Simulation, node: u16, streams: &Streams) {
    let config = Config {
        announce_ip: Some(ip(node)),
        port: 7000 + node,
        bus_port: 17000 + node,
        cluster_node_timeout_ms: 2000,
        protected_mode: false,
        repl_diskless_sync_delay_s: 0,
        ..Config::default()
    };
    let seed = Seed(streams.stream(Purpose::NodeSeed, node.into()).bytes());
    simulation
        .start(node, config, seed)
        .expect("a usable configuration");
}

pub(super) fn run_until(simulation: &mut Simulation, at_us: u64) {
    while simulation.run_next(at_us) {}
}

fn records(simulation: &Simulation) -> Vec<Record> {
    simulation.recorder.borrow().records_from(0).to_vec()
}

fn facts(simulation: &Simulation) -> impl Iterator<Item = (u64, u16, Fact)> {
    records(simulation)
        .into_iter()
        .filter_map(|record| match record.event {
            Event::Node { node, fact } => Some((record.at_us, node, fact)),
            _ => None,
        })
}

fn acknowledged(simulation: &Simulation) -> usize {
    let records = records(simulation);
    let done = records.iter().filter(|record| match record.event {
        Event::Operation(operation) => operation.outcome == Outcome::Ok,
        _ => false,
    });
    done.count()
}

fn log(simulation: &Simulation) -> String {
    let name = |node: NodeId| format!("n{}", u16::from_be_bytes([node.0[0], node.0[1]]));
    let lines = facts(simulation)
        .filter(|(_, _, fact)| !matches!(fact, Fact::Stream { .. } | Fact::Wrote { .. }));
    lines
        .map(|(at, node, fact)| {
            format!(
                "{:>10.4} n{node} {}\n",
                at as f64 / 1e6,
                fact.log_line(&name)
            )
        })
        .collect()
}

#[test]
fn a_healthy_cluster_serves_all_operations() {
    let mut simulation = world(1, 100.0);
    run_until(&mut simulation, 10_000_000);
    assert!(
        acknowledged(&simulation) >= 595,
        "{}\n{}",
        acknowledged(&simulation),
        log(&simulation)
    );
}

#[test]
fn a_replica_replaces_a_killed_master_and_serves_its_keys() {
    let mut simulation = world(2, 100.0);
    run_until(&mut simulation, 8_000_000);
    simulation.kill(1);
    run_until(&mut simulation, 14_000_000);
    let won: Vec<(u64, u16)> = facts(&simulation)
        .filter(|(_, _, fact)| matches!(fact, Fact::ElectionWon { .. }))
        .map(|(at_us, node, _)| (at_us, node))
        .collect();
    assert_eq!(won.len(), 1, "{}", log(&simulation));
    assert_eq!(won[0].1, 4);
    let before = acknowledged(&simulation);
    run_until(&mut simulation, 16_000_000);
    assert!(
        acknowledged(&simulation) - before >= 199,
        "{}",
        acknowledged(&simulation) - before
    );
}

#[test]
fn a_process_that_is_stopped_for_less_than_the_node_timeout_is_not_suspected() {
    let mut simulation = world(3, 100.0);
    run_until(&mut simulation, 8_000_000);
    simulation.set_frozen(0, true);
    run_until(&mut simulation, 9_000_000);
    simulation.set_frozen(0, false);
    run_until(&mut simulation, 12_000_000);
    let suspected =
        facts(&simulation).any(|(_, _, fact)| matches!(fact, Fact::PossiblyFailing { .. }));
    assert!(!suspected, "{}", log(&simulation));
}

#[test]
fn the_same_seed_makes_the_same_run() {
    let run = || {
        let mut simulation = world(4, 100.0);
        run_until(&mut simulation, 6_000_000);
        simulation.power_off(2);
        run_until(&mut simulation, 12_000_000);
        format!("{:?}", records(&simulation))
    };
    assert_eq!(run(), run());
}

/// Sends a command as the operator.
fn send_command(simulation: &mut Simulation, command_id: u32, node: u16, line: &str) {
    let words = line.split(' ').map(|word| Word::from(word.to_owned()));
    let command = words.collect::<Vec<_>>().into();
    let (id, route) = (CommandId(command_id), (NODES + 1, node));
    simulation.with_clients(|it, net| it.operate(id, route, vec![command], 30_000_000, net));
}

/// The answer to a command, if it has come.
fn answer(simulation: &Simulation, command_id: u32) -> Option<String> {
    let mut recorder = simulation.recorder.borrow_mut();
    recorder
        .take_answer(CommandId(command_id))
        .map(|answer| answer.text)
}

/// Sends a command as the operator and waits for the answer.
fn ask_and_wait(simulation: &mut Simulation, command_id: u32, node: u16, line: &str) -> String {
    send_command(simulation, command_id, node, line);
    let until_us = simulation.now_us + 1_000_000;
    run_until(simulation, until_us);
    answer(simulation, command_id).unwrap_or_else(|| panic!("no answer to {line}"))
}

#[test]
fn migrate_and_setslot_move_a_slot_with_its_keys() {
    let mut simulation = world(5, 1.0);
    run_until(&mut simulation, 4_000_000);
    let slot = redrill_node::key_slot(b"{06S}k");
    assert!(third(0).contains(slot));
    let [from, to] = [0, 1].map(|node| id(node).to_string());
    let steps = [
        (0, "SET {06S}k v".to_owned(), "OK"),
        (1, format!("CLUSTER SETSLOT {slot} IMPORTING {from}"), "OK"),
        (0, format!("CLUSTER SETSLOT {slot} MIGRATING {to}"), "OK"),
        (0, "MIGRATE 10.0.0.1 7001 {06S}k 0 1000".to_owned(), "OK"),
        (0, "MIGRATE 10.0.0.1 7001 {06S}k 0 1000".to_owned(), "NOKEY"),
        (1, format!("CLUSTER SETSLOT {slot} NODE {to}"), "OK"),
        (0, format!("CLUSTER SETSLOT {slot} NODE {to}"), "OK"),
        (1, "EXISTS {06S}k".to_owned(), "(integer) 1"),
    ];
    for (command_id, (node, line, expected)) in steps.into_iter().enumerate() {
        assert_eq!(
            ask_and_wait(&mut simulation, command_id as u32, node, &line),
            expected,
            "{line}"
        );
    }
    // Replication has added the key at the target's replica and removed it at the source's.
    run_until(&mut simulation, 30_000_000);
    let count = format!("CLUSTER COUNTKEYSINSLOT {slot}");
    let counts = [0, 1, 3, 4].map(|node| ask_and_wait(&mut simulation, 99, node, &count));
    let expected = [0, 1, 0, 1].map(|keys| format!("(integer) {keys}"));
    assert_eq!(counts, expected);
    let cached = &simulation.hosts[0].cached_connections;
    assert!(cached.is_empty(), "idle connections are closed");
}

#[test]
fn migrate_blocks_the_process_until_the_reply_or_the_timeout() {
    let mut simulation = world(6, 1.0);
    run_until(&mut simulation, 4_000_000);
    ask_and_wait(&mut simulation, 0, 0, "SET {06S}k v");
    simulation.set_frozen(1, true);
    let began_us = simulation.now_us;
    send_command(&mut simulation, 1, 0, "MIGRATE 10.0.0.1 7001 {06S}k 0 800");
    run_until(&mut simulation, began_us + 100_000);
    send_command(&mut simulation, 2, 0, "PING");
    run_until(&mut simulation, began_us + 700_000);
    assert_eq!(
        (answer(&simulation, 1), answer(&simulation, 2)),
        (None, None)
    );
    run_until(&mut simulation, began_us + 900_000);
    let given_up = "(error) IOERR error or timeout reading to target instance";
    assert_eq!(answer(&simulation, 1).as_deref(), Some(given_up));
    assert_eq!(answer(&simulation, 2).as_deref(), Some("PONG"));
    // The target continues and refuses the key, because it does not own the slot.
    simulation.set_frozen(1, false);
    let refused = ask_and_wait(&mut simulation, 3, 0, "MIGRATE 10.0.0.1 7001 {06S}k 0 800");
    assert!(
        refused.contains("Target instance replied with error: MOVED"),
        "{refused}"
    );
    // A stopped process reads the reply after SIGCONT.
    send_command(&mut simulation, 4, 0, "MIGRATE 10.0.0.1 7001 {06S}k 0 800");
    simulation.set_frozen(0, true);
    let later_us = simulation.now_us + 300_000;
    run_until(&mut simulation, later_us);
    assert_eq!(answer(&simulation, 4), None);
    simulation.set_frozen(0, false);
    run_until(&mut simulation, later_us + 100_000);
    assert!(answer(&simulation, 4).is_some_and(|text| text.contains("MOVED")));
}

#[test]
fn migrate_to_a_dead_server_fails() {
    let mut simulation = world(7, 1.0);
    run_until(&mut simulation, 4_000_000);
    ask_and_wait(&mut simulation, 0, 0, "SET {06S}k v");
    let refused = "(error) IOERR error or timeout connecting to the client";
    for (command_id, to) in [(1, "10.0.0.9 7001"), (2, "10.0.0.1 7009"), (3, "name 7001")] {
        let line = format!("MIGRATE {to} {{06S}}k 0 800");
        assert_eq!(ask_and_wait(&mut simulation, command_id, 0, &line), refused);
    }
    simulation.kill(1);
    assert_eq!(
        ask_and_wait(&mut simulation, 4, 0, "MIGRATE 10.0.0.1 7001 {06S}k 0 800"),
        refused
    );
    // A process that is killed while MIGRATE blocks it never answers.
    simulation.set_frozen(2, true);
    send_command(
        &mut simulation,
        5,
        0,
        "MIGRATE 10.0.0.2 7002 {06S}k 0 10000",
    );
    let later_us = simulation.now_us + 100_000;
    run_until(&mut simulation, later_us);
    simulation.kill(0);
    simulation.set_frozen(2, false);
    run_until(&mut simulation, later_us + 1_000_000);
    assert_eq!(
        answer(&simulation, 5).as_deref(),
        Some("the connection was lost")
    );
}

#[test]
fn a_process_that_ends_before_the_syn_arrives_refuses_it() {
    let mut simulation = world(8, 1.0);
    run_until(&mut simulation, 4_000_000);
    send_command(&mut simulation, 1, 1, "PING");
    simulation.kill(1);
    let later_us = simulation.now_us + 1000;
    run_until(&mut simulation, later_us);
    assert_eq!(answer(&simulation, 1).as_deref(), Some("cannot connect"));
}

/// The status that a node tells in its answers.
fn asked_status(simulation: &mut Simulation, node: u16) -> ServerStatus {
    let commands = ["CLUSTER NODES", "CLUSTER INFO", "INFO"];
    let texts = commands.map(|command| operate(simulation, node, command));
    ServerStatus::parse(&texts[0], &texts[1], &texts[2]).unwrap()
}

fn operate(simulation: &mut Simulation, node: u16, command: &str) -> String {
    let words = Command::new(command.to_owned()).words;
    let id = CommandId(simulation.now_us as u32);
    simulation
        .with_clients(|it, net| it.operate(id, (NODES + 1, node), vec![words], 1_000_000, net));
    loop {
        simulation.run_next(u64::MAX);
        if let Some(answer) = simulation.recorder.borrow_mut().take_answer(id) {
            return answer.text;
        }
    }
}

fn assert_statuses_are_equal(simulation: &mut Simulation) {
    for node in Vec::from_iter((0..NODES).filter(|node| simulation.has_process(*node))) {
        let asked = asked_status(simulation, node);
        let view = simulation.node(node).unwrap().view();
        let asked = asked.with_config(view.config().clone().into());
        let [told, own] = [&asked as &dyn NodeStatus, &view].map(|status| {
            let peers = BTreeMap::from_iter(status.peers().map(|peer| (peer.id, peer)));
            let info = Info {
                migrates_slots: None,
                unfinished_copies: None,
                is_refused: None,
                has_evicted: None,
                has_cold_data: None,
                bus_bytes_sent: None,
                data_version: None,
                ..status.info()
            };
            (
                status.myself(),
                peers,
                status.node_count(),
                status.importing(),
                info,
            )
        });
        assert_eq!(told, own, "n{node} at {} µs", simulation.now_us);
    }
}

#[test]
fn the_shortcut_equals_the_answers_of_a_node_through_a_failover() {
    let mut simulation = world(2, 100.0);
    run_until(&mut simulation, 6_000_000);
    let import = format!("CLUSTER SETSLOT 9000 IMPORTING {}", id(1));
    for (node, command) in [
        (0, &*import),
        (0, "CLUSTER MEET 10.0.9.9 7000"),
        (0, "CONFIG SET min-replicas-to-write 2"),
        (2, "CONFIG SET maxmemory 1"),
    ] {
        assert_eq!(operate(&mut simulation, node, command), "OK");
    }
    run_until(&mut simulation, 7_000_000);
    simulation.with_clients(|it, net| it.set_load(0.0, net));
    simulation.kill(1);
    for half_second in 15..28 {
        run_until(&mut simulation, half_second * 500_000);
        assert_statuses_are_equal(&mut simulation);
    }
    assert!(asked_status(&mut simulation, 4).myself().votes());
}
