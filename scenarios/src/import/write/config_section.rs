//! Decides which settings `[config]` and `[config.NODE]` get, and says what is left out.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use redrill_node::{Address, Config, Engine, NodeFlags};
use redrill_reports::diagnostics::{Diagnostic, NextStep, codes};

use super::toml_text::{comment, quoted};
use crate::diagnosis::damage::warning;
use crate::drill::stand_ins;
use crate::drill::unknown::logins::{self, FAILS_AFTER_FAILOVER, WORKS};
use crate::drill::unknown::{self, CONFLICT, Tried, UNKNOWN, one_of};
use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::facts::settings::gaps::Gap;
use crate::import::facts::settings::logins::LoginTroubles;
use crate::import::facts::settings::{Claim, Fact, is_same};
use crate::import::read::settings::{MAIN, NodeSettings, has, is_default, settings};

const HOSTNAME: &str = "cluster-announce-hostname";
const ENDPOINT_TYPE: &str = "cluster-preferred-endpoint-type";

const UNREAD_MASTERAUTH: &str = "The cluster seems to have a password, and no source shows the masterauth of the masters. \
    Without it, a master cannot sync after a failover. Give --config the saved output of \
    `redis-cli --cluster call HOST:PORT CONFIG GET '*'`.";

pub(crate) struct ConfigSection<'a> {
    pub(crate) imported: &'a Imported<'a>,
    /// The engine of the drill, which decides the directives that it may have.
    engine: Engine,
    /// The settings of most nodes.
    pub(crate) common: BTreeMap<&'static str, Fact<'a>>,
    pub(crate) logins: Option<LoginTroubles<'a>>,
}

impl<'a> ConfigSection<'a> {
    pub(crate) fn new(imported: &'a Imported<'a>, engine: Engine) -> Self {
        let common = settings().map(|name| (name, imported.known.running(name)));
        Self {
            imported,
            engine,
            common: common.collect(),
            logins: imported.known.login_troubles(),
        }
    }

