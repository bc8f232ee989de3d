//! Writes `[config]` and `[config.NODE]`, and says what is left out.

use std::collections::BTreeSet;
use std::fmt::Write;

use redrill_node::{Address, Config, Engine};

use super::toml_text::{comment, quoted};
use crate::import::facts::chosen_settings::ChosenSettings;
use crate::import::facts::imported::NamedNode;
use crate::import::facts::settings::{Claim, Fact};
use crate::import::read::settings::{MAIN, is_default};
use redrill::drill::stand_ins;
use redrill::drill::unknown::logins::{self, WORKS};
use redrill::drill::unknown::{self, CONFLICT, Tried, UNKNOWN, one_of};

impl ChosenSettings<'_> {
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
            .imported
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
