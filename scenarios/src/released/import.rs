//! An import in one call: the drill, its diagnosis and its repairs.

use crate::drill::node_patterns::ZoneRule;
use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::error::ImportError;

/// A drill for a real cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ImportedDrill {
    /// The text of the drill file.
    pub text: String,
    /// Why the cluster cannot recover by itself now, and what has helped in the simulation. Commands have lines of their
    /// own.
    pub problems: Vec<String>,
    /// Where the drill differs from the real cluster: servers and values that redrill does not know. The drill has these
    /// sentences as comments.
    pub warnings: Vec<String>,
}

impl RealCluster {
    /// Creates the drill. It kills a master that can be replaced, if there is one.
    ///
    /// # Errors
    /// [`ImportError`] if the zones do not match the nodes, or a master is missing.
    pub fn drill(&self, name: &str, zones: &[ZoneRule]) -> Result<ImportedDrill, ImportError> {
        Ok(self.examine(name, zones)?.drill)
    }
}

/// Creates a drill for the cluster that `text` describes. `name` is the drill's name, `source` is
/// mentioned in a comment. Text around the nodes, such as prompts, is ignored, unless
/// `is_state_file` says that the text is a complete `nodes.conf`.
///
/// # Errors
/// [`ImportError`] if the text is invalid or the zones do not match the nodes.
pub fn import(
    text: &str,
    is_state_file: bool,
    zones: &[ZoneRule],
    name: &str,
    source: &str,
) -> Result<String, ImportError> {
    let cluster = RealCluster::new(text, is_state_file, source)?;
    Ok(cluster.drill(name, zones)?.text)
}

/// Why the cluster that `text` describes cannot recover by itself, and what an operator must do.
///
/// # Errors
/// As [`import`].
pub fn problems(text: &str, is_state_file: bool) -> Result<Vec<String>, ImportError> {
    let cluster = RealCluster::new(text, is_state_file, "")?;
    Ok(cluster.drill("cluster", &[])?.problems)
}