    /// The value that runs of the drill have, unless that is the default.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        Some(self.common.get(name)?.claims().first()?.value)
    }

    fn sources(&self) -> impl Iterator<Item = &'a NodeSettings> {
        let known = self.imported.known;
        let answered = known.answers.values().map(|answers| &answers.settings);
        answered.chain(known.sources.iter().map(|source| &source.settings))
    }

    /// Where the drill differs from the servers in a setting that it could have.
    pub(crate) fn warnings(&self) -> Vec<Diagnostic> {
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
        let known = self.imported.known;
        warnings.extend(known.gaps().iter().map(Gap::warning));
        let failures = known.possible_login_failures();
        let unknown_login = failures.contains(&FAILS_AFTER_FAILOVER).then(|| {
            warning(codes::UNKNOWN_LOGIN, "The running masterauth is unknown").consequence(format!(
                "{UNREAD_MASTERAUTH} That output has your passwords."
            ))
        });
        let unread = |sentences| {
            warning(codes::UNREAD_INPUT, "redrill could not use all settings")
                .consequence(sentences)
        };
        let logins = self
            .replicas_without_login()
            .into_iter()
            .chain(unknown_login);
        logins.chain(warnings.into_iter().map(unread)).collect()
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

    /// The line of `[cluster]` for passwords that were not read.
    pub(crate) fn write_unknown_logins(&self, text: &mut String) {
        let failures = self.imported.known.possible_login_failures();
        if !failures.is_empty() {
            let values = one_of(UNKNOWN, &[&[WORKS], &failures[..]].concat());
            let _ = writeln!(text, "{} = {}", logins::KEY, quoted(&values));
        }
    }

    pub(crate) fn write(&self, text: &mut String) {
        text.push_str("\n[config]\n");
        if let answered @ 1.. = self.imported.known.nodes_with_settings() {
            comment(
                text,
                &format!(
                    "From CONFIG GET on {answered} of {} nodes.",
                    self.imported.nodes.len()
                ),
            );
        }
        for (name, fact) in self
            .common
            .iter()
            .filter(|(name, fact)| self.is_needed(name, fact))
        {
            self.write_fact(text, name, *fact);
        }
        if self.logins.is_some() {
            comment(
                text,
                "This is not your password. It shows where nodes or their files lack the right one.",
            );
            let _ = writeln!(
                text,
                "requirepass = \"{0}\"\nmasterauth = \"{0}\"",
                stand_ins::FIRST
            );
        }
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
            for (name, fact) in own {
                self.write_fact(text, name, fact);
            }
            text.extend(forwarded);
        }
    }

    /// One line with the value and its source, unless the drill cannot have it.
    pub(crate) fn write_fact(&self, text: &mut String, name: &str, fact: Fact<'_>) {
        if fact
            .claims()
            .iter()
            .any(|claim| self.obstacle(name, claim.value).is_some())
        {
            return;
        }
        let is_omitted = |claim: Claim<'_>| {
            let mut sources = self.imported.known.sources.iter();
            sources
                .any(|source| source.name == claim.source && source.settings.stated(name).is_none())
        };
        let (value, origin) = match fact {
            Fact::Declared(claim) if is_omitted(claim) => (
                claim.value.to_owned(),
                format!("the default: not in {}", claim.source),
            ),
            Fact::Observed(claim) | Fact::Declared(claim) => {
                (claim.value.to_owned(), format!("from {}", claim.source))
            }
            Fact::Doubtful(claim) => (
                with_alternatives(name, claim.value),
                format!(
                    "from {}, but the nodes may have another value",
                    claim.source
                ),
            ),
            Fact::Sampled([seen, declared]) => (
                one_of(UNKNOWN, &[seen.value, declared.value]),
                format!("from {} of one node, and {}", seen.source, declared.source),
            ),
            Fact::Conflict([one, other]) => (
                one_of(CONFLICT, &[one.value, other.value]),
                format!("from {} and {}", one.source, other.source),
            ),
            Fact::Unknown => (UNKNOWN.to_owned(), "replace it with your value".to_owned()),
        };
        let origin = origin.replace(char::is_control, " ");
        let _ = writeln!(text, "{name} = {}   # {origin}", toml_value(&value));
    }

    fn is_needed(&self, name: &str, fact: &Fact<'_>) -> bool {
        let may_be_unknown = unknown::fact(&format!("config.{name}")).is_some();
        let is_idle = match name {
            "appendfsync" => self.get("appendonly") != Some("yes"),
            // Such a cluster would never have taken a write.
            "min-replicas-to-write" => self
                .imported
                .nodes
                .iter()
                .all(|named| named.master.is_none()),
            _ => false,
        };
        let is_open = fact.value().is_none() && may_be_unknown && !is_idle;
        is_open
            || fact
                .claims()
                .iter()
                .any(|claim| self.matters(name, claim.value))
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
        if engines.is_empty() || self.imported.known.next_start(name) != Fact::Unknown {
            engines.extend(Engine::ALL);
        }
        let mut engines = engines.into_iter().chain([self.engine]);
        engines.any(|it| directive.is_known_to(it) && !is_default(directive, value, it))
    }

    /// What a node has set differently.
    pub(crate) fn own(&self, named: &'a NamedNode) -> BTreeMap<&'static str, Fact<'a>> {
        let mut own = BTreeMap::new();
        for (name, common) in &self.common {
            let fact = self.imported.known.observed_on(named.node.id, name);
            // A conflict of all nodes would have no effect if each of them had a value of its own.
            let is_usual = |claim: &Claim<'_>| {
                common
                    .claims()
                    .first()
                    .is_some_and(|usual| is_same(name, usual.value, claim.value))
            };
            let is_sample = matches!(common, Fact::Sampled(_)) && fact != Fact::Unknown;
            if is_sample || !fact.claims().iter().all(is_usual) {
                own.insert(*name, fact);
            }
        }
        let listed = |value| {
            Fact::Observed(Claim {
                value,
                source: "the list of nodes",
            })
        };
        if named.node.flags.contains(NodeFlags::NOFAILOVER) {
            own.insert("cluster-replica-no-failover", listed("yes"));
        }
        own.extend(hostname(named).map(|name| (HOSTNAME, listed(name))));
        // A simulated cluster does not form if a replica cannot log in.
        if named.master.is_none() && self.is_locked_out(named) {
            let source = "CONFIG GET: it is empty, or differs from requirepass";
            own.insert("masterauth", Fact::Observed(Claim { value: "", source }));
        }
        own
    }

    fn is_locked_out(&self, named: &NamedNode) -> bool {
        self.logins
            .as_ref()
            .is_some_and(|logins| logins.locked_out.contains(&named.node.id))
    }

    fn replicas_without_login(&self) -> Option<Diagnostic> {
        let replicas = self
            .imported
            .nodes
            .iter()
            .filter(|named| named.master.is_some() && named.condition.is_none());
        let names: Vec<_> = replicas
            .filter(|named| self.is_locked_out(named))
            .map(|named| named.name.as_str())
            .collect();
        let title = format!(
            "These replicas lack the right masterauth: {}",
            names.join(", ")
        );
        (!names.is_empty()).then(|| {
            warning(codes::MISSING_MASTERAUTH, title)
                .nodes(names)
                .consequence(
                    "They cannot sync again once their connection ends, which \
                     the drill does not simulate.",
                )
                .next(NextStep::new("Set masterauth on all nodes"))
        })
    }
}

/// A value that may be wrong, with the others that a rehearsal should try.
fn with_alternatives(name: &str, value: &str) -> String {
    let Some(fact) = unknown::fact(&format!("config.{name}")) else {
        return value.to_owned();
    };
    let others = fact.values.iter().map(|(other, _)| *other);
    let others = others.filter(|other| fact.tried != Tried::Never && *other != value);
    one_of(UNKNOWN, &Vec::from_iter([value].into_iter().chain(others)))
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
    pub(crate) fn has_node_ports(&self) -> bool {
        let ports = [self.node.address.port, self.node.address.bus_port];
        ports.iter().all(|it| (30_000..=32_767).contains(it)) && ports[0] != ports[1]
    }
}
