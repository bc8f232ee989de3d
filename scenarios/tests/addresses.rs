//! Services, reused addresses, and addresses that nodes announce.

use redrill::{Cluster, Drill};
use redrill_reports::summary::Summary;
use redrill_sim::WorldKind;
use redrill_sim::checkers::check;
use redrill_sim::trace::{Event, Outcome, Trace};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Duration, sleep, timeout};

const SERVICE: &str = "workload.service = 'redis.default.svc'";

const EACH_KIND: &str = "workload.clients = [{ count = 1, rate = '10/s' }, \
    { name = 'hedged', count = 1, rate = '10/s', hedge = '50ms' }, { name = 'sticky', count = 1, rate = '10/s', sticky = true }]";

const ALL_AT_ONCE: &str =
    "step = [{ at = '1s', crash = 'all', restart-after = '100ms', address = 'new' }]";

fn text(seconds: u32, lines: &[&str]) -> String {
    let start = "converge-within = '3s'\nworkload.writes = 1.0\nconfig.cluster-node-timeout = 1000\nconfig.appendonly = 'yes'\n\
                 config.repl-diskless-sync-delay = 0";
    format!("duration = '{seconds}s'\n{start}\n{}", lines.join("\n"))
}

fn drill(seconds: u32, lines: &[&str]) -> Drill {
    Drill::parse(text(seconds, lines)).unwrap()
}

fn log(drill: &Drill, world: WorldKind) -> Trace {
    redrill_sim::run(drill.scenario(), 0, world).unwrap().trace
}

fn summary(drill: &Drill) -> Summary {
    drill.simulate(&|_| ()).unwrap().summary
}

/// The nodes move one after another, a second apart.
fn moves(nodes: &str) -> String {
    let steps = nodes.split(' ').zip(1..).map(|(node, second)| {
        format!("{{ at = '{second}s', crash = '{node}', restart-after = '100ms', address = 'new', expect = 'no-failover' }}")
    });
    format!("step = [{}]", Vec::from_iter(steps).join(", "))
}

fn new_addresses(trace: &Trace) -> Vec<&str> {
    let moves = trace.records.iter().filter_map(|it| match &it.event {
        Event::AddressChanged { address, .. } => Some(address.as_str()),
        _ => None,
    });
    moves.collect()
}

/// For each of three clients, whether its last ten operations succeeded.
fn work_at_the_end(trace: &Trace) -> [bool; 3] {
    [0, 1, 2].map(|client| {
        let outcomes = trace.records.iter().rev().filter_map(|it| match it.event {
            Event::Operation(operation) if operation.client == client => Some(operation.outcome),
            _ => None,
        });
        outcomes.take(10).filter(|it| *it == Outcome::Ok).count() == 10
    })
}

fn node_ports() -> String {
    let nodes = "m1 m2 m3 r1 r2 r3".split(' ').zip(1..).map(|(node, n)| {
        format!("config.{node} = {{ cluster-announce-ip = '192.0.2.1', cluster-announce-port = 3000{n}, cluster-announce-bus-port = 3100{n} }}\n")
    });
    nodes.collect()
}

#[test]
fn clients_of_a_service_and_the_audit_find_nodes_that_have_all_moved_twice() {
    let steps = moves("m1 m2 m3 r1 r2 r3 m1 m2 m3 r1 r2 r3");
    let drill = drill(16, &[SERVICE, EACH_KIND, &steps]);
    for &world in WorldKind::ALL {
        let trace = log(&drill, world);
        assert_eq!(work_at_the_end(&trace), [true; 3], "{world}");
        let readers = Vec::from_iter(trace.records.iter().filter_map(|it| match it.event {
            Event::Audited { node, .. } => Some(node),
            _ => None,
        }));
        assert!(readers.len() > 50 && !readers.contains(&None), "{world}");
    }
}

#[test]
fn the_result_says_so_only_if_clients_stay_with_old_addresses() {
    let steps = moves("r1 r2 r3 m1 m2 m3");
    let lost = summary(&drill(14, &[&steps]));
    assert_eq!(lost.runs[0].caveats[0].kind.word(), "lost-clients");
    let first = &lost.explanations[0];
    assert!(
        first.contains("until the run ended") && first.contains("old address"),
        "{first}"
    );
    let found = summary(&drill(14, &[&steps, SERVICE]));
    assert!(
        found
            .assessment()
            .headline()
            .ends_with("all expectations were met")
    );
}

