//! The clients of `docs/examples/clients` survive a failover in `redrill serve`.
//!
//! `PYTHON` is a Python with the package `redis`, and `NODE_PATH` the folder with `ioredis`. `.ci/with-tools` installs both.

use std::path::PathBuf;
use std::process::Command;

use serde_json::Value;

use crate::support::installed::needs;
use crate::support::served::{KILL, Served};

fn example(name: &str) -> PathBuf {
    crate::support::root()
        .join("docs/examples/clients")
        .join(name)
}

/// The JSON that a client of `docs/examples/clients` prints after eight seconds.
fn experience([program, file, library]: [&str; 3], served: &Served) -> Value {
    let mut command = Command::new("timeout");
    command
        .args(["8", program])
        .arg(example(file))
        .args([library, "check"]);
    let url = format!("redis://{}", served.nodes[1]);
    let output = command.env("REDRILL_URL", url).output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    let error = String::from_utf8_lossy(&output.stderr);
    serde_json::from_str(&text).unwrap_or_else(|_| panic!("{text}{error}"))
}

/// The client noticed the failover, continued after it, and lost nothing that the report does not know.
fn check(experience: &Value, served: Served) {
    let number = |key: &str| experience[key].as_f64().unwrap();
    assert!(number("writes") > 50.0, "{experience}");
    assert!(number("longest_gap_s") < 6.0, "{experience}");
    let (exit, summary) = served.stop();
    assert_eq!(exit, 0, "{summary}");
    let run = &summary["runs"][0];
    assert_eq!(run["failovers"][0]["promoted"], "r1");
    assert_eq!(run["lost_acked_writes"], experience["lost"], "{experience}");
    assert!(run["operations"]["ok"].as_f64() >= experience["writes"].as_f64());
}

#[test]
fn redis_py_survives_a_failover() {
    needs!(RedisPy);
    let served = Served::start(KILL, &[]);
    let python = std::env::var("PYTHON").unwrap_or_else(|_| "python3".to_owned());
    check(&experience([&python, "write.py", "redis"], &served), served);
}

#[test]
fn ioredis_survives_a_failover() {
    needs!(Ioredis);
    let served = Served::start(KILL, &[]);
    check(
        &experience(["node", "write.js", "ioredis"], &served),
        served,
    );
}
