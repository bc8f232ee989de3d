//! `--server`: real servers in the simulation. These tests need `redis-server` in `PATH`, and a C compiler.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use std::net::TcpListener;
use std::process::{Command, Stdio};
use std::time::Duration;

use crate::support::{Done, redrill};
use serde_json::Value;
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
        printed.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    fn read(&self, file: &str) -> String {
        std::fs::read_to_string(self.0.path().join(file)).unwrap()
    }

    /// Compiles C code into the folder, and returns the path.
    fn compile(&self, name: &str, flag: &str, code: &str) -> String {
        let (source, output) = (self.0.path().join("code.c"), self.0.path().join(name));
        std::fs::write(&source, code).unwrap();
        let mut compiler = Command::new("cc");
        assert!(
            compiler
                .args([flag, "-fPIC", "-o"])
                .args([&output, &source])
                .status()
                .unwrap()
                .success()
        );
        output.display().to_string()
    }

    /// A module that runs some C code when it is loaded.
    fn module(&self, code: &str) -> String {
        let headers =
            "#include <arpa/inet.h>\n#include <fcntl.h>\n#include <stdio.h>\n#include <unistd.h>\n";
        let code =
            format!("{headers}int RedisModule_OnLoad() {{ {code} fflush(stdout); return 1; }}");
        self.compile("module.so", "-shared", &code)
    }
}

fn command(on: &str, line: &str) -> String {
    format!("[[step]]\nat = \"1s\"\non = \"{on}\"\nrun = '{line}'\noptional = true\n")
}

#[test]
fn a_killed_master_is_replaced_and_the_result_names_the_server_and_has_its_log() {
    let drill = Drill::new(KILL);
    let printed = drill.ends_with(0, &[]);
    for wanted in [
        "(build ",
        "real world",
        "r1 took over",
        "held: V1, V2, V3, V4",
    ] {
        assert!(printed.contains(wanted), "{wanted}: {printed}");
    }
    assert!(
        drill
            .read("o/logs/r1.log")
            .contains("Failover election won")
    );
}

#[test]
fn a_seed_has_the_same_trace_hash_on_any_number_of_threads() {
    let drill = Drill::new(KILL);
    let [one, two] = ["1", "2"].map(|jobs| {
        let done = drill.run(
            "redis-server",
            &["--seeds", "2", "--jobs", jobs, "--format", "json"],
        );
        let summary: Value = serde_json::from_str(&done.out).unwrap();
        [0, 1].map(|run| {
            summary["runs"][run]["trace_hash"]
                .as_str()
                .unwrap()
                .to_owned()
        })
    });
    assert_eq!(one, two);
    assert_ne!(one[0], one[1]);
}

#[test]
fn writes_that_a_cut_off_master_took_are_lost_with_their_cause() {
    let drill = Drill::new(
        "[[step]]\nat = \"1s\"\npartition = [[\"m1\", \"c1\"], \"rest\"]\nfor = \"5s\"\n",
    );
    let printed = drill.ends_with(0, &[]);
    assert!(
        printed.contains("m1 could not replicate to r1, which was elected"),
        "{printed}"
    );
}

#[test]
fn a_power_loss_takes_the_writes_that_were_not_synced() {
    let lost = |policy: &str| {
        let steps = "[[step]]\nat = \"2s\"\ncrash = \"m1\"\nhow = \"power-off\"\nrestart-after = \"100ms\"\nexpect = \"no-failover\"\n";
        let config = format!(
            "cluster-replica-no-failover = \"yes\"\nappendonly = \"yes\"\nappendfsync = \"{policy}\"\n"
        );
        Drill::new(&(config + steps))
            .ends_with(0, &[])
            .contains("came back without its last writes")
    };
    assert_eq!([lost("no"), lost("always")], [true, false]);
}

#[test]
fn a_crash_of_a_server_is_a_violation_and_its_report_is_in_its_log() {
    let drill = Drill::new(&command("r1", "DEBUG ASSERT"));
    let printed = drill.ends_with(102, &[]);
    assert!(printed.contains("r1 crashed: assertion"), "{printed}");
    assert!(drill.read("o/logs/r1.log").contains("BUG REPORT END"));
}

#[test]
fn a_step_can_wait_for_a_line_that_only_the_real_server_logs() {
    let after = "[[step]]\nafter = \"Background saving terminated with success\"\ncrash = \"r2\"\n";
    let drill = Drill::new(&(command("m1", "BGSAVE") + after));
    drill.ends_with(0, &[]);
    assert!(
        drill
            .read("o/events.ndjson")
            .contains(r#""crashed":"kill""#)
    );
}

#[test]
fn clients_authenticate_and_no_file_has_the_password() {
    let drill = Drill::new(&format!(
        "requirepass = \"S3cret\"\nmasterauth = \"S3cret\"\n{KILL}"
    ));
    drill.ends_with(0, &[]);
    for file in [
        "o/events.ndjson",
        "o/report.html",
        "o/summary.json",
        "o/logs/m1.log",
    ] {
        assert!(!drill.read(file).contains("S3cret"), "{file}");
    }
}

#[test]
fn code_that_bypasses_the_shim_cannot_reach_a_real_listener() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let drill = Drill::new(KILL);
    let module = drill.module(&format!(
        r#"struct sockaddr_in to = {{AF_INET, htons({}), {{htonl(INADDR_LOOPBACK)}}}};
           long fd, result;
           __asm__ volatile("syscall" : "=a"(fd) : "a"(41), "D"(AF_INET), "S"(SOCK_STREAM), "d"(0) : "rcx", "r11");
           __asm__ volatile("syscall" : "=a"(result) : "a"(42), "D"(fd), "S"(&to), "d"(sizeof to) : "rcx", "r11", "memory");
           printf("socket: %ld\n", fd);"#,
        listener.local_addr().unwrap().port()
    ));
    let printed = drill.ends_with(4, &["--load-module", &module]);
    assert!(printed.contains("socket: -13"), "{printed}");
    assert!(listener.accept().is_err());
}

