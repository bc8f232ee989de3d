//! Settings with which no node of a cluster starts. A drill would run without them, and pass.

use redrill_node::Config;

use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::settings::CLUSTER_ENABLED;
use crate::import::read::source::SourceKind;

#[derive(Debug, thiserror::Error)]
pub enum UnusableConfig {
    #[error("no server starts with the directive {0}. Did you mean {1}?")]
    Typo(String, &'static str),
    #[error("with {0}, a server is not a node of a cluster")]
    NoCluster(&'static str),
    #[error("no replica can sync, because rename-command has taken PSYNC and SYNC away")]
    NoSync,
}

impl RealCluster {
    /// # Errors
    /// If no node would start with the files and arguments that were given.
    pub fn check_config(&self) -> Result<(), UnusableConfig> {
        let mut left_out = self
            .sources
            .iter()
            .flat_map(|source| &source.settings.left_out);
        if let Some((name, meant)) = left_out.find_map(|name| Some((name, meant_by(name)?))) {
            return Err(UnusableConfig::Typo(name.clone(), meant));
        }
        let value = |name| self.declared(name).value();
        // The reply to `CONFIG GET` has `replicaof` for each replica.
        let mut files = self.sources_of(SourceKind::File).map(|file| &file.settings);
        let is_renamed = |command| {
            self.sources
                .iter()
                .any(|source| source.settings.renamed.contains(command))
        };
        if value(CLUSTER_ENABLED) == Some("no") {
            return Err(UnusableConfig::NoCluster("cluster-enabled no"));
        } else if value("port") == Some("0") && matches!(value("tls-port"), None | Some("0")) {
            return Err(UnusableConfig::NoCluster("port 0 and no tls-port"));
        } else if files.any(|file| file.is_complete && file.left_out.contains("replicaof")) {
            return Err(UnusableConfig::NoCluster("replicaof"));
        } else if is_renamed("PSYNC") && is_renamed("SYNC") {
            return Err(UnusableConfig::NoSync);
        }
        Ok(())
    }
}

/// Other unknown directives are probably those of a newer server, or of a module. [`Config::suggest`] would take many of
/// these for typos, and knows only one engine.
pub(crate) fn meant_by(name: &str) -> Option<&'static str> {
    if Config::directive(name).is_some() {
        return None;
    }
    let known = Config::directives().iter();
    let known = known.flat_map(|directive| [Some(directive.name), directive.alias]);
    let with_hyphens = name.replace('_', "-");
    let edits = |known: &&str| strsim::damerau_levenshtein(&with_hyphens, known);
    let nearest = known.flatten().min_by_key(edits);
    nearest.filter(|known| edits(known) <= 1)
}
