//! A sandbox for a test: a temporary folder, ten ports, and the processes that the test starts.

use std::any::Any;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::Write;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use redrill_testing::{FREE_PORTS, free_port};
use tempfile::TempDir;

use crate::tools::{Tool, Tools};

/// Timeout of a step.
const TIMEOUT: Duration = Duration::from_secs(120);

/// The first port that the guides and tests use.
const FIRST_PORT: u16 = 7000;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ServerKind {
    /// This project's `redrill-server`.
    Redrill,
    /// The real `redis-server`.
    Redis,
    /// One of [`Tools::other_servers`].
    Other(usize),
}

/// Runs the commands of a test in a temporary folder and with free ports. Dropping it kills all
/// processes and removes the folder.
///
/// All methods take the ports 7000 to 7009 and translate them.
pub(crate) struct Sandbox {
    tools: Tools,
    folder: TempDir,
    /// The real port for port 7000.
    first_port: u16,
    /// The process groups of all shell steps. They may contain servers in the background.
    process_groups: Vec<u32>,
    servers: Vec<(u16, Child)>,
    /// All shell steps with their output, for the report of a failed test.
    transcript: String,
}

/// Output of a shell step.
#[derive(Debug)]
pub(crate) struct StepOutput {
    pub(crate) text: String,
    pub(crate) success: bool,
}

/// A temporary folder in memory, where the system has one. Servers sync `nodes.conf` about five times for
/// each slot that moves. With a disk that takes 12 ms for that, real servers also exceed [`TIMEOUT`].
fn memory_backed_folder() -> TempDir {
    tempfile::tempdir_in("/dev/shm")
        .or_else(|_| tempfile::tempdir())
        .expect("a folder for the test")
}

impl Sandbox {
    pub(crate) fn new(tools: Tools) -> Self {
        let folder = memory_backed_folder();
        let bin = folder.path().join("bin");
        fs::create_dir(&bin).unwrap();
        // The guides start `redis-server`. Here, this command runs `redrill-server`. Set GUIDE_SERVER
        // to see what another server makes of the same steps.
        let server = std::env::var_os("GUIDE_SERVER")
            .unwrap_or_else(|| env!("CARGO_BIN_EXE_redrill-server").into());
        std::os::unix::fs::symlink(server, bin.join("redis-server")).unwrap();
        Self {
            tools,
            folder,
            first_port: free_port(),
            process_groups: Vec::new(),
            servers: Vec::new(),
            transcript: String::new(),
        }
    }

    /// The folder that replaces `/opt/redis-cluster`.
    pub(crate) const fn tools(&self) -> &Tools {
        &self.tools
    }

    pub(crate) fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Translates a port from 7000 to 7009 to the real one.
    pub(crate) fn port(&self, port: u16) -> u16 {
        assert!(
            (FIRST_PORT..FIRST_PORT + FREE_PORTS).contains(&port),
            "port {port}"
        );
        self.first_port + port - FIRST_PORT
    }

    /// Translates the ports and the folder in a text.
    fn translate(&self, text: &str) -> String {
        let mut text = text.replace("/opt/redis-cluster", &self.folder().to_string_lossy());
        for port in FIRST_PORT..FIRST_PORT + FREE_PORTS {
            text = text.replace(&port.to_string(), &self.port(port).to_string());
        }
        text
    }

    /// Runs a step of a guide in a shell and answers its questions. Servers that it starts in the
    /// background run until the end of the test.
    pub(crate) fn shell_with(&mut self, step: &str, answers: &[&str]) -> StepOutput {
        let step = self.translate(step);
        // Each step has its own output file, because servers in the background continue to write.
        let output = self
            .folder()
            .join(format!("output-{}", self.process_groups.len()));
        let mut path = OsString::from(self.folder().join("bin"));
        path.push(":");
        path.push(std::env::var_os("PATH").unwrap_or_default());
        let mut child = Command::new("bash")
            .args(["-c", &step])
            .current_dir(self.folder())
            .env("PATH", path)
            .stdin(Stdio::piped())
            .stdout(File::create(&output).unwrap())
            .stderr(File::options().append(true).open(&output).unwrap())
            .process_group(0)
            .spawn()
            .expect("bash runs");
        self.process_groups.push(child.id());
        let mut input = child.stdin.take().unwrap();
        let mut output_len = 0;
        for answer in answers {
            output_len = wait_for_question(output_len, &output, &mut child);
            // `redis-cli` takes the result of a single `read` as the answer. So we must not write
            // before it asks, and write the whole answer at once.
            let _ = input.write_all(format!("{answer}\n").as_bytes());
        }
        drop(input);
        let success = wait_for(&mut child, &step).success();
        let text = String::from_utf8_lossy(&fs::read(&output).unwrap()).into_owned();
        self.transcript.push_str(&format!("$ {step}\n{text}\n"));
        StepOutput { text, success }
    }

