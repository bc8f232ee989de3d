//! `[config]`: directives of `redis.conf`, for all nodes or for a single node.

use std::collections::BTreeMap;

use redrill_node::{Config, Directive, DirectiveError, EndpointType, Engine, Values};
use redrill_sim::scenario::caveat::Bearing;
use redrill_sim::scenario::servers::ConfigLine;
use redrill_sim::scenario::{Cluster, passwords};

use super::diagnostic::{Diagnostics, Draft};
use super::schema::hint_for_misplaced_key;
use super::source::{Span, Spanned};
use super::suggest::did_you_mean;
use super::tree::{Entry, Table, Value};
use super::{Nodes, idle_directives, server_directives};

/// Directives that the simulation sets for each node, and what to use instead.
const SET_BY_SIMULATION: &[(&str, &str)] = &[
    ("port", "set `first-port` in [cluster]"),
    ("engine", "set `engine` in [cluster] or [[cluster.node]]"),
    (
        "cluster-port",
        "the cluster bus port is always the client port + 10000",
    ),
    ("bind", "set `address` in [[cluster.node]]"),
    ("cluster-enabled", "every node of a drill is a cluster node"),
    (
        "cluster-config-file",
        "each node has its own simulated nodes.conf",
    ),
];

/// Directives that have an effect only on a real host.
const REAL_HOST_ONLY: &[&str] = &["logfile", "pidfile", "protected-mode", "tcp-keepalive"];

const HOSTNAME: &str = "cluster-announce-hostname";

/// A placeholder in the value of [`HOSTNAME`]. We replace it with the name of the node.
const NODE_NAME: &str = "{node}";

/// A parsed configuration, and its directives as text.
pub(super) struct Directives {
    pub(super) config: Config,
    pub(super) text: BTreeMap<String, String>,
    pub(super) server_lines: Vec<ConfigLine>,
}

/// Sets directives, and keeps those that only a real server understands.
struct Setter<'a> {
    nodes: Nodes,
    /// The node whose table we read.
    node: Option<&'a str>,
    server_lines: &'a mut Vec<ConfigLine>,
    diagnostics: &'a mut Diagnostics,
}

impl Directives {
    pub(super) fn new(config: Config) -> Self {
        Self {
            config,
            text: BTreeMap::new(),
            server_lines: Vec::new(),
        }
    }
}

/// Whether nodes know a `redis.conf` directive of this name.
pub(crate) fn is_directive(name: &str) -> bool {
    Config::directive(name).is_some()
}

/// Whether `[config]` may have a directive, and it has an effect there.
pub(crate) fn is_simulated(directive: &Directive) -> bool {
    directive.acts
        && !REAL_HOST_ONLY.contains(&directive.name)
        && !(SET_BY_SIMULATION.iter()).any(|(name, _)| *name == directive.name)
}

/// Whether an import must copy a directive. With one that is not simulated, the drill gets its caveat, and a real server its
/// value. A text could be a password or a path.
pub fn belongs_in_drill(directive: &Directive) -> bool {
    let is_text = matches!(directive.values, Values::Text(_) | Values::Special(..));
    is_simulated(directive)
        || !directive.acts && !is_text && idle_directives::can_change_result(directive.name)
}

/// Reads `[config]`, and `[config.NODE]` into the nodes of the cluster.
pub(super) fn read(
    table: &Table,
    config: Config,
    cluster: &mut Cluster,
    names_are_complete: bool,
    nodes: Nodes,
    diagnostics: &mut Diagnostics,
) -> Directives {
    let mut directives = Directives::new(config);
    let mut of_nodes: Vec<&Entry> = Vec::new();
    let mut hostnames = None;
    let mut setter = Setter {
        nodes,
        node: None,
        server_lines: &mut directives.server_lines,
        diagnostics,
    };
    for entry in &table.entries {
        if let Value::Table(_) = entry.value.value {
            of_nodes.push(entry);
        } else if let Some(pattern) = hostname_pattern(entry) {
            hostnames = Some((entry, pattern));
            directives
                .text
                .insert(entry.key.value.clone(), pattern.to_owned());
        } else if let Some(text) = setter.set(&mut directives.config, entry) {
            let text = passwords::shown_value(&entry.key.value, text);
            directives.text.insert(entry.key.value.clone(), text);
        }
    }
    if let Some((entry, pattern)) = hostnames {
        name_hosts(&directives.config, entry, pattern, cluster, &mut setter);
    }
    // Per-node tables come last, because they start from the common configuration.
    for entry in of_nodes {
        let name = &entry.key.value;
        let names: Vec<String> = cluster.nodes.iter().map(|node| node.name.clone()).collect();
        match cluster.nodes.iter_mut().find(|node| node.name == *name) {
            Some(node) => {
                let named = node.config.take();
                let mut own = named.unwrap_or_else(|| directives.config.clone());
                if let Value::Table(table) = &entry.value.value {
                    setter.node = Some(name);
                    for entry in &table.entries {
                        setter.set(&mut own, entry);
                    }
                }
                node.config = Some(own);
            }
            None if names_are_complete => {
                let names = names.iter().map(String::as_str);
                setter.diagnostics.add(
                    Draft::error(
                        format!("there is no node `{name}`"),
                        entry.key.span,
                        "not a node of this drill",
                    )
                    .help_if(did_you_mean(name, names)),
                );
            }
            None => {}
        }
    }
    warn_of_missing_hosts(table, &directives.config, cluster, diagnostics);
    directives
}

