//! Tests clusters that consist of `redis-server` and `redrill-server` nodes.

use crate::Test;
use crate::sandbox::{Sandbox, ServerKind};
use crate::tools::Tool;

const NEEDS: &[Tool] = &[Tool::RedisTools, Tool::RedisServer];

pub(crate) const TESTS: &[Test] = &[
    Test {
        name: "redis_masters_with_redrill_replicas_fail_over_and_back",
        needs: NEEDS,
        run: |sandbox| fail_over_and_back(sandbox, ServerKind::Redis, ServerKind::Redrill),
    },
    Test {
        name: "redrill_masters_with_redis_replicas_fail_over_and_back",
        needs: NEEDS,
        run: |sandbox| fail_over_and_back(sandbox, ServerKind::Redrill, ServerKind::Redis),
    },
    Test {
        name: "slots_and_keys_move_between_redis_and_redrill_masters",
        needs: NEEDS,
        run: slots_move_both_ways,
    },
];

/// Starts three masters on 7000 to 7002 and their replicas on 7003 to 7005, and waits until they are
/// in sync.
pub(crate) fn cluster(sandbox: &mut Sandbox, masters: ServerKind, replicas: ServerKind) {
    for port in 7000..7006 {
        sandbox.start(if port < 7003 { masters } else { replicas }, port, &[]);
    }
    sandbox.shell(
        "redis-cli --cluster create 127.0.0.1:7000 127.0.0.1:7001 127.0.0.1:7002 \\
    127.0.0.1:7003 127.0.0.1:7004 127.0.0.1:7005 --cluster-replicas 1 --cluster-yes",
    );
    wait_until_in_sync(sandbox);
}

/// Waits until all six nodes report `cluster_state:ok` and every replica is connected to its master.
pub(crate) fn wait_until_in_sync(sandbox: &Sandbox) {
    for port in 7000..7006 {
        sandbox.eventually(&format!("{port} sees a healthy cluster"), |sandbox| {
            let info = sandbox.cli(port, &["CLUSTER", "INFO"]);
            let nodes = sandbox.cli(port, &["CLUSTER", "NODES"]);
            let replicas = nodes.lines().filter(|line| line.contains("slave "));
            info.contains("cluster_state:ok")
                && !nodes.contains("fail")
                && nodes.lines().count() == 6
                && replicas.count() == 3
        });
        sandbox.eventually(&format!("{port} is a master or in sync"), |sandbox| {
            let role = sandbox.cli(port, &["ROLE"]);
            role.starts_with("master") || role.contains("connected")
        });
    }
}

/// The port of a master's replica.
pub(crate) fn replica_of(sandbox: &Sandbox, master: u16) -> u16 {
    let role = sandbox.cli(master, &["ROLE"]);
    let found = (7000..7006).find(|&port| {
        port != master
            && role
                .lines()
                .any(|line| line == sandbox.port(port).to_string())
    });
    found.unwrap_or_else(|| panic!("{master} has no replica: {role}"))
}

/// Writes a value of every type, all in a slot of the first master.
const FILL: &[&[&str]] = &[
    &["SET", "{b}string", "text"],
    &["SET", "{b}number", "12345"],
    &["SETEX", "{b}expiring", "1000", "soon"],
    &["HSET", "{b}hash", "field", "value", "other", "17"],
    &["RPUSH", "{b}list", "one", "2", "three"],
    &["SADD", "{b}numbers", "3", "1", "2"],
    &["XADD", "{b}stream", "*", "job", "1"],
    &["XADD", "{b}stream", "MAXLEN", "~", "9", "*", "other", "2"],
    &["XGROUP", "CREATE", "{b}stream", "g", "0"],
    &["XREADGROUP", "GROUP", "g", "c", "STREAMS", "{b}stream", ">"],
    &["SADD", "{b}set", "a", "b", "c"],
    &[
        "ZADD",
        "{b}sorted",
        "1.5",
        "one and a half",
        "-inf",
        "least",
    ],
];

/// Reads the values back. Only commands whose reply does not depend on the order of elements.
const READ: &[&[&str]] = &[
    &["GET", "{b}string"],
    &["GET", "{b}number"],
    &["GET", "{b}expiring"],
    &["HGET", "{b}hash", "other"],
    &["LRANGE", "{b}list", "0", "-1"],
    &["SCARD", "{b}numbers"],
    &["SISMEMBER", "{b}set", "b"],
    &["ZRANGE", "{b}sorted", "0", "-1", "WITHSCORES"],
    &["XINFO", "STREAM", "{b}stream"],
    &["XPENDING", "{b}stream", "g"],
    &["HLEN", "{b}long"],
];

