//! Runs the steps of three public guides to Redis Cluster. If a step of a guide also fails with the
//! real server, the test checks that it fails and then runs what the guide intended.

use crate::Test;
use crate::sandbox::Sandbox;
use crate::tools::Tool;

pub(crate) const TESTS: &[Test] = &[
    Test {
        name: "guide_000_scaling_with_redis_cluster",
        needs: &[Tool::RedisTools, Tool::PythonClient],
        run: scaling_with_redis_cluster,
    },
    Test {
        name: "guide_001_sharding_and_masterless_failover",
        needs: &[Tool::RedisTools],
        run: sharding_and_masterless_failover,
    },
];

pub(crate) const LONG_TESTS: &[Test] = &[Test {
    name: "guide_002_how_to_set_up_redis_cluster_for_high_availability",
    needs: &[Tool::RedisTools, Tool::PythonClient],
    run: how_to_set_up_redis_cluster_for_high_availability,
}];

#[track_caller]
fn assert_contains(text: &str, wanted: &[&str]) {
    for wanted in wanted {
        assert!(text.contains(wanted), "no `{wanted}` in:\n{text}");
    }
}

/// Waits until each of these nodes knows all others and no handshake is in progress.
fn wait_until_known(sandbox: &Sandbox, ports: &[u16]) {
    for &port in ports {
        sandbox.eventually(&format!("{port} knows {} nodes", ports.len()), |sandbox| {
            let nodes = sandbox.cli(port, &["CLUSTER", "NODES"]);
            nodes.lines().count() == ports.len() && !nodes.contains("handshake")
        });
    }
}

/// Waits until a replica is connected to its master.
fn wait_until_replicating(sandbox: &Sandbox, port: u16) {
    sandbox.eventually(&format!("{port} is connected to its master"), |sandbox| {
        let role = sandbox.cli(port, &["ROLE"]);
        role.starts_with("slave") && role.contains("connected")
    });
}

fn node_id(sandbox: &Sandbox, port: u16) -> String {
    sandbox.cli(port, &["CLUSTER", "MYID"])
}

/// Waits until `redis-cli --cluster check` reports no problem. After a resharding, it takes a while
/// until all nodes know the new owners.
fn check(sandbox: &mut Sandbox) {
    let here = format!("127.0.0.1:{}", sandbox.port(7000));
    sandbox.eventually("the check reports no problem", |sandbox| {
        let checked = sandbox.cli(7000, &["--cluster", "check", &here]);
        checked.contains("[OK] All nodes agree about slots configuration.")
            && checked.contains("[OK] All 16384 slots covered.")
            && !checked.contains("[WARNING]")
    });
    sandbox.shell("redis-cli --cluster check 127.0.0.1:7000");
}

fn scaling_with_redis_cluster(sandbox: &mut Sandbox) {
    // 1. Prepare configuration files, 2. start the servers.
    for port in ["7000", "7001", "7002"] {
        let file = "cat > redis-7000.conf << EOF
port 7000
cluster-enabled yes
cluster-config-file nodes-7000.conf
cluster-node-timeout 5000
appendonly yes
dir /opt/redis-cluster/7000
EOF
mkdir -p 7000";
        sandbox.shell(&file.replace("7000", port));
        sandbox.shell(&format!("redis-server redis-{port}.conf &"));
    }
    wait_until_up(sandbox, &[7000, 7001, 7002]);

    // 3. Create the cluster.
    let created = sandbox.shell_with(
        "redis-cli --cluster create 127.0.0.1:7000 127.0.0.1:7001 127.0.0.1:7002 --cluster-replicas 0",
        &["yes"],
    );
    assert_contains(
        &created.text,
        &[
            "Master[0] -> Slots 0 - 5460",
            "Master[1] -> Slots 5461 - 10922",
            "Master[2] -> Slots 10923 - 16383",
            "[OK] All 16384 slots covered.",
        ],
    );
    sandbox.wait_until_ok(&[7000, 7001, 7002]);

    connecting_as_a_client(sandbox);
    slot_aware_operations(sandbox);
    scaling_out_and_in(sandbox);
}

