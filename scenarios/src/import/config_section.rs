//! Decides which settings `[config]` and `[config.NODE]` get, and says what is left out.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use redrill_node::{Address, Config, Engine, NodeFlags};

use super::settings::{MAIN, has, is_default};
use super::written::{comment, most_common, quoted};
use super::{Imported, NamedNode, NodeAnswers, NodeSettings, settings};

const HOSTNAME: &str = "cluster-announce-hostname";
const ENDPOINT_TYPE: &str = "cluster-preferred-endpoint-type";

pub(super) struct ConfigSection<'a> {
    imported: &'a Imported<'a>,
    /// The engine of the drill, which decides the directives that it may have.
    engine: Engine,
    /// The settings of most nodes.
    common: BTreeMap<&'static str, &'a str>,
}

impl<'a> ConfigSection<'a> {
    pub(super) fn new(imported: &'a Imported<'a>, engine: Engine) -> Self {
        let answers = || imported.known.answers.values();
        let value = |name| {
            most_common(answers().filter_map(|it| it.settings.get(name)))
                .or_else(|| imported.known.settings.value.get(name))
                .or_else(|| most_common(answers().filter_map(|it| it.setting_in_info(name))))
        };
        let common = settings().filter_map(|name| Some((name, value(name)?)));
        Self {
            imported,
            engine,
            common: common.collect(),
        }
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.common.get(name).copied()
    }

    fn sources(&self) -> impl Iterator<Item = &'a NodeSettings> {
        let known = self.imported.known;
        let answered = known.answers.values().map(|answers| &answers.settings);
        answered.chain([&known.settings.value])
    }

    /// Where the drill differs from the servers in a setting that it could have.
    pub(super) fn warnings(&self) -> Vec<String> {
        let mut warnings = BTreeSet::new();
        for settings in self.sources() {
            warnings.extend(settings.unknown_values.iter().map(|(name, value)| {
                format!("redrill does not know `{value}` for {name}, so the drill runs without this value.")
            }));
            let refused = (settings.values.iter()).filter(|(name, it)| !is_usual(name, it));
            warnings.extend(refused.filter_map(|(name, value)| {
                let why = self.obstacle(name, value)?;
                Some(format!(
                    "`{name} {value}` is not in the drill, because {why}."
                ))
            }));
        }
        let given = &self.imported.known.settings;
        let was_given = |file: &str| {
            let name = file.rsplit('/').next().unwrap_or(file);
            given.origin.split(", ").any(|it| it.ends_with(name))
        };
        let missing = given.value.included.iter().filter(|it| !was_given(it));
        warnings.extend(missing.map(|file| {
            format!("The included file {file} was not read. Give it to another --config.")
        }));
        warnings.into_iter().collect()
    }

    /// Why the drill cannot have a setting.
    fn obstacle(&self, name: &str, value: &str) -> Option<String> {
        if !has(self.engine, name, value) {
            return Some(format!("{} does not know it", self.engine.name()));
        }
        let have_names = || self.imported.nodes.iter().all(|it| hostname(it).is_some());
        let leads_to_nodes = value.eq_ignore_ascii_case("ip")
            || (value.eq_ignore_ascii_case("hostname") && have_names());
        (name == ENDPOINT_TYPE && !leads_to_nodes)
            .then(|| "simulated clients need an address or a host name for each node".to_owned())
    }

    pub(super) fn write(&self, text: &mut String) {
        text.push_str("\n[config]\n");
        self.write_origin(text);
        let common = self.common.iter().map(|(name, value)| (*name, *value));
        self.write_values(text, common.filter(|(name, it)| self.matters(name, it)));
        let left_out: BTreeSet<&str> = (self.sources())
            .flat_map(|settings| settings.left_out.iter().map(String::as_str))
            .collect();
        if !left_out.is_empty() {
            let names = Vec::from_iter(left_out).join(", ");
            let why = "they belong to the real hosts, or redrill does not simulate them";
            comment(text, &format!("Not copied, because {why}: {names}."));
        }
        for named in &self.imported.nodes {
            let own = self.own(named);
            let forwarded = forwarded(named);
            if !own.is_empty() || forwarded.is_some() {
                // The name of a pod can have dots.
                let is_bare = !named.name.contains(['.', '/']);
                let key = if is_bare {
                    named.name.clone()
                } else {
                    quoted(&named.name)
                };
                let _ = writeln!(text, "\n[config.{key}]");
            }
            self.write_values(text, own.into_iter());
            text.extend(forwarded);
        }
    }

    fn write_values<'v>(&self, text: &mut String, all: impl Iterator<Item = (&'v str, &'v str)>) {
        for (name, value) in all.filter(|(name, value)| self.obstacle(name, value).is_none()) {
            let _ = writeln!(text, "{name} = {}", toml_value(value));
        }
    }

    fn write_origin(&self, text: &mut String) {
        let known = self.imported.known;
        let nodes = self.imported.nodes.len();
        let origin = match self.answered().count() {
            0 if self.common.is_empty() => {
                "Unknown. Use the values of your redis.conf. The defaults of Redis are:".to_owned()
            }
            0 if known.settings.value.is_empty() => {
                "From INFO, because CONFIG GET was refused.".to_owned()
            }
            0 => format!("From {}.", known.settings.origin),
            count => format!("From CONFIG GET on {count} of {nodes} nodes."),
        };
        comment(text, &origin);
        if self.common.is_empty() {
            for directive in MAIN.into_iter().filter_map(Config::directive) {
                let value = toml_value(directive.default);
                let _ = writeln!(text, "# {} = {value}", directive.name);
            }
        }
    }

    fn answered(&self) -> impl Iterator<Item = &'a NodeAnswers> {
        let answers = self.imported.known.answers.values();
        answers.filter(|answers| !answers.settings.is_empty())
    }

    /// Whether a node could have another value without this line. `CONFIG GET` also shows values that nobody has set, so
    /// they are compared with the engines of the nodes. What a file sets must hold with any engine.
    fn matters(&self, name: &str, value: &str) -> bool {
        let Some(directive) = Config::directive(name).filter(|_| !MAIN.contains(&name)) else {
            return true;
        };
        let mut engines: BTreeSet<Engine> = (self.imported.known.answers.values())
            .filter_map(|answers| Some(answers.version()?.engine()))
            .collect();
        if engines.is_empty() || self.imported.known.settings.value.get(name).is_some() {
            engines.extend(Engine::ALL);
        }
        let mut engines = engines.into_iter().chain([self.engine]);
        engines.any(|it| directive.is_known_to(it) && !is_default(directive, value, it))
    }

    /// What a node has set differently.
    fn own(&self, named: &'a NamedNode) -> BTreeMap<&'static str, &'a str> {
        let answers = self.imported.known.answers.get(&named.node.id);
        let values = answers.iter().flat_map(|it| &it.settings.values);
        let mut own: BTreeMap<&str, &str> = values
            .map(|(name, value)| (*name, value.as_str()))
            .filter(|(name, value)| self.get(name) != Some(value))
            .collect();
        if named.node.flags.contains(NodeFlags::NOFAILOVER) {
            own.insert("cluster-replica-no-failover", "yes");
        }
        own.extend(hostname(named).map(|name| (HOSTNAME, name)));
        own
    }
}

