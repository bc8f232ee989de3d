//! Chooses the version and the settings that the drill gives each node, now and at its next start.

use std::collections::{BTreeMap, BTreeSet};

use redrill_node::{Config, Engine, ServerVersion};

use super::imported::{Imported, NO_FAILOVER, NamedNode};
use super::settings::logins::LoginTroubles;
use super::settings::{Claim, Fact, is_same};
use super::version::VersionFrom;
use crate::import::read::settings::{NodeSettings, has};

const HOSTNAME: &str = "cluster-announce-hostname";

const ENDPOINT_TYPE: &str = "cluster-preferred-endpoint-type";

pub(crate) struct ChosenSettings<'a> {
    pub(crate) imported: &'a Imported<'a>,
    pub(crate) version: Option<ServerVersion>,
    pub(crate) version_from: Option<VersionFrom>,
    /// It decides the directives that the drill may have.
    pub(crate) engine: Engine,
    pub(crate) logins: Option<LoginTroubles<'a>>,
}

impl<'a> ChosenSettings<'a> {
    pub(crate) fn new(imported: &'a Imported<'a>) -> Self {
        let (version, version_from) = imported.known.common_version().unzip();
        Self {
            imported,
            version,
            version_from,
            engine: version.map_or_else(Engine::default, ServerVersion::engine),
            logins: imported.known.login_troubles(),
        }
    }

    /// What a restart changes, or may change.
    pub(crate) fn next_start(&self) -> Vec<(&'static str, Fact<'a>)> {
        let mut changes = changed_settings(self);
        changes.extend(
            self.logins
                .iter()
                .flat_map(|logins| logins.next_start.clone()),
        );
        changes
    }

    /// The value that runs of the drill have, unless that is the default.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        Some(self.imported.common.get(name)?.claims().first()?.value)
    }

    pub(crate) fn sources(&self) -> impl Iterator<Item = &'a NodeSettings> {
        let known = self.imported.known;
        let answered = known.answers.values().map(|answers| &answers.settings);
        answered.chain(known.sources.iter().map(|source| &source.settings))
    }

    /// Why the drill cannot have a setting.
    pub(crate) fn obstacle(&self, name: &str, value: &str) -> Option<String> {
        if !has(self.engine, name, value) {
            return Some(format!("{} does not know it", self.engine.name()));
        }
        let have_names = || self.imported.nodes.iter().all(|it| hostname(it).is_some());
        let leads_to_nodes = value.eq_ignore_ascii_case("ip")
            || (value.eq_ignore_ascii_case("hostname") && have_names());
        (name == ENDPOINT_TYPE && !leads_to_nodes)
            .then(|| "simulated clients need an address or a host name for each node".to_owned())
    }

    /// What a node has set differently.
    pub(crate) fn own(&self, named: &'a NamedNode) -> BTreeMap<&'static str, Fact<'a>> {
        let mut own = BTreeMap::new();
        for (name, common) in &self.imported.common {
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
        let mut usual = self
            .imported
            .common
            .get(NO_FAILOVER)
            .into_iter()
            .flat_map(Fact::claims);
        if let Some(value) = named.no_failover(self.imported.known)
            && (value == "yes" || usual.any(|claim| claim.value != value))
        {
            own.insert(NO_FAILOVER, listed(value));
        }
        own.extend(hostname(named).map(|name| (HOSTNAME, listed(name))));
        // A simulated cluster does not form if a replica cannot log in.
        if named.master.is_none() && self.is_locked_out(named) {
            let source = "CONFIG GET: it is empty, or differs from requirepass";
            own.insert("masterauth", Fact::Observed(Claim { value: "", source }));
        }
        own
    }

    pub(crate) fn is_locked_out(&self, named: &NamedNode) -> bool {
        self.logins
            .as_ref()
            .is_some_and(|logins| logins.locked_out.contains(&named.node.id))
    }
}

fn changed_settings<'a>(config: &ChosenSettings<'a>) -> Vec<(&'static str, Fact<'a>)> {
    let known = config.imported.known;
    let of_nodes = Vec::from_iter(config.imported.nodes.iter().map(|named| config.own(named)));
    let mut changes = Vec::new();
    // A server lowers `maxclients` by itself if it may not open so many files.
    for (name, common) in config
        .imported
        .common
        .iter()
        .filter(|(name, _)| **name != "maxclients")
    {
        let mut next = known.next_start(name);
        if matches!(next, Fact::Doubtful(_)) && *name == "appendonly" {
            next = Fact::Unknown;
        }
        let running = of_nodes
            .iter()
            .filter_map(|own| own.get(name))
            .chain([common]);
        let mut running = running.filter(|fact| **fact != next).flat_map(Fact::claims);
        let may_differ = match next {
            // Of all settings, only this one destroys data if a restart changes it, in either direction.
            Fact::Unknown => *name == "appendonly" && running.next().is_some(),
            Fact::Observed(_)
            | Fact::Declared(_)
            | Fact::Doubtful(_)
            | Fact::Sampled(_)
            | Fact::Conflict(_) => running.any(|now| {
                next.claims()
                    .iter()
                    .any(|then| !is_same(name, now.value, then.value))
            }),
        };
        changes.extend(may_differ.then_some((*name, next)));
    }
    changes
}

pub(crate) fn hostname(named: &NamedNode) -> Option<&str> {
    let name = named.node.hostname.as_deref()?;
    (!name.is_empty() && Config::default().set(HOSTNAME, name).is_ok()).then_some(name)
}

/// The files or arguments that these changes are from.
pub(crate) fn source_of(changes: &[(&str, Fact<'_>)]) -> Option<String> {
    let claims = changes.iter().flat_map(|(_, fact)| fact.claims());
    let sources: BTreeSet<&str> = claims.map(|claim| claim.source).collect();
    (!sources.is_empty()).then(|| Vec::from_iter(sources).join(" and "))
}