/// The value of a `cluster-announce-hostname` that contains the name of the node.
fn hostname_pattern(entry: &Entry) -> Option<&str> {
    let Value::Text(text) = &entry.value.value else {
        return None;
    };
    (entry.key.value == HOSTNAME && text.contains(NODE_NAME)).then_some(text)
}

/// Gives each node its own host name.
fn name_hosts(
    common: &Config,
    entry: &Entry,
    pattern: &str,
    cluster: &mut Cluster,
    setter: &mut Setter<'_>,
) {
    for node in &mut cluster.nodes {
        let mut own = common.clone();
        let hostname = pattern.replace(NODE_NAME, &node.name);
        if setter.set_text(&mut own, entry, hostname).is_none() {
            return;
        }
        node.config = Some(own);
    }
}

/// Warns if nodes redirect clients to a host that the clients cannot know.
fn warn_of_missing_hosts(
    table: &Table,
    common: &Config,
    cluster: &Cluster,
    diagnostics: &mut Diagnostics,
) {
    let mut entries = table.entries.iter();
    let Some(entry) = entries.find(|entry| entry.key.value == "cluster-preferred-endpoint-type")
    else {
        return;
    };
    let nameless = cluster.nodes.iter().find(|node| {
        let config = node.config.as_ref().unwrap_or(common);
        config.announce_hostname.is_none()
    });
    let named = format!("{HOSTNAME} = \"{NODE_NAME}.example\"");
    let (what, why, help) = match (common.cluster_preferred_endpoint_type, nameless) {
        (EndpointType::Ip, _) | (EndpointType::Hostname, None) => return,
        (EndpointType::Hostname, Some(node)) => (
            format!("clients cannot find {}", node.name),
            "it announces no host name",
            format!("add {named}"),
        ),
        (EndpointType::UnknownEndpoint, _) => (
            "clients cannot find the other nodes".to_owned(),
            "redirections contain only a port, and each node has its own address",
            format!("write \"hostname\", and add {named}"),
        ),
    };
    diagnostics.add(Draft::warning(Bearing::Judged, what, entry.value.span, why).help(help));
}

impl Setter<'_> {
    /// Sets one directive. Returns its value as text, or `None` if it is invalid.
    fn set(&mut self, config: &mut Config, entry: &Entry) -> Option<String> {
        let name = entry.key.value.as_str();
        let mut own = SET_BY_SIMULATION.iter();
        if let Some((_, why)) = own.find(|(known, _)| known.eq_ignore_ascii_case(name)) {
            self.diagnostics.add(
                Draft::error(
                    format!("`{name}` cannot be set in [config]"),
                    entry.key.span,
                    "the simulation sets it for each node",
                )
                .help(*why),
            );
            return None;
        }
        if server_directives::is_repeated(name) {
            return self.repeated(entry);
        }
        let text = value_text(&entry.value, self.diagnostics)?;
        self.set_text(config, entry, text)
    }

    /// A directive with one line or a list of them.
    fn repeated(&mut self, entry: &Entry) -> Option<String> {
        if self.nodes == Nodes::BuiltIn {
            let what = format!("`{}` needs a real server", entry.key.value);
            let error = Draft::error(what, entry.key.span, "the built-in nodes do not have it");
            self.diagnostics.add(error.help("run with --server PATH"));
            return None;
        }
        let mut values = std::slice::from_ref(&entry.value);
        if let Value::List(list) = &entry.value.value {
            values = list;
        }
        let texts = values.iter().filter_map(|value| {
            let text = value_text(value, self.diagnostics)?;
            self.leave_to_server(entry, text, value.span)
        });
        Some(texts.collect::<Vec<_>>().join(", "))
    }

    fn leave_to_server(&mut self, entry: &Entry, text: String, span: Span) -> Option<String> {
        let line = server_directives::line(entry, (&text, span), self.node, self.diagnostics)?;
        self.server_lines.push(line);
        Some(text)
    }

    fn set_text(&mut self, config: &mut Config, entry: &Entry, text: String) -> Option<String> {
        let name = entry.key.value.as_str();
        match (config.set(name, &text), self.nodes) {
            (Ok(()), nodes) => {
                if nodes == Nodes::BuiltIn {
                    warn_without_effect(entry, self.diagnostics);
                }
                ask_for_unit(name, &text, entry, self.diagnostics);
                Some(text)
            }
            (Err(error), Nodes::BuiltIn) => {
                self.diagnostics.add(refusal(error, config, entry, &text));
                None
            }
            (Err(error), Nodes::Real) => {
                // A name with a dot belongs to a module.
                if !name.contains('.') {
                    let doubt = refusal(error, config, entry, &text).into_warning(Bearing::Judged);
                    self.diagnostics
                        .add(doubt.also(entry.value.span, "the server decides"));
                }
                self.leave_to_server(entry, text, entry.value.span)
            }
        }
    }
}

