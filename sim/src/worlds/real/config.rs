//! The `redis.conf` of a real server: the settings of the drill, without those that belong to redrill.
//!
//! The server reads it from its standard input. So no password is in a file or in the list of processes, and
//! `CONFIG REWRITE` has no file to write; `rewrite.rs` does its job.

use std::io;
use std::path::Path;

use redrill_node::{Config, Engine, LogLevel, quoted};

use super::Shared;
use super::access::USER;
use crate::log::trace::NodeNumber;
use crate::scenario::Scenario;
use crate::scenario::servers::ConfigLine;

/// It lies in the folder of the run, above those of the nodes.
pub(super) const CERTIFICATE_FILE: &str = "certificate.pem";

/// The certificate of all servers, with its key and its authority, as PEM. Clients can use it as their own.
pub const CERTIFICATE: &str = include_str!("certificate.pem");

const FILES: &str = "redrill chooses the files of a server";

/// What a drill cannot set, and why. A name that ends with `*` is a prefix.
const OWNED: &[(&str, &str)] = &[
    (
        "dir dbfilename appendfilename appenddirname cluster-config-file logfile pidfile aclfile unixsocket* syslog-* include",
        FILES,
    ),
    (
        "loadmodule*",
        "modules come from --load-module, never from a drill",
    ),
    (
        "enable-* protected-mode",
        "redrill decides which commands a server allows",
    ),
    (
        "sentinel daemonize supervised set-proc-title oom-score-adj* server_cpulist bio_cpulist bgsave_cpulist aof_rewrite_cpulist",
        "redrill runs the process",
    ),
    (
        "io-threads* jemalloc-bg-thread",
        "only one thread of a host runs at a time",
    ),
    ("log-format log-timestamp-format", "redrill reads the log"),
    (
        "tls-cert-file tls-key-file* tls-client-* tls-ca-cert-* tls-dh-params-file",
        "redrill brings its own certificate",
    ),
    (
        "tls-port",
        "redrill chooses the ports, and its clients do not use TLS",
    ),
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
    // This one allows no command.
    owned
        .map(|it| it.1)
        .filter(|_| name != "enable-debug-assert")
}

/// We cannot know whether an unknown directive names a file, so it gets no path that leaves the node's folder.
fn why_not_passed(line: &ConfigLine) -> Option<&'static str> {
    let leaves = |value: &String| value.starts_with('/') || value.contains("../");
    let has_path = !line.is_about_access() && line.values.iter().any(leaves);
    why_owned(&line.name).or(has_path.then_some(FILES))
}

fn is_on(config: &Config, name: &str) -> bool {
    config.get(name).as_deref() == Some("yes")
}

/// With `tls-cluster`, the port of a node takes TLS. The server announces it to all clients, and ours get to the next one.
pub(super) fn plain_port(config: &Config) -> u16 {
    config.port + u16::from(is_on(config, "tls-cluster"))
}

pub(super) fn write_certificate(folder: &Path) -> io::Result<()> {
    std::fs::write(folder.join(CERTIFICATE_FILE), CERTIFICATE)
}

fn tls_lines(config: &Config) -> Vec<String> {
    let (own, plain) = (config.port, plain_port(config));
    let mut lines = match (
        is_on(config, "tls-cluster"),
        is_on(config, "tls-replication"),
    ) {
        (false, false) => return Vec::new(),
        (false, true) => vec![format!("tls-port {}", own + 1)],
        (true, _) => vec![
            format!("tls-port {own}"),
            format!("port {plain}"),
            format!("cluster-announce-port {}", config.announced_port()),
            format!("cluster-announce-tls-port {}", config.announced_port()),
        ],
    };
    lines.extend(
        ["cert", "key", "ca-cert"].map(|it| format!("tls-{it}-file ../{CERTIFICATE_FILE}")),
    );
    lines
}

/// The lines of the drill that only a real server understands. Each word is quoted, so none can begin another line.
fn own_lines(config: &Config, node: NodeNumber, run: &Shared<'_>) -> Vec<String> {
    let name = &run.scenario.cluster.nodes[usize::from(node)].name;
    let written = run.servers.lines.iter().filter(|it| !it.is_about_access());
    let is_for_node = |line: &&ConfigLine| line.node.as_ref().is_none_or(|it| it == name);
    let renames_module = |line: &ConfigLine| {
        line.name == "rename-command" && line.values[0].eq_ignore_ascii_case("module")
    };
    (written.chain(&run.access.lines).filter(is_for_node))
        .filter(|it| why_not_passed(it).is_none())
        .filter(|it| !(is_redis_6(config.engine) && renames_module(it)))
        .map(|line| {
            let values = line.values.iter().map(|it| quoted(it.as_bytes()));
            format!("{} {}", line.name, values.collect::<Vec<_>>().join(" "))
        })
        .collect()
}

/// The directives that the drill names are passed even if they have their default value, which may be another one in a
/// version that we do not know.
pub(super) fn text(config: &Config, node: NodeNumber, run: &Shared<'_>) -> String {
    let (written, modules) = (&run.scenario.config_text, &run.servers.modules);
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
    let mut lines = Vec::from_iter(all.lines().filter(is_allowed).map(str::to_owned));
    lines.extend(own_lines(&config, node, run));
    lines.extend(tls_lines(&config));
    let fixed = FIXED.iter().filter(|(name, _)| config.find(name).is_some());
    lines.extend(fixed.map(|(name, value)| format!("{name} {value}")));
    lines.push(match is_redis_6(config.engine) {
        // It has no switches, and would load any library.
        true => "rename-command MODULE \"\"".to_owned(),
        // The clients of users have another address than ours.
        false => "enable-debug-command local".to_owned(),
    });
    lines.push(format!("user {USER} on >{} ~* &* +@all", run.access.secret));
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
pub fn ignored_settings(scenario: &Scenario) -> Vec<(&str, &'static str)> {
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
    let lines = scenario.servers.iter().flat_map(|it| &it.lines);
    let unknown = lines.filter(|it| Config::directive(&it.name).is_none());
    owned
        .filter(|(name, _)| *name != "engine" && is_set(name))
        .chain(unknown.filter_map(|it| Some((it.name.as_str(), why_not_passed(it)?))))
        .collect()
}
