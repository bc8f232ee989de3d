//! ## unknown-server
//!
//! No [engine](engines.md) has the rules of your server version or managed service, or the version is unknown. The results
//! are for the nearest engine. `--server` simulates your own binary.

use indexmap::IndexSet;
use redrill_node::{ServerVersion, UnknownServer};
use redrill_reports::diagnostics::{Diagnostic, codes};

use crate::diagnosis::phrases::warning;
use crate::import::facts::chosen_settings::ChosenSettings;
use crate::import::facts::products::product;
use crate::import::facts::version::VersionFrom;

pub(crate) fn find(settings: &ChosenSettings<'_>) -> Vec<Diagnostic> {
    let ChosenSettings {
        imported,
        version,
        engine,
        ..
    } = *settings;
    let known = imported.known;
    let product = product(known).map(|(name, _)| UnknownServer {
        server: name.to_owned(),
        engine,
    });
    let own = imported
        .nodes
        .iter()
        .filter_map(|named| known.own_version(named.node.id, version));
    let versions = version
        .into_iter()
        .chain(own)
        .filter_map(ServerVersion::unknown);
    let servers: IndexSet<String> = product
        .into_iter()
        .chain(versions)
        .map(|server| server.to_string())
        .collect();
    let differs = || {
        warning(
            codes::UNKNOWN_SERVER,
            "Your servers may fail over differently",
        )
    };
    let mut found: Vec<_> = servers
        .into_iter()
        .map(|sentences| differs().consequence(sentences))
        .collect();
    if settings.version_from == Some(VersionFrom::Guess) {
        let guess = format!(
            "The drill uses {}, the first one that has these settings; --engine gives the real one.",
            engine.name()
        );
        found.push(warning(codes::UNKNOWN_SERVER, "The version is unknown").consequence(guess));
    }
    found
}
