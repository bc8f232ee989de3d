//! What the user gives besides the logs: a node list, settings and options.

use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::error::ImportError;
use crate::import::read::settings::NodeSettings;

/// What is known besides the logs.
#[derive(Clone, Debug, Default)]
pub struct Knowledge {
    /// The output of `CLUSTER NODES`.
    pub nodes: Option<RealCluster>,
    /// The settings of all nodes.
    pub settings: NodeSettings,
    /// Use names and texts that say nothing about the network.
    pub hides_addresses: bool,
    /// The field or column that names the node in an export, if it is none of the usual ones.
    pub node_field: Option<String>,
    /// The node-timeout, ms, if `settings` has none. See [`Self::add_drill`].
    pub timeout_of_drill_ms: Option<i64>,
}

impl Knowledge {
    /// Adds the settings of a `redis.conf`, or of a saved output of `CONFIG GET`.
    ///
    /// # Errors
    /// [`ImportError`] if the text has no settings, or one with an invalid value.
    pub fn add_settings(&mut self, text: &str) -> Result<(), ImportError> {
        self.settings.read(text)
    }
}

/// Reads the output of `CLUSTER NODES`.
///
/// # Errors
/// [`ImportError`] if it lists no nodes, or their ids are shortened.
pub fn nodes(text: &str, shown: &str) -> Result<RealCluster, ImportError> {
    RealCluster::parse(text, shown)?.with_whole_ids()
}