fn fill(sandbox: &mut Sandbox) {
    for words in FILL {
        let reply = sandbox.cli(7000, words);
        assert!(
            !reply.contains("ERR") && !reply.is_empty(),
            "{words:?}: {reply}"
        );
    }
    // A hash that is too large for the compact encoding.
    let fields = "for i in $(seq 1 1000); do echo \"HSET {b}long field-$i value-$i\"; done | redis-cli -p 7000";
    assert_eq!(sandbox.shell(fields).lines().count(), 1000);
}

/// Reads the values that [`fill`] wrote. Works on masters and replicas.
fn read(sandbox: &Sandbox, port: u16) -> Vec<String> {
    let port_text = sandbox.port(port).to_string();
    READ.iter()
        .map(|words| {
            let script = format!("READONLY\n{}\n", words.join(" "));
            let replies = sandbox.cli_with(&["-p", &port_text], &script);
            replies.trim_start_matches("OK\n").to_owned()
        })
        .collect()
}

fn fail_over_and_back(sandbox: &mut Sandbox, masters: ServerKind, replicas: ServerKind) {
    cluster(sandbox, masters, replicas);
    fill(sandbox);
    let written = read(sandbox, 7000);
    let replica = replica_of(sandbox, 7000);
    sandbox.eventually("the replica has every type", |sandbox| {
        read(sandbox, replica) == written
    });

    sandbox.kill(7000);
    sandbox.eventually("the replica is promoted", |sandbox| {
        sandbox.cli(replica, &["ROLE"]).starts_with("master")
    });
    sandbox.eventually("it accepts writes", |sandbox| {
        sandbox.cli(replica, &["SET", "{b}after", "the failover"]) == "OK"
    });
    assert_eq!(read(sandbox, replica), written);

    // The old master returns as a replica. A manual failover makes it a master again.
    sandbox.start(masters, 7000, &[]);
    wait_until_in_sync(sandbox);
    sandbox.eventually("the old master has all data", |sandbox| {
        read(sandbox, 7000) == written
            && sandbox
                .cli_with(
                    &["-p", &sandbox.port(7000).to_string()],
                    "READONLY\nGET {b}after\n",
                )
                .contains("the failover")
    });
    assert_eq!(sandbox.cli(7000, &["CLUSTER", "FAILOVER"]), "OK");
    sandbox.eventually("it is a master again", |sandbox| {
        sandbox.cli(7000, &["ROLE"]).starts_with("master")
    });
    wait_until_in_sync(sandbox);
    assert_eq!(replica_of(sandbox, 7000), replica);
    sandbox.shell("redis-cli --cluster check 127.0.0.1:7000");
    let role = sandbox.cli(replica, &["INFO", "replication"]);
    assert!(role.contains("master_link_status:up"), "{role}");
    // After a manual failover, a partial resynchronization is enough.
    let stats = sandbox.cli(7000, &["INFO", "stats"]);
    assert!(stats.contains("sync_partial_ok:1"), "{stats}");
}

fn slots_move_both_ways(sandbox: &mut Sandbox) {
    sandbox.start(ServerKind::Redis, 7000, &[]);
    sandbox.start(ServerKind::Redrill, 7001, &[]);
    sandbox.start(ServerKind::Redis, 7002, &[]);
    sandbox.shell(
        "redis-cli --cluster create 127.0.0.1:7000 127.0.0.1:7001 127.0.0.1:7002 --cluster-yes",
    );
    sandbox.wait_until_ok(&[7000, 7001, 7002]);
    fill(sandbox);
    let written = read(sandbox, 7000);
    // The lowest slots move first, and the keys are in slot 3300.
    let slots = redrill_testing::short_or_long(3301, 16_384);
    for (from, to) in [(7000, 7001), (7001, 7002)] {
        let moved = sandbox.shell(&format!(
            "redis-cli --cluster reshard 127.0.0.1:7000 --cluster-from $(redis-cli -p {from} cluster myid) \\
    --cluster-to $(redis-cli -p {to} cluster myid) --cluster-slots {slots} --cluster-yes",
        ));
        assert!(!moved.contains("ERR"), "{moved}");
        sandbox.eventually("the new owner serves the slot", |sandbox| {
            read(sandbox, to) == written
        });
        sandbox.eventually("the check reports no problem", |sandbox| {
            let here = format!("127.0.0.1:{}", sandbox.port(7000));
            let checked = sandbox.cli(7000, &["--cluster", "check", &here]);
            checked.contains("[OK] All nodes agree") && !checked.contains("[WARNING]")
        });
    }
}
