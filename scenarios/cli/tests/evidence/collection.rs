//! The part of the evidence that an operator gives to redrill.

use std::path::Path;

use redrill_testing::Dice;

use super::cluster::{Cluster, DEFAULTS, Node};
use super::pods::Pods;
use super::start::Start;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Question {
    Nodes,
    Info,
    Config,
}

impl Question {
    pub(super) fn words(self) -> &'static [&'static str] {
        match self {
            Self::Nodes => &["CLUSTER", "NODES"],
            Self::Info => &["INFO"],
            Self::Config => &["CONFIG", "GET", "*"],
        }
    }
}

/// Real servers, or our imitation of their output.
pub(super) trait Source {
    fn ask(&self, node: &Node, question: Question) -> String;
    /// `redis-cli --cluster call`.
    fn ask_all(&self, first: &Node, question: Question) -> String;
    /// Its `redis.conf`.
    fn file(&self, node: &Node) -> String;
}

/// Which nodes were asked.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Asked {
    None,
    One,
    All,
}

/// There is always a list of nodes.
#[derive(Debug)]
pub(super) struct Collection {
    /// The node at which the operator works. It gives the list, the file and single replies.
    node: usize,
    info: Asked,
    config: Asked,
    /// Whether the replies to `INFO` are from a loop, without their senders, and all servers listen on one port.
    is_behind_mapped_ports: bool,
    has_file: bool,
    start: Start,
    pub(super) has_manifests: bool,
    /// redrill gets an address, and asks the nodes itself.
    is_live: bool,
    pub(super) is_imported_first: bool,
}

impl Collection {
    pub(super) fn draw(dice: &mut Dice, cluster: &Cluster) -> Self {
        let alive: Vec<usize> = cluster.alive().map(|node| node.index).collect();
        let is_everything = dice.one_in(4);
        let choices: &[Asked] = if is_everything {
            &[Asked::All]
        } else {
            &[Asked::None, Asked::One, Asked::All]
        };
        Self {
            node: dice.pick(&alive),
            info: dice.pick(choices),
            config: dice.pick(choices),
            has_file: is_everything || dice.one_in(2),
            has_manifests: cluster.pods.is_some() && (is_everything || !dice.one_in(5)),
            is_live: false,
            is_imported_first: dice.one_in(3),
            is_behind_mapped_ports: dice.one_in(4),
            start: cluster
                .pods
                .map_or_else(|| Start::draw(dice), |_| Start::OnlyFile),
        }
    }

    /// Only for servers that the test has started.
    pub(super) fn live(self) -> Self {
        Self {
            is_live: true,
            is_behind_mapped_ports: false,
            info: Asked::All,
            config: Asked::All,
            ..self
        }
    }

    /// Writes the files, and returns the arguments for `import` or `rehearse`.
    pub(super) fn save(
        &self,
        cluster: &Cluster,
        source: &dyn Source,
        folder: &Path,
    ) -> Vec<String> {
        let node = &cluster.nodes[self.node];
        let write = |name: &str, text: String| {
            std::fs::write(folder.join(name), text).unwrap();
            name.to_owned()
        };
        let mut arguments = Vec::new();
        if self.is_live {
            arguments.push(node.address());
            if !node.running["requirepass"].is_empty() {
                arguments.push(format!("--pass={}", node.running["requirepass"]));
            }
        } else {
            arguments.push(write("nodes.txt", source.ask(node, Question::Nodes)));
            for (name, question, asked) in [
                ("info.txt", Question::Info, self.info),
                ("config.txt", Question::Config, self.config),
            ] {
                let text = match asked {
                    Asked::None => continue,
                    Asked::One => source.ask(node, question),
                    Asked::All if question == Question::Info && self.is_behind_mapped_ports => {
                        info_behind_mapped_ports(cluster, source)
                    }
                    Asked::All => source.ask_all(node, question),
                };
                arguments.push(format!("--config={}", write(name, text)));
            }
        }
        let file = self.has_file.then(|| source.file(node));
        if let Some(pods) = cluster.pods.filter(|_| self.has_manifests) {
            let manifests = pods.manifests(cluster, file.as_deref());
            arguments.push(format!("--kubernetes={}", write("pods.json", manifests)));
        } else if let Some(file) = file {
            for (name, text) in self.start.files(&file, node) {
                arguments.push(format!("--config={}", write(name, text)));
            }
        }
        if self.info == Asked::None {
            arguments.push(format!("--engine={}", cluster.engine));
        }
        arguments
    }