    /// Runs a step that must succeed. Returns its output.
    pub(crate) fn shell(&mut self, step: &str) -> String {
        let printed = self.shell_with(step, &[]);
        assert!(
            printed.success,
            "the step failed:\n{step}\n{}",
            printed.text
        );
        printed.text
    }

    /// Runs a Python program that must succeed. Returns its output.
    pub(crate) fn python(&mut self, program: &str) -> String {
        let file = self.folder().join("program.py");
        fs::write(&file, self.translate(program)).unwrap();
        let python = self.tools.path(Tool::PythonClient).unwrap().to_owned();
        self.shell(&format!("{} {}", python.display(), file.display()))
    }

    /// Returns the output of `redis-cli -p PORT ...`, which is empty if it fails.
    pub(crate) fn cli(&self, port: u16, words: &[&str]) -> String {
        let output = Command::new(self.tools.path(Tool::RedisTools).unwrap())
            .args(["-p", &self.port(port).to_string()])
            .args(words)
            .output()
            .expect("redis-cli runs");
        String::from_utf8_lossy(&output.stdout)
            .trim_end()
            .to_owned()
    }

    /// Runs `redis-cli` with a script on its standard input. Returns its output.
    pub(crate) fn cli_with(&self, words: &[&str], script: &str) -> String {
        let mut child = Command::new(self.tools.path(Tool::RedisTools).unwrap())
            .args(words)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("redis-cli runs");
        let _ = child.stdin.take().unwrap().write_all(script.as_bytes());
        let output = child.wait_with_output().unwrap();
        String::from_utf8_lossy(&output.stdout)
            .trim_end()
            .to_owned()
    }

    /// Starts a cluster node. `directives` are added to those that all tests use.
    pub(crate) fn start(&mut self, kind: ServerKind, port: u16, directives: &[(&str, &str)]) {
        let program = match kind {
            ServerKind::Redrill => PathBuf::from(env!("CARGO_BIN_EXE_redrill-server")),
            ServerKind::Redis => self.tools.path(Tool::RedisServer).unwrap().to_owned(),
            ServerKind::Other(index) => self.tools.other_servers()[index].clone(),
        };
        let dir = self.folder().join(self.port(port).to_string());
        fs::create_dir_all(&dir).unwrap();
        let log = File::options()
            .create(true)
            .append(true)
            .open(dir.join("log"))
            .unwrap();
        let mut command = Command::new(program);
        command
            .args(["--port", &self.port(port).to_string()])
            .args(["--cluster-enabled", "yes", "--cluster-node-timeout", "2000"])
            .args([
                "--repl-diskless-sync-delay",
                "0",
                "--enable-debug-command",
                "yes",
            ])
            .args(["--save", "", "--dir", &dir.to_string_lossy()]);
        for (name, value) in directives {
            command.arg(format!("--{name}")).arg(value);
        }
        let child = command
            .stdin(Stdio::null())
            .stdout(log.try_clone().unwrap())
            .stderr(log)
            .spawn()
            .expect("the server starts");
        self.servers.push((port, child));
        self.eventually(&format!("{port} answers"), |sandbox| {
            sandbox.cli(port, &["PING"]) == "PONG"
        });
    }

    /// Starts servers that each form a cluster of one master with all slots.
    pub(crate) fn start_single_masters(
        &mut self,
        servers: &[(ServerKind, u16)],
        directives: &[(&str, &str)],
    ) {
        for &(kind, port) in servers {
            self.start(kind, port, directives);
            self.cli(port, &["CLUSTER", "ADDSLOTSRANGE", "0", "16383"]);
        }
        self.wait_until_ok(&servers.iter().map(|&(_, port)| port).collect::<Vec<_>>());
    }

