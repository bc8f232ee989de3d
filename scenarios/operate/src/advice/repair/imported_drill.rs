//! An import in one call: the drill, its diagnosis and its repairs.

use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::error::ImportError;
use redrill::drill::node_patterns::ZoneRule;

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
