//! Real servers with names, and the drill that tells a script where they are.
//!
//! `RUNTIME_SERVER` names another program than `redis-server`, of version 7 or later.

use std::io::Write;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use indexmap::IndexMap;
use redrill_testing::free_port;

use crate::advice::script::shell::Shell;
use redrill::drill::operations::Operations;

/// The slot of all keys here.
pub(super) const SLOT: u16 = 3300;

pub(super) struct Servers {
    folder: tempfile::TempDir,
    all: IndexMap<&'static str, Server>,
}

struct Server {
    process: Child,
    port: u16,
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

pub(super) fn is_installed(program: &str) -> bool {
    Command::new(program).arg("--version").output().is_ok()
}

fn server_program() -> String {
    std::env::var("RUNTIME_SERVER").unwrap_or_else(|_| "redis-server".to_owned())
}

impl Servers {
    /// `None` without the programs, which CI must have.
    pub(super) fn new() -> Option<Self> {
        if !is_installed(&server_program()) || !is_installed("redis-cli") {
            assert!(std::env::var_os("CI").is_none(), "Redis is not installed");
            let _ = writeln!(std::io::stderr(), "NOT RUN: Redis is not installed");
            return None;
        }
        Some(Self {
            folder: tempfile::tempdir().unwrap(),
            all: IndexMap::new(),
        })
    }

    /// The folder of a node, or of a script.
    pub(super) fn folder(&self, name: &str) -> PathBuf {
        let folder = self.folder.path().join(name);
        std::fs::create_dir_all(&folder).unwrap();
        folder
    }

    pub(super) fn start(&mut self, name: &'static str, options: &str) {
        let port = free_port();
        let options = format!(
            "--port {port} --bind 127.0.0.1 --cluster-enabled yes --repl-diskless-sync-delay 0 \
             --rdbcompression no {options}"
        );
        let process = Command::new(server_program())
            .args(options.split_whitespace())
            .current_dir(self.folder(name))
            .stdout(Stdio::null())
            .spawn();
        let process = process.unwrap();
        let own = format!("process_id:{}\r", process.id());
        self.all.insert(name, Server { process, port });
        self.wait(name, "INFO server", &own);
    }

    pub(super) fn signal(&self, name: &str, signal: &str) {
        let kill = format!("kill -{signal} {}", self.all[name].process.id());
        let status = Command::new("sh").args(["-c", &kill]).status();
        assert!(status.unwrap().success());
    }

    pub(super) fn port(&self, name: &str) -> u16 {
        self.all[name].port
    }

    /// Each line is a command.
    pub(super) fn ask(&self, name: &str, commands: &str) -> String {
        let mut client = Command::new("redis-cli")
            .args(["-p", &self.port(name).to_string()])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let _ = writeln!(client.stdin.take().unwrap(), "{commands}");
        let replies = client.wait_with_output().unwrap().stdout;
        String::from_utf8(replies).unwrap().trim().to_owned()
    }

    #[track_caller]
    pub(super) fn wait(&self, name: &str, command: &str, part: &str) {
        let start = Instant::now();
        while !self.ask(name, command).contains(part) {
            assert!(start.elapsed().as_secs() < 60, "{name} has no {part}");
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    /// Only the names and addresses of its drill are true, and with `has_ids` the ids of the nodes.
    pub(super) fn with_shell<T>(&self, has_ids: &[&str], work: impl FnOnce(&Shell<'_>) -> T) -> T {
        let mut text = String::new();
        for (index, (name, server)) in self.all.iter().enumerate() {
            text += &format!(
                "[[cluster.node]]\nname = '{name}'\naddress = '127.0.0.1:{}'\n",
                server.port
            );
            if has_ids.contains(name) {
                text += &format!("id = '{}'\n", self.ask(name, "CLUSTER MYID"));
            }
            text += &match index {
                0 => "slots = '0-16383'\n".to_owned(),
                _ => format!("replica-of = '{}'\n", self.all.keys()[0]),
            };
        }
        let drill = redrill::Drill::parse(&text).unwrap();
        work(&Shell::new(drill.scenario(), &Operations::default()))
    }
}
