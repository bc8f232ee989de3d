//! `--server`: real servers in the simulation. These tests need `redis-server` in `PATH`, and a C compiler.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod abilities;
mod crashes;
mod errors;
mod findings;
mod hunts;
mod inspection;
mod linux;
mod observer;
mod programs;
mod questions;
mod runs;
mod safety;
mod served;
mod settings;
mod signs;
mod unreleased;
mod verify;
mod views;

use std::process::Command;

use crate::support::installed::{lacks, not_run};
use crate::support::{Done, one_line, redrill};
use tempfile::TempDir;

const KILL: &str =
    "[[step]]\nat = \"1s\"\ncrash = \"m1\"\nrestart-after = \"5s\"\nexpect = \"failover\"\n";

/// A folder with a short drill, `d.toml`. `rest` begins within its `[config]`.
struct Drill(TempDir);

impl Drill {
    fn new(rest: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let start = "duration = \"7s\"\n[workload]\nclients = { per-master = 1, rate = \"10/s\" }\nwrites = 1.0\n\
                     [config]\ncluster-node-timeout = 1000\nrepl-diskless-sync-delay = 0\n";
        std::fs::write(folder.path().join("d.toml"), format!("{start}{rest}")).unwrap();
        Self(folder)
    }

    fn run(&self, server: &str, more: &[&str]) -> Done {
        let arguments = [&["run", "d.toml", "--out", "o", "--server", server], more].concat();
        redrill(self.0.path(), &arguments)
    }

    /// What a run on `redis-server` prints, if it ends with this code.
    #[track_caller]
    fn ends_with(&self, code: i32, more: &[&str]) -> String {
        let done = self.run("redis-server", more);
        let printed = done.out + &done.err;
        assert_eq!(done.code, code, "{printed}");
        one_line(&printed)
    }

    fn read(&self, file: &str) -> String {
        std::fs::read_to_string(self.0.path().join(file)).unwrap()
    }

    /// Compiles C code into the folder, and returns the path.
    fn compile(&self, name: &str, flags: &str, code: &str) -> String {
        let (source, output) = (self.0.path().join("code.c"), self.0.path().join(name));
        std::fs::write(&source, code).unwrap();
        let mut compiler = Command::new("cc");
        assert!(
            compiler
                .args(flags.split(' '))
                .args(["-fPIC", "-o"])
                .args([&output, &source])
                .status()
                .unwrap()
                .success()
        );
        output.display().to_string()
    }

    /// A module that runs some C code when it is loaded.
    fn module(&self, code: &str) -> String {
        let headers = "#include <arpa/inet.h>\n#include <fcntl.h>\n#include <pthread.h>\n#include <signal.h>\n#include <stdio.h>\n#include <sys/timerfd.h>\n#include <unistd.h>\n";
        let code =
            format!("{headers}int RedisModule_OnLoad() {{ {code} fflush(stdout); return 1; }}");
        self.compile("module.so", "-shared", &code)
    }
}

fn command(on: &str, line: &str) -> String {
    format!("[[step]]\nat = \"1s\"\non = \"{on}\"\nrun = '{line}'\noptional = true\n")
}

/// The server in `REAL_SERVERS` or `OLD_SERVER` whose version begins like this.
fn other_server(version: &str) -> Option<String> {
    let paths = ["REAL_SERVERS", "OLD_SERVER"]
        .map(|name| std::env::var(name).unwrap_or_default())
        .join(":");
    let found = paths.split(':').find(|path| {
        let output = Command::new(path).arg("--version").output();
        output.is_ok_and(|it| String::from_utf8_lossy(&it.stdout).contains(version))
    });
    if found.is_none() {
        lacks(&format!(
            "REAL_SERVERS and OLD_SERVER have no server with {version}"
        ));
    }
    found.map(str::to_owned)
}
