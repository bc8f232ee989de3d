//! A person who types the printed plan into a shell, against real servers behind `redrill serve`.

use std::collections::BTreeMap;
use std::io::Write;
use std::process::{Command, Stdio};

use serde_json::Value;

use crate::support::served::Served;

const SPEED: u32 = 5;

/// Keys that are written before the plan. Some are in each slot that a random cluster has open.
const KEYS: usize = 300;

pub(super) struct Operator {
    served: Served,
    /// By the name of a node: its address in the drill, and its port on loopback.
    nodes: BTreeMap<String, (String, String)>,
    keys: Vec<String>,
}

/// The lines of the plan in what `redrill rehearse` has printed.
pub(super) fn printed_commands(out: &str) -> Vec<&str> {
    let plan = out
        .lines()
        .skip_while(|it| *it != "Plan")
        .take_while(|it| !it.starts_with("With the plan"));
    plan.filter_map(|it| it.strip_prefix("    ")).collect()
}

impl Operator {
    /// `cluster` has the new nodes of the plan as spare ones.
    pub(super) fn new(cluster: &str, server: &str) -> Self {
        let served = Served::start(
            cluster,
            &[
                "--server",
                server,
                "--speed",
                &SPEED.to_string(),
                "--manual",
            ],
        );
        let listed: toml::Table = cluster.parse().unwrap();
        let listed = listed["cluster"]["node"].as_array().unwrap();
        let running: Vec<Value> = serde_json::from_str(&served.get("/nodes")).unwrap();
        let nodes = listed.iter().map(|node| {
            let [name, address] =
                ["name", "address"].map(|it| node[it].as_str().unwrap().to_owned());
            let local = running.iter().find(|it| it["name"] == name).unwrap()["address"].as_str();
            (
                name,
                (
                    address,
                    local
                        .unwrap_or_default()
                        .rsplit(':')
                        .next()
                        .unwrap()
                        .to_owned(),
                ),
            )
        });
        let open = listed
            .iter()
            .filter_map(|it| it.get("importing"))
            .map(|it| it.to_string().replace(|it: char| !it.is_ascii_digit(), ""));
        let in_slot = |slot: u16| {
            (0..)
                .map(|it| format!("open{it}"))
                .find(|it| redrill_node::key_slot(it.as_bytes()) == slot)
                .unwrap()
        };
        let keys = (0..KEYS)
            .map(|it| format!("key{it}"))
            .chain(open.map(|it| in_slot(it.parse().unwrap())));
        Self {
            nodes: nodes.collect(),
            keys: keys.collect(),
            served,
        }
    }

    pub(super) fn roles(&self) -> Vec<Value> {
        serde_json::from_str(&self.served.get("/nodes")).unwrap()
    }

    fn shell(&self, script: &str) -> String {
        let mut shell = Command::new("timeout");
        let shell = shell
            .args(["300", "bash"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn();
        let mut shell = shell.unwrap();
        // A pause must last in the time of the servers, and they may be slower than they are asked to be.
        let clock = format!("now() {{ {}; }}", self.served.time_command());
        let sleep = "sleep() { local end=$(($(now) + $1 * 1000)); while (($(now) < end)); do command sleep 0.05; done; }";
        write!(
            shell.stdin.take().unwrap(),
            "exec 2>&1\n{clock}\n{sleep}\n{script}\n"
        )
        .unwrap();
        let output = shell.wait_with_output().unwrap();
        let printed = String::from_utf8_lossy(&output.stdout).into_owned();
        assert!(
            output.status.code() != Some(124),
            "a wait did not end in\n{script}\n{printed}"
        );
        printed
    }

    /// Sends a command for each key, and returns the keys for which the reply was as wanted.
    fn for_each_key(
        &self,
        keys: &[String],
        command: impl Fn(&str) -> String,
        wanted: impl Fn(&str) -> String,
    ) -> Vec<String> {
        let nodes = self.roles();
        let running = nodes.iter().find(|it| {
            it["process"] == "running"
                && it["role"] == "master"
                && it["slots"] != serde_json::json!([])
        });
        let port = &self.nodes[running.unwrap()["name"].as_str().unwrap()].1;
        let lines = String::from_iter(
            keys.iter()
                .map(|it| format!("{}\nECHO next\n", command(it))),
        );
        let replies = self.shell(&format!("redis-cli -c -p {port} <<'END'\n{lines}END"));
        let replies = keys.iter().zip(replies.split("next\n"));
        replies
            .filter(|(key, reply)| reply.lines().any(|it| it == wanted(key)))
            .map(|it| it.0.clone())
            .collect()
    }

    /// Returns the number of keys that the cluster has taken.
    pub(super) fn write_keys(&mut self) -> usize {
        self.keys = self.for_each_key(
            &self.keys,
            |key| format!("SET {key} of-{key}"),
            |_| "OK".to_owned(),
        );
        self.shell("sleep 2");
        self.keys.len()
    }

    pub(super) fn lost_keys(&self) -> usize {
        self.keys.len()
            - self
                .for_each_key(
                    &self.keys,
                    |key| format!("GET {key}"),
                    |key| format!("of-{key}"),
                )
                .len()
    }

    /// Types the lines, with the ports on loopback, and returns what they print. Restarts use the control API.
    pub(super) fn follow(&self, lines: &[&str]) -> String {
        let mut script = lines.join("\n").replace("\\\n", " ") + "\n";
        script = script
            .split(' ')
            .filter(|it| !it.is_empty())
            .collect::<Vec<_>>()
            .join(" ");
        for (name, (address, port)) in &self.nodes {
            let (ip, old) = address.rsplit_once(':').unwrap();
            let variable = format!("\"${{IP_OF_{}:?}}\"", name.replace('-', "_"));
            for host in [ip, &variable] {
                for between in [" -p ", " ", ":"] {
                    script = script.replace(
                        &format!("{host}{between}{old}"),
                        &format!("127.0.0.1{between}{port}"),
                    );
                }
            }
            let start = format!(
                "{}\n#",
                self.served.step_command(&format!("restart = \"{name}\""))
            );
            script = script.replace(&format!("# Start {name} as you always do"), &start);
        }
        assert!(
            !script.contains("10.0.0.") && !script.contains("${IP_OF"),
            "an address is not on loopback:\n{script}"
        );
        self.shell(&script)
    }

    /// Runs a step, and waits until the cluster is healthy again.
    pub(super) fn cause(&self, step: &str) {
        assert_eq!(self.served.post("/steps", step).0, 200);
        self.shell("sleep 3");
        self.served.wait("event = 'healthy'\ntimeout = '120s'");
    }

    pub(super) fn setting(&self, node: &str, name: &str) -> String {
        let reply = self.shell(&format!(
            "redis-cli -p {} CONFIG GET {name}",
            self.nodes[node].1
        ));
        reply.lines().nth(1).unwrap_or_default().to_owned()
    }
}