#[test]
fn only_pods_have_a_service_by_default() {
    let has = |lines: &[&str]| drill(1, lines).scenario().addressing.service.is_some();
    let pods = "supervisor.kind = 'statefulset'";
    assert!(has(&[pods]));
    assert!(!has(&[pods, "workload.service = 'none'"]) && !has(&["supervisor.kind = 'process'"]));
}

/// Whether the Service leads to a node that answers.
async fn pings(cluster: &Cluster) -> bool {
    let ping = async {
        let mut stream = cluster.connect(cluster.addresses()[0]).await.ok()?;
        stream.write_all(b"PING\r\n").await.ok()?;
        stream.read_u8().await.ok()
    };
    timeout(Duration::from_millis(100), ping).await == Ok(Some(b'+'))
}

#[test]
fn the_service_leads_a_program_to_a_node_that_is_down_only_if_it_publishes_unready_ones() {
    let steps = "step = [{ at = '100ms', crash = 'm1', restart-after = '100ms', address = 'new' }, { at = '100ms', crash = 'r1' }]";
    for (unready, expected) in [(false, 6), (true, 5)] {
        let key = format!("workload.publish-not-ready = {unready}\nworkload.clients = []");
        let drill =
            drill(2, &[SERVICE, &key, steps]).client("shop", move |cluster: Cluster| async move {
                sleep(Duration::from_millis(600)).await;
                let mut answers = 0;
                for _ in 0..6 {
                    answers += u32::from(pings(&cluster).await);
                }
                Err::<(), _>(format!("{answers} answers"))
            });
        let errors = summary(&drill).runs[0].client_errors.join(" ");
        assert!(errors.contains(&format!("{expected} answers")), "{errors}");
    }
}

#[test]
fn a_new_address_is_that_of_the_node_before_if_addresses_are_reused() {
    let drill = drill(4, &["network.addresses = 'reused'", &moves("r1 r2 r3")]);
    for &world in WorldKind::ALL {
        let expected = ["127.254.0.3:7003", "127.0.0.1:7003", "127.0.0.1:7004"];
        assert_eq!(new_addresses(&log(&drill, world)), expected);
    }
}

#[test]
fn valkey_replaces_a_master_at_once_if_another_cluster_gets_its_address_and_redis_never() {
    let steps = "cluster.spares = 1\nstep = [{ before = true, run = 'CLUSTER ADDSLOTSRANGE 0 16383', on = 's1' }, \
                 { at = '1s', crash = 'm1', returns = 'never' }, { at = '1s', restart = 's1', address = 'of:m1' }]\nconfig.cluster-node-timeout = 3000";
    for (engine, failovers) in [("engine = 'valkey-9.1'", 1), ("engine = 'redis-7.0'", 0)] {
        let text = text(8, &[engine, steps]).replace("config.cluster-node-timeout = 1000", "");
        let run = summary(&Drill::parse(&text).unwrap()).runs.remove(0);
        let measures = run.measures.unwrap();
        assert_eq!(
            (measures.failovers.len(), measures.false_failovers),
            (failovers, 0)
        );
        assert_eq!(run.violations, []);
    }
}

#[test]
fn a_step_is_missed_if_the_address_that_it_wants_is_in_use() {
    let drill = drill(
        3,
        &["step = [{ at = '1s', restart = 'r1', address = 'of:m2' }]"],
    );
    let trace = log(&drill, WorldKind::Event);
    assert_eq!(new_addresses(&trace), ["127.254.0.3:7003"]);
    assert_eq!(
        check(&trace).verdict(),
        redrill_sim::checkers::Verdict::Unknown
    );
}

