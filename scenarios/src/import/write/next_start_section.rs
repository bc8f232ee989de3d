//! Writes `[next-start]`: what a restart changes, or may change.

use std::collections::BTreeSet;
use std::fmt::Write;

use super::config_section::ConfigSection;
use super::toml_text::{comment, quoted};
use crate::drill::unknown::UNKNOWN;
use crate::import::facts::settings::{Fact, is_same};

pub(crate) fn write(config: &ConfigSection<'_>, text: &mut String) {
    let known = config.imported.known;
    let mut changes = changed_settings(config);
    changes.extend(
        config
            .logins
            .iter()
            .flat_map(|logins| logins.next_start.clone()),
    );
    let mut lines = String::new();
    let claims = changes.iter().flat_map(|(_, fact)| fact.claims());
    let sources = BTreeSet::from_iter(claims.map(|claim| claim.source));
    if !sources.is_empty() {
        let _ = writeln!(
            lines,
            "source = {}",
            quoted(&Vec::from_iter(sources).join(" and "))
        );
    }
    for (name, fact) in changes {
        config.write_fact(&mut lines, name, fact);
    }
    if let Some(why) = known.doubt_about_files() {
        let _ = writeln!(
            lines,
            "files = \"{UNKNOWN}\"   # \"kept\" or \"lost\": {why}"
        );
    }
    if let Some(why) = known.sign_of_containers() {
        let _ = writeln!(
            lines,
            "address = \"{UNKNOWN}\"   # \"same\" or \"new\": {why}"
        );
    }
    if !lines.is_empty() {
        text.push_str("\n[next-start]\n");
        comment(
            text,
            "What a node has after a restart, where that may differ from what it has now.",
        );
        text.push_str(&lines);
    }
}

fn changed_settings<'a>(config: &ConfigSection<'a>) -> Vec<(&'static str, Fact<'a>)> {
    let known = config.imported.known;
    let of_nodes = Vec::from_iter(config.imported.nodes.iter().map(|named| config.own(named)));
    let mut changes = Vec::new();
    // A server lowers `maxclients` by itself if it may not open so many files.
    for (name, common) in config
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