#[test]
fn a_command_reaches_no_real_listener_and_no_other_folder_and_loads_no_module() {
    let (listener, outside) = (TcpListener::bind("127.0.0.1:0").unwrap(), Drill::new(""));
    listener.set_nonblocking(true).unwrap();
    let (port, folder) = (
        listener.local_addr().unwrap().port(),
        outside.0.path().display(),
    );
    let module = outside.module(r#"puts("module was loaded");"#);
    let lines = [
        format!("CLUSTER MEET 127.0.0.1 {port} {port}"),
        format!("CONFIG SET dir {folder}"),
        format!("MODULE LOAD {module}"),
        "CONFIG REWRITE".to_owned(),
        "BGSAVE".to_owned(),
    ];
    let steps: String = lines.iter().map(|line| command("m1", line)).collect();
    let config =
        format!("dir = \"{folder}\"\nlogfile = \"{folder}/log\"\npidfile = \"{folder}/pid\"\n");
    let drill = Drill::new(&(config + &steps));
    assert!(
        drill
            .ends_with(0, &[])
            .contains("`dir` is not passed to the server")
    );
    let log = drill.read("o/logs/m1.log");
    assert!(
        log.contains("DB saved on disk") && !log.contains("module was loaded"),
        "{log}"
    );
    assert!(listener.accept().is_err());
    let written = ["dump.rdb", "log", "pid"].map(|name| outside.0.path().join(name).exists());
    assert_eq!(written, [false; 3]);
}

#[test]
fn servers_end_when_redrill_is_killed() {
    let (drill, folders) = (Drill::new(KILL), tempfile::tempdir().unwrap());
    let servers = || {
        let processes = std::fs::read_dir("/proc").unwrap().flatten();
        let folders_of = processes.filter_map(|it| std::fs::read_link(it.path().join("cwd")).ok());
        folders_of
            .filter(|it| it.starts_with(folders.path()))
            .count()
    };
    let becomes = |is_wanted: fn(usize) -> bool| {
        (0..3000).any(|_| {
            std::thread::sleep(Duration::from_millis(20));
            is_wanted(servers())
        })
    };
    let mut running = Command::new(env!("CARGO_BIN_EXE_redrill"))
        .args([
            "run",
            "d.toml",
            "--server",
            "redis-server",
            "--set",
            "duration=1h",
        ])
        .current_dir(drill.0.path())
        .env("TMPDIR", folders.path())
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    let have_started = becomes(|count| count >= 6);
    running.kill().unwrap();
    running.wait().unwrap();
    assert!(have_started && becomes(|count| count == 0));
}

#[test]
fn a_file_that_cannot_be_simulated_is_refused_with_the_reason() {
    let drill = Drill::new(KILL);
    let is_static = drill.compile("static", "-static", "int main() {}");
    let files = [
        ("no-such-server", "there is no program"),
        ("./d.toml", "is not a program"),
        ("true", "no Redis or Valkey server"),
        (&is_static, "linked statically"),
    ];
    for (file, reason) in files {
        let done = drill.run(file, &[]);
        let words: Vec<&str> = done
            .err
            .split_whitespace()
            .filter(|it| *it != "│")
            .collect();
        assert!(
            done.code == 2 && words.join(" ").contains(reason),
            "{file}: {}",
            done.err
        );
    }
}

#[test]
fn a_server_that_hangs_is_reported_with_its_last_lines() {
    let drill = Drill::new(KILL);
    let module = drill.module(r#"puts("last words"); fflush(stdout); pause();"#);
    let printed = drill.ends_with(4, &["--load-module", &module]);
    assert!(
        printed.contains("does not simulate") && printed.contains("last words"),
        "{printed}"
    );
}

#[test]
fn what_real_servers_cannot_do_is_refused_before_the_run() {
    let other_engine = "[[step]]\nat = \"1s\"\nrestart = \"r1\"\nengine = \"valkey-8.1\"\n";
    assert!(
        Drill::new(other_engine)
            .ends_with(3, &[])
            .contains("--server valkey-8.1=PATH")
    );
    assert!(
        Drill::new("[data]\nsize = \"1GB\"\n")
            .ends_with(3, &[])
            .contains("[data] says")
    );
}