#[test]
fn only_a_cluster_with_node_ports_survives_new_addresses_for_all_nodes_at_once() {
    let ports = node_ports() + "network.clients-reach = 'forwarded'";
    for &world in WorldKind::ALL {
        let trace = log(&drill(6, &[EACH_KIND, ALL_AT_ONCE, &ports]), world);
        assert_eq!(work_at_the_end(&trace), [true; 3], "{world}");
    }
    let trace = log(
        &drill(6, &[EACH_KIND, ALL_AT_ONCE, SERVICE]),
        WorldKind::Event,
    );
    assert_eq!(work_at_the_end(&trace), [false; 3]);
}

#[test]
fn clients_fail_if_they_cannot_reach_what_the_nodes_announce() {
    let works = |reach, ports: &str| {
        let reach = format!("network.clients-reach = '{reach}'");
        work_at_the_end(&log(
            &drill(2, &[SERVICE, EACH_KIND, &reach, ports]),
            WorldKind::Event,
        ))[0]
    };
    assert!(works("own", "") && works("forwarded", &node_ports()));
    assert!(!works("forwarded", "") && !works("own", &node_ports()));
}

#[test]
fn a_node_that_announces_its_old_address_is_named_and_breaks_no_invariant() {
    let stale = [
        "config.cluster-announce-ip = '127.0.0.1'",
        "config.cluster-announce-ip = ''",
    ];
    for (line, is_wrong) in [(stale[0], true), (stale[1], true), ("", false)] {
        let summary = summary(&drill(5, &[SERVICE, line, &moves("m1")]));
        let said = summary.explanations.join(" ");
        assert_eq!(
            said.contains("m1 announces an address that does not lead to it"),
            is_wrong,
            "{said}"
        );
        assert_eq!(summary.runs[0].violations, []);
    }
}

#[test]
fn a_wrong_announcement_is_why_the_replica_is_not_in_sync() {
    let said = |ip: &str| {
        let step = format!(
            "step = [{{ at = '1s', on = 'm1', run = 'CONFIG SET cluster-announce-ip {ip}' }}]"
        );
        summary(&drill(4, &[&step])).explanations.join(" ")
    };
    let wrong = said("203.0.113.7");
    let cause =
        "r1 was in sync until m1 announced a wrong address (cluster-announce-ip 203.0.113.7)";
    assert!(wrong.contains(cause) && !wrong.contains("yet"), "{wrong}");
    assert_eq!(said("127.0.0.1"), "");
}

#[test]
fn mistakes_in_addresses_are_reported() {
    for (line, words) in [
        ("workload.service = 'redis:6379'", "without a port"),
        ("config.cluster-announce-port = 30001", "both announce"),
        ("workload.publish-not-ready = true", "there is no Service"),
        (
            "step = [{ at = '1s', restart = 'r1', address = 'of:m9' }]",
            "there is no node `m9`",
        ),
    ] {
        let error = Drill::parse(text(3, &[line])).unwrap_err().to_string();
        assert!(error.contains(words), "{error}");
    }
}

#[test]
fn the_port_of_a_node_may_be_the_bus_port_of_another_only_on_another_host() {
    let with_replica_at = |address: &str| {
        let master = "{ name = 'm1', address = '10.0.0.1:7000', slots = ['0-16383'] }";
        let replica = format!("{{ name = 'r1', address = '{address}', replica-of = 'm1' }}");
        Drill::parse(text(1, &[&format!("cluster.node = [{master}, {replica}]")]))
    };
    let error = with_replica_at("10.0.0.1:17000").unwrap_err().to_string();
    assert!(error.contains("m1 and r1 both have"), "{error}");
    with_replica_at("10.0.0.2:17000")
        .unwrap()
        .run()
        .unwrap()
        .assert_valid();
}

/// Real Valkey 9.1.0 did so in 16 of 16 runs.
#[test]
fn two_nodes_that_move_together_find_each_other_although_valkey_seldom_reconnects() {
    let drill = "engine = 'valkey-9.1'\nduration = '45s'\nconfig.appendonly = 'yes'\nworkload.clients = { count = 1, rate = '2/s' }
[[step]]\nat = '2s'\ncrash = ['m1', 'r3']\nhow = 'power-off'\naddress = 'new'\nfor = '40s'";
    let outcome = redrill::Drill::parse(drill)
        .unwrap()
        .seeds(0..4)
        .run()
        .unwrap();
    outcome.assert_valid();
}