    /// Whether it states every fact, so that no answer may be unknown.
    pub(super) fn is_complete(&self, cluster: &Cluster) -> bool {
        let shows_pods = |pods: Pods| self.has_manifests && !pods.has_unproven_hook();
        // Servers are never asked for passwords, so only a file that they run with shows those.
        let lacks_passwords = self.is_live
            && !cluster.nodes[0].running["requirepass"].is_empty()
            && cluster
                .nodes
                .iter()
                .any(|node| node.running != node.next_start);
        self.info == Asked::All
            && !self.is_behind_mapped_ports
            && self.config == Asked::All
            && self.has_file
            && self.start.is_readable()
            && !lacks_passwords
            && !cluster.loses_files
            && cluster.pods.is_none_or(shows_pods)
            && self.false_fact(cluster).is_none()
    }

    /// The lines of the statistics in which it counts.
    pub(super) fn kinds(&self, cluster: &Cluster) -> Vec<String> {
        let mut parts = vec![if self.is_live { "address" } else { "list" }.to_owned()];
        for (name, asked) in [("INFO", self.info), ("CONFIG", self.config)] {
            match asked {
                Asked::One => parts.push(format!("one {name}")),
                Asked::All if !self.is_live => parts.push(format!("all {name}")),
                Asked::All | Asked::None => {}
            }
        }
        parts.extend(self.has_file.then(|| "file".to_owned()));
        let mut kinds = vec![parts.join(", "), "total".to_owned()];
        kinds.extend(
            self.has_manifests
                .then(|| "total with manifests".to_owned()),
        );
        kinds.extend(
            self.is_imported_first
                .then(|| "total through import".to_owned()),
        );
        kinds.extend(
            self.is_complete(cluster)
                .then(|| "total with all evidence".to_owned()),
        );
        kinds
    }

    /// A fact on which the only word is false. redrill believes a file that nothing contradicts, and takes one node's
    /// reply for the nodes that have none, so it cannot be right then.
    pub(super) fn false_fact(&self, cluster: &Cluster) -> Option<String> {
        if cluster.loses_files && !self.has_file && self.config == Asked::None {
            return Some("the files, which redrill assumes to be on a disk,".to_owned());
        }
        for node in cluster.alive() {
            for (name, _) in DEFAULTS {
                let words = self.words_on_running(cluster, node, name);
                if !words.is_empty() && !words.contains(&node.running[name]) {
                    return Some(format!("{name} of {} now", node.name()));
                }
                if self
                    .declared(cluster, name)
                    .is_some_and(|value| value != node.next_start[name])
                {
                    return Some(format!("{name} of {} at its next start", node.name()));
                }
            }
        }
        None
    }

    fn declared(&self, cluster: &Cluster, name: &str) -> Option<&'static str> {
        let node = &cluster.nodes[self.node];
        let shows_argument =
            self.has_manifests && cluster.pods.is_some_and(|pods| pods.has_argument);
        if shows_argument && name == "appendonly" {
            return Some(node.next_start[name]);
        }
        self.has_file.then(|| cluster.file_of(node)[name])
    }

    /// The values that the closest sources give for a setting of a running node.
    fn words_on_running(&self, cluster: &Cluster, node: &Node, name: &str) -> Vec<&'static str> {
        let info = if name == "appendonly" {
            self.info
        } else {
            Asked::None
        };
        // redrill never asks a server for a password.
        let is_secret = self.is_live && matches!(name, "requirepass" | "masterauth");
        let config = if is_secret { Asked::None } else { self.config };
        let of_asked_node = cluster.nodes[self.node].running[name];
        if info == Asked::All || config == Asked::All {
            vec![node.running[name]]
        } else if config == Asked::One {
            vec![of_asked_node]
        } else {
            let in_info = (info == Asked::One).then_some(of_asked_node);
            in_info
                .into_iter()
                .chain(self.declared(cluster, name))
                .collect()
        }
    }
}

fn info_behind_mapped_ports(cluster: &Cluster, source: &dyn Source) -> String {
    let field = |node: &Node| format!("tcp_port:{}", node.port);
    let reply = |node| {
        let text = source.ask(node, Question::Info);
        text.replace(&field(node), &field(&cluster.nodes[0]))
    };
    cluster.alive().map(reply).collect()
}