/// Whether a value is the default of all engines that have its directive.
fn is_usual(name: &str, value: &str) -> bool {
    Config::directive(name).is_some_and(|directive| {
        let mut having = Engine::ALL.iter().filter(|it| directive.is_known_to(**it));
        having.all(|engine| is_default(directive, value, *engine))
    })
}

fn hostname(named: &NamedNode) -> Option<&str> {
    let name = named.node.hostname.as_deref()?;
    (!name.is_empty() && Config::default().set(HOSTNAME, name).is_ok()).then_some(name)
}

fn toml_value(value: &str) -> String {
    match value.parse::<i64>() {
        Ok(number) => number.to_string(),
        Err(_) => quoted(value),
    }
}

/// The lines for a node whose address is forwarded to it, and so stays when it moves.
fn forwarded(named: &NamedNode) -> Option<String> {
    let Address { ip, port, bus_port } = named.node.address;
    let ip = ip.filter(|_| named.has_node_ports() && !named.lacks_address)?;
    Some(format!(
        "# These look like NodePorts, so the address stays when the node moves.\n\
             cluster-announce-ip = \"{ip}\"\ncluster-announce-port = {port}\ncluster-announce-bus-port = {bus_port}\n"
    ))
}

impl NamedNode {
    /// Whether both ports are in the range from which Kubernetes chooses NodePorts.
    pub(super) fn has_node_ports(&self) -> bool {
        let ports = [self.node.address.port, self.node.address.bus_port];
        ports.iter().all(|it| (30_000..=32_767).contains(it)) && ports[0] != ports[1]
    }
}
