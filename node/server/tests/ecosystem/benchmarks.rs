//! Benchmarks that compare `redrill-server` with `redis-server`. They take minutes and only run on
//! request: `cargo test --release -p redrill-server --test ecosystem benchmark_ -- --ignored --nocapture`.

use std::fmt::Write as _;
use std::io::{Read, Write as _};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use crate::Test;
use crate::mixed::{cluster, replica_of, wait_until_in_sync};
use crate::sandbox::{Sandbox, ServerKind};
use crate::tools::Tool;

const NEEDS: &[Tool] = &[Tool::RedisTools, Tool::RedisServer];

pub(crate) const TESTS: &[Test] = &[
    Test {
        name: "benchmark_requests_per_second",
        needs: NEEDS,
        run: speed,
    },
    Test {
        name: "benchmark_memory",
        needs: NEEDS,
        run: memory,
    },
    Test {
        name: "benchmark_failovers_in_mixed_clusters",
        needs: NEEDS,
        run: failovers,
    },
];

/// How often each server is measured. The servers alternate, so that both see the same conditions.
const ROUNDS: usize = 5;

/// Starts `redis-server` on port 7000 and `redrill-server` on port 7001, each as a cluster of its own.
fn start_both(sandbox: &mut Sandbox) {
    sandbox.start_single_masters(
        &[(ServerKind::Redis, 7000), (ServerKind::Redrill, 7001)],
        &[],
    );
}

/// Runs `redis-benchmark` with the server on the first processor and the clients on the second.
fn speed(sandbox: &mut Sandbox) {
    start_both(sandbox);
    for port in [7000, 7001] {
        let pid = sandbox.pid(port);
        sandbox.shell(&format!("taskset -cp 0 {pid}"));
    }
    let mut report = String::from("requests per second, median of several rounds\n");
    for pipeline in ["1", "16"] {
        let mut results: Vec<(String, [Vec<f64>; 2])> = Vec::new();
        for _ in 0..ROUNDS {
            for (server, port) in [(0, 7000), (1, 7001)] {
                let printed = sandbox.shell(&format!(
                    "taskset -c 1 redis-benchmark -p {port} -t get,set,incr,lpush,hset -c 50 -n 200000 -P {pipeline} --csv",
                ));
                sandbox.cli(port, &["DEL", "mylist"]);
                for (name, rate) in rates(&printed) {
                    match results.iter_mut().find(|(command, _)| *command == name) {
                        Some((_, rates)) => rates[server].push(rate),
                        None => {
                            let mut rates = [Vec::new(), Vec::new()];
                            rates[server].push(rate);
                            results.push((name, rates));
                        }
                    }
                }
            }
        }
        assert_eq!(results.len(), 5, "five commands: {results:?}");
        for (name, [real, ours]) in &mut results {
            let (real, ours) = (median(real), median(ours));
            writeln!(
                report,
                "-P {pipeline:2}  {name:6}  redis-server {real:9.0}  redrill-server {ours:9.0}  ratio {:.2}",
                ours / real
            )
            .unwrap();
        }
    }
    eprintln!("{report}");
}

/// Parses the output of `redis-benchmark --csv`: commands and requests per second.
fn rates(csv: &str) -> impl Iterator<Item = (String, f64)> {
    csv.lines().filter_map(|line| {
        let mut cells = line.split(',').map(|cell| cell.trim_matches('"'));
        let name = cells.next()?.split(' ').next()?.to_owned();
        Some((name, cells.next()?.parse().ok()?))
    })
}

fn median(values: &mut [f64]) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

