//! Tests that need other programs. If one is missing, the test says that it did not run. With `CI`, it fails.

use std::fs::File;
use std::io::Write;
use std::process::Command;

/// Ends the test unless all these [`Tool`]s are installed.
macro_rules! needs {
    ($($tool:ident),+) => {
        $(if $crate::support::installed::Tool::$tool.is_missing() {
            return;
        })+
    };
}
pub(crate) use needs;

#[derive(Clone, Copy)]
pub(crate) enum Tool {
    RedisServer,
    RedisCli,
    RedisPy,
    Pytest,
    Ioredis,
    Shellcheck,
}

impl Tool {
    /// Also reports a missing tool.
    pub(crate) fn is_missing(self) -> bool {
        let python = python();
        let probe: &[&str] = match self {
            Self::RedisServer => &["redis-server", "--version"],
            Self::RedisCli => &["redis-cli", "--version"],
            Self::RedisPy => &[&python, "-c", "import redis.cluster"],
            Self::Pytest => &[&python, "-c", "import pytest"],
            Self::Ioredis => &["node", "-e", "require.resolve('ioredis')"],
            Self::Shellcheck => &["shellcheck", "--version"],
        };
        let output = Command::new(probe[0]).args(&probe[1..]).output();
        let is_missing = !output.is_ok_and(|output| output.status.success());
        if is_missing {
            lacks(&format!("{} is not installed", self.name()));
        }
        is_missing
    }

    fn name(self) -> &'static str {
        match self {
            Self::RedisServer => "redis-server",
            Self::RedisCli => "redis-cli",
            Self::RedisPy => "the Python package redis",
            Self::Pytest => "pytest",
            Self::Ioredis => "Node.js with ioredis",
            Self::Shellcheck => "shellcheck",
        }
    }
}

/// The interpreter that has the packages.
pub(crate) fn python() -> String {
    std::env::var("PYTHON").unwrap_or_else(|_| "python3".to_owned())
}

/// A test needs something that can be installed.
pub(crate) fn lacks(what: &str) {
    assert!(std::env::var_os("CI").is_none(), "{what}");
    not_run(what);
}

/// Says that a test, or a part of it, did not run. The harness would hide `eprintln!`. `.ci/run` prints the file in its summary.
pub(crate) fn not_run(why: &str) {
    let test = std::thread::current().name().unwrap_or_default().to_owned();
    let line = format!("NOT RUN: {test}: {why}\n");
    std::io::stderr().write_all(line.as_bytes()).unwrap();
    if let Some(path) = std::env::var_os("TESTS_NOT_RUN") {
        let mut file = File::options()
            .append(true)
            .create(true)
            .open(path)
            .unwrap();
        file.write_all(line.as_bytes()).unwrap();
    }
}
