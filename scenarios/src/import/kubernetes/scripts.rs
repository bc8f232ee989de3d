//! Tells what the command of a probe or a `preStop` hook does, without running it.
//!
//! A script can do anything, so we only look for words. The result is certain for one plain command, and assumed for all
//! others. It never has text of the script, which can contain a password.

use redrill_sim::scenario::deployment::{Check, PreStop};
use serde_json::Value;

use super::keys::Found;
use super::object::Fields;
use super::pods::Pod;

/// The lines of `INFO` and `CLUSTER INFO` that probes ask for, with the values of a healthy node.
const HEALTHY: [&str; 11] = [
    "cluster_state:ok",
    "cluster_slots_assigned:16384",
    "cluster_slots_ok:16384",
    "cluster_slots_pfail:0",
    "cluster_slots_fail:0",
    "loading:0",
    "async_loading:0",
    "master_sync_in_progress:0",
    "master_link_status:up",
    "rdb_last_bgsave_status:ok",
    "aof_last_write_status:ok",
];

const SHELLS: [&str; 4] = ["sh", "bash", "ash", "dash"];

/// A command in lower case, without comments, and with the scripts that it calls if the file has them.
struct Script {
    text: String,
    /// The command is all there is to read.
    is_inline: bool,
}

fn base_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

impl Script {
    fn new(pod: &Pod<'_>, handler: &Value) -> Self {
        let words = handler.texts("exec.command");
        let is_c = |it: &str| it.starts_with('-') && !it.starts_with("--") && it.contains('c');
        let after_shell = words
            .iter()
            .skip_while(|it| !SHELLS.contains(&base_name(it)));
        let mut text = match after_shell.copied().skip_while(|it| !is_c(it)).nth(1) {
            Some(script) => script.to_owned(),
            // Without a shell, `|` is an argument, and the rest never runs.
            None => words
                .join(" ")
                .split('|')
                .next()
                .unwrap_or_default()
                .to_owned(),
        };
        let mut is_inline = true;
        for (_, content) in pod
            .files()
            .iter()
            .filter(|it| !it.0.ends_with(".conf") && text.contains(&it.0))
            .collect::<Vec<_>>()
        {
            text = format!("{text}\n{content}");
            is_inline = false;
        }
        let lines = text.lines().filter(|it| !it.trim_start().starts_with('#'));
        let text = Vec::from_iter(lines).join("\n").to_lowercase();
        Self { text, is_inline }
    }

    fn words(&self) -> impl Iterator<Item = &str> + Clone {
        let words = self
            .text
            .split(|it: char| !it.is_ascii_alphanumeric() && !"_-.".contains(it));
        words.filter(|it| !it.is_empty())
    }

    fn has(&self, word: &str) -> bool {
        self.words().any(|it| it == word)
    }

    fn has_any(&self, words: &[&str]) -> bool {
        self.words().any(|it| words.contains(&it))
    }

    fn calls_cli(&self) -> bool {
        self.has_any(&["redis-cli", "valkey-cli"])
    }

    /// The words between the last `redis-cli` and the first `command`.
    fn options_of(&self, command: &str) -> Vec<&str> {
        let before = Vec::from_iter(self.words().take_while(|it| *it != command));
        let options = before.rsplit(|it| it.ends_with("-cli")).next();
        options.unwrap_or_default().to_vec()
    }

    fn is_plain(&self) -> bool {
        self.is_inline
            && !self.has_any(&["if", "case", "for", "while", "-v", "awk"])
            && !["||", "!", ";"].iter().any(|it| self.text.contains(it))
    }

    fn ping(&self) -> Option<Check> {
        let names_loading = self.has("loading") && !self.text.contains("loading:");
        let accepts_errors =
            self.has("pong") == names_loading && !self.options_of("ping").contains(&"-e");
        self.has("ping").then_some(if accepts_errors {
            Check::Answer
        } else {
            Check::Ping
        })
    }

    fn lines(&self) -> Vec<Check> {
        let is_asked = |line: &&str| {
            let field = line.split(':').next().unwrap_or_default();
            // It is also an error reply.
            if field == "loading" {
                self.has(field) && self.text.contains("loading:")
            } else {
                self.has(field)
            }
        };
        let knows_role = self.has_any(&["role", "master", "slave"]);
        let lines = HEALTHY
            .into_iter()
            .filter(is_asked)
            .filter_map(|line| match line {
                "master_link_status:up" if knows_role => Some(Check::InSync),
                // A master has no such line, so a script that is also for masters means the sync.
                "master_sync_in_progress:0" if self.has("master_link_status") => None,
                "master_sync_in_progress:0" => Some(Check::InSync),
                line => Some(Check::Line(line.to_owned())),
            });
        lines.collect()
    }
}

