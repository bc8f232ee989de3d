//! The settings of real nodes: which ones a drill gets, and their values.

use std::collections::{BTreeMap, BTreeSet};

use redrill_node::{Config, Directive, Engine, Values};

use super::password_marks::{DEFAULT_USER, UNREAD, mark, mark_of_rules};
use redrill::drill::belongs_in_drill;

/// Directives that would have an effect in a drill, but must not get there.
const NOT_COPIED: &[&str] = &[
    // Secrets
    "requirepass",
    "masterauth",
    "masteruser",
    // Addresses and paths of the real hosts. Host names come from the list of nodes.
    "cluster-announce-hostname",
    "cluster-announce-ip",
    "cluster-announce-port",
    "cluster-announce-bus-port",
    "replica-announce-ip",
    "replica-announce-port",
    "tcp-backlog",
    "dir",
    "dbfilename",
    "appendfilename",
    "appenddirname",
    // Steps send DEBUG and CONFIG SET, and wait for log lines.
    "enable-debug-command",
    "enable-protected-configs",
    "loglevel",
];

/// They are not copied, but say where the files of a node are, and how a client reaches it.
pub const HOST_SETTINGS: [&str; 9] = [
    "dir",
    "cluster-config-file",
    "port",
    "cluster-port",
    "tls-port",
    "tls-cert-file",
    "tls-key-file",
    "tls-ca-cert-file",
    "tls-auth-clients",
];

pub(crate) const CLUSTER_ENABLED: &str = "cluster-enabled";

/// Valkey's name for the zone of a node.
pub const AVAILABILITY_ZONE: &str = "availability-zone";

/// The settings that an imported drill gets: all that can change a result, except passwords, addresses and paths. `redrill
/// import` asks a running node for these by name, because `CONFIG GET *` would return passwords.
pub fn settings() -> impl Iterator<Item = &'static str> {
    let copied = Config::directives().iter().filter(|it| is_copied(it));
    copied.map(|directive| directive.name)
}

fn is_copied(directive: &Directive) -> bool {
    belongs_in_drill(directive) && !NOT_COPIED.contains(&directive.name)
}

/// Those that an imported drill always has, because they decide most.
pub(crate) const MAIN: [&str; 4] = ["cluster-node-timeout", "appendonly", "appendfsync", "save"];

/// The settings of a node, by the name in [`settings`]. What is missing is unknown.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NodeSettings {
    pub(crate) values: BTreeMap<&'static str, String>,
    /// Values, or words of them, that redrill does not know. They are not in `values`.
    pub(crate) unknown_values: BTreeMap<&'static str, String>,
    /// Directives that are set, but not copied. We keep only their names, because a value can be a password.
    pub(crate) left_out: BTreeSet<String>,
    /// The values of [`HOST_SETTINGS`], and the marks of passwords.
    pub(crate) of_host: BTreeMap<&'static str, String>,
    /// The commands of `rename-command`, in capitals. Their new names are secrets.
    pub(crate) renamed: BTreeSet<String>,
    /// Those of them that have no new name.
    pub(crate) disabled: BTreeSet<String>,
    pub(crate) zone: Option<String>,
    /// The files that a `redis.conf` includes.
    pub(crate) included: Vec<String>,
    /// Whether a whole `redis.conf` was read, so that all other directives have their default.
    pub(crate) is_complete: bool,
}

impl NodeSettings {
    /// Takes one value of `CONFIG GET`. Of a setting that is not in [`settings`], only the name is kept.
    ///
    /// # Errors
    /// Why redrill does not accept the value. The drill then has a note about it.
    pub fn set(&mut self, name: &str, value: &str) -> Result<(), String> {
        self.keep_of_host(name, value);
        let Some(directive) = Config::directive(name) else {
            return Ok(());
        };
        let name = directive.name;
        if name == AVAILABILITY_ZONE {
            self.zone = Some(value.to_owned()).filter(|zone| !zone.is_empty());
            return Ok(());
        }
        if !is_copied(directive) {
            if (Engine::ALL.iter()).all(|engine| !is_default(directive, value, *engine)) {
                self.left_out.insert(name.to_owned());
            }
            return Ok(());
        }
        self.values.remove(name);
        self.unknown_values.remove(name);
        let checked = check(directive, value);
        // Of several options, those that we know still count.
        let (known, unknown): (Vec<&str>, Vec<&str>) = match (&checked, directive.values) {
            (Ok(()), _) => (vec![value], Vec::new()),
            (Err(_), Values::ManyOf(_)) => {
                (value.split_whitespace()).partition(|word| check(directive, word).is_ok())
            }
            (Err(_), _) => (Vec::new(), vec![value]),
        };
        if !unknown.is_empty() {
            let words = super::passwords::hidden(&unknown.join(" "));
            self.unknown_values.insert(name, words);
        }
        if !known.is_empty() && check(directive, &known.join(" ")).is_ok() {
            self.values.insert(name, known.join(" "));
        }
        checked
    }