fn wait_until_up(sandbox: &Sandbox, ports: &[u16]) {
    for &port in ports {
        sandbox.eventually(&format!("{port} answers"), |sandbox| {
            sandbox.cli(port, &["PING"]) == "PONG"
        });
    }
}

fn connecting_as_a_client(sandbox: &mut Sandbox) {
    // The guide describes the startup node with a dict, as the old package redis-py-cluster expects.
    // redis-py needs a ClusterNode and fails before it connects to a server.
    let program = r#"
from redis.cluster import RedisCluster, ClusterNode

rc = RedisCluster(
startup_nodes=[ClusterNode("127.0.0.1", 7000)],
decode_responses=True
)

rc.set("user:1001", "alice")
print(rc.get("user:1001"))
"#;
    assert_eq!(sandbox.python(program), "alice\n");
}

fn slot_aware_operations(sandbox: &mut Sandbox) {
    let across = sandbox.shell("redis-cli -c -p 7000 MGET user:1001 user:2001");
    assert_contains(
        &across,
        &["CROSSSLOT Keys in request don't hash to the same slot"],
    );
    let tagged = sandbox.shell(
        r#"redis-cli -c -p 7000 << EOF
SET user:{group1}:1001 "alice"
SET user:{group1}:1002 "bob"
MGET user:{group1}:1001 user:{group1}:1002
EOF"#,
    );
    assert_contains(&tagged, &["OK", "alice", "bob"]);
}

fn scaling_out_and_in(sandbox: &mut Sandbox) {
    let fill =
        "for i in $(seq 1 300); do echo \"SET key:$i value:$i\"; done | redis-cli -c -p 7000";
    let filled = sandbox.shell(fill);
    assert_eq!(filled.matches("OK").count(), 300, "{filled}");

    // Start the new server, add the node, rebalance.
    sandbox.shell("sed s/7000/7003/g redis-7000.conf > redis-7003.conf; mkdir -p 7003");
    sandbox.shell("redis-server redis-7003.conf &");
    wait_until_up(sandbox, &[7003]);
    let added = sandbox.shell("redis-cli --cluster add-node 127.0.0.1:7003 127.0.0.1:7000");
    assert_contains(&added, &["[OK] New node added correctly."]);
    wait_until_known(sandbox, &[7000, 7001, 7002, 7003]);
    sandbox.wait_until_ok(&[7000, 7001, 7002, 7003]);
    let rebalanced = sandbox.shell("redis-cli --cluster rebalance 127.0.0.1:7000");
    assert_contains(&rebalanced, &["*** No rebalancing needed!"]);
    // By default, `rebalance` ignores masters without slots.
    sandbox.shell("redis-cli --cluster rebalance 127.0.0.1:7000 --cluster-use-empty-masters");
    check(sandbox);
    let slot_ranges = |sandbox: &Sandbox| {
        let info = sandbox.cli(7003, &["CLUSTER", "NODES"]);
        let own = info
            .lines()
            .find(|line| line.contains("myself"))
            .unwrap()
            .to_owned();
        own.split(' ').skip(8).count()
    };
    assert_eq!(slot_ranges(sandbox), 3, "one range from each other master");
    check_values(sandbox);

    // Scaling in: migrate the slots away, remove the node.
    let (from, to) = (node_id(sandbox, 7003), node_id(sandbox, 7000));
    let resharded = sandbox.shell_with(
        "redis-cli --cluster reshard 127.0.0.1:7000",
        &["4096", &to, &from, "done", "yes"],
    );
    assert!(resharded.success, "{}", resharded.text);
    check(sandbox);
    assert_eq!(slot_ranges(sandbox), 0);
    let removed = sandbox
        .shell("redis-cli --cluster del-node 127.0.0.1:7000 $(redis-cli -p 7003 cluster myid)");
    assert_contains(
        &removed,
        &["Sending CLUSTER FORGET messages to the cluster"],
    );
    sandbox.eventually("three nodes are left", |sandbox| {
        sandbox
            .cli(7000, &["CLUSTER", "INFO"])
            .contains("cluster_known_nodes:3")
    });
    check(sandbox);
    check_values(sandbox);
}

