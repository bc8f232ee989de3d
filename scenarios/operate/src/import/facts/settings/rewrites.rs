//! Whether `CONFIG REWRITE` may save a setting in the file of a node.
//!
//! It also writes `dir`, `port` and `cluster-config-file`. If two nodes read one file, one of them then starts in the
//! folder of the other, and takes its node id.

use std::net::{IpAddr, Ipv4Addr};
use std::path::Path;

use rustc_hash::FxHashSet;

use super::gaps::Gap;
use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::source::SourceKind;
use redrill::drill::operations::ConfigFile;

impl RealCluster {
    /// What stands against a rewrite, and the evidence for it. Pods have their file from a ConfigMap anyway.
    pub(crate) fn obstacle_to_rewrite(&self) -> Option<(ConfigFile, &'static str)> {
        let mut files = self.sources_of(SourceKind::File);
        let of_all = if self.runs_without_file() {
            (ConfigFile::None, "INFO has no config_file")
        } else if self.sign_of_containers().is_some() {
            // The same path can be a file in each image, or one mount for all containers.
            (ConfigFile::ReadOnly, "a container may share it or lose it")
        } else if self.in_pods.is_none() && self.has_shared_file() {
            (
                ConfigFile::Shared,
                "two nodes of a host have one config_file",
            )
        } else if files.any(|file| !file.settings.included.is_empty()) {
            // `CONFIG REWRITE` changes a line where it stands, so a file that is included after it still overrides it.
            (ConfigFile::ReadOnly, "an included file may override it")
        } else if self.gaps().iter().any(Gap::hides_files) {
            (ConfigFile::ReadOnly, "the start may protect it or write it")
        } else if self.in_pods.is_none() && self.may_share_files() {
            (ConfigFile::Unknown, "\"shared\" if two nodes read one file")
        } else {
            return None;
        };
        Some(of_all)
    }

    pub(crate) fn runs_without_file(&self) -> bool {
        self.all_answers()
            .any(|answers| answers.field("config_file") == Some(""))
    }

    /// The host and the file of each node whose reply shows it.
    fn config_files(&self) -> impl Iterator<Item = (Option<IpAddr>, &Path)> {
        self.nodes.iter().filter_map(|node| {
            let path = self.answers.get(&node.id)?.field("config_file")?;
            Some((node.address.ip.map(machine), Path::new(path)))
        })
    }

    fn has_shared_file(&self) -> bool {
        let mut seen = FxHashSet::default();
        self.config_files()
            .any(|(host, path)| host.is_some() && !seen.insert((host, path)))
    }

    /// Some file is unknown, or all have one path. The addresses of the latter can belong to one host.
    fn may_share_files(&self) -> bool {
        let paths: Vec<_> = self.config_files().map(|(_, path)| path).collect();
        paths.len() < self.addresses().count() || paths.windows(2).all(|pair| pair[0] == pair[1])
    }
}

/// All loopback addresses belong to one machine.
fn machine(ip: IpAddr) -> IpAddr {
    if ip.is_loopback() {
        Ipv4Addr::LOCALHOST.into()
    } else {
        ip
    }
}
