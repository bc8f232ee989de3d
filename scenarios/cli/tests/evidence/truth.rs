//! The drill that states all facts of a cluster. Its rehearsal is the truth.

use std::collections::BTreeSet;

use super::cluster::{Cluster, Node, Settings, State};

pub(super) fn drill(cluster: &Cluster) -> String {
    let mut text = format!("engine = {:?}\n", cluster.engine);
    if let Some(pods) = cluster.pods {
        text += "\n[cluster.hosts]\n";
        let hosts: BTreeSet<usize> = cluster.nodes.iter().map(|node| node.host).collect();
        text.extend(hosts.iter().map(|host| format!("worker-{host} = \"a\"\n")));
        text += &pods.supervisor();
    }
    text.extend(cluster.nodes.iter().map(|node| node_table(cluster, node)));
    text + &config(cluster) + &next_start(cluster)
}

fn node_table(cluster: &Cluster, node: &Node) -> String {
    let mut text = format!(
        "\n[[cluster.node]]\nname = {:?}\nid = {:?}\naddress = {:?}\nconfig-epoch = {}\n",
        node.name(),
        node.id(),
        node.address(),
        node.shard() + 1
    );
    if node.is_master() {
        text += &format!("slots = {:?}\n", node.slots());
    } else {
        text += &format!("replica-of = {:?}\n", cluster.master_of(node).name());
    }
    if cluster.pods.is_some() {
        text += &format!("host = \"worker-{}\"\n", node.host);
    }
    text + match node.state {
        State::Healthy => "",
        State::OutOfSync => "state = \"out-of-sync\"\n",
        State::NeverSynced => "state = \"empty\"\n",
        State::DeadReplica | State::DeadFormerMaster => "state = \"down\"\n",
    }
}

fn config(cluster: &Cluster) -> String {
    let all = || cluster.nodes.iter().map(|node| &node.running);
    let count = |settings: &&Settings| all().filter(|other| other == settings).count();
    let common = all().max_by_key(count).unwrap();
    let mut written = common.clone();
    if all().all(|settings| settings["masterauth"].is_empty()) {
        // A simulated cluster does not form if its replicas cannot log in. Their `state` has that trouble.
        written.remove("requirepass");
        written.remove("masterauth");
    }
    let mut text = table("config", &written);
    for node in &cluster.nodes {
        text += &table(
            &format!("config.{}", node.name()),
            &differences(&node.running, common),
        );
    }
    text
}

fn next_start(cluster: &Cluster) -> String {
    let changes = |node: &Node| differences(&node.next_start, &node.running);
    let first = changes(&cluster.nodes[0]);
    let mut common = Settings::from_iter(cluster.loses_files.then_some(("files", "lost")));
    if cluster.nodes.iter().all(|node| changes(node) == first) {
        common.extend(first);
        return table("next-start", &common);
    }
    let own_table = |node: &Node| table(&format!("next-start.{}", node.name()), &changes(node));
    table("next-start", &common) + &cluster.nodes.iter().map(own_table).collect::<String>()
}

fn differences(settings: &Settings, base: &Settings) -> Settings {
    let mut different = settings.clone();
    different.retain(|name, value| base.get(name) != Some(value));
    different
}

fn table(name: &str, settings: &Settings) -> String {
    if settings.is_empty() {
        return String::new();
    }
    format!("\n[{name}]\n{}", toml::to_string(settings).unwrap())
}
