//! Creates a drill from what is known of a real cluster: its list of nodes, its `redis.conf`, or its own answers.

pub(crate) mod facts;
#[cfg(test)]
mod paste_tests;
pub(crate) mod read;
#[cfg(test)]
pub(crate) mod tests;
pub(crate) mod write;

pub use facts::live::RunningNodes;
pub use facts::real_cluster::RealCluster;
pub use facts::settings::logins::Login;
pub use facts::settings::unusable::UnusableConfig;
pub use read::answers::NodeAnswers;
pub use read::error::ImportError;
pub use read::kubernetes::Kubernetes;
pub use read::settings::{AVAILABILITY_ZONE, HOST_SETTINGS, NodeSettings, settings};
pub use redrill::drill::node_patterns::{BadZoneRule, ZoneRule};
