//! A `redrill serve` in the background.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::process::{Child, Command, Stdio};

use serde_json::Value;

/// A running `redrill serve`.
pub(crate) struct Served {
    process: Child,
    pub(crate) nodes: Vec<String>,
    control: String,
    /// The path of the control URL.
    pub(crate) token_path: String,
    folder: tempfile::TempDir,
}

/// The master of the first slots dies after two seconds.
pub(crate) const KILL: &str = "[config]\ncluster-node-timeout = 1000\n\
    [[step]]\nat = \"2s\"\ncrash = \"m1\"\nrestart-after = \"6s\"\nexpect = \"failover\"";

impl Served {
    pub(crate) fn start(drill: &str, arguments: &[&str]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("drill.toml"), drill).unwrap();
        let mut process = Command::new(env!("CARGO_BIN_EXE_redrill"))
            .args(["serve", "drill.toml", "--port", "0"])
            .args(arguments)
            .current_dir(folder.path())
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let mut line = String::new();
        let mut out = BufReader::new(process.stdout.take().unwrap());
        out.read_line(&mut line).unwrap();
        let ready: Value = serde_json::from_str(&line).unwrap_or_else(|error| {
            let mut message = String::new();
            let _ = process
                .stderr
                .take()
                .map(|mut err| err.read_to_string(&mut message));
            panic!("{error}: {line}{message}")
        });
        let nodes = ready["nodes"].as_array().unwrap().iter();
        let url = ready["control"].as_str().unwrap().replace("http://", "");
        let (control, token_path) = url.split_at(url.find('/').unwrap_or(url.len()));
        Self {
            process,
            nodes: nodes
                .map(|node| node.as_str().unwrap().to_owned())
                .collect(),
            control: control.to_owned(),
            token_path: token_path.to_owned(),
            folder,
        }
    }

    /// Sends a control request, and returns the status code and the body.
    pub(crate) fn post(&self, path: &str, body: &str) -> (u16, String) {
        self.request("POST", path, "Host: localhost", body)
    }

    pub(crate) fn get(&self, path: &str) -> String {
        self.request("GET", path, "Host: localhost", "").1
    }

    /// A command for bash that prints the time of the drill, ms.
    pub(crate) fn time_command(&self) -> String {
        self.request_command("GET /", "") + r#" | sed -n 's/.*"time_ms":\([0-9]*\).*/\1/p'"#
    }

    /// A command for bash that runs a step.
    pub(crate) fn step_command(&self, step: &str) -> String {
        self.request_command("POST /steps", step) + " >/dev/null"
    }

    fn request_command(&self, request: &str, body: &str) -> String {
        let (device, length) = (self.control.replace(':', "/"), body.len());
        let head = format!(
            r"{request} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: {length}"
        );
        format!(r"(exec 3<>/dev/tcp/{device}; printf '{head}\r\n\r\n{body}' >&3; cat <&3)")
    }

    /// Waits for an event, and returns it.
    pub(crate) fn wait(&self, wanted: &str) -> Value {
        let (code, event) = self.post("/wait", wanted);
        assert_eq!(code, 200, "{event}");
        serde_json::from_str(&event).unwrap()
    }

    pub(crate) fn request(
        &self,
        method: &str,
        path: &str,
        headers: &str,
        body: &str,
    ) -> (u16, String) {
        let mut stream = TcpStream::connect(&self.control).unwrap();
        let path = format!("{}{path}", self.token_path);
        let length = body.len();
        write!(
            stream,
            "{method} {path} HTTP/1.1\r\n{headers}\r\nContent-Length: {length}\r\n\r\n{body}"
        )
        .unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).unwrap();
        let (head, body) = answer.split_once("\r\n\r\n").unwrap();
        let code = head.split(' ').nth(1).unwrap().parse().unwrap();
        (code, body.to_owned())
    }

    /// Ends the drill, and returns its exit code and the summary of its run.
    pub(crate) fn stop(mut self) -> (i32, Value) {
        let (code, summary) = self.post("/stop", "");
        assert_eq!(code, 200, "{summary}");
        let summary: Value = serde_json::from_str(&summary).unwrap();
        let exit = self.process.wait().unwrap().code().unwrap();
        let report = self
            .folder
            .path()
            .join("redrill-out/drill-serve/report.html");
        assert!(report.is_file());
        (exit, summary)
    }

    /// Connects to the first master, which has the slot of `{b}`, and sends inline commands.
    pub(crate) fn send(&self, commands: &str) -> BufReader<TcpStream> {
        let mut stream = TcpStream::connect(&self.nodes[0]).unwrap();
        write!(stream, "{commands}\r\n").unwrap();
        BufReader::new(stream)
    }

    /// The same as `nc -N`: it closes its half of the connection, and then reads all replies.
    pub(crate) fn ask(&self, commands: &str) -> String {
        let stream = self.send(commands);
        stream.get_ref().shutdown(Shutdown::Write).unwrap();
        std::io::read_to_string(stream).unwrap()
    }

    /// The port of a node of another shard than the one that fails.
    pub(crate) fn port(&self) -> &str {
        self.nodes[1].rsplit(':').next().unwrap()
    }
}

impl Drop for Served {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