/// The scripts of charts and operators, by their names. They are in the image, or in a ConfigMap that the file may lack.
fn known(pod: &Pod<'_>, script: &Script) -> Option<Found<Vec<Check>>> {
    const BITNAMI: &str = "Bitnami's script";
    const VALKEY: &str = "the script of valkey-operator";
    let by_name = |checks, whose: &str| Found::assumed(checks, format!("by its name, {whose}"));
    Some(if script.has("ping_liveness_local.sh") {
        by_name(vec![Check::Answer], BITNAMI)
    } else if script.has("ping_readiness_local.sh") {
        // With external access, the chart sets this variable and leaves out the state.
        let asks_state = pod.server_variable("CLUSTER_DYNAMIC_IPS").is_none();
        let state = asks_state.then(|| Check::Line(HEALTHY[0].to_owned()));
        by_name([Check::Ping].into_iter().chain(state).collect(), BITNAMI)
    } else if script.text.contains("/scripts/liveness-check.sh") && pod.is_valkey() {
        by_name(vec![Check::Answer], VALKEY)
    } else if script.text.contains("/scripts/readiness-check.sh") && pod.is_valkey() {
        by_name(vec![Check::Ping], VALKEY)
    } else if script.text.contains("/usr/bin/healthcheck.sh") {
        by_name(vec![Check::Answer], "the script of OT-Container-Kit")
    } else {
        return None;
    })
}

/// No checks if the probe cannot fail. `usual` is assumed for a probe that we cannot read.
pub(super) fn checks(pod: &Pod<'_>, probe: &Value, usual: Check) -> Found<Vec<Check>> {
    const UNKNOWN: &str =
        "an unknown script. If it is in a ConfigMap, add configmaps to kubectl get";
    if probe.has("tcpSocket") {
        return Found::read(vec![Check::Tcp], "tcpSocket");
    }
    if !probe.has("exec") {
        return Found::assumed(
            vec![usual],
            "a request to another program, which redrill does not know",
        );
    }
    let script = Script::new(pod, probe);
    let mut found = if script.calls_cli() {
        of_cli(&script)
    } else if let Some(found) = known(pod, &script) {
        found
    } else if script.has("nc") && script.has("-z") || script.text.contains("/dev/tcp/") {
        Found::assumed(vec![Check::Tcp], "it opens a connection")
    } else {
        Found::assumed(vec![usual], UNKNOWN)
    };
    if script.has("ping_readiness_local.sh") && found.value.len() > 1 {
        found.why += ". The real one asks for the state only until it was ok once";
    }
    found
}

fn of_cli(script: &Script) -> Found<Vec<Check>> {
    let ends_well = ["|| true", "|| exit 0", "|| :"]
        .iter()
        .any(|it| script.text.trim_end().ends_with(it));
    if ends_well && script.is_inline {
        return Found::assumed(Vec::new(), "its command cannot fail");
    }
    let mut checks = Vec::from_iter(script.ping().into_iter().chain(script.lines()));
    let is_certain = script.is_plain() && (!checks.is_empty() || !script.has("grep"));
    if checks.is_empty() {
        checks.push(Check::Answer);
    }
    match (is_certain, &checks[..]) {
        (true, [Check::Answer]) => Found::read(checks, "any reply passes, also LOADING"),
        (true, _) => Found::read(checks, ""),
        (false, _) => Found::assumed(checks, "from the words of its script"),
    }
}

pub(super) fn pre_stop(pod: &Pod<'_>) -> Found<PreStop> {
    let hook = pod.container.at("lifecycle.preStop");
    let sleep = |seconds: u32| PreStop::Sleep(u64::from(seconds) * 1_000_000);
    if hook.is_null() {
        return Found::read(PreStop::None, "");
    }
    if let Some(seconds) = hook.number("sleep.seconds") {
        return Found::read(sleep(seconds), "a sleep");
    }
    let script = Script::new(pod, hook);
    let pairs = script.words().zip(script.words().skip(1));
    let slept = pairs.clone().filter(|it| it.0 == "sleep");
    let slept_s = slept
        .filter_map(|it| it.1.trim_end_matches('s').parse().ok())
        .reduce(u32::saturating_add);
    if pairs.clone().any(|it| it == ("cluster", "failover")) {
        return failover(&script);
    }
    if script.is_inline && script.text.contains("/conf/shutdown.sh") {
        return Found::assumed(
            PreStop::Failover,
            "by its name, the script of ucloud's redis-cluster-operator",
        );
    }
    match slept_s {
        Some(seconds) if script.words().count() == 2 => Found::read(sleep(seconds), "a sleep"),
        Some(seconds) => Found::assumed(
            sleep(seconds),
            "the script has a sleep, and no CLUSTER FAILOVER",
        ),
        None if script.calls_cli() => {
            Found::assumed(PreStop::None, "the script has no CLUSTER FAILOVER")
        }
        None => Found::assumed(
            PreStop::None,
            "an unknown hook. If it fails over and waits, set it to failover",
        ),
    }
}

/// Without a wait, the failover races with `SIGTERM`. On Redis 7.0, it lost in 4 of 8 trials.
fn failover(script: &Script) -> Found<PreStop> {
    let sends = |line: &&str| line.contains("-cli") && line.contains("cluster failover");
    let mut sending = script.text.lines().filter(sends).peekable();
    let is_local =
        |line: &str| !line.contains(" -h") && !line.contains(" -u") && !line.contains('$');
    if sending.peek().is_some() && sending.all(is_local) && !script.text.contains("\\\n") {
        Found::assumed(
            PreStop::None,
            "the script sends CLUSTER FAILOVER to its own node, and a master refuses that",
        )
    } else if script.has("sleep") {
        Found::assumed(
            PreStop::Failover,
            "the script sends CLUSTER FAILOVER, and waits",
        )
    } else {
        Found::assumed(
            PreStop::None,
            "the script does not wait for its CLUSTER FAILOVER, so SIGTERM often comes first",
        )
    }
}