fn warn_without_effect(entry: &Entry, diagnostics: &mut Diagnostics) {
    let name = entry.key.value.as_str();
    let why = if REAL_HOST_ONLY.contains(&name) {
        Some("it only has an effect on a real host")
    } else {
        let acts = Config::directive(name).is_none_or(|directive| directive.acts);
        (!acts).then_some("accepted, but redrill does not implement it")
    };
    if let Some(why) = why {
        let what = format!("`{name}` has no effect in a drill");
        let bearing = idle_directives::bearing(name);
        diagnostics.add(Draft::warning(bearing, what, entry.key.span, why));
    }
}

/// Why the built-in nodes do not take a directive.
fn refusal(error: DirectiveError, config: &Config, entry: &Entry, text: &str) -> Draft {
    let name = entry.key.value.as_str();
    let having = engines_with(name);
    match error {
        DirectiveError::Unknown { .. } if !having.is_empty() => Draft::error(
            format!("{} has no directive `{name}`", config.engine.name()),
            entry.key.span,
            "a directive of other releases",
        )
        .help(format!("these engines have it: {}", having.join(", "))),
        DirectiveError::Unknown { suggestion, .. } => Draft::error(
            format!("unknown directive `{name}`"),
            entry.key.span,
            "not a directive of redis.conf",
        )
        .help_if(
            suggestion
                .map(|near| format!("did you mean `{near}`?"))
                .or_else(|| hint_for_misplaced_key(name)),
        ),
        DirectiveError::Value {
            reason, allowed, ..
        } => Draft::error(
            format!("invalid value `{text}` for `{name}`"),
            entry.value.span,
            reason.to_string(),
        )
        .help_if(allowed.map(|allowed| format!("allowed: {allowed}"))),
        DirectiveError::NotAtRunTime { reason, .. } => {
            Draft::error(format!("`{name}` cannot be set"), entry.key.span, reason)
        }
    }
}

/// A node-timeout of a few milliseconds is probably meant in seconds.
fn ask_for_unit(name: &str, text: &str, entry: &Entry, diagnostics: &mut Diagnostics) {
    const FEW_MS: u32 = 100;
    let few = text
        .parse::<u32>()
        .ok()
        .filter(|ms| (1..FEW_MS).contains(ms));
    if let Some(ms) = few.filter(|_| name == "cluster-node-timeout") {
        diagnostics.add(
            Draft::warning(
                Bearing::Judged,
                format!("{ms} ms?"),
                entry.value.span,
                "Redis counts in ms",
            )
            .help(format!("for {ms} s, write {ms}000")),
        );
    }
}

/// The engines that have a directive of this name.
fn engines_with(name: &str) -> Vec<&'static str> {
    let engines = Engine::ALL.iter();
    let having = engines.filter(|engine| Config::of_engine(**engine).find(name).is_some());
    having.map(|engine| engine.name()).collect()
}

fn value_text(value: &Spanned<Value>, diagnostics: &mut Diagnostics) -> Option<String> {
    match &value.value {
        Value::Text(text) => Some(text.clone()),
        Value::Integer(number) => Some(number.to_string()),
        Value::Float(number) => Some(number.to_string()),
        Value::Boolean(flag) => {
            let word = if *flag { "yes" } else { "no" };
            diagnostics.add(
                Draft::error(
                    "redis.conf uses yes and no instead of true and false",
                    value.span,
                    "expected yes or no",
                )
                .help(format!("write \"{word}\"")),
            );
            None
        }
        Value::DateTime | Value::List(_) | Value::Table(_) => {
            diagnostics.add(Draft::error(
                format!("expected a single value, found {}", value.value.kind()),
                value.span,
                "expected a number or a string",
            ));
            None
        }
        Value::Unreadable => None,
    }
}
