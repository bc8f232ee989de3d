//! A person who runs `plan.sh` or pastes commands, against real servers behind `redrill serve`.

use std::collections::BTreeMap;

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
    script: String,
    /// It has the file in which the script keeps its progress.
    folder: tempfile::TempDir,
}

pub(super) struct Ended {
    /// `None` after a signal.
    pub(super) code: Option<i32>,
    pub(super) printed: String,
}

impl Ended {
    /// Wherever the lines break.
    pub(super) fn says(&self, text: &str) -> bool {
        let words: Vec<_> = self.printed.split_whitespace().collect();
        words.join(" ").contains(text)
    }

    #[track_caller]
    pub(super) fn assert(&self, code: i32, says: &str) {
        assert!(
            self.code == Some(code) && self.says(says),
            "expected {code} and `{says}`, got {:?}:\n{}",
            self.code,
            self.printed
        );
    }
}

impl Operator {
    /// `cluster` has the new nodes of the plan as spare ones.
    pub(super) fn new(cluster: &str, script: &str, server: &str) -> Self {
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
            script: script.to_owned(),
            folder: tempfile::tempdir().unwrap(),
            served,
        }
    }

    /// What the script calls a node. That is its address if the cluster looks like an imported one.
    pub(super) fn shown_name(&self, node: &str) -> String {
        if self.script.contains(&format!("'{node}')")) {
            node.to_owned()
        } else {
            format!("127.0.0.1:{}", self.nodes[node].1)
        }
    }

    pub(super) fn roles(&self) -> Vec<Value> {
        serde_json::from_str(&self.served.get("/nodes")).unwrap()
    }

    fn shell(&self, script: &str) -> Ended {
        // A pause must last in the time of the servers, and they may be slower than they are asked to be.
        let clock = format!("now() {{ {}; }}", self.served.time_command());
        let sleep = format!(
            "sleep() {{ local left=$(($1 * 1000)); local end=$(($(now) + left))
            while ((left > 0)); do command sleep $((left / {SPEED} + 10))e-3; left=$((end - $(now))); done; }}"
        );
        let date = "date() { echo $(($(now) / 1000)); }";
        let file = self.folder.path().join("plan.sh");
        std::fs::write(
            &file,
            format!("exec 2>&1\n{clock}\n{sleep}\n{date}\n{script}\n"),
        )
        .unwrap();
        let output = Command::new("timeout")
            .args(["600", "bash"])
            .arg(file)
            .stdin(Stdio::null())
            .output()
            .unwrap();
        let printed = String::from_utf8_lossy(&output.stdout).into_owned();
        assert!(
            output.status.code() != Some(124),
            "a wait did not end in\n{printed}"
        );
        Ended {
            code: output.status.code(),
            printed,
        }
    }

    pub(super) fn sleep(&self, seconds: u32) {
        self.shell(&format!("sleep {seconds}"));
    }

    pub(super) fn step_command(&self, step: &str) -> String {
        self.served.step_command(step)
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
        let replies = keys.iter().zip(replies.printed.split("next\n"));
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

    /// Starts the script. `extra` are lines that run when its functions are defined.
    pub(super) fn start(&self, extra: &str, arguments: &str) -> Ended {
        let starts = self.nodes.keys().map(|name| {
            format!(
                "'Start {name} with'*) {} ;;\n",
                self.step_command(&format!("restart = \"{name}\""))
            )
        });
        let by_hand = format!(
            "by_hand() {{ case $1 in\n{}esac; }}",
            starts.collect::<String>()
        );
        // Work that the script cannot check is done at once too.
        let confirm = r#"confirm() { by_hand "$@"; }"#;
        // A served node shows no file in INFO, although CONFIG REWRITE works.
        let begin = format!(
            "\nhas_config_file() {{ :; }}\n{by_hand}\n{confirm}\n{extra}\nbegin {arguments}\n"
        );
        self.shell(&self.on_loopback(&self.script.replace("\nbegin \"$@\"\n", &begin)))
    }

    /// The operator types yes at each confirmation.
    pub(super) fn paste(&self, lines: &[String]) -> Ended {
        let block = lines
            .join("\n")
            .replace("read -r typed </dev/tty", "typed=yes");
        self.shell(&self.on_loopback(&block))
    }

    /// With the addresses at which the nodes are served.
    fn on_loopback(&self, script: &str) -> String {
        let lines = script.lines().filter(|line| !line.starts_with('#'));
        let mut script = lines.collect::<Vec<_>>().join("\n");
        script = script.replace("needs IP_OF", ": IP_OF");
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
        }
        assert!(
            !script.contains("10.0.0.")
                && !script
                    .lines()
                    .any(|line| line.contains("${IP_OF") && line.contains(":?")),
            "an address is not on loopback:\n{script}"
        );
        script
    }

    pub(super) fn crash(&self, node: &str) {
        assert_eq!(
            self.served.post("/steps", &format!("crash = '{node}'")).0,
            200
        );
    }

    /// For a cluster that may have been damaged before the plan, and so never becomes healthy.
    pub(super) fn cause_and_sleep(&self, step: &str) {
        assert_eq!(self.served.post("/steps", step).0, 200);
        self.sleep(15);
    }

    /// Runs a step, and waits until the cluster is healthy again.
    pub(super) fn cause(&self, step: &str) {
        assert_eq!(self.served.post("/steps", step).0, 200);
        self.shell("sleep 3");
        self.served.wait("event = 'healthy'\ntimeout = '120s'");
    }

    pub(super) fn is_barred(&self, node: &str) -> bool {
        self.ask(node, "CONFIG GET cluster-replica-no-failover")
            .ends_with("\nyes\n")
    }

    /// A replica that copies has 30 s for that.
    #[track_caller]
    pub(super) fn assert_no_node_stays_barred(&self) {
        let is_free = (0..30).any(|_| {
            self.sleep(1);
            !self.nodes.keys().any(|node| self.is_barred(node))
        });
        assert!(is_free, "a node stays barred from elections");
    }

    pub(super) fn ask(&self, node: &str, command: &str) -> String {
        self.shell(&format!(
            "timeout 10 redis-cli -p {} {command}",
            self.nodes[node].1
        ))
        .printed
    }
}