    pub(crate) fn keep_of_host(&mut self, name: &str, value: &str) {
        let kept = match name {
            "requirepass" => Some(("requirepass", mark(value))),
            "masterauth" | "primaryauth" => Some(("masterauth", mark(value))),
            "masteruser" | "primaryuser" => Some(("masteruser", mark(value))),
            CLUSTER_ENABLED => Some((CLUSTER_ENABLED, value.to_ascii_lowercase())),
            "aclfile" if !value.is_empty() => Some((DEFAULT_USER, UNREAD.to_owned())),
            "user" => {
                (value.strip_prefix("default ")).map(|rules| (DEFAULT_USER, mark_of_rules(rules)))
            }
            _ => HOST_SETTINGS
                .into_iter()
                .find(|known| *known == name)
                .map(|known| (known, value.to_owned())),
        };
        self.of_host.extend(kept);
        if name == "rename-command" {
            let mut words = value
                .split_whitespace()
                .map(|word| word.trim_matches(['"', '\'']));
            let command = words.next().map(str::to_uppercase);
            self.disabled
                .extend(command.clone().filter(|_| words.all(str::is_empty)));
            self.renamed.extend(command);
        }
    }

    /// The value that was read, and never a default.
    pub(crate) fn stated(&self, name: &str) -> Option<&str> {
        self.values
            .get(name)
            .or_else(|| self.of_host.get(name))
            .map(String::as_str)
    }

    pub fn get(&self, name: &str) -> Option<&str> {
        let has_default = self.is_complete && MAIN.contains(&name);
        let default = || Config::directive(name).filter(|_| has_default);
        (self.values.get(name).map(String::as_str)).or_else(|| Some(default()?.default))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.values.is_empty() && !self.is_complete
    }

    /// The settings that a drill with this engine can have.
    pub fn of_engine(&self, engine: Engine) -> impl Iterator<Item = (&'static str, &str)> {
        let values = settings().filter_map(|name| Some((name, self.get(name)?)));
        values.filter(move |(name, value)| has(engine, name, value))
    }

    /// The first engine that has as many of these directives as any, unless the default engine does.
    pub(crate) fn needed_engine(&self) -> Option<Engine> {
        let named = self.left_out.iter().map(String::as_str);
        let named = named.chain(self.zone.as_ref().map(|_| AVAILABILITY_ZONE));
        let all = (named.map(|name| (name, "")))
            .chain(self.values.iter().map(|(name, it)| (*name, it.as_str())));
        let missing = |engine: &Engine| {
            let lacks = |(name, value): &(&str, &str)| !has(*engine, name, value);
            all.clone().filter(lacks).count()
        };
        let best = Engine::ALL.iter().copied().min_by_key(missing)?;
        (missing(&best) < missing(&Engine::default())).then_some(best)
    }
}

/// Whether an engine has a directive, and the option `failover` of `shutdown-on-sigterm` if the value contains it.
pub(crate) fn has(engine: Engine, name: &str, value: &str) -> bool {
    let fails_over = name == "shutdown-on-sigterm" && value.to_lowercase().contains("failover");
    Config::directive(name).is_some_and(|directive| directive.is_known_to(engine))
        && (!fails_over || engine.has(redrill_node::Quirk::FailsOverOnShutdown))
}

/// Whether an engine has this directive, with this value as its default.
pub(crate) fn is_default(directive: &Directive, value: &str, engine: Engine) -> bool {
    let mut config = Config::of_engine(engine);
    config.set(directive.name, value).is_ok()
        && config.setting(directive.name) == Some(directive.default_setting(engine))
}

fn check(directive: &Directive, value: &str) -> Result<(), String> {
    let mut engines = Engine::ALL.iter().copied();
    let engine = engines.find(|engine| directive.is_known_to(*engine));
    let set = Config::of_engine(engine.unwrap_or_default()).set(directive.name, value);
    set.map_err(|error| error.file_text().to_owned())
}