fn check_values(sandbox: &mut Sandbox) {
    let read = "for i in $(seq 1 300); do echo \"GET key:$i\"; done | redis-cli -c -p 7000 | grep -v Redirected";
    let values = sandbox.shell(read);
    let expected: Vec<String> = (1..=300).map(|i| format!("value:{i}")).collect();
    assert_eq!(values.lines().collect::<Vec<_>>(), expected);
}

fn sharding_and_masterless_failover(sandbox: &mut Sandbox) {
    // The directive `--cluster-save-config` of the guide does not exist.
    let start =
        "redis-server --port 7000 --cluster-config-file nodes-7000.conf --cluster-save-config";
    let refused = sandbox.shell_with(start, &[]);
    assert!(!refused.success, "{}", refused.text);
    for port in ["7000", "7001", "7002", "7003"] {
        let start = "mkdir -p 7000; cd 7000; redis-server --port 7000 --cluster-config-file nodes-7000.conf > log &";
        sandbox.shell(&start.replace("7000", port));
    }
    wait_until_up(sandbox, &[7000, 7001, 7002, 7003]);
    let created = sandbox.shell_with(
        "redis-cli --cluster create 127.0.0.1:7000 127.0.0.1:7001 127.0.0.1:7002 --cluster-replicas 0",
        &["yes"],
    );
    assert_contains(&created.text, &["[OK] All 16384 slots covered."]);
    sandbox.wait_until_ok(&[7000, 7001, 7002]);

    // The option of the guide does not exist. In redis-cli it is called --cluster-master-id.
    let refused = sandbox.shell_with(
        "redis-cli --cluster add-node 127.0.0.1:7003 127.0.0.1:7000 --cluster-slave --cluster-master-node $(redis-cli -p 7001 cluster myid)",
        &[],
    );
    assert!(!refused.success, "{}", refused.text);
    let added = sandbox.shell(
        "redis-cli --cluster add-node 127.0.0.1:7003 127.0.0.1:7000 --cluster-slave --cluster-master-id $(redis-cli -c -p 7000 CLUSTER NODES | grep 7001@ | cut -d' ' -f1)",
    );
    assert_contains(&added, &["[OK] New node added correctly."]);
    wait_until_replicating(sandbox, 7003);
    check(sandbox);

    // "If the client is on the wrong node, that node will respond with a MOVED redirect."
    assert_contains(
        &sandbox.shell("redis-cli -p 7001 GET foo"),
        &["MOVED 12182 127.0.0.1:"],
    );

    // "failover: Manually initiates a failover for a specific master."
    let called = sandbox.shell("redis-cli --cluster call 127.0.0.1:7000 PING");
    assert_eq!(called.matches("PONG").count(), 4, "{called}");
    assert_contains(
        &sandbox.shell("redis-cli -p 7003 CLUSTER FAILOVER"),
        &["OK"],
    );
    sandbox.eventually("7003 is a master", |sandbox| {
        sandbox.cli(7003, &["ROLE"]).starts_with("master")
    });
    sandbox.eventually("7001 is a replica", |sandbox| {
        sandbox.cli(7001, &["ROLE"]).starts_with("slave")
    });
    sandbox.wait_until_ok(&[7000, 7001, 7002, 7003]);
    sandbox.eventually("every node sees the new master", |sandbox| {
        [7000, 7001, 7002, 7003].iter().all(|&port| {
            let nodes = sandbox.cli(port, &["CLUSTER", "NODES"]);
            nodes.lines().filter(|line| line.contains("master")).count() == 3
        })
    });
    assert_contains(
        &sandbox.shell("redis-cli --cluster info 127.0.0.1:7000"),
        &["in 3 masters."],
    );
    assert_contains(
        &sandbox.shell("redis-cli --cluster fix 127.0.0.1:7000"),
        &["[OK] All 16384 slots covered."],
    );
}

