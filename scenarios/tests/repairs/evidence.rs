//! What an operator can collect from a broken cluster.

use redrill_node::Slot;
use redrill_operate::Material;
use redrill_operate::import::{
    HOST_SETTINGS, ImportError, NodeAnswers, RealCluster, RunningNodes, settings,
};
use serde::{Deserialize, Serialize};

use crate::case::Case;
use crate::cluster::Cluster;
use crate::keys;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Evidence {
    /// `CLUSTER NODES` of one node.
    OneList,
    /// That of each node that answers.
    Lists,
    /// All that `redrill import HOST:PORT` asks for.
    Live,
}

/// What redrill has asked for.
#[derive(Default)]
pub(crate) struct Added {
    /// The lines of `look.sh`.
    pub(crate) looks: Vec<String>,
    pub(crate) addresses: Vec<String>,
}

pub(crate) struct Collected {
    /// The lists among it.
    pub(crate) text: String,
    pub(crate) known: Result<RealCluster, ImportError>,
}

/// `None` if no node answers. An operator would pass over a node that knows no other one.
pub(crate) fn collect(
    cluster: &mut Cluster<'_>,
    evidence: Evidence,
    case: &Case,
    added: &Added,
) -> Option<Collected> {
    let mut nodes = cluster.members();
    nodes.retain(|node| cluster.state_of(*node).unwrap().knows > 1);
    nodes.sort_by_key(|node| *node < case.at.witness);
    let mut lists = nodes
        .into_iter()
        .filter_map(|node| Some((node, cluster.ask(node, "CLUSTER NODES").ok()?)));
    let (asked, mut text) = lists.next()?;
    if evidence == Evidence::Lists {
        text.extend(lists.map(|(_, list)| list));
    }
    let known = RealCluster::parse(&text, "nodes.txt").map(|known| match evidence {
        Evidence::OneList | Evidence::Lists => known.with_version(cluster.scenario.engine.into()),
        Evidence::Live => live(cluster, known, asked, &added.addresses, &mut text),
    });
    Some(completed(known, text, case, added))
}

/// For a cluster in which no node runs.
pub(crate) fn of_state_file(text: &str, case: &Case, added: &Added) -> Collected {
    let known = RealCluster::parse_state_file(text, "nodes.conf");
    completed(known, text.to_owned(), case, added)
}

fn completed(
    known: Result<RealCluster, ImportError>,
    text: String,
    case: &Case,
    added: &Added,
) -> Collected {
    let known = known.map(|known| match &case.at.config {
        Some(config) => known.with_config(config, "redis.conf").unwrap(),
        None => known,
    });
    let mut material = Material::default();
    material.add("files.txt", &added.looks.concat());
    let known = known.map(|known| material.sort(Some(known)).cluster);
    Collected { text, known }
}

fn live(
    cluster: &mut Cluster<'_>,
    known: RealCluster,
    asked: usize,
    given: &[String],
    text: &mut String,
) -> RealCluster {
    let asked = cluster.last_address(asked).unwrap().to_string();
    // That node is asked again, and its later list counts.
    text.clear();
    let mut connections = Connections { cluster, text };
    known
        .with_given(given, &mut connections)
        .with_running(&asked, &mut connections)
}

struct Connections<'a, 'c> {
    cluster: &'a mut Cluster<'c>,
    text: &'a mut String,
}

impl RunningNodes for Connections<'_, '_> {
    fn answers(&mut self, addresses: &[String]) -> Vec<NodeAnswers> {
        let each = addresses
            .iter()
            .map(|address| answers(self.cluster, address, self.text));
        each.collect()
    }

    fn count_keys(&mut self, address: &str, slots: &[Slot]) -> Option<Vec<u64>> {
        let node = self.cluster.at(address)?;
        keys::count(self.cluster, node, slots)
    }
}

fn answers(cluster: &mut Cluster<'_>, address: &str, text: &mut String) -> NodeAnswers {
    let mut answers = NodeAnswers::default();
    let node = cluster.at(address);
    let Some((node, Ok(info))) = node.map(|node| (node, cluster.ask(node, "INFO"))) else {
        answers.problems.push("cannot connect".to_owned());
        return answers;
    };
    answers.set_info(&info);
    let list = cluster.ask(node, "CLUSTER NODES").unwrap_or_default();
    answers.set_nodes(&list);
    if answers.lists_silent_peer() {
        let shards = cluster.ask(node, "CLUSTER SHARDS").unwrap_or_default();
        answers.set_shards(&shards.split_whitespace().collect::<Vec<_>>());
    }
    *text += &format!("\n{address}:\n{list}");
    let config = cluster.ask(node, "CONFIG GET *").unwrap_or_default();
    let lines: Vec<&str> = config.split('\n').collect();
    for &[name, value] in lines.as_chunks().0 {
        if settings().chain(HOST_SETTINGS).any(|it| it == name) {
            let _ = answers.settings.set(name, value);
        }
    }
    answers
}