/// Measures the memory for a million values of 64 bytes.
fn memory(sandbox: &mut Sandbox) {
    const KEYS: usize = 1_000_000;
    const BATCH: usize = 1_000;
    start_both(sandbox);
    let mut grown_kb = [0; 2];
    for (server, port) in [(0, 7000), (1, 7001)] {
        let empty = sandbox.resident_kb(port);
        let mut stream = TcpStream::connect(("127.0.0.1", sandbox.port(port))).unwrap();
        for batch in 0..KEYS / BATCH {
            let mut commands = String::new();
            for key in batch * BATCH..(batch + 1) * BATCH {
                write!(
                    commands,
                    "*3\r\n$3\r\nSET\r\n$16\r\nkey:{key:012}\r\n$64\r\n{key:064}\r\n"
                )
                .unwrap();
            }
            stream.write_all(commands.as_bytes()).unwrap();
            let mut replies = vec![0; BATCH * "+OK\r\n".len()];
            stream.read_exact(&mut replies).unwrap();
        }
        assert_eq!(sandbox.cli(port, &["DBSIZE"]), KEYS.to_string());
        grown_kb[server] = sandbox.resident_kb(port) - empty;
    }
    let [real, ours] = grown_kb.map(|kb| kb as f64 / 1024.0);
    eprintln!(
        "a million values of 64 bytes: redis-server {real:.0} MiB, redrill-server {ours:.0} MiB, ratio {:.2}",
        ours / real
    );
}

/// Number of measured failovers per combination of servers.
const FAILOVERS: usize = 20;

/// Measures failovers from `redis-server` to `redrill-server`, in the other direction, and between
/// two `redis-server` nodes.
fn failovers(sandbox: &mut Sandbox) {
    let mut report = String::from("time from the kill to the first successful write, s\n");
    cluster(sandbox, ServerKind::Redis, ServerKind::Redrill);
    let (mut to_ours, mut to_real) = (Vec::new(), Vec::new());
    for _ in 0..FAILOVERS {
        let ours = replica_of(sandbox, 7000);
        to_ours.push(fail_over(sandbox, 7000, ours, ServerKind::Redis));
        to_real.push(fail_over(sandbox, ours, 7000, ServerKind::Redrill));
    }
    sandbox.stop_all();
    let mut among_real = Vec::new();
    cluster(sandbox, ServerKind::Redis, ServerKind::Redis);
    for _ in 0..FAILOVERS / 2 {
        let replica = replica_of(sandbox, 7000);
        among_real.push(fail_over(sandbox, 7000, replica, ServerKind::Redis));
        among_real.push(fail_over(sandbox, replica, 7000, ServerKind::Redis));
    }
    for (name, mut times) in [
        ("redis-server dies, redrill-server takes over", to_ours),
        ("redrill-server dies, redis-server takes over", to_real),
        ("redis-server dies, redis-server takes over", among_real),
    ] {
        let n = times.len();
        let median = median(&mut times);
        writeln!(
            report,
            "{name}: {n} of {n}; min {:.2}, median {median:.2}, max {:.2}",
            times[0],
            times[n - 1]
        )
        .unwrap();
    }
    eprintln!("{report}");
}

/// Kills a master and measures the time until its replica accepts a write, s. Then starts the old
/// master again as a server of this kind.
fn fail_over(sandbox: &mut Sandbox, master: u16, replica: u16, kind: ServerKind) -> f64 {
    let start = Instant::now();
    sandbox.kill(master);
    while !accepts_writes(sandbox.port(replica)) {
        assert!(
            start.elapsed() < Duration::from_secs(60),
            "{replica} is not promoted"
        );
        std::thread::sleep(Duration::from_millis(5));
    }
    let elapsed = start.elapsed().as_secs_f64();
    sandbox.start(kind, master, &[]);
    wait_until_in_sync(sandbox);
    elapsed
}

fn accepts_writes(port: u16) -> bool {
    let Ok(mut stream) = TcpStream::connect(("127.0.0.1", port)) else {
        return false;
    };
    let mut reply = [0; 3];
    stream.write_all(b"SET {b}failover x\r\n").is_ok()
        && stream.read_exact(&mut reply).is_ok()
        && reply == *b"+OK"
}
