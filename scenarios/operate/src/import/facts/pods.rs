//! Joins the pods of a manifest with the nodes of a cluster.

use std::collections::{BTreeMap, BTreeSet};

use redrill_node::NodeId;

use super::real_cluster::RealCluster;
use crate::import::read::kubernetes::deployed::{Deployed, Placed};
use crate::import::read::kubernetes::directives::{DEFAULT_STATE_FILE, Running, STATE_FILE};
use crate::import::read::kubernetes::matching::Member;
use crate::import::read::kubernetes::{Kubernetes, announced_name, created, declared, pods};
use crate::import::read::node_line::{address, is_member};
use crate::import::read::settings::{HOST_SETTINGS, MAIN, NodeSettings};
use crate::import::read::source::SourceKind;
use redrill::drill::InvalidDrill;

/// The pods of a [`RealCluster`].
#[derive(Clone, Debug)]
pub(crate) struct InPods {
    pub(crate) deployed: Deployed,
    /// The nodes, in the order of `deployed`.
    pub(crate) ids: Vec<NodeId>,
    /// Whether there was no list of nodes, so that ids and roles are ours.
    pub(crate) is_assumed: bool,
}

impl InPods {
    pub(crate) fn index(&self, node: NodeId) -> Option<usize> {
        self.ids.iter().position(|it| *it == node)
    }

    pub(crate) fn pod(&self, node: NodeId) -> Option<&Placed> {
        self.deployed.pods.get(self.index(node)?)?.as_ref()
    }
}

impl Kubernetes {
    /// The cluster that the pods would form.
    ///
    /// # Errors
    /// If the file does not show which pods these are.
    pub fn cluster(&self) -> Result<RealCluster, InvalidDrill> {
        let pods = pods::all(&self.objects);
        let created = created::shards(&pods).map_err(|it| it.explain(&self.source))?;
        let list = created::list(&created.shards, &pods);
        let mut cluster = RealCluster::parse(&list, &self.source)
            .map_err(|it| it.explain(&self.source, &list))?;
        let note = format!(
            "There is no list of nodes, so the roles are assumed to be as {}. Failovers change them: give the output of \
             CLUSTER NODES if the cluster exists.",
            created.how
        );
        let found = Vec::from_iter(created.shards.concat().into_iter().map(Some));
        for (node, pod) in cluster.nodes.iter_mut().zip(found.iter().flatten()) {
            node.hostname = announced_name(&pods[*pod]).map(Into::into);
        }
        let deployed = self.deployed(&pods, &found, vec![note])?;
        let ids = cluster.nodes.iter().map(|it| it.id).collect();
        cluster.in_pods = Some(InPods {
            deployed,
            ids,
            is_assumed: true,
        });
        Ok(cluster)
    }

    /// Finds the pods of a cluster, unless it is from [`Self::cluster`], and adds their settings to those that it has.
    ///
    /// # Errors
    /// If no pod belongs to the cluster.
    pub fn add_to(&self, mut cluster: RealCluster) -> Result<RealCluster, InvalidDrill> {
        let pods = pods::all(&self.objects);
        if cluster.in_pods.is_none() {
            let mut nodes = Vec::from_iter(cluster.nodes.iter().filter(|it| is_member(it)));
            let first_slot = |id| {
                cluster
                    .nodes
                    .iter()
                    .find(|it| it.id == id)
                    .and_then(|it| it.slots.iter().next())
            };
            nodes.sort_by_cached_key(|it| {
                (
                    it.replica_of.is_some(),
                    first_slot(it.replica_of.unwrap_or(it.id)),
                )
            });
            let members = Vec::from_iter(nodes.iter().map(|it| Member {
                name: "",
                ip: it.address.ip,
                port: it.address.port,
                hostname: it.hostname.as_deref(),
            }));
            let (mut deployed, ids) = (
                self.matched(&members, &pods)?,
                nodes.iter().map(|it| it.id).collect(),
            );
            let addresses = Vec::from_iter(nodes.iter().map(|it| address(it)));
            deployed.note_nodes_without_pod(&Vec::from_iter(addresses.iter().map(String::as_str)));
            cluster.in_pods = Some(InPods {
                deployed,
                ids,
                is_assumed: false,
            });
        }
        let running = Running::read(&cluster);
        if let Some(InPods {
            deployed,
            ids,
            is_assumed,
        }) = &mut cluster.in_pods
        {
            let address = |id: &NodeId| {
                cluster
                    .nodes
                    .iter()
                    .find(|node| node.id == *id && !*is_assumed)?
                    .address
                    .ip
            };
            let announced: Vec<_> = ids.iter().map(address).collect();
            deployed.read_sets(&pods, &announced, &running);
            cluster
                .sources
                .extend(declared::sources(&deployed.among(&pods), &self.source));
        }
        Ok(cluster)
    }
}

impl Running {
    pub(super) fn read(cluster: &RealCluster) -> Self {
        let mut values = BTreeMap::new();
        let is_complete =
            |settings: &NodeSettings| settings.is_complete && settings.stated(STATE_FILE).is_none();
        if cluster
            .sources_of(SourceKind::File)
            .any(|file| is_complete(&file.settings))
        {
            values.insert(STATE_FILE, DEFAULT_STATE_FILE.to_owned());
        }
        let names = HOST_SETTINGS.into_iter().chain(MAIN).chain(["requirepass"]);
        values.extend(
            names.filter_map(|name| Some((name, cluster.running(name).value()?.to_owned()))),
        );
        let ids: BTreeSet<_> = cluster
            .all_answers()
            .filter_map(|answers| answers.field("process_id"))
            .collect();
        Self {
            values,
            is_process_1: ids == BTreeSet::from(["1"]),
            has_file: cluster.sources_of(SourceKind::File).next().is_some(),
        }
    }
}
