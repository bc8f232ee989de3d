//! Load tests: `redis-benchmark`, thousands of clients, slow clients and a memory limit.

use std::fs;
use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use crate::Test;
use crate::sandbox::{Sandbox, ServerKind};
use crate::tools::Tool;

pub(crate) const TESTS: &[Test] = &[Test {
    name: "redis_cli_makes_backups_and_reads_command_docs",
    needs: &[Tool::RedisTools],
    run: redis_cli_features,
}];

pub(crate) const LONG_TESTS: &[Test] = &[
    Test {
        name: "redis_benchmark_runs_without_errors",
        needs: &[Tool::RedisTools],
        run: redis_benchmark,
    },
    Test {
        name: "five_thousand_clients_are_served_at_once",
        needs: &[Tool::RedisTools],
        run: five_thousand_clients,
    },
    Test {
        name: "a_client_that_does_not_read_is_disconnected",
        needs: &[Tool::RedisTools],
        run: slow_reader,
    },
    Test {
        name: "incomplete_commands_do_not_block_other_clients",
        needs: &[Tool::RedisTools],
        run: incomplete_commands,
    },
    Test {
        name: "memory_stays_within_maxmemory_under_load",
        needs: &[Tool::RedisTools],
        run: memory_limit,
    },
];

fn start(sandbox: &mut Sandbox, directives: &[(&str, &str)]) {
    sandbox.start_single_masters(&[(ServerKind::Redrill, 7000)], directives);
}

