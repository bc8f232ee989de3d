//! Whether the files of a node survive its restart.

use std::path::Path;

use super::Fact;
use super::gaps::Gap;
use crate::import::facts::real_cluster::RealCluster;

/// Folders in memory, or that a system empties at its start.
const TEMPORARY: [&str; 4] = ["/tmp", "/run", "/var/run", "/dev/shm"];

impl RealCluster {
    /// Why they may not. The manifests of pods decide that by themselves.
    pub(crate) fn doubt_about_files(&self) -> Option<&'static str> {
        if self.in_pods.is_some() {
            None
        } else if let Some(sign) = self.sign_of_containers() {
            Some(sign)
        } else if self.paths("cluster-config-file").any(is_temporary) {
            Some("nodes.conf is in a temporary folder")
        } else if self
            .paths("dir")
            .any(|dir| is_temporary(dir) && !self.is_trial_in(dir))
        {
            Some("dir is a temporary folder")
        } else {
            let has_gap = self.gaps().iter().any(Gap::hides_files);
            has_gap.then_some("a part of the start was not understood")
        }
    }

    /// All that some source gives for a directive, now or at the next start.
    fn paths(&self, name: &str) -> impl Iterator<Item = &Path> {
        let of_nodes = self.answers.values().map(|answers| answers.observed(name));
        let of_sources = self.sources.iter().filter_map(|source| source.stated(name));
        of_nodes
            .filter_map(Fact::value)
            .chain(of_sources.map(|claim| claim.value))
            .map(Path::new)
    }

    /// Nodes on loopback addresses share one machine. Only its reboot empties `/tmp`, and no rehearsal has that failure.
    fn is_trial_in(&self, dir: &Path) -> bool {
        let mut addresses = self.nodes.iter().filter_map(|node| node.address.ip);
        dir.starts_with("/tmp") && addresses.all(|ip| ip.is_loopback())
    }
}

fn is_temporary(path: &Path) -> bool {
    TEMPORARY.iter().any(|folder| path.starts_with(folder))
}
