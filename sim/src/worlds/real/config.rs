//! The `redis.conf` of a real server: the settings of the drill, without those that belong to redrill.
//!
//! The server reads it from its standard input. So no password is in a file or in the list of processes, and
//! `CONFIG REWRITE` has no file to write.

use std::collections::BTreeMap;

use redrill_node::{Config, Engine, LogLevel, quoted};

use crate::scenario::Scenario;
use crate::scenario::servers::Module;

/// The user of [`super::questions`]. It works whatever a drill does with the default user.
pub(super) const USER: &str = "redrill";

/// What a drill cannot set, and why. A name that ends with `*` is a prefix.
const OWNED: &[(&str, &str)] = &[
    (
        "dir dbfilename appendfilename appenddirname cluster-config-file logfile pidfile aclfile unixsocket* syslog-*",
        "redrill chooses the files of a server",
    ),
    (
        "enable-* protected-mode",
        "redrill decides which commands a server allows",
    ),
    (
        "daemonize supervised set-proc-title oom-score-adj* server_cpulist bio_cpulist bgsave_cpulist aof_rewrite_cpulist",
        "redrill runs the process",
    ),
    (
        "io-threads* jemalloc-bg-thread",
        "only one thread of a host runs at a time",
    ),
    ("log-format log-timestamp-format", "redrill reads the log"),
    ("tls-*", "the simulated connections are not encrypted"),
    (
        "bind* socket-mark-id mptcp repl-mptcp rdma-*",
        "the network is simulated",
    ),
    ("engine", "it is a directive of redrill"),
];

/// What redrill sets, if the server has the directive.
const FIXED: &[(&str, &str)] = &[
    ("cluster-enabled", "yes"),
    ("bind", "0.0.0.0"),
    ("protected-mode", "no"),
    ("jemalloc-bg-thread", "no"),
    ("set-proc-title", "no"),
];

pub(super) fn is_redis_6(engine: Engine) -> bool {
    engine.version().starts_with("6.")
}

fn why_owned(name: &str) -> Option<&'static str> {
    let matches = |pattern: &str| {
        pattern
            .strip_suffix('*')
            .map_or(pattern == name, |start| name.starts_with(start))
    };
    let owned = OWNED
        .iter()
        .find(|(names, _)| names.split(' ').any(matches));
    owned.map(|(_, why)| *why)
}

/// `written` are the directives that the drill names. They are passed even if they have their default value, which may be
/// another one in a version that we do not know.
pub(super) fn text(
    config: &Config,
    written: &BTreeMap<String, String>,
    modules: &[Module],
) -> String {
    let mut config = config.clone();
    // Log lines tell us when to look at a server.
    config.loglevel = config.loglevel.min(LogLevel::Notice);
    let known = written.keys().filter(|name| config.find(name).is_some());
    let named: String = known.map(|name| format!("{name} x\n")).collect();
    let all = config.rewrite(&named);
    let is_allowed = |line: &&str| {
        line.split_once(' ')
            .is_some_and(|(name, _)| name != "#" && why_owned(name).is_none())
    };
    let mut lines: Vec<String> = all.lines().filter(is_allowed).map(str::to_owned).collect();
    let fixed = FIXED.iter().filter(|(name, _)| config.find(name).is_some());
    lines.extend(fixed.map(|(name, value)| format!("{name} {value}")));
    lines.push(match is_redis_6(config.engine) {
        // It has no switches, and would load any library.
        true => "rename-command MODULE \"\"".to_owned(),
        false => "enable-debug-command yes".to_owned(),
    });
    lines.push(format!("user {USER} on >{USER} ~* &* +@all"));
    lines.extend(modules.iter().map(|it| {
        format!(
            "loadmodule {}",
            quoted(it.path.as_os_str().as_encoded_bytes())
        )
    }));
    lines.join("\n") + "\n"
}

/// The directives of a drill that real servers do not get, each with the reason.
#[must_use]
pub fn ignored_settings(scenario: &Scenario) -> Vec<(&'static str, &'static str)> {
    let own = scenario
        .cluster
        .nodes
        .iter()
        .filter_map(|node| node.config.as_ref());
    let is_set = |name: &str| {
        let mut own = own.clone();
        scenario.config_text.contains_key(name)
            || own.any(|it| it.get(name) != scenario.config.get(name))
    };
    let names = Config::directives().iter().map(|directive| directive.name);
    let owned = names.filter_map(|name| Some((name, why_owned(name)?)));
    owned
        .filter(|(name, _)| *name != "engine" && is_set(name))
        .collect()
}