fn redis_cli_features(sandbox: &mut Sandbox) {
    start(sandbox, &[("repl-diskless-sync-delay", "0")]);
    let sets: String = (0..100)
        .map(|number| format!("SET key:{number} value\n"))
        .collect();
    sandbox.cli_with(&["-p", &sandbox.port(7000).to_string()], &sets);
    // redis-cli waits until the server closes the connection after the snapshot.
    for (option, file, keys) in [
        ("--rdb", "all.rdb", 100),
        ("--functions-rdb", "none.rdb", 0),
    ] {
        sandbox.shell(&format!("timeout 60 redis-cli -p 7000 {option} {file}"));
        let backup = fs::read(sandbox.folder().join(file)).unwrap();
        let read = redrill_node::formats::rdb::decode(&backup).unwrap();
        assert_eq!(read.entries.len(), keys, "{file}");
    }
    sandbox.shell("timeout 60 redis-cli --cluster backup 127.0.0.1:7000 .");
    let docs = sandbox.cli(7000, &["--json", "COMMAND", "DOCS", "ZMPOP"]);
    assert!(
        docs.contains(r#""name":"numkeys","type":"integer""#),
        "{docs}"
    );
}

fn connect(sandbox: &Sandbox) -> TcpStream {
    let stream = TcpStream::connect(("127.0.0.1", sandbox.port(7000))).unwrap();
    stream
        .set_read_timeout(Some(Duration::from_secs(30)))
        .unwrap();
    stream
}

#[track_caller]
fn assert_reply(stream: &mut TcpStream, command: &str, expected: &str) {
    stream.write_all(command.as_bytes()).unwrap();
    let mut reply = vec![0; expected.len()];
    stream.read_exact(&mut reply).unwrap();
    assert_eq!(String::from_utf8_lossy(&reply), expected);
}

fn redis_benchmark(sandbox: &mut Sandbox) {
    for port in 7000..7003 {
        sandbox.start(ServerKind::Redrill, port, &[]);
    }
    sandbox.shell(
        "redis-cli --cluster create 127.0.0.1:7000 127.0.0.1:7001 127.0.0.1:7002 --cluster-yes",
    );
    sandbox.wait_until_ok(&[7000, 7001, 7002]);
    for options in ["-P 1", "-P 100 -r 1000"] {
        let printed = sandbox.shell(&format!(
            "redis-benchmark --cluster -p 7000 -t set,get,incr,lpush,rpush,lpop,rpop,sadd,hset,spop,zadd,zpopmin,lrange_100,mset -c 50 -n 10000 {options} -q",
        ));
        assert!(printed.contains("requests per second"), "{printed}");
        let lowered = printed.to_lowercase();
        assert!(
            !lowered.contains("error") && !lowered.contains("err "),
            "{printed}"
        );
    }
}

fn five_thousand_clients(sandbox: &mut Sandbox) {
    start(sandbox, &[]);
    let mut clients: Vec<TcpStream> = (0..5000).map(|_| connect(sandbox)).collect();
    for client in &mut clients {
        client.write_all(b"INCR visits\r\n").unwrap();
    }
    for client in &mut clients {
        let mut reply = [0; 64];
        assert!(client.read(&mut reply).unwrap() > 0 && reply[0] == b':');
    }
    assert_eq!(sandbox.cli(7000, &["GET", "visits"]), "5000");
    let info = sandbox.cli(7000, &["INFO", "clients"]);
    assert!(info.contains("connected_clients:5001"), "{info}");
}

fn slow_reader(sandbox: &mut Sandbox) {
    start(sandbox, &[("client-output-buffer-limit", "normal 1mb 0 0")]);
    let set = format!(
        "*3\r\n$3\r\nSET\r\n$4\r\nlong\r\n$60000\r\n{:060000}\r\n",
        0
    );
    assert_reply(&mut connect(sandbox), &set, "+OK\r\n");
    let mut reader = connect(sandbox);
    reader
        .set_write_timeout(Some(Duration::from_secs(10)))
        .unwrap();
    // The replies are much longer than the kernel's buffers, and the client reads nothing.
    for _ in 0..1000 {
        if reader.write_all(b"GET long\r\n").is_err() {
            break;
        }
    }
    sandbox.eventually("the client is disconnected", |sandbox| {
        sandbox
            .cli(7000, &["INFO", "clients"])
            .contains("connected_clients:1\r")
    });
    assert_reply(&mut connect(sandbox), "PING\r\n", "+PONG\r\n");
    let mut rest = Vec::new();
    match reader.read_to_end(&mut rest) {
        Ok(_) => {}
        Err(error) => assert_eq!(error.kind(), ErrorKind::ConnectionReset),
    }
    assert!(rest.len() < 100_000_000, "{} bytes arrived", rest.len());
}

fn incomplete_commands(sandbox: &mut Sandbox) {
    start(sandbox, &[]);
    let mut incomplete: Vec<TcpStream> = (0..50).map(|_| connect(sandbox)).collect();
    for client in &mut incomplete {
        client
            .write_all(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1000000\r\nhalf")
            .unwrap();
    }
    assert_reply(&mut connect(sandbox), "PING\r\n", "+PONG\r\n");
    assert_reply(&mut connect(sandbox), "SET k v\r\n", "+OK\r\n");
    for mut client in incomplete {
        client.write_all(&vec![b'x'; 1_000_000 - 4]).unwrap();
        assert_reply(&mut client, "\r\n", "+OK\r\n");
    }
    assert_eq!(sandbox.cli(7000, &["STRLEN", "k"]), "1000000");
}

fn memory_limit(sandbox: &mut Sandbox) {
    start(
        sandbox,
        &[("maxmemory", "50mb"), ("maxmemory-policy", "allkeys-lru")],
    );
    sandbox.shell("redis-benchmark -p 7000 -t set,hset,lpush -r 1000000 -n 300000 -d 500 -P 16 -q");
    let used = |field: &str| -> f64 {
        let info = sandbox.cli(7000, &["INFO", "memory"]);
        let line = info.lines().find_map(|line| line.strip_prefix(field));
        line.unwrap()
            .trim_start_matches(':')
            .trim()
            .parse()
            .unwrap()
    };
    let limit = f64::from(50 << 20);
    assert!(
        used("used_memory") <= limit * 1.1,
        "{}",
        used("used_memory")
    );
    // The resident memory also contains the program and the allocator's overhead.
    let resident = sandbox.resident_kb(7000) as f64 * 1024.0;
    assert!(
        resident <= limit * 1.1 + f64::from(20 << 20),
        "{resident} bytes are resident"
    );
    let evicted = sandbox.cli(7000, &["INFO", "stats"]);
    assert!(!evicted.contains("evicted_keys:0\r"), "{evicted}");
}