fn how_to_set_up_redis_cluster_for_high_availability(sandbox: &mut Sandbox) {
    set_up_six_nodes(sandbox);
    verify_the_cluster(sandbox);
    connect_from_an_application(sandbox);
    simulate_failover(sandbox);
    add_nodes(sandbox);
}

const CONFIGURATION: &str = r#"
mkdir -p /opt/redis-cluster/{7000,7001,7002,7003,7004,7005,7006,7007}
for port in 7000 7001 7002 7003 7004 7005 7006 7007; do
cat > /opt/redis-cluster/$port/redis.conf << EOF
# Basic settings
port $port
bind 0.0.0.0

# Enable cluster mode
cluster-enabled yes
cluster-config-file nodes-$port.conf
cluster-node-timeout 5000

# Persistence settings
appendonly yes
appendfilename "appendonly-$port.aof"
dir /opt/redis-cluster/$port

# Memory limit - adjust for your environment
maxmemory 256mb
maxmemory-policy allkeys-lru

# Logging
logfile /opt/redis-cluster/$port/redis.log
loglevel notice
EOF
done"#;

fn set_up_six_nodes(sandbox: &mut Sandbox) {
    // Steps 1 and 2. The guide binds to 0.0.0.0 without a password. In protected mode, only clients
    // on the same host can connect then.
    sandbox.shell(CONFIGURATION);
    sandbox.shell(
        "for port in 7000 7001 7002 7003 7004 7005; do
    redis-server /opt/redis-cluster/$port/redis.conf &
    echo \"Started Redis on port $port\"
done",
    );
    wait_until_up(sandbox, &[7000, 7001, 7002, 7003, 7004, 7005]);
    let pings = sandbox.shell(
        "for port in 7000 7001 7002 7003 7004 7005; do
    redis-cli -p $port ping
done",
    );
    assert_eq!(pings, "PONG\n".repeat(6));

    // Step 3.
    let created = sandbox.shell_with(
        "redis-cli --cluster create \\
    127.0.0.1:7000 \\
    127.0.0.1:7001 \\
    127.0.0.1:7002 \\
    127.0.0.1:7003 \\
    127.0.0.1:7004 \\
    127.0.0.1:7005 \\
    --cluster-replicas 1",
        &["yes"],
    );
    assert_contains(
        &created.text,
        &[
            "[OK] All nodes agree about slots configuration.",
            "[OK] All 16384 slots covered.",
        ],
    );
    sandbox.wait_until_ok(&[7000, 7001, 7002, 7003, 7004, 7005]);
}

fn verify_the_cluster(sandbox: &mut Sandbox) {
    sandbox.eventually("six nodes are known", |sandbox| {
        sandbox
            .cli(7000, &["CLUSTER", "INFO"])
            .contains("cluster_known_nodes:6")
    });
    assert_contains(
        &sandbox.shell("redis-cli -p 7000 cluster info"),
        &[
            "cluster_state:ok",
            "cluster_slots_assigned:16384",
            "cluster_slots_ok:16384",
            "cluster_known_nodes:6",
            "cluster_size:3",
        ],
    );
    sandbox.eventually("there are three replicas", |sandbox| {
        let nodes = sandbox.cli(7000, &["CLUSTER", "NODES"]);
        nodes.lines().filter(|line| line.contains("slave ")).count() == 3
    });
    let nodes = sandbox.shell("redis-cli -p 7000 cluster nodes");
    let owners = nodes.lines().filter(|line| line.contains(" connected "));
    assert_eq!(owners.count(), 3, "{nodes}");
}

