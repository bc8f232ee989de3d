//! Settings with which no node of a cluster starts. A drill would run without them, and pass.

use redrill_node::Config;

use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::settings::CLUSTER_ENABLED;

#[derive(Debug, thiserror::Error)]
pub enum UnusableConfig {
    #[error("no server starts with the directive {0}. Did you mean {1}?")]
    Typo(String, &'static str),
    #[error("with cluster-enabled no, a server is not a node of a cluster")]
    NoCluster,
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
        if self.declared(CLUSTER_ENABLED).value() == Some("no") {
            return Err(UnusableConfig::NoCluster);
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