    /// Waits until these nodes report `cluster_state:ok`.
    pub(crate) fn wait_until_ok(&self, ports: &[u16]) {
        for &port in ports {
            self.eventually(&format!("{port} reports state ok"), |sandbox| {
                let info = sandbox.cli(port, &["CLUSTER", "INFO"]);
                info.contains("cluster_state:ok")
            });
        }
    }

    /// Kills a server (`kill -9`).
    pub(crate) fn kill(&mut self, port: u16) {
        let index = self.servers.iter().position(|&(at, _)| at == port).unwrap();
        let (_, mut child) = self.servers.remove(index);
        child.kill().unwrap();
        child.wait().unwrap();
    }

    /// Kills all servers and deletes their files.
    pub(crate) fn stop_all(&mut self) {
        for (port, mut child) in std::mem::take(&mut self.servers) {
            child.kill().unwrap();
            child.wait().unwrap();
            fs::remove_dir_all(self.folder().join(self.port(port).to_string())).unwrap();
        }
    }

    pub(crate) fn pid(&self, port: u16) -> u32 {
        let found = self.servers.iter().find(|&&(at, _)| at == port);
        found.unwrap().1.id()
    }

    /// Resident memory of a server, KiB.
    pub(crate) fn resident_kb(&self, port: u16) -> usize {
        let status = fs::read_to_string(format!("/proc/{}/status", self.pid(port))).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
        let number = line.unwrap().trim().trim_end_matches(" kB");
        number.parse().unwrap()
    }

    /// Waits until `condition` is true.
    pub(crate) fn eventually(&self, what: &str, condition: impl Fn(&Self) -> bool) {
        let start = Instant::now();
        while !condition(self) {
            assert!(start.elapsed() < TIMEOUT, "not within {TIMEOUT:?}: {what}");
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    /// Describes a failed test: the panic's message, the output of all steps and the server logs.
    pub(crate) fn report(&self, panic: &(dyn Any + Send)) -> String {
        let message = panic.downcast_ref::<String>().map(String::as_str);
        let message = message.or_else(|| panic.downcast_ref::<&str>().copied());
        let mut report = format!("{}\n\n{}", message.unwrap_or("panic"), self.transcript);
        for port in FIRST_PORT..FIRST_PORT + FREE_PORTS {
            let logs = ["log", "redis.log"]
                .map(|name| self.folder().join(self.port(port).to_string()).join(name));
            for log in logs {
                let text = fs::read_to_string(&log).unwrap_or_default();
                let lines: Vec<&str> = text.lines().collect();
                if !lines.is_empty() {
                    let last = lines[lines.len().saturating_sub(30)..].join("\n");
                    report.push_str(&format!("\n-- log of {port}\n{last}\n"));
                }
            }
        }
        report
    }
}

impl Drop for Sandbox {
    fn drop(&mut self) {
        for group in &self.process_groups {
            let _ = Command::new("kill")
                .args(["-9", "--", &format!("-{group}")])
                .stderr(Stdio::null())
                .status();
        }
        for (_, child) in &mut self.servers {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

/// Waits until a step has ended or printed a new question after the first `old_len` bytes of its
/// output. Returns the new length of the output.
fn wait_for_question(old_len: usize, output: &Path, child: &mut Child) -> usize {
    let start = Instant::now();
    loop {
        let printed = fs::read(output).unwrap();
        let is_question = printed.ends_with(b"? ") || printed.ends_with(b": ");
        let has_ended = child.try_wait().unwrap().is_some();
        if has_ended || (printed.len() > old_len && is_question) {
            return printed.len();
        }
        assert!(start.elapsed() < TIMEOUT, "no question within {TIMEOUT:?}");
        std::thread::sleep(Duration::from_millis(10));
    }
}

fn wait_for(child: &mut Child, step: &str) -> std::process::ExitStatus {
    let start = Instant::now();
    loop {
        if let Some(status) = child.try_wait().unwrap() {
            return status;
        }
        if start.elapsed() > TIMEOUT {
            let _ = child.kill();
            panic!("did not end within {TIMEOUT:?}:\n{step}");
        }
        std::thread::sleep(Duration::from_millis(10));
    }
}