fn connect_from_an_application(sandbox: &mut Sandbox) {
    let program = r#"
from redis.cluster import RedisCluster

# Connect to the Redis Cluster
# The client discovers all nodes from the startup node
cluster = RedisCluster(
    host="127.0.0.1",
    port=7000,
    decode_responses=True,
    # Skip full cluster coverage check during development
    skip_full_coverage_check=True
)

# Basic operations work the same as standalone Redis
cluster.set("user:1", "alice")
value = cluster.get("user:1")
print(f"Got value: {value}")

# Hash tags force related keys to the same slot
# Keys with the same {tag} go to the same node
cluster.set("{order:100}.items", "item1,item2")
cluster.set("{order:100}.total", "59.99")
cluster.set("{order:100}.status", "pending")

# This allows multi-key operations on related data
pipe = cluster.pipeline()
pipe.get("{order:100}.items")
pipe.get("{order:100}.total")
pipe.get("{order:100}.status")
results = pipe.execute()
print(f"Order data: {results}")
"#;
    assert_eq!(
        sandbox.python(program),
        "Got value: alice\nOrder data: ['item1,item2', '59.99', 'pending']\n"
    );
}

fn simulate_failover(sandbox: &mut Sandbox) {
    // A test is faster than a reader of the guide, so we have to wait for the first synchronization.
    for port in [7003, 7004, 7005] {
        wait_until_replicating(sandbox, port);
    }
    let masters = sandbox.shell("redis-cli -p 7000 cluster nodes | grep master");
    assert_eq!(masters.lines().count(), 3, "{masters}");
    sandbox.shell("redis-cli -p 7001 DEBUG sleep 30 > /dev/null 2>&1 &");
    let sleeper = format!(":{}@", sandbox.port(7001));
    let promoted = |sandbox: &Sandbox| {
        let nodes = sandbox.cli(7000, &["CLUSTER", "NODES"]);
        let line_of = |port: &str| {
            nodes
                .lines()
                .find(|line| line.contains(port))
                .map(str::to_owned)
        };
        let failed = line_of(&sleeper).is_some_and(|line| line.contains("fail"));
        let masters = nodes
            .lines()
            .filter(|line| line.contains("master") && !line.contains("fail"));
        failed && masters.count() == 3
    };
    sandbox.eventually("the replica is promoted", promoted);
    sandbox.wait_until_ok(&[7000]);
    let state = sandbox.shell("redis-cli -p 7000 cluster info | grep cluster_state");
    assert_contains(&state, &["cluster_state:ok"]);
    sandbox.eventually("7001 comes back as a replica", |sandbox| {
        sandbox.cli(7001, &["ROLE"]).starts_with("slave")
    });
    sandbox.wait_until_ok(&[7000, 7001, 7002, 7003, 7004, 7005]);
}

fn add_nodes(sandbox: &mut Sandbox) {
    sandbox.shell("redis-server /opt/redis-cluster/7006/redis.conf &");
    wait_until_up(sandbox, &[7006]);
    let added = sandbox.shell("redis-cli --cluster add-node 127.0.0.1:7006 127.0.0.1:7000");
    assert_contains(&added, &["[OK] New node added correctly."]);
    wait_until_known(sandbox, &[7000, 7001, 7002, 7003, 7004, 7005, 7006]);
    sandbox.wait_until_ok(&[7006]);
    sandbox.shell(
        "redis-cli --cluster reshard 127.0.0.1:7000 \\
    --cluster-from $(redis-cli -p 7000 cluster myid) \\
    --cluster-to $(redis-cli -p 7006 cluster myid) \\
    --cluster-slots 4096 \\
    --cluster-yes",
    );
    check(sandbox);
    sandbox.shell("redis-server /opt/redis-cluster/7007/redis.conf &");
    wait_until_up(sandbox, &[7007]);
    let added = sandbox.shell(
        "redis-cli --cluster add-node 127.0.0.1:7007 127.0.0.1:7000 \\
    --cluster-slave \\
    --cluster-master-id $(redis-cli -p 7006 cluster myid)",
    );
    assert_contains(&added, &["[OK] New node added correctly."]);
    wait_until_replicating(sandbox, 7007);
    check(sandbox);
}
